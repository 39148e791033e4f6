//! The output of the `show` command.

use super::format::{clock, title_of};
use super::json::{OrderedObject, compact};
use super::summary::{Paint, Style, heading, more, table_line};
use serde::Serialize;
use winstorm_base::text::{Column, column_widths, one_line, table_row};
use winstorm_scenario::metrics::{FaultSpan, RunResult, StateTable};

/// The maximum number of rows per table, unless all are requested.
const ROWS_MAX: usize = 40;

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
    let title = style.paint(Paint::Strong, &one_line(title_of(result)));
    let mut out =
        format!("{title} · seed {} · at {}\n", result.seed, clock(result.sim_time.as_secs_f64()));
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
        let layout = Vec::from_iter(column_widths(&rows).into_iter().map(Column::Left));
        for (n, row) in rows.iter().enumerate() {
            table_line(&mut out, &format!("  {}", table_row(&layout, row)), n == 0, style);
        }
        more(&mut out, table.rows.len(), shown, "; add --full to list all rows");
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
