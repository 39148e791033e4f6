//! What a host has sent, in the form in which a recording stores it.

use super::reader::{BadEntry, length_prefixed};
use super::{DATAGRAM, STREAM_CLOSED, STREAM_DATA, STREAM_OPENED, push_bytes};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::ByteReader;
use winstorm_netbios::wins::StreamId;

/// An output of the served host that reaches the network.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum HostOutput<'a> {
    /// Sends a datagram from the name service port.
    Datagram { to: SocketAddrV4, bytes: &'a [u8] },
    /// Connects to the replication port of `peer`.
    Connect { stream: StreamId, peer: Ipv4Addr },
    /// Sends bytes on a stream.
    StreamData { stream: StreamId, bytes: &'a [u8] },
    /// Closes a stream.
    Close { stream: StreamId },
}

impl<'a> HostOutput<'a> {
    #[inline]
    pub(super) fn encode(self, out: &mut Vec<u8>) {
        match self {
            HostOutput::Datagram { to, bytes } => {
                out.push(DATAGRAM);
                out.extend_from_slice(&to.ip().octets());
                out.extend_from_slice(&to.port().to_le_bytes());
                push_bytes(bytes, out);
            }
            HostOutput::Connect { stream, peer } => {
                out.push(STREAM_OPENED);
                out.extend_from_slice(&stream.0.to_le_bytes());
                out.extend_from_slice(&peer.octets());
            }
            HostOutput::StreamData { stream, bytes } => {
                out.push(STREAM_DATA);
                out.extend_from_slice(&stream.0.to_le_bytes());
                push_bytes(bytes, out);
            }
            HostOutput::Close { stream } => {
                out.push(STREAM_CLOSED);
                out.extend_from_slice(&stream.0.to_le_bytes());
            }
        }
    }

    /// Decodes the outputs that follow one another in `bytes`.
    pub(super) fn decode_all(bytes: &'a [u8]) -> Result<Vec<HostOutput<'a>>, BadEntry> {
        let r = &mut ByteReader::<BadEntry>::new(bytes);
        let mut outputs = Vec::new();
        while r.position() < bytes.len() {
            outputs.push(match r.u8()? {
                DATAGRAM => {
                    let to = SocketAddrV4::new(r.ipv4()?, r.u16()?);
                    HostOutput::Datagram { to, bytes: length_prefixed(r)? }
                }
                STREAM_OPENED => {
                    HostOutput::Connect { stream: StreamId(r.u32()?), peer: r.ipv4()? }
                }
                STREAM_DATA => {
                    let stream = StreamId(r.u32()?);
                    HostOutput::StreamData { stream, bytes: length_prefixed(r)? }
                }
                STREAM_CLOSED => HostOutput::Close { stream: StreamId(r.u32()?) },
                _ => return Err(BadEntry::Damaged("unknown output type")),
            });
        }
        Ok(outputs)
    }
}
