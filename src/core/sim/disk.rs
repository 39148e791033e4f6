//! A host's simulated disk: cached contents, durable contents and timing.
//!
//! Programs can read their writes back immediately, as from the operating system's cache. A write
//! is *durable* only once a later sync of its file has completed. Until then the journal holds the
//! write together with the bytes it overwrote, so that a fault can undo it. The journal only ever
//! holds a few dozen operations, and files are sparse in memory.
//!
//! Calls are synchronous but take simulated time. Operations accumulate until [`Disk::submit`] puts
//! them in the device queue and returns when the last one will complete. The caller that requested
//! the commit is blocked until then, so operations issued after a sync do not exist while that sync
//! is incomplete.
//!
//! | fault | effect on operations that are not yet durable |
//! | --- | --- |
//! | [`DiskLoss::Crash`] (the operating system stops) | each write is kept or dropped as a whole |
//! | [`DiskLoss::PowerCut`] | each write is kept, dropped, or torn at a sector boundary, in any order |
//! | [`DiskLoss::Wipe`] | every file is lost, durable or not |
//!
//! An incomplete sync is a barrier: nothing issued after it is kept unless everything before it is.
//! A fault invalidates all open handles, so that calls on them fail.
//!
//! Not modelled: seeks, head scheduling, bad sectors, and corruption of durable data.

use crate::cloning::{Cloner, Handle};
use crate::slowdown::{Slowdown, Slowdowns};
use redb::BackendError;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::{fmt, io};
use winstorm_base::{RngStream, SimDuration, SimTime, SortedMap};

mod image;
mod lease;
mod snapshot;
mod watch;

use image::FileImage;
pub use image::LazyContent;
pub use lease::{DiskLease, Drive};
pub(crate) use snapshot::DiskSnapshot;
pub(crate) use watch::{DiskPlace, WriteLog};
pub use watch::{DiskWrite, PendingWrites};

/// The size in bytes of a sector, the smallest unit that a disk writes atomically. A power cut can
/// interrupt a write only at a sector boundary.
pub(crate) const SECTOR_BYTES: usize = 512;
/// The size of the pages in which files are stored. A page that was never written takes no memory.
pub const PAGE_BYTES: usize = 4096;

/// Latencies and capacity of a disk.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct DiskParams {
    /// Fixed time per write, regardless of size (half a rotation and a short seek).
    pub write: SimDuration,
    /// Fixed time per read, regardless of size.
    pub read: SimDuration,
    /// Transfer time per 4096 bytes.
    pub per_page: SimDuration,
    /// The time that a sync takes, in addition to the time of the writes that it waits for.
    pub sync: SimDuration,
    /// Maximum total size of all files, in bytes. Growing beyond it fails with "disk full".
    pub capacity: u64,
}

/// A fault that makes a disk lose data.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DiskLoss {
    /// The operating system stops; the disk finishes the sectors it has begun.
    Crash,
    /// Power fails; writes may be torn.
    PowerCut,
    /// The disk is replaced by an empty one.
    Wipe,
}

/// Counts of what a disk fault did to the writes that were not yet durable.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct DiskLossReport {
    /// Writes that survived whole.
    pub kept: u32,
    /// Writes that vanished.
    pub dropped: u32,
    /// Writes of which only a part survived.
    pub torn: u32,
}

/// Operation counts of a disk since its creation.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct DiskCounters {
    /// The number of writes, including operations that only change the length of a file.
    pub writes: u64,
    /// The total number of bytes written to all files.
    pub bytes_written: u64,
    /// Number of syncs issued.
    pub syncs: u64,
    /// Calls that failed because the disk was full, failed or stopped, or because the handle was
    /// invalid.
    pub refused: u64,
}

/// A handle to a simulated disk. Clones refer to the same disk.
#[derive(Clone)]
pub struct Disk(Arc<Mutex<DiskState>>);

