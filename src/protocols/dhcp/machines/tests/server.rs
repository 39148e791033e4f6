//! Tests of how the server replies, and when it stays silent (RFC 2131 4.3).

use super::bench::{Bench, SERVER, config, encoded, far, hardware, near};
use crate::*;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime};

/// Sends one message from client `n` and returns the server's immediate reply.
fn ask(
    bench: &mut Bench,
    kind: MessageType,
    n: u8,
    change: impl FnOnce(&mut DhcpMessage),
) -> Option<DhcpMessage> {
    let mut message = DhcpMessage::request(kind, 77, hardware(n));
    change(&mut message);
    let bytes = encoded(&message);
    let sent = bench.messages.len();
    // Only a client that already has an address sends by unicast.
    let broadcast = message.client.is_unspecified() || kind == MessageType::Decline;
    bench.server_input(ServerInput::Datagram { interface: SERVER, broadcast, bytes: &bytes });
    bench.messages.get(sent).map(|(_, message)| message.clone())
}

fn requesting(address: Ipv4Addr) -> impl Fn(&mut DhcpMessage) {
    move |message| _ = message.options.set_address(OptionCode::RequestedIpAddress, address)
}

fn accepting(address: Ipv4Addr, server: Ipv4Addr) -> impl Fn(&mut DhcpMessage) {
    move |message| {
        requesting(address)(message);
        message.options.set_address(OptionCode::ServerIdentifier, server);
    }
}

fn holding(address: Ipv4Addr) -> impl Fn(&mut DhcpMessage) {
    move |message| message.client = address
}

/// Obtains a lease for client `n` and returns its address.
fn lease(bench: &mut Bench, n: u8) -> Ipv4Addr {
    let offer = ask(bench, MessageType::Discover, n, |_| ()).expect("an offer");
    let ack =
        ask(bench, MessageType::Request, n, accepting(offer.yours, SERVER)).expect("an answer");
    assert_eq!((ack.kind, ack.yours), (MessageType::Ack, offer.yours));
    ack.yours
}

fn bench_with(change: impl FnOnce(&mut DhcpConfig)) -> Bench {
    let mut config = config(DhcpProfile::w2k());
    change(&mut config);
    Bench::new(config)
}

/// Covers each client state of RFC 2131 4.3.2, for an authoritative and a non-authoritative server.
#[test]
fn requests_are_granted_refused_or_ignored() {
    use MessageType::{Ack, Nak};
    // Client 1 holds 10.0.0.100. The other clients request addresses that the server did not lease
    // to them.
    let kind = |authoritative, adopts, n, change: &dyn Fn(&mut DhcpMessage)| {
        let mut bench = bench_with(|config| {
            (config.profile.authoritative, config.profile.adopts) = (authoritative, adopts);
        });
        assert_eq!(lease(&mut bench, 1), near(100));
        ask(&mut bench, MessageType::Request, n, change).map(|m| m.kind)
    };

    for authoritative in [true, false] {
        let refused = authoritative.then_some(Nak);
        for adopts in [true, false] {
            let adopted = adopts.then_some(Ack);
            let kind =
                |n, change: &dyn Fn(&mut DhcpMessage)| kind(authoritative, adopts, n, change);
            assert_eq!(kind(1, &requesting(near(100))), Some(Ack), "its own, after a reboot");
            assert_eq!(kind(1, &holding(near(100))), Some(Ack), "its own, renewed");
            assert_eq!(kind(2, &requesting(near(100))), Some(Nak), "leased to another client");
            assert_eq!(kind(2, &holding(near(100))), Some(Nak), "leased to another client");
            assert_eq!(kind(2, &requesting(near(105))), adopted, "free");
            assert_eq!(kind(2, &holding(near(105))), adopted, "free");
            assert_eq!(kind(2, &requesting(near(9))), refused, "not in the range");
            assert_eq!(kind(2, &requesting(far(100))), refused, "of another subnet");
            assert_eq!(kind(2, &accepting(near(105), SERVER)), Some(Ack), "an offer forgotten");
            assert_eq!(kind(2, &accepting(near(105), near(3))), None, "another server's offer");
        }
    }
}

