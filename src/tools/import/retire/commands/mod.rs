//! The commands that carry out a change on real systems, and the commands that undo it.
//!
//! Names come from untrusted files, so every value in a shell command is quoted.

pub(super) mod dhcp;
pub(super) mod dns;
pub(super) mod hosts;

use serde::Serialize;
use std::fmt::Display;

/// The undo in PowerShell for a setting whose old value has an address that an import invented.
const RESTORE_WINS_BY_HAND: &str =
    "# By hand: enter the previous WINS servers again. The imported files lack their addresses.";

/// Where the commands of a step are entered.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Shell {
    /// A root shell with GNU tools and Debian's default paths.
    Sh,
    /// Windows PowerShell, started as an administrator.
    Powershell,
    /// Instructions for a person.
    Manual,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
pub(super) struct Script {
    pub shell: Shell,
    pub commands: Vec<String>,
    pub undo: Vec<String>,
    /// A remark for the administrator who runs the commands. It becomes a note of the step.
    #[serde(skip)]
    pub advice: Option<&'static str>,
}

impl Script {
    pub(super) fn new(shell: Shell, commands: Vec<String>, undo: Vec<String>) -> Script {
        Script { shell, commands, undo, advice: None }
    }

    pub(super) fn single(shell: Shell, command: impl Display, undo: impl Display) -> Script {
        Script::new(shell, vec![command.to_string()], vec![undo.to_string()])
    }

    /// Appends the commands of `other`, which must be for the same shell.
    pub(super) fn and(mut self, other: Script) -> Script {
        self.commands.extend(other.commands);
        self.undo.extend(other.undo);
        self.advice = self.advice.or(other.advice);
        self
    }

    fn with_advice(self, advice: &'static str) -> Script {
        Script { advice: Some(advice), ..self }
    }

    /// Appends `command` to both directions.
    fn then(mut self, command: &str) -> Script {
        self.commands.push(command.into());
        self.undo.push(command.into());
        self
    }
}

/// Quotes `text` for a POSIX shell.
pub(super) fn sh(text: impl Display) -> String {
    format!("'{}'", text.to_string().replace('\'', r"'\''"))
}

/// Quotes `text` for PowerShell, which also ends a string at a typographic single quote.
pub(super) fn ps(text: impl Display) -> String {
    let is_quote = |c: char| c == '\'' || ('\u{2018}'..='\u{201b}').contains(&c);
    let text = text.to_string();
    let doubled = text.chars().flat_map(|c| std::iter::repeat_n(c, 1 + usize::from(is_quote(c))));
    format!("'{}'", String::from_iter(doubled))
}

pub(super) fn join(items: impl IntoIterator<Item = impl Display>, separator: &str) -> String {
    Vec::from_iter(items.into_iter().map(|item| item.to_string())).join(separator)
}

/// Returns a command that passes `file` through the sed `script`. It writes into the existing file,
/// which may be a symbolic link or a mount point.
fn rewrite(file: &str, script: &str) -> String {
    format!("text=$(sed -E {} {file}) && printf '%s\\n' \"$text\" > {file}", sh(script))
}

/// Returns a script that appends `lines` to a configuration file, between two comments by which
/// they are removed again. Other edits of the file survive the removal.
fn append(file: &str, lines: &[String]) -> Script {
    append_words(file, &join(lines.iter().map(sh), " "))
}

/// Like [`append`], for lines that are already written as shell words.
fn append_words(file: &str, words: &str) -> Script {
    let tag = format!("winstorm {:08x}", winstorm_base::hash_bytes(words.as_bytes()) as u32);
    let (begin, end) = (format!("# begin {tag}"), format!("# end {tag}"));
    let block = format!("'{begin}' {words} '{end}'");
    let undo = rewrite(file, &format!("/^{begin}$/,/^{end}$/d"));
    Script::single(Shell::Sh, format!("printf '%s\\n' '' {block} >> {file}"), undo)
}

#[cfg(test)]
mod tests {
    mod powershell;

    use super::*;

    #[test]
    fn quotes_do_not_end_a_string() {
        assert_eq!(sh("a'$b"), r"'a'\''$b'");
        assert_eq!(ps("a'b\u{2019}$c"), "'a''b\u{2019}\u{2019}$c'");
    }
}
