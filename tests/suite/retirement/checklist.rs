//! Tests the search for a fix and the checklist that `winstorm retire` writes.

use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::imported;
use crate::support::program::{expect_code, output_of};
use serde_json::{Value, json};

/// Two subnets with a WINS server, a DNS server, and a file server that only WINS knows.
const SITE: &str = r#"
title = "a site"
duration = "4h"
impact.since = "1h"
subnet = { core = "10.0.1.0/24", office = "10.0.2.0/24" }
router.r = { on = ["core", "office"], dhcp_relay = ["ns"] }
vary.plan.switch-off.step = [{ at = "1h", stop_wins = "wins" }]
vary.plan.netbios-llmnr-off.step = [
    { at = "1h", stop_wins = "wins" },
    { at = "1h", netbios_off = ["pc-*", "archive"] },
    { at = "1h", llmnr_off = ["pc-*", "archive"] },
]
[host.wins]
on = "core"
address = "10.0.1.2"
profile = "w2019"
wins.statics = [
    { name = "LABEL_PRINTER", addresses = ["10.0.1.40"] },
    { name = "ERP", addresses = ["10.0.1.22"] },
]
[host.ns]
on = "core"
address = "10.0.1.53"
profile = "w2019"
dns_server.software = "bind"
dns_server.zones = [
    { name = "corp.example", dynamic_update = false, records.erp = "10.0.1.23" },
    { name = "plant.example", dynamic_update = false },
]
dhcp_server.software = "windows"
[[host.ns.dhcp_server.scopes]]
subnet = "office"
range = "10.0.2.100..10.0.2.199"
lease = "8h"
wins = ["wins"]
dns = ["ns"]
domain = "corp.example"
[host.archive]
on = "core"
address = "10.0.1.21"
profile = "w10"
nbt.servers = ["wins"]
dns = { servers = ["ns"], domain = "corp.example" }
[host."pc-{1..3}"]
on = "office"
dhcp = true
profile = "w10"
dns = true
"#;

/// Returns a static client on the office subnet, with the DNS settings `dns`.
fn client(id: &str, profile: &str, dns: &str) -> String {
    format!(
        "[host.{id}]\non = 'office'\nprofile = '{profile}'\nnbt.servers = ['wins']\n\
         dns = {{ servers = ['ns'], {dns} }}\n"
    )
}

fn lookups(hosts: &str, name: &str) -> String {
    let id =
        String::from_iter(hosts.chars().chain(name.chars()).filter(char::is_ascii_alphanumeric));
    format!(
        "[workload.{id}.lookups]\nhosts = '{hosts}'\nnames = ['{name}']\nevery = '5min'\n\
         distribution = 'fixed'\nfrom = '20min'\n"
    )
}

struct Retired {
    json: Value,
    checklist: String,
    fixed: String,
    /// The output of a run of the fixed scenario.
    verification: String,
}

impl Retired {
    fn titles(&self) -> Vec<&str> {
        let steps = self.json["fix"]["steps"].as_array().unwrap();
        steps.iter().map(|step| step["title"].as_str().unwrap()).collect()
    }

    fn step(&self, title: &str) -> &Value {
        let index = self.titles().iter().position(|candidate| candidate.contains(title));
        &self.json["fix"]["steps"][index.unwrap_or_else(|| panic!("{title}: {:?}", self.titles()))]
    }
}

fn retire(code: i32, parts: &[&str], options: &[&str]) -> Retired {
    let (_folder, file) = temp_file("site.toml", &parts.concat());
    let out = temp_dir();
    let arguments = ["retire", arg(&file), "--out", arg(out.path()), "--format", "json"];
    let json = expect_code(code, &[&arguments, options].concat()).json();
    let fixed = out.path().join("fixed.toml");
    Retired {
        json,
        checklist: read_file(out.path().join("checklist.md")),
        verification: output_of(0, &["run", arg(&fixed)]),
        fixed: read_file(fixed),
    }
}

