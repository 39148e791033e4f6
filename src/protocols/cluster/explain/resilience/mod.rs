//! The clusters' part in a survival table: their timeouts, how a node is patched, what an operator does
//! about a group that stays down ([`recovery`]), and the usual changes of configuration ([`remedies`]).

mod memory;
mod placement;
mod recovery;
mod remedies;

use crate::explain::topology::reference;
use crate::host::resources::can_crash;
use crate::keys::describe::{describe_profile, risks_of, witness_noun};
use crate::keys::grammar::ClusterKeys;
use crate::keys::invariant;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, group_key};
use crate::machines::config::{FIRST_OWNER_WAIT, HostRecord, ResourceConfig, ResourceKind};
use crate::machines::membership::HeartbeatTiming;
use crate::machines::profile::ClusterVersion;
use crate::machines::wire::GroupId;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_language::document::{quoted, quoted_list};
use winstorm_language::tables::{HostKeys, ScenarioKeys};
use winstorm_scenario::{
    ApplicationFailure, Boot, Defect, Edit, Maintenance, Margin, Plan, Resilience, TimedStep,
    Variation, path_of,
};
use winstorm_sim::HostId;

/// The time that a node gets to hand over its groups before it is shut down.
const DRAIN_TIME: SimDuration = SimDuration::from_mins(1);

/// The time that is added to the timeouts for the messages and restarts between them.
const REACTION_MARGIN: SimDuration = SimDuration::from_secs(15);

/// The number of like file shares in a group above which only the first is made to fail.
const LIKE_SHARES_MAX: usize = 3;

/// The causes that permanent failures lead to, those that tell the most first.
const REASONS: &[(&str, &str)] = &[
    // The cluster has not stopped then, whatever has happened to the nodes that clients can reach.
    ("cluster.owner-unreachable", "Clients cannot reach the node that has the group."),
    (
        "cluster.odd-vote",
        "The cluster stops: with no witness to break a tie, the lost half had the deciding vote.",
    ),
    (
        "cluster.too-few-votes",
        "The cluster stops: the nodes that are left have no majority of the votes.",
    ),
    (
        "cluster.fixed-votes",
        "The cluster stops: the nodes that are left have no majority of the fixed votes.",
    ),
    ("cluster.no-majority", "The cluster stops: the nodes that are left are no majority."),
    (
        "cluster.waiting-for-voters",
        "The cluster stops, and cannot form again without more of its last voters.",
    ),
    ("cluster.witness-unreachable", "The nodes need the vote of the witness, and cannot reach it."),
    (
        "cluster.witness-failed",
        "The witness has failed. That stops its group, and the cluster if it needs that vote.",
    ),
    ("cluster.witness-taken", "The other side of the split wins the witness."),
    (
        "cluster.behind-witness",
        "The witness refuses the node that is left, whose database is out of date.",
    ),
    ("cluster.quorum-disk", "The cluster stops, because no node can use the quorum disk."),
    ("cluster.pruned", "The cluster removes nodes that cannot reach all other members."),
    (
        "cluster.interface-failed",
        "The group's address fails on a node whose interface the cluster counts as failed.",
    ),
    ("cluster.adapter-down", "The group's address fails, because its network is disconnected."),
    ("cluster.disk-failed", "The node that has the group cannot use its disk."),
    (
        "cluster.disk-lost",
        "The new owner cannot take the disk, for example while the former one defends it.",
    ),
    (
        "cluster.manual-failover",
        "The replicas that are left are not set up for automatic failover.",
    ),
    ("cluster.replica-not-synchronized", "No replica that is left is known to be synchronized."),
    ("cluster.not-possible-owner", "No node that is left is a possible owner of the group."),
    ("cluster.node-paused", "The node that could take the group is paused."),
    ("cluster.never-restarted", "The resource is set not to be restarted."),
    ("cluster.group-not-affected", "The resource is set not to move its group when it fails."),
    ("cluster.failover-threshold", "The group has used up its failovers, and is left failed."),
    ("cluster.no-other-node", "The resource keeps failing, and no other node can take its group."),
    (
        "cluster.commits-wait",
        "Writes wait until the primary has given up its synchronous secondary.",
    ),
    (
        "cluster.slow-detection",
        "The group fails over; most of the time goes to noticing missed heartbeats.",
    ),
    (
        "cluster.slow-regroup",
        "The group fails over; most of the time goes to agreeing on the members.",
    ),
    (
        "cluster.slow-arbitration",
        "The group fails over; most of the time goes to deciding who has quorum.",
    ),
    ("cluster.service-halted", "The cluster service halts on a node that cannot go on."),
    ("cluster.slow-start", "Most of the time goes to starting the group's resources."),
    (
        "cluster.slow-resource",
        "Most of the time goes to starting or stopping the group's resources.",
    ),
    ("cluster.application-failed", "The group is down until the application has started again."),
    ("cluster.restart-delay", "The cluster restarts the resource on the same node."),
    ("cluster.heartbeats-lost", NO_CONTACT),
    ("network.disconnected", NO_CONTACT),
    ("network.link-down", NO_CONTACT),
    ("network.partition", NO_CONTACT),
    ("network.router-down", NO_CONTACT),
];

