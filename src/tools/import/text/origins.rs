//! Writes what only a checklist needs to know about a DHCP or VPN server: the places at which it sets
//! its options, its other lease durations and its missing partners.

use super::page::{TomlWriter, toml_array, toml_string};
use super::services::bounded;
use crate::facts::{
    DhcpServerFact, MachineRef, OptionFacts, OptionSyntax, Origin, OriginLevel, ReservationFact,
    StatementFact,
};
use crate::network::{ImportedNetwork, PlacedScope};
use std::net::Ipv4Addr;
use std::path::Path;
use winstorm_base::{SortedMap, SortedSet, keyword_of};
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_wire::name_service::NodeType;

impl ImportedNetwork {
    /// Writes those keys for the server at `server`, unless its configuration was not imported.
    /// `scopes` are those of all servers.
    pub(super) fn write_origins(
        &self,
        server: Ipv4Addr,
        scopes: &[PlacedScope<'_>],
        page: &mut TomlWriter,
    ) {
        let facts = self.configurations_of(server);
        if facts.is_empty() {
            return;
        }
        let partners = self.missing_partners.get(&server).into_iter().flatten();
        page.list("missing_partners", partners.map(toml_string));

        let mut leases = SortedSet::new();
        for fact in &facts {
            leases.extend(fact.other_leases.iter().copied());
            leases.extend(fact.reservations.iter().filter_map(|host| host.options.lease));
        }
        page.list("other_leases", leases.into_iter().map(bounded).map(toml_string));

        let mut definitions: SortedMap<&Origin, Vec<String>> = SortedMap::new();
        for PlacedScope { subnet, scope, .. } in
            scopes.iter().filter(|placed| placed.server == server)
        {
            if let Some(origin) = &scope.origin {
                definitions.entry(origin).or_default().push(toml_string(&subnet.id));
            }
        }
        let mut entries = Vec::new();
        let mut first_export = SortedMap::new();
        for (export, fact) in facts.into_iter().enumerate() {
            let mut hosts = self.hosts_by_statement(fact);
            for (index, statement) in fact.statements.iter().enumerate() {
                // Of two exports of one server, the earlier one gives the value at a place.
                let OptionFacts { wins, node_type, dns, domain, .. } = &statement.options;
                let which = [wins.is_some(), node_type.is_some(), dns.is_some(), domain.is_some()];
                let first = *first_export.entry((&statement.origin, which)).or_insert(export);
                if first != export && fact.server.is_some() {
                    continue;
                }
                let mut entry = Entry::of_statement(statement);
                entry.set("defines", definitions.remove(&&statement.origin).map(toml_array));
                entry.set("hosts", hosts.remove(&index).map(toml_array));
                entry.set("source", Some(toml_string(&statement.at)));
                entries.push(entry.text());
            }
        }
        // These scopes inherit all their options.
        for (origin, subnets) in definitions {
            let mut entry = Entry::of_origin(origin);
            entry.set("defines", Some(toml_array(subnets)));
            entries.push(entry.text());
        }
        page.list("origins", entries);
    }

    /// Returns the configuration files and exports of the server at `server`.
    fn configurations_of(&self, server: Ipv4Addr) -> Vec<&DhcpServerFact> {
        let software = self.dhcp_software.get(&server).copied();
        let mut own = Vec::new();
        let mut fragments = Vec::new();
        for fact in self.dhcp_facts.iter().filter(|fact| fact.software == software) {
            let address = match &fact.server {
                Some(MachineRef::Address(address)) => Some(*address),
                Some(MachineRef::Name(name)) => self.address_of(name),
                None => None,
            };
            if address.is_some_and(|address| self.primary_address(address) == server) {
                own.push(fact);
            } else if fact.scopes.is_empty()
                && matches!(software, Some(DhcpSoftware::Dhcpd | DhcpSoftware::Dnsmasq))
                && fact.server.is_none()
            {
                // A file without scopes is included by a main file of the same program.
                fragments.push(fact);
            }
        }
        let has_rivals =
            self.dhcp_software.values().filter(|&&other| Some(other) == software).count() > 1;
        // With several servers, only its folder shows to which one a file belongs.
        fragments.retain(|fragment| {
            own.iter().any(|main| {
                let folder = Path::new(&*main.at.file).parent().unwrap_or(Path::new(""));
                !has_rivals || Path::new(&*fragment.at.file).starts_with(folder)
            })
        });
        own.extend(fragments);
        own
    }

    /// Returns the reserved hosts whose own WINS servers or node type P come from DHCP, as TOML
    /// strings, by the index of a statement that has the value.
    fn hosts_by_statement(&self, fact: &DhcpServerFact) -> SortedMap<usize, SortedSet<String>> {
        let mut all: SortedMap<_, SortedSet<_>> = SortedMap::new();
        for reservation in &fact.reservations {
            let address = self.primary_address(reservation.address);
            let Some(host) = self.machines.get(&address) else { continue };
            // A host that receives less than its scope is static only in the scenario.
            let is_stated = host.settings_at.as_ref() == Some(&reservation.at);
            let has_lease = host.is_leased() || is_stated && !self.servers.contains_key(&address);
            // Samba ignores the NetBIOS options of a lease.
            if !has_lease || host.profile == Some("samba") {
                continue;
            }
            let scope = self.scope_at(address).map(|scope| scope.options.clone());
            let received = reservation.options.or(&scope.unwrap_or_default());
            let mut attribute = |has_value: &dyn Fn(&OptionFacts) -> bool| {
                if let Some(index) = likeliest_statement(fact, reservation, address, has_value) {
                    all.entry(index).or_default().insert(toml_string(&host.id));
                }
            };
            let has_own_wins = host.options.wins.as_ref().is_some_and(|own| !own.is_empty());
            if has_own_wins && received.wins.is_some() {
                attribute(&|options| options.wins == received.wins);
            }
            if [host.options.node_type, received.node_type] == [Some(NodeType::P); 2] {
                attribute(&|options| options.node_type == received.node_type);
            }
        }
        all
    }
}

/// The keys and values of an inline table.
struct Entry(Vec<String>);

impl Entry {
    fn of_origin(origin: &Origin) -> Entry {
        let Origin { level, vpn, name, vdom, network, address } = origin;
        let mut entry = Entry(Vec::new());
        entry.set("level", Some(toml_string(keyword_of(*level))));
        entry.set("vpn", vpn.map(keyword_of).map(toml_string));
        entry.set("name", name.as_ref().map(toml_string));
        entry.set("vdom", vdom.as_ref().map(toml_string));
        entry.set("network", network.map(toml_string));
        entry.set("address", address.map(toml_string));
        entry
    }