#[test]
fn one_record_fixes_all_clients_and_the_steps_are_in_order() {
    let retired = retire(0, &[SITE, &lookups("pc-*", "ARCHIVE#20")], &[]);
    assert_eq!(
        retired.titles(),
        [
            "Add archive to the zone corp.example",
            "Wait 15 min, until cached negative DNS responses expire",
            "Remove the WINS servers (option 44) from DHCP for office",
            "Wait 8 h, until every lease is renewed",
            "Remove the manually configured WINS servers",
            "Stop the WINS service",
            "Wait 31 d, until monthly jobs have run",
        ]
    );
    let fix = &retired.json["fix"];
    assert_eq!(
        json!([fix["is_verified"], fix["is_irredundant"], fix["changes"]]),
        json!([true, true, 1])
    );
    assert_eq!(
        retired.json["pairs"][0],
        json!({
            "host": "pc-1", "name": "ARCHIVE<20>", "before": ["10.0.1.21"], "after": [],
            "effect": "not-found", "is_uncertain": false, "after_fix": ["10.0.1.21"], "is_fixed": true,
        })
    );
    assert_contains(
        &retired.checklist,
        &["rndc zonestatus", "archive.corp.example. IN A 10.0.1.21", "To undo"],
    );
    assert_contains(
        &retired.fixed,
        &["set_zone", "set_dhcp_options", "set_wins_servers", "stop_wins"],
    );
    assert!(!retired.verification.contains(" lose"), "{}", retired.verification);
}

#[test]
fn an_underscore_becomes_an_alias_unless_the_server_runs_windows() {
    let wanted = lookups("pc-*", "LABEL_PRINTER#20");
    let bind = retire(0, &[SITE, &wanted], &[]).checklist;
    assert_contains(
        &bind,
        &["label_printer.corp.example. IN CNAME label-printer.corp.example.", "whole zone"],
    );
    let windows = retire(0, &[&SITE.replace("\"bind\"", "\"windows\""), &wanted], &[]).checklist;
    assert_contains(&windows, &["RecordA -ZoneName 'corp.example' -Name 'label_printer'"]);
}

#[test]
fn global_names_is_used_only_on_windows_for_several_domains() {
    let more = client("press", "w10", "domain = 'plant.example'")
        + &lookups("press", "ARCHIVE#20")
        + &lookups("pc-*", "ARCHIVE#20");
    let bind = retire(0, &[SITE, &more], &[]);
    assert!(!bind.checklist.contains("GlobalNames") && bind.json["fix"]["changes"] == 2);
    let windows = retire(0, &[&SITE.replace("\"bind\"", "\"windows\""), &more], &[]);
    assert_eq!(windows.titles()[0], "Add archive to the zone GlobalNames");
    let with_second = |keys: &str| {
        let second =
            format!("[host.ns2]\non = 'core'\nprofile = 'w2019'\ndns_server = {{ {keys} }}\n");
        retire(0, &[&SITE.replace("\"bind\"", "\"windows\""), &more, &second], &[])
    };
    let replica = with_second("forwarders = ['ns']");
    assert_eq!(replica.step("GlobalNames")["hosts"], json!(["ns"]));
    assert_eq!(replica.step("Enable GlobalNames")["hosts"], json!(["ns2"]));
    let secondary = with_second("software = 'bind', zones = [{ name = 'corp.example' }]");
    assert!(!secondary.checklist.contains("GlobalNames"));
}

#[test]
fn a_name_with_two_addresses_keeps_both() {
    let linux = client("linux", "samba", "domain = 'corp.example'");
    let retired =
        retire(0, &[SITE, &linux, &lookups("linux", "ERP#20"), &lookups("pc-*", "ERP#20")], &[]);
    let after = |index: usize| &retired.json["pairs"][index]["after_fix"][0];
    assert_eq!([after(0), after(1)], ["10.0.1.22", "10.0.1.23"]);
    assert_eq!(retired.json["pairs"][0]["effect"], "elsewhere");
    assert_eq!(retired.step("LMHOSTS")["hosts"], json!(["linux"]));
    assert_contains(&retired.checklist, &["'10.0.1.22 ERP#20'", "/etc/samba/lmhosts"]);
}

