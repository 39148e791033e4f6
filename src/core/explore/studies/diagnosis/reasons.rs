//! Turns traced actions into reasons: describes each with its trigger, merges repetitions, and
//! weighs how informative each is.
//!
//! The base weight of an action is the sum of terms for its kind, its relevance and its topic. The
//! weight then falls with the action's age, and with the number of later actions that weigh about
//! as much or more. Actions must therefore be weighed latest first. The weights are heuristic.

use super::causal_trace::{ActionTrigger, CausalTrace, TracedAction};
use super::focus::{Focus, Relevance};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{ActorId, SimDuration, SimTime};
use winstorm_scenario::metrics::signature::role_of;
use winstorm_scenario::metrics::{IncidentKind, MessageDelivery, Reason, Topic};
use winstorm_sim::net::DropCause;

/// The time from sending to processing above which a message counts as late. This is the shortest
/// response timeout of any protocol.
const LATE: SimDuration = SimDuration::from_millis(250);

/// The number of recent clues to search for a duplicate before a new clue is added. A duplicate
/// increases the repetition count of the earlier clue instead of being listed again.
const REPEATS_WITHIN: usize = 8;

/// The number of earlier relevant actions to search for the message that a host was waiting for
/// when its timer expired.
const AWAITED_WITHIN: usize = 30;

/// The bonus added to an action's ranking as a cause of a failure if the action has the topic
/// of the failed expectation.
const ON_TOPIC: usize = 6;

/// The bonus for an action that begins the failed period, or is a decision that still stands.
const STILL_IN_EFFECT: i32 = 2;

/// The amount by which a later clue may weigh less than an earlier one and still compete with it.
const SIMILAR_WITHIN: usize = 2;

/// A bound that must exceed every sum of [`weight_of`], [`weight_at`] and [`ON_TOPIC`].
const BASE_WEIGHT_END: usize = 32;

/// A candidate reason for a failure, with the data used to rank it.
pub(super) struct Clue {
    pub reason: Reason,
    /// The index of the action in the causal trace.
    pub index: usize,
    /// The shape of the action with roles in place of hosts, so that the same action is not listed for
    /// many similar hosts, such as `client-7` and `client-8`. A host of the violation keeps its name.
    pub role_shape: Shape,
    /// How informative the reason is; higher is better.
    pub weight: i32,
}

/// The properties that the repetitions of an action have in common.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) struct Shape {
    actor: String,
    receiver: Option<String>,
    about: Vec<String>,
    /// The label of a message. For another action, the description, which is only ever compared.
    what: String,
    is_lost: bool,
    is_late: bool,
}

impl Shape {
    fn of(action: &TracedAction, trace: &CausalTrace) -> Shape {
        let incident = &action.incident;
        let message = action.message.as_ref();
        Shape {
            actor: trace.actor_label(action).into(),
            receiver: message.and_then(|message| Some(trace.name(message.to?).into())),
            about: incident.about.clone(),
            what: message.map_or(&incident.description, |message| &message.label).clone(),
            is_lost: message.is_some_and(|message| !message.lost.is_empty()),
            is_late: message.is_some_and(|message| lateness(action, message).is_some()),
        }
    }
}

/// An action as `why --diff` and `why --onset` list it.
pub(super) struct Moment {
    pub reason: Reason,
    /// The key that matches the action with its counterpart in another run, whose values may differ.
    pub likeness: (IncidentKind, Shape),
}

/// A clue and the earlier repetitions of its action.
struct Repeated {
    clue: Clue,
    shape: Shape,
    times: u32,
    /// The time of the earliest repetition.
    since: SimTime,
}

/// An action that is relevant to the failure.
struct RelevantAction<'a> {
    /// The index of the action in the causal trace.
    index: usize,
    action: &'a TracedAction,
    relevance: Relevance,
}

/// Weighs the actions that are relevant to a failure, latest first.
struct Weigher<'a> {
    focus: &'a Focus,
    /// The index of the latest decision about an object, such as a refusal. The decision stands
    /// until something changes.
    standing_decision: Option<usize>,
    /// The number of actions weighed so far, by base weight.
    later: [u32; BASE_WEIGHT_END],
}

