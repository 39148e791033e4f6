//! Writes a scenario as compact TOML, with inline tables where they fit and dotted keys where they
//! do not.
//!
//! The topology comes first, then the actions, then the expectations.

use super::clause::{Clause, ClauseForm, EXPECT};
use winstorm_scenario::document::{is_literal, quoted, quoted_key};

/// The maximum line length, unless a single value is longer.
pub(super) const COLUMNS_MAX: usize = 110;
const INDENT: &str = "    ";
/// The top-level keys that are written first. `LAST` lists those written last; the others keep
/// their order.
const FIRST: [&str; 3] = ["title", "duration", "seed"];
const LAST: [&str; 5] = ["workload", "step", "fault", "probe", EXPECT];

/// Formats a scenario as TOML in as few lines as possible.
pub(super) fn toml_of(scenario: &Clause) -> String {
    let is_wide = |item: &Clause| !fits(&format!("{INDENT}{},", inline(item)));
    laid_out(scenario, "", |it| is_list_of_tables(it) && it.parts.iter().any(is_wide))
}

/// Formats a scenario as TOML in the conventional style, with headers and blank lines.
pub(super) fn roomy_toml_of(scenario: &Clause) -> String {
    laid_out(scenario, "\n", |it| {
        !it.parts.is_empty() && (it.form == ClauseForm::Table || is_list_of_tables(it))
    })
}

fn laid_out(scenario: &Clause, gap: &str, has_headers: impl Fn(&Clause) -> bool) -> String {
    let mut parts: Vec<&Clause> = scenario.parts.iter().collect();
    let place = |keys: &[&str], part: &Clause| keys.iter().position(|key| *key == part.key);
    parts.sort_by_key(|part| (place(&FIRST, part).unwrap_or(FIRST.len()), place(&LAST, part)));
    // Top-level keys must precede the first header.
    let (headed, plain): (Vec<&Clause>, _) = parts.into_iter().partition(|it| has_headers(it));
    let mut lines = Vec::new();
    plain.iter().for_each(|part| write(&quoted_key(&part.key), part, &mut lines));
    for (header, table) in headed.into_iter().flat_map(sections) {
        lines.push(format!("{gap}{header}"));
        table.parts.iter().for_each(|part| write(&quoted_key(&part.key), part, &mut lines));
    }
    lines.join("\n") + "\n"
}

/// Returns the section headers for a top-level key, each with its table.
fn sections(clause: &Clause) -> Vec<(String, &Clause)> {
    let (key, parts) = (&clause.key, || clause.parts.iter());
    let are_tables = parts().all(|it| it.form == ClauseForm::Table);
    if clause.form == ClauseForm::List {
        parts().map(|item| (format!("[[{key}]]"), item)).collect()
    } else if are_tables && !parts().all(|it| fits(&assignment(it))) {
        parts().map(|it| (format!("[{key}.{}]", quoted_key(&it.key)), it)).collect()
    } else {
        vec![(format!("[{key}]"), clause)]
    }
}

/// Formats a value on one line.
pub(super) fn inline(clause: &Clause) -> String {
    let all =
        |each: fn(&Clause) -> String| Vec::from_iter(clause.parts.iter().map(each)).join(", ");
    match &clause.form {
        ClauseForm::Text(text) => quoted(text),
        ClauseForm::Bare(value) => value.clone(),
        ClauseForm::List => format!("[{}]", all(inline)),
        ClauseForm::Table if clause.parts.is_empty() => "{}".to_string(),
        ClauseForm::Table => format!("{{ {} }}", all(assignment)),
    }
}

/// Formats a key and its value on one line. A table with a single key becomes a dotted key.
fn assignment(clause: &Clause) -> String {
    match (&clause.form, &clause.parts[..]) {
        (ClauseForm::Table, [only]) => format!("{}.{}", quoted_key(&clause.key), assignment(only)),
        _ => format!("{} = {}", quoted_key(&clause.key), inline(clause)),
    }
}

fn write(path: &str, clause: &Clause, lines: &mut Vec<String>) {
    let line = format!("{path} = {}", inline(clause));
    // Hosts, faults and similar entries are easier to read one per line.
    let has_entries = clause.parts.iter().all(|it| it.parts.len() > 1);
    let count = clause.parts.len();
    match &clause.form {
        ClauseForm::Table if count == 1 || count > 1 && (has_entries || !fits(&line)) => {
            for part in &clause.parts {
                write(&format!("{path}.{}", quoted_key(&part.key)), part, lines);
            }
        }
        ClauseForm::List
            if !fits(&line) || count > 1 && has_entries && is_list_of_tables(clause) =>
        {
            lines.push(format!("{path} = ["));
            lines.extend(clause.parts.iter().map(|item| format!("{INDENT}{},", inline(item))));
            lines.push("]".to_string());
        }
        ClauseForm::Text(text)
            if !fits(&line) && text.contains('\n') && text.split('\n').all(is_literal) =>
        {
            lines.push(format!("{path} = '''\n{text}'''"));
        }
        _ => lines.push(line),
    }
}

fn is_list_of_tables(clause: &Clause) -> bool {
    clause.form == ClauseForm::List && clause.parts.iter().all(|it| it.form == ClauseForm::Table)
}

fn fits(line: &str) -> bool {
    line.chars().count() <= COLUMNS_MAX
}
