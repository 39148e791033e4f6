//! Tests of sweeps, swarms, searches and shrinking.

mod injected_bugs;
mod parts;
#[cfg(unix)]
mod search;
mod search_command;
mod shrink;
mod some_run;
mod survival;
mod swarms;
mod sweep;
mod sweep_charts;
mod sweep_statistics;
mod trial_runner;
