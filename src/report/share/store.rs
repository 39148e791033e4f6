//! A folder of numbered blocks of work, in which any number of processes cooperate, communicating
//! only through its files.
//!
//! `blocks/` is created atomically, with a header that describes the work, so exactly one of two
//! simultaneous starters succeeds. A file of rows gets its final name, which contains its digest,
//! when it is complete.
//!
//! A claim only means "try another block first". No process needs to know whether a claim's owner
//! is alive: when no other work is left, the block is run again, and the first process to finish it
//! removes all its claims. No clock, process ID or lock therefore decides what is run. A single
//! lock serializes the writing of the results.

use super::blocks::{Block, BlockList, wanted_name};
use crate::files::folder::{
    BLOCKS, BLOCKS_TEMP_PREFIX, Folder, blocks_head, ensure_no_links, foreign_blocks, is_complete,
    is_replaceable, open_lock,
};
use crate::files::output::{OutputDisk, OutputError, RealDisk, failed, remove};
use std::fs::{File, TryLockError};
use std::hash::{BuildHasher, RandomState};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{fs, io};
use winstorm_base::sorted_by_key;

/// The name of the lock file held while the results are written.
const MERGE_LOCK: &str = "merging.lock";
/// The name of the file that records which blocks of runs the current results were merged from.
const MERGED: &str = "merged.txt";

/// An error in joining or merging a shared sweep or a search.
#[derive(Debug, thiserror::Error)]
pub enum ShareError {
    /// A file could not be read or written, or the folder has foreign contents.
    #[error(transparent)]
    Output(#[from] OutputError),
    /// The shared folder, or a block of results in it, was written for another scenario or by
    /// another version.
    #[error("`{}` {why}", path.display())]
    Other {
        /// The path of the folder or file.
        path: PathBuf,
        /// A description of the mismatch, with advice.
        why: String,
    },
    /// A run or job was executed twice with different results.
    #[error("{unit} {number} was run twice with different results; the digests are {:016x} and {:016x}", .digests[0], .digests[1])]
    Differs {
        /// The unit of `number`: `seed` or `job`.
        unit: &'static str,
        /// The seed of the run, or the number of the job.
        number: u64,
        /// The digests of the two executions.
        digests: [u64; 2],
    },
}

/// A handle to the blocks in a folder.
#[derive(Debug)]
pub struct BlockStore {
    pub(super) dir: PathBuf,
    blocks: PathBuf,
    /// The first line of a block's file, for each combination. The line identifies the work and the
    /// version of winstorm, so that a file copied from elsewhere can be detected.
    first_lines: Vec<String>,
    /// The blocks that this process's threads are currently running. A claim on any other block may
    /// have been left behind by a process that has died.
    held: Mutex<Vec<Block>>,
}

/// This process's claim on a block, which is released on drop.
#[derive(Debug)]
pub struct BlockClaim<'a> {
    store: &'a BlockStore,
    path: PathBuf,
    /// The claimed block.
    pub block: Block,
}

/// The exclusive right to write the results, held until it is dropped or the process exits.
#[derive(Debug)]
pub struct MergeGuard<'a> {
    store: &'a BlockStore,
    _lock: File,
}

impl BlockStore {
    pub(super) fn new(dir: &Path, first_lines: Vec<String>) -> BlockStore {
        let (dir, blocks) = (dir.to_path_buf(), dir.join(BLOCKS));
        BlockStore { dir, blocks, first_lines, held: Mutex::default() }
    }

    /// Creates the blocks folder in `dir` with the file `head`, which contains `header`, unless the
    /// folder already exists. Fails if existing blocks have another kind of header, or if `dir`
    /// contains earlier results and `keeps_results` is set.
    pub(super) fn create(
        dir: &Path,
        (head, header): (&str, &str),
        keeps_results: bool,
    ) -> Result<(), OutputError> {
        // Ignore the error if another process has created the blocks first.
        if blocks_head(dir).is_none()
            && let Err(error) = begin(dir, (head, header), keeps_results)
            && blocks_head(dir).is_none()
        {
            return Err(error);
        }
        let other = blocks_head(dir).filter(|found| *found != head);
        other.map_or(Ok(()), |other| Err(foreign_blocks(dir, other)))
    }

    /// Returns the path and the contents of the file `head` in the blocks folder of `dir`.
    pub(super) fn header(dir: &Path, head: &str) -> Result<(PathBuf, Vec<u8>), OutputError> {
        let blocks = dir.join(BLOCKS);
        ensure_no_links(dir, dir)?;
        ensure_no_links(dir, &blocks)?;
        let path = blocks.join(head);
        let bytes = fs::read(&path).map_err(failed("read", &path))?;
        Ok((path, bytes))
    }

