//! What a live server tells its operators and their tools.

#[cfg(unix)]
pub(crate) mod counters;
#[cfg(unix)]
pub(crate) mod hook;
#[cfg(unix)]
pub(crate) mod metrics;
#[cfg(unix)]
pub(crate) mod scrape;
#[cfg(unix)]
pub(crate) mod security_log;
#[cfg(unix)]
pub(crate) mod systemd;
