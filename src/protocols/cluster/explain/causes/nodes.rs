//! Explains why a node is not a member.
//!
//! [`Case::unavailable`] starts from a node's current state, and [`Case::departure`] from the event
//! by which the node left. Both try explanations in turn, and several may fit the same node. An
//! explanation that returns [`Reported`] has added a cause to the inquiry and usually ends the
//! search, so a new explanation must go before any more general one.

use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind, Readiness, describe_halt};
use crate::host::current;
use crate::host::events::ClusterProtocolEvent::{StopRequested, Up};
use crate::host::events::{ENDED_WITH_ERROR, ExitReason};
use crate::host::service::SERVICE;
use crate::keys::grammar::ClusterKeys;
use crate::machines::config::NetworkRole;
use crate::machines::io::{ClusterObservation, HaltReason};
use crate::machines::node::PORT;
use crate::machines::profile::ClusterProfile;
use crate::machines::votes::{Partition, Verdict};
use crate::machines::wire::{NodeId, NodeSet, SHARE_PORT};
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::quoted_key;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::{
    CrashedService, HostStopped, HostUnavailable, Port, Suspect, Unreachable, amounts,
};
use winstorm_sim::StopKind;
use winstorm_sim::shared::DiskDefect;

/// The events that report a damaged or missing quorum log or cluster database.
const DAMAGED_FILES: [u16; 5] = [1015, 1016, 1019, CLUSDB_UNREADABLE, 1148];
/// The event that reports that a node cannot read its own copy of the database.
const CLUSDB_UNREADABLE: u16 = 1057;

/// The event that reports a join that was denied access.
const JOIN_DENIED: u16 = 1079;
/// How long before a halt the network is examined. This covers the failure detection, the regroup
/// and the arbitration with the default timers.
const BEFORE_HALT: SimDuration = SimDuration::from_secs(30);

/// The most absent voters whose departures are listed as causes.
const DEPARTURES_MAX: usize = 4;

/// A network that could have kept the nodes in contact if its role allowed heartbeats.
struct SpareNetwork {
    role: Suspect,
    /// A sentence that ends in a space, to be put before the summary of a cause.
    explanation: String,
}

impl Case<'_, '_> {
    /// Explains why some of `nodes`, or of all nodes if it is empty, are not members.
    pub(super) fn missing_members(&mut self, nodes: &[NodeId]) -> Option<Reported> {
        let wanted =
            self.plan.config.node_ids().filter(|node| nodes.is_empty() || nodes.contains(node));
        let missing = Vec::from_iter(wanted.filter(|&node| !self.is_member(node)));
        // A node that runs and still is no member says more than one that is switched off, and one
        // whose service has halted says more than one that is still starting.
        let mut running = missing.iter().copied().filter(|&node| self.is_on(node));
        let halted = running.clone().find(|&node| self.has_halted(node));
        if let Some(node) = halted.or(running.next()) {
            let reported = self.unavailable(node);
            // The nodes take turns at the witness, so it may be another that has reported its failure.
            let no_witness = ClusterObservation::FormingFailed(HaltReason::WitnessUnavailable);
            if let Some(attempt) = self.history.events().rfind(|event| event.is(no_witness))
                && attempt.node != node
                && !self.has_member()
                && !self.has_formed_since(attempt)
            {
                self.not_formed(attempt);
            }
            let other = self.voter_without_database().filter(|&other| other != node);
            return other.and_then(|other| self.unavailable(other)).or(reported);
        }

        // None of the missing nodes runs, so each gets a cause of its own.
        let mut reported = None;
        for node in missing.into_iter().rev() {
            reported = self.unavailable(node).or(reported);
        }
        reported
    }

    /// Returns a node that has lost its database, if the others may be waiting for its vote.
    fn voter_without_database(&self) -> Option<NodeId> {
        if self.has_member() {
            return None;
        }
        self.plan.config.node_ids().find(|&node| {
            let start = self.last_start_or_stop(node, self.now);
            start.is_some_and(|event| self.starts_without_database(event))
        })
    }

