//! The membership of whole clusters in memory: see [`around`].

mod around;
mod joins;
mod messages;
mod regroups;
mod sweeps;
