//! Lowers individual resources: their type, timers, checkpointed keys and dependencies.
//!
//! A [`ResourceId`] indexes both the draft's resources and those of the configuration, so every
//! resource gets a configuration, in the draft's order. A resource whose type cannot be read gets a
//! placeholder type. [`DraftResource::known`] then keeps later checks from reporting errors that
//! only follow from the first one.

use super::availability::availability_group;
use super::dependencies::{Dependencies, read_dependencies, setup_dependencies};
use super::draft::{Draft, DraftResource};
use super::features::require_version;
use super::groups::{CLUSTER_NAME, cluster_ip_key};
use super::node_list;
use crate::keys::describe::{describe_profile, version_name};
use crate::keys::grammar::{PropertyKeys, ResourceKeys};
use crate::machines::config::{HostRecord, NetworkRole, ResourceConfig, ResourceKind, WITNESS};
use crate::machines::profile::{ClusterProfile, ClusterVersion};
use crate::machines::resource_type::ResourceType;
use crate::machines::wire::{DiskId, NetworkId, NodeId, ResourceId};
use std::net::Ipv4Addr;
use winstorm_base::{EnumNames, SimDuration, keyword_of};
use winstorm_language::diagnose::{Basis, Diagnostic, nearest};
use winstorm_language::document::{Entry, Item, Span, Table};
use winstorm_language::{Keys, Value};
use winstorm_netbios::keys::servers::WinsPlan;
use winstorm_netbios::keys::wins::plan::default_wins_plan;
use winstorm_registry::KeyPath;
use winstorm_registry::services::{dhcp, wins};
use winstorm_scenario::{HostProfile, PlanBuilder, netbios_uppercase};

/// Lowers every resource of `draft`. The networks, the disks and the names of all groups and
/// resources must have been read, because resources refer to them.
pub(super) fn cluster_resources(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    for index in 0..draft.resources.len() {
        let id = ResourceId(index as u16);
        let DraftResource { group, table, .. } = draft.resources[index];
        let keys = ResourceKeys::read(table.unwrap_or_default());
        let possible_owners = possible_owners(builder, draft, keys.possible_owners);
        let kind = resource_kind(builder, draft, id, &keys, &possible_owners);
        let name = draft.full_name(id);
        let Dependencies { depends_on, or_groups, has_errors } = match table {
            Some(_) => read_dependencies(builder, draft, id, keys.depends_on),
            None => setup_dependencies(builder, draft, id),
        };
        draft.resources[index].known = kind.is_some() && !has_errors;
        let config = ResourceConfig {
            name,
            kind: kind.unwrap_or_else(placeholder_kind),
            group,
            depends_on,
            or_groups,
            possible_owners,
            looks_alive: keys.looks_alive,
            is_alive: keys.is_alive,
            pending_timeout: keys.pending_timeout,
            restart_action: keys.restart,
            restart_threshold: keys.restart_threshold,
            restart_period: keys.restart_period,
            separate_monitor: keys.separate_monitor,
            checkpoints: read_checkpoints(builder, keys.checkpoints),
        };
        draft.plan.config.resources.push(with_service_keys(config));
    }
}

