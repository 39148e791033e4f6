//! Checks that no cost grows faster than its input, for every dimension that a user can scale.
//!
//! The cost is the number of instructions that the program executes, as counted by Valgrind. The
//! count does not depend on the load of the machine, and it includes every loop, whether in loading,
//! simulating or reporting. The cost of the smallest input is subtracted, so that fixed costs cannot
//! hide the growth.

use crate::support::files::{read_file, temp_dir};
use crate::support::program::{CommandExt, Finished, PROGRAM};
use std::fs;
use std::path::Path;
use std::process::Command;
use winstorm_test_support::scaled::{self, cluster, core_router, each, lan, network, subnets};

/// Twice the input may cost this many times as much. If the number of events more than doubles, the
/// limit rises in proportion.
const RATIO_MAX: f64 = 2.5;
/// The size whose cost counts as fixed.
const SMALLEST: usize = 2;

/// The work that one command did.
#[derive(Copy, Clone, Debug)]
struct Work {
    instructions: u64,
    events: u64,
}

/// Defines one test for each line `name: n, measure;`, where `measure` takes a size.
macro_rules! growth_tests {
    ($($name:ident: $n:literal, $measure:expr;)*) => {$(
        mod $name {
            use super::*;

            #[test]
            #[ignore = "needs valgrind, and is slow without --release"]
            fn cost_is_linear() {
                assert_linear(stringify!($name), $n, &$measure);
            }
        }
    )*};
}

growth_tests! {
    hosts: 2000, |n| run(&office("1h", n));
    hosts_in_the_report: 2000, |n| report(&office("1h", n));
    hosts_written_one_by_one: 1000, |n| run(&individual_hosts(n));
    hosts_that_broadcast: 2000, |n| run(&broadcasting_hosts(n));
    subnets_on_one_router: 500, |n| run(&flat_subnets(n));
    branches: 300, |n| run(&scaled::branches(n));
    failing_links: 300, |n| run(&scaled::failing_links(n));
    failing_links_in_the_report: 200, |n| report(&scaled::failing_links(n));
    servers_in_a_mesh: 12, |n| run(&scaled::mesh(n));
    servers_without_partners: 200, |n| run(&lone_servers(n));
    static_mappings: 2000, |n| run(&static_mappings(n));
    scopes: 30, |n| run(&scaled::scopes(n));
    scopes_when_checking: 200, |n| check(&scaled::scopes(n));
    zones: 1000, |n| run(&zones(n));
    dns_records: 4000, |n| run(&dns_records(n));
    browser_subnets: 16, |n| run(&browser_subnets(n));
    cluster_groups: 100, |n| run(&scaled::cluster_groups(n));
    cluster_disks: 10, |n| run(&cluster_disks(n));
    registry_values: 2000, |n| run(&scaled::registry_values(n));
    registry_keys: 1000, |n| run(&registry_keys(n));
    faults: 1000, |n| run(&faults(n));
    occurrences_of_a_fault: 1000, |n| run(&recurring_fault(n));
    packet_faults: 500, |n| run(&packet_faults(n));
    steps: 2000, |n| run(&steps(n));
    workloads: 300, |n| run(&workloads(n));
    probes: 200, |n| run(&probes(n));
    expectations: 400, |n| run(&expectations(n));
    days: 8, |n| run(&days(n));
    seeds: 300, |n| sweep(&office("40min", 3), n);
    imported_machines: 1000, imported_site;
}

fn assert_linear(name: &str, n: usize, measure: &dyn Fn(usize) -> Work) {
    let all @ [base, single, double] = [SMALLEST, n, 2 * n].map(measure);
    let growth = |count: fn(Work) -> u64| {
        let per_item = |work, n| (count(work) as f64 - count(base) as f64) / (n - SMALLEST) as f64;
        2.0 * per_item(double, 2 * n) / per_item(single, n)
    };
    // A few events more or less say nothing about their growth.
    let has_more_events = single.events > base.events + base.events / 2;
    let events = if has_more_events { growth(|it| it.events).max(2.0) } else { 2.0 };
    let cost = growth(|it| it.instructions);
    println!("| {name} | {n} | {cost:.2} | {events:.2} | {} |", double.instructions / 1_000_000);
    assert!(
        cost <= RATIO_MAX * events / 2.0,
        "twice the input costs {cost:.2} times as much: {all:?}"
    );
}

