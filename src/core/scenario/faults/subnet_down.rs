//! The `subnet_down` fault: a subnet carries nothing, and routes avoid it.

use crate::lower::NetworkPart;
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
        let (subnets, choice) = builder.choice_of_parts(&entry.node, NetworkPart::Subnet);
        let fault = Fault::new(choice.describe_down("subnet"), move |hit, context| {
            for subnet in hit.selected(&subnets) {
                take_subnet_down(SubnetId(subnet), hit, context);
            }
            Undo::NOTHING
        });
        Some(fault.on_parts(choice))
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
