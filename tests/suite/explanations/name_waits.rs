//! Tests the waits that `why` lists for the failover time of WINS clients and for convergence times.

use crate::clients::generator::Scenario;
use crate::lab;
use crate::support::assert_contains;
use crate::support::campaign::for_each_scenario;
use std::sync::Arc;
use winstorm_base::SimDuration;
use winstorm_explore::{Diagnosis, TrialRunner};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{CauseRole, CriticalPath, Findings, RunResult};

/// Two partners and a client of both. Each test adds the faults and steps.
const PARTNERS: &str = "
title = 'partners'
duration = '2h'
subnet.lan = '10.1.0.0/24'
host.wa = { on = 'lan', boot = '0s', wins.partners = ['wb'] }
host.wb = { on = 'lan', boot = '0s', wins.partners = ['wa'] }
host.pc = { on = 'lan', boot = '5min', nbt.servers = ['wa', 'wb'] }
";

/// Three servers in a chain. A host at one end starts while the link is down.
const CHAIN: &str = "
title = 'chain'
duration = '8h'
subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
link.wan = { joins = ['a', 'b'], delay = '20ms' }
host.w1 = { on = 'a', boot = '0s', wins.partners = ['w2'] }
host.w2 = { on = 'b', boot = '0s', wins.partners = ['w1', 'w3'] }
host.w3 = { on = 'b', boot = '10min', wins.partners = ['w2'] }
host.sql = { on = 'a', boot = '130min', nbt.servers = ['w1'] }
host.pc = { on = 'b', boot = '20min', nbt.servers = ['w3'] }
";

/// More hosts start at once than their two slow servers can register in time.
const STORM: &str = "
title = 'storm'
duration = '1h'
subnet.lan = '10.1.0.0/24'
host.ns1 = { on = 'lan', cpu.registration = '400ms', wins.partners = ['ns2'] }
host.ns2 = { on = 'lan', cpu.registration = '400ms', wins.partners = ['ns1'] }
host.'pc-{1..60}' = { on = 'lan', nbt.servers = ['ns1', 'ns2'] }
workload.power.boot_storm = { hosts = 'pc-*', at = '10min', within = '40s' }
";

/// Runs `plan` with a limit of zero on each of `metrics` in place of its expectations.
pub(super) fn limited(plan: &Plan, metrics: &[&str]) -> (Arc<Plan>, RunResult) {
    let limit =
        |name| format!("{{ always = '{name}', metric = {{ name = '{name}', at_most = '0s' }} }}");
    let limits = Vec::from_iter(metrics.iter().map(limit)).join(", ");
    let plan = Arc::new(plan.with_overrides(&[format!("expect=[{limits}]")]).expect("it is valid"));
    let result = lab::run_default(&plan);
    (plan, result)
}

/// Investigates the failure of the expectation with this index.
pub(super) fn investigate(plan: &Arc<Plan>, result: &RunResult, index: usize) -> Findings {
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(plan, result, &result.expectations[index], &runner);
    diagnosis.expect("the expectation fails").causes().expect("the run repeats")
}

/// Returns how `path` differs from the worst value of `metric`, if it does.
pub(super) fn mismatch(path: &CriticalPath, result: &RunResult, metric: &str) -> Option<String> {
    let figure = result.metric(metric).expect("the metric has a value").max;
    // Metrics are kept in microseconds.
    let is_equal = (path.length().as_secs_f64() - figure).abs() < 2e-6;
    (!is_equal).then(|| format!("{metric} is {figure} s, but its waits take {}", path.length()))
}

/// Explains `metric`, and checks that its waits add up to it and all have a reason.
#[track_caller]
pub(super) fn explain(scenario: &str, metric: &str) -> Findings {
    let (plan, result) = limited(&lab::plan(scenario), &[metric]);
    let findings = investigate(&plan, &result, 0);
    let path = findings.critical_path.as_ref().expect("the figure has waits");
    assert_eq!(mismatch(path, &result, metric), None);
    assert_eq!(path.unexplained(), SimDuration::ZERO, "{path:#?}");
    findings
}

