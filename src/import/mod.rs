//! A living network becomes a scenario.

pub mod anonymous;
pub mod facts;
pub mod formats;
