//! Conditions on names and lookups, as seen by clients.

use super::NbtProtocolEvent;
use super::client_config::querying_hosts;
use super::ground_truth::has_all_names;
use super::keywords::{QUERIED_NAME, QUERYING_HOSTS};
use super::oracle::NbtOracle;
use super::targets::{held_name, lookup_target};
use crate::nameserver::model::operations::NetbiosHostExt;
use crate::nbt::NameState;
use crate::wins::model::descriptions::describe_server;
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::model::server_config::wins_host;
use winstorm_base::{Odds, SimDuration};
use winstorm_scenario::document::Table;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{Kind, Spec, key, required_key, spec};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::{
    Amount, CompletedLookup, Condition, ConditionEvaluation, HostRef, Keyword, PerHostCondition,
    PlanBuilder, Tally, View, amounts, first_mismatch, hosts_by_name, keyword, table_keyword,
    values,
};
use winstorm_sim::HostEventKind;
use winstorm_wire::NetbiosName;

/// The shortest `window` allowed in a `lookup_success` condition. A minimum is needed because each
/// window is counted separately.
const WINDOW_MIN: SimDuration = SimDuration::from_secs(1);

/// The NetBT conditions, most frequently used first.
pub(super) static CONDITIONS: &[Keyword<Condition>] = &[
    table_keyword(
        key("hosts_resolve", Table(&HOSTS_RESOLVE), RESOLVE_DOC),
        "Lookups of the machine return its current address.",
        |builder, table| {
            let target = table.get("name").and_then(|n| lookup_target(builder, n));
            let address = table.get("address").and_then(|n| builder.address_of(n)).map(|(a, _)| a);
            let (hosts, name) = (querying_hosts(builder, table), target?.name);
            let server = builder.plan.virtual_server_named(&name);
            let address =
                address.or(server.map(|it| builder.plan.virtual_servers()[it.index()].address));
            let right = address.map(|address| address.to_string());
            let right = right.unwrap_or("the address its holder then has".to_string());
            let description =
                format!("{} resolve {name} to {right}", builder.describer().hosts(&hosts));
            Some(lookup_condition(description, hosts, Some(name), move |ended| match address {
                Some(address) => ended.found.first() == Some(&address),
                None => ended.lookup.answer == LookupResult::Right,
            }))
        },
    ),
    table_keyword(
        key("lookup_success", Table(&LOOKUP_SUCCESS), "Share of lookups that succeed."),
        "What users would call \"the network works\": nearly every time somebody looks for \
         something, it is found.",
        |builder, table| {
            let hosts = querying_hosts(builder, table);
            let at_least = table.parse("at_least", values::odds)?;
            let window: Option<SimDuration> = table.parse("window", values::interval);
            if let Some(node) =
                table.get("window").filter(|_| window.is_some_and(|w| w < WINDOW_MIN))
            {
                builder.report_error(node.span, "a window is a second long at least");
                return None;
            }
            let each = window.map_or(String::new(), |w| format!(", in each {}", amounts::time(w)));
            let (share, who) = (amounts::odds(at_least), builder.describer().hosts(&hosts));
            let description = format!("at least {share} of lookups by {who} succeed{each}");
            let tally = Tally {
                hosts,
                window,
                // A lookup does not count if the name's owner is down, because it could not have
                // succeeded.
                counts: |answer| {
                    let counts =
                        !matches!(answer, LookupResult::Ghost | LookupResult::RightlyAbsent);
                    (answer == LookupResult::Right, counts)
                },
                holds: Box::new(move |hits, all| at_least.is_reached(hits, all)),
                is_final: at_least.numerator >= at_least.denominator,
                none: "no lookup that could succeed ended in that time",
            };
            Some(Condition::new(description, Vec::new(), ConditionEvaluation::Tally(tally)))
        },
    ),
    table_keyword(
        key("lookup_time", Table(&LOOKUP_TIME), "How long lookups take, whatever they come to."),
        "How long people stare at an hourglass before a folder opens, or an error appears.",
        |builder, table| {
            let name = table.optional("name", |node| Some(lookup_target(builder, node)?.name))?;
            let within = builder.bounds(table, "the time of a lookup", table.start());
            let hosts = querying_hosts(builder, table);
            let what = name.map_or("lookups".into(), |name| format!("lookups of {name}"));
            let who = builder.describer().hosts(&hosts);
            let description =
                format!("{what} by {who} take {}", within.describe(", ", amounts::time));
            Some(lookup_condition(description, hosts, name, move |ended| {
                within.holds(ended.lookup.ended.since(ended.lookup.started))
            }))
        },
    ),
    table_keyword(
        key("stale_answers", Table(&ANSWERS), STALE_DOC),
        "The server still remembers where the machine was last week.",
        |builder, table| {
            let limited =
                |answer| (matches!(answer, LookupResult::Stale | LookupResult::Ghost), true);
            answer_limit(builder, table, "are out of date", limited)
        },
    ),
    table_keyword(
        key("wrong_answers", Table(&ANSWERS), "Answers with an address never right."),
        "Somebody is sent to a machine that never had this name.",
        |builder, table| {
            let limited = |answer| (answer == LookupResult::Wrong, true);
            answer_limit(builder, table, "were never right", limited)
        },
    ),
    keyword(
        key("one_holder", Either(NAME_OR_ALL), "No two live hosts hold a unique name."),
        "\"A duplicate name exists on the network\" appears on nobody's screen.",
        |builder, entry| {
            let name = match entry.node.text() {
                Some(_) => Some(held_name(builder, &entry.node)?),
                None => None,
            };
            let what = name.map_or("a unique name".to_string(), |n| n.to_string());
            let concerns = move |what: &HostEventKind| match what.protocol_event() {
                Some(NbtProtocolEvent::Name(changed, _)) => {
                    name.is_none_or(|name| name == *changed)
                }
                _ => matches!(what, HostEventKind::Down(_) | HostEventKind::Moved),
            };
            let now = move |view: &View<'_>| {
                let held = &view.seen::<NbtOracle>()?.held;
                match name {
                    // The condition does not apply while the name has no owner.
                    Some(name) if held.of(&name).is_empty() => None,
                    Some(name) => Some(!held.is_contested(&name, view.world)),
                    None => Some(!held.any_contested(view.world)),
                }
            };
            let description = format!("no two live hosts hold {what}");
            Some(Condition::level(description, Vec::new(), concerns, now, move |view| {
                let held = &view.seen::<NbtOracle>()?.held;
                let mut names =
                    held.shared_names().filter(|own| name.is_none_or(|name| name == **own));
                let name = names.find(|name| held.is_contested(name, view.world))?;
                Some(format!("{name} is held by {}", hosts_by_name(view.plan, held.of(name))))
            }))
        },
    ),
    table_keyword(
        key("current_server", Table(&CURRENT_SERVER), "The server hosts use."),
        "Which of its WINS servers a machine turns to at present; after an outage that may be the \
         second one.",
        |builder, table| {
            let hosts = querying_hosts(builder, table);
            let server = table.get("server").and_then(|n| wins_host(builder, n))?;
            let (who, which) =
                (builder.describer().hosts(&hosts), describe_server(&builder.describer(), server));
            let wanted = builder.plan.server_address(server);
            let used = |host: HostRef, view: &View<'_>| {
                view.world.host(host.id()).nbt().and_then(|nbt| nbt.current_server())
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
            Some(per_host_condition(
                format!("{who} use {which}"),
                hosts,
                ALL,
                concerns,
                holds,
                found,
            ))
        },
    ),
    table_keyword(
        key("registered", Table(&REGISTERED), "Share of hosts with all names registered."),
        "How many machines have come up properly after they were switched on.",
        |builder, table| {
            let hosts = querying_hosts(builder, table);
            let at_least = table.parse("at_least", values::odds).unwrap_or(ALL);
            let (share, who) = (amounts::odds(at_least), builder.describer().hosts(&hosts));
            let description = format!("at least {share} of {who} are on with all names registered");
            let concerns = |what: &HostEventKind| {
                matches!(what.protocol_event(), Some(NbtProtocolEvent::Name(..)))
                    || is_power_or_move(what)
            };
            let all = hosts.clone();
            let holds = |host, view: &View<'_>| has_all_names(host, view.world);
            let found = move |host, view: &View<'_>| {
                let there = all.iter().filter(|host| has_all_names(**host, view.world)).count();
                let first = describe_missing_names(host, view);
                format!("{there} of {} have all their names, {first}", all.len())
            };
            Some(per_host_condition(description, hosts, at_least, concerns, holds, found))
        },
    ),
    table_keyword(
        key("answer", Table(&ANSWER), "What lookups of a name are answered."),
        "The very list of addresses that a client gets, such as the domain controllers of a logon.",
        answer,
    ),
];