/// Returns the code and the whole seconds of each wait that takes at least one.
fn waits(findings: &Findings) -> Vec<(&'static str, u64)> {
    let mut waits = Vec::new();
    for wait in findings.critical_path.iter().flat_map(CriticalPath::waits) {
        if let Some(reason) = &wait.reason
            && wait.length.secs() > 0
        {
            waits.push((reason.code, wait.length.secs()));
        }
    }
    waits
}

pub(super) fn codes(findings: &Findings) -> Vec<&'static str> {
    findings.causes.iter().map(|cause| cause.code).collect()
}

/// Returns the label of the fault that began the outage.
fn trigger(findings: &Findings) -> Option<&str> {
    findings.causes.iter().find(|cause| cause.role == Some(CauseRole::Trigger))?.fault.as_deref()
}

#[test]
fn a_plain_failover_takes_the_tries_at_the_primary() {
    let rest = "
        step = [{ at = '61min', lookup = { on = 'pc', name = 'wb' } }]
        fault = [{ label = 'cut', at = '1h', lasts = '10min', power_cut = 'wa' }]";
    let findings = explain(&format!("{PARTNERS}{rest}"), "failover.time");
    assert_eq!(waits(&findings), [("nbt.server-timeout", 4)]);
    assert_eq!(codes(&findings), ["nbt.server-timeout", "host.power-cut"]);
    assert_eq!(findings.causes[0].role, Some(CauseRole::Delay(SimDuration::from_millis(4500))));
    assert_eq!(trigger(&findings), Some("cut"));
}

#[test]
fn the_fault_that_began_a_failover_is_told_from_the_one_that_made_it_last() {
    let rest = "
        step = [{ at = '31min', lookup = { on = 'pc', name = 'wb' } }]
        fault = [
            { label = 'first', at = '30min', power_cut = 'wa' },
            { label = 'second', at = '30min', lasts = '2min', power_cut = 'wb' },
        ]";
    let findings = explain(&format!("{PARTNERS}{rest}"), "failover.time");
    assert_eq!(waits(&findings), [("nbt.server-timeout", 4), ("nbt.no-response", 85)]);
    assert_eq!(findings.causes[0].fault.as_deref(), Some("second"));
    assert_eq!(trigger(&findings), Some("first"));
}

#[test]
fn a_fault_without_any_effect_begins_no_disagreement() {
    let rest = "
        step = [{ at = '6min', shut_down = 'wa' }, { at = '7min', boot = 'wa' }]
        fault = [{ label = 'slow', at = '370s', lasts = '20s', slow_disk = { on = 'wa', factor = 10 } }]";
    let findings = explain(&format!("{PARTNERS}{rest}"), "fault.slow.convergence_time");
    assert_eq!(trigger(&findings), None);
}

#[test]
fn a_failover_that_has_not_ended_is_a_lower_bound() {
    let rest = "
        step = [{ at = '61min', lookup = { on = 'pc', name = 'wb' } }]
        fault = [{ at = '1h', block = { to = 'w*', ports = [137] } }]";
    let findings = explain(&format!("{PARTNERS}{rest}"), "failover.time");
    assert_eq!(codes(&findings)[0], "network.filter");
    assert!(findings.critical_path.expect("it has waits").is_lower_bound);
}

#[test]
fn a_slow_answer_of_the_secondary_is_a_wait_of_its_own() {
    let rest = "
        step = [{ at = '61min', lookup = { on = 'pc', name = 'wb' } }]
        fault = [{ at = '1h', power_cut = 'wa' }]";
    let slow = PARTNERS.replace("host.wb = {", "host.wb = { cpu.query = '1200ms',");
    let findings = explain(&format!("{slow}{rest}"), "failover.time");
    assert_eq!(waits(&findings), [("nbt.server-timeout", 4), ("nbt.slow-answer", 1)]);
    assert_eq!(codes(&findings)[1], "nbt.slow-answer");
}

