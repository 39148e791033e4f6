//! Tests how each OS version resolves short names, against documentation and measurements
//! (`docs/protocols/dns.md`), and the part that DNS servers play.

use crate::lab::{figure, plan, run};
use proptest::prelude::*;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Machine, Now, Outbox, RngFactory, SimTime, WallTime};
use winstorm_dns::keys::plan::DnsPlanExt;
use winstorm_dns::*;
use winstorm_scenario::LaterWindows;
use winstorm_scenario::metrics::RunResult;

/// A scenario in which WINS maps its names to 10.9.0.1 and DNS maps them to 10.9.0.2. Addresses
/// from 10.1.0.201 upward are unused.
const NETWORK: &str = "title = 'dns'
duration = '2h'
subnet = { servers = '10.1.0.0/24', office = '10.2.0.0/24' }
router.core = { on = ['servers', 'office'] }
[host.wins]
on = 'servers'
wins.statics = [
    { name = 'WONLY', addresses = ['10.9.0.1'] },
    { name = 'BOTH', addresses = ['10.9.0.1'] },
    { name = 'A.B', addresses = ['10.9.0.1'] },
]
[host.dns]
on = 'servers'
profile = 'w2019'
dns_server.global_names = { clash = '10.9.0.3' }
[[host.dns.dns_server.zones]]
name = 'corp.example'
records = { donly = '10.9.0.2', both = '10.9.0.2', clash = '10.9.0.2', a = 'b', b = 'a' }
";
const WINS: &str = "nbt.servers = ['wins']\n";
const DNS: &str = "dns.servers = ['dns']\ndns.domain = 'corp.example'\n";

pub(crate) fn step(at: &str, what: &str) -> String {
    format!("\n[[step]]\nat = '{at}'\n{what}\n")
}

pub(crate) fn lookup_step(at: &str, name: &str) -> String {
    step(at, &format!("lookup = {{ on = 'client', name = '{name}' }}"))
}

fn with_client(profile: &str, more: &str) -> String {
    format!("{NETWORK}[host.client]\non = 'office'\nprofile = '{profile}'\n{more}")
}

/// Returns the last byte of the address that each lookup found, or `-` for a failed lookup.
pub(crate) fn found(result: &RunResult) -> String {
    let results = result.timeline.notable.iter().filter_map(|event| {
        match event.what.split_once("client resolves the name to ") {
            Some((_, address)) => address.split([' ', ',', ';']).next()?.rsplit('.').next(),
            None => event.what.contains("cannot resolve the name").then_some("-"),
        }
    });
    Vec::from_iter(results).join(" ")
}

/// Runs a scenario that looks up `name` 15 minutes after the start. Returns the result of the
/// lookup and its duration in seconds.
fn look_up(profile: &str, more: &str, name: &str) -> (String, f64) {
    let result =
        run(&(with_client(profile, more) + &lookup_step("15min", name)).replace("'2h'", "'20min'"));
    (found(&result), figure(&result, "lookup.time"))
}

/// Asserts that a lookup gives `wanted`, in the form `ADDRESS SECONDS`. Measured times include
/// about 0.1 s of program startup.
#[track_caller]
fn assert_lookup(wanted: &str, profile: &str, more: &str, name: &str) {
    let ((address, seconds), (found, took)) =
        (wanted.split_once(' ').unwrap(), look_up(profile, more, name));
    let slack = if profile == "samba" { 0.11 } else { 0.02 };
    let is_near = (took - seconds.parse::<f64>().unwrap()).abs() <= slack;
    assert!(found == address && is_near, "{profile} {name}: {found} {took}, not {wanted}\n{more}");
}

