//! The settings of a scenario that a fix may change, and the goal of a retirement plan.
//!
//! A [`Site`] is a view of one loaded scenario, and changes are never applied to it. A host's `id`
//! is its name in the scenario, which may differ from its computer name.

use super::changes::ScopeChange;
use super::origins::Statement;
use crate::network::{PLACEHOLDER_SERVER, is_placeholder_address};
use crate::traffic::is_host_name;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Prefix, SimDuration, SimTime, SortedMap, sorted_by_key, unique_in_order};
use winstorm_dhcp::keys::origins::OriginKeys;
use winstorm_dhcp::keys::server::{SERVER_KEY, ScopeKeys, ServerKeys, server_key};
use winstorm_dhcp::keys::software::{DhcpSoftware, Platform};
use winstorm_dns::keys::plan::DnsPlanExt;
use winstorm_dns::keys::zones::ZoneKeys;
use winstorm_dns::{DnsName, DnsSoftware, ResolverConfig, Zone, ZoneData};
use winstorm_language::document::{Item, Table};
use winstorm_language::tables::{ImpactKeys, ScenarioKeys};
use winstorm_language::{Keys, Value};
use winstorm_netbios::keys::host::NetbiosKeys;
use winstorm_netbios::keys::nbt::keywords::ClientKeys;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_netbios::keys::wins::keywords::StaticKeys;
use winstorm_netbios::keys::wins::steps::ServiceControl;
use winstorm_netbios::wins::StaticType;
use winstorm_scenario::{HostProfile, Plan, path_of};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::NodeType;

/// The lease duration that is assumed if a scenario gives none: the default since Windows 2000.
const DEFAULT_LEASE: SimDuration = SimDuration::from_days(8);

/// The services that a retirement plan switches off.
pub(super) struct Goal {
    /// The time at which the plan begins.
    pub since: SimTime,
    /// The WINS servers that are stopped at the end of the plan.
    pub stopped: Vec<String>,
    pub disables_netbios: bool,
    pub disables_llmnr: bool,
    /// The hosts that keep NetBIOS for the sake of a system before Windows 2000. Each has the guess
    /// that must be wrong for this to be necessary, if there is one.
    pub keeps_netbios: SortedMap<String, Option<String>>,
}

impl Goal {
    /// Reads the goal from the steps of `plan`. Returns `None` if the plan switches nothing off.
    pub(super) fn of(plan: &Plan) -> Option<Goal> {
        let steps = plan.source.get(ScenarioKeys::STEP).map_or(&[][..], Item::items);
        let has = |action| steps.iter().any(|step| step.keys().get(action).is_some());
        let goal = Goal {
            since: plan.impact_since?,
            stopped: stopped_servers(plan),
            disables_netbios: has("netbios_off"),
            disables_llmnr: has("llmnr_off"),
            keeps_netbios: SortedMap::new(),
        };
        (!goal.stopped.is_empty() || goal.disables_netbios || goal.disables_llmnr).then_some(goal)
    }
}

#[derive(Clone)]
pub(super) struct Host {
    pub index: HostId,
    pub profile: HostProfile,
    pub subnet: String,
    /// The static address, or `None` if the host uses DHCP.
    pub address: Option<Ipv4Addr>,
    pub resolver: Option<Arc<ResolverConfig>>,
    pub has_netbios: bool,
    /// Whether the host is configured as a P-node, which never broadcasts.
    pub is_p_node: bool,
    /// Whether the host is a router or another DHCP server whose Windows profile is only a stand-in.
    pub is_appliance: bool,
    /// The WINS servers in the host's own entry.
    pub wins: Vec<Ipv4Addr>,
    /// Whether `wins` stands for an option of a DHCP reservation, and not for a manual setting.
    pub has_leased_wins: bool,
    /// Whether `is_p_node` stands for an option of a DHCP reservation.
    pub has_leased_node_type: bool,
}

impl Host {
    pub(super) fn is_samba(&self) -> bool {
        self.profile == HostProfile::Samba
    }

    /// Returns `true` for systems before Windows 2000, which cannot share files without NetBIOS.
    pub(super) fn needs_netbios(&self) -> bool {
        use HostProfile::*;
        matches!(self.profile, Wfw | W95 | W98 | Nt35 { .. } | Nt351 { .. } | Nt40 { .. })
    }
}

