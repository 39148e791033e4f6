//! Confirms the headline figures by computing them a second way, as a client would.
//!
//! Probes are added to generated scenarios, and use only packets. The figures that follow from
//! what they saw must agree with winstorm's. The check reads no history, event or state of
//! winstorm's services; it takes only metrics and verdicts from the result of a run.
//! Convergence times are confirmed from captures instead, in `properties::convergence`.
//!
//! [`campaign`] says how to select the scenarios.
//! With `--nocapture`, the test prints what it compared and what it left out.

mod browse_lists;
mod comparison;
mod estimate;
mod faults;
pub(crate) mod generator;
mod group_figures;
mod name_figures;
mod observations;
pub(crate) mod packets;
mod probes;

use crate::support::campaign;
use comparison::{Comparison, Figure, Outcome, compare};
use faults::{Fault, Noise};
use generator::{Quorum, Random, Scenario, Shape};
use std::collections::BTreeMap;
use winstorm::RunResult;

/// Applies `check` to the scenarios, of which there is by default one for each kind of fault.
fn for_each_scenario<T: Send>(
    check: fn(&Scenario) -> T,
    problems: &mut Vec<(u64, String)>,
) -> BTreeMap<u64, T> {
    let check = |number| check(&Scenario::generate(number));
    campaign::for_each_scenario(faults::KINDS.len() as u64, check, problems)
}

fn how_to_repeat(number: u64) -> String {
    format!(
        "Repeat with `WINSTORM_RANDOM_SCENARIO={number} cargo test --release --test suite \
         clients::`. Without the probes, the scenario is:\n\n{}",
        Scenario::generate(number).text("")
    )
}

/// Fails if there are problems, and prints all of them and the first one's scenario.
fn assert_no_problems(problems: &[(u64, String)]) {
    for (number, problem) in problems {
        println!("scenario {number}: {problem}");
        let scenario = Scenario::generate(*number);
        for Fault { at, until, action, .. } in &scenario.faults {
            println!("    from {at} s to {until} s: {action}");
        }
    }
    if let Some((number, _)) = problems.first() {
        panic!("{} problems. {}", problems.len(), how_to_repeat(*number));
    }
}

#[test]
#[ignore = "slow"]
fn the_probes_confirm_the_headline_figures() {
    let mut problems = Vec::new();
    let results = for_each_scenario(compare, &mut problems);
    let mut counts: BTreeMap<(Figure, Outcome), usize> = BTreeMap::new();
    for (&number, comparisons) in &results {
        for Comparison { figure, outcome } in comparisons.iter().cloned() {
            match outcome {
                Outcome::Disagrees(problem) => {
                    problems.push((number, format!("{figure:?}: {problem}")))
                }
                _ => *counts.entry((figure, outcome)).or_default() += 1,
            }
        }
    }
    for ((figure, outcome), count) in &counts {
        println!("{count:5} {figure:?}: {outcome:?}");
    }
    let scenarios_with = |is_wanted: fn(&Outcome) -> bool| {
        results.values().filter(|all| all.iter().any(|one| is_wanted(&one.outcome))).count()
    };
    let left_out = scenarios_with(|outcome| matches!(outcome, Outcome::LeftOut(_)));
    let loose = scenarios_with(|outcome| *outcome == Outcome::MatchesReading);
    let scenarios = results.len();
    println!(
        "Of {scenarios} scenarios, {left_out} have a figure that is left out, and {loose} have one \
         that only matches the probes' reading."
    );
    assert_no_problems(&problems);

    // Shares mean nothing when a single scenario is repeated.
    if scenarios < faults::KINDS.len() {
        return;
    }
    assert!(10 * left_out <= scenarios, "too many scenarios have a figure that is left out");
    for (figure, least_percent) in [
        (Figure::FailoverTime, 20),
        (Figure::Downtime, 20),
        (Figure::DowntimeOfSubnet, 20),
        (Figure::DowntimeWithoutProbes, 20),
        (Figure::TimeUntilFound, 20),
        (Figure::LostChanges, 3),
        (Figure::StormVerdict, 3),
    ] {
        let confirmed = counts.get(&(figure, Outcome::Confirmed)).copied().unwrap_or(0);
        assert!(
            100 * confirmed >= least_percent * scenarios,
            "{figure:?} is too rarely above zero"
        );
    }
}

