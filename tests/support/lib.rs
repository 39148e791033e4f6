//! Fixtures shared by the integration tests of the workspace.
//!
//! This crate depends on no protocol. Each test program passes its plugins to [`lab!`].

pub mod diagnostics;
pub mod digests;
pub mod generated;
pub mod lab;

use std::path::Path;

/// `true` in optimized builds, which run the tests at full size. Debug builds are about ten times
/// slower and run them at a reduced size.
pub const FULL_SIZE: bool = !cfg!(debug_assertions);

/// Returns the root directory of the workspace.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this crate is tests/support")
}

/// Returns all `items` in an optimized build, and every eighth in a debug build.
pub fn sample<T>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    items.into_iter().step_by(if FULL_SIZE { 1 } else { 8 }).collect()
}
