//! Replays a run to list its messages around one moment, or to decode one packet.

use crate::client::{Answer, Client};
use crate::edit::NewEntry;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use ts_rs::TS;
use winstorm_base::{ActorId, SimTime};
use winstorm_explore::{
    RunOptions, TraceLine, Tracer, describe_packet, excerpt_around, packet_fields, run,
};
use winstorm_language::document::quoted;
use winstorm_report::data;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{EntryKind, Incident, IncidentKind, MessageDelivery, RunResult};
use winstorm_sim::HostId;
use winstorm_sim::net::{PacketEvent, PacketHeader};

/// The approximate number of events before the requested moment that are traced by default.
const EVENTS_BEFORE: u64 = 5_000;
const NANOS_PER_MICRO: u64 = 1000;

/// The messages and events of an interval, whose ends are in microseconds.
#[derive(Serialize, TS)]
pub(crate) struct Messages {
    #[serde(flatten)]
    packed: data::PackedMessages,
    from: u64,
    until: u64,
}

/// A decoded message.
#[derive(Serialize, TS)]
pub(crate) struct Packet {
    /// The nesting depth, the name and the value of each field.
    fields: Vec<(u8, String, String)>,
    /// The fault that drops this message.
    drop: Option<NewEntry>,
}

/// The conditions that a message or a host's event must meet. An empty value accepts everything.
/// Faults and steps are always listed.
#[derive(Default, Deserialize, TS)]
#[serde(default)]
pub(crate) struct Filter {
    protocol: String,
    /// The senders or receivers, as half-open ranges of host indices.
    hosts: Vec<[u32; 2]>,
    /// A name, with or without its NetBIOS suffix or DNS domain, a registry key, or a kind of message.
    name: String,
    /// Whether heartbeats and acknowledgments that arrive are listed.
    routine: bool,
}

impl Filter {
    fn accepts(&self, incident: &Incident, message: Option<&MessageDelivery>) -> bool {
        if incident.kind >= IncidentKind::Step {
            return true;
        }
        let is_routine = incident.kind == IncidentKind::Routine
            && message.is_some_and(|message| message.lost.is_empty());
        if is_routine && !self.routine {
            return false;
        }
        self.accepts_protocol(message)
            && self.accepts_hosts(incident, message)
            && self.accepts_name(incident, message)
    }

    fn accepts_protocol(&self, message: Option<&MessageDelivery>) -> bool {
        self.protocol.is_empty() || message.is_some_and(|message| message.protocol == self.protocol)
    }

    fn accepts_hosts(&self, incident: &Incident, message: Option<&MessageDelivery>) -> bool {
        let is_chosen =
            |ActorId(host)| self.hosts.iter().any(|&[first, end]| (first..end).contains(&host));
        if self.hosts.is_empty() || is_chosen(incident.actor) {
            return true;
        }
        let Some(message) = message else { return false };
        message.to.is_some_and(is_chosen)
            || message.taken.iter().any(|&(receiver, _)| is_chosen(receiver))
            || message.lost.iter().any(|(_, missed_by)| missed_by.is_some_and(is_chosen))
    }

    fn accepts_name(&self, incident: &Incident, message: Option<&MessageDelivery>) -> bool {
        self.name.is_empty()
            || incident.about.iter().any(|subject| self.is_name_of(subject))
            || message.is_some_and(|message| self.is_in_label(&message.label))
    }

    /// Returns `true` if `subject` is the wanted name, alone or followed by a NetBIOS suffix, a DNS
    /// domain or the rest of a registry path.
    fn is_name_of(&self, subject: &str) -> bool {
        let Some((start, rest)) = subject.split_at_checked(self.name.len()) else { return false };
        (rest.is_empty() || rest.starts_with(['<', '.', '\\'])) && start.to_lowercase() == self.name
    }

    /// Returns `true` if the words that the user searches for are part of a message's `label`.
    fn is_in_label(&self, label: &str) -> bool {
        format!(" {} ", label.to_lowercase()).contains(&format!(" {} ", self.name))
    }
}

/// Returns the messages and events around `at`, and the interval in which they are complete. Unless
/// `looks_back` is set, only a short time before `at` is traced.
pub(crate) fn around(
    plan: &Arc<Plan>,
    result: &RunResult,
    at: SimTime,
    looks_back: bool,
    filter: Filter,
    client: &dyn Client,
) -> Answer<Messages> {
    let mut name = filter.name.to_lowercase();
    if let Some((stem, suffix)) = name.rsplit_once('#') {
        name = format!("{stem}<{suffix}>");
    }
    let filter = Filter { name, ..filter };

    let from = if looks_back { SimTime::ZERO } else { shortly_before(at, result) };
    let stopped = || client.is_gone();
    let excerpt = excerpt_around(
        plan,
        from,
        at,
        &|incident, message| filter.accepts(incident, message),
        &stopped,
    )?;
    let (packed, _) = data::messages(vec![&excerpt], plan);
    Ok(Messages { packed, from: data::micros(excerpt.from), until: data::micros(excerpt.until) })
}

