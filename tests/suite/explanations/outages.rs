//! Tests that `why` explains the whole of an outage: what began it, and the waits that made it last.

use crate::support::assert_contains;
use crate::support::program::{expect_code, output_of};
use serde_json::{Value, json};

/// The JSON output of `why`.
struct Why(Value);

fn file(name: &str) -> String {
    format!("{}/tests/suite/data/outages/{name}.toml", winstorm_test_support::root().display())
}

fn why(name: &str, options: &[&str]) -> Why {
    let output = expect_code(0, &[&["why", &file(name), "--format", "json"], options].concat());
    Why(serde_json::from_str(&output.stdout).unwrap())
}

impl Why {
    fn causes(&self) -> &[Value] {
        self.0["causes"].as_array().unwrap()
    }

    fn codes(&self) -> Vec<&str> {
        self.causes().iter().map(|cause| cause["code"].as_str().unwrap()).collect()
    }

    #[track_caller]
    fn summary(&self, code: &str) -> &str {
        let cause = self.causes().iter().find(|cause| cause["code"] == code);
        cause.unwrap_or_else(|| panic!("{code} is not in {:?}", self.codes()))["summary"]
            .as_str()
            .unwrap()
    }

    /// Returns the labels of the faults that the causes name, in order and once each.
    fn faults(&self) -> Vec<&str> {
        let mut labels = Vec::new();
        for label in self.causes().iter().filter_map(|cause| cause["fault"].as_str()) {
            if !labels.contains(&label) {
                labels.push(label);
            }
        }
        labels
    }

    /// Returns the label of the fault that began the outage.
    fn trigger(&self) -> &str {
        let mut triggers = self.causes().iter().filter(|cause| cause["role"] == "trigger");
        triggers.find_map(|cause| cause["fault"].as_str()).expect("a fault began the outage")
    }

    fn waits(&self) -> &[Value] {
        self.0["critical_path"]["waits"].as_array().unwrap()
    }

    /// Returns the length of the waits with `code`, in seconds.
    fn waited_for(&self, code: &str) -> f64 {
        self.waits().iter().filter(|wait| wait["reason"]["code"] == code).map(seconds).sum()
    }

    /// Asserts that the waits follow each other, have reasons, and add up to the figure `name`.
    #[track_caller]
    fn assert_covers(&self, name: &str) {
        for pair in self.waits().windows(2) {
            let [from, length] = ["from_ns", "length_ns"].map(|key| pair[0][key].as_u64().unwrap());
            assert_eq!(pair[1]["from_ns"], from + length);
        }
        assert!(self.waits().iter().all(|wait| !wait["reason"].is_null()));
        let sum: f64 = self.waits().iter().map(seconds).sum();
        let figure = self.0["metrics"][name]["max"].as_f64().unwrap();
        assert!((sum - figure).abs() < 2e-6, "the waits take {sum} s, and {name} is {figure} s");
    }
}

fn seconds(wait: &Value) -> f64 {
    wait["length_ns"].as_f64().unwrap() / 1e9
}

#[test]
fn a_lost_network_costs_heartbeats_and_arbitration_rather_than_the_start_of_a_resource() {
    let why = why("four-network", &["--metric", "cluster.app.downtime"]);
    why.assert_covers("cluster.app.downtime");
    assert_eq!(why.codes()[..2], ["cluster.slow-detection", "cluster.slow-arbitration"]);
    assert_eq!(why.trigger(), "lan");
    // By the profile: 20 heartbeats of 1 s, a delay of 6 s, and 2 s + 1.5 s for the address and the name.
    assert!((20.0..21.0).contains(&why.waited_for("cluster.slow-detection")));
    assert!((6.0..7.0).contains(&why.waited_for("cluster.slow-arbitration")));
    assert!((why.waited_for("cluster.slow-resource") - 3.5).abs() < 1e-6);
    let threshold = &why.waits()[0]["reason"]["settings"][0];
    assert_eq!([&threshold["path"], &threshold["value"]], ["cluster.c.cross_site_threshold", "20"]);
}

