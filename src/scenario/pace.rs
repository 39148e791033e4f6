//! The rate at which each host of a workload acts: its scenario keys, its description and the
//! intervals drawn.

use super::document::Table;
use super::explain::amounts;
use super::grammar::Kind::*;
use super::grammar::{Key, key, must};
use super::lower::Build;
use super::values;
use winstorm_base::{SimDuration, SimTime, Stream};

/// The timing of a workload's requests.
#[derive(Copy, Clone)]
pub struct WorkPace {
    law: GapLaw,
    every: SimDuration,
    from: SimTime,
    /// The time at or after which no request begins.
    pub until: SimTime,
}

/// The distribution of the intervals between requests.
#[derive(Copy, Clone)]
enum GapLaw {
    /// Exponential, which models independent users.
    Exponential,
    /// Uniform between zero and twice the mean.
    Uniform,
    /// Constant, with a random phase for each host.
    Fixed,
}

impl WorkPace {
    /// The scenario keys that configure the pace.
    pub const KEYS: &[Key] = &[
        must("every", Interval, "Mean time between two requests of one host."),
        key("law", Word(&["exponential", "uniform", "fixed"]), "Default exponential."),
        key("from", Time, "When it begins. Default 00:00."),
        key("until", Time, "When it ends. Default: the end of the run."),
    ];

    /// Reads [`WorkPace::KEYS`] from `table`. Returns `None` if `every` is missing or invalid.
    pub fn read(build: &mut Build<'_>, table: &Table) -> Option<WorkPace> {
        let (from, until) = build.window(table);
        let law = match table.text("law") {
            Some("uniform") => GapLaw::Uniform,
            Some("fixed") => GapLaw::Fixed,
            _ => GapLaw::Exponential,
        };
        Some(WorkPace { law, every: table.parse("every", values::interval)?, from, until })
    }

    /// Describes the pace, as in `each every 5min on average, from 08:00 to 17:00`.
    pub fn in_words(self) -> String {
        let usual = match self.law {
            GapLaw::Exponential => "on average",
            GapLaw::Uniform => "on average, evenly from none to twice that",
            GapLaw::Fixed => "exactly",
        };
        let (every, span) = (amounts::time(self.every), amounts::span(self.from, self.until));
        format!("each every {every} {usual}, {span}")
    }

    /// Draws the time of a host's first request, as if the workload had already been running.
    pub fn first(self, stream: &mut Stream) -> SimTime {
        match self.law {
            GapLaw::Fixed => self.from + stream.duration(SimDuration::ZERO, self.every),
            _ => self.from + self.gap(stream),
        }
    }

    /// Returns the number of whole intervals that have elapsed by `now`, or `None` unless the
    /// intervals are fixed.
    pub fn turn(self, now: SimTime) -> Option<u64> {
        matches!(self.law, GapLaw::Fixed).then(|| now.since(self.from).nanos() / self.every.nanos())
    }

    /// Draws the interval until the next request, which is at least one nanosecond.
    pub fn gap(self, stream: &mut Stream) -> SimDuration {
        SimDuration(1).max(match self.law {
            GapLaw::Exponential => stream.exponential(self.every),
            GapLaw::Uniform => stream.duration(SimDuration::ZERO, self.every * 2),
            GapLaw::Fixed => self.every,
        })
    }
}
