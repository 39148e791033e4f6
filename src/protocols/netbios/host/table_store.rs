//! A lightweight database for a simulated server whose file is never read as bytes: the name table,
//! and an undo log of the changes that are not yet durable.
//!
//! The store causes the same disk load and usage as `redb` would ([`FileShape`]), but a commit
//! writes only its number, into the last pages that it sends. After a crash, those pages determine
//! which commits survived; the others are undone, newest first.
//!
//! As with [`WinsStore`](crate::machines::wins::WinsStore), a commit is atomic, and it survives once the disk
//! has completed it.

use crate::machines::wins::{
    LoadedStore, NameRecord, NameTable, Owner, StoreError, StoreOp, VersionId, WinsOutput,
};
use redb::StorageBackend;
use std::collections::VecDeque;
use winstorm_base::{Outbox, SortedMap};
use winstorm_sim::disk::{DiskFile, PAGE_BYTES};
use winstorm_sim::{Cloner, Handle};

/// The number of pages to which each commit writes its commit number.
///
/// After a crash, a commit counts as complete only if all these pages contain its number, so an
/// interrupted commit rarely survives. This imitates `redb`, which accepts a commit only if all its
/// checksummed pages were written.
const MARKS: u64 = 4;
/// The number of recently rewritten names that the store remembers. A remembered name that changes
/// again before the commit is counted only once in the estimate of disk writes.
const REWRITTEN_MAX: usize = 16;
/// The largest capacity, in operations, of an undo log that is kept for reuse.
const UNDO_KEPT: usize = 4096;

/// A lightweight model of a WINS database, which stores the name table in memory instead of in a
/// real file. The contents persist while the service is stopped.
#[derive(Clone, Debug, Default)]
pub struct TableStore {
    /// The name table while the server is not running.
    closed_table: NameTable,
    maxima: SortedMap<Owner, VersionId>,
    reserve: VersionId,
    records: u64,
    /// The operations that undo the changes since the last commit, oldest first.
    undo: Outbox<StoreOp>,
    /// Number of records changed since the last commit.
    changed: u64,
    /// The names of the records most recently overwritten since the last commit. The list keeps
    /// repeated writes to one record from counting as separate changes.
    rewritten: VecDeque<[u8; 16]>,
    /// The undo operations of each commit that is not yet known to be durable.
    in_flight: Vec<Outbox<StoreOp>>,
    /// An empty undo log that is kept for reuse.
    spare: Outbox<StoreOp>,
    commits: u64,
    file: Option<DiskFile>,
}

impl Handle for TableStore {
    fn rebind(&mut self, cloner: &mut Cloner) {
        self.file.rebind(cloner);
    }
}

impl TableStore {
    /// Opens and loads the database. An empty file is an empty database.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is full or has failed.
    pub fn open(&mut self, file: DiskFile) -> Result<LoadedStore, StoreError> {
        // The number of the last commit that reached all marked pages.
        let mut survived = 0;
        if file.len()? == 0 {
            *self = TableStore::default();
            file.set_len(FileShape::BYTES_AT_CREATION)?;
            file.set_len(FileShape(0).bytes())?;
        } else {
            let numbers = (0..MARKS).map(|mark| {
                let mut number = [0; 8];
                file.read(mark * PAGE_BYTES as u64, &mut number)
                    .map(|()| u64::from_be_bytes(number))
            });
            survived = numbers.collect::<Result<Vec<_>, _>>()?.into_iter().min().unwrap_or(0);
            file.charge_page_io(FileShape(self.records).read_at_start(), 0)?;
        }
        for _ in 0..FileShape::SYNCS_AT_START {
            file.sync_data()?;
        }
        let mut table = std::mem::take(&mut self.closed_table);
        self.rewritten.clear();
        let mut open = std::mem::take(&mut self.undo);
        self.roll_back(&open, &mut table);
        open.clear();
        self.undo = open;
        while self.commits > survived
            && let Some(commit) = self.in_flight.pop()
        {
            self.roll_back(&commit, &mut table);
            self.commits -= 1;
        }
        self.records = table.len() as u64;
        self.changed = 0;
        self.file = Some(file);
        Ok(LoadedStore {
            records: table.iter().map(|record| record.into_owned()).collect(),
            maxima: self.maxima.iter().map(|(&owner, &version)| (owner, version)).collect(),
            reserve: self.reserve,
            schedule: None,
        })
    }