const RESOLVE_DOC: &str = "Every lookup of a name gives the right address.";
const STALE_DOC: &str = "Answers with a former address, or of a holder that is down.";
const NAME_OR_ALL: &[Kind] = &[Switch, Text];
const ALL: Odds = Odds { numerator: 1, denominator: 1 };

static HOSTS_RESOLVE: Spec = spec(
    "a resolution",
    &[
        QUERIED_NAME,
        QUERYING_HOSTS,
        key("address", HostOrAddress, "Default: the address its holder has at that moment."),
    ],
);
static LOOKUP_SUCCESS: Spec = spec(
    "a success rate",
    &[
        required_key("at_least", Odds, "The share."),
        key(
            "window",
            Interval,
            "In each window of this length; half of them may not be without lookups. Default: \
             the whole period.",
        ),
        QUERYING_HOSTS,
    ],
);
static LOOKUP_TIME: Spec = spec(
    "a time of lookups",
    &[
        key("at_most", Duration, "Not more than this."),
        key("at_least", Duration, "Not less."),
        key("name", Text, "A host, or a NetBIOS name with its suffix. Default: any."),
        QUERYING_HOSTS,
    ],
);
static ANSWERS: Spec = spec(
    "a limit on answers",
    &[required_key("at_most", Amount, "How many, or which share of all lookups."), QUERYING_HOSTS],
);
static CURRENT_SERVER: Spec = spec(
    "a server in use",
    &[
        required_key("hosts", Hosts, "Which hosts."),
        required_key("server", Ref("WINS server"), "The server."),
    ],
);
static REGISTERED: Spec = spec(
    "a share of hosts",
    &[
        key("at_least", Odds, "The share. Default 100%."),
        key("hosts", Hosts, "Which hosts. Default: every client."),
    ],
);
static ANSWER: Spec = spec(
    "an answer",
    &[
        QUERIED_NAME,
        QUERYING_HOSTS,
        key("contains", List(&HostOrAddress), "Among the answer."),
        key("lacks", List(&HostOrAddress), "Not in the answer."),
        key("starts_with", List(&HostOrAddress), "The answer begins so."),
        key("count", Number(0, 25), "How many addresses."),
    ],
);

