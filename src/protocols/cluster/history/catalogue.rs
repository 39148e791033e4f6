//! The definitions of the cluster metrics, and the events that each counter counts.
//!
//! In metric names, CLUSTER is omitted if there is only one cluster. GROUP is the group's name in
//! lower case with dashes.

use crate::host::events::ClusterProtocolEvent::Observed;
use crate::keys::plan::ClusterPlanExt;
use crate::machines::io::{ClusterObservation, ResourceState};
use winstorm_scenario::metrics::Counts;
use winstorm_scenario::metrics::definition::{MetricDefinition, metrics};
use winstorm_scenario::{FaultPlan, Plan};
use winstorm_sim::HostEventKind;

metrics! {
    GROUP_DOWNTIME = each incident "cluster.CLUSTER?.GROUP.downtime", "Downtime of group \"{GROUP}\"",
        "s", Less, always, Cost,
        "The length of each period in which a client could not use the group: a resource that it needs \
         was not online or had crashed, or the owner was paused or out of its reach. Of clients that \
         were out together, the one that fared worst counts; those in a site that was lost or cut off \
         do not. Before the group is first online, an outage begins in a run with faults when \
         one of its resources fails or every node has stopped.";
    TOTAL_DOWNTIME = latest "cluster.CLUSTER?.GROUP.total_downtime", "Total downtime of group \"{GROUP}\"",
        "s", Less, always,
        "The sum of the periods of downtime, for the client with the largest sum.";
    DOWNTIME_SHARE = latest "cluster.CLUSTER?.GROUP.downtime_share", "Share of the run without group \"{GROUP}\"",
        "%", Less, always,
        "The total downtime of the group, as a percentage of the length of the run.";
    CATCH_UP_TIME = each incident "cluster.CLUSTER?.GROUP.catch_up_time",
        "Catch-up time of group \"{GROUP}\"", "s", Less, has_replicas, Cost,
        "The time from when a secondary replica of an availability group reconnected or fell behind until \
         it had the whole log. A lower bound if it was promoted first, or the run ended. An undisturbed \
         first synchronization has no value.";
    LOST_DATA = each incident "cluster.CLUSTER?.GROUP.lost_data", "Lost data of group \"{GROUP}\"",
        "s", Less, has_replicas, Cost,
        "The time span of the confirmed writes that each failover of an availability group lost, which a \
         recovery point objective (RPO) limits. It includes what the former primary confirmed afterward, \
         or on its side of a partition.";
    DOWNTIME = each incident "cluster.CLUSTER?.downtime", "Downtime of any group", "s", Less, always,
        "The length of each period of downtime of any group of the cluster.";
    DETECT = each "cluster.CLUSTER?.detection_time", "Time to detect a node failure",
        "s", Less, always, Cost,
        "The time from when a cluster member stopped, was paused or was cut off from another \
         until the next regroup. The wait is cut short if the failure ends unnoticed. A node that \
         announces its stop has no value.";
    ARBITRATE = each "cluster.CLUSTER?.arbitration_time", "Quorum arbitration time",
        "s", Less, always,
        "The duration of each successful arbitration for the quorum resource.";
    ONLINE = each "cluster.CLUSTER?.online_time", "Time to bring a group online", "s", Less, always,
        "The time from when a node took ownership of a group that should be online until all \
         resources of the group were online on any node. The wait is cut short if the group is \
         taken offline or the run ends.";
    RECOVERY_POINT = each "cluster.CLUSTER?.recovery_point", "Span of lost registry changes",
        "s", Less, always, Cost,
        "The time span of the registry changes that were missing from a restored checkpoint (the \
         recovery point).";
    LOST_CHANGES = "cluster.CLUSTER?.lost_changes", "Lost registry changes",
        "changes", Less, always, Cost,
        "The number of changes to checkpointed registry keys that are missing from the version with \
         which the resource continues. A lower bound if the run ends with unsaved changes to a \
         resource that runs nowhere.";
    ARBITRATIONS_LOST = "cluster.CLUSTER?.arbitrations_lost", "Quorum arbitrations lost",
        "1", Neither, always,
        "The number of arbitrations for the quorum resource that a node lost.";
    ARBITRATIONS_WON = "cluster.CLUSTER?.arbitrations_won", "Quorum arbitrations won",
        "1", Neither, always,
        "The number of arbitrations for the quorum resource that a node won.";
    BUS_RESETS = "cluster.CLUSTER?.bus_resets", "Shared bus resets", "1", Neither, always,
        "The number of resets of the shared bus, whether caused by nodes or by faults.";
    CHALLENGES = "cluster.CLUSTER?.challenges", "Quorum disk challenges", "1", Neither, always,
        "The number of arbitrations that challenged another node's reservation of the quorum \
         disk.";
    CHECKPOINT_FAILURES = "cluster.CLUSTER?.checkpoint_failures", "Failed checkpoint restores",
        "1", Less, always, Cost,
        "The number of registry checkpoints that could not be restored (event 1024).";
    CHECKPOINT_RESTORES = "cluster.CLUSTER?.checkpoint_restores", "Checkpoint restores",
        "1", Neither, always,
        "The number of registry checkpoints that a new owner restored or tried to restore.";
    CHECKPOINT_SAVES = "cluster.CLUSTER?.checkpoint_saves", "Checkpoints saved",
        "1", Neither, always,
        "The number of registry checkpoints that were written to the quorum resource.";
    FORMED = "cluster.CLUSTER?.formed", "Times the cluster was formed", "1", Neither, always,
        "The number of times that a node formed the cluster instead of joining it.";
    JOINED = "cluster.CLUSTER?.joined", "Cluster joins", "1", Neither, always,
        "The number of times that a node joined the cluster.";
    LOG_REPLAYS = "cluster.CLUSTER?.log_replays", "Quorum log replays", "1", Neither, always,
        "The number of times that a node replayed the quorum log while forming the cluster.";
    REGROUPS = "cluster.CLUSTER?.regroups", "Cluster regroups", "1", Neither, always,
        "The number of regroups that nodes started.";
    REPLAYED_CHANGES = "cluster.CLUSTER?.replayed_changes", "Changes replayed from the quorum log",
        "1", Neither, always,
        "The number of changes to the cluster database that were recovered from the quorum log.";
    RESOURCE_FAILURES = "cluster.CLUSTER?.resource_failures", "Resource failures",
        "1", Less, always, Cost,
        "The number of times that a cluster resource failed.";
    VIOLATIONS = "cluster.CLUSTER?.violations", "Cluster invariant violations",
        "1", Less, always, Cost,
        "The number of times that a cluster invariant was violated. Only the first 10,000 \
         violations of each invariant are counted.";
    BROKEN = "cluster.CLUSTER?.violated.INVARIANT", "Violations of invariant {INVARIANT}",
        "1", Less, always, Cost,
        "The number of times that this invariant was violated, including violations that a \
         documented defect explains.";
    QUIRK = "cluster.CLUSTER?.quirk.ARTICLE", "Violations explained by {ARTICLE}",
        "1", Less, always, Cost,
        "The number of invariant violations that the defect documented in this article explains.";
}

