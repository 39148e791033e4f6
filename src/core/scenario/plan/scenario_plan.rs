//! The plan: a fully resolved scenario, as plain data.
//!
//! A plan has no text left to interpret, uses indices instead of names, and has every default
//! filled in. An index always refers to a list of the same plan. Every list is in file order, so
//! the same file always produces the same plan.

use super::expectation::ExpectPlan;
use super::facts::{ConnectsToHost, PerformsLookups};
use super::fault::FaultPlan;
use super::installed::InstalledPlan;
use super::reliability::Reliability;
use super::step::StepPlan;
use super::swarm::SwarmPlan;
use super::workload::{ConnectsTo, ProbePlan, Workload, WorkloadPlan};
use crate::metrics::impact::Unread;
use crate::metrics::{Equipment, Note};
use crate::plugin::list::Plugins;
use crate::source::assumption::ImpactGuess;
use crate::source::scenario_source::ScenarioSource;
use crate::world::types::{BundlePlan, KbPlan, VaryPlan};
use crate::world::world_plan::WorldPlan;
use std::any::Any;
use std::path::PathBuf;
use std::sync::Arc;
use winstorm_base::{Shared, SimDuration, SimTime, SortedSet};
use winstorm_sim::HostId;

/// A scenario, fully expanded and checked. Clones share the [`Shared`] parts.
#[derive(Clone, Default, Debug)]
pub struct Plan {
    /// The plugins with which the scenario was loaded.
    pub plugins: Plugins,
    /// The scenario's title.
    pub title: String,
    /// The comment at the top of the file, without `#`, line by line.
    pub opening_comment: Vec<String>,
    /// The source text of the scenario file, followed by that of the included files.
    /// Empty if this plan is one of the variations that a
    /// sweep generates.
    pub text: String,
    /// The simulated duration of a run.
    pub duration: SimDuration,
    /// The seed used if the command line gives none.
    pub seed: u64,
    /// Whether the seed also determines the order of simultaneous events.
    pub shuffles_events: bool,
    /// The calendar time of 00:00 of the first day, in seconds since 1970. Hosts' clocks,
    /// captures and the timeline count from it.
    pub epoch_unix_s: u64,
    /// The network and its hosts.
    pub world: Shared<WorldPlan>,
    /// The services that plugins install.
    pub installed: Vec<InstalledPlan>,
    /// The workloads, which generate client activity.
    pub workloads: Vec<WorkloadPlan>,
    /// The faults to inject.
    pub faults: Vec<FaultPlan>,
    /// The rules for selecting a subset of the faults for each seed, if the scenario is a swarm.
    pub swarm: Option<SwarmPlan>,
    /// The actions of operators and users.
    pub steps: Vec<StepPlan>,
    /// The entries of the scenario file that each expand to several faults or steps.
    pub bundles: Vec<BundlePlan>,
    /// The probes, which record data beyond the standard metrics.
    pub probes: Vec<ProbePlan>,
    /// The expectations, which determine the verdict.
    pub expects: Vec<Arc<ExpectPlan>>,
    /// The conditions that triggers wait for, each as a `reach` expectation without a name.
    pub awaited: Vec<Arc<ExpectPlan>>,
    /// A digest of the source of all workloads, faults, steps and probes, and of all files read.
    pub source_digest: u64,
    /// The time of the change whose impact is to be analyzed, if any.
    pub impact_since: Option<SimTime>,
    /// Limitations that readers of the impact analysis need to know about.
    pub impact_caveats: Vec<String>,
    /// The guesses on which the impact analysis rests.
    pub impact_guesses: Vec<ImpactGuess>,
    /// The input that was not read or not checked, which the impact analysis therefore ignores.
    pub impact_unread: Vec<Unread>,
    /// The failure rates, if the scenario has the table `reliability`. They have no influence on a run.
    pub reliability: Option<Reliability>,
    /// The settings that a sweep may vary.
    pub vary: Vec<VaryPlan>,
    /// The documented failure that the scenario reproduces.
    pub kb: Option<KbPlan>,
    /// Warnings about settings that have no effect or a surprising one.
    pub notes: Vec<Note>,
    /// The files that the plan was read from: the scenario itself, then those it refers to.
    pub files: Vec<PathBuf>,
    /// The files of which every byte can matter, such as those of external programs, by their paths
    /// relative to the scenario's folder.
    pub verbatim_files: winstorm_base::SortedSet<String>,
    /// The document and files that the plan was built from.
    pub source: Arc<ScenarioSource>,
    /// Whether the scenario defines a scaled-down variant of itself. The override
    /// [`SMALL`](crate::SMALL) selects that variant.
    pub has_small: bool,
}

