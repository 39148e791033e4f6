//! Reading and writing the tables in the `redb` file.
//!
//! | table | key | value |
//! | --- | --- | --- |
//! | `meta` | one of the `*_KEY` constants | a number; `check` is a checksum of all the others |
//! | `records` | the record's key | a sealed record: see [`seal`] |
//! | `owners` | the owner's address as a number | the highest version seen from that owner |

use super::changes::Changes;
use super::error::{StoreError, damaged, from_redb};
use super::options::{FORMAT, FORMAT_WITHOUT_SOURCES, StoreOptions, VERSION_JUMP};
use crate::machines::wins::maintenance::schedule::Schedule;
use crate::machines::wins::record::{NameRecord, Owner, VersionId};
use crate::machines::wins::server::LoadedStore;
use redb::{Database, ReadableDatabase, ReadableTable, Table, TableDefinition};
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;

pub(super) const META: TableDefinition<&str, u64> = TableDefinition::new("meta");
pub(super) const RECORDS: TableDefinition<&[u8], &[u8]> = TableDefinition::new("records");
pub(super) const OWNERS: TableDefinition<u32, u64> = TableDefinition::new("owners");

/// The key of the file format version.
pub(super) const FORMAT_KEY: &str = "winstorm-wins-format";
/// The `meta` table key for the end of the reserved version IDs. This server has never assigned a
/// higher version.
const RESERVED_KEY: &str = "reserved-version";
/// The key of the owning server's address.
const ADDRESS_KEY: &str = "server-address";
/// The key of the sequence number of the last commit in these tables.
const SEQUENCE_KEY: &str = "sequence";
/// The key of the journal state: 1 if a journal may hold later commits, 2 in a backup, and 0 if the
/// file is complete by itself.
const JOURNAL_KEY: &str = "journal";
/// The `meta` table key for the random number that identifies a real server's database and its
/// backups. The entry is optional and is not covered by the checksum, so that programs that do not
/// know the entry can still read the file.
const ID_KEY: &str = "database-id";
/// The start of a key that spells out the ID; see [`id_label`]. The key's value is not used.
const ID_LABEL_PREFIX: &str = "winstorm-database-id:";
/// The length in bytes of the result of [`id_label`].
pub(super) const ID_LABEL_LEN: usize = ID_LABEL_PREFIX.len() + ID_DIGITS + 8;
const ID_DIGITS: usize = 16;
/// The keys of a real server's [`Schedule`]. Like the ID, they are optional and have no checksum.
const SCHEDULE_KEYS: [&str; 3] = ["in-service-since", "last-scavenging", "last-backup"];
/// The key of the CRC-32 of all other entries.
const CHECK_KEY: &str = "check";

/// The metadata of a database.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Meta {
    pub reserved: VersionId,
    pub address: Option<Ipv4Addr>,
    pub id: Option<u64>,
    pub sequence: u64,
    pub journal: bool,
    /// Whether the file is a backup. If so, the server may have assigned further version IDs since
    /// the backup was made.
    pub backup: bool,
    /// Whether the records may have sources, which decides the format version.
    pub has_sources: bool,
}

impl Meta {
    fn numbers(&self) -> Vec<(&'static str, u64)> {
        let mut numbers = vec![
            (FORMAT_KEY, if self.has_sources { FORMAT } else { FORMAT_WITHOUT_SOURCES }),
            (RESERVED_KEY, self.reserved.0),
            (SEQUENCE_KEY, self.sequence),
            (JOURNAL_KEY, if self.backup { 2 } else { u64::from(self.journal) }),
        ];
        numbers.extend(self.address.map(|address| (ADDRESS_KEY, u64::from(address.to_bits()))));
        numbers.sort_unstable();
        numbers
    }

