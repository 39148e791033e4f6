//! Tests that the checklist changes a DHCP or VPN option at the place where it is set.
//! `tests/scripts/dhcp/checklist.py` runs the commands for dhcpd, dnsmasq and Kea on the real servers.

use super::commands::{lines_of, run_with_state};
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::imported;
use crate::support::program::{expect_code, output_of};
use serde_json::Value;

const ZONE: &str = "$ORIGIN corp.example.\n@ IN SOA dc admin 1 900 600 86400 3600\n@ NS dc\n\
                    dc A 10.1.0.5\nfiles A 10.1.0.20\n";

/// Option 44 at four levels. The scope 10.3.0.0 inherits it.
const NETSH: &str = r#"
Dhcp Server \\10.1.0.5 set optionvalue 44 IPADDRESS "10.1.0.2"
Dhcp Server \\10.1.0.5 add scope 10.2.0.0 255.255.255.0 "Office"
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 Add iprange 10.2.0.100 10.2.0.200
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 set optionvalue 44 IPADDRESS "10.1.0.3"
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 set optionvalue 44 IPADDRESS user="Bob's $lab" "10.1.0.2"
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 Add reservedip 10.2.0.110 02aabbccddee "press" "" "BOTH"
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 set reservedoptionvalue 10.2.0.110 44 IPADDRESS "10.1.0.2"
Dhcp Server \\10.1.0.5 Scope 10.2.0.0 set reservedoptionvalue 10.2.0.110 46 BYTE "2"
Dhcp Server \\10.1.0.5 add scope 10.3.0.0 255.255.255.0 "Hall"
Dhcp Server \\10.1.0.5 Scope 10.3.0.0 Add iprange 10.3.0.100 10.3.0.200
"#;

const IOS: &str = "hostname edge
ip dhcp pool SITE
 network 10.2.0.0 255.255.0.0
 netbios-name-server 10.1.0.2
ip dhcp pool OFFICE
 network 10.2.1.0 255.255.255.0
 default-router 10.2.1.1
";

/// The steps of a checklist.
struct Steps(Vec<Value>);

impl Steps {
    fn of(scenario: &str, options: &[&str]) -> Steps {
        let (folder, file) = temp_file("site.toml", scenario);
        let out = folder.path().join("fix");
        let arguments =
            ["retire", arg(&file), "--runs", "1", "--out", arg(&out), "--format", "json"];
        let json = expect_code(5, &[&arguments, options].concat()).json();
        Steps(json["fix"]["steps"].as_array().unwrap().clone())
    }

    /// Returns the lines under `key` of all steps whose title contains `title`.
    fn lines(&self, title: &str, key: &str) -> String {
        let steps = self.0.iter().filter(|step| step["title"].as_str().unwrap().contains(title));
        String::from_iter(steps.map(|step| lines_of(step, key))).trim_end().into()
    }
}

fn import(configuration: &str, options: &[&str]) -> String {
    let (_folder, file) = temp_file("server.txt", configuration);
    let (_zone_folder, zone) = temp_file("zone.txt", ZONE);
    let (_scenario_folder, scenario) = imported(&[&[arg(&file), arg(&zone)], options].concat());
    read_file(scenario)
}

/// Returns an imported scenario as a person would have written it.
fn without_origins(scenario: &str) -> String {
    let (before, rest) = scenario.split_once("origins = [\n").unwrap();
    format!("{before}{}", rest.split_once("\n]\n").unwrap().1)
}

