//! Lowers individual resources: their type, timers, checkpointed keys and dependencies.

use super::draft::{Draft, DraftResource};
use super::groups::{CLUSTER_IP, CLUSTER_NAME};
use crate::model::explain::{describe_profile, version_name};
use crate::model::grammar::{PropertyKeys, ResourceKeys};
use crate::model::lowering::node_list;
use crate::{
    ClusterVersion, DiskId, NetworkId, NetworkRole, NodeId, ResourceConfig, ResourceId,
    ResourceKind,
};
use winstorm_base::{EnumNames, SortedSet, keyword_of};
use winstorm_language::Keys;
use winstorm_language::diagnose::{Basis, Diagnostic, nearest};
use winstorm_language::document::{Entry, Item, Span, Table};
use winstorm_language::parameters::keyword_enum;
use winstorm_netbios::wins::model::plan::{WinsPlan, default_wins_plan};
use winstorm_registry::KeyPath;
use winstorm_registry::services::{dhcp, wins};
use winstorm_scenario::{HostProfile, PlanBuilder, netbios_uppercase};

/// The type of a resource. `Dns` exists only so that it can be rejected with an explanation.
#[derive(Copy, Clone, PartialEq)]
pub(crate) enum ResourceType {
    PhysicalDisk,
    IpAddress,
    NetworkName,
    GenericService,
    GenericApplication,
    FileShare,
    TimeService,
    Wins,
    Dhcp,
    Dns,
}

keyword_enum! { ResourceType {
    "physical-disk" => PhysicalDisk,
    "ip-address" => IpAddress,
    "network-name" => NetworkName,
    "generic-service" => GenericService,
    "generic-application" => GenericApplication,
    "file-share" => FileShare,
    "time-service" => TimeService,
    "wins" => Wins,
    "dhcp" => Dhcp,
    "dns" => Dns,
} }

impl ResourceType {
    /// Returns the names of the properties that a resource of this type must have.
    pub(crate) fn required(self) -> &'static [&'static str] {
        match self {
            Self::IpAddress => &[PropertyKeys::ADDRESS],
            Self::NetworkName => &[PropertyKeys::NAME],
            Self::GenericService => &[PropertyKeys::SERVICE],
            Self::GenericApplication => &[PropertyKeys::COMMAND],
            Self::FileShare => &[PropertyKeys::SHARE, PropertyKeys::PATH],
            Self::Wins | Self::Dhcp => &[PropertyKeys::DATABASE_PATH],
            Self::PhysicalDisk | Self::TimeService | Self::Dns => &[],
        }
    }

    fn optional(self) -> &'static [&'static str] {
        match self {
            Self::PhysicalDisk => {
                &[PropertyKeys::DISK, PropertyKeys::SKIP_CHKDSK, PropertyKeys::CONDITIONAL_MOUNT]
            }
            Self::IpAddress => &[PropertyKeys::NETWORK, PropertyKeys::NETBIOS],
            Self::GenericService | Self::GenericApplication => &[PropertyKeys::USE_NETWORK_NAME],
            Self::Wins => &[PropertyKeys::BACKUP_PATH, PropertyKeys::SERVER],
            Self::Dhcp => &[PropertyKeys::BACKUP_PATH],
            Self::NetworkName | Self::FileShare | Self::TimeService | Self::Dns => &[],
        }
    }

    fn accepts(self, key: &str) -> bool {
        self.required().contains(&key) || self.optional().contains(&key)
    }
}

pub(super) fn cluster_resources(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    for place in 0..draft.resources.len() {
        let id = ResourceId(place as u16);
        let DraftResource { group, table, .. } = draft.resources[place];
        let keys = ResourceKeys::read(table.unwrap_or_default());
        let kind = resource_kind(builder, draft, id, &keys);
        let name = draft.full_name(id);
        let depends_on = match table {
            Some(_) => read_dependencies(builder, draft, id, keys.depends_on),
            None => setup_dependencies(draft, id),
        };
        let has_all_dependencies = table.is_none() || depends_on.len() == keys.depends_on.len();
        draft.resources[place].known = kind.is_some() && has_all_dependencies;
        let config = ResourceConfig {
            name,
            kind: kind.unwrap_or_else(placeholder_kind),
            group,
            depends_on,
            possible_owners: possible_owners(builder, draft, keys.possible_owners),
            looks_alive: keys.looks_alive,
            is_alive: keys.is_alive,
            pending_timeout: keys.pending_timeout,
            restart_action: keys.restart,
            restart_threshold: keys.restart_threshold,
            restart_period: keys.restart_period,
            separate_monitor: keys.separate_monitor,
            checkpoints: read_checkpoints(builder, keys.checkpoints),
        };
        draft.plan.config.resources.push(with_own_keys(config));
    }
}