/// Returns whether a host has come up, gone down or moved.
fn is_power_or_move(event: &HostEventKind) -> bool {
    matches!(event, HostEventKind::Up | HostEventKind::Down(_) | HostEventKind::Moved)
}

/// Builds a condition that is evaluated on each lookup by `hosts`, restricted to `name` if one is
/// given.
fn lookup_condition(
    description: String,
    hosts: Vec<HostRef>,
    name: Option<NetbiosName>,
    holds: impl Fn(&CompletedLookup<'_>) -> bool + Send + Sync + 'static,
) -> Condition {
    let evaluation = ConditionEvaluation::Lookup(Box::new(move |ended| {
        let asked = name.is_none_or(|name| name == ended.name);
        (asked && HostRef(ended.lookup.client).index_in(&hosts).is_some()).then(|| holds(ended))
    }));
    Condition::new(description, Vec::new(), evaluation)
}

/// Builds a condition that is true when `holds` returns `true` for enough of `hosts`. `at_least` is
/// the required fraction of the hosts.
fn per_host_condition(
    description: String,
    hosts: Vec<HostRef>,
    at_least: Odds,
    concerns: fn(&HostEventKind) -> bool,
    holds: impl Fn(HostRef, &View<'_>) -> bool + Copy + Send + Sync + 'static,
    found: impl Fn(HostRef, &View<'_>) -> String + Send + Sync + 'static,
) -> Condition {
    let all = hosts.clone();
    let found = Box::new(move |view: &View<'_>| {
        Some(found(first_mismatch(&all, |host| holds(host, view))?, view))
    });
    let holds = Box::new(holds);
    let each = PerHostCondition { hosts: hosts.clone(), at_least, concerns, holds, found };
    Condition::new(description, hosts, ConditionEvaluation::Each(each))
}

/// Builds a condition that limits the number or share of answers of one kind. `are` ends the
/// description, and `counts` is as in [`Tally`].
fn answer_limit(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    are: &str,
    counts: fn(LookupResult) -> (bool, bool),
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
        none: "no lookup ended in that time",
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
        let message = "nothing is said about the answer";
        builder.out.refuse(table.start(), message, format!("add one of: {}", keys.join(", ")));
    }
    let (name, describer) = (name?.name, builder.describer());
    let lists = [("begins with", &starts_with), ("has", &contains), ("lacks", &lacks)];
    let lists = lists.into_iter().filter(|(_, list)| !list.is_empty());
    let lists = lists.map(|(what, list)| format!("{what} {}", describer.addresses(list)));
    let counts = count.map(|count| format!("counts {}", amounts::plural(count, "address")));
    let parts: Vec<String> = lists.chain(counts).collect();
    let description =
        format!("the answer for {name} to {} {}", describer.hosts(&hosts), parts.join(", "));
    Some(lookup_condition(description, hosts, Some(name), move |ended| {
        let found = ended.found;
        contains.iter().all(|a| found.contains(a))
            && !lacks.iter().any(|a| found.contains(a))
            && found.starts_with(&starts_with)
            && count.is_none_or(|n| found.len() == n)
    }))
}

fn describe_missing_names(host: HostRef, view: &View<'_>) -> String {
    let name = view.plan.name_of(host);
    let there = view.world.host(host.id());
    let Some(nbt) = there.nbt().filter(|_| there.is_up()) else {
        let why = if there.is_up() { "has no address of its subnet" } else { "is not up" };
        return format!("{name} {why}");
    };
    let open = |state| !matches!(state, NameState::Registered { .. });
    match nbt.owned_names().find(|own| open(own.state)) {
        Some(own) => format!("{name} has not registered {}", own.name),
        None => format!("{name} among them"),
    }
}
