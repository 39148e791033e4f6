//! Adds up the harm to lookups for each fault occurrence. [`super::episodes`] decides which
//! occurrences are charged; they are given by their indices.

use std::collections::BTreeSet;
use std::ops::Range;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::lookups::Harm;

/// The harm to lookups that is charged to one fault occurrence. Harm that several occurrences of one fault
/// share is in `harmed` for each of them, and in the other counts for the first only.
#[derive(Clone, Default, Debug)]
pub(crate) struct Damage {
    /// The index of the occurrence's fault in the plan.
    pub(super) fault: usize,
    /// The number of lookups that were slow or failed.
    pub(crate) harmed: u64,
    /// The number of lookups without an answer.
    pub(crate) failed: u64,
    /// The number of answers that did not lead to a running owner of the name.
    pub(crate) stale: u64,
    /// The number of lookups that clients missed because they were down.
    pub(crate) missed: u64,
    /// The end of the last slow or failed lookup.
    last_harm: SimTime,
    /// The ends of the episodes that lasted until `last_harm` or longer.
    late_ends: BTreeSet<SimTime>,
    /// The number of episodes of failed lookups that had not ended when the run did.
    pub(crate) not_recovered: u64,
    /// Whether another fault may have caused some of the damage.
    pub(crate) is_shared: bool,
    /// Whether the fault is charged with some lookups only because of its timing.
    pub(crate) is_inferred: bool,
}

impl Damage {
    /// Returns the time at which an affected client first did well after the last slow or failed lookup.
    /// Waiting for all of them would measure how seldom each repeats its lookup.
    pub(crate) fn recovered(&self) -> Option<SimTime> {
        self.late_ends.first().copied()
    }
}

/// The damage of each fault occurrence.
#[derive(Clone, Default)]
pub(super) struct Charges {
    pub damage: Vec<Damage>,
}

impl Charges {
    /// Counts one lookup in full for each of its `causes`.
    pub(super) fn count(&mut self, causes: &[usize], harm: Harm) {
        let is_shared =
            causes.iter().any(|&other| self.damage[other].fault != self.damage[causes[0]].fault);
        for &index in causes {
            let damage = &mut self.damage[index];
            damage.is_shared |= is_shared;
            damage.harmed += u64::from(harm.is_failure() || harm == Harm::Slow);
        }
        self.for_each_fault(causes, |damage| match harm {
            Harm::Failed => damage.failed += 1,
            Harm::WrongAddress | Harm::OwnerDown => damage.stale += 1,
            Harm::ClientDown => damage.missed += 1,
            Harm::Slow => {}
        });
    }

    /// Calls `count` with the damage of the first occurrence of each fault among `causes`.
    pub(super) fn for_each_fault(&mut self, causes: &[usize], count: impl Fn(&mut Damage)) {
        for (place, &index) in causes.iter().enumerate() {
            let fault = self.damage[index].fault;
            if causes[..place].iter().all(|&earlier| self.damage[earlier].fault != fault) {
                count(&mut self.damage[index]);
            }
        }
    }

    /// Records an episode due to `causes`, whose last slow or failed lookup ended at `last`, and which
    /// was seen to be over at `until`.
    pub(super) fn extend(&mut self, causes: &[usize], last: SimTime, until: SimTime) {
        for &index in causes {
            // Episodes are not charged in the order of their ends.
            let Damage { last_harm, late_ends, .. } = &mut self.damage[index];
            *last_harm = last.min(until).max(*last_harm);
            late_ends.insert(until);
            while late_ends.first().is_some_and(|end| end < last_harm) {
                late_ends.pop_first();
            }
        }
    }

    /// Records that the fault `cause` ceased to be charged with an episode of `harm` during `pause`, which
    /// lies between two of its lookups.
    pub(super) fn release(&mut self, cause: usize, harm: Harm, pause: &Range<SimTime>) {
        if harm.is_failure() {
            self.extend(&[cause], pause.start, pause.end);
        }
    }

    /// Records that the faults `new` take an episode of `harm` over from `old` during `pause`.
    pub(super) fn hand_over(
        &mut self,
        old: &[usize],
        new: &[usize],
        harm: Harm,
        pause: &Range<SimTime>,
    ) {
        for &replaced in old.iter().filter(|index| !new.contains(index)) {
            // The client never recovered in between, so it is unknown when each cause ceased.
            let fault = self.damage[replaced].fault;
            let is_shared = new.iter().any(|&other| self.damage[other].fault != fault);
            for &index in new.iter().chain([&replaced]) {
                self.damage[index].is_shared |= is_shared;
            }
            self.release(replaced, harm, pause);
        }
    }
}
