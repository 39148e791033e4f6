//! Explains why a resource failed, and why its node stopped restarting it.

use super::REQUEST_TIME;
use super::case::Case;
use crate::ClusterProfile;
use crate::model::ClusterProtocolEvent::ResourceError;
use crate::model::current::resource;
use crate::model::grammar::{GroupKeys, PropertyKeys, ResourceKeys};
use crate::model::history::{NodeEvent, NodeEventKind, describe_give_up};
use crate::model::questions::FailsResource;
use crate::{GiveUpReason, ResourceId, ResourceKind, ResourceState};
use winstorm_base::SimTime;
use winstorm_language::tables::ServiceKeys;
use winstorm_netbios::nameserver::model::operations::NetbiosHostExt;
use winstorm_netbios::nbt::NameState;
use winstorm_scenario::actions::FailedService;
use winstorm_scenario::metrics::CauseKind::Setting;
use winstorm_scenario::{amounts, host_name_at};

/// The event that reports the death of a resource monitor.
const MONITOR_DIED: u16 = 1146;

impl Case<'_, '_> {
    /// Returns the time at which a resource began to start, if `failure` ended that start.
    pub(super) fn started_at(&self, failure: NodeEvent) -> Option<SimTime> {
        let id = failure.failed()?;
        let earlier =
            self.history.on(failure.node).rev().skip_while(|it| it.index >= failure.index);
        let mut states =
            earlier.filter_map(|it| Some((it.at, it.state().filter(|it| it.0 == id)?.1)));
        states.next().filter(|it| it.1 == ResourceState::OnlinePending).map(|it| it.0)
    }

