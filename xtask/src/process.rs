//! Child processes that run at the same time, and their cost as reported by GNU time.

use std::process::{Child, Command, Output, Stdio};
use std::sync::Mutex;
use std::thread;

use anyhow::{Context, Result, ensure};
use xshell::Cmd;

/// The exit codes with which winstorm reports a verdict: pass, fail and inconclusive.
pub(crate) const ANY_VERDICT: &[i32] = &[0, 1, 5];

/// The resources that a process and its children used.
pub(crate) struct Cost {
    /// User and system time, in seconds.
    pub(crate) cpu: f64,
    /// Elapsed time, in seconds.
    pub(crate) wall: f64,
    /// Peak resident size, in MiB.
    pub(crate) memory: f64,
    pub(crate) stdout: String,
}

/// Runs `command`, which must end with one of the exit codes in `accepted`.
pub(crate) fn cost(command: Cmd<'_>, accepted: &[i32]) -> Result<Cost> {
    finish(start(command, &[])?, accepted)
}

/// Runs two commands at the same time on one core, so that noise affects both alike. Only the
/// processor times and the memory are meaningful.
pub(crate) fn side_by_side(commands: [Cmd<'_>; 2]) -> Result<[Cost; 2]> {
    run_both(commands, &["taskset", "-c", "0"], ANY_VERDICT)
}

/// Like [`side_by_side`], for commands that use all cores and must succeed.
pub(crate) fn at_once(commands: [Cmd<'_>; 2]) -> Result<[Cost; 2]> {
    run_both(commands, &[], &[0])
}

/// Runs `commands`, one for each core at a time, and returns their outputs in the same order.
pub(crate) fn outputs<'a>(commands: impl IntoIterator<Item = Cmd<'a>>) -> Result<Vec<Output>> {
    let mut commands = Vec::from_iter(commands.into_iter().map(Command::from));
    let mut results = Vec::from_iter(commands.iter().map(|_| None));
    let waiting = Mutex::new(commands.iter_mut().zip(&mut results));
    let next = || waiting.lock().expect("taking a command does not panic").next();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while let Some((command, result)) = next() {
                    *result = Some(command.output());
                }
            });
        }
    });
    results.into_iter().map(|result| Ok(result.expect("every command has run")?)).collect()
}

fn run_both(commands: [Cmd<'_>; 2], prefix: &[&str], accepted: &[i32]) -> Result<[Cost; 2]> {
    let [first, second] = commands.map(|command| start(command, prefix));
    // Both outputs are read at once, because a full pipe would stop its process.
    thread::scope(|scope| {
        let second = scope.spawn(|| finish(second?, accepted));
        Ok([finish(first?, accepted)?, second.join().expect("waiting does not panic")?])
    })
}

fn start(command: Cmd<'_>, prefix: &[&str]) -> Result<Child> {
    let inner = Command::from(command);
    let mut time = Command::new("time");
    time.args(["-f", "\n%U %S %e %M"]).args(prefix).arg(inner.get_program()).args(inner.get_args());
    for (key, value) in inner.get_envs() {
        match value {
            Some(value) => time.env(key, value),
            None => time.env_remove(key),
        };
    }
    time.current_dir(inner.get_current_dir().expect("xshell sets the directory"));
    time.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().context("cannot start GNU time")
}

fn finish(child: Child, accepted: &[i32]) -> Result<Cost> {
    let output = child.wait_with_output()?;
    let [stdout, stderr] =
        [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let is_accepted = output.status.code().is_some_and(|code| accepted.contains(&code));
    ensure!(is_accepted, "{stdout}{stderr}{}", output.status);
    let figures = stderr.lines().last().unwrap_or_default().split(' ').map(str::parse);
    let figures: Result<Vec<f64>, _> = figures.collect();
    let [user, system, wall, kib] = *figures?.first_chunk().context("this is not GNU time")?;
    Ok(Cost { cpu: user + system, wall, memory: kib / 1024.0, stdout })
}
