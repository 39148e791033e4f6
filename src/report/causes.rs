//! The causes of a failure and its fix, as `why` and `run` print them.

use super::command::shell_line;
use super::format::unique_in_order;
use super::style::{Paint, Style, WIDTH_MIN, reasons};
use winstorm_base::text::hanging;
use winstorm_scenario::is_replaced;
use winstorm_scenario::metrics::{Explanation, Hop, RunResult};

/// The number of hops that the summary of a run lists.
const SHORT_HOPS_MAX: usize = 2;

/// Appends the causes with their settings and paths. Without a cause, appends the most relevant
/// events and what was ruled out.
pub(super) fn text(out: &mut String, why: &Explanation, is_detailed: bool, style: Style) {
    let (causes, width) = (&why.findings.causes, style.width.max(WIDTH_MIN));
    // The summary of a run shows events without calling them a cause, so it needs no disclaimer.
    let shows_only_events = !is_detailed && causes.is_empty() && !why.brief.is_empty();
    if let Some(statement) = missing_mechanism(why).filter(|_| !shows_only_events) {
        out.push_str(&format!("  {}\n", hanging(statement, 2, width)));
    }
    for cause in causes {
        // A deeper indent shows where one of several causes ends.
        let summary = hanging(&cause.summary, if causes.len() > 1 { 4 } else { 2 }, width);
        out.push_str(&format!("  {}\n", style.paint(Paint::Strong, &summary)));
    }
    if causes.is_empty() {
        reasons(out, &why.brief, style);
    }
    for (label, text) in details(why, if is_detailed { usize::MAX } else { SHORT_HOPS_MAX }) {
        let label = style.paint(Paint::Dim, &format!("{label:9}"));
        out.push_str(&format!("  {label}  {}\n", hanging(&text, 13, width)));
    }
}

/// Returns the statement that no investigator has found the cause, unless one has.
pub(super) fn missing_mechanism(why: &Explanation) -> Option<&'static str> {
    let violation = why.failure.violation.as_ref();
    if why.findings.has_mechanism() {
        None
    } else if violation.is_some_and(|violation| violation.excuse.is_some()) {
        Some("No mechanism found other than the one that the failure names.")
    } else if !why.findings.causes.is_empty() {
        Some("No mechanism found: a trial shows what the failure depends on, but not how.")
    } else if !why.brief.is_empty() {
        Some("No mechanism found: the events are clues, not a confirmed cause.")
    } else {
        Some("No mechanism found.")
    }
}

/// Returns the labeled lines that follow the causes: the settings, the loader's warnings, and the
/// last `hops_max` hops that worked.
pub(super) fn details(why: &Explanation, hops_max: usize) -> Vec<(&'static str, String)> {
    let causes = &why.findings.causes;
    let settings = causes.iter().flat_map(|cause| &cause.settings);
    let mut lines = Vec::from_iter(settings.map(|it| ("setting", it.to_string())));
    let notes = why.notes.iter().take(hops_max);
    lines.extend(notes.map(|it| ("warning", format!("{} ({}:{})", it.message, it.file, it.line))));
    let (label, hops): (_, Vec<&Hop>) = match causes.iter().any(|it| !it.path.is_empty()) {
        true => ("path", causes.iter().flat_map(|cause| &cause.path).collect()),
        false => ("ruled out", why.findings.ruled_out.iter().collect()),
    };
    let shown = &hops[hops.len().saturating_sub(hops_max)..];
    lines.extend(shown.iter().map(|hop| (label, hop.description.clone())));
    unique_in_order(lines.into_iter())
}

/// Appends the confirmed fix, if there is one. The options are the last line.
pub(super) fn fix(out: &mut String, result: &RunResult, why: &Explanation, style: Style) {
    if let Some((effect, options)) = fix_lines(result, why) {
        let effect = hanging(&effect, 2, style.width.max(WIDTH_MIN));
        out.push_str(&format!("  {}\n  {options}\n", style.paint(Paint::Dim, &effect)));
    }
}

/// Returns a sentence that says what the confirmed fix achieves, and the fix as options.
pub(super) fn fix_lines(result: &RunResult, why: &Explanation) -> Option<(String, String)> {
    let options = |overrides: &[String]| {
        shell_line(&Vec::from_iter(overrides.iter().flat_map(|it| ["--set".into(), it.clone()])))
    };
    let (fix, mut replaced) = (&why.findings.fix, result.overrides.clone());
    replaced.retain(|old| is_replaced(old, fix));
    let instead = match replaced.is_empty() {
        true => String::new(),
        false => format!(" in place of {}", options(&replaced)),
    };
    let effect = format!("Tested: with this change{instead}, {}:", why.findings.fix_effect);
    (!fix.is_empty()).then(|| (effect, options(fix)))
}
