//! The history of the hosts: when each was up, stopped or paused, when it lost its disks, and
//! what it logged.

use std::net::Ipv4Addr;
use winstorm_base::{Limit, SimTime, SortedMap, SortedSet};
use winstorm_sim::{DiskWiped, HostEvent, HostEventKind, HostId, LogEntry, StopKind};

/// The history of the hosts of a run, apart from their protocols.
#[derive(Clone, Debug, Default)]
pub struct HostHistory {
    /// Whether any fault has begun.
    pub has_had_fault: bool,
    /// Whether any fault has been due, including one that this run leaves out. What is recorded from then
    /// on can be compared between a run and its rerun without the fault.
    pub fault_was_due: bool,
    /// The record of each host, by index.
    hosts: Vec<HostRecord>,
    /// The latest time at which each host's disks were restored from an image.
    restores: SortedMap<HostId, SimTime>,
    /// The latest time at which each host's disks were wiped.
    wipes: SortedMap<HostId, SimTime>,
    /// The outages that a later one has replaced in `hosts`, in that order.
    earlier_outages: SortedMap<HostId, Vec<HostOutage>>,
    /// The last time at which each host dropped a request because its queue was full.
    overloads: SortedMap<HostId, SimTime>,
    /// The last time at which each program stopped, by host and index.
    program_stops: SortedMap<(HostId, usize), SimTime>,
    /// The entries of all event logs, by event ID.
    logged: SortedMap<u16, LoggedEvents>,
    /// The limits that have taken effect.
    limits: SortedMap<&'static Limit, ReachedLimit>,
}

/// Where and when a [`Limit`] has taken effect.
#[derive(Clone, Debug)]
pub struct ReachedLimit {
    /// The first time at which any host reached the limit.
    pub first: SimTime,
    /// The hosts that reached the limit.
    pub hosts: SortedSet<HostId>,
}

/// The entries with one event ID in the event logs of all hosts.
#[derive(Clone, Default, Debug)]
pub struct LoggedEvents {
    /// The number of entries.
    pub count: u64,
    /// The first entry with each distinct message.
    pub samples: Vec<LogEntry>,
    /// The latest entry that concerns a peer.
    pub latest_about_peer: Option<EntryAboutPeer>,
}

/// An entry of an event log that concerns another host.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct EntryAboutPeer {
    /// The time of the entry.
    pub at: SimTime,
    /// The host that logged the entry.
    pub host: HostId,
    /// The address of the other host.
    pub peer: Ipv4Addr,
}

/// A period in which a host that had been up was stopped or paused.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct HostOutage {
    /// The time at which the host stopped or was paused.
    pub from: SimTime,
    /// The time at which the host was running again, or `None` if the outage continues.
    pub until: Option<SimTime>,
    /// The way in which the host stopped, or `None` if it was paused.
    pub stop: Option<StopKind>,
}

/// The part of the history that every host has. A scenario may have a million hosts, so
/// [`SimTime::MAX`] stands for "never", which halves the size.
#[derive(Copy, Clone, Debug)]
struct HostRecord {
    first_up: SimTime,
    /// The start of the latest outage.
    outage_from: SimTime,
    outage_until: SimTime,
    stop: Option<StopKind>,
}

impl HostHistory {
    /// Creates the history of `count` hosts, none of which has been up.
    pub fn new(count: usize) -> HostHistory {
        let never = SimTime::MAX;
        let record =
            HostRecord { first_up: never, outage_from: never, outage_until: never, stop: None };
        HostHistory { hosts: vec![record; count], ..HostHistory::default() }
    }

