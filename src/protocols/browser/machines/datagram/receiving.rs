//! The receive path: decodes packets into mailslot messages (RFC 1002 section 5.3.3).

use super::DatagramService;
use super::io::{DatagramDiscarded, DatagramOutput, MailslotMessage};
use crate::machines::wire::datagram::{DataSection, DatagramBody, DatagramPacket, PORT};
use crate::machines::wire::mailslot::MailslotWrite;
use std::net::SocketAddrV4;
use winstorm_base::{Outbox, SimTime};
use winstorm_wire::NetbiosName;

impl DatagramService {
    /// Handles a received packet. Datagrams for other names or scopes, which include most
    /// broadcasts, are silently ignored.
    pub(super) fn receive(
        &mut self,
        bytes: &[u8],
        holds: &dyn Fn(NetbiosName) -> bool,
        now: SimTime,
        out: &mut Outbox<DatagramOutput>,
    ) -> Result<(), DatagramDiscarded> {
        let DatagramPacket { id, source, body, .. } = DatagramPacket::decode(bytes)?;
        let reassembled;
        let DataSection { from: (from, _), to: (to, scope), data } = match body {
            DatagramBody::Whole { section, .. } => section,
            DatagramBody::Fragment { length, offset, part, .. } => {
                reassembled = self.fragments.add((source, id), length, offset, part, now)?;
                let Some(section) = &reassembled else { return Ok(()) };
                DataSection::decode(section)?
            }
            DatagramBody::Error(_) | DatagramBody::Query { .. } => return Ok(()),
        };
        if scope != self.scope || (to != NetbiosName::ANY && !holds(to)) {
            return Ok(());
        }
        let write = MailslotWrite::decode(data)?;
        let mailslot = out.write(|bytes| {
            bytes.reserve(write.name.len() + write.data.len());
            bytes.extend_from_slice(write.name)
        });
        let data = out.write(|bytes| bytes.extend_from_slice(write.data));
        let port = if source.port() == 0 { PORT } else { source.port() };
        let reply_to = SocketAddrV4::new(*source.ip(), port);
        out.push(DatagramOutput::Delivered(MailslotMessage { from, reply_to, to, mailslot, data }));
        Ok(())
    }
}
