//! Lowers subnets, routers and links, and tracks the assignment of addresses.
//!
//! `subnets`, `routers` and `links` must run in this order, because each resolves the names of the
//! earlier ones. A link may add a router, so routes are known only after `links`. Every part that
//! is pushed to the plan must also be indexed by name, and `next_address` has one item per subnet.
//!
//! A router interface without a written address has `Ipv4Addr::UNSPECIFIED` until
//! `assign_router_addresses`, which runs once the hosts have taken their written addresses.

use super::{AddressOwner, PlanBuilder};
use crate::world::types::DurationRange;
use crate::world::world_plan::{LinkPlan, RouterPlan, SubnetPlan};
use petgraph::unionfind::UnionFind;
use std::net::Ipv4Addr;
use winstorm_base::figures::grouped;
use winstorm_base::{Prefix, SimDuration, SortedMap, unique_in_order};
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Item, Span, text_node};
use winstorm_language::expand::matches;
use winstorm_language::tables::{
    LinkKeys, MediumKeys, OfflineResponse, RouterKeys, ScenarioKeys, SubnetKeys,
};
use winstorm_language::{Keys, values};
use winstorm_sim::net::{
    ArpAging, ArpConfig, MediumConfig, OfflineAddresses, RouterConfig, RouterId, SubnetId,
};

/// The lowest host number that is assigned automatically in a subnet of size /24 or larger. Lower
/// numbers are left for routers.
const FIRST_HOST: u32 = 10;
/// The delay of a subnet that sets none.
const SUBNET_DELAY: SimDuration = SimDuration::from_micros(100);
/// The delay of a link that sets none.
const LINK_DELAY: SimDuration = SimDuration::from_millis(5);
/// The size in bytes of the largest IP packet on Ethernet (RFC 894).
const PACKET_BYTES_MAX: u64 = 1500;

/// A kind of named part of the network.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NetworkPart {
    Subnet,
    Router,
    Link,
}

impl NetworkPart {
    fn noun(self) -> &'static str {
        match self {
            NetworkPart::Subnet => "subnet",
            NetworkPart::Router => "router",
            NetworkPart::Link => "link",
        }
    }
}

/// Detects the first overlap between networks, so that a valid scenario does not need to compare
/// every pair of subnets.
#[derive(Default)]
struct OverlapDetector {
    /// The last address of each network by its first. Not updated after the first overlap.
    networks: SortedMap<Ipv4Addr, Ipv4Addr>,
    /// Whether any two of the networks added so far overlap.
    has_overlap: bool,
}

impl OverlapDetector {
    fn add(&mut self, prefix: Prefix) {
        if self.has_overlap {
            return;
        }
        let below = self.networks.range(..=prefix.broadcast()).next_back();
        self.has_overlap = below.is_some_and(|(_, &last)| last >= prefix.network());
        self.networks.insert(prefix.network(), prefix.broadcast());
    }
}

