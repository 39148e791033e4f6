//! Lowers the clusters of a scenario file to the configuration that their nodes start with.
//!
//! The order is: the version, nodes, networks and disks; the names of all groups and resources;
//! each resource; and finally the checks across them. Anything that a Windows version never
//! supported is rejected here, with the historical reason.
//!
//! A key that is missing or has the wrong type has already been reported by the grammar check, so
//! the functions here skip it silently.
//!
//! Several lists of a [`ClusterPlan`] share their indices, and must grow together: `hosts` with
//! `config.nodes`; `subnets` with `config.networks` and each node's `addresses`; and `disks` with
//! `config.disks`.

pub(crate) mod availability;
mod checks;
mod dependencies;
mod draft;
pub(crate) mod features;
mod groups;
pub(crate) mod profile;
pub(crate) mod refs;
pub(crate) mod resources;
pub(crate) mod servers;
pub(crate) mod voting;

use super::describe::describe_profile;
use super::grammar::{
    ClusterKeys, ClusterScenarioKeys, ClusterServiceKeys, GroupKeys, ResourceKeys, SharedDiskKeys,
    StartSwitch,
};
use super::plan::{ClusterPlan, ClusterPlanExt, SharedDiskPlan};
use super::publish::publish;
use crate::host::service::CLUSTER_KEY;
use crate::machines::config::{
    ClusterConfig, DiskConfig, NetworkConfig, NetworkRole, NodeConfig, QuorumKind,
};
use crate::machines::io::StartSwitches;
use crate::machines::profile::{ClusterProfile, ClusterVersion};
use crate::machines::wire::{NetworkId, NodeId, NodeSet};
use checks::{check_cluster, read_quorum};
use draft::Draft;
use groups::{cluster_groups, read_node};
use profile::cluster_profile;
use resources::cluster_resources;
use winstorm_base::{SortedMap, keyword_of};
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Entry, Item, Span, text_node};
use winstorm_language::tables::HostKeys;
use winstorm_language::{Keys, Spanned, Value};
use winstorm_scenario::{PlanBuilder, ServiceDescription, netbios_uppercase};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// The signature generated for the first shared disk if the scenario gives it none. The generated
/// signature of any other disk is this value plus the disk's index.
const FIRST_SIGNATURE: u32 = 0x5743_0001;

/// Reads all clusters of the scenario into the plan.
pub(super) fn read_clusters(builder: &mut PlanBuilder<'_>) {
    mark_cluster_aware_programs(builder);
    for entry in builder.named(ClusterScenarioKeys::CLUSTER) {
        let Some(table) = entry.node.table() else { continue };
        let keys = ClusterKeys::read(table);
        let mut draft = read_draft(builder, entry, &keys);
        read_nodes(builder, &mut draft);
        cluster_profile(builder, &mut draft);
        if draft.is_version_known {
            features::check_keys(builder, table, draft.config().profile.version);
        }
        check_node_count(builder, &draft);
        read_node_roles(builder, &mut draft);
        read_networks(builder, &mut draft);
        shared_disks(builder, &mut draft);
        if draft.config().is_failover_cluster() {
            voting::read_witness(builder, &mut draft);
        }
        cluster_groups(builder, &mut draft);
        cluster_resources(builder, &mut draft);
        read_quorum(builder, &mut draft);
        check_cluster(builder, &draft);
        draft.plan.switches =
            start_switches(builder, &draft.plan, &keys.switches, keys.force_quorum);
        publish(&mut builder.plan, &mut draft.plan, draft.wins);
        servers::describe_clustered_server(&mut builder.plan, &draft.plan);
        mark_nodes(builder, &draft.plan);
        builder.plan.parts.of_mut().push(draft.plan);
    }
}

/// Makes cluster-aware programs write through the cluster registry, so that their changes reach
/// every node.
fn mark_cluster_aware_programs(builder: &mut PlanBuilder<'_>) {
    for (host, table) in builder.first_hosts() {
        let group = builder.plan.hosts[host.index()].group;
        let services = table.inner(HostKeys::SERVICE);
        for program in &mut builder.plan.groups[group.index()].programs {
            if ClusterServiceKeys::read(services.inner(&program.name)).cluster_aware {
                program.hive = Some(CLUSTER_KEY);
            }
        }
    }
}