/// Returns a time about [`EVENTS_BEFORE`] events before `at`, or else the start of the run.
fn shortly_before(at: SimTime, result: &RunResult) -> SimTime {
    let mut earlier = result.work.events_by_time.iter().rev().filter(|&&(time, _)| time < at);
    let Some(&(_, latest_count)) = earlier.next() else { return SimTime::ZERO };
    match earlier.find(|&&(_, count)| count + EVENTS_BEFORE <= latest_count) {
        Some(&(time, _)) => start_of_microsecond(time),
        None => SimTime::ZERO,
    }
}

/// Returns the earliest time that the page does not distinguish from `at`.
fn start_of_microsecond(at: SimTime) -> SimTime {
    SimTime((data::micros(at) * NANOS_PER_MICRO).saturating_sub(NANOS_PER_MICRO - 1))
}

/// Decodes the message of `sender` that has the given time and [`MessageDelivery::position`]. Also
/// returns the fault that drops this message, unless scenarios cannot select it.
pub(crate) fn packet(
    plan: &Arc<Plan>,
    sender: ActorId,
    at: SimTime,
    position: usize,
    client: &dyn Client,
) -> Answer<Packet> {
    // The fault begins to count messages at a whole microsecond before the message.
    let from = SimTime(at.0.saturating_sub(NANOS_PER_MICRO));
    let mut log = PacketLog { from, events: Vec::new() };
    let options = RunOptions {
        until: Some(at.max(SimTime(1))),
        tracers: vec![&mut log],
        progress: Some(&mut |_| !client.is_gone()),
        skips_evaluation: true,
        ..RunOptions::default()
    };
    run("", plan, options)?;

    let sent = log.sent_by(sender);
    let first_in_microsecond = sent.partition_point(|packet| packet.at < start_of_microsecond(at));
    let index = first_in_microsecond.saturating_add(position);
    let packet = sent.get(index).ok_or("the run has no such message")?;
    let drop = fault_dropping_last(plan, sender, &sent[..=index], from);
    Ok(Packet { fields: packet_fields(plan, packet.header, packet.payload).rows, drop })
}

/// Returns the fault that drops the last of the packets that `sender` has `sent` since `start`, or
/// `None` if a scenario cannot select that packet.
fn fault_dropping_last(
    plan: &Plan,
    sender: ActorId,
    sent: &[SentPacket<'_>],
    start: SimTime,
) -> Option<NewEntry> {
    let kind_of =
        |packet: &SentPacket<'_>| describe_packet(plan, packet.header, packet.payload).label;
    // Message faults do not see the packets that a host sends to itself.
    let is_visible = |packet: &SentPacket<'_>| packet.to != Some(sender);

    let target = sent.last()?;
    let kind = kind_of(target);
    let is_known = plan.plugins.iter().any(|plugin| plugin.tracing.packets.kinds.contains(&&*kind));
    if !is_known || !is_visible(target) {
        return None;
    }

    let from = quoted_host_name(plan, sender)?;
    let receiver = target.to.and_then(|host| quoted_host_name(plan, host));
    let similar = sent.iter().filter(|packet| {
        is_visible(packet)
            && (receiver.is_none() || packet.to == target.to)
            && kind_of(packet) == kind
    });
    let nth = similar.count();
    let kind = quoted(&kind);
    let to = receiver.map_or(String::new(), |name| format!(", to = {name}"));
    let keys = format!("drop_message = {{ kind = {kind}, from = {from}{to}, nth = {nth} }}");
    Some(NewEntry { kind: EntryKind::InstantFault, keys, at: data::micros(start), lasts: None })
}

/// Returns the name of an actor as a TOML string, if the actor is a host of the scenario.
fn quoted_host_name(plan: &Plan, ActorId(index): ActorId) -> Option<String> {
    let is_host = (index as usize) < plan.host_count();
    is_host.then(|| quoted(plan.name_of(HostId(index))))
}

/// A packet from a [`PacketEvent::Sent`].
struct SentPacket<'a> {
    at: SimTime,
    /// The receiver; `None` for a broadcast or an unassigned address.
    to: Option<ActorId>,
    header: &'a PacketHeader,
    payload: &'a [u8],
}

/// Collects the packet events from a given time on.
struct PacketLog {
    from: SimTime,
    events: Vec<(SimTime, PacketEvent)>,
}

impl PacketLog {
    /// Returns the packets of `sender`, in the order in which they were sent.
    fn sent_by(&self, sender: ActorId) -> Vec<SentPacket<'_>> {
        let mut sent = Vec::new();
        for (at, event) in &self.events {
            if let PacketEvent::Sent { by, to, header, payload, .. } = event
                && *by == sender
            {
                sent.push(SentPacket { at: *at, to: *to, header, payload });
            }
        }
        sent
    }
}

impl Tracer for PacketLog {
    fn wants(&mut self, now: SimTime) -> bool {
        now >= self.from
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        let at = line.dispatched.event.time;
        self.events.extend(line.packet_events.iter().map(|event| (at, event.clone())));
    }
}
