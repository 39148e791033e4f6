//! The text of the programs' events ([`trace`]) and [`packets`], the [`causes`] of their outages, and their
//! part in survival tables ([`resilience`]).

pub(crate) mod causes;
pub(crate) mod packets;
pub(crate) mod resilience;
pub(crate) mod trace;
