//! Validation of DHCP across the whole plan, such as clients that no server serves and settings
//! that apply to no host.
//!
//! The readers in `keywords` attach a fact to each client, relay agent and server. A fact belongs
//! to a scenario entry, and so to all hosts of that entry. Each rule here is a function from facts
//! to diagnostics. `check` lists the rules, and decides which give errors and which warnings.

use super::server::ScopeKeys;
use crate::machines::options::Options;
use crate::machines::server::{ConfigError, ScopeConfig, ScopeSubnet};
use std::any::Any;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Span, Table};
use winstorm_language::tables::HostKeys;
use winstorm_registry::services::dhcp;
use winstorm_scenario::{
    Approximation, EntryDescription, HostProfile, IdleService, MemoryUse, NeedsFixedAddress, Plan,
    PlanBuilder, ReadPass, Setup, WorldPlan,
};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;

/// A marker in the plan that records that a host obtains its address by DHCP. The span is the
/// location of that setting in the scenario file.
pub(super) struct ClientFact(pub Span);

/// A marker in the plan that records that a host is a DHCP relay agent, and which servers it
/// forwards requests to.
pub(crate) struct RelayFact {
    pub span: Span,
    pub servers: Vec<Ipv4Addr>,
}

/// A marker in the plan that records that a host is a DHCP server.
pub(crate) struct ServerFact {
    pub span: Span,
    /// The location of the `clustered` setting, if the server is a cluster resource.
    pub clustered: Option<Span>,
    pub scopes: Vec<ScopeFact>,
}

/// A valid scope of a server.
pub(crate) struct ScopeFact {
    /// The location of the scope's address range in the scenario file.
    pub range_span: Span,
    pub config: ScopeConfig,
}

/// A marker on a step that records which options the step changes.
#[derive(Clone)]
pub(crate) struct OptionChange {
    pub servers: Vec<HostId>,
    /// The scope that is changed, or `None` for all.
    pub scope: Option<ScopeSubnet>,
    pub options: Options,
}

impl ServerFact {
    /// Returns the DHCP servers in `plan`, each with its hosts.
    pub(crate) fn of(plan: &Plan) -> impl Iterator<Item = (&[HostId], &ServerFact)> {
        facts(plan)
    }

    /// Returns the DHCP server on `host`, if any.
    pub(crate) fn on(plan: &Plan, host: HostId) -> Option<&ServerFact> {
        ServerFact::of(plan).find(|(hosts, _)| hosts.contains(&host)).map(|(_, server)| server)
    }
}

/// Returns the facts of type `T`, each with the hosts of the service that it is attached to.
pub(crate) fn facts<T: Any>(plan: &Plan) -> impl Iterator<Item = (&[HostId], &T)> {
    let installed = plan.installed.iter();
    installed.flat_map(|service| service.what.facts.of().map(|fact| (&*service.hosts, fact)))
}

/// Returns the diagnostic for `error`, which was found in the scope that `keys` define.
pub(super) fn diagnose(error: &ConfigError, scope: Span, keys: &ScopeKeys<'_>) -> Diagnostic {
    let (item, hint) = match error {
        ConfigError::NoSubnet(_) => (keys.subnet, None),
        ConfigError::SubnetsOverlap(..) => (
            keys.subnet,
            Some(
                "a subnet can have only one scope; write one range and use `exclude` for the gaps",
            ),
        ),
        ConfigError::EmptyRange { .. } => (keys.range, Some("write the lower address first")),
        ConfigError::RangeOutside { .. } if !keys.foreign_network.is_present() => (
            keys.range,
            Some(
                "correct the range; for a rogue server, add its network, as in \
                 `foreign_network = \"192.168.0.0/24\"`",
            ),
        ),
        ConfigError::RangeOutside { .. } | ConfigError::NoHost { .. } => (keys.range, None),
        ConfigError::ExclusionOutside { .. } | ConfigError::ExclusionsOverlap { .. } => {
            (keys.exclude.item(), None)
        }
        ConfigError::ReservationExcluded { .. } => {
            (keys.reserve.item(), Some("a reserved address does not need to be excluded"))
        }
        ConfigError::ReservationOutside { .. } | ConfigError::ReservedTwice { .. } => {
            (keys.reserve.item(), None)
        }
        ConfigError::NodeType { .. }
        | ConfigError::OptionLength { .. }
        | ConfigError::OwnOption { .. } => return Diagnostic::new(scope, error.to_string()),
    };
    let diagnostic = Diagnostic::new(item.map_or(scope, |item| item.span), error.to_string());
    match hint {
        Some(hint) => diagnostic.hint(hint),
        None => diagnostic,
    }
}

