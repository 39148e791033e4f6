//! Tests DNS servers that are not Microsoft's, in the simulation and in the import.

use crate::lab::{self, errors_of, warnings_of};
use winstorm_dns::DnsSoftware;
use winstorm_import::facts::Export;
use winstorm_import::{ImportedScenario, anonymous, formats};
use winstorm_test_support::assert_contains;
use winstorm_test_support::files::read_file;
use winstorm_wire::CodePage;

const ZONE: &str =
    "$ORIGIN corp.example.\n@ IN SOA ns admin 1 900 600 86400 300\nns IN A 10.1.0.53\n";
const RECORDS: &str = "10.1.0.2,\"LABEL_PRINTER  \",32,17,0,0,0,1,0,1800000000,1,10.3.0.9\n\
                       10.1.0.2,\"PC1            \",0,17,0,0,0,2,0,1800000000,1,10.2.0.9\n";

/// Returns a scenario in which a Linux client looks up `erp`, which only WINS knows by itself.
fn network(server: &str, steps: &str) -> String {
    format!(
        "title = 'DNS'\nduration = '20min'\nsubnet.lan = '10.1.0.0/24'
        host.wins = {{ on = 'lan', profile = 'w2019', wins = true }}
        host.erp = {{ on = 'lan', profile = 'w10', address = '10.1.0.50', nbt.servers = ['wins'] }}
        host.dns = {{ on = 'lan', profile = 'w2019', dns_server = {{ {server} }} }}
        host.pc = {{ on = 'lan', profile = 'samba', nbt = false,
                     dns = {{ servers = ['dns'], domain = 'c.example' }} }}
        step = [{steps} {{ at = '10min', lookup = {{ on = 'pc', name = 'erp' }} }}]"
    )
}

fn is_found(server: &str, steps: &str) -> bool {
    lab::figure(&lab::run(&network(server, steps)), "dns.positive_responses") > 0.0
}

fn exports(texts: &[&str]) -> Vec<Export> {
    let read = |text: &&str| formats::read("file", text.as_bytes(), CodePage::DEFAULT).expect(text);
    texts.iter().map(read).collect()
}

