//! Explains why nodes of a failover cluster lost quorum or cannot reach it: the count of their votes, the
//! reason for those votes, and the part of the witness.

use super::WHOLE_CLUSTER;
use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind, Readiness, describe_count};
use crate::host::current::{member_service, quorum_settings};
use crate::host::events::ClusterProtocolEvent::Up;
use crate::host::events::ExitReason;
use crate::host::storage::own_path;
use crate::keys::describe::{describe_vote_rule, describe_votes};
use crate::keys::grammar::VotingKeys;
use crate::machines::config::QuorumSettings;
use crate::machines::events::ClusterEvent;
use crate::machines::io::ClusterObservation::{
    ArbitrationBegan, ArbitrationEnded, FormingFailed, Joined, QuorumAchieved, QuorumConfigured,
    QuorumForced, RegroupBegan, VotesAssigned, VotesCounted, VotesKept,
};
use crate::machines::io::{HaltReason, ResourceState};
use crate::machines::profile::{ClusterProfile, ClusterVersion};
use crate::machines::votes::{Electorate, Verdict, VoteRule};
use crate::machines::wire::{NodeId, NodeSet, Weights, WitnessChoice};
use crate::machines::witness::share_file;
use std::ops::Range;
use winstorm_base::SimTime;
use winstorm_base::figures::abbreviate_list;
use winstorm_language::document::quoted;
use winstorm_scenario::metrics::CauseKind::{Event, Setting};
use winstorm_scenario::{Port, Suspect, Unreachable};

/// A count of the votes of one view.
#[derive(Copy, Clone)]
struct Count {
    event: NodeEvent,
    nodes: NodeSet,
    weights: Weights,
}

impl Count {
    fn of(event: NodeEvent) -> Option<Count> {
        let VotesCounted { nodes, weights } = event.kind.observed()? else { return None };
        Some(Count { event, nodes, weights })
    }

    /// Returns the voters that are not in the view.
    fn absent(self) -> NodeSet {
        self.weights.nodes.without(self.nodes)
    }
}

impl Case<'_, '_> {
    /// Explains the halt `end` of a node that lost quorum. `halted` is a sentence without a period.
    pub(super) fn lost_quorum(
        &mut self,
        end: NodeEvent,
        why: HaltReason,
        halted: &str,
    ) -> Option<Reported> {
        let count = self.count_before(end)?;
        let counted = format!("{halted}. {}", self.describe_view(count));
        if why != HaltReason::LostMajority {
            self.witness_not_won(end, why, count, &counted);
        } else if count.weights.decide(count.nodes) == Verdict::Stops {
            self.too_few_votes(end.node, count, counted);
        } else {
            let summary = format!("{counted} The witness had failed earlier, and is not tried.");
            let suspect = self.parameter(ClusterProfile::TRIES_FAILED_WITNESS, false, "true");
            self.report(end.node, Setting, "cluster.witness-not-tried", summary, [suspect]);
        }
        self.absent_voters(end.node, count)
    }

    /// Reports the faults and steps that have kept the absent voters of `count` from `node`.
    #[expect(clippy::unnecessary_wraps, reason = "callers return the result as their own")]
    fn absent_voters(&mut self, node: NodeId, count: Count) -> Option<Reported> {
        self.lost_routes(node, count.absent(), count.event.at);
        // A voter that was out of contact when it went down had been lost before.
        for voter in count.absent().iter() {
            let last = self.last_start_or_stop(voter, count.event.at);
            if let Some(end) = last.filter(|end| end.is_departure() && !end.is_halt()) {
                self.lost_routes(node, NodeSet::only(voter), SimTime(end.at.0.saturating_sub(1)));
            }
        }
        self.at(count.event.at, |case| case.departures(count.absent()));
        Some(Reported)
    }

