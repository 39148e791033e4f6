//! Lowers individual resources: their type, timers, checkpointed keys and dependencies.

use super::draft::{Draft, DraftResource};
use super::groups::{CLUSTER_IP, CLUSTER_NAME};
use crate::model::explain::{describe_profile, version_name};
use crate::model::grammar::RESOURCE_PROPERTIES;
use crate::model::lowering::node_list;
use crate::{
    ClusterVersion, DiskId, NetworkId, NetworkRole, NodeId, ResourceConfig, ResourceId,
    ResourceKind, RestartAction,
};
use winstorm_base::SortedSet;
use winstorm_netbios::wins::model::plan::{WinsPlan, default_wins_plan};
use winstorm_registry::KeyPath;
use winstorm_registry::services::{dhcp, wins};
use winstorm_scenario::diagnose::{Basis, Diagnostic, nearest};
use winstorm_scenario::document::{Entry, Item, Span, Table};
use winstorm_scenario::{HostProfile, PlanBuilder, netbios_uppercase, values};
use winstorm_wire::CodePage;

/// A resource type, with the scenario keys that are specific to it.
pub(crate) struct ResourceType {
    name: &'static str,
    pub required: Keys,
    optional: Keys,
}

static RESOURCE_TYPES: [ResourceType; 9] = [
    ResourceType::new("physical-disk", &[], &["disk", "skip_chkdsk", "conditional_mount"]),
    ResourceType::new("ip-address", &["address"], &["network", "netbios"]),
    ResourceType::new("network-name", &["name"], &[]),
    ResourceType::new("generic-service", &["service"], &["use_network_name"]),
    ResourceType::new("generic-application", &["command"], &["use_network_name"]),
    ResourceType::new("file-share", &["share", "path"], &[]),
    ResourceType::new("time-service", &[], &[]),
    ResourceType::new("wins", &["database_path"], &["backup_path", "server"]),
    ResourceType::new("dhcp", &["database_path"], &["backup_path"]),
];

type Keys = &'static [&'static str];

impl ResourceType {
    const fn new(name: &'static str, required: Keys, optional: Keys) -> ResourceType {
        ResourceType { name, required, optional }
    }

    pub(crate) fn named(name: &str) -> Option<&'static ResourceType> {
        RESOURCE_TYPES.iter().find(|it| it.name == name)
    }

    fn accepts(&self, key: &str) -> bool {
        self.required.contains(&key) || self.optional.contains(&key)
    }
}

pub(super) fn cluster_resources(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    for place in 0..draft.resources.len() {
        let id = ResourceId(place as u16);
        let kind = resource_kind(builder, draft, id);
        let own = &draft.resources[place];
        let (group, table) = (own.group, own.table);
        let empty = Table::default();
        let settings = table.unwrap_or(&empty);
        let name = draft.full_name(id);
        let depends_on = match table {
            Some(table) => read_dependencies(builder, draft, id, table),
            None => setup_dependencies(draft, id),
        };
        let wanted = table.map_or(depends_on.len(), |t| t.items("depends_on").len());
        draft.resources[place].known = kind.is_some() && depends_on.len() == wanted;
        let config = ResourceConfig {
            name,
            kind: kind.unwrap_or_else(placeholder_kind),
            group,
            depends_on,
            possible_owners: possible_owners(builder, draft, settings),
            looks_alive: settings.parse("looks_alive", values::interval),
            is_alive: settings.parse("is_alive", values::interval),
            pending_timeout: settings.parse("pending_timeout", values::interval),
            restart_action: settings.value("restart").unwrap_or(RestartAction::AffectGroup),
            restart_threshold: settings.count("restart_threshold").map(|n| n as u32),
            restart_period: settings.parse("restart_period", values::duration),
            separate_monitor: settings.is_on("separate_monitor"),
            checkpoints: read_checkpoints(builder, settings),
        };
        draft.plan.config.resources.push(with_own_keys(config));
    }
}

