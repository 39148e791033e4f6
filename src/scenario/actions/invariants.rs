//! The `invariants_hold` condition, and the oracle that runs the checkers of the requested invariants.

use crate::document::{Entry, Item, Toml};
use crate::metrics::{ExpectationResult, Violation};
use crate::{
    Condition, ConditionEvaluation, IntervalCondition, Invariant, InvariantChecker,
    InvariantContext, InvariantSet, ObservesPackets, Oracle, OracleSink, Plan, PlanBuilder, View,
};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_sim::{HostEvent, World};

/// The maximum number of invariant violations that are recorded.
///
/// Further violations are discarded. If the limit was reached, any period that extends past the
/// last recorded violation is assumed to contain a violation.
const VIOLATIONS_MAX: usize = 100_000;

/// The invariants that a `invariants_hold` condition needs to have checked during the run.
struct RequestedInvariants(Vec<Invariant>);

/// The name that stands for all packet invariants.
const PACKETS: &str = "packets";

fn packet_sets(plan: &Plan) -> impl Iterator<Item = &'static InvariantSet> + use<> {
    plan.plugins.iter().flat_map(|plugin| plugin.instrumentation.packet_invariant_sets)
}

fn invariant_sets(plan: &Plan) -> impl Iterator<Item = &'static InvariantSet> + use<> {
    plan.plugins
        .iter()
        .flat_map(|plugin| plugin.instrumentation.invariant_sets)
        .chain(packet_sets(plan))
}

pub(super) fn invariants_hold(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Condition> {
    let applicable = invariant_sets(&builder.plan).filter(|set| (set.apply_to)(&builder.plan));
    let applicable: Vec<Invariant> = applicable.flat_map(|set| set.invariants).copied().collect();
    let of_packets = packet_sets(&builder.plan).flat_map(|set| set.invariants).copied();
    let of_packets = Vec::from_iter(of_packets.filter(|it| applicable.contains(it)));
    let rules = match entry.node.value {
        Toml::Switch(_) if builder.plan.has_programs() => applicable,
        Toml::Switch(_) => applicable.into_iter().filter(|it| !of_packets.contains(it)).collect(),
        _ => {
            let named = entry.node.items().iter().map(|item| match item.text() {
                Some(PACKETS) => Some(of_packets.clone()),
                _ => invariant_named(builder, item, &applicable).map(|it| vec![it]),
            });
            Vec::from_iter(named).into_iter().collect::<Option<Vec<_>>>()?.concat()
        }
    };
    let description = match &rules[..] {
        [] => {
            builder
                .report_error(entry.node.span, "there are no invariants to check in this scenario");
            return None;
        }
        [only] => format!("{} (invariant {})", only.description, only.name),
        several => format!("these invariants hold: {}", names_of(several)),
    };
    let (evaluated, checked, reported) = (rules.clone(), rules.clone(), rules.clone());
    let interval = IntervalCondition {
        evaluate: Box::new(move |view, within| match first_violation(&evaluated, view, within) {
            Some(Found { rule, at, what }) => {
                (false, format!("{} violated at {at}: {what}", rule.name))
            }
            None => {
                let idle = names_of(&unchecked(&evaluated, view));
                let note = if idle.is_empty() { "" } else { "; no packet tested " };
                (true, format!("no violations from {} to {}{note}{idle}", within.0, within.1))
            }
        }),
        inconclusive_reason: Box::new(move |view, _| {
            (unchecked(&checked, view) == checked)
                .then_some("no packet of the run put these invariants to the test")
        }),
        is_final: Box::new(|holds| !holds),
    };
    let mut condition =
        Condition::new(description, Vec::new(), ConditionEvaluation::Interval(interval));
    condition.first_violation = Some(Box::new(move |view, within| {
        let Found { rule, at, what } = first_violation(&reported, view, within)?;
        Some(Violation {
            at: *at,
            invariant: Some(rule.name.into()),
            description: what.clone(),
            lookup: None,
        })
    }));
    if rules.iter().any(|it| of_packets.contains(it)) {
        condition.facts.add(ObservesPackets);
    }
    Some(condition.with_fact(RequestedInvariants(rules)))
}

/// Returns those of `rules` that nothing in the run could have violated.
fn unchecked(rules: &[Invariant], view: &View<'_>) -> Vec<Invariant> {
    let checkers = view.seen::<InvariantOracle>().into_iter().flat_map(|it| &it.checkers);
    let is_idle = |rule: &Invariant| {
        checkers.clone().any(|(own, it)| own.contains(rule) && !it.has_checked(*rule))
    };
    rules.iter().copied().filter(is_idle).collect()
}

fn invariant_named(
    builder: &mut PlanBuilder<'_>,
    item: &Item,
    applicable: &[Invariant],
) -> Option<Invariant> {
    let name = item.text()?;
    let found = applicable.iter().copied().find(|rule| rule.name == name);
    if found.is_none() {
        let mut all = invariant_sets(&builder.plan).flat_map(|set| set.invariants);
        let message = match all.any(|rule| rule.name == name) {
            true => format!("the invariant `{name}` does not apply to this scenario"),
            false => format!("unknown invariant `{name}`"),
        };
        let known = if applicable.is_empty() { "none".into() } else { names_of(applicable) };
        builder.out.refuse(
            item.span,
            message,
            format!("invariants that apply to this scenario: {known}"),
        );
    }
    found
}

fn names_of(rules: &[Invariant]) -> String {
    rules.iter().map(|rule| rule.name).collect::<Vec<_>>().join(", ")
}

fn first_violation<'a>(
    rules: &[Invariant],
    view: &View<'a>,
    (from, until): (SimTime, SimTime),
) -> Option<&'a Found> {
    let all = &view.seen::<InvariantOracle>()?.violations;
    let found = all.iter().find(|it| (from..=until).contains(&it.at) && rules.contains(&it.rule));
    found.or(all.get(VIOLATIONS_MAX - 1).filter(|last| last.at <= until))
}

