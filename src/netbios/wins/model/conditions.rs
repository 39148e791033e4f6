//! Scenario conditions about WINS servers and their databases.

use super::RecordChanged;
use super::current::{record_count, wins_at};
use super::descriptions::{describe_servers, name_of_address};
use super::events::{RecordView, WinsProtocolEvent};
use super::metrics::WinsCollector;
use super::plan::WinsPlanExt;
use super::server_config::{wins_host, wins_hosts};
use crate::nbt::model::client_config::scope_of_name;
use crate::nbt::model::keywords::{NAME_SCOPE, QUERIED_NAME, in_scope};
use crate::nbt::model::targets::lookup_target;
use crate::wins::{NameKind, NameRecord, Observation, Owner, RecordState, StaticType, WinsServer};
use std::borrow::Cow;
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_base::figures::pluralize;
use winstorm_scenario::diagnose::{Basis, Diagnostic};
use winstorm_scenario::document::{Table, Toml};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{Kind, Spec, key, required_key, spec};
use winstorm_scenario::parameters::EnumKind;
use winstorm_scenario::{
    Condition, CountRange, HostRef, Keyword, Plan, PlanBuilder, View, amounts, first_mismatch,
    keyword, table_keyword,
};
use winstorm_sim::HostEventKind;
use winstorm_wire::{NetbiosName, ScopeId};

/// The WINS condition keywords, most frequently used first.
pub(super) static CONDITIONS: &[Keyword<Condition>] = &[
    keyword(
        key("databases_agree", Either(SERVERS), "Active records of servers are the same."),
        "All servers give the same answer, because replication has brought them every change.",
        |builder, entry| {
            let servers = match entry.node.value {
                Toml::Switch(_) => builder.plan.wins_servers().collect(),
                _ => wins_hosts(builder, &entry.node),
            };
            if servers.len() < 2 {
                let diagnostic =
                    Diagnostic::new(entry.node.span, "it takes two WINS servers to agree");
                builder.out.add(diagnostic.based_on(Basis::Scenario));
            }
            let who = describe_servers(&builder.describer(), &servers);
            let description = format!("the databases of {who} have the same active records");
            let place = |server: &HostRef| builder.plan.wins_servers().position(|s| s == *server);
            let places: Vec<usize> = servers.iter().filter_map(place).collect();
            let now = move |view: &View<'_>| {
                Some(view.seen::<WinsCollector>()?.convergence.agree(&places))
            };
            let about = hosts_of(&servers, &builder.plan);
            let condition = Condition::level(description, about, affects_records, now, |_| None);
            Some(Condition {
                final_state: Some(Box::new(move |view| {
                    let differs = difference(&servers, view);
                    differs.unwrap_or_else(|| "at the end of the run they agree".to_string())
                })),
                ..condition
            })
        },
    ),
    table_keyword(
        key("server_knows", Table(&SERVER_KNOWS), "Servers have such a record."),
        "What WINS Manager shows for a name.",
        server_knows,
    ),
    table_keyword(
        key("server_lacks", Table(&SERVER_LACKS), "Servers would not answer for the name."),
        "The name is gone, or was never there: a query is answered with \"no such name\".",
        |builder, table| {
            let servers = table.get("server").map(|n| wins_hosts(builder, n));
            let name = table.get("name").and_then(|n| lookup_target(builder, n))?.name;
            let servers = servers?;
            let (scope, in_scope) = scope_of_name(builder, table);
            let who = describe_servers(&builder.describer(), &servers);
            let description = format!("{who} would not answer for {name}{in_scope}");
            let lacks = |record: Option<&NameRecord>| record.is_none_or(|it| !it.is_active());
            Some(record_condition(builder, description, servers, (name, scope), false, lacks))
        },
    ),
    table_keyword(
        key("record_count", Table(&RECORD_COUNT), "How many records servers have."),
        "The number at the bottom of WINS Manager's window.",
        |builder, table| {
            let servers = table.get("server").map(|n| wins_hosts(builder, n));
            let owner = table.optional("owner", |node| Some(builder.address_of(node)?.0));
            let within = builder.count_range(table, ["at_least", "at_most"], true);
            let (servers, owner, state) = (servers?, owner?, table.value("state"));
            let have = if servers.len() == 1 { "has" } else { "have" };
            let adjective = table.text("state").map_or(String::new(), |s| format!(" {s}"));
            let describer = builder.describer();
            let whose =
                owner.map_or(String::new(), |o| format!(" of {}", name_of_address(&describer, o)));
            let (who, range) =
                (describe_servers(&describer, &servers), amounts::count_range(&within));
            let description = format!("{who} {have} {range}{adjective} records{whose}");
            let count = move |wins: &WinsServer| record_count(wins, owner, state);
            let what = if owner.is_none() && state.is_none() { "record" } else { "such record" };
            Some(count_condition(builder, description, servers, within, count, move |server, n| {
                format!("{server} has {}", pluralize(n, what))
            }))
        },
    ),
    table_keyword(
        key("owner_known", Table(&OWNER_KNOWN), "The version up to which servers know an owner."),
        "How far a server is behind another: the \"Highest ID\" in its list of owners.",
        |builder, table| {
            let servers = table.get("server").map(|n| wins_hosts(builder, n));
            let owner = table.get("owner").and_then(|n| builder.address_of(n)).map(|(a, _)| a);
            let within = builder.count_range(table, ["at_least", "at_most"], true);
            let (servers, owner) = (servers?, owner?);
            let know = if servers.len() == 1 { "knows" } else { "know" };
            let who = describe_servers(&builder.describer(), &servers);
            let whom = name_of_address(&builder.describer(), owner);
            let range = amounts::count_range(&within);
            let description = format!("{who} {know} {whom} up to version {range}");
            let known = move |wins: &WinsServer| match wins.core() {
                core if core.own == Owner(owner) => core.own_maximum().0,
                core => core.names.maximum(Owner(owner)).0,
            };
            Some(count_condition(builder, description, servers, within, known, |server, n| {
                format!("{server} knows it up to version {n}")
            }))
        },
    ),
];

