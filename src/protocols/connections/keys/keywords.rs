//! The keyword `connections` of a workload, and the step `reconnect`.

use super::plan::{ConnectionsPlan, Server, workloads};
use crate::host::programs::ProgramService;
use crate::machines::behavior::{AddressOrder, Behavior, KeepaliveTimes, Retries, Usage};
use crate::machines::presets::{Driver, Evidence};
use winstorm_base::{RngStream, SimDuration, SimTime};
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::{Key, key};
use winstorm_language::parameters::EnumKind;
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::{Keys, Spanned};
use winstorm_netbios::keys::nbt::targets::lookup_target;
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::{
    ActionContext, ConnectsTo, ConnectsToHost, Keyword, NextWork, PlanBuilder, Step, View,
    Workload, amounts, keyword, unavailable_reason,
};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The interval at which a workload without `from` checks whether its server has started. The program
/// starts one interval later, by when the server has registered its name.
const START_POLL: SimDuration = SimDuration::from_secs(1);
/// The time between keepalive probes if the scenario turns keepalive on.
const PROBE_INTERVAL: SimDuration = SimDuration::from_secs(1);

pub(crate) const CONNECTIONS: Key = key(
    "connections",
    Table(ConnectionsKeys::SPEC),
    "Runs a program that connects to a server, keeps sending requests, and reconnects after errors.",
)
.setting();

/// What the workload [`CONNECTIONS`] stands for in a real network.
pub(crate) const CONNECTIONS_HELP: &str = "An application uses a database or a file share. After a \
    failover, its driver decides how long the users wait.";

pub(crate) const STEPS: &[Keyword<Step>] = &[keyword(
    key(
        "reconnect",
        Text,
        "Restarts the programs of this workload of connections, which connect again at once.",
    ),
    "A user starts an application. It needs the name of its server, which a program with an open \
     connection does not.",
    |builder, entry| reconnect(builder, &entry.node),
)];

impl EnumKind for Driver {}
impl EnumKind for AddressOrder {}
impl EnumKind for Retries {}

#[derive(Keys)]
#[keys(table = "a workload of connections")]
pub(crate) struct ConnectionsKeys<'a> {
    /// The hosts that each run the program.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The network name of a cluster, or the host, to which the program connects.
    #[key(required, kind = Text)]
    to: Option<&'a Item>,
    /// The driver, whose preset gives the defaults of the keys from `order` on.
    #[key(required)]
    client: Option<Driver>,
    /// Whether the driver's option `MultiSubnetFailover` is set. With a named instance or a slow login, which
    /// are not simulated, it does not help SqlClient.
    #[key(setting, default = false)]
    multi_subnet_failover: Spanned<'a, bool>,
    /// The pause between an answer and the next request.
    #[key(default = "1s", kind = Interval)]
    every: SimDuration,
    /// The pause between an error and the next connect call.
    #[key(default = "1s", kind = Interval)]
    retry_after: SimDuration,
    /// The time that the server needs for a request.
    #[key(default = "0s")]
    request_takes: Spanned<'a, SimDuration>,
    /// Whether the connection stays open between requests. If not, each request connects anew.
    #[key(default = true)]
    keeps_connection: bool,
    /// The time at which the program starts. Default: when the server is first online.
    from: Spanned<'a, Option<SimTime>>,
    /// The time at which the program ends. Default: the end of the run.
    until: Spanned<'a, Option<SimTime>>,
    /// The addresses that the driver tries in one round of a connect call. Default: the preset's.
    order: Option<AddressOrder>,
    /// What the driver does after a round has failed. Default: the preset's.
    retries: Option<Retries>,
    /// Whether each round resolves the name again. Default: the preset's.
    resolves_again: Option<bool>,
    /// The limit of a whole connect call (the login timeout), or `0s` for none. Default: the preset's.
    #[key(setting)]
    connect_timeout: Option<SimDuration>,
    /// The limit of an attempt on one address, or `0s` for that of TCP. Default: the preset's.
    address_timeout: Spanned<'a, Option<SimDuration>>,
    /// The time after which an unanswered request fails, or `0s` for never. Default: the preset's.
    #[key(setting)]
    request_timeout: Option<SimDuration>,
    /// The silence after which TCP probes the connection, or `0s` for never. Default: the preset's.
    #[key(setting)]
    keepalive: Option<SimDuration>,
    /// The time for which the driver reuses an answer, whatever its TTL. Default: the preset's.
    #[key(setting)]
    cache_life: Option<SimDuration>,
    /// Whether a connection pool refuses calls for 5 to 60 s after a failed one. Default: the preset's.
    #[key(setting)]
    pool_blocks: Option<bool>,
}

