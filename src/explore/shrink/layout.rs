//! A scenario as TOML in few lines: inline tables where they fit, dotted keys where they do not.
//!
//! It has the order of a story: what is there, what happens, what must hold.

use super::clause::{Clause, ClauseForm, EXPECT};
use winstorm_scenario::document::{is_literal, quoted, quoted_key};

/// Longest line, but for a single value that is longer.
pub(super) const COLUMNS_MAX: usize = 110;
const INDENT: &str = "    ";
/// Keys of a scenario that come first, and last; the others keep their order.
const FIRST: [&str; 3] = ["title", "duration", "seed"];
const LAST: [&str; 5] = ["workload", "step", "fault", "probe", EXPECT];

/// The text of a scenario, in the fewest lines.
pub(super) fn toml_of(scenario: &Clause) -> String {
    let is_wide = |item: &Clause| !fits(&format!("{INDENT}{},", inline(item)));
    laid_out(scenario, "", |it| is_list_of_tables(it) && it.parts.iter().any(is_wide))
}

/// The same as people write it, with headers and empty lines.
pub(super) fn roomy_toml_of(scenario: &Clause) -> String {
    laid_out(scenario, "\n", |it| {
        !it.parts.is_empty() && (it.form == ClauseForm::Table || is_list_of_tables(it))
    })
}

fn laid_out(scenario: &Clause, gap: &str, has_headers: impl Fn(&Clause) -> bool) -> String {
    let mut parts: Vec<&Clause> = scenario.parts.iter().collect();
    let place = |keys: &[&str], part: &Clause| keys.iter().position(|key| *key == part.key);
    parts.sort_by_key(|part| (place(&FIRST, part).unwrap_or(FIRST.len()), place(&LAST, part)));
    // A header ends the keys of the scenario itself.
    let (headed, plain): (Vec<&Clause>, _) = parts.into_iter().partition(|it| has_headers(it));
    let mut lines = Vec::new();
    plain.iter().for_each(|part| write(&quoted_key(&part.key), part, &mut lines));
    for (header, table) in headed.into_iter().flat_map(sections) {
        lines.push(format!("{gap}{header}"));
        table.parts.iter().for_each(|part| write(&quoted_key(&part.key), part, &mut lines));
    }
    lines.join("\n") + "\n"
}

/// The headers for a key of the scenario, each with its table.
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

/// A value on one line.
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

/// A key with its value on one line; a table of one key is a dot.
fn assignment(clause: &Clause) -> String {
    match (&clause.form, &clause.parts[..]) {
        (ClauseForm::Table, [only]) => format!("{}.{}", quoted_key(&clause.key), assignment(only)),
        _ => format!("{} = {}", quoted_key(&clause.key), inline(clause)),
    }
}

fn write(path: &str, clause: &Clause, lines: &mut Vec<String>) {
    let line = format!("{path} = {}", inline(clause));
    // Hosts, faults and their like are read one to a line.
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
