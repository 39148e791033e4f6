//! Measures how long the start or the stop of a server takes to reach every browse list.
//!
//! Lists are examined only when an instant is over, because a browser may open an empty list and
//! fill it in two events, between which no client can ask.

use super::absences::Absences;
use super::census::ElectorateState;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::ListUpdate;
use winstorm_scenario::metrics::distribution::{Distribution, Period, WaitEnd};

/// How long all lists must keep a new server for it to count as listed. This is the longest default
/// interval between two fetches, so every list has been replaced by then. A later loss of the entry
/// is another incident.
const STABLE_FOR: SimDuration = SimDuration::from_mins(15);

/// The shortest relapse that prolongs a delay. A browser that resumes after a pause, for example, has its
/// old list only for the milliseconds until its next fetch.
const RELAPSE_MIN: SimDuration = SimDuration::from_secs(1);

/// The direction of a [`ServerChange`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum ChangeKind {
    Start,
    Stop,
}

/// The start or stop of a server, and how far it has spread.
#[derive(Clone, Debug)]
struct ServerChange {
    server: usize,
    kind: ChangeKind,
    at: SimTime,
    /// The electorates whose lists do not reflect the change.
    behind: IndexSet,
    /// The last electorates to catch up, in order of time. There are at most
    /// [`ListUpdate::SUBNETS_MAX`], so that memory does not grow with servers times subnets.
    caught_up: Vec<(usize, SimTime)>,
    /// The way in which the last of those caught up. One that has lost its lists is cut short.
    end: WaitEnd,
    /// The latest time at which a list fell behind while all others were up to date.
    relapsed: Option<SimTime>,
}

/// The delays of all changes of one kind.
#[derive(Clone, Debug, Default)]
pub(crate) struct Delays {
    pub times: Distribution,
    pub longest: Option<Delay>,
}

/// The time that one change took to spread.
#[derive(Clone, Debug)]
pub(crate) struct Delay {
    pub server: usize,
    pub period: Period,
    length: SimDuration,
    /// The slowest electorates, fastest first, with the time at which each caught up, if it did.
    pub electorates: Vec<(usize, Option<SimTime>)>,
}

/// The changes of all servers. Servers and electorates are indices into the census.
#[derive(Clone, Debug, Default)]
pub(super) struct Propagation {
    /// The latest change of each server, if it is measured. Empty until the first one.
    latest: Vec<Option<ServerChange>>,
    /// The delays of the changes that later ones have replaced, by [`ChangeKind`].
    replaced: [Delays; 2],
    /// The instant to which `touched` belongs.
    now: SimTime,
    /// The pairs of electorate and server that must be examined when the instant is over.
    touched: Vec<(usize, usize)>,
    /// The time at which each server last started.
    starts: Vec<SimTime>,
    /// `None` until a fault has begun, because only the recovery from one needs them.
    absences: Option<Absences>,
}

impl ServerChange {
    /// Returns the time since which all lists reflect the change, or `None` if some do not.
    fn complete_since(&self) -> Option<SimTime> {
        (self.behind.len == 0).then(|| self.caught_up.last().map_or(self.at, |&(_, at)| at))
    }

    /// Returns `true` if the delay can no longer grow. The entry of a dead server prolongs the delay
    /// whenever it returns.
    fn is_final(&self, now: SimTime) -> bool {
        self.kind == ChangeKind::Start
            && self.complete_since().is_some_and(|since| now.since(since) >= STABLE_FOR)
    }

    fn catch_up(&mut self, electorate: usize, at: SimTime) {
        // Otherwise enough slower electorates remain to displace this one.
        if self.behind.len < ListUpdate::SUBNETS_MAX {
            self.caught_up.retain(|&(other, _)| other != electorate);
            if self.caught_up.len() == ListUpdate::SUBNETS_MAX {
                self.caught_up.remove(0);
            }
            self.caught_up.push((electorate, at));
        }
    }
}

impl Propagation {
    /// Moves on to the instant `at`. Call this before any list changes.
    #[inline]
    pub(super) fn advance(&mut self, at: SimTime, electorates: &[ElectorateState]) {
        if at > self.now && !self.touched.is_empty() {
            self.examine(electorates);
        }
        self.now = at;
    }

    /// Notes that the lists of `electorate` may have gained or lost `servers`.
    pub(super) fn touch(&mut self, electorate: usize, servers: impl Iterator<Item = usize>) {
        if self.latest.is_empty() && self.absences.is_none() {
            return;
        }
        for server in servers {
            if self.absences.is_some() || self.latest.get(server).is_some_and(Option::is_some) {
                self.touched.push((electorate, server));
            }
        }
    }

    /// Ends the latest change of `server`, and begins to measure one of `kind`, if given.
    /// `tracked_by` has the electorates whose lists contain or should contain the server.
    pub(super) fn replace(&mut self, server: usize, kind: Option<ChangeKind>, tracked_by: &[u32]) {
        if let Some(old) = self.latest.get_mut(server).and_then(Option::take) {
            self.record(&old, Some(self.now));
        }
        if kind != Some(ChangeKind::Stop) {
            self.starts.resize(self.starts.len().max(server + 1), SimTime::ZERO);
            self.starts[server] = self.now;
        }
        if kind.is_some() || self.absences.is_some() {
            self.touched.extend(tracked_by.iter().map(|&electorate| (electorate as usize, server)));
        }
        let Some(kind) = kind else { return };
        if self.latest.len() <= server {
            self.latest.resize(server + 1, None);
        }
        let change = ServerChange {
            server,
            kind,
            at: self.now,
            behind: IndexSet::default(),
            caught_up: Vec::new(),
            end: WaitEnd::Fulfilled,
            relapsed: None,
        };
        self.latest[server] = Some(change);
    }

