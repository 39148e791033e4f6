//! Conditions on names and lookups, as seen by clients.

use super::findable::{has_all_names, is_registered, unfindable_name};
use super::ground_truth::unregistered_name;
use super::questions::{ExpectedAnswer, NameCondition};
use super::recorder::NbtHistory;
use crate::host::nbt_events::NbtProtocolEvent;
use crate::host::operations::NetbiosHostExt;
use crate::host::wins_events::WinsProtocolEvent;
use crate::keys::nbt::client_config::querying_hosts;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::nbt::targets::{QueriedNameKeys, held_name, lookup_target};
use crate::keys::servers::{WinsPlanExt, describe_server};
use crate::keys::wins::server_config::wins_host;
use crate::machines::nbt::NameState;
use winstorm_base::{Odds, SimDuration, try_map};
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::{Kind, key};
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::observation::serving::is_silent_change;
use winstorm_scenario::{
    AffectedHosts, AffectedNames, Amount, CompletedLookup, Condition, ConditionEvaluation,
    Confirmation, Keyword, NameFilter, Offenders, PerHostCondition, PlanBuilder, Tally, View,
    amounts, first_mismatch, hosts_by_name, keyword, table_keyword,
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
pub(crate) const CONDITIONS: &[Keyword<Condition>] = &[
    table_keyword(
        key("hosts_resolve", Table(HostsResolveKeys::SPEC), RESOLVE_DOC),
        "Users who look up the computer get its current address.",
        hosts_resolve,
    ),
    table_keyword(
        key(
            "lookup_success",
            Table(LookupSuccessKeys::SPEC),
            "At least a given percentage of lookups succeeds. A lookup of a host that is down does \
             not, nor does one that a client misses because a fault has stopped or paused it.",
        ),
        "Users consider the network to be working if nearly every lookup succeeds.",
        lookup_success,
    ),
    table_keyword(
        key(
            "lookup_time",
            Table(LookupTimeKeys::SPEC),
            "The duration of every lookup, successful or not, is within limits.",
        ),
        "How long users wait before a folder opens or an error message appears.",
        lookup_time,
    ),
    table_keyword(
        key("stale_answers", Table(AnswerLimitKeys::SPEC), STALE_DOC),
        "The server still returns the address that a computer had last week.",
        |builder, table| {
            let limited = |answer| matches!(answer, LookupResult::Stale | LookupResult::Ghost);
            answer_limit(builder, table, ["are stale", "returned a stale answer"], limited)
        },
    ),
    table_keyword(
        key(
            "wrong_answers",
            Table(AnswerLimitKeys::SPEC),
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
            let name = try_map(entry.node.text(), |_| held_name(builder, &entry.node))?;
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
            Table(CurrentServerKeys::SPEC),
            "The hosts are currently using a given WINS server.",
        ),
        "The WINS server to which a computer currently sends its requests. After an outage, this \
         may be the secondary.",
        current_server,
    ),
    table_keyword(
        key(
            "registered",
            Table(RegisteredKeys::SPEC),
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
            Table(AnswerKeys::SPEC),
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

/// The key that selects the hosts of a lookup condition.
#[derive(Keys)]
struct QueryingHostsKeys<'a> {
    /// The hosts whose lookups are checked. Default: all clients.
    #[key(kind = Hosts)]
    hosts: Option<&'a Item>,
}

#[derive(Keys)]
#[keys(table = "an expected name resolution")]
struct HostsResolveKeys<'a> {
    #[key(flatten)]
    name: QueriedNameKeys<'a>,
    #[key(flatten)]
    querying: QueryingHostsKeys<'a>,
    /// The address that lookups must return. Default: the current address of the name's owner.
    #[key(kind = HostOrAddress)]
    address: Option<&'a Item>,
}

fn hosts_resolve(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = HostsResolveKeys::read(table);
    let target = keys.name.resolve(builder);
    let written = keys.address.and_then(|node| builder.address_of(node));
    let hosts = querying_hosts(builder, keys.querying.hosts);
    let name = target?.name;
    let address = match (written, builder.plan.virtual_server_named(&name)) {
        (Some((address, _)), _) => Some(address),
        (None, Some(server)) => {
            // Without alternatives, a virtual server keeps its address, whichever node owns it.
            let server = &builder.plan.virtual_servers()[server.index()];
            server.alternatives.is_empty().then_some(server.address)
        }
        (None, None) => None,
    };
    let right =
        address.map_or("the current address of its owner".into(), |address| address.to_string());
    let resolve = if hosts.len() == 1 { "resolves" } else { "resolve" };
    let description = format!("{} {resolve} {name} to {right}", builder.describer().hosts(&hosts));
    let condition = lookup_condition(description, hosts, Some(name), move |ended| match address {
        Some(address) => ended.found.first() == Some(&address),
        None => ended.lookup.answer == LookupResult::Right,
    });
    let expected = ExpectedAnswer {
        name,
        contains: Vec::new(),
        lacks: Vec::new(),
        starts_with: Vec::from_iter(address),
        count: None,
    };
    Some(condition.with_fact(expected))
}

#[derive(Keys)]
#[keys(table = "a success rate")]
struct LookupSuccessKeys<'a> {
    /// The minimum percentage of lookups that must succeed.
    #[key(required)]
    at_least: Option<Odds>,
    /// Checks the percentage separately in each window of this length. The result is inconclusive
    /// if half or more of the windows have no lookups. Default: the whole period.
    #[key(kind = Interval)]
    window: Spanned<'a, Option<SimDuration>>,
    #[key(flatten)]
    querying: QueryingHostsKeys<'a>,
}

fn lookup_success(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = LookupSuccessKeys::read(table);
    let hosts = querying_hosts(builder, keys.querying.hosts);
    let at_least = keys.at_least?;
    let window = keys.window.value;
    if window.is_some_and(|window| window < WINDOW_MIN) {
        builder.report_error(keys.window.span(), "`window` must be at least 1 s");
        return None;
    }
    let each = match window {
        Some(window) => format!(" in each window of {}", amounts::time(window)),
        None => String::new(),
    };
    let share = amounts::odds(at_least);
    let who = builder.describer().hosts(&hosts);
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
}

#[derive(Keys)]
#[keys(table = "a limit on lookup time")]
struct LookupTimeKeys<'a> {
    /// The longest time that a lookup may take. Default: no limit.
    at_most: Spanned<'a, Option<SimDuration>>,
    /// The shortest time that a lookup may take. Default: no limit.
    at_least: Spanned<'a, Option<SimDuration>>,
    /// Checks only lookups of this host, or of this NetBIOS name with its suffix. Default: all
    /// names.
    #[key(kind = Text)]
    name: Option<&'a Item>,
    #[key(flatten)]
    querying: QueryingHostsKeys<'a>,
}

