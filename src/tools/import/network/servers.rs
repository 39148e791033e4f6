//! Determines the WINS servers: hosts that are configured as servers, own records, or appear in
//! client settings.

use super::types::{ImportedNetwork, ImportedServer, is_usable};
use crate::facts::{Export, MachineRef, NMBD, SAMBA_AD, SettingValue, WinsServerFact};
use std::fmt;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{SortedMap, SortedSet, unique_in_order};
use winstorm_language::Profile;
use winstorm_language::check::check_scalar;
use winstorm_language::document::{override_value, quoted};
use winstorm_netbios::wins::{WinsProfile, WinsVersion};

impl ImportedNetwork {
    /// Finds the WINS servers in `exports`, and completes their software, partners and settings.
    pub(super) fn add_servers(&mut self, exports: &[Export]) {
        let named = self.referenced_servers();
        let mut candidates = self.known_servers(exports);
        let mut homes = SortedMap::new();
        for export in exports {
            if export.database_of.is_some() || !export.records.is_empty() {
                // Samba's database belongs to an `smb.conf` that serves WINS, preferably in its folder.
                let confs = exports.iter().filter(|it| it.host_file.is_some() && it.has_wins());
                let nearest = confs.min_by_key(|conf| conf.folder != export.folder);
                if let Some(conf) = export.database_software.and(nearest) {
                    candidates.splice(..0, self.host_of_smb_conf(conf));
                }
                let home = self.add_database(export, &candidates);
                homes.insert(export.file.clone(), home);
                candidates.insert(0, home);
            }
        }

        // Which hosts are servers. Configurations add their partners, among which are the readers.
        // Only what is still missing after that is guessed.
        self.add_configurations(exports, &candidates);
        self.drop_readers(&named);
        self.add_implied_servers(&named);
        self.assign_missing_owners(&homes);

        // Partners reveal a Samba host's software, so it is settled before any partner is guessed.
        self.settle_software();
        // Guessed links get the server-wide settings too.
        self.complete_partners();
        self.resolve_partner_settings();

        // Last, remove whatever the passes above have added that the software would refuse.
        self.fit_samba_partners();
        self.drop_impossible_settings();
    }

    /// Returns the servers that a file may describe if it identifies none, likeliest first.
    pub(super) fn known_servers(&self, exports: &[Export]) -> Vec<Ipv4Addr> {
        let facts = exports.iter().flat_map(|export| &export.servers);
        let described = facts.filter_map(|fact| fact.address).filter(|&address| is_usable(address));
        described.chain(self.referenced_servers()).collect()
    }

    /// Applies each server configuration in `exports` to the server that it describes.
    fn add_configurations(&mut self, exports: &[Export], candidates: &[Ipv4Addr]) {
        // The servers whose partners a file has listed.
        let mut configured = SortedSet::new();
        for export in exports {
            for fact in &export.servers {
                let server = match self.host_of_smb_conf(export) {
                    Some(address) => address,
                    None => self.identify_server(fact, candidates, &configured),
                };
                self.configure(server, fact);
                if !fact.partners.is_empty() && fact.at.has_line() {
                    configured.insert(server);
                }
            }
        }
    }

    /// Adds the `named` servers that no source describes, or a placeholder if the records would
    /// otherwise have no server.
    fn add_implied_servers(&mut self, named: &[Ipv4Addr]) {
        for &address in named {
            if !self.servers.contains_key(&self.primary_address(address)) {
                self.server(address);
                self.machine(address).guessed.insert(
                    "wins",
                    "other hosts refer to this server; check that it is still running",
                );
            }
        }
        if self.servers.is_empty() && !self.records.is_empty() {
            let address = self.add_placeholder_host("wins");
            self.server(address);
        }
    }

    /// Removes from the list of WINS servers each replication partner that only pulls records and
    /// about which nothing else is known.
    ///
    /// Such a partner is a tool that reads the database, usually winstorm itself.
    fn drop_readers(&mut self, named: &[Ipv4Addr]) {
        let sources = self.servers.values().flat_map(|server| server.pull_from.keys());
        let needed =
            SortedSet::from_iter(sources.chain(named).map(|&server| self.primary_address(server)));
        let is_notified = |address: &Ipv4Addr| {
            self.servers.values().any(|server| server.push_to.contains_key(address))
        };
        let readers = self.servers.iter().filter(|(address, server)| {
            let is_known = server.owners.is_some()
                || server.partners_at.is_some()
                || !server.settings.is_empty();
            self.has_database
                && !is_known
                && !needed.contains(address)
                && (is_notified(address) || !server.pull_from.is_empty())
        });

        for address in Vec::from_iter(readers.map(|(address, _)| *address)) {
            self.servers.remove(&address);
            for server in self.servers.values_mut() {
                server.push_to.remove(&address);
            }
            self.machine(address).purpose = Some("reader");
            self.findings.guesses.push(format!(
                "the partner {address} only pulls records and is not treated as a WINS server"
            ));
        }
    }

