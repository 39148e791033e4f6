//! Downtime is what the clients experience: no bystander changes it, nor the way in which a cut is
//! written, and no program is out for much longer.

use super::sites::{Clients, SETTLED_S, Sites, USES_DNS, USES_WINS, pick};
use crate::lab::{plan, run_default};
use crate::support::campaign::for_each_scenario;
use winstorm_base::{RngFactory, SimDuration};
use winstorm_explore::{Diagnosis, TrialRunner};
use winstorm_scenario::metrics::{OutagePhase, RunResult};

const SCENARIOS: u64 = 30;

/// Fails if `check` finds a problem in any scenario. `check` may adapt the scenario first.
fn assert_holds(check: fn(&mut Sites) -> Result<(), String>) {
    let mut problems = Vec::new();
    let with_scenario = |number| {
        let mut scenario = Sites::generate(number);
        check(&mut scenario).map_err(|problem| (problem, Box::new(scenario)))
    };
    let mut first_text = None;
    for (number, result) in for_each_scenario(SCENARIOS, with_scenario, &mut problems) {
        if let Err((problem, scenario)) = result {
            problems.push((number, format!("{problem} with {:?}", scenario.faults)));
            first_text.get_or_insert(scenario.text());
        }
    }
    for (number, problem) in &problems {
        println!("scenario {number}: {problem}");
    }
    assert!(problems.is_empty(), "{} problems\n{}", problems.len(), first_text.unwrap_or_default());
}

/// Returns a line for each figure of `result` whose name contains one of `words`.
fn figures(result: &RunResult, words: &[&str]) -> Vec<String> {
    let mut lines = Vec::new();
    for metric in &result.metrics {
        if words.iter().any(|word| metric.name.contains(word)) {
            let bound = if metric.is_lower_bound { " or more" } else { "" };
            lines.push(format!(
                "{}: {} values, {} to {}{bound}",
                metric.name, metric.n, metric.min, metric.max
            ));
        }
    }
    lines
}

fn compare(before: &[String], after: &[String], change: &str) -> Result<(), String> {
    let lost = Vec::from_iter(before.iter().filter(|line| !after.contains(line)));
    let gained = Vec::from_iter(after.iter().filter(|line| !before.contains(line)));
    if before == after { Ok(()) } else { Err(format!("{change} turns {lost:?} into {gained:?}")) }
}

/// Returns a line for each downtime, phase, verdict and cause of a run.
fn findings(text: &str) -> Vec<String> {
    let plan = plan(text);
    let result = run_default(&plan);
    let mut lines = figures(&result, &["downtime", "outage", ".phase.", "cluster.detection_time"]);
    for expectation in &result.expectations {
        lines.push(format!("{}: {:?}", expectation.name, expectation.verdict));
    }
    if let Some(failure) = result.first_failure() {
        let runner = TrialRunner::default();
        let why = Diagnosis::new(&plan, &result, failure, &runner).unwrap().why().unwrap();
        lines.extend(why.findings.causes.into_iter().map(|cause| cause.summary));
    }
    lines
}

#[test]
fn an_idle_host_changes_no_downtime_phase_cause_or_verdict() {
    assert_holds(|scenario| {
        let random = &mut RngFactory::new(scenario.number).stream("idle host");
        let subnet = pick(&[&scenario.subnets[..], &["hub".into()]].concat(), random);
        let both = format!("{USES_DNS}, {USES_WINS}");
        let services = [
            "nbt = false",
            USES_DNS,
            USES_WINS,
            &both,
            "dns_server.zones = [{ name = 'lab.example' }]",
        ];
        let services = pick(&services, random);
        let site = pick(&["", "site = 'annex', "], random);
        let idle =
            format!("host.idle = {{ on = '{subnet}', profile = 'w2022', {site}{services} }}\n");
        compare(&findings(&scenario.text()), &findings(&(scenario.text() + &idle)), &idle)
    });
}

