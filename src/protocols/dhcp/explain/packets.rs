//! Text descriptions of DHCP messages (RFC 2131 3.1).

use crate::host::addressing::owner_of;
use crate::machines::message::{DhcpMessage, SERVER_PORT};
use crate::machines::options::Options;
use dhcproto::v4::{MessageType, OptionCode};
use winstorm_scenario::metrics::{PacketDescription, PacketFields};
use winstorm_scenario::{PacketFormat, Plan};
use winstorm_sim::net::PacketHeader;
use winstorm_wire::name_service::NodeType;

pub(crate) const FORMAT: PacketFormat = PacketFormat { kinds: KINDS, describe: packet, fields };

/// Every label that [`packet`] can give.
const KINDS: &[&str] = &[
    "DHCPDISCOVER",
    "DHCPOFFER",
    "DHCPREQUEST",
    "DHCPDECLINE",
    "DHCPACK",
    "DHCPNAK",
    "DHCPRELEASE",
    "DHCPINFORM",
];

fn packet(plan: &Plan, header: &PacketHeader, bytes: &[u8]) -> Option<PacketDescription> {
    let message = header.has_port(SERVER_PORT).then(|| DhcpMessage::decode(bytes).ok())??;
    let label = format!("DHCP{:?}", message.kind).to_uppercase();
    let address =
        [message.yours, message.client].into_iter().find(|address| !address.is_unspecified());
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
    let about = Vec::from_iter(address);
    let transaction = Some(message.xid.into());
    Some(PacketDescription { about, transaction, ..PacketDescription::new(label, description) })
}

/// Appends the fields (RFC 2131 section 2) and options (RFC 2132) of a message.
fn fields(_: &PacketHeader, payload: &[u8], out: &mut PacketFields) {
    let Ok(message) = DhcpMessage::decode(payload) else { return };
    out.heading(0, "Dynamic Host Configuration Protocol")
        .field("Opcode (op)", if message.is_request { "BOOTREQUEST" } else { "BOOTREPLY" })
        .field("Hops", message.hops)
        .hex("Transaction ID (xid)", message.xid)
        .field("Time elapsed (secs)", format!("{} s", message.secs))
        .field("Flags", if message.broadcast { "broadcast" } else { "" })
        .field("Client address (ciaddr)", message.client)
        .field("Your address (yiaddr)", message.yours)
        .field("Next server address (siaddr)", message.next_server)
        .field("Relay agent address (giaddr)", message.relay)
        .field("Client hardware address (chaddr)", message.hardware)
        .heading(1, "Options")
        .field("DHCP message type (53)", format!("DHCP{:?}", message.kind).to_uppercase());
    let options = message.options.iter().filter(|&(code, _)| code != OptionCode::MessageType);
    out.list(options, |out, (code, bytes)| {
        let (name, value) = describe_option(&message.options, code, bytes);
        out.field(&format!("{name} ({})", u8::from(code)), value)
    });
}

/// Returns the name and the readable value of the option `code`, whose raw value is `bytes`.
fn describe_option(options: &Options, code: OptionCode, bytes: &[u8]) -> (&'static str, String) {
    let addresses = || join(options.addresses(code).map(|address| address.to_string()), ", ");
    let hex = || join(bytes.iter().map(|byte| format!("{byte:02x}")), " ");
    let text = || options.text(code).unwrap_or_default().escape_ascii().to_string();
    let time = || match options.number(code) {
        Some(u32::MAX) => "infinite".into(),
        seconds => seconds.map_or_else(hex, |seconds| format!("{seconds} s")),
    };
    match u8::from(code) {
        1 => ("Subnet mask", addresses()),
        3 => ("Routers", addresses()),
        6 => ("DNS servers", addresses()),
        12 => ("Host name", text()),
        15 => ("Domain name", text()),
        43 if options.switches_netbios_off() => ("Vendor-specific", "disable NetBIOS".into()),
        43 => ("Vendor-specific", hex()),
        44 => ("NetBIOS name servers", addresses()),
        46 => {
            let node = options.byte(code).and_then(|number| NodeType::from_number(number.into()));
            ("NetBIOS node type", node.map_or_else(hex, |node| format!("{node:?}-node")))
        }
        47 => ("NetBIOS scope", text()),
        50 => ("Requested IP address", addresses()),
        51 => ("IP address lease time", time()),
        54 => ("Server identifier", addresses()),
        55 => ("Parameter request list", join(bytes.iter().map(u8::to_string), ", ")),
        56 => ("Message", text()),
        58 => ("Renewal time", time()),
        59 => ("Rebinding time", time()),
        60 => ("Vendor class identifier", text()),
        61 => ("Client identifier", hex()),
        _ => ("Option", hex()),
    }
}

/// Joins the first [`PacketFields::LIST_MAX`] items, and counts the others.
fn join(mut items: impl Iterator<Item = String>, separator: &str) -> String {
    let shown = Vec::from_iter(items.by_ref().take(PacketFields::LIST_MAX)).join(separator);
    match items.count() {
        0 => shown,
        left => format!("{shown} and {left} more"),
    }
}
