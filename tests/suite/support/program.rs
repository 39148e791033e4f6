//! Starts the `winstorm` binary.

pub(crate) use winstorm_test_support::process::{CommandExt, Finished, send_signal, wait_for};

use super::files::temp_dir;
use std::ffi::OsStr;
use std::process::{Command, Stdio};

/// The path of the `winstorm` binary.
pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_winstorm");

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
