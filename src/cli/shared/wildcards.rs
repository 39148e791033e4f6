//! Expands `*` and `?` in file arguments, because cmd and PowerShell leave that to the program.
//!
//! The same code runs on every system. A POSIX shell passes on a pattern that matches nothing, which
//! then gets the same error message as on Windows.

use super::exit::Exit;
use clap::CommandFactory;
use glob::{MatchOptions, glob_with};
use std::ffi::{OsStr, OsString};
use std::path::{Component, Path, PathBuf};
use winstorm_results::command::path_argument;
use winstorm_results::saved::is_desktop_file;
use winstorm_results::shell::unescape_arguments;

/// Returns the program's arguments, with `--escaped` decoded and the wildcards in positional paths
/// expanded. Options and other arguments, such as NetBIOS names, are never expanded.
pub(crate) fn expand_arguments<C: CommandFactory>(
    arguments: Vec<OsString>,
) -> Result<Vec<OsString>, Exit> {
    let arguments = unescape_arguments(arguments);
    let is_pattern = |word: &str| word.contains(['*', '?']) && !Path::new(word).exists();
    if !arguments.iter().filter_map(|word| word.to_str()).any(is_pattern) {
        return Ok(arguments);
    }
    let paths = positional_paths(C::command(), &arguments);
    let mut expanded = Vec::new();
    for (index, word) in arguments.iter().enumerate() {
        let pattern = word.to_str().filter(|text| is_pattern(text) && paths.contains(&text.into()));
        let Some(pattern) = pattern else {
            expanded.push(word.clone());
            continue;
        };
        let files = expand(pattern)?;
        let count = files.len();
        expanded.extend(files.into_iter().map(OsString::from));
        if C::command()
            .try_get_matches_from(expanded.iter().chain(&arguments[index + 1..]))
            .is_err()
        {
            return Err(usage_error!(
                "`{pattern}` matches {count} files, which is too many for this command"
            ));
        }
    }
    Ok(expanded)
}

/// Returns the positional arguments of the subcommand that are paths. Returns none for an invalid
/// command line, which the caller reports when it parses the arguments.
fn positional_paths(mut command: clap::Command, arguments: &[OsString]) -> Vec<PathBuf> {
    let Ok(matches) = command.try_get_matches_from_mut(arguments) else { return Vec::new() };
    let mut command = &command;
    let mut matches = &matches;
    while let Some((name, inner)) = matches.subcommand() {
        command = command.find_subcommand(name).expect("the subcommand was parsed");
        matches = inner;
    }
    let positionals = command.get_positionals();
    let paths = positionals.filter_map(|arg| matches.try_get_many(arg.get_id().as_str()).ok()?);
    paths.flatten().cloned().collect()
}

/// Returns the paths that match `pattern`, in sorted order and without hidden files.
fn expand(pattern: &str) -> Result<Vec<PathBuf>, Exit> {
    let options = MatchOptions {
        case_sensitive: !cfg!(windows),
        require_literal_separator: true,
        require_literal_leading_dot: false,
    };
    // Brackets are ordinary characters in Windows file names.
    let matches = glob_with(&pattern.replace('[', "[[]"), options)
        .map_err(|error| usage_error!("`{pattern}` is not a valid pattern: {}", error.msg))?;
    let paths: Result<Vec<_>, _> = matches.collect();
    let mut paths = paths.map_err(|error| usage_error!("cannot expand `{pattern}`: {error}"))?;
    paths.retain(|path| !is_desktop_file(&path.file_name().unwrap_or_default().to_string_lossy()));
    // As in a POSIX shell, a leading dot must be written in the pattern.
    let hidden_parts = |path: &Path| {
        let is_hidden = |name: &OsStr| name.as_encoded_bytes().starts_with(b".");
        path.components()
            .filter(|part| matches!(part, Component::Normal(name) if is_hidden(name)))
            .count()
    };
    paths.retain(|path| hidden_parts(path) <= hidden_parts(Path::new(pattern)));
    if paths.is_empty() {
        return Err(usage_error!("no file matches `{pattern}`"));
    }
    paths.sort();
    Ok(paths.iter().map(|path| path_argument(path).into()).collect())
}
