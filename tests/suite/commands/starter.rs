//! Tests `winstorm new` and its templates, shell completions, manual pages, and old command names.

use crate::lab::{plan_of, run_plan};
use crate::support::assert_contains;
use crate::support::files::{arg, contents, read_file, temp_dir};
use crate::support::program::{CommandExt, Finished, expect_code, winstorm};
use std::fs;
use std::path::Path;
use winstorm_explore::RunOptions;
use winstorm_scenario::metrics::Verdict;
use winstorm_test_size::sized;

const SCHEMA: &str = "winstorm.schema.json";

/// Each template, with sets of overrides that between them make all of its expectations fail.
const TEMPLATES: [(&str, &[&[&str]]); 12] = [
    (
        "failover",
        &[
            &["host.wins-a.wins.partners=[]", "host.wins-b.wins.partners=[]"],
            &["fault.outage.power_cut=client-1"],
        ],
    ),
    ("convergence", &[&["host.wins-*.wins.pull_interval=10h"]]),
    ("storm", &[&["expect.1.within=1s"], &["expect.2.from=00:10"]]),
    (
        "checkpoint",
        &[&["fault.outage.power_cut=node-*"], &["cluster.mars.checkpoint_save_delay=1min"]],
    ),
    ("browse-lists", &[&["host.*.browser.backup_periodicity=3h", "duration=8h"]]),
    (
        "topology",
        &[&["host.wins-*.wins.pull_interval=10h"], &["host.wins-*.wins.pull_interval=10s"]],
    ),
    (
        "cluster",
        &[
            &["fault.outage.power_cut=both-nodes", "expect.3.within=1s"],
            &["cluster.mars.checkpoint_save_delay=20min"],
        ],
    ),
    ("multi-site", &[&["fault.1.power_cut=site east"]]),
    (
        "cluster-2000",
        &[
            &["fault.outage.power_cut=both-nodes", "expect.3.within=1s"],
            &["cluster.mars.checkpoint_save_delay=1min"],
        ],
    ),
    (
        "browsers",
        &[
            &["host.print.browser.maintain_server_list=no", "expect.2.within=10min"],
            &["workload.users.browsing.every=5h"],
        ],
    ),
    ("dhcp", &[&["fault.outage.power_cut=dhcp-*"]]),
    (
        "retire",
        &[
            &["host.archive.on=office", "host.archive.address=10.2.0.40"],
            &["workload.office.lookups.every=2h"],
        ],
    ),
];

fn run_in(folder: &Path, code: i32, arguments: &[&str]) -> Finished {
    winstorm(arguments).current_dir(folder).finish().expect_code(code)
}

/// Runs the indented `winstorm` commands that `text` suggests, and returns their number.
fn run_suggestions(folder: &Path, text: &str) -> usize {
    let commands = Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix("  winstorm ")));
    for command in &commands {
        run_in(folder, 0, &Vec::from_iter(command.replace("1..20", "1..2").split(' ')));
    }
    commands.len()
}

#[test]
#[ignore = "needs many runs"]
fn every_template_passes_without_warnings_and_each_expectation_can_fail() {
    let folder = temp_dir();
    let list = run_in(folder.path(), 0, &["new", "--list"]).stdout;
    let (_, templates) = list.split_once("Templates:\n").expect("a heading");
    let listed = templates.lines().map_while(|line| line.split_whitespace().next());
    assert_eq!(Vec::from_iter(listed), TEMPLATES.map(|(name, _)| name));
    assert!(contents(folder.path()).is_empty());
    for (name, breakages) in TEMPLATES {
        run_in(folder.path(), 0, &["new", name]);
        let file = folder.path().join(format!("{name}.toml"));
        assert!((30..=60).contains(&read_file(&file).lines().count()), "{name}");
        assert_eq!(expect_code(0, &["check", arg(&file)]).stderr, "");
        // These only limit what their fault or load costs, so nothing fails without it.
        if !["convergence", "checkpoint", "browse-lists", "topology", "multi-site"].contains(&name)
        {
            expect_code(0, &["check", "--each-entry", arg(&file)]);
        }
        let plan = plan_of(&file, &[]);
        assert!(!plan.opening_comment[0].contains("schema"), "{:?}", plan.opening_comment);
        for seed in 2..sized(30, 5) {
            let result = run_plan(&plan, RunOptions { seed: Some(seed), ..RunOptions::default() });
            assert!(
                result.expectations.iter().all(|expectation| expectation.verdict == Verdict::Pass),
                "{name} {seed}"
            );
        }
        let mut never_failed =
            Vec::from_iter(plan.expects.iter().map(|expectation| expectation.name.clone()));
        for overrides in breakages {
            let results = run_plan(&plan_of(&file, overrides), RunOptions::default()).expectations;
            never_failed.retain(|name| {
                !results.iter().any(|expectation| {
                    expectation.name == *name && expectation.verdict == Verdict::Fail
                })
            });
        }
        assert_eq!(never_failed, [""; 0], "{name}");
    }
}

