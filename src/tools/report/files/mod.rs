//! The file formats that other tools read, and the choice of output files.

pub(crate) mod csv;
pub mod pcapng;
pub(crate) mod perfetto;
pub(crate) mod set;
