//! DHCP messages (RFC 2131 2): bytes to a checked value and back.
//!
//! The codec is `dhcproto`; it stops silently at the first damaged option. This layer reads every option
//! before it, so that damage is an error value: a message is understood as a whole or not at all. Options may
//! go on in the fields `file` and `sname` (option 52) and in several pieces (RFC 3396).

use super::options::{DamagedOption, Options};
use dhcproto::v4::{Encoder, Flags, MessageType, Opcode, OptionCode, borrowed};
use std::fmt;
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_base::SimDuration;

/// UDP port of servers and relays.
pub const SERVER_PORT: u16 = 67;
/// UDP port of clients.
pub const CLIENT_PORT: u16 = 68;

/// Shorter messages are padded: relays may drop them otherwise (RFC 1542 2.1).
pub const MESSAGE_MIN: usize = 300;

/// Offsets of fields (RFC 2131 2, figure 1).
const SNAME: usize = 44;
const FILE: usize = 108;
const MAGIC: usize = 236;
const OPTIONS: usize = 240;

/// Why bytes are no DHCP message.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum DamagedMessage {
    /// It ends before its options.
    #[error("{0} bytes, a message has 240 at least")]
    Short(usize),
    /// The first byte says neither request nor reply.
    #[error("operation {0} is neither request nor reply")]
    Operation(u8),
    /// A hardware address has 16 bytes at most.
    #[error("hardware address of {0} bytes, 16 fit")]
    HardwareLength(u8),
    /// BOOTP of other vendors.
    #[error("no DHCP options: the magic cookie is missing")]
    Magic,
    /// BOOTP (RFC 951): there is no message type.
    #[error("no message type: BOOTP")]
    NoType,
    /// An option is damaged.
    #[error(transparent)]
    Option(#[from] DamagedOption),
}

/// The address of a network adapter.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct HardwareAddress {
    /// 1 is Ethernet.
    kind: u8,
    len: u8,
    bytes: [u8; 16],
}

impl HardwareAddress {
    /// An Ethernet address.
    pub fn ethernet(address: [u8; 6]) -> HardwareAddress {
        let mut bytes = [0; 16];
        bytes[..6].copy_from_slice(&address);
        HardwareAddress { kind: 1, len: 6, bytes }
    }

    /// The kind of hardware; 1 is Ethernet.
    pub fn kind(&self) -> u8 {
        self.kind
    }

    /// The address itself.
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes[..self.len.into()]
    }
}

impl fmt::Display for HardwareAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (n, byte) in self.as_bytes().iter().enumerate() {
            write!(f, "{}{byte:02x}", if n > 0 { ":" } else { "" })?;
        }
        Ok(())
    }
}

impl fmt::Debug for HardwareAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// A DHCP message. `sname` and `file` are for machines that boot from the network and are left out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DhcpMessage {
    /// Whether it goes to a server.
    pub is_request: bool,
    /// Its type, option 53.
    pub kind: MessageType,
    /// Relays it went through (`hops`).
    pub hops: u8,
    /// Ties an answer to its request.
    pub xid: u32,
    /// Seconds since the client began.
    pub secs: u16,
    /// The client cannot take unicast before it has an address.
    pub broadcast: bool,
    /// The address the client has (`ciaddr`).
    pub client: Ipv4Addr,
    /// The address the client gets (`yiaddr`).
    pub yours: Ipv4Addr,
    /// The next server of a boot (`siaddr`).
    pub next_server: Ipv4Addr,
    /// The first relay's address on the client's side (`giaddr`).
    pub relay: Ipv4Addr,
    /// The client's adapter (`chaddr`).
    pub hardware: HardwareAddress,
    /// All other options.
    pub options: Options,
}

impl DhcpMessage {
    /// A request of a client without address.
    pub fn request(kind: MessageType, xid: u32, hardware: HardwareAddress) -> DhcpMessage {
        DhcpMessage {
            is_request: true,
            kind,
            hops: 0,
            xid,
            secs: 0,
            broadcast: false,
            client: Ipv4Addr::UNSPECIFIED,
            yours: Ipv4Addr::UNSPECIFIED,
            next_server: Ipv4Addr::UNSPECIFIED,
            relay: Ipv4Addr::UNSPECIFIED,
            hardware,
            options: Options::default(),
        }
    }

    /// An answer to this message, still without options (RFC 2131 4.3.1, table 3).
    pub fn reply(&self, kind: MessageType) -> DhcpMessage {
        DhcpMessage {
            is_request: false,
            kind,
            hops: 0,
            secs: 0,
            client: Ipv4Addr::UNSPECIFIED,
            yours: Ipv4Addr::UNSPECIFIED,
            next_server: Ipv4Addr::UNSPECIFIED,
            options: Options::default(),
            ..*self
        }
    }

