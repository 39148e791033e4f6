//! Manual and forced failovers of availability groups.
//!
//! The target of such a failover is not among the group's possible owners. The owner therefore first names
//! it in the database, and then moves the group as usual.

use super::group::{Activity, Group};
use super::{Failover, Purpose, Requester};
use crate::machines::availability::RefusedReplica;
use crate::machines::context::Context;
use crate::machines::database::set_failover_target;
use crate::machines::io::{Control, MoveReason};
use crate::machines::wire::{GroupId, NodeId, NodeSet, Update};

impl Failover {
    /// Returns the latest primary of the availability group in `group`, if there is one.
    pub(super) fn last_primary(&self, group: &Group) -> Option<NodeId> {
        group
            .resources
            .iter()
            .find_map(|id| self.resources[id].config.availability_group()?.record.primary)
    }

    /// Returns the first replica of `group` on one of `nodes` to which the cluster may not fail over.
    pub(super) fn refused_replica(&self, group: GroupId, nodes: NodeSet) -> Option<RefusedReplica> {
        for &resource in &self.groups.get(&group)?.resources {
            for node in nodes.iter() {
                if let Some(why) = self.resources[&resource].config.replica_refusal(node) {
                    return Some(RefusedReplica { resource, node, why });
                }
            }
        }
        None
    }

    /// Proposes the target of `control`, if that is a move which only an administrator may make. Returns
    /// `false` if the request is to be carried out or refused like any other.
    pub(super) fn propose_target(
        &mut self,
        origin: Requester,
        control: &Control,
        cx: &mut Context<'_>,
    ) -> bool {
        let (group, to, allows_data_loss) = match *control {
            Control::MoveGroup { group, to: Some(to) } => (group, to, false),
            Control::ForceFailover { group, to } => (group, to, true),
            _ => return false,
        };
        if self.groups[&group].can_run_on(to) || !self.available_members().contains(to) {
            return false;
        }
        let mut changes = Vec::new();
        for id in &self.groups[&group].resources {
            let resource = &self.resources[id];
            if resource.is_pending() || !resource.config.listed_owners().contains(to) {
                return false;
            }
            if let Some(availability) = resource.config.availability_group() {
                if !allows_data_loss && !availability.record.synchronized.contains(to) {
                    return false;
                }
                changes.extend(set_failover_target(&resource.guid, to, allows_data_loss));
            }
        }
        self.propose(Update::Database(changes.into()), Purpose::Target { group, to, origin }, cx);
        true
    }

    /// Moves a group to the target that the database now names. A group that was offline has already left.
    pub(super) fn move_to_target(&mut self, id: GroupId, to: NodeId, cx: &mut Context<'_>) {
        let Some(group) = self.groups.get(&id) else { return };
        if to != cx.me && group.is_owned_by(cx.me) && group.activity == Activity::Steady {
            self.leave(id, to, MoveReason::Requested, cx);
        }
    }
}