const SERVERS: &[Kind] = &[Switch, Hosts];

static SERVER_KNOWS: Spec = spec(
    "a record to be known",
    &[
        required_key("server", Hosts, "WINS servers."),
        QUERIED_NAME,
        NAME_SCOPE,
        key("addresses", List(&HostOrAddress), "Exactly these addresses."),
        key("owner", Ref("WINS server"), "The server that owns it."),
        key("version_min", Number(0, i64::MAX as u64), "The least its version may be."),
        key("version_max", Number(0, i64::MAX as u64), "The most its version may be."),
        key("state", RecordState::KIND, "Default active."),
        key("kind", StaticType::KIND, "Its kind."),
        key("static", Switch, "Whether it is static."),
    ],
);
static SERVER_LACKS: Spec = spec(
    "a record to be unknown",
    &[required_key("server", Hosts, "WINS servers."), QUERIED_NAME, NAME_SCOPE],
);
static RECORD_COUNT: Spec = spec(
    "a number of records",
    &[
        required_key("server", Hosts, "WINS servers, each of them."),
        key("owner", HostOrAddress, "Only records of this owner."),
        key("state", RecordState::KIND, "Only in this state."),
        key("at_least", Number(0, 100_000_000), "Not fewer."),
        key("at_most", Number(0, 100_000_000), "Not more."),
    ],
);
static OWNER_KNOWN: Spec = spec(
    "an owner to be known",
    &[
        required_key("server", Hosts, "WINS servers, each of them."),
        required_key("owner", HostOrAddress, "The owner; 0 is the version of an unknown one."),
        key("at_least", Number(0, i64::MAX as u64), "Not below this version."),
        key("at_most", Number(0, i64::MAX as u64), "Not above."),
    ],
);

fn affects_records(what: &HostEventKind) -> bool {
    // The owner-version map changes with records, and at the end of a pull that brought none.
    what.protocol_event().is_some_and(|event| match event {
        WinsProtocolEvent::Record { .. } | WinsProtocolEvent::Up | WinsProtocolEvent::Down => true,
        WinsProtocolEvent::Observed(seen) => matches!(seen, Observation::CaughtUp { .. }),
        // Every change is also reported later as a `Record` event.
        WinsProtocolEvent::Changed(_) | WinsProtocolEvent::Committed => false,
    })
}