pub(super) struct Scope {
    pub server: String,
    /// The position among the server's scopes, counted from 1.
    pub number: usize,
    pub software: DhcpSoftware,
    pub is_clustered: bool,
    pub is_active: bool,
    /// Whether the scope sends the node type P (option 46).
    pub is_p_node: bool,
    pub subnet: String,
    pub prefix: Prefix,
    pub lease: SimDuration,
    pub wins: Vec<Ipv4Addr>,
    pub dns: Vec<Ipv4Addr>,
    pub domain: Option<DnsName>,
}

impl Scope {
    /// Returns `true` for the pool of a VPN server, which an import names `vpn` or `vpn-NAME`.
    pub(super) fn is_vpn(&self) -> bool {
        self.subnet == "vpn" || self.subnet.starts_with("vpn-")
    }

    /// Returns the scope's subnet, unless it is in the shared address space (RFC 6598), in which an
    /// import invents a subnet for a pool that has none of its own.
    pub(super) fn real_prefix(&self) -> Option<Prefix> {
        let is_invented = matches!(self.prefix.network().octets(), [100, 64..128, ..]);
        (!is_invented).then_some(self.prefix)
    }
}

/// A DNS zone, as its first server has it.
pub(super) struct HostedZone {
    pub zone: Zone,
    pub servers: Vec<String>,
    pub software: DnsSoftware,
    /// The longest negative TTL that one of the servers gives.
    pub negative_ttl: SimDuration,
    /// Whether `negative_ttl` is only the default, because the scenario does not state it.
    pub is_negative_ttl_guessed: bool,
}

pub(super) struct Site {
    pub plan: Plan,
    pub hosts: SortedMap<String, Host>,
    pub scopes: Vec<Scope>,
    /// The `origins` of each DHCP server, by host.
    pub statements: SortedMap<String, Vec<Statement>>,
    pub zones: Vec<HostedZone>,
    /// The addresses of the WINS servers, by host.
    pub wins_servers: SortedMap<String, Ipv4Addr>,
    by_computer: SortedMap<String, HostId>,
    by_address: SortedMap<Ipv4Addr, HostId>,
}

/// Returns the path of `key` in the entry of the host `id`, as an override writes it.
pub(super) fn host_path(id: &str, key: &str) -> String {
    format!("{}.{key}", path_of(&[ScenarioKeys::HOST.into(), id.into()]))
}

impl Site {
    pub(super) fn new(plan: Plan) -> Site {
        let named_address =
            |server| (plan.name_of(server).to_string(), plan.server_address(server));
        let mut site = Site {
            wins_servers: plan.wins_servers().map(named_address).collect(),
            scopes: plan.by_group().flat_map(|(host, _)| scopes_of(&plan, host)).collect(),
            zones: zones_of(&plan),
            plan,
            hosts: SortedMap::new(),
            statements: SortedMap::new(),
            by_computer: SortedMap::new(),
            by_address: SortedMap::new(),
        };
        for (index, own) in site.plan.host_refs().zip(&site.plan.hosts) {
            if own.computer.is_empty() {
                continue;
            }
            let host = site.read_host(index);
            site.by_computer.insert(own.computer.clone(), index);
            site.by_address.extend(own.adapters().map(|(_, address)| (address, index)));
            site.hosts.insert(own.name.clone(), host);
        }
        // The origins come last, because they refer to hosts by name and by address.
        for server in unique_in_order(site.scopes.iter().map(|scope| scope.server.clone())) {
            site.read_origins(server);
        }
        site
    }

    fn read_host(&self, index: HostId) -> Host {
        let plan = &self.plan;
        let own = &plan.hosts[index.index()];
        let nbt = plan.nbt_of(index);
        let text = |key| self.setting(&own.name, key).and_then(Item::text);
        let profile = plan.group_of(index).profile;
        let is_windows = profile != HostProfile::Samba;
        let is_appliance = match self.dhcp_setting(&own.name, ServerKeys::SOFTWARE) {
            None | Some(DhcpSoftware::Other) => false,
            Some(software) => match software.platform() {
                Some(Platform::Windows) => false,
                Some(Platform::Appliance) => true,
                // These programs also run on routers, which have no NetBIOS.
                Some(Platform::Unix) | None => nbt.is_none(),
            },
        };
        Host {
            index,
            profile,
            is_p_node: is_windows && is_p_node(text(&nbt_key(ClientKeys::NODE_TYPE))),
            is_appliance: is_windows && is_appliance,
            subnet: plan.subnets[own.subnet.0 as usize].name.clone(),
            address: if own.obtains_address { None } else { Some(own.address) },
            resolver: plan.resolver_of(index).cloned(),
            has_leased_wins: false,
            has_leased_node_type: false,
            has_netbios: nbt.is_some(),
            wins: nbt.map(|config| config.server_addresses.clone()).unwrap_or_default(),
        }
    }

