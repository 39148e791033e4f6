//! Tests of lookups: their order, their timeouts (RFC 1001 15.3, NameSrvQueryTimeout and related
//! values) and the cache.

use super::*;

fn give_up(profile: NbtProfile, node: NodeType, servers: &Servers) -> u64 {
    let mut rig = Rig::bare(profile, node, servers);
    let (millis, found, _) = rig.resolve(name("ABSENT"));
    assert_eq!(found, None);
    millis
}

#[test]
fn giving_up_takes_as_long_as_the_node_type_says() {
    assert_eq!(give_up(sp6(), NodeType::B, &[]), 2_250);
    assert_eq!(give_up(sp6(), NodeType::P, &BOTH_SILENT[..1]), 4_500);
    assert_eq!(give_up(sp6(), NodeType::P, BOTH_SILENT), 9_000);
    assert_eq!(give_up(sp6(), NodeType::H, BOTH_SILENT), 11_250);
    assert_eq!(give_up(sp6(), NodeType::M, BOTH_SILENT), 11_250);
}

#[test]
fn after_all_servers_were_silent_only_the_subnet_is_asked_for_a_while() {
    let mut rig = Rig::bare(sp6(), NodeType::H, BOTH_SILENT);
    assert_eq!(rig.resolve(name("A")).0, 11_250);
    assert_eq!(rig.resolve(name("B")).0, 2_250); // down since 9.0 s, until 24.0 s
    rig.run(at(23_999));
    assert_eq!(rig.resolve(name("C")), (2_250, None, AnswerSource::Broadcast));
    assert_eq!(rig.resolve(name("D")).0, 11_250);
    let mut rig = Rig::bare(sp6(), NodeType::P, BOTH_SILENT);
    assert_eq!(rig.resolve(name("A")).0, 9_000);
    assert_eq!(rig.resolve(name("B")), (0, None, AnswerSource::NotAsked));
}

// rule: client/35-secondary
#[test]
fn a_negative_response_forwards_the_query_depending_on_the_version() {
    assert_eq!(give_up(sp6(), NodeType::H, BOTH_GRANT), 2_250);
    assert_eq!(give_up(NbtProfile::nt40(4), NodeType::H, BOTH_GRANT), 5_250); // Q219357
    assert_eq!(give_up(NbtProfile::nt40(4), NodeType::P, BOTH_GRANT), 3_000);
    let one_knows = [(PRIMARY, GRANTS), (SECONDARY, Knows(OTHER))];
    let ask = |profile| {
        let mut rig = Rig::bare(profile, NodeType::P, &one_knows);
        let answer = rig.resolve(name("FILES"));
        assert_eq!(rig.client.current_server(), Some(PRIMARY), "a no is no silence");
        answer
    };
    let found = Some(OTHER);
    assert_eq!(ask(NbtProfile::nt35()), (0, None, AnswerSource::Wins(PRIMARY))); // Q137780
    assert_eq!(ask(NbtProfile::nt351()), (0, found, AnswerSource::Wins(SECONDARY)));
    assert_eq!(ask(NbtProfile::nt40(2)), (0, None, AnswerSource::Wins(PRIMARY))); // Q222840
    assert_eq!(ask(NbtProfile::nt40(3)), (1_500, found, AnswerSource::Wins(SECONDARY)));
    assert_eq!(ask(NbtProfile::nt40(5)), (0, found, AnswerSource::Wins(SECONDARY)));
}

#[test]
fn the_list_is_as_long_as_the_version_reads() {
    let three = [BOTH_SILENT[0], BOTH_SILENT[1], (THIRD, Knows(OTHER))];
    let mut old = Rig::bare(sp6(), NodeType::P, &three);
    assert_eq!(old.resolve(name("FILES")).1, None);
    let mut new = Rig::bare(NbtProfile::w2k(), NodeType::P, &three);
    assert_eq!(new.resolve(name("FILES")), (9_000, Some(OTHER), AnswerSource::Wins(THIRD)));
}

#[test]
fn a_silent_server_in_use_is_left() {
    let servers = [(PRIMARY, Silent), (SECONDARY, Knows(OTHER))];
    let mut rig = Rig::bare(sp6(), NodeType::H, &servers);
    assert_eq!(rig.resolve(name("A")), (4_500, Some(OTHER), AnswerSource::Wins(SECONDARY)));
    assert_eq!(rig.client.current_server(), Some(SECONDARY));
    assert_eq!(rig.resolve(name("B")).0, 0);
    rig.set(PRIMARY, Knows(OTHER));
    rig.set(SECONDARY, Silent);
    assert_eq!(rig.resolve(name("C")).0, 4_500);
    assert_eq!(rig.switches(), [(9_000, PRIMARY)]); // Q247559: at once, before the primary answered
}

