//! CSV tables of a sweep. The columns depend on the scenario.
//!
//! `runs.csv` has a row for each run: combination, varied values, seed, verdict, digest, events,
//! failures, the verdict of each expectation, and each metric (one column for a scalar, six for a
//! distribution, and one more each if some value is a lower bound or has a caveat). Numbers are
//! written so that they round-trip exactly. `failures.csv` has a row for each expectation that
//! failed in a run.

use super::advice::replay_command;
use crate::files::csv::Cell::{Empty, Plain, Text};
use crate::files::csv::{CsvTable, csv_text};
use crate::style::{stated_verdict_name, verdict_name};
use std::io;
use winstorm_explore::studies::results::failures::RowFailure;
use winstorm_explore::studies::results::sweep::{MetricValues, Row, Sweep};
use winstorm_scenario::metrics::Verdict;

/// Column suffixes for the six statistics of a distribution.
const FIGURES: [&str; 6] = ["n", "min", "p50", "p90", "p99", "max"];

/// The columns that one metric has in `runs.csv`.
#[derive(Copy, Clone)]
struct MetricColumns {
    /// Whether the metric is a scalar in every run.
    is_single: bool,
    /// Whether the metric is a lower bound in any run.
    has_lower_bound: bool,
    /// Whether the metric depends on a guess in any run.
    has_caveat: bool,
}

fn metric_columns(sweep: &Sweep) -> Vec<MetricColumns> {
    let mut all = vec![
        MetricColumns { is_single: true, has_lower_bound: false, has_caveat: false };
        sweep.metrics.len()
    ];
    for (id, figures) in sweep.rows.iter().flat_map(|row| &row.figures) {
        all[*id as usize].is_single &= figures.n == 0 || figures.is_single();
        all[*id as usize].has_lower_bound |= figures.is_lower_bound;
        all[*id as usize].has_caveat |= figures.caveat.is_some();
    }
    all
}

fn metric_headings(sweep: &Sweep, columns: &[MetricColumns]) -> Vec<String> {
    let mut headings = Vec::new();
    for ((name, _), columns) in sweep.metrics.iter().zip(columns) {
        if columns.is_single {
            headings.push(name.clone());
        } else {
            headings.extend(FIGURES.map(|figure| format!("{name}.{figure}")));
        }
        if columns.has_lower_bound {
            headings.push(format!("{name}.is_lower_bound"));
        }
        if columns.has_caveat {
            headings.push(format!("{name}.caveat"));
        }
    }
    headings
}

/// Appends a row's cells for the metric columns. A cell is empty if the run did
/// not record the metric.
fn metric_cells(table: &mut CsvTable<'_>, row: &Row, columns: &[MetricColumns]) -> io::Result<()> {
    let mut recorded = &row.figures[..];
    for (id, columns) in (0u32..).zip(columns) {
        let figures = match recorded {
            [(own, figures), later @ ..] if *own == id => {
                recorded = later;
                Some(figures)
            }
            _ => None,
        };
        match (figures, columns.is_single) {
            (None, true) => table.cells(&[Empty])?,
            (None, false) => table.cells(&[Empty; FIGURES.len()])?,
            (Some(f), true) => table.cells(&[Plain(&f.max)])?,
            (Some(MetricValues { n, min, p50, p90, p99, max, .. }), false) => {
                table.cells(&[
                    Plain(n),
                    Plain(min),
                    Plain(p50),
                    Plain(p90),
                    Plain(p99),
                    Plain(max),
                ])?;
            }
        }
        if columns.has_lower_bound {
            table.cells(&[figures.map_or(Empty, |f| Plain(&f.is_lower_bound))])?;
        }
        if columns.has_caveat {
            table.cells(&[figures.and_then(|f| f.caveat.as_deref()).map_or(Empty, Text)])?;
        }
    }
    Ok(())
}

