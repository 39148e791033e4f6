//! `winstorm shrink`: finds a smaller scenario with the same failure and cause.

use super::failure_selection::{CODES, FailureSelection};
use crate::cli::exit::{Exit, cannot_write, print_data, progress_bar, report_fatal};
use crate::cli::files::{PathArgument, ensure_distinct, path_below};
use crate::cli::simulate::memory::jobs;
use crate::cli::simulate::stored::keep_modes;
use clap::{Args, value_parser};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, io};
use winstorm_base::SimDuration;
use winstorm_explore::{ShrinkError, ShrinkOptions, ShrunkScenario, TriedChange, shrink};
use winstorm_report::{command_line, path_argument};
use winstorm_scenario::{Plugins, parse_interval};
use winstorm_serve::folder_of;

/// The limit on the number that distinguishes a copied file from other files of the same name.
const NUMBERED_COPIES_MAX: u32 = 1000;

#[derive(Args, Debug)]
#[command(after_help = CODES)]
pub(crate) struct ShrinkArguments {
    #[command(flatten)]
    chosen: FailureSelection,
    /// The time limit. When it expires, the result is the smallest scenario found so far.
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_interval)]
    budget: SimDuration,
    /// The scenario file to write [default: standard output].
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Write every attempted change and its outcome to this file.
    #[arg(long, value_name = "FILE")]
    log: Option<PathBuf>,
    /// The number of runs to execute in parallel [default: the number of processors, or fewer if
    /// the memory is too small for that many runs].
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
}

pub(crate) fn main(plugins: &Plugins, arguments: &ShrinkArguments) -> Result<Exit, Exit> {
    #[expect(clippy::disallowed_types, reason = "the budget is one of the wall clock")]
    let began = std::time::Instant::now();
    let failed = arguments.chosen.find(plugins)?;
    prepare_files(arguments, &failed.plan.files)?;

    let spent = || match failed.signals.received() {
        Some(_) => 100,
        None => (began.elapsed().as_nanos() * 100 / u128::from(arguments.budget.0)).min(100) as u32,
    };
    let bar = progress_bar(100, "{wide_bar} {pos} % of the time limit");
    let mut lines = Vec::new();
    let has_result = AtomicBool::new(false);
    let mut log = |tried: &TriedChange| {
        let seconds = began.elapsed().as_secs_f64();
        let line = match &tried.outcome {
            Ok(left) => format!("{seconds:5.1}s  kept      {}: {left}\n", tried.description),
            Err(why) => format!("{seconds:5.1}s  rejected  {}: {why}\n", tried.description),
        };
        bar.set_position(spent().into());
        if tried.outcome.is_ok() {
            has_result.store(true, Ordering::Relaxed);
            bar.suspend(|| note!("{line}"));
        }
        lines.push(line);
    };

    let threads = jobs(failed.plan.memory(), arguments.jobs.map(usize::from), u64::MAX)?;
    let options = ShrinkOptions { threads, spent: &spent, log: &mut log };
    let search = || shrink(&failed.plan, &failed.result, &failed.failure, options);
    let shrunk = failed.signals.interruptible_with(search, || {
        let has_result = has_result.load(Ordering::Relaxed);
        if has_result {
            noteln!("interrupted; saving the best result so far (interrupt again to discard it)");
        } else {
            noteln!("interrupted before a smaller scenario was found");
        }
        !has_result
    });
    bar.finish_and_clear();
    if let Some(file) = &arguments.log {
        fs::write(file, lines.concat()).map_err(cannot_write(file))?;
    }
    let shrunk = shrunk
        .map_err(|error| failed.signals.received().unwrap_or_else(|| shrink_failure(&error)))?;

    let text = relocate_scenario(&shrunk, &failed.plan.files[0], arguments.out.as_deref())?;
    let seconds = began.elapsed().as_secs_f64();
    noteln!("\n  tried   {} changes in {} runs and {seconds:.1}s", lines.len(), shrunk.runs);
    print_summary(&shrunk, &text);
    match &arguments.out {
        None => print_data(&text)?,
        Some(file) => {
            fs::write(file, text).map_err(cannot_write(file))?;
            noteln!("  rerun   {}", command_line("run", &[path_argument(file)]));
        }
    }
    let exit = if shrunk.is_verified { Exit::Success } else { Exit::Failed };
    Ok(failed.signals.received().unwrap_or(exit))
}