impl<'a> Weigher<'a> {
    fn new(focus: &'a Focus, relevant: &[RelevantAction<'_>]) -> Weigher<'a> {
        let standing_decision =
            relevant.iter().find_map(|&RelevantAction { index, action, .. }| {
                let incident = &action.incident;
                let is_decision =
                    incident.kind == IncidentKind::Decision && !incident.is_lookup_result();
                (focus.is_expectation && is_decision && focus.is_about_object(action))
                    .then_some(index)
            });
        Weigher { focus, standing_decision, later: [0; BASE_WEIGHT_END] }
    }

    /// Returns the weight of an action of `who`, and counts the action against all earlier ones.
    fn weigh(&mut self, relevant: &RelevantAction<'_>, who: &str) -> i32 {
        let RelevantAction { index, action, relevance } = *relevant;
        let focus = self.focus;
        let at = action.incident.at;
        let base = weight_of(action)
            + weight_at(relevance)
            + ON_TOPIC * usize::from(focus.is_on_topic(action));
        let rivals: u32 = self.later[base.saturating_sub(SIMILAR_WITHIN)..].iter().sum();
        self.later[base] += 1;
        // One point after 12 seconds, and another each time the age has about quadrupled.
        let age = (focus.at.since(at).secs() / 4 + 1).ilog(4);
        let is_echo = at == focus.at
            && action.incident.kind == IncidentKind::Notable
            && focus.description == format!("{who} {}", action.incident.description);
        let begins_period = at < focus.at && focus.since == Some(at);
        if is_echo {
            // A line of the timeline that states the failure is not a reason for it.
            0
        } else if begins_period || self.standing_decision == Some(index) {
            base as i32 + STILL_IN_EFFECT
        } else {
            base as i32 - ((rivals + 1).ilog2() + age) as i32
        }
    }
}

/// Returns the clues from the host actions relevant to a failure, latest first.
pub(super) fn clues(trace: &CausalTrace, focus: &Focus) -> Vec<Clue> {
    let mut relevant = Vec::new();
    for (index, action) in trace.actions.iter().enumerate().rev() {
        if is_significant(action)
            && !focus.is_of_other_client(action, trace)
            && let Some(relevance) = focus.relevance(action)
        {
            relevant.push(RelevantAction { index, action, relevance });
        }
    }

    let mut weigher = Weigher::new(focus, &relevant);
    let mut clues: Vec<Repeated> = Vec::new();
    for (position, current) in relevant.iter().enumerate() {
        let RelevantAction { index, action, .. } = *current;
        let at = action.incident.at;
        let who = trace.actor_label(action).to_string();
        let mut description = describe_action(action, trace);
        let shape = Shape::of(action, trace);
        let role = if focus.names(action.incident.actor) { &who } else { role_of(&who) };
        let role_shape = Shape { actor: role.into(), ..shape.clone() };
        let mut recent = clues.iter_mut().rev().take(REPEATS_WITHIN);
        let repeats = action.message.is_some() || action.incident.kind == IncidentKind::Routine;
        if repeats && let Some(known) = recent.find(|known| known.shape == shape) {
            known.times += 1;
            known.since = at;
            continue;
        }

        let earlier =
            relevant[position + 1..].iter().take(AWAITED_WITHIN).map(|other| other.action);
        let trigger = describe_trigger(action, earlier, trace);
        // The failed lookup is the failure itself. Only what it was waiting for is informative.
        let is_denied = action.trigger != ActionTrigger::Deadline
            && action.incident.topic == Some(Topic::NotResolved);
        if focus.is_the_lookup(action) && (trigger.is_none() || is_denied) {
            continue;
        }
        description.extend(trigger);

        let weight = weigher.weigh(current, &who);
        let clue = Clue { reason: Reason { at, who, description }, index, role_shape, weight };
        clues.push(Repeated { clue, shape, times: 1, since: at });
    }

    let counted = |Repeated { mut clue, times, since, .. }| {
        if times > 1 {
            clue.reason.description += &format!("; occurred {times} times since {since}");
        }
        clue
    };
    clues.into_iter().map(counted).collect()
}

/// Returns `true` if `action` is worth considering as a cause of a failure. Any action of a host
/// qualifies, except the sending of a routine message that arrived on time. Faults and steps do not
/// qualify.
fn is_significant(action: &TracedAction) -> bool {
    match &action.message {
        Some(_) => action.incident.kind != IncidentKind::Routine || is_lost_or_late(action),
        None => action.incident.kind < IncidentKind::Step,
    }
}

