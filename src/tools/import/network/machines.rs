//! Determines which hosts exist and which names each of them owns.

use super::records::can_be_written;
use super::types::{ImportedNetwork, NameHolder, ScopedName, StatedSetting, comma_list, is_usable};
use crate::facts::{Citation, ClientFact, Export, MachineRef, RecordFact};
use crate::traffic::is_host_name;
use std::net::Ipv4Addr;
use winstorm_base::{SortedSet, sorted_by_key, unique_in_order};
use winstorm_browser::wire::browse::ServerType;
use winstorm_netbios::wins::NameKind;
use winstorm_wire::{CodePage, NetbiosName, ScopeId, Suffix};

/// The maximum number of NetBIOS names per imported host. A host registers its names one after
/// another, and the limit lets it finish within minutes.
const HOST_NAMES_MAX: usize = 64;
/// Maximum number of additional adapters per host.
const ADAPTERS_MAX: usize = 8;
/// The maximum number of characters in a computer name.
const COMPUTER_NAME_MAX: usize = 15;
/// The key of the node type in a host's `stated_settings`.
const NODE_TYPE: &str = "node type";
/// The key of the DNS servers in a host's `stated_settings`.
pub(super) const DNS_SERVERS: &str = "DNS servers";
const SERVER_ROLES: ServerType = ServerType::NT_SERVER
    .with(ServerType::SQL_SERVER)
    .with(ServerType::PRINT_QUEUE)
    .with(ServerType::PDC)
    .with(ServerType::BDC);

impl ImportedNetwork {
    /// Adds the hosts that registered the active records.
    pub(super) fn add_registrants(&mut self) {
        let records = self.records.values().filter(|record| record.is_active()).cloned();
        // Start with the records that show which addresses belong to the same host.
        let records = sorted_by_key(records, |record| {
            (record.is_group(), record.addresses.len() < 2, !is_host_name(&record.name))
        });
        for record in &records {
            self.add_holders(record);
        }
    }

    /// Adds the hosts that hold the name in `record`, which comes from a database or from a
    /// captured response.
    fn add_holders(&mut self, record: &RecordFact) {
        let usable = record.addresses.iter().copied().filter(|&address| is_usable(address));
        // In a server's own record, put the server's address first.
        let mut addresses = sorted_by_key(usable, |&address| Some(address) != record.owner);
        // Locating a domain succeeds only if a host exists at the address.
        let locates_domain = record.is_group() || record.name.suffix().is_domain_suffix();
        if record.kind == NameKind::Group || record.is_static && !locates_domain {
            return;
        }
        if !record.is_static && !record.is_group() {
            addresses = Vec::from_iter(self.merge_adapters(&addresses));
        }

        for address in addresses {
            let is_held = self.claim_name(address, record.key(), record.is_group(), &record.at);
            if is_held && !record.is_static {
                self.learn_from_registration(address, record);
            }
        }
    }

