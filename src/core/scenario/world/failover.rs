//! Clusters and their virtual servers, as far as other plugins need to know them.
//!
//! A cluster plugin records these in the plan, so that name and address services can take part in a
//! cluster without depending on that plugin.

use super::world_plan::WorldPlan;
use std::net::Ipv4Addr;
use winstorm_base::index_type;
use winstorm_sim::{Host, HostId, ProtocolEvent, World};
use winstorm_wire::NetbiosName;

/// A cluster of hosts that can take over each other's services and addresses.
#[derive(Debug)]
pub struct FailoverSet {
    /// The name of the cluster in the scenario.
    pub name: String,
    /// The nodes, in the order of their node numbers.
    pub hosts: Vec<HostId>,
    /// The virtual addresses that move between the nodes.
    pub addresses: Vec<Ipv4Addr>,
    /// The system services that run as cluster resources, by their registry key under `Services`.
    pub services: Vec<&'static str>,
}

/// The nodes of a cluster together with the host of its witness.
#[derive(Debug)]
pub struct NodesAndWitness(pub Vec<HostId>);

index_type!(
    /// An index into [`WorldPlan::virtual_servers`].
    VirtualServerRef
);

/// A NetBIOS name and address that move between the nodes of a cluster. The name belongs to the
/// node on which it is currently running.
pub struct VirtualServer {
    /// The name, with the server suffix `<20>`.
    pub name: NetbiosName,
    /// The address that the scenario configures for the name.
    pub address: Ipv4Addr,
    /// The addresses of which the name needs only one, such as one in each subnet of its cluster. Empty
    /// if the name has the same addresses on every node.
    pub alternatives: Vec<Ipv4Addr>,
    /// The nodes that have to register the name in DNS. Empty if the name has NetBIOS.
    pub needs_dns_on: Vec<HostId>,
    /// The nodes of its cluster.
    pub nodes: Vec<HostId>,
    /// A number that identifies the server to the plugin that created it, unique within the plan.
    pub id: u32,
    /// Returns the current state of the server with the given `id`.
    pub state_now: fn(u32, &World) -> VirtualServerState,
    /// Returns whether a node has the given virtual address, and runs the whole service behind it.
    pub serves_at: fn(&Host, Ipv4Addr) -> bool,
    /// Returns whether that service keeps requests waiting for now, as a database does while it cannot
    /// commit.
    pub delays_requests_at: fn(&Host, Ipv4Addr) -> bool,
}

// The plan digest hashes this text, so it must not contain the address of `state_now`.
impl std::fmt::Debug for VirtualServer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "virtual server {}: {} at {}", self.id, self.name, self.address)
    }
}

/// The state of a [`VirtualServer`] at one moment of a run.
#[derive(Copy, Clone, Default, Debug)]
pub struct VirtualServerState {
    /// Whether the name is online on some node.
    pub is_online: bool,
    /// The address with which the name was started, or `None` if no node has started it.
    pub address: Option<Ipv4Addr>,
}

/// The notice to a node's services that [`VirtualServer::serves_at`] may have become `false`, although no
/// program has ended and no address has gone.
#[derive(Copy, Clone, Debug)]
pub struct ServingEnded;

/// The notice to a node's services that a planned failover ends the service at a virtual address. A service
/// that has connections there emits it as an event, to show that `resets_connections` has had a say.
#[derive(Copy, Clone, Debug)]
pub struct PlannedFailover {
    /// The virtual address.
    pub address: Ipv4Addr,
    /// Whether the connections are reset before the address goes offline.
    pub resets_connections: bool,
}

impl ProtocolEvent for PlannedFailover {}

impl WorldPlan {
    /// Returns the clusters of the scenario.
    pub fn failover_sets(&self) -> &[FailoverSet] {
        self.parts.of()
    }

    /// Returns the cluster of which `host` is a node, if any.
    pub fn failover_set_of(&self, host: HostId) -> Option<&FailoverSet> {
        self.failover_sets().iter().find(|set| set.hosts.contains(&host))
    }

    /// Returns the virtual servers of all clusters.
    pub fn virtual_servers(&self) -> &[VirtualServer] {
        self.parts.of()
    }

    /// Finds the virtual server with the given name, whatever its suffix.
    pub fn virtual_server_named(&self, name: &NetbiosName) -> Option<VirtualServerRef> {
        let index =
            self.virtual_servers().iter().position(|server| server.name.base() == name.base())?;
        Some(VirtualServerRef(index as u32))
    }
}
