//! The failures of a survival table: the permanent loss of each part that a search knows, and the
//! patching of each node.

use crate::studies::parts::{Part, domain, parts};
use crate::studies::results::search::AddedFault;
use crate::studies::results::survival::Failure;
use crate::studies::search::baseline::Document;
use crate::studies::search::point::{Point, PointFault};
use crate::studies::shrink::exactly;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime, sort_by_key};
use winstorm_scenario::metrics::ClusteredService;
use winstorm_scenario::{FailureDomainKind, Maintenance, NodesAndWitness, Plan, TimedStep};
use winstorm_sim::HostId;

/// A failure that can be added to a scenario.
pub(super) struct PlannedFailure {
    pub label: Failure,
    action: Action,
    /// The hosts that the failure acts on, if it acts on nothing else.
    hosts: Vec<HostId>,
    /// Whether the failure leaves those hosts off.
    stops_hosts: bool,
}

enum Action {
    Fault(Part),
    Steps(Vec<TimedStep>),
}

/// Returns the failures of `plan`, nodes first and patching last. `services` are the judged services as
/// they are before any failure.
pub(super) fn failures(
    plan: &Plan,
    services: &[ClusteredService],
    maintenance: Vec<Maintenance>,
) -> Vec<PlannedFailure> {
    let mut all = Vec::new();
    for (part, like) in parts(plan) {
        // Of many hosts that play the same role, one stands for all.
        if part == like {
            all.push(loss_of(part, plan, services));
        }
    }
    sort_by_key(&mut all, |failure| failure.label.kind != NODE);

    for Maintenance { host, steps } in maintenance {
        let node = loss_of(Part::Server(host), plan, services);
        let title = format!("patching {}", node.label.name);
        let label = Failure { title, is_patching: true, ..node.label };
        all.push(PlannedFailure { label, action: Action::Steps(steps), ..node });
    }
    all
}

/// Returns the scenario entries of a sequence of `steps` that begins at `start`.
pub(super) fn step_entries(steps: &[TimedStep], start: SimTime) -> Vec<AddedFault> {
    let entry = |step: &TimedStep| {
        let at_ns = (start + step.after).nanos();
        let entry = format!("{{ at = {:?}, {} }}", exactly(at_ns), step.keys);
        AddedFault { description: step.keys.clone(), at_ns, entry, is_step: true }
    };
    steps.iter().map(entry).collect()
}

impl PlannedFailure {
    /// Returns the scenario entries that cause the failure at the time `at`.
    pub(super) fn entries(&self, at: SimTime, document: &Document, plan: &Plan) -> Vec<AddedFault> {
        match &self.action {
            Action::Fault(part) => {
                let point = Point { at, fault: PointFault::Outage(*part, None) };
                vec![point.added_fault(document, plan, SimDuration::ZERO)]
            }
            Action::Steps(steps) => step_entries(steps, at),
        }
    }

    /// Returns whether `other` can add nothing to this failure, because its hosts are all off.
    pub(super) fn includes(&self, other: &PlannedFailure) -> bool {
        self.stops_hosts
            && !other.hosts.is_empty()
            && other.hosts.iter().all(|host| self.hosts.contains(host))
    }
}

const NODE: &str = "node";

fn loss_of(part: Part, plan: &Plan, services: &[ClusteredService]) -> PlannedFailure {
    let (kind, name) = part.named(plan);
    let label =
        Failure { kind, title: format!("{kind} {name}"), name, role: None, is_patching: false };
    let mut failure = PlannedFailure {
        label,
        action: Action::Fault(part),
        hosts: Vec::new(),
        stops_hosts: false,
    };
    match part {
        Part::Server(host) => {
            failure.label = host_label(host, failure.label, plan, services);
            failure.hosts = vec![host];
            failure.stops_hosts = true;
        }
        Part::Domain(index) => {
            let domain = domain(plan, index);
            failure.hosts = domain.hosts.to_vec();
            failure.stops_hosts = domain.kind != FailureDomainKind::Switch;
        }
        Part::SiteConnection(index) => {
            failure.label.title = format!("site {} cut off", failure.label.name);
            failure.hosts = plan.sites[index].hosts.clone();
        }
        _ => {}
    }
    failure
}

/// Completes the `label` of a server with its role.
fn host_label(host: HostId, label: Failure, plan: &Plan, services: &[ClusteredService]) -> Failure {
    let title = label.name.clone();
    if plan.failover_set_of(host).is_some() {
        let own = services.iter().filter(|service| service.served_by == Some(host));
        let names = abbreviate_list(own.map(|service| &service.name));
        let role = if names.is_empty() { "idle node".into() } else { format!("runs {names}") };
        return Failure { kind: NODE, title, role: Some(role), ..label };
    }

    let mut roles = Vec::new();
    for plugin in plan.plugins.iter() {
        let all = (plugin.reporting.topology)(plan).roles;
        roles.extend(all.into_iter().filter(|(actor, _)| actor.0 == host.0).map(|(_, role)| role));
    }
    let is_witness = plan.parts.of().iter().any(|NodesAndWitness(hosts)| hosts.contains(&host));
    let kind = if is_witness { "witness" } else { label.kind };
    Failure { kind, title, role: (!roles.is_empty()).then(|| roles.join(", ")), ..label }
}
