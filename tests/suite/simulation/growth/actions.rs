//! Scenarios whose faults, steps, workloads, probes, expectations or duration grow with `n`.

use super::sites::{browser_subnets, flat_subnets, office, server_per_subnet};
use winstorm_test_support::scaled::{self, each};

/// Returns the time of the `i`-th of `n` actions that are spread over the second to the fourth hour.
fn spread(i: usize, n: usize) -> String {
    format!("'{}ms'", 3_600_000 + i * 10_800_000 / n)
}

pub(super) fn faults(n: usize) -> String {
    let fault = |i| {
        format!("[[fault]]\nat = {}\nlasts = '5s'\npower_cut = 'pc-{}'\n", spread(i, n), 1 + i % 5)
    };
    office("5h", 5) + &each(n, fault)
}

pub(super) fn recurring_fault(n: usize) -> String {
    let every = 14_400_000 / n;
    office("5h", 20) + &format!("[[fault]]\nreboot = 'one of pc-*'\nevery = '{every}ms'\n")
}

/// Returns a scenario with `n` clients, and `entry` for each. `HOST` stands for the client's name.
fn per_host(n: usize, entry: &str) -> String {
    office("40min", n) + &each(n, |i| entry.replace("HOST", &format!("pc-{}", i + 1)) + "\n")
}

pub(super) fn fault_per_host(n: usize) -> String {
    per_host(n, "[[fault]]\nbetween = '00:25..00:30'\nlasts = '5min'\npower_cut = 'HOST'")
}

pub(super) fn failing_servers(n: usize) -> String {
    let fault =
        |i| format!("[[fault]]\nbetween = '00:25..00:45'\nlasts = '5min'\npower_cut = 'w{i}'\n");
    server_per_subnet(n) + &each(n, fault)
}

/// Returns the [`scaled::failing_links`] scenario with a WINS server in each branch.
pub(super) fn servers_behind_failing_links(n: usize) -> String {
    scaled::failing_links(n).replace("lasts = '2min'", "lasts = '20min'").replace("5min", "30min")
        + &each(n, |i| format!("[host.w{i}]\non = 's{i}'\nwins = true\n"))
}

/// Returns a scenario whose expectation fails, because both WINS servers stop.
pub(super) fn lost_servers(n: usize) -> String {
    office("40min", n).replace("nbt.servers", "nbt.node_type = 'P'\nnbt.servers")
        + "[[fault]]\nat = '00:25'\npower_cut = 'wins-*'
        [[expect]]\nalways = 'found'\nlookup_success = { at_least = '100%' }\n"
}

/// Returns `n` partitions, each of which separates two subnets for half an hour.
fn partitions(n: usize) -> String {
    let sides = |i| format!("['s{i}', 's{}']", (i + 1) % n);
    each(n, |i| format!("[[fault]]\nat = '00:25'\nlasts = '30min'\npartition = {}\n", sides(i)))
}

pub(super) fn partition_per_subnet(n: usize) -> String {
    flat_subnets(n) + &partitions(n)
}

pub(super) fn partitioned_browsers(n: usize) -> String {
    browser_subnets(n) + &partitions(n)
}

pub(super) fn loss_per_link(n: usize) -> String {
    let fault = |i| format!("[[fault]]\nat = '00:25'\nloss = {{ on = 'l{i}', odds = '1%' }}\n");
    scaled::branches(n) + &each(n, fault)
}

pub(super) fn packet_faults(n: usize) -> String {
    let fault = |i: usize| {
        let (at, host) = (spread(i, n), 1 + i % 5);
        let what = match i % 2 {
            0 => format!("partition = ['pc-{host}', 'wins-a']"),
            _ => format!("loss = {{ on = 'pc-{host}', odds = '50%' }}"),
        };
        format!("[[fault]]\nat = {at}\nlasts = '5s'\n{what}\n")
    };
    office("5h", 5) + &each(n, fault)
}

pub(super) fn steps(n: usize) -> String {
    let step = |i: usize| {
        let what = match i % 2 {
            0 => {
                format!("add_static = {{ on = 'wins-a', name = 'S{i}', addresses = ['10.9.0.9'] }}")
            }
            _ => format!("lookup = {{ on = 'pc-1', name = 'S{}#20' }}", i - 1),
        };
        format!("[[step]]\nat = {}\n{what}\n", spread(i, n))
    };
    office("5h", 5) + &each(n, step)
}

