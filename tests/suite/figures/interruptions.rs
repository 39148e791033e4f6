//! When clusters, browsers and DHCP count as interrupted, and which fault is charged with it.

use crate::lab::{blamed, figure, verdict};
use winstorm_scenario::metrics::Verdict::{Fail, Pass};
use winstorm_scenario::metrics::{FaultSpan, RunResult};

const CLUSTER: &str = "title = 'cluster'
duration = '25min'
subnet = { a = '10.1.0.0/24', heart = '10.9.0.0/24' }
host.'node-{1..2}' = { on = 'a', also_on = 'heart', profile = 'w2k3', service.Sql = {} }
host.pc = { on = 'a', browser = true }
host.spare = { on = 'a', boot = 'off' }
cluster.c = { nodes = ['node-1', 'node-2'], networks = { a = 'all', heart = 'internal' }, \
quorum = 'q', disk.q.letter = 'Q', group.db.clients = 'pc', \
group.db.resource.sql = { type = 'generic-service', service = 'Sql' } }
";

const OFFICE: &str = "title = 'office'
duration = '1h'
subnet.a = '10.1.0.0/24'
host.dhcp = { on = 'a', dhcp_server = { lease = '10min', \
scopes = [{ subnet = 'a', range = '10.1.0.100..10.1.0.200' }] } }
host.m = { on = 'a', profile = 'w2k3', browser = true }
host.'pc-{1..2}' = { on = 'a', profile = 'xp', dhcp = true, boot = '1min', browser = true }
";

const DB: &str = "Group \"db\"";

fn with(base: &str, faults: &str, rest: &str) -> RunResult {
    blamed(&format!("{base}fault = [{faults}]\n{rest}"))
}

fn expect(condition: &str) -> String {
    format!("expect = [{{ always = 'it', {condition} }}]\n")
}

/// Returns, for each fault, the whole minutes of the interruptions whose title starts with `title`.
fn minutes(result: &RunResult, title: &str) -> Vec<u64> {
    let of = |fault: &FaultSpan| {
        let all = result.account.charged_to(&fault.name).filter(|own| own.title.starts_with(title));
        all.map(|incident| incident.amount.value()).sum::<u64>() / 60_000_000_000
    };
    result.faults.iter().map(of).collect()
}

#[test]
fn an_outage_before_the_first_start_is_downtime() {
    let limit = expect("downtime = { group = 'db', at_most = '5s' }");
    for fault in [
        "at = '10s', lasts = '20min', crash = 'node-*'",
        "at = '10s', crash = 'node-*'",
        "at = '40s', lasts = '20min', pause = 'node-*'",
        "at = '10s', lasts = '20min', disk_failed = 'q'",
    ] {
        let result = with(CLUSTER, &format!("{{ {fault} }}"), &limit);
        assert_eq!(verdict(&result, "it"), Fail, "{fault}");
        assert!(minutes(&result, DB)[0] >= 15, "{fault}");
    }
    assert_eq!(verdict(&with(CLUSTER, "{ at = '10s', crash = 'node-1' }", &limit), "it"), Pass);
}

#[test]
fn downtime_begins_when_a_service_crashes() {
    let fault = "{ at = '10min', service_crash = { on = 'owner-of db', service = 'Sql' } }";
    let result = with(CLUSTER, fault, "");
    let mut charged = result.account.charged_to(&result.faults[0].name);
    let db = charged.find(|incident| incident.title.starts_with(DB)).expect("a group");
    assert_eq!(db.period.0.as_secs_f64(), 600.0);
}

#[test]
fn unrelated_and_mild_faults_are_not_charged() {
    for other in ["pause = 'pc'", "delay = { on = 'a', by = '1ms' }"] {
        let faults = format!(
            "{{ at = '10min', lasts = '10min', crash = 'node-*' }},
             {{ at = '10min', lasts = '1min', {other} }}"
        );
        let result = with(CLUSTER, &faults, "");
        assert_eq!(minutes(&result, DB), [10, 0], "{other}");
    }
    let faults = "{ at = '5min', loss = { on = 'm', odds = '1%' } },
        { at = '20min', lasts = '20min', crash = 'dhcp' }";
    let result = with(OFFICE, faults, "");
    assert!(matches!(minutes(&result, "Host without")[..], [0, 10..=60]));
    assert_eq!(minutes(&result, "No master"), [0, 0]);
}

