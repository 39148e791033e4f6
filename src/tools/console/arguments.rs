//! The name of the program, and the errors in its arguments.

use crate::exit::Exit;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use std::borrow::Cow;
use std::ffi::OsString;
use winstorm_base::escape_controls;

/// Prints what clap has to say about the program's `arguments`, and returns the exit code.
///
/// If the command is unknown, `tip` gets the words after the program's name. Its advice, if any,
/// replaces clap's guess at a misspelling.
pub fn report_parse_error(
    mut error: clap::Error,
    arguments: &[OsString],
    tip: fn(&[String]) -> Option<String>,
) -> Exit {
    let words = arguments.iter().skip(1).map(|word| word.to_string_lossy().into_owned());
    if error.kind() == ErrorKind::InvalidSubcommand
        && let Some(tip) = tip(&Vec::from_iter(words))
    {
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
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
