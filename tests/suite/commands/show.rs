//! Tests what `winstorm show` says about replication, node types and clusters, and the history of a
//! name.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::{Finished, expect_code, output_of};

const PARTNERS: &str = "title = 'a case'
duration = '6h'
subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
link.wan = { joins = ['a', 'b'], delay = '20ms' }
host.w1 = { on = 'a', boot = '00:00', wins.partners = ['w2'] }
host.w2 = { on = 'b', boot = '00:00', wins.partners = ['w1'] }
host.new = { on = 'a', boot = '150min', nbt.servers = ['w1'] }
fault = [{ label = 'wan', at = '2h', lasts = '2h', link_down = 'wan' }]";

const CLUSTER: &str = r"title = 'a case'
duration = '20min'
subnet.a = '10.1.0.0/24'
host.'node-{1..2}' = { on = 'a', profile = 'w2k' }
host.pc = { on = 'a', boot = '3min', nbt.servers = ['10.1.0.50'] }
fault = [{ at = '10min', power_cut = 'owner-of g' }]
[cluster.c]
nodes = ['node-1', 'node-2']
networks.a = 'all'
quorum = 'q'
disk = { q.letter = 'Q', data.letter = 'W' }
[cluster.c.group.g.resource]
data.type = 'physical-disk'
ip = { type = 'ip-address', address = '10.1.0.50' }
name = { type = 'network-name', name = 'NAMES', depends_on = ['ip'] }
wins = { type = 'wins', database_path = 'W:\wins\', depends_on = ['data', 'ip', 'name'] }";

/// A scenario with the same name in WINS, in DNS and in all three kinds of cache.
const OFFICE: &str = "title = 'a case'
duration = '1h'
subnet.a = '10.1.0.0/24'
host.wins = { on = 'a', boot = '00:00', wins = true }
host.files = { on = 'a', address = '10.1.0.77', nbt.servers = ['wins'] }
host.files-2 = { on = 'a', nbt.servers = ['wins'] }
host.old = { on = 'a', nbt.servers = ['wins'] }
host.new = { on = 'a', profile = 'w11', dns = { servers = ['dc'], domain = 'corp.example' } }
step = [
    { at = '5min', lookup = { on = 'old', name = 'files' } },
    { at = '6min', lookup = { on = 'new', name = 'files', by = 'sockets' } },
    { at = '20min', lookup = { on = 'old', name = 'files' } },
    { at = '22min', reload_cache = 'old' },
    { at = '30min', stop_wins = 'wins' },
    { at = '35min', start_wins = 'wins' },
]
fault = [{ at = '50min', power_cut = 'files' }]
[host.dc]
on = 'a'
profile = 'w2019'
dns_server.zones = [
    { name = 'corp.example', wins = ['wins'] },
    { name = 'lab.example', records = { files = '10.1.0.77', files-2 = '10.1.0.78' } },
]";

fn show(code: i32, scenario: &str, options: &[&str]) -> Finished {
    let (_folder, file) = temp_file("case.toml", scenario);
    expect_code(code, &[&["show", arg(&file)], options].concat())
}

/// Returns the output of `show`, with single spaces between the cells of a row.
fn rows(scenario: &str, options: &[&str]) -> String {
    let text = show(0, scenario, options).stdout;
    text.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" ") + "\n").collect()
}

#[test]
fn a_suspended_partner_shows_its_last_success_and_the_pull_that_will_take_place() {
    let at = |time| show(0, PARTNERS, &["--at", time, "--host", "w2", "--format", "json"]).json();
    let (during, after) = (at("4h15min"), at("5h45min"));
    let partner = &during["tables"]["replication partners"][0];
    assert_contains(&partner.to_string(), &["w1", "2 h 44 min ago", "in 1 h 15 min"]);
    assert_contains(
        &partner["status"].to_string(),
        &["suspended until 05:30:", "4 pulls in a row"],
    );
    assert_eq!(after["tables"]["replication partners"][0]["status"], "ok");
    let [behind, current] =
        [during, after].map(|state| state["tables"]["owner-version maps"][1].clone());
    assert_eq!([&behind["owner"], &current["owner"]], ["w1", "w1"]);
    assert_ne!(behind["highest version"], current["highest version"]);
}

#[test]
fn a_pull_after_a_notification_counts_as_a_success() {
    let scenario = PARTNERS.split("host.new").next().expect("the servers").to_string()
        + "host.'pc-{1..9}' = { on = 'a', boot = '10min', nbt.servers = ['w1'] }";
    let state = show(0, &scenario, &["--at", "12min", "--host", "w2", "--format", "json"]).json();
    let last = state["tables"]["replication partners"][0]["last success"].to_string();
    assert!(last.starts_with("\"1 min"), "{last}");
}

