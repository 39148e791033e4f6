//! Describes name service packets as text (RFC 1002 4.2).

use winstorm_base::figures::abbreviate_list;
use winstorm_base::hash_bytes;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::PacketHeader;
use winstorm_wire::name_service::{NamePacket, Opcode, PORT, Rcode, TYPE_NBSTAT};

/// Every label that [`packet`] can give.
pub(super) const KINDS: &[&str] = &[
    "query",
    "positive response",
    "negative response",
    "registration",
    "refresh",
    "registration accepted",
    "registration refused",
    "WACK",
    "conflict demand",
    "release",
    "release response",
    "status request",
    "node status",
];

pub(super) fn packet(_: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
    // Check both ports, because a DNS server queries from its own port, which is the lower one.
    let is_name_service = header.source.port() == PORT || header.destination.port() == PORT;
    let packet = is_name_service.then(|| NamePacket::decode(payload).ok())??;
    let name = packet.name().map_or("a name".into(), |(name, _)| name.to_string());
    let record = packet.answer.as_ref().or(packet.additional.as_ref());
    let at = abbreviate_list(record.iter().flat_map(|it| it.entries()).map(|it| it.address));
    let ttl = record.map_or(0, |record| record.ttl);
    let rr_type = packet.question.as_ref().map(|it| it.rr_type).or(record.map(|it| it.rr_type));
    let is_response = packet.flags.is_response();
    let (label, description) = match (is_response, packet.opcode(), packet.flags.rcode()) {
        (false, ..) if rr_type == Some(TYPE_NBSTAT) => {
            ("status request", "a node status request".into())
        }
        (true, ..) if rr_type == Some(TYPE_NBSTAT) => {
            ("node status", "a node status response with its name table".into())
        }
        (false, Opcode::Query, _) => ("query", format!("a name query for {name}")),
        (false, Opcode::Release, _) => ("release", format!("a release request for {name} at {at}")),
        (false, Opcode::Refresh | Opcode::RefreshAlternate, _) => {
            ("refresh", format!("a refresh request for {name} at {at}"))
        }
        (false, ..) => ("registration", format!("a registration request for {name} at {at}")),
        (true, Opcode::Wack, _) => {
            ("WACK", format!("a WACK (wait up to {ttl} s for the decision on {name})"))
        }
        (true, Opcode::Query, Rcode::Ok) => {
            ("positive response", format!("a positive response ({name} is at {at})"))
        }
        (true, Opcode::Release, Rcode::Ok) => {
            ("release response", format!("a positive release response for {name}"))
        }
        (true, _, Rcode::Ok) => (
            "registration accepted",
            format!("a positive registration response for {name} (TTL {ttl} s)"),
        ),
        (true, _, Rcode::NameError) => {
            ("negative response", format!("a negative response ({name} not found)"))
        }
        (true, _, Rcode::Active) => (
            "registration refused",
            format!("a negative response ({name} is owned by another host)"),
        ),
        (true, _, Rcode::Conflict) => {
            ("conflict demand", format!("a name conflict demand for {name}"))
        }
        (true, _, code) => (
            "negative response",
            format!("a negative response for {name} (error code {})", code.code()),
        ),
    };
    let client = if is_response { header.destination } else { header.source };
    let transaction = Some(hash_bytes(format!("{client} {}", packet.id).as_bytes()));
    let about = packet.name().map(|_| name).into_iter().collect();
    Some(PacketDescription { about, transaction, ..PacketDescription::new(label, description) })
}
