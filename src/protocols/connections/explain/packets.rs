//! Describes the packets of programs in traces.

use crate::host::requests::decode_request;
use crate::machines::client::PORT;
use winstorm_scenario::metrics::{PacketDescription, PacketFields};
use winstorm_scenario::{PacketFormat, Plan};
use winstorm_sim::net::{PacketHeader, Transport};

const REQUEST: &str = "application request";
const ANSWER: &str = "application answer";
const KEEPALIVE: &str = "keepalive";

pub(crate) const FORMAT: PacketFormat =
    PacketFormat { kinds: &[REQUEST, ANSWER, KEEPALIVE], describe, fields };

fn describe(_: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
    if !header.has_port(PORT) || !matches!(header.transport, Transport::Tcp(_)) {
        return None;
    }
    Some(match decode_request(payload) {
        None => PacketDescription::routine(KEEPALIVE, "a keepalive probe"),
        Some(_) if header.destination.port() == PORT => {
            PacketDescription::routine(REQUEST, "a request of an application")
        }
        Some(_) => PacketDescription::routine(ANSWER, "the answer to an application's request"),
    })
}

fn fields(_: &PacketHeader, payload: &[u8], out: &mut PacketFields) {
    if let Some(takes) = decode_request(payload) {
        out.heading(0, "Application").field("Time at the server", takes);
    }
}