    /// Explains why a starting node did not form the cluster, if `event` reports that.
    pub(super) fn not_formed(&mut self, event: NodeEvent) -> Option<Reported> {
        let node = event.node;
        if self.starts_without_database(event) {
            let summary = format!(
                "{} has lost its copy of the cluster database (event 1057). It can join a running \
                 cluster, but has no vote until then.",
                self.name(node)
            );
            return self.event(node, "cluster.no-database", summary);
        }
        let why = match event.kind.observed() {
            Some(FormingFailed(
                why @ (HaltReason::WitnessOutdated | HaltReason::WitnessUnavailable),
            )) => why,
            _ if event.is_logged(&ClusterEvent::TooFewVotesToStart) => HaltReason::LostMajority,
            _ => return None,
        };
        let count = self.count_before(event)?;
        // A service that restarts into the situation in which it has halted adds nothing to that halt.
        let mut earlier = self.history.on(node).filter(|other| other.index < event.index);
        if let Some(end) = earlier.rfind(|other| other.is_departure())
            && end.exit() == Some(ExitReason::Halted(why))
            && !self.has_formed_since(end)
            && self.count_before(end).is_some_and(|old| old.nodes == count.nodes)
        {
            return self.departure(end);
        }
        let counted =
            format!("{} cannot form the cluster. {}", self.name(node), self.describe_view(count));
        match why {
            HaltReason::WitnessOutdated => {
                let summary = format!(
                    "{counted} The witness refuses, because the cluster has run without this node, whose \
                     database is out of date (event 1561). Start the node that ran last. Forcing quorum \
                     instead would lose the newer changes."
                );
                self.event(node, "cluster.behind-witness", summary)
            }
            HaltReason::WitnessUnavailable => self.witness_not_won(event, why, count, &counted),
            _ => {
                let summary =
                    format!("{counted} A start needs a majority of the last voters (event 5398).");
                self.event(node, "cluster.waiting-for-voters", summary)
            }
        };
        self.absent_voters(node, count)
    }

    /// Reports that `node` took a group at the time `at` from the running `former`, which had no vote, if
    /// that is so.
    pub(super) fn outvoted(
        &mut self,
        node: NodeId,
        former: NodeId,
        at: SimTime,
    ) -> Option<Reported> {
        let count = self.count_before(self.history.until(at).on(node).next_back()?)?;
        let is_running = self.observed.stages.at(former, at).stage().sends_heartbeats();
        if !is_running || count.weights.nodes.contains(former) {
            return None;
        }
        let summary = format!(
            "{} was still running, but had no vote. {}",
            self.name(former),
            self.describe_view(count)
        );
        self.report(former, Setting, "cluster.odd-vote", summary, self.missing_witness())
    }

    /// Returns `true` if `event` is the start of a failover cluster's service that has found no database.
    pub(super) fn starts_without_database(&self, event: NodeEvent) -> bool {
        self.plan.config.is_failover_cluster()
            && event.kind == NodeEventKind::Service(Up)
            && self.history.logged_with(event, &[ClusterEvent::DatabaseNotOpened.id()])
    }

    /// Blames the latest forcing of quorum, if there has been one.
    pub(super) fn quorum_forced(&mut self) -> Option<Reported> {
        let event = self.history.events().rfind(|event| event.is(QuorumForced))?;
        let summary = format!(
            "Quorum was forced on {} at {}. Nodes that it cannot reach may run a second cluster, unless \
             they are started with `preventquorum`, and their changes are lost (KB 947713).",
            self.name(event.node),
            event.at
        );
        self.event(event.node, "cluster.quorum-bypassed", summary)
    }

    /// Explains why the votes are as they are now.
    pub(super) fn current_votes(&mut self) -> Option<Reported> {
        let Some(member) = member_service(self.site, self.world) else {
            return self.missing_members(&[]);
        };
        let votes = member.database().quorum.votes;
        let rule = self.rule_of(votes.current, member.members(), self.now);
        let mut summary = format!(
            "The cluster has {}.",
            describe_votes(votes.current, rule, &|node| self.name(node))
        );
        if votes.is_witness_failed {
            summary += " The witness has failed.";
        }
        let all: NodeSet = self.plan.config.node_ids().collect();
        summary += &self.describe_unweighted(all, quorum_settings(self.site, self.world));
        summary += &self.describe_absent(all.without(member.members()), self.now);
        self.event(WHOLE_CLUSTER, "cluster.votes-assigned", summary)
    }

