//! The cost of explaining a large run that fails, relative to the run itself.

use crate::counting::{allocations, live, take_peak};
use crate::{exclusive, lab};
use winstorm_explore::{Diagnosis, RunOptions, TrialRunner, run};

#[test]
fn the_explanation_of_a_large_run_costs_little_more_than_one_replay() {
    let _turn = exclusive();
    let million = include_str!("../../scenarios/storms/million.toml");
    let plan = lab::plan(&million.replace("125000", "300").replace("\"47min\"", "\"1min\""));
    let cost_since = |(bytes, count)| (take_peak() - bytes, allocations() - count);
    take_peak();
    let start = (live(), allocations());
    let result = run("large.toml", &plan, RunOptions::default()).expect("a valid plan");
    let (run_bytes, run_allocations) = cost_since(start);

    let start = (start.0, allocations());
    let failure = result.first_failure().expect("the limit is exceeded");
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(&plan, &result, failure, &runner).expect("it has failed");
    let why = diagnosis.quick().why().expect("the run can be repeated");
    let (bytes, allocations) = cost_since(start);
    assert!(why.warnings.iter().any(|warning| warning.contains("not tried")), "{:?}", why.warnings);
    assert!(bytes <= 2 * run_bytes, "{bytes} bytes, against {run_bytes} for the run");
    // The replay and its records take twice the run's allocations. A second replay would make it
    // three times, and so would formatting every line.
    assert!(2 * allocations <= 5 * run_allocations, "{allocations}, against {run_allocations}");
}
