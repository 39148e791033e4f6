//! The programs and their replication partners in network diagrams.

use crate::keys::plan::programs;
use winstorm_base::ActorId;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::Topology;
use winstorm_sim::HostId;

pub(crate) fn topology(plan: &Plan) -> Topology {
    let mut topology = Topology::default();
    let named = |host: HostId| (ActorId(host.0), plan.server_name(host));
    for (host, program) in programs(plan) {
        topology.roles.push((ActorId(host.0), program.title.clone()));
        for &(partner, _) in program.wins_partners.iter().flatten() {
            topology.title = "WINS replication partners";
            topology.flows.push([named(partner), named(host)]);
        }
    }
    topology
}
