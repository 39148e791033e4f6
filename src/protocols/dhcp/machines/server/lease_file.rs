//! The lease file: an append-only log that is rewritten from time to time.
//!
//! ```text
//! file    "winstorm dhcp 1", a line feed, then records
//! record  D7 | length of the body, 2 bytes | body | CRC-32 of length and body, 4 bytes      (big-endian)
//! body    1 | address, 4 | expiry, 8 | length, client id | length, host name      leased
//!         2 | address, 4 | expiry, 8                                              found in use
//!         3 | address, 4                                                          freed
//! ```
//!
//! Expiry times are in seconds since 1970. The last record for an address wins. A power cut can
//! tear only the most recent writes, so reading stops at the first incomplete record and the next
//! write replaces the file. Everything that was reported durable precedes that point.

use crate::machines::client_id::ClientId;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, WallTime};

const HEADER: &[u8] = b"winstorm dhcp 1\n";
const MARK: u8 = 0xD7;
/// The bytes around a record's body: the mark and length before it, and the checksum after it.
const FRAME: usize = 3 + 4;

/// The stored state of an address that is leased or was found in use.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredLease {
    /// The leaseholder, or `None` for an address that is in use without a lease.
    pub holder: Option<Holder>,
    /// The expiry time, in whole seconds.
    pub until: WallTime,
}

/// The client that holds a lease.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Holder {
    /// The identifier by which the server recognizes the client.
    pub client: ClientId,
    /// The host name that the client sent, for display. May be empty.
    pub name: Box<[u8]>,
}

/// The contents of a lease file.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct LeaseFile {
    /// The leases, including expired ones.
    pub leases: SortedMap<Ipv4Addr, StoredLease>,
    /// The number of trailing bytes that do not form a complete record.
    pub torn: usize,
    /// The number of records read, used to decide when to rewrite the file.
    pub records: usize,
}

impl LeaseFile {
    /// Parses a lease file. Parsing stops at the first incomplete or damaged record. An empty file,
    /// such as that of a new server, yields no leases.
    pub fn open(bytes: &[u8]) -> LeaseFile {
        let mut file = LeaseFile::default();
        let Some(mut rest) = bytes.strip_prefix(HEADER) else {
            return LeaseFile { torn: bytes.len(), ..file };
        };
        while let Some((record, behind)) = read_record(rest) {
            match record {
                (address, Some(lease)) => file.leases.insert(address, lease),
                (address, None) => file.leases.remove(&address),
            };
            file.records += 1;
            rest = behind;
        }
        file.torn = rest.len();
        file
    }

    /// Appends a complete file containing `leases` to `out`. Returns the number of records written.
    pub fn write<'a>(
        leases: impl Iterator<Item = (Ipv4Addr, &'a StoredLease)>,
        out: &mut Vec<u8>,
    ) -> usize {
        out.extend_from_slice(HEADER);
        leases.map(|(address, lease)| append(address, Some(lease), out)).count()
    }
}

/// Appends a record of the new state of `address` to `out`. `None` means that the address is free.
pub(super) fn append(address: Ipv4Addr, lease: Option<&StoredLease>, out: &mut Vec<u8>) {
    let start = out.len();
    out.extend_from_slice(&[MARK, 0, 0]);
    let holder = lease.and_then(|lease| lease.holder.as_ref());
    out.push(match (lease, holder) {
        (Some(_), Some(_)) => 1,
        (Some(_), None) => 2,
        (None, _) => 3,
    });
    out.extend_from_slice(&address.octets());
    if let Some(lease) = lease {
        let until = if lease.until == WallTime::NEVER { u64::MAX } else { lease.until.secs() };
        out.extend_from_slice(&until.to_be_bytes());
    }
    if let Some(holder) = holder {
        for text in [holder.client.as_bytes(), &holder.name] {
            let text = &text[..text.len().min(u8::MAX.into())];
            out.push(text.len() as u8);
            out.extend_from_slice(text);
        }
    }
    let length = (out.len() - start - 3) as u16;
    out[start + 1..start + 3].copy_from_slice(&length.to_be_bytes());
    let sum = crc32fast::hash(&out[start + 1..]);
    out.extend_from_slice(&sum.to_be_bytes());
}

