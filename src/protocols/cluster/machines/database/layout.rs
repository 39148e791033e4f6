//! The layout of a cluster, its groups and its resources in the hive.

use super::guid::{GuidKind, guid};
use crate::machines::config::{
    ClusterConfig, Failback, GroupConfig, NetworkConfig, NodeConfig, QuorumKind, ResourceConfig,
    ResourceKind,
};
use crate::machines::resource_type::ResourceType;
use crate::machines::wire::{DbChange, DbData, GroupId, NetworkId, NodeId, ResourceId};
use winstorm_base::SimDuration;

/// The value that means "none" or "unlimited" in the database.
pub(super) const NONE: u32 = u32::MAX;
const HOUR_MS: u64 = 3_600_000;

/// Returns the change that sets the value `name` of `key`.
pub(crate) fn set_value(key: &str, name: &str, data: DbData) -> DbChange {
    DbChange::SetValue { key: key.into(), name: name.into(), data }
}

/// A builder for the changes that create one key and set its values.
pub(super) struct KeyWriter {
    key: String,
    changes: Vec<DbChange>,
}

impl KeyWriter {
    fn new(key: String) -> KeyWriter {
        KeyWriter { changes: vec![DbChange::CreateKey(key.clone())], key }
    }

    pub(super) fn set(&mut self, name: &str, data: DbData) {
        self.changes.push(set_value(&self.key, name, data));
    }

    fn text(&mut self, name: &str, text: &str) {
        self.set(name, DbData::Text(text.into()));
    }

    fn number(&mut self, name: &str, number: u32) {
        self.set(name, DbData::Number(number));
    }

    pub(super) fn millis(&mut self, name: &str, duration: SimDuration) {
        let millis = duration.nanos() / 1_000_000;
        self.number(name, u32::try_from(millis).unwrap_or(NONE));
    }

    fn texts(&mut self, name: &str, texts: Vec<String>) {
        self.set(name, DbData::Texts(texts));
    }

    fn done(self) -> Vec<DbChange> {
        self.changes
    }
}

/// The top-level keys that belong to the cluster itself. Cluster-aware programs may create others.
const SETUP_KEYS: [&str; 7] =
    ["Nodes", "Groups", "Resources", "ResourceTypes", "Networks", "NetworkInterfaces", "Quorum"];

/// Returns `true` if a database change may affect the cluster's configuration, such as its nodes,
/// groups or resources. Changes to keys that cluster-aware programs created for themselves do not.
pub(crate) fn affects_configuration(change: &DbChange) -> bool {
    let (DbChange::CreateKey(key)
    | DbChange::DeleteKey(key)
    | DbChange::SetValue { key, .. }
    | DbChange::DeleteValue { key, .. }) = change;
    let is_within = |top: &&str| {
        let Some((start, rest)) = key.as_bytes().split_at_checked(top.len()) else { return false };
        matches!(rest, [] | [b'\\', ..]) && start.eq_ignore_ascii_case(top.as_bytes())
    };
    is_within(&"") || SETUP_KEYS.iter().any(is_within)
}

/// Returns the changes that create the hive as Setup leaves it.
pub(super) fn initial(config: &ClusterConfig) -> Vec<DbChange> {
    let instance = guid(&config.name, GuidKind::Cluster, 0);
    let value = |key: &str, name, text: &str| set_value(key, name, DbData::Text(text.into()));
    let mut changes =
        vec![value("", "ClusterName", &config.name), value("", "ClusterInstanceID", &instance)];
    changes.extend(SETUP_KEYS.map(|key| DbChange::CreateKey(key.into())));
    for (id, node) in config.node_ids().zip(&config.nodes) {
        let key = format!("Nodes\\{}", id.0);
        changes.push(value(&key, "NodeName", &node.name));
        if config.paused.contains(id) {
            changes.push(set_value(&key, super::PAUSED, DbData::Number(1)));
        }
    }
    for number in 0..config.networks.len() {
        changes.extend(network_keys(config, &instance, NetworkId(number as u8)));
    }
    for resource_type in ResourceType::ALL.iter().filter(|known| known.info().has_dll_entry) {
        let name = resource_type.info().database_name;
        let mut key = KeyWriter::new(format!("ResourceTypes\\{name}"));
        key.text("DllName", "clusres.dll");
        key.millis("LooksAlivePollInterval", config.profile.looks_alive);
        key.millis("IsAlivePollInterval", config.profile.is_alive);
        changes.extend(key.done());
    }
    let mut contains = vec![Vec::new(); config.groups.len()];
    for (number, resource) in (0..).zip(&config.resources) {
        if let Some(guids) = contains.get_mut(usize::from(resource.group.0)) {
            guids.push(guid(&instance, GuidKind::Resource, number));
        }
    }
    for ((number, group), guids) in (0..).zip(&config.groups).zip(contains) {
        changes.extend(group_keys(&instance, GroupId(number), group));
        let mut key =
            KeyWriter::new(format!("Groups\\{}", guid(&instance, GuidKind::Group, number)));
        key.texts("Contains", guids);
        changes.extend(key.done());
    }
    for (number, resource) in (0..).zip(&config.resources) {
        changes.extend(resource_keys(config, &instance, ResourceId(number), resource));
    }
    if let (Some(reserved), None) = (config.witness_resource(), config.witness_kind()) {
        let number = DbData::Number(reserved.0.into());
        changes.push(set_value("Resources", super::change::LAST_NUMBER, number));
    }
    changes.extend(quorum_key(config, &instance));
    changes
}

