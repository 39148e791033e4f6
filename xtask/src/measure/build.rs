//! Build times of `HEAD` against another commit, each in a fresh clone.

use anyhow::{Context, Result};
use xshell::{Cmd, Shell, cmd};

use super::table_head;
use crate::checkout::Checkout;
use crate::process::at_once;
use crate::scenarios::MAIN_JOB;

/// The importer that is changed. Its file and its tests have this word in their names.
const IMPORTER: &str = "kea";
/// The number of times that the importer is changed.
const EDITS: usize = 3;

/// Prints the processor time of the commands that contributors run most.
pub(super) fn build(sh: &Shell, commit: &str) -> Result<()> {
    let folder = sh.create_temp_dir()?;
    let old = Checkout::new(sh, commit, &folder.path().join("old"))?;
    let new = Checkout::new(sh, "HEAD", &folder.path().join("new"))?;
    let clones = [&old.sh, &new.sh];
    table_head(&format!("processor time | {}, s | {}, s | ratio", old.commit, new.commit));

    let first_commands =
        clones.map(|sh| cmd!(sh, "cargo run --release -- run {MAIN_JOB} --out out/main-job"));
    compare("the README's first command", first_commands)?;
    compare("the README's test command", [test_command(&old.sh)?, test_command(&new.sh)?])?;

    // Testing one package selects other features, for which its dependencies are built once.
    compare("the importer's tests, for the first time", clones.map(importer_tests))?;
    for edit in 1..=EDITS {
        for sh in clones {
            change_importer(sh, edit)?;
        }
        let what = format!("change {edit} in the importer, and its tests");
        compare(&what, clones.map(importer_tests))?;
    }
    Ok(())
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

fn importer_tests(sh: &Shell) -> Cmd<'_> {
    cmd!(sh, "cargo test --package winstorm-import --test integration {IMPORTER}")
}

/// Adds a statement to the function that reads the importer's files.
fn change_importer(sh: &Shell, edit: usize) -> Result<()> {
    // Older commits have the crate directly in `src`.
    let pattern = format!("src/*import/formats/*{IMPORTER}.rs");
    let path = cmd!(sh, "git ls-files {pattern}").read()?;
    let mut text = sh.read_file(&path)?;
    let function = text.find("fn read(").context("the importer has no function `read`")?;
    let body = function + text[function..].find('{').context("`read` has no body")?;
    text.insert_str(body + 1, &format!("std::hint::black_box({edit});"));
    Ok(sh.write_file(path, text)?)
}
