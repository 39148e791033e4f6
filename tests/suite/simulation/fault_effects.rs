//! Checks that every kind of fault has its characteristic effect, by comparing each with the same
//! scenario without it.

use crate::lab::{
    ONE_SERVER, SITES, count, errors_of, figure, holds, run, run_seed, running_scenarios,
    warnings_of,
};
use crate::reports::cluster_reports::{BASE as CLUSTER, last_reported};
use crate::support::files::read_file;
use winstorm_base::SortedSet;
use winstorm_scenario::metrics::RunResult;
use winstorm_test_size::sized;

/// Runs a scenario without and with `fault`.
fn without_and_with(base: &str, fault: &str) -> (RunResult, RunResult) {
    (run(base), run(&format!("{base}\n[[fault]]\nlabel = 'f'\n{fault}\n")))
}

fn expecting(base: &str, expects: &str) -> String {
    format!("{base}\n{expects}\n")
}

/// Expectations for southern clients that temporarily lose contact with the north.
const SOUTH_ALONE: &str = r#"
[[expect]]
reach = "the south uses its own server"
current_server = { hosts = "client-s*", server = "wins-b" }
[[expect]]
always = "the north stays"
current_server = { hosts = "client-n*", server = "wins-a" }
from = "5min"
"#;

fn south_is_alone_only_with(fault: &str) {
    let (calm, hit) = without_and_with(&expecting(SITES, SOUTH_ALONE), fault);
    assert!(!holds(&calm, "the south uses its own server"));
    assert!(holds(&hit, "the south uses its own server"));
    for result in [&calm, &hit] {
        assert!(holds(result, "the north stays"));
    }
    assert_eq!(figure(&calm, "lookup.slow"), 0.0);
    assert!(figure(&hit, "lookup.slow") >= 3.0, "each south client waits once");
}

/// Returns the kinds of fault on which an expectation in a shipped scenario depends, as verified by
/// `check --each-entry`. Entries that combine several faults are excluded, because removing one
/// proves nothing about any single fault.
fn needed_by_scenarios() -> SortedSet<String> {
    let mut keys = SortedSet::new();
    for path in running_scenarios() {
        let file: toml::Table = read_file(&path).parse().expect("a scenario");
        let faults = file.get("fault").and_then(toml::Value::as_array).into_iter().flatten();
        let tables = faults.filter_map(toml::Value::as_table);
        let needed = tables.filter(|fault| !fault.contains_key("background"));
        keys.extend(needed.flat_map(|fault| fault.keys().cloned()));
    }
    keys
}

#[test]
fn every_kind_of_fault_is_tested_here_or_needed_by_a_scenario() {
    let source = concat!(
        include_str!("fault_effects.rs"),
        include_str!("triggers.rs"),
        include_str!("sites.rs")
    );
    let needed = needed_by_scenarios();
    let mut kinds: Vec<_> =
        winstorm::plugins().keywords(|p| p.keywords.faults).map(|word| word.key.name).collect();
    let is_here = |kind: &str| {
        ["\\n", "\n", "\""].iter().any(|prefix| source.contains(&format!("{prefix}{kind} = ")))
    };
    kinds.retain(|kind| !is_here(kind) && !needed.contains(*kind));
    assert!(kinds.is_empty(), "no test shows the effect of these faults: {kinds:?}");
}

/// Returns the time at which the quorum disk's group is online after a move, without and with
/// `fault`.
fn move_of_the_quorum(fault: &str) -> [f64; 2] {
    let moves = "[[step]]\nat = '20min'\nmove_group = { group = 'cluster-group', to = 'node-2' }";
    let (calm, hit) = without_and_with(&format!("{CLUSTER}{moves}"), fault);
    [calm, hit].map(|result| last_reported(&result, "Cluster Group is online"))
}

#[test]
fn a_shared_disk_that_is_slow_dirty_or_reset_holds_up_a_move() {
    for fault in [
        "at = '19min'\nslow_disk = { disk = 'quorum', factor = 500 }",
        "at = '19min'\ndirty_volume = 'quorum'",
        "at = '00:20:00.9'\nbus_reset = 'mars'",
    ] {
        let [calm, hit] = move_of_the_quorum(fault);
        assert!(hit > calm + 0.1, "{fault}: {hit} s, {calm} s without");
    }
}

