//! The text of DHCP events ([`trace`]) and [`packets`], the [`state`] tables, and the [`causes`] of
//! missing addresses and options.

pub(crate) mod causes;
pub(crate) mod packets;
pub(crate) mod state;
pub(crate) mod trace;
