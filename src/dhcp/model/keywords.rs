//! The DHCP keywords of scenario files.

use super::checks::{ClientFact, OptionChange, RelayFact, ServerFact, diagnose};
use super::client::install_client;
use super::origins;
use super::relay::relay;
use super::server::{ServerService, install_server};
use crate::{
    AddressRange, DhcpClientInjectedBug, DhcpConfig, DhcpProfile, DhcpServerInjectedBug,
    OptionCode, Options, Reservation, ScopeConfig, ScopeSubnet,
};
use std::net::Ipv4Addr;

use winstorm_scenario::document::{Entry, Item, Span, Table, Toml};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{Key, Spec, key, required_key, spec};
use winstorm_scenario::parameters::{EnumKind, keyword_enum};
use winstorm_scenario::{
    HostProfile, InstalledService, Keyword, PlanBuilder, PropagationDelay, RelaysRequests, Step,
    keyword, values,
};
use winstorm_sim::{HostContext, HostId};
use winstorm_wire::name_service::NodeType;

keyword_enum! { DhcpServerInjectedBug {
    "lease-not-written" => LeaseNotWritten,
    "acks-before-write" => AcksBeforeWrite,
    "acks-taken-address" => AcksTakenAddress,
    "forgets-decline" => ForgetsDecline,
} }
keyword_enum! { DhcpClientInjectedBug {
    "keeps-expired-address" => KeepsExpiredAddress,
} }

const INJECTED_BUGS_HELP: &str = "Bugs to inject that no real version had, to test that \
                                  `invariants_hold` detects them. Default: none.";

/// The DHCP keywords of a host entry.
pub(super) static HOSTS: &[Keyword<InstalledService>] = &[
    keyword(
        key(
            "dhcp",
            Either(&[Switch, Table(&CLIENT)]),
            "Whether the host gets its address, WINS servers and node type from DHCP. Default: \
             `false`.",
        ),
        "\"Obtain an IP address automatically\" is selected in the computer's network settings.",
        |_, entry| {
            let table = entry.node.table();
            let releases = table.and_then(|table| table.switch("release_at_shutdown"));
            let injected = table.and_then(|table| table.value("injected_bugs")).unwrap_or_default();
            let mut installed =
                is_on(&entry.node).then(|| install_client(releases.unwrap_or(false), injected))?;
            installed.facts.add(ClientFact(entry.key_span));
            Some(installed)
        },
    ),
    keyword(
        key(
            "dhcp_server",
            Table(&SERVER),
            "Runs the DHCP service on this host, with the given scopes.",
        ),
        "The server that assigns addresses to other computers and supplies their WINS server \
         addresses.",
        server,
    ),
    RELAY,
];

fn is_on(dhcp: &Item) -> bool {
    matches!(dhcp.value, Toml::Table(_) | Toml::Switch(true))
}

/// Returns `true` if a host entry obtains its address by DHCP.
pub(super) fn is_client(host: &Table) -> bool {
    host.get("dhcp").is_some_and(is_on)
}

/// Returns the first and last address of each range that a host entry leases.
pub(super) fn ranges(host: &Table) -> Vec<(Ipv4Addr, Ipv4Addr)> {
    let server = host.get("dhcp_server").and_then(Item::table);
    let scopes = server.into_iter().flat_map(|server| server.items("scopes"));
    let ranges = scopes.filter_map(|scope| range_of(scope.table()?.text("range")?));
    ranges.map(|range| (range.first, range.last)).collect()
}

/// The DHCP keywords of a router entry.
pub(super) static ROUTERS: &[Keyword<InstalledService>] = &[RELAY];

const RELAY: Keyword<InstalledService> = keyword(
    key(
        "dhcp_relay",
        List(&HostOrAddress),
        "Runs a relay agent that forwards client broadcasts to these DHCP servers.",
    ),
    "Routers do not forward broadcasts, so a relay agent (\"IP helper\") passes requests from a \
     branch office to the central server and returns the responses.",
    |builder, entry| {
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
    },
);

