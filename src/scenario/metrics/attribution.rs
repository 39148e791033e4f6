//! Attributes interruptions and harmed lookups to the faults of a run.

use super::outcomes::FaultSpan;
use winstorm_base::SimTime;

/// The maximum number of recent faults that are searched for the cause of a harmed lookup.
const OVERLAPS_MAX: usize = 64;

/// The start and end of a period. The end is `None` if the period lasted until the end of the run.
pub type Period = (SimTime, Option<SimTime>);

/// The periods in which a service other than name resolution was unavailable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Interruptions {
    /// The state of the service during the periods, such as `Group "files" offline`.
    pub title: String,
    /// The periods, in order of their start.
    pub periods: Vec<Period>,
}

impl Interruptions {
    /// Returns the periods that began while `fault` lasted.
    pub fn during(&self, fault: &FaultSpan) -> &[Period] {
        let first = self.periods.partition_point(|it| it.0.as_secs_f64() < fault.from);
        let count = self.periods[first..].partition_point(|it| it.0.as_secs_f64() <= fault.until);
        if fault.had_no_effect { &[] } else { &self.periods[first..first + count] }
    }
}

/// Adds `count` failed or slow lookups, which ended between `start` and `end` seconds, to the most
/// recent fault that was active at the time, or to the most recent fault if none was active. Active
/// faults that hit a name server or affected packets take precedence over the others.
pub(super) fn attribute(faults: &mut [FaultSpan], (start, end): (f64, f64), count: u64) {
    let begun = faults.partition_point(|fault| fault.from < end);
    let mut recent = (0..begun).rev().take(OVERLAPS_MAX).filter(|&i| !is_idle(&faults[i]));
    let mut active = recent.clone().filter(|&i| faults[i].until >= start);
    let likely = active.clone().find(|&i| faults[i].hit_name_server || faults[i].packets.is_some());
    if let Some(index) = likely.or_else(|| active.next()).or_else(|| recent.next()) {
        faults[index].harmed_lookups += count;
    }
}

/// Returns whether `fault` had no effect, or acts on packets but affected none.
pub(super) fn is_idle(fault: &FaultSpan) -> bool {
    fault.had_no_effect || fault.packets.is_some_and(|packets| packets.count == 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_fault_on_a_client_does_not_take_the_blame_for_a_server_outage() {
        let fault = |from, hit_name_server| FaultSpan {
            from,
            until: 100.0,
            hit_name_server,
            ..FaultSpan::default()
        };
        let mut faults = [fault(10.0, true), fault(20.0, false)];
        attribute(&mut faults, (30.0, 40.0), 5);
        assert_eq!(faults.map(|it| it.harmed_lookups), [5, 0]);
    }
}
