//! `cargo xtask bench`: the speed and memory of the working tree against those of another commit.
//!
//! Both programs run at the same time on one processor, so that noise affects them alike. Each has
//! the `release` profile of its own commit, so a setting that costs time shows. Each also runs the
//! scenarios of its own commit, whose numbers of events may differ.

#[path = "../../tests/support/scaled.rs"]
#[allow(unreachable_pub, reason = "the file is also a module of a library")]
mod scaled;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use xshell::{Cmd, Shell, cmd};

use self::Job::{Bench, Check, Report, Reruns, Run, Sweep, View};
use self::Source::{Exports, Extended, Generated, GuessedSite, Outage, Resized, Shipped, Site};
use crate::checkout::Checkout;
use crate::measure::table_head;
use crate::process::{ANY_VERDICT, Cost, cost, side_by_side};
use crate::scenarios::{MAIN_JOB, MILLION};
use crate::target_dir;

/// A comparison is repeated until it has used this many seconds, or [`ROUNDS_MAX`] rounds. The round
/// with the median ratio is reported.
const SECONDS: f64 = 15.0;
const ROUNDS_MAX: usize = 5;
/// The workload that is also timed alone, with every processor available.
const ALONE: &str = "million";
/// The number of machines in the larger of the imported sites.
const LARGE_SITE: usize = 5000;

