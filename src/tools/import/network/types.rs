//! The merged network and its parts: subnets, hosts, servers and zones.

pub(crate) use crate::facts::is_usable;
use crate::facts::*;
use std::fmt::Display;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Prefix, SimDuration, SortedMap, SortedSet};
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_dns::DnsSoftware;
use winstorm_netbios::wire::lmhosts::LmhostsMapping;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{CodePage, NetbiosName, ScopeId, Suffix};

/// First address given to hosts whose real address is unknown. The range is reserved for testing
/// (RFC 2544).
const FIRST_PLACEHOLDER_ADDRESS: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 10);

/// The duration with which a scenario says "never" or "forever".
pub(crate) const FOREVER: SimDuration = SimDuration::from_days(999);

/// Returns `true` if `address` stands for an address that no source gives.
pub(crate) fn is_placeholder_address(address: &Ipv4Addr) -> bool {
    matches!(address.octets(), [198, 18 | 19, ..])
}

pub(crate) type ScopedName = (NetbiosName, ScopeId);
pub(crate) type PartnerSettings = SortedMap<&'static str, SettingValue>;

/// The network described by all sources together. Every field identifies a host by its primary
/// address.
#[derive(Default)]
pub(crate) struct ImportedNetwork {
    /// The code page in which names are displayed and written.
    pub code_page: CodePage,
    /// The merged records of all WINS databases.
    pub records: SortedMap<ScopedName, RecordFact>,
    /// Whether any source is a WINS database.
    pub has_database: bool,
    pub machines: SortedMap<Ipv4Addr, ImportedHost>,
    /// Maps each additional address of a multihomed host to its primary address.
    pub adapters: SortedMap<Ipv4Addr, Ipv4Addr>,
    /// The holder of each unique name.
    pub holders: SortedMap<ScopedName, NameHolder>,
    /// Host addresses by computer name (suffix `<00>`).
    pub computers: SortedMap<NetbiosName, Ipv4Addr>,
    /// The host of each folder that holds the files of one computer.
    pub folder_hosts: SortedMap<MachineRef, Ipv4Addr>,
    pub servers: SortedMap<Ipv4Addr, ImportedServer>,
    /// Subnets by network address. Subnets never overlap.
    pub subnets: SortedMap<Ipv4Addr, ImportedSubnet>,
    /// The DHCP servers of all sources, with their stand-in addresses resolved. Once a server's
    /// scopes have been added to `subnets`, its `server` is the address of its host.
    pub dhcp_facts: Vec<DhcpServerFact>,
    /// The failover partners of each DHCP server whose configurations were not imported.
    pub missing_partners: SortedMap<Ipv4Addr, SortedSet<String>>,
    /// The program that each DHCP server runs, if known.
    pub dhcp_software: SortedMap<Ipv4Addr, DhcpSoftware>,
    /// The DNS servers, beginning with the primary servers of the zones.
    pub dns_servers: Vec<Ipv4Addr>,
    /// The program on each DNS server.
    pub dns_software: SortedMap<Ipv4Addr, DnsSoftware>,
    pub zones: SortedMap<String, ImportedZone>,
    pub global_names: SortedMap<String, ImportedName>,
    /// The servers that the sources name for the GlobalNames zone.
    pub global_names_servers: Vec<Ipv4Addr>,
    /// The names that one complete export of a zone has and another lacks, by zone.
    pub disputed_names: SortedMap<String, SortedSet<String>>,
    pub demands: Vec<ImportedDemand>,
    pub findings: Findings,
    /// The names of the files in which lookups were observed, without their folders.
    pub captures: SortedSet<String>,
    placeholder_count: u32,
}

/// The address to which a unique NetBIOS name resolves, and the source of that fact.
#[derive(Clone)]
pub(crate) struct NameHolder {
    pub address: Ipv4Addr,
    pub at: Citation,
}

/// The value of a host's setting as text, and the first source that states the setting.
pub(crate) struct StatedSetting {
    pub text: String,
    pub at: Citation,
}

