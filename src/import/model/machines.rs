//! Determines which hosts exist and which names each of them owns.

use super::network::{ImportedNetwork, ScopedName, comma_list, is_usable};
use super::records::can_be_written;
use crate::facts::{Citation, ClientFact, MachineRef, RecordFact};
use crate::traffic::is_host_name;
use std::net::Ipv4Addr;
use winstorm_base::{SortedSet, sorted_by_key};
use winstorm_browser::wire::browse::ServerType;
use winstorm_netbios::wins::NameKind;
use winstorm_wire::{CodePage, NetbiosName, ScopeId, Suffix};

/// The maximum number of NetBIOS names per imported host. A host registers its names one after
/// another, and the limit lets it finish within minutes.
const HOST_NAMES_MAX: usize = 64;
/// Maximum number of additional adapters per host.
const ADAPTERS_MAX: usize = 8;
const NODE_TYPE: &str = "node type";
const SERVER_ROLES: ServerType = ServerType::NT_SERVER
    .with(ServerType::SQL_SERVER)
    .with(ServerType::PRINT_QUEUE)
    .with(ServerType::PDC)
    .with(ServerType::BDC);

impl ImportedNetwork {
    /// Adds the hosts that registered the active records.
    pub(super) fn add_registrants(&mut self) {
        let records = self.records.values().filter(|it| it.is_active()).cloned();
        // Start with the records that show which addresses belong to the same host.
        let records = sorted_by_key(records, |it| {
            (it.is_group(), it.addresses.len() < 2, !is_host_name(&it.name))
        });
        records.iter().for_each(|record| self.add_holders(record));
    }

    /// Adds the hosts that hold the name in `record`, which comes from a database or from a
    /// captured response.
    fn add_holders(&mut self, record: &RecordFact) {
        let usable = record.addresses.iter().copied().filter(|&it| is_usable(it));
        // In a server's own record, put the server's address first.
        let mut addresses = sorted_by_key(usable, |&it| Some(it) != record.owner);
        match record.kind {
            NameKind::Group => return,
            // Locating a domain succeeds only if a host exists at the address.
            _ if record.is_static
                && (record.is_group() || record.name.suffix().is_domain_suffix()) => {}
            _ if record.is_static => return,
            NameKind::InternetGroup => {}
            _ => addresses = Vec::from_iter(self.merge_adapters(&addresses)),
        }
        for address in addresses {
            if self.claim_name(address, record.key(), record.is_group(), &record.at)
                && !record.is_static
            {
                let machine = self.machine(address);
                machine.owner = machine.owner.or(record.owner);
                let node_type = record.node_type.filter(|_| !record.is_group());
                if let Some(node_type) = node_type.filter(|_| machine.options.node_type.is_none()) {
                    machine.options.node_type = Some(node_type);
                    let stated = (format!("{node_type:?}"), record.at.clone());
                    machine.stated_settings.insert(NODE_TYPE, stated);
                }
            }
        }
    }

    /// Chooses a host as the member of each normal group that has no known member.
    ///
    /// WINS does not list the members of a normal group. Without a member, no simulated host would
    /// refresh the group's record.
    pub(super) fn add_group_members(&mut self) {
        let clients =
            self.machines.iter().filter(|(address, _)| self.server_of(**address).is_some());
        let held =
            clients.flat_map(|(_, it)| it.names.keys().map(|name| (*name, it.scope.clone())));
        let held = SortedSet::from_iter(held);
        let groups = self.records.values().filter(|it| it.kind == NameKind::Group);
        let empty =
            groups.filter(|it| it.is_active() && !it.is_static && !held.contains(&it.key()));
        for record in Vec::from_iter(empty.cloned()) {
            let last =
                record.addresses.iter().chain(&record.owner).map(|&it| self.primary_address(it));
            let fits = |it: &Ipv4Addr| {
                self.machines.get(it).is_some_and(|it| it.scope == record.scope)
                    && self.server_of(*it).is_some()
            };
            if let Some(member) = last.into_iter().find(fits)
                && self.claim_name(member, record.key(), true, &record.at)
                && !record.addresses.contains(&member)
            {
                self.machine(member)
                    .guessed
                    .insert("group_names", "WINS does not list the group's members");
            }
        }
    }

