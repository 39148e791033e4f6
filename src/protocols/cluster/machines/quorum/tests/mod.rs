//! Tests of the quorum on a small harness with fake buses and files that can be torn, full or
//! damaged.

mod arbitration;
mod harness;
mod majority;
mod model;
mod power;
