//! Integration tests of the simulated network.

mod net_faults;
mod net_support;
mod net_topology;
