//! The commands that write, check and run scenarios.

pub(crate) mod capture;
pub(crate) mod check;
pub(crate) mod compare;
pub(crate) mod index;
mod junit;
pub(crate) mod new;
pub(crate) mod parts;
pub(crate) mod run;
pub(crate) mod search;
pub(crate) mod suite;
pub(crate) mod sweep;
pub(crate) mod trace;
pub(crate) mod view;
