//! Diagnostics for scenario files: the location of an error, what is wrong, and what to write
//! instead.
//!
//! All errors of a file are collected and shown together in file order, with overrides last. A
//! setting that has no effect, or a surprising one, is reported in the same format as a warning
//! ([`Diagnostics::warn`]), after which commands continue. The format is that of rustc, so tools
//! may parse `--> path:line:column` from the second line.

use super::sources::{Sources, Span};
use annotate_snippets::{AnnotationKind, Group, Level, Origin, Renderer, Snippet};
use serde::Serialize;
use std::fmt::{self, Write};
use winstorm_base::figures::pluralize;
use winstorm_base::{SortedMap, SortedSet, sort_by_key};
use winstorm_wire::CodePage;

/// The other parts of a scenario on which an error depends. If one of those parts is itself wrong,
/// the error may be only a consequence of that problem.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Basis {
    /// The error depends on whatever the erroneous value and its neighbouring values refer to.
    #[default]
    Nearby,
    /// The error depends on the whole enclosing entry and on everything that the entry needs, such
    /// as the subnet of a host.
    Around,
    /// The error depends only on literal values, such as a time and the duration of the run. An
    /// error in a host or another entity that the same entry names cannot have caused it.
    Literal,
    /// The error reports a name that does not exist, and depends on no other part of the scenario.
    Name,
    /// The error reports a malformed value, so nothing else in the scenario can have caused it.
    /// Other errors about the same value are treated as its consequences.
    Value,
    /// The error depends on the connections between subnets.
    Network,
    /// The error reports that no host, cluster or workload matches. An error in any host, cluster
    /// or workload could have caused it.
    Scenario,
    /// The error says that a reference matches no fault. An error in any fault definition could be
    /// the real cause.
    Faults,
}

/// An error or warning about a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Diagnostic {
    /// The location in the scenario file or in an override.
    pub span: Span,
    /// A lowercase sentence fragment that describes the problem.
    pub message: String,
    /// A suggested fix, shown to the right of the underline.
    pub hint: Option<String>,
    /// What to write instead, shown below the source and above the notes.
    pub help: Option<Box<str>>,
    /// Additional lines shown below the source, such as the allowed values.
    pub notes: Vec<String>,
    /// The location of the problem, if it is in another file that the scenario refers to. In that
    /// case, `span` points to the place where the scenario names that file.
    pub line: Option<Box<FileLine>>,
    /// The other parts of the scenario that the diagnostic depends on.
    pub basis: Basis,
    /// See [`Note::is_about_unsimulated_setting`].
    pub is_about_unsimulated_setting: bool,
}

/// A line of a file that a scenario refers to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FileLine {
    /// The file's path as written in the scenario.
    pub path: String,
    /// The line, counted from 1.
    pub number: u32,
    /// The content of the line.
    pub text: String,
}

/// A warning or an error about a scenario or a file that it refers to.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, ts_rs::TS)]
pub struct Note {
    /// The file name, or the command-line option.
    pub file: String,
    /// The line, counted from 1.
    pub line: u32,
    /// The column in characters, counted from 1.
    pub column: u32,
    /// The number of characters to underline, at least 1.
    pub length: u32,
    /// The text of the warning.
    pub message: String,
    /// A suggested fix or an explanation, if any.
    pub hint: Option<String>,
    /// Further lines, such as the allowed values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
    /// The warning as rendered for a terminal, with the source line underlined.
    #[serde(skip)]
    pub rendered: String,
    /// The source text that is underlined, such as `"files#1c"`.
    #[serde(skip)]
    pub underlined: String,
    /// Whether the warning is about a setting that a real system obeys and the simulation ignores.
    #[serde(skip)]
    pub is_about_unsimulated_setting: bool,
}

/// The errors and warnings for one scenario file and its overrides.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Diagnostics {
    pub sources: Box<Sources>,
    list: Vec<Diagnostic>,
    warnings: Vec<Diagnostic>,
}