fn lookup_time(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = LookupTimeKeys::read(table);
    let name = try_map(keys.name, |node| lookup_target(builder, node))?.map(|target| target.name);
    let within =
        builder.bounds(keys.at_least, keys.at_most, "the duration of a lookup", table.start());
    let hosts = querying_hosts(builder, keys.querying.hosts);
    let what = name.map_or("lookups".into(), |name| format!("lookups of {name}"));
    let who = builder.describer().hosts(&hosts);
    let description = format!("{what} by {who} take {}", within.describe(amounts::time));
    Some(lookup_condition(description, hosts, name, move |ended| {
        within.holds(ended.lookup.duration())
    }))
}

#[derive(Keys)]
#[keys(table = "a server in use")]
struct CurrentServerKeys<'a> {
    /// The hosts whose current WINS server is checked.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The WINS server that the hosts must be using.
    #[key(required, kind = Ref("WINS server"))]
    server: Option<&'a Item>,
}

fn current_server(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = CurrentServerKeys::read(table);
    let hosts = querying_hosts(builder, keys.hosts);
    let server = wins_host(builder, keys.server?)?;
    let who = builder.describer().hosts(&hosts);
    let which = describe_server(&builder.describer(), server);
    let wanted = builder.plan.server_address(server);
    let used = |host: HostId, view: &View<'_>| {
        view.world.host(host).nbt().and_then(|nbt| nbt.current_server())
    };
    let concerns = |what: &HostEventKind| match what.protocol_event() {
        Some(NbtProtocolEvent::ServerSwitched { .. } | NbtProtocolEvent::HasServer(_)) => true,
        _ => is_power_or_move(what),
    };
    let holds = move |host, view: &View<'_>| used(host, view) == Some(wanted);
    let found = move |host, view: &View<'_>| {
        let uses = used(host, view).map_or("no server".to_string(), |address| {
            let server = view.plan.server_at(address);
            server.map_or(address.to_string(), |server| view.plan.server_name(server))
        });
        format!("{} uses {uses}", view.plan.name_of(host))
    };
    let verb = if hosts.len() == 1 { "uses" } else { "use" };
    let question = NameCondition::CurrentServer { hosts: hosts.clone(), server };
    let description = format!("{who} {verb} {which}");
    let each = per_host_condition(hosts.clone(), concerns, holds, found);
    Some(Condition::new(description, hosts, ConditionEvaluation::Each(each)).with_fact(question))
}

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

