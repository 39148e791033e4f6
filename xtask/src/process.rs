//! The cost of child processes, as reported by GNU time.

use std::process::{Child, Command, Stdio};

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
    let [first, second] = commands.map(|command| start(command, &["taskset", "-c", "0"]));
    let [first, second] = [first, second].map(|child| finish(child?, ANY_VERDICT));
    Ok([first?, second?])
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