#[test]
fn a_cut_is_named_for_the_downtime_and_for_the_outage_of_a_client() {
    for figure in ["cluster.sales.downtime", "connections.office.outage"] {
        let why = why("rooms-cut", &["--metric", figure]);
        why.assert_covers(figure);
        assert_eq!(why.codes()[..2], ["cluster.slow-detection", "cluster.slow-arbitration"]);
        assert_eq!(why.trigger(), "cut");
    }
}

#[test]
fn the_phases_of_a_clients_outage_are_sums_of_its_waits() {
    let why = why("rooms-cut", &["--metric", "connections.office.outage"]);
    let run = expect_code(0, &["run", &file("rooms-cut"), "--format", "json"]);
    let run: Value = serde_json::from_str(&run.stdout).unwrap();
    for (phase, codes) in [
        ("detection", &["cluster.slow-detection"][..]),
        ("quorum", &["cluster.slow-regroup", "cluster.slow-arbitration", "cluster.slow-handover"]),
        ("start-of-resources", &["cluster.slow-resource", "cluster.slow-start"]),
        ("reconnection", &["connections.reconnecting"]),
    ] {
        let figure = &run["metrics"][format!("connections.office.phase.{phase}")]["max"];
        let waits: f64 = codes.iter().map(|code| why.waited_for(code)).sum();
        assert!((figure.as_f64().unwrap() - waits).abs() < 2e-6, "{phase}: {figure}, {waits}");
    }
}

#[test]
fn two_losses_have_two_causes_in_both_commands() {
    for options in [&[][..], &["--metric", "lost"]] {
        let why = why("labels", options);
        assert_contains(why.summary("cluster.edit-while-offline"), &["Port"]);
        assert_contains(why.summary("cluster.checkpoint-not-saved"), &["Serial"]);
        assert_eq!(why.faults(), ["owner-dies"]);
    }
}

#[test]
fn an_outage_that_has_not_ended_is_explained_by_what_keeps_it_going() {
    let why = why("why-cable", &[]);
    assert_eq!(why.0["critical_path"]["is_lower_bound"], true);
    assert_eq!(why.codes()[0], "cluster.left-failed");
    assert!(why.waited_for("cluster.left-failed") > 34.0 * 60.0);
    assert_eq!(why.trigger(), "cut_network lan b");
}

#[test]
fn a_fault_that_delays_nothing_is_neither_a_cause_nor_a_wait() {
    let why = why("why-pause", &[]);
    assert_eq!(why.codes()[0], "cluster.replica-not-synchronized");
    assert_eq!(why.faults(), ["power_cut a"]);
    assert_eq!(why.waited_for("cluster.node-down"), 0.0);

    let failover = "fault=[{ at = '9min', power_cut = 'sql-1' }]";
    let options = ["--set", failover, "--metric", "cluster.sales.downtime"];
    let why = self::why("listener-restart", &options);
    assert!(why.faults().is_empty() && why.waited_for("cluster.slow-detection") == 0.0);
}

#[test]
fn a_healthy_node_is_quarantined_because_the_other_won_the_witness() {
    let why = why("why-healthy-node", &[]);
    assert_eq!(why.codes()[0], "cluster.quarantined");
    assert_contains(why.summary("cluster.witness-taken"), &["noticed the loss of contact first"]);
    assert_eq!(why.faults(), ["cut_network lan b"]);
    assert!(!why.0["fix"].to_string().contains("quarantine_threshold=0"), "{}", why.0["fix"]);
}

#[test]
fn a_node_that_lost_the_witness_is_not_advised_to_force_a_failover() {
    let why = why("lost-the-witness", &[]);
    assert_eq!(why.codes()[0], "cluster.witness-taken");
    let text = why.0["causes"].to_string();
    assert!(!text.contains("synchronized") && !text.contains("force"), "{text}");
}

#[test]
fn the_reason_for_a_move_comes_before_the_reason_for_not_moving_back() {
    let why = why("frozen-primary", &[]);
    assert_eq!(why.codes(), ["cluster.taken-over", "host.paused", "cluster.not-preferred"]);
    assert_contains(why.summary("cluster.taken-over"), &["20 heartbeats"]);
}