#[test]
fn a_failover_in_a_storm_is_due_to_the_queue_and_the_pauses_of_the_client() {
    let findings = explain(STORM, "failover.time");
    assert_eq!(waits(&findings)[0], ("wins.queue-delay", 4));
    assert_eq!(codes(&findings), ["nbt.retry-not-due", "wins.queue-delay"]);
}

#[test]
fn a_request_that_waits_in_a_queue_is_not_slow_to_arrive() {
    let slow = PARTNERS.replace("host.wa = {", "host.wa = { cpu.query = '1s',");
    let rest = "step = [{ at = '61min', lookup = { on = 'pc', name = 'wb' } }]";
    let (plan, result) = limited(&lab::plan(&format!("{slow}{rest}")), &["lookup.time"]);
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(&plan, &result, &result.expectations[0], &runner);
    let why = diagnosis.expect("the expectation fails").quick().why().expect("the run repeats");
    let events = Vec::from_iter(why.all.iter().map(|event| event.description.as_str())).join("\n");
    assert_contains(&events, &["in the queue of wa"]);
    assert!(!events.contains("to arrive"), "{events}");
}

#[test]
fn the_failover_of_a_client_does_not_explain_the_longer_one_of_a_cluster() {
    let rest = "
        host.n1 = { on = 'lan', profile = 'w2k3', boot = '0s', service.App = {} }
        host.n2 = { on = 'lan', profile = 'w2k3', boot = '2min', service.App = {} }
        cluster.c.nodes = ['n1', 'n2']
        cluster.c.networks.lan = 'all'
        cluster.c.quorum = 'q'
        cluster.c.disk.q.letter = 'Q'
        cluster.c.group.g.resource.app = { type = 'generic-service', service = 'App' }
        step = [{ at = '11min', lookup = { on = 'pc', name = 'wb' } }]
        fault = [{ at = '10min', power_cut = 'wa' }, { at = '12min', power_cut = 'n1' }]";
    // The second client waits for longer than the cluster.
    for (timeout, is_longest) in [("1500ms", false), ("40s", true)] {
        let client = format!("boot = '5min', nbt.server_timeout = '{timeout}'");
        let network = PARTNERS.replace("boot = '5min'", &client).replace("'2h'", "'15min'");
        let (plan, result) = limited(&lab::plan(&format!("{network}{rest}")), &["failover.time"]);
        let codes = codes(&investigate(&plan, &result, 0));
        assert!(!codes.is_empty());
        assert_eq!(codes.contains(&"nbt.server-timeout"), is_longest, "{codes:?}");
    }
}

#[test]
fn a_convergence_time_has_a_wait_for_each_hop() {
    let fault = "fault = [{ label = 'cut', at = '2h', lasts = '2h', link_down = 'wan' }]";
    let findings = explain(&format!("{CHAIN}{fault}"), "fault.cut.convergence_time");
    let kinds = Vec::from_iter(waits(&findings).into_iter().map(|(code, _)| code));
    assert_eq!(kinds, ["wins.pulls-suspended", "wins.pull-not-due"]);
    assert_eq!(codes(&findings)[0], "wins.pulls-suspended");
    assert_eq!(codes(&findings).last(), Some(&"network.link-down"));
    assert_eq!(trigger(&findings), Some("cut"));

    let total = explain(&format!("{CHAIN}{fault}"), "databases.total_divergence_time");
    assert!(waits(&total).iter().any(|&(code, _)| code == "wins.retry-not-due"));
}

#[test]
fn a_retry_that_outlasts_the_deadline_is_not_said_to_be_due_later() {
    // The cut ends the first pull at 00:31:30. Samba retries at once, which takes 20 s.
    let plan = Arc::new(lab::plan(
        "title = 'a slow retry'
        duration = '35min'
        subnet = { head = '10.1.0.0/16', branch = '10.2.0.0/24' }
        link.line = { joins = ['head', 'branch'], bandwidth = '64kbit/s', delay = '30ms' }
        host.h = { on = 'head', boot = '0s', profile = 'samba', wins.pull_from = ['b'] }
        host.b = { on = 'branch', boot = '0s', profile = 'samba', wins.pull_from = ['h'] }
        host.'pc-{1..1000}' = { on = 'head', boot = '00:05..00:10', nbt.servers = ['h'] }
        fault = [{ at = '00:30:35', lasts = '30s', link_down = 'line' }]
        expect = [{ goal = 'agree', databases_agree = true, after = '00:30', within = '95s' }]",
    ));
    let findings = investigate(&plan, &lab::run_default(&plan), 0);
    assert_eq!(waits(&findings).last(), Some(&("wins.pull-in-progress", 4)));
    assert_contains(&findings.causes[0].summary, &["after 35,040 bytes. It is retried at once."]);
}

