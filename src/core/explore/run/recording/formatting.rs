//! Describes lookups and the events common to all hosts, and lets the protocols describe packets.

use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::hash_bytes;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Lifecycle, Routine};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::{PacketDescription, PacketFields, Topic};
use winstorm_scenario::{Annotation, CompletedLookup, Plan, Plugin, Port};
use winstorm_sim::net::{PacketHeader, TcpSegment, Transport};
use winstorm_sim::{HostEvent, HostEventKind};

/// Describes a packet in the terms of its protocol.
pub fn describe_packet(plan: &Plan, header: &PacketHeader, payload: &[u8]) -> PacketDescription {
    let declared = declared_tcp_port(plan, header);
    let lower = header.source.port().min(header.destination.port());
    let port = declared.map_or(lower, |(port, _)| port);
    let known = recognize(plan, header, payload);
    let owner = known.as_ref().map(|(plugin, _)| plugin.name);
    let protocol = owner.or(declared.map(|(_, plugin)| plugin)).unwrap_or("other");
    let of_protocol = || {
        let known = known.map(|(_, described)| described);
        let mut described = known.unwrap_or_else(|| {
            PacketDescription::new("unknown", format!("{} bytes on port {port}", payload.len()))
        });
        let texts =
            described.about.iter_mut().chain([&mut described.description, &mut described.label]);
        texts.for_each(|text| plan.code_page.decode_escapes(text));
        PacketDescription { protocol, ..described }
    };
    let Transport::Tcp(segment) = header.transport else { return of_protocol() };
    let new = |label, text| PacketDescription::new(label, format!("{text} to port {port}"));
    let flags = [TcpSegment::RST, TcpSegment::SYN, TcpSegment::ACK, TcpSegment::FIN];
    let described = match flags.map(|flag| segment.has(flag)) {
        _ if !payload.is_empty() => of_protocol(),
        [true, ..] => new("reset", "a connection reset"),
        [_, true, false, _] => new("connect", "a connection request"),
        [_, true, ..] => {
            PacketDescription::routine("connected", "a connection acknowledgment (SYN-ACK)")
        }
        [.., true] => {
            PacketDescription::routine("close", "a request to close the connection (FIN)")
        }
        _ => PacketDescription::routine("ack", "an acknowledgment"),
    };
    // A connection is one transaction.
    let (from, to) = (header.source, header.destination);
    let ends = format!("{} {}", from.min(to), from.max(to));
    PacketDescription { transaction: Some(hash_bytes(ends.as_bytes())), protocol, ..described }
}

/// Decodes the fields of a packet: its IP header, its UDP or TCP header, and then `payload`.
///
/// A payload that no plugin decodes appears only as a length. TCP segments are decoded one at a
/// time, without reassembly.
pub fn packet_fields(plan: &Plan, header: &PacketHeader, payload: &[u8]) -> PacketFields {
    let mut out = PacketFields::default();
    let is_udp = header.transport == Transport::Udp;
    out.heading(0, "Internet Protocol version 4")
        .field("Source address", header.source.ip())
        .field("Destination address", header.destination.ip())
        .field("Time to live", pluralize(header.ttl.into(), "hop"))
        .heading(0, if is_udp { "User Datagram Protocol" } else { "Transmission Control Protocol" })
        .field("Source port", header.source.port())
        .field("Destination port", header.destination.port());
    if let Transport::Tcp(segment) = header.transport {
        let flags = [(1, "FIN"), (2, "SYN"), (4, "RST"), (8, "PSH"), (16, "ACK")];
        out.field("Sequence number", segment.sequence)
            .field("Acknowledgment number", segment.acknowledgement)
            .flags("Flags", segment.flags, &flags)
            .length("Window", segment.window.into());
    }
    out.length("Payload length", payload.len());
    if let Some((plugin, _)) = recognize(plan, header, payload) {
        (plugin.tracing.packets.fields)(header, payload, &mut out);
    }
    for (_, name, value) in &mut out.rows {
        plan.code_page.decode_escapes(name);
        plan.code_page.decode_escapes(value);
    }
    out
}

