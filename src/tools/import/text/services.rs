//! Writes the server roles: WINS within each host's entry, and the long DHCP and DNS lists in later
//! sections.

use super::page::{TomlWriter, address_texts, name_text, range_text, toml_array, toml_string};
use super::templates::templates;
use crate::facts::addresses::{merge_ranges, subtract_ranges};
use crate::facts::{RecordFact, ScopeFact, SettingValue};
use crate::network::{
    FOREVER, Forwarder, Forwarding, ImportedName, ImportedNetwork, ImportedSubnet, ImportedZone,
    PartnerSettings, PlacedScope,
};
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SimDuration, SortedMap, keyword_of, sorted_by_key};
use winstorm_dns::{CONTROLLERS, DnsSoftware, Zone};
use winstorm_language::document::quoted_key;
use winstorm_netbios::keys::wins::keywords::{PullKeys, ServerKeys};
use winstorm_netbios::wins::{NameKind, WinsProfile};
use winstorm_wire::{CodePage, Suffix};

/// Settings that have no effect on a server without partners.
const PARTNER_ONLY_SETTINGS: [&str; 2] =
    [WinsProfile::PULL_RETRIES, WinsProfile::PERSISTENT_ASSOCIATIONS];

type Partners = SortedMap<Ipv4Addr, PartnerSettings>;

impl ImportedNetwork {
    /// Writes the `wins` table of the host at `address`, if the host is a WINS server.
    pub(super) fn write_wins(&self, address: Ipv4Addr, page: &mut TomlWriter) {
        let Some(server) = self.servers.get(&address) else { return };
        let machine = &self.machines[&address];
        page.line(format_args!("[host.{}.wins]", machine.id));
        page.mark_guessed(machine.guess("wins"));
        if let Some(software) = server.software {
            page.string("software", software);
            page.mark_guessed(machine.guess("wins.software"));
        }
        if server.is_silent {
            page.duration("starts_after", FOREVER);
            page.mark_guessed(Some("the server is down, because it never responded to queries"));
        }
        self.write_partners(&server.pull_from, &server.push_to, page);
        page.mark_guessed(machine.guess("partners"));
        // Only a configuration shows that an entry is missing.
        if server.partners_at.is_some() && !server.pull_from.keys().eq(server.push_to.keys()) {
            page.set(WinsProfile::ADMITS_BY_DIRECTION, SettingValue::Flag(true));
        }
        let is_alone = server.pull_from.is_empty() && server.push_to.is_empty();
        page.list(ServerKeys::PERSONA_NON_GRATA, server.persona_non_grata.iter().map(toml_string));
        for (key, (_, value)) in &server.settings {
            if !(is_alone && PARTNER_ONLY_SETTINGS.contains(key)) {
                page.set(key, value);
            }
        }
        if server.settings.is_empty() {
            page.comment("guessed: default timers");
        }
        page.list("statics", statics(&server.statics, self.code_page));
    }

    /// Writes the replication partners. `partners` is short for pulling and pushing with the default
    /// settings; all other partners are listed by direction.
    fn write_partners(&self, pull_from: &Partners, push_to: &Partners, page: &mut TomlWriter) {
        let is_plain = |partner: &Ipv4Addr| {
            pull_from.get(partner).is_some_and(SortedMap::is_empty)
                && push_to.get(partner).is_some_and(SortedMap::is_empty)
        };
        let plain = pull_from.keys().filter(|partner| is_plain(partner));
        page.list("partners", plain.map(|partner| self.reference(partner)));
        for (key, partners) in [("pull_from", pull_from), ("push_to", push_to)] {
            let special = partners.iter().filter(|(partner, _)| !is_plain(partner));
            page.list(key, special.map(|(partner, settings)| self.partner(partner, settings)));
        }
    }

