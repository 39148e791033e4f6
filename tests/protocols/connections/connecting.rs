//! The presets against the measurements of the real drivers, with plain hosts as servers.

use crate::lab;
use crate::support::{DNS, is_close, noted_at, outage};
use Outcome::{Connects, Fails, Waits};
use std::fmt::Write;
use winstorm_scenario::metrics::RunResult;
use winstorm_test_support::assert_no_problems;

/// The time at which the programs start, in seconds.
const START: f64 = 60.0;
const OFFLINE: &str = "10.2.0.10";
const ONLINE: &str = "10.4.0.10";

/// The result of one connect call, with its time in seconds.
#[derive(Copy, Clone, Debug)]
enum Outcome {
    Connects(f64),
    Fails(f64),
    /// The call has not ended by this time.
    Waits(f64),
}

/// Each client with its outcomes if the first of two addresses is silent, unreachable or refusing, and if
/// both are silent. `+` stands for MultiSubnetFailover.
const MEASURED: [(&str, [Outcome; 4]); 16] = [
    ("freetds", [Connects(0.0), Connects(0.0), Connects(0.0), Waits(330.0)]),
    ("pymssql", [Connects(0.0), Connects(0.0), Connects(0.0), Fails(120.0)]),
    ("python-tds", [Connects(1.2), Connects(1.2), Connects(0.0), Fails(23.0)]),
    ("odbc", [Fails(15.0), Connects(3.2), Connects(0.1), Fails(15.0)]),
    ("odbc+", [Connects(0.0), Connects(0.0), Connects(0.0), Fails(16.0)]),
    ("sqlclient", [Connects(0.0), Connects(0.0), Connects(0.0), Fails(15.0)]),
    ("sqlclient+", [Connects(0.0), Connects(0.0), Connects(0.0), Fails(15.0)]),
    ("tedious", [Fails(15.0), Connects(3.1), Connects(0.0), Fails(15.0)]),
    ("tedious+", [Connects(0.0), Connects(0.0), Connects(0.0), Fails(15.0)]),
    ("sqlcmd", [Connects(0.0), Connects(0.0), Connects(0.0), Fails(15.0)]),
    ("jtds", [Fails(135.0), Fails(3.0), Fails(0.0), Fails(134.0)]),
    ("smbclient", [Connects(0.0), Connects(0.0), Connects(0.0), Fails(5.0)]),
    ("smbprotocol", [Connects(60.0), Connects(3.1), Connects(0.0), Fails(120.0)]),
    ("pysmb", [Connects(60.0), Connects(3.1), Connects(0.0), Fails(120.0)]),
    ("jcifs", [Fails(60.0), Fails(6.0), Fails(0.0), Fails(60.0)]),
    ("impacket", [Fails(60.0), Fails(3.0), Fails(0.0), Fails(60.0)]),
];

/// Returns a scenario in which each of `clients` has a Linux host and a workload with the further `keys`.
/// The server has the address [`ONLINE`], and the subnet of [`OFFLINE`] treats that address as `offline`.
fn scenario(clients: &[&str], records: &[&str], offline: &str, keys: &str) -> String {
    let mut text = format!(
        r#"
title = "clients"
duration = "13min"
subnet.office = "10.1.0.0/24"
subnet.east = {{ network = "10.2.0.0/24", offline_addresses = "{offline}" }}
subnet.west = "10.4.0.0/24"
router.gate.on = ["office", "east", "west"]
host.server = {{ on = "west", address = "{ONLINE}", nbt = false }}
host.dns.on = "office"
host.dns.profile = "w2019"
host.dns.dns_server.round_robin = false
host.dns.dns_server.zones = [{{ name = "corp.example", ttl = "1s", records.server = {records:?} }}]
"#
    );
    for (index, client) in clients.iter().enumerate() {
        let driver = client.trim_end_matches('+');
        let has_option = client.ends_with('+');
        writeln!(
            text,
            r#"host.c{index} = {{ on = "office", profile = "samba", nbt = false, {DNS} }}"#
        )
        .unwrap();
        writeln!(
            text,
            "workload.w{index}.connections = {{ hosts = 'c{index}', to = 'server', client = '{driver}', \
             multi_subnet_failover = {has_option}, from = '{START}s', every = '1ms', {keys} }}"
        )
        .unwrap();
    }
    text
}

/// The keys with which a program makes a single connect call, and then stays quiet.
const ONE_CALL: &str = "retry_after = '1h', request_timeout = '0s', request_takes = '1h'";

