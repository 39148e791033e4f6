//! CSV tables of a sweep. The columns depend on the scenario.
//!
//! `runs.csv` has a row for each run: combination, varied values, seed, verdict, digest, events,
//! failures, the verdict of each expectation, and each metric (one column for a scalar, six for a
//! distribution). Numbers are written so that they round-trip exactly. `failures.csv` has a row for
//! each expectation that failed in a run.

use super::advice::replay_command;
use crate::summary::verdict_name;
use winstorm_base::csv_row;
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::sweep::{MetricValues, Row, Sweep};

/// Column suffixes for the six statistics of a distribution.
const FIGURES: [&str; 6] = ["n", "min", "p50", "p90", "p99", "max"];

/// Returns, for each metric, whether it is a scalar in every run.
fn scalar_flags(sweep: &Sweep) -> Vec<bool> {
    let mut single = vec![true; sweep.metrics.len()];
    for (id, figures) in sweep.rows.iter().flat_map(|row| &row.figures) {
        single[*id as usize] &= figures.is_single();
    }
    single
}

/// Returns the headings of the metric columns.
fn metric_columns(sweep: &Sweep) -> Vec<String> {
    let columns = |((name, _), single): (&(String, String), bool)| match single {
        true => vec![name.clone()],
        false => FIGURES.iter().map(|figure| format!("{name}.{figure}")).collect(),
    };
    sweep.metrics.iter().zip(scalar_flags(sweep)).flat_map(columns).collect()
}

/// Returns a row's cells for the metric columns, with `None` where the run did not record the
/// metric.
fn metric_cells(row: &Row, singles: &[bool]) -> Vec<Option<f64>> {
    let all = |f: &MetricValues| [f.n as f64, f.min, f.p50, f.p90, f.p99, f.max].map(Some);
    let mut cells = Vec::new();
    for (id, single) in singles.iter().enumerate() {
        let found = row.figures.binary_search_by_key(&(id as u32), |(id, _)| *id);
        let figures = found.ok().map(|i| &row.figures[i].1);
        match single {
            true => cells.push(figures.map(|f| f.max)),
            false => cells.extend(figures.map_or([None; 6], all)),
        }
    }
    cells
}

/// Returns the verdict of a run as a single word, or `panic` if the run panicked.
pub(crate) fn verdict_of(row: &Row) -> &'static str {
    if row.panicked() { "panic" } else { verdict_name(row.verdict) }
}

/// Describes the failures of a run: each failed expectation and what was observed.
pub(crate) fn describe_failures(sweep: &Sweep, row: &Row) -> String {
    let one = |(expectation, detail): &(Option<u32>, String)| {
        format!(
            "{}: {}",
            sweep.expectation_name(*expectation),
            row.signature_of(*expectation, detail)
        )
    };
    row.failures.iter().map(one).collect::<Vec<_>>().join("; ")
}

/// Returns the contents of `runs.csv`.
pub(crate) fn runs_csv(sweep: &Sweep) -> String {
    let mut out = String::new();
    let fixed = ["combination"].map(String::from).into_iter();
    let axes = sweep.axes.iter().map(|axis| format!("vary.{axis}"));
    let run = ["seed", "verdict", "digest", "events", "failed"].map(String::from);
    let expectations = sweep.expectations.iter().map(|name| format!("expect.{name}"));
    let head = fixed.chain(axes).chain(run).chain(expectations).chain(metric_columns(sweep));
    csv_row(&mut out, head);
    let singles = scalar_flags(sweep);
    for row in &sweep.rows {
        let combination = &sweep.combinations[row.combination as usize];
        let mut cells = vec![(row.combination + 1).to_string()];
        cells.extend(combination.values.iter().cloned());
        cells.extend([
            row.seed.to_string(),
            verdict_of(row).to_string(),
            format!("{:016x}", row.digest),
            row.events.to_string(),
            describe_failures(sweep, row),
        ]);
        let mut verdicts = vec![String::new(); sweep.expectations.len()];
        for (id, verdict) in &row.verdicts {
            verdicts[*id as usize] = verdict_name(*verdict).to_string();
        }
        cells.extend(verdicts);
        let figure = |v: Option<f64>| v.map_or(String::new(), |v| v.to_string());
        cells.extend(metric_cells(row, &singles).into_iter().map(figure));
        csv_row(&mut out, cells);
    }
    out
}

/// Returns the contents of `failures.csv`.
pub(crate) fn failures_csv(sweep: &Sweep) -> String {
    let mut out = String::new();
    let head =
        ["combination", "seed", "expectation", "what", "detail", "rerun", "verdict", "cause"];
    csv_row(&mut out, head);
    for row in &sweep.rows {
        let failed = row.failures.iter().map(|(id, why)| (*id, why, Verdict::Fail));
        let open = row.inconclusive.iter().map(|(id, why)| (Some(*id), why, Verdict::Inconclusive));
        for (expectation, detail, verdict) in failed.chain(open) {
            let (c, seed) = (row.combination as usize, row.seed);
            let (name, what) =
                (sweep.expectation_name(expectation), row.signature_of(expectation, detail));
            let (number, again) = ((c + 1).to_string(), replay_command(sweep, c, seed));
            let verdict = verdict_name(verdict);
            let cause = row.cause_of(expectation).map_or("", |cause| &cause.summary);
            csv_row(
                &mut out,
                [&number, &seed.to_string(), name, &what, detail, &again, verdict, cause],
            );
        }
    }
    out
}

/// Returns the contents of `impact.csv`, or `None` if the scenario has no impact analysis.
pub(crate) fn impact_csv(sweep: &Sweep) -> Option<String> {
    let all = Some(sweep.impacts()).filter(|all| !all.is_empty())?;
    let mut out = String::new();
    crate::impact::cells(&all).into_iter().for_each(|cells| csv_row(&mut out, cells));
    Some(out)
}
