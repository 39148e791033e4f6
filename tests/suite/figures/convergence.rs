//! Tests the convergence time and the headline on networks that have a working day and faults that repeat.

use crate::lab::{self, figure};
use crate::lab::{blamed, charge};
use crate::support::files::{arg, temp_file};
use crate::support::program::output_of;
use winstorm_explore::RunOptions;
use winstorm_scenario::metrics::HarmKind;
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_test_support::assert_contains;

const CONVERGENCE: &str = "fault.cut.convergence_time";

/// A hub and two branches that pull every 30 minutes.
const SITES: &str = r#"
title = "three sites"
duration = "8h"
subnet = { hq = "10.0.0.0/24", east = "10.1.0.0/24", west = "10.2.0.0/24" }
link.to-east.joins = ["hq", "east"]
link.to-west.joins = ["hq", "west"]
host.wins-hq = { on = "hq", wins.partners = ["wins-east", "wins-west"] }
host.wins-east = { on = "east", wins.partners = ["wins-hq"] }
host.wins-west = { on = "west", wins.partners = ["wins-hq"] }
"#;

/// Computers that start all morning in both branches.
const MORNING: &str = r#"
host."east-{1..20}" = { on = "east", boot = "02:00..05:00", nbt.servers = ["wins-east"] }
host."west-{1..20}" = { on = "west", boot = "02:00..05:00", nbt.servers = ["wins-west"] }
"#;

/// One computer that starts behind a line which fails 18 times, and is back for good at 04:54.
const FLAP: &str = r#"
title = "a flapping line"
duration = "8h"
subnet = { hq = "10.0.0.0/24", branch = "10.1.0.0/24" }
link.wan.joins = ["hq", "branch"]
host.wins-hq = { on = "hq", boot = "00:01", wins.partners = ["wins-branch"] }
host.wins-branch = { on = "branch", wins.partners = ["wins-hq"] }
host.early = { on = "branch", nbt.servers = ["wins-branch"] }
host.pc = { on = "branch", boot = "02:01", nbt.servers = ["wins-branch"] }
fault = [{ label = "cut", at = "02:00", every = "10min", until = "05:00", lasts = "4min", link_down = "wan" }]
"#;

/// Returns a fault `cut` of the line to the east, with further `keys`.
fn cut(keys: &str) -> String {
    format!("[[fault]]\nlabel = 'cut'\nlink_down = 'to-east'\n{keys}\n")
}

fn run_with_charts(text: &str) -> RunResult {
    lab::run_plan(&lab::plan(text), RunOptions { lanes: true, ..RunOptions::default() })
}

fn overview(result: &RunResult) -> String {
    let charts = winstorm_report::charts(result);
    charts.iter().find(|chart| chart.name() == "overview").expect("there is an overview").svg()
}

fn headlines(result: &RunResult) -> Vec<&str> {
    result.account.headlines.iter().map(|headline| headline.metric.as_str()).collect()
}

fn is_lower_bound(result: &RunResult) -> bool {
    result.metric(CONVERGENCE).expect("the fault has a convergence time").is_lower_bound
}

#[test]
fn a_blip_in_the_morning_gets_the_ordinary_lag_and_a_longer_outage_ends_no_sooner() {
    let mut previous = 0.0;
    for seconds in [1, 600, 1800, 3600] {
        let fault = cut(&format!("at = '02:30'\nlasts = '{seconds}s'"));
        let time = figure(&lab::run(&format!("{SITES}{MORNING}{fault}")), CONVERGENCE);
        assert!(0.0 < time && time <= 3600.0, "{time} s after {seconds} s");
        assert!(f64::from(seconds) + time >= previous);
        previous = f64::from(seconds) + time;
    }
}

#[test]
fn laptops_that_travel_after_the_repair_do_not_lengthen_the_convergence_time() {
    let time = |seed, until: &str| {
        let text = format!(
            "{SITES}host.'laptop-{{1..30}}' = {{ on = 'hq', nbt.servers = ['wins-hq'] }}
             workload.travel.roaming = {{ hosts = 'laptop-*', to = ['hq', 'east', 'west'], \
             every = '2h', until = '{until}' }}\n{}",
            cut("at = '03:00'\nlasts = '1h'")
        );
        figure(&lab::run_seed(&text, seed), CONVERGENCE)
    };
    for seed in 1..=8 {
        assert!(time(seed, "08:00") <= time(seed, "04:00") + 1.0, "seed {seed}");
    }
}

