//! Determines the subnets: first those given by DHCP scopes and masks, then guessed ones until
//! every host has a subnet.

use super::types::{ImportedNetwork, ImportedSubnet, comma_list, is_usable};
use crate::facts::addresses::{merge_ranges, next_address, subtract_ranges};
use crate::facts::{Citation, DhcpServerFact, Export, OptionFacts, ScopeFact, ScopeKind};
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedSet, sorted_by_key};

/// The preferred prefix length of a guessed subnet.
const DEFAULT_PREFIX_LEN: u8 = 24;
const PREFIX_LEN_MIN: u8 = 8;
/// The longest prefix that leaves room for a host and a router.
const PREFIX_LEN_MAX: u8 = 30;
pub(super) const OVERLAPPING_SITES_HINT: &str = "if two subnets use the same addresses, import \
    each site separately, because addresses in a scenario must be unique";

impl ImportedNetwork {
    pub(super) fn add_known_subnets(&mut self, exports: &[Export]) {
        let mut known = Vec::new();
        for (index, fact) in self.dhcp_facts.clone().iter().enumerate() {
            for scope in
                fact.scopes.iter().filter(|scope| scope.active && scope.kind == ScopeKind::Lan)
            {
                if !self.add_subnet(scope.subnet, &scope.at) {
                    continue;
                }
                let options = scope.options.or(&fact.options);
                let ranges = subtract_ranges(&scope.ranges, &scope.excluded);
                let scope = ScopeFact { options, ranges, excluded: Vec::new(), ..scope.clone() };
                // A second export of the same server may repeat a scope. Two files that name no
                // server may come from different, identically configured servers.
                let file = fact.server.is_none().then_some(&fact.at.file);
                let key =
                    (&fact.server, file, ScopeFact { at: Citation::default(), ..scope.clone() });
                if known.contains(&key) {
                    continue;
                }
                known.push(key);

                let server = match self.server_in_other_source(fact, &scope) {
                    Some(server) => server,
                    None => self.locate_dhcp_server(index),
                };
                self.place_dhcp_server(index, server);
                self.add_scope(server, scope);
            }
        }

        let servers = exports.iter().flat_map(|export| &export.dhcp);
        let scopes = servers.flat_map(|server| &server.scopes);
        for scope in scopes.filter(|scope| !scope.active) {
            self.add_subnet(scope.subnet, &scope.at);
        }
        self.add_masks(exports);
    }

    /// Returns the known server that `scope` probably describes too: a capture (which has no line
    /// numbers) shows an address, and a configuration does not.
    fn server_in_other_source(&self, fact: &DhcpServerFact, scope: &ScopeFact) -> Option<Ipv4Addr> {
        let candidates =
            self.subnets[&scope.subnet.network()].all_dhcp().filter(|(server, known)| {
                !known.at.has_line() && fact.server.is_none()
                    || !scope.at.has_line() && self.machines[server].has_placeholder_address()
            });
        candidates.min_by_key(|(_, known)| !known.has_options_of(scope)).map(|(server, _)| *server)
    }

    /// Adds the subnets implied by the clients' subnet masks.
    ///
    /// A captured broadcast address shows where a subnet ends but not where it begins. Therefore,
    /// if several subnets end at the same address, the widest is kept.
    ///
    /// If subnets overlap in any other way, the narrowest is kept, so that simulated broadcasts
    /// never reach further than real ones.
    fn add_masks(&mut self, exports: &[Export]) {
        let mut all = Vec::new();
        for client in exports.iter().flat_map(|export| &export.clients) {
            for &(address, prefix) in &client.addresses {
                // No host has an address that was left out as internal to several computers.
                if let Some(prefix) = prefix
                    && self.is_taken(address)
                {
                    all.push((prefix, &client.at));
                }
            }
        }

        let mut all = sorted_by_key(all, |(prefix, _)| (prefix.broadcast(), prefix.bits()));
        all.dedup_by_key(|(prefix, _)| prefix.broadcast());
        for (prefix, at) in all {
            if !self.overlapping(prefix).any(|known| known.prefix.broadcast() == prefix.broadcast())
            {
                self.add_subnet(prefix, at);
            }
        }
    }

    /// Adds the subnet `prefix`, unless its addresses are unusable or it overlaps a different
    /// subnet. Returns `true` if the subnet was added or was already present.
    fn add_subnet(&mut self, prefix: Prefix, at: &Citation) -> bool {
        let Some(known) = self.overlapping(prefix).next() else {
            if !is_usable(next_address(prefix.network())) {
                return false;
            }
            self.put_subnet(prefix, Some(at.clone()));
            return true;
        };
        let other = known.prefix;
        if other != prefix {
            let by = known.at.clone().unwrap_or_default();
            self.findings.add_conflict(OVERLAPPING_SITES_HINT, (&other, &by), (&prefix, at));
        }
        other == prefix
    }

    pub(super) fn put_subnet(
        &mut self,
        prefix: Prefix,
        at: Option<Citation>,
    ) -> &mut ImportedSubnet {
        let subnet = ImportedSubnet {
            id: String::new(),
            prefix,
            at,
            router: None,
            dhcp: None,
            other_dhcp: Vec::new(),
        };
        self.subnets.insert(prefix.network(), subnet);
        self.subnets.get_mut(&prefix.network()).expect("the subnet was just added")
    }

    pub(super) fn overlapping(&self, prefix: Prefix) -> impl Iterator<Item = &ImportedSubnet> {
        let before = self.subnets.range(..=prefix.broadcast()).rev().map(|(_, subnet)| subnet);
        before.take_while(move |subnet| subnet.prefix.overlaps(prefix))
    }