/// Reads a resource's type and properties. Returns `None` if the type is rejected or unknown.
fn resource_kind(
    builder: &mut PlanBuilder<'_>,
    draft: &mut Draft<'_>,
    id: ResourceId,
) -> Option<ResourceKind> {
    let own = &draft.resources[usize::from(id.0)];
    let Some(table) = own.table else {
        // The resource was created by the setup program.
        return match own.key.as_str() {
            CLUSTER_IP => virtual_address(builder, draft, draft.table, CLUSTER_IP),
            CLUSTER_NAME => Some(ResourceKind::NetworkName { name: draft.config().name.clone() }),
            disk => Some(physical_disk(draft.disk(disk)?, &Table::default())),
        };
    };
    let node = table.get("type")?;
    let word = node.text().unwrap_or_default();
    if reject_unsupported_type(builder, draft, word, node.span)
        || !check_resource_properties(builder, word, table, own.span)
    {
        return None;
    }
    if word == "wins" {
        draft.wins = Some(clustered_wins(draft));
    }
    match word {
        "physical-disk" => Some(physical_disk(disk_of(builder, draft, own, table)?, table)),
        "ip-address" => virtual_address(builder, draft, table, &own.key),
        _ => plain_kind(word, table, draft.plan.code_page),
    }
}

