//! Tests that the commands of whole checklists can be applied as they are printed.

use crate::support::assert_contains;
use crate::support::files::{arg, temp_dir, temp_file};
use crate::support::program::expect_code;
use crate::support::program::imported;
use serde_json::Value;
use std::fs::File;
use std::process::Command;

/// A DHCP server alone, from which an import learns no name to look up.
const DHCP: &str = r#"Dhcp Server \\10.1.0.5 add scope 10.2.0.0 255.255.255.0 "Office"
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 Add iprange 10.2.0.100 10.2.0.200
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 set optionvalue 6 IPADDRESS "10.1.0.5"
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 set optionvalue 15 STRING "corp.example"
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 set optionvalue 44 IPADDRESS "10.1.0.2"
"#;
const ZONE: &str = "$ORIGIN corp.example.\n@ IN SOA dc admin 7 900 600 86400 3600\n@ NS dc\n\
                    @ WINS L2 C900 10.1.0.2\ndc A 10.1.0.5\n";

/// Servers of unknown address and a controller of unknown name, as an import writes them.
const UNKNOWN_SERVERS: &str = r#"
title = "servers of unknown address"
duration = "4h"
impact.since = "1h"
domain.corp = "CORP"
subnet = { unknown-site = "198.18.0.0/24", core = "10.0.1.0/24", office = "10.0.2.0/24" }
router.r.on = ["unknown-site", "core", "office"]
vary.plan.switch-off.step = [{ at = "1h", stop_wins = ["old", "new"] }]
vary.plan.without-old.step = [{ at = "1h", stop_wins = "old" }]
[host]
old = { on = "unknown-site", profile = "w2019", wins.partners = ["new"] }
new = { on = "unknown-site", profile = "w2019", wins.partners = ["old"] }
archive = { on = "unknown-site", profile = "w10", nbt.servers = ["old"] }
erp = { on = "unknown-site", profile = "w10", nbt.servers = ["old"] }
press = { on = "office", profile = "w10", nbt.servers = ["old"] }
[host.host-1]
on = "core"
profile = "w2019"
nbt = { servers = ["old"], suffixes = [], domain = "corp", role = "bdc" }
[host.linux]
on = "office"
profile = "samba"
nbt.servers = ["old"]
dns = { servers = ["ns"], domain = "corp.example", order = ["hosts", "wins", "dns"] }
[host.ns]
on = "unknown-site"
profile = "w2019"
[[host.ns.dns_server.zones]]
name = "corp.example"
dynamic_update = false
wins = ["old"]
records.erp = "10.0.1.23"
[workload]
files.lookups = { hosts = "press", names = ["ARCHIVE#20"], every = "5min", from = "20min" }
sockets.lookups = { hosts = "linux", names = ["ERP#00"], every = "5min", from = "20min" }
[workload.legacy]
estimated = true
lookups = { hosts = "press", names = ["ERP#20", "CORP#1C"], every = "2min", from = "20min", by = "netbios" }
"#;

/// Returns the steps for `plan` of the scenario `file`, whose lookups must be estimated.
pub(super) fn steps_of(file: &str, plan: &str) -> Vec<Value> {
    let out = temp_dir();
    let arguments = ["retire", file, "--plan", plan, "--out", arg(out.path()), "--format", "json"];
    expect_code(5, &arguments).json()["fix"]["steps"].as_array().unwrap().clone()
}

/// Returns the commands or the undo commands of `step`, as `direction` says.
pub(super) fn lines_of(step: &Value, direction: &str) -> String {
    let lines = step[direction].as_array().unwrap().iter();
    lines.map(|line| line.as_str().unwrap().to_owned() + "\n").collect()
}

fn imported_steps(plan: &str) -> Vec<Value> {
    let (_dhcp_folder, dhcp) = temp_file("dhcp.txt", DHCP);
    let (_zone_folder, zone) = temp_file("corp.example.dns", ZONE);
    let (_folder, file) = imported(&[arg(&dhcp), arg(&zone)]);
    steps_of(&file, plan)
}

fn assert_nothing_is_invented(steps: &[Value], titles: &[&str]) {
    for step in steps {
        let parts = ["title", "commands", "undo", "variants"].map(|key| step[key].to_string());
        let text = parts.concat().to_lowercase();
        for invented in ["198.18.", "made-up", "host-1", "client-1", ".invalid"] {
            assert!(!text.contains(invented), "{step:#}");
        }
    }
    assert_contains(&Value::from(steps).to_string(), titles);
}

