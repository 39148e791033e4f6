//! The disputes: periods in which waiting would not bring a server the right answer.
//!
//! An entry is *disputed* while a server that was sent the right answer prefers another, or a filter
//! withholds it. The dispute lasts while that server stays wrong, even if its own record expires, because
//! a server is sent each version only once. A list is disputed as a whole while one of its members is.

use super::entries::{Answer, Entries, EntryId};
use super::registrations::{RegistrationId, Registrations, Right};
use crate::history::wins::recorder::{ServerHistory, name_at};
use std::ops::Range;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::distribution::{Distribution, WaitEnd};
use winstorm_scenario::metrics::{Dispute, Heading, Readings};
use winstorm_wire::CodePage;

metrics! {
    DISPUTE_TIME = each incident "replication.dispute_time", "Time that a name was disputed", "s",
        Less, has_two_servers, Cost,
        "The time for which a WINS server kept a wrong answer for a name although it had been sent \
         the right one, or because a filter withheld that. Two static mappings, two hosts with one \
         name and a full `<1C>` list are examples. Such a time is no part of `replication.lag`.";
}

/// The reason why a server does not have a registration.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Refusal {
    /// The server was sent the record, and has kept or since taken another.
    Declined,
    /// The server was sent the member of a list, and has a list without it.
    LeftOut,
    /// A filter has kept the record from the server.
    Withheld,
}

/// The way in which a dispute has changed.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum DisputeState {
    Undisputed,
    Began,
    Continues,
    Ended,
}

/// The disputes of a run.
#[derive(Clone, Default)]
pub(super) struct Disputes {
    /// The refusals, by registration and server. One matters only while its registration is right.
    refusals: SortedMap<(RegistrationId, usize), Refusal>,
    open: SortedMap<EntryId, OpenDispute>,
    /// The disputes that have ended, in order of their ends.
    ended: Vec<EntryDispute>,
}

#[derive(Clone)]
struct OpenDispute {
    since: SimTime,
    registration: RegistrationId,
    /// The servers that have refused the right answer since then.
    servers: SortedSet<usize>,
}

#[derive(Clone)]
struct EntryDispute {
    entry: EntryId,
    /// Ends at [`SimTime::MAX`] while the dispute is open.
    period: Range<SimTime>,
    /// The latest registration that was refused.
    registration: RegistrationId,
    servers: SortedSet<usize>,
    end: WaitEnd,
}

impl Disputes {
    /// Records that `server` has refused `registration`. [`Disputes::update`] must follow.
    pub(super) fn refuse(
        &mut self,
        registration: RegistrationId,
        server: usize,
        refusal: Refusal,
        registrations: &mut Registrations,
    ) {
        registrations[registration].is_irregular = true;
        self.refusals.insert((registration, server), refusal);
    }

    /// Records that `server` has lost its record of `entry`, and with it what it was sent.
    pub(super) fn forget(&mut self, entry: EntryId, server: usize, registrations: &Registrations) {
        for (id, _) in registrations.of(entry).filter(|(_, known)| known.is_irregular) {
            self.refusals.remove(&(id, server));
        }
    }

    /// Decides whether `entry`, whose right answer is `right`, is disputed from `now` on. A dispute that is
    /// over ends in the way `end`.
    pub(super) fn update(
        &mut self,
        entry: EntryId,
        right: Right,
        registrations: &Registrations,
        (now, end): (SimTime, WaitEnd),
    ) -> DisputeState {
        let refusing = self.refusing(entry, right, registrations);
        let Some(registration) = right.registration.filter(|_| !refusing.is_empty()) else {
            let Some(OpenDispute { since, registration, servers }) = self.open.remove(&entry)
            else {
                return DisputeState::Undisputed;
            };
            if since < now {
                self.ended.push(EntryDispute {
                    entry,
                    period: since..now,
                    registration,
                    servers,
                    end,
                });
            }
            return DisputeState::Ended;
        };
        let was_open = self.open.contains_key(&entry);
        let new = || OpenDispute { since: now, registration, servers: SortedSet::new() };
        let open = self.open.entry(entry).or_insert_with(new);
        open.registration = registration;
        open.servers.extend(refusing);
        if was_open { DisputeState::Continues } else { DisputeState::Began }
    }

    /// Returns `true` if a server refuses the right answer of `entry` now.
    pub(super) fn is_open(&self, entry: EntryId) -> bool {
        self.open.contains_key(&entry)
    }

