//! The startup options of a live server, and the errors that stop it or prevent it from starting.

use super::client::ClientError;
use super::flood::DEFAULT_RATE;
use super::log::LogFormat;
use super::settings::Settings;
use clap::Args;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use thiserror::Error;
use winstorm_base::SimDuration;
use winstorm_base::parse::parse_duration;
use winstorm_netbios::wins::StoreError;

/// What a live server needs beside its settings: the other options of `winstorm serve wins`. The help has
/// each file beside the setting that it belongs to, whose place `display_order` is.
#[derive(Clone, Debug, Args)]
pub struct LiveOptions {
    /// How the machines behave.
    #[command(flatten)]
    pub settings: Settings,
    /// The database's file; made if there is neither a database nor a backup.
    #[arg(long, value_name = "FILE", display_order = 0)]
    pub store: PathBuf,
    /// Start from this server's database, by a pull. If --listen is its address: wait until this machine has
    /// it, then go on as the same owner. If not: be its partner.
    #[arg(long, value_name = "IP", conflicts_with = "salvage", display_order = 5)]
    pub take_over: Option<Ipv4Addr>,
    /// An LMHOSTS file with static mappings; may be given several times.
    #[arg(long = "static", value_name = "LMHOSTS", display_order = 7)]
    pub statics: Vec<PathBuf>,
    /// Copy the database into this file, every so often and at the end. The two previous
    /// copies are kept as FILE.1 and FILE.2. A damaged database is restored from the newest usable
    /// copy; one that is missing together with its journal needs --restored. Not with --record.
    #[arg(long, value_name = "FILE", conflicts_with = "record", display_order = 13)]
    pub backup: Option<PathBuf>,
    /// Do not serve: copy what is intact in a damaged database into this new file.
    #[arg(long, value_name = "NEWFILE", display_order = 13)]
    pub salvage: Option<PathBuf>,
    /// A program to run for every name added, refreshed or deleted: PROGRAM OPERATION NAME TYPE TTL IP..
    #[arg(long, value_name = "PROGRAM", display_order = 14)]
    pub on_change: Option<PathBuf>,
    /// Write every input to this file, for `winstorm replay`.
    #[arg(long, value_name = "FILE", display_order = 14)]
    pub record: Option<PathBuf>,
    /// Requests a second that one address may send; 0 is no limit. Programs on this machine are limited
    /// only when this is given.
    #[arg(long, value_name = "N", help = flood_help())]
    pub flood_limit: Option<u32>,
    /// How the log is written to standard error.
    #[arg(long, value_enum, default_value_t = LogFormat::Text)]
    pub log: LogFormat,
    /// Log warnings and errors only.
    #[arg(long, conflicts_with = "verbose")]
    pub quiet: bool,
    /// Log every change of a record.
    #[arg(long)]
    pub verbose: bool,
    /// Show counters this often; SIGUSR1 shows them at once.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub counters_every: Option<SimDuration>,
    /// Answer Prometheus at /metrics of this address and port, such as 127.0.0.1:9137.
    #[arg(long, value_name = "IP:PORT", conflicts_with = "salvage")]
    pub metrics: Option<SocketAddr>,
}

fn flood_help() -> String {
    format!(
        "Requests a second that one address may send, 0 for no limit [default: {DEFAULT_RATE}, \
         and no limit for programs on this machine]"
    )
}

/// The reason why a server failed to start or had to stop.
#[derive(Debug, Error)]
pub enum ServeError {
    /// The settings are invalid or inconsistent.
    #[error("{}", .0.join("\nerror: "))]
    Settings(Vec<String>),
    /// A static mappings file cannot be imported.
    #[error("--static {file}: {why}", file = .0.display(), why = .1)]
    Statics(PathBuf, String),
    /// A socket cannot be opened. The message gives the cause and how to proceed.
    #[error("{0}")]
    Socket(String),
    /// The database cannot be opened, read or written.
    #[error("--store {file}: {error}{advice}", file = .0.display(), error = .1, advice = advice(.1))]
    Store(PathBuf, StoreError),
    /// The old server's database cannot be copied.
    #[error("--take-over {0}: there is no copy yet, and the old server must answer for one: {1}")]
    TakeOver(Ipv4Addr, ClientError),
    /// The `--on-change` program cannot be used.
    #[error("--on-change {file}: {error}", file = .0.display(), error = .1)]
    Hook(PathBuf, io::Error),
    /// The recording cannot be written.
    #[error("--record {file}: {error}", file = .0.display(), error = .1)]
    Record(PathBuf, io::Error),
    /// A backup cannot be written.
    #[error("--backup {file}: {error}", file = .0.display(), error = .1)]
    Backup(PathBuf, io::Error),
    /// Any other operating system error, with its context.
    #[error("{0}: {1}")]
    System(&'static str, io::Error),
}

/// Returns advice to append to the message of `error`.
fn advice(error: &StoreError) -> &'static str {
    match error {
        StoreError::Damaged(_) => {
            "; the file is left as it is. --salvage NEWFILE copies what is intact into a new one"
        }
        StoreError::OtherServer { .. } => "; --adopt takes it over",
        StoreError::InUse => ": one database serves one server",
        StoreError::OtherFormat { .. } => "; the file is left as it is",
        _ => "",
    }
}

impl ServeError {
    /// Returns `true` if the error is caused by the user's input rather than by the system.
    pub fn is_usage_error(&self) -> bool {
        match self {
            ServeError::Settings(_) | ServeError::Statics(..) => true,
            ServeError::TakeOver(_, error) => matches!(error, ClientError::Local(_)),
            ServeError::Store(_, error) => error.is_foreign(),
            _ => false,
        }
    }
}
