//! Describes for the page which hosts lose which names, in one run or between two runs.

use crate::client::Answer;
use serde::Serialize;
use ts_rs::TS;
use winstorm_explore::lookups::{HarmedLookups, effect_of, name_text};
use winstorm_report::data::micros;
use winstorm_scenario::metrics::lookups::Harm;
use winstorm_scenario::metrics::{ExpectationResult, RunResult, Violation};
use winstorm_scenario::{Describer, Plan, describe_hosts};
use winstorm_sim::HostId;

/// The maximum number of names that a row lists.
const NAMES_MAX: usize = 50;

/// The lookups of some names by some hosts that went wrong in the same way.
#[derive(Serialize, TS)]
pub(crate) struct LookupRow {
    effect: Harm,
    who: String,
    hosts: usize,
    names: Vec<String>,
    name_count: usize,
    /// The number of affected pairs of a host and a name.
    pairs: usize,
    /// The number of those pairs that are still affected when the run ends.
    unrecovered: usize,
    lookups: usize,
    /// The start of the first lookup in microseconds.
    from: u64,
    last: Lookup,
}

/// Identifies a lookup by its client, its end in microseconds and its name.
#[derive(Serialize, TS)]
struct Lookup {
    host: u32,
    at: u64,
    name: String,
}

/// Describes the `groups` of lookups of a run of `plan`.
pub(crate) fn rows(plan: &Plan, groups: Vec<HarmedLookups>) -> Vec<LookupRow> {
    groups.into_iter().map(|group| row(plan, group)).collect()
}

fn row(plan: &Plan, group: HarmedLookups) -> LookupRow {
    let hosts = &group.hosts;
    let entry = &plan.group_of(hosts[0]).template;
    let is_in_entry = |host: &HostId| plan.group_of(*host).template == *entry;
    let is_large_part_of_entry = hosts.len() > Describer::LISTED
        && hosts.iter().all(is_in_entry)
        && hosts.len() < plan.host_refs().filter(is_in_entry).count();
    let who = if is_large_part_of_entry {
        format!("{} of {entry}", hosts.len())
    } else {
        describe_hosts(plan, hosts)
    };
    LookupRow {
        effect: group.effect,
        who,
        hosts: hosts.len(),
        name_count: group.names.len(),
        names: group.names.into_iter().take(NAMES_MAX).collect(),
        pairs: group.pairs,
        unrecovered: group.unrecovered,
        lookups: group.count,
        from: micros(group.from),
        last: Lookup {
            host: group.last.client.0,
            at: micros(group.until),
            name: name_text(group.last.name, plan),
        },
    }
}

/// Returns the failed or slow lookup of `name` by `host` that ended at the microsecond `at`, as a
/// failure that can be diagnosed.
pub(crate) fn as_failure(
    plan: &Plan,
    result: &RunResult,
    host: HostId,
    at: u64,
    name: &str,
) -> Answer<ExpectationResult> {
    let log = result
        .charts
        .activity
        .lookup_log
        .as_ref()
        .ok_or("the run has too many lookups to record them")?;
    let mut matching = log.iter().filter(|(ended, lookup)| {
        lookup.client == host && micros(*ended) == at && name_text(lookup.name, plan) == name
    });
    let ((ended, lookup), effect) = matching
        .find_map(|entry| Some((entry, effect_of(entry)?)))
        .ok_or("the run has no such failed lookup")?;
    let outcome = match effect {
        Harm::Failed => "failed",
        Harm::WrongAddress => "returned a stale or wrong address",
        Harm::OwnerDown => "was for a host that is down",
        Harm::Slow => "was slow",
        Harm::ClientDown => "did not finish because the client is down",
    };
    let title = format!("the lookup of {name} by {} {outcome}", plan.name_of(host));
    let mut violation = Violation::at(*ended, title.clone()).with_lookup(lookup.clone());
    violation.host_names.push(plan.name_of(host).into());
    let detail = format!("it began at {} and took {}", lookup.started, ended.since(lookup.started));
    Ok(ExpectationResult { detail, ..ExpectationResult::of_invariant(title, violation) })
}

/// Returns sentences about what the lookups of a run cannot show.
pub(crate) fn caveats(plan: &Plan, result: &RunResult) -> Vec<String> {
    let mut caveats = Vec::new();
    match result.charts.activity.lookup_log.as_deref() {
        None => caveats.push("Not measured: the run has too many lookups to record them."),
        Some([]) => caveats.push("Not measured: no workload or step looks up a name in this run."),
        Some(_) if is_lossy(plan) => caveats.push(
            "The network loses packets at random, so a few lookups are slow or fail by chance.",
        ),
        Some(_) => {}
    }
    if are_estimated(plan) {
        caveats.push("The scenario estimates which hosts look up which names.");
    }
    if !plan.impact_guesses.is_empty() {
        caveats
            .push("Some settings are guesses, and this list does not cover other values for them.");
    }

    let warnings = plan.impact_caveats.iter().map(|caveat| format!("Warning: {caveat}."));
    let unread = plan.impact_unread.iter().map(|unread| format!("Not checked: {}.", unread.what));
    caveats.into_iter().map(String::from).chain(warnings).chain(unread).collect()
}

/// Returns whether a link or subnet of `plan` loses packets at random.
fn is_lossy(plan: &Plan) -> bool {
    plan.links.iter().any(|link| link.medium.loss.numerator > 0)
        || plan.subnets.iter().any(|subnet| subnet.medium.loss.numerator > 0)
}

/// Returns whether a workload of `plan` is a guess at which hosts look up which names.
pub(crate) fn are_estimated(plan: &Plan) -> bool {
    plan.workloads.iter().any(|workload| workload.is_estimated)
}