/// Reads a workload of connections. `unanswered` computes [`ConnectsTo::unanswered`] from the history, for
/// the workload whose index is its first argument.
pub(crate) fn connections(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    unanswered: fn(usize, HostId, SimTime, &View<'_>) -> Vec<Period>,
) -> Option<Workload> {
    let keys = ConnectionsKeys::read(table);
    let period = builder.window(keys.from, keys.until);
    let plan = read_plan(builder, table, &keys)?;
    let description = describe(&plan, &keys, builder);

    let index = workloads(&builder.plan).len();
    let server = plan.server;
    let waits_for_server = !keys.from.is_present();
    let until = keys.until.value;
    // The hosts must not all send their requests at the same instant.
    let spread = plan.usage.every.min(START_POLL);
    let first =
        move |stream: &mut RngStream| period.start + stream.duration(SimDuration::ZERO, spread);
    let work = move |host: HostId, context: &mut ActionContext<'_>, _: &mut RngStream| {
        let now = context.now();
        if until.is_some_and(|until| now >= until) {
            context.world.with(host, context.sched, |service: &mut ProgramService, cx| {
                service.end(index, cx)
            });
            return NextWork { returns_at: None, after: None };
        }
        if waits_for_server && server.address_now(context.plan, context.world).is_none() {
            return NextWork { returns_at: None, after: Some(START_POLL) };
        }
        let delay = if waits_for_server { START_POLL } else { SimDuration::ZERO };
        context.world.with(host, context.sched, |service: &mut ProgramService, cx| {
            service.begin(index, delay, cx)
        });
        NextWork { returns_at: None, after: until.map(|until| until.since(now)) }
    };
    let mut workload = Workload::new(description, plan.hosts.clone(), first, Some(Box::new(work)));
    match server {
        Server::Clustered(server) => {
            let unanswered =
                Box::new(move |host, now, view: &View<'_>| unanswered(index, host, now, view));
            workload.facts.add(ConnectsTo {
                server,
                port: crate::machines::client::PORT,
                unanswered,
            });
        }
        Server::Host(host) => workload.facts.add(ConnectsToHost(host)),
    }
    builder.plan.parts.of_mut().push(plan);
    Some(workload)
}

fn reconnect(builder: &mut PlanBuilder<'_>, item: &Item) -> Option<Step> {
    let mut names = Vec::new();
    for entry in builder.named(ScenarioKeys::WORKLOAD) {
        if entry.node.keys().get(CONNECTIONS.name).is_some() {
            names.push(entry.key.clone());
        }
    }
    let if_none = "the scenario has no workload of connections";
    let index = builder.one_of(item, "workload", &names, if_none)? as usize;
    let description = format!("the programs of {} are restarted", names[index]);
    Some(Step::new(description, move |context| {
        let hosts = &workloads(context.plan)[index].hosts;
        context.note_no_effect(hosts, |host, world| {
            let service = world.host(host).service::<ProgramService>();
            let is_running = service.is_some_and(|service| service.is_running(index));
            unavailable_reason(host, world)
                .or((!is_running).then_some("is not running the program"))
        });
        for &host in hosts {
            if unavailable_reason(host, context.world).is_none() {
                context.world.with(host, context.sched, |service: &mut ProgramService, cx| {
                    service.restart(index, cx)
                });
            }
        }
    }))
}

fn read_plan(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    keys: &ConnectionsKeys<'_>,
) -> Option<ConnectionsPlan> {
    let hosts = keys.hosts.and_then(|node| builder.clients(node));
    let (server, server_name) = read_server(builder, keys.to?)?;
    let hosts = hosts?;

    let preset = keys.client?.preset();
    let with_option = preset.multi_subnet_failover.filter(|_| keys.multi_subnet_failover.value);
    if keys.multi_subnet_failover.value && with_option.is_none() {
        let why = format!("the option changes nothing in {}", preset.title);
        builder.warn_no_effect(keys.multi_subnet_failover.entry, &why);
    }
    let behavior = keys.applied_to(with_option.unwrap_or(preset.behavior));
    check_timeouts(builder, keys, &behavior);

    let mut entries = builder.named(ScenarioKeys::WORKLOAD).iter();
    let entry =
        entries.find(|entry| std::ptr::eq(entry.node.keys().inner(CONNECTIONS.name), table));
    Some(ConnectionsPlan {
        name: entry.expect("the table belongs to a workload").key.clone(),
        hosts,
        server,
        server_name,
        preset,
        recovers_when_idle: matches!(
            keys.client?,
            Driver::Odbc
                | Driver::SqlClient
                | Driver::Jdbc
                | Driver::WindowsOdbc
                | Driver::WindowsSqlClient
        ),
        has_multi_subnet_failover: with_option.is_some(),
        behavior,
        usage: Usage {
            every: keys.every,
            retry_after: keys.retry_after,
            request_takes: keys.request_takes.value,
            keeps_connection: keys.keeps_connection,
        },
    })
}

/// Returns the server that the key `to` names, and its name.
fn read_server(builder: &mut PlanBuilder<'_>, to: &Item) -> Option<(Server, NetbiosName)> {
    if to.text().is_some_and(|name| name.contains('.') && builder.plan.host(name).is_none()) {
        let hint = "write a name such as \"SALES\"; the client's host adds its own DNS domain";
        builder.out.refuse(to.span, "expected a name without a domain", hint);
        return None;
    }
    let target = lookup_target(builder, to)?;
    let server = match (target.resource, target.host) {
        (Some(server), _) => Server::Clustered(server),
        (None, Some(host)) => Server::Host(host),
        (None, None) => {
            let message = "no host or cluster has this name, so nothing would answer";
            builder.report_error(to.span, message);
            return None;
        }
    };
    Some((server, target.name))
}

/// Reports a timeout that has no effect, or that no request can meet.
fn check_timeouts(builder: &mut PlanBuilder<'_>, keys: &ConnectionsKeys<'_>, behavior: &Behavior) {
    if matches!(behavior.retries, Retries::GrowingRounds | Retries::DoublingRounds) {
        let why = "this driver derives the length of its attempts from `connect_timeout`";
        builder.warn_no_effect(keys.address_timeout.entry, why);
    }
    let request_takes = keys.request_takes.value;
    if let Some(timeout) = behavior.request_timeout.filter(|&timeout| timeout <= request_takes) {
        let message = format!("every request would fail, because the driver waits only {timeout}");
        builder.out.refuse_literal(keys.request_takes.span(), message, "raise `request_timeout`");
    }
}

impl ConnectionsKeys<'_> {
    /// Returns `preset` with the parameters that the scenario sets.
    fn applied_to(&self, preset: Behavior) -> Behavior {
        let limit = |key: Option<SimDuration>, default| match key {
            Some(SimDuration::ZERO) => None,
            Some(limit) => Some(limit),
            None => default,
        };
        let interval = preset.keepalive.map_or(PROBE_INTERVAL, |times| times.interval);
        let idle = limit(self.keepalive, preset.keepalive.map(|times| times.idle));
        Behavior {
            resolves_as: preset.resolves_as,
            cache_life: self.cache_life.unwrap_or(preset.cache_life),
            order: self.order.unwrap_or(preset.order),
            address_timeout: limit(self.address_timeout.value, preset.address_timeout),
            connect_timeout: limit(self.connect_timeout, preset.connect_timeout),
            retries: self.retries.unwrap_or(preset.retries),
            resolves_again: self.resolves_again.unwrap_or(preset.resolves_again),
            pool_blocks: self.pool_blocks.unwrap_or(preset.pool_blocks),
            request_timeout: limit(self.request_timeout, preset.request_timeout),
            keepalive: idle.map(|idle| KeepaliveTimes { idle, interval }),
        }
    }
}

fn describe(
    plan: &ConnectionsPlan,
    keys: &ConnectionsKeys<'_>,
    builder: &PlanBuilder<'_>,
) -> String {
    let hosts = builder.describer().hosts(&plan.hosts);
    let uses = if plan.hosts.len() == 1 { "uses" } else { "use" };
    let evidence = match plan.preset.evidence {
        Evidence::Measured(version) => format!("measured on Linux with {version}"),
        Evidence::ConnectingMeasured(version) => {
            format!("measured on Linux with {version}, but only while connecting")
        }
        Evidence::Documents => "from documents, not measured".into(),
    };
    let connection =
        if plan.usage.keeps_connection { "one connection" } else { "a new connection" };
    let from = keys.from.value.map_or("its first start".into(), amounts::clock);
    let until =
        keys.until.value.map_or(String::new(), |until| format!(" to {}", amounts::clock(until)));
    format!(
        "{hosts} {uses} {} through {} ({evidence}), every {} on {connection}, from {from}{until}",
        plan.server_name.text(),
        plan.program(),
        amounts::time(plan.usage.every),
    )
}
