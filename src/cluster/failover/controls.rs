//! Cluster API requests, and the Windows errors that reject them.
//!
//! A request about a group or resource is executed by its owner. Any other node forwards it there.

use super::group::Activity;
use super::resource::Hold;
use super::timers::Timer;
use super::{Failover, ProposalPurpose, Requester};
use crate::step::{ClusterContext, Notice, Proposer};
use crate::wire::{FailoverMessage, OwnerRequest, OwnerTask, RpcKind, errors};
use crate::{
    ClusterError, ClusterOutput, Control, DbChange, DbData, GroupId, NodeId, OwnerChange,
    ResourceId, ResourceState, Update,
};
use std::collections::BTreeSet;
use winstorm_registry::KeyPath;

/// The outcome of an administrator's request. `Ok` holds the database changes that must still be
/// applied to complete the request, and may be empty.
type ControlOutcome = Result<Vec<DbChange>, ClusterError>;

impl Failover {
    /// Sends the result of a request to its origin.
    pub(super) fn answer(
        &mut self,
        origin: Requester,
        result: Result<(), ClusterError>,
        step: &mut ClusterContext<'_>,
    ) {
        match origin {
            Requester::Local { request } => {
                step.out.push(ClusterOutput::Answer { request, result })
            }
            Requester::Remote { node, request } => {
                step.send(node, RpcKind::Failover, &FailoverMessage::Answer { request, result });
            }
        }
    }

    /// Executes a request, or forwards it to the node that can.
    pub(super) fn carry_out(
        &mut self,
        origin: Requester,
        control: &Control,
        step: &mut ClusterContext<'_>,
    ) {
        let Some(what) = for_owner(control) else {
            return self.carry_out_here(origin, control, step);
        };
        let group = match (what.task, self.resources.get(&ResourceId(what.id))) {
            (OwnerTask::OnlineGroup | OwnerTask::OfflineGroup | OwnerTask::MoveGroup, _) => {
                GroupId(what.id)
            }
            (_, Some(resource)) => resource.config.group,
            (_, None) => return self.answer(origin, Err(errors::RESOURCE_NOT_FOUND), step),
        };
        let Some(known) = self.groups.get(&group) else {
            return self.answer(origin, Err(errors::GROUP_NOT_FOUND), step);
        };
        let owner = known.owner.filter(|_| !self.is_vacant(known));
        match (owner, origin) {
            (None, _) => self.answer(origin, Err(errors::GROUP_NOT_AVAILABLE), step),
            (Some(owner), _) if owner == step.me => {
                if let Control::DeleteResource(resource) = *control {
                    return self.delete(origin, resource, step);
                }
                if let Control::AddCheckpoint { resource, key } = control {
                    // The key must be saved from the owner's registry.
                    let asker =
                        Proposer::Failover(self.expect_answer(ProposalPurpose::Answer(origin)));
                    let (resource, key) = (*resource, key.clone());
                    return step.notice(Notice::AddCheckpoint { asker, resource, key });
                }
                let outcome = self.carry_out_on(group, control, step);
                self.conclude(origin, outcome, step);
            }
            (Some(owner), Requester::Local { request }) => {
                self.forwarded.insert(request, owner);
                step.send(owner, RpcKind::Failover, &FailoverMessage::Request { request, what });
            }
            (Some(_), Requester::Remote { .. }) => {
                self.answer(origin, Err(errors::NOT_GROUP_OWNER), step)
            }
        }
    }

    /// Requests the deletion of a resource, or reports an error if the resource is running. This
    /// runs on the resource's owner, because no other node knows the resource's state.
    fn delete(&mut self, origin: Requester, id: ResourceId, step: &mut ClusterContext<'_>) {
        let state = self.resources[&id].state();
        if !matches!(state, ResourceState::Offline | ResourceState::Failed) {
            return self.answer(origin, Err(errors::RESOURCE_ONLINE), step);
        }
        let asker = Proposer::Failover(self.expect_answer(ProposalPurpose::Answer(origin)));
        step.notice(Notice::DeleteResource { asker, resource: id });
    }

    fn conclude(
        &mut self,
        origin: Requester,
        outcome: ControlOutcome,
        step: &mut ClusterContext<'_>,
    ) {
        match outcome {
            Ok(changes) if changes.is_empty() => self.answer(origin, Ok(()), step),
            Ok(changes) => {
                self.propose(Update::Database(changes), ProposalPurpose::Answer(origin), step);
            }
            Err(error) => self.answer(origin, Err(error), step),
        }
    }

