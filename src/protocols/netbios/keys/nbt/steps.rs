//! Scenario steps in which services, users and other software act on NetBIOS names.

use super::client_config::{needs_netbt, netbt_hosts};
use super::controllers::{DEMOTE, PROMOTE};
use super::keywords::{NameScopeKeys, in_scope};
use super::lookups::LOOKUP;
use super::plan::NbtPlanExt;
use super::resolver::ResolverHook;
use crate::host::operations::{NetbiosHostExt, NetbiosWorldExt};
use crate::keys::assignments::{Assignee, NameAssignment, NameWithdrawal};
use crate::keys::servers::{WinsPlanExt, name_of_address};
use crate::machines::nbt::{NameUse, NbtInput};
use winstorm_base::keyword_of;
use winstorm_language::Keys;
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::parameters::keyword_enum;
use winstorm_scenario::{
    Keyword, Plan, PlanBuilder, Step, keyword, table_keyword, unavailable_reason,
};
use winstorm_sim::{HostId, World};
use winstorm_wire::name_service::compose::Claim;
use winstorm_wire::name_service::{NbFlags, NodeType, PORT, compose};
use winstorm_wire::{NetbiosName, Suffix};

/// The NetBT steps, most frequently used first.
pub(crate) const STEPS: &[Keyword<Step>] = &[
    table_keyword(
        key(
            "register",
            Table(RegisterKeys::SPEC),
            "Makes a host register an additional NetBIOS name.",
        ),
        "A program that has its own NetBIOS name starts, such as a database or a fax service.",
        register,
    ),
    table_keyword(
        key("release", Table(ReleaseKeys::SPEC), "Makes a host release one of its NetBIOS names."),
        "The program exits, and its name becomes available to other computers.",
        release,
    ),
    table_keyword(
        key("claim", Table(ClaimKeys::SPEC), CLAIM_DOC),
        "A printer, a Samba server or a test tool sends one registration directly to the WINS \
         server and does not wait for the response.",
        claim,
    ),
    keyword(
        key(
            "release_refresh",
            Hosts,
            "Makes these hosts release and register all their names again (`nbtstat -RR`).",
        ),
        "After repairing a WINS server, an administrator runs `nbtstat -RR` on a computer whose \
         records are missing.",
        |builder, entry| {
            let hosts = netbt_hosts(builder, &entry.node);
            let who = builder.describer().hosts(&hosts);
            let description = format!("all names of {who} are released and registered again");
            let why = |host: HostId, world: &World| {
                let profile = world.host(host).nbt().map(|nbt| &nbt.config().profile);
                let is_too_old = profile.is_some_and(|profile| profile.release_refresh.is_none());
                netbios_unavailable(host, world)
                    .or(is_too_old.then_some("does not support nbtstat -RR"))
            };
            Some(input_step(&hosts, description, why, NbtInput::ReleaseRefresh))
        },
    ),
    table_keyword(
        key(
            "log_on",
            Table(LogOnKeys::SPEC),
            "Logs a user on to a host, which registers the user's name.",
        ),
        "A user logs on, and messages for that user now go to this computer.",
        log_on,
    ),
    keyword(
        key("log_off", Hosts, "Logs off the user of each of these hosts."),
        "The user logs off, and another computer can now register the user's name.",
        |builder, entry| {
            let hosts = netbt_hosts(builder, &entry.node);
            let description = format!("users log off at {}", builder.describer().hosts(&hosts));
            Some(input_step(&hosts, description, netbios_unavailable, NbtInput::LogOff))
        },
    ),
    keyword(
        key(
            "reload_cache",
            Hosts,
            "Purges the name cache of these hosts and reloads the #PRE lines of LMHOSTS (`nbtstat \
             -R`).",
        ),
        "A computer has cached an old address, or it started while the server with its LMHOSTS \
         file was unavailable.",
        |builder, entry| {
            let hosts = netbt_hosts(builder, &entry.node);
            let description =
                format!("the name cache is reloaded on {}", builder.describer().hosts(&hosts));
            Some(Step::at_each(&hosts, description, netbios_unavailable, |host, context| {
                context.world.send_netbt_input(host, NbtInput::Reload, context.sched);
                if let Some(hook) = context.plan.part_of_group::<ResolverHook>(host) {
                    (hook.purge_names)(host, context.world, context.sched);
                }
            }))
        },
    ),
    LOOKUP,
    table_keyword(
        key(
            "set_wins_servers",
            Table(SetServersKeys::SPEC),
            "Changes the manually configured WINS servers of hosts.",
        ),
        "An administrator reconfigures the computers that have static addresses, which DHCP \
         options do not affect.",
        set_servers,
    ),
    keyword(
        key("netbios_off", Hosts, "Disables NetBIOS over TCP/IP on these hosts."),
        "An administrator or a hardening script selects \"Disable NetBIOS over TCP/IP\".",
        |builder, entry| {
            let hosts = netbt_hosts(builder, &entry.node);
            if let Some(&server) =
                hosts.iter().find(|&&host| builder.plan.server_on(host).is_some())
            {
                let message =
                    format!("`{}` runs WINS, which needs NetBIOS", builder.plan.name_of(server));
                builder.report_error(entry.node.span, message);
            }
            let description =
                format!("NetBIOS is disabled on {}", builder.describer().hosts(&hosts));
            Some(Step::at_each(&hosts, description, unavailable_reason, |host, context| {
                context.world.switch_netbios_off(host, context.sched);
            }))
        },
    ),
    PROMOTE,
    DEMOTE,
];