pub(super) fn step_per_host(n: usize) -> String {
    per_host(
        n,
        "[[fault]]\nat = '00:25'\npower_cut = 'HOST'
        [[step]]\nlabel = 'HOST'\nat = '00:30'\nboot = 'HOST'
        [[expect]]\ngoal = 'HOST'\nafter = 'HOST'\nwithin = '9min'\nregistered = { hosts = 'HOST' }",
    )
}

pub(super) fn workload_per_host(n: usize) -> String {
    per_host(n, "[workload.HOST.lookups]\nhosts = 'HOST'\nnames = ['wins-a']\nevery = '10min'")
}

/// Returns a scenario with two probes for each of `n` clients.
///
/// The intervals of the lookups differ. Simultaneous lookups would overload the server, and from some
/// size on, the run would be repeated to weigh an assumption about burst handling.
pub(super) fn probe_per_host(n: usize) -> String {
    let probe = |i| {
        let (host, every) = (i + 1, 600_000 + i * 60_000 / n);
        format!(
            "[[probe]]\nname = 'lookup-pc-{host}'\nevery = '{every}ms'
            lookup = {{ on = 'pc-{host}', name = 'wins-a' }}\n"
        )
    };
    per_host(n, "[[probe]]\nname = 'success-HOST'\nevery = '10min'\nsuccess = 'HOST'")
        + &each(n, probe)
}

pub(super) fn expectations(n: usize) -> String {
    let expectation = |i: usize| {
        let what = match i % 4 {
            0 => &format!("server_knows = {{ server = 'wins-a', name = 'pc-{}' }}", 1 + i % 5),
            1 => "registered = { hosts = 'pc-*' }",
            2 => "lookup_success = { at_least = '90%' }",
            _ => "wrong_answers = { at_most = 0 }",
        };
        format!("[[expect]]\nalways = 'e{i}'\nfrom = '01:00'\n{what}\n")
    };
    office("2h", 5) + &each(n, expectation)
}

pub(super) fn expectations_per_host(n: usize) -> String {
    per_host(
        n,
        "[[expect]]\nalways = 'a-HOST'\nfrom = '00:30'\nregistered = { hosts = 'HOST' }
        [[expect]]\nalways = 'b-HOST'\nlookup_success = { hosts = 'HOST', at_least = '0%' }
        [[expect]]\nalways = 'c-HOST'\nlookup_time = { hosts = 'HOST', at_most = '1min' }",
    )
    .replace("every = '10min'", "every = '3min'\ndistribution = 'fixed'")
}

pub(super) fn expectation_per_record(n: usize) -> String {
    per_host(
        n,
        "[[expect]]\nalways = 'HOST'\nfrom = '00:30'
        server_knows = { server = 'wins-a', name = 'HOST' }",
    )
}

/// Returns a scenario with expectations that apply during each of `n` occurrences of a fault.
pub(super) fn recurring_expectations(n: usize) -> String {
    let conditions = [
        "registered = { hosts = 'pc-2' }",
        "lookup_success = { at_least = '0%' }",
        "lookup_time = { at_most = '1min' }",
    ];
    let expectation = |i| {
        format!("[[expect]]\nalways = 'e{i}'\nfrom = 'f'\nuntil = 'heal of f'\n{}\n", conditions[i])
    };
    office(&format!("{}min", 40 + 20 * n), 2)
        + "[[fault]]\nlabel = 'f'\nat = '00:40'\nevery = '20min'\nlasts = '15min'\npower_cut = 'wins-b'\n"
        + &each(conditions.len(), expectation)
}

pub(super) fn combinations(n: usize) -> String {
    office("40min", 3)
        + &format!("[vary]\n'workload.day.lookups.every' = '100s..{}s step 1s'\n", 99 + n)
}

pub(super) fn days(n: usize) -> String {
    office(&format!("{n}d"), 3)
        + "[[fault]]\nreboot = 'one of pc-*'\nevery = '1h'
        [[fault]]\npower_cut = 'wins-a'\nevery = '24h'\nlasts = '30min'\n"
}
