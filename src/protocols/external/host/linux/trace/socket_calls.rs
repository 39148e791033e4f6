//! The system calls on sockets.
//!
//! IPv4, packet and netlink sockets are simulated. Calls on Unix sockets go to `unix_calls`.
//!
//! In the process, a Unix socket stands for each simulated socket (see `sockets`), and is
//! recognized by its inode. `open_descriptor` creates it, and `attach` connects it to winstorm. A
//! change must keep these rules:
//!
//! - `update_readable` follows every removal of a datagram or connection from a socket's queue.
//! - winstorm learns of TCP data and of `close` only in `exchange`. A call whose effect must come
//!   after theirs calls `exchange` first.
//! - The order of the checks in a call decides which error the program sees.
//! - An argument of type `int` or `socklen_t` is cut to 32 bits, as the kernel does.
//! - Helpers without a descriptor parameter act on the first argument of the current call.

use super::call::{Answer, Buffer, Call, Outcome, SUCCESS, to_bytes, total_length, unsupported};
use super::interfaces::{
    Interface, NETLINK_PORT, answer_netlink, decode_address, encode_address, encode_netlink_address,
};
use super::packet_sockets::{PacketSocket, auxiliary_data, frame_sender};
use super::sockets::{Datagram, Output, Protocol, Socket, SocketId, TcpState, UNBOUND};
use etherparse::{Icmpv4Header, Icmpv4Type, PacketBuilder};
use libc::{
    AF_INET, AF_UNIX, IP_PKTINFO, MSG_DONTWAIT, SOCK_DGRAM, SOCK_RAW, SOCK_STREAM, SOL_IP,
    SOL_SOCKET, msghdr,
};
use nix::errno::Errno;
use std::fs;
use std::mem::offset_of;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use winstorm_base::SortedSet;

const CREATION_FLAGS: i32 = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;
/// The records of closed sockets are removed whenever this many sockets have been created.
const CLEANUP_EVERY: u64 = 64;
/// The maximum size of a UDP payload.
const DATAGRAM_BYTES_MAX: u64 = 65_507;
/// The header of an `IP_PKTINFO` control message: its length, and then its level and type.
const PACKET_INFO_HEADER: [u64; 2] = [28, SOL_IP as u64 | (IP_PKTINFO as u64) << 32];

/// The details of a received datagram, in the formats of `recvmsg`.
pub(super) struct Envelope {
    sender: Vec<u8>,
    control: Vec<u8>,
    flags: i32,
}

