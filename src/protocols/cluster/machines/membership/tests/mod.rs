//! In-memory tests of the membership protocol on whole clusters.

mod harness;
mod joins;
mod messages;
mod regroups;
mod sweeps;
