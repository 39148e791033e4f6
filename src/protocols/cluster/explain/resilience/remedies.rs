//! The changes that administrators usually make to a failover cluster that survives too little: its
//! witness, its preferred site, its failover modes, and the DNS settings of its names.
//!
//! A remedy is only a candidate. The survival table simulates it, and reports what it does.

use crate::history::replicas::describe_rate;
use crate::keys::clients::assumes_clients;
use crate::keys::grammar::{
    AvailabilityKeys, AvailabilityMode, ClusterKeys, FailoverMode, PropertyKeys, ReplicaKeys,
    VotingKeys,
};
use crate::keys::plan::{ClusterPlan, ClusterPlanExt};
use crate::machines::config::ResourceKind;
use crate::machines::profile::ClusterVersion;
use crate::machines::wire::ResourceId;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, keyword_of, unique_in_order};
use winstorm_language::Keys;
use winstorm_language::document::{Item, quoted, quoted_key, quoted_list};
use winstorm_language::expand;
use winstorm_language::tables::{RouterKeys, SubnetKeys};
use winstorm_scenario::{Edit, Plan, Remedy, Variation};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;

/// The time to live that is proposed for names that change their address, in seconds.
const SHORT_TTL: u32 = 60;

/// The /24 networks that RFC 5737 reserves for documentation. The first free one is the third site's.
const SPARE_NETWORKS: [Ipv4Addr; 3] =
    [Ipv4Addr::new(192, 0, 2, 0), Ipv4Addr::new(198, 51, 100, 0), Ipv4Addr::new(203, 0, 113, 0)];

/// Returns the remedies that apply to `cluster`. A server cluster has none of these settings.
pub(super) fn remedies(plan: &Plan, cluster: &ClusterPlan) -> Vec<Remedy> {
    if !cluster.config.is_failover_cluster() {
        return Vec::new();
    }
    let sites = cluster.hosts.iter().filter_map(|&host| plan.failure_domains.site_of(host));
    let mut advisor =
        Advisor { plan, cluster, sites: unique_in_order(sites), remedies: Vec::new() };
    advisor.witnesses();
    advisor.preferred_sites();
    advisor.automatic_failover();
    advisor.host_records();
    advisor.remedies
}

struct Advisor<'a> {
    plan: &'a Plan,
    cluster: &'a ClusterPlan,
    /// The sites that have nodes.
    sites: Vec<&'a str>,
    remedies: Vec<Remedy>,
}

