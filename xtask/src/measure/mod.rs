//! The measurements behind the book and `results/`. Each topic prints its figures, mostly as Markdown.
//!
//! `WINSTORM` and `WINSTORM_WINS` name programs to measure instead of a fresh build.
//! Topics that drive outside programs are scripts in `xtask/measure`.

mod build;
mod cost;
mod swarms;

use std::path::PathBuf;

use anyhow::{Result, bail};
use xshell::{Shell, cmd};

use crate::{target_dir, winstorm};

const TOPICS: &str = "\
topics (see docs/reference/performance.md, docs/protocols/validation.md and results/README.md):
  admin [RECORDS]              how long `winstorm-wins admin` commands delay queries
  audit [MEGABYTES [ROUNDS]]   `winstorm audit` beside tshark
  build COMMIT                 build and test times of HEAD against COMMIT
  early-end bugs | SEED COUNT  the findings of searches with and without --run-to-end
  engines [ENGINE..]           a sweep and a search on HyperQueue and Slurm
  failover-clients SEED        predicted outages against those of six real SQL Server clients
  failure                      the cost of a large run that fails, beside one that passes
  import [RECORDS]             an import from a live WINS server
  kernel | net | wins [ARG..]  the benchmark of that name
  models                       the models of Samba against the real programs
  programs [twice]             the cost of external programs, or whether 20 seeds repeat
  page                         what --out costs, and how soon the page opens
  injected-bugs [BUG..]        how well injected bugs are found, shrunk and explained
  real-traffic FOLDER          our codecs and profiles against a folder of captures
  rehearsal [SEED..]           predictions and checklists against live Samba, BIND and dnsmasq
  scale                        100,000 and 1,000,000 clients
  search                       the runs that a search needs for each injected bug, and its speed
  serve [FOLDER]               the throughput of `winstorm-wins serve` beside Samba
  view                         how soon `winstorm view` responds to a click";

/// Measures the topic that `args` name, or lists the topics.
pub(crate) fn run(sh: &Shell, args: &[&str]) -> Result<()> {
    match *args {
        [] => println!("{TOPICS}"),
        ["admin", ref args @ ..] => {
            sh.set_var("WINSTORM_WINS", crate::winstorm_wins(sh, "dist")?);
            cmd!(sh, "unshare --net python3 xtask/measure/admin.py {args...}").run()?;
        }
        [
            topic @ ("audit" | "early-end" | "engines" | "models" | "page" | "programs" | "search"
            | "view"),
            ref args @ ..,
        ] => {
            let profile = if topic == "audit" { "dist" } else { "release" };
            sh.set_var("WINSTORM", winstorm(sh, profile)?);
            let name = topic.replace('-', "_");
            let script = cmd!(sh, "python3 xtask/measure/{name}.py {args...}");
            script.env("PYTHONPATH", target_dir(sh).join("playwright")).run()?;
        }
        ["build", commit] => build::build(sh, commit)?,
        ["failover-clients", ref args @ ..] => {
            sh.set_var("WINSTORM", winstorm(sh, "release")?);
            let folder = target_dir(sh).join("failover-clients");
            cmd!(sh, "python3 -B xtask/measure/failover_clients --folder {folder} {args...}")
                .run()?;
        }
        ["failure"] => cost::failure(sh)?,
        ["import"] => cost::import(sh, 100_000)?,
        ["import", records] => cost::import(sh, records.parse()?)?,
        [bench @ ("kernel" | "net" | "wins"), ref args @ ..] => {
            let package =
                if bench == "wins" { "winstorm-benches" } else { "winstorm-kernel-benches" };
            cmd!(sh, "cargo bench --package {package} --bench {bench} -- {args...}").run()?;
        }
        ["injected-bugs", ref bugs @ ..] => swarms::injected_bugs(sh, bugs)?,
        ["real-traffic", folder] => real_traffic(sh, std::fs::canonicalize(folder)?)?,
        ["rehearsal", ref seeds @ ..] => {
            sh.set_var("WINSTORM", winstorm(sh, "release")?);
            sh.set_var("WINSTORM_WINS", crate::winstorm_wins(sh, "release")?);
            cmd!(sh, "bash tests/scripts/rehearsal/live.sh {seeds...}").run()?;
        }
        ["scale"] => cost::scale(sh)?,
        ["serve", ref args @ ..] => {
            cmd!(sh, "bash tests/scripts/samba/throughput.sh {args...}").run()?
        }
        _ => bail!("unknown topic or wrong arguments\n{TOPICS}"),
    }
    Ok(())
}

/// Prints the tables of `results/comparisons/real-traffic/tables.md`.
fn real_traffic(sh: &Shell, captures: PathBuf) -> Result<()> {
    sh.set_var("WINSTORM_CAPTURES", captures);
    for (title, test) in [("What was read", "every_packet"), ("What systems send", "profiles_send")]
    {
        let output =
            cmd!(sh, "cargo test --tests -- {test} --include-ignored --nocapture").read()?;
        println!("# {title}\n");
        output.lines().filter(|line| line.starts_with('|')).for_each(|line| println!("{line}"));
        println!();
    }
    Ok(())
}

/// Prints the head of a Markdown table whose `columns` are separated by `|`.
pub(crate) fn table_head(columns: &str) {
    println!("\n| {columns} |\n{}|", "|---".repeat(columns.split('|').count()));
}
