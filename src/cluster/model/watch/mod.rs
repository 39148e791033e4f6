//! The oracle for clusters. It tracks group ownership, the causes of outages, checkpoint losses and
//! invariant violations. The metrics derived from these are in [`super::measures`].

mod exports;
mod invariants;
mod key_parts;
mod keys;
mod look;
mod narrator;
mod oracles;
mod state;
mod words;

use super::conditions::ExpectedQuirks;
use crate::model::news::ClusterNews;
use crate::model::plan::{ClusterPlan, ClusterPlanExt};
use invariants::Invariants;
use keys::Keys;
use look::{BrokenRule, ClusterLook, Outside};
use words::{gave_up, halted, overwrites};

pub use keys::Loss;
pub(super) use narrator::narrator;
pub(super) use state::{lane, state};

use crate::model::ClusterWorld;
use crate::model::measures::{OfCluster, nodes_of};
use crate::model::now::{group_online, is_wanted, name_of, resource};
use crate::{ClusterError, GroupId, NodeId, ResourceId, ResourceState, Sighting};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{Audience, HostRef, Plan, Witness};
use winstorm_sim::shared::Violation;
use winstorm_sim::{Happening, What, World};

/// The maximum number of outages recorded per group.
const ABSENCES_MAX: usize = 65_536;

/// The observed state of a group.
#[derive(Clone, Default, Debug)]
struct GroupWatch {
    name: String,
    online: bool,
    /// The current outage. `None` if the group is online or never was.
    down: Option<Absence>,
    absences: Vec<Absence>,
}

/// A period during which a previously online group was not online.
#[derive(Clone, Debug)]
pub struct Absence {
    pub from: SimTime,
    until: SimTime,
    /// The event that started the outage.
    pub why: String,
    /// A description of the resource that a node gave up on during the outage, and why.
    pub gave_up: Option<String>,
}

impl Absence {
    /// Returns the length of the overlap between the outage and an interval.
    fn within(&self, (from, until): (SimTime, SimTime)) -> SimDuration {
        let (from, until) = (self.from.max(from), self.until.min(until));
        if until > from { until.since(from) } else { SimDuration::ZERO }
    }
}

/// The observed state of one cluster.
#[derive(Debug, Default)]
pub struct SiteWatch {
    groups: Vec<GroupWatch>,
    keys: Keys,
    /// Timeline lines that have not been emitted yet.
    notes: Vec<String>,
    untold: Vec<OfCluster>,
    invariants: Invariants,
}

/// The oracle that observes all clusters of a run.
#[derive(Debug)]
pub struct ClusterWatch {
    plan: Arc<Plan>,
    /// The cluster index and node ID of each host that is a node, indexed by host.
    nodes: Vec<Option<(usize, NodeId)>>,
    /// The node names of each cluster.
    names: Vec<Vec<String>>,
    pub sites: Vec<SiteWatch>,
}

pub(super) fn witness(plan: &Arc<Plan>) -> Option<Box<dyn Witness>> {
    let (sites, names) =
        (plan.clusters().iter().map(SiteWatch::new).collect(), look::names_of_nodes(plan));
    Some(Box::new(ClusterWatch { plan: plan.clone(), nodes: nodes_of(plan)?, names, sites }))
}

impl Witness for ClusterWatch {
    fn happened(&mut self, happening: &Happening<'_>, world: &World, out: &mut dyn Audience) {
        let host = HostRef(happening.host.0);
        let Some((site, node)) = self.nodes[host.index()] else { return };
        if let Some(&ClusterNews::Answer { request, error }) = happening.what.news() {
            return out.came_of(request, &|| Some(format!("refused: {}", ClusterError(error?))));
        }
        let (watch, now) = self.site(site, happening.at, world);
        watch.invariants.take(now.at, happening.what, node, now.plan, &now);
        watch.happened(happening.what, node, &now);
        watch.keys.happened(node, happening.what, &now);
        for text in watch.notes.drain(..).chain(watch.keys.notes.drain(..)) {
            out.note(host, text);
        }
        watch.tell(host, out);
    }

    fn settled(&mut self, at: SimTime, _: Option<HostRef>, world: &World, _: &mut dyn Audience) {
        for site in 0..self.sites.len() {
            let (watch, now) = self.site(site, at, world);
            watch.keys.look(&now);
        }
    }

    fn end(
        &mut self,
        at: SimTime,
        world: &World,
        out: &mut dyn Audience,
    ) -> Vec<ExpectationResult> {
        for site in 0..self.sites.len() {
            let (watch, now) = self.site(site, at, world);
            watch.invariants.end(at, now.plan, &now);
            watch.keys.end(&now);
            let groups = (0..watch.groups.len() as u16).map(GroupId);
            let wanted = groups.filter(|&group| is_wanted(group, now.site, world));
            watch.untold.extend(wanted.map(OfCluster::StillWanted));
            let breaches = watch.invariants.breaches.iter();
            watch.untold.extend(breaches.map(|one| OfCluster::Broken(one.name, one.quirk)));
            watch.tell(now.plan.hosts[0], out);
        }
        self.breaches()
    }

