//! Networks for which a table once claimed more than it had simulated.

use super::{Table, list, one_subnet, text, with_scenario};
use crate::support::assert_contains;
use crate::support::files::read_file;
use crate::support::workspace::Workspace;
use std::collections::BTreeSet;

/// The only line to the cloud witness ends in the first hall.
const HALLS: &str = r#"title = "two halls"
duration = "10min"
subnet = { first = "10.1.0.0/24", second = "10.2.0.0/24", users = "10.3.0.0/24", net = "192.0.2.0/24" }
link.between.joins = ["first", "second"]
link.to-first.joins = ["users", "first"]
link.to-second.joins = ["users", "second"]
link.uplink.joins = ["first", "net"]
[host]
a = { on = "first", profile = "w2019", dns = { servers = ["dc"], domain = "corp.example" } }
b = { on = "second", profile = "w2019", dns = { servers = ["dc"], domain = "corp.example" } }
dc = { on = "users", profile = "w2019", dns_server.zones = [{ name = "corp.example" }] }
pc = { on = "users", profile = "w11", dns = { servers = ["dc"], domain = "corp.example" } }
cloud = { on = "net", profile = "w2022" }
[cluster.prod]
nodes = ["a", "b"]
sites = { first = "a", second = "b" }
networks = { first = "all", second = "all" }
cloud_witness = "cloud"
[cluster.prod.group.shop.resource]
ip-1 = { type = "ip-address", address = "10.1.0.50" }
ip-2 = { type = "ip-address", address = "10.2.0.50" }
name = { type = "network-name", name = "SHOP", depends_on = ["ip-1 or ip-2"] }
ag = { type = "availability-group", depends_on = ["name"] }
[workload]
tills.connections = { hosts = "pc", to = "SHOP", client = "windows-odbc", multi_subnet_failover = true }
"#;

/// Two rooms on one subnet, with a disk that has no site, and a client in the east.
const ROOMS: &str = r#"title = "two rooms"
duration = "10min"
subnet.lan = "10.1.0.0/24"
host.a = { on = "lan", profile = "w2019", site = "east" }
host.b = { on = "lan", profile = "w2019", site = "west" }
host.pc = { on = "lan", profile = "w11", site = "east" }
[cluster.prod]
nodes = ["a", "b"]
networks.lan = "all"
disk.votes.letter = "Q"
disk_witness = "votes"
group.shop = { starts_on = "a", clients = "pc" }
"#;
const APPLICATION: &str = "resource.app = { type = 'generic-application', command = 'shop.exe' }";

pub(super) const BRANCH: &str = r#"title = "a branch"
duration = "40min"
subnet = { head = "10.1.0.0/24", branch = "10.2.0.0/24" }
link.line.joins = ["head", "branch"]
host.wins = { on = "head", wins = true }
host.mail = { on = "head", boot = "1min", nbt.servers = ["wins"] }
host."pc-{1..4}" = { on = "branch", boot = "2min", nbt.servers = ["wins"] }
workload.day.lookups = { hosts = "pc-*", names = ["mail"], every = "1min", from = "4min" }
"#;

fn rooms() -> Workspace {
    with_scenario(&ROOMS.replace("clients =", &format!("{APPLICATION}, clients =")))
}

#[test]
fn implied_routers_and_the_only_dns_server_are_single_points_and_a_dark_site_forwards_nothing() {
    let here = with_scenario(HALLS);
    let table = Table::of(&here, "case.toml --weigh none");
    for title in ["router first-router", "site first", "site first cut off"] {
        assert_ne!(table.verdict(title), "survives", "{title}");
    }
    assert_eq!(table.verdict("site second"), "survives");

    assert_eq!(table.verdict("dc"), "new-connections-fail");
    let outages = list(&table.alone("dc")["outages"]).iter().map(|outage| text(&outage["outage"]));
    assert_eq!(Vec::from_iter(outages), ["none", "none", "endless", "not-measured"]);
    let row = list(&table.0["rows"])
        .iter()
        .position(|row| row["cases"][0] == *table.alone("dc"))
        .unwrap();
    assert_contains(&here.read(text(&table.0["row_files"][row])), &["reconnect = "]);
    let metrics = &super::run_row(&here, &table, row)["metrics"];
    assert_eq!(metrics["connections.tills.outage"]["is_lower_bound"], true);
}

