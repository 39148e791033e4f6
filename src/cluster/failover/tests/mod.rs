//! Tests of the failover manager in a harness that simulates the other parts, which reply on time,
//! late or never.

mod around;
mod asking;
mod failures;
mod moves;
mod races;
mod random;
mod setup;
mod stopping;
