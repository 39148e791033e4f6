//! Encoding and decoding of replication messages.

use super::{
    Message, Notification, OwnerRecord, ReplicaRecord, ReplicationBody, ReplicationError, Start,
    StopReason,
};
use winstorm_base::{ByteReader, binary_format_error};

/// Bytes of padding after the version fields of a start message.
pub(super) const START_PADDING: usize = 21;
/// Bytes of padding after the reason code of a stop message.
pub(super) const STOP_PADDING: usize = 24;
/// The size in bytes of the length field, which is not included in the length.
pub(super) const LENGTH_LEN: usize = 4;
/// The size in bytes of the header, excluding the length field.
pub(super) const HEADER_LEN: usize = 12;

const START_REQUEST: u32 = 0;
const START_RESPONSE: u32 = 1;
const STOP: u32 = 2;
const REPLICATION: u32 = 3;

const MAP_REQUEST: u32 = 0;
const MAP_RESPONSE: u32 = 1;
const RECORDS_REQUEST: u32 = 2;
const RECORDS_RESPONSE: u32 = 3;
const NOTIFICATION: u32 = 4;
const NOTIFICATION_PROPAGATE: u32 = 5;
const NOTIFICATION_PERSISTENT: u32 = 8;
const NOTIFICATION_PERSISTENT_PROPAGATE: u32 = 9;

impl Message {
    /// Decodes a complete message, including its length field, as returned by
    /// [`super::FrameReader`].
    ///
    /// # Errors
    ///
    /// Returns a [`ReplicationError`] if the message is truncated, its length field is wrong or a
    /// name is invalid.
    pub fn decode(bytes: &[u8]) -> Result<Message, ReplicationError> {
        let mut reader = Reader::new(bytes);
        let claimed = reader.u32()?;
        let actual = bytes.len() - LENGTH_LEN;
        if claimed as usize != actual {
            return Err(ReplicationError::Length { claimed, actual });
        }
        let reserved = reader.u32()?;
        let handle = reader.u32()?;
        let message_type = reader.u32()?;
        let body = match message_type {
            START_REQUEST => ReplicationBody::StartRequest(read_start(&mut reader)?),
            START_RESPONSE => ReplicationBody::StartResponse(read_start(&mut reader)?),
            STOP => ReplicationBody::Stop(StopReason::from_code(reader.u32()?)),
            REPLICATION => read_replication(&mut reader)?,
            _ => ReplicationBody::UnknownType { message_type, bytes: reader.rest().to_vec() },
        };
        Ok(Message { reserved, handle, body, padding: reader.rest().to_vec() })
    }

    /// Appends the encoded message, including its length field, to `out`.
    ///
    /// # Panics
    ///
    /// Panics if the message reaches 4 GiB, which no in-memory set of records does.
    pub fn encode(&self, out: &mut Vec<u8>) {
        let start = out.len();
        push_u32(0, out);
        push_u32(self.reserved, out);
        push_u32(self.handle, out);
        push_u32(self.body.message_type(), out);
        self.body.encode(out);
        out.extend_from_slice(&self.padding);
        set_length(&mut out[start..]);
    }

    /// Appends the encoding of [`Message::records_response`] to `out` without collecting `records`
    /// first. Returns the number of records.
    ///
    /// Returns `None`, and appends nothing, if the message would be longer than `len_max` bytes.
    pub(crate) fn encode_records(
        handle: u32,
        mut records: impl Iterator<Item = ReplicaRecord>,
        len_max: u32,
        out: &mut Vec<u8>,
    ) -> Option<u32> {
        let start = out.len();
        let empty = Message::records_response(handle, Vec::new());
        empty.encode(out);
        let first_record = out.len() - empty.padding.len();
        let mut count = 0u32;
        let fits = records.all(|record| {
            if count == 0 {
                out.truncate(first_record);
            }
            record.encode(out);
            count += 1;
            out.len() - start - LENGTH_LEN <= len_max as usize
        });
        if !fits {
            out.truncate(start);
            return None;
        }
        out[first_record - 4..first_record].copy_from_slice(&count.to_be_bytes());
        set_length(&mut out[start..]);
        Some(count)
    }
}

/// Fills in the length field of an encoded message.
fn set_length(message: &mut [u8]) {
    let len = u32::try_from(message.len() - LENGTH_LEN);
    let len = len.expect("a message is far shorter than 4 GiB");
    message[..LENGTH_LEN].copy_from_slice(&len.to_be_bytes());
}

