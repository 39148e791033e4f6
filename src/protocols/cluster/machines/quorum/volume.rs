//! The quorum's files as their owner sees them, whatever the store, and the operations in flight.

use super::replicas::Replicas;
use crate::machines::context::Context;
use crate::machines::io::{FileLocation, FileOperation, FileResult, Part, Ticket};
use crate::machines::wire::NodeId;
use winstorm_base::{SimTime, SortedMap};

/// The component that requested a file operation and is to receive the result.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum FilePurpose {
    Journal,
    Opening,
    File(FileRequester),
    Nothing,
}

/// The requester of a file operation.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum FileRequester {
    /// This node, with its request number.
    Local(u32),
    /// Another node, with its request number.
    Remote(NodeId, u32),
}

/// The outcome of a file operation.
#[derive(Clone, Debug)]
pub(super) struct Finished {
    pub purpose: FilePurpose,
    pub result: FileResult,
}

/// The quorum's files and the operations in flight on them.
#[derive(Clone, Debug, Default)]
pub(super) struct QuorumVolume {
    access: Access,
    /// The number of the latest request to a disk.
    count: u32,
    /// The requests to a disk that have not been answered, by ticket number.
    tickets: SortedMap<u32, FilePurpose>,
}

#[derive(Clone, Debug, Default)]
enum Access {
    #[default]
    Closed,
    Disk(FileLocation),
    Replicas(Box<Replicas>),
}

impl QuorumVolume {
    /// Returns `true` if the files are reachable from this node.
    pub(super) fn is_open(&self) -> bool {
        !matches!(self.access, Access::Closed)
    }

    pub(super) fn open_disk(&mut self, place: FileLocation) {
        self.access = Access::Disk(place);
    }

    pub(super) fn open_replicas(&mut self, replicas: Replicas) {
        self.access = Access::Replicas(Box::new(replicas));
    }

    /// Returns the replicas, if this node has opened those of a majority node set.
    pub(super) fn replicas(&mut self) -> Option<&mut Replicas> {
        let Access::Replicas(replicas) = &mut self.access else { return None };
        Some(replicas)
    }

    /// Closes the volume and abandons all unfinished operations, returning their purposes.
    pub(super) fn close(&mut self) -> Vec<FilePurpose> {
        match std::mem::take(&mut self.access) {
            Access::Replicas(replicas) => replicas.abandon(),
            Access::Closed | Access::Disk(_) => {
                std::mem::take(&mut self.tickets).into_values().collect()
            }
        }
    }

    /// Starts a file operation. Does nothing if the volume is not open.
    pub(super) fn begin(
        &mut self,
        purpose: FilePurpose,
        path: &str,
        work: FileOperation,
        cx: &mut Context<'_>,
    ) {
        match &mut self.access {
            Access::Closed => {}
            Access::Disk(place) => {
                self.count = self.count.wrapping_add(1);
                self.tickets.insert(self.count, purpose);
                cx.file(
                    Ticket { part: Part::Quorum, number: self.count },
                    *place,
                    path.into(),
                    work,
                );
            }
            Access::Replicas(replicas) => replicas.begin(purpose, path, work, cx),
        }
    }

    /// Returns the purpose of a request that a disk has answered, unless it was abandoned.
    pub(super) fn take_purpose(&mut self, ticket: Ticket) -> Option<FilePurpose> {
        self.tickets.remove(&ticket.number)
    }

    #[inline]
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        let Access::Replicas(replicas) = &self.access else { return None };
        replicas.next_deadline()
    }
}
