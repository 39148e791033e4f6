//! Tests the survival table that `winstorm survive` makes.

mod cases;
mod clients;
mod command;
mod estimate;
mod expiry;
mod hosts_that_are_off;
mod integrity;
mod replication;
mod unseen;
mod usual_designs;

use crate::support::assert_contains;
use crate::support::files::read_file;
use crate::support::workspace::Workspace;
use serde_json::Value;
use winstorm_test_size::sized;

/// The JSON summary of a table.
struct Table(Value);

impl Table {
    fn of(here: &Workspace, arguments: &str) -> Table {
        let line = format!("survive {arguments} --format json");
        Table(serde_json::from_str(&here.run(0, &line).stdout).expect("JSON"))
    }

    fn cases(&self) -> impl Iterator<Item = &Value> {
        list(&self.0["rows"]).iter().flat_map(|row| list(&row["cases"]))
    }

    /// Returns the titles of the failures of `case`.
    fn failures(&self, case: &Value) -> Vec<&str> {
        let indices = [&case["first"], &case["second"]].into_iter().filter_map(Value::as_u64);
        indices.map(|index| text(&self.0["failures"][index as usize]["title"])).collect()
    }

    fn alone(&self, title: &str) -> &Value {
        self.cases().find(|case| self.failures(case) == [title]).expect(title)
    }

    fn verdict(&self, title: &str) -> &str {
        text(&self.alone(title)["verdict"])
    }

    /// Returns the descriptions of the remedies that are offered.
    fn advice(&self) -> Vec<&str> {
        list(&self.0["advice"]).iter().map(|advice| text(&advice["description"])).collect()
    }

