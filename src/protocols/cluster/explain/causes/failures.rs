//! Explains why a resource failed, and why its node stopped restarting it.
//!
//! [`Case::failure`] reports the first of these causes that applies: a step that forced the
//! failure, a crashed resource monitor, the state of the disk for a Physical Disk, the pending
//! timeout, and the resource's type and error code. Any other failure is passed on as a question
//! about the service that the resource runs.

use super::REQUEST_TIME;
use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind, describe_give_up};
use crate::host::current::resource;
use crate::host::events::ClusterProtocolEvent::{ResourceError, ResourceRuns};
use crate::host::resources::codes;
use crate::keys::facts::FailsResource;
use crate::keys::grammar::{GroupKeys, PropertyKeys, ResourceKeys};
use crate::machines::config::ResourceKind;
use crate::machines::io::{GiveUpReason, ResourceState};
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{NodeId, ResourceId};
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::tables::ServiceKeys;
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_netbios::nbt::NameState;
use winstorm_scenario::actions::FailedService;
use winstorm_scenario::metrics::CauseKind::Setting;
use winstorm_scenario::{amounts, host_name_at};

/// The event that reports the death of a resource monitor.
const MONITOR_DIED: u16 = 1146;
/// The event that reports a hung resource.
const DEADLOCK: u16 = 1230;

/// The meaning of a resource's error code.
struct Diagnosis {
    /// The code of the cause to report.
    code: &'static str,
    /// A clause that says why the resource failed.
    reason: String,
}

impl Case<'_, '_> {
    /// Returns the time at which a resource began to start, if `failure` ended that start.
    pub(super) fn started_at(&self, failure: NodeEvent) -> Option<SimTime> {
        let id = failure.failed()?;
        let earlier =
            self.history.on(failure.node).rev().skip_while(|event| event.index >= failure.index);
        for event in earlier {
            if let Some((resource, state)) = event.state()
                && resource == id
            {
                return (state == ResourceState::OnlinePending).then_some(event.at);
            }
        }
        None
    }

    /// Explains the failure of a resource.
    pub(super) fn failure(&mut self, event: NodeEvent) -> Option<Reported> {
        let NodeEvent { node, at, .. } = event;
        let id = event.failed()?;
        let config = resource(id, self.site, self.world)?;
        let started = self.started_at(event);
        let error = self.error_of(id, node, at);
        let failed = format!("{} failed on {} at {at}", config.name, self.name(node));
        let timeout = config.pending_timeout.unwrap_or(self.plan.config.profile.pending_timeout);

        if self.was_forced_to_fail(id, at) && started.is_none() {
            let summary = format!("{failed}: a step forced it to fail.");
            return self.event(node, "cluster.forced-failure", summary);
        }
        if self.was_aborted(id, event) {
            let effect = if started.is_some() { "keeps it from starting" } else { "crashed it" };
            return self.event(
                node,
                "cluster.application-failed",
                format!("{failed}: a fault {effect}."),
            );
        }
        if self.history.logged_with(event, &[DEADLOCK]) {
            let summary =
                format!("{failed}: its host process was ended, because a health check in it hung.");
            return self.event(node, "cluster.resource-deadlock", summary);
        }
        if self.history.logged_with(event, &[MONITOR_DIED]) {
            let summary = format!("{failed}: its resource monitor crashed.");
            return self.event(node, "cluster.monitor-died", summary);
        }
        if let ResourceKind::Witness(_) = config.kind {
            return self.witness_unusable(event, started.unwrap_or(at), &format!("{failed}."));
        }
        if let ResourceKind::IpAddress { network, .. } = config.kind
            && event.is_interface_failed
        {
            return self.interface_failed(event, network, &failed);
        }
        if let ResourceKind::PhysicalDisk { conditional_mount, .. } = config.kind {
            return match event.defect {
                Some(defect) => {
                    let summary = format!("{failed}: the disk {}.", defect.description());
                    self.event(node, "cluster.disk-failed", summary)
                }
                None if conditional_mount && started.is_some() => {
                    self.mount_refused(id, node, &failed)
                }
                None => {
                    let summary =
                        format!("{failed}: the node could not reserve or mount the disk.");
                    self.event(node, "cluster.disk-lost", summary)
                }
            };
        }
        if error.is_none() && started.is_some_and(|started| at.since(started) >= timeout) {
            return self.start_timed_out(id, node, timeout, &failed);
        }
        if error == Some(codes::ADDRESS_IN_USE)
            && let Some(owner) = self.former_owner(id, event)
        {
            let owner = self.name(owner);
            let summary =
                format!("{failed}: {owner} had not released the address yet (error 5057).");
            return self.event(node, "cluster.address-not-released", summary);
        }
        if let Some(Diagnosis { code, reason }) = self.diagnose(id, node, &config.kind, error) {
            return self.event(node, code, format!("{failed}: {reason}."));
        }
        let question = FailedService {
            host: self.plan.host(node),
            service: self.program(id, node)?.name.clone(),
            at_start: started.is_some(),
        };
        self.inquiry.ask(&question).map(|_| Reported)
    }