#[test]
fn a_samba_host_takes_the_times_that_were_measured() {
    let programs = [
        ("dns.order = ['hosts', 'dns']", "00"),
        ("", "00"),
        ("dns.order = ['hosts', 'netbios', 'dns']", "00"),
        ("", "20"),
    ];
    // The columns are nsswitch `files dns`, `files dns wins` and `files wins dns`, then smbclient.
    let measured = [
        ("WONLY", "", ["- 0", "1 0", "1 0", "1 0.1"]),
        ("WONLY", "'wins'", ["- 0", "- 2.3", "- 2.3", "- 2.6"]),
        ("WONLY", "'dns'", ["- 20", "1 20", "1 0", "1 0.1"]),
        ("DONLY", "", ["2 0", "2 0", "2 0.3", "2 0.1"]),
        ("DONLY", "'wins'", ["2 0", "2 0", "2 2.3", "2 2.1"]),
        ("DONLY", "'dns'", ["- 20", "- 20.3", "- 20.3", "- 20.6"]),
        ("BOTH", "", ["2 0", "2 0", "1 0", "1 0.1"]),
        ("BOTH", "'wins'", ["2 0", "2 0", "2 2.3", "2 2.1"]),
        ("BOTH", "'wins', 'dns'", ["- 20", "- 22.3", "- 22.3", "- 22.6"]),
        ("ABSENT", "", ["- 0", "- 0.3", "- 0.3", "- 0.6"]),
    ];
    for (name, dead, row) in measured {
        let dies = (!dead.is_empty()).then(|| step("10min", &format!("shut_down = [{dead}]")));
        let dies = dies.unwrap_or_default();
        for ((order, suffix), wanted) in programs.into_iter().zip(row) {
            let more = format!("{WINS}{DNS}{order}{dies}");
            assert_lookup(wanted, "samba", &more, &format!("{name}#{suffix}"));
        }
    }
    let silent = step("10min", "shut_down = 'dns'");
    let library = |name: &str| format!("{WINS}{DNS}dns.library = '{name}'");
    assert_lookup("- 5", "samba", &(library("musl") + &silent), "WONLY#00");
    assert_lookup("- 3.1", "samba", &library("resolved"), "WONLY#00");
    assert_lookup("- 120", "samba", &(library("resolved") + &silent), "WONLY#00");
}

#[test]
fn two_seconds_without_wins_cost_samba_ten_minutes() {
    let outage = step("299s", "stop_wins = 'wins'") + &step("312s", "start_wins = 'wins'");
    let lookups = ["5min", "14min", "16min"].map(|at| lookup_step(at, "WONLY#20")).concat();
    let result = run(&with_client("samba", &format!("{WINS}{DNS}{outage}{lookups}")));
    assert_eq!(found(&result), "- - 1");
}

#[test]
fn each_version_has_its_own_timeout_for_a_silent_dns_server() {
    let silent = format!("{WINS}dns = {{ servers = ['10.1.0.201'], domain = 'corp.example' }}");
    let times = [
        ("45", "nt40-sp3"),
        ("15", "nt40"),
        ("17", "w2k"),
        ("10", "xp w2k3"),
        ("10.2", "vista w7 w2008 w2008r2"),
        ("0", "w8 w2012 w2012r2"),
        ("7", "w10 w11 w2016 w2019 w2022 w2025"),
    ];
    for (seconds, profiles) in times {
        profiles.split(' ').for_each(|profile| {
            assert_lookup(&format!("1 {seconds}"), profile, &silent, "WONLY#00")
        });
    }
    let is_tried =
        |word| times.iter().any(|(_, all)| all.split(' ').any(|profile| profile == word));
    assert!(LaterWindows::ALL.iter().all(|version| is_tried(version.keyword)));
    assert_lookup("1 0", "xp", &silent, "WONLY#20");
}

#[test]
fn later_dns_servers_are_tried_on_schedule() {
    for (wanted, profile, silent) in [
        ("2 1", "w7", 1),
        ("2 2", "w7", 2),
        ("2 4", "w7", 3),
        ("2 3", "w2k", 1),
        ("2 5", "samba", 1),
    ] {
        let before = String::from_iter((1..=silent).map(|n| format!("'10.1.0.20{n}', ")));
        assert_lookup(wanted, profile, &DNS.replace("'dns'", &(before + "'dns'")), "DONLY#00");
    }
}