    /// Treats `addresses` as the adapters of one multihomed host, skipping any address that belongs
    /// to another host.
    ///
    /// Returns the host's primary address, or `None` if `addresses` is empty.
    fn merge_adapters(&mut self, addresses: &[Ipv4Addr]) -> Option<Ipv4Addr> {
        let known = addresses.iter().find(|&&it| self.is_taken(it));
        let first = self.primary_address(*known.or(addresses.first())?);
        for &other in addresses {
            let has_room = self.machine(first).extra_addresses.len() < ADAPTERS_MAX;
            if has_room && !self.is_taken(other) {
                self.adapters.insert(other, first);
                self.machine(first).extra_addresses.push(other);
            }
        }
        Some(first)
    }

    /// Assigns a name to the host at `address`. Returns `false` if the host cannot hold the name.
    fn claim_name(
        &mut self,
        address: Ipv4Addr,
        key: ScopedName,
        is_group: bool,
        at: &Citation,
    ) -> bool {
        let (address, name) = (self.primary_address(address), key.0);
        let record = self.records.get(&key).filter(|it| it.is_active());
        // Registration builds a member list only for groups with the suffix `<1C>`.
        let has_members = name.suffix() == Suffix::DOMAIN_CONTROLLERS;
        let group = if has_members { NameKind::InternetGroup } else { NameKind::Group };
        if record.is_some_and(|it| if is_group { it.kind != group } else { it.is_group() })
            || !can_be_written(&key)
            || !is_kept_by_wins(name, is_group)
        {
            return false;
        }
        let elsewhere = record.filter(|it| {
            !is_group && it.addresses.iter().all(|&it| self.primary_address(it) != address)
        });
        let holder = elsewhere.and_then(|it| Some((*it.addresses.first()?, it.at.clone())));
        let holder = holder.or(self.holders.get(&key).cloned());
        if let Some((holder, by)) = holder.filter(|(it, _)| *it != address) {
            self.findings.add_conflict(
                name.text_in(self.code_page),
                (&holder, &by),
                (&address, at),
            );
            return false;
        }
        let machine = self.machine(address);
        if machine.names.is_empty() {
            machine.scope = key.1.clone();
        }
        if machine.scope != key.1 || machine.names.len() >= HOST_NAMES_MAX {
            return false;
        }
        machine.names.insert(name, is_group);
        if !is_group {
            self.holders.entry(key).or_insert((address, at.clone()));
        }
        true
    }

    /// Chooses a computer name for each host that lacks one: the name that the host registers with
    /// the most suffixes.
    pub(super) fn choose_computer_names(&mut self) {
        for (&address, machine) in self.machines.iter_mut().filter(|(_, it)| it.computer.is_none())
        {
            let own = || machine.names_of_kind(false).copied();
            let all = own().filter(is_host_name).map(|it| it.with_suffix(Suffix::WORKSTATION));
            let free = all.filter(|it| !self.computers.contains_key(it));
            machine.computer =
                free.rev().max_by_key(|it| own().filter(|own| own.base() == it.base()).count());
            self.computers.extend(machine.computer.map(|name| (name, address)));
        }
    }

    /// Records a contradiction for each address that two different computers appear to share.
    ///
    /// A single host may have several computer names. Two names are taken to mean two computers
    /// only if they come from different files or are owned by different WINS servers.
    pub(super) fn find_shared_addresses(&mut self) {
        for (address, machine) in &self.machines {
            let Some(computer) = machine.computer else { continue };
            let origin = |name: NetbiosName| {
                let keys = [Suffix::WORKSTATION, Suffix::SERVER]
                    .map(|it| (name.with_suffix(it), machine.scope.clone()));
                keys.iter().find_map(|key| {
                    Some((&self.holders.get(key)?.1, self.records.get(key).and_then(|it| it.owner)))
                })
            };
            let Some((at, owner)) = origin(computer) else { continue };
            for name in machine.names.keys().filter(|it| is_host_name(it)) {
                if let Some((by, _)) =
                    origin(*name).filter(|(by, other)| by.file != at.file || *other != owner)
                {
                    self.findings.conflicts.insert(format!(
                        "{address} is {} in {at}, but {} in {by}; the scenario gives one host \
                         both names. If two subnets use the same addresses, import each site \
                         separately",
                        computer.text_in(self.code_page),
                        name.text_in(self.code_page)
                    ));
                }
            }
        }
    }

