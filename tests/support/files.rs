//! File access that panics with the path if it fails.

use std::fs;
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use winstorm_base::SortedMap;
pub(crate) use winstorm_test_support::files_in;

pub(crate) fn temp_dir() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

/// Creates a temporary directory with one file. Returns the directory and the file's path.
pub(crate) fn temp_file(name: &str, text: &str) -> (TempDir, PathBuf) {
    let folder = temp_dir();
    let path = folder.path().join(name);
    fs::write(&path, text).expect("the directory is writable");
    (folder, path)
}

#[track_caller]
pub(crate) fn read_file(path: impl AsRef<Path>) -> String {
    fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.as_ref().display()))
}

/// Returns `path` as a command-line argument.
pub(crate) fn arg(path: &Path) -> &str {
    path.to_str().expect("the path is UTF-8")
}

/// Returns `path` relative to `base`, with forward slashes.
pub(crate) fn relative(path: &Path, base: impl AsRef<Path>) -> String {
    arg(path.strip_prefix(base).expect("the path is below the base")).replace('\\', "/")
}

/// Returns the contents of every file under `folder`, by relative path.
pub(crate) fn contents(folder: &Path) -> SortedMap<String, Vec<u8>> {
    let entry = |path: &PathBuf| (relative(path, folder), fs::read(path).expect("a readable file"));
    files_in(&[folder], &[""]).iter().map(entry).collect()
}

/// Asserts that two results of [`contents`] are equal, and names the first file that differs.
#[track_caller]
pub(crate) fn assert_same_files(a: &SortedMap<String, Vec<u8>>, b: &SortedMap<String, Vec<u8>>) {
    assert_eq!(Vec::from_iter(a.keys()), Vec::from_iter(b.keys()));
    assert_eq!(a.keys().find(|name| a[*name] != b[*name]), None, "a file differs");
}
