//! Says who was hurt in the period at which the page opens, and for how long.

use crate::lookups::name_text;
use serde::Serialize;
use ts_rs::TS;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_report::data::{Opening, micros};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::lookups::Harm;
use winstorm_scenario::{Plan, describe_hosts};
use winstorm_sim::HostId;

/// The largest number of names or subnets that are listed rather than counted.
const LISTED_MAX: usize = 3;

/// The hosts whose lookups went wrong in one way.
#[derive(Serialize, TS)]
pub(crate) struct Victims {
    /// `failed` also stands for a wrong address.
    harm: Harm,
    /// The hosts, as in `12 hosts in subnet branch-31`.
    who: String,
    /// The names that the hosts looked up, or their number.
    names: String,
    /// The start of the first affected lookup, in microseconds.
    from: u64,
    /// The end of the harm in microseconds, or null if some names were still lost when the run ended.
    until: Option<u64>,
    /// The duration of the slowest lookup in microseconds, if the harm is that lookups were slow.
    longest_wait: Option<u64>,
}

#[derive(Default)]
struct Tally {
    hosts: SortedSet<HostId>,
    names: SortedSet<String>,
    from: Option<SimTime>,
    until: SimTime,
    longest_wait: u64,
}

/// Returns the victims for each kind of harm that occurred, the worst kind first.
///
/// A lost name counts if it was lost at any time in the opening period. Other harm counts only while the
/// cause lasted, because a few lookups are slow by chance in most runs.
pub(crate) fn victims(plan: &Plan, result: &RunResult, opening: &Opening) -> Vec<Victims> {
    let (start, end) = match &opening.cause {
        Some(cause) if cause.until > cause.at => (cause.at, cause.until),
        Some(cause) => (cause.at, opening.until),
        None => (opening.from, opening.until),
    };
    let mut tallies: SortedMap<Harm, Tally> = SortedMap::new();
    for loss in &result.activity.lost_names {
        let until = loss.until.unwrap_or(SimTime::MAX);
        if micros(loss.from) <= opening.until.max(end) && micros(until) >= start {
            let tally = tallies.entry(Harm::Failed).or_default();
            tally.add(loss.client, name_text(loss.name, plan), loss.from, until);
        }
    }
    for (ended, lookup) in result.activity.lookup_log.iter().flatten() {
        let took = ended.since(lookup.started);
        let Some(harm) = Harm::of(lookup.result, took).filter(|harm| !harm.is_failure()) else {
            continue;
        };
        if micros(*ended) >= start && micros(lookup.started) <= end {
            let tally = tallies.entry(harm).or_default();
            tally.add(lookup.client, name_text(lookup.name, plan), lookup.started, *ended);
            tally.longest_wait = tally.longest_wait.max(took.0 / 1000);
        }
    }
    let worst_first = [Harm::Failed, Harm::ClientDown, Harm::OwnerDown, Harm::Slow];
    let describe = |harm| Some(tallies.get(&harm)?.describe(harm, plan));
    worst_first.into_iter().filter_map(describe).collect()
}

impl Tally {
    fn add(&mut self, host: HostId, name: String, from: SimTime, until: SimTime) {
        self.hosts.insert(host);
        self.names.insert(name);
        self.from = Some(self.from.map_or(from, |first| first.min(from)));
        self.until = self.until.max(until);
    }

    fn describe(&self, harm: Harm, plan: &Plan) -> Victims {
        let hosts = Vec::from_iter(self.hosts.iter().copied());
        let subnets =
            SortedSet::from_iter(hosts.iter().map(|host| plan.hosts[host.index()].subnet));
        let names =
            Vec::from_iter(subnets.iter().map(|subnet| &*plan.subnets[subnet.index()].name));
        let place = match names.len() {
            1 => format!("subnet {}", names[0]),
            2..=LISTED_MAX => format!("subnets {}", names.join(", ")),
            count => pluralize(count as u64, "subnet"),
        };
        let names = match self.names.len() {
            0..=LISTED_MAX => Vec::from_iter(self.names.iter().cloned()).join(", "),
            count if hosts.len() > 1 => format!("some of {}", pluralize(count as u64, "name")),
            count => pluralize(count as u64, "name"),
        };
        let who = match hosts.len() {
            1 => format!("Host {}", plan.name_of(hosts[0])),
            2..=LISTED_MAX => format!("Hosts {}", describe_hosts(plan, &hosts)),
            count => pluralize(count as u64, "host"),
        };
        Victims {
            harm,
            who: format!("{who} in {place}"),
            names,
            from: micros(self.from.expect("a tally has a lookup")),
            until: (self.until < SimTime::MAX).then(|| micros(self.until)),
            longest_wait: (harm == Harm::Slow).then_some(self.longest_wait),
        }
    }
}