/// An open file on a [`Disk`], used as the storage backend of the WINS database. Clones refer to
/// the same file.
#[derive(Clone, Debug)]
pub struct DiskFile {
    disk: Disk,
    file: usize,
    /// The value of the disk's generation counter when the file was opened.
    ///
    /// A disk fault or the exit of a program increments the counter, which invalidates this handle.
    generation: u32,
    /// The lease under which a file on a shared disk was opened; `None` on a local disk.
    lease: Option<u32>,
}

#[derive(Clone, Default)]
struct DiskState {
    params: DiskParams,
    slowdowns: Slowdowns,
    /// See [`Disk::impaired_operations`].
    impaired: u64,
    full: bool,
    failed: bool,
    generation: u32,
    /// The IDs of the valid leases.
    leases: Vec<u32>,
    /// The ID of the most recently granted lease.
    last_lease: u32,
    /// Whether the bus between the lease holder and the disk is broken.
    unreachable: bool,
    /// Test hook: the number of writes and syncs still allowed, or `None` for no limit.
    operations_left: Option<u64>,
    files: Vec<FileImage>,
    names: SortedMap<String, usize>,
    journal: VecDeque<DiskOperation>,
    /// The time at which the device queue becomes empty.
    busy_until: SimTime,
    /// Cost of reads since the last `submit`.
    read_cost: SimDuration,
    counters: DiskCounters,
    /// The log to which submitted writes are appended, if they are being observed.
    watcher: Option<(DiskPlace, WriteLog)>,
    /// The effect of the next fault on the pending writes; `None` leaves each of them to chance.
    pending_writes: Option<PendingWrites>,
}

#[derive(Clone)]
struct DiskOperation {
    file: usize,
    change: DiskChange,
    cost: SimDuration,
    /// The times at which the device starts and finishes the operation; `None` until it is
    /// submitted.
    times: Option<(SimTime, SimTime)>,
}

#[derive(Clone)]
enum DiskChange {
    /// The bytes `old` at `offset` were overwritten with `new`.
    Write {
        offset: u64,
        old: Arc<[u8]>,
        new: Arc<[u8]>,
    },
    /// A page was written in which only the first bytes changed, from `old` to `new`.
    Mark {
        offset: u64,
        old: [u8; 8],
        new: [u8; 8],
        /// The number of bytes written.
        len: usize,
    },
    /// The length of the file changed. `cut` holds the bytes that a truncation removed.
    SetLen {
        old: u64,
        new: u64,
        cut: Box<[u8]>,
    },
    /// The whole file was replaced atomically.
    Replace {
        old: FileImage,
        new: FileImage,
    },
    /// The file with index `from` was renamed, replacing the operation's target file. `old` holds
    /// the replaced contents, so that the rename can be undone.
    Rename {
        from: usize,
        old: FileImage,
    },
    /// Page writes that take time but whose contents are not stored.
    Pages,
    Sync,
}

impl Handle for Disk {
    fn rebind(&mut self, cloner: &mut Cloner) {
        let copy = cloner.disks.entry(Arc::as_ptr(&self.0).addr()).or_insert_with(|| {
            Disk(Arc::new(Mutex::new(DiskState { watcher: None, ..self.state().clone() })))
        });
        *self = copy.clone();
    }
}

impl Handle for DiskFile {
    fn rebind(&mut self, cloner: &mut Cloner) {
        self.disk.rebind(cloner);
    }
}

impl Default for DiskParams {
    /// Returns the parameters of a mid-1990s disk: 1 ms per write, 10 ms per sync, about 4 MB/s, 2
    /// GB.
    fn default() -> Self {
        DiskParams {
            write: SimDuration::from_millis(1),
            read: SimDuration::from_micros(200),
            per_page: SimDuration::from_millis(1),
            sync: SimDuration::from_millis(10),
            capacity: 2 << 30,
        }
    }
}

impl Disk {
    /// Creates an empty disk.
    pub fn new(params: DiskParams) -> Disk {
        Disk(Arc::new(Mutex::new(DiskState { params, ..DiskState::default() })))
    }

    /// Opens the file, creating it empty if there is none of that name.
    pub fn open(&self, name: &str) -> DiskFile {
        let mut state = self.state();
        let file = state.file(name);
        DiskFile { disk: self.clone(), file, generation: state.generation, lease: None }
    }

