//! Describes DNS, LLMNR and mDNS messages as text.

use crate::{DnsBody, DnsMessage, DnsName, DnsStatus, LLMNR_PORT, MDNS_PORT, PORT};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::hash_bytes;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::PacketHeader;

pub(super) fn packet(_: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
    let ports = [(PORT, "DNS"), (LLMNR_PORT, "LLMNR"), (MDNS_PORT, "mDNS")];
    let (_, by) = ports.into_iter().find(|(port, _)| header.has_port(*port))?;
    let DnsMessage { id, name, body } = DnsMessage::decode(payload)?;
    let (label, description) = match &body {
        DnsBody::Query => ("query", format!("a query for {name}")),
        DnsBody::Answer(answer) => match answer.status {
            DnsStatus::Done => (
                "answer",
                format!(
                    "the answer that {name} is at {}",
                    abbreviate_list(answer.addresses.iter())
                ),
            ),
            DnsStatus::NoSuchName => {
                ("negative answer", format!("the answer that there is no {name}"))
            }
            DnsStatus::Refused | DnsStatus::Failed => {
                ("failure", format!("a failure to find {name}"))
            }
        },
        DnsBody::Update(addresses, _) => {
            ("update", format!("an update of {name} to {}", abbreviate_list(addresses.iter())))
        }
        DnsBody::Updated(DnsStatus::Done) => {
            ("confirmation", format!("a confirmation of an update in {name}"))
        }
        DnsBody::Updated(_) => ("refusal", format!("a refusal of an update in {name}")),
    };
    let asker = if matches!(body, DnsBody::Query | DnsBody::Update(..)) {
        header.source
    } else {
        header.destination
    };
    Some(PacketDescription {
        about: about(&name),
        transaction: Some(hash_bytes(format!("{asker} {id}").as_bytes())),
        ..PacketDescription::new(format!("{by} {label}"), format!("{description} ({by})"))
    })
}

/// Returns the names under which a trace lists activity about `name`: the DNS name itself, and its
/// first label with the NetBIOS suffixes `<20>` and `<00>`. The NetBIOS forms are needed because
/// traces identify lookups by NetBIOS name.
pub(super) fn about(name: &DnsName) -> Vec<String> {
    let short = name.first_label().as_str().to_uppercase();
    vec![name.to_string(), format!("{short}<20>"), format!("{short}<00>")]
}
