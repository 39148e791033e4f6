//! Tests the replication lag, the convergence time and the disputes on the worked examples in
//! `data/convergence`. Each begins with its right values, on lines such as `# right: replication.lag = 3000`.

use crate::lab::{self, figure};
use crate::support::files::{arg, files_in, read_file, temp_file};
use crate::support::program::output_of;
use winstorm_scenario::metrics::{Metric, RunResult, Verdict};
use winstorm_test_support::assert_contains;

const FOLDER: &str = "tests/suite/data/convergence";
const LAG: &str = "replication.lag";
const CONVERGENCE: &str = "fault.f.convergence_time";
const DISPUTE: &str = "replication.dispute_time";
/// The difference in seconds up to which a figure is right.
const TOLERANCE: f64 = 15.0;

fn case(name: &str) -> String {
    read_file(format!("{FOLDER}/{name}.toml"))
}

/// Returns whether `metric` is what `right` says, such as `3000`, `at least 300` or `absent`.
fn is_right(metric: Option<&Metric>, right: &str) -> bool {
    let Some(metric) = metric else { return right.starts_with("absent") };
    if right.starts_with("absent") {
        return right.ends_with("lower bound") && metric.is_lower_bound;
    }
    let seconds: f64 = right.trim_start_matches("at least ").parse().expect("a number of seconds");
    metric.is_lower_bound == right.starts_with("at least")
        && (metric.max - seconds).abs() <= TOLERANCE
}

#[track_caller]
fn assert_figure(result: &RunResult, name: &str, right: &str) {
    assert!(
        is_right(result.metric(name), right),
        "{name} is not {right}: {:?}",
        result.metric(name)
    );
}

/// Returns the disputes of `result` as `NAME on SERVERS`, in alphabetical order.
fn disputes(result: &RunResult) -> Vec<String> {
    let all = result.measured.disputes.iter();
    let rows = all.map(|dispute| format!("{} on {}", dispute.name, dispute.servers.join(" ")));
    winstorm_base::sorted_by_key(rows, String::clone)
}

#[test]
fn each_worked_example_has_its_right_values() {
    let mut checked = 0;
    let mut wrong = Vec::new();
    for path in files_in(&[FOLDER], &[".toml"]) {
        let text = read_file(&path);
        let result = lab::run(&text);
        for line in text.lines().filter_map(|line| line.strip_prefix("# right: ")) {
            let (name, right) = line.split_once(" = ").expect("a metric and its value");
            checked += 1;
            if name == "verdict" {
                assert_eq!(right, "not pass");
                assert_ne!(result.verdict(), Verdict::Pass, "{path:?}");
            } else if !is_right(result.metric(name), right) {
                wrong.push(format!("{path:?}: {line}, but {:?}", result.metric(name)));
            }
        }
    }
    assert!(checked >= 44, "{checked} values");
    assert_eq!(wrong, [""; 0]);
}

#[test]
fn a_longer_outage_than_a_tombstone_lives_fails_a_limit_and_names_the_dead_record() {
    let limit = "[[expect]]\nalways = 'converges'\n\
                 metric = { name = 'fault.line.convergence_time', at_most = '2h' }";
    let result = lab::run(&(case("outage-18-days").replace("40d", "22d") + limit));
    assert_eq!(result.verdict(), Verdict::Fail);
    assert_contains(
        &result.measured.unfulfilled[&"fault.line.convergence_time".to_string()],
        &["spoke", "PC<"],
    );
}

#[test]
fn a_summary_names_the_record_behind_a_lower_bound() {
    let (_folder, file) = temp_file("evening.toml", &case("evening"));
    assert_contains(
        &output_of(0, &["run", arg(&file)]),
        &[
            "Convergence time (f): at least 5 min because wins-a stayed wrong about PC<00>",
            "Replication lag: at least 10 h 59 min because wins-a stayed wrong about PC<00>",
        ],
    );
}

#[test]
fn a_lower_bound_names_a_server_that_does_not_run() {
    let text = case("plain").replace("}]", "}, { at = '02:40', power_cut = 'wins-a' }]");
    let text = text.replace("host.pc", "# host.pc");
    assert_eq!(
        lab::run(&text).measured.unfulfilled[&CONVERGENCE.to_string()],
        "wins-a did not run"
    );
}

#[test]
fn disputed_names_are_listed_with_their_servers_and_duration() {
    let (_folder, file) = temp_file("statics.toml", &case("static-conflict"));
    let row = "PRINTER<20> of wins-b is wrong on wins-a for 5 h 29 min, until the run ended";
    assert_contains(&output_of(0, &["run", arg(&file)]), &["disputed names", row]);
    let json = output_of(0, &["run", arg(&file), "--format", "json"]);
    assert_contains(
        &json,
        &[
            r#""disputes":[{"name":"PRINTER<00>","owner":"wins-b","servers":["wins-a"],"from_ns":1830"#,
        ],
    );

    assert_eq!(disputes(&lab::run(&case("full-list"))), ["CORP<1C> on wins-hq wins-25"]);
    let (_folder, file) = temp_file("plain.toml", &case("plain"));
    assert!(!output_of(0, &["run", arg(&file)]).contains("disputed"));
}

