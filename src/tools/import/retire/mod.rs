//! Finds the changes that make a retirement plan safe, and writes them as a checklist.
//!
//! `site` reads the settings of a scenario, `remedies` predicts which changes restore a lookup, and
//! `search` verifies them by simulation. `rollout` adds the retirement itself, and turns the result
//! into a scenario. `checklist` and `commands` describe the same changes for an administrator.
//! Both take the order of the changes and the waits between them from `schedule`. `handover` finds
//! the losses that a short simulation may miss if a WINS server stays, and `blind_spots` names what
//! cannot be verified. Only name lookups are simulated; `principals` says what new names mean for Kerberos.
//!
//! This module runs no simulation itself and applies nothing.

mod alternatives;
mod baseline;
mod blind_spots;
mod changes;
mod checklist;
mod commands;
mod dhcp_steps;
mod handover;
mod origins;
mod placeholders;
mod principals;
mod remedies;
mod report;
mod rollout;
mod schedule;
mod search;
mod site;
mod waits;

pub use alternatives::Alternative;
pub use report::Fix;
pub use rollout::scenario_text;
pub use search::Simulator;
