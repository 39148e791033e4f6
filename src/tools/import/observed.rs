//! Converts data pulled from a server or seen in captures into the same facts that files produce.
//!
//! The facts about a host go to the export at the index of its capture file, and those about the
//! whole capture go to the first export. DNS proxies are marked only after all hosts and servers
//! have been added, because marking them edits those facts.

use super::facts::*;
use crate::audit::{NameVerdict, is_through_dns};
use crate::traffic::{SeenHost, SeenLease, SeenTraffic, is_host_name, short_name};
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SimDuration, SortedMap, SortedSet, WallTime};
use winstorm_netbios::keys::wins::keywords::PullKeys;
use winstorm_netbios::wins::replication::from_wire;
use winstorm_netbios::wins::{NameKind, Owner, WinsProfile, WinsVersion};
use winstorm_netbios::wire::replication::ReplicaRecord;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{CodePage, NetbiosName, Suffix, is_host_address};

impl Export {
    /// Creates an empty export for the database of `server` as received by replication.
    pub fn replicated(source: &str, server: Ipv4Addr) -> Export {
        let database_of = Some(MachineRef::Address(server));
        Export { file: source.into(), format: "replication", database_of, ..Export::default() }
    }

    /// Adds replicated records that have the same owner.
    pub fn add_replicas(&mut self, owner: Option<Ipv4Addr>, replicas: &[ReplicaRecord]) {
        let at = self.cite_file();
        let profile = WinsProfile::new(WinsVersion::W2k3, 0);
        for wire in replicas {
            let Some(record) = from_wire(wire, Owner(Ipv4Addr::UNSPECIFIED), &profile, WallTime(0))
            else {
                let why = "the record is in the reserved state";
                self.warn_about(ExportWarningKind::NotUnderstood, why, wire.name.to_string());
                continue;
            };
            let addresses = record.members.as_slice().iter().map(|member| member.address);
            self.records.push(RecordFact {
                addresses: addresses.filter(|&address| is_host_address(address)).collect(),
                scope: record.scope,
                kind: record.kind,
                state: record.state,
                is_static: wire.is_static,
                node_type: Some(wire.node_type),
                owner,
                version: Some(wire.version),
                ..RecordFact::new(at.clone(), wire.name)
            });
        }
    }

    /// Adds a warning if the export contains no static record. Windows sends static records only to
    /// configured replication partners, so the server may have withheld them.
    pub fn warn_if_no_statics(&mut self) {
        if !self.records.iter().any(|record| record.is_static) {
            let why =
                "no static records were received; Windows sends them only to configured partners";
            self.warn_about(ExportWarningKind::Warning, why, String::new());
        }
    }

    /// Converts observed traffic into exports.
    ///
    /// There is one export for each capture file, and one more for each WINS server whose
    /// replicated records appear in a file.
    pub fn from_traffic(seen: &SeenTraffic, code_page: CodePage) -> Vec<Export> {
        let format = Export::CAPTURE;
        let empty =
            |file: &str| Export { file: file.into(), format, code_page, ..Export::default() };
        let mut files = Vec::from_iter(seen.files.iter().map(|file| empty(&file.name)));
        let proxied = seen.questions.iter().filter(|(_, question)| question.is_from_dns_proxy);
        let proxied =
            proxied.filter_map(|(&(_, name), question)| Some(proxy_key(question.wins.from?, name)));
        let proxied = SortedSet::from_iter(proxied);
        // Skip link-local addresses: a host that was briefly without a lease also appears under its
        // real address.
        for (&address, host) in seen.hosts.iter().filter(|(address, _)| !address.is_link_local()) {
            files[host.file].add_seen_host(seen, address, host);
        }
        for &address in seen.servers.keys() {
            files[seen.hosts.get(&address).map_or(0, |host| host.file)]
                .add_seen_server(seen, address);
        }
        for file in &mut files {
            file.mark_dns_proxies(&proxied);
        }
        if let Some(first) = files.first_mut() {
            first.zones = zones(seen, &first.cite_file());
            for remark in &seen.remarks {
                let kind = if remark.is_harmless() {
                    ExportWarningKind::Notice
                } else {
                    ExportWarningKind::Warning
                };
                first.warn_about(kind, remark.text, remark.subjects.clone());
            }
        }
        let mut databases = SortedMap::new();
        for replica in seen.records.values() {
            let empty = || Export::replicated(&seen.files[replica.file].name, replica.server);
            let database = databases.entry((replica.file, replica.server)).or_insert_with(empty);
            database.add_replicas(replica.owner, std::slice::from_ref(&replica.record));
        }
        files.into_iter().chain(databases.into_values()).collect()
    }

