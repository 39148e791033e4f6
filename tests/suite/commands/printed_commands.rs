//! Checks that the commands the program prints work verbatim, by pasting each into a shell.

#![cfg(unix)]

use crate::harsh::network::Family;
use crate::harsh::scenario::Scenario;
use crate::lab::{plan_of, run_default, run_plan, running_scenarios, with_seed};
use crate::support::assert_contains;
use crate::support::campaign::scenario_numbers;
use crate::support::files::{arg, files_in, read_file, temp_dir, temp_file};
use crate::support::program::{Finished, output_of, paste};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use winstorm_explore::{MetricDiagnosis, in_order, threads};
use winstorm_test_size::{sample, seeds, sized};
use winstorm_test_support::digests::{events_of, on_two_threads};

/// A scenario with two settings, one of which fails for every seed.
const SCENARIO: &str = r#"title = "a small office"
duration = "3min"
subnet.office = "10.0.0.0/24"
host.wins = { on = "office", wins = true }
host.files = { on = "office", nbt = { servers = ["wins"] } }
host.client = { on = "office", nbt = { servers = ["wins"] } }
workload.work.lookups = { hosts = "client", names = ["files"], every = "2s", from = "1min" }
[[expect]]
always = "the client asks"
metric = { name = "lookup.count", at_least = 1 }
[vary.design]
"as it is" = {}
"much wanted"."expect.1.metric.at_least" = 1000
"#;

/// A scenario whose metrics name a cluster and a group.
const TWO_CLUSTERS: &str = r#"title = "two clusters, and a node of one loses power"
duration = "10min"
subnet.lan = "10.1.0.0/24"
host."a-{1..2}" = { on = "lan", profile = "w2022" }
host."b-{1..2}" = { on = "lan", profile = "w2022" }
host.witness.on = "lan"
cluster.east = { nodes = "a-*", networks.lan = "all", file_share_witness = "witness" }
cluster.west = { nodes = "b-*", networks.lan = "all", file_share_witness = "witness" }
fault = [{ at = "5min", power_cut = "a-1" }]
"#;

/// Creates a directory whose names contain shell metacharacters.
fn office() -> (tempfile::TempDir, PathBuf) {
    let folder = temp_dir();
    let place = folder.path().join("it's $HOME");
    fs::create_dir(&place).expect("a folder");
    fs::write(place.join("-my office.toml"), SCENARIO).expect("a new file");
    (folder, place)
}

/// Extracts the commands with arguments from `text`. Each is in backticks, or runs from the program's
/// name to the end of a line on which it stands apart or has an option.
fn commands(text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for line in text.lines() {
        let Some(at) = line.find("winstorm ") else { continue };
        let (before, command) = line.split_at(at);
        let is_apart = before.is_empty() || before.ends_with("  ") || before.ends_with(": ");
        if before.ends_with('`') {
            let rest = &text[text.find(command).expect("it is a part of the text")..];
            let quoted = rest.split('`').next().unwrap_or(rest);
            found.push(Vec::from_iter(quoted.lines().map(str::trim)).join(" "));
        } else if is_apart || command.contains(" --") {
            found.push(command.to_string());
        }
    }
    // Prose can mention a subcommand by its name.
    found.retain(|command| command.split(' ').count() > 2);
    found
}

/// Pastes `run`, `sweep` and `why` for one run of `scenario` into a shell, then the commands that they
/// print, and so on. Returns the commands that were refused or ended in an internal error, with their
/// messages.
fn refusals(scenario: &Path, seed: u64, options: &str) -> Vec<String> {
    /// The most commands for one run. Sweeps and searches could lead from one failure to the next forever.
    const COMMANDS_MAX: usize = 16;

    let folder = temp_dir();
    let scenario = std::path::absolute(scenario).expect("a path");
    let run = format!("'{}' --seed {seed} {options}", scenario.display());
    let sweep = format!("'{}' --seeds {seed}..{seed} {options}", scenario.display());
    let mut lines = [("run", &run), ("sweep", &sweep), ("why", &run)]
        .map(|(verb, rest)| format!("winstorm {verb} {rest}").trim_end().to_string())
        .to_vec();
    let (mut pasted, mut refused) = (BTreeSet::new(), Vec::new());
    let mut next = 0;
    while let Some(line) = lines.get(next).filter(|_| pasted.len() < COMMANDS_MAX).cloned() {
        next += 1;
        if !pasted.insert(line.replace('\'', "")) {
            continue;
        }
        let is_long = line.contains("--until-failure")
            || ["winstorm search ", "winstorm shrink "].iter().any(|verb| line.starts_with(verb));
        let budget = if is_long && !line.contains("--budget") { " --budget 2s" } else { "" };
        let output = paste(folder.path(), &format!("{line}{budget}"));
        if !matches!(output.code, Some(0 | 1 | 5)) {
            refused.push(format!("{line}\nexits with {:?}: {}", output.code, output.stderr));
            continue;
        }
        let text = output.text();
        lines.extend(commands(&text));
        let added = text.lines().filter_map(|advice| advice.split_once(", add: "));
        lines.extend(added.map(|(_, option)| format!("{line} {}", option.trim())));
    }
    refused
}

