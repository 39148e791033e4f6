//! An interactive name service client that queries a name server or a node over real sockets.
//!
//! One request is handled at a time. The request is retransmitted a few times, and the first
//! matching response is the result. A wait for acknowledgement (WACK) extends the timeout by the
//! time it specifies, up to a limit, and suspends retransmission (RFC 1002 4.2.16, 5.1.2.1).
//! Responses from other hosts, for other transactions or about other names are counted and
//! otherwise ignored.
//!
//! Whatever the peer sends, the client returns a response or an error within the time that the
//! limits allow.

#![allow(clippy::disallowed_types)] // The client waits in real time.

use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::time::{Duration, Instant};
use winstorm_base::SimDuration;
use winstorm_base::figures::pluralize;
use winstorm_wins_common::client::{ClientError, duration, time_remaining};
use winstorm_wire::name_service::compose::Claim;
use winstorm_wire::name_service::{
    DecodeError, NamePacket, NbEntry, NbFlags, NodeStatistics, NodeStatusName, NodeType, Opcode,
    Rcode, compose,
};
use winstorm_wire::{NetbiosName, ScopeId};

/// Longest wait that a WACK may request. Samba requests 5 seconds plus 4 for every address it must
/// challenge, which is 105 seconds for the 25 addresses that a record can hold.
pub(crate) const WACK_MAX: Duration = Duration::from_secs(120);
/// Maximum number of WACKs honored for one request. A server sends one; the limit keeps a peer from
/// stalling the client forever.
pub(crate) const WACKS_MAX: usize = 8;
/// Maximum number of datagrams examined for one request. Bounds the work caused by a flood of
/// unrelated packets.
pub(crate) const DATAGRAMS_MAX: usize = 10_000;

/// The addresses, timeout and retry count for a request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct ClientOptions {
    /// The address of the name server or node.
    pub server: SocketAddrV4,
    /// The local address and port. With an unspecified address or port 0, the operating system
    /// chooses.
    pub from: SocketAddrV4,
    /// The timeout of each attempt. Must not be zero.
    pub timeout: SimDuration,
    /// The maximum number of transmissions; at least one is made.
    pub tries: u32,
}

/// A name service request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Request {
    /// Looks up the addresses that hold the name.
    Query,
    /// Registers the name for an address.
    Register {
        /// The address to register.
        address: Ipv4Addr,
        /// The group bit and node type.
        flags: NbFlags,
        /// Selects one of the three registration opcodes.
        kind: RegisterKind,
        /// The requested time to live in seconds. The server decides the actual value.
        ttl: u32,
    },
    /// Releases the name.
    Release {
        /// The registered address, or `None` for the request's source address.
        address: Option<Ipv4Addr>,
        /// The group bit and node type.
        flags: NbFlags,
    },
    /// Requests the node's name table (RFC 1002 4.2.17).
    Status,
}

/// The kind of registration request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum RegisterKind {
    /// An ordinary registration (opcode 5).
    Plain,
    /// A refresh of an earlier registration (opcode 8).
    Refresh,
    /// A registration of one of several addresses (opcode 15, MS-NBTE 2.2.2).
    Multihomed,
}

/// The response to a [`Request`], with details of the exchange.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Reply {
    /// The response code; [`Rcode::Ok`] for a positive response.
    pub rcode: Rcode,
    /// The time to live in the response, in seconds.
    pub ttl: u32,
    /// The address entries in the response.
    pub entries: Vec<NbEntry>,
    /// The node's names and statistics, in answers to [`Request::Status`].
    pub status: Option<Status>,
    /// The wait requested by each WACK before the response, in seconds.
    pub wacks: Vec<u32>,
    /// The number of times the request was sent.
    pub tries: u32,
    /// The time from the first transmission to the response.
    pub elapsed: SimDuration,
    /// The local address that was used.
    pub local: Ipv4Addr,
}

/// A node's name table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Status {
    /// The node's names, in the order in which the node listed them.
    pub names: Vec<NodeStatusName>,
    /// The hardware address and counters, or `None` if the response was truncated before them.
    pub statistics: Option<NodeStatistics>,
}

fn advice_on_binding(from: SocketAddrV4, kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::AddrNotAvailable => "set --from to an address of this computer",
        ErrorKind::AddrInUse => "another program is using this port; omit the port from --from",
        // Windows has no privileged ports. It denies access to a port that is in exclusive use.
        ErrorKind::PermissionDenied if cfg!(windows) => {
            advice_on_binding(from, ErrorKind::AddrInUse)
        }
        ErrorKind::PermissionDenied if from.port() < 1024 => {
            "ports below 1024 require root privileges; omit the port from --from"
        }
        _ => "omit --from to use any local address",
    }
}

