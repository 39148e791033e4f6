//! Tests DHCP in complete runs: what hosts acquire, keep and lose, and the diagnostics for invalid
//! scenarios.
//!
//! Each behavior is compared with the same scenario without its cause, so that the test cannot pass
//! trivially.

use crate::lab;
use crate::lab::{figure, holds, run, run_seed};
use winstorm_scenario::load;
use winstorm_scenario::metrics::RunResult;

/// A scenario with two subnets joined by a relay agent, a WINS server, and a DHCP server with
/// one-hour leases.
const SITES: &str = include_str!("data/dhcp_sites.toml");

/// The range of the northern scope in [`SITES`].
const RANGE: &str = "range = \"10.1.0.50..10.1.0.149\"";

/// Returns `true` if a timeline entry for the host `who` contains `what`.
fn timeline_has(result: &RunResult, who: &str, what: &str) -> bool {
    result.timeline.notable.iter().any(|moment| moment.who == who && moment.what.contains(what))
}

/// Returns an expectation that WINS maps `name` to `address` within two minutes of `after`.
fn known_as(name: &str, address: &str, after: &str) -> String {
    format!(
        "[[expect]]\ngoal = \"{name} is {address}\"\nafter = \"{after}\"\nwithin = \
         \"2min\"\nserver_knows = {{ server = \"wins\", name = \"{name}#00\", addresses = \
         [\"{address}\"] }}\n"
    )
}

#[test]
fn address_servers_and_node_type_come_by_dhcp_and_a_new_address_is_registered() {
    let (client, roams) = (LAPTOP, roam_step("10min", "south"));
    let (first, second) = ("10.1.0.50", "10.2.0.50");
    let expects = known_as("LAPTOP", first, "1min") + &known_as("LAPTOP", second, "10min");
    let outcome = |result: &RunResult| {
        [first, second].map(|address| holds(result, &format!("LAPTOP is {address}")))
    };
    assert_eq!(outcome(&run(&format!("{SITES}{client}{roams}{expects}"))), [true, true]);
    assert_eq!(outcome(&run(&format!("{SITES}{client}{expects}"))), [true, false], "it stays");
    // Without option 44, or as a B node, a client does not register with a server.
    for (option, other) in [("wins = [\"wins\"]\n", ""), ("\"H\"", "\"B\"")] {
        let text = format!("{SITES}{client}{roams}{expects}").replacen(option, other, 1);
        assert_eq!(outcome(&run(&text)), [false, false], "{option}");
    }
}

#[test]
fn a_reboot_asks_for_the_old_address() {
    // When both clients reboot, in reverse order, the first server is gone and the new one has no
    // leases.
    let steps = r#"
[host.dhcp-new]
on = "north"
address = "10.1.0.4"
boot = "30min"
[host.dhcp-new.dhcp_server]
wins = ["wins"]
node_type = "H"
scopes = [{ subnet = "north", range = "10.1.0.50..10.1.0.149" }]
[host.one]
on = "north"
boot = "1min"
dhcp = true
[host.two]
on = "north"
boot = "2min"
dhcp = true
[[step]]
at = "20min"
shut_down = "*o*"
[[step]]
at = "21min"
shut_down = "dhcp"
[[step]]
at = "40min"
boot = "two"
[[step]]
at = "42min"
boot = "one"
"#;
    let expects = known_as("TWO", "10.1.0.51", "40min") + &known_as("ONE", "10.1.0.50", "42min");
    let outcome = |steps: &str| {
        let result = run(&format!("{SITES}{steps}{expects}"));
        ["TWO is 10.1.0.51", "ONE is 10.1.0.50"].map(|goal| holds(&result, goal))
    };
    let steps = steps.replace("\"*o*\"", "[\"one\", \"two\"]");
    assert_eq!(outcome(&steps), [true, true]);
    // A client whose disk was wiped has no previous address to request.
    let wiped = "[[fault]]\nat = \"15min\"\nlasts = \"1min\"\nwipe = [\"one\", \"two\"]\n";
    let wiped = steps.replace("at = \"20min\"", "at = \"10min\"") + wiped;
    assert_eq!(outcome(&wiped), [false, false]);
}

