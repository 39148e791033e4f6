//! Writes the settings of the cluster as a whole: its version, heartbeats, votes, sites and witness.

use super::description::Description;
use super::groups::core_group;
use super::names::Keys;
use super::networks::{Adapter, ROLE_CLUSTER_ONLY, address_of, share_address};
use super::resources::unknown_type;
use super::{Draft, guesses};
use crate::facts::Property::{self, *};
use crate::facts::{ClusterObject, Keyword, ObjectName, ResourceType};
use crate::text::page::toml_string;
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SortedMap, unique_in_order};
use winstorm_language::document::{quoted_key, quoted_list};

/// What the rest of the scenario needs to know about the cluster.
pub(super) struct Quorum {
    pub version: Version,
    pub is_version_guessed: bool,
    witness: Option<WitnessKind>,
    pub is_witness_guessed: bool,
    /// The key of the witness's host, unless that is a node or there is none.
    pub witness_host: Option<String>,
    /// The address of that host, if the path of the share has it.
    pub witness_address: Option<Ipv4Addr>,
    /// The key of each node's site. All are `None` unless the cluster has several sites.
    pub sites: Vec<Option<String>>,
    /// The first node in the preferred site, or else the first node.
    pub main_node: usize,
    /// The nodes that stay off, because they are down in the export.
    pub down_nodes: Vec<usize>,
    /// The key and value of the fault that keeps the witness as unusable as it is in the export.
    pub witness_fault: Option<String>,
}

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Version {
    W2008R2,
    W2012,
    W2012R2,
    W2016,
    W2019,
    W2022,
    W2025,
}

#[derive(Copy, Clone, PartialEq)]
enum WitnessKind {
    Disk,
    FileShare,
    Cloud,
}

/// The witness of a cluster, or its absence.
struct Witness<'a> {
    kind: Option<WitnessKind>,
    resource: Option<&'a ClusterObject>,
    is_guessed: bool,
}

/// The unit in which Windows states a setting.
#[derive(Copy, Clone)]
enum Unit {
    Count,
    Flag,
    Time(SimDuration),
}

const MILLISECONDS: Unit = Unit::Time(SimDuration::from_millis(1));
const SECONDS: Unit = Unit::Time(SimDuration::from_secs(1));
const MINUTES: Unit = Unit::Time(SimDuration::from_mins(1));

/// The properties that are keys of the cluster, with the first version that has the key.
const SETTINGS: [(Property, &str, Unit, Version); 15] = [
    (SameSubnetDelay, "same_subnet_delay", MILLISECONDS, Version::W2008R2),
    (SameSubnetThreshold, "same_subnet_threshold", Unit::Count, Version::W2008R2),
    (CrossSubnetDelay, "cross_subnet_delay", MILLISECONDS, Version::W2008R2),
    (CrossSubnetThreshold, "cross_subnet_threshold", Unit::Count, Version::W2008R2),
    (CrossSiteDelay, "cross_site_delay", MILLISECONDS, Version::W2016),
    (CrossSiteThreshold, "cross_site_threshold", Unit::Count, Version::W2016),
    (PlumbAllCrossSubnetRoutes, "plumb_all_cross_subnet_routes", Unit::Flag, Version::W2008R2),
    (ClusSvcHangTimeout, "clus_svc_hang_timeout", SECONDS, Version::W2008R2),
    (RequestReplyTimeout, "request_reply_timeout", SECONDS, Version::W2008R2),
    (QuarantineThreshold, "quarantine_threshold", Unit::Count, Version::W2016),
    (QuarantineDuration, "quarantine_duration", SECONDS, Version::W2016),
    (DrainOnShutdown, "drain_on_shutdown", Unit::Flag, Version::W2012R2),
    (DynamicQuorum, "dynamic_quorum", Unit::Flag, Version::W2012),
    (QuorumArbitrationTimeMax, "quorum_arbitration_time_max", SECONDS, Version::W2008R2),
    (WitnessRestartInterval, "witness_restart_interval", MINUTES, Version::W2008R2),
];

