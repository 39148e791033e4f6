//! Tests the import and the checklist for subnets that have several DHCP servers.

use super::commands::{lines_of, steps_of};
use crate::support::assert_contains;
use crate::support::files::{arg, temp_file};
use crate::support::program::expect_code;
use crate::support::runs::try_load;
use serde_json::Value;
use winstorm_import::ImportedScenario;
use winstorm_import::facts::Export;
use winstorm_import::facts::ExportWarningKind::NotUnderstood;
use winstorm_import::formats::read;
use winstorm_wire::CodePage;

const SECRET: &str = "hunter2";
const WINS: (u8, &str) = (44, "10.7.9.1");
const DNS: (u8, &str) = (6, "10.7.9.5");
const DOMAIN: (u8, &str) = (15, "corp.test");
/// The codes and values of a scope's options.
type Options<'a> = &'a [(u8, &'a str)];

fn file(name: &str, text: &str) -> Export {
    let export = read(name, text.as_bytes(), CodePage::DEFAULT).unwrap();
    // Every output is made from the facts.
    assert!(!format!("{export:?}").contains(SECRET), "{export:?}");
    export
}

// The following functions return the configuration of server 1 or 2, at 10.7.9.11 or 10.7.9.12.

fn windows(_server: u8, options: Options) -> String {
    let options = String::from_iter(options.iter().map(|(code, value)| {
        let value = value.replace(',', "</Value><Value>");
        format!("<OptionValue><OptionId>{code}</OptionId><Value>{value}</Value></OptionValue>\n")
    }));
    format!(
        "<DHCPServer><IPv4><Scopes><Scope><ScopeId>10.7.3.0</ScopeId>
         <SubnetMask>255.255.255.0</SubnetMask>
         <StartRange>10.7.3.100</StartRange><EndRange>10.7.3.199</EndRange>
         <OptionValues>{options}</OptionValues></Scope></Scopes></IPv4></DHCPServer>\n"
    )
}

fn split_scope(server: u8, options: Options) -> String {
    let (old, new) = if server == 1 { (".199", ".149") } else { (".100", ".150") };
    windows(server, options).replace(old, new)
}

fn dhcpd(server: u8, options: Options) -> String {
    let options = String::from_iter(options.iter().map(|(code, value)| match code {
        6 => format!("option domain-name-servers {value};\n"),
        15 => format!("option domain-name \"{value}\";\n"),
        _ => format!("option netbios-name-servers {value};\n"),
    }));
    let (role, partner) = if server == 1 { ("primary", 2) } else { ("secondary", 1) };
    format!(
        "failover peer \"pair\" {{
           {role}; address 10.7.9.1{server}; peer address 10.7.9.1{partner};
           mclt 3600; load balance max seconds 3;
         }}
         key omapi {{ secret \"{SECRET}\"; }}
         subnet 10.7.3.0 netmask 255.255.255.0 {{
           {options} pool {{ range 10.7.3.100 10.7.3.199; failover peer \"pair\"; }}
         }}\n"
    )
}

fn kea(server: u8, options: Options) -> String {
    let options =
        options.iter().map(|(code, value)| format!(r#"{{ "code": {code}, "data": "{value}" }}"#));
    let options = Vec::from_iter(options).join(",");
    format!(
        r#"{{ "Dhcp4": {{ "hooks-libraries": [{{ "library": "/usr/lib/kea/hooks/libdhcp_ha.so",
        "parameters": {{ "high-availability": [{{ "this-server-name": "s{server}",
          "mode": "hot-standby", "peers": [
          {{ "name": "s1", "role": "primary", "url": "http://kea:{SECRET}@10.7.9.11:8000/" }},
          {{ "name": "s2", "role": "standby", "url": "http://10.7.9.12:8000/",
             "basic-auth-user": "kea", "basic-auth-password": "{SECRET}" }}] }}] }} }}],
        "subnet4": [{{ "subnet": "10.7.3.0/24", "pools": [{{ "pool": "10.7.3.100 - 10.7.3.199" }}],
        "option-data": [{options}] }}] }} }}"#
    )
}

fn relationship(partner: &str, role: &str) -> String {
    format!(
        "Name : pair\nPartnerServer : {partner}.corp.test\nMode : HotStandby\nLoadBalancePercent :\n\
         ServerRole : {role}\nScopeId : 10.7.3.0\nSharedSecret : {SECRET}\n\n"
    )
}

fn import(exports: &[Export]) -> ImportedScenario {
    ImportedScenario::from_exports(exports, &[], CodePage::DEFAULT)
}

/// Returns the exports of the Windows partners `north` and `south`.
fn pair(north: Options, south: Options) -> Vec<Export> {
    vec![
        file("dhcp-north.corp.test.xml", &windows(1, north)),
        file("south.xml", &windows(2, south)),
        file("pair.txt", &(relationship("south", "Active") + &relationship("north", "Standby"))),
    ]
}

