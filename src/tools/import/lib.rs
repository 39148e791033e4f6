//! Turns a real network into a scenario.
//!
//! Files (`formats`) as well as pulls and captures (`observed`) are read into [`facts`]. `model`
//! merges the facts into one network, and `text` writes it. [`retire`] searches a scenario for the
//! changes that make a retirement plan safe. The facts about a failover cluster become a scenario of
//! their own, in `cluster`.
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
