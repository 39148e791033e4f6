//! Examples of the rules that all metrics and conditions follow (see `docs/guide/results.md`).

use crate::lab::{blamed, charge};
use crate::lab::{figure, file_plan, run, run_default, verdict};
use crate::support::assert_contains;
use crate::support::summary_of;
use std::sync::Arc;
use winstorm_scenario::metrics::HarmKind;
use winstorm_scenario::metrics::Verdict::{Fail, Inconclusive, Pass};
use winstorm_scenario::metrics::{RunResult, Verdict};

const CLUSTER: &str = "title = 'cluster'
duration = '20min'
subnet = { a = '10.1.0.0/24', heart = '10.9.0.0/24' }
host.'node-{1..2}' = { on = 'a', also_on = 'heart', profile = 'w2k3', service.Sql = {} }
host.pc.on = 'a'
cluster.c = { nodes = ['node-1', 'node-2'], networks = { a = 'all', heart = 'internal' }, \
quorum = 'q', disk = { q.letter = 'Q', data.letter = 'F' }, group.db.clients = 'pc', group.db.resource = { \
data.type = 'physical-disk', sql = { type = 'generic-service', service = 'Sql', \
depends_on = 'data', checkpoints = ['SOFTWARE\\Sql'] } } }
";

const PAIR: &str = "title = 'pair'
duration = '3h'
subnet.a = '10.1.0.0/24'
host.wa = { on = 'a', boot = '00:00', wins = { partners = ['wb'], pull_interval = '10min' } }
host.wb = { on = 'a', boot = '00:00', wins = { partners = ['wa'], pull_interval = '10min' } }
host.pc = { on = 'a', boot = '61min', nbt.servers = ['wa', 'wb'] }
";

const SITES: &str = "title = 'sites'
duration = '2h'
subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
router.r.on = ['a', 'b']
host.wins = { on = 'a', wins = true }
host.files = { on = 'a', nbt.servers = ['wins'] }
host.idle.on = 'a'
host.pc = { on = 'b', nbt = { servers = ['wins'], node_type = 'P' } }
workload.w.lookups = { hosts = 'pc', names = ['files'], every = '1min', distribution = 'fixed', \
cache = false, from = '2min' }
";

/// Runs `base` with the given faults and one expectation, which is called `it`.
fn check(base: &str, faults: &str, condition: &str) -> (Verdict, RunResult) {
    let result =
        run(&format!("{base}fault = [{faults}]\nexpect = [{{ always = 'it', {condition} }}]"));
    (verdict(&result, "it"), result)
}

fn with_faults(base: &str, faults: &str) -> RunResult {
    run(&format!("{base}fault = [{faults}]"))
}

fn is_lower_bound(result: &RunResult, name: &str) -> bool {
    result
        .metrics
        .iter()
        .find(|metric| metric.name == name)
        .expect("the metric is present")
        .is_lower_bound
}

#[test]
fn a_group_is_offline_while_its_owner_is_paused_or_unreachable() {
    let downtime = |action: &str| {
        let fault = format!("{{ at = '10min', lasts = '40s', {action} }}");
        let (verdict, result) =
            check(CLUSTER, &fault, "downtime = { group = 'db', at_most = '5s' }");
        assert_eq!(verdict, Fail, "{action}");
        assert_eq!(check(CLUSTER, &fault, "from = '5min', group_online = 'db'").0, Fail);
        figure(&result, "cluster.db.downtime")
    };
    assert!((downtime("pause = 'owner-of db'") - downtime("crash = 'owner-of db'")).abs() < 3.0);
    assert_eq!(downtime("partition = ['node-*', 'pc']").round(), 40.0);
}

