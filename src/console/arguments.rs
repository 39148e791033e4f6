//! The name of the program, and the errors in its arguments.

use crate::Exit;
use std::borrow::Cow;
use winstorm_base::escape_controls;

/// Prints what clap has to say about a command line, and returns the exit code.
pub fn report_parse_error(error: &clap::Error) -> Exit {
    let plain = error.render().to_string();
    match escape_controls(&plain) {
        Cow::Owned(text) => note!("{text}"),
        Cow::Borrowed(_) => drop(error.print()),
    }
    // clap also reports `--help` and `--version` as errors, but they exit successfully.
    if error.use_stderr() { Exit::InvalidInput } else { Exit::Success }
}

/// Returns the name under which the program was started, without its folder and `.exe`.
pub fn program_name() -> String {
    let program = std::path::PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let name = program.file_name().and_then(|name| name.to_str()).unwrap_or("winstorm");
    name.strip_suffix(std::env::consts::EXE_SUFFIX).unwrap_or(name).to_string()
}
