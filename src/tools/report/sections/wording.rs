//! The wording of verdicts, times and metrics that several sections share.

use super::selection::is_single;
use crate::document::{Text, TextKind};
use crate::format::{clock, grouped, pluralize, value};
use crate::style::{verdict_name, verdict_paint};
use winstorm_scenario::metrics::{FaultSpan, Metric, RunResult, Verdict};

/// Returns text such as `1 failed, 3 passed`.
pub(crate) fn count_verdicts(verdicts: &[Verdict]) -> String {
    let mut counts = Vec::new();
    for (verdict, word) in [
        (Verdict::Fail, "failed"),
        (Verdict::Inconclusive, "inconclusive"),
        (Verdict::Pass, "passed"),
    ] {
        let count = verdicts.iter().filter(|&&other| other == verdict).count();
        if count > 0 {
            counts.push(format!("{count} {word}"));
        }
    }
    counts.join(", ")
}

/// Returns a verdict for a list, in which only failures stand out.
pub(crate) fn mark(verdict: Verdict) -> Text {
    if verdict == Verdict::Fail {
        verdict.into()
    } else {
        verdict_paint(verdict).text(verdict_name(verdict))
    }
}

/// Returns the cell for the time `seconds`.
pub(crate) fn time(seconds: f64) -> Text {
    Text::of_kind(TextKind::Time(seconds), clock(seconds))
}

/// Formats the time of a fault as `09:00:00 to 09:30:00`, `09:00:00 to the end`, or a single time
/// if it was instantaneous.
pub(crate) fn fault_time(fault: &FaultSpan, result: &RunResult) -> String {
    let (from, until) = fault.seconds();
    let from = clock(from);
    if fault.until <= fault.from {
        from
    } else if fault.until >= result.end() {
        format!("{from} to the end")
    } else {
        format!("{from} to {}", clock(until))
    }
}

/// Formats a metric briefly: its one or two values, or their median and maximum.
pub(crate) fn brief(metric: &Metric) -> String {
    if metric.n == 0 {
        return "not measured".to_string();
    }
    let max = maximum(metric);
    if is_single(metric) {
        return max;
    }
    let min = value(metric.min, &metric.unit);
    if min == value(metric.max, &metric.unit) {
        format!("{max} ({} times)", grouped(metric.n))
    } else if metric.n == 2 && metric.is_lower_bound {
        // Either value may be the unfinished one, so the smaller says little.
        format!("{max} (the greater of 2)")
    } else if metric.n == 2 {
        format!("{min} and {max}")
    } else {
        let median = value(metric.p50, &metric.unit);
        format!("median {median}, max {max} ({})", pluralize(metric.n, "value"))
    }
}

/// Formats the largest value of a metric, with "at least" if it is a lower bound.
pub(crate) fn maximum(metric: &Metric) -> String {
    format!(
        "{}{}",
        if metric.is_lower_bound { "at least " } else { "" },
        value(metric.max, &metric.unit)
    )
}

/// Returns a sentence that warns of comparing the results of `builds`, unless they are all the same.
pub(crate) fn different_builds<'a>(
    builds: impl IntoIterator<Item = &'a winstorm_base::Build>,
) -> Option<String> {
    let builds = winstorm_base::unique_in_order(builds.into_iter().map(ToString::to_string));
    (builds.len() > 1).then(|| {
        format!(
            "These results come from different builds of winstorm, {}, so a difference may be due to the \
             model and not to the scenario. Make them all with one build to be sure.",
            builds.join(" and ")
        )
    })
}
