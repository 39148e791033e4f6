//! Tests the catch-up time and the lost data of availability groups, against their closed forms.

use crate::history::Case;
use winstorm_scenario::metrics::{CauseRole, Metric, Verdict};
use winstorm_test_support::assert_contains;

const CATCH_UP: &str = "cluster.sales.catch_up_time";
const LOST: &str = "cluster.sales.lost_data";
const AG: &str = "cluster.prod.group.sales.resource.ag";
const SYNCHRONOUS: &str =
    "cluster.prod.group.sales.resource.ag.replica.sql-2.availability_mode=synchronous-commit";
const BUG: &str = "cluster.prod.injected_bugs=['commits-before-record']";
/// The write rate and the bandwidth in Mbit/s, and the length of the cut in seconds.
const LINKS: [(u32, u32, u32); 4] = [(4, 10, 180), (1, 2, 120), (80, 100, 90), (10, 45, 300)];

fn run(faults: &[String], steps: &[String], more: &[&str]) -> Case {
    let lists = [format!("fault=[{}]", faults.join(",")), format!("step=[{}]", steps.join(","))];
    let mut overrides = [&[&*lists[0], &*lists[1]], more].concat();
    if !more.iter().any(|own| own.starts_with("expect=")) {
        overrides.push("expect=[]");
    }
    Case::run_in("scenarios/failover-cluster", "catching-up-and-lost-data", &overrides)
}

fn run_at(rate: u32, bandwidth: u32, faults: &[String], steps: &[String]) -> Case {
    run(
        faults,
        steps,
        &[
            &format!("{AG}.write_rate={rate}Mbit/s"),
            &format!("link.wan.bandwidth={bandwidth}Mbit/s"),
        ],
    )
}

fn cut(at: u32, lasts: u32) -> String {
    let block = "block = { to = 'sql-*', ports = [5022] }";
    format!("{{ label = 'cut-{at}', at = '{at}s', lasts = '{lasts}s', {block} }}")
}

fn entry(at: u32, keys: &str) -> String {
    format!("{{ at = '{at}s', {keys} }}")
}

fn dies(at: u32) -> String {
    entry(at, "power_cut = 'sql-1'")
}

fn force(at: u32, to: &str) -> String {
    let keys = format!("group = 'sales', to = '{to}', through = '{to}', allow_data_loss = true");
    entry(at, &format!("move_group = {{ {keys} }}"))
}

fn none_of(name: &str) -> String {
    format!("expect=[{{ always = 'it', metric = {{ name = '{name}', at_most = '0s' }} }}]")
}

fn metric<'a>(case: &'a Case, name: &str) -> &'a Metric {
    case.result.metric(name).expect(name)
}

#[track_caller]
fn assert_near(measured: f64, expected: u32) {
    assert!((measured / f64::from(expected) - 1.0).abs() <= 0.05, "{measured} is not {expected}");
}

#[test]
fn both_figures_agree_with_their_closed_forms() {
    for (rate, bandwidth, length) in LINKS {
        let catch_up = rate * length / (bandwidth - rate);
        let healed = run_at(rate, bandwidth, &[cut(240, length)], &[]);
        assert_near(metric(&healed, CATCH_UP).max, catch_up);
        assert_eq!((metric(&healed, CATCH_UP).n, healed.result.warnings.len()), (1, 0));
        for copied_for in [0, catch_up / 3] {
            let faults = [cut(240, length), dies(240 + length + copied_for)];
            let case = run_at(rate, bandwidth, &faults, &[force(840, "sql-2")]);
            assert_near(metric(&case, LOST).max, length - copied_for * (bandwidth - rate) / rate);
            assert!(case.result.account.headlines.iter().any(|headline| headline.metric == LOST));
            assert!(copied_for == 0 || metric(&case, CATCH_UP).is_lower_bound);
        }
    }
}

#[test]
fn a_second_of_a_fast_link_is_many_seconds_of_a_slow_log() {
    for (bandwidth, copied_for) in [(20, 5), (10, 15)] {
        let faults = [cut(240, 180), dies(420 + copied_for)];
        let case = run_at(1, bandwidth, &faults, &[force(840, "sql-2")]);
        assert_near(metric(&case, LOST).max, 180 - copied_for * (bandwidth - 1));
    }
}

#[test]
fn a_synchronized_secondary_has_no_backlog_after_a_stall() {
    let (rate, timeout) =
        (format!("{AG}.write_rate=9Mbit/s"), format!("{AG}.session_timeout=1min"));
    let case = run(&[cut(240, 50), dies(330)], &[], &[SYNCHRONOUS, &rate, &timeout]);
    assert_eq!(metric(&case, LOST).max, 0.0);
    // The writers have waited, so nothing is left to copy.
    assert!(case.result.metric(CATCH_UP).is_none());
}

