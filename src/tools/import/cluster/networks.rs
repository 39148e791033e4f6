//! Works out the subnets of a cluster and the adapters of its nodes.
//!
//! `Get-ClusterNetwork` and `Get-ClusterNetworkInterface` state both. Without them, the addresses of the
//! groups show the subnets, and an address that is online shows the subnet of its owner.

use super::description::{Description, Group};
use super::names::Keys;
use crate::facts::{ClusterObject, Keyword, ObjectName, Property, ResourceType};
use crate::formats::addresses_in;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedSet, unique_in_order};

/// The values of a network's `Role`.
const ROLE_UNUSED: u32 = 0;
pub(super) const ROLE_CLUSTER_ONLY: u32 = 1;
/// The length of a prefix whose mask is unknown.
const GUESSED_BITS: u8 = 24;
/// The number of addresses at the start of a subnet that guessed addresses leave to routers.
const ROUTER_ADDRESSES: usize = 10;

/// The subnets of a scenario. They are identified by their position.
#[derive(Default)]
pub(super) struct Networks {
    pub subnets: Vec<Subnet>,
    /// The adapters of each node. The first is on a subnet for clients, which is the node's *home*.
    pub adapters: Vec<Vec<Adapter>>,
    /// A clause for each network that the scenario lacks, because the cluster does not use it.
    pub unused: Vec<String>,
    keys: Keys,
    taken: SortedSet<Ipv4Addr>,
}

pub(super) struct Subnet {
    pub key: String,
    /// The name of the cluster's network, or `None` if no listing has it.
    name: Option<ObjectName>,
    /// The prefix, which is `None` only while the subnets are being worked out.
    pub prefix: Option<Prefix>,
    pub is_guessed: bool,
    /// Whether only the nodes use the subnet.
    pub is_internal: bool,
}

#[derive(Copy, Clone)]
pub(super) struct Adapter {
    pub subnet: usize,
    pub address: Ipv4Addr,
    pub is_guessed: bool,
}

/// An adapter as far as the sources show it.
#[derive(Copy, Clone)]
struct Interface {
    subnet: usize,
    address: Option<Ipv4Addr>,
}

impl Networks {
    /// Works out the networks of `description`. What the sources state comes before what is guessed, so
    /// that a guess never takes a prefix or an address that a source has.
    pub(super) fn of(description: &Description) -> Networks {
        let mut networks = Networks::default();
        networks.read_subnets(description);
        let mut interfaces = networks.read_interfaces(description);
        // This judges the listings alone. An address of a group may yet show that a subnet has clients.
        let is_complete = interfaces.iter().all(|own| networks.has_home(own));
        networks.taken.extend(description.resources().filter_map(share_address));
        networks.place_addresses(description, &interfaces, is_complete);

        // All stated addresses are taken now. The guesses go from subnets to prefixes to addresses.
        if !is_complete {
            networks.guess_interfaces(description, &mut interfaces);
        }
        for subnet in 0..networks.subnets.len() {
            if networks.subnets[subnet].prefix.is_none() {
                networks.subnets[subnet].prefix = Some(networks.free_prefix());
            }
        }
        for own in interfaces {
            networks.add_adapters(own);
        }
        networks
    }

    fn read_subnets(&mut self, description: &Description) {
        for network in &description.networks {
            let role = network.number(Property::Role);
            if role == Some(ROLE_UNUSED) {
                self.unused
                    .push(format!("the cluster does not use the network {}", network.name.0));
            } else {
                self.subnets.push(Subnet {
                    key: self.keys.key(&network.name.0, "network"),
                    name: Some(network.name.clone()),
                    prefix: network.subnet(),
                    is_guessed: network.subnet().is_none() || role.is_none(),
                    is_internal: role == Some(ROLE_CLUSTER_ONLY),
                });
            }
        }
    }

