//! Tests every `import` format on the synthetic files in `tests/exports`: what is read, what causes
//! warnings, and that no encoding, truncation or unknown line changes the result silently.

use std::net::Ipv4Addr;
use std::process::Command;
use winstorm_base::SimDuration;
use winstorm_import::facts::ExportWarningKind::{Guessed, LeftOut, NotUnderstood, Notice, Warning};
use winstorm_import::facts::SettingValue::{Flag, Number, Time};
use winstorm_import::facts::{Export, ExportWarningKind, MachineRef, OptionFacts};
use winstorm_import::formats::{FormatError, read};
use winstorm_import_fixtures::formats::{read_text, sample, samples, tdb, text_of};
use winstorm_test_support::files::temp_dir;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{CodePage, NetbiosName};

fn ip(third: u8, fourth: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 7, third, fourth)
}

fn secs(count: u64) -> SimDuration {
    SimDuration::from_secs(count)
}

fn warning_lines(export: &Export, kind: ExportWarningKind) -> Vec<u32> {
    export.warnings.iter().filter(|warning| warning.kind == kind).map(|r| r.at.line).collect()
}

fn records(export: &Export) -> Vec<String> {
    let all = export.records.iter().map(|r| {
        let name = r.name.to_string_in(CodePage::DEFAULT);
        let origin = if r.is_static { " static" } else { "" };
        let version = r.version.map_or(String::new(), |version| format!(" v{version}"));
        format!("{name} {:?} {:?}{origin} {:?}{version}", r.kind, r.state, r.addresses)
    });
    all.collect()
}

#[test]
fn winsdmp_in_both_radixes() {
    let export = sample("winsdmp.txt");
    let wanted = [
        "KILN4<20> Unique Active [10.7.3.44] v4294967313",
        "MÜHLE<00> Unique Released [10.7.3.45] v18",
        "\"Odd, \\x22quirk\"<20> Multihomed Active static [10.7.3.46, 10.7.4.46] v19",
        "POTTERY<1C> InternetGroup Active [10.7.9.5, 10.7.9.6] v20",
        "POTTERY<1E> Group Tombstone [] v21",
    ];
    assert_eq!(records(&export), wanted);
    assert_eq!(export.records[0].owner, Some(ip(9, 1)));
    let hexadecimal = read_text("10.7.9.1,\"A\",20,17,0,0,0,10,0,1,1,10.7.3.4,\n");
    assert_eq!(records(&hexadecimal), ["A<20> Unique Active [10.7.3.4] v16"]);
    let short = read_text("10.7.9.1,\"A\",32,17,3,0,0,10,0,1,2,10.7.3.4\n");
    assert_eq!(warning_lines(&short, NotUnderstood), [1]);
    let padded = [b"10.7.9.1,\"AGENT", &[0xBE; 10][..], b"\",190,17,0,0,0,1,0,1,1,10.7.3.4\n"];
    assert_eq!(
        read("file", &padded.concat(), CodePage::DEFAULT).unwrap().records[0].name.as_bytes()[5..],
        [0xBE; 11]
    );
}

#[test]
fn netsh_wins_with_tags_positions_and_contexts() {
    let export = sample("netsh-wins.txt");
    let [server] = &export.servers[..] else { panic!("{:?}", export.servers) };
    assert_eq!(server.name.as_deref(), Some("QUAY1"));
    for (key, value) in [
        ("renewal_interval", Time(secs(518_400))),
        ("extinction_interval", Time(secs(345_600))),
        ("pull_interval", Time(secs(1800))),
        ("consistency_check", Time(secs(86_400))),
        ("migrate_on", Flag(true)),
        ("version_start", Number(0x3f2)),
    ] {
        assert_eq!(server.settings[key].1, value, "{key}");
    }
    assert_eq!(server.settings["migrate_on"].0.to_string(), "file:5");
    let ways: Vec<_> =
        server.partners.iter().map(|p| (p.pull.is_some(), p.push.is_some())).collect();
    assert_eq!(ways, [(true, true), (true, false), (false, true)]);
    let pull = server.partners[0].pull.as_ref().unwrap();
    assert_eq!((pull["interval"], pull["on_start"]), (Time(secs(900)), Flag(false)));
    assert_eq!(server.persona_non_grata, [ip(9, 8), ip(9, 9)]);
    let wanted =
        ["GLAZE<20> Unique Active static [10.7.3.50]", "SLIP<00> Unique Active [10.7.3.51]"];
    assert_eq!(records(&export), wanted);
    assert_eq!(warning_lines(&export, Guessed), [13]);
    assert_eq!(warning_lines(&export, LeftOut), [15]);
    let none = read_text("There are no more endpoints available from the endpoint mapper.\n");
    assert!(none.warnings[0].why.starts_with("the WINS service was not running"));
}