#[test]
fn a_power_cut_of_the_server_loses_no_lease() {
    let clients = "[host.\"early-{1..30}\"]\non = \"north\"\nboot = \"1min..6min\"\ndhcp = \
                 true\n[host.\"late-{1..30}\"]\non = \"north\"\nboot = \"10min..12min\"\ndhcp = \
                 true\n";
    let mut forgotten = 0.0;
    for seed in 1..=20 {
        // Cut the power while the first clients get their leases, at a different time for each
        // seed.
        let at = 100 + seed * 13;
        let cut = |fault: &str| {
            let fault = format!("[[fault]]\nat = \"{at}s\"\nlasts = \"30s\"\n{fault} = \"dhcp\"\n");
            let text = format!("{SITES}{clients}{fault}").replace("\"3h\"", "\"20min\"");
            run_seed(&text, seed)
        };
        let result = cut("power_cut");
        assert_eq!(figure(&result, "dhcp.conflicts"), 0.0, "seed {seed}: an address given twice");
        assert_eq!(figure(&result, "dhcp.hosts_without_address"), 0.0, "seed {seed}");
        assert_eq!(figure(&result, "dhcp.leases"), 60.0, "seed {seed}");
        if seed <= 3 {
            forgotten += figure(&cut("wipe"), "dhcp.conflicts");
        }
    }
    assert!(forgotten > 0.0, "a server without its leases gives addresses twice");
}

#[test]
fn without_a_server_some_versions_give_themselves_an_address() {
    for (profile, private) in [("nt40", false), ("w95", false), ("w2k", true)] {
        let client = format!(
            "[host.client]\non = \"north\"\nprofile = \"{profile}\"\nboot = \"1min\"\ndhcp = true\n"
        );
        let served = format!("{SITES}{client}");
        let dead = format!("{served}[[step]]\nat = \"1s\"\nshut_down = \"dhcp\"\n");
        let (served, dead) = (run(&served), run(&dead));
        assert!(timeline_has(&dead, "client", "finds no DHCP server"), "{profile}");
        assert_eq!(
            timeline_has(&dead, "client", "assigns itself the private address 169.254."),
            private,
            "{profile}"
        );
        assert_eq!(figure(&dead, "dhcp.hosts_without_address"), 1.0, "{profile}");
        assert!(!timeline_has(&served, "client", "finds no"));
        assert!(!timeline_has(&served, "client", "assigns itself"));
        assert_eq!(figure(&served, "dhcp.hosts_without_address"), 0.0, "{profile}");
    }
}

#[test]
fn an_address_is_released_at_shutdown_only_if_the_client_is_configured_to() {
    for (dhcp, gives_back) in [("true", false), ("{ release_at_shutdown = true }", true)] {
        let text = format!(
            "{SITES}[host.first]\non = \"north\"\nboot = \"1min\"\ndhcp = \
             {dhcp}\n[host.second]\non = \"north\"\nboot = \"20min\"\ndhcp = true\n[[step]]\nat = \
             \"10min\"\nshut_down = \"first\"\n"
        );
        // Both clients share a pool of one address.
        let result = run(&text.replace("10.1.0.50..10.1.0.149", "10.1.0.50..10.1.0.50"));
        assert_eq!(timeline_has(&result, "first", "releases 10.1.0.50"), gives_back);
        let left_out = if gives_back { 0.0 } else { 1.0 };
        assert_eq!(figure(&result, "dhcp.hosts_without_address"), left_out);
    }
}

