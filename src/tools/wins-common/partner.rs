//! Reads a WINS server's database as a replication partner would (MS-WINSRA 3.1.5, 3.2.5), to
//! inspect or store it. The client only requests records and never sends any.
//!
//! The peer is not trusted. A message may declare at most `PACKET_LEN_MAX` bytes, may not fall
//! silent for the timeout, and must keep a minimum rate. Versions must increase and stay within the
//! requested range, and the numbers of owners and records are limited.

#![allow(clippy::disallowed_types)] // A person waits in real time.

use super::client::{ClientError, duration, local_address, parse_from, parse_interval};
use super::pace::Pace;
use clap::Args;
use socket2::{Domain, Protocol, Socket, Type};
use std::fmt::Display;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Instant;
use winstorm_base::{SimDuration, SimTime};
use winstorm_console::noteln;
use winstorm_netbios::wins::replication::{PullError, RATE_MIN, SPLITS_MAX};
use winstorm_netbios::wire::replication::{
    self, FrameError, FrameReader, Message, OwnerRecord, ReplicaRecord, ReplicationBody, Start,
    StopReason, VERSION_MAJOR, VERSION_MINOR_W2K, split_versions,
};

/// The maximum number of owners accepted in an owner-version map.
///
/// The limit is generous. Until late NT 4.0, a Windows database held at most 255 owners (Q219315),
/// and no recommended topology comes near the limit.
pub(crate) const OWNERS_MAX: usize = 4096;
/// Default limit on the number of records, which is more than any WINS server is known to hold.
pub const RECORDS_MAX: u64 = 4_000_000;
/// Maximum number of unsolicited messages, such as notifications, before the pull is aborted.
const UNSOLICITED_MAX: u32 = 64;
/// Maximum number of requests for one owner's records. Bounds the pull if a peer sends one record
/// at a time.
const ROUNDS_MAX: u32 = 10_000;
/// Maximum number of bytes per read from the connection.
const READ_CHUNK_LEN: usize = 64 * 1024;
/// The handle that identifies this client's end of a replication association. The peer must include
/// it in its messages.
///
/// Any nonzero value works, because a handle is specific to its connection.
const HANDLE: u32 = 0x0077_696E;

/// The addresses and limits of a pull.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PullOptions {
    /// The server's address, normally with port 42.
    pub server: SocketAddrV4,
    /// The local address and port. With an unspecified address or port 0, the operating system
    /// chooses.
    pub from: SocketAddrV4,
    /// The timeout for connecting, and for the next bytes of a response. Must not be zero.
    pub timeout: SimDuration,
    /// Restricts the pull to one owner's records. `None` pulls all owners.
    pub owner: Option<Ipv4Addr>,
    /// The maximum number of records across all owners.
    pub records_max: u64,
    /// Whether the user can set these options on the command line, with flags such as `--from` and
    /// `--timeout`. If so, error messages suggest those flags, and notes are printed.
    pub has_options: bool,
}

/// The options for reading a server by replication.
#[derive(Args, Debug)]
pub struct PartnerArguments {
    /// The server's TCP port for replication.
    #[arg(long, value_name = "PORT", default_value_t = replication::PORT)]
    port: u16,
    /// The local address to connect from. Use the address that the server lists as its partner.
    #[arg(long, value_name = "ADDR", value_parser = parse_from)]
    from: Option<SocketAddrV4>,
    /// How long to wait for the connection, and for the next bytes of a response.
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_interval)]
    timeout: SimDuration,
    /// The maximum number of records to read.
    #[arg(long, value_name = "N", default_value_t = RECORDS_MAX)]
    limit: u64,
}

impl PartnerArguments {
    pub fn pull_options(&self, server: Ipv4Addr, owner: Option<Ipv4Addr>) -> PullOptions {
        let server = SocketAddrV4::new(server, self.port);
        let from = local_address(self.from);
        let PartnerArguments { timeout, limit: records_max, .. } = *self;
        PullOptions { server, from, timeout, owner, records_max, has_options: true }
    }
}

impl PullOptions {
    /// Returns `option`, a hint about a command-line flag, if the user can give that flag.
    fn advise(&self, option: &'static str) -> &'static str {
        if self.has_options { option } else { "" }
    }
}

fn describe_stop_reason(reason: StopReason) -> String {
    match reason {
        StopReason::Normal => "reason 0: done".to_string(),
        StopReason::Error => "reason 4: error".to_string(),
        StopReason::Unknown(code) => format!("reason {code}"),
    }
}

fn advice_on_connecting(kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::ConnectionRefused => {
            "check that the WINS server is running and replicates on that port. Samba's nmbd does \
             not replicate; read its wins.dat with `winstorm import` instead"
        }
        ErrorKind::TimedOut | ErrorKind::WouldBlock => {
            "check the address and the firewall (TCP port 42)"
        }
        _ => "check the address and the network connection",
    }
}

