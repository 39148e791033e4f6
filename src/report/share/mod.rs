//! A shared folder in which any number of processes run one sweep, communicating only through its
//! files.
//!
//! `blocks/` is created atomically, with a header that describes the sweep, so exactly one of two
//! simultaneous starters succeeds. A file of rows gets its final name, which contains its digest,
//! when it is complete.
//!
//! A claim only means "try another block first". No process needs to know whether a claim's owner
//! is alive: when no other work is left, the block is run again, and the first process to finish it
//! removes all its claims. No clock, process ID or lock therefore decides what is run. A single
//! lock serializes the writing of the results.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "stores the blocks of a shared sweep"
)]

mod blocks;

pub use blocks::{BlockList, SeedBlock};

use super::folder::{
    BLOCKS, BLOCKS_HEAD, BLOCKS_TEMP_PREFIX, Folder, ensure_no_links, is_complete, is_replaceable,
    is_shared, open_lock,
};
use super::output::{OutputDisk, OutputError, RealDisk, failed, remove};
use super::sweep::{RowWriter, SweepHeader, resume_rows};
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{fs, io};
use winstorm_base::{hash_bytes, sorted_by_key};
use winstorm_scenario::metrics::Catalogue;
use winstorm_scenario::metrics::merge::MergeError;
use winstorm_scenario::metrics::sweep::{LINES_SEEDS_MAX, Row, Sweep, VERSION};

/// The name of the lock file held while the results are written.
const MERGE_LOCK: &str = "merging.lock";
/// The name of the file that records which blocks of runs the current results were merged from.
const MERGED: &str = "merged.txt";

/// An error in joining or merging a shared sweep.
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
    /// A run was executed twice with different results.
    #[error("seed {seed} was run twice with different results; the digests are {:016x} and {:016x}", .digests[0], .digests[1])]
    Differs {
        /// The seed of the run.
        seed: u64,
        /// The digests of the two executions.
        digests: [u64; 2],
    },
}

/// A handle to a sweep in a shared folder.
#[derive(Debug)]
pub struct SharedSweep {
    dir: PathBuf,
    blocks: PathBuf,
    /// The sweep's definition, without any run results. The process that started the shared sweep
    /// wrote this definition.
    definition: Sweep,
    /// The blocks of seeds that this process's threads are currently running. A claim on any other
    /// block may have been left behind by a process that has died.
    held: Mutex<Vec<SeedBlock>>,
}

/// This process's claim on a block, which is released on drop.
#[derive(Debug)]
pub struct BlockClaim<'a> {
    share: &'a SharedSweep,
    path: PathBuf,
    /// The claimed block.
    pub block: SeedBlock,
}

/// The exclusive right to write the results, held until it is dropped or the process exits.
#[derive(Debug)]
pub struct MergeGuard<'a> {
    share: &'a SharedSweep,
    _lock: File,
}

impl SharedSweep {
    /// Opens the shared sweep in `dir`, or returns `None` if there is none.
    ///
    /// # Errors
    ///
    /// Returns an error if the header cannot be read, or was written by another version of
    /// winstorm, whose rows may have a different meaning.
    pub fn find(catalogue: &Catalogue, dir: &Path) -> Result<Option<SharedSweep>, ShareError> {
        is_shared(dir).then(|| SharedSweep::read(catalogue, dir)).transpose()
    }

