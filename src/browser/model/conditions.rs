//! Conditions on browsers for use in expectations: roles, list contents, browse results and frame
//! counts.

use super::descriptions::{describe_electorate, describe_role};
use super::events::{BrowseRequestEvent, BrowserStatus, EventKind, event_of};
use super::history::BrowserHistory;
use super::history::census::ElectorateState;
use super::history::frames::CountedFrames;
use super::history::requests::ExpectedServers;
use super::invariants::SeveralMasters;
use super::plan::{BrowserPlanExt, BrowsingHosts, ElectorateFilter};
use super::questions::BrowserCheck;
use super::service::{browser_statuses, lists};
use super::stranded::LeasedBrowsers;
use super::targets::{FilterKeys, browsers_in, group, listed_servers, named_browsers, read_filter};
use crate::wire::browse::FrameKind;
use crate::{BrowserRole, ListKind};
use std::sync::Arc;
use winstorm_base::keyword_of;
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Entry, Item, Span, Table, Toml};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::{Keys, Spanned, Value};
use winstorm_scenario::observation::serving::{Isolated, is_isolated};
use winstorm_scenario::{
    Condition, ConditionEvaluation, DependsOnHistory, IntervalCondition, Keyword, Offenders, Plan,
    PlanBuilder, View, amounts, hosts_by_name, keyword, table_keyword,
};
use winstorm_sim::{HostEventKind, HostId, HostState};
use winstorm_wire::NetbiosName;

pub(super) static CONDITIONS: &[Keyword<Condition>] = &[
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
        |builder, entry| listed(builder, entry, true),
    ),
    keyword(
        key(
            "not_in_browse_list",
            Table(ListedKeys::SPEC),
            "None of the given servers or domains appears in any of the given browse lists.",
        ),
        "A computer that was switched off has disappeared from Network Neighborhood, or never \
         appeared there.",
        |builder, entry| listed(builder, entry, false),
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
        |builder, table| browsed(builder, table, true),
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
        |builder, table| browsed(builder, table, false),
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

/// Builds a condition over the electorates that `filter` selects. An electorate is the set of hosts
/// that elect one master browser.
///
/// Electorates without a running host are ignored. The condition holds if at least one electorate
/// remains and all remaining ones satisfy `fits`. An electorate whose running hosts all lack an
/// address has no master and no list, so it satisfies the condition only if `allows_stranded`.
fn electorate_condition(
    description: String,
    (plan, filter, allows_stranded): (&Plan, ElectorateFilter, bool),
    concerns: fn(&HostEventKind<'_>) -> bool,
    fits: impl Fn(&ElectorateState) -> bool + Copy + Send + Sync + 'static,
    found: fn(&ElectorateState, &View<'_>) -> Option<String>,
) -> Condition {
    fn selected<'a>(
        filter: ElectorateFilter,
        view: &View<'a>,
    ) -> impl Iterator<Item = &'a ElectorateState> {
        let all = view
            .history::<BrowserHistory>()
            .into_iter()
            .flat_map(|history| &history.census.electorates);
        all.filter(move |state| filter.matches(&state.electorate) && state.mastership.members > 0)
    }

    let is_leased = |host: &HostId| !allows_stranded && plan.hosts[host.index()].obtains_address;
    let leased = Arc::new(LeasedBrowsers::new(plan, plan.browsers().filter(is_leased), filter));
    let stranded = move |view: &View<'_>| {
        leased.first_stranded(&view.history::<BrowserHistory>()?.census, view.world)
    };
    let first_stranded = stranded.clone();
    let now = move |view: &View<'_>| {
        Some(
            selected(filter, view).next().is_some()
                && selected(filter, view).all(fits)
                && first_stranded(view).is_none(),
        )
    };
    let concerns = move |what: &HostEventKind<'_>| {
        matches!(what, HostEventKind::Up | HostEventKind::Down(_) | HostEventKind::Moved)
            || concerns(what)
    };

    Condition::level(description, Vec::new(), concerns, now, move |view| {
        if let Some(host) = stranded(view) {
            let name = view.plan.name_of(host);
            return Some(format!("{name} has no IP address, and its subnet has no browser"));
        }
        // `false` sorts first, so this is the first electorate that does not fit, if there is one.
        let Some(mismatch) = selected(filter, view).min_by_key(|state| fits(state)) else {
            return Some("no matching host with the browser service is running".into());
        };
        Some(format!(
            "{}: {}",
            describe_electorate(view.plan, &mismatch.electorate),
            found(mismatch, view)?
        ))
    })
    .with_offenders(move |view| {
        let Some(mismatch) = selected(filter, view).min_by_key(|state| fits(state)) else {
            return Offenders::default();
        };
        let masters = mismatch.mastership.masters.iter().map(|&(host, _)| host);
        Offenders::hosts(masters).with_object(mismatch.electorate.group.text())
    })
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
    // A check for several masters looks for a split election, which an isolated master is part of.
    let fits = move |ElectorateState { mastership, .. }: &ElectorateState| {
        count == if count > 1 { mastership.claimants.len() } else { mastership.masters.len() }
    };
    let condition = electorate_condition(
        description,
        (&builder.plan, filter, count == 0),
        affects_roles,
        fits,
        |state, view| {
            let hosts = Vec::from_iter(state.mastership.masters.iter().map(|&(host, _)| host));
            if hosts.is_empty() {
                return Some("no host is master browser".into());
            }
            let is = if hosts.len() > 1 { "s are" } else { " is" };
            Some(format!("the master browser{is} {}", hosts_by_name(view.plan, &hosts)))
        },
    );
    let condition = condition.with_fact(BrowserCheck::Masters(filter, count));
    Some(if count > 1 { condition.with_fact(SeveralMasters(filter)) } else { condition })
}