/// The default values of the properties whose *effect* is a guess. They are not written, because a run
/// tries the alternatives only for keys that the scenario does not set.
const UNCERTAIN_DEFAULTS: [(Property, u32); 2] =
    [(RequestReplyTimeout, 60), (WitnessRestartInterval, 15)];

/// The build numbers of the releases from Server 2008 R2 to Server 2025.
const RELEASED_BUILDS: [u32; 8] = [7600, 7601, 9200, 9600, 14393, 17763, 20348, 26100];

/// The alternative to a guessed heartbeat threshold, which Microsoft advises for SQL Server in Azure.
const RELAXED_THRESHOLD: u32 = 40;

impl<'a> Draft<'a> {
    pub(super) fn add_quorum(&mut self) -> Quorum {
        let description = self.description;
        let witness = find_witness(description);
        let sites = site_keys(description);
        let has_sites = sites.iter().any(Option::is_some);
        let (version, is_version_guessed) = match stated_version(description, &mut self.warnings) {
            Some(version) => (version, false),
            None => (guess_version(description), true),
        };
        let needs_2016 = has_sites || witness.kind == Some(WitnessKind::Cloud);
        let version = if needs_2016 { version.max(Version::W2016) } else { version };

        let lacks_ids = description.nodes.iter().any(|node| node.number(Id).is_none());
        self.cluster
            .set("nodes", quoted_list(&self.node_keys))
            .guessed_if(lacks_ids, guesses::NODE_LIST);
        self.add_network_roles();
        let witness_host = self.add_witness(&witness);
        let preferred = self.add_sites(&sites);
        self.add_votes(version, &witness, &preferred);
        self.add_settings(version, has_sites);
        let witness_fault = witness.fault(witness_host.as_deref());
        let down_nodes = self.add_node_states(&witness, witness_fault.is_some());
        let failed = self.warn_of_failures(&witness, witness_fault.is_some(), &down_nodes);
        self.add_not_simulated(&witness, &failed);
        self.warn_of_changed_roles();
        let main_node = preferred.first().copied().unwrap_or(0);
        Quorum {
            version,
            is_version_guessed,
            witness: witness.kind,
            is_witness_guessed: witness.is_guessed,
            witness_host,
            witness_address: witness
                .resource
                .and_then(share_address)
                .filter(|_| !witness.is_clustered(description)),
            sites,
            main_node,
            down_nodes,
            witness_fault,
        }
    }

    fn add_network_roles(&mut self) {
        for (index, subnet) in self.networks.subnets.iter().enumerate() {
            if self.networks.node_count(index) > 0 {
                let role = if subnet.is_internal { "internal" } else { "all" };
                self.cluster.string(&format!("networks.{}", quoted_key(&subnet.key)), role);
            }
        }
    }

    /// Warns of the networks that the export closes to clients, although a group has an address in them.
    fn warn_of_changed_roles(&mut self) {
        for network in &self.description.networks {
            let subnet = self.networks.named(&network.name);
            if network.number(Role) == Some(ROLE_CLUSTER_ONLY)
                && subnet.is_some_and(|subnet| !self.networks.subnets[subnet].is_internal)
            {
                self.warnings.push(format!(
                    "{}: the network {} is only for the cluster, but has an address resource; the scenario \
                     opens it to clients, whereas Windows may not bring that address online",
                    network.at, network.name.0
                ));
            }
        }
    }