/// Returns the scenario for `exports` without its line wrapping, after checking that it loads.
fn scenario(exports: &[Export]) -> String {
    let text = ImportedScenario::from_exports(exports, &[], CodePage::DEFAULT).toml;
    lab::plan(&text);
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn only_windows_has_global_names_and_wins_lookup() {
    let step = "{ at = '5min', set_zone = { on = 'dns', zone = 'GlobalNames', records.erp = '10.1.0.50' } },";
    let cases = [
        ("zones = [{ name = 'c.example' }], global_names.erp = '10.1.0.50'", ""),
        ("zones = [{ name = 'c.example', wins = ['wins'] }]", ""),
        ("zones = [{ name = 'c.example' }]", step),
    ];
    for (keys, steps) in cases {
        assert!(is_found(keys, steps), "{keys}");
        for software in ["bind", "samba", "dnsmasq", "other"] {
            let keys = format!("software = '{software}', {keys}");
            assert!(!is_found(&keys, steps), "{keys}");
            assert_contains(&warnings_of(&network(&keys, steps)), &["only the Windows DNS server"]);
        }
    }
    let on_linux = network(cases[1].0, "").replace("'w2019', dns_server", "'samba', dns_server");
    assert_contains(&warnings_of(&on_linux), &["`software` is `other`"]);
    let updates = "software = 'dnsmasq', zones = [{ name = 'c.example', dynamic_update = true }]";
    assert_contains(&errors_of(&network(updates, "")), &["does not support dynamic update"]);
}

#[test]
fn an_address_record_with_an_underscore_takes_a_bind_zone_down() {
    let server =
        |keys| format!("{keys}, zones = [{{ name = 'c.example', records.erp = '10.1.0.50' }}]");
    let add = |data| {
        format!(
            "{{ at = '5min', set_zone = {{ on = 'dns', zone = 'c.example', records.a_b = '{data}' }} }},"
        )
    };
    let (bind, address) = (server("software = 'bind'"), add("10.1.0.60"));
    assert!(!is_found(&bind, &address) && is_found(&bind, &add("erp")));
    assert_contains(&warnings_of(&network(&bind, &address)), &["refuses the whole zone"]);
    for keys in
        ["software = 'samba'", "software = 'other'", "software = 'bind', check_names = false"]
    {
        assert!(is_found(&server(keys), &address), "{keys}");
    }
    let advice = ["as an alias (CNAME)", "refuse the whole zone"];
    assert_contains(&scenario(&exports(&[RECORDS, ZONE])).replace(" # ", " "), &advice);
}

#[test]
fn an_unknown_name_costs_a_linux_client_ten_seconds_without_the_internet() {
    let seconds = |keys: &str| {
        let result = lab::run(&network(&format!("{keys}, zones = [{{ name = 'c.example' }}]"), ""));
        lab::figure(&result, "lookup.time").round()
    };
    for software in ["bind", "samba", "dnsmasq", "other"] {
        assert_eq!(seconds(&format!("software = '{software}'")), 0.0);
        assert_eq!(seconds(&format!("software = '{software}', forwarders = ['10.9.9.9']")), 10.0);
        assert_eq!(seconds(&format!("software = '{software}', reaches_internet = false")), 10.0);
    }
    let linux = "[global]\nnetbios name = PC2\nwins server = 10.1.0.2\n";
    assert_contains(&scenario(&exports(&[linux, ZONE])), &["costs a Linux client 10 s"]);
}

#[test]
fn the_software_is_imported_only_from_evidence() {
    let plain = scenario(&exports(&[RECORDS, ZONE]));
    assert_contains(&plain, &["software = \"other\" # guessed"]);
    assert!(!plain.contains("zone = \"GlobalNames\""));
    let (conf, samba) =
        (read_file("tests/exports/named.conf"), read_file("tests/exports/samba-dns.txt"));
    let header = format!(";  Database file corp.example.dns for corp.example zone.\n{ZONE}");
    let saved =
        "$ORIGIN .\n$TTL 3600\t; 1 hour\ncorp.example IN SOA ns.corp.example. a. 1 2 3 4 5\n";
    let cases: [(&[&str], &str); 6] = [
        (&[&header], "windows"),
        (&[&format!("{ZONE}pc [AGE:3636304] 1200 A 10.1.0.7\n")], "windows"),
        (&[&format!("{ZONE}@ IN WINS L2 C900 ( 10.1.0.2 )\n")], "windows"),
        (&[ZONE, &conf], "bind"),
        (&[saved], "bind"),
        (&[&samba], "samba"),
    ];
    for (texts, software) in cases {
        let (text, key) = (scenario(&exports(texts)), format!("software = \"{software}\""));
        assert!(text.contains(&key) && !text.contains(&format!("{key} # guessed")), "{text}");
    }
    assert_contains(&scenario(&exports(&[&header, &conf])), &["software = \"bind\" # guessed"]);
    let global =
        scenario(&exports(&[ZONE, "$ORIGIN GlobalNames.\nerp IN CNAME ns.corp.example.\n"]));
    assert_contains(&global, &["the GlobalNames zone is left out"]);
    let lax = scenario(&exports(&[&format!("{ZONE}a_b IN A 10.1.0.7\n"), &conf]));
    assert_contains(&lax, &["check_names = false"]);
}

#[test]
fn a_bind_secondary_ignores_the_wins_record() {
    let record = "@ 0 IN TYPE65281 \\# 20 000000000000000200000384000000010A010002\n";
    let dump = format!("; Zone dump of 'corp.example/IN'\n{ZONE}{record}");
    let zone = &exports(&[&dump])[0].zones[0];
    assert_eq!((zone.software, &zone.wins), (Some(DnsSoftware::Bind), &None));
}

#[test]
fn a_samba_tool_listing_is_a_zone() {
    assert_contains(
        &scenario(&exports(&[&read_file("tests/exports/samba-dns.txt")])),
        &[
            "name = \"pottery.example\"",
            "records.kiln4 = \"10.7.3.44\"",
            "records.oven = \"kiln4.pottery.example\"",
            "records.glaze_printer",
        ],
    );
}

#[test]
fn only_well_known_public_resolvers_are_left_out() {
    let dhcp = |servers| {
        format!(
            "subnet 198.51.100.0 netmask 255.255.255.0 {{ range 198.51.100.100 198.51.100.199;
            option domain-name-servers {servers}; option domain-name \"corp.example\";
            option netbios-name-servers 198.51.100.2; }}"
        )
    };
    let own = scenario(&exports(&[&dhcp("192.0.2.53")]));
    assert_contains(
        &own,
        &["address = \"192.0.2.53\"", "assumed to be the site's own (192.0.2.53)"],
    );
    for servers in ["8.8.8.8", "8.8.8.8, 10.1.0.53"] {
        let mut exports = exports(&[&dhcp(servers), ZONE]);
        // `origins` keeps the real value, which an undo needs.
        let text = scenario(&exports);
        assert!(text.lines().all(|line| !line.contains("dns = [\"") || line.contains("level = ")));
        anonymous::anonymize(&mut exports, CodePage::DEFAULT);
        assert_contains(&scenario(&exports), &["public DNS resolvers are left out (8.8.8.8)"]);
    }
}

