//! Tests `winstorm import`: the contents of the generated scenario, and the results of running it.

use crate::lab;
use std::net::Ipv4Addr;
use winstorm_import_fixtures::scenarios::{
    DHCP, RecordsByName, assert_contains_all, captured, databases, dump, file, office, scenario,
    with_plan,
};
use winstorm_import_fixtures::synthetic::{SyntheticCapture, WINS};

#[test]
fn the_first_screen_has_sites_servers_and_unusual_computers() {
    let text = scenario(&office());
    let screen = Vec::from_iter(text.lines().take(24)).join("\n");
    assert_contains_all(
        &screen,
        &[
            "10.2.0.0/24 3 computers, 3 using DHCP",
            "dc 10.1.0.2 WINS, pulls from wins-1",
            "primary domain controller of CORP",
            "4711: not a valid DNS host name",
        ],
    );
    assert_contains_all(
        &text,
        &[
            "[host.\"pc{01..02,07}\"]",
            "nbt.role = \"pdc\"",
            "\"10.3.0.0/24\" # guessed",
            "# guessed: replace this workload",
        ],
    );
}

#[test]
fn both_servers_end_up_with_exactly_the_imported_records() {
    let exports = office();
    let records = exports[0].records.iter();
    let live: RecordsByName = records
        .map(|record| {
            (record.name.to_string(), (false, record.addresses.iter().copied().collect()))
        })
        .collect();
    assert_eq!(Vec::from_iter(databases(&scenario(&exports)).into_values()), [live.clone(), live]);
}

#[test]
fn each_plan_has_its_own_outcome() {
    let text = scenario(&office());
    let plans = [
        ("unchanged", 0),
        ("switch-off", 4),
        ("without-dc", 1),
        ("option-44-first", 4),
        ("dns-first", 0),
        ("step-by-step", 0),
        ("one-server", 0),
        ("replacement", 0),
    ];
    for (plan, cut_off) in plans {
        let impact = with_plan(&text, plan).impact.expect("an impact");
        assert_eq!(impact.cut_off, cut_off, "{plan}");
        let clients = impact.needs.iter().find(|need| need.who.starts_with("pc"));
        let waits_for_two = clients.is_some_and(|need| need.after.took_ns > Some(9_000_000_000));
        assert_eq!(waits_for_two, plan == "switch-off", "{plan}");
    }
}

#[test]
fn contradictions_name_both_sources() {
    let other = dump("b.txt", "10.9.0.2 FILES 32 10.1.0.8\n10.9.0.2 TILL 0 10.2.0.150");
    let dhcp = file("branch.conf", &DHCP.replace("10.1.0.3", "10.9.0.2"));
    let text = scenario(&[office(), vec![other, dhcp]].concat());
    assert_contains_all(
        &text,
        &[
            "FILES<20>: 10.1.0.9 in a.txt:4 (used), but 10.1.0.8 in b.txt:1",
            "10.2.0.150 is PC01 in a.txt:6, but TILL in b.txt:2",
            "leased by both dhcpd.conf:3 and branch.conf:3; if two subnets use the same addresses",
            "10.1.0.3 in dhcpd.conf:3, but 10.1.0.2, 10.9.0.2 in branch.conf:3",
        ],
    );
    lab::plan(&text);
}

#[test]
fn timers_and_partners_are_imported_and_other_lines_are_listed() {
    let lines = [
        "set namerecord renew=86400 extimeout=5",
        "set pullparam interval=10800",
        "add partner server=10.1.0.3 type=2",
        "frobnicate all",
        "twiddle",
        "add partner server=10.1.0.77 type=1",
    ];
    let script = lines.map(|line| format!("netsh wins server 10.1.0.2 {line}\n")).concat();
    let text = scenario(&[office(), vec![file("s.txt", &script)]].concat());
    assert_contains_all(
        &text,
        &[
            "renewal_interval = \"1d\"",
            "{ host = \"wins-1\", interval = \"3h\" }",
            "s.txt:1: extinction_timeout = \"5s\" is outside the range",
            "Not understood ---- - s.txt: not a netsh command",
            "netsh output: lines 4, 5",
            "10.1.0.77 only pulls records",
        ],
    );
    assert!(databases(&text).values().all(|held| held.contains_key("FILES<20>")));
}

