//! Text descriptions of replication messages (MS-WINSRA 2.2).

use super::plan::WinsPlanExt;
use crate::wire::replication::{FrameReader, Message, OwnerRecord, PORT, ReplicationBody};
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::{PacketHeader, Transport};

pub(super) fn packet(
    plan: &Plan,
    header: &PacketHeader,
    payload: &[u8],
) -> Option<PacketDescription> {
    if !header.has_port(PORT) {
        return None;
    }
    if header.transport == Transport::Udp {
        return Some(PacketDescription::new(
            "announcement",
            "an announcement to other WINS servers",
        ));
    }
    let mut frames = FrameReader::default();
    frames.feed(payload);
    let Some(message) = frames
        .next_frame()
        .ok()
        .flatten()
        .and_then(|it| Message::decode(it).ok())
        .filter(Message::is_wins)
    else {
        return Some(PacketDescription::new(
            "pulled records",
            format!("{} bytes of a long list of records", payload.len()),
        ));
    };
    let who = |address: Ipv4Addr| {
        let server = plan.wins_servers().find(|&server| plan.server_address(server) == address);
        server.map_or(address.to_string(), |server| plan.server_name(server))
    };
    let map = |owners: &[OwnerRecord]| {
        abbreviate_list(
            owners.iter().map(|it| format!("{} up to {}", who(it.owner), it.version_max)),
        )
    };
    Some(match &message.body {
        ReplicationBody::StartRequest(_) => {
            PacketDescription::new("start", "a request to start an association")
        }
        ReplicationBody::StartResponse(_) => {
            PacketDescription::new("started", "its consent to the association")
        }
        ReplicationBody::Stop(why) => PacketDescription::new(
            "stop",
            format!("the end of the association, reason {}", why.code()),
        ),
        ReplicationBody::MapRequest => {
            PacketDescription::new("map request", "a request for its highest versions")
        }
        ReplicationBody::MapResponse { owners, .. } => {
            PacketDescription::new("version map", format!("its highest versions: {}", map(owners)))
        }
        ReplicationBody::RecordsRequest(OwnerRecord {
            owner, version_min, version_max, ..
        }) => PacketDescription::new(
            "pull",
            format!("a pull of versions {version_min} to {version_max} of {}", who(*owner)),
        ),
        ReplicationBody::RecordsResponse(records) => {
            let about: Vec<String> = records.iter().map(|record| record.name.to_string()).collect();
            let description = format!(
                "{}: {}",
                pluralize(records.len() as u64, "record"),
                abbreviate_list(&about)
            );
            PacketDescription {
                about,
                ..PacketDescription::new("pulled records", description.trim_end_matches([':', ' ']))
            }
        }
        ReplicationBody::Notification(it) => {
            PacketDescription::new("push", format!("a push notification: {}", map(&it.owners)))
        }
        ReplicationBody::UnknownOpcode { .. } | ReplicationBody::UnknownType { .. } => return None,
    })
}
