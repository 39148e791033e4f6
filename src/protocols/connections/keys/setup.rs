//! Installs the programs and their servers in the world.

use super::plan::{ConnectionsPlan, Server, is_linux, workloads};
use crate::host::listener::Listener;
use crate::host::programs::{ProgramConfig, ProgramService};
use winstorm_base::SortedMap;
use winstorm_netbios::keys::nbt::resolver::ResolverHook;
use winstorm_scenario::metrics::OutagePhase;
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::{MemoryUse, Plan, Setup, WorldBuilder, WorldPlan};
use winstorm_sim::HostId;
use winstorm_sim::net::{Keepalive, TcpConfig};

/// The number of keepalive probes of Linux (tcp(7)) and of Windows since Vista (`SIO_KEEPALIVE_VALS`).
const LINUX_PROBES: u32 = 9;
const WINDOWS_PROBES: u32 = 10;

pub(crate) struct ConnectionsSetup;

impl Setup for ConnectionsSetup {
    fn placeholder_values(
        &self,
        plan: &WorldPlan,
        word: &str,
        _: Option<&str>,
    ) -> Option<Vec<String>> {
        match word {
            "WORKLOAD" => Some(workloads(plan).iter().map(ConnectionsPlan::metric_part).collect()),
            "PHASE" => Some(OutagePhase::ALL.map(|phase| slug(phase.title())).into()),
            _ => None,
        }
    }

    fn is_used_by(&self, plan: &Plan) -> bool {
        !workloads(plan).is_empty()
    }

    fn memory(&self, plan: &Plan) -> Vec<MemoryUse> {
        let programs = workloads(plan).iter().map(|workload| workload.hosts.len() as u64).sum();
        vec![MemoryUse::new("programs that connect", programs, 6000)]
    }

    // By now, the other protocols have given their hosts the TCP stacks that they need.
    fn join(&self, builder: &mut WorldBuilder<'_>) {
        let plan = builder.plan;
        let mut listeners: SortedMap<HostId, Listener> = SortedMap::new();
        let mut programs: SortedMap<HostId, SortedMap<usize, ProgramConfig>> = SortedMap::new();
        for (index, workload) in workloads(plan).iter().enumerate() {
            match workload.server {
                Server::Host(host) => listeners.entry(host).or_default().serves_own_name = true,
                Server::Clustered(server) => {
                    let server = &plan.virtual_servers()[server.index()];
                    for &node in &server.nodes {
                        let listener = listeners.entry(node).or_default();
                        listener.serves_at = Some(server.serves_at);
                        listener.delays_requests_at = Some(server.delays_requests_at);
                    }
                }
            }
            for &host in &workload.hosts {
                programs
                    .entry(host)
                    .or_default()
                    .insert(index, program_config(workload, host, plan));
            }
        }

        let world = &mut *builder.world;
        for (host, listener) in listeners {
            world.add_streams(host, plan.group_of(host).hardware().tcp);
            world.add_service(host, Box::new(listener));
        }
        for (host, configs) in programs {
            let has_resolver = plan.part_of_group::<ResolverHook>(host).is_some();
            world.add_streams(host, plan.group_of(host).hardware().tcp);
            world.add_service(host, Box::new(ProgramService::new(configs, has_resolver)));
        }
    }
}

fn program_config(workload: &ConnectionsPlan, host: HostId, plan: &WorldPlan) -> ProgramConfig {
    let tcp = plan.group_of(host).hardware().tcp;
    let probes = if is_linux(host, plan) { LINUX_PROBES } else { WINDOWS_PROBES };
    let times = workload.behavior.keepalive;
    let keepalive =
        times.map(|times| Keepalive { idle: times.idle, interval: times.interval, probes });
    ProgramConfig {
        server_name: workload.server_name,
        behavior: workload.behavior,
        usage: workload.usage,
        tcp: TcpConfig { keepalive, ..tcp },
    }
}