#[test]
fn sources_are_asked_in_their_order() {
    let both = &format!("{WINS}{DNS}");
    let with = |more: &str| format!("{both}{more}");
    let own_name = with("address = '10.2.0.7'\ndns.hosts_file = ['10.9.0.4 client']");
    assert_lookup("7 0", "w11", &own_name, "client");
    assert_lookup("4 0", "w11", &with("dns.hosts_file = ['10.9.0.4 x both # old']"), "BOTH#20");
    assert_lookup("2 0", "w11", both, "BOTH#20");
    assert_lookup("1 0", "w11", both, "BOTH#03");
    assert_lookup("1 0", "nt40", both, "BOTH#20");
    assert_lookup("2 0", "nt40", both, "BOTH#00");
    assert_lookup("1 0", "w11", both, "WONLY#20");
    assert_lookup("1 0.2", "w11", &with("dns.netbios_last = true"), "WONLY#20");
    assert_lookup("5 2.45", "w7", &with("nbt.lmhosts = ['10.9.0.5 OLD']"), "OLD#20");
    assert_lookup("1 0", "w7", both, "A.B#00");
    assert_lookup("- 0", "w11", both, "A.B#00");
    assert_lookup("- 6.75", "w11", &with(&step("10min", "stop_wins = 'wins'")), "WONLY#20");
}

#[test]
fn devolution_applies_unless_there_is_a_search_list() {
    let deep = &DNS.replace("corp.", "x.y.z.corp.");
    assert_lookup("2 0", "xp", deep, "DONLY#00");
    assert_lookup("- 2.25", "nt40", deep, "DONLY#00");
    assert_lookup("- 2.25", "xp", &format!("{DNS}dns.search = ['x.corp.example']"), "DONLY#00");
}

#[test]
fn neighbours_answer_without_netbios_but_not_beyond_a_router() {
    for (wanted, on, keys) in [
        ("9 0", ("office", 2), "mdns = false"),
        ("9 0", ("office", 2), "llmnr = false"),
        ("- 0.2", ("office", 2), "llmnr = false, mdns = false"),
        ("- 0.2", ("servers", 1), ""),
    ] {
        let peer = format!(
            "on = '{}'\naddress = '10.{}.0.9'\nprofile = 'w11'\nnbt = false\ndns = {{ {keys} }}",
            on.0, on.1
        );
        let more = format!("nbt = false\ndns = true\n[host.peer]\n{peer}");
        assert_lookup(wanted, "w11", &more, "peer");
    }
}

#[test]
fn answers_are_cached_for_their_ttl_and_negative_ones_for_15_minutes() {
    let set = |at, to| {
        let change = format!("on = 'dns', zone = 'corp.example', records.new = {to}");
        step(at, &format!("set_zone = {{ {change} }}"))
    };
    let lookups =
        ["5min", "19min", "21min", "80min", "82min"].map(|at| lookup_step(at, "NEW#00")).concat();
    let scenario = [DNS, &set("6min", "'10.9.0.6'"), &set("22min", "[]"), &lookups].concat();
    assert_eq!(found(&run(&with_client("w11", &scenario))), "- - 6 6 -");
    assert_eq!(found(&run(&with_client("samba", &scenario))), "- 6 6 - -");
}

