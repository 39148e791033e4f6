//! The hours and days on which the hosts of a `routine` workload run.

use super::scenario_plan::Plan;
use winstorm_base::{DurationRange, RngStream, SimDuration, SimTime};
use winstorm_sim::HostId;

const DAY: SimDuration = SimDuration::from_days(1);

/// The fact that a workload starts and stops its hosts every day.
///
/// A *shift* is the time from a start to the next stop. It belongs to the day on which the range of its start
/// begins, and is numbered like that day, from 0. A range includes its beginning but not its end, so every
/// time at which a host acts tells whether it is a start or a stop.
#[derive(Copy, Clone)]
pub(crate) struct Routine {
    /// The times of a start, since the midnight that begins its day.
    starts: DurationRange,
    /// The times of the next stop, since the same midnight.
    stops: DurationRange,
    /// Whether the hosts stay off on each of the first seven days of the run.
    is_day_off: [bool; 7],
}

impl Routine {
    /// Creates a routine from two ranges of times of day. Returns `None` if they overlap, so that a stop
    /// could be drawn before its start, or after the next one.
    pub(crate) fn new(
        starts: DurationRange,
        mut stops: DurationRange,
        is_day_off: [bool; 7],
    ) -> Option<Routine> {
        if stops.low <= starts.low {
            stops = DurationRange { low: stops.low + DAY, high: stops.high + DAY };
        }
        let next_start = starts.low + DAY;
        let is_apart =
            starts.high <= stops.low && stops.low < next_start && stops.high <= next_start;
        is_apart.then_some(Routine { starts, stops, is_day_off })
    }

    /// Returns whether every shift ends on the day after its start.
    pub(crate) fn is_overnight(&self) -> bool {
        self.starts.high < DAY && self.stops.low > DAY
    }

    /// Returns whether the hosts stay off during `shift`.
    pub(crate) fn is_off(&self, shift: u64) -> bool {
        self.is_day_off[(shift % 7) as usize]
    }

    /// Returns the latest shift that may have started by `now`.
    pub(crate) fn shift_at(&self, now: SimTime) -> u64 {
        now.saturating_sub(self.starts.low).0 / DAY.0
    }

    /// Returns the earliest time at which a host stops at the end of `shift`.
    pub(crate) fn earliest_stop(&self, shift: u64) -> SimTime {
        midnight(shift) + self.stops.low
    }

    /// Returns the time by which all hosts have begun to stop at the end of `shift`.
    pub(crate) fn latest_stop(&self, shift: u64) -> SimTime {
        midnight(shift) + self.stops.high
    }

    pub(crate) fn draw_start(&self, shift: u64, stream: &mut RngStream) -> SimTime {
        midnight(shift) + draw_within(self.starts, stream)
    }

    pub(crate) fn draw_stop(&self, shift: u64, stream: &mut RngStream) -> SimTime {
        midnight(shift) + draw_within(self.stops, stream)
    }
}

impl Plan {
    /// Returns the routine of `host` with the name of its workload, if the host has one.
    pub(crate) fn routine_of(&self, host: HostId) -> Option<(&str, &Routine)> {
        self.workloads.iter().find_map(|entry| {
            let routine = entry.workload.facts.of().next()?;
            host.index_in(&entry.workload.hosts).map(|_| (&*entry.name, routine))
        })
    }
}

fn midnight(day: u64) -> SimTime {
    SimTime::ZERO + DAY * day
}

/// Draws a time that is before the end of `range`, unless the range is a single time.
fn draw_within(range: DurationRange, stream: &mut RngStream) -> SimDuration {
    range.low + SimDuration(stream.below(range.high.0 - range.low.0))
}
