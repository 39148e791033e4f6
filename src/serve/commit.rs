//! The database's own thread: it writes one group of changes at a time while the next one gathers.
//!
//! A group is the server's own list of store operations, filled and emptied without allocating: two lists
//! go back and forth. A commit that fails is reported, and no further one is tried. When the journal has
//! grown long, its changes move into the database on a third thread, while commits go on; which commit
//! that began after is reported, because it decides which bytes the database's file ends up with.

use super::restore::sync_names;
use super::store_file::{StoreFile, backup_part};
use mio::Waker;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, SyncSender, TryRecvError, channel, sync_channel};
use std::thread::{Builder, JoinHandle};
use winstorm_base::Outbox;
use winstorm_netbios::wins::{Backup, StoreCheckpoint, StoreError, StoreOp, WinsOutput, WinsStore};

/// Store operations of one commit, with their bytes.
pub(super) type CommitBatch = Outbox<WinsOutput>;

/// What one commit came to; whether it was followed by the beginning of a checkpoint.
pub(super) type CommitOutcome = Result<bool, StoreError>;

/// Operations that may be committed while a checkpoint runs: their changes stay in memory until the next
/// one. A disk that cannot keep up slows the server down here.
const OPERATIONS_MAX: usize = 2_000_000;

/// What the thread is asked for.
#[derive(Debug)]
enum Order {
    Commit(CommitBatch),
    /// Copy what is committed into this file.
    Backup(PathBuf),
}

/// What one backup came to: how many records are in it.
pub(super) type BackedUp = Result<usize, String>;

/// The thread, and the groups on their way.
#[derive(Debug)]
pub(super) struct Committer {
    work: SyncSender<Order>,
    done: Receiver<(CommitBatch, CommitOutcome)>,
    backed_up: Receiver<BackedUp>,
    /// Backups that were asked for and have not been told of.
    backups: usize,
    thread: JoinHandle<Result<(), StoreError>>,
    /// Gathers the next commit.
    gathering: CommitBatch,
    /// Empty, to be filled next.
    spare: Option<CommitBatch>,
}

/// The thread's half.
#[derive(Debug)]
struct StoreThread {
    store: WinsStore,
    moving: Option<Receiver<(StoreCheckpoint, Result<(), StoreError>)>>,
    /// Operations committed since the checkpoint began.
    operations: usize,
    /// The backup begun last: the next one waits for it, since both are written beside the same place.
    copying: Option<JoinHandle<()>>,
}

impl Committer {
    /// Starts the thread. `waker` is called after each commit.
    ///
    /// # Errors
    /// The machine starts no more threads.
    pub(super) fn start(store: WinsStore, waker: Arc<Waker>) -> io::Result<Committer> {
        let (work, orders) = sync_channel(2);
        let (report, done) = sync_channel(1);
        // Two at most: one that runs when the service stops, and the last.
        let (told, backed_up) = channel();
        let thread = Builder::new().name("store".into()).spawn(move || {
            let mut writer = StoreThread { store, moving: None, operations: 0, copying: None };
            while let Ok(order) = orders.recv() {
                match order {
                    Order::Backup(path) => writer.backup(path, told.clone(), waker.clone()),
                    Order::Commit(mut group) => {
                        let outcome = writer.commit(&group);
                        group.clear();
                        if report.send((group, outcome)).is_err() {
                            break;
                        }
                        // A loop that cannot be woken finds the report at its next deadline.
                        let _ = waker.wake();
                    }
                }
            }
            writer.close()
        })?;
        let (gathering, spare) = (CommitBatch::default(), Some(CommitBatch::default()));
        Ok(Committer { work, done, backed_up, backups: 0, thread, gathering, spare })
    }

    /// Adds a change to the next commit.
    pub(super) fn gather(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        let op = op.copied(out, &mut self.gathering);
        self.gathering.push(WinsOutput::Store(op));
    }

    /// Hands the gathered changes over. Only when no commit is under way.
    pub(super) fn begin(&mut self) {
        let next = self.spare.take().unwrap_or_default();
        let group = std::mem::replace(&mut self.gathering, next);
        // Never full: the caller waits for the report before it hands over again.
        let _ = self.work.try_send(Order::Commit(group));
    }

    /// Asks for a copy of everything committed so far. False when one cannot be begun now.
    pub(super) fn back_up(&mut self, path: PathBuf) -> bool {
        let begun = self.work.try_send(Order::Backup(path)).is_ok();
        self.backups += usize::from(begun);
        begun
    }

    /// What the next backup came to, if it has ended; waits for it if asked to, and if there is one.
    pub(super) fn backed_up(&mut self, wait: bool) -> Option<BackedUp> {
        let made = receive(&self.backed_up, wait && self.backups > 0).and_then(Result::ok);
        self.backups -= usize::from(made.is_some());
        made
    }

    /// The outcome of the commit under way, if it is there; waits for it if asked to.
    pub(super) fn finished(&mut self, wait: bool) -> Option<CommitOutcome> {
        Some(receive(&self.done, wait)?.and_then(|(group, outcome)| {
            self.spare = Some(group);
            outcome
        }))
    }

