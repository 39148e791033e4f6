//! DNS messages. LLMNR and mDNS use the same format.
//!
//! `direct` writes and reads the most common messages, and `hickory-proto` all others.

mod direct;

use super::name::{CONTROLLERS, DnsName};
use hickory_proto::op::{Message, MessageType, OpCode, Query};
use hickory_proto::rr::rdata::{A, CNAME, SOA, SRV};
use hickory_proto::rr::{DNSClass, Name, RData, Record, RecordType};
use std::net::Ipv4Addr;
use winstorm_wire::UDP_PAYLOAD_MAX;

/// The port in the SRV records of domain controllers.
const LDAP_PORT: u16 = 389;

/// A DNS message about a single name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DnsMessage {
    /// The transaction id, which matches a response to its request.
    pub id: u16,
    /// The name queried or updated. In the response to an update, this is the zone.
    pub name: DnsName,
    pub body: DnsBody,
}

/// The type and contents of a DNS message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DnsBody {
    /// A query for A records, or for the SRV records of domain controllers.
    Query,
    /// The response to a query.
    Answer(DnsAnswer),
    /// A dynamic update that replaces the name's addresses (RFC 2136 2.5). The fields are the new
    /// addresses and their TTL in seconds.
    Update(Vec<Ipv4Addr>, u32),
    /// The response to an update.
    Updated(DnsStatus),
}

/// The response code of a request (RFC 1035 4.1.1).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DnsStatus {
    /// NOERROR.
    Done,
    /// NXDOMAIN.
    NoSuchName,
    /// REFUSED.
    Refused,
    /// SERVFAIL, and every other error.
    Failed,
}

/// The result of a DNS query.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DnsAnswer {
    /// The response code.
    pub status: DnsStatus,
    /// The aliases that were followed to reach the addresses, in order. Each is the target of a
    /// CNAME or SRV record.
    pub aliases: Vec<DnsName>,
    /// The addresses found. These belong to the last name in `aliases`, or to the queried name if
    /// there are no aliases.
    pub addresses: Vec<Ipv4Addr>,
    /// The seconds for which the answer may be cached, even if it is negative (RFC 2308 section 5).
    pub ttl: u32,
}

impl DnsStatus {
    fn from_code(code: u16) -> DnsStatus {
        match code {
            0 => DnsStatus::Done,
            3 => DnsStatus::NoSuchName,
            5 => DnsStatus::Refused,
            _ => DnsStatus::Failed,
        }
    }

    fn code(self) -> u16 {
        match self {
            DnsStatus::Done => 0,
            DnsStatus::Failed => 2,
            DnsStatus::NoSuchName => 3,
            DnsStatus::Refused => 5,
        }
    }
}

impl DnsAnswer {
    /// Creates an answer with `addresses`, or an NXDOMAIN answer if there are none.
    pub fn of(addresses: Vec<Ipv4Addr>, ttl: u32) -> DnsAnswer {
        let status = if addresses.is_empty() { DnsStatus::NoSuchName } else { DnsStatus::Done };
        DnsAnswer { status, aliases: Vec::new(), addresses, ttl }
    }

    /// Creates a SERVFAIL answer.
    pub fn failed() -> DnsAnswer {
        DnsAnswer { status: DnsStatus::Failed, ..DnsAnswer::of(Vec::new(), 0) }
    }

    /// Returns `true` if the answer is conclusive, so that no other server is queried.
    pub fn is_final(&self) -> bool {
        matches!(self.status, DnsStatus::Done | DnsStatus::NoSuchName)
    }
}

