//! Turns a real network into a scenario.
//!
//! Each module uses only those before it:
//!
//! | module | contents |
//! | --- | --- |
//! | `traffic` | reads packet captures into tables of observations |
//! | `audit` | finds the clients in those tables that still depend on WINS |
//! | `facts` | what the sources state, as plain data with the file and line of every fact |
//! | `formats`, `observed` | read files, and pulls and captures, into facts |
//! | `network` | merges the facts into one network |
//! | `text` | writes the network as a scenario, with the same advice on names as the audit |
//! | `cluster` | writes the facts about a failover cluster as a scenario of their own |
//! | `anonymous` | replaces names and addresses, so that a scenario can be shared |
//! | `retire` | searches a scenario for the changes that make a retirement plan safe |
//!
//! Guarantees: the scenario loads; once it has settled, its servers hold the records of the
//! sources, except for those it lists; and anything that no source states is marked as guessed.
//! Links, firewalls and browsing are not imported.
//!
//! This crate is internal to winstorm and promises no stability.

pub mod anonymous;
pub mod audit;
mod cluster;
pub mod facts;
pub mod formats;
mod network;
mod observed;
pub mod retire;
mod text;
pub mod traffic;

pub use cluster::{ClusterImportError, is_about_cluster};
pub use text::{ImportedScenario, unread_files};
