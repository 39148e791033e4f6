//! Consistency checks across a cluster's configuration: quorum, dependencies, owners, paths and
//! services.
//!
//! The checks run once all resources are lowered, even if errors have been reported. They must
//! therefore cope with dependency cycles and placeholder resources, and should not report what only
//! follows from an earlier error.

use super::draft::Draft;
use crate::keys::describe::describe_profile;
use crate::keys::grammar::{PropertyKeys, ResourceKeys};
use crate::machines::config::{QuorumKind, ResourceConfig, ResourceKind, WitnessKind};
use crate::machines::profile::ClusterVersion;
use crate::machines::resource_type::ResourceType;
use crate::machines::wire::{NetworkId, NodeSet, ResourceId};
use winstorm_base::{SimDuration, SortedMap, SortedSet};
use winstorm_language::diagnose::{Basis, Diagnostic, nearest};
use winstorm_language::document::Item;
use winstorm_language::{Keys, Spanned};
use winstorm_registry::KeyPath;
use winstorm_scenario::{PlanBuilder, amounts};
use winstorm_sim::HostId;

/// Reads and validates the quorum setting.
pub(super) fn read_quorum(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    if draft.config().is_failover_cluster() {
        return super::voting::read_voting(builder, draft);
    }
    let Some(item) = draft.keys.quorum.item() else {
        if draft.is_version_known {
            let message = format!(
                "a cluster of {} requires the key `quorum`",
                describe_profile(&draft.config().profile)
            );
            let hint = "name a shared disk, or write \"local\" or \"majority-node-set\"";
            builder
                .out
                .add(Diagnostic::new(draft.span, message).hint(hint).based_on(Basis::Around));
        }
        return;
    };
    let Some(text) = draft.keys.quorum.value else { return };
    let profile = &draft.plan.config.profile;
    match text {
        "local" if draft.plan.hosts.len() > 1 => {
            let message = format!(
                "a local quorum supports only one node, but this cluster has {}",
                draft.plan.hosts.len()
            );
            let note = "a local quorum is meant for development on a single node, and nodes \
                 cannot be added (Q245626)";
            builder.out.add(
                Diagnostic::new(item.span, message)
                    .hint("use a shared disk as the quorum")
                    .note(note),
            );
        }
        "local" => {}
        "majority-node-set" => {
            if profile.version < ClusterVersion::W2k3 {
                let message =
                    format!("{} does not support a majority node set", describe_profile(profile));
                let diagnostic =
                    Diagnostic::new(item.span, message).hint("use a shared disk as the quorum");
                builder.out.add(diagnostic.note(
                    "majority node sets were introduced in Server 2003; set profile = \"w2k3\"",
                ));
            }
            draft.plan.config.quorum = QuorumKind::MajorityNodeSet;
        }
        name => {
            if let Some(resource) = quorum_disk(builder, draft, name, item) {
                draft.plan.config.quorum = QuorumKind::Disk(resource);
            }
        }
    }
}

/// Returns the Physical Disk resource of the shared disk `name`, and checks that the resource can
/// be the quorum.
fn quorum_disk(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    name: &str,
    item: &Item,
) -> Option<ResourceId> {
    let config = &draft.plan.config;
    let disk = draft.disk(name);
    let disk_resource = draft.numbered().find(|(_, resource)| {
        matches!(resource.kind, ResourceKind::PhysicalDisk { disk: used, .. } if Some(used) == disk)
    });
    let Some((id, resource)) = disk_resource else {
        let known: Vec<&str> = config.disks.iter().map(|disk| disk.name.as_str()).collect();
        let names_other_object = config.resources.iter().any(|resource| resource.name == name)
            || config.networks.iter().any(|network| network.name == name);
        let message = if names_other_object {
            format!("the quorum `{name}` is not a disk")
        } else {
            format!("unknown shared disk `{name}`")
        };
        let words = known.iter().copied().chain(["local", "majority-node-set"]);
        let diagnostic = Diagnostic::new(item.span, message).suggest(nearest(name, words));
        let diagnostic = diagnostic.note(
            "a Physical Disk is the only built-in resource that can arbitrate; the alternatives \
             are \"local\" and \"majority-node-set\"",
        );
        let if_none = "the cluster has no disks; add disk.quorum = { letter = \"Q\" }";
        builder.out.add(diagnostic.list("disks", &known, if_none));
        return None;
    };
    if !resource.depends_on.is_empty() {
        let span = draft.span_of(id, ResourceKeys::DEPENDS_ON);
        let message = format!("the quorum resource `{}` cannot have dependencies", resource.name);
        let diagnostic = Diagnostic::new(span, message).hint("remove `depends_on`");
        builder.out.add(diagnostic.note(
            "the quorum resource must come online first; Windows reports error 5069 (Q175664)",
        ));
    }
    Some(id)
}