#[test]
fn crash_leaves_a_stale_record() {
    let (calm, hit) = without_and_with(SITES, "at = '1h'\ncrash = 'files'");
    assert_eq!(figure(&calm, "lookup.host_down"), 0.0);
    assert!(figure(&hit, "lookup.host_down") > 500.0, "two hours of six clients");
}

#[test]
fn a_reboot_releases_names_and_a_crash_does_not() {
    let expects = r#"
[[expect]]
reach = "the record is released"
server_knows = { server = "wins-a", name = "files", state = "released" }
"#;
    let base = expecting(SITES, expects);
    let (calm, reboot) = without_and_with(&base, "at = '1h'\nreboot = 'files'");
    let (_, crash) = without_and_with(&base, "at = '1h'\nlasts = '1min'\ncrash = 'files'");
    assert!(!holds(&calm, "the record is released"));
    assert!(holds(&reboot, "the record is released"));
    assert!(!holds(&crash, "the record is released"));
    let names = |result| figure(result, "client.names_registered");
    assert!(names(&reboot) > names(&calm), "the names are registered again");
    assert_eq!(names(&reboot), names(&crash));
}

#[test]
fn power_cut_sends_clients_to_their_second_server() {
    let (calm, hit) = without_and_with(SITES, "at = '1h'\nlasts = '30min'\npower_cut = 'wins-a'");
    assert_eq!(figure(&calm, "client.server_switches"), 0.0);
    assert!(figure(&hit, "client.server_switches") >= 6.0, "all six clients");
    assert!(count(&hit, "fault.f.detection_time") >= 6);
    // The client makes three attempts of 1.5 s each.
    assert!(figure(&hit, "lookup.time") >= 4.5, "{}", figure(&hit, "lookup.time"));
    assert!(figure(&calm, "lookup.time") < 0.5);
}

/// A registration on a slow disk. The lazy commit starts half a second later and takes five
/// seconds. By then the registrant is gone, so the name is not registered again.
const UNFINISHED_COMMIT: &str = include_str!("../data/fault_effects_unfinished_commit.toml");

#[test]
fn crash_and_power_cut_lose_what_is_not_yet_on_the_disk_and_a_reboot_waits_for_it() {
    let kept = |kind: &str, at: &str, seed| {
        let fault = format!("at = '{at}'\nlasts = '1min'\n{kind} = 'wins'");
        let text = format!("{UNFINISHED_COMMIT}\n[[fault]]\nlabel = 'f'\n{fault}\n");
        let result = run_seed(&text, seed);
        assert!(holds(&result, "the name is known before"), "{kind}, seed {seed}");
        holds(&result, "the name is known afterwards")
    };
    for kind in ["crash", "power_cut"] {
        assert!((0..12).any(|seed| !kept(kind, "20min 3s", seed)), "{kind} while it is written");
        assert!((0..4).all(|seed| kept(kind, "21min", seed)), "{kind} once it is durable");
    }
    assert!((0..4).all(|seed| kept("reboot", "20min 3s", seed)), "a reboot loses nothing");
}

#[test]
fn wipe_forgets_everything_and_a_power_cut_does_not() {
    let expects = r#"
[[fault]]
label = "end of ghost"
at = "10min"
crash = "ghost"
[[expect]]
goal = "the ghost is known afterwards"
server_knows = { server = "wins", name = "ghost" }
after = "31min"
within = "2min"
"#;
    let base = expecting(ONE_SERVER, expects);
    let (calm, wipe) = without_and_with(&base, "at = '30min'\nlasts = '1min'\nwipe = 'wins'");
    let (_, cut) = without_and_with(&base, "at = '30min'\nlasts = '1min'\npower_cut = 'wins'");
    assert!(holds(&calm, "the ghost is known afterwards"));
    assert!(holds(&cut, "the ghost is known afterwards"));
    assert!(!holds(&wipe, "the ghost is known afterwards"));
}

