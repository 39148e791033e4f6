//! Messages about files on the quorum resource, which only its owner can access.

use super::layout::*;

/// A message between a node and the quorum owner. The requester assigns the request numbers.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum FileMessage {
    /// Requests an operation on the file at `path`, relative to the quorum's root.
    Request { number: u32, path: String, operation: QuorumFileOperation },
    /// The node that received the request no longer owns the quorum resource.
    NotHere { number: u32 },
    /// Reports the result of the request.
    Answer { number: u32, result: QuorumFileResult },
}
layout!(enum FileMessage {
    1 => Request { number, path, operation },
    2 => NotHere { number },
    3 => Answer { number, result },
});

/// An operation on a file of the quorum resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum QuorumFileOperation {
    /// Reads the whole file.
    Read,
    /// Atomically replaces the file's contents with these bytes.
    Replace(Vec<u8>),
    /// Overwrites the file in place. A power cut can leave a mixture of old and new data.
    Overwrite(Vec<u8>),
    /// Deletes the file.
    Delete,
}
layout!(enum QuorumFileOperation {
    1 => Read, 2 => Replace(bytes as Rest), 3 => Overwrite(bytes as Rest), 4 => Delete,
});

/// The result of a [`QuorumFileOperation`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum QuorumFileResult {
    /// The operation succeeded.
    Done,
    /// The file does not exist.
    Missing,
    /// The contents of the file that was read.
    Content(Vec<u8>),
    /// The disk is full.
    Full,
    /// The quorum resource is inaccessible.
    Failed,
}
layout!(enum QuorumFileResult {
    1 => Done, 2 => Missing, 3 => Content(bytes as Rest), 4 => Full, 5 => Failed,
});

/// A message about registry checkpoints.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CheckpointMessage {
    /// Asks the receiver to save the checkpointed keys of its resources again.
    Recover,
}
layout!(enum CheckpointMessage { 2 => Recover, });
