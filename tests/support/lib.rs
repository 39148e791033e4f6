//! Fixtures shared by the integration tests of the workspace.
//!
//! This crate depends on no protocol. Each test program passes its plugins to [`lab!`].

pub mod diagnostics;
pub mod digests;
pub mod generated;
pub mod lab;
pub mod packets;
pub mod scaled;

use std::path::{Path, PathBuf};

/// `true` in optimized builds, which run the tests at full size. Debug builds are about ten times
/// slower and run them at a reduced size.
pub const FULL_SIZE: bool = !cfg!(debug_assertions);

/// Returns the root directory of the workspace.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this crate is tests/support")
}

/// Returns all `items` in an optimized build, and every eighth in a debug build.
pub fn sample<T>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    items.into_iter().step_by(sized(1, 8)).collect()
}

/// Returns `full` in an optimized build, and `small` in a debug build.
pub const fn sized<T: Copy>(full: T, small: T) -> T {
    if FULL_SIZE { full } else { small }
}

/// Returns the files under `folders` whose names end with one of `endings`, sorted.
///
/// # Panics
///
/// Panics if a directory cannot be read.
pub fn files_in(folders: &[impl AsRef<Path>], endings: &[&str]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for folder in folders.iter().map(AsRef::as_ref) {
        for entry in folder.read_dir().unwrap_or_else(|e| panic!("{}: {e}", folder.display())) {
            let path = entry.expect("a readable directory").path();
            if path.is_dir() {
                found.extend(files_in(&[path], endings));
            } else if endings.iter().any(|end| path.to_string_lossy().ends_with(end)) {
                found.push(path);
            }
        }
    }
    found.sort();
    found
}
