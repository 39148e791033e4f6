//! The simulated sockets of a host, and their traffic to and from the simulated network.
//!
//! In the process, each simulated socket is a Unix socket whose other end winstorm holds. The kernel
//! therefore implements `poll`, `dup`, `fork` and `close` for it. The bytes of a TCP connection pass
//! through that Unix socket. Datagrams and new connections wait in queues here, and one byte in the Unix
//! socket makes it readable while its queue is not empty.

use super::interfaces::Interface;
use super::packet_sockets::{Frame, PacketSocket};
use crate::host::linux::network::{report_undelivered, send_datagram};
use crate::host::linux::supervision::Failure;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use std::collections::VecDeque;
use std::io::{self, Read};
use std::net::{Ipv4Addr, Shutdown, SocketAddrV4};
use std::os::fd::AsFd;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_sim::HostContext;
use winstorm_sim::net::{StreamEvent, TcpStreamId};

/// The number of unread datagrams at which a socket drops new ones. This is about what the default
/// receive buffer of Linux holds.
const UNREAD_MAX: usize = 256;
/// The maximum number of packets and other requests to the network in one turn.
const OUTPUTS_MAX: usize = 100_000;
const EPHEMERAL_PORTS: std::ops::Range<u16> = 32768..61000;
pub(super) const UNBOUND: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);

/// The number of a socket, in order of creation.
pub(super) type SocketId = u64;

#[derive(Copy, Clone, PartialEq)]
pub(super) enum Protocol {
    Udp,
    Tcp,
    /// A raw socket, which can only send echo requests.
    Icmp,
    Netlink,
    Packet(PacketSocket),
}

#[derive(Copy, Clone, PartialEq)]
pub(super) enum TcpState {
    Unused,
    Listening,
    Connecting,
    Open(TcpStreamId),
    Closed,
    /// The connection was refused or reset, or has timed out.
    Failed,
}

#[derive(Clone)]
pub(in crate::host::linux) struct Datagram {
    pub from: SocketAddrV4,
    pub to: SocketAddrV4,
    /// The interface on which the datagram arrives.
    pub interface: Interface,
    pub payload: Vec<u8>,
}

pub(super) struct Socket {
    pub protocol: Protocol,
    /// The inode of the process's Unix socket, or `None` for a connection that is not accepted yet.
    pub inode: Option<u64>,
    /// The other end of the Unix socket. For TCP, it is created only when the socket is bound.
    pub end: Option<socket2::Socket>,
    pub local: SocketAddrV4,
    pub peer: Option<SocketAddrV4>,
    /// The options that the program has set, by level and name.
    pub options: SortedMap<(i32, i32), Vec<u8>>,
    pub error: Option<Errno>,
    pub datagrams: VecDeque<Datagram>,
    pub state: TcpState,
    /// The connections that wait for `accept`.
    pub backlog: VecDeque<SocketId>,
    /// Received bytes that do not fit into the Unix socket yet.
    unwritten: Vec<u8>,
}

/// A request to the simulated network.
pub(super) enum Output {
    Send {
        from: SocketAddrV4,
        to: SocketAddrV4,
        payload: Vec<u8>,
    },
    Frame(Frame),
    Undelivered(SocketAddrV4, &'static str),
    /// An echo request, with the reply that the socket receives if the sender of that reply exists.
    Ping(SocketId, Datagram),
    Listen(u16),
    Connect(SocketId),
    Write(TcpStreamId, Vec<u8>),
    Close(TcpStreamId),
}

pub(in crate::host::linux) struct Sockets {
    /// The interfaces in order of their indices.
    pub interfaces: Vec<Interface>,
    pub(super) all: SortedMap<SocketId, Socket>,
    pub(super) outputs: Vec<Output>,
    /// The address for which the program has just added an ARP entry.
    pub(super) neighbor: Option<Ipv4Addr>,
    streams: SortedMap<TcpStreamId, SocketId>,
    next_id: SocketId,
    last_port: u16,
    has_activity: bool,
}

impl Sockets {
    pub(super) fn new(interfaces: Vec<Interface>) -> Sockets {
        let (all, outputs, neighbor, streams, next_id, has_activity) = Default::default();
        let last_port = EPHEMERAL_PORTS.start;
        Sockets { interfaces, all, outputs, neighbor, streams, next_id, last_port, has_activity }
    }

