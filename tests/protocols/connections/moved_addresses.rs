//! An address that moves within its subnet, with and without an announcement.

use crate::lab;
use crate::support::{DNS, is_close, noted_at, outage};
use winstorm_base::SortedSet;
use winstorm_scenario::metrics::RunResult;

/// The time at which the address's owner loses power, in seconds.
const FAILURE: f64 = 90.0;

/// Returns a scenario in which a Linux client uses an address on its own subnet. Another node takes the
/// address about `downtime_s` after the failure. `keys` are those of the workload.
fn scenario(is_announced: bool, downtime_s: u32, keys: &str) -> String {
    // The new owner probes for the address for three seconds.
    let threshold = downtime_s - 3;
    format!(
        r#"
title = "an address moves"
duration = "220s"
subnet.lan = {{ network = "10.1.0.0/24", gratuitous_arp = {is_announced} }}
host.dns = {{ on = "lan", profile = "w2019", dns_server.zones = [{{ name = "corp.example" }}] }}
host."node-{{1..3}}" = {{ on = "lan", profile = "w2019", nbt = false, {DNS} }}
host.client = {{ on = "lan", profile = "samba", nbt = false, {DNS} }}
workload.app.connections = {{ hosts = "client", to = "SALES", client = "jtds", {keys} }}
fault = [{{ at = "{FAILURE}s", lasts = "130s", power_cut = "owner-of sales" }}]

[cluster.prod]
nodes = "node-*"
networks.lan = "all"
same_subnet_threshold = {threshold}
group.sales.resource.ip = {{ type = "ip-address", address = "10.1.0.50" }}
group.sales.resource.name = {{ type = "network-name", name = "SALES", depends_on = ["ip"] }}
"#
    )
}

const BUSY: &str = "from = '85s', every = '100ms'";

fn reset_after(result: &RunResult) -> f64 {
    noted_at(result, "app loses its connection").expect("the connection is reset") - FAILURE
}

#[test]
fn a_busy_connection_is_reset_at_its_next_retransmission() {
    for (downtime_s, measured) in [(15, 27.0), (30, 54.0)] {
        let simulated = reset_after(&lab::run(&scenario(true, downtime_s, BUSY)));
        assert!(is_close(simulated, measured), "{simulated} s after a downtime of {downtime_s} s");
    }
}

#[test]
fn after_two_minutes_a_busy_connection_is_reset_after_133_or_160_seconds() {
    let mut seen = SortedSet::new();
    for seed in 1..=8 {
        let simulated =
            reset_after(&lab::run_seed(&scenario(true, 120, BUSY).replace("220s", "5min"), seed));
        let measured = [133, 160].into_iter().find(|&real| is_close(simulated, real.into()));
        seen.insert(measured.unwrap_or_else(|| panic!("seed {seed}: {simulated} s")));
    }
    assert_eq!(Vec::from_iter(seen), [133, 160]);
}

#[test]
fn without_an_announcement_a_busy_connection_is_reset_after_54_or_107_seconds() {
    let mut seen = SortedSet::new();
    for seed in 1..=8 {
        let simulated = reset_after(&lab::run_seed(&scenario(false, 15, BUSY), seed));
        let measured = [54, 107].into_iter().find(|&real| is_close(simulated, real.into()));
        seen.insert(measured.unwrap_or_else(|| panic!("seed {seed}: {simulated} s")));
    }
    assert_eq!(Vec::from_iter(seen), [54, 107]);
}

#[test]
fn without_an_announcement_new_connections_fail_until_the_entry_has_been_probed() {
    let keys = "from = '85s', every = '500ms', retry_after = '250ms', keeps_connection = false, \
                address_timeout = '250ms'";
    let length = |is_announced, seed| {
        let result = lab::run_seed(&scenario(is_announced, 10, keys), seed);
        (
            outage(&result, "app").length().as_secs_f64(),
            lab::figure(&result, "cluster.sales.downtime"),
        )
    };
    for seed in 1..=4 {
        let (seconds, _) = length(false, seed);
        // Measured: 24 to 51 s.
        assert!((22.0..=54.0).contains(&seconds), "seed {seed}: {seconds} s");
    }
    let (seconds, downtime) = length(true, 1);
    assert!(seconds - downtime < 1.0, "{seconds} s after a downtime of {downtime} s");
}