/// Sends `request` and waits for the response, retransmitting on timeout.
///
/// # Errors
///
/// Returns [`ClientError::Local`] if the local address cannot be bound, and
/// [`ClientError::Failed`] if sending fails or no valid response arrives. A negative response is a
/// [`Reply`], not an error.
pub(crate) fn send_request(
    options: &ClientOptions,
    request: &Request,
    name: &NetbiosName,
    scope: &ScopeId,
) -> Result<Reply, ClientError> {
    let ClientOptions { server, from, timeout, tries } = *options;
    let socket = UdpSocket::bind(from).map_err(|error| {
        let advice = advice_on_binding(from, error.kind());
        ClientError::Local(format!("cannot send from {from}: {error}; {advice}"))
    })?;
    let failed = |error: io::Error| {
        ClientError::Failed(match (error.kind(), server.ip(), server.port()) {
            // The host is reachable, but the service is not running. Windows reports the ICMP
            // "port unreachable" message as a reset.
            (ErrorKind::ConnectionRefused | ErrorKind::ConnectionReset, ip, port) => format!(
                "nothing is listening on UDP port {port} of {ip}; check that the server is \
                 running on this address, or select another port with --port"
            ),
            _ => format!("cannot send to {server}: {error}"),
        })
    };
    // Connect the socket so that the OS filters out other senders and reports a closed port.
    socket.connect(server).map_err(failed)?;
    let local = match socket.local_addr().map_err(failed)?.ip() {
        std::net::IpAddr::V4(local) => local,
        std::net::IpAddr::V6(_) => Ipv4Addr::UNSPECIFIED,
    };
    let id = RandomState::new().hash_one(server) as u16;
    let transaction =
        Transaction { id, request, name, scope, socket, local, start: Instant::now() };
    let bytes = transaction.compose();
    let mut progress = Progress::default();
    while progress.tries < tries.max(1) {
        progress.tries += 1;
        transaction.socket.send(&bytes).map_err(failed)?;
        if let Some(reply) = transaction.wait(timeout, &mut progress).map_err(failed)? {
            return Ok(reply);
        }
    }
    let requests = pluralize(progress.tries.into(), "request");
    Err(ClientError::Failed(format!(
        "no response from {server} to {requests}: {}",
        progress.advice()
    )))
}

/// The state of one request.
struct Transaction<'a> {
    id: u16,
    request: &'a Request,
    name: &'a NetbiosName,
    scope: &'a ScopeId,
    socket: UdpSocket,
    local: Ipv4Addr,
    start: Instant,
}

/// The progress of a request that has not been answered yet: how often it was sent, and which other
/// datagrams have arrived.
#[derive(Default)]
struct Progress {
    tries: u32,
    datagrams: usize,
    /// The wait requested by each WACK, in seconds.
    wacks: Vec<u32>,
    /// The decoding error of the most recent malformed datagram.
    malformed: Option<DecodeError>,
}

impl Progress {
    fn advice(&self) -> String {
        match (self.wacks.len(), self.malformed, self.datagrams) {
            (1.., ..) => {
                "the server sent a wait for acknowledgment (WACK) but no final response".into()
            }
            (_, Some(error), _) => format!("a malformed packet was received ({error})"),
            (.., others @ 1..) => format!("only unrelated datagrams were received ({others})"),
            _ => "check the address and the firewall, or wait longer with --timeout and --tries"
                .into(),
        }
    }
}