#[test]
fn the_chart_shows_what_each_server_lacks_until_the_slowest_has_caught_up() {
    let fault = cut("at = '02:30'\nlasts = '40min'");
    let result = run_with_charts(&format!("{SITES}{MORNING}{fault}"));
    let [recovery] = &result.measured.recoveries[..] else {
        panic!("{:?}", result.measured.recoveries)
    };
    let zero_at = |name: &str| {
        let (_, points) = recovery.backlogs.iter().find(|(own, _)| own == name).expect(name);
        let &(at, count) = points.last().expect("a line has points");
        assert_eq!(count, 0.0);
        at
    };
    // The names of the east reach the west only through the hub.
    assert!(zero_at("wins-hq") < zero_at("wins-west"));
    let converged = zero_at("wins-west").max(zero_at("wins-east"));
    assert!((converged - 11_400.0 - figure(&result, CONVERGENCE)).abs() < 1e-6);
    assert_contains(&overview(&result), &["Earlier changes that each server lacks"]);
}

#[test]
fn a_repeated_fault_has_one_figure_from_its_last_end_and_a_bar_for_each_occurrence() {
    let goal =
        "[[expect]]\ngoal = 'agree'\ndatabases_agree = true\nafter = 'heal of cut'\nwithin = '1h'";
    let result = run_with_charts(&format!("{FLAP}{goal}"));
    let names = result.metrics.iter().map(|metric| metric.name.as_str());
    let of_fault = Vec::from_iter(names.filter(|name| name.starts_with("fault.")));
    assert_eq!(of_fault, [CONVERGENCE, "fault.cut.packets_sent"]);
    assert_eq!(figure(&result, CONVERGENCE).round(), 37.5 * 60.0);
    assert_eq!(result.verdict(), Verdict::Pass);
    assert_contains(&overview(&result), &["cut, 4 min, 18 times"]);
}

#[test]
fn the_lookups_that_a_repeated_fault_fails_are_counted_once() {
    let text = format!(
        "{FLAP}workload.w.lookups = {{ hosts = 'desk', names = 'wins-hq', every = '10s', from = '1h', \
         cache = false }}
         host.desk = {{ on = 'branch', nbt = {{ servers = ['wins-hq'], node_type = 'P' }} }}"
    );
    let result = blamed(&text);
    assert!(figure(&result, "lookup.failed") > 18.0);
    assert_eq!(charge(&result, "cut", HarmKind::FailedLookups), figure(&result, "lookup.failed"));
}

#[test]
fn the_overview_draws_the_other_faults_of_its_period() {
    let slow = "[[fault]]\nlabel = 'stall'\nat = '02:35'\nlasts = '2min'\n\
                slow_disk = { on = 'wins-hq', factor = 10 }";
    let fault = cut("at = '02:30'\nlasts = '40min'");
    let chart = overview(&run_with_charts(&format!("{SITES}{MORNING}{fault}{slow}")));
    assert_contains(&chart, &["cut, 40 min", "stall (wins-hq"]);
}

#[test]
fn a_fault_that_is_active_at_the_end_has_a_lower_bound_if_it_holds_up_replication() {
    for keys in ["at = '02:30'", "at = '02:30'\nevery = '3h'\nlasts = '179min'"] {
        assert!(is_lower_bound(&lab::run(&format!("{SITES}{MORNING}{}", cut(keys)))), "{keys}");
    }
    // Nothing changes any more, or the fault lets every pull pass.
    let delay = "[[fault]]\nlabel = 'cut'\nat = '02:30'\ndelay = { on = 'to-east', by = '5ms' }";
    let evening = MORNING.replace("05:00", "08:00");
    for text in [format!("{SITES}{}", cut("at = '02:30'")), format!("{SITES}{evening}{delay}")] {
        assert_eq!(lab::run(&text).metric(CONVERGENCE), None, "{text}");
    }
}

#[test]
fn a_filter_has_a_figure_if_it_covers_replication_although_no_pull_met_it() {
    for (port, has_figure) in [(42, true), (80, false)] {
        let block = format!("block = {{ to = 'wins-east', ports = [{port}] }}");
        let text =
            format!("{SITES}fault = [{{ label = 'cut', at = '02:30', lasts = '1s', {block} }}]");
        assert_eq!(lab::run(&text).metric(CONVERGENCE).is_some(), has_figure);
    }
}

#[test]
fn a_fault_during_which_nothing_changed_converges_at_once() {
    let result = lab::run(&format!("{SITES}{}", cut("at = '02:30'\nlasts = '1h'")));
    assert_eq!((figure(&result, CONVERGENCE), is_lower_bound(&result)), (0.0, false));
}

