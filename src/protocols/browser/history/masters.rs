//! The masters of one electorate over time, and its elections.

use crate::host::events::BrowserId;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::distribution::{Distribution, Period, WaitEnd};
use winstorm_sim::HostId;

/// The silence after which an election counts as over. No candidate waits more than three seconds
/// between frames (MS-BRWS 3.3.5.8).
const ELECTION_GAP: SimDuration = SimDuration::from_secs(5);

#[derive(Clone, Default, Debug)]
pub(crate) struct Mastership {
    /// The number of members of the electorate (the hosts that elect one master browser). Only
    /// running hosts count, once per adapter.
    pub members: u32,
    /// The masters that are neither paused nor isolated.
    pub masters: SortedSet<BrowserId>,
    /// The running hosts that consider themselves master, whether or not they are isolated.
    pub claimants: SortedSet<BrowserId>,
    /// The intervals in which hosts that take part in this election were running, but none of them
    /// was master.
    pub vacant: Intervals,
    /// The intervals in which the electorate had several masters.
    pub contested: Intervals,
    /// The time intervals in which each host was master. The hosts are listed in the order in which
    /// they first became master.
    pub terms: Vec<(HostId, Intervals)>,
    /// The ends of the vacancies that lasted until the last member went down.
    desertions: SortedSet<SimTime>,
    /// The ends of the contests that lasted until a master went down.
    departures: SortedSet<SimTime>,
    electing_until: SimTime,
}

/// A sequence of time intervals, the last of which may still be open.
#[derive(Clone, Default, Debug)]
pub(crate) struct Intervals(pub Vec<Period>);

impl Intervals {
    fn is_open(&self) -> bool {
        matches!(self.0.last(), Some((_, None)))
    }

    /// Adds the lengths to `out`, for a run that ended at `end`. Those that ended at a time in `cut_short`
    /// were cut short.
    fn measure(&self, cut_short: &SortedSet<SimTime>, end: SimTime, out: &mut Distribution) {
        for &period @ (_, until) in &self.0 {
            let is_cut_short = until.is_some_and(|until| cut_short.contains(&until));
            out.record_period_as(period, WaitEnd::fulfilled_if(!is_cut_short), end);
        }
    }

    fn set(&mut self, at: SimTime, is_open: bool) {
        if let Some((from, until @ None)) = self.0.last_mut() {
            if is_open {
                return;
            }
            // An interval of no length is not kept.
            if *from == at {
                self.0.pop();
            } else {
                *until = Some(at);
            }
        } else if is_open {
            self.0.push((at, None));
        }
    }

    /// Returns a step series that is 1 during each interval and 0 otherwise.
    pub(crate) fn points(&self) -> Vec<(f64, f64)> {
        let mut points = Vec::new();
        for &(from, until) in &self.0 {
            points.push((from.as_secs_f64(), 1.0));
            if let Some(until) = until {
                points.push((until.as_secs_f64(), 0.0));
            }
        }
        points
    }
}

impl Mastership {
    /// Records that the browser `id` is or is not a master from time `at` onwards. The caller must
    /// update `self.members` first.
    pub(super) fn set(&mut self, at: SimTime, id: BrowserId, is_master: bool, is_running: bool) {
        let (host, _) = id;
        let has_changed =
            if is_master { self.masters.insert(id) } else { self.masters.remove(&id) };
        if has_changed {
            // The term of a host lasts while any of its adapters is master.
            let is_in_office = self.masters.iter().any(|&(master, _)| master == host);
            self.terms_of(host).set(at, is_in_office);
        }
        if self.members == 0 && self.vacant.is_open() {
            self.desertions.insert(at);
        }
        self.vacant.set(at, self.members > 0 && self.masters.is_empty());
        self.contested.set(at, self.masters.len() > 1);
        // A master that shuts down resigns a moment before it is gone.
        if !is_running
            && let Some(&(_, Some(until))) = self.contested.0.last()
            && at.since(until) < ELECTION_GAP
            && self.former_master() == Some((host, until))
        {
            self.departures.insert(until);
        }
    }

    /// Adds the times without a master to `out`, for a run that ended at `end`.
    pub(super) fn measure_vacancies(&self, end: SimTime, out: &mut Distribution) {
        self.vacant.measure(&self.desertions, end, out);
    }

    /// Adds the times with several masters to `out`, for a run that ended at `end`.
    pub(super) fn measure_contests(&self, end: SimTime, out: &mut Distribution) {
        self.contested.measure(&self.departures, end, out);
    }

    /// Returns the terms of `host`, which is added to the list if it has had none.
    fn terms_of(&mut self, host: HostId) -> &mut Intervals {
        let known = self.terms.iter().position(|&(master, _)| master == host);
        let index = known.unwrap_or(self.terms.len());
        if known.is_none() {
            self.terms.push((host, Intervals::default()));
        }
        let (_, terms) = &mut self.terms[index];
        terms
    }

    /// Returns the host whose term as master ended last, and the end of that term.
    pub(crate) fn former_master(&self) -> Option<(HostId, SimTime)> {
        let ends = self.terms.iter().filter_map(|(host, terms)| {
            let &(_, until) = terms.0.last()?;
            Some((*host, until?))
        });
        ends.max_by_key(|&(_, end)| end)
    }

    pub(crate) fn has_had_members(&self) -> bool {
        !self.vacant.0.is_empty() || !self.terms.is_empty()
    }

    /// Records election activity. Returns `true` if it starts a new election.
    pub(super) fn record_election_activity(&mut self, at: SimTime) -> bool {
        let is_new = self.electing_until <= at;
        self.electing_until = at + ELECTION_GAP;
        is_new
    }

    /// Returns whether an election is in progress, or the members do not have exactly one master.
    pub(super) fn is_unsettled(&self, now: SimTime) -> bool {
        now < self.electing_until || self.members > 0 && self.claimants.len() != 1
    }
}