#[test]
fn a_dependent_is_offline_because_of_the_step_that_took_its_provider_offline() {
    let why = why("listener-restart", &[]);
    assert_contains(
        why.summary("cluster.taken-offline"),
        &["took listener and its dependent ag offline at 00:06:00"],
    );
}

#[test]
fn votes_stay_after_clean_shutdowns_because_of_the_witness() {
    let why = why("drill", &[]);
    assert_contains(why.summary("cluster.too-few-votes"), &["with a witness keeps at least three"]);
    assert!(!why.0["causes"].to_string().contains("before dynamic quorum"));
}

#[test]
fn of_two_faults_that_overlap_one_begins_the_outage_and_the_other_makes_it_last() {
    let faults = "fault=[\
        { label = 'first', at = '10min', power_cut = 'db-1' }, \
        { label = 'second', at = '10min 5s', lasts = '5min', power_cut = 'db-2' }, \
        { label = 'bystander', at = '10min 7s', lasts = '5s', pause = 'dc' }]";
    let why = why("rooms", &["--set", faults, "--metric", "cluster.sales.downtime"]);
    why.assert_covers("cluster.sales.downtime");
    assert_eq!(why.trigger(), "first");
    assert_eq!(why.faults(), ["second", "first"]);
}

#[test]
fn a_node_that_fails_during_a_move_is_named_for_the_waits_that_it_adds() {
    let step = "step=[{ at = '10min', move_group = { group = 'app', to = 'e-2' } }]";
    let fault = "fault=[{ label = 'target', at = '10min 1s', crash = 'e-2' }]";
    let why = why("four", &["--set", step, "--set", fault, "--metric", "cluster.app.downtime"]);
    assert_eq!(why.codes()[..2], ["cluster.slow-detection", "host.crashed"]);
    assert_contains(why.summary("cluster.moved"), &["a step has requested"]);
}

#[test]
fn of_two_power_cuts_the_one_that_keeps_the_node_off_makes_the_outage_last() {
    let faults = "fault=[\
        { label = 'short', at = '10min', lasts = '2s', power_cut = 'db-2' }, \
        { label = 'long', at = '10min 1s', lasts = '5min', power_cut = 'db-*' }]";
    let why = why("rooms", &["--set", faults, "--metric", "cluster.sales.downtime"]);
    assert_eq!(why.faults(), ["long"]);
}

#[test]
fn an_owner_that_loses_most_packets_is_replaced_after_detection_and_arbitration() {
    let fault = "fault=[{ label = 'lossy', at = '10min', loss = { on = 'db-1', odds = '99.9%' } }]";
    let why = why("rooms", &["--set", fault, "--metric", "cluster.sales.downtime"]);
    why.assert_covers("cluster.sales.downtime");
    assert_eq!(why.trigger(), "lossy");
    assert!(why.waited_for("cluster.slow-detection") > 19.0, "{:?}", why.waits());
}

#[test]
fn a_fault_is_not_blamed_if_a_step_causes_the_same_outage() {
    let fault = "fault=[{ label = 'cut', at = '10min', power_cut = 'db-*' }]";
    let step = "step=[\
        { at = '10min 1s', kill_cluster_service = 'db-*' }, { at = '10min 2s', shut_down = 'db-*' }]";
    let why = why("rooms", &["--set", fault, "--set", step, "--metric", "cluster.sales.downtime"]);
    assert!(why.faults().is_empty(), "{:?}", why.faults());
    assert_contains(&why.0["causes"].to_string(), &["A step killed the cluster service"]);
}

#[test]
fn a_stalled_disk_is_blamed_rather_than_the_delay_of_the_arbitration() {
    let faults = "fault=[\
        { label = 'stall', at = '10min', lasts = '10min', slow_disk = { on = 'db-2', factor = 100000 } }, \
        { label = 'cut', at = '10min 5s', power_cut = 'db-1' }]";
    let why = why("rooms", &["--set", faults, "--metric", "cluster.sales.downtime"]);
    assert_eq!((why.faults()[0], why.trigger()), ("stall", "cut"));
    assert_contains(&why.0["critical_path"].to_string(), &["for longer than its timers explain"]);
}

