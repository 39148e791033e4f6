//! Tests of the relay agent, and of how the server handles relayed messages.

use super::bench::{Bench, RELAY, encoded, far, hardware, near};
use crate::*;
use std::net::SocketAddrV4;
use winstorm_base::{Machine, Outbox, SimDuration};

#[test]
fn a_client_behind_a_relay_gets_an_address_of_its_subnet() {
    let mut bench = Bench::w2k();
    let n = bench.boot(ClientProfile::w2k(), true);
    bench.run(SimDuration::from_secs(2));
    assert_eq!(bench.address(n), None, "the first request is left to a server on the subnet");
    bench.run(SimDuration::from_secs(20));
    assert_eq!(bench.address(n), Some(far(100)));
    assert_eq!(bench.last(MessageType::Ack).relay, RELAY);
    // The client renews by unicast, bypassing the relay agent, from whatever subnet it is on.
    bench.run(SimDuration::from_hours(5));
    assert!(bench.last(MessageType::Ack).relay.is_unspecified());
    assert_eq!(bench.last(MessageType::Ack).client, far(100));
}

/// Returns the messages that a relay agent with two servers sends for a request modified by
/// `change`.
fn relayed(change: impl FnOnce(&mut DhcpMessage)) -> Vec<(Destination, DhcpMessage)> {
    let mut message = DhcpMessage::request(MessageType::Discover, 7, hardware(1));
    message.secs = 4;
    change(&mut message);
    let bytes = encoded(&message);
    let config = RelayConfig::new(vec![near(1), near(3)]);
    let mut relay = RelayAgent::new(config, vec![near(2), RELAY]);
    let mut out = Outbox::default();

    relay.handle(RelayInput { interface: RELAY, bytes: &bytes }, Bench::w2k().now, &mut out);
    let sent = out.items.iter().map(|RelayOutput::Send { to, bytes, .. }| {
        (*to, DhcpMessage::decode(out.bytes(*bytes)).expect("whole"))
    });
    sent.collect()
}

#[test]
fn every_server_gets_a_request_once() {
    let sent = relayed(|_| ());
    let server = |n| Destination::Host(SocketAddrV4::new(near(n), SERVER_PORT));
    assert_eq!([sent[0].0, sent[1].0], [server(1), server(3)]);
    assert_eq!((sent[0].1.hops, sent[0].1.relay), (1, RELAY));
    assert_eq!(relayed(|message| message.relay = far(9))[0].1.relay, far(9), "the first one stays");
    assert!(relayed(|message| message.hops = 4).is_empty());
    assert!(relayed(|message| message.secs = 3).is_empty());
}

#[test]
fn answers_reach_clients_as_they_can_take_them() {
    let answer = |change: fn(&mut DhcpMessage)| {
        let sent = relayed(|message| {
            (message.is_request, message.kind) = (false, MessageType::Offer);
            (message.relay, message.yours) = (RELAY, far(100));
            change(message);
        });
        sent.first().map(|(to, _)| *to)
    };

    let adapter = Destination::Adapter { hardware: hardware(1), address: far(100) };
    assert_eq!(answer(|_| ()), Some(adapter));
    assert_eq!(answer(|message| message.broadcast = true), Some(Destination::Subnet));
    assert_eq!(answer(|message| message.kind = MessageType::Nak), Some(Destination::Subnet));
    assert_eq!(answer(|message| message.relay = far(9)), None, "another relay's");
}