#[test]
fn linux_clients_get_the_setting_that_their_programs_read() {
    let kiosk =
        client("kiosk", "samba", "domain = 'corp.example', smb_order = ['wins', 'broadcast']");
    let build =
        client("build", "samba", "domain = 'corp.example', order = ['hosts', 'wins', 'dns']");
    let wanted = lookups("kiosk", "ARCHIVE#20") + &lookups("build", "ERP#00");
    let retired = retire(0, &[SITE, &kiosk, &build, &wanted], &[]);
    assert_eq!(retired.step("name resolve order")["hosts"], json!(["kiosk"]));
    assert_eq!(retired.step("Add erp to the hosts file")["hosts"], json!(["build"]));
}

#[test]
fn one_suffix_replaces_several_records_and_keeps_the_own_domain() {
    let site = SITE.replace(
        "records.erp = \"10.0.1.23\"",
        "records = { erp = '10.0.1.22', archive = '10.0.1.21' }",
    );
    let press = client("press", "w10", "domain = 'plant.example'");
    let retired = retire(
        0,
        &[&site, &press, &lookups("press", "ERP#20"), &lookups("press", "ARCHIVE#20")],
        &[],
    );
    assert_eq!(
        retired.titles()[0],
        "Set the DNS suffix search list to plant.example, corp.example"
    );
}

#[test]
fn missing_dns_settings_come_from_dhcp() {
    let site = SITE.replace("dns = [\"ns\"]\ndomain = \"corp.example\"\n", "");
    let retired = retire(0, &[&site, &lookups("pc-*", "ARCHIVE#20")], &[]);
    assert_contains(&retired.checklist, &["-OptionId 6 -Value '10.0.1.53'", "-OptionId 15"]);
}

#[test]
fn a_record_for_a_leased_address_has_a_warning() {
    let retired = retire(0, &[SITE, &lookups("archive", "PC-1#20")], &[]);
    assert_contains(&retired.checklist, &["pc-1 gets its address from DHCP"]);
}

#[test]
fn a_server_stays_as_the_last_resort() {
    let site = SITE.replace("LABEL_PRINTER", "OLD PC");
    let linux = client("linux", "samba", "domain = 'corp.example'");
    let retired = retire(0, &[&site, &linux, &lookups("linux", "OLD PC#20")], &[]);
    assert_contains(&retired.checklist, &["The WINS server wins stays", "for linux"]);
    assert!(!retired.fixed.contains("stop_wins"));
}

#[test]
fn a_lookup_that_was_not_repeated_is_not_called_fixed() {
    let retired = retire(5, &[SITE, &lookups("pc-1", "ARCHIVE#20"), "until = '70min'\n"], &[]);
    assert_eq!(
        [&retired.json["fix"]["is_verified"], &retired.json["pairs"][0]["is_fixed"]],
        [false; 2]
    );
    assert_contains(&retired.checklist, &["NOT VERIFIED", "Untested: ARCHIVE", "Add archive to"]);
}

#[test]
fn a_name_that_nothing_restores_is_listed() {
    let site = SITE.replace("LABEL_PRINTER", "OLD PC");
    let linux = client("linux", "samba", "domain = 'corp.example'");
    let fault = "[[fault]]\nat = '90min'\ncrash = 'wins'\n";
    let retired = retire(1, &[&site, &linux, &lookups("linux", "OLD PC#20"), fault], &[]);
    assert_eq!(retired.json["fix"]["remaining"][0]["reason"], "not-found");
    assert!(retired.fixed.contains("stop_wins"));
}

