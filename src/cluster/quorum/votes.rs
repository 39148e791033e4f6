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
use crate::context::{Context, Notice};
use crate::{FileLocation, FileOperation, FileResult, HaltReason, NodeId, NodeSet, Part, Ticket};
use winstorm_base::{SimDuration, SimTime, SortedMap};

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
    asked: SortedMap<u32, NodeId>,
    granted: NodeSet,
    /// The hosts that answered, even if only to report that another node holds the lock.
    reached: NodeSet,
    phase: Phase,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum Phase {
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
    pub(super) fn begin(&mut self, voters: NodeSet, cx: &mut Context<'_>) {
        let (now, profile) = (cx.now.time, &cx.config.profile);
        self.phase = Phase::Voting {
            earliest: now + profile.arbitration_min,
            latest: now + profile.arbitration_max,
        };
        self.voters = voters;
        self.ask(cx);
    }

    /// Acquires or renews the locks as the coordinator of a running cluster.
    pub(super) fn hold(&mut self, voters: NodeSet, cx: &mut Context<'_>) {
        self.voters = voters;
        self.phase = Phase::Holding { next: cx.now.time + ROUND };
        self.ask(cx);
    }

    /// Releases the locks so that another node can coordinate.
    pub(super) fn release(&mut self, cx: &mut Context<'_>) {
        if self.phase != Phase::Idle {
            self.phase = Phase::Idle;
            for node in self.granted.iter() {
                self.request(node, FileOperation::Unlock, cx);
            }
            (self.granted, self.asked) = (NodeSet::EMPTY, SortedMap::new());
        }
    }

    fn ask(&mut self, cx: &mut Context<'_>) {
        (self.granted, self.reached) = (NodeSet::EMPTY, NodeSet::EMPTY);
        self.asked.clear();
        for node in self.voters.iter() {
            let number = self.request(node, FileOperation::Lock, cx);
            self.asked.insert(number, node);
        }
    }

    fn request(&mut self, node: NodeId, operation: FileOperation, cx: &mut Context<'_>) -> u32 {
        self.count = (self.count + 1) & TICKETS_MAX;
        let number = self.count | !TICKETS_MAX;
        let ticket = Ticket { part: Part::Quorum, number };
        cx.file(ticket, FileLocation::Replica(node), FILE.into(), operation);
        number
    }

    fn majority(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    /// Schedules an early renewal of the locks on the shared folders. Called when a folder was
    /// unreachable, because the lock on that folder may have been lost.
    pub(crate) fn renew_soon(&mut self, cx: &Context<'_>) {
        if let Phase::Holding { next } = &mut self.phase {
            *next = (*next).min(cx.now.time + SHORT_ROUND);
        }
    }

    /// Handles a file operation that failed to reach a majority of the shared folders.
    ///
    /// If this node holds the quorum and the current members are not a majority of the voters, the
    /// node halts. It does not check its locks first, because another node could win the quorum in
    /// the meantime.
    pub(super) fn failed(&self, members: NodeSet, cx: &mut Context<'_>) {
        let is_holding = matches!(self.phase, Phase::Holding { .. });
        if is_holding && members.intersection(self.voters).len() < self.majority() {
            cx.notice(Notice::Halt(HaltReason::LostQuorum));
        }
    }

    /// Handles the completion of a lock request. `members` are the current cluster members.
    pub(super) fn ended(
        &mut self,
        ticket: Ticket,
        result: FileResult,
        members: NodeSet,
        cx: &mut Context<'_>,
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
        let may_be_split =
            self.reached.len() < majority && members.intersection(self.voters).len() < majority;
        match &mut self.phase {
            Phase::Voting { earliest, .. } if has_majority && cx.now.time >= *earliest => {
                self.decide(true, cx);
            }
            Phase::Voting { .. } if is_lost => self.decide(false, cx),
            Phase::Holding { .. } if self.asked.is_empty() && may_be_split => {
                cx.notice(Notice::Halt(HaltReason::LostQuorum));
            }
            Phase::Holding { next } if self.asked.is_empty() && !has_majority => {
                *next = cx.now.time + SHORT_ROUND;
            }
            Phase::Voting { .. } | Phase::Holding { .. } | Phase::Idle => {}
        }
    }

    fn decide(&mut self, won: bool, cx: &mut Context<'_>) {
        if won {
            self.phase = Phase::Holding { next: cx.now.time + ROUND };
        } else {
            self.release(cx);
        }
        cx.notice(Notice::Arbitrated { won });
    }

    /// Handles an expired timer. A node that is collecting votes decides whether it has won. A node
    /// that holds the quorum renews its locks.
    pub(super) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        match self.phase {
            Phase::Voting { earliest, .. }
                if earliest <= now && self.granted.len() >= self.majority() =>
            {
                self.decide(true, cx);
            }
            Phase::Voting { latest, .. } if latest <= now => self.decide(false, cx),
            Phase::Holding { next } if next <= now => self.hold(self.voters, cx),
            Phase::Voting { .. } | Phase::Holding { .. } | Phase::Idle => {}
        }
    }

    /// Returns the time at which the vote is decided or the quorum locks must be renewed. Returns
    /// `None` if this node is neither collecting votes nor holding the quorum.
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        match self.phase {
            Phase::Idle => None,
            Phase::Voting { earliest, .. } if self.granted.len() >= self.majority() => {
                Some(earliest)
            }
            Phase::Voting { latest, .. } => Some(latest),
            Phase::Holding { next } => Some(next),
        }
    }
}
