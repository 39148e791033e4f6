//! Control requests from administrators and programs.
//!
//! Database changes are proposed here. Requests about groups and resources go to the failover
//! manager, which forwards them to the owner and returns its answer.

use super::Service;
use crate::checkpoint_slots::ListedCheckpoint;
use crate::context::{Context, Proposer};
use crate::database::set_value;
use crate::wire::{CheckpointMessage, RpcKind, Wire, errors};
use crate::{ClusterError, Control, DbData, QuorumKind, ResourceId, ResourceState, Update};
use std::sync::Arc;
use winstorm_registry::KeyPath;

impl Service {
    pub(super) fn control(&mut self, request: u32, control: &Control, cx: &mut Context<'_>) {
        if !self.is_member() {
            return cx.answer(request, Err(errors::SERVICE_NOT_ACTIVE));
        }
        let members = self.membership.members();
        let changes = match control {
            Control::DeleteCheckpoint { resource, key } => {
                self.database.delete_checkpoint(*resource, key).map(Arc::from)
            }
            Control::DeleteResource(id) if cx.config.quorum == QuorumKind::Disk(*id) => {
                Err(errors::INVALID_ON_QUORUM)
            }
            Control::CreateResource(changes) | Control::ChangeDatabase(changes) => {
                Ok(changes.clone())
            }
            Control::SetQuorumLogMax(bytes) => {
                Ok([set_value("Quorum", "MaxQuorumLogSize", DbData::Number(*bytes))].into())
            }
            // Only the last member may be evicted while it is up.
            Control::EvictNode(node) if members.contains(*node) && members.len() > 1 => {
                Err(errors::CANT_EVICT_ACTIVE_NODE)
            }
            Control::EvictNode(node) => self.database.evict(*node).map(Arc::from),
            Control::RecoverCheckpoints => {
                for to in members.except(cx.me).iter() {
                    cx.send(to, RpcKind::Checkpoint, &CheckpointMessage::Recover);
                }
                self.recover_checkpoints(cx);
                // Success only means "accepted": each owner saves its keys asynchronously and does
                // not report back.
                return cx.answer(request, Ok(()));
            }
            other => return self.failover.control(request, other, cx),
        };
        match changes {
            // A change that fails here would halt every node that tried to apply it.
            Ok(changes) if self.database.accepts(&changes).is_err() => {
                cx.answer(request, Err(errors::INVALID_PARAMETER))
            }
            Ok(changes) => {
                self.updates.propose(Proposer::Control(request), Update::Database(changes), cx)
            }
            Err(error) => cx.answer(request, Err(error)),
        }
    }

    /// Proposes a global update that deletes a resource owned by this node. The failover manager
    /// has already confirmed that the resource is offline and released.
    pub(super) fn delete_resource(
        &mut self,
        asker: Proposer,
        resource: ResourceId,
        cx: &mut Context<'_>,
    ) {
        match self.database.delete_resource(resource) {
            Ok(changes) => self.updates.propose(asker, Update::Database(changes.into()), cx),
            Err(error) => self.proposed(asker, Err(error), cx),
        }
    }

    pub(super) fn proposed(
        &mut self,
        asker: Proposer,
        result: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        match asker {
            Proposer::Failover(number) => self.failover.proposed(number, result, cx),
            Proposer::Checkpoints(number) => self.checkpoints.proposed(number, result, cx),
            Proposer::Control(request) => cx.answer(request, result),
            Proposer::SponsorOf(joiner) => {
                if let Err(error) = result {
                    self.membership.join_failed(joiner, error, cx);
                }
            }
        }
    }
}

/// Checkpoints.
impl Service {
    /// Returns the checkpoints of all resources, as listed in the database.
    pub(super) fn listed_checkpoints(&self) -> Vec<ListedCheckpoint> {
        let list = |(resource, number, key)| {
            let file = self.database.checkpoint_file(resource, number);
            ListedCheckpoint { resource, number, key, file }
        };
        self.database.all_checkpoints().into_iter().map(list).collect()
    }

    /// Adds a checkpoint for `key`, after the failover manager has confirmed that this node owns
    /// the resource.
    pub(super) fn add_checkpoint(
        &mut self,
        asker: Proposer,
        resource: ResourceId,
        key: &KeyPath,
        cx: &mut Context<'_>,
    ) {
        let pending = self.checkpoints.pending(resource);
        let (number, changes) = match self.database.add_checkpoint(resource, key, &pending) {
            Ok(added) => added,
            Err(error) => return self.proposed(asker, Err(error), cx),
        };
        let file = self.database.checkpoint_file(resource, number);
        let listed = ListedCheckpoint { resource, number, key: key.clone(), file };
        let online = self.failover.state(resource) == Some(ResourceState::Online);
        self.checkpoints.add(asker, listed, changes, online, cx);
    }

    /// Handles another node's request to recreate the checkpoints of all resources.
    pub(super) fn checkpoint_rpc(&mut self, body: &[u8], cx: &mut Context<'_>) {
        if CheckpointMessage::decode(body) == Ok(CheckpointMessage::Recover) {
            self.recover_checkpoints(cx);
        }
    }

    fn recover_checkpoints(&mut self, cx: &mut Context<'_>) {
        let mine = |r: &ResourceId| self.failover.owner_of_resource(*r) == Some(cx.me);
        let all = self.database.all_checkpoints().into_iter();
        let mut resources: Vec<ResourceId> =
            all.map(|(resource, _, _)| resource).filter(mine).collect();
        resources.dedup();
        self.checkpoints.save_all(&resources, cx);
    }
}
