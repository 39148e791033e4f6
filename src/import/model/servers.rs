//! Determines the WINS servers: hosts that are configured as servers, own records, or appear in
//! client settings.

use super::network::{ImportedNetwork, ImportedServer, is_usable};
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
    pub(super) fn add_servers(&mut self, exports: &[Export]) {
        let named = self.referenced_servers();
        let facts = || exports.iter().flat_map(|it| &it.servers);
        let known = facts().filter_map(|it| it.address).chain(named.iter().copied());
        let mut candidates = Vec::from_iter(known.filter(|&it| is_usable(it)));
        let mut homes = SortedMap::new();
        for export in exports.iter().filter(|it| it.database_of.is_some() || !it.records.is_empty())
        {
            let home = self.add_database(export, &candidates);
            homes.insert(export.file.clone(), home);
            candidates.insert(0, home);
        }
        let mut configured = SortedSet::new();
        for (export, fact) in
            exports.iter().flat_map(|it| it.servers.iter().map(move |fact| (it, fact)))
        {
            let server = match self.host_named_by_path(export) {
                Some(address) => address,
                None => self.identify_server(fact, &candidates, &configured),
            };
            self.configure(server, fact);
            configured.extend((!fact.partners.is_empty() && fact.at.line > 0).then_some(server));
        }
        self.drop_readers(&named);
        for address in named {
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
        self.assign_missing_owners(&homes);
        self.settle_software();
        self.complete_partners();
        self.resolve_partner_settings();
        self.fit_samba_partners();
        self.drop_impossible_settings();
    }

    /// Removes from the list of WINS servers each replication partner that only pulls records and
    /// about which nothing else is known.
    ///
    /// Such a partner is a tool that reads the database, usually winstorm itself.
    fn drop_readers(&mut self, named: &[Ipv4Addr]) {
        let sources = self.servers.values().flat_map(|it| it.pull_from.keys());
        let needed = SortedSet::from_iter(sources.chain(named).map(|&it| self.primary_address(it)));
        let is_notified =
            |address: &Ipv4Addr| self.servers.values().any(|it| it.push_to.contains_key(address));
        let readers = self.servers.iter().filter(|(address, it)| {
            let is_known =
                it.owners.is_some() || it.partners_at.is_some() || !it.settings.is_empty();
            self.has_database
                && !is_known
                && !needed.contains(address)
                && (is_notified(address) || !it.pull_from.is_empty())
        });
        for address in Vec::from_iter(readers.map(|it| *it.0)) {
            self.servers.remove(&address);
            self.servers.values_mut().for_each(|it| _ = it.push_to.remove(&address));
            self.machine(address).purpose = Some("reader");
            self.findings.guesses.push(format!(
                "the partner {address} only pulls records and is not treated as a WINS server"
            ));
        }
    }

    /// Assigns each record without an owner to the server whose export contains it.
    fn assign_missing_owners(&mut self, homes: &SortedMap<Arc<str>, Ipv4Addr>) {
        for record in self.records.values_mut().filter(|it| it.owner.is_none()) {
            record.owner = homes.get(&record.at.file).copied();
            let is_registered = !record.is_static && record.is_active();
            for address in record.addresses.iter().filter(|_| is_registered) {
                let machine = self.machines.get_mut(address);
                machine.into_iter().for_each(|it| it.owner = it.owner.or(record.owner));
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
        let options = scopes.chain(self.machines.values().map(|it| &it.options));
        let possible = options
            .flat_map(|it| [it].into_iter().chain(it.alternatives.iter().map(|it| &it.options)));
        let configured = possible.flat_map(|it| &it.wins);
        let zones = self.zones.values().flat_map(|it| &it.wins).map(|it| &it.servers);
        let owners = self.records.values().filter(|it| it.is_active()).flat_map(|it| &it.owner);
        let answering = self.machines.values().flat_map(|it| &it.owner);
        let all = configured.chain(zones).flatten().chain(owners).chain(answering);
        unique_in_order(all.copied().filter(|&it| is_usable(it)))
    }

    /// Adds the server whose database `export` contains, and returns its address.
    fn add_database(&mut self, export: &Export, candidates: &[Ipv4Addr]) -> Ipv4Addr {
        let mut owners: SortedMap<Ipv4Addr, usize> = SortedMap::new();
        let active = export.records.iter().filter(|it| it.is_active());
        for owner in active.filter_map(|it| it.owner).filter(|&it| is_usable(it)) {
            *owners.entry(self.primary_address(owner)).or_default() += 1;
        }
        let largest = owners.iter().rev().max_by_key(|(_, count)| **count).map(|(owner, _)| owner);
        let likely = largest.or(candidates.first()).copied();
        let home = match (&export.database_of, export.servers.first()) {
            (Some(MachineRef::Address(_)), _) => self.locate(export.database_of.as_ref(), "wins"),
            (_, Some(fact)) if fact.name.is_some() || fact.address.is_some() => {
                self.identify_server(fact, candidates, &SortedSet::new())
            }
            (Some(MachineRef::Name(name)), _)
                if self.address_of(name).is_some() || likely.is_none() =>
            {
                self.locate(export.database_of.as_ref(), "wins")
            }
            _ => {
                let guess = likely.map(|it| format!("{} is the database of {it}", export.file));
                self.findings.guesses.extend(guess);
                self.locate(likely.map(MachineRef::Address).as_ref(), "wins")
            }
        };
        export.database_software.into_iter().for_each(|it| self.set_software(home, it));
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
        let known = fact.address.or_else(|| self.address_of(fact.name.as_ref()?));
        let partners = Vec::from_iter(fact.partners.iter().filter_map(|it| match &it.partner {
            MachineRef::Address(address) => Some(*address),
            MachineRef::Name(name) => self.address_of(name),
        }));
        let may_be = |address: &Ipv4Addr| {
            let has_name = self.machines.get(address).is_some_and(|it| it.computer.is_some());
            !(partners.contains(address)
                || !partners.is_empty() && configured.contains(address)
                || has_name && fact.name.is_some())
        };
        let likely = candidates.iter().copied().find(may_be).filter(|_| known.is_none());
        let guess = likely.map(|it| format!("{} describes the server {it}", fact.at.file));
        self.findings.guesses.extend(guess);
        let address = self.locate(known.or(likely).map(MachineRef::Address).as_ref(), "wins");
        fact.name.iter().for_each(|name| self.set_computer_name(address, name));
        address
    }

    fn configure(&mut self, address: Ipv4Addr, fact: &WinsServerFact) {
        if fact.is_samba {
            self.machine(address).profile = Some("samba");
        }
        fact.software.into_iter().for_each(|it| self.set_software(address, it));
        // Samba's responses depend on the TTL that the client requests, so a capture does not show
        // its timers.
        let is_samba = self.machine(address).profile == Some("samba");
        let owns = fact.is_silent && self.machines.values().any(|it| it.owner == Some(address));
        let server = self.server(address);
        server.is_silent = fact.is_silent && server.owners.is_none() && !owns;
        server.persona_non_grata.extend(&fact.persona_non_grata);
        for (key, (at, value)) in
            fact.settings.iter().filter(|_| !is_samba || fact.software.is_some())
        {
            let (by, taken) =
                self.server(address).settings.entry(key).or_insert((at.clone(), *value)).clone();
            if taken != *value {
                let what = format!("{key} of {}", self.display_name(address));
                self.findings.add_conflict(what, (&taken, &by), (value, at));
            }
        }
        fact.partners.iter().for_each(|partner| self.add_partner(address, partner));
    }

    /// Removes imported WINS server settings whose values the simulated server would reject. Such
    /// values occur because Samba and the Windows registry accept them.
    fn drop_impossible_settings(&mut self) {
        for (address, server) in &mut self.servers {
            let (version, sp) = match server.software.or(self.machines[address].profile) {
                Some(SAMBA_AD) => (WinsVersion::SambaAd, 0),
                Some(NMBD) => (WinsVersion::Nmbd, 0),
                Some("nt40") => (WinsVersion::Nt40, 6),
                Some("w2k") => (WinsVersion::W2k, 0),
                _ => (WinsVersion::W2k3, 0),
            };
            let (mut profile, mut open) = (WinsProfile::new(version, sp), server.settings.clone());
            // Repeat, because the limits of one timer depend on the value of another.
            for _ in 0..open.len() {
                open.retain(|key, (_, value)| !try_setting(&mut profile, key, *value));
            }
            for (key, (at, value)) in open {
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
