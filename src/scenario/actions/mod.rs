//! The protocol-independent steps, workloads and conditions, which any scenario can use.

mod conditions;
mod registry;
mod rules;
mod steps;
mod workloads;

use crate::{Protocol, Watching};

/// The plugin for the faults, steps, workloads and conditions of hosts and the network.
pub static COMMON: Protocol = Protocol {
    faults: crate::faults::FAULTS,
    steps: steps::STEPS,
    workloads: workloads::WORKLOADS,
    conditions: conditions::CONDITIONS,
    watching: Watching { witness: rules::witness, ..Watching::NOTHING },
    ..Protocol::NOTHING
};

/// The plugin for registry steps and conditions.
pub static REGISTRIES: Protocol = Protocol {
    steps: registry::STEPS,
    conditions: conditions::REGISTRY_CONDITIONS,
    ..Protocol::NOTHING
};