#[test]
fn the_number_of_runs_does_not_grow_with_the_hosts() {
    let runs = |hosts: &str| {
        let site = SITE
            .replace("pc-{1..3}", hosts)
            .replace("profile = \"w10\"\ndns = true", "profile = 'nt40'");
        let retired = retire(0, &[&site, &lookups("pc-*", "ARCHIVE#20")], &[]);
        assert_eq!(retired.fixed.matches("ARCHIVE #PRE").count(), 1);
        assert_eq!(retired.json["fix"]["is_irredundant"], true);
        retired.json["fix"]["runs"].clone()
    };
    assert_eq!(runs("pc-{1..3}"), runs("pc-{1..60}"));
}

#[test]
fn a_spent_budget_is_admitted() {
    let retired = retire(0, &[SITE, &lookups("pc-*", "ARCHIVE#20")], &["--runs", "1"]);
    assert_contains(&retired.checklist, &["Some changes may be unnecessary"]);
}

#[test]
fn the_netbios_plan_has_its_own_checklist() {
    let wanted = lookups("pc-*", "ARCHIVE#20");
    let retired = retire(0, &[SITE, &wanted], &["--plan", "netbios-llmnr-off"]);
    let commands = ["Microsoft Windows 2000 Options", "SetTcpipNetbios(2)", "EnableMulticast"];
    assert_contains(&retired.checklist, &commands);
    assert_contains(&retired.fixed, &["llmnr_off", "\"netbios\" = false"]);
}

#[test]
fn names_on_the_same_subnet_are_lost_only_when_both_protocols_are_off() {
    let site = SITE.replace("profile = \"w10\"\ndns = true", "profile = 'w7'\ndns = true");
    let wanted = lookups("pc-1", "PC-2#20");
    let effect = |site: &str| {
        let retired = retire(0, &[site, &wanted], &["--plan", "netbios-llmnr-off"]);
        (retired.json["pairs"][0]["effect"] == "not-found", retired.json["fix"]["changes"] == 1)
    };
    assert_eq!(effect(&site), (true, true));
    let without_step =
        site.replace("    { at = \"1h\", llmnr_off = [\"pc-*\", \"archive\"] },\n", "");
    assert_eq!(effect(&without_step), (false, false));
}

/// Returns a guess about `press` with one alternative.
fn guess(unknown: &str, alternative: &str) -> String {
    format!(
        "[[impact.guess]]\nunknown = '{unknown}'\nsettled_by = 'a visit'\nhosts = 'press'\n\
         alternatives.'{unknown} differs' = {{ {alternative} }}\n"
    )
}

fn press() -> String {
    client("press", "w10", "domain = 'corp.example'") + &lookups("press", "ARCHIVE#20")
}

#[test]
fn a_step_that_only_a_guess_needs_is_labeled() {
    let parts = [SITE, &press(), &guess("the system", "'host.press.profile' = 'nt40'")];
    let retired = retire(0, &parts, &[]);
    assert!(retired.step("zone corp.example")["guess"].is_null());
    assert_eq!(retired.step("LMHOSTS")["guess"], "the system (to settle it: a visit)");
    assert_contains(&retired.checklist, &["Add these lines to the file `lmhosts`"]);
    assert_eq!(retire(5, &parts, &["--runs", "1"]).json["pairs"][0]["is_fixed"], false);
}

#[test]
fn an_alternative_does_not_undo_the_fix_in_the_fixed_scenario() {
    let other = guess("the suffix", "'host.press.dns.search' = ['other.invalid']");
    let retired = retire(0, &[SITE, &press(), &other], &[]);
    assert_contains(&retired.verification, &["nothing breaks"]);
    assert_contains(&retired.checklist, &["$own + @('corp.example')", "SearchListBeforeWinstorm"]);
}

#[test]
fn an_alternative_adds_steps_only_for_the_hosts_that_it_concerns() {
    let both = guess("the system", "'host.press.profile' = 'nt40', 'host.oven.profile' = 'nt40'");
    let oven = press().replace("press", "oven");
    assert_eq!(
        retire(0, &[SITE, &press(), &oven, &both], &[]).step("LMHOSTS")["hosts"],
        json!(["press"])
    );
}

