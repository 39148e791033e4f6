//! Observes a running world, and keeps what happened.

pub(crate) mod active_intervals;
pub(crate) mod activity;
pub(crate) mod episodes;
pub(crate) mod formatting;
pub(crate) mod histories;
pub(crate) mod impact;
pub(crate) mod lanes;
pub(crate) mod lookup_history;
pub(crate) mod members;
pub(crate) mod name_history;
pub(crate) mod probes;
pub(crate) mod subscribers;
pub(crate) mod timeline;
pub(crate) mod tracer;
pub(crate) mod wire_watch;
