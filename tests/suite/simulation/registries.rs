//! Tests users' registry files: they are read in any encoding, apply to every kind of host, cause
//! warnings where they have no effect, and can be exported after a run.

use crate::lab::{plan_of, run_default};
use crate::support::assert_contains;
use crate::support::files::{files_in, read_file, temp_dir};
use crate::support::program::{CommandExt, Finished, winstorm};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_registry::{KeyPath, RegDialect, RegFile, Registry, reg_file_text};
use winstorm_scenario::metrics::Verdict;
use winstorm_scenario::{Plan, load_file};
use winstorm_sim::HostId;
use winstorm_test_size::{is_full_size, sized};

const PARAMETERS: &str = r"HKEY_LOCAL_MACHINE\SYSTEM\CurrentControlSet\Services\Wins\Parameters";

/// Returns a 15-minute scenario with one WINS server that uses the file `registry`, with `more`
/// appended.
fn server(registry: &str, more: &str) -> String {
    format!(
        r#"
title = "a server and its registry"
duration = "15min"
subnet.office = "10.0.0.0/24"
[host.wins]
on = "office"
address = "10.0.0.2"
registry = "{registry}"
[host.wins.wins]
{more}
"#
    )
}

/// Returns an expectation that a value is present from the first minute on.
fn expect(host: &str, key: &str, value: &str, data: &str) -> String {
    let value = format!("on = '{host}', key = '{key}', value = '{value}', data = {data}");
    format!(
        "[[expect]]\nalways = 'the file takes effect'\nfrom = '00:01'\nregistry_value = {{ {value} }}\n"
    )
}

struct Folder(tempfile::TempDir);

impl Folder {
    fn new(scenario: &str, files: &[(&str, &[u8])]) -> Folder {
        let folder = temp_dir();
        fs::write(folder.path().join("case.toml"), scenario).expect("written");
        files.iter().for_each(|(name, bytes)| {
            fs::write(folder.path().join(name), bytes).expect("written");
        });
        Folder(folder)
    }

    fn plan(&self) -> Arc<Plan> {
        plan_of(self.0.path().join("case.toml"), &[])
    }

    fn errors(&self) -> String {
        load_file(&winstorm::plugins(), &self.0.path().join("case.toml"), &[])
            .expect_err("the scenario is invalid")
            .to_string()
    }

    /// Runs the scenario and asserts that every expectation holds.
    fn holds(&self) {
        let result = run_default(&self.plan());
        assert!(!result.expectations.is_empty());
        for expectation in &result.expectations {
            assert_eq!(expectation.verdict, Verdict::Pass, "{expectation:?}");
        }
    }

    fn program(&self, arguments: &[&str]) -> Finished {
        winstorm(arguments).current_dir(&self.0).finish()
    }
}

fn notes(plan: &Plan) -> Vec<String> {
    let name = |file: &str| file.rsplit('/').next().unwrap_or_default().to_string();
    plan.notes.iter().map(|n| format!("{}:{}: {}", name(&n.file), n.line, n.message)).collect()
}

fn utf16(text: &str) -> Vec<u8> {
    RegDialect::Version5.file_bytes(text)
}

