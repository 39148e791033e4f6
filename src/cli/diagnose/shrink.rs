//! `winstorm shrink`: finds a smaller scenario with the same failure and cause.

use super::failure_selection::{CODES, FailureSelection};
use crate::cli::shared::exit::{Exit, output_failure, print_data, progress_bar, report_fatal};
use crate::cli::shared::files::{PathArgument, ensure_distinct};
use crate::cli::shared::scenario_files::name_beside;
use crate::cli::shared::stored::{keep_modes, path_below};
use clap::Args;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use winstorm_base::SimDuration;
use winstorm_explore::{ShrinkError, ShrinkOptions, ShrunkScenario, TriedChange, shrink};
use winstorm_files::{
    Destination, OutputError, Replace, SEAL, create_folder, failed, folder_of, seal,
};
use winstorm_results::command::{command_line, path_argument};
use winstorm_scenario::{Plan, Plugins, parse_interval};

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
    /// The scenario file to write. It is replaced whenever a smaller scenario is found
    /// [default: standard output].
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Write every attempted change and its outcome to this file.
    #[arg(long, value_name = "FILE")]
    log: Option<PathBuf>,
    /// Overwrite the files of --out and --log even if `shrink` did not write them, or if they have been
    /// edited.
    #[arg(long)]
    force: bool,
}

impl ShrinkArguments {
    fn destination<'a>(&self, file: &'a Path) -> Destination<'a> {
        let replace =
            if self.force { Replace::Anything } else { Replace::Unedited { earlier: None } };
        Destination::new(file, replace).or_refuse(
            "`shrink` did not write it, or it has been edited; choose another name, or use --force",
        )
    }

    /// Writes `text`, with a last line by which the next `shrink` knows that nobody has edited it.
    fn write(&self, file: &Path, text: &str) -> Result<(), OutputError> {
        self.destination(file).write(seal(&format!("{text}# {SEAL}\n")).as_bytes())
    }
}

/// The results of the search so far.
#[derive(Default)]
struct Progress {
    /// The lines of the log.
    lines: Vec<String>,
    best: Option<ShrunkScenario>,
}

/// A shrunk scenario whose file names are relative to its new folder.
struct Relocated {
    text: String,
    /// A note on each file that the scenario needs and that could not be copied to that folder.
    notes: Vec<String>,
}

pub(crate) fn main(plugins: &Plugins, arguments: &ShrinkArguments) -> Result<Exit, Exit> {
    #[expect(clippy::disallowed_types, reason = "the budget is one of the wall clock")]
    let began = std::time::Instant::now();
    let failed = arguments.chosen.find(plugins)?;
    // Every candidate is another scenario, which cannot resume from them.
    drop(failed.snapshots);
    prepare_files(arguments, &failed.plan.files)?;

    let spent = || match failed.signals.received() {
        Some(_) => 100,
        None => (began.elapsed().as_nanos() * 100 / u128::from(arguments.budget.0)).min(100) as u32,
    };
    let bar = progress_bar(100, "{wide_bar} {pos} % of the time limit");
    let progress = Mutex::new(Progress::default());
    let progress = || progress.lock().unwrap_or_else(PoisonError::into_inner);
    let mut log = |tried: &TriedChange| {
        let seconds = began.elapsed().as_secs_f64();
        let line = match &tried.outcome {
            Ok(left) => format!("{seconds:5.1}s  kept      {}: {left}\n", tried.description),
            Err(why) => format!("{seconds:5.1}s  rejected  {}: {why}\n", tried.description),
        };
        bar.set_position(spent().into());
        if tried.outcome.is_ok() {
            bar.suspend(|| note!("{line}"));
        }
        progress().lines.push(line);
    };

    let original = &*failed.plan;
    // A pipe would get every improvement, one after the other.
    let mut saved_to =
        arguments.out.as_deref().filter(|file| !arguments.destination(file).is_stream());
    let mut improved = |shrunk: ShrunkScenario| {
        let mut progress = progress();
        if let Some(file) = saved_to {
            let is_saved = relocate_scenario(&shrunk, original, Some(file))
                .and_then(|relocated| arguments.write(file, &relocated.text))
                .is_ok();
            if !is_saved {
                // The final result is still written, and any error is reported then.
                saved_to = None;
            }
        }
        progress.best = Some(shrunk);
    };
    let report = || {
        bar.finish_and_clear();
        write_results(arguments, original, &progress(), began.elapsed().as_secs_f64())
    };

    let threads = failed.jobs.threads(&failed.plan)?;
    let options = ShrinkOptions { threads, spent: &spent, log: &mut log, improved: &mut improved };
    let search = || shrink(&failed.plan, &failed.result, &failed.failure, options);
    let outcome = failed.signals.interruptible_with(search, || {
        if progress().best.is_none() {
            noteln!("interrupted before a smaller scenario was found");
        }
        let _already_reported = report();
        true
    });
    let exit = outcome.map(|shrunk| {
        let exit = if shrunk.is_verified { Exit::Success } else { Exit::Failed };
        progress().best = Some(shrunk);
        exit
    });
    report()?;
    failed.signals.received().map_or(Ok(()), Err)?;
    exit.map_err(|error| shrink_failure(&error))
}

