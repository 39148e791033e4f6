//! Tests the headline figures, and their explanations, where faults combine or outlast the run.
//! `tests/suite/clients` confirms the same figures on generated scenarios.

use crate::lab::{self, figure};
use crate::lab::{blamed, charge};
use crate::support::assert_contains;
use crate::support::files::{arg, temp_file};
use crate::support::program::expect_code;
use serde_json::Value;
use winstorm_scenario::metrics::HarmKind;
use winstorm_scenario::metrics::{Metric, RunResult, Verdict};

/// Two nodes, of which `node` owns the group. The hosts are named like words in messages.
const CLUSTER: &str = r"
title = 'a cluster'
duration = '40min'
subnet = { lan = '10.1.0.0/24', campus = '10.2.0.0/24', back = '10.9.0.0/24' }
router.core.on = ['lan', 'campus']
host.node = { on = ['lan', 'back'], profile = 'w2k3', boot = '0s', service.App = {} }
host.key = { on = ['lan', 'back'], profile = 'w2k3', boot = '2min', service.App = {} }
cluster.mars.nodes = ['node', 'key']
cluster.mars.networks = { lan = 'all', back = 'all' }
cluster.mars.quorum = 'q'
cluster.mars.disk.q.letter = 'Q'
cluster.mars.group.work.resource.app.type = 'generic-service'
cluster.mars.group.work.resource.app.service = 'App'
cluster.mars.group.work.resource.app.checkpoints = ['Software\App']
";

/// Two WINS servers and a client of both.
const PARTNERS: &str = "
title = 'two partners'
duration = '2h'
subnet.lan = '10.1.0.0/24'
host.wa = { on = 'lan', boot = '0s', wins = { partners = ['wb'], pull_interval = '10min' } }
host.wb = { on = 'lan', boot = '0s', wins = { partners = ['wa'], pull_interval = '10min' } }
host.pc = { on = 'lan', boot = '5min', nbt.servers = ['wa', 'wb'] }
";

fn run(network: &str, rest: &str) -> RunResult {
    lab::run(&format!("{network}{rest}"))
}

#[track_caller]
fn metric<'a>(result: &'a RunResult, name: &str) -> &'a Metric {
    result.metrics.iter().find(|metric| metric.name == name).expect(name)
}

/// Returns the explanation that `why` gives for the failure of `condition`.
fn why(network: &str, rest: &str, condition: &str) -> Value {
    let text = format!("{network}{rest}\nexpect = [{{ always = 'limit', {condition} }}]");
    let (_folder, file) = temp_file("case.toml", &text);
    expect_code(0, &["why", arg(&file), "--format", "json"]).json()
}

fn at_most(name: &str, limit: &str) -> String {
    format!("metric = {{ name = '{name}', at_most = '{limit}' }}")
}

#[test]
fn a_group_without_an_address_is_down_while_every_message_of_its_owner_is_lost() {
    let fault = "fault = [{ at = '10min', lasts = '20min', drop_message.from = 'node' }]";
    assert_eq!(figure(&run(CLUSTER, fault), "cluster.work.downtime"), 1200.0);
}

#[test]
fn a_fault_on_another_adapter_does_not_hide_the_downtime() {
    let rest = "
        cluster.mars.group.work.resource.ip = { type = 'ip-address', address = '10.9.0.50' }
        cluster.mars.group.work.clients = 'pc'
        host.pc.on = 'back'
        fault = [
            { at = '10min', lasts = '20min', partition = ['pc', ['node', 'key']] },
            { at = '9min', lasts = '22min', loss = { on = 'lan', odds = '100%' } },
        ]";
    assert_eq!(figure(&run(CLUSTER, rest), "cluster.work.downtime"), 1200.0);
}

#[test]
fn a_moment_of_service_does_not_split_an_outage() {
    let faults = "fault = [
        { at = '10min', lasts = '299900ms', router_down = 'core' },
        { at = '15min', lasts = '5min', router_down = 'core' },
    ]";
    assert_eq!(figure(&run(CLUSTER, faults), "cluster.work.downtime"), 600.0);
}

#[test]
fn a_power_cut_that_outlasts_the_run_gives_lower_bounds() {
    let rest = r"
        cluster.mars.checkpoint_save_delay = '30s'
        step = [{ at = '590s', set_registry = { on = 'node', key = 'Software\App', value = 'V', data = 2 } }]
        fault = [{ at = '10min', power_cut = ['node', 'key'] }]
        expect = [
            { always = 'down', downtime = { group = 'work', at_most = '1min' } },
            { always = 'kept', lost_changes.at_most = 0 },
        ]";
    let result = run(CLUSTER, rest);
    for name in ["cluster.work.downtime", "failover.time", "cluster.lost_changes"] {
        assert!(metric(&result, name).is_lower_bound, "{name}");
    }
    assert_contains(&result.expectations[0].detail, &["at least 30 min"]);
    assert_eq!(lab::verdict(&result, "kept"), Verdict::Inconclusive);
}