const DATA_INVARIANTS: &[&str] = &[
    invariant::NOTHING_COMMITTED_LOST.name,
    invariant::NO_CONFIRMED_COMMIT_LOST.name,
    invariant::SAVED_IS_RESTORED.name,
    invariant::NEWEST_IS_RESTORED.name,
    invariant::CHANGES_ARE_SAVED.name,
];

const NO_CONTACT: &str = "The nodes lose contact with each other.";

/// Returns what the clusters of `plan` contribute to its survival table.
pub(crate) fn resilience(plan: &Plan) -> Resilience {
    let mut all = Resilience {
        recoveries: Some(recovery::recoveries),
        reasons: REASONS,
        data_invariants: DATA_INVARIANTS,
        placement: Some(placement::placement),
        memory: Some(memory::remember),
        ..Resilience::default()
    };
    for cluster in plan.clusters() {
        let mut kinds = cluster.config.resources.iter().map(|resource| &resource.kind);
        if kinds.all(|kind| matches!(kind, ResourceKind::Witness(_))) {
            let resource = cluster.path_of("group.assumed.resource.app");
            let keys = r#"{ type = "generic-application", command = "assumed.exe" }"#;
            let note =
                "A cluster without resources is given the group `assumed`, with one application.";
            all.adjustments.push(Variation::new(note, [Edit::set(resource, keys)]));
        }
        all.designs.push(design(plan, cluster));
        all.adjustments.extend(early_boots(plan, cluster));
        all.reaction_time = all.reaction_time.max(reaction_time(cluster));
        all.cache_time = all.cache_time.max(longest_ttl(cluster));
        all.maintenance.extend(cluster.hosts.iter().map(|&host| maintenance(plan, cluster, host)));
        all.remedies.extend(remedies::remedies(plan, cluster));
        all.safeguards.extend(safeguards(cluster));
        all.margins.extend(margins(cluster));
        all.risks.extend(risks_of(&cluster.switches));
        all.defects.extend(paused_nodes(plan, cluster));
        all.application_failures.extend(application_failures(plan, cluster));
    }
    all.client_delay = all.cache_time;
    all
}

/// Returns the [design](Resilience::designs) of `cluster`.
fn design(plan: &Plan, ClusterPlan { name, config, hosts, .. }: &ClusterPlan) -> String {
    let nodes = pluralize(config.nodes.len() as u64, "node");
    let sites =
        plan.sites.iter().filter(|site| hosts.iter().any(|&host| site.has_host(host))).count();
    let sites = if sites > 1 { format!(" in {sites} sites") } else { String::new() };
    let quorum = match config.witness_kind() {
        Some(kind) => format!("a {}", witness_noun(kind)),
        None if config.quorum_disk().is_some() => "a quorum disk".into(),
        None => "no witness".into(),
    };
    format!(
        "cluster {name}: {nodes} of {}{sites}, with {quorum}",
        describe_profile(&config.profile)
    )
}

/// Returns the [margins](Resilience::margins) of `cluster`.
fn margins(ClusterPlan { name, config, .. }: &ClusterPlan) -> Vec<Margin> {
    let mut all = vec![Margin {
        subject: format!("the quarantine of a node that keeps leaving cluster {name}"),
        scope: String::new(),
        time: config.profile.quarantine_duration,
    }];
    for (index, timing) in HeartbeatTiming::of_each_scope(config).into_iter().enumerate() {
        all.push(Margin {
            subject: format!("the interruption that causes a failover in cluster {name}"),
            scope: index.to_string(),
            time: timing.timeout(),
        });
    }
    for resource in &config.resources {
        all.extend(resource.availability_group().map(|group| Margin {
            subject: format!("the freeze that ends the lease of {}", resource.name),
            scope: name.clone(),
            time: group.lease(&config.profile),
        }));
    }
    all
}

