//! Conditions on browsers for use in expectations: roles, list contents, browse results and frame
//! counts.
//!
//! Each keyword's function reads its keys and returns a `Condition`. The test itself is a struct
//! or closure that looks for a mismatch, from which both the verdict and the failure text follow.
//!
//! A condition names the events that can change its value (`concerns`). That filter must cover
//! everything that the test reads, or a change goes unnoticed. The attached facts matter too:
//! `BrowserCheck` is the question for the investigator, and `ExpectedServers` and `CountedFrames`
//! tell the history what to record.

pub(crate) mod mailslots;
mod stranded;

use super::census::ElectorateState;
use super::describe::{describe_electorate, describe_role};
use super::frames::CountedFrames;
use super::invariants::SeveralMasters;
use super::questions::BrowserCheck;
use super::recorder::BrowserHistory;
use super::requests::ExpectedServers;
use crate::host::events::{BrowseRequestEvent, BrowserStatus, EventKind, event_of};
use crate::host::service::{browser_statuses, lists};
use crate::keys::plan::{BrowserPlanExt, BrowsingHosts, ElectorateFilter};
use crate::keys::targets::{
    FilterKeys, browsers_in, group, listed_servers, named_browsers, read_filter,
};
use crate::machines::io::{BrowserRole, ListKind};
use crate::machines::wire::browse::FrameKind;
use std::sync::Arc;
use stranded::LeasedBrowsers;
use winstorm_base::{SimTime, keyword_of, try_map};
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Entry, Item, Span, Table, Toml};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::{Keys, Spanned, Value};
use winstorm_scenario::observation::isolation::{Isolated, is_isolated};
use winstorm_scenario::{
    Condition, ConditionEvaluation, DependsOnHistory, HostTarget, IntervalCondition, Keyword,
    Offenders, Plan, PlanBuilder, View, amounts, hosts_by_name, keyword, table_keyword,
};
use winstorm_sim::{HostEventKind, HostId, HostState};
use winstorm_wire::NetbiosName;

pub(crate) const CONDITIONS: &[Keyword<Condition>] = &[
    keyword(
        key(
            "master_browsers",
            Table(MastersKeys::SPEC),
            "Each subnet has the given number of master browsers.",
        ),
        "`browstat status` shows the master browser of each subnet on which a host of the domain \
         is running. If a scenario expects two or more masters, the one-master invariant does not \
         fail the run on those subnets.",
        master_browsers,
    ),
    table_keyword(
        key("browser_role", Table(RoleKeys::SPEC), "The given hosts have the given browser role."),
        "`nbtstat -n` and `browstat view` show whether a computer maintains the browse list or a \
         copy of it.",
        browser_role,
    ),
    keyword(
        key(
            "in_browse_list",
            Table(ListedKeys::SPEC),
            "All of the given servers or domains appear in all of the given browse lists.",
        ),
        "A computer is visible in Network Neighborhood, whichever of these browsers the client \
         queries.",
        |builder, entry| listed(builder, entry, Expected::Present),
    ),
    keyword(
        key(
            "not_in_browse_list",
            Table(ListedKeys::SPEC),
            "None of the given servers or domains appears in any of the given browse lists.",
        ),
        "A computer that was switched off has disappeared from Network Neighborhood, or never \
         appeared there.",
        |builder, entry| listed(builder, entry, Expected::Absent),
    ),
    keyword(
        key(
            "browse_lists_complete",
            Either(&[Switch, Table(FilterKeys::SPEC)]),
            "Master and backup browsers list every running server in their domain or, for a \
             workgroup, on their subnet.",
        ),
        "No user calls technical support because a server is missing from Network Neighborhood.",
        lists_complete,
    ),
    table_keyword(
        key(
            "browse_succeeds",
            Table(BrowsedKeys::SPEC),
            "The latest browse request of each given host returned a list.",
        ),
        "Each user who opens Network Neighborhood sees a list that includes the expected servers.",
        |builder, table| browsed(builder, table, Expected::Present),
    ),
    table_keyword(
        key(
            "browse_fails",
            Table(BrowsedKeys::SPEC),
            "The latest browse request of each given host failed, or returned a list that lacks \
             one of the given servers.",
        ),
        "The user sees \"The list of servers for this workgroup is not currently available\", or \
         a server is missing from the list.",
        |builder, table| browsed(builder, table, Expected::Absent),
    ),
    table_keyword(
        key(
            "frames_sent",
            Table(FramesKeys::SPEC),
            "The number of browser frames of one type that the given hosts send during the period \
             is within the given limits.",
        ),
        "A filtered packet capture reveals announcement storms, endless elections, or browser \
         traffic over a WAN link.",
        frames_sent,
    ),
];

