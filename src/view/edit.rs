//! Edits of a scenario's text that leave all other characters, including comments, unchanged.

use crate::client::Answer;
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::document::{self, Table, Toml, quoted};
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
    let list = if matches!(entry.kind, EntryKind::Step) { "step" } else { "fault" };
    let at = match entry.at.saturating_mul(1000) {
        nanos if nanos % 1_000_000_000 == 0 => amounts::clock(SimTime(nanos)),
        nanos => SimDuration(nanos).to_exact_string(),
    };
    let lasts = entry.lasts.map(|it| SimDuration::from_secs(it.into()).to_exact_string());
    let mut keys = vec![format!("at = {}", quoted(&at))];
    keys.extend(lasts.map(|it| format!("lasts = {}", quoted(&it))));
    keys.extend([entry.keys.clone(), "manual = true".into()]);

    let (root, mut text) = (parse(text)?, text.to_string());
    let inline = format!("{{ {} }}", keys.join(", "));
    let Some(node) = root.get(list).filter(|it| !text[it.span.start as usize..].starts_with("[["))
    else {
        let end_of_line = if text.ends_with('\n') { "" } else { "\n" };
        return Ok(format!("{text}{end_of_line}\n[[{list}]]\n{}\n", keys.join("\n")));
    };
    let (start, end) = (node.span.start as usize, node.span.end as usize);
    match &node.value {
        Toml::List(items) => {
            // Only white space, comments and one comma can follow the last item.
            let after = items.last().map_or(start + 1, |it| it.span.end as usize);
            let tail = &text[after..end - 1];
            let has_comma = tail.lines().any(|it| it.trim_start().starts_with(','));
            match tail.rfind('\n') {
                Some(line) => text.insert_str(after + line, &format!("\n    {inline},")),
                None => text.insert_str(end - 1, &format!(" {inline}")),
            }
            if !has_comma && !items.is_empty() {
                text.insert(after, ',');
            }
        }
        _ if text[start..].starts_with('{') => {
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

/// Returns `text` with its `seed` key set.
pub(crate) fn with_seed(text: &str, seed: &str) -> Answer<String> {
    let number = seed.trim().parse::<i64>().ok().filter(|it| *it >= 0);
    let seed = number.ok_or(format!("the seed must be a number from 0 to {}", i64::MAX))?;
    Ok(with_key(text, "seed", &seed.to_string()))
}

/// Returns `text` with a top-level key set to the TOML `value`. A new key follows the opening comment.
pub(crate) fn with_key(text: &str, key: &str, value: &str) -> String {
    // A text with syntax errors gets the key too, so that it has it once they are corrected.
    let (root, mut text) = (document::parse(text, &mut Diagnostics::default()), text.to_string());
    if let Some(old) = root.get(key) {
        text.replace_range(old.span.start as usize..old.span.end as usize, value);
    } else {
        let is_comment = |line: &&str| line.trim_start().starts_with('#') || line.trim().is_empty();
        let head =
            text.split_inclusive('\n').take_while(is_comment).filter(|it| it.ends_with('\n'));
        text.insert_str(head.map(str::len).sum(), &format!("{key} = {value}\n"));
    }
    text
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

    #[test]
    fn the_seed_is_replaced_or_follows_the_opening_comment() {
        assert_eq!(with_seed("# a\n[b]\nseed = 1", "7").unwrap(), "# a\nseed = 7\n[b]\nseed = 1");
        assert_eq!(with_seed("seed = 1_0 # a", "7").unwrap(), "seed = 7 # a");
        assert!(with_seed("", "-1").is_err() && with_seed("", "1\na = 2").is_err());
    }
}
