//! Fuzzes replication with streams of partners and of other peers.

#![no_main]

use winstorm_serve::fuzz;

libfuzzer_sys::fuzz_target!(
    init: winstorm_fuzz::write_seeds("replication", fuzz::replication_seeds()),
    |script: &[u8]| fuzz::replication(script)
);
