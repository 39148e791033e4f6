//! The identity of a host, its power states, and the ways in which it can stop.

use super::disk::DiskLoss;

/// A host's index in the world's list, which is also its actor number.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct HostId(pub u32);

/// The power state of a host.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum HostState {
    /// No power, or the system has stopped.
    Off,
    /// Powered on, but silent until its services start.
    Booting,
    /// Running normally.
    On,
    /// Frozen: the host keeps its state, but neither processes nor sends packets.
    Paused,
    /// Shutting down gracefully; the services stop one after another.
    ShuttingDown,
}

/// The way in which a host stops.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StopKind {
    /// A graceful shutdown: names are released and files are closed.
    ShutDown,
    /// The system stops; the disk finishes what it was writing.
    Crash,
    /// Power is lost; writes in progress may be torn.
    PowerCut,
    /// A power cut after which the disk is replaced by an empty one.
    Wipe,
}

impl StopKind {
    /// Returns a verb phrase to follow the host's name, such as "crashes".
    pub const fn description(self) -> &'static str {
        match self {
            StopKind::PowerCut => "loses power",
            StopKind::Wipe => "loses its disk",
            StopKind::Crash => "crashes",
            StopKind::ShutDown => "is shut down",
        }
    }

    /// Returns the effect on the host's disk, or `None` for a graceful shutdown.
    pub(super) fn disk_loss(self) -> Option<DiskLoss> {
        match self {
            StopKind::ShutDown => None,
            StopKind::Crash => Some(DiskLoss::Crash),
            StopKind::PowerCut => Some(DiskLoss::PowerCut),
            StopKind::Wipe => Some(DiskLoss::Wipe),
        }
    }
}

/// The reason why an external program has ended a run early.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Halt {
    /// The program has failed. The run is evaluated up to this point.
    Failed,
    /// The real machine cannot run the program, for the given reason. The run has no result.
    Error(String),
}