#[track_caller]
fn assert_nothing_is_refused(runs: &[(PathBuf, u64, String)]) {
    let mut refused = Vec::new();
    let work = |index: u64| {
        let (scenario, seed, options) = &runs[index as usize];
        Some(refusals(scenario, *seed, options))
    };
    in_order(threads(), runs.len() as u64, work, |_, own| refused.extend(own.expect("no panic")));
    println!("the commands of {} runs were pasted", runs.len());
    assert!(refused.is_empty(), "{} were refused:\n{}", refused.len(), refused.join("\n"));
}

/// Returns `count` failing runs of the swarms, as scenario, seed and options. The first are those of the
/// catalog of injected bugs. The others are found in the order of their seeds, with and without each bug.
fn failing_runs(count: usize) -> Vec<(PathBuf, u64, String)> {
    let bugs: toml::Table = read_file("tests/injected_bugs.toml").parse().expect("a table");
    let (mut runs, mut swarms) = (Vec::new(), BTreeSet::new());
    for (bug, entry) in &bugs {
        let scenario = PathBuf::from(entry["scenario"].as_str().expect("a path"));
        let seed = entry["seed"].as_integer().expect("a number") as u64;
        runs.push((scenario.clone(), seed, format!("--set vary.bug={bug}")));
        swarms.extend([(scenario.clone(), bug.as_str()), (scenario, "nothing")]);
    }
    if count <= runs.len() {
        return runs.iter().step_by(runs.len() / count).take(count).cloned().collect();
    }

    // Bugs that most seeds show must not crowd out the others.
    let share_max = 2 * count.div_ceil(bugs.len());
    let mut searches = Vec::from_iter(swarms.into_iter().map(|(scenario, bug)| {
        (plan_of(&scenario, &[&format!("vary.bug={bug}")]), scenario, bug, 0)
    }));
    for seed in 1.. {
        searches.retain(|&(.., found)| found < share_max);
        for (plan, scenario, bug, found) in &mut searches {
            let run = (scenario.clone(), seed, format!("--set vary.bug={bug}"));
            if !runs.contains(&run) && run_plan(plan, with_seed(seed)).first_failure().is_some() {
                runs.push(run);
                *found += 1;
            }
        }
        if runs.len() >= count {
            break;
        }
    }
    runs.truncate(count);
    runs
}

/// `WINSTORM_RANDOM_SCENARIOS=1000` sets the number of failing seeds.
#[test]
#[ignore = "needs hundreds of runs"]
fn the_commands_printed_for_failing_seeds_are_accepted() {
    let numbers = scenario_numbers(sized(60, 5));
    assert_nothing_is_refused(&failing_runs(numbers.count()));
}

#[test]
#[ignore = "needs hundreds of runs"]
fn the_commands_printed_for_shipped_scenarios_are_accepted() {
    const EVENTS_MAX: u64 = 50_000;
    let mut others = running_scenarios();
    others.retain(|path| events_of(arg(path), "end").is_some_and(|events| events <= EVENTS_MAX));
    let mut scenarios = files_in(&["scenarios/swarms"], &[".toml"]);
    scenarios.extend(sample(others.into_iter().step_by(4)));
    let runs = scenarios.into_iter().map(|scenario| (scenario, 1, String::new()));
    assert_nothing_is_refused(&Vec::from_iter(runs));
}

#[test]
#[ignore = "needs hundreds of runs"]
fn the_commands_printed_for_two_clusters_are_accepted() {
    let (_folder, file) = temp_file("two-clusters.toml", TWO_CLUSTERS);
    assert_nothing_is_refused(&[(file, 1, String::new())]);
}

