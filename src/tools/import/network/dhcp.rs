//! Resolves the host names in DHCP configurations, and adds the hosts that have reservations.

use super::evidence::lookups;
use super::host_files::computer_folders;
use super::types::{ImportedNetwork, is_usable};
use crate::facts::{
    ClientFact, DhcpServerFact, Export, MachineRef, OptionFacts, ReservationFact, StatementFact,
};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_dhcp::keys::software::{DhcpSoftware, Platform};

/// The maximum number of DNS aliases that are followed to resolve one name.
const ALIASES_MAX: usize = 8;

/// The addresses that sources other than DNS and WINS give to host names. The names have the form
/// of [`MachineRef::Name`].
struct KnownNames {
    /// The addresses of DHCP reservations.
    reserved: SortedMap<String, Ipv4Addr>,
    /// The addresses in hosts files, which are the last resort.
    listed: SortedMap<String, Ipv4Addr>,
}

impl KnownNames {
    fn new(exports: &[Export]) -> KnownNames {
        let servers = exports.iter().flat_map(|export| &export.dhcp);
        let reserved = servers
            .flat_map(|server| &server.reservations)
            .filter(|host| is_usable(host.address))
            .filter_map(|host| Some((host.name.clone()?, host.address)))
            .collect();

        // The entries are reversed so that the first entry for a name is the one that remains.
        let files = exports.iter().filter_map(|export| export.host_file.as_ref());
        let listed = files
            .flat_map(|file| &file.settings.hosts)
            .filter(|(address, _)| is_usable(*address))
            .rev()
            .filter_map(|(address, name)| Some((short_name(name)?, *address)))
            .collect();
        KnownNames { reserved, listed }
    }
}

/// The host that a stand-in address represents. See [`DhcpServerFact::stand_ins`].
struct StandIn {
    /// The host's DNS name, or `None` for the DHCP server itself.
    name: Option<String>,
    /// The host's addresses. Empty while the host is unresolved.
    addresses: Vec<Ipv4Addr>,
}

/// The stand-ins of one DHCP server, by their stand-in addresses.
type StandIns = SortedMap<Ipv4Addr, StandIn>;

impl ImportedNetwork {
    /// Returns the platform of the machine `server`, if its DHCP program reveals it.
    pub(super) fn dhcp_platform(&self, server: Ipv4Addr) -> Option<Platform> {
        self.dhcp_software.get(&server)?.platform()
    }

    pub(super) fn add_dhcp_servers(&mut self, exports: &[Export]) {
        let known = KnownNames::new(exports);
        let folders = computer_folders(exports);
        let relationships = exports.iter().flat_map(|export| &export.failover);
        let partners = SortedSet::from_iter(relationships.flat_map(|fact| fact.members()));
        for export in exports {
            for mut fact in export.dhcp.iter().cloned() {
                if fact.server.is_none()
                    && let Some(folder) = &export.folder
                    && let Some(hints) = folders.get(folder)
                {
                    fact.server = Some(MachineRef::Address(self.host_of_folder(folder, hints)));
                }
                if fact.server.is_none() {
                    let own = export.failover.iter().filter_map(|failover| failover.own.as_ref());
                    let mut candidates = own.chain(&fact.suggested_servers);
                    fact.server = candidates.find(|server| partners.contains(server)).cloned();
                }
                self.resolve_stand_ins(&mut fact, &known);
                for reservation in &fact.reservations {
                    self.add_reservation(reservation, &fact);
                }
                self.dhcp_facts.push(fact);
            }
        }
    }

    /// Returns the host of the server `dhcp_facts[index]`, and adds the host if necessary.
    pub(super) fn locate_dhcp_server(&mut self, index: usize) -> Ipv4Addr {
        let server = self.dhcp_facts[index].server.clone();
        self.locate(server.as_ref(), "dhcp")
    }

    /// Records that the host at `address` runs the server `dhcp_facts[index]`.
    pub(super) fn place_dhcp_server(&mut self, index: usize, address: Ipv4Addr) {
        let fact = &mut self.dhcp_facts[index];
        fact.server = Some(MachineRef::Address(address));
        if let Some(software) = fact.software {
            self.dhcp_software.insert(address, software);
        }
    }

