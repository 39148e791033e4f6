//! Encoding and validated decoding of DHCP messages (RFC 2131 section 2).
//!
//! The underlying codec, `dhcproto`, stops silently at the first malformed option. This layer
//! parses every option itself, so that a message is either understood completely or rejected with
//! an error. Options may continue in the `file` and `sname` fields (option 52) and may be split
//! into several pieces (RFC 3396).

use super::options::{OptionError, Options};
use dhcproto::v4::{Flags, MessageType, Opcode, OptionCode, borrowed};
use std::fmt;
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_base::SimDuration;

/// The UDP port of servers and relay agents.
pub const SERVER_PORT: u16 = 67;
/// UDP port of clients.
pub const CLIENT_PORT: u16 = 68;

/// The minimum message length in bytes. Shorter messages are padded, because relay agents may drop
/// them (RFC 1542 2.1).
pub const MESSAGE_MIN: usize = 300;

// The offsets of fields in a DHCP message (RFC 2131 2, figure 1).
const SNAME: usize = 44;
const FILE: usize = 108;
const MAGIC: usize = 236;
const OPTIONS: usize = 240;

/// An error from decoding a DHCP message.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum MessageError {
    /// The message, whose length is given, ends before the options field.
    #[error("the message has {0} bytes, but the minimum is 240")]
    Short(usize),
    /// The `op` field is neither request nor reply.
    #[error("operation {0} is neither a request nor a reply")]
    Operation(u8),
    /// The hardware address is longer than 16 bytes.
    #[error("the hardware address has {0} bytes, but the maximum is 16")]
    HardwareLength(u8),
    /// The magic cookie is missing, as in BOOTP with other vendor extensions.
    #[error("no DHCP options: the magic cookie is missing")]
    Magic,
    /// The message type option is missing, as in plain BOOTP (RFC 951).
    #[error("the message type option is missing, as in BOOTP")]
    NoType,
    /// An option is malformed.
    #[error(transparent)]
    Option(#[from] OptionError),
}

/// The address of a network adapter.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct HardwareAddress {
    /// The hardware type; 1 is Ethernet.
    kind: u8,
    len: u8,
    bytes: [u8; 16],
}

impl HardwareAddress {
    /// Creates an Ethernet address.
    pub fn ethernet(address: [u8; 6]) -> HardwareAddress {
        let mut bytes = [0; 16];
        bytes[..6].copy_from_slice(&address);
        HardwareAddress { kind: 1, len: 6, bytes }
    }

    /// Returns the hardware type; 1 is Ethernet.
    pub fn kind(&self) -> u8 {
        self.kind
    }

    /// Returns the address bytes, without the hardware type.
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

winstorm_base::debug_as_display!(HardwareAddress);

/// A DHCP message. The `sname` and `file` fields, which are only needed for network boot, are
/// omitted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DhcpMessage {
    /// `true` for a message to a server, `false` for a reply.
    pub is_request: bool,
    /// The message type (option 53).
    pub kind: MessageType,
    /// The number of relay agents that the message has passed (`hops`).
    pub hops: u8,
    /// The transaction id, which matches a reply to its request.
    pub xid: u32,
    /// The seconds since the client began to acquire or renew its address.
    pub secs: u16,
    /// Whether the client needs broadcast replies until it has an address.
    pub broadcast: bool,
    /// The client's current address (`ciaddr`).
    pub client: Ipv4Addr,
    /// The address assigned to the client (`yiaddr`).
    pub yours: Ipv4Addr,
    /// The next server to use in a network boot (`siaddr`).
    pub next_server: Ipv4Addr,
    /// The first relay agent's address on the client's subnet (`giaddr`).
    pub relay: Ipv4Addr,
    /// The client's hardware address (`chaddr`).
    pub hardware: HardwareAddress,
    /// All options except the message type.
    pub options: Options,
}

