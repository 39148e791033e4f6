//! Runs every PowerShell command of a checklist against the stand-ins in `stand_ins.ps1`.

use crate::facts::{Origin, OriginLevel};
use crate::retire::changes::{GLOBAL_NAMES, RecordData};
use crate::retire::commands::dhcp::{DhcpOption, Edit, Place, Value};
use crate::retire::commands::{Script, Shell, dhcp, dns, hosts};
use crate::retire::site::Host;
use std::io::Write;
use std::net::Ipv4Addr;
use std::process::Stdio;
use winstorm_base::Prefix;
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_dns::{DnsName, DnsSoftware, WinsLookup, Zone};
use winstorm_scenario::{HostProfile, LaterWindows};
use winstorm_sim::HostId;

const OLD: Ipv4Addr = Ipv4Addr::new(10, 0, 1, 2);
const NEW: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 0, 1, 3), Ipv4Addr::new(10, 0, 1, 4)];
const ZONE: &str = "corp.example";

#[test]
#[ignore = "needs pwsh"]
fn every_command_and_its_undo_match_a_parameter_set() {
    let mut lines = Vec::new();
    for script in [dns_scripts(), dhcp_scripts(), host_scripts()].concat() {
        assert_eq!(script.shell, Shell::Powershell, "{script:?}");
        lines.extend(script.commands);
        lines.extend(script.undo);
    }
    assert_eq!(run_against_stand_ins(&lines.join("\n")), Ok(()));
}

#[test]
#[ignore = "needs pwsh"]
fn the_stand_ins_reject_wrong_and_unreached_commands() {
    let undo = dns::set_wins_record(ZONE, &wins_lookup(), &[]).undo.join("\n");
    let mixed_sets = undo.replace("-WinsServers", "-InternetAddress");
    let missing_parameter = "Remove-DhcpServerv4OptionValue -ScopeId 10.0.2.0";
    for commands in [&mixed_sets, missing_parameter, "if ($false) { Stop-Service WINS }"] {
        assert!(run_against_stand_ins(commands).is_err(), "{commands}");
    }
}

#[test]
fn a_wins_record_is_replicated_again_unless_it_was_local() {
    for is_local in [false, true] {
        let script = dns::set_wins_record(ZONE, &WinsLookup { is_local, ..wins_lookup() }, &NEW);
        for commands in [script.commands, script.undo] {
            assert_eq!(commands[1].contains(" -Replicate "), !is_local, "{commands:?}");
        }
    }
}

fn zone_name() -> DnsName {
    ZONE.parse().unwrap()
}

fn wins_lookup() -> WinsLookup {
    WinsLookup { servers: vec![OLD], ..Zone::new(zone_name()).wins }
}

fn dns_scripts() -> Vec<Script> {
    let mut records = dns::Record::all("files", &RecordData::Addresses(NEW.to_vec()));
    records.extend(dns::Record::all("erp", &RecordData::Alias("files.corp.example".into())));
    vec![
        dns::add_records(DnsSoftware::Windows, ZONE, &records),
        dns::add_records(DnsSoftware::Windows, GLOBAL_NAMES, &records),
        dns::enable_global_names(),
        dns::set_wins_record(ZONE, &wins_lookup(), &[]),
        dns::set_wins_record(ZONE, &wins_lookup(), &NEW),
    ]
}

fn dhcp_scripts() -> Vec<Script> {
    let server = Origin::new(OriginLevel::Server);
    let scope = Origin::scope(Prefix::new(Ipv4Addr::new(10, 0, 2, 0), 24).unwrap());
    let host = Origin::reservation("", Some(Ipv4Addr::new(10, 0, 2, 9)));
    let unknown =
        Place { origin: scope.clone(), is_known: false, syntax: Default::default(), source: None };
    let mut places = vec![unknown.clone()];
    for outer in [server, scope, host] {
        for origin in
            [outer.nested(OriginLevel::Class, "a"), outer.nested(OriginLevel::Policy, "b"), outer]
        {
            places.push(Place { origin, is_known: true, ..unknown.clone() });
        }
    }
    let servers = || Some(NEW.map(Value::exact).to_vec());
    let mut edits = vec![Edit::netbios_off(unknown)];
    for place in places {
        let edit = |option, old, new| Edit { place: place.clone(), option, old, new };
        edits.extend([
            edit(DhcpOption::Dns, None, servers()),
            edit(DhcpOption::Domain, None, Some(vec![Value::exact(ZONE)])),
            edit(DhcpOption::Wins, Some(vec![Value::exact(OLD)]), servers()),
            edit(DhcpOption::Wins, servers(), None),
            Edit::hybrid_node(place.clone()),
        ]);
    }
    dhcp::scripts(DhcpSoftware::Windows, &edits, true)
}

fn host_scripts() -> Vec<Script> {
    let host = &Host {
        index: HostId(0),
        profile: HostProfile::Later(&LaterWindows::ALL[0]),
        subnet: "office".into(),
        address: None,
        resolver: None,
        has_netbios: true,
        is_p_node: true,
        is_appliance: false,
        has_leased_wins: false,
        has_leased_node_type: false,
        wins: vec![OLD],
    };
    vec![
        hosts::add_lmhosts(host, &["10.0.1.3 FILES #PRE".into()]),
        hosts::enable_lmhosts(host),
        hosts::add_hosts_lines(host, &["10.0.1.3 files".into(), "10.0.1.4 erp".into()]),
        hosts::set_dns_servers(host, &NEW),
        hosts::set_search_list(host, &[ZONE.into()]),
        hosts::set_wins_servers(host, &[]),
        hosts::set_wins_servers(host, &NEW),
        hosts::make_hybrid_node(host),
        hosts::stop_wins(host),
        hosts::disable_netbios(host),
        hosts::disable_llmnr(host),
    ]
}

/// Returns PowerShell's error message if one of `commands` fails.
#[expect(clippy::disallowed_types, reason = "only PowerShell can bind its own parameters")]
fn run_against_stand_ins(commands: &str) -> Result<(), String> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/retire/commands/tests/stand_ins.ps1");
    let mut child = std::process::Command::new("pwsh")
        .args(["-NoProfile", "-NonInteractive", "-File", script])
        .stdin(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("pwsh is installed");
    child.stdin.take().unwrap().write_all(commands.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    if output.status.success() {
        Ok(())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    }
}
