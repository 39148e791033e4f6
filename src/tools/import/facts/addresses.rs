//! Ranges of addresses, and the addresses of public resolvers.

use super::ScopeFact;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedSet};

/// Sorted, non-adjacent address ranges, each given by its first and last address.
pub(crate) type AddressRanges = Vec<(Ipv4Addr, Ipv4Addr)>;

pub(crate) fn next_address(address: Ipv4Addr) -> Ipv4Addr {
    Ipv4Addr::from_bits(address.to_bits().saturating_add(1))
}

/// Merges `ranges` into the smallest number of ranges that cover the same addresses.
pub(crate) fn merge_ranges(ranges: impl Iterator<Item = (Ipv4Addr, Ipv4Addr)>) -> AddressRanges {
    let mut all = AddressRanges::new();
    for (first, last) in SortedSet::from_iter(ranges.filter(|(first, last)| first <= last)) {
        match all.last_mut() {
            Some((_, end)) if first <= next_address(*end) => *end = last.max(*end),
            _ => all.push((first, last)),
        }
    }
    all
}

/// Returns the addresses in `ranges` that are not in any of `holes`.
pub(crate) fn subtract_ranges(
    ranges: &[(Ipv4Addr, Ipv4Addr)],
    holes: &[(Ipv4Addr, Ipv4Addr)],
) -> AddressRanges {
    let holes = merge_ranges(holes.iter().copied());
    let mut left = AddressRanges::new();
    for (mut first, last) in merge_ranges(ranges.iter().copied()) {
        let later = &holes[holes.partition_point(|&(_, to)| to < first)..];
        for &(from, to) in later.iter().take_while(|&&(from, _)| from <= last) {
            if first < from {
                left.push((first, Ipv4Addr::from_bits(from.to_bits() - 1)));
            }
            first = next_address(to);
        }
        if first <= last {
            left.push((first, last));
        }
    }
    left
}

/// The /24 networks of well-known public resolvers: Cloudflare, Level 3, Google, Comodo, Quad9,
/// NextDNS, UltraDNS, Control D, Yandex, AdGuard, 114DNS, DNSPod, CleanBrowsing, OpenDNS and AliDNS.
#[rustfmt::skip]
const PUBLIC_RESOLVERS: &[[u8; 3]] = &[
    [1, 0, 0], [1, 1, 1], [4, 2, 2], [8, 8, 4], [8, 8, 8], [8, 20, 247], [8, 26, 56], [9, 9, 9],
    [149, 112, 112], [45, 90, 28], [45, 90, 30], [64, 6, 64], [64, 6, 65], [76, 76, 2],
    [76, 76, 10], [77, 88, 8], [94, 140, 14], [94, 140, 15], [114, 114, 114], [114, 114, 115],
    [119, 29, 29], [185, 228, 168], [185, 228, 169], [208, 67, 220], [208, 67, 222], [223, 5, 5],
    [223, 6, 6],
];

/// Returns `true` if `address` is a well-known public DNS resolver, which knows none of a site's
/// names.
pub(crate) fn is_public_resolver(address: Ipv4Addr) -> bool {
    PUBLIC_RESOLVERS.iter().any(|network| address.octets().starts_with(network))
}

/// Moves `scope` to `subnet`. Its ranges keep their offsets as far as they fit; if none is left, the
/// scope leases the whole subnet.
pub(crate) fn move_scope(scope: &mut ScopeFact, subnet: Prefix) {
    // The offset just below the broadcast address.
    let offset_max = !subnet.mask() - 1;
    let old_offset = |address: Ipv4Addr| address.to_bits() & !scope.subnet.mask();
    let new_address = |offset: u32| Ipv4Addr::from_bits(subnet.network().to_bits() + offset);
    let mut ranges = Vec::new();
    for &(first, last) in &scope.ranges {
        let first = old_offset(first);
        let last = old_offset(last).min(offset_max);
        if first <= last {
            ranges.push((new_address(first), new_address(last)));
        }
    }
    if ranges.is_empty() {
        ranges.push((new_address(2), new_address(offset_max)));
    }
    scope.ranges = ranges;
    scope.subnet = subnet;
}
