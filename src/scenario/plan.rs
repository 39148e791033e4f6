//! The plan: a scenario with everything decided, as plain data.
//!
//! Rules: no text that still has to be interpreted, indices instead of names, every default filled in.
//! An index always points into the list of its own plan. The order of every list is the order of the
//! file, so the same file gives the same plan.

use super::expectation::ExpectPlan;
use super::facts::LooksUp;
use super::fault::FaultPlan;
use super::installed::InstalledPlan;
use super::step::StepPlan;
use super::swarm::SwarmPlan;
use super::types::{BundlePlan, KbPlan, VaryPlan};
use super::workload::{ProbePlan, WorkloadPlan};
use super::world_plan::WorldPlan;
use crate::metrics::Note;
use std::any::Any;
use std::path::PathBuf;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_wire::CodePage;

/// A scenario, fully expanded and checked.
#[derive(Default, Debug)]
pub struct Plan {
    /// The scenario's title.
    pub title: String,
    /// The comment at the top of the file, without `#`, line by line.
    pub story: Vec<String>,
    /// The file as it is written; empty for a combination of a sweep.
    pub text: String,
    /// How much simulated time the run takes.
    pub duration: SimDuration,
    /// The seed when the command line names none.
    pub seed: u64,
    /// The calendar time of 00:00 of the first day, in seconds since 1970. Hosts' clocks,
    /// captures and the timeline count from it.
    pub epoch_unix_s: u64,
    /// The code page in which its names are written.
    pub code_page: CodePage,
    /// Its network and its hosts.
    pub world: WorldPlan,
    /// Services that protocols bring.
    pub installed: Vec<InstalledPlan>,
    /// What clients do.
    pub workloads: Vec<WorkloadPlan>,
    /// What breaks.
    pub faults: Vec<FaultPlan>,
    /// How that is thinned out for each seed.
    pub swarm: Option<SwarmPlan>,
    /// What operators and users do.
    pub steps: Vec<StepPlan>,
    /// Entries that stand for several faults or steps.
    pub bundles: Vec<BundlePlan>,
    /// What is measured beyond the standard measures.
    pub probes: Vec<ProbePlan>,
    /// What must hold.
    pub expects: Vec<Arc<ExpectPlan>>,
    /// A digest of workloads, faults, steps and probes as they are written, and of all files that are read.
    pub said: u64,
    /// The moment of the change whose impact is asked for.
    pub impact_since: Option<SimTime>,
    /// What readers of that impact must know.
    pub impact_caveats: Vec<String>,
    /// What a sweep may vary.
    pub vary: Vec<VaryPlan>,
    /// The documented failure that the scenario reproduces.
    pub kb: Option<KbPlan>,
    /// What the file says without effect, or with another one than it seems.
    pub notes: Vec<Note>,
    /// The files it was read from: the scenario itself, then those it names.
    pub files: Vec<PathBuf>,
    /// Whether the scenario names a small size of itself, which [`SMALL`](super::SMALL) chooses.
    pub has_small: bool,
}

impl Plan {
    /// Whether anybody looks a name up.
    pub fn has_lookups(&self) -> bool {
        self.facts::<LooksUp>().next().is_some()
    }

    /// What workloads, steps and probes tell of one type, in this order, each with the time of its step.
    pub fn facts<T: Any>(&self) -> impl Iterator<Item = (SimTime, &T)> {
        let workloads = self.workloads.iter().map(|w| (SimTime::ZERO, &w.what.facts));
        let steps = self.steps.iter().map(|step| (step.at, &step.what.facts));
        let probes = self.probes.iter().map(|probe| (SimTime::ZERO, &probe.what.facts));
        workloads
            .chain(steps)
            .chain(probes)
            .flat_map(|(at, facts)| facts.of().map(move |f| (at, f)))
    }
}

/// A plan is that of a world, with a story.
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
