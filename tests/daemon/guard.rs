//! Tests of access lists and limits.
