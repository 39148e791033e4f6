//! A client's LMHOSTS file (MS-NBTE 3.1.8, Q102725).
//!
//! Lines with `#PRE` answer before anybody is asked, and of two the later one counts (Q142061). The others
//! are read from the top when the network does not know a name, and the first one counts. Included files are
//! read once, when the table is made, and all hosts of a kind share it; a file on a server counts only while
//! that server can be reached.

mod consult;
mod load;
mod run;
pub(super) mod table;

pub use load::{LmhostsFile, LmhostsFlaw};
pub use table::Lmhosts;