#[test]
fn netsh_shows_by_shape() {
    let export = sample("netsh-show.txt");
    let wanted = [
        "KILN4<20> Unique Active [10.7.3.44] v499",
        "MÜHLE<00> Unique Released static [10.7.3.45] v18",
        "\"SET A-D\"<20> Unique Tombstone static [10.7.3.47] v13",
        "POTTERY<1C> InternetGroup Active [10.7.9.5, 10.7.9.6] v10",
    ];
    assert_eq!(records(&export), wanted);
    assert_eq!(export.records[0].node_type, Some(NodeType::P));
    assert_eq!(export.database_of, Some(MachineRef::Name("QUAY1".into())));
    let addresses: Vec<_> = export.servers.iter().flat_map(|server| server.address).collect();
    assert_eq!(addresses, [ip(9, 1), ip(9, 3), ip(9, 2)]);
    assert_eq!(export.servers[0].partners[0].partner, MachineRef::Address(ip(9, 2)));
}

#[test]
fn console_lists_with_any_separator() {
    for separator in [",", "\t", ";", "\",\""] {
        let quote = if separator.len() > 1 { "\"" } else { "" };
        let row = |row: &str| format!("{quote}{}{quote}\n", row.replace(',', separator));
        let export = read_text(&text_of("console.csv").lines().map(row).collect::<String>());
        let wanted = [
            "MÜHLE<20> Multihomed Active static [10.7.3.45, 10.7.4.45] v163",
            "KILN4<00> Unique Released [10.7.3.44] v16",
            "POTTERY<00> Group Active [10.7.3.44] v17",
            "POTTERY<1C> InternetGroup Active [10.7.9.5] v18",
        ];
        assert_eq!(records(&export)[..4], wanted);
        assert_eq!(export.records[4].name, NetbiosName::MSBROWSE);
        assert_eq!(warning_lines(&export, Guessed), [6]);
        assert_eq!(warning_lines(&export, Warning), [0]);
    }
}

#[test]
fn wins_dat_as_nmbd_reads_it() {
    let export = sample("wins.dat");
    let wanted = [
        "QUAY1<20> Unique Active [10.7.9.1]",
        "POTTERY<00> Group Active []",
        "POTTERY<1C> InternetGroup Active [10.7.9.5, 10.7.9.6]",
        "\"C#\\x22QUIRK\"<20> Unique Active [10.7.3.48]",
        "MÜHLE<00> Multihomed Active static [10.7.3.45, 10.7.4.45]",
    ];
    assert_eq!(records(&export), wanted);
    assert_eq!(export.records[3].node_type, Some(NodeType::B));
    assert_eq!(export.database_of, Some(MachineRef::Address(ip(9, 1))));
    assert_eq!(warning_lines(&export, Notice), [0, 7, 8]);
}

#[test]
fn ldif_of_records_and_partners() {
    let export = sample("wins.ldif");
    let wanted = [
        "MÜHLE<20> Multihomed Active [10.7.3.45, 10.7.4.45] v3",
        "\"tiny till\"<00> Unique Active static [10.7.3.49]",
    ];
    assert_eq!(records(&export), wanted);
    assert_eq!(export.records[1].scope.text(), "yonder.wing");
    let (server, partner) = (&export.servers[0], &export.servers[0].partners[0]);
    assert_eq!((server.address, &partner.push), (Some(ip(9, 1)), &None));
    assert_eq!(partner.pull.as_ref().unwrap()["interval"], Time(secs(600)));
}

