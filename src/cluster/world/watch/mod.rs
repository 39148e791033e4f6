//! What is true of clusters: who owns what, why groups were away, what checkpoints lost, which rules were
//! broken. What is measured of that stands in [`super::measures`].

mod exports;
mod invariants;
mod key_parts;
mod keys;
mod look;
mod oracles;
mod words;

use super::conditions::Expected as ExpectedQuirks;
use crate::cluster::world::news::ClusterNews;
use crate::cluster::world::plan::ClusterPlan;
use invariants::{Breach, Invariants};
use keys::Keys;
use words::{gave_up, halted};

pub use keys::Loss;

use crate::base::{SimDuration, SimTime};
use crate::cluster::world::measures::{OfCluster, nodes_of};
use crate::cluster::world::now::{group_online, is_wanted, name_of, resource};
use crate::cluster::world::{ClusterSite, ClusterWorld};
use crate::cluster::{ClusterError, GroupId, NodeId, Observation, ResourceId, ResourceState};
use crate::measure::{ExpectationResult, Expected, Verdict};
use crate::scenario::{Audience, HostRef, Plan, Witness};
use crate::sim::shared::Violation;
use crate::sim::{Happening, What, World};
use std::sync::Arc;

/// Times a group was away that are remembered.
const ABSENCES_MAX: usize = 65_536;

/// A group as watched.
#[derive(Clone, Debug)]
struct GroupWatch {
    name: String,
    online: bool,
    /// The time it is not, if it ever was.
    down: Option<Absence>,
    absences: Vec<Absence>,
}

/// A time in which a group that had been online was not.
#[derive(Clone, Debug)]
pub struct Absence {
    pub from: SimTime,
    until: SimTime,
    /// What began it.
    pub why: String,
    /// Which resource was given up meanwhile, by whom and why.
    pub gave_up: Option<String>,
}

impl Absence {
    /// How long it was within a stretch.
    fn within(&self, (from, until): (SimTime, SimTime)) -> SimDuration {
        let (from, until) = (self.from.max(from), self.until.min(until));
        if until > from { until.since(from) } else { SimDuration::ZERO }
    }
}

/// One cluster as watched.
#[derive(Debug)]
pub struct SiteWatch {
    groups: Vec<GroupWatch>,
    keys: Keys,
    names: Vec<String>,
    /// What was found, until it is told.
    untold: Vec<OfCluster>,
    invariants: Invariants,
}

/// All clusters of a run as watched.
#[derive(Debug)]
pub struct ClusterWatch {
    plan: Arc<Plan>,
    /// By host: its cluster and its number, for nodes.
    nodes: Vec<Option<(usize, NodeId)>>,
    pub sites: Vec<SiteWatch>,
}

pub(super) fn witness(plan: &Arc<Plan>) -> Option<Box<dyn Witness>> {
    let names = |cluster: &ClusterPlan| {
        cluster.hosts.iter().map(|host| plan.hosts[host.index()].name.clone()).collect()
    };
    let sites = plan.clusters().iter().map(|c| SiteWatch::new(c, names(c))).collect();
    Some(Box::new(ClusterWatch { plan: plan.clone(), nodes: nodes_of(plan)?, sites }))
}

impl Witness for ClusterWatch {
    fn happened(&mut self, happening: &Happening<'_>, world: &World, out: &mut dyn Audience) {
        let host = HostRef(happening.host.0);
        let Some((site, node)) = self.nodes[host.index()] else { return };
        if let Some(&ClusterNews::Answer { request, error }) = happening.what.news() {
            return out.came_of(request, &|| Some(format!("refused: {}", ClusterError(error?))));
        }
        let plan = &self.plan.clusters()[site];
        let there = &world.clusters()[site];
        let watch = &mut self.sites[site];
        watch.invariants.happened(happening, node, (plan, &watch.names), there, world);
        let mut notes = Vec::new();
        watch.happened(happening, node, (there, world), &mut notes);
        watch.keys.happened(happening.at, node, happening.what, (there, world), &mut notes);
        notes.into_iter().for_each(|text| out.note(host, text));
        watch.tell(host, out);
    }

