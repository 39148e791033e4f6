//! The startup options of a live server, and the errors that stop it or prevent it from starting.

use super::log::LogFormat;
use clap::Args;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use thiserror::Error;
use winstorm_base::SimDuration;
use winstorm_base::parse::parse_duration;
use winstorm_netbios::wins::{StoreError, WinsConfig, is_host_address};
use winstorm_wins_common::client::ClientError;
use winstorm_wins_common::settings::{SettingError, Settings};

/// The default rate limit, in requests per second from one address. Even a site router that hides a
/// thousand hosts behind one address stays far below this limit.
pub(crate) const DEFAULT_RATE: u32 = 10_000;

/// The options of `winstorm-wins serve` that are not part of its settings. `display_order` places
/// each file option next to the related setting in the help.
#[derive(Clone, Debug, Args)]
pub struct LiveOptions {
    /// The settings that determine how the server behaves.
    #[command(flatten)]
    pub settings: Settings,
    /// The database file. It is created if neither a database nor a backup exists.
    #[arg(long, value_name = "FILE", display_order = 0)]
    pub store: PathBuf,
    /// The listen addresses after the first.
    #[arg(skip)]
    pub other_addresses: Vec<Ipv4Addr>,
    /// The text of each option's values, by long name. A reload compares these to find the changes.
    #[arg(skip)]
    pub values: BTreeMap<String, Vec<OsString>>,
    /// Run as this user and its primary group. Root is used only to bind the ports.
    #[arg(long, value_name = "NAME", display_order = 1)]
    pub user: Option<String>,
    /// The control socket for `winstorm-wins admin`, which only the server's user and group can open.
    /// The default is the path of the database followed by `.control`.
    #[arg(long, value_name = "SOCKET", display_order = 14)]
    pub control: Option<PathBuf>,
    /// Copy the database of this WINS server by pull replication. If --listen is the same address,
    /// wait until this computer has the address, then continue as the same owner. Otherwise, become
    /// the server's partner.
    #[arg(long, value_name = "IP", display_order = 5)]
    pub take_over: Option<Ipv4Addr>,
    /// Take static mappings from this LMHOSTS file. Can be repeated. A mapping is removed at the
    /// first reload or start at which no file lists it any more.
    #[arg(long = "static", value_name = "LMHOSTS", display_order = 7)]
    pub statics: Vec<PathBuf>,
    /// Back up the database to this file periodically and at shutdown. The two previous backups are
    /// kept as FILE.1 and FILE.2. A damaged database is restored from the newest usable backup; if
    /// both the database and its journal are missing, --restored is required. Cannot be used with
    /// --record.
    #[arg(long, value_name = "FILE", conflicts_with = "record", display_order = 13)]
    pub backup: Option<PathBuf>,
    /// Run this program whenever a name is added, refreshed or deleted: PROGRAM OPERATION NAME TYPE
    /// TTL IP..
    #[arg(long, value_name = "PROGRAM", display_order = 14)]
    pub on_change: Option<PathBuf>,
    /// Record all traffic to this file, for `winstorm audit` and `winstorm-wins admin replay`. Earlier
    /// recordings are kept as FILE.1, FILE.2 and so on.
    #[arg(long, value_name = "FILE", display_order = 14)]
    pub record: Option<PathBuf>,
    /// Maximum requests per second from one address, or 0 for no limit. Programs on this computer
    /// are limited only if this option is given.
    #[arg(long, value_name = "N", help = flood_help())]
    pub flood_limit: Option<u32>,
    /// The format of the log, which is written to standard error.
    #[arg(long, value_enum, default_value_t = LogFormat::Text)]
    pub log: LogFormat,
    /// Log warnings and errors only.
    #[arg(long, conflicts_with = "verbose")]
    pub quiet: bool,
    /// Log every change to a record.
    #[arg(long)]
    pub verbose: bool,
    /// Log the counters at this interval. SIGUSR1 logs them immediately.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub counters_every: Option<SimDuration>,
    /// Serve Prometheus metrics at /metrics and a health check at /health on this address and port,
    /// such as 127.0.0.1:9137.
    #[arg(long, value_name = "IP:PORT")]
    pub metrics: Option<SocketAddr>,
}

