//! Tests the options that an imported DHCP server gives to each client. `tests/scripts/dhcp/precedence.py`
//! compares generated configurations with the real servers.

use crate::lab::{run_default, try_load};
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_dns::DnsSoftware;
use winstorm_import::anonymous::anonymize;
use winstorm_import::facts::{Export, ExportWarningKind, OptionFacts};
use winstorm_import::{ImportedScenario, formats};
use winstorm_test_support::assert_contains;
use winstorm_test_support::files::read_file;
use winstorm_wire::CodePage;
use winstorm_wire::name_service::NodeType;

const RANGE: &str = "dhcp-range=10.1.0.100,10.1.0.199,255.255.255.0\n";
const SUBNET: &str = "subnet 10.1.0.0 netmask 255.255.255.0";
const POOL: &str = "range 10.1.0.100 10.1.0.199;";
const WINS: &str = "option netbios-name-servers";

fn read(text: &str) -> Export {
    formats::read("file", text.as_bytes(), CodePage::DEFAULT).unwrap()
}

/// Returns the WINS servers followed by those of each alternative, such as `10.9.0.1 or none`.
fn wins(options: &OptionFacts) -> String {
    let all = [options]
        .into_iter()
        .chain(options.alternatives.iter().map(|alternative| &alternative.options));
    let one = |options: &OptionFacts| {
        let servers = Vec::from_iter(options.wins.iter().flatten().map(Ipv4Addr::to_string));
        if servers.is_empty() { "none".into() } else { servers.join(" ") }
    };
    Vec::from_iter(all.map(one)).join(" or ")
}

fn wins_of_scopes(text: &str) -> Vec<String> {
    read(text).dhcp[0]
        .scopes
        .iter()
        .filter(|scope| scope.active)
        .map(|scope| wins(&scope.options))
        .collect()
}

/// Returns the scenario of the files with the given texts, after checking that it loads.
fn scenario(texts: &[&str]) -> String {
    let exports = Vec::from_iter(texts.iter().map(|text| read(text)));
    let text = ImportedScenario::from_exports(&exports, &[], CodePage::DEFAULT).toml;
    try_load(&text, &[]).unwrap_or_else(|errors| panic!("{errors}\n{text}"));
    text
}

fn warns(text: &str, part: &str) -> bool {
    read(text).warnings.iter().any(|warning| warning.why.contains(part))
}

#[test]
fn dnsmasq_applies_tags_as_the_real_server_does() {
    let second = "10.2.0.100,10.2.0.199,255.255.255.0";
    for (lines, wanted) in [
        (
            "dhcp-vendorclass=set:win,MSFT\ndhcp-option=tag:win,44,10.9.0.1\ndhcp-option=44".into(),
            &["10.9.0.1 or none"][..],
        ),
        (
            "dhcp-vendorclass=set:old,MSFT 98\ndhcp-option=tag:old,44,10.9.0.1".into(),
            &["none or 10.9.0.1"],
        ),
        (
            format!("dhcp-range=set:guest,{second}\ndhcp-option=tag:!guest,44,10.9.0.1"),
            &["10.9.0.1", "none"],
        ),
        (
            format!("dhcp-range=interface:eth1,{second}\ndhcp-option=tag:eth1,44,10.9.0.1"),
            &["none", "10.9.0.1"],
        ),
        (format!("dhcp-range=interface:eth1,{second}\nno-dhcp-interface=eth1"), &["none"]),
        ("tag-if=set:c,tag:a,tag:b\ndhcp-option=tag:c,44,10.9.0.1".into(), &["none or 10.9.0.1"]),
        ("dhcp-option-force=44,10.9.0.1\ndhcp-option=44,0a:09:00:02".into(), &["10.9.0.2"]),
    ] {
        assert_eq!(wins_of_scopes(&format!("{RANGE}{lines}")), wanted, "{lines}");
    }
}