/// Returns the verdict of a run as a single word, or `panic` if the run panicked.
pub(crate) fn verdict_of(row: &Row) -> &'static str {
    if row.panicked() { "panic" } else { stated_verdict_name(row.stated_verdict()) }
}

/// Describes the failures of a run: each failed expectation and what was observed.
pub(crate) fn describe_failures(row: &Row) -> String {
    let one = |RowFailure { name, detail, signature, cause, .. }: &RowFailure| {
        format!("{name}: {}", if cause.is_some() { signature } else { detail })
    };
    row.failures.iter().map(one).collect::<Vec<_>>().join("; ")
}

/// Returns the contents of `runs.csv`.
pub(crate) fn runs_csv(sweep: &Sweep) -> String {
    csv_text(|table| write_runs(sweep, table))
}

fn write_runs(sweep: &Sweep, table: &mut CsvTable<'_>) -> io::Result<()> {
    let fixed = ["combination"].map(String::from).into_iter();
    let axes = sweep.axes.iter().map(|axis| format!("vary.{axis}"));
    let run = ["seed", "verdict", "digest", "events", "failed"].map(String::from);
    let expectations = sweep.expectations.iter().map(|name| format!("expect.{name}"));
    let columns = metric_columns(sweep);
    let head =
        fixed.chain(axes).chain(run).chain(expectations).chain(metric_headings(sweep, &columns));
    table.text_row(head)?;
    for row in &sweep.rows {
        let combination = &sweep.combinations[row.combination as usize];
        let mut cells = vec![(row.combination + 1).to_string()];
        cells.extend(combination.values.iter().cloned());
        cells.extend([
            row.seed.to_string(),
            verdict_of(row).to_string(),
            format!("{:016x}", row.digest),
            row.events.to_string(),
            describe_failures(row),
        ]);
        let mut verdicts = vec![String::new(); sweep.expectations.len()];
        for (id, verdict) in &row.verdicts {
            verdicts[*id as usize] = verdict_name(*verdict).to_string();
        }
        cells.extend(verdicts);
        for cell in &cells {
            table.cells(&[Text(cell)])?;
        }
        metric_cells(table, row, &columns)?;
        table.end_row()?;
    }
    Ok(())
}

/// Returns the contents of `failures.csv`.
pub(crate) fn failures_csv(sweep: &Sweep) -> String {
    csv_text(|table| write_failures(sweep, table))
}

fn write_failures(sweep: &Sweep, table: &mut CsvTable<'_>) -> io::Result<()> {
    let head =
        ["combination", "seed", "expectation", "what", "detail", "rerun", "verdict", "cause"];
    table.text_row(head)?;
    for row in &sweep.rows {
        let failed = row.failures.iter().map(|failure| {
            let cause = failure.cause.as_deref().unwrap_or_default();
            (&*failure.name, &*failure.signature, &failure.detail, Verdict::Fail, cause)
        });
        let open = row.inconclusive.iter().map(|(id, why)| {
            (sweep.expectation_name(Some(*id)), "", why, Verdict::Inconclusive, "")
        });
        for (name, what, detail, verdict, cause) in failed.chain(open) {
            let (c, seed) = (row.combination as usize, row.seed);
            let (number, again) = ((c + 1).to_string(), replay_command(sweep, c, seed));
            let verdict = verdict_name(verdict);
            table.text_row([
                &number,
                &seed.to_string(),
                name,
                what,
                detail,
                &again,
                verdict,
                cause,
            ])?;
        }
    }
    Ok(())
}

/// Returns the contents of `impact.csv`, or `None` if the scenario has no impact analysis.
pub(crate) fn impact_csv(sweep: &Sweep) -> Option<String> {
    let all = Some(sweep.impacts()).filter(|all| !all.is_empty())?;
    let rows = crate::sections::impact::cells(&all);
    Some(csv_text(|table| rows.iter().try_for_each(|cells| table.text_row(cells))))
}
