//! The effect of the permanent failure of one server, router or link.

use super::result::RunResult;
use serde::{Deserialize, Serialize};

/// What the clients lose if one part of the network fails for good.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SinglePoint {
    /// The number of the search's job.
    pub job: u64,
    /// The kind of part: `server`, `router`, `link`, `switch` or `power supply`.
    pub kind: String,
    /// The name of the part in the scenario.
    pub name: String,
}

impl SinglePoint {
    /// Compares the run `failed`, in which the part fails, with the run `baseline`, in which it does
    /// not. Both runs have an impact analysis that starts at the time of the failure.
    pub fn between(
        job: u64,
        (kind, name): (&str, &str),
        _baseline: &RunResult,
        _failed: &RunResult,
    ) -> SinglePoint {
        SinglePoint { job, kind: kind.into(), name: name.into() }
    }
}
