//! Global updates: one order of changes for all members (US6163855; FTCS-28 1998).
//!
//! One member is the *locker*: it grants the right to update to one *sender* at a time, with the number of
//! the update. The sender brings the update to the locker first, applies it itself, then brings it to every
//! other member in the order of their numbers, one after the other, and gives the right back. A change of
//! the database is sent by the node that holds the quorum, whoever asks for it: it is in the quorum log
//! before anyone applies it (US6449734), and a log that cannot be written refuses the change.
//!
//! When members leave, every survivor reports to the locker (the lowest numbered one if the old locker is
//! gone) its last update and the one it is sending. What any of them has, all get; then the right is free
//! again and senders whose update is not among those ask anew. So an update that one survivor has applied
//! reaches all of them, in the same order, whoever died: sender, locker or both.
//!
//! Rests on three promises of the messages: in order, none lost between members, none delivered from a node
//! that has left.

mod repair;

use super::step::{Asker, Notice, Turn};
use crate::wire::{
    Decoded, Numbered, RepairReport, RpcKind, UpdateMessage, UpdateOrder, UpdateOrigin, Wire,
    errors,
};
use crate::{ClusterError, HaltReason, NodeId, NodeSet, Sighting, Update};
use std::collections::{BTreeMap, VecDeque};

/// Updates a node may have waiting. Beyond it new ones are refused (error 170, busy): an administrator's
/// script, not the service, fills it.
const PROPOSALS_MAX: usize = 4096;

/// An update this node wants.
#[derive(Clone, Debug)]
struct WantedUpdate {
    number: u32,
    asker: Asker,
    update: Update,
}

/// What this node is doing as a sender.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
enum Sending {
    #[default]
    No,
    /// It has asked the locker.
    Requested { origin: UpdateOrigin, update: Update },
    /// The change is being written into the quorum log.
    Logging(Numbered),
    /// These have still to apply it, the locker first.
    Spreading { what: Numbered, left: VecDeque<NodeId>, waiting_for: NodeId },
}

/// The locker's side.
#[derive(Clone, Debug, Default)]
struct Lock {
    /// The sender, and its number of the request that was granted.
    holder: Option<(NodeId, u32)>,
    queue: VecDeque<(NodeId, u32)>,
}

/// A node's part in the global updates.
#[derive(Debug, Default)]
pub(super) struct GlobalUpdates {
    start: u32,
    members: NodeSet,
    locker: Option<NodeId>,
    sequence: u64,
    last: Option<Numbered>,
    /// The newest update of each node.
    seen: BTreeMap<NodeId, UpdateOrigin>,
    proposals: VecDeque<WantedUpdate>,
    next_number: u32,
    /// The first proposal is with the quorum's holder.
    asked: Option<NodeId>,
    /// Changes of the database that others want, on the node that holds the quorum.
    guests: VecDeque<(UpdateOrigin, Update)>,
    sending: Sending,
    /// The number of its newest request to the locker: what is granted to an older one is void.
    request: u32,
    lock: Lock,
    /// Reports to this node as the locker, by who sent them.
    reports: BTreeMap<NodeId, RepairReport>,
    repairing: bool,
    /// The epoch of the regroup that ended last.
    epoch: u64,
    /// Members that have still to say that they have what the repair brought them.
    catching_up: NodeSet,
    /// Answers of the quorum log that are still to come and concern nobody any more.
    stale_logs: u32,
    quorum_owner: Option<NodeId>,
}

impl GlobalUpdates {
    /// Of a service that starts for the `start`th time.
    pub fn new(start: u32) -> GlobalUpdates {
        GlobalUpdates { start, ..GlobalUpdates::default() }
    }

    /// The number of the last update applied here.
    pub fn sequence(&self) -> u64 {
        self.sequence
    }

    /// This node has formed a cluster whose last update has this number.
    pub fn formed(&mut self, sequence: u64, step: &mut Turn<'_>) {
        self.members = NodeSet::only(step.me);
        self.locker = Some(step.me);
        self.sequence = sequence;
        self.next_proposal(step);
    }

