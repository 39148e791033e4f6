//! Tests that `shrink`, `why --diff` and sweeps use the cause that `why` finds in a misconfigured network.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::{expect_code, output_of};
use serde_json::Value;

/// Two sites whose client looks up a server at the other site. Each test adds the hosts.
const SITES: &str = r#"
title = "two sites"
duration = "3h"
subnet = { head = "10.1.0.0/24", branch = "10.2.0.0/24" }
router.r.on = ["head", "branch"]
host."idle-{1..3}".on = "head"
expect = [{ always = "SQL is found", lookup_success.at_least = "100%" }]
"#;

const LOOKUP: &str = r#"step = [{ at = "2h", lookup = { on = "client", name = "sql" } }]"#;

const SLOW_PULL: &str = r#"
host.hub = { on = "head", boot = "00:00", wins.partners = ["spoke"] }
host.spoke = { on = "branch", boot = "00:00", wins = { partners = ["hub"], pull_interval = "12h" } }
host.sql = { on = "head", boot = "1h", nbt.servers = ["hub"] }
host.client = { on = "branch", nbt.servers = ["spoke"] }
"#;

const OTHER_SCOPE: &str = r#"
host.wins = { on = "head", wins = true }
host.sql = { on = "head", nbt = { servers = ["wins"], scope = "LAB" } }
host.client = { on = "branch", nbt.servers = ["wins"] }
"#;

const B_NODE_BY_LEASE: &str = r#"
host.wins = { on = "head", wins = true }
host.sql = { on = "head", nbt.servers = ["wins"] }
host.client = { on = "branch", boot = "2min", dhcp = true }
[host.dhcp]
on = "branch"
dhcp_server.wins = ["wins"]
dhcp_server.node_type = "B"
dhcp_server.scopes = [{ subnet = "branch", range = "10.2.0.100..10.2.0.109" }]
"#;

/// The first pull is due after the first lookups, so no single setting is wrong.
const NOT_PULLED_YET: &str = r#"
host.hub = { on = "head", boot = "00:00", wins.partners = ["spoke"] }
host.spoke = { on = "branch", boot = "00:00", wins.partners = ["hub"] }
host.sql = { on = "head", boot = "2min", nbt.servers = ["hub"] }
host.client = { on = "branch", nbt.servers = ["spoke"] }
workload.w.lookups = { hosts = "client", names = ["sql"], every = "5min", from = "5min", distribution = "fixed" }
"#;

/// The client's version uses two servers of its lease, and both fail.
const THIRD_SERVER: &str = r#"
fault = [{ at = "110min", power_cut = ["wins-1", "wins-2"] }]
host."wins-{1..2}" = { on = "head", wins = true }
host.wins-3 = { on = "head", wins = true }
host.sql = { on = "head", nbt.servers = ["wins-3"] }
host.client = { on = "branch", profile = "nt40", boot = "2min", dhcp = true }
[host.dhcp]
on = "branch"
dhcp_server.wins = ["wins-1", "wins-2", "wins-3"]
dhcp_server.scopes = [{ subnet = "branch", range = "10.2.0.100..10.2.0.109" }]
"#;

const FILTER: &str = r#"
fault = [{ at = "110min", block = { to = "wins", ports = [137] } }]
host.wins = { on = "head", wins = true }
host.sql = { on = "head", nbt.servers = ["wins"] }
host.client = { on = "branch", nbt.servers = ["wins"] }
"#;

const NO_FORWARDER: &str = r#"
host.dns-a = { on = "head", profile = "w2019", dns_server.zones = [{ name = "corp.example" }] }
host.dns-b = { on = "branch", profile = "w2019", dns_server.zones = [{ name = "branch.example" }] }
host.sql = { on = "head", profile = "w2019", boot = "2min", dns = { servers = ["dns-a"], domain = "corp.example" } }
host.client = { on = "branch", profile = "w10", boot = "2min", dns = { servers = ["dns-b"], domain = "corp.example" } }
"#;