#[test]
fn a_disk_fails_with_its_site_or_is_named_in_the_first_lines() {
    let here = rooms();
    let summary = here.run(0, "survive case.toml --weigh none").stdout;
    assert_contains(summary.split_once("\nsingle failures").unwrap().0, &["warning", "votes"]);
    let placed = Table::of(&here, "case.toml --weigh none --set cluster.prod.disk.votes.site=west");
    assert_eq!(placed.verdict("site west"), "needs-operator");
}

#[test]
fn a_row_shows_the_worst_owner_of_the_witness_unless_the_scenario_names_it() {
    let here = rooms();
    let table = Table::of(&here, "case.toml --weigh owners");
    let cut = table.alone("site west cut off");
    assert_ne!(cut["verdict"], "survives");
    assert_eq!(cut["worst_if"][0]["label"], "b owns the witness");
    assert_eq!(cut["at_best"], "survives as the scenario stands");

    let given = Table::of(
        &here,
        "case.toml --weigh owners --set cluster.prod.group.cluster-group.starts_on=a",
    );
    assert_eq!(given.verdict("site west cut off"), "survives");
}

#[test]
#[ignore = "slow"]
fn a_row_shows_the_worst_next_owner_whatever_the_seed() {
    let third = "c = { on = 'first', profile = 'w2019', dns = { servers = ['dc'], domain = 'corp.example' } }";
    let scenario = HALLS
        .replace("[host]", &format!("[host]\n{third}"))
        .replace(r#"["a", "b"]"#, "['a', 'b', 'c']")
        .replace("sites =", "# sites =")
        .replace("\nag =", "\n# ag =");
    let here = with_scenario(&scenario);
    for seed in [1, 2] {
        let table = Table::of(&here, &format!("case.toml --weigh chance --seed {seed}"));
        // In the other subnet, the name gets an address that the client learns only after the TTL.
        let owner = table.alone("a");
        assert!(owner["outages"][1]["duration_ns"].as_u64() > Some(600_000_000_000), "{owner}");
        assert!(owner["at_best"].is_string());
    }
}

#[test]
fn starting_the_group_in_the_other_site_is_no_remedy() {
    let manual = HALLS.replace(
        "\"availability-group\",",
        "'availability-group', replica.b.failover_mode = 'manual',",
    );
    let table = Table::of(&with_scenario(&manual), "case.toml --weigh none");
    assert_eq!(table.verdict("a"), "needs-operator");
    assert!(table.effects("make second the").iter().all(|effect| !effect.starts_with("cures")));
    assert!(table.advice().iter().all(|advice| !advice.contains("preferred")));

    // This only swaps the fatal site, so it is not offered, and its harm is listed first.
    let table = Table::of(&with_scenario(HALLS), "case.toml --weigh none");
    assert!(table.effects("move the witness to site second")[0].starts_with("breaks"));
    assert!(!table.advice().contains(&"move the witness to site second"));
}

#[test]
fn lookups_and_groups_share_one_table_and_one_count() {
    let cluster = "host.'node-{1..3}' = { on = 'head', profile = 'w2019' }\n\
                   cluster.prod = { nodes = 'node-*', networks.head = 'all', same_subnet_threshold = 5 }";
    for scenario in [BRANCH.into(), format!("{BRANCH}{cluster}")] {
        let table = Table::of(&with_scenario(&scenario), "case.toml --weigh none");
        for title in ["wins", "link line"] {
            assert_ne!(table.verdict(title), "survives");
            assert_eq!(table.alone(title)["hosts_without_names"], 4);
        }
    }
}

#[test]
fn a_lookup_that_fails_anyway_is_charged_to_no_part() {
    let more = "host.spare = { on = 'head', wins = true }\nhost.hidden = { on = 'head' }";
    let scenario = BRANCH.replace(r#"["mail"]"#, "['mail', 'hidden']") + more;
    let table = Table::of(&with_scenario(&scenario), "case.toml");
    assert_eq!(table.verdict("spare"), "survives");
    assert_contains(&table.0["warnings"].to_string(), &["fail even without a failure"]);
}

#[test]
fn an_application_that_cannot_start_needs_another_node() {
    for (nodes, verdict) in [(1, "stays-down"), (2, "survives")] {
        let table = Table::of(&one_subnet("w2019", nodes, true), "case.toml --weigh none");
        let of = |end: &str| {
            &table.cases().find(|case| table.failures(case)[0].contains(end)).expect(end)["verdict"]
        };
        assert_eq!([of("crashes"), of("cannot start")], ["survives", verdict]);
    }
}

#[test]
fn a_failed_witness_is_stated_first_and_its_repair_is_the_first_advice() {
    let here = one_subnet("w2019", 2, true);
    let faults = "fault = [{ at = '30s', pause = 'node-1' }, \
                  { at = '0s', power_cut = 'files', label = 'the failed witness' }]";
    here.edit("case.toml", "[cluster.prod]", &format!("{faults}\n[cluster.prod]"));
    let table = Table::of(&here, "case.toml --weigh none");
    assert_eq!(table.0["statements"][0], "before any failure: the failed witness");
    assert_eq!([table.verdict("node-1"), table.verdict("node-2")], ["needs-operator"; 2]);
    assert_eq!(table.advice()[0], "repair the failed witness");
    assert_eq!(table.0["advice"][0]["overrides"][0], "fault.2=");
}

#[test]
#[ignore = "slow"]
fn the_guessed_modes_of_an_imports_replicas_are_a_caveat() {
    let here = Workspace::with(&[]);
    // The collector could not ask SQL Server.
    let example = read_file("docs/guide/your-cluster/cluster.json");
    here.write("cluster.json", &example.replace("replica_server_name", "Failed"));
    here.run(0, "import cluster.json --out case.toml");
    let table = Table::of(&here, "case.toml --weigh guesses");
    assert_contains(
        &table.alone("sql-east")["caveats"].to_string(),
        &["Needs an operator", "is a guess"],
    );
    // The site of the witness says nothing about the clients on its subnet.
    assert_eq!(table.verdict("site east"), "needs-operator");
    assert_contains(&table.0["statements"].to_string(), &["may not be survived"]);

    let summary = here.run(0, "compare out/case-survive").stdout;
    assert!(summary.contains("\n  [3]  ") && !summary.contains("\n  [4]  "), "{summary}");
}

#[test]
#[ignore = "slow"]
fn folding_like_nodes_changes_no_row() {
    let here = one_subnet("w2019", 5, false);
    let sites = "sites = { east = ['node-1', 'node-2'], west = ['node-3', 'node-4', 'node-5'] }";
    here.edit("case.toml", "networks", &format!("cross_site_threshold = 5\n{sites}\nnetworks"));
    let [folded, whole] = ["", " --exhaustive"]
        .map(|option| Table::of(&here, &format!("case.toml --depth 2 --weigh none{option}")));
    let stand_ins =
        |table: &Table| table.cases().filter(|case| !case["stand_in"].is_null()).count();
    assert!(stand_ins(&folded) * 10 > folded.cases().count(), "{}", stand_ins(&folded));
    assert_eq!(stand_ins(&whole), 0);

    let rows = |table: &Table| {
        let describe = |case: &serde_json::Value| {
            format!("{:?} {} {}", table.failures(case), case["timing"], case["verdict"])
        };
        let cases =
            |row: &serde_json::Value| BTreeSet::from_iter(list(&row["cases"]).iter().map(describe));
        BTreeSet::from_iter(list(&table.0["rows"]).iter().map(cases))
    };
    assert_eq!(rows(&folded), rows(&whole));
}

#[test]
fn a_row_names_the_clients_that_are_cut_off_with_their_site() {
    let scenario = HALLS
        .replace("[host]", "[host]\nkiosk = { on = 'second', profile = 'w11' }")
        .replace("[cluster.prod]", "[cluster.prod]\ngroup.shop.clients = ['pc', 'kiosk']");
    let table = Table::of(&with_scenario(&scenario), "case.toml --weigh none");
    assert_eq!(table.verdict("site second cut off"), "survives");
    assert_contains(&table.alone("site second cut off")["losses"].to_string(), &["not counted"]);
    assert_contains(&table.alone("router users-router")["losses"].to_string(), &["cut off: users"]);
    assert_contains(&table.0["statements"].to_string(), &["survived, but not for the clients"]);
}

#[test]
fn an_operator_moves_an_application_that_cannot_start_even_if_that_loses_data() {
    let replicated = "resource.ag = { type = 'availability-group', \
                      replica.b.availability_mode = 'asynchronous-commit' }, clients =";
    let table = Table::of(
        &with_scenario(&ROOMS.replace("clients =", replicated)),
        "case.toml --weigh none",
    );
    assert_eq!(table.verdict("application ag cannot start"), "needs-operator");
}

#[test]
fn a_lookup_that_is_slow_by_chance_is_charged_to_no_part() {
    let lossy = "link.line.loss = '5%'\n\
                 host.spare = { on = 'branch', wins = { partners = ['wins'], pull_interval = '1min' } }\n";
    let uncached = BRANCH.replace("every =", "cache = false, every =");
    let table = Table::of(&with_scenario(&(uncached + lossy)), "case.toml --weigh none");
    assert!(
        !table.alone("spare")["losses"].to_string().contains("slow"),
        "{}",
        table.alone("spare")
    );
}

#[test]
fn a_programs_server_and_a_subnet_of_clients_are_parts() {
    let program = "host.db = { on = 'head', boot = '1min', nbt.servers = ['wins'] }\n\
                   workload.app.connections = { hosts = 'pc-1', to = 'db', client = 'windows-odbc' }";
    let table = Table::of(&with_scenario(&format!("{BRANCH}{program}")), "case.toml --weigh none");
    assert_eq!([table.verdict("db"), table.verdict("subnet branch")], ["clients-stay-out"; 2]);
}

#[test]
fn a_server_that_looks_up_names_itself_is_still_missed() {
    let everybody = BRANCH.replace(r#"hosts = "pc-*""#, r#"hosts = "*""#);
    let table = Table::of(&with_scenario(&everybody), "case.toml --weigh none");
    assert_eq!(table.verdict("mail"), "names-are-lost");
}

#[test]
fn a_lookup_that_fails_by_chance_is_no_lost_name() {
    let lossy = "title = 'a lossy line'\nduration = '3h'
        subnet = { hq = '10.1.0.0/24', branch = '10.2.0.0/24' }
        link.line = { joins = ['hq', 'branch'], loss = '20%' }
        host.'wins-{hq,branch}' = { on = '{n}', wins.partners = 'wins-*' }
        host.'srv-{1..20}' = { on = 'hq', nbt.servers = ['wins-hq'] }
        host.'pc-{1..40}' = { on = 'branch', nbt.servers = ['wins-branch', 'wins-hq'] }
        workload.files.lookups = { hosts = 'pc-*', names = 'srv-*', every = '10min' }";
    let table = Table::of(&with_scenario(lossy), "case.toml --weigh none");
    assert_eq!(table.verdict("wins-branch"), "survives");
    assert_contains(&table.alone("wins-branch")["losses"][0].to_string(), &["for a while"]);

    let forgotten = format!("{lossy}\nhost.pc-1.nbt.servers = ['wins-branch']");
    let table = Table::of(&with_scenario(&forgotten), "case.toml --weigh none");
    assert_eq!(table.verdict("wins-branch"), "names-are-lost");
    assert_eq!(table.alone("wins-branch")["hosts_without_names"], 1);
}

#[test]
fn a_cache_that_outlasts_the_lookups_hides_no_failure() {
    let brief = BRANCH.replace("from =", "until = '12min', from =");
    let table = Table::of(&with_scenario(&brief), "case.toml --weigh none");
    assert_eq!(table.verdict("wins"), "names-are-lost");
    assert_contains(&table.0["warnings"].to_string(), &["day have an `until`"]);
}

#[test]
fn a_lease_that_outlasts_the_run_hides_no_failure() {
    let server = |name, range| {
        format!(
            "host.{name} = {{ on = 'lan', dhcp_server.scopes = [{{ subnet = 'lan', range = '{range}' }}] }}\n"
        )
    };
    let here = one_subnet("w2019", 1, false);
    let add =
        |text: &str| here.edit("case.toml", "[cluster.prod]", &format!("{text}[cluster.prod]"));
    add("host.pc = { on = 'lan', dhcp = true, boot = '30s' }\n");
    add(&server("first", "10.1.0.100..10.1.0.149"));
    assert_eq!(Table::of(&here, "case.toml --weigh none").verdict("first"), "clients-stay-out");
    add(&server("second", "10.1.0.150..10.1.0.199"));
    let table = Table::of(&here, "case.toml --weigh none");
    assert_eq!([table.verdict("first"), table.verdict("second")], ["survives"; 2]);
}

#[test]
fn a_quick_failover_does_not_hide_the_cached_address() {
    let here = with_scenario(&HALLS.replace(
        r#"name = "SHOP","#,
        r#"name = "SHOP", register_all_providers_ip = false, host_record_ttl = "5min","#,
    ));
    here.edit(
        "case.toml",
        "cloud_witness",
        "cross_site_threshold = 3\ngroup.cluster-group.starts_on = 'b'\ncloud_witness",
    );
    here.edit(
        "case.toml",
        "type = \"availability-group\"",
        "type = 'generic-application', command = 'shop.exe'",
    );
    let table = Table::of(&here, "case.toml --weigh none");
    let of_tills = &table.alone("a")["outages"][1];
    assert!(of_tills["duration_ns"].as_u64() > Some(290_000_000_000), "{of_tills}");
}

#[test]
fn a_node_that_boots_late_is_tried_as_the_owner() {
    // Without a witness, node-2 has the only vote, so it matters whether that is the owner.
    let here = one_subnet("w2019", 2, false);
    let late = "case.toml --set duration=10min --set host.node-2.boot=5min";
    let table = Table::of(&here, &format!("{late} --weigh owners"));
    assert_contains(&table.alone("node-1")["caveats"].to_string(), &["node-2 runs"]);
    let check = format!("check {late} --set cluster.prod.group.cluster-group.starts_on=node-2");
    assert_contains(&here.run(0, &check).stderr, &["boots late"]);
}

#[test]
fn every_program_of_a_group_is_tried() {
    let here = one_subnet("w2019", 1, false);
    for name in ["a", "b", "c", "d"] {
        let keys = format!("type = 'generic-application', command = '{name}.exe'");
        here.edit(
            "case.toml",
            "networks",
            &format!("group.shop.resource.{name} = {{ {keys} }}\nnetworks"),
        );
    }
    let table = Table::of(&here, "case.toml --weigh none");
    assert_eq!(
        table.cases().filter(|case| table.failures(case)[0].ends_with("crashes")).count(),
        4
    );
}

#[test]
fn the_first_lines_name_a_paused_node_and_what_is_not_tried() {
    let here = one_subnet("w2019", 2, true);
    here.edit(
        "case.toml",
        "[cluster.prod]",
        "host.'pc-{1..9}' = { on = 'lan', browser = true }\n[cluster.prod]",
    );
    let summary =
        here.run(0, "survive case.toml --weigh none --set cluster.prod.paused=node-2").stdout;
    let (opening, _) = summary.split_once("\nsingle failures").expect("a table");
    assert_contains(opening, &["before any failure: node-2 is paused", "8 hosts", "browse lists"]);
}

#[test]
fn a_remedy_with_longer_timeouts_is_watched_for_longer() {
    let disk = "disk_witness = 'votes'\ndisk.votes.letter = 'Q'\ngroup.shop.clients = 'pc'";
    let (network, _) = HALLS.split_once("ag =").expect("an application");
    let here = with_scenario(&network.replace(r#"cloud_witness = "cloud""#, disk));
    // With a share as its witness, the owner keeps serving for 90 s before it gives up, instead of 20 s.
    let effects =
        Table::of(&here, "case.toml --weigh none").effects("move the witness to site second");
    assert!(effects.contains(&"breaks: router second-router".into()), "{effects:?}");
}

/// Returns [`BRANCH`] with a program in place of its lookups, and with `more` lines.
fn branch_with_program(more: &str) -> Workspace {
    let (network, _) = BRANCH.split_once("workload").expect("a workload");
    let program = "workload.app.connections = { hosts = 'pc-1', to = 'mail', client = 'windows-odbc', every = '20s' }";
    with_scenario(&format!("{network}{program}\n{more}"))
}

#[test]
fn a_program_that_never_starts_survives_nothing() {
    let here = branch_with_program("");
    for host in ["mail", "pc-1"] {
        let output = here.run(2, &format!("survive case.toml --set host.{host}.boot=off"));
        assert_contains(&output.stderr, &["`app` gets no answer"]);
    }
}

#[test]
fn no_part_fails_before_the_servers_have_replicated() {
    let here = branch_with_program(
        "host.spare = { on = 'branch', boot = '0s', wins.partners = ['wins'] }",
    );
    let pair = "--set host.wins.wins={partners='spare',push_after_changes=1000} \
                --set host.pc-*.nbt.servers=['wins','spare']";
    assert_eq!(
        Table::of(&here, &format!("case.toml --weigh none {pair}")).verdict("wins"),
        "survives"
    );
}

#[test]
fn a_lease_without_the_name_servers_is_no_substitute() {
    let servers = "host.relay = { on = 'branch', dhcp_relay = ['far'] }\nhost.near.on = 'branch'\nhost.far.on = 'head'\n\
                   host.near.dhcp_server.wins = ['wins']\n\
                   host.near.dhcp_server.scopes = [{ subnet = 'branch', range = '10.2.0.100..10.2.0.149' }]\n\
                   host.far.dhcp_server.scopes = [{ subnet = 'branch', range = '10.2.0.150..10.2.0.199' }]";
    for here in [branch_with_program(servers), with_scenario(&format!("{BRANCH}{servers}"))] {
        here.edit("case.toml", r#""2min", nbt.servers = ["wins"]"#, "'2min', dhcp = true");
        assert_eq!(Table::of(&here, "case.toml --weigh none").verdict("near"), "clients-stay-out");
        let complete = "case.toml --weigh none --set host.far.dhcp_server.wins=['wins']";
        assert_eq!(Table::of(&here, complete).verdict("near"), "survives");
    }
}

#[test]
fn moving_the_witness_does_not_change_which_clients_count() {
    let (in_cloud, _) = HALLS.split_once("ag =").expect("an application");
    let in_site = in_cloud
        .replace("cloud_witness", "file_share_witness")
        .replace(r#"on = "net""#, "on = 'net', site = 'annex'");
    let without_sites = in_cloud.replace(r#"sites = { first = "a", second = "b" }"#, "");
    for scenario in [in_cloud, &in_site, &without_sites] {
        let table = Table::of(&with_scenario(scenario), "case.toml --weigh none");
        let effects = table.effects("move the witness to a third site").join("\n");
        // The clients come back, but the node that is cut off goes on for a while, which is a split brain.
        assert!(
            effects.contains("eases: router first") && !effects.contains("breaks"),
            "{effects}"
        );
    }
}
