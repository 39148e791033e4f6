//! The state of a group: the part that every member shares, and the part that only its owner uses.

use super::progress::GroupProgress;
use super::resource::Resource;
use crate::machines::config::{FIRST_OWNER_WAIT, GroupConfig};
use crate::machines::context::Context;
use crate::machines::io::{Inaction, MoveReason};
use crate::machines::wire::{NodeId, NodeSet, ResourceId};
use std::collections::VecDeque;
use winstorm_base::{SimTime, SortedSet};

/// The operation that the owner is performing on a group.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Activity {
    /// The group is staying on this node. Its resources have reached their desired states or are on
    /// the way to them.
    #[default]
    Steady,
    /// The group's resources are going offline so that it can move to another node.
    Leaving { to: NodeId, why: MoveReason },
    /// All resources are offline, and the handover proposal with this number is pending.
    HandingOver { number: u32 },
    /// The node is stopping and no other node can take the group, so its resources are going
    /// offline.
    Closing,
}

/// The circumstances that decide about all resources of a group alike.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Circumstances {
    pub activity: Activity,
    pub given_up: bool,
    pub may_start: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Group {
    pub config: GroupConfig,
    /// The name of the group's key below `Groups` in the database.
    pub guid: String,
    /// The group's resources in dependency order.
    pub resources: Vec<ResourceId>,
    /// The group's resources in ID order, including those whose dependencies cannot be met.
    pub contents: Vec<ResourceId>,
    /// The resources that are in an "or" group of some dependent.
    pub alternatives: SortedSet<ResourceId>,
    /// The nodes that can run all of `resources`, which is required to own the group (Q224967).
    pub possible_owners: NodeSet,
    /// Whether the group moves with the quorum, because it contains the quorum resource or is the
    /// Cluster Group.
    pub follows_quorum: bool,
    pub holds_quorum: bool,

    // Replicated state: equal on every member after the same update.
    /// The node that owns the group. The value is stale if `vacant` is set or the node has left the
    /// cluster.
    pub owner: Option<NodeId>,
    /// The number of times the owner has changed.
    pub generation: u32,
    /// Whether the group needs a new owner even though its former owner is a member again. This
    /// happens if the owner fails and rejoins before another node has claimed the group.
    pub vacant: bool,
    /// The times of the failovers caused by resource failures within the failover period.
    pub failovers: VecDeque<SimTime>,

    // State local to the owner.
    pub activity: Activity,
    /// The previous owner, if that node gave the group up because it was drained.
    pub drained_from: Option<NodeId>,
    /// The time until which the group stays offline, because the node in its `starts_on` may still join.
    pub waits_until: Option<SimTime>,
    /// Whether the group is waiting to fail back to a node that has come up. The failback happens
    /// when the group's policy allows it.
    pub failback_due: bool,
    /// Whether the group has failed over too often and stays offline until the next retry.
    pub given_up: bool,
    /// The reason that was last reported for not starting the group.
    pub declined: Option<Inaction>,
    /// The circumstances in which the group was last reconciled, or `None` if the group has since
    /// been reloaded or has left this node.
    pub reconciled: Option<Circumstances>,
    pub progress: GroupProgress,
}

impl Group {
    pub(super) fn new(config: GroupConfig) -> Group {
        Group {
            config,
            guid: String::new(),
            resources: Vec::new(),
            contents: Vec::new(),
            alternatives: SortedSet::new(),
            possible_owners: NodeSet::from_bits(u64::MAX),
            follows_quorum: false,
            holds_quorum: false,
            owner: None,
            generation: 0,
            vacant: false,
            failovers: VecDeque::new(),
            activity: Activity::Steady,
            drained_from: None,
            waits_until: None,
            failback_due: false,
            given_up: false,
            declined: None,
            reconciled: None,
            progress: GroupProgress::default(),
        }
    }

    /// Makes the group, which this node has just taken, wait if it is to start on another node.
    pub(super) fn await_first_owner(&mut self, cx: &Context<'_>) {
        let is_misplaced = cx.is_new_cluster
            && self.generation == 1
            && self.config.starts_on.is_some_and(|node| node != cx.me);
        self.waits_until = is_misplaced.then(|| cx.now.time + FIRST_OWNER_WAIT);
    }

    /// Returns `true` if `node` can run every resource of the group.
    pub(super) fn can_run_on(&self, node: NodeId) -> bool {
        self.possible_owners.contains(node)
    }

    /// Returns `true` if `resource` should be online, as far as this group and the database decide.
    pub(super) fn wants(&self, resource: &Resource) -> bool {
        let is_held = self.given_up || self.waits_until.is_some();
        // Without the quorum resource there is no cluster, so only a move takes it offline.
        let is_wanted = resource.is_quorum || !is_held && resource.is_wanted(&self.config);
        self.activity == Activity::Steady && is_wanted && !resource.is_standby
    }

    /// Returns `true` if `node` owns the group, as of the last update applied here.
    pub(super) fn is_owned_by(&self, node: NodeId) -> bool {
        self.owner == Some(node) && !self.vacant
    }
}
