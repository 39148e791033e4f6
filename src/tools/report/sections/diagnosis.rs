//! The output of `winstorm why`, also with `--diff`, `--onset` and `--metric`.
//!
//! This file only formats results. The `why_*` functions serve the plain command and `--metric`,
//! the `diff_*` functions serve `--diff`, and the `when_*` functions serve `--onset`. The parameter
//! `full` stands for `--verbose`.

use super::wording::brief;
use super::{blame, causes, waits};
use crate::document::{Column, Document, Row, Text, row};
use crate::format::{metric_label_in, title_of};
use crate::style::{Paint, Style};
use serde_json::{Value, json};
use winstorm_base::SimTime;
use winstorm_base::figures::{abbreviate_list, grouped, pluralize};
use winstorm_base::text::columns;
use winstorm_results::command::{command_line, failure_command};
use winstorm_scenario::metrics::{
    ComparisonRun, ExpectationResult, Explanation, Likelihood, Metric, Reason, RunDivergence,
    RunResult,
};

/// The maximum number of rows that `--diff` prints without `--verbose`.
const ROWS_MAX: usize = 16;
/// The maximum number of events that `--onset` lists.
const ONSET_EVENTS_MAX: usize = 8;
/// The length, in columns, of the bar that `--onset` prints if every run fails.
const BAR: u32 = 40;

fn opening(result: &RunResult, failure: &ExpectationResult) -> Document {
    let mut out = Document::new(
        Some(failure.verdict),
        &failure.title(),
        vec![format!("seed {}", result.seed)],
    );
    out.paragraph(failure.describe());
    out
}

/// Formats the explanation of a failure for the terminal: the causes, the chain of events that led
/// to the failure, and last the fix. If `full` is set, all recorded events are listed instead of
/// the chain.
pub fn why_text(result: &RunResult, why: &Explanation, full: bool, style: Style) -> String {
    let mut out = opening(result, &why.failure);
    out.section("needed");
    blame::needed(&mut out, result, why);
    causes_and_events(&mut out, why, full);
    out.gap();
    further_commands(&mut out, result, &why.failure);
    out.section("fix");
    causes::fix(&mut out, result, why, full);
    // No fix is sought for a single lookup, which has no verdict.
    let has_verdict = result.expectations.iter().any(|own| own.name == why.failure.name);
    if why.findings.fix.is_empty() && has_verdict {
        out.paragraph(
            "No setting was found that fixes this safely, also on other seeds and fault times.",
        );
    }
    out.terminal(style)
}

/// Formats the value of a metric, its definition and, if there is anything to explain, its causes.
pub fn why_metric_text(
    result: &RunResult,
    metric: &Metric,
    why: Option<&Explanation>,
    full: bool,
    style: Style,
) -> String {
    let mut out = Document::new(None, title_of(result), vec![format!("seed {}", result.seed)]);
    out.headline(format!("{}: {}", metric_label_in(result, &metric.name), brief(metric)));
    super::caveats::paragraphs(&mut out, &result.doubts.caveats, full);
    if let Some(why) = why {
        // The events are ranked for the moment of a failure, and say less about a figure than its mechanism.
        let shows_events = full || why.findings.causes.is_empty();
        out.section("needed");
        blame::needed(&mut out, result, why);
        if shows_events {
            causes_and_events(&mut out, why, full);
        } else {
            out.section("cause");
            causes::describe(&mut out, why, true);
            waits::of_failure(&mut out, why, full);
        }
        out.section("improvement");
        causes::fix(&mut out, result, why, full);
        if why.findings.fix.is_empty() {
            out.paragraph("No setting was found that safely gains a tenth, also on other seeds and fault times.");
            for remark in why.warnings.iter().filter(|_| !shows_events) {
                out.paragraph(format!("({remark})"));
            }
            if !result.measured.services.is_empty() {
                out.paragraph("`winstorm survive` also tries changes to the design.");
            }
        }
    } else {
        out.paragraph("This figure shows no harm, so it has no cause to look for.");
    }
    out.gap();
    out.labelled(
        "definition",
        Text::code(command_line("help", &["metrics".into(), metric.name.clone()])),
    );
    out.terminal(style)
}

/// Appends the commands that investigate `failure` further.
pub(crate) fn further_commands(
    out: &mut Document,
    result: &RunResult,
    failure: &ExpectationResult,
) {
    for (label, verb, option) in
        [("compare", "why", " --diff"), ("onset", "why", " --onset"), ("shrink", "shrink", "")]
    {
        out.labelled(label, Text::code(failure_command(verb, result, failure) + option));
    }
}

fn causes_and_events(out: &mut Document, why: &Explanation, full: bool) {
    out.section("cause");
    causes::describe(out, why, true);
    waits::of_failure(out, why, full);
    causes::relevant_events(out, why);
    let chain = if full {
        &why.all
    } else if why.findings.fix.is_empty() {
        &why.chain
    } else {
        // A confirmed fix leaves nothing to search for among the events.
        &why.brief
    };
    if chain.len() > why.brief.len() {
        out.section(&format!("causal chain, backward from {}", why.at));
        causes::events(out, chain);
    }
    out.more(why.all.len(), chain.len(), " (use --verbose)");
}

