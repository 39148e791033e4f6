//! Checks of generated files that are committed.
//!
//! The name of a test that uses this module contains `generated_`, which is how
//! `cargo xtask regenerate` selects it.

use std::path::Path;

/// Returns `true` if generated files are to be rewritten instead of compared.
#[allow(clippy::disallowed_methods, reason = "xtask passes the switch in the environment")]
pub fn is_regenerating() -> bool {
    std::env::var_os("WINSTORM_REGENERATE").is_some_and(|value| value == "1")
}

/// Compares the file at `path`, relative to the workspace root, with `current`. Rewrites the file
/// instead under `cargo xtask regenerate`.
///
/// # Panics
///
/// Panics if the file differs or cannot be written.
#[track_caller]
pub fn check(path: impl AsRef<Path>, current: impl AsRef<[u8]>) {
    let (path, current) = (crate::root().join(path), current.as_ref());
    if is_regenerating() {
        return std::fs::write(&path, current).expect("the generated file is writable");
    }
    let committed = std::fs::read(&path).unwrap_or_default();
    let (old, new) = (String::from_utf8_lossy(&committed), String::from_utf8_lossy(current));
    assert!(
        committed == current,
        "{} is out of date; run `cargo xtask regenerate`. First changed line (old, new): {:?}",
        path.display(),
        old.lines().zip(new.lines()).find(|(old, new)| old != new)
    );
}
