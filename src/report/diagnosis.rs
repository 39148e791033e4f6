//! The output of the `why`, `diff` and `when` commands.

use super::causes;
use super::chart::{Chart, ChartLine, chart_files};
use super::command::failure_command;
use super::format::title_of;
use super::json::reason_json;
use super::summary::{
    Paint, Style, WIDTH_MIN, heading, labelled, more, reasons, verdict_paint, verdict_word,
};
use serde_json::{Value, json};
use winstorm_base::SimTime;
use winstorm_base::text::{columns, hanging, one_line, wrap};
use winstorm_scenario::metrics::{
    ComparisonRun, ExpectationResult, Explanation, Likelihood, Reason, RunDivergence, RunResult,
};

/// The maximum number of rows that the `diff` command prints without `--full`. The `when` command
/// lists at most half this many events.
const ROWS_MAX: usize = 16;
/// The length, in columns, of the bar that `when` prints if every run fails.
const BAR: u32 = 40;

fn headline(result: &RunResult, failure: &ExpectationResult, style: Style) -> String {
    let title = style.paint(Paint::Strong, &one_line(&failure.title()));
    let detail = hanging(&failure.describe(), 6, style.width.max(WIDTH_MIN));
    format!("{}  {title} · seed {}\n      {detail}\n", style.paint(Paint::Bad, "FAIL"), result.seed)
}

/// Formats the explanation of a failure for the terminal: the causes, the chain of events that led
/// to the failure, and last the fix. If `full` is set, all recorded events are listed instead of
/// the chain.
pub fn why_text(result: &RunResult, why: &Explanation, full: bool, style: Style) -> String {
    let mut out = headline(result, &why.failure, style);
    heading(&mut out, "cause", style);
    causes::text(&mut out, why, true, style);
    if !why.findings.causes.is_empty() && !why.brief.is_empty() {
        heading(&mut out, "most relevant events", style);
        reasons(&mut out, &why.brief, style);
    }
    for warning in &why.warnings {
        out.push_str(&format!("  ({})\n", hanging(warning, 3, style.width.max(WIDTH_MIN))));
    }
    let chain = match (full, why.findings.fix.is_empty()) {
        (true, _) => &why.all,
        (false, true) => &why.chain,
        // A confirmed fix leaves nothing to search for among the events.
        (false, false) => &why.brief,
    };
    if chain.len() > why.brief.len() {
        heading(&mut out, &format!("causal chain, backward from {}", why.at), style);
        reasons(&mut out, chain, style);
    }
    more(&mut out, why.all.len(), chain.len(), " (use --full)");
    out.push('\n');
    for (label, verb) in [("compare", "diff"), ("onset  ", "when"), ("shrink ", "shrink")] {
        labelled(&mut out, label, &failure_command(verb, result, &why.failure), style);
    }
    if !why.findings.fix.is_empty() {
        out.push('\n');
        causes::fix(&mut out, result, why, style);
    }
    out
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
        "mechanism_found": why.findings.has_mechanism(),
        "causes": why.findings.causes,
        "ruled_out": why.findings.ruled_out,
        "fix": why.findings.fix,
        "fix_effect": why.findings.fix_effect,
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
    let width = style.width.max(WIDTH_MIN);
    let half = (width - 3) / 2;
    let (other, short) = match &divergence.other {
        ComparisonRun::WithoutStep(_, step) => {
            (format!("the same seed without this step: {step}"), "without that step".into())
        }
        ComparisonRun::WithSettings(sets) => {
            let sets = sets.join(" and ");
            (format!("the same seed with {sets}"), "with that setting".into())
        }
        ComparisonRun::Seed(seed) => (format!("seed {seed}"), format!("seed {seed}")),
        ComparisonRun::WithoutFault(place) => {
            let fault = &result.faults[*place];
            let at = SimTime((fault.from * 1e9).round() as u64);
            let other = format!("the same seed without this fault: {} at {at}", fault.title());
            (other, "without that fault".into())
        }
    };
    let mut out = headline(result, &divergence.failure, style);
    let verdict = style.paint(verdict_paint(divergence.verdict), verdict_word(divergence.verdict));
    out.push_str(&format!("{verdict}  {}\n", hanging(&other, 6, width)));
    if divergence.rows.is_empty() {
        return out + "\nThe two runs do not differ in any relevant event before the failure.\n";
    }
    heading(&mut out, &format!("{:half$}   {short}", format!("seed {}", result.seed)), style);
    let cell = |reason: &Option<Reason>| {
        let text = reason.iter().map(|it| format!("{} {}: {}", it.at, it.who, it.description));
        let lines = wrap(one_line(&text.collect::<String>()).split(' '), " ", half - 2);
        let indented = |(n, line)| if n == 0 { line } else { format!("  {line}") };
        Vec::from_iter(lines.into_iter().enumerate().map(indented))
    };
    // Omit identical rows, which would hide the next difference.
    let rows = divergence.rows.iter().enumerate();
    let rows = Vec::from_iter(rows.filter(|(n, row)| full || *n == 0 || row[0] != row[1]));
    let shown = if full { divergence.rows.len() } else { ROWS_MAX };
    for (_, row) in rows.iter().take(shown) {
        let [left, right] = row.each_ref().map(cell);
        let mark = match row {
            [_, None] => '<',
            [None, _] => '>',
            [ours, theirs] if ours == theirs => '=',
            _ => '~',
        };
        for n in 0..left.len().max(right.len()) {
            let [left, right] =
                [&left, &right].map(|lines| lines.get(n).map_or("", String::as_str));
            out.extend([format!("{left:half$} {mark} {right}").trim_end(), "\n"]);
        }
    }
    more(&mut out, rows.len(), shown, &format!(" until {} (use --full)", divergence.at));
    let legend = "\n< > only in one run · ~ different time or values · = in both runs\n";
    out + &style.paint(Paint::Dim, legend)
}