#[derive(Keys)]
#[keys(table = "a percentage of registered hosts")]
struct RegisteredKeys<'a> {
    /// The minimum percentage of hosts that must be registered.
    #[key(default = "100%")]
    at_least: Odds,
    /// The hosts whose names are checked. Default: all clients.
    #[key(kind = Hosts)]
    hosts: Option<&'a Item>,
}

fn registered(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = RegisteredKeys::read(table);
    let hosts = querying_hosts(builder, keys.hosts);
    let at_least = keys.at_least;
    let share = amounts::odds(at_least);
    let who = builder.describer().hosts(&hosts);
    let description = format!("at least {share} of {who} are running with all names registered");
    let each = PerHostCondition { at_least, ..registration_of(builder, hosts.clone()) };
    let question = NameCondition::Registered(hosts.clone());
    Some(Condition::new(description, hosts, ConditionEvaluation::Each(each)).with_fact(question))
}

/// Returns the predicate that one of `hosts` holds all its names, and can be found under them.
pub(crate) fn registration_of(builder: &PlanBuilder<'_>, hosts: Vec<HostId>) -> PerHostCondition {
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

#[derive(Keys)]
#[keys(table = "a limit on answers")]
struct AnswerLimitKeys<'a> {
    /// The maximum number of such answers, or their maximum percentage of all lookups.
    #[key(required)]
    at_most: Option<Amount>,
    #[key(flatten)]
    querying: QueryingHostsKeys<'a>,
}

/// Builds a condition that limits the number or share of answers of one kind. `are` ends the
/// description, and `outcome` and `counts` are as in [`Tally`].
fn answer_limit(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    [are, outcome]: [&'static str; 2],
    counts: fn(LookupResult) -> bool,
) -> Option<Condition> {
    let keys = AnswerLimitKeys::read(table);
    let hosts = querying_hosts(builder, keys.querying.hosts);
    let at_most = keys.at_most?;
    let most = amounts::amount(at_most);
    let who = builder.describer().hosts(&hosts);
    let description = format!("{most} answers to {who} {are}");
    let tally = Tally {
        hosts,
        window: None,
        counts,
        includes_missed: false,
        holds: Box::new(move |hits, all| match at_most {
            Amount::Count(count) => hits <= count,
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

#[derive(Keys)]
#[keys(table = "an expected answer")]
struct AnswerKeys<'a> {
    #[key(flatten)]
    name: QueriedNameKeys<'a>,
    #[key(flatten)]
    querying: QueryingHostsKeys<'a>,
    /// The addresses that the answer must contain. Default: none.
    #[key(kind = List(&HostOrAddress))]
    contains: &'a [Item],
    /// The addresses that the answer must not contain. Default: none.
    #[key(kind = List(&HostOrAddress))]
    lacks: &'a [Item],
    /// The addresses that the answer must start with, in order. Default: none.
    #[key(kind = List(&HostOrAddress))]
    starts_with: &'a [Item],
    /// The exact number of addresses in the answer. Default: any number.
    #[key(range = 0..=25)]
    count: Option<usize>,
}

fn answer(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = AnswerKeys::read(table);
    let name = keys.name.resolve(builder);
    let contains = builder.addresses_of(keys.contains);
    let lacks = builder.addresses_of(keys.lacks);
    let starts_with = builder.addresses_of(keys.starts_with);
    let count = keys.count;
    let hosts = querying_hosts(builder, keys.querying.hosts);
    let checks =
        [AnswerKeys::CONTAINS, AnswerKeys::LACKS, AnswerKeys::STARTS_WITH, AnswerKeys::COUNT];
    if !checks.iter().any(|key| table.get(key).is_some()) {
        let message = "this condition checks nothing about the answer";
        builder.out.refuse(table.start(), message, format!("add one of: {}", checks.join(", ")));
    }
    let name = name?.name;
    let describer = builder.describer();
    let lists = [("starts with", &starts_with), ("contains", &contains), ("omits", &lacks)];
    let mut parts = Vec::new();
    for (verb, addresses) in lists {
        if !addresses.is_empty() {
            parts.push(format!("{verb} {}", describer.addresses(addresses)));
        }
    }
    if let Some(count) = count {
        parts.push(format!("has {}", amounts::plural(count, "address")));
    }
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
    if !there.is_running() {
        return format!("{name} is not running");
    }
    let Some(nbt) = there.nbt() else {
        return format!("{name} has no valid address for its subnet");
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