    fn roll_back(&mut self, undo: &Outbox<StoreOp>, table: &mut NameTable) {
        for op in undo.items.iter().rev() {
            match *op {
                StoreOp::Put { record } => {
                    table.put(NameRecord::decode(undo.bytes(record)).expect("a valid record"));
                }
                StoreOp::Delete { key } => {
                    let (name, scope) =
                        NameRecord::decode_key(undo.bytes(key)).expect("a valid key");
                    table.remove(&name, &scope);
                }
                _ => _ = self.apply_metadata(op),
            }
        }
    }

    /// Applies an operation that changes an owner's highest version or the reserved version IDs,
    /// and returns the operation that undoes it. Returns `None` for an operation on a name record.
    fn apply_metadata(&mut self, op: &StoreOp) -> Option<StoreOp> {
        let (owner, old) = match *op {
            StoreOp::Put { .. } | StoreOp::Delete { .. } | StoreOp::Schedule(_) => return None,
            StoreOp::ReserveVersions { upto } => {
                let upto = std::mem::replace(&mut self.reserve, upto);
                return Some(StoreOp::ReserveVersions { upto });
            }
            StoreOp::OwnerMaximum { owner, version } => (owner, self.maxima.insert(owner, version)),
            StoreOp::ForgetOwner { owner } => (owner, self.maxima.remove(&owner)),
        };
        let restore = |version| StoreOp::OwnerMaximum { owner, version };
        Some(old.map_or(StoreOp::ForgetOwner { owner }, restore))
    }

    /// Records a [`WinsOutput::Store`].
    #[inline]
    pub fn apply(&mut self, op: &StoreOp) {
        match op {
            StoreOp::Put { .. } => {}
            StoreOp::Delete { .. } => self.records -= 1,
            _ => {
                let undo = self.apply_metadata(op);
                self.undo.items.extend(undo);
            }
        }
    }

    /// Records a [`WinsOutput::Undo`], whose bytes are in `out`.
    pub fn note_undo(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        match *op {
            StoreOp::Delete { .. } => {
                self.records += 1;
                self.changed += 1;
            }
            StoreOp::Put { record } => {
                // Each new member rewrites its group's record, which is on the same page every
                // time.
                let name = *out.bytes(record).first_chunk().expect("a record has a name");
                if !self.rewritten.contains(&name) {
                    self.changed += 1;
                    self.rewritten.truncate(REWRITTEN_MAX - 1);
                    self.rewritten.push_front(name);
                }
            }
            _ => return,
        }
        let op = op.copied(out, &mut self.undo);
        self.undo.push(op);
    }

    /// Writes all changes since the last commit to the disk, if there are any.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is full or has failed, in which case the commit has no effect.
    pub fn commit(&mut self) -> Result<(), StoreError> {
        let Some(file) = &self.file else { return Ok(()) };
        if self.undo.items.is_empty() {
            return Ok(());
        }
        let shape = FileShape(self.records);
        if shape.bytes() > file.len()? {
            file.set_len(shape.bytes())?;
        }
        let (read, written) = shape.page_io(self.changed);
        file.charge_page_io(read, written - (MARKS - 1))?;
        let number = (self.commits + 1).to_be_bytes();
        for mark in 1..MARKS {
            file.write_mark(mark * PAGE_BYTES as u64, number, PAGE_BYTES)?;
        }
        // The header is smaller than a page.
        file.write_mark(0, number, number.len())?;
        self.commits += 1;
        self.changed = 0;
        self.rewritten.clear();
        self.in_flight.push(std::mem::replace(&mut self.undo, std::mem::take(&mut self.spare)));
        Ok(file.sync_data()?)
    }

