//! Tests the import of routers and VPN servers, of unknown files and of files with secrets.

use winstorm_base::keyword_of;
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_import::ImportedScenario;
use winstorm_import::facts::Export;
use winstorm_import::facts::ExportWarningKind::{NotUnderstood, Warning};
use winstorm_import::formats::{FormatError, read, read_or_describe};
use winstorm_import_fixtures::formats::samples;
use winstorm_import_fixtures::routers::{DHCPD, JUNIPER, SECRET, parse, sample, warned_lines};
use winstorm_test_support::assert_contains;
use winstorm_wire::CodePage;

const ROUTERS: [&str; 7] = [
    "cisco-ios.txt",
    "cisco-asa.txt",
    "fortigate.conf",
    "mikrotik.rsc",
    "openwrt.txt",
    "openvpn.conf",
    "pfsense.xml",
];

fn scenario(texts: &[&str]) -> String {
    let exports = Vec::from_iter(texts.iter().map(|text| parse(text)));
    ImportedScenario::from_exports(&exports, &[], CodePage::DEFAULT).toml
}

/// Describes each pool by its kind, its first range and its WINS servers, without the `10.7.`.
fn pools(text: &str) -> Vec<String> {
    let export = parse(text);
    let described = export.dhcp[0].scopes.iter().filter(|scope| scope.active).map(|scope| {
        let (wins, (first, last)) =
            (scope.options.wins.clone().unwrap_or_default(), scope.ranges[0]);
        format!("{:?} {first}-{last} {wins:?}", scope.kind).replace("10.7.", "")
    });
    described.collect()
}

#[test]
fn each_router_gives_its_pools_and_its_software() {
    let (lan, vpn) = ("Lan 3.100-3.200 [9.1, 9.2]", "Isolated 20.10-20.50 [9.1]");
    let ios = [
        "Lan 3.1-3.254 [9.1, 9.2]",
        "Lan 4.1-5.254 [9.2]",
        "Isolated 3.1-3.254 []",
        vpn,
        "Unplaced 198.19.0.1-198.19.255.254 [9.2]",
    ];
    let wanted: [(&str, &[&str]); 7] = [
        ("cisco-ios", &ios),
        (
            "cisco-asa",
            &[lan, "Unplaced 198.19.0.1-198.19.255.254 [9.1]", "Isolated 3.210-3.240 [9.1]"],
        ),
        ("fortigate", &[lan, vpn, "Isolated 21.10-21.50 [9.2]"]),
        ("mikrotik", &[lan, vpn]),
        ("openwrt", &[lan]),
        ("openvpn", &["Isolated 20.1-20.254 [9.1, 9.2]"]),
        ("pfsense", &[lan, "Isolated 20.1-20.254 [9.1]", "Isolated 21.1-21.254 [9.2]"]),
    ];
    for (name, (software, wanted)) in ROUTERS.into_iter().zip(wanted) {
        assert_eq!(pools(&sample(name)), wanted, "{name}");
        assert_eq!(parse(&sample(name)).dhcp[0].software.map(keyword_of), Some(software));
    }
    let opnsense = parse(&sample("pfsense.xml").replace("pfsense>", "opnsense>"));
    assert_eq!(
        (opnsense.dhcp[0].software, opnsense.dhcp[0].scopes.len()),
        (Some(DhcpSoftware::Opnsense), 3)
    );
}

#[test]
fn reservations_and_static_dns_entries_are_read() {
    for name in ["cisco-ios.txt", "mikrotik.rsc", "pfsense.xml"] {
        let host = &parse(&sample(name)).dhcp[0].reservations[0];
        assert_eq!(
            format!("{} {:?}", host.address, host.options.wins),
            "10.7.3.110 Some([10.7.9.2])"
        );
    }
    for name in ["mikrotik.rsc", "openwrt.txt", "pfsense.xml"] {
        assert_contains(&scenario(&[&sample(name)]), &["records.ledger = \"10.7.9.5\""]);
    }
    // The router's entries do not help clients that use another DNS server.
    let other = sample("mikrotik.rsc").replace("gateway=", "dns-server=10.7.9.6 gateway=");
    assert_eq!(parse(&other).zones, []);
}

#[test]
fn ios_has_exclusions_interfaces_helper_addresses_and_dial_in() {
    let text = sample("cisco-ios.txt");
    let wanted = ["10.7.3.100", "\"10.7.9.0/24\"", "ip helper-address 10.7.9.1", "VRFs"];
    assert_contains(&scenario(&[&text]).replace("\n#   ", " "), &wanted);
    assert_eq!(warned_lines(&parse(&text), Warning), [31, 42]);
    let unforwarded = format!("{text}no ip forward-protocol udp netbios-ns\n");
    assert_eq!(warned_lines(&parse(&unforwarded), Warning), [31]);
    let dial_in = "async-bootp nbns-server 10.7.9.1\nip local pool modems 10.7.22.1 10.7.22.8\n\
                   interface Group-Async1\n peer default ip address pool modems\n";
    assert_eq!(pools(dial_in), ["Isolated 22.1-22.8 [9.1]"]);
}