    /// Switches NetBIOS off on the routers and other DHCP servers that do not run Windows, unless a
    /// source shows that they have or look up names.
    pub(super) fn mark_appliances(&mut self, exports: &[Export]) {
        let clients = lookups(exports).map(|lookup| self.primary_address(lookup.client));
        let clients = SortedSet::from_iter(clients);
        for (address, &software) in &self.dhcp_software {
            if software == DhcpSoftware::Windows {
                continue;
            }
            let Some(host) = self.machines.get_mut(address) else { continue };
            let is_computer = host.profile.is_some() || host.is_windows || !host.names.is_empty();
            let uses_wins = host.queries_wins || host.options.wins.is_some();
            if !(is_computer
                || uses_wins
                || clients.contains(address)
                || self.servers.contains_key(address))
            {
                host.options.netbios = Some(false);
            }
        }
    }

    /// Replaces the stand-in addresses in `fact`. A WINS or DNS server whose name no source resolves
    /// becomes a host of unknown address.
    fn resolve_stand_ins(&mut self, fact: &mut DhcpServerFact, known: &KnownNames) {
        let mut stand_ins = StandIns::new();
        for (address, name) in std::mem::take(&mut fact.stand_ins) {
            let addresses = match &name {
                Some(name) => self.resolve_host_name(name, known),
                None => Vec::new(),
            };
            stand_ins.insert(address, StandIn { name, addresses });
        }
        self.resolve_reservations(&mut fact.reservations, &stand_ins);

        let scopes = fact.scopes.iter_mut().filter(|scope| scope.active);
        let of_scopes = scopes.map(|scope| &mut scope.options);
        let of_reservations = fact.reservations.iter_mut().map(|host| &mut host.options);
        for options in of_scopes.chain(of_reservations) {
            self.resolve_options(options, &mut stand_ins, &mut fact.server);
            for alternative in &mut options.alternatives {
                self.resolve_options(&mut alternative.options, &mut stand_ins, &mut fact.server);
            }
        }

        for statement in &mut fact.statements {
            resolve_statement(statement, &stand_ins);
        }
    }

    /// Replaces the stand-ins among the reserved addresses, and drops the unresolved reservations.
    fn resolve_reservations(&mut self, hosts: &mut Vec<ReservationFact>, stand_ins: &StandIns) {
        for host in hosts.iter_mut() {
            let Some(stand_in) = stand_ins.get(&host.address) else { continue };
            match stand_in.addresses.first() {
                Some(&address) => host.address = address,
                None => self.findings.guesses.push(format!(
                    "{}: the reservation is ignored, because no source resolves its fixed address. \
                     Add a zone file",
                    host.at
                )),
            }
        }
        hosts.retain(|host| !stand_ins.contains_key(&host.address));
    }

    /// Replaces the stand-ins in options that clients receive from `dhcp_server`.
    ///
    /// An unresolved WINS or DNS server is given a host, whose address is recorded in `stand_ins`,
    /// and also in `dhcp_server` if the stand-in represents that server.
    fn resolve_options(
        &mut self,
        options: &mut OptionFacts,
        stand_ins: &mut StandIns,
        dhcp_server: &mut Option<MachineRef>,
    ) {
        if let Some(stand_in) = options.router.and_then(|router| stand_ins.get(&router)) {
            options.router = stand_in.addresses.first().copied();
        }
        for (list, purpose) in [(&mut options.wins, "wins"), (&mut options.dns, "dns")] {
            let Some(list) = list else { continue };
            for address in std::mem::take(list) {
                let Some(StandIn { name, addresses }) = stand_ins.get_mut(&address) else {
                    list.push(address);
                    continue;
                };
                if addresses.is_empty() {
                    if let Some(name) = name {
                        addresses.push(self.locate(MachineRef::of(name).as_ref(), purpose));
                    } else {
                        let host = self.locate(dhcp_server.as_ref(), "dhcp");
                        *dhcp_server = Some(MachineRef::Address(host));
                        addresses.push(host);
                    }
                }
                list.extend_from_slice(addresses);
            }
        }
    }

