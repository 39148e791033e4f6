//! Packet capture. A capture observes every frame as it is put on a subnet or link, and cannot
//! affect the run. When disabled, capture costs one branch.

use super::counters::DropCause;
use super::packet::PacketHeader;
use super::topology::{LinkId, RouterId, SubnetId};
use winstorm_base::{ActorId, SimTime};

/// The subnet or link on which a frame was observed.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FrameLocation {
    /// The frame was sent on this subnet.
    Subnet(SubnetId),
    /// The frame was sent in one direction of a link.
    Link {
        /// The link that carried the frame.
        link: LinkId,
        /// `true` for the direction from the link's first router to its second.
        forward: bool,
    },
}

/// The sender or receiver of a frame on one subnet or link.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Station {
    /// A host, identified by its actor.
    Host(ActorId),
    /// A router.
    Router(RouterId),
}

impl Station {
    /// The least of all stations.
    pub(super) const FIRST: Station = Station::Host(ActorId(0));

    /// Returns the station's Ethernet address, from the locally administered range. All adapters of
    /// a station share this address.
    pub fn hardware_address(self) -> [u8; 6] {
        let (kind, [a, b, c, d]) = match self {
            Station::Host(host) => (0, host.0.to_be_bytes()),
            Station::Router(router) => (1, router.0.to_be_bytes()),
        };
        [2, kind, a, b, c, d]
    }
}

/// The IPv4 identification of each packet in flight, indexed by packet slot. Only captures show
/// this field, so the table stays empty without a capture.
#[derive(Clone, Default, Debug)]
pub(super) struct Identifications {
    by_slot: Vec<u16>,
    last: u16,
}

impl Identifications {
    /// Gives the packet in `slot` the next identification.
    pub(super) fn assign(&mut self, slot: u32) {
        self.last = self.last.wrapping_add(1);
        self.set(slot, self.last);
    }

    pub(super) fn get(&self, slot: u32) -> u16 {
        self.by_slot.get(slot as usize).copied().unwrap_or(0)
    }

    pub(super) fn set(&mut self, slot: u32, identification: u16) {
        self.by_slot.resize(self.by_slot.len().max(slot as usize + 1), 0);
        self.by_slot[slot as usize] = identification;
    }
}

/// A frame observed at the moment it is sent.
#[derive(Copy, Clone, Debug)]
pub struct Frame<'a> {
    /// The time at which the frame was put on the subnet or link.
    pub time: SimTime,
    /// The subnet or link that carries the frame.
    pub place: FrameLocation,
    /// The host that sent the packet, or the router that forwards it.
    pub sender: Station,
    /// The host or router at the end of this hop, or `None` for a broadcast or multicast.
    pub receiver: Option<Station>,
    /// The IPv4 identification, which is the same on every hop of a packet.
    pub identification: u16,
    /// The IPv4 and transport header fields.
    pub header: PacketHeader,
    /// The UDP or TCP payload.
    pub payload: &'a [u8],
    /// The reason why the frame will be dropped, if already known.
    pub dropped: Option<DropCause>,
}

/// An observer of all frames on the network.
pub trait Capture: Send {
    /// Called for each frame, in the order of sending.
    fn frame(&mut self, frame: &Frame<'_>);
}

/// The capture of a network, if it has one. A clone of the network has none.
pub(super) struct CaptureSlot(pub Option<Box<dyn Capture>>);

impl Clone for CaptureSlot {
    fn clone(&self) -> CaptureSlot {
        CaptureSlot(None)
    }
}
