//! Text descriptions of the packets that cluster nodes exchange.
//!
//! [`describe_packet`] gives a packet a short label and a noun phrase, and [`fields`] lists its
//! fields. Triggers and message faults select packets by label, so the labels are part of the
//! scenario language, and each must be listed in [`KINDS`].
//!
//! Each packet is described on its own. An RPC message that spans several segments is not
//! reassembled, and the traffic of quorum shares is described only by its length.

use crate::keys::plan::ClusterPlanExt;
use crate::machines::config::QuorumStore;
use crate::machines::node::PORT;
use crate::machines::wire::{
    Ballot, CLOUD_PORT, ClusterBody, DbChange, DbRequest, ENDPOINT_PORT, EpochMessage, EpochStep,
    FailoverMessage, FileMessage, JoinMessage, KIND_JOIN, NodeSet, OFFER_BUSY, OFFER_OPENING,
    OFFER_READY, Packet, QuorumFileOperation, QuorumFileResult, RpcKind, SHARE_PORT, Segment,
    Update, UpdateMessage, Wire,
};
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::metrics::{PacketDescription, PacketFields};
use winstorm_scenario::{PacketFormat, Plan};
use winstorm_sim::net::{PacketHeader, Transport};

pub(crate) const FORMAT: PacketFormat =
    PacketFormat { kinds: KINDS, describe: describe_packet, fields };

/// Every label that [`describe_packet`] can give.
const KINDS: &[&str] = &[
    "heartbeat",
    "regroup",
    "poison",
    "leave",
    "shutdown",
    "probe",
    "offer",
    "join",
    "refusal",
    "ack",
    "RPC fragment",
    "snapshot",
    "snapshot loaded",
    "join notice",
    "join vote",
    "join result",
    "request to owner",
    "owner's response",
    "stopping",
    "recover",
    "update request",
    "update result",
    "lock request",
    "lock",
    "update",
    "applied",
    "unlock",
    "report",
    "repaired",
    "file read",
    "file write",
    "file delete",
    "file response",
    "vote request",
    "vote",
    "vote refused",
    "withdrawal",
    "share request",
    "share response",
    "connection reset",
    "interface report",
    "epoch",
    "replica log",
    "replica reply",
];

/// Returns `true` for a packet from or to an endpoint, whose port is higher than that of its client.
fn is_between_replicas(header: &PacketHeader) -> bool {
    [header.source.port(), header.destination.port()].contains(&ENDPOINT_PORT)
        && header.transport != Transport::Udp
}

