//! Metrics and results of a run. This module only consumes the world's events and cannot influence
//! the simulation.

pub mod account;
mod availability;
pub mod catalogue;
mod cause;
mod caveat;
mod critical_path;
pub mod definition;
mod diagnosis;
pub mod distribution;
mod expectations;
mod explanation;
mod fault_span;
pub mod faults;
mod harm;
pub mod impact;
mod incident;
pub mod lookups;
pub mod losses;
pub mod network;
mod packet_fields;
mod picture;
mod readings;
mod recovery;
pub mod requirements;
mod result;
pub mod signature;
mod state;
pub mod values;
pub(crate) mod violation;

pub use crate::runtime::impairments::{PacketEffect, PacketsHit};
pub use account::{Account, Blame, Focus, Headline, Relief, STORM_HOSTS_MIN, Storm, Subject};
pub use availability::{
    ClientDowntime, ClientKind, ClientOutage, ClusteredService, OutagePhase, ServiceOutage,
};
pub use catalogue::Catalogue;
pub use cause::{BlamedSetting, Cause, CauseKind, CauseRole, FailureCause, Findings, Hop, Origin};
pub use caveat::{Caveat, CaveatKind};
pub use critical_path::{CriticalPath, Wait, WaitReason};
pub use definition::Counts;
pub use diagnosis::{ComparisonRun, Likelihood, NoPassingRun, RunDivergence};
pub use expectations::{ExpectationKind, ExpectationResult, Verdict};
pub use explanation::{Explanation, Reason};
pub use fault_span::{FaultSpan, SwarmResult};
pub use harm::{Amount, HarmKind, HarmLog, LostChanges};
pub use incident::{EventOrigin, Incident, IncidentKind, NotableEvent, PacketDescription, Topic};
pub use packet_fields::PacketFields;
pub use picture::{
    Activity, CompositePart, EntryKind, Equipment, EquipmentPlace, Excerpt, HostComposite,
    LaneClause, LaneMarker, LaneText, LaneTone, ListUpdate, LostName, MessageDelivery,
    OfferedAction, Tally, TimeLane, Topology, TrackedValue, ValueLoss,
};
pub use readings::{Caption, FailedAttempt, Failover, Heading, Rank, Readings, ValueAxis};
pub use recovery::{Dispute, Disturbance, Recovery};
pub use result::{ChartData, Doubts, Measurements, ProgramIdentity, RunResult, Timeline, Work};
pub use state::{
    NameChange, NameChangeKind, NameEntries, NameEntry, PlaceUpdate, StateTable, StateTableHeader,
    StateTables,
};
pub use values::{Dispersion, Histogram, Metric, Series, StepSeries};
pub use violation::{Excuse, Violation};
pub use winstorm_language::diagnose::Note;
