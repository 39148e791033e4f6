//! What clusters did. CLUSTER is left out in a world with one; GROUP is a group's name, in lower case and
//! with dashes.

use super::ClusterNews;
use super::plan::{ClusterPlan, ClusterPlanExt};
use crate::{GroupId, NodeId, NodeSet, ResourceState, Sighting};
use std::collections::BTreeMap;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::catalogue::{NOBODY, YES_OR_NO};
use winstorm_scenario::metrics::definition::{measures, slug};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{Counts, Heading, Readings, Watcher};
use winstorm_sim::{Happening, News, What};

macro_rules! rules {
    ($($(#[$holds:meta])* $rule:ident = $name:literal,)*) => {
        /// What must never happen in a cluster: each rule says what holds, and its name stands for RULE.
        pub mod rule {
            $($(#[$holds])* pub const $rule: &str = $name;)*
        }

        /// The names of all rules.
        pub const RULES: &[&str] = &[$(rule::$rule),*];
    };
}

rules! {
    /// Code of one group never runs on two nodes that are up.
    ONE_OWNER = "one-owner",
    /// The quorum disk is never held by two nodes that are up.
    ONE_HOLDER = "one-holder",
    /// Nobody writes on a disk that another node has mounted since.
    ONE_WRITER = "one-writer",
    /// A global update of one number is the same on every node, and none is left out.
    UPDATE_ORDER = "update-order",
    /// A node that forms has every change that was confirmed while a node was down, and who goes on
    /// gives no number of one to another.
    NOTHING_COMMITTED_LOST = "nothing-committed-lost",
    /// A key that was given up in order comes back as it was saved last.
    SAVED_IS_RESTORED = "saved-is-restored",
    /// A restored key is as it was saved once, never a mixture.
    RESTORED_WAS_SAVED = "restored-was-saved",
    /// The file it comes from is the one that was written last, or was being written.
    NEWEST_IS_RESTORED = "newest-is-restored",
    /// Code starts after its keys are restored: an edit made before is gone.
    RESTORED_BEFORE_START = "restored-before-start",
    /// A key that could not be restored is as it was.
    FAILED_RESTORE_CHANGES_NOTHING = "failed-restore-changes-nothing",
    /// What was deleted leaves no checkpoint: neither an entry nor a file.
    NOTHING_LEFT_BEHIND = "nothing-left-behind",
    /// One node at most watches a checkpoint.
    ONE_WATCHER = "one-watcher",
    /// A key whose file is lost is as the node has it.
    NOTHING_COMES_FROM_NOTHING = "nothing-comes-from-nothing",
    /// A change of a watched key is saved after the delay, whatever was saved meanwhile; of a key that
    /// was deleted there is nothing to save: its checkpoint stays, and brings it back.
    CHANGES_ARE_SAVED = "changes-are-saved",
}

measures! {
    GROUP_DOWNTIME = each "cluster.CLUSTER?.GROUP.downtime", "s", Less, Nothing,
        "Each time the group had been online and was not, until it was again or the run ended.";
    DOWNTIME = each "cluster.CLUSTER?.downtime", "s", Less, Nothing,
        "Each time a group had been online and was not, until it was again or the run ended: all \
         groups together.";
    DETECT = each "cluster.CLUSTER?.detect", "s", Less, Nothing,
        "From the silence of a member to the first regroup after it.";
    ARBITRATE = each "cluster.CLUSTER?.arbitrate", "s", Less, Nothing,
        "From the beginning of an arbitration for the quorum that was won to its end.";
    ONLINE = each "cluster.CLUSTER?.online", "s", Less, Nothing,
        "From the moment a node took a group that was to be online until all its resources were, on whichever \
         node, or the run ended.";
    RECOVERY_POINT = each "cluster.CLUSTER?.recovery_point", "s", Less, Nothing,
        "The span of the changes that a restored registry checkpoint had lost.";
    LOST_CHANGES = "cluster.CLUSTER?.lost_changes", "changes", Less, Nothing,
        "Changes of checkpointed registry keys that no node has any more.";
    ARBITRATIONS_LOST = "cluster.CLUSTER?.arbitrations_lost", "1", Neither, Nothing,
        "Arbitrations for the quorum that a node lost.";
    ARBITRATIONS_WON = "cluster.CLUSTER?.arbitrations_won", "1", Neither, Nothing,
        "Arbitrations for the quorum that a node won.";
    BUS_RESETS = "cluster.CLUSTER?.bus_resets", "1", Neither, Nothing,
        "Resets of the shared bus, by nodes and by faults.";
    CHALLENGES = "cluster.CLUSTER?.challenges", "1", Neither, Nothing,
        "Arbitrations that challenged another node's reservation of the quorum disk.";
    CHECKPOINT_FAILURES = "cluster.CLUSTER?.checkpoint_failures", "1", Less, Nothing,
        "Registry checkpoints that could not be restored (event 1024).";
    CHECKPOINT_RESTORES = "cluster.CLUSTER?.checkpoint_restores", "1", Neither, Nothing,
        "Registry checkpoints that a new owner restored, or tried to.";
    CHECKPOINT_SAVES = "cluster.CLUSTER?.checkpoint_saves", "1", Neither, Nothing,
        "Registry checkpoints written to the quorum resource.";
    FORMED = "cluster.CLUSTER?.formed", "1", Neither, Nothing,
        "How often a node formed the cluster anew.";
    JOINED = "cluster.CLUSTER?.joined", "1", Neither, Nothing,
        "How often a node joined the cluster.";
    LOG_REPLAYS = "cluster.CLUSTER?.log_replays", "1", Neither, Nothing,
        "How often a node that formed the cluster replayed the quorum log.";
    REGROUPS = "cluster.CLUSTER?.regroups", "1", Neither, Nothing,
        "Regroups that nodes began.";
    REPLAYED_CHANGES = "cluster.CLUSTER?.replayed_changes", "1", Neither, Nothing,
        "Changes of the cluster database that came from the quorum log.";
    RESOURCE_FAILURES = "cluster.CLUSTER?.resource_failures", "1", Less, Nothing,
        "How often a resource failed.";
    BREACHES = "cluster.CLUSTER?.breaches", "1", Less, Nothing,
        "How often a rule of the cluster was broken; the first thousand of a run are counted.";
    BROKEN = "cluster.CLUSTER?.broken.RULE", "1", Less, Nothing,
        "How often this rule was broken, whatever explains it.";
    QUIRK = "cluster.CLUSTER?.quirk.ARTICLE", "1", Less, Nothing,
        "How many of the breaches this documented fault explains.";
}

/// What a witness finds of the cluster of a node.
#[derive(Copy, Clone, Debug)]
pub(super) enum OfCluster {
    /// The node has taken a group, which is `awaited` if it is to be online and is not.
    Taken { group: GroupId, awaited: bool },
    /// A group has this owner.
    Owner(GroupId, Option<NodeId>),
    /// It has got online, or is not any more.
    Online(GroupId, bool),
    /// A node goes on without changes of a key that were made within this span.
    Lost { changes: u64, span: SimDuration },
    /// A rule was broken; this article may explain it.
    Broken(&'static str, Option<&'static str>),
    /// The run is over, and a group is to be online.
    StillWanted(GroupId),
}

impl News for OfCluster {}

#[derive(Clone, Default)]
struct MeasuredGroup {
    /// Since when it is not online, if it ever was.
    down: Option<SimTime>,
    downtime: Distribution,
    /// When a node took it, until it is online.
    taken: Option<SimTime>,
    /// From which second on which node had it; 0 for none.
    owners: Vec<(f64, u8)>,
}

#[derive(Default)]
struct MeasuredCluster {
    groups: Vec<MeasuredGroup>,
    downtime: Distribution,
    detect: Distribution,
    arbitrate: Distribution,
    online: Distribution,
    recovery_point: Distribution,
    /// A member fell silent, and nobody has begun a regroup since.
    silent_since: Option<SimTime>,
    /// The members as each node sees them.
    members: BTreeMap<NodeId, NodeSet>,
    arbitrating: BTreeMap<NodeId, SimTime>,
    counts: Counts,
    /// How often each rule was broken, and each documented fault seen: only those that were.
    rules: BTreeMap<&'static str, u64>,
    quirks: BTreeMap<&'static str, u64>,
}

struct ClusterMeasures {
    plan: Arc<Plan>,
    nodes: Vec<Option<(usize, NodeId)>>,
    clusters: Vec<MeasuredCluster>,
}

/// By host: its cluster and its number, for nodes. `None` without any.
pub(super) fn nodes_of(plan: &Plan) -> Option<Vec<Option<(usize, NodeId)>>> {
    plan.clusters().first()?;
    let mut nodes = vec![None; plan.hosts.len()];
    for (site, cluster) in plan.clusters().iter().enumerate() {
        for (number, host) in (1u8..).zip(&cluster.hosts) {
            nodes[host.index()] = Some((site, NodeId(number)));
        }
    }
    Some(nodes)
}

pub(super) fn watcher(plan: &Arc<Plan>) -> Option<Box<dyn Watcher>> {
    let group = MeasuredGroup { owners: vec![(0.0, 0)], ..MeasuredGroup::default() };
    let cluster = |plan: &ClusterPlan| MeasuredCluster {
        groups: vec![group.clone(); plan.config.groups.len()],
        counts: Counts::of(MEASURES, |measure| !measure.each && !measure.is_counted_when_seen()),
        ..MeasuredCluster::default()
    };
    let clusters = plan.clusters().iter().map(cluster).collect();
    Some(Box::new(ClusterMeasures { plan: plan.clone(), nodes: nodes_of(plan)?, clusters }))
}

impl Watcher for ClusterMeasures {
    fn happened(&mut self, &Happening { at, host, ref what }: &Happening<'_>) -> Option<String> {
        let (site, node) = self.nodes[host.0 as usize]?;
        let cluster = &mut self.clusters[site];
        match (what, what.news()) {
            (_, Some(&ClusterNews::Observed(seen))) => cluster.observed(at, node, seen),
            (_, Some(ClusterNews::Down(_))) => {
                cluster.arbitrating.remove(&node);
                cluster.members.remove(&node);
                // Nobody has to find out that a node is gone which no other counts as a member.
                if cluster.members.values().any(|members| members.contains(node)) {
                    cluster.silent_since.get_or_insert(at);
                }
            }
            (What::BusReset { .. }, _) => cluster.counts.add(&BUS_RESETS, 1),
            _ => cluster.found(at, node, *what.news()?),
        }
        None
    }

    fn end(&mut self, end: SimTime, out: &mut Readings) {
        for (plan, cluster) in self.plan.clusters().iter().zip(&mut self.clusters) {
            let name = if self.plan.clusters().len() > 1 { &plan.name[..] } else { "" };
            for (config, group) in plan.config.groups.iter().zip(&mut cluster.groups) {
                // Who is away when the run ends was away for no less than that.
                group.back(end, &mut cluster.downtime);
                let downtime = GROUP_DOWNTIME.of(&[name, &slug(&config.name)], &group.downtime);
                out.under(Heading::Failover).extend(downtime);
                let chart = format!("owners-{}", plan.name);
                let nodes = (1..).zip(plan.hosts.iter().map(|&host| self.plan.name_of(host)));
                for (number, owner) in nodes.chain([(0, NOBODY)]) {
                    let owns = Vec::from_iter(
                        group.owners.iter().map(|&(at, node)| (at, f64::from(node == number))),
                    );
                    if owns.iter().any(|point| point.1 > 0.0) {
                        out.steps(&chart, &format!("{}: {owner}", config.name), YES_OR_NO, owns);
                    }
                }
            }
            let out = out.under(Heading::Failover);
            out.extend(DOWNTIME.of(&[name], &cluster.downtime));
            out.extend(DETECT.of(&[name], &cluster.detect));
            out.extend(ARBITRATE.of(&[name], &cluster.arbitrate));
            out.extend(ONLINE.of(&[name], &cluster.online));
            out.extend(RECOVERY_POINT.of(&[name], &cluster.recovery_point));
            out.extend(cluster.counts.measures(&[name]));
            for (measure, counts) in [(&BROKEN, &cluster.rules), (&QUIRK, &cluster.quirks)] {
                out.extend(counts.iter().map(|(of, n)| measure.count(&[name, of], *n as f64)));
            }
        }
    }
}

impl MeasuredGroup {
    /// Its time away is over, and counts for `all` groups too.
    fn back(&mut self, at: SimTime, all: &mut Distribution) {
        all.record_since(self.down, at);
        self.downtime.record_since(self.down.take(), at);
    }
}

impl MeasuredCluster {
    fn found(&mut self, at: SimTime, node: NodeId, found: OfCluster) {
        match found {
            OfCluster::Taken { group, awaited } => {
                let group = &mut self.groups[usize::from(group.0)];
                // One that goes from node to node without getting online is on its way all the time.
                group.taken = group.taken.or(Some(at)).filter(|_| awaited);
                group.owners.push((at.as_secs_f64(), node.0));
            }
            OfCluster::Owner(group, owner) => {
                let owners = &mut self.groups[usize::from(group.0)].owners;
                let number = owner.map_or(0, |owner| owner.0);
                if owners.last().is_none_or(|&(_, last)| last != number) {
                    owners.push((at.as_secs_f64(), number));
                }
            }
            OfCluster::Online(group, false) => self.groups[usize::from(group.0)].down = Some(at),
            OfCluster::Online(group, true) | OfCluster::StillWanted(group) => {
                let group = &mut self.groups[usize::from(group.0)];
                group.back(at, &mut self.downtime);
                self.online.record_since(group.taken.take(), at);
            }
            OfCluster::Lost { changes, span } => {
                self.counts.add(&LOST_CHANGES, changes);
                self.recovery_point.record_duration(span);
            }
            OfCluster::Broken(rule, quirk) => {
                self.counts.add(&BREACHES, 1);
                *self.rules.entry(rule).or_default() += 1;
                quirk.into_iter().for_each(|quirk| *self.quirks.entry(quirk).or_default() += 1);
            }
        }
    }

    fn observed(&mut self, at: SimTime, node: NodeId, seen: Sighting) {
        let counted = match seen {
            Sighting::Members(members) => {
                self.members.insert(node, members);
                return;
            }
            Sighting::Formed => {
                self.silent_since = None;
                &FORMED
            }
            Sighting::RegroupBegan => {
                self.detect.record_since(self.silent_since.take(), at);
                &REGROUPS
            }
            Sighting::ArbitrationBegan { challenge } => {
                self.arbitrating.insert(node, at);
                if challenge { &CHALLENGES } else { return }
            }
            Sighting::ArbitrationEnded { won } => {
                self.arbitrate.record_since(self.arbitrating.remove(&node).filter(|_| won), at);
                if won { &ARBITRATIONS_WON } else { &ARBITRATIONS_LOST }
            }
            Sighting::CheckpointRestored { digest, .. } => {
                self.counts.add(&CHECKPOINT_FAILURES, u64::from(digest.is_none()));
                &CHECKPOINT_RESTORES
            }
            Sighting::Joined => &JOINED,
            Sighting::Resource { state: ResourceState::Failed, .. } => &RESOURCE_FAILURES,
            Sighting::ReplayBegan { .. } => &LOG_REPLAYS,
            Sighting::Replayed { .. } => &REPLAYED_CHANGES,
            Sighting::CheckpointSaved { .. } => &CHECKPOINT_SAVES,
            _ => return,
        };
        self.counts.add(counted, 1);
    }
}
