//! Conditions on names and lookups, as seen by clients.

use super::NbtProtocolEvent;
use super::client_config::querying_hosts;
use super::findable::{has_all_names, is_registered, unfindable_name};
use super::ground_truth::unregistered_name;
use super::history::NbtHistory;
use super::keywords::{QUERIED_NAME, QUERYING_HOSTS};
use super::plan::NbtPlanExt;
use super::questions::{ExpectedAnswer, NameCondition};
use super::targets::{held_name, lookup_target};
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::nbt::NameState;
use crate::wins::model::WinsProtocolEvent;
use crate::wins::model::descriptions::describe_server;
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::model::server_config::wins_host;
use winstorm_base::{Odds, SimDuration};
use winstorm_scenario::document::Table;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{Kind, Spec, key, required_key, spec};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::serving::is_silent_change;
use winstorm_scenario::{
    AffectedHosts, AffectedNames, Amount, CompletedLookup, Condition, ConditionEvaluation,
    Confirmation, Keyword, NameFilter, Offenders, PerHostCondition, PlanBuilder, Tally, View,
    amounts, first_mismatch, hosts_by_name, keyword, table_keyword, values,
};
use winstorm_sim::{HostEventKind, HostId};
use winstorm_wire::{NetbiosName, Suffix};

/// The shortest `window` allowed in a `lookup_success` condition. A minimum is needed because each
/// window is counted separately.
const WINDOW_MIN: SimDuration = SimDuration::from_secs(1);

/// The largest number of hosts for which a `registered` condition watches only their own records.
/// A scenario may have such a condition for each host.
const FEW_HOSTS_MAX: usize = 16;

