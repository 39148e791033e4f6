//! The cluster metrics, charts and lanes, which are all computed from the history.
//!
//! In metric names, CLUSTER is omitted if there is only one cluster. GROUP is the group's name in
//! lower case with dashes.

use crate::keys::invariant;
use super::{Downtime, GroupHistory, ObservedCluster, Outage};
use crate::explain::topology::{checkpointed_keys, display_name, lane_name};
use crate::host::admin::ClusterWorld;
use crate::host::current::GroupState;
use crate::host::events::ClusterProtocolEvent::Observed;
use crate::keys::clients::Client;
use crate::keys::lowering::CLUSTER_GROUP_NAME;
use crate::keys::lowering::refs::group_key;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt, ClusterRef};
use crate::{ClusterObservation, GroupId, ResourceState};
use std::cmp::Reverse;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::catalogue::{NONE_SERIES_SUFFIX, YES_OR_NO};
use winstorm_scenario::metrics::definition::{MetricDefinition, metrics, slug};
use winstorm_scenario::metrics::distribution::Distribution;
use winstorm_scenario::metrics::{
    ClusteredService, Counts, Excuse, Failover, Heading, Headline, Interruptions, LaneTone,
    Readings, Subject, TimeLane, TrackedValue, ValueLoss,
};
use winstorm_scenario::{Plan, View, VirtualServerRef};
use winstorm_sim::HostEventKind;

