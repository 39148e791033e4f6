//! Tests metrics and verdicts for non-computer names, for goals after steps, and for expectations
//! that can never be evaluated. A value that was not counted must not appear as 0, and an
//! unevaluated expectation must not pass.

use crate::lab::{self, errors_of, warnings_of};
use crate::lab::{count, figure, run, verdict};
use crate::support::assert_contains;
use crate::support::files::read_file;
use winstorm_scenario::metrics::{RunResult, Verdict};

/// A scenario in which a client looks up the domain name `{name}`. `{dc}` may add a controller.
const DOMAIN: &str = r#"
title = "a client looks for its domain"
duration = "1h"
subnet.a = "10.1.0.0/24"
domain.corp = "CORP"
host.wins = { on = "a", wins = true }
host.client = { on = "a", nbt = { servers = ["wins"], domain = "corp" } }
workload.w.lookups = { hosts = "client", names = ["{name}"], every = "1min", distribution = "fixed", from = "6min" }
[[expect]]
always = "it is found"
lookup_success = { at_least = "100%" }
"#;
const CONTROLLER: &str =
    "host.dc = { on = 'a', nbt = { servers = ['wins'], domain = 'corp', role = 'pdc' } }\n";

fn domain(name: &str, before: &str, after: &str) -> RunResult {
    let text =
        DOMAIN.replace("{name}", name).replace("host.client", &format!("{before}host.client"));
    run(&(text + after))
}

#[test]
fn a_name_without_an_owner_fails_in_every_metric() {
    for name in ["CORP#1C", "CORP#1B", "FALSE#20"] {
        let result = domain(name, "", "");
        assert_eq!(verdict(&result, "it is found"), Verdict::Fail, "{name}");
        let failed = figure(&result, "lookup.failed");
        assert!(failed > 50.0 && failed == figure(&result, "lookup.count"), "{name}: {failed}");
        assert_eq!(figure(&result, "lookup.success"), 0.0);
        assert!(figure(&result, "loss.unresolved_time") > 3000.0, "{name}");
        assert_eq!(figure(&result, "name.still_unresolved"), 1.0);
        assert!(
            result.charts.series.iter().any(|s| s.chart == "resolution"),
            "{name} is in no chart"
        );
    }
}

#[test]
fn a_domain_is_found_as_long_as_one_of_its_controllers_lives() {
    for name in ["CORP#1C", "CORP#1B"] {
        let found = domain(name, CONTROLLER, "");
        assert_eq!(verdict(&found, "it is found"), Verdict::Pass, "{name}");
        assert_eq!(figure(&found, "lookup.failed"), 0.0);
        let crash = "[[fault]]\nlabel = 'gone'\nat = '30min'\ncrash = 'dc'\n";
        let gone = domain(name, CONTROLLER, crash);
        assert_eq!(verdict(&gone, "it is found"), Verdict::Fail, "{name}");
        // The server has not noticed yet, so its responses point to a dead host.
        let stale = figure(&gone, "loss.stale_answers");
        assert!(stale + figure(&gone, "lookup.failed") > 25.0, "{name}: {stale}");
    }
}

#[test]
fn names_that_steps_and_mappings_bring_are_found_while_they_are_held() {
    let holders = [
        ("SALES#20", "register = { on = 'wins', name = 'SALES#20' }"),
        ("SALES#20", "register = { on = 'wins', name = 'SALES#20', group = true }"),
        ("ANNA#03", "log_on = { on = 'wins', user = 'ANNA' }"),
        ("PLOTTER#20", "add_static = { on = 'wins', name = 'PLOTTER', addresses = ['10.1.0.99'] }"),
        ("AGENT#21", "claim = { on = 'client', server = 'wins', name = 'AGENT#21' }"),
        ("PRINTER#20", "import_lmhosts = { on = 'wins', file = 'lmhosts' }"),
    ];
    for (name, step) in holders {
        let result = domain(name, "", &format!("[[step]]\nat = '5min'\n{step}\n"));
        assert_eq!(verdict(&result, "it is found"), Verdict::Pass, "{name} by {step}");
    }
}

