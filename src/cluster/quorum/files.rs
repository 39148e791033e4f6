//! Access to the files of the quorum resource from any node.
//!
//! Registry checkpoints are stored on the quorum. The node that has it mounted serves requests
//! directly. Any other node sends them to the owner, and resends them if the quorum moves. (How the
//! product accesses the files from another node was never published.) All operations are
//! idempotent.

use crate::step::{ClusterContext, Notice};
use crate::wire::{FileMessage, QuorumFileOperation, QuorumFileResult, RpcKind, Wire};
use crate::{FileOperation, FileResult, NodeId, Ticket};
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime};

/// The maximum number of pending file requests. The limit applies separately to this node's
/// requests and to those received from other nodes.
///
/// A node has only a few checkpoints per resource. Requests beyond the limit fail as if the quorum
/// were unreachable.
const REQUESTS_MAX: usize = 4096;

/// The time after which a request for a quorum file fails. This is long enough for an arbitration,
/// a mount and a disk check to finish, or for the cluster to stop.
const REQUEST_TIMEOUT: SimDuration = SimDuration::from_mins(10);

/// The delay before retrying a request that reached a node that no longer owns the quorum.
const RETRY_DELAY: SimDuration = SimDuration::from_secs(1);

/// The pending requests for quorum files.
#[derive(Debug, Default)]
pub(super) struct Files {
    /// This node's pending requests, keyed by the request number that identifies them in messages
    /// to other nodes.
    local: BTreeMap<u32, FileRequest>,
    /// Requests from other nodes that wait until this node can reach the quorum's files. Each entry
    /// is `(sender, sender's request number, path, operation)`.
    remote: Vec<(NodeId, u32, String, QuorumFileOperation)>,
    count: u32,
}

#[derive(Debug)]
struct FileRequest {
    ticket: Ticket,
    path: String,
    operation: QuorumFileOperation,
    until: SimTime,
    /// The earliest time at which the request may be resent.
    retry_at: Option<SimTime>,
    /// The node that the request was sent to, which may be this node. `None` if it has yet to be
    /// sent.
    sent_to: Option<NodeId>,
}

/// The requester of a file operation.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum FileRequester {
    /// This node, with its request number.
    Local(u32),
    /// Another node, with its request number.
    Remote(NodeId, u32),
}

/// A file operation to perform on this node.
pub(super) struct FileTask {
    pub purpose: FileRequester,
    pub path: String,
    pub work: FileOperation,
}

impl Files {
    /// Queues a request from a component on this node.
    pub(super) fn enqueue(
        &mut self,
        ticket: Ticket,
        path: String,
        operation: QuorumFileOperation,
        step: &mut ClusterContext<'_>,
    ) {
        if self.local.len() >= REQUESTS_MAX {
            let result = QuorumFileResult::Failed;
            return step.notice(Notice::QuorumFileDone { ticket, result });
        }
        self.count = self.count.wrapping_add(1);
        let until = step.now.time + REQUEST_TIMEOUT;
        let request = FileRequest { ticket, path, operation, until, retry_at: None, sent_to: None };
        self.local.insert(self.count, request);
    }

    /// Sends the pending requests to the quorum owner.
    ///
    /// If `is_here` is `true`, the quorum's files are on this node. The requests are then returned
    /// as tasks for the caller to perform.
    pub(super) fn send(
        &mut self,
        is_here: bool,
        owner: Option<NodeId>,
        step: &mut ClusterContext<'_>,
    ) -> Vec<FileTask> {
        let mut tasks = Vec::new();
        let to = if is_here { Some(step.me) } else { owner.filter(|node| *node != step.me) };
        let Some(to) = to else { return tasks };
        let now = step.now.time;
        let is_due =
            |r: &FileRequest| r.sent_to != Some(to) && r.retry_at.is_none_or(|at| at <= now);
        for (number, request) in self.local.iter_mut().filter(|(_, r)| is_due(r)) {
            (request.sent_to, request.retry_at) = (Some(to), None);
            if is_here {
                let work = to_file_operation(&request.operation);
                tasks.push(FileTask {
                    purpose: FileRequester::Local(*number),
                    path: request.path.clone(),
                    work,
                });
            } else {
                let (path, operation) = (request.path.clone(), request.operation.clone());
                let message = FileMessage::Request { number: *number, path, operation };
                step.send(to, RpcKind::QuorumFile, &message);
            }
        }
        if is_here {
            for (node, number, path, operation) in std::mem::take(&mut self.remote) {
                let work = to_file_operation(&operation);
                tasks.push(FileTask { purpose: FileRequester::Remote(node, number), path, work });
            }
        }
        tasks
    }