    pub(in crate::host::linux) fn udp_ports(&self) -> SortedSet<u16> {
        let bound = self
            .all
            .values()
            .filter(|socket| socket.protocol == Protocol::Udp && socket.local != UNBOUND);
        let filtered = self.packet_sockets().filter_map(|(_, packet)| packet.port());
        bound.map(|socket| socket.local.port()).chain(filtered).collect()
    }

    /// Returns the socket that accepts TCP connections to `address`.
    pub(in crate::host::linux) fn listener(&self, address: SocketAddrV4) -> Option<SocketId> {
        let mut all = self.all.iter();
        all.find(|(_, socket)| socket.state == TcpState::Listening && socket.is_bound_to(address))
            .map(|(&id, _)| id)
    }

    /// Queues a broadcast on all matching sockets, or another datagram on the most specific one.
    pub(in crate::host::linux) fn deliver(&mut self, datagram: &Datagram, is_broadcast: bool) {
        let Datagram { from, to, interface, .. } = *datagram;
        let matching = self.all.iter().filter(|(_, socket)| {
            socket.protocol == Protocol::Udp
                && socket.is_bound_to(to)
                && socket.peer.is_none_or(|peer| peer == from)
                && socket.device().is_none_or(|name| interface.has_name(name))
        });
        let best = matching
            .clone()
            .max_by_key(|(_, socket)| (socket.peer.is_some(), *socket.local.ip()))
            .map(|(&id, _)| id);
        let receivers = matching.map(|(&id, _)| id).filter(|&id| is_broadcast || Some(id) == best);
        for id in Vec::from_iter(receivers) {
            self.enqueue(id, datagram.clone());
        }
        let is_captured = !self.is_own(*from.ip()) && self.deliver_frame(datagram, is_broadcast);
        if best.is_none() && !is_captured && !is_broadcast {
            self.outputs.push(Output::Undelivered(to, "no socket is bound to it"));
        }
    }

    pub(in crate::host::linux) fn on_stream_event(
        &mut self,
        stream: TcpStreamId,
        event: &StreamEvent,
        cx: &mut HostContext<'_>,
    ) {
        self.has_activity = true;
        if let StreamEvent::Opened(peer, port) = *event {
            let Some(ip) = cx.stream_address(stream) else { return cx.stream_close(stream) };
            let local = SocketAddrV4::new(ip, port);
            let Some(listener) = self.listener(local) else {
                return cx.stream_close(stream);
            };
            let id = self.add(Protocol::Tcp);
            let socket = self.get(id);
            (socket.local, socket.peer, socket.state) = (local, Some(peer), TcpState::Open(stream));
            self.streams.insert(stream, id);
            self.get(listener).set_readable();
            return self.get(listener).backlog.push_back(id);
        }
        if let Some(&id) = self.streams.get(&stream) {
            self.get(id).on_stream_event(stream, event);
        }
        if event.is_last() {
            self.streams.remove(&stream);
        }
    }

