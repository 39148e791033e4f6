//! Turns the resources of a group into those that a scenario has.
//!
//! Addresses, names, disks and availability groups are simulated as such. A generic service stands in
//! for every other application.

use super::description::Group;
use super::groups::THRESHOLD_MAX;
use super::names::Keys;
use super::networks::{address_of, address_resources};
use super::tables::Table;
use super::{Draft, guesses};
use crate::facts::Property::{self, *};
use crate::facts::{ClusterObject, Keyword, ObjectName, PropertyValue, ResourceType};
use crate::text::page::toml_string;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, unique_in_order};
use winstorm_language::document::{quoted_key, quoted_list};

/// The guessed times that applications take to start.
const SQL_SERVER_START: &str = "30s";
const AVAILABILITY_GROUP_START: &str = "5s";
const OTHER_START: &str = "5s";
/// The alternative to those times. It is below the default `pending_timeout`.
const SLOW_START: &str = "1min";

/// The times of a resource, which Windows states in milliseconds.
const TIMES: [(Property, &str); 6] = [
    (RestartPeriod, "restart_period"),
    (PendingTimeout, "pending_timeout"),
    (LooksAlivePollInterval, "looks_alive"),
    (IsAlivePollInterval, "is_alive"),
    (LeaseTimeout, "lease_timeout"),
    (HealthCheckTimeout, "health_check_timeout"),
];

/// The resources of one group.
pub(super) struct Contents {
    parts: Vec<Part>,
    /// The nodes that can run the group.
    pub candidates: Vec<usize>,
    pub not_simulated: Vec<String>,
}

/// A resource of the scenario.
struct Part {
    key: String,
    kind: Kind,
    /// The real resource, or an object without facts if the part is guessed.
    source: ClusterObject,
    is_guessed: bool,
    /// The positions of the parts that this one needs: one from each inner list.
    needs: Vec<Vec<usize>>,
}

enum Kind {
    Address(GroupAddress),
    Name(String),
    Disk,
    AvailabilityGroup,
    Service { starts_in: &'static str },
}

#[derive(Copy, Clone)]
pub(super) struct GroupAddress {
    pub address: Ipv4Addr,
    subnet: usize,
    pub is_guessed: bool,
}

impl Draft<'_> {
    /// Returns the addresses of the cluster's own name. They are guessed if it has none.
    pub(super) fn core_addresses(&mut self, core: Option<&Group>) -> Vec<GroupAddress> {
        let known = core.map(|core| self.addresses_of(core)).unwrap_or_default();
        if known.is_empty() { self.guess_addresses() } else { known }
    }

    /// Adds a shared disk, unless the drive letters have run out. No export shows the real letters.
    pub(super) fn add_disk(&mut self, key: &str) -> bool {
        let Some(letter) = ('D'..='Z').nth(self.disk_count.into()) else { return false };
        self.disk_count += 1;
        self.cluster.string(&format!("disk.{}.letter", quoted_key(key)), letter);
        true
    }

    /// Returns an address for each IP Address resource of `group`, in order.
    fn addresses_of(&mut self, group: &Group) -> Vec<GroupAddress> {
        let resources = Vec::from_iter(address_resources(group));
        let known = Vec::from_iter(resources.iter().map(|resource| self.known_address(resource)));

        // An unknown address is with the owner if it is online, and otherwise in a subnet that has none yet.
        let owner_home = self.networks.home(self.description.owner_of(group).unwrap_or(0));
        let is_online = |resource: &ClusterObject| resource.state() == Some(Keyword::Working);
        let mut vacant = self.networks.homes();
        vacant.retain(|&home| known.iter().flatten().all(|address| address.subnet != home));
        if resources.iter().any(|resource| is_online(resource)) {
            vacant.retain(|&home| home != owner_home);
        }
        let mut vacant = vacant.into_iter().cycle();
        let mut addresses = Vec::new();
        for (resource, address) in resources.iter().zip(known) {
            addresses.push(address.unwrap_or_else(|| {
                let subnet = if is_online(resource) { None } else { vacant.next() };
                self.guess_address(subnet.unwrap_or(owner_home))
            }));
        }
        addresses
    }