#[test]
fn a_server_that_replicates_with_nobody_never_converges_unless_it_is_installed_later() {
    let run = |boot: &str| {
        let lone = format!("host.lone = {{ on = 'hq', wins = true, boot = '{boot}' }}\n");
        lab::run(&format!("{SITES}{lone}{}", cut("at = '02:30'\nlasts = '1h'")))
    };
    assert!(is_lower_bound(&run("00:00")));
    assert!(!is_lower_bound(&run("04:00")));
}

#[test]
fn a_name_that_two_sites_claim_counts_until_all_servers_agree_on_it() {
    let text = format!(
        "{SITES}host.one = {{ on = 'east', nbt.servers = ['wins-east'] }}
         host.two = {{ on = 'west', nbt.servers = ['wins-west'] }}\n{}",
        cut("at = '02:30'\nlasts = '30min'")
    );
    for seed in 1..=6 {
        let claims = "[[step]]\nat = '02:40'\nregister = { on = 'one', name = 'TWIN#20' }\n\
                      [[step]]\nat = '02:41'\nregister = { on = 'two', name = 'TWIN#20' }";
        let result = lab::run_seed(&format!("{text}{claims}"), seed);
        // The claims are the only changes after the start, so the servers disagree for exactly as long.
        let quiet = lab::run_seed(&text, seed);
        let [disagreed, at_start] =
            [&result, &quiet].map(|run| figure(run, "databases.total_divergence_time"));
        let agreed = 160.0 * 60.0 + disagreed - at_start;
        let converged = 180.0 * 60.0 + figure(&result, CONVERGENCE);
        assert!((agreed - converged).abs() < 1.0, "seed {seed}: {agreed} and {converged}");
    }
}

#[test]
fn a_change_that_is_destroyed_before_any_pull_does_not_count() {
    // The computer is gone too, and so cannot register again.
    let text = format!(
        "{SITES}host.pc = {{ on = 'east', boot = '02:31', nbt.servers = ['wins-east'] }}
         fault = [
             {{ label = 'cut', at = '02:30', lasts = '10min', link_down = 'to-east' }},
             {{ at = '02:33', power_cut = 'pc' }},
             {{ at = '02:34', lasts = '1min', restore = {{ on = 'wins-east', image = '02:00' }} }},
         ]"
    );
    assert_eq!(figure(&lab::run(&text), CONVERGENCE), 0.0);
}

#[test]
fn a_wiped_server_converges_when_it_has_the_records_of_the_others_again() {
    let text = format!(
        "{SITES}fault = [
             {{ label = 'cut', at = '02:30', lasts = '1min', wipe = 'wins-east' }},
             {{ at = '02:30', lasts = '20min', link_down = 'to-east' }},
         ]"
    );
    let result = lab::run(&text);
    assert!(figure(&result, CONVERGENCE) > 19.0 * 60.0 && !is_lower_bound(&result));
}

#[test]
fn a_convergence_time_that_is_only_a_boot_is_no_headline() {
    for fault in ["lasts = '10min', power_cut = 'wins-east'", "reboot = 'wins-east'"] {
        let result =
            lab::run(&format!("{SITES}fault = [{{ label = 'cut', at = '02:30', {fault} }}]"));
        assert!((30.0..60.0).contains(&figure(&result, CONVERGENCE)), "{fault}");
        assert_eq!(headlines(&result), [""; 0]);
    }
}

#[test]
fn without_a_fault_the_replication_lag_leads() {
    let crowd = MORNING.replace("1..20", "1..100");
    assert_eq!(headlines(&lab::run(&format!("{SITES}{crowd}")))[0], "replication.lag");
}

#[test]
fn a_failover_time_does_not_lead_while_lookups_fail_at_the_secondary() {
    let leader = |partners: &str| {
        let text = format!(
            "title = 'a failover'\nduration = '3h'\nsubnet.lan = '10.1.0.0/24'
             host.a = {{ on = 'lan', wins.partners = [{}] }}
             host.b = {{ on = 'lan', wins.partners = [{}] }}
             host.files = {{ on = 'lan', nbt.servers = ['a'] }}
             host.pc = {{ on = 'lan', nbt = {{ servers = ['a', 'b'], node_type = 'P' }} }}
             workload.w.lookups = {{ hosts = 'pc', names = 'files', every = '1min', from = '1h', \
             cache = false }}
             fault = [{{ label = 'cut', at = '2h', lasts = '30min', power_cut = 'a' }}]",
            partners.replace('_', "b"),
            partners.replace('_', "a"),
        );
        headlines(&lab::run(&text))[0].to_string()
    };
    assert_eq!(leader("'_'"), "failover.time");
    assert_eq!(leader(""), "lookup.failed");
}