#[test]
fn the_addresses_of_dnsmasq_are_one_host() {
    let lines = "dhcp-range=10.2.0.100,10.2.0.199,255.255.255.0
        listen-address=10.1.0.7,10.2.0.7\ndhcp-option=44,0.0.0.0";
    let text = scenario(&[&format!("{RANGE}{lines}")]);
    assert_contains(&text, &["address = \"10.1.0.7\"", "= \"10.2.0.7\"", "software = \"dnsmasq\""]);
    assert_eq!(text.matches(".wins]").count(), 1, "{text}");
    run_default(&try_load(&text, &[]).unwrap());
}

#[test]
fn dnsmasq_is_the_dns_server_unless_its_port_is_zero() {
    let text = format!(
        "{RANGE}domain=corp.example\nhost-record=erp.corp.example,10.2.0.5
        address=/plot.corp.example/10.2.0.6\ncname=books.corp.example,erp.corp.example
        dhcp-host=02:00:00:00:00:05,press,10.1.0.50\n"
    );
    let wanted = [
        "dns = [\"dhcp-1\"]",
        "records.erp = \"10.2.0.5\"",
        "records.plot = \"10.2.0.6\"",
        "records.books = \"erp.corp.example\"",
        "records.press = \"10.1.0.50\"",
    ];
    assert_contains(&scenario(&[&text]), &wanted);
    assert_eq!(read(&text).zones[0].software, Some(DnsSoftware::Dnsmasq));
    assert!(warns(&text, "dynamic DHCP clients"));
    assert!(!scenario(&[&format!("{text}port=0")]).contains("dns_server"));
    let unused = format!("{text}dhcp-option=6,10.8.0.1");
    assert!(read(&unused).zones.is_empty() && warns(&unused, "no scope uses this DNS server"));
}

#[test]
fn dhcpd_applies_blocks_as_the_real_server_does() {
    let windows = "substring(option vendor-class-identifier, 0, 4) = \"MSFT\"";
    for (text, wanted) in [
        (
            format!(
                "class \"w\" {{ match if {windows}; {WINS} 10.9.0.1; }}
                {SUBNET} {{ {POOL} {WINS} 10.9.0.2; }}"
            ),
            "10.9.0.1 or 10.9.0.2",
        ),
        (format!("{SUBNET} {{ pool {{ {POOL} {WINS} 10.9.0.1; }} {WINS} 10.9.0.2; }}"), "10.9.0.1"),
        (
            format!("{SUBNET} {{ if {windows} {{ {WINS} 10.9.0.1; }} {WINS} 10.9.0.2; }}"),
            "10.9.0.2",
        ),
        (
            format!("{SUBNET} {{ {WINS} 10.9.0.1; option dhcp-parameter-request-list 1,3,6,15; }}"),
            "none",
        ),
        (
            format!(
                "{SUBNET} {{ pool {{ {POOL} deny unknown-clients; {WINS} 10.9.0.1; }}
                pool {{ range 10.1.0.200 10.1.0.209; }} }}"
            ),
            "none or 10.9.0.1",
        ),
        (
            format!(
                "{SUBNET} {{ {POOL} }}\nhost a {{ hardware ethernet 2:0:0:0:0:1; {WINS} 10.9.0.1; }}"
            ),
            "none or 10.9.0.1",
        ),
    ] {
        assert_eq!(wins_of_scopes(&text), [wanted], "{text}");
    }
}

#[test]
fn a_dhcpd_host_keeps_the_options_of_the_blocks_around_it() {
    let export = read(&format!(
        "group {{ {WINS} 10.9.0.1; {SUBNET} {{ {POOL} }} host press {{ fixed-address 10.2.0.50; }} }}
        subnet 10.2.0.0 netmask 255.255.255.0 {{ range 10.2.0.100 10.2.0.199; }}"
    ));
    assert_eq!(wins(&export.dhcp[0].reservations[0].options), "10.9.0.1");
}