    /// Returns `true` if the cluster service of `node` has halted since the node last booted.
    fn has_halted(&self, node: NodeId) -> bool {
        let events = self.history.on(node).rev();
        let mut since_boot = events.take_while(|event| event.kind != NodeEventKind::Booted);
        since_boot.any(NodeEvent::is_halt)
    }

    /// Explains why a node is not working for the cluster.
    pub(super) fn unavailable(&mut self, node: NodeId) -> Option<Reported> {
        let name = self.name(node);
        let member =
            current::member_service(self.site, self.world).filter(|_| self.now == self.inquiry.at);
        if member.is_some_and(|service| service.evicted().contains(node)) {
            let summary = format!("A step evicted {name}, so it can no longer join the cluster.");
            return self.event(node, "cluster.node-evicted", summary);
        }
        match self.stage(node) {
            Readiness::Down | Readiness::Paused => {
                match self.history.on(node).rfind(|own| own.is_departure()) {
                    Some(event) => self.departure(event),
                    None => {
                        self.inquiry.ask(&HostUnavailable(self.plan.host(node))).map(|_| Reported)
                    }
                }
            }
            Readiness::Exited | Readiness::Booted | Readiness::Joining => {
                self.kept_from_joining(node).or_else(|| self.late_start(node))
            }
            Readiness::Hung => {
                let hang = self.hang(node);
                let summary = format!("Because of a step, {}.", hang.clause);
                self.report(node, Event, hang.code, summary, hang.suspects)
            }
            Readiness::Regrouping | Readiness::Arbitrating(_) | Readiness::Member => None,
        }
    }

    /// Explains why a node whose host is running is not a member, unless it is merely still starting.
    pub(super) fn kept_from_joining(&mut self, node: NodeId) -> Option<Reported> {
        let name = self.name(node);
        let history = self.history;
        if self.stage(node) < Readiness::Joining && self.stopped_by_step(node, self.now).is_some() {
            return Some(Reported);
        }
        if self.is_quarantined(node) {
            return self.quarantined(node);
        }
        if self.arbitration_too_short(node).is_some() {
            return Some(Reported);
        }

        let booted = history.on(node).rfind(|event| event.kind == NodeEventKind::Booted)?;
        let since_boot = history.on(node).filter(|event| event.index > booted.index);
        // An end from before the cluster last ran does not explain why there is no cluster now.
        let is_over = |end: &NodeEvent| {
            self.stage(node) == Readiness::Joining
                && !self.has_member()
                && self.has_formed_since(*end)
        };
        let end = since_boot.clone().rfind(|event| event.ends_service());
        if let Some(event) = end.filter(|end| !is_over(end)) {
            let reported = self.departure(event);
            return self.not_restarted(event).or_else(|| self.kept_out(node)).or(reported);
        }
        let Some(started) =
            since_boot.clone().rfind(|event| event.kind == NodeEventKind::Service(Up))
        else {
            let refusal = NodeEventKind::Logged(ENDED_WITH_ERROR.id);
            let at = since_boot.clone().rfind(|event| event.kind == refusal)?.at;
            let summary = format!(
                "The cluster service on {name} could not start at {at}, because all of the node's \
                 adapters were disconnected (Q171450)."
            );
            return self.event(node, "cluster.no-adapter", summary);
        };
        let obstacle = if self.plan.config.is_failover_cluster() {
            self.kept_out(node)
        } else {
            self.no_majority(node, &format!("{name} cannot form the cluster"))
                .or_else(|| self.halted_voter())
        };
        let since = started.at.max(SimTime(self.now.0.saturating_sub(BEFORE_HALT.0)));
        obstacle.or_else(|| self.isolation(node, since, self.now, "has not joined the cluster"))
    }

