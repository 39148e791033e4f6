//! winstorm: a deterministic discrete-event simulator for Windows name resolution and failover.
//!
//! This crate is the public API. The `winstorm-*` crates behind it promise no stability. It exports
//! what the examples and the guide to plugins need; a hook whose types are missing here serves the
//! built-in protocols, and may change.
//!
//! # Running a scenario from a test
//!
//! ```
//! let text = r#"
//!     title = "a client registers its names"
//!     duration = "5min"
//!     subnet.office = "10.1.0.0/24"
//!     host.server = { on = "office", wins = true }
//!     host.client = { on = "office", boot = "00:01", nbt = { servers = ["server"] } }
//!     expect = [{ reach = "the client is registered", registered = { hosts = "client" } }]
//! "#;
//! let scenario = winstorm::Scenario::from_text(&winstorm::plugins(), text, &[]).unwrap();
//! // The same scenario and seed always produce the same run.
//! assert_eq!(scenario.assert_passes(1).digest, scenario.run(1).digest);
//! ```
//!
//! The default feature `cli` adds the command line, with the importers and the server of `view`. A
//! test compiles sooner without it: set `default-features = false`.
//!
//! # Adding a protocol
//!
//! A protocol is a [`plugin::Plugin`]. Pass it to `cli::main_with` for a program with all of
//! winstorm's commands, or to [`Plugins::with`] for tests. See `docs/development/plugins.md` and
//! `examples/ntp`.
//!
//! ```
//! use winstorm::plugin::{Plugin, Port};
//!
//! static ECHO: Plugin = Plugin { ports: &[Port::Udp(7)], ..Plugin::named("echo") };
//! static RIVAL: Plugin = Plugin { ports: &[Port::Udp(7)], ..Plugin::named("rival") };
//!
//! let error = winstorm::plugins().with(&ECHO).unwrap().with(&RIVAL).unwrap_err();
//! assert_eq!(error.to_string(), "plugin `echo` and plugin `rival` both claim UDP port 7");
//! ```

#![warn(missing_docs)]

#[cfg(feature = "cli")]
#[macro_use]
extern crate winstorm_console;

#[cfg(feature = "cli")]
pub mod cli;
mod runner;

pub use runner::Scenario;
pub use winstorm_scenario::metrics::{ExpectationResult, RunResult, Verdict, Violation};
pub use winstorm_scenario::{Diagnostics, PluginError, Plugins};

/// Time, random numbers and the interface of sans-IO state machines.
pub mod machine {
    pub use winstorm_base::{
        Limit, Machine, Now, Outbox, RngFactory, RngStream, SimDuration, SimTime, WallTime,
    };
}

/// Simulated hosts, the services that run on them and the events that they emit.
pub mod sim {
    pub use winstorm_base::CpuWork;
    pub use winstorm_registry::KeyPath;
    pub use winstorm_sim::net::{
        PacketHeader, StreamEvent, SubnetId, TcpConfig, TcpStreamId, Transport,
    };
    pub use winstorm_sim::{
        Addressees, Cloner, Handle, Host, HostContext, HostEvent, HostEventKind, HostId, LogEntry,
        ProtocolEvent, Received, Service, StopKind, Subscription, Topic, TopicReader, World,
    };
}

/// The keys of the scenario language, the parsed document and errors about it.
pub mod language {
    pub use winstorm_language::PluginKeys as Keys;
    pub use winstorm_language::document::{Entry, Item, Span, Table};
    pub use winstorm_language::grammar::{ContributedKeys, Kind, key};
    #[doc(hidden)]
    pub use winstorm_language::keys::__derive;
    pub use winstorm_language::keys::{Keys, Spanned, Value};
    pub use winstorm_language::parameters::keyword_enum;
    pub use winstorm_scenario::{Diagnostic, Keyword, keyword, table_keyword};
}

/// The declaration of a plugin, and the services, actions and invariants that it adds to a plan.
pub mod plugin {
    pub use winstorm_base::source_checksum;
    pub use winstorm_scenario::{
        ActionContext, Checking, Condition, ConditionEvaluation, Detail, Fault, FaultPlan, History,
        HostHistory, HostTarget, HostView, InstalledService, Instrumentation, Invariant,
        InvariantSet, Investigator, KeywordMatch, Keywords, NextWork, PerHostCondition, Plan,
        PlanBuilder, Plugin, Port, Probe, ProbeSource, ReadPass, Recording, Reported, Reporting,
        Setup, Step, Tracing, Undo, View, Workload, WorldBuilder, WorldPlan, WriteKind, host_at,
    };
    pub use winstorm_scenario::{
        Alternative, Approximation, Assumption, AssumptionKind, Edit, PacketFormat,
        ServiceDescription, ServiceRole, Variation,
    };
    pub use winstorm_wire::NameError;
}

/// The explanation of failures: the questions that a plugin answers or asks.
pub mod diagnosis {
    pub use winstorm_scenario::metrics::{CauseKind, CauseRole, CriticalPath};
    pub use winstorm_scenario::{
        FailedInvariant, FailedLookup, FailedMetric, Inquiry, Suspect, Unreachable,
    };
}

/// The definition and collection of metrics, and the descriptions that reports use.
pub mod metrics {
    pub use winstorm_scenario::Annotation;
    pub use winstorm_scenario::metrics::definition::metrics;
    pub use winstorm_scenario::metrics::distribution::Distribution;
    pub use winstorm_scenario::metrics::{
        Heading, IncidentKind, Metric, NameEntries, PacketDescription, PacketFields, Readings,
        StateTableHeader, StateTables, Violation,
    };
}

/// Returns the plugins that the `winstorm` program is built with.
///
/// The order of the list is the order in which services are installed, so digests depend on it.
pub fn plugins() -> Plugins {
    Plugins::new(&[
        winstorm_netbios::wins_plugin(),
        winstorm_netbios::nbt_plugin(),
        winstorm_netbios::names_plugin(),
        winstorm_scenario::actions::common_plugin(),
        winstorm_scenario::actions::registries_plugin(),
        winstorm_cluster::plugin(),
        winstorm_cluster::repairs_plugin(),
        winstorm_dhcp::plugin(),
        winstorm_browser::mailslots_plugin(),
        winstorm_browser::plugin(),
        winstorm_dns::plugin(),
        winstorm_connections::plugin(),
        winstorm_external::plugin(),
    ])
    .expect("the built-in plugins do not conflict")
}
