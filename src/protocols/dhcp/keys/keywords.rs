//! The DHCP keywords of scenario files.
//!
//! Each keyword has a function that reads its entry into a service or a step. Errors go to the
//! builder, and reading continues where it can, so that one pass reports several. A reader also
//! attaches facts to its result, from which `checks` validates what involves several hosts.
//!
//! `is_client` and `ranges` have no builder. They skip invalid values and leave the errors to the
//! readers, with which they must agree.

use super::origins;
use super::server::{OptionKeys, SERVER_KEY, ScopeKeys, ServerKeys};
use super::setup::{ClientFact, OptionChange, RelayFact, ScopeFact, ServerFact, diagnose};
use super::software::DhcpSoftware;
use crate::host::client::install_client;
use crate::host::relay::relay;
use crate::host::server::{ServerService, install_server};
use crate::machines::injected_bugs::DhcpClientInjectedBug;
use crate::machines::options::Options;
use crate::machines::server::{
    AddressRange, DhcpConfig, DhcpProfile, Reservation, ScopeConfig, ScopeSubnet,
};
use dhcproto::v4::OptionCode;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedSet};
use winstorm_language::document::{Entry, Item, Span, Table, Toml};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Spanned, values};
use winstorm_scenario::{
    HostProfile, InstalledService, Keyword, PlanBuilder, PropagationDelay, RelaysRequests, Step,
    keyword,
};
use winstorm_sim::{HostContext, HostId};
use winstorm_wire::name_service::NodeType;

keyword_enum! { DhcpClientInjectedBug {
    "keeps-expired-address" => KeepsExpiredAddress,
} }

pub(crate) const CLIENT_KEY: &str = "dhcp";
pub(crate) const RELAY_KEY: &str = "dhcp_relay";

/// The values of option 46 for B, P, M and H nodes (RFC 2132 section 8.7).
const NODE_TYPE_NUMBERS: [u8; 4] = [1, 2, 4, 8];

/// The DHCP keywords of a host entry.
pub(crate) const HOSTS: &[Keyword<InstalledService>] = &[
    keyword(
        key(
            CLIENT_KEY,
            Either(&[Switch, Table(ClientKeys::SPEC)]),
            "Whether the host gets its address, WINS servers and node type from DHCP. Default: \
             `false`.",
        )
        .setting(),
        "\"Obtain an IP address automatically\" is selected in the computer's network settings.",
        client,
    ),
    keyword(
        key(
            SERVER_KEY,
            Table(ServerKeys::SPEC),
            "Runs the DHCP service on this host, with the given scopes.",
        )
        .setting(),
        "The server that assigns addresses to other computers and supplies their WINS server \
         addresses.",
        server,
    ),
    RELAY,
];

#[derive(Keys)]
#[keys(table = "a DHCP client")]
struct ClientKeys {
    /// Whether the client releases its lease when it shuts down (Q271455).
    #[key(setting, default = false)]
    release_at_shutdown: bool,
    /// Bugs to inject that no real version had, to test that `invariants_hold` detects them.
    /// Default: none.
    injected_bugs: Vec<DhcpClientInjectedBug>,
}

fn client(_: &mut PlanBuilder<'_>, entry: &Entry) -> Option<InstalledService> {
    if !is_on(&entry.node) {
        return None;
    }
    let keys = ClientKeys::read(entry.node.keys());
    let mut installed = install_client(keys.release_at_shutdown, keys.injected_bugs);
    installed.facts.add(ClientFact(entry.key_span));
    Some(installed)
}

fn is_on(dhcp: &Item) -> bool {
    matches!(dhcp.value, Toml::Table(_) | Toml::Switch(true))
}

/// Returns `true` if a host entry obtains its address by DHCP.
pub(super) fn is_client(host: &Table) -> bool {
    host.get(CLIENT_KEY).is_some_and(is_on)
}