impl DhcpMessage {
    /// Creates a request from a client that has no address.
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
            options: Options::for_message(),
        }
    }

    /// Creates a reply to this message, without options (RFC 2131 4.3.1, table 3).
    pub fn reply(&self, kind: MessageType) -> DhcpMessage {
        let DhcpMessage { xid, broadcast, relay, hardware, .. } = *self;
        let empty = DhcpMessage::request(kind, xid, hardware);
        DhcpMessage { is_request: false, broadcast, relay, ..empty }
    }

    /// Decodes a message.
    ///
    /// # Errors
    ///
    /// Returns an error if the header or any option is malformed, or if the message is BOOTP rather
    /// than DHCP.
    pub fn decode(bytes: &[u8]) -> Result<DhcpMessage, MessageError> {
        let Ok(header) = borrowed::Message::new(bytes) else {
            return Err(MessageError::Short(bytes.len()));
        };
        let is_request = match header.opcode() {
            Opcode::BootRequest => true,
            Opcode::BootReply => false,
            Opcode::Unknown(code) => return Err(MessageError::Operation(code)),
        };
        // RFC 2131 section 2: the `chaddr` field has 16 bytes.
        if header.hlen() > 16 {
            return Err(MessageError::HardwareLength(header.hlen()));
        }
        if bytes[MAGIC..OPTIONS] != dhcproto::v4::MAGIC {
            return Err(MessageError::Magic);
        }
        let mut options = Options::decode(&[&bytes[OPTIONS..]])?;
        // RFC 2131 4.1: read the options field first, then `file`, then `sname`.
        let (file, sname) = (&bytes[FILE..MAGIC], &bytes[SNAME..FILE]);
        match options.byte(OptionCode::OptionOverload) {
            None => {}
            Some(1) => options = Options::decode(&[&bytes[OPTIONS..], file])?,
            Some(2) => options = Options::decode(&[&bytes[OPTIONS..], sname])?,
            Some(3) => options = Options::decode(&[&bytes[OPTIONS..], file, sname])?,
            Some(_) => return Err(OptionError::Value(OptionCode::OptionOverload.into()).into()),
        }
        options.remove(OptionCode::OptionOverload);
        let kind = options.byte(OptionCode::MessageType).ok_or(MessageError::NoType)?;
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

    /// Appends the encoded message to `out`, with at most `options_max` bytes of options.
    ///
    /// Options are written in order. Returns the number of options that did not fit.
    pub fn encode(&self, options_max: usize, out: &mut Vec<u8>) -> usize {
        let start = out.len();
        let op = if self.is_request { Opcode::BootRequest } else { Opcode::BootReply };
        let flags =
            if self.broadcast { Flags::default().set_broadcast() } else { Flags::default() };
        let HardwareAddress { kind, len, bytes: chaddr } = self.hardware;
        out.extend_from_slice(&[op.into(), kind, len, self.hops]);
        out.extend_from_slice(&self.xid.to_be_bytes());
        out.extend_from_slice(&self.secs.to_be_bytes());
        out.extend_from_slice(&u16::from(flags).to_be_bytes());
        for address in [self.client, self.yours, self.next_server, self.relay] {
            out.extend_from_slice(&address.octets());
        }
        out.extend_from_slice(&chaddr);
        out.resize(start + MAGIC, 0);
        out.extend_from_slice(&dhcproto::v4::MAGIC);
        out.extend_from_slice(&[OptionCode::MessageType.into(), 1, self.kind.into()]);
        let left_out = self.options.encode(options_max.saturating_sub(4), out);
        out.push(OptionCode::End.into());
        out.resize(out.len().max(start + MESSAGE_MIN), 0);
        left_out
    }

    /// Returns the server that sent a reply, or that a request is meant for (option 54).
    pub fn server(&self) -> Option<Ipv4Addr> {
        self.options.address(OptionCode::ServerIdentifier)
    }

    /// Returns the address that the client requests (option 50).
    pub fn requested(&self) -> Option<Ipv4Addr> {
        self.options.address(OptionCode::RequestedIpAddress)
    }
}

/// The offset of the `hops` field in a DHCP message. A relay agent increments this field.
pub(super) const HOPS: usize = 3;
/// The offset of the `giaddr` field.
pub(super) const RELAY: usize = 24;

/// Converts `duration` to whole seconds for use in a DHCP option. A duration that does not fit
/// becomes `u32::MAX`, which means infinite (RFC 2132 9.2).
pub(super) fn seconds(duration: SimDuration) -> u32 {
    u32::try_from(duration.secs()).unwrap_or(u32::MAX)
}