#[test]
fn other_spellings_give_the_same_pools() {
    let ios = sample("cisco-ios.txt");
    let paged = ios.replace(" option 44 hex", " --More-- \x08\x08\x08 \x08option 44 hex");
    for text in [ios.replace("\n ", "\n"), ios.replace('\n', "\n    "), paged] {
        assert_eq!(pools(&text), pools(&ios));
    }
    let terse = "/ip pool add name=a ranges=10.7.3.100-10.7.3.200\n\
                 /ip/dhcp-server/add address-pool=a name=b\n\
                 /ip/dhcp-server/network\nadd address=10.7.3.0/24 wins-server=10.7.9.1\n";
    assert_eq!(pools(terse), ["Lan 3.100-3.200 [9.1]"]);
    let shown = "dhcp.lan=dhcp\ndhcp.lan.interface='lan'\ndhcp.lan.dhcp_option='6,10.7.9.5' \
                 '44,0.0.0.0'\nnetwork.lan=interface\nnetwork.lan.ipaddr='10.7.3.1/24'\n";
    assert_eq!(pools(shown), ["Lan 3.100-3.249 [3.1]"]);
}

#[test]
fn the_two_files_of_openwrt_are_joined() {
    let text = sample("openwrt.txt");
    let (dhcp, network) = text.split_at(text.find("config interface").unwrap());
    for files in [[dhcp, network], [network, dhcp]] {
        assert_contains(
            &scenario(&files),
            &["lan = \"10.7.3.0/24\"", "10.7.3.100", "subnet = \"lan\""],
        );
    }
    assert_contains(&scenario(&[dhcp]), &["no source gives the subnet"]);
}

#[test]
fn a_vpn_pool_is_always_a_subnet_of_its_own() {
    let server = |subnet: &str| format!("dev tun\n{subnet}\npush \"dhcp-option WINS 10.7.9.1\"\n");
    let within_lan = server("server 10.7.3.0 255.255.255.0");
    assert_contains(&scenario(&[&within_lan]), &["vpn = \"10.7.3.0/24\""]);
    let beside_wins = server("ifconfig-pool 10.7.9.200 10.7.9.220");
    for files in [&[&*within_lan, DHCPD][..], &[&server("")], &[&beside_wins]] {
        assert_contains(&scenario(files), &["vpn = \"100.64.0.0/24\"", "subnet = \"vpn\""]);
    }
}

#[test]
fn unsupported_wins_settings_and_truncation_are_not_understood() {
    let asa = sample("cisco-asa.txt") + "username elder attributes\n wins-server value 10.7.9.3\n";
    assert_eq!(warned_lines(&parse(&asa), NotUnderstood), [31]);
    for name in ["cisco-ios.txt", "cisco-asa.txt", "fortigate.conf", "pfsense.xml"] {
        let text = sample(name);
        let export = parse(&text[..text.len() * 2 / 3]);
        assert!(export.warnings.iter().any(|warning| warning.why.contains("truncated")), "{name}");
        assert!(export.dhcp[0].scopes.iter().any(|scope| scope.options.wins.is_some()), "{name}");
    }
}

#[test]
fn irrelevant_lines_are_counted_and_do_not_hide_the_format() {
    let banner = "banner motd ^C\n".to_string() + &"*** No entry ***\n".repeat(40) + "^C\n";
    let filler = banner + &"access-list 7 permit 10.7.3.9\n".repeat(5_000);
    for name in ["cisco-ios.txt", "cisco-asa.txt", "mikrotik.rsc", "fortigate.conf"] {
        assert_eq!(pools(&(filler.clone() + &sample(name))), pools(&sample(name)), "{name}");
    }
    let settings = String::from_iter((0..470).map(|n| format!("setting {n} = no\n")));
    let text = scenario(&[&format!("[global]\nwins server = 10.7.9.1\n{settings}")]);
    assert_contains(&text, &["not relevant to name resolution: 470 lines"]);
}

