//! Tests of calls from another service on the host, and of the packets that real systems send for
//! them.

use super::*;
use winstorm_wire::name_calls::{FoundDomainMaster, NameCall, NameReply};
use winstorm_wire::name_service::{NameFlags, NodeStatistics, NodeStatusName};

const WINS: &Servers = &[(PRIMARY, GRANTS)];

fn master() -> NetbiosName {
    name("CORP#1D")
}

impl Rig {
    fn call(&mut self, call: NameCall) {
        self.input(NbtInput::Call(call));
    }

    fn claim_master(&mut self, adapter: u8) {
        self.call(NameCall::Claim { name: master(), group: false, adapter });
    }

    /// Returns the replies since the last call, with their times in milliseconds.
    fn replies(&mut self) -> Vec<(u64, NameReply)> {
        let replies = self.outputs.drain(..).filter_map(|(at, output)| match output {
            NbtOutput::Reply(reply) => Some((at.nanos() / 1_000_000, *reply)),
            _ => None,
        });
        replies.collect()
    }

    /// Makes a neighbour answer the last request as a server with the given behaviour would.
    fn neighbour(&mut self, behavior: ServerBehavior) {
        let Sent { id, name, .. } = *self.sent.last().expect("a request");
        let entry = NbEntry { flags: NbFlags::new(false, NodeType::B), address: OTHER };
        let (scope, who) = (&ScopeId::none(), Responder::EndNode);
        self.datagram(OTHER, false, |to| match behavior {
            Refuses => {
                compose::registration_response(id, Rcode::Active, &name, scope, 0, entry, to)
            }
            _ => compose::positive_query_response(id, who, &name, scope, 0, &[entry], to),
        });
    }
}

#[test]
fn the_subnet_decides_about_1d_and_a_refused_claim_can_be_made_again() {
    let mut rig = Rig::bare(NbtProfile::xp(), NodeType::H, WINS);
    rig.claim_master(0);
    rig.neighbour(Refuses);
    assert_eq!(rig.replies(), [(0, NameReply::Refused { name: master(), adapter: 0, by: OTHER })]);
    assert_eq!(rig.state(master()), None);
    rig.sent.clear();
    rig.claim_master(0);
    rig.claim_master(0);
    rig.run(at(5000));
    assert_eq!(rig.replies(), [(3000, NameReply::Held { name: master(), adapter: 0 })]);
    rig.call(NameCall::Release { name: master(), adapter: 0 });
    let flags = Vec::from_iter(rig.sent.iter().map(|sent| sent.flags.0));
    assert_eq!(flags, [0x2910, 0x2910, 0x2910, 0x2810, 0x2900, 0x3010, 0x3000]);
    assert_eq!(rig.state(master()), None);
}

#[test]
fn each_adapter_has_a_1d_name_of_its_own() {
    let [far, far_neighbour] = [7, 9].map(|n| Ipv4Addr::new(10, 0, 1, n));
    let mut rig = Rig::with(&workstation(), &[ME, far], NbtProfile::w2k(), NodeType::H, WINS);
    rig.input(NbtInput::Boot);
    rig.claim_master(1);
    rig.claim_master(0);
    rig.neighbour(Refuses);
    rig.run(at(9000));
    assert_eq!(rig.replies()[1..], [(3000, NameReply::Held { name: master(), adapter: 1 })]);
    rig.sent.clear();
    for asker in [OTHER, far_neighbour] {
        rig.datagram(asker, true, |to| compose::query(1, &master(), &ScopeId::none(), true, to));
    }
    let answers = Vec::from_iter(rig.sent.iter().map(|sent| (sent.to, sent.record)));
    assert_eq!(answers, [(Some(far_neighbour), Some((far, 300_000)))]);
}

#[test]
fn a_name_that_the_host_has_anyway_is_held_at_once_and_stays() {
    let mut rig = Rig::booted(NbtProfile::w2k(), NodeType::H, WINS);
    rig.run(at(9000));
    let (name, adapter) = (name("CORP#1E"), 0);
    rig.call(NameCall::Claim { name, group: true, adapter });
    assert_eq!(rig.replies(), [(9000, NameReply::Held { name, adapter })]);
    rig.call(NameCall::Release { name, adapter });
    rig.call(NameCall::Release { name, adapter });
    assert!(rig.client.holds_on(&name, None));
}

#[test]
fn the_master_is_never_taken_from_the_cache() {
    for (name, asked) in [(master(), 2), (name("FILES"), 1)] {
        let mut rig = Rig::bare(NbtProfile::w2k(), NodeType::B, &[]);
        for request in 0..2 {
            rig.call(NameCall::Resolve { request, name, adapter: 0 });
            rig.neighbour(Knows(OTHER));
            assert_eq!(rig.outputs.len(), 1, "programs hear nothing of it");
            let (addresses, group, by_broadcast) = (vec![OTHER], false, true);
            let found = NameReply::Resolved { request, name, addresses, group, by_broadcast };
            assert_eq!(rig.replies(), [(0, found)]);
        }
        assert_eq!(rig.sent.len(), asked);
    }
}

#[test]
fn domain_masters_are_those_that_wins_names_and_that_answer() {
    let mut rig = Rig::bare(NbtProfile::w2k(), NodeType::M, &[(PRIMARY, Knows(OTHER))]);
    rig.call(NameCall::DomainMasters { request: 1 });
    rig.run(at(5000));
    assert_eq!(rig.replies(), [(4500, NameReply::DomainMasters { request: 1, masters: vec![] })]);
    rig.call(NameCall::DomainMasters { request: 2 });
    let table = [("FAR#00", true), ("PDC#00", false), ("FAR#1B", false)].map(|(text, group)| {
        NodeStatusName { name: name(text), flags: NameFlags::active(group, NodeType::H) }
    });
    let (last, rest) = (*rig.sent.last().expect("a request"), NodeStatistics::new([0; 6]));
    rig.datagram(OTHER, false, |to| {
        compose::node_status_response(last.id, &last.name, &ScopeId::none(), &table, &rest, to)
    });
    let masters =
        vec![FoundDomainMaster { domain: table[2].name, computer: table[1].name, address: OTHER }];
    assert_eq!(rig.replies(), [(5000, NameReply::DomainMasters { request: 2, masters })]);
}

#[test]
fn samba_broadcasts_in_pairs_answers_twice_and_leaves_in_silence() {
    let mut rig = Rig::bare(NbtProfile::samba(), NodeType::H, WINS);
    rig.claim_master(0);
    rig.run(at(900_000));
    let claims = rig.about(master(), Opcode::Registration);
    assert_eq!(claims, [0, 2000, 2000, 4000].map(|at| (at, None)));
    assert!(rig.sent.drain(..).all(|sent| sent.record == Some((ME, 0))));
    assert_eq!(rig.replies()[0].0, 4000);
    rig.datagram(OTHER, true, |to| compose::query(1, &master(), &ScopeId::none(), true, to));
    rig.input(NbtInput::ShutDown);
    assert_eq!(Vec::from_iter(rig.sent.iter().map(|sent| sent.record)), [Some((ME, 259_200)); 2]);
}
