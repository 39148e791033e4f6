//! Quarantine, which keeps a node that drops out repeatedly from joining (Server 2016 and later).
//!
//! Each member counts the exits that it has seen. A node joins only if every member admits it.

use crate::context::Context;
use crate::{ClusterEvent, ClusterObservation, NodeId, NodeSet};
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// The period over which the exits of a node are counted.
const PERIOD: SimDuration = SimDuration::from_hours(1);

#[derive(Clone, Debug, Default)]
pub(super) struct Quarantine {
    /// The nodes that have left unannounced since this node last had quorum.
    dropped: NodeSet,
    /// The times of each node's recent exits.
    exits: SortedMap<NodeId, Vec<SimTime>>,
    /// The end of each quarantine.
    until: SortedMap<NodeId, SimTime>,
}

impl Quarantine {
    pub(super) fn contains(&self, node: NodeId, now: SimTime) -> bool {
        self.until.get(&node).is_some_and(|&until| now < until)
    }

    pub(super) fn clear(&mut self, node: NodeId) {
        self.until.remove(&node);
    }

    /// Records that a regroup has removed `nodes`, which had not announced that they were leaving.
    pub(super) fn add_dropped(&mut self, nodes: NodeSet) {
        self.dropped = self.dropped.union(nodes);
    }

    /// Counts the exits of the dropped nodes, now that the remaining members have quorum.
    pub(super) fn count_exits(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        let profile = &cx.config.profile;
        if profile.quarantine_threshold == 0 {
            return;
        }
        self.until.retain(|_, until| now < *until);
        // At most a quarter of the nodes, but one even in a small cluster.
        let quarantined_max = (cx.config.nodes.len() / 4).max(1);
        for node in std::mem::take(&mut self.dropped).iter() {
            let exits = self.exits.entry(node).or_default();
            exits.retain(|&exit| now.since(exit) < PERIOD);
            exits.push(now);
            if exits.len() >= profile.quarantine_threshold as usize
                && self.until.len() < quarantined_max
            {
                exits.clear();
                self.until.insert(node, now + profile.quarantine_duration);
                cx.log(ClusterEvent::NodeQuarantined { node });
                cx.observe(ClusterObservation::Quarantined(node));
            }
        }
    }
}