#[test]
fn a_partition_a_link_that_is_down_and_a_total_loss_give_the_same_downtime() {
    // The faults drop packets at different hops, so a heartbeat that is on its way when they begin may
    // escape only one of them. That does not happen at several instants.
    assert_holds(|scenario| {
        compare_cuts(scenario, 0)
            .or_else(|_| compare_cuts(scenario, 130))
            .or_else(|_| compare_cuts(scenario, 370))
    });
}

/// Compares the ways to write the same cuts, which begin `offset_ms` after a random second.
fn compare_cuts(scenario: &mut Sites, offset_ms: u64) -> Result<(), String> {
    let random = &mut RngFactory::new(scenario.number).stream("cut");
    let subnet = pick(&scenario.subnets, random);
    let at = 1000 * random.between(SETTLED_S, 800) + offset_ms;
    let lasts = pick(&["lasts = '3s', ", "lasts = '40s', ", "lasts = '5min', ", ""], random);
    let partition = scenario.partition_around(&subnet);
    let isolation = scenario.partition_around_first_node();
    let mut downtime = |action: &str| {
        scenario.faults = vec![format!("{{ at = '{at}ms', {lasts}{action} }}")];
        figures(&run_default(&plan(&scenario.text())), &["sales.downtime"])
    };
    let partitioned = downtime(&partition);
    compare(&partitioned, &downtime(&format!("link_down = 'to-{subnet}'")), "link_down")?;
    let loss = format!("loss = {{ on = 'to-{subnet}', odds = '100%' }}");
    compare(&partitioned, &downtime(&loss), "loss")?;
    let parted = downtime(&format!("partition = ['pc-{subnet}', ['node-*', 'dc']]"));
    let loss = format!("loss = {{ on = 'pc-{subnet}', odds = '100%' }}");
    compare(&parted, &downtime(&loss), "loss on the client")?;
    let loss = "loss = { on = 'node-1', odds = '100%' }";
    compare(&downtime(&isolation), &downtime(loss), "loss on the node")
}

/// The most that the generated programs need to return to a service that is up: 30 s until a request
/// times out, a failed call of 15 s, a minute for which a pool blocks, and the call that succeeds.
const RECONNECTION_MAX: SimDuration = SimDuration::from_secs(120);

#[test]
fn a_program_is_out_only_for_the_downtime_and_its_own_waits() {
    assert_holds(|scenario| {
        scenario.clients = Clients::Programs;
        // Without a timeout, a request waits until TCP gives up, which can take many minutes after loss.
        let text = scenario.text().replace("to = 'SALES'", "to = 'SALES', request_timeout = '30s'");
        let result = run_default(&plan(&text));
        let value = |name: &str| result.metric(name).map_or(0.0, |metric| metric.max);
        for kind in &result.measured.clients {
            let name = &kind.workload;
            let mut downtime_felt = 0.0;
            for outage in &kind.outages {
                let time = |phase: OutagePhase| outage.phases[phase as usize];
                if time(OutagePhase::Reconnection) > RECONNECTION_MAX {
                    return Err(format!("{name} is out without downtime: {outage:?}"));
                }
                let own_waits = time(OutagePhase::NameResolution) + time(OutagePhase::Reconnection);
                if !outage.is_apart {
                    downtime_felt += (outage.length() - own_waits).as_secs_f64();
                }
            }
            if downtime_felt > value("cluster.sales.total_downtime") + 0.001 {
                return Err(format!("{name} feels {downtime_felt} s, which exceeds the downtime"));
            }

            let prefix = format!("connections.{name}.phase.");
            let phases = result.metrics.iter().filter(|metric| metric.name.starts_with(&prefix));
            let sum: f64 = phases.map(|metric| metric.max).sum();
            if (sum - value(&format!("connections.{name}.outage"))).abs() > 0.001 {
                return Err(format!("the phases of {name} add up to {sum} s"));
            }
        }
        Ok(())
    });
}
