//! Points to `winstorm-wins` when one of its commands is given to `winstorm`.

use clap::error::{ContextKind, ContextValue, ErrorKind};
use std::ffi::OsString;

const WINS_COMMANDS: [&str; 7] =
    ["serve", "admin", "query", "register", "release", "status", "pull"];

/// Replaces clap's guess at a misspelled command with a [`tip`], if there is one for the program's
/// `arguments`.
pub(super) fn add_tip(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let words = arguments.iter().skip(1).map(|word| word.to_string_lossy().into_owned());
    if error.kind() == ErrorKind::InvalidSubcommand
        && let Some(tip) = tip(&Vec::from_iter(words))
    {
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

/// Says where to find the command that `words` start with, or returns `None` if it is unknown.
pub(super) fn tip(words: &[String]) -> Option<String> {
    let words = Vec::from_iter(words.iter().map(String::as_str));
    match words[..] {
        ["net", command, ..] | [command, ..] if WINS_COMMANDS.contains(&command) => Some(format!(
            "the WINS server and its clients are a separate program; use `winstorm-wins {command}`"
        )),
        ["net", "audit", ..] => Some("use `winstorm audit`".into()),
        ["net", ..] => Some(
            "use `winstorm audit` for captures, and the program `winstorm-wins` for live servers"
                .into(),
        ),
        _ => None,
    }
}