#[test]
fn browse_lists_have_a_figure_for_a_partition_that_later_servers_do_not_lengthen() {
    let member = "nbt.servers = ['pdc'], nbt.domain = 'corp'";
    let run = |late: &str| {
        run_with_charts(&format!(
            "title = 'a router fails'\nduration = '8h'\ndomain.corp = 'CORP'
             subnet = {{ head = '10.1.0.0/24', shop = '10.2.0.0/24' }}
             router.gate.on = ['head', 'shop']
             host.pdc = {{ on = 'head', wins = true, browser = true, {member}, nbt.role = 'pdc' }}
             host.'pc-{{1..5}}' = {{ on = 'shop', boot = '00:01..00:12', browser = true, {member} }}
             host.'late-{{1..9}}' = {{ on = 'head', boot = '{late}', {member}, \
             browser.maintain_server_list = 'no' }}
             fault = [{{ label = 'cut', at = '04:00', lasts = '2h', router_down = 'gate' }}]"
        ))
    };
    let name = "fault.cut.list_recovery_time";
    let (quiet, lively) = (run("off"), run("06:00..07:00"));
    assert_eq!(headlines(&lively)[0], name);
    assert!((figure(&lively, name) - figure(&quiet, name)).abs() < 1.0);

    // The chart of completeness counts entries, and knows nothing of faults.
    let lines = quiet.charts.series.iter().filter(|series| series.chart == "list-completeness");
    let gaps = lines.filter_map(|line| {
        let last_gap = line.points.iter().rposition(|&(_, share)| share < 100.0)?;
        Some(line.points[last_gap + 1].0)
    });
    let complete = gaps.fold(0.0, f64::max);
    assert!((complete - 6.0 * 3600.0 - figure(&quiet, name)).abs() < 30.0, "{complete}");
}

#[test]
fn a_later_wipe_does_not_reopen_a_dispute_about_the_domain_controllers() {
    let controllers = r#"
        domain.corp = "CORP"
        host.pdc = { on = "east", nbt = { servers = ["wins-east"], domain = "corp", role = "pdc" } }
        host.bdc = { on = "west", nbt = { servers = ["wins-west"], domain = "corp", role = "bdc" } }
    "#;
    let text = [SITES, MORNING, controllers, &cut("at = '02:30'\nlasts = '40min'")].concat();
    let wipe = "[[fault]]\nat = '07:00'\nlasts = '5min'\nwipe = 'wins-hq'";
    let [plain, wiped] = ["", wipe].map(|later| run_with_charts(&(text.clone() + later)));
    assert_eq!(figure(&wiped, CONVERGENCE), figure(&plain, CONVERGENCE));
    // The wiped server had the records of the night long before.
    assert!(figure(&wiped, "replication.lag") < 3.0 * 3600.0);
}

#[test]
fn the_lag_of_a_new_server_counts_from_its_first_start() {
    let text = [SITES, MORNING]
        .concat()
        .replace("on = \"west\", wins", "on = 'west', boot = '06:00', wins");
    let text = text.replace("[\"wins-west\"] }", "['wins-hq'] }");
    assert!(figure(&run_with_charts(&text), "replication.lag") < 3700.0);
}

#[test]
fn a_line_that_flaps_until_the_end_has_a_lower_bound_although_pulls_are_suspended() {
    for duration in ["7h", "450min", "8h"] {
        let flap = cut("at = '02:00'\nevery = '50min'\nlasts = '45min'");
        let text = [SITES, MORNING, &flap].concat().replace("8h", duration);
        let result = run_with_charts(&text);
        assert_eq!(headlines(&result)[0], CONVERGENCE, "{duration}");
        assert!(is_lower_bound(&result));
    }
}

#[test]
fn a_server_that_another_fault_keeps_off_is_not_booting() {
    let faults = "fault = [{ label = 'cut', at = '02:00', lasts = '10min', power_cut = 'wins-hq' },
                           { at = '02:05', lasts = '3h', power_cut = 'wins-hq' }]";
    let result = run_with_charts(&[SITES, faults].concat());
    assert!(
        figure(&result, CONVERGENCE) > 10_000.0 && !result.measured.recoveries[0].is_mostly_boot
    );
}

