//! Warnings for steps and faults that can have no effect. The scenario still runs.

use super::PlanBuilder;
use super::dead_ends::dead_end_links;
use super::network::NetworkPart;
use super::plan_builder::NoEffectReason;
use crate::plan::facts::{Boots, Moves};
use crate::world::world_plan::Boot;
use winstorm_base::SortedMap;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::Item;
use winstorm_sim::HostId;
use winstorm_sim::net::LinkId;

impl PlanBuilder<'_> {
    /// Registers a check that warns if the current fault or step can have no effect.
    ///
    /// `why` is called once the plan is complete. It returns the reason for the warning, or `None`
    /// if no warning is needed.
    pub fn warn_no_effect_if(
        &mut self,
        why: impl Fn(&PlanBuilder<'_>) -> NoEffectReason + 'static,
    ) {
        self.no_effect_checks.push((self.current_span, Box::new(why)));
    }

    /// Warns that the current `entry`, a step or fault, has no effect if its hosts are all off for the
    /// whole run. `by` lists those hosts.
    pub(crate) fn warn_if_never_on(&mut self, entry: &'static str, by: Vec<HostId>) {
        self.warn_no_effect_if(move |builder| {
            let name = builder.plan.name_of(*by.first()?);
            let message = format!("this {entry} has no effect: `{name}` is never powered on");
            let hint = "boot the host in an earlier step, or name another host";
            by.iter().all(|host| builder.never_runs(*host)).then_some((message, hint))
        });
    }

    pub(super) fn report_no_effect(&mut self) {
        // If there are several reasons for one location, report the last.
        let all = self.no_effect_checks.iter().filter_map(|(span, why)| Some((*span, why(self)?)));
        for (span, (message, hint)) in all.collect::<SortedMap<_, _>>() {
            self.out.warn(Diagnostic::new(span, message).hint(hint));
        }
    }

    /// Returns whether `host` is off for the whole run.
    pub fn never_runs(&self, host: HostId) -> bool {
        let mut boots = self.plan.facts::<Boots>();
        self.plan.hosts[host.index()].boot == Boot::Off
            && !boots.any(|(_, boots)| boots.0.contains(&host))
    }

    /// Returns the links that a fault names in `node`, and a description of them.
    ///
    /// Warns that the fault has no effect if every one of the links leads to a part of the network
    /// without hosts.
    pub fn target_links(&mut self, node: &Item) -> (Vec<LinkId>, String) {
        let links =
            Vec::from_iter(self.network_parts_in(node, NetworkPart::Link).into_iter().map(LinkId));
        let names = links.iter().map(|link| &*self.plan.links[link.index()].name);
        let named = Vec::from_iter(names).join(", ");
        let same = links.clone();
        self.warn_no_effect_if(move |builder| {
            let message = "this fault has no effect: one side of the link has no hosts".to_string();
            let all_dead_ends = same.iter().all(|link| builder.is_dead_end(*link));
            all_dead_ends.then_some((message, "no packets cross this link"))
        });
        (links, format!("link {named}"))
    }

    /// Returns whether one side of `link` has no hosts. Always `false` if any host moves during the
    /// run.
    fn is_dead_end(&self, link: LinkId) -> bool {
        let all = self.dead_end_links.get_or_init(|| match self.plan.facts::<Moves>().next() {
            Some(_) => vec![false; self.plan.links.len()],
            None => dead_end_links(&self.plan),
        });
        all[link.index()]
    }
}