    /// Begins to record the absences of servers, unless that is being done.
    #[inline]
    pub(super) fn watch_absences(&mut self, electorates: &[ElectorateState]) {
        if self.absences.is_none() {
            self.absences = Some(Absences::default());
            for (index, electorate) in electorates.iter().enumerate() {
                self.touch(index, electorate.lists.tracked());
            }
        }
    }

    /// Returns the absences up to now, including those of the current instant.
    pub(super) fn absences(mut self, electorates: &[ElectorateState]) -> Absences {
        self.watch_absences(electorates);
        self.examine(electorates);
        self.absences.expect("the absences are being watched")
    }

    /// Returns the delays of a run that ends at `end`, by [`ChangeKind`].
    pub(super) fn finish(mut self, end: SimTime, electorates: &[ElectorateState]) -> [Delays; 2] {
        self.examine(electorates);
        self.now = end;
        for change in std::mem::take(&mut self.latest).into_iter().flatten() {
            self.record(&change, None);
        }
        self.replaced
    }

    fn examine(&mut self, electorates: &[ElectorateState]) {
        for (index, server) in self.touched.drain(..) {
            let lists = &electorates[index].lists;
            if let Some(absences) = &mut self.absences {
                let is_missing = electorates[index].is_behind(server, ChangeKind::Start);
                let started = self.starts.get(server).copied().unwrap_or_default();
                if is_missing {
                    absences.begin((index, server), started, self.now);
                } else {
                    let is_listed = lists.has_any() && lists.should_have(server);
                    absences.end((index, server), WaitEnd::fulfilled_if(is_listed), self.now);
                }
            }
            let Some(Some(change)) = self.latest.get_mut(server) else { continue };
            if change.is_final(self.now) {
                continue;
            }
            let is_behind = electorates[index].is_behind(server, change.kind);
            if is_behind && change.behind.len == 0 && self.now > change.at {
                change.relapsed = Some(self.now);
            }
            let is_brief = change.relapsed.is_some_and(|since| self.now < since + RELAPSE_MIN);
            if change.behind.set(index, is_behind) && !is_behind && !is_brief {
                change.catch_up(index, self.now);
                change.end = WaitEnd::fulfilled_if(lists.has_any());
            }
        }
    }

    /// Records the delay of `change`, which the server undid at `undone`, if it did.
    fn record(&mut self, change: &ServerChange, undone: Option<SimTime>) {
        let complete = change.complete_since();
        let period = (change.at, complete.or(undone));
        let length = complete.unwrap_or(self.now).since(change.at);
        // No list had to change, as after a quick restart.
        if length.is_zero() {
            return;
        }
        let delays = &mut self.replaced[change.kind as usize];
        let end = match complete {
            Some(_) => change.end,
            // The entry of a server that has returned is no longer stale.
            None => WaitEnd::fulfilled_if(change.kind == ChangeKind::Stop),
        };
        delays.times.record_period_as(period, end, self.now);
        if delays.longest.as_ref().is_some_and(|longest| longest.length >= length) {
            return;
        }

        let behind = change.behind.to_vec();
        let mut electorates = Vec::new();
        for &(index, at) in &change.caught_up {
            if !behind.contains(&index) {
                electorates.push((index, Some(at)));
            }
        }
        electorates.extend(behind.into_iter().map(|index| (index, None)));
        electorates.drain(..electorates.len().saturating_sub(ListUpdate::SUBNETS_MAX));
        delays.longest = Some(Delay { server: change.server, period, length, electorates });
    }
}

/// A bit set that stores only the words that it has used. A server of a domain concerns hundreds of
/// electorates, and one of a workgroup a single electorate among thousands.
#[derive(Clone, Debug, Default)]
pub(super) struct IndexSet {
    /// Words of 64 bits, each with the index of its lowest bit, in order.
    words: Vec<(usize, u64)>,
    len: usize,
}

impl IndexSet {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Adds or removes `index`, and returns whether the set has changed.
    #[inline]
    pub(super) fn set(&mut self, index: usize, is_member: bool) -> bool {
        let (first, bit) = (index - index % 64, 1 << (index % 64));
        let found = self.words.binary_search_by_key(&first, |&(first, _)| first);
        let (Ok(place) | Err(place)) = found;
        if found.is_err() {
            self.words.insert(place, (first, 0));
        }
        let (_, word) = &mut self.words[place];
        let changes = (*word & bit != 0) != is_member;
        if changes {
            *word ^= bit;
            self.len = if is_member { self.len + 1 } else { self.len - 1 };
        }
        changes
    }

    fn to_vec(&self) -> Vec<usize> {
        let mut indices = Vec::new();
        for &(first, word) in &self.words {
            indices.extend((0..64).filter(|bit| word >> bit & 1 == 1).map(|bit| first + bit));
        }
        indices
    }
}
