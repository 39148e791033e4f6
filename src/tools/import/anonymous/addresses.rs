//! Maps a network's addresses to anonymous ones.
//!
//! Each /16 block, or wider subnet, moves as a whole to address space that the network does not
//! use. Subnets, ranges and runs of consecutive hosts keep their structure, while nothing reveals
//! the original block.

use std::net::Ipv4Addr;
use std::ops::Range;
use winstorm_base::{Prefix, SortedMap, SortedSet};
use winstorm_wire::is_host_address;

const BLOCK_BITS: u8 = 16;
/// The ranges to which private /16 blocks are moved if there is room: 10.64.0.0 upwards, and
/// 172.16.0.0/12. A block is identified by its first 16 bits.
const PRIVATE: [Range<u32>; 2] = [0x0A40..0x0B00, 0xAC10..0xAC20];
/// The range to which public /16 blocks are moved: first octets 11 to 126.
///
/// Public addresses must stay public. Otherwise a website listed in a DNS zone would be mistaken
/// for a host of the network.
const PUBLIC: Range<u32> = 0x0B00..0x7F00;
/// The number of /16 address blocks that have the same first octet.
const BLOCKS_PER_OCTET: u32 = 256;

/// A mapping of address blocks, which are identified by their first 16 bits.
///
/// Call `learn` for every address, then `settle`, and then `of`. An address that `settle` has not
/// seen is hidden too, but may collide with another.
#[derive(Default)]
pub(super) struct Renumbering {
    /// The runs of consecutive /16 blocks that must be moved together. The key is the first block
    /// of a run, and the value is the number of blocks in it.
    spans: SortedMap<u32, u32>,
    moved: SortedMap<u32, u32>,
}

fn block(address: Ipv4Addr) -> u32 {
    u32::from(address) >> BLOCK_BITS
}

impl Renumbering {
    /// Records an address in a subnet with prefix length `bits`.
    pub(super) fn learn(&mut self, address: Ipv4Addr, bits: u8) {
        if let Some(wide) = Prefix::new(address, bits.min(BLOCK_BITS)) {
            let span = self.spans.entry(block(wide.network())).or_default();
            *span = (*span).max(1 << (BLOCK_BITS - wide.bits()));
        }
    }

    /// Chooses a replacement for every /16 address block that `learn` has recorded.
    pub(super) fn settle(&mut self) {
        let real = self.spans.iter().flat_map(|(&first, &span)| first..first + span);
        let mut used: SortedSet<u32> = real.collect();
        // Private blocks fill the private ranges in order. Public blocks get a new first octet for
        // each real one. What does not fit takes spare room from the top of the public range.
        let mut private = PRIVATE.into_iter().flatten();
        let mut public = SortedMap::new();
        let mut spare = PUBLIC.rev();
        for (&first, &span) in &self.spans {
            if self.moved.contains_key(&first) {
                continue;
            }
            let fits = |&at: &u32| at % span == 0 && used.range(at..at + span).next().is_none();
            let next = PUBLIC.start + BLOCKS_PER_OCTET * public.len() as u32;
            let room = if !Ipv4Addr::from(first << BLOCK_BITS).is_private() {
                public.entry(first / BLOCKS_PER_OCTET).or_insert(next..PUBLIC.end).find(fits)
            } else if span == BLOCKS_PER_OCTET {
                // No private range holds a /8, and searching for one would use up `private`.
                None
            } else {
                private.find(fits)
            };
            if let Some(at) = room.or_else(|| spare.find(fits)) {
                used.extend(at..at + span);
                self.moved.extend((first..first + span).zip(at..));
            }
        }
    }

    /// Returns the anonymous replacement for `address`.
    ///
    /// If there was no free address space left for the address's /16 block, the block is mapped to
    /// a shared fallback block, so that the real address is still hidden.
    pub(super) fn of(&self, address: Ipv4Addr) -> Ipv4Addr {
        let is_special = address.is_loopback() || address.is_link_local();
        if !is_host_address(address) || is_special || address.octets()[0] == 0 {
            return address;
        }
        let moved = self.moved.get(&block(address)).unwrap_or(&PUBLIC.start);
        Ipv4Addr::from(moved << BLOCK_BITS | u32::from(address) & u32::from(u16::MAX))
    }
}
