//! Tests of each client version: start-up, renewal, expiry, a missing server, and address
//! conflicts.

use super::bench::{Bench, SERVER, config, encoded, near};
use crate::*;
use winstorm_base::{Machine, SimDuration};
use winstorm_wire::name_service::NodeType;

const fn secs(n: u64) -> SimDuration {
    SimDuration::from_secs(n)
}
const HOUR: SimDuration = SimDuration::from_hours(1);

#[test]
fn a_resting_client_is_small() {
    let bytes = size_of::<DhcpClient>();
    assert!(bytes <= 160, "{bytes} bytes");
}

#[test]
fn a_client_gets_its_settings_and_shares_them() {
    let mut bench = Bench::w2k();
    let clients = [0, 1].map(|_| bench.boot(ClientProfile::w2k(), false));
    bench.run(secs(5));
    let mut shared = SharedOptions::default();
    clients.iter().for_each(|&n| bench.hosts[n].client.share(&mut shared));
    let [first, second] = clients.map(|n| bench.hosts[n].client.lease().expect("a lease"));
    assert_eq!([first.address, second.address], [near(100), near(101)]);
    assert_eq!((first.server, first.duration_secs, first.renewal_secs), (SERVER, 28_800, 14_400));
    let options = &first.options;
    assert_eq!(*options.wins_servers, [near(5), near(6)]);
    assert_eq!((options.node_type, &*options.routers), (Some(NodeType::H), &[near(1)][..]));
    assert!(std::sync::Arc::ptr_eq(options, &second.options), "they say the same");
    assert_eq!(shared.len(), 1);
}

#[test]
fn a_lease_is_renewed_at_half_its_time_and_lost_at_its_end() {
    let mut bench = Bench::w2k();
    let n = bench.boot(ClientProfile::nt40(), false);
    bench.run(HOUR * 5);
    assert_eq!(bench.times(MessageType::Request), [0, 4 * 3600]);
    assert_eq!(bench.last(MessageType::Request).client, near(100));
    let renewed = |output: &ClientOutput| {
        matches!(output, ClientOutput::Configured { origin: LeaseOrigin::Renewed, .. })
    };
    assert!(bench.hosts[n].outputs.iter().any(renewed));
    bench.server = None;
    bench.messages.clear();
    bench.run(HOUR * 7);
    // Renewal starts at 8:00, T2 is at 11:00 and expiry at 12:00. The waits halve, down to one
    // minute.
    let asked = bench.times(MessageType::Request);
    assert_eq!(asked[..3], [8 * 3600, 9 * 3600 + 1800, 10 * 3600 + 900]);
    let t2 = 11 * 3600;
    assert!(asked.windows(2).all(|pair| pair[1] - pair[0] >= 59 || pair[1] == t2), "{asked:?}");
    assert!(asked.contains(&t2) && asked.windows(2).any(|pair| pair[1] - pair[0] == 60));
    assert_eq!(bench.hosts[n].client.lease(), None);
    let lost = ClientOutput::Lost { address: near(100), reason: LossReason::Expired };
    assert!(bench.hosts[n].outputs.contains(&lost));
    assert_eq!(bench.times(MessageType::Discover)[0], 12 * 3600);
    assert_eq!(bench.last(MessageType::Discover).requested(), Some(near(100)));
}

#[test]
fn without_a_server_each_version_does_its_own() {
    for (profile, sent, private) in [
        (ClientProfile::w95(), vec![0, 2, 4, 6, 8, 310, 312], false),
        (ClientProfile::nt40(), vec![0, 4, 12, 28, 360], false),
        (ClientProfile::w98(), vec![0, 4, 12, 28, 361], true),
        (ClientProfile::vista(), vec![0, 4, 12, 28, 361], true),
    ] {
        let mut bench = Bench::w2k();
        bench.server = None;
        let (label, jitter) = (profile.label, profile.jitter.secs());
        let n = bench.boot(profile, false);
        bench.run(secs(370));
        let asked = bench.times(MessageType::Discover);
        let close = |(a, b): (&u64, &u64)| a.abs_diff(*b) <= jitter * 4;
        assert!(asked.iter().zip(&sent).all(close), "{label}: {asked:?}");
        let address = bench.address(n);
        assert_eq!(address.is_some_and(|address| address.is_link_local()), private, "{label}");
    }
}

