//! The harm that a run has measured, over time. Nothing here says what caused it.

use super::distribution::Period;
use std::ops::{Range, RangeInclusive};
use winstorm_base::{SimDuration, SimTime};

/// The longest time between the parts of one loss of changes. The resources of a failover restore their
/// checkpoints one after the other, and not at the same times in a rerun.
const LOSS_GAP_MAX: SimDuration = SimDuration::from_mins(1);

/// A kind of harm. The kinds that matter most to clients come first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum HarmKind {
    /// The programs of a workload of connections got no answer.
    Connections,
    /// A [`ClusteredService`](super::ClusteredService) was down.
    Downtime,
    /// Lookups failed that could have succeeded.
    FailedLookups,
    /// Another service or role was missing, such as a lease or a master browser.
    Interruption,
    /// Clients waited for another name server.
    Failover,
    /// Answers did not lead to a running owner of the name.
    StaleAnswers,
    /// Correct answers took over a second.
    SlowLookups,
    /// A metric has a value that is worse than the best possible.
    Figure,
    /// A server had more requests than it could process.
    Overload,
    /// An expectation or invariant failed, and no figure says by how much.
    Failure,
}

/// The size of some harm.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize)]
pub enum Amount {
    /// A duration.
    #[serde(rename = "ns")]
    Time(SimDuration),
    /// A number of things, such as lookups.
    #[serde(rename = "count")]
    Count(u64),
    /// A share, in parts per million.
    #[serde(rename = "ppm")]
    Share(u64),
}

/// All the harm of one kind that one service, or all clients together, suffered in a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HarmLog {
    /// The kind of harm.
    pub kind: HarmKind,
    /// The harm in a few words, such as `Group "files" unavailable`. It identifies the log in every run
    /// of a plan.
    pub title: String,
    /// The name of the metric that has the lengths of the `periods`, if one does.
    pub metric: Option<String>,
    /// The periods of harm, in order of their start. Those of different hosts may overlap. A log of
    /// lookups or lost changes has none.
    pub periods: Vec<Period>,
    /// The losses in order, if this is a log of lost changes.
    pub lost_changes: Vec<LostChanges>,
    /// The same harm in disjoint spells, in order. They leave out the undone edits, with which no fault is
    /// charged.
    pub(super) spells: Vec<Spell>,
}

/// Changes to one stored value that were lost together.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LostChanges {
    /// The time at which the service continued without the changes.
    pub at: SimTime,
    /// The times of the first and the last change.
    pub made: RangeInclusive<SimTime>,
    /// The number of changes.
    pub count: u64,
    /// Whether one step made the change, and another lost it by restarting or moving the service. An earlier
    /// fault may have decided where the service ran, but has not lost the change.
    pub is_undone_edit: bool,
}

/// A time of continuous harm.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Spell {
    /// The time. It ends at [`SimTime::MAX`] if the run ended first.
    pub time: Range<SimTime>,
    pub amount: Amount,
}

impl HarmKind {
    /// Returns whether the harm consists of many short events, which say little one by one.
    pub(super) fn is_scattered(self) -> bool {
        use HarmKind::{FailedLookups, Failover, Interruption, SlowLookups, StaleAnswers};
        matches!(self, FailedLookups | Interruption | Failover | StaleAnswers | SlowLookups)
    }

    /// Returns the harm of two separate times together. Each host fails over or is interrupted by itself,
    /// so the longest wait stands for all.
    pub(super) fn combine(self, a: Amount, b: Amount) -> Amount {
        match self {
            HarmKind::Interruption | HarmKind::Failover => a.max(b),
            _ => a.with_value(a.value().saturating_add(b.value())),
        }
    }
}

impl Amount {
    /// Returns whether there is no harm.
    pub fn is_zero(self) -> bool {
        self.value() == 0
    }

    /// Returns whether the harm goes if it changes to `rest`, or falls by over 25 % and, for a duration,
    /// by over 5 s.
    pub fn falls_to(self, rest: Amount) -> bool {
        let least = if let Amount::Time(_) = self { SimDuration::from_secs(5).nanos() } else { 0 };
        let fall = self.value().saturating_sub(rest.value());
        fall > 0 && (rest.is_zero() || fall > least && fall > self.value() / 4)
    }

    /// Returns the number of nanoseconds, things or parts per million.
    pub fn value(self) -> u64 {
        match self {
            Amount::Time(time) => time.nanos(),
            Amount::Count(value) | Amount::Share(value) => value,
        }
    }

