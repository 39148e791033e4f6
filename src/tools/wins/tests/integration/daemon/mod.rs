//! Tests that operate `winstorm-wins serve` as an administrator or an attacker would.
//!
//! They run concurrently in one process, so each module uses its own range of loopback addresses.

#![cfg(target_os = "linux")]

mod admin;
mod config;
mod disk;
mod guard;
mod health;
mod members;
mod pulls;
mod samba;
mod static_files;
mod streams;

use crate::support::loopback::address_in_block;
use std::net::Ipv4Addr;

/// Returns a loopback address that no test outside this folder uses.
fn address(n: u8) -> Ipv4Addr {
    address_in_block(1, n)
}