#[test]
fn a_service_that_a_step_has_stopped_does_not_wait_for_its_restart() {
    let steps = "step=[\
        { at = '10min', kill_cluster_service = 'db-*' }, \
        { at = '10min 10s', stop_cluster_service = 'db-*' }]";
    let why = why("rooms", &["--set", steps, "--metric", "cluster.sales.downtime"]);
    assert_eq!(why.waited_for("cluster.service-restarting"), 10.0);
    assert_contains(&why.causes()[0]["summary"].to_string(), &["A step stopped", "at 00:10:10"]);
}

#[test]
fn two_faults_that_together_stop_the_cluster_are_both_named() {
    let faults = "fault=[\
        { label = 'block', at = '595s', lasts = '10min', block = { to = 'files', ports = [445] } }, \
        { label = 'split', at = '10min', partition = ['a', 'b'] }]";
    let why = why(
        "why-pause",
        &["--set", faults, "--set", "step=[]", "--metric", "cluster.cluster-group.downtime"],
    );
    assert_eq!(
        (why.codes()[0], why.faults()),
        ("cluster.witness-unreachable", vec!["block", "split"])
    );
}

#[test]
fn a_cluster_that_is_formed_anew_waits_for_the_last_voter_that_it_needs() {
    // The second node to return makes the majority, with the witness.
    let faults = "fault=[\
        { label = 'first', at = '10min', lasts = '1min', power_cut = 'e-1' }, \
        { label = 'needed', at = '10min', lasts = '3min', power_cut = 'w-1' }, \
        { label = 'spare', at = '10min', lasts = '9min', power_cut = ['e-2', 'w-2'] }]";
    let why = why("four", &["--set", faults, "--metric", "cluster.app.downtime"]);
    why.assert_covers("cluster.app.downtime");
    assert_eq!(why.waited_for("cluster.node-down"), 210.0);
    assert_contains(&why.waits()[0].to_string(), &["w-1 is off"]);
}

#[test]
fn a_node_that_the_others_wait_for_is_named_beside_the_reason_that_they_need_it() {
    let faults = "fault=[\
        { label = 'split', at = '10min', partition = [['e-2', 'w-2'], ['e-1', 'w-1', 'share']] }, \
        { label = 'all', at = '10min', lasts = '10s', power_cut = ['e-*', 'w-2'] }, \
        { label = 'needed', at = '10min', lasts = '19s', power_cut = 'w-1' }]";
    let why = why("four", &["--set", faults, "--metric", "cluster.app.downtime"]);
    assert!(why.faults().contains(&"needed"), "{:?}", why.faults());
}

#[test]
fn a_survivor_without_a_vote_is_why_the_group_waits_for_its_owner_to_boot() {
    let fault = "fault=[{ at = '3min', lasts = '25s', power_cut = 'node-2' }]";
    let why = why("no-witness", &["--set", fault, "--metric", "cluster.sql.downtime"]);
    assert_contains(why.summary("cluster.odd-vote"), &["node-1 halted"]);
}

#[test]
fn a_fault_that_began_the_outage_and_made_it_last_is_not_hidden_by_a_simultaneous_one() {
    let faults = "fault=[\
        { at = '3min', lasts = '1min', partition = ['node-1', 'node-2'] }, \
        { at = '3min', lasts = '1s', power_cut = 'node-2' }]";
    let file = file("no-witness");
    let output =
        expect_code(0, &["why", &file, "--set", faults, "--metric", "cluster.sql.downtime"]);
    assert_contains(&output.stdout, &["began it      node-2 lost power"]);
    assert!(!output.stdout.contains("partition"), "{}", output.stdout);
}

#[test]
fn trouble_with_the_witness_in_an_earlier_outage_is_not_blamed_for_a_later_one() {
    let faults = "fault=[\
        { at = '10min', lasts = '90s', partition = ['a', ['b', 'files']] }, \
        { at = '20min', power_cut = 'b' }]";
    let figure = "cluster.cluster-group.total_downtime";
    let why = why("why-pause", &["--set", faults, "--set", "step=[]", "--metric", figure]);
    assert!(!why.0["critical_path"].to_string().contains("quorum_arbitration_time_max"));
}

