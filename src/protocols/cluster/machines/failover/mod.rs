//! The failover manager: one node's handling of the cluster's resources and groups.
//!
//! **Group ownership** is a table that only global updates change. A `GroupOwner` update carries
//! the group's generation (its number of owner changes) at proposal time, and takes effect only if
//! that is still current. Of two competing claims, or a claim and a move, the first in update order
//! therefore wins on every member, and members that applied the same updates have equal tables. An
//! owner takes all of a group's resources offline before it proposes a handover. A group whose
//! owner has left is claimed by the member that a pure function of the table selects ([`owners`]).
//! A node that died and rejoined owns nothing: `NodeUp` makes its groups vacant at the same point
//! in the update order on every member, so a claim that was in flight is harmless.
//!
//! **Resource state** is local to the owner. [`running`] compares what should be online (given the
//! persistent state in the database, dependencies and failures) with what is, and starts or stops
//! the resources that are ready. No other node acts on a resource's state, so states are not
//! replicated; each such update would cost a round through all members. The desired state
//! (PersistentState) is stored in the database for the next owner.
//!
//! An idle cluster costs nothing here: polls that would repeat the previous result are skipped
//! ([`ResourceEvent::Health`]), and all deadlines are kept in one ordered table ([`timers`]).

mod alternatives;
mod controls;
mod draining;
mod failing;
mod group;
mod moving;
mod owners;
mod progress;
mod replicas;
mod resource;
mod running;
mod stopping;
#[cfg(test)]
mod tests;
mod timers;

use super::config::ResourceConfig;
use super::context::{Context, Notice};
use super::database::Database;
use super::events::ClusterEvent;
use super::io::{ClusterObservation, Control, FailureCause, FailureReason, ResourceEvent};
use super::wire::{
    ClusterError, DiskId, FailoverMessage, GroupId, NodeId, NodeSet, OwnerRow, OwnerTable,
    ResourceId, Update, Wire, errors,
};
use group::{Activity, Group};
use resource::{Phase, Resource};
use timers::{Timer, Timers};
use winstorm_base::{SimTime, SortedMap, SortedSet};

/// A node's view of all groups and resources, and the state of those it owns.
#[derive(Clone, Debug, Default)]
pub(crate) struct Failover {
    /// The members as of the updates and regroups seen so far.
    members: NodeSet,
    /// The members that are paused and take no groups (PauseClusterNode).
    paused: NodeSet,
    /// The members that have announced that they are stopping.
    stopping: NodeSet,
    quorum_owner: Option<NodeId>,
    groups: SortedMap<GroupId, Group>,
    /// The resources are boxed because they are large: a search would miss the cache at every step.
    resources: SortedMap<ResourceId, Box<Resource>>,
    /// The number of resources that are not idle on this node.
    monitored: usize,
    timers: Timers,
    /// The groups whose resources may need to be started or stopped. The set is processed and
    /// emptied before the failover manager returns to its caller.
    dirty: SortedSet<GroupId>,
    /// The global updates that this node has proposed and whose results are still outstanding. Each
    /// entry maps the proposal's number to its purpose.
    proposals: SortedMap<u32, Purpose>,
    last_proposal: u32,
    /// The groups that `proposals` has a claim for.
    claims: SortedSet<GroupId>,
    /// The groups for which this node may have to make or schedule a claim.
    unchecked: SortedSet<GroupId>,
    /// The node that each forwarded request was sent to, by request ID.
    forwarded: SortedMap<u32, NodeId>,
    /// All nodes of the cluster, whether up or not.
    nodes: NodeSet,
    stop: Option<Stop>,
    /// Whether groups without an owner have to wait, because it is open whether the members have quorum.
    awaits_quorum: bool,
}

/// The purpose of a proposal, which determines how its result is handled.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Purpose {
    Claim(GroupId),
    Handover(GroupId),
    Answer(Requester),
    /// The addition of a checkpoint. The group stays here until the key has been saved.
    AddCheckpoint(GroupId, Requester),
    /// The naming of `to` as the target of a manual or forced failover.
    Target {
        group: GroupId,
        to: NodeId,
        origin: Requester,
    },
    /// The isolation of a resource that has hung. Nothing waits for the result.
    SeparateMonitor,
}