    /// Records a host event.
    #[inline]
    pub fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>) {
        match kind {
            HostEventKind::Up | HostEventKind::Paused(false) => {
                let record = &mut self.hosts[host.index()];
                record.first_up = record.first_up.min(at);
                record.outage_until = record.outage_until.min(at);
            }
            HostEventKind::Down(how) => self.begin_outage(host, at, Some(how)),
            HostEventKind::Paused(true) => self.begin_outage(host, at, None),
            HostEventKind::QueueFull => _ = self.overloads.insert(host, at),
            HostEventKind::LimitReached(limit) => {
                let first = ReachedLimit { first: at, hosts: SortedSet::new() };
                self.limits.entry(limit).or_insert(first).hosts.insert(host);
            }
            HostEventKind::Program { program, runs: false } => {
                self.program_stops.insert((host, program.into()), at);
            }
            HostEventKind::Logged(entry) => self.add_log_entry(host, at, entry),
            HostEventKind::Protocol(..) if kind.disk_lost_since().is_some() => {
                if kind.protocol_event::<DiskWiped>().is_some() {
                    self.wipes.insert(host, at);
                } else {
                    self.restores.insert(host, at);
                }
            }
            _ => {}
        }
    }

    /// Returns the time at which `host` first came up, or `None` if it has never been up.
    pub fn first_up(&self, host: HostId) -> Option<SimTime> {
        unless_never(self.hosts[host.index()].first_up)
    }

    /// Returns `true` if `host` has booted and has not stopped since. It may be paused.
    pub fn is_up(&self, host: HostId) -> bool {
        let is_stopped = |outage: HostOutage| outage.until.is_none() && outage.stop.is_some();
        self.first_up(host).is_some() && !self.latest_outage(host).is_some_and(is_stopped)
    }

    /// Returns the latest period in which `host` was stopped or paused, if it has had one.
    pub fn latest_outage(&self, host: HostId) -> Option<HostOutage> {
        let record = &self.hosts[host.index()];
        let from = unless_never(record.outage_from)?;
        Some(HostOutage { from, until: unless_never(record.outage_until), stop: record.stop })
    }

    /// Like [`HostHistory::latest_outage`], but ignores pauses.
    pub fn latest_stop(&self, host: HostId) -> Option<HostOutage> {
        self.outages_of(host).find(|outage| outage.stop.is_some())
    }

    /// Returns the outages of `host`, the latest first. Each lasts until the host ran again, so a pause that
    /// a crash has ended overlaps the outage of that crash.
    pub fn outages_of(&self, host: HostId) -> impl Iterator<Item = HostOutage> {
        let earlier = self.earlier_outages.get(&host).into_iter().flatten().rev();
        let all = self.latest_outage(host).into_iter().chain(earlier.copied());
        let mut next_start = None;
        all.map(move |outage| {
            next_start = outage.until.or(next_start);
            HostOutage { until: next_start, ..outage }
        })
    }

    /// Returns the latest outage of `host` that includes some time from `since` to `until`.
    pub fn outage_within(
        &self,
        host: HostId,
        (since, until): (SimTime, SimTime),
    ) -> Option<HostOutage> {
        self.outages_of(host)
            .find(|outage| outage.from <= until && outage.until.is_none_or(|end| since < end))
    }

    /// Returns the latest time at which the local disks of `host` were wiped.
    pub fn latest_wipe(&self, host: HostId) -> Option<SimTime> {
        self.wipes.get(&host).copied()
    }

    /// Returns the latest time at which the local disks of `host` were restored from an image.
    pub fn latest_restore(&self, host: HostId) -> Option<SimTime> {
        self.restores.get(&host).copied()
    }

    /// Returns the latest time at which the local disks of `host` were wiped or restored from an image.
    pub fn latest_disk_loss(&self, host: HostId) -> Option<SimTime> {
        self.latest_wipe(host).max(self.latest_restore(host))
    }

    /// Returns the last time at which `host` dropped a request because its queue was full.
    pub fn latest_overload(&self, host: HostId) -> Option<SimTime> {
        self.overloads.get(&host).copied()
    }

    /// Returns the last time at which the program with this index stopped on `host`.
    pub fn latest_program_stop(&self, host: HostId, program: usize) -> Option<SimTime> {
        self.program_stops.get(&(host, program)).copied()
    }

    /// Iterates over the event IDs that any host has logged, in ascending order.
    pub fn logged_events(&self) -> impl Iterator<Item = (u16, &LoggedEvents)> {
        self.logged.iter().map(|(&id, logged)| (id, logged))
    }

    /// Iterates over the limits that have taken effect on any host.
    pub fn reached_limits(&self) -> impl Iterator<Item = (&'static Limit, &ReachedLimit)> {
        self.limits.iter().map(|(&limit, reached)| (limit, reached))
    }

    fn add_log_entry(&mut self, host: HostId, at: SimTime, entry: LogEntry) {
        let logged = self.logged.entry(entry.id).or_default();
        logged.count += 1;
        if logged.samples.iter().all(|known| known.message != entry.message) {
            logged.samples.push(entry);
        }
        if let Some(peer) = entry.peer {
            logged.latest_about_peer = Some(EntryAboutPeer { at, host, peer });
        }
    }

    fn begin_outage(&mut self, host: HostId, at: SimTime, stop: Option<StopKind>) {
        if let Some(previous) = self.latest_outage(host) {
            self.earlier_outages.entry(host).or_default().push(previous);
        }
        let record = &mut self.hosts[host.index()];
        *record = HostRecord { outage_from: at, outage_until: SimTime::MAX, stop, ..*record };
    }
}

fn unless_never(time: SimTime) -> Option<SimTime> {
    (time != SimTime::MAX).then_some(time)
}