const ANONYMOUS_REFUSED: &str = r#"
domain.corp = "CORP"
host.wins = { on = "head", wins = true }
host.pdc = { on = "head", profile = "w2k", nbt = { servers = ["wins"], domain = "corp", role = "pdc" }, browser.restrict_anonymous = true }
host.sql = { on = "head", nbt = { servers = ["wins"], domain = "corp" }, browser.maintain_server_list = "no" }
host.master = { on = "branch", nbt = { servers = ["wins"], domain = "corp", role = "server" }, browser = true }
expect = [{ goal = "SQL is listed", in_browse_list = { hosts = "sql", at = "master" }, within = "90min" }]
"#;

const HEALTHY: &str = r#"
host.wins = { on = "head", wins = true }
host.sql = { on = "head", nbt.servers = ["wins"] }
host.client = { on = "branch", nbt.servers = ["wins"] }
"#;

/// The client lists only one of the two servers of its zone.
const ONE_DNS_SERVER: &str = r#"
host."dns-{1..2}" = { on = "head", profile = "w2019", dns_server.zones = [{ name = "corp.example" }] }
host.sql = { on = "head", profile = "w2019", boot = "2min", dns = { servers = ["dns-1", "dns-2"], domain = "corp.example" } }
host.client = { on = "branch", profile = "w10", boot = "2min", dns = { servers = ["dns-1"], domain = "corp.example" } }
"#;

const RETIREMENT: &str = r#"step = [
    { at = "1h", shut_down = "dns-1" },
    { at = "2h", lookup = { on = "client", name = "sql" } },
]"#;

const HARMFUL_STEP: &str = r#"step = [
    { at = "1h", delete_record = { on = "wins", name = "SQL#20" } },
    { at = "2h", lookup = { on = "client", name = "sql" } },
]"#;

