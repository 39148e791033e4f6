//! Scenario conditions about WINS servers and their databases.
//!
//! Each entry of [`CONDITIONS`] has a function that reads its keys, words a description, and builds
//! a [`Condition`] from closures that inspect the running world. The attached [`NameCondition`]
//! lets the investigator explain a failure.
//!
//! - Resolving a key reports its errors. Keys are resolved before `?` is applied to them, so that
//!   one error does not hide the next.
//! - [`affects_records`] and [`affected_names`] select the events after which a condition is
//!   evaluated again. They must cover every event that can change its value.
//! - A server is identified by one host, but a clustered server can run on any of its nodes. The
//!   hosts that a condition watches or blames must therefore come from [`hosts_of`].

use super::agreement::LASTING;
use super::recorder::WinsHistory;
use crate::history::nbt::questions::NameCondition;
use crate::host::wins_events::{RecordView, WinsProtocolEvent};
use crate::keys::nbt::keywords::{NameScopeKeys, in_scope};
use crate::keys::nbt::targets::QueriedNameKeys;
use crate::keys::servers::{WinsPlanExt, describe_servers, name_of_address};
use crate::keys::wins::current::{current_host, record_count, running_wins_at};
use crate::keys::wins::server_config::{wins_host, wins_hosts};
use crate::keys::wins::steps::RecordChanged;
use crate::machines::wins::{
    NameKind, NameRecord, Observation, Owner, RecordState, StaticType, WinsServer,
};
use std::borrow::Cow;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::figures::pluralize;
use winstorm_base::{SortedMap, keyword_of};
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Item, Table, Toml};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::{Kind, key};
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::metrics::Excuse;
use winstorm_scenario::observation::serving::is_unreachable;
use winstorm_scenario::{
    AffectedNames, Condition, CountRange, Keyword, Offenders, Plan, PlanBuilder, View, amounts,
    first_mismatch, keyword, table_keyword,
};
use winstorm_sim::{HostEventKind, HostId};
use winstorm_wire::{NetbiosName, ScopeId};

/// The WINS condition keywords, most frequently used first.
pub(crate) const CONDITIONS: &[Keyword<Condition>] = &[
    keyword(
        key(
            "databases_agree",
            Either(SERVERS),
            "The listed WINS servers (all servers, if `true`) are serving and give equal answers, \
             apart from names that are merely released. An expectation ignores an agreement that \
             ends within a minute.",
        ),
        "All servers give the same answers, because every change has replicated.",
        |builder, entry| Some(databases_agree(builder, &entry.node)),
    ),
    table_keyword(
        key(
            "server_knows",
            Table(ServerKnowsKeys::SPEC),
            "The WINS servers have a matching record for a name.",
        ),
        "The record that WINS Manager shows for a name.",
        server_knows,
    ),
    table_keyword(
        key(
            "server_lacks",
            Table(RecordKeys::SPEC),
            "The WINS servers have no active record for a name.",
        ),
        "The name has been removed or was never registered, so a query gets a negative response.",
        server_lacks,
    ),
    table_keyword(
        key(
            "record_count",
            Table(RecordCountKeys::SPEC),
            "The number of records on each WINS server is within limits.",
        ),
        "The record count at the bottom of the WINS Manager window.",
        record_count_within,
    ),
    table_keyword(
        key(
            "owner_known",
            Table(OwnerKnownKeys::SPEC),
            "The highest version ID that WINS servers have for an owner is within limits.",
        ),
        "The \"Highest ID\" in a server's list of owners, which shows how far replication lags \
         behind.",
        owner_known,
    ),
];

const SERVERS: &[Kind] = &[Switch, Hosts];

/// A name and its scope, which together identify a record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct ScopedName {
    name: NetbiosName,
    scope: ScopeId,
}

/// A record on which two servers disagree.
struct Difference {
    pair: [HostId; 2],
    key: ScopedName,
}

