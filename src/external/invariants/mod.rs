//! Invariants that need only packets, so that they apply to any implementation of a protocol.
//!
//! The checkers see what hosts send and receive, when hosts start and stop, and their clocks, but never
//! the state of a server. They send nothing, so a violation shows only when a client asks.

mod leases;
mod masters;
mod names;

use winstorm_scenario::InvariantSet;

pub(crate) use names::{NameMessage, is_wins_server};

pub(crate) const SETS: &[InvariantSet] = &[names::SET, masters::SET, leases::SET];
