//! Writes and reads the most common messages without building the data structures of
//! `hickory-proto`, which cost more than the rest of a lookup. With the library alone, the workload
//! `retirement` of `cargo xtask bench` executes at least 30 % more instructions.
//!
//! The common messages are queries, updates and their responses, except for responses with aliases,
//! SRV records or very many addresses. The bytes are exactly those of the library.

use super::{DnsAnswer, DnsBody, DnsMessage, DnsStatus};
use crate::machines::name::{DnsName, NAME_MAX};
use std::net::Ipv4Addr;
use winstorm_base::BigEndian;

// The flags of the header (RFC 1035 4.1.1, RFC 2136 2.2).
const RESPONSE: u16 = 0x8000;
const UPDATE: u16 = 5 << 11;
const RECURSION_DESIRED: u16 = 0x0100;
const RECURSION_AVAILABLE: u16 = 0x0080;
const RESPONSE_CODE: u16 = 0x000F;

// Pairs of a type and a class (RFC 1035 3.2).
const A: [u8; 4] = [0, 1, 0, 1];
const SOA: [u8; 4] = [0, 6, 0, 1];
const SRV: [u8; 4] = [0, 33, 0, 1];
/// The rest of a record that deletes all A records of its owner (RFC 2136 2.5.2).
const DELETE_A: [u8; 10] = [0, 1, 0, 255, 0, 0, 0, 0, 0, 0];
/// The serial number and the three times that precede the minimum TTL in an SOA record.
const SOA_NUMBERS: [u8; 16] = [0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// The offset of the question's name.
const QUESTION: usize = 12;
/// The most addresses in a common message. The library stops compressing after 120 names.
const ADDRESSES_MAX: usize = 100;
/// The longest name of a common update, in bytes. The library points only to the first 64 labels.
const UPDATED_NAME_MAX: usize = 120;

/// Appends `message` to `out`. Returns `None`, without writing, if the message is not common.
pub(super) fn write(message: &DnsMessage, on_link: bool, out: &mut Vec<u8>) -> Option<()> {
    let name = message.name.as_str();
    let start = out.len();
    let mut begin = |flags: u16, [answers, authorities]: [usize; 2], name: &str, kind: [u8; 4]| {
        for field in [message.id, flags, 1, answers as u16, authorities as u16, 0] {
            out.extend_from_slice(&field.to_be_bytes());
        }
        for label in name.split('.') {
            write_label(label, out);
        }
        out.push(0);
        out.extend_from_slice(&kind);
    };
    let recursion = |flags| if on_link { 0 } else { flags };
    match &message.body {
        DnsBody::Query => {
            let kind = if message.is_service() { SRV } else { A };
            begin(recursion(RECURSION_DESIRED), [0, 0], name, kind);
        }
        DnsBody::Answer(DnsAnswer { status, aliases, addresses, ttl })
            if aliases.is_empty() && addresses.len() <= ADDRESSES_MAX && !message.is_service() =>
        {
            let has_soa = *status == DnsStatus::NoSuchName;
            let zone = if has_soa { Some(zone_of(name)?) } else { None };
            let flags = RESPONSE | recursion(RECURSION_DESIRED | RECURSION_AVAILABLE);
            begin(flags | status.code(), [addresses.len(), has_soa.into()], name, A);
            write_addresses(pointer(QUESTION), addresses, *ttl, out);
            if let Some(zone) = zone {
                let ttl = ttl.to_be_bytes();
                let fields = [&zone[..], &SOA, &ttl, &[0, 24], &zone, &zone, &SOA_NUMBERS, &ttl];
                for field in fields {
                    out.extend_from_slice(field);
                }
            }
        }
        DnsBody::Update(addresses, ttl)
            if addresses.len() <= ADDRESSES_MAX && name.len() <= UPDATED_NAME_MAX =>
        {
            let (label, zone) = name.split_once('.')?;
            begin(UPDATE, [0, 1 + addresses.len()], zone, SOA);
            let owner = pointer(out.len() - start);
            write_label(label, out);
            out.extend_from_slice(&pointer(QUESTION));
            out.extend_from_slice(&DELETE_A);
            write_addresses(owner, addresses, *ttl, out);
        }
        DnsBody::Updated(status) => begin(RESPONSE | UPDATE | status.code(), [0, 0], name, SOA),
        DnsBody::Answer(_) | DnsBody::Update(..) => return None,
    }
    Some(())
}

/// Decodes a message that has the layout that [`write`] produces. Returns `None` for all other
/// bytes, even if they are a valid message.
pub(super) fn read(bytes: &[u8]) -> Option<DnsMessage> {
    let from = &mut BigEndian::new(bytes);
    let mut field = || from.u16().ok();
    let [id, flags, 1, answers, authorities, 0] =
        [field()?, field()?, field()?, field()?, field()?, field()?]
    else {
        return None;
    };
    let status = DnsStatus::from_code(flags & RESPONSE_CODE);
    let flags = flags & !(RECURSION_DESIRED | RECURSION_AVAILABLE | RESPONSE_CODE);
    let mut name = read_name(from)?;
    let is_response = flags & RESPONSE != 0;
    let opcode = flags & !RESPONSE;
    let body = match (is_response, opcode, from.array().ok()?, answers, authorities) {
        (false, 0, A | SRV, 0, 0) => DnsBody::Query,
        (true, 0, A, _, 0) => {
            let (addresses, ttl) = read_addresses(pointer(QUESTION), answers, from)?;
            DnsBody::Answer(DnsAnswer { status, aliases: Vec::new(), addresses, ttl })
        }
        (true, 0, A, 0, 1) => {
            let zone = pointer(QUESTION + 1 + usize::from(bytes[QUESTION]));
            expect(&[&zone, &SOA], from)?;
            let ttl = from.u32().ok()?;
            expect(&[&[0, 24], &zone, &zone, &SOA_NUMBERS, &ttl.to_be_bytes()], from)?;
            DnsBody::Answer(DnsAnswer { status, ..DnsAnswer::of(Vec::new(), ttl) })
        }
        (false, UPDATE, SOA, 0, 1..) => {
            let owner = pointer(from.position());
            let label = str::from_utf8(read_label(from)?).ok()?;
            name = DnsName::from_canonical(&[label, name.as_str()].join("."))?;
            expect(&[&pointer(QUESTION), &DELETE_A], from)?;
            let (addresses, ttl) = read_addresses(owner, authorities - 1, from)?;
            DnsBody::Update(addresses, ttl)
        }
        (true, UPDATE, SOA, 0, 0) => DnsBody::Updated(status),
        _ => return None,
    };
    (from.remaining() == 0).then_some(DnsMessage { id, name, body })
}

/// Returns a compression pointer to the name at `offset` (RFC 1035 4.1.4).
fn pointer(offset: usize) -> [u8; 2] {
    (0xC000 | offset as u16).to_be_bytes()
}

/// Returns a pointer to the parent of the question's `name`, or `None` if that is the root.
fn zone_of(name: &str) -> Option<[u8; 2]> {
    Some(pointer(QUESTION + 1 + name.find('.')?))
}

fn write_label(label: &str, out: &mut Vec<u8>) {
    out.push(label.len() as u8);
    out.extend_from_slice(label.as_bytes());
}

fn write_addresses(owner: [u8; 2], addresses: &[Ipv4Addr], ttl: u32, out: &mut Vec<u8>) {
    for address in addresses {
        for field in [&owner[..], &A, &ttl.to_be_bytes(), &[0, 4], &address.octets()] {
            out.extend_from_slice(field);
        }
    }
}

fn expect(fields: &[&[u8]], from: &mut BigEndian<'_>) -> Option<()> {
    fields.iter().all(|&field| from.take(field.len()) == Ok(field)).then_some(())
}

/// Reads a label, which is empty at the end of a name. Returns `None` for a pointer.
fn read_label<'a>(from: &mut BigEndian<'a>) -> Option<&'a [u8]> {
    let length = from.u8().ok().filter(|&length| length < 64)?;
    from.take(length.into()).ok()
}