    /// Returns the key of the host that must be added for the witness.
    fn add_witness(&mut self, witness: &Witness) -> Option<String> {
        let server = witness.resource.and_then(|resource| resource.name_in(SharePath));
        let address = witness.resource.and_then(share_address);
        let has_address =
            |adapters: &Vec<Adapter>| adapters.iter().any(|own| Some(own.address) == address);
        let node = server.and_then(|name| self.description.node(name));
        let node = node.or_else(|| self.networks.adapters.iter().position(has_address));
        // A host must not take the name of one of the cluster's resources.
        let server =
            server.filter(|_| address.is_none() && !witness.is_clustered(self.description));
        let mut new_host = None;
        let (key, value) = match (witness.kind, node) {
            (None, _) => {
                self.cluster.comment("no witness");
                self.cluster.guessed_if(witness.is_guessed, guesses::WITNESS);
                return None;
            }
            (Some(WitnessKind::Disk), _) => {
                self.add_disk("witness");
                ("disk_witness", "witness".to_string())
            }
            (Some(_), Some(node)) => ("file_share_witness", self.node_keys[node].clone()),
            (Some(kind), None) => {
                let host = self.computers.computer(server.map_or("", |name| &name.0), "witness");
                new_host = Some(host.clone());
                (
                    if kind == WitnessKind::Cloud { "cloud_witness" } else { "file_share_witness" },
                    host,
                )
            }
        };
        self.cluster.string(key, value).guessed_if(witness.is_guessed, guesses::WITNESS);
        if witness.is_guessed {
            self.cluster.otherwise_without(guesses::WITNESS, "there is no witness", key);
        }
        if let Some(delay) = witness.resource.and_then(|resource| resource.number(ArbitrationDelay))
        {
            self.cluster.duration("arbitration_delay", SimDuration::from_secs(delay.into()));
        }
        new_host
    }

    /// Returns the nodes in the preferred site.
    fn add_sites(&mut self, sites: &[Option<String>]) -> Vec<usize> {
        let mut members: SortedMap<&str, Vec<usize>> = SortedMap::new();
        for (node, site) in sites.iter().enumerate() {
            if let Some(site) = site {
                members.entry(site).or_default().push(node);
            }
        }
        let description = self.description;
        let wanted = description.cluster.name_in(PreferredSite);
        let mut preferred = Vec::new();
        for (site, nodes) in members {
            let keys = quoted_list(nodes.iter().map(|&node| &self.node_keys[node]));
            self.cluster.set(&format!("sites.{}", quoted_key(site)), keys);
            if description.site_of(&description.nodes[nodes[0]]) == wanted {
                preferred = nodes;
            }
        }
        if let Some(site) = preferred.first().and_then(|&node| sites[node].as_ref()) {
            self.cluster.string("preferred_site", site);
        } else if wanted.is_some()
            && description.nodes.iter().all(|node| description.site_of(node) != wanted)
        {
            self.warnings.push(
                "the preferred site was ignored, because its nodes are unknown; add the output of \
                 `Get-ClusterFaultDomain`"
                    .into(),
            );
        }
        preferred
    }

    fn add_votes(&mut self, version: Version, witness: &Witness, preferred: &[usize]) {
        let nodes = &self.description.nodes;
        let mut voters = Vec::new();
        for (index, node) in nodes.iter().enumerate() {
            if node.number(NodeWeight) == Some(0) {
                self.cluster.set(&format!("node_weight.{}", quoted_key(&self.node_keys[index])), 0);
            } else {
                voters.push(index);
            }
        }
        if nodes.iter().any(|node| node.number(NodeWeight).is_none()) && version > Version::W2008R2
        {
            self.cluster.assume("no other node has the weight 0", guesses::VOTES);
        }

        // Evicted nodes leave gaps in the IDs, but a scenario numbers its nodes from 1.
        let lower_id = self.description.cluster.number(LowerQuorumPriorityNodeId);
        let lower = nodes.iter().position(|node| lower_id.is_some() && node.number(Id) == lower_id);
        if let Some(node) = lower.filter(|_| version >= Version::W2012R2) {
            self.cluster.set("lower_quorum_priority_node_id", node + 1);
            return;
        }
        let Some(loser) = odd_vote_loser(self.description) else { return };
        if witness.kind.is_some() || version < Version::W2012 {
            return;
        }
        if voters.iter().any(|node| !preferred.contains(node)) {
            voters.retain(|node| !preferred.contains(node));
        }
        self.cluster.comment(&format!("In the export, {} has no vote.", self.node_keys[loser]));
        if voters.first() == Some(&loser) {
            self.cluster.string("odd_vote_loser", "lowest-id");
        } else if voters.last() == Some(&loser) {
            self.cluster.string("odd_vote_loser", "highest-id");
        } else if version >= Version::W2012R2 {
            self.cluster.set("lower_quorum_priority_node_id", loser + 1);
        }
    }

