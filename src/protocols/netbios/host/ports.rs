//! Routes broadcasts on the name service ports to the hosts that hold the name in question.

use crate::machines::nbt::NameUse;
use crate::machines::wire::discovery::PORT as DISCOVERY_PORT;
use winstorm_sim::net::SubnetId;
use winstorm_sim::{Addressees, HostContext, Subscription, World};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::{PORT, peek_is_group_claim, peek_name};

/// The subscription key for WINS server announcements. Broadcasts are delivered by key, and all
/// WINS servers subscribe with this one, so each receives every announcement on its subnet.
const SERVERS: [u8; 16] = [0; 16];

/// Registers the broadcast routing of the name service ports with `world`.
pub fn open_ports(world: &mut World) {
    world.open_port(PORT, broadcast_addressees);
    world.open_port(DISCOVERY_PORT, |_| Addressees::All(SERVERS));
}

/// Starts or stops a host's subscription to broadcasts about `name` on a subnet.
pub(super) fn listen(
    cx: &mut HostContext<'_>,
    on: SubnetId,
    name: &NetbiosName,
    kind: NameUse,
    listens: bool,
) {
    let subscription = match kind {
        _ if !listens => Subscription::Unsubscribed,
        NameUse::Group => Subscription::Member,
        NameUse::Unique => Subscription::Exclusive,
    };
    cx.listen(on, PORT, *name.as_bytes(), subscription);
}

/// Starts or stops the subscription of the host's WINS server to announcements.
pub(super) fn listen_for_servers(cx: &mut HostContext<'_>, on: SubnetId, listens: bool) {
    let subscription = if listens { Subscription::Exclusive } else { Subscription::Unsubscribed };
    cx.listen(on, DISCOVERY_PORT, SERVERS, subscription);
}

/// Returns the recipients of a name service broadcast, based on the name that it refers to.
fn broadcast_addressees(payload: &[u8]) -> Addressees {
    match peek_name(payload) {
        // Group members ignore other members joining and leaving (RFC 1002 5.1.1.5).
        Some(name) if peek_is_group_claim(payload) => Addressees::Exclusive(*name.as_bytes()),
        Some(name) => Addressees::All(*name.as_bytes()),
        None => Addressees::NoHosts,
    }
}