/// Returns `true` if the cluster's Windows version does not support the resource type `word`. In
/// that case, also reports an error that explains why the type was not available.
fn reject_unsupported_type(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    word: &str,
    span: Span,
) -> bool {
    let profile = &draft.plan.config.profile;
    let version = version_name(profile.version);
    let service = word.to_uppercase();
    match word {
        "dns" | "wins" | "dhcp"
            if profile.version == ClusterVersion::Nt40
                && (word == "dns" || !profile.clusters_wins_and_dhcp) =>
        {
            let message = format!("{service} cannot be a resource in an NT 4.0 cluster");
            let reason = [
                "Cluster Server 1.0 does not support WINS, DHCP or DNS (Q174956), because their",
                "databases and bindings belong to one node and do not fail over with a group",
            ];
            let advice: &[&str] = match word {
                "dns" => {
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
        "dns" => {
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
        "wins" | "dhcp" if !profile.clusters_wins_and_dhcp => {
            let message = format!("{service} cannot be a resource in this cluster");
            builder.out.refuse(span, message, "the profile has clusters_wins_and_dhcp = false");
        }
        "time-service" if profile.version != ClusterVersion::Nt40 => {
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
    word: &str,
    table: &Table,
    span: Span,
) -> bool {
    // The grammar check has reported an unknown type.
    let Some(own) = ResourceType::named(word) else { return false };
    let a_type = with_article(word);
    for Entry { key, key_span, .. } in &table.entries {
        if RESOURCE_PROPERTIES.iter().any(|k| k.name == key) && !own.accepts(key) {
            let others = RESOURCE_TYPES.iter().filter(|it| it.accepts(key)).map(|it| it.name);
            let hint = format!("this key applies only to {}", Vec::from_iter(others).join(", "));
            builder.out.refuse(
                *key_span,
                format!("{a_type} resource does not accept the key `{key}`"),
                hint,
            );
        }
    }
    let mut missing = own.required.iter().filter(|key| table.get(key).is_none()).peekable();
    let is_complete = missing.peek().is_none();
    for key in missing {
        let doc = RESOURCE_PROPERTIES.iter().find(|k| k.name == *key).map_or("", |k| k.doc);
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
    table: &Table,
) -> Option<DiskId> {
    let (name, span) = match table.get("disk") {
        Some(node) => (node.text()?, node.span),
        None => (own.key.as_str(), own.span),
    };
    let found = draft.disk(name);
    if found.is_none() {
        let known: Vec<&str> = draft.plan.config.disks.iter().map(|d| d.name.as_str()).collect();
        let diagnostic = Diagnostic::new(span, format!("unknown shared disk `{name}`"));
        let diagnostic = match table.get("disk") {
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
    table: &Table,
    key: &str,
) -> Option<ResourceKind> {
    let node = table.get("address")?;
    let address = values::address(node.text()?).ok()?;
    let networks = &draft.plan.config.networks;
    let subnet =
        |n: NetworkId| builder.plan.subnets[draft.plan.subnets[usize::from(n.0)].index()].prefix;
    let fits = (0..networks.len() as u8).map(NetworkId).find(|n| subnet(*n).contains(address));
    let text = table.get("network");
    let network = match text.and_then(Item::text) {
        Some(name) => networks.iter().position(|n| n.name == name).map(|i| NetworkId(i as u8)),
        None => fits,
    };
    let Some(network) = network else {
        let known: Vec<&str> = networks.iter().map(|n| n.name.as_str()).collect();
        let diagnostic = match text.and_then(|n| Some((n.span, n.text()?))) {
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
    let (place, name) = (subnet(network), &networks[usize::from(network.0)].name);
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
    let netbios = table.switch("netbios").unwrap_or(true);
    Some(ResourceKind::IpAddress { address, network, netbios })
}

fn possible_owners(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>, table: &Table) -> Vec<NodeId> {
    let Some(node) = table.get("possible_owners") else { return Vec::new() };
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
fn read_checkpoints(builder: &mut PlanBuilder<'_>, table: &Table) -> Vec<String> {
    let mut keys: Vec<KeyPath> = Vec::new();
    for node in table.items("checkpoints") {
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
    table: &Table,
) -> Vec<ResourceId> {
    let own = &draft.resources[usize::from(id.0)];
    let group = |r: &DraftResource<'_>| draft.groups[usize::from(r.group.0)].key.as_str();
    let (here, mut found, mut seen) = (group(own), Vec::new(), SortedSet::new());
    for node in table.items("depends_on") {
        let Some(text) = node.text() else { continue };
        let is = |r: &DraftResource<'_>| {
            r.key == text || text.split_once('/') == Some((group(r), &r.key))
        };
        let qualified = text.split_once('/').filter(|(of, _)| *of == here).map(|(_, key)| key);
        let keys = [text].into_iter().chain(qualified);
        let in_group = keys.filter_map(|key| draft.resource_in(own.group, key)).min();
        match in_group.ok_or_else(|| draft.resources.iter().find(|r| is(r)).map(group)) {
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
                let near = draft.resources.iter().filter(|r| r.group == own.group).map(|r| &r.key);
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
    let ip = draft.resources.iter().position(|r| r.table.is_none() && r.key == CLUSTER_IP);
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

fn physical_disk(disk: DiskId, table: &Table) -> ResourceKind {
    let [skip_chkdsk, conditional_mount] =
        ["skip_chkdsk", "conditional_mount"].map(|key| table.is_on(key));
    ResourceKind::PhysicalDisk { disk, skip_chkdsk, conditional_mount }
}

/// Reads the type-specific properties of a resource whose type is named by `word`. Returns `None`
/// for physical disks and IP addresses, which need the cluster's disks or networks, and for unknown
/// types.
pub(crate) fn plain_kind(word: &str, table: &Table, page: CodePage) -> Option<ResourceKind> {
    let text = |key| table.text(key).unwrap_or_default().to_string();
    let (database_path, use_network_name) =
        (text("database_path"), table.is_on("use_network_name"));
    let backup_path =
        table.text("backup_path").map_or(format!("{database_path}backup\\"), Into::into);
    Some(match word {
        "network-name" => {
            ResourceKind::NetworkName { name: netbios_uppercase(&text("name"), page) }
        }
        "generic-service" => {
            ResourceKind::GenericService { service: text("service"), use_network_name }
        }
        "generic-application" => {
            ResourceKind::GenericApplication { command_line: text("command"), use_network_name }
        }
        "file-share" => ResourceKind::FileShare { share: text("share"), path: text("path") },
        "time-service" => ResourceKind::TimeService,
        "wins" => ResourceKind::Wins { database_path, backup_path },
        "dhcp" => ResourceKind::Dhcp { database_path, backup_path },
        _ => return None,
    })
}
