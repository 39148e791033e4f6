//! The scenarios to which a search adds its faults.
//!
//! A baseline is a self-contained document with all overrides applied and all invariants enabled.
//! An added fault must not move the scenario's own deadlines or be withheld by a swarm, so `heal`
//! becomes a fixed time, and a swarm's faults are either removed or written out as they were drawn.

use crate::run::RunOptions;
use crate::studies::ALL_INVARIANTS;
use crate::studies::results::search::{AddedFault, Reproduction};
use crate::studies::runner::{TrialError, TrialRunner};
use crate::studies::scenario_text::layout::{inline, toml_of};
use crate::studies::scenario_text::node::{NodeForm, ScenarioNode};
use crate::studies::shrink::{fault_entry, time_form};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_language::Keys;
use winstorm_language::document::override_value;
use winstorm_language::grammar::Kind;
use winstorm_language::tables::{
    ExpectKindKeys, FaultKeys, ImpactKeys, ScenarioKeys, StepLabelKey, SwarmKeys,
};
use winstorm_scenario::actions::INVARIANTS_HOLD;
use winstorm_scenario::{DrawnActions, Loader, Plan, SweepPlan, Trigger};

/// An error that prevents a search from starting or continuing.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// The scenario fails before the search has added a fault.
    #[error("the scenario already fails without an added fault")]
    FailsAlready {
        /// The failure. It has no added faults.
        reproduction: Box<Reproduction>,
        /// The titles of the other expectations that fail in that run.
        also_failed: Vec<String>,
        /// How the failing run differs from the scenario, as in `Baseline::description`.
        baseline: String,
        /// The text of a scenario with that failure. Its file names are those of the original.
        text: String,
    },
    /// Nothing in the scenario can fail.
    #[error("there is nothing to search: the scenario has no server, link or router{0}")]
    NoPoints(&'static str),
    /// The seed cannot be written into the scenario files of the findings.
    #[error("a search needs a seed of at most {}", i64::MAX)]
    SeedTooLarge,
    /// The scenario has no room for the triggers of the added faults.
    #[error("a search adds triggers, but a scenario can have at most {}", Trigger::COUNT_MAX)]
    TooManyTriggers,
    /// The user interrupted the program.
    #[error("interrupted")]
    Stopped,
    /// A run could not be built, or a run without an added fault panicked or stalled.
    #[error("{0}")]
    Internal(String),
}

impl From<TrialError> for SearchError {
    fn from(error: TrialError) -> SearchError {
        match error {
            TrialError::Stopped => SearchError::Stopped,
            error => SearchError::Internal(error.to_string()),
        }
    }
}

/// A scenario to which faults can be added.
#[derive(Clone)]
pub(super) struct Document {
    /// How the scenario differs from the original, as a phrase. Empty if it does not.
    pub description: String,
    scenario: ScenarioNode,
    /// The loader of the original, to whose path the names of other files are relative.
    loader: Loader,
}

/// The baselines of a scenario.
pub(super) struct Baselines {
    pub documents: Vec<Document>,
    /// The number of runs that finding the baselines took.
    pub runs: u64,
}

impl Document {
    /// Returns the scenario `loaded` with `seed`, and with all invariants enabled.
    pub(super) fn of(loaded: &SweepPlan, seed: u64) -> Document {
        let loader = loaded.plan.loader();
        let mut scenario =
            ScenarioNode::from_document(loader.plugins.vocabulary(), &loaded.document());
        scenario.unset(&[ScenarioKeys::SMALL, ScenarioKeys::KB]);
        if let Some(impact) = scenario.get_mut(ScenarioKeys::IMPACT) {
            impact.unset(&[ImpactKeys::GUESS]);
        }
        scenario.set(ScenarioKeys::SEED, NodeForm::Bare(seed.to_string()));
        let original = Document::new("", scenario, loader);
        let checked =
            original.changed("", |scenario| append(scenario, ScenarioKeys::EXPECT, ALL_INVARIANTS));
        let checks_all = |expect: &ScenarioNode| {
            expect.children.len() == 2
                && expect.get(ExpectKindKeys::ALWAYS).is_some()
                && expect.get(INVARIANTS_HOLD).map(inline) == Some("true".into())
        };
        // The expectation is an error in a scenario to which no invariant applies.
        let is_checked = original.scenario.children_of(ScenarioKeys::EXPECT).iter().any(checks_all);
        if is_checked || checked.load(&[]).is_err() { original } else { checked }
    }