fn affects_name(name: NetbiosName) -> impl Fn(&HostEventKind) -> bool + Send + Sync + 'static {
    move |what| match what.protocol_event() {
        Some(WinsProtocolEvent::Record { name: changed, .. }) => *changed == name,
        event => matches!(event, Some(WinsProtocolEvent::Up | WinsProtocolEvent::Down)),
    }
}

/// Returns the hosts that can run `servers`. A clustered server can run on any of its nodes.
fn hosts_of(servers: &[HostRef], plan: &Plan) -> Vec<HostRef> {
    servers.iter().flat_map(|server| plan.server_hosts(server)).copied().collect()
}

/// Builds a condition that holds if the record for `key` satisfies `fits` on every server.
///
/// Set `put` to `true` if the record is expected to exist, or to `false` if it is expected to be
/// absent.
fn record_condition(
    builder: &PlanBuilder<'_>,
    description: String,
    servers: Vec<HostRef>,
    key: (NetbiosName, ScopeId),
    put: bool,
    fits: impl Fn(Option<&NameRecord>) -> bool + Clone + Send + Sync + 'static,
) -> Condition {
    let (name, sought) = (key.0, key.clone());
    let holds = move |at, view: &View<'_>| fits(record_at(at, &sought, view).as_deref());
    let (all, same, fits) = (servers.clone(), servers.clone(), holds.clone());
    let now = move |view: &View<'_>| Some(all.iter().all(|server| holds(*server, view)));
    let found = move |view: &View<'_>| {
        Some(describe_record(first_mismatch(&same, |server| fits(server, view))?, &key, view))
    };
    let about = hosts_of(&servers, &builder.plan);
    let causes = move |c: &RecordChanged| c.put == put && servers == [c.server] && c.name == name;
    Condition::level(description, about, affects_name(name), now, found)
        .echoes(move |step| step.facts.of::<RecordChanged>().any(&causes))
}

/// Builds a condition that holds if, for every server, the number that `count` returns is in the
/// range `within`.
///
/// The condition is neither true nor false while any of the servers is not running.
fn count_condition(
    builder: &PlanBuilder<'_>,
    description: String,
    servers: Vec<HostRef>,
    within: CountRange,
    count: impl Fn(&WinsServer) -> u64 + Copy + Send + Sync + 'static,
    found: impl Fn(String, u64) -> String + Send + Sync + 'static,
) -> Condition {
    let (about, all) = (hosts_of(&servers, &builder.plan), servers.clone());
    let count = move |at, view: &View<'_>| wins_at(at, view.plan, view.world).map_or(0, count);
    let now = move |view: &View<'_>| {
        let runs = |server: &HostRef| wins_at(*server, view.plan, view.world).is_some();
        all.iter().all(runs).then(|| all.iter().all(|server| within.holds(count(*server, view))))
    };
    Condition::level(description, about, affects_records, now, move |view| {
        let server = first_mismatch(&servers, |server| within.holds(count(server, view)))?;
        Some(found(view.plan.server_name(server), count(server, view)))
    })
}

