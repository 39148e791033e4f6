//! The WINS database: name records, each owner's highest version and the version reservation,
//! stored in a `redb` file ([`tables`]). A served database also has a [`journal`].
//!
//! The guarantees depend on the commit mode:
//!
//! | mode | guarantee |
//! | --- | --- |
//! | strict | A response is sent once its change is durable, so a power cut loses no acknowledged change. |
//! | lazy | As in Windows, a response is sent at once. A power cut loses the changes since the last commit; each commit is atomic. |
//!
//! In both modes the database opens after a power cut, no version id is assigned twice (versions
//! are reserved in advance), and partners miss no change permanently.
//!
//! Changes are buffered in memory until [`WinsStore::commit`], and are durable when it returns (in
//! a simulation, when the simulated disk reports completion). A record that changes twice between
//! commits is written once.
//!
//! There are two ways to open a database:
//!
//! * [`WinsStore::open`] uses a single file and one `redb` transaction per commit. It is meant for
//!   simulated disks.
//! * [`WinsStore::open_journaled`] commits with one journal frame and one sync, wherever the
//!   records lie in the tree.
//!
//! With a journal, an occasional [`StoreCheckpoint`] writes the accumulated changes to the `redb`
//! file, and may run on another thread. After [`WinsStore::close`] the `redb` file is complete by
//! itself.
//!
//! A file that is damaged, foreign or in another format is left unchanged, because it is first read
//! completely through an in-memory overlay ([`overlay`]). [`Backup`] copies a database while it is
//! in use, and [`restore()`] replaces a damaged database with that copy.
//!
//! Not implemented: compaction. The space of deleted records is reused, and a backup is compact.

mod backup;
mod changes;
mod error;
mod identity;
mod journal;
mod options;
mod overlay;
mod restore;
mod tables;

pub use backup::{Backup, verify_backup};
pub use error::StoreError;
pub use identity::{StoreIdentity, find_id, identify, last_commit};
pub use overlay::Overlay;
pub use restore::{RestoreSummary, restore};

use super::io::{StoreOp, WinsOutput};
use super::record::VersionId;
use super::server::LoadedStore;
use changes::{ChangeBuffer, Changes};
use error::{damaged, from_redb};
use journal::{JournalContents, StoreJournal};
use options::{CACHE_BYTES, SERVED_CACHE_BYTES};
pub use options::{CommitSummary, StoreOptions, VERSION_JUMP};
use redb::{Builder, Database, StorageBackend};
use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use tables::Meta;
use winstorm_base::Outbox;

/// The hard limit on the journal's size, as a multiple of the size at which a checkpoint is due. A
/// commit that exceeds this limit runs the checkpoint itself.
const JOURNAL_LIMIT: u64 = 4;

/// The length in bytes of the magic number at the start of a `redb` file. If these bytes are all
/// zero, the creation of the file was interrupted.
const MAGIC_BYTES: usize = 9;

/// An upper limit for the length in bytes of the header that `redb` writes when it creates a file.
const HEADER_BYTES: usize = 4096;

/// An open WINS database.
#[derive(Debug)]
pub struct WinsStore {
    database: Arc<Database>,
    /// Uncommitted changes, in arrival order.
    incoming: ChangeBuffer,
    /// The changes left over from a failed commit, with duplicates removed. These changes are still
    /// uncommitted.
    gathered: Changes,
    /// The number of changes buffered since the store was opened, which is the latest ticket.
    applied: u64,
    meta: Meta,
    journaled: Option<JournalState>,
}

/// The additional state of a store that has a journal.
#[derive(Debug)]
struct JournalState {
    journal: StoreJournal,
    checkpoint_at: u64,
    /// Committed changes that are neither in the database file nor part of a running checkpoint.
    newer: Changes,
    /// The changes that the running checkpoint is writing to the database file.
    checkpointing: Option<Arc<Changes>>,
    /// Whether a write has failed, leaving the contents of the files unknown.
    failed: bool,
    /// Whether opening the store created its database.
    is_new: bool,
}

/// A batch of journaled changes to be written to the database file.
///
/// A checkpoint may run on another thread while the store continues to commit.
#[derive(Debug)]
pub struct StoreCheckpoint {
    database: Arc<Database>,
    changes: Arc<Changes>,
    meta: Meta,
}

impl StoreCheckpoint {
    /// Writes the changes durably. Afterwards, pass the checkpoint to
    /// [`WinsStore::end_checkpoint`].
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is full or fails. No data is lost, because the journal still
    /// holds the changes.
    pub fn run(&self) -> Result<(), StoreError> {
        let StoreCheckpoint { database, changes, meta } = self;
        tables::write(database, changes, Some(meta), meta.sequence).map_err(from_redb)
    }
}