fn databases_agree(builder: &mut PlanBuilder<'_>, node: &Item) -> Condition {
    let servers = match node.value {
        Toml::Switch(_) => builder.plan.wins_servers().collect(),
        _ => wins_hosts(builder, node),
    };
    if servers.len() < 2 {
        let message = "`databases_agree` needs at least two WINS servers";
        builder.out.add(Diagnostic::new(node.span, message).based_on(Basis::Scenario));
    }
    let who = describe_servers(&builder.describer(), &servers);
    let description = format!("the databases of {who} have the same active records");

    // The history knows a server by its position among all servers.
    let all_servers = Vec::from_iter(builder.plan.wins_servers());
    let place = |server: &HostId| all_servers.binary_search(server).ok();
    let places: Vec<usize> = servers.iter().filter_map(place).collect();
    let holds = move |view: &View<'_>| {
        Some(view.history::<WinsHistory>()?.convergence.agree(places.iter().copied()))
    };

    let about = hosts_of(&servers, &builder.plan);
    let compared = servers.clone();
    let condition = Condition::level(description, about, affects_records, holds, |_| None)
        .with_fact(NameCondition::DatabasesAgree(servers.clone()))
        .with_offenders(move |view| disagreeing(&compared, view));
    let final_state = move |view: &View<'_>| {
        let state = describe_disagreement(&servers, view);
        format!("at the end of the run, {}", state.as_deref().unwrap_or("the databases agree"))
    };
    Condition { final_state: Some(Box::new(final_state)), must_last: LASTING, ..condition }
}

/// The keys that select a record on some servers. `server_lacks` has no others.
#[derive(Keys)]
#[keys(table = "an absent record")]
struct RecordKeys<'a> {
    /// The WINS servers to check.
    #[key(required, kind = Hosts)]
    server: Option<&'a Item>,
    #[key(flatten)]
    name: QueriedNameKeys<'a>,
    #[key(flatten)]
    scope: NameScopeKeys<'a>,
}

fn server_lacks(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = RecordKeys::read(table);
    let servers = keys.server.map(|node| wins_hosts(builder, node));
    let name = keys.name.resolve(builder)?.name;
    let servers = servers?;
    let scope = keys.scope.resolve(builder);
    let in_scope = in_scope(&scope);
    let who = describe_servers(&builder.describer(), &servers);
    let description = format!("there is no active record of {name}{in_scope} on {who}");
    let key = ScopedName { name, scope };
    let check = RecordCheck { servers: servers.clone(), key, wanted: None };
    // A stopped server has no records to inspect, which must not count as lacking the name.
    let condition = record_condition(builder, description, check);
    Some(condition.only_while(move |view| all_run(&servers, view)))
}

#[derive(Keys)]
struct CheckedServersKeys<'a> {
    /// The WINS servers to check; each one must meet the limits.
    #[key(required, kind = Hosts)]
    server: Option<&'a Item>,
}

#[derive(Keys)]
#[keys(table = "a record count")]
struct RecordCountKeys<'a> {
    #[key(flatten)]
    checked: CheckedServersKeys<'a>,
    /// Counts only the records of this owner. Default: all owners.
    #[key(kind = HostOrAddress)]
    owner: Option<&'a Item>,
    /// Counts only the records in this state. Default: all states.
    state: Option<RecordState>,
    /// The minimum number of records. Default: no limit.
    #[key(range = 0..=100_000_000)]
    at_least: Spanned<'a, Option<u64>>,
    /// The maximum number of records. Default: no limit.
    #[key(range = 0..=100_000_000)]
    at_most: Spanned<'a, Option<u64>>,
}

fn record_count_within(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = RecordCountKeys::read(table);
    let servers = keys.checked.server.map(|node| wins_hosts(builder, node));
    let owner = keys.owner.and_then(|node| builder.address_of(node)).map(|(address, _)| address);
    let within = builder.count_range(keys.at_least, keys.at_most, Some(table.start()));
    // An owner that could not be resolved has been reported, and must not count as all owners.
    if keys.owner.is_some() && owner.is_none() {
        return None;
    }
    let servers = servers?;
    let state = keys.state;
    let have = if servers.len() == 1 { "has" } else { "have" };
    let adjective = match state {
        Some(state) => format!(" {}", keyword_of(state)),
        None => String::new(),
    };
    let describer = builder.describer();
    let whose = match owner {
        Some(owner) => format!(" owned by {}", name_of_address(&describer, owner)),
        None => String::new(),
    };
    let who = describe_servers(&describer, &servers);
    let range = amounts::count_range(&within);
    let description = format!("{who} {have} {range}{adjective} records{whose}");
    let count = move |wins: &WinsServer| record_count(wins, owner, state);
    let what = if owner.is_none() && state.is_none() { "record" } else { "matching record" };
    let question = NameCondition::RecordCount { servers: servers.clone(), owner, state, within };
    let found = move |server, count| format!("{server} has {}", pluralize(count, what));
    Some(count_condition(builder, description, servers, within, count, found).with_fact(question))
}

