//! Tests the short summaries of runs and sweeps, the titles of metrics, and result folders that
//! version 0.2 wrote.

use crate::lab::{run, running_scenarios};
use crate::support::files::{arg, assert_same_files, contents, files_in, temp_dir};
use crate::support::program::{CommandExt, expect_code, output_of, winstorm};
use crate::support::runs::{plan_of, run_default};
use crate::support::{assert_contains, assert_no_problems};
use std::fs;
use std::path::Path;
use winstorm_base::SortedSet;
use winstorm_report::{Style, SummaryExtras};
use winstorm_scenario::SMALL;
use winstorm_scenario::metrics::RunResult;
use winstorm_test_support::digests::{events_of, on_two_threads};
use winstorm_test_support::sized;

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
        assert!(plugins.catalogue().find_by_printed_name(&title).any(|it| it == metric), "{title}");
        assert!(seen.insert(title.to_lowercase()), "two metrics have the title {title}");
    }
    let listed = output_of(0, &["metrics", "lookup.within_1s"]);
    assert_contains(&listed, &["Lookups answered within 1 s\n", "% · higher is better"]);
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
    assert!(!text.contains("fine") && !text.contains("wrong answer"), "{text}");
}

#[test]
fn verbose_prints_what_the_short_summary_omits() {
    let folder = temp_dir();
    let (swept, charted) = (folder.path().join("swept"), folder.path().join("charted"));
    let sweep = ["sweep", TWO_HOSTS, "--seeds", "1", "--metric", "net.bytes"];
    for (command, omitted) in [
        (vec!["run", TWO_HOSTS], "Name registrations"),
        ([&sweep[..], &["--out", arg(&swept)]].concat(), "coverage"),
        (vec!["chart", arg(&swept), "--out", arg(&charted)], "coverage"),
    ] {
        let short = output_of(0, &command);
        assert!(short.contains("--verbose") && !short.contains(omitted), "{short}");
        let full = output_of(0, &[&command[..], &["-v"]].concat());
        assert!(!full.contains("--verbose") && full.contains(omitted), "{full}");
    }
    let shared = folder.path().join("shared");
    let full = output_of(0, &[&sweep[..], &["--share", arg(&shared), "-v"]].concat());
    assert_contains(&full, &["coverage"]);
    let old = ["chart", arg(&swept), "--out", arg(&charted), "--measure", "net.bytes"];
    assert_contains(&output_of(0, &old), &["`--measure` has been renamed to `--metric`"]);
    assert!(charted.join("charts/network-traffic.svg").exists());
}

#[test]
fn the_retirement_sweep_names_hosts_and_names_in_a_short_summary() {
    let folder = temp_dir();
    let exports = files_in(&["docs/retire"], &["txt"]);
    let mut import = winstorm(&["import", "--out", "f.toml"]);
    import.args(exports.iter().map(|it| winstorm_test_support::root().join(it)));
    import.current_dir(&folder).finish().expect_code(0);
    let seeds = sized("1..20", "1");
    let mut sweep = winstorm(&["sweep", "f.toml", "--seeds", seeds, "--metric", "impact.slowed"]);
    let text = sweep.current_dir(&folder).finish().expect_code(0).stdout;
    assert!(text.lines().count() <= LINES_MAX + 2, "{text}");
    let place = |part| text.find(part).unwrap_or_else(|| panic!("no {part} in {text}"));
    assert!(place("switch-off") < place("without-wins-a"));
    assert!(place("without-wins-a") < place("unchanged"));
    assert_contains(&text, &["21 hosts (", "FACTORY<1C>", "Warning: "]);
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
                            into it again:\nmeasures.parquet\nrows.jsonl\n";
    let path = dir.join(header_file);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, HEADER).unwrap();
    if header_file == "rows.jsonl" {
        fs::write(dir.join("files.txt"), MANIFEST).unwrap();
        fs::write(dir.join("measures.parquet"), "PAR1").unwrap();
    }
}

#[test]
fn results_of_version_0_2_are_refused_with_the_reason_and_left_intact() {
    for (header_file, option) in [
        ("rows.jsonl", None),
        ("unfinished-1.jsonl", Some("--out")),
        ("blocks/sweep.json", Some("--share")),
    ] {
        let folder = temp_dir();
        let (old, out) = (folder.path().join("old"), folder.path().join("out"));
        folder_of_version_0_2(&old, header_file);
        let before = contents(&old);
        let resume = option.map(|it| vec!["sweep", TWO_HOSTS, "--seeds", "1..4", it, arg(&old)]);
        for command in resume.into_iter().chain([vec!["chart", arg(&old), "--out", arg(&out)]]) {
            assert_contains(
                &output_of(2, &command),
                &["winstorm 0.2.0", env!("CARGO_PKG_VERSION")],
            );
            assert_same_files(&before, &contents(&old));
        }
    }
}

#[test]
fn a_finished_folder_of_version_0_2_is_replaced_like_any_other() {
    for command in [&["run", TWO_HOSTS][..], &["sweep", TWO_HOSTS, "--seeds", "1"]] {
        let folder = temp_dir();
        folder_of_version_0_2(folder.path(), "rows.jsonl");
        expect_code(0, &[command, &["--out", arg(folder.path())]].concat());
        assert!(folder.path().join("metrics.parquet").exists());
        assert!(!folder.path().join("measures.parquet").exists());
    }
}
