//! Tests that every DHCP or DNS setting is either imported or listed as unread, and that ordinary
//! settings are not listed.

use winstorm_base::SortedSet;
use winstorm_import::anonymous::anonymize;
use winstorm_import::facts::Export;
use winstorm_import::facts::ExportWarningKind::{NotUnderstood, Warning};
use winstorm_import::formats::text_formats;
use winstorm_import_fixtures::formats::samples;
use winstorm_import_fixtures::scenarios::{assert_contains_all, file, scenario};
use winstorm_test_support::files::read_file;
use winstorm_wire::CodePage;

/// Keywords that no format knows. Some begin like harmless ones.
const UNKNOWN_KEYS: [&str; 4] = ["quirk", "dhcp-quirk", "max_quirk", "server-quirk"];
const ELEMENTS: &[&str] = &["<KEY>hunter2</KEY>", "<KEY><inner>hunter2</inner></KEY>"];

/// Unknown lines, and the parts of a sample into which they are inserted.
struct Insertion {
    /// A part begins after a line that starts with one of these. None means the whole file.
    after: &'static [&'static str],
    /// A part ends before a line that starts with one of these.
    until: &'static [&'static str],
    /// The texts to insert, in which `KEY` stands for an unknown keyword.
    texts: &'static [&'static str],
}

fn insertions(format: &str) -> Vec<Insertion> {
    let within = |after, until, texts| Insertion { after, until, texts };
    let anywhere = |texts| within(&[], &[], texts);
    let below = |after, texts| within(after, &[""], texts);
    match format {
        "Cisco IOS configuration" => vec![
            within(&["ip dhcp pool"], &["!"], &[" KEY hunter2", " KEY", " no KEY"]),
            below(&["!"], &["ip dhcp KEY hunter2", "ip dns view inner\n KEY hunter2"]),
        ],
        "Cisco ASA configuration" => vec![anywhere(&["dhcpd KEY hunter2", "dns KEY hunter2"])],
        "FortiGate configuration" => vec![
            within(
                &["config system dhcp"],
                &["end"],
                &["set KEY hunter2", "set KEY disable", "KEY", "config KEY\nset a hunter2\nend"],
            ),
            below(&["end"], &["config system dns-KEY\nset a hunter2\nend"]),
        ],
        "MikroTik export" => vec![
            below(&["/ip dhcp-server", "/ip dns"], &["add KEY=hunter2", "KEY hunter2"]),
            below(&["set "], &["/ip dhcp-server KEY\nadd name=hunter2"]),
        ],
        "OpenWrt configuration" => vec![within(
            &["config dnsmasq", "config host"],
            &["config dhcp 'wan'", "config interface"],
            &["option KEY 'hunter2'", "option KEY '0'", "KEY", "config KEY\nlist a 'hunter2'"],
        )],
        "pfSense configuration" | "OPNsense configuration" => vec![
            within(&["  <dhcpd>", "  <unbound>", "  <dnsmasq>"], &["  </"], ELEMENTS),
            below(&["  </"], &["<dns-KEY><inner>hunter2</inner></dns-KEY>"]),
        ],
        "OpenVPN configuration" => {
            vec![below(&["push"], &["push \"dhcp-option KEY hunter2\"", "dns KEY hunter2"])]
        }
        "Export-DhcpServer file" => vec![within(&["<DHCPServer"], &["</DHCPServer"], ELEMENTS)],
        "Kea configuration" => vec![anywhere(&["\"KEY\": \"hunter2\",", "\"KEY\": { \"a\": 1 },"])],
        "dhcpd.conf" | "named.conf" | "DHCP lease file" => {
            vec![anywhere(&["KEY hunter2;", "KEY { a hunter2; }", "option KEY hunter2;"])]
        }
        "dnsmasq configuration" => {
            vec![anywhere(&["KEY", "KEY=hunter2", "dhcp-option=option:KEY,hunter2"])]
        }
        "DHCP failover list" => vec![anywhere(&["KEY : hunter2"])],
        "udhcpd.conf" => vec![anywhere(&["KEY hunter2", "option KEY hunter2"])],
        "resolv.conf" => vec![anywhere(&["KEY hunter2", "options KEY"])],
        "smb.conf" => vec![below(&["[global]"], &["dns KEY = hunter2"])],
        // The other formats are lists and tables.
        _ => vec![anywhere(&["KEY is hunter2 here"])],
    }
}

