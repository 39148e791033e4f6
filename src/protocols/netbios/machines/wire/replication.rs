//! WINS replication messages (MS-WINSRA 2.2), TCP port 42.
//!
//! Every message consists of a length (excluding the length field), a reserved word, the receiver's
//! association handle, a message type and a body. All integers are big-endian.
//!
//! Decoding never panics, and a decoded message encodes to the same bytes; unusual values in
//! reserved fields are preserved. The "raise your version" request of NT 3.5 (opcodes 6 and 7) is
//! not supported, because its layout is not public. Unknown messages are kept as raw bytes.

mod codec;
mod frame;
mod record;

pub use frame::{FrameError, FrameReader};
pub use record::{ReplicaAddresses, ReplicaMember, ReplicaRecord, ReplicaState, ReservedBytes};

use std::net::Ipv4Addr;
use thiserror::Error;

/// The TCP port for WINS replication.
pub const PORT: u16 = 42;
/// The value of the header's reserved word. Bits 11 to 14 distinguish WINS messages from name
/// service messages; Windows checks the association handle only when they are set.
pub const HEADER_RESERVED: u32 = 0x7800;
/// The maximum length in bytes of a replication message that is exchanged with a real peer. This is
/// enough for the fixed fields and about 349,000 records with one address each.
///
/// The protocol has no such limit. It keeps a peer from using much memory. A longer range of
/// versions is pulled in parts; see [`split_versions`].
pub const PACKET_LEN_MAX: u32 = 16 << 20;
/// The number of records that fit in [`PACKET_LEN_MAX`], whatever they contain.
const RECORDS_THAT_FIT: u64 = 30_000;

/// The only major version of the protocol.
pub const VERSION_MAJOR: u16 = 2;
/// The minor protocol version of NT 4.0. This version supports neither persistent associations nor
/// the notification opcodes 8 and 9.
pub const VERSION_MINOR_NT4: u16 = 1;
/// Minor version of Windows 2000 and later.
pub const VERSION_MINOR_W2K: u16 = 5;

/// Returns the last version of the lower half of `min..=max`, or `None` if the records of the whole
/// range surely fit in [`PACKET_LEN_MAX`].
///
/// A sender must not shorten a response, because Samba would continue after the announced version
/// and never ask for the rest. It refuses the request instead, and the puller may ask for each half.
pub fn split_versions(min: u64, max: u64) -> Option<u64> {
    let span = max.checked_sub(min)?;
    (span >= RECORDS_THAT_FIT).then(|| min + span / 2)
}

/// A message exchanged over a replication association.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Message {
    /// The header's reserved word: see [`HEADER_RESERVED`].
    pub reserved: u32,
    /// The receiver's association handle; 0 in a start request.
    pub handle: u32,
    pub body: ReplicationBody,
    /// The bytes after the body's last field: 21 in start messages, 24 in stop messages and 48 in
    /// an empty records response.
    pub padding: Vec<u8>,
}

/// The type-specific content of a replication message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReplicationBody {
    /// Message type 0: opens an association.
    StartRequest(Start),
    /// Message type 1: accepts an association.
    StartResponse(Start),
    /// Message type 2: ends an association.
    Stop(StopReason),
    /// Type 3, opcode 0: requests the owner-version map.
    MapRequest,
    /// Type 3, opcode 1: the owner-version map.
    MapResponse {
        /// The version range of each owner.
        owners: Vec<OwnerRecord>,
        /// A reserved field at the end of the message, normally zero.
        reserved: u32,
    },
    /// Type 3, opcode 2: requests an owner's records within a version range.
    RecordsRequest(OwnerRecord),
    /// Type 3, opcode 3: the requested name records.
    RecordsResponse(Vec<ReplicaRecord>),
    /// Type 3, opcodes 4, 5, 8 and 9: notifies a partner that updates are available.
    Notification(Notification),
    /// Type 3 with an unrecognised opcode.
    UnknownOpcode {
        /// The opcode, including the three reserved high bytes.
        opcode: u32,
        /// The bytes after the opcode.
        bytes: Vec<u8>,
    },
    /// An unrecognised message type.
    UnknownType {
        message_type: u32,
        /// The bytes after the message type.
        bytes: Vec<u8>,
    },
}

/// The body of an association start request or response.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Start {
    /// The sender's association handle, which the receiver must use in all later messages.
    pub sender_handle: u32,
    /// The major protocol version, normally 2.
    pub major: u16,
    /// The minor protocol version, normally 1 or 5.
    pub minor: u16,
}

/// The reason for ending an association.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StopReason {
    /// Code 0: the work is complete.
    Normal,
    /// Code 4: an error occurred.
    Error,
    /// Any other reason code.
    Unknown(u32),
}

