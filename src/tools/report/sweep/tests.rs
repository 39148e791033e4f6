//! Sweeps for tests, and tests of the reports on combined sweeps.

use crate::sweep::sweep_files;
use crate::sweep::text::facts;
use std::ops::RangeInclusive;
use winstorm_base::SimDuration;
use winstorm_explore::studies::results::sampled::sampled_series;
use winstorm_explore::studies::results::sweep::{Combination, FinishedRun, Sweep};
use winstorm_results::saved::read_sweep;
use winstorm_results::statistics::{compare_sweeps, plain_combination};
use winstorm_scenario::metrics::{RunResult, Verdict};

/// Returns a sweep of one plain combination with `runs`, whose seeds count from 1.
pub(super) fn sweep_of(runs: Vec<RunResult>, duration: SimDuration) -> Sweep {
    let only = vec![plain_combination(duration)];
    let mut sweep = Sweep::new(Default::default(), String::new(), 1..=2, vec![], only, vec![]);
    for (seed, run) in (1..).zip(runs) {
        let lines = sampled_series(&run, duration);
        sweep.add_result(0, seed, &run, lines);
    }
    sweep.finish();
    sweep
}

/// Creates a test sweep over the range `seeds`, with one axis named `folder`. Only the seeds
/// listed in `run` have results.
fn swept(seeds: RangeInclusive<u64>, run: &[u64]) -> Sweep {
    let combination = |value: &str| Combination {
        scenario: "a.toml".into(),
        plan: Some(*seeds.start()),
        values: vec![value.into()],
        ..plain_combination(SimDuration::from_secs(60))
    };
    let combinations = ["one", "two"].map(combination).to_vec();
    let axes = vec!["folder".into()];
    let mut sweep = Sweep::new(Default::default(), "t".into(), seeds, axes, combinations, vec![]);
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
    let (_, rows) = files.iter().find(|(name, _)| name == "rows.jsonl").expect("its rows");
    let back =
        read_sweep(&Default::default(), str::from_utf8(rows).unwrap()).expect("its own rows");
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
    assert!(crate::sweep::titles::subtitle(&apart).ends_with("on different seeds"));
}