/// The NetBT conditions, most frequently used first.
pub(super) static CONDITIONS: &[Keyword<Condition>] = &[
    table_keyword(
        key("hosts_resolve", Table(&HOSTS_RESOLVE), RESOLVE_DOC),
        "Users who look up the computer get its current address.",
        |builder, table| {
            let target = table.get("name").and_then(|n| lookup_target(builder, n));
            let address = table.get("address").and_then(|n| builder.address_of(n)).map(|(a, _)| a);
            let (hosts, name) = (querying_hosts(builder, table), target?.name);
            let server = builder.plan.virtual_server_named(&name);
            let address =
                address.or(server.map(|it| builder.plan.virtual_servers()[it.index()].address));
            let right = address.map(|address| address.to_string());
            let right = right.unwrap_or("the current address of its owner".to_string());
            let resolve = if hosts.len() == 1 { "resolves" } else { "resolve" };
            let description =
                format!("{} {resolve} {name} to {right}", builder.describer().hosts(&hosts));
            let condition =
                lookup_condition(description, hosts, Some(name), move |ended| match address {
                    Some(address) => ended.found.first() == Some(&address),
                    None => ended.lookup.answer == LookupResult::Right,
                });
            let (contains, lacks, count) = Default::default();
            let starts_with = Vec::from_iter(address);
            Some(condition.with_fact(ExpectedAnswer { name, contains, lacks, starts_with, count }))
        },
    ),
    table_keyword(
        key(
            "lookup_success",
            Table(&LOOKUP_SUCCESS),
            "At least a given percentage of lookups succeeds. A lookup of a host that is down does \
             not, nor does one that a client misses because a fault has stopped or paused it.",
        ),
        "Users consider the network to be working if nearly every lookup succeeds.",
        |builder, table| {
            let hosts = querying_hosts(builder, table);
            let at_least = table.parse("at_least", values::odds)?;
            let window: Option<SimDuration> = table.parse("window", values::interval);
            if let Some(node) =
                table.get("window").filter(|_| window.is_some_and(|w| w < WINDOW_MIN))
            {
                builder.report_error(node.span, "`window` must be at least 1 s");
                return None;
            }
            let each = window
                .map_or(String::new(), |w| format!(" in each window of {}", amounts::time(w)));
            let (share, who) = (amounts::odds(at_least), builder.describer().hosts(&hosts));
            let description = format!("at least {share} of lookups by {who} succeed{each}");
            let tally = Tally {
                hosts,
                window,
                counts: |answer| answer == LookupResult::Right,
                includes_missed: true,
                holds: Box::new(move |hits, all| at_least.is_reached(hits, all)),
                is_final: at_least.numerator >= at_least.denominator,
                outcome: "succeeded",
            };
            Some(Condition::new(description, Vec::new(), ConditionEvaluation::Tally(tally)))
        },
    ),
    table_keyword(
        key(
            "lookup_time",
            Table(&LOOKUP_TIME),
            "The duration of every lookup, successful or not, is within limits.",
        ),
        "How long users wait before a folder opens or an error message appears.",
        |builder, table| {
            let name = table.optional("name", |node| Some(lookup_target(builder, node)?.name))?;
            let within = builder.legacy_bounds(table, "the duration of a lookup", table.start());
            let hosts = querying_hosts(builder, table);
            let what = name.map_or("lookups".into(), |name| format!("lookups of {name}"));
            let who = builder.describer().hosts(&hosts);
            let description = format!("{what} by {who} take {}", within.describe(amounts::time));
            Some(lookup_condition(description, hosts, name, move |ended| {
                within.holds(ended.lookup.duration())
            }))
        },
    ),
    table_keyword(
        key("stale_answers", Table(&ANSWERS), STALE_DOC),
        "The server still returns the address that a computer had last week.",
        |builder, table| {
            let limited = |answer| matches!(answer, LookupResult::Stale | LookupResult::Ghost);
            answer_limit(builder, table, ["are stale", "returned a stale answer"], limited)
        },
    ),
    table_keyword(
        key(
            "wrong_answers",
            Table(&ANSWERS),
            "Limits the lookups that return an address that never belonged to the name, or that \
             another running computer has now.",
        ),
        "A user is directed to a computer that never had this name.",
        |builder, table| {
            let limited = |answer| answer == LookupResult::Wrong;
            answer_limit(builder, table, ["are wrong", "returned a wrong answer"], limited)
        },
    ),
    keyword(
        key(
            "one_holder",
            Either(NAME_OR_ALL),
            "No two running hosts own the given unique name (any unique name, if `true`).",
        ),
        "No user sees the message \"A duplicate name exists on the network\".",
        |builder, entry| {
            let name = match entry.node.text() {
                Some(_) => Some(held_name(builder, &entry.node)?),
                None => None,
            };
            let what = name.map_or("the same unique name".to_string(), |n| n.to_string());
            let concerns = move |what: &HostEventKind| match what.protocol_event() {
                Some(NbtProtocolEvent::Name(changed, _)) => {
                    name.is_none_or(|name| name == *changed)
                }
                _ => matches!(what, HostEventKind::Down(_) | HostEventKind::Moved),
            };
            let now = move |view: &View<'_>| {
                let held = &view.history::<NbtHistory>()?.held;
                match name {
                    // The condition does not apply while the name has no owner.
                    Some(name) if held.of(&name).is_empty() => None,
                    Some(name) => Some(!held.is_contested(&name, view.world)),
                    None => Some(!held.any_contested(view.world)),
                }
            };
            let description = format!("no two running hosts own {what}");
            let found = move |view: &View<'_>| {
                let (name, holders) = contested_name(name, view)?;
                Some(format!("{name} is owned by {}", hosts_by_name(view.plan, &holders)))
            };
            let offenders = move |view: &View<'_>| match contested_name(name, view) {
                Some((name, holders)) => Offenders::hosts(holders).with_object(name),
                None => Offenders::default(),
            };
            Some(
                Condition::level(description, Vec::new(), concerns, now, found)
                    .with_offenders(offenders)
                    .with_objects(name)
                    .with_fact(NameCondition::OneHolder(name)),
            )
        },
    ),
    table_keyword(
        key(
            "current_server",
            Table(&CURRENT_SERVER),
            "The hosts are currently using a given WINS server.",
        ),
        "The WINS server to which a computer currently sends its requests. After an outage, this \
         may be the secondary.",
        |builder, table| {
            let hosts = querying_hosts(builder, table);
            let server = table.get("server").and_then(|n| wins_host(builder, n))?;
            let (who, which) =
                (builder.describer().hosts(&hosts), describe_server(&builder.describer(), server));
            let wanted = builder.plan.server_address(server);
            let used = |host: HostId, view: &View<'_>| {
                view.world.host(host).nbt().and_then(|nbt| nbt.current_server())
            };
            let concerns = |what: &HostEventKind| match what.protocol_event() {
                Some(NbtProtocolEvent::ServerSwitched { .. } | NbtProtocolEvent::HasServer(_)) => {
                    true
                }
                _ => is_power_or_move(what),
            };
            let holds = move |host, view: &View<'_>| used(host, view) == Some(wanted);
            let found = move |host, view: &View<'_>| {
                let uses = used(host, view).map_or("no server".to_string(), |address| {
                    let server = view.plan.server_at(address);
                    server.map_or(address.to_string(), |s| view.plan.server_name(s))
                });
                format!("{} uses {uses}", view.plan.name_of(host))
            };
            let verb = if hosts.len() == 1 { "uses" } else { "use" };
            let question = NameCondition::CurrentServer { hosts: hosts.clone(), server };
            let description = format!("{who} {verb} {which}");
            let each = per_host_condition(hosts.clone(), concerns, holds, found);
            Some(
                Condition::new(description, hosts, ConditionEvaluation::Each(each))
                    .with_fact(question),
            )
        },
    ),
    table_keyword(
        key(
            "registered",
            Table(&REGISTERED),
            "At least a given percentage of hosts is running with all names registered. A host \
             that uses WINS counts only while one of its servers has its computer names stored and \
             is serving. An acknowledgment in burst mode is not enough. A host that is its own server \
             answers for its names even while WINS is stopped.",
        ),
        "The share of computers that have started correctly after being turned on.",
        registered,
    ),
    table_keyword(
        key(
            "answer",
            Table(&ANSWER),
            "Every lookup of a name returns a matching list of addresses.",
        ),
        "The exact list of addresses that a client receives, such as the domain controllers for a \
         logon.",
        answer,
    ),
];

