//! Warns of what may have decided a result although the scenario does not ask for it: fixed limits,
//! and operations that fail by themselves.

use super::fault_metrics::EndedRun;
use winstorm_base::SortedMap;
use winstorm_base::figures::pluralize;
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::FailedAttempt;
use winstorm_scenario::observation::serving::endpoint;
use winstorm_scenario::{HostHistory, Occurrence, Plan, View, describe_hosts};

/// Returns one warning for each limit that has taken effect on any host.
pub(crate) fn limit_warnings(plan: &Plan, hosts: &HostHistory) -> Vec<String> {
    let mut warnings = Vec::new();
    for (limit, reached) in hosts.reached_limits() {
        let who = describe_hosts(plan, &Vec::from_iter(reached.hosts.iter().copied()));
        let first = clock(reached.first);
        warnings.push(format!("{who} reached {limit}, first at {first}: {}", limit.effect));
    }
    warnings
}

/// Returns one warning for each kind of operation among the `attempts` that no fault may have hit.
pub(crate) fn failures_without_fault(
    attempts: &[FailedAttempt],
    run: &EndedRun<'_>,
) -> Vec<String> {
    let mut by_noun: SortedMap<&str, Vec<&FailedAttempt>> = SortedMap::new();
    for attempt in attempts {
        if !may_be_due_to_fault(attempt, run) {
            by_noun.entry(attempt.noun).or_default().push(attempt);
        }
    }
    let mut warnings = Vec::new();
    for (noun, failed) in by_noun {
        let FailedAttempt { subject, reason, period: (_, at), .. } = failed[failed.len() - 1];
        let count = pluralize(failed.len() as u64, noun);
        let at = clock(*at);
        let has_one_subject = failed.iter().all(|attempt| attempt.subject == *subject);
        warnings.push(match (failed.len(), has_one_subject) {
            (1, _) => format!("a {noun} {subject} failed without any fault at {at}: {reason}"),
            (_, true) => {
                format!("{count} {subject} failed without any fault, last at {at}: {reason}")
            }
            (_, false) => {
                format!(
                    "{count} failed without any fault; the last was {subject}, at {at}: {reason}"
                )
            }
        });
    }
    warnings
}

/// Returns whether a fault acted on the hosts of `attempt`, or on the network between them, in its time.
fn may_be_due_to_fault(attempt: &FailedAttempt, run: &EndedRun<'_>) -> bool {
    let EndedRun { occurrences, actions, view: View { plan, world, .. }, .. } = *run;
    let (since, until) = attempt.period;
    let ends = Vec::from_iter(attempt.hosts.iter().map(|&host| endpoint(host, world)));
    let overlaps = |fault: &&Occurrence| fault.from <= until && since <= run.end_of(fault);
    // A mere delay interrupts nothing by itself, but it can make a timeout expire.
    occurrences.iter().filter(overlaps).any(|fault| {
        fault.may_interrupt(&attempt.hosts, run.end, plan, actions, world)
            || fault.lies_on_path(&ends, run.end, world)
    })
}
