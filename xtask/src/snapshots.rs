//! The expected output of each shipped scenario: its verdicts, metrics and causes.
//!
//! `tests/digests.txt` shows when a run changes. `NAME.expected`, beside `NAME.toml`, shows when winstorm
//! reports something else about the same run. `scenarios/README.md` describes the format.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use xshell::{Shell, cmd};

use crate::process::outputs;
use crate::scenarios::{MILLION, shipped};

const EXTENSION: &str = "expected";
/// The number of bytes after which a line of metrics is continued on the next.
const LINE_MAX: usize = 100;

/// One run that the snapshots record.
struct Case {
    scenario: String,
    /// Further arguments of `winstorm run`.
    arguments: Vec<String>,
    /// The difference from the plain run, or `None` for that run itself. Only plain runs
    /// have their metrics recorded.
    variant: Option<String>,
}

/// Rewrites the snapshots, and removes those whose scenario is gone.
pub(crate) fn save(sh: &Shell) -> Result<()> {
    let (saved, current) = (saved(sh)?, take(sh)?);
    for path in saved.keys().filter(|&path| !current.contains_key(path)) {
        sh.remove_path(path)?;
    }
    for (path, text) in current {
        // Cargo builds the program again after any write to `scenarios/`.
        if saved.get(&path) != Some(&text) {
            sh.write_file(path, text)?;
        }
    }
    Ok(())
}

/// Checks that no snapshot is stale, missing or left over.
pub(crate) fn check(sh: &Shell) -> Result<()> {
    let (saved, current) = (saved(sh)?, take(sh)?);
    for (path, text) in &current {
        let mut lines = saved.get(path).into_iter().flat_map(|old| old.lines()).zip(text.lines());
        if let Some((old, new)) = lines.find(|(old, new)| old != new) {
            println!("first difference in {}:\n-{old}\n+{new}", path.display());
        }
    }
    let paths = saved.keys().chain(current.keys());
    let stale = BTreeSet::from_iter(paths.filter(|&path| saved.get(path) != current.get(path)));
    ensure!(
        stale.is_empty(),
        "{stale:?} are out of date; run `cargo xtask snapshots` and review them"
    );
    Ok(())
}

/// Returns the contents of the snapshot files, by path.
fn saved(sh: &Shell) -> Result<BTreeMap<PathBuf, String>> {
    let paths = cmd!(sh, "find scenarios -name '*.'{EXTENSION}").read()?;
    paths.lines().map(|path| Ok((path.into(), sh.read_file(path)?))).collect()
}

/// Runs the cases, and returns what each snapshot file should contain.
fn take(sh: &Shell) -> Result<BTreeMap<PathBuf, String>> {
    let winstorm = crate::winstorm(sh, "release")?;
    let mut files = BTreeMap::<PathBuf, String>::new();
    let cases = cases(sh)?;
    let runs = cases.iter().map(|Case { scenario, arguments, .. }| {
        cmd!(sh, "{winstorm} run {scenario} --format json {arguments...}")
    });
    for (Case { scenario, variant, .. }, output) in cases.iter().zip(outputs(runs)?) {
        let summary: Value = serde_json::from_slice(&output.stdout)
            .with_context(|| format!("{scenario}: {}", String::from_utf8_lossy(&output.stderr)))?;
        let text = files.entry(Path::new(scenario).with_extension(EXTENSION)).or_default();
        match variant {
            Some(variant) => writeln!(text, "\nwith {variant}")?,
            None => writeln!(text, "as written")?,
        }
        write_verdicts(&summary, text)?;
        if variant.is_none() {
            write_metrics(&summary, text)?;
        }
        let mut causes = Vec::new();
        collect_causes(&summary, &mut causes);
        if !causes.is_empty() {
            writeln!(text, "  causes: {}", causes.join(", "))?;
        }
    }
    Ok(files)
}

fn cases(sh: &Shell) -> Result<Vec<Case>> {
    let mut cases = Vec::new();
    for scenario in shipped(sh)?.into_iter().filter(|scenario| scenario != MILLION) {
        let file: toml::Table = toml::from_str(&sh.read_file(&scenario)?)?;
        cases.push(Case { scenario: scenario.clone(), arguments: Vec::new(), variant: None });
        if let Some(harm) = file.get("kb").and_then(|kb| kb.get("harm")?.as_array()) {
            let overrides = harm.iter().filter_map(toml::Value::as_str);
            let arguments = overrides.map(|setting| format!("--set={setting}")).collect();
            cases.push(Case { scenario, arguments, variant: Some("its harm".into()) });
        }
    }
    let bugs: toml::Table = toml::from_str(&sh.read_file("tests/injected_bugs.toml")?)?;
    for (name, bug) in bugs {
        let scenario = bug["scenario"].as_str().context("a bug names its scenario")?.to_string();
        let arguments = vec![format!("--set=vary.bug={name}"), format!("--seed={}", bug["seed"])];
        cases.push(Case { scenario, arguments, variant: Some(name) });
    }
    Ok(cases)
}

/// Writes the verdicts in the order of the file. A violated invariant is listed with its name.
fn write_verdicts(summary: &Value, text: &mut String) -> Result<()> {
    text.push_str("  verdicts:");
    for expectation in summary["expectations"].as_array().context("no expectations")? {
        match expectation["verdict"].as_str().context("no verdict")? {
            "pass" => text.push_str(" pass"),
            verdict => write!(text, " {verdict}({})", expectation["name"])?,
        }
    }
    Ok(writeln!(text)?)
}

/// Writes the metrics, grouped by the first word of their names.
fn write_metrics(summary: &Value, text: &mut String) -> Result<()> {
    let mut lines: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (name, metric) in summary["metrics"].as_object().context("no metrics")? {
        let (family, rest) = name.split_once('.').context("a metric's name has a dot")?;
        let [median, maximum] = [&metric["p50"], &metric["max"]].map(rounded);
        let bound = if metric["is_lower_bound"] == true { "+" } else { "" };
        let value = match metric["n"].as_u64().context("a metric has a count")? {
            1 if maximum == "0" && metric["unit"] != "s" && metric["unit"] != "%" => continue,
            1 => maximum,
            count => format!("{count}*{median}..{maximum}"),
        };
        lines.entry(family).or_default().push(format!("{rest}={value}{bound}"));
    }
    for (family, mut metrics) in lines {
        metrics.sort();
        let mut line = format!("  {family}:");
        for metric in metrics {
            if line.len() + 1 + metric.len() > LINE_MAX {
                writeln!(text, "{line}")?;
                line = "   ".into();
            }
            write!(line, " {metric}")?;
        }
        writeln!(text, "{line}")?;
    }
    Ok(())
}

/// Formats a number with at most three decimals.
fn rounded(number: &Value) -> String {
    let text = format!("{:.3}", number.as_f64().unwrap_or(f64::NAN));
    text.trim_end_matches('0').trim_end_matches('.').to_string()
}

/// Adds the code and host of each cause in `value`, whether of a failure or of an impact table.
fn collect_causes(value: &Value, causes: &mut Vec<String>) {
    if let (Some(code), Some(host)) = (value["code"].as_str(), value["host"].as_str())
        && value["summary"].is_string()
    {
        let cause = if host.is_empty() { code.to_string() } else { format!("{code} at {host}") };
        if !causes.contains(&cause) {
            causes.push(cause);
        }
        return;
    }
    let fields = value.as_object().into_iter().flat_map(|object| object.values());
    for inner in fields.chain(value.as_array().into_iter().flatten()) {
        collect_causes(inner, causes);
    }
}
