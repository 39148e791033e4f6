//! The services on simulated hosts: the client [`programs`], and the [`listener`] that answers their
//! [`requests`].

pub(crate) mod listener;
pub(crate) mod programs;
pub(crate) mod requests;
