//! Formats that only WINS and NetBT use: replication, partner discovery and LMHOSTS files.

pub mod discovery;
pub mod lmhosts;
pub mod replication;
