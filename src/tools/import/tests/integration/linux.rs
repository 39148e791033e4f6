//! Tests the import of Linux hosts, and the recorded rehearsal.

use crate::lab::{run_default, try_load, warnings_of};
use Outcome::{Fine, Misdirected, NotFound};
use winstorm_import::anonymous::anonymize;
use winstorm_import::facts::{Export, ExportWarningKind};
use winstorm_import::formats;
use winstorm_import::traffic::TrafficDigest;
use winstorm_import_fixtures::linux::{
    BENCH, OTHER, Outcome, PAGE, ZONE, entry, impact, outcomes, predicted, read, site, site_with,
    with_order,
};
use winstorm_import_fixtures::scenarios::scenario;
use winstorm_import_fixtures::synthetic::SyntheticCapture;
use winstorm_scenario::metrics::impact::Impact;
use winstorm_test_support::assert_contains;
use winstorm_test_support::files::{files_in, read_bytes, read_file};

/// A host and a name for which the prediction differs from the live network.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct WrongPair {
    pub host: String,
    /// The name without a suffix.
    pub name: String,
    pub predicted: Outcome,
    pub live: Outcome,
}

/// Compares `impact` with a CSV whose columns begin with `host,name,before,after`. Returns the
/// number of pairs that worked before the change, and those of them that were predicted wrongly.
pub(super) fn compare_with_live(impact: &Impact, csv: &str) -> (usize, Vec<WrongPair>) {
    let (mut count, mut wrong) = (0, Vec::new());
    for line in csv.lines().skip(1) {
        let [host, name, before, after, ..] = Vec::from_iter(line.split(','))[..] else {
            panic!("too few columns: {line}")
        };
        let live = match after {
            _ if before.is_empty() => continue,
            "" => NotFound,
            _ if after == before => Fine,
            _ => Misdirected,
        };
        count += 1;
        let predicted = predicted(impact, host, name);
        if predicted != live {
            wrong.push(WrongPair { host: host.into(), name: name.into(), predicted, live });
        }
    }
    (count, wrong)
}

/// Returns the scenario that is imported from the sources of the recorded rehearsal.
pub(super) fn recorded_scenario() -> String {
    let (mut exports, mut digest) = (Vec::new(), TrafficDigest::default());
    for path in files_in(&["tests/rehearsal/recorded/sources"], &[""]) {
        let (name, bytes) = (path.display().to_string(), read_bytes(&path));
        match name.ends_with(".pcap") {
            true => digest.capture(&name, &mut &bytes[..]).unwrap(),
            false => exports.push(formats::read(&name, &bytes, PAGE).unwrap()),
        }
    }
    exports.extend(Export::from_traffic(&digest.finish(), PAGE));
    scenario(&exports)
}

#[test]
#[ignore = "needs many runs"]
fn the_recorded_rehearsal_is_predicted() {
    let plan = try_load(&recorded_scenario(), &["vary.plan=switch-off"]).unwrap();
    let mut result = run_default(&plan);
    winstorm_explore::weigh_assumptions(
        &plan,
        &mut result,
        &winstorm_explore::TrialRunner::new(1, &|| false),
    )
    .unwrap();
    let impact = result.impact.unwrap();
    let (count, wrong) =
        compare_with_live(&impact, &read_file("tests/rehearsal/recorded/live.csv"));
    assert!(count == 51 && wrong.len() <= 3, "{count} pairs, of which are wrong: {wrong:#?}");
    let uncertain = impact.pairs.iter().filter(|(_, outcome)| !outcome.uncertain.is_empty());
    let uncertain = Vec::from_iter(uncertain.map(|((host, name), _)| (host.clone(), name.text())));
    assert!(uncertain.len() <= 8, "{uncertain:?}");
    for WrongPair { host, name, live, .. } in wrong {
        // No source shows the hosts file that saves one of the pairs.
        let has_caveat =
            live == Fine && impact.caveats.concat().contains("hosts and LMHOSTS files");
        assert!(has_caveat || uncertain.contains(&(host.clone(), name.clone())), "{host}, {name}");
    }
    for host in ["backup", "desk1", "desk3", "scan"] {
        assert_eq!(predicted(&impact, host, "ERP"), Misdirected, "{host}");
    }
}