    /// Returns `true` if some node has formed the cluster, or has counted a quorum, after `event`.
    pub(super) fn has_formed_since(&self, event: NodeEvent) -> bool {
        use ClusterObservation::{Formed, QuorumAchieved};
        let mut later = self.history.since(event.at).filter(|later| later.at > event.at);
        later.any(|later| matches!(later.kind.observed(), Some(Formed | QuorumAchieved { .. })))
    }

    /// Reports the halt of a voter that has yet to be restarted, if the others have no majority without it.
    fn halted_voter(&mut self) -> Option<Reported> {
        let votes = current::votes(self.site, self.world);
        let started: NodeSet =
            votes.voters.iter().filter(|&voter| self.stage(voter) >= Readiness::Joining).collect();
        if votes.decide(Partition::starting(started)) != Verdict::Stops {
            return None;
        }
        let mut stopped =
            votes.voters.iter().filter(|&voter| self.stage(voter) == Readiness::Exited);
        let end = stopped.find_map(|voter| self.last_start_or_stop(voter, self.now))?;
        self.departure(end)
    }

    /// Returns the time after which Windows restarts the service of `node`, which has ended by the time `at`.
    pub(super) fn restart_delay_after(&self, node: NodeId, at: SimTime) -> Option<SimDuration> {
        match self.history.until(at).on(node).rev().find_map(NodeEvent::exit)? {
            ExitReason::HostStopped => None,
            _ if self.stop_request(node, at).is_some() => None,
            _ => self.site.spec().restarts_after,
        }
    }

    /// Returns the first request to stop the service of `node` between its last start or boot and the time
    /// `at`.
    pub(super) fn stop_request(&self, node: NodeId, at: SimTime) -> Option<NodeEvent> {
        let earlier = self.observed.events().until(at).on(node).rev();
        let is_start = |event: &NodeEvent| {
            matches!(event.kind, NodeEventKind::Service(Up) | NodeEventKind::Booted)
        };
        let since_start = earlier.take_while(|event| !is_start(event));
        since_start.filter(|event| event.kind == NodeEventKind::Service(StopRequested)).last()
    }

    /// Reports that a step has stopped the service of `node` by the time `at`, if that is so.
    fn stopped_by_step(&mut self, node: NodeId, at: SimTime) -> Option<Reported> {
        let request = self.stop_request(node, at)?;
        let summary =
            format!("A step stopped the cluster service on {} at {}.", self.name(node), request.at);
        self.event(node, "cluster.service-stopped", summary)
    }

    /// Reports that `node` has challenged for the quorum disk under timers that never let a
    /// challenger win, if that is so.
    fn arbitration_too_short(&mut self, node: NodeId) -> Option<Reported> {
        let wait = self.plan.config.profile.challenge_wait;
        let limit = self.plan.config.profile.arbitration_max;
        let challenge = ClusterObservation::ArbitrationBegan { challenge: true };
        if wait < limit || !self.history.on(node).any(|event| event.is(challenge)) {
            return None;
        }
        let name = self.name(node);
        let summary = format!(
            "{name} cannot win the quorum disk: it must wait {wait} (`challenge_wait`), but an \
             arbitration ends after {limit} (`arbitration_max`)."
        );
        let suspects = [
            self.timer(ClusterProfile::CHALLENGE_WAIT, wait, "7s"),
            self.timer(ClusterProfile::ARBITRATION_MAX, limit, &(wait * 2).to_exact_string()),
        ];
        self.report(node, Setting, "cluster.arbitration-too-short", summary, suspects)
    }

    /// Reports that Windows leaves a service stopped after the halt `end`, if that is so.
    fn not_restarted(&mut self, end: NodeEvent) -> Option<Reported> {
        let is_stopped = self.stage(end.node) == Readiness::Exited;
        if !end.is_halt() || !is_stopped || self.site.spec().restarts_after.is_some() {
            return None;
        }
        let summary = format!(
            "NT 4.0 does not restart a cluster service that has halted, so {} stays out until \
             an administrator starts the service.",
            self.name(end.node)
        );
        self.event(end.node, "cluster.not-restarted", summary)
    }