/// Returns the first plugin that recognizes a packet, and its description. Plugins are not asked
/// about TCP segments without a payload.
fn recognize(
    plan: &Plan,
    header: &PacketHeader,
    payload: &[u8],
) -> Option<(&'static Plugin, PacketDescription)> {
    if payload.is_empty() && header.transport != Transport::Udp {
        return None;
    }
    plan.plugins.iter().find_map(|plugin| {
        Some((plugin, (plugin.tracing.packets.describe)(plan, header, payload)?))
    })
}

/// Returns the port of a TCP segment that a plugin declares, and the name of that plugin.
fn declared_tcp_port(plan: &Plan, header: &PacketHeader) -> Option<(u16, &'static str)> {
    let Transport::Tcp(_) = header.transport else { return None };
    for plugin in plan.plugins.iter() {
        for port in [header.destination.port(), header.source.port()] {
            if plugin.ports.contains(&Port::Tcp(port)) {
                return Some((port, plugin.name));
            }
        }
    }
    None
}

/// Describes an event that belongs to no protocol, unless the timeline already shows it.
pub(crate) fn describe_host_event(host_event: &HostEvent<'_>, plan: &Plan) -> Option<Annotation> {
    if let Some(&winstorm_sim::ServiceControlEvent { name, runs }) =
        host_event.kind.protocol_event()
    {
        let description = if runs {
            format!("restarts the {name} service")
        } else {
            format!("no longer runs the {name} service, which has crashed")
        };
        return Some(Annotation::new(Lifecycle, description, vec![name.into()]));
    }
    let (kind, description) = match host_event.kind {
        HostEventKind::Up => (Lifecycle, "is up"),
        HostEventKind::Down(how) => (Lifecycle, how.description()),
        HostEventKind::Paused(true) => (Lifecycle, "is paused"),
        HostEventKind::Paused(false) => (Lifecycle, "resumes"),
        HostEventKind::QueueFull => (Decision, "drops a request because its queue is full"),
        HostEventKind::LimitReached(limit) => {
            let description = format!("reaches {limit}: {}", limit.effect);
            return Some(Annotation::new(Decision, description, Vec::new()));
        }
        HostEventKind::BusReset { is_fault: false, dropped: 0 } => {
            (Change, "resets the shared bus")
        }
        HostEventKind::BusReset { is_fault: false, .. } => {
            (Decision, "resets the shared bus, which clears the disk reservations")
        }
        HostEventKind::Program { program, runs } => {
            let programs = &plan.group_of(host_event.host).programs;
            let name = programs.get(usize::from(program))?.name.to_string();
            let description =
                if runs { format!("starts {name}") } else { format!("no longer runs {name}") };
            return Some(Annotation::new(Lifecycle, description, vec![name]));
        }
        // The timeline or the affected protocol describes these events.
        HostEventKind::Moved
        | HostEventKind::Logged(_)
        | HostEventKind::Registry
        | HostEventKind::BusReset { is_fault: true, .. }
        | HostEventKind::VolumeChecked { .. }
        | HostEventKind::Violated(_)
        | HostEventKind::Protocol(..) => return None,
    };
    Some(Annotation::new(kind, description.into(), Vec::new()))
}

/// Describes a completed lookup.
pub(crate) fn describe_lookup(ended: &CompletedLookup<'_>) -> Annotation {
    let CompletedLookup { lookup, name, found, .. } = ended;
    let took = lookup.duration();
    let flaw = match lookup.answer {
        LookupResult::Stale => Some(" (stale: the name is no longer at that address)"),
        LookupResult::Wrong => Some(" (wrong address)"),
        LookupResult::Ghost => Some(" (that host is down)"),
        _ => None,
    };
    let remark = flaw.unwrap_or_default();
    let description = match found {
        [] if lookup.answer == LookupResult::ClientDown => {
            format!("fails to resolve {name} because the client itself is down")
        }
        [] => format!("fails to resolve {name} after {took}"),
        all => format!("resolves {name} to {} in {took}{remark}", abbreviate_list(all.iter())),
    };
    let kind = if found.is_empty() || flaw.is_some() { Decision } else { Routine };
    let topic = Some(if found.is_empty() { Topic::NotResolved } else { Topic::Resolved });
    Annotation { topic, ..Annotation::new(kind, description, vec![name.to_string()]) }
}
