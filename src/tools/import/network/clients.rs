//! Determines each host's configuration: DHCP or static, its servers, its OS version and its name
//! in the scenario.

use super::records::can_be_written;
use super::types::{ImportedHost, ImportedNetwork, ImportedSubnet, ProfileSource, is_usable};
use super::zones::is_dns_name;
use crate::facts::{ClientFact, Export, OptionFacts, ScopeFact};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet, sorted_by_key, unique_in_order};
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_dns::DnsSoftware;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, Suffix};

/// The maximum number of WINS servers per client (Q870623).
///
/// A client's list of DNS servers is cut to the same length, which is more than any client queries.
const SERVERS_MAX: usize = 12;
/// Server profiles that support every service and zone a scenario can configure. The first is used
/// when the version is guessed.
pub(super) const MODERN_SERVER_PROFILES: [&str; 6] =
    ["w2019", "w2008", "w2012", "w2016", "w2022", "w2025"];
const LEGACY_SERVER_PROFILES: [&str; 3] = ["nt40", "w2k", "w2k3"];
/// Accented letters, and the letter that replaces them in an identifier.
const ACCENTED: [(&str, char); 8] = [
    ("äàáâåã", 'a'),
    ("ç", 'c'),
    ("ëèéê", 'e'),
    ("ïìíî", 'i'),
    ("ñ", 'n'),
    ("öòóôøõ", 'o'),
    ("ß", 's'),
    ("üùúû", 'u'),
];
/// Name of the placeholder host that clients look up when no source provides a name.
pub(crate) const PLACEHOLDER_SERVER: &str = "MADE-UP-SERVER";
/// Identifiers that have another meaning in the scenario file and cannot name a host or subnet.
const RESERVED_IDS: [&str; 10] = [
    "core",
    "hosts",
    "clients",
    "wins-servers",
    "nodes",
    "both-nodes",
    "all-nodes",
    "quorum-owner",
    "browsers",
    "all",
];

impl ImportedNetwork {
    /// Adds placeholder hosts where the sources leave a gap.
    ///
    /// A client is added to each DHCP scope that has no known client, and to the network if it has
    /// no clients at all. A server is added if WINS would otherwise have no name to resolve.
    pub(super) fn add_placeholders(&mut self, exports: &[Export]) {
        let servers = self.infrastructure();
        for address in self.placeholder_client_addresses(exports, &servers) {
            let host = self.machine(address);
            host.purpose = Some("client");
            host.by_dhcp = Some(true);
            host.guessed.insert("on", "represents the unknown clients on this subnet");
        }
        if self.machines.len() == servers.len() {
            self.add_placeholder_host("client");
        }

        let shows_names = |export: &Export| {
            export.lookups.iter().any(|lookup| lookup.asks_wins) || export.is_database()
        };
        let has_names = !self.records.is_empty() || exports.iter().any(shows_names);
        if !has_names && self.live_servers().next().is_some() {
            let name = Some(PLACEHOLDER_SERVER.into());
            self.add_client(&ClientFact { name, ..ClientFact::default() });
        }
    }

    /// Returns a free address from each DHCP scope that has no known client.
    fn placeholder_client_addresses(
        &self,
        exports: &[Export],
        servers: &SortedSet<Ipv4Addr>,
    ) -> Vec<Ipv4Addr> {
        // The static DNS entries of a DHCP server say nothing about the clients of its scopes.
        let static_entries: SortedSet<_> = exports
            .iter()
            .filter(|export| !export.dhcp.is_empty())
            .flat_map(|export| &export.zones)
            .flat_map(|zone| &zone.addresses)
            .map(|(.., address)| *address)
            .collect();

        // Nor does a reserved host that receives other options than they do.
        let reservations = self.dhcp_facts.iter().flat_map(|server| &server.reservations);
        let special = reservations.filter(|host| host.options != OptionFacts::default());
        let special = SortedSet::from_iter(special.map(|host| host.address));

        let mut addresses = Vec::new();
        for (.., scope) in self.scopes() {
            let lacks_clients = self.machines_on(scope.subnet).all(|(address, host)| {
                servers.contains(address)
                    || special.contains(address)
                    || static_entries.contains(address)
                        && self.lease_options(*address, host).is_none()
            });
            if lacks_clients && let Some(address) = self.first_free_address(scope) {
                addresses.push(address);
            }
        }
        addresses
    }