// Commands.

/// Runs the program in `folder`, and returns its output and the number of its instructions.
fn count_instructions(folder: &Path, arguments: &[&str]) -> (Finished, u64) {
    let mut valgrind = Command::new("valgrind");
    valgrind.args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=counts"]);
    let finished =
        valgrind.current_dir(folder).arg(PROGRAM).args(arguments).finish().expect_code(0);
    let counts = read_file(folder.join("counts"));
    let total = counts.lines().find_map(|line| line.strip_prefix("summary: ")?.trim().parse().ok());
    (finished, total.expect("Valgrind writes a summary"))
}

/// Measures a command on `scenario`. `events` finds the number of events from its output and folder.
fn measure(scenario: &str, command: &str, events: fn(Finished, &Path) -> Option<u64>) -> Work {
    let folder = temp_dir();
    fs::write(folder.path().join("scaled.toml"), scenario).expect("a writable folder");
    let arguments = Vec::from_iter(command.split(' ').chain(["scaled.toml"]));
    let (finished, instructions) = count_instructions(folder.path(), &arguments);
    Work { instructions, events: events(finished, folder.path()).expect("a number of events") }
}

fn check(scenario: &str) -> Work {
    measure(scenario, "check", |_, _| Some(0))
}

fn run(scenario: &str) -> Work {
    measure(scenario, "run --format json", |output, _| output.json()["events"].as_u64())
}

fn report(scenario: &str) -> Work {
    measure(scenario, "run --format json --out out", |output, _| output.json()["events"].as_u64())
}

fn sweep(scenario: &str, seeds: usize) -> Work {
    measure(scenario, &format!("sweep --jobs 1 --out out --seeds 1..{seeds}"), |_, folder| {
        let events = |row| serde_json::from_str::<serde_json::Value>(row).ok()?["events"].as_u64();
        read_file(folder.join("out/rows.jsonl")).lines().skip(1).map(events).sum()
    })
}

/// Measures the import of a site, and a run of the plan that stops its WINS servers.
fn imported_site(machines: usize) -> Work {
    let (folder, site) = (temp_dir(), scaled::site(machines));
    let mut import = vec!["import", "--out", "site.toml"];
    for (name, text) in &site {
        fs::write(folder.path().join(name), text).expect("a writable folder");
        import.push(name);
    }
    let (_, importing) = count_instructions(folder.path(), &import);
    let run =
        ["run", "site.toml", "--set=vary.plan=switch-off", "--set=impact.guess=", "--format=json"];
    let (output, running) = count_instructions(folder.path(), &run);
    Work { instructions: importing + running, events: output.json()["events"].as_u64().unwrap() }
}

// Scenarios. Those that `cargo xtask bench` also uses are in `tests/support/scaled.rs`.

/// Returns a scenario with two WINS servers and clients that look up each other's names.
fn office(duration: &str, clients: usize) -> String {
    lan(duration)
        + &format!(
            "[host.wins-a]\non = 'lan'\nwins.partners = ['wins-b']\nwins.pull_interval = '30min'
            [host.wins-b]\non = 'lan'\nwins.partners = ['wins-a']\nwins.pull_interval = '30min'
            [host.'pc-{{1..{clients}}}']\non = 'lan'\nboot = '00:02..00:20'
            nbt.servers = ['wins-a', 'wins-b']
            [workload.day.lookups]\nhosts = 'pc-*'\nnames = ['pc-*']\nevery = '10min'\nfrom = '00:30'\n"
        )
}

