//! Steps for browser administration, the browsing workload, and a probe of list lengths.

use super::plan::{BrowserPlanExt, BrowsingHosts};
use super::targets::{browsers_in, group, named_browsers};
use crate::host::events::BrowserStatus;
use crate::host::service::{BrowserService, browser_statuses, lists};
use crate::machines::io::{BrowserInput, BrowserRole, ListKind};
use crate::machines::wire::browse::{RESET_CLEAR_ALL, RESET_STOP_MASTER};
use winstorm_base::{RngStream, try_map};
use winstorm_language::Keys;
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::parameters::keyword_enum;
use winstorm_scenario::{
    ActionContext, Keyword, NextWork, PaceKeys, PlanBuilder, Probe, ProbeSource, Step, WorkPace,
    Workload, keyword, table_keyword, unavailable_reason,
};
use winstorm_sim::{HostContext, HostId, World};
use winstorm_wire::NetbiosName;

pub(crate) const STEPS: &[Keyword<Step>] = &[
    table_keyword(
        key("browse", Table(BrowseKeys::SPEC), "Makes hosts request the browse list once."),
        "A user opens Network Neighborhood or runs `net view`.",
        browse_once,
    ),
    keyword(
        key("force_election", Hosts, "Makes hosts force a browser election on their subnets."),
        "An administrator who wants a different master browser runs `browstat elect` or \
         `smbcontrol nmbd force-election`.",
        |builder, entry| {
            let act = input(BrowserInput::ForceElection);
            at_browsers(builder, &entry.node, "an election is forced", |_| None, act)
        },
    ),
    keyword(
        key(
            "stop_browser",
            Hosts,
            "Stops the browser service until the service or its host is started again.",
        ),
        "An administrator runs `net stop browser`. The computer stops maintaining a browse list \
         and taking part in elections, but keeps announcing itself.",
        |builder, entry| {
            let no_effect = |status: &BrowserStatus| {
                (status.role == BrowserRole::NonBrowser).then_some("is not a browser")
            };
            let act = input(BrowserInput::Runs(false));
            at_browsers(builder, &entry.node, "the browser is stopped", no_effect, act)
        },
    ),
    keyword(
        key(
            "start_browser",
            Hosts,
            "Starts the browser service, which rereads its registry settings.",
        ),
        "An administrator runs `net start browser`, for example after changing MaintainServerList \
         or IsDomainMaster.",
        |builder, entry| {
            let no_effect = |status: &BrowserStatus| {
                (status.role != BrowserRole::NonBrowser)
                    .then_some("is already running the browser service")
            };
            at_browsers(
                builder,
                &entry.node,
                "the browser is started",
                no_effect,
                BrowserService::start,
            )
        },
    ),
    table_keyword(
        key(
            "reset_browser",
            Table(ResetKeys::SPEC),
            "Sends a ResetState frame that tells browsers to step down.",
        ),
        "An administrator runs `browstat tickle` to demote a master browser or clear an incorrect \
         list.",
        reset,
    ),
];

pub(crate) const WORKLOADS: &[Keyword<Workload>] = &[table_keyword(
    key("browsing", Table(BrowsingKeys::SPEC), "Makes hosts request the browse list repeatedly."),
    "Users look for shares or printers in Network Neighborhood. A client that cannot find a \
     master browser forces an election.",
    browsing,
)];

pub(crate) const PROBES: &[Keyword<Probe>] = &[keyword(
    key(
        "browse_list",
        Hosts,
        "Samples the number of servers in each given browser's list. If a browser has several \
         lists, the longest is used.",
    ),
    "An administrator runs `browstat view` against each browser in turn to find where a list \
     stops propagating.",
    |builder, entry| {
        let hosts = named_browsers(builder, &entry.node)?;
        let description =
            format!("servers in the browse list of {}", builder.describer().hosts(&hosts));
        let lines = hosts.iter().map(|&host| builder.plan.name_of(host).to_string()).collect();
        let source = ProbeSource::World(Box::new(move |_, world| {
            let length = |&host| lists(host, ListKind::Servers, world).map(|list| list.len()).max();
            hosts.iter().map(|host| length(host).map_or(f64::NAN, |n| n as f64)).collect()
        }));
        Some(Probe { lines, ..Probe::new(description, "servers", source) })
    },
)];

#[derive(Keys)]
#[keys(table = "a browse request")]
struct BrowseKeys<'a> {
    /// The hosts that request the browse list.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    #[key(flatten)]
    list: ListKeys<'a>,
}

fn browse_once(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = BrowseKeys::read(table);
    let Request { hosts, domain, description } = request(builder, keys.on?, &keys.list)?;
    let step = Step::at_each(&hosts, description, unavailable_reason, move |host, context| {
        browse(host, domain, context)
    });
    Some(step.with_fact(BrowsingHosts(hosts)))
}

#[derive(Keys)]
#[keys(table = "a browsing workload")]
struct BrowsingKeys<'a> {
    /// The hosts that request the browse list.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    #[key(flatten)]
    list: ListKeys<'a>,
    #[key(flatten)]
    pace: PaceKeys<'a>,
}