#[test]
fn a_registry_file_configures_a_wins_server() {
    let text = format!(
        "Windows Registry Editor Version 5.00\r\n\r\n[{PARAMETERS}]\r\n\
         \"RefreshInterval\"=dword:00000960\r\n\"BackupDirPath\"=\"D:\\\\wins\"\r\n\
         \"BurstHandling\"=dword:0\r\n\"InitTimePause\"=dword:1\r\n[{PARAMETERS}\\Datafiles]\r\n\
         \"DFile0001\"=\"C:\\\\lmhosts\"\r\n\
         [HKEY_LOCAL_MACHINE\\SYSTEM\\CurrentControlSet\\Services\\Wins\\Partners]\r\n\
         \"PersonaNonGrata\"=hex(7):31,00,30,00,2e,00,30,00,2e,00,30,00,2e,00,37,00,00,00,00,00\r\n\
         [HKEY_LOCAL_MACHINE\\SYSTEM\\CurrentControlSet\\Services\\Wins\\Partners\\Pull\\10.0.0.3]\r\n\
         \"TimeInterval\"=dword:00000708\r\n\
         [HKEY_LOCAL_MACHINE\\SYSTEM\\CurrentControlSet\\Services\\Wins\\Partners\\Push\\10.0.0.9]\r\n\
         \"UpdateCount\"=dword:00000020\r\n"
    );
    let key = r"System\CurrentControlSet\Services\Wins\Parameters";
    let partner = r"System\CurrentControlSet\Services\Wins\Partners\Pull\10.0.0.3";
    let more = [
        "[host.other]\non = 'office'\naddress = '10.0.0.3'\nwins = true\n".to_string(),
        expect("wins", key, "RefreshInterval", "2400"),
        expect("wins", key, "BackupDirPath", "'D:\\wins'"),
        expect("wins", &format!("{key}\\Datafiles"), "DFile0001", "'C:\\lmhosts'"),
        expect("wins", partner, "TimeInterval", "1800"),
    ];
    let folder = Folder::new(&server("wins.reg", &more.concat()), &[("wins.reg", &utf16(&text))]);
    let plan = folder.plan();
    let wins = plan.host_refs().find_map(|host| plan.own_wins(host)).expect("a server");
    assert_eq!(wins.profile.renewal_interval.secs(), 2400);
    assert!(wins.profile.backup.is_some() && wins.profile.pause_until_replicated);
    assert!(!wins.profile.burst_handling);
    assert_eq!(wins.profile.persona_non_grata, ["10.0.0.7".parse::<std::net::Ipv4Addr>().unwrap()]);
    assert_eq!((wins.pull_from.len(), wins.push_to.len()), (1, 0));
    assert_eq!(
        notes(&plan),
        [
            "case.toml:5: wins pulls from other, which does not list it as a partner",
            "wins.reg:8: the files listed in `Datafiles` are not available, so they are not imported",
            "wins.reg:14: no other WINS server in the scenario has the address 10.0.0.9",
        ]
    );
    folder.holds();
}

#[test]
fn a_server_without_settings_of_its_own_follows_its_registry_too() {
    let key = "SYSTEM\\ControlSet001\\Services\\Wins\\Parameters";
    // Use the format that Samba's `net registry export` writes.
    let text = format!(
        "Windows Registry Editor Version 5.00\n\n[HKLM\\SYSTEM]\n\n[HKLM\\{key}]\n\
         \"RefreshInterval\"=dword:00000960\n;Local Variables:\n;coding: UTF-8\n;End:\n"
    );
    let key = r"System\CurrentControlSet\Services\Wins\Parameters";
    let scenario = server("wins.reg", &expect("wins", key, "RefreshInterval", "2400"));
    let scenario = scenario.replace("[host.wins.wins]", "wins = true");
    let folder = Folder::new(&scenario, &[("wins.reg", text.as_bytes())]);
    let renewal = folder.plan().own_wins(HostId(0)).map(|wins| wins.profile.renewal_interval);
    assert_eq!(renewal.map(|renewal| renewal.secs()), Some(2400));
    folder.holds();
}