#[test]
fn a_dnsmasq_host_uses_the_first_range_that_admits_it() {
    let export = read(&format!(
        "dhcp-range=tag:lab,set:x,10.1.0.200,10.1.0.209,255.255.255.0\n{RANGE}\
        dhcp-option=tag:x,44,10.9.0.1\ndhcp-host=press,10.1.0.50"
    ));
    assert_eq!(export.dhcp[0].reservations[0].options.wins, None);
}

#[test]
fn a_reserved_host_can_receive_less_than_its_scope() {
    let lines = "dhcp-option=44,10.9.0.1\ndhcp-option=tag:a,44\ndhcp-host=set:a,press,10.1.0.50";
    let text = scenario(&[&format!("{RANGE}{lines}")]);
    let entry = text.split("[host.press]").nth(1).unwrap().split("\n\n").next().unwrap();
    assert!(!entry.contains("dhcp = true") && !entry.contains("nbt.servers"), "{entry}");
}

#[test]
fn a_host_name_is_resolved_or_stands_for_a_server_of_unknown_address() {
    let conf = format!(
        "{WINS} 10.9.0.9;\n{SUBNET} {{ {POOL} {WINS} nb.corp.example, 10.9.0.3; }}
        host press {{ fixed-address press.corp.example; }}"
    );
    let zone =
        "$ORIGIN corp.example.\nnb IN CNAME quay\nquay IN A 10.9.0.1\npress IN A 10.1.0.50\n";
    let text = scenario(&[&conf, zone]);
    assert_contains(&text, &["wins = [\"quay\", \"wins-1\"]", "reserve.press = [\"10.1.0.50\"]"]);
    let text = scenario(&[&conf]);
    assert_contains(&text, &["wins = [\"nb\", \"wins-1\"]", "the reservation is ignored"]);
    // The overridden value has an origin, but no host.
    assert_contains(&text, &[r#"{ level = "server", wins = ["10.9.0.9"]"#]);
    assert_eq!(text.matches("10.9.0.9").count(), 1, "{text}");
    let mut exports = [read(&conf)];
    anonymize(&mut exports, CodePage::DEFAULT);
    let text = ImportedScenario::from_exports(&exports, &[], CodePage::DEFAULT).toml;
    assert!(text.contains("the reservation is ignored") && !text.contains("corp"), "{text}");
}

#[test]
fn kea_reads_comments_classes_and_reservations() {
    let text = read_file("tests/exports/kea-dhcp4.conf");
    let server = &read(&text).dhcp[0];
    assert_eq!(wins(&server.scopes[0].options), "10.7.9.1 10.7.9.2 or 10.7.9.3");
    assert_eq!(server.scopes[0].options.alternatives[0].at.line, 17);
    assert_eq!(server.scopes[0].options.node_type, Some(NodeType::H));
    assert_eq!(server.reservations[0].options.node_type, Some(NodeType::P));
    assert_contains(&scenario(&[&text]), &["software = \"kea\""]);
    let off = r#"{ "code": 43 }, { "name": "nbt", "data": "2",
        "space": "vendor-encapsulated-options-space" }, { "code": 46"#;
    let off = read(&text.replace("{ \"code\": 46", off));
    assert_eq!(off.dhcp[0].scopes[0].options.netbios, Some(false));
}

/// The results of Kea 2.2.0 and 3.0.4 were measured.
#[test]
fn kea_follows_the_release_that_the_file_needs_or_gives_both_results() {
    let entry = |n, more| format!(r#"{{ "code": 44, "data": "10.9.0.{n}", {more} }},"#);
    let data = |entries: &[&str]| format!(r#""option-data": [{}],"#, entries.concat());
    let only = |n| data(&[&entry(n, "")]);
    let config = |network: &str, subnet: &str, pool: &str| {
        let windows = r#""test": "substring(option[60].hex,0,4) == 'MSFT'","#;
        let late = r#""only-if-required": true,"#;
        format!(
            r#"{{ "Dhcp4": {{ {} "client-classes": [
                {{ "name": "win", {windows} }}, {{ "name": "late", {windows} {late} }},
                {{ "name": "n", {windows} {late} {} }}, {{ "name": "p", {windows} {late} {} }},
                {{ "name": "untested", {late} {} }} ],
            "shared-networks": [{{ "name": "site", {network} "subnet4": [{{ "subnet": "10.1.0.0/24",
                {subnet} "pools": [{{ "pool": "10.1.0.128/26", {pool} }}] }}] }}] }} }}"#,
            only(9),
            only(5),
            only(6),
            only(7)
        )
    };
    let old = |class| format!(r#""require-client-classes": ["{class}"],"#);
    let new = |class| format!(r#""evaluate-additional-classes": ["{class}"],"#);
    let (one, two) = (entry(1, ""), entry(2, ""));
    let tagged = entry(3, r#""client-classes": ["win"]"#);
    let late = entry(4, r#""client-classes": ["late"]"#);
    let never = entry(4, r#""client-classes": ["late"], "never-send": true"#);
    for (text, typical, in_kea_3) in [
        (config("", &data(&[&tagged, &two]), ""), "10.9.0.3", None),
        (config("", &data(&[&two, &tagged]), ""), "10.9.0.3", None),
        (config("", &data(&[&late]), ""), "10.9.0.9", None),
        (config("", &data(&[&tagged, &late]), &new("late")), "10.9.0.4", None),
        (config("", &data(&[&never]), ""), "none", None),
        (config(&new("n"), "", &new("p")), "10.9.0.6", None),
        (config(&old("n"), "", &old("p")), "10.9.0.5", Some("10.9.0.6")),
        (config(&old("n"), "", ""), "10.9.0.5", None),
        (config("", &new("untested"), ""), "10.9.0.7", None),
        (config("", &old("untested"), ""), "10.9.0.9", Some("10.9.0.7")),
        (config("", &data(&[&one, &two]), &new("late")), "10.9.0.1", None),
        (config("", &data(&[&one, &two]), ""), "10.9.0.2", Some("10.9.0.1")),
    ] {
        let mut options = read(&text).dhcp[0].scopes[0].options.clone();
        options.alternatives.retain(|alternative| alternative.unknown.contains("Kea 3"));
        let expected = in_kea_3.map_or(typical.into(), |other| format!("{typical} or {other}"));
        assert_eq!(wins(&options), expected, "{text}");
    }
}

#[test]
fn kea_reports_includes_and_truncation() {
    let text = read_file("tests/exports/kea-dhcp4.conf");
    for (text, why) in [
        (text.replace("\"subnet4\": [", "\"subnet4\": [ <?include \"/a.json\"?>,"), "included"),
        (text.replace("90000,", "<?include \"a\"?>, <?include \"b\"?>"), "included"),
        (text[..text.find("wheel7").unwrap()].to_string(), "truncated"),
    ] {
        assert!(warns(&text, why), "{text}");
        assert_eq!(wins_of_scopes(&text).len(), 1, "{text}");
    }
}

#[test]
fn udhcpd_appends_repeated_options() {
    let server = &read(&read_file("tests/exports/udhcpd.conf")).dhcp[0];
    assert_eq!(server.scopes[0].subnet.to_string(), "10.7.2.0/23");
    assert_eq!(wins(&server.options), "10.7.9.1 10.7.9.2");
    assert_eq!(
        (server.options.node_type, server.software),
        (Some(NodeType::H), Some(DhcpSoftware::Udhcpd))
    );
}

#[test]
fn the_last_lease_describes_a_client() {
    let export = read(&format!("lease {{\nfixed-address 10.1.0.50;\n{WINS} 10.9.0.1;\n}}"));
    assert_eq!((export.format, export.dhcp.len()), ("DHCP lease file", 0));
    assert_eq!(wins(&export.clients[0].options), "10.9.0.1");
    let [client] = &read(&read_file("tests/exports/dhclient.leases")).clients[..] else { panic!() };
    assert_eq!(wins(&client.options), "10.7.9.1 10.7.9.2");
    assert_eq!(client.search, ["pottery.test", "clay.test"]);
    let export = read(
        "lease 10.1.0.50 {\nbinding state active;\n}\nlease 10.1.0.50 {\nbinding state free;\n}
        lease 10.1.0.51 {\nbinding state active;\nclient-hostname \"press\";\n}",
    );
    assert_eq!(
        Vec::from_iter(export.clients.iter().map(|client| client.name.as_deref())),
        [Some("PRESS")]
    );
}

#[test]
fn a_search_list_is_reported() {
    for text in [
        "option domain-search \"a.test\";",
        "dhcp-option=119,a.test",
        "start 10.1.0.9\nopt search a.test",
        r#"{ "Dhcp4": { "option-data": [ { "name": "domain-search", "data": "a.test" } ] } }"#,
    ] {
        assert!(warns(text, "search lists"), "{text}");
    }
}

#[test]
fn too_many_conditions_count_as_unread() {
    let option = |n| format!("dhcp-option=tag:t{n},44,10.9.0.{n}\n");
    let export = read(&(RANGE.to_string() + &String::from_iter((1..100).map(option))));
    assert!(export.warnings.iter().any(|warning| warning.kind == ExportWarningKind::NotUnderstood));
}

#[test]
fn the_keywords_of_a_branch_may_be_capitals() {
    let text = r#"subnet 10.1.0.0 netmask 255.255.255.0 {
        range 10.1.0.10 10.1.0.99;
        if substring(option vendor-class-identifier, 0, 9) = "PXEClient" {
            option netbios-name-servers 10.9.0.1;
        } ELSE IF substring(option vendor-class-identifier, 0, 4) = "MSFT" {
            option netbios-name-servers 10.9.0.2;
        }
    }"#;
    assert_eq!(wins_of_scopes(text), wins_of_scopes(&text.replace("ELSE IF", "else if")));
}

#[test]
fn a_client_may_ask_for_the_longest_lease() {
    let dhcpd = format!("default-lease-time 600; max-lease-time 604800;\n{SUBNET} {{ {POOL} }}");
    let kea = r#"{ "Dhcp4": { "valid-lifetime": 600,
        "subnet4": [{ "subnet": "10.1.0.0/24", "max-valid-lifetime": 604800 }] } }"#;
    for text in [&dhcpd, kea] {
        assert_eq!(read(text).dhcp[0].other_leases, [SimDuration::from_hours(7 * 24)]);
    }
}

#[test]
fn a_reservation_with_its_own_options_does_not_represent_the_pool() {
    let has_placeholder = |options: &str| {
        let host = format!("host press {{ fixed-address 10.1.0.20; {options} }}");
        let text = scenario(&[&format!("{WINS} 10.9.0.1;\n{SUBNET} {{ {POOL} }}\n{host}")]);
        try_load(&text, &[]).unwrap().source.get("host.client-1.dhcp").is_some()
    };
    assert!(has_placeholder("option netbios-node-type 2;"));
    assert!(!has_placeholder(""));
}

#[test]
fn a_reserved_host_is_not_attributed_to_a_class_or_another_host_with_the_same_value() {
    let text = scenario(&[&format!(
        "{WINS} 10.9.0.1;\n{SUBNET} {{ {POOL} }}
        class \"lab\" {{ match if exists user-class; {WINS} 10.9.0.2; }}
        host saw {{ fixed-address 10.1.0.21; {WINS} 10.9.0.2; }}
        group {{ {WINS} 10.9.0.2; host press {{ fixed-address 10.1.0.20; }} }}"
    )]);
    let origin = text.lines().find(|line| line.contains("hosts = [\"press\"")).unwrap();
    assert_contains(origin, &["level = \"parent\""]);
}
