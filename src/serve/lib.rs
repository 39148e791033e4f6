//! The WINS server on real sockets: the machines of the simulation, a live loop around them, recordings
//! and their replay.
//!
//! | file | does |
//! | --- | --- |
//! | `settings` | how one server shall behave, checked |
//! | `input` | what can happen to the served host |
//! | `live` | the loop: one thread waits for every socket |
//! | `options`, `opening` | what it is started with, and what it stands on |
//! | `outside` | what the host asks of the world, done for real |
//! | `commit`, `store_file` | the database's thread and its locked file |
//! | `sockets`, `streams`, `flood` | UDP 137, TCP 42, and their limits |
//! | `clock` | the machine's clocks as the machines' time |
//! | `hook` | the program run for every change |
//! | `record`, `replay` | every input in a file, and the same again from it |
//! | `restore` | a backup in the place of a damaged database |
//! | `ask` | queries, registrations, releases and node status over UDP, one at a time |
//! | `partner` | reads a WINS server's database by replication over TCP |
//! | `browser` | the browser service on one subnet, with a loop of its own |
//! | `survey` | asks a network for its browsers and their lists |
//! | `interfaces`, `sessions` | what those two share: this machine's subnets, streams of port 139 |
//! | `counters`, `log` | what is counted and logged |
//! | `metrics`, `scrape` | the same for Prometheus, and its port |
//! | `copy`, `takeover` | another server's database in a file, and a start from it |
//! | `platform` | where Unix and Windows differ |
//!
//! Only here and in `cli` are sockets, threads, clocks and files touched. Promised: an answer of a strict
//! server leaves after its record is durable; after SIGTERM everything is; no input stops the loop.

pub mod ask;
mod browser;
mod clock;
mod commit;
mod copy;
mod counters;
mod flood;
mod hook;
mod input;
mod interfaces;
mod live;
mod log;
mod metrics;
mod opening;
mod options;
mod outside;
pub mod partner;
mod platform;
mod record;
mod replay;
mod restore;
mod scrape;
mod sessions;
mod settings;
mod sockets;
mod store_file;
mod streams;
pub mod survey;
mod takeover;
mod tap;

pub use browser::{BrowserOptions, serve_browser};
pub use clock::time_of_day;
pub use copy::{DatabaseCopy, copy_database};
pub use input::{HostInput, feed, served_host};
pub use live::serve;
pub use log::{LogFormat, start as start_log};
pub use options::{LiveOptions, ServeError};
pub use platform::file_number;
pub use record::{Recording, RecordingError, recording_begins};
pub use replay::{ReplayDifference, ReplayVerdict, Replayed, replay, replay_tapped};
pub use restore::restore;
pub use settings::{CountOrNever, Settings};
pub use store_file::{StoreFile, backup_part, folder_of, journal_path};
