//! Checks that guesses and configurations do not override captured traffic.

use winstorm_import::facts::Export;
use winstorm_import_fixtures::scenarios::{
    assert_contains_all, captured, cut_off, file, office, scenario,
};
use winstorm_import_fixtures::synthetic::{SyntheticCapture, WINS};
use winstorm_test_support::files::read_file;

#[test]
fn an_unanswered_query_overrides_the_dhcp_node_type() {
    let dhcp = "option netbios-node-type 1;\n\
                subnet 10.0.0.0 netmask 255.255.255.0 { range 10.0.0.9 10.0.0.99; }";
    let mut exports = captured(
        &SyntheticCapture::default()
            .register(20, "JSMITH#03")
            .query((20, 137), WINS, "ERP#20")
            .pcap(),
    );
    exports.insert(0, file("dhcpd.conf", dhcp));
    let text = scenario(&exports);
    assert_contains_all(
        &text,
        &[
            "queries WINS in c.pcap (used), but is configured not to query WINS in dhcpd.conf:2",
            "no response was captured",
        ],
    );
    assert!(cut_off(&text, "switch-off") == 1 && !text.contains("JSMITH"), "{text}");
}

#[test]
fn the_scenario_states_its_assumptions() {
    let near = captured(&SyntheticCapture::default().wins(20, "ERP#20", &[30]).pcap());
    assert_contains_all(&scenario(&near), &["unknown = \"whether devices answer broadcasts\""]);
    let without_wins =
        captured(&SyntheticCapture::default().dns(20, "www.corp.example", &[30]).pcap());
    assert_contains_all(
        &scenario(&[office(), without_wins].concat()),
        &["lookups are guessed; import a capture"],
    );
}

/// Returns the exports of the documentation's example factory, except the files named in `but`.
fn factory(but: &str) -> Vec<Export> {
    let names = ["dhcp.txt", "ipconfig.txt", "records.txt", "wins.txt", "zone.txt"];
    names
        .into_iter()
        .filter(|name| !but.contains(name))
        .map(|name| file(name, &of_factory(name)))
        .collect()
}

fn of_factory(name: &str) -> String {
    read_file(format!("docs/guide/retire/{name}"))
}

#[test]
fn hosts_missing_from_a_capture_are_not_reported_as_unaffected() {
    let one = captured(&SyntheticCapture::default().wins(20, "ERP#20", &[30]).pcap());
    let text = scenario(&[factory(""), one].concat());
    assert_contains_all(&text, &["lookups are guessed for 21 computers not seen in any capture"]);
    assert!(cut_off(&text, "switch-off") >= 21, "{text}");
}

#[test]
fn unevaluated_names_are_listed() {
    let statics = (1..=9).map(|n| {
        format!("10.20.1.2,\"SCADA{n:<10}\",32,17,0,0,0,{n},1,2147483647,1,10.20.1.{}\n", 40 + n)
    });
    let records = of_factory("records.txt") + &String::from_iter(statics);
    let text = scenario(&[factory("records.txt"), vec![file("r.txt", &records)]].concat());
    assert_contains_all(&text, &["that no simulated client looks up: SCADA"]);
}

#[test]
fn a_second_domain_removes_no_host_from_the_first() {
    let lab = "10.20.1.2,\"LAB            \",28,17,2,0,0,7,0,1800028756,1,10.20.1.77\n";
    let records = file("r.txt", &(of_factory("records.txt") + lab));
    let text = scenario(&[factory("records.txt"), vec![records]].concat());
    assert_eq!(cut_off(&text, "dns-first"), cut_off(&scenario(&factory("")), "dns-first"));
}

#[test]
fn a_host_seen_not_to_use_dns_is_not_helped_by_it() {
    let with = |export| cut_off(&scenario(&[vec![export], factory("")].concat()), "dns-first");
    let nas = "[global]\nnetbios name = nas\ninterfaces = 10.20.3.9/24\nwins server = 10.20.1.2\n\
               name resolve order = wins host bcast";
    assert_eq!(with(file("smb.conf", &nas.replace(" host", ""))), with(file("smb.conf", nas)) + 1);
    let press = of_factory("ipconfig.txt").replace("Windows NT", "Windows");
    let client = press.replace("press-1", "old-client").replace("3.21", "3.9");
    let without =
        String::from_iter(client.split_inclusive('\n').filter(|line| !line.contains("DNS")));
    assert_eq!(with(file("i.txt", &without)), with(file("i.txt", &client)) + 1);
}

#[test]
fn contradictory_settings_and_zones_are_reported() {
    let press = of_factory("ipconfig.txt").replace("Hybrid", "Peer-Peer").replace("1.5", "1.6");
    let zone = of_factory("zone.txt").replace("( 10.20.1.2 )", "( 10.20.3.2 )");
    let stale = file("stale.txt", &of_factory("zone.txt").replace("1.10", "1.88"));
    let others = vec![stale, file("i.txt", &press), file("z.txt", &zone)];
    assert_contains_all(
        &scenario(&[factory("zone.txt"), others].concat()),
        &[
            "node type of 10.20.3.21: H in ipconfig.txt:2 (used), but P in i.txt:2",
            "DNS servers of 10.20.3.21: 10.20.1.5 in ipconfig.txt:2 (used), but 10.20.1.6 in \
             i.txt:2",
            "WINS record of factory.example: 10.20.1.2 in stale.txt:5 (used), but 10.20.3.2 in \
             z.txt:5",
            "FILES is 10.20.1.10 in NetBIOS (records.txt:8), but 10.20.1.88 in DNS (stale.txt:9)",
        ],
    );
    let twice = scenario(&[factory(""), vec![file("again.txt", &of_factory("dhcp.txt"))]].concat());
    assert!(!twice.contains("Contradictions"), "{twice}");
}

#[test]
fn without_a_database_hosts_come_from_a_zone() {
    let text = scenario(&factory("records.txt"));
    assert_contains_all(&text, &["[host.wins-a.wins]", "-{1..12}\"]"]);
}

#[test]
fn a_samba_host_with_a_lease_keeps_its_own_wins_servers() {
    let dhcp = "option netbios-name-servers 10.0.0.2;\n\
                subnet 10.0.0.0 netmask 255.255.255.0 { range 10.0.0.9 10.0.0.99; }";
    let samba =
        "[global]\nnetbios name = vault\ninterfaces = 10.0.0.20/24\nwins server = 10.0.0.2\n";
    let text = scenario(&[file("dhcpd.conf", dhcp), file("smb.conf", samba)]);
    let (_, host) = text.split_once("[host.vault]").expect("the Samba host");
    assert_contains_all(host.split("\n[").next().unwrap(), &["dhcp = true", "nbt.servers"]);
}
