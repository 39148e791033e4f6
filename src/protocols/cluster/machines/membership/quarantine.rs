//! Quarantine, which keeps a node that drops out repeatedly from joining (Server 2016 and later).
//!
//! Each member counts the exits, beginning with those of its sponsor.
//! A node joins only if every member admits it. One that has learned of its quarantine stays out by itself,
//! even if the members fail.

use crate::machines::context::Context;
use crate::machines::events::ClusterEvent;
use crate::machines::io::ClusterObservation;
use crate::machines::wire::{NodeExit, NodeId, NodeSet, Wire};
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// The period over which the exits of a node are counted.
pub(crate) const QUARANTINE_PERIOD: SimDuration = SimDuration::from_hours(1);

#[derive(Clone, Debug, Default)]
pub(crate) struct Quarantine {
    /// The nodes that have left unannounced since this node last had quorum.
    dropped: NodeSet,
    /// The times until which each node's recent exits count.
    exits: SortedMap<NodeId, Vec<SimTime>>,
    /// The end of each quarantine.
    until: SortedMap<NodeId, SimTime>,
}

impl Quarantine {
    pub(crate) fn contains(&self, node: NodeId, now: SimTime) -> bool {
        !self.remaining(node, now).is_zero()
    }

    /// Returns the time for which `node` remains in quarantine, which is zero if it is not in quarantine.
    pub(super) fn remaining(&self, node: NodeId, now: SimTime) -> SimDuration {
        self.until.get(&node).map_or(SimDuration::ZERO, |&until| until.max(now).since(now))
    }

    pub(super) fn insert(&mut self, node: NodeId, until: SimTime) {
        self.until.insert(node, until);
    }

    pub(super) fn clear(&mut self, node: NodeId) {
        self.until.remove(&node);
    }

    /// Encodes the exits for a joining node. The times are relative, because its clock differs.
    pub(crate) fn snapshot(&self, now: SimTime) -> Vec<u8> {
        let mut exits = Vec::new();
        let mut add = |node, until: SimTime, is_quarantined| {
            if now < until {
                exits.push(NodeExit {
                    node,
                    is_quarantined,
                    remaining_ns: until.since(now).nanos(),
                });
            }
        };
        for (&node, times) in self.exits.iter() {
            for &until in times {
                add(node, until, false);
            }
        }
        for (&node, &until) in self.until.iter() {
            add(node, until, true);
        }
        if exits.is_empty() { Vec::new() } else { exits.to_bytes() }
    }

    /// Replaces the exits with those of the sponsor's [snapshot](Quarantine::snapshot).
    pub(crate) fn restore(&mut self, snapshot: &[u8], now: SimTime) {
        *self = Quarantine::default();
        for exit in Vec::<NodeExit>::decode(snapshot).unwrap_or_default() {
            let until = now + SimDuration::from_nanos(exit.remaining_ns);
            if exit.is_quarantined {
                self.until.insert(exit.node, until);
            } else {
                self.exits.entry(exit.node).or_default().push(until);
            }
        }
    }

    /// Records that a regroup has removed `nodes`, which had not announced that they were leaving.
    pub(super) fn add_dropped(&mut self, nodes: NodeSet) {
        self.dropped = self.dropped.union(nodes);
    }

    /// Counts the exits of the dropped nodes, now that the remaining members have quorum.
    pub(crate) fn count_exits(&mut self, cx: &mut Context<'_>) {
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
            exits.retain(|&until| now < until);
            exits.push(now + QUARANTINE_PERIOD);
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
