//! Output folders, and the file formats that other tools read.

pub(crate) mod csv;
pub(crate) mod folder;
pub(crate) mod journal;
pub(crate) mod json;
pub(crate) mod output;
pub mod pcapng;
pub(crate) mod perfetto;