#[test]
fn unusable_values_are_reported_with_their_line() {
    let text = format!(
        "REGEDIT4\n\n[{PARAMETERS}]\n\"RefreshInterval\"=\"2400\"\n\
         \"DbFileNm\"=\"C:\\\\wins.mdb\"\n\"VerifyIntervall\"=dword:1\n\
         [HKEY_LOCAL_MACHINE\\SYSTEM\\CurrentControlSet\\Services\\Wins\\Partners\\Pull\\OTHER]\n\
         \"TimeInterval\"=dword:1\n[HKEY_CURRENT_USER\\Software]\n\"a\"=dword:1\n"
    );
    let folder = Folder::new(&server("a.reg", ""), &[("a.reg", text.as_bytes())]);
    let mut found = notes(&folder.plan());
    found.sort();
    assert_eq!(
        found,
        [
            "a.reg:4: expected a REG_DWORD for `RefreshInterval`, found the string `2400`",
            "a.reg:5: `DbFileNm` is not simulated: it is stored but has no effect",
            "a.reg:6: `VerifyIntervall` is not simulated: it is stored but has no effect",
            "a.reg:7: the name of the key `OTHER` is not an IP address",
            "a.reg:9: keys below HKEY_CURRENT_USER are ignored, because they are not machine \
             settings",
        ]
    );
    // Values in the file have the same limits as the scenario's own keys.
    let text = format!("REGEDIT4\n[{PARAMETERS}]\n\"RefreshInterval\"=dword:00000001\n");
    let folder = Folder::new(&server("a.reg", ""), &[("a.reg", text.as_bytes())]);
    let errors = folder.errors();
    assert_contains(
        &errors,
        &["`RefreshInterval` is 1 s, below its minimum of 40 min\n --> a.reg:3:1\n"],
    );
    // A scenario key takes precedence over the file, and this is reported.
    let more = "renewal_interval = '2h'";
    let text = format!("REGEDIT4\n[{PARAMETERS}]\n\"RefreshInterval\"=dword:00000960\n");
    let folder = Folder::new(&server("a.reg", more), &[("a.reg", text.as_bytes())]);
    let plan = folder.plan();
    let wins = plan.own_wins(HostId(0)).expect("a server");
    assert_eq!(wins.profile.renewal_interval.secs(), 7200);
    let why = "case.toml:10: `renewal_interval` overrides `RefreshInterval` in the host's registry";
    assert_eq!(notes(&plan), [why]);
}

#[test]
fn a_registry_file_configures_a_client() {
    let key = r"HKEY_LOCAL_MACHINE\SYSTEM\ControlSet001\Services\NetBT";
    let text = format!(
        "Windows Registry Editor Version 5.00\n\n[{key}\\Parameters]\n\
         \"NameSrvQueryTimeout\"=dword:000003e8\n\"BcastNameQueryCount\"=dword:5\n\
         \"EnableDns\"=dword:1\n\"DhcpNodeType\"=dword:2\n[{key}\\Adapters\\El90x1]\n\
         \"NameServer\"=\"\"\n\"DhcpNameServer\"=\"10.0.0.2\"\n"
    );
    let more = "[host.client]\non = 'office'\nregistry = 'client.reg'\n";
    let empty = b"REGEDIT4\n";
    let files: [(&str, &[u8]); 2] = [("wins.reg", empty), ("client.reg", text.as_bytes())];
    let plan = Folder::new(&server("wins.reg", more), &files).plan();
    let nbt = plan.nbt_of(HostId(1)).expect("a client");
    assert_eq!(nbt.profile.server_timeout.nanos(), 1_000_000_000);
    assert_eq!(nbt.profile.broadcast_tries, 5);
    assert_eq!(nbt.node_type, winstorm_wire::name_service::NodeType::P);
    assert_eq!(nbt.server_addresses, ["10.0.0.2".parse::<std::net::Ipv4Addr>().unwrap()]);
    let note = "client.reg:6: `EnableDns` is not simulated: it is stored but has no effect";
    assert_eq!(notes(&plan), [note]);
}

/// Returns a folder in which the host `client` has the registry text `body`.
fn client_with(body: &str) -> Folder {
    let text = format!("Windows Registry Editor Version 5.00\n{body}");
    let more = "[host.client]\non = 'office'\nprofile = 'w2k'\nregistry = 'client.reg'\n";
    let files: [(&str, &[u8]); 2] = [("wins.reg", b"REGEDIT4\n"), ("client.reg", text.as_bytes())];
    Folder::new(&server("wins.reg", more), &files)
}