/// Runs the checks that require all resources to be known.
pub(super) fn check_cluster(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    check_cycles(builder, draft);
    let mut dependents = vec![Vec::new(); draft.resources.len()];
    for resource in &draft.config().resources {
        for needed in &resource.depends_on {
            dependents[usize::from(needed.0)].push(resource);
        }
    }
    for (id, _) in draft.numbered() {
        check_required_dependencies(builder, draft, id);
        check_owners(builder, draft, id, &dependents[usize::from(id.0)]);
        check_program(builder, draft, id);
        super::availability::warn_of_long_lease(builder, draft, id);
    }
    check_singletons(builder, draft);
    check_groups(builder, draft);
    warn_of_slow_networks(builder, draft);
}

/// Warns if a full packet and its acknowledgment take too long on every network between the nodes of a
/// server cluster. A single transfer can then hold up the heartbeats and votes until they time out.
fn warn_of_slow_networks(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    /// The longest round trip between nodes that Microsoft supports before Server 2008 (KB 280743).
    const ROUND_TRIP_MAX: SimDuration = SimDuration::from_millis(500);
    /// The size of a full packet and of its acknowledgment.
    const ROUND_TRIP_BITS: u64 = (1500 + 40) * 8;

    let config = draft.config();
    if config.is_failover_cluster() || draft.plan.hosts.len() < 2 {
        return;
    }
    let round_trip = |network: NetworkId| {
        let medium =
            &builder.plan.subnets[draft.plan.subnets[usize::from(network.0)].index()].medium;
        let sending_ms =
            medium.bandwidth_bits_per_s.and_then(|rate| (ROUND_TRIP_BITS * 1000).checked_div(rate));
        let (shortest_delay, _) = medium.delay;
        shortest_delay * 2 + SimDuration::from_millis(sending_ms.unwrap_or(0))
    };
    let Some(fastest) = config.internal_networks().map(round_trip).min() else { return };
    if fastest > ROUND_TRIP_MAX {
        let message = format!(
            "a round trip between the nodes takes {} with a full packet, but Microsoft supports at \
             most {} (KB 280743)",
            amounts::time(fastest),
            amounts::time(ROUND_TRIP_MAX),
        );
        let span = draft.keys.networks.map_or(draft.span, |networks| networks.span);
        builder.out.warn(Diagnostic::new(span, message).note(
            "whether the cluster forms and stays up then depends on the sizes and timeouts of \
             winstorm's own messages, which are guesses",
        ));
    }
}

