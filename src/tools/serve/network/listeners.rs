//! The name service sockets and replication listeners of a server with one or more addresses.
//!
//! The state machine knows only the server's first address. [`NameSockets`] therefore remembers
//! where each request arrived, so that the response leaves from the same address. The server's own
//! requests, such as challenges, leave from the first address.

use super::sockets;
use crate::options::{LiveOptions, ServeError};
use mio::net::{TcpListener, UdpSocket};
use mio::{Interest, Registry, Token};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, SocketAddrV4};
use winstorm_netbios::nameserver::is_request;

/// The number of requests in one generation of remembered requests. A response to a request that is
/// two generations old leaves from the first address, and the client retransmits if it discards it.
const REQUESTS_MAX: usize = 32_768;
/// The opcode bits in the third byte of a name service packet, which are zero in a query (RFC 1002
/// section 4.2.1.1).
const OPCODE_MASK: u8 = 0x78;

/// A client's address and port, and the transaction ID of its request.
type Transaction = (SocketAddr, [u8; 2]);

/// The UDP sockets of all listen addresses, used like a single socket.
#[derive(Debug, Default)]
pub(crate) struct NameSockets {
    sockets: Vec<UdpSocket>,
    /// The addresses of `sockets`.
    addresses: Vec<SocketAddr>,
    /// The index of the socket that received the most recent datagram.
    current: usize,
    /// The socket index of recent requests whose responses may be delayed by a commit or a
    /// challenge, newest generation first. Queries are answered immediately and are not stored.
    requests: [BTreeMap<Transaction, usize>; 2],
}

/// Binds the name service port and the replication port of every listen address.
pub(crate) fn bind(options: &LiveOptions) -> Result<(NameSockets, Vec<TcpListener>), ServeError> {
    let mut names = NameSockets::default();
    let mut listeners = Vec::new();
    let settings = &options.settings;
    for &address in [settings.listen].iter().chain(&options.other_addresses) {
        let [udp, tcp] = [settings.name_port, settings.replication_port]
            .map(|port| SocketAddrV4::new(address, port));
        names.sockets.push(sockets::name_socket(udp).map_err(ServeError::Socket)?);
        names.addresses.push(udp.into());
        listeners.push(sockets::replication_socket(tcp).map_err(ServeError::Socket)?);
    }
    Ok((names, listeners))
}

impl NameSockets {
    /// Registers all sockets under the same `token`.
    pub(crate) fn register(&mut self, registry: &Registry, token: Token) -> io::Result<()> {
        for socket in &mut self.sockets {
            registry.register(socket, token, Interest::READABLE)?;
        }
        Ok(())
    }

    /// Receives a datagram, taking the sockets in turn. Fails with [`ErrorKind::WouldBlock`] only
    /// if all sockets are empty.
    pub(crate) fn recv_from(&mut self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        if let [only] = &self.sockets[..] {
            return only.recv_from(buffer);
        }
        for _ in 0..self.sockets.len() {
            self.current = (self.current + 1) % self.sockets.len();
            match self.sockets[self.current].recv_from(buffer) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                received => {
                    return received.inspect(|&(len, from)| self.remember(&buffer[..len], from));
                }
            }
        }
        Err(ErrorKind::WouldBlock.into())
    }

    /// Sends a response from the address that received its request, or a request from the first
    /// address.
    ///
    /// A request to one of the server's own sockets is discarded. The server would otherwise answer
    /// its own challenge from the database, and so defend any name registered for that address.
    pub(crate) fn send_to(&self, bytes: &[u8], to: SocketAddr) -> io::Result<usize> {
        let index = match *bytes {
            _ if self.sockets.len() == 1 => 0,
            _ if is_request(bytes) && self.addresses.contains(&to) => return Ok(bytes.len()),
            _ if is_request(bytes) => 0,
            [high, low, flags, ..] if flags & OPCODE_MASK != 0 => {
                let key = (to, [high, low]);
                *self.requests.iter().find_map(|requests| requests.get(&key)).unwrap_or(&0)
            }
            _ => self.current,
        };
        self.sockets[index].send_to(bytes, to)
    }

    fn remember(&mut self, bytes: &[u8], from: SocketAddr) {
        if let [high, low, flags, ..] = *bytes
            && flags & OPCODE_MASK != 0
            && is_request(bytes)
        {
            if self.requests[0].len() >= REQUESTS_MAX {
                self.requests[1] = std::mem::take(&mut self.requests[0]);
            }
            self.requests[0].insert((from, [high, low]), self.current);
        }
    }
}
