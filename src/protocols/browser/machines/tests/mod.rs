//! Unit tests of browsers on a minimal test network. Comparisons with real timings are in the
//! integration tests.

mod bench;
mod elections;
mod lists;
mod nmbd;