/// An address and its new state. `None` means that the address is free.
type LeaseRecord = (Ipv4Addr, Option<StoredLease>);

/// Returns the first record and the remaining bytes, or `None` if the record is incomplete or
/// damaged.
fn read_record(bytes: &[u8]) -> Option<(LeaseRecord, &[u8])> {
    let (&[mark, high, low], _) = bytes.split_first_chunk::<3>()?;
    let end = usize::from(u16::from_be_bytes([high, low])) + FRAME;
    let (record, rest) = bytes.split_at_checked(end)?;
    let (summed, sum) = record[1..].split_last_chunk::<4>()?;
    let whole = mark == MARK && crc32fast::hash(summed) == u32::from_be_bytes(*sum);
    whole.then(|| read_body(&summed[2..])).flatten().map(|record| (record, rest))
}

fn read_body(body: &[u8]) -> Option<LeaseRecord> {
    let (&kind, body) = body.split_first()?;
    let (&address, body) = body.split_first_chunk::<4>()?;
    let address = Ipv4Addr::from(address);
    if kind == 3 {
        return Some((address, None));
    }
    let (&until, mut body) = body.split_first_chunk::<8>()?;
    let until = WallTime(u64::from_be_bytes(until).saturating_mul(1_000_000_000));
    let mut text = || {
        let length = usize::from(*body.split_off_first()?);
        body.split_off(..length)
    };
    let holder = match kind {
        1 => Some(Holder { client: ClientId::from_bytes(text()?)?, name: text()?.into() }),
        2 => None,
        _ => return None,
    };
    Some((address, Some(StoredLease { holder, until })))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lease(client: u8, secs: u64) -> StoredLease {
        let client = ClientId::from_bytes(&[1, 2, 0, 0, 0, 0, client]).expect("short enough");
        let name = b"CLIENT-1".as_slice().into();
        StoredLease { holder: Some(Holder { client, name }), until: WallTime(secs * 1_000_000_000) }
    }

    /// Truncates the file at every byte after each write. All earlier leases must survive, and the
    /// lease being written must be complete or absent.
    #[test]
    fn a_file_cut_anywhere_keeps_all_that_was_durable() {
        let mut bytes = Vec::new();
        LeaseFile::write(std::iter::empty(), &mut bytes);
        let mut model = SortedMap::new();
        for step in 0..40u8 {
            let (durable, before) = (bytes.len(), model.clone());
            let address = Ipv4Addr::new(10, 0, 0, step % 11);
            let change = match step % 5 {
                3 => None,
                4 => Some(StoredLease { holder: None, until: WallTime::NEVER }),
                _ => Some(lease(step, 1000 + u64::from(step))),
            };
            append(address, change.as_ref(), &mut bytes);
            match change {
                Some(lease) => model.insert(address, lease),
                None => model.remove(&address),
            };
            for cut in durable..bytes.len() {
                let file = LeaseFile::open(&bytes[..cut]);
                assert_eq!(file.leases, before, "step {step}, cut at {cut}");
                assert_eq!(file.torn, cut - durable);
            }
            assert_eq!(LeaseFile::open(&bytes).leases, model);
        }
    }

    #[test]
    fn a_torn_write_full_of_rubbish_is_seen() {
        let mut bytes = Vec::new();
        let (first, second) = (lease(1, 5), lease(2, 6));
        LeaseFile::write([(Ipv4Addr::new(10, 0, 0, 1), &first)].into_iter(), &mut bytes);
        let durable = bytes.len();
        append(Ipv4Addr::new(10, 0, 0, 2), Some(&second), &mut bytes);
        for torn in durable..bytes.len() {
            let mut damaged = bytes.clone();
            damaged[torn] ^= 0x40;
            let file = LeaseFile::open(&damaged);
            assert_eq!(file.leases.len(), 1, "byte {torn}");
            assert!(file.torn > 0);
        }
    }

    #[test]
    fn strange_files_hold_nothing() {
        assert_eq!(LeaseFile::open(b""), LeaseFile::default());
        assert_eq!(LeaseFile::open(b"lease 10.0.0.1 {").torn, 16);
    }
}
