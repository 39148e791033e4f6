//! Explains why a replica of an availability group does not serve, commit or take over.

use super::case::{Case, Reported};
use super::waits::{Part, Reason};
use crate::history::{NodeEvent, NodeEventKind, OutageCause, describe_refusal};
use crate::host::current::{group_online, resource};
use crate::host::events::ClusterProtocolEvent::{Replica, SqlServer};
use crate::host::events::SqlServerChange;
use crate::host::sql_server::SQL_SERVICE;
use crate::keys::grammar::AvailabilityKeys;
use crate::machines::availability::{
    Disconnection, ReplicaEvent, ReplicaRefusal, ReplicaState, SessionStage,
};
use crate::machines::wire::{ENDPOINT_PORT, GroupId, NodeId, ResourceId};
use winstorm_base::{SimTime, keyword_of};
use winstorm_scenario::actions::FailedService;
use winstorm_scenario::metrics::CauseKind::{Event, Setting};
use winstorm_scenario::{CrashedService, Port, Unreachable};

/// A period in which a primary could not commit.
pub(super) struct Stall {
    resource: ResourceId,
    /// The node of the replica for which the commits waited.
    awaited: NodeId,
    /// The time at which the primary reported the stall.
    noticed: SimTime,
    /// The event by which that replica ceased to be synchronized, if it did.
    pub given_up: Option<NodeEvent>,
}

