//! The availability group resource, which has the node's SQL Server promote its replica, and stores that
//! primary's records in the cluster database.

use super::{DllPhase, ResourceFailure, codes};
use crate::host::service::ClusterHost;
use crate::machines::availability::{ClusterCall, PrimaryFailure, ReplicaRefusal, ResourceReport};
use crate::machines::io::{ClusterInput, Control};
use crate::machines::wire::{NodeSet, ResourceId};
use winstorm_base::SortedMap;
use winstorm_scenario::{PlannedFailover, ServingEnded};
use winstorm_sim::HostContext;

/// The first request ID for writes to the cluster database, far above those of the administrators.
const FIRST_REQUEST: u32 = 1 << 31;

/// The records that the primaries on one node are storing.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecordWrites {
    /// The resource and the synchronized replicas of each record, by request ID.
    pending: SortedMap<u32, (ResourceId, NodeSet)>,
    count: u32,
}

impl ClusterHost {
    pub(super) fn promote(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let config = &self.dlls[usize::from(resource.0)].config;
        let mut settings =
            *config.availability_group().expect("the resource is an availability group");
        let replicas = config.listed_owners().intersection(self.spec.config.node_ids().collect());
        let bypassed = self.site(cx).bypassed_replicas.get(&resource).copied().unwrap_or_default();
        settings.record.synchronized = settings.record.synchronized.without(bypassed);
        // The replica may have fallen behind since the cluster chose it.
        if let Some(ReplicaRefusal::NotSynchronized { .. }) = settings.refusal(self.node) {
            self.failed(resource, ResourceFailure::number(codes::NOT_SYNCHRONIZED), cx);
        } else if settings.failing.contains(self.node) {
            self.failed(resource, ResourceFailure::number(codes::GROUP_NOT_STARTED), cx);
        } else {
            self.site(cx).latest_primaries.insert(resource, self.node);
            cx.notify(ClusterCall::Promote { resource, replicas, settings, token: cx.sim_time() });
        }
    }

    pub(super) fn demote(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        self.record_writes.pending.retain(|_, (writer, _)| *writer != resource);
        cx.notify(ClusterCall::Demote(resource));
        cx.notify(ServingEnded);
    }

    /// Sends a [`PlannedFailover`] for each address of the listener, if that is why `resource` goes offline.
    pub(super) fn announce_planned_failover(&self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let group = self.dlls[usize::from(resource.0)].config.group;
        let Some(service) = self.service().filter(|service| service.is_in_planned_move(group))
        else {
            return;
        };
        let resets_connections = self.spec.config.profile.planned_failover_resets;
        for held in service.resources_of(group).filter_map(|id| self.addresses.get(&id)) {
            let (_, address, _) = cx.world().net.interface(held.interface);
            cx.notify(PlannedFailover { address, resets_connections });
        }
    }

    /// Handles a report of the node's SQL Server.
    pub(crate) fn on_sql_report(
        &mut self,
        resource: ResourceId,
        report: ResourceReport,
        cx: &mut HostContext<'_>,
    ) {
        match report {
            ResourceReport::Bypassed(node) => {
                self.site(cx).bypassed_replicas.entry(resource).or_default().insert(node)
            }
            // The report has crossed a demotion, or comes from a host that is stopping at this instant.
            _ if !matches!(self.phase(resource), DllPhase::Starting | DllPhase::Running)
                || !cx.own_host().is_running() => {}
            ResourceReport::Online => self.finish_online(resource),
            ResourceReport::Failed(why) => {
                let error = match why {
                    PrimaryFailure::ServiceDown => codes::SERVICE_NOT_ACTIVE,
                    PrimaryFailure::LeaseExpired => codes::LEASE_EXPIRED,
                    PrimaryFailure::HealthCheckTimedOut => codes::TIMEOUT,
                };
                // A hung cluster service still reports the resource as online.
                self.exited.insert(resource);
                self.record_change(resource, cx);
                self.failed(resource, ResourceFailure::number(error), cx);
            }
            ResourceReport::Store(record) => {
                let database = self.service().expect("resources end with the service").database();
                let control =
                    &Control::ChangeDatabase(database.set_replica_record(resource, record).into());
                let request = FIRST_REQUEST + self.record_writes.count;
                self.record_writes.count += 1;
                self.record_writes.pending.insert(request, (resource, record.synchronized));
                self.input(ClusterInput::Control { request, control }, cx);
            }
        }
    }

    /// Handles the cluster service's answer to a request. Returns `false` if an administrator made it.
    pub(crate) fn take_record_answer(
        &mut self,
        request: u32,
        is_committed: bool,
        cx: &mut HostContext<'_>,
    ) -> bool {
        if let Some((resource, synchronized)) = self.record_writes.pending.remove(&request) {
            if is_committed
                && let Some(bypassed) = self.site(cx).bypassed_replicas.get_mut(&resource)
            {
                *bypassed = bypassed.intersection(synchronized).except(self.node);
            }
            cx.notify(ClusterCall::Stored { resource, is_committed });
        }
        request >= FIRST_REQUEST
    }
}