/// Returns whether the action is a message that was lost or late.
fn is_lost_or_late(action: &TracedAction) -> bool {
    let delivery = action.message.as_ref();
    delivery
        .is_some_and(|delivery| !delivery.lost.is_empty() || lateness(action, delivery).is_some())
}

/// Returns whether the action is a lost message other than a routine one, such as a heartbeat.
fn is_lost(action: &TracedAction) -> bool {
    action.incident.kind != IncidentKind::Routine
        && action.message.as_ref().is_some_and(|delivery| !delivery.lost.is_empty())
}

/// Where a late message spent the time from its sending to its processing.
struct Lateness {
    receiver: ActorId,
    in_transit: SimDuration,
    in_queue: SimDuration,
}

/// Returns where a message spent its time, if that exceeds [`LATE`].
fn lateness(action: &TracedAction, delivery: &MessageDelivery) -> Option<Lateness> {
    let &(receiver, taken_at) = delivery.taken.first()?;
    let sent_at = action.incident.at;
    let queued = delivery.queued.iter().find(|&&(by, _)| by == receiver);
    let arrived_at = queued.map_or(taken_at, |&(_, at)| at.min(taken_at));
    let in_transit = arrived_at.since(sent_at);
    let in_queue = taken_at.since(arrived_at);
    (in_transit + in_queue > LATE).then_some(Lateness { receiver, in_transit, in_queue })
}

fn weight_of(action: &TracedAction) -> usize {
    match (action.message.is_some(), action.incident.kind) {
        (true, IncidentKind::Routine) => 3,
        (true, _) if is_lost_or_late(action) => 6,
        (true, _) => 1,
        // The fault's own line already reports this.
        (false, IncidentKind::Lifecycle | IncidentKind::Notable | IncidentKind::Change)
            if action.trigger == ActionTrigger::Fault =>
        {
            0
        }
        (false, IncidentKind::Decision) => 10,
        (false, IncidentKind::Notable | IncidentKind::Change) => 6,
        (false, _) => 2,
    }
}

fn weight_at(relevance: Relevance) -> usize {
    match relevance {
        Relevance::Involved => 0,
        Relevance::Host => 2,
        Relevance::Object => 5,
        Relevance::Both => 7,
    }
}

/// Describes an action as a phrase that follows the name of its actor.
fn describe_action(action: &TracedAction, trace: &CausalTrace) -> String {
    let Some(delivery) = &action.message else { return action.incident.description.clone() };
    let message = &action.incident.description;
    let fate =
        fate(action, delivery, trace).map_or(String::new(), |fate| format!(", which {fate}"));
    match delivery.to {
        Some(to) => format!("sends {} {message}{fate}", trace.name(to)),
        None if action.is_broadcast => format!("broadcasts {message}{fate}"),
        None => format!("sends {message}{fate}"),
    }
}

/// Describes the loss or delay of a message as a predicate, such as `is lost in transit`. Returns
/// `None` if the message arrived on time.
fn fate(action: &TracedAction, delivery: &MessageDelivery, trace: &CausalTrace) -> Option<String> {
    Some(match delivery.lost.first() {
        Some((cause, Some(_))) => {
            let missed = delivery.lost.iter().filter_map(|&(_, missed_by)| missed_by);
            let names = missed.map(|host| trace.name(host));
            format!("does not reach {} {}", abbreviate_list(names), because(*cause))
        }
        Some((DropCause::Loss | DropCause::RuleLoss, _)) => "is lost in transit".into(),
        Some((cause, _)) => format!("is dropped {}", because(*cause)),
        None => match lateness(action, delivery)? {
            Lateness { receiver, in_transit, in_queue } if in_queue > in_transit => {
                format!("waits {in_queue} in the queue of {}", trace.name(receiver))
            }
            Lateness { in_transit, .. } => format!("takes {in_transit} to arrive"),
        },
    })
}

