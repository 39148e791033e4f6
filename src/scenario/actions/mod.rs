//! What operators, users and clients do in any scenario, whatever protocols run.

mod conditions;
mod registry;
mod rules;
mod steps;
mod workloads;

use crate::{Protocol, Watching};

/// What happens to machines and between them.
pub static COMMON: Protocol = Protocol {
    faults: crate::faults::FAULTS,
    steps: steps::STEPS,
    workloads: workloads::WORKLOADS,
    conditions: conditions::CONDITIONS,
    watching: Watching { witness: rules::witness, ..Watching::NOTHING },
    ..Protocol::NOTHING
};

/// What happens to registries.
pub static REGISTRIES: Protocol = Protocol {
    steps: registry::STEPS,
    conditions: conditions::REGISTRY_CONDITIONS,
    ..Protocol::NOTHING
};
