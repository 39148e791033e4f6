//! Draining a node for maintenance, and moving its groups back afterwards (Server 2012 and later).
//!
//! Each is a single attempt: a group that has no other node to go to stays where it is.

use super::Failover;
use super::group::Activity;
use crate::machines::context::Context;
use crate::machines::io::{ClusterObservation, MoveReason};
use crate::machines::wire::{GroupId, NodeId};

impl Failover {
    /// Moves the groups of this node to other nodes.
    pub(super) fn drain(&mut self, cx: &mut Context<'_>) {
        for id in self.steady_groups(cx.me) {
            match self.successor(&self.groups[&id], cx.me, cx.config) {
                Some(to) => self.leave(id, to, MoveReason::Drained, cx),
                None => cx.observe(ClusterObservation::NotDrained(id)),
            }
        }
    }

    /// Hands back the groups that this node received from the drain of `node`.
    pub(super) fn return_drained_groups(&mut self, node: NodeId, cx: &mut Context<'_>) {
        for id in self.steady_groups(cx.me) {
            let group = &self.groups[&id];
            if group.drained_from == Some(node) && self.can_take(group, node) {
                self.leave(id, node, MoveReason::DrainEnded, cx);
            }
        }
    }

    /// Returns the groups that `owner` has and is not already moving.
    fn steady_groups(&self, owner: NodeId) -> Vec<GroupId> {
        let mut steady = Vec::new();
        for (&id, group) in &self.groups {
            if group.is_owned_by(owner) && group.activity == Activity::Steady {
                steady.push(id);
            }
        }
        steady
    }
}
