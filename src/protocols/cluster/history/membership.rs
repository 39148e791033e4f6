//! The history of a cluster's membership: which nodes work for the cluster, how long a failure went
//! undetected, and how long the quorum arbitrations took.

use super::inspector::ClusterStateView;
use crate::host::current::votes;
use crate::host::events::ClusterProtocolEvent::{Down, Observed};
use crate::host::events::ExitReason;
use crate::machines::io::ClusterObservation;
use crate::machines::votes::{Partition, Verdict};
use crate::machines::wire::{NodeId, NodeSet, Weights};
use winstorm_base::{SimDuration, SimTime, SortedMap, sorted_by_key};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::observation::serving::{AccessChanged, BootAborted, Hung};
use winstorm_sim::HostEventKind;

/// The least time in which missed heartbeats reveal a failure. An earlier regroup follows the node's own
/// notice that it is leaving.
const DETECTION_MIN: SimDuration = SimDuration::from_millis(500);

#[derive(Clone, Default, Debug)]
pub(crate) struct Membership {
    /// Whether any node has ever formed the cluster.
    pub was_formed: bool,
    /// The durations of the arbitrations that were won.
    pub arbitration_times: Distribution,
    /// The nodes that have stopped or been paused, and have not resumed or rejoined since.
    pub(super) stopped: NodeSet,
    /// The members as each running cluster service sees them.
    views: SortedMap<NodeId, NodeSet>,
    undetected: Option<Failure>,
    /// The cuts between a node and a fellow member, until they heal or the member stops.
    splits: SortedMap<(NodeId, NodeId), Split>,
    /// The time since which each hung cluster service has hung.
    hung_since: SortedMap<NodeId, SimTime>,
    /// The votes that a member of a failover cluster has reported last.
    weights: Weights,
    /// The nodes that are waiting after a failed attempt to form a failover cluster.
    retrying: NodeSet,
    detection_times: Distribution,
    arbitrations: SortedMap<NodeId, Arbitration>,
}

/// The failure of a node that another node still counts as a member.
#[derive(Copy, Clone, Debug)]
struct Failure {
    node: NodeId,
    at: SimTime,
    /// Whether the node is running, but is cut off from that other node.
    is_split: bool,
}

/// A cut that stops the heartbeats between two members.
#[derive(Copy, Clone, Debug)]
pub(super) struct Split {
    pub since: SimTime,
    /// Whether a regroup has begun since then.
    is_detected: bool,
}

/// An arbitration in progress.
#[derive(Copy, Clone, Debug)]
struct Arbitration {
    since: SimTime,
    is_challenge: bool,
}

impl Membership {
    /// Returns the times from the failure of a member until the next regroup. A failure that is
    /// still undetected counts until `end`.
    pub(crate) fn detection_times(&self, end: SimTime) -> Distribution {
        let mut times = self.detection_times.clone();
        if let Some(failure) = self.undetected.filter(|failure| self.is_missed(failure.node)) {
            times.record_cut_short(end.since(failure.at));
        }
        times
    }

    /// Returns the time since which `node` has been challenging for the quorum disk, if it is.
    pub(crate) fn challenge_start(&self, node: NodeId) -> Option<SimTime> {
        let challenge = self.arbitrations.get(&node).filter(|own| own.is_challenge)?;
        Some(challenge.since)
    }

    /// Returns `false` if `event`, which has yet to be recorded, repeats what the timeline has shown.
    pub(super) fn is_news(&self, event: HostEventKind, node: NodeId) -> bool {
        use ClusterObservation::{ArbitrationEnded, FormingFailed, VotesAssigned, VotesCounted};
        match event.protocol_event() {
            Some(&Observed(VotesAssigned { weights, .. })) => weights != self.weights,
            Some(Observed(
                FormingFailed(_) | VotesCounted { .. } | ArbitrationEnded { won: false },
            )) => !self.retrying.contains(node),
            _ => true,
        }
    }

    /// Returns the cut between `node` and one of `peers`, which were fellow members then, that has left
    /// `node` without a sure majority. If none has, returns the earliest.
    pub(super) fn decisive_split(
        &self,
        node: NodeId,
        peers: NodeSet,
        now: &ClusterStateView,
    ) -> Option<Split> {
        let splits = peers.iter().filter_map(|peer| Some((peer, *self.splits.get(&(node, peer))?)));
        let splits = sorted_by_key(splits, |(_, split)| split.since);
        let &(_, earliest) = splits.first()?;
        let votes = votes(now.site, now.world);
        let mut side = votes.voters.without(self.stopped.except(node));
        for (peer, split) in splits {
            side.remove(peer);
            if votes.decide(Partition::starting(side)) != Verdict::Continues {
                return Some(split);
            }
        }
        Some(earliest)
    }