fn first_call(result: &RunResult, index: usize) -> Outcome {
    if let Some(time) = result.metric(&format!("connections.w{index}.connect_time")) {
        return Connects(time.max);
    }
    match noted_at(result, &format!("w{index} cannot connect")) {
        Some(at) => Fails(at - START),
        None => Waits(f64::INFINITY),
    }
}

fn compare(expected: &[(&str, Outcome)], result: &RunResult, problems: &mut Vec<String>) {
    for (index, &(client, measured)) in expected.iter().enumerate() {
        let simulated = first_call(result, index);
        let agrees = match (simulated, measured) {
            (Connects(own), Connects(real)) | (Fails(own), Fails(real)) => is_close(own, real),
            (Fails(own) | Waits(own), Waits(real)) => own > real,
            _ => false,
        };
        if !agrees {
            problems.push(format!("{client}: {simulated:?}, but measured {measured:?}"));
        }
    }
}

fn check(expected: &[(&str, Outcome)], records: &[&str], offline: &str, keys: &str) {
    let clients = Vec::from_iter(expected.iter().map(|&(client, _)| client));
    let result = lab::run(&scenario(&clients, records, offline, keys));
    let mut problems = Vec::new();
    compare(expected, &result, &mut problems);
    assert_no_problems(&problems);
}

fn column(index: usize) -> Vec<(&'static str, Outcome)> {
    MEASURED.iter().map(|&(client, outcomes)| (client, outcomes[index])).collect()
}

#[test]
fn each_preset_connects_as_measured_if_the_first_address_is_offline() {
    for (index, offline) in ["silent", "unreachable", "refusing"].into_iter().enumerate() {
        check(&column(index), &[OFFLINE, ONLINE], offline, ONE_CALL);
    }
}

#[test]
fn each_preset_gives_up_as_measured_if_both_addresses_are_silent() {
    check(&column(3), &[OFFLINE, "10.2.0.11"], "silent", ONE_CALL);
}

#[test]
fn jdbc_connects_and_gives_up_as_measured() {
    let result = lab::run(&scenario(&["jdbc", "jdbc+"], &[OFFLINE, ONLINE], "silent", ONE_CALL));
    let tenths = |workload| {
        (lab::figure(&result, &format!("connections.{workload}.connect_time")) * 10.0).round()
    };
    assert_eq!([tenths("w0"), tenths("w1")], [6.0, 0.0]);
    check(
        &[("jdbc", Fails(30.0)), ("jdbc+", Fails(30.0))],
        &[OFFLINE, "10.2.0.11"],
        "silent",
        ONE_CALL,
    );
}

#[test]
fn the_rounds_of_jdbc_start_as_measured() {
    for round in [2.5, 7.5, 15.0, 25.5] {
        // The server comes up just before the round, after the last retransmission of the previous one.
        let boot = format!(
            "host.server = {{ boot = '{}ms', boot_takes = '1s',",
            (START + round) * 1000.0 - 1100.0
        );
        let text = scenario(&["jdbc+"], &[OFFLINE, ONLINE], "silent", ONE_CALL);
        let result = lab::run(&text.replace("host.server = {", &boot));
        let took = lab::figure(&result, "connections.w0.connect_time");
        assert!((took - round).abs() < 0.2, "{took} s, but measured {round} s");
    }
}

#[test]
fn the_recipes_for_named_instances_give_the_measured_outcomes() {
    let recipe = |keys: &str, expected: &[(&str, Outcome)]| {
        let keys = format!("{keys} {ONE_CALL}");
        check(expected, &[OFFLINE, ONLINE], "silent", &keys);
        let at_once = Vec::from_iter(expected.iter().map(|&(client, _)| (client, Connects(0.0))));
        check(&at_once, &[ONLINE, OFFLINE], "silent", &keys);
    };
    recipe(
        "order = 'first', retries = 'none', address_timeout = '0s',",
        &[
            ("jdbc", Fails(30.0)),
            ("python-tds", Fails(15.0)),
            ("sqlcmd", Fails(15.0)),
            ("sqlclient+", Fails(15.0)),
        ],
    );
    recipe(
        "order = 'in-turn', address_timeout = '16s',",
        &[("freetds", Connects(16.0)), ("pymssql", Connects(16.0))],
    );
    recipe("", &[("odbc", Fails(15.0)), ("tedious", Fails(15.0)), ("jtds", Fails(141.0))]);
    recipe("", &["odbc+", "tedious+", "jdbc+"].map(|client| (client, Connects(0.0))));
}

