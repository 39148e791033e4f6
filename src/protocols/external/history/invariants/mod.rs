//! The invariant that programs do not fail, and the invariants that need only packets, so that they
//! apply to any implementation of a protocol.
//!
//! The ledgers of the latter see what hosts send and receive, when hosts start and stop, and their
//! clocks, but never the state of a server. They send nothing, so a violation shows only when a
//! client asks.

mod leases;
mod masters;
mod names;

use super::catalogue::FAILURES;
use winstorm_scenario::{Checking, Invariant, InvariantSet};

pub(crate) use names::{NameMessage, is_wins_server};

/// No program crashes, hangs or exits with an unexpected code.
pub(crate) const PROGRAM_RUNS: Invariant =
    Invariant { name: "program-runs", description: "external programs must not fail" };

const OF_PROGRAMS: InvariantSet = InvariantSet {
    invariants: &[PROGRAM_RUNS],
    checking: Checking::Always { title: PROGRAM_RUNS.description, violations: &FAILURES },
    apply_to: |plan| plan.has_programs(),
    ledger: None,
};

pub(crate) const SETS: &[InvariantSet] = &[OF_PROGRAMS, names::SET, masters::SET, leases::SET];
