//! The commands that explain a run: `why`, `show` and `shrink`.

pub(crate) mod diff;
pub(crate) mod failure_selection;
pub(crate) mod onset;
pub(crate) mod show;
pub(crate) mod shrink;
pub(crate) mod why;
