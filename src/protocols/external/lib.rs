//! Runs external programs, such as Samba and dnsmasq, on simulated hosts.
//!
//! A program either runs unmodified, with its system calls intercepted, or exchanges lines of JSON with
//! the simulator. In both cases simulated time is stopped while the program runs. The crate also has
//! the invariants that need only packets, and therefore apply to any implementation of a protocol.
//!
//! Programs run only on Linux on x86-64. The scenario keys and the invariants exist on every platform.
//! See `docs/guide/programs.md`.
//!
//! This crate is internal to winstorm and promises no stability.

mod host;
mod keys;
mod history;
mod explain;

// Most of a program's plan is used only to run it.
#![cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu")),
    allow(dead_code)
)]


use keys::{keywords, setup};
use history::{recorder, invariants};
use explain::{state, exports};
use winstorm_scenario::metrics::Heading;
use winstorm_scenario::{Instrumentation, Investigator, Keywords, Plugin, Reporting};

/// Returns the plugin. It must follow the plugins whose services a program replaces.
#[inline(never)]
pub fn plugin() -> &'static Plugin {
    &EXTERNAL
}

const EXTERNAL: Plugin = Plugin {
    keywords: Keywords { conditions: &[keywords::PROGRAM_LOGGED], ..Keywords::EMPTY },
    setup: Some(&setup::ProgramSetup),
    instrumentation: Instrumentation {
        history: recorder::history,
        metrics: &[(Heading::NETWORK, recorder::METRICS)],
        measure: recorder::measure,
        invariant_sets: invariants::SETS,
        ..Instrumentation::EMPTY
    },
    investigator: Investigator {
        answer: recorder::answer,
        // The other histories would take a host with a program for one without a server.
        answers_first: true,
        ..Investigator::EMPTY
    },
    reporting: Reporting {
        state: state::state,
        lane: state::lane,
        topology: setup::topology,
        approximations: setup::approximations,
        programs: setup::identities,
        exports: exports::exports,
        ..Reporting::EMPTY
    },
    ..Plugin::named("external")
};
