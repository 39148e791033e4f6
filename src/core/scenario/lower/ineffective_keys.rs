//! Warnings for keys that have no effect because what they configure is absent. The scenario still
//! runs.

use super::PlanBuilder;
use crate::world::world_plan::{Boot, HostPlan, is_server};
use winstorm_language::Keys;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Entry, Table};
use winstorm_language::expand::overlaps;
use winstorm_language::paths::split_path;
use winstorm_language::tables::{HostKeys, MediumKeys, ScenarioKeys};
use winstorm_sim::HostId;

impl<'a> PlanBuilder<'a> {
    pub(super) fn warn_ineffective_keys(&mut self) {
        for kind in [ScenarioKeys::SUBNET, ScenarioKeys::LINK] {
            for entry in self.named(kind) {
                let Some(table) = entry.node.table() else { continue };
                if self.is_varied(&format!("{kind}.{}", entry.key)) {
                    continue;
                }
                let keys = MediumKeys::read(table);
                if !keys.bandwidth.is_present() {
                    let why = "packets are queued only if `bandwidth` is set";
                    self.warn_no_effect(keys.queue.entry, why);
                }
                if !keys.reorder.is_present() {
                    let why = "packets are held back only if `reorder` is set";
                    self.warn_no_effect(keys.reorder_by.entry, why);
                }
            }
        }
        for (host, table) in self.unchanging_hosts() {
            let keys = HostKeys::read(table);
            let HostPlan { name, has_server, .. } = self.plan.hosts[host.index()].clone();
            if !has_server && !self.plan.has_registry(host) {
                self.warn_no_effect(keys.disk.entry, &format!("`{name}` never writes to its disk"));
            }
            if !has_server {
                let why = format!("`{name}` runs no server, and only servers use processor time");
                self.warn_no_effect(keys.cpu.entry, &why);
            }
            let own = &self.plan.hosts[host.index()];
            if !is_server(own) {
                let why = format!("`{name}` is neither a server nor a cluster node");
                self.warn_no_effect(keys.timer_phase.entry, &why);
            } else if own.boot == Boot::Off {
                let why = "the timers of a host that a step boots follow that boot";
                self.warn_no_effect(keys.timer_phase.entry, why);
            } else if let Boot::ByWorkload(workload) = own.boot
                && self.plan.workloads[workload.index()].workload.work.is_some()
            {
                let why = "the timers of a host that a routine starts follow that start";
                self.warn_no_effect(keys.timer_phase.entry, why);
            }
        }
    }

    /// Warns that the key of `entry` has no effect, if the scenario has that key.
    pub fn warn_no_effect(&mut self, entry: Option<&Entry>, why: &str) {
        if let Some(entry) = entry {
            let message = format!("`{}` has no effect: {why}", entry.key);
            self.out.warn(Diagnostic::new(entry.key_span, message));
        }
    }

    /// Returns the host groups whose scenario entry is not changed by any variant of the scenario.
    /// Each group is represented by its first host and its entry.
    pub fn unchanging_hosts(&self) -> Vec<(HostId, &'a Table)> {
        let mut all = self.first_hosts();
        all.retain(|(host, _)| {
            let template = &self.plan.group_of(*host).template;
            let names_member = |text: &str| {
                let path = split_path(0, text.split_once('=').map_or(text, |(path, _)| path));
                let [(top, _), (name, _), ..] = &path[..] else { return false };
                top == ScenarioKeys::HOST && overlaps(name, template)
            };
            !self.any_varied_path(&names_member)
        });
        all
    }

    /// Returns `true` if a variant of the scenario (`vary`, `small`, `cure` or `harm`) may change
    /// the value at `path`.
    ///
    /// Callers use this to suppress "no effect" warnings, because the key may have an effect in
    /// that variant.
    pub fn is_varied(&self, path: &str) -> bool {
        self.any_varied_path(&|text| text.replace('"', "").starts_with(path))
    }

    /// Returns `true` if `wanted` accepts a path, or a `path=value` string, of any variant.
    fn any_varied_path(&self, wanted: &dyn Fn(&str) -> bool) -> bool {
        let ScenarioKeys { vary, small, kb, .. } = self.scenario;
        if has_key(vary, wanted) || small.is_some_and(|small| has_key(small.keys(), wanted)) {
            return true;
        }
        let Some(kb) = kb else { return false };
        kb.cure.value.iter().chain(&kb.harm.value).any(|assignment| wanted(assignment))
    }
}

/// Returns `true` if `wanted` accepts a key of `table` or of any table nested in it.
fn has_key(table: &Table, wanted: &dyn Fn(&str) -> bool) -> bool {
    table.entries.iter().any(|entry| wanted(&entry.key) || has_key(entry.node.keys(), wanted))
}
