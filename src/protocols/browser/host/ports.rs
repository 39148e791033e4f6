//! Selects the receivers of a broadcast to port 138.
//!
//! A host announcement wakes only the master, so the cost of a subnet's announcements is linear
//! rather than quadratic in the number of hosts.

use crate::machines::topics::topic_of;
use crate::machines::wire::browse::peek_frame;
use crate::machines::wire::datagram::PORT;
use winstorm_sim::{Addressees, World};

/// Registers the function that maps broadcasts on port 138 to their receivers.
pub(crate) fn open_ports(world: &mut World) {
    world.open_port(PORT, |payload| match peek_frame(payload) {
        Some((to, frame)) => Addressees::All(*topic_of(to, &frame).as_bytes()),
        None => super::mailslots::addressees(payload).unwrap_or(Addressees::NoHosts),
    });
}