/// Configures the hosts that are cluster nodes.
///
/// NetBT is unbound from adapters on internal-only networks, as Microsoft advises, because clients
/// could not reach those addresses (Q193890, Q258750).
fn mark_nodes(builder: &mut PlanBuilder<'_>, cluster: &ClusterPlan) {
    let mut kinds = cluster.config.resources.iter().map(|resource| &resource.kind);
    let mut failbacks = cluster.config.groups.iter().map(|group| group.failback);
    let service = ServiceDescription {
        process_name: Some(crate::host::service::SERVICE),
        exports_registry: true,
        reads_date: kinds
            .any(|kind| matches!(kind, crate::machines::config::ResourceKind::Dhcp { .. }))
            || failbacks.any(|failback| {
                matches!(failback, crate::machines::config::Failback::Window { .. })
            }),
        ..ServiceDescription::default()
    };
    for &host in &cluster.hosts {
        builder.plan.add_service_to_host(host, service);
        let node = &mut builder.plan.hosts[host.index()];
        node.needs_registry = true;
        node.has_server |= cluster.wins.is_some();
        for (subnet, network) in cluster.subnets.iter().zip(&cluster.config.networks) {
            let adapters = node.interfaces.iter_mut().filter(|adapter| adapter.subnet == *subnet);
            for adapter in adapters {
                adapter.bound = network.role != NetworkRole::Internal;
            }
        }
    }
}

/// Reserves the clusters' addresses, so that they are not assigned to hosts automatically.
pub(super) fn reserve_virtual_addresses(builder: &mut PlanBuilder<'_>) {
    for entry in builder.named(ClusterScenarioKeys::CLUSTER) {
        let Some(table) = entry.node.table() else { continue };
        let cluster = ClusterKeys::read(table);
        for resource in resources_in(&cluster) {
            builder.reserved.extend(resource.properties.address.value);
        }
        builder.reserved.extend(cluster.address.iter().filter_map(resources::address_in));
    }
}

/// Checks the cluster's network name, and returns an empty draft. The draft's profile and quorum
/// are placeholders until they are read.
fn read_draft<'a>(
    builder: &mut PlanBuilder<'_>,
    entry: &Entry,
    keys: &'a ClusterKeys<'a>,
) -> Draft<'a> {
    let computer =
        netbios_uppercase(keys.computer.value.unwrap_or(&entry.key), builder.plan.code_page);
    let span = keys.computer.span_or(entry.key_span);
    if let Err(error) = NetbiosName::new_in(&computer, Suffix::SERVER, builder.plan.code_page) {
        builder.refuse_computer_name(span, &error);
    } else if let Some(host) = builder.hosts_by_computer.get(&computer) {
        let host = builder.plan.hosts[host.index()].name.clone();
        let message = format!("network name {computer} is already used by host `{host}`");
        builder.out.refuse(span, message, "set `computer` to a different name");
    }
    let config = ClusterConfig {
        name: computer,
        profile: ClusterProfile::nt40(6),
        nodes: Vec::new(),
        networks: Vec::new(),
        disks: Vec::new(),
        quorum: QuorumKind::Local,
        groups: Vec::new(),
        resources: Vec::new(),
        paused: NodeSet::EMPTY,
        random_owner: None,
    };
    let plan = ClusterPlan {
        witness_servers: Vec::new(),
        code_page: builder.plan.code_page,
        name: entry.key.clone(),
        config,
        hosts: Vec::new(),
        witness: None,
        subnets: Vec::new(),
        disks: Vec::new(),
        listed_clients: Vec::new(),
        not_simulated: Vec::new(),
        starts_after: keys.starts_after,
        switches: StartSwitches::default(),
        wins: None,
        wins_at_nodes: Vec::new(),
        changed: Vec::new(),
    };
    let span = entry.key_span;
    let by_key = SortedMap::new();
    Draft {
        wins: None,
        witness: None,
        is_version_known: false,
        keys,
        span,
        plan,
        groups: Vec::new(),
        resources: Vec::new(),
        by_key,
    }
}