#[test]
fn an_asynchronous_secondary_lacks_the_last_writes_even_beside_a_synchronous_one() {
    let third = "host.sql-3={ on = 'east', profile = 'w2022', boot = '0s' }";
    let site_dies = entry(240, "power_cut = ['sql-1', 'sql-3']");
    let quorum = entry(400, "start_cluster_service = { on = 'sql-2', switches = ['fixquorum'] }");
    let lost = metric(&run(&[site_dies], &[quorum, force(480, "sql-2")], &[third]), LOST).max;
    assert!(0.0 < lost && lost <= 1.0, "{lost}");
}

#[test]
fn catching_up_over_a_limited_link_is_a_headline() {
    let is_headline = |more: &[&str]| {
        let case = run(&[cut(240, 120)], &[], more);
        case.result.account.headlines.iter().any(|headline| headline.metric == CATCH_UP)
    };
    assert!(is_headline(&[]) && !is_headline(&["link.wan.bandwidth="]));
}

#[test]
fn a_primary_without_its_cable_gets_no_writes_that_it_could_lose() {
    for fault in ["cut_network = { network = 'east', nodes = 'sql-1' }", "subnet_down = 'east'"] {
        let lost = metric(&run(&[entry(240, fault)], &[force(840, "sql-2")], &[]), LOST).max;
        assert!(0.0 < lost && lost <= 1.0, "{fault}: {lost}");
    }
}

#[test]
fn like_secondaries_get_like_shares_of_their_link() {
    let third = "host.sql-3={ on = 'west', profile = 'w2022', boot = '0s' }";
    let mode = format!("{AG}.replica.sql-3.availability_mode=asynchronous-commit");
    for target in ["sql-2", "sql-3"] {
        let case = run(&[cut(240, 120), dies(480)], &[force(840, target)], &[third, &mode]);
        // Each has had 5 Mbit/s for 120 s, against a log of 4 Mbit/s.
        assert_near(metric(&case, LOST).max, 120 + 120 - 120 * 5 / 4);
    }
}

#[test]
fn a_synchronous_secondary_takes_over_after_a_short_cut_and_from_far_away() {
    for setting in [&format!("{AG}.write_rate=9Mbit/s"), "link.wan.delay=600ms"] {
        let case = run(&[cut(240, 6), dies(260)], &[], &[SYNCHRONOUS, setting]);
        assert_eq!(metric(&case, LOST).max, 0.0, "{setting}");
    }
}

#[test]
fn a_refused_failover_is_warned_of() {
    let case = run(&[], &[entry(300, "move_group = { group = 'sales', to = 'sql-2' }")], &[]);
    let wanted =
        ["the move of ag to sql-2", "refused: the replica on sql-2 has asynchronous commit"];
    assert_contains(&case.result.warnings.concat(), &wanted);

    let manual = format!("{AG}.replica.sql-2.failover_mode=manual");
    let step = entry(300, "move_group = { group = 'sales', to = 'sql-2' }");
    let case = run(&[cut(240, 120)], &[step], &[SYNCHRONOUS, &manual]);
    assert_contains(
        &case.result.warnings.concat(),
        &["refused: that replica was not synchronized"],
    );
}

#[test]
fn a_new_primary_does_not_wait_for_the_one_that_hangs() {
    let case = run(&[entry(240, "sql_server_hangs = 'sql-1'")], &[], &[SYNCHRONOUS]);
    assert_eq!(metric(&case, "cluster.sales.downtime").n, 1);
}

#[test]
fn two_secondaries_share_their_link() {
    let third = "host.sql-3={ on = 'west', profile = 'w2022', boot = '0s' }";
    let mode = format!("{AG}.replica.sql-3.availability_mode=asynchronous-commit");
    let at = |rate| {
        run(&[cut(240, 120)], &[], &[third, &mode, &format!("{AG}.write_rate={rate}Mbit/s")])
    };
    assert_near(metric(&at(3), CATCH_UP).max, 2 * 3 * 120 / (10 - 2 * 3));
    for rate in [5, 6] {
        assert_contains(&at(rate).result.warnings.concat(), &["is not catching up"]);
    }
}

#[test]
fn a_replica_that_cannot_catch_up_is_warned_of() {
    let flooded = run_at(12, 10, &[], &[]);
    assert!(metric(&flooded, CATCH_UP).is_lower_bound);
    assert_contains(
        &flooded.result.warnings.concat(),
        &["never catches up", "10Mbit/s of link wan"],
    );

    let blocked = run(&[cut(240, 900)], &[], &[&none_of(CATCH_UP)]);
    assert_contains(&blocked.result.warnings.concat(), &["sql-2 ended the run disconnected"]);
    assert_eq!(blocked.result.verdict(), Verdict::Inconclusive);
}

