//! The report on a search: the verdict, the findings, the impact, and what was covered.

use super::wording;
use super::wording::abbreviated;
use crate::document::{Column, Document, Text, TextKind, row};
use crate::format::grouped;
use crate::limits::{self, Limits};
use crate::sections::summary::{SummaryExtras, files};
use crate::style::{Paint, Style};
use serde::Serialize;
use std::path::Path;
use winstorm_base::SortedSet;
use winstorm_explore::studies::results::search::Reproduction;
use winstorm_results::command::{command_line, path_argument};
use winstorm_results::saved::BaselineFailure;
use winstorm_results::statistics::{OutcomeKind, ReproductionFile, SearchReport};
use winstorm_scenario::metrics::Verdict;

/// The number of findings and of impacts that the short summary describes. It names every other expectation
/// or invariant that has failed.
const SHOWN_MAX: usize = 5;

/// Information for the summary of a search that is not part of its results.
#[derive(Clone, Default, Debug)]
pub struct SearchExtras<'a> {
    /// The wall time, the written files and the command that continues the search.
    pub summary: SummaryExtras,
    /// The output folder, if the scenario files of the findings have been written to it.
    pub folder: Option<&'a Path>,
    /// Why jobs are missing, as a clause such as `the time budget ran out`.
    pub stop_reason: Option<&'a str>,
}

/// The failure of a scenario before a search has added any fault.
#[derive(Clone, Debug, Serialize)]
pub struct EarlyFailure<'a> {
    violated: &'a str,
    detail: &'a str,
    cause: Option<&'a str>,
    caveats: &'a [String],
    also_failed: &'a [String],
    baseline: &'a str,
    why: String,
}

impl<'a> EarlyFailure<'a> {
    /// Describes `failure`. `why` explains it when it is given `file` and `options`.
    pub fn new(failure: &'a BaselineFailure, file: &Path, options: &[String]) -> Self {
        let why = command_line("why", &[&[path_argument(file)], options].concat());
        let BaselineFailure { reproduction, also_failed, baseline } = failure;
        let Reproduction { violated, detail, cause, caveats, .. } = reproduction;
        EarlyFailure {
            violated,
            detail,
            cause: cause.as_deref(),
            caveats,
            also_failed,
            baseline,
            why,
        }
    }

    /// Returns the terminal summary, with a trailing newline.
    pub fn text(&self, style: Style) -> String {
        let title = "the scenario already fails without an added fault, so nothing was searched";
        let mut out = Document::new(Some(Verdict::Fail), title, Vec::new());
        let cause = self.cause.unwrap_or_default();
        let lines = [
            ("fails", self.violated),
            ("run", self.baseline),
            ("seen", self.detail),
            ("cause", cause),
        ];
        for (label, text) in lines.into_iter().filter(|(_, text)| !text.is_empty()) {
            out.labelled(label, text);
        }
        for caveat in abbreviated(self.caveats) {
            out.labelled("caveat", caveat);
        }
        for title in self.also_failed {
            out.labelled("fails", title);
        }
        out.labelled("why", Text::code(&self.why));
        out.terminal(style)
    }

    /// Returns the summary as one line of JSON, without a trailing newline.
    pub fn json(&self) -> String {
        serde_json::json!({ "verdict": Verdict::Fail, "fails_already": self }).to_string()
    }
}

/// Renders the terminal summary of a search. The text ends with a newline.
pub fn search_text(report: &SearchReport, extras: &SearchExtras<'_>, style: Style) -> String {
    let mut out = document(report, extras, limits::generous(extras.summary.verbose));
    files(&mut out, &extras.summary);
    if !extras.summary.verbose {
        out.labelled("hint", "add --verbose for the full summary");
    }
    extras.summary.render(&out, style)
}

/// Renders the page of a search. Its paths are relative to the output folder.
pub(super) fn page(report: &SearchReport) -> String {
    let extras = SearchExtras { folder: Some(Path::new("")), ..SearchExtras::default() };
    let mut page = document(report, &extras, limits::PAGE);
    page.labelled("build", format!("winstorm {}", report.build));
    page.html()
}