#[derive(Default)]
pub(crate) struct ImportedHost {
    /// The host's identifier in the scenario.
    pub id: String,
    /// The computer name, with suffix `<00>`.
    pub computer: Option<NetbiosName>,
    /// The names that the host registers. The value is `true` for a group name.
    pub names: SortedMap<NetbiosName, bool>,
    pub scope: ScopeId,
    pub extra_addresses: Vec<Ipv4Addr>,
    /// The WINS server that owns the host's records.
    pub owner: Option<Ipv4Addr>,
    /// The host's name resolution settings.
    ///
    /// While the model is being built, this holds all known settings. In the finished model, it
    /// holds only the manually configured settings and omits those that DHCP supplies.
    pub options: OptionFacts,
    /// The source that lists the host's WINS servers.
    pub settings_at: Option<Citation>,
    /// The settings that files state for this host, such as its node type and DNS servers, keyed by
    /// the setting's name.
    pub stated_settings: SortedMap<&'static str, StatedSetting>,
    pub search: Vec<String>,
    /// Whether a source shows all of the host's DNS suffixes, so that none must be guessed.
    pub has_known_suffixes: bool,
    pub by_dhcp: Option<bool>,
    pub profile: Option<&'static str>,
    pub profile_source: ProfileSource,
    pub is_proxy: bool,
    /// Whether the host was seen querying WINS.
    pub queries_wins: bool,
    /// Whether the host announces a server role, as opposed to being a plain workstation.
    pub is_server: bool,
    /// The host's role, used to build its identifier if it has no computer name.
    pub purpose: Option<&'static str>,
    pub lmhosts: Vec<LmhostsMapping>,
    /// The names of the host's own configuration files.
    pub files: SortedMap<HostFileKind, Arc<str>>,
    /// The settings from `files`, and the resolution orders that were guessed.
    pub settings: HostSettings,
    /// Whether a capture shows that the host runs some version of Windows.
    pub is_windows: bool,
    /// The keys of the host's scenario entry whose values were guessed. Each key maps to the reason
    /// for the guess.
    pub guessed: SortedMap<&'static str, &'static str>,
}

/// The origin of a host's profile.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub(crate) enum ProfileSource {
    #[default]
    Sources,
    Guess,
    /// The sources show a system that is not simulated with the host's services.
    Substitute,
}

#[derive(Default)]
pub(crate) struct ImportedServer {
    /// Which of Samba's servers this is, or `None` for Microsoft's.
    pub software: Option<&'static str>,
    pub settings: SortedMap<&'static str, (Citation, SettingValue)>,
    pub pull_from: SortedMap<Ipv4Addr, PartnerSettings>,
    pub push_to: SortedMap<Ipv4Addr, PartnerSettings>,
    pub persona_non_grata: SortedSet<Ipv4Addr>,
    pub statics: Vec<RecordFact>,
    /// The WINS servers that own records in this server's database, or `None` if the database was
    /// not imported.
    pub owners: Option<SortedSet<Ipv4Addr>>,
    /// The source that lists this server's replication partners.
    pub partners_at: Option<Citation>,
    pub is_silent: bool,
}

pub(crate) struct ImportedSubnet {
    pub id: String,
    pub prefix: Prefix,
    /// The source that defines the subnet, or `None` if the subnet is guessed.
    pub at: Option<Citation>,
    pub router: Option<Ipv4Addr>,
    /// The address of the subnet's DHCP server, and the server's scope for the subnet.
    ///
    /// The scope's options include those inherited from the server. Excluded addresses have already
    /// been removed from its ranges.
    pub dhcp: Option<(Ipv4Addr, ScopeFact)>,
    /// The other servers of a split scope or a failover pair, in the form of `dhcp`. Each scope has
    /// its own options, and the ranges of all. Only the scope in `dhcp` is active in the scenario.
    pub other_dhcp: Vec<(Ipv4Addr, ScopeFact)>,
}

#[derive(Default)]
pub(crate) struct ImportedZone {
    pub records: SortedMap<String, ImportedName>,
    /// The longest negative TTL in the sources, if one has the zone's SOA record.
    pub negative_ttl: Option<SimDuration>,
    pub wins: Option<WinsLookupFact>,
    /// The servers that hold the zone, primary first. Empty only if there are no DNS servers.
    pub servers: Vec<Ipv4Addr>,
    /// Whether `servers` is a guess, because no source names a server of known address.
    pub is_server_guessed: bool,
    /// Whether an export of the zone was imported.
    pub has_file: bool,
}

/// The DNS records of one name.
#[derive(Clone)]
pub(crate) struct ImportedName {
    /// The source of the first record.
    pub at: Citation,
    /// A set of addresses, or one fully qualified name.
    pub data: SortedSet<String>,
    /// The time to live, if a source shows it.
    pub ttl: Option<SimDuration>,
}

/// A lookup workload in which every one of `hosts` looks up every one of `names`.
pub(crate) struct ImportedDemand {
    pub hosts: Vec<Ipv4Addr>,
    pub names: Vec<NetbiosName>,
    pub interval: SimDuration,
    /// The kind of application that performs the lookups, or `None` to use the default application
    /// for each name's suffix.
    pub application: Option<&'static str>,
    /// Another kind of application that would have sent the same queries.
    pub other_application: Option<&'static str>,
    /// The shortest and longest captured interval between two lookups, or `None` if the workload is
    /// guessed.
    pub observed_intervals: Option<(SimDuration, SimDuration)>,
}

