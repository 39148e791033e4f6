//! Asking a name server or a node over real sockets, as a person at a terminal does.
//!
//! One request at a time: it is sent, repeated a few times, and the first answer that fits decides. A wait
//! for acknowledgement (WACK) stretches the time by what it says, up to a limit, and nothing is repeated
//! meanwhile (RFC 1002 4.2.16, 5.1.2.1). Answers of others, of other transactions and about other names are
//! counted and otherwise ignored.
//!
//! Promised: whatever comes back, an answer or an error within the time that the limits allow.

#![allow(clippy::disallowed_types)] // A person waits in real time.

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::time::{Duration, Instant};
use thiserror::Error;
use winstorm_base::SimDuration;
use winstorm_base::figures::so_many;
use winstorm_wire::name_service::{
    DecodeError, NamePacket, NbEntry, NbFlags, NodeStatistics, NodeStatusName, NodeType, Opcode,
    Rcode, compose,
};
use winstorm_wire::{NetbiosName, ScopeId};

/// The wait that a WACK may ask for, at most. Samba asks for 5 seconds and 4 for every address it must
/// challenge: 105 for the 25 addresses a record can hold.
pub const WACK_MAX: Duration = Duration::from_secs(120);
/// WACKs believed for one request. A server sends one; a peer that never ends must not hold us for ever.
pub const WACKS_MAX: usize = 8;
/// Datagrams looked at for one request. More than a flood of strangers' packets is not read.
pub const DATAGRAMS_MAX: usize = 10_000;

/// Where to ask, from where, how long and how often.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Asking {
    /// The server or node.
    pub server: SocketAddrV4,
    /// The local address and port; unspecified and 0 leave the choice to the system.
    pub from: SocketAddrV4,
    /// How long one try waits: not zero.
    pub timeout: SimDuration,
    /// How often the request is sent: at least once.
    pub tries: u32,
}

/// What is asked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request {
    /// Who holds this name?
    Query,
    /// I hold this name, at this address.
    Register {
        /// The address registered.
        address: Ipv4Addr,
        /// Group bit and node type.
        flags: NbFlags,
        /// Which of the three opcodes says it.
        kind: RegisterKind,
        /// Seconds the claimant offers; the server decides.
        ttl: u32,
    },
    /// I give this name up.
    Release {
        /// The address registered, `None` for the one the request is sent from.
        address: Option<Ipv4Addr>,
        /// Group bit and node type.
        flags: NbFlags,
    },
    /// Which names have you (RFC 1002 4.2.17)?
    Status,
}

/// How a claim is made.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RegisterKind {
    /// Opcode 5.
    Plain,
    /// Opcode 8: the claim made before is renewed.
    Refresh,
    /// Opcode 15: one address of several (MS-NBTE 2.2.2).
    Multihomed,
}

/// What came back.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reply {
    /// The code; [`Rcode::Ok`] is the positive answer.
    pub rcode: Rcode,
    /// Seconds, as the answer says.
    pub ttl: u32,
    /// The address entries of the answer.
    pub entries: Vec<NbEntry>,
    /// The node's names and statistics, in answers to [`Request::Status`].
    pub status: Option<Status>,
    /// The waits asked for before the answer, in seconds.
    pub wacks: Vec<u32>,
    /// How often the request was sent.
    pub tries: u32,
    /// From the first sending to the answer.
    pub elapsed: SimDuration,
    /// The local address that was used.
    pub local: Ipv4Addr,
}

/// A node's name table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    /// Its names in its order.
    pub names: Vec<NodeStatusName>,
    /// Hardware address and counters, unless the answer was cut off before them.
    pub statistics: Option<NodeStatistics>,
}

/// Why a server gave nothing, in words that say how to proceed.
#[derive(Debug, Error)]
pub enum AskError {
    /// The local address or port cannot be used.
    #[error("{0}")]
    Local(String),
    /// What was to be pulled is not there.
    #[error("{0}")]
    NotThere(String),
    /// No answer came, or none that can be believed or kept.
    #[error("{0}")]
    Failed(String),
}

