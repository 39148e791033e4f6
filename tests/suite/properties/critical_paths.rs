//! The waits that `why` lists add up to the figure, and nearly all have a reason.

use super::sites::{Sites, pick};
use crate::harsh::network::Family;
use crate::harsh::scenario::{FILES, Scenario};
use crate::lab::{plan, run_default};
use crate::support::campaign::{for_each_scenario, save_file};
use std::sync::Arc;
use winstorm_base::{RngFactory, RngStream, SimDuration};
use winstorm_explore::{Diagnosis, TrialRunner};
use winstorm_scenario::Plan;

const SCENARIOS: u64 = 40;
/// The greatest share of the time that may lack a reason.
const MISSES_PERCENT_MAX: u64 = 5;
/// The most steps that a scenario keeps beside its faults.
const STEPS_MAX: usize = 2;
/// The endings of the names of the figures that have a critical path.
const DURATIONS: [&str; 7] = [
    ".downtime",
    ".total_downtime",
    ".outage",
    ".total_outage",
    "failover.time",
    ".convergence_time",
    ".catch_up_time",
];
/// The kinds of scenario, which take turns. `None` stands for a cluster in several sites.
const KINDS: [Option<Family>; 8] = [
    Some(Family::Disk),
    Some(Family::Failover),
    None,
    Some(Family::Names),
    Some(Family::Majority),
    Some(Family::Failover),
    None,
    Some(Family::Names),
];

/// The explanation of one figure of one scenario.
struct Explained {
    figure: String,
    length: SimDuration,
    unexplained: SimDuration,
}

#[test]
#[ignore = "needs many runs"]
fn waits_add_up_and_have_reasons() {
    let mut problems = Vec::new();
    let mut all = Vec::new();
    for (number, result) in for_each_scenario(SCENARIOS, check, &mut problems) {
        match result {
            Ok(None) => {}
            Ok(Some(explained)) => {
                let Explained { figure, length, unexplained } = &explained;
                if *unexplained * 100 > *length * MISSES_PERCENT_MAX {
                    println!(
                        "scenario {number}: {unexplained} of {length} lack a reason in {figure}"
                    );
                }
                all.push(explained);
            }
            Err(problem) => problems.push((number, problem)),
        }
    }
    for (number, problem) in &problems {
        println!("scenario {number}: {problem}");
    }
    for ending in DURATIONS {
        let kind = Vec::from_iter(all.iter().filter(|own| ending_of(&own.figure) == Some(ending)));
        let (length, unexplained) = sums(kind.iter().copied());
        println!("{ending}: {} figures, {unexplained} of {length} without a reason", kind.len());
    }
    assert!(problems.is_empty(), "{} problems", problems.len());
    let (length, unexplained) = sums(all.iter());
    assert!(unexplained * 100 <= length * MISSES_PERCENT_MAX, "{unexplained} of {length}");
}

/// Returns the length of `all`, and the part of it that has no reason.
fn sums<'a>(all: impl Iterator<Item = &'a Explained>) -> (SimDuration, SimDuration) {
    let (mut length, mut unexplained) = (SimDuration::ZERO, SimDuration::ZERO);
    for explained in all {
        length += explained.length;
        unexplained += explained.unexplained;
    }
    (length, unexplained)
}

fn ending_of(figure: &str) -> Option<&'static str> {
    DURATIONS.into_iter().find(|ending| figure.ends_with(ending))
}

/// Explains one figure of scenario `number`. Returns `None` if its faults disturb nothing.
fn check(number: u64) -> Result<Option<Explained>, String> {
    let random = &mut RngFactory::new(number).stream("critical path");
    let (text, plan) = generate(number, random);
    let result = run_default(&plan);
    let durations = result.metrics.iter().filter(|own| ending_of(&own.name).is_some());
    let durations = Vec::from_iter(durations.filter(|metric| metric.max > 0.0));
    if durations.is_empty() {
        return Ok(None);
    }
    let metric = pick(&durations, random);
    let figure = metric.name.clone();
    save_on_request(number, &figure, &text);

    let limit = format!("metric = {{ name = '{figure}', at_most = '0s' }}");
    let limited = plan.with_overrides(&[format!("expect=[{{ always = 'none', {limit} }}]")]);
    let limited = Arc::new(limited.expect("the figure can be limited"));
    let failed = run_default(&limited);
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(&limited, &failed, &failed.expectations[0], &runner);
    let diagnosis = diagnosis.ok_or("the limit holds")?;
    let findings = diagnosis.causes().expect("the run can be replayed");
    let path = findings.critical_path.as_ref().ok_or(format!("{figure} has no critical path"))?;
    // A histogram keeps its greatest value to the microsecond.
    if (path.length().as_secs_f64() - metric.max).abs() > 2e-6 {
        return Err(format!("{figure} is {} s, but the waits take {}", metric.max, path.length()));
    }

    Ok(Some(Explained { figure, length: path.length(), unexplained: path.unexplained() }))
}

/// Returns the text and the plan of a scenario with three to six faults.
fn generate(number: u64, random: &mut RngStream) -> (String, Arc<Plan>) {
    let faults = random.between(3, 6) as usize;
    let Some(family) = KINDS[number as usize % KINDS.len()] else {
        let mut scenario = Sites::generate(number);
        while scenario.faults.len() < faults {
            scenario.add_fault(random);
        }
        return (scenario.text(), plan(&scenario.text()));
    };
    let mut scenario = Scenario::draw(family, number);
    scenario.network.is_repaired = random.below(2) == 0;
    scenario.load();
    let (all_faults, steps): (Vec<_>, Vec<_>) =
        scenario.entries.drain(..).partition(|entry| entry.is_fault);
    scenario.entries.extend(all_faults.into_iter().take(faults));
    scenario.entries.extend(steps.into_iter().take(STEPS_MAX));
    let plan = scenario.load();
    (scenario.text(), plan)
}

/// Writes the scenario to the folder `WINSTORM_SAVE_SCENARIOS`, if that is set, as a blind trial needs.
fn save_on_request(number: u64, figure: &str, text: &str) {
    let (name, text) = (format!("{number}.toml"), format!("# figure: {figure}\n{text}"));
    for (name, text) in FILES.into_iter().chain([(name.as_str(), text.as_str())]) {
        save_file(name, text);
    }
}
