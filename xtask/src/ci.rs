//! The steps of continuous integration, and the order in which they run.
//!
//! Steps that mostly wait for outside programs run in the background, beside the steps that
//! compile. So do the lints, which get the processor time that the other steps leave unused.
//! A failed step does not stop the others, so one run reports every failure.

use std::collections::BTreeSet;
use std::fs::File;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use xshell::{Cmd, Shell, cmd};

use self::Action::{Background, Foreground};
use self::Tier::{Always, Full};
use crate::tools::conda_path;
use crate::{TestSize, cargo_test, layers, release, scenarios, target_dir, web};

#[derive(Copy, Clone, PartialEq)]
enum Tier {
    Always,
    /// Runs only with `--full` or `--only`.
    Full,
}

enum Action {
    Foreground(fn(&Shell) -> Result<()>),
    /// Prepares commands, which then run one after the other, beside the following steps.
    Background(fn(&Shell) -> Result<Vec<Cmd<'_>>>),
}

struct Step {
    name: &'static str,
    tier: Tier,
    action: Action,
}

const fn step(name: &'static str, tier: Tier, action: Action) -> Step {
    Step { name, tier, action }
}

/// Scripts that are sensitive to timing. They run while the tests are built with a low priority.
const SAMBA_PEERS: &[&str] = &["samba/names.sh", "samba/replication.sh", "samba/clients.sh"];

/// The packages that are always linted. The peers of the benchmarks enable other features of `syn`,
/// for which every macro would be compiled again; the step `benches` lints them.
const LINTED: &[&str] = &["--workspace", "--exclude", "winstorm-kernel-benches"];

/// Parts of the names of tests that run only by hand, or in a step of their own.
const SEPARATE_TESTS: &[&str] = &["needs_captures", "on_request", "growth::"];

/// Tests and modules that take 10 s or more at full size, which they have only in the step
/// `test-full`. The tests that keep the README and the tutorials true are exempt.
const SLOW_TESTS: &[&str] = &[
    "a_shrunk_scenario_has_the_cause_of_the_original",
    "a_shrunk_scenario_stops_at_the_same_hop",
    "an_interrupted_search_resumes_and_keeps_other_searches_out",
    "documented_behavior_is_listed_apart_from_bugs",
    "each_protocol_survives_a_search",
    "errors_are_reported_at_their_fields",
    "every_fault_and_step_of_the_grammar_is_drawn",
    "every_injected_bug_is_found_without_a_slow_disk",
    "every_message_of_the_shipped_scenarios_has_a_declared_kind",
    "every_shipped_scenario_can_be_forked_from_a_snapshot",
    "expectations_and_why_take_every_metric_that_a_run_lists",
    "generated_chapter_on_programs_works_in_a_checkout",
    "generated_conformance_table_is_current",
    // The step `scenarios` compares the digests too, and `cargo test` runs the short scenarios.
    "generated_digests_of_all_scenarios_are_reproduced_and_expectations_hold",
    "generated_ranking_of_guesses_is_current",
    "microsofts_table_holds_for_all_choices_of_failed_nodes",
    "packets_that_multiply_in_a_loop_stop_the_run_early",
    "programs::dhcpd::",
    "programs::presets::",
    "sixty_four_nodes_survive_the_loss_of_half",
    "the_commands_printed_for_failing_seeds_are_accepted",
    "the_commands_printed_for_shipped_scenarios_are_accepted",
    "the_search_ends_when_it_makes_no_more_progress",
    "tshark_finds_nothing_wrong_in_the_captures_of_the_scenarios",
    "with_too_many_states_the_bound_says_how_much_is_missing",
];

const STEPS: &[Step] = &[
    step("clippy", Always, Background(clippy)),
    step("doc", Always, Background(doc)),
    step("format", Always, Foreground(|sh| Ok(cmd!(sh, "cargo fmt --all --check").run()?))),
    step("layers", Always, Foreground(layers::check)),
    step("scripts", Always, Foreground(crate::scripts::lint)),
    step("book", Always, Foreground(crate::book::check)),
    step("web", Always, Foreground(|sh| web::npm(sh, "check"))),
    step("main-job", Always, Foreground(main_job)),
    step("samba-suites", Always, Background(|sh| scripts(sh, &["samba/suites.sh"]))),
    step("samba-import", Full, Background(|sh| scripts(sh, &["samba/import.sh"]))),
    step("samba-peers", Always, Background(|sh| scripts(sh, SAMBA_PEERS))),
    step("test", Always, Foreground(test)),
    step("dhcp-clients", Always, Background(dhcp_clients)),
    step("dhcp-precedence", Full, Background(|sh| scripts(sh, &["dhcp/precedence.py"]))),
    step("dhcp-checklist", Full, Background(|sh| scripts(sh, &["dhcp/checklist.py"]))),
    step("faults", Full, Background(|sh| scripts(sh, &["faults/run.sh"]))),
    step("storms", Full, Background(|sh| scripts(sh, &["faults/storms.sh"]))),
    step("long-pulls", Full, Background(|sh| scripts(sh, &["faults/long-pulls.sh"]))),
    step("scenarios", Always, Foreground(scenarios::run_twice)),
    step("snapshots", Always, Foreground(crate::snapshots::check)),
    step("pages", Full, Foreground(pages)),
    step("view", Full, Foreground(view)),
    step("tables", Always, Foreground(tables)),
    step("test-ignored", Always, Foreground(test_ignored)),
    step("features", Full, Foreground(layers::check_without_simulator)),
    step("windows", Full, Foreground(release::windows::check)),
    step("test-full", Full, Foreground(test_full)),
    step("benches", Full, Foreground(benches)),
    step("playground", Full, Foreground(web::check_playground)),
    step("growth", Full, Foreground(growth)),
    step("sweeps", Full, Foreground(sweeps)),
    step(
        "rehearsal",
        Full,
        Foreground(|sh| crate::measure::run(sh, &["rehearsal", "1", "2", "3"])),
    ),
    step("models", Full, Foreground(|sh| crate::measure::run(sh, &["models"]))),
    step("million", Full, Foreground(scenarios::million)),
    step("each-entry", Full, Foreground(scenarios::each_entry)),
    step("fuzz", Full, Foreground(fuzz)),
    step("random-scenarios", Full, Foreground(random_scenarios)),
    step("properties", Full, Foreground(properties)),
    step("claims", Full, Foreground(|sh| campaign(sh, &["claims::no_plain_run"], 300))),
    step("estimates", Full, Foreground(|sh| campaign(sh, &["claims::estimate"], 10))),
    step("probe-clients", Full, Foreground(probe_clients)),
    step("deny", Full, Foreground(deny)),
    step("msrv", Full, Foreground(msrv)),
];

/// Runs the steps that `options` select, and prints the time that each one took.
pub(crate) fn run(sh: &Shell, options: &[&str]) -> Result<()> {
    if options.contains(&"--list") {
        for step in STEPS {
            println!("{}{}", step.name, if step.tier == Full { " (--full)" } else { "" });
        }
        return Ok(());
    }
    let steps = select(options)?;
    sh.create_dir("out")?;
    let namespaces = cmd!(sh, "unshare --net --mount --pid --fork true").quiet().ignore_stderr();
    if namespaces.run().is_ok() {
        sh.set_var("WINSTORM_MUST_RUN", "yes");
    } else {
        println!("Scripts that need root and private namespaces are SKIPPED on this machine.");
    }

    let start = Instant::now();
    let outcomes = std::thread::scope(|scope| {
        let (mut outcomes, mut running) = (Vec::new(), Vec::new());
        for Step { name, action, .. } in steps {
            println!("\n== {name} (at {} s)", start.elapsed().as_secs());
            match action {
                Foreground(action) => outcomes.push((name, timed(|| action(sh)))),
                Background(prepare) => match prepare(sh).and_then(|all| logged(sh, name, all)) {
                    Ok(commands) => {
                        running.push((name, scope.spawn(|| timed(|| run_all(commands)))))
                    }
                    Err(error) => outcomes.push((name, (Duration::ZERO, Err(error)))),
                },
            }
        }
        for (name, thread) in running {
            outcomes.push((name, thread.join().expect("running a script does not panic")));
            println!("\n== {name}\n{}", sh.read_file(log_path(name)).unwrap_or_default());
        }
        outcomes
    });

    println!("\n== summary: {} s", start.elapsed().as_secs());
    for (name, (time, result)) in &outcomes {
        let verdict = result.as_ref().map_or_else(|e| format!("FAILED: {e:#}"), |()| "ok".into());
        println!("{name:14} {:5} s  {verdict}", time.as_secs());
    }
    let failed = outcomes.iter().filter(|(_, (_, result))| result.is_err()).count();
    ensure!(failed == 0, "{failed} of {} steps failed", outcomes.len());
    Ok(())
}

fn select(options: &[&str]) -> Result<Vec<&'static Step>> {
    let (mut full, mut only, mut skip) = (false, Vec::new(), Vec::new());
    let mut options = options.iter();
    while let Some(&option) = options.next() {
        let mut names = || options.next().with_context(|| format!("{option} needs step names"));
        match option {
            "--full" => full = true,
            "--only" => only.extend(names()?.split(',')),
            "--skip" => skip.extend(names()?.split(',')),
            _ => bail!("unknown option `{option}`\n{}", crate::USAGE),
        }
    }
    for name in only.iter().chain(&skip) {
        ensure!(STEPS.iter().any(|step| step.name == *name), "unknown step `{name}`; see --list");
    }
    let is_wanted = |step: &&Step| {
        if only.is_empty() { full || step.tier == Always } else { only.contains(&step.name) }
    };
    Ok(STEPS.iter().filter(is_wanted).filter(|step| !skip.contains(&step.name)).collect())
}

