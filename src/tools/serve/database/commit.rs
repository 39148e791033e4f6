//! The database thread, which writes one batch of changes while the next one accumulates (group
//! commit).
//!
//! A batch is the server's own list of store operations. Two lists are passed back and forth, so no
//! allocation is needed. While the disk fails, a commit does not end (see [`Disk`]). Any other
//! failure is reported, and no further commit is attempted.
//!
//! When the journal has grown long, a third thread checkpoints it into the database while commits
//! continue. The commit after which the checkpoint began is reported, because it determines the
//! final bytes of the database file.

use super::backups::write_backup;
use super::disk::{Disk, RETRY_INTERVAL};
use mio::Waker;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, TryRecvError, channel, sync_channel};
use std::thread::{Builder, JoinHandle};
use winstorm_base::Outbox;
use winstorm_netbios::wins::{StoreCheckpoint, StoreError, StoreOp, WinsOutput, WinsStore};

/// The store operations of one commit, with their data.
pub(crate) type CommitBatch = Outbox<WinsOutput>;

/// The result of a commit. On success, the value is `true` if the store started a checkpoint after
/// the commit.
pub(crate) type CommitOutcome = Result<bool, StoreError>;

/// The maximum number of operations that may be committed while a checkpoint is running. Their
/// changes stay in memory until the next checkpoint.
///
/// At the limit, commits wait for the running checkpoint to finish. A slow disk therefore slows the
/// server down.
const OPERATIONS_MAX: usize = 2_000_000;

/// The maximum number of unfinished backups: one that is running when the service stops, and the
/// final one.
const BACKUPS_MAX: usize = 2;

/// A request to the database thread.
#[derive(Debug)]
enum StoreCommand {
    Commit(CommitBatch),
    /// Copies the committed state to the given file.
    Backup(PathBuf),
    Close,
}

/// The result of a backup: the number of records written, or an error message.
pub(crate) type BackupResult = Result<usize, String>;

/// A handle to the database thread and the batches in flight.
#[derive(Debug)]
pub(crate) struct Committer {
    /// Holds at most one commit, [`BACKUPS_MAX`] backups and the request to close.
    work: Sender<StoreCommand>,
    done: Receiver<(CommitBatch, CommitOutcome)>,
    backup_results: Receiver<BackupResult>,
    /// The number of requested backups whose results have not been collected.
    pending_backups: usize,
    thread: Option<JoinHandle<Result<(), StoreError>>>,
    /// The batch that accumulates changes for the next commit.
    gathering: CommitBatch,
    /// An empty batch to be filled next.
    spare: CommitBatch,
}

/// The state owned by the database thread.
#[derive(Debug)]
struct StoreThread {
    store: WinsStore,
    running_checkpoint: Option<Receiver<(StoreCheckpoint, Result<(), StoreError>)>>,
    /// The number of operations committed since the store's latest checkpoint began.
    operations: usize,
    /// The most recently started backup. The next backup waits for it, because both use the same
    /// temporary file.
    backup_thread: Option<JoinHandle<()>>,
}

impl Committer {
    /// Starts the database thread. `waker` is woken after each commit.
    ///
    /// # Errors
    ///
    /// Returns an error if the thread cannot be spawned.
    pub(crate) fn start(
        store: WinsStore,
        disk: Arc<Disk>,
        waker: Arc<Waker>,
    ) -> io::Result<Committer> {
        let (work, commands) = channel();
        let (report, done) = sync_channel(1);
        let (backup_done, backup_results) = channel();
        let thread = Builder::new().name("store".into()).spawn(move || {
            disk.write_backlog();
            let mut writer =
                StoreThread { store, running_checkpoint: None, operations: 0, backup_thread: None };
            while let Some(command) = next_command(&commands, &disk) {
                match command {
                    StoreCommand::Close => break,
                    StoreCommand::Backup(path) => writer.backup(path, &backup_done, waker.clone()),
                    StoreCommand::Commit(mut batch) => {
                        let outcome = writer.commit(&batch);
                        batch.clear();
                        if report.send((batch, outcome)).is_err() {
                            break;
                        }
                        // If waking fails, the event loop finds the result at its next deadline.
                        let _ = waker.wake();
                    }
                }
            }
            writer.close()
        })?;
        let thread = Some(thread);
        let (gathering, spare) = Default::default();
        Ok(Committer { work, done, backup_results, pending_backups: 0, thread, gathering, spare })
    }

