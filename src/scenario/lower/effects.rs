//! Steps and faults that can have no effect: each is remarked, and the scenario runs all the same.

use super::Build;
use super::build::Why;
use crate::scenario::diagnose::Mistake;
use crate::scenario::facts::{Boots, Moves};
use crate::scenario::types::{HostRef, LinkRef};
use crate::scenario::world_plan::Boot;
use std::collections::BTreeMap;

impl Build<'_> {
    /// Nothing ever comes of the fault or step that is being read in a scenario where this says why. It is
    /// asked when the plan is finished.
    pub(crate) fn idle_if(&mut self, why: impl Fn(&Build<'_>) -> Why + 'static) {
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
    pub(crate) fn never_runs(&self, host: HostRef) -> bool {
        let mut boots = self.plan.facts::<Boots>();
        self.plan.hosts[host.index()].boot == Boot::Off
            && !boots.any(|(_, boots)| boots.0.contains(&host))
    }

    /// Why nothing comes of a fault of links behind which nobody stands.
    pub(crate) fn idle_links(&self, links: &[LinkRef]) -> Why {
        let message = "this fault does nothing: no host stands behind the link".to_string();
        let all_blind = links.iter().all(|link| self.is_blind(*link));
        all_blind.then_some((message, "nobody's packets cross it"))
    }

    /// Whether nobody stands behind one end of a link, now or after a move.
    fn is_blind(&self, link: LinkRef) -> bool {
        if self.plan.facts::<Moves>().next().is_some() {
            return false;
        }
        self.plan.links[link.index()].ends.iter().any(|&end| {
            // Every router that can be reached from this end without the link.
            let mut found = vec![end.index()];
            let mut next = 0;
            while let Some(&router) = found.get(next) {
                next += 1;
                let others = self.plan.links.iter().enumerate();
                let others = others.filter(|(other, _)| *other != link.index());
                let linked = others.filter(|(_, l)| l.ends.iter().any(|e| e.index() == router));
                let mut near: Vec<usize> =
                    linked.flat_map(|(_, l)| l.ends.map(|end| end.index())).collect();
                let here = &self.plan.routers[router].attached;
                near.extend((0..self.plan.routers.len()).filter(|&other| {
                    let there = &self.plan.routers[other].attached;
                    there.iter().any(|(subnet, _)| here.iter().any(|(own, _)| own == subnet))
                }));
                near.retain(|router| !found.contains(router));
                near.sort_unstable();
                near.dedup();
                found.append(&mut near);
            }
            let stands = |subnet| {
                self.plan.hosts.iter().any(|host| {
                    host.subnet == subnet || host.interfaces.iter().any(|i| i.subnet == subnet)
                })
            };
            !found.iter().any(|&r| self.plan.routers[r].attached.iter().any(|&(s, _)| stands(s)))
        })
    }
}