/// Reads the options again for a reload, or returns the text of all errors in them.
pub type OptionLoader = Box<dyn Fn() -> Result<LiveOptions, String>>;

impl LiveOptions {
    /// Returns the path of the control socket.
    pub(super) fn control_socket(&self) -> PathBuf {
        self.control.clone().unwrap_or_else(|| crate::control::default_socket_path(&self.store))
    }

    /// Returns the options with the settings that `--backup` and `--take-over` imply.
    pub fn effective(mut self) -> LiveOptions {
        if self.backup.is_none() {
            self.settings.backup_every_ns = None;
        }
        let Settings { listen, partners, .. } = &mut self.settings;
        partners.extend(self.take_over.filter(|old| old != listen && !partners.contains(old)));
        self
    }

    /// Validates the settings and the listen addresses, and returns the server's configuration.
    ///
    /// # Errors
    ///
    /// Returns an error for every invalid option.
    pub fn config(&self) -> Result<WinsConfig, Vec<SettingError>> {
        let config = self.settings.config();
        let mut errors = config.as_ref().err().cloned().unwrap_or_default();
        let mut refuse = |option, message| errors.push(SettingError::new(option, message));
        for (at, address) in self.other_addresses.iter().enumerate() {
            if address.is_unspecified() || !is_host_address(*address) {
                refuse("listen", format!("--listen {address} is not a valid host address"));
            } else if *address == self.settings.listen
                || self.other_addresses[..at].contains(address)
            {
                refuse("listen", format!("--listen {address} is listed twice"));
            } else if self.settings.partners.contains(address) {
                refuse("partner", format!("--partner {address} is this server's own address"));
            }
        }
        if errors.is_empty() { config } else { Err(errors) }
    }
}

fn flood_help() -> String {
    format!(
        "Maximum requests per second from one address, or 0 for no limit [default: \
         {DEFAULT_RATE}, and no limit for programs on this computer]"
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
    /// The database is damaged for the given reason, and no backup could be restored.
    #[error("--store {file}: the database is damaged: {why}", file = .0.display(), why = .1)]
    Damaged(PathBuf, String),
    /// The server was stopped while the disk was failing.
    #[error(
        "--store {}: cannot close the database: {why}. {outcome}. Keep the journal with the \
         database; the next start needs both",
        store.display()
    )]
    Unclosed {
        /// The path of the database.
        store: PathBuf,
        /// The failure of the disk.
        why: String,
        /// A sentence that says which changes are saved.
        outcome: &'static str,
    },
    /// The old server's database cannot be copied.
    #[error(
        "--take-over {0}: cannot copy the old server's database, and no earlier copy exists: {1}"
    )]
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
        StoreError::OtherServer { .. } => "; use --adopt to take it over",
        StoreError::ForeignJournal => {
            "; if it is a damaged journal, move it elsewhere and start again"
        }
        StoreError::InUse => "; a database can be used by only one server at a time",
        StoreError::OtherFormat { .. } | StoreError::OtherJournalFormat { .. } => {
            "; the file was not modified. To convert it, serve it with the program that wrote it \
             and run `winstorm-wins admin export`, then start this program with a new --store and run \
             `winstorm-wins admin restore`"
        }
        _ => "",
    }
}

/// Quotes `word` for a POSIX shell, if necessary.
pub fn shell_word(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./=:,".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_string();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

impl From<Vec<SettingError>> for ServeError {
    fn from(errors: Vec<SettingError>) -> ServeError {
        ServeError::Settings(SettingError::messages(errors))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_format_is_refused_with_the_commands_that_convert_it() {
        let text = ServeError::Store("db".into(), StoreError::OtherFormat { found: 1 }).to_string();
        assert!(
            text.contains("winstorm-wins admin export")
                && text.contains("winstorm-wins admin restore")
        );
    }
}
