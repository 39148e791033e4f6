//! Describes how far an impact analysis can be trusted: the basis of each row, the outcomes that
//! depend on guesses, unread input, and the health of the network before the change.

use crate::format::{grouped, pluralize, unique_in_order};
use winstorm_scenario::metrics::impact::{Evidence, Impact, ImpactKind, NameNeed, Uncertainty};

/// The source that shows whether hosts really look up a name.
const CAPTURE: &str = "a packet capture";

/// Returns the name of an effect in the impact table.
pub(crate) fn effect(kind: ImpactKind) -> &'static str {
    match kind {
        ImpactKind::NotFound => "not found",
        ImpactKind::Elsewhere => "misdirected",
        ImpactKind::Interrupted => "interrupted",
        ImpactKind::Slower => "slower",
        ImpactKind::FailedBefore => "already failing",
        ImpactKind::NotAsked => "untested",
        ImpactKind::Unaffected => "resolved",
    }
}

/// Returns the basis of a row. An uncertain row rests on a guess even if its lookup was observed.
pub(crate) fn basis(need: &NameNeed) -> &'static str {
    match need.evidence {
        Evidence::Observed(_) if need.uncertain.is_empty() => "observed",
        Evidence::Configuration if need.uncertain.is_empty() => "configuration",
        _ => "guessed",
    }
}

/// Returns the source in which the lookup of a row was observed.
pub(crate) fn observed_in(need: &NameNeed) -> Option<&str> {
    if let Evidence::Observed(source) = &need.evidence { Some(source) } else { None }
}

/// Returns the files or commands that would settle a row, or `None` if it is observed and certain.
pub(crate) fn settled_by(need: &NameNeed) -> Option<String> {
    if need.uncertain.is_empty() {
        return observed_in(need).is_none().then(|| CAPTURE.into());
    }
    Some(unique_in_order(need.uncertain.iter().map(|doubt| &*doubt.settled_by)).join("; "))
}

/// Returns the note that follows the cause of a row: its basis, and what would settle it. A brief
/// note omits the names of captures, and all alternatives but the worst.
pub(crate) fn note(need: &NameNeed, is_brief: bool) -> String {
    let other = |doubt: &Uncertainty| format!("{} if {}", effect(doubt.other), doubt.condition);
    match (&need.uncertain[..], &need.evidence) {
        ([], Evidence::Observed(_)) if is_brief => "observed".into(),
        ([], Evidence::Observed(source)) => format!("lookup observed in {source}"),
        ([], Evidence::Configuration) => "from configuration".into(),
        ([], Evidence::Guessed) => format!("guessed lookup; check {CAPTURE}"),
        ([worst, _, ..], _) if is_brief => {
            let sources = settled_by(need).unwrap_or_default();
            format!("guessed: {}, among other cases; check {sources}", other(worst))
        }
        (all, _) => {
            let others =
                all.iter().map(|doubt| format!("{}; check {}", other(doubt), doubt.settled_by));
            format!("guessed: {}", Vec::from_iter(others).join(". Or "))
        }
    }
}

/// Returns the clauses that follow the summary of a setting, each starting with a semicolon.
pub(crate) fn gaps(impact: &Impact) -> String {
    let mut clauses = String::new();
    let uncertain = impact.names_uncertain() as u64;
    if uncertain > 0 {
        clauses += &format!("; {} uncertain", pluralize(uncertain, "name"));
    }
    if !impact.unread.is_empty() {
        clauses += &format!("; {} not checked", pluralize(impact.unread.len() as u64, "item"));
    }
    if impact.has_unweighed_guesses {
        clauses += "; guesses not tested";
    }
    if !impact.health.is_good() {
        clauses += "; unhealthy before the change";
    }
    clauses
}

/// Returns one line on what is uncertain under any of the settings, apart from what has a warning of its own.
pub(crate) fn of_all_settings(all: &[(String, Impact)]) -> Option<String> {
    let impacts = || all.iter().map(|(_, impact)| impact);
    let mut doubts = Vec::new();
    if impacts().any(|impact| impact.is_estimated) {
        doubts.push("the lookups are estimated".to_string());
    }
    if let Some(names @ 1..) = impacts().map(Impact::names_uncertain).max() {
        doubts.push(format!(
            "guesses decide the result for up to {}",
            pluralize(names as u64, "name")
        ));
    }
    if impacts().any(|impact| impact.has_unweighed_guesses) {
        doubts.push("some guesses were not tested".into());
    }
    (!doubts.is_empty()).then(|| format!("Uncertain: {}.", doubts.join("; ")))
}

/// Returns a warning if the network is unhealthy before the change under any setting.
pub(crate) fn ill_health(all: &[(String, Impact)]) -> Option<String> {
    let unhealthy = all.iter().map(|(_, impact)| impact.health).filter(|health| !health.is_good());
    let worst =
        unhealthy.max_by_key(|health| (health.hosts_without_address, health.failing_pairs))?;

    let mut symptoms = Vec::new();
    if worst.hosts_without_address > 0 {
        let hosts = pluralize(worst.hosts_without_address, "host");
        symptoms.push(format!("{hosts} without an address"));
    }
    if worst.failing_pairs > 0 {
        let failing = grouped(worst.failing_pairs);
        symptoms.push(format!("{failing} of {} host-name pairs failing", grouped(worst.pairs)));
    }
    Some(format!(
        "Warning: the network is unhealthy before the change ({}), so the results may understate \
         what breaks.",
        symptoms.join(", ")
    ))
}

/// Returns one line for each distinct unread item and caveat. If one applies to only some of the
/// settings, its line names those settings.
pub(crate) fn warnings(all: &[(String, Impact)]) -> Vec<String> {
    let by_plan = Vec::from_iter(all.iter().map(|(plan, impact)| (plan, warnings_of(impact))));
    let mut lines = Vec::new();
    for warning in unique_in_order(by_plan.iter().flat_map(|(_, warnings)| warnings)) {
        let affected = by_plan.iter().filter(|(_, warnings)| warnings.contains(warning));
        let plans = Vec::from_iter(affected.map(|(plan, _)| plan.as_str()));
        let Warning { label, text } = warning;
        if plans.len() < all.len() {
            lines.push(format!("{label} ({}): {text}", plans.join(", ")));
        } else {
            lines.push(format!("{label}: {text}"));
        }
    }
    lines
}

/// An unread item or a caveat.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Warning {
    label: &'static str,
    text: String,
}

fn warnings_of(impact: &Impact) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for unread in &impact.unread {
        let text = format!("{}; {}", unread.what, unread.remedy);
        warnings.push(Warning { label: "Not checked", text });
    }
    for caveat in &impact.caveats {
        warnings.push(Warning { label: "Warning", text: caveat.clone() });
    }
    warnings
}
