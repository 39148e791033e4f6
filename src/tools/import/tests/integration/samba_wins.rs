//! Tests the import of Samba's WINS servers.

use crate::lab::{self, run_default, try_load};
use winstorm_import::facts::{Export, ExportWarningKind};
use winstorm_import::traffic::TrafficDigest;
use winstorm_import::{ImportedScenario, formats};
use winstorm_import_fixtures::synthetic::{SyntheticCapture, WINS};
use winstorm_test_support::assert_contains;
use winstorm_wire::CodePage;

const CONTROLLER: &str = "[global]\nnetbios name = dc1\ninterfaces = 10.7.9.1/24\n\
                          wins support = yes\nserver role = active directory domain controller\n";

fn file(text: &str) -> Export {
    formats::read("file", text.as_bytes(), CodePage::DEFAULT).expect("a known format")
}

/// Returns the scenario for `exports`, which must load.
fn scenario(exports: &[Export]) -> String {
    let text = ImportedScenario::from_exports(exports, &[], CodePage::DEFAULT).toml;
    lab::plan(&text);
    text
}

fn partner(attributes: &str) -> Export {
    file(&format!(
        "dn: CN=B,CN=PARTNERS\nobjectClass: wreplPartner\naddress: 10.7.9.2\n\
         ourAddress: 10.7.9.1\n{attributes}"
    ))
}

fn record(attributes: &str) -> Export {
    file(&format!(
        "dn: name=PRN,type=0x20\nobjectClass: winsRecord\naddress: 10.7.3.49\n\
         winsOwner: 10.7.9.1\n{attributes}"
    ))
}

#[test]
fn the_timers_of_a_domain_controller_are_imported_without_windows_limits() {
    let timers = "wreplsrv:tombstone_interval = 2400\nwreplsrv:renew_interval = 600\n\
                  wreplsrv:tombstone_extra_timeout = 0\nmin wins ttl = 10\ndns proxy = no\n";
    let text = scenario(&[file(&format!("{CONTROLLER}{timers}"))]);
    assert_contains(
        &text,
        &[
            "software = \"samba-ad\"",
            "extinction_interval = \"40min\"",
            "renewal_interval = \"10min\"",
            "replica_tombstones_wait = \"0s\"",
            "ttl_min = \"10s\"",
            "ttl_max = \"6d\"",
            "dns_proxy = false",
        ],
    );
    let text = scenario(&[file(&format!("[global]\nwins support = yes\n{timers}"))]);
    assert!(text.contains("software = \"nmbd\"") && !text.contains("extinction_interval ="));
}

#[test]
fn a_server_that_is_also_a_client_and_the_default_dns_proxy_are_reported() {
    let export = file("[global]\nwins support = yes\nwins server = 10.9.0.1\n");
    let warnings =
        export.warnings.iter().filter(|warning| warning.kind == ExportWarningKind::Warning);
    let warnings = String::from_iter(
        warnings.map(|warning| format!("{}: {}\n", warning.at.line, warning.why)),
    );
    assert_contains(&warnings, &["2: the server looks up unknown", "3: nmbd refuses to start"]);
    assert_contains(&lab::plan(&scenario(&[export])).impact_caveats.concat(), &["`dns proxy`"]);
}

#[test]
fn a_partner_is_notified_only_if_it_has_a_change_count() {
    let text = scenario(&[partner("pushChangeCount: 1\npullRetryInterval: 5\n")]);
    assert_contains(&text, &["after_changes = 1 }", "pull_retry_step = \"5s\""]);
    assert_contains(&scenario(&[partner("pushChangeCount: 20\n")]), &["after_changes = 20 }"]);
    assert!(!scenario(&[partner("pullInterval: 600\n")]).contains("after_changes"));
}

#[test]
fn a_partner_keeps_the_directions_that_samba_gives_it() {
    let directions = |attributes| {
        let text = scenario(&[partner(attributes)]);
        let (_, table) = text.split_once("[host.wins-1.wins]").expect("the server has settings");
        let table = table.split("\n[").next().unwrap();
        let has = |key| table.contains(&format!("\n{key} ="));
        [
            has("pull_from") || has("partners"),
            has("push_to") || has("partners"),
            has("admits_by_direction"),
        ]
    };
    assert_eq!(directions("type: 1\n"), [true, false, true]);
    assert_eq!(directions("type: 2\n"), [false, true, true]);
    for both in ["type: 3\n", "pullInterval: 600\n", "type: 0x1\n", "type: 0x2\n"] {
        assert_eq!(directions(both), [true, true, false], "{both}");
    }
    assert!(
        partner("type: 0x2\n").warnings.iter().any(|warning| warning.why.contains("hexadecimal"))
    );
}

#[test]
fn a_database_shows_its_server_and_nmbd_gets_no_partners() {
    assert_contains(&scenario(&[record("")]), &["software = \"samba-ad\""]);
    let dat = file("VERSION 1 0\n\"NAS#20\" 1797838654 10.7.9.2 66R\n");
    let text = scenario(&[dat.clone(), record("")]);
    assert!(text.contains("software = \"nmbd\"") && !text.contains("partners ="), "{text}");
    let plan = lab::plan(&scenario(&[dat, partner("")]));
    assert_contains(&plan.impact_caveats.concat(), &["10.7.9.2 runs nmbd, which cannot replicate"]);
}

#[test]
fn only_a_static_record_with_a_version_is_sent() {
    assert_contains(&scenario(&[record("isStatic: 1\n"), partner("")]), &["sends_statics = false"]);
    let other = file(&CONTROLLER.replace("dc1", "dc2").replace("9.1", "9.2"));
    let text = scenario(&[record("isStatic: 1\nversionID: 4\n"), partner(""), other]);
    assert!(!text.contains("sends_statics"));
    assert_contains(
        &lab::plan(&text).impact_caveats.concat(),
        &["aborts every pull from 10.7.9.1"],
    );
}

#[test]
fn a_substituted_operating_system_is_a_caveat_and_keeps_its_wins_server() {
    let windows_dhcp = "Dhcp Server 10.7.9.1 add scope 10.7.3.0 255.255.255.0 \"hall\" \"\"\n";
    let text = scenario(&[file(CONTROLLER), file(windows_dhcp)]);
    assert_contains(&text, &["software = \"samba-ad\""]);
    assert_contains(&lab::plan(&text).impact_caveats.concat(), &["simulated as Windows Server"]);
}

#[test]
fn a_name_that_the_server_took_from_dns_is_no_host_and_is_lost_with_wins() {
    let mut capture = SyntheticCapture::default();
    for _ in 0..3 {
        capture.dns(WINS, "archive.corp.example", &[21]).wins(7, "ARCHIVE#20", &[21]).wait(60_000);
    }
    let mut digest = TrafficDigest::default();
    digest.capture("c.pcap", &mut &capture.pcap()[..]).expect("a capture");
    let exports = Export::from_traffic(&digest.finish(), CodePage::DEFAULT);
    assert_eq!(exports[0].lookups.len(), 1, "the server's own query is no lookup");
    let text = scenario(&exports);
    assert_contains(&text, &["software = \"nmbd\"", "name = \"ARCHIVE#20\", addresses"]);
    assert!(!text.contains("[host.archive]"), "{text}");
    let without_dns = ["vary.plan=switch-off", "host.host-1.dns.smb_order=['netbios']"];
    let plan = try_load(&text, &without_dns).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!(run_default(&plan).impact.expect("an impact").cut_off, 1, "{text}");
}
