//! The document from which a plan was loaded, and the edits that ask "what if".

pub(crate) mod assumption;
pub(crate) mod scenario_source;
pub(crate) mod variation;