#[test]
fn a_pause_shows_at_once_in_conditions_and_lanes() {
    let fault = "{ at = '10min', lasts = '1s', pause = 'node-*' }";
    for condition in
        ["nodes_up.at_least = 1", "service_runs = { on = 'owner-of db', service = 'Sql' }"]
    {
        assert_eq!(check(CLUSTER, fault, &format!("from = '5min', {condition}")).0, Fail);
    }
    let plan = crate::lab::plan(&format!("{CLUSTER}fault = [{fault}]"));
    let options = winstorm_explore::RunOptions { lanes: true, ..Default::default() };
    let result = crate::lab::run_plan(&plan, options);
    let lane = result.charts.lanes.iter().find(|lane| lane.name == "group \"db\"").expect("a lane");
    assert!(lane.spans.iter().any(|span| span.2.to_string().starts_with("paused, on")), "{lane:?}");
}

#[test]
fn an_open_outage_within_its_limit_is_inconclusive() {
    let fault = "{ at = '1198s', crash = 'owner-of db' }";
    let metric = "metric = { name = 'cluster.db.downtime', at_most = '1min' }";
    for condition in ["downtime = { group = 'db', at_most = '1min' }", metric] {
        let (verdict, result) = check(CLUSTER, fault, condition);
        assert_eq!(verdict, Inconclusive, "{condition}");
        assert!(is_lower_bound(&result, "cluster.detection_time"));
    }
}

#[test]
fn replication_lag_counts_to_the_end_whichever_server_stays_down() {
    let limit = "metric = { name = 'replication.lag', at_most = '15min' }";
    for fault in [
        "at = '50min', power_cut = 'wb'",
        "at = '50min', pause = 'wb'",
        "at = '62min', crash = 'wa'",
    ] {
        let (verdict, result) = check(PAIR, &format!("{{ label = 'out', {fault} }}"), limit);
        assert_eq!(verdict, Fail, "{fault}");
        for name in
            ["replication.lag", "fault.out.convergence_time", "databases.total_divergence_time"]
        {
            assert!(figure(&result, name) > 7000.0 && is_lower_bound(&result, name), "{name}");
        }
        assert_contains(
            &summary_of(&result, 200),
            &["at least 1 h 5", "Convergence time (out): at least", " because w"],
        );
        assert_contains(&winstorm_report::json(&result, None), &["\"is_lower_bound\":true"]);
    }
}

#[test]
fn a_fresh_record_at_the_end_does_not_spoil_the_verdict() {
    let late = format!("{PAIR}host.late = {{ on = 'a', boot = '178min', nbt.servers = ['wa'] }}\n");
    assert_eq!(
        check(&late, "", "metric = { name = 'replication.lag', at_most = '15min' }").0,
        Pass
    );
}

#[test]
fn databases_that_never_converge_have_a_lower_bound() {
    let fault = "{ label = 'cut', at = '50min', lasts = '30min', partition = ['wa', 'wb'] }";
    let limit = "metric = { name = 'fault.cut.convergence_time', at_most = '3h' }";
    let (verdict, result) = check(&PAIR.replace("10min", "5h"), fault, limit);
    assert_eq!((verdict, figure(&result, "fault.cut.convergence_time")), (Inconclusive, 6000.0));
}

#[test]
fn a_failure_that_no_client_detects_has_a_lower_bound() {
    let result = with_faults(SITES, "{ label = 'out', at = '1h', crash = 'wins' }");
    for name in ["fault.out.detection_time", "loss.unresolved_time"] {
        assert!(is_lower_bound(&result, name), "{name}");
    }
}

#[test]
fn a_fault_is_not_charged_with_the_damage_of_another() {
    let real = "{ label = 'real', at = '40min', lasts = '20min', power_cut = 'wins' }";
    for other in [
        "at = '10min', lasts = '1min', crash = 'idle'",
        "at = '10min', crash = 'idle'",
        "at = '10min', delay = { on = 'b', by = '1ms' }",
    ] {
        let result = blamed(&format!("{SITES}fault = [{real}, {{ label = 'other', {other} }}]"));
        let failed = figure(&result, "lookup.failed");
        assert!(failed >= 20.0 && failed_by(&result, "real") == failed, "{other}");
        assert_eq!(failed_by(&result, "other"), 0.0, "{other}");
    }
}

