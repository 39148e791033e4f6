//! Swarm testing (Groce and others, ISSTA 2012): each seed has only some families of faults, because one kind
//! of fault hides what another would show. Budgets keep faults within what is promised to be survived, and in
//! the end all heal.

use super::types::HostRef;
use winstorm_base::{Odds, SimDuration, SimTime, Streams};

/// How the faults of a scenario are thinned out.
#[derive(Debug)]
pub struct SwarmPlan {
    /// In the order of the file.
    pub families: Vec<FaultFamily>,
    /// No fault begins from then on, and all are over.
    pub heal_at: SimTime,
    /// What is promised to be survived.
    pub budgets: Vec<FaultBudget>,
    /// Whether a fault beyond a budget is withheld. If not it happens, and only safety is judged.
    pub withholds: bool,
}

/// Faults that a seed has all of, or none.
#[derive(Debug)]
pub struct FaultFamily {
    /// Its name.
    pub name: String,
    /// How many seeds have it.
    pub odds: Odds,
}

/// How much may be broken.
#[derive(Debug)]
pub struct FaultBudget {
    /// In words.
    pub says: String,
    /// Of which hosts, in order; `None` counts faults, whatever they hit.
    pub hosts: Option<Vec<HostRef>>,
    /// How many at a time.
    pub at_once: Option<u64>,
    /// For how long each.
    pub lasts: Option<SimDuration>,
}

impl SwarmPlan {
    /// The families that a run has. Each draws from a stream of its own.
    pub fn families_of(&self, streams: Streams) -> Vec<&str> {
        let is_on =
            |it: &&FaultFamily| streams.stream(&format!("swarm/{}", it.name)).chance(it.odds);
        self.families.iter().filter(is_on).map(|family| family.name.as_str()).collect()
    }
}
