//! Computes the metrics, charts and lanes of clusters from the history. The metrics are defined in
//! [`super::catalogue`].

use super::catalogue::{
    ARBITRATE, BROKEN, DETECT, DOWNTIME, DOWNTIME_SHARE, GROUP_DOWNTIME, LOST_CHANGES,
    OF_GROUP_DOWNTIME, ONLINE, QUIRK, RECOVERY_POINT, TOTAL_DOWNTIME, VIOLATIONS,
};
use super::groups::OutageCause;
use super::invariants::violations_in;
use super::recorder::ClusterHistory;
use super::{Downtime, GroupHistory, ObservedCluster, Outage};
use crate::host::access::Client;
use crate::host::admin::ClusterWorld;
use crate::host::current::GroupState;
use crate::keys::describe::{display_name, lane_name};
use crate::keys::facts::checkpointed_keys;
use crate::keys::plan::{CLUSTER_GROUP_NAME, ClusterPlan, ClusterPlanExt, ClusterRef, group_key};
use crate::machines::profile::{ClusterProfile, ClusterVersion};
use crate::machines::wire::{GroupId, ResourceId};
use std::cmp::Reverse;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::metrics::catalogue::{YES_OR_NO, role_series_name};
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::metrics::distribution::{Distribution, WaitEnd};
use winstorm_scenario::metrics::{
    ClusteredService, Excuse, Failover, HarmKind, HarmLog, Heading, Headline, LaneText, LaneTone,
    LostChanges, Readings, Subject, TimeLane, TrackedValue, ValueLoss,
};
use winstorm_scenario::{Approximation, Plan, View, VirtualServerRef};

/// The most lanes that show a group as some of its clients experienced it.
const CLIENT_LANES_MAX: usize = 3;

/// Adds the metrics, charts, lanes and warnings of each cluster in a run that ended at `end`.
pub(crate) fn measure(end: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<ClusterHistory>() else { return };
    for (cluster, observed) in (0..).map(ClusterRef).zip(&history.clusters) {
        let plan = view.plan.cluster(cluster);
        let name = name_in_metrics(view.plan, plan);
        let site = &view.world.clusters()[cluster.index()];
        let downtimes = observed
            .groups
            .iter()
            .map(|group| observed.downtime(group.id, end, site, view))
            .collect();
        let measurement = Measurement { cluster, plan, name, observed, downtimes, end, view };
        measurement.warnings(out);
        let mut virtual_servers = measurement.virtual_servers_by_group();
        for group in &observed.groups {
            measurement.downtime(group, out);
            let own_servers = virtual_servers.remove(&group.id).unwrap_or_default();
            out.services.push(measurement.service(group, own_servers));
            measurement.failovers(group, out);
            out.resource_lanes.push(measurement.own_lane(group));
            out.resource_lanes.extend(measurement.client_lanes(group));
        }
        measurement.totals(out);
        measurement.log_lost_changes(out);
        measurement.mark_examined(out);
        measurement.headlines(out);
        measurement.replication(out);
        // A report has room for only the first charts, and its overview shows the owners too.
        for group in &observed.groups {
            measurement.owner_chart(group, out);
        }
        measurement.track_value(out);
        measurement.assumptions(out);
    }
}

/// Returns the results that depend on a guess, or on something that is not simulated.
pub(crate) fn approximations(plan: &Plan) -> Vec<Approximation> {
    let mut approximations = nt40_approximations(plan);
    for cluster in plan.clusters() {
        let metrics = incomplete_downtimes(plan, cluster);
        if !metrics.is_empty() {
            approximations.push(Approximation {
                hosts: cluster.hosts.clone(),
                reason: "parts of the cluster are not simulated",
                metrics,
                conditions: &["downtime", "group_online"],
            });
        }
    }
    approximations
}

/// Returns the results that depend on the number of heartbeats that an NT 4.0 node may miss, which
/// is not published. A scenario that changes the number makes no such assumption.
fn nt40_approximations(plan: &Plan) -> Vec<Approximation> {
    let assumed = ClusterProfile::new(ClusterVersion::Nt40, 0);
    let is_assumed = |cluster: &&ClusterPlan| {
        let profile = &cluster.config.profile;
        (profile.version, profile.node_lost_after) == (assumed.version, assumed.node_lost_after)
    };
    let approximation = |cluster: &ClusterPlan| Approximation {
        hosts: cluster.hosts.clone(),
        reason: "NT 4.0 timeout assumed",
        // The name of a metric omits the cluster if there is only one.
        metrics: vec![
            "cluster.detection_time".into(),
            format!("cluster.{}.detection_time", cluster.name),
        ],
        conditions: &[],
    };
    plan.clusters().iter().filter(is_assumed).map(approximation).collect()
}

