//! The history of one cluster. It passes each event to its parts, and writes the timeline.

use super::catalogue;
use super::checkpoints::tracker::KeyTracker;
use super::describe::{describe_count, describe_give_up, describe_halt, describe_overwrite};
use super::groups::{GaveUp, GroupHistory, Outage, Ownership};
use super::guesses::Guesses;
use super::inspector::{ClusterInspector, ClusterStateView};
use super::invariants::Invariants;
use super::lanes::mark_lanes;
use super::membership::Membership;
use super::node_events::{NodeEvent, NodeEvents};
use super::owners::Owners;
use super::replicas::ReplicaHistory;
use super::stages::NodeStates;
use crate::host::current::{GroupState, is_service_exit, name_of, online_nodes, resource};
use crate::host::events::ClusterProtocolEvent::{
    Down, Observed, Replica, ResourceError, SqlServer,
};
use crate::host::events::{ExitReason, SqlServerChange};
use crate::host::resources::codes;
use crate::keys::describe::describe_votes;
use crate::keys::plan::ClusterPlan;
use crate::machines::availability::{RefusedReplica, ReplicaEvent, TICK};
use crate::machines::io::{ClusterObservation, ResourceState};
use crate::machines::wire::{GroupId, NodeId, NodeSet, ResourceId};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimTime, SortedMap, keyword_of};
use winstorm_scenario::metrics::Counts;
use winstorm_scenario::observation::serving::{BootAborted, Hung, endpoint, is_silent_change};
use winstorm_scenario::{Detail, PlannedFailover, Recording};
use winstorm_sim::shared::BusViolation;
use winstorm_sim::{HostEvent, HostEventKind};

/// The history of one cluster.
#[derive(Clone, Debug)]
pub(crate) struct ObservedCluster {
    /// The groups that the scenario declares, each as a whole, indexed by group.
    pub groups: Vec<GroupHistory>,
    /// The same groups as their clients experience them, indexed by group and cohort.
    by_cohort: Vec<Vec<GroupHistory>>,
    /// The availability groups, indexed by the group that the scenario declares them in.
    pub replicas: Vec<Vec<ReplicaHistory>>,
    pub membership: Membership,
    pub stages: NodeStates,
    pub guesses: Guesses,
    pub owners: Owners,
    /// The split brains of a failover cluster, in order of their start. The Cluster Group has none.
    pub split_brains: Vec<SplitBrain>,
    /// The first halt of a node of a failover cluster that was cut off from a peer, but not from its clients.
    pub halt_while_serving: Option<HaltWhileServing>,
    /// The first move of an availability group that was refused because of its replica, and its time.
    pub refused_move: Option<(SimTime, RefusedReplica)>,
    pub keys: KeyTracker,
    /// The number of events of each kind that a metric counts.
    pub counts: Counts,
    events: Vec<NodeEvent>,
    pub(super) invariants: Invariants,
    /// The number of changes to groups that had occurred when a service last exited.
    changes_seen: u64,
    /// The group that a node has claimed, until its next event reports that it has taken the group.
    claimed: Option<GroupId>,
}

/// A period in which a group was online on several nodes.
#[derive(Copy, Clone, Debug)]
pub(crate) struct SplitBrain {
    pub from: SimTime,
    pub until: Option<SimTime>,
    pub group: GroupId,
    /// The nodes on which the group was online at the start.
    pub nodes: NodeSet,
}

#[derive(Copy, Clone, Debug)]
pub(crate) struct HaltWhileServing {
    pub at: SimTime,
    pub node: NodeId,
    /// A running node that `node` could not reach.
    pub peer: NodeId,
}

impl ObservedCluster {
    pub(super) fn new(plan: &ClusterPlan) -> ObservedCluster {
        let groups = (0..plan.config.groups.len() as u16).map(GroupId);
        ObservedCluster {
            groups: groups.clone().map(|id| GroupHistory::new(id, None)).collect(),
            by_cohort: groups.map(|id| vec![GroupHistory::new(id, Some(0))]).collect(),
            replicas: ReplicaHistory::of_groups(plan),
            membership: Membership::default(),
            stages: NodeStates::new(plan.config.nodes.len()),
            guesses: Guesses::new(&plan.config),
            owners: Owners::default(),
            split_brains: Vec::new(),
            halt_while_serving: None,
            refused_move: None,
            keys: KeyTracker::new(&plan.config),
            counts: catalogue::counts(),
            events: Vec::new(),
            invariants: Invariants::default(),
            changes_seen: 0,
            claimed: None,
        }
    }

