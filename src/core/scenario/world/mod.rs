//! The network and the hosts of a plan, as plain data from which a world is built.

pub(crate) mod failover;
pub(crate) mod failure_domain;
pub(crate) mod later_windows;
pub(crate) mod registry_file;
pub(crate) mod service_description;
pub(crate) mod site;
pub(crate) mod target;
pub(crate) mod types;
pub(crate) mod world_plan;
