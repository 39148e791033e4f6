//! Tests that use the crate from outside.

mod compile_errors;