#[test]
fn the_nearest_option_wins_and_only_what_is_listed_is_sent() {
    let mut bench = bench_with(|config| {
        config.options.set(OptionCode::DomainName, b"server.example");
        config.scopes[0].options.set(OptionCode::DomainName, b"scope.example");
        let mut reservation = Reservation::new(near(7), hardware(1));
        reservation.options.set(OptionCode::DomainName, b"reserved.example");
        reservation.options.set_number(OptionCode::Renewal, 60);
        config.scopes[0].reservations.push(reservation);
    });
    let mut domain = |n, relay| {
        let offer = ask(&mut bench, MessageType::Discover, n, |message| {
            message.relay = relay;
            message.options.set(OptionCode::ParameterRequestList, &[15, 46]);
        });
        offer.expect("an offer")
    };
    let reserved = domain(1, Ipv4Addr::UNSPECIFIED);
    assert_eq!(reserved.yours, near(7));
    assert_eq!(reserved.options.number(OptionCode::Renewal), Some(60));
    let text = |offer: &DhcpMessage| offer.options.text(OptionCode::DomainName).map(<[u8]>::to_vec);
    assert_eq!(text(&reserved).as_deref(), Some(&b"reserved.example"[..]));
    let scoped = domain(2, Ipv4Addr::UNSPECIFIED);
    assert_eq!(text(&scoped).as_deref(), Some(&b"scope.example"[..]));
    assert_eq!(text(&domain(3, far(1))).as_deref(), Some(&b"server.example"[..]));
    let codes: Vec<u8> = scoped.options.iter().map(|(code, _)| code.into()).collect();
    assert_eq!(codes, [1, 58, 59, 51, 54, 15, 46]);
}

#[test]
fn an_exhausted_scope_is_silent_until_a_lease_is_over() {
    let mut bench = bench_with(|config| {
        config.scopes[0].range.last = near(101);
        config.profile.grace = SimDuration::from_hours(1);
    });
    assert_eq!([lease(&mut bench, 1), lease(&mut bench, 2)], [near(100), near(101)]);
    assert_eq!(ask(&mut bench, MessageType::Discover, 3, |_| ()), None);
    assert!(matches!(bench.events.last(), Some(ServerEvent::Exhausted { .. })));
    ask(&mut bench, MessageType::Release, 1, holding(near(100)));
    assert_eq!(lease(&mut bench, 3), near(100));
    // The lease lasts eight hours, followed by one hour of grace in which the address stays
    // reserved.
    bench.run(SimDuration::from_mins(8 * 60 + 30));
    assert_eq!(ask(&mut bench, MessageType::Discover, 4, |_| ()), None);
    assert_eq!(lease(&mut bench, 2), near(101));
    bench.run(SimDuration::from_hours(1));
    assert_eq!(lease(&mut bench, 4), near(100));
    let nearly_full =
        |event: &ServerEvent| matches!(event, ServerEvent::NearlyFull { used: 2, .. });
    assert!(bench.events.iter().any(nearly_full));
}

#[test]
fn an_offer_keeps_its_address_for_a_while() {
    let mut bench = Bench::w2k();
    let offered = |bench: &mut Bench, n| {
        ask(bench, MessageType::Discover, n, |_| ()).map(|offer| offer.yours)
    };
    assert_eq!(offered(&mut bench, 1), Some(near(100)));
    assert_eq!(offered(&mut bench, 2), Some(near(101)));
    assert_eq!(offered(&mut bench, 1), Some(near(100)), "the same again");
    ask(&mut bench, MessageType::Request, 1, accepting(near(50), near(3)));
    assert_eq!(offered(&mut bench, 3), Some(near(100)), "turned down");
    bench.run(SimDuration::from_mins(3));
    assert_eq!(offered(&mut bench, 4), Some(near(100)), "forgotten");
    assert_eq!(bench.disk, [0; 0], "offers are not written down");
}

