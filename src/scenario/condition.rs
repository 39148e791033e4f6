//! Conditions: what must hold, or must not, and how that is seen. Which there are stands in `story` and in
//! the folders of protocols.

use super::facts::Facts;
use super::limits::{Figure, Limit};
use super::plan::Plan;
use super::step::Step;
use super::types::HostRef;
use super::witness::{Ended, Witness};
use crate::metrics::definition::Definition;
use crate::metrics::lookups::LookupResult;
use crate::metrics::{Breach, Watcher};
use std::any::Any;
use winstorm_base::{Odds, SimDuration, SimTime};
use winstorm_sim::{What, World};

/// What must hold, or must not.
pub struct Condition {
    /// In words.
    pub says: String,
    /// How it is judged.
    pub how: How,
    /// The hosts it speaks of, where it could hold only because none of them was ever on.
    pub about: Vec<HostRef>,
    /// What it tells of itself.
    pub facts: Facts,
    /// Whether it asks the place where a step writes for the very thing that the step writes.
    pub echoes: Box<dyn Fn(&Step) -> bool + Send + Sync>,
    /// What stands in its way when the run is over, beyond what was found when it was broken.
    pub in_the_end: Option<Box<dyn Fn(&View<'_>) -> String + Send + Sync>>,
    /// Of one that is about named rules: the first breach in a stretch of time.
    pub breach: Option<Box<dyn Fn(&View<'_>, (SimTime, SimTime)) -> Option<Breach> + Send + Sync>>,
}

/// How a condition is judged.
pub enum How {
    /// It is true or false at every moment.
    Level(Level),
    /// The same, of each of many hosts.
    Each(Each),
    /// By look-ups: whether one speaks for it (true), against it, or not at all.
    Lookup(Box<dyn Fn(&Ended<'_>) -> Option<bool> + Send + Sync>),
    /// By whether one of these hosts logs this event.
    Event(Vec<HostRef>, u32),
    /// By how many look-ups came out so, of all in a stretch of time.
    Tally(Tally),
    /// By a measure, at the end of the run.
    Measure(Measured),
    /// By what was seen in a stretch of time.
    Stretch(Stretch),
}

/// Whether a happening can change the truth of something.
pub type Concerns = fn(&What) -> bool;
/// A look at how things are.
pub type Look<T> = Box<dyn Fn(&View<'_>) -> T + Send + Sync>;

/// Something that is true or false at every moment.
pub struct Level {
    /// Whether a happening can change it.
    pub concerns: Box<dyn Fn(&What) -> bool + Send + Sync>,
    /// Whether it is so now; `None` while there is nobody of whom it could be so.
    pub now: Look<Option<bool>>,
    /// What is so now of that which it is about; `None` where its own words say it all.
    pub found: Look<Option<String>>,
}

/// Something that is true or false of each of many hosts. A change at one of them costs one look.
pub struct Each {
    /// The hosts, in order.
    pub hosts: Vec<HostRef>,
    /// For how many of them it must be true.
    pub at_least: Odds,
    /// As of a level.
    pub concerns: Concerns,
    /// Whether it is true of one.
    pub holds: Box<dyn Fn(HostRef, &View<'_>) -> bool + Send + Sync>,
    /// As of a level.
    pub found: Look<Option<String>>,
}

/// How many look-ups came out so.
pub struct Tally {
    /// Those by these hosts.
    pub hosts: Vec<HostRef>,
    /// In each window of this length; `None` for the whole stretch.
    pub window: Option<SimDuration>,
    /// Whether an answer is one of those that are limited, and whether it counts at all.
    pub counts: fn(LookupResult) -> (bool, bool),
    /// Whether so many, of so many in all, are within the limit.
    pub holds: Box<dyn Fn(u64, u64) -> bool + Send + Sync>,
    /// Whether what is not within the limit cannot come back.
    pub is_final: bool,
    /// What is said where none counted.
    pub none: &'static str,
}

/// A measure and its limits.
#[derive(Clone, Debug)]
pub struct Measured {
    /// The definition of the metric; `None` for a metric that a probe creates.
    pub definition: Option<&'static Definition>,
    /// Its dotted name: `replication.lag`.
    pub name: String,
    /// Which figure of its distribution.
    pub figure: Figure,
    /// Its limit.
    pub limit: Limit,
}

/// Something that is judged by what was seen in a stretch of time.
pub struct Stretch {
    /// Whether it held there, and what was found, in words.
    pub judge: Box<dyn Fn(&View<'_>, (SimTime, SimTime)) -> (bool, String) + Send + Sync>,
    /// Why it cannot be judged at all, if that is so.
    pub open: Look<Option<&'static str>>,
    /// Whether what holds now (true), or does not, stays so whatever comes.
    pub is_final: Box<dyn Fn(bool) -> bool + Send + Sync>,
}

/// How things are, and what those who watch remember of how they were.
#[derive(Copy, Clone)]
pub struct View<'a> {
    /// The plan.
    pub plan: &'a Plan,
    /// The world.
    pub world: &'a World,
    /// Who says what is true.
    pub witnesses: &'a [Box<dyn Witness>],
    /// Who measures. They may have to be called first.
    pub watchers: &'a dyn Fn() -> &'a [Box<dyn Watcher>],
}

impl<'a> View<'a> {
    /// The witness or watcher of one type.
    pub fn seen<T: Any>(&self) -> Option<&'a T> {
        let witness = self.witnesses.iter().find_map(|one| (&**one as &dyn Any).downcast_ref());
        witness.or_else(|| {
            (self.watchers)().iter().find_map(|one| (&**one as &dyn Any).downcast_ref())
        })
    }
}

impl Condition {
    /// One that is judged so.
    pub fn new(says: String, about: Vec<HostRef>, how: How) -> Condition {
        let facts = Facts::default();
        Condition {
            says,
            how,
            about,
            facts,
            echoes: Box::new(|_| false),
            in_the_end: None,
            breach: None,
        }
    }

    /// One that is true or false at every moment.
    pub fn level(
        says: String,
        about: Vec<HostRef>,
        concerns: impl Fn(&What) -> bool + Send + Sync + 'static,
        now: impl Fn(&View<'_>) -> Option<bool> + Send + Sync + 'static,
        found: impl Fn(&View<'_>) -> Option<String> + Send + Sync + 'static,
    ) -> Condition {
        let (now, found) = (Box::new(now), Box::new(found));
        Condition::new(says, about, How::Level(Level { concerns: Box::new(concerns), now, found }))
    }

    /// It tells this of itself.
    pub fn tells(mut self, fact: impl Any + Send + Sync) -> Condition {
        self.facts.add(fact);
        self
    }

    /// It only says that a step was made, if this says so.
    pub fn echoes(self, step: impl Fn(&Step) -> bool + Send + Sync + 'static) -> Condition {
        Condition { echoes: Box::new(step), ..self }
    }

    /// Whether it judges look-ups.
    pub fn is_about_lookups(&self) -> bool {
        matches!(self.how, How::Lookup(_) | How::Tally(_))
    }
}

/// The first that is not as wanted; where all are, the first, for that is what was not wanted.
pub fn odd_one<T: Copy>(all: &[T], fits: impl Fn(T) -> bool) -> Option<T> {
    all.iter().copied().find(|&one| !fits(one)).or(all.first().copied())
}
