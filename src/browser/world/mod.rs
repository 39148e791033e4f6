//! Browsers and datagrams to names in scenarios.

pub mod mailslots;

use crate::sim::{Addressees, World};
use crate::wire::datagram::PORT;

/// Tells a world how port 138 is read.
fn open_ports(world: &mut World) {
    world.open_port(PORT, |payload| mailslots::addressees(payload).unwrap_or(Addressees::Nobody));
}
