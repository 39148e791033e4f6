//! Checks that every workload and step has its documented effect, and that the effect does not
//! occur without it.

use crate::lab::{ONE_SERVER, ObservedEvent, SITES, count, events, figure, holds, run, run_seed};
use winstorm_base::SortedMap;
use winstorm_scenario::metrics::RunResult;
use winstorm_test_size::sized;

/// Runs a scenario without and with `step`, under the same expectations.
fn without_and_with(base: &str, step: &str) -> (RunResult, RunResult) {
    (run(base), run(&format!("{base}\n[[step]]\nlabel = 's'\n{step}\n")))
}

/// Asserts that `expect` holds with `step` and does not hold without it.
fn step_decides(base: &str, step: &str, expect: &str) {
    let text = format!("{base}\n[[expect]]\nreach = 'it'\n{expect}\n");
    let (without, with) = without_and_with(&text, step);
    assert!(!holds(&without, "it"), "without the step: {expect}");
    assert!(holds(&with, "it"), "with the step: {expect}");
}

#[test]
fn every_workload_and_every_step_is_tested_here() {
    let source = concat!(include_str!("workloads_and_steps.rs"), include_str!("routines.rs"));
    // The registry and cluster steps come last and have their own tests.
    let steps = winstorm::plugins().keywords(|p| p.keywords.steps).map(|word| word.key.name);
    for word in steps.take_while(|word| *word != "set_registry") {
        assert!(source.contains(&format!("{word} = ")), "no step `{word}` in this file");
    }
    for workload in winstorm::plugins().keywords(|p| p.keywords.workloads).map(|word| word.key.name)
    {
        assert!(source.contains(&format!(".{workload}]")), "no workload `{workload}` in this file");
    }
}

#[test]
fn a_probe_counts_what_a_server_knows() {
    let result = run(&format!(
        "{ONE_SERVER}
[[probe]]
name = 'known'
every = '30min'
records = 'wins'
[[step]]
at = '1h 15min'
shut_down = 'ghost'
"
    ));
    let line =
        result.charts.series.iter().find(|series| series.chart == "probe-known").expect("a chart");
    let known = |at: f64| line.points.iter().rfind(|point| point.0 <= at).expect("a point").1;
    let (before, after) = (known(3600.0), known(5400.0));
    assert!(before > after && after > 0.0, "{:?}", line.points);
}

// Workloads.

