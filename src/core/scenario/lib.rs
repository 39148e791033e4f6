//! Scenario files: a strict TOML-based language, precise diagnostics, and expansion into a
//! [`Plan`].
//!
//! Loading resolves every name to an index, fills in defaults, expands templates and reports all
//! errors at once. The resulting plan is plain data from which the world is built. An inconsistent
//! scenario never produces a plan.
//!
//! This crate also defines the [`Plugin`] API, and depends on no protocol.
//!
//! | folder | contents |
//! | --- | --- |
//! | `source` | the document of a loaded scenario; edits, variations and assumptions |
//! | `world` | the plan of the network, the hosts and the sites |
//! | `wording` | the words for amounts and hosts |
//! | `runtime` | the means by which faults and steps change a world |
//! | `metrics` | the definitions of metrics, and the results of a run as data |
//! | `plan` | the whole plan: the world with its workloads, faults, steps and expectations |
//! | `observation` | the interfaces of histories, conditions and invariants |
//! | `investigation` | the questions of `why`, and the causes that all protocols share |
//! | `plugin` | the hooks of a protocol |
//! | `lower` | turns a document into a plan |
//! | `faults` | the faults that need no protocol |
//! | `actions` | the steps, workloads and conditions that need none |
//! | `expansion` | the output of `check --expand` |
//! | `loading` | files, includes and overrides |
//! | `reference` | the reference pages |
//!
//! Each folder uses only those before it, with three exceptions. They have one reason: a plan holds the
//! functions of its plugins, and those functions receive the plan.
//!
//! - `metrics` uses [`Plan`] and [`FaultPlan`], because a definition says which plans can record its metric.
//! - `plan` holds its [`Plugins`], and [`Condition`]s and other functions of a [`View`].
//! - `plugin` names [`PlanBuilder`] as an argument of hooks, and the builder calls other plugins in turn.
//!
//! Only the items that the `winstorm` crate re-exports are a stable API.
//!
//! # Example
//!
//! ```
//! use winstorm_scenario::{Plugins, actions::common_plugin, load};
//!
//! let text = r#"
//!     title = "three hosts"
//!     duration = "1h"
//!     subnet.office = "10.1.0.0/24"
//!     host."client-{1..3}".on = "office"
//! "#;
//! let plugins = Plugins::new(&[common_plugin()]).unwrap();
//! let plan = load(&plugins, "office.toml", text, &[], &|_| Err("no files".into())).unwrap();
//! assert_eq!(plan.hosts[2].name, "client-3");
//! ```

pub mod actions;
mod expansion;
mod faults;
mod investigation;
mod loading;
mod lower;
pub mod metrics;
pub mod observation;
mod plan;
mod plugin;
mod reference;
mod runtime;
mod source;
mod wording;
mod world;