/// A violation that a checker reported.
struct Found {
    rule: Invariant,
    at: SimTime,
    what: String,
}

struct InvariantOracle {
    plan: Arc<Plan>,
    requested: Vec<Invariant>,
    checkers: Vec<(&'static [Invariant], Box<dyn InvariantChecker>)>,
    violations: Vec<Found>,
}

pub(super) fn oracle(plan: &Arc<Plan>) -> Option<Box<dyn Oracle>> {
    let facts = plan.expects.iter().flat_map(|expect| expect.condition.facts.of());
    let requested: Vec<Invariant> =
        facts.flat_map(|RequestedInvariants(rules)| rules).copied().collect();
    let needed = invariant_sets(plan)
        .filter(|set| set.invariants.iter().any(|rule| requested.contains(rule)));
    let checkers: Vec<_> = needed.map(|set| (set.invariants, (set.new_checker)())).collect();
    let oracle =
        InvariantOracle { plan: plan.clone(), requested, checkers, violations: Vec::new() };
    (!oracle.checkers.is_empty()).then(|| Box::new(oracle) as _)
}

impl InvariantOracle {
    fn for_each_checker(
        &mut self,
        world: &World,
        call: impl Fn(&mut dyn InvariantChecker, &mut InvariantContext<'_>),
    ) {
        let report_violation = &mut |rule, at, what| {
            if self.requested.contains(&rule) && self.violations.len() < VIOLATIONS_MAX {
                self.violations.push(Found { rule, at, what });
            }
        };
        let mut run = InvariantContext { plan: &self.plan, world, report_violation };
        self.checkers.iter_mut().for_each(|(_, checker)| call(&mut **checker, &mut run));
    }
}

impl Oracle for InvariantOracle {
    fn on_event(&mut self, host_event: &HostEvent<'_>, world: &World, _: &mut dyn OracleSink) {
        self.for_each_checker(world, |checker, run| checker.time_passed(host_event.at, run));
        self.for_each_checker(world, |checker, run| checker.on_event(host_event, run));
    }

    fn end(
        &mut self,
        at: SimTime,
        world: &World,
        _: &mut dyn OracleSink,
    ) -> Vec<ExpectationResult> {
        self.for_each_checker(world, |checker, run| checker.time_passed(at, run));
        Vec::new()
    }

    fn cause(&self, _: &HostEvent<'_>, _: &str) -> Option<String> {
        None
    }
}
