//! Tests that a lookup which breaks is neither hidden by another lookup nor called verified.

use crate::support::assert_contains;
use crate::support::files::{arg, temp_file};
use crate::support::program::output_of;
use winstorm_import::facts::Export;
use winstorm_import::traffic::TrafficDigest;
use winstorm_import::{ImportedScenario, formats};
use winstorm_import_fixtures::synthetic::SyntheticCapture;
use winstorm_wire::CodePage;

/// `archive` is in DNS and WINS, and `old` is only in WINS.
const SITE: &str = "title = 'site'
duration = '3h'
impact.since = '1h'
subnet = { servers = '10.1.0.0/24', office = '10.2.0.0/24' }
router.core = { on = ['servers', 'office'] }
host.wins = { on = 'servers', profile = 'w2019', wins = true }
host.dns = { on = 'servers', profile = 'w2019',
    dns_server.zones = [{ name = 'corp.example', records.archive = '10.1.0.40' }] }
host.archive = { on = 'servers', profile = 'nt40', address = '10.1.0.40', nbt.servers = ['wins'] }
host.old = { on = 'servers', profile = 'nt40', address = '10.1.0.41', nbt.servers = ['wins'] }
host.pc = { on = 'office', profile = 'w11', nbt.servers = ['wins'],
    dns = { servers = ['dns'], domain = 'corp.example' } }
workload.a.lookups = { hosts = 'pc', names = ['archive'], every = '5min', from = '10min' }
step = [{ at = '1h', stop_wins = 'wins' }]
";
const BY_NETBIOS: &str = "names = ['archive'], every = '5min', from = '10min', by = 'netbios'";
const MONTH_END: &str = "names = ['old'], every = '5min', from = '90min'";

/// Returns the site with a second workload on `pc`.
fn site(lookups: &str) -> String {
    format!("{SITE}workload.b.lookups = {{ hosts = 'pc', {lookups} }}\n")
}

fn with_stale_record(text: &str) -> String {
    text.replace("archive = '10.1.0.40'", "archive = '10.1.0.99'")
}

fn words(code: i32, arguments: &[&str]) -> String {
    Vec::from_iter(output_of(code, arguments).split_whitespace()).join(" ")
}

fn run(text: &str) -> String {
    let (_folder, file) = temp_file("site.toml", text);
    words(0, &["run", arg(&file)])
}

/// Returns the output of `retire`. If the fix is verified, checks that the fixed scenario agrees.
fn retire(code: i32, text: &str) -> String {
    let (folder, file) = temp_file("site.toml", text);
    let out = folder.path().join("fix");
    let output = words(code, &["retire", arg(&file), "--out", arg(&out)]);
    assert_eq!(output.contains("Name lookups pass"), code == 0, "{output}");
    if code == 0 {
        let fixed = words(0, &["run", arg(&out.join("fixed.toml"))]);
        assert!(!fixed.contains(" lose") && !fixed.contains("untested"), "{fixed}");
    }
    output
}

#[test]
fn a_name_that_is_first_looked_up_after_the_change_gets_its_record() {
    let rare = "names = ['old'], every = '4h', from = '10min', distribution = 'fixed'";
    for lookups in [MONTH_END, rare] {
        assert_contains(&retire(0, &site(lookups)), &["Add old to the zone", "2 pairs"]);
    }
}

#[test]
fn a_late_lookup_is_checked_against_the_guesses() {
    let guess = "[[impact.guess]]\nunknown = 'the program'\nsettled_by = 'a visit'\nnames = ['OLD']\n\
                 alternatives.'it is old' = { 'workload.b.lookups.by' = 'netbios' }\n";
    assert_contains(&retire(0, &(site(MONTH_END) + guess)), &["LMHOSTS"]);
}

#[test]
fn nothing_is_verified_that_the_fixed_scenario_reports() {
    let never = site("names = ['old'], every = '3000d'");
    assert_contains(&retire(5, &never), &["Untested: OLD<20> for pc"]);
    let unknown = site(&MONTH_END.replace("old", "GHOST#20"));
    assert_contains(&retire(1, &unknown), &["Not fixed: GHOST<20>"]);
}

#[test]
fn each_kind_of_program_is_judged_separately() {
    let text = site(BY_NETBIOS);
    for text in [with_stale_record(&text), text] {
        assert_contains(&run(&text), &["1 host loses 1 name", "ARCHIVE<20> not found for pc"]);
        assert_contains(&retire(0, &text), &["LMHOSTS"]);
    }
}

#[test]
fn a_program_that_starts_after_the_change_is_compared_with_the_others() {
    let text = site(&BY_NETBIOS.replace("10min", "90min"));
    assert_contains(&run(&text), &["not found for pc: was resolved by"]);
}

#[test]
fn a_wrong_address_before_the_change_does_not_hide_a_different_result() {
    let after = |step: &str| run(&with_stale_record(SITE).replace("stop_wins = 'wins'", step));
    let record = |to| {
        format!("set_zone = {{ on = 'dns', zone = 'corp.example', records.archive = '{to}' }}")
    };
    assert_contains(&after("stop_wins = 'wins'"), &["ARCHIVE<20> already failing"]);
    assert_contains(&after(&record("10.1.0.98")), &["misdirected for pc: was resolved by DNS"]);
    assert_contains(&after("shut_down = 'dns'"), &["misdirected for pc", "now by WINS"]);
    assert_contains(&after("shut_down = ['dns', 'wins']"), &["ARCHIVE<20> not found for pc"]);
    assert!(!after(&record("10.1.0.40")).contains(" lose"), "a corrected record is no loss");
}

#[test]
fn a_stale_record_is_blamed_rather_than_a_refused_update() {
    let registering = "profile = 'w7', dns = { servers = ['dns'], domain = 'corp.example' },";
    let text = with_stale_record(SITE)
        .replace("records.archive", "dynamic_update = false, records.archive")
        .replacen("profile = 'nt40',", registering, 1);
    assert_contains(&run(&text), &["The record is static"]);
}

#[test]
fn an_observed_answer_from_wins_outweighs_a_stale_record() {
    let capture =
        SyntheticCapture::default().register(20, "PC#00").wins(20, "ERP#20", &[30]).pcap();
    let mut digest = TrafficDigest::default();
    digest.capture("c.pcap", &mut &capture[..]).unwrap();
    let zone = "$ORIGIN corp.example.\n@ SOA ns admin 1 1h 1h 1w 1h\n@ NS ns\nns A 10.9.0.53\n\
                erp A 10.0.0.99\n";
    let mut exports = Export::from_traffic(&digest.finish(), CodePage::DEFAULT);
    exports.insert(0, formats::read("corp.zone", zone.as_bytes(), CodePage::DEFAULT).unwrap());
    let text = ImportedScenario::from_exports(&exports, &[], CodePage::DEFAULT).toml;
    assert_contains(&text, &["by = \"netbios\"  # guessed"]);
}
