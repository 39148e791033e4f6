//! Edits of a scenario's text that keep its comments and layout.
//!
//! `toml_edit` attaches each comment to the key or table that follows it. The functions here move
//! comments so that they stay at their place in the text.

use crate::client::Answer;
use serde::{Deserialize, Serialize};
use toml_edit::{
    Array, ArrayOfTables, Decor, DocumentMut, Item, Key, RawString, Table, TableLike, Value,
};
use ts_rs::TS;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::{self, quoted};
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

    let keys = keys.join("\n");
    let keys: DocumentMut =
        keys.parse().map_err(|_| format!("`{}` is not valid TOML", entry.keys))?;
    let mut table = keys.into_table();

    let mut document = parse(text)?;
    let mut last_comments = text_of(Some(document.trailing())).to_string();
    match document.entry(list).or_insert(Item::ArrayOfTables(ArrayOfTables::new())) {
        Item::ArrayOfTables(tables) => {
            if !last_comments.is_empty() && !last_comments.ends_with('\n') {
                last_comments.push('\n');
            }
            table.decor_mut().set_prefix(last_comments + "\n");
            table.set_position(Some(isize::MAX));
            tables.push(table);
            document.set_trailing("");
            return Ok(render(&document, text)?.trim_end().to_string() + "\n");
        }
        Item::Value(Value::Array(array)) => push(array, table.into_inline_table().into()),
        Item::Value(single @ Value::InlineTable(_)) => {
            let mut both = Array::from_iter([single.clone(), table.into_inline_table().into()]);
            both.fmt();
            replace(single, both.into());
        }
        _ => {
            return Err(format!(
                "write the existing {list} under [[{list}]], so that another can follow"
            )
            .into());
        }
    }
    render(&document, text)
}

/// Appends `value` to `array`, on a line of its own if the closing bracket has one.
fn push(array: &mut Array, value: Value) {
    let mut tail = String::new();
    if let Some(last) = array.iter_mut().last() {
        tail += text_of(last.decor().suffix());
        last.decor_mut().set_suffix("");
    }
    tail += text_of(Some(array.trailing()));
    if let Some((comments, indent)) = tail.rsplit_once('\n') {
        array.push_formatted(value.decorated(format!("{comments}\n    "), ""));
        array.set_trailing_comma(true);
        array.set_trailing(format!("\n{indent}"));
    } else {
        array.push(value);
        array.set_trailing(tail);
    }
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
    let mut document = parse(text)?;
    let index = index_of(text, list, start)?;
    let entry = match &mut document[list] {
        entries @ (Item::ArrayOfTables(_) | Item::Value(Value::Array(_))) => &mut entries[index],
        single => single,
    };
    let is_inline = entry.is_inline_table();
    let entry = entry.as_table_like_mut().ok_or(format!("the {list} is not a table"))?;
    let value: Value = value.parse().expect("the caller passes a TOML value");
    match entry.get_mut(key).and_then(Item::as_value_mut) {
        Some(old) => replace(old, value),
        None => insert_after_start(entry, is_inline, key, value)?,
    }
    render(&document, text)
}

/// Inserts the key `name` after the key `at` of `entry`, with the same indentation.
fn insert_after_start(
    entry: &mut dyn TableLike,
    is_inline: bool,
    name: &str,
    mut value: Value,
) -> Answer<()> {
    let Some((at, Item::Value(at_value))) = entry.get_key_value_mut(FaultKeys::AT) else {
        return Err("the entry has no `at`".into());
    };
    let mut key = Key::new(name);
    if is_inline {
        // The space before a closing brace must follow the new value.
        value.decor_mut().set_suffix(text_of(at_value.decor().suffix()));
        at_value.decor_mut().set_suffix("");
    } else {
        let indent = text_of(at.leaf_decor().prefix()).rsplit('\n').next().unwrap_or_default();
        key.leaf_decor_mut().set_prefix(indent);
    }

    // A key can be inserted only at the end, so the later keys are inserted again.
    let names =
        entry.iter().map(|(name, _)| name).skip_while(|name| *name != FaultKeys::AT).skip(1);
    let later_keys = Vec::from_iter(names.filter_map(|name| entry.key(name)).cloned());
    entry.entry_format(&key).or_insert(value.into());
    for key in later_keys {
        let item = entry.remove(key.get()).expect("the key is in the entry");
        entry.entry_format(&key).or_insert(item);
    }
    Ok(())
}

/// Returns `text` without the entry of `list` that begins at the byte `start`. Comments on lines of
/// their own stay.
pub(crate) fn without_entry(text: &str, list: &str, start: u32) -> Answer<String> {
    let mut document = parse(text)?;
    let index = index_of(text, list, start)?;
    match &mut document[list] {
        Item::Value(Value::Array(array)) => remove(array, index),
        Item::Value(single) => replace(single, Array::new().into()),
        Item::ArrayOfTables(tables) => {
            let removed = tables.remove(index);
            keep_comments(removed, &mut document);
        }
        single => {
            let removed = std::mem::take(single).into_table().expect("the entry is a table");
            keep_comments(removed, &mut document);
        }
    }
    render(&document, text)
}

