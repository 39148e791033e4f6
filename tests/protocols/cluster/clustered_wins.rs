//! Checks that a clustered WINS server behaves like any other as a partner and as a client's
//! server, and is measured and evaluated the same way. Failover itself is covered by
//! `scenarios/cluster/wins-on-a-cluster.toml`.

use crate::lab::{self, figure};
use std::net::Ipv4Addr;
use winstorm_cluster::keys::plan::ClusterPlanExt;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::servers::{WinsPlan, WinsPlanExt};
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Plan, load};

/// A scenario with a clustered server, a standalone server whose partner is `PARTNER`, and two
/// clients across a router, one of which uses `SERVER`.
const BASE: &str = include_str!("data/clustered_wins_base.toml");

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 1, 0, 50);

fn read(text: &str) -> Result<Plan, String> {
    let no_files = |_: &str| Err("there are no files here".to_string());
    load(&lab::plugins(), "case.toml", text, &[], &no_files).map_err(|errors| errors.to_string())
}

fn scenario_text(server: &str, added: &str) -> String {
    with_partner(server, server, added)
}

fn with_partner(server: &str, partner: &str, added: &str) -> String {
    BASE.replace("SERVER", server).replace("PARTNER", partner) + added
}

#[track_caller]
fn passes(result: &RunResult) {
    for e in &result.expectations {
        assert_eq!(e.verdict, Verdict::Pass, "{}: {}", e.name, e.detail);
    }
}

#[test]
fn it_is_named_by_address_network_name_group_and_resource() {
    for name in
        ["10.1.0.50", "NAMES", "names", "naming", "service", "naming/service", "mars/naming"]
    {
        let plan = read(&scenario_text(name, "")).unwrap_or_else(|m| panic!("{name}: {m}"));
        let far = plan.host("far").expect("it is in the file");
        let partner = plan.wins_of(far).expect("it runs WINS").pull_from[0].host;
        assert_eq!(plan.server_address(partner), ADDRESS, "{name}");
        assert_eq!(plan.server_name(partner), "names", "{name}");
        let client = plan.nbt_of(plan.host("client").expect("it is in the file"));
        assert_eq!(client.expect("it has NetBT").server_addresses, [ADDRESS], "{name}");
    }
    let errors = read(&scenario_text("naminq", "")).expect_err("the name is unknown");
    assert!(errors.contains("unknown host `naminq`"), "{errors}");
}

#[test]
fn a_clustered_server_cannot_be_its_own_partner_or_share_a_node() {
    let own =
        scenario_text("names", "").replace("server = {}", "server = { partners = [\"naming\"] }");
    let errors = read(&own).expect_err("a server is its own partner");
    assert!(errors.contains("`names` cannot be its own partner"), "{errors}");
    let second = scenario_text("names", "").replace("nbt = { servers = [\"far\"] }", "wins = true");
    let errors = read(&second).expect_err("a machine runs one WINS server");
    assert!(errors.contains("node `node-1` already runs its own WINS server"), "{errors}");
}

#[test]
fn put_record_needs_no_version_if_the_owner_is_the_virtual_address() {
    let put = |owner: &str| {
        let record = format!("name = \"A#20\", addresses = [\"client\"], owner = \"{owner}\"");
        let step = format!("[[step]]\nat = \"00:15\"\nput_record = {{ on = \"names\", {record} }}");
        read(&scenario_text("names", &step)).err()
    };
    assert_eq!([put("names"), put("10.1.0.50")], [None, None]);
    let errors = put("node-1").expect("a node's own address is another owner");
    assert!(errors.contains("a record owned by another server needs a `version`"), "{errors}");
}

/// Partners are stored under a checkpointed registry key, so a change on one node takes effect on
/// the other.
#[test]
fn partners_that_an_administrator_sets_survive_a_failover() {
    let added = r#"
[[step]]
at = "00:15"
set_partners = { on = "naming", pull_from = [{ host = "far", interval = "2min" }] }
[[step]]
at = "00:28"
register = { on = "far", name = "LATE#20" }
[[fault]]
label = "power cut"
at = "00:20"
lasts = "20min"
power_cut = "owner-of naming"
[[expect]]
goal = "the other node pulls from the new partner"
server_knows = { server = "naming", name = "LATE#20", owner = "far" }
after = "00:28"
within = "5min"
[[expect]]
goal = "the old partner goes on pulling, from the same owner"
server_knows = { server = "far", name = "other", owner = "NAMES" }
after = "00:25"
within = "5min"
"#;
    let result = lab::run(&scenario_text("10.1.0.50", added));
    passes(&result);
    assert!(figure(&result, "server.names.pulls") > 0.0);
}

