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
use winstorm_sim::net::PacketEvent;

/// The approximate number of events before the requested moment that are traced by default.
const EVENTS_BEFORE: u64 = 5_000;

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
        let is_chosen =
            |host: ActorId| self.hosts.iter().any(|it| (it[0]..it[1]).contains(&host.0));
        let receivers = message.into_iter().flat_map(|it| {
            it.taken.iter().map(|it| it.0).chain(it.to).chain(it.lost.iter().filter_map(|it| it.1))
        });
        let is_name = |about: &String| {
            about.split_at_checked(self.name.len()).is_some_and(|(start, rest)| {
                (rest.is_empty() || rest.starts_with(['<', '.', '\\']))
                    && start.to_lowercase() == self.name
            })
        };
        let is_routine =
            incident.kind == IncidentKind::Routine && message.is_some_and(|it| it.lost.is_empty());
        incident.kind >= IncidentKind::Step
            || (self.routine || !is_routine)
                && (self.protocol.is_empty()
                    || message.is_some_and(|it| it.protocol == self.protocol))
                && (self.hosts.is_empty() || receivers.chain([incident.actor]).any(is_chosen))
                && (self.name.is_empty()
                    || incident.about.iter().any(is_name)
                    || message.is_some_and(|message| self.is_in_label(&message.label)))
    }

    /// Returns `true` if the words that the user searches for are part of a message's `label`.
    fn is_in_label(&self, label: &str) -> bool {
        format!(" {} ", label.to_lowercase()).contains(&format!(" {} ", self.name))
    }
}

/// Returns the messages and events around `at`, and the interval in which they are complete. Unless
/// `looks_back` is set, only a short time before `at` is traced.
pub(crate) fn around(
    (plan, result): (&Arc<Plan>, &RunResult),
    at: SimTime,
    looks_back: bool,
    filter: Filter,
    client: &dyn Client,
) -> Answer<Messages> {
    let name = filter.name.to_lowercase();
    let name =
        name.rsplit_once('#').map_or(name.clone(), |(name, suffix)| format!("{name}<{suffix}>"));
    let filter = Filter { name, ..filter };
    let mut slices = result.events_by_time.iter().rev().filter(|it| it.0 < at && !looks_back);
    let events = slices.next().map_or(0, |it| it.1);
    let from = slices
        .find(|it| it.1 + EVENTS_BEFORE <= events)
        .map_or(SimTime::ZERO, |it| start_of_microsecond(it.0));
    let excerpt =
        excerpt_around(plan, from, at, &|it, message| filter.accepts(it, message), &|| {
            client.is_gone()
        })?;
    let (packed, _) = data::messages(vec![&excerpt], plan);
    Ok(Messages { packed, from: data::micros(excerpt.from), until: data::micros(excerpt.until) })
}

/// Returns the earliest time that the page does not distinguish from `at`.
fn start_of_microsecond(at: SimTime) -> SimTime {
    SimTime((data::micros(at) * 1000).saturating_sub(999))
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
    let mut log = PacketLog { from: SimTime(at.0.saturating_sub(1000)), events: Vec::new() };
    let options = RunOptions {
        until: Some(at.max(SimTime(1))),
        tracers: vec![&mut log],
        progress: Some(&mut |_| !client.is_gone()),
        skips_evaluation: true,
        ..RunOptions::default()
    };
    run("", plan, options)?;
    let sent = Vec::from_iter(log.events.iter().filter_map(|(time, event)| match event {
        PacketEvent::Sent { by, to, header, payload, .. } if *by == sender => {
            Some((*time, *to, header, payload))
        }
        _ => None,
    }));
    let index = sent.partition_point(|it| it.0 < start_of_microsecond(at)).saturating_add(position);
    let &(_, to, header, payload) = sent.get(index).ok_or("the run has no such message")?;

    let name = |host: ActorId| {
        ((host.0 as usize) < plan.host_count()).then(|| quoted(plan.name_of(HostId(host.0))))
    };
    let (kind, receiver) = (describe_packet(plan, header, payload).label, to.and_then(name));
    // Message faults do not see the packets that a host sends to itself.
    let similar = sent[..=index].iter().filter(|it| {
        it.1 != Some(sender)
            && (receiver.is_none() || it.1 == to)
            && describe_packet(plan, it.2, it.3).label == kind
    });
    let is_known = plan.plugins.iter().any(|it| it.reporting.packets.kinds.contains(&&*kind));
    let drop = name(sender).filter(|_| is_known && to != Some(sender)).map(|from| {
        let to = receiver.as_ref().map_or(String::new(), |it| format!(", to = {it}"));
        let (kind, nth) = (quoted(&kind), similar.count());
        let keys = format!("drop_message = {{ kind = {kind}, from = {from}{to}, nth = {nth} }}");
        NewEntry { kind: EntryKind::InstantFault, keys, at: data::micros(log.from), lasts: None }
    });
    Ok(Packet { fields: packet_fields(plan, header, payload).rows, drop })
}

/// Collects the packet events from a given time on.
struct PacketLog {
    from: SimTime,
    events: Vec<(SimTime, PacketEvent)>,
}

impl Tracer for PacketLog {
    fn wants(&mut self, now: SimTime) -> bool {
        now >= self.from
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        self.events
            .extend(line.packet_events.iter().map(|it| (line.dispatched.event.time, it.clone())));
    }
}
