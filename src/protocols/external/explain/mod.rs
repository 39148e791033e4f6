//! Shows programs in tables and lanes ([`state`]) and diagrams ([`topology`]), [`exports`] their files, and
//! finds the [`causes`] of the failures in which they take part.

pub(crate) mod causes;
pub(crate) mod exports;
pub(crate) mod state;
pub(crate) mod topology;