    /// Explains why a node that has booted is not a member yet.
    fn late_start(&mut self, node: NodeId) -> Option<Reported> {
        let delay = self.plan.starts_after;
        let wait = self.plan.config.profile.join_wait;
        let booted = self.history.on(node).rfind(|event| event.kind == NodeEventKind::Booted)?.at;
        let summary = format!(
            "{} booted at {booted}. Its cluster service starts {} later (`starts_after`), and \
             searches for a cluster for {wait} (`join_wait`) before it forms one.",
            self.name(node),
            amounts::drawn(delay)
        );
        let mut suspects =
            vec![self.key(ClusterKeys::STARTS_AFTER, delay.high.to_exact_string(), "1s")];
        let join_wait = self.timer(ClusterProfile::JOIN_WAIT, wait, "5s");
        if self.is_set(&join_wait) {
            suspects.push(join_wait);
        }
        self.report(node, Timer, "cluster.service-starting", summary, suspects)
    }

    /// Explains an event by which a node ceased to work for the cluster.
    pub(super) fn departure(&mut self, event: NodeEvent) -> Option<Reported> {
        let NodeEvent { node, at, .. } = event;
        let name = self.name(node);
        match event.exit() {
            Some(ExitReason::Halted(why)) => self.at(at, |case| case.halt(event, why)),
            Some(ExitReason::Stopped) => self.stopped_by_step(node, at),
            Some(ExitReason::Killed) => {
                let summary = format!("A step killed the cluster service on {name} at {at}.");
                self.event(node, "cluster.service-stopped", summary)
            }
            Some(ExitReason::Crashed) => {
                let question = CrashedService::new(self.plan.host(node), SERVICE, (at, at));
                self.inquiry.ask(&question).map(|_| Reported)
            }
            Some(ExitReason::HangTimedOut) => {
                let hang = self.hang(node);
                let summary = format!("Until {at}, {}.", hang.clause);
                self.report(node, Timer, hang.code, summary, hang.suspects)
            }
            Some(ExitReason::HostStopped) | None => self.host_outage(event),
        }
    }

    /// Explains the graceful stop that `began`.
    pub(super) fn graceful_stop(&mut self, began: NodeEvent) -> Option<Reported> {
        let node = began.node;
        if self.stopped_by_step(node, began.at).is_some() {
            return Some(Reported);
        }
        let mut later = self.observed.events().on(node).filter(|event| event.index > began.index);
        // A fault may cut the shutdown short.
        match later.find(|event| matches!(event.kind, NodeEventKind::Stopped(_))) {
            Some(end) if end.kind == NodeEventKind::Stopped(StopKind::ShutDown) => {
                self.departure(end)
            }
            _ => {
                let summary = format!("{} began to shut down at {}.", self.name(node), began.at);
                self.event(node, "cluster.service-stopped", summary)
            }
        }
    }

    /// Explains the stop or pause of a host that `event` reports or precedes.
    fn host_outage(&mut self, event: NodeEvent) -> Option<Reported> {
        let node = event.node;
        let exit = self.history.until(event.at).on(node).rfind(|own| own.ends_service());
        if let Some(exit) = exit
            && exit.at == event.at
            && exit.exit() == Some(ExitReason::HangTimedOut)
        {
            return self.departure(exit);
        }
        let host = self.plan.host(node);
        let later =
            self.inquiry.view.hosts.outages_of(host).take_while(|outage| event.at <= outage.from);
        let Some(outage) = later.last() else {
            let summary = format!("{} is going down at {}.", self.name(node), event.at);
            return self.event(node, "cluster.node-down", summary);
        };
        self.inquiry.ask(&HostStopped(host, outage)).map(|_| Reported)
    }