    /// Returns the events of the nodes, of which there are none at [`Detail::Metrics`].
    pub(crate) fn events(&self) -> NodeEvents<'_> {
        NodeEvents(&self.events)
    }

    /// Returns the history of a group that the scenario declares.
    pub(crate) fn group(&self, group: GroupId) -> &GroupHistory {
        &self.groups[usize::from(group.0)]
    }

    /// Returns the history of such a group for each cohort of its clients.
    pub(crate) fn by_cohort(&self, group: GroupId) -> &[GroupHistory] {
        &self.by_cohort[usize::from(group.0)]
    }

    /// Returns the history in which `outage` occurred.
    pub(crate) fn history_of(&self, outage: &Outage) -> &GroupHistory {
        outage.cohort.map_or(self.group(outage.group), |index| &self.by_cohort(outage.group)[index])
    }

    /// Returns all histories of `group`. A group that was created during the run has none.
    fn histories_mut(&mut self, group: GroupId) -> impl Iterator<Item = &mut GroupHistory> {
        let index = usize::from(group.0);
        self.by_cohort.get_mut(index).into_iter().flatten().chain(self.groups.get_mut(index))
    }

    pub(super) fn record(
        &mut self,
        event: &HostEvent<'_>,
        node: NodeId,
        now: &ClusterStateView,
        run: &mut Recording<'_>,
    ) {
        if run.detail > Detail::Metrics {
            self.events.extend(NodeEvent::new(self.events.len(), event, node, now.site, now.world));
        }
        catalogue::count(event.kind, &mut self.counts);
        let is_news = self.membership.is_news(event.kind, node);
        self.membership.record(event.kind, node, now);
        self.stages.record(event.kind, node, now);
        self.owners.record(event.kind, node, now);
        if is_news && let Some(text) = timeline_entry(event.kind, now) {
            match timeline_subject(event.kind, now) {
                Some(subject) => run.note_about(event.host, text, &[&subject]),
                None => run.note(event.host, text),
            }
        }
        if now.plan.config.is_failover_cluster()
            && let Some(&own) = event.kind.protocol_event()
        {
            self.guesses.record(own, node, now);
            mark_lanes(own, node, now, run);
            if let Observed(ClusterObservation::MoveRefused { replica: Some(replica), .. }) = own {
                self.refused_move.get_or_insert((now.at, replica));
            }
        } else if let Some(PlannedFailover { .. }) = event.kind.protocol_event() {
            self.guesses.connection_failed_over();
        }
        self.record_groups(event, node, now, run);
        if now.plan.config.is_failover_cluster()
            && let Some(Down(ExitReason::Halted(_))) = event.kind.protocol_event()
        {
            self.record_halt(node, now);
        }
        self.keys.on_event(node, event.kind, now);
        if !self.keys.losses.is_empty() && now.plan.config.is_failover_cluster() {
            self.guesses.change_lost();
        }
        for note in self.keys.notes.drain(..) {
            if note.is_loss {
                run.note_lost_edit(event.host, note.text, &note.key);
            } else {
                run.note_about(event.host, note.text, &[&note.key]);
            }
        }
    }

    /// Records the halt of `node` as a [`HaltWhileServing`], if it is one.
    fn record_halt(&mut self, node: NodeId, now: &ClusterStateView) {
        // Clients do not use the Cluster Group, which comes first.
        let mut outages = self.groups.iter().skip(1).filter_map(GroupHistory::open_outage);
        if !outages.any(|outage| outage.from == now.at && outage.served_before == Some(node)) {
            return;
        }
        let own = endpoint(now.plan.host(node), now.world);
        for peer in now.plan.config.node_ids().filter(|&peer| peer != node) {
            let host = now.plan.host(peer);
            if now.world.host(host).is_running()
                && now.world.net.is_severed(own, endpoint(host, now.world), now.at)
            {
                self.halt_while_serving.get_or_insert(HaltWhileServing { at: now.at, node, peer });
            }
        }
    }

    /// Updates the groups that `event` may have changed.
    fn record_groups(
        &mut self,
        event: &HostEvent<'_>,
        node: NodeId,
        now: &ClusterStateView,
        run: &mut Recording<'_>,
    ) {
        use ClusterObservation::{GroupClaimed, GroupGiven, GroupTaken, Reloaded, Resource};
        let kind = event.kind;
        let site = now.site;
        let group_of = |id: ResourceId| resource(id, site, now.world).map(|config| config.group);
        for split in &mut self.split_brains {
            if split.until.is_none() && online_nodes(split.group, site, now.world).len() <= 1 {
                split.until = Some(now.at);
            }
        }
        match kind.protocol_event() {
            Some(&Observed(GroupClaimed(group))) => self.claimed = Some(group),
            Some(&Observed(GroupTaken(group))) => {
                let is_claim = self.claimed.take() == Some(group);
                if let Some(history) = self.groups.get_mut(usize::from(group.0)) {
                    history.owners.push(Ownership { since: now.at, node, is_claim });
                }
                for history in self.histories_mut(group) {
                    history.taken(now);
                }
                self.update_groups([group], event, node, now, run);
            }
            Some(&Observed(GroupGiven(group) | Reloaded(Some(group)))) => {
                self.update_groups([group], event, node, now, run);
            }
            Some(&Observed(Resource { resource, .. })) => {
                if now.plan.config.is_failover_cluster()
                    && let Some(group) = group_of(resource)
                        .filter(|group| (1..self.groups.len()).contains(&group.0.into()))
                    && let nodes = online_nodes(group, site, now.world)
                    && nodes.len() > 1
                    && !self
                        .split_brains
                        .iter()
                        .any(|one| one.group == group && one.until.is_none())
                {
                    self.split_brains.push(SplitBrain { from: now.at, until: None, group, nodes });
                }
                self.update_groups(group_of(resource), event, node, now, run);
            }
            Some(&Observed(ClusterObservation::GaveUp { resource, why })) => {
                if let Some(group) = group_of(resource) {
                    let decision = GaveUp { at: now.at, node, resource, why };
                    self.histories_mut(group).for_each(|history| history.gave_up(decision));
                }
            }
            Some(&Replica { resource, event: ReplicaEvent::Resumed }) => {
                self.update_groups(group_of(resource), event, node, now, run);
            }
            Some(&Replica { resource, event: ReplicaEvent::Stalled { node: awaited, waited } }) => {
                let Some(group) = group_of(resource) else { return };
                self.update_groups([group], event, node, now, run);
                // The log is sent at intervals, but real commits wait from the moment that the node is lost.
                let sent = SimTime(now.at.0.saturating_sub(waited.0));
                let lost = self.stages.since(awaited, sent);
                let since = if awaited != node && sent <= lost + TICK { lost } else { sent };
                self.histories_mut(group).for_each(|history| history.stalled_since(since, now.at));
            }
            _ if concerns_all_groups(kind) => {
                let all = (0..self.groups.len() as u16).map(GroupId);
                self.update_groups(all, event, node, now, run);
            }
            // Clients may reach the Cluster Group through any member.
            _ if changes_availability(kind) => {
                self.update_groups([GroupId(0)], event, node, now, run)
            }
            _ if is_service_exit(&kind) => {
                let seen = std::mem::replace(&mut self.changes_seen, site.changes.count());
                self.update_groups(site.changes.since(seen), event, node, now, run);
            }
            _ => {}
        }
    }

    fn update_groups(
        &mut self,
        groups: impl IntoIterator<Item = GroupId>,
        event: &HostEvent<'_>,
        node: NodeId,
        now: &ClusterStateView,
        run: &mut Recording<'_>,
    ) {
        for group in groups {
            // A group that was created during the run has no history.
            let Some(history) = self.groups.get_mut(usize::from(group.0)) else { continue };
            let before = history.state().server();
            history.update(event.kind, node, &self.membership, now);
            let after = history.state().server();
            // A fault that hits several nodes may be reported first by one that does not have the group.
            if let Some(server) = before.xor(after) {
                let name = &now.plan.config.groups[usize::from(group.0)].name;
                let state = match history.state() {
                    _ if after.is_some() => "online",
                    GroupState::Unreachable(_) => "out of reach",
                    _ => "no longer online",
                };
                run.note_about(now.plan.host(server), format!("{name} is {state}"), &[name]);
            }
            let changed = self.update_cohorts(group, event.kind, node, now);
            if before.is_some() == after.is_some() {
                self.note_clients(group, &changed, now, run);
            }
            if let HostEventKind::Down(how) = event.kind {
                self.histories_mut(group)
                    .for_each(|history| history.host_stopped(node, how, now.at));
            }
        }
    }

    /// Updates the histories of the clients of `group`. Returns the cohorts whose outage has begun or ended.
    fn update_cohorts(
        &mut self,
        group: GroupId,
        event: HostEventKind,
        node: NodeId,
        now: &ClusterStateView,
    ) -> Vec<usize> {
        let histories = &mut self.by_cohort[usize::from(group.0)];
        for new in &now.site.access.cohorts(group)[histories.len()..] {
            histories.push(histories[new.parent].copy_for(histories.len()));
        }
        let mut changed = Vec::new();
        for (index, history) in histories.iter_mut().enumerate() {
            let was_out = history.open_outage().is_some();
            history.update(event, node, &self.membership, now);
            if history.open_outage().is_some() != was_out {
                changed.push(index);
            }
        }
        // A stall does not show which site is lost, because both still believe that they have quorum.
        let is_any_served = histories.iter().any(|history| {
            matches!(history.state(), GroupState::Serving(_) | GroupState::Stalled(_))
        });
        for history in histories {
            history.assign_blame(is_any_served, now);
        }
        changed
    }

    /// Adds to the timeline that the `changed` cohorts have lost or regained `group`.
    fn note_clients(
        &self,
        group: GroupId,
        changed: &[usize],
        now: &ClusterStateView,
        run: &mut Recording<'_>,
    ) {
        let access = &now.site.access;
        let mut by_change = SortedMap::<_, Vec<usize>>::new();
        for &index in changed {
            let outage =
                self.by_cohort(group)[index].outages.last().expect("it has begun or ended");
            let change = match outage.served_after {
                Some(node) => ("serves", node),
                None => ("no longer serves", outage.served_before.unwrap_or(outage.node)),
            };
            by_change
                .entry(change)
                .or_default()
                .extend(access.cohorts(group)[index].clients.iter());
        }
        for ((verb, node), clients) in by_change {
            let client_set = access.client_set(group);
            let who = if clients.len() == client_set.clients.len() {
                "its clients".into()
            } else {
                abbreviate_list(client_set.names(&clients, now.scenario))
            };
            let name = &now.plan.config.groups[usize::from(group.0)].name;
            run.note_about(now.plan.host(node), format!("{name} {verb} {who}"), &[name]);
        }
    }
}

