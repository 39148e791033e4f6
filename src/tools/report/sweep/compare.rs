//! Combines several sweeps or runs into one comparison.

use crate::format::unique_in_order;
use winstorm_explore::studies::results::merge::MergeError;
use winstorm_explore::studies::results::sweep::{Combination, Sweep, distinct};

/// The name of the axis that distinguishes the sweeps in a comparison. The axis comes first, and
/// its values are the names of the sweeps' folders. If a varied parameter already has this name,
/// the axis name gets the prefix `compared `.
const FOLDER: &str = "folder";

/// Combines several sweeps, each given with the name of its folder, into one.
///
/// Parts of the same sweep are merged. Different sweeps are placed side by side, each labeled with
/// its folder name. If an input is itself a comparison, each sweep in it is labeled with the
/// input's folder name followed by its existing label. Runs missing from an input remain missing.
///
/// # Errors
///
/// Returns a [`MergeError`] if the parts do not belong to the same sweep.
pub fn compare_sweeps(sweeps: Vec<(String, Sweep)>) -> Result<Sweep, MergeError> {
    if are_parts(&Vec::from_iter(sweeps.iter().map(|(_, sweep)| sweep))) {
        return Sweep::merge(sweeps.into_iter().map(|(_, sweep)| sweep).collect());
    }
    Ok(side_by_side(sweeps))
}

/// Returns whether `sweeps` are meant as parts of one sweep, which [`compare_sweeps`] merges.
pub fn are_parts(sweeps: &[&Sweep]) -> bool {
    let is_part = |sweep: &Sweep| sweep.shard.is_some() || sweep.missing() > 0;
    let are_alike = sweeps.windows(2).all(|pair| pair[0].is_same_sweep(pair[1]));
    sweeps.len() == 1
        || sweeps.iter().all(|sweep| sweep.shard.is_some())
        || are_alike && sweeps.iter().any(|sweep| is_part(sweep))
}

/// Returns a sweep that has the combinations of all `sweeps` in order. Its first axis names the folder.
pub(super) fn side_by_side(sweeps: Vec<(String, Sweep)>) -> Sweep {
    let varied = sweeps.iter().flat_map(|(_, sweep)| sweep.axes.iter().skip(folders(sweep)));
    let mut axes = unique_in_order(varied.cloned());
    let mut folder = FOLDER.to_string();
    while axes.contains(&folder) {
        folder.insert_str(0, "compared ");
    }
    axes.insert(0, folder);
    let expected = sweeps.iter().flat_map(|(_, sweep)| sweep.expectations.iter().cloned());
    let expectations = unique_in_order(expected);
    let names = distinct(sweeps.iter().map(|(name, _)| name.as_str()));
    let seeds = sweeps.iter().map(|(_, s)| *s.seeds.start()).min().unwrap_or(0)
        ..=sweeps.iter().map(|(_, s)| *s.seeds.end()).max().unwrap_or(0);
    let mut title = unique_in_order(sweeps.iter().map(|(_, s)| s.title.clone()));
    title.truncate(3);
    let catalogue = sweeps[0].1.catalogue.clone();
    let mut whole = Sweep::new(catalogue, title.join(" / "), seeds, axes, Vec::new(), expectations);
    let tested = sweeps.iter().flat_map(|(_, sweep)| sweep.expected_metrics.iter().cloned());
    whole.expected_metrics = unique_in_order(tested);
    let mut runs = 0u64;
    for (name, (_, mut sweep)) in names.into_iter().zip(sweeps) {
        sweep.shard = None;
        runs = runs.saturating_add(sweep.planned());
        append_sweep(&mut whole, &name, sweep);
    }
    whole.compared = Some(runs);
    whole.finish();
    whole
}

/// Returns 1 if `sweep` compares several result folders, and 0 otherwise. In such a comparison, the
/// first axis names the folder instead of a varied parameter.
fn folders(sweep: &Sweep) -> usize {
    usize::from(sweep.compared.is_some())
}

