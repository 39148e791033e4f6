//! The `subnet_down` fault: a subnet carries nothing, and routes avoid it.

use crate::lower::NetworkPart;
use crate::plan::facts::AffectedPart;
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::action_context::ActionContext;
use crate::runtime::occurrence::{Occurrence, Undo};
use winstorm_base::Odds;
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::net::{Carrier, Impairment, RuleEffect, RuleScope, SubnetId};

pub(super) const SUBNET_DOWN: Keyword<Fault> = keyword(
    key(
        "subnet_down",
        Kind::Refs("subnet"),
        "Drops all packets on subnets. Routers use another route, if there is one.",
    ),
    "A VLAN is deleted, or a loop floods it. The computers on it keep running, and their \
     adapters stay connected.",
    |builder, entry| {
        let indices = builder.network_parts_in(&entry.node, NetworkPart::Subnet);
        let subnets = Vec::from_iter(indices.into_iter().map(SubnetId));
        let names = subnets.iter().map(|subnet| &*builder.plan.subnets[subnet.index()].name);
        let description = format!("subnet {} is down", Vec::from_iter(names).join(", "));
        let parts = subnets.iter().copied().map(AffectedPart::Subnet).collect();
        let fault = Fault::new(description, move |hit, context| {
            for &subnet in &subnets {
                take_subnet_down(subnet, hit, context);
            }
            Undo::NOTHING
        });
        Some(fault.with_facts(parts))
    },
);

/// Takes `subnet` down until the occurrence `hit` ends.
pub(super) fn take_subnet_down(
    subnet: SubnetId,
    hit: &mut Occurrence,
    context: &mut ActionContext<'_>,
) {
    let impairment = Impairment::Loss(Odds { numerator: 1, denominator: 1 });
    let effect = RuleEffect::Impair { scope: RuleScope::Subnet(subnet), impairment };
    hit.add_rule(&format!("/{}", subnet.0), effect, context);
    for router in context.plan.routers_on(subnet) {
        hit.take_down(Carrier::Attachment(router, subnet), context);
    }
}