/// Describes a packet, or returns `None` if it is no cluster packet that can be decoded.
fn describe_packet(
    plan: &Plan,
    header: &PacketHeader,
    payload: &[u8],
) -> Option<PacketDescription> {
    if header.has_port(SHARE_PORT) || header.has_port(CLOUD_PORT) {
        return describe_share_segment(plan, header, payload);
    }
    if is_between_replicas(header) && !payload.is_empty() {
        return Some(match header.destination.port() {
            ENDPOINT_PORT => PacketDescription::routine("replica log", "the log of its primaries"),
            _ => PacketDescription::routine("replica reply", "the positions of its secondaries"),
        });
    }
    if !header.has_port(PORT) {
        return None;
    }
    let packet = Packet::decode(payload).ok()?;
    // Mix in the instance, to keep the transactions of different clusters apart.
    let transaction_id = |number: u64| u64::from(packet.header.instance) << 32 ^ number;
    let (label, description) = match packet.body {
        ClusterBody::HeartbeatResponse(_) => {
            return Some(PacketDescription::routine("heartbeat", "a response to a heartbeat"));
        }
        ClusterBody::Heartbeat { .. } | ClusterBody::HeartbeatRequest(_) => {
            return Some(PacketDescription::routine("heartbeat", "a heartbeat"));
        }
        ClusterBody::Regroup(message) => {
            let text =
                format!("a regroup message (epoch {}, {:?} stage)", message.epoch, message.stage);
            let regroup = PacketDescription::new("regroup", text.to_lowercase());
            return Some(PacketDescription {
                // The complement keeps an epoch apart from the update with the same number.
                transaction: Some(!transaction_id(message.epoch)),
                ..regroup
            });
        }
        ClusterBody::Poison { .. } => {
            ("poison", "a poison packet (the recipient is no longer a member)".into())
        }
        ClusterBody::Leave { .. } => ("leave", "a notice that it is leaving the cluster".into()),
        ClusterBody::ShutsDown { .. } => ("shutdown", "a shutdown notice".into()),
        ClusterBody::Probe(_) => ("probe", "a probe for a join sponsor".into()),
        ClusterBody::Offer { .. } => ("offer", "a sponsor's offer".into()),
        ClusterBody::Seek(seeker) => {
            ("probe", format!("a probe for a cluster (tag {})", seeker.tag))
        }
        ClusterBody::View(view) => ("offer", format!("its view of the cluster (tag {})", view.tag)),
        ClusterBody::Reset => ("connection reset", "a connection reset".into()),
        ClusterBody::InterfaceReport(report) => {
            let verb = if report.reaches_gateway { "answers" } else { "does not answer" };
            ("interface report", format!("a report that the gateway {verb} its pings"))
        }
        ClusterBody::Ballot(ballot) => return Some(describe_ballot(ballot)),
        ClusterBody::Join(_) => ("join", "a join request".into()),
        ClusterBody::Refusal { error } => ("refusal", format!("a join refusal: {error}")),
        ClusterBody::Segment(segment) if segment.bytes.is_empty() => {
            return Some(PacketDescription::routine("ack", "an acknowledgment"));
        }
        ClusterBody::Segment(segment) => match describe_call(&segment) {
            Some(call) if segment.is_last() => {
                return Some(PacketDescription {
                    transaction: call.transaction.map(transaction_id),
                    ..call
                });
            }
            _ => ("RPC fragment", format!("{} bytes of a long RPC message", segment.bytes.len())),
        },
        ClusterBody::Unknown { .. } => return None,
    };
    Some(PacketDescription::new(label, description))
}

fn describe_ballot(ballot: Ballot) -> PacketDescription {
    let (label, description) = match ballot {
        Ballot::Request { .. } => ("vote request", "a request for a vote to form the cluster"),
        Ballot::Vote { .. } => ("vote", "a vote to form the cluster"),
        Ballot::ClusterExists => ("vote refused", "a notice that a cluster exists"),
        Ballot::Withdrawal { .. } => ("withdrawal", "a notice that it does not form the cluster"),
    };
    PacketDescription::new(label, description.to_string())
}

/// Describes TCP data to or from a quorum share, if any cluster of `plan` has such shares.
fn describe_share_segment(
    plan: &Plan,
    header: &PacketHeader,
    payload: &[u8],
) -> Option<PacketDescription> {
    let mut clusters = plan.clusters().iter();
    let has_shares = clusters.any(|cluster| {
        cluster.config.store() == QuorumStore::Replicas || !cluster.witness_servers.is_empty()
    });
    if payload.is_empty() || !has_shares {
        return None;
    }
    let (label, message) = match header.destination.port() {
        SHARE_PORT | CLOUD_PORT => ("share request", "a request to"),
        _ => ("share response", "a response of"),
    };
    Some(PacketDescription::new(
        label,
        format!("{} bytes of {message} a quorum share", payload.len()),
    ))
}

/// Describes the RPC message in `segment`, or returns `None` if its bytes do not decode as one.
fn describe_call(segment: &Segment<'_>) -> Option<PacketDescription> {
    let bytes = segment.bytes;
    if segment.kind == KIND_JOIN {
        return describe_join_message(bytes);
    }
    Some(match RpcKind::decode(&[segment.kind]).ok()? {
        RpcKind::GlobalUpdate => describe_update_message(UpdateMessage::decode(bytes).ok()?),
        RpcKind::QuorumFile => describe_file_message(FileMessage::decode(bytes).ok()?),
        RpcKind::Failover => describe_failover_message(FailoverMessage::decode(bytes).ok()?),
        RpcKind::Epoch => PacketDescription::new(
            "epoch",
            describe_epoch_step(EpochMessage::decode(bytes).ok()?.step),
        ),
        RpcKind::Checkpoint => {
            PacketDescription::new("recover", "a request to recreate all checkpoints".to_string())
        }
    })
}