    /// Marks the answers that WINS servers took from DNS, and those servers as Samba. The servers'
    /// own DNS queries for those names are not lookups.
    fn mark_dns_proxies(&mut self, proxied: &SortedSet<(Ipv4Addr, NetbiosName)>) {
        let has = |server, name| proxied.contains(&proxy_key(server, name));
        for answer in &mut self.answers {
            answer.is_static = answer.owner.is_some_and(|server| has(server, answer.name));
        }
        self.lookups.retain(|lookup| !has(lookup.client, lookup.name));
        let proxies = SortedSet::from_iter(proxied.iter().map(|&(server, _)| Some(server)));
        for server in &mut self.servers {
            server.is_samba |= proxies.contains(&server.address);
        }
    }

    /// Returns a citation of the file as a whole.
    pub(super) fn cite_file(&self) -> Citation {
        Citation { file: self.file.clone(), line: 0 }
    }

    /// Adds a warning about `text`, which is a name or an address, or empty for the whole export.
    fn warn_about(&mut self, kind: ExportWarningKind, why: &'static str, text: String) {
        self.warnings.push(ExportWarning { at: self.cite_file(), kind, why, text });
    }

    fn add_seen_host(&mut self, seen: &SeenTraffic, address: Ipv4Addr, host: &SeenHost) {
        let asks = self.add_questions(seen, address, host);
        let mask = host.lease.as_ref().and_then(|lease| lease.mask);
        let by_mask =
            mask.and_then(|mask| Prefix::new(address, mask.to_bits().leading_ones() as u8));
        let lease = host.lease.as_deref().filter(|lease| lease.lease_time.is_some());
        if let (Some(lease), Some(subnet)) = (lease, by_mask) {
            self.add_lease(lease, subnet);
        }
        let uses_netbios = host.broadcasts > 0 || !host.names.is_empty();
        if !asks && !uses_netbios && host.wins_servers.is_empty() && lease.is_none() {
            return;
        }
        let subnet = by_mask.or_else(|| by_broadcast(address, host.broadcast_address?));
        self.add_seen_clients(address, subnet, host, lease.map(|_| true));
    }

    /// Adds `host` as a client, and also the hosts on whose behalf it registered names.
    fn add_seen_clients(
        &mut self,
        address: Ipv4Addr,
        subnet: Option<Prefix>,
        host: &SeenHost,
        by_dhcp: Option<bool>,
    ) {
        let mut names_of_others: SortedMap<Ipv4Addr, Vec<_>> = SortedMap::new();
        for (name, how) in &host.names {
            if stays_with_host(host, name) && !how.is_given_up {
                names_of_others.entry(how.address).or_default().push((*name, how.is_group));
            }
        }
        let names = names_of_others.remove(&address).unwrap_or_default();
        let is_own = |name: &NetbiosName| {
            !names_of_others.values().flatten().any(|(other, _)| other.base() == name.base())
        };
        self.clients.push(ClientFact {
            at: self.cite_file(),
            name: host.computer().filter(is_own).map(|name| name.text_in(self.code_page)),
            addresses: vec![(address, subnet)],
            by_dhcp,
            options: options_in_use(host),
            search: if host.dns_suffixes.len() > 1 {
                host.dns_suffixes.clone()
            } else {
                Vec::new()
            },
            server_type: host.announced.map(|text| text.server_type.0),
            profile: host.system().and_then(|system| system.profile),
            is_windows: host.system().is_some_and(|system| system.is_windows),
            names,
            ..ClientFact::default()
        });
        for (address, names) in names_of_others {
            let wins = non_empty(&host.wins_servers);
            let options = OptionFacts { wins, ..OptionFacts::default() };
            let host = ClientFact::new(self.cite_file(), address);
            self.clients.push(ClientFact { names, options, ..host });
        }
    }

