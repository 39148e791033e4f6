//! Scenario files: a strict TOML language, pointed errors, and expansion into a [`Plan`].
//!
//! A file becomes a plan in one step: every name is resolved to an index, every default is filled in,
//! every template expanded, every mistake found. What comes out is plain data the world is built from;
//! what does not hold together never comes out at all.

pub(crate) mod check;
mod condition;
pub(crate) mod diagnose;
pub(crate) mod document;
mod drawn;
mod entry;
pub(crate) mod expand;
mod expectation;
mod explain;
mod facts;
mod fault;
mod followers;
mod glance;
pub(crate) mod grammar;
mod installed;
pub(crate) mod language;
mod later;
mod limits;
mod load;
mod lower;
mod occurrence;
mod overrides;
mod pace;
pub(crate) mod parameters;
mod paths;
mod plan;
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
pub(crate) mod values;
mod variants;
mod vary;
mod witness;
mod word;
mod workload;
mod world_plan;

pub(crate) use condition::{Condition, Each, How, Measured, Stretch, Tally, View, odd_one};
pub use diagnose::{Mistake, Mistakes, closing_line, nearest};
pub use document::Span;
pub use drawn::{DrawnFault, DrawnStory, WorkDeed};
pub use entry::EntryRef;
pub use expectation::{ExpectKind, ExpectPlan, Moment, Period};
pub(crate) use explain::{Words, amounts, changes, data_of, host_row, value_name};
pub use explain::{explain, hosts_by_name, hosts_in_words};
pub(crate) use facts::{Boots, Edits, LooksUp, Moves, NamesWanted, TakesUpTo};
pub(crate) use fault::{Fault, off_already};
pub use fault::{FaultPlan, FaultSchedule};
pub(crate) use glance::Glance;
pub use installed::{Installed, InstalledPlan};
pub use later::LaterWindows;
pub use limits::{Amount, Bounds, CountRange, Figure, Limit, LimitValue};
pub(crate) use load::{NAMED_BYTES_MAX, load_text, read_bytes};
pub use load::{SweepPlan, load, load_file, load_sweep};
pub(crate) use lower::{Build, each_alone, in_capitals};
pub(crate) use occurrence::{Occurrence, Undo};
pub(crate) use pace::WorkPace;
pub use plan::Plan;
pub use reference::reference;
pub use registry_file::RegistryFile;
pub(crate) use registry_file::{STAYS, SaidIn, Values, known_key, service_key};
pub(crate) use rule::{NamedRule, Referee, Refereed, RuleBook};
pub use schema::schema;
pub(crate) use setup::{Cells, Explained, IdleService, IfOwn, RawWorld, ReadPass, Setup, Sort};
pub use step::StepPlan;
pub(crate) use step::{Gone, Step};
pub use world_plan::{
    Boot, ClockPlan, GroupPlan, HostPlan, HostProfile, LinkPlan, Parts, PlanPart, RouterPlan,
    SubnetPlan, WorldPlan,
};

pub(crate) use stage::{Lasting, Places, Stage, away};
pub use swarm::{FaultBudget, FaultFamily, SwarmPlan};
pub use target::{Choose, HostTarget, Whoever};
pub(crate) use target::{JUDGED_NODES, NODES};
pub use types::{
    BundlePlan, BundleRef, Changed, DurationRange, FaultRef, GroupRef, HostRef, KbPlan, StepRef,
    VaryPlan, VaryValue, WorkloadRef,
};
pub use vary::SMALL_PICK as SMALL;
pub(crate) use witness::{Audience, Ended, Narrator, Saying, Witness, machine_at};
pub use word::{Of, Word};
pub(crate) use word::{Protocol, Ruling, Watching, table_word, word};
pub(crate) use workload::{Next, Probe, Source, Workload};
pub use workload::{ProbePlan, WorkloadPlan};

/// The calendar time at the start of a run unless the file says otherwise: Monday, 2 March 1998, 00:00 UTC,
/// in seconds since 1970.
pub const EPOCH_UNIX_S: u64 = 888_796_800;

/// A moment as scenario files write it: `09:00`, `1d 09:00`, or a time from the start such as `9h 30min`.
///
/// # Errors
/// What is wrong with it, in a few words.
pub fn parse_moment(text: &str) -> Result<crate::base::SimTime, String> {
    values::time(text).map_err(|unfit| unfit.why)
}

/// A duration as scenario files write it, `1.5s` or `1min 30s`, longer than nothing.
///
/// # Errors
/// What is wrong with it, in a few words.
pub fn parse_interval(text: &str) -> Result<crate::base::SimDuration, String> {
    values::interval(text).map_err(|unfit| unfit.why)
}

/// A duration as scenario files write it: `30min`, `1h 5min`, `1.5s`.
///
/// # Errors
/// What is wrong with it, in a few words, with what was probably meant.
pub fn parse_duration(text: &str) -> Result<crate::base::SimDuration, String> {
    values::duration(text).map_err(|unfit| match unfit.meant {
        Some(meant) => format!("{} (did you mean `{meant}`?)", unfit.why),
        None => unfit.why,
    })
}