fn describe_epoch_step(step: EpochStep) -> String {
    match step {
        EpochStep::Lead { .. } => "a request to count the votes".into(),
        EpochStep::Prepare { epoch } => format!("a request to promise epoch {epoch}"),
        EpochStep::Promised { epoch } => format!("a promise of epoch {epoch}"),
        EpochStep::Refused { epoch } => format!("a notice that epoch {epoch} is taken"),
        EpochStep::Accept { epoch, .. } => format!("a request to begin epoch {epoch}"),
        EpochStep::Accepted => "a confirmation of the new epoch".into(),
        EpochStep::Established => "a notice that the members have quorum".into(),
        EpochStep::TooFewVotes => "a notice that the members have too few votes".into(),
        EpochStep::Outdated => "a notice that the witness has a newer tag".into(),
    }
}

fn describe_join_message(bytes: &[u8]) -> Option<PacketDescription> {
    let (label, description) = match JoinMessage::decode(bytes).ok()? {
        JoinMessage::Snapshot { sequence, .. } => {
            ("snapshot", format!("the database as of update {sequence}"))
        }
        JoinMessage::Loaded { .. } => {
            ("snapshot loaded", "a confirmation that it has loaded the database".into())
        }
        JoinMessage::Announcement { joiner, .. } => {
            ("join notice", format!("a notice that node {} is joining", joiner.0))
        }
        JoinMessage::Answer { joiner, .. } => {
            ("join vote", format!("a vote on admitting node {}", joiner.0))
        }
        JoinMessage::End { joiner, .. } => {
            ("join result", format!("the result of the join of node {}", joiner.0))
        }
        JoinMessage::Unknown { .. } => return None,
    };
    Some(PacketDescription::new(label, description))
}

fn describe_failover_message(message: FailoverMessage) -> PacketDescription {
    let (label, description) = match message {
        FailoverMessage::Request { what, .. } => {
            ("request to owner", format!("a request to the owner: {:?}", what.task))
        }
        FailoverMessage::Answer { result, .. } => {
            let outcome = result.map_or_else(|error| error.to_string(), |()| "done".into());
            ("owner's response", format!("the owner's response: {outcome}"))
        }
        FailoverMessage::Stopping => ("stopping", "a notice that it accepts no more groups".into()),
    };
    PacketDescription::new(label, description)
}

/// Describes a message of the global update protocol. The messages that name the same update form
/// one transaction.
fn describe_update_message(message: UpdateMessage) -> PacketDescription {
    let (label, sequence, description) = match message {
        UpdateMessage::Ask { update, .. } => {
            ("update request", None, format!("an update request: {}", describe_update(&update)))
        }
        UpdateMessage::Answer { .. } => {
            ("update result", None, "the result of an update request".into())
        }
        UpdateMessage::Request { .. } => {
            ("lock request", None, "a request for the global update lock".into())
        }
        UpdateMessage::Grant { sequence, .. } => {
            ("lock", Some(sequence), format!("the lock for update {sequence}"))
        }
        UpdateMessage::Apply(numbered) => {
            let update = describe_update(&numbered.update);
            ("update", Some(numbered.sequence), format!("update {}: {update}", numbered.sequence))
        }
        UpdateMessage::Applied { sequence } => {
            ("applied", Some(sequence), format!("an acknowledgment of update {sequence}"))
        }
        UpdateMessage::Unlock { .. } => {
            ("unlock", None, "a release of the global update lock".into())
        }
        UpdateMessage::Report(report) => {
            let last = report.sequence;
            let known = report.known.len();
            let text =
                format!("a report to the locker (last update {last}, updates enclosed: {known})");
            ("report", Some(last), text)
        }
        UpdateMessage::Repaired { .. } => {
            ("repaired", None, "a notice that all members have the same updates".into())
        }
    };
    let about = Vec::from_iter(sequence.map(|sequence| format!("update {sequence}")));
    PacketDescription { about, transaction: sequence, ..PacketDescription::new(label, description) }
}

