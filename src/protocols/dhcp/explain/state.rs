//! The state tables for leases granted by servers and held by clients, and a server's lane on the
//! timeline and role in the network diagram.

use crate::host::addressing::owner_of;
use crate::host::client::lease_of;
use crate::host::server::server_of;
use crate::keys::setup::ServerFact;
use crate::machines::client::Lease;
use crate::machines::server::ServerEvent;
use winstorm_base::{ActorId, SimDuration, WallTime};
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables, Topology};
use winstorm_scenario::{HostView, Plan};
use winstorm_sim::{HostEventKind, ServiceControlEvent};

const GIVEN: StateTableHeader = ("leases granted", &["address", "client", "expires"]);
const HELD: StateTableHeader = ("leases held", &["address", "from", "renews", "expires"]);

pub(crate) fn state(view: &HostView<'_>, out: &mut StateTables) {
    for (address, lease) in server_of(view.host()).iter().flat_map(|server| server.leases()) {
        let client =
            lease.holder.as_ref().and_then(|holder| owner_of(holder.client.as_bytes(), view.plan));
        let client = client.unwrap_or("a bad address".into());
        out.row(GIVEN, &[&address, &client, &view.describe_wall_time(lease.until)]);
    }
    if let Some(lease) = lease_of(view.host())
        && view.host().is_up()
    {
        let [renews, expires] = [lease.renewal_secs, lease.duration_secs].map(|seconds| {
            view.describe_wall_time(match seconds {
                Lease::INFINITE => WallTime::NEVER,
                _ => lease.obtained + SimDuration::from_secs(seconds.into()),
            })
        });
        out.row(HELD, &[&lease.address, &view.describe_address(lease.server), &renews, &expires]);
    }
}

pub(crate) fn topology(plan: &Plan) -> Topology {
    let servers = ServerFact::of(plan).flat_map(|(hosts, _)| hosts);
    let roles = servers.map(|host| (ActorId(host.0), "DHCP server".into()));
    Topology { roles: roles.collect(), ..Topology::default() }
}

pub(crate) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    // The server emits no event when a cluster starts or stops it, so check whenever roles move.
    let is_control = what.protocol_event::<ServiceControlEvent>().is_some();
    if matches!(what, HostEventKind::Up) || what.moves_roles() || is_control {
        let state = server_of(view.host()).map(|_| (LaneTone::Serving, "serving DHCP".into()));
        out.set_host_state("dhcp", state);
    }
    if let Some(ServerEvent::Leased { .. } | ServerEvent::Refused { .. }) = what.protocol_event() {
        out.count_answer("DHCP");
    }
}
