//! File access that panics with the path if it fails.
//!
//! Relative paths start at the workspace root, whichever crate the test belongs to.

use crate::root;
use std::fs;
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use winstorm_base::SortedMap;

/// Creates a directory that is deleted when the result is dropped.
pub fn temp_dir() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

/// Creates a temporary directory with one file. Returns the directory and the file's path.
pub fn temp_file(name: &str, text: &str) -> (TempDir, PathBuf) {
    let folder = temp_dir();
    let path = folder.path().join(name);
    fs::write(&path, text).expect("the directory is writable");
    (folder, path)
}

/// Returns the bytes of a file.
#[track_caller]
pub fn read_bytes(path: impl AsRef<Path>) -> Vec<u8> {
    fs::read(root().join(&path)).unwrap_or_else(|e| panic!("{}: {e}", path.as_ref().display()))
}

/// Returns the text of a UTF-8 file.
#[track_caller]
pub fn read_file(path: impl AsRef<Path>) -> String {
    fs::read_to_string(root().join(&path))
        .unwrap_or_else(|e| panic!("{}: {e}", path.as_ref().display()))
}

/// Returns `path` as a command-line argument.
pub fn arg(path: &Path) -> &str {
    path.to_str().expect("the path is UTF-8")
}

/// Returns `path` relative to `base`, with forward slashes.
pub fn relative(path: &Path, base: impl AsRef<Path>) -> String {
    arg(path.strip_prefix(base).expect("the path is below the base")).replace('\\', "/")
}

/// Returns the contents of every file under `folder`, by relative path.
pub fn contents(folder: &Path) -> SortedMap<String, Vec<u8>> {
    let entry = |path: &PathBuf| (relative(path, folder), read_bytes(path));
    files_in(&[folder], &[""]).iter().map(entry).collect()
}

/// Asserts that two results of [`contents`] are equal, and names the first file that differs.
#[track_caller]
pub fn assert_same_files(a: &SortedMap<String, Vec<u8>>, b: &SortedMap<String, Vec<u8>>) {
    assert_eq!(Vec::from_iter(a.keys()), Vec::from_iter(b.keys()));
    assert_eq!(a.keys().find(|name| a[*name] != b[*name]), None, "a file differs");
}

/// Returns the files under `folders` whose names end with one of `endings`, sorted.
///
/// # Panics
///
/// Panics if a directory cannot be read.
pub fn files_in(folders: &[impl AsRef<Path>], endings: &[&str]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for folder in folders.iter().map(AsRef::as_ref) {
        let entries = root().join(folder).read_dir();
        for entry in entries.unwrap_or_else(|e| panic!("{}: {e}", folder.display())) {
            let path = folder.join(entry.expect("a readable directory").file_name());
            if root().join(&path).is_dir() {
                found.extend(files_in(&[path], endings));
            } else if endings.iter().any(|end| path.to_string_lossy().ends_with(end)) {
                found.push(path);
            }
        }
    }
    found.sort();
    found
}