    /// Adds a host's name lookups and their answers to the export, skipping lookups classified as
    /// noise. Returns `true` if any lookup was added.
    fn add_questions(&mut self, seen: &SeenTraffic, client: Ipv4Addr, host: &SeenHost) -> bool {
        let before = self.lookups.len();
        for (name, asked) in seen.questions_of(client).filter(|(_, asked)| asked.noise.is_none()) {
            let methods = [&asked.wins, &asked.broadcast, &asked.llmnr, &asked.mdns];
            if let Some(answers) = methods.into_iter().find(|answers| answers.is_found()) {
                let addresses = Vec::from_iter(
                    answers.addresses.iter().copied().filter(|&address| is_host_address(address)),
                );
                let kind = match addresses.len() {
                    0 => NameKind::Group,
                    _ if name.suffix() == Suffix::DOMAIN_CONTROLLERS => NameKind::InternetGroup,
                    1 => NameKind::Unique,
                    _ => NameKind::Multihomed,
                };
                let owner = if asked.wins.is_found() { asked.wins.from } else { None };
                let scope = host.scope.clone();
                let record = RecordFact::new(self.cite_file(), name);
                self.answers.push(RecordFact { kind, addresses, owner, scope, ..record });
            }
            if asked.packets() > 0 || asked.is_found() {
                self.lookups.push(LookupFact {
                    client,
                    name,
                    every: SimDuration(seen.span.nanos() / u64::from(asked.times.max(1))),
                    skips_dns: is_host_name(&name)
                        && asked.dns.asked == 0
                        && (seen.files[host.file].dns_packets > 0 || !host.dns_servers.is_empty()),
                    at: self.cite_file(),
                    asks_wins: asked.wins.asked > 0 || asked.wins.is_found(),
                    needs_wins: NameVerdict::of(seen, name, asked).depends(),
                    is_unanswered: !asked.is_found() && !asked.wins.denied,
                    dns_denied: asked.dns.denied && !asked.dns.is_found(),
                    is_for_dns: asked.is_for_dns,
                });
            }
        }
        self.lookups.len() > before
    }

    fn add_lease(&mut self, lease: &SeenLease, subnet: Prefix) {
        let at = self.cite_file();
        let server = lease.server.map(MachineRef::Address);
        let scope = ScopeFact { options: options_of(lease), ..ScopeFact::new(at.clone(), subnet) };
        match self.dhcp.iter_mut().find(|known| known.server == server) {
            Some(known) if known.scopes.iter().any(|other| other.subnet == subnet) => {}
            Some(known) => known.scopes.push(scope),
            None => {
                let scopes = vec![scope];
                self.dhcp.push(DhcpServerFact { at, server, scopes, ..Default::default() })
            }
        }
    }

    fn add_seen_server(&mut self, seen: &SeenTraffic, address: Ipv4Addr) {
        let at = self.cite_file();
        let server = seen.servers[&address];
        let sources =
            seen.partners.range((address, Ipv4Addr::UNSPECIFIED)..=(address, Ipv4Addr::BROADCAST));
        let partners = sources.map(|(&(_, from), how)| {
            let seconds =
                how.pull_interval.map(|interval| (interval + SimDuration::from_millis(500)).secs());
            let interval = seconds.filter(|&seconds| seconds > 0).map(SimDuration::from_secs);
            let pull = interval
                .into_iter()
                .map(|time| (PullKeys::INTERVAL, SettingValue::Time(time)))
                .collect();
            let partner = MachineRef::Address(from);
            PartnerFact { at: at.clone(), partner, pull: Some(pull), push: None }
        });
        let renewal = server.renewal_interval.map(SettingValue::Time);
        let renewal = renewal.map(|value| (WinsProfile::RENEWAL_INTERVAL, (at.clone(), value)));
        let is_unanswered = server.requests > 0 && server.answers == 0;
        // A capture without any answer may hold only one direction, or truncated packets.
        let has_answers = seen.servers.values().any(|other| other.answers > 0);
        if is_unanswered && !has_answers {
            self.warn_about(ExportWarningKind::Guessed, NEVER_ANSWERED, address.to_string());
        }
        self.servers.push(WinsServerFact {
            address: Some(address),
            settings: renewal.into_iter().collect(),
            partners: partners.collect(),
            is_silent: is_unanswered && has_answers,
            at,
            ..WinsServerFact::default()
        });
    }
}

