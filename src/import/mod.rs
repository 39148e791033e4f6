//! A living network becomes a scenario.

pub mod facts;
pub mod formats;
