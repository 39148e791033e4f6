//! The effect of the permanent failure of one server, router or link.
//!
//! The effect is the difference between two runs of one seed, so the damage that the scenario's own
//! faults and steps cause in both runs does not count.

use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_scenario::metrics::Interruptions;
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::impact::{Impact, ImpactKind, PairEffect};
use winstorm_scenario::metrics::lookups::NOTICEABLE;

/// The maximum number of items that a [`Listed`] keeps.
const LISTED_MAX: usize = 8;

/// The clients' losses if one part of the network fails for good.
#[derive(Clone, PartialEq, Default, Debug, Serialize, Deserialize)]
pub struct SinglePoint {
    /// The number of the search's job.
    pub job: u64,
    /// The kind of part, such as `server`, `link`, `power supply` or `shared disk`.
    pub kind: String,
    /// The name of the part in the scenario.
    pub name: String,
    /// The effect on lookups, or `None` if no lookup after the failure could be evaluated.
    pub lookups: Option<LookupLosses>,
    /// The other services that the failure interrupts, the worst first.
    pub services: Listed<ServiceLoss>,
    /// Limitations of the measurement; see [`Impact::caveats`].
    pub caveats: Vec<String>,
}

/// The first few items of a list, and the length of the whole list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Listed<T> {
    /// The length of the whole list.
    pub count: u64,
    /// At most eight items from the start of the list.
    pub first: Vec<T>,
}

/// The effect of a failure on lookups. A host counts only under the worst effect that it suffers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LookupLosses {
    /// Whether the lookups come from a workload that is marked as `estimated`.
    pub is_estimated: bool,
    /// The number of hosts that lose a name until the end of the run.
    pub hosts_cut_off: u64,
    /// The number of hosts that lose a name for a while.
    pub hosts_interrupted: u64,
    /// The number of hosts whose lookups only take longer.
    pub hosts_slowed: u64,
    /// The number of names that at least one host loses until the end of the run.
    pub names_lost: u64,
    /// The clients and the names that they lose, the worst first.
    pub losses: Listed<NameLoss>,
}

/// The host entries that suffer the same effect for the same names.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NameLoss {
    /// The effect on the names.
    pub effect: NameEffect,
    /// The number of affected hosts.
    pub hosts: u64,
    /// The entries of the affected hosts, such as `client-{1..40}`.
    pub entries: Listed<String>,
    /// The names for which at least one of the hosts suffers the effect.
    pub names: Listed<String>,
    /// The longest time for which a host lacked a name, in nanoseconds. This is a lower bound, because
    /// only lookups reveal it. For [`NameEffect::Slower`], it is the duration of the slowest lookup.
    pub duration_ns: u64,
}

/// The effects of a failure on the lookups of a name, the worst first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NameEffect {
    /// The name is not found, or leads to another address, until the end of the run.
    Lost,
    /// The name is lost for a while.
    Interrupted,
    /// Lookups succeed, but take at least a second longer.
    Slower,
}

/// An interruption of a service other than name resolution.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ServiceLoss {
    /// The state of the service; see [`Interruptions::title`].
    pub title: String,
    /// The downtime that the failure adds, in nanoseconds, but no more than the longest interruption.
    pub duration_ns: u64,
    /// Whether the service is still down at the end of the run.
    pub is_lower_bound: bool,
}

impl SinglePoint {
    /// Compares the run `failed`, in which the part fails, with the run `baseline`, in which it does
    /// not. Both runs have an impact analysis that starts at the time of the failure.
    pub fn between(
        job: u64,
        (kind, name): (&str, &str),
        baseline: &RunResult,
        failed: &RunResult,
    ) -> SinglePoint {
        let impacts = baseline.impact.as_ref().zip(failed.impact.as_ref());
        let measured = impacts.filter(|(_, failed)| failed.lookups > 0);
        let services = failed
            .interruptions
            .iter()
            .filter_map(|service| service_loss(service, baseline, failed));
        let services =
            sorted_by_key(services, |loss| Reverse((loss.is_lower_bound, loss.duration_ns)));
        SinglePoint {
            job,
            kind: kind.into(),
            name: name.into(),
            lookups: measured.map(|(baseline, failed)| LookupLosses::between(baseline, failed)),
            services: services.into_iter().collect(),
            caveats: measured.map(|(_, failed)| failed.caveats.clone()).unwrap_or_default(),
        }
    }

