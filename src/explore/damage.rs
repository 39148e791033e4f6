//! Charges slow and failed lookups to the fault occurrences that caused them.
//!
//! Consecutive lookups of one name by one client that go wrong in the same way form an *episode*.
//! An episode is charged to the [suspects](super::suspects) of its first lookup until the client
//! recovers, or until other faults that are directly involved take it over. An episode that began
//! without a suspect, such as a misconfiguration, is never charged to a fault.

use super::suspects::{FaultView, Harm, Involvement, Suspects};
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::lookups::{Lookup, LookupResult, Outage};
use winstorm_scenario::metrics::{FaultSpan, Metric, faults};
use winstorm_scenario::{CompletedLookup, Occurrence, Plan};
use winstorm_wire::name_calls::LookupOutcome;

/// The maximum number of fault occurrences that get their own metrics. A fault that recurs every
/// second would produce too many to read.
const MEASURED_MAX: usize = 200;

/// The metrics of one fault occurrence.
#[derive(Clone, Default, Debug)]
struct Damage {
    from: SimTime,
    detect: Distribution,
    is_detected: bool,
    unresolved: Distribution,
    recovered: Option<SimTime>,
    not_recovered: u64,
    failed: u64,
    stale: u64,
    missed: u64,
}

/// The values by which any fault occurrence is ranked, even one without metrics.
#[derive(Copy, Clone, Default, Debug)]
struct Charge {
    harmed_lookups: u64,
    is_shared: bool,
    is_inferred: bool,
}

/// The index of a fault occurrence, and the time from which an episode is charged to it.
type Cause = (usize, SimTime);

struct Episode {
    harm: Harm,
    causes: Vec<Cause>,
}

/// The effect on lookups of each fault occurrence in a run.
pub(super) struct Damages {
    /// The metrics of the first `MEASURED_MAX` occurrences.
    measured: Vec<Damage>,
    charges: Vec<Charge>,
    /// The current episodes, by client and target.
    episodes: SortedMap<(u32, u32), Episode>,
    suspects: Suspects,
}

impl Damages {
    pub(super) fn new(plan: Arc<Plan>, occurrences: &[Occurrence]) -> Damages {
        let damage = |it: &Occurrence| Damage { from: it.from, ..Damage::default() };
        Damages {
            measured: occurrences.iter().take(MEASURED_MAX).map(damage).collect(),
            charges: vec![Charge::default(); occurrences.len()],
            episodes: SortedMap::new(),
            suspects: Suspects::new(plan, occurrences),
        }
    }

    /// Records that a client gave up on a server affected by the occurrence `index`.
    pub(super) fn detected(&mut self, index: usize, at: SimTime) {
        if let Some(damage) = self.measured.get_mut(index) {
            damage.detect.record_duration(at.since(damage.from));
            damage.is_detected = true;
        }
    }

    /// Records that the occurrence `index` still keeps a server down at the `end` of the run.
    pub(super) fn server_stays_down(&mut self, index: usize, end: SimTime) {
        if let Some(damage) = self.measured.get_mut(index).filter(|it| !it.is_detected) {
            damage.detect.record_open(end.since(damage.from));
        }
    }

    /// Records that another fault may have caused some of the damage of the occurrence `index`.
    pub(super) fn mark_shared(&mut self, index: usize) {
        self.charges[index].is_shared = true;
    }

    /// Records a completed lookup, and the outage that the lookup ends, if any.
    pub(super) fn looked_up(
        &mut self,
        CompletedLookup { lookup, method, .. }: &CompletedLookup<'_>,
        mut outage: Option<Outage>,
        run: FaultView<'_>,
    ) {
        if self.charges.is_empty() {
            return;
        }
        let (pair, harm) = ((lookup.client, lookup.target), Harm::of(lookup));
        // An answer that the client already had says nothing about the network.
        let is_local = matches!(method, LookupOutcome::Cache | LookupOutcome::Own);
        if harm.is_none() && is_local && outage.is_none() {
            return;
        }
        let previous = if self.episodes.is_empty() { None } else { self.episodes.remove(&pair) };
        if let Some(Episode { harm: Harm::Failed, causes }) = &previous
            && let Some(outage) = outage.take()
        {
            self.charge_outage(causes, outage);
        }
        let Some(harm) = harm else {
            if lookup.answer == LookupResult::Right && !is_local {
                self.suspects.answered(lookup);
            }
            return;
        };
        let causes = match previous.filter(|it| it.harm == harm).map(|it| it.causes) {
            Some(causes) if causes.is_empty() => causes,
            previous => match (previous, self.suspects.of(lookup, harm, run)) {
                (Some(causes), (_, how)) if how != Some((Involvement::Direct, true)) => causes,
                (old, (new, how)) => {
                    let is_inferred = matches!(how, Some((Involvement::Indirect, _)));
                    new.iter().for_each(|&it| self.charges[it].is_inferred |= is_inferred);
                    self.hand_over(&old.unwrap_or_default(), &new, harm, lookup.started)
                }
            },
        };
        for &(index, _) in &causes {
            self.charges[index].harmed_lookups += u64::from(harm != Harm::HostDown);
            self.charges[index].is_shared |= causes.len() > 1;
            match (self.measured.get_mut(index), lookup.answer) {
                (None, _) | (_, LookupResult::Right) => {}
                (Some(damage), LookupResult::Failed) => damage.failed += 1,
                (Some(damage), _) => damage.stale += 1,
            }
        }
        if let Some(outage) = outage {
            self.charge_outage(&causes, outage);
        }
        // A slow lookup is a complete outage. It is kept only to recognize a name that is always
        // slow.
        if harm != Harm::Slow || causes.is_empty() {
            self.episodes.insert(pair, Episode { harm, causes });
        }
    }