#[test]
fn wack_stops_the_retries() {
    let mut rig = Rig::bare(sp6(), NodeType::P, &[(PRIMARY, Wacks(7))]);
    assert_eq!(rig.resolve(name("A")).0, 21_000);
}

#[test]
fn answers_live_in_the_cache_for_their_time() {
    for (profile, seconds) in [(sp6(), 660), (NbtProfile::w2k(), 600)] {
        let mut rig = Rig::bare(profile, NodeType::H, &[(PRIMARY, Knows(OTHER))]);
        assert_eq!(rig.resolve(name("FILES")).2, AnswerSource::Wins(PRIMARY));
        rig.run(at(seconds * 1000 - 1));
        assert_eq!(rig.resolve(name("FILES")), (0, Some(OTHER), AnswerSource::Cache));
        rig.run(at(seconds * 1000));
        assert_eq!(rig.resolve(name("FILES")).2, AnswerSource::Wins(PRIMARY));
        rig.input(NbtInput::Purge);
        assert_eq!(rig.client.cached().len(), 0);
    }
}

#[test]
fn the_cache_is_bounded_and_forgets_the_oldest() {
    let profile = NbtProfile { cache_capacity: 2, ..NbtProfile::w2k() };
    let mut rig = Rig::bare(profile, NodeType::P, &[(PRIMARY, Knows(OTHER))]);
    for (i, text) in ["B", "C", "A"].into_iter().enumerate() {
        rig.run(at(i as u64 * 1000));
        rig.resolve(name(text));
    }
    assert_eq!(rig.client.cached().len(), 2);
    assert_eq!(rig.resolve(name("C")).2, AnswerSource::Cache);
    assert_eq!(rig.resolve(name("A")).2, AnswerSource::Cache);
    assert_eq!(rig.resolve(name("B")).2, AnswerSource::Wins(PRIMARY));
}

#[test]
fn lookups_of_one_name_share_one_query() {
    let mut rig = Rig::bare(sp6(), NodeType::B, &[]);
    rig.input(NbtInput::Resolve { request: 1, name: name("A") });
    rig.input(NbtInput::Resolve { request: 2, name: name("A") });
    let id = rig.sent[0].id;
    let entries = [NbEntry { flags: NbFlags::default(), address: OTHER }];
    let scope = ScopeId::none();
    let answer = |rig: &mut Rig, id: u16, about: &str| {
        let (who, about) = (Responder::EndNode, name(about));
        rig.datagram(OTHER, false, |out| {
            compose::positive_query_response(id, who, &about, &scope, 0, &entries, out);
        });
    };
    answer(&mut rig, id.wrapping_add(9), "A");
    answer(&mut rig, id, "B");
    assert_eq!((rig.outputs.len(), rig.client.stray_responses), (0, 2));
    answer(&mut rig, id, "A");
    assert_eq!(rig.outputs.len(), 2);
    answer(&mut rig, id, "A");
    assert_eq!((rig.outputs.len(), rig.client.stray_responses), (2, 3));
    assert_eq!((rig.sent.len(), rig.client.next_deadline()), (1, None));
}

#[test]
fn own_names_need_no_packet() {
    let mut rig = Rig::booted(NbtProfile::w2k(), NodeType::B, &[]);
    rig.run(at(60_000));
    assert_eq!(rig.resolve(name("CLIENT-1")), (0, Some(ME), AnswerSource::Local));
}

/// Checks that a negative response is accepted only if it contains the queried name. This must also
/// work when the header's record count is zero, as in responses from Microsoft's servers.
#[test]
fn a_negative_response_is_accepted_only_for_the_queried_name() {
    let (asked, other) = (name("ABSENT"), name("OTHERONE"));
    for counted in [0, 1] {
        let mut rig = Rig::bare(sp6(), NodeType::P, &BOTH_SILENT[..1]);
        rig.input(NbtInput::Resolve { request: 5, name: asked });
        let query = rig.sent.last().expect("a query");
        let (id, flags) = (query.id, query.flags);
        let mut refuse = |name: &NetbiosName| {
            rig.outputs.clear();
            rig.datagram(PRIMARY, false, |out| {
                let (who, scope) = (Responder::Server, ScopeId::none());
                let rcode = Rcode::NameError;
                compose::negative_query_response(id, who, rcode, name, &scope, flags, out);
                out[7] = counted;
            });
            rig.outputs.len()
        };
        assert_eq!(refuse(&other), 0, "answers counted: {counted}");
        assert_eq!(refuse(&asked), 1, "answers counted: {counted}");
    }
}
