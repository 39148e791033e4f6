//! Puts the datagrams of programs on the simulated network.

use crate::host::events::ProgramEvent;
use std::net::SocketAddrV4;
use winstorm_sim::HostContext;
use winstorm_sim::net::{PAYLOAD_MAX, PacketHeader};

/// Sends a datagram from the adapter that has the address `from`, or else from the one that leads to `to`.
pub(super) fn send_datagram(
    from: SocketAddrV4,
    to: SocketAddrV4,
    payload: &[u8],
    cx: &mut HostContext<'_>,
) {
    if payload.len() > PAYLOAD_MAX {
        return report_undelivered(
            to,
            "the simulated network does not fragment large datagrams",
            cx,
        );
    }
    let own = cx.adapters().find(|&(_, _, address)| address == *from.ip());
    let (interface, _, address) = own.unwrap_or_else(|| cx.adapter_toward(*to.ip()));
    cx.send(interface, &PacketHeader::udp(SocketAddrV4::new(address, from.port()), to), payload);
}

pub(super) fn report_undelivered(to: SocketAddrV4, reason: &'static str, cx: &mut HostContext<'_>) {
    cx.emit_event(ProgramEvent::Undelivered(to, reason));
}