/// Returns `false` for the name of a user, and for the names of the master browser. That role moves
/// between hosts, and WINS keeps neither of its names for the host.
fn stays_with_host(host: &SeenHost, name: &NetbiosName) -> bool {
    let is_user = name.suffix() == Suffix::MESSENGER
        && !host.names.contains_key(&name.with_suffix(Suffix::WORKSTATION));
    !is_user && name.suffix() != Suffix::LOCAL_MASTER && *name != NetbiosName::MSBROWSE
}

/// Returns the options that `host` was seen to use. Its lease supplies the others.
fn options_in_use(host: &SeenHost) -> OptionFacts {
    let wins = non_empty(&host.wins_servers);
    let observed = OptionFacts {
        // Tools call themselves B-nodes when they talk to a server.
        node_type: host.node_type.filter(|&node_type| node_type != NodeType::B || wins.is_none()),
        wins,
        netbios_scope: Some(host.scope.clone()).filter(|scope| !scope.is_none()),
        dns: non_empty(&host.dns_servers),
        domain: host.dns_suffixes.first().cloned(),
        ..OptionFacts::default()
    };
    observed.or(&host.lease.as_deref().map(options_of).unwrap_or_default())
}

/// Returns the key for a name that `server` takes from DNS, which ignores the NetBIOS suffix.
fn proxy_key(server: Ipv4Addr, name: NetbiosName) -> (Ipv4Addr, NetbiosName) {
    (server, name.with_suffix(Suffix::WORKSTATION))
}

fn non_empty(addresses: &[Ipv4Addr]) -> Option<Vec<Ipv4Addr>> {
    (!addresses.is_empty()).then(|| addresses.to_vec())
}

fn options_of(lease: &SeenLease) -> OptionFacts {
    OptionFacts {
        wins: non_empty(&lease.wins_servers),
        node_type: lease.node_type,
        netbios_scope: None,
        netbios: lease.netbios_off.then_some(false),
        router: lease.router,
        dns: non_empty(&lease.dns_servers),
        domain: lease.domain.clone(),
        lease: lease.lease_time,
        alternatives: Vec::new(),
    }
}

/// Infers the subnet of `address` from its broadcast address. If several prefix lengths fit, the
/// one closest to 24 is chosen.
fn by_broadcast(address: Ipv4Addr, broadcast: Ipv4Addr) -> Option<Prefix> {
    let all = (8..=30).filter_map(|bits| Prefix::new(address, bits));
    all.filter(|prefix| prefix.broadcast() == broadcast)
        .min_by_key(|prefix| prefix.bits().abs_diff(24))
}

/// Builds DNS zones from the DNS answers in the captured traffic.
///
/// A name that the DNS server resolved itself becomes an address record. If the server obtained a
/// name from WINS instead, its zone gets a WINS lookup record.
fn zones(seen: &SeenTraffic, at: &Citation) -> Vec<ZoneFact> {
    let for_dns = seen.questions.values().filter(|question| question.is_for_dns);
    let servers =
        Vec::from_iter(SortedSet::from_iter(for_dns.filter_map(|question| question.wins.from)));
    let mut zones = SortedMap::new();
    for (full, answer) in &seen.dns_names {
        let Some((label, name)) = full.split_once('.') else { continue };
        let new = || ZoneFact { at: at.clone(), name: name.into(), ..ZoneFact::default() };
        let zone = zones.entry(name).or_insert_with(new);
        if is_through_dns(seen, short_name(full), answer) {
            zone.wins = non_empty(&servers).map(|servers| WinsLookupFact::new(at.clone(), servers));
        } else {
            zone.addresses.extend(
                answer.addresses.iter().map(|&address| (at.clone(), label.into(), address)),
            );
        }
    }
    zones.into_values().collect()
}
