//! The WINS server on real sockets: the simulator's state machines, and an event loop around
//! them. The command line is in `winstorm-wins`, and the settings and recordings are in
//! `winstorm-wins-common`.
//!
//! Each module uses only those before it:
//!
//! | module | contents |
//! | --- | --- |
//! | `platform`, `clock` | differences between Unix and Windows, and the system clocks |
//! | `log` | logging that never blocks |
//! | `control` | the control socket and the commands of `winstorm-wins admin` |
//! | `options` | the options of a server, and its errors |
//! | `monitoring` | counters, metrics and notifications |
//! | `database` | the database thread, its file and its backups |
//! | `network` | UDP 137 and TCP 42, and their limits |
//! | `privileges`, `takeover`, `startup` | the server's user, `--take-over`, and the opening of resources |
//! | `live` | the event loop, in which one thread polls every socket |
//! | `fuzz` | entry points for the fuzz targets |
//!
//! # Guarantees
//!
//! - A strict server sends a response only after its record is durable.
//! - After SIGTERM, all changes are durable, unless the disk has failed.
//! - No input stops the event loop.
//!
//! This crate is internal to winstorm and promises no stability.

// The servers are not built for Windows, but they share modules with the client commands.
#![cfg_attr(windows, allow(dead_code))]

mod clock;
#[cfg(unix)]
pub mod control;
mod database;
#[cfg(unix)]
#[doc(hidden)]
pub mod fuzz;
#[cfg(unix)]
mod live;
#[cfg(unix)]
mod log;
#[cfg(unix)]
mod monitoring;
#[cfg(unix)]
mod network;
#[cfg(unix)]
mod options;
mod platform;
#[cfg(unix)]
mod privileges;
#[cfg(unix)]
mod startup;
#[cfg(unix)]
mod takeover;

pub use clock::time_of_day;
#[doc(hidden)]
#[cfg(unix)]
pub use control::fuzz::fuzz_control;
#[cfg(unix)]
pub use database::backups::backup_generations;
pub use database::copy::{DatabaseCopy, copy_database};
pub use database::restore::{Restored, restore, unused_path};
pub use database::store_file::{StoreFile, backup_temp_path, journal_path};
#[cfg(unix)]
pub use live::serve;
#[cfg(unix)]
pub use log::{LogFormat, flush as flush_log, queue_message, start as start_log};
#[cfg(unix)]
pub use options::{LiveOptions, OptionLoader, ServeError, shell_word};
#[cfg(unix)]
pub use startup::check_options;
