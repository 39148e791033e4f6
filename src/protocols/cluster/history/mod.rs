//! What happened to the clusters of a run. Metrics, conditions, lanes, traces and explanations all
//! read this history.
//!
//! [`recorder`] passes each event to its [`cluster`], which consists of these parts:
//!
//! | part | what it keeps |
//! | --- | --- |
//! | [`groups`] | the states and outages of each group |
//! | [`downtime`] | nothing; it combines the outages of the clients |
//! | [`holdups`] | nothing; it divides an outage into the things that the recovery waited for |
//! | [`stages`] | the stage of each node, such as booted, joining or regrouping |
//! | [`membership`] | failure detection and quorum arbitration |
//! | [`guesses`] | the guessed parameters that have had a say |
//! | [`owners`] | the owners that the scenario leaves open |
//! | [`checkpoints`] | changes to checkpointed registry keys, and their losses |
//! | [`replicas`] | the lag of the replicas of each availability group, and what its failovers lose |
//! | [`invariants`] | what the invariants need to remember |
//! | [`node_events`] | the events of the nodes, only while a run is traced or explained |
//!
//! [`metrics`] and [`conditions`] read the parts, and no part uses them.

pub(crate) mod catalogue;
pub(crate) mod checkpoints;
mod cluster;
pub(crate) mod conditions;
pub(crate) mod describe;
mod downtime;
mod groups;
mod guesses;
mod holdups;
pub(crate) mod inspector;
pub(crate) mod invariants;
mod lanes;
mod membership;
pub(crate) mod metrics;
pub(crate) mod node_events;
mod owners;
pub(crate) mod questions;
pub(crate) mod recorder;
pub(crate) mod replicas;
mod stages;

pub(crate) use checkpoints::tracker::KeyLoss;
pub(crate) use cluster::ObservedCluster;
pub(crate) use describe::{
    describe_count, describe_give_up, describe_halt, describe_inaction, describe_move,
    describe_outage_cause, describe_refusal,
};
pub(crate) use downtime::Downtime;
pub(crate) use groups::{GroupHistory, Outage, OutageCause};
pub(crate) use holdups::Holdup;
pub(crate) use node_events::{NodeEvent, NodeEventKind, NodeEvents};
pub(crate) use stages::{Readiness, forming_time_max};