const RESOLVE_DOC: &str = "Every lookup of a name returns the correct address.";
const STALE_DOC: &str =
    "Limits the lookups that return a former address, or the address of a host that is down.";
const NAME_OR_ALL: &[Kind] = &[Switch, Text];
const ALL: Odds = Odds { numerator: 1, denominator: 1 };

static HOSTS_RESOLVE: Spec = spec(
    "an expected name resolution",
    &[
        QUERIED_NAME,
        QUERYING_HOSTS,
        key(
            "address",
            HostOrAddress,
            "The address that lookups must return. Default: the current address of the name's \
             owner.",
        ),
    ],
);
static LOOKUP_SUCCESS: Spec = spec(
    "a success rate",
    &[
        required_key("at_least", Odds, "The minimum percentage of lookups that must succeed."),
        key(
            "window",
            Interval,
            "Checks the percentage separately in each window of this length. The result is \
             inconclusive if half or more of the windows have no lookups. Default: the whole \
             period.",
        ),
        QUERYING_HOSTS,
    ],
);
static LOOKUP_TIME: Spec = spec(
    "a limit on lookup time",
    &[
        key("at_most", Duration, "The longest time that a lookup may take. Default: no limit."),
        key("at_least", Duration, "The shortest time that a lookup may take. Default: no limit."),
        key(
            "name",
            Text,
            "Checks only lookups of this host, or of this NetBIOS name with its suffix. Default: \
             all names.",
        ),
        QUERYING_HOSTS,
    ],
);
static ANSWERS: Spec = spec(
    "a limit on answers",
    &[
        required_key(
            "at_most",
            Amount,
            "The maximum number of such answers, or their maximum percentage of all lookups.",
        ),
        QUERYING_HOSTS,
    ],
);
static CURRENT_SERVER: Spec = spec(
    "a server in use",
    &[
        required_key("hosts", Hosts, "The hosts whose current WINS server is checked."),
        required_key("server", Ref("WINS server"), "The WINS server that the hosts must be using."),
    ],
);
static REGISTERED: Spec = spec(
    "a percentage of registered hosts",
    &[
        key(
            "at_least",
            Odds,
            "The minimum percentage of hosts that must be registered. Default: `100%`.",
        ),
        key("hosts", Hosts, "The hosts whose names are checked. Default: all clients."),
    ],
);
static ANSWER: Spec = spec(
    "an expected answer",
    &[
        QUERIED_NAME,
        QUERYING_HOSTS,
        key(
            "contains",
            List(&HostOrAddress),
            "The addresses that the answer must contain. Default: none.",
        ),
        key(
            "lacks",
            List(&HostOrAddress),
            "The addresses that the answer must not contain. Default: none.",
        ),
        key(
            "starts_with",
            List(&HostOrAddress),
            "The addresses that the answer must start with, in order. Default: none.",
        ),
        key(
            "count",
            Number(0, 25),
            "The exact number of addresses in the answer. Default: any number.",
        ),
    ],
);

/// Returns the first unique name that two running hosts own, with its owners. If `wanted` is given,
/// only that name is examined.
fn contested_name(
    wanted: Option<NetbiosName>,
    view: &View<'_>,
) -> Option<(NetbiosName, Vec<HostId>)> {
    let held = &view.history::<NbtHistory>()?.held;
    let mut names = held.shared_names().filter(|name| wanted.is_none_or(|wanted| wanted == **name));
    let name = names.find(|name| held.is_contested(name, view.world))?;
    Some((*name, held.of(name).to_vec()))
}

