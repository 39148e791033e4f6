//! Reading a WINS server's database as a replication partner would (MS-WINSRA 3.1.5, 3.2.5), to look at it
//! or to keep it. Nothing is told to the server but which records are wanted.
//!
//! The peer is not trusted: a message may claim at most `PACKET_LEN_MAX` bytes and must be whole within the
//! time-out however slowly it drips, versions must rise and stay within what was asked for, and owners and
//! records are counted against limits.

#![allow(clippy::disallowed_types)] // A person waits in real time.

use super::ask::{AskError, duration, left_until};
use socket2::{Domain, Protocol, SockAddr, Socket, Type};
use std::fmt::Display;
use std::io;
use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Instant;
use winstorm_base::SimDuration;
use winstorm_netbios::wire::replication::{
    FrameReader, Message, OwnerRecord, ReplicaRecord, ReplicationBody, StopReason, VERSION_MAJOR,
    VERSION_MINOR_W2K,
};

/// Owners of a map that are taken. A database of Windows held up to 255 until late 4.0 (Q219315), and no
/// layout of servers that was ever recommended comes near this.
pub const OWNERS_MAX: usize = 4096;
/// Records that are taken unless the caller says otherwise: more than any WINS server is known to hold.
pub const RECORDS_MAX: u64 = 4_000_000;
/// Messages that have nothing to do with our requests, such as notifications, before we give up.
const UNASKED_MAX: u32 = 64;
/// Requests for one owner's records: a peer that sends one record at a time is not followed for ever.
const ROUNDS_MAX: u32 = 10_000;
/// Bytes taken from the connection at a time.
const PIECE_LEN: usize = 64 * 1024;
/// Our handle of the association, which the peer must send. Any but 0 will do: it is good on this connection.
const HANDLE: u32 = 0x0077_696E;

/// Where to pull from.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Pulling {
    /// The server, as a rule at port 42.
    pub server: SocketAddrV4,
    /// The local address and port; unspecified and 0 leave the choice to the system.
    pub from: SocketAddrV4,
    /// How long connecting, and each message, may take: not zero.
    pub timeout: SimDuration,
    /// Only this owner's records.
    pub owner: Option<Ipv4Addr>,
    /// Records to take at most, over all owners.
    pub records_max: u64,
    /// Whether the command has an option for each of these, which errors may then advise.
    pub has_options: bool,
}

impl Pulling {
    fn advise(&self, option: &'static str) -> &'static str {
        if self.has_options { option } else { "" }
    }
}

fn reason_in_words(reason: StopReason) -> String {
    match reason {
        StopReason::Normal => "reason 0: done".to_string(),
        StopReason::Error => "reason 4: error".to_string(),
        StopReason::Unknown(code) => format!("reason {code}"),
    }
}

fn advice_on_connecting(kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::ConnectionRefused => {
            "nobody listens there: is the WINS server running, and does it replicate on that port? \
             Samba's nmbd does not: `winstorm import` reads its wins.dat"
        }
        ErrorKind::TimedOut | ErrorKind::WouldBlock => "check address and firewall (TCP port 42)",
        _ => "check address and network",
    }
}

/// A connection that has been opened and answered.
#[derive(Debug)]
struct Puller {
    pulling: Pulling,
    socket: Socket,
    frames: FrameReader,
    /// The peer's handle, which we send.
    peer_handle: u32,
    unasked: u32,
    records: u64,
}

