//! What an address can stand for.

use std::net::Ipv4Addr;

/// Whether an address can be that of one host.
pub fn is_a_host(address: Ipv4Addr) -> bool {
    !address.is_unspecified() && !address.is_broadcast() && !address.is_multicast()
}
