//! Determines which clients still depend on WINS, from what [`crate::traffic`] observed, and what
//! to do first.
//!
//! The number of queries proves nothing, because a client queries WINS for every short name. Each
//! query is instead evaluated by what else could answer it; `docs/guide/audit.md` has the rules. Reports
//! are written one client at a time, so that none is held in memory whole.

mod clients;
mod data;
mod limits;
mod tasks;
mod text;
mod verdict;

pub use clients::WinsAudit;
pub(crate) use tasks::{UNDERSCORE_ADVICE, fits_dns};
pub(crate) use verdict::{NameVerdict, is_through_dns};
