//! Tests of the failover manager in a harness that simulates the other parts, which reply on time,
//! late or never.

mod failures;
mod harness;
mod moves;
mod races;
mod random;
mod requests;
mod setup;
mod stopping;