/// Returns the last bytes of the addresses of the client's WINS servers, and the warnings.
fn servers_of_client(body: &str) -> (Vec<u8>, Vec<String>) {
    let plan = client_with(body).plan();
    let servers = &plan.nbt_of(HostId(1)).expect("a client").server_addresses;
    (servers.iter().map(|address| address.octets()[3]).collect(), notes(&plan))
}

#[test]
fn only_the_control_set_in_use_counts() {
    let set = |number: u8| {
        format!(
            "[HKEY_LOCAL_MACHINE\\SYSTEM\\ControlSet{number:03}\\Services\\NetBT\\Adapters\\Lance1]\n\
             \"NameServer\"=\"10.0.0.{number}\"\n"
        )
    };
    let select =
        |number| format!("[HKEY_LOCAL_MACHINE\\SYSTEM\\Select]\n\"Current\"=dword:{number}\n");
    assert_eq!(servers_of_client(&[set(1), set(2), select(2)].concat()), (vec![2], vec![]));
    assert_eq!(servers_of_client(&[select(3), set(3), set(4)].concat()), (vec![3], vec![]));

    let guess = "client.reg:4: ControlSet003 is read as the one in use, which is a guess";
    assert_eq!(servers_of_client(&[set(4), set(3)].concat()), (vec![3], vec![guess.into()]));
    let mounted = [set(1), set(2), select(2)].concat().replace("SYSTEM", "OFFLINE");
    assert_eq!(servers_of_client(&mounted), (vec![2], vec![]));
    let current = set(2).replace("ControlSet002", "CurrentControlSet");
    for rest in [set(1), set(1) + &select(2)] {
        assert_eq!(servers_of_client(&format!("{current}{rest}")), (vec![2], vec![]));
    }
    let errors = client_with(&[set(1), select(2)].concat()).errors();
    assert_contains(&errors, &["line 5: ControlSet002 is the one in use"]);
}

#[test]
fn a_key_of_the_scenario_in_a_numbered_control_set_is_read_in_the_current_one() {
    let key = r"System\ControlSet002\Services\Wins\Parameters";
    let text = format!(
        "REGEDIT4\n[HKLM\\SYSTEM\\Select]\n\"Current\"=dword:2\n\
         [HKLM\\{key}]\n\"RefreshInterval\"=dword:960\n"
    );
    let scenario = server("wins.reg", &expect("wins", key, "RefreshInterval", "2400"));
    let folder = Folder::new(&scenario, &[("wins.reg", text.as_bytes())]);
    folder.holds();
    assert_contains(&notes(&folder.plan()).concat(), &[r"is read as `System\CurrentControlSet"]);
}

#[test]
fn a_string_is_read_whatever_its_terminators() {
    let key = r"[HKEY_LOCAL_MACHINE\SYSTEM\CurrentControlSet\Services\NetBT";
    let single = format!("{key}\\Adapters\\Lance1]\n\"NameServer\"=hex(1):");
    let list = format!("{key}\\Parameters\\Interfaces\\Tcpip_1]\n\"NameServerList\"=hex(7):");
    for start in [single, list] {
        for end in ["", "\0", "\0\0", "\0\0\0", "\0\0stale\0\0"] {
            let text = format!("10.0.0.2{end}");
            let bytes = Vec::from_iter(text.bytes().map(|byte| format!("{byte:02x},00")));
            let body = format!("{start}{}\n", bytes.join(","));
            assert_eq!(servers_of_client(&body), (vec![2], vec![]), "{body}");
        }
    }
}

#[test]
fn a_binary_hive_is_named_with_the_command_that_exports_it() {
    let folder = Folder::new(&server("SYSTEM", ""), &[("SYSTEM", b"regf\x01\0\0\0\x01\0\0\0\xff")]);
    assert_contains(&folder.errors(), &["binary registry hive", r"reg export HKLM\SYSTEM"]);
}

