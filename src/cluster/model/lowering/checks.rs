//! Consistency checks across a cluster's configuration: quorum, dependencies, owners, paths and
//! services.

use super::draft::Draft;
use crate::model::explain::describe_profile;
use crate::model::grammar::{PropertyKeys, ResourceKeys};
use crate::{ClusterVersion, NodeSet, QuorumKind, ResourceConfig, ResourceId, ResourceKind};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::diagnose::{Diagnostic, nearest};
use winstorm_language::document::Item;
use winstorm_language::{Keys, Spanned};
use winstorm_registry::KeyPath;
use winstorm_scenario::PlanBuilder;
use winstorm_sim::HostId;

/// Reads and validates the quorum setting.
pub(super) fn read_quorum(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let Some(node) = draft.keys.quorum.item() else { return };
    let Some(text) = draft.keys.quorum.value else { return };
    let profile = &draft.plan.config.profile;
    match text {
        "local" if draft.plan.hosts.len() > 1 => {
            let message = format!(
                "a local quorum supports only one node, but this cluster has {}",
                draft.plan.hosts.len()
            );
            let note = "a local quorum is meant for development on a single node, and nodes cannot be \
                 added (Q245626)";
            builder.out.add(
                Diagnostic::new(node.span, message)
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
                    Diagnostic::new(node.span, message).hint("use a shared disk as the quorum");
                builder.out.add(diagnostic.note(
                    "majority node sets were introduced in Server 2003; set profile = \"w2k3\"",
                ));
            }
            draft.plan.config.quorum = QuorumKind::MajorityNodeSet;
        }
        name => {
            if let Some(resource) = quorum_disk(builder, draft, name, node) {
                draft.plan.config.quorum = QuorumKind::Disk(resource);
            }
        }
    }
}

