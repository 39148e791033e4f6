//! Tests that the book lists every cause that `why` can report, and that a scenario produces each.
//!
//! A new cause needs a case in one of the tables of `role_causes.rs`. A cause that no scenario can
//! produce is deleted.

use super::{dns_dhcp_causes, kb_causes, name_causes, role_causes};
use crate::support::files::{files_in, read_file};
use std::collections::BTreeSet;

const CODES: &str = "tests/rules/causes.md";

/// Parts of the paths of the source files that report causes.
const INVESTIGATORS: [&str; 3] = ["explain/causes", "investigat", "studies/diagnosis"];

/// Returns whether `text` has the form of a code, such as `dns.no-zone`.
fn is_code(text: &str) -> bool {
    let is_word = |word: &str| {
        word.starts_with(|first: char| first.is_ascii_lowercase())
            && word.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
    };
    text.split_once('.').is_some_and(|(protocol, reason)| is_word(protocol) && is_word(reason))
}

/// Returns the codes that stand between two `quote`s in `text`.
fn quoted_codes(text: &str, quote: char) -> impl Iterator<Item = String> {
    text.split(quote).filter(|part| is_code(part)).map(String::from)
}

/// Returns the text of `page` from `heading` to the next heading.
fn section(page: &str, heading: &str) -> String {
    let text = read_file(page);
    let (_, rest) = text.split_once(heading).unwrap_or_else(|| panic!("{page} lacks {heading}"));
    rest.split_once("\n#").map_or(rest, |(section, _)| section).to_string()
}

/// Returns the codes in the first column of the book's tables of causes.
fn documented_causes() -> BTreeSet<String> {
    let common = section("docs/guide/causes.md", "# Causes that `why` reports");
    let of_protocols = section(CODES, "# Cause codes");
    let mut codes = BTreeSet::new();
    for line in common.lines().chain(of_protocols.lines()) {
        if let Some(first_column) = line.split('|').nth(1) {
            codes.extend(quoted_codes(first_column, '`'));
        }
    }
    codes
}

/// Returns the string literals of the investigators that have the form of a code.
fn codes_in_source() -> BTreeSet<String> {
    let mut codes = BTreeSet::new();
    for path in files_in(&["src/core", "src/protocols"], &[".rs"]) {
        if !INVESTIGATORS.iter().any(|part| path.to_string_lossy().contains(part)) {
            continue;
        }
        let text = read_file(&path);
        for line in text.lines().take_while(|line| *line != "#[cfg(test)]") {
            if !line.trim_start().starts_with("//") {
                codes.extend(quoted_codes(line, '"'));
            }
        }
    }
    codes
}

/// Returns whether `text` names a metric or a key of a host. Both have the form of a code.
fn is_metric_or_key(text: &str) -> bool {
    let reference = read_file("docs/reference/keys.md");
    let (table, key) = text.split_once('.').expect("a code has two parts");
    let keys =
        reference.split("\n#").find(|section| section.starts_with(&format!("## Host `{table}`")));
    reference.contains(&format!("| `{text}` |"))
        || keys.is_some_and(|keys| keys.contains(&format!("- `{key}` (")))
}

/// Returns the codes that a test asserts for a scenario, or that a shipped scenario reports.
fn produced_causes() -> BTreeSet<String> {
    let mut codes = BTreeSet::new();
    codes.extend(role_causes::asserted_codes());
    codes.extend(dns_dhcp_causes::asserted_codes());
    codes.extend(name_causes::asserted_codes());
    codes.extend(kb_causes::asserted_codes());
    for path in files_in(&["scenarios"], &[".expected"]) {
        for line in read_file(path).lines() {
            let Some(causes) = line.trim_start().strip_prefix("causes: ") else { continue };
            // Each cause is `CODE` or `CODE at HOST`.
            codes.extend(
                causes.split(", ").filter_map(|cause| cause.split(' ').next()).map(String::from),
            );
        }
    }
    codes
}

#[test]
fn the_book_lists_exactly_the_codes_of_the_investigators() {
    let mut documented = documented_causes();
    documented.extend(quoted_codes(&section(CODES, "# Hop and wait codes"), '`'));
    let in_source = codes_in_source();
    let undocumented =
        Vec::from_iter(in_source.difference(&documented).filter(|text| !is_metric_or_key(text)));
    let obsolete = Vec::from_iter(documented.difference(&in_source));
    assert!(
        undocumented.is_empty() && obsolete.is_empty(),
        "{CODES} lacks {undocumented:?}, and no investigator has {obsolete:?}"
    );
}

#[test]
fn every_cause_has_a_scenario_that_produces_it() {
    let (documented, produced) = (documented_causes(), produced_causes());
    let unproduced = Vec::from_iter(documented.difference(&produced));
    assert!(unproduced.is_empty(), "add a case for each of these, or delete it: {unproduced:#?}");
}

#[test]
fn every_code_that_a_scenario_produces_is_listed_as_a_cause() {
    let (documented, produced) = (documented_causes(), produced_causes());
    let unlisted = Vec::from_iter(produced.difference(&documented).filter(|code| is_code(code)));
    assert!(unlisted.is_empty(), "{CODES} lacks the causes {unlisted:?}");
}
