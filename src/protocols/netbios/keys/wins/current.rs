//! Queries about the current state of WINS servers. A clustered server runs on whichever node owns
//! it, or on none.

use crate::host::operations::NetbiosHostExt;
use crate::keys::servers::{ClusteredWins, WinsPlanExt};
use crate::machines::wins::{Owner, RecordState, WinsServer};
use std::net::Ipv4Addr;
use winstorm_scenario::{HostView, WorldPlan};
use winstorm_sim::cpu::NAME_CHANGES;
use winstorm_sim::{Host, HostId, World};

/// Returns the host that currently runs `server`. For a clustered server that is not running, this
/// is the first node.
pub(crate) fn current_host(server: HostId, plan: &WorldPlan, world: &World) -> HostId {
    let nodes = plan.wins_cluster(server).map_or(&[][..], |cluster| &cluster.hosts);
    let runs = |host: &HostId| world.host(*host).wins().is_some();
    nodes.iter().copied().find(runs).unwrap_or(server)
}

/// Returns the state machine of `server`, or `None` if it is not running.
pub(crate) fn wins_at<'a>(
    server: HostId,
    plan: &WorldPlan,
    world: &'a World,
) -> Option<&'a WinsServer> {
    world.host(current_host(server, plan, world)).wins()
}

/// Returns the name of the WINS server at `address`. A clustered server is named by its network
/// name and address, whichever node runs it.
pub(crate) fn describe_server_at(view: &HostView<'_>, address: Ipv4Addr) -> String {
    match view
        .plan
        .parts
        .of::<ClusteredWins>()
        .iter()
        .find(|cluster| cluster.address == Some(address))
    {
        Some(clustered) => format!("{} ({address})", clustered.name.to_uppercase()),
        None => view.describe_address(address),
    }
}

/// Returns the state machine of `server`, or `None` if it is not running or its host is paused.
pub(crate) fn running_wins_at<'a>(
    server: HostId,
    plan: &WorldPlan,
    world: &'a World,
) -> Option<&'a WinsServer> {
    // A paused node keeps its instance after another node has taken over the server.
    let hosts = plan.server_hosts(&server).iter().map(|host| world.host(*host));
    hosts.filter(|host| host.is_running()).find_map(NetbiosHostExt::wins)
}

/// Counts a server's records, optionally only those with the given owner and state.
pub(crate) fn record_count(
    wins: &WinsServer,
    owner: Option<Ipv4Addr>,
    state: Option<RecordState>,
) -> u64 {
    let names = &wins.core().names;
    let count = |state| {
        owner.map_or_else(|| names.count_in(state), |owner| names.count_of(Owner(owner), state))
    };
    let states = [RecordState::Active, RecordState::Released, RecordState::Tombstone];
    state.map_or_else(|| states.map(count).iter().sum(), count) as u64
}

/// Returns the number of requests to change a name record that are queued for the host's processor.
/// Returns NaN while the host is off.
pub(crate) fn queue_length(host: &Host) -> f64 {
    match host.hardware() {
        Some(hardware) if host.is_up() => hardware.cpu().waiting(NAME_CHANGES) as f64,
        _ => f64::NAN,
    }
}