/// The steps for administrator actions on DHCP servers.
pub(super) static STEPS: &[Keyword<Step>] = &[keyword(
    key(
        "set_dhcp_options",
        Table(&CHANGE),
        "Changes the options that a DHCP server sends to its clients.",
    ),
    "An administrator changes option 44 or 46 in DHCP Manager. Clients receive the change when \
     they renew their leases.",
    set_options,
)];

fn set_options(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let table = entry.node.table()?;
    let host = builder.host(table.get("on")?)?;
    let options = options(builder, table);
    let name = builder.plan.name_of(host).to_string();
    if builder.plan.part_of_group::<ExternalServer>(host).is_some() {
        let message = format!("a step cannot change the options of the program on `{name}`");
        builder.report_error(table.span("on"), message);
        return None;
    }
    let Some(server) = ServerFact::on(&builder.plan, host) else {
        let hint = "add `dhcp_server` to that host, or specify another host";
        builder.out.refuse(table.span("on"), format!("`{name}` is not a DHCP server"), hint);
        return None;
    };
    let cluster = server.clustered.and(builder.plan.failover_set_of(host));
    let is_clustered = cluster.is_some();
    let hosts = cluster.map_or(vec![host], |cluster| cluster.hosts.clone());
    let scopes =
        Vec::from_iter(server.scopes.iter().map(|(_, scope)| (scope.served_subnet(), scope.lease)));
    let subnet = table.get("subnet").and_then(|node| builder.subnet(node));
    let scope = subnet.map(|subnet| scope_subnet(builder, subnet));
    let changed = scopes.iter().filter(|(own, _)| scope.is_none_or(|scope| scope == *own));
    let renewal = changed.clone().filter_map(|(_, lease)| *lease).max().unwrap_or_default() / 2;
    if scope.is_some() && changed.count() == 0 {
        let message = format!("`{name}` has no scope for this subnet");
        builder.report_error(table.span("subnet"), message);
    } else if scope.is_some() && is_clustered {
        let message =
            "the options of a clustered server can only be changed for all scopes at once";
        builder.report_error(table.span("subnet"), message);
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
    let there = table.text("subnet").map_or(String::new(), |subnet| format!(" on {subnet}"));
    let description = format!("{name}: DHCP options{there} set to {}", describe_options(table));
    let change = OptionChange { servers: hosts.clone(), scope, options: options.clone() };
    let step = Step::new(description, move |context| {
        let set =
            |it: &mut ServerService, cx: &mut HostContext<'_>| it.set_options(&options, scope, cx);
        if !hosts.iter().any(|on| context.world.with(*on, context.sched, set) == Some(true)) {
            context.note("no effect: the DHCP server is not running");
        }
    });
    Some(step.with_fact(PropagationDelay(renewal)).with_fact(change))
}

/// Returns a server configuration with the given server-wide options and no scopes.
fn without_scopes(profile: DhcpProfile, options: &Options) -> DhcpConfig {
    let mut config = DhcpConfig { options: Options::default(), scopes: Vec::new(), profile };
    config.change_options(options, None);
    config
}

static CLIENT: Spec = spec(
    "a DHCP client",
    &[
        key(
            "release_at_shutdown",
            Switch,
            "Whether the client releases its lease when it shuts down (Q271455). Default: `false`.",
        ),
        key("injected_bugs", List(&DhcpClientInjectedBug::KIND), INJECTED_BUGS_HELP),
    ],
);

const OPTIONS: &[Key] = &[
    key(
        "wins",
        List(&HostOrAddress),
        "The WINS servers for clients, with the primary first, or `[]` for none (option 44). \
         Default: \
         unset (a scope uses its server's value, and a step keeps the current value).",
    ),
    key(
        "node_type",
        NodeType::KIND,
        "The NetBIOS node type for clients (option 46). Default: \
         unset (a scope uses its server's value, and a step keeps the current value).",
    ),
    key(
        "dns",
        List(&HostOrAddress),
        "The DNS servers for clients (option 6). Default: \
         unset (a scope uses its server's value, and a step keeps the current value).",
    ),
    key(
        "domain",
        Text,
        "The DNS domain name for clients (option 15). Default: \
         unset (a scope uses its server's value, and a step keeps the current value).",
    ),
    key(
        "netbios_scope",
        Text,
        "The NetBIOS scope for clients (option 47). Default: \
         unset (a scope uses its server's value, and a step keeps the current value).",
    ),
    key(
        "netbios",
        Switch,
        "If `false`, clients with Windows 2000 or later disable NetBIOS (vendor option 1, \
         KB 313314). Default: \
         unset (a scope uses its server's value, and a step keeps the current value).",
    ),
];

static CHANGE: Spec = Spec {
    more: OPTIONS,
    ..spec(
        "a change of DHCP options",
        &[
            required_key(
                "on",
                Ref("host"),
                "The DHCP server to change; for a clustered server, any of its nodes.",
            ),
            key(
                "subnet",
                Ref("subnet"),
                "Changes only the scope of this subnet. Default: all scopes.",
            ),
        ],
    )
};

static SERVER: Spec = Spec {
    more: OPTIONS,
    ..spec(
        "a DHCP server",
        &[
            required_key(
                "scopes",
                List(&Table(&SCOPE)),
                "The scopes from which the server leases addresses.",
            ),
            key(
                "software",
                Keyword(&[
                    "windows",
                    "dhcpd",
                    "kea",
                    "dnsmasq",
                    "udhcpd",
                    "cisco-ios",
                    "cisco-asa",
                    "fortigate",
                    "mikrotik",
                    "openwrt",
                    "opnsense",
                    "pfsense",
                    "openvpn",
                    "other",
                ]),
                "The program that serves DHCP. It selects the commands that `winstorm retire` \
                 prints, and does not affect the simulation. Default: `other`.",
            ),
            key(
                "origins",
                List(&Table(&origins::ORIGIN)),
                "The places in the real server's configuration that set options, including \
                 overridden ones. `winstorm retire` addresses its commands to them; they do not \
                 affect the simulation. Default: unknown.",
            ),
            key(
                "other_leases",
                List(&Interval),
                "The lease durations of the real server's reservations, pools and classes; `999d` \
                 stands for a lease that never expires. `winstorm retire` waits for them; they do \
                 not affect the simulation. Default: none.",
            ),
            key(
                "missing_partners",
                List(&Text),
                "The real server's failover partners that the scenario lacks. `winstorm retire` \
                 adds a step for them; they do not affect the simulation. Default: none.",
            ),
            key(
                "lease",
                Interval,
                "The duration of a lease. Default: 3 or 8 days, depending on the Windows version.",
            ),
            key(
                "conflict_detection",
                Number(0, 5),
                "The number of pings sent to check that an address is unused before it is \
                 offered. Default: 0.",
            ),
            key(
                "clustered",
                Switch,
                "Whether the server runs as a resource of its host's cluster. Default: `false`.",
            ),
            key("injected_bugs", List(&DhcpServerInjectedBug::KIND), INJECTED_BUGS_HELP),
        ],
    )
};

static SCOPE: Spec = Spec {
    more: OPTIONS,
    ..spec(
        "a scope",
        &[
            required_key("subnet", Ref("subnet"), "The subnet whose clients this scope serves."),
            required_key("range", Text, "The first and the last address: 10.1.0.100..10.1.0.200."),
            key(
                "foreign_network",
                Cidr,
                "Makes this the scope of a rogue server: `range` lies in this network, such as \
                 `192.168.0.0/24`, which no router serves. Its clients reach only each other. \
                 Default: `range` lies in `subnet`.",
            ),
            key(
                "exclude",
                List(&Text),
                "The addresses or ranges within `range` that are never leased. Default: none.",
            ),
            key(
                "reserve",
                Named("host", &Either(&[Address, List(&Text)])),
                "The addresses reserved for specific hosts. For a host template, write them as in \
                 its `address` key. Default: none.",
            ),
            key(
                "router",
                HostOrAddress,
                "The default gateway for clients (option 3). Default: the subnet's router.",
            ),
            key(
                "lease",
                Interval,
                "The duration of a lease in this scope. Default: the server's `lease`.",
            ),
            key(
                "active",
                Switch,
                "Whether the scope is active and leases addresses. Default: `true`.",
            ),
        ],
    )
};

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
    let table = entry.get("dhcp_server")?.table()?;
    let (config, _) = server_config(builder, table, DhcpProfile::w2k3());
    Some(config)
}

