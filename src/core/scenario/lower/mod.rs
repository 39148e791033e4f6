//! Lowers a checked document to a plan: resolves names to indices, expands templates to hosts, and
//! fills in defaults.
//!
//! The file is processed in dependency order. Lowering continues after an error, so that one pass
//! reports all errors. A value that the structural check has already rejected is treated as absent
//! and is not reported again.

mod bundles;
mod choices;
mod dead_ends;
mod effects;
mod expects;
mod failure_domains;
pub(crate) mod faults;
mod hardware;
mod hosts;
mod ineffective_keys;
mod installed;
mod interfaces;
mod keywords;
mod members;
mod metrics;
mod moments;
mod moves;
mod name_map;
mod names;
mod network;
pub(crate) mod pace;
mod plan_builder;
mod programs;
mod registry;
mod reliability;
mod sites;
mod steps;
mod swarm;
mod triggers;
mod workloads;

pub use bundles::bundle_members;
pub(crate) use faults::default_label;
pub use hardware::disk_params;
pub(crate) use hardware::{DEFAULT_CPU, DEFAULT_DISK};
pub(crate) use hosts::count_too_high;
pub(crate) use members::override_keys;
pub(crate) use metrics::{METRIC_KEYWORD, MetricKeys};
pub use names::netbios_uppercase;
pub(crate) use network::NetworkPart;
pub use plan_builder::PlanBuilder;
pub(crate) use plan_builder::{AddressOwner, ReadFile};
pub(crate) use steps::default_step_label;

use crate::plan::scenario_plan::Plan;
use crate::plugin::list::Plugins;
use crate::plugin::setup::ReadPass;
use name_map::NameMap;
use std::cell::OnceCell;
use winstorm_base::{Digest, SimDuration, SortedMap, SortedSet};
use winstorm_language::Keys;
use winstorm_language::diagnose::Diagnostics;
use winstorm_language::document::{Span, Table};
use winstorm_language::tables::ScenarioKeys;

/// Converts a scenario document into a plan. All errors are added to `out`, including errors that
/// are only consequences of other errors.
pub(crate) fn lower(
    plugins: &Plugins,
    root: &Table,
    opening_comment: Vec<String>,
    out: &mut Diagnostics,
    read_file: &ReadFile<'_>,
) -> Plan {
    let scenario = ScenarioKeys::read(root);
    let mut plan = Plan {
        plugins: plugins.clone(),
        title: scenario.title.unwrap_or_default().to_string(),
        opening_comment,
        // An invalid duration has already been reported. Use the maximum, so that no time is also
        // reported as too late.
        duration: scenario.duration.unwrap_or(SimDuration::MAX),
        seed: scenario.seed,
        shuffles_events: scenario.shuffle_events,
        epoch_unix_s: scenario.epoch,
        has_small: scenario.small.is_some(),
        ..Plan::default()
    };
    // Structural validation reports an unknown code page.
    plan.code_page = winstorm_language::check::code_page(root).unwrap_or_default();
    if let Some(span) = scenario.include.key_span() {
        // The loader has removed the key from every file, so an override has set it.
        out.refuse_literal(
            span,
            "`include` cannot be set or varied",
            "write it in the scenario file",
        );
    }
    let host_entries = members::host_entries(plugins, scenario.host);
    let mut builder = PlanBuilder {
        plugins,
        root,
        scenario: &scenario,
        out,
        files: read_file,
        source_digest: Digest::default(),
        plan,
        entity_kinds: SortedMap::new(),
        network_parts: SortedMap::new(),
        hosts_by_name: NameMap::default(),
        hosts_by_computer: NameMap::default(),
        hosts_by_subnet: Vec::new(),
        program_names: SortedSet::new(),
        patterns_matched: 0,
        hosts_in_name_order: Vec::new(),
        dead_end_links: OnceCell::new(),
        label_numbers: SortedMap::new(),
        occurrence_count: 0,
        repetition_count: 0,
        addresses: SortedMap::new(),
        written_addresses: SortedSet::new(),
        moved: moves::MovedHosts::default(),
        reserved: SortedSet::new(),
        address_pools: Vec::new(),
        next_address: Vec::new(),
        selected: 0,
        bytes_read: 0,
        islands: Vec::new(),
        host_entries: &host_entries,
        group_entries: Vec::new(),
        installing: Vec::new(),
        shared_disks: SortedSet::new(),
        fault_labels: SortedMap::new(),
        plain_labels: SortedMap::new(),
        step_labels: SortedMap::new(),
        current_span: Span::default(),
        no_effect_checks: Vec::new(),
    };
    read_world(&mut builder);
    read_events(&mut builder);
    read_checks(&mut builder);
    check_whole_plan(&mut builder);
    // This is last because every stage may add messages and descriptions that contain names.
    builder.out.decode_names(builder.plan.code_page);
    builder.plan.decode_names();
    Plan { source_digest: builder.source_digest.value(), ..builder.plan }
}

/// Reads the network, the hosts and their services.
fn read_world(builder: &mut PlanBuilder<'_>) {
    builder.subnets();
    // A link implies a router only on a subnet that has none, so the written routers come first.
    builder.routers();
    builder.links();
    // Plugins reserve addresses here, before any are handed out.
    builder.run_read_pass(ReadPass::BeforeHosts);
    builder.hosts();
    // A free address must not be one that a later host has written, so all hosts must be known.
    builder.assign_addresses();
    builder.programs_of_hosts();
    // Clusters refer to the addresses and programs of their nodes, and settings refer to clusters.
    builder.run_read_pass(ReadPass::AfterHosts);
    builder.run_read_pass(ReadPass::Settings);
    builder.warn_ineffective_registries();
    // A service can refer to anything above. One on a router adds a host.
    builder.installed();
}

/// Reads what happens in the world: workloads, faults and steps.
fn read_events(builder: &mut PlanBuilder<'_>) {
    let host_count = builder.plan.hosts.len();
    builder.workloads();
    // Sites are inferred from the hosts with workloads, and a fault on a site needs all its parts.
    builder.place_parts();
    builder.faults();
    // The families of a swarm are those of the faults.
    builder.swarm();
    builder.steps();
    // The default label of a bundle is made from the labels of its faults or steps.
    builder.name_bundles();
    assert_eq!(builder.plan.hosts.len(), host_count, "host patterns were resolved without a host");
}

/// Reads what is measured and expected. Expectations refer to faults, steps and bundles by their labels.
fn read_checks(builder: &mut PlanBuilder<'_>) {
    builder.probes();
    builder.impact();
    builder.expects();
    builder.check_swarm_convergence();
    builder.kb();
    builder.reliability();
}

/// Reports what has no effect. Only the whole plan shows that: any step may boot a host that is off.
fn check_whole_plan(builder: &mut PlanBuilder<'_>) {
    builder.report_no_effect();
    builder.warn_ineffective_keys();
    builder.run_read_pass(ReadPass::Checks);
}