#[test]
fn pause_is_silence_without_forgetting() {
    let expects = r#"
[[expect]]
always = "wins-a has its database open"
server_knows = { server = "wins-a", name = "files" }
from = "10min"
[[expect]]
goal = "wins-a has forgotten nothing"
server_knows = { server = "wins-a", name = "files" }
after = "1h 10min"
within = "1s"
"#;
    let base = expecting(SITES, expects);
    let (calm, paused) = without_and_with(&base, "at = '1h'\nlasts = '10min'\npause = 'wins-a'");
    let (_, cut) = without_and_with(&base, "at = '1h'\nlasts = '10min'\npower_cut = 'wins-a'");
    assert_eq!(figure(&calm, "client.server_switches"), 0.0);
    assert!(figure(&paused, "client.server_switches") >= 6.0);
    assert!(holds(&calm, "wins-a has its database open"));
    assert!(!holds(&paused, "wins-a has its database open"));
    assert!(holds(&paused, "wins-a has forgotten nothing"));
    assert!(!holds(&cut, "wins-a has forgotten nothing"));
    assert!(!holds(&cut, "wins-a has its database open"));
}

#[test]
fn link_down_separates_two_sites() {
    south_is_alone_only_with("at = '1h'\nlasts = '20min'\nlink_down = 'wan'");
}

#[test]
fn router_down_separates_two_sites() {
    south_is_alone_only_with("at = '1h'\nlasts = '20min'\nrouter_down = 'gate-n'");
}

#[test]
fn a_partition_separates_two_sites() {
    south_is_alone_only_with("at = '1h'\nlasts = '20min'\npartition = ['north', 'south']");
}

#[test]
fn a_one_way_partition_lets_requests_pass_and_no_answers() {
    let script = r#"
[[step]]
label = "claim"
at = "1h 1s"
register = { on = "client-s1", name = "NEW#20" }
[[expect]]
reach = "wins-a has the claim"
server_knows = { server = "wins-a", name = "NEW#20", owner = "wins-a" }
[[expect]]
reach = "the south uses its own server"
current_server = { hosts = "client-s*", server = "wins-b" }
"#;
    let base = expecting(SITES, script);
    let one_way = "at = '1h'\npartition = { from = 'north', to = 'south', one_way = true }";
    let both = "at = '1h'\npartition = { from = 'north', to = 'south' }";
    let (calm, one_way) = without_and_with(&base, one_way);
    let (_, both) = without_and_with(&base, both);
    let came_out = [&calm, &one_way, &both].map(|result| {
        (holds(result, "wins-a has the claim"), holds(result, "the south uses its own server"))
    });
    assert_eq!(came_out, [(true, false), (true, true), (false, true)]);
}

#[test]
fn loss_drops_datagrams_only_where_configured() {
    let (calm, hit) = without_and_with(SITES, "at = '1h'\nloss = { on = 'wan', odds = '1/3' }");
    assert_eq!(figure(&calm, "net.dropped"), 0.0);
    assert!(figure(&hit, "net.dropped") > 200.0, "a third of 720 requests and answers");
    assert!(figure(&hit, "lookup.slow") > 50.0, "each lost one costs 1.5 s");

    let expects = r#"
[[expect]]
always = "the others find the file server"
lookup_success = { at_least = "100%", hosts = ["client-n2", "client-n3", "client-s*"] }
[[expect]]
always = "client-n1 finds it too"
lookup_success = { at_least = "100%", hosts = "client-n1" }
"#;
    let base = expecting(SITES, expects);
    let (calm, hit) =
        without_and_with(&base, "at = '1h'\nloss = { on = 'client-n1', odds = '100%' }");
    assert!(holds(&calm, "client-n1 finds it too"));
    assert!(!holds(&hit, "client-n1 finds it too"));
    assert!(holds(&hit, "the others find the file server"));
}

#[test]
fn loss_in_bursts_defeats_retransmissions() {
    let base = format!(
        "{ONE_SERVER}host.user = {{ on = 'office', boot = '1min', \
         nbt = {{ servers = ['wins'], node_type = 'P' }} }}\n\
         workload.day.lookups = {{ hosts = 'user', names = 'ghost', every = '10s', \
         from = '10min', cache = false }}"
    );
    let with =
        |keys: &str| format!("{base}\n[[fault]]\nat = '5min'\nloss = {{ on = 'user', {keys} }}");
    let failed = |keys| figure(&run(&with(keys)), "lookup.failed");
    let (single, bursts) = (failed("odds = '5%'"), failed("odds = '5%', burst = 10"));
    assert!(bursts > 3.0 * single, "{single} and {bursts} of 1,000 lookups");
    insta::assert_snapshot!("impossible_bursts", errors_of(&with("odds = '80%', burst = 3")));
}

