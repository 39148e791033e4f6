//! Property test: for any sources, the scenario loads and the server holds all imported records
//! except those listed as differences.
//!
//! Names and addresses come from small sets of edge cases, so that they collide in every way.

use crate::lab::try_load;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SimDuration};
use winstorm_import::facts::*;
use winstorm_import_fixtures::scenarios::{databases, scenario, unwrap_comments};
use winstorm_netbios::wins::{NameKind, RecordState};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

const SERVER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);
const NAMES: &str = "PC1|PC2|PC03|pc1|CORP|CORE|HOSTS|HOST-1|WINS-1|007|A \
                     B|A.B|{n}|{1..2}|*|*X|\"#'\\|10.0.0.2||NET-10";

fn address() -> impl Strategy<Value = Ipv4Addr> {
    let usual =
        (0..3u8, select(&[1, 2, 3, 100, 101, 102, 103, 200][..])).prop_map(|(c, d)| [10, 0, c, d]);
    let odd = select(
        &[
            [10, 0, 1, 0],
            [10, 0, 1, 255],
            [10, 0, 0, 0],
            [127, 0, 0, 1],
            [0, 1, 2, 3],
            [198, 18, 0, 10],
            [255, 255, 255, 1],
        ][..],
    );
    prop_oneof![15 => usual, 1 => odd].prop_map(Ipv4Addr::from)
}

fn word() -> impl Strategy<Value = String> {
    select(Vec::from_iter(NAMES.split('|').map(String::from)))
}

fn name() -> impl Strategy<Value = NetbiosName> {
    // Replication takes a name that begins with 0x1B for a swapped `<1B>` name, and changes it.
    let odd = vec(any::<u8>(), 1..16).prop_filter("begins with 0x1B", |bytes| bytes[0] != 0x1B);
    let bytes = prop_oneof![6 => word().prop_map(String::into_bytes), 1 => odd];
    (bytes, select(&[0, 0, 0x20, 0x20, 3, 0x1B, 0x1C, 0x1D, 0x1E, 0x87][..])).prop_map(
        |(bytes, suffix)| {
            NetbiosName::from_bytes(std::array::from_fn(|at| *bytes.get(at).unwrap_or(&b' ')))
                .with_suffix(Suffix(suffix))
        },
    )
}

fn scope() -> impl Strategy<Value = Option<ScopeId>> {
    option::weighted(
        0.1,
        select(&["NORTH", "a.b", "*"][..])
            .prop_map(|scope| ScopeId::new(scope.as_bytes()).expect("a scope")),
    )
}

fn node_type() -> impl Strategy<Value = Option<NodeType>> {
    option::of(select(&[NodeType::B, NodeType::P, NodeType::M, NodeType::H][..]))
}

fn record() -> impl Strategy<Value = RecordFact> {
    use NameKind::*;
    let kind = select(&[Unique, Unique, Unique, Multihomed, Group, InternetGroup][..]);
    (name(), scope(), kind, vec(address(), 1..4), node_type(), 0..10).prop_map(
        |(name, scope, kind, mut addresses, node_type, sort)| {
            addresses.truncate(if matches!(kind, Unique | Group) { 1 } else { 3 });
            RecordFact {
                scope: scope.unwrap_or_default(),
                kind,
                addresses,
                node_type,
                state: if sort == 0 { RecordState::Tombstone } else { RecordState::Active },
                is_static: sort == 1,
                owner: Some(if sort == 2 { Ipv4Addr::new(10, 0, 1, 2) } else { SERVER }),
                ..RecordFact::new(Citation::default(), name)
            }
        },
    )
}

fn options() -> impl Strategy<Value = OptionFacts> {
    (settled_options(), vec(settled_options(), 0..2)).prop_map(|(options, others)| {
        let (at, unknown, settled_by) = (Citation::default, "the class", "the lease file");
        let other = |options| AlternativeOptions { at: at(), unknown, settled_by, options };
        OptionFacts { alternatives: others.into_iter().map(other).collect(), ..options }
    })
}

fn settled_options() -> impl Strategy<Value = OptionFacts> {
    let servers = || option::of(vec(prop_oneof![Just(SERVER), address()], 0..4));
    let domain = option::of(word().prop_map(|domain| domain.to_lowercase()));
    (
        servers(),
        servers(),
        node_type(),
        scope(),
        option::weighted(0.2, any::<bool>()),
        option::of(address()),
        domain,
    )
        .prop_map(|(wins, dns, node_type, netbios_scope, netbios, router, domain)| {
            OptionFacts {
                wins,
                dns,
                node_type,
                netbios_scope,
                netbios,
                router,
                domain,
                ..OptionFacts::default()
            }
        })
}