#[test]
#[ignore = "needs Samba's ldb-tools"]
fn a_database_that_samba_wrote_is_its_ldif_without_what_was_deleted() {
    let folder = temp_dir();
    let gone = "\ndn: name=GONE,type=0x20\nobjectClass: winsRecord\naddress: 10.7.3.9\n";
    std::fs::write(folder.path().join("in"), text_of("wins.ldif") + gone).unwrap();
    for (tool, argument) in [("ldbadd", "in"), ("ldbdel", "name=GONE,type=0x20")] {
        let output = Command::new(tool).args(["-H", "ldb", argument]).current_dir(&folder).output();
        assert!(output.as_ref().is_ok_and(|output| output.status.success()), "{tool}: {output:?}");
    }
    let bytes = std::fs::read(folder.path().join("ldb")).unwrap();
    let export = read("file", &bytes, CodePage::DEFAULT).unwrap();
    assert_eq!(records(&export), records(&sample("wins.ldif")));
    assert_eq!((export.servers[0].partners.len(), export.warnings), (1, vec![]));
    assert_eq!(
        warning_lines(&read("file", &bytes[..41_000], CodePage::DEFAULT).unwrap(), Warning),
        [0]
    );
}

#[test]
fn wins_tdb_reports_released_names_and_a_cyclic_chain_terminates() {
    let key = [b"KILN4", &[0; 59][..], b"\x20"].concat();
    let numbers = [1_800_000_000, 0, 1, 0, 0, 0x64, 1].map(u32::to_le_bytes);
    let value = [&[0x64, 0, 1], numbers.as_flattened(), &[10, 7, 3, 44]].concat();
    for (next, warnings) in [(0, 0), (176, 1)] {
        let export = read("file", &tdb(next, &key, &value), CodePage::DEFAULT).unwrap();
        assert_eq!(records(&export), ["KILN4<20> Unique Released [10.7.3.44]"]);
        assert_eq!(export.warnings.len(), warnings);
    }
}

#[test]
fn four_dhcp_formats_give_the_same_facts() {
    for name in ["netsh-dhcp.txt", "dhcp.xml", "dhcpd.conf", "dnsmasq.conf"] {
        let export = sample(name);
        let (server, scopes) = (&export.dhcp[0], &export.dhcp[0].scopes);
        let subnets: Vec<_> = scopes.iter().map(|scope| scope.subnet.to_string()).collect();
        assert_eq!(subnets, ["10.7.3.0/24", "10.7.4.0/23"], "{name}");
        assert_eq!(scopes[0].name.as_deref(), Some("Töpferhütte"), "{name}");
        assert_eq!(scopes[0].ranges, [(ip(3, 100), ip(3, 200))], "{name}");
        let wanted = OptionFacts {
            wins: Some(vec![ip(9, 1), ip(9, 2)]),
            node_type: Some(NodeType::H),
            domain: Some("pottery.test".into()),
            lease: Some(secs(90_000)),
            ..Default::default()
        };
        let options = scopes[0].options.or(&server.options);
        assert_eq!(OptionFacts { alternatives: Vec::new(), ..options }, wanted, "{name}");
        assert_eq!(scopes[1].options.netbios, Some(false), "{name}");
        assert_eq!(scopes[1].options.wins, Some(vec![ip(9, 2)]), "{name}");
        let reserved = &server.reservations[0];
        assert_eq!((reserved.address, reserved.name.as_deref()), (ip(3, 110), Some("WHEEL7")));
        assert_eq!(reserved.options.node_type, Some(NodeType::P), "{name}");
        let of_class =
            export.warnings.iter().filter(|warning| warning.why.contains("which clients get"));
        assert_eq!(of_class.count(), 1, "{name}");
        if !name.ends_with(".conf") {
            assert_eq!(scopes[0].excluded, [(ip(3, 120), ip(3, 129))], "{name}");
            assert!(scopes[0].active && !scopes[1].active, "{name}");
        }
    }
}

#[test]
fn ranges_of_dnsmasq_share_a_scope_unless_they_overlap() {
    for (first, scopes) in [(30, 1), (15, 2)] {
        let text =
            format!("dhcp-range=a,10.7.3.10,10.7.3.20\ndhcp-range=b,10.7.3.{first},10.7.3.40");
        assert_eq!(read_text(&text).dhcp[0].scopes.len(), scopes);
    }
}

#[test]
fn only_a_server_is_warned_of_its_dns_proxy() {
    for (support, warned) in [("yes", vec![1]), ("no", vec![])] {
        let export = read_text(&format!("dns proxy = yes\nwins support = {support}"));
        assert_eq!(warning_lines(&export, Warning), warned);
    }
}

#[test]
fn options_as_netsh_shows_them() {
    let export = sample("netsh-options.txt");
    let options = &export.dhcp[0].scopes[0].options;
    assert_eq!((&options.wins, options.netbios), (&Some(vec![ip(9, 1), ip(9, 2)]), Some(false)));
}

