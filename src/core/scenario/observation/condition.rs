//! Conditions of expectations, and the ways of evaluating them. The concrete conditions are defined
//! with the built-in actions and by the protocol plugins.

use super::history::History;
use super::host_history::HostHistory;
use super::invariant::InvariantLog;
use super::observations::CompletedLookup;
use crate::metrics::definition::MetricDefinition;
use crate::metrics::lookups::LookupResult;
use crate::metrics::{Excuse, Violation};
use crate::plan::facts::Facts;
use crate::plan::scenario_plan::Plan;
use crate::plan::step::Step;
use std::any::Any;
use winstorm_base::{Odds, SimDuration, SimTime};
use winstorm_language::limits::{Figure, Limit};
use winstorm_sim::{HostEventKind, HostId, World};
use winstorm_wire::NetbiosName;

/// A predicate over a run that an expectation requires or forbids.
pub struct Condition {
    /// A human-readable description of the condition.
    pub description: String,
    /// The way in which the condition is evaluated.
    pub evaluation: ConditionEvaluation,
    /// The hosts that the condition is about. The list is used to detect a condition that holds
    /// only because none of these hosts was ever powered on.
    pub about: Vec<HostId>,
    /// The names, keys, groups or services that the condition is about, spelled as in traces.
    pub objects: Vec<String>,
    /// Finds the hosts and objects that give the condition its current value. Without this
    /// function, a violation names all of `about` and `objects`. If the condition has a
    /// `final_state`, because its state is costly to examine, this too is called only at the end.
    pub offenders: Option<ViewFn<Offenders>>,
    /// Whether the condition's filter is also offered
    /// [routine events](winstorm_sim::ProtocolEvent::is_routine).
    pub watches_routine_events: bool,
    /// Facts about the condition that other code can look up by type.
    pub facts: Facts,
    /// Returns `true` if the given step directly sets the value that this condition checks.
    pub echoes: Box<dyn Fn(&Step) -> bool + Send + Sync>,
    /// For a [`Level`] that would hold merely because there is nothing to check, returns whether
    /// there is something. Otherwise, the level cannot make an expectation pass.
    pub has_subject: Option<ViewFn<bool>>,
    /// For a [`Level`] that ignores what is switched off, returns the latest time at which something that
    /// it checked was. If the level becomes true in that instant, the wait for it was only cut short.
    pub last_departure: Option<ViewFn<Option<SimTime>>>,
    /// Describes why the condition still does not hold at the end of the run. The text supplements
    /// the description recorded at the time of the violation.
    pub final_state: Option<ViewFn<String>>,
    /// For an [`IntervalCondition`], finds the first violation within an interval, with its hosts,
    /// objects and period.
    pub first_violation:
        Option<Box<dyn Fn(&View<'_>, (SimTime, SimTime)) -> Option<Violation> + Send + Sync>>,
    /// For a [`Level`], the time for which it must stay true, unless the run ends first.
    /// Expectations ignore a shorter period in which it is true. Triggers cannot look ahead, and
    /// do not.
    pub must_last: SimDuration,
}

/// The hosts and objects because of which a condition has the value that it must not have.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Offenders {
    /// The hosts, in the order of [`Violation::hosts`].
    pub hosts: Vec<HostId>,
    /// The objects, spelled as in traces. If empty, [`Condition::objects`] apply.
    pub objects: Vec<String>,
    /// The reason, if there is one, why their state is no bug.
    pub excuse: Option<Excuse>,
}

impl Offenders {
    /// Creates offenders that are only hosts.
    pub fn hosts(hosts: impl IntoIterator<Item = HostId>) -> Offenders {
        Offenders { hosts: hosts.into_iter().collect(), ..Offenders::default() }
    }

    /// Adds an object.
    #[must_use]
    pub fn with_object(mut self, object: impl ToString) -> Offenders {
        self.objects.push(object.to_string());
        self
    }
}

