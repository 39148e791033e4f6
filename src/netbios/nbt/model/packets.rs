//! Describes name service packets as text (RFC 1002 4.2).

use winstorm_base::figures::abbreviate_list;
use winstorm_base::hash_bytes;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::PacketHeader;
use winstorm_wire::name_service::{NamePacket, Opcode, PORT, Rcode, TYPE_NBSTAT};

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
            ("status request", "a request for its name table".into())
        }
        (true, ..) if rr_type == Some(TYPE_NBSTAT) => ("node status", "its name table".into()),
        (false, Opcode::Query, _) => ("query", format!("a query for {name}")),
        (false, Opcode::Release, _) => ("release", format!("a release of {name} at {at}")),
        (false, Opcode::Refresh | Opcode::RefreshAlternate, _) => {
            ("refresh", format!("a refresh of {name} at {at}"))
        }
        (false, ..) => ("registration", format!("a registration of {name} at {at}")),
        (true, Opcode::Wack, _) => {
            ("wait", format!("a WACK: the decision on {name} takes up to {ttl} s"))
        }
        (true, Opcode::Query, Rcode::Ok) => {
            ("answer", format!("the answer that {name} is at {at}"))
        }
        (true, Opcode::Release, Rcode::Ok) => {
            ("released", format!("a confirmation that {name} is released"))
        }
        (true, _, Rcode::Ok) => ("grant", format!("a grant of {name} for {ttl} s")),
        (true, _, Rcode::NameError) => {
            ("negative answer", format!("the answer that {name} is not known"))
        }
        (true, _, Rcode::Active) => {
            ("refusal", format!("a refusal of {name}: another host has it"))
        }
        (true, _, Rcode::Conflict) => ("conflict demand", format!("a demand to give {name} up")),
        (true, _, code) => ("refusal", format!("a refusal of {name}, code {}", code.code())),
    };
    let client = if is_response { header.destination } else { header.source };
    let transaction = Some(hash_bytes(format!("{client} {}", packet.id).as_bytes()));
    let about = packet.name().map(|_| name).into_iter().collect();
    Some(PacketDescription { about, transaction, ..PacketDescription::new(label, description) })
}