    /// Executes a request to pause or resume a node. Any member can do this itself, so the request
    /// is not forwarded to another node.
    fn carry_out_here(
        &mut self,
        origin: Requester,
        control: &Control,
        step: &mut ClusterContext<'_>,
    ) {
        match *control {
            Control::PauseNode(node) | Control::ResumeNode(node) => {
                let paused = *control == Control::PauseNode(node);
                if !self.members.contains(node) {
                    let known = self.nodes.contains(node);
                    let error = if known { errors::NODE_DOWN } else { errors::NODE_NOT_FOUND };
                    self.answer(origin, Err(error), step);
                } else if self.paused.contains(node) == paused {
                    self.answer(origin, Ok(()), step);
                } else {
                    let update = Update::NodePaused { node, paused };
                    self.propose(update, ProposalPurpose::Answer(origin), step);
                }
            }
            _ => self.answer(origin, Err(errors::INVALID_FUNCTION), step),
        }
    }

    /// Executes a request about a group that this node owns, or about a resource in it.
    fn carry_out_on(
        &mut self,
        id: GroupId,
        control: &Control,
        step: &mut ClusterContext<'_>,
    ) -> ControlOutcome {
        if self.stop.is_some() {
            return Err(errors::SHUTTING_DOWN);
        }
        if self.groups[&id].activity != Activity::Steady {
            return Err(ClusterError(step.config.profile.moving_error));
        }
        match *control {
            Control::OnlineResource(resource) => self.online_resource(resource, step),
            Control::OfflineResource(resource) => {
                if self.resources[&resource].is_quorum {
                    return Err(errors::INVALID_ON_QUORUM);
                }
                let others =
                    self.closure(resource, |failover, id| &failover.resources[&id].needed_by);
                Ok(self.persistent_state_changes(&others, false))
            }
            Control::FailResource(resource) => {
                let known = &self.resources[&resource];
                if known.is_quorum {
                    return Err(errors::INVALID_ON_QUORUM);
                }
                if known.state() != ResourceState::Online {
                    return Err(errors::NOT_ONLINE);
                }
                self.failed(resource, step);
                Ok(Vec::new())
            }
            Control::OnlineGroup(_) => self.online_group(id, step),
            Control::OfflineGroup(_) => self.offline_group(id),
            Control::MoveGroup { to, .. } => self.move_group(id, to, step),
            _ => Err(errors::INVALID_FUNCTION),
        }
    }

    fn online_resource(&mut self, id: ResourceId, step: &mut ClusterContext<'_>) -> ControlOutcome {
        let resource = &self.resources[&id];
        if !resource.can_run_on(step.me) {
            return Err(errors::NOT_POSSIBLE_OWNER);
        }
        let group = resource.config.group;
        if !self.can_host(&self.groups[&group], step.me) {
            return Err(errors::CANT_HOST);
        }
        let all = self.closure(id, |failover, id| &failover.resources[&id].needs);
        self.clear_failure_history(&all);
        self.release_group(group);
        Ok(self.persistent_state_changes(&all, true))
    }

    fn online_group(&mut self, id: GroupId, step: &mut ClusterContext<'_>) -> ControlOutcome {
        let group = &self.groups[&id];
        if !self.can_host(group, step.me) {
            return Err(errors::CANT_HOST);
        }
        let all = group.resources.iter().copied().collect();
        self.clear_failure_history(&all);
        self.release_group(id);
        Ok(self.group_state_changes(id, true))
    }

    fn offline_group(&mut self, id: GroupId) -> ControlOutcome {
        if self.groups[&id].holds_quorum {
            return Err(errors::INVALID_ON_QUORUM);
        }
        Ok(self.group_state_changes(id, false))
    }

    fn move_group(
        &mut self,
        id: GroupId,
        to: Option<NodeId>,
        step: &mut ClusterContext<'_>,
    ) -> ControlOutcome {
        let group = &self.groups[&id];
        let pending = |id: &ResourceId| self.resources[id].is_pending();
        let to = match to {
            Some(to) if to == step.me => return Ok(Vec::new()),
            Some(to) if !self.nodes.contains(to) => return Err(errors::NODE_NOT_FOUND),
            Some(to) if !self.members.contains(to) => return Err(errors::NODE_DOWN),
            Some(to) if self.paused.contains(to) => return Err(errors::NODE_PAUSED),
            Some(to) if self.stopping.contains(to) => return Err(errors::SHUTTING_DOWN),
            Some(to) if !self.can_host(group, to) => return Err(errors::CANT_HOST),
            Some(to) => to,
            None => match self.best_owner(group, step.me, step.config) {
                Some(to) => to,
                None if self.members.len() > 1 => return Err(errors::CANT_HOST),
                None => return Err(errors::NODE_DOWN),
            },
        };
        if group.resources.iter().any(pending) {
            return Err(errors::INVALID_STATE);
        }
        self.leave(id, to, OwnerChange::Moved);
        Ok(Vec::new())
    }