/// An established replication association.
#[derive(Debug)]
struct Puller {
    options: PullOptions,
    socket: Socket,
    frames: FrameReader,
    /// The peer's association handle, included in outgoing messages.
    peer_handle: u32,
    /// Whether the server has sent its owner-version map, and so does admit this client.
    is_admitted: bool,
    unsolicited: u32,
    records: u64,
    /// The number of requests that have been split because their response was too long.
    splits: u32,
}

/// The reason why no response arrived.
enum NoResponse {
    /// The server refused the request, or announced a response that is too long.
    Refused(ClientError),
    Failed(ClientError),
}

impl From<NoResponse> for ClientError {
    fn from((NoResponse::Refused(error) | NoResponse::Failed(error)): NoResponse) -> ClientError {
        error
    }
}

impl Puller {
    /// Connects and opens an association.
    fn open(options: PullOptions) -> Result<Puller, ClientError> {
        let server = options.server;
        let from = options.from;
        let bind = |error| {
            let advice = options.advise("; set --from to an address of this computer");
            ClientError::Local(format!("cannot connect from {from}: {error}{advice}"))
        };
        let socket = Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::TCP)).map_err(bind)?;
        socket.bind(&from.into()).map_err(bind)?;
        socket.connect_timeout(&server.into(), duration(options.timeout)).map_err(|error| {
            let advice = advice_on_connecting(error.kind());
            ClientError::Failed(format!("cannot connect to {server}: {error}; {advice}"))
        })?;
        let frames = FrameReader::default();
        let mut puller = Puller {
            options,
            socket,
            frames,
            peer_handle: 0,
            is_admitted: false,
            unsolicited: 0,
            records: 0,
            splits: 0,
        };
        puller.send(&Message::start_request(HANDLE, VERSION_MINOR_W2K))?;
        let ReplicationBody::StartResponse(Start { sender_handle, major, minor }) =
            puller.receive()?
        else {
            return Err(
                puller.protocol_error("unexpected response to the association start request")
            );
        };
        if major != VERSION_MAJOR {
            let what = format!("expected protocol version 2, but received {major}.{minor}");
            return Err(puller.protocol_error(what));
        }
        Ok(Puller { peer_handle: sender_handle, ..puller })
    }

    /// Requests the owner-version map and returns it in the server's order.
    fn pull_map(&mut self) -> Result<Vec<OwnerRecord>, ClientError> {
        self.send(&Message::map_request(self.peer_handle))?;
        let ReplicationBody::MapResponse { owners, .. } = self.receive()? else {
            return Err(self.protocol_error("unexpected response to the owner-version map request"));
        };
        self.is_admitted = true;
        if owners.len() > OWNERS_MAX {
            let limit = OWNERS_MAX as u64;
            let advice = "; the database is probably corrupt";
            return Err(self.limit_error(limit, "owners", advice));
        }
        Ok(owners)
    }

    /// Pulls all records of one owner, passing them to `sink` as they arrive.
    fn pull_records(
        &mut self,
        owner: &OwnerRecord,
        sink: &mut dyn FnMut(Ipv4Addr, Vec<ReplicaRecord>) -> Result<(), String>,
    ) -> Result<(), ClientError> {
        let mut from = 1;
        // The ends of the ranges that are still to be read, the nearest last.
        let mut ends = vec![owner.version_max];
        for _ in 0..ROUNDS_MAX {
            ends.retain(|&end| end >= from);
            let Some(&upto) = ends.last() else { return Ok(()) };
            let wanted = OwnerRecord::new(owner.owner, from, upto);
            self.send(&Message::records_request(self.peer_handle, wanted))?;
            let records = match self.receive() {
                Ok(ReplicationBody::RecordsResponse(records)) => records,
                Ok(_) => {
                    return Err(
                        self.protocol_error("unexpected response to a name records request")
                    );
                }
                Err(NoResponse::Refused(error)) if self.splits < SPLITS_MAX => {
                    let Some(middle) = split_versions(from, upto) else { return Err(error) };
                    if self.splits == 0 && self.options.has_options {
                        noteln!(
                            "note: asking for the records in parts, as they may not fit in one \
                             response: {error}"
                        );
                    }
                    ends.push(middle);
                    self.reopen()?;
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            let strays = records.iter().filter(|r| !(from..=upto).contains(&r.version)).count();
            if strays > 0 {
                let owner = owner.owner;
                let what = format!(
                    "received records of {owner} outside the requested versions {from} to {upto} \
                     ({strays} in total)"
                );
                return Err(self.protocol_error(what));
            }
            // A server may send only part of the requested range, starting with the lowest
            // versions.
            let highest = records.iter().map(|record| record.version).max().unwrap_or(upto);
            self.records += records.len() as u64;
            if self.records > self.options.records_max {
                let advice = self.options.advise("; use --limit to allow more");
                return Err(self.limit_error(self.options.records_max, "records", advice));
            }
            if !records.is_empty() {
                sink(owner.owner, records).map_err(ClientError::Failed)?;
            }
            let Some(next) = highest.checked_add(1) else { return Ok(()) };
            from = next;
        }
        let what = format!(
            "the records of {} are split across more than {ROUNDS_MAX} responses",
            owner.owner
        );
        Err(self.protocol_error(what))
    }

    /// Replaces the association with a new one, in order to ask for a smaller range.
    fn reopen(&mut self) -> Result<(), ClientError> {
        // The old connection may still hold the local port.
        let from = SocketAddrV4::new(*self.options.from.ip(), 0);
        let Puller { socket, frames, peer_handle, .. } =
            Puller::open(PullOptions { from, ..self.options })?;
        (self.socket, self.frames, self.peer_handle) = (socket, frames, peer_handle);
        self.splits += 1;
        Ok(())
    }

    /// Ends the association gracefully. It is not an error if the peer has already disconnected.
    fn close(mut self) {
        let _ = self.send(&Message::stop(self.peer_handle, StopReason::Normal));
    }

    fn send(&mut self, message: &Message) -> Result<(), ClientError> {
        let mut bytes = Vec::new();
        message.encode(&mut bytes);
        let timeout = Some(duration(self.options.timeout));
        self.socket.set_write_timeout(timeout).map_err(|error| self.connection_error(error))?;
        self.socket.write_all(&bytes).or_else(|error| match error.kind() {
            // The peer has already closed the connection; its last messages are still in the
            // receive buffer.
            ErrorKind::BrokenPipe | ErrorKind::ConnectionReset => Ok(()),
            _ => Err(self.connection_error(error)),
        })
    }

    /// Receives the next message for this association, skipping unsolicited ones.
    fn receive(&mut self) -> Result<ReplicationBody, NoResponse> {
        let began = Instant::now();
        let mut pace = Pace::new(SimTime::ZERO);
        loop {
            let server = self.options.server;
            let frame = self.frames.next_frame().map_err(|error| match error {
                FrameError::TooLong { claimed, .. } if self.is_admitted => {
                    let error = PullError::TooLong { bytes: claimed };
                    NoResponse::Refused(ClientError::Failed(format!("{server}: {error}")))
                }
                _ => NoResponse::Failed(ClientError::Failed(format!(
                    "{server} does not use the WINS replication protocol: {error}"
                ))),
            })?;
            let Some(frame) = frame else {
                let count = self.read_more().map_err(NoResponse::Failed)?;
                let now = SimTime(began.elapsed().as_nanos() as u64);
                pace.add(count, now);
                if pace.is_too_slow(now) {
                    let what = format!("sends less than {RATE_MIN} bytes a second");
                    return Err(NoResponse::Failed(self.server_error(what)));
                }
                continue;
            };
            let message = Message::decode(frame).map_err(|error| {
                NoResponse::Failed(self.server_error(format!("sent a malformed message: {error}")))
            })?;
            match message.body {
                ReplicationBody::Stop(reason) => {
                    let why = describe_stop_reason(reason);
                    let what = if self.is_admitted {
                        format!("refused the request for records ({why})")
                    } else {
                        format!("ended the association ({why}): {}", self.rejection_advice())
                    };
                    return Err(NoResponse::Refused(self.server_error(what)));
                }
                ReplicationBody::Notification(_)
                | ReplicationBody::UnknownOpcode { .. }
                | ReplicationBody::UnknownType { .. } => {}
                body if message.handle == HANDLE => return Ok(body),
                _ => {}
            }
            self.unsolicited += 1;
            if self.unsolicited > UNSOLICITED_MAX {
                let what = format!("more than {UNSOLICITED_MAX} unsolicited messages");
                return Err(NoResponse::Failed(self.protocol_error(what)));
            }
        }
    }

    /// Waits for the next bytes, and returns their number.
    fn read_more(&mut self) -> Result<usize, ClientError> {
        let timeout = self.options.timeout;
        let pending = self.frames.pending_len();
        let mut piece = [0; READ_CHUNK_LEN];
        let limited = self.socket.set_read_timeout(Some(duration(timeout)));
        let read = limited.and_then(|()| self.socket.read(&mut piece));
        let what = match read.map_err(|error| (error.kind(), error)) {
            Ok(len @ 1..) => {
                self.frames.feed(&piece[..len]);
                return Ok(len);
            }
            Err((ErrorKind::Interrupted, _)) => return Ok(0),
            Ok(0) | Err((ErrorKind::ConnectionReset, _)) if pending == 0 && self.is_admitted => {
                "closed the connection instead of sending records".to_string()
            }
            Ok(0) | Err((ErrorKind::ConnectionReset, _)) if pending == 0 => {
                format!("closed the connection without responding: {}", self.rejection_advice())
            }
            Ok(0) => format!("closed the connection {pending} bytes into a message"),
            Err((ErrorKind::WouldBlock | ErrorKind::TimedOut, _)) => format!(
                "was silent for {timeout} after {pending} bytes of a message{}",
                self.options.advise("; see --timeout")
            ),
            Err((_, error)) => return Err(self.connection_error(error)),
        };
        Err(self.server_error(what))
    }

    /// Returns advice for the case that a server closes the connection or sends a stop instead of
    /// responding.
    fn rejection_advice(&self) -> String {
        let local = self.socket.local_addr().ok().and_then(|address| address.as_socket_ipv4());
        let or = self.options.advise(", or use --from");
        let own = *local.unwrap_or(self.options.from).ip();
        let server = self.options.server.ip();
        if own == *server {
            return format!(
                "most servers respond only to configured partners, and cannot be their own partner. \
                 On the computer of a winstorm server, use `winstorm-wins admin list` instead{or}"
            );
        }
        format!(
            "most servers respond only to configured partners, so add this computer as a replication partner on the server{or}
  Windows: netsh wins server {server} add partner server={own} type=2
    (in the WINS console: Replication Partners, New Replication Partner)
  Samba: pass these lines to `ldbadd -H /var/lib/samba/private/wins_config.ldb`, then restart samba
dn: CN={own},CN=PARTNERS
objectClass: wreplPartner
address: {own}
type: 0x2
  winstorm-wins serve: add --partner {own}"
        )
    }

    /// Returns an error that describes what the server did instead of responding.
    fn server_error(&self, what: String) -> ClientError {
        ClientError::Failed(format!("{} {what}", self.options.server))
    }

    fn connection_error(&self, error: io::Error) -> ClientError {
        ClientError::Failed(format!("the connection to {} failed: {error}", self.options.server))
    }

    /// Returns the error for a well-formed message that is out of sequence or has impossible
    /// values.
    fn protocol_error(&self, what: impl Display) -> ClientError {
        self.server_error(format!("violated the protocol: {what}"))
    }

    fn limit_error(&self, limit: u64, what: &'static str, advice: &'static str) -> ClientError {
        self.server_error(format!("has more than {limit} {what}{advice}"))
    }
}

/// Pulls a WINS server's owner-version map and records by replication, and returns the map.
///
/// The records of every owner, or only those of `options.owner`, are passed to `sink` as they
/// arrive. The association is then ended.
///
/// # Errors
///
/// Returns a [`ClientError`] if the connection fails, the server violates the protocol or a limit,
/// the selected owner is not in the map, or `sink` fails. Records passed to `sink` before the error
/// are not rolled back.
pub fn pull(
    options: PullOptions,
    sink: &mut dyn FnMut(Ipv4Addr, Vec<ReplicaRecord>) -> Result<(), String>,
) -> Result<Vec<OwnerRecord>, ClientError> {
    let mut puller = Puller::open(options)?;
    let map = puller.pull_map()?;
    let wanted = |owner: &&OwnerRecord| options.owner.is_none_or(|only| only == owner.owner);
    if let Some(owner) = options.owner
        && !map.iter().any(|known| known.owner == owner)
    {
        puller.close();
        let what = format!("no records of owner {owner}; omit --owner to list the owners");
        return Err(ClientError::NotFound(format!("{} has {what}", options.server)));
    }
    for owner in map.iter().filter(wanted) {
        puller.pull_records(owner, sink)?;
    }
    puller.close();
    Ok(map)
}