#[test]
fn a_name_that_is_never_held_is_reported_before_the_run() {
    let asks = |name: &str| DOMAIN.replace("{name}", name);
    let reported = warnings_of(&asks("CLEINT#20"));
    insta::assert_snapshot!(reported, @r#"
    warning: no host in this scenario ever owns `CLEINT#20`
     --> laboratory:8:51
      |
    8 | workload.w.lookups = { hosts = "client", names = ["CLEINT#20"], every = "1min", distribution = "fixed", from = "6min" }
      |                                                   ^^^^^^^^^^^ did you mean `CLIENT#20`?
      |
      = note: every lookup of this name will fail
    "#);
    let reported = warnings_of(&asks("CORP#1C"));
    insta::assert_snapshot!(reported, @r#"
    warning: no host in this scenario ever owns `CORP#1C`
     --> laboratory:8:51
      |
    8 | workload.w.lookups = { hosts = "client", names = ["CORP#1C"], every = "1min", distribution = "fixed", from = "6min" }
      |                                                   ^^^^^^^^^ a host with `nbt.role = "pdc"` or `"bdc"` registers this name for its domain; for the static internet group of Q140064, write `kind = "domain-name"` in the mapping or use the profile `nt351`
      |
      = note: every lookup of this name will fail
    "#);
    assert!(!reported.contains("CORP#1E"), "elections are something else:\n{reported}");
    // Names that resemble no known name share one warning, while a likely typo gets its own.
    let reported =
        warnings_of(&asks("ARC1#20\", \"ARC2#20\", \"CLEINT#20\", \"ARC3#20\", \"ARC4#20"));
    assert_eq!(reported.matches("warning: ").count(), 3, "{reported}");
    assert_contains(&reported, &["ever owns `ARC1#20` or `ARC2#20`"]);
    let reported = warnings_of(&asks("ARC1#20\", \"ARC2#20\", \"ARC3#20"));
    insta::assert_snapshot!(reported, @r#"
    warning: no host in this scenario ever owns any of the 3 names `ARC1#20` to `ARC3#20`
     --> laboratory:8:51
      |
    8 | workload.w.lookups = { hosts = "client", names = ["ARC1#20", "ARC2#20", "ARC3#20"], every = "1min", distribution = "fixed", from = "6min" }
      |                                                   ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
      |
      = note: every lookup of these names will fail
    "#);
    assert_eq!(warnings_of(&asks("CORP#1E")), "", "every member of the domain holds it");
    let one = "[[expect]]\nalways = 'it'\none_holder = 'CLEINT#20'\n";
    let reported = warnings_of(&(asks("CORP#1E") + one));
    assert!(
        reported.contains("the number of its owners cannot be checked")
            && !reported.contains("lookup"),
        "{reported}"
    );
    let late = "[[step]]\nat = '50min'\nregister = { on = 'client', name = 'CLEINT#20' }\n";
    assert_eq!(warnings_of(&(asks("CLEINT#20") + late)), "");
}

/// Invalid metric limits, each with the expected diagnostic.
const REFUSED: &[(&str, &str)] = &[
    ("name = 'lookup.tiem', at_most = '5s'", "did you mean `lookup.time`?"),
    ("name = 'lookup.time', at_most = 5", "write \"5s\""),
    ("name = 'lookup.success', at_least = 99", "write \"99%\""),
    ("name = 'lookup.failed', at_most = '5s'", "without a unit"),
    ("name = 'lookup.failed', at_most = 5, figure = 'p90'", "`lookup.failed` is a single number"),
    ("name = 'lookup.time', at_most = '5s', figure = 'count'", "without a unit"),
    ("name = 'replication.lag', at_most = '5s'", "needs at least two WINS servers"),
    ("name = 'fault.outage.detection_time', at_most = '5s'", "not defined in this scenario"),
    ("name = 'server.wisn.queue_peak', at_most = 5", "did you mean `server.wins.queue_peak`?"),
    ("name = 'cluster.formed', at_most = 5", "unknown metric `cluster.formed`"),
    ("name = 'events.many', at_most = 5", "a number"),
];

#[test]
fn an_unknown_or_unrecorded_metric_is_an_error() {
    let text = DOMAIN.replace("{name}", "wins");
    for (metric, expected) in REFUSED {
        let reported =
            errors_of(&format!("{text}[[expect]]\nalways = 'it'\nmetric = {{ {metric} }}\n"));
        assert!(
            reported.contains(expected) && reported.contains("1 error in"),
            "{metric}:\n{reported}"
        );
    }
    let part = "[[expect]]\nalways = 'it'\nfrom = '5min'\n\
                metric = { name = 'net.packets', at_most = 5 }\n";
    assert!(errors_of(&(text + part)).contains("a metric covers the whole run"));
}

/// Additions to a one-hour scenario that could never happen or be evaluated, each with the expected
/// diagnostic.
const NEVER: &[(&str, &str)] = &[
    (
        "[[fault]]\nat = '50min'\nlasts = '30min'\ncrash = 'wins'\n[[expect]]\ngoal = 'back'\n\
         after = 'heal'\nwithin = '1min'\ndatabases = true\n",
        "the deadline, 01:21:00.000, is after the end of the run",
    ),
    (
        "[[fault]]\nlabel = 'late'\nbetween = '50min..55min'\nlasts = '30min'\ncrash = 'wins'\n\
         [[expect]]\nalways = 'back'\nfrom = 'heal of late'\none_holder = true\n",
        "the period starts at 01:20:00.000, when the run is over",
    ),
    (
        "[[step]]\nlabel = 'first'\nat = '10min'\nrelease_refresh = 'client'\n[[expect]]\n\
         always = 'it'\nfrom = '20min'\nuntil = 'first'\none_holder = true\n",
        "the period ends before it starts",
    ),
    ("[[expect]]\nalways = 'it'\nfrom = '1h'\none_holder = true\n", "when the run is over"),
    ("[[probe]]\nname = 'p'\nevery = '2h'\nrecords = 'wins'\n", "is longer than the run"),
    ("[[step]]\nat = '1h'\nrelease_refresh = 'client'\n", "is at the very end of the run"),
    (
        "workload.x.churn = { hosts = 'client', every = '5min', off_for = '1min', from = '1h' }\n",
        "is at the very end of the run",
    ),
];

#[test]
fn what_can_never_happen_or_be_evaluated_is_an_error() {
    let text = DOMAIN.replace("{name}", "wins");
    for (more, expected) in NEVER {
        let more = more.replace("databases = true", "hosts_resolve = { name = 'wins' }");
        let at = if more.starts_with("workload") { "workload.w" } else { "" };
        let whole = match at {
            "" => format!("{text}{more}"),
            at => text.replacen(at, &format!("{more}{at}"), 1),
        };
        let reported = errors_of(&whole);
        assert!(reported.contains(expected), "{more}:\n{reported}");
    }
    let outlives = "[[fault]]\nat = '50min'\nlasts = '30min'\ncrash = 'wins'\n";
    assert!(warnings_of(&(text + outlives)).contains("this fault lasts beyond the end of the run"));
}

#[test]
fn a_goal_after_a_step_is_not_reached_by_what_the_step_takes_away() {
    let shipped = read_file("scenarios/cluster/failover.toml");
    let moved = "move_group = { group = \"files\" }";
    assert!(shipped.contains(moved));
    let goal = "everything is online after the move";
    assert_eq!(verdict(&run(&shipped), goal), Verdict::Pass);
    let gone = run(&shipped.replace(moved, "offline_group = 'files'"));
    assert_eq!(verdict(&gone, goal), Verdict::Fail, "it is offline for good");
    assert_eq!(count(&gone, "cluster.files.downtime"), 2, "the crash, and from then to the end");
}

#[test]
fn what_is_gone_is_reported_as_gone() {
    let shipped = read_file("scenarios/cluster/failover.toml");
    let more = "[[step]]\nat = '01:10'\noffline_group = 'files'\n[[step]]\nat = '01:15'\n\
                delete_resource = 'inventory'\n[[expect]]\nalways = 'it'\nfrom = '01:20'\n\
                resource_state = { resource = 'inventory', state = 'online' }\n";
    let result = run(&(shipped + more));
    let expectation = result
        .expectations
        .iter()
        .find(|expectation| expectation.name == "it")
        .expect("the expectation is evaluated");
    assert!(expectation.detail.ends_with(": inventory has been deleted"), "{}", expectation.detail);
}

#[test]
fn a_goal_that_is_already_true_at_its_start_says_so() {
    let late = "[[expect]]\ngoal = 'one holder'\nafter = '30min'\nwithin = '1min'\n\
                one_holder = true\n";
    let result = domain("wins", "", late);
    let goal = result
        .expectations
        .iter()
        .find(|e| e.name == "one holder")
        .expect("the expectation is evaluated");
    assert_eq!(goal.verdict, Verdict::Pass);
    assert!(goal.detail.starts_with("already true at 00:30:00"), "{}", goal.detail);
}

#[test]
fn legends_count_the_values_and_not_the_points() {
    let result = run(lab::SITES);
    let times =
        result.charts.histograms.iter().find(|h| h.chart == "resolve-time").expect("lookups");
    assert_eq!(times.count as f64, figure(&result, "lookup.count"));
    assert!(times.count > 900 && times.values.len() == 400, "{}", times.count);
    let charts = winstorm_report::charts(&result);
    let chart = charts.iter().find(|c| c.name() == "resolve-time").expect("a chart");
    let (whole, rest) = (times.count / 1000, times.count % 1000);
    let written = if whole > 0 { format!("{whole},{rest:03}") } else { rest.to_string() };
    assert!(chart.svg().contains(&format!("({written} values)")), "not {written}");
}

#[test]
fn a_name_that_is_released_and_back_within_a_second_was_not_lost() {
    // A clock jump releases the server's own name for a second, and a client's name for twelve
    // hours.
    let result = run(include_str!("../../../scenarios/kb/Q246568.toml"));
    assert_eq!(figure(&result, "loss.lost_registrations"), 1.0);
}

#[test]
fn an_event_whose_number_means_two_things_is_called_by_what_it_meant() {
    let text = include_str!("../../../scenarios/kb/Q197047.toml");
    let meant = "event 1006 (the cluster service had to stop)";
    assert_eq!(run(text).labels["events.1006"], meant);
    let plan = lab::plan(text);
    assert!(format!("{:?}", plan.expects).contains(meant));
}

#[test]
fn events_precede_per_server_counters_in_a_truncated_summary() {
    let result = run(include_str!("../../../scenarios/kb/Q246568.toml"));
    let first = |start| result.metrics.iter().position(|m| m.name.starts_with(start)).expect(start);
    assert!(first("events.") < first("server."));
}