metrics! {
    GROUP_DOWNTIME = each incident "cluster.CLUSTER?.GROUP.downtime", "Downtime of group \"{GROUP}\"",
        "s", Less, always, Cost,
        "The length of each period in which a client could not use the group: a resource that it needs \
         was not online or had crashed, or the owner was paused or out of its reach. Of clients that \
         were out together, the one that fared worst counts; those in a site that was lost or cut off \
         do not. Before the group is first online, an outage begins in a run with faults when \
         one of its resources fails or every node has stopped.";
    TOTAL_DOWNTIME = latest "cluster.CLUSTER?.GROUP.total_downtime", "Total downtime of group \"{GROUP}\"",
        "s", Less, always,
        "The sum of the periods of downtime, for the client with the largest sum.";
    DOWNTIME_SHARE = latest "cluster.CLUSTER?.GROUP.downtime_share", "Share of the run without group \"{GROUP}\"",
        "%", Less, always,
        "The total downtime of the group, as a percentage of the length of the run.";
    DOWNTIME = each incident "cluster.CLUSTER?.downtime", "Downtime of any group", "s", Less, always,
        "The length of each period of downtime of any group of the cluster.";
    DETECT = each "cluster.CLUSTER?.detection_time", "Time to detect a node failure",
        "s", Less, always, Cost,
        "The time from when a cluster member stopped, was paused or was cut off from another \
         until the next regroup, or until the run ended. A node that announces its stop has no value.";
    ARBITRATE = each "cluster.CLUSTER?.arbitration_time", "Quorum arbitration time",
        "s", Less, always,
        "The duration of each successful arbitration for the quorum resource.";
    ONLINE = each "cluster.CLUSTER?.online_time", "Time to bring a group online", "s", Less, always,
        "The time from when a node took ownership of a group that should be online until all \
         resources of the group were online on any node, or until the run ended.";
    RECOVERY_POINT = each "cluster.CLUSTER?.recovery_point", "Span of lost registry changes",
        "s", Less, always, Cost,
        "The time span of the registry changes that were missing from a restored checkpoint (the \
         recovery point).";
    LOST_CHANGES = "cluster.CLUSTER?.lost_changes", "Lost registry changes",
        "changes", Less, always, Cost,
        "The number of changes to checkpointed registry keys that are missing from the version with \
         which the resource continues. A lower bound if the run ends with unsaved changes to a \
         resource that runs nowhere.";
    ARBITRATIONS_LOST = "cluster.CLUSTER?.arbitrations_lost", "Quorum arbitrations lost",
        "1", Neither, always,
        "The number of arbitrations for the quorum resource that a node lost.";
    ARBITRATIONS_WON = "cluster.CLUSTER?.arbitrations_won", "Quorum arbitrations won",
        "1", Neither, always,
        "The number of arbitrations for the quorum resource that a node won.";
    BUS_RESETS = "cluster.CLUSTER?.bus_resets", "Shared bus resets", "1", Neither, always,
        "The number of resets of the shared bus, whether caused by nodes or by faults.";
    CHALLENGES = "cluster.CLUSTER?.challenges", "Quorum disk challenges", "1", Neither, always,
        "The number of arbitrations that challenged another node's reservation of the quorum \
         disk.";
    CHECKPOINT_FAILURES = "cluster.CLUSTER?.checkpoint_failures", "Failed checkpoint restores",
        "1", Less, always, Cost,
        "The number of registry checkpoints that could not be restored (event 1024).";
    CHECKPOINT_RESTORES = "cluster.CLUSTER?.checkpoint_restores", "Checkpoint restores",
        "1", Neither, always,
        "The number of registry checkpoints that a new owner restored or tried to restore.";
    CHECKPOINT_SAVES = "cluster.CLUSTER?.checkpoint_saves", "Checkpoints saved",
        "1", Neither, always,
        "The number of registry checkpoints that were written to the quorum resource.";
    FORMED = "cluster.CLUSTER?.formed", "Times the cluster was formed", "1", Neither, always,
        "The number of times that a node formed the cluster instead of joining it.";
    JOINED = "cluster.CLUSTER?.joined", "Cluster joins", "1", Neither, always,
        "The number of times that a node joined the cluster.";
    LOG_REPLAYS = "cluster.CLUSTER?.log_replays", "Quorum log replays", "1", Neither, always,
        "The number of times that a node replayed the quorum log while forming the cluster.";
    REGROUPS = "cluster.CLUSTER?.regroups", "Cluster regroups", "1", Neither, always,
        "The number of regroups that nodes started.";
    REPLAYED_CHANGES = "cluster.CLUSTER?.replayed_changes", "Changes replayed from the quorum log",
        "1", Neither, always,
        "The number of changes to the cluster database that were recovered from the quorum log.";
    RESOURCE_FAILURES = "cluster.CLUSTER?.resource_failures", "Resource failures",
        "1", Less, always, Cost,
        "The number of times that a cluster resource failed.";
    VIOLATIONS = "cluster.CLUSTER?.violations", "Cluster invariant violations",
        "1", Less, always, Cost,
        "The number of times that a cluster invariant was violated. Only the first 10,000 \
         violations of each invariant are counted.";
    BROKEN = "cluster.CLUSTER?.violated.INVARIANT", "Violations of invariant {INVARIANT}",
        "1", Less, always, Cost,
        "The number of times that this invariant was violated, including violations that a \
         documented defect explains.";
    QUIRK = "cluster.CLUSTER?.quirk.ARTICLE", "Violations explained by {ARTICLE}",
        "1", Less, always, Cost,
        "The number of invariant violations that the defect documented in this article explains.";
}

/// The metrics that are computed from the downtime of one group.
pub(crate) const OF_GROUP_DOWNTIME: [&MetricDefinition; 3] =
    [&GROUP_DOWNTIME, &TOTAL_DOWNTIME, &DOWNTIME_SHARE];

/// The most lanes that show a group as some of its clients experienced it.
const CLIENT_LANES_MAX: usize = 3;

/// Returns the counters of a cluster as a whole, all zero.
pub(crate) fn counts() -> Counts {
    Counts::of(METRICS, |metric| !metric.each && metric.placeholders().count() == 1)
}

