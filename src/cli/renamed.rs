//! The commands and options of earlier versions, which still work, with a warning.
//!
//! They are replaced before the arguments are parsed. A hidden alias could not print a warning, and a
//! hidden subcommand would still appear in shell completions.

use std::ffi::OsString;

/// Each old spelling with its replacement. An old option follows the current name of its command.
const RENAMED: &[(&str, &str)] = &[
    ("explain", "check --expand"),
    ("chart", "compare --merge"),
    ("diff", "why --diff"),
    ("when", "why --onset"),
    ("metrics", "help metrics"),
    ("measures", "help metrics"),
    ("sweep --measure", "--metric"),
    ("compare --measure", "--metric"),
    ("why --full", "--verbose"),
    ("show --full", "--verbose"),
    ("audit --all", "--verbose"),
    ("audit --json", "--format json"),
    ("audit --csv", "--format csv"),
];

/// Returns the program's `arguments` in their current spelling, and warns of each old one.
pub(super) fn update(mut arguments: Vec<OsString>) -> Vec<OsString> {
    for &(spelling, new) in RENAMED {
        let words = Vec::from_iter(spelling.split(' '));
        let (old, command) = words.split_last().expect("a spelling has a word");
        let start = 1 + command.len();
        if arguments.len() <= start || arguments[1..start] != *command {
            continue;
        }
        let (kind, end) = if command.is_empty() {
            ("command", start + 1)
        } else {
            ("option", arguments.iter().position(|word| word == "--").unwrap_or(arguments.len()))
        };
        for index in (start..end).rev() {
            let value = arguments[index].to_str().and_then(|word| word.strip_prefix(old));
            let Some(value) = value.filter(|value| value.is_empty() || value.starts_with('='))
            else {
                continue;
            };
            noteln!("warning: the {kind} `{old}` has been renamed; use `{new}` instead");
            let mut replacement = Vec::from_iter(new.split(' ').map(OsString::from));
            replacement.last_mut().expect("a spelling has a word").push(value);
            arguments.splice(index..=index, replacement);
        }
    }
    arguments
}

/// Returns the replacement of the old command `name`, if it is one.
pub(super) fn replacement(name: &str) -> Option<&'static str> {
    RENAMED.iter().find(|(old, _)| *old == name).map(|&(_, new)| new)
}
