//! Text descriptions of a cluster's configuration: nodes, networks, disks and the contents of each
//! group.

use super::grammar::StartSwitch;
use super::plan::{ClusterPlan, ClusterPlanExt, ClusterRef, SharedDiskPlan, group_key};
use crate::machines::config::{
    ClusterConfig, DiskConfig, FAILOVER_PERIOD, Failback, NetworkRole, QuorumKind, ResourceConfig,
    ResourceKind, RestartAction, WitnessKind,
};
use crate::machines::io::StartSwitches;
use crate::machines::profile::{ClusterProfile, ClusterVersion};
use crate::machines::votes::{Electorate, VoteRule};
use crate::machines::wire::{DiskId, GroupId, NodeId, ResourceId, Weights};
use winstorm_base::{SortedMap, keyword_of};
use winstorm_netbios::keys::servers::ClusteredWins;
use winstorm_netbios::keys::wins::describe::server_lines;
use winstorm_scenario::amounts::{drawn, plural, size, time};
use winstorm_scenario::{Cells, Describer, Plan, PlanBuilder, changes};

/// Returns the table row that describes a cluster.
pub(crate) fn cluster(describer: &Describer<'_>, cluster: &ClusterPlan) -> Cells {
    let config = &cluster.config;
    let mut lines =
        vec![format!("{}, network name {}", describe_profile(&config.profile), config.name)];
    let nodes: Vec<&str> = cluster.hosts.iter().map(|host| describer.host(*host)).collect();
    lines.push(format!("nodes {}", nodes.join(", ")));
    lines.extend(sites_and_weights(describer, cluster));
    if !config.paused.is_empty() {
        let paused = Vec::from_iter(config.paused.iter());
        lines.push(format!("paused: {}", describe_nodes(describer, cluster, &paused)));
    }
    if let Some(node) = config.random_owner {
        lines.push(format!("random choices fall on {}", describer.host(cluster.host(node))));
    }
    let networks: Vec<String> = config
        .networks
        .iter()
        .map(|network| format!("{} {}", network.name, role(network.role)))
        .collect();
    lines.push(format!("networks {}", networks.join(", ")));
    lines.extend(disks(cluster));
    lines.push(match config.quorum {
        QuorumKind::Disk(id) => format!("quorum: resource {}", cluster.resource(id).name),
        QuorumKind::Local => "quorum: local".to_string(),
        QuorumKind::MajorityNodeSet => "quorum: majority node set".to_string(),
        QuorumKind::Majority(_) => {
            let initial = Electorate::initial(config);
            let name = |node| describer.host(cluster.host(node));
            format!(
                "quorum: a majority of {}",
                describe_votes(initial.weights, Some(initial.rule), &name)
            )
        }
    });
    let switches = start_switches(&cluster.switches);
    let with = if switches.is_empty() { switches } else { format!(" with {switches}") };
    lines.push(format!("service starts {} after boot{with}", drawn(cluster.starts_after)));
    lines.extend(changes("overrides:", &cluster.changed));
    vec![cluster.name.clone(), lines.join("\n")]
}

/// Returns the table row that describes the group at index `place`.
pub(crate) fn group(describer: &Describer<'_>, cluster: &ClusterPlan, place: usize) -> Cells {
    let group = &cluster.config.groups[place];
    let own =
        cluster.config.resources.iter().filter(|resource| usize::from(resource.group.0) == place);
    let mut policy = Vec::new();
    if !group.preferred_owners.is_empty() {
        let nodes = describe_nodes(describer, cluster, &group.preferred_owners);
        policy.push(format!("preferred owners {nodes}"));
    }
    if let Some(node) = group.starts_on {
        policy.push(format!("starts on {}", describe_nodes(describer, cluster, &[node])));
    }
    policy.push(match group.failback {
        Failback::Prevent => "no failback".to_string(),
        Failback::Immediate => "immediate failback".to_string(),
        Failback::Window { start, end } => {
            format!("failback between {start:02}:00 and {end:02}:00")
        }
    });
    if let Some(threshold) = group.failover_threshold
        && (threshold, group.failover_period)
            != (cluster.config.default_failover_threshold(), FAILOVER_PERIOD)
    {
        let period = time(group.failover_period);
        policy.push(format!("at most {} in {period}", plural(threshold as usize, "failover")));
    }
    if !group.online_at_start {
        policy.push("initially offline".to_string());
    }
    let mut lines = vec![policy.join(", ")];
    if !cluster.listed_clients[place].is_empty() {
        lines.push(format!("clients: {}", describer.hosts(&cluster.listed_clients[place])));
    }
    if !cluster.not_simulated[place].is_empty() {
        lines.push(format!("not simulated: {}", cluster.not_simulated[place].join(", ")));
    }
    lines.extend(own.map(|resource| resource_line(describer, cluster, resource)));
    let name = match describer.plan.clusters().len() {
        1 => group.name.clone(),
        _ => format!("{}/{}", cluster.name, group.name),
    };
    vec![name, lines.join("\n")]
}

