//! IPv4 network prefixes, such as `10.1.0.0/24`.

use std::fmt;
use std::net::Ipv4Addr;

/// An IPv4 network and its prefix length.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Prefix {
    /// The network address, with all host bits zero.
    network: u32,
    /// The prefix length, from 8 to 30.
    bits: u8,
}

impl Prefix {
    /// Returns the network with prefix length `bits` that contains `address`, or `None` unless
    /// `bits` is from 8 to 30.
    #[inline]
    pub fn new(address: Ipv4Addr, bits: u8) -> Option<Prefix> {
        if !(8..=30).contains(&bits) {
            return None;
        }
        let prefix = Prefix { network: 0, bits };
        Some(Prefix { network: u32::from(address) & prefix.mask(), bits })
    }

    /// Returns the network address, with all host bits zero.
    #[inline]
    pub fn network(self) -> Ipv4Addr {
        Ipv4Addr::from(self.network)
    }

    /// Returns the subnet's directed broadcast address.
    #[inline]
    pub fn broadcast(self) -> Ipv4Addr {
        Ipv4Addr::from(self.network | !self.mask())
    }

    /// Returns the prefix length in bits.
    #[inline]
    pub fn bits(self) -> u8 {
        self.bits
    }

    /// Returns the subnet mask, such as 255.255.255.0.
    #[inline]
    pub fn netmask(self) -> Ipv4Addr {
        Ipv4Addr::from(self.mask())
    }

    /// Returns `true` if `address` is within this network.
    #[inline]
    pub fn contains(self, address: Ipv4Addr) -> bool {
        u32::from(address) & self.mask() == self.network
    }

    /// Returns `true` if the two networks have any address in common.
    #[inline]
    pub fn overlaps(self, other: Prefix) -> bool {
        self.contains(other.network()) || other.contains(self.network())
    }

    /// Returns `true` if `address` is a valid host address here: within the network, and neither
    /// the network nor the broadcast address.
    #[inline]
    pub fn has_host(self, address: Ipv4Addr) -> bool {
        self.contains(address) && address != self.network() && address != self.broadcast()
    }

    /// Returns the netmask as a number.
    #[inline]
    pub fn mask(self) -> u32 {
        u32::MAX << (32 - self.bits)
    }
}

impl fmt::Display for Prefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.network(), self.bits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes_know_their_addresses() {
        let p = Prefix::new(Ipv4Addr::new(10, 1, 3, 9), 22).unwrap();
        assert_eq!(p.to_string(), "10.1.0.0/22");
        assert_eq!(p.broadcast(), Ipv4Addr::new(10, 1, 3, 255));
        assert!(p.contains(p.broadcast()) && !p.contains(Ipv4Addr::new(10, 1, 4, 0)));
        assert!(!p.has_host(p.broadcast()) && !p.has_host(p.network()));
        assert!(Prefix::new(Ipv4Addr::LOCALHOST, 31).is_none());
        assert!(p.overlaps(Prefix::new(Ipv4Addr::new(10, 0, 0, 0), 8).unwrap()));
    }
}