    /// Returns the addresses of a host name, from a hosts file if no better source has the name.
    fn resolve_host_name(&self, name: &str, known: &KnownNames) -> Vec<Ipv4Addr> {
        let addresses = self.resolve_without_hosts_files(name, known);
        if !addresses.is_empty() {
            return addresses;
        }
        Vec::from_iter(short_name(name).and_then(|name| known.listed.get(&name).copied()))
    }

    /// Returns the addresses of a host name: those in its DNS zone, or else the address of the
    /// computer that has its first label as name.
    fn resolve_without_hosts_files(&self, name: &str, known: &KnownNames) -> Vec<Ipv4Addr> {
        let mut name = name;
        for _ in 0..ALIASES_MAX {
            let mut splits = name.match_indices('.').map(|(at, _)| (&name[..at], &name[at + 1..]));
            let record = splits.find_map(|(own, zone)| self.zones.get(zone)?.records.get(own));
            let Some(record) = record else { break };
            match record.data.first() {
                Some(target) if target.parse::<Ipv4Addr>().is_err() => name = target,
                _ => return record.data.iter().filter_map(|text| text.parse().ok()).collect(),
            }
        }
        let Some(computer) = short_name(name) else { return Vec::new() };
        Vec::from_iter(known.reserved.get(&computer).copied().or(self.address_of(&computer)))
    }

    /// Adds a reserved host. Its own options become manual settings on top of its lease.
    ///
    /// Manual settings cannot take anything away from a lease. A host that receives less than the
    /// rest of its scope is therefore configured entirely by hand.
    fn add_reservation(&mut self, fact: &ReservationFact, server: &DhcpServerFact) {
        let ReservationFact { at, address, name, mut options } = fact.clone();
        if !is_usable(address) {
            return;
        }
        let scope =
            server.scopes.iter().rfind(|scope| scope.active && scope.subnet.contains(address));
        let lease = scope.map(|scope| scope.options.or(&server.options)).unwrap_or_default();
        let is_manual = is_reduced(&options.wins, &lease.wins)
            || is_reduced(&options.dns, &lease.dns)
            || options.domain.as_deref() == Some("")
            || options.netbios == Some(true) && lease.netbios == Some(false);
        if is_manual {
            options = options.or(&OptionFacts { alternatives: Vec::new(), ..lease });
            options.domain.take_if(|domain| domain.is_empty());
            options.dns.take_if(|servers| servers.is_empty());
            self.findings.guesses.push(format!(
                "{at}: {address} receives fewer options than its scope, so the scenario configures \
                 it statically"
            ));
        }
        let by_dhcp = Some(!is_manual);
        self.add_client(&ClientFact { name, options, by_dhcp, ..ClientFact::new(at, address) });
    }
}

/// Replaces the stand-ins among the WINS and DNS servers that a statement sets.
fn resolve_statement(statement: &mut StatementFact, stand_ins: &StandIns) {
    let OptionFacts { wins, dns, .. } = &mut statement.options;
    for list in wins.iter_mut().chain(dns) {
        for address in std::mem::take(list) {
            match stand_ins.get(&address) {
                None => list.push(address),
                // A name that reaches no client gets no host, so its address may stay unknown.
                Some(host) if host.addresses.is_empty() => list.push(Ipv4Addr::UNSPECIFIED),
                Some(host) => list.extend(&host.addresses),
            }
        }
    }
}

/// Returns `true` if a reservation's `own` servers differ from those of the `lease`, but add none.
fn is_reduced(own: &Option<Vec<Ipv4Addr>>, lease: &Option<Vec<Ipv4Addr>>) -> bool {
    let (Some(own), Some(lease)) = (own, lease) else { return false };
    own != lease && own.iter().all(|server| lease.contains(server))
}

/// Converts a host name to the form of [`MachineRef::Name`].
fn short_name(name: &str) -> Option<String> {
    MachineRef::of(name)?.name()
}
