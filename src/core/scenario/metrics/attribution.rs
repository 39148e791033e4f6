//! Attributes the interruptions of services to the faults of a run.
//!
//! The result is an inference from what each fault hit and when, not a proof.

use super::distribution::Period;
use super::fault_span::FaultSpan;
use winstorm_base::{SimTime, SortedMap};
use winstorm_sim::HostId;

/// The maximum number of active faults, and of later ones, that are examined for an interruption.
const OVERLAPS_MAX: usize = 64;
/// The time, in seconds, that a step may need to interrupt a service.
const STEP_DELAY_MAX_S: f64 = 1.0;
/// The time, in seconds, that a service may need to recover after a fault has ended.
const RECOVERY_MAX_S: f64 = 300.0;
/// The time, in seconds, within which a fault can prolong an interruption that no fault caused.
const TRANSITION_MAX_S: f64 = 60.0;

/// The periods in which a service other than name resolution was unavailable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Interruptions {
    /// The state of the service during the periods, such as `Group "files" unavailable`.
    pub title: String,
    /// The periods in order of their start, each with the hosts on which it depends. The first host
    /// is the one that lost the service or role.
    pub periods: Vec<(Period, Vec<HostId>)>,
    /// Whether the service is also reported as a [`ClusteredService`](super::ClusteredService).
    pub is_clustered: bool,
    /// The parts of the periods that are charged to each fault, by the fault's index. Each part comes
    /// with the index of its period.
    pub(super) charges: SortedMap<usize, Vec<(usize, Period)>>,
}

impl Interruptions {
    /// Creates interruptions that are not yet charged to any fault; see [`charge_interruptions`].
    pub fn new(title: String, mut periods: Vec<(Period, Vec<HostId>)>) -> Interruptions {
        winstorm_base::sort_by_key(&mut periods, |&((from, _), _)| from);
        Interruptions { title, periods, is_clustered: false, charges: SortedMap::new() }
    }

    /// Returns the indexes of the faults that are charged with any period.
    pub fn charged_faults(&self) -> impl Iterator<Item = usize> {
        self.charges.keys().copied()
    }

    /// Returns the periods, or parts of them, that are charged to `fault`. `all` holds the faults
    /// of the run. A span that is not among them stands for a step, and gets the periods that begin
    /// with it.
    pub fn caused_by(&self, fault: &FaultSpan, all: &[FaultSpan]) -> Vec<Period> {
        self.caused_by_any([fault], all)
    }

    /// Like [`Interruptions::caused_by`], for the `occurrences` of one fault. A period that several
    /// of them share is returned once, from its first charged part to its last.
    pub fn caused_by_any<'a>(
        &self,
        occurrences: impl IntoIterator<Item = &'a FaultSpan>,
        all: &[FaultSpan],
    ) -> Vec<Period> {
        let mut parts = Vec::new();
        for fault in occurrences {
            let first = all.partition_point(|other| other.from < fault.from);
            if let Some(offset) = all[first..].iter().position(|other| other == fault) {
                parts.extend(self.charges.get(&(first + offset)).into_iter().flatten());
            } else {
                let periods = self.periods.iter().map(|&(period, _)| period).enumerate();
                parts.extend(periods.filter(|(_, (from, _))| from.as_secs_f64() == fault.from));
            }
        }
        winstorm_base::sort_by_key(&mut parts, |&(index, (from, _))| (index, from));
        parts.dedup_by(|(index, (_, until)), (earlier, (_, end))| {
            if index == earlier {
                *end = end.zip(*until).map(|(end, until)| end.max(until));
            }
            index == earlier
        });
        parts.into_iter().map(|(_, part)| part).collect()
    }
}

