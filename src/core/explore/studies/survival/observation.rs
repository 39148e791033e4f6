//! Runs one stage of a case, and reads its outcome from the result, the final world and the investigators.

use super::bench::{Bench, Wait};
use super::expiry::Impediments;
use super::setting::{JudgedKind, Setting, invariant_violations, same_clients, same_service};
use super::unseen::Unseen;
use crate::run::RunOptions;
use crate::run::results::investigation::Investigation;
use crate::run::results::lookups::HarmedLookups;
use crate::studies::comparison::Outage;
use crate::studies::results::survival::{ColumnKind, Outcome, Reason, RowCaveat, Survival};
use crate::studies::runner::{TrialError, TrialRunner};
use std::sync::Arc;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{ActorId, SimTime, SortedMap, SortedSet, unique_in_order};
use winstorm_scenario::metrics::CaveatKind;
use winstorm_scenario::metrics::{
    Cause, ClientKind, ClientOutage, ClusteredService, Excuse, OutagePhase, RunResult, Violation,
};
use winstorm_scenario::observation::serving::endpoint;
use winstorm_scenario::{
    Assumption, Memory, Plan, Procedure, ReplicatingServer, UnavailableService,
};
use winstorm_sim::{HostId, World};

/// The code of the [`Reason`] that no node is left to run a service.
pub(super) const HOSTS_DOWN: &str = "host.down";

/// The state of a case at the end of a stage.
pub(super) struct Observation {
    /// The outcome if the run ended now. No operator has acted, and no new connection has been made.
    pub outcome: Outcome,
    pub ended: SimTime,
    /// The last time at which a service or client came back, or a fault or step occurred.
    pub last_change: SimTime,
    /// Whether some client is out although its service runs and can be reached.
    pub awaits_clients: bool,
    /// Whether some client is out because faults separate it from its service, which runs.
    pub has_cut_off_clients: bool,
    /// Whether some client is running, and can reach a service that runs.
    pub can_connect: bool,
    /// What an operator could do about the services that are down.
    pub procedures: Vec<Procedure>,
    pub assumptions: Vec<Assumption>,
    /// The judged services and kinds of client, in the order of the setting.
    pub services: Vec<ClusteredService>,
    pub clients: Vec<ClientKind>,
    /// The hosts of the programs that are running.
    pub running: SortedSet<HostId>,
    /// Empty except with [`Wait::Clients`], because reading it is slow.
    pub memory: Memory,
    /// Empty unless replication is judged.
    pub servers: Vec<ReplicatingServer>,
    /// Empty except with [`Wait::Everything`].
    pub impediments: Impediments,
    /// Empty except with [`Wait::Everything`].
    pub unseen: Unseen,
    /// Whether any service, judged or not, has run on two nodes at once.
    pub has_any_split: bool,
    /// The added failures of lookups that no later lookup has ended.
    pub lost_names: Vec<HarmedLookups>,
    /// The number of simulation events since the time zero.
    pub events: u64,
}

impl Observation {
    /// Returns whether a judged service has run on two nodes at once.
    pub(super) fn has_split(&self) -> bool {
        self.services.iter().any(|service| service.ran_twice)
    }
}

/// For each client host that is running, the nodes that faults separate it from.
type RunningClients = SortedMap<HostId, Vec<HostId>>;

/// What a kind of client connects to.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Server {
    /// A clustered service that runs on this node.
    Node(HostId),
    /// A clustered service that is down.
    Down,
    /// A plain host.
    Host,
}

/// The longest outage of one kind of client.
struct ClientState {
    outage: Outage,
    /// The cause of the time that the clients add to the outage of their service.
    reason: Option<Reason>,
    is_awaited: bool,
    is_cut_off: bool,
}

