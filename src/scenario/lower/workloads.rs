//! Lowers workloads, probes and the `impact` table.

use super::PlanBuilder;
use crate::document::{Item, Table};
use crate::metrics::impact::Unread;
use crate::types::ImpactGuess;
use crate::values;
use crate::vary::{Variant, guess_axes};
use crate::workload::{ProbePlan, WorkloadPlan};
use winstorm_base::SimDuration;
use winstorm_wire::{NetbiosName, Suffix};

/// The maximum number of samples that a probe may take in a run. No chart shows more points than
/// this, so a longer series would be truncated silently.
const PROBE_POINTS_MAX: u64 = 100_000;

impl PlanBuilder<'_> {
    /// Reads the `impact` table: when the change under study begins, and what is not known.
    pub(super) fn impact(&mut self) {
        let table = self.root.inner("impact");
        self.plan.impact_since = self.legacy_start(table, "since");
        let caveats = table.items("caveats").iter();
        self.plan.impact_caveats = caveats.filter_map(|node| Some(node.text()?.into())).collect();
        let text = |table: &Table, key| table.text(key).unwrap_or_default().to_string();
        for unread in table.items("unread").iter().map(Item::keys) {
            let (what, remedy) = (text(unread, "what"), text(unread, "remedy"));
            self.plan.impact_unread.push(Unread { what, remedy });
        }
        let axes = guess_axes(self.plugins.vocabulary(), self.root, self.out);
        for (guess, axis) in table.items("guess").iter().map(Item::keys).zip(axes) {
            let hosts = guess.get("hosts").map(|node| self.host_set(node)).unwrap_or_default();
            let names = guess.items("names").iter().filter_map(Item::text);
            let names = names.filter_map(|it| NetbiosName::parse_in(it, self.plan.code_page).ok());
            let names = names.map(|it| it.with_suffix(Suffix::WORKSTATION)).collect();
            self.plan.impact_guesses.push(ImpactGuess {
                unknown: text(guess, "unknown"),
                settled_by: text(guess, "settled_by"),
                hosts,
                names,
                alternatives: axis.variants.iter().map(Variant::overrides).collect(),
                conditions: axis.variants.into_iter().map(|it| it.name).collect(),
            });
        }
    }

    pub(super) fn workloads(&mut self) {
        for entry in self.named("workload") {
            let Some(table) = entry.node.table() else { continue };
            if let Some(what) = self.read_first_keyword(table, |p| p.keywords.workloads) {
                let background = table.text("background").map(str::to_string);
                let name = entry.key.clone();
                let is_estimated = table.switch("estimated").unwrap_or(false);
                if let Some(span) = table.key_span("observed_in").filter(|_| is_estimated) {
                    let message = "a workload cannot be both estimated and observed";
                    self.out.refuse_literal(span, message, "remove one of the two keys");
                }
                self.plan.workloads.push(WorkloadPlan {
                    name,
                    workload: what,
                    background,
                    is_estimated,
                    observed_in: table.text("observed_in").map(str::to_string),
                });
            }
        }
    }

    pub(super) fn probes(&mut self) {
        for (_, table) in self.listed("probe") {
            let what = self.read_first_keyword(table, |p| p.keywords.probes);
            let every = table.parse("every", values::interval);
            if let (Some(every), Some(node)) = (every, table.get("every")) {
                self.check_duration_fits_run(every, node);
                let points = self.plan.duration.0 / every.0.max(1);
                if points > PROBE_POINTS_MAX && self.plan.duration != SimDuration::MAX {
                    let message = format!("this interval gives {points} samples");
                    let hint = format!("a probe can take at most {PROBE_POINTS_MAX} samples");
                    self.out.refuse_literal(node.span, message, hint);
                }
            }
            if let (Some(what), Some(every)) = (what, every) {
                let name = table.text("name").unwrap_or_default().to_string();
                self.plan.probes.push(ProbePlan { name, every, probe: what });
            }
        }
    }

    /// Reports an error if the duration `d` is longer than the run.
    pub(super) fn check_duration_fits_run(&mut self, d: SimDuration, node: &Item) {
        if d > self.plan.duration {
            let hint = format!("the run lasts {}", self.plan.duration);
            self.out.refuse_literal(node.span, format!("{d} is longer than the run"), hint);
        }
    }
}