/// Reads a resource's type and properties. Returns `None` if the type is rejected or unknown.
fn resource_kind(
    builder: &mut PlanBuilder<'_>,
    draft: &mut Draft<'_>,
    id: ResourceId,
    keys: &ResourceKeys<'_>,
    owners: &[NodeId],
) -> Option<ResourceKind> {
    let properties = &keys.properties;
    let resource = &draft.resources[usize::from(id.0)];
    let Some(table) = resource.table else {
        // The resource was created by the setup program.
        for (index, address) in draft.keys.address.iter().enumerate() {
            if resource.key == cluster_ip_key(index) {
                return virtual_address(builder, draft, address, properties, &resource.key);
            }
        }
        return match resource.key.as_str() {
            CLUSTER_NAME => Some(ResourceKind::NetworkName {
                name: draft.config().name.clone(),
                dns: host_record(builder, draft, id, properties),
            }),
            WITNESS if draft.witness.is_some() => draft.witness.map(ResourceKind::Witness),
            disk => Some(physical_disk(draft.disk(disk)?, properties)),
        };
    };
    let resource_type = keys.r#type.value?;
    let profile = &draft.plan.config.profile;
    if !(resource_type.info().exists_in)(profile) {
        report_unsupported_type(builder, profile, resource_type, keys.r#type.span());
        return None;
    }
    if !check_resource_properties(builder, resource_type, table, resource.span) {
        return None;
    }

    // The grammar check has reported a property that is not a string.
    let text = |value: Option<&str>| value.unwrap_or_default().to_string();
    let use_network_name = properties.use_network_name;
    let database_path = text(properties.database_path.value);
    let backup_path = match properties.backup_path.value {
        Some(path) => path.to_string(),
        None => format!("{database_path}backup\\"),
    };
    Some(match resource_type {
        ResourceType::PhysicalDisk => {
            physical_disk(disk_of(builder, draft, resource, properties.disk)?, properties)
        }
        ResourceType::IpAddress => {
            virtual_address(builder, draft, properties.address.item()?, properties, &resource.key)?
        }
        ResourceType::NetworkName => ResourceKind::NetworkName {
            name: netbios_uppercase(&text(properties.name), draft.plan.code_page),
            dns: host_record(builder, draft, id, properties),
        },
        ResourceType::GenericService => {
            ResourceKind::GenericService { service: text(properties.service), use_network_name }
        }
        ResourceType::GenericApplication => ResourceKind::GenericApplication {
            command_line: text(properties.command),
            use_network_name,
        },
        ResourceType::FileShare => {
            ResourceKind::FileShare { share: text(properties.share), path: text(properties.path) }
        }
        ResourceType::TimeService => ResourceKind::TimeService,
        ResourceType::Wins => {
            draft.wins = Some(clustered_wins(draft));
            ResourceKind::Wins { database_path, backup_path }
        }
        ResourceType::Dhcp => ResourceKind::Dhcp { database_path, backup_path },
        ResourceType::AvailabilityGroup => {
            let group = availability_group(
                builder,
                draft,
                &properties.availability,
                owners,
                keys.r#type.span(),
            );
            ResourceKind::AvailabilityGroup(Box::new(group))
        }
        ResourceType::Dns => unreachable!("no version supports DNS resources"),
        ResourceType::DiskWitness | ResourceType::FileShareWitness | ResourceType::CloudWitness => {
            unreachable!("a witness has no keyword")
        }
    })
}

/// Reports why a cluster with this profile cannot have resources of `resource_type`.
fn report_unsupported_type(
    builder: &mut PlanBuilder<'_>,
    profile: &ClusterProfile,
    resource_type: ResourceType,
    span: Span,
) {
    let service = resource_type.info().display_name;
    if resource_type == ResourceType::TimeService {
        let message = format!("a {} cluster has no {service}", describe_profile(profile));
        let hint = "Windows synchronizes the clocks of the nodes without this resource";
        builder.out.refuse(span, message, hint);
    } else if profile.version == ClusterVersion::Nt40 {
        let message = format!("{service} cannot be a resource in an NT 4.0 cluster");
        let diagnostic = Diagnostic::new(span, message)
            .based_on(Basis::Around)
            .note("Cluster Server 1.0 does not support WINS, DHCP or DNS (Q174956), because their")
            .note("databases and bindings belong to one node and do not fail over with a group");
        builder.out.add(match resource_type {
            ResourceType::Dns => diagnostic.note(
                "instead, run a secondary DNS server for each zone and configure clients with \
                 both servers",
            ),
            _ => diagnostic
                .note(
                    "instead, run two WINS servers as push and pull partners and configure \
                     clients with both,",
                )
                .note("as primary and secondary; for DHCP, split the scope between two servers"),
        });
    } else if resource_type == ResourceType::Dns {
        let version = version_name(profile.version);
        let message = format!("DNS cannot be a resource in a {version} cluster");
        let diagnostic = Diagnostic::new(span, message)
            .note("no version has a DNS resource type, because DNS replicates its zones")
            .note("to secondary servers or through the directory and does not need failover")
            .note(
                "instead, run two DNS servers for each zone, or use a generic-service (not \
                 supported by Microsoft)",
            );
        builder.out.add(diagnostic);
    } else {
        let message = format!("{service} cannot be a resource in this cluster");
        builder.out.refuse(span, message, "the profile has clusters_wins_and_dhcp = false");
    }
}

/// Returns `true` if a resource has all required properties of its type. Reports an error for
/// properties of other types.
fn check_resource_properties(
    builder: &mut PlanBuilder<'_>,
    resource_type: ResourceType,
    table: &Table,
    span: Span,
) -> bool {
    let a_type = with_article(keyword_of(resource_type));
    let property = |name: &str| PropertyKeys::KEYS.iter().find(|key| key.name == name);
    for Entry { key, key_span, .. } in &table.entries {
        if property(key).is_some() && !resource_type.accepts(key) {
            let types = ResourceType::VALUES.iter().copied();
            let others = types.filter(|other| other.accepts(key)).map(keyword_of);
            let hint = format!("this key applies only to {}", Vec::from_iter(others).join(", "));
            builder.out.refuse(
                *key_span,
                format!("{a_type} resource does not accept the key `{key}`"),
                hint,
            );
        }
    }
    let mut is_complete = true;
    for key in resource_type.info().required {
        if table.get(key).is_some() {
            continue;
        }
        is_complete = false;
        let doc = property(key).map_or("", |property| property.doc);
        // As in all doc comments, the first sentence is the summary.
        let doc = doc.split_inclusive(". ").next().unwrap_or_default().trim_end();
        let diagnostic =
            Diagnostic::new(span, format!("{a_type} resource requires the key `{key}`"));
        builder.out.add(diagnostic.note(format!("`{key}`: {doc}")));
    }
    is_complete
}

/// Resolves the `disk` property of a Physical Disk resource, which defaults to the key of the
/// resource. Reports an error if the cluster has no such disk.
fn disk_of(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    resource: &DraftResource<'_>,
    disk: Option<&Item>,
) -> Option<DiskId> {
    let (name, span) = match disk {
        Some(item) => (item.text()?, item.span),
        None => (resource.key.as_str(), resource.span),
    };
    let id = draft.disk(name);
    if id.is_none() {
        let known: Vec<&str> =
            draft.plan.config.disks.iter().map(|disk| disk.name.as_str()).collect();
        let diagnostic = Diagnostic::new(span, format!("unknown shared disk `{name}`"));
        let diagnostic = match disk {
            Some(_) => diagnostic.suggest(nearest(name, known.iter().copied())),
            None => diagnostic.hint("specify the disk with `disk`"),
        };
        let if_none = "the cluster has no disks; add disk.data = { letter = \"F\" }";
        builder.out.add(diagnostic.list("disks", &known, if_none));
    }
    id
}

/// Reads an IP Address resource, and claims its address for the resource `key`.
fn virtual_address(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    address_item: &Item,
    properties: &PropertyKeys<'_>,
    key: &str,
) -> Option<ResourceKind> {
    let address = address_in(address_item)?;
    let network = network_of(builder, draft, address, address_item.span, properties.network)?;
    let config = &draft.plan.config.networks[usize::from(network.0)];
    if matches!(config.role, NetworkRole::Internal | NetworkRole::None) {
        let span = properties.network.unwrap_or(address_item).span;
        let message = format!("network `{}` does not allow client access", config.name);
        let hint = "set its role to \"all\" or \"client\", or use another network";
        builder.out.refuse(span, message, hint);
    }
    let owner = format!("resource `{key}` of cluster `{}`", draft.plan.name);
    let subnet = draft.plan.subnets[usize::from(network.0)];
    builder.take_address(subnet, address, &owner, address_item.span);
    // KB 4556018.
    let netbios =
        properties.enable_netbios.unwrap_or(draft.config().profile.version < ClusterVersion::W2016);
    Some(ResourceKind::IpAddress { address, network, netbios })
}

pub(super) fn address_in(item: &Item) -> Option<Ipv4Addr> {
    Ipv4Addr::from_item(item, &Ipv4Addr::KIND)
}

/// Reads the DNS settings of a Network Name resource. Returns `None` for a server cluster.
fn host_record(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    id: ResourceId,
    properties: &PropertyKeys<'_>,
) -> Option<HostRecord> {
    let PropertyKeys { register_all_providers_ip: all, host_record_ttl: ttl, .. } = *properties;
    let version = draft.config().profile.version;
    let group = draft.resources[usize::from(id.0)].group;
    let mut in_group = draft.resources_of(group).iter();
    let is_listener = draft.config().is_failover_cluster()
        && in_group.any(|other| {
            ResourceKeys::read(other.table.unwrap_or_default()).r#type.value
                == Some(ResourceType::AvailabilityGroup)
        });
    let mut record = HostRecord { registers_all: is_listener, ..HostRecord::DEFAULT };
    if let Some(registers_all) = all.value {
        require_version(builder, all.span(), all.name, ClusterVersion::W2008R2, version);
        record.registers_all = registers_all;
    }
    if let Some(duration) = ttl.value {
        require_version(builder, ttl.span(), ttl.name, ClusterVersion::W2008R2, version);
        let second = SimDuration::from_secs(1).nanos();
        record.ttl = u32::try_from(duration.nanos() / second).unwrap_or(u32::MAX);
        if !duration.nanos().is_multiple_of(second) {
            builder.report_error(ttl.span(), "a TTL must be a whole number of seconds");
        }
    }
    draft.config().is_failover_cluster().then_some(record)
}

/// Returns the network that `network_item` names, or by default the first that contains `address`.
/// Reports an error if there is no such network, or if the address lies outside it.
fn network_of(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    address: Ipv4Addr,
    address_span: Span,
    network_item: Option<&Item>,
) -> Option<NetworkId> {
    let networks = &draft.plan.config.networks;
    let name_of = |id: NetworkId| networks[usize::from(id.0)].name.as_str();
    let prefix_of =
        |id: NetworkId| builder.plan.subnets[draft.plan.subnets[usize::from(id.0)].index()].prefix;
    let containing =
        (0..networks.len() as u8).map(NetworkId).find(|&id| prefix_of(id).contains(address));
    let written_name = network_item.and_then(Item::text);
    let network = match written_name {
        Some(name) => networks
            .iter()
            .position(|network| network.name == name)
            .map(|index| NetworkId(index as u8)),
        None => containing,
    };
    let Some(network) = network else {
        let known: Vec<&str> = networks.iter().map(|network| network.name.as_str()).collect();
        let diagnostic = match network_item.zip(written_name) {
            Some((item, name)) => Diagnostic::new(item.span, format!("unknown network `{name}`"))
                .suggest(nearest(name, known.iter().copied())),
            None => Diagnostic::new(
                address_span,
                format!("{address} is not in any of the cluster's networks"),
            ),
        };
        let diagnostic = diagnostic.note(format!("networks: {}", known.join(", ")));
        builder.out.add(diagnostic.based_on(Basis::Around));
        return None;
    };

    let prefix = prefix_of(network);
    if !prefix.contains(address) {
        let message = format!("{address} is not in network `{}` ({prefix})", name_of(network));
        let mut diagnostic = Diagnostic::new(address_span, message);
        if let Some(other) = containing {
            diagnostic = diagnostic.hint(format!("the address is in network `{}`", name_of(other)));
        }
        let note = "the address could not come online on any adapter on that network (event 1045)";
        builder.out.add(diagnostic.note(note));
        return None;
    }
    Some(network)
}

/// Reads `possible_owners`. An empty result allows every node, so an empty list is an error.
fn possible_owners(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    owners: Option<&Item>,
) -> Vec<NodeId> {
    let Some(item) = owners else { return Vec::new() };
    if item.items().is_empty() {
        let diagnostic = Diagnostic::new(item.span, "this resource has no possible owner");
        let note = "a group can run only on a node that is a possible owner of all its resources \
             (Q224967, error 5071)";
        builder.out.add(
            diagnostic.hint("omit the key to allow every node to run the resource").note(note),
        );
    }
    node_list(builder, &draft.plan, item)
}

/// Reads the keys to checkpoint, relative to `HKLM`, and rejects duplicates.
fn read_checkpoints(builder: &mut PlanBuilder<'_>, checkpoints: &[Item]) -> Vec<String> {
    let mut keys: Vec<KeyPath> = Vec::new();
    for item in checkpoints {
        let Some(key) = builder.registry_key(item) else { continue };
        if keys.contains(&key) {
            let message = format!("`{key}` is checkpointed twice for this resource");
            let hint = "remove the duplicate; Windows rejects it with error 183 (already exists)";
            builder.out.refuse(item.span, message, hint);
            continue;
        }
        keys.push(key);
    }
    keys.iter().map(|key| key.as_str().to_string()).collect()
}

/// Returns the default WINS server settings for the cluster's Windows version. The scenario's own
/// settings are applied later, once all servers are known.
fn clustered_wins(draft: &Draft<'_>) -> WinsPlan {
    default_wins_plan(match draft.plan.config.profile.version {
        ClusterVersion::Nt40 => HostProfile::Nt40 { sp: draft.plan.config.profile.service_pack },
        ClusterVersion::W2k => HostProfile::W2k,
        _ => HostProfile::W2k3,
    })
}

/// Adds the registry keys of the DHCP or WINS service to the checkpoints of a resource of that
/// type. These keys move with the resource even if the administrator does not list them, as KB
/// 816913 shows for DHCP.
fn with_service_keys(mut config: ResourceConfig) -> ResourceConfig {
    let keys = match config.kind {
        ResourceKind::Dhcp { .. } => &dhcp::CHECKPOINT_KEYS[..],
        ResourceKind::Wins { .. } => &wins::CHECKPOINT_KEYS[..],
        _ => &[],
    };
    for key in keys {
        if !config.checkpoints.iter().any(|listed| listed.eq_ignore_ascii_case(key)) {
            config.checkpoints.push(key.to_string());
        }
    }
    config
}

/// Prefixes a type name with "a" or "an".
fn with_article(word: &str) -> String {
    format!("{} {word}", if word.starts_with(['a', 'i']) { "an" } else { "a" })
}

/// Returns a placeholder type for a resource that could not be read.
fn placeholder_kind() -> ResourceKind {
    ResourceKind::GenericApplication { command_line: String::new(), use_network_name: false }
}

fn physical_disk(disk: DiskId, properties: &PropertyKeys<'_>) -> ResourceKind {
    let PropertyKeys { skip_chkdsk, conditional_mount, .. } = *properties;
    ResourceKind::PhysicalDisk { disk, skip_chkdsk, conditional_mount }
}