    /// Formats a replication partner as an inline table.
    fn partner(&self, address: &Ipv4Addr, settings: &PartnerSettings) -> String {
        let mut keys = format!("host = {}", self.reference(address));
        for (&key, value) in settings {
            let value = match value {
                SettingValue::Time(time) if key == PullKeys::AT => toml_string(time_of_day(*time)),
                _ => value.to_string(),
            };
            keys += &format!(", {key} = {value}");
        }
        format!("{{ {keys} }}")
    }

    /// Writes the DHCP section. A server's own table precedes the first of its scopes.
    pub(super) fn write_scopes(&self, page: &mut TomlWriter) {
        if self.scopes().next().is_some() {
            page.heading("DHCP (`reserve` keeps each computer at its current address)");
        }
        let mut unwritten_servers = self.dhcp_software.clone();
        let scopes = self.placed_scopes();
        for &PlacedScope { subnet, server, scope, is_active, .. } in &scopes {
            if let Some(software) = unwritten_servers.remove(&server) {
                page.line(format_args!("\n[host.{}.dhcp_server]", self.machines[&server].id));
                page.string("software", keyword_of(software));
                self.write_origins(server, &scopes, page);
            }
            page.line(format_args!("\n[[host.{}.dhcp_server.scopes]]", self.machines[&server].id));
            self.write_scope(subnet, scope, is_active, page);
        }
    }

    fn write_scope(
        &self,
        subnet: &ImportedSubnet,
        scope: &ScopeFact,
        is_active: bool,
        page: &mut TomlWriter,
    ) {
        let leased = self.leased_addresses(subnet.prefix);
        let options = &scope.options;
        page.string("subnet", &subnet.id);
        write_pool(subnet.prefix, scope, &leased, page);
        page.optional("lease", options.lease.filter(|lease| !lease.is_zero()).map(bounded));
        page.list("wins", options.wins.iter().flatten().map(|server| self.reference(server)));
        page.optional("node_type", options.node_type.map(|node_type| format!("{node_type:?}")));
        page.optional("netbios_scope", options.netbios_scope.as_ref().map(|scope| scope.text()));
        if let Some(netbios) = options.netbios {
            page.set("netbios", netbios);
        }
        page.list("dns", options.dns.iter().flatten().map(|server| self.reference(server)));
        page.optional("domain", options.domain.as_ref());
        if !is_active {
            page.line("active = false  # one server of a subnet is simulated at a time");
        }
        for template in templates(self, leased) {
            let key = format!("reserve.{}", quoted_key(&template.text));
            page.list(&key, address_texts(&template.hosts));
        }
    }

    /// Returns the addresses of the DHCP clients in `prefix`.
    pub(super) fn leased_addresses(&self, prefix: Prefix) -> Vec<Ipv4Addr> {
        let leased = self.machines_on(prefix).filter(|(_, host)| host.is_leased());
        leased.map(|(&address, _)| address).collect()
    }

    /// Writes the DNS section: every server, followed by its zones.
    pub(super) fn write_zones(&self, page: &mut TomlWriter) {
        if !self.dns_servers.is_empty() {
            page.heading("DNS");
        }
        // Servers that only forward come first, so that the long lists do not hide them.
        let has_zones = |server: &&Ipv4Addr| self.zones_on(**server).next().is_some();
        for &server in sorted_by_key(&self.dns_servers, has_zones) {
            self.write_dns_server(server, page);
        }
    }

    fn write_forwarder(&self, forwarder: &Forwarder, page: &mut TomlWriter) {
        let to = self.references([&forwarder.to]);
        if forwarder.is_replication() {
            return page.line(format_args!("forwarders = {to}  # stands in for replication"));
        }
        page.set("forwarders", to);
        page.mark_guessed(Some("this server gives the same answers"));
    }