#[test]
fn no_line_to_apply_has_an_invented_name() {
    assert_nothing_is_invented(
        &imported_steps("switch-off"),
        &[
            "Add each server that registers with WINS to the zone corp.example",
            "Add each server that registers with WINS to the LMHOSTS file",
        ],
    );
}

#[test]
fn no_line_to_apply_has_an_invented_address() {
    let (_folder, file) = temp_file("site.toml", UNKNOWN_SERVERS);
    assert_nothing_is_invented(
        &steps_of(arg(&file), "switch-off"),
        &[
            "Add archive to the zone",
            "Add ERP to the LMHOSTS file",
            "Add CORP to the LMHOSTS file",
            "Add erp to the hosts file",
            "Set the DNS servers to ns",
            "Remove the WINS lookup record",
            "Remove the manually configured WINS servers",
        ],
    );
    assert_nothing_is_invented(
        &steps_of(arg(&file), "without-old"),
        &["Use only the WINS server new", "WINS lookup record of corp.example to new"],
    );
}

/// Runs `commands` against the stand-ins for the Windows cmdlets, and returns their output.
pub(super) fn run_with_state(commands: &str) -> String {
    let (_folder, input) = temp_file("commands.ps1", commands);
    let output = Command::new("pwsh")
        .args(["-NoProfile", "-NonInteractive", "-File"])
        .args(["src/tools/import/retire/commands/tests/stand_ins.ps1", "-KeepState"])
        .stdin(File::open(input).unwrap())
        .output()
        .expect("pwsh is installed");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
#[ignore = "needs pwsh"]
fn a_whole_checklist_runs_in_powershell_and_its_undo_restores_the_options() {
    let mut steps = imported_steps("netbios-llmnr-off");
    steps.retain(|step| step["shell"] == "powershell");
    let commands = String::from_iter(steps.iter().map(|step| lines_of(step, "commands")));
    let undo = String::from_iter(steps.iter().rev().map(|step| lines_of(step, "undo")));
    let output = run_with_state(&format!(
        "Set-DhcpServerv4OptionValue -ScopeId 10.2.0.0 -OptionId 44 -Value 10.1.0.2\n\
         $null = & {{ {commands} }}; Show-DhcpOptions\n$null = & {{ {undo} }}; Show-DhcpOptions"
    ));
    let (changed, restored) = output.trim().split_once('\n').unwrap();
    assert!(!changed.contains("OptionId=44"), "{changed}");
    assert_eq!(restored, "[ScopeId=10.2.0.0 OptionId=44: 10.1.0.2]");
}

#[test]
#[ignore = "needs pwsh"]
fn the_stand_ins_keep_the_levels_of_an_option_apart() {
    let output = run_with_state(
        "$scope = @{ ScopeId = '10.2.0.0' }; $reserved = @{ ReservedIP = '10.2.0.9' }
         $policy = @{ PolicyName = 'a' }; $user = @{ UserClass = 'a' }
         $valid = @{}, $scope, $reserved, $policy, ($scope + $policy), $user, @{ VendorClass = 'a' }
         $invalid = ($scope + $reserved), ($policy + $reserved), ($policy + $user)
         foreach ($level in $valid + $invalid) {
             try { Set-DhcpServerv4OptionValue @level -OptionId 44 -Value 10.1.0.2 } catch { 'excluded' }
         }
         @(Get-DhcpServerv4OptionValue).Count; @(Get-DhcpServerv4OptionValue -All).Count
         foreach ($level in $valid + $scope) {
             try { Remove-DhcpServerv4OptionValue @level -OptionId 44 } catch { 'absent' }
         }
         Show-DhcpOptions",
    );
    assert_eq!(output.replace('\n', " "), "excluded excluded excluded 1 4 absent [] ");
}

#[test]
#[ignore = "needs pwsh"]
fn a_client_prints_its_wins_servers_before_they_are_removed() {
    let steps = imported_steps("netbios-llmnr-off");
    let mut scripts = steps.iter().map(|step| lines_of(step, "commands"));
    let output = run_with_state(&scripts.find(|script| script.contains("SetWINSServer")).unwrap());
    assert_eq!(output.lines().next(), Some("Ethernet: 10.9.0.2 10.9.0.3"));
}