#[test]
fn samba_fails_over_to_dns_although_it_was_never_seen_to_use_it() {
    let text = site(&[("bench.conf", &with_order("lmhosts wins host bcast"))]);
    assert_eq!(outcomes(&text, "bench"), [Fine, Misdirected, NotFound]);
    // With the name cache, the wait for the dead server falls on ARCHIVE, which is never cached.
    let uncached = try_load(&text, &["vary.plan=switch-off", "host.bench.dns.smb_cache_life=0s"]);
    let needs = run_default(&uncached.unwrap()).impact.unwrap().needs;
    let slowest =
        needs.iter().filter(|need| need.name == "FILES<20>").map(|need| need.after.took_ns);
    assert_eq!(slowest.flatten().max().map(|nanos| nanos / 100_000_000), Some(20), "{needs:#?}");
    assert_eq!(predicted(&impact(&text, "dns-first"), "bench", "ARCHIVE"), Fine);
}

#[test]
fn an_unknown_system_that_asked_wins_first_is_guessed_to_ask_dns_next() {
    let text = site(&[]);
    assert_contains(&text, &["dns.smb_order = [\"netbios\", \"sockets\"]  # guessed"]);
    assert_eq!(outcomes(&text, "host-1"), [Fine, Misdirected, NotFound]);
}

#[test]
fn windows_that_skipped_dns_is_guessed_to_run_a_netbios_program() {
    let text = site_with(SyntheticCapture::default().register(20, "PC#00"), &[]);
    assert_contains(&text, &["by = \"netbios\"  # guessed", "the program also uses DNS"]);
}

#[test]
fn name_resolve_order_governs_only_file_sharing() {
    let nsswitch = ("nsswitch.conf", "hosts: files dns\n");
    let text = site(&[("bench.conf", &with_order("host wins bcast")), nsswitch]);
    assert_eq!(outcomes(&text, "bench"), [Fine, Fine, NotFound]);
    let text = site(&[("bench.conf", &with_order("wins bcast")), nsswitch]);
    assert_eq!(outcomes(&text, "bench"), [NotFound; 3]);
    assert_contains(entry(&text, "bench"), &["dns.servers", "dns.order = [\"hosts\", \"dns\"]\n"]);
}

#[test]
fn nsswitch_decides_whether_wins_comes_before_dns() {
    let conf = with_order("host");
    let with = |line| outcomes(&site(&[("smb.conf", &conf), ("nsswitch.conf", line)]), "bench");
    assert_eq!(with("hosts: files wins dns"), [Fine, Misdirected, NotFound]);
    assert_eq!(with("hosts: files dns wins"), [Fine, Fine, NotFound]);
    // Without the file, the WINS queries in the capture show the position of nss_wins.
    let guess = "dns.order = [\"hosts\", \"netbios\", \"dns\"]  # guessed";
    assert_contains(entry(&site(&[("smb.conf", &conf)]), "bench"), &[guess]);
}