#[test]
fn the_fix_covers_guesses_that_matter_only_together() {
    let site = SITE.replace("records.erp = \"10.0.1.23\"", "records.near = '10.0.2.9'");
    let near = "[host.near]\non = 'office'\naddress = '10.0.2.9'\nnbt.servers = ['wins']\n";
    let silent = "'fault.silent' = { at = '0s', block = { to = 'near', only_broadcasts = true } }";
    let guesses =
        guess("the system", "'host.press.profile' = 'nt40'") + &guess("the device", silent);
    let retired = retire(0, &[&site, near, &press().replace("ARCHIVE", "NEAR"), &guesses], &[]);
    insta::assert_snapshot!(
        retired.step("LMHOSTS")["guess"].as_str().unwrap(),
        @"the system, together with the device (to settle it: a visit)"
    );
}

#[test]
fn nothing_is_verified_while_something_is_guessed_unread_or_unhealthy() {
    let unread = "impact.unread = [{ what = 'a.txt', remedy = 'convert it' }]\n";
    let lost = "[host.lost]\non = 'core'\ndhcp = true\n".to_string() + &lookups("lost", "ERP#20");
    for (before, after, limit) in [
        (unread, "", "Not checked: a.txt; convert it."),
        ("", "[workload.pressARCHIVE20]\nestimated = true\n", "lookups are guessed"),
        ("", &lost, "unhealthy before the change"),
    ] {
        let retired = retire(5, &[before, SITE, &press(), after], &[]);
        assert_eq!(retired.json["fix"]["is_verified"], false);
        assert_contains(&retired.checklist, &["INCONCLUSIVE", limit]);
        assert!(!retired.checklist.contains("lookups pass"), "{}", retired.checklist);
    }
    let (folder, file) = temp_file("site.toml", &[SITE, &press(), &lost].concat());
    let text = output_of(5, &["retire", arg(&file), "--out", arg(&folder.path().join("fix"))]);
    assert_contains(text.lines().nth(1).unwrap(), &["unhealthy before the change"]);
}

#[test]
fn without_a_capture_the_names_that_only_wins_knows_are_added_too() {
    let estimated = "[workload.pc1PC220]\nestimated = true\n";
    let site = SITE.replace("\"bind\"", "\"windows\"");
    let retired = retire(5, &[&site, &lookups("pc-1", "PC-2#20"), estimated], &[]);
    let step = retired.step("Add archive, label_printer, ns to the zone corp.example");
    insta::assert_snapshot!(
        step["guess"].as_str().unwrap(),
        @"that no client needs these names (to settle it: a packet capture)"
    );
}

#[test]
fn a_host_that_ignores_lmhosts_gets_the_command_that_enables_it() {
    let old = press().replace("dns = ", "nbt.uses_lmhosts = false\ndns = ") + "by = 'netbios'\n";
    assert_eq!(retire(0, &[SITE, &old], &[]).step("Enable LMHOSTS")["hosts"], json!(["press"]));
}