    /// Returns the primary address of the host that a source refers to, creating the host if
    /// necessary.
    pub(super) fn locate(
        &mut self,
        machine: Option<&MachineRef>,
        purpose: &'static str,
    ) -> Ipv4Addr {
        let address = match machine {
            Some(MachineRef::Address(address)) if is_usable(*address) => {
                self.primary_address(*address)
            }
            Some(MachineRef::Name(name)) => {
                let address =
                    self.address_of(name).unwrap_or_else(|| self.add_placeholder_host(purpose));
                self.set_computer_name(address, name);
                address
            }
            _ => self.add_placeholder_host(purpose),
        };
        self.machine(address).purpose.get_or_insert(purpose);
        address
    }

    pub(crate) fn address_of(&self, name: &str) -> Option<Ipv4Addr> {
        let computer = computer_name(name, self.code_page)?;
        let keys = Suffix::OF_COMPUTER.map(|it| (computer.with_suffix(it), ScopeId::none()));
        let records = keys.iter().filter_map(|key| self.records.get(key));
        let in_wins =
            records.filter(|it| it.is_active() && !it.is_group()).flat_map(|it| &it.addresses);
        let zones = self.zones.values().filter_map(|zone| zone.records.get(&name.to_lowercase()));
        let in_dns = zones.flat_map(|(_, data)| data).filter_map(|it| it.parse().ok());
        let mut all =
            self.computers.get(&computer).into_iter().chain(in_wins).copied().chain(in_dns);
        all.find(|&it| is_usable(it)).map(|it| self.primary_address(it))
    }

    /// Sets a host's computer name, unless the host already has one or the name belongs to another
    /// host.
    pub(super) fn set_computer_name(&mut self, address: Ipv4Addr, name: &str) {
        let address = self.primary_address(address);
        let is_free = |name: &NetbiosName| {
            let record = self.records.get(&(name.with_suffix(Suffix::SERVER), ScopeId::none()));
            !self.computers.contains_key(name)
                && record.is_none_or(|it| !it.is_active() || it.addresses.contains(&address))
        };
        if let Some(name) = computer_name(name, self.code_page).filter(is_free)
            && self.machine(address).computer.is_none()
        {
            self.machine(address).computer = Some(name);
            self.computers.insert(name, address);
        }
    }

    pub(super) fn add_client(&mut self, client: &ClientFact) {
        let addresses =
            Vec::from_iter(client.addresses.iter().map(|it| it.0).filter(|&it| is_usable(it)));
        let named = client.name.clone().map(MachineRef::Name);
        let address =
            self.merge_adapters(&addresses).unwrap_or_else(|| self.locate(named.as_ref(), "host"));
        let scope = client.options.netbios_scope.clone().unwrap_or_default();
        let computer = client.name.as_deref().and_then(|it| computer_name(it, self.code_page));
        let mut names = client.names.clone();
        // If a database was imported, it already shows which hosts register names.
        if !self.has_database
            && self.machine(address).names.is_empty()
            && names.is_empty()
            && client.options.netbios != Some(false)
        {
            let both = computer.into_iter().flat_map(|it| [it, it.with_suffix(Suffix::SERVER)]);
            names.extend(both.map(|it| (it, false)));
        }
        let roles = ServerType(client.server_type.unwrap_or(0));
        let workgroup = client.workgroup.as_deref();
        if let Some(domain) = workgroup.and_then(|it| computer_name(it, self.code_page)) {
            names.push((domain, true));
            if roles.intersects(ServerType::PDC | ServerType::BDC) {
                names.push((domain.with_suffix(Suffix::DOMAIN_CONTROLLERS), true));
            }
            if roles.contains(ServerType::PDC) {
                names.push((domain.with_suffix(Suffix::DOMAIN_MASTER), false));
            }
        }
        for (name, is_group) in names {
            self.claim_name(address, (name, scope.clone()), is_group, &client.at);
        }
        client.name.iter().for_each(|name| self.set_computer_name(address, name));
        self.machine(address).is_server |= roles.intersects(SERVER_ROLES);
        self.add_settings(address, client);
    }