#[test]
fn the_scenarios_have_every_kind_of_fault() {
    let keywords = winstorm::plugins().keywords(|plugin| plugin.keywords.faults);
    let mut in_language: Vec<&str> = keywords.map(|keyword| keyword.key.name).collect();
    let mut generated = faults::KINDS.to_vec();
    // These only combine a partition or a total loss with routes that are down.
    generated.extend(["site_cut_off", "subnet_down"]);
    // To a client, these are a `service_crash` on the owner.
    generated.extend(["application_crash", "application_broken"]);
    // These scenarios have no availability group. Those of `properties::sites` do.
    generated.push("sql_server_hangs");
    in_language.sort_unstable();
    generated.sort_unstable();
    assert_eq!(generated, in_language);
}

/// One subnet with one WINS server, and nothing else.
const SMALLEST: Shape = Shape {
    subnets: 1,
    has_links: false,
    servers: 1,
    quorum: None,
    has_private_network: false,
    has_clients: false,
    has_storm: false,
};

#[track_caller]
fn assert_confirmed(scenario: &Scenario, figures: &[Figure]) {
    let comparisons = compare(scenario);
    for comparison in &comparisons {
        assert!(!matches!(comparison.outcome, Outcome::Disagrees(_)), "{comparison:?}");
    }
    for &figure in figures {
        let comparison = comparisons.iter().find(|comparison| comparison.figure == figure);
        let outcome = &comparison.expect("the figure applies").outcome;
        assert_eq!(*outcome, Outcome::Confirmed, "{figure:?}");
    }
}

#[test]
fn a_group_whose_owner_is_cut_off_is_down_although_the_scenario_has_no_client() {
    let mut scenario =
        Scenario::without_faults(1, Shape { quorum: Some(Quorum::Disk), ..SMALLEST });
    scenario.faults.push(Fault {
        label: "cable".into(),
        action: "loss = { on = 'node-*', odds = '100%' }".into(),
        at: 300,
        until: 900,
        noise: Noise::default(),
    });
    assert_confirmed(&scenario, &[Figure::Downtime, Figure::DowntimeWithoutProbes]);
}

#[test]
fn a_host_that_was_acknowledged_in_a_burst_is_not_registered_until_it_can_be_found() {
    let shape = Shape { has_clients: true, has_storm: true, ..SMALLEST };
    let scenario = Scenario::without_faults(1, shape);
    // The overloaded server answers the probes late, so the time until found has only wide bounds.
    assert_confirmed(&scenario, &[Figure::StormVerdict]);
}

#[test]
#[ignore = "needs many runs"]
fn an_idle_host_changes_no_verdict_and_no_headline_figure() {
    let mut problems = Vec::new();
    for (number, effect) in for_each_scenario(effect_of_an_idle_host, &mut problems) {
        problems.extend(effect.map(|effect| (number, effect)));
    }
    assert_no_problems(&problems);
}

/// Describes what a silent host on a random subnet changes, if anything. That subnet often has no
/// other client, and sometimes no other host.
fn effect_of_an_idle_host(scenario: &Scenario) -> Option<String> {
    let subnet = Random::new(scenario.number, "idle host").pick(&scenario.subnets());
    let idle_host = format!("host.idle = {{ on = '{subnet}', nbt = false }}\n");
    let without = headlines(&probes::run_without_probes(scenario, "").result);
    let with = headlines(&probes::run_without_probes(scenario, &idle_host).result);
    if with == without {
        return None;
    }
    let before: Vec<_> = without.iter().filter(|line| !with.contains(line)).collect();
    let after: Vec<_> = with.iter().filter(|line| !without.contains(line)).collect();
    Some(format!("an idle host on {subnet} turns {before:?} into {after:?}"))
}

/// Returns a line for each verdict and each headline figure of a run.
fn headlines(result: &RunResult) -> Vec<String> {
    const ENDINGS: &[&str] = &[
        "failover.time",
        "failover_time",
        "downtime",
        "convergence_time",
        "time_until_found",
        "lost_changes",
    ];
    let mut lines = Vec::new();
    for expectation in &result.expectations {
        lines.push(format!("{}: {:?}", expectation.name, expectation.verdict));
    }
    for metric in &result.metrics {
        if ENDINGS.iter().any(|ending| metric.name.ends_with(ending)) {
            let bound = if metric.is_lower_bound { " or more" } else { "" };
            let (name, count) = (&metric.name, metric.n);
            let (min, median, max) = (metric.min, metric.p50, metric.max);
            lines.push(format!("{name}: {count} values, {min}, {median}, {max}{bound}"));
        }
    }
    lines
}
