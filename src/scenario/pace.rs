//! How often each host of a workload does its work: the keys, the words and the gaps.

use super::document::Table;
use super::explain::amounts;
use super::grammar::Kind::*;
use super::grammar::{Key, key, must};
use super::lower::Build;
use super::values;
use winstorm_base::{SimDuration, SimTime, Stream};

/// The pace of a workload.
#[derive(Copy, Clone)]
pub struct WorkPace {
    law: GapLaw,
    every: SimDuration,
    from: SimTime,
    /// Nothing begins at or after this.
    pub until: SimTime,
}

/// How gaps are distributed.
#[derive(Copy, Clone)]
enum GapLaw {
    /// Exponentially (independent users).
    Exponential,
    /// Evenly from zero to twice the mean.
    Uniform,
    /// Always the mean, each host with a random start.
    Fixed,
}

impl WorkPace {
    /// What a table says of it.
    pub const KEYS: &[Key] = &[
        must("every", Interval, "Mean time between two requests of one host."),
        key("law", Word(&["exponential", "uniform", "fixed"]), "Default exponential."),
        key("from", Time, "When it begins. Default 00:00."),
        key("until", Time, "When it ends. Default: the end of the run."),
    ];

    /// Reads those keys.
    pub fn read(build: &mut Build<'_>, table: &Table) -> Option<WorkPace> {
        let (from, until) = build.window(table);
        let law = match table.text("law") {
            Some("uniform") => GapLaw::Uniform,
            Some("fixed") => GapLaw::Fixed,
            _ => GapLaw::Exponential,
        };
        Some(WorkPace { law, every: table.parse("every", values::interval)?, from, until })
    }

    /// `each every 5min on average, from 08:00 to 17:00`.
    pub fn in_words(self) -> String {
        let usual = match self.law {
            GapLaw::Exponential => "on average",
            GapLaw::Uniform => "on average, evenly from none to twice that",
            GapLaw::Fixed => "exactly",
        };
        let (every, span) = (amounts::time(self.every), amounts::span(self.from, self.until));
        format!("each every {every} {usual}, {span}")
    }

    /// When a host begins: as if it had been at it for ever.
    pub fn first(self, stream: &mut Stream) -> SimTime {
        match self.law {
            GapLaw::Fixed => self.from + stream.duration(SimDuration::ZERO, self.every),
            _ => self.from + self.gap(stream),
        }
    }

    /// How often a host has worked before `now`, if the gaps are fixed.
    pub fn turn(self, now: SimTime) -> Option<u64> {
        matches!(self.law, GapLaw::Fixed).then(|| now.since(self.from).nanos() / self.every.nanos())
    }

    /// From one time to the next; never nothing.
    pub fn gap(self, stream: &mut Stream) -> SimDuration {
        SimDuration(1).max(match self.law {
            GapLaw::Exponential => stream.exponential(self.every),
            GapLaw::Uniform => stream.duration(SimDuration::ZERO, self.every * 2),
            GapLaw::Fixed => self.every,
        })
    }
}