#[test]
fn a_renewal_brings_another_node_type() {
    for (profile, at_once) in [("nt40", true), ("w95", false)] {
        let text = format!(
            "{SITES}[host.client]\non = \"north\"\nboot = \"1min\"\nprofile = \
             \"{profile}\"\ndhcp = true\n[[step]]\nat = \"10min\"\nset_dhcp_options = {{ on \
             = \"dhcp\", node_type = \"H\" }}\n{}",
            known_as("CLIENT", "10.1.0.50", "32min")
        );
        let result = run(&text.replacen("node_type = \"H\"", "node_type = \"B\"", 1));
        assert_eq!(holds(&result, "CLIENT is 10.1.0.50"), at_once, "{profile}");
    }
}

/// Returns a scenario's errors, or its warnings if it has no errors.
fn diagnostics(text: &str) -> String {
    match load(&lab::plugins(), "case.toml", text, &[], &|file| Err(format!("no file {file}"))) {
        Ok(plan) => plan.notes.iter().map(|note| format!("{}\n", note.message)).collect(),
        Err(errors) => errors.to_string(),
    }
}

/// Replaces `from` with `to` in [`SITES`], adds a client, and checks the diagnostic's message and
/// location.
#[track_caller]
fn expect(from: &str, to: &str, message: &str, marked: &str) {
    let client = "[host.client]\non = \"north\"\ndhcp = true\n";
    let sound = format!("{SITES}{client}");
    assert_eq!(diagnostics(&sound), "", "the base scenario is valid");
    let text = sound.replacen(from, to, 1);
    assert!(text != sound, "the scenario lacks `{from}`");
    let found = diagnostics(&text);
    assert!(found.contains(message), "{message}\n{found}");
    if marked.is_empty() {
        return;
    }
    let lines: Vec<&str> = found.lines().collect();
    let place = lines.iter().position(|line| line.contains(message)).expect("the message");
    let (source, mark) = (lines[place + 3], lines[place + 4]);
    let begin = mark.find('^').expect("an underline");
    assert!(source[begin..].starts_with(marked), "`{marked}` is not underlined:\n{found}");
}

#[test]
fn errors_in_scopes_are_shown_at_their_location() {
    let with = |more: &str| format!("{RANGE}, {more}");
    for (to, message, marked) in [
        ("range = \"10.9.0.50..10.9.0.99\"".to_string(), "for a rogue server, add its network", ""),
        (with("foreign_network = \"10.0.0.0/8\""), "overlaps subnet", "\"10.0.0.0/8"),
        (with("foreign_network = \"172.16.0.0/24\""), "scope 172.16.0.0/24: the range", "\"10."),
        (
            "range = \"10.2.0.50..10.2.0.99\"".to_string(),
            "the range 10.2.0.50 to 10.2.0.99 is not in the subnet",
            "\"10.2.0.50",
        ),
        (
            "range = \"10.1.0.99..10.1.0.50\"".to_string(),
            "the range 10.1.0.99 to 10.1.0.50 is empty",
            "\"10.1.0.99",
        ),
        (
            "range = \"10.1.0.50..255.255.255.255\"".to_string(),
            "is not in the subnet",
            "\"10.1.0.50",
        ),
        (
            "range = \"10.1.0.50\u{2013}99\"".to_string(),
            "is not a range of addresses",
            "\"10.1.0.50",
        ),
        (
            with("exclude = [\"10.1.0.10..10.1.0.60\"]"),
            "the exclusion 10.1.0.10 to 10.1.0.60 is not in the range",
            "[\"10.1.0.10",
        ),
        (
            with("exclude = [\"10.1.0.60..10.1.0.69\"], reserve = { client = \"10.1.0.65\" }"),
            "the reserved address 10.1.0.65 is excluded",
            "{ client",
        ),
        (
            with("reserve = { client = \"10.1.0.20\" }"),
            "the reserved address 10.1.0.20 is not in the range 10.1.0.50 to 10.1.0.149",
            "\"10.1.0.20\"",
        ),
        (
            with("reserve = { client = \"10.2.0.60\" }"),
            "the reserved address 10.2.0.60 is not in the subnet",
            "{ client",
        ),
        (
            format!("{RANGE} }}, {{ subnet = \"north\", range = \"10.1.0.100..10.1.0.199\""),
            "overlap",
            "\"north\"",
        ),
    ] {
        expect(RANGE, &to, message, marked);
    }
}