    /// Joins the shared sweep in `dir`, or starts it there if there is none yet. `definition` is the
    /// definition of the sweep, without any runs.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder is not writable, or contains files that winstorm did not
    /// write, other results or another sweep.
    pub fn join(dir: &Path, definition: &Sweep) -> Result<SharedSweep, ShareError> {
        // Ignore the error if another process has created the sweep first.
        if !is_shared(dir)
            && let Err(error) = begin(dir, definition)
            && !is_shared(dir)
        {
            return Err(error.into());
        }
        let share = SharedSweep::read(&definition.catalogue, dir)?;
        let mut mine = definition.clone();
        mine.seeds = share.definition.seeds.clone();
        if Sweep::merge(vec![share.definition.clone(), mine]) == Err(MergeError::Plans) {
            let why = format!(
                "contains a sweep of a different scenario or with different settings: {}; choose \
                 another folder",
                difference(&share.definition, definition)
            );
            return Err(ShareError::Other { path: share.dir, why });
        }
        // Check the folder before running anything. Wait for a process that is writing the results
        // only if the quick check fails.
        if !is_replaceable(dir) {
            let _guard = share.lock_for_merge()?;
            Folder::open_shared(dir)?;
        }
        for name in names(dir)?.iter().filter(|name| name.starts_with(BLOCKS_TEMP_PREFIX)) {
            let _ = fs::remove_dir_all(dir.join(name)); // Left by a slower or killed process.
        }
        Ok(share)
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
        let path = self.blocks.join(blocks::wanted_name(seeds));
        create_empty(&path).map(drop)
    }