    /// Parses the entries of a `meta` table. Returns `None` if they are incomplete or fail the
    /// checksum.
    fn from_numbers(numbers: &SortedMap<String, u64>) -> Option<Meta> {
        let number = |key: &str| numbers.get(key).copied();
        let address = number(ADDRESS_KEY).map(|bits| Ipv4Addr::from_bits(bits as u32));
        let meta = Meta {
            reserved: VersionId(number(RESERVED_KEY)?),
            address,
            id: number(ID_KEY),
            sequence: number(SEQUENCE_KEY)?,
            journal: number(JOURNAL_KEY)? == 1,
            backup: number(JOURNAL_KEY)? == 2,
            has_sources: number(FORMAT_KEY)? == FORMAT,
        };
        let whole = number(CHECK_KEY)? == checksum(&meta.numbers());
        whole.then_some(meta)
    }

    /// Returns this metadata, updated for a server that is about to use the database.
    ///
    /// If the database is a backup or was restored, the version counter is advanced by a large step
    /// so that no version is assigned twice. The database of a real server, which has an ID, gets
    /// the latest format.
    pub(super) fn in_use(self, restored: bool) -> Meta {
        let jump = if self.backup || restored { VERSION_JUMP } else { 0 };
        let reserved = VersionId(self.reserved.0.saturating_add(jump));
        Meta { reserved, backup: false, has_sources: self.id.is_some(), ..self }
    }

    /// Refuses a database that belongs to another server, unless `options` allow adopting it.
    pub(super) fn check_owner(&self, options: &StoreOptions) -> Result<(), StoreError> {
        match (options.address, self.address) {
            (Some(own), Some(found)) if own != found && !options.adopt => {
                Err(StoreError::OtherServer { found, own })
            }
            _ => Ok(()),
        }
    }

    fn write(&self, table: &mut Table<'_, &'static str, u64>) -> Result<(), redb::Error> {
        let numbers = self.numbers();
        for &(key, number) in &numbers {
            table.insert(key, number)?;
        }
        if let Some(id) = self.id {
            table.insert(ID_KEY, id)?;
            table.insert(id_label(id).as_str(), 0)?;
        }
        table.insert(CHECK_KEY, checksum(&numbers))?;
        Ok(())
    }
}

/// Returns the text by which the ID can be found in a damaged file: a prefix, then the ID and its
/// CRC-32 in hexadecimal.
pub(super) fn id_label(id: u64) -> String {
    format!("{ID_LABEL_PREFIX}{id:016x}{:08x}", crc32fast::hash(&id.to_be_bytes()))
}

/// Returns the ID if `bytes` is an intact result of [`id_label`].
pub(super) fn parse_id_label(bytes: &[u8]) -> Option<u64> {
    let digits = bytes.strip_prefix(ID_LABEL_PREFIX.as_bytes())?.get(..ID_DIGITS)?;
    let id = u64::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()?;
    (bytes == id_label(id).as_bytes()).then_some(id)
}

fn checksum(numbers: &[(&str, u64)]) -> u64 {
    let mut hasher = crc32fast::Hasher::new();
    for (key, number) in numbers {
        hasher.update(key.as_bytes());
        hasher.update(&number.to_be_bytes());
    }
    u64::from(hasher.finalize())
}

/// Writes the stored form of a record's value to `buf`.
///
/// The form is a 4-byte CRC-32 of the key and of everything that follows, then the sequence number
/// of the commit (7 bits per byte, with the top bit clear in the last byte), then `body`.
///
/// `redb` verifies its own checksums only when it opens a file, so this one keeps later damage out of
/// backups. The overhead is 7 bytes per record for the first two million commits.
pub(super) fn seal(key: &[u8], sequence: u64, body: &[u8], buf: &mut Vec<u8>) {
    buf.clear();
    buf.extend_from_slice(&[0; 4]);
    let mut rest = sequence;
    while rest >= 0x80 {
        buf.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    buf.push(rest as u8);
    buf.extend_from_slice(body);
    let crc = seal_checksum(key, &buf[4..]);
    buf[..4].copy_from_slice(&crc.to_be_bytes());
}

/// Validates a record value that `seal` wrote, and returns its commit sequence number and its body.
/// Returns `None` if the checksum does not match or the value is malformed.
fn unseal<'a>(key: &[u8], sealed: &'a [u8]) -> Option<(u64, &'a [u8])> {
    let (crc, rest) = sealed.split_first_chunk::<4>()?;
    if u32::from_be_bytes(*crc) != seal_checksum(key, rest) {
        return None;
    }
    let mut sequence = 0;
    let mut shift = 0;
    for (at, &byte) in rest.iter().enumerate().take(10) {
        sequence |= u64::from(byte & 0x7F) << shift;
        shift += 7;
        if byte & 0x80 == 0 {
            return Some((sequence, &rest[at + 1..]));
        }
    }
    None
}

