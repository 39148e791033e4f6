//! TODO

pub mod admin;
pub mod current;
mod dispatch;
pub mod events;
mod install;
mod key_watches;
pub(crate) mod registry;
pub(crate) mod resources;
pub(crate) mod service;
mod shares;
pub mod site;
pub(crate) mod storage;
