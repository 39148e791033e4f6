//! Tests of every row in the name defence table, and of conflict and release demands.

use super::*;

fn rig(profile: NbtProfile) -> Rig {
    let mut rig = Rig::booted(profile, NodeType::H, &[(PRIMARY, GRANTS)]);
    rig.run(at(10_000));
    rig.sent.clear();
    rig.outputs.clear();
    rig
}

/// Returns the flags of the client's responses to a claim, a broadcast query and a unicast query
/// for `text`.
fn reactions(rig: &mut Rig, text: &str, group: bool) -> [Option<u16>; 3] {
    let (about, scope) = (name(text), ScopeId::none());
    let mut react = |broadcast: bool, write: &dyn Fn(&mut Vec<u8>)| {
        rig.sent.clear();
        rig.datagram(OTHER, broadcast, write);
        assert!(rig.sent.len() <= 1);
        rig.sent.first().map(|sent| {
            assert_eq!((sent.to, sent.id), (Some(OTHER), 77));
            sent.flags.0
        })
    };
    let claim = claim_by_other(77, &about, &scope, group);
    [
        react(true, &|out| compose::registration(&claim, out)),
        react(true, &|out| compose::query(77, &about, &scope, true, out)),
        react(false, &|out| compose::query(77, &about, &scope, false, out)),
    ]
}

const REFUSED: Option<u16> = Some(0xAD86);
const YES: Option<u16> = Some(0x8500);
const NO: Option<u16> = Some(0x8503);

#[test]
fn each_state_answers_as_the_table_says() {
    let mut rig = rig(sp6());
    assert_eq!(reactions(&mut rig, "CLIENT-1", false), [REFUSED, YES, YES]);
    assert_eq!(reactions(&mut rig, "CLIENT-1", true), [REFUSED, YES, YES]);
    assert_eq!(reactions(&mut rig, "CORP#1E", false), [REFUSED, YES, YES]);
    assert_eq!(reactions(&mut rig, "CORP#1E", true), [None, YES, YES]);
    assert_eq!(reactions(&mut rig, "ABSENT", false), [None, None, NO]);
    rig.add_name("*STAR");
    assert_eq!(reactions(&mut rig, "*STAR", false), [None, YES, YES]);
    let index = rig.client.find(&name("CLIENT-1")).unwrap();
    rig.client.lose_name(index, 4319, OTHER, &mut Outbox::default());
    assert_eq!(reactions(&mut rig, "CLIENT-1", false), [None, None, NO]);
    rig.set(PRIMARY, Silent);
    rig.add_name("NEW");
    assert_eq!(reactions(&mut rig, "NEW", false), [None, None, NO]);
}

fn demands(rig: &mut Rig, from: Ipv4Addr, about: NetbiosName, release: bool, broadcast: bool) {
    let scope = ScopeId::none();
    let claim =
        compose::Claim { address: from, broadcast, ..claim_by_other(9, &about, &scope, false) };
    rig.datagram(from, broadcast, |out| match release {
        true => compose::release(&claim, out),
        false => {
            // A conflict demand has the form of a response, with a zero TTL and address (RFC 1002 4.2.8).
            let entry = NbEntry { flags: claim.nb_flags, address: Ipv4Addr::UNSPECIFIED };
            compose::registration_response(9, Rcode::Conflict, &about, &scope, 0, entry, out);
        }
    });
}

// rule: challenge/demand-effect, client/conflict
#[test]
fn demands_take_a_name_away() {
    for (release, broadcast) in [(true, false), (false, true), (false, false)] {
        let mut rig = rig(sp6());
        demands(&mut rig, OTHER, name("CLIENT-1"), release, broadcast);
        assert_eq!(rig.state(name("CLIENT-1")), Some(NameState::Conflict));
        assert_eq!(rig.events(), [(4320, name("CLIENT-1"))]);
    }
}

#[test]
fn a_rival_that_releases_its_own_claim_takes_nothing_away() {
    let mut rig = rig(sp6());
    demands(&mut rig, OTHER, name("CLIENT-1"), true, true);
    assert!(rig.outputs.is_empty());
}

#[test]
fn a_group_survives_the_release_of_a_member_and_the_switch_stops_strangers() {
    let mut rig1 = rig(sp6());
    demands(&mut rig1, OTHER, name("CORP#1E"), true, true);
    assert!(rig1.outputs.is_empty());
    let mut rig2 = rig(NbtProfile { ignores_foreign_demands: true, ..NbtProfile::w2k() });
    demands(&mut rig2, OTHER, name("CLIENT-1"), false, false); // Q269239
    assert!(rig2.outputs.is_empty());
    demands(&mut rig2, PRIMARY, name("CLIENT-1"), false, false);
    assert_eq!(rig2.state(name("CLIENT-1")), Some(NameState::Conflict));
}

/// Returns the response to a node status request.
fn node_status(rig: &mut Rig) -> Vec<u8> {
    let mut request = Vec::new();
    compose::node_status_request(3, &NetbiosName::ANY, &ScopeId::none(), false, &mut request);
    let mut out = Outbox::default();
    let from = SocketAddrV4::new(OTHER, 137);
    let input = NbtInput::Datagram { from, broadcast: false, bytes: &request };
    rig.client.handle(input, Now { time: rig.now, wall: WallTime::default() }, &mut out);
    let NbtOutput::Send { bytes, .. } = out.items[0] else { panic!("no answer") };
    out.bytes(bytes).to_vec()
}

#[test]
fn node_status_lists_only_the_names_that_fit_into_a_frame() {
    let mut rig = rig(sp6());
    for number in 0..100 {
        rig.add_name(&format!("ALIAS-{number}#20"));
    }
    rig.run(at(20_000));
    assert_eq!(node_status(&mut rig).len(), 145 - 42 + 18 * 76);
}

#[test]
fn node_status_lists_the_names() {
    let bytes = node_status(&mut rig(sp6()));
    assert_eq!(bytes.len(), 145 - 42 + 18 * 5);
    let packet = NamePacket::decode(&bytes).unwrap();
    let status = packet.answer.as_ref().and_then(|record| record.node_status()).unwrap();
    assert_eq!(status.names().next().unwrap().name, name("CLIENT-1#00"));
}
