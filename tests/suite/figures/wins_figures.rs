//! Checks that the figures and invariants of WINS say what a client would experience.

use crate::lab::{errors_of, figure, run, run_default, try_load};
use crate::support::assert_contains;
use crate::support::summary_of;
use winstorm_scenario::metrics::Verdict::{self, Fail, Pass};
use winstorm_scenario::metrics::{Excuse, Metric, RunResult};

const STORM: &str = include_str!("../data/wins_figures/storm.toml");
const SWAPPED_RECORDS: &str = include_str!("../data/wins_figures/swapped-records.toml");
const WITHOUT_BURST: &str = "host.wins.wins.burst_handling=false";
const FOUND: &str = "client.time_until_found";
const DAY: f64 = 86_400.0;

/// Two partners that pull every ten minutes, and a client of both.
const PAIR: &str = "title = 'pair'
duration = '3h'
subnet.lan = '10.1.0.0/24'
host.wa = { on = 'lan', boot = '0s', wins = { partners = ['wb'], pull_interval = '10min' } }
host.wb = { on = 'lan', boot = '0s', wins = { partners = ['wa'], pull_interval = '10min' } }
host.pc = { on = 'lan', boot = '61min', nbt.servers = ['wa', 'wb'] }
";

const LOOKUPS: &str = "workload.w.lookups = { hosts = 'pc', names = ['wb'], every = '1min', \
distribution = 'fixed', cache = false, from = '70min' }
";

fn run_with(text: &str, overrides: &[&str]) -> RunResult {
    run_default(&try_load(text, overrides).expect("the scenario is valid"))
}

fn find<'a>(result: &'a RunResult, name: &str) -> Option<&'a Metric> {
    result.metrics.iter().find(|metric| metric.name == name)
}

fn metric<'a>(result: &'a RunResult, name: &str) -> &'a Metric {
    find(result, name).unwrap_or_else(|| panic!("{name} is absent"))
}

fn verdicts(result: &RunResult) -> Vec<Verdict> {
    result.expectations.iter().map(|expectation| expectation.verdict).collect()
}

#[track_caller]
fn assert_near(value: f64, expected: f64, tolerance: f64) {
    assert!((value - expected).abs() <= tolerance, "{value} is not near {expected}");
}

#[test]
fn a_failover_takes_three_timeouts_however_rarely_clients_ask() {
    let result = run(include_str!("../data/wins_figures/three-sites.toml"));
    let failover = metric(&result, "failover.time");
    assert_near(failover.min, 4.5, 0.1);
    assert_near(failover.max, 4.5, 0.1);
    assert!(!failover.is_lower_bound);
    assert!(figure(&result, "fault.outage.detection_time") > 600.0);
}

#[test]
fn queries_registrations_and_refreshes_each_fail_over_once() {
    let refreshing = PAIR.replace("pull_interval", "renewal_interval = '1h', pull_interval");
    for (network, at) in
        [(PAIR.to_string() + LOOKUPS, "80min"), (PAIR.into(), "50min"), (refreshing, "80min")]
    {
        let result = run(&format!("{network}fault = [{{ at = '{at}', power_cut = 'wa' }}]"));
        let failover = metric(&result, "failover.time");
        assert_eq!((failover.n, failover.is_lower_bound), (1, false), "{network}");
        assert_near(failover.max, 4.5, 0.1);
    }
}

#[test]
fn a_client_that_no_other_server_answers_completes_no_failover() {
    let with_faults = |faults: &str| run(&format!("{PAIR}{LOOKUPS}fault = [{faults}]"));
    let both_stay_down = with_faults("{ at = '2h', power_cut = ['wa', 'wb'] }");
    assert!(metric(&both_stay_down, "failover.time").is_lower_bound);
    let first_returns = with_faults(
        "{ at = '2h', lasts = '10min', power_cut = 'wa' }, { at = '2h', power_cut = 'wb' }",
    );
    assert!(metric(&first_returns, "failover.time").is_lower_bound);
    assert_near(figure(&first_returns, "failover.time"), 600.0, 30.0);
    let second_returns = with_faults(
        "{ at = '2h', power_cut = 'wa' }, { at = '2h', lasts = '10min', power_cut = 'wb' }",
    );
    // wb serves again after 630 s, and the client first asks within a minute of the fault.
    assert_near(figure(&second_returns, "failover.time"), 600.0, 30.0);
}

#[test]
fn an_acknowledgment_in_burst_mode_does_not_let_a_host_be_found() {
    let slow = ["host.wins.wins.burst_stores_later=false", "host.wins.cpu.refresh=40ms"];
    let result = run_with(STORM, &slow);
    assert_eq!(verdicts(&result), [Fail]);
    assert!(figure(&result, "client.register_time") < 5.0);
    let found = metric(&result, FOUND);
    assert!(found.is_lower_bound && found.max > 2900.0, "{found:?}");
    assert_contains(&summary_of(&result, 200), &["Time until a host can be found"]);
}

#[test]
fn a_stored_record_counts_although_its_acknowledgment_comes_too_late() {
    let result = run_with(STORM, &[WITHOUT_BURST]);
    assert!(figure(&result, "client.register_time") > 1200.0);
    let found = metric(&result, FOUND);
    assert!(!found.is_lower_bound && found.max < 120.0, "{found:?}");
}

#[test]
fn a_queue_that_outlasts_the_timeout_of_the_clients_gets_a_warning() {
    let warning = "wins: overloaded; the queue delayed answers by up to about 1 min 12 s";
    assert_contains(&summary_of(&run_with(STORM, &[WITHOUT_BURST]), 200), &[warning]);
    let fast = run_with(STORM, &[WITHOUT_BURST, "host.wins.cpu.registration=1ms"]);
    assert!(!summary_of(&fast, 200).contains("overloaded"));
}

