//! The code that the benchmarks share with the tests in `tests/memory`.

pub mod counting;
pub mod storm;