    /// Assigns each record without an owner to the server whose export contains it.
    fn assign_missing_owners(&mut self, homes: &SortedMap<Arc<str>, Ipv4Addr>) {
        for record in self.records.values_mut().filter(|record| record.owner.is_none()) {
            record.owner = homes.get(&record.at.file).copied();
            if record.is_static || !record.is_active() {
                continue;
            }
            for address in &record.addresses {
                if let Some(host) = self.machines.get_mut(address) {
                    host.owner = host.owner.or(record.owner);
                }
            }
        }
    }

    /// Returns the WINS server at `address`, creating it if necessary.
    pub(super) fn server(&mut self, address: Ipv4Addr) -> &mut ImportedServer {
        self.machine(address).purpose.get_or_insert("wins");
        self.servers.entry(self.primary_address(address)).or_default()
    }

    /// Returns the WINS servers that records, clients, scopes and zones refer to, without
    /// duplicates.
    fn referenced_servers(&self) -> Vec<Ipv4Addr> {
        let scopes = self.placed_scopes().into_iter().map(|placed| &placed.scope.options);
        let mut servers: Vec<Ipv4Addr> = Vec::new();
        for options in scopes.chain(self.machines.values().map(|host| &host.options)) {
            servers.extend(options.wins.iter().flatten());
            for alternative in &options.alternatives {
                servers.extend(alternative.options.wins.iter().flatten());
            }
        }
        for lookup in self.zones.values().filter_map(|zone| zone.wins.as_ref()) {
            servers.extend(&lookup.servers);
        }
        let active = self.records.values().filter(|record| record.is_active());
        servers.extend(active.filter_map(|record| record.owner));
        servers.extend(self.machines.values().filter_map(|host| host.owner));
        unique_in_order(servers.into_iter().filter(|&server| is_usable(server)))
    }

    /// Adds the server whose database `export` contains, and returns its address.
    fn add_database(&mut self, export: &Export, candidates: &[Ipv4Addr]) -> Ipv4Addr {
        let mut owners: SortedMap<Ipv4Addr, usize> = SortedMap::new();
        let active = export.records.iter().filter(|record| record.is_active());
        for owner in active.filter_map(|record| record.owner).filter(|&owner| is_usable(owner)) {
            *owners.entry(self.primary_address(owner)).or_default() += 1;
        }
        // Reversed, so that the lowest address wins a tie.
        let largest = owners.iter().rev().max_by_key(|(_, count)| **count).map(|(owner, _)| owner);
        let likely = largest.or(candidates.first()).copied();

        let home = match (&export.database_of, export.servers.first()) {
            (Some(MachineRef::Address(own)), _) if is_usable(*own) => {
                self.locate(export.database_of.as_ref(), "wins")
            }
            (_, Some(fact)) if fact.name.is_some() || fact.address.is_some() => {
                self.identify_server(fact, candidates, &SortedSet::new())
            }
            (Some(MachineRef::Name(name)), _)
                if self.address_of(name).is_some() || likely.is_none() =>
            {
                self.locate(export.database_of.as_ref(), "wins")
            }
            _ => {
                if let Some(server) = likely {
                    let guess = format!("{} is the database of {server}", export.file);
                    self.findings.guesses.push(guess);
                }
                self.locate(likely.map(MachineRef::Address).as_ref(), "wins")
            }
        };

        if let Some(software) = export.database_software {
            self.set_software(home, software);
        }
        let server = self.server(home);
        if export.is_database() {
            server.owners.get_or_insert_default().extend(owners.into_keys());
        }
        home
    }