const CLAIM_DOC: &str = "Sends a single registration or release request to a WINS server, as \
                         third-party software does.";

#[derive(Keys)]
struct NameKeys<'a> {
    /// The NetBIOS name, with its suffix.
    #[key(required, kind = Name)]
    name: Option<&'a str>,
}

impl NameKeys<'_> {
    fn resolve(&self, builder: &PlanBuilder<'_>) -> Option<NetbiosName> {
        NetbiosName::parse_in(self.name?, builder.plan.code_page).ok()
    }
}

#[derive(Keys)]
#[keys(table = "a registration")]
struct RegisterKeys<'a> {
    /// The host that registers the name.
    #[key(required, kind = Ref("host"))]
    on: Option<&'a Item>,
    #[key(flatten)]
    name: NameKeys<'a>,
    /// Whether the name is a group name.
    #[key(default = false)]
    group: bool,
}

fn register(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = RegisterKeys::read(table);
    let host = client(builder, keys.on?)?;
    let name = keys.name.resolve(builder)?;
    let group = keys.group;
    let what = if group { "group " } else { "" };
    let description = format!("{} registers {what}{name}", builder.describer().host(host));
    let kind = if group { NameUse::Group } else { NameUse::Unique };
    let input = NbtInput::AddName { name, kind };
    let step = input_step(&[host], description, netbios_unavailable, input);
    Some(step.with_fact(NameAssignment { name, group, holder: Assignee::Host(host) }))
}

#[derive(Keys)]
#[keys(table = "a release")]
struct ReleaseKeys<'a> {
    /// The host that releases the name.
    #[key(required, kind = Ref("host"))]
    on: Option<&'a Item>,
    #[key(flatten)]
    name: NameKeys<'a>,
}

fn release(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = ReleaseKeys::read(table);
    let host = client(builder, keys.on?)?;
    let name = keys.name.resolve(builder)?;
    let owns = move |world: &World| {
        let nbt = world.host(host).nbt();
        nbt.is_some_and(|nbt| nbt.owned_names().any(|own| own.name == name))
    };
    let why = move |host, world: &World| {
        netbios_unavailable(host, world).or((!owns(world)).then_some("does not own the name"))
    };
    let description = format!("{} releases {name}", builder.describer().host(host));
    let step = input_step(&[host], description, why, NbtInput::RemoveName { name });
    let step = step.with_removal_check(move |world| !owns(world));
    builder.warn_no_effect_if(move |builder| {
        let who = builder.plan.name_of(host);
        let message = format!("this step has no effect: `{who}` never owns {name}");
        let hint = "add a step that registers the name on that host, or release a different name";
        (!may_hold(&builder.plan, host, &name)).then_some((message, hint))
    });
    Some(step)
}

#[derive(Keys)]
#[keys(table = "a logon")]
struct LogOnKeys<'a> {
    /// The host to which the user logs on.
    #[key(required, kind = Ref("host"))]
    on: Option<&'a Item>,
    /// The name of the user who logs on.
    #[key(required, kind = BareName)]
    user: Option<&'a str>,
}

fn log_on(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = LogOnKeys::read(table);
    let host = client(builder, keys.on?)?;
    let page = builder.plan.code_page;
    let user = NetbiosName::new_in(keys.user?, Suffix::MESSENGER, page).ok()?;
    let description = format!("{user} logs on at {}", builder.describer().host(host));
    let input = NbtInput::LogOn { user };
    let holder = Assignee::Host(host);
    let step = input_step(&[host], description, netbios_unavailable, input);
    Some(step.with_fact(NameAssignment { name: user, group: false, holder }))
}

/// Builds a step that passes `input` to the NetBT client of each of `hosts`. `why_not` returns the
/// reason why the step has no effect on a host, if there is one.
fn input_step(
    hosts: &[HostId],
    description: String,
    why_not: impl Fn(HostId, &World) -> Option<&'static str> + Send + Sync + 'static,
    input: NbtInput<'static>,
) -> Step {
    Step::at_each(hosts, description, why_not, move |host, context| {
        context.world.send_netbt_input(host, input.clone(), context.sched);
    })
}

#[derive(Keys)]
#[keys(table = "a change of WINS servers")]
struct SetServersKeys<'a> {
    /// The hosts whose WINS servers are changed.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// The new WINS servers, with the primary first. With `[]`, a host uses the servers of its DHCP
    /// lease, if any.
    #[key(required, kind = List(&HostOrAddress))]
    servers: Option<&'a [Item]>,
}