#[test]
fn negative_answers_records_and_aliases_can_have_their_own_ttls() {
    let zone = "name = 'corp.example'\nnegative_ttl = '3min'\nrecord_ttls = { donly = '3min', a = '3min' }";
    let change = "set_zone = { on = 'dns', zone = 'corp.example', records = { new = '10.9.0.6', \
                  donly = '10.9.0.6', both = '10.9.0.6' } }";
    for (name, expected) in
        [("NEW", "- - 6"), ("DONLY", "2 2 6"), ("A", "2 2 6"), ("BOTH", "2 2 2")]
    {
        let lookups = ["5min", "7min", "9min"].map(|at| lookup_step(at, &format!("{name}#00")));
        let scenario =
            with_client("w11", &[DNS, &step("6min", change), &lookups.concat()].concat());
        let scenario =
            scenario.replace("name = 'corp.example'", zone).replace("a = 'b'", "a = 'both'");
        assert_eq!(found(&run(&scenario)), expected, "{name}");
    }
}

#[test]
fn a_lease_switches_netbios_off_and_on_but_not_at_nt() {
    let server = "dhcp = true\nbrowser = true\n[host.dhcp]\non = 'office'\n[host.dhcp.dhcp_server]
        scopes = [{ subnet = 'office', range = '10.2.0.50..10.2.0.60' }]
        lease = '10min'\nwins = ['wins']\nnetbios = false";
    let set = |at, on| step(at, &format!("set_dhcp_options = {{ on = 'dhcp', netbios = {on} }}"));
    let lookups = ["5min", "20min", "40min"].map(|at| lookup_step(at, "WONLY#20")).concat();
    let role = |kind, from, until| {
        format!(
            "[[expect]]\n{kind} = '{from}'\nfrom = '{from}'\nuntil = '{until}'\nbrowser_role = {{ \
             hosts = 'client', role = 'master' }}\n"
        )
    };
    let roles = role("never", "0s", "10min")
        + &role("always", "20min", "30min")
        + &role("never", "40min", "2h");
    let scenario = [server, &set("10min", true), &set("30min", false), &lookups, &roles].concat();
    let result = run(&with_client("xp", &scenario));
    assert_eq!((&*found(&result), result.first_failure()), ("- 1 -", None));
    assert_eq!(found(&run(&with_client("nt40", &scenario))), "1 1 1");
}

#[test]
fn an_option_changes_in_one_scope_only() {
    let scenario = |subnet| {
        let server = "dhcp = true\n[host.dhcp]\non = 'office'\nalso_on = 'servers'\n[host.dhcp.dhcp_server]
            lease = '10min'\nwins = ['wins']
            scopes = [{ subnet = 'office', range = '10.2.0.50' }, { subnet = 'servers', range = '10.1.0.50' }]";
        let change = format!("on = 'dhcp', subnet = '{subnet}', wins = []");
        server.to_string() + &step("2min", &format!("set_dhcp_options = {{ {change} }}"))
    };
    assert_lookup("1 0", "xp", &scenario("servers"), "WONLY#20");
    assert_lookup("- 2.25", "xp", &scenario("office"), "WONLY#20");
}

#[test]
fn manually_set_servers_apply_at_once_and_after_a_restart() {
    let typed = step("2min", "set_wins_servers = { on = 'client', servers = ['wins'] }");
    assert_lookup("1 0", "xp", &typed, "WONLY#20");
    let restarted = typed + "[[fault]]\nat = '5min'\nlasts = '1min'\ncrash = 'client'";
    assert_lookup("1 0", "xp", &restarted, "WONLY#20");
}

#[test]
fn an_update_reaches_a_replica_that_was_down() {
    let others = format!(
        "[host.files]\non = 'servers'\naddress = '10.1.0.77'\nprofile = 'w2022'\n{DNS}
         [host.second]\non = 'servers'\nprofile = 'w2019'\nboot = '10min'\ndns_server.zones = [{{ name = 'corp.example' }}]"
    );
    let client = DNS.replace("'dns'", "'second'");
    assert_lookup("77 0", "w11", &(client.clone() + &others), "files");
    let no_updates = others.replace("example' }", "example', dynamic_update = false }");
    assert_lookup("- 2.25", "w11", &(client + &no_updates), "files");
}