    /// Explains why the cluster service halted in `event`.
    fn halt(&mut self, event: NodeEvent, why: HaltReason) -> Option<Reported> {
        let NodeEvent { node, at, .. } = event;
        let halted = format!("The cluster service on {} halted at {at}", self.name(node));
        if self.plan.config.is_failover_cluster() {
            return self.member_halted(event, why, &halted);
        }
        // A full disk can still be reserved, and has no say in who is a member.
        let has_lost_contest = matches!(
            why,
            HaltReason::LostQuorum
                | HaltReason::LostArbitration
                | HaltReason::LostRegroup
                | HaltReason::Pruned
                | HaltReason::Poisoned
        );
        if let Some(defect) = event.defect
            && why != HaltReason::Evicted
            && !(defect == DiskDefect::Full && has_lost_contest)
        {
            let summary = format!("{halted}, because the quorum disk {}.", defect.description());
            return self.event(node, "cluster.quorum-disk", summary);
        }
        if self.logged_halt(event, &halted).is_some() || self.no_majority(node, &halted).is_some() {
            return Some(Reported);
        }
        if why == HaltReason::LostReplicas {
            return self.lost_replicas(node, at, &halted);
        }
        let since = SimTime(at.0.saturating_sub(BEFORE_HALT.0));
        let mut outcome = format!("halted its cluster service at {at}");
        if why == HaltReason::LostArbitration {
            outcome += ", because it lost the quorum arbitration";
        }
        if why != HaltReason::Evicted && self.isolation(node, since, at, &outcome).is_some() {
            return Some(Reported);
        }
        self.other_halt(node, why, &halted)
    }