fn seal_checksum(key: &[u8], rest: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(key);
    hasher.update(rest);
    hasher.finalize()
}

/// Creates the tables of a new database.
pub(super) fn create(database: &Database, meta: &Meta) -> Result<(), redb::Error> {
    let transaction = database.begin_write()?;
    meta.write(&mut transaction.open_table(META)?)?;
    transaction.open_table(RECORDS)?;
    transaction.open_table(OWNERS)?;
    transaction.commit()?;
    Ok(())
}

/// Writes `changes` and, if given, `meta` in one transaction.
pub(super) fn write(
    database: &Database,
    changes: &Changes,
    meta: Option<&Meta>,
    sequence: u64,
) -> Result<(), redb::Error> {
    let transaction = database.begin_write()?;
    {
        let mut table = transaction.open_table(RECORDS)?;
        let mut sealed = Vec::new();
        for (key, body) in &changes.records {
            match body {
                Some(body) => {
                    seal(key, sequence, body, &mut sealed);
                    drop(table.insert(&**key, &*sealed)?);
                }
                None => drop(table.remove(&**key)?),
            }
        }
        if !changes.owners.is_empty() {
            write_owners(&mut transaction.open_table(OWNERS)?, &changes.owners)?;
        }
        if let Some(schedule) = changes.schedule {
            let mut table = transaction.open_table(META)?;
            for (key, number) in SCHEDULE_KEYS.into_iter().zip(schedule.numbers()) {
                table.insert(key, number)?;
            }
        }
        if let Some(meta) = meta {
            meta.write(&mut transaction.open_table(META)?)?;
        }
    }
    Ok(transaction.commit()?)
}

fn write_owners(
    table: &mut Table<'_, u32, u64>,
    owners: &SortedMap<Owner, Option<VersionId>>,
) -> Result<(), redb::Error> {
    for (owner, maximum) in owners {
        match maximum {
            Some(maximum) => drop(table.insert(owner.0.to_bits(), maximum.0)?),
            None => drop(table.remove(owner.0.to_bits())?),
        }
    }
    Ok(())
}

/// Reads the metadata. Returns `None` if the database has no tables.
///
/// # Errors
///
/// Returns an error if the file is not a WINS database, is in another format, or its metadata fails
/// the checksum.
pub(super) fn read_meta(database: &Database) -> Result<Option<Meta>, StoreError> {
    let numbers = || -> Result<Option<SortedMap<String, u64>>, redb::Error> {
        let transaction = database.begin_read()?;
        if transaction.list_tables()?.next().is_none() {
            return Ok(None);
        }
        let table = match transaction.open_table(META) {
            Err(redb::TableError::Storage(error)) => return Err(error.into()),
            Err(_) => return Ok(Some(SortedMap::new())),
            Ok(table) => table,
        };
        let mut numbers = SortedMap::new();
        for entry in table.iter()? {
            let (key, number) = entry?;
            numbers.insert(key.value().to_owned(), number.value());
        }
        Ok(Some(numbers))
    };
    let Some(numbers) = numbers().map_err(from_redb)? else { return Ok(None) };
    match numbers.get(FORMAT_KEY) {
        None => Err(StoreError::Foreign),
        Some(&(FORMAT | FORMAT_WITHOUT_SOURCES)) => match Meta::from_numbers(&numbers) {
            Some(meta) => Ok(Some(meta)),
            None => Err(damaged("its metadata does not match its checksum")),
        },
        Some(&found) => Err(StoreError::OtherFormat { found }),
    }
}

