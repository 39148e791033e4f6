//! The typed view of the hive.
//!
//! A value of the wrong type is treated as missing. An object whose key name is not a GUID of this
//! cluster is ignored.

use super::guid::{self, GuidKind};
use super::layout::NONE;
use super::{CHECKPOINTS, Database, PAUSED, RegistryCheckpoint};
use crate::machines::config::{
    ClusterConfig, FAILOVER_PERIOD, Failback, GroupConfig, HostRecord, ResourceConfig,
    ResourceKind, RestartAction, WitnessKind,
};
use crate::machines::io::StartSwitches;
use crate::machines::resource_type::ResourceType;
use crate::machines::votes::Votes;
use crate::machines::wire::{DbChange, DiskId, GroupId, NetworkId, NodeId, NodeSet, ResourceId};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, sort_by_key};
use winstorm_registry::{KeyPath, RegKey, Value, names_equal};

impl Database {
    /// Returns the cluster's instance ID, from which its GUIDs are derived.
    pub(super) fn instance(&self) -> &str {
        text(self.root(), "ClusterInstanceID").unwrap_or_default()
    }

    /// Returns the GUID of a group.
    pub(crate) fn group_guid(&self, group: GroupId) -> String {
        guid::guid(self.instance(), GuidKind::Group, group.0)
    }

    /// Returns the GUID of a resource, which names its key below `Resources` and its folder on the
    /// quorum resource.
    pub(crate) fn resource_guid(&self, resource: ResourceId) -> String {
        guid::guid(self.instance(), GuidKind::Resource, resource.0)
    }

    /// Returns the nodes of the cluster that have not been evicted.
    pub fn nodes(&self) -> NodeSet {
        self.subkeys("Nodes").filter_map(|(name, _)| node(name)).collect()
    }

    /// Returns the paused nodes of a failover cluster. Older clusters do not store a pause.
    pub(crate) fn paused_nodes(&self) -> NodeSet {
        let paused = self.subkeys("Nodes").filter(|(_, key)| number(key, PAUSED) == Some(1));
        paused.filter_map(|(name, _)| node(name)).collect()
    }

    /// Returns the votes of a service that was started with `switches`.
    pub(crate) fn votes(&self, config: &ClusterConfig, switches: StartSwitches) -> Votes {
        if config.is_failover_cluster() {
            return self.quorum.votes.current.into();
        }
        Votes::new(config, switches.force_quorum.unwrap_or_else(|| self.nodes()))
    }

    /// Returns all groups, sorted by ID.
    pub fn groups(&self) -> Vec<(GroupId, GroupConfig)> {
        let keys = self.subkeys("Groups");
        let named = keys.filter_map(|(name, key)| Some((guid::group(self.instance(), name)?, key)));
        let mut groups: Vec<_> = named.map(|(id, key)| (id, group(key))).collect();
        sort_by_key(&mut groups, |(id, _)| *id);
        groups
    }

    /// Returns the configuration of one group.
    pub(crate) fn group_config(&self, id: GroupId) -> Option<GroupConfig> {
        self.group_key(id).map(group)
    }

    /// Returns the group and those of its resources that `changes` concern, if the changes set only
    /// properties within one existing group, and leave its contents and dependencies as they are.
    pub(crate) fn property_changes(
        &self,
        changes: &[DbChange],
    ) -> Option<(GroupId, Vec<ResourceId>)> {
        let mut found: Option<(GroupId, Vec<ResourceId>)> = None;
        let mut previous_key = None;
        for change in changes {
            let DbChange::SetValue { key, name, .. } = change else { return None };
            if ["Contains", "Dependencies", "OrGroups", "Type"]
                .iter()
                .any(|structural| names_equal(structural, name))
            {
                return None;
            }
            // An update usually sets several values of one key.
            if previous_key.replace(key) == Some(key) {
                continue;
            }
            let (group, resource) = match Vec::from_iter(key.split('\\'))[..] {
                ["Groups", name] => (guid::group(self.instance(), name)?, None),
                ["Resources", name] | ["Resources", name, "Parameters"] => {
                    let resource = guid::resource(self.instance(), name)?;
                    (self.group_of(resource)?, Some(resource))
                }
                _ => return None,
            };
            let (first, resources) = found.get_or_insert((group, Vec::new()));
            if *first != group {
                return None;
            }
            resources.extend(resource);
        }
        found.filter(|(group, _)| self.group_key(*group).is_some())
    }