#[test]
fn a_private_address_goes_when_a_server_comes() {
    let mut bench = Bench::w2k();
    let server = bench.server.take();
    let n = bench.boot(ClientProfile::w2k(), false);
    bench.run(secs(90));
    let private = bench.address(n).expect("a private address");
    assert!(private.is_link_local() && !matches!(private.octets()[2], 0 | 255));
    bench.server = server;
    bench.run(secs(300));
    assert_eq!(bench.address(n), Some(near(100)));
}

#[test]
fn a_reboot_asks_for_the_old_address() {
    let mut bench = Bench::w2k();
    bench.boot(ClientProfile::nt40(), false);
    let n = bench.boot(ClientProfile::nt40(), false);
    bench.run(HOUR);
    bench.messages.clear();
    bench.restart(n);
    bench.run(secs(5));
    assert_eq!(bench.address(n), Some(near(101)));
    assert!(bench.times(MessageType::Discover).is_empty());
    let request = bench.last(MessageType::Request);
    assert_eq!((request.requested(), request.server()), (Some(near(101)), None));
    // If the lease expired while the host was off, its address is only a preference.
    bench.client_input(n, ClientInput::ShutDown);
    bench.run(HOUR * 9);
    bench.restart(n);
    assert_eq!(bench.last(MessageType::Discover).requested(), Some(near(101)));
}

#[test]
fn a_reboot_without_server_keeps_the_lease_if_the_version_does() {
    for (profile, router_answers, kept) in [
        (ClientProfile::nt40(), false, true),
        (ClientProfile::w2k(), true, true),
        (ClientProfile::w2k(), false, false),
    ] {
        let mut bench = Bench::w2k();
        let label = profile.label;
        let n = bench.boot(profile, false);
        bench.run(HOUR);
        bench.server = None;
        bench.router_answers = router_answers;
        bench.restart(n);
        bench.run(secs(150));
        assert_eq!(bench.address(n) == Some(near(100)), kept, "{label}");
        assert_eq!(bench.address(n).is_some_and(|a| a.is_link_local()), !kept, "{label}");
        if kept {
            let requests = bench.times(MessageType::Request).len();
            bench.run(SimDuration::from_mins(30));
            assert_eq!(bench.times(MessageType::Request).len() - requests, 6, "{label}");
            bench.run(HOUR * 8);
            assert_ne!(bench.address(n), Some(near(100)), "{label}: its time is over");
        }
    }
}

#[test]
fn a_lease_kept_without_a_server_is_confirmed_when_it_comes_back() {
    let mut bench = Bench::w2k();
    let n = bench.boot(ClientProfile::nt40(), false);
    bench.run(HOUR);
    let server = bench.server.take();
    bench.restart(n);
    bench.run(secs(90));
    let how = |bench: &Bench| match bench.hosts[n].outputs.last() {
        Some(ClientOutput::Configured { origin: how, .. }) => Some(*how),
        _ => None,
    };
    assert_eq!(how(&bench), Some(LeaseOrigin::Kept));
    bench.server = server;
    bench.run(secs(300));
    assert_eq!(how(&bench), Some(LeaseOrigin::Renewed));
}

#[test]
fn an_address_in_use_is_declined_where_the_version_looks() {
    for (profile, takes) in [(ClientProfile::w95(), near(100)), (ClientProfile::w2k(), near(101))] {
        let mut bench = Bench::w2k();
        bench.squatters.insert(near(100));
        let n = bench.boot(profile, false);
        bench.run(secs(30));
        assert_eq!(bench.address(n), Some(takes));
        let bad = ServerEvent::InUse { address: near(100), declined: true };
        assert_eq!(bench.events.contains(&bad), takes == near(101));
    }
}