/// Runs a single node that writes a value at this interval, and is wiped after 20 minutes.
fn lost_by_a_wipe(interval: &str) -> Metric {
    let result = lab::run(&format!(
        r"
        title = 'one node'
        duration = '30min'
        subnet.lan = '10.1.0.0/24'
        fault = [{{ at = '20min', lasts = '1min', wipe = 'node' }}]

        [host.node]
        on = 'lan'
        profile = 'w2k3'
        service.App.writes = {{ key = 'Software\App', every = '{interval}' }}

        [cluster.mars]
        nodes = ['node']
        networks.lan = 'all'
        quorum = 'local'

        [cluster.mars.group.work.resource]
        app = {{ type = 'generic-service', service = 'App', checkpoints = ['Software\App'] }}"
    ));
    metric(&result, "cluster.lost_changes").clone()
}

#[test]
fn saved_changes_are_lost_with_the_only_disk_that_had_them() {
    let lost = lost_by_a_wipe("1min");
    assert_eq!((lost.max, lost.is_lower_bound), (19.0, false));
    let many = lost_by_a_wipe("200ms");
    assert!((5500.0..6000.0).contains(&many.max) && !many.is_lower_bound, "{many:?}");
}

#[test]
fn corruption_does_not_excuse_a_bug_that_needs_no_message() {
    let rest = r"
        cluster.mars.injected_bugs = ['restore-after-online']
        step = [{ at = '5min', set_registry = { on = 'node', key = 'Software\App', value = 'V', data = 2 } }]
        fault = [
            { at = '4min', lasts = '2s', corrupt_message.kind = 'heartbeat' },
            { at = '20min', power_cut = 'node' },
        ]";
    let result = run(CLUSTER, rest);
    let violation = result.expectations[0].violation.as_ref().expect("the bug is found");
    assert_eq!((violation.invariant, &violation.excuse), (Some("restored-before-start"), &None));
}

#[test]
fn no_violation_names_the_invariants_that_nothing_tested() {
    let result = run(CLUSTER, "expect = [{ always = 'sound', no_violation = true }]");
    assert_contains(&result.expectations[0].detail, &["nothing tested", "saved-is-restored"]);
}

#[test]
#[ignore = "needs many runs"]
fn why_explains_the_failover_time_of_a_cluster() {
    let fault = "fault = [{ label = 'cut', at = '10min', lasts = '1min', power_cut = 'node' }]";
    let why = why(CLUSTER, fault, &at_most("failover.time", "5s"));
    assert_contains(&why["causes"][0]["code"].to_string(), &["cluster.slow-"]);
}

#[test]
fn why_blames_the_fault_that_kept_the_owner_cut_off() {
    let faults = "fault = [
        { label = 'brief', at = '10min', lasts = '10s', router_down = 'core' },
        { label = 'long', at = '605s', lasts = '10min', partition = ['lan', 'campus'] },
    ]";
    let why = why(CLUSTER, faults, "downtime = { group = 'work', at_most = '5min' }");
    // The owner was already cut off when `long` began, so only a rerun shows that it is needed.
    assert_eq!(why["failed_incident"]["blame"]["needed"][0]["without"].to_string(), r#"["long"]"#);
    assert_contains(&why.to_string(), &["cannot reach node"]);
}

#[test]
fn why_begins_with_the_owner_when_all_nodes_halt() {
    let faults = "fault = [
        { at = '5min', lasts = '1min', power_cut = 'node' },
        { at = '15min', lasts = '5min', disk_failed = 'q' },
    ]";
    let why = why(CLUSTER, faults, "downtime = { group = 'work', at_most = '1min' }");
    let began_it = |cause: &&Value| cause["role"] == "trigger" || cause["is_also_trigger"] == true;
    let triggers = why["causes"].as_array().unwrap().iter().filter(began_it);
    assert_eq!(Vec::from_iter(triggers.map(|cause| &cause["host"])), ["key"]);
}

#[test]
fn a_server_that_is_cut_off_agrees_with_no_other() {
    let rest = "
        fault = [{ at = '1h', lasts = '20min', loss = { on = 'wa', odds = '100%' } }]
        expect = [{ always = 'equal', databases_agree = true, from = '40min' }]";
    assert_eq!(lab::verdict(&run(PARTNERS, rest), "equal"), Verdict::Fail);
}