/// Returns `true` if `event` may change the state of any group.
fn concerns_all_groups(event: HostEventKind) -> bool {
    // After a reload, resources may have been deleted, created or moved between groups.
    matches!(event.protocol_event(), Some(Down(_) | Observed(ClusterObservation::Reloaded(None))))
        || matches!(event, HostEventKind::Down(_))
        || is_silent_change(&event)
        || event.protocol_event::<BootAborted>().is_some()
}

/// Returns `true` if a running cluster service may begin or cease to take requests with `event`.
fn changes_availability(event: HostEventKind) -> bool {
    matches!(event.protocol_event(), Some(Observed(ClusterObservation::Joined)))
        || event.protocol_event::<Hung>().is_some()
}

/// Returns the group or resource that the [`timeline_entry`] of `event` is about, if any.
fn timeline_subject(event: HostEventKind, now: &ClusterStateView) -> Option<String> {
    match *event.protocol_event()? {
        Observed(ClusterObservation::GroupTaken(group)) => {
            Some(now.plan.config.groups.get(usize::from(group.0))?.name.clone())
        }
        Observed(
            ClusterObservation::Resource { resource, .. }
            | ClusterObservation::GaveUp { resource, .. },
        )
        | Replica { resource, .. }
        | ResourceError { resource, .. } => Some(name_of(resource, now.site, now.world)),
        _ => None,
    }
}

