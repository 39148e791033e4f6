//! Explains an outage of a group: what began it, which resource failed and why, and which phase of
//! the recovery took the time.

use super::case::Case;
use super::history::{NodeEvent, NodeEventKind, Outage, REQUEST_TIME};
use crate::model::ClusterProtocolEvent::{ResourceError, Up};
use crate::model::current::{resource, service};
use crate::model::oracle::describe_give_up;
use crate::model::questions::FailsResource;
use crate::{
    ClusterObservation, Failback, GiveUpReason, GroupId, Inaction, NodeId, ResourceId,
    ResourceKind, ResourceState,
};
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_netbios::nameserver::model::operations::NetbiosHostExt;
use winstorm_netbios::nbt::NameState;
use winstorm_scenario::actions::FailedService;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};
use winstorm_scenario::{amounts, host_name_at};

/// The event that reports the death of a resource monitor.
const MONITOR_DIED: u16 = 1146;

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
            self.passed(owner, format!("{name} owns {what}"));
            if service(self.plan.host(owner).id(), self.world)?.resources_of(group).next().is_none()
            {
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
            let to = self.name(*preferred.find(|&&node| self.is_member(node))?);
            let policy = match config.failback {
                Failback::Prevent => return None,
                Failback::Immediate => "immediate".to_string(),
                Failback::Window { start, end } => format!("{start:02}:00-{end:02}:00"),
            };
            let summary = format!(
                "{name} took {what} offline at {at} to fail it back to {to} (`failback` is {policy})."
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
        let is_blocked =
            |phase: &Phase| matches!(phase, Phase::Declined(_)) && outage.end.is_none();
        let longest = phases.iter().max_by_key(|(phase, it)| (is_blocked(phase) && it.2, it.0));
        let (&longest, &(time, node, _)) = longest?;
        for (&phase, &(time, node, _)) in &phases {
            if phase != longest && !time.is_zero() {
                self.passed(node, self.describe_phase(phase, node, time));
            }
        }
        let effect = self.describe_phase(longest, node, time);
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

    /// Returns the length of each phase of an outage, the node on which the phase last took place,
    /// and whether it is still going on.
    fn phases(
        &self,
        outage: Outage,
        matters: &dyn Fn(ResourceId) -> bool,
    ) -> SortedMap<Phase, (SimDuration, NodeId, bool)> {
        use ClusterObservation::{ArbitrationBegan, Formed, GroupGiven, GroupTaken, RegroupBegan};
        let mut phases = SortedMap::<Phase, (SimDuration, NodeId, bool)>::new();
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
                let total = phases.get(&phase).map_or(SimDuration::ZERO, |it| it.0);
                let node = if phase == Phase::NoCluster { event.node } else { node };
                phases.insert(phase, (total + event.at.since(since), node, false));
            }
            open.extend(next.map(|phase| (phase, event.at, event.node)));
        }
        if outage.end.is_some() {
            return phases;
        }
        for (phase, since, node) in open {
            let total = phases.get(&phase).map_or(SimDuration::ZERO, |it| it.0);
            phases.insert(phase, (total + self.now.since(since), node, true));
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
                let time = &mut phases.entry(phase).or_insert((expected, node, false)).0;
                *time = expected.max(*time);
            }
        }
        phases
    }

    fn describe_phase(&self, phase: Phase, node: NodeId, time: SimDuration) -> String {
        let name = self.name(node);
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

    /// Returns the time at which a resource began to start, if `failure` ended that start.
    fn started_at(&self, failure: NodeEvent) -> Option<SimTime> {
        let id = failure.failed()?;
        let earlier =
            self.history.on(failure.node).rev().skip_while(|it| it.index >= failure.index);
        let mut states =
            earlier.filter_map(|it| Some((it.at, it.state().filter(|it| it.0 == id)?.1)));
        states.next().filter(|it| it.1 == ResourceState::OnlinePending).map(|it| it.0)
    }

    /// Explains the failure of a resource.
    pub(super) fn failure(&mut self, event: NodeEvent) -> Option<()> {
        let (NodeEvent { node, at, .. }, id, plan) =
            (event, event.failed()?, self.inquiry.view.plan);
        let (config, started) = (resource(id, self.site, self.world)?, self.started_at(event));
        let error = self.history.on(node).filter(|it| it.at == at).find_map(|it| match it.kind {
            NodeEventKind::Service(ResourceError { resource, error }) if resource == id => {
                Some(error)
            }
            _ => None,
        });
        let failed = format!("{} failed on {} at {at}", config.name, self.name(node));
        let timeout = config.pending_timeout.unwrap_or(self.plan.config.profile.pending_timeout);
        let forced = plan.steps.iter().find(|step| {
            step.at <= at
                && at.since(step.at) <= REQUEST_TIME
                && step
                    .action
                    .facts
                    .of()
                    .any(|it: &FailsResource| (it.0, it.1) == (self.cluster, id))
        });
        let (code, reason) = match (&config.kind, error) {
            _ if forced.is_some() && started.is_none() => {
                ("cluster.forced-failure", "a step forced it to fail".into())
            }
            _ if self.history.logged_with(event, &[MONITOR_DIED]) => {
                ("cluster.monitor-died", "its resource monitor crashed".into())
            }
            (ResourceKind::PhysicalDisk { conditional_mount, .. }, _) => match event.defect {
                Some(defect) => {
                    ("cluster.disk-failed", format!("the disk {}", defect.description()))
                }
                None if *conditional_mount && started.is_some() => {
                    let summary = format!(
                        "{failed}: its volume is not clean, and `conditional_mount` is true."
                    );
                    let suspect = self.resource_key(id, "conditional_mount", true, false);
                    return self.report(node, Setting, "cluster.mount-refused", summary, suspect);
                }
                None => {
                    ("cluster.disk-lost", "the node could not reserve or mount the disk".into())
                }
            },
            (_, None) if started.is_some_and(|started| at.since(started) >= timeout) => {
                let program = self.program(id, node);
                let takes = program.map_or(String::new(), |it| {
                    format!(
                        ", and the service {} takes {} to start",
                        it.name,
                        amounts::between(it.starts_in)
                    )
                });
                let summary = format!(
                    "{failed}: it must come online within {timeout} (`pending_timeout`){takes}."
                );
                let enough =
                    (timeout + program.map_or(timeout, |it| it.starts_in.1)).to_exact_string();
                let timeout =
                    self.policy(id, "pending_timeout", timeout.to_exact_string(), &enough);
                let start = program.map(|it| {
                    self.program_key(node, it, "starts_in", it.starts_in.1.to_exact_string(), "1s")
                });
                return self.report(
                    node,
                    Setting,
                    "cluster.pending-timeout",
                    summary,
                    [timeout].into_iter().chain(start),
                );
            }
            (&ResourceKind::IpAddress { address, .. }, Some(5057)) => {
                let holder = self
                    .world
                    .net
                    .interface_at(address)
                    .map(|_| host_name_at(plan, self.world, address));
                let holder = holder.unwrap_or_else(|| "another host".into());
                (
                    "cluster.address-in-use",
                    format!("{holder} has its address {address} (error 5057)"),
                )
            }
            (ResourceKind::IpAddress { .. }, Some(1450)) => (
                "cluster.too-many-addresses",
                "the node already has 64 addresses with NetBIOS enabled (Q248605)".into(),
            ),
            (ResourceKind::IpAddress { network, .. }, _) => {
                let network = &self.plan.config.networks[usize::from(network.0)].name;
                let is = if error == Some(5054) {
                    "no longer has its configured address"
                } else {
                    "is disconnected"
                };
                ("cluster.adapter-down", format!("the node's adapter on network {network} {is}"))
            }
            (ResourceKind::NetworkName { name }, None | Some(52)) => {
                let holder = plan.host_refs().find(|host| {
                    let mut names = self
                        .world
                        .host(host.id())
                        .nbt()
                        .into_iter()
                        .flat_map(|it| it.owned_names());
                    names.any(|it| {
                        it.name.text() == *name && matches!(it.state, NameState::Registered { .. })
                    })
                });
                let holder = holder
                    .map_or("another host or a static WINS mapping", |host| plan.name_of(host));
                ("cluster.name-in-use", format!("{holder} holds the name {name} (error 52)"))
            }
            (ResourceKind::FileShare { path, .. }, Some(3)) => {
                let reason = format!(
                    "the disk of {path} is not online on the node; `depends_on` must include the disk"
                );
                ("cluster.share-without-disk", reason)
            }
            (_, Some(126)) => {
                ("cluster.dll-missing", "the node cannot find its resource DLL (Q176522)".into())
            }
            (_, Some(5007)) => (
                "cluster.missing-dependency",
                "a disk, address or name that it needs is not online".into(),
            ),
            _ => {
                let (host, service) = (self.plan.host(node), self.program(id, node)?.name.clone());
                return self
                    .inquiry
                    .ask(&FailedService { host, service, at_start: started.is_some() })
                    .map(drop);
            }
        };
        self.event(node, code, format!("{failed}: {reason}."))
    }

    /// Explains why a node stopped restarting the resource `id`.
    fn gave_up(&mut self, event: NodeEvent, id: ResourceId, why: GiveUpReason) -> Option<()> {
        let (NodeEvent { node, at, .. }, group) = (event, event.group?);
        let restart = |value| self.resource_key(id, "restart", value, "affect-group");
        let (code, detail, suspect) = match why {
            GiveUpReason::NeverRestarted => {
                ("cluster.never-restarted", " (`restart` is never)", restart("never"))
            }
            GiveUpReason::Restarts { .. } => (
                "cluster.group-not-affected",
                ", and it never moves its group (`restart` is alone)",
                restart("alone"),
            ),
            GiveUpReason::Failovers { allowed, .. } => (
                "cluster.failover-threshold",
                "",
                Some(self.group_key(group, "failover_threshold", allowed, 1000)),
            ),
            GiveUpReason::NoRoom => {
                let most = self.plan.config.profile.resources_max;
                (
                    "cluster.too-many-resources",
                    "",
                    Some(self.parameter("resources_max", most, "65535")),
                )
            }
            GiveUpReason::NoOtherNode => {
                let mut others = self.plan.config.node_ids().filter(|&other| other != node);
                if others.any(|other| self.cannot_take(group, other).is_some()) {
                    return Some(());
                }
                ("cluster.no-other-node", "", None)
            }
        };
        let (name, resource, why) =
            (self.name(node), self.resource_name(id), describe_give_up(why));
        let summary = format!("{name} left {resource} failed at {at}: {why}{detail}.");
        self.report(node, Setting, code, summary, suspect)
    }
}
