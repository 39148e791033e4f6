//! Helpers shared by the tests of this program. Relative paths start at the workspace root, which
//! is the current directory of the tests.

pub(crate) mod files;
pub(crate) mod program;
pub(crate) mod runs;
pub(crate) mod workspace;

/// Asserts that `text` contains every one of `parts`.
#[track_caller]
pub(crate) fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing from:\n{text}");
    }
}

/// Fails with a list of `problems`, unless there are none.
#[track_caller]
pub(crate) fn assert_no_problems(problems: &[String]) {
    assert!(problems.is_empty(), "\n{}\n", problems.join("\n"));
}

/// Returns the bytes that `encode` appends.
pub(crate) fn bytes_from(encode: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode(&mut bytes);
    bytes
}