/// Returns the first and last address of each range that a host entry leases.
pub(super) fn ranges(host: &Table) -> Vec<(Ipv4Addr, Ipv4Addr)> {
    let mut ranges = Vec::new();
    let Some(server) = host.get(SERVER_KEY) else { return ranges };
    for scope in ServerKeys::read(server.keys()).scopes {
        let text = ScopeKeys::read(scope.keys()).range.and_then(Item::text);
        if let Some(range) = text.and_then(values::address_range) {
            ranges.push(range);
        }
    }
    ranges
}

/// The DHCP keywords of a router entry.
pub(crate) const ROUTERS: &[Keyword<InstalledService>] = &[RELAY];

const RELAY: Keyword<InstalledService> = keyword(
    key(
        RELAY_KEY,
        List(&HostOrAddress),
        "Runs a relay agent that forwards client broadcasts to these DHCP servers.",
    )
    .setting(),
    "Routers do not forward broadcasts, so a relay agent (\"IP helper\") passes requests from a \
     branch office to the central server and returns the responses.",
    relay_agent,
);

fn relay_agent(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<InstalledService> {
    let servers = builder.addresses_of(entry.node.items());
    if servers.is_empty() {
        builder.report_error(entry.node.span, "a relay agent needs at least one DHCP server");
        return None;
    }
    let texts: Vec<String> = servers.iter().map(Ipv4Addr::to_string).collect();
    let mut installed = relay(format!("relays DHCP to {}", texts.join(", ")), servers.clone());
    installed.facts.add(RelayFact { span: entry.node.span, servers });
    installed.facts.add(RelaysRequests);
    Some(installed)
}

/// The steps for administrator actions on DHCP servers.
pub(crate) const STEPS: &[Keyword<Step>] = &[keyword(
    key(
        "set_dhcp_options",
        Table(ChangeKeys::SPEC),
        "Changes the options that a DHCP server sends to its clients.",
    ),
    "An administrator changes option 44 or 46 in DHCP Manager. Clients receive the change when \
     they renew their leases.",
    set_options,
)];

#[derive(Keys)]
#[keys(table = "a change of DHCP options")]
struct ChangeKeys<'a> {
    /// The DHCP server to change; for a clustered server, any of its nodes.
    #[key(required, kind = Ref("host"))]
    on: Option<&'a Item>,
    /// Changes only the scope of this subnet. Default: all scopes.
    #[key(kind = Ref("subnet"))]
    subnet: Spanned<'a, Option<&'a str>>,
    #[key(flatten)]
    options: OptionKeys<'a>,
}

fn set_options(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let table = entry.node.table()?;
    let keys = ChangeKeys::read(table);
    let on = keys.on?;
    let host = builder.host(on)?;
    let options = read_options(builder, &keys.options);
    let name = builder.plan.name_of(host).to_string();
    if builder.plan.part_of_group::<ExternalServer>(host).is_some() {
        let message = format!("a step cannot change the options of the program on `{name}`");
        builder.report_error(on.span, message);
        return None;
    }
    let Some(server) = ServerFact::on(&builder.plan, host) else {
        let hint = "add `dhcp_server` to that host, or specify another host";
        builder.out.refuse(on.span, format!("`{name}` is not a DHCP server"), hint);
        return None;
    };
    let cluster = server.clustered.and(builder.plan.failover_set_of(host));
    let is_clustered = cluster.is_some();
    let hosts = cluster.map_or(vec![host], |cluster| cluster.hosts.clone());
    // The scopes are copied because `server` borrows from the builder.
    let mut changed = Vec::from_iter(server.scopes.iter().map(|scope| scope.config.clone()));
    let subnet = keys.subnet.item().and_then(|node| builder.subnet(node));
    let scope = subnet.map(|subnet| scope_subnet(builder, subnet));
    if let Some(scope) = scope {
        changed.retain(|config| config.served_subnet() == scope);
    }
    // Clients renew, and so learn of the change, after half of their lease.
    let renewal = changed.iter().filter_map(|config| config.lease).max().unwrap_or_default() / 2;
    if scope.is_some() && changed.is_empty() {
        let message = format!("`{name}` has no scope for this subnet");
        builder.report_error(keys.subnet.span(), message);
    } else if scope.is_some() && is_clustered {
        let message =
            "the options of a clustered server can only be changed for all scopes at once";
        builder.report_error(keys.subnet.span(), message);
    }
    if options.is_empty() {
        builder.out.refuse(
            entry.key_span,
            "this step changes no option",
            "add `wins` or `node_type`",
        );
        return None;
    }
    if let Some(error) = without_scopes(DhcpProfile::w2k(), &options).check().first() {
        builder.report_error(entry.key_span, error.to_string());
        return None;
    }

    let place = keys.subnet.value.map_or(String::new(), |subnet| format!(" on {subnet}"));
    let description = format!("{name}: DHCP options{place} set to {}", describe_options(table));
    let change = OptionChange { servers: hosts, scope, options };
    Some(option_step(description, &change).with_fact(PropagationDelay(renewal)).with_fact(change))
}

