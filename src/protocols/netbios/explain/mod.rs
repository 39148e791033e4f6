//! Traces and state tables of clients ([`nbt`]) and servers ([`wins`]), and the [`causes`] of missing and
//! wrong names.

pub(crate) mod assumed_lookups;
pub(crate) mod causes;
pub(crate) mod nbt;
pub(crate) mod wins;
