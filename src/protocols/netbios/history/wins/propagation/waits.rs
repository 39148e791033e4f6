//! The changes of the right answers, and the periods in which each server was behind them.
//!
//! A server has *caught up* with a moment once it holds an answer that was right then or later. It is
//! therefore *behind* all changes of an entry that follow the last one which accepts its answer. That
//! needs no state of its own, except after a *setback*, in which a server loses or gives up a newer answer.
//!
//! Each change that a server is behind is one wait of the replication lag. The convergence time needs only
//! the oldest, as a [`Lack`].

use super::entries::{Answer, EntryId};
use super::lag::{LagWait, ReplicationLag};
use crate::machines::wins::Owner;
use std::ops::Range;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::distribution::WaitEnd;

/// The number of a change, counted from 1. A later change has a higher number.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) struct ChangeId(u32);

/// The waits of a run.
#[derive(Clone)]
pub(super) struct Waits {
    changes: Vec<Change>,
    entries: Vec<EntryChanges>,
    servers: Vec<Server>,
    /// The members of lists that have been disputed, including those that joined afterward.
    in_disputed_lists: SortedSet<EntryId>,
    pub(super) lag: ReplicationLag,
    /// Whether to keep each lack. The convergence time needs only the oldest of those that end together.
    pub(super) keeps_each_lack: bool,
}

/// A period in which a server's answer for an entry was older than the moment `since`.
#[derive(Clone)]
pub(crate) struct Lack {
    pub(crate) entry: EntryId,
    /// The time of the oldest change that the server was behind.
    pub(crate) since: SimTime,
    /// Begins at `since` or with a later setback. Ends at [`SimTime::MAX`] while the server is behind.
    pub(crate) period: Range<SimTime>,
    pub(crate) end: WaitEnd,
}

#[derive(Copy, Clone)]
struct Change {
    at: SimTime,
    entry: EntryId,
    /// The right answer from then on.
    right: Answer,
    /// The server from which that answer spreads.
    owner: Owner,
    previous: ChangeId,
}

#[derive(Copy, Clone, Default)]
struct EntryChanges {
    latest: ChangeId,
    /// The latest change whose lag a dispute has ended. So it has that of all before it.
    disputed: ChangeId,
}

#[derive(Clone)]
struct Server {
    /// [`SimTime::MAX`] until the server has started.
    first_start: SimTime,
    setbacks: SortedMap<EntryId, Setback>,
    /// The oldest change of each ordinary lack that an arrival has ended, in order.
    obtained: Vec<ChangeId>,
    /// Each time at which `obtained` grew, with its length afterward.
    arrivals: Vec<(SimTime, usize)>,
    /// All other lacks that have ended.
    other_lacks: Vec<Lack>,
}

#[derive(Copy, Clone)]
struct Setback {
    /// The time since which the server has had the older answer.
    at: SimTime,
    /// The oldest change that has a wait. The server had already caught up with those before it.
    awaited: ChangeId,
    /// The time at which the wait for `awaited` began.
    awaited_since: SimTime,
}

impl ChangeId {
    const NONE: ChangeId = ChangeId(0);
    /// The place of a server that is behind no change.
    pub(super) const CAUGHT_UP: ChangeId = ChangeId(u32::MAX);
}

impl Waits {
    pub(super) fn new(server_count: usize) -> Waits {
        let server = Server {
            first_start: SimTime::MAX,
            setbacks: SortedMap::new(),
            obtained: Vec::new(),
            arrivals: Vec::new(),
            other_lacks: Vec::new(),
        };
        Waits {
            changes: Vec::new(),
            entries: Vec::new(),
            servers: vec![server; server_count],
            in_disputed_lists: SortedSet::new(),
            lag: ReplicationLag::default(),
            keeps_each_lack: false,
        }
    }

    /// Records that `server` has started for the first time. None of its waits begins earlier.
    pub(super) fn on_first_start(&mut self, server: usize, now: SimTime) {
        self.servers[server].first_start = now;
    }

    /// Returns the right answer of `entry`, as of its latest change.
    #[inline]
    pub(super) fn right(&self, entry: EntryId) -> Answer {
        self.changes_of(entry).next().map_or(Answer::NONE, |(_, change)| change.right)
    }

