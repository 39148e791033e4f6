//! The format version, options and limits of the WINS database.

use std::net::Ipv4Addr;

/// The number of bytes by which the journal file grows at a time. The step is large enough that the
/// file's length changes only about once per thousand commits.
const JOURNAL_STEP: u64 = 1 << 19;

/// The file format version of a real server's database, and of the records in its journal.
pub(super) const FORMAT: u64 = 3;

/// The format whose records have no sources, and which is otherwise the same. Simulated databases keep
/// it, and a real server upgrades it by changing the number. Files in any other format are refused.
pub(super) const FORMAT_WITHOUT_SOURCES: u64 = 2;

/// The page cache size of a simulated database. The server keeps every record in memory and reads
/// the file only at start-up, so a few pages for the upper levels of the tree suffice.
pub(super) const CACHE_BYTES: usize = 64 * 1024;

/// The page cache size, in bytes, of a real server's database. The cache can be large because a
/// process has only one such database, and it needs to be large because checkpoints touch much of
/// the tree.
pub(super) const SERVED_CACHE_BYTES: usize = 32 << 20;

/// The journal size, in bytes, at which its changes are due to be written to the database file (a
/// checkpoint).
///
/// The size is large enough that one checkpoint covers many commits. It is small enough that the
/// changes fit easily in memory and can be replayed within a second.
const JOURNAL_BYTES: u64 = 16 << 20;

/// The amount added to the version counter when the server cannot know which versions it has
/// already assigned, for example after a restore from a backup.
///
/// This is far more than a server assigns in a year, yet a negligible part of the 2^64 possible
/// versions.
pub const VERSION_JUMP: u64 = 1 << 32;

/// A summary of what a commit wrote.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct CommitSummary {
    /// The ticket of the last change that the commit made durable, for
    /// `WinsInput::Durable`.
    pub ticket: u64,
    /// The number of records stored or removed.
    pub records: usize,
    /// The number of owners whose highest version was written.
    pub owners: usize,
}

/// Options for opening the database of a real server with `WinsStore::open_journaled`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct StoreOptions {
    /// The server's address. A database that belongs to another address is refused (Q140971).
    pub address: Option<Ipv4Addr>,
    /// Whether to take over a database that belongs to another address instead of refusing it.
    pub adopt: bool,
    /// Whether the database is an older copy, for example from a restored disk image.
    ///
    /// The server may have assigned more version IDs after the copy was made. To avoid reusing
    /// them, the version counter advances by [`VERSION_JUMP`]. This flag is not needed for a
    /// `Backup`, which is detected automatically.
    pub restored: bool,
    /// The ID to give the database if it has none. Backups inherit it.
    pub id: Option<u64>,
    /// Whether opening fails with `StoreError::Damaged` if the database file is missing or empty.
    /// If `false`, a new database is created.
    pub must_exist: bool,
    /// The size of the in-memory cache of database pages, in bytes.
    pub cache_bytes: usize,
    /// The journal size at which a checkpoint is due.
    pub journal_bytes: u64,
    /// The number of bytes by which the journal grows, at least 1. Free space at its start is
    /// reused first.
    pub journal_step: u64,
}

impl Default for StoreOptions {
    fn default() -> StoreOptions {
        StoreOptions {
            address: None,
            adopt: false,
            restored: false,
            id: None,
            must_exist: false,
            cache_bytes: SERVED_CACHE_BYTES,
            journal_bytes: JOURNAL_BYTES,
            journal_step: JOURNAL_STEP,
        }
    }
}