/// Charges the interruptions of `services` to `faults`, and marks the faults that share one.
///
/// `faults` and the times of the `steps`, in seconds, must be in order. `may_interrupt` returns
/// whether the fault with the given index can interrupt a service that depends on the given hosts.
///
/// A period belongs to the faults that began at the same instant, or else to a step that just
/// preceded it, or else to the faults that were active. A later fault that prolongs the period is
/// charged from its own start, and takes the period over from the faults that have ended. An earlier fault
/// that outlasts the causes shares the period if the service returned only after that fault.
pub fn charge_interruptions(
    services: &mut [Interruptions],
    faults: &mut [FaultSpan],
    steps: &[f64],
    run_end: SimTime,
    may_interrupt: impl Fn(usize, &[HostId]) -> bool,
) {
    if faults.is_empty() {
        return;
    }
    let dependencies = joint_dependencies(services);
    for service in services {
        // Periods and faults are both in order, so one pass finds the active faults of each period.
        let mut active = Vec::new();
        let mut begun = 0;
        for (place, &(period, ref own_hosts)) in service.periods.iter().enumerate() {
            let (from, until) = period;
            let at = from.as_secs_f64();
            let end = until.unwrap_or(run_end).as_secs_f64();
            let next = faults.partition_point(|fault| fault.from <= at);
            active.extend(begun..next);
            begun = next;
            active.retain(|&index| faults[index].until >= at);

            let joint_hosts = own_hosts.first().and_then(|&host| dependencies.get(&(from, host)));
            let hosts = joint_hosts.unwrap_or(own_hosts);
            let is_suspect =
                |&index: &usize| !faults[index].had_no_effect && may_interrupt(index, hosts);
            let recent = active.iter().copied().rev().take(OVERLAPS_MAX);
            let suspects = Vec::from_iter(recent.filter(is_suspect));
            let later = (next..faults.len()).take_while(|&index| faults[index].from < end);
            let later = Vec::from_iter(later.take(OVERLAPS_MAX).filter(is_suspect));

            let mut causes = initial_causes(at, &suspects, faults, steps);
            causes.extend(outlasting_faults(period, &causes, &suspects, faults));
            let mut prolonging = prolonging_faults(end, &later, faults);
            if causes.is_empty()
                && prolonging
                    .first()
                    .is_some_and(|&first| faults[first].from - at > TRANSITION_MAX_S)
            {
                prolonging.clear();
            }

            let charged = [&causes[..], &prolonging].concat();
            let uncharged = suspects
                .iter()
                .filter(|&&index| faults[index].until > at && !causes.contains(&index));
            let is_shared = charged.len() + uncharged.count() > 1;
            for index in charged {
                let part = charged_part(period, index, &prolonging, faults);
                service.charges.entry(index).or_default().push((place, part));
                faults[index].is_shared |= is_shared;
            }
        }
    }
}

/// Returns the hosts on which periods depend, by their start and the host that lost the service.
///
/// A host that loses one service can lose another as a result, such as its lease and then its
/// browser role. Such a period also depends on the hosts of the other.
fn joint_dependencies(services: &[Interruptions]) -> SortedMap<(SimTime, HostId), Vec<HostId>> {
    let mut dependencies: SortedMap<_, Vec<HostId>> = SortedMap::new();
    for ((from, _), hosts) in services.iter().flat_map(|service| &service.periods) {
        if let Some(&host) = hosts.first() {
            dependencies.entry((*from, host)).or_default().extend(hosts);
        }
    }
    dependencies
}

/// Returns the part of a period that is charged to the fault `index`. The first of the `prolonging`
/// faults that begins once that fault has ended takes the period over.
fn charged_part(
    (from, until): Period,
    index: usize,
    prolonging: &[usize],
    faults: &[FaultSpan],
) -> Period {
    let start = |index: usize| from.max(time_of(faults[index].from));
    let takes_over = |&later: &usize| later > index && faults[later].from >= faults[index].until;
    let successor = prolonging.iter().copied().find(takes_over);
    (start(index), successor.map(start).or(until))
}

/// Returns those of the active `suspects` that started an interruption at `at` seconds.
fn initial_causes(at: f64, suspects: &[usize], faults: &[FaultSpan], steps: &[f64]) -> Vec<usize> {
    let began_since = |time: f64| {
        Vec::from_iter(suspects.iter().copied().filter(|&index| faults[index].from >= time))
    };
    let simultaneous = began_since(at);
    // A fault that waits for a message begins with it, so the coincidence is no evidence.
    if simultaneous.iter().any(|&index| !faults[index].begins_with_message) {
        return simultaneous;
    }
    let step = steps[..steps.partition_point(|&step| step <= at)].last();
    match step.filter(|&&step| at - step <= STEP_DELAY_MAX_S) {
        Some(&step) => began_since(step),
        None => suspects.to_vec(),
    }
}

/// Returns those of the active `suspects` that kept a service down after the `causes` of its interruption
/// had ended, such as a full disk that does no harm until the nodes restart.
fn outlasting_faults(
    (_, end): Period,
    causes: &[usize],
    suspects: &[usize],
    faults: &[FaultSpan],
) -> Vec<usize> {
    let mut found = Vec::new();
    for &index in suspects {
        let until = faults[index].until;
        let outlasts =
            !causes.is_empty() && causes.iter().all(|&cause| faults[cause].until < until);
        let recovery = until..=until + RECOVERY_MAX_S;
        if outlasts && end.is_none_or(|end| recovery.contains(&end.as_secs_f64())) {
            found.push(index);
        }
    }
    found
}

/// Returns those of the `later` faults that explain why an interruption lasted until `end` seconds,
/// in order. A fault that ended long before the service returned did not keep the service down.
fn prolonging_faults(mut end: f64, later: &[usize], faults: &[FaultSpan]) -> Vec<usize> {
    let mut found = Vec::new();
    for &index in later.iter().rev() {
        if faults[index].until + RECOVERY_MAX_S >= end {
            end = faults[index].from;
            found.insert(0, index);
        }
    }
    found
}

fn time_of(seconds: f64) -> SimTime {
    SimTime((seconds * 1e9).round() as u64)
}

/// Returns whether `fault` had no effect, or acts on packets but affected none.
pub(super) fn is_idle(fault: &FaultSpan) -> bool {
    fault.had_no_effect || fault.packets.is_some_and(|packets| packets.count == 0)
}