#[test]
fn a_fault_is_not_charged_after_recovery_or_for_a_misconfiguration() {
    let fault = "{ label = 'cut', at = '10min', lasts = '5min', partition = ['a', 'b'] }";
    let stopped = format!("{SITES}step = [{{ at = '30min', stop_wins = 'wins' }}]\n");
    assert!(failed_by(&blamed(&format!("{stopped}fault = [{fault}]")), "cut") <= 6.0);
    let unregistered = SITES.replace("nbt.servers = ['wins']", "nbt.servers = []");
    assert_eq!(failed_by(&blamed(&format!("{unregistered}fault = [{fault}]")), "cut"), 0.0);
}

#[test]
fn overlapping_faults_share_only_the_harm_for_which_either_suffices() {
    let result = blamed(&format!(
        "{SITES}fault = [{{ label = 'cut', at = '10min', lasts = '20min', partition = ['a', 'b'] }},
         {{ label = 'out', at = '20min', lasts = '20min', crash = 'wins' }}]"
    ));
    assert!((19.0..=21.0).contains(&failed_by(&result, "cut")));
    assert_contains(&summary_of(&result, 200), &["less only if"]);
}

fn failed_by(result: &RunResult, fault: &str) -> f64 {
    charge(result, fault, HarmKind::FailedLookups)
}

#[test]
fn static_addresses_are_correct_unless_a_host_owns_the_name() {
    let plan = Arc::new(file_plan("scenarios/wins/static-mappings.toml", &[]));
    assert_eq!(figure(&run_default(&plan), "lookup.success"), 100.0);
    let mapping = "wins.statics = [{ name = 'FILES', addresses = ['10.1.0.99'] }]";
    let result =
        with_faults(&SITES.replace("wins = true", mapping), "{ at = '1h', crash = 'files' }");
    assert_eq!(figure(&result, "lookup.wrong"), figure(&result, "lookup.count"));
}

#[test]
fn a_name_that_no_server_accepted_is_not_registered() {
    let off = SITES.replace("wins = true", "wins = true, boot = 'off'");
    let (verdict, result) = check(&off, "", "from = '5min', registered.hosts = 'files'");
    assert_eq!((verdict, figure(&result, "loss.lost_registrations")), (Fail, 1.0));
    assert_contains(&result.expectations[0].detail, &["by broadcast only"]);
}

#[test]
fn a_condition_with_nothing_to_check_does_not_pass() {
    for (base, fault, condition) in [
        (CLUSTER, "disk_failed = 'data'", "lost_changes.at_most = 0"),
        (CLUSTER, "disk_failed = 'q'", "no_violation = true"),
        (CLUSTER, "disk_failed = 'q'", "one_owner = true"),
        (SITES, "crash = 'wins'", "from = '5min', server_lacks = { server = 'wins', name = 'pc' }"),
    ] {
        let fault = format!("{{ at = '{}s', {fault} }}", if base == SITES { 60 } else { 0 });
        assert_eq!(check(base, &fault, condition).0, Inconclusive, "{condition}");
    }
}

#[test]
fn browse_lists_are_incomplete_while_a_subnet_has_no_addresses() {
    let base = "title = 'no leases'
duration = '40min'
subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
router.r.on = ['a', 'b']
host.near = { on = 'a', browser = true }
host.dhcp = { on = 'b', boot = 'off', \
dhcp_server.scopes = [{ subnet = 'b', range = '10.2.0.100..10.2.0.150' }] }
host.far = { on = 'b', profile = 'nt40', dhcp = true, browser = true }
";
    assert_eq!(check(base, "", "from = '30min', browse_lists_complete = true").0, Fail);
    assert_eq!(check(base, "", "from = '30min', browse_lists_complete.subnet = 'a'").0, Pass);
}
