//! A causal trace of a run: every action as text, linked to the message that triggered it.
//!
//! A message is one action, recorded when it is sent; its receipt or loss is added to that action
//! later. The actions must stay in order of time, because they are searched by bisection. Code that
//! removes actions must call [`CausalTrace::reindex`], because messages are found by their index.

use crate::run::recording::formatting::describe_packet;
use crate::run::recording::tracer::{Timetable, TraceLine, Tracer};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{ActorId, SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::{
    Excerpt, Incident, IncidentKind, MessageDelivery, PacketDescription,
};
use winstorm_scenario::{Plan, StepRef};
use winstorm_sim::kind;
use winstorm_sim::net::PacketEvent;

/// The number of object names that take about as much memory as the rest of an action.
const NAMES_PER_ACTION: usize = 8;

/// A fault occurrence or step that can be disabled to test whether it caused a failure.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Suspect {
    /// A fault occurrence, by its index in the run.
    Fault(usize),
    Step(StepRef),
}

/// An entry in a causal trace: an incident, or the sending of a message.
#[derive(Clone, Debug)]
pub(super) struct TracedAction {
    /// The record of what happened. If the action is the sending of a message, the record's
    /// description is a noun phrase such as `a query for FILES<20>`.
    pub incident: Incident,
    pub message: Option<MessageDelivery>,
    /// Whether the action is the sending of a broadcast.
    pub is_broadcast: bool,
    pub suspect: Option<Suspect>,
    pub trigger: ActionTrigger,
}

/// The stimulus that made a host act.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum ActionTrigger {
    /// The receipt of the message with this number.
    Message(u64),
    Deadline,
    /// A fault that affected the host.
    Fault,
    Other,
}

/// A tracer that keeps the actions of a run, up to a size limit.
#[derive(Clone)]
pub(super) struct CausalTrace {
    plan: Arc<Plan>,
    actors: Vec<String>,
    /// The start of the full trace. Before this time, only faults and steps are kept.
    pub from: SimTime,
    /// The end of the trace.
    pub until: SimTime,
    /// The maximum size of the trace, in actions. When the limit is exceeded, the older half of the
    /// actions is discarded. Faults and steps are never discarded.
    pub size_max: usize,
    size: usize,
    /// The times of the steps, and of the start and end of each fault.
    pub marked: SortedSet<SimTime>,
    /// The recorded actions, in chronological order.
    pub actions: Vec<TracedAction>,
    /// Maps each message's number to the index in `actions` of the action that sent the message.
    message_indices: SortedMap<u64, usize>,
    /// The microsecond in which the latest message was sent.
    microsecond: u64,
    /// The number of messages that each host has sent in `microsecond`.
    sent: SortedMap<ActorId, u32>,
}

impl CausalTrace {
    pub(super) fn new(plan: Arc<Plan>, from: SimTime) -> CausalTrace {
        CausalTrace {
            plan,
            actors: Vec::new(),
            from,
            until: SimTime::MAX,
            size_max: usize::MAX,
            size: 0,
            marked: SortedSet::new(),
            actions: Vec::new(),
            message_indices: SortedMap::new(),
            microsecond: 0,
            sent: SortedMap::new(),
        }
    }

    /// Returns the name of `actor`.
    pub(super) fn name(&self, actor: ActorId) -> &str {
        &self.actors[actor.0 as usize]
    }

    /// Returns the name under which an explanation shows the actor of `action`.
    pub(crate) fn actor_label(&self, action: &TracedAction) -> &str {
        match action.incident.kind {
            IncidentKind::Fault | IncidentKind::Heal => "fault",
            _ => self.name(action.incident.actor),
        }
    }

    /// Returns the action that sent the message to which `action` was a reaction. Returns `None` if
    /// `action` was not triggered by a message, or if the sending was not recorded.
    pub(crate) fn triggered_by(&self, action: &TracedAction) -> Option<&TracedAction> {
        let ActionTrigger::Message(number) = action.trigger else { return None };
        self.message_indices.get(&number).map(|&index| &self.actions[index])
    }

    /// Returns an excerpt of the trace around the action at index `index`. The excerpt covers the
    /// time from action `index - before` to action `index + after`.
    pub(super) fn excerpt(&self, index: usize, before: usize, after: usize) -> Option<Excerpt> {
        let at = |index: usize| {
            self.actions.get(index).or(self.actions.last()).map(|action| action.incident.at)
        };
        let from = at(index.saturating_sub(before))?.max(self.from);
        let until = at(index + after)?;
        if from > until {
            return None;
        }

        let first = self.actions.partition_point(|action| action.incident.at < from);
        let within = self.actions[first..].iter().take_while(|action| action.incident.at <= until);
        // Limit the rows, because a storm can have any number of actions at one instant.
        let rows = within
            .take(2 * (before + after))
            .map(|action| (action.incident.clone(), action.message.clone()));
        Some(Excerpt { from, until, rows: rows.collect() })
    }

    /// Removes and returns all recorded actions.
    pub(super) fn take(&mut self) -> Vec<TracedAction> {
        self.message_indices.clear();
        std::mem::take(&mut self.actions)
    }