fn read_name(from: &mut BigEndian<'_>) -> Option<DnsName> {
    let (mut text, mut end) = ([b'.'; NAME_MAX + 1], 0);
    while let label @ [_, ..] = read_label(from)? {
        text[..NAME_MAX].get_mut(end..end + label.len())?.copy_from_slice(label);
        end += label.len() + 1;
    }
    DnsName::from_canonical(str::from_utf8(&text[..end.checked_sub(1)?]).ok()?)
}

/// Reads `count` A records of `owner` that have the same TTL, which is 0 if there are none.
fn read_addresses(
    owner: [u8; 2],
    count: u16,
    from: &mut BigEndian<'_>,
) -> Option<(Vec<Ipv4Addr>, u32)> {
    let mut addresses = Vec::new();
    let mut ttl = None;
    for _ in 0..count {
        expect(&[&owner, &A], from)?;
        let own = from.u32().ok()?;
        expect(&[&[0, 4]], from).filter(|()| own == *ttl.get_or_insert(own))?;
        addresses.push(from.ipv4().ok()?);
    }
    Some((addresses, ttl.unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use DnsStatus::*;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::{Index, select};

    fn messages() -> impl Strategy<Value = DnsMessage> {
        let name = prop_oneof![
            "[ab]{1,2}(\\.[ab]{1,2}){0,3}",
            "[a-zü0-9_-]{1,30}(\\.[a-z]{1,63}){1,3}",
            "a(\\.[ab]){55,126}",
            "_ldap\\._tcp\\.dc\\._msdcs\\.[ab]",
        ];
        let addresses = prop_oneof![4 => 0..3usize, 1 => 95..130usize]
            .prop_flat_map(|count| vec(any::<u32>().prop_map(Ipv4Addr::from), count));
        let status = select(&[Done, NoSuchName, Refused, Failed][..]);
        (any::<u16>(), name, 0..5, status, addresses, any::<u32>()).prop_map(
            |(id, name, kind, status, addresses, ttl)| {
                let body = match kind {
                    0 => DnsBody::Query,
                    1 => DnsBody::Update(addresses, ttl),
                    2 => DnsBody::Updated(status),
                    _ => DnsBody::Answer(DnsAnswer { status, ..DnsAnswer::of(addresses, ttl) }),
                };
                DnsMessage { id, name: name.parse().unwrap(), body }
            },
        )
    }

    #[test]
    fn the_messages_of_an_ordinary_client_need_no_library() {
        let addresses = vec![Ipv4Addr::new(10, 0, 0, 1)];
        let answers = [addresses.clone(), Vec::new()].map(|addresses| DnsAnswer::of(addresses, 60));
        let others = [DnsBody::Query, DnsBody::Update(addresses, 60), DnsBody::Updated(Refused)];
        for body in answers.map(DnsBody::Answer).into_iter().chain(others) {
            let message = DnsMessage { id: 7, name: "erp.corp.example".parse().unwrap(), body };
            let mut bytes = Vec::new();
            write(&message, false, &mut bytes).unwrap();
            assert_eq!(read(&bytes), Some(message));
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(2048)))]

        #[test]
        fn the_library_writes_the_same_bytes(message in messages(), on_link: bool) {
            let mut bytes = vec![9];
            message.encode_whole(on_link, &mut bytes);
            prop_assert_eq!(&bytes[1..], message.encode_by_library(on_link));
        }

        #[test]
        fn the_library_reads_the_same_message_even_from_damaged_bytes(
            message in messages(),
            damage in vec((any::<Index>(), prop_oneof![0..8u8, Just(b'.'), any::<u8>()]), 0..3),
        ) {
            let mut bytes = Vec::new();
            message.encode_whole(false, &mut bytes);
            for (place, byte) in damage {
                *place.get_mut(&mut bytes) = byte;
            }
            prop_assert_eq!(DnsMessage::decode(&bytes), DnsMessage::decode_by_library(&bytes));
        }
    }
}