    /// Adds a change to the next commit.
    pub(crate) fn gather(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        let op = op.copied(out, &mut self.gathering);
        self.gathering.push(WinsOutput::Store(op));
    }

    /// Sends the accumulated changes to the database thread. Must not be called while a commit is
    /// in progress.
    pub(crate) fn begin(&mut self) {
        let batch = std::mem::replace(&mut self.gathering, std::mem::take(&mut self.spare));
        // Sending fails only if the thread has ended, which `take_commit_outcome` reports.
        let _ = self.work.send(StoreCommand::Commit(batch));
    }

    /// Requests a backup of everything passed to [`Committer::begin`] so far. Returns `false` if a
    /// backup cannot be started now.
    pub(crate) fn back_up(&mut self, path: PathBuf) -> bool {
        let begun = self.pending_backups < BACKUPS_MAX
            && self.work.send(StoreCommand::Backup(path)).is_ok();
        self.pending_backups += usize::from(begun);
        begun
    }

    /// Returns the result of the next finished backup, if any.
    pub(crate) fn take_backup_result(&mut self) -> Option<BackupResult> {
        let result = self.backup_results.try_recv().ok();
        self.pending_backups -= usize::from(result.is_some());
        result
    }

    /// Returns whether the result of a backup is outstanding.
    pub(crate) fn is_backing_up(&self) -> bool {
        self.pending_backups > 0
    }

    /// Returns the outcome of the commit in progress, or `None` if it has not finished.
    pub(crate) fn take_commit_outcome(&mut self) -> Option<CommitOutcome> {
        Some(receive(&self.done, false)?.and_then(|(batch, outcome)| {
            self.spare = batch;
            outcome
        }))
    }

    /// Asks the thread to close the database, leaving a file that is complete without its journal.
    pub(crate) fn begin_close(&mut self) {
        // Sending fails only if the thread has ended, which `take_close_outcome` reports.
        let _ = self.work.send(StoreCommand::Close);
    }

    /// Returns the outcome of closing the database, or `None` if the thread is still running.
    pub(crate) fn take_close_outcome(&mut self) -> Option<Result<(), StoreError>> {
        let thread = self.thread.take_if(|thread| thread.is_finished())?;
        Some(thread.join().unwrap_or_else(|_| Err(thread_ended_error())))
    }
}

impl StoreThread {
    fn commit(&mut self, batch: &CommitBatch) -> CommitOutcome {
        self.store.apply_all(batch);
        self.store.commit()?;
        self.operations += batch.items.len();
        self.finish_checkpoint(self.operations > OPERATIONS_MAX)?;
        if self.running_checkpoint.is_some() || !self.store.checkpoint_due() {
            return Ok(false);
        }
        let Some(checkpoint) = self.store.begin_checkpoint() else { return Ok(false) };
        let (sender, receiver) = sync_channel(1);
        let run = move || {
            let outcome = checkpoint.run();
            let _ = sender.send((checkpoint, outcome));
        };
        let started = Builder::new().name("checkpoint".into()).spawn(run);
        started.map_err(|error| StoreError::Io(error.to_string()))?;
        self.running_checkpoint = Some(receiver);
        self.operations = 0;
        Ok(true)
    }

    /// Starts a backup on a separate thread.
    fn backup(&mut self, path: PathBuf, results: &Sender<BackupResult>, waker: Arc<Waker>) {
        let sender = results.clone();
        let begun = self.store.begin_backup().map_err(|error| error.to_string());
        let earlier = self.backup_thread.take();
        let started = begun.and_then(|backup| {
            let write = move || {
                let _ = earlier.map(JoinHandle::join);
                let _ = sender.send(write_backup(backup, &path));
                let _ = waker.wake();
            };
            Builder::new().name("backup".into()).spawn(write).map_err(|error| error.to_string())
        });
        match started {
            Ok(thread) => self.backup_thread = Some(thread),
            Err(why) => drop(results.send(Err(why))),
        }
    }

