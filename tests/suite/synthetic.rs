//! Builds synthetic captures of one network, 10.0.0.0/24, in which a host is identified by the last
//! byte of its address.

#![allow(dead_code, reason = "each test program uses a part")]

use etherparse::PacketBuilder;
use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, RData, Record, RecordType};
use pcap_file::pcap::{PcapPacket, PcapWriter};
use std::net::Ipv4Addr;
use std::time::Duration;
use winstorm_wire::ScopeId;
use winstorm_wire::name_service::compose::{Claim, Responder};
use winstorm_wire::name_service::{Flags, NbEntry, NbFlags, NodeType, Rcode, compose};

pub(crate) const WINS: u8 = 1;
pub(crate) const DNS: u8 = 2;
pub(crate) const ALL: u8 = 255;

/// A host number and a port.
type Endpoint = (u8, u16);

/// A capture under construction. Its Ethernet frames are a millisecond apart unless `wait` is
/// called.
#[derive(Default, Clone)]
pub(crate) struct SyntheticCapture {
    pub frames: Vec<(Duration, Vec<u8>)>,
    now: Duration,
    id: u16,
}

pub(crate) fn ip(host: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, host)
}

impl SyntheticCapture {
    pub(crate) fn wait(&mut self, millis: u64) -> &mut Self {
        self.now += Duration::from_millis(millis);
        self
    }

    pub(crate) fn udp(&mut self, from: Endpoint, to: Endpoint, payload: &[u8]) -> &mut Self {
        self.frame(from, to, None, payload)
    }

    /// Appends a frame: TCP if a sequence number is given, and UDP otherwise.
    pub(crate) fn frame(
        &mut self,
        from: Endpoint,
        to: Endpoint,
        sequence: Option<u32>,
        payload: &[u8],
    ) -> &mut Self {
        let head = PacketBuilder::ethernet2([from.0; 6], [to.0; 6]).ipv4(
            ip(from.0).octets(),
            ip(to.0).octets(),
            64,
        );
        let mut frame = Vec::new();
        let written = match sequence {
            Some(sequence) => head.tcp(from.1, to.1, sequence, 1000).write(&mut frame, payload),
            None => head.udp(from.1, to.1).write(&mut frame, payload),
        };
        written.expect("a frame");
        self.frames.push((self.now, frame));
        self.wait(1)
    }

    /// Appends a request encoded by `how`, which is `compose::registration` or a similar function.
    pub(crate) fn claim(
        &mut self,
        how: fn(&Claim<'_>, &mut Vec<u8>),
        from: u8,
        to: u8,
        name: &str,
        is_group: bool,
    ) -> &mut Self {
        let (name, scope, mut bytes) =
            (&name.parse().expect("a name"), &ScopeId::none(), Vec::new());
        let nb_flags = NbFlags::new(is_group, NodeType::H);
        let (address, broadcast) = (ip(from), to == ALL);
        how(&Claim { id: 1, name, scope, nb_flags, address, ttl: 300_000, broadcast }, &mut bytes);
        self.udp((from, 137), (to, 137), &bytes)
    }

    pub(crate) fn register(&mut self, host: u8, name: &str) -> &mut Self {
        self.claim(compose::registration, host, WINS, name, false)
    }

    pub(crate) fn query(&mut self, from: Endpoint, to: u8, name: &str) -> &mut Self {
        let (name, mut bytes) = (name.parse().expect("a name"), Vec::new());
        self.id = self.id.wrapping_add(1);
        compose::query(self.id, &name, &ScopeId::none(), to == ALL, &mut bytes);
        self.udp(from, (to, 137), &bytes)
    }

    /// Repeats the last frame.
    pub(crate) fn again(&mut self, after_millis: u64) -> &mut Self {
        let (_, frame) = self.wait(after_millis).frames.last().expect("a frame").clone();
        self.frames.push((self.now, frame));
        self
    }

    /// Appends the response to the last query, with a server's flags (which Samba hosts also set).
    /// An empty `found` gives a negative response.
    pub(crate) fn answer(&mut self, from: u8, to: Endpoint, name: &str, found: &[u8]) -> &mut Self {
        let (name, scope, mut bytes) =
            (&name.parse().expect("a name"), &ScopeId::none(), Vec::new());
        let entries = Vec::from_iter(
            found.iter().map(|host| NbEntry { flags: NbFlags(0), address: ip(*host) }),
        );
        let (id, by, out) = (self.id, Responder::Server, &mut bytes);
        if found.is_empty() {
            compose::negative_query_response(
                id,
                by,
                Rcode::NameError,
                name,
                scope,
                Flags(0x0100),
                out,
            );
        } else {
            compose::positive_query_response(id, by, name, scope, 0, &entries, out);
        }
        self.udp((from, 137), to, &bytes)
    }

    /// Appends a WINS query and its response.
    pub(crate) fn wins(&mut self, client: u8, name: &str, found: &[u8]) -> &mut Self {
        self.query((client, 137), WINS, name).answer(WINS, (client, 137), name, found)
    }

    /// Appends a DNS query and its response.
    pub(crate) fn dns(&mut self, client: u8, name: &str, found: &[u8]) -> &mut Self {
        let (client, found) = ((client, 50_000), Vec::from_iter(found.iter().copied().map(ip)));
        self.dns_message(client, (DNS, 53), name, None);
        self.dns_message((DNS, 53), client, name, Some(&found))
    }

    /// Appends a DNS query, or its response if `found` is given.
    pub(crate) fn dns_message(
        &mut self,
        from: Endpoint,
        to: Endpoint,
        name: &str,
        found: Option<&[Ipv4Addr]>,
    ) -> &mut Self {
        self.id = self.id.wrapping_add(found.is_none().into());
        let kind = found.map_or(MessageType::Query, |_| MessageType::Response);
        let (mut message, name) =
            (Message::new(self.id, kind, OpCode::Query), Name::from_ascii(name).expect("a name"));
        message.metadata.recursion_desired = true;
        if found == Some(&[]) {
            message.metadata.response_code = ResponseCode::NXDomain;
        }
        for address in found.unwrap_or_default() {
            message.answers.push(Record::from_rdata(name.clone(), 60, RData::A((*address).into())));
        }
        message.queries.push(Query::query(name, RecordType::A));
        self.udp(from, to, &message.to_vec().expect("a message"))
    }

    pub(crate) fn pcap(&self) -> Vec<u8> {
        let mut writer = PcapWriter::new(Vec::new()).expect("a header");
        for (time, frame) in &self.frames {
            writer
                .write_packet(&PcapPacket::new(*time, frame.len() as u32, frame))
                .expect("a packet");
        }
        writer.into_writer()
    }
}