/// A diagnostic's location, resolved for display.
struct ResolvedLocation<'a> {
    /// The file name, or the command-line option.
    name: &'a str,
    line: usize,
    column: usize,
    /// The number of characters to underline.
    marked: usize,
    /// The text of the source line that contains the location.
    text: &'a str,
}

/// The maximum number of errors shown per file. A file that is not a scenario at all produces many.
const SHOWN_MAX: usize = 50;
/// The maximum number of errors, and of warnings, that are kept. A template can cause one per host.
const KEPT_MAX: usize = 5000;
/// The maximum number of characters shown from a source line.
const LINE_MAX: usize = 160;

impl Diagnostic {
    /// Creates a diagnostic at `span`.
    pub fn new(span: Span, message: impl Into<String>) -> Diagnostic {
        Diagnostic {
            span,
            message: message.into(),
            hint: None,
            help: None,
            notes: Vec::new(),
            line: None,
            basis: Basis::Nearby,
            is_about_unsimulated_setting: false,
        }
    }

    /// Marks a warning about a setting that a real system obeys and the simulation ignores. Every
    /// verdict of the scenario then has a caveat.
    pub fn not_simulated(self) -> Diagnostic {
        Diagnostic { is_about_unsimulated_setting: true, ..self }
    }

    /// Points the diagnostic at line `number` of the file `path`, which the scenario refers to.
    pub fn in_line(mut self, path: &str, number: u32, text: &str) -> Diagnostic {
        let path = path.to_string();
        let text = text.trim_end().to_string();
        self.line = Some(Box::new(FileLine { path, number, text }));
        self
    }

    /// Sets the hint shown to the right of the underline.
    pub fn hint(mut self, hint: impl Into<String>) -> Diagnostic {
        self.hint = Some(hint.into());
        self
    }

    /// Sets the parts of the scenario that the diagnostic depends on.
    pub fn based_on(self, basis: Basis) -> Diagnostic {
        Diagnostic { basis, ..self }
    }

    /// Marks the diagnostic as an unknown-name error, and suggests `word` if it is given.
    pub fn suggest(self, word: Option<&str>) -> Diagnostic {
        let diagnostic = self.based_on(Basis::Name);
        match word {
            Some(word) => diagnostic.hint(format!("did you mean `{word}`?")),
            None => diagnostic,
        }
    }

    /// Marks the diagnostic as being about the unknown name `word`. Suggests the nearest of
    /// `known`, and lists all of them in a note headed `title`.
    pub fn suggest_among(self, word: &str, title: &str, known: &[impl AsRef<str>]) -> Diagnostic {
        self.suggest_or(word, title, known, &format!("{title}: none"))
    }

    /// Like [`Diagnostic::suggest_among`], with the note `if_none` in place of an empty list.
    pub fn suggest_or(
        self,
        word: &str,
        title: &str,
        known: &[impl AsRef<str>],
        if_none: &str,
    ) -> Diagnostic {
        self.suggest(nearest(word, known.iter().map(AsRef::as_ref))).list(title, known, if_none)
    }

    /// Lists `items` in a note headed `title`, or adds the note `if_none` if there are no items.
    pub fn list(self, title: &str, items: &[impl AsRef<str>], if_none: &str) -> Diagnostic {
        if items.is_empty() {
            return self.note(if_none);
        }
        let items: Vec<&str> = items.iter().map(AsRef::as_ref).collect();
        self.note(format!("{title}: {}", items.join(", ")))
    }

    /// Sets the line below the source that says what to write instead.
    pub fn help(self, help: impl Into<String>) -> Diagnostic {
        Diagnostic { help: Some(help.into().into()), ..self }
    }

    /// Says that the error occurs for the member of a template whose `{n}` is `n`.
    pub fn for_member(self, n: &str) -> Diagnostic {
        self.note(format!("this error occurs for n = {n}"))
    }

    /// Adds a line below the source.
    pub fn note(mut self, note: impl Into<String>) -> Diagnostic {
        self.notes.push(note.into());
        self
    }
}