    /// Completes the running checkpoint if it has finished. Blocks until then if `wait` is set.
    fn finish_checkpoint(&mut self, wait: bool) -> Result<(), StoreError> {
        let Some(receiver) = &self.running_checkpoint else { return Ok(()) };
        let Some(received) = receive(receiver, wait) else { return Ok(()) };
        let (checkpoint, outcome) = received?;
        self.running_checkpoint = None;
        outcome?;
        self.store.end_checkpoint(checkpoint);
        Ok(())
    }

    fn close(mut self) -> Result<(), StoreError> {
        self.finish_checkpoint(true)?;
        self.store.close()
    }
}

/// Waits for a command. Meanwhile, checks the paths of the files, so that an idle server notices a
/// move too. Returns `None` if no command can come any more.
fn next_command(commands: &Receiver<StoreCommand>, disk: &Disk) -> Option<StoreCommand> {
    loop {
        match commands.recv_timeout(RETRY_INTERVAL) {
            Err(RecvTimeoutError::Timeout) => _ = disk.check_paths(),
            received => return received.ok(),
        }
    }
}

fn thread_ended_error() -> StoreError {
    StoreError::Io("the database writer thread has exited".into())
}

/// Receives a message from another thread. Returns `None` if there is none yet and `wait` is not
/// set.
fn receive<T>(from: &Receiver<T>, wait: bool) -> Option<Result<T, StoreError>> {
    match if wait { from.recv().map_err(Into::into) } else { from.try_recv() } {
        Err(TryRecvError::Empty) => None,
        received => Some(received.map_err(|_| thread_ended_error())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::database::store_file::{StoreFile, backup_temp_path};
    use mio::{Poll, Token};
    use redb::StorageBackend;
    use std::net::Ipv4Addr;
    use winstorm_netbios::wins::{Owner, StoreOptions, VersionId, verify_backup};

    #[test]
    fn a_backup_waits_for_the_one_before_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let open = |name: &str| StoreFile::open(&folder.path().join(name)).expect("a file");
        let (file, journal) = (open("db"), open("db.journal"));
        // Every served database has an ID.
        let options = StoreOptions { id: Some(1), ..StoreOptions::default() };
        let store = WinsStore::open_journaled(file, journal, &options);
        let mut store = store.expect("a database");
        let mut changes = CommitBatch::default();
        for n in 1..=500 {
            let (owner, version) = (Owner(Ipv4Addr::from_bits(n)), VersionId(1));
            changes.push(WinsOutput::Store(StoreOp::OwnerMaximum { owner, version }));
        }
        store.apply_all(&changes);
        store.commit().expect("room");
        let poll = Poll::new().expect("an event queue");
        let waker = Waker::new(poll.registry(), Token(0)).expect("a waker");
        let mut committer =
            Committer::start(store, Arc::default(), Arc::new(waker)).expect("a thread");
        // The service stops while a backup is being written.
        let copy = folder.path().join("copy");
        assert!(committer.back_up(copy.clone()) && committer.back_up(copy.clone()));
        assert_eq!(
            [(); 2].map(|()| committer.backup_results.recv().ok()),
            [Some(Ok(0)), Some(Ok(0))]
        );
        assert_eq!(committer.take_backup_result(), None, "nothing more to wait for");
        assert!(!backup_temp_path(&copy).exists());
        let copied = WinsStore::open(open("copy")).expect("a whole database");
        assert_eq!(copied.load().expect("records").maxima.len(), 500);
        let verify = |records| verify_backup(open("copy"), records);
        drop(copied);
        assert!(verify(0).is_ok() && verify(1).is_err());
        open("copy").set_len(8192).expect("truncated");
        assert!(verify(0).is_err());
    }
}