    fn cause(&self, happening: &Happening<'_>, host: &str) -> Option<String> {
        let (site, _) = self.nodes[happening.host.0 as usize]?;
        Some(words::cause(happening.what.news()?, host, &self.plan.clusters()[site].config))
    }

    fn shows_registry(&self, host: HostRef) -> bool {
        self.nodes[host.index()].is_some()
    }

    fn exports(&self, world: &World) -> Vec<(&'static str, String, Vec<u8>)> {
        let mut files = Vec::new();
        (0..self.sites.len()).for_each(|n| exports::checkpoints(&self.plan, world, n, &mut files));
        files.into_iter().map(|(name, bytes)| ("checkpoints", name, bytes)).collect()
    }
}

impl ClusterWatch {
    fn site<'a>(
        &'a mut self,
        n: usize,
        at: SimTime,
        world: &'a World,
    ) -> (&'a mut SiteWatch, Outside<'a>) {
        let (plan, site) = (&self.plan.clusters()[n], &world.clusters()[n]);
        (&mut self.sites[n], Outside { at, plan, names: &self.names[n], site, world })
    }

    /// Returns the violations that the scenario does not expect, as failed expectations.
    fn breaches(&self) -> Vec<ExpectationResult> {
        let mut results: Vec<ExpectationResult> = Vec::new();
        for (index, watch) in self.sites.iter().enumerate() {
            for breach in &watch.invariants.breaches {
                if breach.quirk.is_some_and(|quirk| self.is_expected(index, quirk)) {
                    continue;
                }
                let name = format!("{}: {}", self.plan.clusters()[index].name, breach.name);
                if results.iter().any(|result| result.name == name) {
                    continue;
                }
                let quirk = breach.quirk.map_or(String::new(), |quirk| format!(" ({quirk})"));
                let what = format!("{}{quirk}", breach.detail);
                results.push(ExpectationResult::broken(name, breach.name, breach.at, what));
            }
        }
        results
    }

    fn is_expected(&self, site: usize, quirk: &str) -> bool {
        let mut all = self.plan.expects.iter().flat_map(|expect| expect.condition.facts.of());
        all.any(|ExpectedQuirks(cluster, quirks)| {
            cluster.index() == site && quirks.iter().any(|known| known == quirk)
        })
    }
}

impl SiteWatch {
    fn new(plan: &ClusterPlan) -> SiteWatch {
        let group = |name: &str| GroupWatch { name: name.into(), ..GroupWatch::default() };
        let groups = plan.config.groups.iter().map(|config| group(&config.name)).collect();
        SiteWatch { groups, keys: Keys::new(&plan.config), ..SiteWatch::default() }
    }

    /// Returns a group's longest continuous outage within an interval, together with its length in
    /// that interval.
    pub fn longest_absence(
        &self,
        group: GroupId,
        stretch: (SimTime, SimTime),
    ) -> Option<(SimDuration, &Absence)> {
        let group = self.groups.get(usize::from(group.0))?;
        let all = group.absences.iter().chain(&group.down);
        let lengths = all.map(|absence| (absence.within(stretch), absence));
        lengths.filter(|(length, _)| !length.is_zero()).max_by_key(|(length, _)| *length)
    }

    /// Returns `true` if the group has ever been online.
    pub fn was_online(&self, group: GroupId) -> bool {
        let watch = self.groups.get(usize::from(group.0));
        watch.is_some_and(|group| group.online || group.down.is_some())
    }

    /// Returns the invariant violations within an interval.
    pub fn breaches(&self, (from, until): (SimTime, SimTime)) -> impl Iterator<Item = &BrokenRule> {
        let all = self.invariants.breaches.iter();
        all.filter(move |breach| breach.at >= from && breach.at <= until)
    }

    /// Returns the losses of checkpointed key changes within an interval, for the resource `of` or
    /// for all resources.
    pub fn lost(
        &self,
        of: Option<ResourceId>,
        (from, until): (SimTime, SimTime),
    ) -> impl Iterator<Item = &Loss> {
        let within = move |loss: &&Loss| {
            loss.at >= from && loss.at <= until && of.is_none_or(|of| loss.resource == of)
        };
        self.keys.losses.iter().filter(within)
    }