#[test]
fn each_dhcp_server_gets_its_lines_and_its_check() {
    let site = SITE.replace("dns = [\"ns\"]\ndomain = \"corp.example\"\n", "");
    for (software, expected) in [
        ("kea", [r#"{ "name": "domain-name-servers", "data": "10.0.1.53" }"#, "kea-dhcp4 -t"]),
        ("dhcpd", ["    option domain-name \"corp.example\";\nThen run", "dhcpd -t"]),
        ("dnsmasq", ["(option 6) to 10.0.1.53.\nTo limit", "dnsmasq --test"]),
        ("windows", ["Value -OptionId 44 -Value $old", "Get-DhcpServerv4Scope |"]),
    ] {
        let site = site.replace("\"windows\"", &format!("'{software}'"));
        assert_contains(
            &retire(0, &[&site, &lookups("pc-1", "ARCHIVE#20")], &[]).checklist,
            &expected,
        );
    }
}

#[test]
#[ignore = "needs many runs"]
fn a_vpn_pool_gets_the_instructions_for_the_vpn_server() {
    let (_folder, file) = imported(&["tests/exports/cisco-asa.txt", "tests/exports/openvpn.conf"]);
    let checklist = retire(5, &[&read_file(file)], &["--runs", "1"]).checklist;
    assert_contains(
        &checklist,
        &["In the group policy `DfltGrpPolicy`", "push \"dhcp-option WINS 10.7.9.1\""],
    );
    assert!(!checklist.contains("100.64."), "{checklist}");
}

#[test]
fn the_undo_restores_an_imported_wins_record_with_its_replication() {
    let records = [
        ("WINS L2 C900 10.0.1.2", true),
        ("WINS LOCAL L2 C900 10.0.1.2", false),
        (r"TYPE65281 \# 20 00000000 00000002 00000384 00000001 0A000102", true),
        (r"TYPE65281 \# 20 00010000 00000002 00000384 00000001 0A000102", false),
    ];
    for (record, is_replicated) in records {
        let zone = format!(
            "$ORIGIN corp.example.\n@ IN SOA ns admin 1 900 600 86400 3600\n@ IN NS ns\n\
             @ 0 IN {record}\nns IN A 10.0.1.53\nfiles IN A 10.0.1.21\n"
        );
        let (_zone_folder, zone) = temp_file("corp.example.dns", &zone);
        let (folder, file) = imported(&[arg(&zone)]);
        let out = folder.path().join("fix");
        output_of(5, &["retire", &file, "--runs", "1", "--out", arg(&out)]);
        let checklist = read_file(out.join("checklist.md"));
        assert_contains(&checklist, &["-Wins -WinsServers '10.0.1.2' -LookupTimeout"]);
        assert_eq!(checklist.contains(" -Replicate -Force"), is_replicated, "{record}");
    }
}

#[test]
#[ignore = "slow"]
fn an_imported_network_ends_with_its_fix() {
    let (folder, file) = imported(&["docs/guide/retire"]);
    let out = folder.path().join("fix");
    let text = output_of(5, &["retire", &file, "--runs", "1", "--out", arg(&out)]);
    assert!(!text.contains("zone.txt"), "the zone's WINS record is simulated: {text}");
    assert_contains(
        &read_file(out.join("checklist.md")),
        &["INCONCLUSIVE", "10.20.1.5 DC-1 #PRE #DOM:FACTORY", "Remove the WINS lookup record"],
    );
    assert!(!read_file(&file).contains("GlobalNames"), "a single zone needs no GlobalNames");
    assert!(text.find("what breaks") < text.find("the fix"), "{text}");
    assert_contains(
        &output_of(0, &["run", &file, "--set", "vary.plan=switch-off"]),
        &["winstorm retire"],
    );
    insta::assert_snapshot!(
        output_of(2, &["retire", &file, "--plan", "unchanged"]),
        @"error: there is nothing to retire: the plan needs `impact.since` and a step `stop_wins`, `netbios_off` or `llmnr_off`; use --plan to choose another plan"
    );
}

#[test]
fn a_name_that_two_kinds_of_program_use_works_for_both() {
    let rare =
        lookups("pc-1", "ARCHIVE#20").replace("pc1ARCHIVE20", "old").replace("5min", "47min");
    let parts = [SITE, &rare, "by = 'netbios'\n", &lookups("pc-*", "ARCHIVE#20")];
    assert_eq!(retire(0, &parts, &[]).step("LMHOSTS")["hosts"], json!(["pc-1"]));
}

#[test]
fn imported_plans_avoid_global_names_and_underscores_on_other_servers() {
    let zone = "$ORIGIN factory.example.\n@ SOA ns admin 1 1h 1h 1w 1h\n@ NS ns\nns A 10.20.1.53\n";
    let (_zone_folder, zone) = temp_file("factory.zone", zone);
    let (_folder, file) =
        imported(&["docs/guide/retire/records.txt", "docs/guide/retire/wins.txt", arg(&zone)]);
    let text = read_file(file);
    assert!(!text.contains("GlobalNames"), "{text}");
    assert_contains(&text, &["records.erp = ", "[vary.plan.netbios-llmnr-off]", "llmnr_off"]);
    assert_contains(
        &text,
        &["records.label_printer = \"label-printer\", records.label-printer = "],
    );
}

#[test]
fn many_members_of_a_template_get_their_own_settings() {
    let site = SITE.replace("pc-{1..3}", "pc-{1..30}");
    let parts = [&site, &lookups("pc-{1..25}", "ARCHIVE#20"), "by = 'netbios'\n"];
    assert_eq!(retire(0, &parts, &[]).fixed.matches("ARCHIVE #PRE").count(), 25);
}

#[test]
fn the_servers_of_an_old_client_keep_netbios() {
    let old = guess("the system", "'host.press.profile' = 'nt40'");
    let listed =
        SITE.replace("records.erp = \"10.0.1.23\"", "records.'_ldap._tcp.dc._msdcs' = '10.0.1.21'");
    let for_erp = press().replace("w10", "nt40").replace("ARCHIVE", "ERP");
    for (parts, why) in [
        ([SITE, &press().replace("w10", "nt40"), ""], "connection: archive."),
        ([&listed, &for_erp, ""], "connection: archive."),
        ([SITE, &press(), &old], "archive, press. Needed only if this guess is wrong: the system"),
    ] {
        let retired = retire(0, &parts, &["--plan", "netbios-llmnr-off"]);
        let steps = retired.json["fix"]["steps"].as_array().unwrap();
        let disabled = steps.iter().filter(|step| step["title"] == "Disable NetBIOS");
        assert_eq!(Vec::from_iter(disabled.map(|step| &step["hosts"])), [&json!(["ns", "wins"])]);
        assert_contains(&retired.checklist, &["cannot use port 445", why]);
    }
}

#[test]
fn every_dhcp_server_of_a_subnet_is_changed_and_a_router_is_no_client() {
    let netsh = |server: u8, range: &str| {
        let scope = format!(r"Dhcp Server \\10.1.0.{server}");
        let text = format!(
            "{scope} add scope 10.1.0.0 255.255.255.0 \"main\" \"\"\n\
             {scope} Scope 10.1.0.0 set state 1\n\
             {scope} Scope 10.1.0.0 Add iprange {range}\n\
             {scope} Scope 10.1.0.0 set optionvalue 44 IPADDRESS \"10.1.0.10\"\n"
        );
        temp_file("dhcp.txt", &text)
    };
    let router = "version 15.4\nhostname rtr\nip dhcp pool BRANCH\n network 10.2.0.0 255.255.255.0\n \
                  netbios-name-server 10.1.0.10\n netbios-node-type p-node\n!\n\
                  crypto isakmp client configuration group HOME\n wins 10.1.0.10\n pool VPN\n!\n\
                  ip local pool VPN 10.9.0.10 10.9.0.50\nend\n";
    let files = [
        netsh(10, "10.1.0.100 10.1.0.149"),
        netsh(11, "10.1.0.150 10.1.0.199"),
        temp_file("router.txt", router),
    ];
    let (_folder, file) = imported(&files.each_ref().map(|file| arg(&file.1)));
    let options = ["--plan", "netbios-llmnr-off", "--runs", "1"];
    let retired = retire(5, &[&read_file(file)], &options);
    let titles = retired.titles();
    assert_eq!(titles.iter().filter(|title| title.ends_with("44) from DHCP for main")).count(), 2);
    let steps = retired.json["fix"]["steps"].as_array().unwrap().iter();
    let mut on_router = steps.filter(|step| step["hosts"].to_string().contains("rtr"));
    assert!(on_router.all(|step| step["shell"] == "manual"), "{}", retired.checklist);
    assert_contains(
        &retired.checklist,
        &["In the IPsec VPN `HOME`", "set the NetBIOS node type (option 46) to 8."],
    );
}

#[test]
fn global_names_is_enabled_on_every_dns_server() {
    let second = "[host.ns2]\non = 'core'\nprofile = 'w2019'\ndns_server.forwarders = ['ns']\n";
    let clients = press().replace("corp", "plant") + &lookups("pc-1", "ARCHIVE#20");
    let retired = retire(0, &[&SITE.replace("\"bind\"", "\"windows\""), second, &clients], &[]);
    assert_eq!(retired.step("Enable GlobalNames")["hosts"], json!(["ns2"]));
}

#[test]
fn a_p_node_broadcasts_once_wins_is_gone() {
    let site = SITE.replace("lease = \"8h\"", "node_type = 'P'");
    let press = client("press", "w10", "search = []").replace("dns = ", "nbt.node_type = 'P'\n#");
    let wanted = lookups("pc-1", "PC-2#20") + &lookups("press", "PC-2#20");
    let retired = retire(0, &[&site, &press, &wanted], &[]);
    assert_eq!(retired.json["fix"]["changes"], 0);
    let scope = retired.step("option 46");
    assert_contains(&scope["commands"].to_string(), &["-OptionId 46 -Value '8'"]);
    assert_contains(&scope["undo"].to_string(), &["-OptionId 46 -Value $old"]);
    assert_eq!(retired.step("node type from P to H")["hosts"], json!(["press"]));
}

#[test]
fn two_guesses_may_set_the_same_key() {
    let guesses = guess("the suffix", "'host.press.dns.domain' = 'plant.example'")
        + &guess("the lease", "'host.press.dns.domain' = 'corp.example'");
    assert_eq!(retire(0, &[SITE, &press(), &guesses], &[]).json["pairs"][0]["is_fixed"], true);
}

#[test]
fn a_server_that_only_a_guess_keeps_labels_the_steps_of_its_clients() {
    let site = SITE.replace("LABEL_PRINTER", "OLD PC");
    let press = press().replace("w10", "samba").replace("['wins']", "['wins', '10.0.1.9']");
    let other = guess("the names", "'workload.pressARCHIVE20.lookups.names' = ['OLD PC#20']");
    let retired = retire(0, &[&site, &press, &other], &[]);
    insta::assert_snapshot!(
        retired.step("Use only")["guess"].as_str().unwrap(),
        @"the names (to settle it: a visit)"
    );
    assert!(!retired.checklist.contains("stopped servers"), "{}", retired.checklist);
}

#[test]
fn a_static_mapping_on_a_stopped_server_is_not_called_unknown() {
    let steps = "step = [{ at = '1h', stop_wins = 'wins' }, \
                 { at = '1h', set_wins_servers = { on = 'archive', servers = [] } }]\n";
    let (head, tail) = SITE.split_once("vary.plan").unwrap();
    let tail = &tail[tail.find("[host.wins]").unwrap()..];
    let wanted = lookups("archive", "LABEL_PRINTER#20");
    let (_folder, file) = temp_file("site.toml", &[head, steps, tail, &wanted].concat());
    let text = output_of(0, &["run", arg(&file), "--verbose"]);
    assert!(text.contains("LABEL_PRINTER") && !text.contains("No host registers"), "{text}");
}

#[test]
fn the_fix_does_not_depend_on_the_number_of_threads() {
    let guess = "[[impact.guess]]\nunknown = 'the clients'\nsettled_by = '`ver`'\n\
                 alternatives.newer = { 'host.pc-{1..3}.profile' = 'w11' }\n\
                 alternatives.moved = { 'host.pc-{1..3}.dns' = { search = ['other.example'] } }\n";
    let parts = [SITE, &lookups("pc-*", "ARCHIVE#20"), guess];
    let [one, three] = ["1", "3"].map(|jobs| retire(0, &parts, &["--jobs", jobs]));
    assert_eq!((&one.json["fix"], &one.json["pairs"]), (&three.json["fix"], &three.json["pairs"]));
    assert_eq!(one.fixed, three.fixed);
}