#[test]
fn slow_host_multiplies_processing_times_while_it_lasts() {
    let faults = "at = '1h'\nlasts = '10min'\nslow_host = { on = 'wins-a', factor = 12 }\n\
                  [[fault]]\nat = '55min'\nlasts = '7min'\nslow_host = { on = 'wins-a', factor = 2 }";
    let expects = "[[expect]]\nalways = 'fast'\nlookup_time = { at_most = '100ms' }\n";
    let is_fast = |period: &str| {
        let (calm, hit) = without_and_with(&format!("{SITES}{expects}{period}"), faults);
        assert!(holds(&calm, "fast"));
        holds(&hit, "fast")
    };
    assert!(!is_fast("from = '1h 3min'\nuntil = '1h 9min'"), "a query takes 160 ms");
    assert!(is_fast("from = '1h 11min'"));
    let fault = "[[fault]]\nat = '1h'\nslow_host = { on = ['wins-a', 'files'], factor = 2 }";
    insta::assert_snapshot!(warnings_of(&format!("{SITES}{fault}")), @r"
    warning: this fault has no effect on `files`, which uses no processor time
      --> laboratory:38:1
       |
    38 | [[fault]]
       | ^^^^^^^^^ only some servers have a simulated processor; use `delay` for other hosts
    ");
}

#[test]
fn switch_down_separates_its_hosts_from_all_others_and_from_each_other() {
    let expects = r#"
[host."client-s{1..2}"]
switch = "sw-1"
[host.client-s3]
switch = "sw-2"
[host.printer]
on = "south"
switch = "sw-1"
[workload.print.lookups]
hosts = "client-s1"
names = "printer"
every = "10min"
from = "10min"
cache = false
[[expect]]
always = "the others find the file server"
lookup_success = { at_least = "100%", hosts = ["client-n*", "client-s3"] }
[[expect]]
always = "client-s1 finds something"
lookup_success = { at_least = "1%", hosts = "client-s1" }
from = "1h 1min"
until = "2h"
[[expect]]
always = "all is well afterward"
lookup_success = { at_least = "100%" }
from = "2h 5min"
"#;
    let base = expecting(SITES, expects);
    let (calm, hit) = without_and_with(&base, "at = '1h'\nlasts = '1h'\nswitch_down = 'sw-1'");
    assert!(holds(&calm, "client-s1 finds something"));
    assert!(!holds(&hit, "client-s1 finds something"));
    assert!(holds(&hit, "the others find the file server"));
    assert!(holds(&hit, "all is well afterward"));
}

#[test]
fn delay_makes_answers_late() {
    let fault = "at = '1h'\nlasts = '1h'\ndelay = { on = 'wan', by = '600ms..700ms' }";
    let (calm, hit) = without_and_with(SITES, fault);
    assert!(figure(&calm, "lookup.time") < 0.1);
    let longest = figure(&hit, "lookup.time");
    assert!((1.2..1.5).contains(&longest), "there and back: {longest}");
    assert_eq!(figure(&hit, "lookup.failed"), 0.0);
}

#[test]
fn duplicate_makes_servers_answer_twice() {
    let fault = "at = '1h'\nduplicate = { on = 'wan', odds = '100%' }";
    let (calm, hit) = without_and_with(SITES, fault);
    let answered = |result| figure(result, "wins.positive_responses");
    let more = answered(&hit) - answered(&calm);
    // Three clients make one lookup per minute for two hours.
    assert!((340.0..=440.0).contains(&more), "{} and {}", answered(&calm), answered(&hit));
    assert_eq!(figure(&hit, "lookup.failed"), 0.0);
}

/// A scavenging pass when the ghost's record is 1 h 44 min old, out of a lifetime of 2 h.
const SCAVENGED: &str = r#"
[[fault]]
label = "end of ghost"
at = "10min"
crash = "ghost"
[[step]]
at = "1h 50min"
scavenge = { on = "wins", force = true }
[[expect]]
always = "the ghost's record is active"
server_knows = { server = "wins", name = "ghost" }
from = "10min"
until = "2h"
"#;

#[test]
fn clock_jump_makes_records_old() {
    let base = expecting(ONE_SERVER, SCAVENGED);
    let jump = |by| {
        let fault = format!("at = '1h'\nclock_jump = {{ on = 'wins', by = '{by}' }}");
        without_and_with(&base, &fault)
    };
    let (calm, ahead) = jump("+30min");
    let (_, behind) = jump("-30min");
    assert!(holds(&calm, "the ghost's record is active"));
    assert!(!holds(&ahead, "the ghost's record is active"));
    assert!(holds(&behind, "the ghost's record is active"));
}

#[test]
fn clock_drift_makes_records_old() {
    let base = expecting(ONE_SERVER, &SCAVENGED.replace("1h 50min", "1h 55min"));
    let drift = |by| {
        let fault = format!("at = '2min'\nclock_drift = {{ on = 'wins', by = '{by}' }}");
        without_and_with(&base, &fault)
    };
    let (calm, fast) = drift("+100000ppm");
    let (_, slow) = drift("-100000ppm");
    assert!(holds(&calm, "the ghost's record is active"));
    assert!(!holds(&fast, "the ghost's record is active"), "it gained ten minutes and more");
    assert!(holds(&slow, "the ghost's record is active"));
}

#[test]
fn slow_disk_delays_answers_that_wait_for_it() {
    let script = r#"
[[step]]
label = "claim"
at = "40min"
register = { on = "client", name = "NEW#20" }
[[expect]]
goal = "the name is registered at once"
registered = { hosts = "client" }
after = "claim"
within = "1s"
[[expect]]
goal = "the name is registered"
registered = { hosts = "client" }
after = "claim"
within = "2min"
"#;
    let fault = "at = '30min'\nlasts = '1h'\nslow_disk = { on = 'wins', factor = 200 }";
    let lazy = expecting(ONE_SERVER, script);
    let strict = lazy.replace("renewal_interval", "commit = 'strict', renewal_interval");
    let (calm, hit) = without_and_with(&strict, fault);
    assert!(holds(&calm, "the name is registered at once"));
    assert!(!holds(&hit, "the name is registered at once"));
    assert!(holds(&hit, "the name is registered"));
    let (_, hit) = without_and_with(&lazy, fault);
    assert!(holds(&hit, "the name is registered at once"), "a lazy commit delays no client");
}

/// A full disk rejects only writes that need more space; overwriting still works. The fault
/// therefore takes effect only when the database must grow, which requires many new names.
// rule: database/full-disk
#[test]
#[ignore = "slow"]
fn full_disk_stops_the_service_until_there_is_room() {
    let script = r#"
[host."late-{1..1500}"]
on = "north"
boot = "1h 5min..1h 10min"
nbt = { servers = ["wins-a", "wins-b"] }
[[expect]]
never = "wins-a is without its database"
server_lacks = { server = "wins-a", name = "files" }
from = "5min"
[[expect]]
reach = "the service logs why it stops"
event_logged = { id = 4224, hosts = "wins-a" }
[[expect]]
goal = "wins-a serves again"
server_knows = { server = "wins-a", name = "files" }
after = "1h 30min"
within = "5min"
"#;
    let base = expecting(SITES, script).replace("10.1.0.0/24", "10.1.0.0/20");
    let base = base.replace("10.2.0.0/24", "10.2.16.0/24").replace("address = \"10.1.0.50\"", "");
    let fault = "at = '1h'\nlasts = '30min'\nfull_disk = 'wins-a'";
    let (calm, hit) = without_and_with(&base, fault);
    assert!(holds(&calm, "wins-a is without its database"));
    assert!(!holds(&hit, "wins-a is without its database"));
    assert!(holds(&hit, "wins-a serves again"));
    let granted = |result| figure(result, "client.names_registered");
    assert!(granted(&hit) >= granted(&calm), "the other server takes what wins-a cannot");
    assert!(!holds(&calm, "the service logs why it stops"));
    assert!(holds(&hit, "the service logs why it stops"));
}

fn begins(text: &str, seed: u64) -> Vec<f64> {
    run_seed(text, seed).faults.iter().map(|span| span.from.as_secs_f64()).collect()
}

#[test]
fn at_happens_once_and_lasts_as_drawn() {
    let fault = "at = '1h'\nlasts = '5min..10min'\nlink_down = 'wan'";
    let text = format!("{SITES}\n[[fault]]\n{fault}\n");
    let lengths: Vec<f64> = (0..sized(10, 2))
        .map(|seed| {
            let spans = run_seed(&text, seed).faults;
            assert_eq!((spans.len(), spans[0].from.as_secs_f64()), (1, 3600.0));
            spans[0].until.since(spans[0].from).as_secs_f64()
        })
        .collect();
    assert!(lengths.iter().all(|l| (300.0..=600.0).contains(l)), "{lengths:?}");
    assert!(lengths.iter().any(|l| *l != lengths[0]), "each seed draws its own");
}

#[test]
fn every_happens_again_until_its_end() {
    let every = |more: &str| {
        let fault = format!("every = '20min'\nlasts = '1min'\nlink_down = 'wan'\n{more}");
        begins(&format!("{SITES}\n[[fault]]\n{fault}\n"), 1)
    };
    assert_eq!(every("at = '1h'\nuntil = '2h'"), [3600.0, 4800.0, 6000.0]);
    let all_day: Vec<f64> = (1..9).map(|n| f64::from(n) * 1200.0).collect();
    assert_eq!(every(""), all_day, "the first after one gap, none at the end of the run");
}

#[test]
fn between_is_drawn_from_its_window() {
    let fault = "between = '01:00..02:00'\nlasts = '1min'\nlink_down = 'wan'";
    let text = format!("{SITES}\n[[fault]]\n{fault}\n");
    let drawn: Vec<f64> = (0..sized(20, 8)).flat_map(|seed| begins(&text, seed)).collect();
    assert_eq!(drawn.len() as u64, sized(20, 8));
    assert!(drawn.iter().all(|at| (3600.0..=7200.0).contains(at)), "{drawn:?}");
    assert!(drawn.iter().any(|at| *at < 5400.0) && drawn.iter().any(|at| *at > 5400.0));
    assert_eq!(begins(&text, 7), begins(&text, 7), "a seed draws the same again");
}

#[test]
fn one_half_and_some_of_a_set_are_hit() {
    for (who, left) in [("one of client-*", 5), ("half of client-*", 3), ("2 of client-*", 4)] {
        let share = |hosts: u32| {
            format!(
                "[[expect]]\nalways = '{hosts} are left'\nfrom = '1h'\n\
                 registered = {{ hosts = 'client-*', at_least = '{hosts}/6' }}\n"
            )
        };
        let text = expecting(SITES, &(share(left) + &share(left + 1)));
        let (calm, hit) = without_and_with(&text, &format!("at = '1h'\ncrash = '{who}'"));
        assert!(holds(&calm, &format!("{} are left", left + 1)), "{who}");
        assert!(holds(&hit, &format!("{left} are left")), "{who}");
        assert!(!holds(&hit, &format!("{} are left", left + 1)), "{who}");
    }
}

#[test]
fn a_fault_leaves_other_rng_streams_unchanged() {
    let first = "[[fault]]\nlabel = 'a'\nbetween = '01:00..02:00'\ncrash = 'one of client-*'\n";
    let second = "[[fault]]\nlabel = 'b'\nbetween = '01:00..02:00'\npause = 'one of client-*'\n";
    let when = |text: String| {
        let faults = run(&text).faults;
        faults.iter().find(|f| f.name == "a").expect("it happens").from
    };
    assert_eq!(when(format!("{SITES}\n{first}")), when(format!("{SITES}\n{second}\n{first}")));
}

#[test]
fn a_crashed_application_restarts_in_place_and_a_broken_one_moves() {
    let cluster = "title = 'shop'\nduration = '6min'\nsubnet.lan = '10.1.0.0/24'\n\
                   host.'node-{1..2}' = { on = 'lan', profile = 'w2019' }\n\
                   [cluster.prod]\nnodes = 'node-*'\nnetworks.lan = 'all'\n\
                   group.shop.resource.app = { type = 'generic-application', command = 'shop.exe' }";
    for (fault, owner) in
        [("application_crash = 'app'", "node-1"), ("application_broken = 'app'", "node-2")]
    {
        let plan = crate::lab::plan(&format!("{cluster}\n[[fault]]\nat = '3min'\n{fault}"));
        let result = crate::lab::run_default(&plan);
        let shop = result.measured.services.iter().find(|service| service.name == "shop").unwrap();
        assert_eq!((shop.outages.len(), shop.served_by), (1, plan.host(owner)), "{fault}");
    }
}
