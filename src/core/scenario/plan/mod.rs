//! The plan: a resolved scenario, from which worlds are built and driven.

pub(crate) mod assumption;
pub(crate) mod entry;
pub(crate) mod expectation;
pub(crate) mod facts;
pub(crate) mod failover;
pub(crate) mod failure_domain;
pub(crate) mod fault;
pub(crate) mod installed;
pub(crate) mod later_windows;
pub(crate) mod memory;
pub(crate) mod memory_use;
pub(crate) mod registry_file;
pub(crate) mod scenario_plan;
pub(crate) mod service_description;
pub(crate) mod site;
pub(crate) mod source;
pub(crate) mod step;
pub(crate) mod swarm;
pub(crate) mod target;
pub(crate) mod trigger;
pub(crate) mod types;
pub(crate) mod variation;
pub(crate) mod workload;
pub(crate) mod world_plan;
