//! To add a test module: write `tests/suite/NAME.rs`, add `mod NAME;` below, run `cargo test --test suite
//! NAME::`.
//!
//! All integration tests are modules of this one program, because every program links the whole library
//! again. They run side by side in one process: none may change the current directory or the environment, and
//! each has ports, loopback addresses and folders of its own. Only what counts allocations is elsewhere, in
//! `tests/memory`. Shared fixtures: `lab` (whole runs from a scenario's text), `loopback_support` (the
//! program as a server, and clients), `cluster_support`, `net_support`.

mod anonymous;
mod audit;
mod audit_files;
mod browser_reality;
mod browsers;
mod can_fail;
mod captures;
mod captures_of_scenarios;
mod cascading_errors;
mod checkpoint_cuts;
mod cli;
mod client;
mod client_commands;
mod cluster;
mod cluster_errors;
mod cluster_events;
mod cluster_losses;
mod cluster_reports;
mod cluster_scenarios;
mod cluster_support;
mod clustered_wins;
mod datagrams;
mod determinism;
mod dhcp;
mod diagnosis;
mod dns;
mod each_of;
mod empty_subnets;
mod expectations;
mod fault_effects;
mod figures;
mod files_of_commands;
mod formats;
mod fuzz;
mod fuzzing;
mod impact;
mod import;
mod injected_bugs;
mod invariants;
mod isolation;
mod kb;
mod keywords;
#[path = "../lab/mod.rs"]
mod lab;
mod language;
mod loopback;
mod loopback_safety;
mod loopback_support;
mod net_faults;
mod net_support;
mod net_topology;
mod nothing_ignored;
mod packet_costs;
mod power_cut;
mod power_cut_served;
mod printed_commands;
mod readme;
mod real_traffic;
mod registries;
mod regressions;
mod replication;
mod report;
mod run_reporting;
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
#[path = "../lab/synthetic.rs"]
mod synthetic;
mod tables;
mod takeover;
mod tidy;
mod traces;
mod unfinished_intervals;
mod verdicts;
mod wins_model;
mod wins_rules;
mod wire_golden;
mod wire_properties;
mod workloads_and_steps;