#[test]
fn settings_for_a_host_without_the_service_are_refused() {
    let relay = "dhcp_relay = [\"dhcp\"]";
    expect(relay, "dhcp_relay = [\"wins\"]", "`wins` is not a DHCP server", "[\"wins\"]");
    expect(relay, "dhcp_relay = []", "a relay agent needs at least one DHCP server", "[]");
    let client = "dhcp = true\n";
    let both = "dhcp = true\naddress = \"10.1.0.7\"\n";
    expect(client, both, "cannot have both `address` and `dhcp`", "\"10.1.0.7\"");
    for (to, message, marked) in [
        ("{ on = \"wins\", node_type = \"P\" }", "`wins` is not a DHCP server", "\"wins\""),
        ("{ on = \"dhcp\" }", "this step changes no option", "set_dhcp_options"),
    ] {
        let step = format!("{client}[[step]]\nat = \"1h\"\nset_dhcp_options = {to}\n");
        expect(client, &step, message, marked);
    }
}

#[test]
fn ineffective_or_harmful_settings_cause_warnings() {
    let client = "dhcp = true\n";
    let second = "dhcp = true\n[host.dhcp-2]\non = \"north\"\n[host.dhcp-2.dhcp_server]\nscopes = \
                  [{ subnet = \"north\", range = \"10.1.0.100..10.1.0.199\" }]\n";
    expect(client, second, "`dhcp` and `dhcp-2` can both lease 10.1.0.100", "");
    let split = "range = \"10.1.0.150..10.1.0.199\"";
    let apart = format!(
        "{SITES}{}",
        second.replace("dhcp = true", "").replace("range = \"10.1.0.100..10.1.0.199\"", split)
    );
    assert_eq!(diagnostics(&apart), "", "the ranges do not overlap");
    let scope = "{ subnet = \"north\", range = \"10.1.0.50..10.1.0.149\" },";
    expect(scope, "", "no DHCP server has addresses for subnet `north`", "");
    let far = "dhcp = true\n[host.far]\non = \"south\"\ndhcp = true\n";
    let deaf = format!("{SITES}[host.client]\non = \"north\"\n{far}")
        .replace(", dhcp_relay = [\"dhcp\"]", "");
    assert!(diagnostics(&deaf).contains("requests from subnet `south` cannot reach a DHCP server"));
    let reserving = format!("{RANGE}, reserve = {{ wins = \"10.1.0.60\" }}");
    expect(RANGE, &reserving, "10.1.0.60 is reserved for a host that does not use DHCP", "");
}