    /// Records the incidents and packet events of a dispatched event.
    pub(super) fn add(&mut self, line: &TraceLine<'_>) {
        let event = line.dispatched.event;
        let at = event.time;
        let index = event.payload & kind::INDEX;
        let event_kind = event.payload & !kind::INDEX;
        let trigger_of = |actor| match (line.received_by(actor), event_kind) {
            (Some(number), _) => ActionTrigger::Message(number),
            (None, kind::TIMER) => ActionTrigger::Deadline,
            (None, kind::BEGIN) => ActionTrigger::Fault,
            (None, _) => ActionTrigger::Other,
        };

        // A fault or step is always the first incident of its event.
        let mut suspect = match event_kind {
            kind::BEGIN => Some(Suspect::Fault(index as usize)),
            kind::STEP => Some(Suspect::Step(StepRef(index))),
            _ => None,
        };
        for incident in line.incidents.iter().cloned() {
            let trigger = trigger_of(incident.actor);
            self.actions.push(TracedAction {
                incident,
                message: None,
                is_broadcast: false,
                suspect: suspect.take(),
                trigger,
            });
        }

        for mark in line.packet_events {
            match *mark {
                PacketEvent::Sent { message: number, by, to, ref header, ref payload } => {
                    let PacketDescription {
                        label,
                        description,
                        about,
                        transaction,
                        is_routine,
                        protocol,
                    } = describe_packet(&self.plan, header, payload);
                    let kind =
                        if is_routine { IncidentKind::Routine } else { IncidentKind::Change };
                    let incident =
                        Incident { at, actor: by, kind, description, about, topic: None };
                    let position = self.next_position(at, by);
                    let message = Some(MessageDelivery {
                        number,
                        position,
                        protocol,
                        label,
                        transaction,
                        to,
                        queued: Vec::new(),
                        taken: Vec::new(),
                        lost: Vec::new(),
                    });
                    self.message_indices.insert(number, self.actions.len());
                    let is_broadcast = self.is_broadcast(*header.destination.ip(), to);
                    self.actions.push(TracedAction {
                        incident,
                        message,
                        is_broadcast,
                        suspect: None,
                        trigger: trigger_of(by),
                    });
                }
                PacketEvent::Queued { message, by } => {
                    if let Some(delivery) = self.message_mut(message) {
                        delivery.queued.push((by, at));
                    }
                }
                PacketEvent::Taken { message, by } => {
                    if let Some(delivery) = self.message_mut(message) {
                        delivery.taken.push((by, at));
                    }
                }
                PacketEvent::Lost { message, cause, missed_by } => {
                    if let Some(delivery) = self.message_mut(message) {
                        delivery.lost.push((cause, missed_by));
                    }
                }
            }
        }
    }

    /// Returns whether a packet for `address` is a limited or directed broadcast.
    fn is_broadcast(&self, address: Ipv4Addr, receiver: Option<ActorId>) -> bool {
        let mut subnets = self.plan.subnets.iter();
        address.is_broadcast()
            || (receiver.is_none() && subnets.any(|subnet| subnet.prefix.broadcast() == address))
    }

    /// Counts a message of `sender`, and returns its [`MessageDelivery::position`].
    fn next_position(&mut self, at: SimTime, sender: ActorId) -> u32 {
        let microsecond = at.0.div_ceil(1000);
        if self.microsecond != microsecond {
            self.microsecond = microsecond;
            self.sent.clear();
        }
        let count = self.sent.entry(sender).or_default();
        std::mem::replace(count, *count + 1)
    }

    /// Returns the record of a message, or `None` if it was sent while tracing was off.
    fn message_mut(&mut self, number: u64) -> Option<&mut MessageDelivery> {
        self.actions[*self.message_indices.get(&number)?].message.as_mut()
    }

    /// Discards the older half of the actions, except for faults and steps.
    fn forget_half(&mut self) {
        let half = self.actions.len() / 2;
        self.from = self.from.max(self.actions[half].incident.at);
        self.actions.extract_if(..half, |action| action.suspect.is_none()).for_each(drop);
        self.reindex();
    }

    /// Restores the trace's size and message index after actions have been removed.
    pub(super) fn reindex(&mut self) {
        self.size = size_of_actions(&self.actions);
        let actions = self.actions.iter().enumerate();
        self.message_indices = actions
            .filter_map(|(index, action)| Some((action.message.as_ref()?.number, index)))
            .collect();
    }
}

/// Returns the size of those of `actions` that may be discarded.
fn size_of_actions(actions: &[TracedAction]) -> usize {
    let discardable = actions.iter().filter(|action| action.suspect.is_none());
    discardable.map(|action| 1 + action.incident.about.len() / NAMES_PER_ACTION).sum()
}

impl Tracer for CausalTrace {
    fn begin(&mut self, actors: &[String]) {
        self.actors = actors.to_vec();
    }

    fn scheduled(&mut self, timetable: &Timetable<'_>) {
        self.marked.extend(timetable.steps.iter().flatten().copied());
        for fault in timetable.faults {
            self.marked.insert(fault.from);
            self.marked.extend(fault.until);
        }
    }

    fn wants(&mut self, now: SimTime) -> bool {
        now <= self.until && (now >= self.from || self.marked.contains(&now))
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        let known = self.actions.len();
        self.add(line);
        self.size += size_of_actions(&self.actions[known..]);
        if self.size > self.size_max {
            self.forget_half();
        }
    }
}