fn steps(exports: &[Export], plan: &str) -> Vec<Value> {
    let (_folder, scenario) = temp_file("site.toml", &import(exports).toml);
    steps_of(arg(&scenario), plan)
}

fn changing(steps: &[Value], code: u8) -> Vec<&Value> {
    let option = format!("(option {code})");
    steps.iter().filter(|step| step["title"].to_string().contains(&option)).collect()
}

fn servers_that_change(steps: &[Value], code: u8) -> Vec<&str> {
    changing(steps, code).iter().map(|step| step["hosts"][0].as_str().unwrap()).collect()
}

#[test]
fn each_server_keeps_its_options_in_either_order() {
    for format in [windows, split_scope, dhcpd, kea] {
        let a = file("a", &format(1, &[WINS, DNS, DOMAIN]));
        let b = file("b", &format(2, &[WINS, DNS]));
        for exports in [[a.clone(), b.clone()], [b, a]] {
            let ImportedScenario { toml, summary } = import(&exports);
            assert_contains(&summary, &["10.7.3.0/24: corp.test in a:", "but not set in b:"]);
            assert_contains(&toml, &["DHCP failover is not simulated", "the lease comes from"]);
            assert!(!toml.contains("impact.unread"), "{toml}");
            let plan = try_load(&toml, &[]).unwrap();
            for server in ["dhcp-1", "dhcp-2"] {
                let has = |key| {
                    plan.source.get(&format!("host.{server}.dhcp_server.scopes.1.{key}")).is_some()
                };
                let is_a = toml.contains(&format!("{server} (a)"));
                // Only one scope is active, so no address can be leased twice.
                assert_eq!([has("domain"), has("active")], [is_a, !is_a], "{toml}");
            }
        }
    }
}

#[test]
fn the_fix_covers_the_clients_of_each_server() {
    let steps = steps(&pair(&[WINS, DNS, DOMAIN], &[WINS, DNS]), "switch-off");
    assert_eq!(servers_that_change(&steps, 44), ["north", "south"]);
    assert_eq!(servers_that_change(&steps, 15), ["south"]);
    assert_eq!(changing(&steps, 15)[0]["guess"], Value::Null);
}

#[test]
fn the_restart_of_a_partner_has_a_warning() {
    let exports = [file("a", &dhcpd(1, &[WINS])), file("b", &dhcpd(2, &[WINS]))];
    let text = Value::from(steps(&exports, "switch-off")).to_string();
    assert_eq!(text.matches("Check first that its partner").count(), 2, "{text}");
}

#[test]
fn only_the_server_that_needs_a_change_gets_it() {
    let steps = steps(&pair(&[DNS, DOMAIN], &[WINS]), "switch-off");
    for code in [6, 15, 44] {
        assert_eq!(servers_that_change(&steps, code), ["south"], "{code}");
    }
}

#[test]
fn partners_keep_their_own_remaining_wins_servers() {
    let exports = pair(&[(44, "10.7.9.1,10.7.9.2")], &[(44, "10.7.9.1,10.7.9.3")]);
    let steps = steps(&exports, "without-wins-1");
    assert_eq!(servers_that_change(&steps, 44), ["north", "south"]);
    for (step, own) in changing(&steps, 44).into_iter().zip(["'10.7.9.2'", "'10.7.9.3'"]) {
        let commands = lines_of(step, "commands");
        assert!(commands.contains(own) && commands.matches("10.7.9.").count() == 1, "{commands}");
        assert_contains(&lines_of(step, "undo"), &[&format!("'10.7.9.1',{own}")]);
    }
}

#[test]
fn the_vendor_option_is_used_only_if_every_server_can_send_it() {
    let other = "dhcp-range=10.7.3.150,10.7.3.199,255.255.255.0\ndhcp-option=44,10.7.9.1\n";
    let exports = [file("a", &split_scope(1, &[WINS, DNS, DOMAIN])), file("b", other)];
    // Under the guess that the clients are old, they would keep NetBIOS anyway.
    let scenario = import(&exports).toml.replace("\"nt40\"", "\"w7\"");
    let (_folder, scenario) = temp_file("site.toml", &scenario);
    let steps = Value::from(steps_of(arg(&scenario), "netbios-llmnr-off")).to_string();
    assert!(steps.contains("SetTcpipNetbios") && !steps.contains("vendor option"), "{steps}");
}

#[test]
fn the_lease_of_either_server_is_no_manual_setting() {
    for wins in ["10.7.9.1", "10.7.9.2"] {
        let mut exports = pair(&[WINS], &[(44, "10.7.9.2")]);
        let record = format!("{wins},\"PRESS\",32,17,0,0,0,1,0,1800000000,1,10.7.3.120\n");
        exports.push(file("records.txt", &record));
        let plan = try_load(&import(&exports).toml, &[]).unwrap();
        assert!(plan.source.get("host.press.dhcp").is_some());
        assert!(plan.source.get("host.press.nbt.servers").is_none(), "{wins}");
    }
}