    fn first_free_address(&self, scope: &ScopeFact) -> Option<Ipv4Addr> {
        let mut pool = scope.ranges.iter().flat_map(|&(first, last)| first..=last);
        pool.find(|&address| {
            scope.subnet.has_host(address)
                && !self.is_taken(address)
                && Some(address) != scope.options.router
        })
    }

    /// Completes the settings of every host, and omits those that the host's lease supplies.
    pub(super) fn configure_clients(&mut self) {
        let mut subnets = std::mem::take(&mut self.subnets);
        for (_, scope) in subnets.values_mut().flat_map(ImportedSubnet::all_dhcp_mut) {
            self.normalize_options(&mut scope.options);
        }
        self.subnets = subnets;

        let servers = self.infrastructure();
        let dhcp_servers = self.dhcp_servers();
        // Reversed, so that the first zone wins a tie.
        let largest = self.zones.iter().rev().max_by_key(|(_, zone)| zone.records.len());
        let zone = largest.map(|(name, _)| name.clone());

        let mut machines = std::mem::take(&mut self.machines);
        for (&address, host) in &mut machines {
            self.normalize_options(&mut host.options);
            host.owner = host
                .owner
                .filter(|&owner| is_usable(owner))
                .map(|owner| self.primary_address(owner));
            let serves = servers.contains(&address);
            let lease = if serves { None } else { self.lease_options(address, host) };
            if lease.is_some() && host.by_dhcp.is_none() {
                host.guessed.insert("dhcp", "the address is in a scope's range");
            }
            host.by_dhcp = Some(lease.is_some());

            let lease = lease.unwrap_or_default();
            // Samba ignores the NetBIOS options of a lease, so its settings must be written out.
            let none = OptionFacts::default();
            let netbios = if host.is_samba() { &none } else { &lease };
            self.configure_netbios(address, host, netbios, serves);
            let realm = host.settings.realm.clone().filter(|realm| self.zones.contains_key(realm));
            self.configure_dns(host, &lease, realm.as_ref().or(zone.as_ref()));
            self.choose_profile(address, host, serves, dhcp_servers.contains(&address));
            self.configure_orders(host, &lease);
        }
        self.machines = machines;
    }

    /// Makes `options` refer to servers by primary address, and drops what a scenario cannot hold.
    fn normalize_options(&self, options: &mut OptionFacts) {
        for list in options.wins.iter_mut().chain(&mut options.dns) {
            let all = list
                .iter()
                .filter(|server| is_usable(**server))
                .map(|&server| self.primary_address(server));
            *list = unique_in_order(all).into_iter().take(SERVERS_MAX).collect();
        }
        let scope = &mut options.netbios_scope;
        scope.take_if(|scope| {
            scope.is_none() || !can_be_written(&(NetbiosName::MSBROWSE, scope.clone()))
        });
    }

    /// Returns the DHCP options that a host receives, or `None` if its address or its records show
    /// that it does not use DHCP.
    fn lease_options(&self, address: Ipv4Addr, host: &ImportedHost) -> Option<OptionFacts> {
        if !host.extra_addresses.is_empty() {
            return None;
        }
        let scope = self.scope_at(address)?;
        let is_in_range =
            scope.ranges.iter().any(|&(first, last)| (first..=last).contains(&address));
        let uses_netbios =
            host.owner.is_some() || host.queries_wins || host.options.netbios == Some(true);
        let contradicts_scope = uses_netbios && scope.options.netbios == Some(false);
        let by_dhcp = host.by_dhcp.unwrap_or(is_in_range && host.controlled_domain().is_none());
        if !by_dhcp || contradicts_scope {
            return None;
        }
        self.subnet_of(address)?.likeliest_lease(host)
    }

    /// Determines a host's manual NetBIOS settings. `serves` says whether the host is a WINS, DHCP
    /// or DNS server.
    fn configure_netbios(
        &self,
        address: Ipv4Addr,
        host: &mut ImportedHost,
        lease: &OptionFacts,
        serves: bool,
    ) {
        let own = &mut host.options;
        if self.servers.contains_key(&address) || host.owner.is_some() || host.queries_wins {
            own.netbios = None;
            // The host uses WINS, whatever node type it reports.
            if own.node_type.or(lease.node_type) == Some(NodeType::B) {
                own.node_type = Some(NodeType::H);
            }
        }
        self.choose_wins_servers(address, host, lease, serves);

        let own = &mut host.options;
        let has_server = own.wins.iter().chain(&lease.wins).any(|servers| !servers.is_empty());
        own.node_type = if has_server { manual_node_type(own, lease) } else { None };
        host.is_proxy &= has_server;

        let matches_lease =
            host.names.is_empty() || host.scope == lease.netbios_scope.clone().unwrap_or_default();
        own.netbios_scope = if matches_lease { None } else { Some(host.scope.clone()) };
    }