    /// Returns the address of `resource`, if a source shows it and a node is on its subnet.
    fn known_address(&self, resource: &ClusterObject) -> Option<GroupAddress> {
        let address = address_of(resource)?;
        // The name of a resource may have the address of its network, and not its own.
        let mut prefixes = self.networks.subnets.iter().filter_map(|subnet| subnet.prefix);
        if prefixes.any(|prefix| prefix.network() == address) {
            return None;
        }
        let subnet = self.networks.containing(address)?;
        let has_nodes = self.networks.node_count(subnet) > 0;
        has_nodes.then_some(GroupAddress { address, subnet, is_guessed: false })
    }

    /// Returns one new address for each subnet that a group needs to run on every node.
    fn guess_addresses(&mut self) -> Vec<GroupAddress> {
        self.networks.homes().into_iter().map(|subnet| self.guess_address(subnet)).collect()
    }

    fn guess_address(&mut self, subnet: usize) -> GroupAddress {
        GroupAddress { address: self.networks.free_address(subnet), subnet, is_guessed: true }
    }
}

impl Contents {
    pub(super) fn of(group: &Group, draft: &mut Draft<'_>, keys: &mut Keys) -> Contents {
        let mut contents = Contents {
            parts: Vec::new(),
            candidates: Vec::new(),
            not_simulated: not_simulated(group),
        };
        let mut addresses = draft.addresses_of(group).into_iter();
        for resource in &group.resources {
            let key = keys.key(&resource.name.0, "resource");
            let kind = match resource.resource_type() {
                Some(ResourceType::IpAddress) => {
                    Kind::Address(addresses.next().expect("each of these resources has an address"))
                }
                Some(ResourceType::NetworkName) => {
                    Kind::Name(draft.computers.computer(network_name(resource, group), "name"))
                }
                Some(ResourceType::PhysicalDisk) if draft.add_disk(&key) => Kind::Disk,
                Some(ResourceType::PhysicalDisk) => {
                    contents.not_simulated.push("disks beyond the drive letter Z".into());
                    continue;
                }
                Some(ResourceType::AvailabilityGroup) => Kind::AvailabilityGroup,
                Some(ResourceType::SqlServer) => Kind::Service { starts_in: SQL_SERVER_START },
                Some(
                    ResourceType::Ipv6Address
                    | ResourceType::StoragePool
                    | ResourceType::Management,
                ) => continue,
                _ => Kind::Service { starts_in: OTHER_START },
            };
            contents.parts.push(Part {
                key,
                kind,
                source: resource.clone(),
                is_guessed: false,
                needs: Vec::new(),
            });
        }
        contents.not_simulated.dedup();

        let mut guess = |parts: &mut Vec<Part>, suffix: &str, kind| {
            let key = keys.key(&format!("{} {suffix}", group.object.name.0), suffix);
            parts.push(Part {
                key,
                kind,
                source: ClusterObject::default(),
                is_guessed: true,
                needs: Vec::new(),
            });
        };
        if group.resources.is_empty() {
            let name = draft.computers.computer(&group.object.name.0, "name");
            guess(&mut contents.parts, "name", Kind::Name(name));
            let service = Kind::Service { starts_in: OTHER_START };
            let kind = if group.replicas.is_empty() { service } else { Kind::AvailabilityGroup };
            guess(&mut contents.parts, "service", kind);
        }
        if contents.network_name().is_some() && contents.addresses().is_empty() {
            for address in draft.guess_addresses() {
                guess(&mut contents.parts, "address", Kind::Address(address));
            }
        }

        for index in 0..contents.parts.len() {
            let part = &contents.parts[index];
            contents.parts[index].needs =
                contents.stated_needs(part).unwrap_or_else(|| contents.guess_needs(part, draft));
        }
        contents.candidates = (0..draft.node_keys.len())
            .filter(|&node| contents.can_run_on(node, group, draft))
            .collect();
        contents
    }