#[test]
fn the_checklist_has_a_step_for_a_partner_that_was_not_imported() {
    let listed = file("pair.txt", &relationship("south", "Active"));
    for (exports, own, partner) in [
        (vec![file("a", &windows(1, &[WINS])), listed], "the server of a:4", "SOUTH"),
        (vec![file("a", &dhcpd(1, &[WINS]))], "10.7.9.11", "10.7.9.12"),
        (vec![file("b", &kea(2, &[WINS]))], "10.7.9.12", "10.7.9.11"),
    ] {
        let ImportedScenario { toml, summary } = import(&exports);
        let (folder, scenario) = temp_file("site.toml", &toml);
        let out = folder.path().join("fix");
        expect_code(5, &["retire", arg(&scenario), "--runs", "1", "--out", arg(&out)]);
        let checklist = std::fs::read_to_string(out.join("checklist.md")).unwrap();
        let (_, step) = checklist.split_once("(option 44) from DHCP").unwrap();
        let (before_wait, _) = step.split_once("until every lease is renewed").unwrap();
        assert_contains(before_wait, &[&format!("\nOn the failover partner {partner}.\n")]);
        // The name `dhcp-1` is invented, so it does not tell the reader which server is meant.
        assert_contains(before_wait, &[&format!("\nOn dhcp-1 ({own}).\n")]);
        for text in [summary, checklist] {
            assert_contains(&text, &[&format!("{partner} is missing"), "may need other steps"]);
        }
    }
}

#[test]
fn partners_that_contradict_each_other_are_reported() {
    let second = dhcpd(2, &[WINS]);
    for (second, message) in [
        (second.replace("secondary", "primary"), "give both servers the same role"),
        (second.replace("10.7.9.11", "10.7.9.13"), "name different servers"),
        (second.replace("255.255.255.0", "255.255.254.0"), "10.7.2.0/23"),
        (second.clone() + "host press { fixed-address 10.7.3.9; }", "reservations of 10.7.3.9"),
        (second + "if exists user-class { option netbios-node-type 2; }", "options for classes"),
    ] {
        let imported = import(&[file("a", &dhcpd(1, &[WINS])), file("b", &second)]);
        assert_contains(&imported.summary, &[message]);
        assert_contains(&imported.toml, &["1 contradiction between sources"]);
    }
}

#[test]
fn a_server_without_a_simulated_scope_is_reported() {
    let second = windows(2, &[WINS]);
    for second in [
        second.replace("<SubnetMask>", "<State>Inactive</State><SubnetMask>"),
        second.replace("255.255.255.0", "255.255.254.0"),
    ] {
        let toml = import(&[file("a", &windows(1, &[DNS])), file("b", &second)]).toml;
        assert_contains(&toml, &["option 44 in b:4 is on a DHCP server"]);
    }
}

#[test]
fn an_included_file_belongs_to_the_server_in_its_folder() {
    let toml = import(&[
        file("a/dhcpd.conf", &dhcpd(1, &[WINS])),
        file("b/dhcpd.conf", &dhcpd(2, &[WINS])),
        file("b/conf.d/wins.conf", "option netbios-name-servers 10.7.9.1;\n"),
    ])
    .toml;
    assert_eq!(toml.matches("source = \"b/conf.d/wins.conf:1").count(), 1, "{toml}");
}

#[test]
fn equal_partners_need_no_review() {
    let toml = import(&pair(&[WINS], &[WINS])).toml;
    for text in ["Contradictions", "impact.unread", "the lease comes from", "taken for"] {
        assert!(!toml.contains(text), "{text}: {toml}");
    }
}

#[test]
fn unknown_and_shortened_lines_of_a_relationship_are_listed() {
    let list = relationship("south", "Active");
    for (text, line, scopes) in [
        (list.replace("SharedSecret", "Password"), 7, 1),
        (list.replace("10.7.3.0", "{10.7.3.0, 10.7.4.0,\n   10.7.5.0, 10.7.6.0...}"), 7, 4),
        (dhcpd(1, &[WINS]).replace("mclt 3600", &format!("password {SECRET}")), 3, 1),
        (kea(1, &[WINS]).replace("\"mode\"", "\"mood\""), 3, 1),
        ("PartnerServer,ScopeId\nsouth,10.7.3.0 10.7.4.0\nsomething else\n".into(), 3, 2),
    ] {
        let export = file("a", &text);
        let unread = export.warnings.iter().filter(|warning| warning.kind == NotUnderstood);
        assert_eq!(Vec::from_iter(unread.map(|warning| warning.at.line)), [line], "{text}");
        assert_eq!(export.failover[0].scopes.len(), scopes);
    }
}