#[test]
fn a_run_without_harm_meets_any_limit() {
    for name in [CATCH_UP, LOST] {
        let quiet = run(&[], &[], &[&none_of(name)]);
        quiet.assert_passes();
        assert!(quiet.result.metric(name).is_none());
    }
    let lossless = run(&[dies(240)], &[], &[SYNCHRONOUS]);
    assert_eq!((metric(&lossless, LOST).n, metric(&lossless, LOST).max), (1, 0.0));
    assert!(lossless.result.account.headlines.iter().all(|headline| headline.metric != LOST));
}

#[test]
fn the_figures_are_marked_without_a_write_rate_and_over_a_slow_round_trip() {
    let mark = |more: &[&str]| {
        run(&[cut(240, 60)], &[], more).result.doubts.metric_caveats[CATCH_UP].clone()
    };
    assert!(mark(&[]).contains("log_send_rate"));
    assert!(mark(&["link.wan.delay=600ms"]).contains("round trip"));
    let other = "cluster.prod.group.sales.resource.other.type=availability-group";
    assert!(mark(&[other]).contains("without `write_rate`"));
}

#[test]
fn a_write_is_lost_once_and_the_charts_show_it() {
    let case = run(&[cut(240, 130)], &[force(360, "sql-2"), force(600, "sql-1")], &[]);
    assert_near(metric(&case, LOST).max, 120);
    assert!(metric(&case, LOST).n == 2 && metric(&case, LOST).min <= 1.0);
    let value = |chart: &str, line: &str, time: f64| {
        let series =
            case.result.charts.series.iter().find(|own| own.chart == chart && own.line == line);
        series
            .expect(chart)
            .points
            .iter()
            .rfind(|&&(at, _)| at <= time)
            .expect("it starts at zero")
            .1
    };
    assert_near(value("replica-lag-prod", "ag on sql-2", 320.0), 80);
    assert_near(value("lost-data-prod", "ag", 900.0), 120);
}

#[test]
fn a_deposed_primary_adds_to_the_loss_while_it_runs() {
    let split = entry(240, "partition = [['sql-1', 'files'], 'sql-2']");
    let steps = [
        entry(400, "start_cluster_service = { on = 'sql-2', switches = ['fixquorum'] }"),
        force(480, "sql-2"),
    ];
    for (faults, end) in [(vec![split.clone(), dies(720)], 720), (vec![split], 960)] {
        let case = run(&faults, &steps, &[]);
        assert_near(metric(&case, LOST).max, end - 240);
        assert_eq!(metric(&case, LOST).is_lower_bound, end == 960);
    }
}

#[test]
fn each_primary_of_a_split_brain_is_a_primary() {
    let split = entry(240, "partition = [['sql-1', 'files'], 'sql-2']");
    let quorum = entry(400, "start_cluster_service = { on = 'sql-2', switches = ['fixquorum'] }");
    let expect = "expect=[{ always = 'it', from = '3min', \
        replica_state = { resource = 'ag', on = 'sql-1', state = 'primary' } }]";
    let case = run(&[split], &[quorum, force(480, "sql-2")], &[expect]);
    assert_eq!(case.result.expectations[0].verdict, Verdict::Pass);
}

#[test]
fn a_former_primary_serves_for_as_long_as_it_commits() {
    let client = "host.pc={ on = 'east', profile = 'w11' }";
    let downtime = |mode: &str| {
        let more = [client, "cluster.prod.group.sales.clients=pc", mode];
        let case = run(&[entry(240, "link_down = 'wan'")], &[], &more);
        case.result.measured.services.iter().find(|own| own.name == "sales").expect("sales").outages
            [0]
        .from
    };
    assert!(downtime(SYNCHRONOUS).as_secs_f64() < 242.0);
    // The node halts when it has tried the witness for 90 s.
    assert!(downtime("title=asynchronous").as_secs_f64() > 340.0);
}

#[test]
fn why_names_the_step_that_stopped_sql_server_and_the_replica_that_could_not_take_over() {
    let steps = [entry(300, "stop_sql_server = 'sql-1'"), force(540, "sql-2")];
    let causes = run(&[], &steps, &[&none_of("cluster.sales.downtime")]).causes();
    for code in ["cluster.sql-server-down", "cluster.manual-failover"] {
        assert!(causes.iter().any(|cause| cause.code == code), "{code}: {causes:#?}");
    }
}