/// Runs `plan` with `options`, which must have an end. Only the outages that last beyond `since` count.
/// Lookups and other services are measured only if the run has to `wait` for everything.
pub(super) fn observe(
    plan: &Arc<Plan>,
    Bench { setting, reference, .. }: &Bench,
    wait: Wait,
    since: SimTime,
    options: RunOptions<'_>,
    runner: &TrialRunner<'_>,
) -> Result<Observation, TrialError> {
    let reference = reference.as_ref().filter(|_| wait == Wait::Everything);
    let ended = options.until.expect("a stage has an end");
    let mut investigation = Investigation::default();
    for service in setting.services.iter().filter(|_| !setting.is_for_estimate) {
        let question =
            UnavailableService { service: service.into(), period: since..ended, client: None };
        investigation.questions.push(Box::new(question));
    }
    let mut running = RunningClients::new();
    let mut procedures = Vec::new();
    let mut memory = Memory::default();
    let mut servers = Vec::new();
    let mut impediments = Impediments::default();
    let mut unseen = Unseen::default();
    let mut at_end = |world: &World| {
        if wait == Wait::Everything {
            impediments = Impediments::find(&setting.lifetimes, world, ended);
            unseen = Unseen::find(plan, setting, reference, world, ended);
        }
        servers.extend(setting.replication.into_iter().flat_map(|find| find(plan, world, ended)));
        for remember in setting.memories.iter().filter(|_| wait == Wait::Clients) {
            remember(plan, world, ended, &mut memory);
        }
        running = running_clients(plan, setting, world, ended);
        for find in &setting.recoveries {
            procedures.extend(find(plan, world, &setting.services));
        }
    };
    let options = RunOptions {
        investigation: Some(&mut investigation),
        at_end: Some(&mut at_end),
        ..options.shortened()
    };
    let result = runner.run("", plan, options)?;

    let mut services = Vec::new();
    for judged in &setting.services {
        services.push(same_service(judged, &result).expect("the bench has checked its services"));
    }
    let mut outages = Vec::from_iter(services.iter().map(|service| service_outage(service, since)));
    let mut clients = Vec::new();
    let mut kinds = Vec::new();
    let mut can_connect = false;
    let mut caveats = Vec::new();
    for judged in &setting.clients {
        let server = match judged.service {
            Some(index) => services[index].served_by.map_or(Server::Down, Server::Node),
            None => Server::Host,
        };
        let kind = same_clients(&judged.kind, &result).expect("the bench has checked its clients");
        let mut state = client_state(kind, server, since, &running, setting);
        if !hosts_of(judged, plan).iter().any(|host| running.contains_key(host)) {
            state.outage = Outage::HostsLost;
        }
        can_connect |=
            server != Server::Down && !state.is_cut_off && state.outage != Outage::HostsLost;
        // The legend has the caveat that holds without a failure.
        if let Some(caveat) = kind.caveat.as_ref().filter(|_| kind.caveat != judged.kind.caveat) {
            let text = format!("The outage of `{}` may be shorter: {caveat}.", kind.workload);
            caveats.push(RowCaveat { kind: CaveatKind::BetterFigure, text });
        }
        clients.push(state);
        kinds.push(kind.clone());
    }

    let reason = main_reason(&services, &outages, &clients, &investigation, setting, plan);
    let mut outcome =
        Outcome { reason, caveats, lost_data_ns: lost_data(&services), ..Outcome::default() };
    outages.extend(clients.iter().map(|state| state.outage));
    let mut lost_names = Vec::new();
    for column in &setting.columns[outages.len()..] {
        outages.push(match (column.kind, reference) {
            (ColumnKind::Lookups, Some(reference)) => {
                reference.lookups(&result, since, &mut outcome, &mut lost_names)
            }
            (ColumnKind::OtherServices, Some(reference)) => {
                reference.other_services(&result, since, &mut outcome)
            }
            _ => Outage::NotMeasured,
        });
    }
    outcome.losses.extend(cut_off_clients(&services));
    let mut downtimes = services.iter().flat_map(|service| &service.by_client);
    outcome.has_clients_apart = downtimes.any(|clients| clients.is_apart && clients.is_lower_bound);
    outcome.verdict = Survival::of(&outages, &setting.columns);
    outcome.outages = outages;

    add_violations(&mut outcome, &result, setting);
    outcome.caveats.extend(not_simulated(&services));
    for text in unique_in_order(services.iter().flat_map(|service| &service.lost_data_caveats)) {
        outcome.caveats.push(RowCaveat { kind: CaveatKind::Integrity, text: text.clone() });
    }
    Ok(Observation {
        outcome,
        ended,
        last_change: last_recovery(&services, &result),
        awaits_clients: clients.iter().any(|state| state.is_awaited),
        has_cut_off_clients: clients.iter().any(|state| state.is_cut_off),
        procedures,
        can_connect,
        services: services.into_iter().cloned().collect(),
        clients: kinds,
        running: running.keys().copied().collect(),
        memory,
        servers,
        impediments,
        unseen,
        has_any_split: has_split(&result),
        lost_names,
        events: result.events,
        assumptions: result.doubts.assumptions,
    })
}

/// Returns [`Outcome::lost_data_ns`].
fn lost_data(services: &[&ClusteredService]) -> Option<u64> {
    let largest = services.iter().filter_map(|service| service.lost_data).max()?;
    // The loss of a service that is down depends on the replica with which it comes back.
    let is_open = services.iter().any(|own| own.lost_data.is_some() && own.served_by.is_none());
    (!is_open || !largest.is_zero()).then_some(largest.nanos())
}

