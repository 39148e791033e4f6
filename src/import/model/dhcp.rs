//! Resolves the host names in DHCP configurations, and adds the hosts that have reservations.

use super::host_files::computer_folders;
use super::network::{ImportedNetwork, is_usable};
use crate::facts::{
    ClientFact, DhcpServerFact, Export, MachineRef, OptionFacts, ReservationFact, StatementFact,
};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_dhcp::model::{DhcpSoftware, Platform};

/// The maximum number of DNS aliases that are followed to resolve one name.
const ALIASES_MAX: usize = 8;

impl ImportedNetwork {
    /// Returns the platform of the machine `server`, if its DHCP program reveals it.
    pub(super) fn dhcp_platform(&self, server: Ipv4Addr) -> Option<Platform> {
        self.dhcp_software.get(&server)?.platform()
    }

    pub(super) fn add_dhcp_servers(&mut self, exports: &[Export]) {
        let facts = || exports.iter().flat_map(|it| &it.dhcp);
        let reserved = facts().flat_map(|it| &it.reservations).filter(|it| is_usable(it.address));
        let reserved =
            SortedMap::from_iter(reserved.filter_map(|it| Some((it.name.clone()?, it.address))));
        let files = exports.iter().filter_map(|it| it.host_file.as_ref());
        let entries = files.flat_map(|it| &it.settings.hosts).filter(|it| is_usable(it.0));
        let listed = entries.rev().filter_map(|it| Some((MachineRef::of(&it.1)?.name()?, it.0)));
        let listed = SortedMap::from_iter(listed);
        let folders = computer_folders(exports);
        let relationships = exports.iter().flat_map(|export| &export.failover);
        let partners = SortedSet::from_iter(relationships.flat_map(|fact| fact.members()));
        for export in exports {
            let home = export.folder.as_ref().and_then(|it| Some((it, folders.get(it)?)));
            for mut fact in export.dhcp.iter().cloned() {
                if let Some((folder, hints)) = home.filter(|_| fact.server.is_none()) {
                    fact.server = Some(MachineRef::Address(self.host_of_folder(folder, hints)));
                }
                if fact.server.is_none() {
                    let own = export.failover.iter().filter_map(|failover| failover.own.as_ref());
                    let mut candidates = own.chain(&fact.suggested_servers);
                    fact.server = candidates.find(|server| partners.contains(server)).cloned();
                }
                self.resolve_stand_ins(&mut fact, &reserved, &listed);
                fact.reservations.iter().for_each(|it| self.add_reservation(it, &fact));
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
        self.dhcp_software.extend(fact.software.map(|software| (address, software)));
    }

    /// Switches NetBIOS off on the routers and other DHCP servers that do not run Windows, unless a
    /// source shows that they have or look up names.
    pub(super) fn mark_appliances(&mut self, exports: &[Export]) {
        let lookups = exports.iter().flat_map(|it| &it.lookups);
        let clients = SortedSet::from_iter(lookups.map(|it| self.primary_address(it.client)));
        for (address, _) in self.dhcp_software.iter().filter(|it| *it.1 != DhcpSoftware::Windows) {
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
    /// becomes a host of unknown address. `reserved` maps host names to their reserved addresses,
    /// and `listed` to their addresses in hosts files, which are the last resort.
    fn resolve_stand_ins(
        &mut self,
        fact: &mut DhcpServerFact,
        reserved: &SortedMap<String, Ipv4Addr>,
        listed: &SortedMap<String, Ipv4Addr>,
    ) {
        let names = SortedMap::from_iter(std::mem::take(&mut fact.stand_ins));
        let mut resolved = SortedMap::new();
        for (stand_in, name) in &names {
            let found = name.iter().flat_map(|it| self.resolve_host_name(it, reserved));
            let mut found = Vec::from_iter(found);
            if found.is_empty() {
                found.extend(name.as_ref().and_then(|it| listed.get(&MachineRef::of(it)?.name()?)));
            }
            resolved.insert(*stand_in, found);
        }
        for host in &mut fact.reservations {
            match resolved.get(&host.address).map(|it| it.first()) {
                Some(Some(address)) => host.address = *address,
                Some(None) => self.findings.guesses.push(format!(
                    "{}: the reservation is ignored, because no source resolves its fixed address. \
                     Add a zone file",
                    host.at
                )),
                None => {}
            }
        }
        fact.reservations.retain(|it| !names.contains_key(&it.address));
        let mut replace = |options: &mut OptionFacts| {
            let router = options.router.and_then(|it| resolved.get(&it));
            options.router = router.map_or(options.router, |it| it.first().copied());
            for (list, purpose) in [(&mut options.wins, "wins"), (&mut options.dns, "dns")] {
                let Some(list) = list else { continue };
                for address in std::mem::take(list) {
                    let Some(found) = resolved.get_mut(&address) else {
                        list.push(address);
                        continue;
                    };
                    match &names[&address] {
                        _ if !found.is_empty() => {}
                        Some(name) => {
                            found.push(self.locate(MachineRef::of(name).as_ref(), purpose))
                        }
                        None => {
                            found.push(self.locate(fact.server.as_ref(), "dhcp"));
                            fact.server = Some(MachineRef::Address(found[0]));
                        }
                    }
                    list.extend(&*found);
                }
            }
        };
        let scopes = fact.scopes.iter_mut().filter(|it| it.active).map(|it| &mut it.options);
        for options in scopes.chain(fact.reservations.iter_mut().map(|it| &mut it.options)) {
            replace(options);
            options.alternatives.iter_mut().for_each(|it| replace(&mut it.options));
        }
        // A name that reaches no client gets no host, so its address may stay unknown.
        for StatementFact { options, .. } in &mut fact.statements {
            for list in options.wins.iter_mut().chain(&mut options.dns) {
                for address in std::mem::take(list) {
                    match resolved.get(&address) {
                        None => list.push(address),
                        Some(found) if found.is_empty() => list.push(Ipv4Addr::UNSPECIFIED),
                        Some(found) => list.extend(found),
                    }
                }
            }
        }
    }

    /// Returns the addresses of a host name: those in its DNS zone, or else the address of the
    /// computer that has its first label as name.
    fn resolve_host_name(
        &self,
        name: &str,
        reserved: &SortedMap<String, Ipv4Addr>,
    ) -> Vec<Ipv4Addr> {
        let mut name = name;
        for _ in 0..ALIASES_MAX {
            let mut splits = name.match_indices('.').map(|(at, _)| (&name[..at], &name[at + 1..]));
            let record = splits.find_map(|(own, zone)| self.zones.get(zone)?.records.get(own));
            let Some((_, data)) = record else { break };
            match data.first().filter(|it| it.parse::<Ipv4Addr>().is_err()) {
                Some(target) => name = target,
                None => return data.iter().filter_map(|it| it.parse().ok()).collect(),
            }
        }
        let computer = MachineRef::of(name).and_then(MachineRef::name);
        Vec::from_iter(computer.and_then(|it| reserved.get(&it).copied().or(self.address_of(&it))))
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
        let scope = server.scopes.iter().rfind(|it| it.active && it.subnet.contains(address));
        let lease = scope.map(|it| it.options.or(&server.options)).unwrap_or_default();
        let is_reduced = |own: &Option<Vec<Ipv4Addr>>, lease: &Option<Vec<Ipv4Addr>>| {
            let both = own.as_ref().zip(lease.as_ref());
            both.is_some_and(|(own, all)| own != all && own.iter().all(|it| all.contains(it)))
        };
        let is_manual = is_reduced(&options.wins, &lease.wins)
            || is_reduced(&options.dns, &lease.dns)
            || options.domain.as_deref() == Some("")
            || (options.netbios, lease.netbios) == (Some(true), Some(false));
        if is_manual {
            options = options.or(&OptionFacts { alternatives: Vec::new(), ..lease });
            options.domain.take_if(|it| it.is_empty());
            options.dns.take_if(|it| it.is_empty());
            self.findings.guesses.push(format!(
                "{at}: {address} receives fewer options than its scope, so the scenario configures \
                 it statically"
            ));
        }
        let by_dhcp = Some(!is_manual);
        self.add_client(&ClientFact { name, options, by_dhcp, ..ClientFact::new(at, address) });
    }
}