#[test]
fn an_alias_follows_its_host_and_dns_locates_only_the_own_domain() {
    let more = format!(
        "{WINS}{DNS}[domain]\ncorp = 'CORP'\nother = 'OTHER'
         [host.dc]\non = 'servers'\nprofile = 'w2019'\nnbt = {{ domain = 'corp', role = 'pdc' }}\n{DNS}
         [host.far]\non = 'servers'\naddress = '10.1.0.88'
         nbt = {{ domain = 'other', role = 'pdc', servers = ['wins'] }}"
    );
    let text =
        with_client("w11", &more).replace("a = 'b'", "a = 'dc', '_ldap._tcp.dc._msdcs' = 'dc'");
    let moves = step("2min", "roam = { on = 'dc', to = 'servers', address = '10.1.0.77' }");
    let locates = (lookup_step("6min", "CORP#1C") + &lookup_step("7min", "OTHER#1C"))
        .replace(" }", ", by = 'locator' }");
    let result = run(&[text, moves, lookup_step("5min", "A#20"), locates].concat());
    assert_eq!((&*found(&result), figure(&result, "lookup.success")), ("77 77 88", 100.0));
}

#[test]
fn global_names_go_first_unless_told_otherwise_and_a_loop_of_aliases_ends() {
    assert_lookup("3 0", "w11", DNS, "CLASH#20");
    let text = with_client("w11", DNS)
        .replace("dns_server.global", "dns_server.global_names_first = false\ndns_server.global");
    assert_eq!(found(&run(&(text + &lookup_step("5min", "CLASH#20")))), "2");
    assert_lookup("- 2.25", "w11", DNS, "A#20");
}

#[test]
fn a_zone_asks_its_wins_servers_in_turn_for_the_workstations_name() {
    let text = with_client("samba", &format!("nbt = false\ndns.smb_cache_life = '0s'\n{DNS}"));
    let text = text.replace("records =", "wins = ['10.1.0.201', 'wins']\nrecords =");
    let lookups = lookup_step("5min", "WONLY#20")
        + &lookup_step("6min", "BOTH#20")
        + &step("7min", "stop_wins = 'wins'");
    let text =
        text + &lookups + &lookup_step("19min", "WONLY#20") + &lookup_step("21min", "WONLY#20");
    let result = run(&text);
    assert_eq!((&*found(&result), figure(&result, "lookup.time").round()), ("1 2 1 -", 4.0));
    assert_eq!(found(&run(&text.replace("'WONLY',", "'WONLY#20',"))), "- 2 - -");
}

#[test]
fn damaged_messages_neither_stop_a_server_nor_keep_it_busy() {
    let plan = plan(&NETWORK.replace("records =", "wins = ['wins']\nrecords ="));
    let config = plan.dns_servers().next().unwrap().1;
    let here = vec![Ipv4Addr::new(10, 0, 0, 1)];
    let bodies = [
        DnsBody::Query,
        DnsBody::Update(here.clone(), 1),
        DnsBody::Answer(DnsAnswer::of(here.clone(), 1)),
    ];
    let whole = bodies.map(|body| {
        DnsMessage { id: 1, name: "x.corp.example".parse().unwrap(), body }.encode(false)
    });
    proptest!(|(edits: Vec<(u8, u8, u8)>)| {
        let rng = RngFactory::new(1).stream("server");
        let (mut server, mut out) = (DnsServer::new(config.clone(), rng), Outbox::default());
        for (which, place, byte) in edits {
            let mut bytes = whole[usize::from(which % 3)].clone();
            let place = usize::from(place) % bytes.len();
            bytes[place] = byte;
            let from = SocketAddrV4::new(here[0], [53, 137][usize::from(which % 2)]);
            server.handle((from, &bytes), Now { time: SimTime::ZERO, wall: WallTime(0) }, &mut out);
        }
        server.on_deadline(Now { time: SimTime(3_000_000_000), wall: WallTime(0) }, &mut out);
        prop_assert_eq!(server.next_deadline(), None);
    });
}
