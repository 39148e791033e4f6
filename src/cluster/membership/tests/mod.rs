//! In-memory tests of the membership protocol on whole clusters.

mod around;
mod joins;
mod messages;
mod regroups;
mod sweeps;