#[test]
fn an_address_that_answers_pings_is_not_offered() {
    let mut bench = bench_with(|config| config.profile.probes = 2);
    bench.squatters.insert(near(100));
    assert_eq!(ask(&mut bench, MessageType::Discover, 1, |_| ()), None);
    bench.run(SimDuration::from_secs(3));
    // The client retries with a new transaction id, but the offer carries the first one (Q147872).
    assert_eq!(ask(&mut bench, MessageType::Discover, 1, |message| message.xid = 78), None);
    bench.run(SimDuration::from_secs(2));
    let (time, offer) = bench.messages.last().expect("an offer");
    assert_eq!(time.since(SimTime::ZERO).secs(), 4, "two pings, two seconds each");
    assert_eq!((offer.yours, offer.xid), (near(101), 77));
    let in_use = ServerEvent::InUse { address: near(100), declined: false };
    assert!(bench.events.contains(&in_use));
    ask(&mut bench, MessageType::Request, 1, accepting(near(101), SERVER));
    assert!(ask(&mut bench, MessageType::Discover, 1, |_| ()).is_some(), "leased before: no ping");
    // After an hour the bad address becomes available again.
    bench.squatters.clear();
    bench.run(SimDuration::from_hours(2));
    ask(&mut bench, MessageType::Discover, 2, |_| ());
    bench.run(SimDuration::from_secs(5));
    assert_eq!(bench.last(MessageType::Offer).yours, near(100));
}

#[test]
fn an_offer_that_was_not_taken_stays_kept_in_old_versions() {
    for (profile, next) in [(DhcpProfile::nt351(), near(101)), (DhcpProfile::nt40(), near(100))] {
        let mut bench = Bench::new(config(profile));
        ask(&mut bench, MessageType::Discover, 1, |_| ());
        ask(&mut bench, MessageType::Request, 1, accepting(near(50), near(3)));
        let offer = ask(&mut bench, MessageType::Discover, 2, |_| ()).expect("an offer");
        assert_eq!(offer.yours, next);
    }
}

#[test]
fn a_scope_that_is_off_is_silent_but_for_two_service_packs() {
    for (service_pack, refuses) in [(3, false), (4, true), (5, true), (6, false)] {
        let mut config = config(DhcpProfile::nt40_sp(service_pack));
        config.scopes[0].is_active = false;
        let mut bench = Bench::new(config);
        assert_eq!(ask(&mut bench, MessageType::Discover, 1, |_| ()), None);
        let chosen = ask(&mut bench, MessageType::Request, 1, accepting(near(100), near(3)));
        assert_eq!(chosen, None, "another server was chosen");
        let answer = ask(&mut bench, MessageType::Request, 1, requesting(near(100)));
        assert_eq!(answer.map(|no| no.kind), refuses.then_some(MessageType::Nak), "{service_pack}");
    }
}

#[test]
fn only_its_holder_can_decline_or_release_an_address() {
    for (profile, old_way_works) in [(DhcpProfile::nt40(), false), (DhcpProfile::w2k(), true)] {
        let mut bench = Bench::new(config(profile));
        assert_eq!(lease(&mut bench, 1), near(100));
        ask(&mut bench, MessageType::Release, 2, holding(near(100)));
        ask(&mut bench, MessageType::Decline, 2, requesting(near(100)));
        assert_eq!(lease(&mut bench, 2), near(101));
        ask(&mut bench, MessageType::Decline, 1, holding(near(100)));
        assert_eq!(lease(&mut bench, 1) == near(102), old_way_works);
        ask(&mut bench, MessageType::Decline, 2, requesting(near(101)));
        assert_ne!(lease(&mut bench, 2), near(101));
    }
}

#[test]
fn a_reservation_waits_until_the_address_is_left() {
    let mut bench = Bench::w2k();
    assert_eq!([lease(&mut bench, 1), lease(&mut bench, 2)], [near(100), near(101)]);
    let mut changed = config(DhcpProfile::w2k());
    changed.scopes[0].reservations.push(Reservation::new(near(100), hardware(2)));
    bench.server.as_mut().expect("it runs").configure(changed).expect("the configuration is valid");
    let mut renew = |n, address| {
        ask(&mut bench, MessageType::Request, n, holding(address)).map(|answer| answer.kind)
    };
    assert_eq!(renew(2, near(101)), Some(MessageType::Ack), "the other one still has it");
    assert_eq!(renew(1, near(100)), Some(MessageType::Nak));
    assert_eq!(renew(2, near(101)), Some(MessageType::Nak), "now it is free");
    assert_eq!([lease(&mut bench, 2), lease(&mut bench, 1)], [near(100), near(101)]);
    // Another host uses the reserved address, so its client gets a different one for now.
    ask(&mut bench, MessageType::Decline, 2, requesting(near(100)));
    assert_eq!(lease(&mut bench, 2), near(102));
}

