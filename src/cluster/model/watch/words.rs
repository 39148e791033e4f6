//! Text descriptions of cluster events, for the timeline and for the explanations of failed
//! expectations.

use crate::model::{ClusterNews, KeyEvent};
use crate::{ClusterConfig, GaveUp, GroupId, HaltReason, ResourceState, Sighting};
use winstorm_sim::shared::Signature;

/// Describes the reason why a cluster service halted.
pub fn halted(why: HaltReason) -> &'static str {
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

/// Describes a write to a disk that the node `last` has mounted since.
pub fn overwrites(disk: Signature, last: &str) -> String {
    format!("writes on disk {:08X}, which {last} has mounted since", disk.0)
}

/// Describes why a failed resource is not restarted.
pub fn gave_up(why: GaveUp) -> String {
    match why {
        GaveUp::NeverRestarted => "its RestartAction is not to restart it".into(),
        GaveUp::Restarts { allowed, within } => {
            format!("its RestartThreshold, {allowed} within {within}, is used up")
        }
        GaveUp::Failovers { allowed, within } => {
            format!("the FailoverThreshold of its group, {allowed} within {within}, is used up")
        }
        GaveUp::NoOtherNode => {
            "its RestartThreshold is used up, and no other node can take its group".into()
        }
        GaveUp::NoRoom => "the resource monitors have no room for it (error 5076)".into(),
    }
}

/// Describes an event as the cause of a condition becoming true or false.
pub fn cause(news: &ClusterNews, host: &str, config: &ClusterConfig) -> String {
    match *news {
        ClusterNews::Key { event: KeyEvent::Restored, .. } => {
            format!("a key was restored on {host}")
        }
        ClusterNews::Key { .. } => format!("a checkpointed key on {host}"),
        ClusterNews::Up => format!("the cluster service of {host} starts"),
        ClusterNews::Down(_) => format!("the cluster service of {host} ends"),
        ClusterNews::Observed(observation) => of_cluster(observation, host, config),
        _ => format!("something on {host}"),
    }
}

fn of_cluster(observation: Sighting, host: &str, config: &ClusterConfig) -> String {
    let group = |id: GroupId| {
        let group = config.groups.get(usize::from(id.0));
        group.map_or("a group", |group| group.name.as_str())
    };
    match observation {
        Sighting::GroupTaken(id) => format!("{host} takes {}", group(id)),
        Sighting::GroupGiven(id) => format!("{host} gives {} away", group(id)),
        Sighting::Resource { resource, state } => {
            let resource = config.resources.get(usize::from(resource.0));
            let name = resource.map_or("a resource", |resource| resource.name.as_str());
            let is = state_in_words(state);
            format!("{name} {is} on {host}")
        }
        Sighting::Formed => format!("{host} forms the cluster"),
        Sighting::Joined => format!("{host} joins the cluster"),
        Sighting::Members(_) => format!("{host} sees other members"),
        _ => format!("the cluster service of {host}"),
    }
}

/// Returns the phrase that follows a resource's name to describe its state.
pub fn state_in_words(state: ResourceState) -> &'static str {
    match state {
        ResourceState::Offline => "is offline",
        ResourceState::OnlinePending => "goes online",
        ResourceState::Online => "is online",
        ResourceState::OfflinePending => "goes offline",
        ResourceState::Failed => "has failed",
    }
}