#[test]
fn a_client_of_a_public_resolver_does_not_get_the_server_of_its_lease() {
    let mut net = winstorm_import_fixtures::synthetic::SyntheticCapture::default();
    net.dns_message((10, 999), (2, 53), "www.example.org", None);
    net.frames[0].1[30..34].fill(8);
    let seen = winstorm_import_fixtures::audit::seen(&[&net.wins(10, "ERP#20", &[5]).pcap()]);
    let dhcp = "subnet 10.0.0.0 netmask 255.255.255.0 { range 10.0.0.10 10.0.0.99;
                option domain-name-servers 10.1.0.53; option domain-name \"corp.example\"; }";
    let all = [exports(&[dhcp, ZONE]), Export::from_traffic(&seen, CodePage::DEFAULT)].concat();
    assert_contains(&scenario(&all), &["dns.servers = []"]);
    let text = "title = 'lease'\nduration = '20min'\nsubnet.lan = '10.1.0.0/24'
        host.pc = { on = 'lan', profile = 'w10', dhcp = true, dns.servers = [] }
        step = [{ at = '10min', lookup = { on = 'pc', name = 'ERP#20', by = 'sockets' } }]
        [host.dns]\non = 'lan'\nprofile = 'w2019'
        dns_server.zones = [{ name = 'c.example', records.erp = '10.1.0.50' }]
        dhcp_server.scopes = [{ subnet = 'lan', range = '10.1.0.100..10.1.0.200', dns = ['dns'], domain = 'c.example' }]";
    let answers = |text: &str| lab::figure(&lab::run(text), "dns.positive_responses");
    assert_eq!(
        [answers(text), answers(&text.replace("dns.servers = []", "dns = true"))],
        [0.0, 1.0]
    );
}

/// Returns a zone as Windows exports it. The first of `servers` is the primary.
fn windows_zone(name: &str, servers: &[&str], records: &str) -> String {
    let listed = String::from_iter(servers.iter().map(|server| format!("@ NS {server}.\n")));
    format!(
        ";  Database file {name}.dns for {name} zone.\n@ IN SOA {}. h ( 1 2 3 4 5 )\n{listed}{records}",
        servers[0]
    )
}

/// Returns the scenario for `zones`, in which PC1 asks 10.7.8.5 and FS1 asks 10.7.9.5.
fn site(zones: &[&str]) -> String {
    let adapters = "PSComputerName,IPEnabled,DHCPEnabled,IPAddress,IPSubnet,DNSDomain,\
        DNSServerSearchOrder,WINSPrimaryServer,TcpipNetbiosOptions\n\
        PC1,True,False,10.7.3.10,255.255.255.0,a.test,10.7.8.5,10.7.9.1,0\n\
        FS1,True,False,10.7.4.20,255.255.255.0,a.test,10.7.9.5,10.7.9.1,0\n";
    let records = "10.7.9.1,\"FS1            \",32,17,0,0,0,1,0,1800000000,1,10.7.4.20\n\
                   10.7.9.1,\"PC1            \",0,17,0,0,0,2,0,1800000000,1,10.7.3.10\n";
    let all = (1..).zip(zones.iter().chain([&adapters, &records])).map(|(n, text)| {
        formats::read(&format!("z{n}"), text.as_bytes(), CodePage::DEFAULT).expect(text)
    });
    scenario(&Vec::from_iter(all))
}

