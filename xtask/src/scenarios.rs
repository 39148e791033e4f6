//! Runs of the shipped scenarios with the release build.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use xshell::{Shell, cmd};

use crate::process::outputs;
use crate::winstorm;

pub(crate) const MAIN_JOB: &str = "scenarios/wins/primary-failover.toml";
pub(crate) const MILLION: &str = "scenarios/storms/million.toml";
/// The scenario that demonstrates a configuration error.
const REFUSED: &str = "scenarios/cluster/nt40-refuses-wins.toml";
/// The folder of the scenarios with external programs, whose digests depend on the programs' builds.
const PROGRAMS: &str = "scenarios/programs/";
/// A scenario with external programs that takes minutes.
const UPTIME: &str = "scenarios/programs/nmbd-uptime-wraps.toml";

/// Runs every scenario twice, and compares its digest with the one in `tests/digests.txt`.
pub(crate) fn run_twice(sh: &Shell) -> Result<()> {
    let winstorm = winstorm(sh, "release")?;
    let refusal = cmd!(sh, "{winstorm} check {REFUSED}").ignore_status().output()?;
    ensure!(refusal.status.code() == Some(2), "{REFUSED} is not refused");
    let digests = sh.read_file("tests/digests.txt")?;
    let mut scenarios = shipped(sh)?;
    scenarios.retain(|scenario| scenario != MILLION);
    let runs = scenarios.iter().map(|file| cmd!(sh, "{winstorm} run {file} --twice --format json"));
    for (scenario, output) in scenarios.iter().zip(outputs(runs)?) {
        let [json, errors] =
            [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        ensure!(output.status.success(), "{scenario}: {}\n{json}{errors}", output.status);
        let summary: Value = serde_json::from_str(&json)?;
        let digest = summary["digest"].as_str().context("the summary has no digest")?;
        ensure!(
            digest_line(&digests, scenario)?.ends_with(&format!(" {digest}")),
            "{scenario}: the digest {digest} is not the one in tests/digests.txt"
        );
        println!("pass {scenario} {digest}");
    }

    let mut programs = sh.read_dir(PROGRAMS)?;
    programs.retain(|path| !path.ends_with(UPTIME));
    let runs =
        programs.iter().map(|file| cmd!(sh, "{winstorm} run {file} --twice --allow-programs"));
    for (scenario, output) in programs.iter().zip(outputs(runs)?) {
        eprint!("{}", String::from_utf8_lossy(&output.stderr));
        print!("{}", String::from_utf8_lossy(&output.stdout));
        ensure!(output.status.success(), "{}: {}", scenario.display(), output.status);
    }
    Ok(())
}

/// Runs a million clients twice, and compares the runs.
pub(crate) fn million(sh: &Shell) -> Result<()> {
    let winstorm = winstorm(sh, "release")?;
    Ok(cmd!(sh, "{winstorm} run {MILLION} --twice").run()?)
}

/// Checks that removing any entry of a scenario fails an expectation, unless the file says why not.
pub(crate) fn each_entry(sh: &Shell) -> Result<()> {
    let (winstorm, scenarios) = (winstorm(sh, "release")?, shipped(sh)?);
    let output =
        cmd!(sh, "{winstorm} check --each-entry {scenarios...}").ignore_status().output()?;
    let report = String::from_utf8(output.stdout)?;
    sh.write_file("out/each-entry.txt", &report)?;
    eprint!("{}", String::from_utf8_lossy(&output.stderr));
    let mut scenario = "";
    for line in report.lines() {
        if line.starts_with("scenarios") {
            scenario = line;
        } else if line.starts_with("  WRONG") {
            println!("{scenario}\n{line}");
        }
    }
    ensure!(output.status.success(), "{}; see out/each-entry.txt", output.status);
    println!("{} entries removed", report.matches("\n  ok").count());
    Ok(())
}

/// Runs the sweeps that pages of the book quote below `<!-- swept: NAME; .. -->`, and returns the
/// saved outputs and charts that differ from the new ones. If `save` is set, they are replaced.
///
/// NAME is the name of the sweep's folder in `out`, of its saved output, and of its chart.
pub(crate) fn book_sweeps(sh: &Shell, save: bool) -> Result<Vec<String>> {
    let (winstorm, digests) = (winstorm(sh, "release")?, sh.read_file("tests/digests.txt")?);
    let book = cmd!(sh, "find docs -name '*.md' -exec cat '{}' +").read()?;
    let markers =
        book.lines().filter_map(|line| line.strip_prefix("<!-- swept: ")?.split(';').next());
    let mut files = Vec::new();
    for name in BTreeSet::from_iter(markers) {
        let out = format!("out/{name}");
        let mut commands = book.lines().filter(|line| line.ends_with(&format!(" --out {out}")));
        let sweep = commands.find_map(|line| line.split_once(" sweep "));
        let (_, sweep) = sweep.with_context(|| format!("the book has no sweep into {out}"))?;
        let args: Vec<&str> = sweep.split(' ').collect();
        // The scenario's digest comes first, so that the book's test notices a stale file.
        let mut text = format!("{}\n", digest_line(&digests, args[0])?);
        sh.remove_path(&out)?;
        let printed = cmd!(sh, "{winstorm} sweep {args...}").read()?;
        // The heading holds the wall time, and the last section lists the output files.
        let body = printed.lines().skip_while(|line| !line.is_empty()).skip(1);
        text.extend(
            body.take_while(|line| !line.starts_with("files ")).flat_map(|line| [line, "\n"]),
        );
        files.push((format!("tests/suite/data/sweeps/{name}.txt"), text.into_bytes()));
        if book.contains(&format!("images/{name}.svg)")) {
            let chart = sh.read_binary_file(format!("{out}/charts/losses.svg"))?;
            files.push((format!("docs/images/{name}.svg"), chart));
        }
    }
    ensure!(!files.is_empty(), "the book quotes no sweep");
    files.retain(|(path, bytes)| !sh.read_binary_file(path).is_ok_and(|saved| saved == *bytes));
    if save {
        files.iter().try_for_each(|(path, bytes)| sh.write_file(path, bytes))?;
    }
    Ok(files.into_iter().map(|(path, _)| path).collect())
}

/// Lists the scenarios that must pass. Regressions are left to the tests, because some must fail.
pub(crate) fn shipped(sh: &Shell) -> Result<Vec<String>> {
    let all = cmd!(sh, "find scenarios -name '*.toml'").read()?;
    let must_pass = |path: &&str| {
        *path != REFUSED
            && !path.starts_with("scenarios/regressions/")
            && !path.starts_with(PROGRAMS)
    };
    let mut paths: Vec<String> = all.lines().filter(must_pass).map(String::from).collect();
    paths.sort();
    Ok(paths)
}

fn digest_line<'a>(digests: &'a str, scenario: &str) -> Result<&'a str> {
    let line = digests.lines().find(|line| line.starts_with(&format!("{scenario} end ")));
    line.with_context(|| format!("tests/digests.txt does not list {scenario}"))
}
