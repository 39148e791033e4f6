//! The WINS server on real sockets: the simulator's state machines, an event loop around them, and
//! recording and replay.
//!
//! | module | purpose |
//! | --- | --- |
//! | `settings` | validated settings of one server |
//! | `access`, `security_log` | access lists and record limits; log lines for refusals and changes of holder |
//! | `input` | the inputs of the served host |
//! | `live` | the event loop: one thread polls every socket |
//! | `options`, `startup` | startup options, and the resources opened at startup |
//! | `listeners` | the sockets of all listen addresses |
//! | `privileges`, `systemd` | `--user` and file modes, and notifications to the service manager |
//! | `static_files` | compares the database with the files of static mappings |
//! | `effects` | performs the host's outputs with real I/O |
//! | `commit`, `store_file` | the database thread and its locked file |
//! | `disk` | retries the file operations that a full or failing disk refuses |
//! | `sockets`, `streams`, `flood` | UDP 137, TCP 42, and their limits |
//! | `clock` | converts the system clocks to state machine time |
//! | `control` | the control socket and the commands of `winstorm admin` |
//! | `hook` | the program that runs for every change |
//! | `record`, `replay` | records every input to a file, and replays it |
//! | `backups`, `restore` | keeps generations of backups, and replaces a damaged or missing database with one |
//! | `client` | sends queries, registrations, releases and node status requests over UDP, one at a time |
//! | `partner` | reads a WINS server's database by replication over TCP |
//! | `survey` | queries a network for its browsers and their lists |
//! | `interfaces`, `sessions` | for `survey`: the local subnets, and connections on port 139 |
//! | `counters`, `log` | counters and logging |
//! | `metrics`, `scrape` | the counters in Prometheus format, and the port that serves them |
//! | `copy`, `takeover` | copies another server's database to a file, and starts from the copy |
//! | `fuzz` | entry points for the fuzz targets |
//! | `platform` | differences between Unix and Windows |
//!
//! Only this crate and the command line use sockets, threads, clocks and files.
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

mod access;
pub mod client;
mod clock;
pub mod control;
mod database;
#[cfg(unix)]
#[doc(hidden)]
pub mod fuzz;
mod input;
#[cfg(unix)]
mod live;
#[cfg(unix)]
mod log;
mod monitoring;
mod network;
#[cfg(unix)]
mod options;
pub mod partner;
mod platform;
#[cfg(unix)]
mod privileges;
mod record;
mod replay;
mod settings;
#[cfg(unix)]
mod startup;
pub mod survey;
mod tap;

pub use access::Network;
pub use clock::time_of_day;
#[doc(hidden)]
pub use control::fuzz::fuzz_control;
#[cfg(unix)]
pub use database::backups::backup_generations;
pub use database::copy::{DatabaseCopy, copy_database};
pub use database::restore::restore;
pub use database::store_file::{StoreFile, backup_temp_path, folder_of, journal_path};
#[cfg(unix)]
pub use live::serve;
#[cfg(unix)]
pub use log::{LogFormat, flush as flush_log, queue_message, start as start_log};
#[cfg(unix)]
pub use options::{LiveOptions, OptionLoader, ServeError};
pub use platform::file_number;
#[cfg(unix)]
pub use privileges::drop_privileges;
pub use record::{Recording, RecordingError, has_recording_magic};
pub use replay::{ReplayDifference, ReplayReport, ReplayVerdict, replay, replay_tapped};
pub use settings::{CountOrNever, Settings};
#[cfg(unix)]
pub use startup::check_options;
