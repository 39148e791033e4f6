//! The keys of WINS servers, an administrator's steps, and their plan.

pub mod current;
pub mod describe;
pub mod keywords;
pub(crate) mod memory;
pub mod plan;
pub(crate) mod probes;
pub mod registry;
pub mod samba;
pub mod server_config;
pub mod steps;
pub mod warnings;