#[test]
fn sqlclient_fails_if_the_last_address_is_silent() {
    check(
        &[("sqlclient", Fails(15.0)), ("odbc", Connects(0.0))],
        &[ONLINE, OFFLINE],
        "silent",
        ONE_CALL,
    );
}

#[test]
fn a_longer_login_timeout_helps_only_beyond_the_limit_of_tcp() {
    let with = |timeout| format!("{ONE_CALL}, connect_timeout = '{timeout}'");
    let records = [OFFLINE, ONLINE];
    check(
        &[("odbc", Fails(60.0)), ("python-tds", Connects(4.8))],
        &records,
        "silent",
        &with("60s"),
    );
    check(
        &[("odbc", Connects(134.0)), ("tedious", Connects(134.0))],
        &records,
        "silent",
        &with("200s"),
    );
    check(&[("sqlclient", Fails(200.0))], &[ONLINE, OFFLINE], "silent", &with("200s"));
}

#[test]
fn a_call_finds_an_address_that_comes_online_as_measured() {
    let expected = [
        ("odbc+", Connects(9.5)),
        ("sqlclient+", Connects(9.5)),
        ("freetds", Connects(11.3)),
        ("sqlcmd", Connects(11.3)),
        ("tedious+", Connects(11.3)),
        ("python-tds", Connects(12.0)),
        ("smbclient", Fails(5.0)),
    ];
    let text =
        scenario(&expected.map(|(client, _)| client), &[OFFLINE, ONLINE], "silent", ONE_CALL)
            .replace("host.server = {", "host.server = { boot = '68s', boot_takes = '1s',");
    let mut problems = Vec::new();
    compare(&expected, &lab::run(&text), &mut problems);
    assert_no_problems(&problems);
}

#[test]
fn retrying_programs_reach_a_new_address_as_measured() {
    let measured = [
        ("tedious", 41.0),
        ("sqlclient", 45.0),
        ("odbc", 41.0),
        ("pymssql", 41.0),
        ("python-tds", 40.0),
        ("jtds", 61.0),
        ("jcifs", 61.0),
        ("smbprotocol", 41.0),
        ("impacket", 41.0),
        ("smbclient", 660.0),
    ];
    let keys = "request_timeout = '0s', keeps_connection = false";
    let mut text = scenario(&measured.map(|(client, _)| client), &[OFFLINE], "refusing", keys)
        .replace("every = '1ms'", "every = '1h'");
    text += &format!(
        "step = [{{ at = '100s', set_zone = {{ on = 'dns', zone = 'corp.example', \
         records.server = '{ONLINE}' }} }}]"
    );
    let result = lab::run(&text);
    for (index, (client, seconds)) in measured.into_iter().enumerate() {
        let simulated = outage(&result, &format!("w{index}")).length().as_secs_f64();
        assert!(is_close(simulated, seconds), "{client}: {simulated} s, but measured {seconds} s");
    }
}

#[test]
fn a_program_that_awaits_an_answer_notices_a_dead_server_as_measured() {
    let measured = [
        ("tedious", Some(20.0)),
        ("sqlclient", Some(36.0)),
        ("odbc", Some(41.0)),
        ("jdbc", Some(40.0)),
        ("pymssql", Some(59.0)),
        ("python-tds", None),
        ("sqlcmd", None),
        ("jtds", None),
    ];
    let keys = "request_takes = '10s'";
    let mut text = scenario(&measured.map(|(client, _)| client), &[ONLINE], "silent", keys);
    text += "fault = [{ at = '61s', lasts = '11min', power_cut = 'server' }]";
    let result = lab::run(&text);
    for (index, (client, seconds)) in measured.into_iter().enumerate() {
        let noticed = noted_at(&result, &format!("w{index} loses")).map(|at| at - START);
        let agrees = match seconds {
            Some(seconds) => noticed.is_some_and(|noticed| is_close(noticed, seconds)),
            None => noticed.is_none_or(|noticed| noticed > 600.0),
        };
        assert!(agrees, "{client}: {noticed:?}, but measured {seconds:?}");
    }
}

#[test]
fn smb_clients_give_up_a_silent_server_as_measured() {
    let measured = [
        ("smbclient", 20.0),
        ("smbprotocol", 939.0),
        ("pysmb", 30.0),
        ("jcifs", 30.0),
        ("impacket", 60.0),
    ];
    let text = scenario(&measured.map(|(client, _)| client), &[ONLINE], "silent", "");
    let text = text + "fault = [{ at = '61s', power_cut = 'server' }]";
    let plan = lab::try_load(&text, &["duration=20min"]).unwrap();
    let result = lab::run_default(&plan);
    for (index, (client, seconds)) in measured.into_iter().enumerate() {
        let noticed = noted_at(&result, &format!("w{index} loses")).unwrap() - 61.0;
        assert!(is_close(noticed, seconds), "{client}: {noticed} s, but measured {seconds} s");
    }
    assert!(result.doubts.metric_caveats.is_empty(), "{:?}", result.doubts.metric_caveats);
}

