//! The `rules_hold` condition, and the oracle that runs the checkers of the requested invariants.

use crate::document::{Entry, Item, Toml};
use crate::metrics::{Breach, ExpectationResult};
use crate::{
    Audience, Build, Condition, How, NamedRule, Plan, Referee, Refereed, RuleBook, Stretch, View,
    Witness,
};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_sim::{Happening, World};

/// The maximum number of violations kept. Once the limit is reached, any period that extends beyond
/// the last one counts as violated.
const BREACHES_MAX: usize = 100_000;

/// The invariants that a condition requests.
struct AskedRules(Vec<NamedRule>);

fn books(plan: &Plan) -> impl Iterator<Item = &'static RuleBook> + use<> {
    plan.plugins().iter().flat_map(|protocol| protocol.watching.rule_books)
}

pub(super) fn rules_hold(build: &mut Build<'_>, entry: &Entry) -> Option<Condition> {
    let here = books(&build.plan).filter(|book| (book.apply_to)(&build.plan));
    let here: Vec<NamedRule> = here.flat_map(|book| book.rules).copied().collect();
    let rules = match entry.node.value {
        Toml::Switch(_) => here,
        _ => {
            let named = entry.node.items().iter().map(|item| rule_named(build, item, &here));
            named.collect::<Vec<_>>().into_iter().collect::<Option<_>>()?
        }
    };
    let says = match &rules[..] {
        [] => {
            build.mistake(entry.node.span, "there is no rule to hold here");
            return None;
        }
        [only] => format!("{} (rule {})", only.says, only.name),
        several => format!("these rules hold: {}", names_of(several)),
    };
    let (judged, told) = (rules.clone(), rules.clone());
    let stretch = Stretch {
        judge: Box::new(move |view, within| match first_breach(&judged, view, within) {
            Some((rule, at, what)) => (false, format!("{} broken at {at}: {what}", rule.name)),
            None => (true, format!("nothing broken from {} to {}", within.0, within.1)),
        }),
        open: Box::new(|_| None),
        is_final: Box::new(|holds| !holds),
    };
    let mut condition = Condition::new(says, Vec::new(), How::Stretch(stretch));
    condition.breach = Some(Box::new(move |view, within| {
        let (rule, at, what) = first_breach(&told, view, within)?.clone();
        Some(Breach { at, rule: Some(rule.name.into()), what })
    }));
    Some(condition.tells(AskedRules(rules)))
}

fn rule_named(build: &mut Build<'_>, item: &Item, here: &[NamedRule]) -> Option<NamedRule> {
    let name = item.text()?;
    let found = here.iter().copied().find(|rule| rule.name == name);
    if found.is_none() {
        let message =
            match books(&build.plan).flat_map(|book| book.rules).any(|rule| rule.name == name) {
                true => format!("this scenario has nothing that the rule `{name}` is about"),
                false => format!("unknown rule `{name}`"),
            };
        let known = if here.is_empty() { "none".into() } else { names_of(here) };
        build.out.refuse(item.span, message, format!("rules of this scenario: {known}"));
    }
    found
}

fn names_of(rules: &[NamedRule]) -> String {
    rules.iter().map(|rule| rule.name).collect::<Vec<_>>().join(", ")
}

fn first_breach<'a>(
    rules: &[NamedRule],
    view: &View<'a>,
    (from, until): (SimTime, SimTime),
) -> Option<&'a (NamedRule, SimTime, String)> {
    let all = &view.seen::<RuleWitness>()?.breaches;
    let found =
        all.iter().find(|(rule, at, _)| (from..=until).contains(at) && rules.contains(rule));
    found.or(all.get(BREACHES_MAX - 1).filter(|(_, at, _)| *at <= until))
}

struct RuleWitness {
    plan: Arc<Plan>,
    asked: Vec<NamedRule>,
    referees: Vec<Box<dyn Referee>>,
    breaches: Vec<(NamedRule, SimTime, String)>,
}

pub(super) fn witness(plan: &Arc<Plan>) -> Option<Box<dyn Witness>> {
    let facts = plan.expects.iter().flat_map(|expect| expect.condition.facts.of());
    let asked: Vec<NamedRule> = facts.flat_map(|AskedRules(rules)| rules).copied().collect();
    let needed = books(plan).filter(|book| book.rules.iter().any(|rule| asked.contains(rule)));
    let referees: Vec<_> = needed.map(|book| (book.referee)()).collect();
    let witness = RuleWitness { plan: plan.clone(), asked, referees, breaches: Vec::new() };
    (!witness.referees.is_empty()).then(|| Box::new(witness) as _)
}

impl RuleWitness {
    fn ask(&mut self, world: &World, ask: impl Fn(&mut dyn Referee, &mut Refereed<'_>)) {
        let broken = &mut |rule, at, what| {
            if self.asked.contains(&rule) && self.breaches.len() < BREACHES_MAX {
                self.breaches.push((rule, at, what));
            }
        };
        let mut run = Refereed { plan: &self.plan, world, broken };
        self.referees.iter_mut().for_each(|referee| ask(&mut **referee, &mut run));
    }
}

impl Witness for RuleWitness {
    fn happened(&mut self, happening: &Happening<'_>, world: &World, _: &mut dyn Audience) {
        self.ask(world, |referee, run| referee.time_passed(happening.at, run));
        self.ask(world, |referee, run| referee.happened(happening, run));
    }

    fn end(&mut self, at: SimTime, world: &World, _: &mut dyn Audience) -> Vec<ExpectationResult> {
        self.ask(world, |referee, run| referee.time_passed(at, run));
        Vec::new()
    }

    fn cause(&self, _: &Happening<'_>, _: &str) -> Option<String> {
        None
    }
}
