//! Tests the import of files as they arrive: logged, appended to, concatenated or damaged.

use winstorm_import::ImportedScenario;
use winstorm_import::facts::ExportWarningKind::{NotUnderstood, Warning};
use winstorm_import::facts::{Export, OptionFacts};
use winstorm_import::formats::read_or_describe;
use winstorm_import_fixtures::formats::DHCPD;
use winstorm_test_support::assert_contains;
use winstorm_test_support::files::{read_bytes, read_file};
use winstorm_wire::CodePage;

const IOS: &str = "hostname gw\n!\nip dhcp pool LAN\n network 10.7.3.0 255.255.255.0\n \
                   default-router 10.7.3.1\n netbios-name-server 10.7.9.1\n!\nline vty 0 4\nend\n";

fn ipconfig(name: &str, host: u8) -> String {
    format!(
        "Windows IP Configuration\r\n\r\n   Host Name . . . . : {name}\r\n   \
         Node Type . . . . : Hybrid\r\n\r\nEthernet adapter LAN:\r\n\r\n   \
         DHCP Enabled. . . : No\r\n   IPv4 Address. . . : 10.7.3.{host}\r\n   \
         Subnet Mask . . . : 255.255.255.0\r\n   Primary WINS Server . . . : 10.7.9.1\r\n   \
         NetBIOS over Tcpip. . . : Enabled\r\n"
    )
}

fn parse(name: &str, bytes: impl AsRef<[u8]>) -> Export {
    read_or_describe(name, bytes.as_ref(), CodePage::DEFAULT)
}

fn scenario(files: &[(&str, &str)]) -> String {
    let exports = Vec::from_iter(files.iter().map(|(name, text)| parse(name, text)));
    ImportedScenario::from_exports(&exports, &[], CodePage::DEFAULT).toml
}

/// Returns the text of a host's table in a scenario.
fn host<'a>(scenario: &'a str, id: &str) -> &'a str {
    let (_, rest) = scenario.split_once(&format!("[host.{id}]")).expect(scenario);
    rest.split("\n\n").next().unwrap()
}

fn unread_lines(export: &Export) -> Vec<u32> {
    let unread =
        export.warnings.iter().filter(|warning| matches!(warning.kind, NotUnderstood | Warning));
    unread.map(|warning| warning.at.line).collect()
}

fn wins(options: &OptionFacts) -> String {
    format!("{:?}", options.wins.clone().unwrap_or_default())
}

/// Describes each active scope by its line, its subnet and its WINS servers.
fn scopes(export: &Export) -> Vec<String> {
    let all = export.dhcp.iter().flat_map(|server| &server.scopes).filter(|scope| scope.active);
    all.map(|scope| format!("{} {} {}", scope.at.line, scope.subnet, wins(&scope.options)))
        .collect()
}

#[test]
fn terminal_logs_read_like_the_files_that_they_show() {
    for text in [DHCPD, IOS] {
        let with_margin =
            |margin| String::from_iter(text.lines().map(|line| format!("{margin}{line}\n")));
        let logs = [
            format!("root@gw:~# cat file\n{text}root@gw:~# \n"),
            format!("\x1B]0;gw\x07\x1B[01;32m[root@gw etc]\x1B[0m# cat file\n{text}"),
            format!("\n{}", with_margin("[2024-01-31 10:00:00] ")),
            format!("\n{}", with_margin("> ")),
        ];
        let wanted = scopes(&parse("file", format!("\n{text}")));
        assert_contains(&wanted[0], &["10.7.9.1"]);
        for log in logs {
            let export = parse("file", &log);
            assert_eq!((scopes(&export), unread_lines(&export)), (wanted.clone(), vec![]), "{log}");
        }
    }
    let paged = parse("file", IOS.replace(" netbios", " --More-- \x1B[9D\x1B[K netbios"));
    assert_eq!(scopes(&paged), ["3 10.7.3.0/24 [10.7.9.1]"]);
    let typed = parse("file", format!("{DHCPD}root@gw:~# set-option wins 10.7.9.2\n"));
    assert_eq!(unread_lines(&typed), [3]);
}

#[test]
fn a_transcript_adds_no_computer_and_no_gateway() {
    let rule = "*".repeat(22);
    let text = format!(
        "{rule}\nWindows PowerShell transcript start\nStart time: 2024\nUsername: admin\n{rule}\n\
         PS C:\\> ipconfig /all\n{}PS C:\\> nslookup kiln\nAddress:  10.7.3.5\n",
        ipconfig("PC1", 11)
    );
    let clients = parse("file", text).clients;
    assert_eq!((clients.len(), clients[0].options.router), (1, None));
}

#[test]
fn a_file_may_mix_utf16_and_single_byte_lines() {
    let narrow = ipconfig("PC1", 11).into_bytes();
    let wide = Vec::from_iter(ipconfig("PC2", 12).encode_utf16().flat_map(u16::to_le_bytes));
    for parts in [[&narrow[..], &wide, b""], [b"\xFF\xFE", &wide, &narrow]] {
        let export = parse("file", parts.concat());
        assert_eq!((export.clients.len(), unread_lines(&export)), (2, vec![]));
    }
}

#[test]
fn a_label_may_contain_a_colon() {
    let text =
        ipconfig("PC1", 11).replace("over Tcpip. . . : Enabled", "TCP/IP:n yli . . : Disabled");
    assert_eq!(parse("file", text).clients[0].options.netbios, Some(false));
}