    fn of_statement(StatementFact { origin, syntax, options, .. }: &StatementFact) -> Entry {
        let addresses = |all: &[Ipv4Addr]| toml_array(all.iter().map(toml_string));
        let mut entry = Entry::of_origin(origin);
        let syntax = (*syntax != OptionSyntax::default()).then(|| keyword_of(*syntax));
        entry.set("syntax", syntax.map(toml_string));
        entry.set("wins", options.wins.as_deref().map(addresses));
        entry.set("node_type", options.node_type.map(keyword_of).map(toml_string));
        entry.set("dns", options.dns.as_deref().map(addresses));
        entry.set("domain", options.domain.as_ref().map(toml_string));
        entry
    }

    fn set(&mut self, key: &str, value: Option<String>) {
        self.0.extend(value.map(|value| format!("{key} = {value}")));
    }

    fn text(&self) -> String {
        format!("{{ {} }}", self.0.join(", "))
    }
}

/// Returns the index of the statement from which the reserved host at `address` most likely has a
/// value: its own statement, or else one that can enclose the host, or else any with the value.
fn likeliest_statement(
    fact: &DhcpServerFact,
    reservation: &ReservationFact,
    address: Ipv4Addr,
    has_value: &dyn Fn(&OptionFacts) -> bool,
) -> Option<usize> {
    let rank = |origin: &Origin| {
        let name = origin.name.as_deref().and_then(MachineRef::of).and_then(MachineRef::name);
        let is_own = origin.address == Some(reservation.address)
            || (name.is_some() && name == reservation.name);
        let is_elsewhere = matches!(origin.level, OriginLevel::Class | OriginLevel::Reservation)
            || origin.network.is_some_and(|network| !network.contains(address));
        (!is_own, is_elsewhere)
    };
    let statements = &fact.statements;
    let candidates = (0..statements.len()).filter(|&index| has_value(&statements[index].options));
    candidates.min_by_key(|&index| rank(&statements[index].origin))
}