impl PlanBuilder<'_> {
    /// Adds the subnets to the plan, and reports those that overlap.
    pub(super) fn subnets(&mut self) {
        let mut detector = OverlapDetector::default();
        for entry in &self.scenario.subnet.entries {
            if !self.claim(&entry.key, "subnet", entry.key_span) {
                continue;
            }
            let keys = SubnetKeys::read(entry.node.keys());
            let node = entry.node.or_key(SubnetKeys::NETWORK);
            let cidr = node.and_then(|node| node.parse(values::cidr));
            // An invalid network has been reported. Use a placeholder, so that the name still
            // resolves.
            let prefix = cidr.or(Prefix::new(Ipv4Addr::UNSPECIFIED, 30)).expect("/30 is allowed");
            let medium = self.medium(&keys.medium, SUBNET_DELAY);
            let offline_addresses = match keys.offline_addresses {
                OfflineResponse::Silent => OfflineAddresses::Silent,
                OfflineResponse::Unreachable => OfflineAddresses::Unreachable,
                OfflineResponse::Refusing => OfflineAddresses::Refusing,
            };
            let arp = ArpConfig { offline_addresses, drops_announcements: !keys.gratuitous_arp };
            let sites = keys.site.iter().filter_map(Item::text);
            let sites = unique_in_order(sites.map(|name| self.declare_site(name)));
            let (name, assumed_clients) = (entry.key.clone(), keys.assumed_clients);
            let subnet = SubnetPlan { name, prefix, medium, arp, sites, assumed_clients };
            detector.add(prefix);
            if detector.has_overlap
                && cidr.is_some()
                && let Some(node) = node
                && let Some(SubnetPlan { name, prefix: other, .. }) =
                    self.plan.subnets.iter().find(|other| other.prefix.overlaps(prefix))
            {
                let message = format!("{prefix} overlaps with subnet `{name}` ({other})");
                self.report_error(node.span, message);
            }
            self.next_address.push(0);
            self.index_network_part(NetworkPart::Subnet, &entry.key, self.plan.subnets.len());
            self.plan.subnets.push(subnet);
        }
        if let Some(span) = self.root.key_span(ScenarioKeys::HOST)
            && self.plan.subnets.is_empty()
        {
            let diagnostic = Diagnostic::new(span, "the scenario has no subnet");
            self.out.add(
                diagnostic.help("write subnet.office = \"10.1.0.0/24\" above the first [table]"),
            );
        }
    }

    /// Adds the routers that the scenario defines, and takes their written addresses.
    pub(super) fn routers(&mut self) {
        for entry in &self.scenario.router.entries {
            let Some(table) = entry.node.table() else { continue };
            self.claim(&entry.key, "router", entry.key_span);
            let keys = RouterKeys::read(table);
            let mut router = RouterPlan {
                name: entry.key.clone(),
                attached: Vec::new(),
                config: RouterConfig {
                    forward_broadcasts: keys.forward_broadcasts,
                    directed_broadcasts: keys.directed_broadcasts,
                    ignores_announcements: !keys.gratuitous_arp,
                    arp_aging: match keys.arp_timeout {
                        Some(life) => ArpAging::Timeouts { unused: life, used: life },
                        None => ArpAging::Probing,
                    },
                },
                implied: false,
                site: keys.site.map(|name| self.declare_site(name)),
            };
            // The index in `router.attached` of the interface on each subnet.
            let mut interfaces = SortedMap::new();
            for node in keys.on {
                for subnet in self.network_parts_in(node, NetworkPart::Subnet) {
                    let subnet = SubnetId(subnet);
                    if interfaces.contains_key(&subnet) {
                        self.report_error(
                            node.span,
                            "the router is already attached to this subnet",
                        );
                        continue;
                    }
                    interfaces.insert(subnet, router.attached.len());
                    router.attached.push((subnet, Ipv4Addr::UNSPECIFIED));
                }
            }
            for entry in &keys.addresses.entries {
                let subnet = self.subnet_named(&entry.key);
                let Some(&index) = subnet.and_then(|subnet| interfaces.get(&subnet)) else {
                    let message = format!("the router is not attached to `{}`", entry.key);
                    let diagnostic = Diagnostic::new(entry.key_span, message);
                    self.out.add(diagnostic.based_on(Basis::Around));
                    continue;
                };
                if let Some(address) = entry.node.parse(values::address) {
                    let (subnet, interface_address) = &mut router.attached[index];
                    *interface_address = address;
                    let owner = format!("router `{}`", router.name);
                    self.take_address(*subnet, address, &owner, entry.node.span);
                }
            }
            self.index_network_part(NetworkPart::Router, &entry.key, self.plan.routers.len());
            self.plan.routers.push(router);
        }
    }

    /// Adds the links and the routers that they imply, and works out which subnets are connected.
    pub(super) fn links(&mut self) {
        let mut routers_on = vec![Vec::new(); self.plan.subnets.len()];
        for (index, router) in self.plan.routers.iter().enumerate() {
            for (subnet, _) in &router.attached {
                routers_on[subnet.index()].push(index);
            }
        }
        for entry in &self.scenario.link.entries {
            let Some(table) = entry.node.table() else { continue };
            self.claim(&entry.key, "link", entry.key_span);
            let keys = LinkKeys::read(table);
            let Some(joins) = keys.joins else { continue };
            let ends: Vec<RouterId> = joins
                .items()
                .iter()
                .filter_map(|node| self.link_end(node, &mut routers_on))
                .collect();
            if joins.items().len() != 2 {
                self.report_error(joins.span, "a link must join exactly two routers or subnets");
            }
            let &[a, b] = ends.as_slice() else { continue };
            if a == b {
                let hint = "give each end a router of its own; `delay` and `bandwidth` also work on a subnet";
                self.out.refuse(joins.span, "both ends of the link are the same router", hint);
            }
            let mut sites = [None, None];
            for end in &keys.site.entries {
                match joins.items().iter().take(2).position(|item| item.text() == Some(&end.key)) {
                    Some(index) => {
                        sites[index] = end.node.text().map(|name| self.declare_site(name))
                    }
                    None => {
                        let message = format!("`{}` is not an end of this link", end.key);
                        self.out.refuse(end.key_span, message, "use a name from `joins`");
                    }
                }
            }
            let medium = self.medium(&keys.medium, LINK_DELAY);
            self.index_network_part(NetworkPart::Link, &entry.key, self.plan.links.len());
            self.plan.links.push(LinkPlan { name: entry.key.clone(), ends: [a, b], sites, medium });
        }
        self.islands = self.islands();
    }

    /// Returns the router at one end of a link. `node` names either a router or a subnet.
    ///
    /// A subnet stands for the router attached to it. If the subnet has no router, one is created.
    /// If the subnet has several, an error is reported. `routers_on` holds the indices of the
    /// routers on each subnet.
    fn link_end(&mut self, node: &Item, routers_on: &mut [Vec<usize>]) -> Option<RouterId> {
        let name = node.text()?;
        if let Some(index) = self.network_part(NetworkPart::Router, name) {
            return Some(RouterId(index));
        }
        let Some(subnet) = self.subnet_named(name) else {
            let subnets = self.plan.subnets.iter().map(|subnet| &subnet.name);
            let known =
                Vec::from_iter(subnets.chain(self.plan.routers.iter().map(|router| &router.name)));
            let diagnostic =
                Diagnostic::new(node.span, format!("unknown subnet or router `{name}`"));
            self.out.add(diagnostic.suggest_among(name, "subnets and routers", &known));
            return None;
        };
        let attached_routers = &mut routers_on[subnet.index()];
        match attached_routers.as_slice() {
            [one] => Some(RouterId(*one as u32)),
            [] => {
                let router = RouterPlan {
                    name: format!("{name}-router"),
                    attached: vec![(subnet, Ipv4Addr::UNSPECIFIED)],
                    config: RouterConfig::default(),
                    implied: true,
                    site: None,
                };
                self.claim(&router.name, "router", node.span);
                attached_routers.push(self.plan.routers.len());
                self.index_network_part(NetworkPart::Router, &router.name, self.plan.routers.len());
                self.plan.routers.push(router);
                Some(RouterId(self.plan.routers.len() as u32 - 1))
            }
            several => {
                let names: Vec<&str> =
                    several.iter().map(|&router| self.plan.routers[router].name.as_str()).collect();
                let message = format!("`{name}` has several routers");
                let hint = format!("name one of them: {}", names.join(", "));
                self.out.refuse(node.span, message, hint);
                None
            }
        }
    }

    /// Divides the network into connected components.
    ///
    /// Returns a component ID for every subnet, followed by a component ID for every router.
    fn islands(&self) -> Vec<usize> {
        let subnets = self.plan.subnets.len();
        let mut components = UnionFind::new(subnets + self.plan.routers.len());
        for (vertex, router) in (subnets..).zip(&self.plan.routers) {
            for (subnet, _) in &router.attached {
                components.union(vertex, subnet.index());
            }
        }
        for link in &self.plan.links {
            components.union(subnets + link.ends[0].index(), subnets + link.ends[1].index());
        }
        components.into_labeling()
    }

    /// Returns whether a route exists between two subnets.
    pub fn reachable(&self, a: SubnetId, b: SubnetId) -> bool {
        self.islands[a.index()] == self.islands[b.index()]
    }

    fn index_network_part(&mut self, kind: NetworkPart, name: &str, index: usize) {
        self.network_parts.entry(kind).or_default().or_insert(name, index as u32);
    }

    /// Returns the index in the plan of the subnet, router or link called `name`.
    pub(crate) fn network_part(&self, kind: NetworkPart, name: &str) -> Option<u32> {
        self.network_parts.get(&kind)?.get(name).copied()
    }

    /// Returns the index in the plan of each part that `node` lists by name or pattern, and reports
    /// unknown names.
    pub(crate) fn network_parts_in(&mut self, node: &Item, kind: NetworkPart) -> Vec<u32> {
        let noun = kind.noun();
        if node.items().is_empty() {
            self.report_error(node.span, format!("expected at least one {noun}"));
        }
        let mut indices = Vec::new();
        for item in node.items() {
            let Some(name) = item.text() else { continue };
            if let Some(index) = self.network_part(kind, name) {
                indices.push(index);
            } else if name.contains('{') {
                for member in self.template(name, usize::MAX, item.span).unwrap_or_default() {
                    let found = self.network_parts_in(&text_node(&member.name, item.span), kind);
                    if found.is_empty() {
                        break;
                    }
                    indices.extend(found);
                }
            } else {
                let names = self.network_part_names(kind);
                let matching = (0..).zip(&names).filter(|(_, known)| matches(name, known));
                let matching = Vec::from_iter(matching.map(|(index, _)| index));
                if matching.is_empty() {
                    self.one_of(item, noun, &names, &format!("the scenario has no {noun}"));
                }
                indices.extend(matching);
            }
        }
        indices
    }

    /// Returns the names of all parts of one kind, in the order of the plan.
    pub(crate) fn network_part_names(&self, kind: NetworkPart) -> Vec<String> {
        match kind {
            NetworkPart::Subnet => self.plan.subnets.iter().map(|part| part.name.clone()).collect(),
            NetworkPart::Router => self.plan.routers.iter().map(|part| part.name.clone()).collect(),
            NetworkPart::Link => self.plan.links.iter().map(|part| part.name.clone()).collect(),
        }
    }

    /// Returns the index in `names` of the name written in `node`, or reports an error if the name
    /// is unknown. The error lists the valid names, or shows the text `none` if `names` is empty.
    pub fn one_of(&mut self, node: &Item, what: &str, names: &[String], none: &str) -> Option<u32> {
        let text = node.text()?;
        let found = names.iter().position(|name| name == text);
        if found.is_none() {
            let diagnostic = Diagnostic::new(node.span, format!("unknown {what} `{text}`"));
            self.out.add(diagnostic.suggest_or(text, &format!("{what}s"), names, none));
        }
        found.map(|place| place as u32)
    }

    /// Resolves the name of a subnet, or reports an error.
    pub fn subnet(&mut self, node: &Item) -> Option<SubnetId> {
        self.subnet_named(node.text()?).or_else(|| {
            let names = self.network_part_names(NetworkPart::Subnet);
            self.one_of(node, "subnet", &names, "the scenario has no subnets").map(SubnetId)
        })
    }

    /// Assigns an explicitly requested address to `owner`. Reports an error and returns `false` if
    /// the address is invalid or taken.
    pub fn take_address(
        &mut self,
        subnet: SubnetId,
        address: Ipv4Addr,
        owner: &str,
        span: Span,
    ) -> bool {
        let owner = AddressOwner::Other(owner.into());
        self.take_address_based_on(subnet, address, owner, span, Basis::Around)
    }

    /// Like [`Self::take_address`], with the `basis` of the error.
    pub(super) fn take_address_based_on(
        &mut self,
        subnet: SubnetId,
        address: Ipv4Addr,
        owner: AddressOwner,
        span: Span,
        basis: Basis,
    ) -> bool {
        let SubnetPlan { name, prefix, .. } = &self.plan.subnets[subnet.index()];
        let message = if !prefix.contains(address) {
            format!("{address} is outside subnet `{name}` ({prefix})")
        } else if !prefix.has_host(address) {
            let which = if address == prefix.network() { "network" } else { "broadcast" };
            format!("{address} is the {which} address of subnet `{name}` ({prefix})")
        } else if let Some(other) = self.addresses.get(&address) {
            match other {
                AddressOwner::Host(host) => {
                    format!("{address} already belongs to host `{}`", self.plan.name_of(*host))
                }
                AddressOwner::Other(other) => format!("{address} already belongs to {other}"),
            }
        } else {
            self.addresses.insert(address, owner);
            self.written_addresses.insert(address);
            return true;
        };
        let first = Ipv4Addr::from_bits(prefix.network().to_bits() + 1);
        let last = Ipv4Addr::from_bits(prefix.broadcast().to_bits() - 1);
        let hint = if !self.addresses.contains_key(&address) {
            format!("host addresses in this subnet range from {first} to {last}")
        } else if self.written_addresses.contains(&address) {
            "choose another address, or omit it to get a free one".to_string()
        } else {
            "that address was assigned automatically; choose another one".to_string()
        };
        self.out.add(Diagnostic::new(span, message).hint(hint).based_on(basis));
        false
    }

    /// Assigns the next free address of `subnet` to `owner`. Returns `None` if the subnet is full.
    pub(super) fn free_address(
        &mut self,
        subnet: SubnetId,
        owner: AddressOwner,
    ) -> Option<Ipv4Addr> {
        let prefix = self.plan.subnets[subnet.index()].prefix;
        let first = if prefix.bits() <= 24 { FIRST_HOST } else { 1 };
        let address =
            self.free_static_address(subnet, self.next_address[subnet.index()].max(first))?;
        self.addresses.insert(address, owner);
        self.next_address[subnet.index()] = address.to_bits() - prefix.network().to_bits() + 1;
        Some(address)
    }

    /// Assigns the next free address of the subnet `on` to `owner`, or reports at `span` that the
    /// subnet is full.
    pub(crate) fn require_free_address(
        &mut self,
        on: SubnetId,
        owner: AddressOwner,
        span: Span,
    ) -> Option<Ipv4Addr> {
        let address = self.free_address(on, owner);
        if address.is_none() {
            let name = &self.plan.subnets[on.index()].name;
            self.report_error(span, format!("subnet `{name}` is full"));
        }
        address
    }

    /// Returns the free addresses of `subnet`, from host number `start` on and then from its start.
    fn free_addresses(&self, subnet: SubnetId, start: u32) -> impl Iterator<Item = Ipv4Addr> {
        let prefix = self.plan.subnets[subnet.index()].prefix;
        let network = prefix.network().to_bits();
        let end = prefix.broadcast().to_bits();
        let candidates = (network + start..end).chain(network + 1..end).map(Ipv4Addr::from_bits);
        candidates.filter(|address| {
            !self.addresses.contains_key(address) && !self.reserved.contains(address)
        })
    }

    /// Returns the first of the [free addresses](Self::free_addresses) that is in no address pool.
    fn free_static_address(&self, subnet: SubnetId, start: u32) -> Option<Ipv4Addr> {
        self.free_addresses(subnet, start).find(|address| {
            // Each pool holds the highest last address so far, so only one needs checking.
            let begun = self.address_pools.partition_point(|(first, _)| first <= address);
            self.address_pools[..begun].last().is_none_or(|(_, last)| address > last)
        })
    }

    /// Assigns the lowest free address to each router interface that has none.
    pub(super) fn assign_router_addresses(&mut self) {
        let mut routers = std::mem::take(&mut self.plan.routers);
        for RouterPlan { name, attached, .. } in &mut routers {
            for (on, address) in attached.iter_mut().filter(|(_, address)| address.is_unspecified())
            {
                match self.take_router_address(*on, name) {
                    Some(free) => *address = free,
                    None => self.refuse_router_without_address(*on, name),
                }
            }
        }
        self.plan.routers = routers;
    }

    /// Assigns the lowest free address of `subnet` to the router `name`, outside the address pools
    /// if possible. Returns `None` if the subnet is full.
    fn take_router_address(&mut self, subnet: SubnetId, name: &str) -> Option<Ipv4Addr> {
        // A pool may span the whole subnet, and leave room for the router by an exclusion.
        let address = self
            .free_static_address(subnet, 1)
            .or_else(|| self.free_addresses(subnet, 1).next())?;
        self.addresses.insert(address, AddressOwner::Other(format!("router `{name}`").into()));
        Some(address)
    }

    /// Reports that `subnet` has no address left for `router`.
    fn refuse_router_without_address(&mut self, subnet: SubnetId, router: &str) {
        let SubnetPlan { name, prefix, .. } = &self.plan.subnets[subnet.index()];
        // An unspecified network is the placeholder for an invalid one, which has been reported.
        if prefix.network().is_unspecified() {
            return;
        }
        // The error points at the subnet, because a router that a link implies has no entry.
        let span = self.scenario.subnet.key_span(name).expect("every subnet has an entry");
        let message = format!("subnet `{name}` ({prefix}) is full");
        self.out.refuse(span, message, format!("no address is left for router `{router}`"));
    }

    /// Reads the properties of a subnet or link. `delay` is the default delay.
    fn medium(&mut self, keys: &MediumKeys<'_>, delay: SimDuration) -> MediumConfig {
        // Such a line would carry small packets and lose every full one, so that no transfer ends.
        if let Some(entry) = keys.queue.entry
            && keys.queue.value < PACKET_BYTES_MAX
        {
            let bytes = grouped(PACKET_BYTES_MAX);
            let message = format!("this queue cannot hold a full packet of {bytes} bytes");
            self.out.refuse(entry.node.span, message, "use 2KB or more, or omit the key");
        }
        MediumConfig {
            delay: keys.delay.unwrap_or(DurationRange::fixed(delay)).bounds(),
            jitter: keys.jitter,
            loss: keys.loss,
            duplicate: keys.duplicate,
            reorder: keys.reorder.value,
            reorder_extra: keys.reorder_by.value,
            bandwidth_bits_per_s: keys.bandwidth.value,
            queue_bytes_max: keys.queue.value,
        }
    }
}