    /// Returns the entries whose right answer a server refused just before `at`.
    pub(super) fn before(&self, at: SimTime) -> SortedSet<EntryId> {
        let mut entries = SortedSet::new();
        for (&entry, open) in &self.open {
            if open.since < at {
                entries.insert(entry);
            }
        }
        for EntryDispute { entry, period, .. } in &self.ended {
            if period.start < at && at <= period.end {
                entries.insert(*entry);
            }
        }
        entries
    }

    /// Returns the entry, the period and the refusing servers of the longest dispute up to `now`.
    pub(super) fn longest(
        &self,
        now: SimTime,
    ) -> Option<(EntryId, Range<SimTime>, &SortedSet<usize>)> {
        let ended = self.ended.iter().map(|own| (own.entry, own.period.clone(), &own.servers));
        let open = self.open.iter().map(|(&entry, own)| (entry, own.since..now, &own.servers));
        ended.chain(open).max_by_key(|(_, period, _)| period.end.since(period.start))
    }

    /// Returns `true` if a dispute ended at `at`.
    pub(super) fn has_ended_at(&self, at: SimTime) -> bool {
        self.ended.iter().any(|dispute| dispute.period.end == at)
    }

    /// Adds the metric and the list of disputes of a run that ended at `end`. The members of a list
    /// appear together, under its name.
    pub(super) fn report(
        &self,
        entries: &Entries,
        registrations: &Registrations,
        servers: &[ServerHistory],
        page: CodePage,
        end: SimTime,
        out: &mut Readings,
    ) {
        let mut all = self.ended.clone();
        for (&entry, open) in self.open.iter().filter(|(_, open)| open.since < end) {
            let servers = open.servers.clone();
            let period = open.since..SimTime::MAX;
            all.push(EntryDispute {
                entry,
                period,
                registration: open.registration,
                servers,
                end: WaitEnd::CutShort,
            });
        }
        let by_name =
            SortedMap::grouped(all.into_iter().map(|own| (entries.name_of(own.entry, page), own)));

        let mut lengths = Distribution::default();
        for (name, disputes) in by_name {
            for dispute in join_overlapping(disputes) {
                let Range { start: from, end: until } = dispute.period;
                lengths.record_wait(until.min(end).since(from), dispute.end);
                let names = dispute.servers.iter().map(|&server| servers[server].name.clone());
                out.disputes.push(Dispute {
                    name: name.clone(),
                    owner: name_at(servers, registrations[dispute.registration].owner.address()),
                    servers: names.collect(),
                    from,
                    until: (until < SimTime::MAX).then_some(until),
                });
            }
        }
        winstorm_base::sort_by_key(&mut out.disputes, |own| std::cmp::Reverse(own.length(end)));
        out.under(Heading::NAMES).extend(DISPUTE_TIME.summarize(&[], &lengths));
    }

    /// Returns the servers that refuse the right answer of `entry`.
    fn refusing(&self, entry: EntryId, right: Right, registrations: &Registrations) -> Vec<usize> {
        let mut servers = Vec::new();
        let Some(id) = right.registration else { return servers };
        let open = self.open.get(&entry).filter(|open| open.registration == id);
        for (&(_, server), &refusal) in self.refusals.range((id, 0)..=(id, usize::MAX)) {
            let held = registrations.answer(server, entry);
            let prefers_another = refusal != Refusal::Declined
                || held != Answer::NONE
                || open.is_some_and(|open| open.servers.contains(&server));
            if prefers_another && !right.answer.accepts(held) {
                servers.push(server);
            }
        }
        servers
    }
}

/// Joins those of `disputes` that overlap or touch.
fn join_overlapping(mut disputes: Vec<EntryDispute>) -> Vec<EntryDispute> {
    winstorm_base::sort_by_key(&mut disputes, |dispute| dispute.period.start);
    let mut joined: Vec<EntryDispute> = Vec::new();
    for dispute in disputes {
        let Some(last) = joined.last_mut().filter(|last| dispute.period.start <= last.period.end)
        else {
            joined.push(dispute);
            continue;
        };
        if dispute.period.end > last.period.end {
            last.period.end = dispute.period.end;
            last.end = dispute.end;
        }
        last.servers.extend(dispute.servers);
    }
    joined
}
