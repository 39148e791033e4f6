//! Builds a world from a plan: every part of the plan becomes a part of the network or of a host.

use super::stall::Stall;
use thiserror::Error;
use winstorm_base::{ActorId, RngFactory};
use winstorm_registry::Registry;
use winstorm_scenario::{
    FaultPlan, HostPlan, HostProfile, LinkPlan, ObservesPackets, Plan, PlanActors, RouterPlan,
    WorldBuilder,
};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::{Network, TopologyError};
use winstorm_sim::queue::Merged;
use winstorm_sim::{HostId, HostSpec, SystemSpec, World};
use winstorm_wire::NameError;

/// The largest number of hosts whose events are expected to be far apart.
const SPARSE_HOSTS_MAX: usize = 32;

/// An error that prevents a run from finishing. The loader has validated the plan, so any error but
/// a stall or a failure to run a program indicates a bug in winstorm.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum RunError {
    /// The network rejected a subnet, router, link or host.
    #[error("{name}: {error}")]
    Network {
        /// The name of the subnet, router, link or host.
        name: String,
        /// The reason for the rejection.
        error: TopologyError,
    },
    /// A computer or domain name is not a valid NetBIOS name.
    #[error(transparent)]
    Name(#[from] NameError),
    /// The run made no progress in simulated time.
    #[error("{0}")]
    Stalled(Stall),
    /// The real machine cannot run an external program.
    #[error("{0}")]
    Program(String),
}

/// A world that is ready to run, with its kernel.
pub(crate) struct BuiltWorld {
    pub kernel: Kernel,
    pub world: World,
    pub actors: PlanActors,
    /// Names of all actors, for traces and digests.
    pub actor_names: Vec<String>,
}

/// Builds the world of `plan`, with actors for `spare_faults` faults that may be added later.
pub(crate) fn build(
    plan: &Plan,
    streams: &RngFactory,
    spare_faults: u32,
) -> Result<BuiltWorld, RunError> {
    let is_small = plan.hosts.len() <= SPARSE_HOSTS_MAX;
    let mut kernel = if is_small { Kernel::with_queue(Merged::sparse()) } else { Kernel::new() };
    if plan.shuffles_events {
        kernel.shuffle_simultaneous_events(streams.stream("shuffle").next_u64());
    }
    let mut actor_names = Vec::new();
    // Hosts come first, so that a host and its actor have the same number.
    for host in &plan.hosts {
        add_actor(&mut kernel, &mut actor_names, host.name.clone());
    }
    let mut net = build_network(plan, streams, &mut kernel, &mut actor_names)?;
    // A shuffled order depends on the numbers of the actors, which a further fault must not change.
    let mut fault_actors = Vec::new();
    if !plan.shuffles_events {
        fault_actors = add_fault_actors(plan, spare_faults, &mut kernel, &mut actor_names);
    }
    let workload_actors = plan
        .workloads
        .iter()
        .map(|w| add_actor(&mut kernel, &mut actor_names, format!("workload {}", w.name)))
        .collect();
    let operator = add_actor(&mut kernel, &mut actor_names, "operator".into());
    net.start(&mut kernel);
    let mut world = World::new(net, streams.clone());
    world.emits_packets =
        plan.expects.iter().any(|expect| expect.condition.facts.has::<ObservesPackets>());
    for host in &plan.hosts {
        world.add_host(host_spec(plan, host, streams), &mut kernel).map_err(failed(&host.name))?;
    }

    let builder = &mut WorldBuilder {
        plan,
        world: &mut world,
        sched: &mut kernel,
        actor_names: &mut actor_names,
    };
    install_software(plan, builder)?;

    if plan.shuffles_events {
        fault_actors = add_fault_actors(plan, spare_faults, &mut kernel, &mut actor_names);
    }
    let actors = PlanActors { fault_actors, workload_actors, operator };
    Ok(BuiltWorld { kernel, world, actors, actor_names })
}

pub(super) fn fault_actor_name(fault: &FaultPlan) -> String {
    format!("fault {}", fault.label)
}

fn add_actor(kernel: &mut Kernel, names: &mut Vec<String>, name: String) -> ActorId {
    names.push(name);
    kernel.add_actor()
}