#[derive(Keys)]
#[keys(table = "an owner's highest version")]
struct OwnerKnownKeys<'a> {
    #[key(flatten)]
    checked: CheckedServersKeys<'a>,
    /// The owner to check. An unknown owner counts as version 0.
    #[key(required, kind = HostOrAddress)]
    owner: Option<&'a Item>,
    /// The lower limit for the owner's highest version ID. Default: no limit.
    #[key(range = 0..=i64::MAX as u64)]
    at_least: Spanned<'a, Option<u64>>,
    /// The upper limit for the owner's highest version ID. Default: no limit.
    #[key(range = 0..=i64::MAX as u64)]
    at_most: Spanned<'a, Option<u64>>,
}

fn owner_known(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = OwnerKnownKeys::read(table);
    let servers = keys.checked.server.map(|node| wins_hosts(builder, node));
    let owner = keys.owner.and_then(|node| builder.address_of(node)).map(|(address, _)| address);
    let within = builder.count_range(keys.at_least, keys.at_most, Some(table.start()));
    let servers = servers?;
    let owner = owner?;
    let know = if servers.len() == 1 { "knows" } else { "know" };
    let who = describe_servers(&builder.describer(), &servers);
    let whom = name_of_address(&builder.describer(), owner);
    let range = amounts::count_range(&within);
    let description = format!("{who} {know} the records of {whom} up to version {range}");
    let known = move |wins: &WinsServer| match wins.core() {
        core if core.own == Owner(owner) => core.own_maximum().0,
        core => core.names.maximum(Owner(owner)).0,
    };
    let question = NameCondition::OwnerKnown { servers: servers.clone(), owner, within };
    let found =
        |server, version| format!("{server} knows that owner's records up to version {version}");
    Some(count_condition(builder, description, servers, within, known, found).with_fact(question))
}

fn affects_records(what: &HostEventKind) -> bool {
    // The owner-version map changes with records, and at the end of a pull that brought none.
    what.protocol_event().is_some_and(|event| match event {
        WinsProtocolEvent::Record { .. } | WinsProtocolEvent::Up | WinsProtocolEvent::Down => true,
        WinsProtocolEvent::Observed(seen) => matches!(seen, Observation::CaughtUp { .. }),
        // Every change is also reported later as a `Record` event.
        WinsProtocolEvent::Changed(_) | WinsProtocolEvent::Committed => false,
    })
}

fn affected_names(what: &HostEventKind) -> AffectedNames {
    match what.protocol_event() {
        Some(WinsProtocolEvent::Record { name, .. }) => AffectedNames::One(*name),
        Some(WinsProtocolEvent::Up | WinsProtocolEvent::Down) => AffectedNames::All,
        _ => AffectedNames::None,
    }
}

/// Returns the hosts that can run `servers`. A clustered server can run on any of its nodes.
fn hosts_of(servers: &[HostId], plan: &Plan) -> Vec<HostId> {
    servers.iter().flat_map(|server| plan.server_hosts(server)).copied().collect()
}

fn all_run(servers: &[HostId], view: &View<'_>) -> bool {
    servers.iter().all(|server| running_wins_at(*server, view.plan, view.world).is_some())
}