/// The origin of a control request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Requester {
    Local { request: u32 },
    Remote { node: NodeId, request: u32 },
}

/// The state of a graceful stop in progress.
#[derive(Clone, Debug)]
struct Stop {
    shutting_down: bool,
    /// Whether the `AllOffline` notice has been sent.
    done: bool,
    /// The group that was last found to delay the stop, where the next search for one begins.
    awaited: GroupId,
}

impl Failover {
    /// Loads groups, resources and their properties from the database. Called at startup and after
    /// each database change.
    ///
    /// New resources start offline, deleted ones are dropped, and changed properties apply from
    /// their next use.
    pub(crate) fn load(&mut self, database: &Database, cx: &mut Context<'_>) {
        let quorum = database.quorum_resource();
        self.clear_dependencies();
        let mut gone: SortedSet<ResourceId> = self.resources.keys().copied().collect();
        for (id, config) in database.resources(cx.config) {
            gone.remove(&id);
            let runs_elsewhere =
                |r: &Resource| r.config.group != config.group && r.phase() != Phase::Idle;
            if self.resources.get(&id).map(Box::as_ref).is_some_and(runs_elsewhere) {
                // The resource moved to another group while it was running, so it restarts there.
                self.drop_resource(id, cx);
            }
            let resource =
                self.resources.entry(id).or_insert_with(|| Box::new(Resource::new(config.clone())));
            resource.config = config;
            resource.persistent_state = database.persistent_state(id);
            resource.guid = database.resource_guid(id);
            resource.is_quorum = quorum == Some(id);
        }
        for id in gone {
            self.drop_resource(id, cx);
        }
        self.load_groups(database);
        self.resolve_dependencies(quorum);
        self.nodes = database.nodes();
        if cx.config.is_failover_cluster() {
            self.paused = database.paused_nodes();
        }
        if !self.members.is_empty() {
            self.settle_vacancies(cx);
        }
        self.dirty.extend(self.groups.keys());
        self.settle(cx);
    }

    /// Has the effect of [`Failover::load`] after a change to only the properties of the group `id`
    /// and of its `resources`, but rereads nothing else.
    pub(crate) fn load_properties(
        &mut self,
        (id, resources): &(GroupId, Vec<ResourceId>),
        database: &Database,
        cx: &mut Context<'_>,
    ) {
        for &id in resources {
            // A resource of an unknown type is not loaded.
            let Some(resource) = self.resources.get_mut(&id) else { continue };
            resource.config = database.resource_config(id, cx.config).expect("it has been loaded");
            resource.persistent_state = database.persistent_state(id);
        }
        let group = self.groups.get_mut(id).expect("the group has been loaded");
        group.config = database.group_config(*id).expect("the group exists");
        let owners =
            group.resources.iter().map(|resource| self.resources[resource].possible_owners());
        group.possible_owners = owners.fold(NodeSet::from_bits(u64::MAX), NodeSet::intersection);
        group.reconciled = None;
        self.dirty.insert(*id);
        self.unchecked.insert(*id);
        self.check_vacancies(cx);
        self.settle(cx);
    }

    /// Terminates a resource and forgets its failures, so that the next load starts it afresh.
    pub(crate) fn reset_resource(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        if self.resources.contains_key(&id) {
            self.force_stop(id, cx);
        }
    }

    fn load_groups(&mut self, database: &Database) {
        let mut gone: SortedSet<GroupId> = self.groups.keys().copied().collect();
        for (id, config) in database.groups() {
            gone.remove(&id);
            let group = self.groups.entry(id).or_insert_with(|| Group::new(config.clone()));
            group.config = config;
            group.guid = database.group_guid(id);
        }
        for id in gone {
            self.groups.remove(&id);
            for timer in [Timer::Failback, Timer::Claim, Timer::Handover] {
                self.timers.clear(timer(id));
            }
        }
    }