    /// Determines a host's manually configured WINS servers, guessing one if no source lists any.
    fn choose_wins_servers(
        &self,
        address: Ipv4Addr,
        host: &mut ImportedHost,
        lease: &OptionFacts,
        serves: bool,
    ) {
        let is_wins_server = self.servers.contains_key(&address);
        let is_placeholder = host.has_placeholder_address();
        let own = &mut host.options;
        own.wins.take_if(|servers| is_wins_server && servers.is_empty());
        let is_guessed = own.wins.is_none();

        // A capture shows only some of a client's WINS servers, in no particular order.
        if let (Some(seen), Some(owner)) = (&mut own.wins, host.owner)
            && self.has_database
            && host.settings_at.is_none()
            && (!seen.contains(&owner) || self.is_live_server(seen[0]))
        {
            seen.retain(|&server| server != owner);
            seen.insert(0, owner);
            seen.truncate(SERVERS_MAX);
        }

        // Nothing suggests that a DHCP or DNS server, which may be a router, is a client of WINS.
        let likely = match host.owner {
            Some(owner) => Some(owner),
            None if is_wins_server => Some(address),
            None if is_placeholder && !serves => self.live_servers().next(),
            None => None,
        };
        let servers = own.wins.take().or(likely.map(|server| vec![server]));
        own.wins = manual_servers(servers, &lease.wins);
        if is_guessed && own.wins.is_some() && !is_wins_server {
            let why = if is_placeholder {
                "the first known WINS server"
            } else {
                "this server owns the host's records; add any secondary server"
            };
            host.guessed.insert("nbt.servers", why);
        }
    }

    /// Determines a host's manual DNS settings. `zone` is the guess for an unknown DNS domain.
    fn configure_dns(&self, host: &mut ImportedHost, lease: &OptionFacts, zone: Option<&String>) {
        let own = &mut host.options;
        host.search.retain(|suffix| is_dns_name(suffix));
        // An empty list means that the host asks none of the site's servers, whatever its lease says.
        if own.dns.as_ref().is_some_and(|servers| !servers.is_empty()) {
            own.dns = manual_servers(own.dns.take(), &lease.dns);
        }
        own.domain.take_if(|domain| Some(&*domain) == lease.domain.as_ref());

        let Some((&server, zone)) = self.dns_servers.first().zip(zone) else { return };
        let has_suffix = own.domain.is_some() || lease.domain.is_some() || !host.search.is_empty();
        if !has_suffix && !host.has_known_suffixes {
            own.domain = Some(zone.clone());
            host.guessed.insert("dns", "the DNS domain");
        }
        if own.dns.is_none() && lease.dns.is_none() {
            let domain = own.domain.as_ref().or(lease.domain.as_ref()).or(host.search.first());
            let zone = domain.and_then(|domain| self.zones.get(domain));
            own.dns = Some(vec![zone.map_or(server, |zone| zone.servers[0])]);
            host.guessed.insert("dns", "the host may have no DNS server");
        }
    }

    /// Guesses a host's profile if it is unknown, or replaces one that cannot run its services.
    fn choose_profile(
        &self,
        address: Ipv4Addr,
        host: &mut ImportedHost,
        serves: bool,
        has_dhcp: bool,
    ) {
        let has_global_names = !self.global_names.is_empty()
            && self.is_primary_dns(address)
            && self.dns_software[&address] == DnsSoftware::Windows;
        let needs_windows = has_dhcp
            && self
                .dhcp_software
                .get(&address)
                .is_none_or(|software| *software == DhcpSoftware::Windows);
        let can_serve = |profile| {
            MODERN_SERVER_PROFILES.contains(&profile)
                || !has_global_names
                    && (LEGACY_SERVER_PROFILES.contains(&profile)
                        || profile == "samba" && !needs_windows)
        };

        let (profile, why) = match host.profile {
            Some(known) if !serves || can_serve(known) => return,
            Some(_) => (MODERN_SERVER_PROFILES[0], super::samba::SUBSTITUTED_PROFILE),
            None if has_dhcp && !needs_windows && !host.has_netbios() => {
                (MODERN_SERVER_PROFILES[0], "a stand-in, because the device does not run Windows")
            }
            None if serves || host.controlled_domain().is_some() => (MODERN_SERVER_PROFILES[0], ""),
            None if host.has_suffix(Suffix::MESSENGER) => {
                ("xp", "suffix 03 indicates Samba, or Windows before Vista")
            }
            None => ("w10", ""),
        };
        host.profile_source = match host.profile.replace(profile) {
            Some(_) => ProfileSource::Substitute,
            None => ProfileSource::Guess,
        };
        host.guessed.insert("profile", why);
    }

