//! Other addresses for those of a network.
//!
//! Blocks of 16 bits, or a wider subnet, move as a whole to room that the network does not use. So subnets,
//! ranges and rows of machines stay what they were, and nothing tells whose block it was.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::Prefix;
use winstorm_wire::is_a_host;

const BLOCK_BITS: u8 = 16;
/// Where private blocks go, if they fit: from 10.64 on, 172.16/12.
const PRIVATE: [Range<u32>; 2] = [0x0A40..0x0B00, 0xAC10..0xAC20];
/// Where others go, so that a web site in a zone does not become a machine of the network: 11 to 126.
const PUBLIC: Range<u32> = 0x0B00..0x7F00;
/// Blocks with one first byte.
const ALIKE: u32 = 256;

/// Blocks, by the first 16 bits of their addresses.
#[derive(Default)]
pub(super) struct Renumbering {
    /// How many blocks from each one on must stay together.
    spans: BTreeMap<u32, u32>,
    moved: BTreeMap<u32, u32>,
}

fn block(address: Ipv4Addr) -> u32 {
    u32::from(address) >> BLOCK_BITS
}

impl Renumbering {
    /// Notes an address in a subnet of so many bits.
    pub fn learn(&mut self, address: Ipv4Addr, bits: u8) {
        if let Some(wide) = Prefix::new(address, bits.min(BLOCK_BITS)) {
            let span = self.spans.entry(block(wide.network())).or_default();
            *span = (*span).max(1 << (BLOCK_BITS - wide.bits()));
        }
    }

    /// Finds room for all that was learnt.
    pub fn settle(&mut self) {
        let real = self.spans.iter().flat_map(|(&first, &span)| first..first + span);
        let mut used: BTreeSet<u32> = real.collect();
        let mut private = PRIVATE.into_iter().flatten();
        let (mut public, mut spare) = (BTreeMap::new(), PUBLIC.rev());
        for (&first, &span) in &self.spans {
            if self.moved.contains_key(&first) {
                continue;
            }
            let fits = |&at: &u32| at % span == 0 && used.range(at..at + span).next().is_none();
            let next = PUBLIC.start + ALIKE * public.len() as u32;
            let room = match Ipv4Addr::from(first << BLOCK_BITS).is_private() {
                true if span == ALIKE => None,
                true => private.find(fits),
                false => public.entry(first / ALIKE).or_insert(next..PUBLIC.end).find(fits),
            };
            if let Some(at) = room.or_else(|| spare.find(fits)) {
                used.extend(at..at + span);
                self.moved.extend((first..first + span).zip(at..));
            }
        }
    }

    /// What stands for an address. If the network fills so much of the Internet that room runs out, the
    /// remaining blocks fall together rather than show.
    pub fn of(&self, address: Ipv4Addr) -> Ipv4Addr {
        if !is_a_host(address) || address.is_loopback() || address.is_link_local() {
            return address;
        }
        let moved = self.moved.get(&block(address)).unwrap_or(&PUBLIC.start);
        Ipv4Addr::from(moved << BLOCK_BITS | u32::from(address) & u32::from(u16::MAX))
    }
}
