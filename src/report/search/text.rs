//! The terminal summary of a search: the verdict, the findings, the impact, the single points of
//! failure, and what was covered.

use super::result::{OutcomeKind, ReproductionFile, SearchReport};
use super::single_points::{self, COLUMNS, NOT_MEASURED, part};
use crate::command::{command_line, path_argument};
use crate::coverage::{coverage_summary, coverage_text};
use crate::format::{duration, grouped};
use crate::impact::table;
use crate::limits::fit;
use crate::summary::{
    Paint, Style, SummaryExtras, WIDTH_MIN, files, heading, labelled, more, verdict_paint,
    verdict_word,
};
use serde::Serialize;
use std::path::Path;
use winstorm_base::escape_controls;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::text::{hanging, one_line};
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::metrics::search::Reproduction;

/// The number of findings, of impacts and of single points of failure in the short summary.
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
    baseline: &'a str,
    why: String,
}

impl<'a> EarlyFailure<'a> {
    /// Describes the failure `reproduction` of the run with the description `baseline`. `why` explains it
    /// when it is given `file` and `options`.
    pub fn new(
        reproduction: &'a Reproduction,
        baseline: &'a str,
        file: &Path,
        options: &[String],
    ) -> Self {
        let why = command_line("why", &[&[path_argument(file)], options].concat());
        let Reproduction { violated, detail, cause, .. } = reproduction;
        EarlyFailure { violated, detail, cause: cause.as_deref(), baseline, why }
    }

    /// Returns the terminal summary, with a trailing newline.
    pub fn text(&self, style: Style) -> String {
        let style = Style { width: style.width.max(WIDTH_MIN), ..style };
        let word = style.paint(Paint::Bad, verdict_word(Verdict::Fail));
        let text = "the scenario already fails without an added fault, so nothing was searched";
        let mut out = format!("{word}  {}\n", hanging(text, 6, style.width));
        let cause = self.cause.unwrap_or_default();
        let lines = [
            ("fails", self.violated),
            ("run", self.baseline),
            ("seen", self.detail),
            ("cause", cause),
        ];
        for (label, text) in lines.into_iter().filter(|it| !it.1.is_empty()) {
            detail(&mut out, label, &hanging(text, 13, style.width), style);
        }
        detail(&mut out, "why", &escape_controls(&self.why), style);
        out
    }

    /// Returns the summary as one line of JSON, without a trailing newline.
    pub fn json(&self) -> String {
        serde_json::json!({ "verdict": Verdict::Fail, "fails_already": self }).to_string()
    }
}

/// Renders the terminal summary of a search. The text ends with a newline.
pub fn search_text(report: &SearchReport, extras: &SearchExtras<'_>, style: Style) -> String {
    let style = Style { width: style.width.max(WIDTH_MIN), ..style };
    let (verdict, verbose) = (report.verdict(), extras.summary.verbose);
    let word = style.paint(verdict_paint(verdict), verdict_word(verdict));
    let mut out = format!("{word}  {}\n", style.paint(Paint::Strong, &one_line(report.title())));
    for statement in report.statements() {
        out += &format!("      {}\n", hanging(&statement, 6, style.width));
    }
    if let Some(missing) = report.missing() {
        let reason = extras.stop_reason.map(|it| format!("{it}: ")).unwrap_or_default();
        let text = hanging(&format!("{reason}{missing}; to continue, run"), 6, style.width);
        out += &format!("      {}\n", style.paint(Paint::Open, &text));
        // Commands are never wrapped, because a wrapped command cannot be pasted.
        out.extend(
            extras
                .summary
                .resume_commands
                .iter()
                .map(|it| format!("      {}\n", escape_controls(it))),
        );
    }
    for all in report.reproductions().chunk_by(|a, b| a.kind == b.kind) {
        let mut title = all[0].kind.title().to_string();
        title.extend(all[0].kind.explanation().map(|explanation| format!(": {explanation}")));
        heading(&mut out, &hanging(&title, 0, style.width), style);
        reproductions(&mut out, report, all, extras, style);
    }
    if !report.results.single_points.is_empty() {
        points(&mut out, report, verbose, style);
    }
    tried(&mut out, report, verbose, style);
    let (coverage, catalogue) = (&report.results.coverage, &report.catalogue);
    if verbose {
        out += &coverage_text(coverage, catalogue, style);
    } else if !coverage.is_empty() && !report.has_only_single_points() {
        heading(&mut out, "state coverage", style);
        out.extend(coverage_summary(coverage, catalogue).iter().map(|it| format!("  {it}\n")));
    }
    out.push('\n');
    let wall = extras.summary.wall_s.map(|s| format!(" in {}", duration(s))).unwrap_or_default();
    labelled(&mut out, "runs ", &(report.facts() + &wall), style);
    out += &fit(verbose, |limits| {
        let mut lines = String::new();
        files(&mut lines, &extras.summary.files, limits, style);
        lines
    });
    if !verbose {
        labelled(&mut out, "hint ", "add --verbose for the full summary", style);
    }
    out
}

