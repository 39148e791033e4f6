//! The rate at which each host of a workload acts: its scenario keys, its description and the
//! intervals drawn.

use crate::lower::PlanBuilder;
use crate::wording::amounts;
use winstorm_base::{RngStream, SimDuration, SimTime};
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Spanned};

/// The timing of a workload's requests.
#[derive(Copy, Clone)]
pub struct WorkPace {
    law: GapDistribution,
    every: SimDuration,
    from: SimTime,
    /// The time at or after which no request begins.
    pub until: SimTime,
}

/// The distribution of the intervals between requests.
#[derive(Copy, Clone, PartialEq)]
enum GapDistribution {
    /// Exponential, which models independent users.
    Exponential,
    /// Uniform between zero and twice the mean.
    Uniform,
    /// Constant, with a random phase for each host.
    Fixed,
}

keyword_enum! { GapDistribution {
    "exponential" => Exponential,
    "uniform" => Uniform,
    "fixed" => Fixed,
} }

/// The keys of a [`WorkPace`]. A workload adds them to its own with `#[key(flatten)]`.
#[derive(Keys, Copy, Clone)]
pub struct PaceKeys<'a> {
    /// The mean time between two requests of one host.
    #[key(required, kind = Interval)]
    every: Option<SimDuration>,
    /// The distribution of the time between two requests.
    #[key(default = "exponential")]
    distribution: GapDistribution,
    #[key(flatten)]
    period: PeriodKeys<'a>,
}

/// The keys that limit a workload to a part of the run.
#[derive(Keys, Copy, Clone)]
pub(crate) struct PeriodKeys<'a> {
    /// The time at which the workload starts. Default: `00:00`.
    pub from: Spanned<'a, Option<SimTime>>,
    /// The time at which the workload ends. Default: the end of the run.
    pub until: Spanned<'a, Option<SimTime>>,
}

impl PaceKeys<'_> {
    /// Returns `true` if the time between two requests is constant.
    pub fn is_fixed(&self) -> bool {
        self.distribution == GapDistribution::Fixed
    }
}

impl WorkPace {
    /// Checks `keys` against the duration of the run. Returns `None` if `every` is missing or invalid.
    pub fn new(builder: &mut PlanBuilder<'_>, keys: PaceKeys<'_>) -> Option<WorkPace> {
        let period = builder.window(keys.period.from, keys.period.until);
        Some(WorkPace {
            law: keys.distribution,
            every: keys.every?,
            from: period.start,
            until: period.end,
        })
    }

    /// Describes the pace, as in `each every 5min on average, from 08:00 to 17:00`.
    pub fn describe(self) -> String {
        let usual = match self.law {
            GapDistribution::Exponential => "on average",
            GapDistribution::Uniform => "on average (uniformly distributed)",
            GapDistribution::Fixed => "exactly",
        };
        let (every, span) = (amounts::time(self.every), amounts::span(self.from, self.until));
        format!("each host every {every} {usual}, {span}")
    }

    /// Returns a random time for a host's first request. The time is chosen as if the workload had
    /// already been running, so that the hosts do not all start together.
    pub fn first(self, stream: &mut RngStream) -> SimTime {
        match self.law {
            GapDistribution::Fixed => self.from + stream.duration(SimDuration::ZERO, self.every),
            _ => self.from + self.gap(stream),
        }
    }

    /// Returns the number of whole intervals that have elapsed by `now`, or `None` unless the
    /// intervals are fixed.
    pub fn elapsed_intervals(self, now: SimTime) -> Option<u64> {
        matches!(self.law, GapDistribution::Fixed)
            .then(|| now.since(self.from).nanos() / self.every.nanos())
    }

    /// Draws the interval until the next request, which is at least one nanosecond.
    pub fn gap(self, stream: &mut RngStream) -> SimDuration {
        SimDuration(1).max(match self.law {
            GapDistribution::Exponential => stream.exponential(self.every),
            GapDistribution::Uniform => stream.duration(SimDuration::ZERO, self.every * 2),
            GapDistribution::Fixed => self.every,
        })
    }
}
