//! Commits, backups and health: the event loop's side of the database thread.
//!
//! While the disk fails or hangs, or the database is not at its path, the server is *suspended*. It
//! answers queries from memory, but the inputs that lead to changes (requests, replication data and
//! deadlines) do not reach the host. Nothing accumulates in memory, no name expires, and a recording
//! needs no special entry.

use super::LiveServer;
use crate::database::backups::newest_backup_time;
use crate::database::disk::Disk;
use crate::monitoring::metrics::Health;
use crate::options::{LiveOptions, ServeError};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use winstorm_base::{SimDuration, SimTime, WallTime};
use winstorm_netbios::nameserver::LAZY_COMMIT_INTERVAL;
use winstorm_netbios::wins::replication::FailedPulls;
use winstorm_netbios::wins::{EventSubject, VERSION_RESERVE, WinsEvent};
use winstorm_wins_common::input::HostInput;

/// The time without a completed file operation after which the disk is considered to hang.
const HANG: SimDuration = SimDuration::from_secs(3);
/// The time without a completed file operation after which `--burst-queue` limits the changes that
/// wait for the disk.
const BURST_HANG: SimDuration = SimDuration::from_millis(250);
/// Maximum time that a stopping server waits for its backups. It covers the whole backup, because a
/// service manager limits the whole stop, by default to 90 s in systemd.
const FINAL_BACKUP_TIMEOUT: SimDuration = SimDuration::from_secs(60);
/// The interval at which a starting or stopping server polls the database thread.
const WAIT_INTERVAL: Duration = Duration::from_millis(1);

/// The event loop's view of the disk and the backups.
#[derive(Debug)]
pub(super) struct StorageState {
    disk: Arc<Disk>,
    /// The latest value of [`Disk::progress`], and when it was first seen.
    progress: Option<(u64, SimTime)>,
    /// Whether the host has been told to register its own names.
    booted: bool,
    /// The time of the newest good backup.
    last_backup: Option<WallTime>,
}

impl StorageState {
    pub(super) fn new(disk: Arc<Disk>, options: &LiveOptions) -> StorageState {
        let last_backup = newest_backup_time(options.backup.as_deref());
        StorageState { disk, progress: None, booted: false, last_backup }
    }
}

/// Health.
impl LiveServer {
    /// Returns a sentence for each reason why the server is unhealthy.
    pub(super) fn health_problems(&self) -> Vec<String> {
        let disk = self.effects.suspended.iter().map(|why| {
            format!("the database cannot be written, so changes are not accepted: {why}")
        });
        let backup = self.backup_failed.iter().map(|why| format!("the last backup failed: {why}"));
        let recording =
            self.recording_failed.iter().map(|why| format!("the recording has stopped: {why}"));
        let mut problems = Vec::from_iter(disk.chain(backup).chain(recording));
        problems.extend(self.effects.hook_problem());
        problems.extend(self.ports.problems());
        let Some(wins) = self.host.wins() else { return problems };
        for status in wins.replication().partner_statuses() {
            // One failure is ordinary, as when the partner is being restarted.
            if let Some(FailedPulls { count: count @ 2.., error }) = status.failed_pulls {
                let peer = status.partner.address;
                problems.push(format!("the last {count} pulls from {peer} have failed: {error}"));
            }
        }
        problems
    }

    /// Returns the server's health, for the metrics port.
    pub(super) fn health(&self) -> Health {
        Health {
            problems: self.health_problems(),
            is_suspended: self.effects.suspended.is_some(),
            disk_errors: self.storage.disk.errors(),
            last_backup: self.storage.last_backup,
        }
    }

    /// Suspends or resumes the server according to the state of the disk. `is_waiting` is whether
    /// the server waits for the database thread. If so, it stays suspended until the wait is over.
    pub(super) fn check_disk(&mut self, is_waiting: bool) {
        let storage = &mut self.storage;
        let now = self.effects.now.time;
        let progress = if is_waiting { storage.disk.progress() } else { None };
        if progress != storage.progress.map(|(ended, _)| ended) {
            storage.progress = progress.map(|ended| (ended, now));
        }
        let stalled = storage.progress.map_or(SimDuration::ZERO, |(_, since)| now.since(since));
        self.effects.disk_is_slow = stalled >= BURST_HANG;
        let hang = || (stalled >= HANG).then(|| "the disk does not respond".to_string());
        let store = self.options.store.display();
        if let Some(why) = storage.disk.error().or_else(hang) {
            if self.effects.suspended.is_none() {
                self.effects.counters.disk_failures += 1;
                tracing::error!(
                    "--store {store}: {why}. Changes and replication are suspended until the \
                     database can be written; queries are still answered"
                );
            }
            self.effects.suspended = Some(why);
        } else if !is_waiting && self.effects.suspended.take().is_some() {
            tracing::warn!("--store {store} can be written again; changes are accepted");
        }
    }

    /// Lets the host register its own names, once version IDs have been reserved on disk.
    pub(super) fn boot_if_due(&mut self) {
        if !self.storage.booted && self.wins_server().core().versions_available() > 0 {
            self.storage.booted = true;
            self.input(HostInput::Boot);
        }
    }
}

