//! The history of the lookups of a run, whichever protocol answered them.

use super::episodes::Episodes;
use super::impact::ImpactHistory;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::lookups::{FAILED, Harm, Lookup, LookupCounts, LookupResult, SLOW};
use winstorm_scenario::metrics::losses::{Losses, STALE_ANSWERS};
use winstorm_scenario::metrics::{HarmKind, HarmLog, LostName};
use winstorm_scenario::{CompletedLookup, HostHistory, Occurrence, Plan};
use winstorm_sim::{HostId, World};

/// The kinds of harm to lookups that have a log, with its title.
const LOGGED: [(HarmKind, &str); 3] = [
    (HarmKind::FailedLookups, FAILED.title),
    (HarmKind::StaleAnswers, STALE_ANSWERS.title),
    (HarmKind::SlowLookups, SLOW.title),
];

/// The history of the lookups of a run.
#[derive(Clone, Default)]
pub(crate) struct LookupHistory {
    pub(crate) counts: LookupCounts,
    pub(crate) episodes: Episodes,
    /// For each of [`LOGGED`], the seconds in which such lookups began, in order and with their number.
    harmed: [Vec<(u64, u64)>; LOGGED.len()],
    /// The time that clients have lost.
    pub(crate) losses: Losses,
    /// The lookups before and after a change; `None` unless the scenario analyzes one.
    pub(crate) impact: Option<ImpactHistory>,
    /// The times that clients took to give up on a server, by the index of the fault occurrence that
    /// hit the server.
    pub(crate) detection_times: SortedMap<usize, Distribution>,
    /// The [indices](Occurrence::index) of the occurrences in which a client gave up on a server.
    pub(crate) detected: SortedSet<usize>,
    /// The number of occurrences that had begun at the latest detection.
    begun: usize,
    /// The indices of those among them that had not ended, ascending.
    active: Vec<usize>,
}

impl LookupHistory {
    pub(crate) fn new(plan: &Arc<Plan>) -> LookupHistory {
        let sites = plan.subnets.iter().map(|subnet| subnet.name.clone()).collect();
        LookupHistory {
            counts: LookupCounts::new(sites, window_of(plan.duration)),
            impact: ImpactHistory::new(plan),
            ..LookupHistory::default()
        }
    }

    /// Records a completed lookup, and returns the loss of a name that the lookup ends, if any.
    pub(crate) fn record(
        &mut self,
        completed: &CompletedLookup<'_>,
        plan: &Plan,
        hosts: &HostHistory,
        world: &World,
    ) -> Option<LostName> {
        let lookup = &completed.lookup;
        self.counts.record(lookup);
        self.log_harm(lookup);
        let ended_loss = self.episodes.record(completed);
        self.losses.record_lookup(lookup);
        if let Some(impact) = &mut self.impact
            && lookup.answer != LookupResult::ClientDown
        {
            impact.looked_up(plan, completed);
            // The target of a lookup need not be a host.
            let is_up = |host: HostId| host.index() < plan.hosts.len() && hosts.is_up(host);
            impact
                .check_addresses(completed, |host| is_up(host) && !has_routed_address(host, world));
        }
        ended_loss
    }

    /// Returns the logs of the failed, misleading and slow lookups.
    pub(crate) fn harm(&self) -> impl Iterator<Item = HarmLog> {
        let all = LOGGED.into_iter().zip(&self.harmed);
        all.map(|((kind, title), counts)| HarmLog::of_lookups(kind, title, counts))
    }

    /// Counts a harmed lookup at its start, which is the same in a rerun.
    #[inline]
    fn log_harm(&mut self, lookup: &Lookup) {
        let [failed, stale, slow] = &mut self.harmed;
        let counts = match (lookup.harm(), lookup.answer) {
            (Some(Harm::Failed), _) => failed,
            (Some(Harm::WrongAddress), _) | (_, LookupResult::Ghost) => stale,
            (Some(Harm::Slow), _) => slow,
            _ => return,
        };
        let second = lookup.started.since(SimTime::ZERO).secs();
        match counts.binary_search_by_key(&second, |&(second, _)| second) {
            Ok(place) => counts[place].1 += 1,
            Err(place) => counts.insert(place, (second, 1)),
        }
    }

    /// Records a lookup that is in progress at the end of the run, and returns whether it is
    /// overdue. See [`LookupCounts::record_unfinished`].
    pub(crate) fn record_unfinished(&mut self, so_far: &Lookup) -> bool {
        let is_overdue = self.counts.record_unfinished(so_far);
        if is_overdue {
            self.losses.record_lookup(so_far);
        }
        is_overdue
    }

    /// Records that a client has given up on the server for whose host `is_server` returns `true`.
    /// The time is charged to the latest fault on that host that is still in effect, if there is one.
    ///
    /// `occurrences` must be in order of start time, and may include those that are still to come.
    pub(crate) fn record_detection(
        &mut self,
        now: SimTime,
        is_server: &dyn Fn(HostId) -> bool,
        occurrences: &[Occurrence],
    ) {
        let begun = occurrences.partition_point(|fault| fault.from <= now);
        self.active.extend(self.begun..begun);
        self.begun = begun;
        self.active.retain(|&index| occurrences[index].until.is_none_or(|until| now <= until));

        let mut latest_first = self.active.iter().rev().map(|&index| &occurrences[index]);
        let cause = latest_first
            .find(|fault| fault.took_effect() && fault.hosts.iter().copied().any(is_server));
        if let Some(fault) = cause {
            let times = self.detection_times.entry(fault.fault.index()).or_default();
            times.record_duration(now.since(fault.from));
            self.detected.insert(fault.index);
        }
    }
}

/// Returns `true` if `host` has an address that routers serve, unlike a self-assigned one.
fn has_routed_address(host: HostId, world: &World) -> bool {
    !world.host(host).address().is_unspecified() && world.unrouted_network(host).is_none()
}

/// Returns the length of the time windows in which lookups are counted for charts. The length is a
/// round value that divides a run of length `duration` into about two hundred windows.
fn window_of(duration: SimDuration) -> SimDuration {
    const LENGTHS_S: [u64; 12] = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600];
    let wanted = duration.secs() / 200;
    let length = LENGTHS_S.iter().copied().find(|&length| length >= wanted);
    SimDuration::from_secs(length.unwrap_or(wanted.div_ceil(3600) * 3600))
}