#[test]
fn lmhosts_of_windows_and_of_samba() {
    let names = |export: &Export| -> Vec<String> {
        export.lmhosts.iter().map(|(_, line)| format!("{} {}", line.name, line.exact)).collect()
    };
    let export = sample("lmhosts");
    let wanted = ["ELDER<20> false", "POTTERY<1B> true", "TINY<20> false", "KILN4<20> false"];
    assert_eq!(names(&export)[..4], wanted);
    assert!(export.lmhosts[0].1.keywords.domain.is_some() && export.lmhosts[2].1.keywords.preload);
    assert_eq!(warning_lines(&export, Warning), [5, 6, 8]);
    assert_eq!(warning_lines(&export, Notice), [3]);
    assert_eq!(warning_lines(&export, Guessed), [4]);
    assert_eq!(names(&read_text("# no #PRE here\n10.7.3.44 KILN4#03")), ["KILN4<03> true"]);
    assert_eq!(
        warning_lines(&read_text("10.7.9.5 ''POTTERY        \\0x1b'' #PRE"), NotUnderstood),
        [1]
    );
    let example = read(r"C:\etc\LMHOSTS.SAM", b"10.7.3.4 A", CodePage::DEFAULT).unwrap();
    assert!(example.lmhosts.is_empty() && example.warnings[0].why.contains("sample file"));
}

#[test]
fn zones_and_their_wins_records() {
    let export = sample("zone.dns");
    let zone = &export.zones[0];
    assert_eq!((&*zone.name, zone.dynamic_update), ("pottery.test", true));
    assert_eq!(zone.servers, ["elder.pottery.test"]);
    let hosts: Vec<_> =
        zone.addresses.iter().map(|(at, name, ip)| (at.line, &**name, *ip)).collect();
    assert_eq!(hosts, [(9, "elder", ip(9, 5)), (10, "a", ip(3, 60)), (11, "a", ip(4, 60))]);
    assert_eq!((&*zone.aliases[0].1, &*zone.aliases[0].2), ("ledger", "elder.pottery.test"));
    assert_eq!(warning_lines(&export, Notice), [6]);
    let older =
        read("db.a.test", b"@ IN WINS LOCAL 2 900 10.7.9.1 10.7.9.2", CodePage::DEFAULT).unwrap();
    assert_eq!((&*older.zones[0].name, warning_lines(&older, Guessed)), ("a.test", vec![1]));
    let bytes = "00000000 00000002 00000384 00000002 0A0709010A070902";
    let transfer = read_text(&format!(
        "a.test. 9 IN SOA b.a.test. c 1\na.test. 0 IN TYPE65281 \\# 24 {bytes}"
    ));
    for export in [&export, &older, &transfer] {
        let wins = export.zones[0].wins.as_ref().unwrap();
        assert_eq!((wins.timeout, wins.cache), (Some(secs(2)), Some(secs(900))));
        assert_eq!(wins.servers, [ip(9, 1), ip(9, 2)]);
    }
    let reverse =
        read_text("$ORIGIN 7.10.in-addr.arpa.\n@ 0 WINSR L2 C900 (a.test. )\n4.3 PTR b.a.test.");
    assert_eq!((reverse.zones.len(), warning_lines(&reverse, Warning)), (0, vec![2]));
}

#[test]
fn hosts_report_their_own_settings() {
    let [english, german] = &sample("ipconfig.txt").clients[..] else { panic!("two computers") };
    assert_eq!((english.name.as_deref(), english.by_dhcp), (Some("KILN4"), Some(false)));
    assert_eq!(english.addresses[0].1.unwrap().to_string(), "10.7.3.0/24");
    assert_eq!(english.search, ["pottery.test", "yonder.test"]);
    assert_eq!(english.options.wins, Some(vec![ip(9, 1), ip(9, 2)]));
    assert_eq!(
        (&english.options.dns, english.options.netbios),
        (&Some(vec![ip(9, 5)]), Some(true))
    );
    assert_eq!((german.by_dhcp, german.options.netbios), (Some(true), Some(false)));
    assert_eq!(
        (german.options.node_type, &german.options.wins),
        (Some(NodeType::M), &Some(vec![]))
    );

    let samba = &sample("smb.conf").clients[0];
    assert_eq!(
        (samba.name.as_deref(), samba.workgroup.as_deref()),
        (Some("VAULT"), Some("POTTERY"))
    );
    assert_eq!((samba.addresses.len(), samba.options.node_type), (1, None));
    assert_eq!(samba.options.wins, Some(vec![ip(9, 1), ip(9, 2)]));
    let server = &read_text("[global]\nwins support = Yes\nmax wins ttl = 86400").servers[0];
    assert_eq!(server.settings["ttl_max"].1, Time(secs(86_400)));

    let [listed] = &sample("browse.dat").clients[..] else { panic!("one computer") };
    assert_eq!(
        (listed.server_type, listed.workgroup.as_deref()),
        (Some(0x4001_1003), Some("POTTERY"))
    );
}