    /// Returns the first network name, in upper case.
    pub(super) fn network_name(&self) -> Option<String> {
        self.parts.iter().find_map(|part| match &part.kind {
            Kind::Name(name) => Some(name.to_uppercase()),
            _ => None,
        })
    }

    /// Adds a table for each resource below `group_path`.
    pub(super) fn write(&self, group: &Group, group_path: &str, draft: &mut Draft<'_>) {
        for part in &self.parts {
            let mut table = Table::new(format!("{group_path}.resource.{}", quoted_key(&part.key)));
            self.write_type(part, &mut table, draft);
            if matches!(part.kind, Kind::AvailabilityGroup) {
                draft.add_replicas(group, &part.source, &self.candidates, &mut table);
            }
            if !part.needs.is_empty() {
                let either = |parts: &Vec<usize>| {
                    Vec::from_iter(parts.iter().map(|&part| self.parts[part].key.as_str()))
                        .join(" or ")
                };
                table.set("depends_on", quoted_list(part.needs.iter().map(either)));
                table.guessed_if(self.stated_needs(part).is_none(), guesses::DEPENDENCIES);
            }
            // A group runs only where all of its resources can, so each gets the nodes that suit all.
            if self.candidates.len() < draft.node_keys.len() {
                let nodes = self.candidates.iter().map(|&node| &draft.node_keys[node]);
                table.set("possible_owners", quoted_list(nodes));
            }
            write_policy(&part.source, &mut table);
            draft.tables.push(table);
        }
    }

    fn write_type(&self, part: &Part, table: &mut Table, draft: &mut Draft<'_>) {
        let source = &part.source;
        let type_name = match part.kind {
            Kind::Address(_) => "ip-address",
            Kind::Name(_) => "network-name",
            Kind::Disk => "physical-disk",
            Kind::AvailabilityGroup => "availability-group",
            Kind::Service { .. } => "generic-service",
        };
        table.string("type", type_name).guessed_if(part.is_guessed, guesses::RESOURCE_LIST);
        match &part.kind {
            Kind::Address(address) => {
                table
                    .string("address", address.address)
                    .guessed_if(address.is_guessed, guesses::ADDRESSES);
                if let Some(flag) = source.number(EnableNetBIOS) {
                    table.set("enable_netbios", flag != 0);
                }
            }
            Kind::Name(name) => {
                let parameters = [DnsName, HostRecordTTL, RegisterAllProvidersIP];
                let is_guessed =
                    parameters.iter().any(|&parameter| source.value(parameter).is_none());
                table
                    .string("name", name.to_uppercase())
                    .guessed_if(is_guessed, guesses::NETWORK_NAMES);
                if let Some(seconds) = source.number(HostRecordTTL) {
                    table.duration("host_record_ttl", SimDuration::from_secs(seconds.into()));
                }
                if let Some(flag) = source.number(RegisterAllProvidersIP) {
                    table.set("register_all_providers_ip", flag != 0);
                }
                // The settings matter only to a name whose address changes.
                if part.needs.iter().any(|alternatives| alternatives.len() > 1) {
                    self.add_other_dns_settings(source, table);
                }
            }
            Kind::Disk => {}
            Kind::AvailabilityGroup => {
                table.string("starts_in", AVAILABILITY_GROUP_START).guessed(guesses::START_TIME);
                add_slow_start(table, "starts_in");
            }
            Kind::Service { starts_in } => {
                table.string("service", &part.key);
                draft.services.push((part.key.clone(), starts_in));
            }
        }
    }

    /// Adds the alternatives to the default DNS settings, where the sources of `name` show none.
    fn add_other_dns_settings(&self, name: &ClusterObject, table: &mut Table) {
        let guess = guesses::NETWORK_NAMES;
        if name.number(HostRecordTTL).is_none() {
            table.otherwise(guess, "HostRecordTTL is 300", "host_record_ttl", toml_string("5min"));
        }
        if name.number(RegisterAllProvidersIP).is_none() {
            let default =
                self.parts.iter().any(|part| matches!(part.kind, Kind::AvailabilityGroup));
            let condition = format!("RegisterAllProvidersIP is {}", u8::from(!default));
            table.otherwise(guess, &condition, "register_all_providers_ip", !default);
        }
    }

