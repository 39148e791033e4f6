//! Writes the guesses that could change a result, each with the alternatives to simulate.
//!
//! Every alternative costs one run of each plan, so one guess covers all hosts of its kind. An
//! alternative changes all of them in the same direction, so that the change of one host cannot hide
//! the effect of another. The first alternative of a guess is the pessimistic one, if there is one.

mod dns_servers;
mod options;

pub(super) use options::{OPTION_ALTERNATIVES_MAX, by_kind};

use super::hosts::HostEntry;
use super::page::{TomlWriter, name_text, toml_array, toml_string};
use super::plans::{PlanTimes, workload_name};
use crate::facts::{Export, OptionFacts};
use crate::network::{ImportedHost, ImportedNetwork, ImportedSubnet};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet, unique_in_order};
use winstorm_wire::{NetbiosName, Suffix};

/// The ports of the NetBIOS name service, mDNS and LLMNR.
const LOCAL_LOOKUP_PORTS: &str = "[137, 5353, 5355]";
/// A DNS suffix that no zone has (RFC 2606).
const UNKNOWN_SUFFIX: &str = "unknown.invalid";
/// The maximum number of guessed subnets that are joined to simulate a wider mask. Each broadcast
/// reaches all of them.
const JOINED_SUBNETS_MAX: usize = 16;
/// The label of the fault that keeps hosts of unknown address from hearing each other.
const ISOLATION_LABEL: &str = "unknown-addresses";
const CLIENT_SETTINGS: &str = "`ipconfig /all` on the client";

/// The paths that an alternative sets, each with its value as TOML text. An empty text removes
/// the path.
type Changes = Vec<(String, String)>;

/// An `[[impact.guess]]` entry.
struct Guess {
    unknown: String,
    settled_by: &'static str,
    /// The hosts whose lookups the guess concerns.
    clients: Vec<Ipv4Addr>,
    /// The hosts whose names the guess concerns.
    owners: Vec<Ipv4Addr>,
    alternatives: Vec<Alternative>,
}

/// One way in which a guess may be wrong.
struct Alternative {
    /// The fact that holds instead, such as "the subnet is smaller".
    condition: String,
    changes: Changes,
}

impl Guess {
    fn new(unknown: impl Into<String>, settled_by: &'static str) -> Guess {
        Guess {
            unknown: unknown.into(),
            settled_by,
            clients: Vec::new(),
            owners: Vec::new(),
            alternatives: Vec::new(),
        }
    }

    /// Adds an alternative, unless it changes nothing.
    fn or(mut self, condition: impl Into<String>, changes: Changes) -> Guess {
        if !changes.is_empty() {
            self.alternatives.push(Alternative { condition: condition.into(), changes });
        }
        self
    }
}

/// Derives the guesses from the model.
struct Guesser<'a> {
    network: &'a ImportedNetwork,
    entries: &'a [HostEntry],
    times: PlanTimes,
    /// The hosts that look up names.
    clients: SortedSet<Ipv4Addr>,
    /// The hosts whose names are looked up, with those names.
    owners: SortedMap<Ipv4Addr, Vec<NetbiosName>>,
    /// The WINS, DHCP and DNS servers.
    servers: SortedSet<Ipv4Addr>,
}

impl ImportedNetwork {
    pub(super) fn write_guesses(
        &self,
        exports: &[Export],
        entries: &[HostEntry],
        times: PlanTimes,
        page: &mut TomlWriter,
    ) {
        let guesser = Guesser::new(self, entries, times);
        let unknown_sites = Vec::from_iter(guesser.unknown_sites());
        if !unknown_sites.is_empty() {
            page.line("\n[[fault]]");
            page.mark_guessed(Some("computers of unknown address do not share a subnet"));
            page.string("label", ISOLATION_LABEL);
            page.string("at", "0s");
            page.set("block", block_local_lookups(unknown_sites.iter().map(|subnet| &subnet.id)));
        }
        let mut guesses = vec![
            guesser.dhcp_servers(),
            guesser.old_systems(),
            guesser.silent_devices(),
            guesser.masks(),
            guesser.addresses(&unknown_sites),
            guesser.dns_settings(),
            guesser.static_settings(),
            guesser.wins_servers(),
            guesser.dns_software(),
            guesser.dns_data(),
            guesser.disputed_records(),
            guesser.dynamic_updates(exports),
            guesser.programs(),
            guesser.unix_programs(),
        ];
        guesses.extend(guesser.local_files().into_iter().chain(guesser.options()));
        guesses.retain(|guess| {
            !guess.alternatives.is_empty() && guess.clients.len() + guess.owners.len() > 0
        });
        if !guesses.is_empty() {
            page.heading("Guesses that could change a result (delete those that you have settled)");
        }
        for guess in &guesses {
            guesser.write(guess, page);
        }
    }
}

