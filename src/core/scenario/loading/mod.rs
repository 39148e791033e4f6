//! Turns the text of a scenario into a plan, or reports all its errors. Nothing here runs a world.

pub(crate) mod additions;
pub(crate) mod cascading_errors;
pub(crate) mod expansion_limits;
pub(crate) mod include;
pub(crate) mod load;
pub(crate) mod normalize;
pub(crate) mod overrides;
pub(crate) mod required_plugins;
pub(crate) mod source_paths;
pub(crate) mod templates;
pub(crate) mod variants;