    /// Returns the owner of the latest change of `entry`, which must have one.
    pub(super) fn owner(&self, entry: EntryId) -> Owner {
        self.get(self.entry(entry).latest).owner
    }

    /// Returns the time, the right answer and the owner of the latest change of `entry` up to `at`.
    pub(super) fn change_by(
        &self,
        entry: EntryId,
        at: SimTime,
    ) -> Option<(SimTime, Answer, Owner)> {
        let (_, change) = self.changes_of(entry).find(|(_, change)| change.at <= at)?;
        Some((change.at, change.right, change.owner))
    }

    /// Returns `true` if `entry` is or has been disputed.
    #[inline]
    pub(super) fn was_disputed(&self, entry: EntryId) -> bool {
        self.entry(entry).disputed != ChangeId::NONE
    }

    /// Returns `true` if a convergence time may ignore `entry`, whose lacks thus cannot stand for others.
    #[inline]
    pub(super) fn may_be_ignored(&self, entry: EntryId) -> bool {
        self.was_disputed(entry) || self.in_disputed_lists.contains(&entry)
    }

    /// Returns the oldest change of `entry` that a server with the answer `held` is behind.
    #[inline]
    pub(super) fn oldest_missed(&self, entry: EntryId, held: Answer) -> ChangeId {
        let mut oldest = ChangeId::CAUGHT_UP;
        for (id, change) in self.changes_of(entry) {
            if change.right.accepts(held) {
                break;
            }
            oldest = id;
        }
        oldest
    }

    /// Records that `right`, which `owner` has, is the right answer of `entry` from `at` on.
    pub(super) fn change(
        &mut self,
        entry: EntryId,
        right: Answer,
        owner: Owner,
        at: SimTime,
    ) -> ChangeId {
        let previous = self.entry(entry).latest;
        self.changes.push(Change { at, entry, right, owner, previous });
        let id = ChangeId(self.changes.len().try_into().expect("no memory holds so many changes"));
        if self.entries.len() <= entry.index() {
            self.entries.resize(entry.index() + 1, EntryChanges::default());
        }
        self.entries[entry.index()].latest = id;
        id
    }

    /// Ends the lag of all changes that `entry` has had so far, without recording it.
    pub(super) fn mark_disputed(&mut self, entry: EntryId) {
        if let Some(changes) = self.entries.get_mut(entry.index()) {
            changes.disputed = changes.latest;
        }
    }

    /// Records that another member of the list of `entry` is or has been disputed.
    pub(super) fn mark_in_disputed_list(&mut self, entry: EntryId) {
        self.in_disputed_lists.insert(entry);
    }

    /// Records that `server` ceases at `at` to be behind the changes `missed` of an entry.
    #[inline]
    pub(super) fn catch_up(
        &mut self,
        server: usize,
        missed: Range<ChangeId>,
        at: SimTime,
        end: WaitEnd,
    ) {
        self.record_lag(server, missed.clone(), at, end);
        self.record_lack(server, missed.start, at, end);
        if missed.end == ChangeId::CAUGHT_UP && !self.servers[server].setbacks.is_empty() {
            let entry = self.get(missed.start).entry;
            self.servers[server].setbacks.remove(&entry);
        }
    }

    /// Records that `server`, whose oldest missed change of `entry` was `missed`, has had an older answer
    /// since `at`.
    pub(super) fn set_back(
        &mut self,
        server: usize,
        entry: EntryId,
        missed: ChangeId,
        at: SimTime,
    ) {
        let is_behind = missed != ChangeId::CAUGHT_UP && self.get(missed).at <= at;
        let setback = if is_behind {
            self.record_lack(server, missed, at, WaitEnd::CutShort);
            // The waits that are under way go on, and a new one could not outlast them.
            match self.servers[server].setbacks.get(&entry) {
                Some(&earlier) if earlier.awaited >= missed => Setback { at, ..earlier },
                _ => Setback { at, awaited: missed, awaited_since: self.get(missed).at },
            }
        } else {
            let had = self.changes_of(entry).find(|&(id, _)| id < missed);
            let (awaited, change) = had.expect("a server that is set back has had a change");
            let at = at.max(change.at);
            Setback { at, awaited, awaited_since: at }
        };
        self.servers[server].setbacks.insert(entry, setback);
    }