/// Returns a line for each site, and one for the nodes that may not vote.
fn sites_and_weights(describer: &Describer<'_>, cluster: &ClusterPlan) -> Vec<String> {
    let config = &cluster.config;
    let mut sites: SortedMap<&str, Vec<NodeId>> = SortedMap::new();
    for (id, node) in config.node_ids().zip(&config.nodes) {
        if let Some(site) = &node.site {
            sites.entry(site).or_default().push(id);
        }
    }
    let mut lines = Vec::new();
    for (site, nodes) in sites {
        let is_preferred =
            config.voting().is_some_and(|voting| voting.preferred.contains(nodes[0]));
        let mark = if is_preferred { " (preferred)" } else { "" };
        lines.push(format!("site {site}{mark}: {}", describe_nodes(describer, cluster, &nodes)));
    }
    let unweighted = Vec::from_iter(config.unweighted_nodes().iter());
    if !unweighted.is_empty() {
        lines.push(format!("node weight 0: {}", describe_nodes(describer, cluster, &unweighted)));
    }
    lines
}

fn role(role: NetworkRole) -> &'static str {
    match role {
        NetworkRole::None => "(unused)",
        NetworkRole::Internal => "(internal)",
        NetworkRole::Client => "(client access)",
        NetworkRole::All => "(internal and client access)",
    }
}

fn disks(cluster: &ClusterPlan) -> Option<String> {
    let one = |(DiskConfig { name, letter, signature }, plan): (&_, &SharedDiskPlan)| {
        let dirty = if plan.dirty { ", dirty" } else { "" };
        let check = plan
            .chkdsk
            .map_or(String::new(), |duration| format!(", chkdsk takes {}", time(duration)));
        let size = size(plan.platter.capacity);
        format!("{name} ({letter}:, {size}, signature {signature:08X}{check}{dirty})")
    };
    let texts = Vec::from_iter(cluster.config.disks.iter().zip(&cluster.disks).map(one));
    (!texts.is_empty()).then(|| format!("disks {}", texts.join(", ")))
}

/// Describes a resource in one line.
fn resource_line(
    describer: &Describer<'_>,
    cluster: &ClusterPlan,
    resource: &ResourceConfig,
) -> String {
    let config = &cluster.config;
    let mut text = format!("{}: {}", resource.name, kind(config, &resource.kind));
    if let (ResourceKind::Witness(_), Some(host)) = (&resource.kind, cluster.witness) {
        text.push_str(&format!(" on {}", describer.host(host)));
    }
    let name = |id: &ResourceId| cluster.resource(*id).name.as_str();
    if !resource.depends_on.is_empty() {
        let mut names = Vec::new();
        for id in &resource.depends_on {
            let or_group = resource.or_group_of(*id).unwrap_or(std::slice::from_ref(id));
            names.push(Vec::from_iter(or_group.iter().map(name)).join(" or "));
        }
        names.dedup();
        text.push_str(&format!("; depends on {}", names.join(", ")));
    }
    if !resource.possible_owners.is_empty() {
        let nodes = describe_nodes(describer, cluster, &resource.possible_owners);
        text.push_str(&format!("; possible owners {nodes}"));
    }
    let profile = &config.profile;
    let threshold = resource.restart_threshold.unwrap_or(profile.restart_threshold);
    let period = time(resource.restart_period.unwrap_or(profile.restart_period));
    match resource.restart_action {
        RestartAction::None => text.push_str("; never restarted"),
        RestartAction::Restart => text.push_str("; restarted without affecting the group"),
        RestartAction::AffectGroup if resource.restart_threshold.is_some() => {
            text.push_str(&format!(
                "; at most {} in {period}",
                plural(threshold as usize, "restart")
            ));
        }
        RestartAction::AffectGroup => {}
    }
    if let (ResourceKind::Wins { .. }, Some(index)) = (&resource.kind, cluster.wins) {
        let wins = &describer.plan.parts.of::<ClusteredWins>()[index].settings;
        for line in server_lines(describer, wins) {
            text.push_str(&format!("; {line}"));
        }
    }
    if resource.separate_monitor {
        text.push_str("; separate resource monitor");
    }
    if !resource.checkpoints.is_empty() {
        text.push_str(&format!("; checkpoints {}", resource.checkpoints.join(", ")));
    }
    text
}