    pub(super) fn record(&mut self, event: HostEventKind, node: NodeId, now: &ClusterStateView) {
        let at = now.at;
        match event.protocol_event() {
            Some(Hung(true)) => _ = self.hung_since.insert(node, at),
            Some(Hung(false)) => _ = self.hung_since.remove(&node),
            None => {}
        }
        match (event, event.protocol_event()) {
            (_, Some(&Observed(observation))) => self.observed(observation, node, at),
            (_, Some(Down(_))) => {
                self.arbitrations.remove(&node);
                self.views.remove(&node);
                self.retrying.remove(node);
                // This may have been the last node that could have detected an earlier failure.
                if self.undetected.is_some_and(|failure| !self.is_missed(failure.node)) {
                    self.cut_detection_short(at);
                }
                let since = self.hung_since.remove(&node).unwrap_or(at);
                // The losing nodes of a partition halt one after the other. The failure was the cut.
                let has_lost_split =
                    self.splits.iter().any(|(&(own, _), split)| own == node && split.is_detected)
                        && matches!(event.protocol_event(), Some(Down(ExitReason::Halted(_))));
                self.splits.retain(|&(_, peer), _| peer != node);
                if has_lost_split {
                    self.stopped.insert(node);
                } else {
                    self.failed(node, since);
                }
            }
            (HostEventKind::Paused(true), _) => self.failed(node, at),
            (HostEventKind::Paused(false), _) => {
                self.stopped.remove(node);
                if self.undetected.is_some_and(|failure| failure.node == node) {
                    self.cut_detection_short(at);
                }
            }
            (HostEventKind::Down(_), _) => self.stopped.insert(node),
            _ if event.protocol_event::<AccessChanged>().is_some() => self.update_splits(now),
            _ if event.protocol_event::<BootAborted>().is_some() => self.stopped.insert(node),
            _ => {}
        }
    }

    fn observed(&mut self, observation: ClusterObservation, node: NodeId, at: SimTime) {
        match observation {
            ClusterObservation::Members(members) => {
                self.views.insert(node, members);
                self.retrying.remove(node);
                // A node that halts during a regroup is removed by that same regroup, so there is
                // no failure left to detect.
                self.undetected.take_if(|failure| !members.contains(failure.node));
            }
            ClusterObservation::Formed => {
                self.was_formed = true;
                self.splits.retain(|&(own, _), _| own != node);
                self.stopped.remove(node);
                self.undetected = None;
            }
            ClusterObservation::Joined => self.stopped.remove(node),
            ClusterObservation::VotesAssigned { weights, .. } => self.weights = weights,
            ClusterObservation::FormingFailed(_) => self.retrying.insert(node),
            ClusterObservation::RegroupBegan => {
                for split in self.splits.values_mut() {
                    split.is_detected = true;
                }
                if let Some(failure) = self.undetected.take()
                    && at.since(failure.at) >= DETECTION_MIN
                {
                    self.detection_times.record_duration(at.since(failure.at));
                }
            }
            ClusterObservation::ArbitrationBegan { challenge } => {
                self.arbitrations.insert(node, Arbitration { since: at, is_challenge: challenge });
            }
            ClusterObservation::ArbitrationEnded { won } => {
                if let Some(arbitration) = self.arbitrations.remove(&node)
                    && won
                {
                    self.arbitration_times.record_duration(at.since(arbitration.since));
                }
            }
            _ => {}
        }
    }

    fn update_splits(&mut self, now: &ClusterStateView) {
        let unheard = &now.site.access.sides.unheard;
        self.splits
            .retain(|(node, peer), _| unheard.get(node).is_some_and(|peers| peers.contains(*peer)));
        for (&node, &peers) in unheard {
            let members = self.views.get(&node).copied().unwrap_or_default();
            for peer in members.intersection(peers).without(self.stopped).iter() {
                if !self.splits.contains_key(&(node, peer)) {
                    self.splits.insert((node, peer), Split { since: now.at, is_detected: false });
                    self.undetected.get_or_insert(Failure {
                        node: peer,
                        at: now.at,
                        is_split: true,
                    });
                }
            }
        }
        if self.undetected.is_some_and(|failure| failure.is_split) && self.splits.is_empty() {
            self.cut_detection_short(now.at);
        }
    }

    /// Records that the undetected failure is over, or that no node is left to detect it.
    fn cut_detection_short(&mut self, at: SimTime) {
        if let Some(failure) = self.undetected.take()
            && at.since(failure.at) >= DETECTION_MIN
        {
            self.detection_times.record_cut_short(at.since(failure.at));
        }
    }

    fn failed(&mut self, node: NodeId, at: SimTime) {
        self.stopped.insert(node);
        if self.is_missed(node) {
            // The end of a cut no longer ends the failure.
            self.undetected.get_or_insert(Failure { node, at, is_split: false }).is_split = false;
        }
    }

    /// Returns `true` if another node counts `node` as a member. Otherwise, there is no failure of
    /// `node` to detect.
    fn is_missed(&self, node: NodeId) -> bool {
        self.views.iter().any(|(&other, members)| other != node && members.contains(node))
    }
}