#[test]
fn a_server_that_a_step_has_shut_down_is_not_blamed_on_a_fault() {
    let rest = "
        step = [{ at = '60min', shut_down = 'wb' }, { at = '80min', boot = 'wb' }]
        fault = [{ label = 'cut', at = '61min', lasts = '1min', power_cut = 'w*' }]";
    let findings = explain(&format!("{PARTNERS}{rest}"), "fault.cut.convergence_time");
    assert_eq!(codes(&findings)[0], "host.shut-down");
}

/// Returns the summaries of the causes that began the outage.
fn beginnings(findings: &Findings) -> String {
    let mut causes = findings.causes.clone();
    causes.retain(|cause| cause.role == Some(CauseRole::Trigger) || cause.is_also_trigger);
    Vec::from_iter(causes.into_iter().map(|cause| cause.summary)).join("\n")
}

#[test]
fn a_power_cut_does_not_begin_the_outage_of_a_service_that_was_stopped() {
    let rest = "
        step = [{ at = '60min', stop_wins = 'wb' }]
        fault = [{ label = 'cut', at = '61min', lasts = '1min', power_cut = 'wb' }]";
    let began = beginnings(&explain(&format!("{PARTNERS}{rest}"), "fault.cut.convergence_time"));
    assert!(began.contains("stop_wins") && !began.contains("lost power"), "{began}");
}

#[test]
fn a_step_that_ends_a_boot_keeps_the_server_off() {
    let rest = "
        step = [{ at = '61min 5s', shut_down = 'wb' }, { at = '80min', boot = 'wb' }]
        fault = [{ label = 'cut', at = '60min', lasts = '1min', power_cut = 'wb' }]";
    let findings = explain(&format!("{PARTNERS}{rest}"), "fault.cut.convergence_time");
    assert_contains(&findings.causes[0].summary, &["kept off by the step `shut_down"]);
    assert_eq!(trigger(&findings), Some("cut"));
}

#[test]
fn a_server_that_is_still_booting_has_the_fault_that_stopped_it() {
    let rest = "
        step = [{ at = '30min 10s', lookup = { on = 'pc', name = 'wb' } }]
        fault = [
            { label = 'first', at = '30min', lasts = '1s', power_cut = 'wa' },
            { label = 'later', at = '90min', lasts = '1s', power_cut = 'wa' },
        ]";
    assert_eq!(trigger(&explain(&format!("{PARTNERS}{rest}"), "failover.time")), Some("first"));
}

#[test]
fn a_missed_deadline_for_agreement_has_the_waits_so_far() {
    let rest = "
        fault = [{ at = '2h', lasts = '2h', link_down = 'wan' }]
        expect = [{ goal = 'agree', databases_agree = true, after = 'heal', within = '35min' }]";
    let plan = lab::plan(&format!("{CHAIN}{rest}"));
    let findings = investigate(&plan, &lab::run_default(&plan), 0);
    assert_eq!(waits(&findings).last().map(|&(code, _)| code), Some("wins.pulls-suspended"));
}

#[test]
fn an_agreement_that_does_not_last_is_a_wait() {
    let rest = "
        host.late = { on = 'lan', boot = '4220s', nbt.servers = ['wa'] }
        fault = [{ label = 'nap', at = '65min', lasts = '5min', pause = 'wb' }]";
    let often = PARTNERS.replace("wins.partners", "wins.pull_interval = '2min', wins.partners");
    let findings = explain(&format!("{often}{rest}"), "databases.total_divergence_time");
    assert!(waits(&findings).contains(&("wins.brief-agreement", 50)), "{:?}", waits(&findings));
}