    /// Claims a block of unfinished runs within `seeds`, choosing the block that has the fewest
    /// existing claims.
    ///
    /// Returns the claim and the total number of unfinished runs within `seeds`. Returns `None` if
    /// no unfinished block remains that another thread of this process is not already running.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder cannot be read or written.
    pub fn claim(
        &self,
        seeds: &RangeInclusive<u64>,
    ) -> Result<Option<(BlockClaim<'_>, u64)>, OutputError> {
        let mut held = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            let list = self.list()?;
            for name in list.superseded() {
                let _ = fs::remove_file(self.blocks.join(name)); // Another process may be faster.
            }
            let mut open = list.open(self.definition.combinations.len(), seeds);
            let left = open.iter().map(|block| block.runs()).sum();
            open.retain(|block| !held.contains(block));
            if open.is_empty() {
                return Ok(None);
            }
            for block in sorted_by_key(open, |&block| list.claims(block)) {
                let path = self.blocks.join(list.free_claim(block));
                if create_empty(&path)? {
                    held.push(block);
                    return Ok(Some((BlockClaim { share: self, path, block }, left)));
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
        Ok(MergeGuard { share: self, _lock: lock.map_err(failed("lock", &path))? })
    }

    /// Merges the finished blocks of `list` into a sweep. Also returns the damaged files, which are
    /// skipped.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be read or belongs to another sweep, or if a run appears
    /// twice with different results.
    pub fn gather(&self, list: &BlockList) -> Result<(Sweep, Vec<PathBuf>), ShareError> {
        let (mut sweep, mut damaged) = (self.definition.clone(), Vec::new());
        sweep.seeds = list.seeds_or(&sweep.seeds);
        for (block, name) in &list.done {
            let path = self.blocks.join(name);
            let bytes = fs::read(&path).map_err(failed("read", &path))?;
            if block.rows_name(&bytes) != *name {
                damaged.push(path);
                continue;
            }
            let (before, text) = (sweep.rows.len(), String::from_utf8_lossy(&bytes));
            let taken = resume_rows(&mut sweep, &self.first_line(*block), &text, &self.dir);
            let runs = sweep.rows[before..].iter().map(|row| (row.combination as usize, row.seed));
            if taken.is_err()
                || !runs.eq((block.from..=block.until).map(|s| (block.combination, s)))
            {
                let why = "does not belong to this sweep; delete the file".to_string();
                return Err(ShareError::Other { path, why });
            }
        }
        // Only the first seeds keep their series. A process that started at a higher seed kept
        // those of runs that are no longer among the first.
        let first = *sweep.seeds.start();
        for row in sweep.rows.iter_mut().filter(|row| row.seed - first >= LINES_SEEDS_MAX) {
            row.lines.clear();
        }
        sweep.finish();
        dedup_runs(&mut sweep.rows)?;
        Ok((sweep, damaged))
    }

    fn read(catalogue: &Catalogue, dir: &Path) -> Result<SharedSweep, ShareError> {
        let blocks = dir.join(BLOCKS);
        ensure_no_links(dir, dir)?;
        ensure_no_links(dir, &blocks)?;
        let path = blocks.join(BLOCKS_HEAD);
        let head = fs::read(&path).map_err(failed("read", &path))?;
        let is_valid = |sweep: &Sweep| {
            let fits = sweep.combinations.iter().all(|c| c.values.len() == sweep.axes.len());
            let is_whole = sweep.shard.is_none() && sweep.compared.is_none();
            fits && is_whole && !sweep.combinations.is_empty() && !sweep.seeds.is_empty()
        };
        let header = serde_json::from_slice::<SweepHeader>(&head).ok();
        let Some(definition) = header.map(|it| it.sweep(catalogue.clone())).filter(is_valid) else {
            let why =
                "is damaged or was written by another version of winstorm; choose another folder";
            return Err(ShareError::Other { path, why: why.to_string() });
        };
        if let Some(other) = definition.combinations.iter().find(|c| c.version != VERSION) {
            let why = format!(
                "contains a sweep from winstorm {}, but this is version {VERSION}; use the same \
                 version, or choose another folder",
                other.version
            );
            return Err(ShareError::Other { path: dir.to_path_buf(), why });
        }
        Ok(SharedSweep { dir: dir.to_path_buf(), blocks, definition, held: Mutex::default() })
    }

    /// Returns the first line of a block's row file. The line contains the winstorm version and the
    /// plan digest, so that a file copied from another sweep can be detected.
    fn first_line(&self, block: SeedBlock) -> String {
        let plan = self.definition.combinations.get(block.combination).and_then(|c| c.plan);
        format!("{{\"version\":\"{VERSION}\",\"plan\":\"{:016x}\"}}\n", plan.unwrap_or_default())
    }
}

impl BlockClaim<'_> {
    /// Returns whether another process has finished the block in the meantime.
    pub fn is_superseded(&self) -> bool {
        matches!(self.path.try_exists(), Ok(false))
    }

    /// Stores the result rows of the completed runs and releases the claim. `rows` must start with
    /// the block's first seed. It may cover only part of the block, or be empty.
    ///
    /// # Errors
    ///
    /// Returns an error if the rows cannot be written. No partial file is left behind.
    pub fn finish(self, rows: &[String]) -> Result<(), OutputError> {
        let Some(last) = (rows.len() as u64).checked_sub(1) else { return Ok(()) };
        let block = SeedBlock { until: self.block.from + last, ..self.block };
        let text = self.share.first_line(block) + &rows.concat();
        let path = self.share.blocks.join(block.rows_name(text.as_bytes()));
        let part = self.share.blocks.join(format!("{block}.{}.part", unique_token()));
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
        let mut held = self.share.held.lock().unwrap_or_else(PoisonError::into_inner);
        held.retain(|block| *block != self.block);
        // A leftover file is as harmless as that of a killed process.
        let _ = fs::remove_file(&self.path);
    }
}

impl MergeGuard<'_> {
    /// Returns whether the results in the folder are up to date. This requires that all result
    /// files exist, and that they were made from the blocks in `list` with the same selection of
    /// charted `metrics`.
    pub fn is_merged(&self, list: &BlockList, metrics: &[String]) -> bool {
        let stamp = fs::read_to_string(self.share.blocks.join(MERGED));
        stamp.is_ok_and(|stamp| stamp == self.stamp(list, metrics)) && is_complete(&self.share.dir)
    }

    /// Opens the shared folder so that new results can be written to it.
    ///
    /// The existing results count as out of date until [`MergeGuard::mark_merged`] is called. If
    /// that call never happens, the next process writes the results again.
    ///
    /// # Errors
    ///
    /// Fails under the same conditions as [`Folder::open`].
    pub fn folder(&self) -> Result<Folder, OutputError> {
        remove(&self.share.blocks.join(MERGED))?;
        Folder::open_shared(&self.share.dir)
    }

    /// Records that the results have been written.
    ///
    /// # Errors
    ///
    /// Returns an error if the stamp file cannot be written.
    pub fn mark_merged(self, list: &BlockList, metrics: &[String]) -> Result<(), OutputError> {
        let path = self.share.blocks.join(MERGED);
        remove(&path)?;
        RealDisk
            .write_new(&path, self.stamp(list, metrics).as_bytes())
            .map_err(failed("write", &path))
    }