    /// Returns a key by which a worse failure is greater. Services that stay down count most, then
    /// lost names, then interruptions, and then slow lookups. All elements are 0 if no effect was seen.
    pub fn severity(&self) -> [u64; 7] {
        let count = |of: fn(&LookupLosses) -> u64| self.lookups.as_ref().map_or(0, of);
        let longest = |effect| {
            let losses = self.lookups.iter().flat_map(|lookups| &lookups.losses.first);
            losses
                .filter(|loss| loss.effect == effect)
                .map(|loss| loss.duration_ns)
                .max()
                .unwrap_or(0)
        };
        let downtime = self.services.first.first().map_or(0, |loss| loss.duration_ns);
        [
            self.services.first.iter().filter(|loss| loss.is_lower_bound).count() as u64,
            count(|lookups| lookups.hosts_cut_off),
            count(|lookups| lookups.names_lost),
            count(|lookups| lookups.hosts_interrupted),
            longest(NameEffect::Lost).max(longest(NameEffect::Interrupted)).max(downtime),
            count(|lookups| lookups.hosts_slowed),
            longest(NameEffect::Slower),
        ]
    }

    /// Returns whether the failure had an effect on a lookup or another service.
    pub fn is_harmful(&self) -> bool {
        self.severity() != [0; 7]
    }
}

impl<T> Default for Listed<T> {
    fn default() -> Self {
        Listed { count: 0, first: Vec::new() }
    }
}

impl<T> FromIterator<T> for Listed<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut items = items.into_iter();
        let first = Vec::from_iter(items.by_ref().take(LISTED_MAX));
        Listed { count: (first.len() + items.count()) as u64, first }
    }
}

/// The hosts of one entry that suffer one effect, and the names for which they suffer it.
#[derive(Default)]
struct EntryLoss<'a> {
    hosts: SortedSet<&'a str>,
    names: SortedSet<&'a str>,
    longest_ns: u64,
}

/// The entries that suffer one effect for the same names.
#[derive(Default)]
struct SharedLoss<'a> {
    entries: Vec<&'a str>,
    hosts: u64,
    longest_ns: u64,
}

impl LookupLosses {
    fn between(baseline: &Impact, failed: &Impact) -> LookupLosses {
        let mut worst_by_host = SortedMap::new();
        let mut lost = SortedSet::new();
        let mut by_entry: SortedMap<_, EntryLoss<'_>> = SortedMap::new();
        for (pair @ (host, _), outcome) in &failed.pairs {
            let Some(own) = outcome.effect else { continue };
            let usual = baseline.pairs.get(pair).and_then(|outcome| outcome.effect);
            let Some((effect, duration_ns)) = added_effect(usual, own) else { continue };
            let need = &failed.needs[own.need];

            // The worst effect is the least in the order of `NameEffect`.
            let worst = worst_by_host.entry(host.as_str()).or_insert(effect);
            *worst = effect.min(*worst);
            if effect == NameEffect::Lost {
                lost.insert(&need.name);
            }
            let loss = by_entry.entry((effect, need.who.as_str())).or_default();
            loss.hosts.insert(host);
            loss.names.insert(&need.name);
            loss.longest_ns = loss.longest_ns.max(duration_ns);
        }

        let hosts_with =
            |effect| worst_by_host.values().filter(|&&worst| worst == effect).count() as u64;
        LookupLosses {
            is_estimated: failed.is_estimated,
            hosts_cut_off: hosts_with(NameEffect::Lost),
            hosts_interrupted: hosts_with(NameEffect::Interrupted),
            hosts_slowed: hosts_with(NameEffect::Slower),
            names_lost: lost.len() as u64,
            losses: merge_entries(by_entry).into_iter().collect(),
        }
    }
}