/// Returns the explanation of a failure as a JSON object. The items of `brief` and `chain` have
/// `time_ns`, `who` and `says`.
pub fn why_json(result: &RunResult, why: &Explanation, full: bool) -> Value {
    let list = |reasons: &[Reason]| Value::from_iter(reasons.iter().map(reason_json));
    json!({
        "scenario": result.scenario,
        "seed": result.seed,
        "failure": why.failure,
        "time_ns": why.at.0,
        "failed_incident": why.incident,
        "needed_steps": Value::from_iter(why.needed_steps.iter().map(|(step, _)| reason_json(step))),
        "mechanism_found": !why.findings.causes.is_empty(),
        "causes": why.findings.causes,
        "critical_path": why.findings.critical_path,
        "ruled_out": why.findings.ruled_out,
        "fix": why.findings.fix,
        "fix_effect": why.findings.fix_effect,
        "fix_runs": why.findings.fix_runs,
        "fix_caveats": why.findings.fix_caveats,
        "notes": why.notes,
        "brief": list(&why.brief),
        "chain": list(if full { &why.all } else { &why.chain }),
        "remarks": why.warnings,
    })
}

/// Formats two runs side by side, starting at the point where they diverge. Only the first
/// differences are shown, unless `full` is set, in which case every row up to the failure is shown.
pub fn diff_text(
    result: &RunResult,
    divergence: &RunDivergence,
    full: bool,
    style: Style,
) -> String {
    let mut out = opening(result, &divergence.failure);
    out.gap();
    out.item(row![divergence.verdict, describe_other_run(result, &divergence.other)]);
    if !divergence.unmet.is_empty() {
        let titles = abbreviate_list(divergence.unmet.iter().map(|title| format!("`{title}`")));
        out.paragraph(format!(
            "The failure does not occur in that run, but it does not meet {titles}."
        ));
    }
    out.gap();
    if divergence.rows.is_empty() {
        out.paragraph("The two runs do not differ in any relevant event before the failure.");
        return out.terminal(style);
    }

    let mut rows = diff_rows(divergence, full);
    let total = rows.len();
    let shown = if full { total } else { ROWS_MAX };
    rows.truncate(shown);
    let failing_heading = format!("seed {}", result.seed);
    let other_heading = other_run_heading(&divergence.other);
    out.table(Column::all(&[&failing_heading, "", &other_heading], &[]), rows);
    out.more(total, shown, &format!(" until {} (use --verbose)", divergence.at));
    out.gap();
    out.paragraph(
        Paint::Dim.text("< > only in one run · ~ different time or values · = in both runs"),
    );
    out.terminal(style)
}

/// Says how the `other` run differs from the failing run `result`.
fn describe_other_run(result: &RunResult, other: &ComparisonRun) -> String {
    match other {
        ComparisonRun::Seed(seed) => format!("seed {seed}"),
        ComparisonRun::WithoutStep(_, step) => format!("the same seed without this step: {step}"),
        ComparisonRun::WithSettings(sets) => format!("the same seed with {}", sets.join(" and ")),
        ComparisonRun::WithoutFaults => "the same seed without any fault".into(),
        ComparisonRun::WithoutFault(index) => {
            let fault = &result.faults[*index];
            format!("the same seed without this fault: {} at {}", fault.title(), fault.from)
        }
    }
}

/// Returns a column heading that refers back to the text of [`describe_other_run`].
fn other_run_heading(other: &ComparisonRun) -> String {
    match other {
        ComparisonRun::Seed(seed) => format!("seed {seed}"),
        ComparisonRun::WithoutStep(..) => "without that step".into(),
        ComparisonRun::WithSettings(_) => "with that setting".into(),
        ComparisonRun::WithoutFaults => "without faults".into(),
        ComparisonRun::WithoutFault(_) => "without that fault".into(),
    }
}

/// Returns the events of both runs in pairs, with the marks that the legend in [`diff_text`]
/// explains.
fn diff_rows(divergence: &RunDivergence, full: bool) -> Vec<Row> {
    let cell = |event: &Option<Reason>| match event {
        Some(event) => format!("{} {}: {}", event.at, event.who, event.description),
        None => String::new(),
    };
    let mut rows = Vec::new();
    for [failing, other] in &divergence.rows {
        // Identical rows would hide the next difference.
        if failing == other && !full && !rows.is_empty() {
            continue;
        }
        let mark = match (failing, other) {
            (_, None) => "<",
            (None, _) => ">",
            _ if failing == other => "=",
            _ => "~",
        };
        rows.push(row![cell(failing), mark, cell(other)]);
    }
    rows
}