#[test]
fn a_fault_is_charged_if_a_step_would_be_harmless_without_it() {
    let step = "step = [{ at = '15min', stop_cluster_service = 'node-2' }]";
    let result = with(CLUSTER, "{ at = '0s', crash = 'node-1' }", step);
    assert!(figure(&result, "cluster.db.downtime") > 500.0);
    assert!(minutes(&result, DB)[0] >= 9);
    let both = step.replace("node-2", "node-*");
    assert_eq!(minutes(&with(CLUSTER, "{ at = '0s', crash = 'node-1' }", &both), DB), [0]);
}

#[test]
fn a_fault_with_a_small_part_in_an_outage_is_not_needed() {
    let faults = "{ at = '5min', lasts = '1min', crash = 'node-*' },
        { at = '6min 20s', lasts = '10min', power_cut = 'node-*' }";
    assert_eq!(minutes(&with(CLUSTER, faults, ""), DB), [0, 12]);
}

#[test]
fn a_partition_from_the_client_is_charged_with_the_downtime() {
    let fault = "{ at = '10min', lasts = '10min', partition = ['pc', 'node-*'] }";
    let online = expect("from = '5min', group_online = 'db'");
    let result = with(CLUSTER, fault, &online);
    assert_eq!((minutes(&result, DB), verdict(&result, "it")), (vec![10], Fail));
}

#[test]
fn a_hung_or_paused_node_does_not_satisfy_conditions() {
    let hang = "step = [{ at = '10min', hang_cluster_service = 'node-*' }]\n";
    for condition in
        ["nodes_up.at_least = 1", "service_runs = { on = 'node-1', service = 'ClusSvc' }"]
    {
        let rest = hang.to_string() + &expect(&format!("from = '5min', {condition}"));
        assert_eq!(verdict(&with(CLUSTER, "", &rest), "it"), Fail, "{condition}");
    }
    for node in ["node-1", "node-2"] {
        let owns = format!("from = '11min', group_owner = {{ group = 'db', node = '{node}' }}");
        let result = with(CLUSTER, "{ at = '10min', pause = 'node-*' }", &expect(&owns));
        assert_eq!(verdict(&result, "it"), Fail);
    }
}

#[test]
fn an_isolated_master_browser_counts_like_a_paused_one() {
    let role = expect("from = '10min', browser_role = { hosts = 'm', role = 'master' }");
    for action in ["pause = 'm'", "loss = { on = 'm', odds = '100%' }"] {
        let result = with(OFFICE, &format!("{{ at = '30min', {action} }}"), &role);
        assert_eq!(verdict(&result, "it"), Fail, "{action}");
        assert!(minutes(&result, "No master")[0] > 0, "{action}");
        assert_eq!(minutes(&result, "Several"), [0], "{action}");
    }
}

#[test]
fn a_paused_browser_serves_no_list() {
    let base = OFFICE.replace("'1min', browser = true", "'1min', browser = false");
    let complete = expect("from = '20min', browse_lists_complete = true");
    assert_eq!(verdict(&with(&base, "", &complete), "it"), Pass);
    let fault = "{ at = '30min', lasts = '1min', pause = 'm' }";
    assert_eq!(verdict(&with(&base, fault, &complete), "it"), Fail);
}

#[test]
fn a_new_backup_browser_serves_no_list_before_its_first_fetch() {
    let base = "title = 'no DHCP server'
duration = '30min'
subnet.a = '10.1.0.0/24'
host.dhcp = { on = 'a', boot = 'off', \
dhcp_server.scopes = [{ subnet = 'a', range = '10.1.0.100..10.1.0.150' }] }
host.'pc-{1..2}' = { on = 'a', profile = 'xp', dhcp = true, browser = true }
";
    let result = with(base, "", &expect("from = '10min', browse_lists_complete = true"));
    assert_eq!(verdict(&result, "it"), Pass);
}