/// Returns whether a host has come up, gone down or moved.
fn is_power_or_move(event: &HostEventKind) -> bool {
    matches!(event, HostEventKind::Up | HostEventKind::Down(_) | HostEventKind::Moved)
}

/// Builds a condition that is evaluated on each lookup by `hosts`, restricted to `name` if one is
/// given.
fn lookup_condition(
    description: String,
    hosts: Vec<HostId>,
    name: Option<NetbiosName>,
    holds: impl Fn(&CompletedLookup<'_>) -> bool + Send + Sync + 'static,
) -> Condition {
    let evaluation = ConditionEvaluation::Lookup(
        hosts.clone(),
        Box::new(move |ended| {
            let asked = name.is_none_or(|name| name == ended.name);
            (asked && HostId(ended.lookup.client).index_in(&hosts).is_some()).then(|| holds(ended))
        }),
    );
    Condition::new(description, Vec::new(), evaluation).with_objects(name)
}

/// Builds a predicate that is true when `holds` returns `true` for all of `hosts`.
fn per_host_condition(
    hosts: Vec<HostId>,
    concerns: fn(&HostEventKind) -> bool,
    holds: impl Fn(HostId, &View<'_>) -> bool + Copy + Send + Sync + 'static,
    found: impl Fn(HostId, &View<'_>) -> String + Send + Sync + 'static,
) -> PerHostCondition {
    let all = hosts.clone();
    let found = Box::new(move |view: &View<'_>| {
        Some(found(first_mismatch(&all, |host| holds(host, view))?, view))
    });
    let holds = Box::new(holds);
    PerHostCondition { hosts, at_least: ALL, concerns, holds, found, confirmation: None }
}

fn registered(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let hosts = querying_hosts(builder, table);
    let at_least = table.parse("at_least", values::odds).unwrap_or(ALL);
    let (share, who) = (amounts::odds(at_least), builder.describer().hosts(&hosts));
    let description = format!("at least {share} of {who} are running with all names registered");
    let each = PerHostCondition { at_least, ..registration_of(builder, hosts.clone()) };
    let question = NameCondition::Registered(hosts.clone());
    Some(Condition::new(description, hosts, ConditionEvaluation::Each(each)).with_fact(question))
}

/// Returns the predicate that one of `hosts` holds all its names, and can be found under them.
pub(super) fn registration_of(builder: &PlanBuilder<'_>, hosts: Vec<HostId>) -> PerHostCondition {
    let all = hosts.clone();
    let found = move |view: &View<'_>| {
        let is_registered = |host| is_registered(host, view.plan, view.world);
        let count = all.iter().filter(|&&host| is_registered(host)).count();
        let first = describe_missing_names(first_mismatch(&all, is_registered)?, view);
        Some(format!("{count} of {} have registered all their names; {first}", all.len()))
    };
    let mut servers = Vec::new();
    for server in builder.plan.wins_servers() {
        servers.extend_from_slice(builder.plan.server_hosts(&server));
    }
    servers.sort_unstable();
    let names = (hosts.len() <= FEW_HOSTS_MAX).then(|| {
        let identities = hosts.iter().filter_map(|&host| builder.plan.identity(host).ok());
        (identities.map(|identity| identity.computer).collect(), affected_computer as NameFilter)
    });
    PerHostCondition {
        hosts,
        at_least: ALL,
        concerns: affects_registrations,
        holds: Box::new(|host, view| has_all_names(host, view.world)),
        found: Box::new(found),
        confirmation: Some(Confirmation {
            servers,
            names,
            is_confirmed: |host, view| unfindable_name(host, view.plan, view.world).is_none(),
            affected: hosts_affected_by_server,
        }),
    }
}

fn affects_registrations(event: &HostEventKind) -> bool {
    use NbtProtocolEvent::{HasServer, Name, ServerSwitched};
    use WinsProtocolEvent::{Down, Record, Up};
    matches!(event.protocol_event(), Some(Name(..) | HasServer(_) | ServerSwitched { .. }))
        || matches!(event.protocol_event(), Some(Record { .. } | Up | Down))
        || is_power_or_move(event)
}

/// Returns the computers whose records an event may change, each by its Workstation name.
fn affected_computer(event: &HostEventKind) -> AffectedNames {
    match event.protocol_event() {
        Some(WinsProtocolEvent::Record { name, .. }) => {
            AffectedNames::One(name.with_suffix(Suffix::WORKSTATION))
        }
        Some(WinsProtocolEvent::Up | WinsProtocolEvent::Down) => AffectedNames::All,
        _ => AffectedNames::None,
    }
}

/// Returns the hosts whose stored names an event on a server may change. See
/// [`Confirmation::affected`].
fn hosts_affected_by_server<'a>(
    event: &HostEventKind<'_>,
    any_unconfirmed: bool,
    view: &View<'a>,
) -> AffectedHosts<'a> {
    match event.protocol_event() {
        // A new record, as most replicas are, takes no name away.
        Some(WinsProtocolEvent::Record { name, is_new }) if any_unconfirmed || !is_new => {
            let history = view.history::<NbtHistory>().expect("every run has this history");
            AffectedHosts::Only(history.held.of(name))
        }
        Some(WinsProtocolEvent::Up | WinsProtocolEvent::Down) => AffectedHosts::All,
        _ if is_silent_change(event) || is_power_or_move(event) => AffectedHosts::All,
        _ => AffectedHosts::Only(&[]),
    }
}

