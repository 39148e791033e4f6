//! Access to the files of the quorum resource from any node.
//!
//! Registry checkpoints are stored on the quorum. The node that has it mounted serves requests
//! directly. Any other node sends them to the owner, and resends them if the quorum moves. (How the
//! product accesses the files from another node was never published.) All operations are
//! idempotent.

use super::volume::{FilePurpose, FileRequester, QuorumVolume};
use crate::machines::context::{Context, Notice};
use crate::machines::io::{FileOperation, FileResult, Ticket};
use crate::machines::wire::{
    FileMessage, NodeId, QuorumFileOperation, QuorumFileResult, RpcKind, Wire,
};
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet};

/// The time without progress after which a request for a quorum file fails. This is a guess, long
/// enough for an arbitration, a mount and an ordinary disk check. The node that runs a longer check
/// waits for it.
const REQUEST_TIMEOUT: SimDuration = SimDuration::from_mins(10);

/// The delay before retrying a request that reached a node that no longer owns the quorum.
const RETRY_DELAY: SimDuration = SimDuration::from_secs(1);

/// The pending requests for quorum files.
#[derive(Clone, Debug, Default)]
pub(super) struct Files {
    /// This node's pending requests, keyed by the request number that identifies them in messages
    /// to other nodes.
    local: SortedMap<u32, FileRequest>,
    /// The requests in `local` that are ready to be sent.
    unsent: SortedSet<u32>,
    /// The requests in `local` that wait to be resent, each with the earliest time for that.
    retries: SortedMap<u32, SimTime>,
    /// The node that the other requests in `local` were sent to, which may be this node.
    receiver: Option<NodeId>,
    /// Requests from other nodes that wait until this node can reach the quorum's files.
    remote: Vec<RemoteRequest>,
    /// The number of the latest local request. Numbers give the order of requests and of their timeouts.
    last_number: u32,
}

#[derive(Clone, Debug)]
struct FileRequest {
    ticket: Ticket,
    path: String,
    operation: QuorumFileOperation,
    expires: SimTime,
}

/// A request from `node`, which assigned the number.
#[derive(Clone, Debug)]
struct RemoteRequest {
    node: NodeId,
    number: u32,
    path: String,
    operation: QuorumFileOperation,
}

impl Files {
    /// Queues a request from a component on this node.
    pub(super) fn enqueue(
        &mut self,
        ticket: Ticket,
        path: String,
        operation: QuorumFileOperation,
        cx: &mut Context<'_>,
    ) {
        self.last_number = self.last_number.wrapping_add(1);
        let expires = cx.now.time + REQUEST_TIMEOUT;
        self.local.insert(self.last_number, FileRequest { ticket, path, operation, expires });
        self.unsent.insert(self.last_number);
    }

    /// Performs the pending requests of all nodes on this node's `volume`.
    pub(super) fn perform(&mut self, volume: &mut QuorumVolume, cx: &mut Context<'_>) {
        self.set_receiver(cx.me, cx.now.time);
        while let Some((number, request)) = self.pop_unsent() {
            let purpose = FilePurpose::File(FileRequester::Local(number));
            volume.begin(purpose, &request.path, to_file_operation(&request.operation), cx);
        }
        for RemoteRequest { node, number, path, operation } in self.remote.drain(..) {
            let purpose = FilePurpose::File(FileRequester::Remote(node, number));
            volume.begin(purpose, &path, to_file_operation(&operation), cx);
        }
    }

    /// Sends this node's pending requests to `owner`, another node that owns the quorum.
    pub(super) fn forward(&mut self, owner: NodeId, cx: &mut Context<'_>) {
        self.set_receiver(owner, cx.now.time);
        while let Some((number, request)) = self.pop_unsent() {
            let path = request.path.clone();
            let operation = request.operation.clone();
            cx.send(owner, RpcKind::QuorumFile, &FileMessage::Request { number, path, operation });
        }
    }

    /// Adds to `unsent` the requests whose retry is due, and those sent to another node than `to`.
    fn set_receiver(&mut self, to: NodeId, now: SimTime) {
        if let Some(other) = self.receiver.filter(|&other| other != to) {
            self.owner_gone(other);
        }
        self.receiver = Some(to);
        self.end_retry_delays(now);
    }

    fn end_retry_delays(&mut self, now: SimTime) {
        if !self.retries.is_empty() {
            self.unsent.extend(self.retries.extract_if(.., |_, at| *at <= now).map(|(id, _)| id));
        }
    }

    /// Takes the next request to send, unless it would overtake one that waits for a retry.
    fn pop_unsent(&mut self) -> Option<(u32, &FileRequest)> {
        let next = self.unsent.first()?;
        if self.retries.first_key_value().is_some_and(|(waiting, _)| waiting < next) {
            return None;
        }
        self.unsent.pop_first().map(|number| (number, &self.local[&number]))
    }

    /// Returns `true` if the request awaits an answer from `node`.
    fn is_sent_to(&self, number: u32, node: NodeId) -> bool {
        let is_waiting = self.unsent.contains(&number) || self.retries.contains_key(&number);
        self.receiver == Some(node) && self.local.contains_key(&number) && !is_waiting
    }