/// The way in which a condition is evaluated.
pub enum ConditionEvaluation {
    /// A predicate that is true or false at every instant.
    Level(Level),
    /// A predicate that is evaluated separately for each of several hosts. For each host, the
    /// predicate is either true or false at any instant.
    Each(PerHostCondition),
    /// A predicate that is applied to each completed lookup of the given hosts. The predicate returns
    /// `Some(true)` if the lookup supports the condition, `Some(false)` if the lookup contradicts the
    /// condition, and `None` if the lookup is irrelevant, as those of other hosts must be.
    Lookup(Vec<HostId>, Box<dyn Fn(&CompletedLookup<'_>) -> Option<bool> + Send + Sync>),
    /// A test of whether any of these hosts logs the event with this ID.
    Event(Vec<HostId>, u32),
    /// A limit on the number of lookups with certain outcomes in an interval.
    Tally(Tally),
    /// A limit on a metric, evaluated at the end of the run.
    Metric(MetricCondition),
    /// A test that is applied to everything observed during a time interval.
    Interval(IntervalCondition),
}

/// A filter that returns `true` for host events that may change a condition's value.
pub type EventFilter = fn(&HostEventKind) -> bool;
/// A function that returns the names whose state a host event may change.
pub type NameFilter = fn(&HostEventKind) -> AffectedNames;
/// A function that computes a value from the current [`View`].
pub type ViewFn<T> = Box<dyn Fn(&View<'_>) -> T + Send + Sync>;

/// The names whose state a host event may change.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum AffectedNames {
    /// The event changes the state of no name.
    None,
    /// The event may change the state of this name only.
    One(NetbiosName),
    /// The event may change the state of any name.
    All,
}

/// A state predicate that is true or false at every instant.
pub struct Level {
    /// Returns `true` for host events that may change the predicate's value. The predicate is also
    /// evaluated after every [silent change](super::serving::is_silent_change).
    pub concerns: Box<dyn Fn(&HostEventKind) -> bool + Send + Sync>,
    /// Evaluates the predicate now. Returns `None` while there is no host to which it could apply.
    pub now: ViewFn<Option<bool>>,
    /// Describes the current state of the predicate's subject. Returns `None` if the condition's
    /// own description is enough.
    pub found: ViewFn<Option<String>>,
    /// The name and the filter of a condition that [`Condition::level_of_name`] has created.
    pub name: Option<(NetbiosName, NameFilter)>,
}

/// A state predicate that is evaluated separately for each of many hosts. When a host changes, only
/// that host is re-evaluated.
pub struct PerHostCondition {
    /// The hosts to which the predicate applies, in order.
    pub hosts: Vec<HostId>,
    /// The minimum fraction of the hosts for which the predicate must hold.
    pub at_least: Odds,
    /// Returns `true` for host events that may change the predicate's value.
    pub concerns: EventFilter,
    /// Evaluates the predicate for one host.
    pub holds: Box<dyn Fn(HostId, &View<'_>) -> bool + Send + Sync>,
    /// Describes the current state of the hosts. Returns `None` if the condition's own description
    /// is enough.
    pub found: ViewFn<Option<String>>,
    /// A further requirement for each host, which depends on the state of other hosts.
    pub confirmation: Option<Confirmation>,
}

impl PerHostCondition {
    /// Returns `true` if the predicate holds for `host` and has its confirmation, if it needs one.
    pub fn counts(&self, host: HostId, view: &View<'_>) -> bool {
        (self.holds)(host, view)
            && self.confirmation.as_ref().is_none_or(|by| (by.is_confirmed)(host, view))
    }
}

/// The part of a [`PerHostCondition`] that depends on servers, such as a stored record. A host
/// counts only if the condition's own predicate holds for it and the servers confirm it.
pub struct Confirmation {
    /// The hosts of the servers, in order. [`PerHostCondition::concerns`] must accept their events.
    pub servers: Vec<HostId>,
    /// For a condition on few hosts, the names on which the confirmation depends and the filter of
    /// the events that affect them, as in [`Condition::level_of_name`].
    pub names: Option<(Vec<NetbiosName>, NameFilter)>,
    /// Returns `true` if the servers confirm a host for which the predicate holds.
    pub is_confirmed: fn(HostId, &View<'_>) -> bool,
    /// Returns the hosts whose confirmation an event on one of the servers may change. The flag is
    /// `false` if no host lacks its confirmation, so that an event which can only confirm hosts
    /// need not be examined.
    pub affected: for<'a> fn(&HostEventKind<'_>, bool, &View<'a>) -> AffectedHosts<'a>,
}

/// The hosts whose state an event on another host may change.
#[derive(Copy, Clone, Debug)]
pub enum AffectedHosts<'a> {
    /// The listed hosts, of which there may be none.
    Only(&'a [HostId]),
    /// Any host.
    All,
}

/// A limit on the number of lookups with certain outcomes.
pub struct Tally {
    /// The hosts whose lookups are counted.
    pub hosts: Vec<HostId>,
    /// The length of the windows to which the limit applies; `None` applies it to the whole
    /// interval.
    pub window: Option<SimDuration>,
    /// Returns `true` if a lookup with the given result counts against the limit.
    pub counts: fn(LookupResult) -> bool,
    /// Whether the total includes lookups with the result [`LookupResult::ClientDown`].
    pub includes_missed: bool,
    /// Returns `true` if the limit is met. The first argument is the number of lookups whose
    /// outcome counts against the limit. The second is the total number of lookups counted.
    pub holds: Box<dyn Fn(u64, u64) -> bool + Send + Sync>,
    /// Whether a limit that has been exceeded stays exceeded, whatever the outcome of later
    /// lookups.
    pub is_final: bool,
    /// The predicate for the lookups that count against the limit, such as `succeeded`.
    pub outcome: &'static str,
}

/// A limit on one statistic of a metric.
#[derive(Clone, Debug)]
pub struct MetricCondition {
    /// The definition of the metric; `None` for a metric that a probe creates.
    pub definition: Option<&'static MetricDefinition>,
    /// The metric's dotted name, such as `replication.lag`.
    pub name: String,
    /// The statistic of the metric's distribution to test.
    pub figure: Figure,
    /// The limit that the statistic must satisfy.
    pub limit: Limit,
}

impl MetricCondition {
    /// Returns the title of the metric, or its name if the metric has no definition.
    pub fn title(&self) -> String {
        let title =
            self.definition.and_then(|metric| Some(metric.title_for(&metric.parts(&self.name)?)));
        title.unwrap_or_else(|| self.name.clone())
    }
}

/// A condition evaluated from the observations within an interval.
pub struct IntervalCondition {
    /// Returns whether the condition held in the interval, and a description of what was found.
    pub evaluate: Box<dyn Fn(&View<'_>, (SimTime, SimTime)) -> (bool, String) + Send + Sync>,
    /// Returns the reason why the result for the interval would be meaningless, if there is one.
    pub inconclusive_reason:
        Box<dyn Fn(&View<'_>, (SimTime, SimTime)) -> Option<&'static str> + Send + Sync>,
    /// Returns `true` if the condition's result can no longer change. The argument is whether the
    /// condition holds now.
    pub is_final: Box<dyn Fn(bool) -> bool + Send + Sync>,
}

/// Read-only access to the world and to the histories of the run.
#[derive(Copy, Clone)]
pub struct View<'a> {
    /// The plan being run.
    pub plan: &'a Plan,
    /// The current state of the world.
    pub world: &'a World,
    /// The history of the hosts.
    pub hosts: &'a HostHistory,
    /// The checks and violations of the invariants so far.
    pub invariants: &'a InvariantLog,
    /// The histories of the protocols. See [`View::history`].
    pub histories: &'a [Box<dyn History>],
}

impl<'a> View<'a> {
    /// Returns the time at which the scenario ends. A run may be stopped earlier.
    pub fn planned_end(&self) -> SimTime {
        SimTime::ZERO + self.plan.duration
    }

    /// Returns the history of type `T`, or `None` if the plan does not use its protocol.
    pub fn history<T: History>(&self) -> Option<&'a T> {
        self.histories.iter().find_map(|history| (&**history as &dyn Any).downcast_ref())
    }
}

impl Condition {
    /// Creates a condition from its description, the hosts it concerns and its way of evaluation.
    pub fn new(description: String, about: Vec<HostId>, evaluation: ConditionEvaluation) -> Self {
        Condition {
            description,
            evaluation,
            about,
            objects: Vec::new(),
            offenders: None,
            watches_routine_events: false,
            facts: Facts::default(),
            echoes: Box::new(|_| false),
            has_subject: None,
            last_departure: None,
            final_state: None,
            first_violation: None,
            must_last: SimDuration::ZERO,
        }
    }

    /// Creates a condition that is true or false at every instant. See [`Level`] for the callbacks.
    pub fn level(
        description: String,
        about: Vec<HostId>,
        concerns: impl Fn(&HostEventKind) -> bool + Send + Sync + 'static,
        now: impl Fn(&View<'_>) -> Option<bool> + Send + Sync + 'static,
        found: impl Fn(&View<'_>) -> Option<String> + Send + Sync + 'static,
    ) -> Condition {
        let level = Level {
            concerns: Box::new(concerns),
            now: Box::new(now),
            found: Box::new(found),
            name: None,
        };
        Condition::new(description, about, ConditionEvaluation::Level(level))
    }

    /// Like [`Condition::level`], for a condition that changes only if `filter` reports that an event
    /// affects `name`. Events about other names cost nothing, however many such conditions there are.
    pub fn level_of_name(
        description: String,
        about: Vec<HostId>,
        (name, filter): (NetbiosName, NameFilter),
        now: ViewFn<Option<bool>>,
        found: ViewFn<Option<String>>,
    ) -> Condition {
        let concerns = Box::new(move |what: &HostEventKind| {
            [AffectedNames::One(name), AffectedNames::All].contains(&filter(what))
        });
        let level = Level { concerns, now, found, name: Some((name, filter)) };
        Condition::new(description, about, ConditionEvaluation::Level(level)).with_objects([name])
    }

    /// Adds to [`Condition::objects`].
    pub fn with_objects(mut self, objects: impl IntoIterator<Item: ToString>) -> Condition {
        self.objects.extend(objects.into_iter().map(|object| object.to_string()));
        self
    }

    /// Sets [`Condition::offenders`].
    pub fn with_offenders(
        self,
        offenders: impl Fn(&View<'_>) -> Offenders + Send + Sync + 'static,
    ) -> Condition {
        Condition { offenders: Some(Box::new(offenders)), ..self }
    }

    /// Sets [`Condition::has_subject`].
    pub fn only_while(
        self,
        has_subject: impl Fn(&View<'_>) -> bool + Send + Sync + 'static,
    ) -> Condition {
        Condition { has_subject: Some(Box::new(has_subject)), ..self }
    }

    /// Sets [`Condition::last_departure`].
    pub fn with_departures(
        self,
        last_departure: impl Fn(&View<'_>) -> Option<SimTime> + Send + Sync + 'static,
    ) -> Condition {
        Condition { last_departure: Some(Box::new(last_departure)), ..self }
    }

    /// Attaches a typed fact to the condition.
    pub fn with_fact(mut self, fact: impl Any + Send + Sync) -> Condition {
        self.facts.add(fact);
        self
    }

    /// Sets a predicate that identifies steps which satisfy this condition trivially. The predicate
    /// must return `true` if the given step directly sets the value that the condition checks.
    pub fn echoes(self, step: impl Fn(&Step) -> bool + Send + Sync + 'static) -> Condition {
        Condition { echoes: Box::new(step), ..self }
    }

    /// Returns `true` if the condition is evaluated from lookups.
    pub fn is_about_lookups(&self) -> bool {
        matches!(self.evaluation, ConditionEvaluation::Lookup(..) | ConditionEvaluation::Tally(_))
    }
}

/// Picks the item to show as an example in the report of a failed expectation.
///
/// Returns the first item for which `fits` is `false`, or the first item of `all` if there is no
/// such item. Returns `None` if `all` is empty.
pub fn first_mismatch<T: Copy>(all: &[T], fits: impl Fn(T) -> bool) -> Option<T> {
    all.iter().copied().find(|&one| !fits(one)).or(all.first().copied())
}
