//! Edits of a scenario's text that leave all other characters, including comments, unchanged.

use crate::client::Answer;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use ts_rs::TS;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::{self, Item, Table, Toml, quoted};
use winstorm_language::tables::{FaultKeys, ScenarioKeys};
use winstorm_scenario::metrics::EntryKind;
use winstorm_scenario::{Diagnostics, amounts};

/// A fault or step to add to a scenario.
#[derive(Deserialize, Serialize, TS)]
pub(crate) struct NewEntry {
    pub kind: EntryKind,
    /// The keyword and its value, as one line of TOML.
    pub keys: String,
    /// The start in microseconds.
    pub at: u64,
    /// The duration of a fault in seconds, or `None` for the fault's default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub lasts: Option<u32>,
}

/// Returns `text` with `entry` after its last fault or step, in the syntax of the existing ones.
pub(crate) fn append(text: &str, entry: &NewEntry) -> Answer<String> {
    let list = if matches!(entry.kind, EntryKind::Step) {
        ScenarioKeys::STEP
    } else {
        ScenarioKeys::FAULT
    };
    let mut keys = vec![format!("at = {}", quoted(&time_text(entry.at)))];
    if let Some(seconds) = entry.lasts {
        let lasts = SimDuration::from_secs(seconds.into()).to_exact_string();
        keys.push(format!("lasts = {}", quoted(&lasts)));
    }
    keys.extend([entry.keys.clone(), "manual = true".into()]);

    let root = parse(text)?;
    let has_header = |node: &Item| text[node.span.start as usize..].starts_with("[[");
    let Some(node) = root.get(list).filter(|node| !has_header(node)) else {
        let end_of_line = if text.ends_with('\n') { "" } else { "\n" };
        return Ok(format!("{text}{end_of_line}\n[[{list}]]\n{}\n", keys.join("\n")));
    };

    let mut text = text.to_string();
    let inline = format!("{{ {} }}", keys.join(", "));
    let Range { start, end } = range_of(node);
    match &node.value {
        Toml::List(items) => {
            // Only white space, comments and one comma can follow the last item.
            let after = items.last().map_or(start + 1, |item| item.span.end as usize);
            let tail = &text[after..end - 1];
            let has_comma = tail.lines().any(|line| line.trim_start().starts_with(','));
            match tail.rfind('\n') {
                Some(line) => text.insert_str(after + line, &format!("\n    {inline},")),
                None => text.insert_str(end - 1, &format!(" {inline}")),
            }
            if !has_comma && !items.is_empty() {
                text.insert(after, ',');
            }
        }
        _ if text[start..].starts_with('{') => {
            // A single inline table becomes a list of two.
            text.insert_str(end, &format!(", {inline}]"));
            text.insert(start, '[');
        }
        _ => {
            return Err(format!(
                "write the existing {list} under [[{list}]], so that another can follow"
            )
            .into());
        }
    }
    Ok(text)
}

/// Formats a time in microseconds as a scenario writes it.
pub(crate) fn time_text(micros: u64) -> String {
    match micros.saturating_mul(1000) {
        nanos if nanos % 1_000_000_000 == 0 => amounts::clock(SimTime(nanos)),
        nanos => SimDuration(nanos).to_exact_string(),
    }
}

/// Returns `text` with `key` set to the TOML `value` in the entry of `list` that begins at the byte
/// `start`. A new key follows the entry's `at`.
pub(crate) fn with_entry_key(
    text: &str,
    list: &str,
    start: u32,
    key: &str,
    value: &str,
) -> Answer<String> {
    let root = parse(text)?;
    let mut text = text.to_string();
    let entry = entry_at(&root, list, start)?;
    if let Some(old) = entry.keys().get(key) {
        text.replace_range(range_of(old), value);
        return Ok(text);
    }
    let at = range_of(entry.keys().get(FaultKeys::AT).ok_or("the entry has no `at`")?);
    if is_inline(&text, entry) {
        text.insert_str(at.end, &format!(", {key} = {value}"));
    } else {
        let line = lines_of(&text, at);
        let indent = text[line.clone()].chars().take_while(|c| [' ', '\t'].contains(c));
        let new = format!("\n{}{key} = {value}", String::from_iter(indent));
        text.insert_str(line.end - usize::from(text[line].ends_with('\n')), &new);
    }
    Ok(text)
}

