//! Selects the receivers of a broadcast to port 138.
//!
//! A host announcement wakes only the master, so the cost of a subnet's announcements is linear
//! rather than quadratic in the number of hosts.

use super::mailslots;
use crate::topic_of;
use crate::wire::browse::peek_frame;
use crate::wire::datagram::PORT;
use winstorm_sim::{Addressees, World};

/// Registers the function that maps broadcasts on port 138 to their receivers.
pub(super) fn open_ports(world: &mut World) {
    world.open_port(PORT, |payload| match peek_frame(payload) {
        Some((to, frame)) => Addressees::All(*topic_of(to, &frame).as_bytes()),
        None => mailslots::addressees(payload).unwrap_or(Addressees::NoHosts),
    });
}
