//! Describes DNS, LLMNR and mDNS messages as text.

use crate::machines::message::DnsStatus::{Done, NoSuchName};
use crate::machines::message::{DnsAnswer, DnsBody, DnsMessage};
use crate::machines::name::DnsName;
use crate::machines::ports::{LLMNR_PORT, MDNS_PORT, PORT};
use hickory_proto::op::{Message, MessageType, OpCode};
use hickory_proto::rr::RData;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::hash_bytes;
use winstorm_scenario::metrics::{PacketDescription, PacketFields};
use winstorm_scenario::{PacketFormat, Plan};
use winstorm_sim::net::PacketHeader;

pub(crate) const FORMAT: PacketFormat = PacketFormat { kinds: KINDS, describe: packet, fields };

/// Every label that [`packet`] can give.
const KINDS: &[&str] = &[
    "DNS query",
    "DNS positive response",
    "DNS negative response",
    "DNS failure",
    "DNS update",
    "DNS update response",
    "DNS negative update response",
    "LLMNR query",
    "LLMNR positive response",
    "mDNS query",
    "mDNS positive response",
];

fn packet(_: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
    let ports = [(PORT, "DNS"), (LLMNR_PORT, "LLMNR"), (MDNS_PORT, "mDNS")];
    let (_, protocol) = ports.into_iter().find(|(port, _)| header.has_port(*port))?;
    let DnsMessage { id, name, body } = DnsMessage::decode(payload)?;
    let list = |addresses: &[std::net::Ipv4Addr]| abbreviate_list(addresses.iter());
    let (label, description) = match &body {
        DnsBody::Query => ("query", format!("a query for {name}")),
        DnsBody::Answer(DnsAnswer { status: Done, addresses, .. }) => {
            ("positive response", format!("a positive response: {name} is at {}", list(addresses)))
        }
        DnsBody::Answer(DnsAnswer { status: NoSuchName, .. }) => {
            ("negative response", format!("a negative response: {name} does not exist"))
        }
        DnsBody::Answer(_) => ("failure", format!("a failure response for {name}")),
        DnsBody::Update(addresses, _) => {
            ("update", format!("a dynamic update of {name} to {}", list(addresses)))
        }
        DnsBody::Updated(Done) => {
            ("update response", format!("a positive response to an update in {name}"))
        }
        DnsBody::Updated(_) => {
            ("negative update response", format!("a negative response to an update in {name}"))
        }
    };
    let is_request = matches!(body, DnsBody::Query | DnsBody::Update(..));
    let client = if is_request { header.source } else { header.destination };
    Some(PacketDescription {
        about: about(&name),
        transaction: Some(hash_bytes(format!("{client} {id}").as_bytes())),
        ..PacketDescription::new(
            format!("{protocol} {label}"),
            format!("{description} ({protocol})"),
        )
    })
}

/// Returns the names under which a trace lists activity about `name`: the DNS name itself, and its
/// first label with the NetBIOS suffixes `<20>` and `<00>`. The NetBIOS forms are needed because
/// traces identify lookups by NetBIOS name.
pub(crate) fn about(name: &DnsName) -> Vec<String> {
    let short = name.first_label().as_str().to_uppercase();
    vec![name.to_string(), format!("{short}<20>"), format!("{short}<00>")]
}

/// Appends the fields of a message (RFC 1035 4.1, RFC 2136 section 2, RFC 4795 2.1.1).
fn fields(header: &PacketHeader, payload: &[u8], out: &mut PacketFields) {
    // `DnsMessage` keeps neither the flags nor the individual records.
    let (Ok(message), &[_, _, high, low, ..]) = (Message::from_vec(payload), payload) else {
        return;
    };
    let dns = [
        (0x8000, "response"),
        (0x400, "authoritative answer"),
        (0x200, "truncated"),
        (0x100, "recursion desired"),
        (0x80, "recursion available"),
    ];
    let llmnr = [dns[0], (0x400, "conflict"), dns[2], (0x100, "tentative")];
    let (title, flags) = match header.source.port().min(header.destination.port()) {
        LLMNR_PORT => ("Link-Local Multicast Name Resolution", &llmnr[..]),
        MDNS_PORT => ("Multicast DNS", &dns[..]),
        _ => ("Domain Name System", &dns[..]),
    };
    out.heading(0, title)
        .hex("Transaction ID", message.id)
        .flags("Flags", u16::from_be_bytes([high, low]), flags)
        .code("Opcode", u8::from(message.op_code), &[(0, "query"), (5, "update")]);
    if message.message_type == MessageType::Response {
        let codes = [(0, "no error"), (2, "server failure"), (3, "no such name"), (5, "refused")];
        out.code("Response code", u16::from(message.response_code), &codes);
    }
    let [question, sections @ ..] = match message.op_code {
        OpCode::Update => ["Zone", "Prerequisite", "Update", "Additional"],
        _ => ["Question", "Answer", "Authority", "Additional"],
    };
    out.heading(1, question).list(&message.queries, |out, query| {
        out.field("Name", query.name.to_ascii()).field("Type", query.query_type)
    });
    let records = [&message.answers, &message.authorities, &message.additionals];
    for (section, records) in
        sections.iter().zip(records).filter(|(_, records)| !records.is_empty())
    {
        out.heading(1, section).list(records, |out, record| {
            out.heading(2, record.name.to_ascii())
                .field("Type", record.record_type())
                .field("Class", record.dns_class)
                .field("TTL", format!("{} s", record.ttl));
            match &record.data {
                RData::A(address) => out.field("Address", address),
                RData::CNAME(name) => out.field("Canonical name", name.to_ascii()),
                RData::SRV(srv) => {
                    out.field("Port", srv.port).field("Target", srv.target.to_ascii())
                }
                RData::SOA(soa) => out.field("Minimum TTL", format!("{} s", soa.minimum)),
                _ => out,
            }
        });
    }
}
