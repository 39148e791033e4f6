//! Integration tests of the server's files.
//!
//! These tests must not share a program with tests that start processes. A new child holds its
//! parent's file locks for a moment, so a database that was just closed would seem to be in use.

mod store_files;
