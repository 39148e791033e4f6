//! Cluster API requests, and the Windows errors that reject them.
//!
//! A request about a group or resource is executed by its owner. Any other node forwards it there.

use super::group::Activity;
use super::resource::Hold;
use super::timers::Timer;
use super::{Failover, Purpose, Requester};
use crate::machines::context::{Context, Notice, Proposer};
use crate::machines::database::set_value;
use crate::machines::io::{ClusterObservation, Control, FailureReason, MoveReason, ResourceState};
use crate::machines::wire::{
    ClusterError, DbChange, DbData, FailoverMessage, GroupId, NodeId, NodeSet, OwnerRequest,
    OwnerTask, ResourceId, RpcKind, Update, errors,
};
use winstorm_base::SortedSet;
use winstorm_registry::KeyPath;

/// The outcome of an administrator's request. `Ok` holds the database changes that must still be
/// applied to complete the request, and may be empty.
type ControlOutcome = Result<Vec<DbChange>, ClusterError>;

impl Requester {
    /// Sends the result of a request to this requester.
    pub(super) fn answer(self, result: Result<(), ClusterError>, cx: &mut Context<'_>) {
        match self {
            Requester::Local { request } => cx.answer(request, result),
            Requester::Remote { node, request } => {
                cx.send(node, RpcKind::Failover, &FailoverMessage::Answer { request, result });
            }
        }
    }
}

impl Failover {
    /// Executes a request, or forwards it to the node that can.
    pub(super) fn carry_out(&mut self, origin: Requester, control: &Control, cx: &mut Context<'_>) {
        let Some(what) = for_owner(control) else {
            return self.carry_out_here(origin, control, cx);
        };
        let group = match (what.task, self.resources.get(&ResourceId(what.id))) {
            (
                OwnerTask::OnlineGroup
                | OwnerTask::OfflineGroup
                | OwnerTask::MoveGroup
                | OwnerTask::ForceFailover,
                _,
            ) => GroupId(what.id),
            (_, Some(resource)) => resource.config.group,
            (_, None) => return origin.answer(Err(errors::RESOURCE_NOT_FOUND), cx),
        };
        let Some(known) = self.groups.get(&group) else {
            return origin.answer(Err(errors::GROUP_NOT_FOUND), cx);
        };
        let owner = if self.is_vacant(known) { None } else { known.owner };
        match (owner, origin) {
            (None, _) => origin.answer(Err(errors::GROUP_NOT_AVAILABLE), cx),
            (Some(owner), _) if owner == cx.me => {
                if self.stop.is_some() {
                    return origin.answer(Err(errors::SHUTTING_DOWN), cx);
                }
                if known.activity != Activity::Steady {
                    return origin.answer(Err(ClusterError(cx.config.profile.moving_error)), cx);
                }

                if let Control::DeleteResource(resource) = *control {
                    return self.delete(origin, resource, cx);
                }
                if let Control::AddCheckpoint { resource, key } = control {
                    // The key must be saved from the owner's registry.
                    let purpose = Purpose::AddCheckpoint(group, origin);
                    let asker = Proposer::Failover(self.expect_answer(purpose));
                    let resource = *resource;
                    let key = key.clone();
                    return cx.notice(Notice::AddCheckpoint { asker, resource, key });
                }
                if self.propose_target(origin, control, cx) {
                    return;
                }
                match self.carry_out_on(group, control, cx) {
                    Ok(changes) if !changes.is_empty() => {
                        self.propose(Update::Database(changes.into()), Purpose::Answer(origin), cx);
                    }
                    Err(error)
                        if matches!(what.task, OwnerTask::MoveGroup | OwnerTask::ForceFailover) =>
                    {
                        let targets = what.to.map_or(self.members.except(cx.me), NodeSet::only);
                        let replica = self.refused_replica(group, targets).filter(|_| {
                            error == errors::CANT_HOST && what.task == OwnerTask::MoveGroup
                        });
                        cx.observe(ClusterObservation::MoveRefused { group, error, replica });
                        origin.answer(Err(error), cx);
                    }
                    outcome => origin.answer(outcome.map(drop), cx),
                }
            }
            (Some(owner), Requester::Local { request }) => {
                self.forwarded.insert(request, owner);
                cx.send(owner, RpcKind::Failover, &FailoverMessage::Request { request, what });
            }
            (Some(_), Requester::Remote { .. }) => origin.answer(Err(errors::NOT_GROUP_OWNER), cx),
        }
    }