/// Reports each dependency cycle once, as a path.
fn check_cycles(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    /// A resource on the path of the depth-first search.
    struct Visit<'a> {
        id: ResourceId,
        /// The dependencies that remain to be followed.
        remaining: std::slice::Iter<'a, ResourceId>,
    }

    let visit = |id| Visit { id, remaining: draft.plan.resource(id).depends_on.iter() };
    // A resource is on the path exactly while it is seen but not finished.
    let mut seen = SortedSet::new();
    let mut finished = SortedSet::new();
    for (start, _) in draft.numbered() {
        if !seen.insert(start) {
            continue;
        }
        let mut path = vec![visit(start)];
        while let Some(last) = path.last_mut() {
            let current = last.id;
            let Some(&dependency) = last.remaining.next() else {
                finished.insert(current);
                path.pop();
                continue;
            };
            if seen.insert(dependency) {
                path.push(visit(dependency));
            } else if !finished.contains(&dependency)
                && let Some(first) = path.iter().position(|step| step.id == dependency)
            {
                let cycle = path[first..].iter().map(|step| step.id).chain([dependency]);
                let names =
                    Vec::from_iter(cycle.map(|id| &*draft.plan.resource(id).name)).join(" -> ");
                let message = format!("these resources form a dependency cycle: {names}");
                let hint = "remove one of the dependencies";
                builder.out.refuse(draft.span_of(current, ResourceKeys::DEPENDS_ON), message, hint);
            }
        }
    }
}

/// Checks that a resource has the dependencies its type requires.
fn check_required_dependencies(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>, id: ResourceId) {
    let resource = draft.plan.resource(id);
    let known = |id: &ResourceId| draft.resources[usize::from(id.0)].known;
    if !known(&id) || !resource.depends_on.iter().all(known) {
        return;
    }

    let direct = Vec::from_iter(resource.depends_on.iter().map(|&id| draft.plan.resource(id)));
    let has_address =
        direct.iter().any(|needed| matches!(needed.kind, ResourceKind::IpAddress { .. }));
    let has_netbios = direct
        .iter()
        .any(|needed| matches!(needed.kind, ResourceKind::IpAddress { netbios: true, .. }));
    let names =
        direct.iter().filter(|needed| matches!(needed.kind, ResourceKind::NetworkName { .. }));
    let name_count = names.count();

    let name = &resource.name;
    let span = draft.span_of(id, ResourceKeys::DEPENDS_ON);
    match &resource.kind {
        ResourceKind::NetworkName { .. } if !has_address => {
            let message =
                format!("the network name `{name}` does not depend on an IP Address resource");
            builder.out.refuse(
                span,
                message,
                "add such a resource from the same group to `depends_on`",
            );
        }
        ResourceKind::NetworkName { .. }
            if !has_netbios && !draft.config().is_failover_cluster() =>
        {
            let message = format!("the network name `{name}` has no address with NetBIOS enabled");
            let diagnostic = Diagnostic::new(span, message)
                .hint("its IP Address resource has enable_netbios = false");
            let note =
                "such a network name fails over from node to node and ends up offline (Q217057)";
            builder.out.add(diagnostic.note(note));
        }
        ResourceKind::GenericService { use_network_name: true, .. }
        | ResourceKind::GenericApplication { use_network_name: true, .. }
            if name_count != 1 =>
        {
            let span = draft.span_of(id, PropertyKeys::USE_NETWORK_NAME);
            let several = format!("{name_count} network names");
            let names = if name_count == 0 { "no network name" } else { &several };
            let message = format!("`{name}` depends on {names}");
            let hint =
                "`use_network_name` requires a direct dependency on exactly one network name";
            let note =
                "an indirect dependency causes the error \"dependency cannot be found\" (Q182193)";
            builder.out.add(Diagnostic::new(span, message).hint(hint).note(note));
        }
        ResourceKind::FileShare { .. }
            if name_count == 0 && draft.config().profile.version == ClusterVersion::Nt40 =>
        {
            let message =
                format!("the file share `{name}` does not depend on a Network Name resource");
            builder.out.refuse(span, message, "NT 4.0 requires this dependency (Q171791)");
        }
        // WINS needs a direct dependency on an address, and no name.
        ResourceKind::Wins { .. } => {
            let server = DatabaseServer { lacks_address: !has_address, lacks_name: false };
            check_database(builder, draft, id, server);
        }
        // DHCP needs both, but the dependencies may be indirect.
        ResourceKind::Dhcp { .. } => {
            let server = DatabaseServer {
                lacks_address: draft.plan.address_below(id).is_none(),
                lacks_name: draft.plan.name_below(id).is_none(),
            };
            check_database(builder, draft, id, server);
        }
        _ => {}
    }
}

