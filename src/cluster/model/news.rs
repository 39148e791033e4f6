//! What the cluster service of a simulated host tells those who watch.

use crate::{ClusterEvent, HaltReason, ResourceId, Sighting};
use winstorm_base::hash_bytes;
use winstorm_registry::KeyPath;
use winstorm_sim::{LogEntry, News};

/// An event of the service control manager.
pub(super) const ENDED_WITH_ERROR: LogEntry =
    LogEntry::new(7023, "the cluster service ended with an error");

/// The entry of the service with this number.
pub(super) fn entry(id: u16) -> LogEntry {
    LogEntry::new(id, ClusterEvent::words(id).unwrap_or_default())
}

/// What a node can log.
pub(super) fn events() -> Vec<LogEntry> {
    ClusterEvent::IDS.into_iter().map(entry).chain([ENDED_WITH_ERROR]).collect()
}

/// What happened on a node.
#[derive(Copy, Clone, PartialEq, Debug)]
pub enum ClusterNews {
    /// The cluster service was started.
    Up,
    /// The cluster service has ended: by itself for this reason, or because it was told or killed.
    Down(Option<HaltReason>),
    /// The cluster service tells something.
    Observed(Sighting),
    /// The cluster service has answered a request.
    Answer {
        /// The request's number.
        request: u32,
        /// The Windows error; `None` if it was done.
        error: Option<u32>,
    },
    /// Code of a resource runs on the host, or does not any more.
    ResourceRuns {
        /// Which.
        resource: ResourceId,
        /// Whether it runs.
        runs: bool,
    },
    /// The code of a resource has failed.
    ResourceError {
        /// Which.
        resource: ResourceId,
        /// The Windows error; 0 if there is none.
        error: u32,
    },
    /// Something happened to a registry key that the cluster service watches, saves or restores.
    Key {
        /// The key: [`key_number`].
        key: u64,
        /// What.
        event: KeyEvent,
        /// Of the subtree as it is now.
        digest: u64,
    },
}

impl News for ClusterNews {
    fn moves_roles(&self) -> bool {
        matches!(self, ClusterNews::Observed(_) | ClusterNews::Down(_))
    }
}

/// What happened to a registry key of a cluster's resource.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum KeyEvent {
    /// Its content was changed while it was watched.
    Changed,
    /// It was read for its save.
    Saved,
    /// It could not be: it is not there, or closed to the service. The file keeps what it has.
    NotSaved,
    /// It was restored.
    Restored,
    /// It could not be restored: it is as it was.
    NotRestored,
    /// It could not be restored, and is not as it was.
    Spoilt,
    /// It is watched from now on.
    Watched,
    /// It is watched no more.
    Unwatched,
}

/// A number for a key, the same for the same key in every spelling.
pub fn key_number(key: &KeyPath) -> u64 {
    hash_bytes(key.as_str().to_lowercase().as_bytes())
}
