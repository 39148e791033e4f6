//! A writer for commented TOML with lines that fit the screen.

use std::fmt::Display;
use std::net::Ipv4Addr;
use winstorm_base::text::{columns, wrap};
use winstorm_base::{SimDuration, escape_controls};
use winstorm_language::document::quoted;
use winstorm_wire::{CodePage, NetbiosName};

const COLUMNS: usize = 110;

/// A TOML document under construction.
pub(crate) struct TomlWriter {
    pub text: String,
    pub code_page: CodePage,
}

impl TomlWriter {
    pub(crate) fn new(code_page: CodePage) -> TomlWriter {
        TomlWriter { text: String::new(), code_page }
    }

    pub(crate) fn line(&mut self, line: impl Display) {
        self.text += line.to_string().trim_end();
        self.text.push('\n');
    }

    /// Writes `text` as a wrapped comment whose first line starts with `lead`. Continuation lines
    /// are indented to align with the start of `text`.
    pub(crate) fn hanging_comment(&mut self, lead: &str, text: &str) {
        let mut text = text.replace(['\n', '\r', '\t'], " ");
        self.code_page.decode_escapes(&mut text);
        self.write_wrapped("# ", lead, &mut escape_controls(&text).split(' '));
    }

    pub(crate) fn comment(&mut self, text: &str) {
        self.hanging_comment("", text);
    }

    pub(crate) fn heading(&mut self, title: &str) {
        self.line(format_args!("\n# ---- {title} ----"));
    }

    pub(crate) fn set(&mut self, key: &str, value: impl Display) {
        self.line(format_args!("{key} = {value}"));
    }

    /// Writes `value` as a TOML string.
    pub(crate) fn string(&mut self, key: &str, value: impl Display) {
        self.set(key, toml_string(value));
    }

    /// Writes `value` as a TOML string, unless it is `None`.
    pub(crate) fn optional(&mut self, key: &str, value: Option<impl Display>) {
        if let Some(value) = value {
            self.string(key, value);
        }
    }

    /// Writes a duration in the syntax of scenarios.
    pub(crate) fn duration(&mut self, key: &str, value: SimDuration) {
        self.string(key, value.to_exact_string());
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
    pub(crate) fn list(&mut self, key: &str, items: impl IntoIterator<Item = String>) {
        let items = Vec::from_iter(items);
        let Some(first) = items.first() else { return };
        let short = format!("{key} = {}", toml_array(items.iter()));
        let has_tables = first.starts_with('{');
        if short.len() <= COLUMNS && !(has_tables && items.len() > 1) {
            return self.line(short);
        }
        self.set(key, "[");
        for row in items.chunks(if has_tables { 1 } else { items.len() }) {
            let items = Vec::from_iter(row.iter().map(|item| format!("{item},")));
            self.write_wrapped("    ", "", &mut items.iter().map(String::as_str));
        }
        self.line("]");
    }

    /// Writes `words` in lines that start with `prefix`. The first line continues with `lead`, and
    /// the others with as many spaces.
    fn write_wrapped(&mut self, prefix: &str, lead: &str, words: &mut dyn Iterator<Item = &str>) {
        let indent = columns(lead);
        let lines = wrap(words, " ", COLUMNS.saturating_sub(prefix.len() + indent));
        for (n, line) in lines.iter().enumerate() {
            self.line(format_args!("{prefix}{:indent$}{line}", if n == 0 { lead } else { "" }));
        }
    }
}

pub(crate) fn toml_string(value: impl Display) -> String {
    quoted(&value.to_string())
}

pub(crate) fn toml_array(items: impl IntoIterator<Item = impl Display>) -> String {
    format!("[{}]", Vec::from_iter(items.into_iter().map(|item| item.to_string())).join(", "))
}

pub(crate) fn name_text(name: &NetbiosName, page: CodePage) -> String {
    // A brace could begin a placeholder, such as `{n}`.
    let text = name.text_in(page).to_string().replace('{', r"\x7B");
    toml_string(format_args!("{text}#{:02X}", name.suffix().0))
}

pub(crate) fn range_text((first, last): (Ipv4Addr, Ipv4Addr)) -> String {
    if first == last { toml_string(first) } else { toml_string(format_args!("{first}..{last}")) }
}

/// Formats addresses in the given order, combining consecutive ones into ranges.
pub(crate) fn address_texts(all: &[Ipv4Addr]) -> impl Iterator<Item = String> {
    all.chunk_by(|a, b| a.to_bits() + 1 == b.to_bits())
        .map(|run| range_text((run[0], run[run.len() - 1])))
}
