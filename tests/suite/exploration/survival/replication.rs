//! Tests that a table notices when replication stops. `claims/replication.rs` tries to refute it.

use super::{Table, with_scenario};
use crate::support::assert_contains;
use crate::support::files::read_file;

/// A chain c - a - b - d, with a triangle of lines among a, b and c.
const CHAIN: &str = "title = 'a chain of four'
duration = '2h'
subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24', c = '10.3.0.0/24', d = '10.4.0.0/24' }
link = { ab.joins = ['a', 'b'], ac.joins = ['a', 'c'], bc.joins = ['b', 'c'], bd.joins = ['b', 'd'] }
host.wins-a = { on = 'a', wins.partners = ['wins-b', 'wins-c'] }
host.wins-b = { on = 'b', wins = { partners = ['wins-a', 'wins-d'], pull_interval = '12h' } }
host.wins-c = { on = 'c', wins.partners = ['wins-a'] }
host.wins-d = { on = 'd', wins = { partners = ['wins-b'], pull_interval = '12h' } }
";

/// Returns `count` servers on one subnet. `keys` gives the WINS keys of each, by its number from 0.
fn servers(count: usize, keys: impl Fn(usize) -> String) -> String {
    let hosts = (0..count)
        .map(|own| format!("host.w{own} = {{ on = 'lan', wins = {{ {} }} }}\n", keys(own)));
    format!(
        "title = 'servers'\nduration = '1h'\nsubnet.lan = '10.1.0.0/24'\n{}",
        String::from_iter(hosts)
    )
}

fn table_of(scenario: &str) -> Table {
    Table::of(&with_scenario(scenario), "case.toml --weigh none")
}

fn stops(table: &Table) -> Vec<&str> {
    let cases = table.cases().filter(|case| case["verdict"] == "replication-stops");
    cases.flat_map(|case| table.failures(case)).collect()
}

#[test]
fn a_chain_needs_its_inner_servers_and_its_only_line() {
    let here = with_scenario(CHAIN);
    let output = here.run(0, "survive case.toml --out out").stdout;
    insta::assert_snapshot!(output.split_once("\nruns ").expect("a footer").0);
    assert_contains(&here.read("out/report.html"), &["New names no longer travel between"]);
}

#[test]
fn a_star_needs_its_hub_but_a_ring_a_mesh_and_a_pair_need_no_server() {
    let star = table_of(&servers(9, |own| {
        format!("partners = '{}'", if own == 0 { "w{1..8}" } else { "w0" })
    }));
    assert_eq!(stops(&star), ["w0", "subnet lan"]);
    let clause =
        "new names no longer travel between 8 groups of servers: w1, w2, w3, w4 and 4 more";
    assert_eq!(star.alone("w0")["losses"][0], clause);

    let ring = servers(5, |own| format!("partners = ['w{}', 'w{}']", (own + 1) % 5, (own + 4) % 5));
    for scenario in
        [ring, servers(4, |_| "partners = 'w*'".into()), servers(2, |_| "partners = 'w*'".into())]
    {
        assert_eq!(stops(&table_of(&scenario)), ["subnet lan"], "{scenario}");
    }
}

#[test]
fn a_multihomed_server_stops_replicating_without_its_first_subnet() {
    let table = table_of(
        "title = 'multihomed'\nduration = '1h'
        subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
        router.r.on = ['a', 'b']
        host.hub = { on = 'a', also_on = { b = '10.2.0.5' }, wins.partners = ['other'] }
        host.other = { on = 'b', wins.partners = ['hub'] }",
    );
    assert_eq!(table.verdict("subnet a"), "replication-stops");
}

#[test]
fn a_spare_line_that_loses_every_packet_carries_no_names() {
    let table = table_of(
        "title = 'a dead spare line'\nduration = '1h'
        subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
        link.main.joins = ['a', 'b']
        link.spare = { joins = ['a', 'b'], loss = '100%', delay = '50ms' }
        host.'wins-{a,b}' = { on = '{n}', wins.partners = 'wins-*' }",
    );
    let verdicts = ["link main", "link spare"].map(|link| table.verdict(link));
    assert_eq!(verdicts, ["replication-stops", "survives"]);
}

#[test]
fn replication_is_not_unharmed_when_all_servers_are_lost() {
    let clients = "subnet.office = '10.2.0.0/24'\nrouter.r.on = ['lan', 'office']
        host.'pc-{1..2}' = { on = 'office', nbt = { servers = ['w0', 'w1'], node_type = 'p' } }";
    let table = table_of(&(servers(2, |_| "partners = 'w*'".into()) + clients));
    assert_eq!(table.verdict("subnet lan"), "names-are-lost");
    assert_eq!(table.alone("subnet lan")["outages"][1]["outage"], "hosts-lost");
}

#[test]
fn servers_that_never_replicate_have_no_column() {
    let table = table_of(&format!(
        "{}host.'pc-{{1..2}}' = {{ on = 'lan', nbt.servers = ['w0'] }}",
        servers(2, |_| String::new())
    ));
    assert!(!table.0["columns"].to_string().contains("replication"));
}

#[test]
fn a_path_that_is_left_to_notifications_has_a_caveat() {
    let keys = [
        "pull_from = 'w1', push_to = 'w2'",
        "pull_from = ['w0', 'w2']",
        "pull_from = 'w1', push_to = 'w0'",
    ];
    let table = table_of(&servers(3, |own| keys[own].into()));
    assert_eq!(table.verdict("w1"), "survives");
    assert_contains(
        &table.alone("w1")["caveats"].to_string(),
        &["between w0 and w2 only after a notification"],
    );
}

#[test]
fn a_clustered_hub_replicates_from_its_other_node() {
    let spoke = "[host.wins-near]\non = 'north'\nwins.partners = ['NAMES']\n";
    let scenario = read_file("scenarios/cluster/wins-on-a-cluster.toml") + spoke;
    let scenario =
        scenario.replace(r#"partners = ["wins-far"]"#, "partners = ['wins-far', 'wins-near']");
    let table = table_of(&scenario.replace(r#"every = "10s""#, "every = '10min'"));
    for node in ["node-1", "node-2"] {
        assert!(table.alone(node)["replication_gaps"].is_null(), "{}", table.alone(node));
    }
    // The hub keeps running on the private network.
    let without_hub = table.alone("subnet machine-room");
    assert_eq!(
        without_hub["losses"][0],
        "new names no longer travel between 3 groups of servers: names, wins-far, wins-near"
    );
}

#[test]
fn compare_notices_that_a_ring_has_been_opened() {
    let ring = CHAIN
        .replace("= ['wins-a'] }", "= ['wins-a', 'wins-d'] }")
        .replace("= ['wins-b'],", "= ['wins-b', 'wins-c'],");
    let here = with_scenario(&ring);
    here.run(0, "survive case.toml --weigh none --out ring");
    here.write("case.toml", CHAIN);
    here.run(0, "survive case.toml --weigh none --out chain");
    assert_contains(&here.run(1, "compare ring chain").stdout, &["wins-a", "replication stops"]);
}
