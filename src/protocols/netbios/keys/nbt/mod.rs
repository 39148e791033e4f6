//! The keys of NetBT clients and domains, the steps and workloads on names, and their plan.

pub mod client_config;
mod controllers;
pub mod describe;
pub mod keywords;
mod lmhosts;
pub(crate) mod lookups;
pub mod plan;
pub mod possible_holders;
pub mod resolver;
pub mod steps;
pub mod targets;
pub mod warnings;