#[test]
fn a_multihomed_host_that_shuts_down_releases_its_name() {
    let evenings =
        "step = [{ at = '05:00', shut_down = 'files' }, { at = '07:00', boot = 'files' }]";
    let result = lab::run(&(case("multihomed") + evenings));
    assert_eq!(disputes(&result), [""; 0]);
    assert_figure(&result, LAG, "3600");
}

#[test]
fn a_lag_beyond_its_limit_is_a_headline_of_a_run_with_faults() {
    let limit =
        format!("[[expect]]\nalways = 'soon'\nmetric = {{ name = '{LAG}', at_most = '40min' }}");
    let has_lag = |text: &str| lab::run(text).account.headlines.iter().any(|own| own.metric == LAG);
    assert!(has_lag(&(case("plain") + &limit)) && !has_lag(&case("plain")));
}

#[test]
fn a_scenario_can_limit_the_longest_dispute() {
    let limit =
        format!("[[expect]]\nalways = 'brief'\nmetric = {{ name = '{DISPUTE}', at_most = '1h' }}");
    let verdict = |name| lab::run(&(case(name) + &limit)).verdict();
    assert_eq!(verdict("plain"), Verdict::Pass);
    assert_eq!(verdict("static-conflict"), Verdict::Fail);
    assert_eq!(verdict("only-dynamic"), Verdict::Fail);
    // Servers that never hear of each other have examined nothing.
    assert_eq!(verdict("no-partners"), Verdict::Inconclusive);
}

#[test]
fn a_dispute_ends_when_the_mapping_is_deleted() {
    let step = "step = [{ at = '04:00', delete_record = { on = 'wins-a', name = 'PRINTER#20' } }]";
    let result = lab::run(&(case("only-dynamic") + step));
    let dispute = result.measured.disputes.iter().find(|own| own.name == "PRINTER<20>").unwrap();
    assert_eq!(dispute.until, Some(lab::time_at("04:00")));
}

#[test]
fn the_records_of_an_unwanted_owner_are_disputed_and_have_no_endless_lag() {
    let banned = "pull_from = [\"wins-a\"], persona_non_grata = ['10.3.0.10']";
    let text = case("controllers").replacen("pull_from = [\"wins-a\"]", banned, 1);
    let result = lab::run(&text.replace(
        "on = \"c\", boot = \"00:10\"",
        "on = 'c', address = '10.3.0.10', boot = '00:10'",
    ));
    assert!(disputes(&result).contains(&"BDC-C<20> on wins-b".into()), "{:?}", disputes(&result));
    assert!(figure(&result, LAG) < 3700.0);
}

#[test]
fn a_fault_that_would_end_after_the_run_has_no_convergence_time() {
    let result = lab::run(&case("plain").replace("45min", "5h"));
    assert_figure(&result, CONVERGENCE, "absent");
    assert_figure(&result, LAG, "at least 13770");
    // One that never ends has held up replication since the name was registered.
    let result = lab::run(&case("plain").replace("lasts = \"45min\", ", ""));
    assert_figure(&result, CONVERGENCE, "at least 13770");
}

#[test]
fn a_paused_server_does_not_run_and_keeps_what_it_holds() {
    let text = case("server-off").replace("power_cut", "pause");
    let result = lab::run(&text);
    // The pause ends at 12:00, and the overdue pull follows at once.
    assert_figure(&result, LAG, "31770");
    assert_figure(&result, CONVERGENCE, "0");
    assert_figure(&lab::run(&text.replace("lasts = \"10h\", ", "")), CONVERGENCE, "at least 50400");
}

#[test]
fn one_name_in_two_scopes_is_two_names() {
    let twin = "host.twin = { on = 'a', boot = '02:20', computer = 'PC', \
                nbt = { servers = ['wins-a'], scope = 'lab' } }\n";
    let result = lab::run(&(case("plain") + twin));
    assert_eq!(disputes(&result), [""; 0]);
    assert_figure(&result, LAG, "3000");
    // The twin's name reaches wins-b at 03:05:30.
    assert_figure(&result, CONVERGENCE, "1230");
}

#[test]
fn a_longer_run_does_not_shorten_the_wait_for_a_change_that_was_destroyed() {
    let text = case("destroyed").replace("15min", "3h").replace("02:20", "02:29");
    let text = text.replace("boot = \"02:10\"", "boot = '02:01'");
    let lag_until = |end: &str| figure(&lab::run(&text.replace("6h", end)), LAG);
    // The name waits from 02:01:30 to the restore.
    for end in ["4h", "6h"] {
        assert!((lag_until(end) - 1650.0).abs() <= TOLERANCE, "{end}: {}", lag_until(end));
    }
}

#[test]
fn a_cut_without_an_end_is_not_measured_by_the_outage_of_another_fault() {
    let text = case("endless-cut-evening")
        .replace("fault = [", "fault = [{ at = '09:00', pause = 'wins-b' }, ");
    let unfulfilled = lab::run(&text).measured.unfulfilled;
    assert!(
        unfulfilled.get(CONVERGENCE).is_none_or(|text| !text.contains("did not run")),
        "{unfulfilled:?}"
    );
}
