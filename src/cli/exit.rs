//! Exit codes, and helpers for writing to standard output and standard error.

use indicatif::{ProgressBar, ProgressStyle};
use std::borrow::Cow;
use std::fmt::Display;
use std::io::{IsTerminal, Write};
use std::path::Path;
use std::process::ExitCode;
use winstorm_base::{escape_controls, escape_json_controls};
use winstorm_report::{OutputError, Style};
use winstorm_scenario::metrics::studies::sweep::Sweep;
use winstorm_scenario::metrics::{Note, Verdict};

/// The exit code of the program. For a signal, the code is 128 plus the signal number.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Exit {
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
    /// Terminated by SIGTERM, or by closing the Windows console. Completed work is kept.
    Terminated = 143,
}

/// Help text that explains the exit codes.
pub(super) const CODES: &str = "\
Exit codes:
  0    Success: every expectation passed
  1    An expectation failed
  2    The command line or an input file is invalid
  3    The run was not deterministic
  4    An internal error or an operating system error occurred
  5    Inconclusive: nothing failed, but an expectation could not be evaluated or runs are missing
  130  Interrupted by Ctrl-C; completed results are kept
  143  Terminated by SIGTERM or by closing the console; completed results are kept";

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
    let text = escape_controls(text);
    // A server must be able to exit even if its log is not being read.
    #[cfg(unix)]
    if winstorm_serve::queue_message(&text) {
        return;
    }
    let mut out = std::io::stderr().lock();
    let text = if needs_ascii(&out) { ascii_symbols(&text).into() } else { text };
    let _ = out.write_all(text.as_bytes());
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

/// Returns the style for standard output: no wider than the terminal, and colored only if the
/// terminal supports color and `NO_COLOR` is unset.
pub(super) fn style() -> Style {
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
pub(super) fn print_warnings(notes: &[Note]) {
    for note in notes {
        note!("{}", note.rendered);
    }
}

/// Prints to standard output. A broken pipe (`| head`) is not an error, but a full disk is.
pub(super) fn print(text: &str) -> Result<(), Exit> {
    print_styled(&escape_controls(text))
}

/// Prints one JSON value and a newline to standard output.
pub(super) fn print_json(json: &dyn Display) -> Result<(), Exit> {
    print_json_text(&format!("{json}\n"))
}

/// Prints JSON text, or a part of it, to standard output.
pub(super) fn print_json_text(json: &str) -> Result<(), Exit> {
    let json = escape_json_controls(json);
    write_stdout(&if needs_ascii(&std::io::stdout()) {
        Cow::Owned(ascii_json(&json))
    } else {
        json
    })
}

/// Prints the contents of a file, such as a scenario or a CSV table, to standard output. Unlike
/// [`print()`], this never replaces symbols.
pub(super) fn print_data(text: &str) -> Result<(), Exit> {
    write_stdout(&escape_controls(text))
}

/// Prints text that may contain color codes to standard output, without escaping it. The caller
/// must already have escaped the control characters in any untrusted parts.
pub(super) fn print_styled(text: &str) -> Result<(), Exit> {
    if needs_ascii(&std::io::stdout()) {
        write_stdout(&ascii_symbols(text))
    } else {
        write_stdout(text)
    }
}

fn write_stdout(text: &str) -> Result<(), Exit> {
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

/// Returns whether `stream` is a pipe or file on Windows. PowerShell decodes such output in the OEM
/// code page, which garbles UTF-8.
fn needs_ascii(stream: &impl IsTerminal) -> bool {
    cfg!(windows) && !stream.is_terminal()
}

/// Replaces typographic symbols with ASCII. Letters, as in host and file names, are kept.
fn ascii_symbols(text: &str) -> String {
    const SYMBOLS: [(&str, &str); 11] = [
        ("·", "|"),
        ("µs", "us"),
        ("…", "..."),
        ("→", "->"),
        ("↓", "v"),
        ("×", "x"),
        ("±", "+/-"),
        ("≤", "<="),
        ("≥", ">="),
        ("–", "-"),
        ("—", "-"),
    ];
    SYMBOLS.iter().fold(text.to_string(), |text, (symbol, ascii)| text.replace(symbol, ascii))
}

/// Replaces all non-ASCII characters with `\u` escapes, which does not change the JSON's meaning.
fn ascii_json(json: &str) -> String {
    let mut ascii = String::with_capacity(json.len());
    for unit in json.encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte @ ..128) => ascii.push(byte.into()),
            _ => ascii += &format!("\\u{unit:04x}"),
        }
    }
    ascii
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirected_output_on_windows_is_ascii_except_for_names() {
        assert_eq!(ascii_symbols("büro · 700 µs → …"), "büro | 700 us -> ...");
        let value = serde_json::json!({ "title": "büro · 700 µs 🌩" });
        let ascii = ascii_json(&value.to_string());
        assert!(ascii.is_ascii(), "{ascii}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&ascii).unwrap(), value);
    }
}
