//! What WINS servers are now. One of a cluster runs on whichever node has it, or on none.

use super::plan::WinsPlanExt;
use crate::nameserver::model::asked::NetbiosHostExt;
use crate::wins::{NameRecord, RecordState, WinsServer};
use std::net::Ipv4Addr;
use winstorm_scenario::{HostRef, WorldPlan};
use winstorm_sim::cpu::NAME_CHANGES;
use winstorm_sim::{Host, HostId, World};

/// The host that runs a server now: of a cluster's, the node that does, or else its first.
pub fn serving(server: HostRef, plan: &WorldPlan, world: &World) -> HostId {
    let nodes = plan.wins_cluster(server).map_or(&[][..], |cluster| &cluster.hosts);
    let runs = |host: &HostId| world.host(*host).wins().is_some();
    nodes.iter().map(|node| node.id()).find(runs).unwrap_or(server.id())
}

/// The service of a WINS server, while it runs.
pub fn wins_at<'a>(server: HostRef, plan: &WorldPlan, world: &'a World) -> Option<&'a WinsServer> {
    world.host(serving(server, plan, world)).wins()
}

/// How many records a server has, of an owner and in a state if these are said.
pub fn record_count(
    server: HostRef,
    (owner, state): (Option<Ipv4Addr>, Option<RecordState>),
    plan: &WorldPlan,
    world: &World,
) -> u64 {
    let Some(wins) = wins_at(server, plan, world) else { return 0 };
    let fits = |record: &NameRecord| {
        owner.is_none_or(|owner| record.owner.address() == owner)
            && state.is_none_or(|state| record.state == state)
    };
    wins.core().names.unsorted().filter(|record| fits(record)).count() as u64
}

/// Changes of names that wait for a server's processor; no number while the host is off.
pub fn waiting(host: &Host) -> f64 {
    let server = host.hardware().filter(|_| host.is_up());
    server.map_or(f64::NAN, |server| server.cpu().waiting(NAME_CHANGES) as f64)
}
