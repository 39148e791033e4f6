//! Starts the `winstorm-wins` binary.

pub(crate) use winstorm_test_support::process::{CommandExt, Finished, send_signal, wait_for};

use std::ffi::OsStr;
use std::process::{Command, Stdio};

/// The path of the `winstorm-wins` binary.
pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_winstorm-wins");

/// Returns a command that runs `winstorm-wins`.
pub(crate) fn winstorm_wins(arguments: &[impl AsRef<OsStr>]) -> Command {
    let mut command = Command::new(PROGRAM);
    command.args(arguments).stdin(Stdio::null());
    command
}

/// Runs `winstorm-wins` and asserts its exit code.
#[track_caller]
pub(crate) fn expect_code(code: i32, arguments: &[impl AsRef<OsStr>]) -> Finished {
    winstorm_wins(arguments).finish().expect_code(code)
}

/// Like [`expect_code`], but returns standard output followed by standard error.
#[track_caller]
pub(crate) fn output_of(code: i32, arguments: &[impl AsRef<OsStr>]) -> String {
    expect_code(code, arguments).text()
}
