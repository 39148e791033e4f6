//! Global updates: a single order of changes for all members (US6163855; FTCS-28 1998).
//!
//! One member is the *locker*. It grants the update lock, with the update's sequence number, to one
//! *sender* at a time. The sender delivers the update to the locker first, applies it itself,
//! delivers it to each other member in node order, and then releases the lock. Database changes are
//! always sent by the node that holds the quorum, whichever node requested them. That node validates
//! them while it holds the lock, so that no other update can come in between. They are written to the
//! quorum log before any node applies them (US6449734), and are refused if the log cannot be written.
//!
//! When members leave, every survivor reports its last update, and the one it is sending, to the
//! locker. If the old locker is gone, the lowest-numbered member takes over. The locker distributes
//! every reported update to all members and frees the lock, and senders whose updates were not
//! reported request the lock again. An update that one survivor has applied therefore reaches all
//! of them in the same order, whether the sender, the locker or both died.
//!
//! A failover cluster has no quorum log. Each node sends its own changes, a member acknowledges an update
//! only when it is on its disk, and a repair ends only when the members have found that they have quorum.
//!
//! The protocol relies on three guarantees of the transport: messages arrive in order, none is lost
//! between members, and none is delivered from a node that has left.
//!
//! A change must keep these rules:
//!
//! - A node's proposals are sent one at a time and in order. The newest applied origin of each node
//!   (`seen`) is therefore enough to recognize a proposal that is repeated after a failure.
//! - A node sends no messages to itself, but calls the handler directly, and that call may run a
//!   whole update. Set `sending` before requesting or releasing the lock.
//! - Every `WriteLog` notice gets one call of `validated`, and every change that this returns gets
//!   one call of `logged`, in order. Obsolete results are recognized only by counting them.

mod repair;

use super::context::{Context, Notice, Proposer};
use super::database::affects_configuration;
use super::io::{ClusterObservation, HaltReason};
use super::wire::{
    ClusterError, DbChange, DecodeResult, NodeId, NodeSet, RepairReport, RpcKind, SequencedUpdate,
    Update, UpdateMessage, UpdateOrder, UpdateOrigin, Wire, errors,
};
use std::collections::VecDeque;
use std::sync::Arc;
use winstorm_base::SortedMap;

/// An update that this node has proposed.
#[derive(Clone, Debug)]
struct QueuedProposal {
    number: u32,
    asker: Proposer,
    update: Update,
}

/// A database change that another node has asked the quorum owner to send.
#[derive(Clone, Debug)]
struct ForwardedProposal {
    origin: UpdateOrigin,
    update: Update,
}

/// This node's progress in sending one global update to the other members.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
enum Sending {
    #[default]
    Idle,
    /// The node has requested the lock from the locker.
    Requested { origin: UpdateOrigin, update: Update },
    /// The node holds the lock, and checks the change against the database.
    Validating(SequencedUpdate),
    /// The node holds the lock for a `NodeUp`, and first sends the joiner a current snapshot.
    Refreshing(SequencedUpdate),
    /// The change is being written to the quorum log.
    Logging(SequencedUpdate),
    /// The update is being delivered to the members one at a time. `waiting_for` is the node whose
    /// acknowledgement is awaited.
    Spreading { sequenced: SequencedUpdate, remaining: Recipients, waiting_for: NodeId },
}

/// The nodes that have yet to receive an update. The sets are served in order: the locker, the
/// sender, the other members, and the node that the update admits.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct Recipients([NodeSet; 4]);

impl Recipients {
    /// Removes the next recipient from all sets, so that a node with several roles is served once.
    fn pop_first(&mut self) -> Option<NodeId> {
        let next = self.0.iter().find_map(|nodes| nodes.lowest())?;
        for nodes in &mut self.0 {
            nodes.remove(next);
        }
        Some(next)
    }
}

/// The cluster-wide lock that a node must hold to send a global update. Only one member, called the
/// locker, maintains this state.
#[derive(Clone, Debug, Default)]
struct Lock {
    holder: Option<LockRequest>,
    queue: VecDeque<LockRequest>,
}

