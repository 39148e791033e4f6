//! Quoting of command lines for POSIX shells, and for cmd and PowerShell.
//!
//! A program cannot reliably detect which Windows shell started it, and a command in a report may be
//! pasted into another one. Windows commands therefore use only syntax that means the same in cmd,
//! Windows PowerShell 5.1 and PowerShell 7.
//!
//! These shells have no common way to pass `"`, `$` or a backtick. (PowerShell's `--%` does not help,
//! because version 7 splits the quoted arguments after it at spaces.) A command that needs such a
//! character starts with `winstorm --escaped` and writes each of its bytes as `~XX` in hexadecimal.

use std::ffi::OsString;
use winstorm_base::escape_controls;

/// The first argument of a command line whose other arguments contain `~XX` escapes.
const ESCAPED: &str = "--escaped";

/// A family of shells that share a quoting syntax.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Shell {
    Posix,
    /// cmd and all versions of PowerShell.
    Windows,
}

impl Shell {
    /// The shells of the system that this program was built for.
    pub(super) const NATIVE: Shell = if cfg!(windows) { Shell::Windows } else { Shell::Posix };

    /// Returns the line that starts `program` with exactly these `arguments`.
    pub(crate) fn command_line(self, program: &str, arguments: &[String]) -> String {
        let mut words = vec![self.quote(program)];
        let mut arguments = arguments.to_vec();
        if self == Shell::Windows
            && arguments.iter().any(|word| escape(word) != word.replace('~', "~7E"))
        {
            words.push(ESCAPED.into());
            for argument in &mut arguments {
                *argument = escape(argument);
            }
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
        match self {
            Shell::Posix => format!("'{}'", argument.replace('\'', "'\\''")),
            Shell::Windows => format!("\"{argument}\""),
        }
    }
}

/// Decodes the program's arguments if the first one after its name is `--escaped`, and removes that
/// marker. Text that is not a valid escape is left unchanged.
pub fn unescape_arguments(mut words: Vec<OsString>) -> Vec<OsString> {
    if words.get(1).is_some_and(|word| word == ESCAPED) {
        words.remove(1);
        for word in &mut words[1..] {
            if let Some(text) = word.to_str().and_then(unescape) {
                *word = text.into();
            }
        }
    }
    words
}

/// Escapes `~`, and the characters that a Windows shell would change in spite of double quotes.
fn escape(argument: &str) -> String {
    let mut escaped = String::new();
    for (at, c) in argument.char_indices() {
        let is_special = match c {
            '~' | '"' | '$' | '`' | '“' | '”' | '„' => true,
            // cmd would expand `%NAME%`.
            '%' => argument[at + 1..].contains('%'),
            // A final backslash would escape the closing quote.
            '\\' => at + 1 == argument.len() && Shell::Windows.quote(argument) != argument,
            _ => false,
        };
        if is_special {
            escaped.extend(c.to_string().bytes().map(|byte| format!("~{byte:02X}")));
        } else {
            escaped.push(c);
        }
    }
    escaped
}

fn unescape(argument: &str) -> Option<String> {
    let mut pieces = argument.split('~');
    let mut bytes = Vec::from(pieces.next()?);
    for piece in pieces {
        let (digits, rest) = piece.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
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
            ("a~1=5%", "'a~1=5%'", r#""a~1=5%""#),
            (r#"a=["b c"]"#, r#"'a=["b c"]'"#, r#"--escaped "a=[~22b c~22]""#),
            ("~$%A%", "'~$%A%'", r#"--escaped "~7E~24~25A%""#),
            (r"my out\", r"'my out\'", r#"--escaped "my out~5C""#),
        ] {
            for (shell, expected) in [(Shell::Posix, posix), (Shell::Windows, windows)] {
                assert_eq!(shell.command_line("w", &[argument.into()]), format!("w {expected}"));
            }
        }
    }

    #[test]
    fn escapes_are_decoded_only_after_the_marker() {
        let decode = |words: &[&str]| unescape_arguments(words.iter().map(Into::into).collect());
        let text = "~22 „$a“ `b` \"c\" %D% \\";
        assert_eq!(decode(&["w", ESCAPED, &escape(text), "~x"]), ["w", text, "~x"]);
        assert_eq!(decode(&["w", "~22"]), ["w", "~22"]);
    }
}
