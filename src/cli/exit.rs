//! How the program ends, and what it says before.

use indicatif::{ProgressBar, ProgressStyle};
use std::fmt::Display;
use std::io::{IsTerminal, Write};
use std::process::ExitCode;
use winstorm_base::{visible, visible_json};
use winstorm_report::{OutputError, Style};
use winstorm_scenario::metrics::sweep::Sweep;
use winstorm_scenario::metrics::{Note, Verdict};

/// How the program ends, with the code that a shell or a scheduler sees: for a signal 128 and its number.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Exit {
    /// Every expectation holds.
    Success = 0,
    /// An expectation failed.
    Failed = 1,
    /// A mistake in usage or scenario.
    Mistake = 2,
    /// The run was not deterministic.
    NotDeterministic = 3,
    /// A fault of the program or machine.
    Fault = 4,
    /// An expectation could not be judged, and none failed.
    NotJudged = 5,
    /// Ctrl-C, or SIGINT: what was done until then is kept.
    Interrupted = 130,
    /// SIGTERM: likewise.
    Terminated = 143,
}

/// What each exit code means, for whoever asks the program.
pub(super) const CODES: &str = "\
Exit codes: 0 all expectations hold, 1 one failed, 2 a mistake in usage or scenario, \
3 the run was not deterministic, 4 a fault of the program or machine, \
5 an expectation could not be judged, or runs of a sweep are missing, and none failed, \
130 and 143 interrupted.";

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
            Verdict::NotJudged => Exit::NotJudged,
        }
    }
}

/// How a program ends that has shown this sweep, whoever ran it.
pub(super) fn of_sweep(sweep: &Sweep) -> Exit {
    if sweep.panicked() { Exit::Fault } else { sweep.outcome().into() }
}

/// Writes to standard error; a reader that has gone is no error.
pub(super) fn say(text: &str) {
    let _ = std::io::stderr().lock().write_all(visible(text).as_bytes());
}

/// Says the mistakes for which nothing is done.
pub(super) fn refused(mistakes: impl Display) -> Exit {
    eprintln!("{mistakes}");
    Exit::Mistake
}

/// Says what went wrong with machine or program.
pub(super) fn fault(error: &dyn Display) -> Exit {
    eprintln!("error: {error}");
    Exit::Fault
}

/// Says how two runs differ that should have been the same.
pub(super) fn not_deterministic(how: &dyn Display) -> Exit {
    eprintln!("NOT DETERMINISTIC: {how}");
    Exit::NotDeterministic
}

/// Says why an output folder could not be used: a mistake if it is somebody else's.
pub(super) fn unwritten(error: &OutputError) -> Exit {
    if error.is_refusal() { mistake!("{error}") } else { fault(error) }
}

/// How text on standard output may look: as wide as the terminal, and in colour only on one that knows
/// colours and is to show them.
pub(super) fn style() -> Style {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let plain = set("NO_COLOR").is_some() || set("TERM").is_some_and(|term| term == "dumb");
    let out = std::io::stdout();
    let columns = terminal_size::terminal_size_of(&out).map_or(u16::MAX, |(width, _)| width.0);
    Style { colour: out.is_terminal() && !plain, width: Style::PLAIN.width.min(columns.into()) }
}

/// Tells what a scenario says without effect, or with another one than it seems: beside the results, since
/// nothing has gone wrong.
pub(super) fn tell(notes: &[Note]) {
    notes.iter().for_each(|note| eprint!("{}", note.shown));
}

/// Prints to standard output. A reader that has gone (`| head`) is no error; a full disk is.
pub(super) fn print(text: &str) -> Result<(), Exit> {
    print_styled(&visible(text))
}

/// The same for one JSON value, and the end of its line.
pub(super) fn print_json(json: &dyn Display) -> Result<(), Exit> {
    print_styled(&visible_json(&format!("{json}\n")))
}

/// The same for a text with colours, in which what came from elsewhere is [`visible`] already.
pub(super) fn print_styled(text: &str) -> Result<(), Exit> {
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        Err(error) => Err(fault(&format_args!("cannot write to standard output: {error}"))),
    }
}

/// A bar of so many steps on a terminal; nothing in a pipe, or without any step.
pub(super) fn progress_bar(steps: u64, template: &str) -> ProgressBar {
    if !std::io::stderr().is_terminal() || steps == 0 {
        return ProgressBar::hidden();
    }
    ProgressBar::new(steps).with_style(ProgressStyle::with_template(template).expect("a template"))
}