/// Loads all records and owners from the tables, with the changes in `newer` applied on top.
pub(super) fn load(database: &Database, newer: &[&Changes]) -> Result<LoadedStore, StoreError> {
    let transaction = database.begin_read().map_err(from_redb)?;
    let mut records = Vec::new();
    let mut bytes = Vec::new();
    each_record(&transaction, newer, 0, &mut |key, _, body| {
        bytes.clear();
        bytes.extend_from_slice(key);
        bytes.extend_from_slice(body);
        records.push(NameRecord::decode(&bytes).map_err(|error| damaged(error.to_string()))?);
        Ok(())
    })?;
    let maxima = read_owners(&transaction, newer).map_err(from_redb)?.into_iter().collect();
    let stored = read_schedule(&transaction).map_err(from_redb)?;
    let schedule = newer.iter().rev().find_map(|changes| changes.schedule).or(stored);
    Ok(LoadedStore { records, maxima, schedule, ..LoadedStore::default() })
}

fn read_schedule(transaction: &redb::ReadTransaction) -> Result<Option<Schedule>, redb::Error> {
    let table = transaction.open_table(META)?;
    let mut numbers = [0; 3];
    for (key, number) in SCHEDULE_KEYS.into_iter().zip(&mut numbers) {
        let Some(stored) = table.get(key)? else { return Ok(None) };
        *number = stored.value();
    }
    Ok(Some(Schedule::from_numbers(numbers)))
}

/// A callback that receives a record's key, the sequence number of its commit, and its body.
pub(super) type RecordSink<'a> = dyn FnMut(&[u8], u64, &[u8]) -> Result<(), StoreError> + 'a;

/// Calls `visit` for every record in the table, with the changes in `newer` applied on top. The
/// records from `newer` come last, and are given the sequence number `newer_sequence`.
pub(super) fn each_record(
    transaction: &redb::ReadTransaction,
    newer: &[&Changes],
    newer_sequence: u64,
    visit: &mut RecordSink<'_>,
) -> Result<(), StoreError> {
    let mut changed = SortedMap::new();
    changed.extend(
        newer.iter().flat_map(|changes| &changes.records).map(|(key, body)| (&**key, body)),
    );
    let table = transaction.open_table(RECORDS).map_err(from_redb)?;
    for entry in table.iter().map_err(from_redb)? {
        let (key, sealed) = entry.map_err(from_redb)?;
        if !changed.contains_key(key.value()) {
            let (sequence, body) = unseal(key.value(), sealed.value()).ok_or_else(bad_record)?;
            visit(key.value(), sequence, body)?;
        }
    }
    for (key, body) in changed {
        if let Some(body) = body {
            visit(key, newer_sequence, body)?;
        }
    }
    Ok(())
}

fn bad_record() -> StoreError {
    damaged("a record does not match its checksum")
}

/// Reads the highest version of each owner, with the changes in `newer` applied on top.
pub(super) fn read_owners(
    transaction: &redb::ReadTransaction,
    newer: &[&Changes],
) -> Result<SortedMap<Owner, VersionId>, redb::Error> {
    let mut owners = SortedMap::new();
    for entry in transaction.open_table(OWNERS)?.iter()? {
        let (owner, maximum) = entry?;
        owners.insert(Owner(Ipv4Addr::from_bits(owner.value())), VersionId(maximum.value()));
    }
    for (&owner, &maximum) in newer.iter().flat_map(|changes| &changes.owners) {
        match maximum {
            Some(maximum) => owners.insert(owner, maximum),
            None => owners.remove(&owner),
        };
    }
    Ok(owners)
}