/// Validates the finished plan, emitting errors and warnings.
fn check(builder: &mut PlanBuilder<'_>) {
    let servers = by_host::<ServerFact>(&builder.plan);
    let targets = relay_targets(&builder.plan);
    let mut errors = static_address_conflicts(builder, &servers);
    errors.extend(relays_to_non_servers(&builder.plan, &servers, &targets));
    errors.extend(cluster_mismatches(&builder.plan));
    let mut warnings = overlapping_ranges(&builder.plan);
    warnings.extend(unused_reservations(&builder.plan));
    // An external program may serve any subnet.
    if !builder.plan.has_programs() {
        warnings.extend(unserved_subnets(&builder.plan, &targets));
    }
    warnings.extend(relay_port_conflicts(&builder.plan));
    warnings.extend(ineffective_settings(&builder.plan, &targets));
    for error in errors {
        builder.out.add(error);
    }
    for warning in warnings {
        builder.out.warn(warning);
    }
}

/// The first fact of one type on each host that has one.
type ByHost<'a, T> = SortedMap<HostId, &'a T>;

fn by_host<T: Any>(plan: &Plan) -> ByHost<'_, T> {
    let mut first_facts = ByHost::new();
    for (hosts, fact) in facts(plan) {
        for &host in hosts {
            first_facts.entry(host).or_insert(fact);
        }
    }
    first_facts
}

/// The addresses to which relay agents forward, each with the first host that has it.
///
/// Every address in a [`RelayFact`] is a key, so the rules can index the map with it.
type RelayTargets = SortedMap<Ipv4Addr, Option<HostId>>;

fn relay_targets(plan: &Plan) -> RelayTargets {
    let addresses = facts::<RelayFact>(plan).flat_map(|(_, relay)| &relay.servers);
    let mut targets = RelayTargets::from_iter(addresses.map(|&address| (address, None)));
    for (host, planned) in plan.host_refs().zip(&plan.hosts) {
        let addresses =
            planned.interfaces.iter().map(|interface| interface.address).chain([planned.address]);
        for address in addresses.filter(|address| !address.is_unspecified()) {
            targets.entry(address).and_modify(|first| *first = first.or(Some(host)));
        }
    }
    targets
}

/// Reports DHCP clients that also have a static address, or that are servers and so need one.
fn static_address_conflicts(
    builder: &PlanBuilder<'_>,
    servers: &ByHost<'_, ServerFact>,
) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::new();
    let clients = by_host::<ClientFact>(&builder.plan);
    for (host, table) in builder.first_hosts() {
        let Some(ClientFact(span)) = clients.get(&host) else { continue };
        let address = table.get(HostKeys::ADDRESS);
        if let Some(node) = address {
            let diagnostic =
                Diagnostic::new(node.span, "a host cannot have both `address` and `dhcp`");
            diagnostics.push(
                diagnostic.hint("remove one of them, or reserve the address on the DHCP server"),
            );
        }
        let is_server = builder.plan.part_of_group::<NeedsFixedAddress>(host).is_some()
            || servers.contains_key(&host)
            || builder.plan.failover_set_of(host).is_some();
        if is_server {
            let diagnostic = Diagnostic::new(*span, "a server cannot get its address from DHCP");
            diagnostics.push(
                diagnostic.hint(
                    "other hosts refer to a server by its address; give it a static `address`",
                ),
            );
        }
    }
    diagnostics
}