/// Returns the clause that explains why a packet was dropped.
fn because(cause: DropCause) -> &'static str {
    match cause {
        DropCause::Loss | DropCause::RuleLoss => "because of packet loss",
        DropCause::Corrupted => "because it is corrupted",
        DropCause::Partition => "because of a network partition",
        DropCause::Filtered => "because a packet filter blocks it",
        DropCause::QueueFull => "because a queue is full",
        DropCause::MediumDown => "because a link or subnet is down",
        DropCause::RouterDown => "because a router is down",
        DropCause::InterfaceDown => "because a host is down or disconnected",
        DropCause::ServiceStopped => "because the receiving service stops",
        DropCause::NoRoute => "because no route leads to its destination",
        DropCause::NoHost => "because no host has its destination address",
        DropCause::OutdatedArpEntry => "because an ARP cache has the address's former host",
        DropCause::TtlExpired => "because its time to live expires",
        DropCause::BroadcastRefused => "because the router does not forward directed broadcasts",
    }
}

/// Describes what triggered a change or decision: a message, or a deadline that expired without a
/// response.
fn describe_trigger<'a>(
    action: &TracedAction,
    earlier: impl Iterator<Item = &'a TracedAction>,
    trace: &CausalTrace,
) -> Option<String> {
    if action.message.is_some() {
        return None;
    }
    if let Some(message) = trace.triggered_by(action) {
        let from = trace.name(message.incident.actor);
        return Some(format!("; triggered by `{}` from {from}", message.message.as_ref()?.label));
    }
    if action.trigger == ActionTrigger::Deadline {
        describe_wait(action, earlier, trace)
    } else {
        None
    }
}

/// Describes the message that the host was waiting for when a deadline triggered `action`.
/// `earlier` yields the preceding actions, latest first.
fn describe_wait<'a>(
    action: &TracedAction,
    mut earlier: impl Iterator<Item = &'a TracedAction>,
    trace: &CausalTrace,
) -> Option<String> {
    let host = action.incident.actor;
    let has_taken = |delivery: &MessageDelivery| delivery.taken.iter().any(|&(by, _)| by == host);
    let may_be_awaited = |other: &&TracedAction| {
        let is_party = |delivery: &MessageDelivery| {
            other.incident.actor == host || delivery.to == Some(host) || has_taken(delivery)
        };
        other.message.as_ref().is_some_and(is_party)
            && action.incident.at.since(other.incident.at) < SimDuration::from_mins(1)
            && other.incident.about.iter().any(|object| action.incident.about.contains(object))
    };
    let awaited = earlier.find(may_be_awaited)?;
    let delivery = awaited.message.as_ref()?;
    // Unless the message went astray, the host was waiting for its disk, or for objections.
    if has_taken(delivery) {
        let time = action.incident.at.since(awaited.incident.at);
        let from = trace.name(awaited.incident.actor);
        return Some(format!("; {time} after `{}` from {from}", delivery.label));
    }
    if !is_lost_or_late(awaited) {
        return None;
    }

    let way = match delivery.to {
        Some(to) if to == host => format!(" from {}", trace.name(awaited.incident.actor)),
        Some(to) => format!(" to {}", trace.name(to)),
        None => String::new(),
    };
    let label = &delivery.label;
    let fate = fate(awaited, delivery, trace)?;
    Some(format!("; the wait times out: the {label}{way} {fate}"))
}

/// Returns the faults, steps and actions relevant to a failure, in order, excluding messages that
/// arrived on time.
pub(super) fn moments(trace: &CausalTrace, focus: &Focus) -> Vec<Moment> {
    let worth = trace.actions.iter().filter(|action| match action.incident.kind {
        IncidentKind::Fault | IncidentKind::Heal | IncidentKind::Step => true,
        _ if action.message.is_some() => {
            let least = if is_lost(action) { Relevance::Host } else { Relevance::Object };
            is_lost_or_late(action) && focus.relevance(action) >= Some(least)
        }
        IncidentKind::Routine => focus.relevance(action) == Some(Relevance::Both),
        _ => focus.relevance(action).is_some(),
    });
    let mut moments = Vec::new();
    for action in worth {
        let incident = &action.incident;
        let mut shape = Shape::of(action, trace);
        let who = shape.actor.clone();
        // An action on an object may have other values in another run, such as another version.
        if action.message.is_none() && !incident.about.is_empty() {
            shape.what.clear();
        }
        let reason = Reason { at: incident.at, who, description: describe_action(action, trace) };
        moments.push(Moment { reason, likeness: (incident.kind, shape) });
    }
    moments
}