fn describe_update(update: &Update) -> String {
    let change = |change: &DbChange| match change {
        DbChange::CreateKey(key) => format!("create {key}"),
        DbChange::DeleteKey(key) => format!("delete {key}"),
        DbChange::SetValue { key, name, .. } => format!("set {name} in {key}"),
        DbChange::DeleteValue { key, name } => format!("delete {name} in {key}"),
    };
    match update {
        Update::Database(changes) => abbreviate_list(changes.iter().map(change)),
        Update::Request(DbRequest::DeleteResource(_)) => "delete a resource".into(),
        Update::Request(DbRequest::AddCheckpoint { key, .. }) => format!("checkpoint {key}"),
        Update::Request(DbRequest::DeleteCheckpoint { key, .. }) => {
            format!("remove the checkpoint of {key}")
        }
        Update::Request(DbRequest::EvictNode(node)) => format!("evict node {}", node.0),
        Update::Request(DbRequest::SaveCheckpoint { .. }) => "save a checkpoint".into(),
        Update::Request(DbRequest::SetNodeWeight { .. }) => "set node weights".into(),
        Update::Request(DbRequest::SetWitness(_)) => "change the witness".into(),
        Update::Request(DbRequest::SetReplica { .. }) => "change the modes of a replica".into(),
        Update::Barrier => "no change".into(),
        Update::Votes(change) => {
            format!("the voting nodes become {}", nodes(change.to.target.nodes.bits()))
        }
        Update::NodePaused { node, paused: true } => format!("node {} is paused", node.0),
        Update::NodeDrained(node) => format!("node {} is drained", node.0),
        Update::NodeFailedBack(node) => format!("node {} is resumed with failback", node.0),
        Update::NodePaused { node, paused: false } => format!("node {} is resumed", node.0),
        Update::NodeUp { node, .. } => format!("node {} is up", node.0),
        Update::GroupOwner { node, .. } => format!("node {} becomes the owner of a group", node.0),
    }
}

fn describe_file_message(message: FileMessage) -> PacketDescription {
    let outcome = match message {
        FileMessage::Request { path, operation, .. } => {
            let verb = match operation {
                QuorumFileOperation::Read => "read",
                QuorumFileOperation::Replace(_) | QuorumFileOperation::Overwrite(_) => "write",
                QuorumFileOperation::Delete => "delete",
            };
            let description = format!("a request to {verb} {path}");
            return PacketDescription::new(format!("file {verb}"), description);
        }
        FileMessage::NotHere { .. } => "the node does not hold the disk",
        FileMessage::Answer { result, .. } => match result {
            QuorumFileResult::Done => "done",
            QuorumFileResult::Missing => "the file does not exist",
            QuorumFileResult::Content(_) => "the file's contents",
            QuorumFileResult::Full => "the disk is full",
            QuorumFileResult::Failed => "the disk has failed",
        },
    };
    PacketDescription::new("file response", format!("a response to a file request: {outcome}"))
}

/// Appends the fields of a packet. An RPC message is summarized in one field.
fn fields(header: &PacketHeader, payload: &[u8], out: &mut PacketFields) {
    if header.has_port(SHARE_PORT) || header.has_port(CLOUD_PORT) {
        out.heading(0, "Quorum share (winstorm's own wire format, not SMB)")
            .length("Length", payload.len());
        return;
    }
    if is_between_replicas(header) {
        out.heading(0, "Availability replicas (winstorm's own wire format, not Microsoft's)")
            .length("Length", payload.len());
        return;
    }
    let Ok(Packet { header, body }) = Packet::decode(payload) else { return };

    out.heading(0, "Cluster service (winstorm's own wire format, not Microsoft's)")
        .field("Source node", header.from)
        .field("Destination node", header.to)
        .hex("Cluster instance", header.instance)
        .field("Source incarnation", header.incarnation)
        .field("Destination incarnation", header.to_incarnation);
    body_fields(&body, out);
}