fn document(report: &SearchReport, extras: &SearchExtras<'_>, limits: Limits) -> Document {
    let mut out = Document::new(Some(report.verdict()), report.title(), Vec::new());
    for statement in wording::search_statements(report) {
        out.paragraph(statement);
    }
    if let Some(missing) = wording::missing(report) {
        let commands = &extras.summary.resume_commands;
        let reason = extras.stop_reason.map(|reason| format!("{reason}: ")).unwrap_or_default();
        let advice = if commands.is_empty() { "" } else { "; to continue, run" };
        out.paragraph(Paint::Open.text(format!("{reason}{missing}{advice}")));
        for command in commands {
            out.paragraph(Text::code(command));
        }
    }
    let files = report.reproductions();
    if limits.is_page && !files.is_empty() {
        out.paragraph(Paint::Dim.text("Run the commands below in the folder of this page."));
    }
    for all in files.chunk_by(|a, b| a.kind == b.kind) {
        out.section_with(
            all[0].kind.title(),
            wording::explanation(all[0].kind).unwrap_or_default(),
        );
        reproductions(&mut out, report, all, extras.folder, limits);
    }
    tried(&mut out, report, limits);
    out.gap();
    // This is no command to paste, because a scenario may have no service that `survive` could judge.
    out.labelled("see", "`survive` tells what the loss of each part costs the clients");
    out.labelled("runs", wording::facts(report) + &extras.summary.in_wall_time());
    out
}

fn reproductions(
    out: &mut Document,
    report: &SearchReport,
    all: &[ReproductionFile<'_>],
    folder: Option<&Path>,
    limits: Limits,
) {
    let shown = if limits.verbose { all.len() } else { SHOWN_MAX };
    for (number, file) in (1..).zip(all.iter().take(shown)) {
        let mut rows =
            vec![row![format!("{number}."), Paint::Strong.text(wording::headline(file))]];
        let mut detail =
            |label: &str, text: Text| rows.push(row!["", Paint::Dim.text(label), text]);
        let is_brief = file.kind == OutcomeKind::Impact && !limits.verbose;
        let mut details = wording::reproduction_details(report, file.reproduction);
        if is_brief {
            details.truncate(file.reproduction.faults.len());
        }
        for (label, text) in details {
            detail(label, text.into());
        }
        if let Some(folder) = folder {
            let has_commands = limits.verbose || number == 1 && file.kind == OutcomeKind::Finding;
            if limits.is_page || !has_commands {
                detail("file", Text::of_kind(TextKind::File, wording::path(file, folder)));
            }
            if has_commands {
                for (label, command) in wording::commands(file, folder) {
                    detail(label, Text::code(command));
                }
            }
        }
        out.list(rows);
    }
    let mut named =
        SortedSet::from_iter(all.iter().take(shown).map(|file| &file.reproduction.violated));
    let mut listed = shown.min(all.len());
    for (number, file) in (1..).zip(all).skip(shown) {
        if named.insert(&file.reproduction.violated) {
            out.item(row![format!("{number}."), wording::headline(file)]);
            listed += 1;
        }
    }
    out.more(all.len(), listed, " failures of these, which --verbose shows");
}

fn tried(out: &mut Document, report: &SearchReport, limits: Limits) {
    out.section("what was tried");
    let row = |title: &str, tried: u64, points: u64| {
        row![
            title,
            format!("{} of {}", grouped(tried), grouped(points)),
            grouped(points.saturating_sub(tried))
        ]
    };
    let kinds = report.counts_by_kind().into_iter();
    let rows = kinds.map(|(kind, counts)| row(kind.title(), counts.tried, counts.points));
    out.table(Column::all(&["kind of fault"], &["tried", "left out"]), rows.collect());
    for note in wording::search_notes(report) {
        out.paragraph(format!("note: {note}"));
    }
    if limits.verbose {
        out.fold(true);
        out.section("classes of faults");
        let classes = report.outline.classes.iter().enumerate();
        let rows = classes
            .map(|(index, class)| row(&class.description, report.tried(index), class.points));
        out.table(Column::all(&["class"], &["tried", "left out"]), rows.collect());
    }
}
