//! The output of the `show` command.

use crate::document::{Column, Document, Row, Text};
use crate::format::{clock, pluralize, title_of};
use crate::style::Style;
use serde::Serialize;
use winstorm_results::json::{OrderedObject, compact};
use winstorm_scenario::metrics::{FaultSpan, NameChange, NameChangeKind, RunResult, StateTable};

/// The maximum number of rows per table, unless all are requested.
const ROWS_MAX: usize = 40;
/// The maximum number of changes in the history of a name, unless all are requested.
const CHANGES_MAX: usize = 100;

fn opening(result: &RunResult) -> Document {
    let time = clock(result.sim_time.as_secs_f64());
    Document::without_verdict(
        title_of(result),
        vec![format!("seed {}", result.seed), format!("at {time}")],
    )
}

fn column_names(table: &StateTable) -> impl Iterator<Item = String> {
    ["host"].iter().chain(table.head.1).map(ToString::to_string)
}

/// Formats the state at the end of a run as text. `faults` are the faults active at that time.
pub fn state_text(
    result: &RunResult,
    faults: &[&FaultSpan],
    tables: &[StateTable],
    full: bool,
    style: Style,
) -> String {
    let mut out = opening(result);
    out.section("active faults");
    for fault in faults {
        out.paragraph(format!("{} since {}", fault.title(), clock(fault.from.as_secs_f64())));
    }
    for table in tables {
        out.section(table.head.0);
        let shown = if full { table.rows.len() } else { ROWS_MAX };
        let columns = column_names(table).map(|name| Column::text(&name)).collect();
        let rows =
            table.rows.iter().take(shown).map(|cells| Row::new(cells.iter().map(Text::code)));
        out.table(columns, rows.collect());
        out.more(table.rows.len(), shown, "; add --verbose to list all rows");
    }
    out.terminal(style)
}

#[derive(Serialize)]
struct StateJson<'a> {
    scenario: &'a str,
    seed: u64,
    time_ns: u64,
    faults: Vec<String>,
    tables: OrderedObject<Vec<OrderedObject<&'a String>>>,
}

/// Returns the state at the end of a run as a JSON object, without omitting any rows. The object's
/// `tables` key maps the title of each table to its list of rows.
pub fn state_json<'a>(
    result: &'a RunResult,
    faults: &[&FaultSpan],
    tables: &'a [StateTable],
) -> String {
    let rows = |table: &'a StateTable| {
        table.rows.iter().map(|row| OrderedObject(column_names(table).zip(row).collect())).collect()
    };
    compact(&StateJson {
        scenario: &result.scenario,
        seed: result.seed,
        time_ns: result.sim_time.nanos(),
        faults: faults.iter().map(|fault| fault.title()).collect(),
        tables: OrderedObject(
            tables.iter().map(|table| (table.head.0.into(), rows(table))).collect(),
        ),
    })
}

/// Formats the history of `name` as text, followed by the `disagreements` between the hosts at its end.
/// Unless `full` is set, only the latest changes are listed.
pub fn history_text(
    result: &RunResult,
    name: &str,
    changes: &[NameChange],
    disagreements: &[String],
    full: bool,
    style: Style,
) -> String {
    let mut out = opening(result);
    out.section(&format!("history of {name}"));
    let changes = Vec::from_iter(changes.iter().filter(|change| !change.is_end_of_note()));
    let omitted = if full { 0 } else { changes.len().saturating_sub(CHANGES_MAX) };
    if omitted > 0 {
        let count = pluralize(omitted as u64, "earlier change");
        out.paragraph(format!("{count} omitted; add --verbose to list all"));
    }
    let mut rows = Vec::new();
    for change in &changes[omitted..] {
        let NameChange { at, host, entry, .. } = change;
        let cells = [&at.to_string(), host, entry.place, &entry.name, &state_after(change)];
        rows.push(Row::new(cells.map(Text::code)));
    }
    out.table(Column::all(&["time", "host", "place", "name", "state"], &[]), rows);
    for disagreement in disagreements {
        out.gap();
        out.paragraph(disagreement);
    }
    out.terminal(style)
}

/// Describes the state of an entry after a change.
pub(crate) fn state_after(NameChange { kind, entry, .. }: &NameChange) -> String {
    match (kind, entry.expires) {
        (NameChangeKind::Set, None) => entry.state.clone(),
        (NameChangeKind::Set, Some(expires)) => format!("{}, until {expires}", entry.state),
        (NameChangeKind::Removed, _) => "removed".into(),
        (NameChangeKind::Expired, _) => "expired".into(),
        (NameChangeKind::HostDown, _) => "unavailable: the host is off".into(),
        (NameChangeKind::ServiceStopped, _) => "unavailable: the service has stopped".into(),
    }
}

#[derive(Serialize)]
struct HistoryJson<'a> {
    scenario: &'a str,
    seed: u64,
    time_ns: u64,
    name: &'a str,
    changes: Vec<ChangeJson<'a>>,
}

#[derive(Serialize)]
struct ChangeJson<'a> {
    time_ns: u64,
    host: &'a str,
    place: &'a str,
    name: &'a str,
    change: &'a str,
    /// The content after the change, or `None` if the entry has ended.
    state: Option<&'a str>,
    expires_ns: Option<u64>,
}

/// Returns the complete history of `name` as a JSON object.
pub fn history_json<'a>(result: &RunResult, name: &str, changes: &'a [NameChange]) -> String {
    let change = |NameChange { at, host, kind, entry }: &'a NameChange| {
        let current = (*kind == NameChangeKind::Set).then_some(entry);
        ChangeJson {
            time_ns: at.0,
            host,
            place: entry.place,
            name: &entry.name,
            change: match kind {
                NameChangeKind::Set => "set",
                NameChangeKind::Removed => "removed",
                NameChangeKind::Expired => "expired",
                NameChangeKind::HostDown => "host_down",
                NameChangeKind::ServiceStopped => "service_stopped",
            },
            state: current.map(|entry| entry.state.as_str()),
            expires_ns: current.and_then(|entry| entry.expires).map(|at| at.0),
        }
    };
    compact(&HistoryJson {
        scenario: &result.scenario,
        seed: result.seed,
        time_ns: result.sim_time.nanos(),
        name,
        changes: changes.iter().map(change).collect(),
    })
}
