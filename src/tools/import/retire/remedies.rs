//! Predicts, without simulation, which changes make a host resolve a name as it did before.
//!
//! A prediction may be wrong, because the search verifies it. An existing DNS record is never
//! changed: clients that the scenario does not show may rely on it.
//!
//! The search tries the remedies in the order of [`Advisor::remedies`]: DNS, LMHOSTS, the hosts
//! file, and last an exemption. It tries one per round, so a new kind of remedy may need a higher
//! limit on the rounds.

use super::baseline::{Answer, Baseline, Pair, overlap};
use super::changes::{
    Change, Changes, GLOBAL_NAMES, HostChange, NameFile, RecordData, ScopeChange,
};
use super::commands::join;
use super::site::{Goal, Host, HostedZone, Site};
use crate::audit::fits_dns;
use crate::text::fits_microsoft_dns;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_dns::keys::keywords::DnsHostKeys;
use winstorm_dns::keys::plan::DnsPlanExt;
use winstorm_dns::{CallerKind, DnsName, DnsSoftware, NameSource};
use winstorm_language::document::Toml;
use winstorm_scenario::HostProfile;
use winstorm_wire::{NetbiosName, Suffix};

/// Changes that restore a lookup only together.
pub(super) type Remedy = Vec<Change>;

/// Names that Windows DNS servers do not answer for by default (the global query block list).
const BLOCKED_LABELS: [&str; 2] = ["wpad", "isatap"];

/// Proposes remedies for the lookups that a plan breaks.
pub(super) struct Advisor<'a> {
    site: &'a Site,
    goal: &'a Goal,
    /// For each label, the answers that hosts expect.
    expected: SortedMap<String, SortedSet<ExpectedAnswer<'a>>>,
    /// The hosts and labels for which the result before the change is known.
    known: SortedSet<(&'a str, String)>,
    /// For each label, the zones to which the hosts that lose it send their first query.
    zones_in_need: SortedMap<String, SortedSet<&'a str>>,
    /// For each zone, the lost lookups of names that the zone has.
    found_in: SortedMap<&'a str, LostLookups>,
}

/// The addresses that a host expects for a label.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ExpectedAnswer<'a> {
    /// One of the suffixes that the host searches.
    suffix: DnsName,
    addresses: &'a [Ipv4Addr],
}

/// Hosts that lose names, and the labels of those names.
#[derive(Default)]
struct LostLookups {
    hosts: SortedSet<String>,
    labels: SortedSet<String>,
}

impl<'a> Advisor<'a> {
    /// Creates an advisor. `lost` lists the pairs of `baseline` that no longer get their answer.
    pub(super) fn new(
        site: &'a Site,
        goal: &'a Goal,
        baseline: &'a Baseline,
        lost: &[Pair],
    ) -> Self {
        let mut advisor = Advisor {
            site,
            goal,
            expected: SortedMap::new(),
            known: SortedSet::new(),
            zones_in_need: SortedMap::new(),
            found_in: SortedMap::new(),
        };
        for (pair, answers) in baseline {
            for answer in answers {
                advisor.add_expected(pair, &answer.addresses);
            }
        }
        for pair in lost {
            advisor.add_lost(pair, baseline);
        }
        advisor
    }

    fn add_expected(&mut self, (id, name): &'a Pair, addresses: &'a [Ipv4Addr]) {
        let Some(host) = self.site.hosts.get(id) else { return };
        let Some(label) = self.label(*name) else { return };
        self.known.insert((id, label.clone()));
        let suffixes = self.site.suffixes_of(host);
        let answers = suffixes.into_iter().map(|suffix| ExpectedAnswer { suffix, addresses });
        self.expected.entry(label).or_default().extend(answers);
    }

    fn add_lost(&mut self, pair: &Pair, baseline: &Baseline) {
        let (id, name) = pair;
        let Some(host) = self.site.hosts.get(id) else { return };
        let Some(label) = self.label(*name) else { return };
        let holder =
            baseline[pair].iter().find_map(|answer| self.zone_that_has(&label, &answer.addresses));
        if let Some(holder) = holder {
            let lost = self.found_in.entry(holder.zone.name.as_str()).or_default();
            lost.hosts.insert(id.clone());
            lost.labels.insert(label.clone());
        }
        if let Some(own) = self.own_zone(host) {
            self.zones_in_need.entry(label).or_default().insert(own.zone.name.as_str());
        }
    }

