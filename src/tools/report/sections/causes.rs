//! The causes of a failure and its fix, as `why` and `run` print them.

use crate::document::{Document, Text, TextKind, row};
use crate::format::{clock, unique_in_order};
use crate::style::Paint;
use winstorm_results::command::shell_line;
use winstorm_scenario::is_replaced;
use winstorm_scenario::metrics::{
    CauseRole, CriticalPath, Explanation, Findings, Hop, Reason, RunResult,
};

/// The number of hops that the summary of a run lists.
const SHORT_HOPS_MAX: usize = 2;

/// Appends the causes with their settings and paths. Without a cause, appends the most relevant
/// events and what was ruled out.
pub(crate) fn describe(out: &mut Document, why: &Explanation, is_detailed: bool) {
    let causes = &why.findings.causes;
    // The summary of a run shows events without calling them a cause, so it needs no disclaimer.
    let shows_only_events = !is_detailed && causes.is_empty() && !why.brief.is_empty();
    if !shows_only_events && let Some(statement) = missing_mechanism(why) {
        out.paragraph(statement);
    }
    let triggers = causes.iter().filter(|cause| cause.role == Some(CauseRole::Trigger));
    let mut said = Vec::from_iter(triggers.map(|cause| &cause.fault));
    let is_total =
        why.findings.critical_path.as_ref().is_some_and(CriticalPath::has_several_periods);
    let (began, also_began) = if is_total {
        ("began one", " This also began one of the outages.")
    } else {
        ("began it", " This also began the outage.")
    };
    for cause in causes {
        // It is said once of each fault that it began the outage.
        let mut also = "";
        if cause.is_also_trigger
            && (said.is_empty() || cause.fault.is_some() && !said.contains(&&cause.fault))
        {
            also = also_began;
            said.push(&cause.fault);
        }
        let summary = Paint::Strong.text(format!("{}{also}", cause.summary));
        match cause.role {
            Some(CauseRole::Trigger) => out.labelled(began, summary),
            Some(CauseRole::Delay(_)) => out.labelled("made it last", summary),
            Some(CauseRole::Blocker) => out.labelled("keeps it down", summary),
            None => out.paragraph(summary),
        }
    }
    if causes.is_empty() {
        events(out, &why.brief);
    }
    let details = details(why, if is_detailed { usize::MAX } else { SHORT_HOPS_MAX });
    out.list(details.iter().map(|(label, text)| row![Paint::Dim.text(*label), text]).collect());
}

/// Appends the most relevant events, unless [`describe`] has, and the limits of the analysis.
pub(crate) fn relevant_events(out: &mut Document, why: &Explanation) {
    if !why.findings.causes.is_empty() && !why.brief.is_empty() {
        out.section("most relevant events");
        events(out, &why.brief);
    }
    for warning in &why.warnings {
        out.paragraph(format!("({warning})"));
    }
}

/// Appends a list of events, each with its time, its actor and its description.
pub(crate) fn events(out: &mut Document, events: &[Reason]) {
    // Milliseconds are omitted if they are zero in every line.
    let is_whole = events.iter().all(|event| event.at.0 % 1_000_000_000 < 1_000_000);
    let row = |event: &Reason| {
        let seconds = event.at.as_secs_f64();
        let time = if is_whole { clock(seconds) } else { event.at.to_string() };
        row![
            Text { kind: TextKind::Time(seconds), ..Paint::Dim.text(time) },
            &event.who,
            &event.description
        ]
    };
    out.list(events.iter().map(row).collect());
}

/// Returns the sentence that takes the place of the causes, if no investigator has found one.
pub(crate) fn missing_mechanism(why: &Explanation) -> Option<&'static str> {
    let violation = why.failure.violation.as_ref();
    if !why.findings.causes.is_empty() {
        None
    } else if why.findings.critical_path.is_some() {
        Some("The waits show where the time went.")
    } else if why.brief.is_empty() {
        Some("No mechanism found.")
    } else if violation.is_some_and(|own| own.invariant.is_some() || own.excuse.is_some()) {
        Some("These events led to it, the latest first:")
    } else {
        Some("No mechanism found: the events are clues, not a confirmed cause.")
    }
}

/// Returns the labeled lines that follow the causes: the settings, the loader's warnings, and the
/// last `hops_max` hops that worked.
pub(crate) fn details(why: &Explanation, hops_max: usize) -> Vec<(&'static str, String)> {
    let causes = &why.findings.causes;
    let settings = causes.iter().flat_map(|cause| &cause.settings);
    let label = |can_be_set| if can_be_set { "setting" } else { "given" };
    let mut lines = Vec::from_iter(settings.map(|own| (label(own.can_be_set), own.to_string())));
    for note in why.notes.iter().take(hops_max) {
        lines.push(("warning", format!("{} ({}:{})", note.message, note.file, note.line)));
    }

    let path: Vec<&Hop> = causes.iter().flat_map(|cause| &cause.path).collect();
    let (label, hops) = if path.is_empty() {
        ("ruled out", why.findings.ruled_out.iter().collect())
    } else {
        ("detail", path)
    };
    let shown = &hops[hops.len().saturating_sub(hops_max)..];
    lines.extend(shown.iter().map(|hop| (label, hop.description.clone())));
    unique_in_order(lines.into_iter())
}

/// Appends the confirmed fix, if there is one, and the caveats of its run.
pub(crate) fn fix(out: &mut Document, result: &RunResult, why: &Explanation, verbose: bool) {
    if let Some((effect, options)) = fix_lines(result, why) {
        out.paragraph(Paint::Dim.text(effect));
        out.paragraph(Text::code(options));
        super::caveats::paragraphs(out, &why.findings.fix_caveats, verbose);
    }
}

/// Returns a sentence that says what the confirmed fix achieves, and the fix as options.
pub(crate) fn fix_lines(result: &RunResult, why: &Explanation) -> Option<(String, String)> {
    let fix = &why.findings.fix;
    if fix.is_empty() {
        return None;
    }
    let options = |overrides: &[String]| {
        shell_line(&Vec::from_iter(overrides.iter().flat_map(|set| ["--set".into(), set.clone()])))
    };
    let mut replaced = result.overrides.clone();
    replaced.retain(|old| is_replaced(old, fix));
    let instead = if replaced.is_empty() {
        String::new()
    } else {
        format!(" in place of {}", options(&replaced))
    };
    let Findings { fix_effect, fix_runs, .. } = &why.findings;
    let tested = format!("Tested, also on {fix_runs} other seeds");
    let effect = format!("{tested}: with this change{instead}, {fix_effect}:");
    Some((effect, options(fix)))
}
