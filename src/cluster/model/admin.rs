//! Administrative actions on simulated clusters and their services, and read access for observers.

use super::service::ClusterHost;
use super::site::{ClusterSite, ClusterSpec, Clusters};
use super::storage::own_path;
use crate::{CLUSDB, Control, NetworkId, ResourceId, StartSwitches};
use winstorm_base::{ActorId, Scheduler};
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

/// Administrative actions on clusters.
///
/// Actions have no effect on a host that is not a cluster node. Actions on the service require the
/// node to be powered on.
pub trait ClusterWorld {
    /// Creates a cluster from existing hosts and returns its index. The same index identifies the
    /// cluster's shared SCSI bus, whose events are delivered to `actor`.
    fn add_cluster(&mut self, spec: ClusterSpec, actor: ActorId, sched: &mut Kernel) -> usize;
    /// Returns the clusters in index order.
    fn clusters(&self) -> &[ClusterSite];
    /// Sends a control request to the service on a node, which replies with
    /// [`Answer`](super::ClusterProtocolEvent::Answer). Returns `false` if there is no service
    /// to receive it.
    fn send_cluster_control(
        &mut self,
        id: HostId,
        request: u32,
        control: &Control,
        sched: &mut Kernel,
    ) -> bool;
    /// Starts the cluster service. Does nothing if it is running.
    fn start_cluster_service(&mut self, id: HostId, switches: StartSwitches, sched: &mut Kernel);
    /// Stops the cluster service gracefully.
    fn stop_cluster_service(&mut self, id: HostId, sched: &mut Kernel);
    /// Kills the cluster service's process. The service control manager may restart it.
    fn kill_cluster_service(&mut self, id: HostId, sched: &mut Kernel);
    /// Hangs the cluster service, or resumes it if `hung` is `false`. During a hang, only the
    /// service's network and disk drivers keep running.
    fn hang_cluster_service(&mut self, id: HostId, hung: bool, sched: &mut Kernel);
    /// Kills the resource monitor process that hosts `resource`. All other resources in the same
    /// monitor stop too.
    fn kill_monitor(&mut self, id: HostId, resource: ResourceId, sched: &mut Kernel);
    /// Fails or repairs a node's adapter on `network`.
    fn set_adapter(&mut self, id: HostId, network: NetworkId, works: bool, sched: &mut Kernel);
    /// Changes the password of the cluster's service account. Services started afterwards have a
    /// different token from those already running (Q317232).
    fn change_password(&mut self, cluster: usize);
    /// Rewrites a node's local copy of the database. `change` receives the current bytes and
    /// returns the new ones, or `None` to delete the file.
    fn rewrite_clusdb(
        &mut self,
        id: HostId,
        change: impl FnOnce(Vec<u8>) -> Option<Vec<u8>>,
        sched: &mut Kernel,
    );
}

impl ClusterWorld for World {
    fn add_cluster(&mut self, spec: ClusterSpec, actor: ActorId, sched: &mut Kernel) -> usize {
        super::setup::set_up(self, spec, actor, sched)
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
        let asked = at_service(self, id, sched, |host, cx| host.send_control(request, control, cx));
        asked.unwrap_or(false)
    }

    fn start_cluster_service(&mut self, id: HostId, switches: StartSwitches, sched: &mut Kernel) {
        at_service(self, id, sched, |host, cx| host.start_with(switches, cx));
    }

    fn stop_cluster_service(&mut self, id: HostId, sched: &mut Kernel) {
        at_service(self, id, sched, ClusterHost::stop_service);
    }

    fn kill_cluster_service(&mut self, id: HostId, sched: &mut Kernel) {
        at_service(self, id, sched, ClusterHost::kill);
    }

    fn hang_cluster_service(&mut self, id: HostId, hung: bool, sched: &mut Kernel) {
        self.with(id, sched, |host: &mut ClusterHost, cx| host.hang(hung, cx));
    }

    fn kill_monitor(&mut self, id: HostId, resource: ResourceId, sched: &mut Kernel) {
        self.with(id, sched, |host: &mut ClusterHost, cx| host.kill_monitor(resource, cx));
    }

    fn set_adapter(&mut self, id: HostId, network: NetworkId, works: bool, sched: &mut Kernel) {
        self.with(id, sched, |host: &mut ClusterHost, cx| host.set_adapter(network, works, cx));
    }

    fn change_password(&mut self, cluster: usize) {
        let account = &mut self.shared_mut::<Clusters>().0[cluster].account;
        *account = account.wrapping_add(1);
    }

    fn rewrite_clusdb(
        &mut self,
        id: HostId,
        change: impl FnOnce(Vec<u8>) -> Option<Vec<u8>>,
        sched: &mut Kernel,
    ) {
        let Some(disk) = self.host(id).system().map(|system| system.disk()) else { return };
        let path = own_path(CLUSDB);
        match change(disk.read_file(&path).ok().flatten().unwrap_or_default()) {
            Some(bytes) => {
                // A full or failed disk rejects this write like any other.
                let _ = disk.replace_file(&path, &bytes);
            }
            None => disk.remove_file(&path),
        }
        disk.submit(sched.now());
    }
}

fn at_service<T>(
    world: &mut World,
    id: HostId,
    sched: &mut Kernel,
    act: impl FnOnce(&mut ClusterHost, &mut HostContext<'_>) -> T,
) -> Option<T> {
    if world.host(id).state() == HostState::On { world.with(id, sched, act) } else { None }
}