/// Returns the step that applies `change` on the first of its hosts on which the server runs.
fn option_step(description: String, change: &OptionChange) -> Step {
    let OptionChange { servers, scope, options } = change.clone();
    Step::new(description, move |context| {
        let set = |server: &mut ServerService, cx: &mut HostContext<'_>| {
            server.set_options(&options, scope, cx)
        };
        for &host in &servers {
            if context.world.with(host, context.sched, set) == Some(true) {
                return;
            }
        }
        context.note("no effect: the DHCP server is not running");
    })
}

/// Returns a server configuration with the given server-wide options and no scopes.
fn without_scopes(profile: DhcpProfile, options: &Options) -> DhcpConfig {
    let mut config = DhcpConfig { options: Options::default(), scopes: Vec::new(), profile };
    config.change_options(options, None);
    config
}

/// A marker on a group of hosts whose `dhcp_server` configures an external program.
#[derive(Debug)]
struct ExternalServer;

/// Reads the `dhcp_server` in the `entry` of `host` for an external program, which then takes the
/// place of the simulated server. Returns `None` if the key is missing or has a reported error.
///
/// Call this before services are installed, which is after [`winstorm_scenario::ReadPass::Settings`].
pub fn replace_server(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    entry: &Table,
) -> Option<DhcpConfig> {
    builder.plan.set_part_of_group(host, ExternalServer);
    let table = entry.get(SERVER_KEY)?.table()?;
    Some(server_config(builder, &ServerKeys::read(table), DhcpProfile::w2k3()).config)
}

