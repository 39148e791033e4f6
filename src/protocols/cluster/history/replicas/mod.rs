//! The history of the availability groups: how far each secondary was behind ([`secondary`]), what each
//! failover has lost ([`group`]), and the [`figures`] that follow from both.

pub(super) mod figures;
mod group;
mod secondary;

pub(crate) use group::{Promotion, ReplicaHistory};
pub(crate) use secondary::{CatchUp, SecondaryHistory, SessionChange, describe_rate};
