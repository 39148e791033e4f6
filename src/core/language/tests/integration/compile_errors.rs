//! An invalid declaration of a key is a compile error that points at the field.
//!
//! Run the test with `TRYBUILD=overwrite` to update the expected messages.

#[test]
#[ignore = "compiles a crate"]
fn errors_are_reported_at_their_fields() {
    trybuild::TestCases::new().compile_fail("tests/integration/compile_errors/*.rs");
}
