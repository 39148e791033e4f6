//! Fuzzes the name service with sequences of datagrams, deadlines and commits.

#![no_main]

use winstorm_serve::fuzz;

libfuzzer_sys::fuzz_target!(
    init: winstorm_fuzz::write_seeds("name_service", fuzz::name_service_seeds()),
    |script: &[u8]| fuzz::name_service(script)
);
