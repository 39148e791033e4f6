//! Text descriptions of cluster events, for the timeline and for the explanations of failed
//! expectations.

use super::groups::{Outage, OutageCause};
use crate::keys::describe::describe_votes;
use crate::machines::availability::ReplicaRefusal;
use crate::machines::io::{GiveUpReason, HaltReason, Inaction, MoveReason, ResourceState};
use crate::machines::votes::{Verdict, Votes};
use crate::machines::wire::errors::CALL_FAILED;
use crate::machines::wire::{ClusterError, NodeId, NodeSet, ResourceId, Weights};
use winstorm_sim::shared::Signature;

/// Describes the reason why a cluster service halted.
pub(crate) fn describe_halt(why: HaltReason) -> &'static str {
    match why {
        HaltReason::LostRegroup => "the other nodes regrouped without this node",
        HaltReason::RegroupTimedOut => "the nodes could not agree on their membership in time",
        HaltReason::Pruned => "other nodes cannot communicate with this node",
        HaltReason::LostArbitration => "the node lost the quorum arbitration",
        HaltReason::LostQuorum => "the node lost its reservation of the quorum disk",
        HaltReason::QuorumOffline => "the node owns the quorum disk but cannot bring it online",
        HaltReason::LostMajority => "the node is in contact with no majority of the voters",
        HaltReason::LostReplicas => "the node cannot write to a majority of the quorum shares",
        HaltReason::Poisoned => {
            "the other members no longer consider this node a member (error 5907)"
        }
        HaltReason::UpdateFailed => {
            "the node cannot apply an update that the other nodes have applied"
        }
        HaltReason::CannotStart => "the node cannot join or form a cluster (event 1009)",
        HaltReason::Inconsistent => {
            "the quorum log is unusable, or newer than the node's database (event 1073)"
        }
        HaltReason::Evicted => "the node was evicted",
        HaltReason::WitnessUnavailable => {
            "the node needs the vote of the witness and cannot get it"
        }
        HaltReason::WitnessOutdated => {
            "the witness shows that other nodes have continued without this one"
        }
        HaltReason::NewerDatabase => "a starting node has a newer database",
        HaltReason::NewerCluster => "other nodes are running the cluster with a newer database",
        HaltReason::DatabaseNotWritten => "the node cannot write its copy of the cluster database",
        HaltReason::NoNetwork => "all of the node's adapters are down",
        HaltReason::DatabaseStalled => {
            "the node's disk has held up an update for longer than `request_reply_timeout`"
        }
    }
}

/// Describes a count of the votes of `nodes`, as in `1 of 3 votes (a, b, the witness), and needs 2`.
pub(crate) fn describe_count<'a>(
    nodes: NodeSet,
    weights: Weights,
    name: &dyn Fn(NodeId) -> &'a str,
) -> String {
    let present = nodes.intersection(weights.nodes).len();
    let count = format!("{present} of {}", describe_votes(weights, None, name));
    match weights.decide(nodes) {
        Verdict::Continues => format!("{count}, a majority"),
        Verdict::Arbitrates => format!("{count}, and needs that of the witness"),
        Verdict::Stops => format!("{count}, and needs {}", Votes::from(weights).majority()),
    }
}

/// Describes a write to `disk` by a node whose mount is out of date. `last` is the name of the node
/// that mounted the disk more recently.
pub(crate) fn describe_overwrite(disk: Signature, last: &str) -> String {
    format!("writes to disk {:08X}, which {last} has mounted in the meantime", disk.0)
}

/// Describes the event that began an outage, as a clause. `node` is the name of [`Outage::node`],
/// and `resource` returns names.
pub(crate) fn describe_outage_cause(
    outage: &Outage,
    node: &str,
    resource: &dyn Fn(ResourceId) -> String,
) -> String {
    match outage.cause {
        OutageCause::RunBegan => "the run begins".into(),
        OutageCause::HostStopped(how) => format!("{node} {}", how.description()),
        OutageCause::HostPaused => format!("{node} is paused"),
        OutageCause::BootAborted => format!("{node} goes down while booting"),
        OutageCause::CutOff => format!("{node} becomes unreachable"),
        OutageCause::AlreadyCutOff => format!("{node} is unreachable"),
        OutageCause::AddressTaken => format!("another node takes the group's address from {node}"),
        OutageCause::ClusterServiceStopped => format!("the cluster service stops on {node}"),
        OutageCause::ServiceExited(id) => {
            format!("the service of {} exits on {node}", resource(id))
        }
        OutageCause::CommitsStalled => format!("commits on {node} begin to wait"),
        OutageCause::LeaseExpired(id) => format!("the lease of {} expires on {node}", resource(id)),
        OutageCause::ResourceFailed(id) => format!("{} fails on {node}", resource(id)),
        OutageCause::ResourceOffline(id) => format!("{} goes offline on {node}", resource(id)),
        OutageCause::PathImpaired => format!("packets to or from {node} are lost or late"),
        OutageCause::TakenOver => format!("{node} takes the group from its former owner"),
        OutageCause::HandedOver => format!("{node} hands over the group"),
        OutageCause::Unknown => "the group stops serving".into(),
    }
}