    fn write_dns_server(&self, server: Ipv4Addr, page: &mut TomlWriter) {
        let host = &self.machines[&server];
        let software = self.dns_software[&server];
        let path = format!("host.{}.dns_server", host.id);
        page.line(format_args!("\n[{path}]"));
        page.string("software", keyword_of(software));
        page.mark_guessed(host.guess("dns_server.software"));
        if matches!(software, DnsSoftware::Bind | DnsSoftware::Other)
            && self.has_invalid_host_names(server)
        {
            page.line(
                "check_names = false  # the server already holds names that BIND would reject",
            );
        }
        let forwarding = self.forwarding_of(server);
        if let Forwarding::All(forwarder) = &forwarding {
            self.write_forwarder(forwarder, page);
        }
        if forwarding.is_replication() {
            page.line("negative_cache_life = \"0s\"  # a replica answers from its own copy");
        }
        if self.holds_global_names(server) {
            self.write_global_names(server, page);
        }
        for (name, zone) in self.zones_on(server) {
            page.line(format_args!("\n[[{path}.zones]]"));
            page.string("name", name);
            let is_guessed = zone.is_server_guessed && self.dns_servers.len() > 1;
            page.mark_guessed(is_guessed.then_some("this server holds the zone"));
            self.write_zone(zone, software, page);
        }
        let Forwarding::ByZone(forwarded) = forwarding else { return };
        for (forwarder, name) in forwarded {
            page.line(format_args!("\n[[{path}.zones]]"));
            page.string("name", name);
            self.write_forwarder(&forwarder, page);
        }
    }

    fn write_global_names(&self, server: Ipv4Addr, page: &mut TomlWriter) {
        if self.may_lack_global_names(server) {
            page.comment("guessed: this server has the GlobalNames zone");
        }
        if !self.global_names.is_empty() {
            page.comment("The TTLs of GlobalNames are not imported; the zones' `ttl` applies.");
        }
        write_records("global_names", &self.global_names, page);
    }

    /// Writes the settings and records of a zone on a server that runs `software`.
    fn write_zone(&self, zone: &ImportedZone, software: DnsSoftware, page: &mut TomlWriter) {
        page.line(
            "dynamic_update = false  # set to true if the hosts not listed below register \
             themselves",
        );
        if software == DnsSoftware::Windows
            && let Some(wins) = &zone.wins
        {
            page.set("wins", self.references(&wins.servers));
            let timeout = wins.timeout.filter(|timeout| !timeout.is_zero());
            page.optional("wins_timeout", timeout.map(bounded));
            page.optional("wins_cache", wins.cache.map(bounded));
            if wins.is_local {
                page.line("wins_local = true");
            }
        }
        let ttl = write_zone_ttls(zone, page);
        write_records("records", &zone.records, page);
        for (name, record) in &zone.records {
            let key = format!("record_ttls.{}", quoted_key(name));
            page.optional(&key, record.ttl.filter(|&own| own != ttl).map(bounded));
        }
    }
}

/// Formats `time`, limited to [`FOREVER`].
pub(super) fn bounded(time: SimDuration) -> String {
    FOREVER.min(time).to_exact_string()
}

/// Formats a time since midnight as `hh:mm:ss`.
fn time_of_day(time: SimDuration) -> String {
    let minutes = time.secs() / 60;
    format!("{:02}:{:02}:{:02}", minutes / 60 % 24, minutes % 60, time.secs() % 60)
}

/// Writes a scope's `range` and `exclude`. The pool consists of the scope's ranges and the `leased`
/// addresses, or of the whole subnet if there are neither.
fn write_pool(prefix: Prefix, scope: &ScopeFact, leased: &[Ipv4Addr], page: &mut TomlWriter) {
    let network = prefix.network();
    let broadcast = prefix.broadcast();
    let unusable = [(network, network), (broadcast, broadcast)];
    let ranges = subtract_ranges(&scope.ranges, &unusable).into_iter();
    let mut pool = merge_ranges(ranges.chain(leased.iter().map(|&address| (address, address))));
    if pool.is_empty() {
        pool = subtract_ranges(&[(network, broadcast)], &unusable);
    }
    // The pool is written as one range, from which the gaps are excluded.
    let (first, _) = pool[0];
    let (_, last) = pool[pool.len() - 1];
    let whole = (first, last);
    page.set("range", range_text(whole));
    page.mark_guessed(scope.ranges.is_empty().then_some(""));
    page.list("exclude", subtract_ranges(&[whole], &pool).into_iter().map(range_text));
}