impl<'a> Guesser<'a> {
    fn new(network: &'a ImportedNetwork, entries: &'a [HostEntry], times: PlanTimes) -> Self {
        let clients = network.demands.iter().flat_map(|demand| &demand.hosts).copied().collect();
        let wanted = network.demands.iter().flat_map(|demand| &demand.names);
        let wanted =
            SortedMap::from_iter(wanted.map(|name| (name.with_suffix(Suffix::WORKSTATION), *name)));
        let mut owners = SortedMap::new();
        for (&address, host) in &network.machines {
            let own = host.names_of_kind(false).copied().chain(host.computer);
            let own = own.chain(host.controlled_domain());
            let asked = own.filter_map(|name| wanted.get(&name.with_suffix(Suffix::WORKSTATION)));
            let asked = unique_in_order(asked.copied());
            if !asked.is_empty() {
                owners.insert(address, asked);
            }
        }
        Guesser { network, entries, times, clients, owners, servers: network.infrastructure() }
    }

    fn write(&self, guess: &Guess, page: &mut TomlWriter) {
        page.line("\n[[impact.guess]]");
        page.string("unknown", &guess.unknown);
        page.string("settled_by", guess.settled_by);
        page.list("hosts", self.network.host_texts(guess.clients.iter().copied()));
        let names = SortedSet::from_iter(guess.owners.iter().flat_map(|owner| &self.owners[owner]));
        page.list("names", names.into_iter().map(|name| name_text(name, self.network.code_page)));
        for Alternative { condition, changes } in &guess.alternatives {
            page.line(format_args!("[impact.guess.alternatives.{}]", toml_string(condition)));
            let (removed, set): (Vec<_>, Vec<_>) =
                changes.iter().partition(|(_, value)| value.is_empty());
            page.list("remove", removed.iter().map(|(path, _)| toml_string(path)));
            for (path, value) in set {
                page.set(&toml_string(path), value);
            }
        }
    }

    /// Returns the clients that `wanted` accepts.
    fn clients(&self, wanted: impl Fn(Ipv4Addr, &ImportedHost) -> bool) -> Vec<Ipv4Addr> {
        self.clients
            .iter()
            .copied()
            .filter(|address| wanted(*address, &self.network.machines[address]))
            .collect()
    }

    /// Returns the owners of looked-up names that `wanted` accepts.
    fn owners(&self, wanted: impl Fn(Ipv4Addr, &ImportedHost) -> bool) -> Vec<Ipv4Addr> {
        self.owners
            .keys()
            .copied()
            .filter(|address| wanted(*address, &self.network.machines[address]))
            .collect()
    }

    /// Returns the changes to every entry that contains one of the sorted `hosts`. `keys` returns
    /// the keys and values for the first such host of an entry.
    fn in_entries(&self, hosts: &[Ipv4Addr], keys: impl Fn(Ipv4Addr) -> Changes) -> Changes {
        let mut changes = Vec::new();
        for HostEntry { template, .. } in self.entries {
            let first = template.hosts.iter().find(|host| hosts.binary_search(host).is_ok());
            let Some(&host) = first else { continue };
            for (key, value) in keys(host) {
                changes.push((format!("host.{}.{key}", template.text), value));
            }
        }
        changes
    }

    /// Returns a guess about the clients whose scenario key `key` is guessed. Its one alternative
    /// sets `keys` on these clients.
    fn about_key(&self, key: &str, guess: Guess, condition: &str, keys: &[(&str, &str)]) -> Guess {
        let clients = self.clients(|_, host| host.guess(key).is_some());
        let keys = |_| keys.iter().map(|&(key, value)| (key.into(), value.into())).collect();
        let changes = self.in_entries(&clients, keys);
        Guess { clients, ..guess }.or(condition, changes)
    }

    /// Returns `true` if nothing shows the operating system of a host that is not a server.
    fn is_unknown_system(&self, address: Ipv4Addr, host: &ImportedHost) -> bool {
        host.guess("profile").is_some()
            && !self.servers.contains(&address)
            && host.controlled_domain().is_none()
    }

