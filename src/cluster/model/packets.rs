//! Text descriptions of the packets that cluster nodes exchange.

use crate::PORT;
use crate::wire::{
    ClusterBody, DbChange, FailoverMessage, FileMessage, JoinMessage, KIND_JOIN, Packet,
    QuorumFileOperation, QuorumFileResult, RpcKind, Segment, Update, UpdateMessage, Wire,
};
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::PacketHeader;

pub(super) fn packet(_: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
    let packet = header.has_port(PORT).then(|| Packet::decode(payload).ok())??;
    // Mix in the instance, to keep the transactions of different clusters apart.
    let round = |number: u64| u64::from(packet.header.instance) << 32 ^ number;
    Some(match packet.body {
        ClusterBody::Heartbeat { .. } => PacketDescription::routine("heartbeat", "a heartbeat"),
        ClusterBody::Regroup(it) => {
            let description =
                format!("its part in regroup {}, stage {:?}", it.epoch, it.stage).to_lowercase();
            PacketDescription {
                transaction: Some(!round(it.epoch)),
                ..PacketDescription::new("regroup", description)
            }
        }
        ClusterBody::Poison { .. } => {
            PacketDescription::new("poison", "a poison packet: it is no member")
        }
        ClusterBody::Leave { .. } => {
            PacketDescription::new("leave", "word that it leaves the cluster")
        }
        ClusterBody::ShutsDown { .. } => {
            PacketDescription::new("shutdown", "word that it shuts down")
        }
        ClusterBody::Probe(_) => PacketDescription::new("probe", "a search for a sponsor"),
        ClusterBody::Offer { .. } => PacketDescription::new("offer", "a sponsor's answer"),
        ClusterBody::Join(_) => PacketDescription::new("join", "a request to join"),
        ClusterBody::Refusal { error } => {
            PacketDescription::new("refusal", format!("a refusal: {error}"))
        }
        ClusterBody::Segment(it) if it.bytes.is_empty() => {
            PacketDescription::routine("ack", "an acknowledgement")
        }
        ClusterBody::Segment(it) => match describe_call(&it).filter(|_| it.is_last()) {
            Some(words) => PacketDescription { transaction: words.transaction.map(round), ..words },
            None => PacketDescription::new(
                "part of a call",
                format!("{} bytes of a long call", it.bytes.len()),
            ),
        },
        ClusterBody::Unknown { .. } => return None,
    })
}

fn describe_call(segment: &Segment<'_>) -> Option<PacketDescription> {
    if segment.kind == KIND_JOIN {
        let description = match JoinMessage::decode(segment.bytes).ok()? {
            JoinMessage::Snapshot { sequence, .. } => {
                format!("the database as of update {sequence}")
            }
            JoinMessage::Loaded { .. } => "word that it has loaded the database".into(),
            JoinMessage::Announcement { joiner, .. } => {
                format!("word that node {} joins", joiner.0)
            }
            JoinMessage::Answer { joiner, .. } => format!("its vote on node {}", joiner.0),
            JoinMessage::End { joiner, .. } => format!("the end of the join of node {}", joiner.0),
            JoinMessage::Unknown { .. } => return None,
        };
        return Some(PacketDescription::new("join", description));
    }
    Some(match RpcKind::decode(&[segment.kind]).ok()? {
        RpcKind::GlobalUpdate => {
            describe_update_message(&UpdateMessage::decode(segment.bytes).ok()?)
        }
        RpcKind::Failover => match FailoverMessage::decode(segment.bytes).ok()? {
            FailoverMessage::Request { what, .. } => PacketDescription::new(
                "request to owner",
                format!("a request to the owner: {:?}", what.task),
            ),
            FailoverMessage::Answer { result, .. } => {
                let outcome = result.map_or_else(|error| error.to_string(), |()| "done".into());
                PacketDescription::new("owner's answer", format!("the owner's answer: {outcome}"))
            }
            FailoverMessage::Stopping => {
                PacketDescription::new("stopping", "word that it takes no more groups")
            }
        },
        RpcKind::QuorumFile => describe_file_message(&FileMessage::decode(segment.bytes).ok()?),
        RpcKind::Checkpoint => {
            PacketDescription::new("recover", "an order to make all checkpoints anew")
        }
    })
}

fn describe_update_message(message: &UpdateMessage) -> PacketDescription {
    let numbered = |label: &str, sequence: u64, description: String| PacketDescription {
        about: vec![format!("update {sequence}")],
        transaction: Some(sequence),
        ..PacketDescription::new(label, description)
    };
    match *message {
        UpdateMessage::Ask { ref update, .. } => {
            PacketDescription::new("update wanted", format!("a wish: {}", describe_update(update)))
        }
        UpdateMessage::Answer { .. } => {
            PacketDescription::new("update done", "the outcome of its wish")
        }
        UpdateMessage::Request { .. } => {
            PacketDescription::new("lock request", "a request for the locker's lock")
        }
        UpdateMessage::Grant { sequence, .. } => {
            numbered("lock", sequence, format!("the lock for update {sequence}"))
        }
        UpdateMessage::Apply(ref it) => numbered(
            "update",
            it.sequence,
            format!("update {}: {}", it.sequence, describe_update(&it.update)),
        ),
        UpdateMessage::Applied { sequence } => {
            numbered("applied", sequence, format!("word that it has update {sequence}"))
        }
        UpdateMessage::Unlock { .. } => PacketDescription::new("unlock", "the lock back"),
        UpdateMessage::Report(ref it) => {
            let (has, known) = (it.sequence, it.known.len());
            numbered(
                "report",
                has,
                format!("its report to the locker: it has update {has}, and hands in {known}"),
            )
        }
        UpdateMessage::Repaired { .. } => {
            PacketDescription::new("repaired", "word that all members have the same updates")
        }
    }
}

fn describe_update(update: &Update) -> String {
    let change = |change: &DbChange| match change {
        DbChange::CreateKey(key) => format!("make {key}"),
        DbChange::DeleteKey(key) => format!("delete {key}"),
        DbChange::SetValue { key, name, .. } => format!("set {name} in {key}"),
        DbChange::DeleteValue { key, name } => format!("delete {name} in {key}"),
    };
    match update {
        Update::Database(changes) => abbreviate_list(changes.iter().map(change)),
        Update::NodePaused { node, paused: true } => format!("node {} is paused", node.0),
        Update::NodePaused { node, paused: false } => format!("node {} is resumed", node.0),
        Update::NodeUp { node, .. } => format!("node {} is up", node.0),
        Update::GroupOwner { node, .. } => format!("a group goes to node {}", node.0),
    }
}

fn describe_file_message(message: &FileMessage) -> PacketDescription {
    let outcome = match message {
        FileMessage::Request { path, operation, .. } => {
            let does = match operation {
                QuorumFileOperation::Read => "read",
                QuorumFileOperation::Replace(_) | QuorumFileOperation::Overwrite(_) => "write",
                QuorumFileOperation::Delete | QuorumFileOperation::DeleteTree => "delete",
            };
            return PacketDescription::new(
                format!("file {does}"),
                format!("a request to {does} {path}"),
            );
        }
        FileMessage::NotHere { .. } => "it does not hold the disk",
        FileMessage::Answer { result, .. } => match result {
            QuorumFileResult::Done => "done",
            QuorumFileResult::Missing => "there is none",
            QuorumFileResult::Content(_) => "its content",
            QuorumFileResult::Full => "the disk is full",
            QuorumFileResult::Failed => "the disk has failed",
        },
    };
    PacketDescription::new("file answer", format!("the answer about a file: {outcome}"))
}