    /// Takes ownership of every group after this node has formed the cluster, and starts the
    /// resources that it can.
    pub(crate) fn formed(&mut self, cx: &mut Context<'_>) {
        self.members = NodeSet::only(cx.me);
        for (&id, group) in &mut self.groups {
            group.owner = Some(cx.me);
            group.generation += 1;
            group.vacant = false;
            group.await_first_owner(cx);
            cx.notice(Notice::GroupMoved { group: id, to: cx.me });
            cx.observe(ClusterObservation::GroupClaimed(id));
            cx.observe(ClusterObservation::GroupTaken(id));
            self.dirty.insert(id);
        }
        self.settle(cx);
    }

    /// Claims no groups until [`Failover::quorum_achieved`]. The groups on this node keep running.
    pub(crate) fn await_quorum(&mut self) {
        self.awaits_quorum = true;
    }

    /// Finds owners for the groups that have none. `arbiter`, which has won the witness, takes the
    /// Cluster Group.
    pub(crate) fn quorum_achieved(&mut self, arbiter: Option<NodeId>, cx: &mut Context<'_>) {
        self.awaits_quorum = false;
        self.quorum_owner = arbiter;
        self.settle_vacancies(cx);
        self.settle(cx);
    }

    /// Returns the members that have announced that they are stopping.
    pub(crate) fn stopping(&self) -> NodeSet {
        self.stopping
    }

    /// Returns a resource's configuration as loaded from the database.
    pub(crate) fn resource_config(&self, resource: ResourceId) -> Option<&ResourceConfig> {
        self.resources.get(&resource).map(|resource| &resource.config)
    }

    /// Returns the resources of a group, in ID order.
    pub(crate) fn resources_of(&self, group: GroupId) -> &[ResourceId] {
        self.groups.get(&group).map_or(&[], |group| &group.contents)
    }

    /// Returns `true` if a group has resources and the database sets all of them online.
    pub(crate) fn is_wanted(&self, group: GroupId) -> bool {
        self.groups.get(&group).is_some_and(|Group { contents, config, .. }| {
            !contents.is_empty() && contents.iter().all(|id| self.resources[id].is_wanted(config))
        })
    }

    /// Returns the node that owns a resource's group as far as this node knows, or `None` if the
    /// group is vacant or the resource is unknown.
    pub(crate) fn owner_of_resource(&self, resource: ResourceId) -> Option<NodeId> {
        self.owner_of(self.resources.get(&resource)?.config.group)
    }

    /// Returns the member that owns `group`, as far as this node knows.
    pub(crate) fn owner_of(&self, group: GroupId) -> Option<NodeId> {
        let group = self.groups.get(&group)?;
        if self.is_vacant(group) { None } else { group.owner }
    }

    /// Returns `true` if the node is paused and takes no groups.
    pub(crate) fn is_paused(&self, node: NodeId) -> bool {
        self.paused.contains(node)
    }

    /// Serializes the ownership table for a joining node.
    pub(crate) fn snapshot(&self) -> Vec<u8> {
        let row = |(&id, group): (&GroupId, &Group)| {
            let Group { owner, generation, vacant, .. } = *group;
            (id, OwnerRow { owner, generation, vacant, failovers: group.failovers.clone().into() })
        };
        let Failover { members, paused, stopping, .. } = *self;
        OwnerTable { members, paused, stopping, groups: self.groups.iter().map(row).collect() }
            .to_bytes()
    }

    /// Initializes group ownership on a node that has just joined the cluster.
    ///
    /// `snapshot` is the ownership table from the member that admitted this node. The table does
    /// not include this node yet, so the node's `NodeUp` update is applied after loading it.
    pub(crate) fn joined(&mut self, snapshot: &[u8], cx: &mut Context<'_>) {
        // If the snapshot cannot be decoded, every group is left without an owner until its next
        // owner change corrects the table.
        if let Ok(table) = OwnerTable::decode(snapshot) {
            (self.members, self.paused, self.stopping) =
                (table.members, table.paused, table.stopping);
            for (id, row) in table.groups {
                let Some(group) = self.groups.get_mut(&id) else { continue };
                (group.owner, group.generation, group.vacant) =
                    (row.owner, row.generation, row.vacant);
                (group.failovers, group.activity) = (row.failovers.into(), Activity::Steady);
            }
        } else {
            cx.log(ClusterEvent::Fatal { error: ClusterError(13) });
        }
        self.node_up(cx.me, cx);
    }