    /// Adds the adapters of the next node, with its home first, and guesses their missing addresses.
    fn add_adapters(&mut self, mut interfaces: Vec<Interface>) {
        assert!(self.has_home(&interfaces), "the home of a node is known or has been guessed");
        interfaces.sort_by_key(|interface| self.subnets[interface.subnet].is_internal);
        let mut adapters = Vec::new();
        for Interface { subnet, address: known } in interfaces {
            let address = known.unwrap_or_else(|| self.free_address(subnet));
            adapters.push(Adapter { subnet, address, is_guessed: known.is_none() });
        }
        self.adapters.push(adapters);
    }

    pub(super) fn home(&self, node: usize) -> usize {
        self.adapters[node][0].subnet
    }

    /// Returns the distinct homes of the nodes.
    pub(super) fn homes(&self) -> Vec<usize> {
        unique_in_order(self.adapters.iter().map(|adapters| adapters[0].subnet))
    }

    pub(super) fn is_on(&self, node: usize, subnet: usize) -> bool {
        self.adapters[node].iter().any(|adapter| adapter.subnet == subnet)
    }

    pub(super) fn node_count(&self, subnet: usize) -> usize {
        (0..self.adapters.len()).filter(|&node| self.is_on(node, subnet)).count()
    }

    pub(super) fn containing(&self, address: Ipv4Addr) -> Option<usize> {
        self.subnets
            .iter()
            .position(|subnet| subnet.prefix.is_some_and(|prefix| prefix.contains(address)))
    }

    /// Adds a subnet that no source shows.
    pub(super) fn add_guessed(&mut self, name: &str) -> usize {
        let subnet = self.add(name);
        self.subnets[subnet].prefix = Some(self.free_prefix());
        subnet
    }

    /// Takes an address in `subnet` that nothing else has. If the subnet is full, an address is given
    /// twice, which the check of the scenario reports.
    pub(super) fn free_address(&mut self, subnet: usize) -> Ipv4Addr {
        let prefix = self.subnets[subnet].prefix.expect("every subnet has a prefix by now");
        let hosts =
            (prefix.network().to_bits() + 1..prefix.broadcast().to_bits()).map(Ipv4Addr::from_bits);
        let mut in_order = hosts.clone().skip(ROUTER_ADDRESSES).chain(hosts.rev());
        in_order.find(|&address| self.taken.insert(address)).unwrap_or(prefix.network())
    }

    fn add(&mut self, name: &str) -> usize {
        let key = self.keys.key(name, "network");
        self.subnets.push(Subnet {
            key,
            name: None,
            prefix: None,
            is_guessed: true,
            is_internal: false,
        });
        self.subnets.len() - 1
    }

    pub(super) fn named(&self, name: &ObjectName) -> Option<usize> {
        self.subnets.iter().position(|subnet| subnet.name.as_ref() == Some(name))
    }

    fn has_home(&self, interfaces: &[Interface]) -> bool {
        interfaces.iter().any(|interface| !self.subnets[interface.subnet].is_internal)
    }

    fn is_free(&self, prefix: Prefix) -> bool {
        !self.subnets.iter().filter_map(|subnet| subnet.prefix).any(|other| other.overlaps(prefix))
    }

    fn free_prefix(&self) -> Prefix {
        // A real subnet may cover one of the private ranges entirely.
        let starts = [[10, 0], [172, 16], [192, 168], [198, 18]].into_iter();
        let all = starts.flat_map(|[a, b]| (0..=u8::MAX).map(move |c| Ipv4Addr::new(a, b, c, 0)));
        let mut prefixes = all.filter_map(|network| Prefix::new(network, GUESSED_BITS)).peekable();
        let first = *prefixes.peek().expect("the ranges are not empty");
        prefixes.find(|&prefix| self.is_free(prefix)).unwrap_or(first)
    }

    /// Returns the widest prefix of at least `bits` that contains `address` and overlaps no subnet.
    fn prefix_around(&self, address: Ipv4Addr, bits: u8) -> Option<Prefix> {
        let mut prefixes = (bits..32).filter_map(|bits| Prefix::new(address, bits));
        prefixes.find(|&prefix| self.is_free(prefix))
    }