#[test]
fn systemd_resolved_asks_dns_and_llmnr_in_one_stage() {
    let nsswitch = ("nsswitch.conf", "hosts: files resolve wins");
    let text = site(&[("smb.conf", &with_order("host")), nsswitch]);
    assert_contains(entry(&text, "bench"), &[r#"["hosts", ["dns", "llmnr"], "netbios"]"#]);
}

#[test]
fn nsswitch_actions_end_the_order() {
    for (modules, wanted, is_understood) in [
        ("files mdns4_minimal [NOTFOUND=return] dns wins # nis", "hosts dns netbios", true),
        ("files dns [NOTFOUND=return] wins", "hosts dns", true),
        ("files dns[ notfound = return ]wins", "hosts dns", true),
        ("files dns [UNAVAIL=return TRYAGAIN=return] wins", "hosts dns netbios", true),
        ("files myhostname resolve [!UNAVAIL=return] dns wins", "hosts dns llmnr", true),
        ("files resolve wins", "hosts dns llmnr netbios", true),
        ("files nis dns", "hosts dns", false),
        ("files [SUCCESS=continue] dns", "hosts dns", false),
    ] {
        let export = read(&[("file", &format!("passwd: files\nhosts: {modules}\n"))]).remove(0);
        assert_eq!(export.host_file.unwrap().settings.order.unwrap().join(" "), wanted);
        let is_unread =
            export.warnings.iter().any(|warning| warning.kind == ExportWarningKind::NotUnderstood);
        assert_eq!(is_unread, !is_understood, "{modules}");
    }
}

#[test]
fn resolv_conf_decides_the_servers_and_suffixes() {
    let conf = format!("{BENCH}realm = AD.EXAMPLE\n");
    let with = |text| site(&[("smb.conf", &conf), ("resolv.conf", text)]);
    let files = |text| outcomes(&with(text), "bench")[0];
    assert_eq!(files("nameserver 10.0.0.2\nsearch lab.example corp.example"), Fine);
    assert_eq!(files("nameserver 10.0.0.2\nsearch corp.example\ndomain lab.example"), NotFound);
    assert_eq!(files("nameserver 8.8.8.8\nnameserver 10.0.0.2\nsearch corp.example"), NotFound);
    let stub = with("nameserver 127.0.0.53\nsearch .");
    assert_contains(&stub, &["a local resolver hides the real DNS servers"]);
    assert_contains(entry(&stub, "bench"), &["dns.domain = \"corp.example\"  # guessed"]);
}

#[test]
fn a_resolv_conf_that_matches_the_lease_follows_the_lease() {
    let dhcp = "option domain-name-servers 10.0.0.2; option domain-name \"corp.example\";\n\
                subnet 10.0.0.16 netmask 255.255.255.240 { range 10.0.0.18 10.0.0.29; }";
    let resolv = ("resolv.conf", "domain corp.example\nsearch corp.example\nnameserver 10.0.0.2");
    let text = scenario(&read(&[("dhcpd.conf", dhcp), ("smb.conf", BENCH), resolv]));
    let bench = entry(&text, "bench");
    assert!(bench.contains("dhcp = true"), "{bench}");
    assert!(["dns.servers", "dns.domain", "dns.search"].iter().all(|key| !bench.contains(key)));
}

#[test]
fn names_in_a_hosts_own_files_need_no_wins() {
    let hosts = "127.0.0.1 localhost\n::1 localhost\n10.0.0.132 archive.corp.example archive\n";
    for file in [("bench.txt", hosts), ("bench.lmhosts", "10.0.0.132 ARCHIVE#20")] {
        let text = site(&[("bench.conf", BENCH), file]);
        assert_eq!(outcomes(&text, "bench"), [Fine, Misdirected, Fine], "{text}");
    }
    let windows = &mut SyntheticCapture::default();
    let text =
        site_with(windows.register(20, "PC#00"), &[("PC.lmhosts", "10.0.0.132 ARCHIVE #PRE")]);
    assert_eq!(outcomes(&text, "pc")[2], Fine);
}

#[test]
fn nss_wins_does_not_read_lmhosts() {
    let nsswitch = ("nsswitch.conf", "hosts: files dns wins");
    let text = site(&[("bench.conf", BENCH), nsswitch, ("bench.lmhosts", "10.0.0.132 ARCHIVE#20")]);
    // Samba would have found the name in lmhosts, so the query to WINS came from nss_wins.
    let smb = text.replace("by = \"sockets\"", "by = \"smb\"");
    assert_eq!([&smb, &text].map(|scenario| outcomes(scenario, "bench")[2]), [Fine, NotFound]);
}

#[test]
fn files_are_assigned_by_stem_or_folder_even_if_anonymized() {
    let nameless = "[global]\nworkgroup = lab\nname resolve order = wins\n";
    for (conf, conf_text, hosts) in [
        ("a.conf", BENCH, "BENCH.hosts"),
        ("a.conf", BENCH, "hosts-bench.txt"),
        ("a.conf", BENCH, "10.0.0.20.hosts"),
        ("a.conf", BENCH, r"C:\in\bench\Windows\System32\drivers\etc\hosts"),
        ("all/a-smb.conf", BENCH, "all/a-hosts"),
        ("a/etc/samba/smb.conf", BENCH, "a/etc/hosts"),
        ("a/smb.conf", nameless, "a/hosts"),
    ] {
        let files = [(conf, conf_text), ("all/other.conf", OTHER), (hosts, "10.0.0.99 kiln")];
        let mut exports = read(&files);
        for _ in 0..2 {
            let text = scenario(&exports);
            let mut entries = text.split("\n\n").filter(|entry| entry.contains("dns.hosts_file"));
            let owner = entries.next().unwrap();
            assert!(owner.contains("\"samba\"") && !owner.contains(".21\""), "{hosts}: {text}");
            assert!(!text.contains("identify a known computer"), "{hosts}: {text}");
            anonymize(&mut exports, PAGE);
        }
    }
    let text = scenario(&read(&[("corp.zone", ZONE), ("erp/etc/samba/smb.conf", nameless)]));
    assert_contains(entry(&text, "erp"), &["10.0.0.140", "dns.smb_order = [\"wins\"]"]);
}

#[test]
fn a_file_of_an_unknown_host_is_a_guess_and_never_a_static_mapping() {
    let dhcp = "option netbios-name-servers 10.9.0.1;\n\
                subnet 10.1.0.0 netmask 255.255.255.0 { range 10.1.0.9 10.1.0.99; }";
    for (name, content, line) in [
        ("lmhosts", "10.2.0.5 ERP #PRE", "nbt.lmhosts = [\"10.2.0.5 ERP #PRE\"]  # guessed"),
        ("hosts", "10.2.0.5 erp", "dns.hosts_file = [\"10.2.0.5 erp\"]  # guessed"),
    ] {
        let text = scenario(&read(&[("dhcpd.conf", dhcp), (name, content)]));
        assert_contains(&text, &[line, &format!("COMPUTER.{name}")]);
        assert!(!text.contains("statics"), "{text}");
        assert!(impact(&text, "switch-off").needs.iter().all(|need| !need.name.contains("ERP")));
    }
}

#[test]
fn tagged_servers_are_used_together_and_not_assumed_to_replicate() {
    let conf = |name, host, servers| {
        format!(
            "[global]\nnetbios name = {name}\ninterfaces = 10.0.{host}/24\nwins server = {servers}\n"
        )
    };
    let bench = conf("bench", "2.5", "a:10.0.1.2 b:10.0.1.3") + "netbios aliases = www\n";
    let (left, right) = (conf("left", "3.5", "10.0.1.2"), conf("right", "4.5", "10.0.1.3"));
    let text = scenario(&read(&[("1", &bench), ("2", &left), ("3", &right)]));
    assert_contains(entry(&text, "bench"), &["nbt.tags = [[\"wins-1\"], [\"wins-2\"]]", "WWW#20"]);
    let pairs = impact(&text, "unchanged").pairs;
    let found = pairs.iter().filter(|pair| !pair.1.before.is_empty());
    let mut found =
        Vec::from_iter(found.map(|((host, name), _)| format!("{host} {}", name.text())));
    found.retain(|pair| !pair.to_lowercase().contains("made-up"));
    assert_eq!(found, ["bench LEFT", "bench RIGHT", "left BENCH", "right BENCH"], "{text}");
}

#[test]
fn loopback_traffic_is_ignored() {
    let mut pcap = SyntheticCapture::default().query((1, 137), 77, "PLANT#1B").pcap();
    let at = pcap.windows(4).position(|window| window == [10, 0, 0, 77]).unwrap();
    pcap[at..at + 4].copy_from_slice(&[127, 0, 0, 1]);
    let mut digest = TrafficDigest::default();
    digest.capture("c.pcap", &mut &pcap[..]).unwrap();
    let traffic = Export::from_traffic(&digest.finish(), PAGE);
    let text = scenario(&[read(&[("smb.conf", BENCH)]), traffic].concat());
    assert!(!text.contains("127.0.0") && text.contains("(localhost)"), "{text}");
}

#[test]
fn the_files_in_a_computers_folder_describe_one_linux_host() {
    let dnsmasq = "dhcp-range=10.0.0.18,10.0.0.29,255.255.255.240,12h\n\
                   dhcp-option=option:netbios-ns,10.0.0.1\n";
    let mut exports = read(&[
        ("bench/smb.conf", BENCH),
        ("gw/etc/dnsmasq.d/lan.conf", dnsmasq),
        ("gw/etc/hosts", "127.0.0.1 localhost\n127.0.1.1 gateway\n"),
        ("gw/etc/resolv.conf", "nameserver 10.0.0.2\n"),
    ]);
    let text = scenario(&exports);
    assert_contains(&text, &["[host.gateway.dhcp_server]"]);
    let gateway = entry(&text, "gateway");
    assert!(gateway.contains("\"samba\"\n") && !gateway.contains("nbt.servers"), "{gateway}");
    for _ in 0..2 {
        let text = scenario(&exports);
        assert!(!text.contains("host.client-1") && !text.contains("host.dhcp-1"), "{text}");
        try_load(&text, &[]).unwrap();
        anonymize(&mut exports, PAGE);
    }
}

#[test]
fn an_observed_name_without_an_owner_and_an_imported_hosts_file_cause_no_warnings() {
    let mut capture = SyntheticCapture::default();
    let files = [("smb.conf", BENCH), ("bench.hosts", "10.0.0.99 kiln")];
    let text = site_with(capture.wins(20, "GHOST#20", &[]).wait(60_000), &files);
    assert!(text.contains("GHOST#20") && !text.contains("hosts and LMHOSTS files"), "{text}");
    assert_eq!(warnings_of(&text), "");
}