/// A member's request for the update lock. The member assigns the number.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct LockRequest {
    node: NodeId,
    number: u32,
}

/// A node's state in the global update protocol.
#[derive(Clone, Debug, Default)]
pub(super) struct GlobalUpdates {
    /// See [`GlobalUpdates::new`].
    start: u32,
    members: NodeSet,
    locker: Option<NodeId>,
    sequence: u64,
    /// The last applied update, which this node reports in a repair.
    last: Option<SequencedUpdate>,
    /// The newest applied update from each originating node.
    seen: SortedMap<NodeId, UpdateOrigin>,
    /// This node's proposals. The first one stays in the queue until its result is known.
    proposals: VecDeque<QueuedProposal>,
    next_number: u32,
    /// The node to which the proposal at the front of the queue has been forwarded, if any.
    /// Proposals are forwarded to the quorum owner.
    forwarded_to: Option<NodeId>,
    /// On the quorum owner, the database changes that other nodes have forwarded.
    forwarded: VecDeque<ForwardedProposal>,
    sending: Sending,
    /// The number of this node's latest lock request. Grants for older requests are ignored.
    request_number: u32,
    lock: Lock,
    /// The reports in which members state their latest updates after a regroup, keyed by member.
    /// Only the locker (the node that grants the update lock) collects them.
    reports: SortedMap<NodeId, RepairReport>,
    repairing: bool,
    /// The epoch of the last completed regroup.
    epoch: u64,
    /// The members that have been sent missing updates after a regroup and have not yet
    /// acknowledged them.
    catching_up: NodeSet,
    /// The number of outstanding quorum log replies that are obsolete and must be ignored.
    stale_logs: u32,
    /// The number of outstanding validations that are obsolete.
    stale_validations: u32,
    quorum_owner: Option<NodeId>,
}

impl GlobalUpdates {
    /// Creates the initial state. `start` is a number that distinguishes this start of the cluster
    /// service from earlier ones on the same node.
    pub(crate) fn new(start: u32) -> GlobalUpdates {
        GlobalUpdates { start, ..GlobalUpdates::default() }
    }

    /// Returns the sequence number of the last update applied on this node.
    pub(crate) fn sequence(&self) -> u64 {
        self.sequence
    }

    /// Returns `true` from the end of a regroup until all members have the same updates.
    pub(crate) fn is_repairing(&self) -> bool {
        self.repairing
    }

    /// Returns the member that grants the update lock.
    pub(crate) fn locker(&self) -> Option<NodeId> {
        self.locker
    }

    /// Initializes the state after this node has formed a cluster whose last update is `sequence`.
    pub(crate) fn formed(&mut self, sequence: u64, cx: &mut Context<'_>) {
        self.members = NodeSet::only(cx.me);
        self.locker = Some(cx.me);
        self.sequence = sequence;
        self.next_proposal(cx);
    }

    /// Serializes the state that a joining node needs: the locker, the last sequence number, and
    /// the newest update from each node.
    pub(crate) fn snapshot(&self) -> Vec<u8> {
        let seen = self.seen.values().copied().collect();
        UpdateOrder { locker: self.locker, sequence: self.sequence, seen }.to_bytes()
    }

    /// Loads a sponsor's snapshot.
    ///
    /// # Errors
    ///
    /// Returns an error if `snapshot` cannot be decoded.
    pub(crate) fn load(&mut self, members: NodeSet, snapshot: &[u8]) -> DecodeResult<()> {
        let order = UpdateOrder::decode(snapshot)?;
        (self.members, self.locker, self.sequence) = (members, order.locker, order.sequence);
        self.seen = order.seen.into_iter().map(|origin| (origin.node, origin)).collect();
        Ok(())
    }

    /// Sets the node that holds the quorum, through which all database changes are sent.
    pub(crate) fn set_quorum_owner(&mut self, owner: Option<NodeId>, cx: &mut Context<'_>) {
        if self.quorum_owner != owner {
            self.quorum_owner = owner;
            if owner.is_some_and(|owner| owner != cx.me) {
                self.forwarded.clear();
            }
            // Resend any proposal that went to the previous owner. If it was already applied, its
            // origin identifies it as a duplicate.
            self.forwarded_to = None;
            self.next_proposal(cx);
        }
    }

