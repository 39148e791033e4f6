//! Chooses and opens output folders, and keeps a command from overwriting a file that it also reads.

pub(crate) use winstorm_console::{PathArgument, ensure_distinct};

use super::exit::{Exit, output_failure};
use std::fs;
use std::path::{Path, PathBuf};
use winstorm_explore::build;
use winstorm_results::saved::{Folder, OutputFolder, Purpose, Source, is_results_folder};
use winstorm_scenario::Plan;

/// Returns the folder for results of `plan`: the one that `--out` has `named`, or else `default`.
pub(crate) fn output_folder(named: Option<&Path>, default: &Path, plan: &Plan) -> OutputFolder {
    if let Some(path) = named {
        return named_folder(path, plan);
    }
    let folder = OutputFolder::by_default(default, build(&plan.plugins), source_of(plan));
    note_other_default(default, folder.path());
    folder
}

/// Returns the folder at `path`, which the user has named for results of `plan`.
pub(crate) fn named_folder(path: &Path, plan: &Plan) -> OutputFolder {
    OutputFolder::named(path, build(&plan.plugins), source_of(plan))
}

fn source_of(plan: &Plan) -> Source {
    Source::of(plan.files.first().map(PathBuf::as_path))
}

/// Says so if the default folder is `chosen` in place of the `usual` one.
pub(crate) fn note_other_default(usual: &Path, chosen: &Path) {
    if usual != chosen {
        let (usual, chosen) = (usual.display(), chosen.display());
        noteln!("note: {usual} holds the results of another scenario, so these go to {chosen}");
    }
}

/// Opens `out` for the results of a scenario that is read from `inputs`.
pub(crate) fn open_output(
    out: &OutputFolder,
    purpose: Purpose,
    inputs: &[PathBuf],
) -> Result<Folder, Exit> {
    ensure_output_apart_from(out.path(), inputs)?;
    let folder = out.open(purpose).map_err(output_failure)?;
    note_kept_files(&folder);
    Ok(folder)
}

/// Says so if the earlier files of `folder` are going to be moved instead of replaced.
pub(crate) fn note_kept_files(folder: &Folder) {
    if folder.keeps_old_files() {
        noteln!(
            "note: an earlier release wrote {}, and its edits cannot be detected; new results move its files into {}",
            folder.path().display(),
            folder.path().join(winstorm_files::KEPT).display()
        );
    }
}

/// Fails if the output folder contains a file that the scenario is read from, because the new
/// output would replace that file. This can happen when the scenario reads a registry file that
/// winstorm exported earlier.
pub(crate) fn ensure_output_apart_from(out: &Path, scenario: &[PathBuf]) -> Result<(), Exit> {
    // A folder that does not exist yet contains no file.
    let Ok(folder) = fs::canonicalize(out) else { return Ok(()) };
    let is_inside =
        |file: &PathBuf| fs::canonicalize(file).is_ok_and(|real| real.starts_with(&folder));
    let Some(file) = scenario.iter().find(|file| is_inside(file)) else { return Ok(()) };
    let (out, file) = (out.display(), file.display());
    Err(usage_error!(
        "--out {out} would replace {file}, which is an input of the scenario; choose another \
         folder"
    ))
}

/// Returns whether `path` is an output folder, even if it has lost its manifest.
pub(crate) fn is_output_folder(path: &Path) -> bool {
    is_results_folder(path) || super::stored::StoredInputs::is_in(path)
}

/// Returns the files and the output folders in and below `folder`, in sorted order. Hidden entries are left
/// out, and neither output folders nor symbolic links are entered.
pub(crate) fn entries_below(folder: &Path) -> Result<Vec<PathBuf>, Exit> {
    let unreadable = |error| usage_error!("cannot read {}: {error}", folder.display());
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        let path = entry.path();
        if entry.file_name().as_encoded_bytes().starts_with(b".") {
            continue;
        }
        if path.is_dir() && !path.is_symlink() && !is_output_folder(&path) {
            found.extend(entries_below(&path)?);
        } else {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}
