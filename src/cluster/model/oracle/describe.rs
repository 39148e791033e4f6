//! Text descriptions of cluster events, for the timeline and for the explanations of failed
//! expectations.

use crate::model::{ClusterProtocolEvent, KeyEvent};
use crate::{ClusterConfig, ClusterObservation, GiveUpReason, GroupId, HaltReason, ResourceState};
use winstorm_sim::shared::Signature;

/// Describes the reason why a cluster service halted.
pub(crate) fn describe_halt(why: HaltReason) -> &'static str {
    match why {
        HaltReason::LostRegroup => "the others go on without this node",
        HaltReason::Pruned => "others cannot talk with this node",
        HaltReason::LostArbitration => "it lost the arbitration for the quorum",
        HaltReason::LostQuorum => "its reservation of the quorum disk was broken",
        HaltReason::Poisoned => "the members say that it is none (error 5907)",
        HaltReason::UpdateFailed => "it cannot apply a change that the others have",
        HaltReason::CannotStart => "it can neither join nor form a cluster (event 1009)",
        HaltReason::Inconsistent => "it cannot read or write the quorum log (event 1073)",
        HaltReason::Evicted => "it was evicted",
    }
}

/// Describes a write to `disk` by a node whose mount is out of date. `last` is the name of the node
/// that mounted the disk more recently.
pub(crate) fn describe_overwrite(disk: Signature, last: &str) -> String {
    format!("writes on disk {:08X}, which {last} has mounted since", disk.0)
}

/// Describes why a failed resource is not restarted.
pub(crate) fn describe_give_up(why: GiveUpReason) -> String {
    match why {
        GiveUpReason::NeverRestarted => "its RestartAction is not to restart it".into(),
        GiveUpReason::Restarts { allowed, within } => {
            format!("its RestartThreshold, {allowed} within {within}, is used up")
        }
        GiveUpReason::Failovers { allowed, within } => {
            format!("the FailoverThreshold of its group, {allowed} within {within}, is used up")
        }
        GiveUpReason::NoOtherNode => {
            "its RestartThreshold is used up, and no other node can take its group".into()
        }
        GiveUpReason::NoRoom => "the resource monitors have no room for it (error 5076)".into(),
    }
}

/// Describes an event as the cause of a condition becoming true or false.
pub(super) fn cause(event: &ClusterProtocolEvent, host: &str, config: &ClusterConfig) -> String {
    use ClusterProtocolEvent::{Down, Key, Observed, Up};
    let group = |id: GroupId| config.groups.get(usize::from(id.0)).map_or("a group", |it| &it.name);
    match *event {
        Key { event: KeyEvent::Restored, .. } => format!("a key was restored on {host}"),
        Key { .. } => format!("a checkpointed key on {host}"),
        Up => format!("the cluster service of {host} starts"),
        Down(_) => format!("the cluster service of {host} ends"),
        Observed(ClusterObservation::GroupTaken(id)) => format!("{host} takes {}", group(id)),
        Observed(ClusterObservation::GroupGiven(id)) => format!("{host} gives {} away", group(id)),
        Observed(ClusterObservation::Resource { resource, state }) => {
            let resource = config.resources.get(usize::from(resource.0));
            let name = resource.map_or("a resource", |resource| resource.name.as_str());
            format!("{name} {} on {host}", describe_state(state))
        }
        Observed(ClusterObservation::Formed) => format!("{host} forms the cluster"),
        Observed(ClusterObservation::Joined) => format!("{host} joins the cluster"),
        Observed(ClusterObservation::Members(_)) => format!("{host} sees other members"),
        Observed(_) => format!("the cluster service of {host}"),
        _ => format!("something on {host}"),
    }
}

/// Returns the phrase that follows a resource's name to describe its state.
pub(crate) fn describe_state(state: ResourceState) -> &'static str {
    match state {
        ResourceState::Offline => "is offline",
        ResourceState::OnlinePending => "goes online",
        ResourceState::Online => "is online",
        ResourceState::OfflinePending => "goes offline",
        ResourceState::Failed => "has failed",
    }
}
