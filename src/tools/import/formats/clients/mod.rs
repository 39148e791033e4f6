//! The settings and name tables of single computers.

pub(crate) mod adapter_csv;
pub(crate) mod adapters;
pub(crate) mod host_files;
pub(crate) mod ipconfig;
pub(crate) mod listing;
pub(crate) mod lmhosts;
pub(crate) mod nbtstat;
