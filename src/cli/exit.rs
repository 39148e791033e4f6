//! Exit codes, and helpers for writing to standard output and standard error.

use indicatif::{ProgressBar, ProgressStyle};
use std::fmt::Display;
use std::io::{IsTerminal, Write};
use std::path::Path;
use std::process::ExitCode;
use winstorm_base::{escape_controls, escape_json_controls};
use winstorm_report::{OutputError, Style};
use winstorm_scenario::metrics::sweep::Sweep;
use winstorm_scenario::metrics::{Note, Verdict};

/// The exit code of the program. For a signal, the code is 128 plus the signal number.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Exit {
    /// Every expectation holds.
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
    /// Interrupted by Ctrl-C or SIGINT. Completed work is kept.
    Interrupted = 130,
    /// Terminated by SIGTERM. Completed work is kept.
    Terminated = 143,
}

/// Help text that explains the exit codes.
pub(super) const CODES: &str = "\
Exit codes: 0 all expectations hold, 1 one failed, 2 a mistake in usage or scenario, 3 the run was \
                                not deterministic, 4 a fault of the program or machine, 5 an \
                                expectation could not be judged, or runs of a sweep are missing, \
                                and none failed, 130 and 143 interrupted.";

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit as u8)
    }
}

impl From<Verdict> for Exit {
    fn from(verdict: Verdict) -> Exit {
        match verdict {
            Verdict::Pass => Exit::Success,
            Verdict::Fail => Exit::Failed,
            Verdict::Inconclusive => Exit::Inconclusive,
        }
    }
}

impl Exit {
    /// Returns [`Exit::Success`] if `succeeded` is `true`, and [`Exit::Failed`] otherwise.
    pub(super) fn success_if(succeeded: bool) -> Exit {
        if succeeded { Exit::Success } else { Exit::Failed }
    }
}

/// Returns the exit code for a sweep, whether this process ran it or only displayed it.
pub(super) fn sweep_exit_code(sweep: &Sweep) -> Exit {
    if sweep.panicked() { Exit::Fault } else { sweep.outcome().into() }
}

/// Writes to standard error with control characters made visible. Write errors are ignored.
pub(super) fn write_stderr(text: &str) {
    let _ = std::io::stderr().lock().write_all(escape_controls(text).as_bytes());
}

/// Prints the errors that prevent a command from running and returns the exit code for invalid
/// input.
pub(super) fn report_invalid_input(errors: impl Display) -> Exit {
    noteln!("{errors}");
    Exit::InvalidInput
}

/// Prints an internal or operating system error and returns the matching exit code.
pub(super) fn report_fatal(error: impl Display) -> Exit {
    noteln!("error: {error}");
    Exit::Fault
}

/// Returns a function that reports an error in writing `file`, and returns the exit code.
pub(super) fn cannot_write(file: &Path) -> impl Fn(std::io::Error) -> Exit {
    move |error| report_fatal(format_args!("cannot write {}: {error}", file.display()))
}

/// Prints the difference between two runs that should have been identical and returns the matching
/// exit code.
pub(super) fn not_deterministic(how: &dyn Display) -> Exit {
    noteln!("NOT DETERMINISTIC: {how}");
    Exit::NotDeterministic
}

/// Prints why an output folder could not be used, and returns the exit code. A folder that winstorm
/// refuses to overwrite is reported as invalid input, and any other error as a fatal error.
pub(super) fn output_failure(error: OutputError) -> Exit {
    if error.is_refusal() { usage_error!("{error}") } else { report_fatal(error) }
}

/// Returns the style for standard output: no wider than the terminal, and coloured only if the
/// terminal supports colour and `NO_COLOR` is unset.
pub(super) fn style() -> Style {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let plain = set("NO_COLOR").is_some() || set("TERM").is_some_and(|term| term == "dumb");
    let out = std::io::stdout();
    let columns = terminal_size::terminal_size_of(&out).map_or(u16::MAX, |(width, _)| width.0);
    Style { colour: out.is_terminal() && !plain, width: Style::PLAIN.width.min(columns.into()) }
}

/// Prints warnings about scenario settings that have no effect, or an unexpected one, to standard
/// error.
pub(super) fn print_warnings(notes: &[Note]) {
    notes.iter().for_each(|note| note!("{}", note.rendered));
}

/// Prints to standard output. A broken pipe (`| head`) is not an error, but a full disk is.
pub(super) fn print(text: &str) -> Result<(), Exit> {
    print_styled(&escape_controls(text))
}

/// Prints one JSON value and a newline to standard output.
pub(super) fn print_json(json: &dyn Display) -> Result<(), Exit> {
    print_styled(&escape_json_controls(&format!("{json}\n")))
}

/// Prints text that may contain colour codes to standard output, without escaping it. The caller
/// must already have escaped the control characters in any untrusted parts.
pub(super) fn print_styled(text: &str) -> Result<(), Exit> {
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        Err(error) => Err(report_fatal(format_args!("cannot write to standard output: {error}"))),
    }
}

/// Returns a progress bar, which is hidden if standard error is not a terminal or `steps` is zero.
pub(super) fn progress_bar(steps: u64, template: &str) -> ProgressBar {
    if !std::io::stderr().is_terminal() || steps == 0 {
        return ProgressBar::hidden();
    }
    ProgressBar::new(steps)
        .with_style(ProgressStyle::with_template(template).expect("a valid template"))
}