fn sample(name: &str) -> String {
    read_file(format!("tests/exports/{name}"))
}

/// Returns the numbers of the lines that `impact.unread` lists.
fn unread_lines(export: &Export) -> Vec<usize> {
    let unread = export.warnings.iter().filter(|line| matches!(line.kind, NotUnderstood | Warning));
    unread.map(|warning| warning.at.line as usize).collect()
}

/// Describes each subnet, with its ranges and WINS servers, without the `10.7.`.
fn subnets(export: &Export) -> Vec<String> {
    let described = export.dhcp[0].scopes.iter().map(|scope| {
        let wins = scope.options.wins.clone().unwrap_or_default();
        format!("{} {:?} {wins:?}", scope.subnet, scope.ranges).replace("10.7.", "")
    });
    described.collect()
}

/// Returns the scenario of `exports` without its comments, which cite files.
fn settings(exports: &[Export]) -> String {
    let text = scenario(exports);
    let table = &text[text.find("\n[").unwrap()..];
    let lines = table.lines().filter_map(|line| line.split('#').next()).map(str::trim);
    Vec::from_iter(lines.filter(|line| !line.is_empty())).join("\n")
}

/// Returns the numbers of the lines after which `insertion` belongs.
fn positions(format: &str, lines: &[&str], insertion: &Insertion) -> Vec<usize> {
    let (mut found, mut is_inside) = (Vec::new(), insertion.after.is_empty());
    for (number, line) in (1..).zip(lines) {
        let starts = |any: &[&str]| any.iter().any(|start| line.starts_with(start));
        is_inside = starts(insertion.after) || is_inside && !starts(insertion.until);
        let is_between_entries = match format {
            "Kea configuration" => line.ends_with('{'),
            "dhcpd.conf" => line.ends_with([';', '{', '}']),
            "zone file" | "Samba LDIF" => {
                !lines.get(number).is_some_and(|next| next.starts_with(' '))
            }
            // In any language, the text above a rule is a heading, and a long line may be wrapped.
            "nbtstat output" => !lines.get(number).is_some_and(|next| next.ends_with("---")),
            "netsh interface output" => line.len() < 75,
            _ => true,
        };
        if is_inside && is_between_entries {
            found.push(number);
        }
    }
    found
}

#[test]
fn an_unknown_setting_is_listed_and_not_quoted_in_every_format() {
    let mut all = samples();
    // These two describe no network by themselves, so they are not among the samples.
    all.push(("log.csv".into(), "\"NotCollected\",\"Target\",\"Error\"\n".into()));
    all.push(("pair.txt".into(), "PartnerServer : south\nScopeId : 10.7.3.0\n".into()));
    let (mut untested, mut dropped) = (SortedSet::from_iter(text_formats()), Vec::new());
    for (name, mut text) in all {
        let format = file(&name, &text).format;
        if format == "Kea configuration" {
            text = text.replace("{ \"", "{\n\"");
        }
        let lines = Vec::from_iter(text.lines());
        for insertion in insertions(format) {
            for at in positions(format, &lines, &insertion) {
                untested.remove(format);
                for (index, template) in insertion.texts.iter().enumerate() {
                    let new =
                        template.replace("KEY", UNKNOWN_KEYS[(at + index) % UNKNOWN_KEYS.len()]);
                    let changed = [&lines[..at], &[&new], &lines[at..], &[""]].concat();
                    let export = file(&name, &changed.join("\n"));
                    assert_eq!(export.format, format);
                    assert!(!format!("{:?}", export.warnings).contains("hunter2"), "{name}:{at}");
                    // The second line of a block is the setting in it.
                    if !unread_lines(&export).contains(&(at + new.lines().count().min(2))) {
                        dropped.push(format!("{name}:{at}: {new}"));
                    }
                }
            }
        }
    }
    assert!(dropped.is_empty(), "dropped in silence: {dropped:#?}");
    assert!(untested.is_empty(), "tests/exports has no sample of {untested:?}");
}

