//! Classification of IPv4 addresses.

use std::net::Ipv4Addr;

/// Returns `true` if `address` can identify a single host: it is not unspecified, broadcast or
/// multicast.
pub fn is_host_address(address: Ipv4Addr) -> bool {
    !address.is_unspecified() && !address.is_broadcast() && !address.is_multicast()
}
