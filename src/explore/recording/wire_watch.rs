//! Observes the messages and disk writes of a run, for triggers and for the points of a search.
//! Observing does not affect the run.

use super::formatting::describe_packet;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use winstorm_base::SortedMap;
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
    /// A host has submitted a write of this kind.
    Written(HostId, &'static str, DiskWrite),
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

/// The source of a run's [`WireEvent`]s.
pub(crate) struct WireWatch {
    plan: Arc<Plan>,
    frames: Frames,
    /// The kind of each file that has been written.
    write_kinds: SortedMap<String, &'static str>,
}

/// The frames of the current event. Clones refer to the same lists.
#[derive(Clone, Default)]
struct Frames(Rc<RefCell<(Vec<SentMessage>, Vec<(Carrier, u16)>)>>);

impl Capture for Frames {
    fn frame(&mut self, frame: &Frame<'_>) {
        let ((sent, carried), identification) = (&mut *self.0.borrow_mut(), frame.identification);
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
    /// Starts watching `world`, whose capture is replaced.
    pub(crate) fn start(plan: Arc<Plan>, world: &mut World) -> WireWatch {
        let frames = Frames::default();
        world.net.set_capture(Some(Box::new(frames.clone())));
        world.watch_disks();
        WireWatch { plan, frames, write_kinds: SortedMap::new() }
    }

    /// Passes to `take` what has happened since the last call, disk writes first.
    pub(crate) fn drain(&mut self, world: &World, take: &mut dyn FnMut(WireEvent<'_>)) {
        for (host, write) in world.take_disk_writes() {
            let kind = *self.write_kinds.entry(write.file.clone()).or_insert_with(|| {
                let mut kinds =
                    self.plan.plugins.iter().flat_map(|plugin| plugin.reporting.write_kinds);
                kinds
                    .find(|kind| (kind.has_file)(&write.file))
                    .map_or(OTHER_WRITES, |kind| kind.name)
            });
            take(WireEvent::Written(host, kind, write));
        }
        let (sent, carried) = &mut *self.frames.0.borrow_mut();
        for message in sent.drain(..) {
            let to = host_at(*message.header.destination.ip(), world);
            take(WireEvent::Sent(&SentMessage { to, ..message }));
        }
        for (carrier, message) in carried.drain(..) {
            take(WireEvent::Carried(carrier, message));
        }
    }
}
