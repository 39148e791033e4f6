//! A writer for commented TOML with lines that fit the screen.

use std::fmt::Display;
use std::net::Ipv4Addr;
use winstorm_base::escape_controls;
use winstorm_scenario::document::quoted;
use winstorm_wire::{CodePage, NetbiosName};

const COLUMNS: usize = 110;

/// A TOML document under construction.
pub(super) struct TomlWriter {
    pub text: String,
    pub code_page: CodePage,
}

impl TomlWriter {
    pub(super) fn new(code_page: CodePage) -> TomlWriter {
        TomlWriter { text: String::new(), code_page }
    }

    pub(super) fn line(&mut self, line: impl Display) {
        self.text += line.to_string().trim_end();
        self.text.push('\n');
    }

    /// Writes `text` as a wrapped comment whose first line starts with `lead`. Continuation lines
    /// are indented to align with the start of `text`.
    pub(crate) fn hanging_comment(&mut self, lead: &str, text: &str) {
        let mut text = text.replace(['\n', '\r', '\t'], " ");
        self.code_page.decode_escapes(&mut text);
        self.write_wrapped(
            &format!("# {lead}"),
            &format!("# {:1$}", "", lead.len()),
            escape_controls(&text).split(' '),
        );
    }

    pub(super) fn comment(&mut self, text: &str) {
        self.hanging_comment("", text);
    }

    pub(super) fn heading(&mut self, title: &str) {
        self.line(format_args!("\n# ---- {title} ----"));
    }

    pub(super) fn set(&mut self, key: &str, value: impl Display) {
        self.line(format_args!("{key} = {value}"));
    }

    /// Appends a `# guessed` comment with the reason `why` to the last line written. The reason may
    /// be empty. Does nothing if `why` is `None`.
    pub(crate) fn mark_guessed(&mut self, why: Option<&str>) {
        if let Some(why) = why {
            self.text.pop();
            self.line(format_args!("  # guessed{}{why}", if why.is_empty() { "" } else { ": " }));
        }
    }

    /// Writes an array, unless `items` is empty. Inline tables are written one per line.
    pub(super) fn list(&mut self, key: &str, items: impl IntoIterator<Item = String>) {
        let items = Vec::from_iter(items);
        let Some(first) = items.first() else { return };
        let (short, has_tables) =
            (format!("{key} = {}", toml_array(items.iter())), first.starts_with('{'));
        if short.len() <= COLUMNS && !(has_tables && items.len() > 1) {
            return self.line(short);
        }
        self.set(key, "[");
        for row in items.chunks(if has_tables { 1 } else { items.len() }) {
            self.write_wrapped("    ", "    ", row.iter().map(|item| format!("{item},")));
        }
        self.line("]");
    }

    fn write_wrapped(
        &mut self,
        first: &str,
        further: &str,
        words: impl Iterator<Item = impl AsRef<str>>,
    ) {
        let mut line = first.to_string();
        for word in words {
            if line.len() + word.as_ref().len() > COLUMNS && line.len() > further.len() {
                self.line(std::mem::replace(&mut line, further.into()));
            }
            line += word.as_ref();
            line.push(' ');
        }
        self.line(line);
    }
}

pub(crate) fn toml_string(value: impl Display) -> String {
    quoted(&value.to_string())
}

pub(crate) fn toml_array(items: impl IntoIterator<Item = impl Display>) -> String {
    format!("[{}]", Vec::from_iter(items.into_iter().map(|it| it.to_string())).join(", "))
}

pub(crate) fn name_text(name: &NetbiosName, page: CodePage) -> String {
    toml_string(format_args!("{}#{:02X}", name.text_in(page), name.suffix().0))
}

pub(crate) fn range_text((first, last): (Ipv4Addr, Ipv4Addr)) -> String {
    if first == last { toml_string(first) } else { toml_string(format_args!("{first}..{last}")) }
}

/// Formats addresses in the given order, combining consecutive ones into ranges.
pub(crate) fn address_texts(all: &[Ipv4Addr]) -> impl Iterator<Item = String> {
    all.chunk_by(|a, b| a.to_bits() + 1 == b.to_bits())
        .map(|run| range_text((run[0], run[run.len() - 1])))
}
