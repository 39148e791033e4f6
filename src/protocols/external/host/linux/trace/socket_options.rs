//! The options of simulated sockets. Using an option that this file does not name gives a warning.

use super::call::{Answer, Call, SUCCESS, unsupported};
use super::sockets::{Protocol, SocketId, TcpState};
use libc::{AF_INET, SOCK_DGRAM, SOCK_RAW, SOCK_STREAM, SOL_IP, SOL_SOCKET, SOL_TCP};

/// The default size of a socket's buffers on Linux (`net.core.rmem_default` and `wmem_default`).
const BUFFER_BYTES_DEFAULT: i32 = 212_992;

impl Call<'_> {
    pub(super) fn set_option(&mut self, id: SocketId) -> Answer {
        let [_, level, name, value, length, _] = self.arguments;
        let option = (level as i32, name as i32);
        let bytes = self.read(value, (length as u32).into())?;
        let is_on = bytes.iter().any(|&byte| byte != 0);
        if matches!(option, (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)) {
            // Waits take their timeouts from the kernel's socket, whatever its kind.
            self.execute_unchanged()?;
        } else if option == (SOL_IP, libc::IP_ADD_MEMBERSHIP) {
            return unsupported("joined a multicast group");
        } else if let Protocol::Packet(packet) = self.system.sockets.get(id).protocol {
            self.set_packet_option(id, packet)?;
        } else if option == (SOL_SOCKET, libc::SO_ATTACH_FILTER) {
            return unsupported("attached a filter to a socket other than a packet socket");
        } else if is_on && !is_simulated(option) && !is_tuning(option) {
            self.warn(format!("set {}, which is not simulated", describe(option)));
        }
        self.system.sockets.get(id).options.insert(option, bytes);
        SUCCESS
    }

    /// Returns the value that the program has set for an option, or else the default.
    pub(super) fn get_option(&mut self, id: SocketId) -> Answer {
        let [_, level, name, value, length, _] = self.arguments;
        let socket = self.system.sockets.get(id);
        let option = (level as i32, name as i32);
        let is_packet = matches!(socket.protocol, Protocol::Packet(_));
        let default = match option {
            (SOL_SOCKET, libc::SO_DOMAIN) if is_packet => libc::AF_PACKET,
            (SOL_SOCKET, libc::SO_TYPE) if is_packet => SOCK_RAW,
            (SOL_SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF) => BUFFER_BYTES_DEFAULT,
            (SOL_SOCKET, libc::SO_ERROR) => socket.error.take().map_or(0, |errno| errno as i32),
            (SOL_SOCKET, libc::SO_DOMAIN) if socket.protocol == Protocol::Netlink => {
                libc::AF_NETLINK
            }
            (SOL_SOCKET, libc::SO_DOMAIN) => AF_INET,
            (SOL_SOCKET, libc::SO_TYPE) if socket.protocol == Protocol::Tcp => SOCK_STREAM,
            (SOL_SOCKET, libc::SO_TYPE) if socket.protocol == Protocol::Icmp => SOCK_RAW,
            (SOL_SOCKET, libc::SO_TYPE) => SOCK_DGRAM,
            (SOL_SOCKET, libc::SO_PROTOCOL) => match socket.protocol {
                Protocol::Udp => libc::IPPROTO_UDP,
                Protocol::Tcp => libc::IPPROTO_TCP,
                Protocol::Icmp => libc::IPPROTO_ICMP,
                Protocol::Netlink | Protocol::Packet(_) => 0,
            },
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => (socket.state == TcpState::Listening).into(),
            (SOL_IP, libc::IP_PKTOPTIONS | libc::IP_OPTIONS) => {
                return self.write_sized(value, length, &[]);
            }
            _ if is_simulated(option) || is_tuning(option) => 0,
            _ => {
                self.warn(format!("read {}, which is not simulated", describe(option)));
                0
            }
        };
        let options = &self.system.sockets.get(id).options;
        let bytes = options.get(&option).cloned().unwrap_or(default.to_le_bytes().into());
        self.write_sized(value, length, &bytes)
    }
}

/// Returns whether the simulation obeys `option`, which is given by its level and name.
fn is_simulated(option: (i32, i32)) -> bool {
    use libc::{
        SO_BINDTODEVICE, SO_BROADCAST, SO_RCVTIMEO, SO_REUSEADDR, SO_REUSEPORT, SO_SNDTIMEO,
    };
    matches!(
        option,
        (SOL_SOCKET, SO_BINDTODEVICE | SO_BROADCAST | SO_REUSEADDR | SO_REUSEPORT)
            | (SOL_SOCKET, SO_RCVTIMEO | SO_SNDTIMEO)
            | (SOL_IP, libc::IP_PKTINFO)
    )
}

/// Returns whether `option` only tunes something that the simulated network lacks: buffers,
/// priorities, keep-alive probes, delayed segments, fragments and ICMP errors.
fn is_tuning(option: (i32, i32)) -> bool {
    matches!(
        option,
        (SOL_SOCKET, libc::SO_RCVBUF | libc::SO_SNDBUF | libc::SO_PRIORITY | libc::SO_KEEPALIVE)
            | (SOL_TCP, libc::TCP_KEEPCNT | libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL)
            | (SOL_TCP, libc::TCP_NODELAY | libc::TCP_QUICKACK | libc::TCP_FASTOPEN)
            | (SOL_IP, libc::IP_TOS | libc::IP_MTU_DISCOVER | libc::IP_RECVERR)
            | (libc::SOL_NETLINK, _)
    )
}

fn describe((level, name): (i32, i32)) -> String {
    match level {
        SOL_SOCKET => format!("the SOL_SOCKET option {name}"),
        SOL_IP => format!("the SOL_IP option {name}"),
        SOL_TCP => format!("the SOL_TCP option {name}"),
        _ => format!("the socket option {name} of level {level}"),
    }
}