    /// Returns `true` if a fault ended the application of `id` between its last start and `failure`.
    fn was_aborted(&self, id: ResourceId, failure: NodeEvent) -> bool {
        let events = self.history.on(failure.node).rev();
        for event in events.skip_while(|event| event.index >= failure.index) {
            match event.kind {
                NodeEventKind::Service(ResourceError { resource, error }) if resource == id => {
                    return error == codes::PROCESS_ABORTED;
                }
                NodeEventKind::Service(ResourceRuns { resource, runs: true }) if resource == id => {
                    break;
                }
                _ => {}
            }
        }
        false
    }

    /// Returns another node that still ran the resource `id` at `failure`, and was not paused.
    fn former_owner(&self, id: ResourceId, failure: NodeEvent) -> Option<NodeId> {
        let still_runs = |node| {
            let (mut is_running, mut is_paused) = (false, false);
            for event in self.history.on(node).take_while(|event| event.index < failure.index) {
                match event.kind {
                    NodeEventKind::Service(ResourceRuns { resource, runs }) if resource == id => {
                        is_running = runs;
                    }
                    NodeEventKind::Stopped(_) => (is_running, is_paused) = (false, false),
                    NodeEventKind::Paused => is_paused = true,
                    NodeEventKind::Resumed => is_paused = false,
                    _ => {}
                }
            }
            is_running && !is_paused
        };
        self.plan.config.node_ids().find(|&node| node != failure.node && still_runs(node))
    }

    /// Blames `conditional_mount` for the failed start of the Physical Disk resource `id`.
    fn mount_refused(&mut self, id: ResourceId, node: NodeId, failed: &str) -> Option<Reported> {
        let summary =
            format!("{failed}: its volume is not clean, and `conditional_mount` is true.");
        let suspect = self.resource_key(id, PropertyKeys::CONDITIONAL_MOUNT, true, false);
        self.report(node, Setting, "cluster.mount-refused", summary, suspect)
    }

