//! Tests the import of the output of Windows commands.

use crate::lab::try_load;
use std::net::Ipv4Addr;
use winstorm_base::SortedSet;
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_dns::DnsSoftware;
use winstorm_import::ImportedScenario;
use winstorm_import::facts::ClientFact;
use winstorm_import::facts::ExportWarningKind::{Guessed, NotUnderstood};
use winstorm_import::formats::{COLLECTOR, read};
use winstorm_import_fixtures::windows::{computers, parse, reasons, run_pwsh};
use winstorm_test_support::assert_contains;
use winstorm_test_support::files::{read_file, temp_dir};
use winstorm_wire::CodePage;
use winstorm_wire::name_service::NodeType;

/// The title, heading, labels and values of `ipconfig /all`, in the order of [`translated`].
const ITALIAN: &str = "Configurazione IP di Windows|Nome host|Tipo nodo|Ibrido|Scheda Ethernet LAN|\
    DHCP abilitato|No|Indirizzo IPv4|Subnet mask|Gateway predefinito|Server DNS|\
    Server WINS primario|NetBIOS su TCP/IP|Attivato|Disattivato";
const RUSSIAN: &str = "Настройка протокола IP для Windows|Имя компьютера|Тип узла|Гибридный|\
    Адаптер Ethernet LAN|DHCP включен|Нет|IPv4-адрес|Маска подсети|Основной шлюз|DNS-серверы|\
    Основной WINS-сервер|NetBios через TCP/IP|Включен|Отключен";
const POLISH: &str = "Konfiguracja IP systemu Windows|Nazwa hosta|Typ węzła|Hybrydowy|\
    Karta Ethernet LAN|DHCP włączone|Nie|Adres IPv4|Maska podsieci|Brama domyślna|Serwery DNS|\
    Podstawowy serwer WINS|NetBIOS przez Tcpip|Włączony|Wyłączony";
const JAPANESE: &str = "Windows IP 構成|ホスト名|ノード タイプ|ハイブリッド|イーサネット アダプター LAN|\
    DHCP 有効|いいえ|IPv4 アドレス|サブネット マスク|デフォルト ゲートウェイ|DNS サーバー|\
    プライマリ WINS サーバー|NetBIOS over TCP/IP|有効|無効";
const CHINESE: &str = "Windows IP 配置|主机名|节点类型|混合|以太网适配器 LAN|DHCP 已启用|否|IPv4 地址|\
    子网掩码|默认网关|DNS 服务器|主 WINS 服务器|TCPIP 上的 NetBIOS|已启用|已禁用";
const TAIWANESE: &str = "Windows IP 設定|主機名稱|節點類型|混合式|乙太網路卡 LAN|DHCP 已啟用|否|IPv4 位址|\
    子網路遮罩|預設閘道|DNS 伺服器|主要 WINS 伺服器|NetBIOS over Tcpip|啟用|停用";
const KOREAN: &str = "Windows IP 구성|호스트 이름|노드 유형|혼성|이더넷 어댑터 LAN|DHCP 사용|아니요|\
    IPv4 주소|서브넷 마스크|기본 게이트웨이|DNS 서버|주 WINS 서버|Tcpip를 통한 NetBIOS|사용|사용 안 함";
/// A language of which winstorm knows no word.
const ARABIC: &str = "تكوين IP لـ Windows|اسم المضيف|نوع العقدة|مختلط|محول Ethernet LAN|تمكين DHCP|لا|\
    عنوان IPv4|قناع الشبكة|البوابة|خوادم DNS|خادم WINS الأساسي|NetBIOS عبر Tcpip|ممكن|معطل";
const VMNET: &str = "Ethernet adapter VMware Network Adapter VMnet8:
   IPv4 Address. . . : 192.168.80.1(Preferred)
   Subnet Mask . . . : 255.255.255.0
   Default Gateway . . . :
   Primary WINS Server . . . : 192.168.80.2
   NetBIOS over Tcpip. . . : Enabled\n";
const VPN: &str = "PPP adapter Office:
   IPv4 Address. . . : 10.8.0.6(Preferred)
   Subnet Mask . . . : 255.255.255.255
   Default Gateway . . . : 0.0.0.0
   Primary WINS Server . . . : 10.9.0.7
   NetBIOS over Tcpip. . . : Disabled\n";