/// The metrics that are computed from the downtime of one group.
pub(crate) const OF_GROUP_DOWNTIME: [&MetricDefinition; 3] =
    [&GROUP_DOWNTIME, &TOTAL_DOWNTIME, &DOWNTIME_SHARE];

fn has_replicas(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    let has_any = plan.clusters().iter().any(|cluster| cluster.config.has_availability_group());
    (!has_any).then_some("the scenario has no availability group")
}

/// Returns the counters of a cluster as a whole, all zero.
pub(crate) fn counts() -> Counts {
    Counts::of(METRICS, |metric| !metric.each && metric.placeholders().count() == 1)
}

/// Adds `event` to the counters of its kind.
pub(crate) fn count(event: HostEventKind, counts: &mut Counts) {
    let metric = match (event, event.protocol_event()) {
        (HostEventKind::BusReset { .. }, _) => &BUS_RESETS,
        (_, Some(&Observed(observation))) => match observation {
            ClusterObservation::Formed => &FORMED,
            ClusterObservation::Joined => &JOINED,
            ClusterObservation::RegroupBegan => &REGROUPS,
            ClusterObservation::ArbitrationBegan { challenge: true } => &CHALLENGES,
            ClusterObservation::ArbitrationEnded { won: true } => &ARBITRATIONS_WON,
            ClusterObservation::ArbitrationEnded { won: false } => &ARBITRATIONS_LOST,
            ClusterObservation::CheckpointRestored { digest, .. } => {
                counts.add(&CHECKPOINT_FAILURES, u64::from(digest.is_none()));
                &CHECKPOINT_RESTORES
            }
            ClusterObservation::CheckpointSaved { .. } => &CHECKPOINT_SAVES,
            ClusterObservation::Resource { state: ResourceState::Failed, .. } => &RESOURCE_FAILURES,
            ClusterObservation::ReplayBegan { .. } => &LOG_REPLAYS,
            ClusterObservation::Replayed { .. } => &REPLAYED_CHANGES,
            _ => return,
        },
        _ => return,
    };
    counts.add(metric, 1);
}