impl NodeEvent {
    /// Returns the availability group and the event, if this is an event on a primary.
    pub(super) fn of_replica(self) -> Option<(ResourceId, ReplicaEvent)> {
        match self.kind {
            NodeEventKind::Service(Replica { resource, event }) => Some((resource, event)),
            _ => None,
        }
    }
}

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

    /// Explains why the replica of `id` on `node` has not been synchronized since it last was.
    fn last_disconnection(&mut self, id: ResourceId, node: NodeId) -> Option<Reported> {
        let synchronized =
            Some((id, ReplicaEvent::State { node, state: ReplicaState::Synchronized }));
        let mut earliest = None;
        let mut is_latest = true;
        for event in self.history.events().rev().take_while(|own| own.of_replica() != synchronized)
        {
            if let Some((resource, ReplicaEvent::Session { node: secondary, stage, .. })) =
                event.of_replica()
                && (resource, secondary) == (id, node)
            {
                match stage {
                    SessionStage::Disconnected(why) => earliest = Some((event, why)),
                    SessionStage::CatchingUp if is_latest => {
                        let summary = format!(
                            "The replica on {} was still catching up, as fast as its link and \
                             `write_rate` allow.",
                            self.name(node)
                        );
                        self.event(node, "cluster.replica-not-synchronized", summary);
                    }
                    _ => {}
                }
                is_latest = false;
            }
        }
        let (event, why) = earliest?;
        self.disconnection(event, id, node, why)
    }

    /// Reports that the latest session with the replica of `id` on `node` has timed out, if it has.
    fn session_timed_out(&mut self, id: ResourceId, node: NodeId) -> Option<Reported> {
        let (event, stage) =
            self.history.events().rev().find_map(|event| match event.of_replica()? {
                (own, ReplicaEvent::Session { node: on, stage, .. }) if (own, on) == (id, node) => {
                    Some((event, stage))
                }
                _ => None,
            })?;
        if stage != SessionStage::Disconnected(Disconnection::TimedOut) {
            return None;
        }
        let key = AvailabilityKeys::SESSION_TIMEOUT;
        let timeout = resource(id, self.site, self.world)?.availability_group()?.session_timeout;
        let summary = format!(
            "The replica on {} has been disconnected since {}, when it had not answered for {timeout} \
             (`{key}`).",
            self.name(node),
            event.at
        );
        let longer = (timeout * 3).to_exact_string();
        let suspect = self.resource_key(id, key, timeout.to_exact_string(), longer);
        self.report(node, Event, "cluster.replica-not-synchronized", summary, suspect)
    }

    /// Explains why the primary of `id` disconnected `secondary` in `event`.
    pub(super) fn disconnection(
        &mut self,
        event: NodeEvent,
        id: ResourceId,
        secondary: NodeId,
        why: Disconnection,
    ) -> Option<Reported> {
        let timeout = resource(id, self.site, self.world)?.availability_group()?.session_timeout;
        match why {
            Disconnection::NoMember => self.silence(event.node, secondary, event.at),
            Disconnection::Closed => self.silent_replica(event.node, secondary, event.at),
            Disconnection::TimedOut => self.silent_replica(
                event.node,
                secondary,
                SimTime(event.at.0.saturating_sub(timeout.0 / 2)),
            ),
        }
    }

    /// Explains why `primary` got no log through to `secondary` at the time `at`.
    pub(super) fn silent_replica(
        &mut self,
        primary: NodeId,
        secondary: NodeId,
        at: SimTime,
    ) -> Option<Reported> {
        if !self.observed.stages.at(secondary, at).stage().sends_heartbeats() {
            return self.silence(primary, secondary, at);
        }
        let route = self.route_of(self.plan.host(primary), secondary, at);
        let question = Unreachable { port: Port::Tcp(ENDPOINT_PORT), ..route };
        self.sql_server_down(secondary, at)
            .or_else(|| self.inquiry.ask(&question).map(|_| Reported))
    }

    /// Reports why SQL Server on `node` did not respond at the time `at`, if its host ran and it did not.
    pub(super) fn sql_server_down(&mut self, node: NodeId, at: SimTime) -> Option<Reported> {
        let host = self.plan.host(node);
        let latest =
            self.observed.events().until(at).on(node).rev().find_map(|event| match event.kind {
                NodeEventKind::Service(SqlServer(change)) => Some((event, change)),
                _ => None,
            });
        let server = format!("SQL Server on {}", self.name(node));
        let own_service = |at_start| FailedService { host, service: SQL_SERVICE.into(), at_start };
        match latest {
            Some((_, SqlServerChange::Running)) => None,
            Some((event, SqlServerChange::Stopped)) => self.event(
                node,
                "cluster.sql-server-down",
                format!("A step stopped {server} at {}.", event.at),
            ),
            Some((event, SqlServerChange::Hung)) => {
                let summary = format!("{server} stopped responding at {}.", event.at);
                self.event(node, "cluster.sql-server-down", summary)
            }
            Some((event, SqlServerChange::Crashed)) => {
                let is_fault = self
                    .inquiry
                    .ask(&CrashedService::new(host, SQL_SERVICE, (event.at, event.at)))
                    .is_some();
                (is_fault || self.inquiry.ask(&own_service(false)).is_some()).then_some(Reported)
            }
            None | Some((_, SqlServerChange::HostStopped)) => {
                self.inquiry.ask(&own_service(true)).map(|_| Reported)
            }
        }
    }

    /// Returns the first stall of `group` on `primary` that had not ended at the time `at`.
    pub(super) fn stall_at(&self, group: GroupId, primary: NodeId, at: SimTime) -> Option<Stall> {
        let mut stall = None;
        let mut changes = Vec::new();
        for event in self.observed.events().on(primary).filter(|event| event.group == Some(group)) {
            match event.of_replica() {
                Some((resource, ReplicaEvent::Stalled { node, .. })) => {
                    stall =
                        Some(Stall { resource, awaited: node, noticed: event.at, given_up: None });
                }
                Some((_, ReplicaEvent::Resumed | ReplicaEvent::Demoted { .. }))
                    if at < event.at =>
                {
                    break;
                }
                Some((_, ReplicaEvent::Resumed | ReplicaEvent::Demoted { .. })) => stall = None,
                Some((_, ReplicaEvent::State { node, state })) => {
                    changes.push((event, node, state))
                }
                _ => {}
            }
        }
        let stall = stall?;
        let own = changes.into_iter().rev().filter(|&(_, node, _)| node == stall.awaited);
        let since_synchronized = own.take_while(|&(.., state)| state != ReplicaState::Synchronized);
        Some(Stall { given_up: since_synchronized.last().map(|(event, ..)| event), ..stall })
    }

    /// Returns the reason that the commits on `primary` waited during `part`.
    pub(super) fn stall_reason(&self, primary: NodeId, part: &Part) -> Option<Reason> {
        let Stall { resource: id, awaited, given_up, .. } =
            self.stall_at(part.outage.group, primary, part.period.start)?;
        let settings = resource(id, self.site, self.world)?.availability_group()?;
        let (name, other) = (self.name(primary), self.name(awaited));
        let reason = |clause| Reason::new(primary, "cluster.commits-wait", clause);
        Some(if awaited == primary {
            let (key, timeout) = (AvailabilityKeys::LEASE_TIMEOUT, settings.lease_timeout);
            reason(format!(
                "SQL Server on {name} hangs, and remains the primary until its lease ends (`{key}`)"
            ))
            .governed_by(self.resource_key(id, key, timeout.to_exact_string(), "10s"))
        } else if given_up.is_some_and(|event| event.at <= part.period.start) {
            reason(format!(
                "commits on {name} wait until the cluster has recorded that {other} is no longer synchronized"
            ))
        } else {
            let (key, timeout) = (AvailabilityKeys::SESSION_TIMEOUT, settings.session_timeout);
            // Microsoft advises against less than the default.
            reason(format!(
                "commits on {name} wait for the synchronous replica on {other}, for up to \
                 {timeout} (`{key}`)"
            ))
            .governed_by(self.resource_key(id, key, timeout.to_exact_string(), "10s"))
        })
    }

    /// Explains why the commits of `group` on `primary` were waiting at the time `at`.
    pub(super) fn stall_cause(
        &mut self,
        group: GroupId,
        primary: NodeId,
        at: SimTime,
    ) -> Option<Reported> {
        let Stall { awaited, noticed, .. } = self.stall_at(group, primary, at)?;
        // A short fault is over by the time that the stall is noticed.
        [at, noticed]
            .into_iter()
            .find_map(|at| self.at(at, |case| case.silent_replica(primary, awaited, at)))
    }

    /// Explains why the replica of `id` on `node` is neither the primary nor synchronized.
    pub(super) fn lagging_replica(&mut self, id: ResourceId, node: NodeId) -> Option<Reported> {
        if !self.is_member(node) {
            return self.missing_members(&[node]).or(self.session_timed_out(id, node));
        }
        if self.resource_offline(id).is_some() {
            return Some(Reported);
        }
        for event in self.history.events().rev() {
            if let Some((resource, ReplicaEvent::State { node: secondary, state })) =
                event.of_replica()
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
                    let reported = self
                        .session_timed_out(id, node)
                        .or_else(|| self.event(node, "cluster.replica-not-synchronized", summary));
                    return self.last_disconnection(id, node).or(reported);
                }
            }
        }
        None
    }
}