/// Returns `text` without the entry of `list` that begins at the byte `start`. Comments on lines of
/// their own stay.
pub(crate) fn without_entry(text: &str, list: &str, start: u32) -> Answer<String> {
    let root = parse(text)?;
    let entry = entry_at(&root, list, start)?;
    let mut removed = if is_inline(text, entry) {
        ranges_of_inline_entry(text, entry)
    } else {
        ranges_of_headed_entry(text, entry)
    };

    // Remove from the end, so that the earlier offsets stay valid.
    let mut text = text.to_string();
    let mut kept_from = text.len();
    removed.sort_by_key(|range| range.end);
    for range in removed.into_iter().rev() {
        // Ranges may overlap.
        text.replace_range(range.start.min(kept_from)..range.end.min(kept_from), "");
        kept_from = kept_from.min(range.start);
    }
    Ok(text)
}

/// Returns the parts of `text` that belong to an entry in braces: the entry, its comma, and the
/// rest of its lines if they hold nothing else.
fn ranges_of_inline_entry(text: &str, entry: &Item) -> Vec<Range<usize>> {
    let own = range_of(entry);
    let comma = following_comma(text, own.end);
    let lines = lines_of(text, own.clone());
    let rest = [&text[lines.start..own.start], &text[own.end..lines.end]].concat();
    let is_alone = matches!(rest.trim(), "" | ",");
    let mut ranges = vec![if is_alone { lines } else { own }];
    if let Some(comma) = comma {
        ranges.push(comma..comma + 1);
    }
    ranges
}

/// Returns the lines of `text` that belong to an entry under a `[[header]]`.
fn ranges_of_headed_entry(text: &str, entry: &Item) -> Vec<Range<usize>> {
    // The tables below an entry need not follow it directly, so each key is removed by itself.
    let mut ranges = Vec::new();
    collect_lines(text, entry, &mut ranges);
    ranges.sort_by_key(|lines| lines.start);
    // The empty line before the entry would otherwise double the one after it.
    if text[..ranges[0].start].ends_with("\n\n") {
        ranges[0].start -= 1;
    }
    ranges
}

/// Returns `text` with its `seed` key set.
pub(crate) fn with_seed(text: &str, seed: &str) -> Answer<String> {
    let number = seed.trim().parse::<i64>().ok().filter(|number| *number >= 0);
    let seed = number.ok_or(format!("the seed must be a number from 0 to {}", i64::MAX))?;
    Ok(with_key(text, ScenarioKeys::SEED, &seed.to_string()))
}

/// Returns `text` with a top-level key set to the TOML `value`. A new key follows the opening comment.
pub(crate) fn with_key(text: &str, key: &str, value: &str) -> String {
    // A text with syntax errors gets the key too, so that it has it once they are corrected.
    let root = document::parse(text, &mut Diagnostics::default());
    let mut text = text.to_string();
    if let Some(old) = root.get(key) {
        text.replace_range(range_of(old), value);
    } else {
        let is_comment = |line: &&str| line.trim_start().starts_with('#') || line.trim().is_empty();
        let head =
            text.split_inclusive('\n').take_while(is_comment).filter(|line| line.ends_with('\n'));
        text.insert_str(head.map(str::len).sum(), &format!("{key} = {value}\n"));
    }
    text
}

fn entry_at<'a>(root: &'a Table, list: &str, start: u32) -> Answer<&'a Item> {
    let entries = root.get(list).map_or(&[][..], Item::items);
    let entry = entries.iter().find(|entry| entry.span.start == start);
    Ok(entry.ok_or(format!("the text has no such {list}"))?)
}

fn range_of(item: &Item) -> Range<usize> {
    item.span.start as usize..item.span.end as usize
}

/// Returns whether `table` is written in braces, rather than under a header.
fn is_inline(text: &str, table: &Item) -> bool {
    text[range_of(table)].starts_with('{')
}

/// Extends `range` to whole lines, including the last line break.
fn lines_of(text: &str, range: Range<usize>) -> Range<usize> {
    let start = text[..range.start].rfind('\n').map_or(0, |previous| previous + 1);
    start..text[range.end..].find('\n').map_or(text.len(), |next| range.end + next + 1)
}

/// Appends the lines on which `item` and all its keys are written.
fn collect_lines(text: &str, item: &Item, lines: &mut Vec<Range<usize>>) {
    lines.push(lines_of(text, range_of(item)));
    let children = item.keys().entries.iter().map(|entry| &entry.node);
    let elements = if matches!(item.value, Toml::List(_)) { item.items() } else { &[] };
    for child in children.chain(elements) {
        collect_lines(text, child, lines);
    }
}

