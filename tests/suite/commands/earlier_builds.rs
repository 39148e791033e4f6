//! What earlier builds have stored opens whole, with a remark. `tests/stored` has their files.

use crate::support::assert_contains;
use crate::support::files::{assert_same_files, contents};
use crate::support::workspace::Workspace;
use serde_json::Value;
use std::fs::{self, File};
use winstorm_scenario::{Plugin, Plugins};

const BUILDS: [&str; 2] = ["6aa96548", "0.3.0"];
const REMARK: &str = "winstorm 0.3.0, and this is ";

/// Returns a folder with all that `build` has stored.
pub(super) fn stored_by(build: &str) -> Workspace {
    let here = Workspace::with(&[]);
    let archive = File::open(format!("tests/stored/{build}/folders.tar.gz")).unwrap();
    tar::Archive::new(flate2::read::GzDecoder::new(archive)).unpack(here.path("")).unwrap();
    here
}

/// Returns the command that follows `words` in `message`.
#[track_caller]
pub(super) fn command_after<'a>(message: &'a str, words: &str) -> &'a str {
    let (_, rest) =
        message.split_once(&format!("{words} `")).unwrap_or_else(|| panic!("{message}"));
    rest.split('`').next().unwrap()
}

fn json(here: &Workspace, name: &str) -> Value {
    serde_json::from_str(&here.read(name)).unwrap()
}

/// Asserts that `new` has all that `old` has.
#[track_caller]
fn assert_keeps(old: &Value, new: &Value, place: &str) {
    match (old, new) {
        (Value::Object(old), Value::Object(_)) => {
            for (key, value) in old {
                assert_keeps(value, &new[key], &format!("{place}.{key}"));
            }
        }
        (Value::Array(old), Value::Array(new)) => {
            assert_eq!(old.len(), new.len(), "{place}");
            for (index, (old, new)) in old.iter().zip(new).enumerate() {
                assert_keeps(old, new, &format!("{place}.{index}"));
            }
        }
        _ => assert_eq!(old, new, "{place}"),
    }
}

#[test]
fn the_version_shows_the_build_that_results_name() {
    let here = stored_by("0.3.0");
    let shown = here.shell(0, "winstorm --version").stdout;
    let summary = here.shell(0, "winstorm run calm.toml --out new --format json").json();
    let [version, build] = ["version", "build"].map(|key| summary[key].as_str().unwrap());
    assert_eq!(shown, format!("winstorm {version} (build {build})\n"));
    for file in ["files.txt", "inputs.json", "rows.jsonl", "summary.json", "report.html"] {
        assert_contains(&here.read(&format!("new/{file}")), &[build]);
    }

    // Another build of the same version is no lack of determinism.
    here.edit("new/inputs.json", "\"digest\": \"", "\"digest\": \"0");
    let advice = here.shell(3, "winstorm run new").stderr;
    assert_contains(&advice, &["use new/inputs/calm.toml --seed 1"]);
    here.edit("new/inputs.json", build, "000000000000");
    assert_contains(
        &here.shell(0, "winstorm run new").stderr,
        &["(build 000000000000), and this is"],
    );
}

#[test]
fn every_command_repeats_the_failing_seed_of_a_stored_run_or_sweep() {
    for build in BUILDS {
        let here = stored_by(build);
        for folder in ["run", "sweep", "suite/office"] {
            for (code, command) in [(1, "run"), (0, "why")] {
                let printed = here.shell(code, &format!("winstorm {command} {folder}")).text();
                assert_contains(&printed, &["FAIL", "seed 2", REMARK]);
            }
        }
        for (code, command) in [
            (0, "check sweep"),
            (0, "show run --at 16min"),
            (0, "shrink run --budget 1s"),
            (1, "sweep sweep --seeds 2 --out again"),
            (1, "search run --out searched"),
            (0, "survive suite/calm --weigh none --out survived"),
        ] {
            assert_contains(&here.shell(code, &format!("winstorm {command}")).stderr, &[REMARK]);
        }
    }
}

#[test]
fn a_stored_failure_that_is_gone_is_named() {
    let here = stored_by("6aa96548");
    here.edit("run/inputs/office.toml", "at_most = \"1s\"", "at_most = \"1min\"");
    for (code, command) in [(0, "run"), (1, "why"), (0, "show")] {
        let printed = here.shell(code, &format!("winstorm {command} run")).stderr;
        assert_contains(&printed, &["the stored run failed, but this one does not"]);
    }
}