/// Everything that a reader should know about before trusting the scenario.
#[derive(Default)]
pub(crate) struct Findings {
    pub conflicts: SortedSet<String>,
    pub guesses: Vec<String>,
    /// Warnings that follow from several sources together.
    pub warnings: Vec<String>,
    /// Caveats printed with the result.
    pub caveats: Vec<String>,
    /// The gaps in the scenario that could change the result.
    pub unchecked: Vec<Gap>,
    /// The number of `conflicts` whose effect the scenario simulates, because it keeps both values.
    pub simulated_conflicts: usize,
    /// The names of the imported records that will be different or missing on the simulated WINS
    /// servers, grouped by the reason for the difference.
    pub differences: SortedMap<&'static str, Vec<String>>,
}

/// Something about the real network that the scenario does not check.
pub(crate) struct Gap {
    pub what: String,
    /// The action with which the user can close the gap.
    pub remedy: &'static str,
}

impl Findings {
    pub(crate) fn add_unchecked(&mut self, what: String, remedy: &'static str) {
        self.unchecked.push(Gap { what, remedy });
    }

    /// Records that two sources disagree about `what`. The value in `taken` is the one used.
    pub(crate) fn add_conflict(
        &mut self,
        what: impl Display,
        (taken, taken_at): (&dyn Display, &Citation),
        (other, other_at): (&dyn Display, &Citation),
    ) {
        self.conflicts
            .insert(format!("{what}: {taken} in {taken_at} (used), but {other} in {other_at}"));
    }

    pub(crate) fn add_difference(&mut self, (name, scope): &ScopedName, why: &'static str) {
        let dot = if scope.is_none() { "" } else { "." };
        self.differences.entry(why).or_default().push(format!("{name}{dot}{}", scope.text()));
    }
}

impl ImportedNetwork {
    /// Returns the primary address of the host that has `address`.
    pub(crate) fn primary_address(&self, address: Ipv4Addr) -> Ipv4Addr {
        self.adapters.get(&address).copied().unwrap_or(address)
    }

    /// Returns a label for a host in messages. Prefers the computer name, because the address may
    /// be a placeholder.
    pub(crate) fn display_name(&self, address: Ipv4Addr) -> String {
        let computer = self.machines.get(&address).and_then(|host| host.computer);
        computer.map_or(address.to_string(), |name| name.text_in(self.code_page))
    }

    /// Returns `name` without its suffix and in lower case, as DNS would hold it.
    pub(crate) fn dns_label(&self, name: &NetbiosName) -> String {
        name.text_in(self.code_page).to_lowercase()
    }

    pub(crate) fn is_taken(&self, address: Ipv4Addr) -> bool {
        self.machines.contains_key(&self.primary_address(address))
    }

    /// Returns the host that has `address`, creating it if necessary.
    pub(crate) fn machine(&mut self, address: Ipv4Addr) -> &mut ImportedHost {
        self.machines.entry(self.primary_address(address)).or_default()
    }

    /// Creates a host that the scenario needs but whose address is not in any source. Returns the
    /// placeholder address given to the host.
    pub(crate) fn add_placeholder_host(&mut self, purpose: &'static str) -> Ipv4Addr {
        loop {
            let address =
                Ipv4Addr::from_bits(FIRST_PLACEHOLDER_ADDRESS.to_bits() + self.placeholder_count);
            self.placeholder_count += 1;
            if !self.is_taken(address) {
                self.machine(address).purpose = Some(purpose);
                self.machine(address).guessed.insert("address", "not found in any source");
                return address;
            }
        }
    }

    pub(crate) fn subnet_of(&self, address: Ipv4Addr) -> Option<&ImportedSubnet> {
        let (_, subnet) = self.subnets.range(..=address).next_back()?;
        subnet.prefix.has_host(address).then_some(subnet)
    }

    pub(crate) fn machines_on(
        &self,
        prefix: Prefix,
    ) -> impl Iterator<Item = (&Ipv4Addr, &ImportedHost)> {
        self.machines.range(prefix.network()..=prefix.broadcast())
    }

    /// Returns the DHCP scope that serves `address`.
    pub(crate) fn scope_at(&self, address: Ipv4Addr) -> Option<&ScopeFact> {
        self.subnet_of(address)?.dhcp.as_ref().map(|(_, scope)| scope)
    }

    /// Returns every active DHCP scope with its subnet and its server's address.
    pub(crate) fn scopes(&self) -> impl Iterator<Item = (&ImportedSubnet, Ipv4Addr, &ScopeFact)> {
        self.subnets.values().filter_map(|subnet| {
            let (server, scope) = subnet.dhcp.as_ref()?;
            Some((subnet, *server, scope))
        })
    }

    pub(crate) fn dhcp_servers(&self) -> SortedSet<Ipv4Addr> {
        self.subnets
            .values()
            .flat_map(ImportedSubnet::all_dhcp)
            .map(|(server, _)| *server)
            .collect()
    }

