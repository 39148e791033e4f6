//! Escaping of untrusted text for terminals, logs and spreadsheets.

use std::borrow::Cow;
use std::io::{self, Write};

/// Escapes control characters other than newline and tab (as in `\x1b`), so that text from a file,
/// packet or option cannot move the cursor or hide a line.
pub fn escape_controls(text: &str) -> Cow<'_, str> {
    escape_with(text, |c| format!("\\x{:02x}", u32::from(c)))
}

/// Replaces the control characters that JSON allows unescaped in strings with `\u` escapes. The
/// meaning of the document does not change.
pub fn escape_json_controls(json: &str) -> Cow<'_, str> {
    escape_with(json, |c| format!("\\u{:04x}", u32::from(c)))
}

/// Prefixes `'` to a cell of a table if a spreadsheet would evaluate the cell as a formula. Negative
/// numbers are unchanged.
///
/// Every text cell of a CSV file needs this, because it may hold a name that any host on a network
/// can choose.
pub fn escape_formula(cell: &str) -> Cow<'_, str> {
    // Some spreadsheets ignore leading white space.
    let starts_like_formula = cell.trim_start().starts_with(['=', '+', '-', '@']);
    let is_negative_number = cell.starts_with('-') && cell.parse().is_ok_and(f64::is_finite);
    if starts_like_formula && !is_negative_number {
        Cow::Owned(format!("'{cell}"))
    } else {
        Cow::Borrowed(cell)
    }
}

fn escape_with(text: &str, escape: fn(char) -> String) -> Cow<'_, str> {
    let hidden = |c: char| c.is_control() && c != '\n' && c != '\t';
    if !text.contains(hidden) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.chars().map(|c| if hidden(c) { escape(c) } else { c.to_string() }).collect())
}

/// A writer that passes text through an escaping function, [`escape_controls`] or
/// [`escape_json_controls`].
///
/// A UTF-8 character must not be split across writes.
#[derive(Debug)]
pub struct EscapingWriter<W>(pub W, pub fn(&str) -> Cow<'_, str>);

impl<W: Write> Write for EscapingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let EscapingWriter(inner, escape) = self;
        let text = String::from_utf8_lossy(bytes);
        inner.write_all(escape(&text).as_bytes())?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formulas_become_text_and_negative_numbers_do_not() {
        for formula in ["=1+1", "+1", "-1+1", "@a", "\t=1", "-inf"] {
            assert_eq!(escape_formula(formula), format!("'{formula}"));
        }
        for harmless in ["-1.5", "-2e-7", "a=b", ""] {
            assert_eq!(escape_formula(harmless), harmless);
        }
    }

    #[test]
    fn control_characters_are_escaped() {
        assert_eq!(escape_controls("line 1:\t`Łódź`\n"), "line 1:\t`Łódź`\n");
        assert_eq!(escape_controls("1\x000\x1b[2J\r\u{9b}1m"), "1\\x000\\x1b[2J\\x0d\\x9b1m");
        let mut written = EscapingWriter(Vec::new(), escape_controls);
        written.write_all(b"a\x07b").unwrap();
        assert_eq!(written.0, b"a\\x07b");
        let json = serde_json::json!({ "title": "\x1b\x7f\u{9b}1m" });
        let shown = escape_json_controls(&json.to_string()).into_owned();
        assert!(!shown.contains(char::is_control), "{shown}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&shown).unwrap(), json);
    }
}