    /// Performs the requests of the last turn. Returns `true` if the program needs another turn.
    pub(in crate::host::linux) fn perform(&mut self, cx: &mut HostContext<'_>) -> bool {
        for output in std::mem::take(&mut self.outputs) {
            match output {
                Output::Send { from, to, payload } => send_datagram(from, to, &payload, cx),
                Output::Frame(frame) => frame.send(cx),
                Output::Undelivered(to, reason) => report_undelivered(to, reason, cx),
                Output::Ping(id, reply) => {
                    let exists =
                        cx.is_arp_answered(*reply.from.ip()) || cx.has_router(*reply.from.ip());
                    if exists && self.all.contains_key(&id) {
                        self.enqueue(id, reply);
                    }
                }
                Output::Listen(port) => cx.accept_streams(port),
                Output::Connect(id) => {
                    let Some(socket) = self.all.get_mut(&id) else { continue };
                    match socket.peer.and_then(|peer| cx.connect(*socket.local.ip(), peer)) {
                        Some(stream) => _ = self.streams.insert(stream, id),
                        None => {
                            socket.end_connection(Some(Errno::EADDRNOTAVAIL));
                            self.has_activity = true;
                        }
                    }
                }
                Output::Write(stream, bytes) => {
                    if !cx.stream_send(stream, &bytes) {
                        self.on_stream_event(stream, &StreamEvent::Reset, cx);
                    }
                }
                Output::Close(stream) => cx.stream_close(stream),
            }
        }
        self.has_activity
    }

    /// Closes all connections, as the kernel does for a process that has ended.
    pub(in crate::host::linux) fn close_streams(&self, cx: &mut HostContext<'_>) {
        for &stream in self.streams.keys() {
            cx.stream_close(stream);
        }
    }

    /// Returns whether a socket may have become ready since the last call.
    pub(super) fn take_activity(&mut self) -> bool {
        std::mem::take(&mut self.has_activity)
    }

    pub(super) fn add(&mut self, protocol: Protocol) -> SocketId {
        let (inode, end, peer, options, error, datagrams, backlog, unwritten) = Default::default();
        let local = UNBOUND;
        let state = TcpState::Unused;
        self.next_id += 1;
        self.all.insert(
            self.next_id,
            Socket {
                protocol,
                inode,
                end,
                local,
                peer,
                options,
                error,
                datagrams,
                state,
                backlog,
                unwritten,
            },
        );
        self.next_id
    }

    pub(super) fn get(&mut self, id: SocketId) -> &mut Socket {
        self.all.get_mut(&id).expect("a socket is removed only after it has been closed")
    }

    pub(super) fn bind(&mut self, id: SocketId, mut address: SocketAddrV4) -> nix::Result<()> {
        let ip = *address.ip();
        let own = &self.all[&id];
        if own.local != UNBOUND {
            return Err(Errno::EINVAL);
        } else if !(ip.is_unspecified()
            || ip.is_multicast()
            || self.is_own(ip)
            || self.is_broadcast(ip))
        {
            return Err(Errno::EADDRNOTAVAIL);
        }
        let others = || self.all.values().filter(|other| other.protocol == own.protocol);
        if address.port() == 0 {
            let mut ports = (self.last_port + 1..EPHEMERAL_PORTS.end).chain(EPHEMERAL_PORTS);
            let free = ports.find(|&port| others().all(|other| other.local.port() != port));
            self.last_port = free.ok_or(Errno::EADDRINUSE)?;
            address.set_port(self.last_port);
        }
        let overlaps = |other: &Socket| {
            other.is_bound_to(address)
                || ip.is_unspecified() && other.local.port() == address.port()
        };
        let conflicts = |other: &Socket| {
            other.peer.is_none() && overlaps(other) && !(other.is_shared() && own.is_shared())
        };
        if others().any(conflicts) {
            return Err(Errno::EADDRINUSE);
        }
        self.get(id).local = address;
        Ok(())
    }

    /// Returns the interface from which the socket reaches `to`.
    pub(super) fn route(&self, id: SocketId, to: Ipv4Addr) -> Interface {
        let socket = &self.all[&id];
        let all = || self.interfaces.iter();
        let is_bound = |interface: &&Interface| {
            interface.address == *socket.local.ip()
                || socket.device().is_some_and(|name| interface.has_name(name))
        };
        let found =
            all().find(is_bound).or_else(|| all().find(|interface| interface.is_on_link(to)));
        *found.or(self.interfaces.get(1)).unwrap_or(&Interface::LOOPBACK)
    }

