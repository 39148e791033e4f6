//! Database errors, with messages written for the administrator who has to resolve them.

use super::journal::{JOURNAL_FORMAT, OLDEST_JOURNAL_FORMAT};
use super::options::FORMAT;
use std::io;
use std::net::Ipv4Addr;
use thiserror::Error;

/// An error that prevents a database from being used.
#[derive(Debug, Error)]
pub enum StoreError {
    /// The file is not a winstorm WINS database.
    #[error("this file is not a winstorm WINS database")]
    Foreign,
    /// A file exists at the path of the database's journal, but it is not a winstorm journal.
    #[error("the file at the path of the database's journal is not a winstorm journal")]
    ForeignJournal,
    /// The file is from another version of this program.
    #[error("the database has format {found}, but this program reads format {FORMAT}")]
    OtherFormat {
        /// The file's format.
        found: u64,
    },
    /// The journal is from another version of this program.
    #[error(
        "the journal has format {found}, but this program reads formats {OLDEST_JOURNAL_FORMAT} and \
         {JOURNAL_FORMAT}"
    )]
    OtherJournalFormat {
        /// The journal's format.
        found: u8,
    },
    /// The database belongs to a server with another address (Q140971).
    #[error("the database belongs to the WINS server {found}, but this server is {own}")]
    OtherServer {
        /// The address stored in the database.
        found: Ipv4Addr,
        /// The address of the server that tried to open the database.
        own: Ipv4Addr,
    },
    /// The file is a winstorm WINS database, but is damaged.
    #[error("the database is damaged: {0}")]
    Damaged(String),
    /// The disk is full or a quota is exceeded.
    #[error("the disk is full")]
    Full,
    /// The disk or the file system failed.
    #[error("the database cannot be read or written: {0}")]
    Io(String),
    /// Another program has the database open.
    #[error("the database is open in another program")]
    InUse,
}

impl StoreError {
    /// Returns `true` if the database or journal file belongs to another program, so that a
    /// different path is needed.
    pub fn is_foreign(&self) -> bool {
        matches!(self, StoreError::Foreign | StoreError::ForeignJournal)
    }

    /// Returns `true` if another version of this program wrote the database or its journal.
    pub fn is_other_format(&self) -> bool {
        matches!(self, StoreError::OtherFormat { .. } | StoreError::OtherJournalFormat { .. })
    }
}

impl From<io::Error> for StoreError {
    fn from(error: io::Error) -> StoreError {
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => StoreError::Full,
            io::ErrorKind::InvalidData => StoreError::Foreign,
            io::ErrorKind::UnexpectedEof => damaged("the file is truncated"),
            _ => StoreError::Io(error.to_string()),
        }
    }
}

impl From<redb::BackendError> for StoreError {
    fn from(error: redb::BackendError) -> StoreError {
        io::Error::from(error).into()
    }
}

pub(super) fn damaged(what: impl Into<String>) -> StoreError {
    StoreError::Damaged(what.into())
}

pub(super) fn from_redb(error: impl Into<redb::Error>) -> StoreError {
    match error.into() {
        redb::Error::Io(error) => error.into(),
        redb::Error::Corrupted(what) => StoreError::Damaged(what),
        redb::Error::UpgradeRequired(_) => StoreError::Foreign,
        redb::Error::DatabaseAlreadyOpen => StoreError::InUse,
        redb::Error::RepairAborted => damaged("its repair was aborted"),
        redb::Error::TableDoesNotExist(_) | redb::Error::TableTypeMismatch(_) => {
            StoreError::Foreign
        }
        error => StoreError::Io(error.to_string()),
    }
}
