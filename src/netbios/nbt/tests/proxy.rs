//! Tests of the WINS proxy agent.

use super::*;

const FAR: Ipv4Addr = Ipv4Addr::new(10, 9, 0, 1);

fn proxy(wins: Does) -> Rig {
    Rig::bare(NbtProfile { proxy: true, ..NbtProfile::nt40(6) }, NodeType::H, &[(PRIMARY, wins)])
}

/// Delivers a broadcast to the proxy and returns the destinations of the packets that it sends in
/// response.
fn overhear(rig: &mut Rig, write: impl FnOnce(&mut Vec<u8>)) -> Vec<Option<Ipv4Addr>> {
    let mut bytes = Vec::new();
    write(&mut bytes);
    let subnet =
        OwnSubnet { network: Ipv4Addr::new(10, 0, 0, 0), mask: Ipv4Addr::new(255, 255, 255, 0) };
    rig.input(NbtInput::Overheard { from: SocketAddrV4::new(OTHER, 137), subnet, bytes: &bytes });
    rig.sent.drain(..).map(|sent| sent.to).collect()
}

fn query(rig: &mut Rig, text: &str) -> Vec<Option<Ipv4Addr>> {
    overhear(rig, |to| compose::query(1, &name(text), &ScopeId::none(), true, to))
}

#[test]
fn it_answers_the_second_try_and_only_for_hosts_of_other_subnets() {
    for (wins, second) in [
        (Does::Knows(FAR), &[Some(OTHER)][..]),
        (Does::Knows(THIRD), &[]),
        (Does::Knows(Ipv4Addr::BROADCAST), &[]),
        (Does::Grants(DAYS_6), &[Some(PRIMARY)]),
        (Does::Nothing, &[]),
    ] {
        let mut rig = proxy(wins);
        assert_eq!(query(&mut rig, "FILES"), [Some(PRIMARY)], "{wins:?}");
        assert_eq!(query(&mut rig, "FILES"), second, "{wins:?}");
    }
}

#[test]
fn it_registers_nobody_and_forgets_what_is_released() {
    let mut rig = proxy(Does::Knows(FAR));
    query(&mut rig, "FILES");
    let (name, scope, nb_flags) =
        (&name("FILES"), &ScopeId::none(), NbFlags::new(false, NodeType::B));
    let claim =
        compose::Claim { id: 1, name, scope, nb_flags, address: OTHER, ttl: 0, broadcast: true };
    assert_eq!(overhear(&mut rig, |to| compose::registration(&claim, to)), []);
    assert_eq!(overhear(&mut rig, |to| compose::release(&claim, to)), []);
    assert_eq!(query(&mut rig, "FILES"), [Some(PRIMARY)]);
}

#[test]
fn a_flood_leaves_room_for_its_own_look_ups() {
    let mut rig = proxy(Does::Nothing);
    (0..QUERIES_MAX).for_each(|n| drop(query(&mut rig, &format!("N{n}"))));
    rig.set(PRIMARY, Does::Knows(FAR));
    assert_eq!(rig.resolve(name("FILES")).1, Some(FAR));
}
