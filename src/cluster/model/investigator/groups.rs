//! Explains an outage of a group: what began it, and which phase of the recovery took the time.

use super::case::Case;
use super::history::{NodeEvent, NodeEventKind, Outage};
use crate::model::ClusterProtocolEvent::Up;
use crate::model::current::{resource, service};
use crate::{
    ClusterObservation, Failback, GiveUpReason, GroupId, Inaction, NodeId, ResourceId,
    ResourceKind, ResourceState,
};
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::amounts;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};

/// A part of an outage. The phases of different resources may overlap.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    NoCluster,
    Detection,
    Regroup,
    Arbitration,
    Resource(ResourceId, ResourceState),
    /// The owner does not start the group. The field is the index of that decision in the history.
    Declined(usize),
}

/// The time that an outage spent in one phase.
#[derive(Copy, Clone)]
struct Spent {
    time: SimDuration,
    /// The node on which the phase last took place.
    node: NodeId,
    is_ongoing: bool,
}

impl Case<'_, '_> {
    /// Explains why a group is not online now. If `focus` is given, only that resource and its
    /// dependencies matter.
    pub(super) fn group_offline(
        &mut self,
        group: GroupId,
        focus: Option<ResourceId>,
    ) -> Option<()> {
        let outage = self.history.outages(group).next_back()?;
        let given = self.history.events().rfind(|it| it.is(ClusterObservation::GroupGiven(group)));
        if outage.from() == self.now || given.is_some_and(|it| it.at == self.now) {
            return self.trigger(outage);
        }
        if let Some(owner) = self.site.owner(group) {
            let (name, what) = (self.name(owner), self.group_name(group));
            if self.is_on(owner) && self.unavailable(owner).is_some() {
                return Some(());
            }
            self.passed(owner, "cluster.group-owned", format!("{name} owns {what}"));
            if service(self.plan.host(owner), self.world)?.resources_of(group).next().is_none() {
                let summary = format!("The cluster counts {what} as offline: it has no resources.");
                return self.report(owner, Setting, "cluster.empty-group", summary, []);
            }
        }
        self.outage(outage, focus)
    }

    /// Explains why an outage began.
    pub(super) fn trigger(&mut self, outage: Outage) -> Option<()> {
        let (group, Some(start)) = (outage.group, outage.start) else {
            return self.missing_members(&[]);
        };
        let (name, what, at) = (self.name(start.node), self.group_name(group), start.at);
        let instant = self.history.on(start.node).filter(|it| it.at == at);
        let own = instant.clone().filter(|it| it.group == Some(group));
        if let Some(departure) = instant.clone().find(|it| it.is_departure()) {
            self.departure(departure)
        } else if let Some(failure) = own.clone().find(|it| it.failed().is_some()) {
            self.failure(failure)
        } else if let Some(decision) = own.clone().find(|it| it.declined().is_some()) {
            self.inaction(decision)
        } else if let Some(step) = self.move_that_began(outage) {
            let summary = format!("A step moved {what} away from {name} at {}.", step.at);
            self.event(start.node, "cluster.moved", summary)
        } else if !self.is_on(start.node) {
            self.unavailable(start.node)
        } else {
            let config = self.group(group);
            let mut preferred = config.preferred_owners.iter().take_while(|&&it| it != start.node);
            let to = self.name(*preferred.find(|&&node| self.is_on(node))?);
            let policy = match config.failback {
                Failback::Prevent => return None,
                Failback::Immediate => "immediate".to_string(),
                Failback::Window { start, end } => format!("{start:02}:00-{end:02}:00"),
            };
            let summary = format!(
                "{name} took {what} offline at {at} to fail it back to {to} (`failback` is \
                 {policy})."
            );
            let suspect = self.group_key(group, "failback", policy, "never");
            self.report(start.node, Setting, "cluster.failed-back", summary, [suspect])
        }
    }

