//! Tests the short summaries of runs and sweeps, the titles of metrics, and result folders that
//! version 0.2 wrote.

use crate::lab::{plan_of, run, run_default, running_scenarios};
use crate::support::files::{arg, assert_same_files, contents, files_in, temp_dir};
use crate::support::program::{CommandExt, expect_code, output_of, winstorm};
use crate::support::{assert_contains, assert_no_problems};
use std::fs;
use std::path::Path;
use winstorm_base::SortedSet;
use winstorm_report::{Style, SummaryExtras};
use winstorm_scenario::SMALL;
use winstorm_scenario::metrics::{RunResult, lookups};
use winstorm_test_size::sized;
use winstorm_test_support::digests::{events_of, on_two_threads};

const LINES_MAX: usize = 30;
const TWO_HOSTS: &str = "scenarios/basics/two-hosts.toml";

const OFFICE: &str = "title = 'office'
duration = '2h'
subnet.office = '10.1.0.0/24'
host.wins = { on = 'office', wins = {} }
host.files = { on = 'office', nbt = { node_type = 'P', servers = ['wins'] } }
host.spare = { on = 'office', nbt = { node_type = 'P', servers = ['wins'] } }
host.client = { on = 'office', nbt = { node_type = 'P', servers = ['wins'] } }
workload.all.lookups = { hosts = 'client', names = ['files'], every = '1min', cache = false }
";

fn short(result: &RunResult) -> String {
    let extras = SummaryExtras { files: vec!["out/report.html".into()], ..Default::default() };
    winstorm_report::text(result, &extras, Style::PLAIN)
}