#[test]
fn every_encoding_gives_the_same_facts() {
    for (name, text) in samples() {
        let (wanted, text) = (read_text(&text), text.replace('\n', "\r\n"));
        let marked = format!("\u{FEFF}{text}");
        let mut all: Vec<Vec<u8>> = vec![
            marked.clone().into(),
            text.chars().map(|letter| CodePage::DEFAULT.encode(letter).unwrap()).collect(),
            text.chars().map(|letter| letter as u8).collect(),
        ];
        for text in [text, marked] {
            all.push(text.encode_utf16().flat_map(u16::to_le_bytes).collect());
            all.push(text.encode_utf16().flat_map(u16::to_be_bytes).collect());
        }
        for (encoding, bytes) in all.iter().enumerate() {
            let mut export = read("file", bytes, CodePage::DEFAULT).unwrap();
            export.warnings.retain(|warning| !warning.why.contains("not Unicode"));
            assert_eq!(export, wanted, "{name} in encoding {encoding}");
        }
    }
}

#[test]
fn an_unknown_line_is_reported_at_any_position() {
    for (name, text) in samples() {
        let whole = read_text(&text);
        assert_eq!(warning_lines(&whole, NotUnderstood), [0; 0], "{name}");
        // Skip positions within an entry, where the line would corrupt that entry, and between
        // tags, where text is valid XML.
        let lines: Vec<&str> = text.lines().collect();
        for at in (0..lines.len()).filter(|&at| !lines[at].starts_with([' ', '<'])) {
            let text = [&lines[..at], &["what \x1b[2J is this"], &lines[at..], &[""]].concat();
            let export = read_text(&text.join("\n"));
            assert!(
                warning_lines(&export, NotUnderstood).contains(&(at as u32 + 1)),
                "{name}:{at}"
            );
            assert!(export.warnings.iter().all(|warning| !warning.text.contains('\x1b')));
            assert_eq!(export.format, whole.format);
        }
    }
}

#[test]
fn a_truncated_file_is_read_in_part_with_a_warning() {
    for (name, end) in [
        ("winsdmp.txt", "10.7.3.4"),
        ("netsh-dhcp.txt", "10.7.3.20"),
        ("dhcp.xml", "<Reserv"),
        ("dhcpd.conf", "default-lease"),
        ("zone.dns", "10.7.9.1"),
    ] {
        let text = text_of(name);
        let export = read_text(&text[..text.find(end).unwrap() + end.len()]);
        assert!(export.warnings.iter().any(|warning| warning.why.contains("truncated")), "{name}");
        let scopes = export.dhcp.iter().flat_map(|server| &server.scopes).count();
        assert_eq!(export.records.len() + scopes + export.zones.len(), 1, "{name}");
    }
}

#[test]
fn nesting_has_a_bound() {
    for (first, more) in [("<DHCPServer>", "<a b='/>'>"), ("option a 1;", "group {")] {
        let export = read_text(&(first.to_string() + &more.repeat(40)));
        assert!(export.warnings.iter().any(|warning| warning.why.contains("nested")), "{first}");
    }
}

#[test]
fn errors_for_unreadable_files_give_advice() {
    for (bytes, why, advice) in [
        (&b"\0\0\0\0\xEF\xCD\xAB\x89"[..], FormatError::Database, "winsdmp ADDRESS"),
        (b"PK\x03\x04", FormatError::Packed, "extract it"),
        (&tdb(0, b"a", b"b"), FormatError::OtherTdb, "ldbsearch"),
        (b"# nothing\r\n", FormatError::Empty, "only comments"),
        (b"Dear all,\nWINS goes on Monday.\n", FormatError::Unknown, "docs/reference/formats.md"),
    ] {
        assert_eq!(read("file", bytes, CodePage::DEFAULT), Err(why));
        assert!(why.to_string().contains(advice));
    }
}
