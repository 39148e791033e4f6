//! Checks that keep a command from overwriting a file that it also uses for another purpose, or a
//! file that winstorm did not write.

use super::exit::{Exit, output_failure};
use std::fs;
use std::path::{Path, PathBuf};
use winstorm_report::{Folder, is_results_folder};
use winstorm_scenario::Plan;
use winstorm_serve::{file_number, folder_of, journal_path};

/// Maximum number of symbolic links followed to a file that does not exist yet. Linux has the same
/// limit.
const LINKS_MAX: usize = 40;

/// A file or folder passed to a command.
#[derive(Clone, Debug)]
pub(super) struct PathArgument {
    /// The path's role in error messages, usually the name of the option.
    role: &'static str,
    path: PathBuf,
    is_written: bool,
}

impl PathArgument {
    pub(super) fn read(role: &'static str, path: &Path) -> PathArgument {
        PathArgument { role, path: path.to_path_buf(), is_written: false }
    }

    pub(super) fn written(role: &'static str, path: &Path) -> PathArgument {
        PathArgument { role, path: path.to_path_buf(), is_written: true }
    }
}

/// The identity of the file that a path refers to, independent of how the path is spelled.
#[derive(PartialEq, Eq, Debug)]
enum FileIdentity {
    /// Device and inode number, which are shared by all hard and symbolic links to a file.
    Inode(u64, u64),
    /// The canonical path of the file's folder, followed by the file name. Used for a file that
    /// does not exist yet or has no inode number.
    Name(PathBuf),
}

/// Fails if two of `files` are the same file, unless both uses only read it.
pub(super) fn ensure_distinct(files: &[PathArgument]) -> Result<(), Exit> {
    let identities: Vec<Option<FileIdentity>> =
        files.iter().map(|file| file_identity(&file.path)).collect();
    for (at, file) in files.iter().enumerate() {
        for (earlier, place) in files.iter().zip(&identities).take(at) {
            let is_same = place.is_some() && *place == identities[at];
            if is_same && (file.is_written || earlier.is_written) {
                let [one, other] =
                    [earlier, file].map(|f| format!("{} {}", f.role, f.path.display()));
                return Err(usage_error!("{one} and {other} are the same file"));
            }
        }
    }
    Ok(())
}

/// Fails if the output folder contains a file that the scenario is read from, because the new
/// output would replace that file. This can happen when the scenario reads a registry file that
/// winstorm exported earlier.
pub(super) fn ensure_output_apart_from(out: &Path, scenario: &[PathBuf]) -> Result<(), Exit> {
    // A folder that does not exist yet contains no file.
    let Ok(folder) = fs::canonicalize(out) else { return Ok(()) };
    let is_inside =
        |file: &PathBuf| fs::canonicalize(file).is_ok_and(|real| real.starts_with(&folder));
    let Some(file) = scenario.iter().find(|file| is_inside(file)) else {
        return super::simulate::stored::StoredInputs::ensure_unedited(out);
    };
    let (out, file) = (out.display(), file.display());
    Err(usage_error!(
        "--out {out} would replace {file}, which is an input of the scenario; choose another \
         folder"
    ))
}

/// Opens the folder that `--out` names, if any, for the results of a run of `plan`.
pub(super) fn open_output(out: Option<&Path>, plan: &Plan) -> Result<Option<Folder>, Exit> {
    let Some(out) = out else { return Ok(None) };
    ensure_output_apart_from(out, &plan.files)?;
    Folder::open_finished(out).map(Some).map_err(output_failure)
}

/// Returns the files and the output folders in and below `folder`, in sorted order. Hidden entries are left
/// out, and neither output folders nor symbolic links are entered.
pub(super) fn entries_below(folder: &Path) -> Result<Vec<PathBuf>, Exit> {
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

/// Returns the path of `file` relative to `folder`, or `None` if it is not in that folder.
pub(super) fn path_below(folder: &Path, file: &Path) -> Option<PathBuf> {
    let file = file.canonicalize().ok()?;
    let folder = folder.canonicalize().ok()?;
    file.strip_prefix(folder).ok().map(Path::to_path_buf)
}

/// Returns the identity of the file at `path`. Returns `None` for terminals, pipes and `/dev/null`,
/// because a command may safely use these for more than one argument.
fn file_identity(path: &Path) -> Option<FileIdentity> {
    let mut path = path.to_path_buf();
    for _ in 0..LINKS_MAX {
        if let Ok(found) = fs::metadata(&path) {
            let is_stored = found.is_file() || found.is_dir();
            return match file_number(&found) {
                _ if !is_stored => None,
                Some((device, number)) => Some(FileIdentity::Inode(device, number)),
                None => fs::canonicalize(path).ok().map(FileIdentity::Name),
            };
        }
        let Ok(target) = fs::read_link(&path) else { break };
        path = folder_of(&path).join(target);
    }
    let folder =
        fs::canonicalize(folder_of(&path)).unwrap_or_else(|_| folder_of(&path).to_path_buf());
    Some(FileIdentity::Name(folder.join(path.file_name()?)))
}

/// Fails if a new database cannot be created at `path`, because a file exists there or another
/// database left its journal behind.
pub(super) fn ensure_new_database(path: &Path) -> Result<(), Exit> {
    let journal = journal_path(path);
    let why = if fs::symlink_metadata(path).is_ok() {
        format!("{} already exists", path.display())
    } else if fs::metadata(&journal).is_ok_and(|found| found.len() > 0) {
        format!("{} is left over from another database", journal.display())
    } else {
        return Ok(());
    };
    Err(usage_error!("{why}; specify a new file name"))
}