impl DnsMessage {
    /// Encodes the message. Set `on_link` for LLMNR and mDNS, where the recursion bits are unused
    /// or have another meaning.
    ///
    /// The last addresses are left out if they do not fit into one frame. A real client would get
    /// them over TCP, which is not simulated for DNS.
    pub fn encode(&self, on_link: bool) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.encode_into(on_link, &mut bytes);
        bytes
    }

    /// Like [`DnsMessage::encode`], but appends the bytes to `out`.
    pub(crate) fn encode_into(&self, on_link: bool, out: &mut Vec<u8>) {
        let start = out.len();
        self.encode_whole(on_link, out);
        if out.len() - start <= UDP_PAYLOAD_MAX {
            return;
        }
        let mut shorter = self.clone();
        while out.len() - start > UDP_PAYLOAD_MAX && shorter.shorten() {
            out.truncate(start);
            shorter.encode_whole(on_link, out);
        }
    }

    fn encode_whole(&self, on_link: bool, out: &mut Vec<u8>) {
        direct::write(self, on_link, out)
            .unwrap_or_else(|| out.extend(self.encode_by_library(on_link)));
    }

    /// Removes addresses from the end, or else an alias. Returns `false` if there is neither.
    fn shorten(&mut self) -> bool {
        /// The size of an A record whose name is a pointer (RFC 1035 4.1.3).
        const RECORD_LEN_MIN: usize = 16;

        let (addresses, aliases) = match &mut self.body {
            DnsBody::Answer(answer) => (&mut answer.addresses, Some(&mut answer.aliases)),
            DnsBody::Update(addresses, _) => (addresses, None),
            DnsBody::Query | DnsBody::Updated(_) => return false,
        };
        if addresses.len() > 1 {
            addresses.truncate((addresses.len() - 1).min(UDP_PAYLOAD_MAX / RECORD_LEN_MIN));
            return true;
        }
        aliases.is_some_and(|aliases| aliases.pop().is_some())
    }

    /// Decodes a message. Returns `None` if it is malformed or of a type that [`DnsBody`] does not
    /// cover.
    pub fn decode(bytes: &[u8]) -> Option<DnsMessage> {
        direct::read(bytes).or_else(|| DnsMessage::decode_by_library(bytes))
    }

    /// Returns `true` if the name is that of a domain's list of controllers.
    fn is_service(&self) -> bool {
        self.name.as_str().starts_with(CONTROLLERS)
    }

    fn encode_by_library(&self, on_link: bool) -> Vec<u8> {
        let name = to_wire_name(&self.name);
        let zone = || self.name.parent().as_ref().map_or_else(Name::root, to_wire_name);
        let is_service = self.is_service();
        let record_type = if is_service { RecordType::SRV } else { RecordType::A };
        let (status, opcode, subject, record_type) = match &self.body {
            DnsBody::Query => (None, OpCode::Query, name.clone(), record_type),
            DnsBody::Answer(answer) => {
                (Some(answer.status), OpCode::Query, name.clone(), record_type)
            }
            DnsBody::Update(..) => (None, OpCode::Update, zone(), RecordType::SOA),
            DnsBody::Updated(status) => {
                (Some(*status), OpCode::Update, name.clone(), RecordType::SOA)
            }
        };
        let direction = if status.is_some() { MessageType::Response } else { MessageType::Query };
        let mut message = Message::new(self.id, direction, opcode);
        message.queries.push(Query::query(subject, record_type));
        message.metadata.recursion_desired = !on_link && opcode == OpCode::Query;
        message.metadata.recursion_available =
            message.metadata.recursion_desired && status.is_some();
        message.metadata.response_code = status.map_or(0, DnsStatus::code).into();
        match &self.body {
            DnsBody::Answer(answer) => add_answer(&mut message, name, zone, answer, is_service),
            DnsBody::Update(addresses, ttl) => {
                let mut delete = Record::update0(name.clone(), 0, RecordType::A);
                delete.dns_class = DNSClass::ANY;
                message.authorities.push(delete);
                message.authorities.extend(a_records(&name, addresses, *ttl));
            }
            DnsBody::Query | DnsBody::Updated(_) => {}
        }
        message.to_vec().expect("names are valid, and the codec cuts what is too long")
    }

    fn decode_by_library(bytes: &[u8]) -> Option<DnsMessage> {
        let message = Message::from_vec(bytes).ok()?;
        let question = message.queries.first()?;
        let address = |record: &Record| {
            if let RData::A(A(address)) = record.data { Some(address) } else { None }
        };
        let addresses = message.all_sections().filter_map(address).collect();
        let status = DnsStatus::from_code(message.response_code.into());
        let is_supported = matches!(question.query_type, RecordType::A | RecordType::SRV);
        let (name, body) = match (message.op_code, message.message_type) {
            (OpCode::Query, MessageType::Query) if is_supported => (&question.name, DnsBody::Query),
            (OpCode::Query, MessageType::Response) if is_supported => {
                let aliases = message.answers.iter().filter_map(|record| match &record.data {
                    RData::CNAME(CNAME(target)) | RData::SRV(SRV { target, .. }) => {
                        from_wire_name(target)
                    }
                    _ => None,
                });
                let ttl = message.all_sections().map(|record| record.ttl).min().unwrap_or(0);
                let answer = DnsAnswer { status, aliases: aliases.collect(), addresses, ttl };
                (&question.name, DnsBody::Answer(answer))
            }
            (OpCode::Update, MessageType::Query) => {
                let last = message.authorities.last()?;
                (&last.name, DnsBody::Update(addresses, last.ttl))
            }
            (OpCode::Update, MessageType::Response) => (&question.name, DnsBody::Updated(status)),
            _ => return None,
        };
        Some(DnsMessage { id: message.id, name: from_wire_name(name)?, body })
    }
}

