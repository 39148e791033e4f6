//! Derives points from the messages and disk writes of a run.

use super::classes::{Actor, Circumstance, ClassKey, Classes, Sample};
use super::lineage::Lineage;
use super::outages::{actors, can_fail};
use super::point::{INCOMPLETE, Message, Part, Point, PointFault, equipment};
use crate::recording::observers::{EventMonitor, RunObservers};
use crate::recording::wire_watch::{SentMessage, WireEvent, WireWatch};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_sim::disk::DiskWrite;
use winstorm_sim::net::Carrier;
use winstorm_sim::trace::Dispatched;
use winstorm_sim::{HostId, World, kind};

/// The maximum number of instants with activity that are remembered of a baseline, and of
/// candidates for a second fault. Later ones are ignored.
const REMEMBERED_MAX: usize = 1 << 20;

/// How long a cluster's disk, cable or network fails after an event. This is too short for the
/// heartbeats to notice, and long enough to spoil the operation in progress.
const GLITCH: SimDuration = SimDuration::from_secs(5);

/// The points that a [`Recorder`] collects.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Scope {
    /// All points.
    All,
    /// The disk writes during the scenario's own faults.
    WritesDuringFaults,
    /// The candidates for a second fault, after a first fault at this time.
    After(SimTime),
}

/// Watches a run and collects its points.
pub(super) struct Recorder {
    wire: Option<WireWatch>,
    deriver: Deriver,
    /// The number of lookups so far, and the number of successful outcomes.
    counts: (u64, u64),
    pub classes: Classes,
    /// The times of the lookups.
    pub lookups: Sample<SimTime>,
    /// The times at which a host sent or wrote anything, in order.
    pub instants: Vec<SimTime>,
    /// The time at which the last host was first powered on.
    pub last_boot: SimTime,
    scope: Scope,
    /// The number of the scenario's faults that have begun and not ended.
    active_faults: u32,
    lineage: Lineage,
    /// The points with their classes and the numbers of their events in `lineage`.
    candidates: Vec<(ClassKey, Point, u32)>,
}

