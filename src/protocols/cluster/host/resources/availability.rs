//! The availability group resource, which connects a [`Primary`] to its node's cluster service and disk.

use super::{ResourceFailure, codes};
use crate::host::events::ClusterProtocolEvent;
use crate::host::service::ClusterHost;
use crate::host::storage::own_path;
use crate::machines::availability::{Contact, Primary, PrimaryOutput, ReplicaState};
use crate::machines::io::{CLUSDB, ClusterInput, Control};
use crate::machines::wire::{NodeId, NodeSet, ResourceId};
use winstorm_base::{SimTime, SortedMap, earliest};
use winstorm_sim::HostContext;

/// The first request ID for writes to the cluster database, far above those of the administrators.
const FIRST_REQUEST: u32 = 1 << 31;

/// The primary replicas on one node. They end with the cluster service.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replicas {
    primaries: SortedMap<ResourceId, Primary>,
    member_since: SortedMap<NodeId, SimTime>,
    /// The resource that waits for each write to the cluster database, by request ID.
    writes: SortedMap<u32, ResourceId>,
    write_count: u32,
}

impl Replicas {
    /// Returns the state of the replica on `node`, or `None` unless the resource runs here.
    pub(crate) fn state_of(&self, resource: ResourceId, node: NodeId) -> Option<ReplicaState> {
        Some(self.primaries.get(&resource)?.state_of(node))
    }

    /// Returns the next deadline. While the cluster service is hung, only leases expire.
    #[inline]
    pub(crate) fn next_deadline(&self, is_hung: bool) -> Option<SimTime> {
        if self.primaries.is_empty() {
            return None;
        }
        let mut next = None;
        for primary in self.primaries.values() {
            let deadline =
                if is_hung { primary.lease_expires() } else { Some(primary.next_deadline()) };
            next = earliest(&[next, deadline]);
        }
        next
    }

    pub(crate) fn set_members(&mut self, members: NodeSet, now: SimTime) {
        self.member_since.retain(|&node, _| members.contains(node));
        for node in members.iter() {
            self.member_since.entry(node).or_insert(now);
        }
        for primary in self.primaries.values_mut() {
            primary.members_changed(now);
        }
    }

    /// Handles the cluster service's answer to a request. Returns `false` if an administrator made it.
    pub(crate) fn take_answer(&mut self, request: u32, is_committed: bool, now: SimTime) -> bool {
        if let Some(resource) = self.writes.remove(&request) {
            self.primary(resource).stored(is_committed, now);
        }
        request >= FIRST_REQUEST
    }

    pub(super) fn stop(&mut self, resource: ResourceId) {
        self.primaries.remove(&resource);
        self.writes.retain(|_, writer| *writer != resource);
    }

    fn primary(&mut self, resource: ResourceId) -> &mut Primary {
        self.primaries.get_mut(&resource).expect("the resource is running")
    }
}

impl ClusterHost {
    pub(super) fn primary_online(&mut self, resource: ResourceId, cx: &HostContext<'_>) {
        let cluster = &self.spec.config;
        let config = &self.dlls[usize::from(resource.0)].config;
        let settings = *config.availability_group().expect("the resource is an availability group");
        let replicas = config.listed_owners().intersection(cluster.node_ids().collect());
        let primary = Primary::new(
            self.node,
            replicas,
            settings,
            settings.lease(&cluster.profile),
            cx.time(),
        );
        self.replicas.primaries.insert(resource, primary);
    }

    /// Ends the primaries whose lease has expired, and runs the others if they are due.
    pub(crate) fn run_primaries(&mut self, cx: &mut HostContext<'_>) {
        let now = cx.time();
        for resource in Vec::from_iter(self.replicas.primaries.keys().copied()) {
            // The write of an earlier primary may have halted the service.
            let Some(primary) = self.replicas.primaries.get(&resource) else { continue };
            if primary.lease_expires().is_some_and(|expires| expires <= now) {
                // A hung service still reports the resource as online.
                self.exited.insert(resource);
                self.record_change(resource, cx);
                self.failed(resource, ResourceFailure::number(codes::LEASE_EXPIRED), cx);
            } else if !self.hung && primary.next_deadline() <= now {
                self.run_primary(resource, cx);
            }
        }
        self.drain(cx);
    }

    fn run_primary(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let service = self.machine.as_deref().expect("resources end with the service");
        let stored = service.resource(resource).and_then(|config| config.availability_group());
        let stored = stored.map(|group| group.record).unwrap_or_default();
        let Replicas { primaries, member_since, .. } = &mut self.replicas;
        let contact = |node| {
            Some(Contact {
                member_since: *member_since.get(&node)?,
                heard_at: service.heard_at(node),
            })
        };
        let mut outputs = Vec::new();
        let primary = primaries.get_mut(&resource).expect("the caller has found it");
        primary.on_deadline(cx.time(), stored, contact, &mut outputs);

        for output in outputs {
            match output {
                PrimaryOutput::Online => self.finish_online(resource),
                PrimaryOutput::HealthCheckTimedOut => {
                    self.failed(resource, ResourceFailure::number(codes::TIMEOUT), cx)
                }
                PrimaryOutput::Secondary { node, state } => {
                    cx.emit_event(ClusterProtocolEvent::Replica { resource, node, state })
                }
                PrimaryOutput::Diagnose => self.prepare_health_report(resource, cx),
                PrimaryOutput::Store(record) => {
                    let database =
                        self.service().expect("resources end with the service").database();
                    let control = &Control::ChangeDatabase(
                        database.set_replica_record(resource, record).into(),
                    );
                    let request = FIRST_REQUEST + self.replicas.write_count;
                    self.replicas.write_count += 1;
                    self.replicas.writes.insert(request, resource);
                    self.input(ClusterInput::Control { request, control }, cx);
                }
            }
        }
    }

    /// Reads one page from the node's disk, which stands for the work of `sp_server_diagnostics`.
    fn prepare_health_report(&mut self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let now = cx.sim_time();
        let disk = cx.system().expect("a cluster node has a system").disk();
        if disk.open(&own_path(CLUSDB)).charge_page_io(1, 0).is_ok() {
            let done = disk.submit(now).unwrap_or(now);
            self.replicas.primary(resource).expect_report(cx.deadline_at(done));
        }
    }
}