    /// Returns all resources that belong to a group, sorted by ID. Disks and networks are resolved
    /// against `config`.
    pub fn resources(&self, config: &ClusterConfig) -> Vec<(ResourceId, ResourceConfig)> {
        let mut resources = Vec::new();
        for (name, group) in self.subkeys("Groups") {
            let Some(id) = guid::group(self.instance(), name) else { continue };
            for name in list(group, "Contains") {
                let Some(resource) = guid::resource(self.instance(), name) else { continue };
                let key = self.key("Resources").and_then(|resources| resources.key(name));
                let read = key.and_then(|key| self.resource(key, id, config));
                resources.extend(read.map(|read| (resource, read)));
            }
        }
        sort_by_key(&mut resources, |(id, _)| *id);
        resources.dedup_by_key(|(id, _)| *id);
        resources
    }

    /// Returns a resource, or `None` if it is missing or belongs to no group. Disks and networks
    /// are resolved against `config`.
    pub(crate) fn resource_config(
        &self,
        resource: ResourceId,
        config: &ClusterConfig,
    ) -> Option<ResourceConfig> {
        self.resource(self.resource_key(resource)?, self.group_of(resource)?, config)
    }

    fn group_of(&self, resource: ResourceId) -> Option<GroupId> {
        let groups = &self.index().groups;
        let at = groups.binary_search_by_key(&resource, |&(id, _)| id).ok()?;
        let (_, group) = groups[at];
        Some(group)
    }

    /// Returns the path of a checkpoint file on the quorum resource.
    pub fn checkpoint_file(&self, resource: ResourceId, number: u32) -> String {
        format!("MSCS\\{}\\{number:08}.CPT", self.resource_guid(resource))
    }

    /// Returns the contents of a checkpoint that a failover cluster has saved in its database. `file` is
    /// the result of [`Database::checkpoint_file`].
    pub(crate) fn saved_checkpoint(&self, file: &str) -> Option<&[u8]> {
        let mut names = file.rsplit('\\');
        let name = names.next()?;
        let Value::Binary(bytes) = self.key(CHECKPOINTS)?.key(names.next()?)?.value(name)? else {
            return None;
        };
        Some(bytes)
    }

    /// Returns the files for which [`Database::saved_checkpoint`] has contents.
    pub(crate) fn saved_checkpoints(&self) -> Vec<String> {
        let mut files = Vec::new();
        for (guid, key) in self.subkeys(CHECKPOINTS) {
            files.extend(key.values().map(|(name, _)| format!("MSCS\\{guid}\\{name}")));
        }
        files
    }

    /// Returns the DLL file name recorded for a resource type.
    pub(crate) fn dll_of_type(&self, kind: &ResourceKind) -> Option<&str> {
        let key = self.key("ResourceTypes")?.key(kind.type_info().database_name)?;
        text(key, "DllName")
    }

    /// Returns every checkpoint, sorted by resource.
    pub fn all_checkpoints(&self) -> Vec<RegistryCheckpoint> {
        self.index().checkpoints.clone()
    }

    /// Returns the resource, file number and key of each checkpoint whose path has this
    /// [digest](KeyPath::digest), sorted by resource.
    pub(crate) fn checkpoints_of_key(&self, digest: u64) -> &[RegistryCheckpoint] {
        let all = &self.index().checkpoints_by_key;
        let rest = &all[all.partition_point(|checkpoint| checkpoint.key.digest() < digest)..];
        &rest[..rest.partition_point(|checkpoint| checkpoint.key.digest() == digest)]
    }

    /// Returns whether the resource was individually set online (`true`) or offline (`false`), or
    /// `None` if it follows its group.
    pub(crate) fn persistent_state(&self, resource: ResourceId) -> Option<bool> {
        number(self.resource_key(resource)?, "PersistentState").map(|state| state != 0)
    }

    /// Returns the checkpointed keys of a resource, with their file numbers.
    pub fn checkpoints(&self, resource: ResourceId) -> Vec<(u32, KeyPath)> {
        let all = &self.index().checkpoints;
        let first = all.partition_point(|checkpoint| checkpoint.resource < resource);
        let own = all[first..].iter().take_while(|checkpoint| checkpoint.resource == resource);
        own.map(|checkpoint| (checkpoint.number, checkpoint.key.clone())).collect()
    }