#[test]
fn a_clustered_server_goes_on_where_its_group_goes() {
    let cluster = r#"
title = "a DHCP server on a cluster"
duration = "30min"
[subnet]
office = "10.1.0.0/24"
heart = "10.9.0.0/24"
[host."node-{1..2}"]
on = "office"
also_on = { heart = "10.9.0.1" }
profile = "w2k"
[host."node-{1..2}".dhcp_server]
clustered = true
scopes = [{ subnet = "office", range = "10.1.0.100..10.1.0.200" }]
[host."client-{1..20}"]
on = "office"
boot = "5min..20min"
dhcp = true
[cluster.mars]
nodes = ["node-1", "node-2"]
networks = { office = "all", heart = "internal" }
quorum = "quorum"
disk.quorum = { letter = "Q" }
disk.leases = { letter = "F" }
[cluster.mars.group.leases]
preferred = ["node-1"]
[cluster.mars.group.leases.resource]
leases = { type = "physical-disk" }
ip = { type = "ip-address", address = "10.1.0.50" }
name = { type = "network-name", name = "LEASES", depends_on = ["ip"] }
dhcp = { type = "dhcp", database_path = 'F:\dhcp\', depends_on = ["leases", "ip", "name"] }
[[step]]
at = "2min"
move_group = { group = "leases", to = "node-1" }
[[fault]]
at = "12min"
power_cut = "node-1"
"#;
    let without = |text: &str| figure(&run(text), "dhcp.hosts_without_address");
    assert_eq!(without(cluster), 0.0);
    let both = "[[fault]]\nat = \"12min\"\npower_cut = \"node-2\"\n";
    assert!(without(&format!("{cluster}{both}")) > 0.0, "with no node to take over");
}

#[test]
fn requests_that_wait_for_the_processor_outlive_the_wins_service_beside_them() {
    // Each of twenty relayed requests takes a second, so WINS stops while most are still queued.
    let both = "address = \"10.1.0.3\"\nwins = {}\ncpu = { query = \"1s\" }\n";
    let text = SITES.replace("address = \"10.1.0.3\"\n", both).replace("\"3h\"", "\"10min\"")
        + "[host.\"client-{1..20}\"]\non = \"south\"\nboot = \"1min\"\ndhcp = true\n";
    let served = |text: &str| crate::lab::events(text, 1, &["processor"]).len();
    let stops = format!("{text}[[step]]\nat = \"2min\"\nstop_wins = \"dhcp\"\n");
    let waited = figure(&run(&text), "dhcp.address_time");
    assert!(waited > 20.0, "{waited} s");
    assert_eq!(served(&stops), served(&text));
    assert_eq!(figure(&run(&stops), "dhcp.address_time"), waited);
}

#[test]
fn events_of_clients_and_servers_can_be_asked_for() {
    let events = [(1003, "pc"), (1006, "pc"), (1008, "pc"), (1011, "dhcp"), (1020, "dhcp")];
    // Full scopes are reported during the server's cleanup.
    let mut text = SITES.replace("\"1h\"", "\"8d\"")
        + "[host.pc]\non = \"north\"\nprofile = \"w2k\"\nboot = \"2min\"\ndhcp = true\n";
    for (id, host) in events {
        text += &format!("[[expect]]\nreach = \"{id}\"\n");
        text += &format!("event_logged = {{ id = {id}, hosts = \"{host}\" }}\n");
    }
    for (cause, wanted) in [
        ("", &[][..]),
        ("[[step]]\nat = \"1min\"\nshut_down = \"dhcp\"", &[1003]),
        ("[[step]]\nat = \"9min\"\nroam = { on = \"pc\", to = \"south\" }", &[1006, 1011]),
        ("[host.printer]\non = \"north\"\naddress = \"10.1.0.50\"", &[1008]),
        ("[host.\"d{1..85}\"]\non = \"north\"\nboot = \"3min..9min\"\ndhcp = true", &[1020]),
    ] {
        let result = run(&format!("{text}{cause}\n"));
        let logged = events.iter().map(|(id, _)| *id).filter(|id| holds(&result, &id.to_string()));
        assert_eq!(logged.collect::<Vec<_>>(), wanted, "{cause}");
    }
}

const CLUSTERED: &str = include_str!("../../../scenarios/dhcp/on-a-cluster.toml");
const LAPTOP: &str =
    "[host.laptop]\non = \"north\"\nprofile = \"w2k\"\nboot = \"1min\"\ndhcp = true\n";

fn step(at: &str, what: &str) -> String {
    format!("[[step]]\nat = \"{at}\"\n{what}\n")
}

fn roam_step(at: &str, to: &str) -> String {
    step(at, &format!("roam = {{ on = \"laptop\", to = \"{to}\" }}"))
}

#[test]
fn a_host_that_is_carried_away_asleep_gets_an_address_and_its_names_when_it_wakes() {
    let sleeps = "[[fault]]\nat = \"5min\"\nlasts = \"10min\"\npause = \"laptop\"\n";
    let more = roam_step("10min", "south") + &known_as("LAPTOP", "10.2.0.50", "15min");
    let result = run(&format!("{SITES}{LAPTOP}{sleeps}{more}"));
    assert!(holds(&result, "LAPTOP is 10.2.0.50"));
    assert_eq!(figure(&result, "client.names_in_conflict"), 0.0);
}

#[test]
fn a_host_that_does_not_notice_a_move_counts_as_without_until_it_is_back() {
    let text = SITES.replace("\"1h\"", "\"3d\"")
        + &LAPTOP.replace("w2k", "nt40")
        + &roam_step("10min", "south");
    let without = |text: &str| figure(&run(text), "dhcp.hosts_without_address");
    assert_eq!([without(&text), without(&(text.clone() + &roam_step("1h", "north")))], [1.0, 0.0]);
}

// cluster rule: Q174956/w2k-dhcp
#[test]
fn leases_and_changed_options_follow_a_clustered_server() {
    let text = CLUSTERED.replace("clustered = true", "clustered = true\nlease = \"20min\"")
        + "[host.wins]\non = \"office\"\nwins = {}\n[[expect]]\nalways = \"told\"\nfrom = \
           \"25min\"\ncurrent_server = { hosts = [\"early-*\", \"late-*\"], server = \"wins\" }\n";
    let set = "set_dhcp_options = { on = \"node-2\", wins = [\"wins\"], node_type = \"H\" }";
    let result = run(&(text.clone() + &step("4min", set)));
    assert!(holds(&result, "told") && !holds(&run(&text), "told"));
    // A server that had lost the leases could not renew those of the early clients.
    assert_eq!(figure(&result, "dhcp.leases"), 100.0);
    assert!(figure(&result, "dhcp.renewals") >= 130.0, "theirs twice, the others once");
}

#[test]
fn a_server_serves_on_each_of_its_adapters() {
    let text = SITES.replace(", dhcp_relay = [\"dhcp\"]", "")
        + &LAPTOP.replace("north", "south")
        + &known_as("LAPTOP", "10.2.0.50", "1min");
    let two = text.replace("[host.dhcp]", "[host.dhcp]\nalso_on = { south = \"10.2.0.3\" }");
    assert_eq!([&two, &text].map(|text| holds(&run(text), "LAPTOP is 10.2.0.50")), [true, false]);
    assert_eq!(figure(&run(&two), "dhcp.addresses_lost"), 0.0);
}

#[test]
fn option_44_can_be_taken_away() {
    let text = format!(
        "{SITES}{LAPTOP}[[expect]]\nreach = \"asks\"\nfrom = \"1h\"\ncurrent_server = {{ hosts = \
         \"laptop\", server = \"wins\" }}\n"
    );
    let none = text.clone() + &step("10min", "set_dhcp_options = { on = \"dhcp\", wins = [] }");
    assert_eq!([&text, &none].map(|text| holds(&run(text), "asks")), [true, false]);
}

#[test]
fn an_address_that_is_got_again_after_its_end_is_a_new_lease() {
    let down = "[[fault]]\nat = \"10min\"\nlasts = \"90min\"\ncrash = \"dhcp\"\n";
    let leases = |more| figure(&run(&format!("{SITES}{LAPTOP}{more}")), "dhcp.leases");
    assert_eq!([leases(""), leases(down)], [1.0, 2.0]);
}

#[test]
fn without_a_split_scope_all_leases_run_out() {
    let text = include_str!("../../../scenarios/dhcp/server-dies.toml");
    let plan = load(&lab::plugins(), "dies", text, &["vary.servers=one server".into()], &|_| {
        Err(String::new())
    });
    let plan = plan.expect("it is shipped").into();
    let result = winstorm_explore::run("dies", &plan, Default::default()).expect("it runs");
    assert_eq!(figure(&result, "dhcp.hosts_without_address"), 100.0);
    assert!(result.expectations[0].detail.contains("loses its IP address"));
}

#[test]
fn unused_or_duplicate_service_is_reported() {
    let messages =
        |text: &str| match load(&lab::plugins(), "told", text, &[], &|_| Err(String::new())) {
            Ok(plan) => plan.notes.iter().map(|note| &*note.rendered).collect(),
            Err(errors) => errors.to_string(),
        };

    let pair = "[host.\"d{1..2}\"]\non = \"north\"\ndhcp_server.scopes = [{ subnet = \"north\", \
                range = \"10.1.0.200..10.1.0.210\" }]\n[host.wins]";
    for (text, old, new, description) in [
        (CLUSTERED, "clustered = true", "", "the cluster of `node-1` has a DHCP resource"),
        (CLUSTERED, "dhcp = { type", "# ", "`node-1` is not in a cluster that has a DHCP resource"),
        (SITES, "lease = \"1h\"", "clustered = true", "`dhcp` is not in a cluster"),
        (SITES, "[\"dhcp\"]", "[\"10.1.0.9\"]", "no host has the address 10.1.0.9"),
        (SITES, RANGE, &format!("{RANGE}, exclude = [\"10.1.0.50..10.1.0.149\"]"), "is excluded"),
        (SITES, RANGE, &format!("{RANGE}, wins = []"), "an empty option"),
        (SITES, "[host.wins]", pair, "`d1` and `d2` can both lease 10.1.0.200"),
    ] {
        let outcome = messages(&text.replace(old, new));
        assert!(outcome.contains(description), "{description}: {outcome}");
        assert!(!messages(text).contains(description), "{description}");
    }
}

#[test]
fn names_of_hosts_that_know_wins_by_their_lease_can_be_lost_too() {
    let wipe = "[[fault]]\nat = \"10min\"\nlasts = \"1min\"\nwipe = \"wins\"\n";
    let lost = |more| figure(&run(&format!("{SITES}{LAPTOP}{more}")), "loss.lost_registrations");
    assert_eq!([lost(""), lost(wipe)], [0.0, 1.0]);
}

/// A client with a one-hour lease, whose server stops for good at 3 min.
const ABANDONED: &str = r#"
title = "a client's clock changes"
duration = "8h"
subnet.lan = "10.1.0.0/24"
host.desk = { on = "lan", boot = "1min", dhcp = true }
expect = [{ always = "invariants", invariants_hold = ["leased-only"] }]
fault = [{ at = "3min", crash = "dhcp" }, FAULTS]
[host.dhcp]
on = "lan"
dhcp_server = { lease = "1h", scopes = [{ subnet = "lan", range = "10.1.0.100..10.1.0.120" }] }
"#;

#[test]
fn a_change_of_the_clock_neither_raises_a_false_alarm_nor_hides_an_expired_lease() {
    let pause = r#"{ at = "6min", lasts = "1s", pause = "desk" }"#;
    // Each case has the minute in which the host's timers reach the end of the lease.
    for (change, minute) in [
        (r#"at = "5min", clock_jump = { on = "desk", by = "+2h" }"#, 61),
        (r#"at = "5min", clock_jump = { on = "desk", by = "-2h" }"#, 181),
        (r#"at = "5min", lasts = "2min", clock_jump = { on = "desk", by = "+2h" }"#, 61),
        // The client sets its timer while the clock is behind.
        (r#"at = "20min", lasts = "20min", clock_jump = { on = "desk", by = "-2h" }"#, 181),
        (r#"at = "7min", clock_drift = { on = "desk", by = "-100000ppm" }"#, 67),
        (r#"at = "6min", clock_drift = { on = "desk", by = "+100000ppm" }"#, 56),
        (r#"at = "50min", lasts = "20min", pause = "desk""#, 70),
    ] {
        let text = ABANDONED.replace("FAULTS", &format!("{{ {change} }}, {pause}"));
        assert!(holds(&run(&text), "invariants"), "{change}");

        let bug = r#"dhcp = { injected_bugs = ["keeps-expired-address"] }"#;
        let result = run(&text.replace("dhcp = true", bug));
        let failure = result.first_failure().expect(change);
        let violation = failure.violation.as_ref().expect(change);
        assert_eq!(violation.at.0 / 60_000_000_000, minute, "{change}");
        assert_eq!(violation.objects, ["10.1.0.100"]);
        assert_eq!(violation.hosts.len(), 1);
    }
}