    /// Requests the deletion of a resource, or reports an error if the resource is running. This
    /// runs on the resource's owner, because no other node knows the resource's state.
    fn delete(&mut self, origin: Requester, id: ResourceId, cx: &mut Context<'_>) {
        let state = self.resources[&id].state();
        if !matches!(state, ResourceState::Offline | ResourceState::Failed) {
            return origin.answer(Err(errors::RESOURCE_ONLINE), cx);
        }
        let asker = Proposer::Failover(self.expect_answer(Purpose::Answer(origin)));
        cx.notice(Notice::DeleteResource { asker, resource: id });
    }

    /// Executes a request to pause or resume a node. Any member can do this itself, so the request
    /// is not forwarded to another node.
    fn carry_out_here(&mut self, origin: Requester, control: &Control, cx: &mut Context<'_>) {
        let (node, update) = match *control {
            Control::PauseNode(node) => (node, Update::NodePaused { node, paused: true }),
            Control::ResumeNode(node) => (node, Update::NodePaused { node, paused: false }),
            Control::DrainNode(node) => (node, Update::NodeDrained(node)),
            Control::FailBackNode(node) => (node, Update::NodeFailedBack(node)),
            _ => return origin.answer(Err(errors::INVALID_FUNCTION), cx),
        };
        let is_paused = self.paused.contains(node);
        let has_no_effect = match control {
            Control::PauseNode(_) => is_paused,
            Control::DrainNode(_) => false,
            _ => !is_paused,
        };
        if !self.members.contains(node) {
            let known = self.nodes.contains(node);
            let error = if known { errors::NODE_DOWN } else { errors::NODE_NOT_FOUND };
            origin.answer(Err(error), cx);
        } else if has_no_effect {
            origin.answer(Ok(()), cx);
        } else {
            self.propose(update, Purpose::Answer(origin), cx);
        }
    }

    /// Executes a request about a group that this node owns, or about a resource in it.
    fn carry_out_on(
        &mut self,
        id: GroupId,
        control: &Control,
        cx: &mut Context<'_>,
    ) -> ControlOutcome {
        match *control {
            Control::OnlineResource(resource) => self.online_resource(resource, cx),
            Control::OfflineResource(resource) | Control::FailResource(resource)
                if self.resources[&resource].is_quorum =>
            {
                Err(errors::INVALID_ON_QUORUM)
            }
            Control::OfflineResource(resource) => {
                let dependents = self.closure(resource, |id| self.strict_dependents(id));
                for &dependent in &dependents {
                    let (resource, named) = (Some(dependent), Some(resource));
                    cx.observe(ClusterObservation::TakenOffline { group: id, resource, named });
                }
                Ok(self.persistent_state_changes(&dependents, false))
            }
            Control::FailResource(resource) => {
                if self.resources[&resource].state() != ResourceState::Online {
                    return Err(errors::NOT_ONLINE);
                }
                self.failed(resource, FailureReason::Requested, cx);
                Ok(Vec::new())
            }
            Control::OnlineGroup(_) => self.online_group(id, cx),
            Control::OfflineGroup(_) if self.groups[&id].holds_quorum => {
                Err(errors::INVALID_ON_QUORUM)
            }
            Control::OfflineGroup(_) => {
                cx.observe(ClusterObservation::TakenOffline {
                    group: id,
                    resource: None,
                    named: None,
                });
                Ok(self.group_state_changes(id, false))
            }
            Control::MoveGroup { to, .. } => self.move_group(id, to, cx),
            Control::ForceFailover { to, .. } => self.move_group(id, Some(to), cx),
            _ => Err(errors::INVALID_FUNCTION),
        }
    }