fn kind(config: &ClusterConfig, kind: &ResourceKind) -> String {
    let type_name = kind.type_info().display_name;
    let virtual_name =
        |on: bool| if on { ", uses the network name as its computer name" } else { "" };
    match kind {
        ResourceKind::PhysicalDisk { disk, skip_chkdsk, conditional_mount } => {
            let disk = &config.disks[usize::from(disk.0)];
            let skip = if *skip_chkdsk { ", skips chkdsk" } else { "" };
            let only = if *conditional_mount { ", mounted only when clean" } else { "" };
            format!("{type_name} {} ({}:){skip}{only}", disk.name, disk.letter)
        }
        ResourceKind::IpAddress { address, network, netbios } => {
            let network = &config.networks[usize::from(network.0)].name;
            let netbios = if *netbios { "" } else { ", without NetBIOS" };
            format!("{type_name} {address} on {network}{netbios}")
        }
        ResourceKind::NetworkName { name, dns: None } => format!("{type_name} {name}"),
        ResourceKind::NetworkName { name, dns: Some(dns) } => {
            let which = if dns.registers_all { "all" } else { "online" };
            format!("{type_name} {name}, {which} addresses in DNS with a TTL of {} s", dns.ttl)
        }
        ResourceKind::GenericService { service, use_network_name } => {
            format!("{type_name} {service}{}", virtual_name(*use_network_name))
        }
        ResourceKind::GenericApplication { command_line, use_network_name } => {
            format!("{type_name} {command_line}{}", virtual_name(*use_network_name))
        }
        ResourceKind::FileShare { share, path } => format!("{type_name} {share} at {path}"),
        ResourceKind::Witness(WitnessKind::Disk(disk)) => {
            format!("{type_name} on {}", config.disks[usize::from(disk.0)].name)
        }
        ResourceKind::AvailabilityGroup(group) => format!(
            "{type_name}, {} synchronous and {} automatic replicas, lease timeout {}",
            group.synchronous.len(),
            group.automatic.len(),
            group.lease_timeout
        ),
        ResourceKind::Witness(_) | ResourceKind::TimeService => type_name.to_string(),
        ResourceKind::Wins { database_path, backup_path }
        | ResourceKind::Dhcp { database_path, backup_path } => {
            format!("{type_name}, database in {database_path}, backups in {backup_path}")
        }
    }
}

/// Returns the host names of `nodes`, separated by commas.
fn describe_nodes(describer: &Describer<'_>, cluster: &ClusterPlan, nodes: &[NodeId]) -> String {
    Vec::from_iter(nodes.iter().map(|&node| describer.host(cluster.host(node)))).join(", ")
}

/// Returns the host names of `nodes`, which belong to a cluster that has been read completely.
pub(crate) fn node_names(builder: &PlanBuilder<'_>, of: ClusterRef, nodes: &[NodeId]) -> String {
    describe_nodes(&builder.describer(), builder.plan.cluster(of), nodes)
}

pub(crate) fn describe_quorum_of(builder: &PlanBuilder<'_>, cluster: ClusterRef) -> String {
    match builder.plan.clusters().len() {
        1 => "the quorum".to_string(),
        _ => format!("the quorum of {}", builder.plan.cluster(cluster).name),
    }
}

pub(crate) fn describe_group(builder: &PlanBuilder<'_>, of: ClusterRef, id: GroupId) -> String {
    group_phrase(&builder.plan.cluster(of).config.groups[usize::from(id.0)].name)
}

/// Returns the noun phrase for the group with the given name.
pub(crate) fn group_phrase(name: &str) -> String {
    match name {
        "Cluster Group" => "the Cluster Group".to_string(),
        name => format!("group {name}"),
    }
}

pub(crate) fn describe_resource(builder: &PlanBuilder, of: ClusterRef, id: ResourceId) -> String {
    format!("resource {}", builder.plan.cluster(of).resource(id).name)
}

pub(crate) fn describe_disks(builder: &PlanBuilder<'_>, of: ClusterRef, ids: &[DiskId]) -> String {
    let disks = &builder.plan.cluster(of).config.disks;
    let names = Vec::from_iter(ids.iter().map(|id| disks[usize::from(id.0)].name.as_str()));
    format!("disk {}", names.join(", "))
}

/// Describes the votes as in `3 votes (a, b, the witness)`, followed by the reason if `rule` has one.
pub(crate) fn describe_votes<'a>(
    weights: Weights,
    rule: Option<VoteRule>,
    name: &dyn Fn(NodeId) -> &'a str,
) -> String {
    let mut voters = Vec::from_iter(weights.nodes.iter().map(name));
    voters.extend(weights.witness.then_some("the witness"));
    let votes = format!("{} ({})", plural(voters.len(), "vote"), voters.join(", "));
    match rule.and_then(|rule| describe_vote_rule(rule, name)) {
        Some(reason) => format!("{votes}; {reason}"),
        None => votes,
    }
}

