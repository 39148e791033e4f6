//! TODO

pub(crate) mod clients;
pub(crate) mod describe;
pub(crate) mod faults;
pub(crate) mod grammar;
pub mod keywords;
pub(crate) mod lowering;
pub mod plan;
mod publish;
pub(crate) mod setup;
pub(crate) mod steps;
pub(crate) mod invariant;
