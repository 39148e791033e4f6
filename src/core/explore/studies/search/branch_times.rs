//! Chooses the times of the snapshots from which the trials of a search branch off.

use winstorm_base::{SimTime, sort_by_key};

/// A trial that is the same as some run without added faults up to a time.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Branch {
    /// The number of the run without added faults.
    pub trunk: usize,
    pub at: SimTime,
    /// The approximate number of events before `at`.
    pub events: u64,
}

/// Returns at most `count` of the `branches` at which snapshots save the most events. Each is the
/// best addition to those before it.
pub(super) fn best_for_snapshots(mut branches: Vec<Branch>, count: usize) -> Vec<Branch> {
    sort_by_key(&mut branches, |branch| (branch.trunk, branch.at));
    let mut sections = Vec::from_iter(
        branches.chunk_by(|a, b| a.trunk == b.trunk).map(|branches| Section::new(branches, 0)),
    );
    let mut chosen = Vec::new();
    while chosen.len() < count {
        sort_by_key(&mut sections, |section| section.saving);
        let Some(section) = sections.pop().filter(|section| section.saving > 0) else { break };
        let (earlier, later) = section.branches.split_at(section.best);
        chosen.push(later[0]);
        sections.push(Section::new(earlier, section.inherited));
        sections.push(Section::new(later, later[0].events));
    }
    chosen
}

/// The branches that resume from the same snapshot, or from the start of the same trunk.
struct Section<'a> {
    branches: &'a [Branch],
    /// The number of events before that snapshot.
    inherited: u64,
    /// The index of the branch at which a further snapshot saves the most events.
    best: usize,
    saving: u64,
}

impl Section<'_> {
    fn new(branches: &[Branch], inherited: u64) -> Section<'_> {
        let mut section = Section { branches, inherited, best: 0, saving: 0 };
        for (index, branch) in branches.iter().enumerate() {
            let saving = (branch.events - inherited) * (branches.len() - index) as u64;
            if saving > section.saving {
                section.best = index;
                section.saving = saving;
            }
        }
        section
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshots_go_where_many_late_trials_begin() {
        let branch = |trunk, events| Branch { trunk, at: SimTime(events), events };
        let mut branches = Vec::from([0, 0, 0, 50, 51, 52, 90].map(|events| branch(0, events)));
        branches.push(branch(1, 60));
        let best = [branch(0, 50), branch(1, 60), branch(0, 90)];
        assert_eq!(best_for_snapshots(branches.clone(), 3), best);
        assert_eq!(best_for_snapshots(branches, 100).len(), 5, "none is needed at the start");
    }
}