/// Writes the log, and the best scenario with its summary if there is one.
fn write_results(
    arguments: &ShrinkArguments,
    original: &Plan,
    Progress { lines, best }: &Progress,
    seconds: f64,
) -> Result<(), Exit> {
    if let Some(file) = &arguments.log {
        arguments.write(file, &lines.concat()).map_err(output_failure)?;
    }
    let Some(shrunk) = best else { return Ok(()) };
    let Relocated { text, notes } =
        relocate_scenario(shrunk, original, arguments.out.as_deref()).map_err(output_failure)?;
    for note in notes {
        noteln!("note: {note}");
    }
    noteln!("\n  tried   {} changes in {} runs and {seconds:.1}s", lines.len(), shrunk.runs);
    print_summary(shrunk, &text);
    let Some(file) = &arguments.out else { return print_data(&text) };
    arguments.write(file, &text).map_err(output_failure)?;
    noteln!("  rerun   {}", command_line("run", &[path_argument(file)]));
    Ok(())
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

/// Checks that no file would be lost, and creates the output folders. Called before
/// shrinking starts, so that a bad path does not waste the time budget.
fn prepare_files(arguments: &ShrinkArguments, read: &[PathBuf]) -> Result<(), Exit> {
    let mut all = Vec::from_iter(read.iter().map(|file| PathArgument::read("the scenario", file)));
    for (option, file) in [("--out", &arguments.out), ("--log", &arguments.log)] {
        let Some(file) = file else { continue };
        all.push(PathArgument::written(option, file));
    }
    ensure_distinct(&all)?;
    for file in arguments.out.iter().chain(&arguments.log) {
        arguments.destination(file).check().map_err(output_failure)?;
        create_folder(folder_of(file)).map_err(output_failure)?;
    }
    Ok(())
}

/// Returns the text of the shrunk scenario, with its file paths made relative to the folder of
/// `out`. If `out` is `None`, the paths are relative to the working folder.
///
/// A scenario can read only files in its own folder, so other files are copied to the folder of
/// `out`. So are the files that an LMHOSTS file includes, which are looked up next to the scenario.
fn relocate_scenario(
    shrunk: &ShrunkScenario,
    original: &Plan,
    out: Option<&Path>,
) -> Result<Relocated, OutputError> {
    let folder = out.map_or(Path::new("."), folder_of);
    let mut included = shrunk.files.clone();
    let home = folder_of(&original.files[0]);
    let copy_of = |file: &Path| {
        let bytes = fs::read(file).map_err(failed("read", file))?;
        Ok::<_, OutputError>(original.copy_to_pass_on(&name_beside(home, file), bytes))
    };
    let is_copy = |name: &Path, file: &Path| {
        let found = read_below(folder, name);
        found.is_some() && (found == fs::read(file).ok() || found == copy_of(file).ok())
    };
    let mut copies = Vec::new();
    let text = shrunk.text(|file| {
        included.retain(|other| other != file);
        let name = path_below(folder, file).unwrap_or_else(|| {
            let name = path_below(home, file).unwrap_or_else(|| file.to_path_buf());
            let name = if out.is_some() {
                unused_name(folder, &name, &|name| is_copy(name, file))
            } else {
                name
            };
            copies.push((file.to_path_buf(), name.clone()));
            name
        });
        name.display().to_string().replace(std::path::MAIN_SEPARATOR, "/")
    });
    for file in included.iter().filter(|file| file.is_file()) {
        copies.push((file.clone(), file.strip_prefix(home).unwrap_or(file).to_path_buf()));
    }
    let mut notes = Vec::new();
    for (file, name) in winstorm_base::unique_in_order(copies.into_iter()) {
        let copy = folder.join(&name);
        if out.is_some() && is_free(folder, &name) {
            Destination::new(&copy, Replace::Nothing).write(&copy_of(&file)?)?;
            keep_modes(&[file], std::slice::from_ref(&copy));
            noteln!("written: {}", copy.display());
        } else if !is_copy(&name, &file) {
            let (file, name) = (file.display(), name.display());
            notes.push(format!("the scenario needs a copy of {file} in its folder, as {name}"));
        }
    }
    Ok(Relocated { text, notes })
}

/// Returns a name in `folder` that is free or already holds the copy, preferring `name`.
fn unused_name(folder: &Path, name: &Path, is_copy: &dyn Fn(&Path) -> bool) -> PathBuf {
    let base = name.file_name().unwrap_or_default().display();
    let numbered = (2..NUMBERED_COPIES_MAX).map(|number| PathBuf::from(format!("{number}-{base}")));
    let mut names = [name.to_path_buf()].into_iter().chain(numbered);
    names.find(|name| is_free(folder, name) || is_copy(name)).unwrap_or(name.to_path_buf())
}

/// Returns whether `name` can be created in `folder` without following a symbolic link.
fn is_free(folder: &Path, name: &Path) -> bool {
    let mut parts = name.ancestors().filter(|part| !part.as_os_str().is_empty());
    !folder.join(name).exists() && !parts.any(|part| folder.join(part).is_symlink())
}

/// Returns the contents of `name`, if that is a file in `folder`.
fn read_below(folder: &Path, name: &Path) -> Option<Vec<u8>> {
    let file = folder.join(name);
    path_below(folder, &file).filter(|_| file.is_file())?;
    fs::read(file).ok()
}