fn lists_complete(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Condition> {
    if let Toml::Switch(false) = entry.node.value {
        let hint = "write `true`; to expect the opposite, use `never`";
        builder.out.refuse(entry.node.span, "`browse_lists_complete` cannot be `false`", hint);
    }
    let filter = read_filter(builder, &FilterKeys::read(entry.node.keys()), entry.key_span)?;
    let description = format!("the browse lists{} are complete", filter.describe(&builder.plan));
    let fits = |state: &ElectorateState| state.lists.missing() == 0;
    let condition = electorate_condition(
        description,
        (&builder.plan, filter, false),
        affects_lists,
        fits,
        |state, view| {
            let (server, browser) = state.lists.first_missing()?;
            let Some((host, _)) = browser else {
                return Some("no host maintains a browse list".into());
            };
            let name = view.history::<BrowserHistory>()?.census.names[server].text();
            let who = view.plan.name_of(host);
            Some(format!("{who} does not list {name} ({} missing in total)", state.lists.missing()))
        },
    );
    Some(condition.with_fact(BrowserCheck::Complete(filter)))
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
    let has = move |status: &BrowserStatus| {
        role.map_or(status.is_domain_master, |role| status.role == role)
    };
    let all = hosts.clone();
    let check = BrowserCheck::Role(hosts.clone(), role);
    let mismatch = move |view: &View<'_>| {
        all.iter().copied().find(|&host| {
            let serves =
                |status: &BrowserStatus| !(status.keeps_list() && is_isolated(host, view.world));
            !view.world.host(host).is_running()
                || !browser_statuses(host, view.world).filter(|status| serves(status)).any(has)
        })
    };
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

fn listed(builder: &mut PlanBuilder<'_>, entry: &Entry, wanted: bool) -> Option<Condition> {
    let keys = ListedKeys::read(entry.node.table()?);
    let (entries, what) = entries_in(builder, &keys, entry.key_span)?;
    let at = match keys.at {
        Some(node) => Some(browsers_in(builder, node)?),
        None => None,
    };

    let whose = at.as_ref().map_or("the browsers".into(), |at| builder.describer().target(at));
    let are = if entries.len() == 1 { "is" } else { "are" };
    let not = if wanted { "" } else { " not" };
    let noun = if at.as_ref().is_some_and(|at| at.hosts.len() == 1) { "list" } else { "lists" };
    let description = format!("{what} {are}{not} in the browse {noun} of {whose}");

    let all = at.as_ref().map_or_else(|| builder.plan.browsers().collect(), |at| at.hosts.clone());
    let about = all.clone();
    let objects = Vec::from_iter(entries.iter().map(|(_, name)| name.text()));
    let check = BrowserCheck::Listed { entries: entries.clone(), at: at.clone(), is_in: wanted };

    let keepers = move |view: &View<'_>| {
        let mut hosts = at.as_ref().map_or_else(|| all.clone(), |at| at.resolve(&all, view.world));
        let census = view.history::<BrowserHistory>().map(|history| &history.census);
        hosts.retain(|&host| census.is_some_and(|census| census.serves_list(host)));
        hosts
    };
    let current_keepers = keepers.clone();
    let mismatch = move |view: &View<'_>| {
        let hosts = keepers(view);
        if wanted && hosts.is_empty() {
            return Some(ListMismatch::NoList);
        }
        for host in hosts {
            for &(kind, name) in &entries {
                if lists(host, kind, view.world).any(|list| list.get(name).is_some() != wanted) {
                    return Some(ListMismatch::Entry(host, name));
                }
            }
        }
        None
    };
    let condition = unless(description, about, affects_lists, mismatch, move |mismatch, view| {
        let ListMismatch::Entry(host, name) = mismatch else {
            return "none of these hosts maintains a browse list".into();
        };
        let lists = if wanted { "does not list" } else { "lists" };
        format!("{} {lists} {}", view.plan.name_of(host), name.text())
    });
    let condition = condition.with_objects(objects);
    Some(
        condition
            .only_while(move |view| wanted || !current_keepers(view).is_empty())
            .with_fact(check),
    )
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