    /// Returns this scenario with another seed.
    pub(super) fn with_seed(&self, seed: u64) -> Document {
        self.changed("", |scenario| {
            scenario.set(ScenarioKeys::SEED, NodeForm::Bare(seed.to_string()));
        })
    }

    /// Returns the baselines of this scenario, and adds to `notes` what they leave out.
    pub(super) fn baselines(
        &self,
        notes: &mut Vec<String>,
        runner: &TrialRunner<'_>,
    ) -> Result<Baselines, SearchError> {
        let original = self.changed("", |scenario| {
            if let Some(swarm) = scenario.get_mut(ScenarioKeys::SWARM) {
                swarm.unset(&[SwarmKeys::BEYOND]);
                swarm.set(SwarmKeys::ODDS, NodeForm::Text("100%".into()));
            }
        });
        let is_heal = |node: &ScenarioNode| {
            matches!(node.kind, Kind::Moment) && node.text().map(str::trim) == Some("heal")
        };
        if original.scenario.get(ScenarioKeys::SWARM).is_none()
            && original.scenario.paths(is_heal).is_empty()
        {
            return Ok(Baselines { documents: vec![original], runs: 0 });
        }
        let plan = Arc::new(original.load(&[])?);
        let mut drawn = DrawnActions::default();
        runner.run("", &plan, RunOptions { drawn: Some(&mut drawn), ..RunOptions::default() })?;
        let own = drawn
            .faults
            .iter()
            .filter(|occurrence| !plan.faults[occurrence.fault.index()].is_manual());
        let last_heal = own.map(|fault| fault.until.unwrap_or(fault.from)).max();
        let heal =
            plan.swarm.as_ref().map(|swarm| swarm.heal_at).or(last_heal).unwrap_or(SimTime::MAX);
        let pinned = original.changed("", |scenario| {
            scenario.unset(&[ScenarioKeys::SWARM]);
            scenario.change_all(&mut |node| {
                if is_heal(node) {
                    node.form = time_form(heal.0);
                }
            });
        });
        if plan.swarm.is_none() {
            let documents = vec![pinned.without_invalid_expectations(notes)];
            return Ok(Baselines { documents, runs: 1 });
        }
        let quiet = pinned.changed("without the swarm's random faults", |scenario| {
            scenario.unset(&[ScenarioKeys::FAULT])
        });
        let mut documents = vec![quiet.without_invalid_expectations(notes)];
        let entries = fixed_faults(&original.scenario, &plan, &drawn);
        if !entries.is_empty() {
            let busy =
                pinned.changed("with the random faults of all the swarm's families", |scenario| {
                    scenario.set(ScenarioKeys::FAULT, NodeForm::List).children = entries;
                });
            documents.push(busy.without_invalid_expectations(notes));
        }
        Ok(Baselines { documents, runs: 1 })
    }

    /// Returns the step with this index as an inline table, without its label.
    pub(super) fn step_entry(&self, index: usize) -> String {
        let mut step = self.scenario.children_of(ScenarioKeys::STEP)[index].clone();
        step.unset(&[StepLabelKey::LABEL]);
        inline(&step)
    }

    /// Returns the text of the scenario with the faults `added`.
    pub(super) fn text(&self, added: &[AddedFault]) -> String {
        toml_of(&self.with_faults(added))
    }

    /// Returns the plan of the scenario with the faults `added`, which become its last faults.
    pub(super) fn load(&self, added: &[AddedFault]) -> Result<Plan, SearchError> {
        let loaded = self.loader.load(&self.text(added), &[], &[]);
        loaded.map(|loaded| loaded.plan).map_err(|errors| SearchError::Internal(errors.to_string()))
    }

