//! Warnings for keys that have no effect because what they configure is absent. The scenario still
//! runs.

use super::PlanBuilder;
use crate::diagnose::Diagnostic;
use crate::document::{Item, Table};
use crate::expand::overlaps;
use crate::paths::split_path;
use crate::world_plan::{Boot, HostPlan};
use winstorm_sim::HostId;

impl<'a> PlanBuilder<'a> {
    pub(super) fn warn_ineffective_keys(&mut self) {
        for kind in ["subnet", "link"] {
            for entry in self.named(kind) {
                let Some(table) = entry.node.table() else { continue };
                for (key, needs, why) in [
                    ("queue", "bandwidth", "packets are queued only if `bandwidth` is set"),
                    ("reorder_by", "reorder", "packets are held back only if `reorder` is set"),
                ] {
                    if table.get(needs).is_none()
                        && !self.is_varied(&format!("{kind}.{}", entry.key))
                    {
                        self.legacy_warn_no_effect(table, key, why);
                    }
                }
            }
        }
        for (host, table) in self.unchanging_hosts() {
            let HostPlan { name, has_server, .. } = self.plan.hosts[host.index()].clone();
            if !has_server && !self.plan.has_registry(host) {
                self.legacy_warn_no_effect(
                    table,
                    "disk",
                    &format!("`{name}` never writes to its disk"),
                );
            }
            if !has_server {
                let why = format!("`{name}` runs no server, and only servers use processor time");
                self.legacy_warn_no_effect(table, "cpu", &why);
            }
            let own = &self.plan.hosts[host.index()];
            if !own.has_timers() {
                let why = format!("`{name}` is neither a server nor a cluster node");
                self.legacy_warn_no_effect(table, "timer_phase", &why);
            } else if own.boot == Boot::Off {
                let why = "the timers of a host that a step boots follow that boot";
                self.legacy_warn_no_effect(table, "timer_phase", why);
            }
        }
    }

    /// Warns that the key of `entry` has no effect, if the scenario has that key.
    pub fn warn_no_effect(&mut self, entry: Option<&crate::document::Entry>, why: &str) {
        if let Some(entry) = entry {
            let message = format!("`{}` has no effect: {why}", entry.key);
            self.out.warn(Diagnostic::new(entry.key_span, message));
        }
    }

    /// Warns that `key` has no effect, if `table` contains it.
    pub fn legacy_warn_no_effect(&mut self, table: &Table, key: &str, why: &str) {
        if let Some(span) = table.key_span(key) {
            self.out.warn(Diagnostic::new(span, format!("`{key}` has no effect: {why}")));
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
                top == "host" && overlaps(name, template)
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
        let kb = ["cure", "harm"].into_iter().flat_map(|key| self.root.inner("kb").items(key));
        ["vary", "small"].iter().any(|key| has_key(self.root.inner(key), wanted))
            || kb.filter_map(Item::text).any(wanted)
    }
}

/// Returns `true` if `wanted` accepts a key of `table` or of any table nested in it.
fn has_key(table: &Table, wanted: &dyn Fn(&str) -> bool) -> bool {
    table.entries.iter().any(|entry| wanted(&entry.key) || has_key(entry.node.keys(), wanted))
}