fn advice_on_binding(from: SocketAddrV4, kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::AddrNotAvailable => "give --from an address of this machine",
        ErrorKind::AddrInUse => "another program has this port: leave the port out",
        ErrorKind::PermissionDenied if from.port() < 1024 => {
            "ports below 1024 are for administrators: leave the port out"
        }
        _ => "leave --from out to use any address",
    }
}

/// Asks once, with repetitions.
///
/// # Errors
/// See [`AskError`]. A negative answer is a [`Reply`].
pub fn ask(
    asking: &Asking,
    request: &Request,
    name: &NetbiosName,
    scope: &ScopeId,
) -> Result<Reply, AskError> {
    let Asking { server, from, timeout, tries } = *asking;
    let socket = UdpSocket::bind(from).map_err(|error| {
        let advice = advice_on_binding(from, error.kind());
        AskError::Local(format!("cannot send from {from}: {error}; {advice}"))
    })?;
    let failed = |error: io::Error| {
        AskError::Failed(match (error.kind(), server.ip(), server.port()) {
            // The machine is there, the service is not.
            (ErrorKind::ConnectionRefused, ip, port) => format!(
                "nobody listens on UDP port {port} of {ip}: is the server running, and on this address? \
                 (--port asks another port)"
            ),
            _ => format!("cannot send to {server}: {error}"),
        })
    };
    // Connected, so that the system keeps strangers out and says when nobody listens.
    socket.connect(server).map_err(failed)?;
    let local = match socket.local_addr().map_err(failed)?.ip() {
        std::net::IpAddr::V4(local) => local,
        std::net::IpAddr::V6(_) => Ipv4Addr::UNSPECIFIED,
    };
    let id = RandomState::new().hash_one(server) as u16;
    let talk = Talk { id, request, name, scope, socket, local, start: Instant::now() };
    let (bytes, mut so_far) = (talk.compose(), Meanwhile::default());
    while so_far.tries < tries.max(1) {
        so_far.tries += 1;
        talk.socket.send(&bytes).map_err(failed)?;
        if let Some(reply) = talk.wait(timeout, &mut so_far).map_err(failed)? {
            return Ok(reply);
        }
    }
    let requests = so_many(so_far.tries.into(), "request");
    Err(AskError::Failed(format!("no answer from {server} to {requests}: {}", so_far.advice())))
}

/// One request.
struct Talk<'a> {
    id: u16,
    request: &'a Request,
    name: &'a NetbiosName,
    scope: &'a ScopeId,
    socket: UdpSocket,
    local: Ipv4Addr,
    start: Instant,
}

/// How often it was sent, and what came and was no answer.
#[derive(Default)]
struct Meanwhile {
    tries: u32,
    datagrams: usize,
    /// The waits asked for, in seconds.
    wacks: Vec<u32>,
    /// Of datagrams that are no name service message, the last one's flaw.
    malformed: Option<DecodeError>,
}

impl Meanwhile {
    fn advice(&self) -> String {
        match (self.wacks.len(), self.malformed, self.datagrams) {
            (1.., ..) => "it asked to wait (WACK) and then fell silent".into(),
            (_, Some(flaw), _) => format!("what came was malformed ({flaw})"),
            (.., others @ 1..) => format!("{others} datagrams came that answer something else"),
            _ => {
                "check address and firewall, or give it more time with --timeout and --tries".into()
            }
        }
    }
}