    /// Reads the statements of a DHCP server, and marks the host settings that come from them.
    fn read_origins(&mut self, server: String) {
        let entries: Vec<OriginKeys<'_>> = self.dhcp_setting(&server, ServerKeys::ORIGINS);
        let statements = Vec::from_iter(entries.into_iter().map(Statement::new));
        for statement in &statements {
            let wins = Vec::from_iter(
                statement.wins().iter().map(|&address| self.primary_address(address)),
            );
            for id in &statement.hosts {
                let Some(host) = self.hosts.get_mut(id) else { continue };
                // A manual setting with other servers overrides the lease.
                host.has_leased_wins |= host.wins.iter().all(|own| wins.contains(own));
                host.has_leased_node_type |= statement.is_p_node();
            }
        }
        self.statements.insert(server, statements);
    }

    /// Returns one of the [`ServerKeys`] of the host `id`, or an empty value if it is not set.
    ///
    /// The key is looked up by its path, because the host may inherit it from a template.
    pub(super) fn dhcp_setting<'a, T: Value<'a> + Default>(&'a self, id: &str, key: &str) -> T {
        let item = self.setting(id, &server_key(key));
        item.and_then(|item| T::from_item(item, &T::KIND)).unwrap_or_default()
    }

    /// Returns how an administrator can recognize the host `id`, if an import may have invented its name.
    pub(super) fn identification(&self, id: &str) -> Option<String> {
        let host = self.hosts.get(id).filter(|host| host.is_appliance || self.has_no_name(id))?;
        match host.address.filter(|address| !is_placeholder_address(address)) {
            Some(address) => Some(address.to_string()),
            None => {
                Some(format!("the server of {}", self.statements_of(id).first()?.source.as_ref()?))
            }
        }
    }

    pub(super) fn statements_of(&self, server: &str) -> &[Statement] {
        self.statements.get(server).map_or(&[], Vec::as_slice)
    }

    /// Returns the first address of the host that has `address`, or else `address` itself.
    pub(super) fn primary_address(&self, address: Ipv4Addr) -> Ipv4Addr {
        self.host_at(address).map_or(address, |host| self.plan.hosts[host.index()].address)
    }

    pub(super) fn setting(&self, id: &str, key: &str) -> Option<&Item> {
        self.plan.source.get(&host_path(id, key))
    }

    /// Returns `true` if the WINS service of the host `id` has started by the time `at`.
    pub(super) fn responds(&self, id: &str, at: SimTime) -> bool {
        let wins = self.hosts.get(id).and_then(|host| self.plan.wins_of(host.index));
        wins.is_none_or(|config| SimTime::ZERO + config.starts_after < at)
    }

    /// Describes the real computers that the host `id` represents, if `winstorm import` invented it.
    pub(super) fn represented_by(&self, id: &str) -> Option<String> {
        if id.eq_ignore_ascii_case(PLACEHOLDER_SERVER) {
            return Some("each server that registers with WINS".into());
        }
        let host = self.hosts.get(id)?;
        let is_numbered =
            id.strip_prefix("client-").is_some_and(|number| number.parse::<u32>().is_ok());
        (is_numbered && self.has_no_name(id)).then(|| match host.address {
            None => format!("each computer that gets a lease on {}", host.subnet),
            Some(_) => "each computer that the imported files do not identify".into(),
        })
    }

    /// Returns `true` if the host `id` does not register its computer name. An import writes a
    /// computer of unknown name in this way.
    pub(super) fn has_no_name(&self, id: &str) -> bool {
        self.setting(id, &nbt_key(ClientKeys::SUFFIXES))
            .is_some_and(|suffixes| suffixes.items().is_empty())
    }

