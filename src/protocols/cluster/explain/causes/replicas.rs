//! Explains why a replica of an availability group does not serve or take over.

use super::case::{Case, Reported};
use crate::history::{NodeEventKind, OutageCause, describe_refusal};
use crate::host::current::group_online;
use crate::host::events::ClusterProtocolEvent::Replica;
use crate::machines::availability::{ReplicaRefusal, ReplicaState};
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_base::keyword_of;
use winstorm_scenario::metrics::CauseKind::{Event, Setting};

impl Case<'_, '_> {
    /// Explains the latest outage of `group`, if the end of a lease began it.
    pub(super) fn expired_lease(&mut self, group: GroupId) -> Option<Reported> {
        let outage = *self.observed.group(group).outages.last()?;
        let OutageCause::LeaseExpired(_) = outage.cause else { return None };
        self.trigger(outage)
    }

    /// Explains the `refusal` of an automatic failover of the availability group `id` to `node`.
    pub(super) fn refused_replica(
        &mut self,
        group: GroupId,
        id: ResourceId,
        node: NodeId,
        refusal: ReplicaRefusal,
    ) -> Option<Reported> {
        let (kind, code, may_lose_data) = match refusal {
            ReplicaRefusal::Manual { may_lose_data, .. } => {
                (Setting, "cluster.manual-failover", may_lose_data)
            }
            _ => (Event, "cluster.replica-not-synchronized", true),
        };
        // Forcing a failover beside a working primary would only lose data.
        let advice = if !may_lose_data {
            " An administrator can move it there without losing data (`move_group` with `to`)."
        } else if group_online(group, self.site, self.world) {
            ""
        } else {
            " If no replica that is up to date can be brought back, an administrator can force the failover \
             and lose data (`move_group` with `allow_data_loss`)."
        };
        let reason = describe_refusal(refusal, &|node| self.name(node).into());
        let summary = format!(
            "{} does not fail over to {}: {reason}.{advice}",
            self.resource_name(id),
            self.name(node)
        );
        self.report(node, kind, code, summary, []);
        if let ReplicaRefusal::NotSynchronized { .. } = refusal {
            self.last_disconnection(id, node);
        }
        Some(Reported)
    }

    /// Explains the departure of `node` since which its replica of `id` has not been synchronized, if any.
    fn last_disconnection(&mut self, id: ResourceId, node: NodeId) -> Option<Reported> {
        let synchronized = Replica { resource: id, node, state: ReplicaState::Synchronized };
        let since = self
            .history
            .events()
            .rev()
            .take_while(|own| own.kind != NodeEventKind::Service(synchronized));
        self.departure(since.filter(|event| event.node == node && event.is_departure()).last()?)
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