/// Adds `event` to the counters of its kind.
pub(crate) fn count(event: HostEventKind, counts: &mut Counts) {
    let metric = match (event, event.protocol_event()) {
        (HostEventKind::BusReset { .. }, _) => &BUS_RESETS,
        (_, Some(&Observed(observation))) => match observation {
            ClusterObservation::Formed => &FORMED,
            ClusterObservation::Joined => &JOINED,
            ClusterObservation::RegroupBegan => &REGROUPS,
            ClusterObservation::ArbitrationBegan { challenge: true } => &CHALLENGES,
            ClusterObservation::ArbitrationEnded { won: true } => &ARBITRATIONS_WON,
            ClusterObservation::ArbitrationEnded { won: false } => &ARBITRATIONS_LOST,
            ClusterObservation::CheckpointRestored { digest, .. } => {
                counts.add(&CHECKPOINT_FAILURES, u64::from(digest.is_none()));
                &CHECKPOINT_RESTORES
            }
            ClusterObservation::CheckpointSaved { .. } => &CHECKPOINT_SAVES,
            ClusterObservation::Resource { state: ResourceState::Failed, .. } => &RESOURCE_FAILURES,
            ClusterObservation::ReplayBegan { .. } => &LOG_REPLAYS,
            ClusterObservation::Replayed { .. } => &REPLAYED_CHANGES,
            _ => return,
        },
        _ => return,
    };
    counts.add(metric, 1);
}

/// Adds the metrics, charts, lanes and warnings of one cluster in a run that ended at `end`.
pub(super) fn measure(
    cluster: ClusterRef,
    observed: &ObservedCluster,
    end: SimTime,
    view: &View<'_>,
    out: &mut Readings,
) {
    let plan = view.plan.cluster(cluster);
    let name = name_in_metrics(view.plan, plan);
    let site = &view.world.clusters()[cluster.index()];
    let downtimes =
        observed.groups.iter().map(|group| observed.downtime(group.id, end, site, view)).collect();
    let measurement = Measurement { cluster, plan, name, observed, downtimes, end, view };
    measurement.warnings(out);
    let mut virtual_servers = measurement.virtual_servers_by_group();
    for group in &observed.groups {
        measurement.downtime(group, out);
        let own_servers = virtual_servers.remove(&group.id).unwrap_or_default();
        out.services.push(measurement.service(group, own_servers));
        measurement.failovers(group, out);
        measurement.owner_chart(group, out);
        out.resource_lanes.push(measurement.lane(group, ""));
        out.resource_lanes.extend(measurement.client_lanes(group));
    }
    measurement.totals(out);
    measurement.mark_examined(out);
    measurement.headlines(out);
    measurement.track_value(out);
    measurement.assumptions(out);
}

/// Returns the names of the downtime metrics that cover a group with `not_simulated`.
pub(crate) fn incomplete_downtimes(plan: &Plan, cluster: &ClusterPlan) -> Vec<String> {
    let name = name_in_metrics(plan, cluster);
    let mut metrics = Vec::new();
    for (group, missing) in cluster.config.groups.iter().zip(&cluster.not_simulated) {
        if !missing.is_empty() {
            metrics
                .extend(OF_GROUP_DOWNTIME.map(|metric| metric.named(&[name, &slug(&group.name)])));
        }
    }
    if !metrics.is_empty() {
        metrics.push(DOWNTIME.named(&[name]));
    }
    metrics
}

/// Returns the cluster's part of metric names, which is empty if there is only one cluster.
fn name_in_metrics<'a>(plan: &Plan, cluster: &'a ClusterPlan) -> &'a str {
    if plan.clusters().len() > 1 { &cluster.name } else { "" }
}

/// One cluster at the end of a run.
struct Measurement<'a> {
    cluster: ClusterRef,
    plan: &'a ClusterPlan,
    /// The cluster's part of metric names.
    name: &'a str,
    observed: &'a ObservedCluster,
    /// Indexed by group.
    downtimes: Vec<Downtime<'a>>,
    end: SimTime,
    view: &'a View<'a>,
}