    pub(super) fn send(
        &mut self,
        id: SocketId,
        mut to: SocketAddrV4,
        interface: Interface,
        payload: Vec<u8>,
    ) {
        // A DHCP server adds an ARP entry to reach a client that has no address yet. The simulated network
        // has no link layer, so such a client receives a broadcast instead.
        if self.neighbor.take() == Some(*to.ip()) {
            to.set_ip(Ipv4Addr::BROADCAST);
        }
        let mut from = self.all[&id].local;
        // The loopback interface has all of 127.0.0.0/8, not just its first address.
        if !(from.ip().is_loopback() && to.ip().is_loopback()) {
            from.set_ip(interface.address);
        }
        let is_own = self.is_own(*to.ip());
        let is_broadcast = self.is_broadcast(*to.ip());
        if is_own || is_broadcast {
            let interface = if to.ip().is_loopback() { Interface::LOOPBACK } else { interface };
            self.deliver(&Datagram { from, to, interface, payload: payload.clone() }, is_broadcast);
        }
        if !is_own {
            self.outputs.push(Output::Send { from, to, payload });
        }
    }

    pub(super) fn is_broadcast(&self, address: Ipv4Addr) -> bool {
        address.is_broadcast()
            || self.interfaces.iter().any(|interface| interface.broadcast() == address)
    }

    pub(super) fn enqueue(&mut self, id: SocketId, datagram: Datagram) {
        let socket = self.get(id);
        if socket.datagrams.len() == UNREAD_MAX {
            return self
                .outputs
                .push(Output::Undelivered(datagram.to, "the program does not read them"));
        }
        socket.set_readable();
        socket.datagrams.push_back(datagram);
        // A netlink answer concerns only the process that is running.
        self.has_activity |= socket.protocol != Protocol::Netlink;
    }

    /// Fails if the program has made more requests in this turn than any real one would.
    pub(super) fn check_volume(&self) -> Result<(), Failure> {
        if self.outputs.len() > OUTPUTS_MAX {
            Err(Failure::Program(format!("sent over {OUTPUTS_MAX} packets without waiting")))
        } else {
            Ok(())
        }
    }

    /// Moves data through the Unix sockets, in the order of the sockets' numbers, and removes the
    /// sockets that the program has closed.
    pub(super) fn exchange(&mut self) -> Result<(), Failure> {
        for socket in self.all.values_mut() {
            self.has_activity |= socket.write_received();
        }
        let watched = self.all.iter().filter_map(|(&id, socket)| {
            let is_connecting = socket.state == TcpState::Connecting;
            let events = if is_connecting { PollFlags::empty() } else { PollFlags::POLLIN };
            Some((id, PollFd::new(socket.end.as_ref()?.as_fd(), events)))
        });
        let (ids, mut ends): (Vec<_>, Vec<_>) = watched.unzip();
        while poll(&mut ends, PollTimeout::ZERO) == Err(Errno::EINTR) {}
        let ready = ids.into_iter().zip(ends).filter(|(_, end)| end.any() != Some(false));
        for id in Vec::from_iter(ready.map(|(id, _)| id)) {
            self.read_written(id);
        }
        self.check_volume()
    }

    /// Sends the bytes that the program has written to a connection, and notices a closed socket.
    fn read_written(&mut self, id: SocketId) {
        let mut buffer = vec![0; 1 << 16];
        while let Socket { end: Some(end), state, .. } = self.get(id) {
            let length = match end.read(&mut buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return,
                Ok(0) | Err(_) => return self.close(id),
                Ok(length) => length,
            };
            if let TcpState::Open(stream) = *state {
                self.outputs.push(Output::Write(stream, buffer[..length].to_vec()));
            }
            // The program may be waiting for room in the socket.
            self.has_activity = true;
        }
    }