/// Builds a condition that holds if every server passes `check`.
fn record_condition(
    builder: &PlanBuilder<'_>,
    description: String,
    check: RecordCheck,
) -> Condition {
    let name = check.key.name;
    let about = hosts_of(&check.servers, &builder.plan);

    // The condition outlives this call, so its closures share the ownership of the check.
    let check = Arc::new(check);
    let fits = {
        let check = Arc::clone(&check);
        move |record: Option<&NameRecord>| check.fits(record)
    };
    let holds = {
        let check = Arc::clone(&check);
        move |view: &View<'_>| {
            Some(check.servers.iter().all(|&server| check.holds_on(server, view)))
        }
    };
    let describe = {
        let check = Arc::clone(&check);
        move |view: &View<'_>| Some(describe_record(check.offender(view)?, &check.key, view))
    };
    let offenders = {
        let check = Arc::clone(&check);
        move |view: &View<'_>| check.offenders(view)
    };
    let question = NameCondition::Record {
        servers: check.servers.clone(),
        name,
        scope: check.key.scope.clone(),
        fits: Box::new(fits),
        addresses: check
            .wanted
            .as_ref()
            .and_then(|wanted| wanted.addresses.clone())
            .unwrap_or_default(),
    };
    Condition::level_of_name(
        description,
        about,
        (name, affected_names),
        Box::new(holds),
        Box::new(describe),
    )
    .with_offenders(offenders)
    .with_fact(question)
    .echoes(move |step| step.facts.of::<RecordChanged>().any(|change| check.echoes(change)))
}

/// The requirement of `server_knows` or `server_lacks` on one record on each of `servers`.
struct RecordCheck {
    servers: Vec<HostId>,
    key: ScopedName,
    /// `None` if there must be no active record.
    wanted: Option<WantedRecord>,
}

impl RecordCheck {
    fn fits(&self, record: Option<&NameRecord>) -> bool {
        match &self.wanted {
            Some(wanted) => record.is_some_and(|record| wanted.matches(record)),
            None => record.is_none_or(|record| !record.is_active()),
        }
    }

    fn holds_on(&self, server: HostId, view: &View<'_>) -> bool {
        self.fits(record_at(server, &self.key, view).as_deref())
    }

    /// Returns the server that a verdict gives as its example.
    fn offender(&self, view: &View<'_>) -> Option<HostId> {
        first_mismatch(&self.servers, |server| self.holds_on(server, view))
    }

    fn offenders(&self, view: &View<'_>) -> Offenders {
        let Some(server) = self.offender(view) else { return Offenders::default() };
        let excuse = self.wanted.as_ref().and_then(|wanted| wanted.excuse(server, &self.key, view));
        Offenders { excuse, ..Offenders::hosts(hosts_of(&[server], view.plan)) }
    }

    /// Returns whether this check merely restates the `change` that a step makes.
    fn echoes(&self, change: &RecordChanged) -> bool {
        change.put == self.wanted.is_some()
            && self.servers == [change.server]
            && change.name == self.key.name
    }
}

/// The record that `server_knows` asks for. An attribute that is `None` matches anything.
struct WantedRecord {
    state: RecordState,
    /// The exact addresses, sorted.
    addresses: Option<Vec<Ipv4Addr>>,
    owner: Option<Ipv4Addr>,
    version: CountRange,
    kind: Option<NameKind>,
    is_static: Option<bool>,
}

fn sorted(mut addresses: Vec<Ipv4Addr>) -> Vec<Ipv4Addr> {
    addresses.sort();
    addresses
}

impl WantedRecord {
    fn matches(&self, record: &NameRecord) -> bool {
        let has_exactly = |wanted: &Vec<Ipv4Addr>| *wanted == sorted(record.addresses().collect());
        record.state == self.state
            && self.addresses.as_ref().is_none_or(has_exactly)
            && self.owner.is_none_or(|owner| record.owner.0 == owner)
            && self.version.holds(record.version.0)
            && self.kind.is_none_or(|kind| record.kind == kind)
            && self.is_static.is_none_or(|is_static| record.is_static() == is_static)
    }

    /// Returns the documented rule because of which `server` lacks this record now, if there is
    /// one.
    fn excuse(&self, server: HostId, key: &ScopedName, view: &View<'_>) -> Option<Excuse> {
        if self.state != RecordState::Active || !all_run(&[server], view) {
            return None;
        }
        let mut missing = self.addresses.clone().unwrap_or_default();
        if let Some(record) = record_at(server, key, view).filter(|record| record.is_active()) {
            missing.retain(|&address| !record.has_address(address));
            if missing.is_empty() {
                return None;
            }
        }
        view.history::<WinsHistory>()?.rule_effects.excuse(&key.name, &missing)
    }
}

