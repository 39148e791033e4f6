//! The table of the waits that make up a duration.

use crate::document::{Column, Document, Figure, Text, TextKind, row};
use crate::format::duration;
use crate::style::Paint;
use std::cmp::Reverse;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, sort_by_key, sorted_by_key};
use winstorm_scenario::metrics::{Cause, CriticalPath, Explanation, Wait};

/// The most waits that are listed without `--verbose`.
const WAITS_MAX: usize = 12;

/// Appends the waits of the duration that failed, if `why` explains it as one.
pub(crate) fn of_failure(out: &mut Document, why: &Explanation, full: bool) {
    if let Some(path) = &why.findings.critical_path {
        section(out, path, &why.findings.causes, &[], full);
    }
}

/// Appends the waits of `path` in the order of time, below their `bar` if a page has one. Unless `full` is
/// set, the shortest of many are summed up in one line. Each setting is shown once, and not at all if it
/// has been shown with one of the `causes`.
pub(crate) fn section(
    out: &mut Document,
    path: &CriticalPath,
    causes: &[Cause],
    bar: &[Figure<'_>],
    full: bool,
) {
    let mut listed = Vec::from_iter(causes.iter().flat_map(|cause| &cause.settings));
    let mut shown = sorted_by_key(path.waits(), |wait| Reverse(wait.length));
    let rest = if full { Vec::new() } else { shown.split_off(shown.len().min(WAITS_MAX)) };
    sort_by_key(&mut shown, |wait| wait.from);

    out.section_with("waits", &total(path));
    out.figures(bar);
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

/// Returns a clause such as `the downtime of group app is at least 20 min`.
pub(crate) fn total(path: &CriticalPath) -> String {
    let bound = if path.is_lower_bound { "at least " } else { "" };
    format!("{} is {bound}{}", path.subject, duration(path.length().as_secs_f64()))
}

/// Returns the reason for `wait`, or says that none is known.
pub(crate) fn describe(wait: &Wait) -> &str {
    wait.reason.as_ref().map_or("no reason is known", |reason| &reason.description)
}
