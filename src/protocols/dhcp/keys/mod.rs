//! What a scenario can say about DHCP: its `keywords`, the keys of a `server`, and the checks of the
//! whole plan (`setup`).

pub mod keywords;
pub mod origins;
pub mod server;
pub(crate) mod setup;
pub mod software;