    /// Returns the interfaces of each node. Of several in one network, a cluster uses only one.
    fn read_interfaces(&mut self, description: &Description) -> Vec<Vec<Interface>> {
        let mut interfaces = vec![Vec::<Interface>::new(); description.nodes.len()];
        for interface in &description.interfaces {
            let node = interface.name_in(Property::Node).and_then(|name| description.node(name));
            let subnet = interface.name_in(Property::Network).and_then(|name| self.named(name));
            let Some((node, subnet)) = node.zip(subnet) else { continue };
            let address = interface.address();
            if let Some(address) = address {
                self.taken.insert(address);
                let prefix = self.subnets[subnet].prefix;
                self.subnets[subnet].prefix = prefix.or(self.prefix_around(address, GUESSED_BITS));
            }
            // A guessed mask may be too narrow for the address.
            let address = address.filter(|&address| self.containing(address) == Some(subnet));
            match interfaces[node].iter_mut().find(|known| known.subnet == subnet) {
                Some(known) => known.address = known.address.or(address),
                None => interfaces[node].push(Interface { subnet, address }),
            }
        }
        interfaces
    }

    /// Finds a subnet for each address of a group. If all interfaces are known, none is added.
    fn place_addresses(
        &mut self,
        description: &Description,
        interfaces: &[Vec<Interface>],
        is_complete: bool,
    ) {
        let mut resources = Vec::new();
        for group in &description.groups {
            let owner = description.owner_of(group);
            for resource in address_resources(group) {
                resources
                    .push((resource, owner.filter(|_| resource.state() == Some(Keyword::Working))));
            }
        }
        // An address that is online has the better clue, so it chooses first.
        resources.sort_by_key(|(_, online_on)| online_on.is_none());
        for (resource, online_on) in resources {
            let Some(address) = address_of(resource) else { continue };
            self.taken.insert(address);
            if let Some(subnet) = self.containing(address) {
                self.subnets[subnet].is_internal = false;
                continue;
            }
            let named = resource.name_in(Property::Network).and_then(|name| self.named(name));
            let of_owner =
                online_on.iter().flat_map(|&node| &interfaces[node]).map(|own| own.subnet);
            let mut candidates = named.into_iter().chain(of_owner).chain(0..self.subnets.len());
            let is_open = |&subnet: &usize| {
                self.subnets[subnet].prefix.is_none() && !self.subnets[subnet].is_internal
            };
            let subnet = match candidates.find(is_open) {
                Some(subnet) => subnet,
                None if is_complete => continue,
                None => self.add("lan"),
            };
            // Behind a load balancer, the mask of an address is 255.255.255.255.
            let mask = resource.number(Property::SubnetMask).filter(|&bits| bits <= 30);
            self.subnets[subnet].prefix =
                self.prefix_around(address, mask.map_or(GUESSED_BITS, |bits| bits as u8));
        }
    }

    /// Attaches each node without a known home to one of the subnets between which groups move, and to
    /// all other subnets.
    fn guess_interfaces(&mut self, description: &Description, interfaces: &mut [Vec<Interface>]) {
        let separate = self.separate_subnets(description);
        let mut homes = self.known_homes(description, interfaces, &separate);
        let sites = Vec::from_iter(description.nodes.iter().map(|node| description.site_of(node)));
        let has_sites = sites.iter().any(|site| *site != sites[0]);
        for (node, own) in interfaces.iter_mut().enumerate() {
            if self.has_home(own) {
                continue;
            }
            // The nodes of a site share a subnet. Other nodes are spread evenly.
            let mut in_same_site =
                (0..homes.len()).filter(|&other| has_sites && sites[other] == sites[node]);
            let site_home = in_same_site.find_map(|other| homes[other]);
            let population =
                |subnet: &usize| homes.iter().filter(|home| **home == Some(*subnet)).count();
            let emptiest = separate.iter().copied().min_by_key(population);
            homes[node] = homes[node].or(site_home).or(emptiest);
            let shared = (0..self.subnets.len()).filter(|subnet| !separate.contains(subnet));
            for subnet in homes[node].into_iter().chain(shared) {
                if own.iter().all(|known| known.subnet != subnet) {
                    own.push(Interface { subnet, address: None });
                }
            }
        }
    }