fn quorum_disk(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    name: &str,
    node: &Item,
) -> Option<ResourceId> {
    let config = &draft.plan.config;
    let disk = draft.disk(name);
    let found = draft.numbered().find(|(_, r)| {
        matches!(r.kind, ResourceKind::PhysicalDisk { disk: own, .. } if Some(own) == disk)
    });
    let Some((id, resource)) = found else {
        let known: Vec<&str> = config.disks.iter().map(|disk| disk.name.as_str()).collect();
        let other = config.resources.iter().any(|resource| resource.name == name)
            || config.networks.iter().any(|network| network.name == name);
        let message = if other {
            format!("the quorum `{name}` is not a disk")
        } else {
            format!("unknown shared disk `{name}`")
        };
        let words = known.iter().copied().chain(["local", "majority-node-set"]);
        let diagnostic = Diagnostic::new(node.span, message).suggest(nearest(name, words));
        let diagnostic = diagnostic.note(
            "a Physical Disk is the only built-in resource that can arbitrate; the alternatives \
             are \"local\" and \"majority-node-set\"",
        );
        let none = "the cluster has no disks; add disk.quorum = { letter = \"Q\" }";
        builder.out.add(diagnostic.list("disks", &known, none));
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
    for (id, _) in draft.numbered() {
        check_required_dependencies(builder, draft, id);
        check_owners(builder, draft, id);
        check_program(builder, draft, id);
    }
    check_singletons(builder, draft);
    check_groups(builder, draft);
}

/// Reports each dependency cycle once, as a path.
fn check_cycles(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    let of = |id: ResourceId| &draft.config().resources[usize::from(id.0)];
    let mut seen = SortedSet::new();
    let mut finished = SortedSet::new();
    for (start, own) in draft.numbered() {
        // Depth-first search: each stack entry is a resource and its dependencies that remain to be
        // visited.
        let mut path = Vec::new();
        if seen.insert(start) {
            path.push((start, own.depends_on.iter()));
        }
        while let Some((at, next)) = path.last_mut().map(|(at, rest)| (*at, rest.next())) {
            let Some(&to) = next else {
                finished.insert(at);
                path.pop();
                continue;
            };
            if seen.insert(to) {
                path.push((to, of(to).depends_on.iter()));
            } else if !finished.contains(&to)
                && let Some(from) = path.iter().position(|(on, _)| *on == to)
            {
                let cycle = path[from..].iter().map(|(on, _)| *on).chain([to]);
                let names = Vec::from_iter(cycle.map(|id| &*of(id).name)).join(" -> ");
                let message = format!("these resources form a dependency cycle: {names}");
                let hint = "remove one of the dependencies";
                builder.out.refuse(draft.span_of(at, ResourceKeys::DEPENDS_ON), message, hint);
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
    let names = names.count();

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
        ResourceKind::NetworkName { .. } if !has_netbios => {
            let message = format!("the network name `{name}` has no address with NetBIOS enabled");
            let diagnostic =
                Diagnostic::new(span, message).hint("its IP Address resource has netbios = false");
            let note =
                "such a network name fails over from node to node and ends up offline (Q217057)";
            builder.out.add(diagnostic.note(note));
        }
        ResourceKind::GenericService { use_network_name: true, .. }
        | ResourceKind::GenericApplication { use_network_name: true, .. }
            if names != 1 =>
        {
            let span = draft.span_of(id, PropertyKeys::USE_NETWORK_NAME);
            let several = format!("{names} network names");
            let names = if names == 0 { "no network name" } else { &several };
            let message = format!("`{name}` depends on {names}");
            let hint =
                "`use_network_name` requires a direct dependency on exactly one network name";
            let note =
                "an indirect dependency causes the error \"dependency cannot be found\" (Q182193)";
            builder.out.add(Diagnostic::new(span, message).hint(hint).note(note));
        }
        ResourceKind::FileShare { .. }
            if names == 0 && draft.config().profile.version == ClusterVersion::Nt40 =>
        {
            let message =
                format!("the file share `{name}` does not depend on a Network Name resource");
            builder.out.refuse(span, message, "NT 4.0 requires this dependency (Q171791)");
        }
        ResourceKind::Wins { .. } => check_database(builder, draft, id, "WINS", has_address, true),
        ResourceKind::Dhcp { .. } => {
            let address = draft.plan.address_below(id);
            let name = draft.plan.name_below(id);
            check_database(builder, draft, id, "DHCP", address.is_some(), name.is_some());
        }
        _ => {}
    }
}

/// Checks the dependencies and paths of a WINS or DHCP resource. The resource must depend on a
/// disk, and its database and backup paths must be on such a disk.
///
/// `has_address` and `has_name` state whether the resource has the IP Address and Network Name
/// dependencies that its type requires.
fn check_database(
    builder: &mut PlanBuilder<'_>,
    draft: &Draft<'_>,
    id: ResourceId,
    what: &str,
    has_address: bool,
    has_name: bool,
) {
    let name = draft.full_name(id);
    let letters = disk_letters(draft, id);
    let needed = [
        ("Physical Disk", !letters.is_empty()),
        ("IP Address", has_address),
        ("Network Name", has_name),
    ];
    for (kind, _) in needed.iter().filter(|(_, is_there)| !is_there) {
        let message =
            format!("the {what} resource `{name}` does not depend on any {kind} resource");
        let hint = "add such a resource from the same group to `depends_on`";
        builder.out.refuse(draft.span_of(id, ResourceKeys::DEPENDS_ON), message, hint);
    }
    if let Some(table) = draft.resources[usize::from(id.0)].table {
        let properties = PropertyKeys::read(table);
        check_path(builder, properties.database_path, &letters);
        check_path(builder, properties.backup_path, &letters);
    }
}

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

/// Checks that every possible owner of an IP Address resource has an adapter on its network.
fn check_owners(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>, id: ResourceId) {
    let config = draft.config();
    let resource = &config.resources[usize::from(id.0)];
    let ResourceKind::IpAddress { network, .. } = resource.kind else { return };
    for node in owners(draft, resource).iter() {
        let there =
            config.node(node).and_then(|node| node.addresses.get(usize::from(network.0)).copied());
        if there.flatten().is_none() && draft.resources[usize::from(id.0)].table.is_some() {
            let network = &config.networks[usize::from(network.0)].name;
            let name = builder.plan.name_of(draft.plan.host(node));
            let span = draft.span_of(id, ResourceKeys::POSSIBLE_OWNERS);
            let message = format!("`{name}` has no adapter on network `{network}`");
            let hint = "remove the node from `possible_owners`, or add an adapter with `also_on`";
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
    let own = programs
        .filter(|program| program.name.eq_ignore_ascii_case(service) && program.hive.is_none());
    let written = Vec::from_iter(own.flat_map(|program| &program.writes).map(|write| &write.key));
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
    let mut first = SortedMap::new();
    for (id, resource) in draft.numbered() {
        let (key, what) = match resource.kind {
            ResourceKind::TimeService => (ResourceKeys::TYPE, "Time Service"),
            ResourceKind::Wins { .. } => (ResourceKeys::TYPE, "WINS service"),
            ResourceKind::Dhcp { .. } => (ResourceKeys::TYPE, "DHCP service"),
            ResourceKind::PhysicalDisk { disk, .. } => {
                (PropertyKeys::DISK, &*draft.config().disks[usize::from(disk.0)].name)
            }
            _ => continue,
        };
        let span = draft.span_of(id, key);
        let other = *first.entry((key, what)).or_insert(&resource.name);
        if *other != resource.name && key == PropertyKeys::DISK {
            let message = format!("disk `{what}` is already used by resource `{other}`");
            builder.out.refuse(span, message, "a disk can belong to only one resource");
        } else if *other != resource.name {
            let message =
                format!("a cluster can have only one {what}, and `{other}` already provides it");
            builder.out.refuse(span, message, "Windows rejects a second one with error 5017");
        }
    }
}

/// Checks that each group has at least one node that can run all of the group's resources. Also
/// checks that every preferred owner of the group is such a node.
fn check_groups(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    let config = draft.config();
    let mut contents = vec![Vec::new(); config.groups.len()];
    for (id, resource) in draft.numbered() {
        contents[usize::from(resource.group.0)].push(id);
    }
    for (place, group) in config.groups.iter().enumerate() {
        let mut can: NodeSet = config.node_ids().collect();
        for &id in &contents[place] {
            let resource = draft.plan.resource(id);
            let before = can;
            can = can.intersection(owners(draft, resource));
            if can.is_empty() && !before.is_empty() && !owners(draft, resource).is_empty() {
                let span = draft.span_of(id, ResourceKeys::POSSIBLE_OWNERS);
                let message = format!("no node can run all resources of group `{}`", group.name);
                let hint = "this resource shares no possible owner with the rest of the group";
                let note = "a group can run only on a node that is a possible owner of all its resources \
                     (Q224967)";
                builder.out.add(Diagnostic::new(span, message).hint(hint).note(note));
            }
        }
        let out = group.preferred_owners.iter().find(|node| !can.contains(**node));
        let node = draft.groups[place].keys.preferred;
        if let (Some(node), Some(first)) = (node, out)
            && !can.is_empty()
        {
            let name = builder.plan.name_of(draft.plan.host(*first));
            let message = format!("`{name}` cannot run group `{}`", group.name);
            let hint =
                "the node must be a possible owner of every resource in the group (error 5071)";
            builder.out.refuse(node.span, message, hint);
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