/// Returns the output of the computer `PC{number}`, which uses the WINS server 10.9.0.`number`.
fn translated(language: &str, number: u8, has_netbios: bool) -> String {
    let word = Vec::from_iter(language.split('|'));
    let field = |label: usize, value: &str| format!("   {} . . . . : {value}\r\n", word[label]);
    let lines = [
        format!("\r\n{}\r\n\r\n", word[0]),
        field(1, &format!("pc{number}")),
        field(2, word[3]),
        format!("\r\n{}:\r\n\r\n", word[4]),
        field(5, word[6]),
        field(7, &format!("10.1.{number}.20(x)")),
        field(8, "255.255.252.0"),
        field(9, "10.1.0.1"),
        field(10, "10.9.0.53"),
        field(11, &format!("10.9.0.{number}")),
        field(12, word[if has_netbios { 13 } else { 14 }]),
    ];
    lines.concat()
}

fn computer(name: &str, adapters: &[&str]) -> String {
    format!("Windows IP Configuration\n   Host Name . . . : {name}\n{}", adapters.concat())
}

fn lan(address: &str) -> String {
    format!(
        "Ethernet adapter LAN:
   DHCP Enabled. . . : No
   IPv4 Address. . . : {address}(Preferred)
   Subnet Mask . . . : 255.255.255.0
   Default Gateway . . . : fe80::1%4
                           10.1.0.1
   DNS Servers . . . : 10.9.0.53
   Primary WINS Server . . . : 10.9.0.1
   NetBIOS over Tcpip. . . : Enabled\n"
    )
}

fn sample(name: &str) -> String {
    read_file(format!("tests/exports/{name}"))
}

/// Returns the scenario of `files`, without and with its comments. The comments are unwrapped.
fn scenario(files: &[&str]) -> (String, String) {
    let exports = Vec::from_iter(files.iter().map(parse));
    let text = ImportedScenario::from_exports(&exports, &[], CodePage::DEFAULT).toml;
    try_load(&text, &[]).unwrap_or_else(|errors| panic!("{errors}\n{text}"));
    let keys = Vec::from_iter(text.lines().filter(|line| !line.starts_with('#')));
    (keys.join("\n"), Vec::from_iter(text.split_whitespace().filter(|word| *word != "#")).join(" "))
}

#[test]
fn ipconfig_is_read_in_any_language_and_code_page() {
    use encoding_rs::{BIG5, EUC_KR, GBK, SHIFT_JIS};
    let pages = [(ITALIAN, 850), (RUSSIAN, 866), (RUSSIAN, 1251), (POLISH, 852)];
    let double = [(JAPANESE, 932), (CHINESE, 936), (KOREAN, 949), (TAIWANESE, 950)];
    for (language, page) in pages.into_iter().chain(double) {
        let text = translated(language, 1, true) + &translated(language, 2, false);
        let bytes: Vec<u8> = match double.iter().position(|entry| entry.1 == page) {
            Some(place) => [SHIFT_JIS, GBK, EUC_KR, BIG5][place].encode(&text).0.into(),
            None => {
                text.chars().flat_map(|c| CodePage::try_from(page).unwrap().encode(c)).collect()
            }
        };
        let wide = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        for export in [parse(&text), parse(bytes), parse(wide)] {
            let wanted = ["PC1 10.1.1.20/22 [10.9.0.1]", "PC2 10.1.2.20/22 []"];
            assert_eq!(computers(&export), wanted, "{page}");
            let [on, off] = [0, 1].map(|index| &export.clients[index].options);
            assert_eq!((on.netbios, off.netbios), (Some(true), Some(false)), "{page}");
            assert_eq!((on.node_type, on.router), (Some(NodeType::H), Some([10, 1, 0, 1].into())));
            assert_eq!(reasons(&export, NotUnderstood), "");
        }
    }
}

#[test]
fn an_unknown_word_keeps_the_default_and_leaves_an_alternative() {
    let text = translated(ARABIC, 1, true) + &translated(ARABIC, 2, false);
    let page = CodePage::try_from(720).unwrap();
    let export = parse(Vec::from_iter(text.chars().flat_map(|c| page.encode(c))));
    assert_eq!(computers(&export), ["PC1 10.1.1.20/22 [10.9.0.1]", "PC2 10.1.2.20/22 [10.9.0.2]"]);
    let ClientFact { options, by_dhcp, .. } = &export.clients[1];
    assert_eq!((options.netbios, options.node_type, *by_dhcp), (None, None, Some(false)));
    let has = |netbios, node_type| {
        let mut all = options.alternatives.iter().map(|alternative| &alternative.options);
        all.any(|options| (options.netbios, options.node_type) == (netbios, node_type))
    };
    assert!(has(Some(false), None) && has(None, Some(NodeType::P)));
    assert_contains(&reasons(&export, Guessed), &["5: unknown word", "15: unknown word"]);
}