#[test]
fn on_an_ordinary_day_the_lag_has_the_first_chart_and_why_follows_the_slowest_record() {
    let text = [SITES, &MORNING.replace("1..20", "1..30")].concat();
    let result = run_with_charts(&text);
    assert_eq!(headlines(&result), ["replication.lag"]);
    assert_eq!(winstorm_report::charts(&result)[0].name(), "replication-lag");

    let (_folder, file) = temp_file("day.toml", &text);
    let why = output_of(0, &["why", arg(&file), "--metric", "replication.lag"]);
    assert_contains(&why, &["waits: the longest replication lag is", "wins-hq waits for its next"]);
}

#[test]
fn a_failover_that_spans_two_occurrences_of_a_fault_is_one_failover() {
    let text = r#"
        title = "no network for the nodes"
        duration = "20min"
        subnet = { lan = "10.1.0.0/24", heart = "10.9.0.0/24" }
        host."node-{1..2}" = { on = ["lan", "heart"], profile = "w2k" }
        host.pc.on = "lan"
        [cluster.c]
        nodes = "node-*"
        networks = { lan = "all", heart = "internal" }
        quorum = "quorum"
        disk.quorum.letter = "Q"
        group.app.resource.ip = { type = "ip-address", address = "10.1.0.60" }
        [[fault]]
        label = "cut"
        at = "700s"
        lasts = "291s"
        every = "358s"
        cut_network = { network = "lan", nodes = "node-*", way = "both" }
    "#;
    let result = run_with_charts(text);
    assert!(figure(&result, "failover.time") > 358.0);
}

#[test]
fn a_laptop_that_keeps_moving_between_two_servers_is_no_dispute() {
    let time = |seed, until: &str| {
        let text = format!(
            "{SITES}host.'laptop-{{1..6}}' = {{ on = 'east', nbt.servers = ['wins-east', 'wins-hq'] }}
             workload.travel.roaming = {{ hosts = 'laptop-*', to = ['hq', 'east', 'west'], \
             every = '10min', from = '02:00', until = '{until}' }}\n{}",
            cut("at = '02:30'\nlasts = '40min'")
        );
        figure(&lab::run_seed(&text, seed), CONVERGENCE)
    };
    // A later move can decide a challenge, and so cost one more pull on each hop.
    for seed in 1..=8 {
        let (lively, quiet) = (time(seed, "08:00"), time(seed, "03:10"));
        assert!(lively <= quiet + 3600.0, "seed {seed}: {lively} s, but {quiet} s without moves");
    }
}

#[test]
fn a_failover_time_does_not_lead_while_the_secondary_gives_an_old_address() {
    let text =
        "title = 'a failover'\nduration = '3h'\nsubnet.lan = '10.1.0.0/24'
         host.a = { on = 'lan', wins = { partners = ['b'], pull_interval = '4h' } }
         host.b = { on = 'lan', boot = '10min', wins = { partners = ['a'], pull_interval = '4h' } }
         host.files = { on = 'lan', nbt.servers = ['a'] }
         host.pc = { on = 'lan', nbt = { servers = ['a', 'b'], node_type = 'P' } }
         workload.w.lookups = { hosts = 'pc', names = 'files', every = '1min', from = '1h', cache = false }
         step = [{ at = '30min', roam = { on = 'files', to = 'lan', address = '10.1.0.99' } }]
         fault = [{ label = 'cut', at = '2h', lasts = '30min', power_cut = 'a' }]";
    assert_eq!(headlines(&blamed(text))[..2], ["loss.stale_answers", "failover.time"]);

    // One client's stale answers are no news beside the failovers of a whole office.
    let office = "\nhost.'desk-{1..60}' = { on = 'lan', nbt.servers = ['a', 'b'] }
        workload.day.lookups = { hosts = 'desk-*', names = 'pc', every = '5min', from = '1h', cache = false }";
    assert_eq!(headlines(&blamed(&[text, office].concat()))[0], "failover.time");
}

#[test]
fn hosts_that_a_fault_keeps_from_being_found_are_news() {
    let fault = "[[fault]]\nlabel = 'cut'\nat = '02:30'\nlasts = '2h'\npower_cut = 'wins-east'";
    let result = blamed(&[SITES, &MORNING.replace("1..20", "1..100"), fault].concat());
    assert!(headlines(&result).contains(&"client.time_until_found"), "{:?}", headlines(&result));
}

