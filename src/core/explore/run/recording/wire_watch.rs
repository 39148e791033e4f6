//! Observes the messages of a run for the points of a search, and classifies disk writes.
//! Observing does not affect the run.

use super::formatting::describe_packet;
use std::sync::{Arc, Mutex, MutexGuard};
use winstorm_scenario::{OTHER_WRITES, Plan, host_at};
use winstorm_sim::disk::DiskWrite;
use winstorm_sim::net::{Capture, Carrier, Frame, FrameLocation, PacketHeader, Station};
use winstorm_sim::{HostId, World};

/// Something that a host or the network has done during the current event.
pub(crate) enum WireEvent<'a> {
    /// A host has put a message on its subnet.
    Sent(&'a SentMessage),
    /// A router or link has begun to carry the message with this identification.
    Carried(Carrier, u16),
}

/// A message that a host has put on its subnet.
pub(crate) struct SentMessage {
    pub from: HostId,
    /// The host that has the destination address; `None` for a broadcast or an unassigned address.
    pub to: Option<HostId>,
    /// A number that identifies the message among those in flight.
    pub identification: u16,
    header: PacketHeader,
    payload: Vec<u8>,
}

/// The source of a run's [`WireEvent`]s. One clone is the network's capture, and another is drained.
#[derive(Clone, Default)]
pub(crate) struct WireWatch(Arc<Mutex<Frames>>);

/// The frames of the current event.
#[derive(Default)]
struct Frames {
    sent: Vec<SentMessage>,
    carried: Vec<(Carrier, u16)>,
}

impl Capture for WireWatch {
    fn frame(&mut self, frame: &Frame<'_>) {
        let Frames { sent, carried } = &mut *self.frames();
        let identification = frame.identification;
        match frame.sender {
            // A duplicate that the network has made is not another message.
            Station::Host(_)
                if sent.last().is_some_and(|last| last.identification == identification) => {}
            Station::Host(host) => {
                let header = frame.header;
                let payload = frame.payload.to_vec();
                let from = HostId(host.0);
                sent.push(SentMessage { from, to: None, identification, header, payload });
            }
            Station::Router(router) => carried.push((Carrier::Router(router), identification)),
        }
        if let FrameLocation::Link { link, .. } = frame.place {
            carried.push((Carrier::Link(link), identification));
        }
    }
}

impl SentMessage {
    /// Returns the kind of the message, which is its label in traces.
    pub(crate) fn kind(&self, plan: &Plan) -> String {
        describe_packet(plan, &self.header, &self.payload).label
    }
}

impl WireWatch {
    /// Passes to `take` what has happened since the last call.
    pub(crate) fn drain(&self, world: &World, take: &mut dyn FnMut(WireEvent<'_>)) {
        let Frames { sent, carried } = &mut *self.frames();
        for message in sent.drain(..) {
            let to = host_at(*message.header.destination.ip(), world);
            take(WireEvent::Sent(&SentMessage { to, ..message }));
        }
        for (carrier, message) in carried.drain(..) {
            take(WireEvent::Carried(carrier, message));
        }
    }

    fn frames(&self) -> MutexGuard<'_, Frames> {
        self.0.lock().expect("a panic ends the run")
    }
}

/// Returns the kind of `write`, by which a trigger selects it.
pub(crate) fn write_kind(plan: &Plan, write: &DiskWrite) -> &'static str {
    let mut kinds = plan.plugins.iter().flat_map(|plugin| plugin.tracing.write_kinds);
    kinds.find(|kind| (kind.has_file)(&write.file)).map_or(OTHER_WRITES, |kind| kind.name)
}