/// Reads a resource's type and properties. Returns `None` if the type is rejected or unknown.
fn resource_kind(
    builder: &mut PlanBuilder<'_>,
    draft: &mut Draft<'_>,
    id: ResourceId,
    keys: &ResourceKeys<'_>,
) -> Option<ResourceKind> {
    let properties = &keys.properties;
    let own = &draft.resources[usize::from(id.0)];
    let Some(table) = own.table else {
        // The resource was created by the setup program.
        return match own.key.as_str() {
            CLUSTER_IP => {
                let properties = PropertyKeys { address: draft.keys.address, ..*properties };
                virtual_address(builder, draft, &properties, CLUSTER_IP)
            }
            CLUSTER_NAME => Some(ResourceKind::NetworkName { name: draft.config().name.clone() }),
            disk => Some(physical_disk(draft.disk(disk)?, properties)),
        };
    };
    let resource_type = keys.r#type.value?;
    if reject_unsupported_type(builder, draft, resource_type, keys.r#type.span())
        || !check_resource_properties(builder, resource_type, table, own.span)
    {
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
            physical_disk(disk_of(builder, draft, own, properties.disk)?, properties)
        }
        ResourceType::IpAddress => virtual_address(builder, draft, properties, &own.key)?,
        ResourceType::NetworkName => ResourceKind::NetworkName {
            name: netbios_uppercase(&text(properties.name), draft.plan.code_page),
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
        ResourceType::Dns => unreachable!("no version supports DNS resources"),
    })
}

/// Returns `true` if the cluster's Windows version does not support `resource_type`. In
/// that case, also reports an error that explains why the type was not available.
fn reject_unsupported_type(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    resource_type: ResourceType,
    span: Span,
) -> bool {
    let profile = &draft.plan.config.profile;
    let version = version_name(profile.version);
    let service = keyword_of(resource_type).to_uppercase();
    match resource_type {
        ResourceType::Dns | ResourceType::Wins | ResourceType::Dhcp
            if profile.version == ClusterVersion::Nt40
                && (resource_type == ResourceType::Dns || !profile.clusters_wins_and_dhcp) =>
        {
            let message = format!("{service} cannot be a resource in an NT 4.0 cluster");
            let reason = [
                "Cluster Server 1.0 does not support WINS, DHCP or DNS (Q174956), because their",
                "databases and bindings belong to one node and do not fail over with a group",
            ];
            let advice: &[&str] = match resource_type {
                ResourceType::Dns => {
                    &["instead, run a secondary DNS server for each zone and configure clients \
                         with both servers"]
                }
                _ => &[
                    "instead, run two WINS servers as push and pull partners and configure \
                     clients with both,",
                    "as primary and secondary; for DHCP, split the scope between two servers",
                ],
            };
            let diagnostic = Diagnostic::new(span, message).based_on(Basis::Around);
            builder
                .out
                .add(reason.iter().chain(advice).copied().fold(diagnostic, Diagnostic::note));
        }
        ResourceType::Dns => {
            let message = format!("DNS cannot be a resource in a {version} cluster");
            let notes = [
                "no version has a DNS resource type, because DNS replicates its zones",
                "to secondary servers or through the directory and does not need failover",
                "instead, run two DNS servers for each zone, or use a generic-service (not \
                 supported by Microsoft)",
            ];
            builder
                .out
                .add(notes.into_iter().fold(Diagnostic::new(span, message), Diagnostic::note));
        }
        ResourceType::Wins | ResourceType::Dhcp if !profile.clusters_wins_and_dhcp => {
            let message = format!("{service} cannot be a resource in this cluster");
            builder.out.refuse(span, message, "the profile has clusters_wins_and_dhcp = false");
        }
        ResourceType::TimeService if profile.version != ClusterVersion::Nt40 => {
            let message = format!("a {} cluster has no Time Service", describe_profile(profile));
            builder.out.refuse(
                span,
                message,
                "Windows synchronizes the clocks of the nodes without this resource",
            );
        }
        _ => return false,
    }
    true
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
    for key in resource_type.required() {
        if table.get(key).is_some() {
            continue;
        }
        is_complete = false;
        let doc = property(key).map_or("", |property| property.doc);
        // The end of the help text only repeats that the key is required.
        let doc = doc.split_once(" Required for").map_or(doc, |(meaning, _)| meaning);
        let diagnostic =
            Diagnostic::new(span, format!("{a_type} resource requires the key `{key}`"));
        builder.out.add(diagnostic.note(format!("`{key}`: {doc}")));
    }
    is_complete
}

