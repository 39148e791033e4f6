//! Writes the hosts and subnets: the nodes, and the witness, clients and DNS server that no export shows.

use super::groups::ImportedGroup;
use super::quorum::{Quorum, Version};
use super::resources::add_slow_start;
use super::tables::Table;
use super::{Draft, SETTLED, guesses};
use crate::facts::Property;
use crate::text::page::toml_string;
use winstorm_base::unique_in_order;
use winstorm_language::document::{quoted_key, quoted_list};

/// The longest prefix that is taken to have room for clients beside the nodes.
const SHARED_BITS_MAX: u8 = 26;
/// The DNS domain of a cluster whose own is unknown.
const GUESSED_DOMAIN: &str = "corp.example";

/// The resolver settings that all hosts share.
struct Resolver {
    server: String,
    domain: Option<String>,
}

impl Draft<'_> {
    pub(super) fn add_surroundings(&mut self, quorum: &Quorum, groups: &[ImportedGroup]) {
        // These tables hold the most important guesses, so they go before those of the groups.
        let group_tables = std::mem::take(&mut self.tables);
        let domain = self.description.cluster.name_in(Property::Domain);
        let resolver = Resolver {
            server: self.computers.computer("dns", ""),
            domain: domain.map(|domain| domain.0.to_lowercase()),
        };
        let office = self.office_subnet();
        self.add_witness_host(quorum, office);
        self.add_nodes(quorum, &resolver);
        self.tables.extend(group_tables);
        self.add_clients(groups, office, &resolver);

        let mut server = self.host(&resolver.server, office, guesses::DNS_SERVERS);
        server.set("profile", quorum.version.profile());
        server
            .set("dns_server.zones", format!("[{{ name = {} }}]", toml_string(resolver.domain())));
        self.tables.push(server);
        self.add_subnets();
    }

    /// Returns the subnet of the clients: that of the nodes if they have only one, and otherwise a new one.
    fn office_subnet(&mut self) -> usize {
        let subnets = &self.networks.subnets;
        let mut public = subnets.iter().filter(|subnet| !subnet.is_internal);
        match (public.next().and_then(|subnet| subnet.prefix), public.next()) {
            (Some(prefix), None) if prefix.bits() <= SHARED_BITS_MAX => self.networks.home(0),
            _ => self.networks.add_guessed("office"),
        }
    }

    fn host(&self, key: &str, subnet: usize, guess: guesses::Guess) -> Table {
        let mut table = Table::new(format!("host.{}", quoted_key(key)));
        table.string("on", &self.networks.subnets[subnet].key).guessed(guess);
        table
    }

    /// Puts a file share beside the nodes whose subnet has its address, or else in the site of the main node,
    /// as is common. A cloud witness is behind the router.
    fn add_witness_host(&mut self, quorum: &Quorum, office: usize) {
        let Some(key) = &quorum.witness_host else { return };
        let home = quorum.witness_address.and_then(|address| self.networks.containing(address));
        let neighbor =
            (0..self.node_keys.len()).find(|&node| Some(self.networks.home(node)) == home);
        let subnet = match neighbor {
            Some(node) => self.networks.home(node),
            None if quorum.has_cloud_witness() => self.networks.add_guessed("internet"),
            None => office,
        };
        let mut table = self.host(key, subnet, guesses::WITNESS_PLACE);
        let node = neighbor.unwrap_or(quorum.main_node);
        if let Some(address) = quorum.witness_address.filter(|_| neighbor.is_some()) {
            table.string("address", address);
        }
        let site_of = |node: usize| quorum.sites[node].clone().or(self.guessed_site(quorum, node));
        if let Some(site) = site_of(node).filter(|_| !quorum.has_cloud_witness()) {
            table.string("site", &site).guessed(guesses::WITNESS_PLACE);
            for other in unique_in_order((0..self.node_keys.len()).filter_map(site_of)) {
                // An address shows the site, unless the subnet spans several.
                if other != site && (neighbor.is_none() || self.networks.homes().len() == 1) {
                    let condition = format!("the witness is in site {other}");
                    table.otherwise(guesses::WITNESS_PLACE, &condition, "site", toml_string(other));
                }
            }
        }
        table.set("profile", quorum.version.profile());
        self.tables.push(table);
    }

    /// Returns the site of `node` in a cluster that spans subnets, but has no sites of its own.
    fn guessed_site(&self, quorum: &Quorum, node: usize) -> Option<String> {
        let is_guessed =
            self.networks.homes().len() > 1 && quorum.sites.iter().all(Option::is_none);
        is_guessed.then(|| self.networks.subnets[self.networks.home(node)].key.clone())
    }

    /// Writes one template for all nodes, so that each guess is in one place, and a table for each node
    /// with what differs.
    fn add_nodes(&mut self, quorum: &Quorum, resolver: &Resolver) {
        let mut shared = Table::new(match &self.node_keys[..] {
            [only] => format!("host.{}", quoted_key(only)),
            keys => format!("host.\"{{{}}}\"", keys.join(",")),
        });
        shared.string("on", &self.networks.subnets[self.networks.home(0)].key);
        // Hosts without an address get theirs before those of single nodes are read, and might take them.
        // Such hosts are beside the nodes only if all nodes have the same home.
        let has_one_home = self.networks.homes().len() == 1;
        if has_one_home {
            let adapters = self.networks.adapters.iter().map(|adapters| adapters[0]);
            shared.set("address", quoted_list(adapters.clone().map(|adapter| adapter.address)));
            shared
                .guessed_if(adapters.clone().any(|adapter| adapter.is_guessed), guesses::ADAPTERS);
        }
        shared
            .set("profile", quorum.version.profile())
            .guessed_if(quorum.is_version_guessed, guesses::VERSION);
        if quorum.is_version_guessed {
            // Both have every key that the guessed version has, but other defaults.
            let other =
                if quorum.version > Version::W2016 { Version::W2016 } else { Version::W2019 };
            let condition = format!("the nodes run {}", other.title());
            shared.otherwise(guesses::VERSION, &condition, "profile", other.profile());
        }
        for (service, starts_in) in &self.services {
            let key = format!("service.{}.starts_in", quoted_key(service));
            shared.string(&key, starts_in).guessed(guesses::START_TIME);
            add_slow_start(&mut shared, &key);
        }
        resolver.write(&mut shared);

        let mut tables = vec![shared];
        for (node, key) in self.node_keys.iter().enumerate() {
            if self.node_keys.len() > 1 {
                tables.push(Table::new(format!("host.{}", quoted_key(key))));
            }
            let table = tables.last_mut().expect("the template comes first");
            if quorum.down_nodes.contains(&node) {
                table.string("boot", "off");
            }
            for (index, adapter) in self.networks.adapters[node].iter().enumerate() {
                let subnet = &self.networks.subnets[adapter.subnet].key;
                match index {
                    0 if has_one_home => continue,
                    0 => table.string("on", subnet).string("address", adapter.address),
                    _ => table.string(&format!("also_on.{}", quoted_key(subnet)), adapter.address),
                };
                table.guessed_if(adapter.is_guessed, guesses::ADAPTERS);
            }
            if let Some(site) = self.guessed_site(quorum, node) {
                table.string("site", site).guessed(guesses::SITES);
            }
        }
        self.tables.extend(tables);
    }

    fn add_clients(&mut self, groups: &[ImportedGroup], office: usize, resolver: &Resolver) {
        if groups.iter().all(|group| group.network_name.is_none()) {
            return self
                .warnings
                .push("no group has a network name, so the scenario has no clients".into());
        }
        let host = self.computers.computer("client", "");
        for group in groups {
            let Some(name) = &group.network_name else { continue };
            let mut table =
                Table::new(format!("workload.{}", quoted_key(&format!("{}-clients", group.key))));
            let client = if group.is_sql_server { "windows-odbc" } else { "windows-smb" };
            table.string("connections.client", client).guessed(guesses::CLIENTS);
            if group.is_sql_server {
                let key = "connections.multi_subnet_failover";
                table.set(key, false).guessed(guesses::CLIENTS);
                if self.networks.homes().len() > 1 {
                    table.otherwise(
                        guesses::CLIENTS,
                        "the clients set MultiSubnetFailover",
                        key,
                        true,
                    );
                }
            }
            table.string("connections.hosts", &host).string("connections.to", name);
            table.string("connections.from", SETTLED).set("estimated", true);
            self.tables.push(table);
        }
        let mut table = self.host(&host, office, guesses::CLIENTS);
        table.string("profile", "w11");
        resolver.write(&mut table);
        self.tables.push(table);
    }

    fn add_subnets(&mut self) {
        let mut table = Table::new("subnet".into());
        let mut routed = Vec::new();
        for (index, subnet) in self.networks.subnets.iter().enumerate() {
            let node_count = self.networks.node_count(index);
            let prefix = subnet.prefix.expect("every subnet has a prefix by now");
            // A guessed subnet without nodes was added for the clients or the witness.
            let guess = if node_count == 0 { guesses::OTHER_SUBNETS } else { guesses::SUBNETS };
            table.string(&quoted_key(&subnet.key), prefix).guessed_if(subnet.is_guessed, guess);
            // A private network that reaches only some nodes is of use only if it is routed.
            if !subnet.is_internal || (1..self.node_keys.len()).contains(&node_count) {
                routed.push(index);
            }
        }
        if routed.len() > 1 {
            // The name labels the router's row in a survival table as a guess.
            let mut router = Table::new("router.guessed".into());
            let keys = routed.iter().map(|&subnet| &self.networks.subnets[subnet].key);
            router.set("on", quoted_list(keys)).guessed(guesses::ROUTERS);
            // A node may have the first address, which the router would take.
            for subnet in routed {
                if self.networks.node_count(subnet) > 0 {
                    let key =
                        format!("addresses.{}", quoted_key(&self.networks.subnets[subnet].key));
                    router.string(&key, self.networks.free_address(subnet));
                }
            }
            self.tables.push(router);
        }
        self.tables.push(table);
    }
}

impl Resolver {
    fn domain(&self) -> &str {
        self.domain.as_deref().unwrap_or(GUESSED_DOMAIN)
    }

    fn write(&self, table: &mut Table) {
        table.set("dns.servers", quoted_list([&self.server])).guessed(guesses::DNS_SERVERS);
        table
            .string("dns.domain", self.domain())
            .guessed_if(self.domain.is_none(), guesses::DOMAIN);
    }
}
