//! Build times of `HEAD` against another commit, each in a fresh clone.

use anyhow::{Context, Result};
use xshell::{Cmd, Shell, cmd};

use super::table_head;
use crate::checkout::Checkout;
use crate::process::at_once;
use crate::scenarios::MAIN_JOB;

/// Prints the processor time of the README's two commands.
pub(super) fn build(sh: &Shell, commit: &str) -> Result<()> {
    let folder = sh.create_temp_dir()?;
    let old = Checkout::new(sh, commit, &folder.path().join("old"))?;
    let new = Checkout::new(sh, "HEAD", &folder.path().join("new"))?;
    let clones = [&old.sh, &new.sh];
    table_head(&format!("processor time | {}, s | {}, s | ratio", old.commit, new.commit));

    let first_commands =
        clones.map(|sh| cmd!(sh, "cargo run --release -- run {MAIN_JOB} --out out/main-job"));
    compare("the README's first command", first_commands)?;
    compare("the README's test command", [test_command(&old.sh)?, test_command(&new.sh)?])
}

/// Runs the old and the new command at once, and prints their row of the table.
fn compare(what: &str, commands: [Cmd<'_>; 2]) -> Result<()> {
    let [old, new] = at_once(commands)?.map(|cost| cost.cpu);
    println!("| {what} | {old:.1} | {new:.1} | {:.2} |", new / old);
    Ok(())
}

/// Returns the command that runs the tests according to a clone's own README.
fn test_command(sh: &Shell) -> Result<Cmd<'_>> {
    let readme = sh.read_file("README.md")?;
    let options = readme.lines().find_map(|line| line.strip_prefix("cargo test"));
    let options = options.context("the README has no `cargo test`")?;
    Ok(cmd!(sh, "cargo test").args(options.split_whitespace()))
}