#[test]
fn pasted_and_wrapped_output_gives_the_same_computers() {
    let text = computer("a", &[VMNET, &lan("10.1.0.20")]) + &computer("b", &[&lan("10.1.0.21")]);
    let each = |change: fn(&str) -> String| String::from_iter(text.lines().map(change));
    let long = format!("LAN:\n   Description . . . : {}\nller #2\n", "x".repeat(57));
    for text in [
        each(|line| format!("    {line}\n")),
        each(|line| format!("{}\n\n", line.trim())),
        text.replace("Windows IP Configuration\n", ""),
        text.replace("LAN:\n", &long),
        text.replace("LAN:", &format!("{}\nx:", "x".repeat(63))),
    ] {
        let export = parse(&text);
        let wanted = ["A 10.1.0.20/24 [10.9.0.1]", "B 10.1.0.21/24 [10.9.0.1]"];
        assert_eq!(computers(&export), wanted, "{text}");
        assert_eq!(reasons(&export, NotUnderstood), "", "{text}");
    }
}

#[test]
fn the_forms_of_windows_98_and_xp_are_read() {
    let export = parse(
        "Windows 98 IP Configuration
\tHost Name . . . . . . . . . : OLD.corp.example
\tDNS Servers . . . . . . . . : 10.9.0.53
\tNode Type . . . . . . . . . : Hybrid
\tNetBIOS Scope ID. . . . . . :
\tNetBIOS Resolution Uses DNS : Yes
0 Ethernet adapter :
\tDescription . . . . . . . . : PPP Adapter.
\tIP Address. . . . . . . . . : 0.0.0.0
\tSubnet Mask . . . . . . . . : 0.0.0.0
1 Ethernet adapter :
\tIP Address. . . . . . . . . : 10.1.0.9
\tSubnet Mask . . . . . . . . : 255.255.255.0
\tPrimary WINS Server . . . . : 10.9.0.1
\tSecondary WINS Server . . . :
Configuration IP de Windows
        Nom de l'hôte . . . . . . . . . . : xp
Carte Ethernet Connexion au réseau local:
        Suffixe DNS propre à la connexion :
        Adresse IP. . . . . . . . . . . . : 10.1.0.10
        Masque de sous-réseau . . . . . . : 255.255.255.0
        Serveurs DNS . . . . . . . . . .  : 10.9.0.53\n",
    );
    assert_eq!(computers(&export), ["OLD 10.1.0.9/24 [10.9.0.1]", "XP 10.1.0.10/24 []"]);
    let [old, xp] = &export.clients[..] else { panic!("two computers") };
    assert_eq!((old.profile, old.options.domain.as_deref()), (Some("w98"), Some("corp.example")));
    assert_eq!((&old.options.dns, xp.options.netbios), (&xp.options.dns, None));
    assert_eq!(reasons(&export, NotUnderstood), "");
}

#[test]
fn missing_settings_are_unknown_and_reported() {
    let whole = computer("a", &[&lan("10.1.0.20")]);
    let half = parse(&whole[..whole.find("   Primary WINS").unwrap()]);
    assert_eq!(computers(&half), ["A 10.1.0.20/24 unknown"]);
    assert_contains(&reasons(&half, NotUnderstood), &["may be truncated"]);
    let unplugged = "Ethernet adapter 2:\n   Media State . . . : Media disconnected\n";
    let offline = parse(computer("a", &[unplugged, &lan("169.254.7.7")]));
    assert_eq!(computers(&offline), ["A  unknown"]);
    assert_contains(&reasons(&offline, NotUnderstood), &["no connected adapter"]);
    (40..whole.len()).for_each(|end| _ = read("file", &whole.as_bytes()[..end], CodePage::DEFAULT));
}

