//! Handles the subnets that have several DHCP servers: failover partners and split scopes.
//!
//! Partners share their leases but not their settings, so each server keeps its own options. The
//! failover protocol is not simulated. Instead, one server is active in each run and leases all
//! addresses, and a guess repeats the run with each server whose options differ.

use super::subnets::{OVERLAPPING_SITES_HINT, describe_options};
use super::types::{Findings, ImportedHost, ImportedNetwork, ImportedSubnet};
use crate::facts::addresses::{merge_ranges, subtract_ranges};
use crate::facts::{Citation, Export, FailoverFact, MachineRef, OptionFacts, ScopeFact, ScopeKind};
use std::cmp::Reverse;
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, SortedSet, sort_by_key};
use winstorm_dhcp::keys::software::DhcpSoftware;

/// The maximum number of a subnet's servers that are simulated in place of the active one.
pub(crate) const OTHER_SERVERS_MAX: usize = 8;

/// A scope, with its place in the scenario.
pub(crate) struct PlacedScope<'a> {
    pub subnet: &'a ImportedSubnet,
    pub server: Ipv4Addr,
    pub scope: &'a ScopeFact,
    /// The path of the scope, such as `host.dhcp-1.dhcp_server.scopes.2`.
    pub path: String,
    pub is_active: bool,
}

impl ImportedSubnet {
    /// Returns each DHCP server with its scope, beginning with the active one.
    pub(crate) fn all_dhcp(&self) -> impl Iterator<Item = &(Ipv4Addr, ScopeFact)> {
        self.dhcp.iter().chain(&self.other_dhcp)
    }

    pub(super) fn all_dhcp_mut(&mut self) -> impl Iterator<Item = &mut (Ipv4Addr, ScopeFact)> {
        self.dhcp.iter_mut().chain(&mut self.other_dhcp)
    }

    /// Returns the positions in [`Self::all_dhcp`] of the servers whose options differ from those of
    /// the active one.
    pub(crate) fn differing_dhcp(&self) -> Vec<usize> {
        let Some((_, active)) = &self.dhcp else { return Vec::new() };
        let differing =
            self.all_dhcp().enumerate().filter(|(_, (_, scope))| !scope.has_options_of(active));
        differing.map(|(position, _)| position).collect()
    }

    /// Returns the options of the server that best explains the known settings of `host`. Compared
    /// with another server's options, these settings would be mistaken for manual ones.
    pub(super) fn likeliest_lease(&self, host: &ImportedHost) -> Option<OptionFacts> {
        let all = || self.all_dhcp().map(|(_, scope)| &scope.options);
        let own = describe_options(&host.options);
        let agreements = |lease: &OptionFacts| {
            let pairs = own.iter().zip(describe_options(lease));
            let equal =
                pairs.filter(|((_, own), (_, leased))| own.is_some() && own == leased).count();
            equal + lease.wins.iter().flatten().filter(|&&wins| Some(wins) == host.owner).count()
        };
        let mut lease = all().min_by_key(|lease| Reverse(agreements(lease)))?.clone();
        // A guessed manual setting would hide that only some of the servers send the option.
        for other in all() {
            lease.dns = lease.dns.or(other.dns.clone());
            lease.domain = lease.domain.or(other.domain.clone());
        }
        Some(lease)
    }
}

impl ScopeFact {
    /// Returns `true` if the clients of both scopes get the same settings.
    pub(crate) fn has_options_of(&self, other: &ScopeFact) -> bool {
        describe_options(&self.options) == describe_options(&other.options)
            && self.has_alternatives_of(other)
    }

    fn has_alternatives_of(&self, other: &ScopeFact) -> bool {
        let [own, other] = [self, other].map(|scope| {
            let all = scope.options.alternatives.iter();
            SortedSet::from_iter(all.map(|alternative| describe_options(&alternative.options)))
        });
        own == other
    }
}