/// Whether a condition expects to find what it looks for: an entry, or a list with given servers.
#[derive(Copy, Clone, PartialEq)]
enum Expected {
    Present,
    Absent,
}

fn affects_roles(what: &HostEventKind<'_>) -> bool {
    matches!(event_of(what), Some(EventKind::Status(_)))
        || what.protocol_event::<Isolated>().is_some()
}

fn affects_lists(what: &HostEventKind<'_>) -> bool {
    matches!(
        event_of(what),
        Some(EventKind::Status(_) | EventKind::Listed(..) | EventKind::Fetched(..))
    ) || what.protocol_event::<Isolated>().is_some()
}

/// A condition's requirement on an electorate, the set of hosts that elect one master browser.
#[derive(Copy, Clone, PartialEq)]
enum Requirement {
    MasterCount(usize),
    CompleteLists,
}

impl Requirement {
    fn is_met_by(self, state: &ElectorateState) -> bool {
        match self {
            // Several masters mean a split election, which an isolated master is part of.
            Self::MasterCount(count) if count > 1 => state.mastership.claimants.len() == count,
            Self::MasterCount(count) => state.mastership.masters.len() == count,
            Self::CompleteLists => state.lists.missing() == 0,
        }
    }

    fn is_affected_by(self, what: &HostEventKind<'_>) -> bool {
        if matches!(what, HostEventKind::Up | HostEventKind::Down(_) | HostEventKind::Moved) {
            return true;
        }
        match self {
            Self::MasterCount(_) => affects_roles(what),
            Self::CompleteLists => affects_lists(what),
        }
    }
}

/// A test of the electorates that `filter` selects.
///
/// Electorates without a running host are ignored. The test passes if at least one electorate
/// remains and all remaining ones meet the requirement. An electorate whose running hosts all lack
/// an address is stranded: it has no master and no list, so it passes only if no master is wanted.
struct ElectorateTest {
    filter: ElectorateFilter,
    requirement: Requirement,
    /// The browsers that fail the test if they are stranded.
    leased: LeasedBrowsers,
}

impl ElectorateTest {
    fn new(plan: &Plan, filter: ElectorateFilter, requirement: Requirement) -> ElectorateTest {
        let allows_stranded = requirement == Requirement::MasterCount(0);
        let is_leased =
            |host: &HostId| !allows_stranded && plan.hosts[host.index()].obtains_address;
        let leased = LeasedBrowsers::new(plan, plan.browsers().filter(is_leased), filter);
        ElectorateTest { filter, requirement, leased }
    }

    fn into_condition(self, description: String) -> Condition {
        let ElectorateTest { filter, requirement, .. } = self;
        let test = Arc::new(self);
        let (for_text, for_offenders) = (test.clone(), test.clone());
        Condition::level(
            description,
            Vec::new(),
            move |what| requirement.is_affected_by(what),
            move |view| Some(test.passes(view)),
            move |view| for_text.describe(view),
        )
        .with_offenders(move |view| for_offenders.offenders(view))
        .with_departures(move |view| {
            // A shutdown does fulfill the condition that there is no master.
            let awaits_something = requirement != Requirement::MasterCount(0);
            last_emptied(view, |state| awaits_something && filter.matches(&state.electorate))
        })
    }

