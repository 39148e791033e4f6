//! The text of DHCP events ([`trace`]) and [`packets`], the [`state`] tables, the [`causes`] of
//! missing addresses and options, and the part of DHCP in survival tables ([`resilience`]).

pub(crate) mod causes;
pub(crate) mod packets;
pub(crate) mod resilience;
pub(crate) mod state;
pub(crate) mod trace;