/// Creating and connecting sockets.
impl Call<'_> {
    pub(super) fn socket(&mut self) -> Answer {
        let [family, kind, protocol, ..] = self.arguments.map(|argument| argument as i32);
        let protocol = match (family, kind & !CREATION_FLAGS, protocol) {
            (AF_UNIX, ..) => return Ok(Outcome::PassOn),
            (AF_INET, SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Protocol::Udp,
            (AF_INET, SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp,
            (AF_INET, SOCK_RAW, libc::IPPROTO_ICMP) => Protocol::Icmp,
            (libc::AF_NETLINK, _, libc::NETLINK_ROUTE) => Protocol::Netlink,
            (libc::AF_PACKET, kind, _) => Protocol::Packet(PacketSocket::new(kind, protocol)?),
            (AF_INET, SOCK_RAW, _) => return unsupported("opened a raw socket"),
            (AF_INET | libc::AF_NETLINK, ..) => return Err(Errno::EPROTONOSUPPORT.into()),
            _ => return Err(Errno::EAFNOSUPPORT.into()),
        };
        let id = self.system.sockets.add(protocol);
        let descriptor = self
            .open_descriptor(id, kind)
            .inspect_err(|_| _ = self.system.sockets.all.remove(&id))?;
        // An unconnected Unix socket polls as hung up, which is right only for TCP.
        if protocol != Protocol::Tcp {
            self.attach(id, descriptor)?;
        }
        Ok(Outcome::Return(descriptor as i64))
    }

    /// Calls `handler` if the first argument is a simulated socket, and passes the call on otherwise.
    pub(super) fn on_socket(&mut self, handler: fn(&mut Self, SocketId) -> Answer) -> Answer {
        self.simulated()?.map_or(Ok(Outcome::PassOn), |id| handler(self, id))
    }

    pub(super) fn bind(&mut self) -> Answer {
        let address = self.address_argument()?;
        let Some(id) = self.simulated()? else {
            self.check_unix_address(&address)?;
            return self.modify_file();
        };
        if matches!(self.get(id).protocol, Protocol::Udp | Protocol::Tcp) {
            // The program may just have closed another socket that had the port.
            self.system.sockets.exchange()?;
            self.system.sockets.bind(id, decode_address(&address)?)?;
            self.ensure_bound(id)?;
        } else if let Protocol::Packet(packet) = self.get(id).protocol {
            let bound = packet.bound_to(&address, &self.system.sockets)?;
            self.get(id).protocol = Protocol::Packet(bound);
        }
        SUCCESS
    }

    pub(super) fn listen(&mut self, id: SocketId) -> Answer {
        if self.get(id).protocol != Protocol::Tcp || self.get(id).peer.is_some() {
            return Err(Errno::EOPNOTSUPP.into());
        }
        let port = self.ensure_bound(id)?;
        self.get(id).state = TcpState::Listening;
        self.system.sockets.outputs.push(Output::Listen(port));
        SUCCESS
    }

    pub(super) fn accept(&mut self, flags: u64) -> Answer {
        let Some(listener) = self.simulated()? else { return self.pass_on_when_readable(0) };
        if self.get(listener).state != TcpState::Listening {
            return Err(Errno::EINVAL.into());
        }
        let Some(&id) = self.get(listener).backlog.front() else {
            return self.await_input(0);
        };
        // The connection stays in the backlog if no descriptor can be opened.
        let descriptor = self.open_descriptor(id, flags as i32)?;
        self.get(listener).backlog.pop_front();
        self.update_readable(listener)?;
        self.attach(id, descriptor)?;
        self.get(id).write_received();
        let peer = encode_address(self.get(id).peer.expect("an incoming connection has a peer"));
        self.return_address(&peer)?;
        Ok(Outcome::Return(descriptor as i64))
    }

    pub(super) fn connect(&mut self) -> Answer {
        let address = self.address_argument()?;
        let Some(id) = self.simulated()? else { return self.connect_unix(&address) };
        if let Protocol::Packet(_) = self.get(id).protocol {
            return Err(Errno::EOPNOTSUPP.into());
        }
        let is_tcp = self.get(id).protocol == Protocol::Tcp;
        let pending = match self.get(id).state {
            TcpState::Unused => {
                let peer = decode_address(&address)?;
                let has_peer = i32::from(address[0]) == AF_INET;
                // An unconnected TCP socket has no peer to remove, and stays as it is.
                if is_tcp && !has_peer {
                    return SUCCESS;
                }
                if is_tcp && peer.ip().is_loopback() {
                    return match self.system.sockets.listener(peer) {
                        Some(_) => {
                            unsupported("connected to itself by TCP on the loopback interface")
                        }
                        None => Err(Errno::ECONNREFUSED.into()),
                    };
                }
                let source = self.system.sockets.route(id, *peer.ip()).address;
                self.get(id).local = SocketAddrV4::new(source, self.ensure_bound(id)?);
                // Connecting to `AF_UNSPEC` removes the peer; see connect(2).
                self.get(id).peer = has_peer.then_some(peer);
                if !is_tcp {
                    return SUCCESS;
                }
                self.make_unwritable()?;
                self.get(id).state = TcpState::Connecting;
                self.system.sockets.outputs.push(Output::Connect(id));
                Errno::EINPROGRESS
            }
            TcpState::Connecting => Errno::EALREADY,
            TcpState::Listening => return Err(Errno::EISCONN.into()),
            TcpState::Open(_) => return SUCCESS,
            TcpState::Closed | TcpState::Failed => {
                return Err(self.get(id).error.take().unwrap_or(Errno::ECONNABORTED).into());
            }
        };
        if !self.may_block(0) {
            return Err(pending.into());
        }
        let wait = self.wait_on_descriptor(libc::SO_SNDTIMEO)?;
        self.wait(wait, (-libc::EINPROGRESS).into())
    }

    pub(super) fn shut_down(&mut self, id: SocketId) -> Answer {
        let is_open = matches!(self.get(id).state, TcpState::Open(_));
        if is_open && self.arguments[1] as i32 == libc::SHUT_WR {
            self.warn("called shutdown for one direction of TCP; winstorm closed both".into());
        }
        Ok(Outcome::PassOn)
    }

    /// Creates the Unix socket that stands for the socket `id` in the process.
    fn open_descriptor(&mut self, id: SocketId, flags: i32) -> Answer<u64> {
        if id.is_multiple_of(CLEANUP_EVERY) {
            self.system.sockets.exchange()?;
            self.remove_closed_sockets();
        }
        let kind = unix_type(self.get(id).protocol) | flags & CREATION_FLAGS;
        let descriptor = self.execute(libc::SYS_socket, &[AF_UNIX as u64, kind as u64])?;
        self.get(id).inode = Some(self.metadata(descriptor)?.ino());
        Ok(descriptor)
    }

    /// Removes the records of the sockets that neither winstorm nor a process has open.
    fn remove_closed_sockets(&mut self) {
        let processes = self.system.processes.values().chain([&*self.process]);
        let entries = processes
            .flat_map(|process| fs::read_dir(format!("/proc/{}/fd", process.tracee.pid)))
            .flatten();
        let open = SortedSet::from_iter(
            entries.flatten().flat_map(|entry| fs::metadata(entry.path())).map(|file| file.ino()),
        );
        self.system.sockets.all.retain(|_, socket| {
            socket.end.is_some() || socket.inode.is_none_or(|inode| open.contains(&inode))
        });
    }

    /// Connects the process's Unix socket to winstorm.
    fn attach(&mut self, id: SocketId, descriptor: u64) -> Answer<()> {
        let kind = unix_type(self.get(id).protocol);
        let listener = socket2::Socket::new(
            socket2::Domain::UNIX,
            socket2::Type::from(kind).nonblocking(),
            None,
        )?;
        // The kernel picks an abstract address, which the process reaches whatever its user and root
        // directory are. Only one connection can wait, so no stranger can take the place of the process.
        listener.bind(&socket2::SockAddr::unix("")?)?;
        listener.listen(0)?;
        let local = listener.local_addr()?;
        let name = local.as_abstract_namespace().expect("an automatic address is abstract");
        let address = [&[AF_UNIX as u8, 0, 0], name].concat();
        self.execute(
            libc::SYS_connect,
            &[descriptor, self.stage(&address)?, address.len() as u64],
        )?;
        self.get(id).end = Some(listener.accept4(CREATION_FLAGS)?.0);
        Ok(())
    }

    /// Prepares the socket for traffic, and returns its port.
    fn ensure_bound(&mut self, id: SocketId) -> Answer<u16> {
        if self.get(id).local == UNBOUND {
            self.system.sockets.bind(id, UNBOUND)?;
        }
        if self.get(id).end.is_none() {
            self.attach(id, self.arguments[0])?;
        }
        Ok(self.get(id).local.port())
    }

    /// Fills the Unix socket, because programs take a writable socket for a connected one.
    fn make_unwritable(&mut self) -> Answer<()> {
        const PAGES: usize = 64;
        let scratch = self.process.tracee.scratch();
        // A `msghdr` with only `msg_iov` and `msg_iovlen`. The list of buffers follows it, and
        // names the same page each time.
        let header = [0, 0, scratch + size_of::<msghdr>() as u64, PAGES as u64, 0, 0, 0];
        let pages: [Buffer; PAGES] = [[scratch & !4095, 4096]; PAGES];
        let message = self.stage(&to_bytes(&[&header, pages.as_flattened()].concat()))?;
        let arguments = [self.arguments[0], message, MSG_DONTWAIT as u64];
        while self.process.tracee.execute(libc::SYS_sendmsg, &arguments)? > 0 {}
        Ok(())
    }
}

/// Sending and receiving.
impl Call<'_> {
    /// Sends `buffers` on any socket. `address` is the destination, or null for the connected peer,
    /// and `control` holds the control messages.
    pub(super) fn send(&mut self, buffers: &[Buffer], address: Buffer, control: Buffer) -> Answer {
        let [name, name_length] = address;
        let name_length = if name == 0 { 0 } else { name_length as u32 };
        let address = self.read(name, name_length.into())?;
        let Some(id) = self.simulated()?.filter(|&id| self.get(id).protocol != Protocol::Tcp)
        else {
            self.check_unix_address(&address)?;
            return match self.number {
                libc::SYS_sendmmsg => Ok(Outcome::PassOn),
                _ => self.write_to_socket(buffers),
            };
        };
        if self.message_flags() as i32 & libc::MSG_MORE != 0 {
            return unsupported("sent a datagram in parts (MSG_MORE)");
        }
        let length = total_length(buffers);
        if length > DATAGRAM_BYTES_MAX {
            return Err(Errno::EMSGSIZE.into());
        }
        let payload = buffers
            .iter()
            .map(|&[address, length]| self.read(address, length))
            .collect::<Answer<Vec<_>>>()?
            .concat();
        let Socket { protocol, peer, .. } = *self.get(id);
        // An error here counts only for the protocols that need an IP address.
        let to = if address.is_empty() {
            peer.ok_or(Errno::EDESTADDRREQ)
        } else {
            decode_address(&address)
        };
        match protocol {
            Protocol::Netlink => {
                let payload = answer_netlink(&payload, &self.system.sockets.interfaces)?;
                let answer = Datagram {
                    from: UNBOUND,
                    to: UNBOUND,
                    interface: Interface::LOOPBACK,
                    payload,
                };
                self.system.sockets.enqueue(id, answer);
            }
            Protocol::Icmp => self.ping(id, *to?.ip(), &payload)?,
            Protocol::Packet(mut packet) => {
                if !address.is_empty() {
                    packet = packet.bound_to(&address, &self.system.sockets)?;
                }
                self.system.sockets.send_frame(packet, &payload)?;
            }
            _ => self.send_udp(id, to?, &self.read(control[0], control[1])?, payload)?,
        }
        self.system.sockets.check_volume()?;
        Ok(Outcome::Return(length as i64))
    }

    /// Sends the `msghdr` at `header`.
    pub(super) fn send_message(&mut self, header: u64) -> Answer {
        let [name, name_length, buffers, count, control, control_length] =
            self.read_words(header)?;
        self.send(
            &self.read_buffers(buffers, count)?,
            [name, name_length],
            [control, control_length],
        )
    }

    pub(super) fn send_messages(&mut self) -> Answer {
        let count = (self.arguments[2] as u32).min(libc::UIO_MAXIOV as u32);
        for header in (self.arguments[1]..).step_by(size_of::<libc::mmsghdr>()).take(count as usize)
        {
            let Outcome::Return(length) = self.send_message(header)? else {
                return Err(Errno::ENOSYS.into());
            };
            self.write(header + size_of::<msghdr>() as u64, &(length as u32).to_le_bytes())?;
        }
        Ok(Outcome::Return(count.into()))
    }

    pub(super) fn receive_from(&mut self) -> Answer {
        let [_, buffer, length, flags, name, name_length] = self.arguments;
        self.receive(&[[buffer, length]], flags, &|call, received| {
            call.write_sized(name, name_length, &received.sender)
        })
    }

    pub(super) fn receive_message(&mut self) -> Answer {
        let [_, header, flags, ..] = self.arguments;
        let [name, _, buffers, count, control, room] = self.read_words(header)?;
        self.receive(&self.read_buffers(buffers, count)?, flags, &|call, received| {
            call.write_sized(
                name,
                header + offset_of!(msghdr, msg_namelen) as u64,
                &received.sender,
            )?;
            // `msg_flags` follows `msg_controllen`, so one write sets both.
            let used = call.scatter(&[[control, room]], &received.control)? as u64;
            call.write(
                header + offset_of!(msghdr, msg_controllen) as u64,
                &to_bytes(&[used, received.flags as u64]),
            )
        })
    }

    /// Receives from any descriptor into `buffers`. For a simulated datagram, also calls `describe`.
    pub(super) fn receive(
        &mut self,
        buffers: &[Buffer],
        flags: u64,
        describe: &dyn Fn(&Self, &Envelope) -> Answer,
    ) -> Answer {
        let Some(id) = self.simulated()? else { return self.receive_from_kernel(buffers) };
        let socket = self.get(id);
        let has = |flag| flags as i32 & flag != 0;
        let protocol = socket.protocol;
        if let Some(error) = socket.error.take() {
            return Err(error.into());
        } else if protocol == Protocol::Tcp {
            return self.receive_from_kernel(buffers);
        } else if has(libc::MSG_ERRQUEUE) {
            return Err(Errno::EAGAIN.into());
        }
        let Some(Datagram { from, to, interface, payload }) = socket.datagrams.front().cloned()
        else {
            return self.await_input(flags);
        };
        let sender = match protocol {
            Protocol::Netlink => encode_netlink_address(0),
            Protocol::Packet(_) => frame_sender(&payload, interface),
            _ => encode_address(from),
        };
        let mut control = auxiliary_data(&payload, socket).unwrap_or_default();
        if socket.is_on(SOL_IP, IP_PKTINFO) {
            control = encode_packet_info(interface, *to.ip());
        }
        let copied = self.scatter(buffers, &payload)?;
        let result_flags = if copied < payload.len() { libc::MSG_TRUNC } else { 0 };
        describe(self, &Envelope { sender, control, flags: result_flags })?;
        if !has(libc::MSG_PEEK) {
            self.get(id).datagrams.pop_front();
            self.update_readable(id)?;
        }
        Ok(Outcome::Return(if has(libc::MSG_TRUNC) { payload.len() } else { copied } as i64))
    }

    fn send_udp(
        &mut self,
        id: SocketId,
        to: SocketAddrV4,
        control: &[u8],
        payload: Vec<u8>,
    ) -> Answer<()> {
        if self.system.sockets.is_broadcast(*to.ip())
            && !self.get(id).is_on(SOL_SOCKET, libc::SO_BROADCAST)
        {
            return Err(Errno::EACCES.into());
        }
        self.ensure_bound(id)?;
        let sockets = &mut self.system.sockets;
        let chosen = requested_interface(control, &sockets.interfaces);
        sockets.send(id, to, chosen.unwrap_or_else(|| sockets.route(id, *to.ip())), payload);
        Ok(())
    }

    /// Handles an ICMP echo request, for which it prepares the reply that `target` would send.
    fn ping(&mut self, id: SocketId, target: Ipv4Addr, message: &[u8]) -> Answer<()> {
        let Ok((Icmpv4Header { icmp_type: Icmpv4Type::EchoRequest(echo), .. }, data)) =
            Icmpv4Header::from_slice(message)
        else {
            return unsupported("sent an ICMP message other than an echo request");
        };
        let interface = self.system.sockets.route(id, target);
        let mut payload = Vec::new();
        let reply = PacketBuilder::ipv4(target.octets(), interface.address.octets(), 64);
        reply
            .icmpv4_echo_reply(echo.id, echo.seq)
            .write(&mut payload, data)
            .or(Err(Errno::EMSGSIZE))?;
        let [from, to] = [target, interface.address].map(|ip| SocketAddrV4::new(ip, 0));
        self.system
            .sockets
            .outputs
            .push(Output::Ping(id, Datagram { from, to, interface, payload }));
        Ok(())
    }

    fn await_input(&mut self, flags: u64) -> Answer {
        if self.may_block(flags) { self.wait_for_input() } else { Err(Errno::EAGAIN.into()) }
    }

    /// Removes the byte that makes the socket readable, if its queues have become empty.
    fn update_readable(&mut self, id: SocketId) -> Answer<()> {
        if self.get(id).end.is_some() && !self.get(id).has_input() {
            let arguments =
                [self.arguments[0], self.process.tracee.scratch(), 1, MSG_DONTWAIT as u64];
            self.execute(libc::SYS_recvfrom, &arguments)?;
        }
        Ok(())
    }
}

