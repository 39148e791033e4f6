//! Records the critical path of a duration, and selects the waits whose causes are worth reporting.

use super::case::Case;
use crate::history::phases::Phases;
use std::ops::Range;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::{CauseRole, CriticalPath, Wait, WaitReason};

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
        let mut explained = Vec::new();
        for &(from, until) in periods {
            let period = from..until.unwrap_or(self.at);
            let known = explained.len();
            for (part, delay) in delays.within(period.clone()) {
                let Some(delay) = delay else { continue };
                let reason = Some(describe(self, delay, part.clone()));
                explained.push((
                    Wait { from: part.start, length: part.end.since(part.start), reason },
                    delay,
                ));
            }
            path.add_period(period, explained[known..].iter().map(|(wait, _)| wait.clone()));
        }

        let mut main = Vec::new();
        for (reason, total) in path.main_reasons() {
            let has_reason = |wait: &Wait| {
                wait.reason.as_ref().is_some_and(|own| own.description == reason.description)
            };
            // Of waits that are equally long, the first is taken.
            let waits = explained.iter().rev().filter(|(wait, _)| has_reason(wait));
            let (longest, delay) =
                waits.max_by_key(|(wait, _)| wait.length).expect("a reason has a wait");
            main.push(MainWait {
                period: longest.period(),
                delay: (*delay).clone(),
                role: CauseRole::Delay(total),
            });
        }
        self.inquiry.set_critical_path(path);
        main
    }
}