/// Reports DHCP servers whose `clustered` setting contradicts their cluster. Either the setting is
/// present but the cluster has no DHCP resource, or the cluster has such a resource but the setting
/// is missing.
fn cluster_mismatches(plan: &Plan) -> Vec<Diagnostic> {
    let has_resource =
        |host| plan.failover_set_of(host).is_some_and(|set| set.services.contains(&dhcp::SERVICE));
    let mut diagnostics = Vec::new();
    for (hosts, server) in ServerFact::of(plan) {
        let is_clustered = server.clustered.is_some();
        let Some(&host) = hosts.iter().find(|&&host| has_resource(host) != is_clustered) else {
            continue;
        };
        let name = plan.name_of(host);
        diagnostics.push(match server.clustered {
            Some(span) => Diagnostic::new(
                span,
                format!("`{name}` is not in a cluster that has a DHCP resource"),
            )
            .hint("add a resource with `type = \"dhcp\"`, or remove `clustered`"),
            None => {
                Diagnostic::new(server.span, format!("the cluster of `{name}` has a DHCP resource"))
                    .hint(
                        "add `clustered = true`; otherwise this server runs regardless of which \
                         node owns the resource",
                    )
            }
        });
    }
    diagnostics
}

/// Reports fully excluded scopes, and relay agents that forward to an address that no host has.
fn ineffective_settings(plan: &Plan, targets: &RelayTargets) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::new();
    for ScopeFact { range_span: span, config: scope } in
        ServerFact::of(plan).flat_map(|(_, server)| &server.scopes)
    {
        // A scope shares every address that it can lease with itself.
        if scope.is_active && shared_address(scope, scope).is_none() {
            let warning = Diagnostic::new(*span, "every address in this range is excluded");
            diagnostics.push(warning.hint("exclude fewer addresses"));
        }
    }
    let is_virtual = |at| plan.failover_sets().iter().any(|set| set.addresses.contains(&at));
    for (_, RelayFact { span, servers }) in facts(plan) {
        for at in servers.iter().filter(|&&at| targets[&at].is_none() && !is_virtual(at)) {
            let warning = Diagnostic::new(*span, format!("no host has the address {at}"));
            diagnostics.push(warning.hint("specify a host that has `dhcp_server`"));
        }
    }
    diagnostics
}

/// Reports relay agents that run on the same host as a DHCP server. The agent takes UDP port 67, so
/// the server receives nothing (Q180557).
fn relay_port_conflicts(plan: &Plan) -> Vec<Diagnostic> {
    let message =
        "the DHCP server on the same host as this relay agent receives no requests (Q180557)";
    let hint = "move the relay agent to another host, or remove it";
    let mut diagnostics = Vec::new();
    for (agents, relay) in facts::<RelayFact>(plan) {
        // The first host identifies the entry.
        if ServerFact::of(plan).any(|(servers, _)| servers[0] == agents[0]) {
            diagnostics.push(Diagnostic::new(relay.span, message).hint(hint));
        }
    }
    diagnostics
}

/// Reports relay agents that forward to a host without a DHCP server. Unknown addresses are
/// skipped, since they may belong to a cluster.
fn relays_to_non_servers(
    plan: &Plan,
    servers: &ByHost<'_, ServerFact>,
    targets: &RelayTargets,
) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::new();
    for (_, relay) in facts::<RelayFact>(plan) {
        for &server in &relay.servers {
            let Some(host) = targets[&server] else { continue };
            if !servers.contains_key(&host) && !plan.runs_program(host) {
                let name = plan.name_of(host);
                let diagnostic =
                    Diagnostic::new(relay.span, format!("`{name}` is not a DHCP server"));
                diagnostics.push(
                    diagnostic.hint("add `dhcp_server` to that host, or specify another host"),
                );
            }
        }
    }
    diagnostics
}

/// Reports pairs of DHCP servers whose address ranges overlap. Neither server knows the other's
/// leases, so both can give out the same address.
fn overlapping_ranges(plan: &Plan) -> Vec<Diagnostic> {
    let servers = independent_servers(plan);
    let mut diagnostics = Vec::new();
    let mut earlier: SortedMap<ScopeSubnet, Vec<_>> = SortedMap::new();
    for (host, server) in &servers {
        for ScopeFact { range_span: span, config: scope } in &server.scopes {
            // A server has one scope per subnet, so the others belong to other servers.
            let others = earlier.entry(scope.subnet).or_default();
            for &(other_host, other) in &*others {
                let Some(address) = shared_address(scope, other) else { continue };
                let [one, two] = [other_host, *host].map(|host| &plan.hosts[host.index()].name);
                let message = format!("`{one}` and `{two}` can both lease {address}");
                let hint = "split the range with `exclude`";
                let note = "the servers do not share their leases, so a client may find its new \
                            address in use and have to request another";
                diagnostics.push(Diagnostic::new(*span, message).hint(hint).note(note));
            }
            others.push((*host, scope));
        }
    }
    diagnostics
}