    /// Returns the remedies that may restore `answer` for a pair, the most central one first.
    pub(super) fn remedies(&self, (id, name): &Pair, answer: &Answer) -> Vec<Remedy> {
        let Some(host) = self.site.hosts.get(id) else { return Vec::new() };
        let caller = answer.program;
        let wanted = &answer.addresses[..];
        let mut remedies = self.through_dns(id, host, *name, caller, wanted);
        let keeps_netbios = !self.goal.disables_netbios
            || host.needs_netbios()
            || self.goal.keeps_netbios.contains_key(id);
        // Samba's lmhosts is not read by nss_wins, which serves socket programs.
        let ignores_lmhosts = host.is_samba() && caller == CallerKind::Sockets;
        if keeps_netbios
            && host.has_netbios
            && !ignores_lmhosts
            && let Some(change) = self.lmhosts(host, *name, wanted)
        {
            remedies.push(vec![on_host(id, change)]);
        }
        if let Some(label) = self.label(*name).and_then(|label| label.parse().ok())
            && matches!(caller, CallerKind::Sockets | CallerKind::Smb)
            && let Some(mut remedy) = self.use_resolver(id, host, caller, NameSource::HostsFile)
        {
            remedy.push(on_host(id, self.hosts_lines(label, wanted)));
            remedies.push(remedy);
        }
        remedies.push(self.exemption(id, *name, wanted));
        remedies
    }

    /// Returns records for the static mappings and file servers that no zone knows. They go into the
    /// zones of all clients, because it is unknown which clients need them.
    pub(super) fn precautions(&self) -> Changes {
        let site = self.site;
        let zones = site.hosts.values().filter_map(|host| self.own_zone(host));
        let zones = SortedMap::from_iter(zones.map(|hosted| (hosted.zone.name.as_str(), hosted)));
        let mut changes = Changes::new();
        for (label, addresses) in site.fixed_names(&self.goal.stopped) {
            if fits_microsoft_dns(label.as_bytes())
                && !self.expected.contains_key(&label)
                && self.zone_that_has(&label, &addresses).is_none()
                && site.zones.iter().all(|hosted| self.in_zone(&label, &hosted.zone.name).is_none())
            {
                let records = zones
                    .values()
                    .filter_map(|hosted| self.records(hosted, &label, None, &addresses));
                changes.extend(records.flatten());
            }
        }
        changes
    }

    /// Returns `name` as a DNS label, or `None` if it is not the name of a computer.
    fn label(&self, name: NetbiosName) -> Option<String> {
        let label = || name.text_in(self.site.plan.code_page).to_lowercase();
        crate::traffic::is_host_name(&name).then(label)
    }