fn subnet() -> impl Strategy<Value = Prefix> {
    (address(), select(&[24, 24, 24, 23, 25, 30][..]))
        .prop_map(|(address, bits)| Prefix::new(address, bits).expect("a prefix"))
}

fn dhcp() -> impl Strategy<Value = DhcpServerFact> {
    let scope = (subnet(), option::of(word()), options(), vec((address(), address()), 0..2))
        .prop_map(|(subnet, name, options, excluded)| {
            let ranges = vec![(subnet.network(), subnet.broadcast())];
            ScopeFact {
                name,
                options,
                ranges,
                excluded,
                ..ScopeFact::new(Citation::default(), subnet)
            }
        });
    let server =
        prop_oneof![address().prop_map(MachineRef::Address), word().prop_map(MachineRef::Name)];
    (option::of(server), vec(scope, 0..3)).prop_map(|(server, scopes)| DhcpServerFact {
        server,
        scopes,
        ..DhcpServerFact::default()
    })
}

fn client() -> impl Strategy<Value = ClientFact> {
    let profile = option::of(select(&["w95", "nt40", "samba", "w7"][..]));
    (
        option::of(word()),
        vec((address(), option::of(subnet())), 0..3),
        vec((name(), any::<bool>()), 0..3),
        options(),
        any::<Option<bool>>(),
        profile,
    )
        .prop_map(|(name, addresses, names, options, by_dhcp, profile)| ClientFact {
            name,
            addresses,
            names,
            options,
            by_dhcp,
            profile,
            ..ClientFact::default()
        })
}

fn export() -> impl Strategy<Value = Export> {
    let lookup = (address(), name(), any::<(bool, bool)>()).prop_map(
        |(client, name, (skips_dns, is_for_dns))| LookupFact {
            client,
            name,
            every: SimDuration::from_hours(1),
            at: Citation::default(),
            asks_wins: skips_dns,
            needs_wins: true,
            is_unanswered: true,
            dns_denied: false,
            skips_dns,
            is_for_dns,
        },
    );
    (vec(record(), 0..16), vec(dhcp(), 0..3), vec(client(), 0..4), vec(lookup, 0..4)).prop_map(
        |(mut records, dhcp, clients, lookups)| {
            records.sort_by_key(|record| (record.name, record.scope.clone()));
            records.dedup_by_key(|record| (record.name, record.scope.clone()));
            Export {
                records,
                dhcp,
                clients,
                lookups,
                ..Export::replicated("a\n\u{7}server", SERVER)
            }
        },
    )
}

fn holds_its_records(export: &Export) -> Result<(), String> {
    let text = scenario(std::slice::from_ref(export));
    try_load(&text, &[]).map_err(|error| format!("{error}\n{text}"))?;
    let marked =
        unwrap_comments(text.split_once("---- Records that differ").map_or("", |parts| parts.1));
    let is_marked = |name: &str| {
        let mut name = name.to_string();
        export.code_page.decode_escapes(&mut name);
        marked.contains(&format!(" {} ", unwrap_comments(&name)))
    };
    let mut held = databases(&text).remove(&SERVER).ok_or(format!("no server\n{text}"))?;
    for live in &export.records {
        let name = format!("{}.{}", live.name, live.scope.text());
        let name = name.trim_end_matches('.');
        let found = held.remove(name);
        let is_same = found.as_ref().is_some_and(|(is_static, addresses)| {
            *is_static == live.is_static
                && (live.kind == NameKind::Group
                    || *addresses == live.addresses.iter().copied().collect())
        });
        if !is_same && !is_marked(name) {
            return Err(format!("{name} is {found:?}, not {live:?}\n{text}"));
        }
    }
    held.keys()
        .find(|name| !is_marked(name))
        .map_or(Ok(()), |name| Err(format!("{name} is one too many\n{text}")))
}

proptest! {
    // Use an eighth of PROPTEST_CASES, because each case is a full run.
    #![proptest_config(ProptestConfig {
        cases: winstorm_test_size::cases(ProptestConfig::default().cases / 8),
        failure_persistence: None,
        // Set PROPTEST_RNG_SEED to get other cases.
        rng_seed: match ProptestConfig::default().rng_seed {
            RngSeed::Random => RngSeed::Fixed(1),
            given => given,
        },
        ..ProptestConfig::default()
    })]

    #[test]
    fn any_sources_give_a_scenario_with_their_records(export in export()) {
        holds_its_records(&export).map_err(TestCaseError::fail)?;
    }
}