    /// Returns the key of one checkpoint.
    pub(crate) fn checkpoint_key(&self, resource: ResourceId, number: u32) -> Option<&KeyPath> {
        let all = &self.index().checkpoints;
        let id = (resource, number);
        let found = all.get(all.partition_point(|checkpoint| checkpoint.id() < id))?;
        (found.id() == id).then_some(&found.key)
    }

    /// Returns the maximum size of the quorum log, in bytes.
    pub(crate) fn quorum_log_max(&self) -> Option<u32> {
        number(self.key("Quorum")?, "MaxQuorumLogSize")
    }

    /// Returns the quorum resource, or `None` if the quorum is not a resource.
    pub(crate) fn quorum_resource(&self) -> Option<ResourceId> {
        guid::resource(self.instance(), text(self.key("Quorum")?, "Resource")?)
    }

    pub(super) fn resource_key(&self, resource: ResourceId) -> Option<&RegKey> {
        self.key("Resources")?.key(&self.resource_guid(resource))
    }

    pub(super) fn group_key(&self, group: GroupId) -> Option<&RegKey> {
        self.key("Groups")?.key(&self.group_guid(group))
    }

    fn resource(
        &self,
        key: &RegKey,
        group: GroupId,
        config: &ClusterConfig,
    ) -> Option<ResourceConfig> {
        let depends_on =
            list(key, "Dependencies").filter_map(|on| guid::resource(self.instance(), on));
        let mut or_groups = Vec::new();
        for guids in list(key, "OrGroups") {
            or_groups.push(
                guids.split(' ').filter_map(|on| guid::resource(self.instance(), on)).collect(),
            );
        }
        let restart_action = match number(key, "RestartAction") {
            Some(0) => RestartAction::None,
            Some(1) => RestartAction::Restart,
            _ => RestartAction::AffectGroup,
        };
        let reg_sync = key.key("RegSync").into_iter().flat_map(RegKey::values);
        Some(ResourceConfig {
            name: text(key, "Name").unwrap_or_default().into(),
            kind: self.kind(key, config)?,
            group,
            depends_on: depends_on.collect(),
            or_groups,
            possible_owners: list(key, "PossibleOwners").filter_map(node).collect(),
            looks_alive: millis(key, "LooksAlivePollInterval"),
            is_alive: millis(key, "IsAlivePollInterval"),
            pending_timeout: millis(key, "PendingTimeout"),
            restart_action,
            restart_threshold: number(key, "RestartThreshold"),
            restart_period: millis(key, "RestartPeriod"),
            separate_monitor: number(key, "SeparateMonitor").is_some_and(|flag| flag != 0),
            checkpoints: reg_sync.filter_map(|(_, path)| path.as_text().map(Into::into)).collect(),
        })
    }

    fn kind(&self, key: &RegKey, config: &ClusterConfig) -> Option<ResourceKind> {
        let empty = RegKey::default();
        let parameters = key.key("Parameters").unwrap_or(&empty);
        let string = |name| text(parameters, name).unwrap_or_default().to_string();
        let flag = |name| number(parameters, name).is_some_and(|flag| flag != 0);
        Some(match ResourceType::from_database_name(text(key, "Type")?)? {
            ResourceType::PhysicalDisk => ResourceKind::PhysicalDisk {
                disk: disk(parameters, config),
                skip_chkdsk: flag("SkipChkdsk"),
                conditional_mount: flag("ConditionalMount"),
            },
            ResourceType::IpAddress => {
                let network = text(parameters, "Network");
                let network = network.and_then(|name| guid::network(self.instance(), name));
                ResourceKind::IpAddress {
                    address: string("Address").parse().unwrap_or(Ipv4Addr::UNSPECIFIED),
                    network: network.unwrap_or(NetworkId(u8::MAX)),
                    // On by default (NT 4.0 SP4 and later).
                    netbios: number(parameters, "EnableNetBIOS") != Some(0),
                }
            }
            ResourceType::NetworkName => ResourceKind::NetworkName {
                name: string("Name"),
                dns: config.is_failover_cluster().then(|| HostRecord {
                    registers_all: flag("RegisterAllProvidersIP"),
                    ttl: number(parameters, "HostRecordTTL").unwrap_or(HostRecord::DEFAULT.ttl),
                }),
            },
            ResourceType::GenericService => ResourceKind::GenericService {
                service: string("ServiceName"),
                use_network_name: flag("UseNetworkName"),
            },
            ResourceType::GenericApplication => ResourceKind::GenericApplication {
                command_line: string("CommandLine"),
                use_network_name: flag("UseNetworkName"),
            },
            ResourceType::FileShare => {
                ResourceKind::FileShare { share: string("ShareName"), path: string("Path") }
            }
            ResourceType::DiskWitness => ResourceKind::Witness(config.witness_kind()?),
            ResourceType::FileShareWitness => ResourceKind::Witness(WitnessKind::FileShare),
            ResourceType::CloudWitness => ResourceKind::Witness(WitnessKind::Cloud),
            ResourceType::AvailabilityGroup => {
                ResourceKind::AvailabilityGroup(Box::new(super::availability::read(parameters)?))
            }
            ResourceType::TimeService => ResourceKind::TimeService,
            ResourceType::Wins => ResourceKind::Wins {
                database_path: string("DatabasePath"),
                backup_path: string("BackupPath"),
            },
            ResourceType::Dhcp => ResourceKind::Dhcp {
                database_path: string("DatabasePath"),
                backup_path: string("BackupPath"),
            },
            ResourceType::Dns => return None,
        })
    }
}