/// A WINS or DHCP resource, and which of the dependencies that its type requires are missing.
struct DatabaseServer {
    lacks_address: bool,
    lacks_name: bool,
}

/// Checks the dependencies and paths of a WINS or DHCP resource. The resource must depend on a
/// disk, and its database and backup paths must be on such a disk.
fn check_database(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    id: ResourceId,
    server: DatabaseServer,
) {
    let DatabaseServer { lacks_address, lacks_name } = server;
    let service = draft.plan.kind(id).type_info().display_name;
    let name = draft.full_name(id);
    if !draft.plan.alternative_addresses(id).is_empty() {
        let message =
            format!("the {service} resource `{name}` depends on one of several addresses");
        let hint = "a server that changes its address is not simulated; remove the `or`";
        builder.out.refuse(draft.span_of(id, ResourceKeys::DEPENDS_ON), message, hint);
    }
    let letters = disk_letters(draft, id);
    let missing = [
        letters.is_empty().then_some(ResourceType::PhysicalDisk),
        lacks_address.then_some(ResourceType::IpAddress),
        lacks_name.then_some(ResourceType::NetworkName),
    ];
    for resource_type in missing.into_iter().flatten() {
        let kind = resource_type.info().display_name;
        let message =
            format!("the {service} resource `{name}` does not depend on any {kind} resource");
        let hint = "add such a resource from the same group to `depends_on`";
        builder.out.refuse(draft.span_of(id, ResourceKeys::DEPENDS_ON), message, hint);
    }
    if let Some(table) = draft.resources[usize::from(id.0)].table {
        let properties = PropertyKeys::read(table);
        check_path(builder, properties.database_path, &letters);
        check_path(builder, properties.backup_path, &letters);
    }
}

/// Reports the first defect of a database or backup path. `letters` are the drives that the
/// resource depends on. If there are none, that has been reported, and any drive is accepted.
fn check_path(builder: &mut PlanBuilder<'_>, folder: Spanned<'_, Option<&str>>, letters: &[char]) {
    let Some(path) = folder.value else { return };
    let key = folder.name;
    let lower = path.to_lowercase();
    let rule = "the path must end with a backslash and be on a disk that the resource depends on";
    let letter = path.chars().next().unwrap_or(' ').to_ascii_uppercase();
    let rooted = path.get(1..3) == Some(":\\") && letter.is_ascii_alphabetic();
    let (message, hint) = if lower.trim_start_matches('%').starts_with("systemroot") {
        (format!("`{key}` is on each node's local disk"), "the path begins with systemroot".into())
    } else if !rooted {
        (format!("`{key}` has no drive letter"), "write a path such as F:\\wins\\".into())
    } else if !path.ends_with('\\') {
        (format!("`{key}` does not end with a backslash"), format!("write {path}\\"))
    } else if !letters.is_empty() && !letters.contains(&letter) {
        let known = Vec::from_iter(letters.iter().map(|letter| format!("{letter}:"))).join(", ");
        let message = format!("the resource does not depend on disk {letter}:");
        (message, format!("the resource depends on {known}"))
    } else {
        return;
    };
    builder.out.add(Diagnostic::new(folder.span(), message).hint(hint).note(rule));
}