fn server_knows(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let servers = table.get("server").map(|n| wins_hosts(builder, n));
    let target = table.get("name").and_then(|n| lookup_target(builder, n));
    let addresses = table.get("addresses").map(|n| builder.addresses_of(n.items()));
    let owner = table.get("owner").and_then(|n| wins_host(builder, n));
    let version = builder.count_range(table, ["version_min", "version_max"], false);
    let (servers, name) = (servers?, target?.name);
    // A domain name is an internet group in the database.
    let kind = table.get("kind").map(|_| table.value("kind").unwrap_or(NameKind::InternetGroup));
    let is_static = table.switch("static");
    let (scope, in_scope) = scope_of_name(builder, table);
    let describer = builder.describer();
    let mut parts = vec![table.text("state").unwrap_or("active")];
    parts.extend(is_static.map(|on| if on { "static" } else { "dynamic" }));
    parts.extend(table.text("kind"));
    let have = if servers.len() == 1 { "has" } else { "have" };
    let who = describe_servers(&describer, &servers);
    let mut description = format!("{who} {have} {name}{in_scope} as {} record", parts.join(" "));
    if let Some(list) = &addresses {
        description.push_str(&format!(" with exactly {}", describer.addresses(list)));
    }
    if let Some(owner) = owner {
        description.push_str(&format!(", owned by {}", describer.host(owner)));
    }
    if !version.is_open() {
        description.push_str(&format!(", version {}", amounts::count_range(&version)));
    }
    let sorted = |mut addresses: Vec<Ipv4Addr>| {
        addresses.sort();
        addresses
    };
    let (addresses, owner) = (addresses.map(sorted), owner.map(|o| builder.plan.server_address(o)));
    let state = table.value("state").unwrap_or(RecordState::Active);
    // Unspecified attributes match anything, and addresses may be in any order.
    let fits = move |record: &NameRecord| {
        record.state == state
            && addresses.as_ref().is_none_or(|all| *all == sorted(record.addresses().collect()))
            && owner.is_none_or(|owner| record.owner.0 == owner)
            && version.holds(record.version.0)
            && kind.is_none_or(|kind| record.kind == kind)
            && is_static.is_none_or(|is_static| record.is_static() == is_static)
    };
    Some(record_condition(builder, description, servers, (name, scope), true, move |record| {
        record.is_some_and(&fits)
    }))
}

fn record_at<'a>(
    server: HostRef,
    (name, scope): &(NetbiosName, ScopeId),
    view: &View<'a>,
) -> Option<Cow<'a, NameRecord>> {
    wins_at(server, view.plan, view.world)?.core().names.get(name, scope)
}

/// Compares the database of the first server in `servers` with each other server's database, and
/// describes the first record that differs, in name order. Returns `None` if all the databases
/// agree.
fn difference(servers: &[HostRef], view: &View<'_>) -> Option<String> {
    // A released record is compared in its active form, which is what partners still see.
    let fingerprints = |server: HostRef| -> SortedMap<(NetbiosName, ScopeId), u64> {
        let names = wins_at(server, view.plan, view.world).map(|wins| wins.core().names.iter());
        let entry = |record: Cow<'_, NameRecord>| {
            let fingerprint = RecordView::of(&record).fingerprint()?;
            Some(((record.name, record.scope.clone()), fingerprint))
        };
        names.into_iter().flatten().filter_map(entry).collect()
    };
    let (&first, others) = servers.split_first()?;
    let mine = fingerprints(first);
    others.iter().find_map(|&other| {
        let theirs = fingerprints(other);
        let differs = |name: &&(NetbiosName, ScopeId)| mine.get(name) != theirs.get(name);
        let name = mine.keys().chain(theirs.keys()).filter(differs).min()?;
        let [a, b] = [first, other].map(|server| describe_record(server, name, view));
        Some(format!("{}{} keeps them apart: {a}, {b}", name.0, in_scope(&name.1)))
    })
}

/// Describes a server's record for a name, as in `wins-a has 10.1.0.5 (active, version 12 of
/// wins-a)`.
fn describe_record(server: HostRef, name: &(NetbiosName, ScopeId), view: &View<'_>) -> String {
    let View { plan, world, .. } = view;
    let own = plan.server_name(server);
    if wins_at(server, plan, world).is_none() {
        return format!("WINS does not run on {own}");
    }
    let Some(record) = record_at(server, name, view) else {
        return format!("{own} has no such record");
    };
    let NameRecord { state, version, owner, .. } = &*record;
    let addresses: Vec<String> = record.addresses().map(|a| a.to_string()).collect();
    let owner = owner.address();
    let owner = plan.server_at(owner).map_or(owner.to_string(), |s| plan.server_name(s));
    let state = format!("{state:?}").to_lowercase();
    let addresses = addresses.join(" ");
    format!("{own} has {addresses} ({state}, version {} of {owner})", version.0)
}