#[test]
fn a_host_whose_record_has_survived_is_found_at_once() {
    let result = run(&format!("{PAIR}fault = [{{ at = '2h', lasts = '1min', crash = 'pc' }}]"));
    assert_eq!(metric(&result, FOUND).min, 0.0);
    assert!(metric(&run(PAIR), FOUND).min > 0.0);
}

#[test]
fn a_host_is_registered_only_while_one_of_its_servers_has_its_records() {
    let expect = "expect = [{ always = 'pc', from = '65min', registered = { hosts = 'pc' } }]";
    // wb pulls the records at 01:10.
    for (at, verdict) in [("66min", Fail), ("80min", Pass)] {
        let result = run(&format!("{PAIR}{expect}\nfault = [{{ at = '{at}', wipe = 'wa' }}]"));
        assert_eq!(verdicts(&result), [verdict], "{at}");
    }
}

#[test]
fn servers_that_swap_their_records_have_not_converged() {
    let result = run_with(SWAPPED_RECORDS, &["duration=40d"]);
    let convergence = metric(&result, "fault.link-down-wan.convergence_time");
    assert!(!convergence.is_lower_bound);
    assert_near(convergence.max / DAY, 27.0, 1.0);
    assert_near(figure(&result, "databases.total_divergence_time"), convergence.max, 3600.0);
    let mut agreements =
        result.timeline.notable.iter().filter(|line| line.what.contains("agree again"));
    assert!(agreements.all(|line| line.at.as_secs_f64() > 26.0 * DAY));
    assert!(result.timeline.notable.is_sorted_by_key(|line| line.at));
}

#[test]
fn a_server_that_no_client_reaches_has_not_converged() {
    let divergence = |text: &str| figure(&run(text), "databases.total_divergence_time");
    let fault = "fault = [{ at = '90min', lasts = '20min', loss = { on = 'wb', odds = '100%' } }]";
    assert_near(divergence(&format!("{PAIR}{fault}")) - divergence(PAIR), 1200.0, 0.1);
}

#[test]
fn an_agreement_of_less_than_a_minute_meets_no_goal() {
    // The pull at 01:10:30 brings the names of pc, and then a new host registers its own.
    for (boot, verdict) in [("70min 20s", Fail), ("72min", Pass)] {
        let result = run(&format!(
            "{PAIR}host.late = {{ on = 'lan', boot = '{boot}', nbt.servers = ['wa'] }}
            fault = [{{ label = 'cut', at = '61min', lasts = '1min', partition = ['wa', 'wb'] }}]
            expect = [{{ goal = 'agree', after = '62min', within = '10min', databases_agree = true }}]"
        ));
        assert_eq!(verdicts(&result), [verdict], "{boot}");
        // The new host's names are no part of the convergence time.
        assert_near(figure(&result, "fault.cut.convergence_time") / 60.0, 8.5, 0.2);
    }
}

#[test]
fn a_released_name_is_no_divergence_whatever_the_partners_have_of_it() {
    let expect = "expect = [{ always = 'agree', from = '100min', databases_agree = true }]";
    for changes in [
        "step = [{ at = '75min', shut_down = 'pc' }]",
        // The name is released before the partner has pulled it.
        "step = [{ at = '65min', shut_down = 'pc' }]",
        // The partner loses its replica, and cannot pull a released record.
        "step = [{ at = '75min', shut_down = 'pc' }]
        fault = [{ at = '80min', lasts = '1min', wipe = 'wb' }]",
    ] {
        assert_eq!(verdicts(&run(&format!("{PAIR}{expect}\n{changes}"))), [Pass], "{changes}");
    }
}

#[test]
fn a_removed_metric_does_not_stand_for_one_that_measures_something_else() {
    for old in ["databases.agree_since", "databases.divergence_time", "name.unresolved_time"] {
        let expect =
            format!("expect = [{{ always = 'x', metric = {{ name = '{old}', at_most = '1h' }} }}]");
        assert_contains(&errors_of(&(PAIR.to_string() + &expect)), &["unknown metric"]);
    }
}

#[test]
fn delays_that_no_server_can_avoid_raise_no_alarm() {
    for text in [
        include_str!("../data/wins_figures/reboot-during-pause.toml"),
        include_str!("../data/wins_figures/paused-while-booting.toml"),
        include_str!("../data/wins_figures/slow-disk-at-start.toml"),
    ] {
        assert_eq!(verdicts(&run(text)), [Pass], "{text}");
    }
}

#[test]
fn harm_that_follows_from_a_documented_rule_is_labelled() {
    for (text, rule) in [
        (include_str!("../data/wins_figures/controller-dropped.toml"), "scavenge/special-group"),
        (include_str!("../data/wins_figures/own-name-refused.toml"), "challenge/frozen-record"),
    ] {
        let result = run(text);
        let violation = result.expectations[0].violation.as_ref().expect("the run fails");
        assert_eq!(violation.excuse, Some(Excuse::Rule(rule)));
        assert_contains(&result.expectations[0].detail, &[rule]);
    }
}

#[test]
fn a_documented_rule_excuses_no_other_failure_of_the_same_name() {
    let dropped = include_str!("../data/wins_figures/controller-dropped.toml");
    for (from, to) in [
        ("step = [", "step = [{ at = '58d', shut_down = 'wins-a' },"),
        (r#"["pdc", "bdc"]"#, "['wins-a']"),
        (r#"["pdc", "bdc"]"#, "['bdc'], static = true"),
    ] {
        let result = run(&dropped.replace(from, to));
        let violation = result.expectations[0].violation.as_ref().expect("the run fails");
        assert_eq!(violation.excuse, None, "{to}");
    }
}
