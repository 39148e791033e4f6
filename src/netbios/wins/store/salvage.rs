//! Record-by-record recovery of the intact parts of a damaged database.
//!
//! The tree is followed from its root as far as it is intact, and every record must match its own
//! checksum. If a page is damaged, the whole file is searched for copies of the records that belong
//! in it. Such copies exist because freed pages are not erased immediately, leaves below a damaged
//! branch are unaffected, and the journal keeps commits until their space is needed. The newest
//! copy is used, but may be older than the lost record. Finally the journal is replayed.
//!
//! Guarantees: only records that were once stored are returned, including all records in undamaged
//! pages. The version counter starts above every version that may have been assigned. All records
//! of other servers are requested again, so lost replicas return with the next pull.
//!
//! [`restore`] starts from a backup instead, and adds the newer changes that are still intact in
//! the damaged database and its journal.

use super::backup::write_database;
use super::changes::Changes;
use super::error::{StoreError, from_redb};
use super::journal::JournalContents;
use super::options::{FORMAT, SERVED_CACHE_BYTES, StoreOptions, VERSION_JUMP};
use super::overlay::Overlay;
use super::pages::{KeyRange, Pages, Root, Visitor, Widths, read_u64_le};
use super::tables::{CHECK_KEY, FORMAT_KEY, ID_KEY, META, Meta, RECORDS, unseal};
use super::{open_tables, pages, tables};
use crate::wins::record::{NameRecord, Owner, VersionId};
use redb::{ReadableDatabase, StorageBackend, TableHandle};
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;

/// A report of what [`salvage`] recovered and what was lost.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct SalvageReport {
    /// The number of records in the new database.
    pub recovered: u64,
    /// The number of recovered records that come from possibly stale pages or journal frames, and
    /// so may be older than what was lost.
    pub from_old_pages: u64,
    /// The number of records lost from the database file, or `None` if unknown. Records in missing
    /// commits are not included.
    pub lost: Option<u64>,
    /// The number of commits missing from the journal, or `None` if unknown.
    pub lost_commits: Option<u64>,
    /// The number of damaged pages or subtrees found.
    pub damaged_pages: u64,
    /// Whether the version counter was unreadable and was raised far above every version seen.
    pub counter_jumped: bool,
}

/// The encoded body of a record, and the sequence number of the commit that wrote it.
#[derive(Debug)]
struct Revision {
    sequence: u64,
    body: Vec<u8>,
}

/// The recovered records, by key.
type Records = SortedMap<Vec<u8>, Revision>;

/// Copies everything intact in a damaged database and its journal to the empty file `target`. The
/// originals are not modified.
///
/// # Errors
///
/// Returns an error if a file cannot be read or written, or if `file` is not a WINS database in the
/// current format.
pub fn salvage(
    file: &impl StorageBackend,
    journal: &impl StorageBackend,
    target: impl StorageBackend,
    address: Option<Ipv4Addr>,
) -> Result<SalvageReport, StoreError> {
    let pages = Pages::new(file)?;
    let found = JournalContents::read(journal)?;
    let mut walk = Walk::default();
    let tables = choose_tables(pages.tables());
    let meta = read_meta(&pages, tables.get(META.name()))?;
    let records = tables.get(RECORDS.name());
    match records {
        Some(&root) => pages.walk(root, Widths::VARIABLE, &mut walk)?,
        None => walk.missing.push(KeyRange::default()),
    }
    let expected = records.map(|root| root.entries);
    let mut salvaged =
        SalvageReport { damaged_pages: walk.missing.len() as u64, ..SalvageReport::default() };
    let newest = walk.records.values().map(|record| record.sequence).max().unwrap_or(0);
    let base = meta.map_or(newest, |meta| meta.sequence);
    salvaged.from_old_pages = search(&pages, &found, base, &mut walk)?;
    let in_tables = walk.records.len() as u64;
    salvaged.lost = expected.map(|expected| expected.saturating_sub(in_tables));
    let (newer, lost_commits) = found.salvage(base);
    replay(newer, &mut walk.records);
    // Only the metadata shows which commit the tables end with, and whether a journal should exist.
    let has_end = meta.is_some_and(|meta| !meta.journal || found.last() >= Some(base));
    salvaged.lost_commits = has_end.then_some(lost_commits);
    if meta.is_none() && in_tables == 0 && found.last().is_none() {
        return Err(StoreError::Foreign);
    }
    let newest = walk.records.values().map(|record| record.sequence).max().unwrap_or(0);
    let last = found.last().unwrap_or(0).max(meta.map_or(newest, |meta| meta.sequence));
    let journal_lost = meta.is_some_and(|meta| meta.journal)
        && found.last().is_none_or(|last| last < base || lost_commits > 0);
    write(target, &walk.records, |highest| {
        salvaged.counter_jumped = meta.is_none() || journal_lost;
        let known = meta.map_or(VersionId::ZERO, |meta| meta.reserved);
        let known = known.max(found.reserved());
        let jump = if salvaged.counter_jumped { VERSION_JUMP } else { 0 };
        let reserved = VersionId(known.max(highest).0.saturating_add(jump));
        let address = address.or(meta.and_then(|meta| meta.address));
        let backup = meta.is_some_and(|meta| meta.backup);
        let id = meta.and_then(|meta| meta.id);
        Meta { reserved, address, id, sequence: last, journal: false, backup }
    })
    .map(|recovered| SalvageReport { recovered, ..salvaged })
}

