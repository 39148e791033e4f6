//! Scenario files: a strict TOML-based language, precise diagnostics, and expansion into a
//! [`Plan`].
//!
//! Loading resolves every name to an index, fills in defaults, expands templates and reports all
//! errors at once. The resulting plan is plain data from which the world is built. An inconsistent
//! scenario never produces a plan.

pub mod actions;
pub mod check;
mod condition;
pub mod diagnose;
pub mod document;
mod drawn;
mod entry;
pub mod expand;
mod expectation;
mod explain;
mod facts;
mod failover;
mod fault;
mod faults;
mod followers;
mod glance;
pub mod grammar;
mod installed;
pub mod language;
mod later;
mod limits;
mod load;
mod lower;
pub mod metrics;
mod occurrence;
mod overrides;
mod pace;
pub mod parameters;
mod paths;
mod plan;
mod plugins;
mod reference;
mod registry_file;
mod rule;
mod schema;
mod setup;
mod stage;
mod step;
mod swarm;
mod target;
mod types;
pub mod values;
mod variants;
mod vary;
mod witness;
mod word;
mod workload;
mod world_plan;

pub use condition::{Condition, Each, How, Measured, Stretch, Tally, View, odd_one};
pub use diagnose::{Mistake, Mistakes, closing_line, nearest};
pub use document::Span;
pub use drawn::{DrawnFault, DrawnStory, WorkDeed};
pub use entry::EntryRef;
pub use expectation::{ExpectKind, ExpectPlan, Moment, Period};
pub use explain::{
    Words, amounts, changes, data_of, explain, host_row, hosts_by_name, hosts_in_words, value_name,
};
pub use facts::{Boots, Edits, LooksUp, Moves, NamesWanted, NeedsFixedAddress, TakesUpTo};
pub use failover::{FailoverSet, VirtualServer, VirtualServerRef, VirtualServerState};
pub use fault::{Fault, FaultPlan, FaultSchedule, off_already};
pub use glance::Glance;
pub use installed::{Installed, InstalledPlan};
pub use later::LaterWindows;
pub use limits::{Amount, Bounds, CountRange, Figure, Limit, LimitValue};
pub use load::{SweepPlan, load, load_file, load_sweep, load_text};
pub use lower::{Build, each_alone, in_capitals};
pub use occurrence::{Occurrence, Undo};
pub use pace::WorkPace;
pub use plan::Plan;
pub use plugins::Plugins;
pub use reference::reference;
pub use registry_file::{RegistryFile, STAYS, SaidIn, Values, known_key, service_key};
pub use rule::{NamedRule, Referee, Refereed, RuleBook};
pub use schema::schema;
pub use setup::{Cells, Explained, IdleService, IfOwn, RawWorld, ReadPass, Setup, Sort};
pub use step::{Gone, Step, StepPlan};
pub use world_plan::{
    Boot, ClockPlan, GroupPlan, HostPlan, HostProfile, LinkPlan, Parts, PlanPart, RouterPlan,
    SubnetPlan, WorldPlan,
};

pub use stage::{Lasting, Places, Stage, away};
pub use swarm::{FaultBudget, FaultFamily, SwarmPlan};
pub use target::{Choose, HostTarget, JUDGED_NODES, NODES, Whoever};
pub use types::{
    BundlePlan, BundleRef, Changed, DurationRange, FaultRef, GroupRef, HostRef, KbPlan, StepRef,
    VaryPlan, VaryValue, WorkloadRef,
};
pub use vary::SMALL_PICK as SMALL;
pub use witness::{Audience, Ended, Narrator, Saying, Witness, machine_at};
pub use word::{Of, Protocol, Ruling, Watching, Word, table_word, word};
pub use workload::{Next, Probe, ProbePlan, Source, Workload, WorkloadPlan};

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
    values::time(text).map_err(|unfit| unfit.why)
}

/// Parses a non-zero duration in scenario syntax, such as `1.5s` or `1min 30s`.
///
/// # Errors
///
/// Returns a short message if `text` is not a valid duration or is zero.
pub fn parse_interval(text: &str) -> Result<winstorm_base::SimDuration, String> {
    values::interval(text).map_err(|unfit| unfit.why)
}