/// Removes an element from `array`, and keeps the comments around it.
fn remove(array: &mut Array, index: usize) {
    let removed = array.remove(index);
    let before = text_of(removed.decor().prefix());
    let next = array.get(index).map_or(Some(array.trailing()), |next| next.decor().prefix());
    let after = [text_of(removed.decor().suffix()), text_of(next)].concat();
    let gap = if after.contains('\n') {
        let (earlier_lines, _indent) = before.rsplit_once('\n').unwrap_or_default();
        [earlier_lines, &after].concat()
    } else if index == array.len() && !before.contains('#') {
        after
    } else {
        before.to_string()
    };
    match array.get_mut(index) {
        Some(next) => next.decor_mut().set_prefix(gap),
        None => array.set_trailing(gap),
    }
}

/// Puts the comment lines of the table `removed` before whatever followed it in `document`.
fn keep_comments(mut removed: Table, document: &mut DocumentMut) {
    let mut comments = String::new();
    let mut keep = |decor: &Decor| {
        let lines = text_of(decor.prefix());
        if lines.contains('#') {
            comments += lines.trim_end();
            comments.push('\n');
        }
    };
    for_each_table(&mut removed, &mut |table| {
        keep(table.decor());
        for key in table.iter().filter_map(|(name, _)| table.key(name)) {
            keep(key.leaf_decor());
        }
    });

    let mut positions = Vec::new();
    for_each_table(document, &mut |table| positions.extend(table.position()));
    let start = removed.position().unwrap_or(0);
    match positions.into_iter().filter(|&position| position > start).min() {
        Some(next) => for_each_table(document, &mut |table| {
            if table.position() == Some(next) {
                let lines = [&comments, text_of(table.decor().prefix())].concat();
                table.decor_mut().set_prefix(lines);
            }
        }),
        None => {
            comments += text_of(Some(document.trailing()));
            document.set_trailing(comments);
        }
    }
}

/// Returns `text` with its `seed` key set.
pub(crate) fn with_seed(text: &str, seed: &str) -> Answer<String> {
    let number = seed.trim().parse::<i64>().ok().filter(|number| *number >= 0);
    let seed = number.ok_or(format!("the seed must be a number from 0 to {}", i64::MAX))?;
    Ok(with_key(text, ScenarioKeys::SEED, &seed.to_string()))
}

/// Returns the value of the key `seed` in `text`, as it is written.
pub(crate) fn seed_of(text: &str) -> Option<&str> {
    let root = document::parse(text, &mut Diagnostics::default());
    let span = root.get(ScenarioKeys::SEED)?.span;
    Some(&text[span.start as usize..span.end as usize])
}

/// Returns `text` with a top-level key set to the TOML `value`. A new key follows the opening comment.
pub(crate) fn with_key(text: &str, key: &str, value: &str) -> String {
    // A text with syntax errors gets the key too, so that it has it once they are corrected.
    // `toml_edit` cannot read such a text.
    let root = document::parse(text, &mut Diagnostics::default());
    let mut text = text.to_string();
    if let Some(old) = root.get(key) {
        text.replace_range(old.span.start as usize..old.span.end as usize, value);
    } else {
        let is_comment = |line: &&str| line.trim_start().starts_with('#') || line.trim().is_empty();
        let head =
            text.split_inclusive('\n').take_while(is_comment).filter(|line| line.ends_with('\n'));
        text.insert_str(head.map(str::len).sum(), &format!("{key} = {value}\n"));
    }
    text
}

/// Returns the index in `list` of the entry that begins at the byte `start` of `text`.
fn index_of(text: &str, list: &str, start: u32) -> Answer<usize> {
    let root = document::parse(text, &mut Diagnostics::default());
    let entries = root.get(list).map_or(&[][..], document::Item::items);
    let index = entries.iter().position(|entry| entry.span.start == start);
    Ok(index.ok_or(format!("the text has no such {list}"))?)
}

/// Replaces a value, and keeps the white space and the comment around it.
fn replace(old: &mut Value, mut new: Value) {
    *new.decor_mut() = old.decor().clone();
    *old = new;
}

/// Calls `visit` for `table` and for all tables below it that are not written in braces.
fn for_each_table(table: &mut Table, visit: &mut dyn FnMut(&mut Table)) {
    visit(table);
    for (_, item) in table.iter_mut() {
        match item {
            Item::Table(child) => for_each_table(child, visit),
            Item::ArrayOfTables(children) => {
                children.iter_mut().for_each(|child| for_each_table(child, visit));
            }
            Item::None | Item::Value(_) => {}
        }
    }
}

/// Returns the white space and comments that `toml_edit` has kept in `raw`.
fn text_of(raw: Option<&RawString>) -> &str {
    raw.and_then(RawString::as_str).unwrap_or_default()
}