impl Diagnostics {
    /// Converts the names in all messages and hints to the characters of `page`.
    pub fn decode_names(&mut self, page: CodePage) {
        for diagnostic in self.list.iter_mut().chain(&mut self.warnings) {
            page.decode_escapes(&mut diagnostic.message);
            if let Some(hint) = &mut diagnostic.hint {
                page.decode_escapes(hint);
            }
        }
    }

    /// Creates an empty collection for the file `path` with content `text`, and for the `--set` and
    /// `--vary` arguments.
    pub fn new(path: &str, text: &str, overrides: &[String], varied: &[String]) -> Diagnostics {
        let sources = Box::new(Sources::new(path, text, overrides, varied));
        Diagnostics { sources, ..Diagnostics::default() }
    }

    /// Returns the number of the line in which `span` starts.
    pub fn line_of(&self, span: Span) -> usize {
        self.span_location(span).line
    }

    /// Adds an error, unless an identical one is already present or there are already 5,000.
    pub fn add(&mut self, diagnostic: Diagnostic) {
        if self.list.len() < KEPT_MAX && !self.list.contains(&diagnostic) {
            self.list.push(diagnostic);
        }
    }

    /// Adds an error with a hint.
    pub fn refuse(&mut self, span: Span, message: impl Into<String>, hint: impl Into<String>) {
        self.add(Diagnostic::new(span, message).hint(hint));
    }

    /// Adds an error with a hint, for a problem that depends only on literal values
    /// ([`Basis::Literal`]). Errors elsewhere in the scenario never suppress it.
    pub fn refuse_literal(
        &mut self,
        span: Span,
        message: impl Into<String>,
        hint: impl Into<String>,
    ) {
        self.add(Diagnostic::new(span, message).hint(hint).based_on(Basis::Literal));
    }

    /// Keeps only the errors for which `keep` returns `true`, visiting them in the order they were
    /// added.
    pub fn retain(&mut self, keep: impl FnMut(&Diagnostic) -> bool) {
        self.list.retain(keep);
    }

    /// Adds a note to the error located at `places[0]`. The note lists the remaining `places` as
    /// further locations of the same error.
    pub fn repeat(&mut self, places: &[Span]) {
        let [first, others @ ..] = places else { return };
        let in_text = |span: &Span| {
            let ResolvedLocation { name, line, .. } = self.span_location(*span);
            (name, line)
        };
        let note = other_locations_note(in_text(first), others.iter().map(in_text).collect());
        if let Some(error) = self.list.iter_mut().find(|error| error.span == *first) {
            error.notes.extend(note);
        }
    }

    /// Keeps the errors at each place in a template only for the first member that has any, and names that
    /// member. `members` holds the value of `n` for each [`Span::member`] from 1, which is then cleared.
    pub fn name_members(&mut self, members: &[String]) {
        let mut first_members = SortedMap::new();
        for mut error in std::mem::take(&mut self.list) {
            let member = std::mem::take(&mut error.span.member);
            if member == 0 {
                self.list.push(error);
            } else if *first_members.entry(error.span).or_insert(member) == member {
                self.list.push(error.for_member(&members[member as usize - 1]));
            }
        }
        for warning in &mut self.warnings {
            warning.span.member = 0;
        }
    }

