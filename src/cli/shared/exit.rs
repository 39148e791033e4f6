//! The exit codes for the results of simulations, and the style of the output.

pub(crate) use winstorm_console::{
    Exit, output_failure, print, print_data, print_json, print_json_text, print_styled,
    report_fatal, report_invalid_input,
};

use indicatif::{ProgressBar, ProgressStyle};
use std::fmt::Display;
use std::io::IsTerminal;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_report::Style;
use winstorm_scenario::metrics::{Note, Verdict};
use winstorm_scenario::{Diagnostic, Diagnostics};

/// Help text that explains the exit codes.
pub(crate) const CODES: &str = "\
Exit codes:
  0    Success: every expectation passed
  1    An expectation failed
  2    The command line or an input file is invalid
  3    The run was not deterministic
  4    An internal error or an operating system error occurred
  5    Inconclusive: nothing failed, but an expectation could not be evaluated or runs are missing
  130  Interrupted by Ctrl-C; completed results are kept
  143  Terminated by SIGTERM or by closing the terminal; completed results are kept";

/// Prints the `errors` of an override that winstorm has derived from `option`. The user did not write
/// the override, so it is not quoted.
pub(crate) fn refuse_option(option: &str, errors: &Diagnostics) -> Exit {
    for Diagnostic { message, hint, help, notes, .. } in errors.sorted() {
        let help = help.as_deref().map(String::from);
        let parts = [message].into_iter().chain(hint).chain(&help).chain(notes);
        noteln!("error: {option}: {}", Vec::from_iter(parts.map(String::as_str)).join("\n  "));
    }
    Exit::InvalidInput
}

/// Returns the exit code for a verdict.
pub(crate) fn verdict_exit_code(verdict: Verdict) -> Exit {
    match verdict {
        Verdict::Pass => Exit::Success,
        Verdict::Fail => Exit::Failed,
        Verdict::Inconclusive => Exit::Inconclusive,
    }
}

/// Returns the exit code for a sweep, whether this process ran it or only displayed it.
pub(crate) fn sweep_exit_code(sweep: &Sweep) -> Exit {
    if sweep.panicked() { Exit::Fault } else { verdict_exit_code(sweep.outcome()) }
}

/// Prints the difference between two runs that should have been identical and returns the matching
/// exit code.
pub(crate) fn not_deterministic(how: &dyn Display) -> Exit {
    noteln!("NOT DETERMINISTIC: {how}");
    Exit::NotDeterministic
}

/// Returns the style for standard output: no wider than the terminal, and colored only if the
/// terminal supports color and `NO_COLOR` is unset.
pub(crate) fn style() -> Style {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let plain = set("NO_COLOR").is_some() || set("TERM").is_some_and(|term| term == "dumb");
    let out = std::io::stdout();
    let columns = terminal_size::terminal_size_of(&out).map_or(u16::MAX, |(width, _)| width.0);
    // A Windows console shows color codes as text unless it is switched to interpreting them.
    let enable = || anstyle_query::windows::enable_ansi_colors().unwrap_or(true);
    Style {
        colour: out.is_terminal() && !plain && enable(),
        width: Style::PLAIN.width.min(columns.into()),
    }
}

/// Prints warnings about scenario settings that have no effect, or an unexpected one, to standard
/// error.
pub(crate) fn print_warnings(notes: &[Note]) {
    for note in notes {
        note!("{}", note.rendered);
    }
}

/// Returns a progress bar, which is hidden if standard error is not a terminal or `steps` is zero.
pub(crate) fn progress_bar(steps: u64, template: &str) -> ProgressBar {
    if !std::io::stderr().is_terminal() || steps == 0 {
        return ProgressBar::hidden();
    }
    ProgressBar::new(steps)
        .with_style(ProgressStyle::with_template(template).expect("a valid template"))
}