    /// Explains the failure of a resource.
    pub(super) fn failure(&mut self, event: NodeEvent) -> Option<()> {
        let (NodeEvent { node, at, .. }, id, plan) =
            (event, event.failed()?, self.inquiry.view.plan);
        let (config, started) = (resource(id, self.site, self.world)?, self.started_at(event));
        let error = self.history.on(node).filter(|it| it.at == at).find_map(|it| match it.kind {
            NodeEventKind::Service(ResourceError { resource, error }) if resource == id => {
                Some(error)
            }
            _ => None,
        });
        let failed = format!("{} failed on {} at {at}", config.name, self.name(node));
        let timeout = config.pending_timeout.unwrap_or(self.plan.config.profile.pending_timeout);
        let forced = plan.steps.iter().find(|step| {
            step.at <= at
                && at.since(step.at) <= REQUEST_TIME
                && step
                    .action
                    .facts
                    .of()
                    .any(|it: &FailsResource| (it.0, it.1) == (self.cluster, id))
        });
        let (code, reason) = match (&config.kind, error) {
            _ if forced.is_some() && started.is_none() => {
                ("cluster.forced-failure", "a step forced it to fail".into())
            }
            _ if self.history.logged_with(event, &[MONITOR_DIED]) => {
                ("cluster.monitor-died", "its resource monitor crashed".into())
            }
            (ResourceKind::PhysicalDisk { conditional_mount, .. }, _) => match event.defect {
                Some(defect) => {
                    ("cluster.disk-failed", format!("the disk {}", defect.description()))
                }
                None if *conditional_mount && started.is_some() => {
                    let summary = format!(
                        "{failed}: its volume is not clean, and `conditional_mount` is true."
                    );
                    let suspect =
                        self.resource_key(id, PropertyKeys::CONDITIONAL_MOUNT, true, false);
                    return self.report(node, Setting, "cluster.mount-refused", summary, suspect);
                }
                None => {
                    ("cluster.disk-lost", "the node could not reserve or mount the disk".into())
                }
            },
            (_, None) if started.is_some_and(|started| at.since(started) >= timeout) => {
                let program = self.program(id, node);
                let takes = program.map_or(String::new(), |it| {
                    format!(
                        ", and the service {} takes {} to start",
                        it.name,
                        amounts::between(it.starts_in)
                    )
                });
                let summary = format!(
                    "{failed}: it must come online within {timeout} (`pending_timeout`){takes}."
                );
                let enough =
                    (timeout + program.map_or(timeout, |it| it.starts_in.1)).to_exact_string();
                let timeout = self.policy(
                    id,
                    ResourceKeys::PENDING_TIMEOUT,
                    timeout.to_exact_string(),
                    &enough,
                );
                let start = program.map(|it| {
                    self.program_key(
                        node,
                        it,
                        ServiceKeys::STARTS_IN,
                        it.starts_in.1.to_exact_string(),
                        "1s",
                    )
                });
                return self.report(
                    node,
                    Setting,
                    "cluster.pending-timeout",
                    summary,
                    [timeout].into_iter().chain(start),
                );
            }
            (&ResourceKind::IpAddress { address, .. }, Some(5057)) => {
                let holder = self
                    .world
                    .net
                    .interface_at(address)
                    .map(|_| host_name_at(plan, self.world, address));
                let holder = holder.unwrap_or_else(|| "another host".into());
                (
                    "cluster.address-in-use",
                    format!("{holder} has its address {address} (error 5057)"),
                )
            }
            (ResourceKind::IpAddress { .. }, Some(1450)) => (
                "cluster.too-many-addresses",
                "the node already has 64 addresses with NetBIOS enabled (Q248605)".into(),
            ),
            (ResourceKind::IpAddress { network, .. }, _) => {
                let network = &self.plan.config.networks[usize::from(network.0)].name;
                let is = if error == Some(5054) {
                    "no longer has its configured address"
                } else {
                    "is disconnected"
                };
                ("cluster.adapter-down", format!("the node's adapter on network {network} {is}"))
            }
            (ResourceKind::NetworkName { name }, None | Some(52)) => {
                let holder = plan.host_refs().find(|host| {
                    let mut names =
                        self.world.host(*host).nbt().into_iter().flat_map(|it| it.owned_names());
                    names.any(|it| {
                        it.name.text() == *name && matches!(it.state, NameState::Registered { .. })
                    })
                });
                let holder = holder
                    .map_or("another host or a static WINS mapping", |host| plan.name_of(host));
                ("cluster.name-in-use", format!("{holder} holds the name {name} (error 52)"))
            }
            (ResourceKind::FileShare { path, .. }, Some(3)) => {
                let reason = format!(
                    "the disk of {path} is not online on the node; `depends_on` must include the \
                     disk"
                );
                ("cluster.share-without-disk", reason)
            }
            (_, Some(126)) => {
                ("cluster.dll-missing", "the node cannot find its resource DLL (Q176522)".into())
            }
            (ResourceKind::NetworkName { .. }, Some(5007)) => {
                let needed = self.plan.dependency_closure(id);
                let without = self.resources().find(|(id, it)| {
                    needed.contains(id)
                        && matches!(it.kind, ResourceKind::IpAddress { netbios: false, .. })
                });
                let reason = match without {
                    Some((_, it)) => format!(
                        "NetBIOS is disabled on {}, the address that it depends on \
                         (`EnableNetBIOS`, Q217057)",
                        it.name
                    ),
                    None => "it depends on no IP address that is online with NetBIOS".into(),
                };
                ("cluster.name-without-address", reason)
            }
            (_, Some(5007)) => (
                "cluster.missing-dependency",
                "a disk, address or name that it needs is not online".into(),
            ),
            _ => {
                let (host, service) = (self.plan.host(node), self.program(id, node)?.name.clone());
                return self
                    .inquiry
                    .ask(&FailedService { host, service, at_start: started.is_some() })
                    .map(drop);
            }
        };
        self.event(node, code, format!("{failed}: {reason}."))
    }

    /// Explains why a node stopped restarting the resource `id`.
    pub(super) fn gave_up(
        &mut self,
        event: NodeEvent,
        id: ResourceId,
        why: GiveUpReason,
    ) -> Option<()> {
        let (node, group) = (event.node, event.group?);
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
                let mut others = self.plan.config.node_ids().filter(|&other| other != node);
                if others.any(|other| self.cannot_take(group, other).is_some()) {
                    return Some(());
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
        let (name, resource) = (self.name(event.node), self.resource_name(id));
        format!("{name} left {resource} failed at {}: {}", event.at, describe_give_up(why))
    }
}