    /// Queues an update for proposal. Completes with a `Proposed` notice.
    pub(crate) fn propose(&mut self, asker: Proposer, update: Update, cx: &mut Context<'_>) {
        self.next_number += 1;
        self.proposals.push_back(QueuedProposal { number: self.next_number, asker, update });
        self.next_proposal(cx);
    }

    /// Returns `true` if this node has no proposal queued or in progress.
    #[cfg(test)]
    pub(crate) fn is_idle(&self) -> bool {
        self.proposals.is_empty() && self.sending == Sending::Idle
    }

    /// Starts the next update, unless one is in progress. Forwarded proposals go before this
    /// node's own.
    fn next_proposal(&mut self, cx: &mut Context<'_>) {
        if self.repairing || !matches!(self.sending, Sending::Idle) || !self.members.contains(cx.me)
        {
            return;
        }
        if let Some(ForwardedProposal { origin, update }) = self.forwarded.front()
            && self.quorum_owner == Some(cx.me)
        {
            return self.request(*origin, update.clone(), cx);
        }
        let Some(first) = self.proposals.front() else { return };
        let origin = UpdateOrigin { node: cx.me, start: self.start, number: first.number };
        let sender = match first.update {
            Update::Database(_) | Update::Request(_) => self.quorum_owner,
            _ => Some(cx.me),
        };
        match sender {
            Some(node) if node == cx.me => self.request(origin, first.update.clone(), cx),
            Some(node) if self.forwarded_to.is_none() => {
                self.forwarded_to = Some(node);
                send(node, UpdateMessage::Ask { origin, update: first.update.clone() }, cx);
            }
            // Either no node holds the quorum now, or the proposal has already been forwarded.
            _ => {}
        }
    }

    /// Asks the locker for the lock in order to send `update`.
    fn request(&mut self, origin: UpdateOrigin, update: Update, cx: &mut Context<'_>) {
        let Some(locker) = self.locker else { return };
        self.sending = Sending::Requested { origin, update };
        self.request_number += 1;
        if locker == cx.me {
            self.requested(cx.me, self.request_number, cx);
        } else {
            send(locker, UpdateMessage::Request { number: self.request_number }, cx);
        }
    }

    /// Queues a request by the member `by` for the update lock, and grants the lock if it is free.
    /// Runs on the node that manages the lock.
    fn requested(&mut self, by: NodeId, number: u32, cx: &mut Context<'_>) {
        // A new request supersedes the member's previous one.
        self.lock.holder.take_if(|holder| holder.node == by);
        self.lock.queue.retain(|waiting| waiting.node != by);
        self.lock.queue.push_back(LockRequest { node: by, number });
        self.grant(cx);
    }

    /// Grants the lock to the oldest request, if this node is the locker and the lock is free.
    fn grant(&mut self, cx: &mut Context<'_>) {
        if self.repairing || self.lock.holder.is_some() || self.locker != Some(cx.me) {
            return;
        }
        self.lock.holder = self.lock.queue.pop_front();
        let Some(LockRequest { node: next, number }) = self.lock.holder else { return };
        let sequence = self.sequence + 1;
        if next == cx.me {
            self.granted(number, sequence, cx);
        } else {
            send(next, UpdateMessage::Grant { number, sequence }, cx);
        }
    }

    /// Frees the lock, unless the release belongs to a superseded request.
    fn unlocked(&mut self, by: NodeId, number: u32, cx: &mut Context<'_>) {
        if self.lock.holder == Some(LockRequest { node: by, number }) {
            self.lock.holder = None;
            self.grant(cx);
        }
    }