/// Describes the `shrunk` scenario, whose text is `text`, on standard error.
fn print_summary(shrunk: &ShrunkScenario, text: &str) {
    noteln!("  from    {}", shrunk.before);
    noteln!("  to      {}, in {} lines", shrunk.after, text.lines().count());
    noteln!("  fails   {} {}", shrunk.fingerprint, shrunk.describe_seeds());
    for cause in &shrunk.causes {
        noteln!("  cause   {}", cause.summary);
    }
    for cause in &shrunk.dropped_causes {
        noteln!("  dropped {}", cause.summary);
    }
    for control in &shrunk.passes {
        noteln!("  passes  {control}");
    }
    for warning in &shrunk.warnings {
        noteln!("  note    {warning}");
    }
    if let Some(doubt) = shrunk.doubt() {
        noteln!("  warning {doubt}");
    }
}

fn shrink_failure(error: &ShrinkError) -> Exit {
    if let ShrinkError::NotRepeated(_) = error {
        return report_fatal(error);
    }
    noteln!("{error}");
    Exit::Failed
}

/// Checks that no input file would be overwritten, and creates the output folders. Called before
/// shrinking starts, so that a bad path does not waste the time budget.
fn prepare_files(arguments: &ShrinkArguments, read: &[PathBuf]) -> Result<(), Exit> {
    let mut all = Vec::from_iter(read.iter().map(|file| PathArgument::read("the scenario", file)));
    for (option, file) in [("--out", &arguments.out), ("--log", &arguments.log)] {
        let Some(file) = file else { continue };
        if file.is_dir() {
            return Err(usage_error!("{option} {} is a folder; specify a file", file.display()));
        }
        fs::create_dir_all(folder_of(file)).map_err(cannot_write(file))?;
        all.push(PathArgument::written(option, file));
    }
    ensure_distinct(&all)
}

/// Returns the text of the shrunk scenario, with its file paths made relative to the folder of
/// `out`. If `out` is `None`, the paths are relative to the working folder.
///
/// A scenario can read only files in its own folder, so other files are copied to the folder of
/// `out`. So are the files that an LMHOSTS file includes, which are looked up next to the scenario.
fn relocate_scenario(
    shrunk: &ShrunkScenario,
    original: &Path,
    out: Option<&Path>,
) -> Result<String, Exit> {
    let folder = out.map_or(Path::new("."), folder_of);
    let mut included = shrunk.files.clone();
    let home = folder_of(original);
    let mut copies = Vec::new();
    let text = shrunk.text(|file| {
        included.retain(|other| other != file);
        let name = path_below(folder, file).unwrap_or_else(|| {
            let name = path_below(home, file).unwrap_or_else(|| file.to_path_buf());
            let name = if out.is_some() { unused_name(folder, &name, file) } else { name };
            copies.push((file.to_path_buf(), name.clone()));
            name
        });
        name.display().to_string().replace(std::path::MAIN_SEPARATOR, "/")
    });
    for file in included.iter().filter(|file| file.is_file()) {
        copies.push((file.clone(), file.strip_prefix(home).unwrap_or(file).to_path_buf()));
    }
    for (file, name) in winstorm_base::unique_in_order(copies.into_iter()) {
        let copy = folder.join(&name);
        if out.is_some() && is_free(folder, &name) {
            let copied = fs::create_dir_all(folder_of(&copy))
                .and_then(|()| io::copy(&mut File::open(&file)?, &mut File::create_new(&copy)?));
            copied.map_err(cannot_write(&copy))?;
            keep_modes(&[file], std::slice::from_ref(&copy));
            noteln!("written: {}", copy.display());
        } else if !is_copy(folder, &name, &file) {
            let (file, name) = (file.display(), name.display());
            noteln!("note: the scenario needs a copy of {file} in its folder, as {name}");
        }
    }
    Ok(text)
}

/// Returns a name in `folder` that is free or already holds a copy of `file`, preferring `name`.
fn unused_name(folder: &Path, name: &Path, file: &Path) -> PathBuf {
    let base = name.file_name().unwrap_or_default().display();
    let numbered = (2..NUMBERED_COPIES_MAX).map(|number| PathBuf::from(format!("{number}-{base}")));
    let mut names = [name.to_path_buf()].into_iter().chain(numbered);
    names
        .find(|name| is_free(folder, name) || is_copy(folder, name, file))
        .unwrap_or(name.to_path_buf())
}

/// Returns whether `name` can be created in `folder` without following a symbolic link.
fn is_free(folder: &Path, name: &Path) -> bool {
    let mut parts = name.ancestors().filter(|part| !part.as_os_str().is_empty());
    !folder.join(name).exists() && !parts.any(|part| folder.join(part).is_symlink())
}

/// Returns whether `name` is a file in `folder` with the same contents as `file`.
fn is_copy(folder: &Path, name: &Path, file: &Path) -> bool {
    let copy = folder.join(name);
    path_below(folder, &copy).is_some()
        && copy.is_file()
        && fs::read(file).ok() == fs::read(copy).ok()
}