#[test]
fn many_unsupported_settings_do_not_hide_the_format() {
    let text = "dhcp-range=10.7.3.9,10.7.3.20\n".to_string() + &"srv-host=a,b\n".repeat(30);
    assert_eq!(unread_lines(&file("file", &text)).len(), 30);
}

#[test]
fn ordinary_settings_and_those_that_are_not_set_are_not_listed() {
    for (name, after, more) in [
        ("fortigate.conf", "set interface \"internal\"\n", "set domain ''\nset quirk \"\"\n"),
        (
            "fortigate.conf",
            "config vpn ssl settings\n",
            "set ipv6-wins-server1 ::\nset dns-suffix ''\n",
        ),
        ("fortigate.conf", "set interface \"internal\"\n", "set ntp-service local\nunset quirk\n"),
        ("cisco-ios.txt", "quay-gw\n", "ip dhcp snooping\nip name-server 10.7.9.5\n"),
        ("cisco-asa.txt", "quay-asa\n", "dns server-group DefaultDNS\n domain-name a.test\n"),
        ("mikrotik.rsc", "requests=yes", " cache-size=4096KiB servers=9.9.9.9 quirk=\"\""),
        ("openwrt.txt", "config dnsmasq\n", "option local '/lan/'\noption quirk ''\n"),
        (
            "pfsense.xml",
            "</range>",
            "<ddnsdomain/><domainsearchlist/><maxleasetime>9</maxleasetime>",
        ),
        (
            "dnsmasq.conf",
            "\n",
            "bogus-priv\nserver=8.8.8.8\ndhcp-option=option:ntp-server,10.7.9.5\n",
        ),
    ] {
        let text = sample(name);
        assert!(text.contains(after), "{name}");
        let changed = file(name, &text.replacen(after, &[after, more].concat(), 1));
        assert_eq!(unread_lines(&changed).len(), unread_lines(&file(name, &text)).len(), "{more}");
    }
}

#[test]
fn known_settings_that_are_not_imported_are_listed() {
    for (name, more) in [
        ("cisco-ios.txt", "no service dhcp\n"),
        ("cisco-ios.txt", "ip dhcp pool bare\n dns-server 10.7.9.5\n"),
        ("dhcpd.conf", "ddns-update-style standard;\n"),
        ("dnsmasq.conf", "server=/yonder.test/10.7.9.5\n"),
        ("ipconfig.txt", "   DNS-Suffixsuchliste . . . : elsewhere.test\n"),
        ("mikrotik.rsc", "/ip dhcp-server add address-pool=remote name=bare\n"),
        ("named.conf", "zone \"yonder.test\" { type forward; };\n"),
        ("fortigate.conf", "config vpn ssl settings\nset dns-suffix \"a.test;b.test\"\nend\n"),
        ("openvpn.conf", "pull-filter ignore \"dhcp-option DNS\"\n"),
        ("openvpn.conf", "route-nopull\n"),
        ("named.conf", "options { allow-query { 10.7.9.0/24; }; };\n"),
        ("named.conf", "options { forwarders { 10.7.9.53; }; };\n"),
    ] {
        let text = sample(name);
        let listed = unread_lines(&file(name, &(text.clone() + more)));
        // FortiGate's setting follows the line that opens its block.
        let line = text.lines().count() + if name == "fortigate.conf" { 2 } else { 1 };
        assert!(listed.contains(&line), "{more}");
    }
}

#[test]
fn the_failover_peer_of_pfsense_is_listed() {
    let text = sample("pfsense.xml");
    let paired =
        text.replacen("</range>", "</range><failover_peerip>10.7.3.2</failover_peerip>", 1);
    assert_eq!(unread_lines(&file("a", &paired)).len(), unread_lines(&file("a", &text)).len() + 1);
}

