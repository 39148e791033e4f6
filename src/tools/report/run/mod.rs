//! The output files of one run.

pub(crate) mod charts;
pub(crate) mod files;
pub(crate) mod json;
