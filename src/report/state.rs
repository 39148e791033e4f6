//! The output of the `show` command.

use super::format::{clock, pluralize, title_of};
use super::json::{OrderedObject, compact};
use super::style::{Paint, Style, heading, more, table_line};
use serde::Serialize;
use winstorm_base::text::{Column, column_widths, one_line, table_row};
use winstorm_scenario::metrics::{FaultSpan, NameChange, NameChangeKind, RunResult, StateTable};

/// The maximum number of rows per table, unless all are requested.
const ROWS_MAX: usize = 40;
/// The maximum number of changes in the history of a name, unless all are requested.
const CHANGES_MAX: usize = 100;

fn title_line(result: &RunResult, style: Style) -> String {
    let title = style.paint(Paint::Strong, &one_line(title_of(result)));
    format!("{title} · seed {} · at {}\n", result.seed, clock(result.sim_time.as_secs_f64()))
}

/// Appends a table whose first row is its heading.
fn aligned_table(out: &mut String, rows: &[Vec<String>], style: Style) {
    let layout = Vec::from_iter(column_widths(rows).into_iter().map(Column::Left));
    for (n, row) in rows.iter().enumerate() {
        table_line(out, &format!("  {}", table_row(&layout, row)), n == 0, style);
    }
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
    let mut out = title_line(result, style);
    if !faults.is_empty() {
        heading(&mut out, "active faults", style);
    }
    for fault in faults {
        out += &format!("  {} since {}\n", one_line(&fault.title()), clock(fault.from));
    }
    for table in tables {
        out.push_str(&format!("\n{}\n", style.paint(Paint::Strong, table.head.0)));
        let shown = if full { table.rows.len() } else { ROWS_MAX };
        let mut rows = vec![Vec::from_iter(column_names(table))];
        let cells = |row: &Vec<String>| row.iter().map(|cell| one_line(cell)).collect();
        rows.extend(table.rows.iter().take(shown).map(cells));
        aligned_table(&mut out, &rows, style);
        more(&mut out, table.rows.len(), shown, "; add --verbose to list all rows");
    }
    out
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
        tables: OrderedObject(tables.iter().map(|it| (it.head.0.into(), rows(it))).collect()),
    })
}

/// Formats the history of `name` as text. Unless `full` is set, only the latest changes are listed.
pub fn history_text(
    result: &RunResult,
    name: &str,
    changes: &[NameChange],
    full: bool,
    style: Style,
) -> String {
    let mut out = title_line(result, style);
    let title = format!("history of {}", one_line(name));
    out += &format!("\n{}\n", style.paint(Paint::Strong, &title));
    let changes = Vec::from_iter(changes.iter().filter(|change| !change.is_end_of_note()));
    let omitted = if full { 0 } else { changes.len().saturating_sub(CHANGES_MAX) };
    if omitted > 0 {
        out += &format!(
            "  {} omitted; add --verbose to list all\n",
            pluralize(omitted as u64, "earlier change")
        );
    }
    let row = |change: &NameChange| {
        let (NameChange { at, host, entry, .. }, state) = (change, state_after(change));
        [&at.to_string(), host, entry.place, &entry.name, &state].map(one_line).to_vec()
    };
    let mut rows = vec![["time", "host", "place", "name", "state"].map(String::from).to_vec()];
    rows.extend(changes[omitted..].iter().copied().map(row));
    aligned_table(&mut out, &rows, style);
    out
}

/// Describes the state of an entry after a change.
pub(super) fn state_after(NameChange { kind, entry, .. }: &NameChange) -> String {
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
        let current = Some(entry).filter(|_| *kind == NameChangeKind::Set);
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
