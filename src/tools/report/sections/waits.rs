//! The table of the waits that make up a duration.

use crate::document::{Column, Document, Text, TextKind, row};
use crate::format::duration;
use crate::style::Paint;
use std::cmp::Reverse;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, sort_by_key, sorted_by_key};
use winstorm_scenario::metrics::{BlamedSetting, CriticalPath, Wait};

/// The most waits that are listed without `--verbose`.
const WAITS_MAX: usize = 12;

/// Appends the waits of `path` in the order of time. Unless `full` is set, the shortest of many are
/// summed up in one line. Each setting is shown once, and not at all if it is among those that are `listed`.
pub(crate) fn section<'a>(
    out: &mut Document,
    path: &'a CriticalPath,
    mut listed: Vec<&'a BlamedSetting>,
    full: bool,
) {
    let mut shown = sorted_by_key(path.waits(), |wait| Reverse(wait.length));
    let rest = if full { Vec::new() } else { shown.split_off(shown.len().min(WAITS_MAX)) };
    sort_by_key(&mut shown, |wait| wait.from);

    let bound = if path.is_lower_bound { "at least " } else { "" };
    let total = duration(path.length().as_secs_f64());
    out.section_with("waits", &format!("{} is {bound}{total}", path.subject));
    let mut rows = Vec::new();
    for wait in shown {
        let kind = TextKind::Time(wait.from.as_secs_f64());
        let from = Text { kind, ..Paint::Dim.text(wait.from.to_string()) };
        let mut row = row![from, duration(wait.length.as_secs_f64()), describe(wait)];
        for setting in wait.reason.iter().flat_map(|reason| &reason.settings) {
            if let Some(value) = setting.value.as_ref().filter(|_| !listed.contains(&setting)) {
                row.notes.push(format!("{} = {value}", setting.path));
                listed.push(setting);
            }
        }
        rows.push(row);
    }
    let mut columns = Column::all(&["from"], &["length"]);
    columns.extend(Column::all(&["reason"], &[]));
    out.table(columns, rows);
    if !rest.is_empty() {
        let sum = SimDuration(rest.iter().map(|wait| wait.length.nanos()).sum());
        let count = pluralize(rest.len() as u64, "shorter wait");
        let sum = duration(sum.as_secs_f64());
        out.paragraph(format!("and {count}, {sum} in all (use --verbose)"));
    }
}

/// Returns the reason for `wait`, or says that none is known.
pub(crate) fn describe(wait: &Wait) -> &str {
    wait.reason.as_ref().map_or("no reason is known", |reason| &reason.description)
}