    /// Repeats a request after a delay, and then all later ones, so that they take effect in order.
    fn retry_later(&mut self, number: u32, now: SimTime) {
        if !self.local.contains_key(&number) || self.retries.contains_key(&number) {
            return;
        }
        for (&later, _) in self.local.range(number..) {
            self.unsent.remove(&later);
            self.retries.insert(later, now + RETRY_DELAY);
        }
    }

    /// Marks the requests sent to `node` for resending, because it has left or no longer has the
    /// files.
    pub(crate) fn owner_gone(&mut self, node: NodeId) {
        if self.receiver.take_if(|receiver| *receiver == node).is_some() {
            self.unsent.extend(self.local.keys().filter(|id| !self.retries.contains_key(*id)));
        }
    }

    /// Drops the queued requests of a node that has left.
    pub(crate) fn forget_node(&mut self, node: NodeId) {
        self.remote.retain(|request| request.node != node);
    }

    /// Handles a message from another node.
    pub(crate) fn rpc(&mut self, from: NodeId, body: &[u8], cx: &mut Context<'_>) {
        match FileMessage::decode(body) {
            Ok(FileMessage::Request { number, path, operation }) => {
                self.remote.push(RemoteRequest { node: from, number, path, operation });
            }
            // The quorum has moved. Retry once the new owner is known.
            Ok(FileMessage::NotHere { number }) if self.is_sent_to(number, from) => {
                self.retry_later(number, cx.now.time);
            }
            Ok(FileMessage::Answer { number, result }) if self.is_sent_to(number, from) => {
                self.finish(number, result, cx);
            }
            // The request has timed out or been sent elsewhere, or the sender is faulty.
            Ok(FileMessage::NotHere { .. } | FileMessage::Answer { .. }) | Err(_) => {}
        }
    }

    /// Returns the queued remote requests to their senders, because this node does not own the
    /// quorum.
    pub(crate) fn send_back(&mut self, cx: &mut Context<'_>) {
        for RemoteRequest { node, number, .. } in self.remote.drain(..) {
            cx.send(node, RpcKind::QuorumFile, &FileMessage::NotHere { number });
        }
    }

    /// Handles the completion of a file operation that was performed on this node.
    pub(super) fn ended(
        &mut self,
        requester: FileRequester,
        outcome: FileResult,
        cx: &mut Context<'_>,
    ) {
        let result = match outcome {
            FileResult::Done => QuorumFileResult::Done,
            FileResult::Content(None) => QuorumFileResult::Missing,
            FileResult::Content(Some(bytes)) => QuorumFileResult::Content(bytes),
            FileResult::Full => QuorumFileResult::Full,
            FileResult::Failed | FileResult::Names(_) => QuorumFileResult::Failed,
        };
        match requester {
            FileRequester::Local(number) => self.finish(number, result, cx),
            FileRequester::Remote(node, number) => answer(node, number, result, cx),
        }
    }

    /// Has a request repeated with the next quorum owner, because this node has closed the volume.
    pub(super) fn abandoned(&mut self, requester: FileRequester, cx: &mut Context<'_>) {
        match requester {
            FileRequester::Local(number) => self.retry_later(number, cx.now.time),
            FileRequester::Remote(node, number) => {
                cx.send(node, RpcKind::QuorumFile, &FileMessage::NotHere { number })
            }
        }
    }

    /// Fails the requests that have timed out. Requests whose retry delay has passed become ready
    /// to be sent again.
    pub(super) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        while let Some((&number, oldest)) = self.local.first_key_value()
            && oldest.expires <= now
        {
            self.finish(number, QuorumFileResult::Failed, cx);
        }
        self.end_retry_delays(now);
    }

    /// Gives every request its full time from `since`, unless it was made later.
    pub(super) fn restart_timeouts(&mut self, since: SimTime) {
        for request in self.local.values_mut() {
            request.expires = request.expires.max(since + REQUEST_TIMEOUT);
        }
    }

    /// Returns `true` if a request to read a file has run out of time.
    pub(super) fn has_overdue_read(&self, now: SimTime) -> bool {
        let mut overdue = self.local.values().take_while(|request| request.expires <= now);
        overdue.any(|request| request.operation == QuorumFileOperation::Read)
    }

    /// Returns the time of the next timeout or retry.
    #[inline]
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        let (_, oldest) = self.local.first_key_value()?;
        Some(self.retries.values().fold(oldest.expires, |first, &at| first.min(at)))
    }

    /// Reports the result of a local request and forgets the request, unless it has already ended.
    fn finish(&mut self, number: u32, result: QuorumFileResult, cx: &mut Context<'_>) {
        if let Some(request) = self.local.remove(&number) {
            self.unsent.remove(&number);
            self.retries.remove(&number);
            cx.notice(Notice::QuorumFileDone { ticket: request.ticket, result });
        }
    }
}

/// Converts a quorum file request into the corresponding file operation.
fn to_file_operation(operation: &QuorumFileOperation) -> FileOperation {
    match operation {
        QuorumFileOperation::Read => FileOperation::Read,
        QuorumFileOperation::Replace(bytes) => FileOperation::Replace(bytes.clone()),
        QuorumFileOperation::Overwrite(bytes) => FileOperation::Overwrite(bytes.clone()),
        QuorumFileOperation::Delete => FileOperation::Delete,
    }
}

fn answer(to: NodeId, number: u32, result: QuorumFileResult, cx: &mut Context<'_>) {
    cx.send(to, RpcKind::QuorumFile, &FileMessage::Answer { number, result });
}