#[test]
fn a_program_sends_requests_at_its_pace_and_within_its_hours() {
    let result = run(r#"
title = "connections"
duration = "10min"
subnet.office = "10.0.0.0/24"
host.dc = { on = "office", profile = "w2022", dns_server.zones = [{ name = "corp.example" }] }
host."{files,desk}" = { on = "office", profile = "w2022", dns = { servers = ["dc"], domain = "corp.example" } }
[workload.app.connections]
hosts = "desk"
to = "files"
client = "windows-smb"
every = "10s"
from = "3min"
until = "4min 55s"
"#);
    assert_eq!(figure(&result, "connections.app.answers"), 12.0);
}

#[test]
fn people_browse_at_their_pace_and_within_their_hours() {
    let result = run(r#"
title = "browsing"
duration = "1h"
subnet.office = "10.0.0.0/24"
host."client-{1..3}" = { on = "office", browser = true }
[workload.people.browsing]
hosts = "browsers"
every = "5min"
distribution = "fixed"
from = "10min"
until = "30min"
"#);
    assert_eq!(
        ["browse.requests", "browse.success"].map(|name| figure(&result, name)),
        [12.0, 100.0]
    );
}

/// Returns the boot times of the hosts in a 100 s storm that starts at 00:10, in seconds from its
/// start.
fn storm(distribution: &str) -> Vec<f64> {
    let text = format!(
        r#"
title = "a storm"
duration = "15min"
subnet.office = "10.1.0.0/20"
host.wins = {{ on = "office", wins = true }}
host."client-{{1..1000}}" = {{ on = "office", nbt = {{ servers = ["wins"] }} }}
[workload.storm.boot_storm]
hosts = "client-*"
at = "10min"
within = "100s"
distribution = "{distribution}"
"#
    );
    let seen = events(&text, 1, &["boot"]);
    let boots = seen.iter().filter(|seen| seen.on.starts_with("client"));
    boots.map(|seen| seen.at - 600.0).collect()
}

#[test]
#[ignore = "the statistical bounds need a thousand hosts"]
fn boot_storms_follow_their_distribution() {
    let early = |distribution: &str, until: f64| {
        let boots = storm(distribution);
        assert_eq!(boots.len(), 1000, "{distribution}: each host once");
        assert!(
            boots.iter().all(|at| (0.0..=100.0).contains(at)),
            "{distribution}: within its time"
        );
        boots.iter().filter(|at| **at <= until).count()
    };
    // The bounds are three standard deviations wide on each side, so 1 in 400 seeds would fail; the
    // seed is fixed.
    assert!((70..=130).contains(&early("uniform", 10.0)), "{}", early("uniform", 10.0));
    assert!((455..=545).contains(&early("uniform", 50.0)));
    // With a mean of one third, 26% boot in the first tenth and 78% in the first half.
    assert!((215..=305).contains(&early("exponential", 10.0)));
    assert!((735..=820).contains(&early("exponential", 50.0)));
    // Half of the hosts boot in the first tenth, and the rest are spread evenly.
    assert!((452..=548).contains(&early("burst-front", 10.0)));
    assert!((650..=800).contains(&early("burst-front", 50.0)));
}

/// Returns the gaps between the client's lookups, and the times of the first and last lookup.
fn lookups(distribution: &str) -> (Vec<f64>, f64, f64) {
    let text = format!(
        "{ONE_SERVER}\n[workload.work.lookups]\nhosts = 'client'\nnames = ['ghost']\n\
         every = '10s'\nfrom = '1h'\nuntil = '2h'\ndistribution = '{distribution}'\n"
    );
    let seen = events(&text, 1, &["workload"]);
    // Exclude the last event, which only finds that the workload has ended.
    let times: Vec<f64> = seen.iter().map(|s| s.at).filter(|at| *at < 7200.0).collect();
    let gaps = times.windows(2).map(|pair| pair[1] - pair[0]).collect();
    (gaps, times[0], times[times.len() - 1])
}

#[test]
fn lookups_follow_their_distribution_within_their_period() {
    for distribution in ["fixed", "uniform", "exponential"] {
        let (gaps, first, last) = lookups(distribution);
        assert!(first >= 3600.0 && last < 7200.0, "{distribution}: {first} to {last}");
        assert!((300..=420).contains(&gaps.len()), "{distribution}: {} in an hour", gaps.len());
        let longest = gaps.iter().copied().fold(0.0, f64::max);
        let shortest = gaps.iter().copied().fold(f64::MAX, f64::min);
        match distribution {
            "fixed" => assert!(longest - shortest < 1e-6, "always the same: {longest}"),
            "uniform" => assert!(longest <= 20.0 && longest > 18.0 && shortest < 2.0),
            _ => assert!(longest > 30.0 && shortest < 1.0, "{shortest} to {longest}"),
        }
    }
}

#[test]
fn lookups_ask_the_server_or_the_cache() {
    let text = |cache: &str| {
        format!(
            "{ONE_SERVER}\n[workload.work.lookups]\nhosts = 'client'\nnames = ['ghost']\n\
             every = '10s'\ndistribution = 'fixed'\nfrom = '1h'\nuntil = '2h'\ncache = {cache}\n"
        )
    };
    let (cached, asked) = (run(&text("true")), run(&text("false")));
    assert_eq!(figure(&cached, "lookup.count"), figure(&asked, "lookup.count"));
    let answers = |result| figure(result, "wins.positive_responses");
    // An answer stays cached for eleven minutes, which gives six queries instead of 360.
    let spared = answers(&asked) - answers(&cached);
    assert!((350.0..=356.0).contains(&spared), "{spared}");
    assert_eq!(count(&run(ONE_SERVER), "lookup.count"), 0, "there is nothing to count");
}

#[test]
fn churn_switches_hosts_off_and_on() {
    let churn = |clean: &str| {
        format!(
            r#"{SITES}
[workload.coming-and-going.churn]
hosts = "client-*"
every = "20min"
off_for = "2min..5min"
clean = {clean}
from = "1h"
until = "2h"
[[expect]]
always = "before, all are there"
registered = {{ hosts = "client-*" }}
from = "30min"
until = "1h"
[[expect]]
always = "meanwhile, all are there"
registered = {{ hosts = "client-*" }}
from = "1h"
until = "2h"
[[expect]]
goal = "afterwards, all are there"
registered = {{ hosts = "client-*" }}
after = "2h"
within = "5min"
stays = "50min"
"#
        )
    };
    let calm = count(&run(SITES), "client.register_time");
    for clean in ["true", "false"] {
        let mut outages = 0;
        for seed in 2..sized(7, 3) {
            let churned = run_seed(&churn(clean), seed);
            assert!(holds(&churned, "before, all are there"));
            assert!(!holds(&churned, "meanwhile, all are there"));
            assert!(holds(&churned, "afterwards, all are there"));
            let back = events(&churn(clean), seed, &["outage ends"]).len() as u64;
            let registered = count(&churned, "client.register_time");
            // A host that is switched off again before its last name is registered is not counted.
            assert!((back - 2..=back).contains(&(registered - calm)), "{registered} of {back}");
            outages += back;
        }
        // Five runs of six clients for an hour each, on for 20 minutes and off for 3.5 on average.
        // A small test makes one run.
        assert!((sized(50, 5)..=sized(100, 30)).contains(&outages), "{outages} outages");
    }
}

#[test]
fn clean_churn_releases_names_and_dirty_churn_does_not() {
    let churn = |clean: &str| {
        let text = format!(
            "{SITES}\n[workload.going.churn]\nhosts = 'client-n1'\nevery = '20min'\n\
             off_for = '10min'\nclean = {clean}\n[[expect]]\nreach = 'a record is released'\n\
             server_knows = {{ server = 'wins-a', name = 'client-n1', state = 'released' }}\n"
        );
        holds(&run(&text), "a record is released")
    };
    assert!(churn("true"));
    assert!(!churn("false"));
}

/// The start of the timeline entry for a host that roams.
const MOVES: &str = "changes its IP address from";

#[test]
fn roaming_moves_hosts_between_subnets() {
    let roaming = format!(
        "{SITES}\n[workload.on-foot.roaming]\nhosts = 'files'\nto = ['north', 'south']\n\
         every = '20min'\nfrom = '1h'\nuntil = '2h'\n[[expect]]\n\
         reach = 'it is seen in the south'\n\
         answer = {{ name = 'files', contains = ['10.2.0.6'] }}\n"
    );
    let result = run(&roaming);
    let moves: Vec<&str> = result.timeline.notable.iter().map(|n| n.what.as_str()).collect();
    let moves: Vec<&str> = moves.into_iter().filter(|what| what.starts_with(MOVES)).collect();
    assert!((1..=9).contains(&moves.len()), "{moves:?}");
    assert!(moves[0].contains("to 10.2.0."), "{moves:?}");
    let stale_or_failed = figure(&result, "lookup.stale") + figure(&result, "lookup.failed");
    assert!(figure(&run(SITES), "lookup.stale") == 0.0 && stale_or_failed >= 0.0);
    let all = &result.timeline.notable;
    let in_time = |at: f64| (3600.0..=7200.0).contains(&at);
    assert!(all.iter().filter(|n| n.what.starts_with(MOVES)).all(|n| in_time(n.at.as_secs_f64())));
}

/// The subnet has room for one host, so a later arrival finds no free address.
#[test]
fn a_roaming_host_whose_address_is_taken_stays_where_it_is() {
    let cabin = |roaming: &str| {
        format!(
            "{ONE_SERVER}subnet.cabin = '10.2.0.0/30'\n\
             router.gate = {{ on = ['office', 'cabin'] }}\n\
             workload.walk.roaming = {{ hosts = {roaming}, to = ['cabin'], every = '1min', \
             from = '10min' }}\n"
        )
    };
    let moved = |result: &RunResult| -> Vec<String> {
        let moves = result.timeline.notable.iter().filter(|moment| moment.what.starts_with(MOVES));
        moves.map(|moment| moment.who.clone()).collect()
    };
    let step = r#"
workload.day.lookups = { hosts = "ghost", names = ["client"], every = "1min", from = "1h", cache = false }
[[step]]
at = "1h"
roam = { on = "client", to = "cabin", address = "10.2.0.2" }
[[expect]]
always = "the client is found where it stayed"
from = "1h 5min"
lookup_success = { at_least = "100%" }
"#;
    let result = run(&(cabin("\"ghost\"") + step));
    assert_eq!(moved(&result), ["ghost"]);
    let stays = "client was not moved because 10.2.0.2 is in use";
    assert!(
        result.timeline.notable.iter().any(|m| m.what.ends_with(stays)),
        "{:#?}",
        result.timeline.notable
    );
    assert!(holds(&result, "the client is found where it stayed"));
    // A workload also finds no free address, and continues.
    assert_eq!(moved(&run(&cabin("[\"ghost\", \"client\"]"))).len(), 1);
}

#[test]
fn each_host_draws_from_a_stream_of_its_own() {
    let text = |names: &str| {
        format!(
            "{ONE_SERVER}\nhost.more = {{ on = 'office', nbt = {{ servers = ['wins'] }} }}\n\
             [workload.work.lookups]\nhosts = {names}\nnames = ['ghost']\nevery = '5min'\n"
        )
    };
    let by_host = |names: &str| {
        let mut by_host: SortedMap<String, Vec<f64>> = SortedMap::new();
        for ObservedEvent { at, on, .. } in events(&text(names), 1, &["workload"]) {
            by_host.entry(on).or_default().push(at);
        }
        by_host
    };
    let (alone, together) = (by_host("\"client\""), by_host("[\"client\", \"more\"]"));
    assert_eq!(alone["client"], together["client"], "a second host changes nothing for the first");
    assert_ne!(together["client"], together["more"]);
}

// Steps.

#[test]
fn add_static_makes_a_static_record() {
    step_decides(
        ONE_SERVER,
        "at = '1h'\n[step.add_static]\non = 'wins'\nname = 'ARCHIVE'\n\
         addresses = ['10.1.0.240']",
        "server_knows = { server = 'wins', name = 'ARCHIVE#20', static = true, kind = 'unique', \
         addresses = ['10.1.0.240'] }",
    );
    let word = "add_static = { on = 'wins', name = 'CLERKS', kind = 'group' }";
    step_decides(
        ONE_SERVER,
        &format!("at = '1h'\n{word}"),
        "server_knows = { server = 'wins', name = 'CLERKS#1E', static = true, kind = 'group' }",
    );
}

#[test]
fn import_lmhosts_makes_static_records() {
    step_decides(
        ONE_SERVER,
        "at = '1h'\nimport_lmhosts = { on = 'wins', file = 'lmhosts' }",
        "server_knows = { server = 'wins', name = 'SCANNER#20', static = true, \
         addresses = ['10.1.0.78'] }",
    );
}

/// Two servers that replicate every ten hours only, and a host that comes between two pulls.
fn lazy_partners() -> String {
    let sites = SITES.replace("\"10min\" }", "'10h' }\nboot = '00:00'");
    format!(
        "{sites}\n[host.late]\non = 'north'\nboot = '30min'\nnbt = {{ servers = ['wins-a'] }}\n"
    )
}

#[test]
fn replicate_pulls_and_pushes() {
    let known = "server_knows = { server = 'wins-b', name = 'late' }";
    let pull = "at = '1h'\nreplicate = { on = 'wins-b' }";
    let push = "at = '1h'\nreplicate = { on = 'wins-a', direction = 'push' }";
    step_decides(&lazy_partners(), pull, known);
    step_decides(&lazy_partners(), push, known);
    // Replicating in the wrong direction transfers nothing.
    let text = format!("{}\n[[expect]]\nreach = 'it'\n{known}\n", lazy_partners());
    let (_, wrong) = without_and_with(&text, &pull.replace("wins-b", "wins-a"));
    assert!(!holds(&wrong, "it"));
}

#[test]
fn set_partners_makes_servers_replicate() {
    let strangers = SITES
        .replace("wins = { partners = [\"wins-b\"], pull_interval = \"10min\" }", "wins = true")
        .replace(
            "wins = { partners = [\"wins-a\"], pull_interval = \"10min\" }",
            "wins = { push_to = ['wins-a'] }",
        );
    assert!(!strangers.contains("partners"));
    let strangers = strangers
        + "\n[[step]]\nat = '1h'\nset_partners = { on = 'wins-a', push_to = ['wins-b'] }\n";
    step_decides(
        &strangers,
        "at = '61min'\n\
         set_partners = { on = 'wins-b', pull_from = ['wins-a'], pull_interval = '10min' }",
        "server_knows = { server = 'wins-b', name = 'files' }",
    );
}

#[test]
fn scavenge_releases_what_is_too_old() {
    let gone = format!("{ONE_SERVER}\n[[fault]]\nat = '10min'\ncrash = 'ghost'\n");
    let gone = gone.replace("renewal_interval", "scavenge_every = '10h', renewal_interval");
    step_decides(
        &gone,
        "at = '2h 30min'\nscavenge = { on = 'wins' }",
        "server_knows = { server = 'wins', name = 'ghost', state = 'released' }",
    );
}

#[test]
fn roam_gives_a_host_another_address() {
    step_decides(
        SITES,
        "at = '1h'\nroam = { on = 'files', to = 'south', address = '10.2.0.99' }",
        "answer = { name = 'files', starts_with = ['10.2.0.99'], count = 1 }",
    );
}

#[test]
fn shut_down_releases_and_boot_registers_again() {
    let released = "server_knows = { server = 'wins', name = 'client', state = 'released' }";
    step_decides(ONE_SERVER, "at = '1h'\nshut_down = 'client'", released);
    let off = ONE_SERVER.replace("boot = \"1min\"", "boot = 'off'");
    let known = "server_knows = { server = 'wins', name = 'client' }";
    step_decides(&off, "at = '1h'\nboot = 'client'", known);
}

#[test]
fn register_and_release_are_about_one_name() {
    let known = "server_knows = { server = 'wins', name = 'SQL#20', kind = 'unique' }";
    let claim = "at = '1h'\nregister = { on = 'client', name = 'SQL#20' }";
    step_decides(ONE_SERVER, claim, known);
    let group = "server_knows = { server = 'wins', name = 'SQL#20', kind = 'group' }";
    let join = claim.replace(" }", ", group = true }");
    step_decides(ONE_SERVER, &join, group);
    let claimed = format!("{ONE_SERVER}\n[[step]]\n{claim}\n");
    let released = "server_knows = { server = 'wins', name = 'SQL#20', state = 'released' }";
    let release = "at = '2h'\nrelease = { on = 'client', name = 'SQL#20' }";
    step_decides(&claimed, release, released);
}

#[test]
fn log_on_registers_the_name_of_the_user() {
    step_decides(
        ONE_SERVER,
        "at = '1h'\nlog_on = { on = 'client', user = 'ALICE' }",
        "server_knows = { server = 'wins', name = 'ALICE#03', addresses = ['client'] }",
    );
}

const DOMAIN: &str = r#"
title = "two controllers and a user"
duration = "10min"
subnet.office = "10.1.0.0/24"
domain.corp = "CORP"
host.wins = { on = "office", wins = true }
host.pdc = { on = "office", nbt = { servers = ["wins"], domain = "corp", role = "pdc" } }
host.bdc = { on = "office", user = "ALICE", nbt = { servers = ["wins"], domain = "corp", role = "bdc" } }
"#;

#[test]
fn names_go_with_users_and_roles() {
    for (step, record) in [
        ("log_off = 'bdc'", "name = 'ALICE#03', state = 'released'"),
        ("promote = 'bdc'", "name = 'CORP#1B', addresses = ['bdc']"),
        ("demote = 'pdc'", "name = 'CORP#1B', state = 'released'"),
    ] {
        step_decides(
            DOMAIN,
            &format!("at = '5min'\n{step}"),
            &format!("server_knows = {{ server = 'wins', {record} }}"),
        );
    }
}

#[test]
fn reload_cache_makes_a_host_ask_again() {
    let asks =
        "workload.day.lookups = { hosts = 'bdc', names = ['pdc'], every = '10s', from = '3min' }";
    let (without, with) =
        without_and_with(&format!("{DOMAIN}{asks}"), "at = '5min'\nreload_cache = 'bdc'");
    assert_eq!(
        figure(&with, "wins.positive_responses"),
        figure(&without, "wins.positive_responses") + 1.0
    );
}

#[test]
fn lookup_makes_one_lookup_per_host() {
    let step = "at = '1h'\nlookup = { on = ['client', 'ghost'], name = 'client' }";
    let (without, with) = without_and_with(ONE_SERVER, step);
    assert_eq!(count(&without, "lookup.count"), 0);
    assert_eq!(figure(&with, "lookup.count"), 2.0);
    assert_eq!(figure(&with, "lookup.success"), 100.0);
}

#[test]
fn delete_record_and_tombstone_record_end_a_record() {
    let gone = "from = '10min'\nserver_lacks = { server = 'wins', name = 'client' }";
    let delete = "at = '1h'\ndelete_record = { on = 'wins', name = 'CLIENT#20' }";
    step_decides(ONE_SERVER, delete, gone);
    let dead = "server_knows = { server = 'wins', name = 'client', state = 'tombstone' }";
    let tombstone = "at = '1h'\ntombstone_record = { on = 'wins', name = 'CLIENT#20' }";
    step_decides(ONE_SERVER, tombstone, dead);
}

#[test]
fn delete_owner_forgets_an_owner_with_its_records() {
    step_decides(
        SITES,
        "at = '1h'\ndelete_owner = { on = 'wins-b', owner = 'wins-a' }",
        "from = '30min'\nowner_known = { server = 'wins-b', owner = 'wins-a', at_most = 0 }",
    );
}

/// A step that inserts a replica that its owner never had.
const INVENTED: &str = "at = '1h'\n[step.put_record]\non = 'wins-b'\nname = 'FAKE#20'\n\
                        kind = 'multihomed'\nowner = 'wins-a'\nversion = 3\n\
                        addresses = ['10.1.0.77', '10.1.0.78']\n";

#[test]
fn put_record_invents_and_check_consistency_finds_out() {
    // The inline form is: put_record = { on = "wins-b", ... }
    step_decides(
        SITES,
        INVENTED,
        "server_knows = { server = 'wins-b', name = 'FAKE#20', kind = 'multihomed', \
         owner = 'wins-a', version_min = 3, version_max = 3 }",
    );
    step_decides(
        &format!("{SITES}\n[[step]]\n{INVENTED}"),
        "at = '2h'\ncheck_consistency = { on = 'wins-b' }",
        "from = '1h 10min'\nserver_lacks = { server = 'wins-b', name = 'FAKE#20' }",
    );
}

#[test]
fn stop_wins_and_start_wins_leave_the_host_alone() {
    let stop = "at = '1h'\nstop_wins = 'wins'";
    let serves = "[[expect]]\nalways = 'it'\nfrom = '30min'\n\
                  server_knows = { server = 'wins', name = 'wins' }";
    let (without, with) = without_and_with(&format!("{ONE_SERVER}{serves}"), stop);
    assert!(holds(&without, "it") && !holds(&with, "it"));
    let back = "from = '1h 10min'\nrecord_count = { server = 'wins', at_least = 5 }";
    let stopped = format!("{ONE_SERVER}\n[[step]]\n{stop}\n");
    step_decides(&stopped, "at = '2h'\nstart_wins = 'wins'", back);
}

#[test]
fn a_claim_is_a_packet_and_nothing_else() {
    let claim = "at = '1h'\n\
                 claim = { on = 'client', server = 'wins', name = 'SQL#20', kind = 'multihomed', \
                 address = '10.1.0.99' }";
    step_decides(
        ONE_SERVER,
        claim,
        "server_knows = { server = 'wins', name = 'SQL#20', kind = 'multihomed', \
         addresses = ['10.1.0.99'] }",
    );
    let claimed = format!("{ONE_SERVER}\n[[step]]\n{}\n", claim.replace("10.1.0.99", "client"));
    step_decides(
        &claimed,
        "at = '2h'\nclaim = { on = 'client', server = 'wins', name = 'SQL#20', release = true }",
        "server_knows = { server = 'wins', name = 'SQL#20', state = 'released' }",
    );
}

#[test]
fn release_refresh_gives_every_name_a_new_version() {
    // Eleven names are registered at first: three hosts, three names each, and two groups.
    step_decides(
        ONE_SERVER,
        "at = '1h'\nrelease_refresh = 'client'",
        "server_knows = { server = 'wins', name = 'client', version_min = 12 }",
    );
}

#[test]
fn a_service_can_start_later_than_its_host() {
    let text = |after: &str| {
        let wins = format!("wins = {{ starts_after = '{after}', renewal_interval");
        let expect = "[[expect]]\ngoal = 'it'\n\
                      server_knows = { server = 'wins', name = 'wins' }\nwithin = '2min'\n";
        ONE_SERVER.replace("wins = { renewal_interval", &wins) + expect
    };
    assert!(holds(&run(&text("0s")), "it"));
    assert!(!holds(&run(&text("5min")), "it"));
    let off = "[[step]]\nat = '2min'\nshut_down = 'wins'\n";
    assert!(!holds(&run(&(text("5min") + off)), "it"), "off before it came to that");
}

#[test]
fn disabling_netbios_or_removing_servers_survives_a_restart() {
    for step in ["netbios_off = 'ghost'", "set_wins_servers = { on = 'ghost', servers = [] }"] {
        let result = run(&format!(
            "{ONE_SERVER}step = [{{ at = '5min', {step} }}]
             fault = [{{ at = '2h', lasts = '1min', reboot = 'ghost' }}]
             [[expect]]
             reach = 'gone'
             from = '9h'
             server_lacks = {{ server = 'wins', name = 'ghost' }}"
        )
        .replace("3h", "10h"));
        assert_eq!(result.first_failure(), None, "{step}");
    }
}
