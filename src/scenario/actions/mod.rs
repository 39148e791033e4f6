//! The protocol-independent steps, workloads and conditions, which any scenario can use.

mod conditions;
mod invariants;
mod registry;
mod steps;
mod workloads;

use crate::{Instrumentation, Plugin};

/// The plugin for the faults, steps, workloads and conditions of hosts and the network.
pub static COMMON: Plugin = Plugin {
    faults: crate::faults::FAULTS,
    steps: steps::STEPS,
    workloads: workloads::WORKLOADS,
    conditions: conditions::CONDITIONS,
    instrumentation: Instrumentation { oracle: invariants::oracle, ..Instrumentation::EMPTY },
    ..Plugin::EMPTY
};

/// The plugin for registry steps and conditions.
pub static REGISTRIES: Plugin =
    Plugin { steps: registry::STEPS, conditions: conditions::REGISTRY_CONDITIONS, ..Plugin::EMPTY };