fn set_servers(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = SetServersKeys::read(table);
    let hosts = netbt_hosts(builder, keys.on?);
    let servers: std::sync::Arc<[_]> = builder.addresses_of(keys.servers?).into();
    let which =
        if servers.is_empty() { "none".into() } else { builder.describer().addresses(&servers) };
    let description =
        format!("the WINS servers of {} are set to {which}", builder.describer().hosts(&hosts));
    Some(Step::at_each(&hosts, description, unavailable_reason, move |host, context| {
        context.world.set_wins_servers(host, &servers, context.sched);
    }))
}

/// Resolves the host of a step, and reports an error if it has no NetBT client.
fn client(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<HostId> {
    let host = builder.host(node)?;
    needs_netbt(builder, host, node.span);
    Some(host)
}

/// Returns the reason why `host` cannot send NetBIOS packets, or `None` if it can.
pub fn netbios_unavailable(host: HostId, world: &World) -> Option<&'static str> {
    let live = world.host(host);
    unavailable_reason(host, world)
        .or(live.address().is_unspecified().then_some("has no IP address"))
        .or(live.nbt().is_none().then_some("has NetBIOS disabled"))
}

/// Returns whether `host` may hold `name`, with any suffix, at some time during the run.
fn may_hold(plan: &Plan, host: HostId, name: &NetbiosName) -> bool {
    let Ok(own) = plan.identity(host) else { return true };
    let extra = own.extra.iter().map(|(name, _)| *name);
    let later =
        plan.facts::<NameAssignment>().filter(|(_, named)| named.holder == Assignee::Host(host));
    let given = own.user.into_iter().chain(extra).chain(later.map(|(_, named)| named.name));
    let is_browser_name = name.base().first().is_none_or(|byte| !byte.is_ascii_graphic());
    is_browser_name
        || given.chain([own.computer, own.domain]).any(|held| held.base() == name.base())
}

#[derive(Copy, Clone, PartialEq)]
enum ClaimKind {
    Unique,
    Group,
    Multihomed,
}

keyword_enum! { ClaimKind { "unique" => Unique, "group" => Group, "multihomed" => Multihomed } }

#[derive(Keys)]
#[keys(table = "a single name request")]
struct ClaimKeys<'a> {
    /// The host that sends the packet.
    #[key(required, kind = Ref("host"))]
    on: Option<&'a Item>,
    /// The WINS server or address that the request is sent to.
    #[key(required, kind = HostOrAddress)]
    server: Option<&'a Item>,
    #[key(flatten)]
    name: NameKeys<'a>,
    #[key(flatten)]
    scope: NameScopeKeys<'a>,
    /// The kind of name in the request.
    #[key(default = "unique")]
    kind: ClaimKind,
    /// The address in the request. Default: the sender's address.
    #[key(kind = HostOrAddress)]
    address: Option<&'a Item>,
    /// Whether the request releases the name instead of registering it.
    #[key(default = false)]
    release: bool,
}

/// Builds a step that sends a single registration or release packet.
fn claim(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = ClaimKeys::read(table);
    let host = keys.on.and_then(|node| builder.host(node));
    let server = keys.server.and_then(|node| builder.address_of(node));
    let address = match keys.address {
        Some(node) => builder.address_of(node).map(|(address, _)| address),
        None => host.map(|host| builder.plan.hosts[host.index()].address),
    };
    let (host, (server, _), address) = (host?, server?, address?);
    let name = keys.name.resolve(builder)?;
    let ClaimKeys { kind, release, .. } = keys;
    let is_group = kind == ClaimKind::Group;
    let scope = keys.scope.resolve(builder);
    let in_scope = in_scope(&scope);
    let describer = builder.describer();
    let who = describer.host(host);
    let [to, whose] = [server, address].map(|at| name_of_address(&describer, at));
    let what = if release { "releases" } else { "registers" };
    let kind_word = keyword_of(kind);
    let description = format!("{who} {what} {name}{in_scope} ({kind_word}) for {whose} at {to}");
    let step = Step::at_each(&[host], description, unavailable_reason, move |host, context| {
        let claim = Claim {
            id: context.step_number() as u16,
            name: &name,
            scope: &scope,
            nb_flags: NbFlags::new(is_group, NodeType::P),
            address,
            ttl: 0,
            broadcast: false,
        };
        let mut bytes = Vec::new();
        if release {
            compose::release(&claim, &mut bytes);
        } else if kind == ClaimKind::Multihomed {
            compose::multihomed_registration(&claim, &mut bytes);
        } else {
            compose::registration(&claim, &mut bytes);
        }
        context.world.send_datagram(host, server, PORT, &bytes, context.sched);
    });
    if release {
        return Some(step.with_fact(NameWithdrawal(name)));
    }
    let holder = Assignee::Address(address);
    Some(step.with_fact(NameAssignment { name, group: is_group, holder }))
}