/// The owner of a database file, and whether the file is a backup.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct StoreIdentity {
    /// The address of the owning server, or `None` if no server has claimed the database.
    pub address: Option<Ipv4Addr>,
    /// Whether the file is a backup that has not been opened for use.
    pub is_backup: bool,
    /// The ID that a served database shares with its backups ([`StoreOptions::id`]).
    pub id: Option<u64>,
}

/// Reads the identity of a database file without modifying it. Returns `None` if the metadata is
/// missing or damaged.
///
/// # Errors
///
/// Returns an error if the file cannot be read or is in another format.
pub fn identify(file: &impl StorageBackend) -> Result<Option<StoreIdentity>, StoreError> {
    let identity =
        |meta: Meta| StoreIdentity { address: meta.address, is_backup: meta.backup, id: meta.id };
    Ok(meta_of(file)?.map(identity))
}

/// Searches every page of a damaged database, current or stale, for copies of its ID. The ID has no
/// checksum, so some of the copies may be wrong.
///
/// # Errors
///
/// Returns an error if the file cannot be read.
pub fn salvage_ids(file: &impl StorageBackend) -> Result<Vec<u64>, StoreError> {
    let pages = Pages::new(file)?;
    let mut ids = Vec::new();
    for at in pages.all() {
        let bytes = pages.read(at)?;
        let (entries, whole) = pages::leaf(&bytes, META_WIDTHS);
        let entry = entries.iter().find(|(key, _)| whole && *key == ID_KEY.as_bytes());
        ids.extend(entry.and_then(|(_, id)| read_u64_le(id, 0)));
    }
    Ok(ids)
}

/// Returns the sequence number of the last commit in a database file and its journal, or `None` if
/// the metadata or a required journal is missing. Neither file is modified.
///
/// # Errors
///
/// Returns an error if a file cannot be read or is in another format.
pub fn last_commit(
    file: &impl StorageBackend,
    journal: &impl StorageBackend,
) -> Result<Option<u64>, StoreError> {
    let meta = meta_of(file)?;
    let journaled = JournalContents::read(journal)?.last();
    let complete = meta.filter(|meta| !meta.journal || journaled >= Some(meta.sequence));
    Ok(complete.map(|meta| meta.sequence.max(journaled.unwrap_or(0))))
}

