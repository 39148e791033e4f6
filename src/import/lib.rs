//! A living network becomes a scenario.
//!
//! Files (`formats`), pulls and captures (`observed`) become [`facts`]; `model` makes one network of
//! them, and `text` writes it.
//!
//! Promised: the scenario loads; once settled, its servers hold the records of the sources but for those
//! that it lists; what no source says is marked as guessed. Not done: lines, firewalls, browsing.

pub mod anonymous;
pub mod audit;
pub mod facts;
pub mod formats;
mod model;
mod observed;
mod text;
pub mod traffic;

pub use text::ImportedScenario;
