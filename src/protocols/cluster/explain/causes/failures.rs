//! Explains why a resource failed, and why its node stopped restarting it.
//!
//! The failover manager says why it counts a resource as failed. If the resource has reported the failure
//! itself, its type and error code tell more. Any other failure is passed on as a question about the service
//! that the resource runs.

use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind, describe_give_up};
use crate::host::current::resource;
use crate::host::events::ClusterProtocolEvent::{ResourceError, ResourceRuns};
use crate::host::resources::codes;
use crate::keys::grammar::{GroupKeys, ResourceKeys};
use crate::machines::availability::RefusedReplica;
use crate::machines::config::ResourceKind;
use crate::machines::io::{ClusterObservation, FailureReason, GiveUpReason, ResourceState};
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{NodeId, ResourceId};
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::tables::ServiceKeys;
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_netbios::nbt::NameState;
use winstorm_scenario::actions::FailedService;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};
use winstorm_scenario::{amounts, host_name_at};

/// The meaning of a resource's error code.
struct Diagnosis {
    /// The code of the cause to report.
    code: &'static str,
    /// A clause that says why the resource failed.
    reason: String,
}

impl Case<'_, '_> {
    /// Explains the failure of a resource that `event` reports.
    pub(super) fn failure(&mut self, event: NodeEvent) -> Option<Reported> {
        let NodeEvent { node, at, .. } = event;
        let ClusterObservation::ResourceFailed { resource: id, why, was_starting } =
            event.kind.observed()?
        else {
            return None;
        };
        let failed = format!("{} failed on {} at {at}", self.resource_name(id), self.name(node));
        let (code, reason) = match why {
            FailureReason::Requested => ("cluster.forced-failure", "a step forced it to fail"),
            FailureReason::MonitorDied => ("cluster.monitor-died", "its resource monitor crashed"),
            FailureReason::Deadlock => (
                "cluster.resource-deadlock",
                "its host process was ended, because a health check in it hung",
            ),
            FailureReason::TooManyResources => (
                "cluster.too-many-resources",
                "the node monitors more resources than it can (Q277550)",
            ),
            FailureReason::PendingTimeout(timeout) if was_starting => {
                return self.start_timed_out(id, node, timeout, &failed);
            }
            FailureReason::PendingTimeout(_) => {
                ("cluster.pending-timeout", "it did not go offline within its `pending_timeout`")
            }
            FailureReason::Disk => match event.defect {
                Some(defect) => {
                    let summary = format!("{failed}: the disk {}.", defect.description());
                    return self.event(node, "cluster.disk-failed", summary);
                }
                None if was_starting => {
                    ("cluster.disk-lost", "the node could not reserve or mount the disk")
                }
                None => ("cluster.disk-lost", "the node lost its reservation of the disk"),
            },
            FailureReason::Reported => {
                return self.reported_failure(id, event, was_starting, &failed);
            }
        };
        self.event(node, code, format!("{failed}: {reason}."))
    }

