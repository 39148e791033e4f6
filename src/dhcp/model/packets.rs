//! Text descriptions of DHCP messages (RFC 2131 3.1).

use super::addressing::owner_of;
use crate::{DhcpMessage, MessageType, OptionCode, SERVER_PORT};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::PacketHeader;

/// Every label that [`packet`] can give.
pub(super) const KINDS: &[&str] = &[
    "DHCPDISCOVER",
    "DHCPOFFER",
    "DHCPREQUEST",
    "DHCPDECLINE",
    "DHCPACK",
    "DHCPNAK",
    "DHCPRELEASE",
    "DHCPINFORM",
];

pub(super) fn packet(
    plan: &Plan,
    header: &PacketHeader,
    bytes: &[u8],
) -> Option<PacketDescription> {
    let message = header.has_port(SERVER_PORT).then(|| DhcpMessage::decode(bytes).ok())??;
    let label = format!("DHCP{:?}", message.kind).to_uppercase();
    let address = [message.yours, message.client].into_iter().find(|it| !it.is_unspecified());
    let address = address.or(message.requested()).map(|address| address.to_string());
    let mut description = format!("a {label}");
    description.extend(address.iter().map(|address| format!(" for {address}")));
    let client = owner_of(message.hardware.as_bytes(), plan);
    description.extend(client.map(|client| format!(" (client: {client})")));
    let lease = message.options.number(OptionCode::AddressLeaseTime);
    description.extend(lease.map(|lease| format!(", lease {lease} s")));
    // RFC 2131 4.3.6: a request with `ciaddr` set is a renewal if unicast, and a rebinding if
    // broadcast.
    if message.kind == MessageType::Request && !message.client.is_unspecified() {
        description +=
            if header.destination.ip().is_broadcast() { " (rebinding)" } else { " (renewing)" };
    }
    let (about, transaction) = (Vec::from_iter(address), Some(message.xid.into()));
    Some(PacketDescription { about, transaction, ..PacketDescription::new(label, description) })
}