impl Advisor<'_> {
    /// Proposes a file share witness on a new server: apart from the nodes, and in each of their sites.
    fn witnesses(&mut self) {
        if self.cluster.hosts.len() < 2 || self.has_independent_witness() {
            return;
        }
        let has_witness = self.cluster.config.witness_kind().is_some();
        let verb = if has_witness { "move the witness to" } else { "add a file share witness in" };
        let first = &self.plan.subnets[self.subnet_of(self.cluster.hosts[0]).index()];
        let first_subnet = &first.name;
        let third = self.unused_name("third-site");
        let third_site = (self.sites.len() > 1).then_some(&third[..]);
        if let Some(network) = self.third_network(&third) {
            let edits = [network, self.new_witness(&third, third_site)].concat();
            self.add(format!("{verb} a third site, with a link to each of the others"), edits);
        } else if third_site.is_some() {
            let mut edits = self.new_witness(first_subnet, third_site);
            // A subnet that lists its sites has to reach the new one too.
            let path = format!("subnet.{}.{}", quoted_key(first_subnet), SubnetKeys::SITE);
            if self.plan.source.get(&path).is_some() {
                edits.push(Edit::set(path, quoted_list(first.sites.iter().chain([&third]))));
            }
            self.add(format!("{verb} a third site"), edits);
        } else {
            let verb = if has_witness { verb } else { "add a file share witness on" };
            self.add(format!("{verb} a server of its own"), self.new_witness(first_subnet, None));
        }

        if self.sites.len() < 2 {
            return;
        }
        let current = self.cluster.witness.and_then(|host| self.plan.failure_domains.site_of(host));
        for site in self.sites.clone() {
            if current != Some(site) {
                let subnet =
                    &self.plan.subnets[self.subnet_of(self.nodes_in(site)[0]).index()].name;
                self.add(format!("{verb} site {site}"), self.new_witness(subnet, Some(site)));
            }
        }
    }

    /// Returns whether the cluster has a witness that no failure takes out together with only some nodes.
    fn has_independent_witness(&self) -> bool {
        let nodes = &self.cluster.hosts;
        let subnets = self.node_subnets();
        let Some(witness) = self.cluster.witness else {
            let is_spread = self.sites.len() > 1 || subnets.len() > 1;
            return self.cluster.config.witness_disk().is_some() && !is_spread;
        };
        let shares_domain = self.plan.failure_domains.iter().any(|domain| {
            let members = nodes.iter().filter(|node| domain.hosts.contains(node)).count();
            domain.hosts.contains(&witness) && (1..nodes.len()).contains(&members)
        });
        // Between subnets, the path to the witness may run through the site of some nodes.
        !(nodes.contains(&witness) || shares_domain || subnets.len() > 1)
    }

    /// Returns the edits that add the subnet `name`, with a link to the router of each subnet of the
    /// nodes. Returns `None` if the nodes share one subnet, or no addresses are free.
    fn third_network(&self, name: &str) -> Option<Vec<Edit>> {
        let subnets = self.node_subnets();
        if subnets.len() < 2 {
            return None;
        }
        let mut prefixes =
            SPARE_NETWORKS.into_iter().filter_map(|network| Prefix::new(network, 24));
        let prefix = prefixes.find(|&prefix| {
            self.plan.subnets.iter().all(|subnet| !subnet.prefix.overlaps(prefix))
        })?;

        let mut ends = Vec::new();
        for subnet in subnets {
            let mut routers = self.plan.routers.iter();
            let router =
                routers.find(|router| router.attached.iter().any(|(on, _)| *on == subnet))?;
            // A scenario can refer to a router that a link has implied only by its subnet.
            let subnet = &self.plan.subnets[subnet.index()];
            ends.push(if router.implied { &subnet.name } else { &router.name });
        }
        let mut keys = prefix.to_string();
        if assumes_clients(self.cluster, self.plan) {
            keys = format!("{{ network = \"{prefix}\", {} = false }}", SubnetKeys::ASSUMED_CLIENTS);
        }
        let mut edits = vec![Edit::set(format!("subnet.{name}"), keys)];
        // Better links would take over the traffic between the sites, and the witness would get the credit.
        let media = || self.plan.links.iter().map(|link| &link.medium);
        let mut quality = String::new();
        if let Some(delay) = media().map(|medium| medium.delay.1).max() {
            quality += &format!(", delay = {}", quoted(&delay.to_exact_string()));
        }
        if let Some(rate) = media().filter_map(|medium| medium.bandwidth_bits_per_s).min() {
            quality += &format!(", bandwidth = {}", quoted(&describe_rate(rate)));
        }
        for end in unique_in_order(ends.into_iter()) {
            let link = quoted_key(&format!("{name}-to-{end}"));
            let keys = format!("{{ joins = {}{quality} }}", quoted_list([name, end]));
            edits.push(Edit::set(format!("link.{link}"), keys));
        }
        Some(edits)
    }

    /// Returns the edits that replace any witness by a share on a new server.
    fn new_witness(&self, subnet: &str, site: Option<&str>) -> Vec<Edit> {
        let host = self.unused_name("new-witness");
        let site = site.map(|site| format!(", site = {}", quoted(site))).unwrap_or_default();
        let keys = format!("on = {}, profile = \"w2022\"{site}", quoted(subnet));
        let mut edits = vec![Edit::set(format!("host.{host}"), format!("{{ {keys} }}"))];
        // A selector such as `new-*` or `site east` would make the new server a node.
        let nodes = self.cluster.path_of(ClusterKeys::NODES);
        let selectors = self.plan.source.get(&nodes).map_or(&[][..], Item::items);
        let may_select = |text: &str| text.contains(' ') || expand::matches(text, &host);
        if selectors.iter().filter_map(Item::text).any(may_select) {
            let names = self.cluster.hosts.iter().map(|&node| self.plan.name_of(node));
            edits.push(Edit::set(nodes, quoted_list(names)));
        }
        for key in [VotingKeys::DISK_WITNESS, VotingKeys::CLOUD_WITNESS, ClusterKeys::QUORUM] {
            let path = self.cluster.path_of(key);
            if self.plan.source.get(&path).is_some() {
                edits.push(Edit::remove(path));
            }
        }
        edits.push(Edit::set(self.cluster.path_of(VotingKeys::FILE_SHARE_WITNESS), host));
        edits.extend(self.keep_place_of_witness());
        edits
    }

    /// Returns the edits that write down what only the witness tells about its subnet. Without them, moving
    /// the witness would also change which clients count, and which routers are lost with a site.
    fn keep_place_of_witness(&self) -> Vec<Edit> {
        let plan = self.plan;
        let Some(witness) = self.cluster.witness else { return Vec::new() };
        let id = self.subnet_of(witness);
        if self.node_subnets().contains(&id) {
            return Vec::new();
        }
        let mut edits = Vec::new();
        let is_alone = plan.hosts.iter().filter(|host| host.subnet == id).count() == 1;
        let is_own_site = is_alone && plan.failure_domains.site_of(witness).is_some();
        if (is_own_site || plan.is_cloud_service(witness)) && assumes_clients(self.cluster, plan) {
            let subnet = quoted_key(&plan.subnets[id.index()].name);
            edits
                .push(Edit::set(format!("subnet.{subnet}.{}", SubnetKeys::ASSUMED_CLIENTS), false));
        }
        if plan.is_internet(id) {
            for router in plan.routers_on(id).map(|router| &plan.routers[router.index()]) {
                let path = format!("router.{}.{}", quoted_key(&router.name), RouterKeys::SITE);
                if let (Some(site), None) = (&router.site, plan.source.get(&path)) {
                    edits.push(Edit::set(path, quoted(site)));
                }
            }
        }
        edits
    }

    /// Proposes each site as the preferred one. A cluster that does not know its sites is told them.
    fn preferred_sites(&mut self) {
        let config = &self.cluster.config;
        if self.sites.len() < 2 || config.profile.version < ClusterVersion::W2016 {
            return;
        }
        let mut assignments = Vec::new();
        for &site in &self.sites {
            if config.nodes.iter().all(|node| node.site.as_deref() != Some(site)) {
                let path =
                    self.cluster.path_of(&format!("{}.{}", VotingKeys::SITES, quoted_key(site)));
                let nodes = self.nodes_in(site).into_iter().map(|host| self.plan.name_of(host));
                assignments.push(Edit::set(&path, quoted_list(nodes)));
            }
        }
        let path = self.cluster.path_of(VotingKeys::PREFERRED_SITE);
        let current = self.plan.source.get(&path).and_then(|item| item.text());
        for site in self.sites.clone() {
            if current != Some(site) {
                let mut edits = assignments.clone();
                edits.push(Edit::set(&path, quoted(site)));
                self.add(format!("make {site} the preferred site"), edits);
            }
        }
    }

    /// Proposes automatic failover for the synchronous replicas that lack it.
    fn automatic_failover(&mut self) {
        let mut edits = Vec::new();
        for (id, resource) in (0..).map(ResourceId).zip(&self.cluster.config.resources) {
            let can_fail_over =
                resource.availability_group().is_some_and(|own| own.synchronous.len() > 1);
            let Some(table) = self.cluster.path_of_resource(id).filter(|_| can_fail_over) else {
                continue;
            };
            let path = format!("{table}.{}", AvailabilityKeys::REPLICA);
            for entry in self.plan.source.get(&path).iter().flat_map(|item| &item.keys().entries) {
                let keys = ReplicaKeys::read(entry.node.keys());
                if keys.availability_mode == AvailabilityMode::Synchronous
                    && keys.failover_mode.value == Some(FailoverMode::Manual)
                {
                    let key =
                        format!("{path}.{}.{}", quoted_key(&entry.key), ReplicaKeys::FAILOVER_MODE);
                    edits.push(Edit::set(key, keyword_of(FailoverMode::Automatic)));
                }
            }
        }
        if let Some(remedy) =
            self.add("let the synchronous replicas fail over automatically".into(), edits)
        {
            remedy.drawback = Some("A short interruption of the primary then causes a failover.");
        }
    }

    /// Proposes the two ways in which clients can find a name that has moved to another subnet.
    fn host_records(&mut self) {
        let mut short_lived = Vec::new();
        let mut all_addresses = Vec::new();
        for (id, resource) in (0..).map(ResourceId).zip(&self.cluster.config.resources) {
            let ResourceKind::NetworkName { dns: Some(record), .. } = resource.kind else {
                continue;
            };
            let Some(table) = self.cluster.path_of_resource(id) else { continue };
            // The cluster's own name has no table in the scenario.
            if self.plan.source.get(&table).is_none()
                || self.cluster.alternative_addresses(id).is_empty()
            {
                continue;
            }
            let registers_all = format!("{table}.{}", PropertyKeys::REGISTER_ALL_PROVIDERS_IP);
            if record.registers_all {
                short_lived.push(Edit::set(registers_all, false));
            } else {
                all_addresses.push(Edit::set(registers_all, true));
            }
            if record.ttl > SHORT_TTL {
                let ttl = format!("{table}.{}", PropertyKeys::HOST_RECORD_TTL);
                short_lived.push(Edit::set(ttl, format!("{SHORT_TTL}s")));
            }
        }
        let description = format!("register only the online address, with a TTL of {SHORT_TTL} s");
        if let Some(remedy) = self.add(description, short_lived) {
            remedy.is_for_clients = true;
            remedy.drawback = Some("Clients then query DNS more often.");
        }
        let description = "register all addresses in DNS (RegisterAllProvidersIP)";
        if let Some(remedy) = self.add(description.into(), all_addresses) {
            remedy.is_for_clients = true;
            remedy.is_partial = true;
            remedy.drawback = Some(
                "A client that tries one address at a time may then wait for a dead one whenever it \
                 connects.",
            );
        }
    }

    /// Adds a remedy, unless it has no `edits`.
    fn add(&mut self, description: String, edits: Vec<Edit>) -> Option<&mut Remedy> {
        if edits.is_empty() {
            return None;
        }
        let description = match self.plan.clusters().len() {
            1 => description,
            _ => format!("in cluster {}, {description}", self.cluster.name),
        };
        self.remedies.push(Remedy {
            variation: Variation::new(description, edits),
            drawback: None,
            is_for_clients: false,
            is_partial: false,
        });
        self.remedies.last_mut()
    }

    /// Returns `name`, with a number if a host, subnet or site of the scenario has that name.
    fn unused_name(&self, name: &str) -> String {
        let is_used = |name: &str| {
            self.plan.host(name).is_some()
                || self.plan.subnets.iter().any(|subnet| subnet.name == name)
                || self.plan.failure_domains.iter().any(|domain| domain.name == name)
        };
        let mut candidates =
            [name.to_string()].into_iter().chain((2..).map(|n| format!("{name}-{n}")));
        candidates.find(|name| !is_used(name)).expect("a scenario has finitely many names")
    }

    fn nodes_in(&self, site: &str) -> Vec<HostId> {
        let mut nodes = self.cluster.hosts.clone();
        nodes.retain(|&host| self.plan.failure_domains.site_of(host) == Some(site));
        nodes
    }

    /// Returns the subnets of the nodes' primary adapters.
    fn node_subnets(&self) -> Vec<SubnetId> {
        unique_in_order(self.cluster.hosts.iter().map(|&host| self.subnet_of(host)))
    }

    fn subnet_of(&self, host: HostId) -> SubnetId {
        self.plan.hosts[host.index()].subnet
    }
}