#[test]
fn concatenated_routers_keep_their_own_options() {
    let second = IOS.replace("10.7.3.", "10.7.4.").replace(" netbios-name-server 10.7.9.1\n", "");
    let export = parse("file", format!("{IOS}{second}"));
    assert_eq!(scopes(&export), ["3 10.7.3.0/24 [10.7.9.1]", "12 10.7.4.0/24 []"]);
    for name in ["cisco-asa.txt", "fortigate.conf", "mikrotik.rsc"] {
        let text = read_file(format!("tests/exports/{name}"));
        assert_eq!(
            parse("file", text.clone() + &text.replace("10.7.", "10.8.")).dhcp.len(),
            2,
            "{name}"
        );
    }
}

#[test]
fn banners_and_user_names_are_not_settings() {
    let extra = "username wins secret 5 x\nbanner motd ^C\nCall us about WINS outages\n^C\nip dhcp";
    let export = parse("file", IOS.replace("ip dhcp", extra));
    assert_eq!((scopes(&export).len(), unread_lines(&export)), (1, vec![]));
}

#[test]
fn lookalikes_are_unknown() {
    let switch = "!\nhostname sw\n!\ninterface Vlan1\n   ip address 10.7.3.1/24\n!\ndhcp server\n   \
                  subnet 10.7.3.0/24\n!\nend\n";
    for text in [switch, "10.7.3.1 Hunter2\n10.7.3.2 hunter2!\n", "10.7.3.1 admin hunter2\n"] {
        assert_eq!(parse("file", text).format, Export::UNKNOWN, "{text}");
    }
    assert_eq!(parse("lmhosts", "10.7.3.1 Kiln2\n").lmhosts.len(), 1);
}

#[test]
fn healthy_files_leave_nothing_unread() {
    for name in ["wins.dat", "named.conf", "zone.dns", "dhcp.xml", "netsh-dhcp.txt"] {
        let export = parse(name, read_bytes(format!("tests/exports/{name}")));
        assert!(unread_lines(&export).is_empty(), "{:#?}", export.warnings);
    }
    let export = parse("file", "default-lease-time 600;\nsubnet6 2001:db8::/64 {\n}\n");
    assert_eq!(
        (export.format, export.dhcp.len(), unread_lines(&export)),
        ("dhcpd6.conf", 0, vec![])
    );
}

#[test]
fn options_of_windows_classes_and_policies_are_alternatives() {
    let dump = "dhcp server 10.7.9.3 add scope 10.7.3.0 255.255.255.0 \"a\"\n\
        dhcp server 10.7.9.3 scope 10.7.3.0 add iprange 10.7.3.100 10.7.3.200\n\
        dhcp server 10.7.9.3 scope 10.7.3.0 set optionvalue 44 IPADDRESS user=\"old\" 10.7.9.1 10.7.9.2\n";
    let shown = "Options for Scope 10.7.3.0:\nFor user class [old]:\nOptionId : 44\n\
        Option Element Value = 10.7.9.1\nOption Element Value = 10.7.9.2\n";
    let xml = "<DHCPServer><Scope><ScopeId>10.7.3.0</ScopeId><SubnetMask>255.255.255.0</SubnetMask>\
        <Policy><Enabled>true</Enabled><OptionValue><OptionId>44</OptionId><Value>10.7.9.1</Value>\
        <Value>10.7.9.2</Value></OptionValue></Policy></Scope></DHCPServer>\n";
    let alternatives = |text: &str| {
        let options = &parse("file", text).dhcp[0].scopes[0].options;
        assert_eq!(options.wins, None);
        Vec::from_iter(options.alternatives.iter().map(|alternative| wins(&alternative.options)))
    };
    for text in [dump, shown, xml] {
        assert_eq!(alternatives(text), ["[10.7.9.1, 10.7.9.2]"], "{text}");
    }
    assert!(alternatives(&xml.replace("true", "false")).is_empty());
}

#[test]
fn the_collectors_files_name_their_computers() {
    let log = "\"NotCollected\",\"Target\",\"Reason\"\n\"adapters\",\"pc8\",\"hunter2\"\n\
               \"adapters\",\"pc9\",\"hunter2\"\n";
    let text = scenario(&[
        ("pcs.txt", &(ipconfig("SRV-OUT", 11) + &ipconfig("SAMBA", 12))),
        ("SRV-OUT.lmhosts", "10.7.3.50 KILN #PRE\n"),
        ("SAMBA.hosts", "10.7.3.51 glaze\n"),
        ("not-collected.csv", log),
    ]);
    assert_contains(host(&text, "srv-out"), &["KILN #PRE"]);
    assert_contains(host(&text, "samba"), &["glaze"]);
    assert!(text.contains("pc8, pc9") && !text.contains("hunter2"), "{text}");
}

#[test]
fn a_file_name_identifies_a_samba_wins_server() {
    let conf = "[global]\nworkgroup = POTTERY\nwins support = yes\n";
    let text = scenario(&[("pcs.txt", &ipconfig("NAS", 11)), ("nas.smb.conf", conf)]);
    assert_contains(&text, &["[host.nas.wins]"]);
}

#[test]
fn hosts_files_resolve_the_names_in_dhcpd_conf() {
    let conf = DHCPD.replace("10.7.9.1", "quay");
    let text = scenario(&[("dhcpd.conf", &conf), ("hosts", "10.7.9.4 quay\n")]);
    assert_contains(&text, &["address = \"10.7.9.4\""]);
}
