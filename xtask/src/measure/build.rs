//! Build times and run times of `HEAD` against another commit, each in a fresh clone.

use std::path::PathBuf;

use anyhow::{Context, Result};
use serde_json::Value;
use xshell::{Cmd, Shell, TempDir, cmd};

use super::table_head;
use crate::process::{cost, side_by_side};
use crate::scenarios::MAIN_JOB;

/// The number of side-by-side runs, of which the one with the median ratio is reported.
const ROUNDS: usize = 5;

/// A temporary clone at one commit, with its own target directory.
pub(super) struct Checkout {
    commit: String,
    sh: Shell,
    _dir: TempDir,
}

impl Checkout {
    /// Clones `commit` and `HEAD`, and downloads their dependencies.
    pub(super) fn pair(sh: &Shell, commit: &str) -> Result<[Self; 2]> {
        Ok([Self::new(sh, commit)?, Self::new(sh, "HEAD")?])
    }

    fn new(sh: &Shell, commit: &str) -> Result<Self> {
        let commit = cmd!(sh, "git rev-parse --short {commit}").read()?;
        let (source, dir, sh) = (sh.current_dir(), sh.create_temp_dir()?, Shell::new()?);
        sh.change_dir(dir.path());
        sh.set_var("CARGO_TARGET_DIR", dir.path().join("target"));
        cmd!(sh, "git clone --quiet --no-checkout {source} .").run()?;
        cmd!(sh, "git checkout --quiet {commit}").run()?;
        cmd!(sh, "cargo fetch --quiet").run()?;
        Ok(Self { commit, sh, _dir: dir })
    }

    /// Returns the processor time of a Cargo command, in seconds.
    fn cargo(&self, args: &str) -> Result<f64> {
        Ok(cost(self.sh.cmd("cargo").args(args.split(' ')), &[0])?.cpu)
    }

    /// Returns the processor time from a one-line change in `module` to the end of its unit tests.
    fn edit_loop(&self, package: &str, module: &str, file: &str) -> Result<f64> {
        // Commits before the workspace have every module directly below `src`.
        let (test, path) = if !self.sh.path_exists(format!("src/{package}/Cargo.toml")) {
            (format!("test --lib {module}::"), format!("src/{module}/{file}"))
        } else if package == module {
            (format!("test -p winstorm-{package} --lib"), format!("src/{package}/{file}"))
        } else {
            let test = format!("test -p winstorm-{package} --lib {module}::");
            (test, format!("src/{package}/{module}/{file}"))
        };
        self.cargo(&test)?;
        let original = self.sh.read_file(&path)?;
        self.sh.write_file(&path, format!("{original}pub fn edited() {{}}\n"))?;
        let seconds = self.cargo(&test)?;
        self.sh.write_file(&path, original)?;
        Ok(seconds)
    }

    /// Builds one executable with the `dist` profile, and returns a copy that later builds leave
    /// alone.
    fn dist(&self, kind: &str, name: &str) -> Result<PathBuf> {
        let sh = &self.sh;
        let has_package = kind == "--bench" && sh.path_exists("benches/Cargo.toml");
        let manifest = if has_package { "benches/Cargo.toml" } else { "Cargo.toml" };
        let build = cmd!(sh, "cargo build --manifest-path {manifest} --profile dist {kind} {name}");
        let messages = build.arg("--message-format=json-render-diagnostics").read()?;
        let messages = messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let built = messages
            .filter(|message| message["target"]["name"] == name)
            .find_map(|message| message["executable"].as_str().map(String::from));
        let copy = sh.current_dir().join("target").join(name);
        sh.copy_file(built.context("Cargo built no executable")?, &copy)?;
        Ok(copy)
    }
}

/// Prints the processor time of the commands that contributors run most, and then [`speed`].
pub(super) fn build(sh: &Shell, commit: &str) -> Result<()> {
    let pair = Checkout::pair(sh, commit)?;
    let compare = |what: &str, measure: &dyn Fn(&Checkout) -> Result<f64>| -> Result<()> {
        print_row(what, [measure(&pair[0])?, measure(&pair[1])?]);
        Ok(())
    };
    print_head(&pair);
    compare("`cargo test` from a clean clone", &|it| it.cargo("test"))?;
    compare("a change to DHCP, and its unit tests", &|it| {
        it.edit_loop("dhcp", "dhcp", "server/pool.rs")
    })?;
    compare("a change to WINS, and its unit tests", &|it| {
        it.edit_loop("netbios", "wins", "server.rs")
    })?;
    compare("the README's first command from a clean clone", &|it| {
        it.sh.remove_path("target")?;
        it.cargo(&format!("run --release -- run {MAIN_JOB} --out out/primary-failover"))
    })?;
    speed(&pair)
}

/// Prints the processor time of the main job and the network benchmark, built with `dist`.
pub(super) fn speed(pair: &[Checkout; 2]) -> Result<()> {
    let sweep = format!("sweep {MAIN_JOB} --seeds 1..40 --jobs 1 --out out/speed");
    let jobs = [
        ("the main job, 40 seeds", "--bin", "winstorm", sweep.as_str()),
        (
            "`benches/net`, 1,000 hosts",
            "--bench",
            "net",
            "--bench --hosts 1000 --datagrams 9000000",
        ),
    ];
    print_head(pair);
    for (what, kind, name, args) in jobs {
        let programs = [pair[0].dist(kind, name)?, pair[1].dist(kind, name)?];
        let command = |n: usize| -> Cmd<'_> { pair[n].sh.cmd(&programs[n]).args(args.split(' ')) };
        let mut rounds = Vec::new();
        for _ in 0..ROUNDS {
            pair.iter().try_for_each(|it| it.sh.remove_path("out/speed"))?;
            rounds.push(side_by_side([command(0), command(1)])?);
        }
        rounds.sort_by(|a, b| (a[1] / a[0]).total_cmp(&(b[1] / b[0])));
        print_row(what, rounds[ROUNDS / 2]);
    }
    Ok(())
}

fn print_head([old, new]: &[Checkout; 2]) {
    table_head(&format!("processor time | {}, s | {}, s | ratio", old.commit, new.commit));
}

fn print_row(what: &str, [old, new]: [f64; 2]) {
    println!("| {what} | {old:.1} | {new:.1} | {:.2} |", new / old);
}
