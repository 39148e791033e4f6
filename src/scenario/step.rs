//! Steps of a plan: what operators and users do, and when. Which there are stands in `story` and in the
//! folders of protocols.

use super::facts::Facts;
use super::stage::Stage;
use super::types::{BundleRef, HostRef, StepRef};
use std::any::Any;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_sim::World;

/// Something an operator or user does.
#[derive(Debug)]
pub struct StepPlan {
    /// Its label: given by the file, or made from what it does. Unique.
    pub label: String,
    /// Whether the file gives the label.
    pub is_named: bool,
    /// When.
    pub at: SimTime,
    /// What.
    pub what: Step,
    /// Why no expectation depends on it, if the file says that none does.
    pub background: Option<String>,
    /// The entry of the file that it shares with others.
    pub bundle: Option<BundleRef>,
}

impl StepPlan {
    /// Makes it, as the step of this number. Returns what was done, in words, with what came of it at once.
    pub fn make(&self, step: StepRef, stage: &mut Stage<'_>) -> String {
        self.in_words() + &stage.make(step, &self.what.act)
    }

    /// What is done, in the words of `explain`; after its label if the file gives one.
    pub fn in_words(&self) -> String {
        let says = &self.what.says;
        if self.is_named { format!("{}: {says}", self.label) } else { says.clone() }
    }
}

/// What an operator or user does.
pub struct Step {
    /// What is done, in words.
    pub says: String,
    /// Hosts that do it themselves: nothing comes of it if none of them is ever on.
    pub by: Vec<HostRef>,
    /// What it tells of itself.
    pub facts: Facts,
    act: Box<dyn Fn(&mut Stage<'_>) + Send + Sync>,
    takes_away: Option<Box<dyn Fn(&World) -> Gone + Send + Sync>>,
}

/// Whether what a step takes away is gone.
pub type Gone = Arc<dyn Fn(&World) -> bool + Send + Sync>;

impl Step {
    /// This is done.
    pub fn new(says: String, act: impl Fn(&mut Stage<'_>) + Send + Sync + 'static) -> Step {
        let (by, facts) = (Vec::new(), Facts::default());
        Step { says, by, facts, act: Box::new(act), takes_away: None }
    }

    /// This is done at each of these hosts; where `why_not` says why nothing comes of it, that is remarked.
    pub fn at_each(
        hosts: &[HostRef],
        says: String,
        why_not: impl Fn(HostRef, &World) -> Option<&'static str> + Send + Sync + 'static,
        act: impl Fn(HostRef, &mut Stage<'_>) + Send + Sync + 'static,
    ) -> Step {
        let all = hosts.to_vec();
        let step = Step::new(says, move |stage| {
            stage.remark_idle(&all, &why_not);
            all.iter().for_each(|&host| act(host, stage));
        });
        Step { by: hosts.to_vec(), ..step }
    }

    /// It tells this of itself.
    pub fn tells(mut self, fact: impl Any + Send + Sync) -> Step {
        self.facts.add(fact);
        self
    }

    /// It takes something away, which needs time: this says whether it is gone.
    pub fn takes_away(self, gone: impl Fn(&World) -> bool + Send + Sync + 'static) -> Step {
        let gone: Gone = Arc::new(gone);
        self.changes(move |_| gone.clone())
    }

    /// The same, where it depends on how things are just before the step.
    pub fn changes(self, from: impl Fn(&World) -> Gone + Send + Sync + 'static) -> Step {
        Step { takes_away: Some(Box::new(from)), ..self }
    }

    /// How to see whether it has taken effect, as things are just before it; `None` if that takes no time, or
    /// if it takes nothing away.
    ///
    /// A goal after such a step must not be reached by what was there before. A step that brings something
    /// (online, boot, register) is awaited from the beginning: how long it takes is what a goal wants to
    /// know.
    pub fn awaited(&self, world: &World) -> Option<Gone> {
        self.takes_away.as_ref().map(|from| from(world))
    }
}
