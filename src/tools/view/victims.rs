//! Says who was hurt in the period at which the page opens, and for how long.

use serde::Serialize;
use ts_rs::TS;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_explore::lookups::name_text;
use winstorm_report::data::{Opening, micros};
use winstorm_scenario::metrics::lookups::Harm;
use winstorm_scenario::metrics::{ClientKind, LostName, RunResult};
use winstorm_scenario::{FailedLookup, Plan, describe_hosts};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The largest number of names or subnets that are listed rather than counted.
const LISTED_MAX: usize = 3;

/// The hosts whose lookups went wrong in one way, or that had no service. Times are in microseconds.
#[derive(Serialize, TS)]
pub(crate) struct Victims {
    /// Null for the outages of programs.
    harm: Option<Harm>,
    /// The hosts, as in `12 hosts in subnet branch-31`.
    who: String,
    /// The names that the hosts looked up, or their number.
    names: String,
    /// The start of the first affected lookup.
    from: u64,
    /// The time at which the last host recovered, or else the end of the run.
    until: u64,
    /// The longest time for which one host lacked one name or service. For other harm, that of the slowest
    /// lookup.
    longest: u64,
    hosts: usize,
    /// The number of hosts that still lacked a name or service when the run ended.
    unrecovered: usize,
}

/// A period in which one host suffered with one name, or had no service for a program.
struct Case {
    host: HostId,
    name: Option<NetbiosName>,
    from: SimTime,
    until: Option<SimTime>,
}

/// Returns the victims for each kind of harm that occurred, the worst kind first. Programs come before
/// lookups.
///
/// A lost name counts if it was lost in the opening's period. Other harm counts only while the cause lasted,
/// because a few lookups are slow by chance in most runs.
pub(crate) fn victims(plan: &Plan, result: &RunResult, opening: &Opening) -> Vec<Victims> {
    let during = match &opening.cause {
        Some(cause) if cause.until > cause.at => cause.at..=cause.until,
        Some(cause) => cause.at..=opening.until,
        None => opening.from..=opening.until,
    };
    let mut cases: SortedMap<Harm, Vec<Case>> = SortedMap::new();
    for loss in &result.charts.activity.lost_names {
        if (*during.start()..=opening.until).contains(&micros(loss.from)) {
            let &LostName { client: host, name, from, until, .. } = loss;
            cases.entry(loss.harm).or_default().push(Case { host, name: Some(name), from, until });
        }
    }
    for &(ended, ref lookup) in result.charts.activity.lookup_log.iter().flatten() {
        let &FailedLookup { client: host, name, started: from, .. } = lookup;
        let Some(harm) = Harm::of(lookup.result, ended.since(from)) else { continue };
        if !harm.is_failure() && micros(ended) >= *during.start() && micros(from) <= *during.end() {
            cases.entry(harm).or_default().push(Case {
                host,
                name: Some(name),
                from,
                until: Some(ended),
            });
        }
    }
    let worst_first =
        [Harm::Failed, Harm::WrongAddress, Harm::ClientDown, Harm::OwnerDown, Harm::Slow];
    let end = SimTime::ZERO + result.sim_time;
    let mut outages = Vec::new();
    for outage in result.measured.clients.iter().flat_map(ClientKind::counted) {
        let (from, ended) = (outage.from, outage.from + outage.length());
        if micros(ended) > *during.start() && micros(from) <= *during.end() {
            let (_, until) = outage.period();
            outages.push(Case { host: outage.host, name: None, from, until });
        }
    }
    let of_programs = (!outages.is_empty()).then(|| describe(None, &outages, plan, end));
    let of_kind = |harm| Some(describe(Some(harm), cases.get(&harm)?, plan, end));
    of_programs.into_iter().chain(worst_first.into_iter().filter_map(of_kind)).collect()
}

/// Sums up `cases`, of which there is at least one, in a run that ended at `end`.
fn describe(harm: Option<Harm>, cases: &[Case], plan: &Plan, end: SimTime) -> Victims {
    let mut hosts = SortedSet::new();
    let mut unrecovered = SortedSet::new();
    let mut names = SortedSet::new();
    let mut first = end;
    let mut last = SimTime::ZERO;
    let mut longest = SimDuration::ZERO;
    for case in cases {
        hosts.insert(case.host);
        names.extend(case.name);
        if case.until.is_none() {
            unrecovered.insert(case.host);
        }
        let until = case.until.unwrap_or(end);
        (first, last) = (first.min(case.from), last.max(until));
        longest = longest.max(until.since(case.from));
    }
    let count = pluralize(names.len() as u64, "name");
    Victims {
        harm,
        who: who(&Vec::from_iter(hosts.iter().copied()), plan),
        names: match names.len() {
            0..=LISTED_MAX => {
                Vec::from_iter(names.iter().map(|&name| name_text(name, plan))).join(", ")
            }
            _ if hosts.len() > 1 => format!("some of {count}"),
            _ => count,
        },
        from: micros(first),
        until: micros(last),
        longest: longest.0 / 1000,
        hosts: hosts.len(),
        unrecovered: unrecovered.len(),
    }
}

/// Names or counts `hosts` and their subnets.
fn who(hosts: &[HostId], plan: &Plan) -> String {
    let subnets = SortedSet::from_iter(hosts.iter().map(|host| plan.hosts[host.index()].subnet));
    let names = Vec::from_iter(subnets.iter().map(|subnet| &*plan.subnets[subnet.index()].name));
    let place = match names.len() {
        1 => format!("subnet {}", names[0]),
        2..=LISTED_MAX => format!("subnets {}", names.join(", ")),
        count => pluralize(count as u64, "subnet"),
    };
    match hosts.len() {
        1 => format!("Host {} in {place}", plan.name_of(hosts[0])),
        2..=LISTED_MAX => format!("Hosts {} in {place}", describe_hosts(plan, hosts)),
        count => format!("{} in {place}", pluralize(count as u64, "host")),
    }
}
