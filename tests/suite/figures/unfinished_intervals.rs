//! Checks that an interval still open at the end of a run is measured up to the end, so that a
//! limit on each duration sees the worst case. Also checks that a fault keeps its own effects,
//! whatever other faults occur.

use crate::lab::{blamed, charge};
use crate::lab::{count, figure, run, verdict};
use winstorm_scenario::metrics::HarmKind;
use winstorm_scenario::metrics::{RunResult, Verdict};

/// A scenario with two sites that share no router, in which `remote` can find the file server only
/// through WINS.
const APART: &str = include_str!("../data/unfinished_intervals_apart.toml");

fn fault(label: &str, at: &str, what: &str) -> String {
    format!("[[fault]]\nlabel = \"{label}\"\nat = \"{at}\"\n{what}\n")
}

fn at_most(metric: &str, limit: &str) -> String {
    let metric = format!("{{ name = \"{metric}\", at_most = \"{limit}\" }}");
    format!("[[expect]]\nalways = \"it\"\nmetric = {metric}\n")
}

fn apart(more: &[String]) -> RunResult {
    run(&format!("{APART}{}", more.concat()))
}

#[test]
fn a_host_that_never_resolves_again_counts_to_the_end() {
    let out = |at| fault("out", at, "power_cut = \"wins\"");
    let metric = "loss.unresolved_time";
    let result = apart(&[out("1h"), at_most(metric, "50min")]);
    assert_eq!(verdict(&result, "it"), Verdict::Fail);
    assert!((3400.0..=3600.0).contains(&figure(&result, metric)));
    let result = apart(&[out("110min"), at_most(metric, "50min")]);
    assert_eq!(verdict(&result, "it"), Verdict::Inconclusive, "it had ten minutes only");
    let detail = &result.expectations[0].detail;
    assert!(detail.ends_with("; the wait was cut short"), "{detail}");
    assert_eq!(figure(&result, "name.still_unresolved"), 1.0);
    let back = apart(&[fault("out", "1h", "lasts = \"5min\"\npower_cut = \"wins\"")]);
    assert_eq!(figure(&back, "name.still_unresolved"), 0.0);
}

#[test]
fn another_fault_takes_nothing_away() {
    let first = fault("first", "1h", "lasts = \"30min\"\npower_cut = \"wins\"");
    let failed = |other: &str| {
        let result = blamed(&format!("{APART}{first}{other}"));
        ["first", "harmless"].map(|fault| charge(&result, fault, HarmKind::FailedLookups))
    };
    let alone = failed("");
    assert!(alone[0] > 10.0);
    for (at, what) in [
        ("61min", "lasts = \"1min\"\ndelay = { on = \"office\", by = \"1ms\" }"),
        ("80min", "lasts = \"1min\"\nreboot = \"spare\""),
        ("89min", "delay = { on = \"office\", by = \"1ms\" }"),
    ] {
        assert_eq!(failed(&fault("harmless", at, what)), alone, "{what}");
    }
}

#[test]
fn a_record_that_never_reaches_the_partner_counts_to_the_end() {
    let result = run(&format!(
        r#"
title = "a link that stays cut"
duration = "4h"
subnet.a = "10.0.0.0/24"
subnet.b = "10.1.0.0/24"
link.wan = {{ joins = ["a", "b"] }}
host.wa = {{ on = "a", wins = {{ partners = ["wb"] }} }}
host.wb = {{ on = "b", wins = {{ partners = ["wa"] }} }}
host.files = {{ on = "a", nbt = {{ servers = ["wa"] }} }}
[[step]]
at = "100min"
register = {{ on = "files", name = "SQL" }}
{}{}"#,
        fault("cut", "90min", "link_down = \"wan\""),
        at_most("replication.lag", "45min")
    ));
    assert_eq!(verdict(&result, "it"), Verdict::Fail);
    assert!((8395.0..=8405.0).contains(&figure(&result, "replication.lag")));
}

#[test]
fn a_host_that_never_gets_its_names_counts_to_the_end() {
    let cut = fault("cut", "0s", "link_down = \"wan\"");
    let result = apart(&[cut, at_most("client.register_time", "1min")]);
    assert_eq!(verdict(&result, "it"), Verdict::Fail);
    assert!(figure(&result, "client.register_time") > 7100.0);
}

#[test]
fn a_group_that_never_gets_online_counts_to_the_end() {
    let text = format!(
        r#"
title = "a disk that never works"
duration = "30min"
subnet.office = "10.1.0.0/24"
subnet.heart = "10.9.0.0/24"
host."node-{{1..2}}" = {{ on = "office", also_on = "heart", profile = "w2k" }}
[cluster.mars]
nodes = ["node-1", "node-2"]
networks = {{ office = "all", heart = "internal" }}
quorum = "quorum"
address = "10.1.0.40"
disk.quorum = {{ letter = "Q" }}
disk.data = {{ letter = "F" }}
group.files.resource.data = {{ type = "physical-disk" }}
{}"#,
        at_most("cluster.online_time", "1min")
    );
    let broken = run(&format!("{text}{}", fault("disk", "0s", "disk_failed = \"data\"")));
    assert_eq!(verdict(&broken, "it"), Verdict::Fail);
    assert!(figure(&broken, "cluster.online_time") > 1600.0);
    let well = run(&text);
    assert_eq!(verdict(&well, "it"), Verdict::Pass);
    assert_eq!(count(&well, "cluster.online_time"), count(&broken, "cluster.online_time"));
}