/// Creates a database in the empty file `target` from a backup, and adds any newer data that is
/// still intact in the damaged database `file` and its `journal`. Returns the number of records.
/// The three inputs are not modified.
///
/// If the tables in `file` are intact and newer than the backup, the backup's records are not used,
/// because deleted names would reappear. The version counter starts above every version that may
/// have been assigned.
///
/// # Errors
///
/// Returns an error if the backup is not a WINS database, is damaged or belongs to another server,
/// or if a file cannot be read or written.
pub fn restore(
    file: &impl StorageBackend,
    journal: &impl StorageBackend,
    backup: impl StorageBackend,
    target: impl StorageBackend,
    options: &StoreOptions,
) -> Result<u64, StoreError> {
    if super::has_zero_magic(&backup)? {
        return Err(StoreError::Foreign);
    }
    let (copy, copied) = open_tables(Overlay::new(backup)?, SERVED_CACHE_BYTES)?;
    copied.check_owner(options)?;
    let found = JournalContents::read(journal)?;
    let pages = Pages::new(file)?;
    let mut walk = Walk::default();
    let tables = choose_tables(pages.tables());
    // Treat metadata in another format as missing.
    let meta = read_meta(&pages, tables.get(META.name())).unwrap_or_default();
    let root = tables.get(RECORDS.name());
    if let Some(&root) = root {
        pages.walk(root, Widths::VARIABLE, &mut walk)?;
    }
    let last = found.last().max(meta.map(|meta| meta.sequence)).unwrap_or(0);
    // A backup that is ahead comes from another incarnation of the database, unless the IDs prove
    // otherwise. Sequence numbers cannot be compared in that case.
    let id = meta.and_then(|meta| meta.id);
    let comparable = last >= copied.sequence || (id.is_some() && id == copied.id);
    let later = |meta: &Meta| !comparable || meta.sequence > copied.sequence;
    let whole = root.is_some() && walk.missing.is_empty() && meta.as_ref().is_some_and(later);
    let mut records = Records::new();
    if !whole {
        let snapshot = copy.begin_read().map_err(from_redb)?;
        tables::each_record(&snapshot, &[], 0, &mut |key, sequence, body| {
            NameRecord::decode(&[key, body].concat()).map_err(|_| tables::bad_record())?;
            let sequence = if comparable { sequence } else { 0 };
            records.insert(key.to_vec(), Revision { sequence, body: body.to_vec() });
            Ok(())
        })?;
    }
    for (key, stored) in walk.records {
        if whole || !comparable || stored.sequence > copied.sequence {
            records.insert(key, stored);
        }
    }
    let known = if comparable { copied.sequence } else { 0 };
    replay(found.salvage(meta.map_or(known, |meta| meta.sequence)).0, &mut records);
    write(target, &records, |highest| {
        let stored = meta.map_or(VersionId::ZERO, |meta| meta.reserved);
        let known = stored.max(copied.reserved).max(found.reserved()).max(highest);
        Meta {
            reserved: VersionId(known.0.saturating_add(VERSION_JUMP)),
            address: options.address.or(copied.address),
            id: copied.id.or(id),
            // Start above every frame that may remain in the old journal.
            sequence: last.max(copied.sequence),
            journal: false,
            backup: false,
        }
    })
}

const META_WIDTHS: Widths = Widths { key: None, value: Some(8) };

/// The intact records and the damaged key ranges found in the tree of records.
#[derive(Debug, Default)]
struct Walk {
    records: Records,
    missing: Vec<KeyRange>,
}

impl Visitor for Walk {
    fn leaf(&mut self, entries: &[(&[u8], &[u8])], whole: bool) -> bool {
        let mut good = whole;
        for (key, sealed) in entries {
            match validate_record(key, sealed) {
                Some(revision) => drop(self.records.insert(key.to_vec(), revision)),
                None => good = false,
            }
        }
        good
    }
    fn missing(&mut self, range: KeyRange) {
        self.missing.push(range);
    }
}

/// Returns the contents of a stored record if it matches its checksum and decodes.
fn validate_record(key: &[u8], sealed: &[u8]) -> Option<Revision> {
    let (sequence, body) = unseal(key, sealed)?;
    NameRecord::decode(&[key, body].concat()).ok()?;
    Some(Revision { sequence, body: body.to_vec() })
}

/// Chooses the database commit from which to salvage, and returns its tables. The current commit is
/// preferred, unless it lacks the table of name records.
fn choose_tables(mut slots: Vec<SortedMap<String, Root>>) -> SortedMap<String, Root> {
    let good = slots.iter().position(|tables| tables.contains_key(RECORDS.name()));
    good.map_or_else(SortedMap::new, |slot| slots.swap_remove(slot))
}

