//! Voting that decides which node may form and keep a majority node set (Windows Server 2003).
//!
//! Each node's host shares a folder for the quorum. The node that opens the same file exclusively
//! in more than half of these folders holds the quorum. The coordinator of a running cluster keeps
//! the files open, so a node that cannot see the cluster cannot form a second one. If the
//! coordinator dies, its successor retries until the files are free.
//!
//! In a running cluster, the regroup decides which nodes survive by counting members. A node that
//! formed using the folders of hosts whose services are not running has no such regroup, so it
//! stops when it can no longer reach a majority of the folders (KB 258078).
//!
//! The product's own mechanism was never published; KB 258750 and KB 947713 describe the shares and
//! the majority.

use super::volume::TICKETS_MAX;
use crate::step::{ClusterContext, Notice};
use crate::{FileLocation, FileOperation, FileResult, HaltReason, NodeId, NodeSet, Part, Ticket};
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime};

/// The file that is locked in each shared folder.
const FILE: &str = r"MSCS\owner";

/// The interval at which the coordinator renews its locks, which a host restart or a network
/// failure may have broken.
const ROUND: SimDuration = SimDuration::from_secs(30);

/// The interval at which the coordinator retries its locks while it lacks a majority. This happens
/// while the previous coordinator still holds the locks.
const SHORT_ROUND: SimDuration = SimDuration::from_secs(5);

/// The votes that this node has collected.
#[derive(Debug, Default)]
pub(super) struct Votes {
    voters: NodeSet,
    /// The number of the latest request sent.
    count: u32,
    asked: BTreeMap<u32, NodeId>,
    granted: NodeSet,
    /// The hosts that answered, even if only to report that another node holds the lock.
    reached: NodeSet,
    phase: VotePhase,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum VotePhase {
    #[default]
    Idle,
    /// The node is collecting votes in order to form a cluster. It wins no sooner than `earliest`,
    /// and loses if it has no majority by `latest`.
    Voting { earliest: SimTime, latest: SimTime },
    /// The node holds the quorum. `next` is the time at which it renews all of its locks.
    Holding { next: SimTime },
}

impl Votes {
    /// Starts collecting votes so that this node can form a cluster. The outcome is reported in an
    /// `Arbitrated` notice.
    pub(super) fn begin(&mut self, voters: NodeSet, step: &mut ClusterContext<'_>) {
        let (now, profile) = (step.now.time, &step.config.profile);
        self.phase = VotePhase::Voting {
            earliest: now + profile.arbitration_min,
            latest: now + profile.arbitration_max,
        };
        self.voters = voters;
        self.ask(step);
    }

    /// Acquires or renews the locks as the coordinator of a running cluster.
    pub(super) fn hold(&mut self, voters: NodeSet, step: &mut ClusterContext<'_>) {
        self.voters = voters;
        self.phase = VotePhase::Holding { next: step.now.time + ROUND };
        self.ask(step);
    }

    /// Releases the locks so that another node can coordinate.
    pub(super) fn release(&mut self, step: &mut ClusterContext<'_>) {
        if self.phase != VotePhase::Idle {
            self.phase = VotePhase::Idle;
            for node in self.granted.iter() {
                self.request(node, FileOperation::Unlock, step);
            }
            (self.granted, self.asked) = (NodeSet::EMPTY, BTreeMap::new());
        }
    }

    fn ask(&mut self, step: &mut ClusterContext<'_>) {
        (self.granted, self.reached) = (NodeSet::EMPTY, NodeSet::EMPTY);
        self.asked.clear();
        for node in self.voters.iter() {
            let number = self.request(node, FileOperation::Lock, step);
            self.asked.insert(number, node);
        }
    }

    fn request(
        &mut self,
        node: NodeId,
        operation: FileOperation,
        step: &mut ClusterContext<'_>,
    ) -> u32 {
        self.count = (self.count + 1) & TICKETS_MAX;
        let number = self.count | !TICKETS_MAX;
        let ticket = Ticket { part: Part::Quorum, number };
        step.file(ticket, FileLocation::Replica(node), FILE.into(), operation);
        number
    }