#[test]
fn dnsmasq_on_opnsense_gives_scopes_hosts_and_origins() {
    let text = sample("opnsense.xml");
    let export = file("file", &text);
    assert_eq!(
        subnets(&export),
        ["3.0/24 [(3.100, 3.200)] [9.1, 3.1]", "4.0/23 [(4.100, 5.200)] [9.2]"]
    );
    assert_eq!(export.dhcp[0].reservations[0].options.wins, Some(vec![[10, 7, 9, 3].into()]));
    let origins =
        export.dhcp[0].statements.iter().map(|statement| statement.origin.name.as_deref());
    assert_eq!(Vec::from_iter(origins), [None, Some("lan"), Some("wheels")]);
    assert_eq!(unread_lines(&export), [0; 0]);
    // No client is known to have this tag.
    assert_eq!(unread_lines(&file("file", &text.replace("<tag>t1", "<tag>t2"))), [22]);
}

#[test]
fn local_dns_records_of_every_router_are_imported() {
    let (host, alias) = ("records.oven = \"10.7.3.20\"", "records.stove = \"oven.pottery.test\"");
    let fortigate = "config system dns-server\nedit internal\nnext\nend\n\
        config system dns-database\nedit site\nset domain pottery.test\nconfig dns-entry\n\
        edit 1\nset hostname oven\nset ip 10.7.3.20\nnext\n\
        edit 2\nset type CNAME\nset hostname stove\nset canonical-name oven\nnext\nend\nnext\nend\n";
    let mikrotik = "add address=10.7.3.20 name=oven.pottery.test\n\
        add cname=oven.pottery.test name=stove.pottery.test type=CNAME\n";
    let openwrt = "list address '/shed.pottery.test/10.7.3.21'\n\
        config hostrecord\noption name oven.pottery.test\noption ip 10.7.3.20\n\
        config cname\noption cname stove.pottery.test\noption target oven.pottery.test\n";
    let pfsense = "<regdhcpstatic/><hosts><host>a</host><domain>pottery.test</domain>\
        <ip>10.7.3.20,fd00::1</ip><aliases><item><host>oven</host></item></aliases></hosts>";
    let opnsense = "<OPNsense><unboundplus><hosts><host uuid='h'><hostname>a</hostname>\
        <domain>pottery.test</domain><server>10.7.3.20</server></host></hosts><aliases><alias>\
        <host>h</host><hostname>oven</hostname></alias></aliases></unboundplus></OPNsense>";
    let ios = "ip dns server\nip host oven.pottery.test 10.7.3.20\n";
    let reserved = "records.wheel7 = \"10.7.3.110\"";
    for (name, after, more, wanted) in [
        ("cisco-ios.txt", "quay-gw\n", ios, &[host][..]),
        ("fortigate.conf", "edit root\n", fortigate, &[host, alias]),
        ("mikrotik.rsc", "/ip dns static\n", mikrotik, &[host, alias]),
        ("openwrt.txt", "'pottery.test'\n", openwrt, &[host, alias, reserved, "records.shed"]),
        ("pfsense.xml", "<unbound>", pfsense, &[host, reserved]),
        ("opnsense.xml", "</dnsmasq>", opnsense, &[host, reserved]),
    ] {
        let text = sample(name);
        let export = file(name, &text.replacen(after, &[after, more].concat(), 1));
        assert_eq!(unread_lines(&export).len(), unread_lines(&file(name, &text)).len(), "{name}");
        let text = scenario(&[export]);
        assert_contains_all(&text, wanted);
        // A host with a DNS entry must not take the place of the unknown DHCP clients.
        let clients = |text: &str| text.matches("using DHCP").count();
        assert!(clients(&text) >= clients(&scenario(&[file(name, &sample(name))])), "{name}");
    }
}

#[test]
fn an_asa_may_name_any_address() {
    let plain = sample("cisco-asa.txt").replace("dhcpd wins", "dhcpd option 44 ip");
    let mut named = plain.clone();
    for (address, name) in [
        ("10.7.3.100", "first-pc"),
        ("10.7.3.200", "inside"),
        ("10.7.3.210", "remote"),
        ("10.7.9.2", "quay-2"),
        ("10.7.3.1 ", "lan-gateway "),
    ] {
        named = named.replace(address, name) + &format!("name {address} {name}\n");
    }
    assert_eq!(file("file", &named).dhcp, file("file", &plain).dhcp);
    assert_eq!(unread_lines(&file("file", &plain.replace("10.7.3.1 ", "undefined "))), [10]);
}