    /// Starts sending this node's pending update after the node has been granted the update lock.
    /// `sequence` is the sequence number assigned to the update.
    fn granted(&mut self, number: u32, sequence: u64, cx: &mut Context<'_>) {
        if self.repairing || number != self.request_number {
            // The grant predates the locker's notice that members left, so it is void.
            return;
        }
        let (origin, update) = match std::mem::take(&mut self.sending) {
            Sending::Requested { origin, update } => (origin, update),
            other => return self.sending = other,
        };
        if self.is_seen(origin) {
            return self.finish_sending(origin, Ok(()), cx);
        }
        // The joiner's snapshot ends with the update `after`, so it would miss any later one.
        if let Update::NodeUp { after, .. } = update
            && after + 1 != sequence
        {
            if !cx.config.is_failover_cluster() {
                return self.finish_sending(origin, Err(errors::SEQUENCE_CHANGED), cx);
            }
            // Saves of checkpoints are updates too, so a node that started over might never get in.
            cx.notice(Notice::SnapshotOutdated { sequence });
            self.sending = Sending::Refreshing(SequencedUpdate { sequence, origin, update });
            return;
        }
        let sequenced = SequencedUpdate { sequence, origin, update };
        match &sequenced.update {
            // The quorum has moved while this node waited for the lock.
            Update::Database(_) | Update::Request(_) if self.quorum_owner != Some(cx.me) => {
                self.unlock(cx);
                self.next_proposal(cx);
            }
            Update::Database(_) | Update::Request(_) => {
                cx.notice(Notice::WriteLog { sequence, update: sequenced.update.clone() });
                self.sending = Sending::Validating(sequenced);
            }
            _ => self.spread(sequenced, cx),
        }
    }

    /// Returns the node that needs a current snapshot before the update `sequence` can admit it.
    pub(crate) fn outdated_joiner(&self, sequence: u64) -> Option<NodeId> {
        let Sending::Refreshing(sequenced) = &self.sending else { return None };
        let Update::NodeUp { node, .. } = sequenced.update else {
            unreachable!("only a join has a snapshot")
        };
        (sequenced.sequence == sequence).then_some(node)
    }

    /// Admits the [outdated joiner](Self::outdated_joiner) if its snapshot `was_sent`, or else refuses it.
    pub(crate) fn refreshed(&mut self, was_sent: bool, cx: &mut Context<'_>) {
        let Sending::Refreshing(sequenced) = std::mem::take(&mut self.sending) else {
            unreachable!("there is an outdated joiner")
        };
        if was_sent {
            self.spread(sequenced, cx);
        } else {
            self.finish_sending(sequenced.origin, Err(errors::SEQUENCE_CHANGED), cx);
        }
    }

    /// Handles the validation of the update in a `WriteLog` notice. Returns the changes to log, or
    /// `None` if the update is refused or a regroup has withdrawn it.
    pub(crate) fn validated(
        &mut self,
        result: Result<Arc<[DbChange]>, ClusterError>,
        cx: &mut Context<'_>,
    ) -> Option<Arc<[DbChange]>> {
        if self.stale_validations > 0 {
            self.stale_validations -= 1;
            return None;
        }
        let Sending::Validating(mut sequenced) = std::mem::take(&mut self.sending) else {
            unreachable!("only a regroup interrupts a validation")
        };
        match result {
            Ok(changes) => {
                sequenced.update = Update::Database(changes.clone());
                self.sending = Sending::Logging(sequenced);
                Some(changes)
            }
            Err(error) => {
                self.finish_sending(sequenced.origin, Err(error), cx);
                None
            }
        }
    }

    /// Handles the result of writing the change to the quorum log.
    pub(crate) fn logged(
        &mut self,
        sequence: u64,
        logged: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        if self.stale_logs > 0 {
            self.stale_logs -= 1;
            return;
        }
        let sequenced = match std::mem::take(&mut self.sending) {
            Sending::Logging(sequenced) if sequenced.sequence == sequence => sequenced,
            other => return self.sending = other,
        };
        match logged {
            Ok(()) => self.spread(sequenced, cx),
            Err(error) => self.finish_sending(sequenced.origin, Err(error), cx),
        }
    }

    /// Starts delivering an update, for which this node holds the lock.
    fn spread(&mut self, sequenced: SequencedUpdate, cx: &mut Context<'_>) {
        cx.observe(ClusterObservation::UpdateSent { sequence: sequenced.sequence });
        let joiner =
            if let Update::NodeUp { node, .. } = sequenced.update { Some(node) } else { None };
        let only = |node: Option<NodeId>| node.map_or(NodeSet::EMPTY, NodeSet::only);
        let remaining =
            Recipients([only(self.locker), NodeSet::only(cx.me), self.members, only(joiner)]);
        // No node has the ID 0. `deliver_to_next` fills in the first remote recipient.
        self.sending = Sending::Spreading { sequenced, remaining, waiting_for: NodeId(0) };
        self.deliver_to_next(cx);
    }