#[test]
fn foreign_files_are_not_taken_for_known_formats() {
    let log = "Mar 2 09:15:00 gw sshd[7]: session opened\n".repeat(9) + "10.7.3.9 refused\n";
    for text in [
        JUNIPER,
        &log,
        "sysname gw\nip pool hall\n gateway-list 10.7.3.1\n netbios-name-server 10.7.9.1\n\
         interface Vlanif7\n ip address 10.7.3.1 255.255.255.0\nreturn\n",
        "[global]\nindex-url = https://example.org/\ntimeout = 60\n",
        "Destination Netmask Gateway\n10.7.3.0 255.255.255.0 10.7.3.9\n",
        "#!/bin/sh\nworkgroup=POTTERY\n",
        "import os\nworkgroup = os.name\ndef main():\n    return 0\n",
        "# Notes\n```\nip dhcp pool hall\n network 10.7.3.0 /24\n```\n",
        "hosts:\n  - name: a\n    note: |\n      10.7.3.9 is old\n  - name: b\n    port: 7\n",
        "{\n\"name\": \"a\",\n\"text\": \"list[20h] of\",\n\"b\": 1,\n\"c\": 2\n}\n",
    ] {
        let format = read("file", text.as_bytes(), CodePage::DEFAULT).map(|export| export.format);
        assert_eq!(format, Err(FormatError::Unknown), "{text}");
    }
}

#[test]
fn an_unknown_file_gives_line_numbers_and_addresses() {
    let text = "twins 10.7.0.1\nWINSPrimary is 10.7.9.1.\noption 44 10.7.9.2\nnbns\nport 44\n\
                netbios-name-server 10.7.9.3, 10.7.9.4\n";
    let export = read_or_describe("file", text.as_bytes(), CodePage::DEFAULT);
    let listed =
        Vec::from_iter(export.warnings.iter().map(|warning| (warning.at.line, &*warning.text)));
    let wanted = [(0, ""), (2, "10.7.9.1"), (3, "10.7.9.2"), (4, ""), (6, "10.7.9.3, 10.7.9.4")];
    assert_eq!((export.format, &listed[..]), (Export::UNKNOWN, &wanted[..]));
    assert!(export.warnings.iter().all(|warning| warning.kind == NotUnderstood));
}

#[test]
fn a_gzipped_export_is_read() {
    // "10.7.3.9 KILN4\n" in one stored block, followed by its checksum and length.
    let bytes =
        b"\x1F\x8B\x08\0\0\0\0\0\0\x03\x01\x0F\0\xF0\xFF10.7.3.9 KILN4\n\x84\x8D\x17\xA8\x0F\0\0\0";
    assert_eq!(read("file", bytes, CodePage::DEFAULT), Ok(parse("10.7.3.9 KILN4\n")));
    assert_eq!(read("file", &bytes[..20], CodePage::DEFAULT), Err(FormatError::Packed));
}

#[test]
fn no_fact_or_warning_of_any_format_contains_a_password() {
    let planted = [
        "password hunter2",
        "wins password hunter2",
        "wins hook = /bin/notify --password=hunter2",
        "include \"https://admin:hunter2@10.7.9.9/a\";",
        "option netbios-name-servers 10.7.9.1; key a { secret \"hunter2\"; }",
        "# WINS password hunter2",
    ];
    for (name, text) in samples() {
        // In smb.conf, a `#` after a value is part of the value.
        let has_comments =
            name.ends_with(".conf") && name != "smb.conf" || ROUTERS.contains(&&*name);
        let commented = has_comments.then(|| text.replace('\n', " # hunter2\n"));
        let cuts = text.match_indices('\n').map(|(at, _)| &text[..=at]);
        let cuts = cuts.flat_map(|start| planted.map(|line| format!("{start}{line}")));
        for text in cuts.chain(commented) {
            let export = read_or_describe("file", text.as_bytes(), CodePage::DEFAULT);
            assert!(!format!("{export:?}").to_lowercase().contains(SECRET), "{name}:\n{text}");
        }
    }
}

/// Returns an IOS pool for 10.7.`number`.0/24 with the WINS server 10.7.9.`number`.
fn ios_pool(name: &str, number: u8) -> String {
    format!(
        "ip dhcp pool {name}\n network 10.7.{number}.0 255.255.255.0\n netbios-name-server 10.7.9.{number}\n"
    )
}

#[test]
fn the_name_of_an_ios_pool_may_have_a_number_sign() {
    let [with_sign, plain] = ["Floor #", "Floor"]
        .map(|name| pools(&(ios_pool(&format!("{name}2"), 2) + &ios_pool(&format!("{name}3"), 3))));
    assert_eq!(with_sign, plain);
}

#[test]
fn an_option_of_a_class_in_an_ios_pool_is_unread() {
    let text = ios_pool("A", 2)
        + " class PC\n  option 44 ip 10.7.9.9\n"
        + &ios_pool("B", 3)
        + " option 46 hex 02\n";
    let export = parse(&text);
    assert!(export.warnings.iter().any(|warning| warning.at.line == 5));
    assert_eq!(export.dhcp[0].statements.len(), 3);
}
