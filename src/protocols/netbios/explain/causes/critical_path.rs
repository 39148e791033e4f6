//! Records the critical path of a duration, and selects the waits whose causes are worth reporting.

use super::case::Case;
use crate::history::phases::Phases;
use std::cmp::Reverse;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedMap, sorted_by_key};
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::{CauseRole, CriticalPath, Wait, WaitReason};

/// The most reasons that get a cause.
const MAIN_REASONS_MAX: usize = 3;
/// A reason gets a cause only if it accounts for at least one in this many parts of the duration.
const MAIN_SHARE_DIVISOR: u64 = 10;

/// The longest wait for one of the reasons that make up most of a duration.
pub(super) struct MainWait<T> {
    pub period: Range<SimTime>,
    pub delay: T,
    /// The role of the cause behind all waits for that reason.
    pub role: CauseRole,
}

impl Case<'_, '_> {
    /// Records the critical path of `subject`, which is the sum of `periods`. `delays` has what held up
    /// the recovery at each time, where that is known. Returns the main waits, the longest first.
    pub(super) fn record_path<T: Clone + PartialEq>(
        &mut self,
        subject: String,
        periods: &[Period],
        delays: &Phases<Option<T>>,
        describe: impl Fn(&Self, &T, Range<SimTime>) -> WaitReason,
    ) -> Vec<MainWait<T>> {
        let is_open = periods.iter().any(|(_, until)| until.is_none());
        let mut path = CriticalPath::new(subject, is_open);
        // The total time, and the longest wait, by the description of the reason.
        let mut reasons: SortedMap<String, (SimDuration, Range<SimTime>, &T)> = SortedMap::new();
        for &(from, until) in periods {
            let period = from..until.unwrap_or(self.at);
            let mut waits = Vec::new();
            for (part, delay) in delays.within(period.clone()) {
                let Some(delay) = delay else { continue };
                let length = part.end.since(part.start);
                let reason = describe(self, delay, part.clone());
                let first = (SimDuration::ZERO, part.clone(), delay);
                let (total, longest, longest_delay) =
                    reasons.entry(reason.description.clone()).or_insert(first);
                *total += length;
                if length > longest.end.since(longest.start) {
                    (*longest, *longest_delay) = (part.clone(), delay);
                }
                waits.push(Wait { from: part.start, length, reason: Some(reason) });
            }
            path.add_period(period, waits);
        }

        let least = path.length() / MAIN_SHARE_DIVISOR;
        self.inquiry.set_critical_path(path);
        let mut main = Vec::new();
        let longest_first = sorted_by_key(reasons.into_values(), |(total, ..)| Reverse(*total));
        for (total, period, delay) in longest_first.into_iter().take(MAIN_REASONS_MAX) {
            if main.is_empty() || total >= least {
                main.push(MainWait { period, delay: delay.clone(), role: CauseRole::Delay(total) });
            }
        }
        main
    }
}