/// Returns the servers whose ranges must be compared, because each has its own leases.
fn independent_servers(plan: &Plan) -> Vec<(HostId, &ServerFact)> {
    let mut servers = Vec::new();
    let mut seen_clusters = SortedSet::new();
    for (hosts, server) in ServerFact::of(plan) {
        // Two hosts from each entry suffice to detect an overlap within the entry.
        for &host in hosts.iter().take(2) {
            // The nodes of a cluster are one server.
            if server.clustered.is_none()
                || seen_clusters.insert(plan.failover_set_of(host).map(|set| &set.name))
            {
                servers.push((host, server));
            }
        }
    }
    servers
}

/// Returns the lowest address that both scopes lease, if any.
fn shared_address(one: &ScopeConfig, two: &ScopeConfig) -> Option<Ipv4Addr> {
    if !one.is_active || !two.is_active {
        return None;
    }
    let first = one.range.first.max(two.range.first);
    let last = one.range.last.min(two.range.last);
    let exclusions = || one.exclusions.iter().chain(&two.exclusions);
    // The lowest candidate is either the first common address or the first address after an
    // exclusion.
    let after_exclusions =
        exclusions().map(|exclusion| Ipv4Addr::from(u32::from(exclusion.last) + 1));
    let free = std::iter::once(first).chain(after_exclusions).filter(|address| {
        (first..=last).contains(address) && !exclusions().any(|range| range.contains(*address))
    });
    free.min()
}

/// Reports reservations for hosts that do not use DHCP.
fn unused_reservations(plan: &Plan) -> Vec<Diagnostic> {
    let clients: SortedSet<_> = facts::<ClientFact>(plan)
        .flat_map(|(hosts, _)| hosts)
        .map(|host| crate::host::addressing::client_of(host.0))
        .collect();
    let mut diagnostics = Vec::new();
    for (_, server) in ServerFact::of(plan) {
        for ScopeFact { range_span: span, config: scope } in &server.scopes {
            let idle =
                scope.reservations.iter().filter(|reserved| !clients.contains(&reserved.client));
            diagnostics.extend(idle.map(|reservation| {
                let message = format!(
                    "{} is reserved for a host that does not use DHCP",
                    reservation.address
                );
                Diagnostic::new(*span, message).hint("add `dhcp = true` to that host")
            }));
        }
    }
    diagnostics
}

/// The ways in which the requests of clients can leave their subnets.
struct RequestRoutes {
    /// The hosts to which each subnet's relay agents forward. `None` is an address without a host.
    relayed: SortedSet<(SubnetId, Option<HostId>)>,
    /// The subnets with a router that forwards broadcasts.
    forwarded: SortedSet<SubnetId>,
}

impl RequestRoutes {
    fn new(plan: &Plan, targets: &RelayTargets) -> RequestRoutes {
        let mut relayed = SortedSet::new();
        for (hosts, relay) in facts::<RelayFact>(plan) {
            for (subnet, _) in hosts.iter().flat_map(|host| plan.hosts[host.index()].adapters()) {
                relayed.extend(relay.servers.iter().map(|to| (subnet, targets[to])));
            }
        }
        let forwarding = plan.routers.iter().filter(|router| router.config.forward_broadcasts);
        let attached = forwarding.flat_map(|router| &router.attached);
        RequestRoutes { relayed, forwarded: attached.map(|&(subnet, _)| subnet).collect() }
    }

    /// Returns `false` if requests from `subnet` certainly reach none of `servers`.
    fn may_reach(&self, plan: &Plan, subnet: SubnetId, servers: &[HostId]) -> bool {
        // An address that no host has may belong to a cluster.
        if self.forwarded.contains(&subnet) || self.relayed.contains(&(subnet, None)) {
            return true;
        }
        servers.iter().any(|&server| {
            self.relayed.contains(&(subnet, Some(server)))
                || plan.hosts[server.index()].address_on(subnet).is_some()
        })
    }
}

