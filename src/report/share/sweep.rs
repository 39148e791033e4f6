//! A sweep in a shared folder: its header, and the merging of its blocks of rows.

use super::blocks::BlockList;
use super::store::{BlockStore, ShareError};
use crate::files::folder::{SWEEP_HEAD, blocks_head};
use crate::sweep::{RowWriter, SweepHeader, resume_rows};
use std::path::{Path, PathBuf};
use winstorm_base::hash_bytes;
use winstorm_scenario::metrics::Catalogue;
use winstorm_scenario::metrics::studies::merge::MergeError;
use winstorm_scenario::metrics::studies::sweep::{LINES_SEEDS_MAX, Row, Sweep, VERSION};

/// A handle to a sweep in a shared folder.
#[derive(Debug)]
pub struct SharedSweep {
    /// The blocks, which are numbered by seed.
    pub store: BlockStore,
    /// The sweep's definition, without any run results. The process that started the shared sweep
    /// wrote this definition.
    definition: Sweep,
}

impl SharedSweep {
    /// Opens the shared sweep in `dir`, or returns `None` if there is none.
    ///
    /// # Errors
    ///
    /// Returns an error if the header cannot be read, or was written by another version of
    /// winstorm, whose rows may have a different meaning.
    pub fn find(catalogue: &Catalogue, dir: &Path) -> Result<Option<SharedSweep>, ShareError> {
        if blocks_head(dir) != Some(SWEEP_HEAD) {
            return Ok(None);
        }
        SharedSweep::read(catalogue, dir).map(Some)
    }

    /// Joins the shared sweep in `dir`, or starts it there if there is none yet. `definition` is the
    /// definition of the sweep, without any runs.
    ///
    /// # Errors
    ///
    /// Returns an error if the folder is not writable, or contains files that winstorm did not
    /// write, other results or another sweep.
    pub fn join(dir: &Path, definition: &Sweep) -> Result<SharedSweep, ShareError> {
        BlockStore::create(dir, (SWEEP_HEAD, &RowWriter::header(definition)), true)?;
        let share = SharedSweep::read(&definition.catalogue, dir)?;
        let mut mine = definition.clone();
        mine.seeds = share.definition.seeds.clone();
        if Sweep::merge(vec![share.definition.clone(), mine]) == Err(MergeError::Plans) {
            let why = format!(
                "contains a sweep of a different scenario or with different settings: {}; choose \
                 another folder",
                difference(&share.definition, definition)
            );
            return Err(ShareError::Other { path: share.store.dir, why });
        }
        share.store.ensure_usable()?;
        Ok(share)
    }

    /// Returns the stamp of the results that are made from the blocks in `list` with the selection
    /// of charted `metrics`.
    pub fn stamp(&self, list: &BlockList, metrics: &[String], files: crate::FileSet) -> String {
        let all = (list.seeds_or(&self.definition.seeds), &list.done, metrics, files);
        format!("{:016x}\n", hash_bytes(format!("{all:?}").as_bytes()))
    }

