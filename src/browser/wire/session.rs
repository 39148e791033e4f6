//! The NetBIOS session service (RFC 1002 4.3): packets in a TCP stream.

use winstorm_wire::{NetbiosName, ScopeId, first_level};

/// Its TCP port.
pub const PORT: u16 = 139;
const HEADER_LEN: usize = 4;

/// A packet of a session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SessionPacket<'a> {
    /// 00: a message of less than 128 KB.
    Message(&'a [u8]),
    /// 81: the called and the calling name.
    Request([(NetbiosName, ScopeId); 2]),
    /// 82: the session stands.
    Accepted,
    /// 83: it does not, for the reason of this code.
    Refused(u8),
    /// 85: nothing, to keep it alive.
    KeepAlive,
}

/// What stands in the stream is no packet that is known here.
#[derive(Copy, Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the stream holds no NetBIOS session packet")]
pub struct NoSessionPacket;

impl<'a> SessionPacket<'a> {
    /// The first packet of a stream and its length; `None` while it is not all there.
    ///
    /// # Errors
    /// An unknown type, reserved flags, or a body that does not fit its type.
    pub fn decode(stream: &'a [u8]) -> Result<Option<(SessionPacket<'a>, usize)>, NoSessionPacket> {
        let Some((&[kind, flags, high, low], rest)) = stream.split_first_chunk() else {
            return Ok(None);
        };
        if flags > 1 {
            return Err(NoSessionPacket);
        }
        let Some(body) = rest.get(..u32::from_be_bytes([0, flags, high, low]) as usize) else {
            return Ok(None);
        };
        let packet = match (kind, body) {
            (0x00, _) => SessionPacket::Message(body),
            (0x81, _) => {
                let name = |bytes| first_level::decode(bytes).map_err(|_| NoSessionPacket);
                let called = name(body)?;
                let calling = name(&body[called.2..])?;
                SessionPacket::Request([called, calling].map(|(name, scope, _)| (name, scope)))
            }
            (0x82, []) => SessionPacket::Accepted,
            (0x83, &[code]) => SessionPacket::Refused(code),
            (0x85, []) => SessionPacket::KeepAlive,
            _ => return Err(NoSessionPacket),
        };
        Ok(Some((packet, HEADER_LEN + body.len())))
    }

    /// Appends it.
    pub fn encode(&self, out: &mut Vec<u8>) {
        match self {
            SessionPacket::Message(bytes) => framed(0x00, out, |out| out.extend_from_slice(bytes)),
            SessionPacket::Request(names) => framed(0x81, out, |out| {
                names.iter().for_each(|(name, scope)| first_level::encode(name, scope, out));
            }),
            SessionPacket::Accepted => framed(0x82, out, |_| {}),
            SessionPacket::Refused(code) => framed(0x83, out, |out| out.push(*code)),
            SessionPacket::KeepAlive => framed(0x85, out, |_| {}),
        }
    }
}

/// Appends a header, and the body that `write` appends.
pub(super) fn framed(kind: u8, out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.extend_from_slice(&[0; HEADER_LEN]);
    write(out);
    let [_, flags, high, low] = ((out.len() - start - HEADER_LEN) as u32).to_be_bytes();
    out[start..start + HEADER_LEN].copy_from_slice(&[kind, flags, high, low]);
}
