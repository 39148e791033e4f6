//! Evaluates and saves the results of studies: sweeps, searches and survival tables.
//!
//! The studies themselves are in [`winstorm_explore::studies`]. This part is a crate of its own because it
//! accesses files, and because it runs no simulation and is therefore compiled without optimization.
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | [`json`], [`labels`] | JSON with ordered keys, and the titles of metrics |
//! | [`shell`], [`command`] | the commands that repeat a run or resume a study, quoted for a shell |
//! | [`statistics`] | medians, confidence intervals, key metrics, `--fail-if`, and the combining of sweeps |
//! | [`saved`] | output folders, their locks and formats, and the journals from which an unfinished study resumes |
//!
//! This crate is internal to winstorm and promises no stability.

pub mod command;
pub mod json;
pub mod labels;
pub mod saved;
pub mod shell;
pub mod statistics;