    /// Takes a host's WINS server and node type from a record that the host registered, unless they
    /// are already known.
    fn learn_from_registration(&mut self, address: Ipv4Addr, record: &RecordFact) {
        let machine = self.machine(address);
        machine.owner = machine.owner.or(record.owner);
        if let Some(node_type) = record.node_type
            && !record.is_group()
            && machine.options.node_type.is_none()
        {
            machine.options.node_type = Some(node_type);
            let stated = StatedSetting { text: format!("{node_type:?}"), at: record.at.clone() };
            machine.stated_settings.insert(NODE_TYPE, stated);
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
            clients.flat_map(|(_, host)| host.names.keys().map(|name| (*name, host.scope.clone())));
        let held = SortedSet::from_iter(held);
        let groups = self.records.values().filter(|record| record.kind == NameKind::Group);
        let empty = groups.filter(|record| {
            record.is_active() && !record.is_static && !held.contains(&record.key())
        });

        for record in Vec::from_iter(empty.cloned()) {
            if let Some(member) = self.likely_member(&record)
                && self.claim_name(member, record.key(), true, &record.at)
                && !record.addresses.contains(&member)
            {
                self.machine(member)
                    .guessed
                    .insert("group_names", "WINS does not list the group's members");
            }
        }
    }

    /// Returns the first host among the addresses and the owner of `group` that can register it.
    fn likely_member(&self, group: &RecordFact) -> Option<Ipv4Addr> {
        let candidates = group.addresses.iter().chain(&group.owner);
        candidates.map(|&address| self.primary_address(address)).find(|&address| {
            self.machines.contains_key(&address)
                && self.options_at(address).netbios_scope.unwrap_or_default() == group.scope
                && self.server_of(address).is_some()
        })
    }

    /// Treats `addresses` as the adapters of one multihomed host, skipping any address that belongs
    /// to another host.
    ///
    /// Returns the host's primary address, or `None` if `addresses` is empty.
    fn merge_adapters(&mut self, addresses: &[Ipv4Addr]) -> Option<Ipv4Addr> {
        let known = addresses.iter().find(|&&address| self.is_taken(address));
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
        if !self.can_be_registered(&key, is_group) {
            return false;
        }
        let address = self.primary_address(address);
        let (name, scope) = &key;
        if let Some(holder) = self.rival_holder(address, &key, is_group) {
            let what = name.text_in(self.code_page);
            self.findings.add_conflict(what, (&holder.address, &holder.at), (&address, at));
            return false;
        }

        let machine = self.machine(address);
        if machine.names.is_empty() {
            machine.scope = scope.clone();
        }
        if machine.scope != *scope || machine.names.len() >= HOST_NAMES_MAX {
            return false;
        }
        machine.names.insert(*name, is_group);
        if !is_group {
            self.holders.entry(key).or_insert(NameHolder { address, at: at.clone() });
        }
        true
    }

    /// Returns `true` if a simulated host can register the name, and the result is of the same kind
    /// as the imported record, if there is one.
    fn can_be_registered(&self, key: &ScopedName, is_group: bool) -> bool {
        let (name, _) = key;
        // Registration builds a member list only for groups with the suffix `<1C>`.
        let has_members = name.suffix() == Suffix::DOMAIN_CONTROLLERS;
        let group_kind = if has_members { NameKind::InternetGroup } else { NameKind::Group };
        let matches_record = match self.active_record(key) {
            Some(record) if is_group => record.kind == group_kind,
            Some(record) => !record.is_group(),
            None => true,
        };
        matches_record && can_be_written(key) && is_kept_by_wins(*name, is_group)
    }

    /// Returns the holder of the name that `host` claims, if the holder is a different host.
    fn rival_holder(&self, host: Ipv4Addr, key: &ScopedName, is_group: bool) -> Option<NameHolder> {
        let elsewhere = self.active_record(key).filter(|record| {
            !is_group && record.addresses.iter().all(|&other| self.primary_address(other) != host)
        });
        let holder = elsewhere.and_then(RecordFact::holder).or(self.holders.get(key).cloned());
        holder.filter(|holder| holder.address != host)
    }

    /// Chooses a computer name for each host that lacks one, among the names that it registers: the
    /// one that its own settings state, or else the one with the most suffixes, but never an alias. DNS
    /// breaks a tie, and a tie that remains is reported as a guess.
    pub(super) fn choose_computer_names(&mut self, exports: &[Export]) {
        let mut stated = SortedSet::new();
        // Each alias comes with the first address of its host, if the file shows one.
        let mut aliases = SortedSet::new();
        let mut in_dns = SortedSet::new();
        for export in exports {
            for (_, label, address) in export.zones.iter().flat_map(|zone| &zone.addresses) {
                in_dns.extend(computer_name(label, self.code_page).map(|name| (name, *address)));
            }
            for client in &export.clients {
                let own = client.addresses.first().map(|&(own, _)| self.primary_address(own));
                let listed = export.host_file.iter().flat_map(|file| &file.settings.aliases);
                aliases.extend(listed.map(|alias| (alias.with_suffix(Suffix::WORKSTATION), own)));
                // Browse lists and captures show aliases as if they were computers.
                let is_own = export.host_file.is_some() || own.is_some() && client.at.has_line();
                let name = client.name.as_ref().filter(|_| is_own);
                stated.extend(name.and_then(|name| computer_name(name, self.code_page)));
            }
        }

        for (&address, machine) in &mut self.machines {
            if machine.computer.is_some() {
                continue;
            }
            let unique_names = || machine.names_of_kind(false).copied();
            let suffix_count =
                |name: &NetbiosName| unique_names().filter(|own| own.base() == name.base()).count();
            let is_alias =
                |name| aliases.contains(&(name, Some(address))) || aliases.contains(&(name, None));
            let candidates = unique_names()
                .filter(is_host_name)
                .map(|name| name.with_suffix(Suffix::WORKSTATION))
                .filter(|name| !self.computers.contains_key(name) && !is_alias(*name));
            let rank = |name: &NetbiosName| {
                (stated.contains(name), suffix_count(name), in_dns.contains(&(*name, address)))
            };
            // Reversed, so that the first name wins a tie.
            let mut ranked = sorted_by_key(unique_in_order(candidates.rev()), rank);
            let Some(name) = ranked.pop() else { continue };
            if ranked.last().is_some_and(|next| rank(next) == rank(&name)) {
                let guess = format!("{address} has several names; the first is taken for its own");
                self.findings.guesses.push(guess);
            }
            machine.computer = Some(name);
            self.computers.insert(name, address);
        }
    }

    /// Records a contradiction for each address that two different computers appear to share.
    ///
    /// A single host may have several computer names. Two names are taken to mean two computers
    /// only if they come from different files or are owned by different WINS servers.
    pub(super) fn find_shared_addresses(&mut self) {
        for (address, machine) in &self.machines {
            let Some(computer) = machine.computer else { continue };
            // The source of a computer name, and the WINS server that owns its record.
            let origin = |name: NetbiosName| {
                [Suffix::WORKSTATION, Suffix::SERVER].into_iter().find_map(|suffix| {
                    let key = (name.with_suffix(suffix), machine.scope.clone());
                    let holder = self.holders.get(&key)?;
                    let owner = self.records.get(&key).and_then(|record| record.owner);
                    Some((&holder.at, owner))
                })
            };
            let Some((at, owner)) = origin(computer) else { continue };
            for name in machine.names.keys().filter(|name| is_host_name(name)) {
                let Some((by, other_owner)) = origin(*name) else { continue };
                if by.file != at.file || other_owner != owner {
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

    /// Returns the primary address of the computer `name`, from the known hosts, WINS or DNS.
    pub(crate) fn address_of(&self, name: &str) -> Option<Ipv4Addr> {
        let computer = computer_name(name, self.code_page)?;
        let keys =
            Suffix::OF_COMPUTER.map(|suffix| (computer.with_suffix(suffix), ScopeId::none()));
        let records = keys.iter().filter_map(|key| self.active_record(key));
        let in_wins =
            records.filter(|record| !record.is_group()).flat_map(|record| &record.addresses);
        let zones = self.zones.values().filter_map(|zone| zone.records.get(&name.to_lowercase()));
        let in_dns = zones.flat_map(|record| &record.data).filter_map(|text| text.parse().ok());
        let mut all =
            self.computers.get(&computer).into_iter().chain(in_wins).copied().chain(in_dns);
        all.find(|&address| is_usable(address)).map(|address| self.primary_address(address))
    }

    /// Sets a host's computer name, unless the host already has one or the name belongs to another
    /// host.
    pub(super) fn set_computer_name(&mut self, address: Ipv4Addr, name: &str) {
        let address = self.primary_address(address);
        let is_free = |name: &NetbiosName| {
            let record = self.records.get(&(name.with_suffix(Suffix::SERVER), ScopeId::none()));
            !self.computers.contains_key(name)
                && record
                    .is_none_or(|record| !record.is_active() || record.addresses.contains(&address))
        };
        if let Some(name) = computer_name(name, self.code_page).filter(is_free)
            && self.machine(address).computer.is_none()
        {
            self.machine(address).computer = Some(name);
            self.computers.insert(name, address);
        }
    }

    /// Merges the facts about a host into the model, creating the host if necessary.
    pub(super) fn add_client(&mut self, client: &ClientFact) {
        let addresses = client.addresses.iter().map(|&(address, _)| address);
        let addresses = Vec::from_iter(addresses.filter(|&address| is_usable(address)));
        let named = client.name.clone().map(MachineRef::Name);
        let address =
            self.merge_adapters(&addresses).unwrap_or_else(|| self.locate(named.as_ref(), "host"));
        let roles = ServerType(client.server_type.unwrap_or(0));

        self.claim_client_names(address, client, roles);
        if let Some(name) = &client.name {
            self.set_computer_name(address, name);
            // The name in `smb.conf` is the host's own, whereas a label in DHCP or DNS may be anything.
            let (page, host) = (self.code_page, &self.machines[&address]);
            if let (Some(stated), Some(used)) = (computer_name(name, page), host.computer)
                && client.is_samba
                && host.names.keys().chain([&used]).all(|own| own.base() != stated.base())
            {
                let (used, at) = (used.text_in(page), &client.at);
                self.findings
                    .conflicts
                    .insert(format!("name of {address}: {used} (used), but {name} in {at}"));
            }
        }
        self.machine(address).is_server |= roles.intersects(SERVER_ROLES);
        self.add_wins_servers(address, client);
        // Skip captures, because they show only part of each setting.
        if client.at.has_line() {
            self.compare_stated_settings(address, client);
        }
        self.add_settings(address, client);
    }

    /// Gives a host the names that `client` lists, and those implied by its name and `roles`.
    fn claim_client_names(&mut self, address: Ipv4Addr, client: &ClientFact, roles: ServerType) {
        let computer = client.name.as_deref().and_then(|name| computer_name(name, self.code_page));
        let mut names = client.names.clone();
        // If a database was imported, it already shows which hosts register names.
        if !self.has_database
            && self.machine(address).names.is_empty()
            && names.is_empty()
            && client.options.netbios != Some(false)
            && let Some(computer) = computer
        {
            names.push((computer, false));
            names.push((computer.with_suffix(Suffix::SERVER), false));
        }

        let workgroup = client.workgroup.as_deref();
        if let Some(domain) = workgroup.and_then(|name| computer_name(name, self.code_page)) {
            names.push((domain, true));
            if roles.intersects(ServerType::PDC | ServerType::BDC) {
                names.push((domain.with_suffix(Suffix::DOMAIN_CONTROLLERS), true));
            }
            if roles.contains(ServerType::PDC) {
                names.push((domain.with_suffix(Suffix::DOMAIN_MASTER), false));
            }
        }

        let scope = client.options.netbios_scope.clone().unwrap_or_default();
        for (name, is_group) in names {
            self.claim_name(address, (name, scope.clone()), is_group, &client.at);
        }
    }

    /// Takes a host's WINS servers from the first file that lists them. Records a contradiction if
    /// a later source shows another server.
    fn add_wins_servers(&mut self, address: Ipv4Addr, client: &ClientFact) {
        let Some(wins) = &client.options.wins else { return };
        let machine = self.machines.entry(address).or_default();
        if let (Some(known), Some(by)) = (&machine.options.wins, &machine.settings_at) {
            if wins.iter().any(|server| !known.contains(server)) {
                self.findings.add_conflict(
                    format_args!("WINS servers of {address}"),
                    (&comma_list(known), by),
                    (&comma_list(wins), &client.at),
                );
            }
        } else if client.at.has_line() {
            machine.options.wins = Some(wins.clone());
            machine.settings_at = Some(client.at.clone());
        }
    }

    /// Records the settings that `client` states, and their contradictions with earlier sources.
    fn compare_stated_settings(&mut self, address: Ipv4Addr, client: &ClientFact) {
        let machine = self.machines.entry(address).or_default();
        let options = &client.options;
        let on_or_off = |is_on| String::from(if is_on { "on" } else { "off" });
        let settings = [
            (NODE_TYPE, options.node_type.map(|node_type| format!("{node_type:?}"))),
            (DNS_SERVERS, options.dns.as_ref().map(comma_list)),
            ("DNS domain", options.domain.clone()),
            ("NetBIOS", options.netbios.map(on_or_off)),
            ("DHCP", client.by_dhcp.map(on_or_off)),
        ];
        for (what, text) in settings {
            let Some(text) = text else { continue };
            let stated = StatedSetting { text: text.clone(), at: client.at.clone() };
            let taken = machine.stated_settings.entry(what).or_insert(stated);
            if taken.text != text {
                let what = format_args!("{what} of {address}");
                self.findings.add_conflict(what, (&taken.text, &taken.at), (&text, &client.at));
            }
        }
    }

    /// Fills in the settings of a host that earlier sources left open.
    fn add_settings(&mut self, address: Ipv4Addr, client: &ClientFact) {
        let machine = self.machines.entry(address).or_default();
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
        let Some(known) = self.records.get(&answer.key()).filter(|known| known.is_active()) else {
            self.add_holders(answer);
            return;
        };
        let agrees = answer.addresses.iter().any(|address| known.addresses.contains(address));
        if !known.is_group() && !agrees {
            self.findings.add_conflict(
                answer.name.text_in(self.code_page),
                (&known.describe_answer(), &known.at),
                (&answer.describe_answer(), &answer.at),
            );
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
    let name =
        read(text).or_else(|| read(&String::from_iter(text.chars().take(COMPUTER_NAME_MAX))));
    name.filter(|&name| can_be_written(&(name, ScopeId::none())))
}
