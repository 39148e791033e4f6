//! The tests that need the `winstorm` program or several protocols, in one folder per subject. All
//! other tests are in the crate that they test.
//!
//! These tests are modules of one program, because every program links the libraries again. They
//! run concurrently in one process: none may change the current directory or the environment, and
//! each has its own ports and directories. Tests that count allocations are in
//! `tests/memory`.

mod claims;
mod clients;
mod commands;
mod explanations;
mod exploration;
mod figures;
mod fuzzing;
mod harsh;
mod import;
mod loading;
mod programs;
mod properties;
mod reports;
mod repository;
mod retirement;
mod simulation;
mod sources;
mod support;
mod view;
mod wire;

winstorm_test_support::lab!(winstorm::plugins());