fn individual_hosts(n: usize) -> String {
    let host = |i| {
        let address = format!("10.1.{}.{}", 100 + i / 250, 1 + i % 250);
        format!("[host.h{i}]\non = 'lan'\naddress = '{address}'\nnbt.servers = ['wins-a']\n")
    };
    office("40min", 2) + &each(n, host)
}

fn broadcasting_hosts(n: usize) -> String {
    // Each workgroup has ten members, because every member receives the others' registrations.
    let workgroup = |i| {
        format!(
            "[domain.g{i}]\nname = 'G{i}'\nworkgroup = true\n[host.'h{i}-{{1..10}}']\non = 'lan'
            boot = '00:00..00:20'\nnbt = {{ node_type = 'B', domain = 'g{i}' }}\n"
        )
    };
    lan("1h")
        + &each(n.div_ceil(10), workgroup)
        + "[workload.day.lookups]\nhosts = 'h*'\nnames = ['h*']\nevery = '10min'\nfrom = '00:30'\n"
}

fn flat_subnets(n: usize) -> String {
    subnets("1h", n)
        + &core_router(n, "")
        + "[host.wins]\non = 'hq'\nwins = true\n"
        + &each(n, |i| format!("[host.h{i}]\non = 's{i}'\nnbt.servers = ['wins']\n"))
}

fn lone_servers(n: usize) -> String {
    let server = |i| {
        format!(
            "[host.w{i}]\non = 'lan'\nwins = true
            [host.'c{i}-{{1..3}}']\non = 'lan'\nboot = '00:02..00:20'\nnbt.servers = ['w{i}']\n"
        )
    };
    lan("2h") + &each(n, server)
}

fn static_mappings(n: usize) -> String {
    let mapping = |i| {
        format!(
            "[[host.wins-a.wins.statics]]\nname = 'S{i}'\naddresses = ['{}.9']\n",
            network(i + 250)
        )
    };
    office("2h", 2) + &each(n, mapping)
}

fn dns_server() -> String {
    lan("1h") + "[host.dns]\non = 'lan'\nprofile = 'w2019'\n"
}

/// Returns the zone `z{i}.example` of the [`dns_server`] with `records`, and its client `pc{i}`.
fn zone(i: usize, records: &str) -> String {
    format!(
        "[[host.dns.dns_server.zones]]\nname = 'z{i}.example'\n{records}
        [host.pc{i}]\non = 'lan'\nprofile = 'w11'\nboot = '00:01..00:10'
        dns = {{ servers = ['dns'], domain = 'z{i}.example' }}\n"
    )
}

fn zones(n: usize) -> String {
    dns_server()
        + &each(n, |i| zone(i, "records.www = '10.9.0.9'"))
        + "[workload.day.lookups]\nhosts = 'pc*'\nnames = ['WWW#20']\nevery = '10min'\nfrom = '00:15'\n"
}

fn dns_records(n: usize) -> String {
    let records = each(n, |i| format!("records.r{i} = '{}.9'\n", network(i + 250)));
    let names = each(n, |i| format!("'R{i}#20', "));
    let every = 1_800_000 / n;
    dns_server()
        + &zone(0, &records)
        + &format!(
            "[workload.day.lookups]\nhosts = 'pc0'\nnames = [{names}]\nevery = '{every}ms'\n"
        )
}

/// Returns a scenario with a workgroup of 20 browsers in each of `n` subnets.
fn browser_subnets(n: usize) -> String {
    let workgroup = |i| {
        format!(
            "[domain.g{i}]\nname = 'G{i}'\nworkgroup = true\n[host.'b{i}-{{1..20}}']\non = 's{i}'
            boot = '00:00..00:20'\nnbt.domain = 'g{i}'\nbrowser = true\n"
        )
    };
    subnets("2h", n) + &core_router(n, "") + &each(n, workgroup)
}