fn timed(action: impl FnOnce() -> Result<()>) -> (Duration, Result<()>) {
    let start = Instant::now();
    let result = action();
    (start.elapsed(), result)
}

fn log_path(step: &str) -> String {
    format!("out/{step}.log")
}

/// Directs the output of the commands of a background step to its log.
fn logged(sh: &Shell, step: &str, commands: Vec<Cmd<'_>>) -> Result<Vec<Command>> {
    let log = File::create(sh.current_dir().join(log_path(step)))?;
    let mut commands = Vec::from_iter(commands.into_iter().map(Command::from));
    for command in &mut commands {
        command.stdout(log.try_clone()?).stderr(log.try_clone()?);
    }
    Ok(commands)
}

fn run_all(commands: Vec<Command>) -> Result<()> {
    for mut command in commands {
        let status = command.status()?;
        ensure!(status.success(), "{}: {status}", command.get_program().display());
    }
    Ok(())
}

/// Returns commands for the scripts at `paths` in `tests/scripts`, which use the release build.
fn scripts<'a>(sh: &'a Shell, paths: &[&str]) -> Result<Vec<Cmd<'a>>> {
    pin_program(sh)?;
    Ok(paths.iter().map(|path| script(sh, path)).collect())
}

fn script<'a>(sh: &'a Shell, path: &str) -> Cmd<'a> {
    sh.cmd(sh.current_dir().join("tests/scripts").join(path))
}

