//! The protocol-independent steps, workloads and conditions, which any scenario can use.

pub(crate) mod conditions;
mod invariants;
mod investigator;
mod registry;
mod routine;
mod steps;
mod workloads;

pub use crate::investigation::questions::{FailedService, UnreplicatedValue, UnstartedService};

use crate::plugin::hooks::{Instrumentation, Investigator, PacketFormat, Plugin, Tracing};
use crate::plugin::keyword::Keywords;

/// The keyword of the condition that no invariant is violated.
pub const INVARIANTS_HOLD: &str = "invariants_hold";

/// Returns the plugin for the faults, steps, workloads and conditions of hosts and the network.
#[inline(never)]
pub fn common_plugin() -> &'static Plugin {
    &COMMON
}

const COMMON: Plugin = Plugin {
    keywords: Keywords {
        faults: crate::faults::FAULTS,
        steps: steps::STEPS,
        workloads: workloads::WORKLOADS,
        conditions: conditions::CONDITIONS,
        ..Keywords::EMPTY
    },
    tracing: Tracing {
        // The TCP segments without data, and the packets that no plugin recognizes.
        packets: PacketFormat {
            kinds: &["connect", "connected", "ack", "close", "reset", "unknown"],
            ..PacketFormat::NONE
        },
        write_kinds: &[crate::plan::trigger::WriteKind {
            name: "registry hive",
            has_file: |path| path.starts_with("config/"),
        }],
        ..Tracing::EMPTY
    },
    ..Plugin::named("common")
};

/// Returns the plugin for registry steps and conditions.
#[inline(never)]
pub fn registries_plugin() -> &'static Plugin {
    &REGISTRIES
}

const REGISTRIES: Plugin = Plugin {
    keywords: Keywords {
        steps: registry::STEPS,
        conditions: conditions::REGISTRY_CONDITIONS,
        ..Keywords::EMPTY
    },
    instrumentation: Instrumentation { history: investigator::history, ..Instrumentation::EMPTY },
    investigator: Investigator { answer: investigator::answer, ..Investigator::EMPTY },
    ..Plugin::named("registry")
};