fn browsing(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Workload> {
    let keys = BrowsingKeys::read(table);
    let pace = WorkPace::new(builder, keys.pace);
    let Request { hosts, domain, description } = request(builder, keys.hosts?, &keys.list)?;
    let pace = pace?;
    let of = match keys.list.domain.and_then(Item::text) {
        Some(name) => format!(", domain = {name:?}"),
        None => String::new(),
    };
    let work = move |host, context: &mut ActionContext<'_>, stream: &mut RngStream| {
        if context.now() >= pace.until {
            return NextWork::default();
        }
        browse(host, domain, context);
        let keys = |host: &str| format!("browse = {{ on = {host:?}{of} }}");
        context.record_equivalent_entry("step", context.now(), host, keys);
        NextWork { returns_at: None, after: Some(pace.gap(stream)) }
    };
    let description = format!("{description}, {}", pace.describe());
    let first = move |stream: &mut RngStream| pace.first(stream);
    let workload = Workload::new(description, hosts.clone(), first, Some(Box::new(work)));
    Some(workload.with_fact(BrowsingHosts(hosts)))
}

/// The key that selects the list to request.
#[derive(Keys)]
struct ListKeys<'a> {
    /// The domain or workgroup whose list is requested. Default: the host's own domain.
    #[key(kind = Ref("domain"))]
    domain: Option<&'a Item>,
}

/// A request for a browse list.
struct Request {
    hosts: Vec<HostId>,
    /// The domain whose list is requested, or `None` for each host's own domain.
    domain: Option<NetbiosName>,
    description: String,
}

fn request(builder: &mut PlanBuilder<'_>, hosts: &Item, list: &ListKeys<'_>) -> Option<Request> {
    let hosts = named_browsers(builder, hosts);
    let domain = try_map(list.domain, |node| group(builder, node))?;
    let hosts = hosts?;
    let of = domain.map_or(String::new(), |domain| format!(" of {}", domain.text()));
    let ask = if hosts.len() == 1 { "asks" } else { "ask" };
    let description =
        format!("{} {ask} for the browse list{of}", builder.describer().hosts(&hosts));
    Some(Request { hosts, domain, description })
}

fn browse(host: HostId, domain: Option<NetbiosName>, context: &mut ActionContext<'_>) {
    if unavailable_reason(host, context.world).is_none() {
        let request = context.next_request();
        context.track_request(request);
        context.world.with(host, context.sched, |service: &mut BrowserService, cx| {
            service.browse(request, domain, cx);
        });
    }
}

#[derive(Keys)]
#[keys(table = "a browser reset")]
struct ResetKeys<'a> {
    /// The hosts that send the ResetState frame.
    #[key(required, kind = Hosts)]
    from: Option<&'a Item>,
    /// The browser to which the frame is sent. Default: all browsers on the subnet.
    #[key(kind = Ref("host"))]
    to: Option<&'a Item>,
    /// The kind of reset: `stop-master` demotes a master browser, and `clear-all` also demotes
    /// backup browsers.
    #[key(default = "stop-master")]
    what: ResetKind,
}

/// The command in a ResetState frame.
#[derive(Copy, Clone, PartialEq)]
enum ResetKind {
    StopMaster,
    ClearAll,
}

keyword_enum! { ResetKind {
    "stop-master" => StopMaster,
    "clear-all" => ClearAll,
} }

fn reset(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = ResetKeys::read(table);
    let mut to = None;
    if let Some(node) = keys.to {
        to = Some(builder.host(node)?);
        // The receiver must run the browser service.
        named_browsers(builder, node)?;
    }
    let (bits, what) = match keys.what {
        ResetKind::ClearAll => (RESET_CLEAR_ALL, "discard its browse lists"),
        ResetKind::StopMaster => (RESET_STOP_MASTER, "stop being master browser"),
    };
    let description =
        format!("{} is told to {what}", to.map_or("each browser", |to| builder.plan.name_of(to)));
    let to = to.map(|to| builder.plan.listed_as(to));
    let act = input(BrowserInput::Reset(to, bits));
    at_browsers(builder, keys.from?, &description, |_| None, act)
}

/// Returns an action that passes `input` to a host's browser service.
fn input(input: BrowserInput<'static>) -> impl Fn(&mut BrowserService, &mut HostContext<'_>) {
    move |service, cx| service.handle_input(input.clone(), cx)
}

/// Builds a step that runs `act` on each host that `node` selects at run time.
///
/// A host is skipped if `no_effect` returns a reason why the step would change nothing there.
fn at_browsers(
    builder: &mut PlanBuilder<'_>,
    node: &Item,
    what: &str,
    no_effect: fn(&BrowserStatus) -> Option<&'static str>,
    act: impl Fn(&mut BrowserService, &mut HostContext<'_>) + Send + Sync + 'static,
) -> Option<Step> {
    let target = browsers_in(builder, node)?;
    let description = format!("{}: {what}", builder.describer().target(&target));
    let by = target.hosts.clone();
    let why_not = move |host, world: &World| {
        let status = browser_statuses(host, world).next();
        unavailable_reason(host, world)
            .or(status.map_or(Some("is not on the network yet"), no_effect))
    };
    let mut step = Step::new(description, move |context| {
        let hosts = context.targets(&target);
        context.note_no_effect(&hosts, why_not);
        for host in hosts {
            if why_not(host, context.world).is_none() {
                context.world.with(host, context.sched, &act);
            }
        }
    });
    step.performed_by = by;
    Some(step)
}