fn cluster_disks(n: usize) -> String {
    let letters = b"DEFGHIJKLMNOPRSTUVWXYZ";
    let disk = |i: usize| {
        format!(
            "[cluster.mars.disk.d{i}]\nletter = '{}'
            [cluster.mars.group.g{i}.resource.d{i}]\ntype = 'physical-disk'\ndisk = 'd{i}'\n",
            char::from(letters[i])
        )
    };
    cluster("") + &each(n, disk)
}

fn registry_keys(n: usize) -> String {
    let key =
        |i| format!("\n[HKEY_LOCAL_MACHINE\\Software\\Counter\\K{i}]\n\"V\"=dword:00000001\n");
    scaled::checkpointed_key(&each(n, key))
}

/// Returns the time of the `i`-th of `n` actions that are spread over the second to the fourth hour.
fn spread(i: usize, n: usize) -> String {
    format!("'{}ms'", 3_600_000 + i * 10_800_000 / n)
}

fn faults(n: usize) -> String {
    let fault = |i| {
        format!(
            "[[fault]]\nat = {}\nlasts = '20s'\npower_cut = 'pc-{}'\n",
            spread(i, n),
            1 + i % 50
        )
    };
    office("5h", 50) + &each(n, fault)
}

fn recurring_fault(n: usize) -> String {
    let every = 14_400_000 / n;
    office("5h", 50) + &format!("[[fault]]\nreboot = 'one of pc-*'\nevery = '{every}ms'\n")
}

fn packet_faults(n: usize) -> String {
    let fault = |i: usize| {
        let (at, host) = (spread(i, n), 1 + i % 50);
        let what = match i % 2 {
            0 => format!("partition = ['pc-{host}', 'wins-a']"),
            _ => format!("loss = {{ on = 'pc-{host}', odds = '50%' }}"),
        };
        format!("[[fault]]\nat = {at}\nlasts = '5s'\n{what}\n")
    };
    office("5h", 50) + &each(n, fault)
}

fn steps(n: usize) -> String {
    let step = |i: usize| {
        let what = match i % 2 {
            0 => format!(
                "add_static = {{ server = 'wins-a', name = 'S{i}', addresses = ['10.9.0.9'] }}"
            ),
            _ => format!("lookup = {{ host = 'pc-1', name = 'S{}#20' }}", i - 1),
        };
        format!("[[step]]\nat = {}\n{what}\n", spread(i, n))
    };
    office("5h", 5) + &each(n, step)
}

fn workloads(n: usize) -> String {
    let workload = |i| {
        let host = 2 + i % 49;
        format!("[workload.w{i}.lookups]\nhosts = 'pc-{host}'\nnames = ['pc-1']\nevery = '10min'\n")
    };
    office("2h", 50) + &each(n, workload)
}

fn probes(n: usize) -> String {
    let probe = |i: usize| {
        let what = match i % 2 {
            0 => "registered = 'clients'".to_string(),
            _ => format!("lookup = {{ host = 'pc-{}', name = 'pc-1' }}", 1 + i % 50),
        };
        format!("[[probe]]\nname = 'p{i}'\nevery = '5min'\n{what}\n")
    };
    office("2h", 50) + &each(n, probe)
}

fn expectations(n: usize) -> String {
    let expectation = |i: usize| {
        let what = match i % 4 {
            0 => &format!("server_knows = {{ server = 'wins-a', name = 'pc-{}' }}", 1 + i % 50),
            1 => "registered = { hosts = 'pc-*' }",
            2 => "lookup_success = { at_least = '90%' }",
            _ => "wrong_answers = { at_most = 0 }",
        };
        format!("[[expect]]\nalways = 'e{i}'\nfrom = '01:00'\n{what}\n")
    };
    office("4h", 50) + &each(n, expectation)
}

fn days(n: usize) -> String {
    office(&format!("{n}d"), 50)
        + "[[fault]]\nreboot = 'one of pc-*'\nevery = '1h'
        [[fault]]\npower_cut = 'wins-a'\nevery = '24h'\nlasts = '30min'\n"
}