    /// Explains why the node of `event` could not use the witness from `since` until that event. `effect`
    /// consists of whole sentences.
    pub(super) fn witness_unusable(
        &mut self,
        event: NodeEvent,
        since: SimTime,
        effect: &str,
    ) -> Option<Reported> {
        let node = event.node;
        let Some(server) = self.site.spec().server_of(self.settings_at(event).witness) else {
            let problem =
                event.defect.map_or("cannot be reserved or mounted", |defect| defect.description());
            let summary = format!("{effect} The witness disk {problem}.");
            return self.event(node, "cluster.witness-failed", summary);
        };
        let question = Unreachable {
            from: self.plan.host(node),
            to: *server.address.ip(),
            port: Port::Tcp(server.address.port()),
            since,
            until: event.at,
        };
        let witness = format!("{effect} The witness on {}", self.inquiry.name(server.host));
        let file = own_path(&share_file(&self.plan.config.name));
        let wiped = self.inquiry.view.hosts.latest_wipe(server.host).filter(|&at| at <= event.at);
        if let Some(wiped) = wiped
            && self.world.host(server.host).disk().is_some_and(|disk| disk.peek(&file).is_empty())
        {
            let summary = format!(
                "{witness} lost its file at {wiped}, and has no vote until a cluster with quorum \
                 writes a new one."
            );
            return self.event(node, "cluster.witness-empty", summary);
        }
        if self.inquiry.has_cause(&question) {
            self.event(
                node,
                "cluster.witness-unreachable",
                format!("{witness} cannot be reached."),
            );
            return self.inquiry.ask(&question).map(|_| Reported);
        }
        self.event(node, "cluster.witness-failed", format!("{witness} fails its requests."))
    }

    /// Returns the event with which `arbiter` began the arbitration that was under way in `period`.
    pub(super) fn arbitration_start(
        &self,
        arbiter: NodeId,
        period: &Range<SimTime>,
    ) -> Option<NodeEvent> {
        let mut earlier = self.history.until(period.start).on(arbiter);
        earlier.rfind(|event| matches!(event.kind.observed(), Some(ArbitrationBegan { .. })))
    }

    /// Returns an event that shows that `arbiter` could not use the witness in its arbitration during
    /// `period`.
    pub(super) fn witness_trouble(
        &self,
        arbiter: NodeId,
        period: &Range<SimTime>,
    ) -> Option<NodeEvent> {
        let began = self.arbitration_start(arbiter, period)?;
        if began.defect.is_some() {
            return Some(began);
        }
        // The members take turns, and the failure of an attempt is logged only when that ends.
        let latest_first = self.history.until(period.end).events().rev();
        let mut without_quorum = latest_first.take_while(|event| {
            let shows_quorum =
                matches!(event.kind.observed(), Some(QuorumAchieved { .. } | Joined));
            began.at <= event.at || !shows_quorum
        });
        without_quorum.find(|event| {
            let is_partner = self.observed.stages.at(arbiter, began.at).view.contains(event.node);
            is_partner && event.is_logged(&ClusterEvent::WitnessArbitrationFailed)
        })
    }

    /// Explains why `arbiter` could not use the witness in its arbitration during `period`, if it could not.
    pub(super) fn failed_arbitration(
        &mut self,
        arbiter: NodeId,
        period: &Range<SimTime>,
    ) -> Option<Reported> {
        let trouble = self
            .witness_trouble(arbiter, period)
            .filter(|_| self.plan.config.is_failover_cluster())?;
        // The halt that ends a hopeless arbitration says the same, and more.
        let mut ending = self.history.since(period.end).take_while(|event| event.at == period.end);
        if let Some(halt) = ending.find(|event| event.is_halt()) {
            return self.departure(halt);
        }
        let count = self.count_before(trouble)?;
        self.witness_unusable(trouble, count.event.at, &self.describe_view(count))
    }

    /// Reports why the view of `count` has no majority. `summary` states the count.
    fn too_few_votes(
        &mut self,
        node: NodeId,
        count: Count,
        mut summary: String,
    ) -> Option<Reported> {
        let config = &self.plan.config;
        let is_one_short =
            count.absent().len() == count.nodes.intersection(count.weights.nodes).len() + 1;
        match self.rule_of(count.weights, count.nodes, count.event.at) {
            Some(
                rule @ (VoteRule::OddVote(loser)
                | VoteRule::LowerPriority(loser)
                | VoteRule::OutsidePreferredSite(loser)),
            ) if is_one_short && count.nodes.contains(loser) => {
                summary += match self.settings_at(count.event).witness {
                    WitnessChoice::None => " A witness would break the tie.",
                    _ if self.is_witness_new(count.event) => {
                        " The new witness would break the tie, but it had no vote yet."
                    }
                    _ => " The witness would break the tie, but it had failed.",
                };
                if matches!(rule, VoteRule::OddVote(_)) {
                    summary += " In a real cluster, another node may be the one without a vote.";
                }
                self.report(node, Setting, "cluster.odd-vote", summary, self.missing_witness())
            }
            Some(VoteRule::Fixed) => {
                let dynamic = (config.profile.version >= ClusterVersion::W2012)
                    .then(|| self.parameter(ClusterProfile::DYNAMIC_QUORUM, false, "true"));
                let suspects = dynamic.into_iter().chain(self.missing_witness());
                self.report(node, Setting, "cluster.fixed-votes", summary, suspects)
            }
            rule => {
                if count.absent().len() > 1 && rule != Some(VoteRule::AtLeastThree) {
                    summary +=
                        " These voters were lost before dynamic quorum could adjust the votes.";
                }
                self.report(node, Event, "cluster.too-few-votes", summary, [])
            }
        }
    }