    /// Adds a warning, such as for a setting that has no effect or a surprising one.
    pub fn warn(&mut self, warning: Diagnostic) {
        if self.warnings.len() < KEPT_MAX && !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    /// Returns the rendered warnings in file order. A warning that applies to several lines of a
    /// file is reported once, at the first.
    pub fn notes(&self) -> Vec<Note> {
        let mut list: Vec<&Diagnostic> = self.warnings.iter().collect();
        sort_by_key(&mut list, |m| m.span);
        let mut reported: SortedMap<_, usize> = SortedMap::new();
        let mut warnings: Vec<(Diagnostic, Vec<usize>)> = Vec::new();
        for warning in list {
            let ResolvedLocation { name, line, .. } = self.location(warning);
            let key = (name, &warning.message, &warning.hint, &warning.help, &warning.notes);
            let first = *reported.entry(key).or_insert(warnings.len());
            match warnings.get_mut(first) {
                Some((_, lines)) => lines.push(line),
                None => warnings.push((warning.clone(), vec![line])),
            }
        }
        let note = |(mut warning, lines): (Diagnostic, Vec<usize>)| {
            let name = self.location(&warning).name.to_string();
            let places = lines.iter().map(|line| (name.as_str(), *line)).collect();
            warning.notes.extend(other_locations_note((&name, lines[0]), places));
            self.locate(Level::WARNING, &warning)
        };
        warnings.into_iter().map(note).collect()
    }

    /// Returns the errors with their lines and columns, in file order.
    pub fn errors(&self) -> Vec<Note> {
        self.sorted().into_iter().map(|error| self.locate(Level::ERROR, error)).collect()
    }

    fn locate(&self, level: Level<'_>, diagnostic: &Diagnostic) -> Note {
        let place = self.location(diagnostic);
        let help = diagnostic.help.as_deref().map(String::from);
        Note {
            file: place.name.to_string(),
            line: place.line as u32,
            column: place.column as u32,
            length: place.marked as u32,
            message: diagnostic.message.clone(),
            hint: diagnostic.hint.clone(),
            details: help.into_iter().chain(diagnostic.notes.clone()).collect(),
            rendered: self.render(level, diagnostic),
            underlined: place.text.chars().skip(place.column - 1).take(place.marked).collect(),
            is_about_unsimulated_setting: diagnostic.is_about_unsimulated_setting,
        }
    }

    /// Returns `true` if two spans are adjacent list items in the scenario file, separated only by
    /// commas and whitespace.
    pub fn are_neighbours(&self, one: Span, next: Span) -> bool {
        if one.source != next.source {
            return false;
        }
        let file = self.sources.file(one.source);
        let between = file.and_then(|file| file.text.get(one.end as usize..next.start as usize));
        let is_separator = |text: &str| text.chars().all(|c| c.is_whitespace() || c == ',');
        between.is_some_and(is_separator)
    }

    /// Returns an empty collection for the same sources.
    pub fn emptied(&self) -> Diagnostics {
        Diagnostics { sources: self.sources.clone(), ..Diagnostics::default() }
    }

    /// Returns the span of line `number` within the multi-line string at `span`, or `span` itself
    /// if the line cannot be located.
    pub fn line_within(&self, span: Span, number: u32) -> Span {
        let (start, end) = (span.start as usize, span.end as usize);
        let raw = self.sources.file(span.source).and_then(|file| file.text.get(start..end));
        let Some(raw) = raw else { return span };
        let quotes = raw.len() - raw.trim_start_matches(['"', '\'']).len();
        // In TOML, a newline directly after the opening quotes is not part of the string.
        let opens = raw[quotes..].starts_with(['\n', '\r']);
        let mut at = start;
        let skipped = (number as usize).saturating_sub(usize::from(!opens));
        for (index, line) in raw.split_inclusive('\n').enumerate() {
            if index == skipped {
                let indent = line.len() - line.trim_start().len();
                let long = line.trim().len().max(1);
                let (start, end) = ((at + indent) as u32, (at + indent + long) as u32);
                return Span { start, end, ..span };
            }
            at += line.len();
        }
        span
    }

    /// Returns `true` if there are no errors. Warnings are not counted.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Returns the number of errors, not counting warnings.
    pub fn len(&self) -> usize {
        self.list.len()
    }

    /// Returns the number of files that have errors. Options count as part of the scenario file.
    pub fn files(&self) -> usize {
        let included = |error: &Diagnostic| Some(&self.sources.included_file(error.span.source)?.0);
        SortedSet::from_iter(self.list.iter().map(included)).len()
    }

    /// Returns all errors in file order.
    pub fn sorted(&self) -> Vec<&Diagnostic> {
        let mut list: Vec<&Diagnostic> = self.list.iter().collect();
        sort_by_key(&mut list, |m| m.span);
        list
    }

    /// Renders the errors without the summary line, for reports that cover several files.
    pub fn body(&self) -> String {
        let mut out = String::new();
        for diagnostic in self.sorted().into_iter().take(SHOWN_MAX) {
            out += &self.render(Level::ERROR, diagnostic);
        }
        if self.list.len() > SHOWN_MAX {
            let _ = writeln!(out, "... and {} more", self.list.len() - SHOWN_MAX);
        }
        out
    }

    fn location<'a>(&'a self, diagnostic: &'a Diagnostic) -> ResolvedLocation<'a> {
        if let Some(line) = &diagnostic.line {
            let FileLine { path, number, text } = &**line;
            let column = text.chars().take_while(|c| c.is_whitespace()).count() + 1;
            let marked = text.trim().chars().count().max(1);
            return ResolvedLocation { name: path, line: *number as usize, column, marked, text };
        }
        self.span_location(diagnostic.span)
    }

    fn span_location(&self, span: Span) -> ResolvedLocation<'_> {
        let Sources { overrides, varied, .. } = &*self.sources;
        let n = span.source as usize;
        let file = self.sources.file(span.source);
        let (name, text, first_line) = match file {
            Some(file) => (&*file.path, &*file.text, 1),
            None => match n.checked_sub(overrides.len() + 1) {
                None => ("--set", overrides[n - 1].as_str(), n),
                Some(i) => ("--vary", varied.get(i).map_or("", String::as_str), i + 1),
            },
        };
        let start = text.floor_char_boundary(span.start as usize);
        let end = text.floor_char_boundary((span.end as usize).max(start));
        let line_start = text[..start].rfind('\n').map_or(0, |i| i + 1);
        let line_end = text[start..].find('\n').map_or(text.len(), |i| start + i);
        ResolvedLocation {
            name,
            line: match file {
                Some(file) => file.line_at(start),
                None => first_line + text[..start].matches('\n').count(),
            },
            column: text[line_start..start].chars().count() + 1,
            marked: text[start..end.min(line_end)].chars().count().max(1),
            text: &text[line_start..line_end],
        }
    }

