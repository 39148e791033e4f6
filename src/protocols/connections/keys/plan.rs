//! The workloads of connections in a plan.

use crate::machines::behavior::{Behavior, Usage};
use crate::machines::presets::{Evidence, Preset};
use std::net::Ipv4Addr;
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::{HostProfile, VirtualServerRef, WorldPlan, host_at};
use winstorm_sim::{HostId, World};
use winstorm_wire::NetbiosName;

/// One workload of connections.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionsPlan {
    /// The name of the workload in the scenario.
    pub name: String,
    pub hosts: Vec<HostId>,
    pub server: Server,
    /// The name that the programs resolve.
    pub server_name: NetbiosName,
    pub preset: Preset,
    pub has_multi_subnet_failover: bool,
    /// Whether the real driver logs in again if its idle connection has been closed. That is not simulated.
    pub recovers_when_idle: bool,
    /// The preset's behavior with the changes that the scenario makes.
    pub behavior: Behavior,
    pub usage: Usage,
}

/// The server to which the programs of a workload connect.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Server {
    /// A host, which answers whenever it runs.
    Host(HostId),
    /// A network name of a cluster, which answers while its group is online.
    Clustered(VirtualServerRef),
}

/// Returns the workloads of connections in the order of the scenario.
pub(crate) fn workloads(plan: &WorldPlan) -> &[ConnectionsPlan] {
    plan.parts.of()
}

/// Returns whether `host` runs Linux, on which the presets were measured.
pub(super) fn is_linux(host: HostId, plan: &WorldPlan) -> bool {
    plan.group_of(host).profile == HostProfile::Samba
}

impl ConnectionsPlan {
    /// Returns the workload's part of the names of its metrics.
    pub(crate) fn metric_part(&self) -> String {
        slug(&self.name)
    }

    /// Returns the program as users know it, such as `tedious with MultiSubnetFailover`.
    pub(crate) fn program(&self) -> String {
        let option = if self.has_multi_subnet_failover { " with MultiSubnetFailover" } else { "" };
        format!("{}{option}", self.preset.title)
    }

    /// Returns the reason why the results of this workload are not those of a measured setup, if any.
    pub(crate) fn caveat(&self, plan: &WorldPlan) -> Option<&'static str> {
        match self.preset.evidence {
            Evidence::Documents => Some("client from documents"),
            _ if !self.hosts.iter().all(|&host| is_linux(host, plan)) => {
                Some("client measured only on Linux")
            }
            Evidence::ConnectingMeasured(_) => Some("client measured only while connecting"),
            Evidence::Measured(_) => None,
        }
    }
}

impl Server {
    /// Returns an address at which the server is running now, whether or not clients can reach it.
    pub(crate) fn address_now(self, plan: &WorldPlan, world: &World) -> Option<Ipv4Addr> {
        match self {
            Server::Host(host) => {
                let host = world.host(host);
                host.is_running().then(|| host.address())
            }
            Server::Clustered(server) => {
                let server = &plan.virtual_servers()[server.index()];
                let address = (server.state_now)(server.id, world).address?;
                let node = world.host(host_at(address, world)?);
                (node.is_running() && (server.serves_at)(node, address)).then_some(address)
            }
        }
    }
}
