//! Describes DNS, LLMNR and mDNS messages as text.

use crate::DnsStatus::{Done, NoSuchName};
use crate::{DnsAnswer, DnsBody, DnsMessage, DnsName, LLMNR_PORT, MDNS_PORT, PORT};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::hash_bytes;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::PacketHeader;

/// Every label that [`packet`] can give.
pub(super) const KINDS: &[&str] = &[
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

pub(super) fn packet(_: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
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
pub(super) fn about(name: &DnsName) -> Vec<String> {
    let short = name.first_label().as_str().to_uppercase();
    vec![name.to_string(), format!("{short}<20>"), format!("{short}<00>")]
}