/// Names and interfaces.
impl Call<'_> {
    pub(super) fn socket_name(&mut self, id: SocketId) -> Answer {
        let Socket { protocol, local, peer, state, .. } = *self.get(id);
        let name = match (self.number, protocol) {
            (libc::SYS_getpeername, _)
                if matches!(state, TcpState::Connecting | TcpState::Failed) =>
            {
                return Err(Errno::ENOTCONN.into());
            }
            (libc::SYS_getpeername, _) => encode_address(peer.ok_or(Errno::ENOTCONN)?),
            (_, Protocol::Netlink) => encode_netlink_address(NETLINK_PORT),
            (_, Protocol::Packet(packet)) => packet.name(&self.system.sockets),
            _ => encode_address(local),
        };
        self.return_address(&name)
    }

    pub(super) fn ioctl(&mut self) -> Answer {
        let request = u64::from(self.arguments[1] as u32);
        let argument = self.arguments[2];
        match request {
            libc::FIONREAD => self.on_socket(|call, id| {
                let Some(next) = call.get(id).datagrams.front() else { return Ok(Outcome::PassOn) };
                let length = next.payload.len() as u32;
                call.write(call.arguments[2], &length.to_le_bytes())
            }),
            libc::SIOCSARP => {
                self.system.sockets.neighbor =
                    Some(*decode_address(&self.read(argument, 8)?)?.ip());
                SUCCESS
            }
            libc::SIOCGIFCONF => self.list_interfaces(argument),
            // These requests reach the real interfaces through a socket of any family.
            0x8900..=0x8BFF => self.describe_interface(request, argument),
            libc::TUNSETIFF => unsupported("opened a tunnel device"),
            _ => Ok(Outcome::PassOn),
        }
    }

    /// Fills in the `ifconf` structure at the address `ifconf`; see netdevice(7).
    fn list_interfaces(&self, ifconf: u64) -> Answer {
        let [room, address] = self.read_words(ifconf)?;
        let mut list = Vec::new();
        for interface in &self.system.sockets.interfaces {
            list.extend(interface.describe(libc::SIOCGIFADDR)?);
            list.resize(list.len().next_multiple_of(size_of::<libc::ifreq>()), 0);
        }
        // A null buffer asks for the length of the list.
        let room = if address == 0 { u32::MAX } else { room as u32 };
        let length = self.scatter(&[[address, room.into()]], &list)? as u32;
        self.write(ifconf, &length.to_le_bytes())
    }

    /// Answers `request` in the `ifreq` structure at the address `ifreq`.
    fn describe_interface(&self, request: u64, ifreq: u64) -> Answer {
        let name_and_index = self.read(ifreq, libc::IFNAMSIZ as u64 + 4)?;
        let interface = self.system.sockets.interfaces.iter().find(|interface| match request {
            libc::SIOCGIFNAME => name_and_index.ends_with(&interface.index.to_le_bytes()),
            _ => interface.has_name(&name_and_index),
        });
        self.write(ifreq, &interface.ok_or(Errno::ENODEV)?.describe(request)?)
    }

    /// Returns the simulated socket that the first argument refers to, if it refers to one.
    pub(super) fn simulated(&self) -> Answer<Option<SocketId>> {
        let file = self.metadata(self.arguments[0])?;
        if !file.file_type().is_socket() {
            return Ok(None);
        }
        let mut sockets = self.system.sockets.all.iter();
        Ok(sockets.find(|(_, socket)| socket.inode == Some(file.ino())).map(|(&id, _)| id))
    }

    /// Reads the socket address that is passed to `bind` or `connect`.
    fn address_argument(&self) -> Answer<Vec<u8>> {
        let [_, address, length, ..] = self.arguments;
        self.read(address, (length as u32).into())
    }

    /// Stores the socket address that `accept`, `getsockname` or `getpeername` returns.
    fn return_address(&self, encoded: &[u8]) -> Answer {
        let [_, address, length, ..] = self.arguments;
        self.write_sized(address, length, encoded)
    }

    fn get(&mut self, id: SocketId) -> &mut Socket {
        self.system.sockets.get(id)
    }

    /// Writes `bytes` to the buffer at `address`, whose size is at `length`, and stores their length there.
    pub(super) fn write_sized(&self, address: u64, length: u64, bytes: &[u8]) -> Answer {
        if address == 0 {
            return SUCCESS;
        }
        self.scatter(&[[address, (self.read_int(length)? as u32).into()]], bytes)?;
        self.write(length, &(bytes.len() as u32).to_le_bytes())
    }
}

/// Returns the type of the Unix socket that stands for a socket of `protocol`.
fn unix_type(protocol: Protocol) -> i32 {
    if protocol == Protocol::Tcp { SOCK_STREAM } else { libc::SOCK_SEQPACKET }
}

/// Encodes the `IP_PKTINFO` control message of a datagram that has arrived on `interface`.
fn encode_packet_info(interface: Interface, destination: Ipv4Addr) -> Vec<u8> {
    let padding = [0; 4];
    let info =
        [interface.index.to_le_bytes(), interface.address.octets(), destination.octets(), padding];
    [to_bytes(&PACKET_INFO_HEADER), info.concat()].concat()
}

/// Returns the interface that an `IP_PKTINFO` message at the start of `control` selects, by its
/// index (`ipi_ifindex`) or by its address (`ipi_spec_dst`).
fn requested_interface(control: &[u8], interfaces: &[Interface]) -> Option<Interface> {
    let info = control.strip_prefix(&*to_bytes(&PACKET_INFO_HEADER))?;
    interfaces.iter().copied().find(|interface| {
        info.starts_with(&interface.index.to_le_bytes())
            || info.get(4..8) == Some(&interface.address.octets())
    })
}