#[test]
fn keepalive_does_not_end_a_connection_whose_server_is_only_slow() {
    let result = lab::run(&scenario(&["odbc"], &[ONLINE], "silent", "request_takes = '5min'"));
    assert_eq!(lab::figure(&result, "connections.w0.answers"), 2.0);
    assert!(result.measured.clients[0].outages.is_empty());
}

#[test]
fn a_lookup_is_judged_alike_with_and_without_netbios_and_names_its_assumption() {
    let mut text = scenario(&[], &[OFFLINE, ONLINE], "silent", "");
    text += &format!("host.client = {{ on = 'office', profile = 'samba', {DNS} }}\n");
    text += "workload.work.lookups = { hosts = 'client', names = ['server'], every = '10s', from = '1min' }";
    for profile in ["samba", "w11"] {
        for caller in ["smb", "sockets"] {
            for has_netbios in [true, false] {
                let overrides = [
                    format!("host.client.profile={profile}"),
                    format!("workload.work.lookups.by={caller}"),
                    format!("host.client.nbt={has_netbios}"),
                ];
                let plan = lab::try_load(&text, &overrides.each_ref().map(String::as_str)).unwrap();
                let result = lab::run_default(&plan);
                assert_eq!(lab::figure(&result, "lookup.success"), 100.0, "{overrides:?}");
                assert!(
                    result.doubts.metric_caveats.contains_key("lookup.success"),
                    "{overrides:?}"
                );
            }
        }
    }
    let result = lab::run(&text.replace(&format!("\"{OFFLINE}\", "), ""));
    assert!(result.doubts.metric_caveats.is_empty());
}

#[test]
fn java_keeps_a_failed_lookup_for_ten_seconds() {
    let add = format!(
        "step = [{{ at = '62.5s', set_zone = {{ on = 'dns', zone = 'corp.example', \
         records.server = '{ONLINE}' }} }}]"
    );
    let text = scenario(
        &["jtds", "freetds"],
        &[],
        "silent",
        "request_timeout = '0s', request_takes = '1h'",
    );
    let result = lab::run(&(text + &add));
    let failures =
        |workload| lab::figure(&result, &format!("connections.{workload}.failed_connects"));
    // The programs try once a second.
    assert_eq!([failures("w0"), failures("w1")], [10.0, 3.0]);
}

#[test]
fn half_of_the_logins_fail_wherever_the_order_of_the_addresses_varies() {
    let text = scenario(&["odbc"], &[ONLINE, OFFLINE], "silent", "keeps_connection = false");
    let bind = "host.dns.dns_server.software=bind";
    let dnsmasq = "host.dns.dns_server.software=dnsmasq";
    let cached = [
        "host.cache={ on = 'office', profile = 'samba', dns_server.forwarders = ['dns'] }",
        "host.cache.dns_server.software=dnsmasq",
        "host.c0.dns.servers=['cache']",
    ];
    let text =
        text.replace("host.dns.dns_server.round_robin = false", "").replace("\"1s\"", "'1h'");
    for overrides in [&[bind][..], &[dnsmasq], &cached] {
        let result = lab::run_default(&lab::try_load(&text, overrides).unwrap());
        let failed = lab::figure(&result, "connections.w0.failed_connects");
        let all = failed + lab::figure(&result, "connections.w0.answers");
        assert!((0.35..=0.65).contains(&(failed / all)), "{overrides:?}: {failed} of {all}");
    }
}

#[test]
fn a_server_answers_more_than_a_thousand_programs() {
    let result = lab::run(
        r#"
title = "many programs"
duration = "90s"
subnet.lan = "10.1.0.0/16"
host.wins = { on = "lan", wins = true, cpu = { registration = "1ms", query = "300us" } }  # Fast, so that no queue builds up.
host.server = { on = "lan", nbt.servers = ["wins"] }
host."pc-{1..1100}" = { on = "lan", nbt = { servers = ["wins"], node_type = "P" } }
[workload.app.connections]
hosts = "pc-*"
to = "server"
client = "windows-smb"
from = "1min"
every = "1min"
request_takes = "5s"
"#,
    );
    assert_eq!(lab::figure(&result, "connections.app.answers"), 1100.0);
}