fn append_sweep(whole: &mut Sweep, name: &str, sweep: Sweep) {
    let first = whole.combinations.len() as u32;
    whole.ended_early |= sweep.ended_early;
    for c in &sweep.combinations {
        let mut values = vec![String::new(); whole.axes.len()];
        let own = c.values.iter().take(folders(&sweep)).map(String::as_str);
        values[0] = [name].into_iter().chain(own).collect::<Vec<_>>().join("/");
        for (axis, value) in sweep.axes.iter().zip(&c.values).skip(folders(&sweep)) {
            let index = whole.axes.iter().position(|a| a == axis);
            values[index.expect("a comparison has the axes of all its sweeps")] = value.clone();
        }
        whole.combinations.push(Combination { values, ..c.clone() });
    }
    let place = |id: u32| {
        let name = &sweep.expectations[id as usize];
        let index = whole.expectations.iter().position(|n| n == name);
        index.expect("a comparison has the expectations of all its sweeps") as u32
    };
    let mut rows = sweep.rows.clone();
    for row in &mut rows {
        for (id, _) in &mut row.verdicts {
            *id = place(*id);
        }
        for failure in &mut row.failures {
            failure.expectation = failure.expectation.map(place);
        }
        for cause in &mut row.causes {
            cause.expectation = place(cause.expectation);
        }
        for (id, _) in row.caveats.iter_mut().chain(&mut row.inconclusive) {
            *id = place(*id);
        }
        for id in &mut row.for_some_run {
            *id = place(*id);
        }
    }
    whole.append(sweep.metrics, rows, first);
}

#[cfg(test)]
mod tests {
    use super::super::text::facts;
    use super::super::{read_sweep, sweep_files};
    use super::*;
    use std::ops::RangeInclusive;
    use winstorm_base::SimDuration;
    use winstorm_explore::studies::results::sweep::FinishedRun;
    use winstorm_scenario::metrics::Verdict;

    /// Creates a test sweep over the range `seeds`, with one axis named `folder`. Only the seeds
    /// listed in `run` have results.
    fn swept(seeds: RangeInclusive<u64>, run: &[u64]) -> Sweep {
        let combination = |value: &str| Combination {
            scenario: "a.toml".into(),
            plan: Some(*seeds.start()),
            values: vec![value.into()],
            ..super::super::plain_combination(SimDuration::from_secs(60))
        };
        let combinations = ["one", "two"].map(combination).to_vec();
        let axes = vec!["folder".into()];
        let mut sweep =
            Sweep::new(Default::default(), "t".into(), seeds, axes, combinations, vec![]);
        for (combination, &seed) in (0..2).flat_map(|c| run.iter().map(move |seed| (c, seed))) {
            sweep.add(combination, seed, FinishedRun::Result(Box::default(), Vec::new()));
        }
        sweep.finish();
        sweep
    }

    fn compared(sweeps: &[(&str, &Sweep)]) -> Sweep {
        let named = sweeps.iter().map(|(name, sweep)| ((*name).to_string(), (*sweep).clone()));
        compare_sweeps(named.collect()).expect("they can be compared")
    }

    #[test]
    fn missing_runs_stay_missing_in_nested_comparisons() {
        let part = swept(1..=4, &[1, 2]);
        assert_eq!((part.planned(), part.outcome()), (8, Verdict::Inconclusive), "whatever varies");
        let whole = swept(7..=7, &[7]);
        let first = compared(&[("part", &part), ("whole", &whole)]);
        assert_eq!((first.planned(), first.outcome()), (10, Verdict::Inconclusive));
        let files = sweep_files(&first, &Default::default(), crate::FileSet::All);
        let read = |name: &str| {
            let (_, bytes) = files.iter().find(|(own, _)| own == name).ok_or("no such file")?;
            String::from_utf8(bytes.clone()).map_err(|e| e.to_string())
        };
        let back = read_sweep(&Default::default(), &|name| read(name)).expect("its own files");
        assert_eq!(back, first);
        assert_eq!(compared(&[("again", &back)]), first);
        let more = compared(&[("cmp", &back), ("b", &whole)]);
        assert_eq!((more.planned(), more.outcome()), (12, Verdict::Inconclusive));
        let labels: Vec<String> = more.combinations.iter().map(|c| c.values.join(" ")).collect();
        let named =
            ["cmp/part one", "cmp/part two", "cmp/whole one", "cmp/whole two", "b one", "b two"];
        assert_eq!(labels, named, "no two are called the same");
    }

    #[test]
    fn a_comparison_claims_no_seed_that_was_not_run() {
        let (low, high) = (swept(0..=0, &[0]), swept(u64::MAX..=u64::MAX, &[u64::MAX]));
        let apart = compared(&[("low", &low), ("high", &high)]);
        assert_eq!(apart.seeds_run(), (2, false));
        let facts = facts(&apart);
        assert!(facts.contains(" 2 seeds from 0 to 18446744073709551615 "), "{facts}");
        assert_eq!(low.seeds_run(), (1, true));
        let (_, page) = sweep_files(&apart, &Default::default(), crate::FileSet::All).remove(0);
        assert!(!String::from_utf8(page).expect("text").contains("the same seeds"));
        assert!(crate::sweep::charts::subtitle(&apart).ends_with("on different seeds"));
    }
}