    pub(super) fn with_value(self, value: u64) -> Amount {
        match self {
            Amount::Time(_) => Amount::Time(SimDuration(value)),
            Amount::Count(_) => Amount::Count(value),
            Amount::Share(_) => Amount::Share(value),
        }
    }
}

impl HarmLog {
    /// Creates the log of `periods` in a run that ended at `end`. Of periods that overlap, the longest
    /// counts.
    pub fn of_periods(
        kind: HarmKind,
        title: String,
        mut periods: Vec<Period>,
        end: SimTime,
    ) -> HarmLog {
        winstorm_base::sort_by_key(&mut periods, |&(from, _)| from);
        let mut spells: Vec<Spell> = Vec::new();
        for &(from, until) in &periods {
            let amount = Amount::Time(until.unwrap_or(end).since(from));
            let until = until.unwrap_or(SimTime::MAX);
            match spells.last_mut() {
                _ if amount.is_zero() => {}
                Some(last) if from < last.time.end => {
                    last.time.end = last.time.end.max(until);
                    last.amount = last.amount.max(amount);
                }
                _ => spells.push(Spell { time: from..until, amount }),
            }
        }
        HarmLog { kind, title, metric: None, periods, lost_changes: Vec::new(), spells }
    }

    /// Creates a log of lookups. `counts` has, in order, each second of the run in which harmed lookups
    /// began, with their number.
    pub fn of_lookups(kind: HarmKind, title: &str, counts: &[(u64, u64)]) -> HarmLog {
        let at = |second| SimTime::ZERO + SimDuration::from_secs(second);
        let spell = |&(second, count): &(u64, u64)| Spell {
            time: at(second)..at(second + 1),
            amount: Amount::Count(count),
        };
        let spells = counts.iter().map(spell).collect();
        HarmLog {
            kind,
            title: title.into(),
            metric: None,
            periods: Vec::new(),
            lost_changes: Vec::new(),
            spells,
        }
    }

    /// Creates the log of the `lost_changes`, in order of time, whose sum is the metric `metric`.
    pub fn of_lost_changes(metric: String, lost_changes: Vec<LostChanges>) -> HarmLog {
        let kind = HarmKind::Figure;
        let mut spells: Vec<Spell> = Vec::new();
        for &LostChanges { at, count, .. } in lost_changes.iter().filter(|own| !own.is_undone_edit)
        {
            let until = at + SimDuration(1);
            match spells.last_mut() {
                Some(last) if at < last.time.end + LOSS_GAP_MAX => {
                    last.time.end = until;
                    last.amount = kind.combine(last.amount, Amount::Count(count));
                }
                _ => spells.push(Spell { time: at..until, amount: Amount::Count(count) }),
            }
        }
        let title = metric.clone();
        HarmLog { kind, title, metric: Some(metric), periods: Vec::new(), lost_changes, spells }
    }

    /// Returns `true` if some of the harm was done after `time`.
    pub fn has_harm_after(&self, time: SimTime) -> bool {
        self.spells.last().is_some_and(|spell| spell.time.end > time)
    }

    /// Names the metric that has the lengths of the periods.
    #[must_use]
    pub fn measured_by(self, metric: String) -> HarmLog {
        HarmLog { metric: Some(metric), ..self }
    }

    /// Marks the last harm as a lower bound, because the run ended too soon to tell that it was over.
    pub fn leave_open(&mut self) {
        if let Some(last) = self.spells.last_mut() {
            last.time.end = SimTime::MAX;
        }
    }

    /// Returns the whole harm of the spells that overlap `time`, or `None` if there are none.
    pub(super) fn within(&self, time: &Range<SimTime>) -> Option<Amount> {
        let first = self.spells.partition_point(|spell| spell.time.end <= time.start);
        let spells = self.spells[first..].iter().take_while(|spell| spell.time.start < time.end);
        spells.map(|spell| spell.amount).reduce(|a, b| self.kind.combine(a, b))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn harm_falls_if_it_goes_or_loses_a_quarter_and_five_seconds() {
        let secs = |secs| Amount::Time(SimDuration::from_secs(secs));
        for (before, after, falls) in
            [(4, 0, true), (6, 1, false), (7, 1, true), (100, 75, false), (100, 74, true)]
        {
            assert_eq!(secs(before).falls_to(secs(after)), falls, "{before} to {after}");
        }
        assert!(Amount::Count(3).falls_to(Amount::Count(2)));
        assert!(!Amount::Count(4).falls_to(Amount::Count(3)));
        assert!(!Amount::Count(0).falls_to(Amount::Count(0)));
    }
}