/// Commits and backups.
impl LiveServer {
    /// Handles the outcome of the commit in progress, if it has finished, and checks the disk.
    pub(super) fn poll_commit(&mut self) -> Result<(), ServeError> {
        let is_committing = self.host.is_committing();
        let outcome = is_committing.then(|| self.effects.committer.take_commit_outcome()).flatten();
        // Resume first, so that the responses that waited for the commit are sent.
        self.check_disk(is_committing && outcome.is_none());
        match outcome {
            None => Ok(()),
            Some(Ok(checkpoint)) => {
                self.effects.counters.commits += 1;
                // Let the disk write the next batch while the responses are being sent.
                let next = self.options.settings.strict && self.host.is_dirty();
                if next {
                    self.begin_commit();
                }
                self.input(HostInput::Durable { checkpoint, next });
                Ok(())
            }
            Some(Err(error)) => {
                let now = self.effects.now.time;
                self.effects.events.write(WinsEvent::DatabaseError, EventSubject::SERVER, now);
                Err(ServeError::Store(self.options.store.clone(), error))
            }
        }
    }

    /// Starts a commit if one is due.
    ///
    /// In strict mode, changes are committed immediately. In lazy mode they accumulate for a while
    /// first, unless the server is running out of reserved version numbers or a backup is due.
    pub(super) fn commit_if_due(&mut self) {
        if !self.host.is_dirty() || self.host.is_committing() {
            return;
        }
        let short = self.wins_server().core().versions_available() <= VERSION_RESERVE / 2;
        if !self.options.settings.strict && !short && !self.effects.backup_due {
            let due = *self.lazy_due.get_or_insert(self.effects.now.time + LAZY_COMMIT_INTERVAL);
            if self.effects.now.time < due {
                return;
            }
        }
        self.commit();
    }

    fn commit(&mut self) {
        self.lazy_due = None;
        self.input(HostInput::Commit);
        self.begin_commit();
    }

    /// Passes all changes so far to the database thread. A backup that is due follows them
    /// directly, because a busy server is never without uncommitted changes.
    fn begin_commit(&mut self) {
        self.effects.committer.begin();
        self.begin_backup_if_due();
    }

    fn begin_backup_if_due(&mut self) {
        if self.effects.backup_due
            && let Some(path) = &self.options.backup
        {
            self.effects.backup_due = !self.effects.committer.back_up(path.clone());
        }
    }

    /// Starts a backup if one is due and no change waits for a commit. Also handles the results of
    /// any backups that have finished.
    pub(super) fn back_up(&mut self) {
        if !self.host.is_dirty() {
            self.begin_backup_if_due();
        }
        while let Some(result) = self.effects.committer.take_backup_result() {
            let ok = result.is_ok();
            self.note_backup(result);
            self.input(HostInput::BackupDone { ok });
        }
    }

    fn note_backup(&mut self, result: Result<usize, String>) {
        let path = self.options.backup.clone().unwrap_or_default();
        match &result {
            Ok(records) => {
                self.storage.last_backup = Some(self.effects.now.wall);
                tracing::info!(records, "backup written to {}", path.display());
            }
            Err(why) => {
                self.effects.counters.backup_failures += 1;
                tracing::error!("--backup {}: {why}", path.display());
            }
        }
        self.backup_failed =
            result.err().map(|why| ServeError::Backup(path, io::Error::other(why)));
    }
}

/// Waiting for the disk at startup and shutdown. No wait outlasts a failure of the disk.
impl LiveServer {
    /// Blocks until all changes are durable or the server is suspended.
    pub(super) fn commit_and_wait(&mut self) -> Result<(), ServeError> {
        loop {
            if self.host.is_dirty() && !self.host.is_committing() {
                self.commit();
            }
            self.poll_commit()?;
            if self.effects.suspended.is_some() || !self.has_unsaved_changes() {
                return Ok(());
            }
            self.pause();
        }
    }

    /// Blocks until all backups have ended, the server is suspended, or the time is up.
    pub(super) fn finish_backups(&mut self) {
        let deadline = self.update_clock().time + FINAL_BACKUP_TIMEOUT;
        while self.effects.suspended.is_none() {
            self.back_up();
            if !self.effects.committer.is_backing_up() {
                return;
            }
            if self.effects.now.time >= deadline {
                return self.note_backup(Err(format!("abandoned after {FINAL_BACKUP_TIMEOUT}")));
            }
            self.pause();
            self.check_disk(true);
        }
    }

    /// Closes the database. If the disk fails, leaves the files as after a crash.
    pub(super) fn close_store(&mut self) -> Result<(), ServeError> {
        self.effects.committer.begin_close();
        loop {
            if let Some(why) = self.effects.suspended.clone() {
                return Err(self.abandon_store(why));
            }
            if let Some(closed) = self.effects.committer.take_close_outcome() {
                return closed
                    .map_err(|error| ServeError::Store(self.options.store.clone(), error));
            }
            self.pause();
            self.check_disk(true);
        }
    }

    /// Gives up closing the database, and returns the error that says what is saved, and where.
    fn abandon_store(&self, mut why: String) -> ServeError {
        let store = self.options.store.clone();
        let mut outcome = if !self.options.settings.strict && self.has_unsaved_changes() {
            "The changes since the last commit may be lost (--commit lazy)"
        } else {
            "Every acknowledged change is saved"
        };
        // The open files may have no name left, and would then end with this process.
        if self.storage.disk.is_displaced() {
            match self.storage.disk.rescue() {
                Ok(copy) => {
                    why += &format!(
                        "; the server's own files are now {} and its journal",
                        copy.display()
                    )
                }
                Err(error) => {
                    why += &format!(", and it cannot be copied: {error}");
                    outcome = "Move the files back, or the changes since the last backup are lost";
                }
            }
        }
        ServeError::Unclosed { store, why, outcome }
    }

    fn has_unsaved_changes(&self) -> bool {
        self.host.is_dirty() || self.host.is_committing()
    }

    fn pause(&mut self) {
        std::thread::sleep(WAIT_INTERVAL);
        self.update_clock();
    }
}
