//! `winstorm chart`: folders of sweeps put together, in one table and one set of charts.

use super::exit::{Exit, of_sweep, unwritten};
use super::files::{Named, distinct};
use super::measures::{DRAWN, can_be_drawn};
use super::run::SummaryFormat;
use super::sweep::write_and_show;
use crate::measure::merge::MergeError;
use crate::measure::sweep::Sweep;
use crate::report::{
    Extras, Folder, compare_sweeps, path_word, read_sweep, shell_line, sweep_command,
};
use clap::Args;
use std::path::{Path, PathBuf};

/// More commands than this are not printed: a part of so many is run by other means.
const COMMANDS_MAX: usize = 20;

#[derive(Args, Debug)]
#[command(
    after_help = "Exit codes are those of the sweeps shown. Where runs are missing, of an interrupted sweep or as \
                  a part that was not given, they might have failed: 5 instead of 0."
)]
pub(super) struct ChartArguments {
    /// Folders that `winstorm sweep` or `winstorm run` wrote. The parts of one sweep become the whole, and if
    /// some are missing, that is not judged; different ones are compared.
    #[arg(required = true, value_name = "DIR")]
    folders: Vec<PathBuf>,
    #[arg(long, value_name = "NAME", help = DRAWN)]
    measure: Vec<String>,
    /// The folder for tables, report and charts.
    #[arg(long, value_name = "DIR", default_value = "comparison")]
    out: PathBuf,
    /// What to print.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

pub(super) fn main(arguments: &ChartArguments) -> Result<Exit, Exit> {
    let mut files = vec![Named::written("--out", &arguments.out)];
    files.extend(arguments.folders.iter().map(|folder| Named::read("the results in", folder)));
    distinct(&files)?;
    can_be_drawn(&arguments.measure)?;
    let mut sweeps = Vec::new();
    for folder in &arguments.folders {
        let read = |file| std::fs::read_to_string(folder.join(file)).map_err(|e| e.to_string());
        let sweep = read_sweep(&read).map_err(|error| {
            mistake!("`{}` is no folder of a sweep or run: {error}", folder.display())
        })?;
        sweeps.push((name_of(folder), sweep));
    }
    let parts: Vec<SweepPart> = arguments.folders.iter().zip(&sweeps).map(SweepPart::of).collect();
    let whole = compare_sweeps(sweeps).map_err(|why| match why {
        MergeError::Differs { .. } => {
            eprintln!("NOT DETERMINISTIC: {why}");
            Exit::NotDeterministic
        }
        _ => {
            mistake!("these folders do not belong together: {why}")
        }
    })?;
    let folder = Folder::open_finished(&arguments.out).map_err(|e| unwritten(&e))?;
    // What made the sweeps of an incomplete comparison stands in its own report, not in its tables.
    let completing = match whole.missing() > 0 && parts.iter().all(|part| part.can_be_made) {
        false => Vec::new(),
        true => completing(arguments, &parts, &whole),
    };
    if arguments.format == SummaryFormat::Json {
        completing.iter().for_each(|line| eprintln!("{line}"));
    }
    let extras = Extras { completing, ..Extras::default() };
    write_and_show(&whole, &arguments.measure, &folder, arguments.format, extras)?;
    Ok(of_sweep(&whole))
}

/// A folder of a sweep that may be a part of another.
struct SweepPart<'a> {
    folder: &'a Path,
    shard: Option<(u32, u32)>,
    is_whole: bool,
    /// Whether a command makes what it lacks, if anything.
    can_be_made: bool,
    /// The command that makes all of its sweep, if it is not all.
    rest: Option<String>,
}

impl<'a> SweepPart<'a> {
    fn of((folder, (_, sweep)): (&'a PathBuf, &(String, Sweep))) -> SweepPart<'a> {
        let is_whole = sweep.missing() == 0;
        let rest = || sweep_command(sweep, None, &[], folder);
        let lacks = !is_whole || sweep.shard.is_some();
        let can_be_made = is_whole || sweep.compared.is_none();
        SweepPart { folder, shard: sweep.shard, is_whole, can_be_made, rest: lacks.then(rest) }
    }
}

/// The commands that make what these parts lack to be the whole, and the one that puts it together again.
fn completing(arguments: &ChartArguments, parts: &[SweepPart<'_>], whole: &Sweep) -> Vec<String> {
    let mut commands = Vec::new();
    let is_comparison = whole.compared.is_some();
    if is_comparison {
        commands.extend(parts.iter().filter_map(|part| part.rest.clone()));
    } else {
        let cut_short = parts.iter().filter(|part| !part.is_whole);
        commands.extend(cut_short.map(|p| sweep_command(whole, p.shard, &[], p.folder)));
    }
    let mut folders = arguments.folders.clone();
    let shards: Vec<(u32, u32)> = parts.iter().filter_map(|part| part.shard).collect();
    if let Some(&(_, count)) =
        shards.first().filter(|_| shards.len() == parts.len() && !is_comparison)
    {
        let beside = parts[0].folder.parent().unwrap_or(Path::new(""));
        for part in (1..=count).filter(|part| !shards.contains(&(*part, count))) {
            if commands.len() == COMMANDS_MAX {
                return commands; // without the rest nothing can be put together
            }
            let names = std::iter::once(format!("part-{part}"))
                .chain((2..).map(|n: u32| format!("part-{part}-{n}")));
            let free = names.map(|name| beside.join(name)).find(|folder| !folder.exists());
            let folder = free.unwrap_or_default();
            commands.push(sweep_command(whole, Some((part, count)), &[], &folder));
            folders.push(folder);
        }
    }
    if commands.is_empty() {
        return vec![sweep_command(whole, None, &arguments.measure, &arguments.out)];
    }
    let mut words = ["winstorm", "chart"].map(String::from).to_vec();
    words.extend(folders.iter().map(|folder| path_word(folder)));
    let measures = arguments.measure.iter();
    words.extend(measures.flat_map(|name| ["--measure".to_string(), name.clone()]));
    words.extend(["--out".to_string(), path_word(&arguments.out)]);
    commands.push(shell_line(&words));
    commands
}

/// What a folder is called: its own name.
fn name_of(folder: &Path) -> String {
    let name = folder.file_name().map(|name| name.to_string_lossy().into_owned());
    name.unwrap_or_else(|| folder.display().to_string())
}