    /// Returns the position and the subnet of each address.
    fn addresses(&self) -> Vec<(usize, usize)> {
        let mut addresses = Vec::new();
        for (index, part) in self.parts.iter().enumerate() {
            if let Kind::Address(address) = part.kind {
                addresses.push((index, address.subnet));
            }
        }
        addresses
    }

    /// Returns the dependencies that the sources state, without the resources that were left out.
    fn stated_needs(&self, part: &Part) -> Option<Vec<Vec<usize>>> {
        let position =
            |name: &ObjectName| self.parts.iter().position(|other| other.source.name == *name);
        let mut needs: Vec<Vec<usize>> = Vec::new();
        for alternatives in part.source.dependencies()? {
            needs.push(alternatives.iter().filter_map(position).collect());
        }
        needs.retain(|alternatives| !alternatives.is_empty());
        let has_address =
            needs.iter().flatten().any(|&other| matches!(self.parts[other].kind, Kind::Address(_)));
        (has_address || !matches!(part.kind, Kind::Name(_))).then_some(needs)
    }

    /// Returns the dependencies that Windows and SQL Server set up.
    fn guess_needs(&self, part: &Part, draft: &Draft<'_>) -> Vec<Vec<usize>> {
        let each = |is_needed: fn(&Part) -> bool| {
            let needed = (0..self.parts.len()).filter(|&other| is_needed(&self.parts[other]));
            Vec::from_iter(needed.map(|other| vec![other]))
        };
        match part.kind {
            Kind::Address(_) | Kind::Disk => Vec::new(),
            Kind::Name(_) => {
                let addresses = self.addresses();
                let is_everywhere = |&(_, subnet): &(usize, usize)| {
                    draft.networks.node_count(subnet) == draft.node_keys.len()
                };
                if addresses.iter().all(is_everywhere) {
                    each(|other| matches!(other.kind, Kind::Address(_)))
                } else {
                    vec![addresses.iter().map(|&(address, _)| address).collect()]
                }
            }
            _ if part.source.resource_type() == Some(ResourceType::SqlServerAgent) => {
                each(|other| other.source.resource_type() == Some(ResourceType::SqlServer))
            }
            _ => each(|other| matches!(other.kind, Kind::Name(_) | Kind::Disk)),
        }
    }

    fn can_run_on(&self, node: usize, group: &Group, draft: &Draft<'_>) -> bool {
        // SQL Server rewrites the possible owners at each failover, so its list of replicas overrides them.
        // The present owner has a replica even if that list omits it.
        let is_listed = group.replicas.contains_key(&node);
        if !group.replicas.is_empty()
            && !is_listed
            && draft.description.owner_of(group) != Some(node)
        {
            return false;
        }
        let is_allowed = |part: &Part| is_listed || may_own(&part.source, node, draft);
        let suits = |&index: &usize| {
            let part = &self.parts[index];
            match part.kind {
                Kind::Address(address) => {
                    draft.networks.is_on(node, address.subnet) && is_allowed(part)
                }
                // The other nodes may have replicas for a manual failover.
                Kind::AvailabilityGroup => true,
                _ => is_allowed(part),
            }
        };
        let required = Vec::from_iter(self.parts.iter().flat_map(|part| &part.needs));
        let is_needed =
            |index: &usize| required.iter().any(|alternatives| alternatives.contains(index));
        required.iter().all(|alternatives| alternatives.iter().any(suits))
            && (0..self.parts.len()).all(|index| is_needed(&index) || suits(&index))
    }
}

/// Adds the alternative to the guessed start time in `key`.
pub(super) fn add_slow_start(table: &mut Table, key: &str) {
    let condition = "the applications take a minute to start";
    table.otherwise(guesses::START_TIME, condition, key, toml_string(SLOW_START));
}

/// Returns `true` unless the possible owners of `resource` are known and exclude `node`.
pub(super) fn may_own(resource: &ClusterObject, node: usize, draft: &Draft<'_>) -> bool {
    let owners = resource.names(OwnerNodes);
    owners.is_empty() || owners.iter().any(|owner| draft.description.node(owner) == Some(node))
}

