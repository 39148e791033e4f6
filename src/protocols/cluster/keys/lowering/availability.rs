//! Lowers the properties of an availability group.

use super::draft::Draft;
use super::features::require_version;
use super::node_list;
use crate::keys::grammar::{AvailabilityKeys, AvailabilityMode, FailoverMode, ReplicaKeys};
use crate::keys::plan::ClusterPlan;
use crate::machines::availability::{AvailabilityGroup, ReplicaRecord};
use crate::machines::membership::HeartbeatTiming;
use crate::machines::profile::ClusterVersion;
use crate::machines::wire::{NodeId, NodeSet, ResourceId};
use winstorm_base::SimDuration;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Span, text_node};
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::PlanBuilder;

/// The longest of the times of an availability group. The database stores them as 32-bit milliseconds.
const TIME_MAX: SimDuration = SimDuration::from_hours(24);

pub(crate) const NEEDS_SYNCHRONOUS_COMMIT: &str = "automatic failover needs synchronous commit";

/// Reads an availability group whose `type` is at `span`. An empty list of `owners` means all nodes.
pub(super) fn availability_group(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    keys: &AvailabilityKeys<'_>,
    owners: &[NodeId],
    span: Span,
) -> AvailabilityGroup {
    let config = draft.config();
    if draft.is_version_known {
        require_version(
            builder,
            span,
            "availability-group",
            ClusterVersion::W2008R2,
            config.profile.version,
        );
    }
    let replicas: NodeSet =
        config.node_ids().filter(|node| owners.is_empty() || owners.contains(node)).collect();
    let mut time = |key: &Spanned<'_, SimDuration>, min_seconds| {
        let min = SimDuration::from_secs(min_seconds);
        if !(min..=TIME_MAX).contains(&key.value) {
            builder.out.refuse(
                key.span(),
                "this time is out of range",
                format!("use {min} to {TIME_MAX}"),
            );
        }
        key.value
    };
    let mut group = AvailabilityGroup {
        lease_timeout: time(&keys.lease_timeout, 5),
        health_check_timeout: time(&keys.health_check_timeout, 15),
        session_timeout: time(&keys.session_timeout, 5),
        starts_in: time(&keys.starts_in, 0),
        synchronizes_in: time(&keys.synchronizes_in, 0),
        write_rate: keys.write_rate.value.unwrap_or(0),
        failing: NodeSet::EMPTY,
        synchronous: replicas,
        automatic: replicas,
        record: ReplicaRecord::default(),
    };
    for entry in &keys.replica.entries {
        let nodes = NodeSet::from_iter(node_list(
            builder,
            &draft.plan,
            &text_node(&entry.key, entry.key_span),
        ));
        if !replicas.is_superset(nodes) {
            let message = format!("`{}` has no replica", entry.key);
            builder.out.refuse(entry.key_span, message, "add the node to `possible_owners`");
        }
        read_modes(builder, &entry.node, nodes, &mut group);
    }
    group
}

fn read_modes(
    builder: &mut PlanBuilder<'_>,
    item: &Item,
    nodes: NodeSet,
    group: &mut AvailabilityGroup,
) {
    let ReplicaKeys { availability_mode, failover_mode, start_fails } =
        ReplicaKeys::read(item.keys());
    if start_fails {
        group.failing = group.failing.union(nodes);
    }
    let is_asynchronous = availability_mode == AvailabilityMode::Asynchronous;
    if is_asynchronous {
        group.synchronous = group.synchronous.without(nodes);
        if failover_mode.value == Some(FailoverMode::Automatic) {
            builder.out.refuse(
                failover_mode.span(),
                NEEDS_SYNCHRONOUS_COMMIT,
                "remove this key or `availability_mode`",
            );
        }
    }
    if is_asynchronous || failover_mode.value == Some(FailoverMode::Manual) {
        group.automatic = group.automatic.without(nodes);
    }
}

impl ClusterPlan {
    /// Returns the path and the new value of each lease timeout that must fall if a silent node is to be
    /// removed after `detection`.
    pub(crate) fn leases_within(&self, detection: SimDuration) -> Vec<(String, String)> {
        let profile = &self.config.profile;
        let timeout = if profile.lease_lasts_half { detection } else { detection / 2 };
        let mut changes = Vec::new();
        for (id, resource) in (0..).map(ResourceId).zip(&self.config.resources) {
            if resource.availability_group().is_some_and(|group| group.lease(profile) >= detection)
                && let Some(table) = self.path_of_resource(id)
            {
                let path = format!("{table}.{}", AvailabilityKeys::LEASE_TIMEOUT);
                changes.push((path, timeout.to_exact_string()));
            }
        }
        changes
    }
}

/// Warns if `id` is an availability group whose lease outlasts failure detection. The sites must have been
/// read, because they have thresholds of their own.
pub(super) fn warn_of_long_lease(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>, id: ResourceId) {
    let Some(group) = draft.plan.resource(id).availability_group() else { return };
    if !draft.config().is_failover_cluster() {
        return;
    }
    let span = draft.span_of(id, AvailabilityKeys::LEASE_TIMEOUT);
    let lease = group.lease(&draft.config().profile);
    let timeouts = HeartbeatTiming::of_all_routes(draft.config()).map(HeartbeatTiming::timeout);
    if let Some(detection) = timeouts.min()
        && lease >= detection
    {
        let message =
            format!("the lease lasts {lease}, but a silent node is removed after {detection}");
        let warning = Diagnostic::new(span, message)
            .hint("lower `lease_timeout`, or raise the heartbeat thresholds")
            .note("a primary that was frozen can still accept writes after another replica has taken over");
        builder.out.warn(warning);
    }
}
