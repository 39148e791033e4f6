//! The helpers that need the `winstorm-wins` program. The others are in `tests/support`.

pub(crate) mod loopback;
pub(crate) mod program;

pub(crate) use winstorm_test_support::{assert_contains, bytes_from, files};
