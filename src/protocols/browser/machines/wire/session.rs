//! The NetBIOS session service (RFC 1002 4.3): packets in a TCP stream.

use winstorm_wire::{NetbiosName, ScopeId, first_level};

/// The TCP port of the session service.
pub const PORT: u16 = 139;
const HEADER_LEN: usize = 4;

/// A NetBIOS session service packet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SessionPacket<'a> {
    /// Type 0x00: a session message of less than 128 KB.
    Message(&'a [u8]),
    /// Type 0x81: a session request, with the called name and then the calling name.
    Request([(NetbiosName, ScopeId); 2]),
    /// Type 0x82: a positive session response.
    Accepted,
    /// Type 0x83: a negative session response, with its error code.
    Refused(u8),
    /// Type 0x85: a session keep-alive.
    KeepAlive,
}

/// The error for a stream that does not start with a supported session packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the stream does not contain a valid NetBIOS session packet")]
pub struct InvalidSessionPacket;

impl<'a> SessionPacket<'a> {
    /// Decodes the first packet in `stream` and returns it with its encoded length, or `None` if it
    /// is still incomplete.
    ///
    /// # Errors
    ///
    /// Fails if the type is unknown, a reserved flag is set, or the body is invalid for the type.
    pub fn decode(
        stream: &'a [u8],
    ) -> Result<Option<(SessionPacket<'a>, usize)>, InvalidSessionPacket> {
        let Some(&[kind, flags, ..]) = stream.first_chunk::<HEADER_LEN>() else { return Ok(None) };
        if flags > 1 {
            return Err(InvalidSessionPacket);
        }
        let Some(body) = stream.get(HEADER_LEN..SessionPacket::stated_len(stream)) else {
            return Ok(None);
        };
        let packet = match (kind, body) {
            (0x00, _) => SessionPacket::Message(body),
            (0x81, _) => {
                let name = |bytes| first_level::decode(bytes).map_err(|_| InvalidSessionPacket);
                let (called, called_scope, length) = name(body)?;
                let (calling, calling_scope, _) = name(&body[length..])?;
                SessionPacket::Request([(called, called_scope), (calling, calling_scope)])
            }
            (0x82, []) => SessionPacket::Accepted,
            (0x83, &[code]) => SessionPacket::Refused(code),
            (0x85, []) => SessionPacket::KeepAlive,
            _ => return Err(InvalidSessionPacket),
        };
        Ok(Some((packet, HEADER_LEN + body.len())))
    }

    /// Returns the encoded length of the first packet in `stream` according to its header, or 0 if
    /// the header is incomplete.
    pub(crate) fn stated_len(stream: &[u8]) -> usize {
        let Some(&[_, flags, high, low]) = stream.first_chunk() else { return 0 };
        HEADER_LEN + u32::from_be_bytes([0, flags & 1, high, low]) as usize
    }

    /// Appends the encoded packet to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            SessionPacket::Message(bytes) => {
                write_frame(0x00, out, |out| out.extend_from_slice(bytes))
            }
            SessionPacket::Request(names) => write_frame(0x81, out, |out| {
                for (name, scope) in names {
                    first_level::encode(name, scope, out);
                }
            }),
            SessionPacket::Accepted => write_frame(0x82, out, |_| {}),
            SessionPacket::Refused(code) => write_frame(0x83, out, |out| out.push(*code)),
            SessionPacket::KeepAlive => write_frame(0x85, out, |_| {}),
        }
    }
}

/// Appends a session header of type `kind`, followed by the body that `write` produces.
pub(super) fn write_frame(kind: u8, out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.extend_from_slice(&[0; HEADER_LEN]);
    write(out);
    let [_, flags, high, low] = ((out.len() - start - HEADER_LEN) as u32).to_be_bytes();
    out[start..start + HEADER_LEN].copy_from_slice(&[kind, flags, high, low]);
}