/// Returns the comparison of two runs as a JSON object. Each item of its `rows` key is a pair: an
/// event of the failing run, and the corresponding event of the run it is compared with.
pub fn diff_json(result: &RunResult, divergence: &RunDivergence) -> Value {
    let (mut seed, mut without, mut step, mut sets) = (result.seed, None, None, &[][..]);
    match &divergence.other {
        ComparisonRun::Seed(other) => seed = *other,
        ComparisonRun::WithoutFault(place) => without = Some(&result.faults[*place]),
        ComparisonRun::WithoutStep(_, description) => step = Some(description),
        ComparisonRun::WithSettings(overrides) => sets = overrides,
    }
    let rows =
        divergence.rows.iter().map(|row| row.each_ref().map(|it| it.as_ref().map(reason_json)));
    json!({
        "scenario": result.scenario,
        "seed": result.seed,
        "failure": divergence.failure,
        "other": {
            "seed": seed,
            "without": without,
            "without_step": step,
            "set": sets,
            "verdict": divergence.verdict,
        },
        "rows": rows.collect::<Vec<_>>(),
    })
}

/// Formats the failure probability over time as bars, and marks its steepest rise.
pub fn when_text(result: &RunResult, curve: &Likelihood, style: Style) -> String {
    let (mut out, tries) = (headline(result, &curve.failure, style), curve.tries);
    let title = format!("failures in {tries} re-seeded runs, by branch time");
    heading(&mut out, &title, style);
    let step = curve.step();
    let time = curve.points.last().map_or(0, |point| columns(&point.0.to_string()));
    for &(at, failed) in &curve.points {
        let bar = "#".repeat((failed * BAR).div_ceil(tries) as usize);
        let mark =
            if step.is_some_and(|step| step[1].0 == at) { "  <- largest increase" } else { "" };
        let line = format!("  {:>time$}  {failed:>4}  {bar}{mark}", at.to_string());
        out.extend([line.trim_end(), "\n"]);
    }
    let Some([(from, before), (until, after)]) = step else {
        return out
            + "\nThe failure is inevitable from the start: every re-seeded run fails. Run \
                 `winstorm why` for the cause.\n";
    };
    let title = format!(
        "became likely between {from} and {until} (from {before} to {after} of {tries} runs)"
    );
    heading(&mut out, &title, style);
    reasons(&mut out, &curve.reasons[..curve.reasons.len().min(ROWS_MAX / 2)], style);
    more(&mut out, curve.reasons.len(), ROWS_MAX / 2, "");
    if from == SimTime::ZERO {
        out.push_str(
            "  clock settings and a swarm's fault families are chosen at random at the start\n",
        );
    } else if curve.reasons.is_empty() {
        out.push_str(
            "  no relevant event occurs in this interval; a random delay was chosen or expired\n",
        );
    }
    out.extend(curve.certain_from().map(|at| format!("\ninevitable after {at}\n")));
    out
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
        "points": Value::from_iter(points),
        "born_ns": curve.step().map(|step| step.map(|point| point.0.0)),
        "certain_from_ns": curve.certain_from().map(|at| at.0),
    })
}

/// Returns the output files of the `when` command, as (name, contents). The files are a chart of
/// the failure probability over time, with the faults shaded, and the same data as JSON.
pub fn when_files(result: &RunResult, curve: &Likelihood) -> Vec<(String, Vec<u8>)> {
    let share = |&(at, failed): &(SimTime, u32)| {
        (at.as_secs_f64(), f64::from(failed) * 100.0 / f64::from(curve.tries))
    };
    let last = curve.points.last().map_or(0.0, |point| point.0.as_secs_f64());
    // Leave some room after the failure, because a rise at the very edge would be invisible.
    let until = (last * 1.1).clamp(1e-9, result.sim_time.as_secs_f64());
    let mut chart = Chart::over_time(&Default::default(), "when", "", "%", until);
    chart.title = format!("Failure probability: {}", curve.failure.title());
    let (title, seed) = (title_of(result), result.seed);
    chart.subtitle = format!("{title} · seed {seed} · {} runs per branch time", curve.tries);
    chart.axis_label = "failing runs".into();
    chart.faults = result.faults.iter().filter(|fault| fault.from <= last).cloned().collect();
    let points = curve.points.iter().map(share).collect();
    chart.lines = vec![ChartLine::new("re-seeded at this time".into(), true, points)];
    let numbers =
        ("when.json".to_string(), super::json::indented(&when_json(result, curve)).into_bytes());
    chart_files(vec![chart.render()]).into_iter().chain([numbers]).collect()
}