    /// Returns `true` if the file `name` exists and is not empty.
    pub fn exists(&self, name: &str) -> bool {
        self.len_of(name) > 0
    }

    /// Reads a small file whole. Returns `None` if the file is missing or empty.
    ///
    /// # Errors
    ///
    /// Fails if the disk has failed or stopped.
    pub fn read_file(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        let mut state = self.state();
        state.check_operational()?;
        let Some(&file) = state.names.get(name) else { return Ok(None) };
        let bytes = state.files[file].to_vec();
        state.count_reads(1, bytes.len());
        Ok((!bytes.is_empty()).then_some(bytes))
    }

    /// Atomically replaces the contents of a small file. After any fault, the file has either the
    /// old or the new contents.
    ///
    /// The operation takes as long as writing a temporary file, syncing, renaming and syncing
    /// again.
    ///
    /// # Errors
    ///
    /// Fails if the disk is full, has failed or has stopped. The file then keeps its old contents.
    pub fn replace_file(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.replace(name, FileImage::from_bytes(bytes))
    }

    /// Atomically replaces a file with content whose bytes are generated only when they are read.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`Disk::replace_file`].
    pub fn replace_content(&self, name: &str, content: Arc<dyn LazyContent>) -> io::Result<()> {
        self.replace(name, FileImage::lazy(content))
    }

    fn replace(&self, name: &str, new: FileImage) -> io::Result<()> {
        let mut state = self.state();
        let file = state.file(name);
        let len = new.len;
        state.check_operational()?;
        state.check_space(file, len)?;
        state.take_operation()?;
        let old = std::mem::replace(&mut state.files[file], new.clone());
        let cost = state.write_cost(len as usize) + state.params.sync;
        state.counters.bytes_written += len;
        state.append_to_journal(file, DiskChange::Replace { old, new }, cost);
        state.sync(file)
    }

    /// Returns the content that [`Disk::replace_content`] stored in the file `name`.
    ///
    /// The call takes the simulated time of reading the file, but does not generate the file's
    /// bytes. Returns `None` if the file is missing, was written by another method or has been
    /// modified since.
    ///
    /// # Errors
    ///
    /// Fails if the disk has failed or stopped.
    pub fn read_content(&self, name: &str) -> io::Result<Option<Arc<dyn LazyContent>>> {
        let mut state = self.state();
        let file = state.names.get(name).copied();
        let content = file.and_then(|file| state.files[file].content());
        if let Some(content) = &content {
            state.check_operational()?;
            state.count_reads(1, content.size() as usize);
        }
        Ok(content)
    }

    /// Atomically renames the synced file `from` to `to`, replacing any file of that name. After
    /// any fault, `to` is either the old or the new file. The rename is durable once it has been
    /// submitted and completed.
    ///
    /// # Errors
    ///
    /// Fails if the disk has failed or stopped. Nothing is renamed in that case.
    pub fn rename_file(&self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.state();
        let (from, to) = (state.file(from), state.file(to));
        state.take_operation()?;
        let new = std::mem::take(&mut state.files[from]);
        let old = std::mem::replace(&mut state.files[to], new);
        let cost = state.write_cost(0);
        state.append_to_journal(to, DiskChange::Rename { from, old }, cost);
        state.sync(to)
    }

    /// Removes a file immediately and durably.
    pub fn remove_file(&self, name: &str) {
        let mut state = self.state();
        if let Some(file) = state.names.remove(name) {
            state.files[file] = FileImage::default();
            state.journal.retain(|op| op.file != file);
        }
    }

    /// Puts the operations issued since the last call into the device queue. Returns their
    /// completion time, or `None` if there were none.
    pub fn submit(&self, now: SimTime) -> Option<SimTime> {
        let mut state = self.state();
        state.settle(now);
        let first = state.journal.partition_point(|op| op.times.is_some());
        if first == state.journal.len() && state.read_cost.is_zero() {
            return None;
        }
        let reading = std::mem::take(&mut state.read_cost);
        let mut at = state.occupy(now, reading);
        for index in first..state.journal.len() {
            let begin = at;
            let cost = state.journal[index].cost;
            at = state.occupy(now, cost);
            state.journal[index].times = Some((begin, at));
        }
        if state.watcher.is_some() {
            state.log_writes(first);
        }
        Some(at)
    }