/// Reads the hosts that are the cluster's nodes, in file order.
fn read_nodes(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let Some(list) = draft.keys.nodes.item() else { return };
    for item in list.items() {
        let Some(text) = item.text() else { continue };
        for host in builder.select(text, item.span).unwrap_or_default() {
            let name = builder.plan.hosts[host.index()].name.clone();
            let computer = builder.plan.hosts[host.index()].computer.clone();
            if let Some(other) = builder.plan.cluster_of(host) {
                let message =
                    format!("host `{name}` is already a node of cluster `{}`", other.name);
                builder.out.refuse(item.span, message, "a host can belong to only one cluster");
            } else if draft.plan.hosts.contains(&host) {
                builder.report_error(item.span, format!("node `{name}` is listed twice"));
            } else if draft.plan.config.nodes.iter().any(|node| node.name == computer) {
                builder.report_error(item.span, format!("two nodes have the name {computer}"));
            } else if draft.plan.hosts.len() < usize::from(NodeId::MAX.0) {
                draft.plan.hosts.push(host);
                draft.plan.config.nodes.push(NodeConfig {
                    name: computer,
                    addresses: Vec::new(),
                    site: None,
                });
            } else {
                let message = format!("a cluster can have at most {} nodes", NodeId::MAX.0);
                builder.report_error(list.span, message);
                return;
            }
        }
    }
    if list.items().is_empty() {
        builder.report_error(list.span, "a cluster needs at least one node");
    }
}

/// Reads `paused` and `random_owner`. The nodes and the profile must have been read.
fn read_node_roles(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    if let Some(nodes) = draft.keys.paused {
        draft.plan.config.paused = node_list(builder, &draft.plan, nodes).into_iter().collect();
    }
    let key = &draft.keys.random_owner;
    draft.plan.config.random_owner = key.value.and_then(|item| read_node(builder, draft, item));
    if !draft.config().profile.random_owner_on_node_failure {
        builder.warn_no_effect(key.entry, "this cluster chooses no owner at random");
    }
}

/// Checks that the version supports this many nodes, unless the scenario sets `study`.
fn check_node_count(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    let count = draft.plan.hosts.len();
    let most = usize::from(draft.plan.config.profile.nodes_max);
    let Some(list) = draft.keys.nodes.item() else { return };
    if count > most && !draft.keys.study {
        let version = describe_profile(&draft.plan.config.profile);
        let message = format!("{version} does not support {count} nodes");
        let diagnostic = Diagnostic::new(list.span, message).hint(format!("the maximum is {most}"));
        builder.out.add(diagnostic.note("to simulate a larger cluster anyway, add study = true"));
    }
}

/// Reads the cluster's networks, each of which names a subnet. Also records each node's address on
/// each network where the node has an adapter.
fn read_networks(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let Some(item) = draft.keys.networks else { return };
    let Some(table) = item.table() else { return };
    for entry in &table.entries {
        let Some(subnet) = builder.subnet(&text_node(&entry.key, entry.key_span)) else {
            continue;
        };
        let role =
            NetworkRole::from_item(&entry.node, &NetworkRole::KIND).unwrap_or(NetworkRole::All);
        let network = NetworkConfig { name: entry.key.clone(), role };
        draft.plan.config.networks.push(network);
        draft.plan.subnets.push(subnet);
        for (node, host) in draft.plan.config.nodes.iter_mut().zip(&draft.plan.hosts) {
            node.addresses.push(builder.plan.hosts[host.index()].address_on(subnet));
        }
    }
    check_networks(builder, draft, item);
}

/// Checks that every pair of nodes shares an internal network. Otherwise the second node could
/// never join (event 1079).
fn check_networks(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>, item: &Item) {
    let config = &draft.plan.config;
    if draft.plan.hosts.len() < 2 {
        return;
    }
    let internal: Vec<NetworkId> = config.internal_networks().collect();
    if internal.is_empty() && !config.networks.is_empty() {
        let diagnostic = Diagnostic::new(item.span, "no network carries traffic between nodes");
        let diagnostic = diagnostic.hint("set the role of a network to \"internal\" or \"all\"");
        builder.out.add(diagnostic.based_on(Basis::Around));
        return;
    }
    let hosts =
        Vec::from_iter(draft.plan.hosts.iter().map(|host| &builder.plan.hosts[host.index()]));
    let subnets = || internal.iter().map(|network| draft.plan.subnets[usize::from(network.0)]);
    let are_connected = |first: usize, second: usize| {
        // A failover cluster also has routes between subnets.
        if config.is_failover_cluster() {
            return [first, second]
                .iter()
                .all(|&node| subnets().any(|subnet| hosts[node].address_on(subnet).is_some()));
        }
        subnets().any(|subnet| {
            hosts[first].address_on(subnet).is_some() && hosts[second].address_on(subnet).is_some()
        })
    };
    for (index, host) in hosts.iter().enumerate() {
        let first_unreachable =
            (0..hosts.len()).find(|&other| other != index && !are_connected(index, other));
        // Only the earlier node of a pair reports it, so that no pair is reported twice.
        if let Some(other) = first_unreachable
            && other > index
        {
            let message = format!(
                "no internal network connects `{}` and `{}` (event 1079)",
                host.name, hosts[other].name
            );
            let diagnostic = Diagnostic::new(item.span, message).based_on(Basis::Around);
            builder.out.add(diagnostic.note(if config.is_failover_cluster() {
                "list a subnet of every node in `networks`"
            } else {
                "give a host a second adapter with `also_on`"
            }));
        }
    }
}

