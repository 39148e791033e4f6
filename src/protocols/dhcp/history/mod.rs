//! What the DHCP clients and servers did in a run ([`recorder`]), and the [`metrics`] and [`invariants`]
//! that judge it.

mod clients;
pub(crate) mod invariants;
mod leases;
pub(crate) mod metrics;
pub(crate) mod recorder;
mod servers;

pub(crate) use clients::Wait;
pub(crate) use servers::{Conflict, Refused};