fn dhcp_clients(sh: &Shell) -> Result<Vec<Cmd<'_>>> {
    // The script needs the example `dhcp-server`, which is built with the tests.
    build_tests(sh)?;
    Ok(vec![script(sh, "dhcp/clients.sh")])
}

/// Points `WINSTORM` and `WINSTORM_WINS` to copies of the release build, because `cargo test --release`
/// replaces the originals while scripts are still using them.
fn pin_program(sh: &Shell) -> Result<()> {
    if sh.var_os("WINSTORM").is_none() {
        let copy = sh.create_dir(target_dir(sh).join("ci"))?.join("winstorm");
        sh.copy_file(crate::winstorm(sh, "release")?, &copy)?;
        sh.set_var("WINSTORM", copy);
    }
    if sh.var_os("WINSTORM_WINS").is_none() {
        let copy = sh.create_dir(target_dir(sh).join("ci"))?.join("winstorm-wins");
        sh.copy_file(crate::winstorm_wins(sh, "release")?, &copy)?;
        sh.set_var("WINSTORM_WINS", copy);
    }
    Ok(())
}

/// Runs the README's first command.
fn main_job(sh: &Shell) -> Result<()> {
    let scenario = scenarios::MAIN_JOB;
    cmd!(sh, "cargo run --release -- run {scenario} --out out/primary-failover").run()?;
    pin_program(sh)
}

fn clippy(sh: &Shell) -> Result<Vec<Cmd<'_>>> {
    Ok(vec![lint(sh, "clippy").args(["--all-targets", "--", "-D", "warnings"])])
}

fn doc(sh: &Shell) -> Result<Vec<Cmd<'_>>> {
    Ok(vec![lint(sh, "doc").args(["--lib", "--no-deps"]).env("RUSTDOCFLAGS", "-D warnings")])
}

/// Returns a Cargo command with the lowest priority. It has a target directory of its own, because
/// the other steps would have to wait for its lock.
fn lint<'a>(sh: &'a Shell, subcommand: &str) -> Cmd<'a> {
    let target = target_dir(sh).join("lints");
    cmd!(sh, "nice -n 19 cargo {subcommand} {LINTED...} --keep-going --target-dir {target}")
}

