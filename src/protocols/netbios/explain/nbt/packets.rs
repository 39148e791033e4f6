//! Describes name service packets as text (RFC 1002 4.2).

use winstorm_base::figures::abbreviate_list;
use winstorm_base::hash_bytes;
use winstorm_scenario::metrics::{PacketDescription, PacketFields};
use winstorm_scenario::{PacketFormat, Plan};
use winstorm_sim::net::PacketHeader;
use winstorm_wire::name_service::{NamePacket, Opcode, PORT, Rcode, TYPE_NB, TYPE_NBSTAT};

pub(crate) const FORMAT: PacketFormat = PacketFormat { kinds: KINDS, describe: packet, fields };

/// Every label that [`packet`] can give.
const KINDS: &[&str] = &[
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

fn packet(_: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
    // Check both ports, because a DNS server queries from its own port, which is the lower one.
    if header.source.port() != PORT && header.destination.port() != PORT {
        return None;
    }
    let packet = NamePacket::decode(payload).ok()?;
    let name = packet.name().map_or("a name".into(), |(name, _)| name.to_string());
    let record = packet.answer.as_ref().or(packet.additional.as_ref());
    let entries = record.iter().flat_map(|record| record.entries());
    let at = abbreviate_list(entries.map(|entry| entry.address));
    let ttl = record.map_or(0, |record| record.ttl);
    let rr_type = match &packet.question {
        Some(question) => Some(question.rr_type),
        None => record.map(|record| record.rr_type),
    };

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
    let about = if packet.name().is_some() { vec![name] } else { Vec::new() };
    Some(PacketDescription { about, transaction, ..PacketDescription::new(label, description) })
}

/// Appends the fields of a name service packet (RFC 1002 4.2.1).
fn fields(_: &PacketHeader, payload: &[u8], out: &mut PacketFields) {
    let Ok(packet) = NamePacket::decode(payload) else { return };
    let flags = [
        (0x8000, "response"),
        (0x400, "authoritative answer"),
        (0x200, "truncated"),
        (0x100, "recursion desired"),
        (0x80, "recursion available"),
        (0x10, "broadcast"),
    ];
    let opcodes = [
        (0, "query"),
        (5, "registration"),
        (6, "release"),
        (7, "WACK"),
        (8, "refresh"),
        (9, "refresh"),
        (15, "multihomed registration"),
    ];
    let rcodes = [
        (0, "no error"),
        (1, "format error"),
        (2, "server failure"),
        (3, "name not found"),
        (4, "unsupported request"),
        (5, "refused"),
        (6, "name is owned by another node"),
        (7, "name is in conflict"),
    ];
    let types = [(1, "A"), (2, "NS"), (10, "NULL"), (TYPE_NB, "NB"), (TYPE_NBSTAT, "NBSTAT")];

    out.heading(0, "NetBIOS Name Service")
        .hex("Transaction ID", packet.id)
        .flags("Flags", packet.flags.0, &flags)
        .code("Opcode", packet.opcode().code(), &opcodes);
    if packet.flags.is_response() {
        out.code("Result code", packet.flags.rcode().code(), &rcodes);
    }
    if let Some(question) = &packet.question {
        out.heading(1, "Question").netbios_name("Name", &question.name, &question.scope);
        out.code("Type", question.rr_type, &types);
    }
    let records = [&packet.answer, &packet.authority, &packet.additional];
    for (section, record) in ["Answer", "Authority", "Additional"].iter().zip(records) {
        let Some(record) = record else { continue };
        out.heading(1, format!("{section} record"));
        // A record without a name of its own points to the packet's first name.
        let own_name = record.name.as_ref().map(|(name, scope)| (name, scope));
        if let Some((name, scope)) = own_name.or(packet.name()) {
            out.netbios_name("Name", name, scope);
        }
        out.code("Type", record.rr_type, &types).field("TTL", format!("{} s", record.ttl));
        if record.rr_type == TYPE_NB {
            out.list(record.entries(), |out, entry| {
                let kind = if entry.flags.is_group() { "group" } else { "unique" };
                let node = entry.flags.node_type();
                out.field("Address", format!("{} ({kind}, {node:?}-node)", entry.address))
            });
        } else if let Some(status) = record.node_status() {
            let flags = [
                (0x8000, "group"),
                (0x1000, "deregistering"),
                (0x800, "in conflict"),
                (0x400, "active"),
                (0x200, "permanent"),
            ];
            out.list(status.names(), |out, entry| {
                out.flags(&entry.name.to_string(), entry.flags.0, &flags)
            });
        }
    }
}