    fn selected<'a>(&self, view: &View<'a>) -> impl Iterator<Item = &'a ElectorateState> {
        let history = view.history::<BrowserHistory>();
        let states = history.into_iter().flat_map(|history| &history.census.electorates);
        states
            .filter(|state| self.filter.matches(&state.electorate) && state.mastership.members > 0)
    }

    fn first_stranded(&self, view: &View<'_>) -> Option<HostId> {
        self.leased.first_stranded(&view.history::<BrowserHistory>()?.census, view.world)
    }

    fn passes(&self, view: &View<'_>) -> bool {
        self.selected(view).next().is_some()
            && self.selected(view).all(|state| self.requirement.is_met_by(state))
            && self.first_stranded(view).is_none()
    }

    /// Returns the electorate to show in a report: the first that fails, or else the first.
    fn example<'a>(&self, view: &View<'a>) -> Option<&'a ElectorateState> {
        let failing = self.selected(view).find(|state| !self.requirement.is_met_by(state));
        failing.or_else(|| self.selected(view).next())
    }

    fn describe(&self, view: &View<'_>) -> Option<String> {
        if let Some(host) = self.first_stranded(view) {
            let name = view.plan.name_of(host);
            return Some(format!("{name} has no IP address, and its subnet has no browser"));
        }
        let Some(state) = self.example(view) else {
            return Some("no matching host with the browser service is running".into());
        };
        let finding = match self.requirement {
            Requirement::MasterCount(_) => describe_masters(state, view.plan),
            Requirement::CompleteLists => describe_first_gap(state, view)?,
        };
        Some(format!("{}: {finding}", describe_electorate(view.plan, &state.electorate)))
    }

    fn offenders(&self, view: &View<'_>) -> Offenders {
        let Some(state) = self.example(view) else { return Offenders::default() };
        let masters = state.mastership.masters.iter().map(|&(host, _)| host);
        Offenders::hosts(masters).with_object(state.electorate.group.text())
    }
}

/// Returns the latest time at which an electorate that `counts` lost its last member or list.
fn last_emptied(view: &View<'_>, counts: impl Fn(&ElectorateState) -> bool) -> Option<SimTime> {
    let states = view.history::<BrowserHistory>()?.census.electorates.iter();
    states.filter(|state| counts(state)).filter_map(|state| state.emptied_at).max()
}

fn describe_masters(state: &ElectorateState, plan: &Plan) -> String {
    let hosts = Vec::from_iter(state.mastership.masters.iter().map(|&(host, _)| host));
    match hosts.len() {
        0 => "no host is master browser".into(),
        1 => format!("the master browser is {}", hosts_by_name(plan, &hosts)),
        _ => format!("the master browsers are {}", hosts_by_name(plan, &hosts)),
    }
}

fn describe_first_gap(state: &ElectorateState, view: &View<'_>) -> Option<String> {
    let (server, browser) = state.lists.first_missing()?;
    let Some((host, _)) = browser else {
        return Some("no host maintains a browse list".into());
    };
    let name = view.history::<BrowserHistory>()?.census.names[server].text();
    let who = view.plan.name_of(host);
    Some(format!("{who} does not list {name} ({} missing in total)", state.lists.missing()))
}

#[derive(Keys)]
#[keys(table = "a master browser count")]
struct MastersKeys<'a> {
    /// The number of master browsers that each subnet must have.
    #[key(range = 0..=1000, default = 1)]
    count: usize,
    #[key(flatten)]
    filter: FilterKeys<'a>,
}