fn network_keys(config: &ClusterConfig, instance: &str, id: NetworkId) -> Vec<DbChange> {
    let network = guid(instance, GuidKind::Network, u16::from(id.0));
    let mut key = KeyWriter::new(format!("Networks\\{network}"));
    let NetworkConfig { name, role } = &config.networks[usize::from(id.0)];
    key.text("Name", name);
    key.number("Role", *role as u32);
    let mut changes = key.done();
    for (node, NodeConfig { addresses, .. }) in config.node_ids().zip(&config.nodes) {
        let Some(Some(address)) = addresses.get(usize::from(id.0)) else { continue };
        let number = u16::from(id.0) << 8 | u16::from(node.0);
        let guid = guid(instance, GuidKind::Interface, number);
        let mut key = KeyWriter::new(format!("NetworkInterfaces\\{guid}"));
        key.text("Node", &node.0.to_string());
        key.text("Network", &network);
        key.text("Address", &address.to_string());
        changes.extend(key.done());
    }
    changes
}

/// Returns the changes that create a group's key, without its `Contains` list.
pub(super) fn group_keys(instance: &str, id: GroupId, group: &GroupConfig) -> Vec<DbChange> {
    let mut key = KeyWriter::new(format!("Groups\\{}", guid(instance, GuidKind::Group, id.0)));
    key.text("Name", &group.name);
    key.number("PersistentState", u32::from(group.online_at_start));
    if !group.preferred_owners.is_empty() {
        key.texts("PreferredOwners", nodes(&group.preferred_owners));
    }
    if let Some(node) = group.starts_on {
        // A real cluster has no such value. It lets a run begin in the state of an export.
        key.texts("StartsOn", nodes(&[node]));
    }
    key.number("FailoverThreshold", group.failover_threshold.unwrap_or(NONE));
    let millis = group.failover_period.nanos() / 1_000_000;
    key.number("FailoverPeriod", u32::try_from(millis.div_ceil(HOUR_MS)).unwrap_or(NONE));
    if !millis.is_multiple_of(HOUR_MS) {
        // The real property counts whole hours. This extra value allows finer periods in studies.
        key.set("FailoverPeriodMs", DbData::Bytes(millis.to_le_bytes().to_vec()));
    }
    let (kind, start, end) = match group.failback {
        Failback::Prevent => (0, NONE, NONE),
        Failback::Immediate => (1, NONE, NONE),
        Failback::Window { start, end } => (1, u32::from(start), u32::from(end)),
    };
    key.number("AutoFailbackType", kind);
    key.number("FailbackWindowStart", start);
    key.number("FailbackWindowEnd", end);
    key.done()
}

