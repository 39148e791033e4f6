//! Text descriptions of replication messages (MS-WINSRA 2.2).

use super::plan::WinsPlanExt;
use crate::wire::replication::{FrameReader, Message, OwnerRecord, PORT, ReplicationBody};
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::{PacketHeader, Transport};

/// Every label that [`packet`] can give.
pub(super) const KINDS: &[&str] = &[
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
pub(super) fn packet(
    plan: &Plan,
    header: &PacketHeader,
    payload: &[u8],
) -> Option<PacketDescription> {
    let described = |label: &str, text: &str| Some(PacketDescription::new(label, text));
    if !header.has_port(PORT) {
        return None;
    }
    if header.transport == Transport::Udp {
        return described("announcement", "an announcement to other WINS servers");
    }
    let mut frames = FrameReader::default();
    frames.feed(payload);
    let message = frames.next_frame().ok().flatten().and_then(|it| Message::decode(it).ok());
    // A packet without a whole message is taken to be part of a long list of records.
    let Some(message) = message.filter(Message::is_wins) else {
        let text = format!("{} bytes of a long record list", payload.len());
        return described("pulled records", &text);
    };
    let who =
        |address| plan.server_at(address).map_or(address.to_string(), |it| plan.server_name(it));
    let entry = |it: &OwnerRecord| format!("{} up to {}", who(it.owner), it.version_max);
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
        ReplicationBody::RecordsRequest(it) => {
            let (min, max, owner) = (it.version_min, it.version_max, who(it.owner));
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
        ReplicationBody::Notification(it) => {
            described("push", &format!("a push notification: {}", map(&it.owners)))
        }
        ReplicationBody::UnknownOpcode { .. } | ReplicationBody::UnknownType { .. } => None,
    }
}