fn master_browsers(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Condition> {
    let keys = MastersKeys::read(entry.node.table()?);
    let filter = read_filter(builder, &keys.filter, entry.key_span)?;
    let count = keys.count;
    let each = if filter.subnet.is_none() { " on each subnet" } else { "" };
    let are = if count == 1 { "is" } else { "are" };
    let masters = amounts::plural(count, "master browser");
    let description = format!("there {are} {masters}{}{each}", filter.describe(&builder.plan));
    let test = ElectorateTest::new(&builder.plan, filter, Requirement::MasterCount(count));
    let condition =
        test.into_condition(description).with_fact(BrowserCheck::Masters(filter, count));
    Some(if count > 1 { condition.with_fact(SeveralMasters(filter)) } else { condition })
}

fn lists_complete(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Condition> {
    if let Toml::Switch(false) = entry.node.value {
        let hint = "write `true`; to expect the opposite, use `never`";
        builder.out.refuse(entry.node.span, "`browse_lists_complete` cannot be `false`", hint);
    }
    let filter = read_filter(builder, &FilterKeys::read(entry.node.keys()), entry.key_span)?;
    let description = format!("the browse lists{} are complete", filter.describe(&builder.plan));
    let test = ElectorateTest::new(&builder.plan, filter, Requirement::CompleteLists);
    Some(test.into_condition(description).with_fact(BrowserCheck::Complete(filter)))
}

const ROLE_NAMES: &[&str] = &["master", "backup", "potential", "non-browser", "domain-master"];

#[derive(Keys)]
#[keys(table = "a browser role condition")]
struct RoleKeys<'a> {
    /// The hosts to check; each must have the role on at least one adapter.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The role that the hosts must have. A domain master browser is usually also the master
    /// browser of its subnet.
    #[key(required, kind = Keyword(ROLE_NAMES))]
    role: Option<&'a Item>,
}

fn browser_role(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = RoleKeys::read(table);
    let hosts = named_browsers(builder, keys.hosts?)?;
    let description =
        format!("the role of {} is {}", builder.describer().hosts(&hosts), keys.role?.text()?);
    // `domain-master` gives `None`, because a host has that role beside its `BrowserRole`.
    let role = BrowserRole::from_item(keys.role?, &BrowserRole::KIND);
    let checked = hosts.clone();
    let check = BrowserCheck::Role(hosts.clone(), role);
    let mismatch =
        move |view: &View<'_>| checked.iter().copied().find(|&host| !has_role(host, role, view));
    let condition = unless(description, hosts, affects_roles, mismatch, |host, view| {
        let status = browser_statuses(host, view.world).next();
        let is = match view.world.host(host).state() {
            HostState::Paused => "paused",
            HostState::On if is_isolated(host, view.world) => "cut off from its subnet",
            _ => status.map_or("not on the network", describe_role),
        };
        format!("{} is {is}", view.plan.name_of(host))
    });
    Some(condition.with_fact(check).with_fact(DependsOnHistory))
}

/// Returns `true` if `host` acts in `role` on some adapter. `None` stands for the domain master.
fn has_role(host: HostId, role: Option<BrowserRole>, view: &View<'_>) -> bool {
    let acts_in_role = |status: &BrowserStatus| {
        // A master or backup that is cut off from its subnet serves no client.
        let is_cut_off = status.keeps_list() && is_isolated(host, view.world);
        !is_cut_off && role.map_or(status.is_domain_master, |role| status.role == role)
    };
    view.world.host(host).is_running() && browser_statuses(host, view.world).any(acts_in_role)
}

/// The test of `in_browse_list` and `not_in_browse_list`.
struct ListTest {
    entries: Vec<(ListKind, NetbiosName)>,
    expected: Expected,
    /// The `at` key, which is resolved anew for each test.
    at: Option<HostTarget>,
    /// All hosts whose lists may be tested.
    candidates: Vec<HostId>,
}

impl ListTest {
    /// Returns the selected hosts that serve a list now.
    fn keepers(&self, view: &View<'_>) -> Vec<HostId> {
        let mut hosts = match &self.at {
            Some(at) => at.resolve(&self.candidates, view.world),
            None => self.candidates.clone(),
        };
        let census = view.history::<BrowserHistory>().map(|history| &history.census);
        hosts.retain(|&host| census.is_some_and(|census| census.serves_list(host)));
        hosts
    }

    fn mismatch(&self, view: &View<'_>) -> Option<ListMismatch> {
        let wanted = self.expected == Expected::Present;
        let hosts = self.keepers(view);
        if wanted && hosts.is_empty() {
            return Some(ListMismatch::NoList);
        }
        for host in hosts {
            for &(kind, name) in &self.entries {
                if lists(host, kind, view.world).any(|list| list.get(name).is_some() != wanted) {
                    return Some(ListMismatch::Entry(host, name));
                }
            }
        }
        None
    }
}

/// The reason that `in_browse_list` or `not_in_browse_list` does not hold.
enum ListMismatch {
    /// None of the selected hosts keeps a list.
    NoList,
    /// The list of this host wrongly contains or lacks this name.
    Entry(HostId, NetbiosName),
}

#[derive(Keys)]
#[keys(table = "a browse list condition")]
struct ListedKeys<'a> {
    /// The servers to look for: hosts, or network names of clusters. Specify `hosts`, `domains` or
    /// both. Default: none.
    #[key(kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The domains or workgroups to look for. Default: none.
    #[key(kind = Refs("domain"))]
    domains: &'a [Item],
    /// The hosts whose lists are checked; hosts that serve no list at the time are skipped.
    /// Default: `browsers`.
    #[key(kind = Hosts)]
    at: Option<&'a Item>,
}