#[test]
fn taking_a_node_out_of_the_site_that_loses_power_is_no_fix() {
    let fault = "fault=[{ at = '10min', lasts = '10min', power_cut = 'site main' }]";
    let options =
        ["--set", fault, "--set", "host.cloud.site='main'", "--metric", "cluster.sales.downtime"];
    let why = why("rooms", &options);
    assert!(!why.0.to_string().contains("prod.sites"), "{}", why.0["fix"]);
}

#[test]
fn a_fix_that_allows_a_split_brain_is_not_offered() {
    let why = why("four-network", &["--metric", "cluster.app.downtime"]);
    assert!(!why.0["fix"].to_string().contains("cross_site_threshold"), "{}", why.0["fix_caveats"]);
}

#[test]
fn a_fix_that_leaves_clients_out_to_the_end_is_not_offered() {
    let why = why("short-cut", &["--metric", "cluster.g.downtime"]);
    assert!(!why.0["fix"].to_string().contains("cross_subnet_threshold"));
    assert_contains(&why.0.to_string(), &["it does lasting harm: Outage of clients"]);
}

#[test]
fn a_fix_names_the_figures_of_its_own_run_that_get_worse() {
    let ttl = "cluster.m.group.g.resource.name.host_record_ttl=5min";
    let why = why("short-cut", &["--set", ttl, "--metric", "cluster.g.downtime"]);
    assert_contains(&why.0["fix_caveats"].to_string(), &["Outage of clients", "with this change"]);
}

#[test]
fn a_lease_that_ends_during_a_freeze_is_why_the_group_restarts() {
    let fault = "fault=[{ at = '10min', lasts = '15s', pause = 'db-1' }]";
    let why = why("rooms", &["--set", fault, "--metric", "cluster.sales.downtime"]);
    assert_contains(why.summary("cluster.lease-expired"), &["lease_timeout"]);
}

#[test]
fn a_client_that_is_paused_is_not_trying_to_connect() {
    let faults = "fault=[\
        { at = '10min', power_cut = 'db-1' }, { label = 'nap', at = '605s', lasts = '5min', pause = 'pc' }]";
    let why = why("rooms", &["--set", faults, "--metric", "connections.office.outage"]);
    assert_eq!(why.faults()[0], "nap");
    assert!(why.waited_for("host.paused") > 240.0, "{:?}", why.waits());
}

#[test]
fn a_name_that_is_not_resolved_is_not_blamed_on_a_cache() {
    let faults = "fault=[{ at = '9min', lasts = '5min', power_cut = 'dc' }, \
        { at = '10min', power_cut = 'db-1' }]";
    let listener = "cluster.prod.group.sales.resource.listener";
    let (ttl, one) = (
        format!("{listener}.host_record_ttl=1min"),
        format!("{listener}.register_all_providers_ip=false"),
    );
    let why = why(
        "rooms",
        &["--set", faults, "--set", &ttl, "--set", &one, "--metric", "connections.office.outage"],
    );
    assert_contains(&why.causes()[0]["summary"].to_string(), &["finds no address"]);
    assert!(why.waited_for("cluster.host-record-ttl") < 180.0, "{:?}", why.waits());
}

#[test]
fn a_subnet_that_is_down_has_no_master_browser_whatever_the_timers() {
    let fault = "fault=[{ label = 'down', at = '1h', lasts = '20min', subnet_down = 'lan' }]";
    let why = why("master-dies", &["--set", fault, "--metric", "browser.time_without_master"]);
    why.assert_covers("browser.time_without_master");
    assert_eq!((why.codes(), why.faults()), (vec!["browser.host-absent"], vec!["down"]));
}

#[test]
fn the_arbitration_with_which_a_node_forms_the_cluster_is_a_wait_of_its_own() {
    let faults = "fault=[\
        { at = '10min', power_cut = 'b' }, { at = '10min', lasts = '1min', power_cut = 'a' }]";
    let why = why(
        "why-pause",
        &["--set", faults, "--set", "step=[]", "--metric", "cluster.cluster-group.downtime"],
    );
    assert!(why.waited_for("cluster.slow-arbitration") >= 6.0, "{:?}", why.waits());
}