    /// Renders one diagnostic, followed by a blank line.
    fn render(&self, level: Level<'_>, diagnostic: &Diagnostic) -> String {
        let ResolvedLocation { name, line, column, marked, text } = self.location(diagnostic);
        // Show a very long line starting a little before the error.
        let skip = if column + marked > LINE_MAX { column.saturating_sub(20) } else { 0 };
        let shown = printable(text.chars().skip(skip).take(LINE_MAX));
        let offset = |chars| shown.char_indices().nth(chars).map_or(shown.len(), |(at, _)| at);
        let marked = offset(column - 1 - skip)..offset(column - 1 - skip + marked);
        let name = printable(name.chars());
        let hint = diagnostic.hint.as_deref();
        let group = Group::with_title(level.primary_title(printable(diagnostic.message.chars())));
        let has_no_text = self.sources.scenario.text.is_empty() && diagnostic.span.source == 0;
        let group = if has_no_text && diagnostic.line.is_none() {
            group.element(Origin::path(&name).line(line).char_column(column))
        } else {
            let label = hint.map(|hint| printable(hint.chars()));
            let snippet = Snippet::source(&shown).path(&name).line_start(line);
            group.element(snippet.annotation(AnnotationKind::Primary.span(marked).label(label)))
        };
        let help = diagnostic.help.iter().map(|help| Level::HELP.message(printable(help.chars())));
        let notes =
            diagnostic.notes.iter().map(|note| Level::NOTE.message(printable(note.chars())));
        let group = group.elements(help).elements(notes);
        // The line is already clipped, so the renderer must not clip it again.
        let rendered = Renderer::plain().term_width(1 << 16).render(&[group]);
        // The renderer counts columns from the start of the clipped line.
        let position = |column| format!("--> {name}:{line}:{column}\n");
        rendered.replacen(&position(column - skip), &position(column), 1) + "\n\n"
    }
}