    /// Explains why an outage lasted as long as it did.
    pub(super) fn outage(&mut self, outage: Outage, focus: Option<ResourceId>) -> Option<()> {
        let (group, history) = (outage.group, self.history);
        let needed = focus.map(|id| self.plan.dependency_closure(id));
        let matters = |id| needed.as_ref().is_none_or(|all| all.contains(&id));
        let during = history.events().filter(|&it| outage.contains(it));
        let own = during.clone().filter(|it| it.group == Some(group));
        if outage.end.is_none() && !self.plan.config.node_ids().any(|node| self.is_member(node)) {
            return self.missing_members(&[]);
        }

        // A resource that cannot start, or that the cluster has given up on, outweighs any delay.
        if let Some(failure) = own.clone().rfind(|it| it.failed().is_some_and(matters)) {
            let id = failure.failed()?;
            let gave_up = own.clone().rev().find_map(|it| match it.kind.observed()? {
                ClusterObservation::GaveUp { resource, why } if resource == id => Some((it, why)),
                _ => None,
            });
            if self.started_at(failure).is_some() {
                let found = self.failure(failure);
                // The restart policy matters only if another node might have fared better.
                let policy = gave_up.filter(|(_, why)| {
                    matches!(why, GiveUpReason::NeverRestarted | GiveUpReason::Restarts { .. })
                });
                return policy.and_then(|(event, why)| self.gave_up(event, id, why)).or(found);
            }
            if let Some((event, why)) = gave_up {
                return self.gave_up(event, id, why);
            }
        }

        let phases = self.phases(outage, &matters);

        let longest = phases.iter().max_by_key(|(phase, it)| {
            (matches!(phase, Phase::Declined(_)) && it.is_ongoing, it.time)
        });
        let (&longest, &spent) = longest?;
        let node = spent.node;
        // The arbitration phase lasts until a node takes the group. If most of the phase came
        // after the arbitration was won, the arbitration timers are not the cause.
        if let (Phase::Arbitration, Some(start)) = (longest, outage.start) {
            let won = ClusterObservation::ArbitrationEnded { won: true };
            let win = history.on(node).rfind(|it| outage.contains(*it) && it.is(won));
            if win.is_some_and(|it| it.at.since(start.at) * 2 < spent.time) {
                return None;
            }
        }
        // The timing of the recovery is irrelevant if the owner does not start the group at all.
        let is_declined = matches!(longest, Phase::Declined(_));
        for (&phase, &spent) in &phases {
            if phase != longest && !spent.time.is_zero() && !is_declined {
                let code = match phase {
                    Phase::NoCluster => "cluster.formed",
                    Phase::Detection => "cluster.failure-detected",
                    Phase::Regroup => "cluster.regrouped",
                    Phase::Arbitration => "cluster.quorum-arbitrated",
                    Phase::Declined(_) => "cluster.group-kept-offline",
                    Phase::Resource(_, ResourceState::OnlinePending) => "cluster.resource-started",
                    Phase::Resource(_, ResourceState::OfflinePending) => "cluster.resource-stopped",
                    Phase::Resource(..) => "cluster.resource-restarted",
                };
                self.passed(spent.node, code, self.describe_phase(phase, spent));
            }
        }
        let effect = self.describe_phase(longest, spent);
        let profile = &self.plan.config.profile;
        match longest {
            Phase::NoCluster => {
                let mut earlier =
                    history.on(node).filter(|it| outage.end.is_none_or(|end| it.at <= end.at));
                let booted = earlier.rfind(|it| it.kind == NodeEventKind::Booted)?;
                let mut departures =
                    during.clone().filter(|it| it.is_departure() && !it.has_member);
                match departures.next_back() {
                    Some(departure) => self.departure(departure),
                    None => {
                        let started =
                            history.on(node).rfind(|it| it.kind == NodeEventKind::Service(Up));
                        self.late_start(node, booted.at, started.map(|it| it.at))
                    }
                }
            }
            Phase::Detection => self.slow_detection(node, &effect),
            Phase::Arbitration => self.slow_arbitration(node, &effect),
            Phase::Regroup => {
                let (tick, stage) = (profile.regroup_tick, profile.regroup_stage_timeout);
                let summary = format!(
                    "{effect}: `regroup_tick` is {tick}, and `regroup_stage_timeout` is {stage}."
                );
                let tick = self.timer("regroup_tick", tick, "100ms");
                let stage = self.timer("regroup_stage_timeout", stage, "1s");
                self.report(node, Timer, "cluster.slow-regroup", summary, [tick, stage])
            }
            Phase::Declined(index) => self.inaction(history.events().nth(index)?),
            Phase::Resource(id, state) => self.slow_resource(id, state, node, effect),
        }
    }

