//! Describes the events common to all hosts, and dispatches other events and packets to the
//! protocols' formatters.

use std::sync::Arc;
use winstorm_base::figures::some_of;
use winstorm_base::hash_bytes;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Life, Routine};
use winstorm_scenario::metrics::PacketWords;
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::{Ended, HostRef, Narrator, Plan, Saying};
use winstorm_sim::net::{PacketHeader, TcpSegment, Transport};
use winstorm_sim::{Happening, What, World};

/// Returns the event formatters for a run of `plan`.
pub(super) fn narrators(plan: &Arc<Plan>) -> Vec<Box<dyn Narrator>> {
    let own = plan.plugins().iter().filter_map(|protocol| (protocol.watching.narrator)(plan));
    own.chain([Box::new(HostNarrator(plan.clone())) as _]).collect()
}

/// Describes a packet in the terms of its protocol.
pub fn packet_in_words(plan: &Plan, header: &PacketHeader, payload: &[u8]) -> PacketWords {
    let port = header.source.port().min(header.destination.port());
    let of_protocol = || {
        let known = plan
            .plugins()
            .iter()
            .find_map(|protocol| (protocol.watching.packet)(plan, header, payload));
        known.unwrap_or_else(|| {
            PacketWords::new("unknown", format!("{} bytes of port {port}", payload.len()))
        })
    };
    let Transport::Tcp(segment) = header.transport else { return of_protocol() };
    let words =
        match [TcpSegment::RST, TcpSegment::SYN, TcpSegment::ACK].map(|flag| segment.has(flag)) {
            _ if !payload.is_empty() => of_protocol(),
            [true, ..] => {
                PacketWords::new("reset", format!("a reset of the connection to port {port}"))
            }
            [_, true, false] => {
                PacketWords::new("connect", format!("a request to connect to port {port}"))
            }
            [_, true, true] => PacketWords::routine("connected", "its consent to the connection"),
            _ if segment.has(TcpSegment::FIN) => {
                PacketWords::routine("close", "the end of its side of the connection")
            }
            _ => PacketWords::routine("ack", "an acknowledgement"),
        };
    // A connection is one transaction.
    let ends = format!(
        "{} {}",
        header.source.min(header.destination),
        header.source.max(header.destination)
    );
    PacketWords { transaction: Some(hash_bytes(ends.as_bytes())), ..words }
}

struct HostNarrator(Arc<Plan>);

impl Narrator for HostNarrator {
    fn tell(&mut self, happening: &Happening<'_>, _: &World) -> Option<Saying> {
        let (kind, says) = match happening.what {
            What::Up => (Life, "is up"),
            What::Down(how) => (Life, how.words()),
            What::Paused(true) => (Life, "stands still"),
            What::Paused(false) => (Life, "goes on"),
            What::QueueFull => (Decision, "drops a request: its queue is full"),
            What::BusReset { is_fault: false, dropped: 0 } => (Change, "resets the shared bus"),
            What::BusReset { is_fault: false, .. } => {
                (Decision, "resets the shared bus, which breaks the reservations of its disks")
            }
            What::Program { program, runs } => {
                let programs = &self.0.group_of(HostRef(happening.host.0)).programs;
                let name = programs.get(usize::from(program))?.name.to_string();
                let says =
                    if runs { format!("runs {name}") } else { format!("runs {name} no more") };
                return Some((Life, says, vec![name]));
            }
            // The timeline or the affected protocol describes these events.
            What::Moved
            | What::Logged(_)
            | What::Registry
            | What::BusReset { is_fault: true, .. }
            | What::ReservationLost
            | What::VolumeChecked { .. }
            | What::Violated(_)
            | What::Told(..) => return None,
        };
        Some((kind, says.into(), Vec::new()))
    }
}

/// Describes a completed lookup.
pub(super) fn lookup_in_words(Ended { lookup, name, found, .. }: &Ended<'_>) -> Saying {
    let took = lookup.ended.since(lookup.started);
    let flaw = match lookup.answer {
        LookupResult::Stale => ": a stale answer, it is there no more",
        LookupResult::Wrong => ": a wrong answer",
        LookupResult::Ghost => ": that machine is down",
        _ => "",
    };
    let says = match found {
        [] => format!("gives up its look-up of {name} after {took}"),
        all => format!(
            "finds {name} at {} after {took}{flaw}",
            some_of(all.iter().map(ToString::to_string))
        ),
    };
    let kind = if found.is_empty() || !flaw.is_empty() { Decision } else { Routine };
    (kind, says, vec![name.to_string()])
}
