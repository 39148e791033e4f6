//! Packet capture. A capture observes every frame as it is put on a subnet or link, and cannot
//! affect the run. When disabled, capture costs one branch.

use super::counters::DropCause;
use super::packet::PacketHeader;
use super::topology::{LinkId, SubnetId};
use winstorm_base::SimTime;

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

/// A frame observed at the moment it is sent.
#[derive(Copy, Clone, Debug)]
pub struct Frame<'a> {
    /// The time at which the frame was put on the subnet or link.
    pub time: SimTime,
    /// The subnet or link that carries the frame.
    pub place: FrameLocation,
    /// The IPv4 and transport header fields.
    pub header: PacketHeader,
    /// The UDP or TCP payload.
    pub payload: &'a [u8],
    /// The reason why the frame will be dropped, if already known.
    pub dropped: Option<DropCause>,
}

/// An observer of all frames on the network.
pub trait Capture {
    /// Called for each frame, in the order of sending.
    fn frame(&mut self, frame: &Frame<'_>);
}
