//! The parts into which `--shard` divides a sweep or search, and the commands that make missing ones.

use crate::cli::shared::exit::Exit;
use std::path::{Path, PathBuf};
use winstorm_base::{SimDuration, SortedMap};
use winstorm_results::command::{command_line, path_argument};
use winstorm_results::saved::Folder;

/// The help of `--shard`.
pub(super) const SHARD_HELP: &str = "\
Run only part I of N, as one task of a job array. Parts may be numbered from 1 or from 0, because 0/N is \
part N. Each part needs its own --out, and the same command resumes it. A finished part exits with code 0 \
whatever it found; `winstorm compare` merges the parts and exits with the code of the verdict";

/// The maximum number of parts.
const SHARDS_MAX: u32 = 100_000;
/// The maximum number of commands that are printed for missing parts. More parts than that are
/// started by a scheduler, for which their numbers suffice.
const COMMANDS_MAX: usize = 20;

/// A folder that was given to `winstorm compare` and holds one part.
pub(super) struct Part<'a> {
    pub folder: &'a Path,
    /// I and N of `--shard I/N`, with I counted from 1.
    pub shard: (u32, u32),
    pub is_finished: bool,
}

/// Parses `I/N` into the number of the part, counted from 1, and the number of parts.
pub(super) fn parse_shard(text: &str) -> Result<(u32, u32), String> {
    let number = |text: &str| text.trim().parse::<u32>().ok();
    let numbers = text.split_once('/').and_then(|(part, count)| number(part).zip(number(count)));
    let (part, count) = numbers.ok_or("expected I/N, such as 2/5 for the second of five parts")?;
    if !(1..=SHARDS_MAX).contains(&count) {
        return Err(format!("the number of parts must be from 1 to {SHARDS_MAX}"));
    }
    if part > count {
        return Err(format!(
            "the part must be from 1/{count} to {count}/{count}, or from 0/{count} to {}/{count}",
            count - 1
        ));
    }
    // Some schedulers number tasks from 0 and others from 1. Either range then names every part once.
    Ok((if part == 0 { count } else { part }, count))
}

/// Prints why `--budget` cannot be combined with `--shard`.
pub(super) fn refuse_budget() -> Exit {
    usage_error!(
        "--budget cannot be used with --shard, because the result would depend on the speed of each \
         computer; use the scheduler's time limit, after which the same command resumes the part"
    )
}

/// Returns `option` with the value `time`, in a form that needs no quotes.
pub(super) fn time_option(option: &str, time: SimDuration) -> String {
    format!("{option}={}", time.to_exact_string().replace(' ', ""))
}

/// Prints that the part at `index` in `folders` is of other work than the first. The error that says why
/// must follow.
pub(super) fn name_odd_part(folders: &[PathBuf], index: usize) {
    noteln!("note: `{}` does not belong with `{}`", folders[index].display(), folders[0].display());
}

/// Returns the exit code of a sweep or search that has done its work, and whose result has the code
/// `verdict`.
pub(super) fn exit_code(verdict: Exit, shard: Option<(u32, u32)>, exit_zero: bool) -> Exit {
    match verdict {
        // A scheduler would repeat the part, with the same result, or cancel the other parts.
        _ if shard.is_some() => Exit::Success,
        Exit::Failed | Exit::Inconclusive if exit_zero => Exit::Success,
        verdict => verdict,
    }
}

/// Prints the numbers of the parts that `parts` lack or have not finished. Returns the commands that
/// make these parts, followed by the command that merges all parts with the further `options`.
///
/// `part_command` returns the command that runs or resumes a part in a folder. If the parts have
/// different values of N, the first part's counts.
pub(super) fn completion_commands(
    parts: &[Part<'_>],
    options: &[String],
    part_command: &dyn Fn((u32, u32), &Path) -> String,
) -> Vec<String> {
    let count = parts[0].shard.1.min(SHARDS_MAX);
    let mut best_copies: SortedMap<(u32, u32), &Part<'_>> = SortedMap::new();
    for part in parts {
        if part.is_finished || !best_copies.contains_key(&part.shard) {
            best_copies.insert(part.shard, part);
        }
    }

    let mut missing = Vec::new();
    let mut commands = Vec::new();
    let mut words = Vec::from_iter(parts.iter().map(|part| path_argument(part.folder)));
    for number in 1..=count {
        let begun = best_copies.get(&(number, count));
        if begun.is_some_and(|part| part.is_finished) {
            continue;
        }
        missing.push(number);
        if missing.len() > COMMANDS_MAX {
            continue;
        }
        let folder = match begun {
            Some(part) => part.folder.to_path_buf(),
            None => {
                let folder = unused_folder(parts[0].folder, number);
                words.push(path_argument(&folder));
                folder
            }
        };
        commands.push(part_command((number, count), &folder));
    }
    if missing.is_empty() {
        return commands;
    }
    noteln!("note: missing or unfinished parts, of {count}: {}", as_ranges(&missing));
    if missing.len() <= COMMANDS_MAX {
        words.extend_from_slice(options);
        commands.push(command_line("compare", &words));
    }
    commands
}

/// Returns a path beside `sibling` for the part `number`.
fn unused_folder(sibling: &Path, number: u32) -> PathBuf {
    let parent = sibling.parent().unwrap_or(Path::new(""));
    let mut folder = parent.join(format!("part-{number}"));
    let mut attempt = 1;
    while !Folder::is_unused(&folder) {
        attempt += 1;
        folder = parent.join(format!("part-{number}-{attempt}"));
    }
    folder
}

/// Formats ascending `numbers` as schedulers accept them for an array, such as `2,5-7`.
fn as_ranges(numbers: &[u32]) -> String {
    let mut ranges = Vec::new();
    for range in numbers.chunk_by(|a, b| a + 1 == *b) {
        ranges.push(match range {
            [first, .., last] => format!("{first}-{last}"),
            _ => range[0].to_string(),
        });
    }
    ranges.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_count_from_0_or_from_1() {
        assert_eq!(parse_shard("2/5"), Ok((2, 5)));
        assert_eq!(parse_shard("0/5"), parse_shard("5/5"));
        for bad in ["6/5", "2", "a/b", "/5", "1/0", "0/0", "1/999999"] {
            assert!(parse_shard(bad).is_err(), "{bad} passed");
        }
    }
}