    /// Assigns each host and subnet its identifier in the scenario file.
    ///
    /// If several hosts compete for an identifier, a host whose computer name is already a valid
    /// identifier has priority. A host without a computer name gets a numbered identifier that
    /// differs from the name of every WINS record.
    pub(super) fn assign_ids(&mut self) {
        let mut ids =
            IdAllocator { taken: RESERVED_IDS.map(String::from).into(), counts: SortedMap::new() };
        let page = self.code_page;
        let named = self
            .machines
            .values_mut()
            .filter_map(|host| Some((host.computer?.text_in(page), host)));
        for (name, host) in sorted_by_key(named, |(name, _)| slugify(name).to_uppercase() != *name)
        {
            host.id = ids.allocate(&slugify(&name));
        }

        let names = self.records.keys().chain(self.holders.keys());
        ids.taken.extend(names.map(|(name, _)| name.text_in(page).to_lowercase()));
        for host in self.machines.values_mut().filter(|host| host.computer.is_none()) {
            host.id = ids.allocate_numbered(host.purpose.unwrap_or("host"));
        }

        for (network, subnet) in &mut self.subnets {
            let name = subnet.dhcp.as_ref().and_then(|(_, scope)| scope.name.clone());
            let mut machines = self.machines.range(*network..=subnet.prefix.broadcast());
            let is_placeholder =
                subnet.at.is_none() && machines.any(|(_, host)| host.has_placeholder_address());
            let name = match name {
                Some(name) => name,
                None if is_placeholder => "unknown-site".into(),
                None => format!("net-{}", network.to_string().trim_end_matches(".0")),
            };
            subnet.id = ids.allocate(&slugify(&name));
        }
    }
}

/// Returns the node type that must be configured manually on a WINS client, if any.
fn manual_node_type(own: &OptionFacts, lease: &OptionFacts) -> Option<NodeType> {
    let leased = lease.node_type.unwrap_or(NodeType::H);
    let wanted = own.node_type.unwrap_or(leased);
    // With manually configured servers, only some versions honor the lease's node type (Q142042).
    let is_lease_reliable = own.wins.is_none() || leased == NodeType::H;
    if is_lease_reliable && wanted == leased { None } else { Some(wanted) }
}

/// Returns the servers that must be configured manually on a host.
///
/// `own` lists the servers that the host is known to use. Returns `None` if the host's DHCP lease
/// already supplies all of these servers, and `own` otherwise.
fn manual_servers(
    own: Option<Vec<Ipv4Addr>>,
    lease: &Option<Vec<Ipv4Addr>>,
) -> Option<Vec<Ipv4Addr>> {
    own.filter(|own| {
        lease.as_ref().is_none_or(|lease| own.iter().any(|server| !lease.contains(server)))
    })
}

/// Converts `text` to an identifier without characters that are special in TOML, templates or
/// paths.
fn slugify(text: &str) -> String {
    let bare =
        |c: char| ACCENTED.iter().find(|(all, _)| all.contains(c)).map_or(c, |(_, bare)| *bare);
    let text = String::from_iter(text.to_lowercase().chars().map(bare));
    let words = text
        .split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
        .filter(|word| !word.is_empty());
    let plain = Vec::from_iter(words).join("-");
    if plain.is_empty() { "odd".into() } else { plain }
}

/// A source of unique identifiers.
struct IdAllocator {
    taken: SortedSet<String>,
    /// The last number that was appended to each stem.
    counts: SortedMap<String, u32>,
}

impl IdAllocator {
    fn allocate(&mut self, wanted: &str) -> String {
        let is_free = self.taken.insert(wanted.into());
        if is_free { wanted.into() } else { self.allocate_numbered(wanted) }
    }

    fn allocate_numbered(&mut self, stem: &str) -> String {
        let count = self.counts.entry(stem.into()).or_default();
        loop {
            *count += 1;
            let id = format!("{stem}-{count}");
            if self.taken.insert(id.clone()) {
                return id;
            }
        }
    }
}
