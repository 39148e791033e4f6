//! Describes the events common to all hosts, and dispatches other events and packets to the
//! protocols' formatters.

use std::sync::Arc;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::hash_bytes;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Lifecycle, Routine};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::{Incident, PacketDescription};
use winstorm_scenario::{Annotation, CompletedLookup, EventFormatter, HostRef, Plan};
use winstorm_sim::net::{PacketHeader, TcpSegment, Transport};
use winstorm_sim::{HostEvent, HostEventKind, World};

/// The words with which the description of a failed lookup begins.
pub(super) const NOT_RESOLVED: &str = "fails to resolve";

/// Returns the event formatters for a run of `plan`.
pub(super) fn formatters(plan: &Arc<Plan>) -> Vec<Box<dyn EventFormatter>> {
    let own = plan.plugins().iter().filter_map(|plugin| (plugin.reporting.formatter)(plan));
    own.chain([Box::new(HostFormatter(plan.clone())) as _]).collect()
}

/// Describes a packet in the terms of its protocol.
pub fn describe_packet(plan: &Plan, header: &PacketHeader, payload: &[u8]) -> PacketDescription {
    let port = header.source.port().min(header.destination.port());
    let of_protocol = || {
        let mut plugins = plan.plugins().iter();
        let known = plugins.find_map(|plugin| (plugin.reporting.packet)(plan, header, payload));
        let mut described = known.unwrap_or_else(|| {
            PacketDescription::new("unknown", format!("{} bytes on port {port}", payload.len()))
        });
        let texts =
            described.about.iter_mut().chain([&mut described.description, &mut described.label]);
        texts.for_each(|text| plan.code_page.decode_escapes(text));
        described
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
    PacketDescription { transaction: Some(hash_bytes(ends.as_bytes())), ..described }
}

struct HostFormatter(Arc<Plan>);

impl EventFormatter for HostFormatter {
    fn describe(&mut self, host_event: &HostEvent<'_>, _: &World) -> Option<Annotation> {
        if let Some(&winstorm_sim::ServiceControlEvent { name, runs }) =
            host_event.kind.protocol_event()
        {
            let description = match runs {
                true => format!("restarts the {name} service"),
                false => format!("no longer runs the {name} service, which has crashed"),
            };
            return Some(Annotation::new(Lifecycle, description, vec![name.into()]));
        }
        let (kind, description) = match host_event.kind {
            HostEventKind::Up => (Lifecycle, "is up"),
            HostEventKind::Down(how) => (Lifecycle, how.description()),
            HostEventKind::Paused(true) => (Lifecycle, "is paused"),
            HostEventKind::Paused(false) => (Lifecycle, "resumes"),
            HostEventKind::QueueFull => (Decision, "drops a request because its queue is full"),
            HostEventKind::BusReset { is_fault: false, dropped: 0 } => {
                (Change, "resets the shared bus")
            }
            HostEventKind::BusReset { is_fault: false, .. } => {
                (Decision, "resets the shared bus, which clears the disk reservations")
            }
            HostEventKind::Program { program, runs } => {
                let programs = &self.0.group_of(HostRef(host_event.host.0)).programs;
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
            | HostEventKind::ReservationLost
            | HostEventKind::VolumeChecked { .. }
            | HostEventKind::Violated(_)
            | HostEventKind::Protocol(..) => return None,
        };
        Some(Annotation::new(kind, description.into(), Vec::new()))
    }
}

/// Describes a completed lookup.
pub(super) fn describe_lookup(ended: &CompletedLookup<'_>) -> Annotation {
    let CompletedLookup { lookup, name, found, .. } = ended;
    let took = lookup.ended.since(lookup.started);
    let flaw = match lookup.answer {
        LookupResult::Stale => " (stale: the name is no longer at that address)",
        LookupResult::Wrong => " (wrong address)",
        LookupResult::Ghost => " (that host is down)",
        _ => "",
    };
    let description = match found {
        [] if lookup.answer == LookupResult::ClientDown => {
            format!("{NOT_RESOLVED} {name} because the client itself is down")
        }
        [] => format!("{NOT_RESOLVED} {name} after {took}"),
        all => format!("resolves {name} to {} in {took}{flaw}", abbreviate_list(all.iter())),
    };
    let kind = if found.is_empty() || !flaw.is_empty() { Decision } else { Routine };
    Annotation::new(kind, description, vec![name.to_string()])
}

/// Returns whether `incident` was made by [`describe_lookup`].
pub(super) fn is_lookup_result(incident: &Incident) -> bool {
    [NOT_RESOLVED, "resolves "].iter().any(|verb| incident.description.starts_with(verb))
}