impl WinsStore {
    /// Opens a database without a journal. Creates an empty one if the file is empty or its
    /// creation was interrupted.
    ///
    /// # Errors
    ///
    /// See [`StoreError`]. The file is left unchanged, except for repairs made by `redb`.
    pub fn open(backend: impl StorageBackend) -> Result<WinsStore, StoreError> {
        start_over_if_unfinished(&backend)?;
        let (database, meta) = open_tables(backend, CACHE_BYTES)?;
        if meta.journal {
            return Err(damaged("some of its commits may exist only in a journal"));
        }
        Ok(WinsStore::new(database, meta.in_use(false), None))
    }

    fn new(database: Database, meta: Meta, journaled: Option<JournalState>) -> WinsStore {
        let database = Arc::new(database);
        let incoming = ChangeBuffer::default();
        let gathered = Changes::default();
        WinsStore { database, incoming, gathered, applied: 0, meta, journaled }
    }

    /// Opens a database together with its write-ahead journal, as a real server does, or creates an
    /// empty database. Changes that are only in the journal are replayed into the database.
    ///
    /// # Errors
    ///
    /// See [`StoreError`]. For errors other than `Full` and `Io`, both files are unchanged, because
    /// they are read completely before the first write.
    pub fn open_journaled(
        file: impl StorageBackend + Clone,
        journal: impl StorageBackend,
        options: &StoreOptions,
    ) -> Result<WinsStore, StoreError> {
        let found = JournalContents::read(&journal)?;
        if found.is_foreign() {
            return Err(StoreError::ForeignJournal);
        }
        let is_new = is_new(&file, &found)?;
        if !is_new {
            check_whole(file.clone(), &found, options)?;
        } else if options.must_exist {
            return Err(damaged("the file is missing or empty"));
        } else if file.len()? > 0 {
            file.set_len(0).and_then(|()| file.sync_data())?;
        }
        let (database, mut meta) = open_tables(file, options.cache_bytes)?;
        let (newer, last) = found.after(meta.sequence)?;
        let before = meta;
        meta.sequence = last;
        meta.reserved = newer.reserved.unwrap_or_default().max(meta.reserved);
        meta.address = options.address.or(meta.address);
        meta.id = meta.id.or(options.id);
        meta = meta.in_use(options.restored);
        // Starting the journal may overwrite every frame but the last. The database must therefore
        // contain those frames and record their sequence number, even if they held no changes.
        if last != before.sequence {
            tables::write(&database, &newer, Some(&meta), last).map_err(from_redb)?;
        }
        let step = options.journal_step.max(1);
        let journal = StoreJournal::begin(Box::new(journal), &found, &meta, step)?;
        meta.journal = true;
        if meta != before {
            tables::write(&database, &Changes::default(), Some(&meta), last).map_err(from_redb)?;
        }
        let journaled = JournalState {
            journal,
            checkpoint_at: options.journal_bytes,
            newer: Changes::default(),
            checkpointing: None,
            failed: false,
            // Unlike `is_new`, this covers a creation that was interrupted at a later step.
            is_new: before == Meta::default(),
        };
        Ok(WinsStore::new(database, meta, Some(journaled)))
    }

    /// Buffers the change `op` for the next commit. The bytes that `op` refers to are in `out`.
    ///
    /// Returns the change's ticket, which is a sequence number that starts at 1 each time the
    /// database is opened.
    pub fn apply(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) -> u64 {
        self.applied += 1;
        self.incoming.push(op, out);
        self.applied
    }

    /// Buffers every store operation among a server's outputs.
    pub fn apply_all(&mut self, out: &Outbox<WinsOutput>) {
        for item in &out.items {
            if let WinsOutput::Store(op) = item {
                self.apply(op, out);
            }
        }
    }

    /// Returns the number of changes buffered since the last commit, including repeated ones.
    pub fn pending(&self) -> usize {
        self.gathered.len() + self.incoming.len()
    }

    /// Makes all buffered changes durable, atomically. Does nothing if there are none.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is full or fails. The changes stay buffered, so the caller may
    /// choose to commit them to a reopened database. This store refuses further writes.
    pub fn commit(&mut self) -> Result<CommitSummary, StoreError> {
        if self.pending() == 0 {
            return Ok(CommitSummary { ticket: self.applied, ..CommitSummary::default() });
        }
        self.incoming.drain_into(&mut self.gathered);
        self.meta.reserved = self.gathered.reserved.unwrap_or_default().max(self.meta.reserved);
        let committed = CommitSummary {
            ticket: self.applied,
            records: self.gathered.records.len(),
            owners: self.gathered.owners.len(),
        };
        let Some(journaled) = &mut self.journaled else {
            let sequence = self.meta.sequence + 1;
            self.meta.sequence = sequence;
            let meta = self.gathered.reserved.map(|_| &self.meta);
            tables::write(&self.database, &self.gathered, meta, sequence).map_err(from_redb)?;
            self.gathered = Changes::default();
            return Ok(committed);
        };
        journaled.append(&mut self.gathered, self.meta.reserved)?;
        if journaled.journal.used() > JOURNAL_LIMIT * journaled.checkpoint_at {
            self.checkpoint_now()?;
        }
        Ok(committed)
    }