#[test]
fn after_a_fault_that_did_nothing_the_replication_lag_leads() {
    let crowd = MORNING.replace("1..20", "1..100");
    let result = blamed(&format!("{SITES}{crowd}{}", cut("at = '01:30'\nlasts = '1min'")));
    assert_eq!(headlines(&result)[0], "replication.lag");
}

#[test]
fn without_blame_a_convergence_time_that_waited_for_another_fault_does_not_lead() {
    let result = lab::run(include_str!("../data/blame/suspended-pulls.toml"));
    assert_eq!(headlines(&result)[0], "fault.link-down-to-north.convergence_time");
}

#[test]
fn the_chart_of_the_browse_lists_counts_each_server_once() {
    let member = "browser = true, nbt.servers = ['pdc'], nbt.domain = 'corp'";
    let result = run_with_charts(&format!(
        "title = 'a controller keeps restarting'\nduration = '8h'\ndomain.corp = 'CORP'
         subnet = {{ head = '10.1.0.0/24', shop = '10.2.0.0/24' }}
         router.gate.on = ['head', 'shop']
         host.pdc = {{ on = 'head', wins = true, {member}, nbt.role = 'pdc' }}
         host.'desk-{{1..5}}' = {{ on = 'head', boot = '00:01..00:12', {member} }}
         host.'pc-{{1..5}}' = {{ on = 'shop', boot = '00:01..00:12', {member} }}
         fault = [{{ label = 'cut', at = '02:00', every = '10min', lasts = '1s', reboot = 'pdc' }}]"
    ));
    let [(_, points)] = &result.measured.recoveries[0].backlogs[..] else { panic!("one line") };
    let most = points.iter().map(|&(_, count)| count).fold(0.0, f64::max);
    assert!((5.0..=11.0).contains(&most), "{most} of 11 servers");
}

#[test]
fn a_push_with_propagation_passes_a_server_that_has_to_challenge_a_moved_host() {
    let text = "title = 'a chain'\nduration = '2h'
        subnet = { a = '10.0.0.0/24', b = '10.1.0.0/24' }
        router.r.on = ['a', 'b']
        host.first = { on = 'a', wins = { partners = ['second'], pull_interval = '6h' } }
        host.second = { on = 'b', wins = { partners = ['first', 'third'], pull_interval = '6h' } }
        host.third = { on = 'b', wins = { partners = ['second'], pull_interval = '6h' } }
        host.laptop = { on = 'b', boot = '00:10', nbt.servers = ['second'] }
        host.files = { on = 'a', boot = '00:50', nbt.servers = ['first'] }
        step = [
            { at = '00:40', set_wins_servers = { on = 'laptop', servers = ['first'] } },
            { at = '00:40', roam = { on = 'laptop', to = 'a' } },
            { at = '01:00', replicate = { on = 'first', direction = 'push', propagate = true } },
        ]
        [[expect]]
        goal = 'the names travel'
        after = '01:00'
        within = '1min'
        server_knows = { server = 'third', name = NAME, owner = 'first' }";
    for name in ["'laptop'", "'files'"] {
        let result = lab::run(&text.replace("NAME", name));
        assert_eq!(result.verdict(), Verdict::Pass, "{name}");
    }
}

#[test]
fn a_multihomed_host_counts_until_the_servers_agree_on_its_addresses() {
    let mut text = format!(
        "{SITES}host.laptop = {{ on = 'east', also_on = 'west', boot = '00:30', nbt.servers = ['wins-east'] }}
         fault = [{{ label = 'cut', at = '02:00', lasts = '1h', power_cut = 'wins-hq' }}]\n"
    );
    // The servers pull at fixed times, and only then.
    for (server, boot) in [("hq", "00:00"), ("east", "00:07"), ("west", "00:19")] {
        let keys =
            format!("on = '{server}', boot = '{boot}', wins.push_after_changes = 5000, wins.");
        text = text.replace(&format!("on = \"{server}\", wins."), &keys);
    }
    for (at, to) in [("01:35", "east"), ("01:57", "hq"), ("02:17", "west"), ("02:50", "hq")] {
        text += &format!(
            "[[step]]\nat = '{at}'\nset_wins_servers = {{ on = 'laptop', servers = ['wins-{to}'] }}
             [[step]]\nat = '{at}'\nroam = {{ on = 'laptop', to = '{to}' }}\n"
        );
    }
    let result = lab::run(&text);
    assert!(result.metric("databases.total_divergence_time").unwrap().is_lower_bound);
    assert!(is_lower_bound(&result));
}