#[test]
fn virtual_networks_are_left_out() {
    let renamed = VMNET.replace("VMware Network Adapter VMnet8", "Ethernet 2");
    let described = renamed.replace("2:\n", "2:\n   Description . . . : Unknown Product\n");
    for adapter in [VMNET, &renamed, &described] {
        let first = computer("anvil", &[adapter, &lan("10.1.0.20")]);
        let second = computer("bench", &[adapter, &lan("10.1.0.21")]);
        let (keys, all) = scenario(&[&first, &second]);
        assert_contains(&keys, &["bench", "10.1.0.20", "10.1.0.21"]);
        assert!(!keys.contains("192.168.80") && all.contains("virtual network"), "{all}");
    }
    let alone = parse(computer("a", &[VMNET, &lan("10.1.0.20")]));
    assert_eq!(computers(&alone), ["A 10.1.0.20/24 [10.9.0.1]"]);
    let external = lan("10.1.0.20").replace("LAN", "vEthernet (External)");
    let backup = described.replace("192.168.80", "192.168.7");
    let server = parse(computer("a", &[&backup, &external]));
    assert_eq!(computers(&server), ["A 10.1.0.20/24+192.168.7.1/24 [10.9.0.1, 192.168.7.2]"]);
    let guest =
        lan("10.1.0.128").replace("10.9.0.1", "10.1.0.2").replace(" 10.1.0.1\n", " 10.1.0.2\n");
    let guest = guest.replace("LAN:", "LAN:\n   Connection-specific DNS Suffix  . : localdomain");
    assert_eq!(computers(&parse(computer("a", &[&guest]))), ["A 10.1.0.128/24 []"]);
}

#[test]
fn a_vpn_adapter_gives_its_wins_server_only_if_netbios_is_enabled() {
    let home = lan("192.168.1.20").replace("   Primary WINS Server . . . : 10.9.0.1\n", "");
    let home = home.replace("10.1.0.1", "192.168.1.1");
    for (vpn, wins) in [(VPN, "[]"), (&VPN.replace("Disabled", "Enabled"), "[10.9.0.7]")] {
        let export = parse(computer("laptop", &[vpn, &home]));
        assert_eq!(computers(&export), [format!("LAPTOP 192.168.1.20/24 {wins}")]);
        assert_eq!(reasons(&export, NotUnderstood), "");
    }
}

#[test]
fn computers_with_different_names_are_never_merged() {
    let [a, b] = ["anvil", "bench"].map(|name| computer(name, &[&lan("10.1.0.20")]));
    let database = "10.9.0.1,\"ANVIL\",32,17,0,0,0,1,0,1800000000,1,10.1.0.20\n";
    for first in [&a, database] {
        let (keys, all) = scenario(&[first, &b]);
        assert_contains(&keys, &["[host.anvil]", "[host.bench]"]);
        assert_contains(&all, &["10.1.0.20 is ANVIL in file:", "but BENCH in file:2"]);
    }
    assert!(!scenario(&[database, &a, &a]).1.contains("Contradictions"));
}

#[test]
fn netsh_interface_output_is_read_by_shape() {
    let text = sample("netsh-interface.txt");
    let other = text.replace("3.44", "3.45").replace("Configuration for", "Konfiguration der");
    let export = parse(text + &other.replace("Default Gateway", "Standardgateway"));
    let wanted = ["? 10.7.3.44/24 [10.7.9.1, 10.7.9.2]", "? 10.7.3.45/24 [10.7.9.1, 10.7.9.2]"];
    assert_eq!(computers(&export), wanted);
    assert_eq!(export.clients[1].options.dns, Some(vec![Ipv4Addr::new(10, 7, 9, 5)]));
}

#[test]
fn nbtstat_gives_names_lookups_and_preloaded_entries() {
    let english = sample("nbtstat.txt");
    let other = english.replace("UNIQUE", "EINDEUTIG").replace("GROUP", "RYHMÄ");
    for text in [&english, &other.replace("Node IpAddress", "Knoten-IP-Adresse")] {
        let export = parse(text);
        assert_eq!(computers(&export), ["KILN4 10.7.3.44 unknown"]);
        let client = &export.clients[0];
        assert_eq!(Vec::from_iter(client.names.iter().map(|name| name.1)), [false, true, false]);
        assert_eq!((client.uses_wins, client.preloaded.len()), (Some(true), 1));
        assert_eq!(
            Vec::from_iter(export.lookups.iter().map(|lookup| lookup.name.text())),
            ["LEDGER"]
        );
    }
    let counters = parse(&english[english.find("C:\\>nbtstat -r").unwrap()..]);
    assert_contains(&reasons(&counters, NotUnderstood), &["the computer is unknown"]);
    let remote = english.replace("Registered\n\n", "Registered\n    MAC = 02-00-00-00-00-01\n");
    assert_eq!(computers(&parse(remote)), ["KILN4  unknown", "? 10.7.3.44 unknown"]);
}