    /// Returns `from` and every resource that can be reached from it by repeatedly following
    /// `next`. The function `next` returns either a resource's dependencies or its dependents.
    fn closure(
        &self,
        from: ResourceId,
        next: impl for<'a> Fn(&'a Failover, ResourceId) -> &'a Vec<ResourceId>,
    ) -> BTreeSet<ResourceId> {
        let mut all = BTreeSet::new();
        let mut open = vec![from];
        while let Some(id) = open.pop() {
            if self.resources.contains_key(&id) && all.insert(id) {
                open.extend(next(self, id));
            }
        }
        all
    }

    /// Resets the restart counts of the given resources and lifts any delay or ban on starting
    /// them. This happens when an administrator brings the resources online.
    fn clear_failure_history(&mut self, ids: &BTreeSet<ResourceId>) {
        for &id in ids {
            let resource = self.resource_mut(id);
            resource.hold = Hold::Free;
            resource.restarts.clear();
            self.timers.clear(Timer::Restart(id));
            self.timers.clear(Timer::Retry(id));
            self.mark_dirty(id);
        }
    }

    /// Returns the database changes that record the given resources as online or offline in their
    /// PersistentState values. Resources that already have that state are skipped.
    fn persistent_state_changes(&self, ids: &BTreeSet<ResourceId>, online: bool) -> Vec<DbChange> {
        let differs = |id: &&ResourceId| {
            let resource = &self.resources[*id];
            let group = self.groups.get(&resource.config.group);
            let now = resource.persistent_state.or(group.map(|group| group.config.online_at_start));
            now != Some(online)
        };
        let wish = |id: &ResourceId| {
            set_persistent_state(format!("Resources\\{}", self.resources[id].guid), online)
        };
        ids.iter().filter(differs).map(wish).collect()
    }

    /// Returns the database changes that record a group as online or offline in its PersistentState
    /// value. Any resource in the group that is individually set to the opposite state is changed
    /// too.
    fn group_state_changes(&self, id: GroupId, online: bool) -> Vec<DbChange> {
        let group = &self.groups[&id];
        let mut changes = Vec::new();
        if group.config.online_at_start != online {
            changes.push(set_persistent_state(format!("Groups\\{}", group.guid), online));
        }
        let other = |id: &&ResourceId| self.resources[*id].persistent_state == Some(!online);
        let resources = group.resources.iter().filter(other);
        changes.extend(resources.map(|id| {
            set_persistent_state(format!("Resources\\{}", self.resources[id].guid), online)
        }));
        changes
    }
}

fn set_persistent_state(key: String, online: bool) -> DbChange {
    DbChange::SetValue { key, name: "PersistentState".into(), data: DbData::Number(online.into()) }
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
        Control::AddCheckpoint { resource, key } => {
            (OwnerTask::AddCheckpoint, resource.0, None, key.as_str())
        }
        _ => return None,
    };
    Some(OwnerRequest { task, id, to, key: key.into() })
}

/// Converts a request received from another node. Returns `None` if its key path is invalid.
pub(super) fn control_of(what: OwnerRequest) -> Option<Control> {
    let (resource, group) = (ResourceId(what.id), GroupId(what.id));
    Some(match what.task {
        OwnerTask::OnlineResource => Control::OnlineResource(resource),
        OwnerTask::OfflineResource => Control::OfflineResource(resource),
        OwnerTask::FailResource => Control::FailResource(resource),
        OwnerTask::DeleteResource => Control::DeleteResource(resource),
        OwnerTask::OnlineGroup => Control::OnlineGroup(group),
        OwnerTask::OfflineGroup => Control::OfflineGroup(group),
        OwnerTask::MoveGroup => Control::MoveGroup { group, to: what.to },
        OwnerTask::AddCheckpoint => {
            let key = KeyPath::parse(std::str::from_utf8(&what.key).ok()?).ok()?;
            Control::AddCheckpoint { resource, key }
        }
    })
}