    /// Marks the requests sent to `node` for resending, because it has left or no longer has the
    /// files.
    pub(crate) fn owner_gone(&mut self, node: NodeId) {
        for request in self.local.values_mut().filter(|r| r.sent_to == Some(node)) {
            request.sent_to = None;
        }
    }

    /// Drops the queued requests of a node that has left.
    pub(crate) fn forget_node(&mut self, node: NodeId) {
        self.remote.retain(|(from, ..)| *from != node);
    }

    /// Handles a message from another node.
    pub(crate) fn rpc(&mut self, from: NodeId, body: &[u8], step: &mut ClusterContext<'_>) {
        match FileMessage::decode(body) {
            Ok(FileMessage::Request { number, path, operation }) => {
                if self.remote.len() < REQUESTS_MAX {
                    self.remote.push((from, number, path, operation));
                } else {
                    answer(from, number, QuorumFileResult::Failed, step);
                }
            }
            Ok(FileMessage::NotHere { number }) => {
                // The quorum has moved. Retry once the new owner is known.
                if let Some(request) = self.local.get_mut(&number)
                    && request.sent_to == Some(from)
                {
                    (request.sent_to, request.retry_at) = (None, Some(step.now.time + RETRY_DELAY));
                }
            }
            Ok(FileMessage::Answer { number, result })
                if self.local.get(&number).is_some_and(|r| r.sent_to == Some(from)) =>
            {
                self.finish(number, result, step);
            }
            Ok(FileMessage::Answer { .. }) | Err(_) => {}
        }
    }

    /// Returns the queued remote requests to their senders, because this node does not own the
    /// quorum.
    pub(crate) fn send_back(&mut self, step: &mut ClusterContext<'_>) {
        for (node, number, ..) in std::mem::take(&mut self.remote) {
            step.send(node, RpcKind::QuorumFile, &FileMessage::NotHere { number });
        }
    }

    /// Handles the completion of a file operation that was performed on this node.
    ///
    /// Pass `true` for `again` if this node is giving up the quorum. If the operation failed and
    /// this node requested it, it is then retried with the next quorum owner.
    pub(super) fn ended(
        &mut self,
        purpose: FileRequester,
        outcome: FileResult,
        again: bool,
        step: &mut ClusterContext<'_>,
    ) {
        let result = match outcome {
            FileResult::Done => QuorumFileResult::Done,
            FileResult::Content(None) => QuorumFileResult::Missing,
            FileResult::Content(Some(bytes)) => QuorumFileResult::Content(bytes),
            FileResult::Full => QuorumFileResult::Full,
            FileResult::Failed | FileResult::Locked | FileResult::Names(_) => {
                QuorumFileResult::Failed
            }
        };
        match purpose {
            FileRequester::Local(number) if again && result == QuorumFileResult::Failed => {
                if let Some(request) = self.local.get_mut(&number) {
                    (request.sent_to, request.retry_at) = (None, Some(step.now.time + RETRY_DELAY));
                }
            }
            FileRequester::Local(number) => self.finish(number, result, step),
            FileRequester::Remote(node, number) => answer(node, number, result, step),
        }
    }

    /// Fails the requests that have timed out. Requests whose retry delay has passed become ready
    /// to be sent again.
    pub(super) fn on_deadline(&mut self, step: &mut ClusterContext<'_>) {
        let now = step.now.time;
        while let Some((number, request)) = self.local.first_key_value() {
            if request.until > now {
                break;
            }
            self.finish(*number, QuorumFileResult::Failed, step);
        }
        for request in self.local.values_mut().filter(|r| r.retry_at.is_some_and(|at| at <= now)) {
            request.retry_at = None;
        }
    }

    /// Returns the time of the next timeout or retry.
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        let oldest = self.local.first_key_value().map(|(_, request)| request.until);
        self.local.values().filter_map(|request| request.retry_at).chain(oldest).min()
    }

    fn finish(&mut self, number: u32, result: QuorumFileResult, step: &mut ClusterContext<'_>) {
        if let Some(request) = self.local.remove(&number) {
            step.notice(Notice::QuorumFileDone { ticket: request.ticket, result });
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
        QuorumFileOperation::DeleteTree => FileOperation::DeleteTree,
    }
}

fn answer(to: NodeId, number: u32, result: QuorumFileResult, step: &mut ClusterContext<'_>) {
    step.send(to, RpcKind::QuorumFile, &FileMessage::Answer { number, result });
}
