//! What a simulated host costs: at most 2 KB at rest, its client machine included, and nothing that grows
//! while it rests.
//!
//! A run reports the program's live bytes at given moments. Two runs that differ in nothing but the number
//! of hosts give the cost of a host.

use crate::lab::{figure, plan, run};
use crate::{alone, counting};
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime};
use winstorm_explore::RunOptions;

/// Most bytes a host may cost at rest.
const HOST_BYTES_MAX: i64 = 2048;

/// Hosts that boot within ten minutes and then do nothing for the rest of the day. They find their names by
/// broadcast: nobody else keeps anything for them.
fn idle(hosts: usize) -> String {
    format!(
        r#"
title = "{hosts} idle hosts"
duration = "1d"
subnet.office = "10.1.0.0/16"
host.first = {{ on = "office" }}
[host."desk-{{1..{hosts}}}"]
on = "office"
boot = "00:00..00:10"
nbt = {{ node_type = "B" }}
"#
    )
}

/// The same with a WINS server that knows them.
fn registered(hosts: usize) -> String {
    let text = idle(hosts).replace(
        "host.first = { on = \"office\" }",
        "host.wins = { on = \"office\", wins = true }",
    );
    text.replace("{ node_type = \"B\" }", "{ servers = [\"wins\"] }")
}

/// The same with addresses from a DHCP server, for longer than the run.
fn leased(hosts: usize) -> String {
    let server = concat!(
        r#"host.first = { on = "office", address = "10.1.255.1", dhcp_server = { lease = "8d", "#,
        r#"scopes = [{ subnet = "office", range = "10.1.1.0..10.1.60.255" }] } }"#,
    );
    let text = idle(hosts).replace("host.first = { on = \"office\" }", server);
    text.replace("nbt = { node_type = \"B\" }", "nbt = { node_type = \"B\" }\ndhcp = true")
}

/// Live bytes of a run, the plan included, at each of its 200 steps.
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
    // What the looking itself cost: entries of the map, a few dozen bytes a step.
    seen
}

fn at(hours: u64) -> SimTime {
    SimTime::ZERO + SimDuration::from_hours(hours)
}

/// Live bytes at the first step from this time on.
fn bytes_at(seen: &BTreeMap<SimTime, i64>, time: SimTime) -> i64 {
    *seen.range(time..).next().expect("the run goes on until then").1
}

/// What one more host costs, between runs of 500 and of 2,000, at these hours of the run. Lists that double
/// have nearly no room left at both numbers. More hosts would tell the same and take longer: each claim of
/// their workgroup's name is heard by all who hold it.
fn cost_of_a_host<const N: usize>(text: fn(usize) -> String, hours: [u64; N]) -> [i64; N] {
    let (few, many) = (live_bytes(&text(500)), live_bytes(&text(2_000)));
    hours.map(|hour| (bytes_at(&many, at(hour)) - bytes_at(&few, at(hour))) / 1_500)
}

#[test]
fn a_host_at_rest_costs_at_most_2_kb_and_no_more_tomorrow() {
    let _turn = alone();
    let [soon, later] = cost_of_a_host(idle, [1, 23]);
    println!("a host at rest: {soon} bytes after an hour, {later} after a day");
    assert!(soon > 200, "{soon} bytes: what is measured here?");
    assert!(soon <= HOST_BYTES_MAX, "{soon} bytes a host");
    assert!(later <= soon + 8, "{soon} bytes a host after an hour, {later} after a day");
}

#[test]
fn a_registered_host_costs_at_most_2_kb_and_its_records() {
    let _turn = alone();
    let [soon, later] = cost_of_a_host(registered, [1, 23]);
    println!(
        "a registered host: {soon} bytes after an hour, {later} after a day, its records included"
    );
    // The server's records in memory, on the simulated disk and in the measures are not the host's.
    assert!(soon <= 2 * HOST_BYTES_MAX, "{soon} bytes a host");
    assert!(later <= soon + 64, "{soon} bytes a host after an hour, {later} after a day");
}

#[test]
fn a_host_with_a_lease_costs_at_most_2_kb_and_what_the_server_keeps() {
    let _turn = alone();
    // What goes with the server's memory and disk was the server's. All the rest counts for the host, its
    // part of the plan and of the measures too.
    let text =
        |hosts| leased(hosts) + "[[fault]]\nat = \"22:00\"\nlasts = \"10min\"\nwipe = \"first\"\n";
    assert_eq!(figure(&run(&text(20)), "dhcp.leases"), 20.0);
    let [soon, later, own] = cost_of_a_host(text, [1, 21, 23]);
    println!("a host with a lease: {own} bytes, and {} at the server", later - own);
    let [bare] = cost_of_a_host(idle, [1]);
    assert!(soon <= bare + 768, "{soon} bytes a host, {bare} without a lease");
    assert!(own <= HOST_BYTES_MAX, "{own} bytes a host");
    assert!((16..=384).contains(&(later - own)), "{later} bytes with the server's, {own} without");
    assert!(later <= soon + 8, "{soon} bytes a host after an hour, {later} after a day");
}
