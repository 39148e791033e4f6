//! The summary of several scenarios that were run by one command.

use super::summary::SummaryExtras;
use super::wording::{count_verdicts, mark};
use super::{caveats, headline};
use crate::document::{Document, Text, row};
use crate::format::pluralize;
use crate::style::{Paint, Style, stated_verdict_name};
use winstorm_results::command::replay_command;
use winstorm_scenario::metrics::{RunResult, Verdict};

/// One of the scenarios that a command has run.
#[derive(Debug)]
pub struct SuiteCase {
    /// The path of the scenario.
    pub name: String,
    /// The result, unless the scenario could not be run.
    pub result: Option<RunResult>,
    /// A failure other than that of an expectation, such as an error in the file.
    pub error: Option<String>,
    /// The wall time in seconds.
    pub wall_s: f64,
}

/// Returns the summary of `cases`, the worst first, with a trailing newline.
pub fn suite_text(cases: &[SuiteCase], extras: &SummaryExtras, style: Style) -> String {
    let verdict_of = |case: &SuiteCase| match (&case.error, &case.result) {
        (None, Some(result)) => result.stated_verdict(),
        _ => Some(Verdict::Fail),
    };
    let mut out = suite_document(&Vec::from_iter(cases.iter().map(verdict_of)), extras);
    for case in winstorm_base::sorted_by_key(cases, |case| std::cmp::Reverse(verdict_of(case))) {
        let figures = case.result.iter().flat_map(headline::lines).collect();
        let label = if case.error.is_some() {
            Paint::Bad.text("ERROR")
        } else {
            stated_mark(verdict_of(case))
        };
        out.item(row![label, Text::code(&case.name)].with_notes(figures));
        if let Some(error) = &case.error {
            out.item(row!["", error]);
        }
        let Some(result) = &case.result else { continue };
        for expectation in
            result.expectations.iter().filter(|one| extras.verbose || one.verdict != Verdict::Pass)
        {
            out.item(row![
                "",
                mark(expectation.verdict),
                format!(
                    "{}: {}",
                    expectation.title(),
                    caveats::describe(expectation, &result.doubts.caveats)
                )
            ]);
        }
        caveats::items(&mut out, &result.doubts.caveats, extras.verbose);
        for cause in result.why.iter().flat_map(|why| &why.findings.causes) {
            out.item(row!["", Paint::Dim.text("cause"), &cause.summary]);
        }
        if !result.denies_warnings {
            for warning in &result.warnings {
                out.item(row!["", Paint::Open.text("warning"), warning]);
            }
        }
        if result.verdict() != Verdict::Pass {
            out.item(row!["", Paint::Dim.text("rerun"), Text::code(replay_command(result))]);
        }
    }
    extras.render(&out, style)
}

/// Begins the summary of scenarios that have these `verdicts`.
pub(crate) fn suite_document(verdicts: &[Option<Verdict>], extras: &SummaryExtras) -> Document {
    let title = format!(
        "{}{}: {}",
        pluralize(verdicts.len() as u64, "scenario"),
        extras.in_wall_time(),
        count_stated(verdicts)
    );
    let mut out = Document::new(verdicts.iter().copied().max().flatten(), &title, Vec::new());
    out.gap();
    out
}

/// Counts `verdicts`, where `None` stands for a result without expectations.
pub(crate) fn count_stated(verdicts: &[Option<Verdict>]) -> String {
    let stated = Vec::from_iter(verdicts.iter().copied().flatten());
    let mut counts = count_verdicts(&stated);
    if stated.len() < verdicts.len() {
        let separator = if stated.is_empty() { "" } else { ", " };
        counts += &format!("{separator}{} without expectations", verdicts.len() - stated.len());
    }
    counts
}

/// Returns the label of a scenario with this `verdict`, or without expectations.
pub(crate) fn stated_mark(verdict: Option<Verdict>) -> Text {
    verdict.map_or(stated_verdict_name(None).into(), mark)
}