fn listed(builder: &mut PlanBuilder<'_>, entry: &Entry, expected: Expected) -> Option<Condition> {
    let wanted = expected == Expected::Present;
    let keys = ListedKeys::read(entry.node.table()?);
    let (entries, what) = entries_in(builder, &keys, entry.key_span)?;
    let at = try_map(keys.at, |node| browsers_in(builder, node))?;

    let whose = at.as_ref().map_or("the browsers".into(), |at| builder.describer().target(at));
    let are = if entries.len() == 1 { "is" } else { "are" };
    let not = if wanted { "" } else { " not" };
    let noun = if at.as_ref().is_some_and(|at| at.hosts.len() == 1) { "list" } else { "lists" };
    let description = format!("{what} {are}{not} in the browse {noun} of {whose}");

    let candidates =
        at.as_ref().map_or_else(|| builder.plan.browsers().collect(), |at| at.hosts.clone());
    let about = candidates.clone();
    let objects = Vec::from_iter(entries.iter().map(|(_, name)| name.text()));
    let check = BrowserCheck::Listed { entries: entries.clone(), at: at.clone(), is_in: wanted };

    let test = Arc::new(ListTest { entries, expected, at, candidates });
    let for_subject = test.clone();
    // An entry's absence proves nothing while there is no list.
    let has_subject = move |view: &View<'_>| wanted || !for_subject.keepers(view).is_empty();
    let mismatch = move |view: &View<'_>| test.mismatch(view);
    let condition = unless(description, about, affects_lists, mismatch, move |mismatch, view| {
        let ListMismatch::Entry(host, name) = mismatch else {
            return "none of these hosts maintains a browse list".into();
        };
        let lists = if wanted { "does not list" } else { "lists" };
        format!("{} {lists} {}", view.plan.name_of(host), name.text())
    });
    let condition = condition.with_departures(|view| last_emptied(view, |_| true));
    Some(condition.with_objects(objects).only_while(has_subject).with_fact(check))
}

/// Reads the servers (`hosts`) and domains (`domains`) named in `keys`. Returns each name with the
/// kind of browse list in which it belongs, together with a text that describes all the names.
fn entries_in(
    builder: &mut PlanBuilder<'_>,
    keys: &ListedKeys<'_>,
    span: Span,
) -> Option<(Vec<(ListKind, NetbiosName)>, String)> {
    let mut entries = Vec::new();
    let mut phrases = Vec::new();
    if let Some(hosts) = keys.hosts {
        let (servers, phrase) = listed_servers(builder, hosts)?;
        entries.extend(servers.into_iter().map(|name| (ListKind::Servers, name)));
        phrases.push(phrase);
    }
    for node in keys.domains {
        let name = group(builder, node)?;
        entries.push((ListKind::Domains, name));
        phrases.push(format!("domain {}", name.text()));
    }
    if entries.is_empty() {
        builder.out.refuse(
            span,
            "this condition specifies no server or domain",
            "add `hosts` or `domains`",
        );
        return None;
    }
    Some((entries, phrases.join(", ")))
}

#[derive(Keys)]
#[keys(table = "a browse result condition")]
struct BrowsedKeys<'a> {
    /// The hosts that requested a list. Hosts that have not made a request yet are ignored, but at
    /// least one host must have made one.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The servers that must all be in the list for the request to count as a success. Default:
    /// none.
    #[key(kind = Hosts)]
    shows: Option<&'a Item>,
}

/// The test of `browse_succeeds` and `browse_fails`.
struct BrowseTest {
    clients: Vec<HostId>,
    /// The servers that a list must have to count as a success.
    servers: Vec<NetbiosName>,
    /// The words for `servers` in a report.
    phrase: String,
    expected: Expected,
}

impl BrowseTest {
    /// Describes the first client whose latest result is not as expected.
    fn mismatch(&self, view: &View<'_>) -> Option<String> {
        let latest = view.history::<BrowserHistory>()?.requests.latest.iter();
        let mut asked =
            latest.filter(|(host, _)| host.index_in(&self.clients).is_some()).peekable();
        if asked.peek().is_none() {
            return Some("no host has requested a browse list yet".to_string());
        }
        for (&host, result) in asked {
            let first_missing = result
                .shown
                .as_ref()
                .map(|shown| self.servers.iter().find(|name| !shown.contains(name)));
            let shows_all = first_missing == Ok(None);
            if shows_all == (self.expected == Expected::Present) {
                continue;
            }
            let who = view.plan.name_of(host);
            return Some(match first_missing {
                Ok(None) => format!("the result on {who} showed {}", self.phrase),
                Ok(Some(name)) => format!("the result on {who} did not show {}", name.text()),
                Err(why) => format!("{who} received no browse list: {why}"),
            });
        }
        None
    }
}

