//! TODO

pub(crate) mod causes;
pub(crate) mod state;
pub(crate) mod exports;

