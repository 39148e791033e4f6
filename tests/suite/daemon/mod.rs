//! Tests that operate `winstorm serve wins` as an administrator or an attacker would.
//!
//! They run concurrently in one process, so each module uses its own range of loopback addresses.

#![cfg(target_os = "linux")]

mod admin;
mod config;
mod disk;
mod guard;
mod streams;

#[allow(dead_code, reason = "shared with tests/suite")]
#[path = "../suite/loopback_support.rs"]
mod loopback_support;
#[allow(dead_code, reason = "shared with tests/suite")]
#[path = "../suite/support/mod.rs"]
mod support;

winstorm_test_support::lab!(winstorm::plugins());
