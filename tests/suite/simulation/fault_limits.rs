//! Tests that no fixed limit changes the effect or the figures of a fault in silence.

use crate::lab;
use winstorm_test_support::assert_contains;

const OFFICE: &str = r#"
title = "an office"
duration = "20min"
subnet.lan = "10.1.0.0/24"
host."{first,second}" = { on = "lan", wins = true }
host.pc = { on = "lan", nbt = { servers = ["first", "second"], node_type = "P" } }
host.other.on = "lan"
"#;

fn with_blips(every: &str) -> String {
    format!("{OFFICE}[[fault]]\nat = '3min'\nevery = '{every}'\nlasts = '1ms'\npause = 'other'\n")
}

#[test]
fn a_fault_repeats_until_the_end_of_the_run() {
    let starts = winstorm_explore::Snapshots::fault_times(&lab::plan(&with_blips("10ms")), 1);
    assert_eq!(starts.len(), 102_000);
}

#[test]
fn more_occurrences_than_a_run_can_number_are_an_error() {
    let errors = lab::errors_of(&with_blips("100us").replace("'1ms'", "'1us'"));
    assert_contains(&errors, &["faults occur 10,200,000 times", "at most 8,000,000"]);
}

#[test]
fn the_metrics_of_a_fault_cover_all_its_occurrences() {
    let text = with_blips("2s").replace("'1ms'", "'1s'")
        + "[workload.work.lookups]\nhosts = 'pc'\nnames = 'second'\nevery = '1s'\nfrom = '15min'\n\
           cache = false\n";
    assert!(lab::figure(&lab::run(&text), "fault.pause-other.packets_sent") > 100.0);
}

#[test]
fn other_faults_do_not_hide_the_detection_of_a_long_outage() {
    let outage = "[[fault]]\nlabel = 'cut'\nat = '2min'\npower_cut = 'first'\n\
                  [workload.work.lookups]\nhosts = 'pc'\nnames = 'second'\nevery = '10s'\n\
                  from = '15min'\ncache = false\n";
    let detection =
        |every| lab::figure(&lab::run(&(with_blips(every) + outage)), "fault.cut.detection_time");
    assert!(detection("1min") < 1000.0, "the client gives up before the end of the run");
    assert_eq!(detection("6s"), detection("1min"));
}

#[test]
fn a_run_warns_if_a_paused_host_drops_packets() {
    let warnings = |lasts: &str| {
        let text = format!(
            "{OFFICE}fault = [{{ at = '2min', lasts = '{lasts}', pause = 'first' }}]\n\
             host.'user-{{1..20}}' = {{ on = 'lan', nbt.servers = ['first'] }}\n\
             workload.work.lookups = {{ hosts = 'user-*', names = 'user-*', every = '30s', cache = false }}"
        );
        lab::run(&text).warnings.join("\n")
    };
    assert_contains(&warnings("15min"), &["limit of 512 packets that wait for a paused host"]);
    assert!(!warnings("10s").contains("limit of"));
}
