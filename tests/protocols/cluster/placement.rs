//! Checks "or" dependencies, drains and the placement of groups in failover clusters.

use crate::lab;
use winstorm_scenario::metrics::Verdict;

/// Two nodes in each of two subnets, and a group whose name has an address in both.
const BASE: &str = r#"
title = "two subnets"
duration = "10min"
subnet = { east = "10.1.0.0/24", west = "10.2.0.0/24" }
router.core.on = ["east", "west"]
host."e{1..2}" = { on = "east", profile = "w2019" }
host."w{1..2}" = { on = "west", profile = "w2019" }
[cluster.c]
nodes = ["e1", "w1", "w2", "e2"]
networks = { east = "all", west = "all" }
group.g.resource.a = { type = "ip-address", address = "10.1.0.50" }
group.g.resource.b = { type = "ip-address", address = "10.2.0.50" }
group.g.resource.name = { type = "network-name", name = "APP", depends_on = ["([a] OR [b])"] }
"#;
const SITES: &str = "sites = { east = 'e*', west = 'w*' }\nrandom_owner_on_node_failure = false\n";
const ONLINE: &str = "group_online = 'g'";
const DRAIN: &str = "pause_node = { node = 'e1', drain = true }";

fn step(minute: u32, action: &str) -> String {
    format!("[[step]]\nat = '{minute}min'\n{action}\n")
}

/// Expects `condition` to hold during the given minute.
fn during(minute: u32, condition: &str) -> String {
    let period = format!("from = '{minute}min'\nuntil = '{}s'", minute * 60 + 59);
    format!("[[expect]]\nalways = \"{minute}: {condition}\"\n{period}\n{condition}\n")
}

fn owner(minute: u32, node: &str) -> String {
    during(minute, &format!("group_owner = {{ group = 'g', node = '{node}' }}"))
        + &during(minute, ONLINE)
}

fn state(minute: u32, resource: &str, state: &str) -> String {
    during(minute, &format!("resource_state = {{ resource = '{resource}', state = '{state}' }}"))
}

#[track_caller]
fn assert_passes(parts: &[&str]) {
    let result = lab::run(&parts.concat());
    for expectation in &result.expectations {
        assert_eq!(expectation.verdict, Verdict::Pass, "{expectation:?}");
    }
    assert_eq!(lab::figure(&result, "cluster.violations"), 0.0);
}

#[test]
fn a_name_runs_while_any_of_its_alternatives_is_online() {
    // Server 2012 also registers the name through NetBIOS.
    for profile in ["w2012", "w2019"] {
        let base = BASE
            .replace("[b]", "[b] or spare")
            .replace("w2019", profile)
            .replace("subnet = {", "subnet = { back = '10.3.0.0/24',")
            .replace("networks = {", "networks = { back = 'client',")
            .replace("{ on = \"east\",", "{ on = 'east', also_on = { back = '10.3.0.11' },");
        assert_passes(&[
            &base,
            "group.g.resource.spare = { type = 'ip-address', address = '10.3.0.50' }\n",
            &step(2, "fail_resource = 'a'"),
            &owner(2, "e1"),
            &state(3, "a", "online"),
            &state(3, "b", "offline"),
            &step(4, "offline_resource = 'a'"),
            &owner(4, "e1"),
            &state(5, "a", "offline"),
            &step(6, "offline_resource = 'spare'"),
            &state(7, "name", "offline"),
            &step(8, "online_resource = 'a'"),
            &owner(9, "e1"),
        ]);
    }
}

#[test]
fn a_drained_node_gets_its_groups_back_after_a_restart_only_with_failback() {
    for (failback, last_owner) in [(true, "e1"), (false, "w1")] {
        let resume = format!("resume_node = {{ node = 'e1', failback = {failback} }}");
        assert_passes(&[
            BASE,
            &step(2, DRAIN),
            "[[fault]]\nat = '3min'\nlasts = '1min'\npower_cut = 'e1'\n",
            &owner(7, "w1"),
            &step(8, &resume),
            &owner(9, last_owner),
        ]);
    }
}

#[test]
fn groups_prefer_their_site_and_then_the_preferred_site() {
    let crash = "[[fault]]\nat = '2min'\nlasts = '5min'\npower_cut = 'e1'\n";
    let anywhere = "prefers_same_site = false\n";
    assert_passes(&[BASE, SITES, crash, &owner(3, "e2")]);
    assert_passes(&[BASE, SITES, &step(2, DRAIN), &owner(3, "e2")]);
    assert_passes(&[BASE, SITES, anywhere, crash, &owner(3, "w1")]);
    assert_passes(&[BASE, SITES, anywhere, "preferred_site = 'east'\n", crash, &owner(3, "e2")]);
    assert_passes(&[BASE, SITES, "group.g.preferred = ['e1', 'w2']\n", crash, &owner(3, "w2")]);
    assert_passes(&[BASE, SITES, "preferred_site = 'west'\n", &owner(3, "w1")]);
}

#[test]
fn a_shutdown_without_a_drain_keeps_groups_offline_until_the_node_has_left() {
    let shut_down = step(3, "shut_down = 'e1'");
    let short = during(3, "downtime = { group = 'g', at_most = '4s' }");
    let long = during(3, "downtime = { group = 'g', at_least = '6s', at_most = '10s' }");
    assert_passes(&[BASE, &shut_down, &short]);
    assert_passes(&[BASE, "drain_on_shutdown = false\n", &shut_down, &long]);
}

#[test]
fn mistakes_are_reported() {
    let cases = [
        BASE.replace("OR", "and"),
        BASE.replace("[b]", "[bb]"),
        BASE.replace("([a] OR [b])", "a\", \"b"),
        BASE.replace("\"APP\"", "'APP', host_record_ttl = '1500ms'"),
        BASE.replace("\"APP\"", "'APP', is_alive_poll_interval = '5s'"),
        BASE.replace("w2019", "w2008r2") + &step(2, DRAIN),
        BASE.replace("w2019", "w2k3")
            .replace("on = \"west\"", "on = 'east'")
            .replace("10.2.0.50", "10.1.0.51")
            + "quorum = 'majority-node-set'\naddress = ['10.1.0.40', '10.1.0.41']\n",
    ];
    insta::assert_snapshot!(cases.map(|text| lab::errors_of(&text)).join("\n"));
}