/// Returns the offset of the comma that follows the array element that ends at `end`, if it has one.
fn following_comma(text: &str, end: usize) -> Option<usize> {
    let mut rest = text[end..].trim_start();
    while rest.starts_with('#') {
        let (_comment, next_lines) = rest.split_once('\n')?;
        rest = next_lines.trim_start();
    }
    rest.starts_with(',').then(|| text.len() - rest.len())
}

fn parse(text: &str) -> Answer<Table> {
    let mut errors = Diagnostics::default();
    let root = document::parse(text, &mut errors);
    if errors.is_empty() { Ok(root) } else { Err("correct the errors in the text first".into()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_is_appended_in_the_syntax_of_the_existing_ones() {
        let entry =
            NewEntry { kind: EntryKind::Fault, keys: "k = 1".into(), at: 60_000_000, lasts: None };
        for (before, after) in [
            ("a = 1 # c", "a = 1 # c\n\nTABLE"),
            ("[[fault]]\na = 1\n[b]\n", "[[fault]]\na = 1\n[b]\n\nTABLE"),
            ("fault = []", "fault = [ INLINE]"),
            ("fault = [{}] # ü", "fault = [{}, INLINE] # ü"),
            ("fault = [\n  {}, # a ]\n]", "fault = [\n  {}, # a ]\n    INLINE,\n]"),
            ("fault = [\n  {} # a, b\n]", "fault = [\n  {}, # a, b\n    INLINE,\n]"),
            ("fault = {}", "fault = [{}, INLINE]"),
        ] {
            let after = after
                .replace("TABLE", "[[fault]]\nat = \"00:01\"\nk = 1\nmanual = true\n")
                .replace("INLINE", "{ at = \"00:01\", k = 1, manual = true }");
            assert_eq!(append(before, &entry).unwrap(), after);
        }
        assert!(append("[fault]\na = 1", &entry).is_err() && append("a = ", &entry).is_err());
    }

    /// Returns the offset of the fault that has the key `x`.
    fn marked(text: &str) -> u32 {
        let root = parse(text).unwrap();
        let faults = root.get("fault").unwrap().items();
        faults.iter().find(|fault| fault.keys().get("x").is_some()).unwrap().span.start
    }

    #[test]
    fn a_key_of_an_entry_is_replaced_or_follows_the_start() {
        for (before, after) in [
            ("[[fault]]\nk = 1 # ü\nx = 1", "[[fault]]\nk = 2 # ü\nx = 1"),
            ("[[fault]]\n  at = 1 # c\nx = 1", "[[fault]]\n  at = 1 # c\n  k = 2\nx = 1"),
            ("[[fault]]\nx = 1\nat = 1", "[[fault]]\nx = 1\nat = 1\nk = 2"),
            (
                "fault = [{ k = 1 }, { at = 1, x = 1 }]",
                "fault = [{ k = 1 }, { at = 1, k = 2, x = 1 }]",
            ),
        ] {
            assert_eq!(with_entry_key(before, "fault", marked(before), "k", "2").unwrap(), after);
        }
    }

    #[test]
    fn an_entry_is_removed_and_all_other_text_stays() {
        for (before, after) in [
            ("a = 1\n\n[[fault]]\nx = 1 # c\n\n# d\n[b]\n", "a = 1\n\n# d\n[b]\n"),
            ("[[fault]]\nx = [\n 1,\n 2,\n]\n[[fault]]\ny = 1", "[[fault]]\ny = 1"),
            ("[[fault]]\nx = 1\n[b]\nc = 1\n[fault.loss]\non.a = 1\n", "[b]\nc = 1\n"),
            ("fault = [{ x = 1 }, { y = 1 }]", "fault = [ { y = 1 }]"),
            ("fault = [{ y = 1 }, { x = 1 }] # c", "fault = [{ y = 1 }, ] # c"),
            ("fault = [\n  { x = 1 },\n  { y = 1 },\n]", "fault = [\n  { y = 1 },\n]"),
            ("fault = [{ x = 1 } # a, b\n, { y = 1 }]", "fault = [ # a, b\n { y = 1 }]"),
        ] {
            assert_eq!(without_entry(before, "fault", marked(before)).unwrap(), after);
        }
    }

    #[test]
    fn the_seed_is_replaced_or_follows_the_opening_comment() {
        assert_eq!(with_seed("# a\n[b]\nseed = 1", "7").unwrap(), "# a\nseed = 7\n[b]\nseed = 1");
        assert_eq!(with_seed("seed = 1_0 # a", "7").unwrap(), "seed = 7 # a");
        assert!(with_seed("", "-1").is_err() && with_seed("", "1\na = 2").is_err());
    }
}
