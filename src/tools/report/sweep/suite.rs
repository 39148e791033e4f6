//! The summary of the sweeps of a folder of scenarios.

use super::advice::{missing, replay_command};
use super::headlines::headlines;
use super::notes::caveats_of;
use super::some_run::some_run_lines;
use super::text::SweepReport;
use crate::document::{Document, Text, row};
use crate::format::{pluralize, sorted_by_key};
use crate::sections::caveats;
use crate::sections::suite::{count_stated, stated_mark, suite_document};
use crate::sections::summary::SummaryExtras;
use crate::sections::wording::mark;
use crate::style::{Paint, Style};
use std::cmp::Reverse;
use std::path::Path;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_scenario::metrics::Verdict;

/// A scenario of a folder, with the result of its sweep.
#[derive(Debug)]
pub struct SweptScenario {
    /// The path of the scenario.
    pub name: String,
    /// The sweep, or the reason why there is none.
    pub sweep: Result<Sweep, String>,
}

/// Returns the summary of `scenarios`, the worst first, with a trailing newline. Their reports are in the
/// subfolders of `folder`.
pub fn swept_suite_text(
    scenarios: &[SweptScenario],
    folder: &Path,
    extras: &SummaryExtras,
    style: Style,
) -> String {
    let verdict_of =
        |one: &SweptScenario| one.sweep.as_ref().map_or(Some(Verdict::Fail), Sweep::stated_verdict);
    let mut out = suite_document(&Vec::from_iter(scenarios.iter().map(verdict_of)), extras);
    for SweptScenario { name, sweep } in sorted_by_key(scenarios, |one| Reverse(verdict_of(one))) {
        match sweep {
            Ok(sweep) => add_sweep(&mut out, name, sweep, extras),
            Err(error) => {
                out.item(row![Paint::Bad.text("ERROR"), Text::code(name)]);
                out.item(row!["", error]);
            }
        }
    }
    out.gap();
    out.labelled("reports", Text::code(folder.join("*").join("report.html").display().to_string()));
    extras.render(&out, style)
}

fn add_sweep(out: &mut Document, name: &str, sweep: &Sweep, extras: &SummaryExtras) {
    let verdicts = Vec::from_iter(sweep.rows.iter().map(|run| run.stated_verdict()));
    let runs = pluralize(verdicts.len() as u64, "run");
    let mut notes = vec![format!("{runs}: {}", count_stated(&verdicts))];
    notes.extend(missing(sweep));
    for headline in headlines(sweep, &SweepReport::new(sweep, extras).key, &extras.metrics) {
        notes.push(headline.text);
    }
    out.item(row![stated_mark(sweep.stated_verdict()), Text::code(name)].with_notes(notes));
    caveats::items(out, &caveats_of(sweep), extras.verbose);

    for (id, _, reason) in sweep.always_inconclusive() {
        let title = sweep.expectation_name(Some(id));
        out.item(row!["", mark(Verdict::Inconclusive), format!("{title}: {reason}")]);
    }
    for line in some_run_lines(sweep).iter().filter(|line| line.verdict != Verdict::Pass) {
        out.item(row!["", mark(line.verdict), format!("{}: {}", line.title, line.detail)]);
    }
    let mut listed = Vec::new();
    for group in sweep.failure_groups() {
        if extras.verbose || !listed.contains(&group.expectation) {
            let rerun = replay_command(sweep, group.combination as usize, group.first_seed);
            out.item(row![
                "",
                mark(Verdict::Fail),
                format!("{}: {}", group.expectation, group.detail)
            ]);
            out.item(row!["", Paint::Dim.text("rerun"), Text::code(rerun)]);
            listed.push(group.expectation);
        }
    }
}