impl ImportedNetwork {
    /// Returns the scopes of all servers, in the order of the scenario.
    pub(crate) fn placed_scopes(&self) -> Vec<PlacedScope<'_>> {
        let mut counts: SortedMap<Ipv4Addr, u32> = SortedMap::new();
        let mut all = Vec::new();
        for subnet in self.subnets.values() {
            for (index, (server, scope)) in subnet.all_dhcp().enumerate() {
                let number = counts.entry(*server).or_default();
                *number += 1;
                let path = format!("host.{}.dhcp_server.scopes.{number}", self.machines[server].id);
                all.push(PlacedScope {
                    subnet,
                    server: *server,
                    scope,
                    path,
                    is_active: index == 0,
                });
            }
        }
        all
    }

    /// Chooses the active server of each subnet, and gives each server the ranges of all.
    pub(super) fn join_dhcp_partners(&mut self, exports: &[Export]) {
        let relationships = relationships_by_scope(exports);
        for (network, subnet) in &mut self.subnets {
            let mut all = Vec::from_iter(subnet.dhcp.take());
            all.append(&mut subnet.other_dhcp);
            // Only a lookup that works before the change is examined, so the server whose clients
            // find the most names comes first. The order of the files decides only between equals.
            sort_by_key(&mut all, |(_, ScopeFact { options, .. })| {
                let has_no_wins = options.wins.as_ref().is_none_or(Vec::is_empty);
                let lacks = [has_no_wins, options.dns.is_none(), options.domain.is_none()];
                (options.netbios == Some(false), lacks, describe_options(options))
            });
            if !relationships.contains_key(network) {
                // Of the exports that winstorm reads, only these always state a relationship.
                let is_ruled_out = all.iter().any(|(server, _)| {
                    matches!(
                        self.dhcp_software.get(server),
                        Some(DhcpSoftware::Dhcpd | DhcpSoftware::Kea)
                    )
                });
                for (_, other) in all.iter().skip(1) {
                    self.findings.compare_ranges(&all[0].1, other, !is_ruled_out);
                }
            }
            let ranges = merge_ranges(all.iter().flat_map(|(_, scope)| scope.ranges.clone()));
            for (_, scope) in &mut all {
                scope.ranges.clone_from(&ranges);
            }
            let mut all = all.into_iter();
            subnet.dhcp = all.next();
            subnet.other_dhcp = all.collect();
        }
    }

    /// Reports how the servers of each subnet differ. Hosts must have their identifiers.
    pub(super) fn compare_dhcp_partners(&mut self, exports: &[Export]) {
        let mut groups = SortedSet::new();
        for subnet in self.subnets.values().filter(|subnet| !subnet.other_dhcp.is_empty()) {
            let (_, active) = subnet.dhcp.as_ref().expect("one server is active");
            for (_, other) in &subnet.other_dhcp {
                self.findings.compare_options(active, other);
                self.findings.compare_reservations(exports, active, other);
            }
            if subnet.differing_dhcp().len() > OTHER_SERVERS_MAX {
                let what = format!(
                    "{} has too many DHCP servers to simulate each one's options",
                    subnet.prefix
                );
                self.findings.add_unchecked(what, OVERLAPPING_SITES_HINT);
            }
            let servers = SortedSet::from_iter(subnet.all_dhcp().map(|(server, scope)| {
                format!("{} ({})", self.machines[server].id, scope.at.file)
            }));
            groups.insert(match &Vec::from_iter(servers)[..] {
                [one, other] => format!("{one} and {other}"),
                many => abbreviate_list(many),
            });
        }
        if !groups.is_empty() {
            self.findings.caveats.push(format!(
                "the DHCP servers {} share a subnet; each is simulated alone with its own options, \
                 and DHCP failover is not simulated",
                abbreviate_list(groups)
            ));
        }
    }

    /// Reports the servers that name WINS servers, but of which no scope is in the scenario. A
    /// checklist has no steps for them.
    pub(super) fn report_unsimulated_dhcp(&mut self) {
        let simulated = self.dhcp_servers();
        // A second export of a simulated server has no host of its own.
        let is_repeated = |scope: &ScopeFact| {
            let subnet = self.subnets.get(&scope.subnet.network());
            scope.active
                && (scope.kind != ScopeKind::Lan
                    || subnet.is_some_and(|subnet| subnet.prefix == scope.subnet))
        };
        let mut places = Vec::new();
        for fact in self.dhcp_facts.iter().filter(|fact| !fact.scopes.is_empty()) {
            let has_host =
                matches!(fact.server, Some(MachineRef::Address(host)) if simulated.contains(&host));
            if !has_host && !fact.scopes.iter().any(is_repeated) {
                let with_wins =
                    fact.statements.iter().filter(|statement| statement.options.wins.is_some());
                places.extend(with_wins.map(|statement| &statement.at));
            }
        }
        if !places.is_empty() {
            let what = format!(
                "option 44 in {} is on a DHCP server whose scopes are all inactive, or have another \
                 mask than in another file",
                abbreviate_list(places)
            );
            let remedy =
                "change the option by hand, because the checklist has no step for that server";
            self.findings.warnings.push(format!("{what}; {remedy}"));
            self.findings.add_unchecked(what, remedy);
        }
    }

    /// Reports the relationships that contradict each other, or of which a server was not imported.
    pub(super) fn check_dhcp_relationships(&mut self, exports: &[Export]) {
        let mut incomplete: SortedMap<_, Vec<Ipv4Addr>> = SortedMap::new();
        for (network, facts) in relationships_by_scope(exports) {
            for other in &facts[1..] {
                if let Some(why) = contradiction(facts[0], other) {
                    self.findings.conflicts.insert(format!(
                        "the DHCP failover settings in {} and {} {why}; check that these servers \
                         are partners",
                        facts[0].at, other.at
                    ));
                }
            }
            let imported =
                self.subnets.get(&network).into_iter().flat_map(ImportedSubnet::all_dhcp);
            let imported = Vec::from_iter(imported.map(|(server, _)| *server));
            // The servers are counted, because most exports do not name their own server.
            if imported.len() >= facts[0].size() {
                continue;
            }
            let mut missing = SortedSet::new();
            for partner in facts.iter().flat_map(|fact| &fact.partners) {
                let (address, text) = match partner {
                    MachineRef::Address(address) => (Some(*address), address.to_string()),
                    MachineRef::Name(name) => (self.address_of(name), name.clone()),
                };
                if address.is_none_or(|own| !imported.contains(&self.primary_address(own))) {
                    missing.insert(text);
                }
            }
            let mut partner = Vec::from_iter(missing).join(" or ");
            if partner.is_empty() {
                partner = format!("of the relationship in {}", facts[0].at);
            }
            if let Some(&server) = imported.first() {
                self.missing_partners.entry(server).or_default().insert(partner.clone());
            }
            incomplete.entry(partner).or_default().push(network);
        }
        for (partner, networks) in incomplete {
            let what = format!(
                "the export of the DHCP failover partner {partner} is missing, or has no active \
                 scope for {}",
                abbreviate_list(networks)
            );
            let remedy = "import it too, because partners do not share their options, and its clients may \
                          need other steps";
            self.findings.warnings.push(format!("{what}; {remedy}"));
            self.findings.add_unchecked(what, remedy);
        }
    }
}