    fn add_settings(&mut self, version: Version, has_sites: bool) {
        let cluster = &self.description.cluster;
        for (property, key, unit, since) in SETTINGS {
            let Some(value) = cluster.number(property) else { continue };
            if version < since || UNCERTAIN_DEFAULTS.contains(&(property, value)) {
                continue;
            }
            match unit {
                Unit::Count => self.cluster.set(key, value),
                Unit::Flag => self.cluster.set(key, value != 0),
                // Zero leaves the choice to Windows.
                Unit::Time(_) if value == 0 => continue,
                Unit::Time(unit) => self.cluster.duration(key, unit * u64::from(value)),
            };
        }
        let lacks = |property| cluster.number(property).is_none();
        if has_sites && lacks(CrossSiteDelay) {
            self.cluster.string("cross_site_delay", "1s").guessed(guesses::HEARTBEATS);
        }
        if has_sites && lacks(CrossSiteThreshold) {
            self.cluster.set("cross_site_threshold", 20).guessed(guesses::HEARTBEATS);
        }
        if lacks(SameSubnetThreshold)
            || self.networks.homes().len() > 1 && lacks(CrossSubnetThreshold)
        {
            self.cluster
                .assume("the version's defaults for the other thresholds", guesses::HEARTBEATS);
        }
        for (property, key, ..) in SETTINGS {
            let is_used = match property {
                SameSubnetThreshold => true,
                CrossSubnetThreshold => self.networks.homes().len() > 1,
                CrossSiteThreshold => has_sites,
                _ => false,
            };
            if is_used && lacks(property) {
                let condition = format!("{RELAXED_THRESHOLD} heartbeats may be missed");
                self.cluster.otherwise(guesses::HEARTBEATS, &condition, key, RELAXED_THRESHOLD);
            }
        }

        // Each resource has these two, but a scenario has one value for all.
        for (property, key) in
            [(RestartDelay, "restart_delay"), (RetryPeriodOnFailure, "retry_period")]
        {
            let resources =
                self.description.resources().filter(|resource| is_application(resource));
            match unique_in_order(resources.filter_map(|resource| resource.number(property)))[..] {
                [] => {}
                [u32::MAX] => _ = self.cluster.string(key, "0s"),
                [millis] => _ = self.cluster.duration(key, SimDuration::from_millis(millis.into())),
                _ => self.warnings.push(format!(
                    "the resources differ in {}, which is not simulated; all use the default",
                    property.name()
                )),
            }
        }
    }

    /// `failed` are the objects that do not work in the export, of which the user has been warned.
    fn add_not_simulated(&mut self, witness: &Witness, failed: &[&ClusterObject]) {
        let description = self.description;
        let has_pool = description
            .resources()
            .any(|resource| resource.resource_type() == Some(ResourceType::StoragePool));
        let mut missing = Vec::new();
        if description.cluster.number(S2DEnabled).is_some_and(|flag| flag != 0) {
            missing.push("Storage Spaces Direct");
        } else if has_pool {
            missing.push("Storage Spaces");
        }
        if description.has_shared_volumes {
            missing.push("Cluster Shared Volumes");
        }
        if description.cluster.keyword(QuorumType) == Some(Keyword::DiskOnly) {
            missing.push("the disk-only quorum");
        }
        if witness.is_clustered(description) {
            missing.push("a witness share that the cluster itself provides");
        }
        let mut missing = Vec::from_iter(missing.into_iter().map(String::from));
        if let Some(core) = core_group(description) {
            missing.extend(unique_in_order(core.resources.iter().filter_map(unknown_type)));
        }
        if !missing.is_empty() {
            self.warnings.push(format!(
                "not simulated, so every result has a caveat: {}",
                missing.join(", ")
            ));
        }
        if !failed.is_empty() {
            let names = abbreviate_list(failed.iter().map(|object| &object.name.0));
            missing.push(format!("what was down in the export ({names})"));
        }
        if !missing.is_empty() {
            self.cluster.set("not_simulated", quoted_list(&missing));
        }
    }

