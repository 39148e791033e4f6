//! The built-in investigator, which explains what all protocols have in common: hosts that are not
//! running, packets that do not arrive, services and event logs.

mod hosts;
mod network;
pub(crate) mod services;

pub(crate) use hosts::answer;
pub(crate) use services::ServiceRuns;
