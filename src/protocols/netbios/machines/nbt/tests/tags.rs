//! Checks tagged server lists against measurements of `wins server = a:S1 a:S2 b:S3`.

use super::*;

const YES: ServerBehavior = Knows(OTHER);
const NO: ServerBehavior = GRANTS;

fn tagged(behaviors: [ServerBehavior; 3]) -> Rig {
    let servers = Vec::from_iter([PRIMARY, SECONDARY, THIRD].into_iter().zip(behaviors));
    let mut rig = Rig::bare(NbtProfile::samba(), NodeType::P, &servers);
    let tags = vec![vec![PRIMARY, SECONDARY], vec![THIRD]];
    let config = Arc::new(NbtConfig { tags, ..NbtConfig::clone(rig.client.config()) });
    rig.input(NbtInput::Configure { config });
    rig
}

/// Lists the requests about `text` as `SERVER@SECOND`, counted from the first request.
fn requests(rig: &Rig, text: &str, opcode: Opcode) -> String {
    let all = rig.about(name(text), opcode);
    let show = |&(millis, to): &(u64, Option<Ipv4Addr>)| {
        format!("{}@{}", to.expect("a server").octets()[3], (millis - all[0].0) / 1000)
    };
    Vec::from_iter(all.iter().map(show)).join(" ")
}

#[test]
fn lookups_follow_the_measurements() {
    for (behaviors, first, second, is_found, millis) in [
        ([YES, YES, YES], "1@0 3@0", "1@0 3@0", true, 0),
        ([NO, YES, NO], "1@0 3@0", "1@0 3@0", false, 0),
        ([NO, NO, YES], "1@0 3@0", "1@0 3@0", true, 0),
        ([Silent, YES, NO], "1@0 3@0 1@1 2@2", "2@0 3@0", true, 2000),
        ([Silent, NO, YES], "1@0 3@0", "1@0 3@0", true, 0),
        ([NO, NO, Silent], "1@0 3@0 3@1", "1@0", false, 2000),
        ([Silent, Silent, Silent], "1@0 3@0 1@1 3@1 2@2 2@3", "", false, 4000),
    ] {
        let mut rig = tagged(behaviors);
        let (took, address, _) = rig.resolve(name("ONE"));
        assert_eq!((took, address.is_some()), (millis, is_found), "{behaviors:?}");
        assert_eq!(rig.resolve(name("TWO")).0, 0, "{behaviors:?}");
        assert_eq!(["ONE", "TWO"].map(|name| requests(&rig, name, Opcode::Query)), [first, second]);
    }
}

#[test]
fn each_tag_receives_registrations_and_fails_over_alone() {
    for (behaviors, wanted) in [
        ([GRANTS, GRANTS, GRANTS], "1@0 3@0"),
        ([Silent, GRANTS, GRANTS], "1@0 3@0 1@5 1@10 1@15 2@22"),
        ([GRANTS, GRANTS, Silent], "1@0 3@0 3@5 3@10 3@15"),
    ] {
        let mut rig = tagged(behaviors);
        rig.add_name("OWN");
        rig.run(at(60_000));
        assert_eq!(requests(&rig, "OWN", Opcode::MultihomedRegistration), wanted);
    }
}

#[test]
fn each_tag_receives_refreshes_and_releases() {
    let mut rig = tagged([GRANTS; 3]);
    rig.add_name("OWN");
    rig.run(at(30 * 60_000));
    rig.input(NbtInput::RemoveName { name: name("OWN") });
    for opcode in [Opcode::Refresh, Opcode::Release] {
        assert_eq!(requests(&rig, "OWN", opcode), "1@0 3@0");
    }
}

#[test]
fn a_refusal_by_any_tag_is_a_conflict() {
    let mut rig = tagged([GRANTS, GRANTS, Refuses]);
    rig.add_name("OWN");
    assert_eq!(rig.state(name("OWN")), Some(NameState::Conflict));
}