    /// Records a lookup that its client missed because it was down.
    pub(super) fn missed(&mut self, lookup: &Lookup, run: FaultView<'_>) {
        let causes = self.suspects.of_missed(lookup, run);
        for &index in &causes {
            self.charges[index].is_shared |= causes.len() > 1;
            self.measured.get_mut(index).into_iter().for_each(|damage| damage.missed += 1);
        }
    }

    /// Records the outage of a client and target that is still in progress at the end of the run.
    pub(super) fn still_failing(&mut self, pair: (u32, u32), outage: Outage) {
        if let Some(episode) = self.episodes.remove(&pair) {
            self.charge_outage(&episode.causes, outage);
        }
    }

    /// Replaces the `old` causes of an episode by the occurrences `new` at the time `at`.
    fn hand_over(&mut self, old: &[Cause], new: &[usize], harm: Harm, at: SimTime) -> Vec<Cause> {
        for &(index, since) in old.iter().filter(|it| !new.contains(&it.0)) {
            // The client never recovered in between, so it is unknown when each cause ceased.
            new.iter().chain([&index]).for_each(|&it| self.charges[it].is_shared = true);
            if harm == Harm::Failed {
                self.charge_outage(&[(index, since)], Outage { since, until: at, is_over: true });
            }
        }
        let cause =
            |&index: &usize| old.iter().copied().find(|it| it.0 == index).unwrap_or((index, at));
        new.iter().map(cause).collect()
    }

    fn charge_outage(&mut self, causes: &[Cause], outage: Outage) {
        for &(index, since) in causes {
            let Some(damage) = self.measured.get_mut(index) else { continue };
            // Lookups can complete in a different order than they started.
            let until = outage.until.max(since).max(damage.from);
            Outage { since, until, ..outage }.record_in(&mut damage.unresolved);
            damage.recovered = damage.recovered.max(Some(until));
            damage.not_recovered += u64::from(!outage.is_over);
        }
    }

    /// Appends the client metrics of the occurrence `index`, which must be a measured one, to
    /// `out`. `lookups` is whether the run had any lookups.
    pub(super) fn metrics(&self, index: usize, label: &str, lookups: bool, out: &mut Vec<Metric>) {
        let damage = &self.measured[index];
        let of = [label];
        out.extend(faults::DETECTION_TIME.summarize(&of, &damage.detect));
        out.extend(faults::UNRESOLVED_TIME.summarize(&of, &damage.unresolved));
        if let Some(at) = damage.recovered {
            let is_open = damage.not_recovered > 0;
            out.push(faults::RECOVERY_TIME.time(&of, at.since(damage.from), is_open));
        }
        if lookups {
            out.push(faults::NOT_RECOVERED.count(&of, damage.not_recovered as f64));
            out.push(faults::FAILED_LOOKUPS.count(&of, damage.failed as f64));
            out.push(faults::STALE_ANSWERS.count(&of, damage.stale as f64));
        }
        if lookups || damage.missed > 0 {
            out.push(faults::MISSED_LOOKUPS.count(&of, damage.missed as f64));
        }
    }

    /// Copies the charges into `spans`, which are the occurrences that began, in order.
    pub(super) fn charge(&self, spans: &mut [FaultSpan]) {
        for (span, charge) in spans.iter_mut().zip(&self.charges) {
            (span.harmed_lookups, span.is_shared) = (charge.harmed_lookups, charge.is_shared);
            span.is_inferred = charge.is_inferred;
        }
    }

    /// Returns the number of fault occurrences whose damage is measured.
    pub(super) fn measured(&self) -> usize {
        self.measured.len()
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
