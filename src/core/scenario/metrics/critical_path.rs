//! The critical path of a duration: the consecutive waits from a fault to the recovery.

use super::cause::BlamedSetting;
use serde::Serialize;
use std::cmp::Reverse;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, sort_by_key};

/// The share of a duration, in percent, that its main reasons cover.
const COVERED_PERCENT: u64 = 80;
/// The most main reasons of a duration.
const MAIN_REASONS_MAX: usize = 5;

/// The consecutive waits that make up a duration, such as a downtime.
///
/// The lengths of the waits add up to the duration. Of things that happen at the same time, the path has
/// the one that the recovery had to wait for.
///
/// # Example
///
/// ```
/// use winstorm_base::{SimDuration, SimTime};
/// use winstorm_scenario::metrics::CriticalPath;
///
/// let minute = SimDuration::from_mins(1);
/// let mut path = CriticalPath::new("the downtime of group app".into(), false);
/// path.add_period(SimTime::ZERO..SimTime::ZERO + minute, []);
/// assert_eq!((path.length(), path.unexplained()), (minute, minute));
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct CriticalPath {
    /// A noun phrase for the duration, such as `the downtime of group app`.
    pub subject: String,
    /// Whether the last wait had not ended, so that the length is a lower bound.
    pub is_lower_bound: bool,
    waits: Vec<Wait>,
}

/// A part of a [`CriticalPath`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Wait {
    /// The start of the wait.
    #[serde(rename = "from_ns")]
    pub from: SimTime,
    /// The length of the wait.
    #[serde(rename = "length_ns")]
    pub length: SimDuration,
    /// The reason, or `None` if it is not known.
    pub reason: Option<WaitReason>,
}

/// The reason for a [`Wait`], with the settings that govern its length.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct WaitReason {
    /// A stable identifier of the kind of wait, in the form `protocol.reason`.
    pub code: &'static str,
    /// A clause in the present tense without a period, such as `b waits for the heartbeats of a`.
    pub description: String,
    /// The settings that govern the length. Empty if none does, as when a fault has to end.
    pub settings: Vec<BlamedSetting>,
}

impl Wait {
    /// Returns the time from the start of the wait to its end.
    pub fn period(&self) -> Range<SimTime> {
        self.from..self.from + self.length
    }
}

impl CriticalPath {
    /// Creates a path without waits.
    pub fn new(subject: String, is_lower_bound: bool) -> CriticalPath {
        CriticalPath { subject, is_lower_bound, waits: Vec::new() }
    }

    /// Appends waits that cover `period` exactly. A total of several outages has a period for each.
    ///
    /// The `known` waits must be in the order of their start. Each is cut to the part of `period` that the
    /// earlier ones have left. The time that none covers becomes a wait without a reason, and neighbors with
    /// the same reason are joined.
    ///
    /// # Panics
    ///
    /// Panics if `period` begins before the end of the path.
    pub fn add_period(&mut self, period: Range<SimTime>, known: impl IntoIterator<Item = Wait>) {
        let end = self.waits.last().map_or(SimTime::ZERO, |last| last.period().end);
        assert!(end <= period.start, "the periods of a path are in order");
        let mut covered_until = period.start;
        for wait in known {
            let from = wait.from.max(covered_until);
            let until = wait.period().end.min(period.end);
            if from < until {
                self.push(covered_until..from, None);
                self.push(from..until, wait.reason);
                covered_until = until;
            }
        }
        self.push(covered_until..period.end, None);
    }

    /// Returns the waits in the order of time. None is empty.
    pub fn waits(&self) -> &[Wait] {
        &self.waits
    }

    /// Returns `true` if the duration is a sum of separate outages.
    pub fn has_several_periods(&self) -> bool {
        self.waits.windows(2).any(|pair| pair[0].period().end < pair[1].from)
    }

    /// Returns the sum of the waits.
    pub fn length(&self) -> SimDuration {
        SimDuration(self.waits.iter().map(|wait| wait.length.nanos()).sum())
    }

    /// Returns the sum of the waits without a known reason.
    pub fn unexplained(&self) -> SimDuration {
        let unknown = self.waits.iter().filter(|wait| wait.reason.is_none());
        SimDuration(unknown.map(|wait| wait.length.nanos()).sum())
    }

    /// Returns the reasons that deserve a cause, each with the sum of its waits: the longest ones that
    /// together cover most of the time that has a reason, the longest first.
    pub fn main_reasons(&self) -> Vec<(&WaitReason, SimDuration)> {
        let mut reasons: Vec<(&WaitReason, SimDuration)> = Vec::new();
        for wait in &self.waits {
            let Some(reason) = &wait.reason else { continue };
            match reasons.iter_mut().find(|(known, _)| known.description == reason.description) {
                Some((_, total)) => *total += wait.length,
                None => reasons.push((reason, wait.length)),
            }
        }
        sort_by_key(&mut reasons, |&(_, total)| Reverse(total));
        reasons.truncate(MAIN_REASONS_MAX);

        let explained = self.length() - self.unexplained();
        let mut covered = SimDuration::ZERO;
        reasons.retain(|&(_, total)| {
            let is_needed = covered <= explained / 100 * COVERED_PERCENT;
            covered += total;
            is_needed
        });
        reasons
    }

    fn push(&mut self, period: Range<SimTime>, reason: Option<WaitReason>) {
        if period.is_empty() {
            return;
        }
        let length = period.end.since(period.start);
        match self.waits.last_mut() {
            Some(last) if last.period().end == period.start && last.reason == reason => {
                last.length += length;
            }
            _ => self.waits.push(Wait { from: period.start, length, reason }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wait(period: Range<u64>, code: &'static str) -> Wait {
        let reason = WaitReason { code, description: String::new(), settings: Vec::new() };
        let length = SimDuration(period.end - period.start);
        Wait { from: SimTime(period.start), length, reason: Some(reason) }
    }

    #[test]
    fn waits_are_cut_joined_and_completed_to_cover_the_period() {
        let mut path = CriticalPath::new(String::new(), false);
        let known = [wait(0..12, "a"), wait(11..14, "a"), wait(12..13, "b"), wait(16..30, "c")];
        path.add_period(SimTime(10)..SimTime(20), known);

        let mut parts = Vec::new();
        for wait in path.waits() {
            parts.push((wait.length.0, wait.reason.as_ref().map(|reason| reason.code)));
        }
        assert_eq!(parts, [(4, Some("a")), (2, None), (4, Some("c"))]);
        assert_eq!((path.length(), path.unexplained()), (SimDuration(10), SimDuration(2)));
    }
}