/// The history that determines the points of the next message or write.
struct Deriver {
    plan: Arc<Plan>,
    actors: Vec<Actor>,
    kinds: SortedSet<&'static str>,
    /// For each selection that a trigger can make, the latest message and its time.
    latest: SortedMap<(Option<HostId>, Option<&'static str>), (Message, SimTime)>,
    /// The latest message with each identification, and its time.
    in_flight: SortedMap<u16, (Message, SimTime)>,
    writes: SortedMap<(HostId, &'static str), u32>,
    hosts: SortedMap<HostId, HostHistory>,
    /// The time of the latest point of each link and router.
    carriers: SortedMap<Carrier, SimTime>,
    phase: u32,
    /// The number of items of [`equipment`].
    equipment: usize,
    /// The duration of a pause.
    outage: SimDuration,
    /// The number of entries in the timeline so far, and the time of the latest.
    noted: (usize, SimTime),
    /// The points of the current event.
    points: Vec<(ClassKey, Point, [Circumstance; 3])>,
}

#[derive(Default)]
struct HostHistory {
    /// The time and kind of the latest message.
    sent: Option<(SimTime, Option<&'static str>)>,
    /// The time at which the latest write completes.
    writes_until: SimTime,
}

impl Recorder {
    /// Creates a recorder. If `is_exhaustive`, it keeps every point instead of a sample of each class.
    pub(super) fn new(
        plan: Arc<Plan>,
        is_exhaustive: bool,
        outage: SimDuration,
        scope: Scope,
    ) -> Recorder {
        let kinds =
            plan.plugins.iter().flat_map(|it| it.reporting.packets.kinds).copied().collect();
        let (latest, in_flight, writes, hosts, carriers, phase, points) = Default::default();
        let actors = actors(&plan);
        Recorder {
            wire: None,
            deriver: Deriver {
                equipment: equipment(&plan).len(),
                outage,
                noted: (0, SimTime::MAX),
                plan,
                actors,
                kinds,
                latest,
                in_flight,
                writes,
                hosts,
                carriers,
                phase,
                points,
            },
            counts: (0, 0),
            classes: Classes::new(is_exhaustive),
            lookups: Sample::new(64),
            instants: Vec::new(),
            last_boot: SimTime::ZERO,
            scope,
            active_faults: 0,
            lineage: Lineage::default(),
            candidates: Vec::new(),
        }
    }

    /// Returns the points after the first fault on which a successful outcome depends, in order.
    pub(super) fn in_lineage(&self) -> impl Iterator<Item = (ClassKey, Point)> {
        let needed = self.candidates.iter().filter(|it| self.lineage.is_needed(it.2));
        needed.map(|&(key, point, _)| (key, point))
    }
}

impl EventMonitor for Recorder {
    fn begin(&mut self, world: &mut World, _: &mut RunObservers) {
        self.wire = Some(WireWatch::start(self.deriver.plan.clone(), world));
    }

    fn after_event(
        &mut self,
        dispatched: &Dispatched,
        world: &World,
        observers: &RunObservers,
    ) -> bool {
        let (now, deriver, mut has_written) = (dispatched.event.time, &mut self.deriver, false);
        let event = dispatched.event.payload & !kind::INDEX;
        deriver.phase += u32::from([kind::BEGIN, kind::END, kind::STEP].contains(&event));
        match event {
            kind::BOOT => self.last_boot = now,
            kind::BEGIN => self.active_faults += 1,
            kind::END => self.active_faults -= 1,
            _ => {}
        }
        self.wire.as_mut().expect("the run has begun").drain(world, &mut |event| match event {
            WireEvent::Sent(message) => deriver.sent(message, now),
            WireEvent::Carried(carrier, identification) => deriver.carried(carrier, identification),
            WireEvent::Written(host, kind, write) => {
                has_written = true;
                deriver.written(host, kind, &write, now);
            }
        });
        deriver.timeline_has(
            observers.timeline.notable.len(),
            HostId(dispatched.event.target.0),
            now,
        );
        let (lookups, end) =
            (&observers.histories.lookups.counts, SimTime::ZERO + deriver.plan.duration);
        let points = deriver.points.drain(..).filter(|it| it.1.begins() + SimDuration(1) < end);
        let Scope::After(after) = self.scope else {
            let (takes_all, is_during_fault) = (self.scope == Scope::All, self.active_faults > 0);
            let wanted = points.filter(|it| takes_all || is_during_fault && it.0.is_about_writes());
            for (key, point, circumstances) in wanted {
                self.classes.add(key, point, &circumstances);
                let is_activity = !matches!(key, ClassKey::Interruption(_));
                if is_activity
                    && self.instants.last() < Some(&point.at)
                    && self.instants.len() < REMEMBERED_MAX
                {
                    self.instants.push(point.at);
                }
            }
            if std::mem::replace(&mut self.counts.0, lookups.count()) < lookups.count() {
                self.lookups.push(now);
            }
            return true;
        };
        // An outcome is a correct answer, a change of a state that an expectation tests, an entry in
        // the timeline, or a disk write.
        let notable = observers.timeline.notable.len() as u64 + observers.timeline.notable_left_out;
        let outcomes = lookups.total(LookupResult::Right)
            + observers.evaluator.state_changes() as u64
            + notable;
        let is_outcome = std::mem::replace(&mut self.counts.1, outcomes) != outcomes || has_written;
        if let Some(number) = (now > after).then(|| self.lineage.add(dispatched)).flatten() {
            let room = REMEMBERED_MAX - self.candidates.len();
            let later = points.filter(|it| it.1.at > after).take(room);
            self.candidates.extend(later.map(|(key, point, _)| (key, point, number)));
            if is_outcome {
                self.lineage.mark_outcome(number);
            }
        }
        true
    }
}

impl Deriver {
    /// Adds the interruptions that follow an event on `host`, if it has added to the timeline. Most entries
    /// mark the start of something, such as a takeover.
    fn timeline_has(&mut self, entries: usize, host: HostId, now: SimTime) {
        if entries == self.noted.0 {
            return;
        }
        let (_, previous) = std::mem::replace(&mut self.noted, (entries, now));
        if previous == now || self.actors.get(host.index()) != Some(&Actor::Server(host)) {
            return;
        }
        let at = SimTime((now.0 + 1).next_multiple_of(SimDuration::from_millis(1).0));
        let actor = Circumstance::Peer(Some(Actor::Server(host)));
        let glitches = (0..self.equipment).map(|index| (Part::Equipment(index), GLITCH));
        for (part, lasts) in glitches.chain([(Part::Processor(host), self.outage)]) {
            let point = Point { at, fault: PointFault::Outage(part, Some(lasts)) };
            self.points.push((
                ClassKey::Interruption(part),
                point,
                [Circumstance::Phase(self.phase), actor, actor],
            ));
        }
    }

    fn sent(&mut self, sent: &SentMessage, now: SimTime) {
        let (host, actor) = (sent.from, self.actors[sent.from.index()]);
        let kind = self.kinds.get(sent.kind(&self.plan).as_str()).copied();
        let from = (host.index() < self.plan.host_count()).then_some(host);
        // A trigger without a sender or kind counts the messages of all senders or kinds.
        let selections = SortedSet::from([(from, kind), (from, None), (None, kind), (None, None)]);
        for (from, kind) in selections {
            let first = (Message { from, kind, nth: 0, preceding: 0 }, SimTime::MAX);
            let (message, at) = self.latest.entry((from, kind)).or_insert(first);
            message.nth += 1;
            message.preceding =
                if std::mem::replace(at, now) == now { message.preceding + 1 } else { 0 };
        }
        let message = self.latest[&(from, kind)].0;
        self.in_flight.insert(sent.identification, (message, now));
        let history = self.hosts.entry(host).or_default();
        let previous = history.sent.replace((now, kind));
        let circumstances = [
            Circumstance::Phase(self.phase),
            Circumstance::Message(previous.and_then(|it| it.1)),
            Circumstance::Peer(sent.to.map(|to| self.actors[to.index()])),
        ];
        let mut add = |key, fault| self.points.push((key, Point { at: now, fault }, circumstances));
        add(ClassKey::Lost(actor, kind), PointFault::Lost(message));
        // No fault can separate the messages that a host sends at one instant.
        if actor != Actor::Client && previous.is_none_or(|it| it.0 < now) {
            let key = if now < history.writes_until {
                ClassKey::SendDuringWrite
            } else {
                ClassKey::AfterSend
            };
            add(key(actor, kind), PointFault::AfterSend(host, message));
        }
    }

    fn carried(&mut self, carrier: Carrier, identification: u16) {
        let (message, at) = self.in_flight[&identification];
        if can_fail(carrier, &self.plan) && self.carriers.insert(carrier, at) != Some(at) {
            let point = Point { at, fault: PointFault::Down(carrier, message) };
            let sender = Circumstance::Peer(message.from.map(|it| self.actors[it.index()]));
            let key = ClassKey::Down(Part::Carrier(carrier), message.kind);
            self.points.push((key, point, [Circumstance::Phase(self.phase), sender, sender]));
        }
    }

    fn written(&mut self, host: HostId, kind: &'static str, write: &DiskWrite, now: SimTime) {
        let nth = self.writes.entry((host, kind)).or_default();
        *nth += 1;
        let (history, actor) = (self.hosts.entry(host).or_default(), self.actors[host.index()]);
        history.writes_until = history.writes_until.max(write.ends_during.1);
        if actor == Actor::Client {
            return;
        }
        let (phase, size) = (Circumstance::Phase(self.phase), Circumstance::Size(write.bytes));
        let mut add = |writes, (begins, ends): (SimTime, SimTime), circumstance| {
            let key = match writes {
                "lost" => ClassKey::LostWrite(actor, kind),
                _ => ClassKey::OtherWrite(actor, kind, writes),
            };
            let delay = roundest(begins.since(now).0, ends.since(now).0.saturating_sub(1));
            let fault = PointFault::DuringWrite { host, kind, nth: *nth, delay, writes };
            self.points.push((key, Point { at: now, fault }, [phase, circumstance, size]));
        };
        let previous = Circumstance::Message(history.sent.and_then(|it| it.1));
        for writes in ["lost", "kept"].into_iter().chain(write.can_tear.then_some("torn")) {
            add(writes, write.ends_during, previous);
        }
        for (index, &during) in write.incomplete_during.iter().enumerate() {
            add(INCOMPLETE, during, Circumstance::Operation(index));
        }
    }
}

/// Returns a positive duration of at most `high` nanoseconds, with few digits. The duration is at
/// least `low` nanoseconds if that is possible.
fn roundest(low: u64, high: u64) -> SimDuration {
    let rounded = [1_000_000, 1000].into_iter().map(|unit| high - high % unit).find(|it| *it > low);
    SimDuration(rounded.unwrap_or(high).max(1))
}
