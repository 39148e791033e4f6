//! A client's LMHOSTS file (MS-NBTE 3.1.8, Q102725).
//!
//! `#PRE` lines are consulted before the network, and the last matching one wins (Q142061). The
//! other lines are searched from the top when the network cannot resolve a name, and the first
//! match wins.
//!
//! Included files are read once, when the table is built, and all hosts of a kind share the table.
//! A file on a server counts only while that server is reachable.

mod consult;
mod load;
mod run;
pub(super) mod table;

pub use load::{LmhostsFile, LmhostsLineError};
pub use table::Lmhosts;