    fn online_resource(&mut self, id: ResourceId, cx: &mut Context<'_>) -> ControlOutcome {
        let resource = &self.resources[&id];
        if !resource.possible_owners().contains(cx.me) || resource.is_standby {
            return Err(errors::NOT_POSSIBLE_OWNER);
        }
        let group = resource.config.group;
        if !self.groups[&group].can_run_on(cx.me) {
            return Err(errors::CANT_HOST);
        }
        let all = self.closure(id, |id| self.resources[&id].needs.clone());
        self.clear_failure_history(&all);
        self.release_group(group);
        Ok(self.persistent_state_changes(&all, true))
    }

    fn online_group(&mut self, id: GroupId, cx: &mut Context<'_>) -> ControlOutcome {
        let group = &self.groups[&id];
        if !group.can_run_on(cx.me) {
            return Err(errors::CANT_HOST);
        }
        let all = group.resources.iter().copied().collect();
        self.clear_failure_history(&all);
        self.release_group(id);
        Ok(self.group_state_changes(id, true))
    }

    fn move_group(
        &mut self,
        id: GroupId,
        to: Option<NodeId>,
        cx: &mut Context<'_>,
    ) -> ControlOutcome {
        let group = &self.groups[&id];
        let pending = |id: &ResourceId| self.resources[id].is_pending();
        let to = match to {
            // An availability group can be left offline on a replica that must not take over.
            Some(to)
                if to == cx.me && !group.can_run_on(to) && self.last_primary(group).is_some() =>
            {
                return Err(errors::CANT_HOST);
            }
            Some(to) if to == cx.me => return Ok(Vec::new()),
            Some(to) if !self.nodes.contains(to) => return Err(errors::NODE_NOT_FOUND),
            Some(to) if !self.members.contains(to) => return Err(errors::NODE_DOWN),
            Some(to) if self.paused.contains(to) => return Err(errors::NODE_PAUSED),
            Some(to) if self.stopping.contains(to) => return Err(errors::SHUTTING_DOWN),
            Some(to) if !group.can_run_on(to) => return Err(errors::CANT_HOST),
            Some(to) => to,
            None => match self.best_owner(group, cx.me, cx) {
                Some(to) => to,
                None if self.members.len() > 1 => return Err(errors::CANT_HOST),
                None => return Err(errors::NODE_DOWN),
            },
        };
        if group.resources.iter().any(pending) {
            return Err(errors::INVALID_STATE);
        }
        self.leave(id, to, MoveReason::Requested, cx);
        Ok(Vec::new())
    }

    /// Returns the dependents of `id` that have no alternative to it.
    fn strict_dependents(&self, id: ResourceId) -> Vec<ResourceId> {
        let mut dependents = self.resources[&id].needed_by.clone();
        dependents.retain(|dependent| self.resources[dependent].config.or_group_of(id).is_none());
        dependents
    }

    /// Returns `from` and every resource that can be reached from it by repeatedly following
    /// `next`. The function `next` returns either a resource's dependencies or its dependents.
    fn closure(
        &self,
        from: ResourceId,
        next: impl Fn(ResourceId) -> Vec<ResourceId>,
    ) -> SortedSet<ResourceId> {
        let mut all = SortedSet::new();
        let mut open = vec![from];
        while let Some(id) = open.pop() {
            if self.resources.contains_key(&id) && all.insert(id) {
                open.extend(next(id));
            }
        }
        all
    }

    /// Resets the restart counts of the given resources and lifts any delay or ban on starting
    /// them. This happens when an administrator brings the resources online.
    fn clear_failure_history(&mut self, ids: &SortedSet<ResourceId>) {
        for &id in ids {
            self.set_hold(id, Hold::Free);
            self.resource_mut(id).restarts.clear();
            self.timers.clear(Timer::Restart(id));
            self.timers.clear(Timer::Retry(id));
            self.mark_dirty(id);
        }
    }

