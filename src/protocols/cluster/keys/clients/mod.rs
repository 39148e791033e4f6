//! The clients of a cluster's groups: who they are, which resources they need, and which nodes they can
//! reach. Downtime is measured for these clients, and no other host has a say in it.

mod access;
mod client_set;
mod needs;
mod peers;

pub(crate) use access::update_access;
pub(crate) use client_set::assumes_clients;
pub(crate) use needs::auxiliary_resources;
