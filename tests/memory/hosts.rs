//! Checks that an idle simulated host, including its client state machine, uses at most 2 KB and
//! does not grow.
//!
//! A run reports the program's live bytes at given times. The cost of a host is derived from two
//! runs that differ only in the number of hosts.

use crate::lab::{figure, plan, run};
use crate::{counting, exclusive};
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime};
use winstorm_explore::RunOptions;
use winstorm_test_size::sized;

/// Maximum number of bytes per idle host.
const HOST_BYTES_MAX: i64 = 2048;
/// Returns the smaller number of hosts in a comparison.
fn few_hosts() -> usize {
    sized(500, 125)
}

/// Returns a scenario whose hosts boot within ten minutes and then stay idle all day. The hosts
/// register by broadcast, so no other host stores anything for them. The length of their names counts
/// toward their size.
fn idle(hosts: usize) -> String {
    format!(
        r#"
title = "{hosts} idle hosts"
duration = "1d"
subnet.office = "10.1.0.0/16"
host.first = {{ on = "office" }}
[host."idle-{{1..{hosts}}}"]
on = "office"
boot = "00:00..00:10"
nbt = {{ node_type = "B" }}
"#
    )
}

/// Returns the `idle` scenario with a WINS server at which the hosts register.
fn registered(hosts: usize) -> String {
    let text = idle(hosts).replace(
        "host.first = { on = \"office\" }",
        "host.wins = { on = \"office\", wins = true }",
    );
    text.replace("{ node_type = \"B\" }", "{ servers = [\"wins\"] }")
}

/// Returns the `idle` scenario with DHCP leases that outlast the run.
fn leased(hosts: usize) -> String {
    let server = concat!(
        r#"host.first = { on = "office", address = "10.1.255.1", dhcp_server = { lease = "8d", "#,
        r#"scopes = [{ subnet = "office", range = "10.1.1.0..10.1.60.255" }] } }"#,
    );
    let text = idle(hosts).replace("host.first = { on = \"office\" }", server);
    text.replace("nbt = { node_type = \"B\" }", "nbt = { node_type = \"B\" }\ndhcp = true")
}

/// Returns the live bytes of a run, including its plan, at each of its 200 steps.
fn live_bytes(text: &str) -> BTreeMap<SimTime, i64> {
    let before = counting::live();
    let plan = plan(text);
    let mut seen = BTreeMap::new();
    let mut look = |at: SimTime| {
        seen.insert(at, counting::live() - before);
        true
    };
    let options = RunOptions { progress: Some(&mut look), ..RunOptions::default() };
    winstorm_explore::run("laboratory", &plan, options).expect("a world");
    // The samples include the cost of sampling: a map entry of a few dozen bytes per step.
    seen
}

fn at(hours: u64) -> SimTime {
    SimTime::ZERO + SimDuration::from_hours(hours)
}

/// Returns the live bytes at the first step at or after `time`.
fn bytes_at(seen: &BTreeMap<SimTime, i64>, time: SimTime) -> i64 {
    *seen.range(time..).next().expect("the run reaches this time").1
}

/// Returns the marginal bytes per host, between runs of `few` and four times as many hosts, at the
/// given hours.
///
/// At both sizes, vectors that grow by doubling have almost no spare capacity. More hosts would
/// give the same result but take longer, because every member of the workgroup receives each
/// registration of its name.
fn cost_of_a_host<const N: usize>(
    text: fn(usize) -> String,
    few: usize,
    hours: [u64; N],
) -> [i64; N] {
    let (small, large) = (live_bytes(&text(few)), live_bytes(&text(4 * few)));
    hours.map(|hour| (bytes_at(&large, at(hour)) - bytes_at(&small, at(hour))) / (3 * few as i64))
}

#[test]
fn a_host_at_rest_costs_at_most_2_kb_and_no_more_tomorrow() {
    let _turn = exclusive();
    let [soon, later] = cost_of_a_host(idle, few_hosts(), [1, 23]);
    println!("a host at rest: {soon} bytes after an hour, {later} after a day");
    assert!(soon > 200, "{soon} bytes: too few to be the size of a host");
    assert!(soon <= HOST_BYTES_MAX, "{soon} bytes a host");
    assert!(later <= soon + 8, "{soon} bytes a host after an hour, {later} after a day");
}

#[test]
fn a_registered_host_costs_at_most_2_kb_and_its_records() {
    let _turn = exclusive();
    let [soon, later] = cost_of_a_host(registered, few_hosts(), [1, 23]);
    println!(
        "a registered host: {soon} bytes after an hour, {later} after a day, its records included"
    );
    // The server's records in memory, on the simulated disk and in the metrics do not count against
    // the host.
    assert!(soon <= 2 * HOST_BYTES_MAX, "{soon} bytes a host");
    assert!(later <= soon + 64, "{soon} bytes a host after an hour, {later} after a day");
}

#[test]
fn a_host_with_a_lease_costs_at_most_2_kb_and_what_the_server_keeps() {
    let _turn = exclusive();
    // Whatever wiping the server frees belonged to the server. Everything else counts against the
    // host, including its share of the plan and the metrics.
    let text =
        |hosts| leased(hosts) + "[[fault]]\nat = \"22:00\"\nlasts = \"10min\"\nwipe = \"first\"\n";
    assert_eq!(figure(&run(&text(20)), "dhcp.leases"), 20.0);
    // These hosts are close to the limit, and smaller runs overstate their size.
    let [soon, later, own] = cost_of_a_host(text, 500, [1, 21, 23]);
    println!("a host with a lease: {own} bytes, and {} at the server", later - own);
    let [bare] = cost_of_a_host(idle, few_hosts(), [1]);
    assert!(soon <= bare + 768, "{soon} bytes a host, {bare} without a lease");
    assert!(own <= HOST_BYTES_MAX, "{own} bytes a host");
    assert!((16..=384).contains(&(later - own)), "{later} bytes with the server's, {own} without");
    assert!(later <= soon + 8, "{soon} bytes a host after an hour, {later} after a day");
}
