//! Fixtures shared by the integration tests of the workspace.
//!
//! This crate depends on no protocol. Each test program passes its plugins to [`lab!`].

pub mod diagnostics;
pub mod digests;
pub mod files;
pub mod generated;
pub mod golden;
pub mod lab;
pub mod packets;
pub mod process;
pub mod scaled;
pub mod strategies;

use std::path::Path;

/// Returns the root directory of the workspace.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this crate is tests/support")
}

/// Asserts that `text` contains every one of `parts`.
#[track_caller]
pub fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing from:\n{text}");
    }
}

/// Fails with a list of `problems`, unless there are none.
#[track_caller]
pub fn assert_no_problems(problems: &[String]) {
    assert!(problems.is_empty(), "\n{}\n", problems.join("\n"));
}

/// Returns the bytes that `encode` appends.
pub fn bytes_from(encode: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode(&mut bytes);
    bytes
}
