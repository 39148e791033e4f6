//! Points to `winstorm-wins` when one of its commands is given to `winstorm`.

const WINS_COMMANDS: [&str; 7] =
    ["serve", "admin", "query", "register", "release", "status", "pull"];

/// Says where to find the command that `words` start with, or returns `None` if it is unknown.
pub(crate) fn tip(words: &[String]) -> Option<String> {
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
