//! Checks the estimate of a run's memory against the peak of the heap.

use crate::counting::{live, take_peak};
use crate::{exclusive, lab};
use winstorm_explore::{RunOptions, run};
use winstorm_test_support::scaled::{self, core_router, each, lan, subnets};

/// The estimate may be too high or too low by this factor.
const ERROR_MAX: f64 = 2.0;

/// Returns a scenario with a WINS server, which has the keys `server`, and `n` hosts with `keys`.
fn hosts(n: usize, server: &str, keys: &str) -> String {
    let hosts = format!("[host.'pc{{1..{n}}}']\non = 'lan'\nboot = '00:01..00:10'\n{keys}\n");
    format!(
        "{}[host.hub]\non = 'lan'\nwins.pull_interval = '15min'\n{server}\n{hosts}",
        lan("40min")
    )
}

/// Returns a scenario in which a hub replicates the names of its clients to `spokes` servers.
fn star(spokes: usize, clients: usize) -> String {
    hosts(clients, &format!("wins.partners = ['w{{1..{spokes}}}']"), CLIENT)
        + &format!("[host.'w{{1..{spokes}}}']\non = 'lan'\n")
        + "wins = { pull_interval = '15min', partners = ['hub'] }\n"
}

/// Returns a scenario with a domain of 40 browsers in each of `n` subnets.
fn domain(n: usize) -> String {
    let browsers = |i| {
        format!(
            "[host.'b{i}-{{1..40}}']\non = 's{i}'\nboot = '00:01..00:10'\nbrowser = true
            nbt = {{ servers = ['pdc'], domain = 'corp' }}\n"
        )
    };
    subnets("90min", n)
        + "domain.corp = 'CORP'\nhost.pdc = { on = 'hq', wins = true, browser = true, \
           nbt = { domain = 'corp', role = 'pdc' } }\n"
        + &core_router(n, "")
        + &each(n, browsers)
}

const CLIENT: &str = "nbt.servers = ['hub']";

/// Returns scenarios, each with the items that take most of its memory.
fn cases() -> Vec<(&'static str, String)> {
    let dhcp = "dhcp_server.scopes = [{ subnet = 'lan', range = '10.1.100.0..10.1.200.0' }]
        dhcp_server.wins = ['hub']";
    let dns = "profile = 'w2019'\ndns_server.zones = [{ name = 'z.example' }]";
    let resolver = "profile = 'w11'\ndns = { servers = ['hub'], domain = 'z.example' }";
    let values = each(200, |i| format!("\"V{i}\"=dword:00000001\n"));
    let registry = format!(
        "nbt = false\nregistry = '''\nREGEDIT4\n\n[HKEY_LOCAL_MACHINE\\Software\\C]\n{values}'''"
    );
    let programs = each(20, |i| format!("service.S{i} = {{}}\n"));
    let workload =
        |i| format!("[workload.w{i}.lookups]\nhosts = 'pc*'\nnames = ['hub']\nevery = '20h'\n");
    let probe = |i| format!("[[probe]]\nname = 'p{i}'\nevery = '100ms'\nregistered = 'pc1'\n");
    let fault = "[[fault]]\npause = 'one of pc*'\nevery = '400ms'\nlasts = '100ms'\n";
    // The lists of hosts are drawn in advance, so the hosts need not be running.
    let big_fault = "[host.'off{1..2000}']\non = 'lan'\nboot = 'off'\n[[fault]]\npause = 'off*'
        every = '1s'\nlasts = '10ms'\n";
    let expectation = |i| {
        format!("[[expect]]\nalways = 'e{i}'\nregistered = {{ hosts = 'pc*', at_least = '0%' }}\n")
    };
    let names = each(100, |i| format!("'N{i}X{{n}}#20', "));
    vec![
        ("hosts", hosts(4000, "", CLIENT)),
        ("hosts", hosts(3000, dhcp, "dhcp = true")),
        ("hosts", hosts(3000, dns, &format!("{CLIENT}\n{resolver}"))),
        ("subnets, routers and links", scaled::branches(400).replace("'3h'", "'31min'")),
        ("imported bytes of registry files", hosts(300, "", &registry)),
        ("programs", hosts(500, "", &format!("nbt = false\n{programs}"))),
        ("hosts in workloads", hosts(1000, "", CLIENT) + &each(60, workload)),
        ("samples of probes", hosts(1, "", CLIENT) + &each(5, probe)),
        ("occurrences of faults", hosts(20, "", CLIENT) + fault),
        ("hosts in occurrences of faults", hosts(1, "", CLIENT) + big_fault),
        ("hosts in expectations", hosts(3000, "", CLIENT) + &each(200, expectation)),
        ("additional names", hosts(300, "", &format!("{CLIENT}\nnames = [{names}]"))),
        ("pairs of replicating WINS servers", star(100, 1)),
        ("WINS records on all servers", star(20, 2000)),
        ("replication partners", scaled::mesh(40).replace("{1..20}", "1").replace("'6h'", "'3h'")),
        ("entries in all browse lists", domain(30)),
    ]
}

#[test]
#[ignore = "needs large runs"]
fn the_estimate_is_within_a_factor_of_two() {
    let _turn = exclusive();
    let measure = |text: &str| {
        take_peak();
        let before = live();
        let plan = lab::plan(text);
        run("estimate", &plan, RunOptions::default()).expect("a run");
        (plan.memory(), (take_peak() - before) as f64)
    };
    // The fixed part of the estimate is mostly the program's code, which is not on the heap.
    let (fixed, fixed_peak) = measure(&hosts(1, "", CLIENT));
    let mut wrong = Vec::new();
    for (what, text) in cases() {
        let (estimate, peak) = measure(&text);
        let ratio = (estimate.bytes - fixed.bytes) as f64 / (peak - fixed_peak);
        println!("{what}: {ratio:.2} times the peak of {:.1} MB", peak / 1e6);
        if estimate.largest.what != what || !(1.0 / ERROR_MAX..=ERROR_MAX).contains(&ratio) {
            wrong.push((what, ratio, estimate));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