fn add_answer(
    message: &mut Message,
    mut name: Name,
    zone: impl Fn() -> Name,
    answer: &DnsAnswer,
    is_service: bool,
) {
    for target in answer.aliases.iter().map(to_wire_name) {
        let data = if is_service && message.answers.is_empty() {
            RData::SRV(SRV::new(0, 0, LDAP_PORT, target.clone()))
        } else {
            RData::CNAME(CNAME(target.clone()))
        };
        let owner = std::mem::replace(&mut name, target);
        message.answers.push(Record::from_rdata(owner, answer.ttl, data));
    }
    let section = if is_service { &mut message.additionals } else { &mut message.answers };
    section.extend(a_records(&name, &answer.addresses, answer.ttl));
    if answer.status == DnsStatus::NoSuchName {
        // Only the TTL of the SOA record matters here.
        let zone = zone();
        let start = SOA::new(zone.clone(), zone.clone(), 1, 0, 0, 0, answer.ttl);
        message.authorities.push(Record::from_rdata(zone, answer.ttl, RData::SOA(start)));
    }
}

fn a_records(name: &Name, addresses: &[Ipv4Addr], ttl: u32) -> impl Iterator<Item = Record> {
    addresses.iter().map(move |&ip| Record::from_rdata(name.clone(), ttl, RData::A(A(ip))))
}

fn to_wire_name(name: &DnsName) -> Name {
    Name::from_labels(name.as_str().split('.').map(str::as_bytes))
        .expect("the lengths were checked")
}

fn from_wire_name(name: &Name) -> Option<DnsName> {
    str::from_utf8(&Vec::from_iter(name.iter()).join(&b'.')).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message_for(name: &str, body: DnsBody) -> DnsMessage {
        DnsMessage { id: 0x1234, name: name.parse().unwrap(), body }
    }

    #[test]
    fn a_query_has_the_bytes_of_rfc_1035() {
        let bytes = b"\x12\x34\x01\0\0\x01\0\0\0\0\0\0\x03erp\x04corp\0\0\x01\0\x01";
        assert_eq!(message_for("ERP.corp", DnsBody::Query).encode(false), bytes);
        assert_eq!(message_for("erp", DnsBody::Query).encode(true)[2], 0, "LLMNR's bit T");
    }

    #[test]
    fn an_answer_keeps_the_addresses_that_fit_into_a_frame() {
        let addresses = Vec::from_iter((1..=200).map(|last| Ipv4Addr::new(10, 0, 0, last)));
        let answer_with = |count: usize| {
            message_for("erp.corp", DnsBody::Answer(DnsAnswer::of(addresses[..count].to_vec(), 60)))
        };
        // The header and the question take 26 bytes, and each address 16.
        let decoded = DnsMessage::decode(&answer_with(200).encode(false));
        assert_eq!(decoded, Some(answer_with((UDP_PAYLOAD_MAX - 26) / 16)));
    }

    #[test]
    fn messages_round_trip_and_truncated_ones_are_rejected() {
        let addresses = vec![Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 0, 2)];
        let found = DnsAnswer {
            aliases: vec!["b.other".parse().unwrap()],
            ..DnsAnswer::of(addresses.clone(), 60)
        };
        let answers =
            [found, DnsAnswer::of(Vec::new(), 900), DnsAnswer::failed()].map(DnsBody::Answer);
        let others = [
            DnsBody::Query,
            DnsBody::Update(addresses, 1200),
            DnsBody::Updated(DnsStatus::Refused),
        ];
        for body in answers.into_iter().chain(others) {
            for name in ["short", "müller_2.corp", "_ldap._tcp.dc._msdcs.corp", &"x.".repeat(127)]
            {
                let message = message_for(name, body.clone());
                let bytes = message.encode(false);
                assert_eq!(DnsMessage::decode(&bytes), Some(message));
                assert!((0..bytes.len()).all(|end| DnsMessage::decode(&bytes[..end]).is_none()));
            }
        }
    }
}
