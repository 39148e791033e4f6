//! Warnings about LMHOSTS lines that are imported, or skipped as comments, but may not do what the
//! author intended.

use super::{LmhostsEntry, parse_lmhosts};
use crate::machines::wins::mapping::StaticType;
use crate::machines::wire::lmhosts::{decode_text, lint_line};
use winstorm_base::SortedMap;
use winstorm_wire::CodePage;

/// A warning about a line that imports without error but may not do what was intended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LmhostsWarning {
    /// The line number, starting at 1.
    pub line: u32,
    /// The text of the line, trimmed.
    pub text: String,
    /// A description of the line's actual effect.
    pub message: String,
}

/// Returns warnings for lines that a later line overrides and for comments that resemble keywords.
pub fn lmhosts_warnings(text: &[u8], page: CodePage) -> Vec<LmhostsWarning> {
    // The caller reports a file that cannot be parsed.
    let Ok((entries, _)) = parse_lmhosts(text, page) else { return Vec::new() };
    let mut replaced = replaced(&entries);
    let mut found = Vec::new();
    for (line, text) in (1u32..).zip(decode_text(text, page).split('\n')) {
        let text = text.trim();
        let messages = replaced.remove(&line).into_iter().chain(lint_line(text, false, page));
        found.extend(messages.map(|message| LmhostsWarning { line, text: text.into(), message }));
    }
    found
}

/// Finds the LMHOSTS lines whose unique name appears again on a later line with a different
/// address. The later line overrides the earlier one (Q142061). Returns a warning message for each
/// overridden line, keyed by line number.
fn replaced(entries: &[LmhostsEntry]) -> SortedMap<u32, String> {
    let mut last = SortedMap::new();
    let mut found = SortedMap::new();
    for entry in entries.iter().rev().filter(|entry| entry.kind == StaticType::Unique) {
        let by = *last.entry((entry.name, entry.exact)).or_insert(entry);
        if by.address != entry.address {
            let name = entry.name;
            let line = by.line;
            let address = by.address;
            found.insert(
                entry.line,
                format!("line {line} overrides this entry: it maps {name} to {address}"),
            );
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings(text: &str) -> Vec<String> {
        let all = lmhosts_warnings(text.as_bytes(), CodePage::DEFAULT).into_iter();
        all.map(|warning| format!("{}: {}", warning.line, warning.message)).collect()
    }

    #[test]
    fn a_line_that_a_later_one_replaces_is_reported() {
        let text =
            "10.0.0.1 A\n10.0.0.2 B #MH\n10.0.0.3 B #MH\n10.0.0.4 a\n10.0.0.4 A#20\n10.0.0.4 A";
        assert_eq!(warnings(text), ["1: line 6 overrides this entry: it maps A<20> to 10.0.0.4"]);
    }

    #[test]
    fn a_comment_that_is_nearly_a_keyword_is_reported() {
        for (written, meant) in [
            ("#dom:CORP", "#DOM:CORP"),
            ("#PRE #DOMM:CORP", "#DOM:CORP"),
            ("#DM:CORP", "#DOM:CORP"),
            ("#DOM CORP", "#DOM:CORP"),
            ("#sg:FARM", "#SG:FARM"),
            ("#mh", "#MH"),
            ("#pre #DOM:CORP", "#PRE"),
        ] {
            let reported = warnings(&format!("10.0.0.1 A {written}"));
            assert_eq!(reported.len(), 1, "{written}");
            assert!(reported[0].ends_with(&format!("the keyword is `{meant}`")), "{reported:?}");
        }
        for right in
            ["#PRE #DOM:CORP #net group's DC", "#MH", "# dom: none", "#pre", "#os:nt4", "#é:x"]
        {
            assert_eq!(warnings(&format!("10.0.0.1 A {right}")), [""; 0], "{right}");
        }
    }
}