impl Measurement<'_> {
    fn downtime(&self, group: &GroupHistory, out: &mut Readings) {
        let name = self.group_name(group);
        let key = group_key(self.group_name(group));
        let downtime = self.downtime_of(group);
        let periods = Vec::from_iter(downtime.outages().iter().map(Outage::period));
        // A reader would look for the cluster's own group in the scenario, and not find it.
        let noun = if name == CLUSTER_GROUP_NAME { "Built-in group" } else { "Group" };
        let title = display_name(self.view.plan, self.plan, format!("{noun} \"{key}\""));
        let with_hosts = periods.iter().map(|&period| (period, self.plan.hosts.clone()));
        let mut interruptions =
            Interruptions::new(format!("{title} unavailable"), with_hosts.collect());
        interruptions.is_clustered = true;
        out.interruptions.push(interruptions);
        let lengths = Distribution::of_periods(&periods, self.end);
        if let Some(metric) = GROUP_DOWNTIME.summarize(&[self.name, &slug(name)], &lengths) {
            let mut label = GROUP_DOWNTIME.title_for(&[self.name, key]);
            if name == CLUSTER_GROUP_NAME {
                label += " (built in)";
            }
            out.labels.insert(metric.name.clone(), label);
            out.under(Heading::FAILOVER).push(metric);
        }
        if downtime.first_served().is_some() || !periods.is_empty() {
            let parts = [self.name, &slug(name)];
            let total =
                TOTAL_DOWNTIME.time(&parts, downtime.total(), downtime.open_outage().is_some());
            let share = DOWNTIME_SHARE.count(&parts, 100.0 * total.max / self.end.as_secs_f64());
            out.under(Heading::FAILOVER).extend([total, share]);
        }
    }

    fn virtual_servers_by_group(&self) -> SortedMap<GroupId, Vec<VirtualServerRef>> {
        let mut by_group = SortedMap::<GroupId, Vec<VirtualServerRef>>::new();
        for (name, resource, _) in self.plan.network_names() {
            let servers = by_group.entry(self.plan.resource(resource).group).or_default();
            servers.extend(self.view.plan.virtual_server_named(&name));
        }
        by_group
    }

    fn service(
        &self,
        group: &GroupHistory,
        virtual_servers: Vec<VirtualServerRef>,
    ) -> ClusteredService {
        let downtime = self.downtime_of(group);
        let has_owner = group.state().owner().is_some();
        let with_milestones = |outages: &[Outage]| {
            Vec::from_iter(outages.iter().map(|outage| outage.with_milestones(has_owner)))
        };
        let mut outages_by_host = SortedMap::new();
        for experience in &downtime.experiences {
            for &client in &experience.clients {
                if let Client::Named { host, port: Some(_) } = downtime.client_set.clients[client] {
                    outages_by_host.insert(host, with_milestones(&experience.outages));
                }
            }
        }
        let server = downtime.server().filter(|_| downtime.open_outage().is_none());
        ClusteredService {
            cluster: self.plan.name.clone(),
            name: group_key(self.group_name(group)).into(),
            is_built_in: self.group_name(group) == CLUSTER_GROUP_NAME,
            virtual_servers,
            not_simulated: self.plan.not_simulated[usize::from(group.id.0)].clone(),
            first_served: downtime.first_served(),
            served_by: server.map(|node| self.plan.host(node)),
            ran_twice: self.observed.overlap.is_some_and(|overlap| overlap.group == group.id),
            downtime_metric: GROUP_DOWNTIME.named(&[self.name, &slug(self.group_name(group))]),
            outages: with_milestones(&downtime.outages()),
            outages_by_host,
            by_client: downtime.by_client((SimTime::ZERO, self.end), self.view.plan),
        }
    }

    /// Lists the assumptions that the run has consulted.
    fn assumptions(&self, out: &mut Readings) {
        out.assumptions.extend(self.observed.guesses.assumptions(self.plan, self.view.plan));
        out.assumptions.extend(self.observed.owners.assumptions(self.plan, self.view));
    }

    /// Proposes the longest downtime of a group, and the lost changes, for the top of a report.
    fn headlines(&self, out: &mut Readings) {
        let outages = self.observed.groups.iter().flat_map(|group| {
            let outages = self.downtime_of(group).outages();
            outages.into_iter().map(|outage| (self.group_name(group), outage.period()))
        });
        // Clients use the groups of the scenario, and only administrators use the cluster's own.
        let worst = outages.max_by_key(|&(name, (from, until))| {
            (name != CLUSTER_GROUP_NAME, until.unwrap_or(self.end).since(from))
        });
        let subject = Subject::Availability;
        if let Some((name, period)) = worst {
            let metric = GROUP_DOWNTIME.named(&[self.name, &slug(name)]);
            out.headlines.push(Headline { subject, metric, period: Some(period) });
        }
        if self.observed.keys.checkpointed(None).next().is_some() {
            out.headlines.push(Headline::new(subject, LOST_CHANGES.named(&[self.name])));
        }
    }

    /// Chooses the registry keys for the overview charts: those with the largest losses, or else the first.
    fn track_value(&self, out: &mut Readings) {
        /// The maximum number of losses. Each further key costs a repetition of the run.
        const LOSSES_MAX: usize = 4;

        let tracked = &mut out.activity.tracked_values;
        let losses =
            winstorm_base::sorted_by_key(&self.observed.keys.losses, |loss| Reverse(loss.count));
        for loss in losses.into_iter().take(LOSSES_MAX) {
            let (first, last) = loss.changed;
            let name = loss.key.to_string();
            let host = self.view.plan.name_of(self.plan.host(loss.node)).into();
            let loss = ValueLoss {
                at: loss.at,
                first,
                last,
                count: loss.count,
                host,
                place: "registry",
                entry: loss.entry_name(),
            };
            tracked.push(TrackedValue { name, loss: Some(loss), ..TrackedValue::default() });
        }
        if let Some(key) = checkpointed_keys(self.view.plan, self.cluster).first() {
            tracked.push(TrackedValue { name: key.to_string(), ..TrackedValue::default() });
        }
        // The list also has the values of other clusters.
        winstorm_base::sort_by_key(tracked, |value| {
            Reverse(value.loss.as_ref().map(|loss| loss.count))
        });
        let with_loss = tracked.partition_point(|value| value.loss.is_some());
        tracked.truncate(with_loss.clamp(1, LOSSES_MAX));
    }

    fn failovers(&self, group: &GroupHistory, out: &mut Readings) {
        let site = &self.view.world.clusters()[self.cluster.index()];
        for outage in self.downtime_of(group).failovers(site, self.view) {
            let hosts = self.plan.hosts.clone();
            out.failovers.push(Failover {
                period: outage.period(),
                hosts,
                was_server_up: false,
                is_downtime: true,
            });
        }
    }

    /// Adds a series for each node that has owned `group`, and one for the time without an owner.
    fn owner_chart(&self, group: &GroupHistory, out: &mut Readings) {
        let mut changes = group.changes.clone();
        changes.dedup_by_key(|change| change.state.owner());
        let chart = format!("owners-{}", self.plan.name);
        for owner in self.plan.config.node_ids().map(Some).chain([None]) {
            if changes.iter().all(|change| change.state.owner() != owner) {
                continue;
            }
            let points = changes
                .iter()
                .map(|change| (change.at.as_secs_f64(), f64::from(change.state.owner() == owner)));
            let host = owner.map(|node| self.view.plan.name_of(self.plan.host(node)));
            let key = group_key(self.group_name(group));
            let host = host.unwrap_or(NONE_SERIES_SUFFIX);
            out.steps(&chart, &format!("{key}: {host}"), YES_OR_NO, points.collect());
        }
    }

    /// Returns lanes for the clients with the longest outages, unless all clients of `group` fared alike.
    fn client_lanes(&self, group: &GroupHistory) -> Vec<TimeLane> {
        let downtime = self.downtime_of(group);
        let mut alike = SortedMap::new();
        for experience in &downtime.experiences {
            let outages = &experience.history.outages;
            let longest =
                outages.iter().map(|outage| (!outage.is_apart(), outage.length(self.end))).max();
            let periods = Vec::from_iter(outages.iter().map(Outage::period));
            let (_, clients) =
                alike.entry((longest, periods)).or_insert((experience.history, Vec::new()));
            clients.extend(&experience.clients);
        }
        if alike.len() == 1 || self.group_name(group) == CLUSTER_GROUP_NAME {
            return Vec::new();
        }
        let mut lanes = Vec::new();
        for (history, clients) in alike.values().rev().take(CLIENT_LANES_MAX) {
            let who = abbreviate_list(downtime.client_set.names(clients, self.view.plan));
            lanes.push(self.lane(history, &format!(" for {who}")));
        }
        lanes
    }

    fn lane(&self, group: &GroupHistory, suffix: &str) -> TimeLane {
        let name = lane_name(self.view.plan, self.plan, self.group_name(group));
        let mut lane = TimeLane::new(name + suffix, None);
        let home = group.first_start().served_after;
        // Without an address or a witness, the Cluster Group has nothing that could be online.
        let is_empty = group.first_served.is_none()
            && self.plan.config.resources.iter().all(|resource| resource.group != group.id);
        for change in &group.changes {
            let Some(node) = change.state.owner() else {
                lane.set(change.at, LaneTone::Off, "no owner");
                continue;
            };
            let owner = self.view.plan.name_of(self.plan.host(node));
            if let GroupState::Serving(_) = change.state {
                let tone =
                    if home == Some(node) { LaneTone::Serving } else { LaneTone::FailedOver };
                lane.set(change.at, tone, &format!("on {owner}"));
            } else if is_empty && change.state == GroupState::NotOnline(node) {
                lane.set(change.at, LaneTone::On, &format!("empty, on {owner}"));
            } else {
                let state = change.state.impediment().unwrap_or("not online");
                lane.set(change.at, LaneTone::Troubled, &format!("{state}, on {owner}"));
            }
        }
        lane
    }

    fn totals(&self, out: &mut Readings) {
        let ObservedCluster { groups, membership, keys, .. } = self.observed;
        let name = self.name;
        let mut downtimes = Distribution::default();
        let mut online_times = Distribution::default();
        for group in groups {
            for outage in self.downtime_of(group).outages() {
                downtimes.record_period(outage.period(), self.end);
            }
            // A start that an administrator has called off is not overdue.
            for &(began, ended) in &group.starts {
                if ended.is_some() || self.is_wanted(group) {
                    online_times.record_period((began, ended), self.end);
                }
            }
        }
        let out = out.under(Heading::FAILOVER);
        out.extend(DOWNTIME.summarize(&[name], &downtimes));
        out.extend(DETECT.summarize(&[name], &membership.detection_times(self.end)));
        out.extend(ARBITRATE.summarize(&[name], &membership.arbitration_times));
        out.extend(ONLINE.summarize(&[name], &online_times));
        out.extend(RECOVERY_POINT.summarize(&[name], &keys.recovery_points));

        let mut counts = self.observed.counts.clone();
        counts.add(&LOST_CHANGES, keys.losses.iter().map(|loss| loss.count).sum());
        let mut by_invariant = SortedMap::new();
        let mut by_article = SortedMap::new();
        for violation in invariant::violations_in(self.cluster, self.view) {
            counts.add(&VIOLATIONS, 1);
            let invariant = violation.invariant.expect("this is the violation of an invariant");
            *by_invariant.entry(invariant).or_insert(0) += 1;
            if let Some(Excuse::Defect(article)) = violation.excuse {
                *by_article.entry(article).or_insert(0) += 1;
            }
        }
        let lost_changes = LOST_CHANGES.named(&[name]);
        for mut metric in counts.metrics(&[name]) {
            metric.is_lower_bound = metric.name == lost_changes && keys.may_have_lost_more(None);
            out.push(metric);
        }
        for (metric, counts) in [(&BROKEN, by_invariant), (&QUIRK, by_article)] {
            for (part, count) in counts {
                out.push(metric.count(&[name, part], f64::from(count)));
            }
        }
    }

    /// Warns of the groups that should have been online at the end of the run, and of partitions in
    /// which the downtime tells only a part of the damage.
    fn warnings(&self, out: &mut Readings) {
        let mut never_online = Vec::new();
        let mut offline = Vec::new();
        let mut unreachable = Vec::new();
        let mut partly_online = Vec::new();
        let mut lossy = Vec::new();
        let mut clauses = Vec::new();
        for group in &self.observed.groups {
            let downtime = self.downtime_of(group);
            let name = || format!("\"{}\"", group_key(self.group_name(group)));
            if group.state().server().is_none() && downtime.server().is_some() {
                partly_online.push(name());
            } else if group.state().server().is_none() && self.is_wanted(group) {
                let list = if downtime.open_outage().is_some_and(|outage| outage.online.is_some()) {
                    &mut unreachable
                } else if downtime.first_served().is_some() {
                    &mut offline
                } else {
                    &mut never_online
                };
                list.push(name());
            }
            if self.group_name(group) == CLUSTER_GROUP_NAME {
                continue;
            }
            if downtime.has_unmeasured_loss() {
                lossy.push(name());
            }
            // With any downtime, these clients are named beside the figure.
            let by_client = downtime.by_client((SimTime::ZERO, self.end), self.view.plan);
            if let Some(apart) = by_client.iter().find(|row| row.is_apart)
                && downtime.outages().is_empty()
            {
                clauses.push(format!("group {} had no downtime, apart from {apart}", name()));
            }
        }
        for (names, state) in [
            (never_online, "never came online"),
            (offline, "ended the run offline"),
            (unreachable, "ended the run online, but out of the reach of all clients"),
            (partly_online, "ended the run partly online, with all that clients need"),
            (
                lossy,
                "served through packet loss or delay, which is downtime only if it stops a workload of connections",
            ),
        ] {
            if !names.is_empty() {
                let noun = if names.len() == 1 { "group" } else { "groups" };
                clauses.push(format!("{noun} {} {state}", names.join(", ")));
            }
        }
        if let Some(overlap) = self.observed.overlap {
            let group = group_key(self.group_name(self.observed.group(overlap.group)));
            clauses.push(format!("group \"{group}\" was online on two nodes at {}", overlap.at));
        }
        let access = &self.view.world.clusters()[self.cluster.index()].access;
        if let Some(host) = access.separated_bystander {
            clauses.push(format!(
                "a partition cut {} off from a node, which is downtime only if a group lists it in `clients`",
                self.view.plan.name_of(host)
            ));
        }
        // The downtime looks far too short to a reader who meant to isolate the node.
        if let Some(halt) = self.observed.halt_while_serving {
            let name = |node| self.view.plan.name_of(self.plan.host(node));
            clauses.push(format!(
                "clients still reached {} while it was cut off from {}, so the downtime counts \
                 from its halt at {}",
                name(halt.node),
                name(halt.peer),
                halt.at
            ));
        }
        if clauses.is_empty() {
            return;
        }
        out.warnings.push(format!("cluster {}: {}", self.plan.name, clauses.join("; ")));
    }

    /// Makes the downtime of the groups that have served count as zero if they had no outage.
    fn mark_examined(&self, out: &mut Readings) {
        let (served, others): (Vec<_>, Vec<_>) = self
            .observed
            .groups
            .iter()
            .partition(|group| self.downtime_of(group).first_served().is_some());
        for group in &served {
            out.examined(&GROUP_DOWNTIME, &[self.name, &slug(self.group_name(group))]);
        }
        if !served.is_empty() && !others.iter().any(|group| self.is_wanted(group)) {
            out.examined(&DOWNTIME, &[self.name]);
        }
    }

    fn downtime_of(&self, group: &GroupHistory) -> &Downtime<'_> {
        &self.downtimes[usize::from(group.id.0)]
    }

    fn group_name(&self, group: &GroupHistory) -> &str {
        &self.plan.config.groups[usize::from(group.id.0)].name
    }

    fn is_wanted(&self, group: &GroupHistory) -> bool {
        let world = self.view.world;
        group.is_wanted(&world.clusters()[self.cluster.index()], world)
    }
}
