//! Project automation, invoked as `cargo xtask`: continuous integration, regeneration of generated
//! files, releases, and measurements.

mod bench;
mod book;
mod checkout;
mod ci;
mod layers;
mod measure;
mod process;
mod release;
mod scenarios;
mod scripts;
mod snapshots;
mod tools;
mod web;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Result, bail};
use xshell::{Cmd, Shell, cmd};

const USAGE: &str = "\
usage: cargo xtask ci [--full] [--only STEP,..] [--skip STEP,..] [--list]
       cargo xtask regenerate
       cargo xtask snapshots
       cargo xtask screenshots
       cargo xtask playground
       cargo xtask release [--profile NAME] [--max-events N]
       cargo xtask bench [COMMIT] [--only WORKLOAD,..]
       cargo xtask harsh disk|majority|failover|names|unrepaired FIRST_SEED COUNT
       cargo xtask measure [TOPIC [ARGUMENT..]]";

fn main() -> ExitCode {
    let result = run().inspect_err(|error| eprintln!("error: {error:#}"));
    if result.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn run() -> Result<()> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let sh = Shell::new()?;
    sh.change_dir(root());
    match args[..] {
        ["ci", ref options @ ..] => ci::run(&sh, options),
        ["regenerate"] => regenerate(&sh),
        ["snapshots"] => snapshots::save(&sh),
        ["screenshots"] => {
            Ok(web::browser_script(&sh, "screenshots", &winstorm(&sh, "release")?).run()?)
        }
        ["playground"] => web::build_playground(&sh, &target_dir(&sh).join("playground.html")),
        ["release", ref options @ ..] => release::run(&sh, options),
        ["bench", ref options @ ..] => bench::run(&sh, options),
        ["harsh", family, first, count] => {
            let test = cargo_test(&sh, TestSize::Full);
            let test =
                test.args(["--test=suite", "harsh::campaign", "--", "--ignored", "--nocapture"]);
            Ok(test.env("WINSTORM_HARSH", format!("{family} {first} {count}")).run()?)
        }
        ["measure", ref args @ ..] => measure::run(&sh, args),
        ["help" | "--help" | "-h"] => {
            println!("{USAGE}");
            Ok(())
        }
        _ => bail!("{USAGE}"),
    }
}

/// Rewrites every generated file.
fn regenerate(sh: &Shell) -> Result<()> {
    let _regenerate = sh.push_env("WINSTORM_REGENERATE", "1");
    // The front end imports the generated types, and the other generators compile its bundles in.
    cmd!(sh, "cargo test --package winstorm-view --lib generated_").run()?;
    web::npm(sh, "build")?;
    let tests = || cargo_test(sh, TestSize::Full).arg("--tests");
    let generators = ["--", "generated_", "--include-ignored"];
    // The saved sweeps quote the digests, and the book quotes the saved sweeps. After a digest
    // has changed, the book's test therefore fails until the sweeps have been saved again.
    let first_pass = tests().args(generators).run();
    let sweeps_changed = !scenarios::book_sweeps(sh, true)?.is_empty();
    if first_pass.is_err() || sweeps_changed {
        tests().args(generators).run()?;
    }
    snapshots::save(sh)
}

/// The value of `WINSTORM_TEST_SIZE`, which chooses the numbers of seeds, hosts and scenarios.
#[derive(Copy, Clone)]
enum TestSize {
    Small,
    Full,
}

/// Returns the README's test command. Selecting targets or tests keeps its build, but selecting
/// packages would change the features of their dependencies, and build them again.
fn cargo_test(sh: &Shell, size: TestSize) -> Cmd<'_> {
    let size = match size {
        TestSize::Small => "small",
        TestSize::Full => "full",
    };
    cmd!(sh, "cargo test --release --no-fail-fast").env("WINSTORM_TEST_SIZE", size)
}

/// Returns the root of the workspace.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask is inside the workspace")
}

/// Returns Cargo's target directory.
fn target_dir(sh: &Shell) -> PathBuf {
    sh.current_dir().join(sh.var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

/// Returns the program named by `WINSTORM`, or else builds the program with `profile`.
fn winstorm(sh: &Shell, profile: &str) -> Result<PathBuf> {
    program(sh, "winstorm", "WINSTORM", profile)
}

/// Returns the program named by `WINSTORM_WINS`, or else builds the program with `profile`.
fn winstorm_wins(sh: &Shell, profile: &str) -> Result<PathBuf> {
    program(sh, "winstorm-wins", "WINSTORM_WINS", profile)
}

fn program(sh: &Shell, name: &str, variable: &str, profile: &str) -> Result<PathBuf> {
    if let Some(program) = sh.var_os(variable) {
        return Ok(sh.current_dir().join(program));
    }
    cmd!(sh, "cargo build --profile {profile} --bin {name}").run()?;
    Ok(target_dir(sh).join(profile_dir(profile)).join(name))
}

/// Returns the name of the directory into which Cargo builds `profile`.
fn profile_dir(profile: &str) -> &str {
    if profile == "dev" { "debug" } else { profile }
}