fn reproductions(
    out: &mut String,
    report: &SearchReport,
    all: &[ReproductionFile<'_>],
    extras: &SearchExtras<'_>,
    style: Style,
) {
    let verbose = extras.summary.verbose;
    let shown = if verbose { all.len() } else { SHOWN_MAX };
    for (number, file) in (1..).zip(all.iter().take(shown)) {
        *out +=
            &format!("  {:4}{}\n", format!("{number}."), hanging(&file.headline(), 6, style.width));
        let is_brief = file.kind == OutcomeKind::Impact && !verbose;
        for (label, text) in report.details(file.reproduction) {
            if !is_brief || label == "fault" {
                detail(out, label, &hanging(&text, 13, style.width), style);
            }
        }
        let Some(folder) = extras.folder else { continue };
        let lines = match verbose || number == 1 && file.kind == OutcomeKind::Finding {
            true => file.commands(folder),
            false => vec![("file", file.path(folder))],
        };
        lines.iter().for_each(|(label, line)| detail(out, label, &escape_controls(line), style));
    }
    more(out, all.len(), shown, "");
}

fn detail(out: &mut String, label: &str, text: &str, style: Style) {
    *out += &format!("      {} {text}\n", style.paint(Paint::Dim, &format!("{label:6}")));
}

fn points(out: &mut String, report: &SearchReport, verbose: bool, style: Style) {
    let title = format!("single points of failure: {}", single_points::conditions(report));
    heading(out, &hanging(&title, 0, style.width), style);
    let (harmful, others): (Vec<_>, Vec<_>) =
        report.single_points().into_iter().partition(|it| it.is_harmful());
    let (shown, effects, listed) =
        if verbose { (harmful.len(), usize::MAX, 8) } else { (SHOWN_MAX, 2, 2) };
    let columns = if single_points::is_about_services(report) { 1 } else { COLUMNS.len() };
    let rows = harmful.iter().take(shown).map(|point| {
        [&single_points::cells(point)[..columns], &single_points::effects(point, effects, listed)]
            .concat()
    });
    table(out, &COLUMNS[..columns], rows.collect(), style);
    more(out, harmful.len(), shown, " with an effect");
    let mut lines = Vec::new();
    for (label, is_measured) in [("no effect on lookups in that time", true), (NOT_MEASURED, false)]
    {
        let parts = Vec::from_iter(
            others.iter().filter(|it| it.lookups.is_some() == is_measured).map(|it| part(it)),
        );
        let list = if verbose { parts.join(", ") } else { abbreviate_list(&parts) };
        lines.extend((!parts.is_empty()).then(|| format!("{label}: {list}")));
    }
    lines.extend(single_points::caveats(report).iter().map(|it| format!("note: {it}")));
    out.extend(lines.iter().map(|it| format!("  {}\n", hanging(it, 4, style.width))));
}

fn tried(out: &mut String, report: &SearchReport, verbose: bool, style: Style) {
    out.push('\n');
    let row = |title: &str, tried: u64, points: u64| {
        let counts = format!("{} of {}", grouped(tried), grouped(points));
        vec![title.into(), counts, grouped(points.saturating_sub(tried))]
    };
    let kinds = report.counts_by_kind().into_iter();
    let rows = kinds.map(|(kind, counts)| row(kind.title(), counts.tried, counts.points));
    table(out, &["kind of fault", "tried", "left out"], rows.collect(), style);
    if verbose {
        out.push('\n');
        let classes = report.outline.classes.iter().enumerate();
        let rows = classes.map(|(index, it)| row(&it.description, report.tried(index), it.points));
        table(out, &["class", "tried", "left out"], rows.collect(), style);
    }
    out.extend(
        report
            .outline
            .notes
            .iter()
            .map(|it| format!("  {}\n", hanging(&format!("note: {it}"), 4, style.width))),
    );
}
