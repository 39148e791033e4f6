//! Tests of faults, steps and workloads across protocols, and of the determinism and cost of runs.

mod branches;
mod clock_drift;
mod determinism;
mod failure_domains;
mod fault_effects;
mod fault_limits;
mod fault_targets;
#[cfg(target_os = "linux")]
mod growth;
mod host_changes;
mod isolation;
mod network_names;
mod own_names;
mod packet_costs;
pub(crate) mod random_scenarios;
mod registries;
mod restore;
mod routines;
mod scale;
mod schedules;
mod shortcuts;
mod shuffle;
mod sites;
mod timer_phases;
mod triggers;
mod workloads_and_steps;