#[test]
fn keys_of_every_hive_survive_a_boot() {
    let text = "REGEDIT4\n[HKEY_LOCAL_MACHINE\\SAM\\X]\n\"a\"=dword:1\n[HKLM\\Cluster\\App]\n\
                \"b\"=hex(b):01,00,00,00,00,00,00,00\n";
    let more = [
        "[[fault]]\nat = '5min'\nreboot = 'wins'\nlasts = '1min'\n".to_string(),
        expect("wins", r"SAM\X", "a", "1").replace("00:01", "00:10"),
        expect("wins", r"Cluster\App", "b", "{ qword = 1 }").replace("00:01", "00:10"),
    ];
    Folder::new(&server("a.reg", &more.concat()), &[("a.reg", text.as_bytes())]).holds();
}

#[test]
fn keys_that_a_step_makes_in_a_new_hive_survive_a_boot() {
    let file = "REGEDIT4\n[HKEY_LOCAL_MACHINE\\SECURITY\\X]\n\"b\"=dword:2\n";
    let more = [
        r"[[step]]
at = '2min'
set_registry = { on = 'wins', key = 'SAM\X', value = 'a', data = 1 }
[[step]]
at = '2min'
import_reg = { on = 'wins', file = 'later.reg' }
"
        .to_string(),
        "[[fault]]\nat = '5min'\nreboot = 'wins'\nlasts = '1min'\n".to_string(),
        expect("wins", r"SAM\X", "a", "1").replace("00:01", "00:10"),
        expect("wins", r"SECURITY\X", "b", "2").replace("00:01", "00:10"),
    ];
    let files = [("a.reg", "REGEDIT4\n".as_bytes()), ("later.reg", file.as_bytes())];
    Folder::new(&server("a.reg", &more.concat()), &files).holds();
}

#[test]
fn a_node_takes_keys_of_the_cluster_into_its_database() {
    let text = "REGEDIT4\n[HKLM\\Cluster]\n\"ClusterName\"=\"OTHER\"\n[HKLM\\Cluster\\App]\n\
                \"b\"=hex(0):01,02\n[HKLM\\Cluster\\Nodes\\7]\n\"NodeName\"=\"X\"\n";
    let scenario = read_file("scenarios/cluster/wins-on-a-cluster.toml");
    let scenario = scenario.replacen(
        "[[expect]]",
        &format!(
            "{}[[expect]]",
            "[[expect]]\nreach = 'the key is in the database'\n\
             registry_value = { on = 'node-1', key = 'Cluster\\App', value = 'b', \
             data = { kind = 'REG_NONE', hex = '0102' } }\n"
        ),
        1,
    );
    let host = scenario.find("[host.\"node").expect("nodes");
    let line = host + scenario[host..].find('\n').expect("a line");
    let scenario = format!("{}\nregistry = 'a.reg'{}", &scenario[..line], &scenario[line..]);
    let folder = Folder::new(&scenario, &[("a.reg", text.as_bytes())]);
    if is_full_size() {
        folder.holds();
    }
    // A small test stops early, which leaves the later expectations inconclusive.
    let until = sized(&[][..], &["--until", "10min"]);
    let output = folder.program(
        &[&["run", "case.toml", "--out", "out", "--all-files", "--format", "json"], until].concat(),
    );
    assert!(output.code == Some(0) || !is_full_size() && output.code == Some(5), "{output:?}");
    assert_eq!(output.json()["expectations"][0]["verdict"], "pass");
    let names = files_in(&[folder.0.path().join("out/checkpoints")], &[""]);
    assert!(names.len() >= 2 && names.iter().all(|n| n.extension().is_some_and(|e| e == "reg")));
    assert!(
        names.iter().any(|name| exported(name).line_of(&wins_key(), "RefreshInterval").is_some())
    );
}

