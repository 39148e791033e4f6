//! Whom a broadcast to the ports of names concerns: those who hold its name.

use crate::nbt::NameUse;
use crate::wire::discovery::PORT as DISCOVERY_PORT;
use winstorm_sim::net::SubnetId;
use winstorm_sim::{Addressees, Desk, Ear, World};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::{PORT, peek_is_of_member, peek_name};

/// What all WINS servers listen for on the port of their announcements.
const SERVERS: [u8; 16] = [0; 16];

/// Tells a world how the ports of names are read.
pub fn open_ports(world: &mut World) {
    world.open_port(PORT, about);
    world.open_port(DISCOVERY_PORT, |_| Addressees::All(SERVERS));
}

/// A host listens for a name on a subnet, or does not any more.
pub(super) fn listen(
    desk: &mut Desk<'_>,
    on: SubnetId,
    name: &NetbiosName,
    kind: NameUse,
    listens: bool,
) {
    let ear = match kind {
        _ if !listens => Ear::Deaf,
        NameUse::Group => Ear::Member,
        NameUse::Unique => Ear::Alone,
    };
    desk.listen(on, PORT, *name.as_bytes(), ear);
}

/// A WINS server of the host hears announcements, or does not any more.
pub(super) fn listen_for_servers(desk: &mut Desk<'_>, on: SubnetId, listens: bool) {
    desk.listen(on, DISCOVERY_PORT, SERVERS, if listens { Ear::Alone } else { Ear::Deaf });
}

/// A message of the name service is about a name.
fn about(payload: &[u8]) -> Addressees {
    match peek_name(payload) {
        // Members let others come and go (RFC 1002 5.1.1.5).
        Some(name) if peek_is_of_member(payload) => Addressees::Alone(*name.as_bytes()),
        Some(name) => Addressees::All(*name.as_bytes()),
        None => Addressees::Nobody,
    }
}
