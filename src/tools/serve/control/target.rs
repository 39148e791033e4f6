//! The interface between a control session and the server that it operates.

use std::ops::Range;
use winstorm_base::Now;
use winstorm_netbios::wins::{StaticError, WinsServer};
use winstorm_wins_common::change::Change;
use winstorm_wins_common::settings::Settings;

/// A server that control sessions can operate. No method may block.
pub(crate) trait Target {
    fn wins(&self) -> &WinsServer;
    fn settings(&self) -> &Settings;
    fn now(&self) -> Now;
    /// Performs and records `change`. Returns the reason if a static mapping was refused.
    fn apply(&mut self, change: &Change) -> Option<StaticError>;
    /// Returns the numbers of the database operations that are not durable yet.
    fn unsaved_operations(&self) -> Range<u64>;
    /// Returns the reason why the database cannot be written at present, if there is one.
    fn disk_error(&self) -> Option<String>;
    /// Returns a sentence for each reason why the server is unhealthy.
    fn problems(&self) -> Vec<String>;
    /// Returns `true` if the server imports static mappings from files.
    fn has_static_files(&self) -> bool;
    fn backups(&self) -> BackupProgress;
    /// Starts reading the configuration again, or returns the reason why it was left unchanged.
    fn begin_reload(&mut self) -> Result<(), String>;
    /// Returns the outcome of the latest reload, or `None` while it is in progress.
    fn reload_outcome(&self) -> Option<Result<(), String>>;
}

/// The progress of a server's backups.
#[derive(Copy, Clone, Debug, Default)]
pub(crate) struct BackupProgress {
    /// Whether a backup has been requested but has not started copying.
    pub is_due: bool,
    /// The number of backups that have ended since startup.
    pub ended: u64,
    /// Whether the backup that ended last was successful.
    pub last_succeeded: bool,
}