const SERVERS: &str = "ns A 10.7.9.5\nnsb A 10.7.8.5\n";
const FS1: &str = "fs1 A 10.7.4.20\n";

#[test]
fn each_zone_is_on_the_server_that_it_names() {
    let a = windows_zone("a.test", &["ns.a.test"], "ns A 10.7.9.5\n");
    let b = windows_zone("b.test", &["nsb.b.test"], "nsb A 10.7.8.5\n");
    assert_contains(
        &site(&[&a, &b]),
        &[
            "[[host.ns.dns_server.zones]] name = \"a.test\" dynamic_update",
            "[[host.nsb.dns_server.zones]] name = \"b.test\" dynamic_update",
            "[[host.nsb.dns_server.zones]] name = \"a.test\" forwarders = [\"ns\"] # guessed",
            "\"host.nsb.dns_server.zones.2\"",
            "on = [\"nsb\", \"ns\"], zone = \"GlobalNames\"",
        ],
    );
    let bind =
        format!("; Zone dump of 'b.test/IN'\n$ORIGIN b.test.\n{}", b.split_once('\n').unwrap().1);
    let mixed = site(&[&a, &bind]);
    assert_contains(
        &mixed,
        &[
            "[host.ns.dns_server] software = \"windows\" [[",
            "[host.nsb.dns_server] software = \"bind\" [[",
            "on = \"ns\", zone = \"a.test\", records.fs1",
        ],
    );
    assert!(!mixed.contains("zone = \"GlobalNames\""));
    let elsewhere = windows_zone("a.test", &["far.c.test"], SERVERS);
    assert_contains(&site(&[&elsewhere]), &["whether the clients' DNS servers hold a.test"]);
}

#[test]
fn a_replica_repeats_the_records_only_if_it_may_answer_differently() {
    let listed = windows_zone("a.test", &["ns.a.test", "nsb.a.test"], SERVERS);
    let header =
        format!(";  Server:  nsb.a.test\n{}", windows_zone("a.test", &["ns.a.test"], SERVERS));
    for zone in [&listed, &header] {
        let text = site(&[zone]);
        assert_contains(&text, &["[\"ns\"] # stands in for replication", "on = \"ns\", zone"]);
        assert_contains(&text, &["negative_cache_life = \"0s\""]);
        assert_eq!(text.matches("dns_server.zones]]").count(), 1);
        assert!(!text.contains("have the same data"));
    }
    assert_contains(
        &site(&[&listed, &read_file("tests/exports/named.conf")]),
        &["[[host.nsb.dns_server.zones]]", "on = [\"ns\", \"nsb\"], zone = \"a.test\""],
    );
}

#[test]
fn exports_of_a_zone_that_differ_are_a_contradiction() {
    let short = windows_zone("a.test", &["ns.a.test"], SERVERS);
    let long = format!("{short}{FS1}fs2 CNAME fs1\n");
    assert_contains(
        &site(&[&short, &long]),
        &[
            "DNS records in z1 and z2: only z2 has fs1.a.test",
            "which export of a DNS zone is current",
            "\"host.ns.dns_server.zones.1.records.fs1\"",
        ],
    );
    for other in [format!("$ORIGIN a.test.\n{FS1}"), long.clone()] {
        let text = site(&[&long, &other]);
        assert!(!text.contains("DNS records in") && !text.contains("which export"), "{text}");
    }
}

#[test]
fn another_known_setting_does_not_order_the_captured_dns_servers() {
    let mut net = winstorm_import_fixtures::synthetic::SyntheticCapture::default();
    net.dns_message((10, 999), (2, 53), "www.example.org", None);
    // The first query goes to 8.8.8.8.
    net.frames[0].1[30..34].fill(8);
    let capture = net.dns(10, "erp.corp.example", &[5]).register(10, "PC#00").pcap();
    let captured = winstorm_import_fixtures::scenarios::captured(&capture);
    // The record states the host's node type.
    let database = exports(&["VERSION 1 0\n\"PC#00\" 4000000000 10.0.0.10 64R\n"]);
    let text = scenario(&[database, captured].concat());
    assert_contains(&text, &["public DNS resolvers are left out", "address = \"10.0.0.2\""]);
}
