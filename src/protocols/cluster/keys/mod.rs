//! What a scenario can say about clusters, and the plan that is read from it.
//!
//! | module | contents |
//! | --- | --- |
//! | `grammar` | the keys of a cluster's tables; `keywords` has the words that are their values |
//! | `plan` | a cluster after it has been read; `describe` puts it into words |
//! | `lowering` | the reading and checking of the tables; `publish` informs other plugins |
//! | `faults` | the faults of adapters, disks, monitors and applications |
//! | `steps` | an administrator's requests and repairs |
//! | `facts` | what steps and conditions record about themselves in the plan |
//! | `invariant` | the names of the invariants |
//! | `clients` | the clients of each group, and the effect of faults on their paths |
//! | `setup` | the hooks that read clusters and install them in a world |

pub(crate) mod clients;
pub(crate) mod describe;
pub(crate) mod facts;
pub(crate) mod faults;
pub(crate) mod grammar;
pub(crate) mod invariant;
pub(crate) mod keywords;
pub(crate) mod lowering;
pub mod plan;
mod publish;
pub(crate) mod setup;
mod sql_server;
pub(crate) mod steps;