    /// Returns the names for which a zone has another address than the computer of that name.
    pub(super) fn stale_names(&self) -> Vec<&str> {
        let is_stale = |name: &str, host: HostId| {
            if self.plan.hosts[host.index()].obtains_address {
                return false;
            }
            let mut records = self.zones.iter().filter_map(|hosted| {
                self.addresses_in_dns(&format!("{name}.{}", hosted.zone.name).parse().ok()?)
            });
            records.any(|record| record.iter().all(|&address| self.host_at(address) != Some(host)))
        };
        let stale = self.by_computer.iter().filter(|(name, host)| is_stale(name, **host));
        stale.map(|(name, _)| name.as_str()).collect()
    }

    /// Returns the scopes of `subnet` to which `change` applies. Failover partners may differ, and a
    /// partner that has a DNS option keeps its value if another one lacks the option.
    pub(super) fn scopes_for(&self, subnet: &str, change: &ScopeChange) -> Vec<&Scope> {
        let mut scopes = Vec::from_iter(self.scopes.iter().filter(|scope| scope.subnet == subnet));
        let needs_change = |scope: &&Scope| match change {
            ScopeChange::DnsServers(_) => scope.dns.is_empty(),
            ScopeChange::Domain(_) => scope.domain.is_none(),
            ScopeChange::HybridNode => scope.is_p_node,
            ScopeChange::Wins { old, .. } => scope.wins == *old,
            ScopeChange::NetbiosOff => true,
        };
        // If no scope needs the change, it is meant for a guess under which one does.
        if scopes.iter().any(needs_change) {
            scopes.retain(needs_change);
        }
        scopes
    }

    /// Returns the scope from which `host` gets its lease, if it uses DHCP.
    pub(super) fn scope_of(&self, host: &Host) -> Option<&Scope> {
        if host.address.is_some() {
            return None;
        }
        self.scopes.iter().find(|scope| scope.is_active && scope.subnet == host.subnet)
    }

    /// Returns the hosts that are domain controllers by their role or according to DNS.
    pub(super) fn controllers(&self) -> Vec<&str> {
        let listed = self.zones.iter().filter_map(|hosted| {
            self.addresses_in_dns(
                &format!("_ldap._tcp.dc._msdcs.{}", hosted.zone.name).parse().ok()?,
            )
        });
        let listed =
            listed.flatten().filter_map(|&address| Some(self.plan.name_of(self.host_at(address)?)));
        let has_role = |id: &&str| {
            matches!(
                self.setting(id, &nbt_key(ClientKeys::ROLE)).and_then(Item::text),
                Some("pdc" | "bdc")
            )
        };
        self.hosts.keys().map(String::as_str).filter(has_role).chain(listed).collect()
    }

    /// Returns the hosts that have the computer name `name` or one of `addresses`.
    pub(super) fn owners(&self, name: NetbiosName, addresses: &[Ipv4Addr]) -> Vec<&str> {
        let owners = addresses.iter().filter_map(|&address| self.host_at(address));
        let owners = owners.chain(self.host_called(&name.text_in(self.plan.code_page)));
        owners.map(|owner| self.plan.name_of(owner)).collect()
    }

    pub(super) fn zone(&self, name: &str) -> Option<&HostedZone> {
        self.zones.iter().find(|hosted| hosted.zone.name.as_str() == name)
    }

    /// Returns the host that has the static address `address`.
    pub(super) fn host_at(&self, address: Ipv4Addr) -> Option<HostId> {
        self.by_address.get(&address).copied()
    }

    /// Returns the name of the computer with the static address `address`, unless an import invented it.
    pub(super) fn computer_at(&self, address: Ipv4Addr) -> Option<&str> {
        let host = &self.plan.hosts[self.host_at(address)?.index()];
        (!self.has_no_name(&host.name)).then_some(&host.computer)
    }

    /// Returns the host whose computer name is `name`, in any case.
    pub(super) fn host_called(&self, name: &str) -> Option<HostId> {
        self.by_computer.get(&name.to_uppercase()).copied()
    }