/// Returns the text of `document`, which is an edited form of `original`.
///
/// `toml_edit` moves dotted keys next to the first key with the same prefix, and ends the last line.
/// To avoid both, only the lines that the edit has changed are taken from its output, provided that
/// this gives the same document.
fn render(document: &DocumentMut, original: &str) -> Answer<String> {
    let (before, after) = (parse(original)?.to_string(), document.to_string());
    let [old, new, own] = [&*before, &*after, original].map(|text| Vec::from_iter(text.lines()));
    let head = old.iter().zip(&new).take_while(|(old, new)| old == new).count();
    let from_the_end = old[head..].iter().rev().zip(new[head..].iter().rev());
    let tail = from_the_end.take_while(|(old, new)| old == new).count();
    if own.len() != old.len() {
        return Ok(after);
    }
    let lines = [&own[..head], &new[head..new.len() - tail], &own[own.len() - tail..]].concat();
    let spliced = lines.join("\n") + if original.ends_with('\n') { "\n" } else { "" };
    let is_same = parse(&spliced).is_ok_and(|document| document.to_string() == after);
    Ok(if is_same { spliced } else { after })
}

fn parse(text: &str) -> Answer<DocumentMut> {
    text.parse().map_err(|_| "correct the errors in the text first".into())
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
            ("fault = []", "fault = [INLINE]"),
            ("fault = [{}] # ü", "fault = [{}, INLINE] # ü"),
            ("fault = [\n  {}, # a ]\n]", "fault = [\n  {}, # a ]\n    INLINE,\n]"),
            ("fault = [\n  {} # a, b\n]", "fault = [\n  {}, # a, b\n    INLINE,\n]"),
            ("fault = {} # c", "fault = [{}, INLINE] # c"),
            ("[b]\n# c", "[b]\n# c\n\nTABLE"),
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
        let root = document::parse(text, &mut Diagnostics::default());
        let faults = root.get("fault").unwrap().items();
        faults.iter().find(|fault| fault.keys().get("x").is_some()).unwrap().span.start
    }

    #[test]
    fn a_key_of_an_entry_is_replaced_or_follows_the_start() {
        for (before, after) in [
            ("[[fault]]\nk = 1 # ü\nx = 1", "[[fault]]\nk = 2 # ü\nx = 1"),
            ("[[fault]]\n  at = 1 # c\nx = 1", "[[fault]]\n  at = 1 # c\n  k = 2\nx = 1"),
            ("[fault]\nat = 1\n# c\nx.y = 1", "[fault]\nat = 1\nk = 2\n# c\nx.y = 1"),
            ("fault = { x = 1, at = 1 }", "fault = { x = 1, at = 1, k = 2 }"),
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
            ("# a\n[[fault]]\n# b\nx.y = 1\n\n[c.d]\n", "# a\n# b\n\n[c.d]\n"),
            ("[b]\n\n# c\n\n[fault]\nx = 1\n# d\n", "[b]\n\n# c\n# d\n"),
            ("# a\nfault = { x = 1 } # b", "# a\nfault = [] # b"),
            ("fault = [\n  {}, # a\n  # b\n  { x = 1 },\n]", "fault = [\n  {}, # a\n  # b\n]"),
            ("[[fault]]\nx = [\n 1,\n 2,\n]\n[[fault]]\ny = 1", "[[fault]]\ny = 1"),
            ("[[fault]]\nx = 1\n[b]\nc = 1\n[fault.loss]\non.a = 1\n", "[b]\nc = 1\n"),
            ("fault = [{ x = 1 }, { y = 1 }]", "fault = [{ y = 1 }]"),
            ("fault = [{ y = 1 }, { x = 1 }] # c", "fault = [{ y = 1 }] # c"),
            ("fault = [\n  { x = 1 },\n  { y = 1 },\n]", "fault = [\n  { y = 1 },\n]"),
            ("fault = [{ x = 1 } # a, b\n, { y = 1 }]", "fault = [ # a, b\n { y = 1 }]"),
        ] {
            assert_eq!(without_entry(before, "fault", marked(before)).unwrap(), after);
        }
    }

    #[test]
    fn dotted_keys_elsewhere_keep_their_order() {
        let text = "a.x = 1\nb = 1\na.y = 1\n[[fault]]\nx = 1\n[c]\na.x = 1\nb = 1\na.y = 1\n";
        let changed = with_entry_key(text, "fault", marked(text), "x", "2").unwrap();
        assert_eq!(changed, text.replace("]]\nx = 1", "]]\nx = 2"));
    }

    #[test]
    fn the_seed_is_replaced_or_follows_the_opening_comment() {
        assert_eq!(with_seed("# a\n[b]\nseed = 1", "7").unwrap(), "# a\nseed = 7\n[b]\nseed = 1");
        assert_eq!(with_seed("seed = 1_0 # a", "7").unwrap(), "seed = 7 # a");
        assert!(with_seed("", "-1").is_err() && with_seed("", "1\na = 2").is_err());
    }
}
