//! Explains why nodes of a failover cluster lost quorum or cannot reach it: the count of their votes, the
//! reason for those votes, and the part of the witness.

use super::WHOLE_CLUSTER;
use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind, describe_count};
use crate::host::current::member_service;
use crate::host::events::ClusterProtocolEvent::{Down, Up};
use crate::host::storage::own_path;
use crate::keys::describe::{describe_vote_rule, describe_votes};
use crate::keys::grammar::VotingKeys;
use crate::machines::events::ClusterEvent;
use crate::machines::io::ClusterObservation::{
    ArbitrationBegan, ArbitrationEnded, FormingFailed, QuorumAchieved, QuorumForced, RegroupBegan,
    VotesAssigned, VotesCounted,
};
use crate::machines::io::HaltReason;
use crate::machines::profile::{ClusterProfile, ClusterVersion};
use crate::machines::votes::{Electorate, Verdict, VoteRule};
use crate::machines::wire::{NodeId, NodeSet, Weights};
use crate::machines::witness::share_file;
use winstorm_base::SimTime;
use winstorm_base::figures::abbreviate_list;
use winstorm_language::document::quoted;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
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
        self.lost_routes(end.node, count.absent(), count.event.at);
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
        let failure = match event.kind.observed() {
            Some(FormingFailed(
                why @ (HaltReason::WitnessOutdated | HaltReason::WitnessUnavailable),
            )) => Some(why),
            _ if event.is_logged(&ClusterEvent::TooFewVotesToStart) => None,
            _ => return None,
        };
        let count = self.count_before(event)?;
        // A service that restarts into the situation in which it has halted adds nothing to that halt.
        let mut earlier = self.history.on(node).filter(|other| other.index < event.index);
        if let Some(end) = earlier.rfind(|other| other.is_departure())
            && end.kind == NodeEventKind::Service(Down(failure.or(Some(HaltReason::LostMajority))))
            && self.count_before(end).is_some_and(|old| old.nodes == count.nodes)
        {
            return self.departure(end);
        }
        let counted =
            format!("{} cannot form the cluster. {}", self.name(node), self.describe_view(count));
        match failure {
            Some(HaltReason::WitnessOutdated) => {
                let summary = format!(
                    "{counted} The witness refuses, because the cluster has run without this node, whose \
                     database is out of date (event 1561). Start the node that ran last, or force quorum and \
                     lose the newer changes."
                );
                self.event(node, "cluster.behind-witness", summary)
            }
            Some(why) => self.witness_not_won(event, why, count, &counted),
            None => {
                let summary = format!(
                    "{counted} A start needs a majority of the last voters, or forced quorum (event 5398)."
                );
                self.event(node, "cluster.waiting-for-voters", summary)
            }
        };
        self.lost_routes(node, count.absent(), count.event.at);
        Some(Reported)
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
        let rule = self.rule_of(votes.current, self.now);
        let mut summary = format!(
            "The cluster has {}.",
            describe_votes(votes.current, rule, &|node| self.name(node))
        );
        if votes.is_witness_failed {
            summary += " The witness has failed.";
        }
        let all: NodeSet = self.plan.config.node_ids().collect();
        summary += &self.describe_unweighted(all);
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
        let Some(server) = &self.site.spec().witness else {
            let problem =
                event.defect.map_or("cannot be reserved or mounted", |defect| defect.description());
            return self.event(
                node,
                "cluster.witness-failed",
                format!("{effect} The witness disk {problem}."),
            );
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
            && self.world.host(server.host).disk()?.peek(&file).is_empty()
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

    /// Explains the length of the latest arbitration for the witness. `effect` is a sentence without a
    /// period that states the delay.
    pub(super) fn slow_witness(&mut self, node: NodeId, effect: &str) -> Option<Reported> {
        let history = self.history;
        let profile = &self.plan.config.profile;
        let began = history
            .events()
            .rfind(|event| matches!(event.kind.observed(), Some(ArbitrationBegan { .. })))?;
        let count = self.count_before(began)?;
        let counted = format!("{effect}. {}", self.describe_view(count));
        let mut later = history.events().skip(count.event.index);
        if began.defect.is_some() {
            return self.witness_unusable(began, began.at, &counted);
        }
        if let Some(failure) =
            later.find(|event| event.is_logged(&ClusterEvent::WitnessArbitrationFailed))
        {
            return self.witness_unusable(failure, count.event.at, &counted);
        }
        let (key, wait, remedy) = match self.plan.config.witness_disk() {
            // The owner of a disk must have the time to renew its reservation.
            Some(_) => (ClusterProfile::DATA_DISK_WAIT, profile.data_disk_wait, "4s"),
            None => (ClusterProfile::ARBITRATION_DELAY, profile.arbitration_delay, "1s"),
        };
        let summary =
            format!("{counted} The witness is first left to its owner for {wait} (`{key}`).");
        self.report(
            node,
            Timer,
            "cluster.slow-arbitration",
            summary,
            [self.timer(key, wait, remedy)],
        )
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
        match self.rule_of(count.weights, count.event.at) {
            Some(
                rule @ (VoteRule::OddVote(loser)
                | VoteRule::LowerPriority(loser)
                | VoteRule::OutsidePreferredSite(loser)),
            ) if is_one_short && count.nodes.contains(loser) => {
                summary += match config.witness_kind() {
                    Some(_) => " The witness would break the tie, but it had failed.",
                    None => " A witness would break the tie.",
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
            _ => {
                if count.absent().len() > 1 {
                    summary += " They were lost before dynamic quorum could adjust the votes.";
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
                format!("{counted} {} won the witness at {}.", self.name(win.node), win.at)
            }
            None => format!("{counted} Another partition has won the witness."),
        };
        self.event(end.node, "cluster.witness-taken", summary)
    }

    /// Returns the count by which the view of a node was judged at the time of `event`.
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

    /// Returns the rule by which the cluster had last chosen the votes `wanted` at the time `at`.
    fn rule_of(&self, wanted: Weights, at: SimTime) -> Option<VoteRule> {
        for event in self.history.events().rev().filter(|event| event.at <= at) {
            if let Some(VotesAssigned { weights, rule: Some(rule) }) = event.kind.observed()
                && weights == wanted
            {
                return Some(rule);
            }
        }
        let initial = Electorate::initial(&self.plan.config);
        (initial.weights == wanted).then_some(initial.rule)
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
        let rule = self.rule_of(count.weights, count.event.at);
        if let Some(reason) = rule.and_then(|rule| describe_vote_rule(rule, &name)) {
            text += &format!("; {reason}");
        }
        text + "."
            + &self.describe_unweighted(count.nodes)
            + &self.describe_absent(count.absent(), count.event.at)
    }

    /// Returns a space and a sentence about those of `nodes` that may not vote, or nothing.
    fn describe_unweighted(&self, nodes: NodeSet) -> String {
        match nodes.intersection(self.plan.config.unweighted_nodes()) {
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
