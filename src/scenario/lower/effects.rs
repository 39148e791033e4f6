//! Steps and faults that can have no effect: each is remarked, and the scenario runs all the same.

use super::Build;
use super::build::Why;
use crate::diagnose::Mistake;
use crate::document::Item;
use crate::facts::{Boots, Moves};
use crate::types::HostRef;
use crate::world_plan::Boot;
use std::collections::BTreeMap;
use winstorm_sim::net::LinkId;

impl Build<'_> {
    /// Nothing ever comes of the fault or step that is being read in a scenario where this says why. It is
    /// asked when the plan is finished.
    pub fn idle_if(&mut self, why: impl Fn(&Build<'_>) -> Why + 'static) {
        self.idle.push((self.reading, Box::new(why)));
    }

    /// The step that is being read is made by these hosts themselves.
    pub(super) fn idle_if_off(&mut self, by: Vec<HostRef>) {
        self.idle_if(move |build| {
            let name = &build.plan.hosts[by.first()?.index()].name;
            let message = format!("this step does nothing: `{name}` is never on");
            let hint = "boot it in a step before, or name another host";
            by.iter().all(|host| build.never_runs(*host)).then_some((message, hint))
        });
    }

    pub(super) fn without_effect(&mut self) {
        // Of several reasons at one place the last one is told.
        let all = self.idle.iter().filter_map(|(place, why)| Some((*place, why(self)?)));
        for (place, (message, hint)) in all.collect::<BTreeMap<_, _>>() {
            self.out.remark(Mistake::new(place, message).hint(hint));
        }
    }

    /// Whether a host is off from the beginning to the end.
    pub fn never_runs(&self, host: HostRef) -> bool {
        let mut boots = self.plan.facts::<Boots>();
        self.plan.hosts[host.index()].boot == Boot::Off
            && !boots.any(|(_, boots)| boots.0.contains(&host))
    }

    /// The links that a fault names, and the same in words. Nothing comes of it if nobody stands behind them.
    pub fn hit_links(&mut self, node: &Item) -> (Vec<LinkId>, String) {
        let names = Vec::from_iter(self.plan.links.iter().map(|link| link.name.clone()));
        let links = Vec::from_iter(self.refs(node, "link", &names).into_iter().map(LinkId));
        let named = Vec::from_iter(links.iter().map(|link| &*names[link.index()])).join(", ");
        let same = links.clone();
        self.idle_if(move |build| {
            let message = "this fault does nothing: no host stands behind the link".to_string();
            let all_blind = same.iter().all(|link| build.is_blind(*link));
            all_blind.then_some((message, "nobody's packets cross it"))
        });
        (links, format!("link {named}"))
    }

    /// Whether nobody stands behind one end of a link, now or after a move.
    fn is_blind(&self, link: LinkId) -> bool {
        if self.plan.facts::<Moves>().next().is_some() {
            return false;
        }
        let islands = self.islands(Some(link));
        self.plan.links[link.index()].ends.iter().any(|end| {
            let island = islands[self.plan.subnets.len() + end.index()];
            let mut adapters = self.plan.hosts.iter().flat_map(|host| host.adapters());
            !adapters.any(|(subnet, _)| islands[subnet.index()] == island)
        })
    }
}
