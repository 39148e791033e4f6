//! The identity of a host, its power states, and the ways in which it can stop.

use crate::disk::DiskLoss;

winstorm_base::index_type!(
    /// A host's index in the lists of the plan and of the world, which is also its actor number.
    HostId
);

impl HostId {
    /// Returns the index of this host in the sorted slice `hosts`, if present.
    ///
    /// Most such lists are contiguous, in which case no search is needed.
    #[inline]
    pub fn index_in(self, hosts: &[HostId]) -> Option<usize> {
        let place = self.0.checked_sub(hosts.first()?.0)? as usize;
        if hosts.get(place) == Some(&self) { Some(place) } else { hosts.binary_search(&self).ok() }
    }
}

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
    pub(crate) fn disk_loss(self) -> Option<DiskLoss> {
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
