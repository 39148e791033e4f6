//! What can happen to any host, in words; and the way to the words that protocols have for their own.

use crate::measure::IncidentKind::{Change, Decision, Life, Routine};
use crate::measure::PacketWords;
use crate::measure::lookups::LookupResult;
use crate::net::PacketHeader;
use crate::protocols::protocols;
use crate::scenario::{Ended, HostRef, Narrator, Plan, Saying};
use crate::sim::{Happening, What, World};
use std::sync::Arc;

/// Those who tell of a plan's run.
pub(super) fn narrators(plan: &Arc<Plan>) -> Vec<Box<dyn Narrator>> {
    let own = protocols().filter_map(|protocol| (protocol.watching.narrator)(plan));
    own.chain([Box::new(HostNarrator(plan.clone())) as _]).collect()
}

/// A packet in the words of its protocol.
pub fn packet_in_words(plan: &Plan, header: &PacketHeader, payload: &[u8]) -> PacketWords {
    let known = protocols().find_map(|protocol| (protocol.watching.packet)(plan, header, payload));
    known.unwrap_or_else(|| {
        let label = format!("port {}", header.destination.port());
        let says = format!("{} bytes for {label}", payload.len());
        PacketWords { label, says, ..PacketWords::default() }
    })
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
            // The timeline has these, or the protocol that they matter to.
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

/// The end of a look-up.
pub(super) fn lookup_in_words(Ended { lookup, name, found }: &Ended<'_>) -> Saying {
    let took = lookup.ended.since(lookup.started);
    let flaw = match lookup.answer {
        LookupResult::Stale => ": a stale answer, it is there no more",
        LookupResult::Wrong => ": a wrong answer",
        LookupResult::Ghost => ": that machine is down",
        _ => "",
    };
    let says = match found.first() {
        None => format!("gives up its look-up of {name} after {took}"),
        Some(address) => format!("finds {name} at {address} after {took}{flaw}"),
    };
    let kind = if found.is_empty() || !flaw.is_empty() { Decision } else { Routine };
    (kind, says, vec![name.to_string()])
}