/// Builds a condition that limits the number or share of answers of one kind. `are` ends the
/// description, and `outcome` and `counts` are as in [`Tally`].
fn answer_limit(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    [are, outcome]: [&'static str; 2],
    counts: fn(LookupResult) -> bool,
) -> Option<Condition> {
    let hosts = querying_hosts(builder, table);
    let at_most = match table.count("at_most") {
        Some(n) => Amount::Count(n),
        None => table.parse("at_most", values::amount)?,
    };
    let (most, who) = (amounts::amount(at_most), builder.describer().hosts(&hosts));
    let description = format!("{most} answers to {who} {are}");
    let tally = Tally {
        hosts,
        window: None,
        counts,
        includes_missed: false,
        holds: Box::new(move |hits, all| match at_most {
            Amount::Count(n) => hits <= n,
            Amount::Share(Odds { numerator, denominator }) => {
                u128::from(hits) * u128::from(denominator)
                    <= u128::from(all) * u128::from(numerator)
            }
        }),
        is_final: match at_most {
            Amount::Count(_) => true,
            Amount::Share(share) => share.is_never(),
        },
        outcome,
    };
    Some(Condition::new(description, Vec::new(), ConditionEvaluation::Tally(tally)))
}

fn answer(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let name = table.get("name").and_then(|n| lookup_target(builder, n));
    let contains = builder.addresses_of(table.items("contains"));
    let lacks = builder.addresses_of(table.items("lacks"));
    let starts_with = builder.addresses_of(table.items("starts_with"));
    let count = table.count("count").and_then(|n| usize::try_from(n).ok());
    let hosts = querying_hosts(builder, table);
    let keys = ["contains", "lacks", "starts_with", "count"];
    if !keys.iter().any(|key| table.get(key).is_some()) {
        let message = "this condition checks nothing about the answer";
        builder.out.refuse(table.start(), message, format!("add one of: {}", keys.join(", ")));
    }
    let (name, describer) = (name?.name, builder.describer());
    let lists = [("starts with", &starts_with), ("contains", &contains), ("omits", &lacks)];
    let lists = lists.into_iter().filter(|(_, list)| !list.is_empty());
    let lists = lists.map(|(what, list)| format!("{what} {}", describer.addresses(list)));
    let counts = count.map(|count| format!("has {}", amounts::plural(count, "address")));
    let parts: Vec<String> = lists.chain(counts).collect();
    let description = format!(
        "the answer for {name} received by {} {}",
        describer.hosts(&hosts),
        parts.join(", ")
    );
    let expected = ExpectedAnswer { name, contains, lacks, starts_with, count };
    let question = expected.clone();
    let holds = move |ended: &CompletedLookup<'_>| expected.matches(ended.found);
    Some(lookup_condition(description, hosts, Some(name), holds).with_fact(question))
}

fn describe_missing_names(host: HostId, view: &View<'_>) -> String {
    let name = view.plan.name_of(host);
    let there = view.world.host(host);
    let Some(nbt) = there.nbt().filter(|_| there.is_running()) else {
        let why = if there.is_running() {
            "has no valid address for its subnet"
        } else {
            "is not running"
        };
        return format!("{name} {why}");
    };
    match unregistered_name(nbt) {
        Some((own, NameState::Registered { .. })) => {
            format!("{name} has registered {own} by broadcast only")
        }
        Some((own, _)) => format!("{name} has not registered {own}"),
        None => match unfindable_name(host, view.plan, view.world) {
            Some(own) => {
                format!("{name} has registered {own}, but none of its WINS servers would return it")
            }
            None => format!("{name} is one of them"),
        },
    }
}