    /// Explains why the view of `count` had not got the vote of the witness by the event `end`.
    fn witness_not_won(
        &mut self,
        end: NodeEvent,
        why: HaltReason,
        count: Count,
        counted: &str,
    ) -> Option<Reported> {
        let earlier = self.history.events().filter(|event| event.index < end.index);
        let last_quorum = earlier
            .clone()
            .rfind(|event| matches!(event.kind.observed(), Some(QuorumAchieved { .. })));
        let rival = last_quorum.map(|event| event.node).filter(|&node| !count.nodes.contains(node));
        let win = earlier
            .clone()
            .rfind(|event| Some(event.node) == rival && event.is(ArbitrationEnded { won: true }));
        // The winner of a disk keeps it reserved, so the loser never gets to read the newer tag.
        let is_reserved =
            self.plan.config.witness_disk().is_some() && end.defect.is_none() && win.is_some();
        if why != HaltReason::WitnessOutdated && !is_reserved {
            return self.witness_unusable(end, count.event.at, counted);
        }
        let summary = match win {
            Some(win) => {
                let name = self.name(win.node);
                format!(
                    "{counted} {name} won the witness at {}{}.",
                    win.at,
                    self.advantage(win, end.node)
                )
            }
            None => format!("{counted} Another partition has won the witness."),
        };
        self.event(end.node, "cluster.witness-taken", summary)
    }