    /// Returns the scenario with the faults `added`.
    pub(super) fn with_faults(&self, added: &[AddedFault]) -> ScenarioNode {
        let mut scenario = self.scenario.clone();
        for added in added {
            let list = if added.is_step { ScenarioKeys::STEP } else { ScenarioKeys::FAULT };
            append(&mut scenario, list, &added.entry);
        }
        scenario
    }

    /// Returns the scenario in which `reproduction` is the only expectation that fails.
    pub(super) fn reproducing(
        &self,
        reproduction: &Reproduction,
        files: &[PathBuf],
        rename: &mut dyn FnMut(&Path) -> String,
    ) -> ScenarioNode {
        let mut scenario = self.relocated(&reproduction.faults, files, rename);
        if let Some(list) = scenario.index_of(ScenarioKeys::EXPECT) {
            scenario.cut(&Vec::from_iter(reproduction.excused.iter().map(|&index| [list, index])));
        }
        scenario
    }

    /// Returns the scenario with the faults `added`, for another folder. `rename` gives the new name of each
    /// of the `files` that the scenario reads.
    pub(super) fn relocated(
        &self,
        added: &[AddedFault],
        files: &[PathBuf],
        rename: &mut dyn FnMut(&Path) -> String,
    ) -> ScenarioNode {
        let mut scenario = self.with_faults(added);
        scenario.rename_files(&self.loader.path, files, rename);
        scenario
    }

    /// Returns a copy of this scenario with `change` applied and a new `description`.
    fn changed(&self, description: &str, change: impl FnOnce(&mut ScenarioNode)) -> Document {
        let mut scenario = self.scenario.clone();
        change(&mut scenario);
        Document::new(description, scenario, self.loader.clone())
    }

    fn new(description: &str, scenario: ScenarioNode, loader: Loader) -> Document {
        Document { description: description.into(), scenario, loader }
    }

    /// Removes the expectations that refer to a fault which the scenario no longer has.
    fn without_invalid_expectations(self, notes: &mut Vec<String>) -> Document {
        if self.load(&[]).is_ok() {
            return self;
        }
        let with = |expects: Vec<ScenarioNode>| {
            self.changed(&self.description, |scenario| {
                scenario.set(ScenarioKeys::EXPECT, NodeForm::List).children = expects
            })
        };
        let all = self.scenario.children_of(ScenarioKeys::EXPECT).iter().cloned();
        let (valid, invalid): (Vec<_>, Vec<_>) =
            all.partition(|expect| with(vec![expect.clone()]).load(&[]).is_ok());
        for expect in invalid {
            let name = ExpectKindKeys::KEYS.iter().find_map(|key| expect.get(key.name)?.text());
            let name = name.unwrap_or_default();
            let run = format!("the run {}", self.description);
            notes.push(format!(
                "`{name}` is not checked: it refers to a fault that {} does not have.",
                run.trim()
            ));
        }
        with(valid)
    }
}

/// Returns an entry for each fault that occurred in a run of the swarm `scenario`.
fn fixed_faults(scenario: &ScenarioNode, plan: &Plan, drawn: &DrawnActions) -> Vec<ScenarioNode> {
    let mut entries = Vec::new();
    let mut labeled = vec![false; plan.faults.len()];
    for occurrence in &drawn.faults {
        let index = occurrence.fault.index();
        let fault = &plan.faults[index];
        // A target such as `owner-of GROUP` may have matched no host.
        if fault.what.hosts.is_none() || !occurrence.hosts.is_empty() {
            let mut entry = fault_entry(scenario, plan, occurrence);
            if fault.has_own_label && !labeled[index] {
                labeled[index] = true;
                entry.set(FaultKeys::LABEL, NodeForm::Text(fault.label.clone()));
            }
            entries.push(entry);
        }
    }
    entries
}

/// Appends the inline table `entry` to the top-level array `key`.
fn append(scenario: &mut ScenarioNode, key: &str, entry: &str) {
    let list = scenario.set(key, NodeForm::List);
    let entry = override_value(0, 0, &format!("[{entry}]"));
    list.children.extend(ScenarioNode::read(&list.vocabulary, "", &entry, list.kind).children);
}