#[test]
fn a_failover_ends_when_another_server_is_back_although_the_client_asks_later() {
    // The first lookup is at 00:31, and wb can answer again at 00:32:30.
    for outage in ["lasts = '2min', power_cut = 'wb'", "lasts = '150s', partition = ['pc', 'wb']"] {
        let rest = format!(
            "host.other = {{ on = 'lan', nbt.servers = ['wb'] }}
             step = [
                 {{ at = '31min', lookup = {{ on = 'pc', name = 'wb' }} }},
                 {{ at = '100min', lookup = {{ on = 'pc', name = 'wa' }} }},
             ]
             fault = [{{ at = '30min', power_cut = 'wa' }}, {{ at = '30min', {outage} }}]"
        );
        assert_eq!(figure(&run(PARTNERS, &rest), "failover.time"), 90.0, "{outage}");
    }
}

#[test]
fn only_a_server_that_has_come_back_alone_ends_a_failover() {
    let lookups = "step = [
        { at = '31min', lookup = { on = 'pc', name = 'wb' } },
        { at = '61min', lookup = { on = 'pc', name = 'wa' } },
    ]\n";
    let with_faults = |own: &str| {
        let other = "{ at = '30min', lasts = '30min', pause = 'wb' }";
        run(PARTNERS, &format!("{lookups}fault = [{other}, {{ at = '30min', {own} }}]"))
    };
    let own_is_slow = with_faults("lasts = '40min', delay = { on = 'wa', by = '30s' }");
    // From the first lookup until wb resumes. The minute until the second lookup costs nothing.
    assert_eq!(figure(&own_is_slow, "failover.time"), 1740.0);
    let own_was_slow = with_faults("lasts = '5min', delay = { on = 'wa', by = '30s' }");
    assert_eq!(lab::count(&own_was_slow, "failover.time"), 0);
    let both_return = with_faults("lasts = '30min', pause = 'wa'");
    let time = metric(&both_return, "failover.time");
    assert_eq!((time.max, time.is_lower_bound), (1740.0, true), "nothing has taken over");
}

#[test]
fn a_failover_never_ends_while_a_filter_blocks_all_servers() {
    let rest = "
        step = [{ at = '61min', lookup = { on = 'pc', name = 'wb' } }]
        fault = [{ at = '1h', block = { to = 'w*', ports = [137] } }]";
    let result = run(PARTNERS, rest);
    let time = metric(&result, "failover.time");
    assert_eq!((time.max, time.is_lower_bound), (3540.0, true));
}

#[test]
fn a_step_on_a_client_does_not_take_the_blame_for_its_failover() {
    let rest = "
        step = [{ at = '61min', register = { on = 'pc', name = 'fax#20' } }]
        fault = [{ label = 'cut', at = '1h', lasts = '5min', power_cut = 'wa' }]";
    let result = blamed(&format!("{PARTNERS}{rest}"));
    assert!(charge(&result, "cut", HarmKind::Failover) > 4.0);
}

#[test]
fn a_server_that_is_paused_as_it_starts_cannot_be_found_until_it_resumes() {
    let faults = "fault = [
        { at = '30min', lasts = '2min', power_cut = 'wa' },
        { at = '31min', lasts = '9min', pause = 'wa' },
    ]";
    assert_eq!(figure(&run(PARTNERS, faults), "client.time_until_found"), 450.0);
}

#[test]
fn a_host_whose_own_wins_service_cannot_start_still_answers_for_its_name() {
    let faults = "fault = [
        { at = '30min', lasts = '2min', reboot = 'wa' },
        { at = '31min', lasts = '1h', full_disk = 'wa' },
    ]";
    // It gives up on WINS, and registers the name by broadcast.
    assert_eq!(figure(&run(PARTNERS, faults), "client.time_until_found"), 9.5);
}

#[test]
fn an_idle_host_has_no_time_until_it_can_be_found() {
    let (without, with) = (run(PARTNERS, ""), run(PARTNERS, "host.idle.on = 'lan'"));
    let name = "client.time_until_found";
    assert_eq!(metric(&with, name).n, metric(&without, name).n);
}

#[test]
fn a_host_is_registered_once_it_can_be_found_although_it_has_given_up_on_the_answer() {
    let rest = "
        fault = [{ at = '4min', lasts = '1h', partition = { from = 'w*', to = 'pc', one_way = true } }]
        host.other = { on = 'lan', nbt.servers = ['wa'] }
        expect = [{ goal = 'found', registered.hosts = 'pc', after = '5min', within = '2min' }]";
    assert_eq!(lab::verdict(&run(PARTNERS, rest), "found"), Verdict::Pass);
}

#[test]
fn why_explains_a_convergence_time_by_its_own_period() {
    let limit = at_most("fault.cut.convergence_time", "10s");
    let fault = "fault = [{ label = 'cut', at = '1h', lasts = '25min', power_cut = 'wa' }]";
    assert_eq!(why(PARTNERS, fault, &limit)["causes"][0]["code"], "wins.started-late");
}