    /// Returns the first of the site's zones that `host` searches.
    fn own_zone(&self, host: &Host) -> Option<&'a HostedZone> {
        self.site.suffixes_of(host).iter().find_map(|suffix| self.site.zone(suffix.as_str()))
    }

    /// Returns the addresses of `label` in `zone`, or `None` if there is no record.
    fn in_zone(&self, label: &str, zone: &DnsName) -> Option<&'a [Ipv4Addr]> {
        self.site.addresses_in_dns(&format!("{label}.{zone}").parse().ok()?)
    }

    /// Returns a zone in which `label` already leads to `wanted`, by a static or dynamic record.
    fn zone_that_has(&self, label: &str, wanted: &[Ipv4Addr]) -> Option<&'a HostedZone> {
        let site = self.site;
        let owner = site.host_called(label).map(|host| &site.hosts[site.plan.name_of(host)]);
        let registered = owner.and_then(|owner| {
            let resolver = owner.resolver.as_ref().filter(|resolver| resolver.profile.register)?;
            resolver.domain.as_ref().or_else(|| site.scope_of(owner)?.domain.as_ref())
        });
        site.zones.iter().find(|hosted| match self.in_zone(label, &hosted.zone.name) {
            Some(addresses) => overlap(addresses, wanted),
            None => hosted.zone.dynamic_update && registered == Some(&hosted.zone.name),
        })
    }

    /// Returns the changes after which `caller` consults `source`. They are empty if it already
    /// does, and `None` if no change can make it do so.
    fn use_resolver(
        &self,
        id: &str,
        host: &Host,
        caller: CallerKind,
        source: NameSource,
    ) -> Option<Remedy> {
        let Some(resolver) = &host.resolver else {
            let is_off = self
                .site
                .setting(id, DnsHostKeys::DNS)
                .is_some_and(|setting| matches!(setting.value, Toml::Switch(_)));
            return (!is_off && !host.needs_netbios()).then(Vec::new);
        };
        let uses =
            |kind| resolver.profile.stages(kind == CallerKind::Smb).concat().contains(&source);
        match caller {
            CallerKind::Netbios => None,
            CallerKind::Locator => resolver.profile.locates_by_dns.then(Vec::new),
            _ if uses(caller) => Some(Vec::new()),
            _ => (host.is_samba() && uses(CallerKind::Sockets))
                .then(|| vec![on_host(id, HostChange::SambaUsesDns)]),
        }
    }

    /// Returns the remedies that make DNS resolve `name`, the preferred one first.
    fn through_dns(
        &self,
        id: &str,
        host: &Host,
        name: NetbiosName,
        caller: CallerKind,
        wanted: &[Ipv4Addr],
    ) -> Vec<Remedy> {
        let site = self.site;
        let label = self.label(name).filter(|label| fits_microsoft_dns(label.as_bytes()));
        let holder = label.as_ref().and_then(|label| self.zone_that_has(label, wanted));
        let forward_zone =
            || site.zones.iter().find(|hosted| !hosted.zone.name.as_str().ends_with(".arpa"));
        let Some(hosted) = self.own_zone(host).or(holder).or_else(forward_zone) else {
            return Vec::new();
        };
        let Some(mut settings) = self.use_resolver(id, host, caller, NameSource::Dns) else {
            return Vec::new();
        };
        settings.extend(self.settings_to_query(id, host, hosted));

        let settings_alone = if settings.is_empty() { Vec::new() } else { vec![settings.clone()] };
        let Some(label) = label else {
            // The locator queries its domain's SRV records, and needs no record for the name.
            return if caller == CallerKind::Locator { settings_alone } else { Vec::new() };
        };
        let suffixes = site.suffixes_of(host);
        let mut searched = suffixes.iter().chain([&hosted.zone.name]);
        if let Some(existing) = searched.find_map(|suffix| self.in_zone(&label, suffix)) {
            // An existing record is never changed, so DNS cannot help if the record differs.
            return if overlap(existing, wanted) { settings_alone } else { Vec::new() };
        }
        if holder.is_some_and(|holder| holder.zone.name == hosted.zone.name) {
            // The owner of the name registers it in this zone by dynamic update.
            return settings_alone;
        }

        let mut ways = Vec::from_iter(self.records(hosted, &label, holder, wanted));
        if let Some(holder) = holder {
            let is_cheaper = self.is_suffix_cheaper(holder.zone.name.as_str());
            let suffix = vec![on_host(id, HostChange::Suffix(holder.zone.name.clone()))];
            ways.insert(if is_cheaper { 0 } else { ways.len() }, suffix);
        }
        ways.into_iter().map(|way| [settings.clone(), way].concat()).collect()
    }

    /// Returns `true` if searching `zone` takes fewer changes than adding records for its names. A
    /// suffix takes one change per host, and records take one per label.
    fn is_suffix_cheaper(&self, zone: &str) -> bool {
        self.found_in.get(zone).is_some_and(|lost| lost.hosts.len() < lost.labels.len())
    }

    /// Returns the changes that give `host` the servers of `hosted` if it has no DNS server, and
    /// the suffix of `hosted` if it searches none of the site's zones.
    fn settings_to_query(&self, id: &str, host: &Host, hosted: &HostedZone) -> Vec<Change> {
        let site = self.site;
        let scope = if host.resolver.is_some() { site.scope_of(host) } else { None };
        let mut settings = Vec::new();
        if site.dns_servers_of(host).is_empty() {
            let servers =
                hosted.servers.iter().filter_map(|server| site.hosts[server].address).collect();
            settings.push(match scope {
                Some(scope) => {
                    Change::Scope(scope.subnet.clone(), ScopeChange::DnsServers(servers))
                }
                None => on_host(id, HostChange::DnsServers(servers)),
            });
        }
        if self.own_zone(host).is_none() {
            let suffix = hosted.zone.name.clone();
            settings.push(match scope {
                Some(scope) if site.suffixes_of(host).is_empty() => {
                    Change::Scope(scope.subnet.clone(), ScopeChange::Domain(suffix))
                }
                _ => on_host(id, HostChange::Suffix(suffix)),
            });
        }
        settings
    }

    /// Returns the records that make `label` lead to `wanted` for the clients of `hosted`, or
    /// `None` if such records are invalid or would misdirect another client.
    ///
    /// `holder` is a zone in which `label` already leads to `wanted`.
    fn records(
        &self,
        hosted: &HostedZone,
        label: &str,
        holder: Option<&HostedZone>,
        wanted: &[Ipv4Addr],
    ) -> Option<Remedy> {
        let zone = &hosted.zone.name;
        let is_windows = hosted.software == DnsSoftware::Windows;
        let misdirects = self
            .expected_for(label)
            .any(|answer| answer.addresses != wanted && answer.suffix == *zone);
        if misdirects
            || self.hides_record(zone, label, wanted)
            || self.site.zone(&format!("{label}.{zone}")).is_some()
            || label.starts_with('-')
            || label.ends_with('-')
            || is_windows && BLOCKED_LABELS.contains(&label)
        {
            return None;
        }
        // Without recursion, BIND does not follow an alias into another zone, even one of its own.
        let has_all = |holder: &&HostedZone| {
            let existing = self.in_zone(label, &holder.zone.name);
            existing.is_none_or(|all| wanted.iter().all(|address| all.contains(address)))
        };
        let data = match holder.filter(has_all) {
            Some(holder) if is_windows && holder.servers.contains(&hosted.servers[0]) => {
                alias_of(label, &holder.zone.name)
            }
            _ => RecordData::Addresses(wanted.to_vec()),
        };
        if self.suits_global_names(label, wanted) {
            Some(vec![record(GLOBAL_NAMES, label, data)])
        } else if is_windows || fits_dns(label.as_bytes()) {
            Some(vec![record(zone.as_str(), label, data)])
        } else {
            self.records_with_valid_target(zone, label, wanted)
        }
    }

    fn expected_for(&self, label: &str) -> impl Iterator<Item = &ExpectedAnswer<'a>> {
        self.expected.get(label).into_iter().flatten()
    }

    /// Returns `true` if several zones need `label`, and one record in the GlobalNames zone can
    /// serve them all.
    fn suits_global_names(&self, label: &str, wanted: &[Ipv4Addr]) -> bool {
        self.zones_in_need.get(label).is_some_and(|zones| zones.len() > 1)
            && self.expected_for(label).all(|answer| answer.addresses == wanted)
            && self.supports_global_names()
            && self.site.zones.iter().all(|hosted| {
                self.in_zone(label, &hosted.zone.name).is_none_or(|existing| existing == wanted)
            })
    }

    /// Returns `true` if every server that hosts a zone runs a recent version of Windows DNS.
    fn supports_global_names(&self) -> bool {
        let site = self.site;
        let is_recent = |id: &String| matches!(site.hosts[id].profile, HostProfile::Later(_));
        let others_only_forward = site.plan.dns_servers().all(|(_, server)| {
            server.software == DnsSoftware::Windows
                || server.zones.iter().all(|zone| !zone.forwarders.is_empty())
        });
        others_only_forward
            && site.zones.iter().all(|hosted| {
                hosted.software == DnsSoftware::Windows && hosted.servers.iter().all(is_recent)
            })
    }

    /// Returns records that make `label` an alias of a name without underscores, or `None` if that
    /// name is taken or invalid.
    ///
    /// BIND refuses a whole zone in which an address record has an underscore, but it does not
    /// check the name of an alias.
    fn records_with_valid_target(
        &self,
        zone: &DnsName,
        label: &str,
        wanted: &[Ipv4Addr],
    ) -> Option<Remedy> {
        let target = label.replace('_', "-").trim_matches('-').to_string();
        let alias = record(zone.as_str(), label, alias_of(&target, zone));
        if let Some(existing) = self.in_zone(&target, zone) {
            return (existing == wanted).then(|| vec![alias]);
        }
        let is_taken =
            self.expected.contains_key(&target) || self.site.host_called(&target).is_some();
        if is_taken || !fits_dns(target.as_bytes()) {
            return None;
        }
        Some(vec![alias, record(zone.as_str(), &target, RecordData::Addresses(wanted.to_vec()))])
    }

    /// Returns `true` if a new record in `zone` would hide another address of `label`, in a zone
    /// that a host searches later. Only hosts whose lookups of `label` are unknown are considered.
    fn hides_record(&self, zone: &DnsName, label: &str, wanted: &[Ipv4Addr]) -> bool {
        let differs = |suffix: &DnsName| {
            self.in_zone(label, suffix).is_some_and(|existing| !overlap(existing, wanted))
        };
        self.site.zones.iter().any(|hosted| differs(&hosted.zone.name))
            && self.site.hosts.iter().any(|(id, host)| {
                let suffixes = self.site.suffixes_of(host);
                !self.known.contains(&(id.as_str(), label.into()))
                    && suffixes.iter().skip_while(|suffix| *suffix != zone).any(differs)
            })
    }

    /// Returns the lines of a hosts file that resolve `label`, one for each address.
    ///
    /// The first name of a line also answers the reverse lookup, from which Kerberos may take the name
    /// of the service. If DNS has the computer under exactly these addresses, that name stays first.
    fn hosts_lines(&self, label: DnsName, wanted: &[Ipv4Addr]) -> HostChange {
        let site = self.site;
        let full_name = site.computer_at(wanted[0]).and_then(|computer| {
            let mut names = site.zones.iter().filter_map(|hosted| {
                format!("{computer}.{}", hosted.zone.name).parse::<DnsName>().ok()
            });
            names.find(|name| site.addresses_in_dns(name) == Some(wanted))
        });
        let names = join(full_name.iter().chain([&label]), " ");
        let lines = wanted.iter().map(|address| format!("{address} {names}"));
        HostChange::Lines(NameFile::Hosts, label.to_string(), lines.collect())
    }

    /// Returns the LMHOSTS lines that resolve `name` on `host`, one for each address, if the file can
    /// express them.
    fn lmhosts(&self, host: &Host, name: NetbiosName, wanted: &[Ipv4Addr]) -> Option<HostChange> {
        if wanted.iter().any(Ipv4Addr::is_broadcast) {
            return None;
        }
        let suffix = name.suffix();
        let is_domain = suffix == Suffix::DOMAIN_CONTROLLERS;
        // Without `#MH`, Windows takes only one line for a computer (Microsoft KB 102725).
        let keywords = if wanted.len() > 1 && !is_domain { "#PRE #MH" } else { "#PRE" };
        let entry = match plain_text(name.base()) {
            text if host.is_samba() => format!("{}#{:02X}", text?, suffix.0),
            Some(text) if Suffix::OF_COMPUTER.contains(&suffix) => format!("{text} {keywords}"),
            _ => format!("\"{}\" {keywords}", escaped_name(name)),
        };
        let domain = plain_text(name.base()).filter(|_| is_domain && !host.is_samba());
        let lines = wanted.iter().map(|&address| {
            let controller =
                domain.as_ref().and_then(|domain| self.controller_line(address, domain));
            controller.unwrap_or_else(|| format!("{address} {entry}"))
        });
        let name = name.text_in(self.site.plan.code_page).to_string();
        Some(HostChange::Lines(NameFile::Lmhosts, name, lines.collect()))
    }

    /// Returns the LMHOSTS line for the controller of `domain` at `address`, if the controller's
    /// name is known and needs no escapes.
    fn controller_line(&self, address: Ipv4Addr, domain: &str) -> Option<String> {
        let computer = plain_text(self.site.computer_at(address)?.as_bytes())?;
        Some(format!("{address} {computer} #PRE #DOM:{domain}"))
    }

    /// Returns the last resort: the client and the owners of the name keep what they have.
    fn exemption(&self, id: &str, name: NetbiosName, wanted: &[Ipv4Addr]) -> Remedy {
        let hosts = self.site.owners(name, wanted).into_iter().chain([id]);
        let server = self.goal.stopped.first().cloned().map(Change::KeepServer);
        hosts.map(|id| on_host(id, HostChange::Exempt)).chain(server).collect()
    }
}

fn on_host(id: &str, change: HostChange) -> Change {
    Change::Host(id.into(), change)
}

fn record(zone: &str, label: &str, data: RecordData) -> Change {
    Change::Record { zone: zone.into(), label: label.into(), data }
}

fn alias_of(label: &str, zone: &DnsName) -> RecordData {
    RecordData::Alias(format!("{label}.{zone}"))
}

/// Returns `true` if `byte` needs neither quotes nor an escape in an LMHOSTS file.
fn is_plain(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-_$".contains(byte)
}

fn plain_text(bytes: &[u8]) -> Option<String> {
    bytes.iter().all(is_plain).then(|| String::from_utf8_lossy(bytes).into_owned())
}

/// Returns `name` with its padding and suffix, as an LMHOSTS file has it between quotes.
fn escaped_name(name: NetbiosName) -> String {
    let [padded @ .., suffix] = *name.as_bytes();
    let mut text = String::new();
    for byte in padded {
        if byte == b' ' || is_plain(&byte) {
            text.push(char::from(byte));
        } else {
            text += &format!("\\0x{byte:02X}");
        }
    }
    format!("{text}\\0x{suffix:02X}")
}