    /// Divides an outage into phases.
    fn phases(
        &self,
        outage: Outage,
        matters: &dyn Fn(ResourceId) -> bool,
    ) -> SortedMap<Phase, Spent> {
        use ClusterObservation::{ArbitrationBegan, Formed, GroupGiven, GroupTaken, RegroupBegan};
        let mut phases = SortedMap::<Phase, Spent>::new();
        let mut open = Vec::from_iter(outage.start.is_none().then_some((
            Phase::NoCluster,
            SimTime::ZERO,
            NodeId(1),
        )));
        let mut owner = outage.start.map(|start| start.node);
        for event in self.history.events().filter(|&it| outage.contains(it)) {
            let is_own = event.group == Some(outage.group);
            let is_in = |phase| open.iter().any(|it| it.0 == phase);
            let mut only = None;
            let next = match event.kind.observed() {
                _ if event.is_departure() && !event.has_member => Some(Phase::NoCluster),
                // The first departure of the owner has already been detected.
                _ if event.is_departure()
                    && owner == Some(event.node)
                    && is_in(Phase::Arbitration) =>
                {
                    continue;
                }
                _ if event.is_departure() && owner == Some(event.node) => Some(Phase::Detection),
                Some(RegroupBegan) if is_in(Phase::Detection) => Some(Phase::Regroup),
                Some(ArbitrationBegan { .. }) if is_in(Phase::Regroup) => Some(Phase::Arbitration),
                Some(Formed) => None,
                Some(GroupTaken(_) | GroupGiven(_)) if is_own => {
                    owner = event.is(GroupTaken(outage.group)).then_some(event.node);
                    None
                }
                _ if is_own => match (event.state(), event.declined()) {
                    (Some((id, state)), _) if matters(id) => {
                        only = Some((id, state));
                        let is_settled =
                            matches!(state, ResourceState::Online | ResourceState::Offline);
                        (!is_settled).then_some(Phase::Resource(id, state))
                    }
                    (_, Some(Inaction::SetOffline(id))) if !matters(id) => continue,
                    (_, Some(Inaction::NotPossibleOwner(_) | Inaction::SetOffline(_))) => {
                        Some(Phase::Declined(event.index))
                    }
                    _ => continue,
                },
                _ => continue,
            };
            // A resource's change of state ends only its own phase, and a decision not to start it.
            let ends = |&mut (phase, ..): &mut (Phase, SimTime, NodeId)| match (only, phase) {
                (Some((id, _)), Phase::Resource(other, _)) => id == other,
                (Some(change), Phase::Declined(index)) => {
                    let decision = self.history.events().nth(index).and_then(NodeEvent::declined);
                    decision == Some(Inaction::SetOffline(change.0))
                        && change.1 == ResourceState::OnlinePending
                }
                _ => true,
            };
            for (phase, since, node) in open.extract_if(.., ends) {
                let total = phases.get(&phase).map_or(SimDuration::ZERO, |it| it.time);
                let node = if phase == Phase::NoCluster { event.node } else { node };
                phases.insert(
                    phase,
                    Spent { time: total + event.at.since(since), node, is_ongoing: false },
                );
            }
            open.extend(next.map(|phase| (phase, event.at, event.node)));
        }
        if outage.end.is_some() {
            return phases;
        }
        for (phase, since, node) in open {
            let total = phases.get(&phase).map_or(SimDuration::ZERO, |it| it.time);
            phases.insert(
                phase,
                Spent { time: total + self.now.since(since), node, is_ongoing: true },
            );
        }
        // An expectation can fail before the slowest phase has run its course, or even begun.
        let mut members = self.plan.config.node_ids().filter(|&node| self.is_member(node));
        let Some(node) = self.site.owner(outage.group).or_else(|| members.next()) else {
            return phases;
        };
        for (id, config) in
            self.resources().filter(|&(id, it)| it.group == outage.group && matters(id))
        {
            let expected = match config.kind {
                ResourceKind::PhysicalDisk { disk, .. } => {
                    let signature = self.site.spec().signature(disk);
                    let is_dirty = signature
                        .is_some_and(|it| self.site.bus(self.world).needs_check(it, self.now));
                    self.plan.disks[usize::from(disk.0)].chkdsk.filter(|_| is_dirty)
                }
                _ => self.program(id, node).map(|program| program.starts_in.0),
            };
            if let Some(expected) = expected.filter(|_| self.state(id) != ResourceState::Online) {
                let phase = Phase::Resource(id, ResourceState::OnlinePending);
                if phases.get(&phase).is_none_or(|it| it.time < expected) {
                    phases.insert(phase, Spent { time: expected, node, is_ongoing: false });
                }
            }
        }
        phases
    }