/// Opens the HTML reports in headless Chromium.
fn pages(sh: &Shell) -> Result<()> {
    pin_program(sh)?;
    Ok(cmd!(sh, "bash tests/scripts/page/pages.sh").run()?)
}

/// Clicks through `winstorm view` in headless Chromium.
fn view(sh: &Shell) -> Result<()> {
    Ok(web::browser_script(sh, "view", &crate::winstorm(sh, "release")?).run()?)
}

/// Runs the queries of `docs/reference/tables.md` in DuckDB and polars.
fn tables(sh: &Shell) -> Result<()> {
    let winstorm = crate::winstorm(sh, "release")?;
    let read = cmd!(sh, "python3 tests/scripts/tables/read.py {winstorm}");
    Ok(read.env("PYTHONPATH", target_dir(sh).join("tables")).run()?)
}

/// Runs the README's second command, and the quick unit tests that it leaves out.
fn test(sh: &Shell) -> Result<()> {
    build_tests(sh)?;
    check_one_build(sh)?;
    cargo_test(sh, TestSize::Small).run()?;
    let ignored = ["--lib", "--", "--ignored", "--skip", "thousands_of"];
    cargo_test(sh, TestSize::Small).args(ignored).run()?;
    Ok(cmd!(sh, "cargo test --package xtask").run()?)
}

/// Builds the tests with a low priority, so as not to disturb [`SAMBA_PEERS`].
fn build_tests(sh: &Shell) -> Result<()> {
    // This step also runs on Windows, which has no `nice`.
    let build = if cfg!(unix) { cmd!(sh, "nice -n 7 cargo") } else { cmd!(sh, "cargo") };
    Ok(build.args(["test", "--release", "--no-run"]).run()?)
}

/// Checks that the tests use every library of the program as it is. A library is built a second
/// time, with all that depend on it, if a dependency of the tests enables another of its features.
fn check_one_build(sh: &Shell) -> Result<()> {
    let program = libraries(cmd!(sh, "cargo build --release --bin winstorm"))?;
    let tests = libraries(cmd!(sh, "cargo test --release --no-run"))?;
    ensure!(!program.is_empty(), "Cargo lists no libraries");
    let twice = Vec::from_iter(program.difference(&tests));
    ensure!(
        twice.is_empty(),
        "the tests build these libraries again: {twice:#?}\n\
         compare the features in `cargo tree -e normal -f '{{p}} {{f}}'` with those of `-e normal,dev`"
    );
    Ok(())
}

/// Returns the files of the libraries that a Cargo command builds or finds up to date.
fn libraries(build: Cmd<'_>) -> Result<BTreeSet<String>> {
    let mut files = BTreeSet::new();
    for line in build.arg("--message-format=json").read()?.lines() {
        let message: Value = serde_json::from_str(line)?;
        for file in message["filenames"].as_array().into_iter().flatten() {
            // The names of these files have a hash of the features, and are never shortened.
            files.extend(file.as_str().filter(|file| file.ends_with(".rmeta")).map(String::from));
        }
    }
    Ok(files)
}

/// Runs the integration tests that `cargo test` ignores, and those that compare generated files, at
/// full size, except for [`SLOW_TESTS`].
fn test_ignored(sh: &Shell) -> Result<()> {
    let all = list_tests(sh, &[])?;
    for slow in SLOW_TESTS {
        ensure!(all.iter().any(|name| name.contains(slow)), "there is no test `{slow}`");
    }
    let tests = cargo_test(sh, TestSize::Full).args(["--test", "*", "--", "--include-ignored"]);
    let tests = tests.arg("generated_").args(list_tests(sh, &["--ignored"])?);
    Ok(tests.args(skip_options(&[SEPARATE_TESTS, SLOW_TESTS].concat())).quiet().run()?)
}

/// Runs all tests, with all their seeds and at full size.
fn test_full(sh: &Shell) -> Result<()> {
    let tests = cargo_test(sh, TestSize::Full).args(["--tests", "--", "--include-ignored"]);
    Ok(tests.args(skip_options(SEPARATE_TESTS)).run()?)
}

/// Returns the names of the integration tests that `options` select.
fn list_tests(sh: &Shell, options: &[&str]) -> Result<Vec<String>> {
    let list = cmd!(sh, "cargo test --release --test '*' -- --list {options...}").read()?;
    let names = list.lines().filter_map(|line| line.strip_suffix(": test"));
    let names = Vec::from_iter(names.map(String::from));
    ensure!(!names.is_empty(), "`cargo test` lists no tests for {options:?}");
    Ok(names)
}