#[test]
fn an_administrator_clears_a_bad_address() {
    let mut bench = Bench::w2k();
    assert_eq!(lease(&mut bench, 1), near(100));
    ask(&mut bench, MessageType::Decline, 1, requesting(near(100)));
    assert_eq!(lease(&mut bench, 2), near(101));
    bench.server_input(ServerInput::DeleteLease { address: near(100) });
    assert_eq!(lease(&mut bench, 3), near(100));
}

#[test]
fn a_superscope_has_the_addresses_of_all_its_scopes() {
    let wire = |refuses_other_subnets| {
        let mut bench = bench_with(|config| {
            config.scopes[0].range.last = near(100);
            config.scopes.iter_mut().for_each(|scope| scope.superscope = Some(1));
            config.profile.refuses_other_subnets = refuses_other_subnets;
        });
        assert_eq!(lease(&mut bench, 1), near(100));
        let offer = ask(&mut bench, MessageType::Discover, 2, |_| ()).expect("an offer");
        assert_eq!(offer.yours, far(100));
        ask(&mut bench, MessageType::Request, 2, accepting(far(100), SERVER)).map(|m| m.kind)
    };
    assert_eq!(wire(false), Some(MessageType::Ack));
    assert_eq!(wire(true), Some(MessageType::Nak), "Q163055");
}

#[test]
fn hosts_with_addresses_of_their_own_get_options() {
    let mut bench = Bench::w2k();
    let ack = ask(&mut bench, MessageType::Inform, 1, holding(near(9))).expect("an answer");
    assert_eq!((ack.kind, ack.client), (MessageType::Ack, near(9)));
    assert!(ack.yours.is_unspecified());
    assert_eq!(ack.options.number(OptionCode::AddressLeaseTime), None);
    assert_eq!(ack.options.byte(OptionCode::NetBiosNodeType), Some(8));
    let mut old = Bench::new(config(DhcpProfile::nt40()));
    assert_eq!(ask(&mut old, MessageType::Inform, 1, holding(near(9))), None);
}

#[test]
fn a_changed_configuration_keeps_the_leases() {
    let mut bench = Bench::w2k();
    assert_eq!(lease(&mut bench, 1), near(100));
    let mut changed = config(DhcpProfile::w2k());
    changed.scopes[0].exclusions.push(AddressRange::new(near(100), near(101)));
    let mut wrong = changed.clone();
    wrong.options.set(OptionCode::NetBiosNodeType, &[5]);
    let server = bench.server.as_mut().expect("it runs");
    assert_eq!(server.configure(wrong).expect_err("the configuration is invalid").len(), 1);
    server.configure(changed).expect("the configuration is valid");
    assert_eq!(lease(&mut bench, 2), near(102));
    let renewed = ask(&mut bench, MessageType::Request, 1, holding(near(100))).expect("an answer");
    assert_eq!(renewed.kind, MessageType::Ack);
    ask(&mut bench, MessageType::Release, 1, holding(near(100)));
    assert_eq!(lease(&mut bench, 3), near(103), "what is excluded is not given out again");
}

#[test]
fn changed_options_keep_the_leases_and_withdraw_the_offers() {
    let mut bench = Bench::w2k();
    assert_eq!(lease(&mut bench, 1), near(100));
    let offer = ask(&mut bench, MessageType::Discover, 2, |_| ()).expect("an offer");
    let mut change = Options::default();
    change.set(OptionCode::NetBiosNameServers, &[]);
    let server = bench.server.as_mut().expect("it runs");
    server.change_options(&change, Some(ScopeSubnet::new(near(0), 24)));
    let scopes = server.config().scopes.iter();
    let servers =
        scopes.map(|scope| scope.options.addresses(OptionCode::NetBiosNameServers).count());
    assert_eq!(Vec::from_iter(servers), [0, 2], "the other scope keeps the server's value");
    assert_eq!(lease(&mut bench, 3), offer.yours);
    assert_eq!(bench.last(MessageType::Ack).options.get(OptionCode::NetBiosNameServers), None);
}
