//! The failures of a survival table: the permanent loss of each part, the failures of applications, and the
//! patching of each node.

use super::start::contributions;
use crate::studies::parts::{Loss, Part, inventory};
use crate::studies::results::survival::Failure;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime, sort_by_key};
use winstorm_language::document::quoted;
use winstorm_scenario::metrics::{ClusteredService, EquipmentPlace};
use winstorm_scenario::{ApplicationFailure, Edit, Maintenance, NodesAndWitness, Plan, TimedStep};
use winstorm_sim::HostId;

const NODE: &str = "node";

/// A failure that can be added to a scenario.
pub(super) struct PlannedFailure {
    pub label: Failure,
    /// The steps that prepare for the failure.
    steps: Vec<TimedStep>,
    /// The key and value of the fault in TOML.
    fault: String,
    /// The time from the first step to the fault.
    pub takes: SimDuration,
    /// The part that is lost, if any.
    pub part: Option<Part>,
    /// Whether there is a cluster, and the part is none of its own, as a router or a DNS server is.
    pub is_foreign: bool,
    /// See [`Loss::hosts`].
    pub hosts: Vec<HostId>,
    /// See [`Loss::includes`].
    includes: Vec<Part>,
}

/// Returns the failures of `plan`, nodes first and patching last. `services` are the judged services as
/// they are before any failure.
pub(super) fn failures(plan: &Plan, services: &[ClusteredService]) -> Vec<PlannedFailure> {
    let mut all = Vec::from_iter(
        inventory(plan).losses.into_iter().map(|loss| loss_of(loss, plan, services)),
    );
    for plugin in contributions(plan) {
        for ApplicationFailure { name, title, fault } in plugin.application_failures {
            let kind = "application".into();
            let label = Failure { kind, name, title, ..Failure::default() };
            let (steps, takes, part, is_foreign, hosts, includes) = Default::default();
            all.push(PlannedFailure {
                label,
                steps,
                fault,
                takes,
                part,
                is_foreign,
                hosts,
                includes,
            });
        }
        for Maintenance { host, steps, has_failover, takes } in plugin.maintenance {
            let part = Some(Part::Server(host));
            let Some(node) = all.iter().find(|failure| failure.part == part) else { continue };
            let title = format!("patching {}", node.label.name);
            let needs_failover =
                has_failover && services.iter().any(|own| own.served_by == Some(host));
            all.push(PlannedFailure {
                label: Failure { title, is_patching: true, needs_failover, ..node.label.clone() },
                steps,
                fault: format!("reboot = {}", quoted(&node.label.name)),
                takes,
                part,
                is_foreign: false,
                hosts: vec![host],
                includes: node.includes.clone(),
            });
        }
    }
    sort_by_key(&mut all, |PlannedFailure { label, .. }| (label.is_patching, label.kind != NODE));
    all
}

/// Returns the edits that add a sequence of `steps` which begins at `start`.
pub(super) fn step_edits(steps: &[TimedStep], start: SimTime) -> Vec<Edit> {
    steps.iter().map(|step| Edit::step(start + step.after, &step.keys)).collect()
}

/// Returns the time from the start of a sequence to the last of its `steps`.
pub(super) fn length_of(steps: &[TimedStep]) -> SimDuration {
    steps.iter().map(|step| step.after).max().unwrap_or_default()
}

impl PlannedFailure {
    /// Returns the faults and steps that cause the failure at the time `at`, for good.
    pub(super) fn edits(&self, at: SimTime) -> Vec<Edit> {
        // A reboot always ends.
        let last = if self.label.is_patching {
            Edit::step(at + self.takes, &format!("shut_down = {}", quoted(&self.label.name)))
        } else {
            Edit::fault(at + self.takes, &self.fault)
        };
        [step_edits(&self.steps, at), vec![last]].concat()
    }

    /// Like [`PlannedFailure::edits`], for a part that returns at the time `until`.
    pub(super) fn edits_until(&self, at: SimTime, until: SimTime) -> Vec<Edit> {
        let lasts = quoted(&until.since(at + self.takes).to_exact_string());
        let fault = Edit::fault(at + self.takes, &format!("{}, lasts = {lasts}", self.fault));
        [step_edits(&self.steps, at), vec![fault]].concat()
    }

    /// Returns whether this is a failure of `node` alone: its loss, that of a cable, or its patching.
    pub(super) fn is_of(&self, node: HostId) -> bool {
        self.hosts == [node] && matches!(self.part, Some(Part::Server(_) | Part::Equipment(_)))
    }

    /// Returns whether `second` is worth trying with or after this failure.
    pub(super) fn pairs_with(&self, second: &PlannedFailure) -> bool {
        self.label.is_paired
            && second.label.is_paired
            && !second.label.is_patching
            && self.part != second.part
            && second.part.is_none_or(|part| !self.includes.contains(&part))
    }
}

fn loss_of(loss: Loss, plan: &Plan, services: &[ClusteredService]) -> PlannedFailure {
    let Loss { part, title, hosts, includes, is_paired, .. } = loss;
    let (kind, name) = part.named(plan);
    let is_of_cluster = match part {
        Part::Equipment(index) => {
            !matches!(plan.equipment()[index].place, EquipmentPlace::Network(..))
        }
        _ => {
            hosts.iter().any(|&host| plan.failover_set_of(host).is_some() || is_witness(host, plan))
        }
    };
    let is_foreign = !services.is_empty() && !is_of_cluster;
    let mut label = Failure { kind: kind.into(), name, title, is_paired, ..Failure::default() };
    if let Part::Server(host) = part {
        label = host_label(host, label, plan, services);
    }
    let (fault, _) = part.failure(plan);
    let (steps, takes) = Default::default();
    PlannedFailure { label, steps, fault, takes, part: Some(part), is_foreign, hosts, includes }
}

/// Completes the `label` of a server with its role.
fn host_label(host: HostId, label: Failure, plan: &Plan, services: &[ClusteredService]) -> Failure {
    if plan.failover_set_of(host).is_some() {
        let own = services.iter().filter(|service| service.served_by == Some(host));
        let names = abbreviate_list(own.map(|service| &service.name));
        let role = if names.is_empty() { "idle node".into() } else { format!("runs {names}") };
        return Failure { kind: NODE.into(), role: Some(role), ..label };
    }

    let mut roles = Vec::new();
    for plugin in plan.plugins.iter() {
        let all = (plugin.reporting.topology)(plan).roles;
        roles.extend(all.into_iter().filter(|(actor, _)| actor.0 == host.0).map(|(_, role)| role));
    }
    let kind = if is_witness(host, plan) { "witness".into() } else { label.kind };
    Failure { kind, role: (!roles.is_empty()).then(|| roles.join(", ")), ..label }
}

/// Returns whether `host`, which is no node, serves as a witness.
fn is_witness(host: HostId, plan: &Plan) -> bool {
    plan.parts.of().iter().any(|NodesAndWitness(hosts)| hosts.contains(&host))
}