    /// Adds a scope of `server` to its subnet, or merges it into the scope that the server already
    /// has there.
    fn add_scope(&mut self, server: Ipv4Addr, scope: ScopeFact) {
        let subnet = scope.subnet;
        let home = self.subnets.get_mut(&subnet.network()).expect("the subnet has been added");
        let Some((_, known)) = home.all_dhcp_mut().find(|(own, _)| *own == server) else {
            match home.dhcp {
                None => home.dhcp = Some((server, scope)),
                Some(_) => home.other_dhcp.push((server, scope)),
            }
            return;
        };

        let [taken, other] = [&known.options, &scope.options].map(describe_options);
        for ((what, taken), (_, other)) in taken.into_iter().zip(other) {
            if let (Some(taken), Some(other)) = (taken, other)
                && taken != other
            {
                let what = format_args!("{what} of {subnet}");
                self.findings.add_conflict(what, (&taken, &known.at), (&other, &scope.at));
            }
        }
        self.findings.compare_ranges(known, &scope, false);

        known.options = known.options.or(&scope.options);
        known.origin = known.origin.take().or(scope.origin);
        known.ranges = merge_ranges(known.ranges.iter().chain(&scope.ranges).copied());
        // A captured server has now found its configuration, and must not absorb its partner's too.
        if !known.at.has_line() {
            known.at = scope.at;
        }
    }

    /// Guesses a subnet for every host that has none, and chooses the router address of each subnet.
    pub(super) fn add_other_subnets(&mut self) {
        let taken = SortedSet::from_iter(self.machines.keys().chain(self.adapters.keys()).copied());
        // The subnet of the previous address.
        let mut current: Option<Prefix> = None;
        for &address in &taken {
            if current.is_some_and(|prefix| prefix.contains(address)) {
                continue;
            }
            let known = self.subnet_of(address).map(|subnet| subnet.prefix);
            current = known.filter(|&prefix| has_room(prefix, &taken));
            if current.is_none()
                && let Some(prefix) = self.guess_prefix(address, &taken)
            {
                self.widen(prefix, address);
                current = Some(prefix);
            }
        }

        for subnet in self.subnets.values_mut() {
            let configured = subnet.dhcp.as_ref().and_then(|(_, scope)| scope.options.router);
            subnet.router = configured
                .filter(|router| subnet.prefix.has_host(*router) && !taken.contains(router))
                .or_else(|| first_free(subnet.prefix, &taken));
        }
    }

    /// Chooses a subnet for `address` that is wider than every subnet that it overlaps. Prefers one
    /// that replaces only guessed subnets.
    fn guess_prefix(&self, address: Ipv4Addr, taken: &SortedSet<Ipv4Addr>) -> Option<Prefix> {
        let widening = (PREFIX_LEN_MIN..=DEFAULT_PREFIX_LEN).rev();
        let narrowing = DEFAULT_PREFIX_LEN + 1..=PREFIX_LEN_MAX;
        let mut candidates = widening
            .chain(narrowing)
            .filter_map(|bits| Prefix::new(address, bits))
            .filter(|&new| has_room(new, taken))
            .filter(|&new| self.overlapping(new).all(|old| old.prefix.bits() > new.bits()));
        let replaces_only_guesses =
            |&new: &Prefix| self.overlapping(new).all(|old| old.at.is_none());
        candidates.clone().find(replaces_only_guesses).or_else(|| candidates.next())
    }

    /// Removes adapters so that each host has at most one per subnet, as the simulator requires.
    pub(super) fn drop_second_adapters(&mut self) {
        for (address, machine) in &mut self.machines {
            let subnet = |address: &Ipv4Addr| {
                self.subnets.range(..=*address).next_back().map(|(network, _)| *network)
            };
            let mut seen = SortedSet::from([subnet(address)]);
            machine.extra_addresses.retain(|extra| seen.insert(subnet(extra)));
        }
    }

    /// Adds `prefix` as a guessed subnet for the host at `address`. Existing subnets that lie
    /// within `prefix` are removed.
    fn widen(&mut self, prefix: Prefix, address: Ipv4Addr) {
        let within = self.overlapping(prefix).map(|subnet| (subnet.prefix, subnet.at.clone()));
        for (old, at) in Vec::from_iter(within) {
            self.subnets.remove(&old.network());
            if let Some(at) = at {
                self.findings.conflicts.insert(format!(
                    "{old} in {at} has no room for the computer at {address}; {prefix} is used \
                     instead, without DHCP"
                ));
            }
        }
        self.put_subnet(prefix, None);
    }
}

/// Returns the title and value of each option that affects name resolution.
pub(super) fn describe_options(options: &OptionFacts) -> [(&'static str, Option<String>); 7] {
    [
        ("WINS servers", options.wins.as_ref().map(comma_list)),
        ("node type", options.node_type.map(|node_type| format!("{node_type:?}"))),
        ("NetBIOS", options.netbios.map(|is_on| is_on.to_string())),
        ("NetBIOS scope", options.netbios_scope.as_ref().map(|scope| scope.text().to_string())),
        ("router", options.router.map(|router| router.to_string())),
        ("DNS servers", options.dns.as_ref().map(comma_list)),
        ("DNS domain", options.domain.clone()),
    ]
}

/// Returns `true` if `prefix` can be the subnet of the `taken` addresses that lie within it.
fn has_room(prefix: Prefix, taken: &SortedSet<Ipv4Addr>) -> bool {
    // No host may have the network or broadcast address, and the router needs a free address.
    !taken.contains(&prefix.network())
        && !taken.contains(&prefix.broadcast())
        && first_free(prefix, taken).is_some()
}

fn first_free(prefix: Prefix, taken: &SortedSet<Ipv4Addr>) -> Option<Ipv4Addr> {
    (next_address(prefix.network())..prefix.broadcast()).find(|address| !taken.contains(address))
}