pub use expansion::{changes, explain, host_row};
pub use investigation::inquiry::{
    CrashedService, FailedInvariant, FailedMetric, HostStopped, HostUnavailable, Inquiry,
    LeaseOption, MissingAddress, MissingName, ServiceSelector, UnavailableService, UnexpectedEvent,
    Unreachable,
};
pub use loading::additions::Additions;
pub use loading::load::{Loader, SweepPlan, load, load_file, load_sweep, load_text, read_text};
pub use lower::pace::{PaceKeys, WorkPace};
pub use lower::{PlanBuilder, bundle_members, disk_params, netbios_uppercase};
pub use metrics::lookups::FailedLookup;
pub use metrics::violation::Invariant;
pub use observation::condition::{
    AffectedHosts, AffectedNames, Condition, ConditionEvaluation, Confirmation, EventFilter,
    IntervalCondition, Level, MetricCondition, NameFilter, Offenders, PerHostCondition, Tally,
    View, ViewFn, first_mismatch,
};
pub use observation::history::{
    Deadlines, Detail, History, HistorySink, Recording, RecordingOutputs,
};
pub use observation::host_history::{
    EntryAboutPeer, HostHistory, HostOutage, LoggedEvents, ReachedLimit,
};
pub use observation::host_view::{HostView, NameReader};
pub use observation::invariant::{Checking, InvariantLog, InvariantSet};
pub use plan::choice::PartChoice;
pub use plan::entry::EntryRef;
pub use plan::expectation::{ExpectKind, ExpectPlan, Moment, Period};
pub use plan::facts::{
    AffectedPart, Boots, ConnectsToHost, CoversIncidents, DependsOnHistory, Edits, Facts,
    FailsSite, Moves, NamesWanted, NeedsFixedAddress, ObservesPackets, PartitionSides,
    PerformsLookups, PropagationDelay, RelaysRequests, SetsClocks,
};
pub use plan::fault::{Fault, FaultPlan, FaultSchedule, off_already};
pub use plan::installed::{InstalledPlan, InstalledService};
pub use plan::memory::MemoryEstimate;
pub use plan::memory_use::MemoryUse;
pub use plan::reliability::{Rate, Reliability, YEAR};
pub use plan::scenario_plan::Plan;
pub use plan::step::{EffectCheck, Step, StepPlan};
pub use plan::workload::{
    ConnectsTo, NextWork, Probe, ProbePlan, ProbeSource, Workload, WorkloadPlan,
};
pub use plugin::conflicts::PluginError;
pub use plugin::list::Plugins;
pub use plugin::resilience::{
    ApplicationFailure, Defect, FindRecoveries, FindReplication, HostTest, Lifetime, Maintenance,
    Margin, Memory, Placement, Procedure, Remedy, Remember, ReplicatingServer, Resilience,
    TimedStep,
};
pub use plugin::setup::{
    Cells, EntityKind, EntryDescription, ExplainSections, IdleService, KeywordMatch, ReadPass,
    Reported, Setup, WorldBuilder,
};
pub use reference::{KeyHelp, advanced_reference, key_index, reference};
pub use runtime::drawn::{DrawnActions, DrawnFault, WorkloadAction};
pub use runtime::impairments::DiskImpairment;
pub use runtime::occurrence::{Occurrence, Undo};
pub use source::scenario_source::{FileSource, InputFile, ScenarioSource};
pub use winstorm_language::diagnose::{Diagnostic, Diagnostics, closing_line, nearest};
pub use winstorm_language::document::Span;
pub use winstorm_language::limits::{Amount, Bounds, CountRange, Figure, Limit, LimitValue};
pub use winstorm_language::paths::{is_replaced, keys_of, path_of};
pub use winstorm_language::schema::{SCHEMA_TITLE, schema};
pub use wording::amounts;
pub use wording::describer::{Describer, describe_hosts, hosts_by_name};
pub use wording::values::{data_of, value_name};
pub use world::failover::{
    FailoverSet, NodesAndWitness, PlannedFailover, ServingEnded, VirtualServer, VirtualServerRef,
    VirtualServerState,
};
pub use world::failure_domain::{FailureDomain, FailureDomainKind, FailureDomains};
pub use world::later_windows::LaterWindows;
pub use world::registry_file::{
    KEEPS_OLD_VALUE, RegistryFile, RegistryOrigin, RegistryValues, known_key, service_key,
};
pub use world::service_description::{NameServer, ServiceDescription, ServiceRole};
pub use world::site::{CloudService, SiteFailure, SitePlan, is_in_lost_site};
pub use world::world_plan::{
    Boot, ClockPlan, GivenTimes, GroupPlan, HostPlan, HostProfile, LinkPlan, Parts, PlanPart,
    RouterPlan, RunsProgram, SubnetPlan, WorldPlan,
};

pub use investigation::suspect::Suspect;
pub use observation::observations::{Annotation, CompletedLookup, host_at, host_name_at};
pub use plan::swarm::{FaultBudget, FaultFamily, SwarmPlan};
pub use plan::trigger::{AwaitedEvent, MessageSelector, OTHER_WRITES, Trigger, WriteKind, ordinal};
pub use plugin::approximation::Approximation;
pub use plugin::hooks::{
    ExportedFile, Instrumentation, Investigator, PacketFormat, Plugin, Reporting, Tracing,
};
pub use plugin::keyword::{
    Keyword, KeywordReader, KeywordSelector, Keywords, keyword, table_keyword,
};
pub use runtime::action_context::{
    ActionContext, ActionState, MessageKindFn, PlanActors, unavailable_reason,
};
pub use source::assumption::{Alternative, Assumption, AssumptionKind, ImpactGuess};
pub use source::variation::{Edit, InvalidEdit, Variation};
pub use winstorm_language::vary::SMALL_PICK as SMALL;
pub use world::target::{DynamicTarget, HostTarget, Selection};
pub use world::types::{
    BundlePlan, BundleRef, DurationRange, FaultRef, GroupRef, KbPlan, ParameterOverride, Port,
    StepRef, VaryPlan, VaryValue, WorkloadRef,
};

/// The default calendar time at the start of a run, in seconds since 1970: Monday, 2 March 1998,
/// 00:00 UTC.
pub const EPOCH_UNIX_S: u64 = 888_796_800;

/// Parses a point in time in scenario syntax: `09:00`, `1d 09:00`, or an offset from the start such
/// as `9h 30min`.
///
/// # Errors
///
/// Returns a short message if `text` is not a valid time.
pub fn parse_moment(text: &str) -> Result<winstorm_base::SimTime, String> {
    winstorm_language::values::time(text).map_err(|error| error.why)
}

/// Parses a non-zero duration in scenario syntax, such as `1.5s` or `1min 30s`.
///
/// # Errors
///
/// Returns a short message if `text` is not a valid duration or is zero.
pub fn parse_interval(text: &str) -> Result<winstorm_base::SimDuration, String> {
    winstorm_language::values::interval(text).map_err(|error| error.why)
}

/// The checksum of this crate's sources, for [`winstorm_base::Build`].
pub const SOURCES: u32 = winstorm_base::source_checksum!();
