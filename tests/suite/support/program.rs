//! Starts the `winstorm` binary.

pub(crate) use winstorm_test_support::process::{CommandExt, Finished, send_signal, wait_for};

use super::files::temp_dir;
use std::ffi::OsStr;
use std::process::{Command, Stdio};

/// The path of the `winstorm` binary.
pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_winstorm");

/// Runs `line` in a shell whose working and home directory is `place`. The environment variable
/// `WINSTORM` names a program to use instead of the one that Cargo built; it must be called `winstorm`.
#[cfg(unix)]
#[allow(clippy::disallowed_methods, reason = "the shell finds its own programs where they are")]
pub(crate) fn paste(place: &std::path::Path, line: &str) -> Finished {
    let program = std::env::var_os("WINSTORM").unwrap_or_else(|| PROGRAM.into());
    let program = std::path::absolute(program).expect("a path");
    let folder = program.parent().expect("a folder");
    let path = format!("{}:{}", folder.display(), std::env::var("PATH").unwrap_or_default());
    let mut shell = Command::new("sh");
    shell.args(["-c", line]).current_dir(place).env("PATH", path).env("HOME", place).finish()
}

/// Repeats `interrupt`, which starts a run and sends it a signal, until the run keeps its results. The
/// program discards a run that takes too long to stop, and on a busy machine any run may.
#[cfg(unix)]
pub(crate) fn until_run_is_kept<T>(mut interrupt: impl FnMut() -> (T, Finished)) -> (T, Finished) {
    for _ in 0..10 {
        let (place, finished) = interrupt();
        if !finished.stderr.contains("the run in progress was discarded") {
            return (place, finished);
        }
    }
    panic!("every interrupted run was discarded");
}

/// Returns a command that runs `winstorm`.
pub(crate) fn winstorm(arguments: &[impl AsRef<OsStr>]) -> Command {
    let mut command = Command::new(PROGRAM);
    command.args(arguments).stdin(Stdio::null());
    command
}

/// Runs `winstorm` and asserts its exit code.
#[track_caller]
pub(crate) fn expect_code(code: i32, arguments: &[impl AsRef<OsStr>]) -> Finished {
    winstorm(arguments).finish().expect_code(code)
}

/// Like [`expect_code`], but returns standard output followed by standard error.
#[track_caller]
pub(crate) fn output_of(code: i32, arguments: &[impl AsRef<OsStr>]) -> String {
    expect_code(code, arguments).text()
}

/// Runs `import` and checks the scenario. Returns the temporary directory that holds the scenario,
/// and the scenario's path.
pub(crate) fn imported(arguments: &[&str]) -> (tempfile::TempDir, String) {
    let folder = temp_dir();
    let file = folder.path().join("ours.toml").to_str().unwrap().to_string();
    expect_code(0, &[&["import", "--out", &file], arguments].concat());
    expect_code(0, &["check", &file]);
    (folder, file)
}