/// Returns the reason for the longest outage. `outages` has an entry per service, and so has
/// `investigation`, if it was asked at all.
fn main_reason(
    services: &[&ClusteredService],
    outages: &[Outage],
    clients: &[ClientState],
    investigation: &Investigation,
    setting: &Setting,
    plan: &Plan,
) -> Option<Reason> {
    // The clients are the reason only where they make the longest outage materially longer.
    let worst = (0..outages.len()).rev().max_by_key(|&index| outages[index]);
    let mut reason = worst.and_then(|worst| {
        let runs_on = services[worst].outages.last().is_some_and(|last| last.is_out_of_reach);
        service_reason(&investigation.answers.get(worst)?.causes, runs_on, setting, plan)
    });
    if let Some(state) = clients.iter().rev().max_by_key(|state| state.outage)
        && state.outage.exceeds(worst.map_or(Outage::None, |worst| outages[worst]))
    {
        let details = reason.map(|reason| reason.details).unwrap_or_default();
        reason = state.reason.clone().map(|reason| Reason { details, ..reason });
    }
    reason
}

/// Enters in `outcome` any split brain, and the invariant violations that are not already known.
fn add_violations(outcome: &mut Outcome, result: &RunResult, setting: &Setting) {
    let mut violations = Vec::from_iter(invariant_violations(result));
    violations.retain(|violation| !setting.known_violations.contains(&violation.code()));
    let mut caveats = describe(&violations);
    if has_split(result) {
        caveats.insert(0, "A group runs on two nodes at once for a while (split brain).".into());
    }
    outcome
        .caveats
        .extend(caveats.into_iter().map(|text| RowCaveat { kind: CaveatKind::Integrity, text }));
    outcome.has_bug = violations.iter().any(|violation| violation.excuse.is_none());
    outcome.has_lost_changes =
        violations.iter().any(|violation| setting.data_invariants.contains(&violation.code()));
}

fn has_split(result: &RunResult) -> bool {
    result.measured.services.iter().any(|service| service.ran_twice)
}

/// Returns clauses about the clients that are still out, although their service runs.
fn cut_off_clients(services: &[&ClusteredService]) -> Vec<String> {
    let mut clauses = Vec::new();
    for service in services {
        let is_running = service.outages.last().is_some_and(|last| last.is_out_of_reach);
        for clients in
            service.by_client.iter().filter(|own| own.is_lower_bound && own.longest_ns > 0)
        {
            // No cluster can help those in a lost site, so they decide no verdict.
            if clients.is_apart {
                clauses.push(format!(
                    "not counted in the downtime: {}, whose site is lost or cut off",
                    clients.who()
                ));
            } else if is_running {
                clauses.push(format!("cut off: {}", clients.who()));
            }
        }
    }
    unique_in_order(clauses.into_iter())
}

/// Returns a caveat if one of `services` runs although its simulation is incomplete.
fn not_simulated(services: &[&ClusteredService]) -> Option<RowCaveat> {
    let running = services.iter().filter(|service| service.served_by.is_some());
    let missing = running.flat_map(|service| &service.not_simulated).map(String::as_str);
    let missing = unique_in_order(missing).join(", ");
    let text =
        format!("The real service may still fail, because this is not simulated: {missing}.");
    (!missing.is_empty()).then_some(RowCaveat { kind: CaveatKind::WorseVerdict, text })
}

fn running_clients(plan: &Plan, setting: &Setting, world: &World, now: SimTime) -> RunningClients {
    let mut running = RunningClients::new();
    for judged in &setting.clients {
        for &client in hosts_of(judged, plan) {
            if !world.host(client).is_running() {
                continue;
            }
            let is_cut_off = |&node: &HostId| {
                world.adapters(node).all(|(_, subnet, _)| {
                    world.net.is_severed((subnet, ActorId(node.0)), endpoint(client, world), now)
                })
            };
            let nodes = plan.failover_sets().iter().flat_map(|set| set.hosts.iter().copied());
            running.insert(client, nodes.filter(is_cut_off).collect());
        }
    }
    running
}

pub(super) fn hosts_of<'a>(judged: &JudgedKind, plan: &'a Plan) -> &'a [HostId] {
    let entry = plan.workloads.iter().find(|entry| entry.name == judged.kind.workload);
    &entry.expect("a kind of client has a workload").workload.hosts
}

fn service_outage(service: &ClusteredService, since: SimTime) -> Outage {
    if service.served_by.is_none() {
        return Outage::Endless;
    }
    let mut longest = Outage::None;
    for outage in &service.outages {
        if let Some(until) = outage.until.filter(|&until| until > since) {
            longest = longest.max(Outage::Ended { duration_ns: until.since(outage.from).nanos() });
        }
    }
    longest
}

