//! Maintains a server's [`Schedule`] while it runs, and resumes the schedule after a restart.

use super::schedule::Schedule;
use crate::machines::wins::core::Ctx;
use crate::machines::wins::io::StoreOp;
use winstorm_base::{SimDuration, WallTime};

/// If a scavenging pass is overdue by more than this at startup, the server has been out of
/// service. Its partners may lack its tombstones, so the wait before deleting them starts again.
const OUTAGE: SimDuration = SimDuration::from_hours(24);

impl Ctx<'_> {
    /// Adjusts the schedule at startup, for an outage or a clock that was set back.
    pub(crate) fn resume_schedule(&mut self) {
        let now = self.now.wall;
        let outage = self.elapsed_since(|schedule| schedule.scavenged)
            > self.core.profile.scavenge_period() + OUTAGE;
        self.update_schedule(|schedule| {
            *schedule = Schedule::from_numbers(schedule.numbers().map(|at| at.min(now.0)));
            if outage {
                schedule.in_service = now;
            }
        });
    }

    /// Returns the time elapsed since an entry of the schedule, or zero if no schedule is kept.
    pub(crate) fn elapsed_since(&self, entry: fn(Schedule) -> WallTime) -> SimDuration {
        let since = self.core.schedule.map_or(self.now.wall, entry);
        SimDuration(self.now.wall.0.saturating_sub(since.0))
    }

    /// Changes and stores the schedule, if one is kept.
    pub(crate) fn update_schedule(&mut self, change: impl FnOnce(&mut Schedule)) {
        let Some(schedule) = &mut self.core.schedule else { return };
        change(schedule);
        let op = StoreOp::Schedule(*schedule);
        self.core.store(op, self.out);
    }
}