#[test]
fn a_capture_yields_the_lookups_without_the_noise() {
    let mut made = SyntheticCapture::default();
    made.register(20, "CLIENT#00").wins(20, "RARE#20", &[31]);
    for _ in 0..5 {
        made.wait(120_000).wins(20, "FILES#20", &[30]).wins(20, "WPAD#00", &[]);
    }
    let text = scenario(&captured(&made.pcap()));
    assert_contains_all(
        &text,
        &[
            "hosts = [\"client\"] names = [\"FILES#20\"] every = \"2min\"",
            "names = [\"RARE#20\"] every = \"10min\"",
        ],
    );
    assert!(!text.contains("WPAD") && !text.contains("replace this workload"), "{text}");
    assert_eq!(lab::figure(&lab::run(&text), "lookup.success"), 100.0);
}

#[test]
fn a_full_subnet_leaves_room_for_its_router() {
    let records = String::from_iter((1..=254).map(|n| format!("10.1.0.2 PC{n} 32 10.2.0.{n}\n")));
    let text = scenario(&[dump("a.txt", &records)]);
    assert_contains_all(&text, &["\"10.2.0.0/23\"", "address = [\"10.2.0.1..10.2.0.254\"]"]);
}

#[test]
fn a_second_address_in_a_group_is_marked() {
    let mut export = dump("a.txt", "10.1.0.2 DC 32 10.1.0.5\n10.1.0.2 CORP 28 10.1.0.5");
    export.records[0].kind = winstorm_netbios::wins::NameKind::Multihomed;
    export.records.iter_mut().for_each(|record| record.addresses.push(Ipv4Addr::new(10, 2, 0, 5)));
    let text = scenario(&[export]);
    assert_contains_all(&text, &["Records that differ (1)", "in groups): CORP<1C>"]);
    assert_eq!(databases(&text)[&Ipv4Addr::new(10, 1, 0, 2)]["DC<20>"].1.len(), 2);
}

#[test]
fn a_group_whose_members_all_register_with_another_server_is_marked() {
    let records = "10.1.0.2 DC1 0 10.1.0.5\n10.1.0.3 CORP 28 10.1.0.5";
    let text = scenario(&[dump("a.txt", records)]);
    assert_contains_all(&text, &["Records that differ (1)", "another server first): CORP<1C>"]);

    // One member that registers with the owner is enough.
    let mut export = dump("a.txt", &format!("{records}\n10.1.0.3 DC2 0 10.1.0.6"));
    export.records[1].addresses.push(Ipv4Addr::new(10, 1, 0, 6));
    assert!(!scenario(&[export]).contains("Records that differ"));
}

#[test]
fn samba_registers_as_its_own_settings_say_whatever_its_lease_offers() {
    let import = |option: &str, setting: &str| {
        let dhcp = format!(
            "subnet 10.2.0.0 netmask 255.255.255.0 {{ range 10.2.0.9 10.2.0.99; {option} }}"
        );
        let samba = format!("[global]\nnetbios name = NAS\ninterfaces = 10.2.0.50/24\n{setting}\n");
        let mut nas = file("smb.conf", &samba);
        nas.clients[0].names.push(("NAS#20".parse().unwrap(), false));
        scenario(&[dump("a.txt", "10.1.0.2 DC 0 10.1.0.2"), file("dhcpd.conf", &dhcp), nas])
    };
    for (option, setting, registers) in [
        ("option netbios-node-type 1;", "wins server = 10.1.0.2", true),
        ("option netbios-name-servers 10.1.0.2;", "", false),
    ] {
        let text = import(option, setting);
        let held = databases(&text)[&Ipv4Addr::new(10, 1, 0, 2)].contains_key("NAS<20>");
        let is_announced = text.contains("registered in the scenario");
        assert_eq!((held, is_announced), (registers, registers), "{text}");
    }
}

#[test]
fn a_host_that_leases_another_netbios_scope_is_not_made_the_member_of_a_group() {
    let mut export = dump("a.txt", "10.1.0.2 CORP 0 10.2.0.150\n10.1.0.2 OLD 28 10.2.0.150");
    export.records[0].kind = winstorm_netbios::wins::NameKind::Group;
    export.records[1].kind = winstorm_netbios::wins::NameKind::Unique;
    let dhcp = file("dhcpd.conf", &format!("option netbios-scope \"NORTH\";\n{DHCP}"));
    let text = scenario(&[export, dhcp]);
    let held = &databases(&text)[&Ipv4Addr::new(10, 1, 0, 2)];
    assert_eq!(Vec::from_iter(held.keys()), ["CORP<00>", "OLD<1C>"], "{text}");
}

#[test]
fn assuming_that_a_silent_server_is_running_causes_a_warning() {
    let warns = |net: &mut SyntheticCapture| {
        scenario(&captured(&net.pcap())).contains("that never responded is assumed to be running")
    };
    assert!(warns(SyntheticCapture::default().query((10, 137), WINS, "ERP#20")));
    assert!(!warns(SyntheticCapture::default().wins(10, "ERP#20", &[5])));
}