/// Replaces each control character, including a tab, by one space, so that columns stay the same.
fn printable(text: impl Iterator<Item = char>) -> String {
    text.map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// Returns a note that lists the `places` other than `own`, or `None` if there are none. A place
/// consists of the name of a file or command-line option, and a line number.
fn other_locations_note(own: (&str, usize), mut places: Vec<(&str, usize)>) -> Option<String> {
    places.retain(|place| *place != own);
    places.sort_unstable();
    places.dedup();
    let (here, there): (Vec<_>, Vec<_>) = places.into_iter().partition(|place| place.0 == own.0);
    let lines: Vec<String> = here.iter().map(|(_, line)| line.to_string()).collect();
    let noun = if lines.len() == 1 { "line" } else { "lines" };
    let lines = (!lines.is_empty()).then(|| format!("{noun} {}", lines.join(", ")));
    let there = there.iter().map(|(name, line)| format!("{name}:{line}"));
    let all: Vec<String> = lines.into_iter().chain(there).collect();
    (!all.is_empty()).then(|| format!("also in {}", all.join(", ")))
}

impl fmt::Display for Diagnostics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.body(), closing_line(self.len(), self.files()))
    }
}

impl std::error::Error for Diagnostics {}

/// Returns the summary line of an error report, with the numbers of errors and files.
pub fn closing_line(diagnostics: usize, files: usize) -> String {
    format!("{} in {}", pluralize(diagnostics as u64, "error"), pluralize(files as u64, "file"))
}

/// Returns the item of `known` that `word` was most likely meant to be, if any is close enough.
///
/// An item is close if it is a few edits away, or is a prefix of `word` up to an underscore
/// (`command` for `command_line`).
pub fn nearest<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let limit = (word.chars().count() / 3).max(1);
    let distance = |k: &str| match distance(word, k) {
        edits if edits <= limit => Some(edits),
        _ if word.strip_prefix(k).is_some_and(|rest| rest.starts_with('_')) => Some(usize::MAX),
        _ => None,
    };
    let near = known.filter_map(|k| Some((distance(k)?, k)));
    near.min_by_key(|&(d, k)| (d, k)).map(|(_, k)| k)
}

/// Like [`nearest`], for the keys of a table. A key of which `word` is a whole word, such as
/// `set_registry` for `registry`, is nearer than any key that is more than one edit away. Of several
/// such keys, the shortest is chosen. If no key is similar as a whole, a key with most of the words
/// of `word` is chosen, such as `slow_disk` for `disk_slow`.
pub fn nearest_key<'a>(word: &str, keys: &[&'a str]) -> Option<&'a str> {
    let misspelled = nearest(word, keys.iter().copied());
    if misspelled.is_some_and(|key| distance(word, key) <= 1) {
        return misspelled;
    }
    let longer = keys.iter().copied().filter(|key| has_word(key, word));
    let longer = longer.min_by_key(|key| key.len());
    // `nearest` also accepts a key that is only the start of `word`, which is the weakest match.
    let whole = misspelled.filter(|key| !word.starts_with(&format!("{key}_")));
    longer.or(whole).or_else(|| key_with_most_words(word, keys)).or(misspelled)
}

/// Returns the key that has the most of the words that underscores join in `word`, provided that it
/// has more than half of them. Of several such keys, the shortest is chosen.
fn key_with_most_words<'a>(word: &str, keys: &[&'a str]) -> Option<&'a str> {
    let missing = |key: &str| word.split('_').filter(|part| !has_word(key, part)).count();
    let best = keys.iter().copied().min_by_key(|key| (missing(key), key.len()))?;
    (2 * missing(best) < word.split('_').count()).then_some(best)
}

/// Returns `true` if `word` is one of the words that underscores join in `key`, or several in a row.
pub fn has_word(key: &str, word: &str) -> bool {
    format!("_{key}_").contains(&format!("_{word}_"))
}