    /// Records the lag of the changes `missed` of an entry, for which `server` has waited until `until`.
    #[inline]
    pub(super) fn record_lag(
        &mut self,
        server: usize,
        missed: Range<ChangeId>,
        until: SimTime,
        end: WaitEnd,
    ) {
        let entry = self.get(missed.start).entry;
        let EntryChanges { latest, disputed } = self.entry(entry);
        let first_start = self.servers[server].first_start;
        let setback = self.servers[server].setbacks.get(&entry).copied();
        let oldest = missed.start.max(setback.map_or(ChangeId::NONE, |own| own.awaited));
        let mut id = latest;
        while id >= oldest && id > disputed {
            let change = *self.get(id);
            let since = match setback {
                Some(setback) if setback.awaited == id => setback.awaited_since,
                _ => change.at,
            };
            let period = since.max(first_start)..until;
            if id < missed.end && !period.is_empty() {
                self.lag.record(change.owner, LagWait { server, entry, period, end });
            }
            // A new server has one wait for all that happened before it started.
            if id < missed.end && since <= first_start {
                break;
            }
            id = change.previous;
        }
    }

    /// Returns the lack of `server`, whose oldest missed change of an entry is `missed`, if it ended at
    /// `until`.
    #[inline]
    pub(super) fn lack(
        &self,
        server: usize,
        missed: ChangeId,
        until: SimTime,
        end: WaitEnd,
    ) -> Lack {
        let Change { at: since, entry, .. } = *self.get(missed);
        let setback = self.servers[server].setbacks.get(&entry);
        let from = setback.map_or(since, |setback| setback.at.max(since));
        Lack { entry, since, period: from..until, end }
    }

    /// Returns the lacks of `server` that ended after `after`.
    pub(super) fn past_lacks(&self, server: usize, after: SimTime) -> impl Iterator<Item = Lack> {
        let Server { obtained, arrivals, other_lacks, .. } = &self.servers[server];
        let first = arrivals.partition_point(|&(at, _)| at <= after);
        let ordinary = (first..arrivals.len()).flat_map(move |index| {
            let start = index.checked_sub(1).map_or(0, |previous| arrivals[previous].1);
            let (at, end) = arrivals[index];
            obtained[start..end].iter().map(move |&id| {
                let Change { at: since, entry, .. } = *self.get(id);
                Lack { entry, since, period: since..at, end: WaitEnd::Fulfilled }
            })
        });
        ordinary.chain(other_lacks.iter().filter(move |lack| lack.period.end > after).cloned())
    }

    #[inline]
    fn record_lack(&mut self, server: usize, missed: ChangeId, at: SimTime, end: WaitEnd) {
        let lack = self.lack(server, missed, at, end);
        if lack.period.is_empty() {
            return;
        }
        let is_ordinary = end == WaitEnd::Fulfilled
            && lack.period.start == lack.since
            && !self.may_be_ignored(lack.entry);
        let server = &mut self.servers[server];
        if !is_ordinary {
            return server.other_lacks.push(lack);
        }
        match (server.arrivals.last_mut(), server.obtained.last_mut()) {
            (Some((last, _)), Some(oldest)) if *last == at && !self.keeps_each_lack => {
                *oldest = missed.min(*oldest);
            }
            (Some((last, count)), _) if *last == at => {
                server.obtained.push(missed);
                *count += 1;
            }
            _ => {
                server.obtained.push(missed);
                server.arrivals.push((at, server.obtained.len()));
            }
        }
    }

    #[inline]
    fn entry(&self, entry: EntryId) -> EntryChanges {
        self.entries.get(entry.index()).copied().unwrap_or_default()
    }

    /// Returns the changes of `entry`, the latest first.
    #[inline]
    fn changes_of(&self, entry: EntryId) -> impl Iterator<Item = (ChangeId, &Change)> {
        let get = |id: ChangeId| Some((id, self.changes.get((id.0 as usize).checked_sub(1)?)?));
        std::iter::successors(get(self.entry(entry).latest), move |(_, later)| get(later.previous))
    }

    #[inline]
    fn get(&self, id: ChangeId) -> &Change {
        &self.changes[id.0 as usize - 1]
    }
}