/// Builds a condition that holds if, for every server, the number that `count` returns is in the
/// range `within`. `describe` words a server's name and its number for a verdict.
///
/// The condition is neither true nor false while any of the servers is not running.
fn count_condition(
    builder: &PlanBuilder<'_>,
    description: String,
    servers: Vec<HostId>,
    within: CountRange,
    count: impl Fn(&WinsServer) -> u64 + Copy + Send + Sync + 'static,
    describe: impl Fn(String, u64) -> String + Send + Sync + 'static,
) -> Condition {
    let about = hosts_of(&servers, &builder.plan);
    let checked = servers.clone();
    let count =
        move |at, view: &View<'_>| running_wins_at(at, view.plan, view.world).map_or(0, count);
    let holds = move |view: &View<'_>| {
        if !all_run(&checked, view) {
            return None;
        }
        Some(checked.iter().all(|&server| within.holds(count(server, view))))
    };
    let offender =
        move |view: &View<'_>| first_mismatch(&servers, |server| within.holds(count(server, view)));
    let example = offender.clone();
    Condition::level(description, about, affects_records, holds, move |view| {
        let server = example(view)?;
        Some(describe(view.plan.server_name(server), count(server, view)))
    })
    .with_offenders(move |view| Offenders::hosts(hosts_of(offender(view).as_slice(), view.plan)))
}

#[derive(Keys)]
#[keys(table = "an expected record")]
struct ServerKnowsKeys<'a> {
    #[key(flatten)]
    record: RecordKeys<'a>,
    /// The exact set of addresses that the record must have. Default: any addresses.
    #[key(kind = List(&HostOrAddress))]
    addresses: Option<&'a [Item]>,
    /// The WINS server that must own the record. Default: any owner.
    #[key(kind = Ref("WINS server"))]
    owner: Option<&'a Item>,
    /// The lowest version ID that the record may have. Default: no limit.
    #[key(range = 0..=i64::MAX as u64)]
    version_min: Spanned<'a, Option<u64>>,
    /// The highest version ID that the record may have. Default: no limit.
    #[key(range = 0..=i64::MAX as u64)]
    version_max: Spanned<'a, Option<u64>>,
    /// The state that the record must be in.
    #[key(default = "active")]
    state: RecordState,
    /// The kind that the record must be. Default: any kind.
    kind: Option<StaticType>,
    /// Whether the record must be static (`true`) or dynamic (`false`). Default: either.
    #[key(name = "static")]
    is_static: Option<bool>,
}

fn server_knows(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = ServerKnowsKeys::read(table);
    let servers = keys.record.server.map(|node| wins_hosts(builder, node));
    let target = keys.record.name.resolve(builder);
    let addresses = keys.addresses.map(|nodes| builder.addresses_of(nodes));
    let owner = keys.owner.and_then(|node| wins_host(builder, node));
    let version = builder.count_range(keys.version_min, keys.version_max, None);
    let servers = servers?;
    let name = target?.name;
    let ServerKnowsKeys { state, is_static, .. } = keys;
    let kind = keys.kind.map(StaticType::kind);
    let scope = keys.record.scope.resolve(builder);

    let in_scope = in_scope(&scope);
    let describer = builder.describer();
    let mut parts = vec![keyword_of(state)];
    if let Some(is_static) = is_static {
        parts.push(if is_static { "static" } else { "dynamic" });
    }
    if let Some(kind) = keys.kind {
        parts.push(keyword_of(kind));
    }
    let have = if servers.len() == 1 { "has" } else { "have" };
    let who = describe_servers(&describer, &servers);
    let mut description =
        format!("{who} {have} a record of {name}{in_scope} ({})", parts.join(", "));
    if let Some(list) = &addresses {
        description.push_str(&format!(" with exactly {}", describer.addresses(list)));
    }
    if let Some(owner) = owner {
        description.push_str(&format!(", owned by {}", describer.host(owner)));
    }
    if !version.is_open() {
        description.push_str(&format!(", version {}", amounts::count_range(&version)));
    }

    let addresses = addresses.map(sorted);
    let owner = owner.map(|owner| builder.plan.server_address(owner));
    let wanted = Some(WantedRecord { state, addresses, owner, version, kind, is_static });
    let key = ScopedName { name, scope };
    Some(record_condition(builder, description, RecordCheck { servers, key, wanted }))
}

