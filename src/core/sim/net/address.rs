//! Lookup from addresses to subnets and interfaces, using arithmetic and dense tables.
//!
//! A subnet's hosts are stored in pages of 256 addresses that are allocated on first use. A /8 with
//! three hosts therefore takes a few kilobytes, and a full /16 takes four bytes per address.

use super::topology::SubnetId;
use winstorm_base::{Prefix, prefetch};

/// The largest number of subnets for which an address lookup uses a vectorised linear scan. With
/// more subnets, the lookup uses a binary search.
const SCANNED_MAX: usize = 32;

/// The sorted, non-overlapping prefixes of all subnets.
#[derive(Clone, Default, Debug)]
pub(super) struct PrefixTable {
    /// The network addresses, stored separately so that a search reads one dense array.
    networks: Vec<u32>,
    entries: Vec<(u32, SubnetId)>,
}

impl PrefixTable {
    pub(super) fn insert(&mut self, prefix: Prefix, subnet: SubnetId) {
        let network = u32::from(prefix.network());
        let at = self.networks.partition_point(|&n| n < network);
        self.networks.insert(at, network);
        self.entries.insert(at, (prefix.mask(), subnet));
    }

    /// Returns `true` if `prefix` has an address in common with any subnet.
    pub(super) fn overlaps(&self, prefix: Prefix) -> bool {
        let (first, last) = (u32::from(prefix.network()), u32::from(prefix.broadcast()));
        let next = self.networks.get(self.networks.partition_point(|&n| n < first));
        self.find(first).is_some() || next.is_some_and(|&network| network <= last)
    }

    /// Returns the subnet that contains `address`.
    #[inline(always)]
    pub(super) fn find(&self, address: u32) -> Option<SubnetId> {
        let networks = &self.networks[..];
        let before = if networks.len() <= SCANNED_MAX {
            networks.iter().map(|&n| u32::from(n <= address)).sum::<u32>() as usize
        } else {
            networks.partition_point(|&n| n <= address)
        };
        let at = before.checked_sub(1)?;
        let (mask, subnet) = self.entries[at];
        (address & mask == self.networks[at]).then_some(subnet)
    }
}

/// A table that records which interface or router holds each address of one subnet.
///
/// The table maps the offset of an address within the subnet to the index of its holder.
#[derive(Clone, Default, Debug)]
pub(super) struct AddressTable {
    /// The position in `slots` of each block of 256 addresses.
    ///
    /// An entry holds the number of the block's page in `slots` plus one, or zero if no page has
    /// been allocated for the block.
    pages: Vec<u32>,
    /// The holder of each address, stored in consecutive pages of 256 entries.
    ///
    /// An entry is the holder's index plus one, or zero if the address is unassigned.
    slots: Vec<u32>,
}

const PAGE: usize = 256;

impl AddressTable {
    #[inline]
    pub(super) fn get(&self, offset: u32) -> Option<u32> {
        let offset = offset as usize;
        let page = *self.pages.get(offset / PAGE)? as usize;
        if page == 0 {
            return None;
        }
        self.slots[(page - 1) * PAGE + offset % PAGE].checked_sub(1)
    }

    /// Prefetches the slot for `offset` into the CPU cache.
    #[inline(always)]
    pub(super) fn prefetch(&self, offset: u32) {
        let offset = offset as usize;
        if let Some(&page @ 1..) = self.pages.get(offset / PAGE) {
            prefetch(&self.slots[(page as usize - 1) * PAGE + offset % PAGE]);
        }
    }

    /// Sets or clears the owner of the address at `offset`.
    pub(super) fn set(&mut self, offset: u32, index: Option<u32>) {
        let offset = offset as usize;
        if self.pages.len() <= offset / PAGE {
            self.pages.resize(offset / PAGE + 1, 0);
        }
        if self.pages[offset / PAGE] == 0 {
            self.slots.resize(self.slots.len() + PAGE, 0);
            self.pages[offset / PAGE] = (self.slots.len() / PAGE) as u32;
        }
        let page = self.pages[offset / PAGE] as usize - 1;
        self.slots[page * PAGE + offset % PAGE] = index.map_or(0, |i| i + 1);
    }

    /// Returns the heap memory used, in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
        (self.pages.capacity() + self.slots.capacity()) * size_of::<u32>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;
    use winstorm_base::SortedMap;

    #[test]
    fn a_prefix_overlaps_the_subnets_that_it_contains_or_lies_in() {
        let prefix = |third, bits| Prefix::new(Ipv4Addr::new(10, 0, third, 0), bits).unwrap();
        let mut table = PrefixTable::default();
        table.insert(prefix(4, 23), SubnetId(0));
        for other in (0..10).flat_map(|third| (20..26).map(move |bits| prefix(third, bits))) {
            assert_eq!(table.overlaps(other), other.overlaps(prefix(4, 23)), "{other}");
        }
    }

    #[test]
    fn a_subnet_is_found_by_arithmetic() {
        let mut table = PrefixTable::default();
        for (i, net) in [[10, 2, 0, 0], [10, 1, 0, 0], [192, 168, 1, 0]].into_iter().enumerate() {
            table.insert(Prefix::new(net.into(), 24).unwrap(), SubnetId(i as u32));
        }
        let find = |a: [u8; 4]| table.find(u32::from(Ipv4Addr::from(a))).map(|s| s.0);
        assert_eq!(find([10, 1, 0, 255]), Some(1));
        assert_eq!(find([10, 2, 0, 7]), Some(0));
        assert_eq!(find([192, 168, 1, 1]), Some(2));
        assert_eq!(find([10, 1, 1, 0]), None);
        assert_eq!(find([9, 0, 0, 1]), None);
    }

    proptest::proptest! {
        #[test]
        fn the_address_table_is_a_map(changes in proptest::collection::vec(
            (0u32..100_000, proptest::option::of(0u32..1000)), 0..200)) {
            let (mut table, mut model) = (AddressTable::default(), SortedMap::new());
            for (offset, index) in changes {
                table.set(offset, index);
                model.insert(offset, index);
                for (&o, &i) in &model {
                    assert_eq!(table.get(o), i);
                }
                assert_eq!(table.get(offset ^ 1), model.get(&(offset ^ 1)).copied().flatten());
            }
        }
    }
}