/// Returns the name that a Network Name resource provides. Without its parameters, that is taken from
/// the resource's own name, such as `SQL Network Name (SALES)` or `GROUP_SALES`.
fn network_name<'a>(resource: &'a ClusterObject, group: &Group) -> &'a str {
    if let Some(name) = resource.name_in(DnsName) {
        return &name.0;
    }
    let own = resource.name.0.as_str();
    let in_parentheses = own.split_once('(').map(|(_, name)| name.trim_end_matches(')'));
    let of_listener =
        own.strip_prefix(&group.object.name.0).and_then(|name| name.strip_prefix('_'));
    of_listener.or(in_parentheses).unwrap_or(own)
}

/// Writes what the cluster does when `resource` fails, and which registry keys move with it.
fn write_policy(resource: &ClusterObject, table: &mut Table) {
    match resource.number(RestartAction) {
        Some(0) => _ = table.string("restart", "never"),
        Some(1) => _ = table.string("restart", "alone"),
        _ => {}
    }
    if let Some(threshold) = resource.number(RestartThreshold) {
        table.set("restart_threshold", threshold.min(THRESHOLD_MAX));
    }
    for (property, key) in TIMES {
        let is_of_replicas = matches!(property, LeaseTimeout | HealthCheckTimeout);
        let applies =
            !is_of_replicas || resource.resource_type() == Some(ResourceType::AvailabilityGroup);
        // The largest number defers to the resource's type.
        let millis = resource.number(property).filter(|&millis| millis != 0 && millis != u32::MAX);
        if applies && let Some(millis) = millis {
            table.duration(key, SimDuration::from_millis(millis.into()));
        }
    }
    if resource.number(SeparateMonitor).is_some_and(|flag| flag != 0) {
        table.set("separate_monitor", true);
    }
    let mut checkpoints = Vec::new();
    for fact in resource.facts.iter().filter(|fact| fact.property == Checkpoint) {
        if let PropertyValue::Names(keys) = &fact.value {
            checkpoints.extend(keys.iter().map(|key| key.0.as_str()));
        }
    }
    if !checkpoints.is_empty() {
        table.set("checkpoints", quoted_list(unique_in_order(checkpoints.into_iter())));
    }
}

/// Returns what `group` depends on, but a scenario cannot express.
fn not_simulated(group: &Group) -> Vec<String> {
    use ResourceType::*;
    let has =
        |wanted| group.resources.iter().any(|resource| resource.resource_type() == Some(wanted));
    let mut missing = Vec::new();
    for resource in &group.resources {
        let what = match resource.resource_type() {
            Some(VirtualMachine) => Some("virtual machines"),
            Some(ScaleOutFileServer) => Some("Cluster Shared Volumes"),
            Some(DistributedNetworkName) => Some("distributed network names"),
            Some(Ipv6Address) if !has(IpAddress) => Some("IPv6"),
            Some(IpAddress) if resource.number(ProbePort).is_some_and(|port| port != 0) => {
                Some("the load balancer")
            }
            Some(SqlServer | FileServer) if !has(PhysicalDisk) => {
                Some("storage outside the group, such as Cluster Shared Volumes")
            }
            _ => None,
        };
        missing.extend(what.map(String::from).or_else(|| unknown_type(resource)));
        for needed in resource.dependencies().unwrap_or_default().iter().flatten() {
            if group.resources.iter().all(|other| other.name != *needed) {
                missing.push(format!("the resource {}, which no source lists", needed.0));
            }
        }
    }
    unique_in_order(missing.into_iter())
}

/// Returns a phrase for the type of `resource`, if the import does not know that type.
pub(super) fn unknown_type(resource: &ClusterObject) -> Option<String> {
    match (resource.resource_type(), resource.name_in(Property::ResourceType)) {
        (Some(_), _) => None,
        (None, Some(name)) => Some(format!("resources of the type {}", name.0)),
        (None, None) => Some("resources of an unknown type".into()),
    }
}
