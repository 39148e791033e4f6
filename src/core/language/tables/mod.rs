//! The core tables of the scenario language, each as a struct whose fields are its keys.
//!
//! The checker, the JSON schema and the reference use these declarations, together with the keys
//! that plugins add. Within each table and keyword list, the most common entries come first,
//! because diagnostics list them in this order.

mod actions;
mod aliases;
mod expects;
mod hosts;
mod impact;
mod kb;
mod network;
pub mod plugin_keys;
mod reliability;
mod scenario;
mod services;
mod swarm;
mod triggers;

pub use actions::{
    BackgroundKey, EACH_OF, FaultBundleKey, FaultEntryKeys, FaultKeys, ManualKey, ProbeKeys,
    StepBundleKey, StepEntryKeys, StepKeys, StepLabelKey, StepRepetitionKeys, WorkloadKeys,
};
pub(crate) use aliases::keys_for_alias;
pub use aliases::{AliasTarget, add_tables, all_tables, resolve_alias, synonyms, tables_of};
pub use expects::{ExpectKeys, ExpectKindKeys, ReachScope};
pub use hosts::{ClockKeys, CpuKeys, DiskKeys, HostKeys, PROFILES};
pub use impact::{GuessKeys, ImpactKeys, UnreadKeys};
pub use kb::KbKeys;
pub use network::{LinkKeys, MediumKeys, OfflineResponse, RouterKeys, SubnetKeys};
pub use reliability::{PatchingKeys, RateKeys, ReliabilityKeys};
pub use scenario::ScenarioKeys;
pub use services::{RequiredValueKeys, ServiceKeys, ServiceWriteKeys, ValueNameKey};
pub use swarm::{BeyondBudget, BudgetKeys, SwarmKeys};
pub use triggers::{AwaitedEventKeys, DiskWriteKeys, MessageKeys, POSITION, TriggerKeys, WhenKey};