    /// Delivers the update to the next node, or finishes it if none is left.
    fn deliver_to_next(&mut self, cx: &mut Context<'_>) {
        while let Sending::Spreading { sequenced, remaining, waiting_for } = &mut self.sending {
            match remaining.pop_first() {
                Some(next) if next == cx.me => {
                    *waiting_for = next;
                    let sequenced = sequenced.clone();
                    let sequence = sequenced.sequence;
                    self.apply(sequenced, cx);
                    if cx.config.is_failover_cluster() {
                        return cx.notice(Notice::Store { sender: next, sequence });
                    }
                }
                Some(next) => {
                    *waiting_for = next;
                    return send(next, UpdateMessage::Apply(sequenced.clone()), cx);
                }
                None => {
                    observe_commit(sequenced, cx);
                    let origin = sequenced.origin;
                    return self.finish_sending(origin, Ok(()), cx);
                }
            }
        }
    }

    /// Ends this node's turn as the sender: releases the lock, reports the result and starts the
    /// next proposal.
    fn finish_sending(
        &mut self,
        origin: UpdateOrigin,
        result: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        self.sending = Sending::Idle;
        self.unlock(cx);
        self.finish(origin, result, cx);
        self.next_proposal(cx);
    }

    fn unlock(&mut self, cx: &mut Context<'_>) {
        match self.locker {
            Some(locker) if locker == cx.me => self.unlocked(cx.me, self.request_number, cx),
            Some(locker) => send(locker, UpdateMessage::Unlock { number: self.request_number }, cx),
            None => {}
        }
    }

    /// Reports the result to the node that proposed the update.
    fn finish(
        &mut self,
        origin: UpdateOrigin,
        result: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        self.forwarded.retain(|other| other.origin != origin);
        if origin.node == cx.me {
            if origin.start == self.start
                && self.proposals.front().is_some_and(|proposal| proposal.number == origin.number)
                && let Some(first) = self.proposals.pop_front()
            {
                self.forwarded_to = None;
                cx.notice(Notice::Proposed { asker: first.asker, result });
            }
        } else if self.members.contains(origin.node) {
            let UpdateOrigin { node, start, number } = origin;
            send(node, UpdateMessage::Answer { start, number, result }, cx);
        }
    }

    fn is_sending(&self, origin: UpdateOrigin) -> bool {
        match &self.sending {
            Sending::Idle => false,
            Sending::Requested { origin: sending, .. } => *sending == origin,
            Sending::Validating(sequenced)
            | Sending::Refreshing(sequenced)
            | Sending::Logging(sequenced)
            | Sending::Spreading { sequenced, .. } => sequenced.origin == origin,
        }
    }

    /// Returns `true` if this node has applied the proposal `origin`, or a later one of its node.
    fn is_seen(&self, origin: UpdateOrigin) -> bool {
        self.seen.get(&origin.node).is_some_and(|&seen| seen >= origin)
    }

    /// Applies an update unless it has already been applied. Every member applies updates in
    /// sequence order.
    fn apply(&mut self, sequenced: SequencedUpdate, cx: &mut Context<'_>) {
        if sequenced.sequence <= self.sequence {
            return;
        }
        if sequenced.sequence != self.sequence + 1 {
            // A gap should be impossible: only one update is in flight at a time, and a repair
            // completes any open one.
            return cx.notice(Notice::Halt(HaltReason::UpdateFailed));
        }
        self.sequence = sequenced.sequence;
        let seen = self.seen.entry(sequenced.origin.node).or_insert(sequenced.origin);
        *seen = sequenced.origin.max(*seen);
        if let Update::NodeUp { node, .. } = sequenced.update {
            self.members.insert(node);
        }
        let Summary { digest, is_routine } = summarize(&sequenced.update, cx);
        cx.observe(ClusterObservation::Applied {
            sequence: sequenced.sequence,
            digest,
            is_routine,
        });
        cx.notice(Notice::Apply { sequence: sequenced.sequence, update: sequenced.update.clone() });
        self.last = Some(sequenced);
    }

