//! The `invariants_hold` condition.

use crate::lower::PlanBuilder;
use crate::metrics::violation::Invariant;
use crate::observation::condition::{Condition, ConditionEvaluation, IntervalCondition, View};
use crate::observation::invariant::{Checking, InvariantLog, RequestedInvariants};
use crate::plan::facts::ObservesPackets;
use crate::wording::amounts;
use winstorm_base::SimTime;
use winstorm_language::document::{Entry, Item, Toml};

/// The name that stands for all packet invariants.
const PACKETS: &str = "packets";

pub(super) fn invariants_hold(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Condition> {
    let mut applicable = Vec::new();
    let mut of_packets = Vec::new();
    for set in builder.plan.plugins.invariant_sets().filter(|set| (set.apply_to)(&builder.plan)) {
        applicable.extend_from_slice(set.invariants);
        if matches!(set.checking, Checking::FromPackets) {
            of_packets.extend_from_slice(set.invariants);
        }
    }
    let rules = match entry.node.value {
        Toml::Switch(_) if builder.plan.has_programs() => applicable,
        Toml::Switch(_) => {
            applicable.into_iter().filter(|rule| !of_packets.contains(rule)).collect()
        }
        _ => {
            let named = entry.node.items().iter().map(|item| match item.text() {
                Some(PACKETS) => Some(of_packets.clone()),
                _ => invariant_named(builder, item, &applicable).map(|rule| vec![rule]),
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
    let evaluated = rules.clone();
    let checked = rules.clone();
    let reported = rules.clone();
    let interval = IntervalCondition {
        evaluate: Box::new(move |view, within| evaluate(&evaluated, view, within)),
        inconclusive_reason: Box::new(move |view, within| {
            inconclusive_reason(&checked, view.invariants, within)
        }),
        is_final: Box::new(|holds| !holds),
    };
    let mut condition =
        Condition::new(description, Vec::new(), ConditionEvaluation::Interval(interval));
    condition.first_violation = Some(Box::new(move |view, within| {
        view.invariants.first_violation(&reported, within).cloned()
    }));
    if rules.iter().any(|rule| of_packets.contains(rule)) {
        condition.facts.add(ObservesPackets);
    }
    Some(condition.with_fact(RequestedInvariants(rules)))
}

/// Returns whether `rules` held in the period `within`, and the text of the verdict.
fn evaluate(rules: &[Invariant], view: &View<'_>, within: (SimTime, SimTime)) -> (bool, String) {
    if let Some(violation) = view.invariants.first_violation(rules, within) {
        let name = violation.invariant.expect("the log has only violations of invariants");
        return (false, format!("{name} violated at {:#}: {violation}", violation.at));
    }
    let during = amounts::during(within, view.planned_end());
    (true, format!("no violations{during}{}", view.invariants.describe_untested(rules)))
}

fn inconclusive_reason(
    rules: &[Invariant],
    log: &InvariantLog,
    (from, until): (SimTime, SimTime),
) -> Option<&'static str> {
    if log.first_violation(rules, (from, until)).is_some() {
        None
    } else if log.first_violation(rules, (SimTime::ZERO, from)).is_some() {
        Some(InvariantLog::EARLIER_VIOLATION)
    } else if !rules.iter().any(|&rule| log.has_checked(rule)) {
        Some("nothing in the run put these invariants to the test")
    } else {
        None
    }
}

fn invariant_named(
    builder: &mut PlanBuilder<'_>,
    item: &Item,
    applicable: &[Invariant],
) -> Option<Invariant> {
    let name = item.text()?;
    let found = applicable.iter().copied().find(|rule| rule.name == name);
    if found.is_none() {
        let mut all = builder.plan.plugins.invariant_sets().flat_map(|set| set.invariants);
        let message = if all.any(|rule| rule.name == name) {
            format!("the invariant `{name}` does not apply to this scenario")
        } else {
            format!("unknown invariant `{name}`")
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