fn disk_of(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    own: &DraftResource<'_>,
    disk: Option<&Item>,
) -> Option<DiskId> {
    let (name, span) = match disk {
        Some(node) => (node.text()?, node.span),
        None => (own.key.as_str(), own.span),
    };
    let found = draft.disk(name);
    if found.is_none() {
        let known: Vec<&str> =
            draft.plan.config.disks.iter().map(|disk| disk.name.as_str()).collect();
        let diagnostic = Diagnostic::new(span, format!("unknown shared disk `{name}`"));
        let diagnostic = match disk {
            Some(_) => diagnostic.suggest(nearest(name, known.iter().copied())),
            None => diagnostic.hint("specify the disk with `disk`"),
        };
        let none = "the cluster has no disks; add disk.data = { letter = \"F\" }";
        builder.out.add(diagnostic.list("disks", &known, none));
    }
    found
}

/// Reads an IP Address resource and determines its network.
fn virtual_address(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    properties: &PropertyKeys<'_>,
    key: &str,
) -> Option<ResourceKind> {
    let node = properties.address.item()?;
    let address = properties.address.value?;
    let networks = &draft.plan.config.networks;
    let subnet =
        |n: NetworkId| builder.plan.subnets[draft.plan.subnets[usize::from(n.0)].index()].prefix;
    let fits = (0..networks.len() as u8).map(NetworkId).find(|id| subnet(*id).contains(address));
    let text = properties.network;
    let network = match text.and_then(Item::text) {
        Some(name) => networks
            .iter()
            .position(|network| network.name == name)
            .map(|index| NetworkId(index as u8)),
        None => fits,
    };
    let Some(network) = network else {
        let known: Vec<&str> = networks.iter().map(|network| network.name.as_str()).collect();
        let diagnostic = match text.and_then(|item| Some((item.span, item.text()?))) {
            Some((span, name)) => Diagnostic::new(span, format!("unknown network `{name}`"))
                .suggest(nearest(name, known.iter().copied())),
            None => Diagnostic::new(
                node.span,
                format!("{address} is not in any of the cluster's networks"),
            ),
        };
        let diagnostic = diagnostic.note(format!("networks: {}", known.join(", ")));
        builder.out.add(diagnostic.based_on(Basis::Around));
        return None;
    };
    let place = subnet(network);
    let name = &networks[usize::from(network.0)].name;
    if !place.contains(address) {
        let message = format!("{address} is not in network `{name}` ({place})");
        let diagnostic = Diagnostic::new(node.span, message);
        let diagnostic = match fits {
            Some(n) => diagnostic
                .hint(format!("the address is in network `{}`", networks[usize::from(n.0)].name)),
            None => diagnostic,
        };
        let note = "the address could not come online on any adapter on that network (event 1045)";
        builder.out.add(diagnostic.note(note));
        return None;
    }
    let role = networks[usize::from(network.0)].role;
    if matches!(role, NetworkRole::Internal | NetworkRole::None) {
        let span = text.unwrap_or(node).span;
        let message = format!("network `{name}` does not allow client access");
        let hint = "set its role to \"all\" or \"client\", or use another network";
        builder.out.refuse(span, message, hint);
    }
    let owner = format!("resource `{key}` of cluster `{}`", draft.plan.name);
    let subnet = draft.plan.subnets[usize::from(network.0)];
    builder.take_address(subnet, address, &owner, node.span);
    Some(ResourceKind::IpAddress { address, network, netbios: properties.netbios })
}

fn possible_owners(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    owners: Option<&Item>,
) -> Vec<NodeId> {
    let Some(node) = owners else { return Vec::new() };
    if node.items().is_empty() {
        let diagnostic = Diagnostic::new(node.span, "this resource has no possible owner");
        let note = "a group can run only on a node that is a possible owner of all its resources \
             (Q224967, error 5071)";
        builder.out.add(
            diagnostic.hint("omit the key to allow every node to run the resource").note(note),
        );
    }
    node_list(builder, &draft.plan, node)
}

/// Reads the keys to checkpoint, relative to `HKLM`, and rejects duplicates.
fn read_checkpoints(builder: &mut PlanBuilder<'_>, checkpoints: &[Item]) -> Vec<String> {
    let mut keys: Vec<KeyPath> = Vec::new();
    for node in checkpoints {
        let Some(key) = builder.registry_key(node) else { continue };
        if keys.contains(&key) {
            let message = format!("`{key}` is checkpointed twice for this resource");
            let hint = "remove the duplicate; Windows rejects it with error 183 (already exists)";
            builder.out.refuse(node.span, message, hint);
            continue;
        }
        keys.push(key);
    }
    keys.iter().map(|key| key.as_str().to_string()).collect()
}

