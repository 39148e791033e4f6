//! Checks that the book quotes the current output of slow sweeps.
//!
//! `cargo xtask regenerate` saves the output of a page's sweep into `out/NAME` as
//! `tests/suite/data/sweeps/NAME.txt`. The block below `<!-- swept: NAME; SECTION; METRICS -->` is
//! one section of that file. METRICS is optional, and selects rows of the section by their titles.

use crate::support::files::{files_in, read_file};
use winstorm_test_support::generated;

const MARKER: &str = "\n<!-- swept: ";

/// Returns the section of a saved sweep whose heading starts with `section`, restricted to `groups`
/// unless that is empty.
fn swept(name: &str, section: &str, groups: &[&str]) -> String {
    let file = format!("tests/suite/data/sweeps/{name}.txt");
    let kept = read_file(&file);
    let (history, printed) = kept.split_once('\n').expect("lines");
    let digests = read_file("tests/digests.txt");
    let same = digests.lines().any(|line| line == history);
    assert!(same, "{file} is out of date; run cargo xtask regenerate");
    let part = printed.split("\n\n").find(|part| part.trim_start().starts_with(section));
    let part = part.unwrap_or_else(|| panic!("{file} has no {section:?}"));
    let part = part.trim_matches('\n');
    if groups.is_empty() {
        return format!("{part}\n");
    }
    let (_title, table) = part.split_once('\n').expect("a table");
    let (heading, rows) = table.split_once('\n').expect("rows");
    let (mut shown, mut seen, mut is_wanted) = (format!("{heading}\n...\n"), 0, false);
    for row in rows.lines() {
        if !row.starts_with("    ") {
            is_wanted = groups.contains(&row.trim());
            seen += usize::from(is_wanted);
        }
        if is_wanted {
            shown += &format!("{row}\n");
        }
    }
    assert_eq!(seen, groups.len(), "{file} has no {groups:?}");
    shown
}

#[test]
fn generated_pages_quote_the_saved_sweeps() {
    let mut blocks = 0;
    for path in files_in(&["docs"], &[".md"]) {
        let text = read_file(&path);
        let mut parts = text.split(MARKER);
        let mut page = parts.next().expect("the text before the first marker").to_string();
        for part in parts {
            let (marker, rest) = part.split_once(" -->\n```text\n").expect("a text block");
            let (_, prose) = rest.split_once("```").expect("the end of the block");
            let mut fields = marker.split("; ");
            let (name, section) = fields.next().zip(fields.next()).expect("a sweep and a section");
            let block = swept(name, section, &Vec::from_iter(fields));
            page += &format!("{MARKER}{marker} -->\n```text\n{block}```{prose}");
            blocks += 1;
        }
        if text.contains(MARKER) {
            generated::check(&path, page);
        }
    }
    assert!(blocks > 0, "no page quotes a sweep");
}
