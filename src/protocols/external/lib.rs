//! Runs external programs, such as Samba and dnsmasq, on simulated hosts.
//!
//! A program either runs unmodified, with its system calls intercepted, or exchanges lines of JSON with
//! the simulator. In both cases simulated time is stopped while the program runs. The crate also has
//! the invariants that need only packets, and therefore apply to any implementation of a protocol.
//!
//! Programs run only on Linux on x86-64. The scenario keys and the invariants exist on every platform.
//! See `docs/guide/programs.md`.
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `host` | the service that runs a real process on a simulated host |
//! | `keys` | the host key `program`, the presets, and their plan |
//! | `history` | what the programs did, and the metrics, conditions and invariants that judge it |
//! | `explain` | state tables, diagrams, exported files and causes |
//! | `plugin` | the declaration of all these to the simulator |
//!
//! There is no folder `machines`, because the programs take the place of state machines.
//!
//! This crate is internal to winstorm and promises no stability.

// Most of a program's plan is used only to run it.
#![cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu")),
    allow(dead_code)
)]

mod explain;
mod history;
mod host;
mod keys;
mod plugin;

pub use plugin::plugin;
