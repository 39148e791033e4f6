//! The packet invariants catch the injected bugs of their kind in the simulated servers, and nothing else.

use super::support::load;
use winstorm::{Scenario, Verdict};
use winstorm_test_size::is_full_size;

const SITES: &str = r#"
title = "two sites"
duration = "90min"
subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24" }
router.gate.on = ["north", "south"]
host.a = { on = "north", boot = "0s", wins = { partners = ["b"], pull_interval = "10min", commit = "strict" } }
host.b = { on = "south", boot = "0s", wins = { partners = ["a"], pull_interval = "10min" } }
host."near-{1..2}" = { on = "north", boot = "1min", nbt.servers = ["a"] }
host.far = { on = "south", boot = "1min", nbt.servers = ["b"] }
workload.work.lookups = { hosts = ["near-2", "far"], names = ["X#20"], every = "1min", cache = false }
"#;

fn verdict(entries: &str, invariant: &str, overrides: &[&str]) -> Verdict {
    let text = format!(
        "{SITES}{entries}\nexpect = [{{ always = 'it', invariants_hold = ['{invariant}'] }}]"
    );
    Scenario::from_text(&winstorm::plugins(), &text, overrides).unwrap().run(1).verdict()
}

#[test]
fn the_invariants_of_names_catch_the_bugs_of_a_wins_server() {
    let step = |at: &str, verb: &str, host: &str| {
        format!("{{ at = '{at}', {verb} = {{ on = '{host}', name = 'X#20' }} }},")
    };
    let first = step("5min", "register", "near-1");
    let cut = "{ at = '4min', lasts = '3min', slow_disk = { on = 'a', factor = 1000 } }, { at = '301s', lasts = '1min', power_cut = 'a' }";
    let foreign =
        "{ at = '7min', claim = { on = 'far', server = 'a', name = 'X#20', release = true } }";
    // `b` pulls a version that `a` then loses, and `a` assigns it again while they are apart.
    let reused =
        step("629s", "register", "near-1").replace('X', "Y") + &step("15min", "register", "near-1");
    let lost = "{ at = '10min', lasts = '1min', slow_disk = { on = 'a', factor = 1000 } }, \
                { at = '632s', lasts = '1min', power_cut = 'a' }, { at = '632s', lasts = '8min', partition = ['a', 'b'] }";
    for (bug, invariant, steps, faults) in [
        ("answers-before-commit", "granted-name-answered", first.clone(), cut),
        (
            "answers-before-commit",
            "released-name-unanswered",
            step("3min", "register", "near-1") + &step("5min", "release", "near-1"),
            cut,
        ),
        (
            "no-challenge",
            "live-holder-keeps-name",
            first.clone() + &step("7min", "register", "near-2"),
            "",
        ),
        ("release-by-stranger", "live-holder-keeps-name", first.clone() + foreign, ""),
        (
            "replica-overwrites-owner",
            "live-holder-keeps-name",
            first.clone() + &step("7min", "register", "far"),
            "",
        ),
        ("forgets-version-counter", "partners-converge", reused, lost),
    ] {
        let (entries, injected) = (
            format!("step = [{steps}]\nfault = [{faults}]"),
            format!("host.a.wins.injected_bugs=['{bug}']"),
        );
        assert_eq!(verdict(&entries, invariant, &[&injected]), Verdict::Fail, "{bug}, {invariant}");
        assert_ne!(verdict(&entries, "packets", &[]), Verdict::Fail, "without {bug}, {invariant}");
    }
}

#[test]
fn a_running_holder_may_lose_its_name_by_failing_a_challenge() {
    let entries = "fault = [{ at = '6min', lasts = '5min', partition = ['a', 'near-1'] }]
        step = [{ at = '5min', register = { on = 'near-1', name = 'X#20' } },
                { at = '7min', register = { on = 'near-2', name = 'X#20' } }]";
    assert_eq!(verdict(entries, "live-holder-keeps-name", &[]), Verdict::Pass);
}