    /// Returns the names that have a fixed address, in lowercase: static mappings, and file servers
    /// other than `retired`. Hosts count only if DHCP scopes are known, because an import cannot
    /// otherwise tell a leased address from a fixed one.
    pub(super) fn fixed_names(&self, retired: &[String]) -> SortedMap<String, Vec<Ipv4Addr>> {
        let mut names = SortedMap::new();
        if !self.scopes.is_empty() {
            for (id, host) in &self.hosts {
                if !retired.contains(id)
                    && host.has_netbios
                    && self.shares_files(id)
                    && host.address.is_some_and(|address| !is_placeholder_address(&address))
                {
                    let own = &self.plan.hosts[host.index.index()];
                    let addresses = own.adapters().map(|(_, address)| address);
                    names.insert(own.computer.to_lowercase(), addresses.collect());
                }
            }
        }
        let statics_key = format!(
            "{}.{}",
            NetbiosKeys::WINS,
            winstorm_netbios::keys::wins::keywords::ServerKeys::STATICS
        );
        let statics = self.wins_servers.keys().filter_map(|id| self.setting(id, &statics_key));
        for mapping in statics.flat_map(Item::items).map(Item::keys).map(StaticKeys::read) {
            let name = mapping.name.unwrap_or_default();
            let name = NetbiosName::parse_in(name, self.plan.code_page).ok().filter(is_host_name);
            let addresses = mapping.addresses.value.iter();
            let addresses = Vec::from_iter(addresses.filter_map(|item| item.text()?.parse().ok()));
            let is_unique = matches!(mapping.kind, StaticType::Unique | StaticType::Multihomed);
            if let Some(name) = name
                && is_unique
                && !addresses.is_empty()
            {
                names.insert(name.text_in(self.plan.code_page).to_lowercase(), addresses);
            }
        }
        names
    }

    /// Returns `true` unless the host `id` omits the suffix of the Server service, `<20>`.
    fn shares_files(&self, id: &str) -> bool {
        let suffixes = self.setting(id, &nbt_key(ClientKeys::SUFFIXES)).map(Item::items);
        suffixes.is_none_or(|suffixes| suffixes.iter().any(|suffix| suffix.text() == Some("20")))
    }

    /// Returns whether DHCP may give `address` to another computer later.
    pub(super) fn is_leased(&self, name: &str, address: Ipv4Addr) -> bool {
        let owner = self.host_called(name).map(|host| &self.plan.hosts[host.index()]);
        self.host_at(address).is_none() && owner.is_some_and(|host| host.obtains_address)
    }

    pub(super) fn dns_servers_of<'a>(&'a self, host: &'a Host) -> &'a [Ipv4Addr] {
        match (&host.resolver, self.scope_of(host)) {
            (Some(own), Some(scope)) if own.servers.is_empty() => &scope.dns,
            (Some(own), _) => &own.servers,
            (None, _) => &[],
        }
    }

    /// Returns the suffixes that `host` appends to a short name, in order.
    pub(super) fn suffixes_of(&self, host: &Host) -> Vec<DnsName> {
        let leased = self.scope_of(host).and_then(|scope| scope.domain.as_ref());
        host.resolver.as_ref().map(|resolver| resolver.suffixes(leased)).unwrap_or_default()
    }

    /// Returns the addresses that the zones have for the fully qualified `name`, following aliases.
    /// Returns `None` if the name has no record.
    pub(super) fn addresses_in_dns(&self, name: &DnsName) -> Option<&[Ipv4Addr]> {
        const ALIASES_MAX: usize = 8;
        let find =
            |name: &DnsName| self.zones.iter().find_map(|hosted| hosted.zone.records.get(name));
        let chain = std::iter::successors(find(name), |data| match data {
            ZoneData::Alias(to) => find(to),
            _ => None,
        });
        Some(match chain.take(ALIASES_MAX).last()? {
            ZoneData::Addresses(all) | ZoneData::Registered(all, _) => all,
            ZoneData::Alias(_) => &[],
        })
    }
}

/// Returns the WINS servers that the steps of `plan` stop and do not start again.
fn stopped_servers(plan: &Plan) -> Vec<String> {
    let mut latest = SortedMap::new();
    for step in sorted_by_key(&plan.steps, |step| step.at) {
        for &control in step.action.facts.of::<ServiceControl>() {
            for &host in &step.action.performed_by {
                latest.insert(host, control);
            }
        }
    }
    latest.retain(|_, control| *control == ServiceControl::Stop);
    latest.keys().map(|&host| plan.name_of(host).to_string()).collect()
}

fn is_p_node(node_type: Option<&str>) -> bool {
    node_type.is_some_and(|text| text.eq_ignore_ascii_case("P"))
}