    /// Writes which nodes are paused, and returns those that are to stay off.
    fn add_node_states(&mut self, witness: &Witness, is_witness_failed: bool) -> Vec<usize> {
        let nodes = &self.description.nodes;
        let in_state = |state| {
            Vec::from_iter((0..nodes.len()).filter(|&node| nodes[node].state() == Some(state)))
        };
        let paused = in_state(Keyword::Limited);
        if !paused.is_empty() {
            self.cluster
                .set("paused", quoted_list(paused.iter().map(|&node| &self.node_keys[node])));
        }

        let down = in_state(Keyword::NotWorking);
        let voters = (0..nodes.len()).filter(|&node| nodes[node].number(NodeWeight) != Some(0));
        let (lost, left): (Vec<_>, Vec<_>) = voters.partition(|node| down.contains(node));
        if left.is_empty() {
            return Vec::new();
        }
        // A simulated cluster starts with all its votes, whereas the real one lost them one by one.
        let has_witness = witness.kind.is_some() && !is_witness_failed;
        if left.len() + usize::from(has_witness) <= lost.len() + usize::from(is_witness_failed) {
            for key in lost.iter().map(|&node| &self.node_keys[node]) {
                self.cluster.set(&format!("node_weight.{}", quoted_key(key)), 0);
                self.warnings.push(format!(
                    "{key} was given the weight 0, so that the cluster can start without it; remove that \
                     when the node is back"
                ));
            }
        }
        down
    }

    /// Warns if the export shows a cluster in trouble. Returns the objects that work only in the scenario.
    fn warn_of_failures(
        &mut self,
        witness: &Witness<'a>,
        is_witness_failed: bool,
        down_nodes: &[usize],
    ) -> Vec<&'a ClusterObject> {
        let description = self.description;
        let mut kept = Vec::from_iter(witness.resource.filter(|_| is_witness_failed));
        let mut failed = Vec::from_iter(witness.resource.filter(|_| !is_witness_failed));
        for (index, node) in description.nodes.iter().enumerate() {
            if down_nodes.contains(&index) || node.state() == Some(Keyword::Limited) {
                kept.push(node);
            } else {
                failed.push(node);
            }
        }
        failed.extend(&description.networks);
        failed.retain(|object| is_impaired(object));
        let list = |objects: &[&ClusterObject]| {
            abbreviate_list(
                objects.iter().map(|object| format!("{} ({})", object.name.0, object.at)),
            )
        };
        if !kept.is_empty() {
            self.warnings.push(format!(
                "down, paused or failed in the export, and so in the scenario: {}",
                list(&kept)
            ));
        }
        for object in description.groups.iter().map(|group| &group.object) {
            if object.state() == Some(Keyword::NotWorking) {
                failed.push(object);
            }
        }
        if !failed.is_empty() {
            self.warnings.push(format!(
                "down, paused or failed in the export, but working in the scenario: {}; until that is \
                 repaired, the cluster survives less than the results say",
                list(&failed)
            ));
        }
        if description.cluster.number(FixQuorum).is_some_and(|flag| flag != 0) {
            self.warnings.push(format!(
                "{}: the cluster ran with forced quorum, but the scenario starts normally; export again \
                 when all nodes are up",
                description.cluster.at
            ));
        }
        failed
    }
}

impl Witness<'_> {
    /// Returns [`Quorum::witness_fault`], given the witness's own `host`. A share on a node cannot fail
    /// alone.
    fn fault(&self, host: Option<&str>) -> Option<String> {
        self.resource.filter(|resource| is_impaired(resource))?;
        Some(match self.kind? {
            WitnessKind::Disk => r#"disk_failed = "witness""#.into(),
            WitnessKind::FileShare | WitnessKind::Cloud => {
                format!("power_cut = {}", toml_string(host?))
            }
        })
    }

    /// Returns whether the witness's share is on one of the cluster's own network names or addresses.
    fn is_clustered(&self, description: &Description) -> bool {
        let Some(share) = self.resource else { return false };
        let server = share.name_in(SharePath).map(ObjectName::key);
        let address = share_address(share);
        description.resources().any(|resource| match resource.resource_type() {
            Some(ResourceType::IpAddress) => address.is_some() && address_of(resource) == address,
            _ => server.is_some() && resource.name_in(DnsName).map(ObjectName::key) == server,
        })
    }
}