/// Reports subnets with clients whose broadcasts no server answers, each at its first client.
fn unserved_subnets(plan: &Plan, targets: &RelayTargets) -> Vec<Diagnostic> {
    let routes = RequestRoutes::new(plan, targets);
    let mut serving: SortedMap<ScopeSubnet, Vec<&[HostId]>> = SortedMap::new();
    for (hosts, server) in ServerFact::of(plan) {
        for scope in server.scopes.iter().filter(|scope| scope.config.is_active) {
            serving.entry(scope.config.served_subnet()).or_default().push(hosts);
        }
    }
    let mut seen = SortedSet::new();
    let mut diagnostics = Vec::new();
    for (hosts, ClientFact(span)) in facts::<ClientFact>(plan) {
        let subnet = plan.hosts[hosts[0].index()].subnet;
        if !seen.insert(subnet) {
            continue;
        }
        let planned = &plan.subnets[subnet.index()];
        let scope = ScopeSubnet::new(planned.prefix.network(), planned.prefix.bits());
        let serving = serving.get(&scope).map_or(&[][..], Vec::as_slice);

        let (message, hint) = if serving.is_empty() {
            let message = format!("no DHCP server has addresses for subnet `{}`", planned.name);
            (message, "add a scope for the subnet to a `dhcp_server`")
        } else if !serving.iter().any(|servers| routes.may_reach(plan, subnet, servers)) {
            let message =
                format!("requests from subnet `{}` cannot reach a DHCP server", planned.name);
            (message, "routers do not forward broadcasts; add `dhcp_relay` to the subnet's router")
        } else {
            continue;
        };
        diagnostics.push(Diagnostic::new(*span, message).hint(hint));
    }
    diagnostics
}

/// The estimated memory use of a DHCP client.
const BYTES_PER_CLIENT: u64 = 700;

/// The DHCP hooks for scenario setup.
pub(crate) struct DhcpSetup;

impl Setup for DhcpSetup {
    fn describe_entry(&self, host: &Table) -> EntryDescription {
        EntryDescription {
            obtains_address: super::keywords::is_client(host),
            address_pools: super::keywords::ranges(host),
            ..EntryDescription::default()
        }
    }

    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {
        if pass == ReadPass::Checks {
            check(builder);
        }
    }

    fn is_used_by(&self, plan: &Plan) -> bool {
        facts::<ClientFact>(plan).next().is_some() || ServerFact::of(plan).next().is_some()
    }

    fn memory(&self, plan: &Plan) -> Vec<MemoryUse> {
        let clients = plan.sum_over_hosts(|host| plan.hosts[host.index()].obtains_address.into());
        vec![MemoryUse::new("DHCP clients", clients, BYTES_PER_CLIENT)]
    }

    fn idle_services(&self, plan: &WorldPlan, host: HostId) -> Vec<IdleService> {
        let why = "a DHCP server takes its scopes from the scenario; the values are only stored";
        // In a cluster, checkpoints carry the registry values from node to node.
        let idle = IdleService { service: dhcp::SERVICE, why };
        Vec::from_iter(plan.failover_set_of(host).is_none().then_some(idle))
    }
}

/// Returns the results that depend on servers for which Server 2003 stands in, or on the time for
/// which an offer is reserved, which is published only for NT 3.5 and 3.51, or on the DHCP client
/// of a Linux host.
pub(crate) fn approximations(plan: &Plan) -> Vec<Approximation> {
    let about_servers = |applies: fn(HostProfile) -> bool, reason, metrics: &[&str]| {
        let servers = ServerFact::of(plan).flat_map(|(hosts, _)| hosts).copied();
        let hosts = servers.filter(|&host| applies(plan.group_of(host).profile)).collect();
        let metrics = metrics.iter().map(ToString::to_string).collect();
        Approximation { hosts, reason, metrics, conditions: &[] }
    };
    let is_linux_client = |host: &HostId| {
        plan.hosts[host.index()].obtains_address
            && plan.group_of(*host).profile == HostProfile::Samba
    };
    vec![
        Approximation {
            hosts: plan.host_refs().filter(is_linux_client).collect(),
            reason: "Linux DHCP client modeled as NT 4.0",
            metrics: vec!["dhcp.".into()],
            conditions: &[],
        },
        about_servers(
            |profile| matches!(profile, HostProfile::Later(_)),
            "DHCP modeled as Server 2003",
            &["dhcp.requests_", "dhcp.conflicts"],
        ),
        about_servers(
            |profile| !matches!(profile, HostProfile::Nt35 { .. } | HostProfile::Nt351 { .. }),
            "offer lifetime assumed",
            &["dhcp.requests_without_free_address"],
        ),
    ]
}