    /// Applies a fault: pending operations are lost according to `how`, open handles become invalid
    /// and the device queue is emptied. Data that was durable at `now` survives unless the fault is
    /// a wipe.
    pub fn apply_loss(&self, how: DiskLoss, now: SimTime, rng: &mut RngStream) -> DiskLossReport {
        let mut state = self.state();
        state.settle(now);
        let report = state.roll_back(how, now, rng);
        if how == DiskLoss::Wipe {
            state.files.iter_mut().for_each(|image| *image = FileImage::default());
        }
        state.generation += 1;
        state.operations_left = None;
        state.busy_until = now;
        state.read_cost = SimDuration::ZERO;
        report
    }

    /// Invalidates all open handles after a program has exited. The program's cached writes still
    /// reach the disk.
    pub fn program_stopped(&self) {
        self.state().generation += 1;
    }

    /// Returns `true` if [`Disk::set_full`] has filled the disk.
    pub fn is_full(&self) -> bool {
        self.state().full
    }

    /// Sets whether writes that need more space fail with "disk full".
    pub fn set_full(&self, full: bool) {
        self.state().full = full;
    }

    /// Sets whether the disk has failed, which makes every read and write return an error.
    pub fn set_failed(&self, failed: bool) {
        self.state().failed = failed;
    }

    /// Returns the number of operations that [`Disk::slow_down`] has delayed or [`Disk::set_full`] has
    /// refused.
    pub fn impaired_operations(&self) -> u64 {
        self.state().impaired
    }

    /// Slows down the operations that are submitted from `now` on.
    pub fn slow_down(&self, slowdown: Slowdown, now: SimTime) {
        self.state().slowdowns.add(slowdown, now);
    }

    /// Allows exactly `operations` more writes and syncs. All later calls fail, as if the host had
    /// stopped at that point, until [`Disk::apply_loss`] is called.
    pub fn stop_after(&self, operations: u64) {
        self.state().operations_left = Some(operations);
    }

    /// Lets `write` put files on the disk that are durable before the run begins. If they exceed the
    /// capacity, the disk starts out full.
    ///
    /// # Errors
    ///
    /// Returns the error of `write`.
    pub fn install(&self, write: impl FnOnce(&Disk) -> io::Result<()>) -> io::Result<()> {
        let capacity = std::mem::replace(&mut self.state().params.capacity, u64::MAX);
        let written = write(self);
        self.state().params.capacity = capacity;
        self.submit(SimTime::ZERO);
        self.make_durable();
        written
    }

    /// Makes all submitted operations durable at once, as for the files that setup has written before a
    /// host's first boot.
    pub fn make_durable(&self) {
        self.state().journal.retain(|op| op.times.is_none());
    }

    /// Frees the undo information for all writes that are durable at `now`. This affects only
    /// memory use.
    pub fn settle(&self, now: SimTime) {
        self.state().settle(now);
    }

    /// Returns the operation counts since the disk was created.
    pub fn counters(&self) -> DiskCounters {
        self.state().counters
    }

    /// Returns the number of operations that are not yet durable at `now`.
    pub fn pending(&self, now: SimTime) -> usize {
        let mut state = self.state();
        state.settle(now);
        state.journal.len()
    }

    /// Returns the memory held by the files and the journal, in bytes.
    pub fn memory(&self) -> usize {
        let state = self.state();
        let slots = || state.files.iter().flat_map(FileImage::pages);
        let (pages, slots) = (slots().flatten().count(), slots().count());
        pages * PAGE_BYTES + slots * size_of::<usize>() + state.journal.len() * PAGE_BYTES
    }

    pub(crate) fn handle_count(&self) -> usize {
        Arc::strong_count(&self.0)
    }