    fn settled(&mut self, at: SimTime, _: Option<HostRef>, world: &World, _: &mut dyn Audience) {
        for (watch, site) in self.sites.iter_mut().zip(world.clusters()) {
            watch.keys.look(at, (site, world));
        }
    }

    fn end(
        &mut self,
        at: SimTime,
        world: &World,
        out: &mut dyn Audience,
    ) -> Vec<ExpectationResult> {
        let there = self.sites.iter_mut().zip(self.plan.clusters()).zip(world.clusters());
        for ((watch, plan), site) in there {
            watch.invariants.end(at, (plan, &watch.names), site, world);
            watch.keys.end(at);
            let groups = (0..watch.groups.len() as u16).map(GroupId);
            let wanted = groups.filter(|&group| is_wanted(group, site, world));
            watch.untold.extend(wanted.map(OfCluster::StillWanted));
            let breaches = watch.invariants.breaches.iter();
            watch.untold.extend(breaches.map(|one| OfCluster::Broken(one.name, one.quirk)));
            watch.tell(plan.hosts[0], out);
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
    /// Breaches that the scenario does not expect, as failed expectations.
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
                let detail = format!("broken at {}: {}{quirk}", breach.at, breach.detail);
                let (kind, verdict) = (Expected::Always, Verdict::Fail);
                results.push(ExpectationResult { name, kind, verdict, detail });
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
    fn new(plan: &ClusterPlan, names: Vec<String>) -> SiteWatch {
        let group = |name: &str| GroupWatch {
            name: name.to_string(),
            online: false,
            down: None,
            absences: Vec::new(),
        };
        SiteWatch {
            groups: plan.config.groups.iter().map(|config| group(&config.name)).collect(),
            keys: Keys::new(&plan.config, names.clone()),
            names,
            untold: Vec::new(),
            invariants: Invariants::default(),
        }
    }

    /// The longest time within a stretch during which a group was not online, without a break, and how long
    /// it was there.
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

    /// Whether a group was online at some time.
    pub fn was_online(&self, group: GroupId) -> bool {
        let watch = self.groups.get(usize::from(group.0));
        watch.is_some_and(|group| group.online || group.down.is_some())
    }

    /// Rules that were broken within a stretch.
    pub fn breaches(&self, (from, until): (SimTime, SimTime)) -> impl Iterator<Item = &Breach> {
        let all = self.invariants.breaches.iter();
        all.filter(move |breach| breach.at >= from && breach.at <= until)
    }

    /// What was lost of checkpointed keys within a stretch.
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

    fn happened(
        &mut self,
        happening: &Happening,
        node: NodeId,
        (site, world): (&ClusterSite, &World),
        notes: &mut Vec<String>,
    ) {
        let at = happening.at;
        match (happening.what, happening.what.news()) {
            (_, Some(&ClusterNews::Down(why))) => {
                notes.extend(why.map(|why| format!("cluster service ends: {}", halted(why))));
                self.look_at_groups(happening, node, (site, world), notes);
            }
            (What::Down(how), _) => {
                self.look_at_groups(happening, node, (site, world), notes);
                // Its service has ended a moment before: this is why.
                for absence in self.groups.iter_mut().filter_map(|group| group.down.as_mut()) {
                    if absence.from == at {
                        absence.why = format!("{} {}", name(&self.names, node), how.words());
                    }
                }
            }
            (What::VolumeChecked { status }, _) => {
                notes.push(format!("volume checked: chkdsk ends with {status}"));
            }
            (What::ReservationLost, _) => notes.push("loses a reservation".into()),
            (What::Violated(Violation::TwoWriters { disk, nodes: [last, _] }), _) => {
                let last = name(&self.names, NodeId(last.0 + 1));
                notes
                    .push(format!("writes on disk {:08X}, which {last} has mounted since", disk.0));
            }
            (_, Some(&ClusterNews::Observed(observation))) => {
                self.observed(happening, node, observation, (site, world), notes);
            }
            _ => {}
        }
    }

    fn tell(&mut self, host: HostRef, out: &mut dyn Audience) {
        for found in self.untold.drain(..).chain(self.keys.untold.drain(..)) {
            out.tell(host, What::told(&found));
        }
    }

    fn observed(
        &mut self,
        happening: &Happening,
        node: NodeId,
        observation: Observation,
        (site, world): (&ClusterSite, &World),
        notes: &mut Vec<String>,
    ) {
        let at = happening.at;
        match observation {
            Observation::Formed => notes.push("forms the cluster".into()),
            Observation::Joined => notes.push("joins the cluster".into()),
            Observation::ArbitrationEnded { won } => {
                let how = if won { "wins" } else { "loses" };
                notes.push(format!("{how} the arbitration for the quorum"));
            }
            Observation::GroupTaken(group) => {
                let Some(watch) = self.groups.get_mut(usize::from(group.0)) else { return };
                let awaited = !watch.online && is_wanted(group, site, world);
                self.untold.push(OfCluster::Taken { group, awaited });
                notes.push(format!("owns {}", watch.name));
                self.look_at_group(happening, node, group, (site, world), notes);
            }
            Observation::GroupGiven(group) => {
                self.look_at_group(happening, node, group, (site, world), notes);
            }
            // Its resources may be others now: deleted, new, or moved here from another group.
            Observation::Reloaded => self.look_at_groups(happening, node, (site, world), notes),
            Observation::Resource { resource: id, state } => {
                if state == ResourceState::Failed {
                    notes.push(format!("{} has failed", name_of(id, site, world)));
                }
                if let Some(config) = resource(id, site, world) {
                    self.look_at_group(happening, node, config.group, (site, world), notes);
                }
            }
            Observation::GaveUp { resource: id, why } => {
                let text = format!("{}: {}", name_of(id, site, world), gave_up(why));
                let group = resource(id, site, world).map(|config| usize::from(config.group.0));
                let group = group.and_then(|group| self.groups.get_mut(group));
                if let Some(absence) = group.and_then(|group| group.down.as_mut()) {
                    let node = name(&self.names, node);
                    absence.gave_up = Some(format!("{node} gave up {text} (at {at})"));
                }
                notes.push(format!("gives up {text}"));
            }
            _ => {}
        }
    }

    fn look_at_groups(
        &mut self,
        happening: &Happening,
        node: NodeId,
        (site, world): (&ClusterSite, &World),
        notes: &mut Vec<String>,
    ) {
        for group in 0..self.groups.len() as u16 {
            self.look_at_group(happening, node, GroupId(group), (site, world), notes);
        }
    }

    /// Whether a group is online now, and what follows from that.
    fn look_at_group(
        &mut self,
        happening: &Happening,
        node: NodeId,
        group: GroupId,
        (site, world): (&ClusterSite, &World),
        notes: &mut Vec<String>,
    ) {
        let at = happening.at;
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
            let node = name(&self.names, node);
            let why = match (happening.what, happening.what.news()) {
                (What::Down(how), _) => format!("{node} {}", how.words()),
                (_, Some(&ClusterNews::Down(_))) => format!("the cluster service of {node} ends"),
                (_, Some(&ClusterNews::Observed(Observation::Resource { resource, state }))) => {
                    let resource = name_of(resource, site, world);
                    match state {
                        ResourceState::Failed => format!("{resource} has failed on {node}"),
                        _ => format!("{resource} goes offline on {node}"),
                    }
                }
                (_, Some(&ClusterNews::Observed(Observation::GroupGiven(_)))) => {
                    format!("{node} gives it away")
                }
                _ => "it has other resources".into(),
            };
            notes.push(format!("{} is not online any more", watch.name));
            watch.down = Some(Absence { from: at, until: SimTime::MAX, why, gave_up: None });
            return;
        }
        notes.push(format!("{} is online", watch.name));
        let over = watch.down.take().filter(|_| watch.absences.len() < ABSENCES_MAX);
        watch.absences.extend(over.map(|absence| Absence { until: at, ..absence }));
    }
}

fn name(names: &[String], node: NodeId) -> &str {
    names.get(usize::from(node.0).wrapping_sub(1)).map_or("?", String::as_str)
}