/// Gives a stand-in Windows server the option values that the parameters in `values` describe, and
/// runs the steps twice. Returns the options that the server has then, and checks the undo.
fn on_windows(steps: &Steps, values: &[&str]) -> String {
    let setup = String::from_iter(
        values.iter().map(|value| format!("Set-DhcpServerv4OptionValue {value}\n")),
    );
    let commands =
        steps.lines("option 46", "commands") + "\n" + &steps.lines("option 44", "commands");
    let undo = steps.lines("option 44", "undo") + "\n" + &steps.lines("option 46", "undo");
    let script = [setup, format!("{commands}\n{commands}"), undo, String::new()]
        .join("\nShow-DhcpOptions\n");
    let output = run_with_state(&script);
    let [before, changed, undone] = Vec::from_iter(output.lines())[..] else {
        panic!("{script}\n{output}")
    };
    assert_eq!(before, undone, "{script}");
    changed.into()
}

#[test]
#[ignore = "needs pwsh"]
fn each_level_of_a_windows_server_is_changed_and_restored() {
    let values = [
        "-OptionId 44 -Value 10.1.0.2",
        "-ScopeId 10.2.0.0 -OptionId 44 -Value 10.1.0.3",
        "-ScopeId 10.2.0.0 -UserClass 'Bob''s $lab' -OptionId 44 -Value 10.1.0.2",
        "-ReservedIP 10.2.0.110 -OptionId 44 -Value 10.1.0.2",
        "-ReservedIP 10.2.0.110 -OptionId 46 -Value 2",
    ];
    let scenario = import(NETSH, &[]);
    let removed = on_windows(&Steps::of(&scenario, &[]), &values);
    assert_eq!(removed, "[ReservedIP=10.2.0.110 OptionId=46: 8]");

    let replaced = on_windows(&Steps::of(&scenario, &["--plan", "without-wins-1"]), &values);
    assert_eq!(replaced.matches("OptionId=44: 10.1.0.3").count(), 4, "{replaced}");

    assert_eq!(on_windows(&Steps::of(&without_origins(&scenario), &[]), &values[..2]), "[]");
}

#[test]
fn a_reservation_is_changed_on_the_server_and_not_on_its_client() {
    let scenario = import(NETSH, &[]);
    assert_contains(&scenario, &["press: its DHCP reservation has other WINS servers"]);
    let steps = Steps::of(&scenario, &[]);
    assert_contains(
        &steps.lines("option 44", "commands"),
        &["Remove-DhcpServerv4OptionValue -ReservedIP 10.2.0.110 -OptionId 44"],
    );
    for title in ["manually configured", "node type"] {
        assert!(!steps.lines(title, "hosts").contains("press"));
    }
}

#[test]
fn a_partner_that_names_no_retired_server_gets_no_step() {
    let partner = NETSH.replace("10.1.0.5", "10.1.0.6").replace("10.1.0.2", "10.1.0.3");
    let steps = Steps::of(&import(&[NETSH, &partner].concat(), &[]), &["--plan", "without-wins-1"]);
    assert_eq!(steps.lines("option 44", "hosts"), "dc");
}

#[test]
fn a_policy_is_addressed_by_its_name() {
    let option = "<OptionValues><OptionValue><OptionId>44</OptionId><Value>10.1.0.2</Value></OptionValue></OptionValues>";
    let policy = format!("<Policies><Policy><Name>old</Name>{option}</Policy></Policies>");
    let xml = format!(
        "<DHCPServer>\n<IPv4>{option}{policy}<Scopes><Scope>\n<ScopeId>10.2.0.0</ScopeId>\
         <SubnetMask>255.255.255.0</SubnetMask><StartRange>10.2.0.100</StartRange>\
         <EndRange>10.2.0.200</EndRange>{policy}</Scope></Scopes></IPv4></DHCPServer>"
    );
    let expected = ["", "-PolicyName 'old' ", "-ScopeId 10.2.0.0 -PolicyName 'old' "]
        .map(|place| format!("Set-DhcpServerv4OptionValue {place}-OptionId 44 -Value '10.1.0.2'"));
    for xml in [xml.replace("</Name>", "</Name><Enabled>false</Enabled>"), xml] {
        assert_eq!(
            Steps::of(&import(&xml, &[]), &[]).lines("option 44", "undo"),
            expected.join("\n")
        );
    }
}