    /// What a joiner has to know: the locker, the last number, and whose updates are in it.
    pub fn snapshot(&self) -> Vec<u8> {
        let seen = self.seen.values().copied().collect();
        UpdateOrder { locker: self.locker, sequence: self.sequence, seen }.to_bytes()
    }

    /// Takes a sponsor's snapshot.
    ///
    /// # Errors
    /// The bytes are none.
    pub fn load(&mut self, members: NodeSet, snapshot: &[u8]) -> Decoded<()> {
        let order = UpdateOrder::decode(snapshot)?;
        (self.members, self.locker, self.sequence) = (members, order.locker, order.sequence);
        self.seen = order.seen.into_iter().map(|origin| (origin.node, origin)).collect();
        Ok(())
    }

    /// The node that holds the quorum: changes of the database go through it.
    pub fn set_quorum_owner(&mut self, owner: Option<NodeId>, step: &mut Turn<'_>) {
        if self.quorum_owner != owner {
            self.quorum_owner = owner;
            if owner.is_some_and(|owner| owner != step.me) {
                self.guests.clear();
            }
            // Who asked the former holder asks again: what it had applied is recognised by its origin.
            self.asked = None;
            self.next_proposal(step);
        }
    }

    /// Wants an update. Ends in `Proposed`.
    pub fn propose(&mut self, asker: Asker, update: Update, step: &mut Turn<'_>) {
        if self.proposals.len() >= PROPOSALS_MAX {
            let result = Err(errors::BUSY);
            return step.notice(Notice::Proposed { asker, result });
        }
        self.next_number += 1;
        self.proposals.push_back(WantedUpdate { number: self.next_number, asker, update });
        self.next_proposal(step);
    }

    /// Whether this node waits for something it proposed.
    #[cfg(test)]
    pub fn is_idle(&self) -> bool {
        self.proposals.is_empty() && self.sending == Sending::No
    }

    fn origin(&self, number: u32, me: NodeId) -> UpdateOrigin {
        UpdateOrigin { node: me, start: self.start, number }
    }

    /// Begins with the next update, if nothing is on its way.
    fn next_proposal(&mut self, step: &mut Turn<'_>) {
        if self.repairing || self.sending != Sending::No || !self.members.contains(step.me) {
            return;
        }
        if let Some((origin, update)) = self.guests.front().cloned()
            && self.quorum_owner == Some(step.me)
        {
            return self.request(origin, update, step);
        }
        let Some(first) = self.proposals.front().cloned() else { return };
        let origin = self.origin(first.number, step.me);
        let through = match first.update {
            Update::Database(_) => self.quorum_owner,
            _ => Some(step.me),
        };
        match through {
            Some(node) if node == step.me => self.request(origin, first.update, step),
            Some(node) if self.asked.is_none() => {
                self.asked = Some(node);
                send(node, UpdateMessage::Ask { origin, update: first.update }, step);
            }
            // Nobody holds the quorum now, or the holder was asked already.
            _ => {}
        }
    }

    fn request(&mut self, origin: UpdateOrigin, update: Update, step: &mut Turn<'_>) {
        let Some(locker) = self.locker else { return };
        self.sending = Sending::Requested { origin, update };
        self.request += 1;
        if locker == step.me {
            self.requested(step.me, self.request, step);
        } else {
            send(locker, UpdateMessage::Request { number: self.request }, step);
        }
    }

    /// The locker's side: a member wants to update.
    fn requested(&mut self, by: NodeId, number: u32, step: &mut Turn<'_>) {
        // Who asks anew has no use for what it asked for before.
        if self.lock.holder.is_some_and(|(holder, _)| holder == by) {
            self.lock.holder = None;
        }
        self.lock.queue.retain(|&(waiting, _)| waiting != by);
        self.lock.queue.push_back((by, number));
        self.grant(step);
    }