#[test]
#[ignore = "needs hundreds of runs"]
fn expectations_and_why_take_every_metric_that_a_run_lists() {
    let (_folder, dotted) = temp_file("dotted.toml", &TWO_CLUSTERS.replace("east", "\"e.ast\""));
    let files = [vec![dotted], sample(running_scenarios())].concat();
    let mut plans = Vec::from_iter(files.iter().map(|file| (arg(file).into(), plan_of(file, &[]))));
    for (family, seed) in Family::ALL.into_iter().cycle().zip(seeds(200)) {
        plans.push((format!("{} {seed}", family.name()), Scenario::draw(family, seed).load()));
    }
    let refused = on_two_threads(&plans, |(scenario, plan)| {
        let result = run_default(plan);
        let mut entries = Vec::new();
        for metric in &result.metrics {
            let unit = if ["s", "%"].contains(&&*metric.unit) { &metric.unit } else { "" };
            let limit = if unit.is_empty() { "1".into() } else { format!("'1{unit}'") };
            let name = &metric.name;
            entries.push(format!(
                "{{ always = 'x', metric = {{ name = '{name}', at_most = {limit} }} }}"
            ));
        }
        let loaded = plan.with_overrides(&[format!("expect=[{}]", entries.join(", "))]);
        let mut errors = loaded.err().map_or(Vec::new(), |errors| errors.errors());
        // A swarm also misses the expectations that were replaced.
        errors.retain(|error| error.message.contains("metric"));
        // An expectation must also suit the alternatives of its scenario, which may lack the metric.
        errors.retain(|error| {
            !error.details.iter().any(|note| note.starts_with("this error occurs"))
        });
        // `why` limits a metric in the same way, so a metric with each unit is enough.
        let mut units = BTreeSet::new();
        for metric in result.metrics.iter().filter(|own| own.max > 0.0 && units.insert(&own.unit)) {
            let refusal = MetricDiagnosis::new(plan, &result, metric).err();
            errors.extend(refusal.iter().flat_map(|all| all.errors()));
        }
        Vec::from_iter(errors.iter().map(|error| format!("{scenario}: {}", error.message)))
    });
    assert_eq!(refused.concat(), [""; 0]);
}