    /// Merges the finished blocks of `list` into a sweep. Also returns the damaged files, which are
    /// skipped.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be read or belongs to another sweep, or if a run appears
    /// twice with different results.
    pub fn gather(&self, list: &BlockList) -> Result<(Sweep, Vec<PathBuf>), ShareError> {
        let mut sweep = self.definition.clone();
        let mut damaged = Vec::new();
        sweep.seeds = list.seeds_or(&sweep.seeds);
        for (block, name) in &list.done {
            let (path, text) = self.store.read(*block, name)?;
            let Some(text) = text else {
                damaged.push(path);
                continue;
            };
            let before = sweep.rows.len();
            let has_own_header = match self.store.first_line(*block) {
                Some(head) => resume_rows(&mut sweep, head, &text, &self.store.dir).is_ok(),
                None => false,
            };
            let runs = sweep.rows[before..].iter().map(|row| (row.combination as usize, row.seed));
            let expected_runs = (block.from..=block.until).map(|seed| (block.combination, seed));
            if !has_own_header || !runs.eq(expected_runs) {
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
        let (path, head) = BlockStore::header(dir, SWEEP_HEAD)?;
        let is_valid = |sweep: &Sweep| {
            let fits =
                sweep.combinations.iter().all(|setting| setting.values.len() == sweep.axes.len());
            let is_whole = sweep.shard.is_none() && sweep.compared.is_none();
            fits && is_whole && !sweep.combinations.is_empty() && !sweep.seeds.is_empty()
        };
        let header = serde_json::from_slice::<SweepHeader>(&head).ok();
        let Some(definition) =
            header.map(|header| header.sweep(catalogue.clone())).filter(is_valid)
        else {
            let why =
                "is damaged or was written by another version of winstorm; choose another folder";
            return Err(ShareError::Other { path, why: why.to_string() });
        };
        if let Some(other) =
            definition.combinations.iter().find(|setting| setting.version != VERSION)
        {
            let why = format!(
                "contains a sweep from winstorm {}, but this is version {VERSION}; use the same \
                 version, or choose another folder",
                other.version
            );
            return Err(ShareError::Other { path: dir.to_path_buf(), why });
        }
        let first_lines = definition.combinations.iter().map(|setting| {
            let plan = setting.plan.unwrap_or_default();
            format!("{{\"version\":\"{VERSION}\",\"plan\":\"{plan:016x}\"}}\n")
        });
        Ok(SharedSweep { store: BlockStore::new(dir, first_lines.collect()), definition })
    }
}

/// A setting of a sweep, as [`difference`] compares it.
#[derive(PartialEq)]
struct Setting {
    name: String,
    /// The digest of the plan.
    plan: u64,
}

fn settings(sweep: &Sweep) -> Vec<Setting> {
    let mut settings = Vec::new();
    for combination in &sweep.combinations {
        let values = sweep.axes.iter().zip(&combination.values);
        let name = Vec::from_iter(values.map(|(axis, value)| format!("{axis}={value}"))).join("; ");
        settings.push(Setting { name, plan: combination.plan.unwrap_or_default() });
    }
    settings
}

/// Describes how the sweep in a folder (`theirs`) differs from the one that tries to join it
/// (`mine`).
fn difference(theirs: &Sweep, mine: &Sweep) -> String {
    let (theirs, mine) = (settings(theirs), settings(mine));
    for Setting { name, plan } in &theirs {
        let namesake = mine.iter().find(|setting| setting.name == *name);
        if let Some(Setting { plan: own, .. }) = namesake
            && own != plan
        {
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
        let mut names = some.iter().map(|setting| &setting.name).filter(|name| !name.is_empty());
        if let Some(name) = names.find(|name| others.iter().all(|setting| setting.name != **name)) {
            return format!("{description} setting `{name}`");
        }
    }
    if theirs == mine {
        "the existing sweep has different expectations".to_string()
    } else {
        "the existing sweep lists the same settings in a different order or a different number of \
         times"
            .to_string()
    }
}

/// Removes duplicate runs from sorted `rows`. Duplicates must agree in every field, not only in
/// their digests.
fn dedup_runs(rows: &mut Vec<Row>) -> Result<(), ShareError> {
    let run = |row: &Row| (row.combination, row.seed);
    // Compare as text, because gaps in a series are NaN, which is not equal to itself.
    let differ = |a: &Row, b: &Row| run(a) == run(b) && format!("{a:?}") != format!("{b:?}");
    if let Some([a, b]) = rows.windows(2).find(|pair| differ(&pair[0], &pair[1])) {
        return Err(ShareError::Differs {
            unit: "seed",
            number: a.seed,
            digests: [a.digest, b.digest],
        });
    }
    rows.dedup_by_key(|row| run(row));
    Ok(())
}
