//! Applies what `nbtstat` shows about a client's use of WINS: its counters and its name cache.
//!
//! Neither names the WINS server. Without a server, however, the cached names would fail before a
//! plan starts, and their loss would go unnoticed.

use super::types::{ImportedNetwork, is_usable};
use crate::facts::Export;
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;

impl ImportedNetwork {
    pub(super) fn apply_name_caches(&mut self, exports: &[Export]) {
        let counters = self.apply_wins_counters(exports);
        self.apply_cached_names(exports, &counters);
    }

    /// Applies the clients' counters, and returns for each client whether they show use of WINS.
    fn apply_wins_counters(&mut self, exports: &[Export]) -> SortedMap<Ipv4Addr, bool> {
        let mut counters = SortedMap::new();
        for client in exports.iter().flat_map(|export| &export.clients) {
            let Some(&(address, _)) = client.addresses.first() else { continue };
            let Some(uses_wins) = client.uses_wins else { continue };
            let address = self.primary_address(address);
            if !is_usable(address) || !self.is_taken(address) {
                continue;
            }
            counters.insert(address, uses_wins);
            self.machine(address).queries_wins |= uses_wins;
            if uses_wins && self.assume_wins_server(address, None).is_none() {
                let by = self.machine(address).settings_at.clone().unwrap_or_default();
                let taken = (&"no WINS server" as _, &by);
                let other = (&"uses WINS" as _, &client.at);
                self.findings.add_conflict(address, taken, other);
            }
        }
        counters
    }

    /// Assumes that a client uses WINS if it has cached a name from another subnet, unless its
    /// `counters` show otherwise.
    fn apply_cached_names(&mut self, exports: &[Export], counters: &SortedMap<Ipv4Addr, bool>) {
        let answers = exports.iter().flat_map(|export| &export.answers);
        let answers = answers.filter_map(|answer| Some((&answer.at, *answer.addresses.first()?)));
        let answers = SortedMap::from_iter(answers);
        // Captured lookups have no line numbers.
        for lookup in
            exports.iter().flat_map(|export| &export.lookups).filter(|lookup| lookup.at.has_line())
        {
            let client = self.primary_address(lookup.client);
            let Some(&holder) = answers.get(&lookup.at) else { continue };
            let is_near = match self.subnet_of(client) {
                Some(subnet) => subnet.prefix.contains(holder),
                None => client.octets()[..3] == holder.octets()[..3],
            };
            if !self.is_taken(client) || is_near || counters.get(&client) == Some(&false) {
                continue;
            }
            let server = self.assume_wins_server(client, None);
            // A database shows which names are registered.
            if server.is_some() && !self.has_database && self.is_taken(holder) {
                self.assume_wins_server(holder, server);
            }
        }
    }

    /// Returns the first WINS server of the host at `address`, or `None` if the host is known to
    /// have none.
    ///
    /// If no source states the host's servers, the host is given `likely`, or else the first known
    /// server, or else a placeholder.
    fn assume_wins_server(
        &mut self,
        address: Ipv4Addr,
        likely: Option<Ipv4Addr>,
    ) -> Option<Ipv4Addr> {
        let host = self.machine(address);
        if let Some(servers) = &host.options.wins {
            return servers.first().copied();
        } else if host.owner.is_some() {
            return host.owner;
        }
        let leased =
            self.scope_at(address).and_then(|scope| scope.options.wins.as_ref()?.first().copied());
        let known = leased.or(likely).or(self.live_servers().next());
        let server = known.unwrap_or_else(|| self.add_placeholder_host("wins"));
        if known.is_none() {
            self.server(server);
        }
        let host = self.machine(address);
        host.options.wins = Some(vec![server]);
        host.guessed.insert("nbt.servers", "nbtstat shows that WINS is used, but not which server");
        Some(server)
    }
}