    fn state(&self) -> MutexGuard<'_, DiskState> {
        // Poisoning can be ignored: every update is a few assignments, so a panic elsewhere leaves
        // the state consistent.
        self.0.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }
}

impl DiskState {
    fn file(&mut self, name: &str) -> usize {
        if let Some(&file) = self.names.get(name) {
            return file;
        }
        self.files.push(FileImage::default());
        self.names.insert(name.to_owned(), self.files.len() - 1);
        self.files.len() - 1
    }

    fn refuse<T>(&mut self, kind: io::ErrorKind, text: &'static str) -> io::Result<T> {
        self.counters.refused += 1;
        Err(io::Error::new(kind, text))
    }

    /// Fails if the disk has failed, or if the number of operations allowed by `Disk::stop_after`
    /// has been used up.
    fn check_operational(&mut self) -> io::Result<()> {
        if self.failed {
            return self.refuse(io::ErrorKind::Other, "the disk has failed");
        }
        if self.operations_left == Some(0) {
            return self.refuse(io::ErrorKind::Other, "the host has stopped");
        }
        Ok(())
    }

    fn take_operation(&mut self) -> io::Result<()> {
        self.check_operational()?;
        self.operations_left = self.operations_left.map(|left| left - 1);
        Ok(())
    }

    /// Appends work that normally takes `usual` to the device queue, and returns its completion time.
    fn occupy(&mut self, now: SimTime, usual: SimDuration) -> SimTime {
        let start = self.busy_until.max(now);
        self.busy_until = self.slowdowns.completion(start, usual);
        self.impaired += u64::from(self.busy_until > start + usual);
        self.busy_until
    }

    fn has_room(&mut self, more: u64) -> bool {
        self.impaired += u64::from(self.full && more > 0);
        let used = || self.files.iter().map(|image| image.len).sum::<u64>();
        more == 0 || (!self.full && used() + more <= self.params.capacity)
    }

    /// Fails if there is no space for `file` to grow to `len` bytes.
    fn check_space(&mut self, file: usize, len: u64) -> io::Result<()> {
        if !self.has_room(len.saturating_sub(self.files[file].len)) {
            return self.refuse(io::ErrorKind::StorageFull, "the disk is full");
        }
        Ok(())
    }

    fn write_cost(&self, bytes: usize) -> SimDuration {
        self.params.write + self.params.per_page * bytes as u64 / PAGE_BYTES as u64
    }

    fn count_reads(&mut self, reads: u64, bytes: usize) {
        let cost = self.params.read + self.params.per_page * bytes as u64 / PAGE_BYTES as u64;
        self.read_cost += cost * reads;
    }

    fn append_to_journal(&mut self, file: usize, change: DiskChange, cost: SimDuration) {
        match change {
            DiskChange::Sync => self.counters.syncs += 1,
            _ => self.counters.writes += 1,
        }
        self.journal.push_back(DiskOperation { file, change, cost, times: None });
    }

    fn write(&mut self, file: usize, offset: u64, new: Arc<[u8]>) -> io::Result<()> {
        let end = offset + new.len() as u64;
        self.check_space(file, end)?;
        self.take_operation()?;
        let image = &mut self.files[file];
        if end > image.len {
            let old = image.len;
            image.set_len(end);
            let growth = DiskChange::SetLen { old, new: end, cut: [].into() };
            self.append_to_journal(file, growth, SimDuration::ZERO);
        }
        let old = self.files[file].exchange(offset, &new);
        self.counters.bytes_written += new.len() as u64;
        let cost = self.write_cost(new.len());
        self.append_to_journal(file, DiskChange::Write { offset, old, new }, cost);
        Ok(())
    }

    fn set_len(&mut self, file: usize, new: u64) -> io::Result<()> {
        self.check_space(file, new)?;
        self.take_operation()?;
        let image = &mut self.files[file];
        let old = image.len;
        let mut cut = vec![0; image.written_len().saturating_sub(new) as usize].into_boxed_slice();
        image.read(new.min(old), &mut cut);
        image.set_len(new);
        self.append_to_journal(file, DiskChange::SetLen { old, new, cut }, self.write_cost(0));
        Ok(())
    }