#[test]
fn a_loopback_interface_is_not_a_site() {
    for (name, more) in [
        ("openwrt.txt", "config interface 'own'\noption ipaddr '127.0.0.1/8'\n"),
        ("cisco-ios.txt", "interface Loopback0\n ip address 10.8.0.1 255.255.255.0\n"),
        ("mikrotik.rsc", "/ip address\nadd address=10.8.0.1/24 interface=lo\n"),
        (
            "fortigate.conf",
            "config system interface\nedit a\nset type loopback\nset ip 10.8.0.1/24\nend",
        ),
    ] {
        let text = sample(name);
        assert_eq!(subnets(&file(name, &(text.clone() + more))), subnets(&file(name, &text)));
    }
}

#[test]
fn the_files_of_openwrt_routers_are_joined_in_any_order() {
    let text = sample("openwrt.txt").replace("10.7.9.1,10.7.9.2'", "0.0.0.0 6,0.0.0.0'");
    let other = text.replace("10.7.3.", "10.7.4.").replace("wheel7", "wheel8");
    let split = |router: &str, text: &str| {
        let (dhcp, network) = text.split_at(text.find("config interface").unwrap());
        [file(&format!("{router}/dhcp"), dhcp), file(&format!("{router}/network"), network)]
    };
    let files = [split("a", &text), split("b", &other)].concat();
    let wanted = settings(&[file("a/dhcp", &text), file("b/dhcp", &other)]);
    for order in [[0, 1, 2, 3], [0, 3, 2, 1], [3, 1, 0, 2], [0, 2, 3, 1]] {
        let mut exports = order.map(|index| files[index].clone());
        assert_eq!(settings(&exports), wanted, "{order:?}");
        anonymize(&mut exports, CodePage::DEFAULT);
        assert!(!scenario(&exports).contains("paired"));
    }
    let alone = scenario(&files[..1]);
    assert_contains_all(&alone, &["0.0.0.0 stands for the router"]);
    assert!(!alone.contains("0.0.0.1"));
}

#[test]
fn an_option_in_a_file_without_subnets_is_listed() {
    for text in ["dhcp-option=44,10.7.9.1\n", "option netbios-name-servers 10.7.9.1;\n"] {
        assert_eq!(unread_lines(&file("part.conf", text)), [1]);
    }
}

#[test]
fn kea_has_its_own_dialect_of_json() {
    let table = "| a \" table |\n".repeat(30);
    for number in [".5", "+0.5", "00.5", "5.e-1", "5E-1"] {
        let text = format!(
            r##"/** {table} **/ {{ "Dhcp4": {{ "t1-percent": {number},, # one
            "comment": "// /* \" #", "valid-lifetime": 0600, // two
            "subnet4": [{{ "subnet": "10.7.3.0/24", }},],
            "option-data": [{{ "code": 044, "data": "10.7.9.1" }}] }} }}"##
        );
        let export = file("file", &text);
        assert_eq!(subnets(&export), ["3.0/24 [] [9.1]"]);
        assert_eq!(unread_lines(&export), [0; 0]);
        assert_eq!(unread_lines(&file("file", &text.replace("0600", "6.0.0"))), [32]);
    }
}

#[test]
fn disabled_netbios_contradicts_a_wins_role_of_samba() {
    for role in ["wins support = yes", "wins proxy = yes", "wins server = 10.7.9.1"] {
        for (value, is_reported) in [("yes", true), ("no", false)] {
            let text = format!("[global]\ndisable netbios = {value}\nnetbios name = A\n{role}\n");
            let report = "smb.conf:2: `disable netbios = yes` contradicts";
            assert_eq!(scenario(&[file("smb.conf", &text)]).contains(report), is_reported);
        }
    }
}