    /// Records that the disk has completed every commit so far.
    pub fn durable(&mut self) {
        // Reuse the buffer, unless a large pull has inflated it.
        if let Some(mut spare) =
            self.in_flight.pop().filter(|undo| undo.items.capacity() <= UNDO_KEPT)
        {
            spare.clear();
            self.spare = spare;
        }
        self.in_flight.clear();
    }

    /// Returns a closed copy of the database, which matches the present contents of its file.
    /// `table` is the server's name table if the server is running.
    pub(super) fn closed_copy(&self, table: Option<&NameTable>) -> TableStore {
        let mut copy = TableStore { file: None, ..self.clone() };
        if let Some(table) = table {
            copy.closed_table.clone_from(table);
        }
        copy
    }

    /// Returns the name table of a closed database. It may have changes that the next start undoes.
    pub(super) fn closed_table(&self) -> &NameTable {
        &self.closed_table
    }

    /// Closes the database after the server has stopped. `table` is the server's final name table,
    /// which is kept until the database is opened again.
    pub fn close(&mut self, table: NameTable) {
        self.closed_table = table;
        // Unless its host has died, `redb` shrinks the file on close, and its next commit often
        // grows it again.
        if let Some(file) = self.file.take() {
            let _ = file.len().and_then(|len| file.set_len(len - PAGE_BYTES as u64));
        }
    }
}

/// An estimate of the size and disk I/O of a `redb` file that holds the given number of records.
/// The constants were measured with names inserted in random order. A test compares the estimate
/// with a real file.
#[derive(Copy, Clone)]
struct FileShape(u64);

impl FileShape {
    /// Number of records in a leaf page.
    const LEAF: u64 = 15;
    /// Number of children of a branch page.
    const BRANCH: u64 = 64;
    /// The number of bookkeeping pages that every commit writes. They hold `redb`'s list of tables
    /// and its list of free pages.
    const PAGES_ALWAYS: u64 = 4;
    /// The largest number of leaf pages with which the database's whole B-tree is assumed to fit in
    /// the cache.
    const LEAVES_CACHED: u64 = 8;
    const SYNCS_AT_START: u32 = 5;
    const BYTES_AT_CREATION: u64 = 72 << 10;

    fn leaves(self) -> u64 {
        self.0.div_ceil(FileShape::LEAF).max(1)
    }

    /// Returns the file size in bytes. The file doubles whenever it is full. A real one reaches the
    /// smallest size in steps, over its first thousand records.
    fn bytes(self) -> u64 {
        const SMALLEST: u64 = 300 << 10;
        SMALLEST * (self.0 * 200).div_ceil(SMALLEST).next_power_of_two()
    }

    /// Returns the number of database pages that the server reads when it checks the whole file at
    /// startup.
    fn read_at_start(self) -> u64 {
        10 + self.leaves() * 11 / 10
    }

    /// Estimates the disk I/O of a commit that changes `changed` records. Returns the number of
    /// pages read and the number of pages written.
    fn page_io(self, changed: u64) -> (u64, u64) {
        // A host's three names are adjacent, but a neighbouring page is usually written too.
        let k = u128::from((changed.saturating_sub(1) * 4 / 5).max(1));
        // k random writes hit n (1 - exp(-k / n)) of n pages. This integer approximation is within
        // 9 %.
        let hit = |n: u128| (n * k * (2 * n + k)).div_ceil(2 * n * n + 2 * n * k + k * k) as u64;
        let above = |&n: &u64| (n > 1).then(|| n.div_ceil(FileShape::BRANCH));
        let levels = std::iter::successors(Some(self.leaves()), above);
        let pages = if changed == 0 { 1 } else { levels.map(|n| hit(n.into())).sum() };
        let read = if self.leaves() > FileShape::LEAVES_CACHED { pages - 1 } else { 0 };
        (read, pages + FileShape::PAGES_ALWAYS)
    }
}
