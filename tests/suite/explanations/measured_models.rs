//! Varies the regression scenarios of Samba's name cache and its stale domain master, of
//! alternate DNS servers and of rogue DHCP servers, and checks their causes.

use crate::explanations::dns_dhcp_causes::findings;
use crate::lab::{REGRESSIONS, run_default, try_load, warnings_of};
use crate::support::assert_contains;
use crate::support::files::read_file;
use crate::support::summary_of;
use winstorm_scenario::metrics::Verdict;

const NONE_STALE: &str = "expect=[{ always = 'fresh', stale_answers.at_most = 0 }]";
const ALL_FOUND: &str =
    "expect=[{ always = 'found', from = '22min', lookup_success.at_least = '100%' }]";

fn scenario(name: &str) -> String {
    read_file(format!("{REGRESSIONS}/{name}.toml"))
}

#[track_caller]
fn assert_passes(text: &str, overrides: &[&str]) {
    let result =
        run_default(&try_load(text, overrides).unwrap_or_else(|errors| panic!("{errors}")));
    assert_eq!(result.verdict(), Verdict::Pass, "{overrides:?}\n{}", summary_of(&result, 120));
}

/// Asserts that the first cause has `code` and says `part`, and returns the confirmed fix.
#[track_caller]
fn assert_cause(text: &str, overrides: &[&str], code: &str, part: &str) -> String {
    let found = findings(text, overrides);
    assert_eq!(found.causes[0].code, code, "{found:?}");
    assert_contains(&found.causes[0].summary, &[part]);
    found.fix.join(" ")
}

#[test]
fn only_file_sharing_uses_the_name_cache_of_samba() {
    let dns = scenario("samba-caches-dns-answer");
    assert_passes(&dns, &["host.client.nbt=false"]);
    let wins = scenario("samba-caches-wins-answer");
    for (text, resolver) in
        [(&dns, "host.client.dns.library=glibc"), (&wins, "host.client.dns=true")]
    {
        assert_passes(text, &[resolver]);
        // WINS needs a few seconds to learn the new address.
        let fresh = "expect=[{ always = 'fresh', from = '11min', stale_answers.at_most = 0 }]";
        for change in [
            "workload.work.lookups.by=sockets",
            "workload.work.lookups.cache=false",
            "host.client.nbt.cache_life=0s",
        ] {
            assert_passes(text, &[resolver, change, fresh]);
        }
        let purged = format!("{text}[[step]]\nat = '00:10:55'\nreload_cache = 'client'\n");
        assert_passes(&purged, &[resolver, fresh]);
    }
    let fix =
        assert_cause(&dns, &[NONE_STALE], "dns.smb-cache", "found 10.2.0.10 for FILES by DNS");
    insta::assert_snapshot!(fix, @"host.client.dns.smb_cache_life=0s");
    let later = "expect=[{ always = 'fresh', from = '12min', stale_answers.at_most = 0 }]";
    assert_cause(&wins, &[later, "host.client.dns=true"], "dns.smb-cache", "by WINS");

    // The cache is not the cause while the zone has the old address too.
    let found = findings(&dns, &[later, "step.2.at=24min"]);
    insta::assert_snapshot!(
        found.causes[0].summary,
        @"dns has files.corp.example at 10.2.0.10, but the name is at 10.4.0.10. The record is static."
    );
}