    fn majority(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    /// Schedules an early renewal of the locks on the shared folders. Called when a folder was
    /// unreachable, because the lock on that folder may have been lost.
    pub(crate) fn renew_soon(&mut self, step: &ClusterContext<'_>) {
        if let VotePhase::Holding { next } = &mut self.phase {
            *next = (*next).min(step.now.time + SHORT_ROUND);
        }
    }

    /// Handles a file operation that failed to reach a majority of the shared folders.
    ///
    /// If this node holds the quorum and the current members are not a majority of the voters, the
    /// node halts. It does not check its locks first, because another node could win the quorum in
    /// the meantime.
    pub(super) fn failed(&self, members: NodeSet, step: &mut ClusterContext<'_>) {
        let is_holding = matches!(self.phase, VotePhase::Holding { .. });
        if is_holding && members.intersection(self.voters).len() < self.majority() {
            step.notice(Notice::Halt(HaltReason::LostQuorum));
        }
    }

    /// Handles the completion of a lock request. `members` are the current cluster members.
    pub(super) fn ended(
        &mut self,
        ticket: Ticket,
        result: FileResult,
        members: NodeSet,
        step: &mut ClusterContext<'_>,
    ) {
        let Some(node) = self.asked.remove(&ticket.number) else { return };
        if matches!(result, FileResult::Done | FileResult::Locked) {
            self.reached.insert(node);
        }
        if result == FileResult::Done {
            self.granted.insert(node);
        }
        let has_majority = self.granted.len() >= self.majority();
        let is_lost = self.granted.len() + self.asked.len() < self.majority();
        let majority = self.majority();
        let may_be_two =
            self.reached.len() < majority && members.intersection(self.voters).len() < majority;
        match &mut self.phase {
            VotePhase::Voting { earliest, .. } if has_majority && step.now.time >= *earliest => {
                self.decide(true, step);
            }
            VotePhase::Voting { .. } if is_lost => self.decide(false, step),
            VotePhase::Holding { .. } if self.asked.is_empty() && may_be_two => {
                step.notice(Notice::Halt(HaltReason::LostQuorum));
            }
            VotePhase::Holding { next } if self.asked.is_empty() && !has_majority => {
                *next = step.now.time + SHORT_ROUND;
            }
            VotePhase::Voting { .. } | VotePhase::Holding { .. } | VotePhase::Idle => {}
        }
    }

    fn decide(&mut self, won: bool, step: &mut ClusterContext<'_>) {
        if won {
            self.phase = VotePhase::Holding { next: step.now.time + ROUND };
        } else {
            self.release(step);
        }
        step.notice(Notice::Arbitrated { won });
    }

    /// Handles an expired timer. A node that is collecting votes decides whether it has won. A node
    /// that holds the quorum renews its locks.
    pub(super) fn on_deadline(&mut self, step: &mut ClusterContext<'_>) {
        let now = step.now.time;
        match self.phase {
            VotePhase::Voting { earliest, .. }
                if earliest <= now && self.granted.len() >= self.majority() =>
            {
                self.decide(true, step);
            }
            VotePhase::Voting { latest, .. } if latest <= now => self.decide(false, step),
            VotePhase::Holding { next } if next <= now => self.hold(self.voters, step),
            VotePhase::Voting { .. } | VotePhase::Holding { .. } | VotePhase::Idle => {}
        }
    }

    /// Returns the time at which the vote is decided or the quorum locks must be renewed. Returns
    /// `None` if this node is neither collecting votes nor holding the quorum.
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        match self.phase {
            VotePhase::Idle => None,
            VotePhase::Voting { earliest, .. } if self.granted.len() >= self.majority() => {
                Some(earliest)
            }
            VotePhase::Voting { latest, .. } => Some(latest),
            VotePhase::Holding { next } => Some(next),
        }
    }
}