fn shared_disks(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    for entry in &draft.keys.disk.entries {
        let Some(table) = entry.node.table() else { continue };
        let disk = SharedDiskKeys::read(table);
        let letter = read_letter(builder, draft, disk.letter, &entry.key);
        let signature = read_signature(builder, draft, disk.signature);
        let name = entry.key.clone();
        draft.plan.config.disks.push(DiskConfig { name, signature, letter });
        let platter = winstorm_scenario::disk_params(&disk.platter);
        let site = disk.site.map(|name| builder.declare_site(name));
        draft.plan.disks.push(SharedDiskPlan {
            site,
            platter,
            chkdsk: disk.chkdsk,
            dirty: disk.dirty,
        });
    }
}

/// Reads a drive letter, and checks that no other shared or local disk uses it. Returns `'?'` if
/// the scenario gives no valid letter.
fn read_letter(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    written: Option<&Item>,
    name: &str,
) -> char {
    let Some(item) = written else { return '?' };
    let text = item.text().unwrap_or_default().trim().trim_end_matches(':');
    let mut letters = text.chars();
    let letter = match (letters.next(), letters.next()) {
        (Some(letter), None) if letter.is_ascii_alphabetic() => letter.to_ascii_uppercase(),
        _ => {
            if !text.is_empty() {
                let message = format!("`{text}` is not a drive letter");
                builder.out.refuse(item.span, message, "write one letter from D to Z");
            }
            return '?';
        }
    };
    let other = draft.plan.config.disks.iter().find(|disk| disk.letter == letter);
    if letter < 'D' {
        let message = format!("drive letter {letter} is reserved for each node's local drives");
        builder.out.refuse(item.span, message, "use a letter from D to Z for a shared disk");
    } else if let Some(other) = other {
        let message = format!("disk `{name}` has the same drive letter as disk `{}`", other.name);
        builder.out.refuse(item.span, message, "choose another letter");
    }
    letter
}

/// Reads or generates the signature of the next shared disk.
fn read_signature(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>, written: Option<&Item>) -> u32 {
    let Some(item) = written else {
        // An earlier disk may have declared the signature that this one would get.
        let is_free =
            |candidate: &u32| draft.config().disks.iter().all(|disk| disk.signature != *candidate);
        let first = FIRST_SIGNATURE + draft.plan.disks.len() as u32;
        return (first..).find(is_free).expect("disks are few");
    };
    let Some(signature) = signature_in(builder, item) else { return 0 };
    if let Some(other) = draft.config().disks.iter().find(|disk| disk.signature == signature) {
        let message = format!("disk `{}` already has this signature", other.name);
        let diagnostic = Diagnostic::new(item.span, message);
        builder.out.add(
            diagnostic.note("the cluster identifies disks only by their signatures (Q243195)"),
        );
    }
    signature
}

/// Parses a disk signature of eight hexadecimal digits.
pub(crate) fn signature_in(builder: &mut PlanBuilder<'_>, item: &Item) -> Option<u32> {
    let text = item.text()?;
    let is_valid = text.len() == 8 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if !is_valid {
        let hint = "write eight hexadecimal digits, such as \"1A2B3C4D\"";
        builder.out.refuse(item.span, format!("`{text}` is not a valid disk signature"), hint);
        return None;
    }
    u32::from_str_radix(text, 16).ok()
}

