//! Writes a scenario as compact TOML, with inline tables where they fit and dotted keys where they
//! do not.
//!
//! The topology comes first, then the actions, then the expectations.

use super::node::{NodeForm, ScenarioNode};
use winstorm_base::sort_by_key;
use winstorm_language::document::{is_literal, quoted, quoted_key};
use winstorm_language::tables::ScenarioKeys;

/// The maximum line length, unless a single value is longer.
pub(crate) const COLUMNS_MAX: usize = 110;
const INDENT: &str = "    ";
/// The top-level keys that are written at the start of a shrunk scenario file. The keys in `LAST`
/// are written at the end, and all remaining keys keep their original order.
const FIRST: [&str; 3] = [ScenarioKeys::TITLE, ScenarioKeys::DURATION, ScenarioKeys::SEED];
const LAST: [&str; 5] = [
    ScenarioKeys::WORKLOAD,
    ScenarioKeys::STEP,
    ScenarioKeys::FAULT,
    ScenarioKeys::PROBE,
    ScenarioKeys::EXPECT,
];

/// Formats a scenario as TOML in as few lines as possible.
pub(crate) fn toml_of(scenario: &ScenarioNode) -> String {
    let is_wide = |item: &ScenarioNode| !fits(&format!("{INDENT}{},", inline(item)));
    laid_out(scenario, "", |node| is_list_of_tables(node) && node.children.iter().any(is_wide))
}

/// Formats a scenario as TOML in the conventional style, with headers and blank lines.
pub(crate) fn pretty_toml_of(scenario: &ScenarioNode) -> String {
    laid_out(scenario, "\n", |node| {
        !node.children.is_empty() && (node.form == NodeForm::Table || is_list_of_tables(node))
    })
}

fn laid_out(
    scenario: &ScenarioNode,
    gap: &str,
    has_headers: impl Fn(&ScenarioNode) -> bool,
) -> String {
    let mut parts: Vec<&ScenarioNode> = scenario.children.iter().collect();
    let place = |keys: &[&str], part: &ScenarioNode| keys.iter().position(|key| *key == part.key);
    sort_by_key(&mut parts, |part| {
        (place(&FIRST, part).unwrap_or(FIRST.len()), place(&LAST, part))
    });
    // Top-level keys must precede the first header.
    let (headed, plain): (Vec<&ScenarioNode>, _) =
        parts.into_iter().partition(|part| has_headers(part));
    let mut lines = Vec::new();
    for part in plain {
        write(&quoted_key(&part.key), part, &mut lines);
    }
    for (header, table) in headed.into_iter().flat_map(sections) {
        lines.push(format!("{gap}{header}"));
        for part in &table.children {
            write(&quoted_key(&part.key), part, &mut lines);
        }
    }
    lines.join("\n") + "\n"
}

/// Returns the section headers for a top-level key, each with its table.
fn sections(node: &ScenarioNode) -> Vec<(String, &ScenarioNode)> {
    let key = &node.key;
    let parts = || node.children.iter();
    let are_tables = parts().all(|part| part.form == NodeForm::Table);
    if node.form == NodeForm::List {
        parts().map(|item| (format!("[[{key}]]"), item)).collect()
    } else if are_tables && !parts().all(|part| fits(&assignment(part))) {
        parts().map(|part| (format!("[{key}.{}]", quoted_key(&part.key)), part)).collect()
    } else {
        vec![(format!("[{key}]"), node)]
    }
}

/// Formats a value on one line.
pub(crate) fn inline(node: &ScenarioNode) -> String {
    let all = |each: fn(&ScenarioNode) -> String| {
        Vec::from_iter(node.children.iter().map(each)).join(", ")
    };
    match &node.form {
        NodeForm::Text(text) => quoted(text),
        NodeForm::Bare(value) => value.clone(),
        NodeForm::List => format!("[{}]", all(inline)),
        NodeForm::Table if node.children.is_empty() => "{}".to_string(),
        NodeForm::Table => format!("{{ {} }}", all(assignment)),
    }
}

/// Formats a key and its value on one line. A table with a single key becomes a dotted key.
fn assignment(node: &ScenarioNode) -> String {
    match (&node.form, &node.children[..]) {
        (NodeForm::Table, [only]) => format!("{}.{}", quoted_key(&node.key), assignment(only)),
        _ => format!("{} = {}", quoted_key(&node.key), inline(node)),
    }
}

fn write(path: &str, node: &ScenarioNode, lines: &mut Vec<String>) {
    let line = format!("{path} = {}", inline(node));
    // Hosts, faults and similar entries are easier to read one per line.
    let has_entries = node.children.iter().all(|child| child.children.len() > 1);
    let count = node.children.len();
    match &node.form {
        NodeForm::Table if count == 1 || count > 1 && (has_entries || !fits(&line)) => {
            for part in &node.children {
                write(&format!("{path}.{}", quoted_key(&part.key)), part, lines);
            }
        }
        NodeForm::List if !fits(&line) || count > 1 && has_entries && is_list_of_tables(node) => {
            lines.push(format!("{path} = ["));
            lines.extend(node.children.iter().map(|item| format!("{INDENT}{},", inline(item))));
            lines.push("]".to_string());
        }
        NodeForm::Text(text)
            if !fits(&line) && text.contains('\n') && text.split('\n').all(is_literal) =>
        {
            lines.push(format!("{path} = '''\n{text}'''"));
        }
        _ => lines.push(line),
    }
}

fn is_list_of_tables(node: &ScenarioNode) -> bool {
    node.form == NodeForm::List && node.children.iter().all(|item| item.form == NodeForm::Table)
}

fn fits(line: &str) -> bool {
    line.chars().count() <= COLUMNS_MAX
}