/// Checks that every possible owner of an IP Address resource has an adapter on its network, or
/// can use an alternative.
fn check_owners(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    id: ResourceId,
    dependents: &[&ResourceConfig],
) {
    let config = draft.config();
    let resource = &config.resources[usize::from(id.0)];
    let ResourceKind::IpAddress { network, .. } = resource.kind else { return };
    // A resource that the setup program creates has no `possible_owners` to correct.
    let is_from_setup = draft.resources[usize::from(id.0)].table.is_none();
    if is_from_setup && !config.is_failover_cluster() {
        return;
    }
    for node in owners(draft, resource).iter() {
        let is_local = |id| !config.is_foreign_address(draft.plan.kind(id), node);
        if !is_local(id)
            && !ResourceConfig::is_replaceable(id, dependents.iter().copied(), is_local)
        {
            // A misspelled "or" dependency has been reported already.
            if config.is_failover_cluster() && draft.resources.iter().any(|other| !other.known) {
                return;
            }
            let network = &config.networks[usize::from(network.0)].name;
            let name = builder.plan.name_of(draft.plan.host(node));
            let span = draft.span_of(id, ResourceKeys::POSSIBLE_OWNERS);
            let message = format!("`{name}` has no adapter on network `{network}`");
            if is_from_setup {
                let warning = Diagnostic::new(draft.keys.address[0].span, message)
                    .hint("give `address` a list with one address for each subnet")
                    .note("the cluster's address and name cannot come online on that node");
                return builder.out.warn(warning);
            }
            let hint = if config.is_failover_cluster() {
                "depend on \"A or B\", with an address in each subnet, or set `possible_owners`"
            } else {
                "remove the node from `possible_owners`, or add an adapter with `also_on`"
            };
            builder.out.refuse(span, message, hint);
        }
    }
}

/// Checks that a generic service is installed on every node that can run it.
fn check_program(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>, id: ResourceId) {
    let resource = &draft.config().resources[usize::from(id.0)];
    let ResourceKind::GenericService { service, .. } = &resource.kind else { return };
    let hosts = Vec::from_iter(owners(draft, resource).iter().map(|node| draft.plan.host(node)));
    builder.require_program(&hosts, service, draft.span_of(id, PropertyKeys::SERVICE));
    warn_unused_checkpoints(builder, draft, id, &hosts, service);
}

/// Warns if a resource has checkpoints, but none of them covers a key that its service writes. A
/// misspelled key would otherwise go unnoticed, because only checkpointed keys are checked for lost
/// changes.
fn warn_unused_checkpoints(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    id: ResourceId,
    hosts: &[HostId],
    service: &str,
) {
    let checkpoints = &draft.config().resources[usize::from(id.0)].checkpoints;
    let checkpoints = Vec::from_iter(checkpoints.iter().filter_map(|key| KeyPath::parse(key).ok()));
    if checkpoints.is_empty() {
        return;
    }
    let programs = hosts.iter().flat_map(|&host| &builder.plan.group_of(host).programs);
    // A cluster-aware service writes to the cluster registry, which needs no checkpoint.
    let instances = programs
        .filter(|program| program.name.eq_ignore_ascii_case(service) && program.hive.is_none());
    let written =
        Vec::from_iter(instances.flat_map(|program| &program.writes).map(|write| &write.key));
    let is_covered = |key: &&KeyPath| checkpoints.iter().any(|above| key.is_within(above));
    if let Some(key) = written.first()
        && !written.iter().any(is_covered)
    {
        let message = format!("no checkpoint covers `{key}`, which service `{service}` writes");
        let warning = Diagnostic::new(draft.span_of(id, ResourceKeys::CHECKPOINTS), message)
            .hint("check the spelling, or add the key to `checkpoints`")
            .note("changes to this key do not move with the resource, and `lost_changes` ignores them");
        builder.out.warn(warning);
    }
}