impl Findings {
    /// Reports how two scopes of one subnet share its addresses, if no source says that their
    /// servers are partners.
    pub(super) fn compare_ranges(&mut self, one: &ScopeFact, other: &ScopeFact, may_be_pair: bool) {
        let subnet = one.subnet;
        let both = format!("{} and {}", one.at, other.at);
        let is_shared = subtract_ranges(&other.ranges, &one.ranges) != other.ranges;
        let has_other_router =
            one.options.router.zip(other.options.router).is_some_and(|(a, b)| a != b);
        if has_other_router || is_shared && !may_be_pair {
            self.conflicts
                .insert(format!("{subnet} is leased by both {both}; {OVERLAPPING_SITES_HINT}"));
        } else if is_shared {
            self.guesses.push(format!(
                "{both} lease the same addresses of {subnet}, so they are taken for failover \
                 partners. Add the output of `Get-DhcpServerv4Failover`; {OVERLAPPING_SITES_HINT}"
            ));
        } else if !other.ranges.is_empty() {
            self.guesses.push(format!(
                "{both} split the subnet {subnet}; the scenario gives both ranges to one server"
            ));
        }
    }

    fn compare_options(&mut self, one: &ScopeFact, other: &ScopeFact) {
        let [first, second] = [one, other].map(|ScopeFact { options, .. }| {
            let lease = options.lease.map(|time| time.to_exact_string());
            describe_options(options).into_iter().chain([("lease duration", lease)])
        });
        for ((what, first), (_, second)) in first.zip(second) {
            let [first, second] = [first, second]
                .map(|value| value.filter(|text| !text.is_empty()).unwrap_or("not set".into()));
            if first != second {
                self.simulated_conflicts += usize::from(self.conflicts.insert(format!(
                    "{what} of {}: {first} in {}, but {second} in {}; each server keeps its value",
                    one.subnet, one.at, other.at
                )));
            }
        }
        if !one.has_alternatives_of(other) {
            let what = format!("the options for classes, policies or pools of {}", one.subnet);
            self.add_partner_difference(&what, &one.at, &other.at);
        }
    }

