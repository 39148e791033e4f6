//! Tests of external programs, and of the invariants that need only packets.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

mod as_on_linux;
mod dhcpd;
mod failures;
mod faults;
mod invariants;
mod models;
mod packet_sockets;
mod presets;
mod security;
mod support;
mod system_calls;