#[test]
fn forced_quorum_works_at_any_moment_of_another_nodes_attempt_to_form_the_cluster() {
    let third = "host.sql-3={ on = 'east', profile = 'w2022', boot = '0s' }";
    let weight = "cluster.prod.node_weight={ sql-2 = 0 }";
    let attempt = "cluster.prod.quorum_arbitration_time_max=20s";
    let faults = [entry(120, "power_cut = 'sql-3'"), entry(240, "power_cut = 'files'")];
    let expect = "expect=[{ always = 'it', from = '15min', group_online = 'sales' }]";
    for at in (480..550).step_by(10) {
        let quorum =
            entry(at, "start_cluster_service = { on = 'sql-1', switches = ['fixquorum'] }");
        let case =
            run(&faults, &[quorum, force(at + 45, "sql-1")], &[third, weight, attempt, expect]);
        assert_eq!(case.result.expectations[0].verdict, Verdict::Pass, "{at}");
    }
}

#[test]
fn why_names_the_link_and_both_cuts_of_one_catch_up() {
    let case = run(&[cut(240, 180), cut(450, 60)], &[], &[&none_of(CATCH_UP)]);
    assert_near(metric(&case, CATCH_UP).max, 60 + 4 * (180 + 60) / (10 - 4));
    let causes = case.causes();
    assert_eq!(causes[0].candidates, [["link.wan.bandwidth=20Mbit/s"]]);
    let role = |label| causes.iter().find(|cause| cause.fault.as_deref() == Some(label))?.role;
    assert_eq!(role("cut-240"), Some(CauseRole::Trigger));
    assert!(matches!(role("cut-450"), Some(CauseRole::Delay(_))));
}

#[test]
fn why_says_what_kept_the_new_primary_behind() {
    for (death, code) in [
        (245, "cluster.asynchronous-commit"),
        (290, "cluster.replica-disconnected"),
        (310, "cluster.replica-copying"),
    ] {
        let causes =
            run(&[cut(240, 60), dies(death)], &[force(400, "sql-2")], &[&none_of(LOST)]).causes();
        assert_eq!(causes[0].code, "cluster.data-lost");
        assert!(causes.iter().any(|cause| cause.code == code), "{causes:?}");
        assert!(causes.iter().any(|cause| cause.fault.as_deref() == Some("cut-240")));
    }
}

/// Returns whether the violation of `no-confirmed-commit-lost` has an excuse, if there is a violation.
fn is_excused(case: &Case) -> Option<bool> {
    let mut violations = case.result.expectations.iter().filter_map(|own| own.violation.as_ref());
    Some(violations.find(|own| own.invariant == Some("no-confirmed-commit-lost"))?.excuse.is_some())
}

#[test]
fn an_excuse_for_lost_commits_ends_with_the_recovery() {
    let split = entry(800, "link_down = 'wan'");
    let restore =
        |node| entry(300, &format!("restore = {{ on = '{node}', image = '200s' }}, lasts = '10s'"));
    let forced = [
        entry(240, "stop_cluster_service = 'sql-*'"),
        entry(300, "start_cluster_service = { on = 'sql-1', switches = ['fixquorum'] }"),
        force(360, "sql-1"),
        entry(400, "start_cluster_service = 'sql-2'"),
    ];
    for (faults, steps) in
        [(vec![restore("sql-2"), split.clone()], &[][..]), (vec![split], &forced)]
    {
        assert_eq!(is_excused(&run(&faults, steps, &[SYNCHRONOUS])), None);
        assert_eq!(is_excused(&run(&faults, steps, &[SYNCHRONOUS, BUG])), Some(false));
    }
    assert_eq!(is_excused(&run(&[restore("sql-1")], &[], &[])), Some(true));
}

#[test]
fn forced_quorum_takes_no_client_from_the_side_that_has_its_own() {
    let quorum = entry(360, "start_cluster_service = { on = 'sql-2', switches = ['fixquorum'] }");
    let with_failover = format!("step=[{quorum},{}]", force(420, "sql-2"));
    let application =
        "cluster.prod.group.sales.resource.ag={ type = 'generic-application', command = 'a' }";
    for overrides in [&[][..], &[&*with_failover], &[application]] {
        let case = Case::run("forced-beside-quorum", overrides);
        let service =
            case.result.measured.services.iter().find(|service| service.name == "sales").unwrap();
        assert_eq!(service.outages, [], "{overrides:?}");
    }

    // The outage begins only when the first side is lost.
    let faults = format!("fault=[{},{}]", entry(240, "link_down = 'wan'"), dies(600));
    let case = Case::run("forced-beside-quorum", &[&faults]);
    assert_near(metric(&case, "cluster.sales.downtime").max, 120);
}
