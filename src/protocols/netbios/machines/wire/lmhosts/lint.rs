//! Warnings for LMHOSTS comments that look like misspelled keywords, and for misplaced name
//! suffixes (Q150800).

use super::{split_name, split_word};
use winstorm_wire::{CodePage, ParsedName};

/// Returns a warning if the LMHOSTS `line` has a comment that looks like a misspelled keyword, or a
/// name suffix in the wrong position.
///
/// If `to_client` is `true`, also checks for misspellings of `#PRE`, `#INCLUDE` and the `ALTERNATE`
/// keywords. These matter to a client but not to a WINS import.
pub fn lint_line(line: &str, to_client: bool, page: CodePage) -> Option<String> {
    let of_client = |word: &str| {
        let known = ["PRE", "INCLUDE", "BEGIN_ALTERNATE", "END_ALTERNATE"].into_iter();
        let mut near =
            known.filter(|known| to_client && *known != word && known.eq_ignore_ascii_case(word));
        near.next().map(|known| format!("#{known}"))
    };
    let text = |word, meant| format!("`#{word}` is treated as a comment; the keyword is `{meant}`");
    let (first, rest) = split_word(line);
    if let Some(word) = first.strip_prefix('#') {
        return Some(text(word, of_client(word)?));
    }
    let (name, mut rest) = split_name(rest).ok()?;
    if let Some(suffix) = misplaced_suffix(name, page) {
        return Some(format!(
            "`\\0x{suffix}` is not treated as a suffix here; pad the name to 15 characters"
        ));
    }
    loop {
        let after = rest.strip_prefix('#')?;
        let end = after.find(|c: char| c.is_whitespace() || c == '#').unwrap_or(after.len());
        let word = &after[..end];
        let next = after[end..].trim_start();
        let group = word.starts_with("DOM:") || word.starts_with("SG:");
        if !group && !["MH", "PRE", "NOFNR"].contains(&word) {
            return Some(text(word, intended_keyword(word, next).or_else(|| of_client(word))?));
        }
        rest = next;
    }
}

/// Checks whether the quoted `name` ends with a `\0xNN` escape that was probably meant as the
/// NetBIOS suffix, but is not in the 16th position. Returns the escape's two hexadecimal digits if
/// so.
fn misplaced_suffix(name: &str, page: CodePage) -> Option<&str> {
    let (_, digits) = name.strip_suffix('"')?.rsplit_once(r"\0x")?;
    let is_no_letter = digits.len() == 2 && u8::from_str_radix(digits, 16).ok()? <= b' ';
    (is_no_letter && ParsedName::parse_in(name, page).ok()?.suffix().is_none()).then_some(digits)
}

/// Returns the LMHOSTS keyword that `word` is probably a misspelling of. `next` is the rest of the
/// line. Returns `None` if no keyword is similar, or if the misspelling does not change what is
/// imported.
fn intended_keyword(word: &str, next: &str) -> Option<String> {
    let capitals = word.to_ascii_uppercase();
    if let Some((key, name)) = word.split_once(':') {
        let key = key.to_ascii_uppercase();
        let is_near = |known: &&str| key.len() > 1 && is_within_one_edit(&key, known);
        let near = ["DOM", "SG"].into_iter().find(is_near)?;
        return if name.is_empty() { None } else { Some(format!("#{near}:{name}")) };
    }
    match capitals.as_str() {
        "MH" => Some("#MH".to_string()),
        "DOM" | "SG" if !next.is_empty() && !next.starts_with('#') => {
            Some(format!("#{capitals}:{}", split_word(next).0))
        }
        // WINS ignores these keywords, but if misspelled they start a comment that hides the
        // keywords after them.
        "PRE" | "NOFNR" if next.starts_with('#') => Some(format!("#{capitals}")),
        _ => None,
    }
}

/// Returns `true` if the strings differ by at most one substituted, missing or extra letter.
fn is_within_one_edit(one: &str, other: &str) -> bool {
    let same = one.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count();
    let one = &one.as_bytes()[same..];
    let other = &other.as_bytes()[same..];
    let ends = one.iter().rev().zip(other.iter().rev()).take_while(|(a, b)| a == b).count();
    one.len() - ends <= 1 && other.len() - ends <= 1
}