/// Returns the [safeguards](Resilience::safeguards) of `cluster`.
fn safeguards(cluster: &ClusterPlan) -> Vec<String> {
    let ClusterPlan { name, config, .. } = cluster;
    let mut all = Vec::new();
    if config.witness_kind().is_some() || config.quorum_disk().is_some() {
        all.push(format!("witness or quorum disk of {name}"));
    }
    if config.profile.quarantine_threshold > 0 {
        all.push(format!("quarantine of {name}"));
    }
    for network in &config.networks {
        if network.is_internal() {
            all.push(format!("heartbeat network of {name}"));
        }
    }
    // A group without its clients would only seem to serve them better.
    for (group, clients) in config.groups.iter().zip(&cluster.listed_clients) {
        all.extend(clients.iter().map(|_| format!("client of {name}/{}", group.name)));
    }
    for resource in &config.resources {
        all.push(format!("resource of {name}"));
        // Likewise, replicas would only seem to keep up if the application wrote less.
        if let Some(group) = resource.availability_group().filter(|group| group.write_rate > 0) {
            all.push(format!("write rate {} of {name}/{}", group.write_rate, resource.name));
        }
        for _ in &resource.checkpoints {
            all.push(format!("checkpoint of {name}/{}", resource.name));
        }
    }
    all
}

/// Returns the longest time from a failure to the cluster's last reaction. A lost node shows when its
/// heartbeats are missed, and a failed resource or witness at its next poll. The nodes may then compete
/// for the witness, and a replica is of use only once it has caught up.
fn reaction_time(cluster: &ClusterPlan) -> SimDuration {
    let config = &cluster.config;
    let profile = &config.profile;
    let removals = config.node_ids().map(|node| HeartbeatTiming::removal_time(config, node));
    let mut detection = removals.max().unwrap_or(SimDuration::ZERO);
    let mut consequences = profile.arbitration_max.max(profile.quorum_arbitration_time_max);
    for resource in &config.resources {
        detection = detection.max(resource.is_alive.unwrap_or(profile.is_alive));
        if let Some(group) = resource.availability_group() {
            consequences = consequences.max(group.synchronizes_in);
        }
    }
    detection + consequences + REACTION_MARGIN
}

/// Returns the longest time for which a client can keep an old address of one of the cluster's names.
fn longest_ttl(cluster: &ClusterPlan) -> SimDuration {
    let mut seconds = 0;
    for resource in &cluster.config.resources {
        if let ResourceKind::NetworkName { dns, .. } = resource.kind {
            seconds = seconds.max(dns.unwrap_or(HostRecord::DEFAULT).ttl);
        }
    }
    SimDuration::from_secs(seconds.into())
}

/// Returns the change that lets every node join in time to be the first owner of a group.
fn early_boots(plan: &Plan, cluster: &ClusterPlan) -> Option<Variation> {
    let latest = cluster.first_boot(plan)? + FIRST_OWNER_WAIT / 2;
    let mut names = Vec::new();
    let mut edits = Vec::new();
    for host in cluster.hosts.iter().map(|host| &plan.hosts[host.index()]) {
        if matches!(host.boot, Boot::Between { high, .. } if high > latest) {
            let path = path_of(&[ScenarioKeys::HOST, &host.name, HostKeys::BOOT].map(String::from));
            edits.push(Edit::set(path, latest.since(SimTime::ZERO).to_exact_string()));
            names.push(&host.name);
        }
    }
    let note = format!(
        "The boot of {} is moved to {latest}, so that each node can be tried as the owner.",
        abbreviate_list(names)
    );
    (!edits.is_empty()).then(|| Variation::new(note, edits))
}

