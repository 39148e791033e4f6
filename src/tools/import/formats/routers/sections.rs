//! The structure that all router configurations share: sections that contain settings.

use crate::formats::text::lines::ExportLine;
use std::cell::Cell;
use winstorm_base::SortedMap;

/// The maximum length of a path, which bounds the memory that deeply nested sections need.
const PATH_LEN_MAX: usize = 200;

/// A block of a configuration, such as an interface or an address pool.
#[derive(Default)]
pub(super) struct Section<'a> {
    /// The line that opens the section.
    pub line: ExportLine<'a>,
    /// The type of the section in the words of its format, such as `ip dhcp pool`.
    pub kind: String,
    pub name: String,
    /// The words of the kinds of the enclosing sections and of this one, separated by slashes.
    pub path: String,
    /// Whether the configuration switches the section off.
    pub is_disabled: Cell<bool>,
    /// The indices of the sections that are nested directly in this one.
    pub children: Vec<usize>,
    pub settings: Vec<Setting<'a>>,
}

/// A key of one or more words, followed by its values.
pub(super) struct Setting<'a> {
    pub line: ExportLine<'a>,
    pub words: Vec<String>,
    /// Whether a parser has looked the setting up.
    pub is_read: Cell<bool>,
}

/// The line of a setting, and the words that follow its key.
pub(super) type Values<'a> = (ExportLine<'a>, Vec<&'a str>);

impl<'a> Section<'a> {
    pub(super) fn new(line: ExportLine<'a>, kind: &str, name: &str) -> Section<'a> {
        let path = kind.replace(' ', "/");
        Section { line, kind: kind.into(), name: name.into(), path, ..Section::default() }
    }

    /// Prefixes the path of the section with `outer`, unless that is empty.
    pub(super) fn within(mut self, outer: &str) -> Section<'a> {
        if !outer.is_empty() {
            self.path = format!("{outer}/{}", self.path).chars().take(PATH_LEN_MAX).collect();
        }
        self
    }

    /// Marks this section and those in it as switched off, so that their settings need not be read.
    pub(super) fn disable(&self, all: &[Section<'a>]) {
        let mut ahead = vec![self];
        while let Some(section) = ahead.pop() {
            if !section.is_disabled.replace(true) {
                ahead.extend(section.children.iter().map(|&index| &all[index]));
            }
        }
    }

    pub(super) fn push(&mut self, line: ExportLine<'a>, words: Vec<String>) {
        self.settings.push(Setting { line, words, is_read: Cell::new(false) });
    }

    /// Returns the settings that begin with the words of `key`, and marks them as read. Empty
    /// values are omitted.
    pub(super) fn all(&self, key: &str) -> Vec<Values<'_>> {
        let len = key.split(' ').count();
        let matching = self.settings.iter().filter_map(|setting| {
            let (start, values) = setting.words.split_at_checked(len)?;
            start.iter().zip(key.split(' ')).all(|(a, b)| a.eq_ignore_ascii_case(b)).then(|| {
                setting.is_read.set(true);
                (
                    setting.line,
                    values.iter().map(String::as_str).filter(|value| !value.is_empty()).collect(),
                )
            })
        });
        matching.collect()
    }

    /// Returns the values of all settings with `key`.
    pub(super) fn list(&self, key: &str) -> Vec<&str> {
        self.all(key).into_iter().flat_map(|(_, values)| values).collect()
    }

    /// Returns the first value of the last setting with `key`, or an empty string.
    pub(super) fn text(&self, key: &str) -> &str {
        self.all(key).last().and_then(|(_, values)| values.first().copied()).unwrap_or_default()
    }

    pub(super) fn has(&self, key: &str) -> bool {
        !self.all(key).is_empty()
    }

    /// Returns the sections of `kind` that are nested directly in this one.
    pub(super) fn nested<'s>(
        &'s self,
        all: &'s [Section<'a>],
        kind: &'s str,
    ) -> impl Iterator<Item = &'s Section<'a>> {
        self.children.iter().map(|&index| &all[index]).filter(move |section| section.kind == kind)
    }
}

pub(super) fn of_kind<'s, 'a>(
    all: &'s [Section<'a>],
    kind: &'s str,
) -> impl Iterator<Item = &'s Section<'a>> {
    all.iter().filter(move |section| section.kind == kind)
}

pub(super) fn by_name<'s, 'a>(
    sections: impl Iterator<Item = &'s Section<'a>>,
) -> SortedMap<&'s str, &'s Section<'a>> {
    sections.map(|section| (section.name.as_str(), section)).collect()
}

/// Splits a line into words as a shell does: any of `quotes` groups a word, a backslash escapes the
/// next character, and a word that starts with `#` begins a comment.
pub(super) fn shell_words(text: &str, quotes: &[char]) -> Vec<String> {
    let mut all = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match quote {
            _ if letter == '\\' => word.get_or_insert_default().extend(letters.next()),
            Some(open) if letter == open => quote = None,
            None if letter == '#' && word.is_none() => break,
            None if letter.is_whitespace() => all.extend(word.take()),
            None if quotes.contains(&letter) => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            _ => word.get_or_insert_default().push(letter),
        }
    }
    all.extend(word);
    all
}
