//! Messages about the files of the quorum resource, which only its owner reaches.

use super::layout::*;

/// What a node and the owner of the quorum tell each other. Who asks numbers its requests.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each kind says what its fields are")]
pub enum FileMessage {
    /// Do this with the file at this path below the quorum's root.
    Request { number: u32, path: String, operation: QuorumFileOperation },
    /// The node that was asked does not hold the quorum any more.
    NotHere { number: u32 },
    /// How the request has ended.
    Answer { number: u32, result: QuorumFileResult },
}
layout!(enum FileMessage {
    1 => Request { number, path, operation },
    2 => NotHere { number },
    3 => Answer { number, result },
});

/// What is done with a file of the quorum resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum QuorumFileOperation {
    /// Read it whole.
    Read,
    /// Put these bytes in its place, all or nothing.
    Replace(Vec<u8>),
    /// Overwrite it in place; a power cut can leave a mixture.
    Overwrite(Vec<u8>),
    /// Remove it.
    Delete,
    /// Remove every file below this path.
    DeleteTree,
}
layout!(enum QuorumFileOperation {
    1 => Read, 2 => Replace(bytes as Rest), 3 => Overwrite(bytes as Rest), 4 => Delete, 5 => DeleteTree,
});

/// How that ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum QuorumFileResult {
    /// Well.
    Done,
    /// There is no such file.
    Missing,
    /// What it holds.
    Content(Vec<u8>),
    /// The disk is full.
    Full,
    /// The quorum cannot be reached.
    Failed,
}
layout!(enum QuorumFileResult {
    1 => Done, 2 => Missing, 3 => Content(bytes as Rest), 4 => Full, 5 => Failed,
});

/// A message about registry checkpoints.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CheckpointMessage {
    /// Save the keys of your resources anew.
    Recover,
}
layout!(enum CheckpointMessage { 2 => Recover, });
