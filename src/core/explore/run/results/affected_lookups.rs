//! Selects the lookups that a run investigates for its impact table.
//!
//! Each row of the table is explained by its last affected lookup, which is known only at the end.
//! The run therefore investigates the lookups that are likely to be the last. A bad guess costs a
//! replay, but never changes the explanation.

use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::lookups::Lookup;
use winstorm_scenario::{CompletedLookup, GroupRef, Plan};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The maximum number of rows of an impact table that are explained, most urgent first.
pub(crate) const ROWS_MAX: usize = 300;
/// The number of lookups at the start of each row that are investigated, for effects that pass.
const FIRST_LOOKUPS: u32 = 1;
/// The maximum number of lookups of one row that are investigated.
const LOOKUPS_MAX: u32 = 32;

/// The failed, wrong and slow lookups of a run since the change.
pub(crate) struct AffectedLookups {
    plan: Arc<Plan>,
    since: SimTime,
    pub(crate) rows: SortedMap<(GroupRef, NetbiosName), Row>,
    /// The selected lookups in order of completion. Their indices identify their findings.
    pub(crate) selected: Vec<(Lookup, NetbiosName)>,
}

/// The affected lookups of one name by one group of hosts.
#[derive(Default)]
pub(crate) struct Row {
    /// The time at which the latest lookup completed.
    pub last_ended: SimTime,
    /// The latest start of a lookup that was not selected.
    pub last_skipped: Option<SimTime>,
    /// The longest time between the completions of two consecutive lookups.
    gap_max: SimDuration,
    selected: u32,
}

impl AffectedLookups {
    /// Returns `None` if `plan` has no impact analysis.
    pub(crate) fn new(plan: &Arc<Plan>) -> Option<AffectedLookups> {
        let (rows, selected) = Default::default();
        Some(AffectedLookups { plan: plan.clone(), since: plan.impact_since?, rows, selected })
    }

    /// Records a lookup. Returns its index in `selected` if it is to be investigated.
    pub(crate) fn select(&mut self, ended: &CompletedLookup<'_>) -> Option<usize> {
        let lookup = ended.lookup;
        if lookup.started < self.since || lookup.harm().is_none() {
            return None;
        }
        // With more rows than can be explained, most investigations would be wasted.
        let is_allowed = self.rows.len() <= ROWS_MAX;
        let group = self.plan.hosts[HostId(lookup.client).index()].group;
        let row = self.rows.entry((group, ended.name)).or_default();
        row.select(&lookup, SimTime::ZERO + self.plan.duration, is_allowed).then(|| {
            self.selected.push((lookup, ended.name));
            self.selected.len() - 1
        })
    }
}

impl Row {
    fn select(&mut self, lookup: &Lookup, end: SimTime, is_allowed: bool) -> bool {
        if self.selected > 0 {
            self.gap_max = self.gap_max.max(lookup.ended.since(self.last_ended));
        }
        self.last_ended = lookup.ended;
        let may_be_last = end.since(lookup.ended) <= self.gap_max + self.gap_max / 2;
        let limit = if may_be_last { LOOKUPS_MAX } else { FIRST_LOOKUPS };
        let is_selected = is_allowed && self.selected < limit;
        if is_selected {
            self.selected += 1;
        } else {
            self.last_skipped = self.last_skipped.max(Some(lookup.started));
        }
        is_selected
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_scenario::metrics::lookups::LookupResult;

    /// Returns the row of lookups that fail at the given seconds of a run of 1,000 seconds.
    fn row_of(seconds: impl Iterator<Item = u64>) -> Row {
        let (mut row, at) = (Row::default(), |n| SimTime::ZERO + SimDuration::from_secs(n));
        for started in seconds.map(at) {
            let answer = LookupResult::Failed;
            let lookup = Lookup { client: 0, site: 0, target: 1, started, ended: started, answer };
            row.select(&lookup, at(1000), true);
        }
        row
    }

    #[test]
    fn the_last_of_regular_failures_is_among_a_few_selected() {
        let row = row_of((3..1000).step_by(7));
        assert!(row.last_skipped < Some(row.last_ended));
        assert_eq!(row.selected, FIRST_LOOKUPS + 2);
    }

    #[test]
    fn a_burst_at_the_end_is_not_investigated_in_full() {
        let row = row_of([0].into_iter().chain(900..1000));
        assert_eq!((row.selected, row.last_skipped), (LOOKUPS_MAX, Some(row.last_ended)));
    }
}
