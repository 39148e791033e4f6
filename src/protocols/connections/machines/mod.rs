//! The state machine of a program ([`client`]), its parameters ([`behavior`]), and their values for real
//! drivers ([`presets`]). None of these depends on the simulator.

pub(crate) mod behavior;
pub(crate) mod client;
pub(crate) mod presets;