impl Plan {
    /// Converts the names in all descriptions to the characters of the plan's code page.
    pub(crate) fn decode_names(&mut self) {
        let expects =
            self.expects.iter_mut().map(|expect| Arc::get_mut(expect).expect("not yet shared"));
        let descriptions = expects
            .map(|expect| &mut expect.condition.description)
            .chain(self.workloads.iter_mut().map(|entry| &mut entry.workload.description))
            .chain(self.faults.iter_mut().map(|fault| &mut fault.what.description))
            .chain(self.steps.iter_mut().map(|step| &mut step.action.description))
            .chain(self.probes.iter_mut().map(|entry| &mut entry.probe.description))
            .chain(self.installed.iter_mut().map(|service| &mut service.what.description));
        for text in descriptions {
            self.world.code_page.decode_escapes(text);
        }
    }

    /// Returns whether `other` is this plan, apart from its faults and from steps that follow this plan's.
    pub fn is_continued_by(&self, other: &Plan) -> bool {
        // These values do not follow from the rest of the source: commands change them after
        // loading, and the families of a swarm are those of its faults.
        let derived = |plan: &Plan| {
            let families = plan.swarm.iter().flat_map(|swarm| &swarm.families);
            let families = Vec::from_iter(families.map(|family| family.name.clone()));
            (plan.duration, plan.impact_since, families)
        };
        // The source lacks the steps that come from `Additions`.
        let is_continued = |(index, own): (usize, &StepPlan)| {
            other.steps.get(index).is_some_and(|other| {
                (own.at, own.drawn_from, &own.action.description)
                    == (other.at, other.drawn_from, &other.action.description)
            })
        };
        derived(self) == derived(other)
            && self.steps.iter().enumerate().all(is_continued)
            && (Arc::ptr_eq(&self.source, &other.source)
                || self.source.is_continued_by(&other.source))
    }

    /// Returns the hardware that the plugins have added, such as shared disks.
    pub fn equipment(&self) -> Vec<Equipment> {
        self.plugins.iter().flat_map(|plugin| (plugin.reporting.topology)(self).equipment).collect()
    }

    /// Returns `true` if any workload, step or probe performs lookups.
    pub fn has_lookups(&self) -> bool {
        self.facts::<PerformsLookups>().next().is_some()
    }

    /// Returns the hosts whose workloads look up names or connect to a server.
    pub fn users(&self) -> SortedSet<HostId> {
        let mut users = SortedSet::new();
        for Workload { facts, hosts, .. } in self.workloads.iter().map(|entry| &*entry.workload) {
            if facts.has::<PerformsLookups>()
                || facts.has::<ConnectsTo>()
                || facts.has::<ConnectsToHost>()
            {
                users.extend(hosts.iter().copied());
            }
        }
        users
    }

    /// Returns the facts of type `T` declared by workloads, steps and probes, in that order. Each
    /// comes with the time of its step, or zero for workloads and probes.
    pub fn facts<T: Any>(&self) -> impl Iterator<Item = (SimTime, &T)> {
        let workloads = self.workloads.iter().map(|w| (SimTime::ZERO, &w.workload.facts));
        let steps = self.steps.iter().map(|step| (step.at, &step.action.facts));
        let probes = self.probes.iter().map(|probe| (SimTime::ZERO, &probe.probe.facts));
        let all = workloads.chain(steps).chain(probes);
        all.flat_map(|(at, facts)| facts.of().map(move |f| (at, f)))
    }
}

/// Gives direct access to the [`WorldPlan`] that the plan contains.
impl std::ops::Deref for Plan {
    type Target = WorldPlan;
    fn deref(&self) -> &WorldPlan {
        &self.world
    }
}

impl std::ops::DerefMut for Plan {
    fn deref_mut(&mut self) -> &mut WorldPlan {
        &mut self.world
    }
}