/// Combines the service's start switches with the nodes on which the quorum is `forced`.
pub(crate) fn start_switches(
    builder: &mut PlanBuilder<'_>,
    cluster: &ClusterPlan,
    switches: &Spanned<'_, Vec<StartSwitch>>,
    forced: Option<&Item>,
) -> StartSwitches {
    let version = cluster.config.profile.version;
    for &switch in &switches.value {
        let (span, word) = (switches.span(), keyword_of(switch));
        match switch {
            StartSwitch::FixQuorum => {}
            StartSwitch::NoQuorumLogging | StartSwitch::ResetQuorumLog => {
                features::require_server_cluster(
                    builder,
                    span,
                    word,
                    "there is no quorum log",
                    version,
                )
            }
            StartSwitch::PreventQuorum => {
                features::require_version(builder, span, word, ClusterVersion::W2008R2, version)
            }
            StartSwitch::ClearQuarantine => {
                features::require_version(builder, span, word, ClusterVersion::W2016, version)
            }
        }
    }

    let has = |switch| switches.value.contains(&switch);
    let mut force_quorum =
        forced.map(|item| node_list(builder, cluster, item).into_iter().collect());
    let is_failover_cluster = cluster.config.is_failover_cluster();
    if is_failover_cluster {
        // `-FixQuorum` is how a failover cluster spells forced quorum.
        if has(StartSwitch::FixQuorum) {
            force_quorum = Some(cluster.config.node_ids().collect());
        }
        if force_quorum.is_some() && has(StartSwitch::PreventQuorum) {
            builder.report_error(switches.span(), "quorum cannot be both forced and prevented");
        }
    } else if let Some(item) = forced
        && cluster.config.quorum != QuorumKind::MajorityNodeSet
    {
        let hint = "for a disk quorum, use the `fixquorum` switch (KB 258078)";
        builder.out.refuse(item.span, "`force_quorum` applies only to a majority node set", hint);
    }
    StartSwitches {
        fix_quorum: has(StartSwitch::FixQuorum) && !is_failover_cluster,
        no_quorum_logging: has(StartSwitch::NoQuorumLogging),
        reset_quorum_log: has(StartSwitch::ResetQuorumLog),
        force_quorum,
        prevent_quorum: has(StartSwitch::PreventQuorum),
        clear_quarantine: has(StartSwitch::ClearQuarantine),
        account: 0,
    }
}

/// Reads the cluster nodes that a value names, in the order written.
pub(crate) fn node_list(
    builder: &mut PlanBuilder<'_>,
    cluster: &ClusterPlan,
    list: &Item,
) -> Vec<NodeId> {
    let mut nodes = Vec::new();
    for item in list.items() {
        let Some(text) = item.text() else { continue };
        for host in builder.select(text, item.span).unwrap_or_default() {
            match node_of(builder, cluster, host, item.span) {
                Some(id) if nodes.contains(&id) => {
                    let name = builder.plan.hosts[host.index()].name.clone();
                    builder.report_error(item.span, format!("node `{name}` is listed twice"));
                }
                Some(id) => nodes.push(id),
                None => {}
            }
        }
    }
    nodes
}

/// Returns the node ID of `host` in `cluster`. Reports an error if the host is not one of its
/// nodes.
pub(crate) fn node_of(
    builder: &mut PlanBuilder<'_>,
    cluster: &ClusterPlan,
    host: HostId,
    span: Span,
) -> Option<NodeId> {
    let index = cluster.hosts.iter().position(|&node| node == host);
    if index.is_none() {
        let name = |host: &HostId| builder.plan.hosts[host.index()].name.as_str();
        let nodes: Vec<&str> = cluster.hosts.iter().map(name).collect();
        let message = format!("host `{}` is not a node of cluster `{}`", name(&host), cluster.name);
        let diagnostic = Diagnostic::new(span, message);
        let diagnostic = diagnostic.note(format!("nodes: {}", nodes.join(", ")));
        builder.out.add(diagnostic.based_on(Basis::Around));
    }
    index.map(|index| NodeId(index as u8 + 1))
}

/// Returns the keys of the resources in all groups of `cluster`.
fn resources_in<'a>(cluster: &ClusterKeys<'a>) -> impl Iterator<Item = ResourceKeys<'a>> {
    let groups = cluster.group.entries.iter().map(|group| GroupKeys::read(group.node.keys()));
    let resources = groups.flat_map(|group| &group.resource.entries);
    resources.map(|resource| ResourceKeys::read(resource.node.keys()))
}
