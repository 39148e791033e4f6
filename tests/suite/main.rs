//! To add a test module: write `tests/suite/NAME.rs`, add `mod NAME;` below, run `cargo test --test suite
//! NAME::`.
//!
//! All integration tests are modules of this one program, because every program links the whole library
//! again. They run side by side in one process: none may change the current directory or the environment, and
//! each has ports, loopback addresses and folders of its own. Only what counts allocations is elsewhere, in
//! `tests/memory`. Shared fixtures: `lab` (whole runs from a scenario's text), `loopback_support` (the
//! program as a server, and clients), `cluster_support`, `net_support`.

mod anonymous;
mod ask;
mod audit;
mod audit_files;
mod browser_reality;
mod browsers;
mod can_fail;
mod captures;
mod captures_of_scenarios;
mod checkpoint_cuts;
mod cli;
mod client;
mod cluster;
mod cluster_errors;
mod cluster_events;
mod cluster_losses;
mod cluster_says;
mod cluster_scenarios;
mod cluster_support;
mod clustered_wins;
mod datagrams;
mod determinism;
mod dhcp;
mod dns;
mod each_of;
mod empty_subnets;
mod expectations;
mod faults_bite;
mod figures;
mod files_of_commands;
mod formats;
mod fuzz;
mod fuzzing;
mod impact;
mod import;
mod inquest;
mod kb;
#[path = "../lab/mod.rs"]
mod lab;
mod language;
mod loopback;
mod loopback_support;
#[path = "../lab/made_up.rs"]
mod made_up;
mod named_rules;
mod net_faults;
mod net_support;
mod net_topology;
mod never_over;
mod nothing_ignored;
mod one_mistake;
mod packet_costs;
mod planted;
mod power_cut;
mod power_cut_served;
mod printed_commands;
mod readme;
mod real_traffic;
mod registries;
mod regressions;
mod replication;
mod report;
mod scale;
mod scenario_errors;
mod scenario_files;
mod scenarios;
mod several_adapters;
mod share;
mod shrink;
mod store_files;
mod stores;
mod stories;
mod swarms;
mod sweep;
mod tables;
mod takeover;
mod telling;
mod tidy;
mod traces;
mod verdicts;
mod wins_model;
mod wins_rules;
mod wire_golden;
mod wire_properties;
mod words;
mod workloads_and_steps;
