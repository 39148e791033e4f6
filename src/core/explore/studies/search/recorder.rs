//! Derives points from the messages and disk writes of a run.
//!
//! After each event, the [`Deriver`] lists the points of that event, and the [`Recorder`] keeps
//! those in its [`Scope`]. A point selects its message or write by position, as in "the third query
//! of this host". The deriver must therefore count exactly as a trigger does, including the
//! messages and writes that yield no point.

use super::classes::{Circumstance, ClassKey, Classes, Sample};
use super::lineage::Lineage;
use super::point::{INCOMPLETE, Message, Point, PointFault};
use crate::run::execution::observers::{EventMonitor, RunObservers};
use crate::run::recording::wire_watch::{SentMessage, WireEvent, WireWatch, write_kind};
use crate::studies::parts::{Part, main_equipment};
use crate::studies::servers::{Actor, actors};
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

/// The maximum number of lookup times that are sampled.
const LOOKUP_SAMPLE_MAX: usize = 64;
/// The maximum number of event times that are sampled.
const EVENT_SAMPLE_MAX: usize = 1024;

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
    wire: WireWatch,
    deriver: Deriver,
    /// The number of lookups so far.
    lookup_count: u64,
    /// The number of successful outcomes so far.
    outcome_count: u64,
    pub classes: Classes,
    /// The times of the lookups.
    pub lookups: Sample<SimTime>,
    /// The times of all events.
    pub event_times: Sample<SimTime>,
    /// The times at which a host sent or wrote anything, in order.
    pub instants: Vec<SimTime>,
    /// The time at which the last host was first powered on.
    pub last_boot: SimTime,
    scope: Scope,
    /// The number of the scenario's faults that have begun and not ended.
    active_faults: u32,
    lineage: Lineage,
    candidates: Vec<Candidate>,
}

/// A point at which a second fault can be added.
struct Candidate {
    key: ClassKey,
    point: Point,
    /// The number of the point's event in the [`Lineage`].
    event: u32,
}

/// A point with the properties by which it is classified.
struct DerivedPoint {
    key: ClassKey,
    point: Point,
    circumstances: [Circumstance; 3],
}

/// A message and the time at which it was sent.
#[derive(Copy, Clone)]
struct TimedMessage {
    message: Message,
    at: SimTime,
}