    fn happened(&mut self, what: What, node: NodeId, now: &Outside) {
        match (what, what.news()) {
            (_, Some(&ClusterNews::Down(why))) => {
                self.notes.extend(why.map(|why| format!("cluster service ends: {}", halted(why))));
                self.look_at_groups(what, node, now);
            }
            (What::Down(how), _) => {
                self.look_at_groups(what, node, now);
                // The host's service ended just before this event, so record the host going down as
                // the real cause.
                for absence in self.groups.iter_mut().filter_map(|group| group.down.as_mut()) {
                    if absence.from == now.at {
                        absence.why = format!("{} {}", now.node(node), how.words());
                    }
                }
            }
            (What::VolumeChecked { status }, _) => {
                self.notes.push(format!("volume checked: chkdsk ends with {status}"));
            }
            (What::ReservationLost, _) => self.notes.push("loses a reservation".into()),
            (What::Violated(Violation::TwoWriters { disk, nodes: [last, _] }), _) => {
                self.notes.push(overwrites(disk, now.node(NodeId(last.0 + 1))));
            }
            (_, Some(&ClusterNews::Observed(observation))) => {
                self.observed(what, node, observation, now)
            }
            _ => {}
        }
    }

    fn tell(&mut self, host: HostRef, out: &mut dyn Audience) {
        for found in self.untold.drain(..).chain(self.keys.untold.drain(..)) {
            out.tell(host, What::told(&found));
        }
    }

    fn observed(&mut self, what: What, node: NodeId, observation: Sighting, now: &Outside) {
        let &Outside { at, site, world, .. } = now;
        match observation {
            Sighting::Formed => self.notes.push("forms the cluster".into()),
            Sighting::Joined => self.notes.push("joins the cluster".into()),
            Sighting::ArbitrationEnded { won } => {
                let how = if won { "wins" } else { "loses" };
                self.notes.push(format!("{how} the arbitration for the quorum"));
            }
            Sighting::GroupTaken(group) => {
                let Some(watch) = self.groups.get_mut(usize::from(group.0)) else { return };
                let awaited = !watch.online && is_wanted(group, site, world);
                self.untold.push(OfCluster::Taken { group, awaited });
                self.notes.push(format!("owns {}", watch.name));
                self.look_at_group(what, node, group, now);
            }
            Sighting::GroupGiven(group) => self.look_at_group(what, node, group, now),
            // The groups' resources may have been deleted, created or moved between groups.
            Sighting::Reloaded => self.look_at_groups(what, node, now),
            Sighting::Resource { resource: id, state } => {
                if state == ResourceState::Failed {
                    self.notes.push(format!("{} has failed", name_of(id, site, world)));
                }
                if let Some(config) = resource(id, site, world) {
                    self.look_at_group(what, node, config.group, now);
                }
            }
            Sighting::GaveUp { resource: id, why } => {
                let text = format!("{}: {}", name_of(id, site, world), gave_up(why));
                let group = resource(id, site, world).map(|config| usize::from(config.group.0));
                let group = group.and_then(|group| self.groups.get_mut(group));
                if let Some(absence) = group.and_then(|group| group.down.as_mut()) {
                    let node = now.node(node);
                    absence.gave_up = Some(format!("{node} gave up {text} (at {at})"));
                }
                self.notes.push(format!("gives up {text}"));
            }
            _ => {}
        }
    }

    fn look_at_groups(&mut self, what: What, node: NodeId, now: &Outside) {
        for group in 0..self.groups.len() as u16 {
            self.look_at_group(what, node, GroupId(group), now);
        }
    }

    /// Updates a group's online state, and records the start or end of an outage.
    fn look_at_group(&mut self, what: What, node: NodeId, group: GroupId, now: &Outside) {
        let &Outside { at, site, world, .. } = now;
        let online = group_online(group, site, world);
        let owner = site.owner(group);
        let Some(watch) = self.groups.get_mut(usize::from(group.0)) else { return };
        self.untold.push(OfCluster::Owner(group, owner));
        if online == watch.online {
            return;
        }
        watch.online = online;
        self.untold.push(OfCluster::Online(group, online));
        if !online {
            let node = now.node(node);
            let why = match (what, what.news()) {
                (What::Down(how), _) => format!("{node} {}", how.words()),
                (_, Some(&ClusterNews::Down(_))) => format!("the cluster service of {node} ends"),
                (_, Some(&ClusterNews::Observed(Sighting::Resource { resource, state }))) => {
                    let resource = name_of(resource, site, world);
                    match state {
                        ResourceState::Failed => format!("{resource} has failed on {node}"),
                        _ => format!("{resource} goes offline on {node}"),
                    }
                }
                (_, Some(&ClusterNews::Observed(Sighting::GroupGiven(_)))) => {
                    format!("{node} gives it away")
                }
                _ => "it has other resources".into(),
            };
            self.notes.push(format!("{} is not online any more", watch.name));
            watch.down = Some(Absence { from: at, until: SimTime::MAX, why, gave_up: None });
            return;
        }
        self.notes.push(format!("{} is online", watch.name));
        let over = watch.down.take().filter(|_| watch.absences.len() < ABSENCES_MAX);
        watch.absences.extend(over.map(|absence| Absence { until: at, ..absence }));
    }
}
