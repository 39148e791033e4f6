//! The cluster service on simulated hosts.
//!
//! | module | contents |
//! | --- | --- |
//! | `site` | what the nodes of a cluster share, including the clients' paths to them (`access`) |
//! | `service` | the service on one node; `dispatch` carries out the outputs of its state machine |
//! | `storage` | its local and shared disks; `shares` reaches quorum shares and witnesses |
//! | `registry` | its use of the node's registry, with the index `key_watches` |
//! | `resources` | the code of each type of resource |
//! | `events` | what the service reports to the history |
//! | `admin` | the installation of a cluster (`install`), and calls from outside |
//! | `current` | queries on the current state of a cluster |

pub(crate) mod access;
pub mod admin;
pub mod current;
mod dispatch;
pub mod events;
mod install;
mod key_watches;
pub(crate) mod registry;
pub(crate) mod resources;
pub(crate) mod service;
mod shares;
pub mod site;
pub(crate) mod sql_server;
pub(crate) mod storage;