#[test]
fn a_registration_that_was_wiped_is_not_hidden_by_the_old_replica() {
    let plan = lab::plan(
        "title = 'a host moves, and its new server is reinstalled before the next pull'
        duration = '32min'
        subnet = { hq = '10.1.0.0/24', branch = '10.2.0.0/24' }
        router.r = { on = ['hq', 'branch'], dhcp_relay = ['dhcp'] }
        host.wa = { on = 'hq', wins = { partners = ['wb'], commit = 'strict' } }
        host.wb = { on = 'branch', wins = { partners = ['wa'], commit = 'strict' } }
        host.dhcp.on = 'hq'
        host.dhcp.dhcp_server.node_type = 'H'
        host.dhcp.dhcp_server.scopes = [
            { subnet = 'hq', range = '10.1.0.100..10.1.0.110', wins = ['wa', 'wb'] },
            { subnet = 'branch', range = '10.2.0.100..10.2.0.110', wins = ['wb', 'wa'] },
        ]
        host.pc = { on = 'branch', dhcp = true }
        host.laptop = { on = 'hq', profile = 'w2k', dhcp = true }
        step = [
            { at = '2min', roam = { on = 'laptop', to = 'branch' } },
            { at = '28min', lookup = { on = 'pc', name = 'laptop' } },
        ]
        fault = [{ at = '3min', lasts = '2min', wipe = 'wb' }]
        expect = [{ always = 'found', from = '26min', lookup_success.at_least = '100%' }]",
    );
    let findings = investigate(&plan, &lab::run_default(&plan), 0);
    assert_eq!(codes(&findings), ["wins.database-lost"]);
    assert_contains(&findings.causes[0].summary, &["wb has pulled another one", "owned by wa"]);
}

/// Explains each failover time and convergence time of a generated scenario.
fn paths_of(number: u64) -> Vec<(String, CriticalPath)> {
    let scenario = Scenario::generate(number);
    let plan = lab::plan(&scenario.text(""));
    let plain = lab::run_default(&plan);
    let mut names = Vec::new();
    for metric in &plain.metrics {
        let ends = ["failover.time", "failover_time", "convergence_time", "total_divergence_time"];
        if metric.max > 0.0 && ends.iter().any(|end| metric.name.ends_with(end)) {
            names.push(metric.name.as_str());
        }
    }
    let (plan, result) = limited(&plan, &names);
    let mut paths = Vec::new();
    for (index, name) in names.into_iter().enumerate() {
        let findings = investigate(&plan, &result, index);
        let is_of_client = findings.causes.iter().any(|cause| cause.code.starts_with("nbt."));
        let may_be_of_cluster = scenario.shape.quorum.is_some() && name.contains("failover");
        match findings.critical_path {
            Some(path) => {
                assert_eq!(mismatch(&path, &result, name), None);
                paths.push((name.to_string(), path));
            }
            None => assert!(may_be_of_cluster && !is_of_client, "{name} has no waits"),
        }
    }
    paths
}

#[test]
#[ignore = "needs many runs"]
fn the_waits_of_generated_scenarios_add_up_and_have_reasons() {
    let mut problems = Vec::new();
    let results = for_each_scenario(winstorm_test_size::sized(1000, 31), paths_of, &mut problems);
    assert_eq!(problems, []);
    for kind in ["failover", "vergence"] {
        let (mut count, mut total, mut unexplained) = (0, SimDuration::ZERO, SimDuration::ZERO);
        for (number, paths) in &results {
            for (name, path) in paths.iter().filter(|(name, _)| name.contains(kind)) {
                count += 1;
                total += path.length();
                unexplained += path.unexplained();
                if path.unexplained() * 20 > path.length() {
                    println!("scenario {number}: {} of {name} has no reason", path.unexplained());
                }
            }
        }
        println!("{count} figures of *{kind}*: {unexplained} of {total} has no reason");
        assert!(unexplained * 20 <= total);
    }
}
