//! Other addresses for those of a network.
//!
//! Blocks of 16 bits, or a wider subnet, move as a whole to room that the network does not use. So subnets,
//! ranges and rows of machines stay what they were, and nothing tells whose block it was.

use crate::net::Prefix;
use crate::wire::is_a_host;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

const BLOCK_BITS: u8 = 16;
/// First and last block of where they go: private room, shared room (RFC 6598), then what a /8 needs.
const ROOM: [(u32, u32); 4] =
    [(0x0A40, 0x0AFF), (0xAC10, 0xAC1F), (0x6440, 0x647F), (0x0A00, 0x7EFF)];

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
        let mut room =
            ROOM.into_iter().flat_map(|(low, high)| (low..=high).map(move |at| (at, high)));
        for (&first, &span) in &self.spans {
            let fits = |&(at, high): &(u32, u32)| {
                at % span == 0
                    && at + span <= high + 1
                    && used.range(at..at + span).next().is_none()
            };
            if !self.moved.contains_key(&first)
                && let Some((at, _)) = room.find(fits)
            {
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
        let moved = self.moved.get(&block(address)).unwrap_or(&ROOM[0].0);
        Ipv4Addr::from(moved << BLOCK_BITS | u32::from(address) & u32::from(u16::MAX))
    }
}