    /// Explains the failure `event` that the resource `id` has reported, or that a poll has found. `failed`
    /// is a sentence without a period.
    fn reported_failure(
        &mut self,
        id: ResourceId,
        event: NodeEvent,
        was_starting: bool,
        failed: &str,
    ) -> Option<Reported> {
        let NodeEvent { node, at, .. } = event;
        let config = resource(id, self.site, self.world)?;
        let error = self.error_of(id, node, at);
        if self.was_aborted(id, event) {
            let problem = if was_starting { "cannot start" } else { "has crashed" };
            let summary = format!("{failed}: its application {problem}.");
            return self.event(node, "cluster.application-failed", summary);
        }
        if let ResourceKind::Witness(_) = config.kind {
            let is_start =
                |own: &NodeEvent| own.state() == Some((id, ResourceState::OnlinePending));
            let start = self.history.up_to(event).on(node).rfind(is_start).filter(|_| was_starting);
            return self.witness_unusable(
                event,
                start.map_or(at, |own| own.at),
                &format!("{failed}."),
            );
        }
        if let ResourceKind::IpAddress { network, .. } = config.kind
            && event.is_interface_failed
        {
            return self.at(at, |case| case.interface_failed(event, network, failed));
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
            self.event(node, code, format!("{failed}: {reason}."));
            if matches!(error, Some(codes::SERVICE_NOT_ACTIVE | codes::LEASE_EXPIRED)) {
                self.sql_server_down(node, at);
            }
            return Some(Reported);
        }
        let question = FailedService {
            host: self.plan.host(node),
            service: self.program(id, node)?.name.clone(),
            at_start: was_starting,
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
            (_, Some(codes::SERVICE_NOT_ACTIVE)) => {
                ("cluster.application-failed", "SQL Server is not running there".into())
            }
            (_, Some(codes::GROUP_NOT_STARTED)) => {
                ("cluster.application-failed", "the replica has `start_fails` (error 41131)".into())
            }
            (_, Some(codes::NOT_SYNCHRONIZED)) => (
                "cluster.replica-not-synchronized",
                "the replica is no longer synchronized (error 41142)".into(),
            ),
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

    /// Explains the `decision` to leave a resource failed, and the `failure` before it.
    pub(super) fn left_failed(
        &mut self,
        decision: NodeEvent,
        failure: Option<NodeEvent>,
    ) -> Option<Reported> {
        let ClusterObservation::GaveUp { resource: id, why } = decision.kind.observed()? else {
            return None;
        };
        let Some(failed_start) = failure.filter(|failure| failure.is_failed_start()) else {
            self.at(decision.at, |case| case.gave_up(decision, id, why));
            return failure.and_then(|failure| self.failure(failure)).or(Some(Reported));
        };
        // For a resource that cannot start, the policy is to blame only if another node might have fared
        // better.
        self.failure(failed_start);
        if matches!(why, GiveUpReason::NeverRestarted | GiveUpReason::Restarts { .. }) {
            return self.gave_up(decision, id, why);
        }
        let summary = self.describe_left_failed(decision, id, why) + ".";
        let period = self.plan.config.profile.retry_period;
        let retry = self.timer(ClusterProfile::RETRY_PERIOD, period, "1min");
        let suspect = (!period.is_zero()).then_some(retry);
        let reported = self.report(decision.node, Timer, "cluster.left-failed", summary, suspect);
        self.replica_passed_over(decision, why).or(reported)
    }

    /// Reports the replica that was not allowed to take over when `decision` was made, if there was one.
    fn replica_passed_over(&mut self, decision: NodeEvent, why: GiveUpReason) -> Option<Reported> {
        let GiveUpReason::NoOtherNode(Some(RefusedReplica { resource, node, why })) = why else {
            return None;
        };
        self.at(decision.at, |case| case.refused_replica(decision.group?, resource, node, why))
    }

    /// Explains why a node stopped restarting the resource `id`.
    fn gave_up(&mut self, event: NodeEvent, id: ResourceId, why: GiveUpReason) -> Option<Reported> {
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
            GiveUpReason::NoOtherNode(_) => ("cluster.no-other-node", "", None),
        };
        let summary = format!("{}{detail}.", self.describe_left_failed(event, id, why));
        self.report(node, Setting, code, summary, suspect);
        self.replica_passed_over(event, why);
        if why == GiveUpReason::NoOtherNode(None) {
            let mut others = self.plan.config.node_ids().filter(|&other| other != node);
            others.find_map(|other| self.cannot_take(group, other));
        }
        Some(Reported)
    }

    /// Returns a sentence without a period that says why the cluster no longer restarts a resource.
    fn describe_left_failed(&self, event: NodeEvent, id: ResourceId, why: GiveUpReason) -> String {
        let name = self.name(event.node);
        let resource = self.resource_name(id);
        format!("{name} left {resource} failed at {}: {}", event.at, describe_give_up(why))
    }
}