    /// Interprets the Windows error code with which the resource `id` failed. `error` is `None` if
    /// the resource reported no code.
    fn diagnose(
        &self,
        id: ResourceId,
        node: NodeId,
        kind: &ResourceKind,
        error: Option<u32>,
    ) -> Option<Diagnosis> {
        let plan = self.inquiry.view.plan;
        let (code, reason) = match (kind, error) {
            (&ResourceKind::IpAddress { address, .. }, Some(codes::ADDRESS_IN_USE)) => {
                let holder = match self.world.net.interface_at(address) {
                    Some(_) => host_name_at(plan, self.world, address),
                    None => "another host".into(),
                };
                (
                    "cluster.address-in-use",
                    format!("{holder} has its address {address} (error 5057)"),
                )
            }
            (ResourceKind::IpAddress { .. }, Some(codes::NO_SYSTEM_RESOURCES)) => (
                "cluster.too-many-addresses",
                "the node already has 64 addresses with NetBIOS enabled (Q248605)".into(),
            ),
            _ if self.plan.config.is_foreign_address(kind, node) => (
                "cluster.no-adapter",
                "the address belongs to a subnet that the node is not on".into(),
            ),
            (ResourceKind::IpAddress { network, .. }, _) => {
                let network = &self.plan.config.networks[usize::from(network.0)].name;
                let problem = if error == Some(codes::INVALID_NETWORK) {
                    "no longer has its configured address"
                } else {
                    "is disconnected"
                };
                (
                    "cluster.adapter-down",
                    format!("the node's adapter on network {network} {problem}"),
                )
            }
            (ResourceKind::NetworkName { name, .. }, None | Some(codes::DUPLICATE_NAME)) => {
                let holder =
                    self.holder_of(name).unwrap_or("another host or a static WINS mapping");
                ("cluster.name-in-use", format!("{holder} holds the name {name} (error 52)"))
            }
            (ResourceKind::FileShare { path, .. }, Some(codes::PATH_NOT_FOUND)) => {
                let reason = format!(
                    "the disk of {path} is not online on the node; `depends_on` must include the \
                     disk"
                );
                ("cluster.share-without-disk", reason)
            }
            (ResourceKind::AvailabilityGroup(group), Some(codes::LEASE_EXPIRED)) => {
                let lease = group.lease(&self.plan.config.profile);
                (
                    "cluster.lease-expired",
                    format!("the node did not renew its lease for {lease} (`lease_timeout`)"),
                )
            }
            (ResourceKind::AvailabilityGroup(group), Some(codes::TIMEOUT)) => {
                let timeout = group.health_check_timeout;
                (
                    "cluster.health-check-timeout",
                    format!("it sent no health report for {timeout} (`health_check_timeout`)"),
                )
            }
            (_, Some(codes::MODULE_NOT_FOUND)) => {
                ("cluster.dll-missing", "the node cannot find its resource DLL (Q176522)".into())
            }
            (ResourceKind::NetworkName { .. }, Some(codes::RESOURCE_NOT_FOUND)) => {
                ("cluster.name-without-address", self.describe_missing_address(id))
            }
            (_, Some(codes::RESOURCE_NOT_FOUND)) => (
                "cluster.missing-dependency",
                "a disk, address or name that it needs is not online".into(),
            ),
            _ => return None,
        };
        Some(Diagnosis { code, reason })
    }

    /// Returns the error code that a resource reported on `node` at the time `at`.
    fn error_of(&self, id: ResourceId, node: NodeId, at: SimTime) -> Option<u32> {
        for event in self.history.on(node).filter(|event| event.at == at) {
            if let NodeEventKind::Service(ResourceError { resource, error }) = event.kind
                && resource == id
            {
                return Some(error);
            }
        }
        None
    }

    /// Returns `true` if a step forced a resource to fail at the time `at` or just before.
    fn was_forced_to_fail(&self, id: ResourceId, at: SimTime) -> bool {
        let fails = |&FailsResource(cluster, failed)| cluster == self.cluster && failed == id;
        self.inquiry.view.plan.steps.iter().any(|step| {
            step.at <= at && at.since(step.at) <= REQUEST_TIME && step.action.clues.of().any(fails)
        })
    }