fn meta_of(file: &impl StorageBackend) -> Result<Option<Meta>, StoreError> {
    let pages = Pages::new(file)?;
    read_meta(&pages, choose_tables(pages.tables()).get(META.name()))
}

/// Reads the metadata table at `root`. Returns `None` if the table is missing or damaged.
fn read_meta(
    pages: &Pages<'_, impl StorageBackend>,
    root: Option<&Root>,
) -> Result<Option<Meta>, StoreError> {
    let Some(&root) = root else { return Ok(None) };
    let numbers = pages.read_named(root, META_WIDTHS, |bytes| read_u64_le(bytes, 0))?;
    // An intact table in another format is not damage.
    match numbers.get(FORMAT_KEY) {
        Some(&found) if found != FORMAT && !numbers.contains_key(CHECK_KEY) => {
            Err(StoreError::OtherFormat { found })
        }
        _ => Ok(Meta::from_numbers(&numbers)),
    }
}

/// Recovers records that were on damaged pages by searching for other copies of them. Adds the
/// copies to `walk` and returns their number.
///
/// The search covers every page of the file, and the journal's commits up to sequence number
/// `base`.
fn search(
    pages: &Pages<'_, impl StorageBackend>,
    found: &JournalContents,
    base: u64,
    walk: &mut Walk,
) -> Result<u64, StoreError> {
    if walk.missing.is_empty() {
        return Ok(0);
    }
    let is_lost = |key: &[u8]| {
        !walk.records.contains_key(key) && walk.missing.iter().any(|range| range.contains(key))
    };
    let mut copies = Records::new();
    for at in pages.all() {
        let bytes = pages.read(at)?;
        for (key, sealed) in pages::leaf(&bytes, Widths::VARIABLE).0 {
            if is_lost(key)
                && let Some(copy) = validate_record(key, sealed)
                && copies.get(key).is_none_or(|known| known.sequence < copy.sequence)
            {
                copies.insert(key.to_vec(), copy);
            }
        }
    }
    for (sequence, mut changes) in found.commits_up_to(base) {
        changes.records.retain(|key, _| is_lost(key));
        replay([(sequence, changes)], &mut copies);
    }
    let copied = copies.len() as u64;
    walk.records.extend(copies);
    Ok(copied)
}

/// Applies the journal's `commits` to `records`.
///
/// A change is skipped if the stored record comes from the same or a later commit. This check is
/// needed when the database's metadata is lost, because it is then unknown which commits have
/// already been applied.
fn replay(commits: impl IntoIterator<Item = (u64, Changes)>, records: &mut Records) {
    for (sequence, changes) in commits {
        for (key, body) in changes.records {
            if records.get(&*key).is_some_and(|stored| stored.sequence >= sequence) {
                continue;
            }
            match body {
                Some(body) => {
                    drop(records.insert(key.into(), Revision { sequence, body: body.into() }))
                }
                None => drop(records.remove(&*key)),
            }
        }
    }
}

/// Writes the new database and returns the number of records. `meta` builds the metadata from the
/// highest version of any record.
fn write(
    target: impl StorageBackend,
    records: &Records,
    meta: impl FnOnce(VersionId) -> Meta,
) -> Result<u64, StoreError> {
    let mut highest = VersionId::ZERO;
    let mut owners = SortedMap::new();
    for (key, Revision { body, .. }) in records {
        if let Ok(record) = NameRecord::decode(&[&**key, &**body].concat()) {
            highest = highest.max(record.version);
            // Reset each owner's highest version to zero, so that lost replicas are pulled again.
            owners.insert(record.owner, VersionId::ZERO);
        }
    }
    let meta = meta(highest);
    owners.remove(&Owner(meta.address.unwrap_or(Ipv4Addr::UNSPECIFIED)));
    let count = write_database(target, &owners, &meta, |put| {
        for (key, record) in records.iter() {
            put(key, record.sequence.min(meta.sequence), &record.body)?;
        }
        Ok(())
    })?;
    Ok(count as u64)
}