#[test]
fn every_metric_has_a_distinct_title() {
    let (plugins, mut seen) = (winstorm::plugins(), SortedSet::new());
    for metric in plugins.catalogue().metrics() {
        let title = metric.display_title();
        assert!(title.starts_with(char::is_uppercase), "{title}");
        assert!(!title.contains(['.', '_', '{', '}']), "{title}");
        assert!(
            plugins.catalogue().find_by_printed_name(&title).any(|found| found == metric),
            "{title}"
        );
        assert!(seen.insert(title.to_lowercase()), "two metrics have the title {title}");
    }
    let listed = output_of(0, &["help", "metrics", "lookup.within_1s"]);
    insta::assert_snapshot!(listed, @r"
    Lookups answered within 1 s
        lookup.within_1s · % · higher is better
        The percentage of all lookups that got a correct answer within 1 s.
    ");
}

#[test]
fn shipped_scenarios_have_short_summaries() {
    let runs = running_scenarios().into_iter().filter_map(|path| {
        let is_quick =
            |size| events_of(arg(&path), size).is_some_and(|n| n <= sized(2_000_000, 500));
        let overrides: &[&str] = if is_quick("end") { &[] } else { &[SMALL] };
        (is_quick("end") || is_quick("small")).then_some((path, overrides))
    });
    let runs = Vec::from_iter(runs);
    assert!(runs.len() >= 20, "only {} scenarios", runs.len());
    let mut texts = on_two_threads(&runs, |(path, set)| short(&run_default(&plan_of(path, set))));
    texts.retain(|text| text.lines().count() > LINES_MAX);
    assert_no_problems(&texts);
}

#[test]
fn the_short_summary_keeps_failures_the_costliest_fault_and_tested_metrics() {
    let mut text = OFFICE.to_string();
    for n in 10..30 {
        text +=
            &format!("[[fault]]\nlabel = 'f{n}'\nat = '{n}min'\nlasts = '5s'\ncrash = 'spare'\n");
    }
    text += "[[fault]]\nlabel = 'outage'\nat = '100min'\nlasts = '10min'\ncrash = 'wins'\n";
    for n in 0..20 {
        text += &format!(
            "[[expect]]\nalways = 'fine {n}'\nmetric = {{ name = 'net.bytes', at_least = 1 }}\n"
        );
    }
    text += "[[expect]]\nalways = 'none fails'\nmetric = { name = 'lookup.failed', at_most = 0 }";
    let mut result = run(&text);
    result.warnings.push("a server was overloaded".into());
    let text = short(&result);
    assert!(text.lines().count() <= LINES_MAX, "{text}");
    let parts = ["1 failed, 20 passed", "FAIL  none fails", "outage (wins)", "Network traffic"];
    assert_contains(&text, &parts);
    assert_contains(&text, &["a server was overloaded", "digest", "--verbose"]);
    assert!(!text.contains("fine") && !text.contains(lookups::WRONG.title), "{text}");
    assert!(
        result.metrics.iter().any(|metric| metric.name == lookups::WRONG.name && metric.max == 0.0)
    );
}

/// Returns the output of a sweep of `scenario`, which must exit with `code`.
fn swept(code: i32, scenario: &str, options: &[&str]) -> String {
    let folder = temp_dir();
    let file = folder.path().join("t.toml");
    fs::write(&file, scenario).unwrap();
    let out = folder.path().join("out");
    output_of(code, &[&["sweep", arg(&file), "--out", arg(&out)], options].concat())
}

#[test]
#[ignore = "slow"]
fn cluster_browser_and_dhcp_faults_show_what_they_interrupted() {
    for (scenario, parts) in [
        ("cluster/failover", &["Group \"files\" unavailable: 2", "8.97 s and 2"][..]),
        ("browser/master-dies", &["No master browser for ", ": 2 min 19 s"]),
        ("dhcp/server-dies", &["Host without a leased address: 100 times, longest 1.02 s"]),
        (
            "cluster/swarm-four-nodes",
            &["costliest faults", "without this fault", "Lost registry changes"],
        ),
    ] {
        let text = output_of(0, &["run", &format!("scenarios/{scenario}.toml")]);
        assert_contains(&text, parts);
    }
}

#[test]
fn faults_without_a_cost_are_not_called_costliest() {
    let fault = |minute| format!("[[fault]]\nat = '{minute}min'\nlasts = '5s'\ncrash = 'spare'\n");
    let text = short(&run(&(OFFICE.to_string() + &String::from_iter((10..30).map(fault)))));
    assert!(text.contains("\nfaults\n") && text.contains(" more\n"), "{text}");
}

#[test]
fn slow_lookups_are_counted_and_do_not_read_as_an_outage() {
    let text = OFFICE
        .replace("servers = ['wins']", "servers = ['wins', 'b']")
        .replace("wins = {}", "wins = { partners = ['b'], pull_interval = '5min' }")
        + "host.b = { on = 'office', wins = { partners = ['wins'], pull_interval = '5min' } }
fault = [{ at = '30min', lasts = '10min', power_cut = 'wins' }]";
    let text = short(&crate::lab::blamed(&text));
    assert_contains(&text, &["Failover time: 4.51 s", lookups::SLOW.title]);
    assert!(!text.contains(lookups::FAILED.title), "{text}");
}

#[test]
fn databases_that_never_converge_are_reported() {
    let text = OFFICE.replace("wins = {}", "wins = { partners = ['b'], pull_interval = '5h' }")
        + "host.b = { on = 'office', wins = { partners = ['wins'], pull_interval = '5h' } }
host.late = { on = 'office', boot = '21min', nbt = { servers = ['wins'] } }
fault = [{ at = '20min', lasts = '10min', crash = 'b' }]";
    let never =
        "Convergence time (crash-b): at least 1 h 30 min because wins stayed wrong about B<00>";
    assert_contains(&short(&run(&text)), &[never, "  at least 2 h"]);
}

#[test]
fn a_verdict_prints_percentages_like_a_metric_and_times_without_zero_milliseconds() {
    let result = run(&(OFFICE.to_string()
        + "fault = [{ at = '30min', lasts = '10min', crash = 'wins' }]
[[expect]]
always = 'all succeed'
lookup_success = { at_least = '100%' }
[[expect]]
always = 'some ran'
metric = { name = 'lookup.count', at_least = 1 }"));
    let success =
        result.metrics.iter().find(|metric| metric.name == lookups::SUCCESS.name).unwrap();
    let percent = winstorm_base::figures::value(success.max, "%");
    let detail = &result.expectations[0].detail;
    assert!(detail.ends_with(&format!("({percent})")), "{detail}");
    assert_contains(&short(&result), &["pass  some ran\n"]);
}

#[test]
fn a_sweep_with_many_settings_keeps_the_baseline_the_worst_and_the_most_frequent_failure() {
    let lengths = Vec::from_iter((1..=20).map(|n| format!("{n}min"))).join(",");
    let vary = ["--seeds", "1..2", "--vary", &format!("fault.1.lasts={lengths}")];
    let scenario =
        OFFICE.to_string() + "fault = [{ at = '30min', lasts = '1s', crash = 'wins' }]\n";
    let text = swept(0, &scenario, &vary);
    assert_contains(&text, &["  lasts = 1min ", "  lasts = 20min ", " more, of which 0"]);
    let limit = "[[expect]]\nalways = 'few fail'\nmetric = { name = 'lookup.failed', at_most = 5 }";
    let text = swept(1, &(scenario + limit), &vary);
    assert!(text.lines().count() <= LINES_MAX, "{text}");
    assert_contains(&text, &["  lasts = 1min ", "  lasts = 20min ", "FAIL   lasts "]);
    for failure in text.lines().filter_map(|line| line.strip_prefix("  FAIL   ")) {
        assert_contains(&text, &[&format!("\n  {} ", failure.split_once(':').unwrap().0)]);
    }
}

#[test]
fn a_sweep_shows_a_loss_that_occurred_in_a_minority_of_runs() {
    // Lookups end after 30 minutes, so only the earliest faults make any of them fail.
    let scenario = OFFICE.replace("cache = false", "cache = false, until = '30min'")
        + "fault = [{ between = '5min..110min', lasts = '5min', crash = 'wins' }]";
    let options = ["--seeds", "1..20", "--vary", "fault.1.lasts=5min,6min"];
    assert_contains(&swept(0, &scenario, &options), &["0 (worst "]);
}

#[test]
fn a_sweep_says_when_its_seeds_made_no_difference() {
    let same = "Every seed gave the same run";
    let fixed = OFFICE.split_once("workload").unwrap().0;
    let text = swept(0, fixed, &["--seeds", "1..3"]);
    assert_contains(&text, &[same, "3 runs done, 0 failed"]);
    assert!(!swept(0, OFFICE, &["--seeds", "1..3"]).contains(same));
    let one = swept(0, OFFICE, &["--seeds", "1"]);
    assert!(one.contains("  value\n") && !one.contains(same), "{one}");
}

#[test]
fn verbose_prints_what_the_short_summary_omits() {
    let folder = temp_dir();
    let (swept, charted) = (folder.path().join("swept"), folder.path().join("charted"));
    let sweep = ["sweep", TWO_HOSTS, "--seeds", "1", "--metric", "net.bytes"];
    for (command, omitted) in [
        (vec!["run", TWO_HOSTS], "Name registrations"),
        ([&sweep[..], &["--out", arg(&swept)]].concat(), "coverage"),
        (vec!["compare", arg(&swept), "--out", arg(&charted)], "coverage"),
    ] {
        let short = output_of(0, &command);
        assert!(short.contains("--verbose") && !short.contains(omitted), "{short}");
        let full = output_of(0, &[&command[..], &["-v"]].concat());
        assert!(!full.contains("--verbose") && full.contains(omitted), "{full}");
    }
    let all =
        ["compare", arg(&swept), "--out", arg(&charted), "--all-files", "--metric", "net.bytes"];
    expect_code(0, &all);
    assert!(charted.join("charts/network-traffic.svg").exists());
}

#[test]
#[ignore = "needs many runs"]
fn the_retirement_sweep_names_hosts_and_names_in_a_short_summary() {
    let folder = temp_dir();
    let exports = files_in(&["docs/guide/retire"], &["txt"]);
    let mut import = winstorm(&["import", "--out", "f.toml"]);
    import.args(exports.iter().map(|export| winstorm_test_support::root().join(export)));
    import.current_dir(&folder).finish().expect_code(0);
    let seeds = sized("1..20", "1..2");
    let mut sweep = winstorm(&["sweep", "f.toml", "--seeds", seeds, "--metric", "impact.slowed"]);
    let output = sweep.current_dir(&folder).finish().expect_code(0);
    assert_eq!(output.stderr, "", "the imported scenario causes no warning");
    let text = output.stdout;
    assert!(text.lines().count() <= LINES_MAX, "{text}");
    let place =
        |part| text.find(&format!("\n  {part}  ")).unwrap_or_else(|| panic!("no {part} in {text}"));
    assert!(place("switch-off") < place("without-wins-a"));
    assert!(place("without-wins-a") < place("without-wins-b"));
    assert_contains(
        &text,
        &[
            "up to 21 hosts per run (such as ",
            "1 host (press-1) loses 7",
            "FACTORY<1C>",
            "Warning: ",
        ],
    );
    assert!(!text.contains(" more)"), "a list must not count hosts in a second way: {text}");
}

/// Creates a folder as version 0.2 wrote it, with `header_file` as the file that defines the sweep.
fn folder_of_version_0_2(dir: &Path, header_file: &str) {
    const HEADER: &str = concat!(
        r#"{"scenario":"t.toml","title":"two hosts and a WINS server","seeds":[1,4],"#,
        r#""shard":null,"options":[],"vary":[],"combinations":[{"scenario":"t.toml","#,
        r#""plan":"ea4b2f266349d731","version":"0.2.0","values":[],"overrides":[],"changes":[],"#,
        r#""duration_ns":600000000000,"faults":[]}],"#,
        r#""expectations":["the desk finds the file server"],"units":[["lookup.prompt","%"]]}"#,
        "\n"
    );
    const MANIFEST: &str = "Written by winstorm, which replaces this folder whole when it writes \
                            into it again:\nmeasures.csv\nrows.jsonl\n";
    let path = dir.join(header_file);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, HEADER).unwrap();
    if header_file == "rows.jsonl" {
        fs::write(dir.join("files.txt"), MANIFEST).unwrap();
        fs::write(dir.join("measures.csv"), "n\n").unwrap();
    }
}

#[test]
fn unfinished_sweeps_of_another_version_are_refused_and_left_intact() {
    let folder = temp_dir();
    let (old, out) = (folder.path().join("old"), folder.path().join("out"));
    folder_of_version_0_2(&old, "unfinished-1.jsonl");
    let before = contents(&old);
    let resume = vec!["sweep", TWO_HOSTS, "--seeds", "1..4", "--out", arg(&old)];
    for command in [resume, vec!["compare", arg(&old), "--out", arg(&out)]] {
        assert_contains(&output_of(2, &command), &["winstorm 0.2.0", env!("CARGO_PKG_VERSION")]);
        assert_same_files(&before, &contents(&old));
    }
}

#[test]
fn a_finished_folder_of_version_0_2_is_replaced_like_any_other() {
    for command in [&["run", TWO_HOSTS][..], &["sweep", TWO_HOSTS, "--seeds", "1"]] {
        let folder = temp_dir();
        folder_of_version_0_2(folder.path(), "rows.jsonl");
        expect_code(0, &[command, &["--all-files", "--out", arg(folder.path())]].concat());
        assert!(folder.path().join("tables/metrics.csv").exists());
        assert!(!folder.path().join("measures.csv").exists());
    }
}
