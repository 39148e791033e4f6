//! Who still depends on WINS: verdicts on what [`crate::traffic`] saw, and what to do first.
//!
//! The number of queries proves nothing, since a client asks WINS for every short name: each question is
//! judged by who else could answer it. `docs/audit.md` has the rules. Reports come in pieces, a client
//! each, so that none is in memory as a whole.

mod clients;
mod data;
mod limits;
mod tasks;
mod text;
mod verdict;

pub use clients::WinsAudit;
pub use tasks::fits_dns;
pub use verdict::{NameVerdict, is_through_dns};