    /// Handles a membership change by finding owners for the groups of the nodes that left.
    /// `quorum_owner` takes the Cluster Group.
    pub(crate) fn members_changed(
        &mut self,
        members: NodeSet,
        left: NodeSet,
        quorum_owner: Option<NodeId>,
        cx: &mut Context<'_>,
    ) {
        self.members = members;
        self.quorum_owner = quorum_owner;
        // The node of a failover cluster stays paused while it restarts.
        if !cx.config.is_failover_cluster() {
            self.paused = self.paused.intersection(members);
        }
        self.stopping = self.stopping.intersection(members);
        self.forwarded.retain(|&request, node| {
            if left.contains(*node) {
                cx.answer(request, Err(errors::NODE_DOWN));
            }
            !left.contains(*node)
        });
        self.settle_vacancies(cx);
        self.dirty.extend(self.groups.keys());
        self.settle(cx);
    }

    /// Adds `node` to the members when a `NodeUp` update is accepted.
    ///
    /// Any group that the node owned before it went down now needs a new owner. Groups that prefer
    /// the node may fail back to it. Every member calls this method at the same point in the
    /// sequence of updates.
    pub(crate) fn node_up(&mut self, node: NodeId, cx: &mut Context<'_>) {
        self.members.insert(node);
        if !cx.config.is_failover_cluster() {
            self.paused.remove(node);
        }
        self.stopping.remove(node);
        for (&id, group) in &mut self.groups {
            group.vacant |= group.owner == Some(node);
            group.failback_due |= group.owner == Some(cx.me);
            self.dirty.insert(id);
        }
        if self.stop.is_some() && node != cx.me {
            self.announce_stopping(NodeSet::only(node), cx);
        }
        self.settle_vacancies(cx);
        self.settle(cx);
    }

    /// Applies a global update that concerns group ownership or paused nodes.
    pub(crate) fn apply(&mut self, update: &Update, cx: &mut Context<'_>) {
        match *update {
            Update::GroupOwner { group, node, generation, reason } => {
                self.owner_changed(group, node, generation, reason, cx);
            }
            Update::NodePaused { node, paused: true } | Update::NodeDrained(node) => {
                self.paused.insert(node);
                self.candidates_changed();
                if *update == Update::NodeDrained(cx.me) {
                    self.drain(cx);
                }
            }
            Update::NodePaused { node, paused: false } | Update::NodeFailedBack(node) => {
                self.paused.remove(node);
                if *update == Update::NodeFailedBack(node) {
                    self.return_drained_groups(node, cx);
                }
                self.settle_vacancies(cx);
                self.dirty.extend(self.groups.keys());
            }
            Update::Database(_)
            | Update::Request(_)
            | Update::Barrier
            | Update::Votes(_)
            | Update::NodeUp { .. } => {}
        }
        self.settle(cx);
    }

    /// Handles the result of a global update that the failover manager proposed. `Ok` means that
    /// all members have applied the update, and `Err` that none ever will.
    pub(crate) fn proposed(
        &mut self,
        number: u32,
        result: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        match self.proposals.remove(&number) {
            Some(Purpose::Answer(origin)) => origin.answer(result, cx),
            Some(Purpose::AddCheckpoint(group, origin)) => {
                origin.answer(result, cx);
                self.dirty.insert(group);
            }
            Some(Purpose::Claim(group)) => self.claim_answered(group, cx),
            Some(Purpose::Handover(group)) => self.handover_answered(group, number, cx),
            Some(Purpose::Target { group, to, origin }) => {
                origin.answer(result, cx);
                if result.is_ok() {
                    self.move_to_target(group, to, cx);
                }
            }
            Some(Purpose::SeparateMonitor) | None => {}
        }
        self.settle(cx);
    }