    fn grant(&mut self, step: &mut Turn<'_>) {
        if self.repairing || self.lock.holder.is_some() || self.locker != Some(step.me) {
            return;
        }
        let Some((next, number)) = self.lock.queue.pop_front() else { return };
        self.lock.holder = Some((next, number));
        let sequence = self.sequence + 1;
        if next == step.me {
            self.granted(number, sequence, step);
        } else {
            send(next, UpdateMessage::Grant { number, sequence }, step);
        }
    }

    fn unlocked(&mut self, by: NodeId, number: u32, step: &mut Turn<'_>) {
        if self.lock.holder == Some((by, number)) {
            self.lock.holder = None;
            self.grant(step);
        }
    }

    /// The sender's side: it is this node's turn.
    fn granted(&mut self, number: u32, sequence: u64, step: &mut Turn<'_>) {
        if self.repairing || number != self.request {
            // Granted before the locker learned that members have left: void.
            return;
        }
        let Sending::Requested { origin, update } = self.sending.clone() else { return };
        if self.is_seen(origin) {
            return self.sent(origin, Ok(()), step);
        }
        if let Update::NodeUp { after, .. } = update
            && after + 1 != sequence
        {
            return self.sent(origin, Err(errors::SEQUENCE_CHANGED), step);
        }
        let what = Numbered { sequence, origin, update };
        match &what.update {
            Update::Database(changes) => {
                step.notice(Notice::WriteLog { sequence, changes: changes.clone() });
                self.sending = Sending::Logging(what);
            }
            _ => self.spread(what, step),
        }
    }

    /// The quorum log has the change, or cannot take it.
    pub fn logged(&mut self, sequence: u64, logged: Result<(), ClusterError>, step: &mut Turn<'_>) {
        if self.stale_logs > 0 {
            self.stale_logs -= 1;
            return;
        }
        let Sending::Logging(what) = self.sending.clone() else { return };
        if what.sequence != sequence {
            return;
        }
        match logged {
            Ok(()) => self.spread(what, step),
            Err(error) => self.sent(what.origin, Err(error), step),
        }
    }

    fn spread(&mut self, what: Numbered, step: &mut Turn<'_>) {
        let mut order: VecDeque<NodeId> = VecDeque::new();
        order.extend(self.locker);
        order.push_back(step.me);
        order.extend(self.members.iter());
        if let Update::NodeUp { node, .. } = what.update {
            order.push_back(node);
        }
        let mut left = VecDeque::new();
        for node in order {
            if !left.contains(&node) {
                left.push_back(node);
            }
        }
        self.sending = Sending::Spreading { what, left, waiting_for: NodeId(0) };
        self.spread_on(step);
    }

    /// Brings the update to the next node.
    fn spread_on(&mut self, step: &mut Turn<'_>) {
        loop {
            let Sending::Spreading { what, left, waiting_for } = &mut self.sending else { return };
            let Some(next) = left.pop_front() else { break };
            if next != step.me {
                *waiting_for = next;
                return send(next, UpdateMessage::Apply(what.clone()), step);
            }
            let what = what.clone();
            self.apply(what, step);
        }
        if let Sending::Spreading { what, .. } = &self.sending {
            let what = what.clone();
            if let Update::Database(_) = what.update {
                let digest = what.update.digest();
                step.observe(Sighting::Committed { sequence: what.sequence, digest });
            }
            self.sent(what.origin, Ok(()), step);
        }
    }

    /// This node's turn as a sender is over.
    fn sent(
        &mut self,
        origin: UpdateOrigin,
        result: Result<(), ClusterError>,
        step: &mut Turn<'_>,
    ) {
        self.sending = Sending::No;
        self.unlock(step);
        self.finish(origin, result, step);
        self.next_proposal(step);
    }

    fn unlock(&mut self, step: &mut Turn<'_>) {
        match self.locker {
            Some(locker) if locker == step.me => self.unlocked(step.me, self.request, step),
            Some(locker) => send(locker, UpdateMessage::Unlock { number: self.request }, step),
            None => {}
        }
    }