    /// Returns `true` if the journal is long enough that [`WinsStore::begin_checkpoint`] should be
    /// called.
    ///
    /// If the call is put off for too long, a commit runs the checkpoint itself and blocks until it
    /// is done.
    pub fn checkpoint_due(&self) -> bool {
        self.journaled.as_ref().is_some_and(|journaled| {
            journaled.checkpointing.is_none() && journaled.journal.used() >= journaled.checkpoint_at
        })
    }

    /// Prepares to move the committed changes from the journal to the database file.
    ///
    /// Returns `None` if there is nothing to move, a checkpoint is already running, or a write has
    /// failed.
    pub fn begin_checkpoint(&mut self) -> Option<StoreCheckpoint> {
        let journaled = self.journaled.as_mut()?;
        if journaled.checkpointing.is_some() || journaled.newer.is_empty() || journaled.failed {
            return None;
        }
        let changes = Arc::new(std::mem::take(&mut journaled.newer));
        journaled.checkpointing = Some(changes.clone());
        let meta = Meta { sequence: journaled.journal.cut(), ..self.meta };
        Some(StoreCheckpoint { database: self.database.clone(), changes, meta })
    }

    /// Frees the journal space of a checkpoint that has run successfully.
    pub fn end_checkpoint(&mut self, checkpoint: StoreCheckpoint) {
        self.meta.sequence = checkpoint.meta.sequence;
        if let Some(journaled) = &mut self.journaled {
            journaled.journal.free(checkpoint.meta.sequence);
            journaled.checkpointing = None;
        }
    }

    fn checkpoint_now(&mut self) -> Result<(), StoreError> {
        if let Some(checkpoint) = self.begin_checkpoint() {
            checkpoint.run()?;
            self.end_checkpoint(checkpoint);
        }
        Ok(())
    }

    /// Commits the buffered changes and closes the store gracefully. Afterwards the database file
    /// is complete and the journal has no commits.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is full or fails. The files are then in the same state as after
    /// a power cut.
    pub fn close(mut self) -> Result<(), StoreError> {
        self.commit()?;
        let Some(mut journaled) = self.journaled.take() else { return Ok(()) };
        let mut changes = Arc::unwrap_or_clone(journaled.checkpointing.unwrap_or_default());
        changes.append(&mut journaled.newer);
        let meta = Meta { sequence: journaled.journal.last(), journal: false, ..self.meta };
        tables::write(&self.database, &changes, Some(&meta), meta.sequence).map_err(from_redb)?;
        journaled.journal.close()
    }

    /// Reads all committed data. Buffered changes are not included.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails or a record cannot be decoded.
    pub fn load(&self) -> Result<LoadedStore, StoreError> {
        let loaded = tables::load(&self.database, &self.newer())?;
        Ok(LoadedStore { reserve: self.meta.reserved, ..loaded })
    }

    /// Starts a backup of the committed data. The store remains usable.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk fails.
    pub fn begin_backup(&self) -> Result<Backup, StoreError> {
        let newer = self.newer().into_iter().cloned().collect();
        // With an ID, a backup can be compared with its database, so it names its last commit.
        let sequence = match (&self.journaled, self.meta.id) {
            (Some(journaled), Some(_)) => journaled.journal.last(),
            _ => self.meta.sequence,
        };
        Backup::begin(&self.database, newer, Meta { sequence, ..self.meta })
    }

    /// Returns the address of the server that owns this database, or `None` if no server has
    /// claimed it.
    pub fn address(&self) -> Option<Ipv4Addr> {
        self.meta.address
    }

    /// Returns `true` if [`WinsStore::open_journaled`] found no database, and created this one.
    pub fn is_new(&self) -> bool {
        self.journaled.as_ref().is_some_and(|journaled| journaled.is_new)
    }

    /// Returns the committed changes that are not yet in the database file, oldest first.
    fn newer(&self) -> Vec<&Changes> {
        let Some(journaled) = &self.journaled else { return Vec::new() };
        journaled.checkpointing.as_deref().into_iter().chain([&journaled.newer]).collect()
    }
}

