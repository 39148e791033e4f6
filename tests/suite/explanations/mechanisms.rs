//! Tests what the investigators say about ordinary failures, before any rerun: the mechanism, the longest
//! wait first, and only those faults whose effect the run has recorded.

use super::role_causes::diagnose;
use crate::support::files::read_file;
use winstorm_scenario::metrics::{Cause, CauseRole};

/// Returns the causes of the first failure of a scenario in `data/mechanisms`, one a line.
fn causes(name: &str, overrides: &[&str]) -> String {
    let text = read_file(format!("tests/suite/data/mechanisms/{name}.toml"));
    let findings = diagnose(&text, overrides, false).unwrap_or_else(|problem| panic!("{problem}"));
    let line = |cause: &Cause| {
        let role = match cause.role {
            Some(CauseRole::Trigger) => "trigger".into(),
            Some(CauseRole::Delay(length)) => format!("delay of {} s", length.secs()),
            Some(CauseRole::Blocker) => "blocker".into(),
            None => "cause".into(),
        };
        let fault = cause.fault.as_ref().map_or(String::new(), |label| format!(", fault {label}"));
        format!("{} ({role}{fault}): {}\n", cause.code, cause.summary)
    };
    findings.causes.iter().map(line).collect()
}

#[test]
fn a_browse_list_that_is_filling_again_says_why_it_lost_its_entries() {
    let outage = causes("controller-off", &[]);
    let restart = causes("controller-off", &["fault.1.at=05:24", "fault.1.lasts=3min"]);
    let cut = "fault=[{ at = '04:25', lasts = '1h', router_down = 'gate' }]";
    insta::assert_snapshot!([outage, restart, causes("controller-off", &[cut])].join("\n"));
}

#[test]
fn a_master_that_missed_the_domain_master_names_the_wins_server_that_was_off() {
    let wins = [
        "host.wins={ on = 's0', wins = true }",
        "host.*.nbt.servers=['wins']",
        "host.pdc.wins=false",
    ];
    let fault = "fault=[{ at = '04:08', lasts = '80min', power_cut = 'wins' }]";
    insta::assert_snapshot!(causes("controller-off", &[&wins[..], &[fault]].concat()));
}

#[test]
fn a_late_replica_has_its_longest_wait_first_whatever_asks_for_it() {
    let knows = "expect=[{ always = 'x', from = '06:00', server_knows = { server = 'wins-south', name = 'erp' } }]";
    let finds = "expect=[{ always = 'x', from = '06:00', hosts_resolve = { hosts = 'south-1', name = 'erp' } }]";
    let lookup = "step=[{ at = '06:01', lookup = { on = 'south-1', name = 'erp' } }]";
    let only_south = "host.south-1.nbt.servers=['wins-south']";
    let all = [&[][..], &[knows], &[finds, lookup, only_south]];
    insta::assert_snapshot!(all.map(|overrides| causes("suspended-pulls", overrides)).join("\n"));
}

#[test]
fn the_fault_from_whose_end_a_convergence_time_counts_is_not_said_to_have_begun_it() {
    let limit = "expect=[{ always = 'x', metric = { name = 'fault.block-wins-south.convergence_time', at_most = '1h' } }]";
    insta::assert_snapshot!(causes("suspended-pulls", &[limit]));
}

#[test]
fn a_lost_notification_is_why_a_replica_waits_for_the_schedule() {
    // NT 4.0 opens a connection for each notification, and later versions keep one open.
    let nt = causes("lost-notification", &["host.wins-*.profile=nt40"]);
    insta::assert_snapshot!([causes("lost-notification", &[]), nt].join("\n"));
}

#[test]
fn a_disconnected_node_takes_the_group_because_it_has_the_only_vote() {
    insta::assert_snapshot!(causes("only-vote", &[]));
}

#[test]
fn a_voter_that_was_cut_off_before_it_went_down_was_lost_by_the_cut() {
    let limit = "expect=[{ always = 'x', downtime = { group = 'sales', at_most = '10s' } }]";
    insta::assert_snapshot!(causes("cut-off-reboot", &[limit]));
}

#[test]
fn changes_that_waited_for_a_slow_disk_are_not_blamed_on_the_save_delay() {
    let at_once = causes("stall", &["cluster.fin.checkpoint_save_delay=0s"]);
    insta::assert_snapshot!([causes("stall", &[]), at_once].join("\n"));
}

#[test]
fn a_wrong_value_in_a_checkpoint_began_the_outage_and_past_waits_keep_nothing_down() {
    insta::assert_snapshot!(causes("parameter-comes-back", &[]));
}

#[test]
fn a_static_mapping_outlives_its_deletion_on_another_server() {
    insta::assert_snapshot!(causes("static-mapping", &[]));
}

#[test]
fn a_silent_replica_is_disconnected_by_the_session_timeout() {
    let block = "fault=[{ at = '10min', lasts = '14s', block = { to = 'sql-2', ports = [5022] } }]";
    let all = [&[][..], &[block]];
    insta::assert_snapshot!(all.map(|overrides| causes("stunned-secondary", overrides)).join("\n"));
}

#[test]
fn a_computer_cannot_have_the_name_of_its_workgroup() {
    insta::assert_snapshot!(causes("named-like-workgroup", &[]));
}