#[test]
#[ignore = "needs hundreds of runs"]
fn a_failure_has_one_name_in_all_commands() {
    let (folder, repeated) = temp_file(
        "repeated.toml",
        &format!(
            "{SCENARIO}[[expect]]\nalways = 'the client asks'\nmetric = {{ name = 'lookup.count', at_most = 1 }}"
        ),
    );
    let swarm =
        |name| std::path::absolute(format!("scenarios/swarms/{name}.toml")).expect("a path");
    let mut transcript = String::new();
    for (scenario, seed, set) in [
        (swarm("failover-cluster"), 2, "vary.bug=ignores-witness-tag"),
        (swarm("browsers"), 1, "vary.bug=loser-keeps-name"),
        (swarm("names"), 1, "vary.bug=no-challenge"),
        (repeated, 1, "vary.design=much wanted"),
    ] {
        let paste = |verb: &str, options: &str| {
            let line = format!("winstorm {verb} '{}' --set '{set}' {options}", scenario.display());
            paste(folder.path(), &line)
        };
        let run = paste("run", &format!("--seed {seed} --verbose")).text();
        let sweep = paste("sweep", &format!("--seeds {seed}..{seed} --format json")).json();
        let failures = sweep["failures"].as_array().expect("a list");
        let names = Vec::from_iter(failures.iter().filter_map(|one| one["expectation"].as_str()));
        for name in &names {
            assert_contains(&run, &[&format!("FAIL  {name}")]);
            transcript += &format!("{name}\n");
        }
        let name = names.last().expect("a failure");
        let chosen = format!("--seed {seed} --failure='{name}'");
        assert_contains(&paste("why", &chosen).expect_code(0).stdout, &[name]);
        let shrunk = paste("shrink", &format!("{chosen} --budget 1h")).stderr;
        assert_contains(&shrunk, &[&format!("  fails   \"{name}\" ")]);
    }
    insta::assert_snapshot!(transcript, @r"
    mars: nothing-committed-lost
    mars: one-partition-commits
    the office has one master
    only a master browser holds the <1D> name
    the protocol invariants must hold
    the client asks
    the client asks (2)
    ");
}

#[test]
fn an_error_quotes_no_override_that_the_user_did_not_write() {
    let (_folder, place) = office();
    let failing = "'./-my office.toml' --set 'vary.design=much wanted'";
    let transcript = [
        format!("winstorm why {failing} --diff --with-set durration=1h"),
        "winstorm new retire > /dev/null && winstorm retire retire.toml --plan none".into(),
    ]
    .map(|line| paste(&place, &line).expect_code(2).stderr);
    insta::assert_snapshot!(transcript.concat());
}

#[test]
fn printed_commands_repeat_a_run_and_a_failure() {
    let (_folder, place) = office();
    let digest = |output: &Finished| {
        let printed = output.text();
        let at = printed.find("digest ").unwrap_or_else(|| panic!("{printed}")) + 7;
        printed[at..at + 16].to_string()
    };
    let first = paste(
        &place,
        "winstorm run './-my office.toml' --seed 5 --until 1min30s --set 'vary.design=as it is'",
    );
    let [again] = &commands(&first.text())[..] else { panic!("{}", first.text()) };
    let second = paste(&place, again);
    assert_eq!(digest(&first), digest(&second), "{again}: {}", second.text());
    let sweep = paste(&place, "winstorm sweep './-my office.toml' --seeds 1..2 --out swept");
    assert_eq!(sweep.code, Some(1), "{sweep:?}");
    assert_contains(&sweep.text(), &["2 of 2 runs (100 %), first with seed 1"]);
    for again in commands(&sweep.text()) {
        let code = if again.starts_with("winstorm why") { 0 } else { 1 };
        assert_eq!(paste(&place, &again).code, Some(code), "{again}");
    }
}

#[test]
fn printed_commands_run_and_merge_missing_parts() {
    let (_folder, place) = office();
    let sweep = "winstorm sweep './-my office.toml' --seeds 1..3 --vary 'design=as it is'";
    let whole = paste(&place, &format!("{sweep} --out 'in one'"));
    assert_eq!(whole.code, Some(0), "{whole:?}");
    for part in [1, 3] {
        paste(&place, &format!("{sweep} --shard {part}/3 --out 'k {part}'"));
    }
    // The behavior is the same however many parts are missing, because any missing run might have
    // failed.
    for parts in ["'k 1'", "'k 1' 'k 3'"] {
        let put = paste(&place, &format!("winstorm compare {parts} --out together"));
        let output = put.text();
        assert!(output.starts_with("INCONCLUSIVE") && output.contains("of 3 runs"), "{output}");
        assert_eq!(put.code, Some(5), "{put:?}");
    }
    let put = paste(&place, "winstorm compare 'k 1' 'k 3' --out together");
    let lines = commands(&put.text());
    let [part, chart] = &lines[..] else { panic!("{}", put.text()) };
    let made = paste(&place, part);
    assert_eq!(made.code, Some(0), "{made:?}");
    assert!(made.text().contains("1 run of 3 min"), "only what was missing: {}", made.text());
    let put = paste(&place, chart);
    assert_eq!(put.code, Some(0), "{put:?}");
    let table = |folder: &str| fs::read(place.join(folder).join("runs.csv")).expect("a table");
    assert_eq!(table("in one"), table("together"));
}

#[test]
fn the_printed_command_resumes_an_interrupted_sweep() {
    let (_folder, place) = office();
    let sweep = |seeds: &str, out: &str| {
        let line = format!("winstorm sweep './-my office.toml' --seeds {seeds} --out '{out}'");
        paste(&place, &line)
    };
    // A sweep that cannot write its report leaves only its journal, as a killed one does.
    let limited = "trap '' XFSZ; ulimit -f 40; winstorm sweep './-my office.toml' --seeds 1..2";
    paste(&place, &format!("{limited} --out 'cut off'")).expect_code(4);
    for other in [
        sweep("1..3", "cut off"),
        paste(&place, "winstorm run './-my office.toml' --out 'cut off'"),
    ] {
        assert_eq!(other.code, Some(2), "{other:?}");
        let [command] = &commands(&other.text())[..] else { panic!("{}", other.text()) };
        assert_contains(command, &["--seeds 1..2 --out 'cut off'"]);
    }
}

#[test]
#[ignore = "needs many runs"]
fn why_takes_a_metric_that_an_alternative_of_the_scenario_lacks() {
    for (scenario, metric) in [
        ("scenarios/cluster/replicate-or-cluster.toml", "replication.lag"),
        ("scenarios/kb/Q193887.toml", "fault.disaster.convergence_time"),
    ] {
        assert_contains(&output_of(0, &["why", scenario, "--metric", metric]), &["waits:"]);
    }
}