impl Transaction<'_> {
    /// Encodes the request.
    fn compose(&self) -> Vec<u8> {
        let Transaction { id, request, name, scope, local, .. } = *self;
        let mut bytes = Vec::new();
        let broadcast = false;
        let claim =
            |address, nb_flags, ttl| Claim { id, name, scope, nb_flags, address, ttl, broadcast };
        match *request {
            Request::Query => compose::query(id, name, scope, false, &mut bytes),
            Request::Status => compose::node_status_request(id, name, scope, false, &mut bytes),
            Request::Register { address, flags, kind, ttl } => {
                let write = match kind {
                    RegisterKind::Plain => compose::registration,
                    RegisterKind::Refresh => compose::refresh,
                    RegisterKind::Multihomed => compose::multihomed_registration,
                };
                write(&claim(address, flags, ttl), &mut bytes);
            }
            Request::Release { address, flags } => {
                compose::release(&claim(address.unwrap_or(local), flags, 0), &mut bytes);
            }
        }
        bytes
    }

    /// Waits up to `timeout` for the response, or longer if a WACK requests it. Returns `None` if
    /// no response arrives.
    fn wait(&self, timeout: SimDuration, progress: &mut Progress) -> io::Result<Option<Reply>> {
        let mut end = Instant::now() + duration(timeout);
        let mut buffer = [0; 65_536];
        while progress.datagrams < DATAGRAMS_MAX
            && let Some(left) = time_remaining(end)
        {
            self.socket.set_read_timeout(Some(left))?;
            let len = match self.socket.recv(&mut buffer) {
                Ok(len) => len,
                Err(error) => match error.kind() {
                    ErrorKind::WouldBlock | ErrorKind::TimedOut => break,
                    ErrorKind::Interrupted => continue,
                    _ => return Err(error),
                },
            };
            progress.datagrams += 1;
            match NamePacket::decode(&buffer[..len]) {
                Err(error) => progress.malformed = Some(error),
                Ok(packet) if !self.matches_request(&packet) => {}
                Ok(packet) if packet.opcode() == Opcode::Wack => {
                    if let Some(wack) = packet.answer
                        && progress.wacks.len() < WACKS_MAX
                    {
                        progress.wacks.push(wack.ttl);
                        let pause = Duration::from_secs(wack.ttl.into()).min(WACK_MAX);
                        end = end.max(Instant::now() + pause);
                    }
                }
                Ok(packet) => {
                    if let Some(reply) = self.reply(&packet, progress) {
                        return Ok(Some(reply));
                    }
                }
            }
        }
        Ok(None)
    }

    fn matches_request(&self, packet: &NamePacket<'_>) -> bool {
        // A negative response may omit the name, but a name that is present must match.
        let bare = packet.name().is_none() && packet.trailing.is_empty();
        let about = bare || packet.is_about(self.name, self.scope);
        packet.id == self.id && packet.flags.is_response() && about
    }

    /// Converts `packet` to a reply, or returns `None` if it is not a valid response to this kind
    /// of request.
    fn reply(&self, packet: &NamePacket<'_>, progress: &Progress) -> Option<Reply> {
        let opcode = packet.opcode();
        let record = packet.answer.as_ref();
        // A refresh is answered like a registration, although some servers echo the request's
        // opcode.
        let fits = match self.request {
            Request::Query | Request::Status => opcode == Opcode::Query,
            Request::Register { .. } => matches!(
                opcode,
                Opcode::Registration
                    | Opcode::Refresh
                    | Opcode::RefreshAlternate
                    | Opcode::MultihomedRegistration
            ),
            Request::Release { .. } => opcode == Opcode::Release,
        };
        let rcode = packet.flags.rcode();
        let table = match (self.request, record) {
            (Request::Status, Some(record)) => record.node_status(),
            _ => None,
        };
        let status = table
            .map(|table| Status { names: table.names().collect(), statistics: table.statistics() });
        let positive = rcode == Rcode::Ok;
        let lacks = match self.request {
            Request::Status => status.is_none(),
            Request::Query => record.is_none_or(|record| record.entries().len() == 0),
            _ => false,
        };
        (fits && !(positive && lacks)).then(|| Reply {
            rcode,
            ttl: record.map_or(0, |record| record.ttl),
            entries: match self.request {
                Request::Status => Vec::new(),
                _ => record.map_or(Vec::new(), |record| record.entries().collect()),
            },
            status,
            wacks: progress.wacks.clone(),
            tries: progress.tries,
            elapsed: SimDuration::from_nanos(self.start.elapsed().as_nanos() as u64),
            local: self.local,
        })
    }
}

/// Returns the RFC 1002 name of a response code and its meaning (4.2.6, 4.2.11, 4.2.14).
pub(crate) fn rcode_text(rcode: Rcode) -> (&'static str, &'static str) {
    match rcode {
        Rcode::Ok => ("OK", "the request succeeded"),
        Rcode::FormatError => ("FMT_ERR", "the server reports that the request is malformed"),
        Rcode::ServerFailure => ("SRV_ERR", "the server has a problem and cannot process the name"),
        Rcode::NameError => ("NAM_ERR", "the name does not exist on the server"),
        Rcode::Unsupported => ("IMP_ERR", "the server does not support this request"),
        Rcode::Refused => ("RFS_ERR", "the server refused the request for policy reasons"),
        Rcode::Active => ("ACT_ERR", "another node owns the name"),
        Rcode::Conflict => {
            ("CFT_ERR", "the name is in conflict because more than one node owns it")
        }
        Rcode::Unknown(_) => ("unknown", "the response code is not documented"),
    }
}

/// Returns the letter that denotes a node type.
pub(crate) fn node_letter(node_type: NodeType) -> char {
    match node_type {
        NodeType::B => 'B',
        NodeType::P => 'P',
        NodeType::M => 'M',
        NodeType::H => 'H',
    }
}