/// Reads a resource's dependencies, which must be distinct and in its own group.
fn read_dependencies(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    id: ResourceId,
    depends_on: &[Item],
) -> Vec<ResourceId> {
    let own = &draft.resources[usize::from(id.0)];
    let group = |r: &DraftResource<'_>| draft.groups[usize::from(r.group.0)].key.as_str();
    let here = group(own);
    let mut found = Vec::new();
    let mut seen = SortedSet::new();
    for node in depends_on {
        let Some(text) = node.text() else { continue };
        let is = |r: &DraftResource<'_>| {
            r.key == text || text.split_once('/') == Some((group(r), &r.key))
        };
        let qualified = text.split_once('/').filter(|(of, _)| *of == here).map(|(_, key)| key);
        let keys = [text].into_iter().chain(qualified);
        let in_group = keys.filter_map(|key| draft.resource_in(own.group, key)).min();
        match in_group.ok_or_else(|| draft.resources.iter().find(|other| is(other)).map(group)) {
            Ok(on) if on == id => {
                builder.report_error(node.span, format!("`{text}` cannot depend on itself"));
            }
            Ok(on) if !seen.insert(on) => {
                builder.report_error(node.span, "this resource is listed twice");
            }
            Ok(on) => found.push(on),
            Err(Some(other)) => {
                let message = format!("`{text}` is in group `{other}`, not in `{here}`");
                builder.out.refuse(
                    node.span,
                    message,
                    "a resource can depend only on resources in its own group (Q171791)",
                );
            }
            Err(None) => {
                let near = draft
                    .resources
                    .iter()
                    .filter(|other| other.group == own.group)
                    .map(|other| &other.key);
                let known = Vec::from_iter(near.filter(|key| **key != own.key));
                let message = format!("group `{here}` has no resource `{text}`");
                let diagnostic = Diagnostic::new(node.span, message);
                let none = "the group has no other resources";
                builder.out.add(diagnostic.suggest_or(
                    text,
                    "resources in the group",
                    &known,
                    none,
                ));
            }
        }
    }
    found
}

/// Returns the default WINS server settings for the cluster's Windows version. The scenario's own
/// settings are applied later, once all servers are known.
fn clustered_wins(draft: &Draft<'_>) -> WinsPlan {
    default_wins_plan(match draft.plan.config.profile.version {
        ClusterVersion::Nt40 => HostProfile::Nt40 { sp: draft.plan.config.profile.service_pack },
        ClusterVersion::W2k => HostProfile::W2k,
        ClusterVersion::W2k3 => HostProfile::W2k3,
    })
}

/// Returns the dependencies of a resource that the setup program creates: the cluster's name
/// depends on its address.
fn setup_dependencies(draft: &Draft<'_>, id: ResourceId) -> Vec<ResourceId> {
    if draft.resources[usize::from(id.0)].key != CLUSTER_NAME {
        return Vec::new();
    }
    let ip =
        draft.resources.iter().position(|other| other.table.is_none() && other.key == CLUSTER_IP);
    ip.map(|place| ResourceId(place as u16)).into_iter().collect()
}

/// Adds the registry keys of the DHCP or WINS service to the checkpoints of a resource of that
/// type. These keys move with the resource even if the administrator does not list them, as KB
/// 816913 shows for DHCP.
fn with_own_keys(mut config: ResourceConfig) -> ResourceConfig {
    let keys = match config.kind {
        ResourceKind::Dhcp { .. } => &dhcp::CHECKPOINT_KEYS[..],
        ResourceKind::Wins { .. } => &wins::CHECKPOINT_KEYS[..],
        _ => &[],
    };
    for key in keys {
        if !config.checkpoints.iter().any(|own| own.eq_ignore_ascii_case(key)) {
            config.checkpoints.push(key.to_string());
        }
    }
    config
}

/// Prefixes a type name with "a" or "an".
fn with_article(word: &str) -> String {
    format!("{} {word}", if word.starts_with('i') { "an" } else { "a" })
}

/// Returns a placeholder type for a resource that could not be read.
fn placeholder_kind() -> ResourceKind {
    ResourceKind::GenericApplication { command_line: String::new(), use_network_name: false }
}

fn physical_disk(disk: DiskId, properties: &PropertyKeys<'_>) -> ResourceKind {
    let PropertyKeys { skip_chkdsk, conditional_mount, .. } = *properties;
    ResourceKind::PhysicalDisk { disk, skip_chkdsk, conditional_mount }
}