/// Adds and returns an actor for each fault of `plan`. They are followed by `spare` unnamed actors.
fn add_fault_actors(
    plan: &Plan,
    spare: u32,
    kernel: &mut Kernel,
    names: &mut Vec<String>,
) -> Vec<ActorId> {
    let actors =
        plan.faults.iter().map(|fault| add_actor(kernel, names, fault_actor_name(fault))).collect();
    kernel.add_spare_actors(spare);
    names.resize(kernel.actors(), String::new());
    actors
}

/// Builds the subnets, routers and links of `plan`.
fn build_network(
    plan: &Plan,
    streams: &RngFactory,
    kernel: &mut Kernel,
    actor_names: &mut Vec<String>,
) -> Result<Network, RunError> {
    let mut net = Network::new(streams.clone());
    for subnet in &plan.subnets {
        let actor = add_actor(kernel, actor_names, format!("subnet {}", subnet.name));
        let id = net
            .add_subnet(&subnet.name, actor, subnet.prefix, subnet.medium)
            .map_err(failed(&subnet.name))?;
        net.set_arp_config(id, subnet.arp);
    }
    for host in plan.host_refs() {
        if !matches!(plan.group_of(host).profile, HostProfile::Samba | HostProfile::Later(_)) {
            net.use_nt_arp_aging(ActorId(host.0));
        }
    }
    for RouterPlan { name, attached, config, .. } in &plan.routers {
        let actor = add_actor(kernel, actor_names, format!("router {name}"));
        net.add_router(name, actor, attached, *config).map_err(failed(name))?;
    }
    for LinkPlan { name, ends: [a, b], medium, .. } in &plan.links {
        net.add_link(name, *a, *b, *medium).map_err(failed(name))?;
    }
    Ok(net)
}

/// Installs the services, registries and programs of all hosts.
fn install_software(plan: &Plan, builder: &mut WorldBuilder<'_>) -> Result<(), RunError> {
    install(plan, true, builder);
    plan.plugins.setups().try_for_each(|setup| setup.install(builder))?;
    install(plan, false, builder);
    for host in plan.host_refs().filter(|&host| plan.has_registry(host)) {
        let name = plan.name_of(host);
        let system = system(plan, host);
        builder.world.install(host, system, name, builder.sched).map_err(failed(name))?;
    }
    for setup in plan.plugins.setups() {
        setup.join(builder);
    }
    Ok(())
}

fn failed(name: &str) -> impl FnOnce(TopologyError) -> RunError {
    move |error| RunError::Network { name: name.to_string(), error }
}

/// Installs the plan's services whose `is_first` flag equals `first`. Services with that flag set
/// start before all others.
fn install(plan: &Plan, first: bool, builder: &mut WorldBuilder<'_>) {
    for one in plan.installed.iter().filter(|one| one.what.is_first == first) {
        for &host in one.hosts.iter() {
            (one.what.install)(plan, host, builder.world, builder.sched);
        }
    }
}

/// Returns the specification of a host, drawing the offset and drift of its clock.
fn host_spec(plan: &Plan, host: &HostPlan, streams: &RngFactory) -> HostSpec {
    let clock = plan.groups[host.group.index()].clock;
    let mut stream = streams.stream(&format!("host/{}/clock", host.name));
    let offset = draw_signed(&mut stream, clock.offset_ns);
    let drift =
        draw_signed(&mut stream, clock.drift_ppb).clamp(i32::MIN.into(), i32::MAX.into()) as i32;
    let epoch = i64::try_from(plan.epoch_unix_s.saturating_mul(1_000_000_000)).unwrap_or(i64::MAX);
    let clock = (epoch.saturating_add(offset), drift);
    HostSpec { subnet: host.subnet, address: host.address, clock }
}

/// Returns the specification of a host's additional adapters, registry and programs.
fn system(plan: &Plan, host: HostId) -> SystemSpec {
    let group = plan.group_of(host);
    let mut registry = Registry::with_hives();
    for file in &group.registry {
        registry.apply(&file.contents);
    }
    let interfaces = plan.hosts[host.index()].interfaces.clone();
    SystemSpec { interfaces, registry, programs: group.programs.clone(), disk: group.disk }
}

fn draw_signed(stream: &mut winstorm_base::RngStream, (low, high): (i64, i64)) -> i64 {
    low.saturating_add(stream.between(0, high.saturating_sub(low).max(0) as u64) as i64)
}
