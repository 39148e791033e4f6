//! The choice of the node that forms a cluster without a witness.
//!
//! A node that finds no cluster asks the other starting nodes for their votes. Each votes for one
//! candidate at a time, and a candidate gives way to one with a lower number. The winner forms the
//! cluster, and the others join it. Until the members have quorum by themselves, the winner keeps
//! renewing its votes, and halts if it has too few.
//!
//! The product's own mechanism was never published, so the messages and times are winstorm's.

use super::context::{Context, Notice};
use super::io::HaltReason;
use super::votes::{Partition, Verdict, Votes};
use super::wire::{Ballot, NodeId, NodeSet};
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// How long a starting service waits for enough other nodes. This is well above the delay after
/// which a halted service restarts, so that nodes cannot keep missing each other.
pub(super) const WAIT_FOR_VOTERS: SimDuration = SimDuration::from_mins(5);

/// The interval at which a candidate asks for votes.
const REQUEST_INTERVAL: SimDuration = SimDuration::from_secs(1);

/// How long a candidate counts a vote, from the time of its request.
const VOTE_LIFETIME: SimDuration = SimDuration::from_secs(10);

/// How long a voter refuses other candidates. It exceeds [`VOTE_LIFETIME`], because clocks drift.
const PLEDGE_LIFETIME: SimDuration = SimDuration::from_secs(15);

/// One node's part in the election, as a candidate or as a voter.
#[derive(Clone, Debug, Default)]
pub(super) struct Election {
    candidacy: Option<Candidacy>,
    pledge: Option<Pledge>,
}

#[derive(Clone, Debug)]
struct Candidacy {
    began: SimTime,
    next_request: SimTime,
    has_won: bool,
    /// The time of the latest request that each node has granted.
    granted: SortedMap<NodeId, SimTime>,
}

/// The vote that this node has given to another.
#[derive(Copy, Clone, Debug)]
struct Pledge {
    candidate: NodeId,
    /// The time of the request, on the candidate's clock.
    requested: SimTime,
    until: SimTime,
}

impl Election {
    /// Makes this node a candidate. The outcome is an `Arbitrated` notice.
    pub(super) fn stand(&mut self, votes: Votes, cx: &mut Context<'_>) {
        let now = cx.now.time;
        if self.pledged_to(now).is_some() {
            return cx.notice(Notice::Arbitrated { won: false });
        }
        let granted = SortedMap::new();
        self.candidacy = Some(Candidacy { began: now, next_request: now, has_won: false, granted });
        self.on_deadline(votes, NodeSet::EMPTY, cx);
    }

    /// Handles a message of the election. `in_cluster` says whether this node is a member or is
    /// forming a cluster.
    pub(super) fn receive(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        votes: Votes,
        in_cluster: bool,
        cx: &mut Context<'_>,
    ) {
        match ballot {
            Ballot::Request { .. } if in_cluster => send(from, Ballot::ClusterExists, cx),
            Ballot::Request { sent, voters } => self.consider(from, sent, voters, votes, cx),
            Ballot::Vote { requested } => {
                if let Some(own) = self.candidacy.as_mut().filter(|own| own.began <= requested) {
                    own.granted.insert(from, requested);
                }
            }
            Ballot::ClusterExists => {
                if self.candidacy.as_ref().is_some_and(|own| !own.has_won) {
                    self.withdraw(votes, cx);
                }
            }
            Ballot::Withdrawal { sent } => {
                self.pledge.take_if(|pledge| pledge.candidate == from && pledge.requested <= sent);
            }
        }
    }

    /// Counts the votes and asks for them again. `members` is empty until the cluster has formed.
    pub(super) fn on_deadline(&mut self, votes: Votes, members: NodeSet, cx: &mut Context<'_>) {
        let now = cx.now.time;
        let profile = &cx.config.profile;
        let Some(own) = &mut self.candidacy else { return };
        if has_quorum(votes, members) {
            self.candidacy = None;
            return;
        }
        let has_enough = has_quorum(votes, own.supporters(cx).union(members));
        let waited = now.since(own.began);
        if own.has_won && !has_enough {
            return cx.notice(Notice::Halt(HaltReason::LostMajority));
        } else if !own.has_won && has_enough && waited >= profile.arbitration_min {
            own.has_won = true;
            cx.notice(Notice::Arbitrated { won: true });
        } else if !own.has_won && waited >= profile.arbitration_max {
            return self.withdraw(votes, cx);
        }
        own.next_request = now + REQUEST_INTERVAL;
        for voter in votes.voters.without(members).except(cx.me).iter() {
            send(voter, Ballot::Request { sent: now, voters: votes.voters }, cx);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        self.candidacy.as_ref().map(|own| own.next_request)
    }

    /// Votes for `candidate`, which knows the voters `their_voters`, if this node is free to.
    fn consider(
        &mut self,
        candidate: NodeId,
        requested: SimTime,
        their_voters: NodeSet,
        votes: Votes,
        cx: &mut Context<'_>,
    ) {
        // Nodes are only ever evicted, so the longer list of voters is out of date.
        let (theirs, ours) = (their_voters.len(), votes.voters.len());
        // An evicted node cannot stand itself, and the candidate may need its vote to read the quorum
        // log and learn of the eviction.
        let knows_better = theirs > ours && votes.voters.contains(cx.me);
        if knows_better || self.pledged_to(cx.now.time).is_some_and(|other| other != candidate) {
            return;
        }
        if let Some(own) = &self.candidacy {
            let is_preferred = theirs < ours || candidate < cx.me;
            if !is_preferred || has_quorum(votes, own.supporters(cx)) {
                return;
            }
            self.withdraw(votes, cx);
        }
        self.pledge = Some(Pledge { candidate, requested, until: cx.now.time + PLEDGE_LIFETIME });
        send(candidate, Ballot::Vote { requested }, cx);
    }

    fn withdraw(&mut self, votes: Votes, cx: &mut Context<'_>) {
        self.candidacy = None;
        for voter in votes.voters.except(cx.me).iter() {
            send(voter, Ballot::Withdrawal { sent: cx.now.time }, cx);
        }
        cx.notice(Notice::Arbitrated { won: false });
    }

    fn pledged_to(&self, now: SimTime) -> Option<NodeId> {
        self.pledge.filter(|pledge| now < pledge.until).map(|pledge| pledge.candidate)
    }
}

impl Candidacy {
    /// Returns the candidate and the nodes whose votes still count.
    fn supporters(&self, cx: &Context<'_>) -> NodeSet {
        let mut supporters = NodeSet::only(cx.me);
        for (&node, &requested) in &self.granted {
            if cx.now.time < requested + VOTE_LIFETIME {
                supporters.insert(node);
            }
        }
        supporters
    }
}

fn has_quorum(votes: Votes, nodes: NodeSet) -> bool {
    votes.decide(Partition::starting(nodes)) == Verdict::Continues
}

fn send(to: NodeId, ballot: Ballot, cx: &mut Context<'_>) {
    cx.notice(Notice::SendBallot { to, ballot });
}