fn scopes_of(plan: &Plan, host: HostId) -> Vec<Scope> {
    let id = plan.name_of(host);
    let mut scopes = Vec::new();
    if plan.hosts[host.index()].obtains_address
        || plan.source.get(&host_path(id, SERVER_KEY)).is_none()
    {
        return scopes;
    }
    // The host may set some of the keys itself, and inherit others from a template.
    let mut merged = Table::default();
    for key in ServerKeys::KEYS {
        if let Some(item) = plan.source.get(&host_path(id, &server_key(key.name))) {
            merged.or_insert(key.name, item.span, item.value.clone());
        }
    }
    let server = ServerKeys::read(&merged);
    for (number, item) in (1..).zip(server.scopes) {
        let scope = ScopeKeys::read(item.keys());
        let name = scope.subnet.and_then(Item::text);
        let Some(subnet) = plan.subnets.iter().find(|subnet| Some(&*subnet.name) == name) else {
            continue;
        };
        let own = &scope.options;
        let inherited = &server.options;
        scopes.push(Scope {
            server: id.into(),
            number,
            software: server.software.value,
            is_clustered: server.clustered.value,
            is_active: scope.active,
            is_p_node: own.node_type.or(inherited.node_type) == Some(NodeType::P),
            subnet: subnet.name.clone(),
            prefix: subnet.prefix,
            lease: scope.lease.or(server.lease).unwrap_or(DEFAULT_LEASE),
            wins: addresses_of(plan, own.wins.or(inherited.wins).unwrap_or_default()),
            dns: addresses_of(plan, own.dns.or(inherited.dns).unwrap_or_default()),
            domain: own.domain.or(inherited.domain).and_then(|domain| domain.parse().ok()),
        });
    }
    scopes
}

/// Resolves a list of addresses, WINS servers and hosts. Other items are left out.
fn addresses_of(plan: &Plan, servers: &[Item]) -> Vec<Ipv4Addr> {
    let mut addresses = Vec::new();
    for text in servers.iter().filter_map(Item::text) {
        if let Ok(address) = text.parse() {
            addresses.push(address);
        } else if let Some(wins) = plan.wins_servers().find(|&wins| plan.server_name(wins) == text)
        {
            addresses.push(plan.server_address(wins));
        } else if let Some(host) = plan.host(text) {
            addresses.push(plan.hosts[host.index()].address);
        }
    }
    addresses
}

fn zones_of(plan: &Plan) -> Vec<HostedZone> {
    let mut zones: Vec<HostedZone> = Vec::new();
    for (host, config) in plan.dns_servers() {
        let id = plan.name_of(host);
        let entries = plan.source.get(&zones_path(id)).map_or(&[][..], Item::items);
        for (zone, entry) in config.zones.iter().zip(entries) {
            if !zone.forwarders.is_empty() {
                continue;
            }
            let is_negative_ttl_guessed = [ZoneKeys::TTL, ZoneKeys::NEGATIVE_TTL]
                .iter()
                .all(|key| entry.keys().get(key).is_none());
            match zones.iter_mut().find(|known| known.zone.name == zone.name) {
                Some(known) => {
                    known.servers.push(id.into());
                    if zone.negative_ttl > known.negative_ttl {
                        known.negative_ttl = zone.negative_ttl;
                        known.is_negative_ttl_guessed = is_negative_ttl_guessed;
                    }
                    if known.zone.wins.servers.is_empty() {
                        known.zone.wins = zone.wins.clone();
                    }
                }
                None => zones.push(HostedZone {
                    zone: zone.clone(),
                    servers: vec![id.into()],
                    software: config.software,
                    negative_ttl: zone.negative_ttl,
                    is_negative_ttl_guessed,
                }),
            }
        }
    }
    zones
}

/// Returns the path of the list of zones of the DNS server `id`.
pub(super) fn zones_path(id: &str) -> String {
    host_path(
        id,
        &winstorm_dns::keys::keywords::server_key(winstorm_dns::keys::zones::ServerKeys::ZONES),
    )
}

/// Returns the path of one of the [`ClientKeys`] within the entry of a host.
pub(super) fn nbt_key(key: &str) -> String {
    format!("{}.{key}", NetbiosKeys::NBT)
}

/// Returns the path of the list of guesses.
pub(super) fn guesses_path() -> String {
    format!("{}.{}", ScenarioKeys::IMPACT, ImpactKeys::GUESS)
}