impl Puller {
    /// Connects and opens an association.
    fn open(pulling: Pulling) -> Result<Puller, AskError> {
        let (server, from) = (pulling.server, pulling.from);
        let bind = |error| {
            let advice = pulling.advise("; give --from an address of this machine");
            AskError::Local(format!("cannot connect from {from}: {error}{advice}"))
        };
        let socket = Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::TCP)).map_err(bind)?;
        socket.bind(&SockAddr::from(from)).map_err(bind)?;
        socket.connect_timeout(&SockAddr::from(server), duration(pulling.timeout)).map_err(
            |error| {
                let advice = advice_on_connecting(error.kind());
                AskError::Failed(format!("cannot connect to {server}: {error}; {advice}"))
            },
        )?;
        let frames = FrameReader::default();
        let mut puller = Puller { pulling, socket, frames, peer_handle: 0, unasked: 0, records: 0 };
        puller.send(&Message::start_request(HANDLE, VERSION_MINOR_W2K))?;
        match puller.receive()? {
            ReplicationBody::StartResponse(start) if start.major == VERSION_MAJOR => {
                puller.peer_handle = start.sender_handle;
                Ok(puller)
            }
            ReplicationBody::StartResponse(start) => {
                let (major, minor) = (start.major, start.minor);
                Err(puller.protocol(format!("it answers with version {major}.{minor}, not 2")))
            }
            _ => Err(puller.protocol("it does not answer the start of an association")),
        }
    }

    /// The owner-version map, in the order in which the server sends it.
    fn map(&mut self) -> Result<Vec<OwnerRecord>, AskError> {
        self.send(&Message::map_request(self.peer_handle))?;
        let ReplicationBody::MapResponse { owners, .. } = self.receive()? else {
            return Err(self.protocol("it answers a map request with something else"));
        };
        if owners.len() > OWNERS_MAX {
            let (limit, advice) = (OWNERS_MAX as u64, "; that is no database to be trusted");
            return Err(self.too_many(limit, "owners", advice));
        }
        Ok(owners)
    }

    /// All records of one owner of the map, handed to `sink` as they arrive.
    fn records(
        &mut self,
        owner: &OwnerRecord,
        sink: &mut dyn FnMut(Ipv4Addr, Vec<ReplicaRecord>) -> Result<(), String>,
    ) -> Result<(), AskError> {
        let (mut from, upto) = (1, owner.version_max);
        for _ in 0..ROUNDS_MAX {
            if upto == 0 || from > upto {
                return Ok(());
            }
            let wanted = OwnerRecord::new(owner.owner, from, upto);
            self.send(&Message::records_request(self.peer_handle, wanted))?;
            let ReplicationBody::RecordsResponse(records) = self.receive()? else {
                return Err(self.protocol("it answers a records request with something else"));
            };
            let strays = records.iter().filter(|r| !(from..=upto).contains(&r.version)).count();
            if strays > 0 {
                let owner = owner.owner;
                let what = format!("{strays} records of {owner} outside versions {from} to {upto}");
                return Err(self.protocol(what));
            }
            // A server may send a part (the lowest versions) of what was asked for.
            let Some(highest) = records.iter().map(|record| record.version).max() else {
                return Ok(());
            };
            self.records += records.len() as u64;
            if self.records > self.pulling.records_max {
                let advice = self.pulling.advise("; --limit takes more");
                return Err(self.too_many(self.pulling.records_max, "records", advice));
            }
            sink(owner.owner, records).map_err(AskError::Failed)?;
            let Some(next) = highest.checked_add(1) else { return Ok(()) };
            from = next;
        }
        let what = format!("the records of {} come in more than {ROUNDS_MAX} parts", owner.owner);
        Err(self.protocol(what))
    }

    /// Ends the association in order. A peer that is gone already is no error.
    fn close(mut self) {
        let _ = self.send(&Message::stop(self.peer_handle, StopReason::Normal));
    }

    fn send(&mut self, message: &Message) -> Result<(), AskError> {
        let mut bytes = Vec::new();
        message.encode(&mut bytes);
        let timeout = Some(duration(self.pulling.timeout));
        self.socket.set_write_timeout(timeout).map_err(|error| self.broken(error))?;
        self.socket.write_all(&bytes).or_else(|error| match error.kind() {
            // It has closed already; what it said before stands in the receive buffer.
            ErrorKind::BrokenPipe | ErrorKind::ConnectionReset => Ok(()),
            _ => Err(self.broken(error)),
        })
    }

    /// The next message that is meant for us.
    fn receive(&mut self) -> Result<ReplicationBody, AskError> {
        let end = Instant::now() + duration(self.pulling.timeout);
        loop {
            let server = self.pulling.server;
            let frame = self.frames.next_frame().map_err(|error| {
                AskError::Failed(format!("{server} does not speak WINS replication: {error}"))
            })?;
            let Some(frame) = frame else {
                self.read_more(end)?;
                continue;
            };
            let message = Message::decode(frame)
                .map_err(|error| self.did(format!("sent a malformed message: {error}")))?;
            match message.body {
                ReplicationBody::Stop(reason) => {
                    let why = reason_in_words(reason);
                    return Err(
                        self.did(format!("ended the association ({why}): {}", self.turned_away()))
                    );
                }
                ReplicationBody::Notification(_)
                | ReplicationBody::UnknownOpcode { .. }
                | ReplicationBody::UnknownType { .. } => {}
                body if message.handle == HANDLE => return Ok(body),
                _ => {}
            }
            self.unasked += 1;
            if self.unasked > UNASKED_MAX {
                return Err(
                    self.protocol(format!("more than {UNASKED_MAX} messages nobody asked for"))
                );
            }
        }
    }

    fn read_more(&mut self, end: Instant) -> Result<(), AskError> {
        let (timeout, pending) = (self.pulling.timeout, self.frames.pending_len());
        let mut piece = [0; PIECE_LEN];
        let read = left_until(end).ok_or(ErrorKind::TimedOut.into()).and_then(|left| {
            self.socket.set_read_timeout(Some(left))?;
            self.socket.read(&mut piece)
        });
        let what = match read.map_err(|error| (error.kind(), error)) {
            Ok(len @ 1..) => {
                self.frames.feed(&piece[..len]);
                return Ok(());
            }
            Err((ErrorKind::Interrupted, _)) => return Ok(()),
            Ok(0) | Err((ErrorKind::ConnectionReset, _)) if pending == 0 => {
                format!("closed the connection without an answer: {}", self.turned_away())
            }
            Ok(0) => format!(
                "closed the connection in the middle of a message, after {pending} bytes of it"
            ),
            Err((ErrorKind::WouldBlock | ErrorKind::TimedOut, _)) => format!(
                "sent no whole message within {timeout} ({pending} bytes of one){}",
                self.pulling.advise("; see --timeout")
            ),
            Err((_, error)) => return Err(self.broken(error)),
        };
        Err(self.did(what))
    }

    /// What to do when a server closes, or sends a stop, instead of answering.
    fn turned_away(&self) -> String {
        let local = self.socket.local_addr().ok().and_then(|it| it.as_socket_ipv4());
        let or = self.pulling.advise(", or use --from");
        let (own, server) = (*local.unwrap_or(self.pulling.from).ip(), self.pulling.server.ip());
        format!(
            "most servers answer configured partners only, so enter this machine's address \
             among the partners of the server{or}
  Windows: netsh wins server {server} add partner server={own} type=2
    (in the WINS console: Replication Partners, New Replication Partner)
  Samba: give these lines to `ldbadd -H /var/lib/samba/private/wins_config.ldb`, then restart samba
dn: CN={own},CN=PARTNERS
objectClass: wreplPartner
address: {own}
type: 0x2
  winstorm serve wins: add --partner {own}"
        )
    }

    /// The server did this instead of answering.
    fn did(&self, what: String) -> AskError {
        AskError::Failed(format!("{} {what}", self.pulling.server))
    }

    fn broken(&self, error: io::Error) -> AskError {
        AskError::Failed(format!("the connection to {} broke: {error}", self.pulling.server))
    }

    /// A well formed message at the wrong place, or with values that cannot be.
    fn protocol(&self, what: impl Display) -> AskError {
        self.did(format!("does not keep to the protocol: {what}"))
    }

    fn too_many(&self, limit: u64, what: &'static str, advice: &'static str) -> AskError {
        self.did(format!("has more than {limit} {what}{advice}"))
    }
}

/// Pulls the map and the records of every owner, or of the one wanted, and ends the association.
///
/// # Errors
/// See [`AskError`]. What `sink` took before an error is not taken back.
pub fn pull(
    pulling: Pulling,
    sink: &mut dyn FnMut(Ipv4Addr, Vec<ReplicaRecord>) -> Result<(), String>,
) -> Result<Vec<OwnerRecord>, AskError> {
    let mut puller = Puller::open(pulling)?;
    let map = puller.map()?;
    let wanted = |owner: &&OwnerRecord| pulling.owner.is_none_or(|only| only == owner.owner);
    if let Some(owner) = pulling.owner
        && !map.iter().any(|known| known.owner == owner)
    {
        puller.close();
        let what = format!("nothing of owner {owner}; without --owner its map is shown");
        return Err(AskError::NotThere(format!("{} has {what}", pulling.server)));
    }
    for owner in map.iter().filter(wanted) {
        puller.records(owner, sink)?;
    }
    puller.close();
    Ok(map)
}