/// Where a scenario comes from.
enum Source {
    Shipped(&'static str),
    /// A shipped scenario in which one text is replaced by another.
    Resized(&'static str, &'static str, &'static str),
    Generated(fn(usize) -> String, usize),
    /// The import of the files in a folder.
    Exports(&'static str),
    /// The import of a generated site with this many machines.
    Site(usize),
    /// Like [`Site`], with the guesses of the import.
    GuessedSite(usize),
    /// Like [`Site`], with [`SITE_OUTAGE`] in place of the retirement plans.
    Outage(usize),
    /// The main job with further entries.
    Extended(fn() -> String),
}

enum Job {
    Run(Source),
    /// A run that writes its output folder.
    Report(Source),
    Check(Source),
    /// A sweep with a range of seeds.
    Sweep(Source, &'static str),
    /// A command that runs its scenario many times, with its options.
    Reruns(&'static str, Source),
    /// A question that `xtask/measure/click.py` puts to the view.
    View(&'static str, Source),
    /// A program in `benches`, with its arguments.
    Bench(&'static str, &'static str),
}

const WORKLOADS: &[(&str, Job)] = &[
    ("main-job", Sweep(Shipped(MAIN_JOB), "1..10")),
    ("main-report", Report(Shipped(MAIN_JOB))),
    ("names-swarm", Sweep(Shipped("scenarios/swarms/names.toml"), "1..100")),
    ("cluster-swarm", Sweep(Shipped(CLUSTER_SWARM), "1..60")),
    ("idle-cluster", Run(Shipped("scenarios/cluster/quiet-day.toml"))),
    ("monday-morning", Run(Shipped("scenarios/storms/monday-morning.toml"))),
    ("storm-100000", Run(Resized(MILLION, "{1..125000}", "{1..12500}"))),
    ("retirement", Sweep(Exports("docs/guide/retire"), "1..5")),
    ("site-500", Sweep(Site(500), "1")),
    ("site-5000", Sweep(Site(LARGE_SITE), "1")),
    ("site-5000-run", Run(Site(LARGE_SITE))),
    ("failing-links-400", Run(Generated(scaled::failing_links, 400))),
    ("cluster-groups-200", Run(Generated(scaled::cluster_groups, 200))),
    ("groups-200", Run(Generated(scaled::availability_groups, 200))),
    ("groups-200-settled", Run(Generated(scaled::settled_availability_groups, 200))),
    ("registry-values-500", Run(Generated(scaled::registry_values, 500))),
    ("scopes-200", Check(Generated(scaled::scopes, 200))),
    ("mesh-32", Run(Generated(scaled::mesh, 32))),
    ("star-100", Run(Generated(scaled::star, 100))),
    (ALONE, Run(Shipped(MILLION))),
    ("kernel", Bench("kernel", "--bench --no-criterion")),
    ("net", Bench("net", "--bench --hosts 1000 --datagrams 9000000")),
];

/// The workloads of the commands that rerun. They are measured only on request, by name or as the
/// group [`ALL_RERUNS`], because they take about an hour.
const RERUNS: &[(&str, Job)] = &[
    ("search-main", Reruns("search", Shipped(MAIN_JOB))),
    ("search-site-500", Reruns("search", GuessedSite(500))),
    ("search-site-5000", Reruns("search", GuessedSite(LARGE_SITE))),
    ("search-cluster", Reruns("search", Shipped("scenarios/cluster/failover.toml"))),
    ("survive-multi-site", Reruns("survive", Shipped("src/cli/templates/multi-site.toml"))),
    ("survive-pairs", Reruns("survive --depth=2", Shipped("src/cli/templates/multi-site.toml"))),
    (
        "survive-estimate",
        Reruns(
            "survive --depth=2 --set=reliability={}",
            Shipped("src/cli/templates/multi-site.toml"),
        ),
    ),
    ("survive-five", Reruns("survive", Shipped("xtask/measure/five-nodes.toml"))),
    ("onset", Reruns("why --onset", Extended(second_outage))),
    (
        "shrink-main",
        Reruns("shrink --budget=30min --set=fault.1.power_cut=wins-*", Shipped(MAIN_JOB)),
    ),
    ("shrink-outage-500", Reruns("shrink --budget=2min", Outage(500))),
    ("shrink-outage-5000", Reruns("shrink --budget=2min", Outage(LARGE_SITE))),
    ("triggers", Run(Extended(six_triggers))),
    ("why-overlap", Reruns("why", Extended(second_outage))),
    ("why-outage-500", Reruns("why", Outage(500))),
    ("why-outage-5000", Reruns("why", Outage(LARGE_SITE))),
    ("diff-overlap", Reruns("why --diff", Extended(second_outage))),
    ("diff-outage-500", Reruns("why --diff", Outage(500))),
    ("diff-outage-5000", Reruns("why --diff", Outage(LARGE_SITE))),
    ("retire-500", Reruns("retire", GuessedSite(500))),
    ("retire-5000", Reruns("retire", GuessedSite(LARGE_SITE))),
    ("plans-500", Sweep(GuessedSite(500), "1")),
    ("click-5000", View("click", Outage(LARGE_SITE))),
    ("tables-5000", View("tables", Outage(LARGE_SITE))),
];
const ALL_RERUNS: &str = "reruns";

/// An outage of both WINS servers of a site, and an expectation that it fails.
const SITE_OUTAGE: &str = "
[[fault]]
at = '04:00'
lasts = '30min'
power_cut = 'wins-*'

[[expect]]
always = 'lookups succeed'
lookup_success = { at_least = '99%', window = '10min' }
from = '03:00'
";

/// Returns an outage of the main job's secondary, which overlaps that of the primary with seed 1.
fn second_outage() -> String {
    "[[fault]]\nlabel = 'second outage'\nbetween = '08:00..11:00'\nlasts = '30min'\npower_cut = \
     'wins-b'\n"
        .into()
}

fn six_triggers() -> String {
    scaled::each(6, |index| {
        let hour = 12 + 2 * index;
        format!(
            "[[fault]]\nat = '{hour}h'\nwhen.message = {{ kind = 'map request', from = 'wins-a' }}\n\
             lasts = '30s'\npower_cut = 'wins-b'\n"
        )
    })
}

/// The swarm that is run without its injected bugs.
const CLUSTER_SWARM: &str = "scenarios/swarms/cluster.toml";

/// Compares the working tree with the commit that `options` name, or else with `HEAD`, and prints the table.
pub(crate) fn run(sh: &Shell, options: &[&str]) -> Result<()> {
    let (commit, only) = parse(options)?;
    let tree = cmd!(sh, "git describe --always --dirty --exclude=*").read()?;
    let other = Checkout::new(sh, commit, &target_dir(sh).join("bench"))?;
    let builds = [Build::new(&other.sh)?, Build::new(sh)?];
    println!(
        "The working tree at {tree} against {}. Pairs of figures are old / new.",
        other.commit
    );
    table_head("workload | speed | speed per event | seconds | events | MiB");
    let usual = WORKLOADS.iter().filter(|(name, _)| only.is_empty() || only.contains(name));
    let reruns =
        RERUNS.iter().filter(|(name, _)| only.contains(&ALL_RERUNS) || only.contains(name));
    for (name, job) in usual.chain(reruns) {
        let rows = compare(name, job, &builds).with_context(|| format!("workload {name}"))?;
        print!("{rows}");
    }
    Ok(())
}

/// Returns the commit and the selected workloads.
fn parse<'a>(options: &[&'a str]) -> Result<(&'a str, Vec<&'a str>)> {
    let (commit, rest) = match options {
        [commit, rest @ ..] if !commit.starts_with('-') => (*commit, rest),
        _ => ("HEAD", options),
    };
    let only = match rest {
        [] => Vec::new(),
        ["--only", names] => names.split(',').collect(),
        _ => bail!("{}", crate::USAGE),
    };
    let known =
        Vec::from_iter(WORKLOADS.iter().chain(RERUNS).map(|&(name, _)| name).chain([ALL_RERUNS]));
    for name in &only {
        ensure!(known.contains(name), "unknown workload `{name}`; use {}", known.join(", "));
    }
    Ok((commit, only))
}

/// Returns the rows of the table for one workload.
fn compare(name: &str, job: &Job, builds: &[Build<'_>; 2]) -> Result<String> {
    let [old, new] = builds.each_ref().map(|build| build.command(job));
    let commands = [old?, new?];
    let (mut rounds, mut spent) = (Vec::new(), 0.0);
    while rounds.len() < ROUNDS_MAX && (spent < SECONDS || rounds.len() % 2 == 0) {
        builds.iter().try_for_each(|build| build.sh.remove_path(build.folder.join("sweep")))?;
        let [old, new] = side_by_side([0, 1].map(|i| builds[i].cmd(&commands[i])))?;
        spent += old.cpu + new.cpu;
        rounds.push([old, new]);
    }
    let ratio = |[old, new]: &[Cost; 2]| own_seconds(old) / own_seconds(new);
    rounds.sort_by(|a, b| ratio(a).total_cmp(&ratio(b)));
    let costs = &rounds[rounds.len() / 2];
    let events = builds[0].events(job, &costs[0])?.zip(builds[1].events(job, &costs[1])?);
    let mut rows = row(name, costs, own_seconds, events);
    if name == ALONE {
        let [old, new] = [0, 1].map(|i| cost(builds[i].cmd(&commands[i]), ANY_VERDICT));
        rows += &row(&format!("{name}, alone, wall time"), &[old?, new?], |cost| cost.wall, events);
    }
    Ok(rows)
}

/// Returns the processor time of a command. The kernel benchmark also runs other libraries, so its
/// time is what winstorm would take for a million events of each model. For the view, it is the time
/// of one request.
fn own_seconds(cost: &Cost) -> f64 {
    let report = serde_json::from_str::<Value>(&cost.stdout).unwrap_or_default();
    if let Some(seconds) = report["seconds"].as_f64() {
        return seconds;
    }
    let nanos = cost.stdout.lines().filter_map(|line| {
        line.strip_prefix("  winstorm ")?.split_once("ns/event")?.0.trim().parse::<f64>().ok()
    });
    nanos.reduce(|a, b| a + b).map_or(cost.cpu, |nanos| nanos / 1000.0)
}

fn row(
    name: &str,
    costs: &[Cost; 2],
    seconds: fn(&Cost) -> f64,
    events: Option<(u64, u64)>,
) -> String {
    let ([old, new], [old_mib, new_mib]) =
        (costs.each_ref().map(seconds), costs.each_ref().map(|cost| cost.memory));
    let speed = old / new;
    let per_event = events.map(|(old, new)| format!("{:.2}", speed * new as f64 / old as f64));
    let events = events.map(|(old, new)| format!("{old} / {new}"));
    let [per_event, events] = [per_event, events].map(Option::unwrap_or_default);
    format!(
        "| {name} | {speed:.2} | {per_event} | {old:.2} / {new:.2} | {events} | {old_mib:.0} / \
         {new_mib:.0} |\n"
    )
}

/// A source tree with its release build.
struct Build<'a> {
    sh: &'a Shell,
    winstorm: PathBuf,
    /// The folder for inputs, outputs and copies of programs.
    folder: PathBuf,
}

impl<'a> Build<'a> {
    fn new(sh: &'a Shell) -> Result<Self> {
        let folder = sh.create_dir(target_dir(sh).join("bench-files"))?;
        let mut build = Build { sh, winstorm: PathBuf::new(), folder };
        build.winstorm = build.compile("--bin", "winstorm")?;
        Ok(build)
    }

    /// Builds one executable, and returns a copy that later builds leave alone.
    fn compile(&self, kind: &str, name: &str) -> Result<PathBuf> {
        let sh = self.sh;
        let manifest = if kind == "--bench" { "benches/kernel/Cargo.toml" } else { "Cargo.toml" };
        let build = cmd!(sh, "cargo build --manifest-path {manifest} --release {kind} {name}");
        let messages = build.arg("--message-format=json-render-diagnostics").read()?;
        let messages = messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let built = messages
            .filter(|message| message["target"]["name"] == name)
            .find_map(|message| message["executable"].as_str().map(String::from));
        let copy = self.folder.join(name);
        sh.copy_file(built.context("Cargo built no executable")?, &copy)?;
        Ok(copy)
    }

    /// Prepares the inputs of `job`, and returns its program and arguments.
    fn command(&self, job: &Job) -> Result<(PathBuf, Vec<String>)> {
        let words = |text: &str| Vec::from_iter(text.split(' ').map(String::from));
        let (mut arguments, source) = match job {
            Bench(name, arguments) => {
                return Ok((self.compile("--bench", name)?, words(arguments)));
            }
            Run(source @ Site(_)) => {
                (words("run --format json --set=vary.plan=switch-off"), source)
            }
            Run(source) => (words("run --format json"), source),
            Report(source) => {
                let mut arguments = words("run --format json --out");
                arguments.push(self.folder.join("report").display().to_string());
                (arguments, source)
            }
            Reruns(command, source) => (self.rerun_arguments(command), source),
            View(question, source) => {
                let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("measure/click.py");
                let arguments =
                    [script, self.winstorm.clone(), question.into(), self.scenario(source)?];
                return Ok((
                    "python3".into(),
                    arguments.map(|word| word.display().to_string()).into(),
                ));
            }
            Check(source) => (words("check"), source),
            Sweep(source, seeds) => {
                let mut arguments = words(&format!("sweep --seeds {seeds} --jobs 1 --out"));
                arguments.push(self.folder.join("sweep").display().to_string());
                (arguments, source)
            }
        };
        if matches!(source, Shipped(CLUSTER_SWARM)) {
            arguments.push("--set=vary.bug=nothing".into());
        }
        arguments.push(self.scenario(source)?.display().to_string());
        Ok((self.winstorm.clone(), arguments))
    }

    /// Returns the words of `command`, with a place for its output.
    fn rerun_arguments(&self, command: &str) -> Vec<String> {
        // `events` reads the number of faults from the summary.
        let command = if command == "search" { "search --format=json" } else { command };
        let mut arguments = Vec::from_iter(command.split(' ').map(String::from));
        match &*arguments[0] {
            "search" | "retire" | "survive" => {
                arguments.push(format!("--out={}", self.folder.join("sweep").display()))
            }
            "shrink" => {
                arguments.push(format!("--out={}", self.folder.join("shrunk.toml").display()))
            }
            _ => {}
        }
        arguments
    }

    fn cmd(&self, (program, arguments): &(PathBuf, Vec<String>)) -> Cmd<'a> {
        self.sh.cmd(program).args(arguments)
    }

    /// Returns the path of the scenario, which is written first if necessary.
    fn scenario(&self, source: &Source) -> Result<PathBuf> {
        let text = match *source {
            Shipped(path) => return Ok(path.into()),
            Resized(path, from, to) => self.sh.read_file(path)?.replace(from, to),
            Generated(generate, size) => generate(size),
            Extended(entries) => self.sh.read_file(MAIN_JOB)? + &entries(),
            Exports(folder) => without_guesses(&self.import(Path::new(folder))?),
            Site(machines) => without_guesses(&self.import_site(machines)?),
            GuessedSite(machines) => self.import_site(machines)?,
            Outage(machines) => {
                let site = self.import_site(machines)?;
                let (network, _) = site.split_once(GUESS).context("the import has no guesses")?;
                network.to_string() + SITE_OUTAGE
            }
        };
        let path = self.folder.join("scenario.toml");
        self.sh.write_file(&path, text)?;
        Ok(path)
    }

    fn import_site(&self, machines: usize) -> Result<String> {
        let folder = self.folder.join("site");
        for (name, text) in scaled::site(machines) {
            self.sh.write_file(folder.join(name), text)?;
        }
        self.import(&folder)
    }

    fn import(&self, folder: &Path) -> Result<String> {
        let (winstorm, files) = (&self.winstorm, self.sh.read_dir(folder)?);
        Ok(cmd!(self.sh, "{winstorm} import {files...}").quiet().ignore_stderr().read()?)
    }

    /// Returns the number of events in the latest execution of `job`, if it reports them. For a
    /// search, returns the number of faults tried instead.
    fn events(&self, job: &Job, cost: &Cost) -> Result<Option<u64>> {
        let rows = match job {
            Reruns("search", _) => {
                let summary: Value = serde_json::from_str(&cost.stdout)?;
                return Ok(summary["single_faults"]["tried"].as_u64());
            }
            Check(_) | Bench(..) | Reruns(..) | View(..) => return Ok(None),
            Run(_) | Report(_) => vec![serde_json::from_str::<Value>(&cost.stdout)?],
            Sweep(..) => {
                let text = self.sh.read_file(self.folder.join("sweep/rows.jsonl"))?;
                text.lines().map(serde_json::from_str).collect::<Result<_, _>>()?
            }
        };
        let events = rows.iter().filter_map(|row| row["events"].as_u64()).sum();
        ensure!(events > 0, "the output has no events");
        Ok(Some(events))
    }
}

/// The header of a guess in an imported scenario. The retirement plans follow the guesses.
const GUESS: &str = "[[impact.guess]]";

/// Removes the guesses of an import, so that a workload times only the runs whose events it counts.
fn without_guesses(text: &str) -> String {
    let is_kept = |paragraph: &&str| !paragraph.lines().any(|line| line == GUESS);
    Vec::from_iter(text.split("\n\n").filter(is_kept)).join("\n\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_select_the_commit_and_the_workloads() -> Result<()> {
        assert_eq!(parse(&[])?, ("HEAD", vec![]));
        assert_eq!(parse(&["main", "--only", "net,mesh-32"])?, ("main", vec!["net", "mesh-32"]));
        for bad in [&["--only"][..], &["--only", "mesh"], &["a", "b"]] {
            assert!(parse(bad).is_err(), "{bad:?}");
        }
        Ok(())
    }
}
