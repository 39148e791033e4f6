//! The protocol events and event log entries that a simulated cluster service emits.

use crate::machines::availability::ReplicaEvent;
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, HaltReason};
use crate::machines::wire::ResourceId;
use winstorm_registry::KeyPath;
use winstorm_sim::{LogEntry, ProtocolEvent};

/// The event that the service control manager logs when the service ends with an error.
pub(crate) const ENDED_WITH_ERROR: LogEntry =
    LogEntry::new(7023, "the cluster service ended with an error");

/// Returns the cluster service's event log entry with the given ID.
pub(crate) fn entry(id: u16) -> LogEntry {
    LogEntry::new(id, ClusterEvent::message(id).unwrap_or_default())
}

/// Returns every entry that a node can write to the event log.
pub(crate) fn events() -> Vec<LogEntry> {
    ClusterEvent::IDS.into_iter().map(entry).chain([ENDED_WITH_ERROR]).collect()
}

/// An event on a cluster node.
#[derive(Copy, Clone, PartialEq, Debug)]
pub enum ClusterProtocolEvent {
    /// The cluster service was started.
    Up,
    /// The cluster service has ended.
    Down(ExitReason),
    /// An administrator has asked the service to stop. Even if it has ended, it is then not restarted.
    StopRequested,
    /// The cluster service reported an observation.
    Observed(ClusterObservation),
    /// The cluster service has answered a request, or has ended without answering it.
    Answer {
        /// The request's number.
        request: u32,
        /// The Windows error code, or `None` on success.
        error: Option<u32>,
    },
    /// A resource's code has started or stopped running on the host.
    ResourceRuns {
        /// The affected resource.
        resource: ResourceId,
        /// Whether the code is now running.
        runs: bool,
    },
    /// A resource's code has failed.
    ResourceError {
        /// The failed resource.
        resource: ResourceId,
        /// The Windows error code, or 0 if there is none.
        error: u32,
    },
    /// An event on a registry key that the cluster service watches, saves or restores.
    Key {
        /// The key's identifier, from [`KeyPath::digest`](winstorm_registry::KeyPath::digest).
        key: u64,
        /// The kind of event.
        event: KeyEvent,
        /// The digest of the key's subtree after the event.
        digest: u64,
    },
    /// An event on the primary of an availability group.
    Replica {
        /// The availability group.
        resource: ResourceId,
        /// What has happened.
        event: ReplicaEvent,
    },
    /// The node's SQL Server has changed its state.
    SqlServer(SqlServerChange),
}

/// A change of the state of a SQL Server service.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum SqlServerChange {
    /// The service has started, or responds again.
    Running,
    /// A fault has made the service hang.
    Hung,
    /// An administrator has stopped the service.
    Stopped,
    /// The process has crashed.
    Crashed,
    /// The host is shutting down or has stopped.
    HostStopped,
}

/// The reason that the process of a cluster service has ended.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ExitReason {
    /// The service has halted itself.
    Halted(HaltReason),
    /// An administrator has stopped the service gracefully.
    Stopped,
    /// An administrator has killed the process.
    Killed,
    /// A fault has crashed the process.
    Crashed,
    /// The cluster driver has ended the service, which had hung for `clus_svc_hang_timeout`.
    HangTimedOut,
    /// The host is shutting down or has stopped.
    HostStopped,
}

impl ProtocolEvent for ClusterProtocolEvent {
    fn moves_roles(&self) -> bool {
        matches!(self, ClusterProtocolEvent::Observed(_) | ClusterProtocolEvent::Down(_))
    }
}

/// The kind of event on a registry key of a cluster resource.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum KeyEvent {
    /// The key's content changed while it was being watched.
    Changed,
    /// The key was read in order to be saved.
    Saved,
    /// The key could not be read, because it is missing or the service has no access. The
    /// checkpoint file is unchanged.
    NotSaved,
    /// The key was restored.
    Restored,
    /// The restore failed and left the key unchanged.
    NotRestored,
    /// The restore failed but changed the key.
    Spoilt,
    /// The service started watching the key.
    Watched,
    /// The service stopped watching the key.
    Unwatched,
    /// The key was deleted while a failover cluster was watching it.
    Deleted,
}

impl KeyEvent {
    /// Returns the protocol event for this event on `key`, whose subtree now has `digest`.
    pub(crate) fn on(self, key: &KeyPath, digest: u64) -> ClusterProtocolEvent {
        ClusterProtocolEvent::Key { key: key.digest(), event: self, digest }
    }
}
