//! Tests of the command line and of the product as a whole. The tests of a single protocol are in
//! that protocol's crate, under `tests/integration`.
//!
//! These tests are modules of one program, because every program links the libraries again. They
//! run concurrently in one process: none may change the current directory or the environment, and
//! each has its own ports, loopback addresses and directories. Tests that count allocations are in
//! `tests/memory`. Shared fixtures are in `tests/support`, `support`, `loopback_support` and
//! `net_support`.

mod anonymous;
mod audit;
mod audit_files;
mod can_fail;
mod captures;
mod cascading_errors;
mod causes;
mod caveats;
mod cli;
mod client_commands;
mod clock_drift;
mod closed_form;
mod cluster_losses;
mod cluster_reports;
mod command_names;
mod coverage;
mod determinism;
mod diagnosis;
mod diagrams;
mod dns_dhcp_causes;
mod each_of;
mod expectations;
mod failure_data;
mod failure_domains;
mod fault_effects;
mod fault_targets;
mod file_safety;
mod forgiving_language;
mod formats;
mod fuzz;
mod fuzzing;
#[cfg(target_os = "linux")]
mod growth;
mod headline_figures;
mod host_changes;
mod idle_hosts;
mod impact;
mod import;
mod ineffective_settings;
mod injected_bugs;
mod interruptions;
mod invariants;
mod isolation;
mod kb;
mod kb_causes;
mod keywords;
mod language;
mod lookup_rules;
mod loopback;
mod loopback_safety;
mod loopback_support;
mod main_jobs;
mod measured_models;
mod metric_rules;
mod metrics;
mod misleading_results;
mod name_causes;
mod net_faults;
mod net_support;
mod net_topology;
mod network_names;
mod old_metric_names;
mod packet_costs;
mod plain_statements;
mod printed_commands;
mod random_scenarios;
mod readme;
mod real_traffic;
mod reference;
mod registries;
mod regressions;
mod report;
mod restore;
mod retirement;
mod role_causes;
mod rule_coverage;
mod run_reporting;
mod same_cause;
mod saved_sweeps;
mod scale;
mod scenario_captures;
mod scenario_errors;
mod scenario_files;
mod scenarios;
#[cfg(unix)]
mod search;
mod search_command;
mod service_descriptions;
mod share;
mod show;
mod shrink;
mod shuffle;
mod starter;
mod stopping;
mod stored_runs;
mod summaries;
mod support;
mod swarms;
mod sweep;
mod sweep_statistics;
mod synthetic;
mod tables;
mod takeover;
mod test_runner;
mod tidy;
mod timer_phases;
mod traces;
mod triggers;
mod unfinished_intervals;
mod untrusted_files;
mod verdicts;
mod walkthroughs;
mod windows;
mod wins_figures;
mod wire_golden;
mod wire_properties;
mod workloads_and_steps;

winstorm_test_support::lab!(winstorm::plugins());