#[test]
fn a_move_that_begins_during_an_outage_is_named() {
    let steps = "step=[\
        { at = '10min', fail_resource = 'ip-east' }, { at = '601s', stop_cluster_service = 'e-1' }]";
    let why = why("four", &["--set", steps, "--metric", "cluster.app.downtime"]);
    assert_contains(why.summary("cluster.moved"), &["its cluster service is stopping"]);
}

/// Explains the downtime of the group of the scenario `majority`, after `overrides` have changed it.
fn why_with(overrides: &[&str]) -> Why {
    let mut options = Vec::from_iter(overrides.iter().flat_map(|&text| ["--set", text]));
    options.extend(["--metric", "cluster.app.downtime"]);
    why("majority", &options)
}

#[test]
fn a_move_that_only_changes_its_destination_is_named_once() {
    let why = why_with(&[
        "cluster.mars.quorum=q",
        "cluster.mars.disk.q.letter=Q",
        "host.node-*.service.App.stops_in=12s",
        "cluster.mars.group.app.resource.app={ type = 'generic-service', service = 'App' }",
        "cluster.mars.group.app.starts_on=node-2",
        "step=[{ at = '300s', stop_cluster_service = 'node-2' }, { at = '301s', shut_down = 'node-1' }]",
    ]);
    assert_eq!(why.codes().iter().filter(|&&code| code == "cluster.moved").count(), 1);
}

#[test]
fn a_step_that_cancels_the_restart_of_halted_services_is_named_instead_of_their_partition() {
    let why = why_with(&[
        "host.node-*.profile=w2022",
        "cluster.mars.quorum=node-majority",
        "cluster.mars.group.app.starts_on=node-1",
        "fault=[{ label = 'cut', at = '300s', lasts = '2min', partition = ['node-2', 'node-{1,3}'] }, \
         { at = '300s', lasts = '20s', power_cut = 'node-1' }]",
        "step=[{ at = '340s', stop_cluster_service = ['node-2', 'node-3'] }]",
    ]);
    assert_contains(why.summary("cluster.service-stopped"), &["A step stopped"]);
    assert!(!why.codes().contains(&"network.partition"), "{:?}", why.codes());
}

/// Explains the downtime of a group that runs on node-2 of a majority node set until `faults` and `steps`.
fn why_in_majority(faults: &str, steps: &str) -> Why {
    let placement = "{ at = '2min', move_group = { group = 'app', to = 'node-2' } }";
    let (faults, steps) = (format!("fault=[{faults}]"), format!("step=[{placement}, {steps}]"));
    why("majority", &["--set", &faults, "--set", &steps, "--metric", "cluster.app.downtime"])
}

#[test]
fn a_partition_that_leaves_the_owner_a_majority_does_not_begin_the_outage() {
    let faults = "\
        { label = 'harmless', at = '300s', partition = ['node-1', ['node-2', 'node-3']] }, \
        { label = 'fatal', at = '302s', lasts = '40s', \
          partition = { from = ['node-1', 'node-3'], to = ['node-2'], one_way = true } }";
    let why = why_in_majority(faults, "");
    why.assert_covers("cluster.app.downtime");
    assert_eq!(why.waits()[0]["from_ns"], 302_000_000_000_u64);
    assert_eq!(why.trigger(), "fatal");
}

#[test]
fn the_restart_delay_after_a_halt_is_a_cause_if_the_cluster_waits_for_it() {
    let split = "\
        { at = '5min', lasts = '30s', partition = ['node-1', ['node-2', 'node-3']] }, \
        { at = '5min', lasts = '30s', partition = ['node-2', ['node-1', 'node-3']] }";
    let why = why_in_majority(split, "");
    assert_contains(why.summary("cluster.service-restarting"), &["service_restart_delay"]);

    let lasting = why_in_majority(&split.replace("30s", "2min"), "");
    assert!(!lasting.codes().contains(&"cluster.service-restarting"), "{:?}", lasting.codes());
}

