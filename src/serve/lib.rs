//! The WINS server on real sockets: the simulator's state machines, an event loop around them, and
//! recording and replay.
//!
//! | module | purpose |
//! | --- | --- |
//! | `settings`, `options`, `access` | validated settings, access lists and record limits |
//! | `startup`, `privileges` | opens the resources of a server, and changes its user |
//! | `live`, `input`, `clock` | the event loop, in which one thread polls every socket |
//! | `network` | UDP 137 and TCP 42, and their limits |
//! | `database` | the database thread, its file and its backups |
//! | `control` | the control socket and the commands of `winstorm admin` |
//! | `monitoring`, `log` | counters, logging and notifications |
//! | `record`, `replay` | records every input to a file, and replays it |
//! | `client`, `partner` | the clients of `winstorm net` |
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
pub use settings::{CountOrNever, SettingError, Settings};
#[cfg(unix)]
pub use startup::check_options;
