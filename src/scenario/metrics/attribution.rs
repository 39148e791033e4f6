//! Attributes the interruptions of services to the faults of a run.

use super::distribution::Period;
use super::outcomes::FaultSpan;

/// The maximum number of recent faults that are searched for the cause of an interruption.
const OVERLAPS_MAX: usize = 64;
/// The time, in seconds, that a host may need to stop its services after a fault has begun.
const SHUTDOWN_MAX_S: f64 = 30.0;

/// The periods in which a service other than name resolution was unavailable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Interruptions {
    /// The state of the service during the periods, such as `Group "files" offline`.
    pub title: String,
    /// The periods, in order of their start.
    pub periods: Vec<Period>,
}

impl Interruptions {
    /// Returns the periods that are charged to `fault`, which is one of `all`. The faults must be
    /// in order of their start.
    ///
    /// A period that begins at the same instant as a fault belongs to that fault. Any other period
    /// belongs to the faults that were active when it began. Among those, a fault that affected no
    /// packet is charged only if it has just hit a host and there is no other explanation.
    pub fn caused_by(&self, fault: &FaultSpan, all: &[FaultSpan]) -> Vec<Period> {
        let is_cause = |period: &&Period| {
            let at = period.0.as_secs_f64();
            let begun = &all[..all.partition_point(|it| it.from <= at)];
            let mut active =
                begun.iter().rev().take(OVERLAPS_MAX).filter(|it| it.until >= at && !is_void(it));
            if active.clone().any(|it| it.from == at) {
                return fault.from == at;
            }
            !is_idle(fault) || at - fault.from <= SHUTDOWN_MAX_S && active.all(is_idle)
        };
        let first = self.periods.partition_point(|it| it.0.as_secs_f64() < fault.from);
        let during = self.periods[first..].iter();
        let during = during.take_while(|it| !is_void(fault) && it.0.as_secs_f64() <= fault.until);
        during.filter(is_cause).copied().collect()
    }
}

/// Returns whether `fault` had no effect, or acts on packets but affected none.
pub(super) fn is_idle(fault: &FaultSpan) -> bool {
    fault.had_no_effect || fault.packets.is_some_and(|packets| packets.count == 0)
}

/// Returns whether `fault` changed nothing at all. An idle fault may still have stopped a host.
pub(super) fn is_void(fault: &FaultSpan) -> bool {
    fault.had_no_effect || is_idle(fault) && fault.hit.is_empty()
}
