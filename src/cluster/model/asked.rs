//! What administrators do to simulated clusters and their services, and what those who watch see.

use super::service::ClusterHost;
use super::site::{ClusterSite, ClusterSpec, Clusters};
use super::storage::own_path;
use crate::{CLUSDB, Control, NetworkId, ResourceId, StartSwitches};
use winstorm_base::{ActorId, Scheduler};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{Desk, Host, HostId, Life, World};

/// What a host is to those who watch clusters.
pub trait ClusteredHost {
    /// The cluster service and its resources, on a node.
    fn cluster(&self) -> Option<&ClusterHost>;
}

impl ClusteredHost for Host {
    fn cluster(&self) -> Option<&ClusterHost> {
        self.service()
    }
}

/// What people do with clusters. Nothing comes of it at a host that is no node; what is done to the service
/// needs a node that is on.
pub trait ClusterWorld {
    /// Makes hosts the nodes of a cluster: its number, which its bus has too. `actor` receives what the bus
    /// does by itself.
    fn add_cluster(&mut self, spec: ClusterSpec, actor: ActorId, sched: &mut Kernel) -> usize;
    /// The clusters, in order.
    fn clusters(&self) -> &[ClusterSite];
    /// An administrator asks the service on a node for something: answered by
    /// [`ClusterNews::Answer`](super::ClusterNews::Answer). Whether there is one to ask.
    fn ask_cluster(
        &mut self,
        id: HostId,
        request: u32,
        control: &Control,
        sched: &mut Kernel,
    ) -> bool;
    /// Somebody starts the cluster service. Nothing if it runs.
    fn start_cluster_service(&mut self, id: HostId, switches: StartSwitches, sched: &mut Kernel);
    /// Somebody stops it in order.
    fn stop_cluster_service(&mut self, id: HostId, sched: &mut Kernel);
    /// Its process ends. The service control manager may start it again.
    fn kill_cluster_service(&mut self, id: HostId, sched: &mut Kernel);
    /// It stands still, or goes on: nothing but its drivers does anything meanwhile.
    fn hang_cluster_service(&mut self, id: HostId, hung: bool, sched: &mut Kernel);
    /// The resource monitor a resource runs in dies, and all code in it.
    fn kill_monitor(&mut self, id: HostId, resource: ResourceId, sched: &mut Kernel);
    /// The adapter of a node on a network fails, or works again.
    fn set_adapter(&mut self, id: HostId, network: NetworkId, works: bool, sched: &mut Kernel);
    /// The account of a cluster's services gets a new password: services that are started from now on have
    /// another token than those that run (Q317232).
    fn change_password(&mut self, cluster: usize);
    /// Somebody changes a node's own copy of the database: `change` is given its bytes, and gives those that
    /// are there from now on; nothing is no file.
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

    fn ask_cluster(
        &mut self,
        id: HostId,
        request: u32,
        control: &Control,
        sched: &mut Kernel,
    ) -> bool {
        let asked = at_service(self, id, sched, |host, desk| host.ask(request, control, desk));
        asked.unwrap_or(false)
    }

    fn start_cluster_service(&mut self, id: HostId, switches: StartSwitches, sched: &mut Kernel) {
        at_service(self, id, sched, |host, desk| host.start_with(switches, desk));
    }

    fn stop_cluster_service(&mut self, id: HostId, sched: &mut Kernel) {
        at_service(self, id, sched, ClusterHost::stop_service);
    }

    fn kill_cluster_service(&mut self, id: HostId, sched: &mut Kernel) {
        at_service(self, id, sched, ClusterHost::kill);
    }

    fn hang_cluster_service(&mut self, id: HostId, hung: bool, sched: &mut Kernel) {
        self.with(id, sched, |host: &mut ClusterHost, desk| host.hang(hung, desk));
    }

    fn kill_monitor(&mut self, id: HostId, resource: ResourceId, sched: &mut Kernel) {
        self.with(id, sched, |host: &mut ClusterHost, desk| host.kill_monitor(resource, desk));
    }

    fn set_adapter(&mut self, id: HostId, network: NetworkId, works: bool, sched: &mut Kernel) {
        self.with(id, sched, |host: &mut ClusterHost, desk| host.set_adapter(network, works, desk));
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
                // A full or failed disk takes nothing from anybody.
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
    act: impl FnOnce(&mut ClusterHost, &mut Desk<'_>) -> T,
) -> Option<T> {
    if world.host(id).life() == Life::On { world.with(id, sched, act) } else { None }
}
