//! The state tables for leases granted by servers and held by clients, and a server's lane on the
//! timeline.

use super::client::lease_of;
use super::server::server_of;
use crate::Lease;
use winstorm_base::{SimDuration, WallTime};
use winstorm_scenario::Glance;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateHead, StateTables};
use winstorm_sim::What;

const GIVEN: StateHead = ("leases given", &["address", "client", "expires"]);
const HELD: StateHead = ("leases held", &["address", "from", "renews", "expires"]);

pub(super) fn state(glance: &Glance<'_>, out: &mut StateTables) {
    for (address, lease) in server_of(glance.host()).iter().flat_map(|server| server.leases()) {
        let client =
            lease.holder.as_ref().and_then(|it| super::owner_of(it.client.as_bytes(), glance.plan));
        out.row(
            GIVEN,
            &[&address, &client.unwrap_or("a bad address".into()), &glance.when(lease.until)],
        );
    }
    if let Some(lease) = lease_of(glance.host()).filter(|_| glance.host().is_up()) {
        let [renews, expires] = [lease.renews, lease.lasts].map(|seconds| {
            glance.when(match seconds {
                Lease::FOR_EVER => WallTime::NEVER,
                _ => lease.obtained + SimDuration::from_secs(seconds.into()),
            })
        });
        out.row(HELD, &[&lease.address, &glance.who(lease.server), &renews, &expires]);
    }
}

pub(super) fn lane(what: &What<'_>, glance: &Glance<'_>, out: &mut dyn LaneMarker) {
    // The server emits no event when a cluster starts or stops it, so check whenever roles move.
    if matches!(what, What::Up) || what.moves_roles() {
        out.host_is(
            "dhcp",
            server_of(glance.host()).map(|_| (LaneTone::Serving, "serving DHCP".into())),
        );
    }
}