/// Describes why a failed resource is not restarted.
pub(crate) fn describe_give_up(why: GiveUpReason) -> String {
    match why {
        GiveUpReason::NeverRestarted => "its RestartAction does not allow a restart".into(),
        GiveUpReason::Restarts { allowed, within } => {
            format!("its RestartThreshold ({allowed} within {within}) has been reached")
        }
        GiveUpReason::Failovers { allowed, within } => {
            format!(
                "the FailoverThreshold of its group ({allowed} within {within}) has been reached"
            )
        }
        GiveUpReason::NoOtherNode(_) => {
            "its RestartThreshold has been reached, and no other node can host its group".into()
        }
        GiveUpReason::NoRoom => "the node cannot monitor any more resources (error 5076)".into(),
    }
}

/// Describes a decision about `group` as a phrase whose subject is the group's owner. `resource`
/// and `node` return names.
pub(crate) fn describe_inaction(
    why: Inaction,
    group: &str,
    resource: &dyn Fn(ResourceId) -> String,
    node: &dyn Fn(NodeId) -> String,
) -> String {
    let start = |id, reason: &str| format!("does not bring {} online: {reason}", resource(id));
    let fail_back =
        |to, reason: String| format!("does not move {group} back to {}: {reason}", node(to));
    match why {
        Inaction::NotPossibleOwner(id) => start(id, "it is not a possible owner"),
        Inaction::Replica(id, refusal) => start(id, &describe_refusal(refusal, node)),
        Inaction::SetOffline(id) => start(id, "the resource is set to stay offline"),
        Inaction::FailbackPrevented(to) => fail_back(to, "failback is not allowed".into()),
        Inaction::FailbackWaits(to, wait) => {
            fail_back(to, format!("the failback window opens only after {wait}"))
        }
    }
}

/// Describes why a replica may not become the primary, as a clause. `node` returns names.
pub(crate) fn describe_refusal(refusal: ReplicaRefusal, node: &dyn Fn(NodeId) -> String) -> String {
    match refusal {
        ReplicaRefusal::QuorumForced => {
            "after forced quorum, no replica is known to be up to date".into()
        }
        ReplicaRefusal::NotSynchronized { primary } => {
            format!(
                "that replica was not synchronized with {}, so data could be lost",
                node(primary)
            )
        }
        ReplicaRefusal::Manual { node: replica, is_asynchronous, .. } => {
            let mode = if is_asynchronous { "asynchronous commit" } else { "manual failover" };
            format!("the replica on {} has {mode}", node(replica))
        }
    }
}

/// Describes why an owner hands a group over, as a clause. `resource` returns names.
pub(crate) fn describe_move(why: MoveReason, resource: &dyn Fn(ResourceId) -> String) -> String {
    match why {
        MoveReason::Requested => "a step has requested the move".into(),
        MoveReason::ResourceFailed(id) => format!("{} has used up its restarts", resource(id)),
        MoveReason::Failback => "the group fails back to a preferred owner".into(),
        MoveReason::Drained => "a step drains the node".into(),
        MoveReason::DrainEnded => "a step has resumed the node that was drained".into(),
        MoveReason::NodeStopping => "its cluster service is stopping".into(),
        MoveReason::FirstOwner => "the group starts on the node in `starts_on`".into(),
        MoveReason::CannotRunHere => "it cannot run the group itself".into(),
    }
}

/// Returns the phrase that follows a resource's name to describe its state.
pub(crate) fn describe_state(state: ResourceState) -> &'static str {
    match state {
        ResourceState::Offline => "is offline",
        ResourceState::OnlinePending => "is coming online",
        ResourceState::Online => "is online",
        ResourceState::OfflinePending => "is going offline",
        ResourceState::Failed => "has failed",
    }
}

/// Describes the outcome of an administrator's request that ended with `error`.
pub(super) fn failed_request(error: ClusterError) -> String {
    match error {
        // The other nodes may already have received the request.
        CALL_FAILED => format!("may not have taken effect: {error}"),
        _ => format!("refused: {error}"),
    }
}

/// The subject under which trace lines about arbitration and quorum reservations are filed. The
/// subject does not depend on the name of the quorum disk.
pub(crate) const QUORUM: &str = "quorum";
