//! What a live server tells its operators and their tools.

pub(crate) mod counters;
pub(crate) mod hook;
pub(crate) mod metrics;
pub(crate) mod scrape;
pub(crate) mod security_log;
pub(crate) mod systemd;
