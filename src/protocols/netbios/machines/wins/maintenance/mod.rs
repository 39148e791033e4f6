//! The periodic work of a server: scavenging, backups and their schedule.

pub(crate) mod backup;
pub(crate) mod restarts;
pub(crate) mod scavenge;
pub(crate) mod schedule;
