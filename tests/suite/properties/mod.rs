//! Properties that hold for every generated cluster. [`campaign`](crate::support::campaign) says how to
//! select the scenarios.

mod downtime;
mod renaming;
mod sites;