    fn compare_reservations(&mut self, exports: &[Export], one: &ScopeFact, other: &ScopeFact) {
        let [first, second] = [one, other].map(|scope| {
            let servers = exports.iter().flat_map(|export| &export.dhcp);
            let own = servers.filter(|server| server.scopes.iter().any(|own| own.at == scope.at));
            let hosts = own.flat_map(|server| &server.reservations);
            let hosts = hosts.filter(|host| scope.subnet.contains(host.address));
            SortedMap::from_iter(hosts.map(|host| (host.address, &host.options)))
        });
        let mut differing = SortedSet::from_iter(first.keys().chain(second.keys()));
        differing.retain(|&address| {
            let (Some(first), Some(second)) = (first.get(address), second.get(address)) else {
                return true;
            };
            // A reservation holds only how it differs from its scope, and the scopes may differ.
            describe_options(first) != describe_options(second)
                && describe_options(&first.or(&one.options))
                    != describe_options(&second.or(&other.options))
        });
        // A capture, which has no line numbers, does not show reservations.
        if !differing.is_empty() && one.at.has_line() && other.at.has_line() {
            let what = format!("the reservations of {}", abbreviate_list(differing));
            self.add_partner_difference(&what, &one.at, &other.at);
        }
    }

    /// Records a difference between two DHCP servers that the scenario does not fully simulate.
    fn add_partner_difference(&mut self, what: &str, one: &Citation, other: &Citation) {
        self.conflicts.insert(format!(
            "{what} differ between {one} and {other}; make them equal, and import again"
        ));
    }
}

impl FailoverFact {
    /// Returns the number of servers in the relationship.
    fn size(&self) -> usize {
        1 + self.partners.len().max(1)
    }

    /// Returns the servers that the source names.
    pub(super) fn members(&self) -> impl Iterator<Item = &MachineRef> {
        self.own.iter().chain(&self.partners)
    }
}

/// Returns the relationships by the network address of each of their scopes.
fn relationships_by_scope(exports: &[Export]) -> SortedMap<Ipv4Addr, Vec<&FailoverFact>> {
    let mut all: SortedMap<_, Vec<_>> = SortedMap::new();
    for fact in exports.iter().flat_map(|export| &export.failover) {
        for &network in &fact.scopes {
            all.entry(network).or_default().push(fact);
        }
    }
    all
}

/// Returns the reason why two descriptions of a scope's relationship cannot both be right.
fn contradiction(one: &FailoverFact, other: &FailoverFact) -> Option<&'static str> {
    // One side may give the name of a server, and the other side its address.
    let members = SortedSet::from_iter(one.members().chain(other.members()));
    let names = members.iter().filter(|member| matches!(member, MachineRef::Name(_))).count();
    if names.max(members.len() - names) > one.size().min(other.size()) {
        return Some("name different servers");
    }
    let has_same_role = one.is_primary.is_some() && one.is_primary == other.is_primary;
    (has_same_role && one.partners != other.partners).then_some("give both servers the same role")
}
