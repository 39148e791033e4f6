//! The schedule that a real server keeps in its database, so that restarts do not postpone
//! scavenging and backups.
//!
//! Windows restarts these timers with the service (Q138272), and so do simulated servers, which
//! keep no schedule.

use winstorm_base::WallTime;

/// The times from which a server's periodic work is scheduled.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Schedule {
    /// The time since which the server has been in service, ignoring short interruptions.
    pub in_service: WallTime,
    /// The end of the last scavenging pass, or the first start if there has been none.
    pub scavenged: WallTime,
    /// The end of the last successful backup, or the first start if there has been none.
    pub backed_up: WallTime,
}

impl Schedule {
    /// Returns the times in nanoseconds, in the order in which they are stored.
    pub(crate) fn numbers(self) -> [u64; 3] {
        [self.in_service.0, self.scavenged.0, self.backed_up.0]
    }

    pub(crate) fn from_numbers(numbers: [u64; 3]) -> Schedule {
        let [in_service, scavenged, backed_up] = numbers.map(WallTime);
        Schedule { in_service, scavenged, backed_up }
    }
}