fn wins_key() -> KeyPath {
    r"System\CurrentControlSet\Services\Wins\Parameters".parse().expect("a key")
}

fn exported(file: &Path) -> RegFile {
    let bytes = fs::read(file).expect("a file");
    RegFile::parse(&reg_file_text(&bytes)).expect("what is written can be read")
}

#[test]
fn a_registry_can_be_taken_elsewhere_after_a_run() {
    let text = format!("REGEDIT4\n[{PARAMETERS}]\n\"Odd\"=hex(b):01\n\"LogFilePath\"=\"%A%\"\n");
    let more = "[host.client]\non = 'office'\n[host.app]\non = 'office'\nservice.App = {}\n";
    let folder = Folder::new(&server("a.reg", more), &[("a.reg", text.as_bytes())]);
    let run = |arguments: &[&str]| {
        let all = [&["run", "case.toml", "--out", "out", "--all-files"], arguments].concat();
        let output = folder.program(&all);
        (output.code, output.stderr)
    };
    let (code, printed) = run(&["--registry", "app"]);
    assert_eq!(code, Some(0), "{printed}");
    insta::assert_snapshot!(printed, @r#"
    warning: `Odd` is not simulated: it is stored but has no effect
     --> a.reg:3:1
      |
    3 | "Odd"=hex(b):01
      | ^^^^^^^^^^^^^^^

    warning: `LogFilePath` is not simulated: it is stored but has no effect
     --> a.reg:4:1
      |
    4 | "LogFilePath"="%A%"
      | ^^^^^^^^^^^^^^^^^^^ the database has a fixed location on the simulated disk
    "#);
    let out = folder.0.path().join("out");
    assert!(out.join("registry/app.reg").exists() && !out.join("registry/client.reg").exists());
    let mut registry = Registry::new();
    registry.apply(&exported(&out.join("registry/wins.reg")));
    assert_eq!(registry.get(&wins_key(), "Odd").map(|value| value.data()), Some(vec![1]));
    assert!(registry.get(&wins_key(), "RefreshInterval").is_some());
    // The exported file can be loaded as a host's registry and is exported again unchanged.
    fs::copy(out.join("registry/wins.reg"), folder.0.path().join("a.reg")).expect("a copy");
    assert_eq!(run(&["--registry", "app"]).0, Some(0));
    let mut again = Registry::new();
    again.apply(&exported(&out.join("registry/wins.reg")));
    assert_eq!(again, registry);
    let (code, printed) = run(&["--registry", "client"]);
    assert_eq!(code, Some(2));
    insta::assert_snapshot!(printed, @r#"
    warning: `Odd` is not simulated: it is stored but has no effect
      --> a.reg:19:1
       |
    19 | "Odd"=hex(b):01
       | ^^^^^^^^^^^^^^^

    warning: `LogFilePath` is not simulated: it is stored but has no effect
      --> a.reg:17:1
       |
    17 | "LogFilePath"=hex(2):25,00,41,00,25,00,00,00
       | ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^ the database has a fixed location on the simulated disk

    error: --registry client: the host has no registry; add `registry` or `service` to the host
    "#);
    // The notes are included in the machine-readable output.
    let summary = read_file(out.join("summary.json"));
    let summary: serde_json::Value = serde_json::from_str(&summary).expect("JSON");
    assert_eq!(summary["notes"][0]["file"], "a.reg");
}

#[test]
fn what_a_step_writes_is_checked_against_the_same_limits() {
    let netbt = r"System\CurrentControlSet\Services\NetBT\Parameters";
    let wins = r"System\CurrentControlSet\Services\Wins\Parameters";
    let set = |key: &str, value: &str, data: &str| {
        format!(
            "[[step]]\nat = '5min'\n\
             set_registry = {{ on = 'wins', key = '{key}', value = '{value}', data = {data} }}\n"
        )
    };
    let more = [
        set(wins, "RefreshInterval", "60"),
        set(netbt, "NodeType", "3"),
        set(netbt, "NameSrvQueryCount", "'often'"),
        set(wins, "RefreshInterval", "3600"),
        "[[step]]\nat = '6min'\nimport_reg = { on = 'wins', file = 'later.reg' }\n".to_string(),
    ];
    let later = format!("REGEDIT4\n\n[{PARAMETERS}]\n\"BurstQueSize\"=dword:1\n");
    let files: [(&str, &[u8]); 2] = [("a.reg", b"REGEDIT4\n"), ("later.reg", later.as_bytes())];
    let mut found = notes(&Folder::new(&server("a.reg", &more.concat()), &files).plan());
    found.sort();
    assert_eq!(
        found,
        [
            "case.toml:12: `RefreshInterval` is 1 min, below its minimum of 40 min",
            "case.toml:15: `NodeType` has the invalid value 3",
            "case.toml:18: expected a REG_DWORD for `NameSrvQueryCount`, found the string `often`",
            "later.reg:4: `BurstQueSize` is 1, but must be from 50 to 5000",
        ]
    );
}

/// A value that no service reads is reported where a file or a step writes it, together with the
/// location where it would take effect.
#[test]
fn names_that_no_service_reads_are_reported_wherever_they_appear() {
    let root = r"HKEY_LOCAL_MACHINE\SYSTEM\CurrentControlSet\Services\Wins";
    let text = format!(
        "REGEDIT4\n[{root}]\n\"Start\"=dword:4\n\"Description\"=\"names\"\n[{root}\\Security]\n\
         \"Security\"=hex:01\n[{root}\\Parameter]\n\"RefreshInterval\"=dword:00000e10\n\
         [{root}\\Partner\\Pull\\10.0.0.3]\n\"TimeInterval\"=dword:00000708\n\
         [{root}\\Partners\\Pull]\n\"PersonaNonGrata\"=hex(7):31,00,00\n\
         [{root}\\Partners\\Pull\\10.0.0.3]\n\"TimeIntervall\"=dword:00000708\n\
         \"OnlyDynRecs\"=dword:1\n"
    );
    let wins = r"System\CurrentControlSet\Services\Wins";
    let set = |host: &str, key: &str, value: &str| {
        format!(
            "[[step]]\nat = '5min'\n\
             set_registry = {{ on = '{host}', key = '{key}', value = '{value}', data = 4 }}\n"
        )
    };
    let more = [
        "[host.other]\non = 'office'\naddress = '10.0.0.3'\nwins = true\n".to_string(),
        "[host.client]\non = 'office'\nregistry = 'none.reg'\n".to_string(),
        set("other", wins, "Start"),
        set("other", &format!("{wins}\\Parameter"), "MigrateOn"),
        set("other", &format!("{wins}\\Parameters"), "MigrateOnn"),
        set("other", &format!("{wins}\\Parameters"), "UpdateCount"),
        set("client", &format!("{wins}\\Parameters"), "MigrateOn"),
        "[[step]]\nat = '6min'\nimport_reg = { on = 'other', file = 'a.reg' }\n".to_string(),
    ];
    let files: [(&str, &[u8]); 2] = [("a.reg", text.as_bytes()), ("none.reg", b"REGEDIT4\n")];
    let plan = Folder::new(&server("a.reg", &more.concat()), &files).plan();
    let unread = [
        "a.reg:3: `Start` disables the service Wins, but the scenario runs it on this host",
        "a.reg:7: the key `Parameter` is not simulated: its contents are stored but have no effect",
        "a.reg:9: the key `Partner` is not simulated: its contents are stored but have no effect",
        "a.reg:12: `PersonaNonGrata` has no effect in the key `Pull`",
        "a.reg:14: `TimeIntervall` is not simulated: it is stored but has no effect",
        "a.reg:15: `OnlyDynRecs` has no effect in the key `10.0.0.3`",
    ];
    let found = notes(&plan);
    for note in unread {
        assert_eq!(found.iter().filter(|found| *found == note).count(), 1, "{note}: {found:#?}");
    }
    let steps: Vec<&str> =
        found.iter().filter_map(|note| note.strip_prefix("case.toml:")).collect();
    let steps: Vec<&str> = steps.into_iter().filter(|note| !note.starts_with("5: ")).collect();
    assert_eq!(
        steps,
        [
            "19: `Start` disables the service Wins, but the scenario runs it on this host",
            "22: the key `Parameter` is not simulated: its contents are stored but have no effect",
            "25: `MigrateOnn` is not simulated: it is stored but has no effect",
            "28: `UpdateCount` has no effect in the key `Parameters`",
            "31: the settings of the service Wins have no effect",
        ]
    );
    let hints: String = plan.notes.iter().map(|note| note.rendered.as_str()).collect();
    assert!(hints.contains(r"this value belongs in `Partners\Push\<address>`"), "{hints}");
    assert_contains(&hints, &["did you mean `Parameters`?"]);
}

/// An administrator configures a WINS server on a client that has none, and the client uses it from
/// the next boot.
#[test]
fn a_value_set_by_a_step_applies_to_a_client_from_its_next_boot() {
    let more = r#"
[host.client]
on = "office"
registry = "a.reg"
[[step]]
at = "3min"
set_registry = { on = "client", key = 'System\CurrentControlSet\Services\NetBT\Adapters\Card1', value = "NameServer", data = "10.0.0.2" }
[[fault]]
label = "restart"
at = "6min"
lasts = "1min"
reboot = "client"
[[expect]]
never = "the server knows it before"
server_knows = { server = "wins", name = "client" }
until = "restart"
[[expect]]
goal = "the server knows it"
server_knows = { server = "wins", name = "client" }
after = "restart"
within = "4min"
"#;
    Folder::new(&server("a.reg", more), &[("a.reg", b"REGEDIT4\n")]).holds();
}

/// Deleting the values restores the defaults: the client's 10 s timeout returns to normal, and the
/// server's 40-minute renewal interval returns to six days.
#[test]
fn a_value_deleted_by_a_step_no_longer_applies_from_the_next_boot() {
    let services = r"System\CurrentControlSet\Services";
    let text = format!(
        "REGEDIT4\n[HKLM\\{services}\\NetBT\\Parameters]\n\"NameSrvQueryTimeout\"=dword:2710\n\
         [HKLM\\{services}\\Wins\\Parameters]\n\"RefreshInterval\"=dword:960\n"
    );
    let more = r#"
[host.client]
on = "office"
registry = "a.reg"
nbt.servers = ["wins"]
[[step]]
at = "1min"
delete_registry = { on = "client", key = 'SERVICES\NetBT\Parameters', value = "NameSrvQueryTimeout" }
[[step]]
at = "1min"
delete_registry = { on = "wins", key = 'SERVICES\Wins\Parameters', value = "RefreshInterval" }
[[fault]]
at = "2min"
lasts = "1min"
reboot = "wins"
[[fault]]
at = "8min"
lasts = "1min"
reboot = "client"
[[fault]]
at = "100min"
crash = "wins"
[workload.asks.lookups]
hosts = "client"
names = ["MISSING#20"]
every = "5min"
from = "105min"
[[expect]]
always = "the client gives up after three attempts of 1.5 s"
metric = { name = "lookup.time", at_least = "6s", at_most = "7s" }
[[expect]]
always = "no client refreshes every 20 minutes"
metric = { name = "server.wins.refreshes", at_most = 0 }
"#;
    let scenario = server("a.reg", &more.replace("SERVICES", services)).replace("15min", "2h");
    Folder::new(&scenario, &[("a.reg", text.as_bytes())]).holds();
}
