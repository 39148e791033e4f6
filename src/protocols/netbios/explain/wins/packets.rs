//! Text descriptions of replication messages (MS-WINSRA 2.2).

use crate::keys::servers::WinsPlanExt;
use crate::machines::wire::discovery::Announcement;
use crate::machines::wire::replication::{
    FrameReader, Message, OwnerRecord, PORT, ReplicaAddresses, ReplicaRecord, ReplicationBody,
};
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_scenario::metrics::{PacketDescription, PacketFields};
use winstorm_scenario::{PacketFormat, Plan};
use winstorm_sim::net::{PacketHeader, Transport};

pub(crate) const FORMAT: PacketFormat = PacketFormat { kinds: KINDS, describe: packet, fields };

/// Every label that [`packet`] can give.
const KINDS: &[&str] = &[
    "announcement",
    "start request",
    "start response",
    "stop",
    "map request",
    "version map",
    "pull",
    "pulled records",
    "push",
];

/// Describes a packet to or from port 42. Returns `None` for other ports and unknown messages.
fn packet(plan: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
    let described = |label: &str, text: &str| Some(PacketDescription::new(label, text));
    if !header.has_port(PORT) {
        return None;
    }
    if header.transport == Transport::Udp {
        return described("announcement", "an announcement to other WINS servers");
    }
    let mut frames = FrameReader::default();
    frames.feed(payload);
    let message = frames.next_frame().ok().flatten().and_then(|frame| Message::decode(frame).ok());
    // A packet without a whole message is taken to be part of a long list of records.
    let Some(message) = message.filter(Message::is_wins) else {
        let text = format!("{} bytes of a long record list", payload.len());
        return described("pulled records", &text);
    };
    let who = |address| {
        plan.server_at(address).map_or(address.to_string(), |server| plan.server_name(server))
    };
    let entry = |entry: &OwnerRecord| format!("{} up to {}", who(entry.owner), entry.version_max);
    let map = |owners: &[OwnerRecord]| abbreviate_list(owners.iter().map(entry));
    match &message.body {
        ReplicationBody::StartRequest(_) => {
            described("start request", "a request to start an association")
        }
        ReplicationBody::StartResponse(_) => {
            described("start response", "a response that accepts the association")
        }
        ReplicationBody::Stop(why) => {
            described("stop", &format!("a request to stop the association (reason {})", why.code()))
        }
        ReplicationBody::MapRequest => {
            described("map request", "a request for the owner-version map")
        }
        ReplicationBody::MapResponse { owners, .. } => {
            described("version map", &format!("the owner-version map: {}", map(owners)))
        }
        ReplicationBody::RecordsRequest(request) => {
            let min = request.version_min;
            let max = request.version_max;
            let owner = who(request.owner);
            described(
                "pull",
                &format!("a pull request for versions {min} to {max} owned by {owner}"),
            )
        }
        ReplicationBody::RecordsResponse(records) => {
            let about: Vec<String> = records.iter().map(|record| record.name.to_string()).collect();
            let count = pluralize(records.len() as u64, "record");
            let text = format!("{count}: {}", abbreviate_list(&about));
            let description = described("pulled records", text.trim_end_matches([':', ' ']))?;
            Some(PacketDescription { about, ..description })
        }
        ReplicationBody::Notification(notification) => {
            described("push", &format!("a push notification: {}", map(&notification.owners)))
        }
        ReplicationBody::UnknownOpcode { .. } | ReplicationBody::UnknownType { .. } => None,
    }
}

/// Appends the fields of an announcement, or of the whole messages that a TCP segment starts with.
fn fields(header: &PacketHeader, payload: &[u8], out: &mut PacketFields) {
    if header.transport == Transport::Udp {
        let Ok(announcement) = Announcement::decode(payload) else { return };
        out.heading(0, "WINS partner autodiscovery")
            .field("Opcode", if announcement.up { "server is up" } else { "server is going down" })
            .list(announcement.addresses, |out, address| out.field("Address", address));
        return;
    }
    let mut frames = FrameReader::default();
    let mut left = payload.len();
    frames.feed(payload);
    while let Ok(Some(frame)) = frames.next_frame()
        && let Some(message) = Message::decode(frame).ok().filter(Message::is_wins)
    {
        left -= frame.len();
        out.heading(0, "WINS replication").hex("Destination association handle", message.handle);
        body_fields(&message.body, out);
    }
    if left > 0 {
        out.heading(0, "WINS replication").length("Partial or malformed message", left);
    }
}

fn body_fields(body: &ReplicationBody, out: &mut PacketFields) {
    use ReplicationBody as Body;
    const TYPE: &str = "Message type";
    match body {
        Body::StartRequest(start) | Body::StartResponse(start) => {
            let kind = if matches!(body, Body::StartRequest(_)) { "Request" } else { "Response" };
            out.field(TYPE, format!("Association Start {kind}"))
                .hex("Sender association handle", start.sender_handle)
                .field("Major version", start.major)
                .field("Minor version", start.minor)
        }
        Body::Stop(why) => {
            out.field(TYPE, "Association Stop Request");
            out.code("Reason code", why.code(), &[(0, "normal"), (4, "error")])
        }
        Body::MapRequest => out.field(TYPE, "Owner-Version Map Request"),
        Body::MapResponse { owners, .. } => {
            out.field(TYPE, "Owner-Version Map Response").list(owners, owner_fields)
        }
        Body::RecordsRequest(request) => {
            owner_fields(out.field(TYPE, "Name Records Request"), request)
        }
        Body::RecordsResponse(records) => out
            .field(TYPE, "Name Records Response")
            .field("Number of name records", records.len())
            .list(records, record_fields),
        Body::Notification(notification) => out
            .field(TYPE, "Update Notification")
            .field("Propagate", notification.propagate)
            .field("Persistent association", notification.persistent)
            .field("Initiator", notification.initiator)
            .list(&notification.owners, owner_fields),
        Body::UnknownOpcode { .. } | Body::UnknownType { .. } => out.field(TYPE, "unknown"),
    };
}

fn owner_fields<'a>(out: &'a mut PacketFields, record: &OwnerRecord) -> &'a mut PacketFields {
    out.heading(1, format!("Owner {}", record.owner))
        .field("Max version", record.version_max)
        .field("Min version", record.version_min)
}

fn record_fields<'a>(out: &'a mut PacketFields, record: &ReplicaRecord) -> &'a mut PacketFields {
    use ReplicaAddresses::{Multihomed, NormalGroup, SpecialGroup, Unique};
    let types = [(0, "unique"), (1, "normal group"), (2, "special group"), (3, "multihomed")];
    out.heading(1, "Name record")
        .netbios_name("Name", &record.name, &record.scope)
        .flags("Flags", record.flags(), &[(0x80, "static"), (0x10, "replica")])
        .code("Entry type", record.addresses.type_bits(), &types)
        .code("State", record.state.bits(), &[(0, "active"), (1, "released"), (2, "tombstone")])
        .field("Node type", format!("{:?}-node", record.node_type))
        .field("Version", record.version);
    match &record.addresses {
        Unique(address) | NormalGroup(address) => out.field("Address", address),
        SpecialGroup(members) | Multihomed(members) => out.list(members, |out, member| {
            out.field("Address", format!("{} (owner {})", member.address, member.owner))
        }),
    }
}