fn first_cause(file: &str) -> Value {
    expect_code(0, &["why", file, "--format", "json"]).json()["causes"][0].clone()
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn a_shrunk_scenario_has_the_cause_of_the_original() {
    for (steps, hosts, kept) in [
        (LOOKUP, SLOW_PULL, &["hub", "spoke", "12h"][..]),
        (LOOKUP, OTHER_SCOPE, &["LAB"]),
        (LOOKUP, B_NODE_BY_LEASE, &["dhcp_server", "\"B\""]),
        (LOOKUP, THIRD_SERVER, &["wins-3", "power_cut"]),
        ("", NOT_PULLED_YET, &["hub", "spoke"]),
        (HARMFUL_STEP, HEALTHY, &["delete_record"]),
        (RETIREMENT, ONE_DNS_SERVER, &["shut_down", "dns-2", "router"]),
    ] {
        let (folder, big) = temp_file("big.toml", &format!("{SITES}{steps}{hosts}"));
        let small = folder.path().join("small.toml");
        expect_code(0, &["shrink", arg(&big), "--budget", "1h", "--out", arg(&small)]);
        let text = read_file(&small);
        let [before, after] = [&big, &small].map(|file| first_cause(arg(file)));
        assert!(before["code"].is_string(), "{hosts}");
        assert_eq!((&before["code"], &before["host"]), (&after["code"], &after["host"]), "{text}");
        assert!(text.contains("# Cause: ") && !text.contains("idle"), "{text}");
        assert!(
            text.contains("50 of 50"),
            "a misconfiguration does not depend on the seed: {text}"
        );
        let body = String::from_iter(text.lines().filter(|line| !line.starts_with('#')));
        assert_contains(&body, kept);
        // The lookup of a misconfigured network is not moved into the start of the hosts.
        let duration = text.lines().find(|line| line.starts_with("duration")).expect("a duration");
        assert!(steps != LOOKUP || duration.contains("min"), "{text}");
    }
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn why_and_shrink_drop_a_fault_that_the_lookup_meets_but_the_failure_does_not_need() {
    let hosts = r#"
fault = [{ at = "110min", power_cut = "dns" }]
host.dns = { on = "head", profile = "w2019", dns_server.zones = [{ name = "corp.example" }] }
host.wins = { on = "head", wins = true }
host.sql = { on = "head", nbt = { servers = ["wins"], scope = "LAB" } }
host.client = { on = "branch", profile = "w10", nbt.servers = ["wins"], dns = { servers = ["dns"], domain = "corp.example" } }
"#;
    let (_folder, file) = temp_file("s.toml", &format!("{SITES}{LOOKUP}{hosts}"));
    assert!(first_cause(arg(&file))["fault"].is_null());
    let small = output_of(0, &["shrink", arg(&file), "--budget", "1h"]);
    assert!(small.contains("scope LAB") && !small.contains("power_cut"), "{small}");
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn shrink_drops_a_pause_during_a_longer_outage() {
    let file = "tests/suite/data/outages/why-pause.toml";
    let (_folder, file) = temp_file("s.toml", &read_file(file));
    let small = expect_code(0, &["shrink", arg(&file), "--budget", "1h"]).stdout;
    assert!(small.contains("not synchronized") && !small.contains("pause ="), "{small}");
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn shrink_drops_a_fault_that_only_adds_a_second_loss() {
    let (_folder, file) = temp_file("s.toml", &read_file("tests/suite/data/outages/labels.toml"));
    let small = expect_code(0, &["shrink", arg(&file), "--budget", "1h"]).stdout;
    assert!(small.contains("Q174070") && !small.contains("power_cut"), "{small}");
}

/// Returns scenarios, each with a hop on the path to its cause that a careless reduction loses.
fn scenarios_with_hops() -> [(String, &'static str); 4] {
    let network = SITES.split("expect =").next().expect("a network");
    [
        (format!("{SITES}{LOOKUP}{OTHER_SCOPE}"), "client asks wins for SQL<20>"),
        (format!("{SITES}{LOOKUP}{FILTER}"), "client asks wins for SQL<20>"),
        (format!("{SITES}{LOOKUP}{NO_FORWARDER}"), "client asked dns-b for sql.corp.example"),
        (format!("{network}{ANONYMOUS_REFUSED}"), "master is the master browser of"),
    ]
}

#[test]
fn the_path_of_a_cause_shows_who_asked() {
    for (scenario, hop) in scenarios_with_hops() {
        let (_folder, file) = temp_file("s.toml", &scenario);
        assert_contains(&first_cause(arg(&file))["path"].to_string(), &[hop]);
    }
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn a_shrunk_scenario_stops_at_the_same_hop() {
    for (scenario, hop) in scenarios_with_hops() {
        let (folder, big) = temp_file("big.toml", &scenario);
        let small = folder.path().join("small.toml");
        expect_code(0, &["shrink", arg(&big), "--budget", "1h", "--out", arg(&small)]);
        let text = read_file(&small);
        let [before, after] = [&big, &small].map(|file| first_cause(arg(file)));
        assert_eq!((&before["code"], &before["host"]), (&after["code"], &after["host"]), "{text}");
        assert!(after["path"].to_string().contains(hop), "{text}");
        assert!(!text.contains("idle") && !text.contains("Dropped"), "{text}");
    }
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn shrink_says_whether_it_kept_a_second_cause() {
    let b_node = OTHER_SCOPE.replace(r#""branch","#, r#""branch", nbt.node_type = "B","#);
    // No host holds the name, and no reduction can change that.
    let no_holder = FILTER.replace("host.sql", "host.other");
    let lookup = LOOKUP.replace("sql", "SQL#20");
    for (hosts, expected) in [
        (b_node, &["scope LAB", "# Dropped from the original: A second run with ", "B-node"][..]),
        (no_holder, &["# Cause: "]),
    ] {
        let (_folder, file) = temp_file("s.toml", &format!("{SITES}{lookup}{hosts}"));
        let output = expect_code(0, &["shrink", arg(&file), "--budget", "1h"]);
        assert_contains(&output.stdout, expected);
        assert_eq!(output.stdout.contains("# Dropped"), output.stderr.contains("  dropped "));
    }
}

#[test]
fn diff_removes_a_step() {
    let (_folder, file) = temp_file("s.toml", &format!("{SITES}{HARMFUL_STEP}{HEALTHY}"));
    assert_contains(
        &output_of(0, &["why", "--diff", arg(&file)]),
        &["without this step", "SQL<20>"],
    );
}

#[test]
fn diff_compares_with_another_setting() {
    let (_folder, file) = temp_file("s.toml", &format!("{SITES}{LOOKUP}{SLOW_PULL}"));
    let diff = |code, set| {
        expect_code(code, &["why", "--diff", arg(&file), "--format=json", "--with-set", set])
    };
    let set = "host.spoke.wins.pull_interval=10min";
    let given = diff(0, set).json();
    assert_eq!(
        (&given["other"]["set"][0], &given["other"]["verdict"]),
        (&set.into(), &"pass".into())
    );
    assert_ne!(given["rows"], Value::Array(Vec::new()));
    assert_contains(&diff(2, "host.spoke.wins.pul_interval=1h").stderr, &["pull_interval"]);
    insta::assert_snapshot!(
        diff(2, "expect=").stderr,
        @"error: --with-set removes the failed expectation `SQL is found`"
    );
    insta::assert_snapshot!(
        diff(2, "seed=4").stderr,
        @"error: --with-set seed=4: use --with to compare two seeds"
    );
    // Without the option, the setting is the one that `why` blames.
    assert_contains(&output_of(0, &["why", "--diff", arg(&file)]), &["with host.spoke.wins."]);
}

#[test]
fn a_sweep_groups_failures_with_one_message_by_their_causes() {
    let steps = r#"step = [{ at = "2h", lookup = { on = "client", name = "sql" } }]
        fault = [{ at = "110min", lasts = "1h", power_cut = "one of {hub,spoke}" }]
        host.hub = { on = "head", wins = true }
        host.spoke = { on = "branch", wins = true }
        host.sql = { on = "head", nbt.servers = ["hub"] }
        host.client = { on = "branch", nbt.servers = ["spoke"] }"#;
    let (folder, file) = temp_file("s.toml", &format!("{SITES}{steps}"));
    let out = folder.path().join("out");
    let arguments =
        ["sweep", arg(&file), "--seeds", "1..12", "--format", "json", "--out", arg(&out)];
    let json = expect_code(1, &arguments).json();
    let groups = json["failures"].as_array().expect("a list");
    assert_eq!(groups.len(), 2, "{groups:#?}");
    assert_eq!(groups.iter().filter_map(|group| group["count"].as_u64()).sum::<u64>(), 12);
    let causes = groups.iter().map(|group| group["what"].as_str().expect("a signature"));
    assert_contains(&read_file(out.join("failures.csv")), &Vec::from_iter(causes));
    assert!(groups.iter().all(|group| group["cause"].is_string()), "{groups:#?}");
}

#[test]
fn damage_does_not_explain_a_metric_that_is_too_good() {
    let network = SITES.split("expect =").next().expect("a network");
    let expect =
        r#"expect = [{ always = "slow", metric = { name = "replication.lag", at_least = "1h" } }]"#;
    let hosts = SLOW_PULL.replace("12h", "20min");
    let (_folder, file) = temp_file("s.toml", &format!("{network}{expect}{hosts}"));
    assert_eq!(
        first_cause(arg(&file))["code"].as_str().filter(|code| code.starts_with("wins.")),
        None
    );
}

#[test]
#[ignore = "shrinking needs hundreds of runs"]
fn without_a_known_correction_shrink_adds_no_hidden_cause() {
    let hosts = HEALTHY.replace(r#"on = "branch","#, r#"on = "branch", registry = "b.reg","#);
    let (folder, big) = temp_file("big.toml", &format!("{SITES}{LOOKUP}{hosts}"));
    let key = r"[HKEY_LOCAL_MACHINE\SYSTEM\CurrentControlSet\Services\NetBT\Parameters]";
    let set_node_type = |value: u8| {
        let text = format!("REGEDIT4\n\n{key}\n\"NodeType\"=dword:{value:08x}\n");
        std::fs::write(folder.path().join("b.reg"), text).expect("a new file");
    };
    set_node_type(1);
    let small = folder.path().join("small.toml");
    expect_code(0, &["shrink", arg(&big), "--budget", "1h", "--out", arg(&small)]);
    assert!(!read_file(&small).contains("idle"));
    set_node_type(8);
    expect_code(0, &["run", arg(&small)]);
}

#[test]
fn a_change_that_points_to_a_crashed_host_uncovers_no_further_cause() {
    let output = output_of(0, &["why", "tests/suite/data/fixes/secondary-lacks-zone.toml"]);
    assert!(output.contains("has no zone") && !output.contains("another cause"), "{output}");
}
