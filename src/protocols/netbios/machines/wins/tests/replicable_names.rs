//! A hardened server stores exactly the names that reach a replication partner unchanged.

use super::*;
use crate::machines::wins::core::Ctx;
use crate::machines::wins::replication::apply::{admit_replica, apply, from_wire, to_wire};
use crate::machines::wire::replication::{ReplicaRecord, ReplicationBody};
use proptest::prelude::*;
use winstorm_wire::Suffix;

/// The ways in which a name enters a database.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Entrance {
    Registration,
    Refresh,
    MultihomedRegistration,
    StaticMapping,
    DynamicRecord,
    RestoredRecord,
    Replica,
    DatabaseFile,
}

const ENTRANCES: [Entrance; 8] = [
    Entrance::Registration,
    Entrance::Refresh,
    Entrance::MultihomedRegistration,
    Entrance::StaticMapping,
    Entrance::DynamicRecord,
    Entrance::RestoredRecord,
    Entrance::Replica,
    Entrance::DatabaseFile,
];

/// Generates any 16 bytes. The byte that the codec treats specially is frequent at both ends.
fn any_name() -> impl Strategy<Value = NetbiosName> {
    let end = || prop_oneof![2 => any::<u8>(), 1 => Just(Suffix::DOMAIN_MASTER.0)];
    (any::<[u8; 16]>(), end(), end()).prop_map(|(mut bytes, first, last)| {
        bytes[0] = first;
        bytes[15] = last;
        NetbiosName::from_bytes(bytes)
    })
}

/// Generates scopes that fit in a name service packet: none, short ones of any bytes, and ones whose
/// length is near the limit of a database.
fn any_scope() -> impl Strategy<Value = ScopeId> {
    let byte = prop_oneof![9 => any::<u8>(), 1 => Just(0)];
    let short = prop::collection::vec(byte, 1..12);
    let long = (ScopeId::STORED_MAX - 2..=ScopeId::STORED_MAX + 2)
        .prop_map(|length| b"LABORATORY.".iter().copied().cycle().take(length).collect());
    prop_oneof![2 => Just(Vec::new()), 2 => short, 1 => long]
        .prop_filter_map("a label is empty", |text| ScopeId::new(&text).ok())
}

fn record_of(name: NetbiosName, scope: &ScopeId) -> NameRecord {
    NameRecord { name, scope: scope.clone(), ..unique_record("A", 1) }
}

/// Sends `record` through the codec, and returns whether the receiver stores the same name.
fn arrives_unchanged(record: &NameRecord) -> bool {
    let response = Message::records_response(7, vec![to_wire(record, record.owner)]);
    let bytes = encoded(|buf| response.encode(buf));
    let ReplicationBody::RecordsResponse(received) = Message::decode(&bytes).unwrap().body else {
        panic!("a response is decoded as a response");
    };
    let stored = from_wire(&received[0], record.owner, &nt40(), WALL).unwrap();
    // The field is a zero-terminated string, so a receiver need not read past a zero byte.
    let scope = stored.scope.as_bytes().split(|&byte| byte == 0).next().unwrap();
    stored.name == record.name && scope == record.scope.as_bytes()
}

/// Offers `record` to a new server, and returns the records that the server then has.
fn offer(record: &NameRecord, entrance: Entrance, policy: Option<Policy>) -> Vec<NameRecord> {
    let mut bench = Bench::new(nt40());
    if entrance == Entrance::DatabaseFile {
        bench.server.core.put(record.clone(), &mut bench.out);
    }
    bench.give(WinsInput::Stop);
    if let Some(policy) = policy {
        bench.server.set_policy(policy);
    }
    bench.tickets = 0;
    bench.give(WinsInput::Start);

    let (name, scope, addresses) = (record.name, record.scope.clone(), vec![host(1)]);
    let claim = claim(1, &record.name, &record.scope);
    match entrance {
        Entrance::Registration => {
            bench.request(host(1), &encoded(|buf| compose::registration(&claim, buf)));
        }
        Entrance::Refresh => {
            bench.request(host(1), &encoded(|buf| compose::refresh(&claim, buf)));
        }
        Entrance::MultihomedRegistration => {
            bench.request(host(1), &encoded(|buf| compose::multihomed_registration(&claim, buf)));
        }
        Entrance::StaticMapping => {
            let mapping = StaticMapping {
                scope,
                exact: true,
                ..StaticMapping::new(name, StaticType::Unique, addresses)
            };
            bench.give(WinsInput::Operator(OperatorAction::AddStatic(mapping)));
        }
        Entrance::DynamicRecord => {
            bench.give(WinsInput::Operator(OperatorAction::PutRecord(PutRecord {
                name,
                scope,
                kind: Unique,
                state: Active,
                is_static: false,
                owner: None,
                version: None,
                addresses,
                member_owner: None,
            })));
        }
        Entrance::RestoredRecord => {
            let action = OperatorAction::RestoreRecord(Box::new(record.clone()));
            bench.give(WinsInput::Operator(action));
        }
        Entrance::Replica => {
            let ctx =
                &mut Ctx { core: &mut bench.server.core, now: bench.now, out: &mut bench.out };
            let wire = to_wire(record, record.owner);
            if let Some(replica) = admit_replica(&wire, Owner(OTHER), ReplicationScope::All, ctx) {
                apply(replica, ctx);
            }
        }
        Entrance::DatabaseFile => {}
    }
    bench.names().iter().map(|stored| stored.into_owned()).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(256)))]

    #[test]
    fn the_codec_knows_which_names_it_preserves(name in any_name(), scope in any_scope()) {
        let is_unchanged = arrives_unchanged(&record_of(name, &scope));
        prop_assert_eq!(ReplicaRecord::preserves(&name, &scope), is_unchanged);
    }

    #[test]
    fn a_policy_refuses_exactly_the_names_that_would_change(
        name in any_name(),
        scope in any_scope(),
    ) {
        let record = record_of(name, &scope);
        for entrance in ENTRANCES {
            let mut expected = offer(&record, entrance, None);
            expected.retain(arrives_unchanged);
            let stored = offer(&record, entrance, Some(Policy::default()));
            prop_assert_eq!(stored, expected, "{:?}", entrance);
        }
    }
}

#[test]
fn a_simulated_server_accepts_such_a_name_through_every_entrance() {
    let record = record_of(name("PRINTER#20"), &ScopeId::new(b"LAB\0").unwrap());
    assert!(!arrives_unchanged(&record));
    for entrance in ENTRANCES {
        assert_eq!(offer(&record, entrance, None).len(), 1, "{entrance:?}");
    }
}
