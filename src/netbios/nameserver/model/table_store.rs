//! The database of a simulated server whose bytes nobody reads: its name table, and how to take back what is
//! not durable yet.
//!
//! The disk is as busy, and as full, as `redb` would make it ([`FileShape`]). But all that a commit writes is
//! its number, into the last pages it sends. What a crash leaves of those says at the next start which
//! commits count; the others are undone, the newest first.
//!
//! Promised, as of [`WinsStore`](crate::wins::WinsStore): a commit counts whole or not at all, and one that
//! the disk has finished counts.

use crate::wins::{
    LoadedStore, NameRecord, NameTable, Owner, StoreError, StoreOp, VersionId, WinsOutput,
};
use redb::StorageBackend;
use std::collections::{BTreeMap, VecDeque};
use winstorm_base::Outbox;
use winstorm_sim::disk::{DiskFile, PAGE_BYTES};

/// Places in the file that bear the number of the last commit. All must have it, as `redb` needs every page
/// that its checksums cover: so a commit that a crash interrupts seldom counts by luck.
const MARKS: u64 = 4;
/// Names remembered, to tell a record that changes again and again from many that change once.
const REWRITTEN_MAX: usize = 16;

/// What outlives the service.
#[derive(Debug, Default)]
pub struct TableStore {
    /// The table of a server that does not run.
    resting: NameTable,
    maxima: BTreeMap<Owner, VersionId>,
    reserve: VersionId,
    records: u64,
    /// What takes back the changes since the last commit, the oldest first, and how many of them are records.
    undo: Outbox<StoreOp>,
    changed: u64,
    /// The last names among them whose records were there before.
    rewritten: VecDeque<[u8; 16]>,
    /// The same for the last commits, as far as they are not known to be durable.
    in_flight: Vec<Outbox<StoreOp>>,
    commits: u64,
    file: Option<DiskFile>,
}