    /// Returns each effect of the remedy that starts with `description`, as `change: case`.
    fn effects(&self, description: &str) -> Vec<String> {
        let mut all = list(&self.0["advice"]).iter().chain(list(&self.0["rejected"]));
        let advice = all.find(|advice| text(&advice["description"]).starts_with(description));
        let effects = list(&advice.expect(description)["effects"]).iter();
        effects
            .map(|effect| format!("{}: {}", text(&effect["change"]), text(&effect["case"])))
            .collect()
    }
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

fn with_scenario(text: &str) -> Workspace {
    let here = Workspace::with(&[]);
    here.write("case.toml", text);
    here
}

/// Returns a cluster on one subnet. Its slow heartbeats and low threshold only save events and remedies.
fn one_subnet(profile: &str, nodes: u32, has_witness: bool) -> Workspace {
    let witness = if has_witness { "file_share_witness = 'files'" } else { "" };
    with_scenario(&format!(
        r#"title = "one subnet"
duration = "1min"
subnet.lan = "10.1.0.0/24"
host."node-{{1..{nodes}}}" = {{ on = "lan", profile = "{profile}" }}
host.files = {{ on = "lan", profile = "{profile}" }}
[cluster.prod]
nodes = "node-*"
networks.lan = "all"
same_subnet_delay = "2s"
same_subnet_threshold = 5
{witness}
"#
    ))
}

/// Returns the summary of a run of the scenario of the row at `index`.
fn run_row(here: &Workspace, table: &Table, index: usize) -> Value {
    let line = format!("run {} --format json", text(&table.0["row_files"][index]));
    let caveats = table.0["rows"][index]["cases"][0]["caveats"].to_string();
    let code = i32::from(caveats.contains("Invariants are violated"));
    serde_json::from_str(&here.run(code, &line).stdout).expect("JSON")
}

const IDLE_NODE: &str = "scenarios/failover-cluster/idle-node-stops-cluster.toml";

#[test]
fn losing_the_idle_node_stops_the_cluster_and_the_first_advice_is_a_witness() {
    let here = with_scenario(&read_file(IDLE_NODE));
    let output = here.run(0, "survive case.toml --depth 2").stdout;
    let (table, _) = output.split_once("\nruns ").expect("a footer");
    insta::assert_snapshot!(table);
    assert_contains(
        &here.read("out/case-survive/report.html"),
        &["class=\"matrix\"", "rows/2.toml"],
    );
}

#[test]
fn an_import_of_two_nodes_without_a_witness_gets_the_same_answer() {
    let here = Workspace::with(&[]);
    here.write("paste.txt", &read_file("tests/suite/data/clusters/two-nodes.txt"));
    here.run(0, "import paste.txt --out case.toml");
    let table = Table::of(&here, "case.toml");

    let is_about_node = |case: &&Value| table.failures(case)[0].starts_with("quay");
    let first = table.cases().find(is_about_node).expect("a row about a node");
    let failure = &table.0["failures"][first["first"].as_u64().expect("an index") as usize];
    assert_eq!([&failure["title"], &failure["role"]], ["quay2", "idle node"]);
    assert_contains(text(&first["reason"]["brief"]), &["The cluster stops"]);
    assert_contains(text(&table.0["advice"][0]["description"]), &["add a file share witness"]);
}

#[test]
fn each_row_opens_as_a_scenario_with_the_same_outage() {
    let here = with_scenario(&read_file(IDLE_NODE));
    let table = Table::of(&here, "case.toml --depth 2");
    let patience_ns = table.0["patience_ns"].as_f64().expect("a time");
    let mut verdicts = Vec::new();
    for (index, row) in list(&table.0["rows"]).iter().enumerate() {
        let case = &row["cases"][0];
        let summary = run_row(&here, &table, index);
        let downtime = &summary["metrics"]["cluster.sql.downtime"];
        let seconds = downtime["max"].as_f64();
        let is_open = downtime["is_lower_bound"] == true;

        let verdict = text(&case["verdict"]);
        assert_eq!(is_open, verdict == "stays-down", "{case}");
        match verdict {
            "survives" => {
                // Metrics are rounded to microseconds.
                let expected =
                    case["outages"][0]["duration_ns"].as_f64().map(|ns| (ns / 1e3).round());
                assert_eq!(seconds.map(|seconds| (seconds * 1e6).round()), expected, "{case}");
            }
            _ => assert!(seconds.expect("an outage") * 1e9 > patience_ns / 2.0, "{case}"),
        }
        verdicts.push(verdict);
    }
    verdicts.sort();
    verdicts.dedup();
    assert_eq!(verdicts, ["needs-operator", "stays-down", "survives"]);
}

/// The source is "Understanding cluster and pool quorum" at learn.microsoft.com. Its columns are the loss
/// of one node, of one and then another, and of two at once.
#[test]
#[ignore = "slow"]
fn the_losses_of_nodes_agree_with_microsofts_table() {
    let published = [
        (2, false, ["50/50", "no", "no"]),
        (2, true, ["yes", "no", "no"]),
        (3, false, ["yes", "50/50", "no"]),
        (3, true, ["yes", "yes", "no"]),
        (4, false, ["yes", "yes", "50/50"]),
        (4, true, ["yes", "yes", "yes"]),
    ];
    for (nodes, has_witness, expected) in published.into_iter().take(sized(6, 4)) {
        let table =
            Table::of(&one_subnet("w2019", nodes, has_witness), "case.toml --depth 2 --weigh none");
        let found = ["alone", "in-turn", "at-once"].map(|timing| {
            let is_of_nodes = |case: &&Value| {
                case["timing"] == timing
                    && table.failures(case).iter().all(|title| title.starts_with("node-"))
            };
            let cases = Vec::from_iter(table.cases().filter(is_of_nodes));
            assert!(!cases.is_empty());
            match cases.iter().filter(|case| case["verdict"] == "survives").count() {
                0 => "no",
                survived if survived == cases.len() => "yes",
                survived if survived * 2 == cases.len() => "50/50",
                _ => "other",
            }
        });
        assert_eq!(found, expected, "{nodes} nodes, witness: {has_witness}");
    }
}

#[test]
fn fixed_votes_survive_exactly_while_a_majority_is_left() {
    for nodes in 2..=sized(3, 2) {
        let table =
            Table::of(&one_subnet("w2008r2", nodes, true), "case.toml --depth 2 --weigh none");
        let votes = nodes as usize + 1;
        let mut compared = 0;
        for case in table.cases() {
            let lost = table.failures(case);
            let is_voter = |title: &&str| {
                *title == "files" || title.trim_start_matches("patching ").starts_with("node-")
            };
            if !lost.iter().all(is_voter) {
                continue;
            }
            let lost_nodes = lost.iter().filter(|title| title.contains("node-")).count();
            let expected = if (votes - lost.len()) * 2 > votes {
                "survives"
            } else if lost_nodes < nodes as usize {
                "needs-operator"
            } else {
                "stays-down"
            };
            assert_eq!(case["verdict"], expected, "{nodes} nodes lose {lost:?}");
            compared += 1;
        }
        // Each voter alone, each pair at once and in both orders, and each node patched before each other.
        assert_eq!(compared, votes + votes * (votes - 1) * 3 / 2 + nodes as usize * votes);
    }
}

#[test]
fn nothing_survives_without_a_caveat_if_it_is_not_all_simulated() {
    let here = one_subnet("w2019", 2, true);
    here.edit(
        "case.toml",
        "[cluster.prod]",
        "[cluster.prod]\nnot_simulated = ['Storage Spaces Direct']",
    );
    let table = Table::of(&here, "case.toml --depth 2");
    let survived = Vec::from_iter(table.cases().filter(|case| case["verdict"] == "survives"));
    assert!(survived.len() >= 3);
    for case in survived {
        assert_contains(&case["caveats"].to_string(), &["Storage Spaces Direct"]);
    }
    let page = here.read("out/case-survive/report.html");
    // The first caveat is about a guess with which a split brain would occur.
    assert_contains(&page, &[">survives [2]<", ">ok*<"]);
    assert!(!page.contains(">survives<") && !page.contains(">ok<"));
}

/// One node in each of two sites, with the witness in the east, and a client in the office and in the east.
const TWO_SITES: &str = r#"title = "two sites"
duration = "1min"
subnet = { east = "10.1.0.0/24", west = "10.2.0.0/24", office = "10.3.0.0/24" }
router.core.on = ["east", "west", "office"]
[host]
a = { on = "east", profile = "w2022", dns = { servers = ["dc"], domain = "corp.example" } }
b = { on = "west", profile = "w2022", dns = { servers = ["dc"], domain = "corp.example" } }
files = { on = "east", profile = "w2022", site = "east" }
dc = { on = "office", profile = "w2022", dns_server.zones = [{ name = "corp.example" }] }
desk = { on = "office", profile = "w11", dns = { servers = ["dc"], domain = "corp.example" } }
kiosk = { on = "west", profile = "w11", site = "west", dns = { servers = ["dc"], domain = "corp.example" } }
[cluster.prod]
nodes = ["a", "b"]
sites = { east = "a", west = "b" }
preferred_site = "east"
networks = { east = "all", west = "all" }
file_share_witness = "files"
cross_site_delay = "4s"
cross_site_threshold = 5
[cluster.prod.group.sales.resource]
ip-east = { type = "ip-address", address = "10.1.0.50" }
ip-west = { type = "ip-address", address = "10.2.0.50" }
name = { type = "network-name", name = "SALES", depends_on = ["ip-east or ip-west"] }
[workload]
office.connections = { hosts = "desk", to = "SALES", client = "windows-odbc", every = "5s" }
west.connections = { hosts = "kiosk", to = "SALES", client = "windows-sql", every = "5s", until = "1min" }
"#;

#[test]
#[ignore = "slow"]
fn clients_and_remedies_in_two_sites() {
    let here = with_scenario(TWO_SITES);
    let table = Table::of(&here, "case.toml");

    // The scenario lasts for a minute, but the client fetches the old address, and keeps it for its TTL.
    let failover = table.alone("a");
    let seconds = |outage: &Value| outage["duration_ns"].as_u64().expect("an end") / 1_000_000_000;
    assert!((20..60).contains(&seconds(&failover["outages"][0])), "{failover}");
    assert!((20 * 60..22 * 60).contains(&seconds(&failover["outages"][1])), "{failover}");
    assert_eq!(failover["reason"]["code"], "clients.old-address");
    assert_contains(
        &here.read("out/case-survive/rows/1.toml"),
        &[r#"flush_dns = ["dc", "desk", "kiosk"]"#],
    );

    let lost = table.alone("site west");
    assert_eq!([&lost["verdict"], &lost["outages"][2]["outage"]], ["survives", "hosts-lost"]);
    assert_eq!(table.alone("site west cut off")["verdict"], "clients-stay-out");
    assert_eq!(table.alone("site east")["operator"][0], "force quorum");
    // Forced quorum in the west helps the kiosk there, but not the office.
    assert_eq!(table.alone("router core")["verdict"], "stays-down");

    assert_contains(text(&table.0["advice"][0]["description"]), &["a third site"]);
    let moved = table.effects("move the witness to site west");
    for effect in ["cures: site east", "breaks: site west"] {
        assert!(moved.iter().any(|found| found == effect), "{moved:?}");
    }
    assert_contains(&table.effects("register only").join("\n"), &["shortens: a (runs sales)"]);
    // The option is of use only once DNS has both addresses.
    assert_eq!(table.effects("set MultiSubnetFailover"), [""; 0]);
}

#[test]
fn a_cluster_that_runs_nothing_is_not_said_to_survive() {
    let here = one_subnet("w2019", 2, false);
    let group = "group.idle.online_at_start = false\n\
                 group.idle.resource.app = { type = 'generic-application', command = 'app.exe' }";
    here.edit("case.toml", "[cluster.prod]", &format!("[cluster.prod]\n{group}"));
    let error = here.run(2, "survive case.toml").stderr;
    assert_contains(&error, &["nothing works even without a failure", "`idle` is not online"]);
}

#[test]
fn a_new_witness_does_not_become_a_node() {
    let here = with_scenario(&read_file(IDLE_NODE).replace("node-", "new-"));
    let table = Table::of(&here, "case.toml");
    assert_contains(&table.0["advice"][0]["overrides"].to_string(), &["cluster.prod.nodes="]);
    assert_eq!(
        table.effects("add a file share witness"),
        ["cures: network cable new-2 to lan", "cures: new-2 (idle node)"]
    );
}

/// Returns [`TWO_SITES`] with both addresses in DNS, the eastern one first, and one client that tries only
/// the first address. If the group starts in the west, it connects only when DNS rotates its answer.
fn with_first_address_client(preferred_site: &str) -> Workspace {
    let (cluster, _) = TWO_SITES.split_once("[workload]").expect("a table of workloads");
    let cluster = cluster
        .replace("preferred_site = \"east\"", &format!("preferred_site = \"{preferred_site}\""))
        .replace("duration = \"1min\"", "duration = \"3min\"")
        .replace("name = \"SALES\"", "name = \"SALES\", register_all_providers_ip = true")
        .replace(
            r#"desk = { on = "office", profile = "w11""#,
            r#"desk = { on = "office", profile = "samba""#,
        );
    let workload = "{ hosts = 'desk', to = 'SALES', client = 'jtds', every = '5s', from = '2min' }";
    with_scenario(&format!("{cluster}[workload]\njava.connections = {workload}"))
}

#[test]
#[ignore = "slow"]
fn the_table_waits_for_a_client_that_tries_a_dead_address_first() {
    let tables = ["east", "west"]
        .map(|site| Table::of(&with_first_address_client(site), "case.toml --weigh none"));
    let is_slow = |table: &&Table| table.0["warnings"].to_string().contains("`java` waits 2 min");
    let (slow, prompt): (Vec<_>, Vec<_>) = tables.iter().partition(is_slow);
    let ([slow], [_]) = (&slow[..], &prompt[..]) else { panic!("one site has the first address") };
    assert_eq!(slow.alone("files")["outages"][1]["outage"], "none");
}

#[test]
#[ignore = "slow"]
fn advice_names_its_split_brain_and_lowers_no_threshold() {
    let here = Workspace::with(&[]);
    here.run(0, "new multi-site");
    let table = Table::of(&here, "multi-site.toml");
    let advice = list(&table.0["advice"]);
    assert_contains(text(&advice[0]["description"]), &["a third site"]);
    assert_contains(&advice[0]["caveats"].to_string(), &["site east cut off", "split brain"]);
    assert!(!table.0["rejected"].to_string().contains("threshold"));
    assert!(table.advice().iter().all(|description| !description.contains("threshold")));
}

#[test]
fn the_clusters_own_group_does_not_stand_in_for_one_that_cannot_start() {
    let here = with_scenario(&TWO_SITES.replace(
        "[workload]",
        "ag = { type = 'availability-group', starts_in = '4min' }\n[workload]",
    ));
    here.edit(
        "case.toml",
        "[cluster.prod]",
        "[cluster.prod]\naddress = ['10.1.0.40', '10.2.0.40']",
    );
    let error = here.run(2, "survive case.toml").stderr;
    assert_contains(
        &error,
        &["nothing works even without a failure", "`sales` is not online", "3 min"],
    );
}

#[test]
fn lost_data_includes_the_operators_failover_and_more_of_it_is_harm() {
    let here =
        with_scenario(&read_file("scenarios/failover-cluster/catching-up-and-lost-data.toml"));
    let mode = "cluster.prod.group.sales.resource.ag.replica.sql-2.availability_mode";
    let [safe, lossy] = ["synchronous", "asynchronous"].map(|name| {
        Table::of(&here, &format!("case.toml --weigh none --set {mode}={name}-commit --out {name}"))
    });
    assert_eq!(safe.alone("sql-1")["lost_data_ns"], 0);
    assert_eq!(lossy.verdict("sql-1"), "needs-operator");
    let lost = lossy.alone("sql-1")["lost_data_ns"].as_u64().expect("it is measured");
    assert!((1..1_100_000_000).contains(&lost), "{lost}");
    assert_contains(&here.read("asynchronous/report.html"), &[">lost data<"]);
    // Remedies are judged by the same comparison.
    let changes = here.run(1, "compare synchronous asynchronous --verbose").stdout;
    assert_contains(&changes, &["lost data  none"]);
}

#[test]
fn a_link_that_cannot_carry_the_log_is_named_and_no_witness_cures_it() {
    let here =
        with_scenario(&read_file("scenarios/failover-cluster/catching-up-and-lost-data.toml"));
    let mode =
        "cluster.prod.group.sales.resource.ag.replica.sql-2.availability_mode=synchronous-commit";
    let command =
        format!("survive case.toml --weigh none --set link.wan.bandwidth=3Mbit/s --set {mode}");
    let table = here.run(0, &command).stdout;
    assert_contains(&table, &["The replica on sql-2 never catches up"]);
    assert!(!table.contains("sql-1 (runs sales) (row"), "{table}");
}

#[test]
fn replication_has_its_charts_and_no_fix_lowers_the_write_rate() {
    let here =
        with_scenario(&read_file("scenarios/failover-cluster/catching-up-and-lost-data.toml"));
    here.run(0, "run case.toml --out run");
    assert_contains(
        &here.read("run/report.html"),
        &["Lag of the replicas", "Data lost in the failovers"],
    );
    // A wider link is not enough for this limit, but doing without the writes would be.
    here.edit("case.toml", r#"at_least = "114s", at_most = "126s""#, "at_most = '5s'");
    here.edit(
        "case.toml",
        "\"10.2.0.0/24\"",
        "{ network = '10.2.0.0/24', bandwidth = '10Mbit/s' }",
    );
    assert!(!here.run(0, "why case.toml").stdout.contains("write_rate="));
}
