//! Checks that no cost grows faster than its input, for every dimension that a user can scale.
//!
//! The cost is the number of instructions that the program executes, as counted by Valgrind. The
//! count does not depend on the load of the machine, and it includes every loop, whether in loading,
//! simulating or reporting. The cost of the smallest input is subtracted, so that fixed costs cannot
//! hide the growth.

mod actions;
mod sites;

use crate::support::files::{read_file, temp_dir};
use crate::support::program::{CommandExt, Finished, PROGRAM};
use actions::*;
use sites::*;
use std::fs;
use std::path::Path;
use std::process::Command;
use winstorm_test_support::scaled::{self, cluster, each};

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
    hosts: 500, |n| run(&office("1h", n));
    hosts_in_the_report: 1000, |n| report(&office("40min", n));
    hosts_in_a_failed_run: 500, |n| failed_run(&lost_servers(n));
    hosts_written_one_by_one: 500, |n| run(&individual_hosts(n));
    hosts_with_overrides: 500, |n| check(&overridden_hosts(n));
    hosts_that_broadcast: 500, |n| run(&broadcasting_hosts(n));
    host_templates: 500, |n| check(&templates_with_one_prefix(n));
    lmhosts_lines: 2000, |n| run(&lmhosts_lines(n));
    subnets_on_one_router: 200, |n| run(&flat_subnets(n));
    branches: 100, |n| run(&scaled::branches(n));
    failing_links: 100, |n| run(&scaled::failing_links(n));
    // The network diagram stops growing at 96 links, and would hide all other costs below that.
    failing_links_in_the_report: 200, |n| report(&scaled::failing_links(100 + n));
    failing_links_with_spares: 100, |n| run(&redundant_links(n));
    routers_in_a_ring: 40, |n| run(&ring(n + 1));
    servers_in_a_mesh: 6, |n| run(&scaled::mesh(n));
    // Every server replicates the records of every other, and the lag of each pair is reported.
    pairs_of_servers_in_a_chain: 5000, |n| run(&chain(n.isqrt() + 1));
    // Every server waits for the records of every other, too.
    pairs_of_servers_without_partners: 10000, |n| run(&server_per_subnet(n.isqrt() + 1));
    pairs_of_servers_that_fail: 10000, |n| run(&failing_servers(n.isqrt() + 1));
    pairs_of_servers_behind_failing_links: 2500, |n| run(&servers_behind_failing_links(n.isqrt() + 1));
    days_of_a_routine: 7, |n| run(&working_days(n));
    static_mappings: 1000, |n| run(&static_mappings(n));
    scopes: 100, |n| run(&relayed_scopes(n));
    scopes_with_reservations: 100, |n| check(&scaled::scopes(n));
    reservations: 1000, |n| run(&reservations(n));
    zones: 500, |n| run(&zones(n));
    dns_records: 2000, |n| run(&dns_records(n));
    dns_aliases: 1000, |n| check(&dns_aliases(n));
    browsers: 400, |n| run(&leased_browsers(n));
    browser_subnets: 50, |n| run(&browser_subnets(n));
    browser_subnets_with_partitions: 50, |n| run(&partitioned_browsers(n));
    // A node holds 64 addresses with NetBIOS. Further groups fail, which costs a rerun to assign the blame,
    // so both sizes of a test must lie on the same side of that limit.
    cluster_groups: 30, |n| run(&scaled::cluster_groups(n));
    cluster_groups_that_fail: 200, |n| run(&scaled::cluster_groups(n));
    cluster_groups_taken_offline: 100, |n| run(&offline_groups(n));
    // With 400 groups, the failover does not finish within the run, which would hide growth.
    availability_groups: 100, |n| run(&scaled::settled_availability_groups(n));
    cluster_disks: 10, |n| run(&cluster_disks(n));
    registry_values: 2000, |n| run(&scaled::registry_values(n));
    registry_keys: 1000, |n| run(&registry_keys(n));
    faults: 500, |n| run(&faults(n));
    faults_in_the_report: 500, |n| report(&faults(n));
    faults_per_host: 400, |n| run(&fault_per_host(n));
    occurrences_of_a_fault: 1000, |n| run(&recurring_fault(n));
    packet_faults: 500, |n| run(&packet_faults(n));
    partitions_at_once: 200, |n| run(&partition_per_subnet(n));
    lossy_links_at_once: 100, |n| run(&loss_per_link(n));
    steps: 500, |n| run(&steps(n));
    steps_per_host: 400, |n| run(&step_per_host(n));
    workloads_per_host: 400, |n| run(&workload_per_host(n));
    probes_per_host: 300, |n| run(&probe_per_host(n));
    expectations: 400, |n| run(&expectations(n));
    expectations_per_host: 300, |n| run(&expectations_per_host(n));
    expectations_per_record: 400, |n| run(&expectation_per_record(n));
    expectations_on_a_recurring_fault: 500, |n| run(&recurring_expectations(n));
    days: 8, |n| run(&days(n));
    seeds: 100, |n| sweep(&office("40min", 3), n);
    combinations: 40, |n| sweep(&combinations(n), 1);
    imported_machines: 300, imported_site;
}