#[test]
fn a_shutdown_begins_the_outage_even_if_a_power_cut_ends_it() {
    let fault = "{ at = '300030ms', lasts = '5s', power_cut = 'node-2' }";
    let why = why_in_majority(fault, "{ at = '5min', shut_down = ['node-1', 'node-2'] }");
    let began = |cause: &&Value| cause["role"] == "trigger" || cause["is_also_trigger"] == true;
    let triggers = Vec::from_iter(why.causes().iter().filter(began).map(|cause| &cause["summary"]));
    assert_contains(&format!("{triggers:?}"), &["node-2 began to shut down at 00:05:00"]);
    assert!(!format!("{triggers:?}").contains("lost power"), "{triggers:?}");
}

#[test]
fn a_node_that_takes_over_much_later_is_not_awaited_during_an_earlier_fault() {
    let faults = "fault=[\
        { at = '7min', partition = ['office', ['main', 'annex']] }, \
        { at = '9min', lasts = '15s', power_cut = 'site annex' }, \
        { at = '15min', pause = 'db-1' }]";
    let why = why("rooms", &["--set", faults, "--metric", "cluster.sales.downtime"]);
    assert_eq!(seconds(&why.waits()[0]), 8.0 * 60.0, "{:?}", why.waits());
}

#[test]
fn a_blocked_witness_holds_a_founder_up_but_does_not_begin_the_outage() {
    let faults = "fault=[\
        { at = '10min', power_cut = 'b' }, { at = '10min', lasts = '1s', power_cut = 'a' }, \
        { label = 'block', at = '10min', lasts = '80s', block = { to = 'files', ports = [445] } }]";
    let figure = "cluster.cluster-group.downtime";
    let why = why("why-pause", &["--set", faults, "--set", "step=[]", "--metric", figure]);
    assert_contains(why.summary("cluster.witness-unreachable"), &["files cannot be reached"]);
    assert_contains(&why.0["critical_path"].to_string(), &["a cannot form the cluster: "]);
    assert!(!why.0["causes"].to_string().contains("At the same time"), "{:?}", why.causes());
}

#[test]
fn the_lack_of_an_improvement_is_stated() {
    let fault = "fault=[{ at = '10min', power_cut = 'db-*' }]";
    let text = output_of(
        0,
        &["why", &file("rooms"), "--set", fault, "--metric", "cluster.sales.downtime"],
    );
    assert_contains(&text, &["No setting was found", "winstorm survive"]);
}

#[test]
fn a_subnet_lacks_a_master_browser_until_a_host_misses_it_and_an_election_ends() {
    let why = why("master-dies", &["--metric", "browser.time_without_master"]);
    why.assert_covers("browser.time_without_master");
    assert_eq!((why.codes()[0], why.trigger()), ("browser.master-not-missed", "cut"));
    assert!(why.waited_for("browser.election-pending") > 0.0);
}

#[test]
fn the_halt_of_a_node_that_the_clients_cannot_reach_either_is_no_cause() {
    let why = why("dead-link", &["--metric", "cluster.sales.downtime"]);
    assert!(!why.0["causes"].to_string().contains("halted"), "{:?}", why.causes());
}

#[test]
fn the_longest_of_two_outages_has_one_cause_and_their_total_has_two() {
    let faults = "fault=[\
        { label = 'short', at = '5min', lasts = '15s', partition = ['pc', 'db-*'] }, \
        { label = 'long', at = '10min', power_cut = 'db-1' }]";
    for (figure, expected) in [
        ("cluster.sales.downtime", &["long"][..]),
        ("cluster.sales.total_downtime", &["long", "short"]),
    ] {
        let why = why("rooms", &["--set", faults, "--metric", figure]);
        let mut labels = why.faults();
        labels.sort_unstable();
        assert_eq!(labels, expected, "{figure}");
    }
}

#[test]
fn a_figure_of_zero_and_a_run_that_passes_get_no_cause() {
    let zero = why("rooms", &["--metric", "cluster.sales.total_downtime"]);
    assert_eq!(zero.0["metrics"]["cluster.sales.total_downtime"]["max"], json!(0.0));
    assert!(zero.0["causes"].is_null() && zero.0["critical_path"].is_null(), "{}", zero.0);

    let passes = "expect=[{ always = 'up', downtime = { group = 'sales', at_most = '1min' } }]";
    let text = output_of(1, &["why", &file("rooms-cut"), "--set", passes]);
    assert_contains(&text, &["seed 1 does not fail"]);
}