#[test]
fn an_option_is_removed_from_the_parent_pool_and_added_to_the_scope() {
    // The client is to get its DNS settings from DHCP, in place of the guessed ones.
    let scenario = import(IOS, &[]);
    let (head, client) = scenario.split_at(scenario.find("[host.client-1]").unwrap());
    let steps = Steps::of(&[head, &client.replacen("dns = ", "dns = true #", 1)].concat(), &[]);
    for (title, key, pool, line) in [
        ("option 44", "commands", "`SITE`", "remove the WINS servers (option 44)."),
        ("option 44", "undo", "`SITE`", "set the WINS servers (option 44) to 10.1.0.2."),
        ("option 6", "commands", "`OFFICE`", "set the DNS servers (option 6) to 10.1.0.5."),
        ("option 6", "undo", "`OFFICE`", "remove the DNS servers (option 6)."),
    ] {
        assert_contains(&steps.lines(title, key), &[pool, line]);
    }
}

#[test]
fn an_unknown_place_or_an_unsafe_name_gives_an_instruction() {
    let scenario = import(IOS, &[]);
    for scenario in [without_origins(&scenario), scenario.replace("\"SITE\"", r#""a\nreload""#)] {
        let text = Steps::of(&scenario, &[]).lines("option 44", "commands");
        assert!(text.starts_with("In the ") && !text.contains("\nreload"), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn every_router_and_vpn_gets_instructions_for_its_own_places() {
    let mut text = String::new();
    for name in [
        "cisco-ios.txt",
        "cisco-asa.txt",
        "fortigate.conf",
        "mikrotik.rsc",
        "openwrt.txt",
        "pfsense.xml",
        "openvpn.conf",
        "udhcpd.conf",
    ] {
        let (_folder, file) = imported(&[&format!("tests/exports/{name}")]);
        let steps = Steps::of(&read_file(file), &[]);
        for key in ["commands", "undo"] {
            text += &format!("==== {name}: {key}\n{}\n", steps.lines("option 44", key));
        }
    }
    insta::assert_snapshot!(text);
}

#[test]
#[ignore = "slow"]
fn a_pool_or_tag_that_is_not_simulated_is_still_changed() {
    let pool = "<pool><range><from>10.7.3.210</from><to>10.7.3.220</to></range>\
                <winsserver>10.7.9.7</winsserver></pool><staticmap>";
    let tag = "config tag 'old'\n\tlist dhcp_option '44,10.7.9.7'\n";
    for (configuration, expected) in [
        (
            read_file("tests/exports/pfsense.xml").replacen("<staticmap>", pool, 1),
            "the DHCP pool at 10.7.3.210",
        ),
        (
            read_file("tests/exports/openwrt.txt") + &tag.replace("tag 'old'", "vendorclass"),
            "the class or tag `@vendorclass[0]`",
        ),
        (read_file("tests/exports/openwrt.txt") + tag, "the class or tag `old`"),
    ] {
        let steps = Steps::of(&import(&configuration, &[]), &[]);
        assert_contains(&steps.lines("option 44", "commands"), &[expected]);
    }
}

#[test]
#[ignore = "slow"]
fn names_with_spaces_and_modifiers_of_a_statement_are_kept() {
    let asa = "group-policy \"Remote Staff\" attributes\n wins-server value 10.7.9.1\n";
    let ppp = "interface Dialer1\n ppp ipcp wins 10.1.0.2 accept\n";
    let profile = "/ppp profile\nadd name=\"B\\FCro\\_1\" wins-server=10.1.0.2\n";
    let client = "client\ndev tun\ndhcp-option WINS 10.1.0.2\n";
    let forced = "dhcp-range=10.2.0.9,10.2.0.99\ndhcp-option-force=44,10.1.0.2,10.1.0.3\n";
    for (configuration, plan, expected) in [
        (IOS.replace("SITE", "Floor 1").replace("OFFICE", "Floor 2"), "switch-off", "`Floor 1`"),
        (read_file("tests/exports/cisco-asa.txt") + asa, "switch-off", "`Remote Staff`"),
        ([IOS, ppp].concat(), "switch-off", "In the PPP settings `Dialer1`"),
        (forced.replace("=44", "=net:#a,44"), "without-wins-1", "=tag:!a,option:netbios-ns"),
        (profile.into(), "switch-off", r"`B\FCro 1`"),
        (client.into(), "switch-off", "add:\n    dhcp-option WINS 10.1.0.2"),
        (forced.into(), "without-wins-1", "with\n    dhcp-option-force="),
    ] {
        let steps = Steps::of(&import(&configuration, &[]), &["--plan", plan]);
        assert_contains(&steps.lines("option 44", "undo"), &[expected]);
    }
}

#[test]
fn anonymous_hides_the_names_of_places() {
    assert_contains(&import(IOS, &[]), &[r#"level = "parent", name = "SITE""#]);
    let hidden = import(IOS, &["--anonymous"]);
    assert_contains(&hidden, &[r#"level = "parent", name = "#]);
    for secret in ["SITE", "OFFICE", "server.txt"] {
        assert!(!hidden.contains(secret), "{hidden}");
    }
}

#[test]
fn contradictory_origins_are_refused() {
    let scenario = import(IOS, &[]);
    for (old, new, message) in [
        ("\"parent\"", "\"vpn\"", "needs the key `vpn`"),
        ("defines = [\"office\"]", "defines = [\"hall\"]", "no scope for this subnet"),
        ("defines = [\"office\"]", "hosts = [\"missing-host\"]", "missing-host"),
    ] {
        let (_folder, file) = temp_file("site.toml", &scenario.replace(old, new));
        assert_contains(&output_of(2, &["check", arg(&file)]), &[message]);
    }
}

#[test]
#[ignore = "needs many runs"]
fn the_wait_covers_the_leases_of_reservations_pools_and_classes() {
    const DAY: u64 = 86_400;
    let dnsmasq = "dhcp-range=10.2.0.100,10.2.0.200,1d\ndhcp-option=44,10.1.0.2\n";
    let dhcpd = "option netbios-name-servers 10.1.0.2; default-lease-time 600;
        subnet 10.2.0.0 netmask 255.255.255.0 { range 10.2.0.100 10.2.0.150; }\n";
    let mikrotik = read_file("tests/exports/mikrotik.rsc");
    for (base, more, days, has_endless) in [
        (dnsmasq, "dhcp-host=press,10.2.0.9,20d\ndhcp-host=kiln,infinite", 20, true),
        (dnsmasq, "dhcp-range=10.2.0.10,10.2.0.20,20d", 20, false),
        (dhcpd, "host press { fixed-address 10.2.0.9; default-lease-time 1728000; }", 20, false),
        (&dnsmasq.replace("1d", "infinite"), "dhcp-host=press,10.2.0.9,20d", 20, true),
        (dhcpd, "min-lease-time 1728000;", 20, false),
        (dhcpd, "if exists user-class { default-lease-time 1728000; }", 20, false),
        (NETSH, r#"Dhcp Server \\10.1.0.5 set optionvalue 51 DWORD user="a" "1728000""#, 20, false),
        (&mikrotik, "/ip dhcp-server lease\nadd address=10.7.3.9 lease-time=20d", 20, false),
        (IOS, "ip dhcp pool PRESS\n host 10.2.1.9 255.255.255.0\n lease infinite", 1, true),
    ] {
        let steps = Steps::of(&import(&format!("{base}{more}\n"), &[]), &[]);
        let is_for_leases = |step: &&Value| step["title"].to_string().contains("every lease");
        assert_eq!(
            steps.0.iter().rfind(is_for_leases).and_then(|step| step["wait_s"].as_u64()),
            Some(days * DAY),
            "{more}"
        );
        assert_eq!(
            steps.lines("never expire", "commands").contains("/renew"),
            has_endless,
            "{more}"
        );
    }
}

#[test]
fn a_dhcp_server_that_is_not_windows_gets_no_powershell_for_its_other_services() {
    let dnsmasq = "dhcp-range=10.2.0.100,10.2.0.200\ndhcp-option=44,0.0.0.0\n";
    let openwrt = read_file("tests/exports/openwrt.txt").replace("10.7.9.1,10.7.9.2", "0.0.0.0");
    for (configuration, expected) in
        [(dnsmasq, "wins support = no"), (&openwrt, "device's settings")]
    {
        let steps = Steps::of(&import(configuration, &[]), &[]);
        assert_contains(&steps.lines("Stop the WINS service", "commands"), &[expected]);
    }
    let (_folder, file) = temp_file("dnsmasq.conf", &dnsmasq.replace("0.0.0.0", "10.1.0.2"));
    let (_folder, scenario) = imported(&[arg(&file), "tests/exports/zone.dns"]);
    assert_contains(&read_file(scenario), &["[host.dhcp-1.dns_server]\nsoftware = \"other\""]);
}

#[test]
fn a_server_inherits_its_scopes_from_a_template() {
    let scenario = r#"
        title = "site"
        duration = "1d"
        subnet.office = "10.1.0.0/24"
        host.wins = { on = "office", wins = true }
        host.pc = { on = "office", dhcp = true }
        host.dhcp-1.dhcp_server.software = "windows"
        step = [{ at = "12:00", stop_wins = "wins" }]
        impact.since = "12:00"
        [host."dhcp-{1..1}"]
        on = "office"
        profile = "w2019"
        dhcp_server.wins = ["wins"]
        dhcp_server.scopes = [{ subnet = "office", range = "10.1.0.100..10.1.0.199" }]
        [workload.users]
        estimated = true
        lookups = { hosts = "pc", names = ["dhcp-1"], every = "1h" }
    "#;
    let commands = Steps::of(scenario, &[]).lines("option 44", "commands");
    assert_contains(&commands, &["Remove-DhcpServerv4OptionValue"]);
}

#[test]
fn a_host_with_a_static_address_that_registers_itself_needs_no_record() {
    let scenario = r#"
        title = "site"
        duration = "1d"
        subnet = { office = "10.1.0.0/24", hall = "10.2.0.0/24" }
        router.core.on = ["office", "hall"]
        host.wins = { on = "office", wins = true }
        host.ns = { on = "office", profile = "w2019", dns_server.zones = [{ name = "a.test" }] }
        host.pc = { on = "hall", profile = "w10", nbt.servers = ["wins"] }
        step = [{ at = "12:00", stop_wins = "wins" }]
        impact.since = "12:00"
        [host.files]
        on = "office"
        profile = "w2019"
        boot = "5min"
        nbt.servers = ["wins"]
        dns = { servers = ["ns"], domain = "a.test" }
        [workload.users]
        estimated = true
        lookups = { hosts = "pc", names = ["files"], every = "1h" }
    "#;
    let commands = Steps::of(scenario, &[]).lines("", "commands");
    assert_contains(&commands, &["SetDNSServerSearchOrder"]);
    assert!(!commands.contains("Add-DnsServerResourceRecord"), "{commands}");
}

#[test]
fn the_undo_does_not_give_guessed_wins_servers_to_unknown_computers() {
    let (_folder, file) = temp_file("router.txt", IOS);
    let (_scenario_folder, scenario) = imported(&[arg(&file)]);
    let steps = Steps::of(&read_file(scenario), &[]).0;
    let step = steps.iter().find(|step| {
        step["hosts"].to_string().contains("each server")
            && lines_of(step, "commands").contains("SetWINSServer")
    });
    let undo = lines_of(step.unwrap(), "undo");
    assert!(undo.starts_with("# By hand"), "{undo}");
}