#[test]
fn two_service_packs_give_up_after_two_addresses_in_use() {
    for (service_pack, address) in [(3, None), (4, Some(near(103)))] {
        let mut bench = Bench::w2k();
        bench.squatters.extend([near(100), near(101), near(102)]);
        let n = bench.boot(ClientProfile::nt40_sp(service_pack), false);
        bench.run(secs(600));
        assert_eq!(bench.address(n), address, "{service_pack}");
        bench.restart(n);
        bench.run(secs(30));
        assert_eq!(bench.address(n), Some(near(103)), "{service_pack}: a restart helps");
    }
}

#[test]
fn old_versions_rest_when_a_lease_has_ended() {
    for (service_pack, rests) in [(3, 300), (4, 0)] {
        let mut bench = Bench::w2k();
        bench.boot(ClientProfile::nt40_sp(service_pack), false);
        bench.run(HOUR);
        bench.server = None;
        bench.messages.clear();
        bench.run(HOUR * 8);
        assert_eq!(bench.times(MessageType::Discover)[0], 8 * 3600 + rests, "{service_pack}");
    }
}

#[test]
fn only_the_chosen_server_can_refuse() {
    for (server, lost) in [(near(3), false), (SERVER, true)] {
        let mut bench = Bench::w2k();
        bench.disk_hangs = true;
        let n = bench.boot(ClientProfile::xp(), false);
        let mut nak = bench.last(MessageType::Request).reply(MessageType::Nak);
        nak.options.set_address(OptionCode::ServerIdentifier, server);
        bench.client_input(n, ClientInput::Datagram { bytes: &encoded(&nak) });
        let refused = ClientOutput::Lost { address: near(100), reason: LossReason::Refused };
        assert_eq!(bench.hosts[n].outputs.contains(&refused), lost, "{server}");
    }
}

#[test]
fn shutting_down_releases_the_lease_only_if_configured() {
    for releases_at_shutdown in [false, true] {
        let mut bench = Bench::w2k();
        let profile = ClientProfile { releases_at_shutdown, ..ClientProfile::w95() };
        let n = bench.boot(profile, false);
        bench.run(secs(5));
        bench.client_input(n, ClientInput::ShutDown);
        let released = ServerEvent::Released { address: near(100) };
        assert_eq!(bench.events.contains(&released), releases_at_shutdown);
        assert_eq!((bench.address(n), bench.hosts[n].client.next_deadline()), (None, None));
    }
}

#[test]
fn a_host_that_moves_gets_an_address_on_the_new_subnet() {
    let mut bench = Bench::w2k();
    let n = bench.boot(ClientProfile::xp(), false);
    bench.run(secs(30));
    bench.hosts[n].is_far = true;
    bench.client_input(n, ClientInput::LinkUp);
    bench.run(secs(30));
    assert_eq!(bench.address(n), Some(super::bench::far(100)));
    let refused = |event: &ServerEvent| {
        matches!(event, ServerEvent::Refused { reason: Refusal::WrongSubnet, .. })
    };
    assert!(bench.events.iter().any(refused));
}

#[test]
fn windows_95_keeps_its_node_type_until_the_next_start() {
    for (profile, after_renewal) in
        [(ClientProfile::w95(), NodeType::H), (ClientProfile::nt40(), NodeType::P)]
    {
        let mut bench = Bench::w2k();
        let n = bench.boot(profile, false);
        bench.run(HOUR);
        let mut changed = config(DhcpProfile::w2k());
        changed.options.set(OptionCode::NetBiosNodeType, &[2]);
        bench
            .server
            .as_mut()
            .expect("it runs")
            .configure(changed)
            .expect("the configuration is valid");
        let node_type =
            |bench: &Bench| bench.hosts[n].client.lease().and_then(|lease| lease.options.node_type);
        bench.run(HOUR * 4);
        assert_eq!(node_type(&bench), Some(after_renewal));
        bench.restart(n);
        bench.run(secs(5));
        assert_eq!(node_type(&bench), Some(NodeType::P));
    }
}