    /// Releases the port and the connections of a socket that the program has closed or shut down.
    fn close(&mut self, id: SocketId) {
        let socket = self.get(id);
        (socket.local, socket.unwritten) = (UNBOUND, Vec::new());
        socket.end_connection(None);
        for waiting in std::mem::take(&mut socket.backlog) {
            self.close(waiting);
            self.all.remove(&waiting);
        }
        for (stream, _) in self.streams.extract_if(.., |_, owner| *owner == id) {
            self.outputs.push(Output::Close(stream));
            self.has_activity = true;
        }
    }

    fn is_own(&self, address: Ipv4Addr) -> bool {
        address.is_loopback()
            || self.interfaces.iter().any(|interface| interface.address == address)
    }
}

impl Socket {
    pub(super) fn is_on(&self, level: i32, name: i32) -> bool {
        self.options.get(&(level, name)).is_some_and(|value| value.iter().any(|&byte| byte != 0))
    }

    pub(super) fn has_input(&self) -> bool {
        !self.datagrams.is_empty() || !self.backlog.is_empty()
    }

    /// Passes received bytes, and then the end of the connection, to the program. Returns whether
    /// anything was passed.
    pub(super) fn write_received(&mut self) -> bool {
        let Some(end) = &self.end else { return false };
        let mut has_passed = false;
        if !self.unwritten.is_empty()
            && let Ok(written) = end.send_with_flags(&self.unwritten, libc::MSG_NOSIGNAL)
        {
            self.unwritten.drain(..written);
            has_passed = true;
        }
        if matches!(self.state, TcpState::Closed | TcpState::Failed) && self.unwritten.is_empty() {
            // Closing alone can be delayed, because another thread may be starting a process.
            _ = end.shutdown(Shutdown::Both);
            self.end = None;
            has_passed = true;
        }
        has_passed
    }

    fn on_stream_event(&mut self, stream: TcpStreamId, event: &StreamEvent) {
        match event {
            StreamEvent::Opened(..) => unreachable!("a new stream has no socket"),
            StreamEvent::Connected => self.set_state(TcpState::Open(stream)),
            StreamEvent::Data(bytes) => self.unwritten.extend(bytes),
            StreamEvent::Closed => self.end_connection(None),
            StreamEvent::Refused => self.end_connection(Some(Errno::ECONNREFUSED)),
            StreamEvent::Unreachable => self.end_connection(Some(Errno::EHOSTUNREACH)),
            StreamEvent::Reset => self.end_connection(Some(Errno::ECONNRESET)),
            StreamEvent::TimedOut => self.end_connection(Some(Errno::ETIMEDOUT)),
        }
        self.write_received();
    }

    fn end_connection(&mut self, error: Option<Errno>) {
        self.error = error;
        self.set_state(if error.is_some() { TcpState::Failed } else { TcpState::Closed });
        self.write_received();
    }

    fn set_state(&mut self, state: TcpState) {
        if let (TcpState::Connecting, Some(end)) =
            (std::mem::replace(&mut self.state, state), &mut self.end)
        {
            // Discard the bytes that have kept the socket from being writable.
            _ = end.read_to_end(&mut Vec::new());
        }
    }

    /// Makes the socket readable. Call this before adding to one of its queues.
    fn set_readable(&self) {
        if let Some(end) = self.end.as_ref()
            && !self.has_input()
        {
            // This fails only if the program has closed the socket.
            _ = end.send_with_flags(&[0], libc::MSG_NOSIGNAL);
        }
    }

    fn is_bound_to(&self, address: SocketAddrV4) -> bool {
        self.local != UNBOUND
            && [address, SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, address.port())]
                .contains(&self.local)
    }

    fn is_shared(&self) -> bool {
        [libc::SO_REUSEADDR, libc::SO_REUSEPORT]
            .iter()
            .any(|&option| self.is_on(libc::SOL_SOCKET, option))
    }

    /// Returns the name of the only interface that the socket uses, if it is restricted to one.
    fn device(&self) -> Option<&[u8]> {
        let name = self.options.get(&(libc::SOL_SOCKET, libc::SO_BINDTODEVICE))?;
        name.first().is_some_and(|&byte| byte != 0).then_some(name)
    }
}