/// Returns the line that the timeline shows for `event`, if any.
fn timeline_entry(event: HostEventKind, now: &ClusterStateView) -> Option<String> {
    let name = |id| name_of(id, now.site, now.world);
    Some(match (event, event.protocol_event()) {
        (_, Some(&Down(ExitReason::Halted(why)))) => {
            format!("cluster service halts: {}", describe_halt(why))
        }
        (_, Some(Down(ExitReason::HangTimedOut))) if now.plan.config.profile.hang_stops_host() => {
            "stops with bug check 0x9E, because its cluster service hangs".into()
        }
        (_, Some(Down(ExitReason::HangTimedOut))) => "ends its hung cluster service".into(),
        (_, Some(&Replica { resource, event: ReplicaEvent::State { node, state } })) => format!(
            "the replica of {} on {} is {}",
            name(resource),
            now.node(node),
            keyword_of(state)
        ),
        (_, Some(&Replica { resource, event: ReplicaEvent::Stalled { node, waited } }))
            if !waited.is_zero() =>
        {
            format!("the commits of {} have waited {waited} for {}", name(resource), now.node(node))
        }
        (_, Some(SqlServer(SqlServerChange::Stopped))) => "SQL Server stops".into(),
        (_, Some(&ResourceError { resource, error: codes::LEASE_EXPIRED })) => {
            format!("the lease of {} has expired", name(resource))
        }
        (_, Some(&ResourceError { resource, error: codes::TIMEOUT })) => {
            format!("the health check of {} has timed out", name(resource))
        }
        (HostEventKind::VolumeChecked { status }, _) => {
            format!("checks a volume: chkdsk exits with status {status}")
        }
        (HostEventKind::Violated(BusViolation::TwoWriters { disk, nodes: [last, _] }), _) => {
            describe_overwrite(disk, now.node(NodeId(last.0 + 1)))
        }
        (_, Some(&Observed(observation))) => match observation {
            ClusterObservation::Formed => "forms the cluster".into(),
            ClusterObservation::Joined => "joins the cluster".into(),
            ClusterObservation::VotesCounted { nodes, weights } => {
                format!("counts {}", describe_count(nodes, weights, &|node| now.node(node)))
            }
            ClusterObservation::VotesAssigned { weights, rule } => {
                format!("the cluster has {}", describe_votes(weights, rule, &|node| now.node(node)))
            }
            ClusterObservation::FormingFailed(why) => {
                format!("cannot form the cluster: {}", describe_halt(why))
            }
            ClusterObservation::QuorumForced => {
                "forces quorum, with a time stamp as its epoch".into()
            }
            ClusterObservation::NotDrained(group) => format!(
                "keeps {} although it is drained: no other node can take the group",
                now.plan.config.groups.get(usize::from(group.0))?.name
            ),
            ClusterObservation::Quarantined(node) => format!(
                "quarantines {} for {}",
                now.node(node),
                now.plan.config.profile.quarantine_duration
            ),
            ClusterObservation::ArbitrationEnded { won } => {
                format!("{} the quorum arbitration", if won { "wins" } else { "loses" })
            }
            ClusterObservation::GroupTaken(group) => {
                format!("owns {}", now.plan.config.groups.get(usize::from(group.0))?.name)
            }
            ClusterObservation::Resource { resource, state: ResourceState::Failed } => {
                format!("{} has failed", name(resource))
            }
            ClusterObservation::GaveUp { resource, why } => {
                format!("stops restarting {}: {}", name(resource), describe_give_up(why))
            }
            _ => return None,
        },
        _ => return None,
    })
}