    /// Checks, before anything runs, that results can be written to the folder.
    pub(super) fn ensure_usable(&self) -> Result<(), OutputError> {
        // Wait for a process that is writing the results only if the quick check fails.
        if !is_replaceable(&self.dir) {
            let _guard = self.lock_for_merge()?;
            Folder::open_shared(&self.dir)?;
        }
        for name in names(&self.dir)?.iter().filter(|name| name.starts_with(BLOCKS_TEMP_PREFIX)) {
            let _ = fs::remove_dir_all(self.dir.join(name)); // Left by a slower or killed process.
        }
        Ok(())
    }

    /// Lists the current contents of the blocks folder.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder cannot be read.
    pub fn list(&self) -> Result<BlockList, OutputError> {
        names(&self.blocks).map(BlockList::of)
    }

    /// Adds `seeds` to the sweep, which is then incomplete until they have been run.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder is not writable.
    pub fn request_seeds(&self, seeds: &RangeInclusive<u64>) -> Result<(), OutputError> {
        let path = self.blocks.join(wanted_name(seeds));
        create_empty(&path).map(drop)
    }

    /// Claims a block of unfinished runs within `numbers`, choosing the block that has the fewest
    /// existing claims.
    ///
    /// Returns the claim and the total number of unfinished runs within `numbers`. Returns `None` if
    /// no unfinished block remains that another thread of this process is not already running.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder cannot be read or written.
    pub fn claim(
        &self,
        numbers: &RangeInclusive<u64>,
    ) -> Result<Option<(BlockClaim<'_>, u64)>, OutputError> {
        let mut held = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            let list = self.list()?;
            for name in list.superseded() {
                let _ = fs::remove_file(self.blocks.join(name)); // Another process may be faster.
            }
            let mut open = list.open(self.first_lines.len(), numbers);
            let left = open.iter().map(|block| block.runs()).sum();
            open.retain(|block| !held.iter().any(|own| own.overlaps(*block)));
            if open.is_empty() {
                return Ok(None);
            }
            for block in sorted_by_key(open, |&block| list.claims(block)) {
                let path = self.blocks.join(list.free_claim(block));
                if create_empty(&path)? {
                    held.push(block);
                    return Ok(Some((BlockClaim { store: self, path, block }, left)));
                }
            }
        }
    }

    /// Blocks until no other process is writing the results, and acquires the right to write them.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder is not writable or does not support locks.
    pub fn lock_for_merge(&self) -> Result<MergeGuard<'_>, OutputError> {
        let path = self.blocks.join(MERGE_LOCK);
        let lock = open_lock(&path).and_then(|file| file.lock().map(|()| file));
        Ok(MergeGuard { store: self, _lock: lock.map_err(failed("lock", &path))? })
    }

    /// Like [`BlockStore::lock_for_merge`], but refuses the folder if another process holds the lock.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder is locked, is not writable or does not support locks.
    pub fn lock_or_refuse(&self) -> Result<MergeGuard<'_>, OutputError> {
        let path = self.blocks.join(MERGE_LOCK);
        let lock = open_lock(&path).map_err(failed("lock", &path))?;
        let why = "another process is working in this folder; use --share to cooperate";
        match lock.try_lock() {
            Ok(()) => Ok(MergeGuard { store: self, _lock: lock }),
            Err(TryLockError::Error(error)) => Err(failed("lock", &path)(error)),
            Err(TryLockError::WouldBlock) => {
                Err(failed("use", &self.dir)(io::Error::new(io::ErrorKind::ResourceBusy, why)))
            }
        }
    }

    /// Returns whether all result files exist and were written with this `stamp`, which identifies
    /// the blocks and the options from which they were made.
    pub fn is_merged(&self, stamp: &str) -> bool {
        let found = fs::read_to_string(self.blocks.join(MERGED));
        found.is_ok_and(|found| found == stamp) && is_complete(&self.dir)
    }

    /// Returns the path of the file `name` of a finished block, and its text unless it is damaged.
    pub(super) fn read(
        &self,
        block: Block,
        name: &str,
    ) -> Result<(PathBuf, Option<String>), OutputError> {
        let path = self.blocks.join(name);
        let bytes = fs::read(&path).map_err(failed("read", &path))?;
        let is_intact = block.rows_name(&bytes) == name;
        Ok((path, is_intact.then(|| String::from_utf8_lossy(&bytes).into_owned())))
    }

    /// Returns the first line of the file of `block`, or `None` if there is no such combination.
    pub(super) fn first_line(&self, block: Block) -> Option<&str> {
        self.first_lines.get(block.combination).map(String::as_str)
    }
}