/// Writes the zone's `ttl` and `negative_ttl`, or says that they are guessed. Returns the `ttl`.
fn write_zone_ttls(zone: &ImportedZone, page: &mut TomlWriter) -> SimDuration {
    let mut ttl = Zone::DEFAULT_TTL;
    if let Some(negative_ttl) = zone.negative_ttl {
        if let Some(commonest) = commonest_ttl(zone) {
            ttl = commonest;
            page.string("ttl", bounded(ttl));
        }
        page.string("negative_ttl", bounded(negative_ttl));
    } else {
        // Either key would state the negative TTL, and `retire` could not tell that it is a guess.
        page.comment(&format!(
            "guessed: `negative_ttl` has its default of {}, because no source has the zone's whole \
             SOA record",
            ttl.to_exact_string()
        ));
    }
    // The SRV record of the controllers becomes an alias, which takes the TTL of its target.
    if zone.records.iter().any(|(name, record)| record.ttl.is_none() && name != CONTROLLERS) {
        page.comment(&format!(
            "guessed: records whose TTL was not imported have a `ttl` of {}",
            bounded(ttl)
        ));
    }
    ttl
}

/// Returns the TTL that most records of `zone` have. The longest TTL wins a tie.
fn commonest_ttl(zone: &ImportedZone) -> Option<SimDuration> {
    let counts = SortedMap::counted(zone.records.values().filter_map(|record| record.ttl));
    counts.into_iter().max_by_key(|&(_, count)| count).map(|(ttl, _)| ttl)
}

fn write_records(key: &str, records: &SortedMap<String, ImportedName>, page: &mut TomlWriter) {
    for (name, ImportedName { data, .. }) in records {
        let key = format!("{key}.{}", quoted_key(name));
        match data.first() {
            Some(only) if data.len() == 1 => page.string(&key, only),
            _ => page.list(&key, data.iter().map(toml_string)),
        }
    }
}

/// Formats WINS records as the static mappings of a scenario.
///
/// An administrator who enters one mapping for a host creates three records with different
/// suffixes. Such records are combined into one mapping again.
fn statics(records: &[RecordFact], code_page: CodePage) -> Vec<String> {
    let mut mappings = Vec::new();
    for same in records.chunk_by(differ_only_in_suffix) {
        let first = &same[0];
        let keys = mapping_keys(first);
        let suffixes = same.iter().map(|record| record.name.suffix());
        let is_whole_computer = first.kind != NameKind::Group && suffixes.eq(Suffix::OF_COMPUTER);
        let names = if is_whole_computer {
            vec![toml_string(first.name.text_in(code_page))]
        } else {
            same.iter().map(|record| name_text(&record.name, code_page)).collect()
        };
        mappings.extend(names.iter().map(|name| format!("{{ name = {name}{keys} }}")));
    }
    mappings
}

fn differ_only_in_suffix(a: &RecordFact, b: &RecordFact) -> bool {
    a.name.with_suffix(b.name.suffix()) == b.name
        && a.scope == b.scope
        && a.kind == b.kind
        && a.addresses == b.addresses
}

/// Formats the keys that follow the `name` of a static mapping, each with a leading comma.
fn mapping_keys(record: &RecordFact) -> String {
    let RecordFact { scope, kind, addresses, .. } = record;
    let mut keys = String::from(match kind {
        NameKind::Unique => "",
        NameKind::Group => ", kind = \"group\"",
        NameKind::InternetGroup => ", kind = \"internet-group\"",
        NameKind::Multihomed => ", kind = \"multihomed\"",
    });
    if !scope.is_none() {
        keys += &format!(", scope = {}", toml_string(scope.text()));
    }
    if *kind != NameKind::Group {
        keys += &format!(", addresses = {}", toml_array(addresses.iter().map(toml_string)));
    }
    keys
}
