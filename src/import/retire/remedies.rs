//! Predicts, without simulation, which changes make a host resolve a name as it did before.
//!
//! A prediction may be wrong, because the search verifies it. An existing DNS record is never
//! changed: clients that the scenario does not show may rely on it.

use super::baseline::{Answer, Baseline, Pair, overlap};
use super::changes::{Change, Changes, GLOBAL_NAMES, HostChange, RecordData, ScopeChange};
use super::site::{Goal, Host, HostedZone, Site};
use crate::audit::fits_dns;
use crate::text::fits_microsoft_dns;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_dns::model::DnsHostKeys;
use winstorm_dns::model::plan::DnsPlanExt;
use winstorm_dns::{CallerKind, DnsName, DnsSoftware, NameSource};
use winstorm_language::document::Toml;
use winstorm_scenario::HostProfile;
use winstorm_wire::{NetbiosName, Suffix};

/// Changes that restore a lookup only together.
pub(super) type Remedy = Vec<Change>;

/// Names that Windows DNS servers do not answer for by default (the global query block list).
const BLOCKED_LABELS: [&str; 2] = ["wpad", "isatap"];

pub(super) struct Advisor<'a> {
    site: &'a Site,
    goal: &'a Goal,
    /// For each label, the answers that hosts expect, each with a suffix that such a host searches.
    expected: SortedMap<String, SortedSet<(DnsName, &'a [Ipv4Addr])>>,
    /// The hosts and labels for which the result before the change is known.
    known: SortedSet<(&'a str, String)>,
    /// For each label, the zones to which the hosts that lose it send their first query.
    zones_in_need: SortedMap<String, SortedSet<&'a str>>,
    /// For each zone, the hosts that lose a name which the zone has, and the labels of those names.
    found_in: SortedMap<&'a str, (SortedSet<String>, SortedSet<String>)>,
}

impl<'a> Advisor<'a> {
    pub(super) fn new(
        site: &'a Site,
        goal: &'a Goal,
        baseline: &'a Baseline,
        lost: &[Pair],
    ) -> Self {
        let (expected, known, zones_in_need, found_in) = Default::default();
        let mut advisor = Advisor { site, goal, expected, known, zones_in_need, found_in };
        let answers = baseline.iter().flat_map(|(pair, all)| all.iter().map(move |it| (pair, it)));
        for ((id, name), Answer { addresses: wanted, .. }) in answers {
            let Some((host, label)) = site.hosts.get(id).zip(advisor.label(*name)) else {
                continue;
            };
            let answers = site.suffixes_of(host).into_iter().map(|it| (it, &wanted[..]));
            advisor.known.insert((id, label.clone()));
            advisor.expected.entry(label).or_default().extend(answers);
        }
        for pair @ (id, name) in lost {
            let Some((host, label)) = site.hosts.get(id).zip(advisor.label(*name)) else {
                continue;
            };
            let mut answers = baseline[pair].iter();
            if let Some(zone) = answers.find_map(|it| advisor.zone_that_has(&label, &it.addresses))
            {
                let (hosts, labels) = advisor.found_in.entry(zone.zone.name.as_str()).or_default();
                hosts.insert(id.clone());
                labels.insert(label.clone());
            }
            let own = advisor.own_zone(host).map(|it| it.zone.name.as_str());
            advisor.zones_in_need.entry(label).or_default().extend(own);
        }
        advisor
    }

    /// Returns the remedies that may restore `answer` for a pair, the most central one first.
    pub(super) fn remedies(&self, (id, name): &Pair, answer: &Answer) -> Vec<Remedy> {
        let Some(host) = self.site.hosts.get(id) else { return Vec::new() };
        let (caller, wanted) = (answer.program, &answer.addresses[..]);
        let mut all = self.through_dns(id, host, *name, caller, wanted);
        let has_netbios = !self.goal.disables_netbios
            || host.needs_netbios()
            || self.goal.keeps_netbios.contains_key(id);
        // Samba's lmhosts is not read by nss_wins, which serves socket programs.
        if has_netbios && host.has_netbios && !(host.is_samba() && caller == CallerKind::Sockets) {
            all.extend(self.lmhosts(host, *name, wanted).map(|it| vec![on_host(id, it)]));
        }
        if let Some(label) = self.label(*name).and_then(|it| it.parse().ok())
            && matches!(caller, CallerKind::Sockets | CallerKind::Smb)
            && let Some(mut remedy) = self.use_resolver(id, host, caller, NameSource::HostsFile)
        {
            remedy.push(on_host(id, HostChange::HostsLine(label, wanted[0])));
            all.push(remedy);
        }
        all.push(self.exemption(id, *name, wanted));
        all
    }

    /// Returns records for the static mappings and file servers that no zone knows. They go into the
    /// zones of all clients, because it is unknown which clients need them.
    pub(super) fn precautions(&self) -> Changes {
        let site = self.site;
        let zones = site.hosts.values().filter_map(|it| self.own_zone(it));
        let zones = SortedMap::from_iter(zones.map(|it| (it.zone.name.as_str(), it)));
        let mut all = Changes::new();
        for (label, addresses) in site.fixed_names(&self.goal.stopped) {
            if fits_microsoft_dns(label.as_bytes())
                && !self.expected.contains_key(&label)
                && self.zone_that_has(&label, &addresses).is_none()
                && site.zones.iter().all(|it| self.in_zone(&label, &it.zone.name).is_none())
            {
                let records =
                    zones.values().filter_map(|it| self.records(it, &label, None, &addresses));
                all.extend(records.flatten());
            }
        }
        all
    }

    /// Returns `name` as a DNS label, or `None` if it is not the name of a computer.
    fn label(&self, name: NetbiosName) -> Option<String> {
        let label = || name.text_in(self.site.plan.code_page).to_lowercase();
        crate::traffic::is_host_name(&name).then(label)
    }

    fn own_zone(&self, host: &Host) -> Option<&'a HostedZone> {
        self.site.suffixes_of(host).iter().find_map(|it| self.site.zone(it.as_str()))
    }

    fn in_zone(&self, label: &str, zone: &DnsName) -> Option<&'a [Ipv4Addr]> {
        self.site.addresses_in_dns(&format!("{label}.{zone}").parse().ok()?)
    }

    /// Returns a zone in which `label` already leads to `wanted`, by a static or dynamic record.
    fn zone_that_has(&self, label: &str, wanted: &[Ipv4Addr]) -> Option<&'a HostedZone> {
        let site = self.site;
        let owner = site.host_called(label).map(|it| &site.hosts[site.plan.name_of(it)]);
        let registered = owner.and_then(|owner| {
            let resolver = owner.resolver.as_ref().filter(|it| it.profile.register)?;
            resolver.domain.as_ref().or(site.scope_of(owner)?.domain.as_ref())
        });
        site.zones.iter().find(|it| match self.in_zone(label, &it.zone.name) {
            Some(addresses) => overlap(addresses, wanted),
            None => it.zone.dynamic_update && registered == Some(&it.zone.name),
        })
    }

    /// Returns the changes after which `caller` consults `source`, or `None` if there are none.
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
                .is_some_and(|it| matches!(it.value, Toml::Switch(_)));
            return (!is_off && !host.needs_netbios()).then(Vec::new);
        };
        let uses = |is_smb| resolver.profile.stages(is_smb).concat().contains(&source);
        match caller {
            CallerKind::Netbios => None,
            CallerKind::Locator => resolver.profile.locates_by_dns.then(Vec::new),
            _ if uses(caller == CallerKind::Smb) => Some(Vec::new()),
            _ => (host.is_samba() && uses(false))
                .then(|| vec![on_host(id, HostChange::SambaUsesDns)]),
        }
    }

    fn through_dns(
        &self,
        id: &str,
        host: &Host,
        name: NetbiosName,
        caller: CallerKind,
        wanted: &[Ipv4Addr],
    ) -> Vec<Remedy> {
        let site = self.site;
        let label = self.label(name).filter(|it| fits_microsoft_dns(it.as_bytes()));
        let holder = label.as_ref().and_then(|it| self.zone_that_has(it, wanted));
        let own = self.own_zone(host);
        let forward = || site.zones.iter().find(|it| !it.zone.name.as_str().ends_with(".arpa"));
        let settings = self.use_resolver(id, host, caller, NameSource::Dns);
        let Some((zone, mut settings)) = own.or(holder).or_else(forward).zip(settings) else {
            return Vec::new();
        };
        let scope = site.scope_of(host).filter(|_| host.resolver.is_some());
        if site.dns_servers_of(host).is_empty() {
            let servers =
                Vec::from_iter(zone.servers.iter().filter_map(|it| site.hosts[it].address));
            settings.push(match scope {
                Some(scope) => {
                    Change::Scope(scope.subnet.clone(), ScopeChange::DnsServers(servers))
                }
                None => on_host(id, HostChange::DnsServers(servers)),
            });
        }
        let suffixes = site.suffixes_of(host);
        if own.is_none() {
            let suffix = zone.zone.name.clone();
            settings.push(match scope.filter(|_| suffixes.is_empty()) {
                Some(scope) => Change::Scope(scope.subnet.clone(), ScopeChange::Domain(suffix)),
                None => on_host(id, HostChange::Suffix(suffix)),
            });
        }
        let alone = Vec::from_iter((!settings.is_empty()).then(|| settings.clone()));
        let Some(label) = label else {
            return if caller == CallerKind::Locator { alone } else { Vec::new() };
        };
        let mut searched = suffixes.iter().chain([&zone.zone.name]);
        match searched.find_map(|it| self.in_zone(&label, it)) {
            Some(addresses) if overlap(addresses, wanted) => return alone,
            Some(_) => return Vec::new(),
            None if holder.is_some_and(|it| it.zone.name == zone.zone.name) => return alone,
            None => {}
        }
        let mut ways = Vec::from_iter(self.records(zone, &label, holder, wanted));
        if let Some(holder) = holder {
            let counts = self.found_in.get(holder.zone.name.as_str());
            let is_cheaper = counts.is_some_and(|(hosts, labels)| hosts.len() < labels.len());
            let suffix = vec![on_host(id, HostChange::Suffix(holder.zone.name.clone()))];
            ways.insert(if is_cheaper { 0 } else { ways.len() }, suffix);
        }
        ways.into_iter().map(|way| [settings.clone(), way].concat()).collect()
    }

    /// Returns the records that make `label` lead to `wanted` for the clients of `zone`, or `None`
    /// if such records are invalid or would misdirect another client.
    fn records(
        &self,
        zone: &HostedZone,
        label: &str,
        holder: Option<&HostedZone>,
        wanted: &[Ipv4Addr],
    ) -> Option<Remedy> {
        let (name, is_windows) = (&zone.zone.name, zone.software == DnsSoftware::Windows);
        let others = || self.expected.get(label).into_iter().flatten().filter(|it| it.1 != wanted);
        if others().any(|it| it.0 == *name)
            || self.hides_record(name, label, wanted)
            || label.starts_with('-')
            || label.ends_with('-')
            || is_windows && BLOCKED_LABELS.contains(&label)
        {
            return None;
        }
        let record = |zone: &str, label: &str, data| Change::Record {
            zone: zone.into(),
            label: label.into(),
            data,
        };
        let addresses = RecordData::Addresses(wanted.to_vec());
        let alias = |label: &str, zone: &DnsName| RecordData::Alias(format!("{label}.{zone}"));
        // Without recursion, BIND does not follow an alias into another zone, even one of its own.
        let target = holder.filter(|it| is_windows && it.servers.contains(&zone.servers[0]));
        let data = target.map(|it| alias(label, &it.zone.name));
        let is_global = self.zones_in_need.get(label).is_some_and(|zones| zones.len() > 1)
            && others().next().is_none()
            && self.site.plan.dns_servers().all(|(_, it)| {
                it.software == DnsSoftware::Windows
                    || it.zones.iter().all(|it| !it.forwarders.is_empty())
            })
            && self.site.zones.iter().all(|it| {
                let is_recent = |id| matches!(self.site.hosts[id].profile, HostProfile::Later(_));
                it.software == DnsSoftware::Windows
                    && it.servers.iter().map(String::as_str).all(is_recent)
                    && self.in_zone(label, &it.zone.name).is_none_or(|it| it == wanted)
            });
        if is_global {
            return Some(vec![record(GLOBAL_NAMES, label, data.unwrap_or(addresses))]);
        }
        if is_windows || data.is_some() || fits_dns(label.as_bytes()) {
            return Some(vec![record(name.as_str(), label, data.unwrap_or(addresses))]);
        }
        // BIND refuses a whole zone in which an address record has an underscore, but it does not
        // check the name of an alias.
        let valid = label.replace('_', "-").trim_matches('-').to_string();
        let mut remedy = vec![record(name.as_str(), label, alias(&valid, name))];
        match self.in_zone(&valid, name) {
            Some(existing) if existing == wanted => {}
            None if fits_dns(valid.as_bytes())
                && !self.expected.contains_key(&valid)
                && self.site.host_called(&valid).is_none() =>
            {
                remedy.push(record(name.as_str(), &valid, addresses));
            }
            _ => return None,
        }
        Some(remedy)
    }

    /// Returns `true` if a new record in `zone` would hide another address of `label`, in a zone
    /// that a host searches later. Only hosts whose lookups of `label` are unknown are considered.
    fn hides_record(&self, zone: &DnsName, label: &str, wanted: &[Ipv4Addr]) -> bool {
        let differs = |it: &DnsName| self.in_zone(label, it).is_some_and(|it| !overlap(it, wanted));
        self.site.zones.iter().any(|it| differs(&it.zone.name))
            && self.site.hosts.iter().any(|(id, host)| {
                let suffixes = self.site.suffixes_of(host);
                !self.known.contains(&(id.as_str(), label.into()))
                    && suffixes.iter().skip_while(|it| *it != zone).any(differs)
            })
    }

    fn lmhosts(&self, host: &Host, name: NetbiosName, wanted: &[Ipv4Addr]) -> Option<HostChange> {
        let plain = |text: &[u8]| {
            let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_$".contains(byte);
            text.iter().all(is_plain).then(|| String::from_utf8_lossy(text).into_owned())
        };
        let (address, suffix, text) = (wanted[0], name.suffix(), plain(name.base()));
        if address.is_broadcast() {
            return None;
        }
        if host.is_samba() {
            let line = format!("{address} {}#{:02X}", text?, suffix.0);
            return Some(HostChange::Lmhosts(name, vec![line]));
        }
        let controller = |address: &Ipv4Addr| {
            let owner = &self.site.plan.hosts[self.site.host_at(*address)?.index()];
            let computer = (!self.site.has_no_name(&owner.name)).then_some(&owner.computer)?;
            Some(format!("{address} {} #PRE #DOM:{}", plain(computer.as_bytes())?, text.as_ref()?))
        };
        let controllers = Vec::from_iter(wanted.iter().filter_map(controller));
        Some(match &text {
            Some(text) if Suffix::OF_COMPUTER.contains(&suffix) => {
                let line = format!("{address} {text} #PRE");
                HostChange::Lmhosts(name.with_suffix(Suffix::SERVER), vec![line])
            }
            _ if suffix == Suffix::DOMAIN_CONTROLLERS && !controllers.is_empty() => {
                HostChange::Lmhosts(name, controllers)
            }
            _ => {
                let escaped = name.as_bytes()[..15].iter().map(|&byte| match byte {
                    b' ' => " ".into(),
                    _ => plain(&[byte]).unwrap_or_else(|| format!("\\0x{byte:02X}")),
                });
                let escaped = String::from_iter(escaped);
                let line = format!("{address} \"{escaped}\\0x{:02X}\" #PRE", suffix.0);
                HostChange::Lmhosts(name, vec![line])
            }
        })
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