fn server(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<InstalledService> {
    let table = entry.node.table()?;
    let host = *builder.installing.first()?;
    if builder.plan.part_of_group::<ExternalServer>(host).is_some() {
        return None;
    }
    let keys = ServerKeys::read(table);
    let version = builder.plan.group_of(host).profile;
    let Some(profile) = server_profile(version, &keys) else {
        builder.report_error(entry.key_span, version.why_unsupported("DHCP server")?);
        return None;
    };
    let CheckedConfig { config, scopes } = server_config(builder, &keys, profile);
    let ranges = config.scopes.iter().map(|scope| scope.range);
    let ranges = Vec::from_iter(ranges.map(|range| format!("{} to {}", range.first, range.last)));
    let clustered = keys.clustered.value.then_some(keys.clustered.span());
    let mut description = format!("DHCP server for {}", ranges.join(" and "));
    if !config.options.is_empty() {
        description += &format!(", with {}", describe_options(table));
    }
    let mut installed = install_server(description, config, clustered.is_some());
    installed.facts.add(ServerFact { span: entry.key_span, clustered, scopes });
    Some(installed)
}

/// Returns the behavior of the DHCP server of `version`, or `None` if that version has no server.
fn server_profile(version: HostProfile, keys: &ServerKeys<'_>) -> Option<DhcpProfile> {
    let names_other_software =
        keys.software.is_present() && keys.software.value != DhcpSoftware::Windows;
    Some(match version {
        HostProfile::Nt35 { .. } | HostProfile::Nt351 { .. } => DhcpProfile::nt351(),
        HostProfile::Nt40 { sp } => DhcpProfile::nt40_sp(sp),
        HostProfile::W2k => DhcpProfile::w2k(),
        HostProfile::W2k3 => DhcpProfile::w2k3(),
        HostProfile::Later(later) if later.is_server() => DhcpProfile::w2k3(),
        // `software` does not change how the server behaves.
        HostProfile::Samba if names_other_software => DhcpProfile::w2k3(),
        _ => return None,
    })
}

/// The configuration of a server, without the scopes that have errors.
struct CheckedConfig {
    config: DhcpConfig,
    /// The scopes of `config`, with their locations.
    scopes: Vec<ScopeFact>,
}

fn server_config(
    builder: &mut PlanBuilder<'_>,
    keys: &ServerKeys<'_>,
    mut profile: DhcpProfile,
) -> CheckedConfig {
    profile.lease = keys.lease.unwrap_or(profile.lease);
    profile.injected_bugs.clone_from(&keys.injected_bugs);
    profile.probes = keys.conflict_detection;
    let mut config = without_scopes(profile, &read_options(builder, &keys.options));
    let mut scopes = Vec::new();
    let mut subnets = SortedSet::new();
    for node in keys.scopes {
        let scope_keys = ScopeKeys::read(node.keys());
        subnets.insert(scope_keys.subnet.and_then(Item::text));
        let Some(scope) = read_scope(builder, &scope_keys, &config) else { continue };
        config.scopes.push(scope.clone());
        let errors = config.check_last_scope();
        for error in &errors {
            builder.out.add(diagnose(error, node.span, &scope_keys));
        }
        if errors.is_empty() {
            let range_span = scope_keys.range.unwrap_or(node).span;
            scopes.push(ScopeFact { range_span, config: scope });
        } else {
            // An invalid scope would cause further errors in the scopes that follow.
            config.scopes.pop();
        }
    }
    origins::check(builder, keys.origins, &subnets);
    CheckedConfig { config, scopes }
}

/// Reads a scope of the server with `config`. The caller checks it against the other scopes.
fn read_scope(
    builder: &mut PlanBuilder<'_>,
    keys: &ScopeKeys<'_>,
    config: &DhcpConfig,
) -> Option<ScopeConfig> {
    let subnet_name = keys.subnet?;
    let subnet = builder.subnet(subnet_name)?;
    let served = scope_subnet(builder, subnet);
    // A rogue scope serves one subnet with the addresses of another network.
    let network = match keys.foreign_network.item() {
        Some(node) => foreign_network(builder, keys.foreign_network.value?, node.span)?,
        None => served,
    };
    let range = read_range(builder, keys.range?)?;
    let mut scope = ScopeConfig::new(network, range, &config.profile);
    scope.rogue_on = (network != served).then_some(served);
    scope.exclusions =
        keys.exclude.value.iter().filter_map(|node| read_range(builder, node)).collect();
    scope.options = read_options(builder, &keys.options);
    if scope.options.iter().any(|(_, value)| value.is_empty()) {
        let hint = "remove the option here and from the server, and set it only in the scopes \
                    that need it";
        builder.out.refuse(subnet_name.span, "this scope has an empty option", hint);
        return None;
    }
    scope.lease = keys.lease.or(scope.lease);
    scope.is_active = keys.active;
    let mut routers = builder.plan.routers.iter().flat_map(|router| &router.attached);
    let subnet_router = routers.find(|(on, _)| *on == subnet).map(|(_, address)| *address);
    let router = match keys.router {
        Some(node) => builder.address_of(node).map(|(address, _)| address),
        None => subnet_router.filter(|&router| network.contains(router)),
    };
    if let Some(router) = router {
        scope.options.set_addresses(OptionCode::Router, &[router]);
    }
    scope.reservations.extend(read_reservations(builder, keys.reserve.value, network, range));
    Some(scope)
}

/// Reads the `reserve` table of the scope that leases `range` in `network`.
fn read_reservations(
    builder: &mut PlanBuilder<'_>,
    reserve: &Table,
    network: ScopeSubnet,
    range: AddressRange,
) -> Vec<Reservation> {
    let mut reservations = Vec::new();
    for entry in &reserve.entries {
        let Some(hosts) = builder.select(&entry.key, entry.key_span) else { continue };
        let addresses = builder.addresses_for_hosts(&entry.node, hosts.len(), false);
        for (host, address) in hosts.iter().zip(addresses) {
            // An address outside the network is left to `check_last_scope`.
            if network.contains(address) && !range.contains(address) {
                let message = format!("the reserved address {address} is not in the range {range}");
                builder.out.refuse(
                    entry.node.span,
                    message,
                    "extend the range to include the address",
                );
                break;
            }
            let hardware = crate::machines::message::HardwareAddress::ethernet(
                crate::host::addressing::adapter_of(host.0),
            );
            reservations.push(Reservation::new(address, hardware));
        }
    }
    reservations
}

/// Checks the network of a rogue scope. It must not overlap a subnet, because an address
/// identifies one interface in the whole simulation.
fn foreign_network(
    builder: &mut PlanBuilder<'_>,
    network: Prefix,
    span: Span,
) -> Option<ScopeSubnet> {
    if let Some(subnet) = builder.plan.subnets.iter().find(|subnet| subnet.prefix.overlaps(network))
    {
        let message = format!("the foreign network {network} overlaps subnet `{}`", subnet.name);
        builder.out.refuse(span, message, "choose a network that no subnet uses");
        return None;
    }
    Some(ScopeSubnet::new(network.network(), network.bits()))
}

fn scope_subnet(builder: &PlanBuilder<'_>, subnet: winstorm_sim::net::SubnetId) -> ScopeSubnet {
    let prefix = builder.plan.subnets[subnet.index()].prefix;
    ScopeSubnet::new(prefix.network(), prefix.bits())
}

fn read_range(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<AddressRange> {
    let text = node.text()?;
    let Some((first, last)) = values::address_range(text) else {
        let message = format!("`{text}` is not a range of addresses");
        builder.out.refuse(node.span, message, "write 10.1.0.100..10.1.0.200");
        return None;
    };
    Some(AddressRange::new(first, last))
}

/// Reads the options that `keys` set, for a server, a scope or a step.
fn read_options(builder: &mut PlanBuilder<'_>, keys: &OptionKeys<'_>) -> Options {
    let mut options = Options::default();
    for (servers, code) in
        [(keys.wins, OptionCode::NetBiosNameServers), (keys.dns, OptionCode::DomainNameServer)]
    {
        let Some(servers) = servers else { continue };
        let addresses = builder.addresses_of(servers);
        // Unknown servers have already been reported as errors.
        if addresses.len() == servers.len() {
            options.set_addresses(code, &addresses);
        }
    }
    let is_meant = |&number: &u8| NodeType::from_number(number.into()) == keys.node_type;
    if let Some(number) = NODE_TYPE_NUMBERS.into_iter().find(is_meant) {
        options.set(OptionCode::NetBiosNodeType, &[number]);
    }
    if let Some(domain) = keys.domain {
        options.set(OptionCode::DomainName, domain.as_bytes());
    }
    if let Some(scope) = keys.netbios_scope.value {
        options.set(OptionCode::NetBiosScope, scope.as_bytes());
    }
    if let Some(on) = keys.netbios {
        options.set_netbios(on);
    }
    if let Some(node) = keys.netbios_scope.item() {
        // Called only for its diagnostics.
        builder.netbios_scope(node, false);
    }
    options
}

/// Describes the options in `table`, as in `wins = a and b, node_type = H`.
fn describe_options(table: &Table) -> String {
    let mut settings = Vec::new();
    for key in OptionKeys::KEYS {
        let Some(item) = table.get(key.name) else { continue };
        let texts: Vec<&str> = item.items().iter().filter_map(Item::text).collect();
        let value = match item.value {
            Toml::Switch(is_on) => is_on.to_string(),
            _ if texts.is_empty() => "none".into(),
            _ => texts.join(" and "),
        };
        settings.push(format!("{} = {value}", key.name));
    }
    settings.join(", ")
}
