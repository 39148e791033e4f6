//! Whom a broadcast to port 138 concerns. A host announcement wakes the master alone, so what the hosts of a
//! subnet hear of each other grows with their number and not with its square.

use super::mailslots;
use crate::topic_of;
use crate::wire::browse::peek_frame;
use crate::wire::datagram::PORT;
use winstorm_sim::{Addressees, World};

/// Tells a world how the port is read.
pub(super) fn open_ports(world: &mut World) {
    world.open_port(PORT, |payload| match peek_frame(payload) {
        Some((to, frame)) => Addressees::All(*topic_of(to, &frame).as_bytes()),
        None => mailslots::addressees(payload).unwrap_or(Addressees::Nobody),
    });
}