fn client_state(
    kind: &ClientKind,
    server: Server,
    since: SimTime,
    running: &RunningClients,
    setting: &Setting,
) -> ClientState {
    let mut state =
        ClientState { outage: Outage::None, reason: None, is_awaited: false, is_cut_off: false };
    for outage in kind.counted().filter(|outage| outage.from + outage.length() > since) {
        // A client that has failed itself misses nothing.
        let Some(out_of_reach) = running.get(&outage.host) else { continue };
        let is_cut_off = matches!(server, Server::Node(node) if out_of_reach.contains(&node));
        let can_recover = server != Server::Down && !is_cut_off;
        state.is_awaited |= outage.is_open && can_recover;
        state.is_cut_off |= outage.is_open && is_cut_off;
        // A client that is slow at every connect call is in a short outage whenever the run ends.
        let is_passing = can_recover && outage.length() < setting.reaction_time;
        let length = if outage.is_open && !is_passing {
            Outage::Endless
        } else {
            Outage::Ended { duration_ns: outage.length().nanos() }
        };
        if length > state.outage {
            state.outage = length;
            state.reason = Some(client_reason(outage, length, server, is_cut_off));
        }
    }
    state
}

fn client_reason(
    outage: &ClientOutage,
    length: Outage,
    server: Server,
    is_cut_off: bool,
) -> Reason {
    let is_endless = length == Outage::Endless;
    let time_of = |phase: OutagePhase| outage.phases[phase as usize];
    let is_name = time_of(OutagePhase::NameResolution) > time_of(OutagePhase::Reconnection);
    let (code, brief) = if server == Server::Host {
        ("clients.no-answer", "Clients cannot find their server, or get no answer from it.")
    } else if is_cut_off {
        ("clients.cut-off", "The service runs, but some clients are cut off from its node.")
    } else if is_name && is_endless {
        (
            "clients.no-address",
            "The service runs, but name resolution gives clients no working address.",
        )
    } else if is_name {
        (
            "clients.old-address",
            "Clients keep the name's old address, which can last for its whole TTL.",
        )
    } else if is_endless {
        (
            "clients.no-connection",
            "The service runs, but clients do not manage to connect to it again.",
        )
    } else {
        (
            "clients.reconnection",
            "After the service is back, clients need more time to notice the failure and to reconnect.",
        )
    };
    Reason { code: code.into(), brief: brief.into(), details: Vec::new() }
}

/// Returns the reason for an outage: of the `causes` with the greatest role, the one that the plugins list
/// first, or else the first. If the service `runs_on` out of reach, the role does not count: what has stopped
/// elsewhere has not stopped the service.
fn service_reason(
    causes: &[Cause],
    runs_on: bool,
    setting: &Setting,
    plan: &Plan,
) -> Option<Reason> {
    let mut details = unique_in_order(causes.iter().map(|cause| cause.summary.clone()));
    for text in &mut details {
        plan.code_page.decode_escapes(text);
    }
    let causes = causes.chunk_by(|one, next| runs_on || one.role == next.role).next()?;
    for &(code, brief) in &setting.reasons {
        if causes.iter().any(|cause| cause.code == code) {
            return Some(Reason { code: code.into(), brief: brief.into(), details });
        }
    }
    // That a host is off is the failure itself, and the reason only if there is no other.
    let Some(cause) = causes.iter().find(|cause| !cause.code.starts_with("host.")) else {
        let brief = "The nodes that could run the service are down.".into();
        return Some(Reason { code: HOSTS_DOWN.into(), brief, details });
    };
    let mut brief = cause.summary.clone();
    plan.code_page.decode_escapes(&mut brief);
    Some(Reason { code: cause.code.into(), brief, details })
}

/// Returns a sentence about the violated invariants for each excuse. It is the same for like violations.
fn describe(violations: &[&Violation]) -> Vec<String> {
    let mut by_excuse: SortedMap<String, SortedSet<String>> = SortedMap::new();
    for violation in violations {
        let excuse = violation.excuse.as_ref().map(Excuse::to_string);
        let excuse = excuse.unwrap_or_else(|| "this may be a bug in winstorm".into());
        by_excuse.entry(excuse).or_default().insert(format!("`{}`", violation.code()));
    }
    let mut sentences = Vec::new();
    for (excuse, names) in by_excuse {
        sentences.push(format!("Invariants are violated ({excuse}): {}.", abbreviate_list(names)));
    }
    sentences
}

/// Returns the last time at which one of `services`, or any client, came back.
fn last_recovery(services: &[&ClusteredService], result: &RunResult) -> SimTime {
    let of_services =
        services.iter().flat_map(|service| &service.outages).filter_map(|outage| outage.until);
    let of_clients = result.measured.clients.iter().flat_map(|kind| &kind.outages);
    let of_clients =
        of_clients.filter(|outage| !outage.is_open).map(|outage| outage.from + outage.length());
    of_services.chain(of_clients).max().unwrap_or(SimTime::ZERO)
}