    /// Returns for each node the one of the `separate` subnets on which it has an interface or, failing
    /// that, owns an online address.
    fn known_homes(
        &self,
        description: &Description,
        interfaces: &[Vec<Interface>],
        separate: &[usize],
    ) -> Vec<Option<usize>> {
        let known_home = |own: &Vec<Interface>| {
            own.iter().map(|interface| interface.subnet).find(|subnet| separate.contains(subnet))
        };
        let mut homes = Vec::from_iter(interfaces.iter().map(known_home));
        for group in &description.groups {
            let Some(owner) = description.owner_of(group) else { continue };
            for resource in address_resources(group) {
                let subnet = address_of(resource).and_then(|address| self.containing(address));
                if resource.state() == Some(Keyword::Working) {
                    homes[owner] =
                        homes[owner].or(subnet.filter(|subnet| separate.contains(subnet)));
                }
            }
        }
        homes
    }

    /// Returns the subnets of which each node is on only one, and adds those that are missing. There is
    /// at least one.
    fn separate_subnets(&mut self, description: &Description) -> Vec<usize> {
        let mut separate = Vec::new();
        let mut count = 1;
        for group in &description.groups {
            let alternatives = alternative_addresses(group);
            let known =
                Vec::from_iter(alternatives.iter().filter_map(|resource| address_of(resource)));
            let subnets =
                unique_in_order(known.iter().filter_map(|&address| self.containing(address)));
            // The group spans this many subnets, if each unknown address has one of its own.
            let width = subnets.len() + alternatives.len() - known.len();
            if width > 1 {
                separate.extend(subnets);
                count = count.max(width.min(description.nodes.len()));
            }
        }
        let mut separate = unique_in_order(separate.into_iter());
        while separate.len() < count {
            let is_unused =
                |subnet: &usize| !self.subnets[*subnet].is_internal && !separate.contains(subnet);
            let unused = (0..self.subnets.len()).find(is_unused);
            separate.push(unused.unwrap_or_else(|| self.add("lan")));
        }
        separate
    }
}

/// Returns the address of a file share witness whose path has one instead of a name.
pub(super) fn share_address(resource: &ClusterObject) -> Option<Ipv4Addr> {
    resource.name_in(Property::SharePath)?.0.parse().ok()
}

/// Returns the address of an IP Address resource. Windows and SQL Server put it in the resource's name.
pub(super) fn address_of(resource: &ClusterObject) -> Option<Ipv4Addr> {
    // A name such as `IP Address 10.1.0.0` has the address of the network instead.
    let is_host = |address: &Ipv4Addr| address.octets()[3] != 0;
    let in_name = addresses_in(&resource.name.0).find(is_host).filter(|_| !resource.name.is_cut());
    resource.address().or(in_name)
}

pub(super) fn address_resources(group: &Group) -> impl Iterator<Item = &ClusterObject> {
    group
        .resources
        .iter()
        .filter(|resource| resource.resource_type() == Some(ResourceType::IpAddress))
}

/// Returns the addresses of `group` of which it needs only one.
fn alternative_addresses(group: &Group) -> Vec<&ClusterObject> {
    let addresses = Vec::from_iter(address_resources(group));
    let is_name =
        |resource: &&ClusterObject| resource.resource_type() == Some(ResourceType::NetworkName);
    let names = Vec::from_iter(group.resources.iter().filter(is_name));
    if let Some(required) = names.iter().find_map(|name| name.dependencies()) {
        let widest = required.iter().max_by_key(|alternatives| alternatives.len());
        let is_listed =
            |address: &&ClusterObject| widest.is_some_and(|names| names.contains(&address.name));
        return addresses.into_iter().filter(is_listed).collect();
    }
    // In a group that spans subnets, the addresses of the other subnets are offline.
    if addresses.iter().all(|address| address.state() == Some(Keyword::Working)) {
        return Vec::new();
    }
    // Each name has one address in each subnet, so those of one name stand for all.
    let for_each_name = addresses.len() / names.len().max(1);
    addresses.into_iter().take(for_each_name).collect()
}