    /// Handles an event from a resource DLL.
    pub(crate) fn resource(&mut self, id: ResourceId, event: ResourceEvent, cx: &mut Context<'_>) {
        // The resource may have been deleted while its DLL was still reporting.
        let Some(phase) = self.resources.get(&id).map(|resource| resource.phase()) else { return };
        match event {
            ResourceEvent::Online if phase == Phase::Starting => self.went_online(id, cx),
            ResourceEvent::Offline if phase == Phase::Stopping => self.save_keys(id, true, cx),
            ResourceEvent::Failed | ResourceEvent::FailedFor(_) | ResourceEvent::Offline => {
                if let ResourceEvent::FailedFor(cause) = event {
                    cx.log(failure_event(id, cause));
                }
                self.failed(id, FailureReason::Reported, cx);
            }
            ResourceEvent::StillPending => self.still_pending(id, cx),
            ResourceEvent::Health { looks_alive, is_alive } => {
                let resource = self.resource_mut(id);
                (resource.looks_alive, resource.is_alive) = (looks_alive, is_alive);
                self.plan_poll(id, cx);
            }
            ResourceEvent::HealthCheckHangs => self.health_check_hangs(id, cx),
            ResourceEvent::MonitorDied => self.monitor_died(id, FailureReason::MonitorDied, cx),
            ResourceEvent::DnsRegistrationFailed => {
                cx.log(ClusterEvent::DnsRegistrationFailed { resource: id })
            }
            ResourceEvent::Online => {}
        }
        self.settle(cx);
    }

    /// Handles an administrator's request about groups and resources, forwarding it to the owner if
    /// necessary.
    ///
    /// `ClusterOutput::Answer` is emitted immediately, or once the owner has accepted the request.
    pub(crate) fn control(&mut self, request: u32, control: &Control, cx: &mut Context<'_>) {
        self.carry_out(Requester::Local { request }, control, cx);
        self.settle(cx);
    }

    /// Handles the result of an attempt to mount a disk on this node.
    pub(crate) fn disk_online(&mut self, disk: DiskId, ok: bool, cx: &mut Context<'_>) {
        let Some(id) = self.with_disk(disk, Phase::Starting) else { return };
        if self.resources[&id].abort {
            self.unwatch_keys(id, cx);
        }
        let is_aborted = self.resources[&id].abort;
        if is_aborted && ok {
            self.give_disk(id, cx);
        } else if is_aborted {
            self.set_idle(id, cx);
        } else if ok {
            self.went_online(id, cx);
        } else {
            self.failed(id, FailureReason::Disk, cx);
        }
        self.settle(cx);
    }

    /// Handles the completed release of a disk.
    pub(crate) fn disk_offline(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        let phase = if self.has_stopped() { Phase::Online } else { Phase::ReleasingDisk };
        let Some(id) = self.with_disk(disk, phase) else { return };
        self.set_idle(id, cx);
        self.settle(cx);
    }

    /// Fails the resource of a disk whose reservation was lost.
    pub(crate) fn disk_lost(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        let Some(id) = self.with_disk(disk, Phase::Online) else { return };
        self.failed(id, FailureReason::Disk, cx);
        self.settle(cx);
    }

    fn with_disk(&self, disk: DiskId, phase: Phase) -> Option<ResourceId> {
        let found =
            self.resources.iter().find(|(_, r)| r.disk() == Some(disk) && r.phase() == phase);
        found.map(|(&id, _)| id)
    }