    /// Windows NT 4.0 does not use DNS for file sharing. It registers suffix 03, so a host whose
    /// registrations are known and lack that suffix runs something else.
    fn old_systems(&self) -> Guess {
        let clients = self.clients(|address, host| {
            self.is_unknown_system(address, host)
                && (host.has_suffix(Suffix::MESSENGER) || host.owner.is_none())
        });
        let changes = self.in_entries(&clients, |_| vec![("profile".into(), toml_string("nt40"))]);
        Guess { clients, ..Guess::new("the operating system of clients", "`ver` on the client") }
            .or("the client is older than Windows 2000", changes)
    }

    /// A printer or a host behind a firewall may register with WINS and still ignore broadcasts.
    fn silent_devices(&self) -> Guess {
        let subnet = |address| self.network.subnet_of(address).map(|subnet| subnet.prefix);
        let with_clients = SortedSet::from_iter(self.clients.iter().map(|client| subnet(*client)));
        let owners = self.owners(|address, host| {
            let mut adapters = host.extra_addresses.iter().copied().chain([address]);
            self.is_unknown_system(address, host)
                && !host.has_suffix(Suffix::MESSENGER)
                && adapters.any(|adapter| with_clients.contains(&subnet(adapter)))
        });
        let changes =
            blocking("silent-devices", owners.iter().map(|owner| &self.network.machines[owner].id));
        let settled_by = "`nmblookup NAME` or a packet capture on the device's subnet";
        Guess { owners, ..Guess::new("whether devices answer broadcasts", settled_by) }
            .or("the device ignores broadcasts", changes)
    }

    fn is_unknown_site(&self, subnet: &ImportedSubnet) -> bool {
        let mut hosts = self.network.machines_on(subnet.prefix);
        subnet.at.is_none() && hosts.any(|(_, host)| host.guess("address").is_some())
    }