#[test]
fn a_node_type_has_its_origin_and_a_b_node_uses_no_server() {
    let scenario = r"title = 'a case'
duration = '20min'
subnet.a = '10.1.0.0/24'
host.wins = { on = 'a', wins = true }
host.dhcp.on = 'a'
host.dhcp.dhcp_server.wins = ['wins']
host.dhcp.dhcp_server.node_type = 'B'
host.dhcp.dhcp_server.scopes = [{ subnet = 'a', range = '10.1.0.100..10.1.0.109' }]
host.leased = { on = 'a', boot = '2min', dhcp = true }
host.keyed = { on = 'a', boot = '2min', dhcp = true, nbt.node_type = 'P' }
host.w95 = { on = 'a', boot = '2min', dhcp = true, profile = 'w95', nbt.servers = ['wins'] }
host.edited = { on = 'a', nbt.servers = ['wins'], registry = '''REGEDIT4
[HKEY_LOCAL_MACHINE\Software\Inventory]
''' }
fault = [{ at = '10min', lasts = '1min', reboot = 'edited' }]
[[step]]
at = '5min'
set_registry = { on = 'edited', key = 'SYSTEM\CurrentControlSet\Services\NetBT\Parameters', value = 'NodeType', data = 4 }";
    let expected = [
        "leased B-node DHCP lease (option 46)",
        "leased none: a B-node does not use wins",
        "keyed P-node scenario",
        "keyed wins\n",
        "w95 H-node profile w95",
        "edited M-node registry",
        "dhcp B-node default without a WINS server",
    ];
    assert_contains(&rows(scenario, &[]), &expected);
    // NetBT reads the registry only at boot.
    assert_contains(&rows(scenario, &["--at", "9min"]), &["edited H-node default with a WINS"]);
}

#[test]
fn a_clustered_server_is_named_by_its_network_name_on_either_node() {
    for (time, node) in [("9min", "node-2"), ("15min", "node-1")] {
        let expected = [
            &format!("{node} PC<20> unique active NAMES (10.1.0.50) "),
            &format!("{node} NAMES<20> unique 10.1.0.50 registered"),
            &format!("{node} running"),
            "pc NAMES (10.1.0.50)\n",
        ];
        assert_contains(&rows(CLUSTER, &["--at", time]), &expected);
    }
}

#[test]
fn a_checkpoint_from_the_installation_has_no_time() {
    let (_folder, file) = temp_file("case.toml", CLUSTER);
    let out = file.with_file_name("out");
    output_of(0, &["run", arg(&file), "--out", arg(&out)]);
    let timeline = read_file(out.join("timeline.txt"));
    assert_contains(&timeline, &["as saved when the cluster was installed"]);
    assert!(!timeline.contains("saved at 00:00:00"), "{timeline}");
}

#[test]
fn the_history_of_a_name_covers_servers_and_caches() {
    let history = rows(OFFICE, &["--name", "files"]);
    let expected = [
        "wins WINS database FILES<00> active unique 10.1.0.77, owner wins, version",
        "files NetBT name table FILES<20> unique 10.1.0.77, registered with wins",
        "old NetBT cache FILES<20> 10.1.0.77, until 00:16:00",
        "old NetBT cache FILES<20> expired",
        "00:22:00.000 old NetBT cache FILES<20> removed",
        "dc DNS zone files.lab.example is at 10.1.0.77",
        "dc DNS server cache files.corp.example 10.1.0.77, until 00:21:00",
        "new DNS resolver cache files.corp.example expired",
        "00:30:00.000 wins WINS database FILES<20> unavailable: the service has stopped",
        "00:50:00.000 files NetBT name table FILES<20> unavailable: the host is off",
    ];
    assert_contains(&history, &expected);
    assert!(!history.to_lowercase().contains("files-2"), "{history}");
    assert!(history.lines().skip(4).map(|line| &line[..12]).is_sorted(), "{history}");
}

#[test]
fn a_history_can_be_narrowed_by_suffix_domain_host_and_time() {
    let changes = |options: &[&str]| {
        let json = show(0, OFFICE, &[options, &["--format", "json"]].concat()).json();
        let line = |change: &serde_json::Value| {
            format!("{} {}", change["name"], change["change"]).replace('"', "")
        };
        Vec::from_iter(json["changes"].as_array().expect("a list").iter().map(line))
    };
    assert!(changes(&["--name", "FILES#20"]).iter().all(|line| line.starts_with("FILES<20> ")));
    assert_eq!(changes(&["--name", "files.lab.example"]), ["files.lab.example set"]);
    let cached = changes(&["--name", "files", "--host", "old", "--at", "17min"]);
    assert_eq!(cached, ["FILES<20> set", "FILES<20> expired"]);
}

#[test]
fn a_name_that_never_existed_is_an_error_with_the_nearest_names() {
    for (scenario, options, hint) in [
        (OFFICE, &["--name", "fiels"][..], "did you mean `files`"),
        (OFFICE, &["--name", "files#1b"], "did you mean `files"),
        (OFFICE, &["--name", "no such name, ever <"], "`show` lists the names"),
        (PARTNERS, &["--name", "new", "--at", "1h"], "a host of the scenario has this"),
    ] {
        let error = show(2, scenario, options).stderr;
        assert_contains(&error, &["no host owned, stored or cached this name", hint]);
    }
}

#[test]
fn the_history_of_a_name_says_when_wins_servers_disagree() {
    let (_folder, file) = temp_file("case.toml", PARTNERS);
    let at = |time| output_of(0, &["show", arg(&file), "--name", "new", "--at", time]);
    let parts = ["The WINS servers disagree about NEW<00>: no active record on w2; ", " on w1."];
    assert_contains(&at("3h"), &parts);
    assert!(!at("6h").contains("disagree"));
}

#[test]
fn a_created_key_is_not_shown_as_removed() {
    let file = "tests/protocols/cluster/data/cases/offline-edit.toml";
    let history = output_of(0, &["show", file, "--name", r"Software\Prices"]);
    assert_contains(&history, &["the key is missing", "Vat"]);
    assert!(!history.contains("removed"), "{history}");
}