    /// Reports that a resource did not come online within `timeout`. `failed` is a sentence without
    /// a period that states the failure.
    fn start_timed_out(
        &mut self,
        id: ResourceId,
        node: NodeId,
        timeout: SimDuration,
        failed: &str,
    ) -> Option<Reported> {
        let mut summary =
            format!("{failed}: it must come online within {timeout} (`pending_timeout`)");
        let mut extension = timeout;
        let mut slow_start = None;
        if let Some(program) = self.program(id, node) {
            let takes = amounts::between(program.starts_in);
            summary += &format!(", and the service {} takes {takes} to start", program.name);
            let (_, longest) = program.starts_in;
            extension = longest;
            let value = longest.to_exact_string();
            slow_start = Some(self.program_key(node, program, ServiceKeys::STARTS_IN, value, "1s"));
        }

        let enough = (timeout + extension).to_exact_string();
        let short_timeout =
            self.policy(id, ResourceKeys::PENDING_TIMEOUT, timeout.to_exact_string(), &enough);
        let suspects = [short_timeout].into_iter().chain(slow_start);
        self.report(node, Setting, "cluster.pending-timeout", summary + ".", suspects)
    }

    /// Returns the name of the first host that has registered the NetBIOS name `name`.
    fn holder_of(&self, name: &str) -> Option<&str> {
        let plan = self.inquiry.view.plan;
        for host in plan.host_refs() {
            let Some(nbt) = self.world.host(host).nbt() else { continue };
            for owned in nbt.owned_names() {
                if owned.name.text() == name && matches!(owned.state, NameState::Registered { .. })
                {
                    return Some(plan.name_of(host));
                }
            }
        }
        None
    }

    /// Returns a clause that says why the Network Name resource `id` has no address to register.
    fn describe_missing_address(&self, id: ResourceId) -> String {
        let needed = self.plan.dependency_closure(id);
        for (other, config) in self.resources() {
            if needed.contains(&other)
                && matches!(config.kind, ResourceKind::IpAddress { netbios: false, .. })
            {
                return format!(
                    "NetBIOS is disabled on {}, the address that it depends on (`EnableNetBIOS`, \
                     Q217057)",
                    config.name
                );
            }
        }
        "it depends on no IP address that is online with NetBIOS".into()
    }

    /// Explains why a node stopped restarting the resource `id`.
    pub(super) fn gave_up(
        &mut self,
        event: NodeEvent,
        id: ResourceId,
        why: GiveUpReason,
    ) -> Option<Reported> {
        let node = event.node;
        let group = event.group?;
        let restart = |value| self.resource_key(id, ResourceKeys::RESTART, value, "affect-group");
        let (code, detail, suspect) = match why {
            GiveUpReason::NeverRestarted => {
                ("cluster.never-restarted", " (`restart` is never)", restart("never"))
            }
            GiveUpReason::Restarts { .. } => (
                "cluster.group-not-affected",
                ", and it never moves its group (`restart` is alone)",
                restart("alone"),
            ),
            GiveUpReason::Failovers { allowed, .. } => (
                "cluster.failover-threshold",
                "",
                Some(self.group_key(group, GroupKeys::FAILOVER_THRESHOLD, allowed, 1000)),
            ),
            GiveUpReason::NoRoom => {
                let most = self.plan.config.profile.resources_max;
                (
                    "cluster.too-many-resources",
                    "",
                    Some(self.parameter(ClusterProfile::RESOURCES_MAX, most, "65535")),
                )
            }
            GiveUpReason::NoOtherNode => {
                // If something keeps another node from taking the group, report that instead.
                let mut others = self.plan.config.node_ids().filter(|&other| other != node);
                if others.any(|other| self.cannot_take(group, other).is_some()) {
                    return Some(Reported);
                }
                ("cluster.no-other-node", "", None)
            }
        };
        let summary = format!("{}{detail}.", self.describe_left_failed(event, id, why));
        self.report(node, Setting, code, summary, suspect)
    }

    /// Returns a sentence without a period that says why the cluster no longer restarts a resource.
    pub(super) fn describe_left_failed(
        &self,
        event: NodeEvent,
        id: ResourceId,
        why: GiveUpReason,
    ) -> String {
        let name = self.name(event.node);
        let resource = self.resource_name(id);
        format!("{name} left {resource} failed at {}: {}", event.at, describe_give_up(why))
    }
}
