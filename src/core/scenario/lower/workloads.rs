//! Lowers workloads, probes and the `impact` table.

use super::PlanBuilder;
use super::plan_builder::tables_in;
use crate::metrics::impact::Unread;
use crate::plan::routine::Routine;
use crate::plan::scenario_plan::Plan;
use crate::plan::workload::{ProbePlan, WorkloadPlan};
use crate::source::assumption::{Assumption, AssumptionKind, ImpactGuess};
use crate::source::variation::{Edit, Variation};
use crate::world::types::WorkloadRef;
use crate::world::world_plan::Boot;
use winstorm_base::{SimDuration, SortedSet};
use winstorm_language::Keys;
use winstorm_language::document::{Item, Span};
use winstorm_language::tables::{ProbeKeys, ScenarioKeys, WorkloadKeys};
use winstorm_language::vary::guess_axes;
use winstorm_wire::{NetbiosName, Suffix};

/// The maximum number of samples that a probe may take in a run. No chart shows more points than
/// this, so a longer series would be truncated silently.
const PROBE_POINTS_MAX: u64 = 100_000;

impl PlanBuilder<'_> {
    /// Reads the `impact` table: when the change under study begins, and what is not known.
    pub(super) fn impact(&mut self) {
        let Some(keys) = &self.scenario.impact else { return };
        self.plan.impact_since = self.start(keys.since);
        let is_about_lookups = !keys.caveats.is_empty()
            || keys.guess.iter().any(|guess| guess.hosts.is_some() || !guess.names.is_empty());
        if is_about_lookups
            && !keys.since.is_present()
            && let Some(table) = self.root.get(ScenarioKeys::IMPACT)
        {
            let hint = "only `unread`, and guesses without `hosts` and `names`, can do without it";
            self.out.refuse(table.span, "`impact` needs the key `since`", hint);
        }
        self.plan.impact_caveats.clone_from(&keys.caveats);
        for unread in &keys.unread {
            self.plan.impact_unread.push(Unread {
                what: unread.what.unwrap_or_default().into(),
                remedy: unread.remedy.unwrap_or_default().into(),
            });
        }
        let axes = guess_axes(self.plugins.vocabulary(), self.root, self.out);
        for (guess, axis) in keys.guess.iter().zip(axes) {
            let hosts = guess.hosts.map(|node| self.host_set(node)).unwrap_or_default();
            let mut names = SortedSet::new();
            for text in guess.names.iter().filter_map(Item::text) {
                if let Ok(name) = NetbiosName::parse_in(text, self.plan.code_page) {
                    names.insert(name.with_suffix(Suffix::WORKSTATION));
                }
            }
            let mut alternatives = Vec::new();
            for variant in &axis.variants {
                let removals = variant.removals().map(Edit::remove);
                let assignments = variant.assignments().map(|(path, value)| Edit::set(path, value));
                alternatives
                    .push(Variation::new(&variant.name, removals.chain(assignments)).into());
            }
            let assumption = Assumption {
                kind: AssumptionKind::Input,
                subject: axis.name,
                settled_by: guess.settled_by.map(String::from),
                alternatives,
            };
            self.plan.impact_guesses.push(ImpactGuess { assumption, hosts, names });
        }
    }

    pub(super) fn workloads(&mut self) {
        for entry in &self.scenario.workload.entries {
            let Some(table) = entry.node.table() else { continue };
            if let Some(what) = self.read_first_keyword(table, |p| p.keywords.workloads) {
                let keys = WorkloadKeys::read(table);
                if keys.estimated
                    && let Some(span) = keys.observed_in.key_span()
                {
                    let message = "a workload cannot be both estimated and observed";
                    self.out.refuse_literal(span, message, "remove one of the two keys");
                }
                self.plan.workloads.push(WorkloadPlan {
                    name: entry.key.clone(),
                    workload: what.into(),
                    background: keys.exemption.background,
                    is_estimated: keys.estimated,
                    observed_in: keys.observed_in.value,
                });
            }
        }
        self.leave_first_boots_to_routines();
    }

    /// Keeps each host with a routine off until its first start, unless a key or a boot storm says when it
    /// boots. The storm may come later in the file, so all workloads must have been read.
    fn leave_first_boots_to_routines(&mut self) {
        let Plan { world, workloads, .. } = &mut self.plan;
        let hosts = &mut world.hosts;
        for (workload, entry) in (0..).map(WorkloadRef).zip(workloads.iter()) {
            if !entry.workload.facts.has::<Routine>() {
                continue;
            }
            for host in &entry.workload.hosts {
                let boot = &mut hosts[host.index()].boot;
                if *boot == Boot::Unspecified {
                    *boot = Boot::ByWorkload(workload);
                }
            }
        }
    }

    pub(super) fn probes(&mut self) {
        for node in tables_in(self.scenario.probe) {
            let keys = ProbeKeys::read(node.keys());
            let probe = self.read_first_keyword(node.keys(), |plugin| plugin.keywords.probes);
            let Some(every) = keys.every.value else { continue };
            self.check_duration_fits_run(every, keys.every.span());
            let points = self.plan.duration.0 / every.0.max(1);
            // The maximum stands for an invalid duration, which has been reported.
            if points > PROBE_POINTS_MAX && self.plan.duration != SimDuration::MAX {
                let message = format!("this interval gives {points} samples");
                let hint = format!("a probe can take at most {PROBE_POINTS_MAX} samples");
                self.out.refuse_literal(keys.every.span(), message, hint);
            }
            if let Some(probe) = probe {
                let name = keys.name.unwrap_or_default();
                self.plan.probes.push(ProbePlan { name, every, probe: probe.into() });
            }
        }
    }

    /// Reports an error at `span` if `duration` is longer than the run.
    pub(super) fn check_duration_fits_run(&mut self, duration: SimDuration, span: Span) {
        if duration > self.plan.duration {
            let hint = format!("the run lasts {}", self.plan.duration);
            self.out.refuse_literal(span, format!("{duration} is longer than the run"), hint);
        }
    }
}