#[test]
fn the_commands_in_the_help_work_in_an_empty_folder() {
    for option in ["-h", "--help"] {
        let help = expect_code(0, &[option]).stdout;
        assert_contains(&help, &["Windows Internet Name Service", "Simulate:\n  new "]);
        assert_eq!(run_suggestions(temp_dir().path(), &help), 2);
    }
}

#[test]
#[ignore = "slow"]
fn new_writes_the_schema_beside_the_scenario_and_suggests_working_commands() {
    let folder = temp_dir();
    let printed = run_in(folder.path(), 0, &["new", "--out", "lab/office.toml"]).stdout;
    let scenario = read_file(folder.path().join("lab/office.toml"));
    let schema = scenario.lines().next().unwrap().strip_prefix("#:schema ").unwrap();
    let written = read_file(folder.path().join("lab").join(schema));
    let mut lines = Vec::from_iter(written.lines());
    assert_contains(lines.remove(1), &["\"$comment\"", "checksum"]);
    assert!(lines.into_iter().eq(expect_code(0, &["schema"]).stdout.lines()));
    assert_eq!(run_suggestions(folder.path(), &printed), 4);
}

#[test]
fn new_overwrites_nothing_but_an_old_schema() {
    for (existing, message) in
        [("failover.toml", "already exists"), (SCHEMA, "not a winstorm schema")]
    {
        let folder = temp_dir();
        fs::write(folder.path().join(existing), "{}").unwrap();
        let before = contents(folder.path());
        assert_contains(&run_in(folder.path(), 2, &["new"]).stderr, &[existing, message]);
        assert_eq!(contents(folder.path()), before);
    }
    let folder = temp_dir();
    run_in(folder.path(), 2, &["new", "--out", SCHEMA]);
    fs::write(folder.path().join(SCHEMA), r#"{ "title": "A winstorm scenario" }"#).unwrap();
    run_in(folder.path(), 0, &["new"]);
    assert_contains(&read_file(folder.path().join(SCHEMA)), &["pull_interval"]);
}

#[test]
fn completions_know_commands_and_options() {
    for shell in ["bash", "zsh", "fish", "powershell"] {
        let script = expect_code(0, &["completions", shell]).stdout;
        assert_contains(&script, &["winstorm", "shrink", "each-entry"]);
    }
}

#[test]
fn every_command_has_a_manual_page() {
    let folder = temp_dir();
    run_in(folder.path(), 0, &["manpages", "man1"]);
    let help = expect_code(0, &["--help"]).stdout;
    let list =
        help.lines().skip_while(|line| *line != "Commands:").take_while(|line| !line.is_empty());
    let commands = list.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    for command in commands.filter(|command| !["", "help"].contains(command)).chain(["audit"]) {
        let page = read_file(folder.path().join(format!("man1/winstorm-{command}.1")));
        assert_contains(&page, &[".SH SYNOPSIS"]);
    }
}

#[test]
fn a_wrong_kind_of_argument_is_a_usage_error() {
    let folder = temp_dir();
    fs::write(folder.path().join("file"), "").unwrap();
    for (arguments, message) in [
        (&["new", "office.toml"][..], "--out FILE"),
        (&["new", "--out", "folder/"], "choose a name such as"),
        (&["manpages", "file"], "specify a folder"),
    ] {
        let output = winstorm(arguments).current_dir(&folder).finish().expect_code(2).text();
        assert_contains(&output, &[message]);
    }
}
