//! Integration tests of the reports, on a synthetic result.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "tests use files")]

mod report;
