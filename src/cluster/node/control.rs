//! Control requests from administrators and programs.
//!
//! Database changes are proposed here. Requests about groups and resources go to the failover
//! manager, which forwards them to the owner and returns its answer.

use super::NodeService;
use crate::checkpoint::ListedCheckpoint;
use crate::step::{ClusterContext, Proposer};
use crate::wire::{CheckpointMessage, RpcKind, Wire, errors};
use crate::{
    ClusterError, ClusterOutput, Control, DbChange, NodeSet, QuorumKind, ResourceId, ResourceState,
    Update,
};
use winstorm_registry::KeyPath;

pub(super) fn refuse(request: u32, error: ClusterError, step: &mut ClusterContext<'_>) {
    step.out.push(ClusterOutput::Answer { request, result: Err(error) });
}

impl NodeService {
    pub(super) fn control(
        &mut self,
        request: u32,
        control: &Control,
        step: &mut ClusterContext<'_>,
    ) {
        if !self.is_member() {
            return refuse(request, errors::SERVICE_NOT_ACTIVE, step);
        }
        let database = &self.database;
        match control {
            Control::DeleteCheckpoint { resource, key } => {
                match database.delete_checkpoint(*resource, key) {
                    Ok((_, changes)) => self.change(request, changes, step),
                    Err(error) => refuse(request, error, step),
                }
            }
            Control::DeleteResource(id) if step.config.quorum == QuorumKind::Disk(*id) => {
                refuse(request, errors::INVALID_ON_QUORUM, step);
            }
            Control::CreateResource(changes) | Control::ChangeDatabase(changes) => {
                self.change(request, changes.clone(), step);
            }
            Control::SetQuorumLogMax(bytes) => {
                let changes = database.set_quorum_log_max(*bytes);
                self.change(request, changes, step);
            }
            Control::EvictNode(node) => {
                let last = self.membership.members() == NodeSet::only(*node);
                match database.evict(*node) {
                    _ if self.membership.members().contains(*node) && !last => {
                        refuse(request, errors::CANT_EVICT_ACTIVE_NODE, step);
                    }
                    Ok(changes) => self.change(request, changes, step),
                    Err(error) => refuse(request, error, step),
                }
            }
            Control::RecoverCheckpoints => {
                for to in self.membership.members().without(NodeSet::only(step.me)).iter() {
                    step.send(to, RpcKind::Checkpoint, &CheckpointMessage::Recover);
                }
                self.recover_checkpoints(step);
                // Success only means "accepted": each owner saves its keys asynchronously and does
                // not report back.
                step.out.push(ClusterOutput::Answer { request, result: Ok(()) });
            }
            other => self.failover.control(request, other, step),
        }
    }

    /// Proposes database changes. The request is answered once every member has applied them.
    fn change(&mut self, request: u32, changes: Vec<DbChange>, step: &mut ClusterContext<'_>) {
        // A change that fails here would fail everywhere, and halt every node that tried to apply
        // it.
        if self.database.accepts(&changes).is_err() {
            return refuse(request, errors::INVALID_PARAMETER, step);
        }
        let update = Update::Database(changes);
        self.updates.propose(Proposer::Control(request), update, step);
    }

    /// Proposes a global update that deletes a resource owned by this node. The failover manager
    /// has already confirmed that the resource is offline and released.
    pub(super) fn delete_resource(
        &mut self,
        asker: Proposer,
        resource: ResourceId,
        step: &mut ClusterContext<'_>,
    ) {
        match self.database.delete_resource(resource) {
            Ok(changes) => {
                let update = Update::Database(changes);
                self.updates.propose(asker, update, step);
            }
            Err(error) => self.proposed(asker, Err(error), step),
        }
    }

    pub(super) fn proposed(
        &mut self,
        asker: Proposer,
        result: Result<(), ClusterError>,
        step: &mut ClusterContext<'_>,
    ) {
        match asker {
            Proposer::Failover(number) => self.failover.proposed(number, result, step),
            Proposer::Checkpoints(number) => self.checkpoints.proposed(number, result, step),
            Proposer::Control(request) => step.out.push(ClusterOutput::Answer { request, result }),
            Proposer::Node(number) => {
                if let (Some(joiner), Err(error)) = (self.sponsored.remove(&number), result) {
                    self.membership.join_failed(joiner, error, step);
                }
            }
        }
    }
}

/// Checkpoints.
impl NodeService {
    /// Returns the checkpoints of all resources, as listed in the database.
    pub(super) fn listed_checkpoints(&self) -> Vec<ListedCheckpoint> {
        let all = self.database.all_checkpoints().into_iter();
        let list = |(resource, number, key)| {
            let file = self.database.checkpoint_file(resource, number);
            ListedCheckpoint { resource, number, key, file }
        };
        all.map(list).collect()
    }

    /// Adds a checkpoint for `key`, after the failover manager has confirmed that this node owns
    /// the resource.
    pub(super) fn add_checkpoint(
        &mut self,
        asker: Proposer,
        resource: ResourceId,
        key: &KeyPath,
        step: &mut ClusterContext<'_>,
    ) {
        let (number, changes) = match self.database.add_checkpoint(resource, key) {
            Ok(added) => added,
            Err(error) => return self.proposed(asker, Err(error), step),
        };
        let file = self.database.checkpoint_file(resource, number);
        let listed = ListedCheckpoint { resource, number, key: key.clone(), file };
        let online = self.failover.state(resource) == Some(ResourceState::Online);
        self.checkpoints.add(asker, listed, changes, online, step);
    }

    /// Handles another node's request to recreate the checkpoints of all resources.
    pub(super) fn checkpoint_rpc(&mut self, body: &[u8], step: &mut ClusterContext<'_>) {
        if CheckpointMessage::decode(body) == Ok(CheckpointMessage::Recover) {
            self.recover_checkpoints(step);
        }
    }

    fn recover_checkpoints(&mut self, step: &mut ClusterContext<'_>) {
        let failover = &self.failover;
        let mine = |r: &ResourceId| failover.owner_of_resource(*r) == Some(step.me);
        let all = self.database.all_checkpoints().into_iter();
        let mut resources: Vec<ResourceId> =
            all.map(|(resource, _, _)| resource).filter(mine).collect();
        resources.dedup();
        self.checkpoints.save_all(&resources, step);
    }
}