/// Returns a clause that explains a list of votes, unless every member simply has one.
pub(crate) fn describe_vote_rule<'a>(
    rule: VoteRule,
    name: &dyn Fn(NodeId) -> &'a str,
) -> Option<String> {
    Some(match rule {
        VoteRule::Members => return None,
        VoteRule::Fixed => "without dynamic quorum, nodes that are down keep theirs".into(),
        VoteRule::WitnessSpare => "the witness has none while the number of nodes is odd".into(),
        VoteRule::AtLeastThree => "a cluster with a witness keeps at least three".into(),
        VoteRule::LowerPriority(node) => {
            format!("{} has none, as the node with lower quorum priority", name(node))
        }
        VoteRule::OutsidePreferredSite(node) => {
            format!("{} has none, as a node outside the preferred site", name(node))
        }
        VoteRule::OddVote(node) => format!("{} has none, to make the total odd", name(node)),
    })
}

pub(crate) fn witness_noun(kind: WitnessKind) -> &'static str {
    match kind {
        WitnessKind::Disk(_) => "disk witness",
        WitnessKind::FileShare => "file share witness",
        WitnessKind::Cloud => "cloud witness",
    }
}

/// Lists the start switches that are set, separated by commas.
pub(crate) fn start_switches(switches: &StartSwitches) -> String {
    let mut words = Vec::new();
    if switches.fix_quorum {
        words.push(keyword_of(StartSwitch::FixQuorum));
    }
    if switches.no_quorum_logging {
        words.push(keyword_of(StartSwitch::NoQuorumLogging));
    }
    if switches.reset_quorum_log {
        words.push(keyword_of(StartSwitch::ResetQuorumLog));
    }
    if switches.prevent_quorum {
        words.push(keyword_of(StartSwitch::PreventQuorum));
    }
    if switches.clear_quarantine {
        words.push(keyword_of(StartSwitch::ClearQuarantine));
    }
    if switches.force_quorum.is_some() {
        words.push("forced quorum");
    }
    words.join(", ")
}

/// Returns the [risks](winstorm_scenario::Resilience::risks) of starting the service with `switches`.
pub(crate) fn risks_of(switches: &StartSwitches) -> Vec<&'static str> {
    let mut risks = Vec::new();
    if switches.force_quorum.is_some() {
        risks.push(
            "forcing quorum can lose the latest changes to the cluster's configuration, and lets two \
             partitions run the same group",
        );
    }
    if switches.fix_quorum {
        risks.push(
            "`fixquorum` starts a node without the quorum disk, which can lose changes to the cluster's \
             configuration and split the cluster",
        );
    }
    if switches.reset_quorum_log {
        risks.push(
            "`resetquorumlog` loses the changes to the cluster's configuration that the node's own copy lacks",
        );
    }
    if switches.no_quorum_logging {
        risks.push(
            "`noquorumlogging` can lose the changes that are made while another node is down",
        );
    }
    risks
}

/// Formats a version and its service pack, such as `NT 4.0 SP6`.
pub(crate) fn describe_profile(profile: &ClusterProfile) -> String {
    let version = version_name(profile.version);
    match profile.service_pack {
        0 => version.to_string(),
        sp => format!("{version} SP{sp}"),
    }
}

/// Returns the display name of a version, such as `NT 4.0`.
pub(super) fn version_name(version: ClusterVersion) -> &'static str {
    match version {
        ClusterVersion::Nt40 => "NT 4.0",
        ClusterVersion::W2k => "Windows 2000",
        ClusterVersion::W2k3 => "Server 2003",
        ClusterVersion::W2008R2 => "Server 2008 R2",
        ClusterVersion::W2012 => "Server 2012",
        ClusterVersion::W2012R2 => "Server 2012 R2",
        ClusterVersion::W2016 => "Server 2016",
        ClusterVersion::W2019 => "Server 2019",
        ClusterVersion::W2022 => "Server 2022",
        ClusterVersion::W2025 => "Server 2025",
    }
}

/// Returns the name of the timeline lane of the group called `group`.
pub(crate) fn lane_name(plan: &Plan, cluster: &ClusterPlan, group: &str) -> String {
    display_name(plan, cluster, format!("group \"{}\"", group_key(group)))
}

/// Returns `name`, followed by ` of CLUSTER` if the plan has several clusters.
pub(crate) fn display_name(plan: &Plan, cluster: &ClusterPlan, name: String) -> String {
    if plan.clusters().len() > 1 { format!("{name} of {}", cluster.name) } else { name }
}