fn maintenance(plan: &Plan, cluster: &ClusterPlan, host: HostId) -> Maintenance {
    let node = quoted(plan.name_of(host));
    let step = |after, keys| TimedStep { after, keys };
    let mut steps = planned_failovers(plan, cluster, host);
    let has_failover = !steps.is_empty();
    let start = if has_failover { DRAIN_TIME / 2 } else { SimDuration::ZERO };
    if cluster.config.profile.version >= ClusterVersion::W2012 {
        steps.push(step(start, format!("pause_node = {{ node = {node}, drain = true }}")));
        // After the restart, the cluster may be down, and could then not resume the node.
        if !cluster.config.paused.iter().any(|paused| cluster.host(paused) == host) {
            let last_second = DRAIN_TIME - SimDuration::from_secs(1);
            steps.push(step(last_second, format!("resume_node = {node}")));
        }
    } else {
        steps.push(step(start, format!("stop_cluster_service = {node}")));
    }
    Maintenance { host, steps, has_failover, takes: DRAIN_TIME }
}

/// Returns the steps that fail over the availability groups on `host` which a drain would not move. That is
/// Microsoft's procedure ("Upgrade availability group replicas").
fn planned_failovers(plan: &Plan, cluster: &ClusterPlan, host: HostId) -> Vec<TimedStep> {
    let config = &cluster.config;
    let from = config.node_ids().find(|&node| cluster.host(node) == host).expect("it is a node");
    let mut steps = Vec::new();
    for resource in &config.resources {
        let Some(replicas) = resource.availability_group() else { continue };
        let mut targets = Vec::from_iter(config.node_ids());
        targets.retain(|&node| {
            node != from
                && replicas.is_synchronous_pair(from, node)
                && !config.paused.union(replicas.failing).contains(node)
                && plan.hosts[cluster.host(node).index()].boot != Boot::Off
        });
        let is_automatic =
            |node| replicas.automatic.contains(from) && replicas.automatic.contains(node);
        if !targets.iter().copied().any(is_automatic)
            && let Some(&to) = targets.first()
        {
            let group = group_key(&config.groups[usize::from(resource.group.0)].name);
            let group = reference(plan, cluster, group);
            let [from, to] = [from, to].map(|node| quoted(plan.name_of(cluster.host(node))));
            let keys = format!("move_group = {{ group = {group}, from = {from}, to = {to} }}");
            steps.push(TimedStep { after: SimDuration::ZERO, keys });
        }
    }
    steps
}

fn paused_nodes(plan: &Plan, cluster: &ClusterPlan) -> Vec<Defect> {
    let name = |node| plan.name_of(cluster.host(node));
    let mut defects = Vec::new();
    for node in cluster.config.paused.iter() {
        let path = cluster.path_of(ClusterKeys::PAUSED);
        let others = cluster.config.paused.except(node);
        let edit = if others.is_empty() {
            Edit::remove(path)
        } else {
            Edit::set(path, quoted_list(others.iter().map(name)))
        };
        defects.push(Defect {
            description: format!("{} is paused", name(node)),
            repair: Variation::new(format!("resume {}", name(node)), [edit]),
        });
    }
    defects
}

fn application_failures(plan: &Plan, cluster: &ClusterPlan) -> Vec<ApplicationFailure> {
    let mut by_group: SortedMap<GroupId, Vec<Vec<&ResourceConfig>>> = SortedMap::new();
    for resource in &cluster.config.resources {
        if resource.group != GroupId(0) && can_crash(&resource.kind) {
            let classes = by_group.entry(resource.group).or_default();
            match classes.iter_mut().find(|class| are_alike(class[0], resource)) {
                Some(class) => class.push(resource),
                None => classes.push(vec![resource]),
            }
        }
    }

    let mut failures = Vec::new();
    for mut class in by_group.into_values().flatten() {
        if class.len() > LIKE_SHARES_MAX {
            class.truncate(1);
        }
        for resource in class {
            let name = match plan.clusters() {
                [_] => resource.name.clone(),
                _ => format!("{}/{}", cluster.name, resource.name),
            };
            for (fault, effect) in
                [("application_crash", "crashes"), ("application_broken", "cannot start")]
            {
                failures.push(ApplicationFailure {
                    name: name.clone(),
                    title: format!("application {name} {effect}"),
                    fault: format!("{fault} = {}", quoted(&name)),
                });
            }
        }
    }
    failures
}

/// Returns `true` if two resources are file shares with the same dependencies and policies. Programs and
/// services differ in more than their resources show.
fn are_alike(first: &ResourceConfig, second: &ResourceConfig) -> bool {
    let renamed =
        ResourceConfig { name: first.name.clone(), kind: first.kind.clone(), ..second.clone() };
    let is_share =
        |resource: &ResourceConfig| matches!(resource.kind, ResourceKind::FileShare { .. });
    is_share(first) && is_share(second) && renamed == *first
}
