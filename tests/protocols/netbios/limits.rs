//! Tests that a NetBT client makes any number of lookups, and that a run reports the limits that
//! remain.

use crate::lab::{figure, run};
use winstorm_scenario::metrics::RunResult;

const DISTANT_SERVER: &str = r#"
title = "many lookups at once"
duration = "5min"
subnet = { a = "10.1.0.0/16", b = "10.2.0.0/24" }
link.line = { joins = ["a", "b"], bandwidth = "100Mbit/s", delay = "400ms" }
host.wins = { on = "a", wins = true, cpu = { registration = "1ms", query = "300us" } }  # Fast, so that no queue builds up.
host."pc-{1..300}" = { on = "a", boot = "1min..2min", nbt.servers = ["wins"] }
host.scanner = { on = "b", boot = "1min", nbt.servers = ["wins"] }
workload.scan.lookups = { hosts = "scanner", names = "pc-*", in_turn = true, every = "1ms", distribution = "fixed", from = "180s", until = "180300ms" }
"#;

const LAN: &str = "title = 'limits'\nduration = '5min'\nsubnet.lan = '10.1.0.0/24'\n";

fn warns(result: &RunResult, text: &str) -> bool {
    result.warnings.iter().any(|warning| warning.contains(text))
}

#[test]
fn any_number_of_lookups_can_wait_for_their_answers() {
    let result = run(DISTANT_SERVER);
    assert_eq!(
        (figure(&result, "lookup.count"), figure(&result, "lookup.success")),
        (300.0, 100.0)
    );
}

#[test]
fn a_run_warns_of_a_full_name_table() {
    for (extra, is_full) in [(200, false), (260, true)] {
        let names = Vec::from_iter((0..extra).map(|n| format!("N{n}#20")));
        let result = run(&format!("{LAN}host.files = {{ on = 'lan', names = {names:?} }}"));
        assert_eq!(warns(&result, "the limit of 254 NetBIOS names"), is_full);
    }
}

#[test]
fn a_run_warns_of_registrations_that_find_no_room_for_a_challenge() {
    const CLIENT: &str = "on = 'lan', nbt.servers = ['wins'], names = ['APP{n}#20']";
    for (limit, is_full) in [(3, false), (1, true)] {
        let result = run(&format!(
            "{LAN}fault = [{{ at = '2min', power_cut = 'old-*' }}]
             host.wins = {{ on = 'lan', boot = '0s', wins.challenges_max = {limit} }}
             host.'old-{{1..2}}' = {{ boot = '1min', {CLIENT} }}
             host.'new-{{1..2}}' = {{ boot = '3min', {CLIENT} }}"
        ));
        assert_eq!(warns(&result, "`challenges_max`"), is_full);
    }
}