    fn sync(&mut self, file: usize) -> io::Result<()> {
        self.take_operation()?;
        self.append_to_journal(file, DiskChange::Sync, self.params.sync);
        Ok(())
    }

    /// Discards the journal entries that are durable at `now`: those followed by a completed sync
    /// of the same file.
    fn settle(&mut self, now: SimTime) {
        // The device works sequentially, so completed operations form a prefix. Use a binary
        // search, because thousands may be waiting after a long commit.
        let is_done = |op: &DiskOperation| op.times.is_some_and(|(_, end)| end <= now);
        while let Some(sync) = self
            .journal
            .range(..self.journal.partition_point(is_done))
            .rposition(|op| matches!(op.change, DiskChange::Sync))
        {
            let file = self.journal[sync].file;
            let others = Vec::from_iter(self.journal.drain(..=sync).filter(|op| op.file != file));
            others.into_iter().rev().for_each(|op| self.journal.push_front(op));
        }
    }

    /// Undoes every pending operation, then redoes those that survive the fault.
    fn roll_back(&mut self, how: DiskLoss, now: SimTime, rng: &mut RngStream) -> DiskLossReport {
        for op in self.journal.iter_mut().rev() {
            op.undo(&mut self.files);
        }
        let mut report = DiskLossReport::default();
        let journal: Vec<DiskOperation> = self.journal.drain(..).collect();
        let mut segments = journal.split(|op| matches!(op.change, DiskChange::Sync)).peekable();
        let mut reached = how != DiskLoss::Wipe;
        while let Some(segment) = segments.next() {
            // The sync that ends this segment may have completed without being acknowledged.
            let is_kept = |outcome| outcome == PendingWrites::Kept;
            let synced = reached
                && segments.peek().is_some()
                && self.pending_writes.map_or_else(|| rng.below(2) == 0, is_kept);
            for op in segment {
                let issued = op.times.is_none_or(|(begin, _)| begin <= now);
                let fate = match (self.pending_writes, how) {
                    _ if !reached || !issued => Fate::Dropped,
                    _ if synced => Fate::Kept,
                    (Some(PendingWrites::Lost), _) => Fate::Dropped,
                    (Some(PendingWrites::Kept), _) => Fate::Kept,
                    (Some(PendingWrites::Torn), _) => Fate::Torn,
                    (None, DiskLoss::Crash) => [Fate::Kept, Fate::Dropped][rng.below(2) as usize],
                    _ => [Fate::Kept, Fate::Dropped, Fate::Torn][rng.below(3) as usize],
                };
                if let DiskChange::Rename { from, .. } = op.change {
                    // A rename changes a single directory entry, so it cannot be torn.
                    if fate == Fate::Kept {
                        self.files[op.file] = std::mem::take(&mut self.files[from]);
                    }
                    continue;
                }
                op.redo(fate, &mut self.files[op.file], rng, &mut report);
            }
            reached = synced;
        }
        report
    }
}

/// The effect of a fault on an operation that is not yet durable.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Fate {
    Kept,
    Dropped,
    Torn,
}

impl DiskOperation {
    fn undo(&mut self, files: &mut [FileImage]) {
        let image = &mut files[self.file];
        match &mut self.change {
            DiskChange::Write { offset, old, .. } => image.write(*offset, old),
            DiskChange::Mark { offset, old, .. } => image.write(*offset, old),
            DiskChange::SetLen { old, new, cut } => {
                image.set_len(*old);
                image.write((*new).min(*old), cut);
            }
            DiskChange::Replace { old, .. } => *image = std::mem::take(old),
            DiskChange::Rename { from, old } => {
                files[*from] = std::mem::replace(image, std::mem::take(old))
            }
            DiskChange::Pages | DiskChange::Sync => {}
        }
    }

