//! Checks data loss in cluster scenarios: a crash loses more the later changes are saved, and the
//! designs in `replicate-or-cluster.toml` rank as that file claims.

use crate::lab::{self, plan_of, run_plan, with_seed};
use crate::support::files::{arg, temp_dir};
use crate::support::program::expect_code;
use winstorm_base::SortedMap;
use winstorm_scenario::VaryValue;
use winstorm_scenario::metrics::Verdict;
use winstorm_test_size::sized;

const CRASH: &str = "scenarios/cluster/crash-loses-last-change.toml";
const DESIGNS: &str = "scenarios/cluster/replicate-or-cluster.toml";
const DESIGN_NAMES: [&str; 3] = ["pair", "cluster", "both"];

/// Returns the values of a scenario's only `vary` axis.
fn values(file: &str) -> Vec<VaryValue> {
    let plan = lab::file_plan(file, &[]);
    let [axis] = plan.vary.as_slice() else { panic!("{file} varies one thing") };
    axis.values.clone()
}

/// Runs a scenario with one axis value and a seed, asserts that every expectation holds, and
/// returns the named metrics.
fn figures<const N: usize>(file: &str, seed: u64, value: &VaryValue, names: [&str; N]) -> [f64; N] {
    let result = run_plan(&plan_of(file, &[&value.pick]), with_seed(seed));
    for expected in &result.expectations {
        let (name, detail) = (&expected.name, &expected.detail);
        assert_eq!(expected.verdict, Verdict::Pass, "{}: {name}: {detail}", value.name);
    }
    names.map(|name| {
        let found = result.metrics.iter().find(|metric| metric.name == name);
        found.unwrap_or_else(|| panic!("{}: {name} is not measured", value.name)).max
    })
}

// cluster rule: checkpoint/crash
#[test]
fn a_crash_loses_more_the_later_changes_are_saved() {
    let delays = values(CRASH);
    // A small test compares only the shortest and the longest delay, with one seed.
    let lost = delays.iter().step_by(sized(1, delays.len() - 1)).map(|delay| {
        // The time of the crash depends on the seed but is the same for each delay.
        let of = |seed| figures(CRASH, seed, delay, ["cluster.lost_changes"])[0];
        (1..=sized(3, 1)).map(of).sum()
    });
    let lost: Vec<f64> = lost.collect();
    assert!(lost[0] <= 3.0, "saved at once, and yet {lost:?} are lost");
    assert!(lost[lost.len() - 1] >= sized(15.0, 1.0), "saved late, and only {lost:?} are lost");
    assert!(lost.is_sorted(), "with longer delays less is lost: {lost:?}");
}

#[test]
fn a_write_in_the_instant_in_which_a_node_gives_up_its_group_is_lost() {
    // The paused owner resumes, writes, and learns that it is no longer a member.
    let text = r"title = 'a write at the moment of resuming'
        duration = '20min'
        subnet.lan = '10.1.0.0/24'
        fault = [
            { at = '464s', health_check_hangs = 'sql' },
            { at = '636s', pause = 'node-1', lasts = '244s' },
        ]
        step = [{ at = '323s', fail_resource = 'sql' }]
        [host.'node-{1..2}']
        on = 'lan'
        profile = 'w2012r2'
        service.Sql.writes = [{ key = 'Software\Sql', value = 'Serial', every = '1700ms' }]
        [cluster.c]
        nodes = 'node-*'
        networks.lan = 'all'
        disk.q.letter = 'Q'
        disk_witness = 'q'
        checkpoint_save_delay = '0s'
        group.app.starts_on = 'node-1'
        group.app.resource.sql = { type = 'generic-service', service = 'Sql', checkpoints = ['Software\Sql'] }";
    let plan = lab::try_load(text, &[]).expect("the scenario is valid");
    assert_eq!(lab::figure(&run_plan(&plan, with_seed(61)), "cluster.lost_changes"), 1.0);
}

/// Parses an unquoted CSV file into rows keyed by column name.
fn rows(csv: &str) -> Vec<SortedMap<String, String>> {
    let mut lines = csv.lines().map(|line| line.split(',').map(str::to_owned));
    let head: Vec<String> = lines.next().expect("a head").collect();
    lines.map(|cells| head.iter().cloned().zip(cells).collect()).collect()
}

/// The metrics of one design and one seed, from `runs.csv`.
struct Losses {
    unresolved: f64,
    stale: f64,
    lost: f64,
}

fn losses(row: &SortedMap<String, String>) -> Losses {
    let of = |name: &str| row[name].parse().unwrap_or_else(|_| panic!("{name} in {row:?}"));
    Losses {
        unresolved: of("loss.unresolved_time"),
        stale: of("loss.stale_answers"),
        lost: of("loss.lost_registrations"),
    }
}

/// Runs the sweep behind the table and chart in README.md. The README shows medians of twenty
/// seeds; the first seed alone ranks the designs the same way.
// cluster rule: Q174956/replicate
#[test]
#[ignore = "sweeps a large scenario"]
fn the_cluster_loses_fewer_records_the_pair_has_less_downtime_and_both_together_are_best() {
    let folder = temp_dir();
    expect_code(
        0,
        &["sweep", DESIGNS, "--all-files", "--seeds", "1..1", "--out", arg(folder.path())],
    );
    let read = |name: &str| std::fs::read(folder.path().join(name)).expect(name);
    let text = |name: &str| String::from_utf8(read(name)).expect("text");

    let runs = rows(&text("runs.csv"));
    let designs: Vec<&str> = runs.iter().map(|row| row["vary.design"].as_str()).collect();
    assert_eq!(designs, DESIGN_NAMES);
    let [pair, cluster, both] = [0, 1, 2].map(|at| losses(&runs[at]));
    let reported = [&pair, &cluster, &both].map(|design| design.unresolved);
    assert!(
        reported[2] < reported[0] && reported[0] < reported[1],
        "seconds unresolved: {reported:?}"
    );
    assert!(reported[2] * 5.0 < reported[0], "together they lose hardly anything: {reported:?}");
    let reported = [&pair, &cluster, &both].map(|design| design.lost);
    assert!(
        reported[1] < reported[0] && reported[2] < reported[0],
        "lost registrations: {reported:?}"
    );
    let reported = [&pair, &cluster, &both].map(|design| design.stale);
    assert!(reported[1] < reported[0] && reported[2] < reported[0], "stale answers: {reported:?}");

    let (chart, page) = (text("charts/losses.svg"), text("report.html"));
    let (_, costs) = page.split_once("<h2 id=\"losses").expect("the table of losses");
    let (costs, _) = costs.split_once("<h2").expect("what comes after it");
    for design in DESIGN_NAMES {
        assert!(chart.contains(&format!("\n{design}\n")), "{design} is not in the chart");
        assert!(costs.contains(&format!(">{design}</td>")), "{design} is not in {costs}");
    }
    for loss in [
        "Total slow or failed lookup time",
        "Stale or wrong answers",
        "Computer names not in WINS for over 1 min",
    ] {
        assert!(chart.contains(&format!("\n{loss}")), "{loss} is not in the chart");
        assert!(costs.contains(&format!(">{loss}</th>")), "{loss} is not in {costs}");
    }
    assert!(read("charts/losses.png").starts_with(b"\x89PNG"));
}