impl BlockClaim<'_> {
    /// Returns whether another process has finished the block in the meantime.
    pub fn is_superseded(&self) -> bool {
        matches!(self.path.try_exists(), Ok(false))
    }

    /// Stores the result rows of the completed runs and releases the claim. `rows` must start with
    /// the block's first number. It may cover only part of the block, or be empty.
    ///
    /// # Errors
    ///
    /// Returns an error if the rows cannot be written. No partial file is left behind.
    pub fn finish(self, rows: &[String]) -> Result<(), OutputError> {
        let Some(last) = (rows.len() as u64).checked_sub(1) else { return Ok(()) };
        let block = Block { until: self.block.from + last, ..self.block };
        let text = self.store.first_lines[block.combination].clone() + &rows.concat();
        let path = self.store.blocks.join(block.rows_name(text.as_bytes()));
        let part = self.store.blocks.join(format!("{block}.{}.part", unique_token()));
        let rename = |()| match fs::rename(&part, &path) {
            // Another process has finished these runs too, and removed the temporary file.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            renamed => renamed,
        };
        let written = RealDisk.write_new(&part, text.as_bytes()).and_then(rename);
        written.map_err(|error| {
            let _ = fs::remove_file(&part); // Only the first error is reported.
            failed("write", &path)(error)
        })
    }
}

impl Drop for BlockClaim<'_> {
    fn drop(&mut self) {
        let mut held = self.store.held.lock().unwrap_or_else(PoisonError::into_inner);
        held.retain(|block| *block != self.block);
        // A leftover file is as harmless as that of a killed process.
        let _ = fs::remove_file(&self.path);
    }
}

impl MergeGuard<'_> {
    /// Opens the shared folder so that new results can be written to it.
    ///
    /// The existing results count as out of date until [`MergeGuard::mark_merged`] is called. If
    /// that call never happens, the next process writes the results again.
    ///
    /// # Errors
    ///
    /// Fails under the same conditions as [`Folder::open`].
    pub fn folder(&self) -> Result<Folder, OutputError> {
        remove(&self.store.blocks.join(MERGED))?;
        Folder::open_shared(&self.store.dir)
    }

    /// Records that the results have been written; see [`BlockStore::is_merged`].
    ///
    /// # Errors
    ///
    /// Returns an error if the stamp file cannot be written.
    pub fn mark_merged(self, stamp: &str) -> Result<(), OutputError> {
        let path = self.store.blocks.join(MERGED);
        remove(&path)?;
        RealDisk.write_new(&path, stamp.as_bytes()).map_err(failed("write", &path))
    }

    /// Removes the blocks folder. It is renamed first, so that it disappears all at once.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder cannot be renamed or removed.
    pub fn remove_blocks(self) -> Result<(), OutputError> {
        let BlockStore { dir, blocks, .. } = self.store;
        // Windows cannot rename a folder that contains an open file.
        drop(self);
        let part = dir.join(format!("{BLOCKS_TEMP_PREFIX}{}", unique_token()));
        let removed = fs::rename(blocks, &part).and_then(|()| fs::remove_dir_all(&part));
        removed.map_err(failed("remove", blocks))
    }
}

/// Creates the `blocks` folder atomically, by preparing it under a temporary name
/// and renaming it. If another process was faster, the rename fails, because no operating system
/// renames a folder over a non-empty one.
fn begin(dir: &Path, (head, header): (&str, &str), keeps_results: bool) -> Result<(), OutputError> {
    let ours = Folder::open_shared(dir)?;
    // A faster process writes its results only after its blocks. If these results are from one, the
    // caller finds the blocks and joins.
    if keeps_results && ours.has_results() {
        return Err(ours.refused(
            "it contains results that were not created with `--share`; choose another folder \
             (`winstorm compare` can compare the two), or delete this folder",
        ));
    }
    let (part, blocks) =
        (dir.join(format!("{BLOCKS_TEMP_PREFIX}{}", unique_token())), dir.join(BLOCKS));
    let made = fs::create_dir(&part)
        .and_then(|()| RealDisk.write_new(&part.join(head), header.as_bytes()))
        .and_then(|()| fs::rename(&part, &blocks));
    made.map_err(|error| {
        let _ = fs::remove_dir_all(&part); // Only the first error is reported.
        failed("write", &blocks)(error)
    })
}

/// Returns a random token that makes a temporary file name unique. The randomness comes from
/// `RandomState`, which the standard library seeds from the operating system.
///
/// A process ID or the time would not be unique: process IDs are all 1 in containers, and computers
/// that start together have the same time.
fn unique_token() -> String {
    format!("{:016x}", RandomState::new().hash_one(0))
}

/// Creates an empty file. Returns `false` if it already exists.
fn create_empty(path: &Path) -> Result<bool, OutputError> {
    match File::create_new(path) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(failed("write", path)(error)),
    }
}

fn names(dir: &Path) -> Result<Vec<String>, OutputError> {
    let name = |entry: fs::DirEntry| entry.file_name().to_string_lossy().into_owned();
    let names = fs::read_dir(dir).and_then(|entries| entries.map(|e| e.map(name)).collect());
    names.map_err(failed("read", dir))
}