    /// Applies the part of the operation that survives a fault, and counts its fate in `report`.
    fn redo(
        &self,
        fate: Fate,
        image: &mut FileImage,
        rng: &mut RngStream,
        report: &mut DiskLossReport,
    ) {
        let mut kept_whole = fate == Fate::Kept;
        let written = match &self.change {
            DiskChange::Write { offset, new, .. } => Some((*offset, &new[..], new.len())),
            DiskChange::Mark { offset, new, len, .. } => Some((*offset, &new[..], *len)),
            _ => None,
        };
        if let Some((offset, new, len)) = written {
            if fate == Fate::Torn && len > SECTOR_BYTES {
                let sectors = len.div_ceil(SECTOR_BYTES) as u64;
                let cut = (rng.between(1, sectors - 1) as usize * SECTOR_BYTES).min(new.len());
                report.torn += 1;
                match rng.below(2) {
                    0 => image.write(offset, &new[..cut]),
                    _ => image.write(offset + cut as u64, &new[cut..]),
                }
                return;
            }
            // A write inside one sector cannot be torn.
            kept_whole |= fate == Fate::Torn && rng.below(2) == 0;
            if kept_whole {
                image.write(offset, new);
            }
        }
        match &self.change {
            DiskChange::SetLen { new, .. } if kept_whole => image.set_len(*new),
            DiskChange::Replace { new, .. } if kept_whole => *image = new.clone(),
            _ => {}
        }
        *(if kept_whole { &mut report.kept } else { &mut report.dropped }) += 1;
    }
}

impl DiskFile {
    /// Simulates the time that it takes to read `read` pages and write `written` pages, one page at
    /// a time. No data is transferred.
    ///
    /// # Errors
    ///
    /// Fails if the handle or its lease is invalid, or if the disk has failed or stopped.
    pub fn charge_page_io(&self, read: u64, written: u64) -> io::Result<()> {
        let mut state = self.lock_checked()?;
        state.count_reads(read, PAGE_BYTES);
        if written > 0 {
            state.take_operation()?;
            let cost = state.write_cost(PAGE_BYTES) * written;
            state.append_to_journal(self.file, DiskChange::Pages, cost);
            state.counters.writes += written - 1;
            state.counters.bytes_written += written * PAGE_BYTES as u64;
        }
        Ok(())
    }

    /// Simulates a write of `len` bytes at `offset` that changes only the first eight, to `mark`.
    ///
    /// # Errors
    ///
    /// Fails if the handle or its lease is invalid, or if the disk has failed or stopped.
    ///
    /// # Panics
    ///
    /// Panics if the write does not lie within the file.
    pub fn write_mark(&self, offset: u64, mark: [u8; 8], len: usize) -> io::Result<()> {
        let mut state = self.lock_checked()?;
        state.take_operation()?;
        let image = &mut state.files[self.file];
        let mut old = [0; 8];
        assert!(offset + len as u64 <= image.len, "a mark does not extend its file");
        image.read(offset, &mut old);
        image.write(offset, &mark);
        state.counters.bytes_written += len as u64;
        let cost = state.write_cost(len);
        state.append_to_journal(self.file, DiskChange::Mark { offset, old, new: mark, len }, cost);
        Ok(())
    }

    /// Locks the disk after checking that the handle, its lease and the disk are usable.
    fn lock_checked(&self) -> io::Result<MutexGuard<'_, DiskState>> {
        let mut state = self.disk.state();
        if self.generation != state.generation {
            return state
                .refuse(io::ErrorKind::BrokenPipe, "the host stopped while the file was open");
        }
        state.check_lease(self.lease)?;
        state.check_operational().map(|()| state)
    }
}

impl redb::StorageBackend for DiskFile {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.lock_checked()?.files[self.file].len)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let mut state = self.lock_checked()?;
        if offset + out.len() as u64 > state.files[self.file].len {
            state.refuse::<()>(io::ErrorKind::UnexpectedEof, "read beyond the end of the file")?;
        }
        state.files[self.file].read(offset, out);
        state.count_reads(1, out.len());
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        Ok(self.lock_checked()?.set_len(self.file, len)?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(self.lock_checked()?.sync(self.file)?)
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        Ok(self.lock_checked()?.write(self.file, offset, data.into())?)
    }
}

impl fmt::Debug for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Disk({:?})", self.state().counters)
    }
}

#[cfg(test)]
mod tests;