    fn stamp(&self, list: &BlockList, metrics: &[String]) -> String {
        let all = (list.seeds_or(&self.share.definition.seeds), &list.done, metrics);
        format!("{:016x}\n", hash_bytes(format!("{all:?}").as_bytes()))
    }
}

/// Creates the `blocks` folder of a shared sweep atomically, by preparing it under a temporary name
/// and renaming it. If another process was faster, the rename fails, because no operating system
/// renames a folder over a non-empty one.
fn begin(dir: &Path, definition: &Sweep) -> Result<(), OutputError> {
    let ours = Folder::open_shared(dir)?;
    // A faster process writes its results only after its blocks. If these results are from one, the
    // caller finds the blocks and joins.
    if ours.has_results() {
        return Err(ours.refused(
            "it contains results that were not created with `--share`; choose another folder \
             (`winstorm chart` can compare the two), or delete this folder",
        ));
    }
    let (part, blocks) =
        (dir.join(format!("{BLOCKS_TEMP_PREFIX}{}", unique_token())), dir.join(BLOCKS));
    let header = RowWriter::header(definition);
    let made = fs::create_dir(&part)
        .and_then(|()| RealDisk.write_new(&part.join(BLOCKS_HEAD), header.as_bytes()))
        .and_then(|()| fs::rename(&part, &blocks));
    made.map_err(|error| {
        let _ = fs::remove_dir_all(&part); // Only the first error is reported.
        failed("write", &blocks)(error)
    })
}

/// Describes how the sweep in a folder (`theirs`) differs from the one that tries to join it
/// (`mine`).
fn difference(theirs: &Sweep, mine: &Sweep) -> String {
    let settings = |sweep: &Sweep| {
        Vec::from_iter(sweep.combinations.iter().map(|c| {
            let set = sweep.axes.iter().zip(&c.values).map(|(axis, it)| format!("{axis}={it}"));
            (Vec::from_iter(set).join("; "), c.plan.unwrap_or_default())
        }))
    };
    let (theirs, mine) = (settings(theirs), settings(mine));
    for (name, plan) in &theirs {
        let namesake = mine.iter().find(|it| it.0 == *name);
        if let Some((_, own)) = namesake.filter(|it| it.1 != *plan) {
            let with = if name.is_empty() { String::new() } else { format!("with `{name}` ") };
            return format!(
                "{with}the existing sweep's plan has the digest {plan:016x}, but this sweep's \
                 plan has {own:016x}"
            );
        }
    }
    for (some, others, description) in [
        (&mine, &theirs, "the existing sweep does not have the"),
        (&theirs, &mine, "this sweep lacks the existing sweep's"),
    ] {
        let mut names = some.iter().map(|it| &it.0).filter(|name| !name.is_empty());
        if let Some(name) = names.find(|name| others.iter().all(|it| it.0 != **name)) {
            return format!("{description} setting `{name}`");
        }
    }
    match theirs == mine {
        true => "the existing sweep has different expectations".to_string(),
        false => "the existing sweep lists the same settings in a different order or a different \
             number of times"
            .to_string(),
    }
}

/// Removes duplicate runs from sorted `rows`. Duplicates must agree in every field, not only in
/// their digests.
fn dedup_runs(rows: &mut Vec<Row>) -> Result<(), ShareError> {
    let run = |row: &Row| (row.combination, row.seed);
    // Compare as text, because gaps in a series are NaN, which is not equal to itself.
    let differ = |a: &Row, b: &Row| run(a) == run(b) && format!("{a:?}") != format!("{b:?}");
    if let Some([a, b]) = rows.windows(2).find(|pair| differ(&pair[0], &pair[1])) {
        return Err(ShareError::Differs { seed: a.seed, digests: [a.digest, b.digest] });
    }
    rows.dedup_by_key(|row| run(row));
    Ok(())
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
