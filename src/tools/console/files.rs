//! Keeps a command from overwriting a file that it also uses for another purpose, under any name.

use crate::exit::Exit;
use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};
use winstorm_files::folder_of;

/// Maximum number of symbolic links followed to a file that does not exist yet. Linux has the same
/// limit.
const LINKS_MAX: usize = 40;

/// A file or folder passed to a command.
#[derive(Clone, Debug)]
pub struct PathArgument {
    /// The path's role in error messages, usually the name of the option.
    role: &'static str,
    path: PathBuf,
    is_written: bool,
}

impl PathArgument {
    pub fn read(role: &'static str, path: &Path) -> PathArgument {
        PathArgument { role, path: path.to_path_buf(), is_written: false }
    }

    pub fn written(role: &'static str, path: &Path) -> PathArgument {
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
pub fn ensure_distinct(files: &[PathArgument]) -> Result<(), Exit> {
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

/// Returns the device and inode number of a file. Hard and symbolic links to one file have the same
/// pair.
#[cfg(unix)]
fn file_number(file: &Metadata) -> Option<(u64, u64)> {
    use std::os::unix::fs::MetadataExt;
    Some((file.dev(), file.ino()))
}

/// Returns `None`, because stable Rust does not expose the device and file number on Windows.
#[cfg(not(unix))]
fn file_number(_: &Metadata) -> Option<(u64, u64)> {
    None
}
