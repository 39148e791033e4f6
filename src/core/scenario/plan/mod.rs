//! The plan: a world together with its workloads, faults, steps and expectations.

pub(crate) mod choice;
pub(crate) mod entry;
pub(crate) mod expectation;
pub(crate) mod facts;
pub(crate) mod fault;
pub(crate) mod installed;
pub(crate) mod memory;
pub(crate) mod memory_use;
pub(crate) mod reliability;
pub(crate) mod routine;
pub(crate) mod scenario_plan;
pub(crate) mod step;
pub(crate) mod swarm;
pub(crate) mod trigger;
pub(crate) mod workload;