    fn describe_phase(&self, phase: Phase, Spent { time, node, is_ongoing }: Spent) -> String {
        let name = self.name(node);
        let time = if is_ongoing { format!("at least {time}") } else { time.to_string() };
        match phase {
            Phase::NoCluster => format!("The cluster has no member for {time}"),
            Phase::Detection => format!("The failure of {name} goes undetected for {time}"),
            Phase::Regroup => format!("The regroup takes {time}"),
            Phase::Arbitration => format!("The quorum arbitration takes {time}"),
            Phase::Declined(_) => format!("{name} keeps the group offline for {time}"),
            Phase::Resource(id, state) => {
                let purpose = match state {
                    ResourceState::OnlinePending => "to come online",
                    ResourceState::OfflinePending => "to go offline",
                    _ => "to be restarted",
                };
                format!("{} takes {time} {purpose} on {name}", self.resource_name(id))
            }
        }
    }

    /// Explains why a resource stayed in `state` for long.
    fn slow_resource(
        &mut self,
        id: ResourceId,
        state: ResourceState,
        node: NodeId,
        effect: String,
    ) -> Option<()> {
        let kind = &resource(id, self.site, self.world)?.kind;
        let (code, reason, suspects) = match (state, self.program(id, node), kind) {
            (ResourceState::Failed, ..) => {
                let delay = self.plan.config.profile.restart_delay;
                let suspect = self.timer("restart_delay", delay, "500ms");
                ("cluster.restart-delay", format!(": `restart_delay` is {delay}"), vec![suspect])
            }
            (_, Some(program), _) => {
                let (code, key, takes) = match state {
                    ResourceState::OnlinePending => {
                        ("cluster.slow-start", "starts_in", program.starts_in)
                    }
                    _ => ("cluster.slow-stop", "stops_in", program.stops_in),
                };
                let reason = format!(
                    ": `{key}` of the service {} is {}",
                    program.name,
                    amounts::between(takes)
                );
                (
                    code,
                    reason,
                    vec![self.program_key(node, program, key, takes.1.to_exact_string(), "1s")],
                )
            }
            (ResourceState::OnlinePending, _, ResourceKind::PhysicalDisk { .. }) => {
                let phase = self.history.on(node).rfind(|it| it.state() == Some((id, state)))?;
                let wait = self.plan.config.profile.data_disk_wait;
                match phase.needs_check {
                    true => {
                        let skip = self.resource_key(id, "skip_chkdsk", false, true);
                        let reason = ": its volume is dirty, so chkdsk runs first".to_string();
                        ("cluster.chkdsk", reason, Vec::from_iter(skip))
                    }
                    false => {
                        let reason = format!(
                            ": the node reserves and mounts the disk (`data_disk_wait` is {wait})"
                        );
                        (
                            "cluster.slow-disk",
                            reason,
                            vec![self.timer("data_disk_wait", wait, "1s")],
                        )
                    }
                }
            }
            _ => ("cluster.slow-resource", String::new(), Vec::new()),
        };
        self.report(node, Timer, code, format!("{effect}{reason}."), suspects)
    }
}
