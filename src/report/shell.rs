//! Quoting of command lines for POSIX shells, and for cmd and PowerShell.
//!
//! A program cannot reliably detect which Windows shell started it, and a command in a report may be
//! pasted into another one. Windows commands therefore use only syntax that means the same in cmd,
//! Windows PowerShell 5.1 and PowerShell 7. One limit remains: cmd replaces `%NAME%` if an
//! environment variable of that name exists.

use winstorm_base::escape_controls;

/// PowerShell's stop-parsing token, after which PowerShell passes the line on unchanged, as cmd
/// does. cmd also passes the token itself, so winstorm ignores it as its first argument.
pub const STOP_PARSING: &str = "--%";

/// A family of shells that share a quoting syntax.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Shell {
    Posix,
    /// cmd and all versions of PowerShell.
    Windows,
}

impl Shell {
    /// The shells of the system that this program was built for.
    pub(super) const NATIVE: Shell = if cfg!(windows) { Shell::Windows } else { Shell::Posix };

    /// Returns the line that starts `program` with exactly these `arguments`.
    pub(super) fn command_line(self, program: &str, arguments: &[String]) -> String {
        let mut words = vec![self.quote(program)];
        if self == Shell::Windows && arguments.iter().any(|it| powershell_alters(it)) {
            words.push(STOP_PARSING.into());
        }
        words.extend(arguments.iter().map(|argument| match argument.split_once('=') {
            Some((option, value)) if option.starts_with("--") => {
                format!("{}={}", self.quote(option), self.quote(value))
            }
            _ => self.quote(argument),
        }));
        words.join(" ")
    }

    /// Quotes one argument if necessary.
    pub(super) fn quote(self, argument: &str) -> String {
        let punctuation = if self == Shell::Posix { "-_./=:+,@%" } else { "-_./=:+\\" };
        let is_plain = |c: char| c.is_ascii_alphanumeric() || punctuation.contains(c);
        if !argument.is_empty() && argument.chars().all(is_plain) {
            return argument.to_string();
        }
        // Make control characters visible, because the terminal would act on them instead of
        // showing them.
        let argument = escape_controls(argument);
        if self == Shell::Posix {
            return format!("'{}'", argument.replace('\'', "'\\''"));
        }
        // Backslashes are doubled only before a quote. An inner quote is written as `""`, because
        // cmd would take `\"` for the end of the quoted text.
        let piece = |piece: &str| {
            let backslashes = &piece[piece.trim_end_matches('\\').len()..];
            format!("\"{piece}{backslashes}\"")
        };
        argument.split('"').map(piece).collect()
    }
}

/// Returns whether some version of PowerShell would change `argument` in spite of double quotes.
fn powershell_alters(argument: &str) -> bool {
    argument.is_empty()
        || argument.contains(['"', '$', '`', '“', '”', '„'])
        || argument.ends_with('\\') && Shell::Windows.quote(argument) != argument
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_quoted_for_each_shell() {
        for (argument, posix, windows) in [
            ("a.b=1..20", "a.b=1..20", "a.b=1..20"),
            (r"out\f.toml", r"'out\f.toml'", r"out\f.toml"),
            (r"out\", r"'out\'", r"out\"),
            ("a=1,2", "a=1,2", r#""a=1,2""#),
            ("FILES<20>", "'FILES<20>'", r#""FILES<20>""#),
            ("--failure=it's up", r"--failure='it'\''s up'", r#"--failure="it's up""#),
            (r#"a=["b", "c"]"#, r#"'a=["b", "c"]'"#, r#"--% "a=[""b"", ""c""]""#),
            (r#"a\"b"#, r#"'a\"b'"#, r#"--% "a\\""b""#),
            (r"\\files\c$", r"'\\files\c$'", r#"--% "\\files\c$""#),
            (r"my out\", r"'my out\'", r#"--% "my out\\""#),
            ("", "''", r#"--% """#),
        ] {
            for (shell, expected) in [(Shell::Posix, posix), (Shell::Windows, windows)] {
                assert_eq!(shell.command_line("w", &[argument.into()]), format!("w {expected}"));
            }
        }
    }
}
