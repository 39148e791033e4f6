//! The history of a cluster's membership: which nodes work for the cluster, how long a failure went
//! undetected, and how long the quorum arbitrations took.

use crate::model::ClusterProtocolEvent::{Down, Observed};
use crate::wire::Weights;
use crate::{ClusterObservation, NodeId, NodeSet};
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::observation::serving::{BootAborted, Hung};
use winstorm_sim::HostEventKind;

#[derive(Clone, Default, Debug)]
pub(in crate::model) struct Membership {
    /// Whether any node has ever formed the cluster.
    pub was_formed: bool,
    /// The durations of the arbitrations that were won.
    pub arbitration_times: Distribution,
    /// The nodes that have stopped or been paused, and have not resumed or rejoined since.
    pub(super) stopped: NodeSet,
    /// The members as each running cluster service sees them.
    views: SortedMap<NodeId, NodeSet>,
    undetected: Option<Failure>,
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
    pub(in crate::model) fn detection_times(&self, end: SimTime) -> Distribution {
        let mut times = self.detection_times.clone();
        if let Some(failure) = self.undetected.filter(|failure| self.is_missed(failure.node)) {
            times.record_open(end.since(failure.at));
        }
        times
    }

    /// Returns the time since which `node` has been challenging for the quorum disk, if it is.
    pub(super) fn challenge_start(&self, node: NodeId) -> Option<SimTime> {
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

    pub(super) fn record(&mut self, event: HostEventKind, node: NodeId, at: SimTime) {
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
                self.undetected = self.undetected.filter(|failure| self.is_missed(failure.node));
                let since = self.hung_since.remove(&node).unwrap_or(at);
                self.failed(node, since);
            }
            (HostEventKind::Paused(true), _) => self.failed(node, at),
            (HostEventKind::Paused(false), _) => {
                self.stopped.remove(node);
                self.undetected.take_if(|failure| failure.node == node);
            }
            (HostEventKind::Down(_), _) => self.stopped.insert(node),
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
                self.stopped.remove(node);
                self.undetected = None;
            }
            ClusterObservation::Joined => self.stopped.remove(node),
            ClusterObservation::VotesAssigned { weights, .. } => self.weights = weights,
            ClusterObservation::FormingFailed(_) => self.retrying.insert(node),
            ClusterObservation::RegroupBegan => {
                if let Some(failure) = self.undetected.take() {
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

    fn failed(&mut self, node: NodeId, at: SimTime) {
        self.stopped.insert(node);
        if self.is_missed(node) {
            self.undetected.get_or_insert(Failure { node, at });
        }
    }

    /// Returns `true` if another node counts `node` as a member. Otherwise, there is no failure of
    /// `node` to detect.
    fn is_missed(&self, node: NodeId) -> bool {
        self.views.iter().any(|(&other, members)| other != node && members.contains(node))
    }
}
