//! Properties that hold for every generated scenario. [`campaign`](crate::support::campaign) says how to
//! select the scenarios.

mod convergence;
mod critical_paths;
mod downtime;
mod laws;
mod oracle;
mod outcomes;
mod pushes;
mod renaming;
mod sites;
mod weeks;