impl TableStore {
    /// Opens the database and reads it; an empty file is an empty database.
    ///
    /// # Errors
    /// The disk is full or failed.
    pub fn open(&mut self, file: DiskFile) -> Result<LoadedStore, StoreError> {
        let mut counted = 0;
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
            counted = numbers.collect::<Result<Vec<_>, _>>()?.into_iter().min().unwrap_or(0);
            file.move_pages(FileShape(self.records).read_at_start(), 0)?;
        }
        (0..FileShape::SYNCS_AT_START).try_for_each(|_| file.sync_data())?;
        let mut table = std::mem::take(&mut self.resting);
        self.rewritten.clear();
        let open = std::mem::take(&mut self.undo);
        self.take_back(&open, &mut table);
        while self.commits > counted
            && let Some(commit) = self.in_flight.pop()
        {
            self.take_back(&commit, &mut table);
            self.commits -= 1;
        }
        (self.records, self.changed, self.file) = (table.len() as u64, 0, Some(file));
        Ok(LoadedStore {
            records: table.iter().map(|record| record.into_owned()).collect(),
            maxima: self.maxima.iter().map(|(&owner, &version)| (owner, version)).collect(),
            reserve: self.reserve,
        })
    }

    fn take_back(&mut self, undo: &Outbox<StoreOp>, table: &mut NameTable) {
        for op in undo.items.iter().rev() {
            match *op {
                StoreOp::Put { record } => {
                    table.put(NameRecord::decode(undo.bytes(record)).expect("it was one"));
                }
                StoreOp::Delete { key } => {
                    let (name, scope) =
                        NameRecord::decode_key(undo.bytes(key)).expect("it was one");
                    table.remove(&name, &scope);
                }
                _ => _ = self.set_number(op),
            }
        }
    }

    /// Does what an operation does beside the table, and returns the one that takes that back.
    fn set_number(&mut self, op: &StoreOp) -> Option<StoreOp> {
        let (owner, old) = match *op {
            StoreOp::Put { .. } | StoreOp::Delete { .. } => return None,
            StoreOp::ReserveVersions { upto } => {
                let upto = std::mem::replace(&mut self.reserve, upto);
                return Some(StoreOp::ReserveVersions { upto });
            }
            StoreOp::OwnerMaximum { owner, version } => (owner, self.maxima.insert(owner, version)),
            StoreOp::ForgetOwner { owner } => (owner, self.maxima.remove(&owner)),
        };
        Some(old.map_or(StoreOp::ForgetOwner { owner }, |version| StoreOp::OwnerMaximum {
            owner,
            version,
        }))
    }

    /// Takes a [`WinsOutput::Store`].
    pub fn apply(&mut self, op: &StoreOp) {
        self.records -= u64::from(matches!(op, StoreOp::Delete { .. }));
        let undo = self.set_number(op);
        self.undo.items.extend(undo);
    }

    /// Takes a [`WinsOutput::Undo`]; its bytes are in `out`.
    pub fn note_undo(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        match *op {
            StoreOp::Delete { .. } => {
                self.records += 1;
                self.changed += 1;
            }
            StoreOp::Put { record } => {
                // Every member that comes writes the record of its group anew, on the same page each time.
                let name = out.bytes(record).first_chunk().copied().unwrap_or_default();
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

    /// Sends everything since the last commit to the disk, if there is anything.
    ///
    /// # Errors
    /// The disk is full or failed; the commit does not count.
    pub fn commit(&mut self) -> Result<(), StoreError> {
        let Some(file) = self.file.as_ref().filter(|_| !self.undo.items.is_empty()) else {
            return Ok(());
        };
        let shape = FileShape(self.records);
        if shape.bytes() > file.len()? {
            file.set_len(shape.bytes())?;
        }
        let (read, written) = shape.moved_by(self.changed);
        file.move_pages(read, written - (MARKS - 1))?;
        let mut page = [0; PAGE_BYTES];
        page[..8].copy_from_slice(&(self.commits + 1).to_be_bytes());
        (1..MARKS).try_for_each(|mark| file.write(mark * PAGE_BYTES as u64, &page))?;
        // The header is no whole page.
        file.write(0, &page[..8])?;
        (self.commits, self.changed) = (self.commits + 1, 0);
        self.rewritten.clear();
        self.in_flight.push(std::mem::take(&mut self.undo));
        Ok(file.sync_data()?)
    }

    /// The disk has finished every commit so far.
    pub fn durable(&mut self) {
        self.in_flight.clear();
    }

    /// The server is gone, and has left this table.
    pub fn close(&mut self, table: NameTable) {
        self.resting = table;
        // Unless its machine is dead, `redb` gives room back, which its next commit often needs again.
        if let Some(file) = self.file.take() {
            let _ = file.len().and_then(|len| file.set_len(len - PAGE_BYTES as u64));
        }
    }
}

/// The `redb` file of so many records, as measured with names in no order; `tests/suite/stores.rs` holds it
/// against the real one.
#[derive(Copy, Clone)]
struct FileShape(u64);

impl FileShape {
    /// Records in a leaf, and children of any other page.
    const LEAF: u64 = 15;
    const BRANCH: u64 = 64;
    /// Pages of every commit: the tables of tables, and of pages that are free.
    const PAGES_ALWAYS: u64 = 4;
    /// A tree of so many leaves stays in the cache.
    const LEAVES_CACHED: u64 = 8;
    const SYNCS_AT_START: u32 = 5;
    const BYTES_AT_CREATION: u64 = 1032 << 10;

    fn leaves(self) -> u64 {
        self.0.div_ceil(FileShape::LEAF).max(1)
    }

    /// The file doubles when it is full.
    fn bytes(self) -> u64 {
        const SMALLEST: u64 = 300 << 10;
        SMALLEST * (self.0 * 200).div_ceil(SMALLEST).next_power_of_two()
    }

    /// Every page is checked.
    fn read_at_start(self) -> u64 {
        10 + self.leaves() * 11 / 10
    }

    /// Pages read and written when so many records change.
    fn moved_by(self, changed: u64) -> (u64, u64) {
        // The three names of a machine stand together, but mostly a page beside them is written too.
        let k = u128::from((changed.saturating_sub(1) * 4 / 5).max(1));
        // Of n pages, k blind shots hit n (1 - exp(-k / n)); this is that without floats, within 9 %.
        let hit = |n: u128| (n * k * (2 * n + k)).div_ceil(2 * n * n + 2 * n * k + k * k) as u64;
        let above = |&n: &u64| (n > 1).then(|| n.div_ceil(FileShape::BRANCH));
        let levels = std::iter::successors(Some(self.leaves()), above);
        let pages = if changed == 0 { 1 } else { levels.map(|n| hit(n.into())).sum() };
        let read = if self.leaves() > FileShape::LEAVES_CACHED { pages - 1 } else { 0 };
        (read, pages + FileShape::PAGES_ALWAYS)
    }
}