/// Checks that lookups of a cluster's network name are evaluated like other lookups. While the
/// resource is online, an unanswered lookup counts as a failure. While the resource is offline, an
/// unanswered lookup is not the fault of name resolution.
#[test]
fn lookups_of_network_names_are_evaluated() {
    let added = r#"
[workload.asking.lookups]
hosts = "client"
names = ["NAMES"]
every = "10s"
distribution = "fixed"
cache = false
from = "00:10"
[[step]]
at = "00:20"
offline_group = "naming"
"#;
    let whole = lab::run(&with_partner("far", "names", added));
    assert_eq!(figure(&whole, "lookup.failed"), 0.0);
    assert!(figure(&whole, "lookup.absent") > 0.0);
    assert_eq!(figure(&whole, "loss.unresolved_time"), 0.0);
    // A client that queries only its own subnet fails for as long as the name exists.
    let asked = "nbt = { servers = [\"far\"] }\n[host.other]";
    let deaf = with_partner("far", "names", added)
        .replace(asked, "nbt = { node_type = \"B\" }\n[host.other]");
    let failing = lab::run(&deaf);
    assert_eq!(figure(&failing, "lookup.success"), 0.0);
    let unresolved = figure(&failing, "loss.unresolved_time");
    assert!((590.0..1810.0).contains(&unresolved), "{unresolved} s");
}

// cluster rule: service/through-the-cluster
#[test]
fn its_service_is_started_and_stopped_by_its_cluster() {
    let step = "[[step]]\nat = \"10min\"\nstop_wins = \"NAMES\"\n";
    let errors = read(&scenario_text("10.1.0.50", step)).map(|_| ()).expect_err("refused");
    assert!(errors.contains("the WINS server `names` is a cluster resource"), "{errors}");
    assert!(errors.contains("offline_resource"), "{errors}");
    let step = "[[step]]\nat = \"10min\"\nstop_wins = \"far\"\n";
    assert!(read(&scenario_text("10.1.0.50", step)).is_ok());
}

/// A clustered WINS server takes its registry settings with it when it moves, although each node
/// has its own registry. The settings come from the group's preferred owner, or from the first node
/// if there is none.
#[test]
fn it_follows_the_registry_of_the_node_that_runs_it() {
    let node = |number: u32, seconds: u32| {
        format!(
            r#"[host.node-{number}]
on = "room"
also_on = "heart"
profile = "w2k"
boot = "00:00:{number}0"
registry = """
REGEDIT4
[HKEY_LOCAL_MACHINE\\System\\CurrentControlSet\\Services\\Wins\\Parameters]
"RefreshInterval"=dword:{seconds:08x}
"""
"#
        )
    };
    let (start, end) = (BASE.find("[host.\"node").unwrap(), BASE.find("[host.far]").unwrap());
    let added = r#"
[cluster.mars.group.naming]
preferred = ["node-2"]
[[step]]
at = "00:10"
move_group = { group = "naming", to = "node-2" }
[[fault]]
label = "power cut"
at = "00:20"
power_cut = "node-2"
[[expect]]
always = "the server has what its first node had"
registry_value = { on = "owner-of naming", key = 'System\CurrentControlSet\Services\Wins\Parameters', value = "RefreshInterval", data = 14400 }
from = "00:08"
"#;
    let text = [&BASE[..start], &node(1, 7200), &node(2, 14400), &BASE[end..]].concat();
    let text = text.replace("SERVER", "names").replace("PARTNER", "names") + added;
    let plan = read(&text).expect("a sound scenario");
    let renewal = |wins: &WinsPlan| wins.profile.renewal_interval.secs();
    let renewals: Vec<u64> = plan.clusters()[0].wins_at_nodes.iter().map(renewal).collect();
    assert_eq!(renewals, [7200, 14400]);
    assert_eq!(plan.wins_of(plan.clusters()[0].hosts[0]).map(renewal), Some(14400));
    passes(&lab::run(&text));
    let first = text.replace("preferred = [\"node-2\"]", "").replace("data = 14400", "data = 7200");
    passes(&lab::run(&first));
}
