//! Expands `*` and `?` in file arguments, because cmd and PowerShell leave that to the program.
//!
//! The same code runs on every system. A POSIX shell passes on a pattern that matches nothing, which
//! then gets the same error message as on Windows.

use super::exit::Exit;
use clap::CommandFactory;
use glob::{MatchOptions, glob_with};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use winstorm_report::{is_desktop_file, unescape_arguments};

/// Returns the program's arguments, with `--escaped` decoded and the wildcards in positional paths
/// expanded. Options and other arguments, such as NetBIOS names, are never expanded.
pub(super) fn expand_arguments<C: CommandFactory>(
    arguments: Vec<OsString>,
) -> Result<Vec<OsString>, Exit> {
    let arguments = unescape_arguments(arguments);
    let is_pattern = |word: &str| word.contains(['*', '?']) && !Path::new(word).exists();
    if !arguments.iter().filter_map(|word| word.to_str()).any(is_pattern) {
        return Ok(arguments);
    }
    let (paths, mut expanded) = (positional_paths(C::command(), &arguments), Vec::new());
    for word in arguments {
        match word.to_str().filter(|text| is_pattern(text) && paths.contains(&text.into())) {
            Some(pattern) => expanded.extend(expand(pattern)?.into_iter().map(OsString::from)),
            None => expanded.push(word),
        }
    }
    Ok(expanded)
}

/// Returns the positional arguments of the subcommand that are paths. Returns none for an invalid
/// command line, which the caller reports when it parses the arguments.
fn positional_paths(mut command: clap::Command, arguments: &[OsString]) -> Vec<PathBuf> {
    let Ok(matches) = command.try_get_matches_from_mut(arguments) else { return Vec::new() };
    let Some((name, matches)) = matches.subcommand() else { return Vec::new() };
    let positionals = command.find_subcommand(name).into_iter().flat_map(|it| it.get_positionals());
    let paths = positionals.filter_map(|it| matches.try_get_many(it.get_id().as_str()).ok()?);
    paths.flatten().cloned().collect()
}

/// Returns the paths that match `pattern`, in sorted order and without hidden files.
fn expand(pattern: &str) -> Result<Vec<PathBuf>, Exit> {
    let options = MatchOptions {
        case_sensitive: !cfg!(windows),
        require_literal_separator: true,
        require_literal_leading_dot: true,
    };
    // Brackets are ordinary characters in Windows file names.
    let matches = glob_with(&pattern.replace('[', "[[]"), options)
        .map_err(|error| usage_error!("`{pattern}` is not a valid pattern: {}", error.msg))?;
    let paths: Result<Vec<_>, _> = matches.collect();
    let mut paths = paths.map_err(|error| usage_error!("cannot expand `{pattern}`: {error}"))?;
    paths.retain(|path| !is_desktop_file(&path.file_name().unwrap_or_default().to_string_lossy()));
    if paths.is_empty() {
        return Err(usage_error!("no file matches `{pattern}`"));
    }
    paths.sort();
    Ok(paths.iter().map(|path| winstorm_report::path_argument(path).into()).collect())
}