/// Appends a heading for the message in `body`, and the message's fields.
fn body_fields(body: &ClusterBody<'_>, out: &mut PacketFields) {
    match body {
        ClusterBody::Heartbeat { epoch, members } => {
            out.heading(1, "Heartbeat").field("Epoch", epoch).field("Members", nodes(*members))
        }
        ClusterBody::HeartbeatRequest(number) => {
            out.heading(1, "Heartbeat request").field("Number", number)
        }
        ClusterBody::HeartbeatResponse(number) => {
            out.heading(1, "Heartbeat response").field("Number", number)
        }
        ClusterBody::Seek(seeker) => out
            .heading(1, "Probe")
            .field("Paxos tag", seeker.tag)
            .field("Starting nodes", nodes(seeker.hears.bits()))
            .field("Can form", seeker.is_candidate),
        ClusterBody::View(view) => out
            .heading(1, "View")
            .field("Paxos tag", view.tag)
            .field("Members", nodes(view.members.bits()))
            .field("Admits the receiver", view.admits),
        ClusterBody::Reset => out.heading(1, "Connection reset"),
        ClusterBody::InterfaceReport(report) => out
            .heading(1, "Interface report")
            .field("Network", report.network.0)
            .field("Misses the receiver", report.misses_receiver)
            .field("Reaches the gateway", report.reaches_gateway),
        ClusterBody::Poison { epoch, members } => {
            out.heading(1, "Poison packet").field("Epoch", epoch).field("Members", nodes(*members))
        }
        ClusterBody::Regroup(regroup) => out
            .heading(1, "Regroup")
            .field("Epoch", regroup.epoch)
            .field("Stage", format!("{:?}", regroup.stage).to_lowercase())
            .field("Previous members", nodes(regroup.members))
            .field("Leaving nodes", nodes(regroup.left))
            .field("Quorum owners", nodes(regroup.owners))
            .field("Arbitration winners", nodes(regroup.won))
            .field("Proposed members", nodes(regroup.proposal.set))
            .list(
                NodeSet::from_bits(regroup.row_nodes).iter().zip(&regroup.rows),
                |out, (node, row)| {
                    out.field(&format!("Node {} receives from", node.0), nodes(*row))
                },
            ),
        ClusterBody::Leave { epoch } => out.heading(1, "Leave notice").field("Epoch", epoch),
        ClusterBody::ShutsDown { epoch } => out.heading(1, "Shutdown notice").field("Epoch", epoch),
        ClusterBody::Probe(request) | ClusterBody::Join(request) => out
            .heading(1, if matches!(body, ClusterBody::Join(_)) { "Join request" } else { "Probe" })
            .hex("Highest version", request.version_highest)
            .hex("Lowest version", request.version_lowest)
            .hex("Service account", request.account),
        ClusterBody::Offer { state, members } => out
            .heading(1, "Sponsor's offer")
            .code(
                "State",
                *state,
                &[
                    (OFFER_READY, "ready"),
                    (OFFER_BUSY, "busy"),
                    (OFFER_OPENING, "opening the quorum"),
                ],
            )
            .field("Members", nodes(*members)),
        ClusterBody::Ballot(ballot) => {
            out.heading(1, "Election").field("Message", describe_ballot(*ballot).description)
        }
        ClusterBody::Refusal { error } => out.heading(1, "Join refusal").field("Error", error),
        ClusterBody::Segment(segment) => out
            .heading(1, "RPC segment")
            .field("Sequence number", segment.sequence)
            .field("Acknowledgment number", segment.ack)
            .hex("Selective acknowledgment", segment.selective_ack)
            .flags("Flags", segment.flags, &[(1, "last segment")])
            .length("Length", segment.bytes.len())
            .list(describe_call(segment).filter(|_| segment.is_last()), |out, call| {
                out.field("Message", call.description)
            }),
        ClusterBody::Unknown { code, .. } => out.field("Unknown message type", code),
    };
}

/// Formats the numbers of the nodes in a bit mask from the wire.
fn nodes(mask: u64) -> String {
    Vec::from_iter(NodeSet::from_bits(mask).iter().map(|node| node.0.to_string())).join(", ")
}
