//! The schedule that a real server keeps in its database, so that restarts do not postpone
//! scavenging and backups.
//!
//! Windows restarts these timers with the service (Q138272), and so do simulated servers, which
//! keep no schedule.

use super::core::Ctx;
use super::io::StoreOp;
use super::server::WinsServer;
use winstorm_base::{SimDuration, WallTime};

/// If a scavenging pass is overdue by more than this at startup, the server has been out of
/// service. Its partners may lack its tombstones, so the wait before deleting them starts again.
const OUTAGE: SimDuration = SimDuration::from_hours(24);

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

    pub(super) fn from_numbers(numbers: [u64; 3]) -> Schedule {
        let [in_service, scavenged, backed_up] = numbers.map(WallTime);
        Schedule { in_service, scavenged, backed_up }
    }
}

impl WinsServer {
    /// Makes the server keep its [`Schedule`] in the database. `stored` is the schedule that the
    /// database holds, if any. Call this before [`super::WinsInput::Start`].
    pub fn keep_schedule(&mut self, stored: Option<Schedule>) {
        // Startup moves times in the future back to the present.
        self.core.schedule = Some(stored.unwrap_or(Schedule::from_numbers([u64::MAX; 3])));
    }
}

impl Ctx<'_> {
    /// Adjusts the schedule at startup, for an outage or a clock that was set back.
    pub(super) fn resume_schedule(&mut self) {
        let now = self.now.wall;
        let outage =
            self.elapsed_since(|it| it.scavenged) > self.core.profile.scavenge_period() + OUTAGE;
        self.update_schedule(|schedule| {
            *schedule = Schedule::from_numbers(schedule.numbers().map(|at| at.min(now.0)));
            if outage {
                schedule.in_service = now;
            }
        });
    }

    /// Returns the time elapsed since an entry of the schedule, or zero if no schedule is kept.
    pub(super) fn elapsed_since(&self, entry: fn(Schedule) -> WallTime) -> SimDuration {
        let since = self.core.schedule.map_or(self.now.wall, entry);
        SimDuration(self.now.wall.0.saturating_sub(since.0))
    }

    /// Changes and stores the schedule, if one is kept.
    pub(super) fn update_schedule(&mut self, change: impl FnOnce(&mut Schedule)) {
        let Some(schedule) = &mut self.core.schedule else { return };
        change(schedule);
        let op = StoreOp::Schedule(*schedule);
        self.core.store(op, self.out);
    }
}