    /// Returns the subnets of placeholder addresses in which one host could answer the broadcast of
    /// another. Without WINS, such hosts must share a subnet to find each other at all.
    fn unknown_sites(&self) -> impl Iterator<Item = &'a ImportedSubnet> {
        let has_wins = self.network.live_servers().next().is_some();
        self.network.subnets.values().filter(move |subnet| {
            let range = || subnet.prefix.network()..=subnet.prefix.broadcast();
            has_wins
                && self.is_unknown_site(subnet)
                && self.clients.range(range()).next().is_some()
                && self.owners.range(range()).next().is_some()
        })
    }

    fn masks(&self) -> Guess {
        let is_guessed =
            |subnet: &&ImportedSubnet| subnet.at.is_none() && !self.is_unknown_site(subnet);
        let is_on_guessed =
            |address, _: &ImportedHost| self.network.subnet_of(address).iter().any(is_guessed);
        let clients = self.clients(is_on_guessed);
        let owners = self.owners(is_on_guessed);
        let of_clients = self.subnets_of(&clients);
        let of_owners = self.subnets_of(&owners);
        let has_owner = |subnet: &ImportedSubnet| of_owners.contains_key(&subnet.prefix.network());
        let shared = of_clients.values().filter(|subnet| has_owner(subnet));
        let narrower = blocking("narrower-masks", shared.map(|subnet| &subnet.id));

        // Subnets count as neighbors if they are in the same /16.
        let mut neighbors: SortedMap<u32, Vec<&ImportedSubnet>> = SortedMap::new();
        for subnet in self.subnets_of(&[&clients[..], &owners].concat()).into_values() {
            neighbors.entry(subnet.prefix.network().to_bits() >> 16).or_default().push(subnet);
        }
        let groups = neighbors
            .values()
            .flat_map(|subnets| subnets.chunks(JOINED_SUBNETS_MAX))
            .filter(|group| group.iter().copied().any(has_owner));
        let mut wider = Vec::new();
        for (number, group) in (1..).zip(groups) {
            wider.extend(self.joining(&format!("wider-{number}"), group));
        }
        let settled_by = "the DHCP configuration or `ipconfig /all`";
        Guess { clients, ..Guess::new("the subnet masks", settled_by) }
            .or("the subnet is smaller", narrower)
            .or("the subnet is larger", wider)
    }

    fn addresses(&self, isolated: &[&ImportedSubnet]) -> Guess {
        let is_unknown = |_, host: &ImportedHost| host.guess("address").is_some();
        let clients = self.clients(is_unknown);
        let owners = self.owners(is_unknown);
        let mut near = [&clients[..], &owners].concat();
        if !clients.is_empty() {
            near.extend(self.owners.keys());
        }
        if !owners.is_empty() {
            near.extend(&self.clients);
        }
        let mut changes =
            self.joining("nearby", &Vec::from_iter(self.subnets_of(&near).into_values()));
        if !isolated.is_empty() {
            changes.push((format!("fault.{ISOLATION_LABEL}"), String::new()));
        }
        let guess = Guess::new("the subnets of computers of unknown address", "`ipconfig /all`");
        Guess { clients, owners, ..guess }.or("both computers are on the same subnet", changes)
    }

    /// Returns the subnets of `hosts` by network address.
    fn subnets_of(&self, hosts: &[Ipv4Addr]) -> SortedMap<Ipv4Addr, &'a ImportedSubnet> {
        let subnets = hosts.iter().filter_map(|host| self.network.subnet_of(*host));
        subnets.map(|subnet| (subnet.prefix.network(), subnet)).collect()
    }

    /// Returns the changes that let broadcasts pass between `subnets`, through a router that starts
    /// only after all hosts have their leases.
    fn joining(&self, purpose: &str, subnets: &[&ImportedSubnet]) -> Changes {
        let has_room = |subnet: &&&ImportedSubnet| {
            let (first, last) = (subnet.prefix.network(), subnet.prefix.broadcast());
            let taken = self.network.machines_on(subnet.prefix).count()
                + self.network.adapters.range(first..=last).count();
            // The broadcast address, the usual router, and this router and its like need room too.
            taken + 4 <= (last.to_bits() - first.to_bits()) as usize
        };
        let on =
            Vec::from_iter(subnets.iter().filter(has_room).map(|subnet| toml_string(&subnet.id)));
        if on.len() < 2 {
            return Vec::new();
        }
        // No identifier of a host or subnet contains two hyphens in a row.
        let name = format!("if--{purpose}");
        let lasts = toml_string(self.times.workload_start.to_exact_string());
        let down = format!("{{ at = \"0s\", lasts = {lasts}, router_down = \"{name}\" }}");
        let router = format!("{{ on = {}, forward_broadcasts = true }}", toml_array(on));
        vec![(format!("router.{name}"), router), (format!("fault.{name}-off"), down)]
    }

    fn dns_settings(&self) -> Guess {
        let suffix = toml_string(UNKNOWN_SUFFIX);
        self.about_key(
            "dns",
            Guess::new("the DNS servers and suffixes of clients", "`ipconfig /all` or resolv.conf"),
            "the client has other DNS settings",
            &[("dns.domain", &suffix), ("dns.search", &toml_array([&suffix]))],
        )
    }

    /// A host with a static address keeps its settings when a plan changes the DHCP options.
    fn static_settings(&self) -> Guess {
        let clients = self.clients(|_, host| host.guess("dhcp").is_some());
        let changes = self.in_entries(&clients, |address| {
            let host = &self.network.machines[&address];
            let mut options = OptionFacts { node_type: None, ..self.network.options_at(address) };
            // Samba takes no WINS server from a lease.
            options.wins.take_if(|servers| servers.is_empty() || host.profile == Some("samba"));
            options.dns.take_if(|servers| servers.is_empty());
            self.network.host_changes(host, &options)
        });
        Guess { clients, ..Guess::new("which clients use DHCP", CLIENT_SETTINGS) }
            .or("the client is configured manually", changes)
    }

    fn wins_servers(&self) -> Guess {
        let live = Vec::from_iter(self.network.live_servers());
        let is_guessed =
            |_, host: &ImportedHost| host.guess("nbt.servers").is_some() && host.has_netbios();
        let clients = self.clients(is_guessed);
        let with_other_server = |keeps_own: bool| {
            self.in_entries(&clients, |address| {
                let host = &self.network.machines[&address];
                let own = host.options.wins.iter().flatten().next();
                let other = live.iter().find(|&server| Some(server) != own);
                // The server that owns a host's records is certainly one of its servers.
                if other.is_none() || host.owner.is_some() && !keeps_own {
                    return Vec::new();
                }
                let servers = own.filter(|_| keeps_own).into_iter().chain(other);
                vec![("nbt.servers".into(), self.network.references(servers))]
            })
        };
        let (other, both) = (with_other_server(false), with_other_server(true));
        Guess { clients, ..Guess::new("the WINS servers of clients", CLIENT_SETTINGS) }
            .or("the client uses another WINS server", other)
            .or("the client has a second WINS server", both)
    }

    /// Returns a guess that concerns every lookup.
    fn about_all(&self, unknown: &str, settled_by: &'static str) -> Guess {
        Guess { clients: self.clients(|_, _| true), ..Guess::new(unknown, settled_by) }
    }

    fn programs(&self) -> Guess {
        let clients = self.clients(|_, host| host.guess("lookups.by").is_some());
        // Sets the key `by` to `value` in the clients' workloads in which it is `guessed`.
        let changes = |guessed: Option<&str>, value: &str| {
            let mut changes = Vec::new();
            for (number, demand) in (1..).zip(&self.network.demands) {
                if demand.application == guessed
                    && demand.hosts.iter().any(|host| clients.binary_search(host).is_ok())
                {
                    let path = format!("workload.{}.lookups.by", workload_name(number, demand));
                    changes.push((path, value.to_string()));
                }
            }
            changes
        };
        let only_netbios = changes(None, &toml_string("netbios"));
        let also_dns = changes(Some("netbios"), "");
        let settled_by = "a packet capture of the client's DNS and NetBIOS queries";
        Guess { clients, ..Guess::new("which programs look up the names", settled_by) }
            .or("the program uses only NetBIOS", only_netbios)
            .or("the program also uses DNS", also_dns)
    }

    fn unix_programs(&self) -> Guess {
        let mut clients = SortedSet::new();
        let mut changes = Vec::new();
        for (n, demand) in (1..).zip(&self.network.demands) {
            let Some(other) = demand.other_application else { continue };
            clients.extend(&demand.hosts);
            let path = format!("workload.{}.lookups.by", workload_name(n, demand));
            changes.push((path, toml_string(other)));
        }
        let unknown = "whether Samba or a socket program looks up the names on Linux clients";
        let guess = Guess::new(unknown, "the list of programs that use the name on the client");
        Guess { clients: clients.into_iter().collect(), ..guess }
            .or("a socket program makes the lookup instead of Samba or vice versa", changes)
    }

    /// Returns the guesses about files on the clients.
    fn local_files(&self) -> [Guess; 4] {
        [
            self.about_key(
                "dns.order",
                Guess::new("the order of name services on Linux clients", "/etc/nsswitch.conf"),
                "the client asks WINS before DNS",
                &[("dns.order", r#"["hosts", "wins", "dns"]"#)],
            )
            .or(
                "the client does not use nss_wins",
                self.in_entries(&self.clients(|_, host| host.guess("dns.order").is_some()), |_| {
                    vec![("dns.order".into(), r#"["hosts", "dns"]"#.into())]
                }),
            ),
            self.about_key(
                "dns.smb_order",
                Guess::new("Samba's name resolve order", "`testparm -s` on the client"),
                "Samba does not ask DNS",
                &[("dns.smb_order", r#"["netbios"]"#)],
            ),
            self.about_key(
                "nbt.lmhosts",
                Guess::new("which computers have the LMHOSTS file", "the client's LMHOSTS file"),
                "the LMHOSTS file is from another computer",
                &[("nbt.lmhosts", "[]")],
            ),
            self.about_key(
                "dns.hosts_file",
                Guess::new("which computers have the hosts file", "the client's hosts file"),
                "the hosts file is from another computer",
                &[("dns.hosts_file", "[]")],
            ),
        ]
    }
}

/// Returns a `block` fault under which the hosts or subnets `ids` answer no broadcast or multicast
/// lookup.
fn block_local_lookups<'a>(ids: impl Iterator<Item = &'a String>) -> String {
    let to = toml_array(ids.map(toml_string));
    format!("{{ to = {to}, ports = {LOCAL_LOOKUP_PORTS}, only_broadcasts = true }}")
}

/// Returns the change that adds [`block_local_lookups`] as a fault, unless `ids` is empty.
fn blocking<'a>(label: &str, ids: impl Iterator<Item = &'a String>) -> Changes {
    let mut ids = ids.peekable();
    if ids.peek().is_none() {
        return Vec::new();
    }
    let block = block_local_lookups(ids);
    vec![(format!("fault.{label}"), format!("{{ at = \"0s\", block = {block} }}"))]
}
