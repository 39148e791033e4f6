//! Exit codes, and the functions that print an error and return its code.

use std::fmt::Display;
use std::process::ExitCode;
use winstorm_files::OutputError;

/// The exit code of the program. For a signal, the code is 128 plus the signal number.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Exit {
    /// Every expectation passed.
    Success = 0,
    /// An expectation failed.
    Failed = 1,
    /// The command line or the scenario is invalid.
    InvalidInput = 2,
    /// The run was not deterministic.
    NotDeterministic = 3,
    /// An internal error or a failure of the operating system.
    Fault = 4,
    /// An expectation was inconclusive, and none failed.
    Inconclusive = 5,
    /// Interrupted by Ctrl-C, Ctrl-Break or SIGINT. Completed work is kept.
    Interrupted = 130,
    /// Terminated by SIGTERM, or by closing the terminal. Completed work is kept.
    Terminated = 143,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit as u8)
    }
}

impl Exit {
    /// Returns [`Exit::Success`] if `succeeded` is `true`, and [`Exit::Failed`] otherwise.
    pub fn success_if(succeeded: bool) -> Exit {
        if succeeded { Exit::Success } else { Exit::Failed }
    }
}

/// Prints the errors that prevent a command from running and returns the exit code for invalid
/// input.
pub fn report_invalid_input(errors: impl Display) -> Exit {
    noteln!("{errors}");
    Exit::InvalidInput
}

/// Prints an internal or operating system error and returns the matching exit code.
pub fn report_fatal(error: impl Display) -> Exit {
    noteln!("error: {error}");
    Exit::Fault
}

/// Prints why a file or folder was not written, and returns the exit code. A path that winstorm refuses
/// to replace is reported as invalid input, and any other error as a fatal error.
pub fn output_failure(error: OutputError) -> Exit {
    if error.is_refusal() { usage_error!("{error}") } else { report_fatal(error) }
}
