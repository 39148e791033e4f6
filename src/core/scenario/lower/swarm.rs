//! Lowers `[swarm]`: fault families, budgets and the healing time.

use super::PlanBuilder;
use crate::metrics::values::slug;
use crate::plan::expectation::{ExpectKind, Moment};
use crate::plan::swarm::{FaultBudget, FaultFamily, SwarmPlan};
use crate::world::types::FaultRef;
use winstorm_base::{Odds, SimTime};
use winstorm_language::Keys;
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Item, Table};
use winstorm_language::tables::{BeyondBudget, BudgetKeys, FaultEntryKeys, FaultKeys};

const ALL: Odds = Odds { numerator: 1, denominator: 1 };

impl PlanBuilder<'_> {
    /// Returns the family of a fault: its `family` key, or its keyword by default. A manual fault
    /// has no family.
    pub(super) fn family(&mut self, fault: &Table, keys: &FaultKeys<'_>) -> Option<String> {
        if let Some(node) = keys.family.item() {
            if !self.scenario.swarm.is_present() {
                let hint = "add [swarm], or remove `family`";
                self.out.refuse(node.span, "`family` requires a swarm", hint);
            } else if keys.origin.manual {
                self.out.refuse(node.span, "a manual fault has no family", "remove `family`");
            } else if node.text().is_some_and(|name| slug(name).is_empty()) {
                let message = "a family name must contain a letter or a digit, because a metric \
                               is named after it";
                self.report_error(node.span, message);
            }
        }
        if keys.origin.manual {
            return None;
        }
        let kind =
            fault.entries.iter().find(|entry| !FaultEntryKeys::SPEC.is_common_key(&entry.key));
        let name = keys.family.value.or(kind.map(|entry| &*entry.key));
        Some(slug(name.unwrap_or_default()))
    }

    pub(super) fn swarm(&mut self) {
        let swarm = &self.scenario.swarm;
        let (Some(keys), Some(written)) = (&swarm.value, swarm.item()) else { return };
        let mut families: Vec<FaultFamily> = Vec::new();
        for name in self.plan.faults.iter().flat_map(|fault| &fault.family) {
            if families.iter().all(|known| known.name != *name) {
                families.push(FaultFamily { name: name.clone(), odds: keys.odds });
            }
        }
        if self.scenario.fault.value.is_empty() {
            self.out.refuse(
                written.keys().start(),
                "this swarm has no faults",
                "add at least one [[fault]]",
            );
        }
        for node in keys.always {
            let Some(name) = node.text() else { continue };
            let names: Vec<&str> = families.iter().map(|family| &*family.name).collect();
            let unknown = Diagnostic::new(node.span, format!("unknown family `{name}`"));
            let unknown = unknown.suggest_among(name, "families", &names);
            match families.iter_mut().find(|family| family.name == slug(name)) {
                Some(family) => family.odds = ALL,
                None if self.has_invalid_faults() => {}
                None => self.out.add(unknown.based_on(Basis::Faults)),
            }
        }
        let budgets = keys.budget.iter().filter_map(|node| self.budget(node)).collect();
        if keys.beyond.is_present() && keys.budget.is_empty() {
            let message = "`beyond` requires a budget";
            self.out.refuse(keys.beyond.span(), message, "add `budget`");
        }
        let heal_at = self.start(keys.heal_at);
        for (fault, plan) in (0..).map(FaultRef).zip(&self.plan.faults) {
            if plan.is_manual() {
                continue;
            }
            let begins =
                self.plan.time_bounds(Moment::FaultBegins(fault)).map(|when| when.earliest);
            if begins.zip(heal_at).is_some_and(|(begins, heal_at)| begins >= heal_at) {
                let message =
                    format!("the fault `{}` would not start before `heal_at`", plan.label);
                let hint = "heal later, or start the fault earlier";
                self.out.refuse(keys.heal_at.span(), message, hint);
            }
        }
        let heal_at = heal_at.unwrap_or_default();
        let withholds = keys.beyond.value == BeyondBudget::Withhold;
        self.plan.swarm = Some(SwarmPlan { families, heal_at, budgets, withholds });
    }

    fn budget(&mut self, node: &Item) -> Option<FaultBudget> {
        let table = node.table()?;
        let BudgetKeys { hosts, at_once, lasts } = BudgetKeys::read(table);
        let hosts = hosts.map(|node| self.host_set(node));
        // A misspelled or invalid limit has been reported, so any other key counts as a limit.
        if table.entries.iter().all(|entry| entry.key == BudgetKeys::HOSTS) {
            self.out.refuse(node.span, "this budget has no limit", "add `at_once` or `lasts`");
        }
        if let Some(hosts) =
            hosts.as_ref().filter(|hosts| !hosts.is_empty() && !self.has_invalid_faults())
        {
            let targets = || self.plan.faults.iter().filter_map(|fault| fault.what.hosts.as_ref());
            let hit = hosts
                .iter()
                .filter(|host| targets().any(|target| target.hosts.contains(host)))
                .count();
            if hit == 0 || lasts.is_none() && at_once.is_some_and(|most| most >= hit as u64) {
                let hint = format!("faults target {hit} of its hosts");
                let warning = Diagnostic::new(node.span, "no fault can exceed this budget");
                self.out.warn(warning.hint(hint));
            }
        }
        let of = hosts.as_ref().map_or("faults".into(), |hosts| self.describer().hosts(hosts));
        let count = at_once.map(|n| format!("{n} at a time"));
        let limits = count.into_iter().chain(lasts.map(|time| format!("for at most {time}")));
        let description = format!("{of}: {}", Vec::from_iter(limits).join(", "));
        Some(FaultBudget { description, hosts, at_once, lasts })
    }

    /// Reports an error if the scenario is a swarm but no expectation checks the state after all
    /// faults have healed (`heal_at`).
    pub(super) fn check_swarm_convergence(&mut self) {
        let Some(keys) = &self.scenario.swarm.value else { return };
        let heal_at = keys.heal_at.value.unwrap_or_default();
        let is_after =
            |moment| self.plan.time_bounds(moment).is_some_and(|when| when.earliest >= heal_at);
        let converges = self.plan.expects.iter().any(|expect| match expect.kind {
            ExpectKind::Goal { after, .. } => is_after(after),
            // One successful run says nothing about the recovery of the others.
            ExpectKind::ReachInSomeRun(_) => false,
            ExpectKind::Always(period) | ExpectKind::Never(period) | ExpectKind::Reach(period) => {
                is_after(period.from)
            }
        });
        let are_read =
            self.plan.expects.len() == self.scenario.expect.value.len() && heal_at > SimTime::ZERO;
        if are_read && !converges {
            let span = keys.heal_at.span();
            let hint = "add a goal with after = \"heal\"";
            self.out.refuse(span, "no expectation checks recovery after `heal_at`", hint);
        }
    }
}
