//! The assumptions of the runs of a sweep, and the caveats that follow for each setting.

use super::sweep::Sweep;
use serde::{Deserialize, Serialize};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedSet, sorted_by_key, unique_in_order};
use winstorm_scenario::AssumptionKind;
use winstorm_scenario::metrics::{Caveat, CaveatKind, RunResult};

/// The assumptions of one run.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct RowAssumptions {
    /// See `caveats` in [`RunResult::doubts`].
    pub caveats: Vec<Caveat>,
    /// See `weighed` in [`RunResult::doubts`].
    weighed: Vec<String>,
    /// The kind and subject of each assumption in [`RunResult::doubts`].
    consulted: Vec<(AssumptionKind, String)>,
}

impl RowAssumptions {
    pub(super) fn of(result: &RunResult) -> RowAssumptions {
        let consulted =
            result.doubts.assumptions.iter().map(|own| (own.kind, own.subject.clone())).collect();
        RowAssumptions {
            caveats: result.doubts.caveats.clone(),
            weighed: result.doubts.weighed.clone(),
            consulted,
        }
    }

    /// Returns whether this run lacks the `caveat` of an `other` run, although it has weighed as much.
    fn is_spared_by(&self, caveat: &Caveat, other: &RowAssumptions) -> bool {
        self.weighed == other.weighed
            && self.caveats.iter().all(|own| own.condition != caveat.condition)
    }

    /// Returns `true` if the run has no assumptions.
    pub fn is_empty(&self) -> bool {
        *self == RowAssumptions::default()
    }
}

impl Sweep {
    /// Returns the caveats of a combination, the most important first. An alternative is named once, with its
    /// most important effect in any run. Call [`Sweep::finish`] first.
    pub fn caveats_of(&self, combination: usize) -> Vec<Caveat> {
        let rows = self.rows_of(combination);
        let mut known = SortedSet::from_iter(rows.iter().flat_map(|row| &row.assumptions.weighed));
        let mut caveats = Vec::new();
        for row in rows {
            for mut caveat in row.assumptions.caveats.iter().cloned() {
                // An alternative also shifts the timing, so what it does to only some seeds may be chance.
                if rows
                    .iter()
                    .any(|other| other.assumptions.is_spared_by(&caveat, &row.assumptions))
                {
                    caveat.text = format!("for seed {} but not for all, {}", row.seed, caveat.text);
                }
                caveats.push(caveat);
            }
            let mut untried = Vec::new();
            for (kind, subject) in &row.assumptions.consulted {
                let is_varied_by_seeds = *kind == AssumptionKind::Chance && rows.len() > 1;
                if !is_varied_by_seeds && known.insert(subject) {
                    untried.push(subject);
                }
            }
            if !untried.is_empty() {
                let reason = format!("a single run of seed {} tries them", row.seed);
                caveats.push(not_tried(untried.into_iter(), &reason));
            }
        }

        let mut caveats = sorted_by_key(caveats, |caveat| caveat.kind);
        let mut named = SortedSet::new();
        caveats.retain(|Caveat { kind, condition, text, .. }| {
            named.insert(if *kind == CaveatKind::NotTried {
                text.clone()
            } else {
                condition.clone()
            })
        });
        caveats
    }
}

/// Returns the caveat that the assumptions about `subjects` were not weighed for `reason`.
pub(crate) fn not_tried<'a>(subjects: impl Iterator<Item = &'a String>, reason: &str) -> Caveat {
    let subjects = abbreviate_list(unique_in_order(subjects));
    Caveat::not_tried(format!("not tried: other values for {subjects} ({reason})"))
}
