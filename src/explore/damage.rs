//! Measures the effect of each fault occurrence on name lookups.
//!
//! An occurrence is charged with the outages that began while it lasted, and with the bad answers
//! of that time and of the following hour. Other faults do not affect this attribution: only a
//! recurrence of the same fault ends it early.

use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::lookups::{LookupResult, Outage};
use winstorm_scenario::metrics::{Metric, faults};
use winstorm_scenario::{Occurrence, Plan};

/// The time after a fault's end during which failed lookups and wrong answers still count against
/// it.
const AFTERMATH: SimDuration = SimDuration::from_hours(1);
/// The maximum number of fault occurrences that get their own metrics. A fault that recurs every
/// second would produce too many to read.
const MEASURED_MAX: usize = 200;

/// The effect of one fault occurrence on lookups.
#[derive(Clone, Default, Debug)]
struct Damage {
    from: SimTime,
    until: SimTime,
    /// The cut-off time for attributing lookups to this fault occurrence. Lookups that start later
    /// are not counted.
    aftermath: SimTime,
    detect: Distribution,
    unresolved: Distribution,
    recovered: Option<SimTime>,
    not_recovered: u64,
    failed: u64,
    stale: u64,
}

/// The effect on lookups of each fault occurrence in a run, in order of start time. Only the first
/// `MEASURED_MAX` occurrences are included.
#[derive(Clone, Debug)]
pub(super) struct Damages(Vec<Damage>);

impl Damages {
    pub(super) fn new(occurrences: &[Occurrence]) -> Damages {
        let damage = |(index, o): (usize, &Occurrence)| {
            let mut later = occurrences[index + 1..].iter();
            let again = later.find(|other| other.fault == o.fault).map_or(SimTime::MAX, |o| o.from);
            let before = SimTime(again.0.saturating_sub(1));
            let until = o.until.unwrap_or(before);
            let aftermath = SimTime(until.0.saturating_add(AFTERMATH.0)).min(before).max(until);
            Damage { from: o.from, until, aftermath, ..Damage::default() }
        };
        Damages(occurrences.iter().enumerate().take(MEASURED_MAX).map(damage).collect())
    }

    /// Records that a client gave up on a server affected by the occurrence `index`.
    pub(super) fn detected(&mut self, index: usize, at: SimTime) {
        // Occurrences beyond `MEASURED_MAX` are not measured.
        if let Some(damage) = self.0.get_mut(index) {
            damage.detect.record_duration(at.since(damage.from));
        }
    }

    /// Records the result of a lookup that started at `began`.
    pub(super) fn answered(&mut self, began: SimTime, answer: LookupResult) {
        let (failed, stale) = match answer {
            LookupResult::Failed => (1, 0),
            LookupResult::Stale | LookupResult::Wrong | LookupResult::Ghost => (0, 1),
            LookupResult::Right | LookupResult::RightlyAbsent => return,
        };
        for damage in self.0.iter_mut().filter(|d| d.from <= began && began <= d.aftermath) {
            damage.failed += failed;
            damage.stale += stale;
        }
    }

    /// Records a period in which a client could not resolve a name. The outage may be ongoing at
    /// the end of the run.
    pub(super) fn outage(&mut self, outage: Outage) {
        let Outage { since, until, is_over } = outage;
        for damage in self.0.iter_mut().filter(|d| d.from <= since && since <= d.until) {
            damage.unresolved.record_duration(until.since(since));
            damage.recovered = damage.recovered.max(Some(until));
            damage.not_recovered += u64::from(!is_over);
        }
    }

    /// Appends the client metrics of the occurrence `index`, which must be a measured one, to
    /// `out`. `lookups` is whether the run had any lookups.
    pub(super) fn metrics(&self, index: usize, label: &str, lookups: bool, out: &mut Vec<Metric>) {
        let damage = &self.0[index];
        let of = [label];
        out.extend(faults::DETECTION_TIME.summarize(&of, &damage.detect));
        out.extend(faults::UNRESOLVED_TIME.summarize(&of, &damage.unresolved));
        if let Some(at) = damage.recovered {
            let took = at.since(damage.from).as_secs_f64();
            out.push(faults::RECOVERY_TIME.count(&of, took));
        }
        if lookups {
            out.push(faults::NOT_RECOVERED.count(&of, damage.not_recovered as f64));
            out.push(faults::FAILED_LOOKUPS.count(&of, damage.failed as f64));
            out.push(faults::STALE_ANSWERS.count(&of, damage.stale as f64));
        }
    }

    /// Returns the number of fault occurrences whose damage is measured.
    pub(super) fn measured(&self) -> usize {
        self.0.len()
    }
}

/// Returns the label of each occurrence: the fault's label, numbered if the fault occurs more than
/// once.
pub(super) fn labels(plan: &Plan, occurrences: &[Occurrence]) -> Vec<String> {
    let mut total = vec![0usize; plan.faults.len()];
    occurrences.iter().for_each(|o| total[o.fault.index()] += 1);
    let mut seen = vec![0usize; plan.faults.len()];
    let label = |o: &Occurrence| {
        let label = slug(&plan.faults[o.fault.index()].label);
        seen[o.fault.index()] += 1;
        match total[o.fault.index()] {
            1 => label,
            _ => format!("{label}.{}", seen[o.fault.index()]),
        }
    };
    occurrences.iter().map(label).collect()
}