    /// Returns the address of the WINS server that the configuration `fact` describes.
    ///
    /// If the configuration does not reveal the address, the first plausible address in
    /// `candidates` is chosen.
    fn identify_server(
        &mut self,
        fact: &WinsServerFact,
        candidates: &[Ipv4Addr],
        configured: &SortedSet<Ipv4Addr>,
    ) -> Ipv4Addr {
        let mut address = fact.address.or_else(|| self.address_of(fact.name.as_ref()?));
        let partners =
            Vec::from_iter(fact.partners.iter().filter_map(|entry| match &entry.partner {
                MachineRef::Address(address) => Some(*address),
                MachineRef::Name(name) => self.address_of(name),
            }));
        let is_plausible = |candidate: &Ipv4Addr| {
            let has_name = self.machines.get(candidate).is_some_and(|host| host.computer.is_some());
            let has_other_name = has_name && fact.name.is_some();
            let has_other_partners = !partners.is_empty() && configured.contains(candidate);
            !partners.contains(candidate) && !has_other_partners && !has_other_name
        };
        if address.is_none()
            && let Some(likely) = candidates.iter().copied().find(is_plausible)
        {
            self.findings.guesses.push(format!("{} describes the server {likely}", fact.at.file));
            address = Some(likely);
        }

        let address = self.locate(address.map(MachineRef::Address).as_ref(), "wins");
        if let Some(name) = &fact.name {
            self.set_computer_name(address, name);
        }
        address
    }

    fn configure(&mut self, address: Ipv4Addr, fact: &WinsServerFact) {
        if fact.is_samba {
            self.machine(address).profile = Some("samba");
        }
        if let Some(software) = fact.software {
            self.set_software(address, software);
        }
        let owns = fact.is_silent && self.machines.values().any(|host| host.owner == Some(address));
        let server = self.server(address);
        server.is_silent = fact.is_silent && server.owners.is_none() && !owns;
        server.persona_non_grata.extend(&fact.persona_non_grata);

        // Samba's responses depend on the TTL that the client requests, so a capture does not show
        // its timers.
        if !self.machine(address).is_samba() || fact.software.is_some() {
            self.add_server_settings(address, fact);
        }
        for partner in &fact.partners {
            self.add_partner(address, partner);
        }
    }

    /// Adds the settings in `fact`, and records their contradictions with earlier sources.
    fn add_server_settings(&mut self, address: Ipv4Addr, fact: &WinsServerFact) {
        for (key, (at, value)) in &fact.settings {
            let (by, taken) =
                self.server(address).settings.entry(key).or_insert((at.clone(), *value)).clone();
            if taken != *value {
                let what = format!("{key} of {}", self.display_name(address));
                self.findings.add_conflict(what, (&taken, &by), (value, at));
            }
        }
    }

    /// Removes imported WINS server settings whose values the simulated server would reject. Such
    /// values occur because Samba and the Windows registry accept them.
    fn drop_impossible_settings(&mut self) {
        for (address, server) in &mut self.servers {
            let (version, service_pack) = match (server.software, self.machines[address].profile) {
                (Some(SAMBA_AD), _) => (WinsVersion::SambaAd, 0),
                (Some(NMBD), _) => (WinsVersion::Nmbd, 0),
                (None, Some("nt40")) => (WinsVersion::Nt40, 6),
                (None, Some("w2k")) => (WinsVersion::W2k, 0),
                // A later or unknown Windows has the limits of Windows Server 2003.
                _ => (WinsVersion::W2k3, 0),
            };
            let mut profile = WinsProfile::new(version, service_pack);
            let mut rejected = server.settings.clone();
            // Repeat, because the limits of one timer depend on the value of another.
            for _ in 0..rejected.len() {
                rejected.retain(|key, (_, value)| !try_setting(&mut profile, key, *value));
            }
            for (key, (at, value)) in rejected {
                server.settings.remove(key);
                let who = if version.is_samba() { "the simulator" } else { "Windows" };
                self.findings.guesses.push(format!(
                    "{at}: {key} = {value} is outside the range that {who} allows, so the \
                     default is used"
                ));
            }
        }
    }
}

/// Sets the key `name` in `profile`. Returns `false`, and changes nothing, if a scenario with that
/// value would be refused.
fn try_setting(profile: &mut WinsProfile, name: &str, value: SettingValue) -> bool {
    let Some(key) = WinsProfile::key(name) else { return false };
    let item = override_value(0, 0, &value.to_string());
    if check_scalar(&Default::default(), Default::default(), &item, &key.kind).is_ok()
        && let Some(changed) = profile.with_value(name, &item)
        && changed.validate().is_ok()
    {
        *profile = changed;
        return true;
    }
    false
}

/// Formats the value in scenario syntax.
impl fmt::Display for SettingValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SettingValue::Flag(on) => write!(f, "{on}"),
            SettingValue::Number(number) => write!(f, "{number}"),
            SettingValue::Time(time) => f.write_str(&quoted(&time.to_exact_string())),
        }
    }
}