/// Returns the changes that create a resource's keys.
pub(super) fn resource_keys(
    config: &ClusterConfig,
    instance: &str,
    id: ResourceId,
    resource: &ResourceConfig,
) -> Vec<DbChange> {
    let path = format!("Resources\\{}", guid(instance, GuidKind::Resource, id.0));
    let mut key = KeyWriter::new(path.clone());
    key.text("Name", &resource.name);
    key.text("Type", resource.kind.type_info().database_name);
    if !resource.depends_on.is_empty() {
        let guids = resource.depends_on.iter().map(|on| guid(instance, GuidKind::Resource, on.0));
        key.texts("Dependencies", guids.collect());
    }
    if !resource.or_groups.is_empty() {
        let mut groups = Vec::new();
        for group in &resource.or_groups {
            let guids = group.iter().map(|on| guid(instance, GuidKind::Resource, on.0));
            groups.push(Vec::from_iter(guids).join(" "));
        }
        // The form in which Windows stores a dependency expression is not published.
        key.texts("OrGroups", groups);
    }
    if !resource.possible_owners.is_empty() {
        key.texts("PossibleOwners", nodes(&resource.possible_owners));
    }
    let timers = [
        ("LooksAlivePollInterval", resource.looks_alive),
        ("IsAlivePollInterval", resource.is_alive),
        ("PendingTimeout", resource.pending_timeout),
        ("RestartPeriod", resource.restart_period),
    ];
    for (name, duration) in timers {
        if let Some(duration) = duration {
            key.millis(name, duration);
        }
    }
    key.number("RestartAction", resource.restart_action as u32);
    if let Some(threshold) = resource.restart_threshold {
        key.number("RestartThreshold", threshold);
    }
    key.number("SeparateMonitor", u32::from(resource.separate_monitor));
    let mut changes = key.done();
    changes.extend(parameters(config, instance, &path, &resource.kind));
    if !resource.checkpoints.is_empty() {
        let mut key = KeyWriter::new(format!("{path}\\RegSync"));
        for (number, checkpoint) in (1..).zip(&resource.checkpoints) {
            key.text(&checkpoint_name(number), checkpoint);
        }
        changes.extend(key.done());
    }
    changes
}

fn parameters(
    config: &ClusterConfig,
    instance: &str,
    path: &str,
    kind: &ResourceKind,
) -> Vec<DbChange> {
    let mut key = KeyWriter::new(format!("{path}\\Parameters"));
    match kind {
        ResourceKind::PhysicalDisk { disk, skip_chkdsk, conditional_mount } => {
            if let Some(disk) = config.disks.get(usize::from(disk.0)) {
                key.number("Signature", disk.signature);
                key.text("Drive", &format!("{}:", disk.letter));
            }
            key.number("SkipChkdsk", u32::from(*skip_chkdsk));
            key.number("ConditionalMount", u32::from(*conditional_mount));
        }
        ResourceKind::IpAddress { address, network, netbios } => {
            key.text("Address", &address.to_string());
            key.text("Network", &guid(instance, GuidKind::Network, u16::from(network.0)));
            key.number("EnableNetBIOS", u32::from(*netbios));
        }
        ResourceKind::NetworkName { name, dns } => {
            key.text("Name", name);
            if let Some(dns) = dns {
                key.number("RegisterAllProvidersIP", u32::from(dns.registers_all));
                key.number("HostRecordTTL", dns.ttl);
            }
        }
        ResourceKind::GenericService { service, use_network_name } => {
            key.text("ServiceName", service);
            key.number("UseNetworkName", u32::from(*use_network_name));
        }
        ResourceKind::GenericApplication { command_line, use_network_name } => {
            key.text("CommandLine", command_line);
            key.number("UseNetworkName", u32::from(*use_network_name));
        }
        ResourceKind::FileShare { share, path } => {
            key.text("ShareName", share);
            key.text("Path", path);
        }
        ResourceKind::AvailabilityGroup(group) => super::availability::write(&mut key, group),
        ResourceKind::TimeService | ResourceKind::Witness(_) => {}
        ResourceKind::Wins { database_path, backup_path }
        | ResourceKind::Dhcp { database_path, backup_path } => {
            key.text("DatabasePath", database_path);
            key.text("BackupPath", backup_path);
        }
    }
    key.done()
}

fn quorum_key(config: &ClusterConfig, instance: &str) -> Vec<DbChange> {
    let mut key = KeyWriter::new("Quorum".into());
    key.number("MaxQuorumLogSize", config.profile.quorum_log_max);
    match config.quorum {
        QuorumKind::Disk(resource) => {
            key.text("Type", ResourceType::PhysicalDisk.info().database_name);
            key.text("Resource", &guid(instance, GuidKind::Resource, resource.0));
            if let Some(disk) = config.quorum_disk().and_then(|id| config.disks.get(id.0 as usize))
            {
                key.text("Path", &format!("{}:\\MSCS\\", disk.letter));
            }
        }
        QuorumKind::Majority(_) => key.text("Type", "Majority"),
        QuorumKind::Local => key.text("Type", "Local Quorum"),
        QuorumKind::MajorityNodeSet => key.text("Type", "Majority Node Set"),
    }
    key.done()
}

/// Returns the name of the `RegSync` value for the checkpoint with this number.
pub(super) fn checkpoint_name(number: u32) -> String {
    format!("{number:08}")
}

pub(super) fn nodes(nodes: &[NodeId]) -> Vec<String> {
    nodes.iter().map(|node| node.0.to_string()).collect()
}
