//! The files of a majority node set, as the quorum owner replicates them to the nodes' shares.
//!
//! 1. A new owner *claims* the shares with a higher epoch than any before. A share that grants the
//!    claim returns its replica, and refuses earlier owners from then on.
//! 2. The owner takes the newest replica among a majority, keeps it in memory, and *installs* it on
//!    every share.
//! 3. Each later operation is confirmed once a majority has stored it and all that came before it.
//!    Any two majorities have a share in common, so the next owner finds it (US6401120).
//!
//! A share that has missed anything, or whose node joins, receives all files again. An owner that
//! cannot reach a majority halts.
//!
//! A node's own database may lack the latest evictions, so each replica lists the remaining nodes, and
//! a claim needs a majority of those in the newest one. Nodes are evicted one at a time, and the
//! majorities before and after one eviction always overlap.

use super::volume::{FilePurpose, Finished};
use crate::machines::context::{Context, Notice};
use crate::machines::io::{
    ClusterObservation, ClusterOutput, FileOperation, FileResult, HaltReason, ShareHost,
};
use crate::machines::votes::Votes;
use crate::machines::wire::{
    FileChange, NodeId, NodeSet, ShareFile, ShareRequest, ShareResponse, Stamp,
};
use std::collections::VecDeque;
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// The delay before a share that has failed is tried again. This is a guess.
const RETRY_DELAY: SimDuration = SimDuration::from_secs(5);

/// The number of failures in a row after which a share counts as lost until it responds. This is a
/// guess.
const FAILURES_MAX: u32 = 3;

/// How long a claim waits for further shares if its majority includes an empty replica. That node
/// may have been reinstalled, and then the others of this majority may not have the newest files.
const WAIT_FOR_ALL: SimDuration = SimDuration::from_secs(5);

/// The number of claims in a row after which the owner gives way to its rival.
const CLAIMS_MAX: u32 = 16;

/// The number of changes that wait for a slow share. Beyond that, it receives all files instead.
const BACKLOG_MAX: usize = 256;

/// The quorum owner's view of the replicas.
#[derive(Clone, Debug, Default)]
pub(super) struct Replicas {
    votes: Votes,
    shares: SortedMap<NodeId, Share>,
    /// The epoch of the latest claim. Its lowest byte is the node's number, which makes it unique.
    epoch: u64,
    claim: Option<Claim>,
    /// The number of claims since a majority last confirmed an operation.
    claims: u32,
    /// The current files, or `None` until the first claim has succeeded.
    copy: Option<Replica>,
    /// The operations that wait for the first claim.
    postponed: Vec<Request>,
    /// The number of operations, including reads, that have been performed on `copy`.
    operations: u64,
    /// The latest of those operations, which a majority has yet to confirm.
    unconfirmed: VecDeque<Finished>,
}

/// A claim in progress.
#[derive(Clone, Debug, Default)]
struct Claim {
    granted: NodeSet,
    /// The shares in `granted` that have never been written.
    empty: NodeSet,
    newest: Replica,
    /// The end of [`WAIT_FOR_ALL`], or `None` if it has passed.
    waits_until: Option<SimTime>,
}

#[derive(Clone, Debug, Default)]
struct Replica {
    stamp: Stamp,
    /// The files, by their paths in lowercase.
    files: SortedMap<String, ShareFile>,
}

#[derive(Clone, Debug)]
struct Request {
    purpose: FilePurpose,
    path: String,
    operation: FileOperation,
}

/// The owner's knowledge of one share, which receives one request at a time.
#[derive(Clone, Debug, Default)]
struct Share {
    in_flight: Option<InFlight>,
    /// The version of the replica after the requests so far, or `None` if it needs all files.
    base: Option<Stamp>,
    /// The changes since `base`.
    backlog: Vec<FileChange>,
    /// The number of operations that the share has confirmed in the current epoch.
    confirmed: u64,
    failures: u32,
    retry_at: Option<SimTime>,
}

#[derive(Copy, Clone, Debug)]
struct InFlight {
    epoch: u64,
    /// The number of operations that the request covers.
    operations: u64,
    installs: bool,
}

impl Replicas {
    /// Starts to claim the shares of `nodes`.
    pub(super) fn open(nodes: NodeSet, votes: Votes, cx: &mut Context<'_>) -> Replicas {
        let shares = nodes.iter().map(|node| (node, Share::default())).collect();
        let mut replicas = Replicas { votes, shares, ..Replicas::default() };
        replicas.claim_after(0, cx);
        replicas.send_requests(cx);
        replicas
    }

    /// Continues with the shares of `nodes`, after an eviction.
    pub(super) fn reconfigure(&mut self, nodes: NodeSet, votes: Votes, cx: &mut Context<'_>) {
        self.shares.retain(|&node, _| nodes.contains(node));
        self.votes = votes;
        if let Some(Replica { stamp, .. }) =
            self.copy.as_mut().filter(|copy| copy.stamp.nodes != nodes)
        {
            *stamp = Stamp { version: stamp.version + 1, nodes, ..*stamp };
            // Any operation takes the new stamp to the shares.
            self.begin(FilePurpose::Nothing, "", FileOperation::List, cx);
        }
    }

