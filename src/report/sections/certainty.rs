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
    let sources = unique_in_order(need.uncertain.iter().map(|it| &*it.settled_by));
    match sources.is_empty() {
        true => observed_in(need).is_none().then(|| CAPTURE.into()),
        false => Some(sources.join("; ")),
    }
}

/// Returns the note that follows the cause of a row: its basis, and what would settle it. A brief
/// note omits the names of captures, and all alternatives but the worst.
pub(crate) fn note(need: &NameNeed, is_brief: bool) -> String {
    let other = |it: &Uncertainty| format!("{} if {}", effect(it.other), it.condition);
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
            let others = all.iter().map(|it| format!("{}; check {}", other(it), it.settled_by));
            format!("guessed: {}", Vec::from_iter(others).join(". Or "))
        }
    }
}

/// Returns the clauses that follow the summary of a setting, each starting with a semicolon.
pub(crate) fn gaps(impact: &Impact) -> String {
    let count =
        |n: usize, noun, what| (n > 0).then(|| format!("{} {what}", pluralize(n as u64, noun)));
    let all = [
        count(impact.names_uncertain(), "name", "uncertain"),
        count(impact.unread.len(), "item", "not checked"),
        impact.has_unweighed_guesses.then(|| "guesses not tested".into()),
        (!impact.health.is_good()).then(|| "unhealthy before the change".into()),
    ];
    all.into_iter().flatten().map(|it| format!("; {it}")).collect()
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
    let unhealthy = all.iter().map(|(_, it)| it.health).filter(|it| !it.is_good());
    let worst = unhealthy.max_by_key(|it| (it.hosts_without_address, it.failing_pairs))?;
    let (hosts, failing) = (worst.hosts_without_address, worst.failing_pairs);
    let symptoms = [
        (hosts > 0).then(|| format!("{} without an address", pluralize(hosts, "host"))),
        (failing > 0).then(|| {
            format!("{} of {} host-name pairs failing", grouped(failing), grouped(worst.pairs))
        }),
    ];
    Some(format!(
        "Warning: the network is unhealthy before the change ({}), so the results may understate \
         what breaks.",
        Vec::from_iter(symptoms.into_iter().flatten()).join(", ")
    ))
}

/// Returns one line for each distinct unread item and caveat. If one applies to only some of the
/// settings, its line names those settings.
pub(crate) fn warnings(all: &[(String, Impact)]) -> Vec<String> {
    let of = |impact: &Impact| {
        let unread = impact.unread.iter();
        let unread = unread.map(|it| ("Not checked", format!("{}; {}", it.what, it.remedy)));
        Vec::from_iter(unread.chain(impact.caveats.iter().map(|it| ("Warning", it.clone()))))
    };
    let each = Vec::from_iter(all.iter().map(|(plan, impact)| (&**plan, of(impact))));
    let line = |warning: &(&str, String)| {
        let (label, text) = warning;
        match Vec::from_iter(each.iter().filter(|it| it.1.contains(warning)).map(|it| it.0)) {
            plans if plans.len() < all.len() => format!("{label} ({}): {text}", plans.join(", ")),
            _ => format!("{label}: {text}"),
        }
    };
    unique_in_order(each.iter().flat_map(|it| &it.1)).into_iter().map(line).collect()
}