fn browsed(builder: &mut PlanBuilder<'_>, table: &Table, wanted: bool) -> Option<Condition> {
    let keys = BrowsedKeys::read(table);
    let hosts = named_browsers(builder, keys.hosts?)?;
    let shows = match keys.shows {
        Some(node) => Some(listed_servers(builder, node)?),
        None => None,
    };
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

    let all = hosts.clone();
    let looked_for = ExpectedServers(names.clone());
    let check =
        BrowserCheck::Browsed { hosts: hosts.clone(), shows: names.clone(), succeeds: wanted };
    let mismatch = move |view: &View<'_>| {
        let latest = view.history::<BrowserHistory>()?.requests.latest.iter();
        let mut asked = latest.filter(|(host, _)| host.index_in(&all).is_some()).peekable();
        if asked.peek().is_none() {
            return Some("no host has requested a browse list yet".to_string());
        }
        for (&host, result) in asked {
            let lacks =
                result.shown.as_ref().map(|shown| names.iter().find(|name| !shown.contains(name)));
            let shows_all = lacks == Ok(None);
            if shows_all == wanted {
                continue;
            }
            let who = view.plan.name_of(host);
            return Some(match lacks {
                Ok(None) => format!("the result on {who} showed {what}"),
                Ok(Some(name)) => format!("the result on {who} did not show {}", name.text()),
                Err(why) => format!("{who} received no browse list: {why}"),
            });
        }
        None
    };
    let concerns = |what: &HostEventKind<'_>| {
        matches!(what.protocol_event(), Some(BrowseRequestEvent::Finished(..)))
    };
    Some(
        unless(description, hosts, concerns, mismatch, |found, _| found)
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
    let many = range.describe(|n| n.to_string());
    let frame = keys.frame?;
    let description = format!("the number of {} frames sent by {who} is {many}", keyword_of(frame));
    let which = CountedFrames(frame, hosts.clone());
    let reported = which.clone();
    let interval = IntervalCondition {
        evaluate: Box::new(move |view, within| {
            let sent = view
                .history::<BrowserHistory>()
                .map_or(0, |history| history.sent.within(&which, within));
            let frames = amounts::plural(sent, "frame");
            (range.holds(sent as u64), frames + &amounts::during(within, view.planned_end()))
        }),
        inconclusive_reason: Box::new(|_, _| None),
        is_final: Box::new(move |holds| range.is_final(holds)),
    };
    let evaluation = ConditionEvaluation::Interval(interval);
    Some(Condition::new(description, hosts, evaluation).with_fact(reported))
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
    let found = move |view: &View<'_>| mismatch(view).map(|mismatch| describe(mismatch, view));
    Condition::level(description, about, concerns, move |view| Some(check(view).is_none()), found)
}