impl JournalState {
    /// Writes `changes` to the journal and also keeps them in memory, in `self.newer`. On success,
    /// `changes` is left empty.
    fn append(&mut self, changes: &mut Changes, reserved: VersionId) -> Result<(), StoreError> {
        if self.failed {
            return Err(StoreError::Io("an earlier write failed".into()));
        }
        // Set first, so that the flag stays set if the write returns early with an error.
        self.failed = true;
        self.journal.append(changes, reserved)?;
        self.failed = false;
        self.newer.append(changes);
        Ok(())
    }
}

fn open_database(backend: impl StorageBackend, cache_bytes: usize) -> Result<Database, StoreError> {
    let mut builder = Builder::new();
    builder.set_cache_size(cache_bytes).set_check_integrity_on_open(true);
    builder.create_with_backend(backend).map_err(from_redb)
}

/// Opens or creates the `redb` file, and returns it with its metadata.
fn open_tables(
    backend: impl StorageBackend,
    cache_bytes: usize,
) -> Result<(Database, Meta), StoreError> {
    let database = open_database(backend, cache_bytes)?;
    if let Some(meta) = tables::read_meta(&database)? {
        return Ok((database, meta));
    }
    let meta = Meta::default();
    tables::create(&database, &meta).map_err(from_redb)?;
    Ok((database, meta))
}

/// Opens an existing database for reading, and returns it with its metadata. The file is checked
/// completely, and is not modified.
fn inspect(file: impl StorageBackend) -> Result<(Database, Meta), StoreError> {
    if has_zero_magic(&file)? {
        return Err(StoreError::Foreign);
    }
    let database = open_database(Overlay::new(file)?, SERVED_CACHE_BYTES)?;
    let meta = tables::read_meta(&database)?.ok_or_else(|| damaged("its tables are missing"))?;
    Ok((database, meta))
}

/// Validates the database and its journal by reading both completely, without modifying them.
fn check_whole(
    file: impl StorageBackend + Clone,
    found: &JournalContents,
    options: &StoreOptions,
) -> Result<(), StoreError> {
    let database = match open_database(Overlay::new(file.clone())?, options.cache_bytes) {
        Err(StoreError::Foreign) if found.last().is_some() || find_id(&file)?.is_some() => {
            return Err(damaged("its header is damaged"));
        }
        database => database?,
    };
    let Some(meta) = tables::read_meta(&database)? else {
        // Creation was interrupted after the file was initialized but before its tables were.
        let existed = options.must_exist || found.last().is_some();
        return if existed { Err(damaged("its tables are missing")) } else { Ok(()) };
    };
    meta.check_owner(options)?;
    if meta.journal && found.is_truncated(options.journal_step.max(1)) {
        return Err(damaged("its journal is truncated"));
    }
    if meta.journal && found.last().is_none_or(|last| last < meta.sequence) {
        return Err(damaged("its journal is missing or older than the database"));
    }
    let (newer, _) = found.after(meta.sequence)?;
    tables::load(&database, &[&newer]).map(drop)
}

/// Returns `true` if the database has yet to be created: the file is empty, or its creation was
/// interrupted before it held any data.
fn is_new(file: &impl StorageBackend, found: &JournalContents) -> Result<bool, StoreError> {
    let len = file.len()?;
    if len > 0 && !has_zero_magic(file)? {
        return Ok(false);
    }
    if found.last().is_some() || has_data_after_header(file)? {
        let why = if len == 0 { "the file is missing or empty" } else { "its header is missing" };
        return Err(damaged(why));
    }
    Ok(true)
}

/// Returns `true` if anything but zeros follows the header. An interrupted creation leaves only zeros.
fn has_data_after_header(file: &impl StorageBackend) -> io::Result<bool> {
    let file_len = file.len()?;
    let mut buffer = [0; HEADER_BYTES];
    for at in (HEADER_BYTES as u64..file_len).step_by(HEADER_BYTES) {
        let piece = &mut buffer[..(file_len - at).min(HEADER_BYTES as u64) as usize];
        file.read(at, piece)?;
        if piece.iter().any(|&byte| byte != 0) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn has_zero_magic(backend: &impl StorageBackend) -> io::Result<bool> {
    let mut magic = [0; MAGIC_BYTES];
    let readable = backend.len()?.min(MAGIC_BYTES as u64) as usize;
    backend.read(0, &mut magic[..readable])?;
    Ok(magic == [0; MAGIC_BYTES])
}

/// Empties the file if `redb` was interrupted while creating it, so that creation can start again.
/// `redb` writes its magic number last, so such a file begins with zeros.
fn start_over_if_unfinished(backend: &impl StorageBackend) -> io::Result<()> {
    if backend.len()? > 0 && has_zero_magic(backend)? {
        backend.set_len(0)?;
        backend.sync_data()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
