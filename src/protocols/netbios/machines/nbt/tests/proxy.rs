//! Tests of the WINS proxy agent.

use super::*;

const FAR: Ipv4Addr = Ipv4Addr::new(10, 9, 0, 1);

fn proxy(wins: ServerBehavior) -> Rig {
    Rig::bare(NbtProfile { proxy: true, ..sp6() }, NodeType::H, &[(PRIMARY, wins)])
}

/// Delivers a broadcast to the proxy and returns the destinations of the packets that it sends in
/// response.
fn sniff(rig: &mut Rig, write: impl FnOnce(&mut Vec<u8>)) -> Vec<Option<Ipv4Addr>> {
    let mut bytes = Vec::new();
    write(&mut bytes);
    let subnet =
        OwnSubnet { network: Ipv4Addr::new(10, 0, 0, 0), mask: Ipv4Addr::new(255, 255, 255, 0) };
    rig.input(NbtInput::Sniffed { from: SocketAddrV4::new(OTHER, 137), subnet, bytes: &bytes });
    rig.sent.drain(..).map(|sent| sent.to).collect()
}

fn query(rig: &mut Rig, text: &str) -> Vec<Option<Ipv4Addr>> {
    sniff(rig, |to| compose::query(1, &name(text), &ScopeId::none(), true, to))
}

#[test]
fn it_answers_the_second_try_and_only_for_hosts_of_other_subnets() {
    for (wins, second) in [
        (Knows(FAR), &[Some(OTHER)][..]),
        (Knows(THIRD), &[]),
        (Knows(Ipv4Addr::BROADCAST), &[]),
        (GRANTS, &[Some(PRIMARY)]),
        (Silent, &[]),
    ] {
        let mut rig = proxy(wins);
        assert_eq!(query(&mut rig, "FILES"), [Some(PRIMARY)], "{wins:?}");
        assert_eq!(query(&mut rig, "FILES"), second, "{wins:?}");
    }
}

#[test]
fn it_registers_no_names_and_forgets_released_ones() {
    let mut rig = proxy(Knows(FAR));
    query(&mut rig, "FILES");
    let (name, scope, nb_flags) =
        (name("FILES"), ScopeId::none(), NbFlags::new(false, NodeType::B));
    let claim = compose::Claim { nb_flags, ..claim_by_other(1, &name, &scope, false) };
    assert_eq!(sniff(&mut rig, |to| compose::registration(&claim, to)), []);
    assert_eq!(sniff(&mut rig, |to| compose::release(&claim, to)), []);
    assert_eq!(query(&mut rig, "FILES"), [Some(PRIMARY)]);
}

#[test]
fn a_flood_is_passed_on_and_does_not_hinder_its_own_lookups() {
    let mut rig = proxy(Silent);
    for n in 0..300 {
        assert_eq!(query(&mut rig, &format!("N{n}")), [Some(PRIMARY)]);
    }
    rig.set(PRIMARY, Knows(FAR));
    assert_eq!(rig.resolve(name("FILES")).1, Some(FAR));
}