    /// Acknowledges the update `sequence` to its `sender`, which may be this node.
    pub(crate) fn stored(&mut self, sender: NodeId, sequence: u64, cx: &mut Context<'_>) {
        if sender == cx.me {
            self.acknowledged(sender, sequence, cx);
        } else {
            send(sender, UpdateMessage::Applied { sequence }, cx);
        }
    }

    fn acknowledged(&mut self, from: NodeId, sequence: u64, cx: &mut Context<'_>) {
        if let Sending::Spreading { sequenced, waiting_for, .. } = &self.sending
            && sequenced.sequence == sequence
            && *waiting_for == from
            && !self.repairing
        {
            self.deliver_to_next(cx);
        }
        if sequence == self.sequence && self.catching_up.contains(from) {
            self.catching_up.remove(from);
            self.caught_up(cx);
        }
    }

    /// Handles a global update message from another node. Undecodable messages are ignored.
    pub(crate) fn rpc(&mut self, from: NodeId, body: &[u8], cx: &mut Context<'_>) {
        // Only a damaged or foreign node sends undecodable messages.
        let Ok(message) = UpdateMessage::decode(body) else { return };
        match message {
            UpdateMessage::Ask { origin, update } => {
                if self.is_sending(origin) {
                    // The update has not been applied everywhere yet. The answer is sent once it
                    // has.
                } else if self.is_seen(origin) && !self.repairing {
                    self.finish(origin, Ok(()), cx);
                } else if !self.forwarded.iter().any(|other| other.origin == origin) {
                    self.forwarded.push_back(ForwardedProposal { origin, update });
                    self.next_proposal(cx);
                }
            }
            UpdateMessage::Answer { start, number, result } => {
                self.finish(UpdateOrigin { node: cx.me, start, number }, result, cx);
                self.next_proposal(cx);
            }
            UpdateMessage::Request { number } => self.requested(from, number, cx),
            UpdateMessage::Grant { number, sequence } => self.granted(number, sequence, cx),
            UpdateMessage::Apply(sequenced) => {
                let sequence = sequenced.sequence;
                self.apply(sequenced, cx);
                if cx.config.is_failover_cluster() {
                    cx.notice(Notice::Store { sender: from, sequence });
                } else {
                    self.stored(from, sequence, cx);
                }
            }
            UpdateMessage::Applied { sequence } => self.acknowledged(from, sequence, cx),
            UpdateMessage::Unlock { number } => self.unlocked(from, number, cx),
            UpdateMessage::Report(report) => {
                self.reports.insert(from, report);
                self.repair(cx);
            }
            UpdateMessage::Repaired { epoch } => {
                if epoch == self.epoch && self.locker == Some(from) {
                    self.repaired(cx);
                }
            }
        }
    }
}

/// Reports that every member has applied `update`, if it is a database change.
fn observe_commit(update: &SequencedUpdate, cx: &mut Context<'_>) {
    if let Update::Database(_) | Update::Votes(_) = update.update {
        let Summary { digest, is_routine } = summarize(&update.update, cx);
        cx.observe(ClusterObservation::Committed { sequence: update.sequence, digest, is_routine });
    }
}

/// The description of an update that observers receive.
struct Summary {
    digest: u64,
    /// Whether the update changes only keys of cluster-aware programs.
    is_routine: bool,
}

fn summarize(update: &Update, cx: &mut Context<'_>) -> Summary {
    let mut buffer = cx.buffers.take();
    let digest = update.digest(&mut buffer);
    cx.buffers.put_back(buffer);
    let is_routine =
        matches!(update, Update::Database(changes) if !changes.iter().any(affects_configuration));
    Summary { digest, is_routine }
}

fn send(to: NodeId, message: UpdateMessage, cx: &mut Context<'_>) {
    cx.send(to, RpcKind::GlobalUpdate, &message);
}

#[cfg(test)]
mod tests;
