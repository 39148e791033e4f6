//! Tests of server failover in each version.

use super::*;
use winstorm_wire::name_calls::NameCall;

/// For each version: its label, the number of servers it uses, whether a negative response sends a
/// query on, and the minutes until it returns to a primary that was down at startup (`None` if it
/// never returns by itself).
const VERSIONS: [(&str, usize, bool, Option<u64>); 10] = [
    ("wfw", 2, true, None),
    ("w95", 2, true, None),
    ("w98", 12, true, None),
    ("nt35", 2, false, None),
    ("nt351", 2, true, Some(10)),
    ("nt40-sp2", 2, false, Some(10)),
    ("nt40", 2, true, Some(10)),
    ("w2k", 12, true, Some(3 * 24 * 60)),
    ("xp", 12, true, Some(3 * 24 * 60)),
    ("w2k3", 12, true, Some(3 * 24 * 60)),
];

fn with_thirteen(version: &str, behavior: ServerBehavior) -> Rig {
    let servers = Vec::from_iter((1..=13).map(|n| (Ipv4Addr::new(10, 0, 1, n), behavior)));
    Rig::bare(NbtProfile::named(version).expect("a version"), NodeType::P, &servers)
}

#[test]
fn a_query_goes_down_the_list_as_far_as_the_version_does() {
    for (version, used, goes_on, _) in VERSIONS {
        let mut silent = with_thirteen(version, Silent);
        assert_eq!(silent.resolve(name("FILES")).0, 4500 * used as u64, "{version}");
        let mut ignorant = with_thirteen(version, GRANTS);
        ignorant.resolve(name("FILES"));
        assert_eq!(ignorant.sent.len(), if goes_on { used } else { 1 }, "{version}");
    }
}

#[test]
fn a_claim_finds_the_last_server_and_the_way_back_is_that_of_the_version() {
    for (version, used, _, back) in VERSIONS {
        let mut rig = with_thirteen(version, Silent);
        let (first, last) = (rig.servers[0].0, rig.servers[used - 1].0);
        rig.set(last, GRANTS);
        rig.add_name("FILES");
        rig.run(at(60_000));
        rig.set(first, GRANTS);
        rig.run(at(4 * 86_400_000));
        let (switches, found) = (rig.switches(), 4500 * (used as u64 - 1));
        assert_eq!(switches[0], (found, last), "{version}");
        let failback = back.map(|mins| (found + mins * 60_000, first));
        assert_eq!(switches.get(1).copied(), failback, "{version}");
    }
}

fn samba(behavior: [ServerBehavior; 3]) -> Rig {
    let servers = Vec::from_iter((1..=3).map(|n| Ipv4Addr::new(10, 0, 1, n)).zip(behavior));
    Rig::bare(NbtProfile::samba(), NodeType::H, &servers)
}

/// Returns the time in seconds and the server number of each request since the last call.
fn requests(rig: &mut Rig) -> Vec<(u64, u8)> {
    let sent = rig.sent.drain(..);
    sent.filter_map(|sent| Some((sent.at.nanos() / 1_000_000_000, sent.to?.octets()[3]))).collect()
}

#[test]
fn samba_holds_its_name_without_servers_and_begins_at_the_first_every_twenty_minutes() {
    let mut rig = samba([Silent; 3]);
    rig.add_name("FILES");
    rig.run(at(4000));
    assert!(rig.client.holds_on(&name("FILES"), None));
    rig.run(at(1_200_000));
    let expected = [(4, 1), (9, 1), (14, 1), (19, 1), (26, 2), (31, 2), (38, 3), (43, 3)];
    assert_eq!(requests(&mut rig), expected);
    rig.set(rig.servers[1].0, GRANTS);
    rig.run(at(2_500_000));
    assert_eq!(requests(&mut rig)[4..], [(1272, 2), (2472, 1), (2479, 2)]);
}

#[test]
fn samba_programs_accept_negative_responses_and_avoid_a_silent_server_for_ten_minutes() {
    let mut rig = samba([Silent, GRANTS, Knows(OTHER)]);
    for second in [0, 590, 610] {
        rig.run(at(second * 1000));
        assert_eq!(rig.resolve(name("FILES")).1, None);
    }
    let expected = [(0, 1), (1, 1), (2, 2), (590, 2), (610, 1), (611, 1), (612, 2)];
    assert_eq!(requests(&mut rig), expected);
}

#[test]
fn nmbd_asks_one_server_even_while_programs_ask_none() {
    let mut rig = samba([Silent; 3]);
    for asked in [6, 0] {
        rig.resolve(name("FILES"));
        assert_eq!(requests(&mut rig).len(), asked);
    }
    rig.run(at(100_000));
    rig.input(NbtInput::Call(NameCall::Resolve { request: 1, name: name("CORP#1B"), adapter: 0 }));
    rig.run(at(200_000));
    assert_eq!(requests(&mut rig), [(100, 1), (105, 1), (110, 1), (115, 1)]);
}