/// Checks that single-instance resource types occur only once, and that no disk belongs to more
/// than one resource.
fn check_singletons(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    /// Something that only one resource may provide, with its name in messages.
    #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
    enum Singleton<'a> {
        Service(&'a str),
        Disk(&'a str),
    }

    let mut first_providers = SortedMap::new();
    for (id, resource) in draft.numbered() {
        let singleton = match resource.kind {
            ResourceKind::TimeService => Singleton::Service("Time Service"),
            ResourceKind::Wins { .. } => Singleton::Service("WINS service"),
            ResourceKind::Dhcp { .. } => Singleton::Service("DHCP service"),
            ResourceKind::PhysicalDisk { disk, .. }
            | ResourceKind::Witness(WitnessKind::Disk(disk)) => {
                Singleton::Disk(&draft.config().disks[usize::from(disk.0)].name)
            }
            _ => continue,
        };
        let first = *first_providers.entry(singleton).or_insert(&resource.name);
        if *first == resource.name {
            continue;
        }
        match singleton {
            Singleton::Disk(disk) => {
                let span = draft.span_of(id, PropertyKeys::DISK);
                let message = format!("disk `{disk}` is already used by resource `{first}`");
                builder.out.refuse(span, message, "a disk can belong to only one resource");
            }
            Singleton::Service(service) => {
                let span = draft.span_of(id, ResourceKeys::TYPE);
                let message = format!(
                    "a cluster can have only one {service}, and `{first}` already provides it"
                );
                builder.out.refuse(span, message, "Windows rejects a second one with error 5017");
            }
        }
    }
}

/// Checks that each group has at least one node that can run all of the group's resources. Also
/// checks that the nodes that the group prefers or starts on are such nodes.
fn check_groups(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    let config = draft.config();
    let mut contents = vec![Vec::new(); config.groups.len()];
    for (id, resource) in draft.numbered() {
        contents[usize::from(resource.group.0)].push(id);
    }
    for (index, group) in config.groups.iter().enumerate() {
        let mut candidates: NodeSet = config.node_ids().collect();
        for &id in &contents[index] {
            let allowed = owners(draft, draft.plan.resource(id));
            let had_candidates = !candidates.is_empty();
            candidates = candidates.intersection(allowed);
            // Only the resource that rules out the last candidate is reported.
            if had_candidates && candidates.is_empty() && !allowed.is_empty() {
                let span = draft.span_of(id, ResourceKeys::POSSIBLE_OWNERS);
                let message = format!("no node can run all resources of group `{}`", group.name);
                let hint = "this resource shares no possible owner with the rest of the group";
                let note = "a group can run only on a node that is a possible owner of all its \
                     resources (Q224967)";
                builder.out.add(Diagnostic::new(span, message).hint(hint).note(note));
            }
        }
        let keys = &draft.groups[index].keys;
        for (nodes, item) in [
            (&group.preferred_owners[..], keys.preferred),
            (group.starts_on.as_slice(), keys.starts_on),
        ] {
            let excluded = nodes.iter().find(|node| !candidates.contains(**node));
            if let Some(&excluded) = excluded
                && let Some(item) = item
                && !candidates.is_empty()
            {
                let name = builder.plan.name_of(draft.plan.host(excluded));
                let message = format!("`{name}` cannot run group `{}`", group.name);
                let hint =
                    "the node must be a possible owner of every resource in the group (error 5071)";
                builder.out.refuse(item.span, message, hint);
            }
        }
    }
}

/// Returns the nodes that can run a resource.
fn owners(draft: &Draft<'_>, resource: &ResourceConfig) -> NodeSet {
    if resource.possible_owners.is_empty() {
        draft.config().node_ids().collect()
    } else {
        resource.possible_owners.iter().copied().collect()
    }
}

/// Returns the drive letters of the disks that a resource depends on, directly or indirectly.
fn disk_letters(draft: &Draft<'_>, id: ResourceId) -> Vec<char> {
    let letter = |id: ResourceId| match draft.plan.kind(id) {
        ResourceKind::PhysicalDisk { disk, .. } => {
            Some(draft.plan.config.disks[usize::from(disk.0)].letter)
        }
        _ => None,
    };
    let mut letters: Vec<char> =
        draft.plan.dependency_closure(id).into_iter().filter_map(letter).collect();
    letters.sort_unstable();
    letters
}