#[test]
fn why_blames_the_cut_for_a_host_that_starts_beside_a_server_which_no_client_reaches() {
    let network = "title = 't'
        duration = '12h'
        subnet = { head = '10.1.0.0/24', shop = '10.2.0.0/24' }
        link.line.joins = ['head', 'shop']
        host.wa = { on = 'head', wins.partners = ['wb'] }
        host.wb = { on = 'shop', wins.partners = ['wa'] }
        host.pc = { on = 'head', boot = '5min', nbt.servers = ['wa'] }
        ";
    let limit = at_most("client.time_until_found", "5min");
    for lasts in ["lasts = '5h', ", ""] {
        let faults = format!(
            "fault = [{{ at = '2h', {lasts}link_down = 'line' }}, {{ at = '3h', reboot = 'wb' }}]"
        );
        let cause = &why(network, &faults, &limit)["causes"][0];
        assert!(cause["summary"].as_str().unwrap().contains("line"), "{cause}");
    }
}

#[test]
fn why_blames_the_cut_and_not_the_evening_that_ended_the_wait() {
    let network = "title = 't'
        duration = '12h'
        subnet = { head = '10.1.0.0/24', shop = '10.2.0.0/24' }
        link.line.joins = ['head', 'shop']
        host.wins = { on = 'head', wins = true }
        host.pc = { on = 'shop', boot = '02:10', nbt.servers = ['wins'] }
        fault = [{ at = '2h', lasts = '9h', link_down = 'line' }]
        step = [{ at = '6h', shut_down = 'pc' }]";
    let cause = &why(network, "", &at_most("client.time_until_found", "5min"))["causes"][0];
    assert!(cause["summary"].as_str().unwrap().contains("line"), "{cause}");
}

#[test]
fn why_blames_the_outage_that_made_up_most_of_a_wait() {
    let network = "title = 't'
        duration = '12h'
        subnet = { head = '10.1.0.0/24', shop = '10.2.0.0/24' }
        link.line.joins = ['head', 'shop']
        host.wins = { on = 'head', wins = true }
        host.pc = { on = 'shop', boot = '02:10', nbt.servers = ['wins'] }
        ";
    for (outage, word) in [
        ("power_cut = 'wins'", "power"),
        ("pause = 'wins'", "paused"),
        ("link_down = 'line'", "06:16"),
        ("partition = [['pc'], ['wins']]", "partition"),
    ] {
        let faults = format!(
            "fault = [{{ at = '02:00', lasts = '15min', link_down = 'line' }},
                {{ at = '02:16', lasts = '4h', {outage} }}]"
        );
        let cause =
            &why(network, &faults, &at_most("client.time_until_found", "5min"))["causes"][0];
        assert!(cause["summary"].as_str().unwrap().contains(word), "{cause}");
    }
}

#[test]
fn why_lists_the_events_of_the_host_that_exceeded_a_limit() {
    let rest = "
        host.late = { on = 'lan', boot = '65min', nbt.servers = ['wa'] }
        workload.work.lookups = { hosts = 'pc', names = ['wb'], every = '1s', from = '10min' }
        fault = [{ at = '1h', lasts = '25min', power_cut = 'wa' }]";
    let why = why(PARTNERS, rest, &at_most("client.time_until_found", "1min"));
    assert!(!why["brief"].to_string().contains("WB<20>"), "{}", why["brief"]);
    assert_contains(&why["brief"][0]["who"].to_string(), &["late"]);
}

#[test]
fn a_lookup_that_never_succeeds_fails_over_the_whole_period() {
    let rest = "
        workload.work.lookups = { hosts = 'pc', names = ['wb'], every = '1min', from = '10min' }
        expect = [{ reach = 'two', answer = { name = 'wb', count = 2 }, from = '20min' }]";
    let result = run(PARTNERS, rest);
    let violation = result.expectations[0].violation.as_ref().expect("wb has one address");
    assert_eq!(violation.since.as_secs_f64(), 1200.0);
}

#[test]
fn why_does_not_contradict_the_label_of_a_failure() {
    let file = "tests/protocols/cluster/data/cases/all-copies-wiped.toml";
    let output = expect_code(0, &["why", file]);
    assert_contains(&output.stdout, &["These events led to it"]);
    assert!(!output.stdout.contains("No mechanism found"), "{}", output.stdout);
}

#[test]
fn a_node_that_boots_with_its_cable_unplugged_registers_no_name() {
    let network = CLUSTER.replace("boot = '2min'", "boot = '2min', nbt.servers = ['wins']");
    let rest = "
        host.wins = { on = 'campus', boot = '0s', wins = {} }
        fault = [{ at = '1min', cut_network = { network = 'lan', nodes = 'key' } }]";
    let registrations = |network| figure(&run(network, rest), "wins.positive_responses");
    assert_eq!(registrations(&network), registrations(CLUSTER));
}
