//! Tests of the runner that executes the trials of all commands.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use winstorm_base::SimTime;
use winstorm_explore::{RunOptions, TrialError, TrialRunner};
use winstorm_scenario::{DrawnActions, EntryRef, FaultRef, Plan, load};

fn plan(overrides: &[&str]) -> Arc<Plan> {
    let text = "title = 't'\nduration = '2h'\nsubnet.a = '10.1.0.0/24'\nhost.pc.on = 'a'\n\
                fault = [{ at = '1min', lasts = '1h 5min', power_cut = 'pc' }]";
    let overrides = Vec::from_iter(overrides.iter().map(|set| set.to_string()));
    let no_files = |_: &str| Err(String::new());
    Arc::new(load(&winstorm::plugins(), "t.toml", text, &overrides, &no_files).unwrap())
}

#[test]
fn only_an_equal_trial_is_skipped() {
    let runner = TrialRunner::new(1, &|| false);
    let is_skipped = |overrides: &[&str], options: RunOptions<'_>| {
        let before = runner.counts().runs;
        runner.run_once("t", &plan(overrides), options).unwrap();
        runner.counts().runs == before
    };
    assert!(!is_skipped(&[], RunOptions::default()));
    assert!(is_skipped(
        &["fault.1.at=1min"],
        RunOptions { seed: Some(1), ..RunOptions::default() }
    ));

    // These plans have the `Debug` text of the first.
    for set in ["fault.1.lasts=1h 5min 10s", "fault.1.at=60.0001s"] {
        assert!(!is_skipped(&[set], RunOptions::default()), "{set}");
    }
    for options in [
        RunOptions { seed: Some(2), ..RunOptions::default() },
        RunOptions { until: Some(SimTime(1)), ..RunOptions::default() },
        RunOptions { skipped: vec![0], ..RunOptions::default() },
        RunOptions { without: vec![EntryRef::Fault(FaultRef(0))], ..RunOptions::default() },
        RunOptions { skips_evaluation: true, ..RunOptions::default() },
        RunOptions { at_end: Some(&mut |_| {}), ..RunOptions::default() },
    ] {
        assert!(!is_skipped(&[], options));
    }

    for is_repeated in [false, true] {
        let mut drawn = DrawnActions::default();
        let options = RunOptions { drawn: Some(&mut drawn), ..RunOptions::default() };
        assert_eq!(is_skipped(&[], options), is_repeated);
        assert_eq!(drawn.faults.len(), 1);
    }
    assert_eq!(runner.counts().skipped, 2);
}

#[test]
fn a_stopped_trial_has_no_result_and_is_not_remembered() {
    let polls = AtomicU64::new(0);
    let stopped = || polls.fetch_add(1, Ordering::Relaxed) == 10;
    let runner = TrialRunner::new(1, &stopped);
    let trial = || runner.run_once("t", &plan(&[]), RunOptions::default());
    assert_eq!(trial().err(), Some(TrialError::Stopped));
    assert!(!trial().unwrap().ends_early);
}

#[test]
fn a_panic_in_a_trial_is_an_error() {
    let options = RunOptions { at_end: Some(&mut |_| panic!("a bug")), ..RunOptions::default() };
    let outcome = TrialRunner::new(1, &|| false).run("t", &plan(&[]), options);
    assert_eq!(outcome.err(), Some(TrialError::Panicked("a bug".into())));
}

#[test]
fn the_lowest_job_answers_with_any_number_of_threads() {
    for threads in [1, 3] {
        let runner = TrialRunner::new(threads, &|| false);
        let started = AtomicU64::new(0);
        let error = TrialError::Panicked("a bug".into());
        let work = |job| {
            started.fetch_add(1, Ordering::Relaxed);
            if job == 6 { Err(error.clone()) } else { Ok((job >= 5).then_some(job)) }
        };
        assert_eq!(runner.first(1000, work), Ok(Some(5)));
        if threads == 1 {
            assert_eq!(started.load(Ordering::Relaxed), 6, "no job starts after the answer");
        }
        assert_eq!(runner.first(5, work), Ok(None));
        assert_eq!(runner.first(9, |job| work(job + 6)), Err(error.clone()));
        assert_eq!(runner.first(9, |job| runner.first(job, work)), Ok(Some(5)));
        assert_eq!(TrialRunner::new(threads, &|| true).first(9, work), Err(TrialError::Stopped));
    }
}