impl ReplicationBody {
    /// Returns the message type code for the header.
    fn message_type(&self) -> u32 {
        match self {
            ReplicationBody::StartRequest(_) => START_REQUEST,
            ReplicationBody::StartResponse(_) => START_RESPONSE,
            ReplicationBody::Stop(_) => STOP,
            ReplicationBody::UnknownType { message_type, .. } => *message_type,
            _ => REPLICATION,
        }
    }

    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            ReplicationBody::StartRequest(start) | ReplicationBody::StartResponse(start) => {
                push_u32(start.sender_handle, out);
                out.extend_from_slice(&start.major.to_be_bytes());
                out.extend_from_slice(&start.minor.to_be_bytes());
            }
            ReplicationBody::Stop(reason) => push_u32(reason.code(), out),
            ReplicationBody::MapRequest => push_u32(MAP_REQUEST, out),
            ReplicationBody::MapResponse { owners, reserved } => {
                push_u32(MAP_RESPONSE, out);
                push_owners(owners, out);
                push_u32(*reserved, out);
            }
            ReplicationBody::RecordsRequest(wanted) => {
                push_u32(RECORDS_REQUEST, out);
                push_owner(wanted, out);
            }
            ReplicationBody::RecordsResponse(records) => {
                push_u32(RECORDS_RESPONSE, out);
                push_u32(records.len() as u32, out);
                for record in records {
                    record.encode(out);
                }
            }
            ReplicationBody::Notification(notification) => {
                push_u32(notification.opcode(), out);
                push_owners(&notification.owners, out);
                out.extend_from_slice(&notification.initiator.octets());
            }
            ReplicationBody::UnknownOpcode { opcode, bytes } => {
                push_u32(*opcode, out);
                out.extend_from_slice(bytes);
            }
            ReplicationBody::UnknownType { bytes, .. } => out.extend_from_slice(bytes),
        }
    }
}

impl Notification {
    /// Returns the notification's opcode, which is 4, 5, 8 or 9 depending on the `persistent` and
    /// `propagate` flags.
    pub fn opcode(&self) -> u32 {
        match (self.persistent, self.propagate) {
            (false, false) => NOTIFICATION,
            (false, true) => NOTIFICATION_PROPAGATE,
            (true, false) => NOTIFICATION_PERSISTENT,
            (true, true) => NOTIFICATION_PERSISTENT_PROPAGATE,
        }
    }
}

fn push_u32(value: u32, out: &mut Vec<u8>) {
    out.extend_from_slice(&value.to_be_bytes());
}

fn push_owners(owners: &[OwnerRecord], out: &mut Vec<u8>) {
    push_u32(owners.len() as u32, out);
    for owner in owners {
        push_owner(owner, out);
    }
}

fn push_owner(owner: &OwnerRecord, out: &mut Vec<u8>) {
    out.extend_from_slice(&owner.owner.octets());
    out.extend_from_slice(&owner.version_max.to_be_bytes());
    out.extend_from_slice(&owner.version_min.to_be_bytes());
    push_u32(owner.reserved, out);
}

pub(super) type Reader<'a> = ByteReader<'a, ReplicationError>;

binary_format_error!(ReplicationError, big_endian = true);

fn read_start(reader: &mut Reader<'_>) -> Result<Start, ReplicationError> {
    Ok(Start { sender_handle: reader.u32()?, major: reader.u16()?, minor: reader.u16()? })
}

fn read_replication(reader: &mut Reader<'_>) -> Result<ReplicationBody, ReplicationError> {
    let opcode = reader.u32()?;
    let owners = |reader: &mut Reader<'_>| read_list(reader, OwnerRecord::LEN, read_owner);
    Ok(match opcode {
        MAP_REQUEST => ReplicationBody::MapRequest,
        MAP_RESPONSE => {
            ReplicationBody::MapResponse { owners: owners(reader)?, reserved: reader.u32()? }
        }
        RECORDS_REQUEST => ReplicationBody::RecordsRequest(read_owner(reader)?),
        RECORDS_RESPONSE => {
            let records = read_list(reader, ReplicaRecord::LEN_MIN, ReplicaRecord::decode)?;
            ReplicationBody::RecordsResponse(records)
        }
        NOTIFICATION
        | NOTIFICATION_PROPAGATE
        | NOTIFICATION_PERSISTENT
        | NOTIFICATION_PERSISTENT_PROPAGATE => ReplicationBody::Notification(Notification {
            propagate: opcode & 1 != 0,
            persistent: opcode >= NOTIFICATION_PERSISTENT,
            owners: owners(reader)?,
            initiator: reader.ipv4()?,
        }),
        _ => ReplicationBody::UnknownOpcode { opcode, bytes: reader.rest().to_vec() },
    })
}

/// Reads a count followed by that many entries, each at least `len_min` bytes long.
///
/// The count is untrusted, so no more memory is reserved than the remaining input could fill.
fn read_list<T>(
    reader: &mut Reader<'_>,
    len_min: usize,
    entry: impl Fn(&mut Reader<'_>) -> Result<T, ReplicationError>,
) -> Result<Vec<T>, ReplicationError> {
    let count = reader.u32()? as usize;
    let mut list = Vec::with_capacity(count.min(reader.remaining() / len_min));
    for _ in 0..count {
        list.push(entry(reader)?);
    }
    Ok(list)
}

fn read_owner(reader: &mut Reader<'_>) -> Result<OwnerRecord, ReplicationError> {
    Ok(OwnerRecord {
        owner: reader.ipv4()?,
        version_max: reader.u64()?,
        version_min: reader.u64()?,
        reserved: reader.u32()?,
    })
}