impl Quorum {
    pub(super) fn witness_title(&self) -> &'static str {
        match self.witness {
            None => "no witness",
            Some(WitnessKind::Disk) => "a disk witness",
            Some(WitnessKind::FileShare) => "a file share witness",
            Some(WitnessKind::Cloud) => "a cloud witness",
        }
    }

    pub(super) fn has_cloud_witness(&self) -> bool {
        self.witness == Some(WitnessKind::Cloud)
    }
}

impl Version {
    pub(super) fn title(self) -> &'static str {
        match self {
            Version::W2008R2 => "Server 2008 R2",
            Version::W2012 => "Server 2012",
            Version::W2012R2 => "Server 2012 R2",
            Version::W2016 => "Server 2016",
            Version::W2019 => "Server 2019",
            Version::W2022 => "Server 2022",
            Version::W2025 => "Server 2025",
        }
    }

    /// Returns the value of a host's key `profile`, in TOML.
    pub(super) fn profile(self) -> String {
        toml_string(match self {
            Version::W2008R2 => "w2008r2",
            Version::W2012 => "w2012",
            Version::W2012R2 => "w2012r2",
            Version::W2016 => "w2016",
            Version::W2019 => "w2019",
            Version::W2022 => "w2022",
            Version::W2025 => "w2025",
        })
    }
}

fn is_impaired(object: &ClusterObject) -> bool {
    object.state().is_some_and(|state| state != Keyword::Working)
}

fn is_application(resource: &ClusterObject) -> bool {
    use ResourceType::{AvailabilityGroup, FileServer, Generic, SqlServer};
    matches!(resource.resource_type(), Some(AvailabilityGroup | FileServer | Generic | SqlServer))
}

/// Returns the version of the oldest node, whose rules apply during a rolling upgrade.
fn stated_version(description: &Description, warnings: &mut Vec<String>) -> Option<Version> {
    if let Some(build) = description.nodes.iter().filter_map(|node| node.number(BuildNumber)).min()
    {
        // A preview has a lower build number than its release.
        let version = match build {
            ..7700 => Version::W2008R2,
            7700..9300 => Version::W2012,
            9300..9700 => Version::W2012R2,
            9700..15000 => Version::W2016,
            15000..18000 => Version::W2019,
            18000..21000 => Version::W2022,
            21000.. => Version::W2025,
        };
        if !RELEASED_BUILDS.contains(&build) {
            let title = version.title();
            warnings.push(format!(
                "build {build} is no known release; that it behaves like {title} is a guess"
            ));
        }
        return Some(version);
    }
    Some(match description.cluster.number(ClusterFunctionalLevel)? {
        ..=8 => Version::W2012R2,
        9 => Version::W2016,
        10 => Version::W2019,
        11 => Version::W2022,
        12.. => Version::W2025,
    })
}

/// Guesses the version from its default threshold, and from the properties that the cluster has.
fn guess_version(description: &Description) -> Version {
    let cluster = &description.cluster;
    let has_old_quorum_type =
        cluster.keyword(QuorumType).is_some_and(|kind| kind != Keyword::Majority);
    let mut version = match cluster.number(SameSubnetThreshold) {
        _ if has_old_quorum_type => Version::W2012,
        Some(..10) => Version::W2012R2,
        Some(10) => Version::W2016,
        _ => Version::W2019,
    };
    for (property, _, _, since) in SETTINGS {
        if cluster.number(property).is_some() {
            version = version.max(since);
        }
    }
    if cluster.number(WitnessDynamicWeight).is_some() {
        version.max(Version::W2012R2)
    } else {
        version
    }
}

