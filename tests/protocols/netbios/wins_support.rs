//! Client packets and in-memory streams for the tests that drive WINS servers directly.

use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{RngFactory, SortedMap};
use winstorm_netbios::wins::{
    Partner, StreamEnd, StreamId, WinsConfig, WinsInput, WinsProfile, WinsServer,
};
use winstorm_wire::name_service::compose::{Claim, Responder};
use winstorm_wire::name_service::{
    Flags, NbEntry, NbFlags, NodeType, Opcode, PORT, Rcode, compose,
};
use winstorm_wire::{NetbiosName, ScopeId};

/// A function of [`compose`] that encodes a registration, refresh or release.
pub(crate) type Compose = fn(&Claim<'_>, &mut Vec<u8>);

/// Parses a name. The default suffix is `<20>`.
pub(crate) fn name(text: &str) -> NetbiosName {
    text.parse().unwrap()
}

pub(crate) fn new_server(
    address: Ipv4Addr,
    profile: WinsProfile,
    partners: Vec<Partner>,
) -> WinsServer {
    let rng = RngFactory::new(1).stream(&format!("host/{address}/wins"));
    WinsServer::new(WinsConfig { address, profile, partners }, rng)
}

/// Returns a request about `name` from the client at `address`.
pub(crate) fn request(
    compose: Compose,
    name: NetbiosName,
    group: bool,
    address: Ipv4Addr,
) -> Delivery {
    let (name, scope, nb_flags) = (&name, &ScopeId::none(), NbFlags::new(group, NodeType::H));
    let mut bytes = Vec::new();
    compose(&Claim { id: 1, name, scope, nb_flags, address, ttl: 0, broadcast: false }, &mut bytes);
    Delivery::Datagram(address, bytes)
}

/// Returns the response of the client at `from` to the challenge with transaction ID `id`. The
/// response is negative if the client holds `name` at no address.
pub(crate) fn challenge_response(
    from: Ipv4Addr,
    id: u16,
    name: &NetbiosName,
    held: &[Ipv4Addr],
) -> Delivery {
    let (mut bytes, node, scope) = (Vec::new(), Responder::EndNode, &ScopeId::none());
    if held.is_empty() {
        let (code, query) = (Rcode::NameError, Flags::request(Opcode::Query));
        compose::negative_query_response(id, node, code, name, scope, query, &mut bytes);
    } else {
        let flags = NbFlags::new(false, NodeType::H);
        let entries: Vec<_> = held.iter().map(|&address| NbEntry { flags, address }).collect();
        compose::positive_query_response(id, node, name, scope, 0, &entries, &mut bytes);
    }
    Delivery::Datagram(from, bytes)
}

/// A network input for a server, which owns its bytes.
#[derive(Clone, Debug)]
pub(crate) enum Delivery {
    Opened(StreamId, Ipv4Addr),
    Connected(StreamId),
    Refused(StreamId),
    Data(StreamId, Vec<u8>),
    Closed(StreamId),
    Datagram(Ipv4Addr, Vec<u8>),
}

impl Delivery {
    pub(crate) fn input(&self) -> WinsInput<'_> {
        match *self {
            Delivery::Opened(stream, peer) => WinsInput::StreamOpened { stream, peer },
            Delivery::Connected(stream) => WinsInput::StreamConnected { stream },
            Delivery::Refused(stream) => {
                WinsInput::StreamClosed { stream, reason: StreamEnd::Refused }
            }
            Delivery::Data(stream, ref bytes) => WinsInput::StreamData { stream, bytes },
            Delivery::Closed(stream) => {
                WinsInput::StreamClosed { stream, reason: StreamEnd::ByPeer }
            }
            Delivery::Datagram(from, ref bytes) => {
                WinsInput::Datagram { from: SocketAddrV4::new(from, PORT), bytes }
            }
        }
    }
}

/// The open streams between servers, which are identified by their index.
#[derive(Default)]
pub(crate) struct Streams {
    /// Maps each end of a stream to its other end, both as (server, stream ID).
    pub ends: SortedMap<(usize, StreamId), (usize, StreamId)>,
    /// The ID of the most recently accepted stream.
    pub accepted: u32,
}

impl Streams {
    /// Connects `stream` of `server` to `peer`, and returns the ID of the peer's end.
    pub(crate) fn connect(&mut self, server: usize, stream: StreamId, peer: usize) -> StreamId {
        self.accepted += 1;
        let end = StreamId(self.accepted);
        self.ends.extend([((server, stream), (peer, end)), ((peer, end), (server, stream))]);
        end
    }

    /// Closes `stream` of `server`. Returns the other end, unless that was closed first.
    pub(crate) fn close(&mut self, server: usize, stream: StreamId) -> Option<(usize, StreamId)> {
        let other = self.ends.remove(&(server, stream))?;
        self.ends.remove(&other);
        Some(other)
    }
}
