//! Fuzz targets for DHCP: the decoder, and a server, client and relay that receive arbitrary bytes
//! at any point of a conversation.

use super::Features;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, RngFactory, SimTime, SuspendedRngStream, WallTime};
use winstorm_dhcp::*;

const SERVER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const RELAY: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);
const POOL: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 0, 0, 100), Ipv4Addr::new(10, 0, 0, 101)];
/// Number of rounds in a conversation, enough for a lease and its renewal.
const ROUNDS: u8 = 16;

/// Returns the messages of a normal conversation, each also converted to every other message type.
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let messages = converse(None, &mut Features::default());
    let acks = messages.iter().filter(|message| message.kind == MessageType::Ack).count();
    assert!(acks >= 2, "a lease is given and renewed");
    let all_types = |message: DhcpMessage| {
        (1..=8u8).map(move |kind| bytes_of(&DhcpMessage { kind: kind.into(), ..message.clone() }))
    };
    messages.into_iter().flat_map(all_types).collect()
}

fn bytes_of(message: &DhcpMessage) -> Vec<u8> {
    let mut bytes = Vec::new();
    assert_eq!(message.encode(1 << 20, &mut bytes), 0, "no option is left out");
    bytes
}

/// Checks that a decoded message round-trips. The bytes may differ, because padding and option
/// fragmentation are not preserved.
pub(crate) fn message(data: &[u8], features: &mut Features) {
    match DhcpMessage::decode(data) {
        Ok(message) => {
            features.variant(1, &message.kind);
            features.size(2, data.len());
            assert_eq!(DhcpMessage::decode(&bytes_of(&message)), Ok(message));
        }
        Err(error) => features.shape(3, &error),
    }
}

/// Checks that no state machine panics or sends an undecodable message, and that the server leases
/// only addresses in its range.
pub(crate) fn machines(data: &[u8], features: &mut Features) {
    // Derive the round from the data, so that any mutation picks a new one.
    let round = data.iter().fold(0, |sum, byte| sum ^ byte) % ROUNDS;
    converse(Some((round, data)), features);
}

fn server(now: Now) -> DhcpServer {
    let profile = DhcpProfile::w2k();
    let subnet = ScopeSubnet::new(Ipv4Addr::new(10, 0, 0, 0), 24);
    let scopes = vec![ScopeConfig::new(subnet, AddressRange::new(POOL[0], POOL[1]), &profile)];
    let config = DhcpConfig { profile, options: Options::default(), scopes };
    DhcpServer::new(config, LeaseFile::default(), now).expect("a valid configuration")
}

/// Runs a conversation and returns the messages of the client and server.
///
/// In each round, every party receives the previous round's messages; in one round, the `stranger`
/// bytes arrive first. Time advances when nothing is sent.
fn converse(stranger: Option<(u8, &[u8])>, features: &mut Features) -> Vec<DhcpMessage> {
    let mut now = Now { time: SimTime::ZERO, wall: WallTime(1 << 60) };
    let mut server = server(now);
    let mut relay =
        RelayAgent::new(RelayConfig { secs_min: 0, ..RelayConfig::new(vec![SERVER]) }, vec![RELAY]);
    let (profile, rng) = (Arc::new(ClientProfile::w2k()), SuspendedRngStream::new("client"));
    let mut client =
        DhcpClient::new(profile, [2, 0, 0, 0, 0, 1], b"CLIENT", RngFactory::new(1), rng);
    let (mut asked, mut answered, mut relayed) =
        (Outbox::default(), Outbox::default(), Outbox::default());
    client.handle(ClientInput::Start { remembered: None }, now, &mut asked);
    let read = |bytes: &[u8]| DhcpMessage::decode(bytes).expect("machines send what can be read");
    let mut messages = Vec::new();
    for round in 0..ROUNDS {
        let (of_client, of_server) = (std::mem::take(&mut asked), std::mem::take(&mut answered));
        let mut received = Vec::new();
        for output in &of_client.items {
            features.variant(round, output);
            if let ClientOutput::Send { to, bytes, .. } = output {
                received.push((to.is_broadcast(), of_client.bytes(*bytes)));
            }
        }
        for output in &of_server.items {
            match *output {
                ServerOutput::Send { bytes, .. } => received.push((false, of_server.bytes(bytes))),
                ServerOutput::Write { ticket, .. } | ServerOutput::Replace { ticket, .. } => {
                    server.handle(ServerInput::Durable { ticket }, now, &mut answered);
                }
                _ => features.shape(round, output),
            }
        }
        messages.extend(received.iter().map(|(_, bytes)| read(bytes)));
        if let Some((_, bytes)) = stranger.filter(|(when, _)| *when == round) {
            received.splice(..0, [(true, bytes), (false, bytes)]);
        }
        if received.is_empty() && answered.items.is_empty() {
            let time = client.next_deadline().unwrap_or(now.time).max(now.time);
            now = Now { time, wall: now.wall + time.since(now.time) };
            server.on_deadline(now, &mut answered);
            client.on_deadline(now, &mut asked);
        }
        for (broadcast, bytes) in received {
            server.handle(
                ServerInput::Datagram { interface: SERVER, broadcast, bytes },
                now,
                &mut answered,
            );
            client.handle(ClientInput::Datagram { bytes }, now, &mut asked);
            relay.handle(RelayInput { interface: RELAY, bytes }, now, &mut relayed);
        }
        assert!(server.leases().all(|(address, _)| POOL.contains(&address)));
    }
    for &RelayOutput::Send { bytes, .. } in &relayed.items {
        features.reach(ROUNDS, read(relayed.bytes(bytes)).hops.into());
    }
    messages
}
