//! Checks that keep a command from overwriting a file that it also uses for another purpose, or a
//! file that winstorm did not write.

pub(crate) use winstorm_console::{PathArgument, ensure_distinct};

use super::exit::{Exit, output_failure};
use std::fs;
use std::path::{Path, PathBuf};
use winstorm_results::saved::{Folder, is_results_folder};
use winstorm_scenario::Plan;

/// Fails if the output folder contains a file that the scenario is read from, because the new
/// output would replace that file. This can happen when the scenario reads a registry file that
/// winstorm exported earlier.
pub(crate) fn ensure_output_apart_from(out: &Path, scenario: &[PathBuf]) -> Result<(), Exit> {
    // A folder that does not exist yet contains no file.
    let Ok(folder) = fs::canonicalize(out) else { return Ok(()) };
    let is_inside =
        |file: &PathBuf| fs::canonicalize(file).is_ok_and(|real| real.starts_with(&folder));
    let Some(file) = scenario.iter().find(|file| is_inside(file)) else {
        return super::stored::StoredInputs::ensure_unedited(out);
    };
    let (out, file) = (out.display(), file.display());
    Err(usage_error!(
        "--out {out} would replace {file}, which is an input of the scenario; choose another \
         folder"
    ))
}

/// Opens the folder that `--out` names, if any, for the results of a run of `plan`.
pub(crate) fn open_output(out: Option<&Path>, plan: &Plan) -> Result<Option<Folder>, Exit> {
    let Some(out) = out else { return Ok(None) };
    ensure_output_apart_from(out, &plan.files)?;
    Folder::open_finished(out).map(Some).map_err(output_failure)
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
        if path.is_dir() && !path.is_symlink() && !is_results_folder(&path) {
            found.extend(entries_below(&path)?);
        } else {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}
