//! What each occurrence of a fault did to those who look names up.
//!
//! Each counts for itself what began while it lasted, and of single answers those of the hour after it too,
//! whatever other faults did meanwhile: a second fault never takes away what the first one has done. Only
//! the same fault does, when it comes again.

use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::lookups::{LookupResult, Outage};
use winstorm_scenario::metrics::{Measure, faults};
use winstorm_scenario::{Occurrence, Plan};

/// A failed look-up or a wrong answer counts against a fault that ended less than this ago.
const AFTERMATH: SimDuration = SimDuration::from_hours(1);
/// Occurrences of faults that get measures of their own; a fault every second has too many to read.
const MEASURED_MAX: usize = 200;

/// What one occurrence did.
#[derive(Clone, Default, Debug)]
struct Damage {
    from: SimTime,
    until: SimTime,
    /// The last moment at which a single answer counts.
    aftermath: SimTime,
    detect: Distribution,
    unresolved: Distribution,
    recovered: Option<SimTime>,
    not_recovered: u64,
    failed: u64,
    stale: u64,
}

/// What the first occurrences of a run did, in their order.
#[derive(Clone, Debug)]
pub(super) struct Damages(Vec<Damage>);

impl Damages {
    pub(super) fn of(occurrences: &[Occurrence]) -> Damages {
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

    /// A client has turned from a server that this occurrence hit.
    pub(super) fn detected(&mut self, index: usize, at: SimTime) {
        if let Some(damage) = self.0.get_mut(index) {
            damage.detect.record_duration(at.since(damage.from));
        }
    }

    /// A look-up that began then came out so.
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

    /// A client could not resolve a name for a while, or still cannot at the end of the run.
    pub(super) fn outage(&mut self, outage: Outage) {
        let Outage { since, until, is_over } = outage;
        for damage in self.0.iter_mut().filter(|d| d.from <= since && since <= d.until) {
            damage.unresolved.record_duration(until.since(since));
            damage.recovered = damage.recovered.max(Some(until));
            damage.not_recovered += u64::from(!is_over);
        }
    }

    /// The measures of one of them about clients; `lookups` tells whether anybody looked a name up.
    pub(super) fn measures(
        &self,
        index: usize,
        label: &str,
        lookups: bool,
        out: &mut Vec<Measure>,
    ) {
        let Some(damage) = self.0.get(index) else { return };
        let of = [label];
        out.extend(faults::DETECT_TIME.of(&of, &damage.detect));
        out.extend(faults::UNRESOLVED_TIME.of(&of, &damage.unresolved));
        if let Some(at) = damage.recovered {
            let took = at.since(damage.from).as_secs_f64();
            out.push(faults::RECOVER_TIME.count(&of, took));
        }
        if lookups {
            out.push(faults::NOT_RECOVERED.count(&of, damage.not_recovered as f64));
            out.push(faults::FAILED_LOOKUPS.count(&of, damage.failed as f64));
            out.push(faults::STALE_ANSWERS.count(&of, damage.stale as f64));
        }
    }

    /// How many occurrences have measures.
    pub(super) fn measured(&self) -> usize {
        self.0.len()
    }
}

/// Each occurrence's label: the fault's, numbered if it happens more than once.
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