#[test]
fn windows_2000_and_later_stay_with_the_dns_server_that_answered() {
    let text = scenario("alternate-dns-server");
    let fix = assert_cause(&text, &[ALL_FOUND], "dns.alternate-server", "(KB 320760)");
    insta::assert_snapshot!(fix, @r#"host.pc.dns.servers=["dc"]"#);
    // The first lookup to fail is the one that finds the first server paused.
    let found = findings(&text, &[ALL_FOUND, "expect.1.from=20min"]);
    assert_eq!(found.causes[0].code, "host.paused");
    assert_eq!(found.causes[1].code, "dns.alternate-server");
    let unrouted =
        [ALL_FOUND, "expect.1.from=20min", "fault=[]", "router.r.on=['lan', 'internet']"];
    let found = findings(&text, &unrouted);
    assert!(found.causes.iter().any(|cause| cause.code.contains("route")), "{found:?}");
    for profile in ["host.pc.profile=w2k", "host.pc.profile=w11"] {
        assert_cause(&text, &[ALL_FOUND, profile], "dns.alternate-server", "assumed");
    }
    for change in ["host.pc.profile=samba", "host.pc.dns.server_priority_life=0s"] {
        assert_passes(&text, &[ALL_FOUND, change]);
    }
    // The client also leaves the alternate server when that one fails.
    let both = "fault=[{ at = '20min', lasts = '20s', pause = 'dc' }, { at = '22min', lasts = '2min', pause = 'public' }]";
    assert_passes(&text, &[ALL_FOUND, both]);
}

#[test]
fn nmbd_is_no_domain_master_until_its_old_record_is_gone() {
    let text = scenario("samba-stale-domain-master");
    let is_master = |from| {
        format!(
            "expect=[{{ always = 'master', from = '{from}', browser_role = {{ hosts = 'server', role = 'domain-master' }} }}]"
        )
    };
    let soon = is_master("1h");
    let code = "nbt.stale-domain-master";
    assert_cause(&text, &[&soon], code, "gave 10.1.0.102 for HOME<1B>");
    assert_cause(&text, &[ALL_FOUND], code, "gave 10.1.0.102 for HOME<1B>");
    assert_passes(&text, &[&soon, "fault=[{ at = '45min', lasts = '1min', wipe = 'server' }]"]);
    let restart =
        "step=[{ at = '25min', shut_down = 'server' }, { at = '35min', boot = 'server' }]";
    assert_passes(&text, &[&soon, restart]);
    assert_passes(&text, &[&is_master("7h"), "duration=8h", "host.server.wins={ ttl_max = '6h' }"]);

    // Another WINS server gets the release, unless the host loses power.
    let mut separate = vec![
        soon.as_str(),
        "host.wins={ on = 'lan', wins = true }",
        "host.server.wins=false",
        "host.server.nbt.servers=['wins']",
    ];
    assert_passes(&text, &separate);
    separate.push("fault=[{ at = '24min', lasts = '10min', power_cut = 'server' }]");
    assert_cause(&text, &separate, code, "WINS on wins");
}

#[test]
fn a_rogue_dhcp_server_is_the_cause_with_and_without_a_resolver() {
    let text = scenario("rogue-dhcp-server");
    for (text, name) in [(text.clone(), "files"), (text.replace(", dns = true", ""), "printer")] {
        let names = format!("workload.use.lookups.names=['{name}']");
        let fix = assert_cause(&text, &[ALL_FOUND, &names], "dhcp.rogue-server", "172.16.0.0/24");
        assert_contains(&fix, &["host.rogue.dhcp_server.scopes.1.active=false"]);
    }
    // The clients recover when their leases have run out.
    assert_passes(
        &text,
        &[
            ALL_FOUND,
            "host.rogue.dhcp_server.lease=8min",
            "workload.use.lookups.from=22min",
            "fault=[{ at = '7min', power_cut = 'rogue' }]",
        ],
    );
}

#[test]
fn a_clock_jump_on_a_simulated_nmbd_points_to_the_real_program() {
    for (host, has_caveat) in [("wins", true), ("files", true), ("client", false)] {
        let text = format!(
            "title = 'a wrong clock'
             duration = '20min'
             subnet.lan = '10.1.0.0/24'
             host.wins = {{ on = 'lan', profile = 'samba', wins = true }}
             host.files = {{ on = 'lan', profile = 'samba', boot = '1min', nbt.servers = ['wins'] }}
             host.client = {{ on = 'lan', boot = '1min', nbt.servers = ['wins'] }}
             fault = [{{ at = '10min', clock_jump = {{ on = '{host}', by = '-2d' }} }}]
             step = [{{ at = '15min', lookup = {{ on = 'client', name = 'files' }} }}]
             expect = [{{ always = 'found', answer = {{ name = 'files', count = 1 }} }}]"
        );
        let summary = summary_of(&run_default(&try_load(&text, &[]).unwrap()), 200);
        assert_eq!(summary.contains("program = \"nmbd\""), has_caveat, "{summary}");
        assert_eq!(warnings_of(&text).contains("reads the date"), !has_caveat);
    }
}

#[test]
fn the_failed_lookup_is_explained_and_not_another_that_ends_with_it() {
    let text = "title = 'two lookups at once'
        duration = '30min'
        subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
        router.gate.on = ['a', 'b']
        host.'wins-{1..2}' = { on = 'a', wins = true }
        host.files = { on = 'a', boot = '1min', nbt.servers = ['wins-1'] }
        host.lucky = { on = 'b', boot = '1min', nbt = { servers = ['wins-1'], node_type = 'P' } }
        host.unlucky = { on = 'b', boot = '1min', nbt = { servers = ['wins-2'], node_type = 'P' } }
        step = [{ at = '25min', lookup = { on = '*lucky', name = 'files' } }]";
    for expect in
        [ALL_FOUND, "expect=[{ always = 'found', answer = { name = 'files', count = 1 } }]"]
    {
        let found = findings(text, &[expect]);
        assert!(found.causes.iter().any(|cause| cause.summary.contains("wins-2")), "{found:?}");
    }
}
