//! Explains why a replica of an availability group does not serve or take over.

use super::case::{Case, Reported};
use crate::history::{NodeEventKind, OutageCause};
use crate::host::current::resource;
use crate::host::events::ClusterProtocolEvent::Replica;
use crate::machines::availability::ReplicaState;
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_base::keyword_of;
use winstorm_scenario::metrics::CauseKind::Setting;

const BY_HAND: &str = "An administrator can force it (`move_group` with `allow_data_loss`).";
const WITHOUT_LOSS: &str =
    "An administrator can move it there without losing data (`move_group` with `to`).";

impl Case<'_, '_> {
    /// Explains the latest outage of `group`, if the end of a lease began it.
    pub(super) fn expired_lease(&mut self, group: GroupId) -> Option<Reported> {
        let outage = *self.observed.group(group).outages.last()?;
        let OutageCause::LeaseExpired(_) = outage.cause else { return None };
        self.trigger(outage)
    }

    /// Explains why `node` was no target for an automatic failover, if `id` has a replica there.
    pub(super) fn ineligible_replica(&mut self, id: ResourceId, node: NodeId) -> Option<Reported> {
        let config = resource(id, self.site, self.world)?;
        let group =
            config.availability_group().filter(|_| config.listed_owners().contains(node))?;
        let refusal = format!("{} does not fail over to {}", config.name, self.name(node));
        if group.record.synchronized.is_empty() {
            let summary = format!(
                "{} does not come online: after forced quorum, no replica is known to be up to date. {BY_HAND}",
                config.name
            );
            return self.event(node, "cluster.replica-not-synchronized", summary);
        }
        let remedy = if group.record.synchronized.contains(node) { WITHOUT_LOSS } else { BY_HAND };
        for replica in [node, group.record.primary.unwrap_or(node)] {
            if !group.automatic.contains(replica) {
                let mode = if group.synchronous.contains(replica) {
                    "manual failover"
                } else {
                    "asynchronous commit"
                };
                let summary = format!(
                    "{refusal}: the replica on {} has {mode}. {remedy}",
                    self.name(replica)
                );
                return self.report(node, Setting, "cluster.manual-failover", summary, []);
            }
        }
        let summary = format!(
            "{refusal}: that replica was not synchronized, so data could be lost. {BY_HAND}"
        );
        self.event(node, "cluster.replica-not-synchronized", summary)
    }

    /// Explains why the replica of `id` on `node` is neither the primary nor synchronized.
    pub(super) fn lagging_replica(&mut self, id: ResourceId, node: NodeId) -> Option<Reported> {
        if !self.is_member(node) {
            return self.missing_members(&[node]);
        }
        if self.resource_offline(id).is_some() {
            return Some(Reported);
        }
        for event in self.history.events().rev() {
            if let NodeEventKind::Service(Replica { resource, node: secondary, state }) = event.kind
                && resource == id
            {
                // Only the primary reports the state of others.
                if event.node == node || secondary == node && state == ReplicaState::Synchronized {
                    return None;
                }
                if secondary == node {
                    let name = self.name(node);
                    let summary = format!(
                        "The replica on {name} has been {} since {}.",
                        keyword_of(state),
                        event.at
                    );
                    return self.event(node, "cluster.replica-not-synchronized", summary);
                }
            }
        }
        None
    }
}