/// Merges the entries that suffer the same effect for the same names. The worst loss comes first.
fn merge_entries(by_entry: SortedMap<(NameEffect, &str), EntryLoss<'_>>) -> Vec<NameLoss> {
    let mut by_names: SortedMap<_, SharedLoss<'_>> = SortedMap::new();
    for ((effect, entry), loss) in by_entry {
        let shared = by_names.entry((effect, Vec::from_iter(loss.names))).or_default();
        shared.entries.push(entry);
        shared.hosts += loss.hosts.len() as u64;
        shared.longest_ns = shared.longest_ns.max(loss.longest_ns);
    }

    let losses = by_names.into_iter().map(|((effect, names), shared)| NameLoss {
        effect,
        hosts: shared.hosts,
        entries: shared.entries.into_iter().map(String::from).collect(),
        names: names.into_iter().map(String::from).collect(),
        duration_ns: shared.longest_ns,
    });
    sorted_by_key(losses, |loss| (loss.effect, Reverse((loss.hosts, loss.names.count))))
}

/// Returns the effect and duration by which `own` is worse than `usual`, the effect in the baseline.
fn added_effect(usual: Option<PairEffect>, own: PairEffect) -> Option<(NameEffect, u64)> {
    let kind = |effect: PairEffect| match effect.harm {
        ImpactKind::Slower => NameEffect::Slower,
        ImpactKind::Interrupted => NameEffect::Interrupted,
        _ => NameEffect::Lost,
    };
    let Some(usual) = usual.filter(|usual| kind(*usual) <= kind(own)) else {
        return Some((kind(own), own.duration_ns));
    };
    let added = own.duration_ns.saturating_sub(usual.duration_ns);
    if kind(usual) != kind(own) || added < NOTICEABLE.nanos() {
        return None;
    }
    let duration_ns = if kind(own) == NameEffect::Slower { own.duration_ns } else { added };
    Some((kind(own), duration_ns))
}

/// Returns the downtime that `service`, of the run `failed`, has in addition to that in `baseline`.
fn service_loss(
    service: &Interruptions,
    baseline: &RunResult,
    failed: &RunResult,
) -> Option<ServiceLoss> {
    let since_ns = failed.impact.as_ref().map_or(0, |impact| impact.since_ns);
    let own = Downtime::of(service, failed, since_ns);
    let usual = match baseline.interruptions.iter().find(|other| other.title == service.title) {
        Some(same) => Downtime::of(same, baseline, since_ns),
        None => Downtime::default(),
    };

    let duration_ns = own.total_ns.saturating_sub(usual.total_ns).min(own.longest_ns);
    if duration_ns < NOTICEABLE.nanos() {
        return None;
    }
    let is_lower_bound = own.unfinished > usual.unfinished;
    Some(ServiceLoss { title: service.title.clone(), duration_ns, is_lower_bound })
}

/// The downtime of a service in one run, from the time of the failure on.
#[derive(Default)]
struct Downtime {
    total_ns: u64,
    longest_ns: u64,
    /// The number of periods that last until the end of the run.
    unfinished: u64,
}

impl Downtime {
    fn of(service: &Interruptions, run: &RunResult, since_ns: u64) -> Downtime {
        let mut downtime = Downtime::default();
        for ((from, until), _) in &service.periods {
            let end = until.map_or(run.sim_time.nanos(), |until| until.0);
            let length = end.saturating_sub(from.0.max(since_ns));
            downtime.total_ns = downtime.total_ns.saturating_add(length);
            downtime.longest_ns = downtime.longest_ns.max(length);
            downtime.unfinished += u64::from(until.is_none());
        }
        downtime
    }
}