    /// Sends all files to a node that has joined, because it may have lost its disk.
    pub(super) fn node_joined(&mut self, node: NodeId, cx: &mut Context<'_>) {
        if let Some(share) = self.shares.get_mut(&node) {
            *share = Share { in_flight: share.in_flight, ..Share::default() };
            self.send_requests(cx);
        }
    }

    /// Starts a file operation. [`Replicas::pop_confirmed`] returns the results, in order.
    pub(super) fn begin(
        &mut self,
        purpose: FilePurpose,
        path: &str,
        operation: FileOperation,
        cx: &mut Context<'_>,
    ) {
        self.perform(Request { purpose, path: path.into(), operation });
        self.send_requests(cx);
    }

    /// Removes and returns the oldest operation, if a majority has confirmed it.
    pub(super) fn pop_confirmed(&mut self) -> Option<Finished> {
        let finished = self.operations - self.unconfirmed.len() as u64;
        if !self.is_majority(|share| share.confirmed > finished) {
            return None;
        }
        self.claims = 0;
        self.unconfirmed.pop_front()
    }

    /// Returns the purposes of the operations that have not finished.
    pub(super) fn abandon(self) -> Vec<FilePurpose> {
        let unconfirmed = self.unconfirmed.iter().map(|operation| operation.purpose);
        unconfirmed.chain(self.postponed.iter().map(|operation| operation.purpose)).collect()
    }

    pub(super) fn on_response(
        &mut self,
        node: NodeId,
        response: ShareResponse,
        cx: &mut Context<'_>,
    ) {
        // The node may have been evicted in the meantime.
        let Some(share) = self.shares.get_mut(&node) else { return };
        let Some(request) = share.in_flight.take() else { return };
        match response {
            ShareResponse::Failed | ShareResponse::Witness(_) => {
                let failures = share.failures + 1;
                let retry_at = Some(cx.now.time + RETRY_DELAY);
                *share = Share { failures, retry_at, ..Share::default() };
                if !self.is_majority(|share| share.failures < FAILURES_MAX) {
                    return cx.notice(Notice::Halt(HaltReason::LostReplicas));
                }
            }
            _ if request.epoch != self.epoch => {}
            ShareResponse::Superseded { epoch } => self.claim_after(epoch, cx),
            ShareResponse::Stored => {
                (share.confirmed, share.failures) = (request.operations, 0);
                if request.installs {
                    cx.observe(ClusterObservation::ReplicaInstalled(node));
                }
            }
            ShareResponse::Claimed { stamp, files } => {
                // The claim may have succeeded without this share.
                if let Some(claim) = &mut self.claim {
                    if self.votes.voters.contains(node) {
                        claim.add(node, stamp, files);
                    } else {
                        // Under forced quorum, the replicas of the other nodes are overwritten.
                        claim.granted.insert(node);
                    }
                    self.finish_claim(cx);
                }
            }
        }
        self.send_requests(cx);
    }

