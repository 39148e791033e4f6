//! Queries on the programs of a plan.

use crate::host::program::ProgramPlan;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::SimDuration;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_scenario::WorldPlan;
use winstorm_sim::HostId;

pub(crate) fn program_of(plan: &WorldPlan, host: HostId) -> Option<&Arc<ProgramPlan>> {
    plan.part_of_group(host)
}

/// Returns each host that runs a program, with that program.
pub(crate) fn programs(plan: &WorldPlan) -> impl Iterator<Item = (HostId, &Arc<ProgramPlan>)> {
    let hosts = plan.host_refs().take_while(|_| plan.has_programs());
    hosts.filter_map(|host| Some((host, program_of(plan, host)?)))
}

/// Returns a phrase such as `nmbd on files`, or only the host's name if it has no program.
pub(crate) fn describe(plan: &WorldPlan, host: HostId) -> String {
    let name = plan.name_of(host);
    program_of(plan, host).map_or(name.into(), |program| format!("{} on {name}", program.title))
}

/// Returns the partners from which a simulated or external WINS server pulls regularly, with the intervals.
pub(crate) fn pull_partners(plan: &WorldPlan, server: HostId) -> Vec<(HostId, SimDuration)> {
    if let Some(program) = program_of(plan, server)
        && let Some(partners) = &program.wins_partners
    {
        return partners.clone();
    }
    let partners = plan.wins_of(server).into_iter().flat_map(|wins| &wins.pull_from);
    partners.filter_map(|partner| Some((partner.host, partner.settings.interval?))).collect()
}

pub(crate) fn is_broadcast(plan: &WorldPlan, address: Ipv4Addr) -> bool {
    address.is_broadcast() || plan.subnets.iter().any(|subnet| subnet.prefix.broadcast() == address)
}