fn browsed(builder: &mut PlanBuilder<'_>, table: &Table, expected: Expected) -> Option<Condition> {
    let wanted = expected == Expected::Present;
    let keys = BrowsedKeys::read(table);
    let hosts = named_browsers(builder, keys.hosts?)?;
    let shows = try_map(keys.shows, |node| listed_servers(builder, node))?;
    let is_selected = |host: &HostId| host.index_in(&hosts).is_some();
    if !builder.plan.facts().any(|(_, BrowsingHosts(asking))| asking.iter().any(is_selected)) {
        let hint = "add a `browse` step or a `browsing` workload";
        let diagnostic =
            Diagnostic::new(keys.hosts?.span, "none of these hosts ever requests a browse list");
        builder.out.add(diagnostic.hint(hint).based_on(Basis::Scenario));
    }

    let (names, what) = shows.unwrap_or((Vec::new(), "a list".into()));
    let who = builder.describer().hosts(&hosts);
    let does = if wanted { "shows" } else { "does not show" };
    let description = format!("browsing from {who} {does} {what}");

    let looked_for = ExpectedServers(names.clone());
    let check =
        BrowserCheck::Browsed { hosts: hosts.clone(), shows: names.clone(), succeeds: wanted };
    let test =
        Arc::new(BrowseTest { clients: hosts.clone(), servers: names, phrase: what, expected });
    let mismatch = move |view: &View<'_>| test.mismatch(view);
    let concerns = |what: &HostEventKind<'_>| {
        matches!(what.protocol_event(), Some(BrowseRequestEvent::Finished(..)))
    };
    Some(
        unless(description, hosts, concerns, mismatch, |text, _| text)
            .with_objects(looked_for.0.iter().map(|name| name.text()))
            .with_fact(looked_for)
            .with_fact(check),
    )
}

#[derive(Keys)]
#[keys(table = "a frame count")]
struct FramesKeys<'a> {
    /// The hosts whose frames are counted together.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The type of browser frame to count.
    #[key(required)]
    frame: Option<FrameKind>,
    /// The smallest count that satisfies the condition. Default: no minimum.
    #[key(range = 0..=1_000_000_000)]
    at_least: Spanned<'a, Option<u64>>,
    /// The largest count that satisfies the condition. Default: no maximum.
    #[key(range = 0..=1_000_000_000)]
    at_most: Spanned<'a, Option<u64>>,
}

fn frames_sent(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = FramesKeys::read(table);
    let range = builder.count_range(keys.at_least, keys.at_most, Some(table.start()));
    let hosts = named_browsers(builder, keys.hosts?)?;
    let who = builder.describer().hosts(&hosts);
    let limits = range.describe(|count| count.to_string());
    let frame = keys.frame?;
    let description =
        format!("the number of {} frames sent by {who} is {limits}", keyword_of(frame));
    let counted = CountedFrames(frame, hosts.clone());
    let fact = counted.clone();
    let interval = IntervalCondition {
        evaluate: Box::new(move |view, within| {
            let sent = view
                .history::<BrowserHistory>()
                .map_or(0, |history| history.sent.within(&counted, within));
            let frames = amounts::plural(sent, "frame");
            (range.holds(sent as u64), frames + &amounts::during(within, view.planned_end()))
        }),
        inconclusive_reason: Box::new(|_, _| None),
        is_final: Box::new(move |holds| range.is_final(holds)),
    };
    let evaluation = ConditionEvaluation::Interval(interval);
    Some(Condition::new(description, hosts, evaluation).with_fact(fact))
}

/// Builds a condition that holds as long as `mismatch` returns `None`. Otherwise `describe` turns
/// the returned value into the text of the failure report.
fn unless<T>(
    description: String,
    about: Vec<HostId>,
    concerns: fn(&HostEventKind<'_>) -> bool,
    mismatch: impl Fn(&View<'_>) -> Option<T> + Clone + Send + Sync + 'static,
    describe: impl Fn(T, &View<'_>) -> String + Send + Sync + 'static,
) -> Condition {
    let check = mismatch.clone();
    let finding = move |view: &View<'_>| mismatch(view).map(|mismatch| describe(mismatch, view));
    Condition::level(description, about, concerns, move |view| Some(check(view).is_none()), finding)
}