/// The history that determines the points of the next message or write.
struct Deriver {
    plan: Arc<Plan>,
    actors: Vec<Actor>,
    kinds: SortedSet<&'static str>,
    /// For each selection of sender and kind that a trigger can make, the latest message.
    latest: SortedMap<(Option<HostId>, Option<&'static str>), TimedMessage>,
    /// The latest message with each identification.
    in_flight: SortedMap<u16, TimedMessage>,
    /// The number of writes so far, by host and kind.
    writes: SortedMap<(HostId, &'static str), u32>,
    hosts: SortedMap<HostId, HostHistory>,
    /// The time of the latest point of each link and router.
    carriers: SortedMap<Carrier, SimTime>,
    /// The current [`Circumstance::Phase`].
    phase: u32,
    /// The hardware that fails briefly after an entry in the timeline.
    equipment: Vec<Part>,
    /// The duration of a pause.
    outage: SimDuration,
    /// The number of entries in the timeline so far.
    timeline_entries: usize,
    /// The time of the latest entry in the timeline.
    last_entry_at: SimTime,
    /// The points of the current event.
    points: Vec<DerivedPoint>,
}

#[derive(Default)]
struct HostHistory {
    /// The time of the latest message.
    sent_at: Option<SimTime>,
    /// The kind of the latest message.
    sent_kind: Option<&'static str>,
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
            plan.plugins.iter().flat_map(|plugin| plugin.tracing.packets.kinds).copied().collect();
        let actors = actors(&plan);
        Recorder {
            wire: WireWatch::default(),
            deriver: Deriver {
                equipment: main_equipment(&plan),
                outage,
                timeline_entries: 0,
                last_entry_at: SimTime::MAX,
                plan,
                actors,
                kinds,
                latest: SortedMap::new(),
                in_flight: SortedMap::new(),
                writes: SortedMap::new(),
                hosts: SortedMap::new(),
                carriers: SortedMap::new(),
                phase: 0,
                points: Vec::new(),
            },
            lookup_count: 0,
            outcome_count: 0,
            classes: Classes::new(is_exhaustive),
            lookups: Sample::new(LOOKUP_SAMPLE_MAX),
            event_times: Sample::new(EVENT_SAMPLE_MAX),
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
        self.candidates
            .iter()
            .filter(|candidate| self.lineage.is_needed(candidate.event))
            .map(|candidate| (candidate.key, candidate.point))
    }

    /// Adds those points of the current event that are in scope to their classes.
    fn classify_points(&mut self) {
        let is_during_fault = self.active_faults > 0;
        for &DerivedPoint { key, point, circumstances } in &self.deriver.points {
            let is_wanted = self.scope == Scope::All || is_during_fault && key.is_about_writes();
            if !is_wanted {
                continue;
            }
            self.classes.add(key, point, &circumstances);

            let is_activity = !matches!(key, ClassKey::Interruption(_));
            if is_activity
                && self.instants.last() < Some(&point.at)
                && self.instants.len() < REMEMBERED_MAX
            {
                self.instants.push(point.at);
            }
        }
    }

    /// Samples the time `now` if the current event has completed a lookup.
    fn sample_lookups(&mut self, now: SimTime, observers: &RunObservers) {
        let count = observers.histories.lookups.counts.count();
        if count > self.lookup_count {
            self.lookups.push(now);
        }
        self.lookup_count = count;
    }

    /// Adds an event that follows the first fault to the lineage, and its points to the candidates.
    fn add_candidates(&mut self, dispatched: &Dispatched, first_fault: SimTime, is_outcome: bool) {
        if dispatched.event.time <= first_fault {
            return;
        }
        let Some(event) = self.lineage.add(dispatched) else { return };

        let room = REMEMBERED_MAX - self.candidates.len();
        let later = self.deriver.points.iter().filter(|derived| derived.point.at > first_fault);
        for &DerivedPoint { key, point, .. } in later.take(room) {
            self.candidates.push(Candidate { key, point, event });
        }
        if is_outcome {
            self.lineage.mark_outcome(event);
        }
    }
}

impl EventMonitor for Recorder {
    fn begin(&mut self, world: &mut World) {
        world.net.set_capture(Some(Box::new(self.wire.clone())));
    }

    fn after_event(
        &mut self,
        dispatched: &Dispatched,
        writes: &[(HostId, DiskWrite)],
        world: &World,
        observers: &RunObservers,
    ) {
        let now = dispatched.event.time;
        self.event_times.push(now);
        let deriver = &mut self.deriver;
        let event_kind = dispatched.event.payload & !kind::INDEX;
        deriver.phase += u32::from([kind::BEGIN, kind::END, kind::STEP].contains(&event_kind));
        match event_kind {
            kind::BOOT => self.last_boot = now,
            kind::BEGIN => self.active_faults += 1,
            kind::END => self.active_faults -= 1,
            _ => {}
        }

        for (host, write) in writes {
            deriver.written(*host, write_kind(&deriver.plan, write), write, now);
        }
        self.wire.drain(world, &mut |event| match event {
            WireEvent::Sent(message) => deriver.sent(message, now),
            WireEvent::Carried(carrier, identification) => deriver.carried(carrier, identification),
        });
        deriver.timeline_changed(
            observers.timeline.notable.len(),
            HostId(dispatched.event.target.0),
            now,
        );
        let end = SimTime::ZERO + deriver.plan.duration;
        deriver.points.retain(|derived| derived.point.begins() + SimDuration(1) < end);

        if let Scope::After(first_fault) = self.scope {
            let outcome_count = count_outcomes(observers);
            let is_outcome = outcome_count != self.outcome_count || !writes.is_empty();
            self.outcome_count = outcome_count;
            self.add_candidates(dispatched, first_fault, is_outcome);
        } else {
            self.classify_points();
            self.sample_lookups(now, observers);
        }
        self.deriver.points.clear();
    }
}

/// Counts the successful outcomes other than disk writes: correct answers, changes of a state that
/// an expectation tests, and entries in the timeline.
fn count_outcomes(observers: &RunObservers) -> u64 {
    let answers = observers.histories.lookups.counts.total(LookupResult::Right);
    let notable = observers.timeline.notable.len() as u64 + observers.timeline.notable_left_out;
    answers + observers.evaluator.state_changes() as u64 + notable
}

impl Deriver {
    /// Adds the interruptions that follow an event on `host`, if it has added to the timeline.
    /// Most entries mark the start of something, such as a takeover.
    fn timeline_changed(&mut self, entries: usize, host: HostId, now: SimTime) {
        if entries == self.timeline_entries {
            return;
        }
        self.timeline_entries = entries;
        let previous = std::mem::replace(&mut self.last_entry_at, now);
        if previous == now || self.actors.get(host.index()) != Some(&Actor::Server(host)) {
            return;
        }
        let at = SimTime((now.0 + 1).next_multiple_of(SimDuration::from_millis(1).0));
        let actor = Circumstance::Peer(Some(Actor::Server(host)));
        let glitches = self.equipment.clone().into_iter().map(|part| (part, GLITCH));
        for (part, lasts) in glitches.chain([(Part::Processor(host), self.outage)]) {
            let point = Point { at, fault: PointFault::Outage(part, Some(lasts)) };
            self.points.push(DerivedPoint {
                key: ClassKey::Interruption(part),
                point,
                circumstances: [Circumstance::Phase(self.phase), actor, actor],
            });
        }
    }

    /// Counts a message, and returns the position by which a trigger can select it.
    fn count_message(
        &mut self,
        from: Option<HostId>,
        kind: Option<&'static str>,
        now: SimTime,
    ) -> Message {
        // A trigger without a sender or kind counts the messages of all senders or kinds.
        let selections = SortedSet::from([(from, kind), (from, None), (None, kind), (None, None)]);
        for (from, kind) in selections {
            let message = Message { from, kind, nth: 0, preceding: 0 };
            let unsent = TimedMessage { message, at: SimTime::MAX };
            let TimedMessage { message, at } = self.latest.entry((from, kind)).or_insert(unsent);
            message.nth += 1;
            message.preceding = if *at == now { message.preceding + 1 } else { 0 };
            *at = now;
        }
        self.latest[&(from, kind)].message
    }

    /// Adds the loss of a message, and a power cut of its sender.
    fn sent(&mut self, sent: &SentMessage, now: SimTime) {
        let host = sent.from;
        let actor = self.actors[host.index()];
        let kind = self.kinds.get(sent.kind(&self.plan).as_str()).copied();
        let from = (host.index() < self.plan.host_count()).then_some(host);
        let message = self.count_message(from, kind, now);
        self.in_flight.insert(sent.identification, TimedMessage { message, at: now });

        let history = self.hosts.entry(host).or_default();
        let previous_at = history.sent_at.replace(now);
        let previous_kind = std::mem::replace(&mut history.sent_kind, kind);
        let circumstances = [
            Circumstance::Phase(self.phase),
            Circumstance::Message(previous_kind),
            Circumstance::Peer(sent.to.map(|to| self.actors[to.index()])),
        ];

        let mut add = |key, fault| {
            self.points.push(DerivedPoint { key, point: Point { at: now, fault }, circumstances });
        };
        add(ClassKey::Lost(actor, kind), PointFault::Lost(message));
        // No fault can separate the messages that a host sends at one instant.
        if actor != Actor::Client && previous_at.is_none_or(|at| at < now) {
            let key = if now < history.writes_until {
                ClassKey::SendDuringWrite
            } else {
                ClassKey::AfterSend
            };
            add(key(actor, kind), PointFault::AfterSend(host, message));
        }
    }

    /// Adds the failure of a link or router as a message is about to pass.
    fn carried(&mut self, carrier: Carrier, identification: u16) {
        let TimedMessage { message, at } = self.in_flight[&identification];
        // A brief failure of the router that a link implies would mostly repeat that of the link.
        let is_implied =
            matches!(carrier, Carrier::Router(router) if self.plan.routers[router.index()].implied);
        if !is_implied && self.carriers.insert(carrier, at) != Some(at) {
            let point = Point { at, fault: PointFault::Down(carrier, message) };
            let sender = Circumstance::Peer(message.from.map(|host| self.actors[host.index()]));
            let key = ClassKey::Down(Part::Carrier(carrier), message.kind);
            let circumstances = [Circumstance::Phase(self.phase), sender, sender];
            self.points.push(DerivedPoint { key, point, circumstances });
        }
    }

    /// Adds a power cut for each outcome that `write` can have.
    fn written(&mut self, host: HostId, kind: &'static str, write: &DiskWrite, now: SimTime) {
        let nth = self.writes.entry((host, kind)).or_default();
        *nth += 1;
        let history = self.hosts.entry(host).or_default();
        let (_, completes_at) = write.ends_during;
        history.writes_until = history.writes_until.max(completes_at);
        let actor = self.actors[host.index()];
        if actor == Actor::Client {
            return;
        }

        let phase = Circumstance::Phase(self.phase);
        let size = Circumstance::Size(write.bytes);
        let mut add = |writes, (begins, ends): (SimTime, SimTime), circumstance| {
            let key = match writes {
                "lost" => ClassKey::LostWrite(actor, kind),
                _ => ClassKey::OtherWrite(actor, kind, writes),
            };
            let delay = roundest(begins.since(now).0, ends.since(now).0.saturating_sub(1));
            let fault = PointFault::DuringWrite { host, kind, nth: *nth, delay, writes };
            let circumstances = [phase, circumstance, size];
            self.points.push(DerivedPoint { key, point: Point { at: now, fault }, circumstances });
        };

        let previous = Circumstance::Message(history.sent_kind);
        add("lost", write.ends_during, previous);
        add("kept", write.ends_during, previous);
        if write.can_tear {
            add("torn", write.ends_during, previous);
        }
        for (index, &during) in write.incomplete_during.iter().enumerate() {
            add(INCOMPLETE, during, Circumstance::Operation(index));
        }
    }
}

/// Returns a positive duration of at most `high` nanoseconds, with few digits. The duration is at
/// least `low` nanoseconds if that is possible.
fn roundest(low: u64, high: u64) -> SimDuration {
    let rounded =
        [1_000_000, 1000].into_iter().map(|unit| high - high % unit).find(|nanos| *nanos > low);
    SimDuration(rounded.unwrap_or(high).max(1))
}