/// An owner and a range of its version ids; 24 bytes on the wire.
///
/// In an owner-version map, `version_max` is the highest known version. In a records request, the
/// range specifies the records wanted.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct OwnerRecord {
    /// The address of the WINS server that owns the records.
    pub owner: Ipv4Addr,
    pub version_max: u64,
    pub version_min: u64,
    /// A reserved field of the wire format, normally 1.
    pub reserved: u32,
}

/// A push partner's notification that it has updates to pull.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Notification {
    /// Whether the receiver should notify its own partners in turn (opcodes 5 and 9).
    pub propagate: bool,
    /// Whether the receiver should pull the updates over a persistent association that it opens
    /// itself. Opcodes 8 and 9 request this.
    pub persistent: bool,
    /// The sender's owner-version map.
    pub owners: Vec<OwnerRecord>,
    /// The server where the chain of notifications began.
    pub initiator: Ipv4Addr,
}

/// An error from decoding a replication message. Offsets are relative to the start of the message.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum ReplicationError {
    /// The message ends inside a field.
    #[error("the message is truncated at byte {0}, inside a field")]
    Truncated(usize),
    /// The length field does not match the actual length.
    #[error("the length field specifies {claimed} bytes, but {actual} are present")]
    Length {
        /// The value of the length field.
        claimed: u32,
        /// The number of bytes after the length field.
        actual: usize,
    },
    /// A name is shorter than 17 bytes, lacks its terminating zero, or has an invalid scope.
    #[error("invalid name at byte {0}")]
    BadName(usize),
}

impl Message {
    /// Creates a start request. `sender_handle` is the handle that the peer must use.
    pub fn start_request(sender_handle: u32, minor: u16) -> Message {
        let start = Start { sender_handle, major: VERSION_MAJOR, minor };
        Message::padded(0, ReplicationBody::StartRequest(start), codec::START_PADDING)
    }

    /// Creates the response to a start request that carried `handle`.
    pub fn start_response(handle: u32, sender_handle: u32, minor: u16) -> Message {
        let start = Start { sender_handle, major: VERSION_MAJOR, minor };
        Message::padded(handle, ReplicationBody::StartResponse(start), codec::START_PADDING)
    }

    /// Creates a message that ends the association.
    pub fn stop(handle: u32, reason: StopReason) -> Message {
        Message::padded(handle, ReplicationBody::Stop(reason), codec::STOP_PADDING)
    }

    /// Creates a request for the owner-version map.
    pub fn map_request(handle: u32) -> Message {
        Message::padded(handle, ReplicationBody::MapRequest, 0)
    }

    /// Creates a response that carries the owner-version map.
    pub fn map_response(handle: u32, owners: Vec<OwnerRecord>) -> Message {
        Message::padded(handle, ReplicationBody::MapResponse { owners, reserved: 0 }, 0)
    }

    /// Creates a request for one owner's records with versions from `wanted.version_min` to
    /// `wanted.version_max`.
    pub fn records_request(handle: u32, wanted: OwnerRecord) -> Message {
        Message::padded(handle, ReplicationBody::RecordsRequest(wanted), 0)
    }

    /// Creates the response to a records request.
    ///
    /// An empty response is padded to the length of one record, as Windows was observed to do.
    pub fn records_response(handle: u32, records: Vec<ReplicaRecord>) -> Message {
        let padding = if records.is_empty() { ReplicaRecord::LEN_MIN } else { 0 };
        Message::padded(handle, ReplicationBody::RecordsResponse(records), padding)
    }

    /// Creates an update notification.
    pub fn notification(handle: u32, notification: Notification) -> Message {
        Message::padded(handle, ReplicationBody::Notification(notification), 0)
    }

    /// Returns `true` if bits 11 to 14 of the reserved word are set, as in every WINS message.
    pub fn is_wins(&self) -> bool {
        self.reserved & HEADER_RESERVED == HEADER_RESERVED
    }

    fn padded(handle: u32, body: ReplicationBody, padding: usize) -> Message {
        Message { reserved: HEADER_RESERVED, handle, body, padding: vec![0; padding] }
    }
}

winstorm_base::enum_codes!(StopReason: u32 { 0 => Normal, 4 => Error });

impl OwnerRecord {
    /// The encoded length in bytes.
    pub const LEN: usize = 24;

    /// Creates a record for `owner` with the given version range.
    pub const fn new(owner: Ipv4Addr, version_min: u64, version_max: u64) -> OwnerRecord {
        OwnerRecord { owner, version_max, version_min, reserved: 1 }
    }
}