#[test]
fn a_connection_through_an_old_entry_takes_as_long_as_measured() {
    let mut text = scenario(false, 10, "from = '60s', until = '61s', every = '100ms'");
    text += "[workload.late.connections]\nhosts = 'client'\nto = 'SALES'\nclient = 'jtds'\nfrom = '150s'";
    let simulated = lab::figure(&lab::run(&text), "connections.late.connect_time");
    assert!(is_close(simulated, 11.4), "{simulated} s");
}

/// Runs a scenario in which a Windows NT client looks up a name every 5 s at a clustered WINS server.
/// `events` are its steps and faults.
fn run_with_clustered_wins(events: &str) -> RunResult {
    lab::run(&format!(
        r#"
title = "a client misses the announcement of a moved address"
duration = "12min"
subnet.office = "10.1.0.0/24"
host.node-1 = {{ on = "office", profile = "w2k", switch = "rack" }}
host.node-2 = {{ on = "office", profile = "w2k" }}
host.files = {{ on = "office", boot = "3min", nbt = {{ servers = ["10.1.0.50"] }} }}
host.client = {{ on = "office", switch = "desk", boot = "3min", nbt = {{ servers = ["10.1.0.50"], node_type = "P" }} }}
{events}
workload.work.lookups = {{ hosts = "client", names = ["files"], every = "5s", cache = false, from = "5min" }}

[cluster.mars]
nodes = "node-*"
networks.office = "all"
quorum = "quorum"
disk = {{ quorum = {{ letter = "Q" }}, names = {{ letter = "W" }} }}

[cluster.mars.group.names.resource]
disk = {{ type = "physical-disk", disk = "names" }}
ip = {{ type = "ip-address", address = "10.1.0.50" }}
name = {{ type = "network-name", name = "NAMES", depends_on = ["ip"] }}
wins = {{ type = "wins", depends_on = ["disk", "ip", "name"], database_path = 'W:\wins\' }}
"#
    ))
}

const MOVE: &str = "step = [{ at = '6min', move_group = { group = 'names' } }]";

#[test]
fn a_host_that_receives_no_broadcasts_misses_the_announcement() {
    let of_move = lab::figure(&run_with_clustered_wins(MOVE), "lookup.failed");
    assert!(of_move < 8.0);
    let block = "block = { to = 'client', only_broadcasts = true }";
    let deaf = run_with_clustered_wins(&format!(
        "{MOVE}\nfault = [{{ label = 'deaf', at = '5min', lasts = '2min', {block} }}]"
    ));
    // Windows NT keeps an entry that is in use for ten minutes, which is beyond the end of the run.
    let failed = lab::figure(&deaf, "lookup.failed");
    assert!(failed > 50.0 && failed > 4.0 * of_move);
}

#[test]
fn no_entry_stays_outdated_when_a_switch_returns() {
    let outage = |switch| format!("{{ at = '350s', lasts = '190s', switch_down = '{switch}' }}");
    let client_is_cut_off = format!("{MOVE}\nfault = [{}]", outage("desk"));
    let power_cut = "{ at = '6min', lasts = '6min', power_cut = 'node-2' }";
    let new_owner_is_cut_off = format!("fault = [{}, {power_cut}]", outage("rack"));
    for events in [new_owner_is_cut_off, client_is_cut_off] {
        // The switch is down for 38 lookups, and 36 more follow.
        let failed = lab::figure(&run_with_clustered_wins(&events), "lookup.failed");
        assert!((30.0..45.0).contains(&failed), "{failed} failed lookups with {events}");
    }
}