    /// Returns the addresses of all WINS, DHCP and DNS servers.
    pub(crate) fn infrastructure(&self) -> SortedSet<Ipv4Addr> {
        self.servers.keys().chain(&self.dns_servers).copied().chain(self.dhcp_servers()).collect()
    }

    /// Returns the addresses of the WINS servers that respond.
    pub(crate) fn live_servers(&self) -> impl Iterator<Item = Ipv4Addr> {
        self.servers.iter().filter(|(_, server)| !server.is_silent).map(|(address, _)| *address)
    }

    /// Returns a host's effective options: its manual settings combined with those from its lease.
    ///
    /// # Panics
    ///
    /// Panics if `address` is not the primary address of a host.
    pub(crate) fn options_at(&self, address: Ipv4Addr) -> OptionFacts {
        let machine = &self.machines[&address];
        let mut options = match self.scope_at(address) {
            Some(scope) if machine.is_leased() => machine.options.or(&scope.options),
            _ => machine.options.clone(),
        };
        if machine.is_samba() {
            // Samba ignores all NetBIOS options of a lease.
            let OptionFacts { wins, node_type, netbios_scope, netbios, .. } =
                machine.options.clone();
            options = OptionFacts { wins, node_type, netbios_scope, netbios, ..options };
        } else if machine.is_before_2000() {
            // These systems do not support the option that disables NetBIOS.
            options.netbios = machine.options.netbios;
        }
        options
    }

    /// Returns the WINS server with which a host registers, if any.
    ///
    /// # Panics
    ///
    /// Panics if `address` is not the primary address of a host.
    pub(crate) fn server_of(&self, address: Ipv4Addr) -> Option<Ipv4Addr> {
        let options = self.options_at(address);
        if options.forbids_wins() {
            return None;
        }
        let mut servers = options.wins?.into_iter().map(|server| self.primary_address(server));
        servers.find(|&server| self.is_live_server(server))
    }

    /// Returns `true` if `address` is the primary address of a WINS server that responds.
    pub(super) fn is_live_server(&self, address: Ipv4Addr) -> bool {
        self.servers.get(&address).is_some_and(|server| !server.is_silent)
    }

    pub(super) fn active_record(&self, name: &ScopedName) -> Option<&RecordFact> {
        self.records.get(name).filter(|record| record.is_active())
    }
}

impl OptionFacts {
    /// Returns `true` if a host with these options uses no WINS server, even if it is given one.
    pub(super) fn forbids_wins(&self) -> bool {
        self.netbios == Some(false) || self.node_type == Some(NodeType::B)
    }
}

impl ImportedHost {
    pub(super) fn is_samba(&self) -> bool {
        self.profile == Some("samba")
    }

    /// Returns `true` if no source gives the host's address.
    pub(super) fn has_placeholder_address(&self) -> bool {
        self.guessed.contains_key("address")
    }

    pub(crate) fn is_leased(&self) -> bool {
        self.by_dhcp == Some(true)
    }

    pub(crate) fn has_netbios(&self) -> bool {
        self.options.netbios != Some(false)
    }

    pub(crate) fn is_before_2000(&self) -> bool {
        matches!(self.profile, Some("wfw" | "w95" | "w98" | "nt35" | "nt351" | "nt40"))
    }

    pub(crate) fn has_manual_wins_servers(&self) -> bool {
        self.has_netbios() && self.options.wins.as_ref().is_some_and(|list| !list.is_empty())
    }

    /// Returns `true` if the host registers its computer name with `suffix`.
    pub(crate) fn has_suffix(&self, suffix: Suffix) -> bool {
        self.computer.is_some_and(|name| self.names.get(&name.with_suffix(suffix)) == Some(&false))
    }

    /// Returns the `<1C>` name of the domain for which the host is a controller. Ignores the
    /// lowercase `<1C>` group that web servers register.
    pub(crate) fn controlled_domain(&self) -> Option<NetbiosName> {
        let mut groups = self.names_of_kind(true).copied();
        groups.find(|name| {
            name.suffix() == Suffix::DOMAIN_CONTROLLERS && !name.base().contains(&b'~')
        })
    }

    /// Returns the host's group names if `is_group` is `true`, and its unique names otherwise.
    pub(crate) fn names_of_kind(
        &self,
        is_group: bool,
    ) -> impl DoubleEndedIterator<Item = &NetbiosName> {
        self.names.iter().filter(move |(_, kind)| **kind == is_group).map(|(name, _)| name)
    }
}

pub(crate) fn comma_list(all: impl IntoIterator<Item = impl ToString>) -> String {
    let all = Vec::from_iter(all.into_iter().map(|item| item.to_string()));
    if all.is_empty() { "none".into() } else { all.join(", ") }
}