    pub(super) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        for share in self.shares.values_mut() {
            share.retry_at.take_if(|at| *at <= now);
        }
        if let Some(claim) = &mut self.claim {
            claim.waits_until.take_if(|until| *until <= now);
            self.finish_claim(cx);
        }
        self.send_requests(cx);
    }

    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        let retries = self.shares.values().filter_map(|share| share.retry_at);
        retries.chain(self.claim.as_ref().and_then(|claim| claim.waits_until)).min()
    }

    /// Starts a claim with an epoch above `epoch`.
    ///
    /// An owner that is already running does this too. The node that has superseded it may have
    /// failed before it wrote anything, and the claim shows whether it did.
    fn claim_after(&mut self, epoch: u64, cx: &mut Context<'_>) {
        self.claims += 1;
        if self.claims > CLAIMS_MAX {
            cx.notice(Notice::Halt(HaltReason::LostReplicas));
        }
        self.epoch = (epoch / 256 + 1) * 256 + u64::from(cx.me.0);
        self.claim =
            Some(Claim { waits_until: Some(cx.now.time + WAIT_FOR_ALL), ..Claim::default() });
        for share in self.shares.values_mut() {
            (share.base, share.confirmed) = (None, 0);
        }
    }

    /// Ends the claim if enough shares have granted it.
    fn finish_claim(&mut self, cx: &mut Context<'_>) {
        let Some(claim) = &mut self.claim else { return };
        let mut nodes: NodeSet = self.shares.keys().copied().collect();
        if claim.newest.stamp != Stamp::default() {
            nodes = nodes.intersection(claim.newest.stamp.nodes);
        }
        if !nodes.contains(cx.me) {
            return cx.notice(Notice::Halt(HaltReason::Evicted));
        }
        self.votes.voters = self.votes.voters.intersection(nodes);
        let may_learn_more =
            claim.waits_until.is_some() && !claim.granted.is_superset(self.votes.voters);
        let counted =
            if may_learn_more { claim.granted.without(claim.empty) } else { claim.granted };
        if !self.votes.is_majority(counted) {
            return;
        }
        match &self.copy {
            None => cx.observe(ClusterObservation::ReplicasRead(claim.granted)),
            // Another node has been the owner in the meantime.
            Some(own) if claim.newest.stamp > own.stamp => {
                return cx.notice(Notice::Halt(HaltReason::LostReplicas));
            }
            Some(_) => {}
        }
        let copy = self.copy.get_or_insert(std::mem::take(&mut claim.newest));
        copy.stamp = Stamp { epoch: self.epoch, nodes, ..copy.stamp };
        self.claim = None;
        for operation in std::mem::take(&mut self.postponed) {
            self.perform(operation);
        }
    }

    /// Performs an operation on the copy in memory, and queues its change for the shares.
    fn perform(&mut self, request: Request) {
        let Some(copy) = &mut self.copy else { return self.postponed.push(request) };
        let Request { purpose, path, operation } = request;
        let mut result = FileResult::Done;
        let change = match operation {
            FileOperation::Read => {
                let file = copy.files.get(&path.to_ascii_lowercase());
                result = FileResult::Content(file.map(|file| file.bytes.clone()));
                None
            }
            FileOperation::List => {
                result =
                    FileResult::Names(copy.files.values().map(|file| file.path.clone()).collect());
                None
            }
            FileOperation::Replace(bytes) | FileOperation::Overwrite(bytes) => {
                Some(FileChange::Replace(ShareFile { path, bytes }))
            }
            FileOperation::Append(bytes) => Some(FileChange::Append(ShareFile { path, bytes })),
            FileOperation::Delete => Some(FileChange::Delete(path)),
            FileOperation::ReplaceHive(_) => {
                unreachable!("only a node's own database is written so")
            }
        };
        if let Some(change) = change {
            for share in self.shares.values_mut().filter(|share| share.base.is_some()) {
                share.backlog.push(change.clone());
                if share.backlog.len() > BACKLOG_MAX {
                    share.base = None;
                }
            }
            copy.apply(change);
        }
        self.operations += 1;
        self.unconfirmed.push_back(Finished { purpose, result });
    }

    /// Sends the next request to each share that needs one and is ready for it.
    fn send_requests(&mut self, cx: &mut Context<'_>) {
        let Replicas { epoch, operations, .. } = *self;
        for (&node, share) in &mut self.shares {
            let is_current = share.base.is_some() && share.confirmed == operations;
            if is_current || share.in_flight.is_some() || share.retry_at.is_some() {
                continue;
            }
            let request = match &self.claim {
                Some(claim) if claim.granted.contains(node) => continue,
                Some(_) => ShareRequest::Claim { epoch },
                None => share.catch_up(self.copy.as_ref().expect("a claim has succeeded")),
            };
            let installs = matches!(request, ShareRequest::Install { .. });
            share.in_flight = Some(InFlight { epoch, operations, installs });
            cx.out.push(ClusterOutput::Share {
                host: ShareHost::Node(node),
                request: Box::new(request),
            });
        }
    }

    fn is_majority(&self, counts: impl Fn(&Share) -> bool) -> bool {
        let counted = self.shares.iter().filter(|(_, share)| counts(share));
        self.votes.is_majority(counted.map(|(&node, _)| node).collect())
    }
}

impl Claim {
    fn add(&mut self, node: NodeId, stamp: Stamp, files: Vec<ShareFile>) {
        self.granted.insert(node);
        if stamp == Stamp::default() {
            self.empty.insert(node);
        } else if stamp > self.newest.stamp {
            let files = files.into_iter().map(|file| (file.path.to_ascii_lowercase(), file));
            self.newest = Replica { stamp, files: files.collect() };
        }
    }
}

impl Replica {
    fn apply(&mut self, change: FileChange) {
        self.stamp.version += 1;
        match change {
            FileChange::Replace(file) => {
                _ = self.files.insert(file.path.to_ascii_lowercase(), file)
            }
            FileChange::Append(ShareFile { path, bytes }) => {
                let file = self.files.entry(path.to_ascii_lowercase());
                file.or_insert(ShareFile { path, bytes: Vec::new() }).bytes.extend(bytes);
            }
            FileChange::Delete(path) => _ = self.files.remove(&path.to_ascii_lowercase()),
        }
    }
}

impl Share {
    /// Returns the request that makes this share equal to `copy`.
    fn catch_up(&mut self, copy: &Replica) -> ShareRequest {
        let stamp = copy.stamp;
        let changes = std::mem::take(&mut self.backlog);
        match self.base.replace(stamp) {
            Some(base) => ShareRequest::Update { base, stamp, changes },
            None => ShareRequest::Install { stamp, files: copy.files.values().cloned().collect() },
        }
    }
}
