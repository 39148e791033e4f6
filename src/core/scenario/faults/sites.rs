//! The failures of a whole site: the `site_cut_off` fault, and what `power_cut` does to the parts of a
//! site other than its hosts.

use super::subnet_down::take_subnet_down;
use crate::lower::PlanBuilder;
use crate::plan::facts::{AffectedPart, FailsSite, PartitionedHosts};
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::plugin::setup::Setup;
use crate::runtime::action_context::ActionContext;
use crate::runtime::occurrence::Undo;
use crate::world::site::{SiteFailure, SitePlan, SubnetsOfLostSites};
use crate::world::world_plan::WorldPlan;
use std::sync::Arc;
use winstorm_base::{ActorId, SortedSet};
use winstorm_language::document::Entry;
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::net::{Carrier, LinkId, RouterId, RuleEffect, SideMembers, SubnetId};

pub(super) const SITE_CUT_OFF: Keyword<Fault> = keyword(
    key(
        "site_cut_off",
        Kind::Ref("site"),
        "Stops all packets that enter, leave or pass through a site, and all access to shared disks \
         across its border.",
    ),
    "An excavator cuts the duct that holds all lines of a building. Everything inside keeps running.",
    site_cut_off,
);

/// Extends `fault`, which cuts the power of the hosts of `site`, to all other parts of the site.
pub(super) fn with_parts_of(site: SitePlan, fault: Fault, builder: &PlanBuilder<'_>) -> Fault {
    let carriers = Vec::from_iter(site.carriers());
    let subnets = site.subnets.clone();
    let mut parts = Vec::from_iter(carriers.iter().copied().map(AffectedPart::Carrier));
    parts.extend(subnets.iter().copied().map(AffectedPart::Subnet));

    let fact = FailsSite(site.name.clone(), SiteFailure::PowerCut);
    let lost = LostSite::new(site, SiteFailure::PowerCut, builder);
    let stop_hosts = fault.begin;
    let whole = Fault::new(String::new(), move |hit, context| {
        let boot_hosts = stop_hosts(hit, context);
        for &carrier in &carriers {
            hit.take_down(carrier, context);
        }
        for &subnet in &subnets {
            take_subnet_down(subnet, hit, context);
        }
        lost.begin(boot_hosts, context)
    });
    Fault { begin: whole.begin, ..fault }.with_facts(parts).with_facts(vec![fact])
}

fn site_cut_off(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Fault> {
    let site = builder.site(&entry.node)?;
    let plan = &builder.plan;
    let carriers = border(&site, plan);
    let partition = partition_around(&site, plan);
    let mut parts = Vec::from_iter(carriers.iter().copied().map(AffectedPart::Carrier));
    parts.push(AffectedPart::Hosts(site.hosts.clone()));
    let partitioned = PartitionedHosts(plan.host_refs().take(plan.host_count()).collect());

    let description = format!("site {} is cut off", site.name);
    let fact = FailsSite(site.name.clone(), SiteFailure::CutOff);
    let lost = LostSite::new(site, SiteFailure::CutOff, builder);
    let fault = Fault::new(description, move |hit, context| {
        hit.add_rule("", partition.clone(), context);
        for &carrier in &carriers {
            hit.take_down(carrier, context);
        }
        lost.begin(Undo::NOTHING, context)
    });
    Some(fault.with_facts(parts).with_facts(vec![partitioned]).with_facts(vec![fact]))
}

/// Returns the links and the attachments of routers that cross the border of `site`.
fn border(site: &SitePlan, plan: &WorldPlan) -> Vec<Carrier> {
    let mut carriers = Vec::new();
    for (id, link) in (0..).map(LinkId).zip(&plan.links) {
        let ends = link.sites.iter().map(|end| end.as_ref() == Some(&site.name));
        let routers = link.ends.iter().map(|router| site.routers.contains(router));
        let is_inside = Vec::from_iter(ends.chain(routers));
        if is_inside.contains(&true) && is_inside.contains(&false) {
            carriers.push(Carrier::Link(id));
        }
    }

    // Both halves of a stretched subnet have the same routes. The routers of the site can stay on one such
    // subnet, but on two they would carry packets between the halves outside.
    let kept = site.routed_stretched_subnets(plan).first().copied();
    for (id, router) in (0..).map(RouterId).zip(&plan.routers) {
        for &(subnet, _) in &router.attached {
            if site.routers.contains(&id) != site.subnets.contains(&subnet) && Some(subnet) != kept
            {
                carriers.push(Carrier::Attachment(id, subnet));
            }
        }
    }
    carriers
}

/// Returns the rule that separates `site` from everything else, also within a stretched subnet.
fn partition_around(site: &SitePlan, plan: &WorldPlan) -> RuleEffect {
    let mut inside =
        SideMembers { subnets: site.subnets.iter().copied().collect(), hosts: SortedSet::new() };
    let mut outside = SideMembers::default();
    let subnets = (0..plan.subnets.len() as u32).map(SubnetId);
    outside.subnets.extend(subnets.filter(|subnet| !inside.subnets.contains(subnet)));
    for (id, host) in plan.host_refs().zip(&plan.hosts).take(plan.host_count()) {
        let (own, other) = if site.has_host(id) {
            (&mut inside, &mut outside)
        } else {
            (&mut outside, &mut inside)
        };
        own.hosts.insert(ActorId(id.0));
        for (subnet, _) in host.adapters() {
            other.subnets.remove(&subnet);
        }
    }
    RuleEffect::Partition { from: inside, to: outside, both_ways: true }
}

/// A failure of a site, of which the plugins and the observers have to learn.
struct LostSite {
    site: SitePlan,
    failure: SiteFailure,
    setups: Vec<&'static dyn Setup>,
}

impl LostSite {
    fn new(site: SitePlan, failure: SiteFailure, builder: &PlanBuilder<'_>) -> Arc<LostSite> {
        Arc::new(LostSite { site, failure, setups: builder.plugins.setups().collect() })
    }

    /// Begins the failure. Returns the action that ends it, and then performs `next`.
    fn begin(self: &Arc<Self>, next: Undo, context: &mut ActionContext<'_>) -> Undo {
        self.announce(true, context);
        let lost = self.clone();
        Undo::by(move |hit, context| {
            lost.announce(false, context);
            next.perform(hit, context);
        })
    }

    fn announce(&self, begins: bool, context: &mut ActionContext<'_>) {
        let SubnetsOfLostSites(lost) = context.world.shared_mut();
        for &subnet in &self.site.subnets {
            if begins {
                lost.push(subnet);
            } else {
                let position = lost.iter().position(|&other| other == subnet);
                lost.remove(position.expect("the failure has begun"));
            }
        }
        for setup in &self.setups {
            setup.fail_site(&self.site, self.failure, begins, context);
        }
    }
}
