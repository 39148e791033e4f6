//! Combines several sweeps or runs into one comparison.

use winstorm_base::{Build, SimDuration, SortedMap, unique_in_order};
use winstorm_explore::studies::results::merge::MergeError;
use winstorm_explore::studies::results::sampled::sampled_series;
use winstorm_explore::studies::results::sweep::{Combination, CommonFaults, Sweep};
use winstorm_scenario::metrics::{ExpectationResult, RunResult};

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
pub fn side_by_side(sweeps: Vec<(String, Sweep)>) -> Sweep {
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
        for (id, _) in row.caveats.iter_mut().chain(&mut row.inconclusive) {
            *id = place(*id);
        }
        for id in &mut row.for_some_run {
            *id = place(*id);
        }
    }
    whole.append(sweep.metrics, rows, first);
}

/// Returns a combination that varies and overrides nothing.
pub fn plain_combination(duration: SimDuration) -> Combination {
    let (scenario, values, overrides, changes) = Default::default();
    Combination {
        scenario,
        plan: None,
        build: Build::default(),
        programs: Vec::new(),
        values,
        overrides,
        changes,
        duration,
        faults: CommonFaults::Unknown,
    }
}

/// Converts a run to a sweep over its single seed.
pub fn whole_run(result: &RunResult) -> Sweep {
    let (scenario, overrides) = (result.scenario.clone(), result.overrides.clone());
    let combination = Combination {
        scenario,
        overrides,
        build: result.build.clone(),
        programs: result.programs.clone(),
        ..plain_combination(result.sim_time)
    };
    let expectations = result.expectations.iter().map(ExpectationResult::title).collect();
    let seeds = result.seed..=result.seed;
    let (catalogue, title) = (result.catalogue.clone(), result.title.clone());
    let mut sweep = Sweep::new(catalogue, title, seeds, vec![], vec![combination], expectations);
    sweep.expected_metrics.clone_from(&result.expected_metrics);
    let lines = sampled_series(result, result.sim_time);
    sweep.add_result(0, result.seed, result, lines);
    sweep.finish();
    sweep
}

/// Makes names unique by appending a number to repeated ones, as in `a (2)`.
fn distinct<'a>(names: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut seen: SortedMap<&str, usize> = SortedMap::new();
    names
        .map(|name| {
            let count = seen.entry(name).or_default();
            *count += 1;
            if *count == 1 { name.to_string() } else { format!("{name} ({count})") }
        })
        .collect()
}