/// Returns the file numbers and keys of the checkpoints in a resource's key.
pub(super) fn checkpoints_in(resource: &RegKey) -> impl Iterator<Item = (u32, KeyPath)> {
    let values = resource.key("RegSync").into_iter().flat_map(RegKey::values);
    values.filter_map(|(name, value)| {
        // The name of a value is the checkpoint's number, as eight digits.
        if name.len() != 8 {
            return None;
        }
        let number = name.parse::<u32>().ok()?;
        Some((number, KeyPath::parse(value.as_text()?).ok()?))
    })
}

/// Returns the ID of the disk that has the signature given in a resource's `Parameters` key. If no
/// disk has that signature, returns an invalid ID, which later causes event 1034.
fn disk(parameters: &RegKey, config: &ClusterConfig) -> DiskId {
    let signature = number(parameters, "Signature");
    let place = config.disks.iter().position(|disk| Some(disk.signature) == signature);
    DiskId(place.map_or(u16::MAX, |place| place as u16))
}

fn group(key: &RegKey) -> GroupConfig {
    let hour =
        |name| number(key, name).and_then(|hour| u8::try_from(hour).ok()).filter(|&hour| hour < 24);
    let failback = match (hour("FailbackWindowStart"), hour("FailbackWindowEnd")) {
        _ if number(key, "AutoFailbackType") != Some(1) => Failback::Prevent,
        (Some(start), Some(end)) => Failback::Window { start, end },
        _ => Failback::Immediate,
    };
    let exact = match key.value("FailoverPeriodMs") {
        Some(Value::Binary(bytes)) => <[u8; 8]>::try_from(&bytes[..]).ok(),
        _ => None,
    };
    let failover_period = match exact {
        Some(bytes) => SimDuration::from_millis(u64::from_le_bytes(bytes)),
        None => number(key, "FailoverPeriod")
            .map_or(FAILOVER_PERIOD, |hours| SimDuration::from_hours(hours.into())),
    };
    GroupConfig {
        name: text(key, "Name").unwrap_or_default().into(),
        preferred_owners: list(key, "PreferredOwners").filter_map(node).collect(),
        starts_on: list(key, "StartsOn").find_map(node),
        failover_threshold: number(key, "FailoverThreshold").filter(|&count| count != NONE),
        failover_period,
        failback,
        online_at_start: number(key, "PersistentState").is_some_and(|state| state != 0),
    }
}

fn text<'a>(key: &'a RegKey, name: &str) -> Option<&'a str> {
    key.value(name)?.as_text()
}

pub(super) fn number(key: &RegKey, name: &str) -> Option<u32> {
    key.value(name)?.as_dword()
}

/// Reads a duration in milliseconds. Returns `None` if the value is missing or `u32::MAX`, which
/// selects the resource type's default.
pub(super) fn millis(key: &RegKey, name: &str) -> Option<SimDuration> {
    let millis = number(key, name).filter(|&millis| millis != NONE)?;
    Some(SimDuration::from_millis(u64::from(millis)))
}

pub(super) fn list<'a>(key: &'a RegKey, name: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let list = key.value(name).and_then(Value::as_list).unwrap_or_default();
    list.iter().map(|text| &**text)
}

pub(super) fn node(text: &str) -> Option<NodeId> {
    text.parse().ok().filter(|number| (1..=NodeId::MAX.0).contains(number)).map(NodeId)
}
