//! The handling of name service requests: queries, registrations and releases.

pub(crate) mod burst;
pub(crate) mod challenge;
pub(crate) mod exchanges;
pub(crate) mod query;
pub(crate) mod registration;
pub(crate) mod release;
pub(crate) mod reply;
