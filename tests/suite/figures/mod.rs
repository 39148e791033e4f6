//! Tests of metrics, expectations and verdicts.

mod can_fail;
mod client_downtime;
mod closed_form;
mod cluster_losses;
mod convergence;
mod cut_short;
mod expectations;
mod headline_figures;
mod impact;
mod interruptions;
mod invariants;
mod lookup_rules;
mod metric_rules;
mod metrics;
mod not_asked_again;
mod replication_cases;
mod storms;
mod topologies;
mod unfinished_intervals;
mod verdicts;
mod wins_figures;
