//! The installation of clusters in a world, and access to them from outside.

use super::service::ClusterHost;
use super::site::{ClusterSite, ClusterSpec, Clusters};
use crate::machines::io::Control;
use winstorm_base::ActorId;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{Host, HostContext, HostId, HostState, World};

/// Gives observers access to a host's cluster service.
pub trait ClusteredHost {
    /// Returns the cluster service and its resources, or `None` if the host is not a cluster node.
    fn cluster(&self) -> Option<&ClusterHost>;
}

impl ClusteredHost for Host {
    fn cluster(&self) -> Option<&ClusterHost> {
        self.service()
    }
}

/// Creates the clusters of a world, lists them, and sends requests to them.
pub trait ClusterWorld {
    /// Creates a cluster from existing hosts and returns its index. The same index identifies the
    /// cluster's shared SCSI bus, whose events are delivered to `actor`.
    fn add_cluster(&mut self, spec: ClusterSpec, actor: ActorId, sched: &mut Kernel) -> usize;
    /// Returns the clusters in index order.
    fn clusters(&self) -> &[ClusterSite];
    /// Sends a control request to the service on a node, which replies with
    /// [`Answer`](super::events::ClusterProtocolEvent::Answer). Returns `false` if there is no service
    /// to receive it.
    fn send_cluster_control(
        &mut self,
        id: HostId,
        request: u32,
        control: &Control,
        sched: &mut Kernel,
    ) -> bool;
}

impl ClusterWorld for World {
    fn add_cluster(&mut self, spec: ClusterSpec, actor: ActorId, sched: &mut Kernel) -> usize {
        super::install::set_up(self, spec, actor, sched)
    }

    fn clusters(&self) -> &[ClusterSite] {
        self.shared::<Clusters>().map_or(&[], |clusters| &clusters.0)
    }

    fn send_cluster_control(
        &mut self,
        id: HostId,
        request: u32,
        control: &Control,
        sched: &mut Kernel,
    ) -> bool {
        at_service(self, id, sched, |host, cx| host.send_control(request, control, cx))
            == Some(true)
    }
}

/// Runs `act` on the cluster service of a host. Returns `None` if the host is not powered on or is
/// not a cluster node.
pub(crate) fn at_service<T>(
    world: &mut World,
    id: HostId,
    sched: &mut Kernel,
    act: impl FnOnce(&mut ClusterHost, &mut HostContext<'_>) -> T,
) -> Option<T> {
    if world.host(id).state() == HostState::On { world.with(id, sched, act) } else { None }
}