fn record_at<'a>(
    server: HostId,
    ScopedName { name, scope }: &ScopedName,
    view: &View<'a>,
) -> Option<Cow<'a, NameRecord>> {
    running_wins_at(server, view.plan, view.world)?.core().names.get(name, scope)
}

/// Describes why `servers` do not agree: a stopped server, or else the first record that differs,
/// or else a server that no client can reach. Returns `None` if they agree.
fn describe_disagreement(servers: &[HostId], view: &View<'_>) -> Option<String> {
    let is_stopped = |server: &&HostId| running_wins_at(**server, view.plan, view.world).is_none();
    if let Some(stopped) = servers.iter().find(is_stopped) {
        return Some(format!("WINS is not running on {}", view.plan.server_name(*stopped)));
    }
    let Some(Difference { pair, key }) = first_difference(servers, view) else {
        let View { plan, world, .. } = view;
        let is_cut_off =
            |server: &&HostId| is_unreachable(current_host(**server, plan, world), world);
        let server = *servers.iter().find(is_cut_off)?;
        return Some(format!("no client can reach {}", plan.server_name(server)));
    };
    let [first, second] = pair.map(|server| describe_record(server, &key, view));
    Some(format!("the servers disagree on {}{}: {first}, {second}", key.name, in_scope(&key.scope)))
}

/// Returns two of `servers` that disagree and the name on which they do, or else all of them.
fn disagreeing(servers: &[HostId], view: &View<'_>) -> Offenders {
    if all_run(servers, view)
        && let Some(Difference { pair, key }) = first_difference(servers, view)
    {
        return Offenders::hosts(hosts_of(&pair, view.plan)).with_object(key.name);
    }
    Offenders::hosts(hosts_of(servers, view.plan))
}

/// Returns the first two of `servers` that disagree, and the first name on which they do.
fn first_difference(servers: &[HostId], view: &View<'_>) -> Option<Difference> {
    let databases = &view.history::<WinsHistory>()?.convergence.databases;
    let fingerprints = |server: HostId| {
        let mut active = SortedMap::new();
        let Some(wins) = running_wins_at(server, view.plan, view.world) else { return active };
        for record in wins.core().names.iter() {
            if let RecordView::Active(fingerprint) = RecordView::of(&record)
                && !databases.is_released(&record.name)
            {
                let key = ScopedName { name: record.name, scope: record.scope.clone() };
                active.insert(key, fingerprint);
            }
        }
        active
    };

    let (&first, others) = servers.split_first()?;
    let mine = fingerprints(first);
    for &other in others {
        let theirs = fingerprints(other);
        let differs = |key: &&ScopedName| mine.get(key) != theirs.get(key);
        if let Some(key) = mine.keys().chain(theirs.keys()).filter(differs).min() {
            return Some(Difference { pair: [first, other], key: key.clone() });
        }
    }
    None
}

/// Describes a server's record for a name, as in `wins-a has 10.1.0.5 (active, version 12 of
/// wins-a)`.
fn describe_record(server: HostId, name: &ScopedName, view: &View<'_>) -> String {
    let View { plan, world, .. } = view;
    let server_name = plan.server_name(server);
    if running_wins_at(server, plan, world).is_none() {
        return format!("WINS is not running on {server_name}");
    }
    let Some(record) = record_at(server, name, view) else {
        return format!("{server_name} has no such record");
    };
    let NameRecord { state, version, owner, .. } = &*record;
    let addresses: Vec<String> = record.addresses().map(|a| a.to_string()).collect();
    let owner = owner.address();
    let owner = plan.server_at(owner).map_or(owner.to_string(), |s| plan.server_name(s));
    let state = format!("{state:?}").to_lowercase();
    let addresses = addresses.join(" ");
    format!("{server_name} has {addresses} ({state}, version {}, owner {owner})", version.0)
}