    /// Returns a phrase that says why the node of `win` got to the witness before `loser`, or nothing.
    fn advantage(&self, win: NodeEvent, loser: NodeId) -> &'static str {
        const FIRST: &str = ", because it noticed the loss of contact first";
        if self.observed.stages.at(loser, win.at).stage() == Readiness::Member {
            return FIRST;
        }
        let began = self.arbitration_start(win.node, &(win.at..win.at));
        if began.is_some_and(|event| event.is(ArbitrationBegan { challenge: false })) {
            return ", as its owner";
        }
        let regroup = self
            .history
            .up_to(win)
            .events()
            .rfind(|event| event.is(RegroupBegan) && [win.node, loser].contains(&event.node));
        if regroup.is_some_and(|last| last.node == loser) { FIRST } else { "" }
    }

    /// Returns the count by which the view of a node was judged at the time of `event`. Returns `None` if the
    /// node has regrouped since its view last had quorum, but no leader has counted the votes of the new one.
    fn count_before(&self, event: NodeEvent) -> Option<Count> {
        let mut has_regrouped = false;
        let mut had_quorum = NodeSet::EMPTY;
        for earlier in self.history.events().rev().skip_while(|other| other.index > event.index) {
            if let Some(count) = Count::of(earlier).filter(|count| count.nodes.contains(event.node))
            {
                // The members of a view that never gets quorum halt one by one, and the last ones regroup.
                let is_pending = count.nodes.intersection(had_quorum).is_empty();
                return (!has_regrouped || is_pending).then_some(count);
            }
            has_regrouped |= earlier.node == event.node && earlier.is(RegroupBegan);
            if let Some(QuorumAchieved { .. }) = earlier.kind.observed() {
                had_quorum.insert(earlier.node);
            }
        }
        None
    }

    /// Returns the rule by which the votes were `wanted` at the time `at`, as far as `nodes` knew.
    fn rule_of(&self, wanted: Weights, nodes: NodeSet, at: SimTime) -> Option<VoteRule> {
        for event in self.history.until(at).events().rev() {
            match event.kind.observed() {
                Some(VotesAssigned { weights, rule: Some(rule) }) if weights == wanted => {
                    return Some(rule);
                }
                Some(VotesKept { weights, rule })
                    if weights == wanted && nodes.contains(event.node) =>
                {
                    return Some(rule);
                }
                _ => {}
            }
        }
        let initial = Electorate::initial(&self.plan.config);
        (initial.weights == wanted).then_some(initial.rule)
    }

    /// Returns the node weights and the witness that the node of `event` knew at that event.
    fn settings_at(&self, event: NodeEvent) -> QuorumSettings {
        for earlier in self.history.up_to(event).on(event.node).rev() {
            if let Some(QuorumConfigured(settings)) = earlier.kind.observed() {
                return settings;
            }
            if earlier.kind == NodeEventKind::Service(Up) {
                break;
            }
        }
        self.plan.config.quorum_settings()
    }

    /// Returns `true` if the witness had been replaced before `event`, and had not failed since.
    fn is_witness_new(&self, event: NodeEvent) -> bool {
        let witness = self.settings_at(event).witness;
        let failure = self.plan.config.witness_resource().map(|id| (id, ResourceState::Failed));
        let mut failures =
            self.history.up_to(event).events().filter(|earlier| earlier.state() == failure);
        witness != self.plan.config.quorum_settings().witness
            && failures.all(|failed| self.settings_at(failed).witness != witness)
    }

    /// Returns a suspect that gives the cluster a witness, if it has none and a host could be one.
    fn missing_witness(&self) -> Option<Suspect> {
        if self.plan.config.witness_kind().is_some() {
            return None;
        }
        let plan = self.inquiry.view.plan;
        let mut others = plan.host_refs().filter(|host| !self.plan.hosts.contains(host));
        let host = others.find(|host| !plan.hosts[host.index()].address.is_unspecified())?;
        Some(self.key(VotingKeys::FILE_SHARE_WITNESS, "none", quoted(plan.name_of(host))))
    }

    /// Returns sentences with the count, the reason for the votes, and the fate of the absent voters.
    fn describe_view(&self, count: Count) -> String {
        let name = |node| self.name(node);
        let subject = match count.nodes.len() {
            1 => self.names(count.nodes),
            _ => format!("The partition of {}", self.names(count.nodes)),
        };
        let mut text =
            format!("{subject} counts {}", describe_count(count.nodes, count.weights, &name));
        let rule = self.rule_of(count.weights, count.nodes, count.event.at);
        if let Some(reason) = rule.and_then(|rule| describe_vote_rule(rule, &name)) {
            text += &format!("; {reason}");
        }
        text + "."
            + &self.describe_unweighted(count.nodes, self.settings_at(count.event))
            + &self.describe_absent(count.absent(), count.event.at)
    }

    /// Returns a space and a sentence about those of `nodes` that may not vote, or nothing.
    fn describe_unweighted(&self, nodes: NodeSet, settings: QuorumSettings) -> String {
        match nodes.intersection(settings.unweighted) {
            NodeSet::EMPTY => String::new(),
            nodes => format!(" The `node_weight` of {} is 0.", self.names(nodes)),
        }
    }

    /// Returns a space and a sentence that says where `nodes` were at the time `at`, or nothing.
    fn describe_absent(&self, nodes: NodeSet, at: SimTime) -> String {
        if nodes.is_empty() {
            return String::new();
        }
        let fate = |node| {
            let name = self.name(node);
            let Some(event) = self.last_start_or_stop(node, at) else {
                return format!("{name} has not started");
            };
            match event.kind {
                NodeEventKind::Stopped(how) => {
                    format!("{name} {} at {}", how.description(), event.at)
                }
                NodeEventKind::Paused => format!("{name} is paused at {}", event.at),
                _ if event.is_halt() => format!("{name} halts at {}", event.at),
                _ if event.ends_service() => {
                    format!("{name} stops its cluster service at {}", event.at)
                }
                _ if self.starts_without_database(event) => format!("{name} has lost its database"),
                _ => format!("{name} is running but not in contact"),
            }
        };
        format!(" Missing: {}.", abbreviate_list(nodes.iter().map(fate)))
    }

    fn names(&self, nodes: NodeSet) -> String {
        abbreviate_list(nodes.iter().map(|node| self.name(node)))
    }
}