/// Returns the names of the downtime metrics that cover a group with `not_simulated`.
fn incomplete_downtimes(plan: &Plan, cluster: &ClusterPlan) -> Vec<String> {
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
pub(super) fn name_in_metrics<'a>(plan: &Plan, cluster: &'a ClusterPlan) -> &'a str {
    if plan.clusters().len() > 1 { &cluster.name } else { "" }
}

/// One cluster at the end of a run.
pub(super) struct Measurement<'a> {
    cluster: ClusterRef,
    pub plan: &'a ClusterPlan,
    /// The cluster's part of metric names.
    pub name: &'a str,
    pub observed: &'a ObservedCluster,
    /// Indexed by group.
    downtimes: Vec<Downtime<'a>>,
    pub end: SimTime,
    pub view: &'a View<'a>,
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
        let lengths = Distribution::of_periods(&periods, self.end);
        let title = format!("{title} unavailable");
        let log = HarmLog::of_periods(HarmKind::Downtime, title, periods.clone(), self.end);
        out.harm.push(log.measured_by(GROUP_DOWNTIME.named(&[self.name, &slug(name)])));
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
        let mut outages_by_host = SortedMap::new();
        let mut other_outages = Vec::new();
        for experience in &downtime.experiences {
            // Only programs need the phases, and the clients of an experience share them.
            let mut outages = None;
            let mut others = Vec::new();
            for &client in &experience.clients {
                if let Client::Named { host, port: Some(_) } = downtime.client_set.clients[client] {
                    let with_phases = |outage| self.observed.with_phases(outage, self.end);
                    let all = || Vec::from_iter(experience.outages.iter().map(with_phases));
                    outages_by_host.insert(host, outages.get_or_insert_with(all).clone());
                } else {
                    others.push(client);
                }
            }
            if !others.is_empty() {
                let outages =
                    experience.outages.iter().map(|own| self.observed.without_phases(own));
                other_outages.push((others, outages.collect()));
            }
        }
        let outages = downtime.outages();
        let server = downtime.server().filter(|_| downtime.open_outage().is_none());
        let world = self.view.world;
        let access = &world.clusters()[self.cluster.index()].access;
        let is_stranded =
            |cohort| !self.plan.config.node_ids().any(|node| access.reaches(cohort, node, world));
        ClusteredService {
            has_stranded_clients: access.cohorts(group.id).iter().any(is_stranded),
            cluster: self.plan.name.clone(),
            name: group_key(self.group_name(group)).into(),
            is_built_in: self.group_name(group) == CLUSTER_GROUP_NAME,
            has_users: self.has_users(group),
            virtual_servers,
            not_simulated: self.plan.not_simulated[usize::from(group.id.0)].clone(),
            first_served: downtime.first_served(),
            served_by: server.map(|node| self.plan.host(node)),
            ran_twice: self.observed.split_brains.iter().any(|split| split.group == group.id),
            lost_data: self.lost_data(group),
            lost_data_caveats: self.lost_data_caveats(group),
            downtime_metric: GROUP_DOWNTIME.named(&[self.name, &slug(self.group_name(group))]),
            outages: outages.iter().map(|outage| self.observed.without_phases(outage)).collect(),
            outages_by_host,
            other_outages,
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

    /// Returns `false` for the Cluster Group, unless the scenario names clients for that group itself.
    fn has_users(&self, group: &GroupHistory) -> bool {
        let clients = self.downtime_of(group).client_set;
        self.group_name(group) != CLUSTER_GROUP_NAME
            || !self.plan.listed_clients[usize::from(group.id.0)].is_empty()
            || !clients.workloads.is_empty() && !clients.is_assumed()
    }

    /// Logs the lost registry changes, so that each loss is an incident of its own.
    fn log_lost_changes(&self, out: &mut Readings) {
        let mut losses = Vec::new();
        for loss in &self.observed.keys.losses {
            let (first, last) = loss.changed;
            let is_edit =
                first == last && self.view.plan.steps.iter().any(|step| step.is_at(first));
            let is_undone_edit = is_edit && self.is_planned_restart(loss.resource, first, loss.at);
            losses.push(LostChanges {
                at: loss.at,
                made: first..=last,
                count: loss.count,
                is_undone_edit,
            });
        }
        out.harm.push(HarmLog::of_lost_changes(LOST_CHANGES.named(&[self.name]), losses));
    }

    /// Returns whether the group of `resource` was out at `at` because a step had moved it or taken it
    /// offline. The step at `edited` has done neither.
    fn is_planned_restart(&self, resource: ResourceId, edited: SimTime, at: SimTime) -> bool {
        /// The time within which a cluster acts on a request, which may need an update of all nodes.
        const REACTION_MAX: SimDuration = SimDuration::from_secs(5);

        let id = self.plan.resource(resource).group;
        let group = self.observed.groups.iter().find(|group| group.id == id);
        let outage = group.and_then(|group| group.outages.iter().rfind(|outage| outage.from <= at));
        outage.is_some_and(|outage| {
            let has_caused = |time: SimTime| {
                time == outage.from
                    || time != edited && (time..time + REACTION_MAX).contains(&outage.from)
            };
            at <= outage.end()
                && matches!(outage.cause, OutageCause::ResourceOffline(_) | OutageCause::HandedOver)
                && self.view.plan.steps.iter().any(|step| step.times().any(has_caused))
        })
    }

    fn failovers(&self, group: &GroupHistory, out: &mut Readings) {
        if !self.has_users(group) {
            return;
        }
        let site = &self.view.world.clusters()[self.cluster.index()];
        for outage in self.downtime_of(group).failovers(site, self.view) {
            out.failovers.push(Failover {
                period: outage.period(),
                end: WaitEnd::fulfilled_if(outage.has_moved()),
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
            out.steps(&chart, &role_series_name(key, host), YES_OR_NO, points.collect());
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

    /// Returns the lane of `group` itself, which unlike those of its clients shows split brains.
    fn own_lane(&self, group: &GroupHistory) -> TimeLane {
        let mut lane = self.lane(group, "");
        for split in self.observed.split_brains.iter().filter(|split| split.group == group.id) {
            let hosts = split.nodes.iter().map(|node| self.view.plan.name_of(self.plan.host(node)));
            let description = LaneText::split_brain(&Vec::from_iter(hosts));
            lane.mark_trouble((split.from, split.until), &description, |_| true);
        }
        lane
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
                lane.set(change.at, tone, LaneText::on_owner(None, owner));
            } else if is_empty && change.state == GroupState::NotOnline(node) {
                lane.set(change.at, LaneTone::On, LaneText::on_owner(Some("empty"), owner));
            } else {
                let state = change.state.impediment().unwrap_or("not online");
                lane.set(change.at, LaneTone::Troubled, LaneText::on_owner(Some(state), owner));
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
            for &start in &group.starts {
                online_times.record_period(start, self.end);
            }
            for &length in &group.called_off {
                online_times.record_cut_short(length);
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
        for violation in violations_in(self.cluster, self.view) {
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
                let list = if downtime
                    .open_outage()
                    .is_some_and(|outage| self.observed.is_out_of_reach(&outage))
                {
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
                "served through packet loss or delay, which is downtime only if it stops a workload \
                 of connections",
            ),
        ] {
            if !names.is_empty() {
                let noun = if names.len() == 1 { "group" } else { "groups" };
                clauses.push(format!("{noun} {} {state}", names.join(", ")));
            }
        }
        if let Some(split) = self.observed.split_brains.first() {
            let group = group_key(self.group_name(self.observed.group(split.group)));
            clauses.push(format!("group \"{group}\" was online on two nodes at {}", split.from));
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
        clauses.extend(self.replica_warnings());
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

    pub(super) fn downtime_of(&self, group: &GroupHistory) -> &Downtime<'_> {
        &self.downtimes[usize::from(group.id.0)]
    }

    pub(super) fn group_name(&self, group: &GroupHistory) -> &str {
        &self.plan.config.groups[usize::from(group.id.0)].name
    }

    fn is_wanted(&self, group: &GroupHistory) -> bool {
        let world = self.view.world;
        group.is_wanted(&world.clusters()[self.cluster.index()], world)
    }
}