#[test]
fn adapter_lists_are_read_in_every_dialect() {
    let text = sample("adapters.csv");
    let bare = text.split_once('\n').unwrap().1;
    for text in [&text, bare, &text.replace(',', ";")] {
        let export = parse(text);
        let wanted = ["KILN4 10.7.3.44/24 [10.7.9.1, 10.7.9.2]", "WHEEL8 10.7.3.111/24 []"];
        assert_eq!(computers(&export), wanted);
        let profiles = Vec::from_iter(export.clients.iter().flat_map(|client| client.profile));
        assert_eq!(profiles, ["w7", "w10"]);
    }
    let wmic = "\r\r\nNode,Description,IPAddress,IPSubnet,WINSPrimaryServer\r\r\n\
                PC1,Example, Inc.,{10.1.0.20;fe80::1},{255.255.252.0;64},10.9.0.1\r\r\n";
    assert_eq!(computers(&parse(wmic)), ["PC1 10.1.0.20/22 [10.9.0.1]"]);
    let lost = parse("__SERVER,IPAddress,WINSPrimaryServer\nPC1,System.String[],10.9.0.1\n");
    assert_eq!(computers(&lost), ["PC1  [10.9.0.1]"]);
    assert_contains(&reasons(&lost, NotUnderstood), &["System.String[]"]);
}

#[test]
fn dns_records_are_read_from_tables_and_csv_files() {
    let text = sample("dns-records.txt");
    let unnamed = text.split_once('\n').unwrap().1;
    for (text, guesses) in [(&text[..], 0), (unnamed, 1)] {
        let export = parse(text);
        let [zone] = &export.zones[..] else { panic!("one zone") };
        assert_eq!((&*zone.name, zone.software), ("pottery.test", Some(DnsSoftware::Windows)));
        assert_eq!((zone.addresses.len(), &*zone.aliases[0].2), (2, "kiln4.pottery.test"));
        assert_eq!(zone.wins.as_ref().unwrap().servers.len(), 2);
        assert_eq!(zone.controller.as_deref(), Some("elder.pottery.test"));
        assert_eq!(reasons(&export, Guessed).lines().count(), guesses);
    }
    let cut = parse(text.replace("kiln4      ", "kiln4-of-t…"));
    assert_contains(&reasons(&cut, NotUnderstood), &["11: PowerShell shortened"]);
    let narrow = parse(String::from_iter(text.lines().map(|line| format!("{line:.84}\n"))));
    assert_contains(&reasons(&narrow, NotUnderstood), &["7: this zone looks up", "10: the record"]);
    let csv = parse(
        "DistinguishedName;HostName;RecordData;RecordType\n\
         DC=a,DC=corp.example,cn=MicrosoftDNS,DC=x;a;10.1.0.5;A\n\
         DC=b,DC=corp.example,cn=MicrosoftDNS,DC=x;b;DnsServerResourceRecordA;A\n",
    );
    assert_eq!((&*csv.zones[0].name, csv.zones[0].addresses.len()), ("corp.example", 1));
    assert_contains(&reasons(&csv, NotUnderstood), &["3: the record's data is missing"]);
}

#[test]
fn windows_dhcp_exports_name_their_software() {
    for name in ["netsh-dhcp.txt", "netsh-options.txt", "dhcp.xml"] {
        assert_eq!(parse(sample(name)).dhcp[0].software, Some(DhcpSoftware::Windows), "{name}");
    }
}

#[test]
#[ignore = "needs pwsh"]
fn the_collector_calls_only_commands_that_read() {
    let readers = "Get-ADComputer Get-ADDomainController Get-ChildItem Get-CimInstance Get-Content \
        Get-DhcpServerInDC Get-DnsServerGlobalNameZone Get-DnsServerResourceRecord \
        Get-DhcpServerv4Failover Get-DnsServerZone Test-Path";
    let local = "Copy-Item Export-Csv Export-DhcpServer Join-Path New-CimSession \
        New-CimSessionOption New-Item Remove-CimSession Select-Object Set-Content Write-Host \
        Write-Warning .Add .Matches .ToLower";
    let with_arguments = [
        "Invoke-CimMethod @query -MethodName GetDWORDValue",
        "Invoke-CimMethod @query -MethodName GetStringValue",
        "New-Object System.Collections.ArrayList",
        r#"netsh wins server "\\$Server" dump"#,
        r#"netsh wins server "\\$Server" show database 'servers={}'"#,
    ];
    let allowed = readers.split(' ').chain(local.split(' ')).chain(with_arguments);
    let calls = run_pwsh("calls.ps1", COLLECTOR, temp_dir().path(), &[]);
    assert_eq!(SortedSet::from_iter(calls.lines()), SortedSet::from_iter(allowed));
}