    /// Reads a message.
    pub fn decode(bytes: &[u8]) -> Result<DhcpMessage, DamagedMessage> {
        let Ok(header) = borrowed::Message::new(bytes) else {
            return Err(DamagedMessage::Short(bytes.len()));
        };
        let is_request = match header.opcode() {
            Opcode::BootRequest => true,
            Opcode::BootReply => false,
            Opcode::Unknown(code) => return Err(DamagedMessage::Operation(code)),
        };
        // The codec would panic for longer ones.
        if header.hlen() > 16 {
            return Err(DamagedMessage::HardwareLength(header.hlen()));
        }
        if bytes[MAGIC..OPTIONS] != dhcproto::v4::MAGIC {
            return Err(DamagedMessage::Magic);
        }
        let mut options = Options::decode(&[&bytes[OPTIONS..]])?;
        // RFC 2131 4.1: first what the options field holds, then `file`, then `sname`.
        let (file, sname) = (&bytes[FILE..MAGIC], &bytes[SNAME..FILE]);
        match options.byte(OptionCode::OptionOverload) {
            None => {}
            Some(1) => options = Options::decode(&[&bytes[OPTIONS..], file])?,
            Some(2) => options = Options::decode(&[&bytes[OPTIONS..], sname])?,
            Some(3) => options = Options::decode(&[&bytes[OPTIONS..], file, sname])?,
            Some(_) => return Err(DamagedOption::Value(OptionCode::OptionOverload.into()).into()),
        }
        options.remove(OptionCode::OptionOverload);
        let kind = options.byte(OptionCode::MessageType).ok_or(DamagedMessage::NoType)?;
        options.remove(OptionCode::MessageType);
        let mut hardware =
            HardwareAddress { kind: bytes[1], len: header.hlen(), ..HardwareAddress::default() };
        hardware.bytes[..header.hlen().into()].copy_from_slice(header.chaddr());
        Ok(DhcpMessage {
            is_request,
            kind: kind.into(),
            hops: header.hops(),
            xid: header.xid(),
            secs: header.secs(),
            broadcast: header.flags().broadcast(),
            client: header.ciaddr(),
            yours: header.yiaddr(),
            next_server: header.siaddr(),
            relay: header.giaddr(),
            hardware,
            options,
        })
    }

    /// Appends the message's bytes, at most `options_max` bytes of options. Options are written in their
    /// order; returned is how many no room was left for.
    pub fn encode(&self, options_max: usize, out: &mut Vec<u8>) -> usize {
        let mut bytes = Vec::with_capacity(MESSAGE_MIN);
        let left_out = self.write(options_max, &mut bytes);
        bytes.resize(bytes.len().max(MESSAGE_MIN), 0);
        out.extend_from_slice(&bytes);
        left_out
    }

    fn write(&self, options_max: usize, bytes: &mut Vec<u8>) -> usize {
        let mut to = Encoder::new(bytes);
        let op = if self.is_request { Opcode::BootRequest } else { Opcode::BootReply };
        let flags =
            if self.broadcast { Flags::default().set_broadcast() } else { Flags::default() };
        let HardwareAddress { kind, len, bytes: chaddr } = self.hardware;
        let header = [op.into(), kind, len, self.hops];
        let addresses = [self.client, self.yours, self.next_server, self.relay].map(u32::from);
        let mut write = || {
            to.write(header)?;
            to.write_u32(self.xid)?;
            to.write_u16(self.secs)?;
            to.write_u16(flags.into())?;
            addresses.iter().try_for_each(|&address| to.write_u32(address))?;
            to.write(chaddr)?;
            to.write([0; MAGIC - SNAME])?;
            to.write(dhcproto::v4::MAGIC)?;
            to.write([OptionCode::MessageType.into(), 1, self.kind.into()])
        };
        write().expect("a vector grows as it must");
        let left_out = self.options.encode(options_max.saturating_sub(4), &mut to);
        to.write_u8(OptionCode::End.into()).expect("a vector grows as it must");
        left_out
    }

    /// The server that an answer comes from, or that a request is meant for (option 54).
    pub fn server(&self) -> Option<Ipv4Addr> {
        self.options.address(OptionCode::ServerIdentifier)
    }

    /// The address a client asks for (option 50).
    pub fn requested(&self) -> Option<Ipv4Addr> {
        self.options.address(OptionCode::RequestedIpAddress)
    }
}

/// Offsets of what a relay changes.
pub(super) const HOPS: usize = 3;
pub(super) const RELAY: usize = 24;

/// A number of seconds as options hold it; all ones mean without end (RFC 2132 9.2).
pub(super) fn seconds(duration: SimDuration) -> u32 {
    u32::try_from(duration.secs()).unwrap_or(u32::MAX)
}
