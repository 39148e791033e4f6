//! Adds faults and steps to a plan, without lowering the rest of the scenario again.

use crate::lower::default_step_label;
use crate::plan::fault::{FaultPlan, FaultSchedule};
use crate::plan::scenario_plan::Plan;
use crate::plan::step::StepPlan;
use crate::source::variation::{Edit, InvalidEdit};
use std::sync::{Arc, Mutex};
use winstorm_base::{SimTime, SortedMap};
use winstorm_language::Keys;
use winstorm_language::document::{Toml, override_value, write_value};
use winstorm_language::tables::{FaultKeys, StepEntryKeys};

/// A plan to which many runs add a few faults and steps each. An entry is lowered only once, whatever its
/// times are.
pub struct Additions {
    base: Arc<Plan>,
    /// The base with one entry, whose times are placeholders.
    lowered: Mutex<SortedMap<Edit, Arc<Plan>>>,
}

impl Additions {
    /// Prepares additions to `base`, which must come from [`Plan::varied`].
    pub fn to(base: Arc<Plan>) -> Additions {
        Additions { base, lowered: Mutex::default() }
    }

    /// Returns a plan with the runs of `base.varied(edits)`. It is only for running, because its
    /// [`source`](Plan::source) lacks the edits.
    ///
    /// # Errors
    ///
    /// Returns the first error that the edits cause.
    ///
    /// # Panics
    ///
    /// Panics unless each edit comes from [`Edit::fault`] or [`Edit::step`], and adds one fault or step.
    pub fn plan(&self, edits: &[Edit]) -> Result<Arc<Plan>, InvalidEdit> {
        let mut plan = Plan::clone(&self.base);
        for edit in edits {
            let (Edit::AddFault { entry } | Edit::AddStep { entry }) = edit else {
                panic!("{edit:?} adds nothing")
            };
            let mut item = override_value(0, 0, entry);
            let at = *StepEntryKeys::read(item.keys())
                .at
                .value
                .expect("an added entry has a time")
                .start();
            let lasts = FaultKeys::read(item.keys()).lasts.value;
            if at > SimTime::ZERO + plan.duration {
                return Err(InvalidEdit(format!("{at} is after the end of the run")));
            }
            let step_label = default_step_label(item.keys());
            let Toml::Table(table) = &mut item.value else { unreachable!("it has keys") };
            for entry in &mut table.entries {
                if [FaultKeys::AT, FaultKeys::LASTS].contains(&&*entry.key) {
                    entry.node.value = Toml::Text("1s".into());
                }
            }

            let entry = write_value(&item);
            if let Edit::AddFault { .. } = edit {
                let lowered = self.lower(Edit::AddFault { entry })?;
                let [fault] = &lowered.faults[self.base.faults.len()..] else { panic!("{edit:?}") };
                let label = unique(&fault.label, plan.faults.iter().map(|own| &own.label));
                let schedule = FaultSchedule::At(at);
                plan.faults.push(FaultPlan { label, schedule, lasts, ..fault.clone() });
            } else {
                let lowered = self.lower(Edit::AddStep { entry })?;
                let [step] = &lowered.steps[self.base.steps.len()..] else { panic!("{edit:?}") };
                let label = unique(&step_label, plan.steps.iter().map(|own| &own.label));
                plan.steps.push(StepPlan { label, at, ..step.clone() });
            }
        }
        Ok(Arc::new(plan))
    }

    fn lower(&self, edit: Edit) -> Result<Arc<Plan>, InvalidEdit> {
        let mut lowered = self.lowered.lock().expect("lowering does not panic");
        if !lowered.contains_key(&edit) {
            // The rest of the new plan would only take up memory.
            let Plan { faults, steps, .. } = self.base.varied(std::slice::from_ref(&edit))?;
            lowered.insert(edit.clone(), Arc::new(Plan { faults, steps, ..Plan::default() }));
        }
        Ok(lowered[&edit].clone())
    }
}

/// Returns `label`, with a number if it is among those in use.
fn unique<'a>(label: &str, used: impl Iterator<Item = &'a String> + Clone) -> String {
    let mut all =
        [label.into()].into_iter().chain((2..).map(|number| format!("{label} ({number})")));
    all.find(|label| used.clone().all(|other| other != label)).expect("few labels are in use")
}
