//! Tries to refute that a loss for good is survived, with the same loss in a plain run that outlasts every
//! record and lease.

use crate::lab::{run_default, try_load};
use crate::support::assert_no_problems;
use crate::support::campaign::for_each_scenario;
use crate::support::workspace::Workspace;
use serde_json::Value;
use winstorm_base::RngFactory;
use winstorm_test_size::sized;

/// Outlasts a lease of 8 days, and then the 24 days after which a replica is verified.
const LONG: &str = "duration=50d";

/// Each loss, by its title in a table, with its fault.
const LOSSES: [(&str, &str); 7] = [
    ("link wan", "link_down = 'wan'"),
    ("router east-router", "router_down = 'east-router'"),
    ("router west-router", "router_down = 'west-router'"),
    ("wins-a", "power_cut = 'wins-a'"),
    ("wins-b", "power_cut = 'wins-b'"),
    ("dhcp", "power_cut = 'dhcp'"),
    ("files", "power_cut = 'files'"),
];

/// Returns two subnets, with a client, a file server and one or two WINS servers somewhere on them.
fn network(seed: u64) -> String {
    let random = &mut RngFactory::new(seed).stream("expiry");
    let mut pick = |all: &[&'static str]| all[random.below(all.len() as u64) as usize];
    let mut text = String::from(
        "title = 'generated'\nduration = '3h'\nsubnet = { east = '10.1.0.0/24', west = '10.2.0.0/24' }
        link.wan.joins = ['east', 'west']
        workload.day.lookups = { hosts = 'pc', names = ['files'], every = '30min', from = '10min' }\n",
    );
    let renewal = pick(&["2h", "1d", "6d"]);
    let mut lists = &["['wins-a']"][..];
    if pick(&["one", "two"]) == "two" {
        lists = &["['wins-a']", "['wins-b']", "['wins-a', 'wins-b']", "['wins-b', 'wins-a']"];
        for (own, other, subnet) in [("a", "b", "east"), ("b", "a", pick(&["east", "west"]))] {
            text += &format!(
                "host.wins-{own}.on = '{subnet}'\nhost.wins-{own}.wins.partners = ['wins-{other}']
                host.wins-{own}.wins.renewal_interval = '{renewal}'\n"
            );
        }
    } else {
        text += &format!("host.wins-a = {{ on = 'east', wins.renewal_interval = '{renewal}' }}\n");
    }
    let (home, servers) = (pick(&["west", "west", "east"]), pick(lists));
    text += &format!("host.files = {{ on = '{home}', boot = '2min', nbt.servers = {servers} }}\n");
    let (lease, servers) = (pick(&["", "1d", "8d"]), pick(lists));
    text +=
        &format!("host.pc.on = 'east'\nhost.pc.boot = '2min'\nhost.pc.nbt.servers = {servers}\n");
    if !lease.is_empty() {
        text += &format!(
            "host.pc.dhcp = true\nhost.dhcp.on = 'east'
            host.dhcp.dhcp_server.scopes = [
                {{ subnet = 'east', range = '10.1.0.100..10.1.0.150', lease = '{lease}' }},
            ]\n"
        );
    }
    text
}

/// Returns whether the client lacks the name at the end of a long run with `fault` from `at_ns` on.
fn loses_the_name(network: &str, fault: &str, at_ns: u64) -> bool {
    let text = format!("{network}fault = [{{ at = '{}s', {fault} }}]\n", at_ns / 1_000_000_000);
    let result = run_default(&try_load(&text, &[LONG]).unwrap_or_else(|errors| panic!("{errors}")));
    // A day has about 48 lookups.
    let mut failed = result.metrics.iter().filter(|metric| metric.name == "lookup.failed");
    failed.any(|metric| metric.max > 48.0)
}

/// Returns the contradictions to the table of one network, and how many of its losses cost the name.
fn refute(seed: u64) -> (Vec<String>, usize) {
    let (here, text) = (Workspace::with(&[]), network(seed));
    here.write("case.toml", &text);
    let table = here.run(0, "survive case.toml --weigh none --format json").stdout;
    let table: Value = serde_json::from_str(&table).expect("JSON");
    let at_ns = table["fails_at_ns"].as_u64().expect("a time");
    let (mut problems, mut harmful) = (Vec::new(), 0);
    for row in table["rows"].as_array().expect("rows") {
        for case in row["cases"].as_array().expect("cases") {
            let title =
                &table["failures"][case["first"].as_u64().expect("an index") as usize]["title"];
            let Some((_, fault)) = LOSSES.iter().find(|(own, _)| title == own) else { continue };
            let is_lost = loses_the_name(&text, fault, at_ns);
            let blames_expiry = case["losses"].to_string().contains("FILES<20>, first seen");
            harmful += usize::from(is_lost);
            if is_lost && case["verdict"] == "survives" || blames_expiry && !is_lost {
                problems
                    .push(format!("{title}: {}, but lost is {is_lost}\n{text}", case["verdict"]));
            }
        }
    }
    (problems, harmful)
}

#[test]
fn no_run_that_outlasts_all_records_and_leases_refutes_a_survived_loss() {
    let mut problems = Vec::new();
    let mut harmful = 0;
    for (seed, (found, count)) in for_each_scenario(sized(40, 4), refute, &mut problems) {
        problems.extend(found.into_iter().map(|problem| (seed, problem)));
        harmful += count;
    }
    let problems = problems.iter().map(|(seed, problem)| format!("network {seed}: {problem}"));
    assert_no_problems(&Vec::from_iter(problems));
    assert!(harmful > 0, "no loss has cost a name, so nothing was checked");
}
