//! Tests that results which depend on a guess say so, in runs and in sweeps.

use crate::lab::run;
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::output_of;

const WINS: &str = "WINS modeled as Server 2003";

/// Returns a scenario with two WINS servers, of which `wb` has the given profile.
fn partners(profile: &str) -> String {
    format!(
        "title = 'a case'
duration = '2h'
subnet.a = '10.1.0.0/24'
host.wa = {{ on = 'a', wins = {{ partners = ['wb'], pull_interval = '10min' }} }}
host.wb = {{ on = 'a', profile = '{profile}', wins = {{ partners = ['wa'], pull_interval = '10min' }} }}
host.pc = {{ on = 'a', boot = '30min', nbt.servers = ['wa'] }}
workload.w.lookups = {{ hosts = 'pc', names = ['wa'], every = '1min', from = '35min' }}
expect = [
    {{ always = 'lag', metric = {{ name = 'replication.lag', at_most = '1h' }} }},
    {{ always = 'b knows', from = '1h', server_knows = {{ server = 'wb', name = 'PC#20' }} }},
    {{ always = 'a knows', from = '1h', server_knows = {{ server = 'wa', name = 'PC#20' }} }},
    {{ always = 'lookups', lookup_success.at_least = '50%' }},
]
"
    )
}

#[test]
fn only_results_about_a_server_that_is_not_modeled_are_marked() {
    let modeled = run(&partners("w2k3"));
    assert!(modeled.doubts.metric_caveats.is_empty());
    assert!(!modeled.expectations.iter().any(|expectation| expectation.has_caveat()));
    let result = run(&partners("w2019"));
    let marked = result.expectations[..4].iter().map(|expectation| expectation.caveats == [WINS]);
    assert_eq!(Vec::from_iter(marked), [true, true, false, false]);
    let metrics = ["replication.lag", "server.wb.pulls", "server.wa.pulls", "lookup.success"];
    assert_eq!(
        metrics.map(|metric| result.doubts.metric_caveats.contains_key(metric)),
        [true, true, false, false]
    );
}

#[test]
fn later_browsers_and_dhcp_servers_are_marked() {
    let result = run("title = 'a case'
duration = '30min'
subnet.a = '10.1.0.0/24'
host.dhcp = { on = 'a', profile = 'w2019', \
dhcp_server.scopes = [{ subnet = 'a', range = '10.1.0.100..10.1.0.200' }] }
host.pc = { on = 'a', profile = 'w7', dhcp = true, browser = true }");
    let caveat = |name: &str| result.doubts.metric_caveats.get(name).map(String::as_str);
    assert_eq!(caveat("browser.elections"), Some("browser modeled as XP or Server 2003"));
    let both = "DHCP modeled as Server 2003, offer lifetime assumed";
    assert_eq!(caveat("dhcp.requests_without_free_address"), Some(both));
    assert_eq!(caveat("dhcp.leases"), None);
}

#[test]
fn only_an_unpublished_cluster_timeout_is_marked() {
    for (profile, caveat) in [("nt40", Some("NT 4.0 timeout assumed")), ("w2k3", None)] {
        let result = run(&format!(
            "title = 'a case'
duration = '20min'
subnet.a = '10.1.0.0/24'
host.'node-{{1..2}}' = {{ on = 'a', profile = '{profile}' }}
fault = [{{ at = '10min', power_cut = 'node-1' }}]
cluster.c = {{ nodes = ['node-1', 'node-2'], networks.a = 'all', quorum = 'q', disk.q.letter = 'Q' }}"
        ));
        assert_eq!(
            result.doubts.metric_caveats.get("cluster.detection_time").map(String::as_str),
            caveat
        );
    }
}

#[test]
fn a_sweep_keeps_the_marks_of_its_runs() {
    let text = partners("w2019") + "workload.w.estimated = true\nimpact.since = '1h'";
    let (folder, file) = temp_file("case.toml", &text);
    let (out, again) = (folder.path().join("out"), folder.path().join("again"));
    let printed = output_of(0, &["sweep", arg(&file), "--seeds", "1..3", "--out", arg(&out)]);
    let words = Vec::from_iter(printed.split_whitespace()).join(" ");
    let mark = format!("({WINS})");
    assert_contains(&words, &["Caveat for \"", "traffic is estimated.", "lookups (estimated)"]);
    let page = read_file(out.join("report.html"));
    assert_contains(&page, &[&format!("b knows {mark}"), &format!("per run {mark}")]);
    assert_contains(&read_file(out.join("runs.csv")), &["lookup.success.caveat", ",estimated,"]);
    assert_contains(&read_file(out.join("summary.json")), &["\"caveat\": \"estimated\""]);
    output_of(0, &["compare", arg(&out), "--out", arg(&again)]);
    assert_eq!(read_file(again.join("report.html")), page);
}
