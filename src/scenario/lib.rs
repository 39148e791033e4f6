//! Scenario files: a strict TOML language, pointed errors, and expansion into a [`Plan`].
//!
//! A file becomes a plan in one step: every name is resolved to an index, every default is filled in,
//! every template expanded, every mistake found. What comes out is plain data the world is built from;
//! what does not hold together never comes out at all.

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

/// The calendar time at the start of a run unless the file says otherwise: Monday, 2 March 1998, 00:00 UTC,
/// in seconds since 1970.
pub const EPOCH_UNIX_S: u64 = 888_796_800;

/// A moment as scenario files write it: `09:00`, `1d 09:00`, or a time from the start such as `9h 30min`.
///
/// # Errors
/// What is wrong with it, in a few words.
pub fn parse_moment(text: &str) -> Result<winstorm_base::SimTime, String> {
    values::time(text).map_err(|unfit| unfit.why)
}

/// A duration as scenario files write it, `1.5s` or `1min 30s`, longer than nothing.
///
/// # Errors
/// What is wrong with it, in a few words.
pub fn parse_interval(text: &str) -> Result<winstorm_base::SimDuration, String> {
    values::interval(text).map_err(|unfit| unfit.why)
}