impl Talk<'_> {
    /// The bytes of a request.
    fn compose(&self) -> Vec<u8> {
        let Talk { id, request, name, scope, local, .. } = *self;
        let mut bytes = Vec::new();
        let claim = |address, nb_flags, ttl| compose::Claim {
            id,
            name,
            scope,
            nb_flags,
            address,
            ttl,
            broadcast: false,
        };
        match *request {
            Request::Query => compose::query(id, name, scope, false, &mut bytes),
            Request::Status => compose::node_status_request(id, name, scope, false, &mut bytes),
            Request::Register { address, flags, kind, ttl } => {
                let claim = claim(address, flags, ttl);
                match kind {
                    RegisterKind::Plain => compose::registration(&claim, &mut bytes),
                    RegisterKind::Refresh => compose::refresh(&claim, &mut bytes),
                    RegisterKind::Multihomed => {
                        compose::multihomed_registration(&claim, &mut bytes)
                    }
                }
            }
            Request::Release { address, flags } => {
                compose::release(&claim(address.unwrap_or(local), flags, 0), &mut bytes);
            }
        }
        bytes
    }

    /// Waits for the answer so long, or longer if a WACK says so.
    fn wait(&self, timeout: SimDuration, so_far: &mut Meanwhile) -> io::Result<Option<Reply>> {
        let mut end = Instant::now() + duration(timeout);
        let mut buffer = [0; 65_536];
        while so_far.datagrams < DATAGRAMS_MAX
            && let Some(left) = left_until(end)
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
            so_far.datagrams += 1;
            match NamePacket::decode(&buffer[..len]) {
                Err(flaw) => so_far.malformed = Some(flaw),
                Ok(packet) if !self.is_meant(&packet) => {}
                Ok(packet) if packet.opcode() == Opcode::Wack => {
                    if let Some(wack) = packet.answer.filter(|_| so_far.wacks.len() < WACKS_MAX) {
                        so_far.wacks.push(wack.ttl);
                        let pause = Duration::from_secs(wack.ttl.into()).min(WACK_MAX);
                        end = end.max(Instant::now() + pause);
                    }
                }
                Ok(packet) => {
                    if let Some(reply) = self.reply(&packet, so_far) {
                        return Ok(Some(reply));
                    }
                }
            }
        }
        Ok(None)
    }

    fn is_meant(&self, packet: &NamePacket<'_>) -> bool {
        // A refusal may name nothing at all; what it names must be ours.
        let bare = packet.name().is_none() && packet.trailing.is_empty();
        let about = bare || packet.is_about(self.name, self.scope);
        packet.id == self.id && packet.flags.is_response() && about
    }

    /// What a response says, if it is of the kind that answers the request.
    fn reply(&self, packet: &NamePacket<'_>, so_far: &Meanwhile) -> Option<Reply> {
        let (opcode, record) = (packet.opcode(), packet.answer.as_ref());
        // Refreshes are answered as registrations, by some with the opcode of the request.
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
        let status = match (self.request, record) {
            (Request::Status, Some(record)) => record
                .node_status()
                .map(|it| Status { names: it.names().collect(), statistics: it.statistics() }),
            _ => None,
        };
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
            wacks: so_far.wacks.clone(),
            tries: so_far.tries,
            elapsed: SimDuration::from_nanos(self.start.elapsed().as_nanos() as u64),
            local: self.local,
        })
    }
}

/// A code by the name that RFC 1002 gives it, and what it means (4.2.6, 4.2.11, 4.2.14).
pub fn rcode_words(rcode: Rcode) -> (&'static str, &'static str) {
    match rcode {
        Rcode::Ok => ("OK", "the answer is yes"),
        Rcode::FormatError => ("FMT_ERR", "the server found the request malformed"),
        Rcode::ServerFailure => ("SRV_ERR", "the server failed and cannot process names"),
        Rcode::NameError => ("NAM_ERR", "the server knows no such name"),
        Rcode::Unsupported => ("IMP_ERR", "the server does not support this request"),
        Rcode::Refused => ("RFS_ERR", "the server refuses this by its policy"),
        Rcode::Active => ("ACT_ERR", "another node owns the name"),
        Rcode::Conflict => ("CFT_ERR", "the name is in conflict: more than one node holds it"),
        Rcode::Unknown(_) => ("unknown", "no documented meaning"),
    }
}

/// The node type as one letter.
pub fn node_letter(node_type: NodeType) -> char {
    match node_type {
        NodeType::B => 'B',
        NodeType::P => 'P',
        NodeType::M => 'M',
        NodeType::H => 'H',
    }
}

pub(super) fn duration(length: SimDuration) -> Duration {
    Duration::from_nanos(length.nanos())
}

/// How long it is until then, unless the time is up.
pub(super) fn left_until(end: Instant) -> Option<Duration> {
    end.checked_duration_since(Instant::now()).filter(|left| !left.is_zero())
}