fn skip_options(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| format!("--skip={name}")).collect()
}

/// Lints the benchmarks that have peers, and runs each once at a small size, without optimization.
fn benches(sh: &Shell) -> Result<()> {
    let kernel = "--package=winstorm-kernel-benches";
    cmd!(sh, "cargo clippy {kernel} --all-targets -- -D warnings").run()?;
    Ok(cmd!(sh, "cargo test {kernel} --package=winstorm-benches --benches --no-fail-fast").run()?)
}

/// Checks that no cost grows faster than its input, and prints the ratios.
fn growth(sh: &Shell) -> Result<()> {
    let tests = cargo_test(sh, TestSize::Full);
    Ok(tests.args(["--test=suite", "growth::", "--", "--ignored", "--nocapture"]).run()?)
}

fn sweeps(sh: &Shell) -> Result<()> {
    let stale = scenarios::book_sweeps(sh, false)?;
    ensure!(stale.is_empty(), "{stale:?} are out of date; run `cargo xtask regenerate`");
    Ok(())
}

fn random_scenarios(sh: &Shell) -> Result<()> {
    let filters = ["--test=suite", "--", "random_scenarios::", "branches_of_random"];
    let test = cargo_test(sh, TestSize::Full).args(filters);
    Ok(test.env("WINSTORM_RANDOM_SCENARIOS", "500").run()?)
}

/// Compares the headline figures with those of probe clients, and prints what was left out.
fn probe_clients(sh: &Shell) -> Result<()> {
    campaign(sh, &["clients::"], 2000)
}

/// Checks that no bystander, name or expired excuse changes a result.
fn properties(sh: &Shell) -> Result<()> {
    campaign(sh, &["properties::", "a_bug_after"], 2000)
}

/// Runs the tests that match `filters`, each on `count` generated scenarios.
fn campaign(sh: &Shell, filters: &[&str], count: u32) -> Result<()> {
    let options = ["--test=suite", "--", "--include-ignored", "--nocapture"];
    let test = cargo_test(sh, TestSize::Full).args(options).args(filters);
    Ok(test.env("WINSTORM_RANDOM_SCENARIOS", count.to_string()).run()?)
}

fn fuzz(sh: &Shell) -> Result<()> {
    let test = cargo_test(sh, TestSize::Full).args(["--tests", "fuzz::"]);
    Ok(test.env("WINSTORM_FUZZ_SECONDS", "120").run()?)
}

/// Checks the dependencies against `deny.toml`. Advisories are left out: they need the internet.
fn deny(sh: &Shell) -> Result<()> {
    let _path = match cmd!(sh, "cargo deny --version").quiet().ignore_stderr().run() {
        Ok(()) => None,
        Err(_) => Some(sh.push_env("PATH", conda_path(sh, "cargo-deny")?)),
    };
    Ok(cmd!(sh, "cargo deny --workspace check bans licenses sources").run()?)
}

/// Compiles the workspace with the `rust-version` that the manifest states.
fn msrv(sh: &Shell) -> Result<()> {
    let version = env!("CARGO_PKG_RUST_VERSION");
    let _target = sh.push_env("CARGO_TARGET_DIR", target_dir(sh).join("msrv"));
    let check = ["check", "--workspace", "--all-targets", "--locked"];
    let toolchains = cmd!(sh, "rustup toolchain list").read().unwrap_or_default();
    match toolchains.split_whitespace().find(|name| name.starts_with(version)) {
        Some(toolchain) => cmd!(sh, "rustup run {toolchain} cargo {check...}").run()?,
        None => {
            let _path = sh.push_env("PATH", conda_path(sh, &format!("rust={version}"))?);
            let rustc = cmd!(sh, "env rustc --version").read()?;
            ensure!(rustc.starts_with(&format!("rustc {version}")), "{rustc} is not {version}");
            cmd!(sh, "env cargo {check...}").run()?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(options: &str) -> Result<Vec<&'static str>> {
        let options: Vec<_> = options.split_whitespace().collect();
        Ok(select(&options)?.iter().map(|step| step.name).collect())
    }

    #[test]
    fn options_select_steps() -> Result<()> {
        assert_eq!(names("--full")?.len(), STEPS.len());
        assert!(names("")?.contains(&"test") && !names("")?.contains(&"msrv"));
        assert_eq!(names("--only msrv,doc,format --skip doc")?, ["format", "msrv"]);
        for bad in ["--only", "--only tset", "--skip tset", "--fast"] {
            assert!(names(bad).is_err(), "{bad}");
        }
        Ok(())
    }
}