    /// Returns the database changes that record the given resources as online or offline in their
    /// PersistentState values. Resources that already have that state are skipped.
    fn persistent_state_changes(&self, ids: &SortedSet<ResourceId>, online: bool) -> Vec<DbChange> {
        let differs = |id: &&ResourceId| {
            let resource = &self.resources[*id];
            let group = self.groups.get(&resource.config.group);
            let now = resource.persistent_state.or(group.map(|group| group.config.online_at_start));
            now != Some(online)
        };
        ids.iter().filter(differs).map(|id| self.resource_state_change(*id, online)).collect()
    }

    /// Returns the database changes that record a group as online or offline in its PersistentState
    /// value. Any resource in the group that is individually set to the opposite state is changed
    /// too.
    fn group_state_changes(&self, id: GroupId, online: bool) -> Vec<DbChange> {
        let group = &self.groups[&id];
        let mut changes = Vec::new();
        if group.config.online_at_start != online {
            changes.push(set_persistent_state(&format!("Groups\\{}", group.guid), online));
        }
        let other = |id: &&ResourceId| self.resources[*id].persistent_state == Some(!online);
        let resources = group.resources.iter().filter(other);
        changes.extend(resources.map(|id| self.resource_state_change(*id, online)));
        changes
    }

    fn resource_state_change(&self, id: ResourceId, online: bool) -> DbChange {
        set_persistent_state(&format!("Resources\\{}", self.resources[&id].guid), online)
    }
}

fn set_persistent_state(key: &str, online: bool) -> DbChange {
    set_value(key, "PersistentState", DbData::Number(online.into()))
}

/// Converts a request to the form that is sent to an owner, or returns `None` if any node can
/// execute it.
fn for_owner(control: &Control) -> Option<OwnerRequest> {
    let (task, id, to, key) = match control {
        Control::OnlineResource(id) => (OwnerTask::OnlineResource, id.0, None, ""),
        Control::OfflineResource(id) => (OwnerTask::OfflineResource, id.0, None, ""),
        Control::FailResource(id) => (OwnerTask::FailResource, id.0, None, ""),
        Control::DeleteResource(id) => (OwnerTask::DeleteResource, id.0, None, ""),
        Control::OnlineGroup(id) => (OwnerTask::OnlineGroup, id.0, None, ""),
        Control::OfflineGroup(id) => (OwnerTask::OfflineGroup, id.0, None, ""),
        Control::MoveGroup { group, to } => (OwnerTask::MoveGroup, group.0, *to, ""),
        Control::ForceFailover { group, to } => (OwnerTask::ForceFailover, group.0, Some(*to), ""),
        Control::AddCheckpoint { resource, key } => {
            (OwnerTask::AddCheckpoint, resource.0, None, key.as_str())
        }
        _ => return None,
    };
    Some(OwnerRequest { task, id, to, key: key.into() })
}

/// Converts a request received from another node. Returns `None` if its key path is invalid.
pub(super) fn control_of(what: OwnerRequest) -> Option<Control> {
    let resource = ResourceId(what.id);
    let group = GroupId(what.id);
    Some(match what.task {
        OwnerTask::OnlineResource => Control::OnlineResource(resource),
        OwnerTask::OfflineResource => Control::OfflineResource(resource),
        OwnerTask::FailResource => Control::FailResource(resource),
        OwnerTask::DeleteResource => Control::DeleteResource(resource),
        OwnerTask::OnlineGroup => Control::OnlineGroup(group),
        OwnerTask::OfflineGroup => Control::OfflineGroup(group),
        OwnerTask::MoveGroup => Control::MoveGroup { group, to: what.to },
        OwnerTask::ForceFailover => Control::ForceFailover { group, to: what.to? },
        OwnerTask::AddCheckpoint => {
            let key = KeyPath::parse(std::str::from_utf8(&what.key).ok()?).ok()?;
            Control::AddCheckpoint { resource, key }
        }
    })
}