/// Returns the comparison of two runs as a JSON object. Each item of its `rows` key is a pair: an
/// event of the failing run, and the corresponding event of the run it is compared with.
pub fn diff_json(result: &RunResult, divergence: &RunDivergence) -> Value {
    let mut seed = result.seed;
    let mut without_fault = None;
    let mut without_step = None;
    let mut sets: &[String] = &[];
    match &divergence.other {
        ComparisonRun::Seed(other) => seed = *other,
        ComparisonRun::WithoutFaults => {}
        ComparisonRun::WithoutFault(place) => without_fault = Some(&result.faults[*place]),
        ComparisonRun::WithoutStep(_, description) => without_step = Some(description),
        ComparisonRun::WithSettings(overrides) => sets = overrides,
    }
    let rows =
        divergence.rows.iter().map(|row| row.each_ref().map(|side| side.as_ref().map(reason_json)));
    json!({
        "scenario": result.scenario,
        "seed": result.seed,
        "failure": divergence.failure,
        "other": {
            "seed": seed,
            "without": without_fault,
            "without_faults": divergence.other == ComparisonRun::WithoutFaults,
            "without_step": without_step,
            "set": sets,
            "verdict": divergence.verdict,
            "unmet": divergence.unmet,
        },
        "rows": rows.collect::<Vec<_>>(),
    })
}

/// Returns the caveat of a result in which some of `all` runs have `ended` after the recovery.
pub(crate) fn early_end_note(ended: u64, all: u64) -> Option<String> {
    (ended > 0).then(|| {
        format!(
            "{} of {} ended early, once the system had recovered. This heuristic can miss a later \
             failure; --run-to-end disables it.",
            grouped(ended),
            pluralize(all, "run")
        )
    })
}

/// Formats the failure probability over time as bars, and marks its steepest rise.
pub fn when_text(result: &RunResult, curve: &Likelihood, style: Style) -> String {
    let tries = curve.tries;
    let mut out = opening(result, &curve.failure);
    out.section(&format!("failures in {tries} re-seeded runs, by branch time"));
    failure_bars(&mut out, curve);
    let Some([(from, before), (until, after)]) = curve.step() else {
        out.gap();
        out.paragraph(
            "The failure is inevitable from the start: every re-seeded run fails. Omit --onset to \
             see the cause.",
        );
        return out.terminal(style);
    };
    let title = format!(
        "became likely between {from} and {until} (from {before} to {after} of {tries} runs)"
    );
    out.section(&title);
    causes::events(&mut out, &curve.reasons[..curve.reasons.len().min(ONSET_EVENTS_MAX)]);
    out.more(curve.reasons.len(), ONSET_EVENTS_MAX, "");
    if from == SimTime::ZERO {
        out.paragraph(
            "clock settings and a swarm's fault families are chosen at random at the start",
        );
    } else if curve.reasons.is_empty() {
        out.paragraph(
            "no relevant event occurs in this interval; a random delay was chosen or expired",
        );
    }
    if let Some(at) = curve.certain_from() {
        out.gap();
        out.paragraph(format!("inevitable after {at}"));
    }
    // The standard deviation of the difference between two counts is at most 0.7 sqrt(tries).
    if after.saturating_sub(before) <= tries.isqrt() {
        out.gap();
        out.paragraph("So small an increase may be noise; use more --tries to confirm it.");
    }
    if let Some(note) = early_end_note(curve.ended_early, curve.runs) {
        out.gap();
        out.paragraph(note);
    }
    out.terminal(style)
}

/// Appends a line for each branch time, with a bar for the number of runs that failed.
fn failure_bars(out: &mut Document, curve: &Likelihood) {
    let end_of_rise = curve.step().map(|[_, (until, _)]| until);
    let time_width = curve.points.last().map_or(0, |(at, _)| columns(&at.to_string()));
    for &(at, failed) in &curve.points {
        // Rounding up keeps a single failure visible.
        let bar = "#".repeat((failed * BAR).div_ceil(curve.tries) as usize);
        let mark = if end_of_rise == Some(at) { "  <- largest increase" } else { "" };
        out.lines(&format!("{:>time_width$}  {failed:>4}  {bar}{mark}", at.to_string()));
    }
}

/// Returns the failure probability over time as a JSON object.
pub fn when_json(result: &RunResult, curve: &Likelihood) -> Value {
    let points =
        curve.points.iter().map(|(at, failed)| json!({ "time_ns": at.0, "failed": failed }));
    json!({
        "scenario": result.scenario,
        "seed": result.seed,
        "failure": curve.failure,
        "tries": curve.tries,
        "ended_early": curve.ended_early,
        "points": Value::from_iter(points),
        "born_ns": curve.step().map(|step| step.map(|(at, _)| at.0)),
        "certain_from_ns": curve.certain_from().map(|at| at.0),
    })
}

pub(crate) fn reason_json(reason: &Reason) -> Value {
    json!({ "time_ns": reason.at.0, "who": reason.who, "says": reason.description })
}