/// Joins the names in `known` with commas, for use in a message. The name `near` comes first, and
/// the rest keep their order. The list is cut off after `most` names.
pub fn listed<'a>(near: Option<&str>, known: impl Iterator<Item = &'a str>, most: usize) -> String {
    let mut names: Vec<&str> = known.collect();
    sort_by_key(&mut names, |name| Some(*name) != near);
    let more = if names.len() > most { ", ..." } else { "" };
    names.truncate(most);
    names.join(", ") + more
}

/// Returns the case-insensitive edit distance, counting insertions, deletions, substitutions and
/// adjacent swaps. Words longer than 64 characters have the distance `usize::MAX`.
fn distance(a: &str, b: &str) -> usize {
    let (a, b) = (a.to_lowercase(), b.to_lowercase());
    let is_long = |word: &str| word.chars().count() > 64;
    if is_long(&a) || is_long(&b) { usize::MAX } else { strsim::osa_distance(&a, &b) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_rendered_like_errors_but_not_counted() {
        let text = "title = 't'\nhost.a.registry = '''\nREGEDIT4\n  [HKEY_X]\n'''\n";
        let mut found = Diagnostics::new("a.toml", text, &[], &[]);
        let (start, end) = (text.find("'''").unwrap() as u32, text.len() as u32 - 1);
        let span = Span { start, end, ..Span::default() };
        let second = found.line_within(span, 2);
        found.warn(Diagnostic::new(second, "this key is ignored").hint("remove it"));
        let other = Diagnostic::new(span, "no effect").in_line("b.reg", 7, "  \"A\"=\"1\"\r");
        found.warn(other);
        assert!(found.is_empty());
        let notes = found.notes();
        let places: Vec<String> =
            notes.iter().map(|n| format!("{}:{}:{}", n.file, n.line, n.column)).collect();
        assert_eq!(places, ["b.reg:7:3", "a.toml:4:3"]);
        assert_eq!(
            notes[1].rendered,
            "warning: this key is ignored\n --> a.toml:4:3\n  |\n4 |   [HKEY_X]\n  |   \
             ^^^^^^^^ remove it\n\n"
        );
    }

    #[test]
    fn long_lines_are_clipped_and_control_characters_removed() {
        let text = format!("\t{}\u{1b}bad{}", "é".repeat(5000), "x".repeat(5000));
        let mut found = Diagnostics::new("a.toml", &text, &[], &[]);
        let start = text.find("bad").unwrap() as u32;
        found.refuse(Span { start, end: start + 3, ..Span::default() }, "a\u{7}b", "c\nd");
        let shown = found.to_string();
        assert!(shown.starts_with("error: a b\n --> a.toml:1:5003\n"), "{shown}");
        assert!(shown.len() < 400 && shown.contains(" ^^^ c d\n"), "{shown}");
        assert!(shown.ends_with("\n1 error in 1 file"), "{shown}");
    }

    #[test]
    fn other_locations_are_listed_once_and_exclude_the_first() {
        let mut found = Diagnostics::new("a.toml", "x, x\nx\nx", &["a = 'x'".to_string()], &[]);
        let span = |source, start| Span { source, start, end: start + 1, member: 0 };
        found.add(Diagnostic::new(span(0, 0), "no x"));
        found.repeat(&[span(0, 0), span(0, 3)]);
        assert_eq!(found.sorted()[0].notes, [] as [&str; 0]);
        found.repeat(&[span(0, 0), span(1, 5), span(0, 7), span(0, 3), span(0, 5), span(0, 7)]);
        assert_eq!(found.sorted()[0].notes, ["also in lines 2, 3, --set:1"]);
    }

    #[test]
    fn the_nearest_word_is_found_but_not_a_far_one() {
        let words = ["pull_interval", "pull_from", "push_to"];
        assert_eq!(nearest("pull_intervall", words.into_iter()), Some("pull_interval"));
        assert_eq!(nearest("plul_from", words.into_iter()), Some("pull_from"));
        assert_eq!(nearest("push_to_partner", words.into_iter()), Some("push_to"));
        assert_eq!(nearest("push_together", words.into_iter()), None);
        assert_eq!(nearest("colour", words.into_iter()), None);
    }
}