#[test]
fn an_invariant_that_no_packet_tests_is_inconclusive_and_an_edit_is_no_violation() {
    let steps = "step = [{ at = '5min', register = { on = 'near-1', name = 'X#20' } }, \
                 { at = '20min', delete_record = { on = 'a', name = 'X#20' } }]";
    assert_eq!(verdict(steps, "live-holder-keeps-name", &[]), Verdict::Pass);
    assert_eq!(verdict(steps, "granted-name-answered", &[]), Verdict::Inconclusive);
}

#[test]
fn an_edit_suspends_the_check_of_convergence_until_a_new_name_has_replicated() {
    let after = |edit: &str| {
        let steps = format!(
            "step = [{{ at = '3min', {edit} }}, \
             {{ at = '5min', register = {{ on = 'near-1', name = 'X#20' }} }}]"
        );
        verdict(&steps, "partners-converge", &[])
    };
    assert_eq!(after("delete_record = { on = 'a', name = 'NEAR-2#20' }"), Verdict::Pass);
    assert_eq!(after("set_partners = { on = 'b', push_to = ['a'] }"), Verdict::Inconclusive);
}

#[test]
fn swarms_violate_the_invariants_only_with_a_bug() {
    let asking = "workload={ ask.lookups = { hosts = 'client-1', names = ['client-*', 'files', 'spare'], every = '10s', cache = false } }";
    for (swarm, more, bugs) in [
        ("names", asking, &[][..]),
        ("addresses", "seed=1", &["acks-taken-address", "lease-not-written"]),
        ("browsers", "seed=1", &["ignores-other-masters"]),
    ] {
        let expect = "expect=[{ always = 'it', invariants_hold = ['packets'] }, \
                      { goal = 'unused', after = 'heal', within = '1min', registered = {} }]";
        for &bug in bugs.iter().chain(&["nothing"]) {
            let scenario = load(
                format!("scenarios/swarms/{swarm}.toml"),
                &[expect, more, &format!("vary.bug={bug}")],
            )
            .unwrap();
            let seeds = 1..=if is_full_size() || bug != "nothing" { 150 } else { 3 };
            let found = seeds
                .map(|seed| (seed, scenario.run(seed).expectations.remove(0)))
                .find(|outcome| outcome.1.verdict == Verdict::Fail);
            assert_eq!(found.is_some(), bug != "nothing", "{swarm}, {bug}: {found:?}");
        }
    }
}

#[test]
fn a_released_address_may_be_leased_again() {
    let scenario = load(
        "scenarios/kb/Q271455.toml",
        &["expect=[{ always = 'it', invariants_hold = ['address-leased-once'] }]"],
    );
    scenario.unwrap().assert_passes(1);
}

#[test]
fn observing_packets_does_not_change_a_run() {
    let [observed, plain] = [&[][..], &["expect=[]"]]
        .map(|overrides| load("scenarios/conformance/restart.toml", overrides).unwrap().run(1));
    assert_eq!((observed.digest, observed.metrics), (plain.digest, plain.metrics));
}

#[test]
fn the_clock_of_an_idle_cluster_node_does_not_end_a_promise() {
    for (node, jump) in [("node-1", "-30d"), ("node-2", "+30d")] {
        let overrides = [
            &format!("fault=[{{ at = '2min', clock_jump = {{ on = '{node}', by = '{jump}' }} }}]"),
            "step=[]",
            "workload={ ask.lookups = { hosts = 'north-1', names = ['south-1'], every = '1min', cache = false } }",
            "expect=[{ always = 'checked', invariants_hold = ['live-holder-keeps-name'] }]",
        ];
        let scenario = load("scenarios/cluster/wins-on-a-cluster.toml", &overrides).unwrap();
        assert_eq!(scenario.run(1).verdict(), Verdict::Pass, "{node}");
    }
}