    fn add_settings(&mut self, address: Ipv4Addr, client: &ClientFact) {
        let machine = self.machines.entry(address).or_default();
        if let Some(wins) = &client.options.wins {
            match machine.options.wins.as_ref().zip(machine.settings_at.as_ref()) {
                Some((known, by)) if wins.iter().any(|it| !known.contains(it)) => {
                    let what = format_args!("WINS servers of {address}");
                    let (known, other) = (comma_list(known), comma_list(wins));
                    self.findings.add_conflict(what, (&known, by), (&other, &client.at));
                }
                None if client.at.line > 0 => {
                    machine.options.wins = Some(wins.clone());
                    machine.settings_at = Some(client.at.clone());
                }
                _ => {}
            }
        }
        let (options, on) = (&client.options, |on| String::from(if on { "on" } else { "off" }));
        let settings = [
            (NODE_TYPE, options.node_type.map(|it| format!("{it:?}"))),
            ("DNS servers", options.dns.as_ref().map(comma_list)),
            ("DNS domain", options.domain.clone()),
            ("NetBIOS", options.netbios.map(on)),
            ("DHCP", client.by_dhcp.map(on)),
        ];
        // Skip captures (which have no line numbers), because they show only part of each setting.
        for (what, text) in settings.into_iter().filter(|_| client.at.line > 0) {
            let Some(text) = text else { continue };
            let (taken, by) =
                machine.stated_settings.entry(what).or_insert((text.clone(), client.at.clone()));
            if *taken != text {
                let what = format_args!("{what} of {address}");
                self.findings.add_conflict(what, (taken, by), (&text, &client.at));
            }
        }
        machine.options = machine.options.or(&client.options);
        machine.by_dhcp = machine.by_dhcp.or(client.by_dhcp);
        machine.profile = machine.profile.or(client.profile).or(client.is_samba.then_some("samba"));
        machine.is_proxy |= client.is_proxy;
        machine.has_known_suffixes |= client.shows_suffixes;
        machine.is_windows |= client.is_windows;
        machine.lmhosts.extend(&client.preloaded);
        if machine.search.is_empty() {
            machine.search.clone_from(&client.search);
        }
    }

    /// Adds the host that a captured name query response points to.
    ///
    /// If an imported WINS database already has the name, no host is added. A contradiction is then
    /// recorded if the response disagrees with the database.
    pub(super) fn add_answer(&mut self, answer: &RecordFact) {
        match self.records.get(&answer.key()).filter(|it| it.is_active()) {
            None => self.add_holders(answer),
            Some(known)
                if known.is_group()
                    || answer.addresses.iter().any(|it| known.addresses.contains(it)) => {}
            Some(known) => self.findings.add_conflict(
                answer.name.text_in(self.code_page),
                (&known.describe_answer(), &known.at),
                (&answer.describe_answer(), &answer.at),
            ),
        }
    }
}

/// Returns `true` if WINS stores a name with this suffix as a group or as a unique name, as given.
fn is_kept_by_wins(name: NetbiosName, is_group: bool) -> bool {
    match name.suffix() {
        Suffix::LOCAL_MASTER => false,
        Suffix::DOMAIN_MASTER => !is_group,
        Suffix::DOMAIN_CONTROLLERS | Suffix::BROWSER_ELECTIONS => is_group,
        _ => true,
    }
}

/// Converts a host name to a NetBIOS computer name, truncating it to 15 characters.
pub(super) fn computer_name(text: &str, page: CodePage) -> Option<NetbiosName> {
    let read = |text: &str| NetbiosName::new_in(text, Suffix::WORKSTATION, page).ok();
    let name = read(text).or_else(|| read(&String::from_iter(text.chars().take(15))));
    name.filter(|&name| can_be_written(&(name, ScopeId::none())))
}
