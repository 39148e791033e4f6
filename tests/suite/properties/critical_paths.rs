//! The waits that `why` lists add up to the figure, nearly all have a reason, and the faults that it names
//! matter.

use super::sites::{Sites, pick};
use crate::harsh::network::Family;
use crate::harsh::scenario::{FILES, Scenario};
use crate::lab::{plan, run_default, run_plan};
use crate::support::campaign::for_each_scenario;
use std::sync::Arc;
use winstorm_base::{RngFactory, RngStream, SimDuration};
use winstorm_explore::{Diagnosis, MetricDiagnosis, RunOptions, TrialRunner};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::{Cause, ClientOutage, CriticalPath, RunResult, Wait};

const SCENARIOS: u64 = 40;
/// The greatest share of the time that may lack a reason, and of the figures that name no fault although
/// faults have had some part in them.
const MISSES_PERCENT_MAX: u64 = 5;
/// The most steps that a scenario keeps beside its faults.
const STEPS_MAX: usize = 2;
/// The endings of the names of the figures that have a critical path.
const DURATIONS: [&str; 8] = [
    ".downtime",
    ".total_downtime",
    ".outage",
    ".total_outage",
    "failover.time",
    ".failover_time",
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
    faults: NamedFaults,
}

/// The verdict of the runs without faults on those that `why` names.
#[derive(Copy, Clone, PartialEq, Debug)]
enum NamedFaults {
    /// The figure is smaller without them, or no fault is named and none matters.
    Matter,
    /// The figure is as great without them, and `why` says so.
    AreNotNeeded,
    /// None is named, but the figure is smaller without any, as when a fault has changed a group's owner.
    Missing,
}

#[test]
#[ignore = "needs many runs"]
fn waits_add_up_and_the_named_faults_lengthen_the_outage() {
    let mut problems = Vec::new();
    let mut all = Vec::new();
    for (number, result) in for_each_scenario(SCENARIOS, check, &mut problems) {
        match result {
            Ok(None) => {}
            Ok(Some(explained)) => {
                let Explained { figure, length, unexplained, faults } = &explained;
                if *faults != NamedFaults::Matter {
                    println!("scenario {number}, {figure}: {faults:?}");
                }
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
    let misses = all.iter().filter(|own| own.faults == NamedFaults::Missing).count() as u64;
    assert!(misses * 100 <= all.len() as u64 * MISSES_PERCENT_MAX, "{misses} miss their faults");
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

    let (length, unexplained) = (path.length(), path.unexplained());
    // A result does not say when its catch-ups were, so that of another fault would pass for this one.
    if figure.ends_with(".catch_up_time") {
        return Ok(Some(Explained { figure, length, unexplained, faults: NamedFaults::Matter }));
    }

    let remaining = |skipped| {
        remainder(path, &figure, &run_plan(&plan, RunOptions { skipped, ..RunOptions::default() }))
    };
    let is_cured = |named: &[usize]| !named.is_empty() && remaining(named.to_vec()) < length;
    let mut named = named_faults(&findings.causes, &result);
    let mut faults = NamedFaults::Matter;
    let all = Vec::from_iter(0..result.faults.len());
    // The figure of one fault does not exist without it, whether or not that fault mattered.
    let lacks_fault = named.is_empty() && !figure.starts_with("fault.") && is_cured(&all);
    if lacks_fault || !named.is_empty() && !is_cured(&named) {
        // One fault can hide another, which only the further runs of `why` reveal. They take long.
        let diagnosis =
            MetricDiagnosis::new(&plan, &result, metric).unwrap().expect("it is not zero");
        let why =
            diagnosis.why(&runner).expect("the run can be replayed").ok_or("the limit holds")?;
        let causes = why.findings.causes;
        named = named_faults(&causes, &result);
        if named.is_empty() {
            faults = NamedFaults::Missing;
        } else if !is_cured(&named) {
            if !causes.iter().any(|cause| cause.is_hypothetical && cause.fault.is_none()) {
                let labels = Vec::from_iter(named.iter().map(|&index| &result.faults[index].name));
                return Err(format!("{figure} is as long without {labels:?}"));
            }
            faults = NamedFaults::AreNotNeeded;
        }
    }
    Ok(Some(Explained { figure, length, unexplained, faults }))
}

/// Returns the indices of the faults of `result` that `causes` name, apart from those of other outages.
fn named_faults(causes: &[Cause], result: &RunResult) -> Vec<usize> {
    let own = causes
        .iter()
        .filter(|cause| cause.role.is_some() || cause.is_hypothetical || cause.is_found_by_trial());
    let labels = Vec::from_iter(own.filter_map(|cause| cause.fault.as_ref()));
    let is_named = |&index: &usize| labels.contains(&&result.faults[index].name);
    (0..result.faults.len()).filter(is_named).collect()
}

/// Returns how much of `path`, which explains `figure`, remains at most in the run `other`.
fn remainder(path: &CriticalPath, figure: &str, other: &RunResult) -> SimDuration {
    let Some(metric) = other.metric(figure) else { return SimDuration::ZERO };
    let greatest = SimDuration((metric.max * 1e9) as u64) + SimDuration::from_micros(2);
    // Another fault may cause a failover of the same length at another time.
    if let Some(longest) = other.longest_failovers.get(figure)
        && let (from, Some(until)) = longest.whole
        && other.services.is_empty()
        && path.waits().iter().all(|wait| wait.period().end <= from || until <= wait.from)
    {
        return SimDuration::ZERO;
    }

    // Other faults may cause a longer outage at another time, or for another group or client.
    let mut histories: Vec<Vec<Period>> = Vec::new();
    if figure.starts_with("connections.") {
        for kind in other.clients.iter().filter(|own| figure.contains(&*own.workload)) {
            let period = |own: &ClientOutage| (own.from, Some(own.from + own.length()));
            histories.push(kind.outages.iter().map(period).collect());
        }
    } else {
        let is_named = |name: &str| figure.starts_with(&format!("cluster.{name}."));
        let names_group = other.services.iter().any(|own| is_named(&own.name));
        for service in other.services.iter().filter(|own| !names_group || is_named(&own.name)) {
            for outages in service.outages_by_host.values().chain([&service.outages]) {
                histories.push(outages.iter().map(|own| (own.from, own.until)).collect());
            }
        }
    }
    // The part of one fault can begin long after its outage.
    let began = path.waits()[0].from;
    let is_same = |&&(from, _): &&Period| {
        figure.starts_with("fault.") || began <= from + SimDuration::from_mins(1)
    };
    let overlap = |outages: &Vec<Period>| {
        let mut sum = SimDuration::ZERO;
        for wait in path.waits().iter().map(Wait::period) {
            for &(from, until) in outages.iter().filter(is_same) {
                let start = from.max(wait.start);
                sum += until.unwrap_or(wait.end).min(wait.end).max(start).since(start);
            }
        }
        sum
    };
    histories.iter().map(overlap).max().unwrap_or(greatest).min(greatest)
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
#[allow(clippy::disallowed_methods, reason = "the environment asks for the files")]
fn save_on_request(number: u64, figure: &str, text: &str) {
    let Some(folder) = std::env::var_os("WINSTORM_SAVE_SCENARIOS") else { return };
    let (name, text) = (format!("{number}.toml"), format!("# figure: {figure}\n{text}"));
    for (name, text) in FILES.into_iter().chain([(name.as_str(), text.as_str())]) {
        std::fs::write(std::path::Path::new(&folder).join(name), text).expect("it is writable");
    }
}
