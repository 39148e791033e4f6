//! Swarm testing (Groce et al., ISSTA 2012): each seed enables only some fault families, because
//! one kind of fault can mask what another would reveal.
//!
//! Budgets keep the faults within what the system promises to survive, and all faults heal before
//! the end.

use winstorm_base::{Odds, RngFactory, SimDuration, SimTime};
use winstorm_sim::HostId;

/// The swarm settings, which select a subset of a scenario's faults for each seed.
#[derive(Clone, Debug)]
pub struct SwarmPlan {
    /// The fault families, in file order.
    pub families: Vec<FaultFamily>,
    /// The time by which all faults have ended, and after which none begins.
    pub heal_at: SimTime,
    /// The limits within which the system promises to survive faults.
    pub budgets: Vec<FaultBudget>,
    /// Whether a fault that would exceed a budget is suppressed. If `false`, the fault occurs
    /// anyway, and the run is then checked only for safety properties.
    pub withholds: bool,
}

/// A set of faults that a seed enables either entirely or not at all.
#[derive(Clone, Debug)]
pub struct FaultFamily {
    /// The name of the family in the scenario.
    pub name: String,
    /// The probability that a seed enables the family.
    pub odds: Odds,
}

/// A limit on the number and duration of faults.
#[derive(Clone, Debug)]
pub struct FaultBudget {
    /// The description shown to users.
    pub description: String,
    /// The hosts that the budget covers, sorted. `None` counts faults regardless of their target.
    pub hosts: Option<Vec<HostId>>,
    /// The maximum number of `hosts` that faults may affect at the same time, or `None` for no
    /// limit.
    ///
    /// If the budget lists no hosts, this is the maximum number of simultaneous faults.
    pub at_once: Option<u64>,
    /// The maximum duration of each fault, or `None` for no limit.
    pub lasts: Option<SimDuration>,
}

impl SwarmPlan {
    /// Returns the names of the families enabled in a run. Each family draws from its own random
    /// number stream.
    pub fn families_of(&self, streams: &RngFactory) -> Vec<&str> {
        let is_on = |family: &&FaultFamily| {
            streams.stream(&format!("swarm/{}", family.name)).bernoulli(family.odds)
        };
        self.families.iter().filter(is_on).map(|family| family.name.as_str()).collect()
    }
}