#[test]
fn stored_sweeps_are_shown_and_merged_with_all_their_results() {
    for build in BUILDS {
        let here = stored_by(build);
        for (code, folders, stored) in [
            (1, "sweep", "sweep"),
            (1, "sweep-1 sweep-2", "sweep"),
            (1, "comparison", "comparison"),
            (5, "sweep-interrupted", "sweep-interrupted"),
        ] {
            let printed = here.shell(code, &format!("winstorm compare {folders} --out again"));
            assert_contains(&printed.stderr, &[REMARK]);
            let [old, new] =
                [stored, "again"].map(|name| json(&here, &format!("{name}/summary.json")));
            for key in
                ["combinations", "verdict", "runs", "planned", "events", "results", "failures"]
            {
                assert_keeps(&old[key], &new[key], key);
            }
            let [old, new] = [stored, "again"].map(|name| here.read(&format!("{name}/rows.jsonl")));
            assert_eq!(old.lines().count(), new.lines().count());
            for (old, new) in old.lines().zip(new.lines()) {
                let [mut old, new] =
                    [old, new].map(|line| serde_json::from_str::<Value>(line).unwrap());
                // These have another form now. The summary has shown them.
                for key in ["failures", "signatures", "causes"] {
                    old.as_object_mut().unwrap().remove(key);
                }
                assert_keeps(&old, &new, "row");
            }
        }

        let journal = here.read("sweep-killed/unfinished-1.jsonl");
        let code = if journal.contains(r#""verdict":"fail""#) { 1 } else { 5 };
        let part = here.shell(code, "winstorm compare sweep-killed --format json").json();
        assert_eq!(part["runs"], journal.lines().count() - 1);
    }
}

#[test]
fn a_comparison_names_the_other_build_and_parts_of_two_are_not_merged() {
    for build in BUILDS {
        let here = stored_by(build);
        here.shell(1, "winstorm sweep office.toml --seeds 1..8 --out new-sweep");
        here.shell(1, "winstorm run office.toml calm.toml --seed 2 --out new-suite");
        for folders in ["sweep new-sweep", "suite new-suite"] {
            let printed = here.shell(0, &format!("winstorm compare {folders}")).stdout;
            assert_contains(&printed, &["different builds of winstorm, 0.3.0 and"]);
        }
        let side_by_side = here.shell(1, "winstorm compare sweep new-sweep --merge").stdout;
        assert_contains(&side_by_side, &["different builds of winstorm"]);

        here.shell(0, "winstorm sweep office.toml --seeds 1..8 --shard 2/2 --out new-part");
        let refusal = here.shell(2, "winstorm compare sweep-1 new-part").stderr;
        assert_contains(&refusal, &["written by winstorm 0.3.0 and another by"]);
    }
}

#[test]
fn stored_searches_are_shown_and_merged_with_all_their_results() {
    for build in BUILDS {
        let here = stored_by(build);
        let old = json(&here, "search/search.json");
        for folders in ["search", "search-1 search-2"] {
            let printed = here.shell(0, &format!("winstorm compare {folders} --format json"));
            assert_contains(&printed.stderr, &[REMARK]);
            for key in ["digest", "verdict", "jobs", "runs", "single_faults", "kinds", "findings"] {
                assert_keeps(&old[key], &printed.json()[key], key);
            }
            assert_eq!(old["impact"][0]["faults"], printed.json()["impact"][0]["faults"]);
            assert_eq!(printed.json()["version"], "0.3.0");
        }
        let journal = here.read("search-killed/unfinished-1.jsonl");
        let killed = here.shell(5, "winstorm compare search-killed --format json").json();
        assert_eq!(killed["runs"], journal.lines().count() - 1);
    }
}

#[test]
fn stored_survival_tables_are_shown_whole_and_compared() {
    for build in BUILDS {
        let here = stored_by(build);
        for folder in ["survive", "survive-pairs"] {
            let old = json(&here, &format!("{folder}/survival.json"));
            let new = here.shell(0, &format!("winstorm compare {folder} --format json")).json();
            for key in ["title", "failures", "columns", "rows", "availability", "basis", "warnings"]
            {
                assert_keeps(&old[key], &new[key], key);
            }
            assert_eq!(old["advice"][0]["effects"], new["advice"][0]["effects"]);
            assert_contains(
                &here.shell(0, &format!("winstorm compare {folder} -v")).stderr,
                &[REMARK],
            );
            here.shell(0, &format!("winstorm check {folder}/rows/1.toml"));
        }
    }
    let here = stored_by("0.3.0");
    here.shell(0, "winstorm survive cluster.toml --out new");
    assert_contains(&here.shell(0, "winstorm compare survive new").stdout, &["different builds"]);
}

#[test]
fn a_stored_table_claims_no_more_than_its_release_saw() {
    let here = stored_by("0.3.0");
    let mut table = json(&here, "survive-pairs/survival.json");
    let last = table["rows"].as_array().unwrap().len() - 1;
    let case = &mut table["rows"][last]["cases"][0];
    assert_eq!(case["verdict"], "survives");
    let caveat = "A group runs on two nodes at once for a while (split brain).";
    case["caveats"] = serde_json::json!([{ "kind": "integrity", "text": caveat }]);
    table["columns"][0]["kind"] = "lookups".into();
    here.write("survive-pairs/survival.json", &table.to_string());

    let shown = here.shell(0, "winstorm compare survive-pairs --format json").json();
    assert_eq!(shown["rows"][last]["cases"][0]["verdict"], "split-brain");
    let text = here.shell(0, "winstorm compare survive-pairs -v").stdout;
    assert_contains(&text, &["did not wait for records or leases to expire"]);
}

#[test]
#[ignore = "needs thousands of runs"]
fn unfinished_work_of_another_build_is_left_alone_and_the_advice_works() {
    for build in BUILDS {
        let here = stored_by(build);
        for (folder, code, command) in [
            ("sweep-interrupted", 0, "sweep calm.toml --seeds 1..20"),
            ("sweep-killed", 0, "sweep office.toml --seeds 1..400 --set duration=20h --shard 1/2"),
            ("search-killed", 0, "search calm.toml"),
            ("survive-killed", 0, "survive cluster.toml"),
        ] {
            let before = here.read(&format!("{folder}/unfinished-1.jsonl"));
            let refusal = here.shell(2, &format!("winstorm {command} --out {folder}")).stderr;
            assert_contains(&refusal, &["that winstorm 0.3.0 started"]);
            assert!(!refusal.contains("before-0.4.0"), "{refusal}");
            here.shell(code, command_after(&refusal, "start anew with"));
            assert_eq!(here.read(&format!("{folder}/unfinished-1.jsonl")), before);
        }
        let refusal = here.shell(2, "winstorm compare survive-killed").stderr;
        here.shell(0, command_after(&refusal, "start anew with"));

        let anew = here.shell(0, "winstorm search calm.toml --shard 1/2 --out search-1").stderr;
        assert_contains(&anew, &["starts anew", "winstorm 0.3.0"]);
        let refusal = here.shell(2, "winstorm compare search-1 search-2").stderr;
        assert_contains(&refusal, &["and another by 0.3.0"]);
    }
}

#[test]
fn the_files_of_an_earlier_release_are_kept_when_their_folder_is_reused() {
    let here = stored_by("0.3.0");
    here.edit("retire/checklist.md", "WINS", "WINS (ask Kim)");
    here.edit("junit.xml", "<testsuite ", "<!-- ask Kim --><testsuite ");
    let report = here.read("junit.xml");
    let before = contents(&here.path("retire"));
    for _ in 0..2 {
        here.shell(0, "winstorm run calm.toml --out retire --junit junit.xml");
        assert_same_files(&before, &contents(&here.path("retire/before-0.4.0")));
        assert_eq!(here.read("junit.xml.before-0.4.0"), report);
    }
}

#[test]
fn stored_scenarios_load_or_their_error_names_the_step() {
    for build in BUILDS {
        stored_by(build).shell(0, "winstorm check *.toml retire/fixed.toml search/impact/*.toml");
    }
    let here = stored_by("6aa96548");
    let expectation = "[[expect]]\nalways = 'x'\nmetric = { name = 'fault.outage.failover_time', at_most = '9s' }";
    let host = "[host.old]\non = 'office'\nbrowser.entries_max = 9";
    here.write("old.toml", &format!("{}\n{expectation}\n{host}\n", here.read("office.toml")));
    let errors = here.shell(2, "winstorm check old.toml").stderr;
    assert_contains(&errors, &["removed in 0.3.0", "write `failover.time`", "delete it, because"]);
}

#[test]
fn a_file_that_is_missing_cut_short_or_of_a_later_format_is_an_error() {
    let here = stored_by("6aa96548");
    here.shell(1, "winstorm sweep office.toml --seeds 1..8 --out new-sweep");
    here.shell(1, "winstorm run office.toml --seed 2 --out new-run");
    here.shell(5, "winstorm compare search-1 --out new-search");
    for (folder, name, command) in [
        ("sweep", "rows.jsonl", "run"),
        ("sweep", "rows.jsonl", "compare"),
        ("sweep", "inputs.json", "why"),
        ("new-sweep", "rows.jsonl", "why"),
        ("new-sweep", "rows.jsonl", "compare"),
        ("new-run", "rows.jsonl", "run"),
        ("new-run", "inputs.json", "run"),
        ("survive", "survival.json", "compare"),
        ("search", "search-state.json", "compare"),
        ("new-search", "search-jobs.jsonl", "compare"),
    ] {
        let file = format!("{folder}/{name}");
        let whole = here.read(&file);
        let refused = |why: &str| {
            let printed = here.shell(2, &format!("winstorm {command} {folder}"));
            assert_contains(&printed.stderr, &[name, why]);
            assert_eq!(printed.stdout, "");
        };
        fs::remove_file(here.path(&file)).unwrap();
        refused("missing");
        // The first two lines of a sweep's rows are valid by themselves, and their run passes.
        let first_lines = whole.split_inclusive('\n').take(2).map(str::len).sum::<usize>();
        for len in [0, 40, first_lines.min(whole.len() - 9)] {
            here.write(&file, &whole[..len]);
            refused("cut short");
        }
        let (first, rest) = whole.split_at(if name.ends_with('l') {
            whole.find('\n').unwrap()
        } else {
            whole.len()
        });
        let mut later: Value = serde_json::from_str(first).unwrap();
        later["format"] = 99.into();
        here.write(&file, &format!("{later} {rest}"));
        refused("a later release of winstorm wrote it in format 99");
        here.write(&file, &whole);
    }

    here.edit("new-run/files.txt", "format 2", "format 99");
    let before = contents(&here.path("new-run"));
    for command in ["run new-run", "compare new-run", "run calm.toml --out new-run"] {
        assert_contains(&here.shell(2, &format!("winstorm {command}")).stderr, &["format 99"]);
    }
    assert_same_files(&before, &contents(&here.path("new-run")));
}

#[test]
fn a_folder_without_its_manifest_is_no_folder_of_scenarios() {
    let here = stored_by("0.3.0");
    here.shell(0, "rm suite/*/files.txt");
    assert_contains(&here.shell(2, "winstorm run suite").stderr, &["name its subfolder"]);
    here.shell(1, "winstorm run suite/office");
}

#[test]
fn a_stored_scenario_that_is_cut_short_is_an_error_and_an_edited_one_is_not() {
    let here = stored_by("0.3.0");
    here.shell(1, "winstorm run office.toml --seed 2 --out new");
    let whole = here.read("office.toml");
    let expectations = whole.find("[[expect]]").unwrap();
    // Only this release has recorded how the file ended.
    for (folder, len) in [("sweep", 0), ("sweep", expectations - 2), ("new", expectations)] {
        let file = format!("{folder}/inputs/office.toml");
        here.write(&file, &whole[..len]);
        assert_contains(&here.shell(2, &format!("winstorm run {folder}")).stderr, &["cut short"]);
        here.write(&file, &whole.replace("One of three servers", "A server"));
        assert_contains(
            &here.shell(1, &format!("winstorm run {folder}")).stderr,
            &["has been edited"],
        );
    }
}

#[test]
fn the_sources_of_a_plugin_are_part_of_the_build() {
    static BEFORE: Plugin = Plugin { sources: 1, ..Plugin::named("own") };
    static AFTER: Plugin = Plugin { sources: 2, ..Plugin::named("own") };
    let build = |plugin| winstorm_explore::build(&Plugins::new(&[plugin]).unwrap());
    assert_eq!(build(&BEFORE), build(&BEFORE));
    assert_ne!(build(&BEFORE), build(&AFTER));
}