fn server(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<InstalledService> {
    let table = entry.node.table()?;
    let host = *builder.installing.first()?;
    if builder.plan.part_of_group::<ExternalServer>(host).is_some() {
        return None;
    }
    let profile = match builder.plan.group_of(host).profile {
        HostProfile::Nt35 { .. } | HostProfile::Nt351 { .. } => DhcpProfile::nt351(),
        HostProfile::Nt40 { sp } => DhcpProfile::nt40_sp(sp),
        HostProfile::W2k => DhcpProfile::w2k(),
        HostProfile::W2k3 => DhcpProfile::w2k3(),
        HostProfile::Later(later) if later.is_server() => DhcpProfile::w2k3(),
        // `software` does not change how the server behaves.
        HostProfile::Samba if table.text("software").is_some_and(|it| it != "windows") => {
            DhcpProfile::w2k3()
        }
        other => {
            builder.report_error(entry.key_span, other.why_unsupported("DHCP server")?);
            return None;
        }
    };
    let (config, spans) = server_config(builder, table, profile);
    let ranges = config.scopes.iter().map(|scope| scope.range);
    let description =
        Vec::from_iter(ranges.map(|range| format!("{} to {}", range.first, range.last)));
    let clustered = table.is_on("clustered").then(|| table.span_or("clustered", entry.key_span));
    let scopes = spans.into_iter().zip(config.scopes.clone()).collect();
    let mut description = format!("DHCP server for {}", description.join(" and "));
    if !config.options.is_empty() {
        description += &format!(", with {}", describe_options(table));
    }
    let mut installed = install_server(description, config, clustered.is_some());
    installed.facts.add(ServerFact { span: entry.key_span, clustered, scopes });
    Some(installed)
}

/// Returns the configuration in a `dhcp_server` table, and the location of each scope's range.
fn server_config(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    mut profile: DhcpProfile,
) -> (DhcpConfig, Vec<Span>) {
    profile.lease = table.parse("lease", values::interval).unwrap_or(profile.lease);
    profile.injected_bugs = table.value("injected_bugs").unwrap_or_default();
    profile.probes = table.count("conflict_detection").map_or(profile.probes, |n| n as u8);
    let mut config = without_scopes(profile, &options(builder, table));
    let mut spans = Vec::new();
    for node in table.items("scopes") {
        let Some(table) = node.table() else { continue };
        let Some(scope) = scope(builder, table, &config) else { continue };
        config.scopes.push(scope);
        let errors = config.check_last_scope();
        errors.iter().for_each(|error| builder.out.add(diagnose(error, node.span, table)));
        match errors.is_empty() {
            true => spans.push(table.span_or("range", node.span)),
            false => drop(config.scopes.pop()),
        }
    }
    origins::check(builder, table);
    (config, spans)
}

fn scope(builder: &mut PlanBuilder<'_>, table: &Table, config: &DhcpConfig) -> Option<ScopeConfig> {
    let subnet = builder.subnet(table.get("subnet")?)?;
    let served = scope_subnet(builder, subnet);
    let own = match table.get("foreign_network") {
        Some(node) => foreign_network(builder, node)?,
        None => served,
    };
    let range = range(builder, table.get("range")?)?;
    let mut scope = ScopeConfig::new(own, range, &config.profile);
    scope.rogue_on = (own != served).then_some(served);
    scope.exclusions =
        table.items("exclude").iter().filter_map(|n| self::range(builder, n)).collect();
    scope.options = options(builder, table);
    if scope.options.iter().any(|(_, value)| value.is_empty()) {
        let hint = "remove the option here and from the server, and set it only in the scopes \
                    that need it";
        builder.out.refuse(table.get("subnet")?.span, "this scope has an empty option", hint);
        return None;
    }
    scope.lease = table.parse("lease", values::interval).or(scope.lease);
    scope.is_active = table.switch("active").unwrap_or(true);
    let mut routers = builder.plan.routers.iter().flat_map(|router| &router.attached);
    let usual = routers.find(|(on, _)| *on == subnet).map(|(_, address)| *address);
    let router = match table.get("router") {
        Some(node) => builder.address_of(node).map(|(address, _)| address),
        None => usual.filter(|&router| own.contains(router)),
    };
    if let Some(router) = router {
        scope.options.set_addresses(OptionCode::Router, &[router]);
    }
    for entry in &table.inner("reserve").entries {
        let Some(hosts) = builder.select(&entry.key, entry.key_span) else { continue };
        let addresses = builder.addresses_for_hosts(&entry.node, hosts.len(), false);
        for (host, address) in hosts.iter().zip(addresses) {
            if own.contains(address) && !range.contains(address) {
                let message = format!("the reserved address {address} is not in the range {range}");
                builder.out.refuse(
                    entry.node.span,
                    message,
                    "extend the range to include the address",
                );
                break;
            }
            let hardware = crate::HardwareAddress::ethernet(super::addressing::adapter_of(host.0));
            scope.reservations.push(Reservation::new(address, hardware));
        }
    }
    Some(scope)
}

/// Reads the network of a rogue scope. Reports an error if it overlaps a subnet, because an address
/// identifies one interface in the whole simulation.
fn foreign_network(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<ScopeSubnet> {
    let network = values::cidr(node.text()?).ok()?;
    if let Some(subnet) = builder.plan.subnets.iter().find(|own| own.prefix.overlaps(network)) {
        let message = format!("the foreign network {network} overlaps subnet `{}`", subnet.name);
        builder.out.refuse(node.span, message, "choose a network that no subnet uses");
        return None;
    }
    Some(ScopeSubnet::new(network.network(), network.bits()))
}

fn scope_subnet(builder: &PlanBuilder<'_>, subnet: winstorm_sim::net::SubnetId) -> ScopeSubnet {
    let prefix = builder.plan.subnets[subnet.index()].prefix;
    ScopeSubnet::new(prefix.network(), prefix.bits())
}

fn range(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<AddressRange> {
    let text = node.text()?;
    let range = range_of(text);
    if range.is_none() {
        let message = format!("`{text}` is not a range of addresses");
        builder.out.refuse(node.span, message, "write 10.1.0.100..10.1.0.200");
    }
    range
}

fn range_of(text: &str) -> Option<AddressRange> {
    values::address_range(text).map(|(first, last)| AddressRange::new(first, last))
}

fn options(builder: &mut PlanBuilder<'_>, table: &Table) -> Options {
    let mut options = Options::default();
    for (key, code) in
        [("wins", OptionCode::NetBiosNameServers), ("dns", OptionCode::DomainNameServer)]
    {
        let addresses = builder.addresses_of(table.items(key));
        // Unknown servers have already been reported as errors.
        if table.get(key).is_some() && addresses.len() == table.items(key).len() {
            options.set_addresses(code, &addresses);
        }
    }
    let is_meant = |&number: &u8| NodeType::from_number(number.into()) == table.value("node_type");
    if let Some(number) = [1, 2, 4, 8].into_iter().find(is_meant) {
        options.set(OptionCode::NetBiosNodeType, &[number]);
    }
    for (key, code) in
        [("domain", OptionCode::DomainName), ("netbios_scope", OptionCode::NetBiosScope)]
    {
        if let Some(text) = table.text(key) {
            options.set(code, text.as_bytes());
        }
    }
    if let Some(on) = table.switch("netbios") {
        options.set_netbios(on);
    }
    if let Some(node) = table.get("netbios_scope") {
        builder.netbios_scope(node, false);
    }
    options
}

/// Describes the options in `table`, as in `wins = a and b, node_type = H`.
fn describe_options(table: &Table) -> String {
    let one = |key: &Key| {
        let values: Vec<&str> =
            table.get(key.name)?.items().iter().filter_map(Item::text).collect();
        let values = if values.is_empty() { "none".into() } else { values.join(" and ") };
        let values = table.switch(key.name).map_or(values, |on| on.to_string());
        Some(format!("{} = {values}", key.name))
    };
    OPTIONS.iter().filter_map(one).collect::<Vec<_>>().join(", ")
}