    /// Explains the halt `event` by what its node logged at the same instant. `halted` is a
    /// sentence without a period.
    fn logged_halt(&mut self, event: NodeEvent, halted: &str) -> Option<Reported> {
        let node = event.node;
        let is_abrupt_stop = |earlier: NodeEvent| {
            matches!(earlier.kind, NodeEventKind::Stopped(StopKind::PowerCut | StopKind::Crash))
        };
        // This case comes first, because `DAMAGED_FILES` includes its event.
        if !self.plan.config.profile.database_atomic
            && self.history.logged_with(event, &[CLUSDB_UNREADABLE])
            && self.history.on(node).any(is_abrupt_stop)
        {
            let summary = format!(
                "{halted}, because its copy of the database is damaged. This version overwrites the \
                 file in place, so a crash or power cut can tear it (Q216064)."
            );
            return self.event(node, "cluster.torn-database", summary);
        }
        if self.history.logged_with(event, &DAMAGED_FILES) {
            let summary = format!(
                "{halted}, because the quorum log or the cluster database is damaged or missing."
            );
            let reset = self.key(ClusterKeys::SWITCHES, "[]", r#"["resetquorumlog"]"#);
            return self.report(node, Event, "cluster.damaged-files", summary, [reset]);
        }
        if self.history.logged_with(event, &[JOIN_DENIED]) {
            let summary = format!(
                "{halted}: its join was denied, because a step changed the password of the service \
                 account after the other node had started (Q317232)."
            );
            return self.event(node, "cluster.join-denied", summary);
        }
        None
    }

    /// Reports a halt without a more specific cause, and suspects the timers that the scenario
    /// sets. `halted` is a sentence without a period.
    fn other_halt(&mut self, node: NodeId, why: HaltReason, halted: &str) -> Option<Reported> {
        let profile = &self.plan.config.profile;
        let timers = [
            self.timer(ClusterProfile::RESERVATION_RENEWAL, profile.reservation_renewal, "3s"),
            self.timer(ClusterProfile::CHALLENGE_WAIT, profile.challenge_wait, "7s"),
            self.timer(ClusterProfile::HEARTBEAT, profile.heartbeat, "1200ms"),
            self.parameter(ClusterProfile::NODE_LOST_AFTER, profile.node_lost_after, "6"),
        ];
        let timers = Vec::from_iter(timers.into_iter().filter(|timer| self.is_set(timer)));
        let mut summary = format!("{halted}: {}", describe_halt(why));
        for timer in &timers {
            let key = timer.path.rsplit('.').next().unwrap_or_default();
            summary += &format!("; `{key}` is {}", timer.value);
        }
        self.report(node, Event, "cluster.service-halted", summary + ".", timers)
    }

    /// Reports that too few voters run, if that is so. `outcome` is a sentence without a period.
    fn no_majority(&mut self, node: NodeId, outcome: &str) -> Option<Reported> {
        let votes = current::votes(self.site, self.world);
        // A service that has halted is restarted by Windows, but one that was stopped is not.
        let was_stopped = |voter| {
            let exit = self.history.on(voter).rev().find_map(NodeEvent::exit);
            self.stage(voter) == Readiness::Exited && !matches!(exit, Some(ExitReason::Halted(_)))
        };
        let running: NodeSet =
            votes.voters.iter().filter(|&voter| self.is_on(voter) && !was_stopped(voter)).collect();
        if votes.decide(Partition::starting(running)) != Verdict::Stops {
            return None;
        }
        let summary = format!(
            "{outcome}: a majority node set needs {} of its {} nodes, and the number of running \
             nodes is {}.",
            votes.majority(),
            votes.voters.len(),
            running.len()
        );
        let force =
            self.key(ClusterKeys::FORCE_QUORUM, "[]", self.list(Vec::from_iter(running.iter())));
        self.report(node, Setting, "cluster.no-majority", summary, [force]);
        self.departures(votes.voters.without(running));
        Some(Reported)
    }

    /// Explains the departures of those of `nodes` that are down or have been stopped.
    pub(super) fn departures(&mut self, nodes: NodeSet) {
        for node in nodes.iter().take(DEPARTURES_MAX) {
            // A node that has halted is a consequence of the same trouble.
            let last = self.last_start_or_stop(node, self.now);
            match last.filter(|event| event.is_departure()) {
                // Without such a step, Windows would have restarted the service.
                Some(event) if event.is_halt() => self.stopped_by_step(node, self.now),
                Some(event) => self.departure(event),
                None => None,
            };
        }
    }

    /// Explains why the quorum owner `node` could not write to enough shares by the time `until`.
    fn lost_replicas(&mut self, node: NodeId, until: SimTime, outcome: &str) -> Option<Reported> {
        let mut summary = format!("{outcome}: {}.", describe_halt(HaltReason::LostReplicas));
        let from = self.plan.host(node);
        let port = Port::Tcp(SHARE_PORT);
        let since = SimTime(until.0.saturating_sub(BEFORE_HALT.0));
        for peer in self.plan.config.node_ids().filter(|&peer| peer != node) {
            let &to = self.plan.config.node(peer)?.addresses.iter().flatten().next()?;
            if self.is_on(peer)
                && let Some(cause) = self.inquiry.ask(&Unreachable { from, to, port, since, until })
            {
                cause.summary = format!("{summary} {}", cause.summary);
                return Some(Reported);
            }
        }
        let is_full = |peer: &NodeId| {
            self.world.host(self.plan.host(*peer)).disk().is_some_and(|disk| disk.is_full())
        };
        let full =
            Vec::from_iter(self.plan.config.node_ids().filter(is_full).map(|peer| self.name(peer)));
        if !full.is_empty() {
            summary += &format!(" The disk is full on {}.", full.join(", "));
        }
        self.event(node, "cluster.service-halted", summary)
    }

    /// Reports that `node` could not exchange heartbeats with a running node in the given period,
    /// if that is so. `outcome` is a predicate that states the consequence for `node`.
    fn isolation(
        &mut self,
        node: NodeId,
        since: SimTime,
        until: SimTime,
        outcome: &str,
    ) -> Option<Reported> {
        let config = &self.plan.config;
        let history = self.history;
        // A peer that halts at the same instant was still running.
        let before = SimTime(until.0.saturating_sub(1));
        let was_running = |peer| self.observed.stages.at(peer, before).stage() > Readiness::Paused;
        let peer = config.node_ids().find(|&peer| peer != node && was_running(peer))?;
        let name = self.name(node);
        let peer_name = self.name(peer);

        // Look the setting up now, because the cause below borrows the inquiry.
        let spare = self.spare_network().map(|SpareNetwork { role, explanation }| {
            let fix = format!("{}={}", role.path, role.remedy);
            (self.inquiry.setting(role.path, Some(role.value), role.otherwise), fix, explanation)
        });

        let network = config.internal_networks().next()?;
        let to = config.node(peer)?.addresses[usize::from(network.0)]?;
        let from = self.plan.host(node);
        let port = Port::Udp(PORT);
        let lost_contact = |event: NodeEvent| match event.kind.observed() {
            Some(ClusterObservation::Silent(silent)) => {
                silent.contains(peer) && (since..=until).contains(&event.at)
            }
            _ => false,
        };
        let has_lost_contact = history.on(node).any(lost_contact);
        let question = Unreachable { from, to, port, since, until };
        if !has_lost_contact && self.inquiry.has_cause(&question) {
            // One working network is enough for heartbeats.
            for other in config.internal_networks().skip(1) {
                if let Some(to) = config.node(peer)?.addresses[usize::from(other.0)]
                    && !self.inquiry.has_cause(&Unreachable { to, ..question })
                {
                    return None;
                }
            }
        }
        let cause = match self.inquiry.ask(&question) {
            Some(cause) => {
                cause.summary =
                    format!("{name} cannot reach {peer_name} and {outcome}. {}", cause.summary);
                cause
            }
            None if has_lost_contact => {
                let summary =
                    format!("{name} received no heartbeats from {peer_name} and {outcome}.");
                self.inquiry.stopped(from, Event, "cluster.heartbeats-lost", summary)
            }
            None => return None,
        };
        if let Some((setting, fix, explanation)) = spare {
            cause.blame(setting).suggest([fix]).summary.insert_str(0, &explanation);
        }
        Some(Reported)
    }

    /// Returns the first network whose role excludes heartbeats.
    fn spare_network(&self) -> Option<SpareNetwork> {
        for network in &self.plan.config.networks {
            let role = match network.role {
                NetworkRole::Client => "client",
                NetworkRole::None => "none",
                NetworkRole::Internal | NetworkRole::All => continue,
            };
            let name = &network.name;
            return Some(SpareNetwork {
                role: self.key(&format!("networks.{}", quoted_key(name)), role, "all"),
                explanation: format!("Network {name} carries no heartbeats: its role is {role}. "),
            });
        }
        None
    }

    /// Reports a setting that lets two nodes believe that they have the quorum.
    pub(super) fn split_brain(&mut self) -> Option<Reported> {
        let profile = &self.plan.config.profile;
        let switches = self.plan.switches;
        let wait = profile.challenge_wait;
        let renewal = profile.reservation_renewal;
        let mut events = self.history.events();
        let taken = events.rfind(|event| {
            matches!(event.kind.observed(), Some(ClusterObservation::GroupTaken(_)))
        })?;
        let (code, reason, suspects) = if switches.fix_quorum {
            let reason = "the switch `fixquorum` lets a node form a cluster without the quorum";
            let suspect = self.key(ClusterKeys::SWITCHES, r#"["fixquorum"]"#, "[]");
            ("cluster.quorum-bypassed", reason.to_string(), vec![suspect])
        } else if wait < renewal && self.plan.config.quorum_disk().is_some() {
            let reason = format!(
                "a challenger waits only {wait} (`challenge_wait`), but the owner renews its \
                 reservation every {renewal} (`reservation_renewal`)"
            );
            let wait =
                self.timer(ClusterProfile::CHALLENGE_WAIT, wait, &(renewal * 2).to_exact_string());
            let renewal = self.timer(ClusterProfile::RESERVATION_RENEWAL, renewal, "3s");
            ("cluster.challenge-too-short", reason, vec![wait, renewal])
        } else {
            return None;
        };
        let name = self.name(taken.node);
        let at = taken.at;
        let summary = format!("{name} took over at {at} although the owner was running: {reason}.");
        self.report(taken.node, Setting, code, summary, suspects)
    }
}
