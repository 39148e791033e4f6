//! Enumerates the subnets of the local host.

use if_addrs::IfAddr;
use std::io;
use std::net::Ipv4Addr;
use winstorm_base::Prefix;

/// Returns each local address that supports broadcast, with its subnet.
pub(crate) fn local_subnets() -> io::Result<Vec<(Ipv4Addr, Prefix)>> {
    let place = |interface: if_addrs::Interface| match interface.addr {
        IfAddr::V4(own) if !own.is_loopback() && !interface.is_p2p && own.prefixlen <= 30 => {
            Some((own.ip, Prefix::new(own.ip & own.netmask, own.prefixlen)?))
        }
        _ => None,
    };
    Ok(if_addrs::get_if_addrs()?.into_iter().filter_map(place).collect())
}