    /// Tells whoever wanted the update.
    fn finish(
        &mut self,
        origin: UpdateOrigin,
        result: Result<(), ClusterError>,
        step: &mut Turn<'_>,
    ) {
        self.guests.retain(|(guest, _)| *guest != origin);
        if origin.node == step.me {
            if origin.start == self.start
                && self.proposals.front().is_some_and(|p| p.number == origin.number)
                && let Some(first) = self.proposals.pop_front()
            {
                self.asked = None;
                step.notice(Notice::Proposed { asker: first.asker, result });
            }
        } else if self.members.contains(origin.node) {
            let UpdateOrigin { node, start, number } = origin;
            send(node, UpdateMessage::Answer { start, number, result }, step);
        }
    }

    fn is_sending(&self, origin: UpdateOrigin) -> bool {
        match &self.sending {
            Sending::No => false,
            Sending::Requested { origin: sending, .. } => *sending == origin,
            Sending::Logging(what) | Sending::Spreading { what, .. } => what.origin == origin,
        }
    }

    fn is_seen(&self, origin: UpdateOrigin) -> bool {
        self.seen.get(&origin.node).is_some_and(|&seen| seen >= origin)
    }

    /// Applies an update unless it has been: every member does, in this order.
    fn apply(&mut self, what: Numbered, step: &mut Turn<'_>) {
        if what.sequence <= self.sequence {
            return;
        }
        if what.sequence != self.sequence + 1 {
            // A gap cannot be: one update is on its way at a time, and a repair closes what was open.
            return step.notice(Notice::Halt(HaltReason::UpdateFailed));
        }
        self.sequence = what.sequence;
        let seen = self.seen.entry(what.origin.node).or_insert(what.origin);
        *seen = what.origin.max(*seen);
        if let Update::NodeUp { node, .. } = what.update {
            self.members.insert(node);
        }
        let digest = what.update.digest();
        step.observe(Sighting::Applied { sequence: what.sequence, digest });
        step.notice(Notice::Apply { sequence: what.sequence, update: what.update.clone() });
        self.last = Some(what);
    }

    /// A message of another node's global updates. Anything that is none is ignored.
    pub fn rpc(&mut self, from: NodeId, body: &[u8], step: &mut Turn<'_>) {
        // Nobody but a damaged or foreign node sends what cannot be read.
        let Ok(message) = UpdateMessage::decode(body) else { return };
        match message {
            UpdateMessage::Ask { origin, update } => {
                if self.is_sending(origin) {
                    // Applied here, but not yet everywhere: the answer comes when it is.
                } else if self.is_seen(origin) && !self.repairing {
                    self.finish(origin, Ok(()), step);
                } else if !self.guests.iter().any(|(guest, _)| *guest == origin) {
                    self.guests.push_back((origin, update));
                    self.next_proposal(step);
                }
            }
            UpdateMessage::Answer { start, number, result } => {
                self.finish(UpdateOrigin { node: step.me, start, number }, result, step);
                self.next_proposal(step);
            }
            UpdateMessage::Request { number } => self.requested(from, number, step),
            UpdateMessage::Grant { number, sequence } => self.granted(number, sequence, step),
            UpdateMessage::Apply(what) => {
                let sequence = what.sequence;
                self.apply(what, step);
                send(from, UpdateMessage::Applied { sequence }, step);
            }
            UpdateMessage::Applied { sequence } => {
                if let Sending::Spreading { what, waiting_for, .. } = &self.sending
                    && what.sequence == sequence
                    && *waiting_for == from
                    && !self.repairing
                {
                    self.spread_on(step);
                }
                if sequence == self.sequence && self.catching_up.contains(from) {
                    self.catching_up.remove(from);
                    self.caught_up(step);
                }
            }
            UpdateMessage::Unlock { number } => self.unlocked(from, number, step),
            UpdateMessage::Report(report) => {
                self.reports.insert(from, report);
                self.repair(step);
            }
            UpdateMessage::Repaired { epoch } => {
                if epoch == self.epoch && self.locker == Some(from) {
                    self.repaired(step);
                }
            }
        }
    }
}

fn send(to: NodeId, message: UpdateMessage, step: &mut Turn<'_>) {
    step.send(to, RpcKind::GlobalUpdate, &message);
}

#[cfg(test)]
mod tests;
