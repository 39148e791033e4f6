//! Describes a host's network interfaces in the formats of rtnetlink(7) and netdevice(7).

use libc::{AF_INET, IFF_BROADCAST, IFF_LOOPBACK, IFF_MULTICAST, IFF_RUNNING, IFF_UP};
use nix::errno::Errno;
use std::net::{Ipv4Addr, SocketAddrV4};

/// The netlink port of every simulated netlink socket.
pub(super) const NETLINK_PORT: u32 = 1;
const MTU: u32 = 1500;

#[derive(Copy, Clone, PartialEq)]
pub(in crate::host::linux) struct Interface {
    /// 1 for `lo`, 2 for `eth0`, and so on.
    pub index: u32,
    pub address: Ipv4Addr,
    pub netmask: Ipv4Addr,
    pub hardware: [u8; 6],
}

impl Interface {
    pub(in crate::host::linux) const LOOPBACK: Interface = Interface {
        index: 1,
        address: Ipv4Addr::LOCALHOST,
        netmask: Ipv4Addr::new(255, 0, 0, 0),
        hardware: [0; 6],
    };

    pub(super) fn broadcast(&self) -> Ipv4Addr {
        self.address | !self.netmask
    }

    pub(super) fn is_on_link(&self, address: Ipv4Addr) -> bool {
        address & self.netmask == self.address & self.netmask
    }

    /// Returns the name, padded with zeros.
    pub(super) fn name(&self) -> Vec<u8> {
        let name = self.index.checked_sub(2).map_or("lo".into(), |number| format!("eth{number}"));
        format!("{name:\0<0$}", libc::IFNAMSIZ).into_bytes()
    }

    pub(super) fn has_name(&self, name: &[u8]) -> bool {
        self.name().split(|&byte| byte == 0).next() == name.split(|&byte| byte == 0).next()
    }

    /// Returns the hardware type and the flags.
    fn link(&self) -> (u16, i32) {
        if self.address.is_loopback() {
            (libc::ARPHRD_LOOPBACK, IFF_UP | IFF_RUNNING | IFF_LOOPBACK)
        } else {
            (libc::ARPHRD_ETHER, IFF_UP | IFF_RUNNING | IFF_BROADCAST | IFF_MULTICAST)
        }
    }

    /// Returns the beginning of the `ifreq` that answers `request`.
    pub(super) fn describe(&self, request: u64) -> nix::Result<Vec<u8>> {
        let address = |ip| encode_address(SocketAddrV4::new(ip, 0));
        let value = match request {
            libc::SIOCGIFNAME | libc::SIOCGIFINDEX => self.index.to_le_bytes().into(),
            libc::SIOCGIFFLAGS => self.link().1.to_le_bytes().into(),
            libc::SIOCGIFMTU => MTU.to_le_bytes().into(),
            libc::SIOCGIFADDR => address(self.address),
            libc::SIOCGIFNETMASK => address(self.netmask),
            libc::SIOCGIFBRDADDR => address(self.broadcast()),
            libc::SIOCGIFHWADDR => [&self.link().0.to_le_bytes()[..], &self.hardware].concat(),
            _ => return Err(Errno::EOPNOTSUPP),
        };
        Ok([self.name(), value].concat())
    }

    fn link_message(&self) -> Vec<u8> {
        let (kind, flags) = self.link();
        [
            [u32::from(kind) << 16, self.index, flags as u32, 0].map(u32::to_le_bytes).concat(),
            attribute(libc::IFLA_IFNAME, &self.name()),
            attribute(libc::IFLA_ADDRESS, &self.hardware),
            attribute(libc::IFLA_MTU, &MTU.to_le_bytes()),
        ]
        .concat()
    }

    fn address_message(&self) -> Vec<u8> {
        let prefix_length = self.netmask.to_bits().count_ones() as u8;
        let broadcast = attribute(libc::IFA_BROADCAST, &self.broadcast().octets());
        [
            vec![AF_INET as u8, prefix_length, libc::IFA_F_PERMANENT as u8, 0],
            self.index.to_le_bytes().into(),
            attribute(libc::IFA_ADDRESS, &self.address.octets()),
            attribute(libc::IFA_LOCAL, &self.address.octets()),
            if self.address.is_loopback() { Vec::new() } else { broadcast },
            attribute(libc::IFA_LABEL, &self.name()),
        ]
        .concat()
    }
}

/// Answers a netlink request. Links and IPv4 addresses can be listed, all other lists are empty, and
/// nothing can be changed.
pub(super) fn answer_netlink(request: &[u8], interfaces: &[Interface]) -> nix::Result<Vec<u8>> {
    let (header, body) = request.split_first_chunk::<16>().ok_or(Errno::EINVAL)?;
    let [kind, flags] = [4, 6].map(|at| u16::from_le_bytes([header[at], header[at + 1]]));
    let message = |kind: u16, body: &[u8]| {
        let start = [16 + body.len() as u32, u32::from(kind) | (libc::NLM_F_MULTI as u32) << 16];
        let sequence = &header[8..12];
        [start.map(u32::to_le_bytes).as_flattened(), sequence, &NETLINK_PORT.to_le_bytes(), body]
            .concat()
    };
    // The two lowest bits of a message type tell "new", "delete", "get" and "set" apart.
    if kind & 3 != libc::RTM_GETLINK & 3 || i32::from(flags) & libc::NLM_F_DUMP == 0 {
        let error = (-libc::EOPNOTSUPP).to_le_bytes();
        return Ok(message(libc::NLMSG_ERROR as u16, &[&error[..], header].concat()));
    }
    let wants_ipv4 =
        body.first().is_none_or(|&family| [libc::AF_UNSPEC, AF_INET].contains(&family.into()));
    let entries = interfaces.iter().flat_map(|interface| match kind {
        libc::RTM_GETLINK => message(libc::RTM_NEWLINK, &interface.link_message()),
        libc::RTM_GETADDR if wants_ipv4 => message(libc::RTM_NEWADDR, &interface.address_message()),
        _ => Vec::new(),
    });
    Ok(entries.chain(message(libc::NLMSG_DONE as u16, &[0; 4])).collect())
}

/// Encodes a `sockaddr_nl`.
pub(super) fn encode_netlink_address(port: u32) -> Vec<u8> {
    [libc::AF_NETLINK as u32, port, 0].map(u32::to_le_bytes).concat()
}

/// Encodes a `sockaddr_in`.
pub(super) fn encode_address(address: SocketAddrV4) -> Vec<u8> {
    [&[AF_INET as u8, 0][..], &address.port().to_be_bytes(), &address.ip().octets(), &[0; 8]]
        .concat()
}

/// Decodes a `sockaddr_in`.
pub(super) fn decode_address(bytes: &[u8]) -> nix::Result<SocketAddrV4> {
    match *bytes {
        [family, 0, high, low, a, b, c, d, ..]
            if [libc::AF_UNSPEC, AF_INET].contains(&family.into()) =>
        {
            Ok(SocketAddrV4::new(Ipv4Addr::new(a, b, c, d), u16::from_be_bytes([high, low])))
        }
        _ => Err(Errno::EAFNOSUPPORT),
    }
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [&(4 + value.len() as u16).to_le_bytes(), &kind.to_le_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}
