//! The send path: resolves destination names and splits messages into packets (RFC 1002 sections
//! 5.3.1 and 5.3.2).

use super::DatagramService;
use super::io::{DatagramNotSent, DatagramOutput, DatagramRoute, NameHolders};
use crate::machines::wire::datagram::{
    DataSection, DatagramBody, DatagramKind, DatagramPacket, HEADER_LEN, PORT, USER_DATA_MAX,
};
use crate::machines::wire::mailslot::MailslotWrite;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::Outbox;
use winstorm_wire::{NetbiosName, Suffix};

/// The maximum number of data section bytes per packet: MAX_DATAGRAM_LENGTH from RFC 1002 section
/// 6, less the IP, UDP and datagram headers.
const PART_MAX: usize = 576 - 20 - 8 - HEADER_LEN;
/// The length in bytes of the two names in a data section, if they have no scope.
const NAMES_LEN: usize = 2 * 34;

type Out = Outbox<DatagramOutput>;

impl DatagramService {
    pub(super) fn send(
        &mut self,
        from: NetbiosName,
        to: NetbiosName,
        route: DatagramRoute,
        write: &MailslotWrite<'_>,
        out: &mut Out,
    ) -> Result<(), DatagramNotSent> {
        if write.encoded_len() > USER_DATA_MAX {
            return Err(DatagramNotSent::TooLong(write.encoded_len()));
        }
        let mut section = Vec::with_capacity(NAMES_LEN + write.encoded_len());
        let scoped = |name| (name, self.scope.clone());
        DataSection { from: scoped(from), to: scoped(to), data: &[] }.encode(&mut section);
        write.encode(&mut section);
        match route {
            DatagramRoute::Direct(address) => {
                self.transmit(&section, DatagramKind::Unique, Some(address), out)
            }
            _ if to == NetbiosName::ANY => {
                self.transmit(&section, DatagramKind::Broadcast, None, out)
            }
            DatagramRoute::Subnet => self.transmit(&section, DatagramKind::Group, None, out),
            DatagramRoute::Resolve => self.wait_for(to, section, out)?,
        }
        Ok(())
    }

    pub(super) fn resolved(&mut self, name: NetbiosName, holders: NameHolders<'_>, out: &mut Out) {
        let mut waiting = std::mem::take(&mut self.waiting);
        for (_, section) in waiting.extract_if(.., |(to, _)| *to == name) {
            self.distribute(&section, name, holders, out);
        }
        self.waiting = waiting;
    }

    fn wait_for(
        &mut self,
        name: NetbiosName,
        section: Vec<u8>,
        out: &mut Out,
    ) -> Result<(), DatagramNotSent> {
        let buffered: usize = self.waiting.iter().map(|(_, section)| section.len()).sum();
        if buffered + section.len() > self.profile.buffering_max as usize {
            return Err(DatagramNotSent::BuffersFull);
        }
        if self.waiting.iter().all(|(to, _)| *to != name) {
            out.push(DatagramOutput::Resolve { name });
        }
        self.waiting.push((name, section));
        Ok(())
    }

    /// Sends the datagram with the data `section` to the hosts that a lookup of the name `to` returned.
    fn distribute(
        &mut self,
        section: &[u8],
        to: NetbiosName,
        holders: NameHolders<'_>,
        out: &mut Out,
    ) {
        if holders.addresses.is_empty() {
            return out.push(DatagramOutput::NotSent { to, why: DatagramNotSent::NameNotFound });
        }
        let is_host = |address: &&Ipv4Addr| !address.is_broadcast() && !address.is_unspecified();
        let hosts = holders.addresses.iter().filter(is_host).map(|ip| SocketAddrV4::new(*ip, PORT));
        let is_domain = to.suffix() == Suffix::DOMAIN_CONTROLLERS;
        let is_group = holders.is_group || is_domain;
        if let Some(first) = hosts.clone().next()
            && (!is_group || self.profile.sends_to_one_member)
        {
            return self.transmit(section, DatagramKind::Unique, Some(first), out);
        }
        self.transmit(section, DatagramKind::Group, None, out);
        // A host that answered a broadcast query also receives the broadcast datagram, unless a
        // proxy answered for it.
        if !holders.by_broadcast || (is_domain && !self.profile.trusts_broadcast_answers) {
            for member in hosts {
                self.transmit(section, DatagramKind::Group, Some(member), out);
            }
        }
    }

    /// Sends the datagram with the data `section` to `to`, or broadcasts it if `to` is `None`.
    ///
    /// Each copy has its own ID, so that a member that receives two copies does not mix their
    /// fragments.
    fn transmit(
        &mut self,
        section: &[u8],
        kind: DatagramKind,
        to: Option<SocketAddrV4>,
        out: &mut Out,
    ) {
        let id = self.next_id;
        let length = section.len() as u16;
        self.next_id = id.wrapping_add(1);
        // A first fragment with no successor is encoded exactly like an unfragmented datagram.
        for (part, offset) in section.chunks(PART_MAX).zip((0..length).step_by(PART_MAX)) {
            let has_more = usize::from(offset) + part.len() < section.len();
            let packet = DatagramPacket {
                flags: self.profile.flags.for_fragment(offset == 0, has_more),
                id,
                source: SocketAddrV4::new(self.address, PORT),
                body: DatagramBody::Fragment { kind, length, offset, part },
                trailing: &[],
            };
            let bytes = out.write(|bytes| {
                bytes.reserve(HEADER_LEN + part.len());
                packet.encode(bytes)
            });
            out.push(match to {
                Some(to) => DatagramOutput::Send { to, bytes },
                None => DatagramOutput::Broadcast { bytes },
            });
        }
    }
}