    /// Ends the thread and closes the database: its file is then complete by itself.
    ///
    /// # Errors
    /// The disk is full or failed; nothing that was durable is lost.
    pub(super) fn close(self) -> Result<(), StoreError> {
        drop(self.work);
        self.thread.join().unwrap_or_else(|_| Err(gone()))
    }
}

impl StoreThread {
    fn commit(&mut self, group: &CommitBatch) -> CommitOutcome {
        self.store.apply_all(group);
        self.store.commit()?;
        self.operations += group.items.len();
        self.settle(self.operations > OPERATIONS_MAX)?;
        if self.moving.is_some() || !self.store.checkpoint_due() {
            return Ok(false);
        }
        let Some(checkpoint) = self.store.begin_checkpoint() else { return Ok(false) };
        let (tell, moving) = sync_channel(1);
        let run = move || {
            let outcome = checkpoint.run();
            let _ = tell.send((checkpoint, outcome));
        };
        let started = Builder::new().name("checkpoint".into()).spawn(run);
        started.map_err(|error| StoreError::Io(error.to_string()))?;
        self.moving = Some(moving);
        self.operations = 0;
        Ok(true)
    }

    /// Begins a copy, which a thread of its own writes.
    fn backup(&mut self, path: PathBuf, told: Sender<BackedUp>, waker: Arc<Waker>) {
        let tell = told.clone();
        let begun = self.store.begin_backup().map_err(|error| error.to_string());
        let earlier = self.copying.take();
        let started = begun.and_then(|backup| {
            let write = move || {
                let _ = earlier.map(JoinHandle::join);
                let _ = tell.send(write_backup(backup, &path));
                let _ = waker.wake();
            };
            Builder::new().name("backup".into()).spawn(write).map_err(|error| error.to_string())
        });
        match started {
            Ok(copying) => self.copying = Some(copying),
            Err(why) => drop(told.send(Err(why))),
        }
    }

    /// Takes note of a checkpoint that is done, waiting for it if need be.
    fn settle(&mut self, wait: bool) -> Result<(), StoreError> {
        let Some(moving) = &self.moving else { return Ok(()) };
        let Some(received) = receive(moving, wait) else { return Ok(()) };
        let (checkpoint, outcome) = received?;
        self.moving = None;
        outcome?;
        self.store.end_checkpoint(checkpoint);
        Ok(())
    }

    fn close(mut self) -> Result<(), StoreError> {
        self.settle(true)?;
        self.store.close()
    }
}

/// Makes sure that a backup can be written in this place: the first one may be due in a day, and nobody would
/// miss it until it is needed.
pub(super) fn try_backup_place(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Err(io::ErrorKind::IsADirectory.into());
    }
    let beside = backup_part(path);
    StoreFile::replace(&beside)?;
    std::fs::remove_file(beside)
}

/// Writes a copy beside its place and moves it there when it is complete.
fn write_backup(backup: Backup, path: &Path) -> BackedUp {
    let beside = backup_part(path);
    let written = StoreFile::replace(&beside)
        .map_err(|error| error.to_string())
        .and_then(|file| backup.write(file).map_err(|error| error.to_string()))?;
    std::fs::rename(&beside, path)
        .and_then(|()| sync_names(path))
        .map_err(|error| error.to_string())?;
    Ok(written)
}

fn gone() -> StoreError {
    StoreError::Io("the thread that writes it has ended".into())
}

/// What another thread tells; `None` if it has not yet, and is not waited for.
fn receive<T>(from: &Receiver<T>, wait: bool) -> Option<Result<T, StoreError>> {
    match if wait { from.recv().map_err(Into::into) } else { from.try_recv() } {
        Err(TryRecvError::Empty) => None,
        told => Some(told.map_err(|_| gone())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mio::{Poll, Token};
    use std::net::Ipv4Addr;
    use winstorm_netbios::wins::{Owner, StoreOptions, VersionId};

    #[test]
    fn a_backup_waits_for_the_one_before_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let open = |name: &str| StoreFile::open(&folder.path().join(name)).expect("a file");
        let (file, journal) = (open("db"), open("db.journal"));
        let store = WinsStore::open_journaled(file, journal, &StoreOptions::default());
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
        let mut committer = Committer::start(store, Arc::new(waker)).expect("a thread");
        // The service stops while a copy is being made.
        let copy = folder.path().join("copy");
        assert!(committer.back_up(copy.clone()) && committer.back_up(copy.clone()));
        assert_eq!(
            [committer.backed_up(true), committer.backed_up(true)],
            [Some(Ok(0)), Some(Ok(0))]
        );
        assert_eq!(committer.backed_up(true), None, "nothing more to wait for");
        assert!(!backup_part(&copy).exists());
        let copied = WinsStore::open(open("copy")).expect("a whole database");
        assert_eq!(copied.load().expect("records").maxima.len(), 500);
        committer.close().expect("room");
    }
}
