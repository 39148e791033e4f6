//! Control requests from administrators and programs.
//!
//! Database changes are proposed here. Requests about groups and resources go to the failover
//! manager, which forwards them to the owner and returns its answer.

use super::Service;
use crate::machines::checkpoint_slots::ListedCheckpoint;
use crate::machines::context::{Context, Proposer};
use crate::machines::database::{RegistryCheckpoint, set_value};
use crate::machines::io::Control;
use crate::machines::wire::{
    CheckpointMessage, ClusterError, DbChange, DbData, DbRequest, ResourceId, RpcKind, Update,
    Wire, errors,
};
use std::sync::Arc;
use winstorm_registry::KeyPath;

impl Service {
    pub(super) fn control(&mut self, request: u32, control: &Control, cx: &mut Context<'_>) {
        if !self.is_member() {
            return cx.answer(request, Err(errors::SERVICE_NOT_ACTIVE));
        }
        let members = self.membership.members();
        let update = match control {
            Control::DeleteCheckpoint { resource, key } => {
                Update::Request(DbRequest::DeleteCheckpoint {
                    resource: *resource,
                    key: key.as_str().into(),
                })
            }
            Control::DeleteResource(id) if cx.config.is_quorum_resource(*id) => {
                return cx.answer(request, Err(errors::INVALID_ON_QUORUM));
            }
            Control::CreateResource(changes) | Control::ChangeDatabase(changes) => {
                Update::Database(changes.clone())
            }
            Control::SetQuorumLogMax(bytes) => Update::Database(
                [set_value("Quorum", "MaxQuorumLogSize", DbData::Number(*bytes))].into(),
            ),
            Control::EvictNode(node) => Update::Request(DbRequest::EvictNode(*node)),
            Control::Configure(change) => Update::Request(change.clone()),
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
        self.updates.propose(Proposer::Control(request), update, cx);
    }

    /// Returns the changes of a database update, or the error that refuses it. This node holds the
    /// update lock, so every member will apply the changes to the database that is checked here.
    pub(super) fn validate(
        &self,
        update: Update,
        cx: &Context<'_>,
    ) -> Result<Arc<[DbChange]>, ClusterError> {
        match update {
            Update::Database(changes) => self.database.validate(changes),
            Update::Request(request) => {
                let changes = self.database.changes_for(&request, cx.config)?;
                match request {
                    DbRequest::EvictNode(node) if self.membership.members().contains(node) => {
                        Err(errors::CANT_EVICT_ACTIVE_NODE)
                    }
                    _ if self.would_lose_quorum(&request, cx) => Err(errors::NO_QUORUM),
                    _ => Ok(changes.into()),
                }
            }
            _ => unreachable!("only changes to the database are logged"),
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
            Proposer::Votes => self.votes_proposed(cx),
            Proposer::WitnessRepair => self.repair_witness(result, cx),
            Proposer::CheckpointAccess(ticket) => self.checkpoint_accessed(ticket, result, cx),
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
        let list = |RegistryCheckpoint { resource, number, key }| {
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
        let number = self.database.free_checkpoint_number(resource, &pending);
        let file = self.database.checkpoint_file(resource, number);
        let listed = ListedCheckpoint { resource, number, key: key.clone(), file };
        self.checkpoints.add(asker, listed, cx);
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
            all.map(|checkpoint| checkpoint.resource).filter(mine).collect();
        resources.dedup();
        self.checkpoints.save_all(&resources, cx);
    }
}