/// Returns the key of each node's site, unless all are in the same one.
fn site_keys(description: &Description) -> Vec<Option<String>> {
    let names = Vec::from_iter(description.nodes.iter().map(|node| description.site_of(node)));
    if names.iter().all(|name| *name == names[0]) {
        return vec![None; names.len()];
    }
    let mut keys = Keys::default();
    let mut by_name = SortedMap::new();
    let mut key_of = |name: &String| {
        by_name.entry(name.clone()).or_insert_with(|| keys.key(name, "site")).clone()
    };
    names.iter().map(|name| name.map(|name| key_of(&name.0))).collect()
}

/// Returns the node that has lost its vote to make the total odd.
fn odd_vote_loser(description: &Description) -> Option<usize> {
    let mut losers = Vec::new();
    let mut voters = 0;
    for (index, node) in description.nodes.iter().enumerate() {
        // While a node is down, the votes say nothing about the healthy cluster.
        if node.state() == Some(Keyword::NotWorking) {
            return None;
        }
        if node.number(NodeWeight) != Some(0) {
            voters += 1;
            losers.extend((node.number(DynamicWeight)? == 0).then_some(index));
        }
    }
    losers.first().copied().filter(|_| losers.len() == 1 && voters % 2 == 0)
}

fn find_witness(description: &Description) -> Witness<'_> {
    let cluster = &description.cluster;
    let named = cluster.name_in(QuorumResource);
    let is_witness = |resource: &&ClusterObject| match named {
        Some(name) => resource.name == *name && witness_kind(resource).is_some(),
        None => witness_kind(resource).is_some_and(|kind| kind != WitnessKind::Disk),
    };
    let stated = |kind| Witness { kind, resource: None, is_guessed: false };
    let guessed = |kind| Witness { kind, resource: None, is_guessed: true };

    // An empty `QuorumResource` states that there is no witness.
    if named.is_none() && cluster.value(QuorumResource).is_some() {
        return stated(None);
    }
    if let Some(resource) = description.resources().find(is_witness) {
        return Witness { resource: Some(resource), ..stated(witness_kind(resource)) };
    }
    match (cluster.keyword(QuorumType), named.map(|name| name.key())) {
        (Some(Keyword::NodeMajority), _) => stated(None),
        (Some(Keyword::NodeAndDiskMajority | Keyword::DiskOnly), _) => {
            stated(Some(WitnessKind::Disk))
        }
        (Some(Keyword::NodeAndFileShareMajority), _) => stated(Some(WitnessKind::FileShare)),
        (_, Some(name)) if name == "filesharewitness" => stated(Some(WitnessKind::FileShare)),
        (_, Some(name)) if name == "cloudwitness" => stated(Some(WitnessKind::Cloud)),
        (_, Some(name)) if name.contains("disk") => guessed(Some(WitnessKind::Disk)),
        (_, Some(_)) => guessed(Some(WitnessKind::FileShare)),
        (_, None) => guess_witness(description),
    }
}

/// Guesses the witness from the core group's resources or, if none are known, from the votes.
fn guess_witness(description: &Description) -> Witness<'_> {
    let core = core_group(description).map_or(&[][..], |group| &group.resources);
    if let Some(disk) = core.iter().find(|resource| witness_kind(resource).is_some()) {
        return Witness { kind: Some(WitnessKind::Disk), resource: Some(disk), is_guessed: true };
    }
    let votes = description.nodes.iter().map(|node| node.number(DynamicWeight));
    // Without a witness, the votes of the nodes add up to an odd number.
    let is_even = votes.sum::<Option<u32>>().is_some_and(|votes| votes % 2 == 0);
    let has_witness_vote = is_even || description.cluster.number(WitnessDynamicWeight) == Some(1);
    let kind = (core.is_empty() && has_witness_vote).then_some(WitnessKind::FileShare);
    Witness { kind, resource: None, is_guessed: true }
}

/// Returns the kind of witness that `resource` can be.
fn witness_kind(resource: &ClusterObject) -> Option<WitnessKind> {
    match resource.resource_type()? {
        ResourceType::FileShareWitness => Some(WitnessKind::FileShare),
        ResourceType::CloudWitness => Some(WitnessKind::Cloud),
        ResourceType::PhysicalDisk => Some(WitnessKind::Disk),
        _ => None,
    }
}