    /// Handles a message from another node's failover manager.
    pub(crate) fn rpc(&mut self, from: NodeId, body: &[u8], cx: &mut Context<'_>) {
        match FailoverMessage::decode(body) {
            Ok(FailoverMessage::Request { request, what }) => {
                let Some(control) = controls::control_of(what) else { return };
                self.carry_out(Requester::Remote { node: from, request }, &control, cx);
            }
            Ok(FailoverMessage::Answer { request, result }) => {
                if self.forwarded.get(&request) == Some(&from) {
                    self.forwarded.remove(&request);
                    cx.answer(request, result);
                }
            }
            Ok(FailoverMessage::Stopping) => {
                self.stopping.insert(from);
                self.candidates_changed();
            }
            // All members run the same version, so an undecodable message did not come from one.
            Err(_) => {}
        }
        self.settle(cx);
    }

    /// Handles all expired timers.
    pub(crate) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        while let Some(timer) = self.timers.pop_due(cx.now.time) {
            match timer {
                // Deleting a resource cancels its timers.
                Timer::Pending(id) => {
                    let timeout = self.resources[&id].pending_timeout(cx);
                    self.failed(id, FailureReason::PendingTimeout(timeout), cx);
                }
                Timer::Poll(id) => self.polled(id, cx),
                Timer::Deadlock(id) => self.deadlocked(id, cx),
                Timer::Restart(id) => self.release(id),
                Timer::Retry(id) => self.retry(id),
                Timer::Kill(id) => self.kill(id, cx),
                Timer::Failback(id) | Timer::Handover(id) => {
                    self.dirty.insert(id);
                }
                Timer::Claim(id) => {
                    self.unchecked.insert(id);
                    self.claim_if_vacant(id, cx);
                }
                Timer::Budget => self.on_shutdown_timeout(cx),
            }
            self.settle(cx);
        }
    }

    /// Returns the earliest timer deadline.
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        self.timers.next()
    }

    /// Starts and stops resources in every group marked in `dirty`, and advances a graceful stop if
    /// one is in progress. Repeats until no group is marked.
    fn settle(&mut self, cx: &mut Context<'_>) {
        loop {
            while let Some(id) = self.dirty.pop_first() {
                self.reconcile(id, cx);
            }
            self.advance_stop(cx);
            if self.dirty.is_empty() {
                break;
            }
        }
    }

    /// Returns `true` if a graceful stop has finished.
    fn has_stopped(&self) -> bool {
        self.stop.as_ref().is_some_and(|stop| stop.done)
    }

    /// Returns a group that must exist.
    fn group_mut(&mut self, id: GroupId) -> &mut Group {
        self.groups.get_mut(&id).expect("the group exists")
    }

    /// Returns a resource that must exist.
    fn resource_mut(&mut self, id: ResourceId) -> &mut Resource {
        self.resources.get_mut(&id).expect("the resource exists")
    }

    /// Marks the resource's group so that the next call of `settle` checks whether any of the
    /// group's resources must be started or stopped.
    fn mark_dirty(&mut self, id: ResourceId) {
        if let Some(resource) = self.resources.get(&id)
            && self.groups.contains_key(&resource.config.group)
        {
            self.dirty.insert(resource.config.group);
        }
    }

    /// Emits the resource's state if it differs from the state last reported.
    fn report_state(&mut self, id: ResourceId, cx: &mut Context<'_>) {
        let resource = self.resource_mut(id);
        let state = resource.state();
        if resource.reported_state != state {
            resource.reported_state = state;
            cx.resource_state(id, state);
        }
    }
}

/// Returns the event log entry for a failure cause.
fn failure_event(resource: ResourceId, cause: FailureCause) -> ClusterEvent {
    match cause {
        FailureCause::NetbiosInterface => ClusterEvent::NetbiosInterfaceFailed { resource },
        FailureCause::TcpIpInterface => ClusterEvent::TcpIpInterfaceFailed { resource },
        FailureCause::AdapterParameter => ClusterEvent::AdapterParameterInvalid { resource },
        FailureCause::NameNotRegistered => ClusterEvent::NetworkNameFailed { resource },
        FailureCause::DllNotLoaded => ClusterEvent::ResourceDllNotLoaded { resource },
        FailureCause::ShareNotMade => ClusterEvent::FileShareFailed { resource },
    }
}