/// Some growth remains although the cost is linear: most events of a small cluster are heartbeats, whereas
/// one event of a large cluster carries the log or the configuration of all groups.
#[test]
#[ignore = "needs valgrind, and is slow without --release"]
fn the_cost_of_an_event_grows_slowly_with_the_availability_groups() {
    let [few, many] = [25, 400].map(|groups| {
        let work = run(&scaled::settled_availability_groups(groups));
        work.instructions as f64 / work.events as f64
    });
    println!("instructions per event: {few:.0} with 25 groups, {many:.0} with 400");
    assert!(many <= 3.3 * few, "an event costs {:.2} times as much", many / few);
}

fn assert_linear(name: &str, n: usize, measure: &dyn Fn(usize) -> Work) {
    let all @ [base, single, double] = [SMALLEST, n, 2 * n].map(measure);
    let growth = |count: fn(Work) -> u64| {
        let per_item = |work, n| (count(work) as f64 - count(base) as f64) / (n - SMALLEST) as f64;
        2.0 * per_item(double, 2 * n) / per_item(single, n)
    };
    // A few events more or less say nothing about their growth.
    let has_more_events = single.events > base.events + base.events / 2;
    let events = if has_more_events { growth(|cost| cost.events).max(2.0) } else { 2.0 };
    let cost = growth(|cost| cost.instructions);
    println!("| {name} | {n} | {cost:.2} | {events:.2} | {} |", double.instructions / 1_000_000);
    assert!(
        cost <= RATIO_MAX * events / 2.0,
        "twice the input costs {cost:.2} times as much: {all:?}"
    );
}

// Commands.

/// Runs the program in `folder`, checks its exit code, and returns its output and the number of its
/// instructions.
fn count_instructions(folder: &Path, arguments: &[&str], code: i32) -> (Finished, u64) {
    let mut valgrind = Command::new("valgrind");
    valgrind.args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=counts"]);
    let finished =
        valgrind.current_dir(folder).arg(PROGRAM).args(arguments).finish().expect_code(code);
    let counts = read_file(folder.join("counts"));
    let total = counts.lines().find_map(|line| line.strip_prefix("summary: ")?.trim().parse().ok());
    (finished, total.expect("Valgrind writes a summary"))
}

/// Measures a command on `scenario` that exits with `code`. `events` finds the number of events from
/// its output and folder.
fn measure(
    scenario: &str,
    command: &str,
    code: i32,
    events: fn(Finished, &Path) -> Option<u64>,
) -> Work {
    let folder = temp_dir();
    fs::write(folder.path().join("scaled.toml"), scenario).expect("a writable folder");
    let arguments = Vec::from_iter(command.split(' ').chain(["scaled.toml"]));
    let (finished, instructions) = count_instructions(folder.path(), &arguments, code);
    Work { instructions, events: events(finished, folder.path()).expect("a number of events") }
}

fn check(scenario: &str) -> Work {
    measure(scenario, "check", 0, |_, _| Some(0))
}

fn run(scenario: &str) -> Work {
    measure(scenario, "run --format json", 0, |output, _| output.json()["events"].as_u64())
}

/// Measures a run that fails, and the search for the cause.
fn failed_run(scenario: &str) -> Work {
    measure(scenario, "run --format json", 1, |output, _| output.json()["events"].as_u64())
}

fn report(scenario: &str) -> Work {
    measure(scenario, "run --format json --out out", 0, |output, _| {
        output.json()["events"].as_u64()
    })
}

fn sweep(scenario: &str, seeds: usize) -> Work {
    measure(scenario, &format!("sweep --jobs 1 --out out --seeds 1..{seeds}"), 0, |_, folder| {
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
    let (_, importing) = count_instructions(folder.path(), &import, 0);
    let run =
        ["run", "site.toml", "--set=vary.plan=switch-off", "--set=impact.guess=", "--format=json"];
    let (output, running) = count_instructions(folder.path(), &run, 0);
    Work { instructions: importing + running, events: output.json()["events"].as_u64().unwrap() }
}

// Scenarios. Those that `cargo xtask bench` also uses are in `tests/support/scaled.rs`.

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

fn offline_groups(n: usize) -> String {
    let group = |i| {
        format!(
            "[cluster.mars.group.g{i}.resource.a{i}]\ntype = 'generic-application'
            command = 'a.exe'\n[[step]]\nat = '{}s'\noffline_group = 'g{i}'\n",
            100 + i
        )
    };
    cluster("") + &each(n, group)
}

fn registry_keys(n: usize) -> String {
    let key =
        |i| format!("\n[HKEY_LOCAL_MACHINE\\Software\\Counter\\K{i}]\n\"V\"=dword:00000001\n");
    scaled::checkpointed_key(&each(n, key))
}
